/* SPDX-License-Identifier: Apache-2.0
 *
 * See keeper.h, which has the invariants K1 to K4.
 */
#include "replication/core/member/keeper.h"

#include "replication/core/core_int.h"

/* A server that replays what it has needs a moment; only a backlog is worth a seal without it. */
#define BACKLOG_MS 100u

/* A login takes nine round trips, so it begins when half of failover.after is still left. */
static bool is_steady(const struct repl_view *view, const struct repl_database *db)
{
    return view->own->state == REPL_ACTIVE &&
           (db->role != REPL_STANDBY ||
            (db->streaming && db->silent_ms < repl_after_ms(view->spec) / 2));
}

uint32_t repl_keeper_peers(const struct repl_view *view, int me, const struct repl_database *db)
{
    const struct repl_own *own = view->own;
    uint32_t standbys = 0;
    if (!own->epoch || view->spec->acks != 1 || view->spec->members[me].async)
        return 0;
    if (own->state != REPL_SEALING && own->next >= 0)
        return repl_bit(own->next) & ~repl_bit(me);
    if (own->state == REPL_PROMOTING)
        return repl_bit(own->member) & ~repl_bit(me);
    if (is_steady(view, db))
        return 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (m != me && view->reports[m] && view->reports[m]->db.role == REPL_STANDBY &&
            view->reports[m]->db.has_keeper)
            standbys |= repl_bit(m);
    return standbys;
}

uint32_t repl_keeper_targets(const struct repl_view *view, int me, const struct repl_database *db)
{
    const struct repl_own *own = view->own;
    uint32_t peers = repl_keeper_peers(view, me, db);
    if (!peers)
        return 0;
    if (own->state != REPL_ACTIVE)
        return repl__sponsor(own, view->sync) == me ? repl_bit(own->next) : 0;
    if (own->next >= 0)
        return own->member == me ? peers : 0;
    uint32_t voters = view->sync->seal.voters;
    return (voters & repl_bit(me)) && repl__suits_direct(view) ? peers & voters : 0;
}

/* For whom this member's keeper may acknowledge (K2), and on which timeline. */
static int keeper_source(const struct repl__round *r, uint32_t *ret_timeline)
{
    const struct repl_own *own = r->own;
    struct repl_quorum quorum = r->view->sync->database;
    if (repl__sponsor(own, r->view->sync) == r->me) {
        *ret_timeline = own->direct.timeline;
        return own->next;
    }
    const struct repl_report *primary = r->view->reports[own->member];
    *ret_timeline = own->timeline;
    return own->state >= REPL_PROMOTING && quorum.acks == 1 && (quorum.voters & repl_bit(r->me)) &&
                   primary && primary->db.has_keeper
               ? own->member
               : REPL_NOBODY;
}

/* The end of the member's WAL, if nothing more can arrive from its old upstream; else zero. */
static struct repl_position final_end(const struct repl__round *r,
                                      const struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    bool quiet = db->role == REPL_STOPPED ? db->clean && !db->writer
                                          : db->role == REPL_STANDBY && db->upstream == REPL_NOBODY;
    if (quiet && db->still)
        return db->position;
    /* Only replay exposes a twin, so a timeline that is not replayed yet must be the agent's aim.
     */
    uint32_t timeline = db->received.timeline;
    bool known = timeline == db->position.timeline
                     ? repl__on_known_timeline(r, saved)
                     : timeline == saved->aim && timeline >= r->own->twins_before;
    bool whole = repl_position_compare(db->received, r->runtime->reached) >= 0 &&
                 repl_position_compare(db->received, r->runtime->confirmed) >= 0;
    return quiet && known && whole ? db->received : (struct repl_position){0};
}

/* Where a keeper for that primary begins (K1). False: it cannot, or is not needed. */
static bool find_start(const struct repl__round *r, const struct repl_saved_state *saved, int from,
                       uint32_t timeline, struct repl_action *ret)
{
    const struct repl_database *db = r->db;
    struct repl_position end = final_end(r, saved), fork = r->own->floor;
    if (db->role == REPL_STANDBY && db->upstream == from && db->position.timeline == timeline) {
        ret->start = ret->fork = db->received.timeline ? db->received : db->position;
        return !db->streaming && !db->wal_gone && ret->start.timeline == timeline;
    }
    if (r->own->state == REPL_HANDING) {
        fork = end;
        ret->stopped = db->position;
        if (db->role != REPL_STOPPED || end.timeline != r->own->timeline || r->set_back)
            return false;
    } else if (r->own->state == REPL_SEALING) { /* T1 in takeover.c */
        fork = r->own->direct.fork;
        ret->stopped = end;
        if (db->role != REPL_STANDBY || r->set_back)
            return false;
    }
    ret->start = end;
    ret->fork = fork;
    return end.timeline && end.timeline == fork.timeline && end.lsn <= fork.lsn &&
           fork.timeline < timeline;
}

enum repl_action_kind repl__next_for_keeper(const struct repl__round *r,
                                            const struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    const struct repl_keeper *keeper = &db->keeper;
    struct repl_action start = *r->action;
    uint32_t timeline;
    int from = keeper_source(r, &timeline);
    if (saved->tainted || db->torn || db->writer || db->delayed || saved->promoting)
        from = REPL_NOBODY;
    if (keeper->runs) {
        /* Without its server the member could not be sealed, so it must not stay a voter. */
        bool alone =
            db->role != REPL_STANDBY && r->view->now_ms - r->runtime->kept_ms > REPL_AWAY_MS;
        return keeper->member != from || keeper->timeline != timeline || alone ? REPL_DO_END_KEEPER
                                                                               : REPL_DO_NOTHING;
    }
    if (keeper->holds && db->still && !saved->tainted && !(r->own->rebuilding & repl_bit(r->me)))
        return REPL_DO_END_KEEPER;
    /* A keeper that cannot start, or has no server, must not hold up the server's own way. */
    bool tried =
        r->runtime->kept_timeline == timeline &&
        (db->role != REPL_STANDBY ||
         (r->runtime->keep_failed && r->view->now_ms - r->runtime->kept_ms < REPL_AWAY_MS));
    if (from < 0 || !db->has_keeper || keeper->holds || tried ||
        !find_start(r, saved, from, timeline, &start))
        return REPL_DO_NOTHING;
    r->action->member = from;
    r->action->timeline = timeline;
    r->action->start = start.start;
    r->action->fork = start.fork;
    r->action->stopped = start.stopped;
    return REPL_DO_KEEP;
}

bool repl__is_final(const struct repl__round *r, const struct repl_saved_state *saved,
                    struct repl_position *ret)
{
    const struct repl_database *db = r->db;
    *ret = final_end(r, saved);
    bool for_target = repl_is_direct_target(r->own, db->keeper.member) &&
                      db->keeper.timeline == r->own->direct.timeline; /* T4 in takeover.c */
    if (db->role != REPL_STANDBY || !ret->timeline || (db->keeper.runs && !for_target) ||
        db->keeper.holds) /* K3 */
        return false;
    return db->still || (!db->delayed && r->view->now_ms - r->runtime->sealing_ms >= BACKLOG_MS);
}
