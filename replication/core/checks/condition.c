/* SPDX-License-Identifier: Apache-2.0
 *
 * See condition.h.
 */
#include "replication/core/checks/condition.h"

#include "replication/core/core_int.h"

/* After a recovery or a long command, regions and standbys need this long to notice its end. A
 * server that crashes again sooner than that has not ended its outage. */
#define SETTLE_MS 1500u
#define SEEN_MS   5000u /* a sign that is not seen again for so long no longer counts */
/* A crash loop: so many starts in a row end before their recovery does, or before they serve. */
#define UNRECOVERED_MAX 2u
#define STARTS_MAX      8u
#define FLOOD_PER_S     8u /* more sessions */

/* --- an agent --- */

/* restarts: the member is the primary, and its agent would start it again. */
static void note_start(struct repl_clocks *clocks, const struct repl_database *db, bool restarts,
                       uint64_t now_ms)
{
    bool serves = db->role == REPL_PRIMARY;
    if (restarts && db->role == REPL_UNKNOWN)
        return;
    clocks->serving_ms = !serves ? 0 : clocks->serving_ms ? clocks->serving_ms : now_ms;
    if (serves || !restarts) {
        clocks->starts = clocks->recovered_starts = 0;
        clocks->crash_loop = false;
        clocks->progress = 0;
        if (!restarts || now_ms - clocks->serving_ms >= SETTLE_MS)
            clocks->outage_ms = 0;
        return;
    }
    if (!db->signs.progress) {
        clocks->outage_ms = 0;
        return;
    }
    if (!clocks->outage_ms || db->signs.progress != clocks->progress)
        clocks->progress_ms = now_ms;
    clocks->outage_ms = clocks->outage_ms ? clocks->outage_ms : now_ms;
    clocks->progress = db->signs.progress;
    if (db->role != REPL_STOPPED)
        return;
    if (db->signs.progress != clocks->stopped_progress)
        clocks->recovered_starts = clocks->starts;
    clocks->stopped_progress = db->signs.progress;
    clocks->crash_loop |= clocks->starts - clocks->recovered_starts >= UNRECOVERED_MAX ||
                          clocks->starts >= STARTS_MAX;
}

static uint64_t standby_positions(const struct repl_view *view, int me)
{
    uint64_t sum = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->db.upstream == me)
            sum += view->reports[m]->db.position.lsn;
    return sum;
}

void repl_clocks_note_signs(struct repl_clocks *clocks, const struct repl_view *view, int me,
                            struct repl_signs signs)
{
    uint64_t now_ms = view->now_ms, standbys = standby_positions(view, me);
    /* A server that gives its agent no answer may still serve others, as between two long commands.
     * What its standbys receive shows that. */
    bool sends = signs.unanswered && standbys > clocks->standbys;
    clocks->standbys = standbys;
    if (!signs.busy)
        clocks->busy_ms = 0;
    else if (!clocks->busy_ms || sends || now_ms - clocks->busy_seen_ms > SEEN_MS)
        clocks->busy_ms = now_ms;
    if (signs.busy)
        clocks->busy_seen_ms = now_ms;
    if (signs.commits || sends || now_ms - clocks->blocked_seen_ms > SEEN_MS)
        clocks->blocked_ms = 0;
    if (signs.blocked) {
        clocks->blocked_ms = clocks->blocked_ms ? clocks->blocked_ms : now_ms;
        clocks->blocked_seen_ms = now_ms;
    }
}

void repl_clocks_note_sessions(struct repl_clocks *clocks, size_t sessions, uint64_t now_ms)
{
    if (clocks->sessions_ms && sessions >= clocks->sessions + FLOOD_PER_S)
        clocks->flooded_ms = now_ms;
    if (sessions < clocks->sessions || now_ms - clocks->sessions_ms >= 1000) {
        clocks->sessions = sessions;
        clocks->sessions_ms = now_ms;
    }
}

static bool is_flooded(const struct repl_clocks *clocks, const struct repl_view *view)
{
    return clocks->serving_ms && clocks->flooded_ms >= clocks->serving_ms &&
           view->now_ms - clocks->flooded_ms < (uint64_t)2 * SETTLE_MS &&
           view->now_ms - clocks->serving_ms < repl_busy_timeout_ms(view->spec);
}

/* At least 1. */
static uint32_t elapsed_ms(uint64_t then_ms, uint64_t now_ms)
{
    return now_ms - then_ms < UINT32_MAX ? (uint32_t)(now_ms - then_ms) + 1 : UINT32_MAX;
}

void repl_clocks_report(const struct repl_clocks *clocks, const struct repl_view *view,
                        struct repl_report *ret)
{
    uint64_t now_ms = view->now_ms;
    /* Standing still is the same for a recovery as for a commit: the disk does not answer. */
    bool advances = now_ms - clocks->progress_ms < repl_commit_timeout_ms(view->spec);
    ret->recovering_ms = ret->busy_ms = ret->stalled_ms = 0;
    if (clocks->outage_ms && clocks->serving_ms)
        ret->recovering_ms = now_ms - clocks->serving_ms < SETTLE_MS;
    else if (clocks->outage_ms && advances && !clocks->crash_loop)
        ret->recovering_ms = elapsed_ms(clocks->outage_ms, now_ms);
    if (clocks->busy_ms && now_ms - clocks->busy_seen_ms <= SEEN_MS)
        ret->busy_ms = elapsed_ms(clocks->busy_ms, now_ms);
    else if (clocks->busy_seen_ms && ret->db.role == REPL_PRIMARY)
        ret->busy_ms = now_ms - clocks->busy_seen_ms < (uint64_t)2 * SETTLE_MS;
    if (!ret->busy_ms && ret->db.role == REPL_PRIMARY)
        ret->busy_ms = is_flooded(clocks, view);
    if (clocks->blocked_ms && now_ms - clocks->blocked_seen_ms <= SEEN_MS &&
        clocks->blocked_seen_ms - clocks->blocked_ms >= REPL_NOTICE_MS)
        ret->stalled_ms = elapsed_ms(clocks->blocked_ms, clocks->blocked_seen_ms);
}

/* A failover may lose what the primary acknowledged since its standbys were last seen level with
 * it. One with min_replicas that is busy, and whose standbys receive nothing, acknowledges nothing
 * after min_replicas_ms. Without taking that time off, waiting would put every such failover beyond
 * targets.rpo. The bound adds REPL_FRESH_MS for stopping it, so it still covers min_replicas_ms. */
static void credit_busy_time(struct repl_runtime *runtime, const struct repl_database *db,
                             uint64_t now_ms)
{
    struct repl_clocks *clocks = &runtime->clocks;
    if (db->role == REPL_PRIMARY)
        clocks->min_replicas_ms = db->tether_ms;
    if (!clocks->busy_ms || clocks->min_replicas_ms < REPL_FRESH_MS)
        return;
    uint64_t from_ms = clocks->busy_ms + clocks->min_replicas_ms - REPL_FRESH_MS;
    from_ms = clocks->credited_ms > from_ms ? clocks->credited_ms : from_ms;
    if (now_ms <= from_ms)
        return;
    clocks->credited_ms = now_ms;
    for (int m = 0; m < REPL_MEMBERS_MAX; m++)
        runtime->lease.held_ms[m] += runtime->lease.held_ms[m] ? now_ms - from_ms : 0;
}

/* A frozen primary measures nothing, but a direct failover needs to know how far the standbys are.
 * It must not be one while a voter has much to replay, which that report cannot tell either. */
static void keep_round_trips(struct repl_clocks *clocks, uint32_t voters, struct repl_database *db)
{
    bool backlog = false;
    for (int m = 0; m < REPL_MEMBERS_MAX; m++)
        backlog |= (voters & repl_bit(m)) && db->followers[m].connected &&
                   db->followers[m].replay_lag_ms > REPL_SILENT_MS;
    for (int m = 0; m < REPL_MEMBERS_MAX; m++) {
        if (db->role == REPL_UNKNOWN)
            db->followers[m].round_trip_ms = clocks->round_trips_ms[m];
        else
            clocks->round_trips_ms[m] = backlog ? 0 : db->followers[m].round_trip_ms;
    }
}

void repl__update_clocks(const struct repl__round *r, struct repl_report *report)
{
    struct repl_runtime *runtime = r->runtime;
    const struct repl_own *own = r->own;
    bool restarts = own->member == r->me && own->state == REPL_ACTIVE && report->sound &&
                    runtime->saved.led == own->timeline && !(own->resting & repl_bit(r->me)) &&
                    repl__has_lease(&runtime->lease, r->view);
    note_start(&runtime->clocks, r->db, restarts, r->view->now_ms);
    repl_clocks_note_signs(&runtime->clocks, r->view, r->me, r->db->signs);
    credit_busy_time(runtime, r->db, r->view->now_ms);
    keep_round_trips(&runtime->clocks, r->view->sync->seal.voters, &report->db);
    repl_clocks_report(&runtime->clocks, r->view, report);
}

/* --- a controller --- */

enum repl_condition repl_condition(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_spec *spec = view->spec;
    const struct repl_report *report = repl_fresh_report(view, view->own->member);
    const char *name = repl_member_name(spec, view->own->member);
    if (!report)
        return REPL_NO_CONDITION;
    bool given_up = report->stalled_ms >= repl_commit_timeout_ms(spec) ||
                    report->busy_ms >= repl_busy_timeout_ms(spec);
    /* One that answers can hand over from memory. A failover that only asks would be in the way of
     * that switchover. */
    if (repl_traits(spec)->in_memory && report->db.role == REPL_PRIMARY && !spec->automatic)
        given_up = false;
    if (report->stalled_ms) {
        repl__fmt(out,
                  "%s takes no writes: its agent has seen no commit reach its disk for %.1f s "
                  "(failover.commit_timeout is %g s)",
                  name, report->stalled_ms / 1000.0, repl_commit_timeout_ms(spec) / 1000.0);
        return given_up ? REPL_GIVEN_UP : report->busy_ms ? REPL_BUSY : REPL_STALLED;
    }
    bool recovers = report->recovering_ms && report->recovering_ms < repl_recovery_timeout_ms(spec);
    /* With a full disk it would only crash again. */
    recovers = recovers && !repl_defect_has(&report->flaws, REPL_DEFECT_UNWRITABLE);
    if (!recovers && !report->busy_ms)
        return REPL_NO_CONDITION;
    if (report->db.role == REPL_PRIMARY &&
        (recovers ? report->recovering_ms : report->busy_ms) == 1)
        repl__fmt(out, "%s has just begun to answer again, says its agent", name);
    else if (recovers)
        repl__fmt(out,
                  "%s has been starting or recovering from a crash for %.1f s, and makes progress; "
                  "gtm waits up to %g s for it (failover.recovery_timeout)",
                  name, report->recovering_ms / 1000.0, repl_recovery_timeout_ms(spec) / 1000.0);
    else
        repl__fmt(out,
                  "%s is alive, but has been too busy to answer for %.1f s; gtm waits up to %g s "
                  "for it (failover.busy_timeout)",
                  name, report->busy_ms / 1000.0, repl_busy_timeout_ms(spec) / 1000.0);
    return given_up ? REPL_GIVEN_UP : recovers ? REPL_RECOVERING : REPL_BUSY;
}

bool repl_condition_lasts(const struct repl_view *view)
{
    const struct repl_report *report = repl_fresh_report(view, view->own->member);
    return repl_condition(view, NULL) != REPL_NO_CONDITION &&
           (report->stalled_ms || report->busy_ms >= REPL_NOTICE_MS ||
            report->recovering_ms >= REPL_NOTICE_MS);
}

/* Regions cannot make a primary count as lost while its standbys receive its stream. */
bool repl_probe_matters(const struct repl_view *view)
{
    int primary = view->own->member;
    const struct repl_report *report = repl_fresh_report(view, primary);
    bool standbys = false;
    bool logged = report && (report->flaws.tls || repl_traits(view->spec)->wants_login);
    if (!logged || report->db.role != REPL_PRIMARY ||
        view->now_ms - view->heard_ms[primary] > REPL_REPORT_MS + REPL_REPORT_MS / 2)
        return true;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *standby = repl_fresh_report(view, m);
        if (!standby || standby->db.role != REPL_STANDBY)
            continue;
        if (standby->db.streaming && standby->db.upstream == primary)
            return false;
        standbys = true;
    }
    return standbys;
}
