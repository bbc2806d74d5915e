/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps that only a switchover has. The tables are in steps.c.
 */
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <string.h>

#define ATTACH_MS    30000u  /* for a voter to catch up with the target */
#define PREPARE_MS   600000u /* a checkpoint; nothing is closed meanwhile */
#define CHECK_MS     20000u  /* for the primary's comparison with a standby */
#define HANDOVER_MS  10000u
#define SLOW_STOP_MS 60000u
#define LAG_MAX_MS   20000u /* the checkpoint itself causes a burst of full-page images */

static bool is_gone(const struct repl__turn *t, int member)
{
    return member < 0 || repl__is_silent(t->view, member, REPL_FRESH_MS);
}

/* One voter that streams from the target is enough for its first commit. But that commit would wait
 * until the voter has received all that was written while it attached. */
static bool awaits_voters(const struct repl__turn *t, struct gtm_step_check *check)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_follower *followers = t->view->reports[own->member]->db.followers;
    uint32_t going = repl__early_voters(t->view), limit_ms = REPL_LATECOMER_MS;
    char set[REPL_SET_BYTES];
    for (uint32_t left = going; left; left &= left - 1) {
        int m = __builtin_ctz(left);
        const struct repl_report *report = repl_fresh_report(t->view, m);
        if (!report || report->db.upstream != own->next)
            continue;
        if (report->db.streaming && followers[m].flush_lag_ms < REPL_CAUGHT_UP_MS)
            return false;
        if (!report->trouble[0])
            limit_ms = ATTACH_MS;
    }
    if (!going || check->waited_ms > limit_ms)
        return false;
    repl__fmt(check->text, "not caught up with the target yet: %s",
              repl_set_text(t->view->spec, going, set));
    return true;
}

/* Redis answers nobody during a flush, so a slow disk of the primary adds to its standbys' lag. */
static uint64_t caught_up_ms(const struct repl_view *view, const struct repl_report *primary)
{
    if (view->spec->driver == REPL_REDIS && (repl_slow_disks(view) & repl_bit(view->own->member)))
        return REPL_CAUGHT_UP_MS + (uint64_t)primary->latency.flush.median_ms;
    return REPL_CAUGHT_UP_MS;
}

static bool suspects_unlogged_writes(const struct repl_report *old)
{
    return repl_defect_has(&old->flaws, REPL_DEFECT_BYPASSED_LOG) &&
           !repl_defect_accepted(&old->flaws, REPL_DEFECT_BYPASSED_LOG);
}

/* Changes that have bypassed MySQL's binary log are found only by a comparison, which takes a
 * while.
 */
static bool may_lack_changes(const struct repl__turn *t, const struct repl_report *old,
                             struct gtm_step_check *check, enum gtm_check_result *ret)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_report *target = t->view->reports[own->next];
    char found[REPL_DEFECT_BYTES];
    *ret = GTM_STEP_GIVE_UP;
    if (target && repl__barring_defect(t->view, own->next) == REPL_DEFECT_INCOMPLETE) {
        repl__fmt(check->text, "%s cannot take over, since %s; nothing was changed",
                  repl__name(t, own->next),
                  repl_defect_text(&target->flaws, REPL_DEFECT_INCOMPLETE, found));
        return true;
    }
    bool suspects = suspects_unlogged_writes(old);
    if (!suspects && (!old->db.checking || check->waited_ms > CHECK_MS))
        return false;
    if (check->waited_ms <= CHECK_MS)
        *ret = GTM_STEP_WAIT;
    repl__fmt(check->text, "%s is still being checked for changes that bypassed its binary log%s",
              repl__name(t, own->member),
              *ret == GTM_STEP_WAIT ? "" : "; nothing was changed: try again later");
    return true;
}

enum gtm_check_result repl__check_prepare(void *ctx, const struct gtm_operation *op,
                                          struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *old = repl__epoch_report(t, own->member);
    const char *from = repl__name(t, own->member), *to = repl__name(t, own->next);
    bool checkpoints = t->view->spec->driver == REPL_POSTGRESQL;
    if (repl_is_lost(t->view, check->text) || repl__rule_now_refuses(t, op, check))
        return GTM_STEP_GIVE_UP; /* the group is free for a failover */
    if (is_gone(t, own->member) || is_gone(t, own->next)) {
        int silent = is_gone(t, own->member) ? own->member : own->next;
        repl__fmt(check->text, "the agent of %s is silent; nothing was changed",
                  repl__name(t, silent));
        return silent < 0 || repl__is_silent(t->view, silent, REPL_OVERDUE_MS) ? GTM_STEP_GIVE_UP
                                                                               : GTM_STEP_WAIT;
    }
    const struct repl_report *target = repl_fresh_report(t->view, own->next);
    if (target && target->db.errant) { /* the operation would hold up its rebuild */
        repl__fmt(check->text, "%s has errant transactions; nothing was changed", to);
        return GTM_STEP_GIVE_UP;
    }
    if (!old || old->db.role != REPL_PRIMARY || strcmp(old->prepared, op->id) != 0) {
        repl__fmt(check->text, "%s %s", from,
                  checkpoints ? "has not finished its checkpoint" : "is not ready");
        return check->waited_ms > PREPARE_MS ? GTM_STEP_GIVE_UP : GTM_STEP_WAIT;
    }
    if (repl__stays_writable(t->view, check->text)) /* the gate may have seen an older report */
        return GTM_STEP_GIVE_UP;
    enum gtm_check_result result;
    if (may_lack_changes(t, old, check, &result))
        return result;
    const struct repl_follower *follower = &old->db.followers[own->next];
    if (follower->replay_lag_ms <= REPL_AWAY_MS &&
        (repl__awaits_slots(t->view, own->next, check->waited_ms, check->text) ||
         awaits_voters(t, check)))
        return GTM_STEP_WAIT;
    repl__fmt(check->text, "%s %s; %s is %" PRIu32 " ms behind", from,
              checkpoints ? "has made a checkpoint" : "is ready", to, follower->replay_lag_ms);
    if (repl__epoch_report(t, own->next) && repl__follows_primary(t->view, old, own->next) &&
        follower->replay_lag_ms < caught_up_ms(t->view, old) &&
        repl__poolers_are_ready(t->view, op, check->waited_ms))
        return repl__step_done(check, repl__has_poolers(t->view, op) ? "pause" : "claim");
    return follower->replay_lag_ms > LAG_MAX_MS || check->waited_ms > PREPARE_MS ? GTM_STEP_GIVE_UP
                                                                                 : GTM_STEP_WAIT;
}

/* MySQL's stop waits until the voters have received a large commit. Its driver limits other waits.
 */
static bool sends_last_commit(const struct repl__turn *t, const struct repl_report *old)
{
    struct repl_quorum quorum = t->view->sync->database;
    unsigned streaming = 0;
    for (uint32_t set = quorum.voters; set; set &= set - 1) {
        const struct repl_report *report = repl_fresh_report(t->view, __builtin_ctz(set));
        streaming += report && report->db.streaming && report->db.upstream == t->change->own.member;
    }
    return repl_traits(t->view->spec)->counts_txns && old && old->doing == REPL_DO_STOP &&
           quorum.acks && streaming >= quorum.acks;
}

/* Giving up on a silent old primary kills a target that has promoted itself. That gains nothing
 * while the target commits, or while it is silent too, since fencing needs one of the two. */
static bool awaits_stop(const struct repl__turn *t, uint64_t waited_ms)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_report *old = repl__epoch_report(t, own->member),
                             *next = repl__epoch_report(t, own->next);
    bool commits = next && next->db.role == REPL_PRIMARY &&
                   next->db.followers[own->member].flush_lag_ms < REPL_SILENT_MS;
    if (is_gone(t, own->member) && !(own->direct.timeline && (commits || is_gone(t, own->next))))
        return false;
    /* Without synchronous standbys, no other way avoids the slow disk either. */
    bool slow = !t->view->sync->seal.acks && (repl_slow_disks(t->view) & repl_bit(own->member));
    return waited_ms <= (sends_last_commit(t, old) ? PREPARE_MS
                         : slow                    ? SLOW_STOP_MS
                                                   : HANDOVER_MS);
}

enum gtm_check_result repl__check_handover(void *ctx, const struct gtm_operation *op,
                                           struct gtm_step_check *check)
{
    struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *old = repl__epoch_report(t, own->member),
                             *next = repl__epoch_report(t, own->next);
    const char *from = repl__name(t, own->member), *to = repl__name(t, own->next);
    bool in_place = repl_traits(t->view->spec)->in_place;
    bool closed = old && !old->db.writer && old->db.role != REPL_STARTING;
    bool clean = closed && old->db.role == (in_place ? REPL_STANDBY : REPL_STOPPED) &&
                 old->db.clean && old->db.position.timeline == own->timeline;
    char at[REPL_POSITION_BYTES];
    (void)op;
    if (clean && !own->direct.timeline && suspects_unlogged_writes(old)) {
        repl__fmt(check->text, "writes have just bypassed the binary log, so %s stays the primary",
                  from);
        return GTM_STEP_GIVE_UP;
    }
    struct repl_position has =
        next ? repl__target_position(own, &next->db) : (struct repl_position){0};
    if (clean && next && has.timeline == own->timeline && has.lsn >= old->db.position.lsn) {
        t->chosen = own->next;
        repl__fmt(check->text, "%s has stopped%s, and %s has its last record: %s", from,
                  t->view->spec->driver == REPL_POSTGRESQL ? "" : " writing", to,
                  repl_position_label(t->view->spec, has, at));
        if (repl_is_opaque(old) || repl_is_opaque(next))
            repl__fmt(check->text, "the demote of %s has succeeded; gtm cannot see what %s holds",
                      from, to);
        return repl__step_done(check, "promote");
    }
    if (clean)
        repl__fmt(check->text, "%s lacks the last record of %s", to, from);
    else if (!old)
        repl__fmt(check->text, "the agent of %s has not reported its stop", from);
    else
        repl__fmt(check->text, "%s has not reported a clean stop%s%s", from,
                  old->trouble[0] ? ": " : "", old->trouble);
    /* A direct target that has been a primary, and is none any more, will not get there by
     * waiting. */
    bool fell = own->direct.timeline && next && next->db.role == REPL_STANDBY &&
                has.timeline == own->direct.timeline;
    if (fell)
        repl__fmt(check->text, "%s has stopped after its promotion", to);
    if ((!closed || clean) && !fell && awaits_stop(t, check->waited_ms))
        return GTM_STEP_WAIT;
    if (clean && is_gone(t, own->next) && !own->direct.timeline) {
        repl__fmt(check->text, "the agent of %s is silent, so %s stays the primary", to, from);
        return GTM_STEP_GIVE_UP;
    }
    /* No seal could prove what only its process holds: it stays, or a failover says what is lost.
     */
    bool stays = repl_traits(t->view->spec)->in_memory ||
                 (repl_traits(t->view->spec)->managed && old &&
                  (old->set_back || (old->db.role == REPL_PRIMARY ? old->trouble[0] : !closed)));
    if (!clean && stays)
        return GTM_STEP_GIVE_UP;
    return repl__step_done(check, own->direct.timeline ? "claim" : "seal"); /* H4 */
}
