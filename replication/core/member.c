/* SPDX-License-Identifier: Apache-2.0
 *
 * An agent's round; see member.h. It asks, in this order: may etcd be obeyed at all, or was it
 * restored? Is what etcd says on the agent's disk? Only then does the agent work towards making its
 * database the primary, or towards making it a standby.
 */
#include "replication/core/member.h"

#include "gtm/base/assert.h"
#include "replication/core/care.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <string.h>

#define AGAIN_MS      25u /* doubles with each try */
#define DOUBLINGS_MAX 8u
#define COPY_AGAIN    10u /* times as long for what reads a whole database */

static bool runs(const struct repl_database *db)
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

static bool leads(const struct repl__round *r)
{
    return r->own->member == r->me && r->own->state >= REPL_PROMOTING;
}

static bool rests(const struct repl__round *r)
{
    return r->own->resting & repl_bit(r->me);
}

/* --- what is not touched --- */

static bool is_newcomer(const struct repl__round *r)
{
    return !r->mind->memory.epoch || r->mind->memory.joined != r->view->spec->members[r->me].joined;
}

/* Data that may be somebody's only copy of something else. */
static bool not_ours(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    if (!r->own->epoch)
        return false;
    bool foreign = db->system_id && db->system_id != r->own->system_id;
    if (foreign && repl_traits(r->view->spec)->in_memory) {
        repl__say(r->trouble,
                  "it holds other data than the database cluster's, which is left alone: correct "
                  "its agent's file, or empty it (FLUSHALL, as a master) to get a copy");
        return true;
    }
    if (foreign && repl_traits(r->view->spec)->managed) {
        repl__say(r->trouble,
                  "it holds other data than the database cluster's, which is left alone: correct "
                  "its agent's file, or make it a standby of the primary");
        return true;
    }
    if (r->own->member == r->me && repl__is_upgraded(r->view, db)) {
        repl__say(r->trouble,
                  "its database was upgraded, and has no standbys until you accept it: gtmctl "
                  "replication maintenance %s off",
                  r->view->spec->name);
        return true;
    }
    if (foreign && repl_traits(r->view->spec)->counts && db->role == REPL_STANDBY && !db->stamped)
        return true; /* gtm's tables may be on their way, and its driver says what to do */
    if (foreign) {
        repl__say(
            r->trouble,
            "its folder holds another database (system identifier %" PRIu64
            ", the cluster's is %" PRIu64
            "), which is left alone: correct `data`, or stop it and move it away to get a copy",
            db->system_id, r->own->system_id);
        return true;
    }
    if (is_newcomer(r) && db->writer && db->role != REPL_EMPTY && r->own->member != r->me) {
        repl__say(r->trouble,
                  "it joined the database cluster as a primary of its own, and is left alone: %s",
                  repl_traits(r->view->spec)->managed
                      ? "make it a standby of the primary"
                      : "stop it and move its data away to get a copy");
        return true;
    }
    return false;
}

/* --- the saved state --- */

/* It has followed somebody onto a timeline that was never handed out. By its report in etcd, which
 * is of one revision with `own`: the server alone may just be ahead of this view. */
static bool astray(const struct repl__round *r)
{
    const struct repl_report *written = r->view->reports[r->me];
    return r->db->role == REPL_STANDBY && r->db->position.timeline > r->own->timeline &&
           r->db->position.timeline != r->own->direct.timeline && written &&
           written->db.position.timeline == r->db->position.timeline;
}

/* A promotion by hand can use a timeline's number a second time, which makes a twin, and a standby
 * follows its upstream through a promotion by hand as through any other. But only an agent sends it
 * somewhere, or stamps. */
bool repl__on_known_timeline(const struct repl__round *r, const struct repl_memory *memory)
{
    uint32_t timeline = r->db->position.timeline;
    return !memory->known || timeline <= memory->known || timeline == memory->aim ||
           timeline == memory->led || r->db->stamped;
}

/* Neither the history nor pg_rewind could say where it has left the group's log. */
static bool among_twins(const struct repl__round *r, const struct repl_memory *memory)
{
    uint32_t timeline = r->db->position.timeline, before = r->own->twins_before;
    return r->db->role == REPL_STANDBY && timeline > r->own->twins_after && timeline < before &&
           memory->aim < before && memory->led < before;
}

/* All had lost their data, and the group was initialised on new data, with timelines from 1. */
static bool begins_anew(const struct repl__round *r)
{
    const struct repl_memory *memory = &r->mind->memory;
    return repl_traits(r->view->spec)->in_memory && r->own->epoch > memory->epoch &&
           r->view->spec->past_epoch >= memory->epoch && r->own->timeline < memory->known;
}

static struct repl_memory learn(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    struct repl_memory memory = r->mind->memory;
    bool primary = db->role == REPL_PRIMARY;
    if (repl__is_other_database(r->view, memory.system_id)) {
        memory.led = memory.known = memory.aim = 0;
        memory.tainted = false;
    }
    memory.system_id = r->own->system_id;
    if (r->own->member == r->me && !memory.tainted && db->writer &&
        (!memory.epoch ||
         (primary && r->own->state == REPL_ACTIVE && db->position.timeline == r->own->timeline)))
        memory.led = r->own->timeline; /* the group was initialised on it */
    if (primary ? db->position.timeline != memory.led
                : db->role == REPL_STOPPED && db->writer && !db->torn && !memory.led)
        memory.tainted = true;
    if (db->role == REPL_STANDBY && memory.led && db->position.timeline > memory.led)
        memory.tainted = true; /* it has followed nobody, and was killed before it could be asked */
    /* A start may have led to writes that no inspection has seen, if a kill followed at once. */
    bool wrote = primary || (memory.led && memory.led == r->mind->started_timeline);
    if (wrote && r->set_back && db->position.timeline == r->mind->reached.timeline)
        memory.tainted = true; /* it writes a part of its own timeline a second time */
    if (is_past_promotion(r))
        memory.promoting = false;
    if (r->mind->rebuilt)
        memory.tainted = false;
    if (is_newcomer(r) || begins_anew(r))
        memory.known = memory.aim = 0;
    bool known = repl__on_known_timeline(r, &memory);
    /* Until it is still, the stamp may be on its way. */
    if (astray(r) || (db->still && !known) || among_twins(r, &memory))
        memory.tainted = true;
    if (leads(r) && r->own->state == REPL_PROMOTING && db->role == REPL_STANDBY &&
        repl_position_compare(db->position, r->own->floor) == 0) {
        memory.tainted = false; /* it was chosen with all that it wrote */
        known = true;
    }
    if (runs(db) && known && !memory.tainted && db->position.timeline > memory.known)
        memory.known = db->position.timeline;
    memory.joined = r->view->spec->members[r->me].joined;
    memory.epoch = r->own->epoch;
    memory.state = r->own->state;
    memory.sync_version = r->view->sync->version;
    return memory;
}

static bool same_memory(const struct repl_memory *a, const struct repl_memory *b)
{
    return a->epoch == b->epoch && a->state == b->state && a->sync_version == b->sync_version &&
           a->joined == b->joined && a->led == b->led && a->known == b->known && a->aim == b->aim &&
           a->system_id == b->system_id && a->promoting == b->promoting && a->tainted == b->tainted;
}

/* --- the writer --- */

static bool set_as_wanted(const struct repl__round *r)
{
    return r->db->quorum_known && repl_quorum_same(r->db->quorum, r->view->sync->database);
}

static enum repl_action_kind serve(const struct repl__round *r)
{
    if (!rests(r) && repl__must_step_down(&r->mind->grant, r->view))
        return REPL_DO_STOP;
    if (!r->view->sync->untouched && !set_as_wanted(r))
        return REPL_DO_ARM;
    /* One bad line of the owner's can make it fail for days, which must not hold up the rest. */
    if (!r->db->set_up && !repl__set_up_keeps_failing(r))
        return REPL_DO_SET_UP;
    if (r->db->set_up && r->db->stamped_epoch != r->own->epoch &&
        (r->db->stamped_epoch < r->own->epoch || r->view->spec->driver == REPL_POSTGRESQL))
        return REPL_DO_STAMP;
    if (!r->db->braked && !rests(r))
        return REPL_DO_BRAKE;
    if (r->own->next >= 0 && strcmp(r->mind->prepared, r->own->operation) != 0 &&
        !repl__needs_promises(&r->mind->grant, r->view))
        return REPL_DO_CHECKPOINT;
    return r->db->set_up ? REPL_DO_NOTHING : REPL_DO_SET_UP;
}

static enum repl_action_kind lead(const struct repl__round *r, struct repl_memory *memory)
{
    const struct repl_database *db = r->db;
    const struct repl_own *own = r->own;
    bool mine = memory->led == own->timeline;
    if (rests(r) && mine && db->braked && own->state == REPL_ACTIVE)
        return REPL_DO_RELEASE;
    if (db->role == REPL_PRIMARY)
        return db->position.timeline == own->timeline ? serve(r) : REPL_DO_KILL;
    if (rests(r) && own->state == REPL_ACTIVE)
        return REPL_DO_NOTHING;
    if (!repl__granted(&r->mind->grant, r->view)) {
        if (r->mind->grant.stored_ms && own->state == REPL_ACTIVE && db->role != REPL_UNKNOWN)
            repl__say(r->trouble,
                      "its write lease has expired (on_store_loss: %s): it writes again when its "
                      "agent reaches etcd",
                      repl_store_loss_words[r->view->spec->on_store_loss]);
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
        memory->led = own->timeline;
        memory->promoting = true;
        return REPL_DO_PROMOTE;
    }
    if (db->still || db->upstream != REPL_NOBODY)
        repl__say(r->trouble, "it is a standby, and not where it was when it was chosen");
    return REPL_DO_NOTHING;
}

/* --- everybody else --- */

/* Whom a standby is to stream from, and that one's timeline. */
static int upstream(const struct repl__round *r, uint32_t *ret_timeline)
{
    const struct repl_own *own = r->own;
    *ret_timeline = own->timeline;
    int ahead = repl__ahead_to(r);
    if (ahead >= 0)
        return ahead == r->me ? REPL_NOBODY : ahead;
    if (own->state != REPL_SEALING)
        return own->member == r->me ? REPL_NOBODY : own->member;
    const struct repl_report *source = own->source < 0 ? NULL : r->view->reports[own->source];
    if (own->next != r->me || !source || !source->sealed)
        return REPL_NOBODY;
    *ret_timeline = source->db.position.timeline;
    return own->source;
}

static enum repl_action_kind stand_by(const struct repl__round *r)
{
    const struct repl_database *db = r->db;
    const struct repl_report *primary = r->view->reports[r->own->member];
    uint32_t timeline;
    int from = upstream(r, &timeline);
    if (db->closed)
        return repl__open_next(r, from, timeline);
    /* A standby that was handed over keeps its stream until ours would be let in. But a MySQL
     * primary that has restarted waits until its standbys have read their relay logs. */
    bool seals = repl_traits(r->view->spec)->counts && !r->view->sync->untouched && !db->inherited;
    if (db->upstream == REPL_STRANGER && !seals && r->own->state == REPL_ACTIVE &&
        !(primary && primary->db.set_up))
        return REPL_DO_NOTHING;
    if (repl__changes_stream(r->view, r->me, db))
        return repl__has_turn(r->view, r->me) ? REPL_DO_FOLLOW : REPL_DO_NOTHING;
    if (db->upstream != REPL_NOBODY && db->upstream != from)
        return REPL_DO_SEAL;
    if (from < 0 || (db->upstream != from && ((!db->still && !db->delayed) || db->keeper.holds)))
        return REPL_DO_NOTHING;
    if (r->view->spec->members[from].log)
        return repl__fetch(r, from);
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

static enum repl_action_kind choose(const struct repl__round *r, struct repl_memory *memory)
{
    const struct repl_database *db = r->db;
    bool hands = r->own->member == r->me && r->own->state == REPL_HANDING;
    bool chosen = r->own->state == REPL_SEALING ? r->own->next == r->me
                                                : r->own->state == REPL_PROMOTING && leads(r);
    enum repl_action_kind kind;
    if (r->view->spec->members[r->me].log)
        return repl__choose_as_log(r, memory);
    if (db->role == REPL_EMPTY)
        return repl__rebuild_next(r, "its folder is empty");
    if (repl__delay(r, memory, &kind) || repl__inherit(r, memory, &kind))
        return kind;
    if ((kind = repl__keep(r, memory)))
        return kind;
    if (leads(r) && !memory->tainted && !db->torn)
        return lead(r, memory);
    if (hands && db->role == REPL_PRIMARY && !memory->tainted)
        return REPL_DO_STOP;
    /* Whether it may write shows once it has come up, or gone down; a kill would hide that. */
    if (db->writer && !memory->led && !memory->tainted && !db->torn)
        return REPL_DO_NOTHING;
    if ((db->writer && !db->torn) || memory->promoting ||
        (db->torn ? db->role == REPL_PRIMARY
                  : memory->tainted && runs(db) && !(chosen && db->upstream == REPL_NOBODY)))
        return REPL_DO_KILL;
    if (db->torn)
        return repl__rebuild_next(r, "a rewind or rebuild was cut off");
    if (memory->tainted && !(chosen && db->role == REPL_STOPPED))
        return repl__rebuild_next(r, "it was made a primary by hand or from an older copy, had its "
                                     "log reset, or followed such a one, and was stopped");
    bool holds_none = repl_needs_copy(r->view, r->me, db) && (!db->streaming || db->errant);
    uint32_t needed = holds_none ? 0 : r->view->sync->seal.voters;
    if ((r->own->rebuilding & ~needed & repl_bit(r->me)) && r->mind->rebuilds != r->own->rebuilds &&
        !repl__follows_between_copies(r) && repl__rebuild_next(r, "an operator wants a new copy"))
        return REPL_DO_REBUILD;
    if (db->role == REPL_STOPPED)
        return hands || repl__may_stay_down(r) ? REPL_DO_NOTHING : REPL_DO_START_SEALED;
    return db->role == REPL_STANDBY || db->closed ? stand_by(r) : REPL_DO_NOTHING;
}

static enum repl_action_kind obey(const struct repl__round *r)
{
    struct repl_memory *memory = &r->action->memory;
    if (r->db->writer) /* once more, since the copy */
        r->mind->rebuilt = false;
    *memory = learn(r);
    enum repl_action_kind kind = repl_traits(r->view->spec)->in_place
                                     ? repl__choose_in_memory(r, memory)
                                     : choose(r, memory);
    if (kind == REPL_DO_NOTHING && !memory->tainted)
        kind = repl__restart_next(r);
    if (kind == REPL_DO_KILL && repl__stays(r, memory))
        kind = REPL_DO_NOTHING;
    if (rests(r) &&
        (kind == REPL_DO_START_SEALED || kind == REPL_DO_REWIND || kind == REPL_DO_REBUILD)) {
        repl__say(r->trouble, "it is in maintenance, and left as it is until that ends");
        kind = REPL_DO_NOTHING;
    }
    if (kind == REPL_DO_FOLLOW || kind == REPL_DO_REWIND || kind == REPL_DO_REBUILD) {
        memory->led = 0;
        upstream(r, &memory->aim);
    } else if (kind == REPL_DO_KEEP) {
        memory->led = 0;
        memory->aim = r->action->timeline;
    }
    return same_memory(memory, &r->mind->memory) ? kind : REPL_DO_REMEMBER;
}

/* While etcd is not obeyed, the group may be initialised on another member. So a promotion that is
 * still pending must not happen. */
static enum repl_action_kind hold(const struct repl__round *r)
{
    if (!r->mind->memory.promoting)
        return REPL_DO_NOTHING;
    if (!is_past_promotion(r))
        return REPL_DO_KILL;
    r->action->memory.promoting = false;
    return REPL_DO_REMEMBER;
}

/* --- the round --- */

/* An action that fails, or succeeds without helping, is repeated ever more slowly. */
static enum repl_action_kind pace(const struct repl__round *r, enum repl_action_kind kind)
{
    struct repl_mind *mind = r->mind;
    if (kind == REPL_DO_NOTHING && runs(r->db))
        mind->last = REPL_DO_NOTHING;
    if (kind == REPL_DO_NOTHING || kind != mind->last)
        return kind;
    if (mind->failure[0])
        repl__say(r->trouble, "%s: %s", repl_action_words[kind], mind->failure);
    uint64_t wait_ms = AGAIN_MS << (mind->tries < DOUBLINGS_MAX ? mind->tries : DOUBLINGS_MAX);
    if (kind == REPL_DO_REBUILD || (kind == REPL_DO_REWIND && repl_traits(r->view->spec)->in_place))
        wait_ms *= COPY_AGAIN;
    return r->view->now_ms - mind->tried_ms < wait_ms ? REPL_DO_NOTHING : kind;
}

static uint32_t down_ms(const struct repl__round *r, bool sound)
{
    struct repl_mind *mind = r->mind;
    /* Its manager's time also covers an address that is yet to follow; after it, regions decide. */
    unsigned mends_ms = repl_traits(r->view->spec)->mends_ms;
    bool hidden = mends_ms && r->db->role == REPL_PRIMARY && sound && r->db->unreachable;
    bool down = leads(r) && r->own->state == REPL_ACTIVE && mind->memory.epoch == r->own->epoch &&
                !repl__is_upgraded(r->view, r->db) && r->db->role != REPL_UNKNOWN &&
                (r->db->role != REPL_PRIMARY || !sound || hidden);
    /* Its time to come back in place begins when it may. */
    if (!down || !mind->down_since_ms || !repl__granted(&mind->grant, r->view))
        mind->down_since_ms = down ? r->view->now_ms : 0;
    uint64_t ms = down ? r->view->now_ms - mind->down_since_ms + 1 : 0;
    if (hidden && ms >= mends_ms)
        return 0;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

/* The guard has the lease before the member becomes a writer, and until it surely is none. */
static enum repl_action_kind under_guard(const struct repl__round *r, enum repl_action_kind kind,
                                         bool ours)
{
    struct repl_mind *mind = r->mind;
    bool opens = kind == REPL_DO_START_PRIMARY || kind == REPL_DO_PROMOTE;
    mind->grant.writes =
        opens || mind->memory.promoting ||
        (ours && mind->memory.led && (r->db->writer || r->db->role == REPL_UNKNOWN));
    r->action->guarded =
        mind->grant.owed != REPL_KEEP || repl_grant_guarded(&mind->grant) != REPL_KEEP;
    return opens && !repl__guard_is_ready(&mind->grant, r->view->boot_ms) ? REPL_DO_NOTHING : kind;
}

static void describe(const struct repl__round *r, bool told, bool sound, struct repl_report *ret)
{
    const struct repl_mind *mind = r->mind;
    const struct repl_memory *memory = &mind->memory;
    const struct repl_database *db = r->db;
    ret->epoch = memory->epoch;
    ret->state = memory->state;
    ret->sync_version = memory->sync_version;
    ret->sound = sound;
    ret->system_id = memory->system_id;
    ret->reached = mind->reached;
    ret->confirmed = mind->confirmed;
    ret->known_timeline = memory->known;
    ret->set_back = r->set_back;
    ret->fenced = told && r->own->state == REPL_SEALING && !memory->promoting && !db->writer &&
                  db->role != REPL_UNKNOWN;
    struct repl_position end;
    bool inherits = told && r->own->state == REPL_SEALING && repl_is_heir(r->own, r->me); /* T4 */
    ret->sealed = (ret->fenced || inherits) && sound && repl__is_final(r, memory, &end) &&
                  end.timeline <= r->own->timeline;
    ret->replays = ret->sealed && !db->still;
    ret->armed =
        told && sound && leads(r) && db->role == REPL_PRIMARY && set_as_wanted(r) && db->settled;
    repl__watch_quorum(r, ret->armed);
    ret->stays = told && sound && repl__stays(r, memory);
    ret->down_ms = down_ms(r, sound);
    ret->rebuilds = mind->rebuilds;
    memcpy(ret->prepared, mind->prepared, sizeof(mind->prepared));
    /* Only a running primary shows its stamp, and an upgraded one stays that when it stops. */
    const struct repl_report *last = r->view->reports[r->me];
    bool upgraded =
        last && last->db.system_id == db->system_id && repl__is_upgraded(r->view, &last->db);
    ret->db = *db;
    if (ret->replays)
        ret->db.position = end;
    if (upgraded)
        ret->db.stamped_epoch = r->own->epoch;
    repl__keep_clocks(r, ret);
}

void repl_member_next(struct repl_mind *mind, const struct repl_view *view, int me,
                      const struct repl_database *db, struct repl_action *ret_action,
                      struct repl_report *ret_report)
{
    const struct repl_own *own = view->own;
    const struct repl_memory *memory = &mind->memory;
    gtm_invariant(me >= 0 && me < view->spec->members_count, "an agent acts only for a member");
    const struct repl__round r = {mind,
                                  view,
                                  own,
                                  me,
                                  db,
                                  ret_action,
                                  ret_report->trouble,
                                  repl__set_back(mind, view, me, db)};
    *ret_action = (struct repl_action){.member = own->member,
                                       .epoch = own->epoch,
                                       .timeline = own->timeline,
                                       .quorum = view->sync->database,
                                       .rebuilds = own->rebuilds,
                                       .untouched = view->sync->untouched,
                                       .memory = *memory};
    memcpy(ret_action->operation, own->operation, sizeof(own->operation));
    r.trouble[0] = '\0';
    repl_grant_renew(mind, view, me);
    repl__grant_look(mind, view, db);
    if (own->named == me)
        mind->named_ms = view->now_ms;
    if (own->state != REPL_SEALING)
        mind->sealing_ms = 0;
    else if (!mind->sealing_ms)
        mind->sealing_ms = view->now_ms;
    ret_report->stopping = repl__announces_stop(&r);
    bool behind = repl__store_is_behind(memory, view), strange = !behind && not_ours(&r);
    bool holds = behind || repl__restored(view) || repl_ahead(view) >= 0;
    /* A newcomer joins when it is known what it is. */
    bool obeys = own->epoch && !holds && !strange && (!is_newcomer(&r) || db->role != REPL_UNKNOWN);
    if (behind)
        repl__say(r.trouble,
                  "its agent knows a later state (epoch %" PRId64
                  ") than etcd, and does nothing until the database cluster is initialised again",
                  memory->epoch);
    if (obeys || holds)
        ret_action->kind = pace(&r, obeys ? obey(&r) : hold(&r));
    else if (strange && !memory->system_id && memory->epoch == own->epoch) {
        ret_action->memory.system_id = own->system_id; /* an older agent wrote that file */
        ret_action->kind = pace(&r, REPL_DO_REMEMBER);
    }
    ret_action->kind = under_guard(&r, ret_action->kind, !strange);
    bool told = obeys && same_memory(memory, &ret_action->memory);
    bool sound = !strange && !db->torn && !db->errant && db->role != REPL_EMPTY &&
                 !memory->tainted && !ret_action->memory.tainted;
    describe(&r, told, sound, ret_report);
    ret_report->store_epoch = holds && memory->promoting ? 0 : view->store_epoch;
    repl__check_round(&r, ret_report);
}

void repl_member_did(struct repl_mind *mind, const struct repl_action *action, const char *failure,
                     uint64_t now_ms)
{
    if (action->kind == REPL_DO_NOTHING)
        return;
    mind->tries = action->kind == mind->last ? mind->tries + 1 : 0;
    mind->last = action->kind;
    mind->tried_ms = now_ms;
    mind->failure[0] = '\0';
    mind->rebound |= action->kind == REPL_DO_RESTART;
    if (action->kind == REPL_DO_START_PRIMARY) {
        mind->clocks.starts++;
        if (!failure || !action->must_hold.timeline) /* a refused start has written nothing */
            mind->started_timeline = action->timeline;
        mind->lacks_log &= failure != NULL;
    }
    if (action->kind == REPL_DO_REWIND && failure) {
        mind->rewinds_failed++;
        mind->rewind_failed_ms = now_ms;
        repl__say(mind->rewind_failure, "%s", failure);
    } else if (action->kind == REPL_DO_REWIND || action->kind == REPL_DO_REBUILD) {
        mind->rewinds_failed = 0;
    }
    if (action->kind == REPL_DO_REBUILD)
        mind->copy_failed_ms = failure ? now_ms : 0;
    if (action->kind == REPL_DO_KEEP) {
        mind->kept_timeline = action->timeline;
        mind->kept_ms = now_ms;
        mind->keep_failed = failure != NULL;
    }
    if (failure) {
        repl__say(mind->failure, "%s", failure);
    } else if (action->kind == REPL_DO_REMEMBER) {
        mind->memory = action->memory;
        mind->rebuilt = false;
        mind->last = REPL_DO_NOTHING;
    } else if (action->kind == REPL_DO_REBUILD) {
        mind->rebuilt = mind->memory.tainted;
        mind->copied_ms = now_ms;
        mind->rebuilds = action->rebuilds;
    } else if (action->kind == REPL_DO_CHECKPOINT) {
        memcpy(mind->prepared, action->operation, sizeof(mind->prepared));
    }
}
