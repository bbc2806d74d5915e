/* SPDX-License-Identifier: Apache-2.0
 *
 * Compares a member with its own past. A host that was restored from a snapshot has the right
 * system identifier and timeline, and its agent's files went back with it. So only the reports in
 * etcd, its own and the other members', can show that it has lost writes. See core_int.h.
 */
#include "replication/core/core_int.h"

#include "replication/core/checks/age.h"

#include <string.h>

#define UNKNOWN_LSN  UINT64_MAX
#define UNWATCHED_MS 30000u /* longer than an upgrade of the agent, or an election in etcd */

static bool is_before(struct repl_position a, struct repl_position b)
{
    return repl_position_compare(a, b) < 0;
}

static void raise_to(struct repl_position *position, struct repl_position least)
{
    if (is_before(*position, least))
        *position = least;
}

/* PostgreSQL sends only what is on its disk, and a crash removes no whole record. MySQL's standbys
 * can be ahead of their primary, and drop their relay logs. */
static bool has_wal(const struct repl_view *view, int member)
{
    return view->spec->driver == REPL_POSTGRESQL && !view->spec->members[member].log;
}

/* A primary whose report is further than its agent knows was restored together with its saved
 * state. */
static bool has_reported_more(const struct repl_runtime *runtime, const struct repl_view *view,
                              int me)
{
    const struct repl_report *last = view->reports[me];
    const struct repl_own *own = view->own;
    return last && own->member == me && own->state == REPL_ACTIVE && last->epoch == own->epoch &&
           last->state == REPL_ACTIVE && last->reached.timeline == own->timeline &&
           is_before(runtime->reached, last->reached);
}

/* A standby whose saved state is missing, or older than its report, is on a new or a restored host.
 * What the old one held is not known, because it went on acknowledging after its last report. A
 * report without an epoch is from an agent that could not read its state, and may hide a restore.
 */
static struct repl_position reached_before(const struct repl_runtime *runtime,
                                           const struct repl_view *view, int me)
{
    const struct repl_report *last = view->reports[me];
    bool went_back = !runtime->saved.epoch || !last->epoch || runtime->saved.epoch < last->epoch;
    return last->reached.timeline && went_back && view->own->member != me
               ? (struct repl_position){view->own->timeline, UNKNOWN_LSN}
               : last->reached;
}

static void read_past(struct repl_runtime *runtime, const struct repl_view *view, int me)
{
    const struct repl_report *last = view->reports[me];
    bool first = !runtime->past_read_ms;
    if (first)
        runtime->past_read_ms = view->now_ms;
    if (!last || repl__is_other_database(view, last->system_id) ||
        !(first || has_reported_more(runtime, view, me)))
        return;
    runtime->reached = reached_before(runtime, view, me);
    runtime->confirmed = last->confirmed;
    runtime->lacks_log = last->set_back;
    runtime->unwatched_ms = last->unwatched_ms;
    runtime->quorum_lapsed = repl_defect_has(&last->flaws, REPL_DEFECT_QUORUM_LAPSED);
}

/* The primary also knows what was confirmed while that member's agent was stopped, or by a clone.
 */
static struct repl_position confirmed_to_primary(const struct repl_view *view, int member)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = own->member < 0 ? NULL : view->reports[own->member];
    if (!primary || repl__is_other_database(view, primary->system_id) ||
        primary->reached.timeline != own->timeline ||
        primary->db.position.timeline > own->timeline ||
        repl__is_other_database(view, primary->db.system_id) ||
        !primary->db.followers[member].confirmed_lsn)
        return (struct repl_position){0};
    return (struct repl_position){own->timeline, primary->db.followers[member].confirmed_lsn};
}

/* Only a primary that serves can find that the standbys have its unlogged changes after all. One
 * that was restored has merely forgotten them, and with them the mark in its profile. */
static void keep_unlogged_changes(const struct repl_defects *last, struct repl_defects *defects)
{
    if (!repl_defect_has(defects, REPL_DEFECT_BYPASSED_LOG) &&
        repl_defect_has(last, REPL_DEFECT_BYPASSED_LOG))
        repl_defect_add(defects, REPL_DEFECT_BYPASSED_LOG,
                        repl_defect_detail(last, REPL_DEFECT_BYPASSED_LOG));
    if (last->profile[0])
        memcpy(defects->profile, last->profile, sizeof(defects->profile));
}

void repl_report_keep_past(const struct repl_runtime *runtime, const struct repl_view *view, int me,
                           struct repl_report *report)
{
    const struct repl_report *last = view->reports[me];
    bool unread = last && (!runtime->past_read_ms || has_reported_more(runtime, view, me));
    report->reached = unread ? last->reached : runtime->reached;
    if (unread && runtime->saved.epoch && !repl__is_other_database(view, last->system_id))
        report->reached = reached_before(runtime, view, me); /* this report has the older epoch */
    report->confirmed = unread ? last->confirmed : runtime->confirmed;
    report->unwatched_ms = unread ? last->unwatched_ms : runtime->unwatched_ms;
    report->set_back |= unread && last->set_back;
    for (int m = 0; me == view->own->member && m < view->spec->members_count; m++) {
        uint64_t lsn = confirmed_to_primary(view, m).lsn;
        if (report->db.followers[m].confirmed_lsn < lsn)
            report->db.followers[m].confirmed_lsn = lsn;
    }
    if (last && !report->flaws.checked) /* they count most when the server is down */
        report->flaws = last->flaws;
    if (last && me == view->own->member &&
        (unread || report->set_back || report->db.role != REPL_PRIMARY))
        keep_unlogged_changes(&last->flaws, &report->flaws);
    if (runtime->quorum_lapsed)
        repl_defect_add(&report->flaws, REPL_DEFECT_QUORUM_LAPSED, "");
    else if (!unread)
        repl_defect_remove(&report->flaws, REPL_DEFECT_QUORUM_LAPSED);
}

static bool has_caught_up(const struct repl_view *view, const struct repl_database *db)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    return primary && primary->sound && primary->db.role == REPL_PRIMARY && db->streaming &&
           db->upstream == view->own->member && !is_before(db->position, primary->db.position);
}

/* For a running server that has the group's data. */
static void note_progress(struct repl_runtime *runtime, const struct repl_view *view, int me,
                          const struct repl_database *db)
{
    if (has_caught_up(view, db))
        runtime->reached = runtime->confirmed = db->position;
    raise_to(&runtime->reached, db->position);
    if (!is_before(db->position, runtime->reached) && !is_before(db->position, runtime->confirmed))
        runtime->lacks_log = false;
    if (has_wal(view, me))
        raise_to(&runtime->confirmed, db->received);
}

/* This finds a restored primary that has written past its own last report. One standby's word is
 * not enough while any streams, since it may be that standby whose WAL is wrong. Where an operator
 * can set a standby's position by hand, one is never enough. */
static bool is_refused_by_standbys(const struct repl_view *view, int me,
                                   const struct repl_database *db)
{
    const struct repl_own *own = view->own;
    unsigned refusals = 0;
    if (db->role != REPL_PRIMARY || own->state != REPL_ACTIVE)
        return false;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (db->followers[m].connected)
            return false;
        refusals += report && report->sound && report->db.upstream_lost_wal &&
                    report->db.upstream == me && report->epoch == own->epoch &&
                    report->known_timeline == db->position.timeline;
    }
    return refusals > (repl_traits(view->spec)->counts_txns ? 1u : 0u);
}

/* Nobody checks the assumptions of a failover on a primary whose agent is silent. */
static void note_unwatched_primary(struct repl_runtime *runtime, const struct repl_view *view,
                                   const struct repl_database *db)
{
    int primary = view->own->member;
    if (primary >= 0 && view->reports[primary] && db->role == REPL_STANDBY && db->streaming &&
        db->upstream == primary && repl_report_age_ms(view, primary) > UNWATCHED_MS &&
        view->now_ms - runtime->past_read_ms > UNWATCHED_MS)
        runtime->unwatched_ms = view->reports[primary]->sent_ms;
}

bool repl__is_unwatched(const struct repl_view *view, int member)
{
    const struct repl_report *last = view->reports[member];
    if (member != view->own->member || !view->spec->acks || !last || !last->sent_ms)
        return false;
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->unwatched_ms == last->sent_ms)
            return true;
    return false;
}

bool repl__detect_set_back(struct repl_runtime *runtime, const struct repl_view *view, int me,
                           const struct repl_database *db)
{
    const struct repl_own *own = view->own;
    read_past(runtime, view, me);
    note_unwatched_primary(runtime, view, db);
    if (has_wal(view, me))
        raise_to(&runtime->confirmed, confirmed_to_primary(view, me));
    /* A member that the group is initialised on, or that was chosen, is the measure itself. A
     * delayed member vouches for nothing. */
    if (!own->epoch || repl__is_other_database(view, runtime->saved.system_id) ||
        db->delay.set.ms || (own->member == me && own->state == REPL_PROMOTING)) {
        runtime->reached = runtime->confirmed = (struct repl_position){0};
        runtime->lacks_log = false;
    }
    if (repl_traits(view->spec)->in_place) /* no proof rests on what it has reached */
        return db->reborn;
    bool runs = db->role == REPL_PRIMARY || db->role == REPL_STANDBY;
    if (db->role == REPL_PRIMARY) /* others' reports are too little evidence to stop a writer */
        runtime->confirmed = (struct repl_position){0};
    if (runs && db->system_id == own->system_id && !runtime->saved.tainted &&
        (db->position.timeline <= own->timeline || db->position.timeline == own->direct.timeline))
        note_progress(runtime, view, me, db);
    /* A standby that still replays may get there. */
    bool lacks =
        runs && (db->role == REPL_PRIMARY || db->still) &&
        (is_before(db->position, runtime->reached) || is_before(db->position, runtime->confirmed));
    lacks |= is_refused_by_standbys(view, me, db);
    runtime->lacks_log = lacks || (runtime->lacks_log && has_wal(view, me));
    return db->lost_log || runtime->lacks_log || runtime->reached.lsn == UNKNOWN_LSN;
}

/* A standby that is ahead of its primary confirms every commit without receiving it. */
bool repl__may_restart(const struct repl__round *r)
{
    const struct repl_view *view = r->view;
    struct repl_position need = {r->own->timeline, 0};
    if (!has_wal(view, r->me))
        return true;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (m == r->me || !report || !report->sound || report->set_back ||
            report->system_id != r->own->system_id || report->epoch != r->own->epoch)
            continue;
        /* A new agent knows only its last report, so it waits for the voters' final positions. */
        if (repl_may_have_received_more(report) && (view->sync->seal.voters & repl_bit(m)) &&
            view->now_ms - r->runtime->past_read_ms < REPL_FRESH_MS)
            return false;
        if (report->reached.timeline == need.timeline)
            raise_to(&need, report->reached);
        if (report->confirmed.timeline == need.timeline)
            raise_to(&need, report->confirmed);
    }
    if (need.lsn)
        raise_to(&r->runtime->confirmed, need);
    if (r->runtime->reached.timeline == need.timeline)
        raise_to(&need, r->runtime->reached);
    r->action->must_hold = need;
    return true;
}

/* The agent sets the quorum again at once, but what was acknowledged meanwhile is safe only when
 * that quorum has settled. */
void repl__watch_quorum(const struct repl__round *r, bool armed)
{
    const struct repl_database *db = r->db;
    struct repl_quorum seal = r->view->sync->seal;
    if (armed || !seal.acks || r->own->member != r->me)
        r->runtime->quorum_lapsed = false;
    else if (has_wal(r->view, r->me) && db->role == REPL_PRIMARY && r->own->state == REPL_ACTIVE &&
             db->position.timeline == r->own->timeline)
        r->runtime->quorum_lapsed |=
            db->quorum.acks < seal.acks || (db->quorum.voters & ~seal.voters);
}
