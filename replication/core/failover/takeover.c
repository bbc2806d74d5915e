/* SPDX-License-Identifier: Apache-2.0
 *
 * The direct failover: with two voters that are far away, the seal goes from one agent to the
 * other, and the claim is the only commit in etcd that writes wait for. See core_int.h.
 *
 *     the claim names the target, its timeline, and its last reported end of WAL (the fork)
 *       ► both voters seal themselves; the other one, the sponsor, tells the target's server so
 *       ► the target promotes itself, and the sponsor's WAL keeper acknowledges its commits
 *       ► meanwhile a controller finds both sealed, and records the promotion
 *
 * The agents' side is that of a direct handover (handover.c), with the other voter in the old
 * primary's place. No write is lost, because of these invariants:
 *
 *   T1  The target promotes itself only when it is sealed exactly at the fork, and on the sponsor's
 *       message, of this epoch, that it is sealed at the fork or before. These are all the voters,
 *       so the target has every earlier write, and the old primary can acknowledge no more.
 *   T2  Until the promotion is recorded, the target's only voter is the sponsor, so each such write
 *       is on both. The old primary lacks them, so it is a seal only together with one of the two.
 *   T3  The record gives the target the claim's timeline and voters, among them the sponsor.
 *   T4  Nobody else is promoted in this epoch. That is why the two may count as sealed while they
 *       begin the target's timeline. Any other outcome needs a new seal in the next epoch.
 *   T5  The claim is void only when a voter is sealed beyond the fork, so that T1 can never hold.
 *       That happens when the old primary is back, whose failover can then still be called off, or
 *       when a report was behind. The timeline may be handed out again; a keeper that still waits
 *       for it checks where it begins (K1). T5 assumes that nobody puts more of the old primary's
 *       WAL on a sealed voter by hand while the target cannot report.
 */
#include "replication/core/core_int.h"

#include <sys/param.h>

/* Between nearer members two commits cost less than the chance to call the failover off. */
#define FAR_MS 30u
/* The default wait outlasts a stall of 2.5 s by SPARE_MS and a probe's interval. A head start must
 * leave a probe's round trip of that. */
#define SPARE_MS      350u
#define HEAD_START_MS 250u

bool repl__suits_direct(const struct repl_view *view)
{
    const struct repl_report *old = view->own->member < 0 ? NULL : view->reports[view->own->member];
    uint32_t voters = view->sync->seal.voters;
    bool far = false;
    if (!old || !view->spec->automatic || !repl__allows_direct(view) || repl_count(voters) != 2)
        return false;
    for (; voters; voters &= voters - 1) {
        int m = __builtin_ctz(voters);
        const struct repl_report *report = view->reports[m];
        if (!report || !report->db.has_keeper)
            return false;
        far |= old->db.followers[m].round_trip_ms >= FAR_MS && report->commit_ms >= FAR_MS;
    }
    return far;
}

/* The claim and the target's first write take longer than a report of either voter. So whoever is
 * cut off with the primary still has all of failover.after to stop its reads (store/cut.h). */
uint32_t repl_silence_limit_ms(const struct repl_view *view)
{
    uint32_t commit_ms = 0, round_trip_ms = 0;
    if (view->spec->after_ms || !repl__suits_direct(view))
        return repl_after_ms(view->spec);
    for (uint32_t voters = view->sync->seal.voters; voters; voters &= voters - 1) {
        int m = __builtin_ctz(voters);
        commit_ms = MAX(commit_ms, view->reports[m]->commit_ms);
        round_trip_ms =
            MAX(round_trip_ms, view->reports[view->own->member]->db.followers[m].round_trip_ms);
    }
    uint32_t spare_ms = SPARE_MS - MIN(round_trip_ms, SPARE_MS);
    return repl_after_ms(view->spec) - MIN(MIN(commit_ms, spare_ms), HEAD_START_MS);
}

bool repl__is_within_fork(const struct repl_own *own, struct repl_position end)
{
    return end.timeline == own->direct.fork.timeline && end.lsn <= own->direct.fork.lsn;
}

/* --- the claim --- */

/* The old primary's last report may be seconds old, and the backlog that it saw replayed. If its
 * agent still reports, the lag also counts WAL that the standby will never get. */
static bool has_backlog(const struct repl_view *view, int member)
{
    const struct repl_follower *seen = &view->reports[view->own->member]->db.followers[member];
    /* With a short flush lag, the WAL is on its way, or with the standby's keeper. */
    uint32_t unsent_ms = seen->flush_lag_ms > REPL_SILENT_MS
                             ? repl__time_to_replay(seen, seen->flush_lag_bytes, seen->flush_lag_ms)
                             : 0;
    return repl__replay_ms(view, member) > unsent_ms + REPL_SILENT_MS &&
           repl_position_compare(view->reports[member]->db.position,
                                 view->reports[view->own->member]->db.position) < 0;
}

/* A wrong guess is safe, but costs a second claim. */
static bool is_ready(const struct repl__turn *t, int member, struct repl_position fork)
{
    const struct repl_report *report = repl__epoch_report(t, member);
    return report && (repl__present(t->view) & ~t->view->own->resting & repl_bit(member)) &&
           report->db.role == REPL_STANDBY && !report->db.streaming && !report->set_back &&
           report->db.position.timeline == t->view->own->timeline &&
           report->db.position.lsn <= fork.lsn && !has_backlog(t->view, member);
}

void repl__set_direct_target(const struct repl__turn *t, uint32_t timeline)
{
    const struct repl_view *view = t->view;
    struct repl_own *own = &t->change->own;
    uint32_t healthy = repl__present(view) & ~own->resting & ~repl_bit(own->member);
    int target =
        repl__furthest(view, repl__candidates(view, own->named) & healthy & ~repl__barred(view));
    uint32_t other = view->sync->seal.voters & ~repl_bit(target);
    /* L1 and L2 in local.h: only an election can wait for a standby in the region. */
    if ((own->confined || repl__local_candidates(view)) &&
        !(repl__home_members(view) & repl_bit(target)))
        return;
    if (!repl__suits_direct(view) || target < 0 || repl_count(other) != 1)
        return;
    struct repl_position fork = view->reports[target]->db.position;
    uint32_t voters = repl_quorum_of(view->spec, target, healthy).voters;
    if (!is_ready(t, target, fork) || !is_ready(t, __builtin_ctz(other), fork) ||
        !(voters & other) /* T3 */)
        return;
    own->next = target;
    own->direct = (struct repl_direct){timeline, voters, fork};
}

/* --- the step direct --- */

/* Where that member's WAL of earlier epochs ends for good; zero if it has not said so. */
static struct repl_position sealed_at(const struct repl__turn *t, int member)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_report *report = member < 0 ? NULL : t->view->reports[member];
    bool says = report && report->epoch == own->epoch && report->sound && !report->set_back &&
                (report->sealed || (member == own->next && report->db.role == REPL_PRIMARY));
    return says ? repl__target_position(own, &report->db) : (struct repl_position){0};
}

static int voter_beyond_fork(const struct repl__turn *t)
{
    struct repl_position fork = t->change->own.direct.fork;
    for (uint32_t set = t->view->sync->seal.voters; set; set &= set - 1) {
        struct repl_position end = sealed_at(t, __builtin_ctz(set));
        if (end.timeline == fork.timeline && end.lsn > fork.lsn)
            return __builtin_ctz(set);
    }
    return REPL_NOBODY;
}

/* T5 */
static bool is_claim_void(const struct repl__turn *t)
{
    for (int m = 0; m < t->view->spec->members_count; m++)
        if (t->view->reports[m] && t->view->reports[m]->db.system_id == t->view->own->system_id &&
            t->view->reports[m]->db.newest_timeline >= t->change->own.direct.timeline)
            return false;
    return voter_beyond_fork(t) >= 0;
}

/* Would waiting for that voter be of no use? The target may have stopped after its promotion. */
static bool has_failed(const struct repl__turn *t, int member)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_report *report = repl_fresh_report(t->view, member);
    return report && report->epoch == own->epoch &&
           (!report->sound || report->set_back ||
            (member == own->next && report->db.role == REPL_STANDBY &&
             report->db.position.timeline == own->direct.timeline));
}

enum gtm_check_result repl__check_takeover(struct repl__turn *t, struct gtm_step_check *check)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_report *target = repl__epoch_report(t, own->next);
    const char *name = repl__name(t, own->next);
    int sponsor = repl__sponsor(own, t->view->sync), ahead = voter_beyond_fork(t);
    bool level = target && repl_position_compare(sealed_at(t, own->next), own->direct.fork) == 0;
    bool writes = level && target->db.role == REPL_PRIMARY;
    char at[REPL_POSITION_BYTES];
    repl_position_label(t->view->spec, own->direct.fork, at);
    if (ahead >= 0) {
        repl__fmt(check->text, "%s has writes beyond %s, where %s was to take over",
                  repl__name(t, ahead), at, name);
        return repl__step_done(check, "claim");
    }
    /* A target that writes had the sponsor's message. Only the failover record needs its report. */
    if ((level && repl__is_within_fork(own, sealed_at(t, sponsor))) ||
        (writes && check->waited_ms > REPL_FRESH_MS)) {
        t->chosen = own->next;
        repl__fmt(check->text, "%s and %s have disconnected; nothing beyond %s was acknowledged",
                  name, repl__name(t, sponsor), at);
        return repl__step_done(check, "promote");
    }
    repl__fmt(check->text, "%s has not reported that it disconnected within %s",
              repl__name(t, level ? sponsor : own->next), at);
    bool over = has_failed(t, own->next) || (!writes && has_failed(t, sponsor)) ||
                check->waited_ms > REPL_OVERDUE_MS;
    return over ? repl__step_done(check, "claim") : GTM_STEP_WAIT; /* T4 */
}

void repl__drop_direct_target(const struct repl__turn *t)
{
    struct repl_own *own = &t->change->own;
    bool takeover = own->direct.fork.timeline;
    if (takeover && is_claim_void(t))
        own->direct = (struct repl_direct){0};
    else /* the target may have begun it */
        own->timeline = own->direct.timeline;
    if (takeover) /* nobody has asked for that member */
        own->next = REPL_NOBODY;
}
