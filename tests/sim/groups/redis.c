/* SPDX-License-Identifier: Apache-2.0
 *
 * Redis and its driver, in the place of database.c and driver.c where the group is in memory. Like
 * the real one it knows streams by their names and offsets only. Where that puts it in the lineage
 * is said by the real replication/driver/redis/lineage.c.
 */
#include "replication/driver/redis/formats.h"
#include "tests/sim/groups/world.h"

#include <stdio.h>
#include <string.h>

#define RECORD_BYTES 0x100u
#define LAG_MS       3900u /* a replica counts so long after its last acknowledgement */
#define REFUSES_MS   4900u

enum disk { NO_DISK = 0, SNAPSHOT, APPENDED };

struct stream {
    unsigned name, former; /* 0 = none */
    int base, former_end;  /* records: at offset 0; where `former` was left */
};

static struct redis {
    enum disk disk;
    unsigned run, looked_run;
    struct stream stream, saved_stream;
    struct log saved, wrote; /* its snapshot; what its last process had as a master */
    bool tethered;
    uint32_t copied_at;         /* a whole copy is under way until then */
    uint32_t acked_at[MEMBERS]; /* of its replicas; 0 = it knows that one is gone */
    uint32_t moved_at;          /* as its agent has seen */
    struct rd_saved_state runtime;
} servers[MEMBERS];
static struct rd_stamp stamps[4 * EPOCHS];
static uint16_t stamp_of[UINT16_MAX + 1]; /* by record: the epoch key after it */
static struct rd_info facts;              /* by the last survey */
static unsigned names, stamps_count;

static void copy_log(struct log *to, const struct log *from)
{
    to->length = from->length;
    memcpy(to->records, from->records, (size_t)from->length * sizeof(struct record));
}

void redis_save(int m)
{
    if (servers[m].disk != SNAPSHOT || !database_answers(m))
        return;
    copy_log(&servers[m].saved, sim.db[m].log);
    servers[m].saved_stream = servers[m].stream;
}

void redis_begin(int m)
{
    struct redis *r = &servers[m];
    memset(r, 0, sizeof(*r));
    names = m ? names : 1;
    stamps_count = 1;
    r->disk = m ? (enum disk)any_of(APPENDED + 1) : one_in(2) ? SNAPSHOT : APPENDED;
    r->run = ++names;
    r->stream.name = 1;
    sim.db[m].connected = m != 0;
    TRACE("%s: %s", sim_name(m), r->disk ? r->disk == SNAPSHOT ? "RDB" : "AOF" : "no disk");
}

bool redis_remembers(int m)
{
    return database_runs(m) && servers[m].looked_run == servers[m].run && servers[m].runtime.live;
}

const struct log *redis_wrote(int m)
{
    return servers[m].wrote.length ? &servers[m].wrote : sim.db[m].log;
}

/* --- the server --- */

static bool is_fed(int m, uint32_t within_ms)
{
    for (int f = 0; f < sim.members; f++)
        if (servers[m].acked_at[f] && sim.now - servers[m].acked_at[f] <= within_ms)
            return true;
    return false;
}

static bool append(int m, uint32_t timeline, int64_t epoch, unsigned stamp)
{
    const struct log *log = sim.db[m].log;
    if (sim.db[m].role != REPL_PRIMARY || has(sim.frozen, m) ||
        (servers[m].tethered && !is_fed(m, REFUSES_MS) && sim.mutant != M_NO_TETHER))
        return false;
    stamp = stamp ? stamp : stamp_of[log_last(log).id];
    database_append(m, timeline, epoch);
    stamp_of[log_last(log).id] = (uint16_t)stamp;
    return true;
}

void redis_write(int m)
{
    append(m, 0, 0, 0);
    wake(T_DATABASE + m, sim.latency_ms[m]); /* pings and acknowledgements */
    if (one_in(20))
        redis_save(m);
}

static void point(int m, int upstream)
{
    struct database *db = &sim.db[m];
    if (db->upstream >= 0 && reaches(m, db->upstream))
        servers[db->upstream].acked_at[m] = 0;
    db->role = REPL_STANDBY;
    db->writer = false;
    servers[m].copied_at = 0;
    database_point(m, upstream);
}

static void rename_stream(int m, unsigned name)
{
    struct stream *stream = &servers[m].stream;
    *stream = (struct stream){name, stream->name, stream->base, sim.db[m].log->length};
    memset(servers[m].acked_at, 0, sizeof(servers[m].acked_at));
    for (int f = 0; f < sim.members; f++)
        if (sim.db[f].upstream == m)
            sim.db[f].connected = false;
}

void redis_promote(int m, bool by_hand)
{
    struct database *db = &sim.db[m];
    point(m, REPL_NOBODY);
    rename_stream(m, ++names);
    db->role = REPL_PRIMARY;
    db->writer = true;
    db->by_hand = db->mute = by_hand;
    sim.disturbed |= by_hand ? repl_bit(m) : 0;
    db->waiting_from = db->log->length;
    db->first_look_at = 0;
    servers[m].tethered &= by_hand;
    servers[m].wrote.length = by_hand ? servers[m].wrote.length : 0;
    memset(db->flushed, 0, sizeof(db->flushed));
}

void redis_ends(int m)
{
    struct database *db = &sim.db[m];
    if (db->writer && !db->by_hand)
        copy_log(&servers[m].wrote, db->log);
    point(m, REPL_NOBODY);
}

void redis_start(int m)
{
    struct database *db = &sim.db[m];
    struct redis *r = &servers[m];
    if (r->disk != APPENDED)
        copy_log(db->log, &r->saved);
    r->stream = r->disk == SNAPSHOT ? r->saved_stream
                                    : (struct stream){.name = ++names, .base = db->log->length};
    r->stream.former = 0;
    r->run = ++names;
    r->tethered = db->set_up = false;
    memset(r->acked_at, 0, sizeof(r->acked_at));
    db->replayed = db->log->length;
    db->role = REPL_STARTING;
    db->ready_at = sim.now + sim_between(5, one_in(4) ? 2500 : 100);
    wake(T_DATABASE + m, db->ready_at - sim.now);
}

static bool continues(int m, int u)
{
    const struct stream *mine = &servers[m].stream, *its = &servers[u].stream;
    int length = sim.db[m].log->length;
    return length >= sim.db[u].kept_from && length <= sim.db[u].log->length &&
           (mine->name == its->name || (mine->name == its->former && length <= its->former_end));
}

static bool connect_to(int m, int u)
{
    struct database *db = &sim.db[m], *up = &sim.db[u];
    struct redis *r = &servers[m];
    if (!talks(m, u) || !database_answers(u) || !up->set_up || !(up->writer || up->connected)) {
        r->copied_at = 0;
        return false;
    }
    if (continues(m, u)) {
        if (log_shared(db->log, up->log) < db->log->length)
            sim_fail(LINEAGE, "%s streams from %s, which has other records", sim_name(m),
                     sim_name(u));
        if (r->stream.name != servers[u].stream.name)
            rename_stream(m, servers[u].stream.name);
        return true;
    }
    r->copied_at = r->copied_at ? r->copied_at : sim.now + sim_between(10, 600);
    if (sim.now < r->copied_at) {
        wake(T_DATABASE + m, r->copied_at - sim.now);
        return false;
    }
    TRACE("%s: has a whole copy of %s", sim_name(m), sim_name(u));
    rename_stream(m, 0);
    r->stream = (struct stream){.name = servers[u].stream.name, .base = servers[u].stream.base};
    r->copied_at = 0;
    copy_log(db->log, up->log);
    db->kept_from = db->replayed = db->log->length;
    redis_save(m);
    return true;
}

void redis_turn(int m)
{
    struct database *db = &sim.db[m];
    int u = db->upstream;
    if (db->role == REPL_STARTING && sim.now >= db->ready_at && !has(sim.frozen, m))
        db->role = REPL_STANDBY;
    if (u < 0 || !database_answers(m) || !(db->connected = db->connected || connect_to(m, u)))
        return;
    const struct database *up = &sim.db[u];
    if (!database_answers(u) || !talks(m, u))
        return;
    int length = db->log->length, more = up->log->length - length;
    if (suffers(m, F_SLOW_STREAM) && more > 0)
        more = one_in(4);
    memcpy(db->log->records + length, up->log->records + length,
           (size_t)more * sizeof(struct record));
    sim.db[u].flushed[m] = db->replayed = db->log->length += more;
    servers[u].acked_at[m] = sim.now;
    if (more || up->writer)
        db->heard_at = servers[m].moved_at = sim.now;
}

/* --- its driver --- */

static void name_of(unsigned name, char out[RD_ID_BYTES])
{
    snprintf(out, RD_ID_BYTES, name ? "%012x" : "%.0x", name);
}

static uint64_t offset_of(int m, int length)
{
    return (uint64_t)(length - servers[m].stream.base) * RECORD_BYTES;
}

static void survey(int m, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    struct redis *r = &servers[m];
    name_of(r->run, facts.run);
    name_of(r->stream.name, facts.replid);
    name_of(r->stream.former, facts.former);
    facts.master = db->writer;
    facts.loading = db->role == REPL_STARTING;
    facts.has_keys = db->log->length > 0;
    facts.offset = offset_of(m, db->log->length);
    facts.former_end = r->stream.former ? offset_of(m, r->stream.former_end) : 0;
    facts.upstream_port = db->upstream == REPL_NOBODY ? RD_NOWHERE_PORT : 6379;
    facts.linked = db->connected;
    facts.syncing = r->copied_at != 0;
    facts.stamp = stamps[stamp_of[log_last(db->log).id]];
    *ret = (struct repl_database){.upstream = REPL_NOBODY};
    rd_find_position(&r->runtime, &facts, sim.copies[m].view.own->system_id, ret);
}

static void look_at_master(int m, struct repl_database *ret)
{
    const struct repl_own *own = sim.copies[m].view.own;
    const struct redis *r = &servers[m];
    driver_look_at_followers(m, ret);
    for (int f = 0; f < sim.members; f++)
        ret->followers[f].connected = r->acked_at[f] && sim.now - r->acked_at[f] <= LAG_MS;
    rd_fill_history(&r->runtime, own->history_timeline, &own->history, ret);
    ret->quorum_known = ret->settled = true;
    ret->has_min_replicas = r->tethered;
    ret->tether_ms =
        sim.copies[m].view.spec->on_store_loss == REPL_PROMISE && r->tethered && is_fed(m, LAG_MS)
            ? REPL_MIN_REPLICAS_MS
            : 0;
}

void redis_look(int m, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    struct redis *r = &servers[m];
    *ret = (struct repl_database){.upstream = REPL_NOBODY};
    if (!database_runs(m)) {
        ret->role = REPL_STOPPED;
        ret->reborn = true;
    } else if (has(sim.frozen, m)) {
        ret->writer = r->runtime.master || r->runtime.next;
    } else {
        survey(m, ret);
        r->looked_run = r->run;
        ret->set_up = db->set_up;
        ret->upstream = db->upstream;
        ret->still = ret->role == REPL_STANDBY && db->upstream == REPL_NOBODY;
        ret->streaming = db->connected && sim.now - r->moved_at <= REPL_SILENT_MS;
    }
    if (ret->role != REPL_PRIMARY && ret->role != REPL_UNKNOWN && r->moved_at)
        ret->quiet_ms = sim.now - r->moved_at + 1;
    ret->braked = db->braked;
    ret->can_rewind = true;
    if (ret->role == REPL_PRIMARY)
        look_at_master(m, ret);
}

static const char *stamp(int m, const struct repl_action *action)
{
    if (stamps_count == LENGTH(stamps)) {
        sim_fail(RUNAWAY, "too many epoch keys");
        return NULL;
    }
    struct rd_stamp *key = &stamps[stamps_count];
    *key = (struct rd_stamp){.system_id = servers[m].runtime.system_id,
                             .timeline = action->timeline,
                             .epoch = action->epoch,
                             .offset = offset_of(m, sim.db[m].log->length)};
    name_of(servers[m].stream.name, key->replid);
    sim.db[m].epoch = action->epoch;
    sim.db[m].by_hand = sim.db[m].mute = false;
    return append(m, action->timeline, action->epoch, stamps_count++) ? NULL : "NOREPLICAS";
}

static const char *promote(int m, const struct repl_action *action, struct repl_database *found)
{
    struct rd_saved_state *runtime = &servers[m].runtime;
    bool anew = action->kind == REPL_DO_PROMOTE;
    if (found->role != REPL_STANDBY || servers[m].looked_run != servers[m].run ||
        (anew ? found->newest_timeline >= action->timeline : !found->clean))
        return "it does not hold what it was chosen with";
    check_action(m, action);
    if (anew) {
        runtime->parent = found->position.timeline;
        runtime->began = found->position.lsn;
    }
    runtime->next = action->timeline;
    sim.db[m].set_up = true;
    redis_promote(m, false);
    survey(m, found);
    return stamp(m, action);
}

static void follow(int m, const struct repl_action *action)
{
    sim.db[m].set_up = true;
    servers[m].runtime.wrote = false;
    if (action->kind == REPL_DO_REBUILD && !rd_is_renamed(&servers[m].runtime, &facts))
        rename_stream(m, ++names);
    point(m, action->member);
}

/* ends: the second half of a copy, which has waited for the stream. */
const char *redis_act(int m, const struct repl_action *action, bool ends)
{
    struct database *db = &sim.db[m];
    struct repl_database found;
    if (action->kind == REPL_DO_SAVE_STATE)
        return NULL;
    if (!database_runs(m) || has(sim.frozen, m)) {
        if (action->kind == REPL_DO_KILL)
            database_crash(m);
        return action->kind == REPL_DO_KILL ? NULL : "it does not answer";
    }
    survey(m, &found);
    if (db->role == REPL_STARTING)
        return "LOADING";
    if (ends && !(db->connected && found.position.timeline == action->timeline)) {
        point(m, REPL_NOBODY);
        return "its copy has not come";
    }
    switch (ends ? REPL_DO_NOTHING : action->kind) {
    case REPL_DO_SET_UP:
        db->set_up = true;
        return NULL;
    case REPL_DO_STAMP:
        return found.role == REPL_PRIMARY && found.position.timeline == action->timeline
                   ? stamp(m, action)
                   : "it is not the group's master any more";
    case REPL_DO_ARM:
        servers[m].tethered = action->min_replicas;
        return NULL;
    case REPL_DO_BRAKE:
        db->braked = true;
        return NULL;
    case REPL_DO_STOP:
    case REPL_DO_KILL:
        sim.disturbed |= repl_bit(m);
        servers[m].runtime.demoted |= found.role == REPL_PRIMARY;
        if (db->writer && !db->by_hand)
            copy_log(&servers[m].wrote, db->log);
        /* fall through */
    case REPL_DO_SEAL:
        point(m, REPL_NOBODY);
        return NULL;
    case REPL_DO_START_PRIMARY:
    case REPL_DO_PROMOTE:
        return promote(m, action, &found);
    case REPL_DO_FOLLOW:
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD:
        follow(m, action);
        return NULL;
    default:
        return NULL;
    }
}
