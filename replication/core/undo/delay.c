/* SPDX-License-Identifier: Apache-2.0
 *
 * What the agent of a delayed member does next. See undo.h, which has the invariants U1 to U4.
 *
 * Such a member is never sealed, since nothing rests on what it acknowledges. Where another standby
 * is sealed and told to follow, it is restarted, which lets the driver cut its WAL at the fork.
 */
#include "replication/core/core_int.h"
#include "replication/core/undo/undo.h"

#include <inttypes.h>

static bool is_same_position(struct repl_position a, struct repl_position b)
{
    return repl_position_compare(a, b) == 0;
}

bool repl__has_left_history(const struct repl_own *own, struct repl_position position)
{
    struct repl_position fork;
    return own->state == REPL_ACTIVE &&
           repl__lineage(own, own->timeline, position, &fork) == REPL__DIVERGED;
}

bool repl__has_delayed_data(const struct repl_database *db)
{
    return db->delay.set.ms && !db->torn && db->role != REPL_EMPTY;
}

void repl__explain_no_copy(char out[REPL_TEXT_BYTES], const char *why)
{
    repl__fmt(out,
              "%s; gtm does not copy a delayed member, since that would end its delay. If its "
              "state is of no more use, stop its agent and server, move its data away, and start "
              "the agent",
              why);
}

bool repl__may_replay_to(const struct repl_view *view, int member, const struct repl_database *db,
                         struct repl_position stop, char why[REPL_TEXT_BYTES])
{
    const char *name = repl_member_name(view->spec, member);
    if (repl_position_compare(db->position, stop) > 0)
        repl__fmt(why, "%s has replayed past that point already, and replay cannot go back", name);
    else if (repl__has_left_history(view->own, stop))
        repl__fmt(why, "a failover has left that point behind: gtmctl undo list %s",
                  view->spec->name);
    else if (db->delay.min_ms && stop.lsn > db->delay.allowed_lsn) /* U2 */
        repl__fmt(why,
                  "the agent of %s has min_delay, so somebody on its host must allow this: echo "
                  "%" PRIX32 "/%" PRIX32 " > DATA_DIR/%s@%s/" REPL_ALLOW_FILE,
                  name, (uint32_t)(stop.lsn >> 32), (uint32_t)stop.lsn, view->spec->name, name);
    else
        return true;
    return false;
}

/* An earlier request than the one on its disk has come out of a backup of etcd. */
static struct repl_delay_setting wanted_setting(const struct repl__round *r)
{
    const struct repl_delay *delay = &r->db->delay;
    const struct repl_undo *undo = &r->own->undo;
    struct repl_delay_setting set = delay->set;
    uint64_t ms = r->view->spec->members[r->me].delay_ms;
    if (undo->at_ms >= set.order_ms) {
        set.order_ms = undo->at_ms;
        set.held = undo->held;
        if (!undo->held || !undo->stop.timeline)
            set.stop = (struct repl_position){0};
        else if (!is_same_position(undo->stop, set.stop) && set.ms && r->db->role == REPL_STANDBY &&
                 repl__may_replay_to(r->view, r->me, r->db, undo->stop, r->error))
            set.stop = undo->stop;
        /* A time may name an innocent transaction, whose other branches have committed. */
        if (undo->xid || !set.stop.timeline)
            set.xid =
                is_same_position(undo->stop, set.stop) && !undo->search.time_ms ? undo->xid : 0;
    }
    /* A failover has left the stop behind before replay got there. On the new timeline its position
     * means something else, and being there would look like a promotion. The hold stays. A
     * server that does not run may have reached the stop, and keeps it. */
    if (set.stop.timeline && r->db->role == REPL_STANDBY &&
        repl__has_left_history(r->own, set.stop) &&
        !repl__has_left_history(r->own, r->db->position)) {
        set.stop = (struct repl_position){0};
        set.xid = 0;
    }
    ms = ms > delay->min_ms ? ms : delay->min_ms; /* U2 */
    set.ms = ms || !set.held ? ms : set.ms;
    return set.ms ? set : (struct repl_delay_setting){0};
}

/* Not before it follows properly: from then on it would get no rewind, and could not be sealed. */
static bool may_begin_delay(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    struct repl_position fork;
    return db->role == REPL_STANDBY && r->own->state == REPL_ACTIVE && !r->runtime->saved.led &&
           db->upstream == r->own->member && !db->keeper.runs && !db->keeper.holds &&
           !db->wal_gone && !(r->view->sync->seal.voters & repl_bit(r->me)) &&
           repl__lineage(r->own, r->own->timeline, db->position, &fork) == REPL__WITHIN;
}

/* True: it needs a restart, which r->action describes. */
static bool plan_restart(const struct repl__round *r, struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    struct repl_delay_setting *set = &r->action->delay;
    bool standby = db->role == REPL_STANDBY,
         moves = !is_same_position(set->stop, db->delay.set.stop);
    bool follows = r->own->state == REPL_ACTIVE && r->own->member != r->me &&
                   !repl__has_left_history(r->own, db->position);
    /* Whoever reads at a stop is not disturbed by a change of the primary. */
    bool strays = follows && !db->delay.arrived &&
                  (set->timeline != r->own->timeline || db->upstream != r->own->member);
    if (db->role != REPL_STOPPED && !(standby && (moves || strays || db->delay.restarts)))
        return false;
    r->action->member = follows ? r->own->member : REPL_NOBODY;
    if (follows) {
        saved->led = 0;
        saved->aim = r->own->timeline;
    }
    return true;
}

static enum repl_action_kind choose_action(const struct repl__round *r,
                                           struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    const struct repl_delay *delay = &db->delay;
    const struct repl_undo *undo = &r->own->undo;
    struct repl_delay_setting *set = &r->action->delay;
    bool rests = r->own->resting & repl_bit(r->me), holds = set->held && !delay->set.held;
    if (!holds && !rests && plan_restart(r, saved))
        return REPL_DO_REPLAY;
    if (!set->ms && delay->set.stop.timeline)
        return REPL_DO_NOTHING; /* only a restart ends a stop */
    set->stop = delay->set.stop;
    set->held |= set->stop.timeline != 0;
    if (!delay->applied || set->ms != delay->set.ms || set->held != delay->set.held ||
        set->order_ms != delay->set.order_ms)
        return REPL_DO_DELAY;
    if (db->role != REPL_STANDBY)
        return REPL_DO_NOTHING;
    if (repl__has_left_history(r->own, db->position))
        repl__explain_no_copy(r->error, "it has replayed writes that the primary lacks");
    else if (db->wal_gone)
        repl__explain_no_copy(r->error, "the primary no longer has the log that it needs");
    if (undo->runs)
        return delay->arrived && !delay->kept && r->own->state == REPL_ACTIVE ? REPL_DO_KEEP_TAIL
                                                                              : REPL_DO_NOTHING;
    r->action->search = undo->search;
    if (repl_search_lasts(r->view) && undo->search.at_ms != delay->searched_ms)
        return REPL_DO_SEARCH;
    return db->set_up ? REPL_DO_NOTHING : REPL_DO_SET_UP;
}

bool repl__is_at_undo_stop(const struct repl_own *own, const struct repl_database *db)
{
    return own->undo.runs && db->role == REPL_STANDBY && db->delay.arrived &&
           is_same_position(db->delay.set.stop, own->undo.stop);
}

bool repl__next_as_delayed(const struct repl__round *r, struct repl_saved_state *saved,
                           enum repl_action_kind *ret)
{
    const struct repl_database *db = r->db;
    bool leads = r->own->member == r->me && r->own->state >= REPL_PROMOTING;
    if (!db->delay.able || db->torn || saved->tainted)
        return false;
    /* Stopping a writer comes first. */
    if (leads ? db->role == REPL_PRIMARY && repl__must_step_down(&r->runtime->lease, r->view)
              : db->writer)
        return false;
    *ret = REPL_DO_KILL;
    if (!leads && saved->promoting)
        return db->delay.set.ms != 0;
    *ret = REPL_DO_DELAY;
    if (db->delay.ended) /* its own promotion was cut off before it had taken the delay off */
        return db->delay.set.ms && saved->led;
    r->action->delay = wanted_setting(r);
    if (!db->delay.set.ms) {
        r->action->delay.timeline = db->position.timeline;
        return r->action->delay.ms && !leads && may_begin_delay(r);
    }
    if (leads && repl__is_at_undo_stop(r->own, db)) /* U3 */
        return false;
    *ret = choose_action(r, saved);
    return true;
}
