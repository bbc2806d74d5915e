/* SPDX-License-Identifier: Apache-2.0
 *
 * The played server, and the actions of replication/driver/mysql on it. See mysql.h.
 */
#include "tests/sim/groups/mysql_int.h"

#define STOP_MS 3000u

struct server servers[MEMBERS];

/* --- the server --- */

void mysql_begin(int m)
{
    servers[m] = (struct server){.channel = m && sim.db[m].role != REPL_EMPTY};
    sim.db[m].braked = true;
    doors_begin(m);
}

/* M5. Only the option file of a primary in maintenance lets it come up open. */
void mysql_starts(int m)
{
    struct database *db = &sim.db[m];
    servers[m].unfinished = 0;
    servers[m].stands = servers[m].channel;
    db->writer |= !db->braked;
    db->mute &= db->braked;
    db->upstream = REPL_NOBODY;
}

void mysql_ends(int m)
{
    struct database *db = &sim.db[m];
    servers[m].unfinished = db->role == REPL_PRIMARY ? db->waiting_from : 0;
    servers[m].beat = 0;
    db->clean = false;
    db->upstream = REPL_NOBODY;
    doors_close(m, SWITCHED_OFF);
}

/* gtid_strict_mode stops MariaDB's applier at the first transaction after an errant one. */
bool mysql_applies(int m)
{
    return !servers[m].stands && !(sim.mariadb && servers[m].errant_at);
}

bool mysql_confirms(int m)
{
    return servers[m].confirms;
}

/* MariaDB refuses a replica with transactions that the source lacks. MySQL sends it the rest, and
 * they become errant. That happens to a stream that outlives a rebuild of its source. */
bool mysql_admits(int m, int source)
{
    struct database *db = &sim.db[m];
    if (servers[m].confirms && !has(servers[source].unlocked, m)) {
        cover_mysql(LOCKED_OUT);
        return false;
    }
    int shared = log_shared(db->log, sim.db[source].log);
    if (shared < db->log->length && shared < sim.db[source].replayed && !sim.mariadb &&
        db->replayed == db->log->length) {
        TRACE("%s: mixes its records with those of %s", sim_name(m), sim_name(source));
        db->log->length = db->replayed = shared;
        servers[m].errant_at = sim.now;
    }
    return shared == db->log->length && shared <= sim.db[source].replayed;
}

/* As STOP REPLICA and START REPLICA do it to MariaDB, or a CHANGE REPLICATION SOURCE to MySQL. */
bool mysql_drops_relay_log(int m)
{
    struct database *db = &sim.db[m];
    if (db->role == REPL_EMPTY || db->torn || db->replayed == db->log->length)
        return false;
    db->log->length = db->replayed;
    database_point(m, db->upstream);
    servers[m].forgot = true;
    servers[m].forgot_at = 0;
    return true;
}

/* The driver counts a former primary's own transactions as a part of its log. */
bool mysql_writes_errant(int m)
{
    if (sim.db[m].role != REPL_STANDBY || !servers[m].channel || sim.db[m].writer ||
        log_last(sim.db[m].log).timeline != sim.head->own->timeline)
        return false;
    for (int other = 0; other < sim.members; other++)
        if (mysql_errant_at(other))
            return false;
    servers[m].errant_at = sim.now;
    return true;
}

uint32_t mysql_errant_at(int m)
{
    return sim.db[m].role == REPL_EMPTY ? 0 : servers[m].errant_at;
}

bool mysql_has_forgotten(int m)
{
    return servers[m].forgot;
}

/* --- actions --- */

/* M2 */
static void arm(int m, struct repl_quorum quorum)
{
    struct server *s = &servers[m];
    s->unlocked = quorum.acks && sim.mutant != M_NO_LOCK_OUT ? quorum.voters : UINT32_MAX;
    for (int f = 0; f < sim.members; f++)
        if (sim.db[f].upstream == m && servers[f].confirms && !has(s->unlocked, f))
            database_point(f, m);
    doors_close(m, SWITCHED_OFF);
    database_arm(m, quorum);
    sim.db[m].reload_at = 0;
    database_stir();
}

static const char *seal(int m)
{
    servers[m].stands = false;
    database_point(m, REPL_NOBODY);
    return mysql_applies(m) || sim.db[m].replayed == sim.db[m].log->length
               ? NULL
               : "its applier has stopped";
}

static const char *drain(int m)
{
    const char *failure = seal(m);
    database_turn(m);
    return failure || sim.db[m].replayed == sim.db[m].log->length
               ? failure
               : "its agent has waited in vain for the rest of its relay log";
}

static void depose(int m)
{
    struct database *db = &sim.db[m];
    database_crash(m);
    servers[m].crashed |= db->writer;
    servers[m].closed = db->braked = db->mute = true;
    db->writer = false;
}

/* The process stays, and so do the streams of its standbys. Commits that wait end only with it. */
static void stop(int m)
{
    struct database *db = &sim.db[m];
    if (!database_answers(m) ||
        (db->role == REPL_PRIMARY ? db->waiting_from < db->log->length : drain(m) != NULL)) {
        depose(m);
        return;
    }
    db->role = REPL_STANDBY;
    db->writer = false;
    db->upstream = REPL_NOBODY;
    servers[m].closed = db->clean = db->mute = true;
    servers[m].beat = 0;
    sim.disturbed |= repl_bit(m);
}

static const char *launch(int m)
{
    sim.db[m].braked = true;
    database_start(m);
    sim.db[m].outside = !guard_listens(m);
    return NULL;
}

static const char *start_sealed(int m)
{
    const struct repl_own *own = sim.copies[m].view.own;
    struct database *db = &sim.db[m];
    struct server *s = &servers[m];
    bool replaced = own->state == REPL_ACTIVE && own->member != m && own->timeline > s->timeline;
    if (database_runs(m) && !database_answers(m))
        return "it does not answer";
    if (sim.mariadb && s->crashed && s->unfinished && s->unfinished < db->log->length &&
        (replaced || sim.mutant == M_TRUNCATES_EARLY)) {
        TRACE("%s: drops its records after %d", sim_name(m), s->unfinished);
        cover_mysql(TRUNCATED);
        db->log->length = db->replayed = s->unfinished;
    }
    db->writer = db->clean = s->closed = s->crashed = false;
    db->braked = db->mute = true;
    return database_runs(m) ? NULL : launch(m);
}

/* The first half of opening it. An agent that dies now leaves a writer that counts as STOPPED. */
static void leave_stream(int m)
{
    struct database *db = &sim.db[m];
    struct server *s = &servers[m];
    database_point(m, REPL_NOBODY);
    db->log->length = db->replayed;
    db->writer = true;
    db->clean = s->channel = s->stands = s->closed = s->crashed = s->forgot = false;
    s->beat = 0;
}

/* The stamp waits for nobody, and no client is told of it. */
static void open_for_writes(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    db->epoch = action->epoch;
    if (log_last(db->log).timeline < action->timeline) {
        doors_begin(m);
        database_append(m, action->timeline, action->epoch);
    }
    arm(m, action->quorum);
    db->role = REPL_PRIMARY;
    db->waiting_from = db->log->length;
    TRACE("%s: takes writes on timeline %u from record %d", sim_name(m), log_last(db->log).timeline,
          db->log->length);
}

void mysql_opens_by_hand(int m)
{
    struct database *db = &sim.db[m];
    if (db->role != REPL_STANDBY || drain(m))
        return;
    if (servers[m].channel) /* the driver counts what follows as the next timeline */
        database_append(m, log_last(db->log).timeline + 1u, 0);
    leave_stream(m);
    db->role = REPL_PRIMARY;
    db->waiting_from = db->log->length;
}

static const char *start_primary(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    if (!database_runs(m)) {
        db->writer = true;
        servers[m].closed = false;
        return action->guarded && !guard_listens(m) ? "no guard listens" : launch(m);
    }
    if (!database_answers(m))
        return "it does not answer";
    for (int other = 0; other < sim.members; other++) {
        struct repl_position at = agent_call(m)->positions[other];
        if (at.timeline == action->timeline &&
            repl_position_compare(at, log_end(db->log, db->replayed)) > 0)
            return "it holds less than another has reported";
    }
    leave_stream(m);
    open_for_writes(m, action);
    return NULL;
}

static const char *begin_promotion(int m, const struct repl_action *action)
{
    const char *failure = drain(m);
    if (failure)
        return failure;
    if (log_last(sim.db[m].log).timeline >= action->timeline)
        return "it has that generation already";
    if (servers[m].errant_at)
        return "it has errant transactions";
    check_action(m, action);
    leave_stream(m);
    return NULL;
}

static void set_up(int m)
{
    struct database *db = &sim.db[m];
    db->set_up = true;
    if (!db->writer || !sim.copies[m].view.sync->database.acks)
        servers[m].unlocked = UINT32_MAX;
    db->braked |= !db->writer;
    database_stir();
}

static const char *follow(int m, const struct repl_action *action)
{
    const struct repl_own *own = sim.copies[m].view.own;
    const char *failure = drain(m);
    if (failure)
        return failure;
    if (own->state != REPL_SEALING && action->member != own->member)
        cover_mysql(WENT_AHEAD);
    servers[m].channel = true;
    servers[m].confirms = is_to_confirm(&sim.copies[m].view, m);
    doors_forget_findings(m);
    database_point(m, action->member);
    return NULL;
}

static const char *stamp(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    db->epoch = action->epoch;
    if (servers[m].beat > db->waiting_from)
        return "its commits wait for a standby";
    servers[m].beat_at = sim.now;
    servers[m].beat = db->log->length + 1;
    database_append(m, 0, action->epoch);
    return NULL;
}

const char *mysql_act_begins(int m, const struct repl_action *action, uint32_t *ret_ms)
{
    const struct database *db = &sim.db[m];
    if (action->kind == REPL_DO_STOP && db->role == REPL_PRIMARY)
        *ret_ms += db->waiting_from == db->log->length       ? 0
                   : confirming_streams(m) < db->quorum.acks ? STOP_MS
                                                             : 150;
    if (action->kind != REPL_DO_PROMOTE)
        return NULL;
    *ret_ms = suffers(m, F_PROMOTES_LATE) ? sim_between(300, 15000) : sim_between(50, 200);
    return database_answers(m) ? begin_promotion(m, action) : "it does not answer";
}

static const char *act_on_server(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    switch (action->kind) {
    case REPL_DO_SET_UP:
        set_up(m);
        return stream_fits(m) ? NULL : seal(m);
    case REPL_DO_STAMP:
        return db->role == REPL_PRIMARY ? stamp(m, action) : "it is read-only";
    case REPL_DO_ARM:
        check_action(m, action);
        db->epoch = action->epoch;
        arm(m, action->quorum);
        return NULL;
    case REPL_DO_SEAL:
        return seal(m);
    case REPL_DO_FOLLOW:
        return follow(m, action);
    case REPL_DO_PROMOTE:
        open_for_writes(m, action);
        return NULL;
    default:
        sim_fail(STORY, "%s is asked for %s", sim_name(m), repl_action_names[action->kind]);
        return NULL;
    }
}

const char *mysql_act_ends(int m, const struct repl_action *action)
{
    switch (action->kind) {
    case REPL_DO_SAVE_STATE:
    case REPL_DO_CHECKPOINT:
        return NULL;
    case REPL_DO_STOP:
    case REPL_DO_KILL:
        (action->kind == REPL_DO_STOP ? stop : depose)(m);
        return NULL;
    case REPL_DO_BRAKE:
    case REPL_DO_RELEASE:
        sim.db[m].braked = action->kind == REPL_DO_BRAKE;
        sim.db[m].tended &= sim.db[m].braked;
        return NULL;
    case REPL_DO_START_SEALED:
        return start_sealed(m);
    case REPL_DO_START_PRIMARY:
        return start_primary(m, action);
    default:
        return database_answers(m) ? act_on_server(m, action) : "it does not answer";
    }
}
