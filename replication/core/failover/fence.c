/* SPDX-License-Identifier: Apache-2.0
 *
 * What a controller knows of a primary that it deposes: whether it has stopped writing, and how
 * much is lost without it. See core_int.h, and lease.h for the proof.
 */
#include "replication/core/core_int.h"

#include "replication/core/member/log_voter.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Its report, if its agent has heard of this seal. */
static const struct repl_report *report_since_claim(const struct repl_view *view,
                                                    const struct repl_own *own)
{
    const struct repl_report *old = view->reports[own->member];
    return old && own->state == REPL_SEALING && old->epoch == own->epoch &&
                   old->state == REPL_SEALING
               ? old
               : NULL;
}

bool repl__agent_can_stop(const struct repl_view *view)
{
    const struct repl_report *old = repl_fresh_report(view, view->own->member);
    if (old && old->db.role == REPL_UNKNOWN && repl_traits(view->spec)->self_repair_ms)
        return false; /* only its manager could stop it, and that is away or paused */
    if (old && old->stalled_ms &&
        (!repl_traits(view->spec)->in_memory || old->db.role != REPL_PRIMARY))
        return false; /* its processes may not end before its disk answers */
    if (!old || old->db.role != REPL_PRIMARY || !old->sound || !repl_is_lost(view, NULL))
        return old != NULL;
    return !repl__reports_standby(view, old);
}

/* A log voter's WAL is lost too if it begins beyond the end of the furthest standby's. */
static uint32_t without_stranded_logs(const struct repl_view *view, uint32_t members)
{
    uint32_t takers = members & ~repl_never_leading(view->spec) & ~repl_bit(view->own->member);
    int furthest = repl__furthest(view, takers);
    bool stranded = furthest >= 0 && repl_log_gap(view, furthest) >= 0;
    return stranded ? members & ~repl_log_voters(view->spec) : members;
}

int64_t repl__loss_ms(const struct repl_view *view, const struct repl_own *own, uint32_t members)
{
    const struct repl_report *old = view->reports[own->member];
    uint64_t held_ms = 0;
    bool in_place = repl_traits(view->spec)->in_place;
    if (!old ||
        !(in_place || old->guarded == REPL_FENCE ||
          (report_since_claim(view, own) && old->fenced)) ||
        old->known_timeline != own->timeline)
        return -1;
    members = without_stranded_logs(view, members);
    for (uint32_t set = members & ~repl_bit(own->member); set; set &= set - 1) {
        const struct repl_report *report = view->reports[__builtin_ctz(set)];
        uint64_t ms = old->db.followers[__builtin_ctz(set)].held_ms;
        if (report && !report->set_back && ms > held_ms)
            held_ms = ms;
    }
    uint64_t late_ms = REPL_WAIT_OUT_MS - REPL_LEASE_MS;
    uint64_t wrote_ms = !report_since_claim(view, own)
                            ? old->sent_ms + REPL_WAIT_OUT_MS
                            : old->wrote_ms + (old->fenced ? 0 : late_ms);
    if (in_place && !(wrote_ms = repl__last_write_ms(view, own)))
        return -1;
    return !held_ms ? -1 : wrote_ms > held_ms ? (int64_t)(wrote_ms - held_ms) : 1;
}

bool repl__within_rpo(const struct repl_view *view, const struct repl_own *own, uint32_t members)
{
    int64_t loss_ms = view->spec->rpo_ms && !own->lossless ? repl__loss_ms(view, own, members) : -1;
    return loss_ms >= 0 && (uint64_t)loss_ms <= view->spec->rpo_ms;
}

int64_t repl__explain_loss(const struct repl_view *view, uint32_t members,
                           char out[REPL_TEXT_BYTES])
{
    members = without_stranded_logs(view, members);
    int from = view->own->member, to = repl__furthest(view, members & ~repl_bit(from));
    const struct repl_report *old = view->reports[from], *next = to < 0 ? NULL : view->reports[to];
    const char *name = repl_member_name(view->spec, from);
    int64_t bytes = -1, ms = repl__loss_ms(view, view->own, members);
    if (view->own->direct.timeline) {
        repl__fmt(out,
                  "the loss is unknown, since the target of the move may have taken writes; make "
                  "sure that it and %s are off",
                  name);
        return -1;
    }
    if (old && next && !repl_is_opaque(old) && !repl_is_opaque(next) && old->db.position.timeline &&
        old->db.position.timeline == next->db.position.timeline) {
        uint64_t had = old->db.position.lsn, has = next->db.position.lsn;
        bytes = had > has ? (int64_t)((had - has) & INT64_MAX) : 0;
    }
    bool counts = repl_traits(view->spec)->counts_txns;
    if (ms >= 0)
        repl__fmt(out, "at most the last %.1f s of writes are lost", (double)ms / 1000);
    else if (bytes < 0)
        repl__fmt(out, "the loss is unknown; make sure that %s is off", name);
    else
        repl__fmt(out,
                  "%s lacks %" PRId64 " %s of what %s last reported, and may lack what came "
                  "after; make sure that %s is off",
                  repl_member_name(view->spec, to), bytes, counts ? "transactions" : "bytes", name,
                  name);
    return counts ? -1 : bytes;
}

const char *repl_why_unguarded(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    if (report && report->guarded != REPL_KEEP)
        return NULL;
    if (repl_traits(view->spec)->managed && !(report && report->db.tether_ms))
        return "no watchdog can cover it, and it does not stop by itself";
    if (!repl_traits(view->spec)->guardable && view->spec->on_store_loss != REPL_KEEP)
        return view->spec->strict
                   ? "no watchdog can cover it"
                   : "not all of its standbys can be disconnected from it, or it had none";
    if (repl_guard_wanted(view->spec) == REPL_KEEP)
        return "it is configured to keep writing without etcd (on_store_loss)";
    if (view->own->resting & repl_bit(member))
        return "it is in maintenance";
    return report && report->guard_trouble[0] ? report->guard_trouble : "no watchdog covers it";
}

/* The standby that the plan counted on may have gone since. A fifth more voids an approval too. */
static bool exceeds_accepted_loss(const struct repl_view *view, const struct repl_own *own)
{
    int64_t ms = repl__loss_ms(view, own, repl__prove_seal(view, own).sealed & repl__present(view));
    return own->accepted_ms && (ms < 0 || (uint64_t)ms > own->accepted_ms + own->accepted_ms / 5);
}

enum gtm_check_result repl__check_fence(void *ctx, const struct gtm_operation *op,
                                        struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *old = t->view->reports[own->member];
    const char *name = repl_member_name(t->view->spec, own->member);
    const char *unguarded = repl_why_unguarded(t->view, own->member);
    bool whole = repl__prove_seal(t->view, own).complete,
         waited = check->waited_ms >= REPL_WAIT_OUT_MS;
    /* If the seal was incomplete when the wait began, voters may have gone on renewing the
     * lease. */
    bool proves = !unguarded && (old->guarded == REPL_FENCE || (whole && !op->accept_loss));
    check->next = whole ? "elect" : "seal";
    if (op->accept_loss && !whole && exceeds_accepted_loss(t->view, own)) {
        repl__fmt(check->text,
                  "more may be lost than the %.1f s that were accepted: bring back the missing "
                  "members, or resolve",
                  (double)own->accepted_ms / 1000);
        return GTM_STEP_WAIT;
    }
    if (report_since_claim(t->view, own) && old->fenced) {
        repl__fmt(check->text, "the agent of %s has stopped it", name);
        return GTM_STEP_DONE;
    }
    uint32_t min_replicas_ms = repl__min_replicas_ms(t->view, own);
    if (min_replicas_ms) {
        repl__fmt(check->text,
                  "%s has lost its standbys: if it runs, it refuses writes within %u s", name,
                  min_replicas_ms / 1000);
        return GTM_STEP_DONE;
    }
    if (proves) {
        /* Only a report from before the claim renews such a lease, and this view has them all. */
        waited |= old->guarded == REPL_FENCE && t->view->own->state == REPL_SEALING &&
                  !t->view->too_old_ms[own->member] &&
                  repl__is_silent(t->view, own->member, REPL_WAIT_OUT_MS);
        repl__fmt(check->text, "the write lease of %s %s", name,
                  waited ? "has expired, and its watchdog has killed it" : "has not expired yet");
        return waited ? GTM_STEP_DONE : GTM_STEP_WAIT;
    }
    if (op->accept_loss || own->unfenced) {
        repl__fmt(check->text, "gtm has no proof that %s is off: the operator must make sure of it",
                  name);
        /* An agent that is only cut off stops it in this time. */
        return waited || t->view->spec->on_store_loss == REPL_KEEP ? GTM_STEP_DONE : GTM_STEP_WAIT;
    }
    repl__fmt(check->text, "%s may still write: %s", name,
              unguarded ? unguarded : "its synchronous standbys may still renew its write lease");
    return GTM_STEP_WAIT;
}

void repl__note_loss(const struct repl__turn *t, const struct gtm_operation *op)
{
    struct repl_own *own = &t->change->own;
    const struct repl_report *chosen = t->view->reports[t->chosen];
    struct repl__proof proof = repl__prove_seal(t->view, own);
    if (own->state != REPL_SEALING || repl_is_direct_target(own, t->chosen) ||
        (proof.complete && chosen->sound &&
         repl_position_compare(chosen->db.position, proof.need) >= 0))
        return;
    /* What holds for one that is no further holds for the chosen one. */
    uint32_t sealed = proof.sealed & repl__present(t->view),
             members =
                 repl__electable(t->view, t->chosen, sealed) & ~repl_never_leading(t->view->spec);
    for (uint32_t set = sealed; set; set &= set - 1)
        if (repl_position_compare(t->view->reports[__builtin_ctz(set)]->db.position,
                                  chosen->db.position) <= 0)
            members |= repl_bit(__builtin_ctz(set));
    int64_t ms = repl__loss_ms(t->view, own, members);
    own->loss = (struct repl_loss){.epoch = own->epoch,
                                   .most_ms = ms < 0 || !chosen->sound ? 0 : (uint64_t)ms};
    memcpy(own->loss.operation, op->id, sizeof(op->id));
    snprintf(own->loss.member, sizeof(own->loss.member), "%s",
             repl_member_name(t->view->spec, own->member));
}

bool repl__count_loss(const struct repl_view *view, struct repl_change *ret)
{
    const struct repl_loss *loss = &view->own->loss;
    if (!loss->epoch || loss->back)
        return false;
    const struct repl_report *old =
        repl_fresh_report(view, repl_member_find(view->spec, loss->member));
    if (!old || !old->sound || old->epoch < loss->epoch ||
        old->db.position.timeline != view->own->timeline)
        return false;
    ret->own = *view->own;
    ret->own.loss.back = ret->has_own = true;
    ret->verb = "replication loss";
    ret->own.loss.partial = old->tail.epoch < loss->epoch
                                ? repl_traits(view->spec)->in_memory || repl_is_opaque(old)
                                : old->tail.partial;
    if (old->tail.epoch < loss->epoch && ret->own.loss.partial) {
        repl__fmt(ret->text, "%s is back after operation %s; what it wrote last cannot be counted",
                  loss->member, loss->operation);
        return true;
    }
    if (old->tail.epoch < loss->epoch) {
        repl__fmt(ret->text, "%s is back after operation %s, with no writes of its own to count",
                  loss->member, loss->operation);
        return true;
    }
    ret->own.loss.counted = true;
    ret->own.loss.bytes = old->tail.bytes;
    ret->own.loss.transactions = old->tail.transactions;
    if (repl_traits(view->spec)->managed ||
        (repl_traits(view->spec)->in_memory && !old->tail.kept_ms)) {
        repl__fmt(ret->text, "operation %s lost %" PRIu64 " bytes of writes, counted on %s",
                  loss->operation, old->tail.bytes, loss->member);
        return true;
    }
    repl__fmt(ret->text,
              "operation %s lost %s%" PRIu64 " transactions (%" PRIu64 " bytes); %s keeps %s in %s",
              loss->operation, old->tail.partial ? "at least " : "", old->tail.transactions,
              old->tail.bytes, loss->member, old->tail.missing_bytes ? "a part of them" : "them",
              old->tail.folder);
    return true;
}
