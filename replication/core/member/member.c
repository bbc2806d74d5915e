/* SPDX-License-Identifier: Apache-2.0
 *
 * An agent's round; see member.h. It asks, in this order: may etcd be obeyed at all, or was it
 * restored? Is what etcd says on the agent's disk? Only then does the agent work towards making its
 * database the primary, or towards making it a standby.
 */
#include "replication/core/member/member.h"

#include "gtm/base/assert.h"
#include "replication/core/core_int.h"
#include "replication/core/member/maintenance.h"
#include "replication/core/undo/undo.h"

#include <inttypes.h>
#include <string.h>

static bool is_running(const struct repl_database *db)
{
    return db->role == REPL_STANDBY || db->role == REPL_PRIMARY;
}

/* A promotion that was asked for has happened by now, or never will. */
static bool is_past_promotion(const struct repl__round *r)
{
    enum repl_role role = r->db->role;
    return role == REPL_PRIMARY || role == REPL_STOPPED || role == REPL_EMPTY ||
           (repl_traits(r->view->spec)->in_place && role != REPL_UNKNOWN);
}

static bool is_leader(const struct repl__round *r)
{
    return r->own->member == r->me && r->own->state >= REPL_PROMOTING;
}

static bool in_maintenance(const struct repl__round *r)
{
    return r->own->resting & repl_bit(r->me);
}

/* --- what is not touched --- */

static bool is_newcomer(const struct repl__round *r)
{
    return !r->runtime->saved.epoch ||
           r->runtime->saved.joined != r->view->spec->members[r->me].joined;
}

/* Data that may be somebody's only copy of something else. */
static bool has_foreign_data(const struct repl__round *r)
{
    const struct repl_traits *traits = repl_traits(r->view->spec);
    const struct repl_database *db = r->db;
    if (!r->own->epoch)
        return false;
    bool foreign = db->system_id && db->system_id != r->own->system_id;
    if (foreign && (traits->in_memory || traits->managed)) {
        repl__fmt(r->error,
                  "it holds other data than the database cluster's, which is left alone: correct "
                  "its agent's file, or %s",
                  traits->in_memory ? "empty it (FLUSHALL, as a master) to get a copy"
                                    : "make it a standby of the primary");
        return true;
    }
    if (r->own->member == r->me && repl__is_upgraded(r->view, db)) {
        repl__fmt(r->error,
                  "its database was upgraded, and has no standbys until you accept it: gtmctl "
                  "replication maintenance %s off",
                  r->view->spec->name);
        return true;
    }
    if (foreign && traits->counts_txns && db->role == REPL_STANDBY && !db->stamped)
        return true; /* gtm's tables may be on their way, and its driver says what to do */
    if (foreign) {
        repl__fmt(
            r->error,
            "its folder holds another database (system identifier %" PRIu64
            ", the cluster's is %" PRIu64
            "), which is left alone: correct `data`, or stop it and move it away to get a copy",
            db->system_id, r->own->system_id);
        return true;
    }
    if (is_newcomer(r) && db->writer && db->role != REPL_EMPTY && r->own->member != r->me) {
        repl__fmt(r->error,
                  "it joined the database cluster as a primary of its own, and is left alone: %s",
                  traits->managed ? "make it a standby of the primary"
                                  : "stop it and move its data away to get a copy");
        return true;
    }
    return false;
}

/* --- the saved state --- */

/* It has followed somebody onto a timeline that was never handed out. By its report in etcd, which
 * is of one revision with `own`: the server alone may just be ahead of this view. */
static bool is_astray(const struct repl__round *r)
{
    const struct repl_report *written = r->view->reports[r->me];
    return r->db->role == REPL_STANDBY && r->db->position.timeline > r->own->timeline &&
           r->db->position.timeline != r->own->direct.timeline && written &&
           written->db.position.timeline == r->db->position.timeline;
}

/* A promotion by hand can use a timeline's number a second time, which makes a twin, and a standby
 * follows its upstream through a promotion by hand as through any other. But only an agent sends it
 * somewhere, or stamps. */
bool repl__on_known_timeline(const struct repl__round *r, const struct repl_saved_state *saved)
{
    uint32_t timeline = r->db->position.timeline;
    return !saved->known || timeline <= saved->known || timeline == saved->aim ||
           timeline == saved->led || r->db->stamped;
}

/* Neither the history nor pg_rewind could say where it has left the group's log. */
static bool is_among_twins(const struct repl__round *r, const struct repl_saved_state *saved)
{
    uint32_t timeline = r->db->position.timeline, before = r->own->twins_before;
    return r->db->role == REPL_STANDBY && timeline > r->own->twins_after && timeline < before &&
           saved->aim < before && saved->led < before;
}

/* All had lost their data, and the group was initialised on new data, with timelines from 1. */
static bool is_reinitialised(const struct repl__round *r)
{
    const struct repl_saved_state *saved = &r->runtime->saved;
    return repl_traits(r->view->spec)->in_memory && r->own->epoch > saved->epoch &&
           r->view->spec->past_epoch >= saved->epoch && r->own->timeline < saved->known;
}

static struct repl_saved_state next_saved_state(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    struct repl_saved_state saved = r->runtime->saved;
    bool primary = db->role == REPL_PRIMARY;
    if (repl__is_other_database(r->view, saved.system_id)) {
        saved.led = saved.known = saved.aim = 0;
        saved.tainted = false;
    }
    saved.system_id = r->own->system_id;
    if (r->own->member == r->me && !saved.tainted && db->writer &&
        (!saved.epoch ||
         (primary && r->own->state == REPL_ACTIVE && db->position.timeline == r->own->timeline)))
        saved.led = r->own->timeline; /* the group was initialised on it */
    if (primary ? db->position.timeline != saved.led
                : db->role == REPL_STOPPED && db->writer && !db->torn && !saved.led)
        saved.tainted = true;
    if (db->role == REPL_STANDBY && saved.led && db->position.timeline > saved.led)
        saved.tainted = true; /* it has followed nobody, and was killed before it could be asked */
    /* A start may have led to writes that no inspection has seen, if a kill followed at once. */
    bool wrote = primary || (saved.led && saved.led == r->runtime->started_timeline);
    if (wrote && r->set_back && db->position.timeline == r->runtime->reached.timeline)
        saved.tainted = true; /* it writes a part of its own timeline a second time */
    if (is_past_promotion(r))
        saved.promoting = false;
    if (r->runtime->rebuilt)
        saved.tainted = false;
    if (is_newcomer(r) || is_reinitialised(r))
        saved.known = saved.aim = 0;
    bool known = repl__on_known_timeline(r, &saved);
    /* Until it is still, the stamp may be on its way. */
    if (is_astray(r) || (db->still && !known) || is_among_twins(r, &saved))
        saved.tainted = true;
    if (is_leader(r) && r->own->state == REPL_PROMOTING && db->role == REPL_STANDBY &&
        repl_position_compare(db->position, r->own->floor) == 0) {
        saved.tainted = false; /* it was chosen with all that it wrote */
        known = true;
    }
    if (is_running(db) && known && !saved.tainted && db->position.timeline > saved.known)
        saved.known = db->position.timeline;
    saved.joined = r->view->spec->members[r->me].joined;
    saved.epoch = r->own->epoch;
    saved.state = r->own->state;
    saved.sync_version = r->view->sync->version;
    return saved;
}

static bool same_saved(const struct repl_saved_state *a, const struct repl_saved_state *b)
{
    return a->epoch == b->epoch && a->state == b->state && a->sync_version == b->sync_version &&
           a->joined == b->joined && a->led == b->led && a->known == b->known && a->aim == b->aim &&
           a->system_id == b->system_id && a->promoting == b->promoting && a->tainted == b->tainted;
}

/* --- the writer --- */

static bool has_wanted_quorum(const struct repl__round *r)
{
    return r->db->quorum_known && repl_quorum_same(r->db->quorum, r->view->sync->database);
}

static enum repl_action_kind next_while_serving(const struct repl__round *r)
{
    if (!in_maintenance(r) && repl__must_step_down(&r->runtime->lease, r->view))
        return REPL_DO_STOP;
    if (!r->view->sync->untouched && !has_wanted_quorum(r))
        return REPL_DO_ARM;
    /* One bad line of the owner's can make it fail for days, which must not hold up the rest. */
    if (!r->db->set_up && !repl__set_up_keeps_failing(r))
        return REPL_DO_SET_UP;
    if (r->db->set_up && r->db->stamped_epoch != r->own->epoch &&
        (r->db->stamped_epoch < r->own->epoch || r->view->spec->driver == REPL_POSTGRESQL))
        return REPL_DO_STAMP;
    if (!r->db->braked && !in_maintenance(r))
        return REPL_DO_BRAKE;
    if (r->own->next >= 0 && strcmp(r->runtime->prepared, r->own->operation) != 0 &&
        !repl__lease_needs_acks(&r->runtime->lease, r->view))
        return REPL_DO_CHECKPOINT;
    return r->db->set_up ? REPL_DO_NOTHING : REPL_DO_SET_UP;
}

static enum repl_action_kind next_as_primary(const struct repl__round *r,
                                             struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    const struct repl_own *own = r->own;
    bool mine = saved->led == own->timeline;
    if (in_maintenance(r) && mine && db->braked && own->state == REPL_ACTIVE)
        return REPL_DO_RELEASE;
    if (db->role == REPL_PRIMARY)
        return db->position.timeline == own->timeline ? next_while_serving(r) : REPL_DO_KILL;
    if (in_maintenance(r) && own->state == REPL_ACTIVE)
        return REPL_DO_NOTHING;
    if (!repl__has_lease(&r->runtime->lease, r->view)) {
        if (r->runtime->lease.stored_ms && own->state == REPL_ACTIVE && db->role != REPL_UNKNOWN)
            repl__fmt(r->error,
                      "its write lease has expired (on_store_loss: %s): it writes again when its "
                      "agent reaches etcd",
                      repl_store_loss_names[r->view->spec->on_store_loss]);
        return REPL_DO_NOTHING;
    }
    if (db->role == REPL_STOPPED && mine && (own->state == REPL_ACTIVE || db->writer))
        return repl__may_restart(r) ? REPL_DO_START_PRIMARY : REPL_DO_NOTHING;
    if (db->role == REPL_STOPPED)
        return REPL_DO_START_SEALED;
    if (db->role != REPL_STANDBY)
        return REPL_DO_NOTHING;
    if (own->state == REPL_ACTIVE && mine)
        return REPL_DO_STOP; /* somebody else started it, or a seal was taken back */
    if (own->state == REPL_PROMOTING && db->position.timeline < own->timeline &&
        repl_position_compare(db->position, own->floor) >= 0) {
        saved->led = own->timeline;
        saved->promoting = true;
        return REPL_DO_PROMOTE;
    }
    if (db->still || db->upstream != REPL_NOBODY)
        repl__fmt(r->error, "it is a standby, and not where it was when it was chosen");
    return REPL_DO_NOTHING;
}

/* --- everybody else --- */

/* Whom a standby is to stream from, and that one's timeline. */
static int wanted_upstream(const struct repl__round *r, uint32_t *ret_timeline)
{
    const struct repl_own *own = r->own;
    *ret_timeline = own->timeline;
    int ahead = repl__early_upstream(r);
    if (ahead >= 0)
        return ahead == r->me ? REPL_NOBODY : ahead;
    /* Until an undo has promoted it, a delayed member would pass on the WAL after its stop. With
     * that, a standby would seem to hold the first commits of the new timeline. */
    const struct repl_report *chosen = r->view->reports[own->member];
    if (own->state == REPL_PROMOTING && own->member == repl_delayed_member(r->view) &&
        !(chosen && chosen->db.role == REPL_PRIMARY))
        return REPL_NOBODY;
    if (own->state != REPL_SEALING)
        return own->member == r->me ? REPL_NOBODY : own->member;
    const struct repl_report *source = own->source < 0 ? NULL : r->view->reports[own->source];
    if (own->next != r->me || !source || !source->sealed)
        return REPL_NOBODY;
    *ret_timeline = source->db.position.timeline;
    return own->source;
}

static enum repl_action_kind next_as_standby(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    const struct repl_report *primary = r->view->reports[r->own->member];
    uint32_t timeline;
    int from = wanted_upstream(r, &timeline);
    if (db->closed)
        return repl__open_next(r, from, timeline);
    /* A standby that was handed over keeps its stream until ours would be let in. But a MySQL
     * primary that has restarted waits until its standbys have read their relay logs. */
    bool seals =
        repl_traits(r->view->spec)->counts_txns && !r->view->sync->untouched && !db->inherited;
    if (db->upstream == REPL_FOREIGN && !seals && r->own->state == REPL_ACTIVE &&
        !(primary && primary->db.set_up))
        return REPL_DO_NOTHING;
    if (repl__changes_stream(r->view, r->me, db))
        return repl__has_turn(r->view, r->me) ? REPL_DO_FOLLOW : REPL_DO_NOTHING;
    if (db->upstream != REPL_NOBODY && db->upstream != from)
        return REPL_DO_SEAL;
    if (from < 0 || (db->upstream != from && ((!db->still && !db->delayed) || db->keeper.holds)))
        return REPL_DO_NOTHING;
    if (r->view->spec->members[from].log)
        return repl__fetch_next(r, from);
    r->action->member = from;
    enum repl__lineage lineage = repl__lineage(r->own, timeline, db->position, &r->action->fork);
    if (lineage == REPL__DIVERGED && db->upstream == from)
        return REPL_DO_SEAL;
    if (lineage == REPL__DIVERGED && !db->can_rewind)
        return repl__rebuild_next(r, "it has writes that the primary lacks, and cannot be rewound "
                                     "(see preflight and its agent's log)");
    if (lineage == REPL__DIVERGED)
        return repl__rewind_next(r);
    if (db->upstream != from)
        return lineage == REPL__WITHIN ? REPL_DO_FOLLOW : REPL_DO_NOTHING;
    if (db->wal_gone)
        return repl__rebuild_next(r, "the primary no longer has the log that it needs");
    return db->set_up ? REPL_DO_NOTHING : REPL_DO_SET_UP;
}

static enum repl_action_kind choose_action(const struct repl__round *r,
                                           struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    bool hands = r->own->member == r->me && r->own->state == REPL_HANDING;
    bool chosen = r->own->state == REPL_SEALING ? r->own->next == r->me
                                                : r->own->state == REPL_PROMOTING && is_leader(r);
    enum repl_action_kind kind;
    if (r->view->spec->members[r->me].log)
        return repl__next_as_log_voter(r, saved);
    if (db->role == REPL_EMPTY)
        return repl__rebuild_next(r, "its folder is empty");
    if (repl__next_as_delayed(r, saved, &kind) || repl__next_as_target(r, saved, &kind))
        return kind;
    if ((kind = repl__next_for_keeper(r, saved)))
        return kind;
    if (is_leader(r) && !saved->tainted && !db->torn)
        return next_as_primary(r, saved);
    if (hands && db->role == REPL_PRIMARY && !saved->tainted)
        return REPL_DO_STOP;
    /* Whether it may write shows once it has come up, or gone down; a kill would hide that. */
    if (db->writer && !saved->led && !saved->tainted && !db->torn)
        return REPL_DO_NOTHING;
    if ((db->writer && !db->torn) || saved->promoting ||
        (db->torn ? db->role == REPL_PRIMARY
                  : saved->tainted && is_running(db) && !(chosen && db->upstream == REPL_NOBODY)))
        return REPL_DO_KILL;
    if (db->torn)
        return repl__rebuild_next(r, "a rewind or rebuild was cut off");
    if (saved->tainted && !(chosen && db->role == REPL_STOPPED))
        return repl__rebuild_next(r, "it was made a primary by hand or from an older copy, had its "
                                     "log reset, or followed such a one, and was stopped");
    bool holds_none = repl_needs_copy(r->view, r->me, db) && (!db->streaming || db->errant);
    uint32_t needed = holds_none ? 0 : r->view->sync->seal.voters;
    if ((r->own->rebuilding & ~needed & repl_bit(r->me)) &&
        r->runtime->rebuilds != r->own->rebuilds && !repl__follows_between_copies(r) &&
        repl__rebuild_next(r, "an operator wants a new copy"))
        return REPL_DO_REBUILD;
    if (db->role == REPL_STOPPED)
        return hands || repl__may_stay_down(r) ? REPL_DO_NOTHING : REPL_DO_START_SEALED;
    return db->role == REPL_STANDBY || db->closed ? next_as_standby(r) : REPL_DO_NOTHING;
}

static enum repl_action_kind obey_store(const struct repl__round *r)
{
    struct repl_saved_state *saved = &r->action->saved;
    if (r->db->writer) /* once more, since the copy */
        r->runtime->rebuilt = false;
    *saved = next_saved_state(r);
    enum repl_action_kind kind = repl_traits(r->view->spec)->in_place
                                     ? repl__next_in_place(r, saved)
                                     : choose_action(r, saved);
    if (kind == REPL_DO_NOTHING && !saved->tainted)
        kind = repl__restart_next(r);
    if (kind == REPL_DO_KILL && repl__defers_kill(r, saved))
        kind = REPL_DO_NOTHING;
    if (in_maintenance(r) &&
        (kind == REPL_DO_START_SEALED || kind == REPL_DO_REWIND || kind == REPL_DO_REBUILD)) {
        repl__fmt(r->error, "it is in maintenance, and left as it is until that ends");
        kind = REPL_DO_NOTHING;
    }
    if (kind == REPL_DO_FOLLOW || kind == REPL_DO_REWIND || kind == REPL_DO_REBUILD) {
        saved->led = 0;
        wanted_upstream(r, &saved->aim);
    } else if (kind == REPL_DO_KEEP) {
        saved->led = 0;
        saved->aim = r->action->timeline;
    }
    return same_saved(saved, &r->runtime->saved) ? kind : REPL_DO_SAVE_STATE;
}

/* While etcd is not obeyed, the group may be initialised on another member. So a promotion that is
 * still pending must not happen. */
static enum repl_action_kind cancel_promotion(const struct repl__round *r)
{
    if (!r->runtime->saved.promoting)
        return REPL_DO_NOTHING;
    if (!is_past_promotion(r))
        return REPL_DO_KILL;
    r->action->saved.promoting = false;
    return REPL_DO_SAVE_STATE;
}

/* --- the round --- */

static uint32_t track_down_ms(const struct repl__round *r, bool sound)
{
    struct repl_runtime *runtime = r->runtime;
    /* Its manager's time also covers an address that is yet to follow; after it, regions decide. */
    unsigned self_repair_ms = repl_traits(r->view->spec)->self_repair_ms;
    bool hidden = self_repair_ms && r->db->role == REPL_PRIMARY && sound && r->db->unreachable;
    bool down = is_leader(r) && r->own->state == REPL_ACTIVE &&
                runtime->saved.epoch == r->own->epoch && !repl__is_upgraded(r->view, r->db) &&
                r->db->role != REPL_UNKNOWN && (r->db->role != REPL_PRIMARY || !sound || hidden);
    /* Its time to come back in place begins when it may. */
    if (!down || !runtime->down_since_ms || !repl__has_lease(&runtime->lease, r->view))
        runtime->down_since_ms = down ? r->view->now_ms : 0;
    uint64_t ms = down ? r->view->now_ms - runtime->down_since_ms + 1 : 0;
    if (hidden && ms >= self_repair_ms)
        return 0;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

/* The guard has the lease before the member becomes a writer, and until it surely is none. */
static enum repl_action_kind wait_for_guard(const struct repl__round *r, enum repl_action_kind kind,
                                            bool ours)
{
    struct repl_runtime *runtime = r->runtime;
    bool opens = kind == REPL_DO_START_PRIMARY || kind == REPL_DO_PROMOTE;
    runtime->lease.writes =
        opens || runtime->saved.promoting ||
        (ours && runtime->saved.led && (r->db->writer || r->db->role == REPL_UNKNOWN));
    r->action->guarded =
        runtime->lease.owed != REPL_KEEP || repl_lease_guarded(&runtime->lease) != REPL_KEEP;
    return opens && !repl__guard_is_ready(&runtime->lease, r->view->boot_ms) ? REPL_DO_NOTHING
                                                                             : kind;
}

static void fill_report(const struct repl__round *r, bool in_step, bool sound,
                        struct repl_report *ret)
{
    const struct repl_runtime *runtime = r->runtime;
    const struct repl_saved_state *saved = &runtime->saved;
    const struct repl_database *db = r->db;
    ret->epoch = saved->epoch;
    ret->state = saved->state;
    ret->sync_version = saved->sync_version;
    ret->sound = sound;
    ret->system_id = saved->system_id;
    ret->reached = runtime->reached;
    ret->confirmed = runtime->confirmed;
    ret->known_timeline = saved->known;
    ret->set_back = r->set_back;
    ret->fenced = in_step && r->own->state == REPL_SEALING && !saved->promoting && !db->writer &&
                  db->role != REPL_UNKNOWN;
    struct repl_position end;
    bool is_target =
        in_step && r->own->state == REPL_SEALING && repl_is_direct_target(r->own, r->me); /* T4 */
    ret->sealed = (ret->fenced || is_target) && sound && repl__is_final(r, saved, &end) &&
                  end.timeline <= r->own->timeline;
    ret->replays = ret->sealed && !db->still;
    ret->armed = in_step && sound && is_leader(r) && db->role == REPL_PRIMARY &&
                 has_wanted_quorum(r) && db->settled;
    repl__watch_quorum(r, ret->armed);
    ret->stays = in_step && sound && repl__defers_kill(r, saved);
    ret->down_ms = track_down_ms(r, sound);
    ret->rebuilds = runtime->rebuilds;
    memcpy(ret->prepared, runtime->prepared, sizeof(runtime->prepared));
    /* Only a running primary shows its stamp, and an upgraded one stays that when it stops. */
    const struct repl_report *last = r->view->reports[r->me];
    bool upgraded =
        last && last->db.system_id == db->system_id && repl__is_upgraded(r->view, &last->db);
    ret->db = *db;
    if (ret->replays)
        ret->db.position = end;
    if (upgraded)
        ret->db.stamped_epoch = r->own->epoch;
    repl__update_clocks(r, ret);
}

void repl_member_next(struct repl_runtime *runtime, const struct repl_view *view, int me,
                      const struct repl_database *db, struct repl_action *ret_action,
                      struct repl_report *ret_report)
{
    const struct repl_own *own = view->own;
    const struct repl_saved_state *saved = &runtime->saved;
    gtm_invariant(me >= 0 && me < view->spec->members_count, "an agent acts only for a member");
    const struct repl__round r = {runtime,
                                  view,
                                  own,
                                  me,
                                  db,
                                  ret_action,
                                  ret_report->trouble,
                                  repl__detect_set_back(runtime, view, me, db)};
    *ret_action = (struct repl_action){.member = own->member,
                                       .epoch = own->epoch,
                                       .timeline = own->timeline,
                                       .quorum = view->sync->database,
                                       .rebuilds = own->rebuilds,
                                       .untouched = view->sync->untouched,
                                       .saved = *saved};
    memcpy(ret_action->operation, own->operation, sizeof(own->operation));
    r.error[0] = '\0';
    repl_lease_renew(runtime, view, me);
    repl__update_lease(runtime, view, db);
    if (own->named == me)
        runtime->named_ms = view->now_ms;
    if (own->state != REPL_SEALING)
        runtime->sealing_ms = 0;
    else if (!runtime->sealing_ms)
        runtime->sealing_ms = view->now_ms;
    ret_report->stopping = repl__announces_stop(&r);
    bool behind = repl__store_is_behind(saved, view), foreign = !behind && has_foreign_data(&r);
    bool holds = behind || repl__is_restored(view) || repl_member_ahead(view) >= 0;
    /* A newcomer joins when it is known what it is. */
    bool obeys = own->epoch && !holds && !foreign && (!is_newcomer(&r) || db->role != REPL_UNKNOWN);
    if (behind)
        repl__fmt(r.error,
                  "its agent knows a later state (epoch %" PRId64
                  ") than etcd, and does nothing until the database cluster is initialised again",
                  saved->epoch);
    if (obeys || holds)
        ret_action->kind = repl__back_off(&r, obeys ? obey_store(&r) : cancel_promotion(&r));
    else if (foreign && !saved->system_id && saved->epoch == own->epoch) {
        ret_action->saved.system_id = own->system_id; /* 0.1.0 saved none */
        ret_action->kind = repl__back_off(&r, REPL_DO_SAVE_STATE);
    }
    ret_action->kind = wait_for_guard(&r, ret_action->kind, !foreign);
    bool in_step = obeys && same_saved(saved, &ret_action->saved);
    bool sound = !foreign && !db->torn && !db->errant && db->role != REPL_EMPTY &&
                 !saved->tainted && !ret_action->saved.tainted;
    fill_report(&r, in_step, sound, ret_report);
    ret_report->store_epoch = holds && saved->promoting ? 0 : view->store_epoch;
    repl__assert_round(&r, ret_report);
}

void repl_member_note_result(struct repl_runtime *runtime, const struct repl_action *action,
                             const char *failure, uint64_t now_ms)
{
    if (action->kind == REPL_DO_NOTHING)
        return;
    runtime->tries = action->kind == runtime->last ? runtime->tries + 1 : 0;
    runtime->last = action->kind;
    runtime->tried_ms = now_ms;
    runtime->failure[0] = '\0';
    runtime->rebound |= action->kind == REPL_DO_RESTART;
    if (action->kind == REPL_DO_START_PRIMARY) {
        runtime->clocks.starts++;
        if (!failure || !action->must_hold.timeline) /* a refused start has written nothing */
            runtime->started_timeline = action->timeline;
        runtime->lacks_log &= failure != NULL;
    }
    if (action->kind == REPL_DO_REWIND && failure) {
        runtime->rewinds_failed++;
        runtime->rewind_failed_ms = now_ms;
        repl__fmt(runtime->rewind_failure, "%s", failure);
    } else if (action->kind == REPL_DO_REWIND || action->kind == REPL_DO_REBUILD) {
        runtime->rewinds_failed = 0;
    }
    if (action->kind == REPL_DO_REBUILD)
        runtime->copy_failed_ms = failure ? now_ms : 0;
    if (action->kind == REPL_DO_KEEP) {
        runtime->kept_timeline = action->timeline;
        runtime->kept_ms = now_ms;
        runtime->keep_failed = failure != NULL;
    }
    if (failure) {
        repl__fmt(runtime->failure, "%s", failure);
    } else if (action->kind == REPL_DO_SAVE_STATE) {
        runtime->saved = action->saved;
        runtime->rebuilt = false;
        runtime->last = REPL_DO_NOTHING;
    } else if (action->kind == REPL_DO_REBUILD) {
        runtime->rebuilt = runtime->saved.tainted;
        runtime->copied_ms = now_ms;
        runtime->rebuilds = action->rebuilds;
    } else if (action->kind == REPL_DO_CHECKPOINT) {
        memcpy(runtime->prepared, action->operation, sizeof(runtime->prepared));
    }
}
