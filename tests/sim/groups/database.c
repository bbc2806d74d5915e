/* SPDX-License-Identifier: Apache-2.0
 *
 * PostgreSQL, and its clients. Like the real one it knows logs by timeline numbers and lengths
 * only, and so mixes the records of twins without a word; the checks know them by their ids.
 */
#include "gtm/base/assert.h"
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/mysql.h"

#include <string.h>

#define STREAM_TIMEOUT_MS 5000u

static struct log logs[MEMBERS];
static uint32_t written_at[UINT16_MAX + 1], look_before[UINT16_MAX + 1];

struct record log_last(const struct log *log)
{
    return log->length ? log->records[log->length - 1] : (struct record){0};
}

struct repl_position log_end(const struct log *log, int length)
{
    return (struct repl_position){log->records[length - 1].timeline,
                                  (uint64_t)length * RECORD_BYTES};
}

void log_history(const struct log *log, struct repl_history *ret)
{
    uint32_t last = log_last(log).timeline;
    for (int n = 1; log->records[n - 1].timeline != last && ret->count < REPL_HISTORY_MAX; n++)
        if (log->records[n].timeline != log->records[n - 1].timeline)
            ret->ends[ret->count++] = log_end(log, n);
}

int log_shared(const struct log *a, const struct log *b)
{
    int n = 0;
    while (n < a->length && n < b->length && a->records[n].id == b->records[n].id)
        n++;
    return n;
}

uint32_t database_written_at(struct record record)
{
    return written_at[record.id];
}

uint32_t database_look_before(struct record record)
{
    return look_before[record.id];
}

void database_begin(int m)
{
    logs[m].length = 1;
    logs[m].records[0] = (struct record){.timeline = 1};
    written_at[0] = sim.now;
    sim.db[m] = (struct database){.log = &logs[m],
                                  .role = m ? REPL_STANDBY : REPL_PRIMARY,
                                  .writer = !m,
                                  .upstream = m ? 0 : REPL_NOBODY,
                                  .mute = m != 0,
                                  .replayed = 1,
                                  .waiting_from = 1,
                                  .newest_timeline = 1};
    keeper_drop(m);
    if (sim.spec.members[m].log)
        voter_begin(m);
    if (sim.in_memory)
        redis_begin(m);
    if (sim.mysql)
        mysql_begin(m);
    delay_begin(m);
}

bool database_runs(int m)
{
    return sim.db[m].role >= REPL_STARTING && !sim.spec.members[m].log;
}

bool database_answers(int m)
{
    return sim.db[m].role >= REPL_STANDBY && !sim.spec.members[m].log && !has(sim.frozen, m);
}

void database_wake_stream(int m)
{
    wake(T_DATABASE + m, suffers(m, F_SLOW_STREAM) ? sim_between(200, 1100) : sim.latency_ms[m]);
}

static void wake_followers(int m)
{
    for (int f = 0; f < sim.members; f++)
        if (sim.db[f].upstream == m || keeper_serves(f, m))
            database_wake_stream(f);
}

void database_stir(void)
{
    for (int m = 0; m < sim.members; m++)
        database_wake_stream(m);
}

static void insert(int *told, unsigned *count, int records)
{
    unsigned at = (*count)++;
    for (; at && told[at - 1] < records; at--)
        told[at] = told[at - 1];
    told[at] = records;
}

/* Like PostgreSQL it counts connections, and not members. MySQL does not even know their names. */
int database_held(int m, struct repl_quorum quorum)
{
    const struct database *db = &sim.db[m];
    if (!quorum.acks)
        return db->log->length;
    int told[2 * MEMBERS] = {0};
    bool keepers = has(sim.keepers, m) && (quorum.acks == 1 || sim.mutant == M_COUNTS_TWICE);
    unsigned count = 0;
    for (int f = 0; f < sim.members; f++) {
        if (sim.mysql ? !mysql_confirms(f) : !has(quorum.voters, f))
            continue;
        if (sim.db[f].upstream == m && sim.db[f].connected)
            insert(told, &count, db->flushed[f]);
        if (keepers && keeper_confirmed(f, m))
            insert(told, &count, keeper_confirmed(f, m));
    }
    return count < quorum.acks ? 0 : told[quorum.acks - 1];
}

void database_acknowledge(int m)
{
    struct database *db = &sim.db[m];
    if (db->role != REPL_PRIMARY || db->mute || db->waiting_from == db->log->length)
        return;
    int held = database_held(m, db->quorum);
    if (db->reload_at && database_held(m, db->stale) > held)
        held = database_held(m, db->stale);
    while (db->waiting_from < held)
        check_acknowledged(m, db->waiting_from++);
    if (sim.mysql)
        doors_let_through(m);
}

void database_append(int m, uint32_t timeline, int64_t stamp)
{
    struct database *db = &sim.db[m];
    if (db->log->length == RECORDS || sim.records == UINT16_MAX || timeline > UINT8_MAX) {
        sim_fail(RUNAWAY, "the log of %s is full", sim_name(m));
        return;
    }
    struct record record = log_last(db->log);
    record.id = (uint16_t)++sim.records;
    record.timeline = timeline ? (uint8_t)timeline : record.timeline;
    if (stamp > record.stamp) {
        record.stamp = (uint8_t)stamp;
        record.stamp_timeline = record.timeline;
    }
    written_at[record.id] = sim.now;
    look_before[record.id] = db->look_at;
    check_written(m, record);
    db->log->records[db->log->length++] = record;
    db->replayed = db->log->length;
    wake_followers(m);
    database_acknowledge(m);
}

/* They stand on every side of every partition, and ask no name. */
void clients_write(void)
{
    for (int m = 0; m < sim.members; m++) {
        guard_start_watchers(m);
        if (sim.in_memory)
            redis_write(m);
        else if (sim.db[m].role == REPL_PRIMARY && !has(sim.frozen, m) &&
                 !(sim.mysql && agent_doing(m) == REPL_DO_STOP))
            database_append(m, 0, 0);
    }
}

static void hang_up(int m)
{
    sim.db[m].draining = false;
    for (int f = 0; f < sim.members; f++) {
        if (sim.db[f].upstream == m)
            sim.db[f].connected = false;
        if (keeper_serves(f, m))
            keeper_hang_up(f);
    }
}

static void halt(int m)
{
    struct database *db = &sim.db[m];
    if (sim.in_memory)
        redis_ends(m);
    if (sim.mysql)
        mysql_ends(m);
    db->role = REPL_STOPPED;
    db->connected = db->wal_gone = db->settled = false;
    db->promote_at = db->reload_at = db->first_look_at = db->heard_at = 0;
    db->settle_mark = 0;
    db->handed_epoch = 0;
    sim.disturbed |= repl_bit(m);
}

void database_crash(int m)
{
    /* Without a reset its standbys take the stream for standing until it has been silent. */
    for (int f = 0; f < sim.members; f++)
        if (sim.db[f].upstream == m && reaches(m, f))
            sim.db[f].heard_at = 0;
    hang_up(m);
    if (database_runs(m))
        halt(m);
}

void database_stop(int m)
{
    struct database *db = &sim.db[m];
    if (sim.in_memory)
        redis_save(m);
    if (sim.mysql)
        mishap(SHUTDOWN, m);
    if (db->role != REPL_PRIMARY || sim.in_memory || sim.mysql) {
        if (database_runs(m))
            database_crash(m);
        return;
    }
    halt(m);
    database_append(m, 0, 0);
    db->clean = db->draining = true;
    db->drained_at = sim.now + STREAM_TIMEOUT_MS;
}

void database_start(int m)
{
    struct database *db = &sim.db[m];
    if (db->role != REPL_STOPPED || db->half_copied || suffers(m, F_DATABASE_BROKEN))
        return;
    hang_up(m);
    if (sim.in_memory) {
        redis_start(m);
        return;
    }
    if (sim.mysql) {
        mysql_starts(m);
    } else if (db->braked) {
        db->writer = db->braked = false;
        db->upstream = REPL_NOBODY;
    }
    if (db->writer && db->tended && !db->braked)
        sim_fail(BRAKED, "%s comes up as a writer, and its agent has not started it", sim_name(m));
    db->tended = db->outside = false;
    db->role = REPL_STARTING;
    delay_started(m);
    db->ready_at = sim.now + sim_between(50, db->clean || !one_in(4) ? 400 : 2500);
    db->clean = false;
    memset(db->flushed, 0, sizeof(db->flushed));
    wake(T_DATABASE + m, 0);
}

void database_point(int m, int upstream)
{
    struct database *db = &sim.db[m];
    db->upstream = upstream;
    db->connected = db->wal_gone = false;
    db->heard_at = 0;
    /* Elsewhere it is quick, so that the time limits also hold for agents without a keeper. */
    db->connect_at = keeper_serves(m, upstream) ? sim.now + sim_between(300, 2500) : 0;
    database_wake_stream(m);
}

void database_arm(int m, struct repl_quorum quorum)
{
    struct database *db = &sim.db[m];
    if (db->role == REPL_PRIMARY && !db->mute) {
        if (!db->reload_at)
            db->stale = db->quorum;
        db->reload_at = sim.now + sim_between(1, suffers(m, F_SLOW_RELOAD) ? 3000 : 60);
    }
    db->quorum = quorum;
    db->quorum_known = true;
    db->mute = db->settled = false;
    db->settle_mark = 0;
    wake(T_DATABASE + m, 0);
}

void database_promote(int m, uint32_t timeline, uint32_t in_ms)
{
    struct database *db = &sim.db[m];
    if (sim.in_memory) {
        redis_promote(m, true);
        return;
    }
    if (timeline)
        db->newest_timeline = timeline - 1; /* by a history file that uses the others up */
    if (!db->promote_at)
        db->promote_at = sim.now + in_ms;
    db->by_hand = !timeline;
    wake(T_DATABASE + m, 0);
}

static void become_primary(int m, uint32_t timeline)
{
    struct database *db = &sim.db[m];
    database_append(m, timeline, 0);
    db->role = REPL_PRIMARY;
    db->writer = true;
    db->connected = false;
    db->promote_at = 0;
    db->waiting_from = db->log->length;
    TRACE("%s: takes writes on timeline %u from record %d", sim_name(m), log_last(db->log).timeline,
          db->log->length);
}

/* True: that time has come. Else the database is woken then. */
static bool due(int m, uint32_t at)
{
    if (at > sim.now)
        wake(T_DATABASE + m, at - sim.now);
    return at && at <= sim.now;
}

static bool connect_to(int m, int u)
{
    struct database *db = &sim.db[m], *up = &sim.db[u];
    if ((db->replayed < db->log->length && !sim.mysql) ||
        (db->connect_at && !due(m, db->connect_at)) || suffers(m, F_NO_STREAM))
        return false;
    if (!talks(m, u) || !database_answers(u) || !up->set_up || (sim.mysql && !mysql_admits(m, u)))
        return false;
    if (log_last(up->log).timeline > db->newest_timeline)
        db->newest_timeline = log_last(up->log).timeline;
    int length = db->log->length;
    if (length > up->log->length ||
        up->log->records[length - 1].timeline != log_last(db->log).timeline)
        return false;
    db->wal_gone = length < up->kept_from;
    if (db->wal_gone)
        return false;
    if (up->log->records[length - 1].id != log_last(db->log).id)
        sim_fail(LINEAGE, "%s streams from %s, which has another record %d", sim_name(m),
                 sim_name(u), length);
    db->connected = true;
    up->flushed[m] = 0;
    up->sent_after[m] = 0;
    return true;
}

static void receive(int m)
{
    struct database *db = &sim.db[m];
    int u = db->upstream;
    if (u < 0 || (!db->connected && !connect_to(m, u)))
        return;
    struct database *up = &sim.db[u];
    if (has(sim.frozen, u))
        return;
    if (reaches(m, u) && up->flushed[m] != db->log->length) {
        up->flushed[m] = db->log->length;
        up->confirmed_after[m] = up->sent_after[m];
        database_acknowledge(u);
    }
    if (!reaches(u, m))
        return;
    db->heard_at = sim.now;
    /* MySQL passes on what it has applied, and not its relay log. */
    int length = db->log->length, more = (sim.mysql ? up->replayed : up->log->length) - length;
    if (up->draining && (!more || sim.now > up->drained_at)) {
        db->connected = false;
        db->heard_at = 0;
    } else if (more > 0) {
        if (more > 1 && one_in(3))
            more = 1 + any_of(more);
        memcpy(db->log->records + length, up->log->records + length,
               (size_t)more * sizeof(struct record));
        db->log->length += more;
        up->sent_after[m] = up->look_at;
        if (log_last(db->log).timeline > db->newest_timeline)
            db->newest_timeline = log_last(db->log).timeline;
        database_wake_stream(m);
        wake_followers(m);
    }
}

static void replay(int m)
{
    struct database *db = &sim.db[m];
    if (db->replayed < db->log->length) {
        if (suffers(m, F_REPLAY_STANDS) || (sim.mysql && !mysql_applies(m)))
            return;
        if (!db->replay_at)
            db->replay_at = sim.now + (suffers(m, F_SLOW_REPLAY) ? sim_between(300, 4000) : 0);
        if (!due(m, db->replay_at))
            return;
        if (sim.mysql)
            wake_followers(m);
    }
    db->replay_at = 0;
    db->replayed = delay_limit(m);
    delay_watch(m);
    if (db->replayed >= db->consistent)
        db->torn = false;
}

void database_turn(int m)
{
    gtm_invariant(m >= 0, "a database belongs to a member");
    struct database *db = &sim.db[m];
    guard_start_watchers(m);
    keeper_turn(m);
    if (sim.spec.members[m].log)
        voter_turn(m);
    if (sim.in_memory)
        redis_turn(m);
    if (sim.in_memory || !database_runs(m) || has(sim.frozen, m))
        return;
    if (db->role == REPL_STARTING && !due(m, db->ready_at))
        return;
    /* A writer of MySQL stays read-only until its agent opens it, unless its brake is off. */
    bool closed =
        sim.mysql && (db->role == REPL_STANDBY || (db->role == REPL_STARTING && db->braked));
    if (db->writer && !closed) {
        if (db->role == REPL_STARTING)
            become_primary(m, 0);
        if (due(m, db->reload_at))
            db->reload_at = 0;
        database_acknowledge(m);
        return;
    }
    replay(m);
    if (db->role == REPL_STARTING && !db->torn) {
        db->role = REPL_STANDBY;
        wake_followers(m);
    }
    if (!due(m, db->promote_at)) {
        receive(m);
        return;
    }
    delay_promotes(m);
    if (db->replayed == db->log->length)
        become_primary(m, ++db->newest_timeline);
}
