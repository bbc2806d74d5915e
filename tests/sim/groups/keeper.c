/* SPDX-License-Identifier: Apache-2.0
 *
 * An agent's WAL keeper (replication/core/member/keeper.h), as replication/driver/driver.h promises
 * it. It checks only where its timeline begins, so any other gap or fork is the core's to prevent.
 */
#include "tests/sim/groups/world.h"

#include <string.h>

static struct keeper {
    struct log log; /* only the records from `from` on are its own; length 0 = it has no file */
    int from, source;
    int fork;      /* so many records come before its timeline; 0 = it began on that */
    int seen;      /* its length at the last look */
    int confirmed; /* as the source has heard on the present connection */
    uint32_t timeline, sent_after;
    bool runs, connected;
    bool given; /* to the server, which has yet to replay it */
} keepers[MEMBERS];

bool keeper_serves(int m, int source)
{
    return keepers[m].runs && keepers[m].source == source;
}

int keeper_confirmed(int m, int source)
{
    return keeper_serves(m, source) && keepers[m].connected ? keepers[m].confirmed : 0;
}

void keeper_hang_up(int m)
{
    keepers[m].connected = false;
    keepers[m].confirmed = 0;
}

void keeper_stop(int m)
{
    keeper_hang_up(m);
    keepers[m].runs = false;
    if (sim.mutant == M_KEEPS_IN_MEMORY && has(sim.dead, m))
        keepers[m].log.length = 0;
}

void keeper_drop(int m)
{
    keeper_stop(m);
    keepers[m].log.length = keepers[m].from = 0;
    keepers[m].given = false;
}

bool keeper_is_idle(int m)
{
    return !keepers[m].runs && !keepers[m].log.length;
}

bool keeper_has(int m, int index, uint16_t id)
{
    const struct keeper *k = &keepers[m];
    return index >= k->from && index < k->log.length && k->log.records[index].id == id &&
           sim.db[m].log->length >= k->from;
}

/* By numbers alone, which is all that a driver has. */
static bool continues_server(int m)
{
    const struct keeper *k = &keepers[m];
    const struct log *log = sim.db[m].log;
    return log->length && log->length >= k->from && log->length < k->log.length &&
           k->log.records[log->length - 1].timeline == log_last(log).timeline;
}

const struct log *member_log(int m)
{
    return continues_server(m) ? &keepers[m].log : sim.db[m].log;
}

/* --- the driver --- */

/* The old primary's word may be lost or late, and only a server that answers can take it. */
static void tell_heir(int m, const struct repl_action *action)
{
    struct database *heir = &sim.db[action->member];
    if (!talks(m, action->member) || !database_answers(action->member) || one_in(8))
        return;
    heir->handed_epoch = action->epoch;
    heir->handed = action->stopped;
    heir->handed_at = sim.now + (one_in(8) ? sim_between(100, 12000) : sim.latency_ms[m]);
}

static void start(int m, const struct repl_action *action)
{
    struct keeper *k = &keepers[m];
    const struct log *log = sim.db[m].log;
    if (!has(sim.keepers, m) || k->runs || continues_server(m))
        sim_fail(NO_GAP, "%s is to start a keeper, and has none or would lose what it holds",
                 sim_name(m));
    keeper_drop(m);
    k->log.length = k->from = (int)(action->start.lsn / RECORD_BYTES);
    if (!k->from || k->from > log->length)
        sim_fail(NO_GAP, "the keeper of %s begins after record %d, and its server ends with %d",
                 sim_name(m), k->from, log->length);
    memcpy(k->log.records, log->records, (size_t)k->from * sizeof(struct record));
    k->fork = action->fork.timeline < action->timeline ? (int)(action->fork.lsn / RECORD_BYTES) : 0;
    k->seen = RECORDS;
    k->source = action->member;
    k->timeline = action->timeline;
    k->runs = k->from > 0;
    k->sent_after = 0;
    wake(T_DATABASE + m, sim.latency_ms[m]);
    if (action->stopped.timeline)
        tell_heir(m, action);
}

static void end(int m)
{
    struct keeper *k = &keepers[m];
    struct database *db = &sim.db[m];
    int length = db->log->length;
    bool ran = k->runs; /* then it only ends, and the next look says whether it holds anything */
    keeper_stop(m);
    if (ran || db->role != REPL_STANDBY || has(sim.frozen, m) || db->upstream != REPL_NOBODY ||
        db->replayed < length)
        return;
    if (!continues_server(m)) {
        keeper_drop(m);
        return;
    }
    if (k->log.records[length - 1].id != log_last(db->log).id)
        sim_fail(LINEAGE, "%s gets WAL from its keeper that follows another record %d", sim_name(m),
                 length);
    memcpy(db->log->records + length, k->log.records + length,
           (size_t)(k->log.length - length) * sizeof(struct record));
    db->log->length = k->log.length;
    if (log_last(db->log).timeline > db->newest_timeline)
        db->newest_timeline = log_last(db->log).timeline;
    k->given = true;
    database_stir();
}

/* It gets one timeline at a time, and sometimes only a part of that. */
const char *keeper_fetch(int m, const struct repl_action *action)
{
    struct keeper *k = &keepers[m];
    const struct database *voter = &sim.db[action->member];
    const struct record *records = voter->log->records;
    int from = (int)(action->start.lsn / RECORD_BYTES), end = from;
    if (!talks(m, action->member) || has(sim.dead | sim.paused, action->member))
        return "the log voter does not answer";
    if (from < voter->kept_from || from >= voter->log->length ||
        records[from - 1].timeline != action->start.timeline ||
        records[from].timeline > action->timeline)
        return "the WAL of the log voter does not continue its own";
    if (k->runs || continues_server(m) || from > sim.db[m].log->length ||
        records[from - 1].id != sim.db[m].log->records[from - 1].id)
        sim_fail(NO_GAP, "%s fetches WAL that does not follow its record %d", sim_name(m), from);
    while (end < voter->log->length && records[end].timeline == records[from].timeline &&
           (records[end].timeline < action->timeline ||
            end < (int)(action->stopped.lsn / RECORD_BYTES)))
        end++;
    keeper_drop(m);
    k->from = from;
    k->log.length = end > from && one_in(8) ? from + 1 + any_of(end - from) : end;
    k->timeline = records[from].timeline;
    memcpy(k->log.records, records, (size_t)k->log.length * sizeof(struct record));
    sim.caught_up_in[m] = action->epoch;
    return NULL;
}

void keeper_act(int m, const struct repl_action *action)
{
    if (action->kind == REPL_DO_KEEP)
        start(m, action);
    else
        end(m);
}

static bool server_has_it(int m)
{
    const struct keeper *k = &keepers[m];
    const struct database *db = &sim.db[m];
    int length = k->given ? db->replayed : db->log->length;
    if (db->connected && log_last(db->log).timeline > k->timeline)
        return true;
    return k->log.length == k->from ||
           (length >= k->log.length &&
            db->log->records[k->log.length - 1].timeline == log_last(&k->log).timeline);
}

void keeper_look(int m, struct repl_database *ret)
{
    struct keeper *k = &keepers[m];
    const struct database *db = &sim.db[m];
    /* Under load a server is never level, so it is compared with the keeper of a look ago. */
    if (ret->streaming && db->connected && db->log->length >= k->seen &&
        log_last(db->log).timeline >= k->timeline && sim.mutant != M_COUNTS_TWICE)
        keeper_stop(m);
    k->seen = k->log.length;
    if (k->log.length && !k->runs && server_has_it(m))
        keeper_drop(m);
    ret->has_keeper = has(sim.keepers, m);
    if (k->runs)
        ret->keeper = (struct repl_keeper){true, k->source, k->timeline, false};
    else
        ret->keeper.holds = k->log.length != 0;
}

/* --- the stream --- */

/* A candidate whose catch-up timed out is chosen by its old position, and may yet get further. */
static bool passed_the_floor(const struct keeper *k)
{
    const struct repl_own *own = sim.head->own;
    const struct log *log = sim.db[k->source].log;
    return sim.caught_up_in[k->source] && k->fork < log->length &&
           log->records[k->fork].timeline < k->timeline &&
           (own->timeline != k->timeline || (int)(own->floor.lsn / RECORD_BYTES) == k->fork);
}

static bool connects(int m)
{
    struct keeper *k = &keepers[m];
    const struct database *up = &sim.db[k->source];
    if (!talks(m, k->source) || !database_answers(k->source) || !up->set_up ||
        log_last(up->log).timeline != k->timeline || k->log.length < up->kept_from ||
        k->log.length > up->log->length)
        return false;
    if (k->fork &&
        (k->fork >= up->log->length || up->log->records[k->fork - 1].timeline == k->timeline ||
         up->log->records[k->fork].timeline != k->timeline)) {
        if (!struck(F_PROMOTE_BY_HAND) && !struck(F_RESTORE) && !passed_the_floor(k))
            sim_fail(NO_GAP, "the keeper of %s was told that timeline %u begins after record %d",
                     sim_name(m), k->timeline, k->fork);
        return false;
    }
    if (up->log->records[k->log.length - 1].id != log_last(&k->log).id)
        sim_fail(NO_GAP, "the keeper of %s streams from %s, which has another record %d",
                 sim_name(m), sim_name(k->source), k->log.length);
    TRACE("%s: its keeper streams from %s after record %d", sim_name(m), sim_name(k->source),
          k->log.length);
    return k->connected = true;
}

void keeper_turn(int m)
{
    struct keeper *k = &keepers[m];
    if (!k->runs || has(sim.paused, m) || (!k->connected && !connects(m)) ||
        has(sim.frozen, k->source))
        return;
    struct database *up = &sim.db[k->source];
    if (reaches(m, k->source) && k->confirmed != k->log.length) {
        k->confirmed = k->log.length;
        if (k->sent_after > up->confirmed_after[m])
            up->confirmed_after[m] = k->sent_after;
        database_acknowledge(k->source);
    }
    int more = 0;
    while (reaches(k->source, m) && k->log.length + more < up->log->length &&
           up->log->records[k->log.length + more].timeline <= k->timeline)
        more++;
    if (!more)
        return;
    memcpy(k->log.records + k->log.length, up->log->records + k->log.length,
           (size_t)more * sizeof(struct record));
    k->log.length += more;
    k->sent_after = up->look_at;
    database_wake_stream(m);
}
