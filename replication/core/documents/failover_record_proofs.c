/* SPDX-License-Identifier: Apache-2.0
 *
 * Verifies that a decision followed from what was known. On purpose this is a second account of the
 * rules of gate.c, seal.c and steps.c, so that a mistake there shows here. See
 * failover_record_int.h.
 */
#include "replication/core/checks/slow.h"
#include "replication/core/documents/failover_record_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define AGENT_DOWN_MS 1000u /* for so long its own agent must have found the primary down */
#define VETO_MS       2000  /* a standby's report that it streams counts so long */

#define add_claim repl_record_add_claim

static const char *name_of(const struct repl_decision *r, int member)
{
    return repl_member_name(&r->spec, member);
}

/* Such a primary is not started again, and steps down without a stop. */
static bool is_in_place(const struct repl_decision *r)
{
    return repl_traits(&r->spec)->in_place;
}

static bool is_recent(int64_t age_ms, int64_t bound_ms)
{
    return age_ms >= 0 && age_ms <= bound_ms;
}

/* --- votes --- */

/* Each region once. */
static unsigned count_votes(const struct repl_decision *r, char regions[REPL_SET_BYTES])
{
    unsigned count = 0;
    regions[0] = '\0';
    for (size_t i = 0; i < r->votes_count; i++) {
        const struct repl_probe_vote *vote = &r->votes[i];
        bool counts = vote->down && vote->epoch == r->own.epoch &&
                      is_recent(r->vote_age_ms[i], REPL_FRESH_MS);
        for (size_t k = 0; k < i; k++)
            counts = counts && strcmp(r->votes[k].region, vote->region) != 0;
        size_t len = strlen(regions);
        if (counts)
            snprintf(regions + len, REPL_SET_BYTES - len, "%s%s", count++ ? ", " : "",
                     vote->region);
    }
    return count;
}

static bool was_slow(const struct repl_decision *r, bool automatic)
{
    const struct repl_latency *primary = &r->reports[r->own.member].latency;
    unsigned links = 0;
    for (int m = 0; m < r->spec.members_count; m++)
        links += is_recent(r->age_ms[m], REPL_FRESH_MS) &&
                 r->reports[m].latency.link.median_ms >= repl_link_limit_ms(repl_slow_ms(&r->spec));
    return links > 1 || (is_recent(r->age_ms[r->own.member], REPL_FRESH_MS) &&
                         (primary->flush.median_ms >= repl_slow_ms(&r->spec) ||
                          (!automatic && primary->commit.median_ms >= repl_slow_ms(&r->spec))));
}

static void check_votes(const struct gtm_operation *op, const struct repl_decision *r,
                        struct gtm_json *result)
{
    int old = r->own.member, veto = REPL_NOBODY;
    const struct repl_report *report = &r->reports[old];
    char regions[REPL_SET_BYTES];
    unsigned votes = count_votes(r, regions);
    bool by_agent = is_recent(r->age_ms[old], REPL_FRESH_MS) && report->epoch == r->own.epoch &&
                    report->down_ms >= (is_in_place(r) ? 1 : AGENT_DOWN_MS);
    enum repl_claim_result lacks = op->automatic ? REPL_FALSE : REPL_UNPROVEN;
    const char *who = op->automatic ? "gtm moved it by itself" : "an operator answers for it";
    bool is_standby = is_recent(r->age_ms[old], REPL_FRESH_MS) && report->down_ms &&
                      report->db.role == REPL_STANDBY; /* which passes its log on, too */
    for (int m = 0; !is_standby && m < r->spec.members_count; m++)
        if (is_recent(r->age_ms[m], VETO_MS) && r->reports[m].db.role == REPL_STANDBY &&
            r->reports[m].db.streaming && r->reports[m].db.upstream == old)
            veto = m;
    if (is_recent(r->age_ms[old], REPL_FRESH_MS) &&
        (report->stalled_ms >= repl_commit_timeout_ms(&r->spec) ||
         report->busy_ms >= repl_busy_timeout_ms(&r->spec)))
        add_claim(result, "votes", REPL_HOLDS,
                  "the agent of %s had found it %s for %" PRIu32 " ms, which is beyond the timeout",
                  name_of(r, old), report->stalled_ms ? "unable to commit" : "busy",
                  report->stalled_ms ? report->stalled_ms : report->busy_ms);
    else if (was_slow(r, op->automatic) && (r->spec.slow_commit_ms || !op->automatic ||
                                            report->latency.flush.median_ms >= REPL_SEVERE_MS))
        add_claim(result, "votes", REPL_HOLDS,
                  "the commits of %s had been held up for %" PRIu32 " ms or more", name_of(r, old),
                  repl_slow_ms(&r->spec));
    else if (veto >= 0)
        add_claim(result, "votes", lacks, "%s still streamed from %s, so that was not lost; %s",
                  name_of(r, veto), name_of(r, old), who);
    else if (votes * 2 > r->spec.vantages)
        add_claim(result, "votes", REPL_HOLDS,
                  "%u of %u regions (%s) did not reach %s in epoch %" PRId64
                  ", which is a majority, and no standby said that it streams from it",
                  votes, r->spec.vantages, regions, name_of(r, old), r->own.epoch);
    else if (by_agent)
        add_claim(result, "votes", REPL_HOLDS,
                  "the agent of %s had found it down for %" PRIu32
                  " ms, and no standby said that it streams from it",
                  name_of(r, old), report->down_ms);
    else
        add_claim(result, "votes", lacks,
                  "only %u of %u regions did not reach %s, and its agent did not call it down; %s",
                  votes, r->spec.vantages, name_of(r, old), who);
}

/* --- settings --- */

static bool has_claim(const struct gtm_json *result, const char *name)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_get(result, "claims"));
    while (one && !gtm_json_is(one, "name", name))
        one = gtm_json_next(one);
    return one != NULL;
}

/* These defects count whoever has accepted them. They are checked at the claim, too: an agent that
 * is restarted forgets them. */
static void check_settings(const struct repl_decision *r, struct gtm_json *result)
{
    for (int m = 0; r->spec.acks && m < r->spec.members_count; m++) {
        bool voter = r->sync.seal.voters & repl_bit(m);
        for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++) {
            if (repl_defect_has(&r->reports[m].flaws, kind) &&
                repl_defect_voids_proof(kind, voter, m == r->own.member) &&
                !has_claim(result, "settings"))
                add_claim(
                    result, "settings", REPL_UNPROVEN,
                    "the preflight of %s had found %s: fencing and positions do not cover every "
                    "write that was acknowledged",
                    name_of(r, m), repl_defect_kinds[kind].name);
        }
    }
}

/* --- a promotion --- */

static bool has_direct_target(const struct repl_own *own)
{
    return own->direct.timeline > own->timeline;
}

/* Where the chosen one's log ended. A direct target may have gone on from there. */
static struct repl_position end_of_chosen(const struct repl_decision *r)
{
    const struct repl_database *db = &r->reports[r->then.member].db;
    bool promoted = has_direct_target(&r->own) && db->role == REPL_PRIMARY &&
                    db->position.timeline == r->own.direct.timeline && db->history.count;
    return promoted ? db->history.ends[db->history.count - 1] : db->position;
}

static void check_handover(const struct repl_decision *r, struct gtm_json *result)
{
    const struct repl_report *old = &r->reports[r->own.member], *next = &r->reports[r->then.member];
    const char *from = name_of(r, r->own.member), *to = name_of(r, r->then.member);
    char had[REPL_POSITION_BYTES], has[REPL_POSITION_BYTES];
    repl_position_label(&r->spec, old->db.position, had);
    struct repl_position end = end_of_chosen(r);
    repl_position_label(&r->spec, end, has);
    bool stopped = old->epoch == r->own.epoch && old->sound &&
                   old->db.role == (is_in_place(r) ? REPL_STANDBY : REPL_STOPPED) &&
                   old->db.clean && !old->db.writer && old->db.position.timeline == r->own.timeline;
    bool level = next->epoch == r->own.epoch && next->sound &&
                 (next->db.role == REPL_STANDBY || end.timeline != next->db.position.timeline) &&
                 end.timeline == r->own.timeline && end.lsn >= old->db.position.lsn;
    if (stopped && (repl_is_opaque(old) || repl_is_opaque(next))) {
        add_claim(
            result, "handover", REPL_UNPROVEN,
            "that %s had stopped, and %s had every write, rests on the exit code of a program "
            "without look",
            from, to);
        return;
    }
    if (stopped)
        add_claim(result, "handover", REPL_HOLDS,
                  "in epoch %" PRId64 " %s had stopped cleanly at %s, and was no writer any more",
                  r->own.epoch, from, had);
    else
        add_claim(result, "handover", REPL_FALSE, "%s had not stopped cleanly in epoch %" PRId64,
                  from, r->own.epoch);
    add_claim(result, "positions", stopped && level ? REPL_HOLDS : REPL_FALSE,
              "%s was at %s, and the last record of %s at %s: %s", to, has, from, had,
              stopped && level ? "no write is lost" : "that does not show that it had every write");
}

static bool is_sealed(const struct repl_decision *r, int member)
{
    const struct repl_report *report = &r->reports[member];
    bool promoted = member == r->then.member && report->sound &&
                    end_of_chosen(r).timeline != report->db.position.timeline;
    return (report->sealed || promoted) && report->epoch == r->own.epoch &&
           report->state == REPL_SEALING;
}

/* Was a voter sealed beyond the place where the target of a direct failover was to begin? */
static bool is_void(const struct repl_decision *r)
{
    struct repl_position fork = r->own.direct.fork;
    for (int m = 0; fork.timeline && m < r->spec.members_count; m++)
        if ((r->sync.seal.voters & repl_bit(m)) && is_sealed(r, m) &&
            r->reports[m].db.position.timeline == fork.timeline &&
            r->reports[m].db.position.lsn > fork.lsn)
            return true;
    return false;
}

/* Who vouches for all that was acknowledged; 0: nobody can. */
static uint32_t check_seal(const struct repl_decision *r, enum repl_claim_result lacks,
                           struct gtm_json *result)
{
    struct repl_quorum quorum = r->sync.seal;
    unsigned all = repl_count(quorum.voters), needed = all - quorum.acks + 1;
    uint32_t sealed = 0, old = repl_bit(r->own.member);
    char set[REPL_SET_BYTES];
    for (int m = 0; m < r->spec.members_count; m++)
        if (is_sealed(r, m) && !r->reports[m].set_back)
            sealed |= repl_bit(m);
    unsigned has = repl_count(sealed & quorum.voters);
    repl_set_text(&r->spec, sealed & quorum.voters, set);
    if (has >= needed) {
        add_claim(
            result, "seal", REPL_HOLDS,
            "a write needed %u of %u synchronous standbys, and %u (%s) had disconnected in epoch "
            "%" PRId64
            ": %s could acknowledge no more, and each acknowledged write is on one of them",
            quorum.acks, all, has, set, r->own.epoch, name_of(r, r->own.member));
        return sealed & quorum.voters;
    }
    /* After the claim of a direct failover, its target may have written with the other voter. */
    if ((sealed & old) && (!r->own.direct.fork.timeline || (has && !has_direct_target(&r->own)))) {
        add_claim(result, "seal", REPL_HOLDS,
                  "%s itself was stopped and read to its end in epoch %" PRId64,
                  name_of(r, r->own.member), r->own.epoch);
        return sealed & (quorum.voters | old);
    }
    if (quorum.acks)
        add_claim(result, "seal", lacks,
                  "fencing takes %u of %u synchronous standbys, and %u had disconnected (%s)",
                  needed, all, has, set);
    else
        add_claim(result, "seal", lacks, "writes waited for no standby, and %s was not read",
                  name_of(r, r->own.member));
    return 0;
}

static void check_fence(const struct repl_decision *r, bool whole, struct gtm_json *result)
{
    const struct repl_report *report = &r->reports[r->own.member];
    const char *old = name_of(r, r->own.member);
    if (report->fenced && report->epoch == r->own.epoch && report->state == REPL_SEALING)
        add_claim(result, "fence", REPL_HOLDS, "the agent of %s had stopped it in epoch %" PRId64,
                  old, r->own.epoch);
    else if (r->spec.strict || !whole)
        add_claim(result, "fence", REPL_UNPROVEN,
                  "nothing shows that %s had stopped: that rests on %s", old,
                  report->guarded != REPL_KEEP
                      ? "its watchdog, and on clocks that run at the right rate"
                  : is_in_place(r)
                      ? "its own refusal to write without standbys, or an operator's confirmation"
                      : "an operator's confirmation");
}

static const char *region_of(const struct repl_decision *r, int member)
{
    return member < 0 ? "" : r->spec.members[member].region;
}

/* Could that primary commit without any other region? */
static bool commits_within(const struct repl_decision *r, int primary, struct repl_quorum quorum)
{
    unsigned near = 0;
    for (int m = 0; m < r->spec.members_count; m++)
        near +=
            (quorum.voters & repl_bit(m)) && strcmp(region_of(r, m), region_of(r, primary)) == 0;
    return r->spec.local_voters && near >= quorum.acks;
}

/* lossy: the operation has recorded that acknowledged writes may be lost. */
static void check_region(const struct repl_decision *r, bool lossy, struct gtm_json *result)
{
    const char *from = region_of(r, r->own.named), *to = region_of(r, r->then.member);
    char most[64] = "an unknown amount", had[REPL_POSITION_BYTES];
    if (r->then.loss.most_ms)
        snprintf(most, sizeof(most), "at most the last %.1f s",
                 (double)r->then.loss.most_ms / 1000);
    if (strcmp(from, to) == 0)
        add_claim(result, "region", REPL_HOLDS, "the primary stayed in %s", from);
    else if (r->own.confined && r->then.member != r->own.member)
        add_claim(result, "region", REPL_FALSE, "the primary left %s for %s without an approval",
                  from, to);
    else if (lossy && commits_within(r, r->own.member, r->sync.seal))
        add_claim(
            result, "region", REPL_UNPROVEN,
            "commits had waited only for standbys in %s, so the acknowledged writes that had not "
            "reached %s are lost: %s. %s had last reported %s",
            from, to, most, name_of(r, r->own.member),
            repl_position_label(&r->spec, r->reports[r->own.member].db.position, had));
    else
        add_claim(result, "region", REPL_HOLDS, "the primary moved from %s to %s", from, to);
}

static bool rests_on_target(const struct repl_decision *r)
{
    int target = r->then.member;
    uint32_t other = r->sync.seal.voters & ~repl_bit(target);
    return r->reports[target].db.role == REPL_PRIMARY && is_sealed(r, target) &&
           repl_position_compare(end_of_chosen(r), r->own.direct.fork) == 0 && other &&
           (!is_sealed(r, __builtin_ctz(other)) || r->reports[__builtin_ctz(other)].set_back);
}

static void check_election(const struct gtm_operation *op, const struct repl_decision *r,
                           struct gtm_json *result)
{
    const struct repl_report *next = &r->reports[r->then.member];
    const char *to = name_of(r, r->then.member);
    bool admitted =
        r->then.loss.epoch == r->own.epoch && strcmp(r->then.loss.operation, op->id) == 0;
    enum repl_claim_result lacks = admitted ? REPL_UNPROVEN : REPL_FALSE;
    struct repl_position need = r->own.floor, end = end_of_chosen(r);
    char has[REPL_POSITION_BYTES], most[REPL_POSITION_BYTES];
    if (rests_on_target(r)) {
        add_claim(result, "seal", REPL_UNPROVEN,
                  "%s had promoted itself, which its agent does only when the other synchronous "
                  "standby has disconnected; but that standby's report is missing",
                  to);
        return;
    }
    uint32_t witnesses = check_seal(r, lacks, result);
    for (int m = 0; m < r->spec.members_count; m++) {
        struct repl_position at = m == r->then.member ? end : r->reports[m].db.position;
        if ((witnesses & repl_bit(m)) && repl_position_compare(at, need) > 0)
            need = at;
    }
    repl_position_label(&r->spec, end, has);
    if (witnesses && next->sound && is_sealed(r, r->then.member) &&
        repl_position_compare(end, need) >= 0)
        add_claim(result, "positions", REPL_HOLDS,
                  "nothing beyond %s was acknowledged, and %s was at %s: no such write is lost%s",
                  repl_position_label(&r->spec, need, most), to, has,
                  r->spec.driver == REPL_MARIADB
                      ? ", except a commit that KILL QUERY ended while it waited"
                      : "");
    else
        add_claim(result, "positions", lacks, "%s, at %s, may lack acknowledged writes; %s", to,
                  has, admitted ? "gtm has said so" : "gtm has not said so");
    check_fence(r, witnesses != 0, result);
    if (r->spec.prefers_region)
        check_region(r, admitted, result);
}

static void check_promotion(const struct gtm_operation *op, const struct repl_decision *r,
                            struct gtm_json *result)
{
    const struct repl_database *db = &r->reports[r->then.member].db;
    struct repl_position end = end_of_chosen(r);
    if (r->own.state == REPL_HANDING)
        check_handover(r, result);
    else
        check_election(op, r, result);
    bool sound = r->then.timeline > r->own.timeline && r->then.timeline > end.timeline &&
                 db->system_id == r->own.system_id && r->then.system_id == r->own.system_id &&
                 repl_position_compare(r->then.floor, end) == 0;
    if (has_direct_target(&r->own)) /* the claim has decided both */
        sound &= r->then.timeline == r->own.direct.timeline && r->then.member == r->own.next;
    add_claim(result, repl_traits(&r->spec)->counts_txns ? "generation" : "timeline",
              sound ? REPL_HOLDS : REPL_FALSE,
              "%s was to begin %s %" PRIu32 ", after %" PRIu32 ", %s", name_of(r, r->then.member),
              repl_traits(&r->spec)->timeline, r->then.timeline, r->own.timeline,
              sound ? "of the same database and where its log ended"
                    : "but that is no new one, of this database, from where its log ended");
}

/* --- the rest --- */

static void check_activation(const struct repl_decision *r, struct gtm_json *result)
{
    const struct repl_report *report = &r->reports[r->own.member];
    bool writes = report->epoch == r->own.epoch && report->db.role == REPL_PRIMARY &&
                  report->db.position.timeline == r->own.timeline &&
                  report->db.stamped_epoch == r->own.epoch;
    add_claim(result, "promoted", writes ? REPL_HOLDS : REPL_FALSE,
              "%s %s %s %" PRIu32 " with epoch %" PRId64 " in %s when names turned to it",
              name_of(r, r->own.member), writes ? "wrote" : "did not write",
              repl_traits(&r->spec)->timeline, r->own.timeline, r->own.epoch,
              repl_traits(&r->spec)->managed ? "its agent's record" : "its data");
}

static void check_end(const struct repl_decision *r, struct gtm_json *result)
{
    const struct repl_report *report = &r->reports[r->then.member];
    struct repl_quorum quorum = r->sync.database;
    char set[REPL_SET_BYTES];
    if (!report->armed || report->epoch != r->then.epoch || report->sync_version != r->sync.version)
        add_claim(result, "voters", REPL_FALSE,
                  "it is DONE, but %s had not set its synchronous standbys",
                  name_of(r, r->then.member));
    else if (quorum.acks)
        add_claim(result, "voters", REPL_HOLDS, "at the end writes were held by %u of %s%s",
                  quorum.acks, repl_set_text(&r->spec, quorum.voters, set),
                  commits_within(r, r->then.member, quorum)
                      ? ", in the primary's own region: a loss of that region loses the last writes"
                      : "");
}

void repl__verify_decision(const struct gtm_operation *op, const struct repl_decision *r,
                           struct gtm_json *result)
{
    const struct repl_own *own = &r->own, *then = &r->then;
    /* The seal after a direct claim takes the next epoch, and uses the target's timeline up. */
    bool again = has_direct_target(own) && then->state == REPL_SEALING;
    bool used = again && (then->direct.timeline || !is_void(r));
    bool same = then->member == own->member &&
                then->timeline == (used ? own->direct.timeline : own->timeline);
    bool stays = then->epoch == own->epoch, next = then->epoch - 1 == own->epoch;
    bool closed = own->state < REPL_PROMOTING;
    bool claims = !closed || again;
    if (next && same && claims && then->state < REPL_PROMOTING) {
        if (strcmp(op->kind, repl_failover.kind) == 0 && !own->promotions && !again)
            check_votes(op, r, result);
    } else if (stays && closed && then->state == REPL_PROMOTING) {
        check_promotion(op, r, result);
    } else if (stays && same && own->state == REPL_PROMOTING && then->state == REPL_ACTIVE) {
        check_activation(r, result);
    } else if (next && same && closed && !own->promotions && !own->direct.timeline &&
               then->state == REPL_ACTIVE) {
        add_claim(result, "undone", REPL_HOLDS,
                  "nobody was promoted, and %s went on in epoch %" PRId64, name_of(r, own->member),
                  then->epoch);
    } else if (op->state == GTM_OPERATION_ABORTED && then->epoch > own->epoch &&
               then->state == REPL_ACTIVE && !then->operation[0] && !then->chosen) {
        add_claim(result, "epochs", REPL_UNPROVEN,
                  "the database cluster was initialised again in epoch %" PRId64
                  ", as after a restore of etcd",
                  then->epoch);
    } else if (!stays || !same ||
               (then->state != own->state &&
                (own->state != REPL_HANDING || then->state != REPL_SEALING || used))) {
        add_claim(result, "epochs", REPL_FALSE,
                  "no step leads from %s, %s in epoch %" PRId64 ", to %s, %s in epoch %" PRId64,
                  name_of(r, own->member), repl_state_names[own->state], own->epoch,
                  name_of(r, then->member), repl_state_names[then->state], then->epoch);
    }
    if (op->state == GTM_OPERATION_DONE &&
        (own->state == REPL_SEALING || then->state == REPL_SEALING))
        check_settings(r, result);
    if (op->state == GTM_OPERATION_DONE && !then->operation[0])
        check_end(r, result);
}
