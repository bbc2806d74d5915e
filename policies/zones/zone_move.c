/* SPDX-License-Identifier: Apache-2.0
 *
 * See zone_move.h. The checks stand in the order in which they are to be done.
 */
#include "policies/zones/zone_move.h"

#include "gtm/base/err.h"
#include "gtm/base/num.h"
#include "gtm/base/str.h"

#include <stdio.h>

#define UNSEEN_DS_TTL_S 86400u

const char *const policy_zone_move_stage_words[POLICY_ZONE_MOVE_STAGES] = {
    "preparing", "settling", "ready", "leaving", "cleaning", "done"};

/* The first that is not done gives the next step. Returns `done`. */
static bool check(struct policy_zone_move *move, bool done, const char *name, const char *text,
                  const char *fmt, ...) GTM_PRINTF(5, 6);
static bool check(struct policy_zone_move *move, bool done, const char *name, const char *text,
                  const char *fmt, ...)
{
    if (move->checks_count < POLICY_ZONE_MOVE_CHECKS_MAX)
        move->checks[move->checks_count++] = (struct policy_zone_move_check){name, text, done};
    if (done || move->next[0])
        return done;
    GTM_VSNPRINTF(move->next, sizeof(move->next), fmt);
    return false;
}

static const char *or_none(const char *server)
{
    return server ? server : "";
}

static bool check_signers(const struct policy_zone_move_facts *f, struct policy_zone_move *move)
{
    bool fine = check(move, f->we_sign, "gtm_signs", "gtm signs the zone",
                      "gtmctl zone sign %s, and give the zone dnssec: {sign: true}", f->zone);
    if (f->silent)
        return check(move, false, "other_signs", "the other provider signs it, with our algorithm",
                     "%s does not answer for the zone: set it up there, or name the right server",
                     f->silent);
    if (!f->they_sign)
        return check(move, false, "other_signs", "the other provider signs it, with our algorithm",
                     "have the other provider sign the zone; where it cannot, %s",
                     f->away ? "gtmctl zone unsign ZONE first" : "the parent's DS must go first");
    return check(move, f->same_algorithm || !f->we_sign, "other_signs",
                 "the other provider signs it, with our algorithm",
                 "roll to a common algorithm first, there or with gtmctl zone roll ZONE") &&
           fine;
}

static bool check_keys(const struct policy_zone_move_facts *f, struct policy_zone_move *move)
{
    bool both = f->we_sign && f->they_sign && !f->silent;
    bool fine = check(move, both && !f->ours_lacks, "their_key_here",
                      "gtm's DNSKEY set has the other provider's key",
                      "%s lacks it: save `dig @%s %s DNSKEY` in a file, and name that in "
                      "dnssec.other_signers",
                      or_none(f->ours_lacks), f->other, f->zone);
    bool first = !move->next[0];
    fine &= check(move, both && !f->theirs_lacks, "our_key_there",
                  "the other provider's DNSKEY set has gtm's key",
                  "%s lacks it: have the other provider publish the DNSKEY below",
                  or_none(f->theirs_lacks));
    move->shows_key = first && move->next[0];
    fine &=
        check(move, f->our_ds == POLICY_ZONE_MOVE_EVERYWHERE, "our_ds", "the parent has gtm's DS",
              f->our_ds_shown
                  ? "give the registrar what gtmctl zone ds %s shows, beside the DS that it has"
                  : "wait until gtmctl zone ds %s shows it",
              f->zone);
    return check(move, f->their_ds == POLICY_ZONE_MOVE_EVERYWHERE, "their_ds",
                 "the parent has the other provider's DS",
                 "give the registrar the other provider's DS, beside gtm's") &&
           fine;
}

static bool check_prepared(const struct policy_zone_move_facts *f, struct policy_zone_move *move)
{
    bool fine = check(move, f->parent_whole, "parent", "all of the parent's servers answer",
                      "ask again; what a silent one tells resolvers cannot be known");
    fine &= check(move, !f->ours_silent, "gtm_answers", "gtm's name servers answer",
                  "%s does not answer this node for the zone: see to its address and port 53",
                  or_none(f->ours_silent));
    if (f->any_ds) {
        fine &= check_signers(f, move);
        return check_keys(f, move) && fine;
    }
    (void)check(move, true, "no_ds", "the parent has no DS, so nobody validates the zone", "-");
    return check(move, !f->silent, "other_answers", "the other provider answers",
                 "%s does not answer for the zone: set it up there, or name the right server",
                 or_none(f->silent)) &&
           fine;
}

/* Marks a state, and returns what is left of the wait that begins with it. */
static uint32_t left_s(uint64_t *mark_ms, bool holds, uint64_t now_ms, uint64_t wait_s)
{
    *mark_ms = !holds ? 0 : *mark_ms ? *mark_ms : now_ms;
    uint64_t passed_s = holds ? (now_ms - *mark_ms) / 1000 : 0;
    return passed_s >= wait_s               ? 0
           : wait_s - passed_s > UINT32_MAX ? UINT32_MAX
                                            : (uint32_t)(wait_s - passed_s);
}

static void note_ttls(const struct policy_zone_move_facts *f, struct policy_zone_move_marks *marks)
{
    marks->saw_ds |= f->any_ds;
    marks->ns_ttl_s = (uint32_t)gtm_max(marks->ns_ttl_s, f->ns_ttl_s);
    marks->keys_ttl_s = (uint32_t)gtm_max(marks->keys_ttl_s, f->keys_ttl_s);
    marks->longest_ttl_s = (uint32_t)gtm_max(marks->longest_ttl_s, f->longest_ttl_s);
}

/* The old provider signs, so it may have had a DS until just before the first look. */
static uint32_t ds_ttl_s(const struct policy_zone_move_facts *f,
                         const struct policy_zone_move_marks *marks)
{
    bool unseen = !marks->saw_ds && (f->away ? f->we_sign : f->they_sign);
    return (uint32_t)gtm_max(marks->ds_ttl_s, unseen ? UNSEEN_DS_TTL_S : 0);
}

static void judge_end(const struct policy_zone_move_facts *f, struct policy_zone_move *move)
{
    bool old_ds = f->away ? f->our_ds != POLICY_ZONE_MOVE_NOWHERE && !f->same_ksk : f->foreign_ds;
    bool old_key = f->away ? f->theirs_has && !f->same_keys : f->has_other_signers;
    (void)check(move, true, "switched", "the parent names the new servers only", "-");
    (void)check(move, true, "left", "caches have forgotten the old servers and their answers", "-");
    /* Without a DS of the new provider, removing the old one only ends validation: also right. */
    bool clean = check(move, !old_ds, "old_ds", "the old provider's DS is gone",
                       "have the registrar remove %s DS; the old servers may stop",
                       f->away ? "gtm's" : "the other provider's");
    clean &= check(move, !old_key, "old_key", "the old provider's key is gone", "%s",
                   f->away ? "have the other provider remove gtm's DNSKEY"
                           : "remove dnssec.other_signers");
    move->stage = clean ? POLICY_ZONE_MOVE_DONE : POLICY_ZONE_MOVE_CLEANING;
    if (clean)
        snprintf(
            move->next, sizeof(move->next), "%s",
            f->away ? "take the zone out of gtm's configuration"
            : f->any_ds
                ? "nothing; the zone may be deleted at the other provider"
                : "nothing; for validation, give the registrar what gtmctl zone ds ZONE shows");
}

void policy_zone_move_judge(const struct policy_zone_move_facts *f,
                            struct policy_zone_move_marks *marks, uint64_t now_ms,
                            struct policy_zone_move *ret)
{
    *ret = (struct policy_zone_move){0};
    note_ttls(f, marks);
    bool switched =
        f->new_ns == POLICY_ZONE_MOVE_EVERYWHERE && f->parent_whole && f->zone_names_new;
    /* The last resolver learns of the change with the NS set, and keeps what it got until then. */
    uint64_t answers_s = gtm_max(marks->longest_ttl_s, marks->keys_ttl_s);
    uint32_t leave_s = left_s(&marks->switched_ms, switched, now_ms,
                              gtm_max(marks->ns_ttl_s, marks->longest_ttl_s) + answers_s);
    if (switched && leave_s == 0) {
        judge_end(f, ret);
        return;
    }
    bool prepared = check_prepared(f, ret);
    marks->prepared_ms = marks->signed_ == f->any_ds ? marks->prepared_ms : 0;
    marks->signed_ = f->any_ds;
    marks->ds_ttl_s = (uint32_t)gtm_max(marks->ds_ttl_s, f->ds_ttl_s);
    uint32_t settle_s = left_s(&marks->prepared_ms, prepared, now_ms,
                               gtm_max(ds_ttl_s(f, marks), f->any_ds ? marks->keys_ttl_s : 0));
    bool begun = f->new_ns != POLICY_ZONE_MOVE_NOWHERE, settled = prepared && settle_s == 0;
    ret->at_risk = begun && f->any_ds && f->parent_whole && !prepared;
    (void)check(ret, settled || (prepared && begun), "settled",
                "caches have forgotten the DS and DNSKEY sets of before",
                "wait, and do not change the name servers yet");
    (void)check(ret, f->zone_names_new, "zone_ns",
                "the zone's own NS set names the new servers only", "%s",
                f->away ? "change the NS set of the zone in gtm to the other provider's servers"
                        : "change the NS set of the zone in gtm to gtm's servers");
    (void)check(ret, f->new_ns == POLICY_ZONE_MOVE_EVERYWHERE, "switched",
                "the parent names the new servers only",
                "change the name servers at the registrar%s",
                f->away ? "" : ", and the zone's NS set at the other provider");
    (void)check(
        ret, false, "left", "caches have forgotten the old servers and their answers",
        f->away ? "wait; both providers must go on answering, with both keys"
                : "wait; both providers must go on answering, with both keys. If a record at the "
                  "other provider has a TTL above %u s, which gtm cannot see, wait that TTL more",
        (unsigned)answers_s);
    ret->stage = !prepared          ? POLICY_ZONE_MOVE_PREPARING
                 : switched         ? POLICY_ZONE_MOVE_LEAVING
                 : settled || begun ? POLICY_ZONE_MOVE_READY
                                    : POLICY_ZONE_MOVE_SETTLING;
    ret->left_s = ret->stage == POLICY_ZONE_MOVE_LEAVING    ? leave_s
                  : ret->stage == POLICY_ZONE_MOVE_SETTLING ? settle_s
                                                            : 0;
}
