/* SPDX-License-Identifier: Apache-2.0
 *
 * replication/driver/driver.h on the played database. It promises what that header does, no more.
 */
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/mysql.h"

#include <string.h>

static uint32_t lag_ms(const struct database *db, int held)
{
    if (held >= db->log->length)
        return 0;
    uint32_t since = database_written_at(db->log->records[held]);
    return sim.now - (since > db->first_look_at ? since : db->first_look_at);
}

/* Only of its own looks does a driver know when they were. */
static uint64_t look_ms(int m, uint32_t at)
{
    return at >= sim.db[m].first_look_at ? clock_boot_ms(m, at) : 0;
}

static void look_at_primary(int m, struct repl_database *ret)
{
    struct database *db = &sim.db[m];
    if (!db->settle_mark && !db->reload_at)
        db->settle_mark = db->log->length;
    if (!db->settled && db->settle_mark)
        db->settled = database_held(m, db->quorum) >= db->settle_mark;
    ret->stamped_epoch = log_last(db->log).stamp;
    ret->quorum_known = db->quorum_known && !db->mute;
    if (ret->quorum_known) {
        ret->quorum = db->quorum;
        ret->settled = db->settled;
    }
    log_history(db->log, &ret->history);
    driver_look_at_followers(m, ret);
}

void driver_look_at_followers(int m, struct repl_database *ret)
{
    struct database *db = &sim.db[m];
    if (!db->first_look_at)
        db->first_look_at = sim.now;
    db->look_at = sim.now;
    for (int f = 0; f < sim.members; f++) {
        if (f == m)
            continue;
        int flushed = db->flushed[f];
        int replayed = sim.db[f].replayed < flushed ? sim.db[f].replayed : flushed;
        int kept = has(sim.keepers, m) ? keeper_confirmed(f, m) : 0;
        flushed = kept > flushed ? kept : flushed;
        ret->followers[f] = (struct repl_follower){
            .connected = kept || (sim.db[f].connected && sim.db[f].upstream == m),
            .flush_lag_ms = lag_ms(db, flushed),
            .replay_lag_ms = lag_ms(db, replayed),
            .flush_lag_bytes = (uint64_t)(db->log->length - flushed) * RECORD_BYTES,
            .replay_lag_bytes = (uint64_t)(db->log->length - replayed) * RECORD_BYTES,
            .round_trip_ms = sim.far ? 40 : 0,
            .confirmed_lsn = sim.in_memory ? 0 : (uint64_t)db->flushed[f] * RECORD_BYTES,
            .acked_ms = look_ms(m, db->confirmed_after[f])};
        if (ret->followers[f].connected)
            ret->followers[f].held_ms = look_ms(
                m, flushed >= db->log->length ? sim.now
                                              : database_look_before(db->log->records[flushed]));
    }
}

static void look_at_server(int m, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    *ret = (struct repl_database){.role = db->role, .upstream = REPL_NOBODY, .torn = db->torn};
    if (db->role == REPL_EMPTY)
        return;
    ret->system_id = SYSTEM;
    ret->process = sim.patch_day && database_runs(m) ? db->ready_at + 1 : 0;
    ret->newest_timeline = db->newest_timeline;
    ret->writer = db->writer;
    ret->braked = db->braked;
    ret->can_rewind = db->can_rewind;
    if (database_runs(m) && has(sim.frozen, m)) {
        ret->role = REPL_UNKNOWN;
    } else if (db->role == REPL_STOPPED && db->clean) {
        ret->clean = true;
        ret->position = log_end(db->log, db->log->length);
        ret->position.lsn -= RECORD_BYTES - 1;
    } else if (db->role >= REPL_STANDBY) {
        ret->set_up = db->set_up;
        ret->position = log_end(db->log, db->replayed);
    }
    if (ret->role == REPL_PRIMARY)
        look_at_primary(m, ret);
    if (ret->role != REPL_STANDBY)
        return;
    ret->upstream = db->upstream;
    ret->streaming = db->heard_at && sim.now - db->heard_at <= REPL_SILENT_MS;
    ret->still = db->upstream == REPL_NOBODY && db->replayed == db->log->length;
    ret->wal_gone = db->wal_gone;
    ret->stamped = db->log->records[db->replayed - 1].stamp_timeline == ret->position.timeline;
}

void driver_look(int m, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    if (sim.in_memory) {
        redis_look(m, ret);
        return;
    }
    if (sim.mysql) {
        mysql_look(m, ret);
        return;
    }
    if (sim.spec.members[m].log) {
        voter_look(m, ret);
        return;
    }
    look_at_server(m, ret);
    sim.db[m].lacks_wal &= ret->role == REPL_STOPPED;
    ret->lost_log = db->lacks_wal;
    keeper_look(m, ret);
    ret->fetches = true;
    delay_look(m, ret);
    if (!ret->has_keeper)
        return;
    if ((ret->clean || (ret->role == REPL_STANDBY && !ret->streaming)) && !one_in(16))
        ret->received = log_end(db->log, db->log->length);
    if (ret->role == REPL_STANDBY && db->handed_at <= sim.now) {
        ret->sponsor_epoch = db->handed_epoch;
        ret->sponsor_end = db->handed;
    }
}

static bool source_answers(int m, const struct repl_action *action)
{
    int u = action->member;
    return talks(m, u) && database_answers(u) && sim.db[u].role == REPL_PRIMARY &&
           sim.db[u].set_up && log_last(sim.db[u].log).timeline == action->timeline;
}

static void give_up_data(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    keeper_drop(m);
    db->torn = db->half_copied = true;
    delay_watch(m);
    db->clean = db->writer = db->braked = false;
    if (action->kind == REPL_DO_REBUILD) {
        db->role = REPL_EMPTY;
        db->log->length = db->replayed = 0;
    }
    if (sim.mysql)
        mysql_begin(m);
}

static const char *begin_copy(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    if (!source_answers(m, action))
        return "the source does not answer as the primary";
    if (action->kind == REPL_DO_REWIND &&
        (!db->can_rewind || db->writer || db->torn || !db->log->length))
        return "it cannot be rewound";
    check_action(m, action);
    database_crash(m);
    if (action->kind == REPL_DO_REWIND && suffers(m, F_REWINDS_REFUSED)) {
        db->can_rewind = false;
        return "it was stopped, but pg_rewind cannot work on it";
    }
    if (!action->keeps_data)
        give_up_data(m, action);
    return NULL;
}

static const char *end_copy(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    const struct database *source = &sim.db[action->member];
    if (!source_answers(m, action))
        return "the source went away";
    if (action->keeps_data) {
        database_crash(m);
        give_up_data(m, action);
    }
    int kept = 0;
    if (action->kind == REPL_DO_REWIND) {
        /* pg_rewind finds the fork by the numbers of timelines, and sees none between twins. */
        while (kept < db->log->length && kept < source->log->length &&
               db->log->records[kept].timeline == source->log->records[kept].timeline)
            kept++;
        if (suffers(m, F_REWINDS_FAIL) || kept < db->kept_from)
            return "pg_rewind failed";
    }
    if (!kept || log_last(db->log).timeline != action->timeline) {
        memcpy(db->log->records + kept, source->log->records + kept,
               (size_t)(source->log->length - kept) * sizeof(struct record));
        db->log->length = source->log->length;
        db->kept_from = kept ? source->kept_from : db->log->length;
        db->newest_timeline = source->newest_timeline;
    }
    db->consistent = db->log->length;
    db->replayed = kept;
    db->role = REPL_STOPPED;
    db->half_copied = false;
    db->mute = true;
    database_point(m, action->member);
    database_start(m);
    if (!database_runs(m) || has(sim.frozen, m) || suffers(m, F_SLOW_REPLAY) ||
        suffers(m, F_REPLAY_STANDS))
        return "it is copied, but has not come up";
    db->ready_at = db->replay_at = sim.now;
    database_turn(m);
    return NULL;
}

static const char *begin_promotion(int m, const struct repl_action *action, uint32_t *ret_ms)
{
    struct database *db = &sim.db[m];
    if (db->newest_timeline >= action->timeline)
        return "it has heard of that timeline";
    check_action(m, action);
    database_arm(m, action->quorum);
    db->epoch = action->epoch;
    *ret_ms = sim_between(50, 200);
    database_promote(m, action->timeline,
                     suffers(m, F_PROMOTES_LATE) ? sim_between(300, 20000) : *ret_ms - 20);
    return NULL;
}

static const char *refusal(int m, enum repl_action_kind kind)
{
    enum repl_role role = has(sim.frozen, m) && database_runs(m) ? REPL_UNKNOWN : sim.db[m].role;
    switch (kind) {
    case REPL_DO_SET_UP:
    case REPL_DO_RESTART:
        return role >= REPL_STANDBY ? NULL : "it does not answer";
    case REPL_DO_STAMP:
    case REPL_DO_ARM:
    case REPL_DO_BRAKE:
    case REPL_DO_CHECKPOINT:
        return role == REPL_PRIMARY ? NULL : "no primary answers";
    case REPL_DO_SEAL:
    case REPL_DO_FOLLOW:
    case REPL_DO_PROMOTE:
        return role == REPL_STANDBY ? NULL : "no standby answers";
    case REPL_DO_START_SEALED:
    case REPL_DO_START_PRIMARY:
        return role == REPL_STOPPED ? NULL : "it is not stopped";
    case REPL_DO_STOP:
        return role != REPL_UNKNOWN ? NULL : "it does not stop";
    default:
        return NULL;
    }
}

static bool copies(const struct repl_action *action)
{
    return action->kind == REPL_DO_REWIND || action->kind == REPL_DO_REBUILD;
}

const char *driver_begin(int m, const struct repl_action *action, uint32_t *ret_ms)
{
    *ret_ms = sim_between(2, 40);
    if (sim.in_memory && copies(action))
        *ret_ms += 800;
    if (sim.in_memory)
        return copies(action) ? redis_act(m, action, false) : NULL;
    if (sim.spec.members[m].log)
        return NULL;
    if (sim.mysql && action->kind != REPL_DO_REBUILD)
        return mysql_act_begins(m, action, ret_ms);
    const char *failure = refusal(m, action->kind);
    if (failure)
        return failure;
    switch (action->kind) {
    case REPL_DO_PROMOTE:
        return begin_promotion(m, action, ret_ms);
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        *ret_ms = sim_between(100, 1200);
        return begin_copy(m, action);
    default:
        return NULL;
    }
}

static void depose(int m)
{
    sim.db[m].writer = sim.db[m].braked = false;
    sim.db[m].mute = true;
    database_point(m, REPL_NOBODY);
}

static const char *start(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    if (action->kind == REPL_DO_START_PRIMARY) {
        if (action->guarded && !guard_listens(m))
            return "no guard listens";
        db->lacks_wal = (uint64_t)db->log->length * RECORD_BYTES < action->must_hold.lsn;
        if (db->lacks_wal)
            return "its data is an older copy";
        if (db->mute)
            database_arm(m, action->quorum);
        db->writer = true;
        db->braked = db->tended = false;
        db->epoch = action->epoch;
    } else {
        depose(m);
    }
    database_start(m);
    db->outside = !guard_listens(m);
    return database_runs(m) || one_in(2) ? NULL : "it does not start";
}

/* A restarted primary is started by the next round, as after any stop. */
static void stop(int m, enum repl_action_kind kind)
{
    sim.disturbed |= kind == REPL_DO_RESTART ? repl_bit(m) : 0;
    (kind == REPL_DO_KILL ? database_crash : database_stop)(m);
    if (kind == REPL_DO_RESTART && !sim.db[m].writer)
        database_start(m);
    else
        depose(m);
}

static const char *end(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    const char *failure =
        refusal(m, action->kind == REPL_DO_PROMOTE ? REPL_DO_STAMP : action->kind);
    if (failure)
        return failure;
    switch (action->kind) {
    case REPL_DO_SET_UP:
        db->set_up = true;
        database_stir();
        break;
    case REPL_DO_PROMOTE:
        database_append(m, 0, action->epoch);
        database_point(m, REPL_NOBODY);
        return delay_act(m, action);
    case REPL_DO_STAMP:
        db->epoch = action->epoch;
        database_append(m, 0, action->epoch);
        break;
    case REPL_DO_ARM:
        check_action(m, action);
        db->by_hand = false;
        db->epoch = action->epoch;
        database_arm(m, action->quorum);
        break;
    case REPL_DO_CHECKPOINT:
        database_append(m, 0, 0);
        break;
    case REPL_DO_STOP:
    case REPL_DO_KILL:
    case REPL_DO_RESTART:
        stop(m, action->kind);
        break;
    case REPL_DO_BRAKE:
    case REPL_DO_RELEASE:
        db->braked = action->kind == REPL_DO_BRAKE;
        db->tended &= db->braked;
        break;
    case REPL_DO_START_SEALED:
    case REPL_DO_START_PRIMARY:
        return start(m, action);
    case REPL_DO_SEAL:
    case REPL_DO_FOLLOW:
        db->mute |= action->kind == REPL_DO_FOLLOW;
        database_point(m, action->kind == REPL_DO_FOLLOW ? action->member : REPL_NOBODY);
        break;
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        return end_copy(m, action);
    case REPL_DO_KEEP:
    case REPL_DO_END_KEEPER:
        keeper_act(m, action);
        break;
    default:
        return action->kind >= REPL_DO_DELAY ? delay_act(m, action) : NULL;
    }
    return NULL;
}

const char *driver_end(int m, const struct repl_action *action)
{
    if (sim.spec.members[m].log)
        return voter_act(m, action);
    if (action->kind == REPL_DO_KEEP && sim.spec.members[action->member].log)
        return keeper_fetch(m, action);
    if (sim.mysql && action->kind != REPL_DO_REBUILD)
        return mysql_act_ends(m, action);
    return sim.in_memory ? redis_act(m, action, copies(action)) : end(m, action);
}
