/* SPDX-License-Identifier: Apache-2.0
 *
 * Master and replica. Every change is one command to the running process, which keeps its data.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/fs.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PAUSE_MS   10000u /* ends by itself, should the agent die */
#define DEATH_MS   5000u
#define EVICT_MS   2000u  /* until clients have heard that the writer's name has moved */
#define STALLED_MS 60000u /* a copy without progress */
#define WATCH_MS   20

unsigned rd_queue_kill_clients(struct rd *rd)
{
    rd_queue(rd, "CLIENT KILL TYPE normal");
    rd_queue(rd, "CLIENT KILL TYPE pubsub");
    return 2;
}

/* --- becoming a master --- */

static enum rd_disk disk_of(const struct rd *rd)
{
    if (strcmp(rd_setting(rd, "appendonly"), "yes") != 0)
        return RD_DISK_NONE;
    return strcmp(rd_setting(rd, "appendfsync"), "always") == 0 &&
                   strcmp(rd_setting(rd, "no-appendfsync-on-rewrite"), "no") == 0
               ? RD_DISK_ALL
               : RD_DISK_MOST;
}

struct rd_stamp rd_stamp_now(const struct rd *rd, uint32_t timeline, int64_t epoch)
{
    struct rd_stamp stamp = {.system_id = rd->call->system_id,
                             .timeline = timeline,
                             .epoch = epoch,
                             .offset = rd->info.offset,
                             .disk = disk_of(rd)};
    memcpy(stamp.replid, rd->info.replid, RD_ID_BYTES);
    if (rd->info.stamp.timeline == timeline)
        stamp.fork = rd->info.stamp.fork;
    return stamp;
}

/* It is written also when the memory is full, and before as many replicas follow as the owner asks
 * for. No client comes between these commands, so none sees the limits lifted. */
static unsigned queue_stamp(struct rd *rd, const struct rd_stamp *stamp)
{
    char text[RD_STAMP_BYTES], limit[24];
    unsigned least = rd_owners_min_replicas(rd);
    snprintf(limit, sizeof(limit), "%" PRIu64, rd->info.memory_max);
    if (rd->info.memory_max)
        rd_queue(rd, "CONFIG SET maxmemory 0");
    if (least)
        rd_queue(rd, "CONFIG SET min-replicas-to-write 0");
    rd_queue(rd, "SET %s %s", RD_EPOCH_KEY, rd_stamp_text(stamp, text));
    if (least)
        rd_queue(rd, "CONFIG SET min-replicas-to-write %u", least);
    if (rd->info.memory_max)
        rd_queue(rd, "CONFIG SET maxmemory %s", limit);
    return 1u + (rd->info.memory_max ? 2 : 0) + (least ? 2 : 0);
}

bool rd_write_stamp(struct rd *rd, const struct repl_action *action)
{
    if (rd->db.role != REPL_PRIMARY || rd->db.position.timeline != action->timeline ||
        rd->db.system_id != rd->call->system_id)
        return rd_fail(rd, GTM_ESTATE, "it is not the group's master any more");
    const struct rd_stamp stamp = rd_stamp_now(rd, action->timeline, action->epoch);
    return rd_expect_ok(rd, queue_stamp(rd, &stamp), "the epoch key");
}

bool rd_promote(struct rd *rd, const struct repl_action *action)
{
    const struct repl_database *db = &rd->db;
    bool begins = action->kind == REPL_DO_PROMOTE;
    /* It may have ended and come back since the inspection by which it was chosen. */
    if (db->role != REPL_STANDBY || db->system_id != rd->call->system_id ||
        strcmp(rd->seen_run, rd->info.run) != 0 ||
        (begins ? db->newest_timeline >= action->timeline : !db->clean))
        return rd_fail(rd, GTM_ESTATE,
                       "it was restarted since it was chosen, or does not hold what it did then");
    if (!rd_is_set_up(rd) && !rd_set_up(rd))
        return false;
    if (begins) {
        rd->saved.parent = db->position.timeline;
        rd->saved.began = db->position.lsn;
    }
    rd->saved.next = action->timeline;
    rd->evict_ms = 0;
    rd_forget_tail(rd);
    if (!rd_save_durably(rd)) {
        rd->saved.next = 0;
        return false;
    }
    /* A hand-over leaves nothing behind. */
    const struct rd_stamp last = begins && !rd->info.linked ? rd->info.stamp : (struct rd_stamp){0};
    struct rd_stamp stamp = rd_stamp_now(rd, action->timeline, action->epoch);
    memcpy(stamp.replid, "-", 2);
    /* It has no replica yet, so gtm requires none. The stream gets its name only by the
     * promotion. */
    rd_queue(rd, "CONFIG SET min-replicas-to-write %u", rd_owners_min_replicas(rd));
    rd_queue(rd, "REPLICAOF NO ONE");
    unsigned count = 2 + queue_stamp(rd, &stamp);
    rd_queue(rd, "CLIENT PAUSE %u WRITE", RD_ANSWER_MS);
    if (!rd_expect_ok(rd, count + 1, "the promotion")) {
        /* No client has written yet, so another can still take over without a loss. */
        struct gtm_error why = rd->err;
        rd_demote(rd);
        rd->err = why;
        return false;
    }
    if (!rd_read_server(rd))
        return false;
    rd_queue(rd, "CLIENT UNPAUSE");
    if (!rd_expect_ok(rd, 1, "CLIENT UNPAUSE"))
        return false;
    stamp = rd_stamp_now(rd, action->timeline, action->epoch);
    if (last.disk != RD_DISK_NONE)
        stamp.fork = rd_measure_fork(rd, &last);
    return rd_expect_ok(rd, queue_stamp(rd, &stamp), "the epoch key");
}

/* --- ceasing to be one --- */

bool rd_seal(struct rd *rd)
{
    rd_queue(rd, "REPLICAOF %s %u", RD_NOWHERE_HOST, RD_NOWHERE_PORT);
    return rd_expect_ok(rd, 1, "REPLICAOF");
}

/* Its replicas stay, and get the rest of its stream: nobody waits for their acknowledgement. */
bool rd_demote(struct rd *rd)
{
    rd->saved.demoted |= rd->db.role == REPL_PRIMARY;
    rd_save(rd);
    rd_queue(rd, "REPLICAOF %s %u", RD_NOWHERE_HOST, RD_NOWHERE_PORT);
    unsigned count = rd_queue_kill_clients(rd);
    rd_queue(rd, "CLIENT UNPAUSE");
    return rd_expect_ok(rd, count + 2, "REPLICAOF");
}

/* A replica shows nobody its backlog, so that is read first. */
static bool save_and_demote(struct rd *rd)
{
    struct gtm_buf backlog = {0};
    char path[RD_PATH_BYTES];
    if (rd->db.role == REPL_PRIMARY) {
        rd_queue(rd, "CLIENT PAUSE %u WRITE", PAUSE_MS);
        if (rd_expect_ok(rd, 1, "CLIENT PAUSE") && rd_read_server(rd))
            rd_read_backlog(rd, &backlog);
    }
    bool good = rd_demote(rd);
    if (backlog.len) {
        memcpy(rd->saved.saved_replid, rd->info.replid, RD_ID_BYTES);
        gtm_buf_fini(&rd->unsaved_backlog);
        if (gtm_fs_write_quick(rd_state_path(rd, RD_BACKLOG, path), backlog.data, backlog.len, 0600,
                               NULL) != GTM_OK) {
            unlink(path);
            rd->unsaved_backlog = backlog;
            return good;
        }
    }
    gtm_buf_fini(&backlog);
    return good;
}

bool rd_kill(struct rd *rd)
{
    if (rd_read_server(rd) && save_and_demote(rd))
        return true;
    if (!rd_is_running(rd))
        return rd->err.code == GTM_EUNREACHABLE;
    if (!rd_signal(rd, SIGKILL) && rd_is_running(rd))
        return rd_fail(rd, GTM_EDENIED,
                       "it does not answer, and its agent may not end process %u: end it, and run "
                       "the agent as its user",
                       rd->saved.pid);
    for (uint64_t until_ms = gtm_boot_ms() + DEATH_MS;
         rd_is_running(rd) && gtm_boot_ms() < until_ms;)
        poll(NULL, 0, 1);
    return !rd_is_running(rd) ||
           rd_fail(rd, GTM_ETIMEOUT, "process %u does not end: see its host's disk", rd->saved.pid);
}

/* --- following --- */

static bool await_stream(struct rd *rd, const struct repl_action *action)
{
    const struct repl_call *call = rd->call;
    uint64_t moved_ms = gtm_boot_ms(), bytes = 0;
    for (;; poll(NULL, 0, WATCH_MS)) {
        bool answers = rd_read_server(rd); /* it does not while it drops its old data */
        if (!answers && rd->err.code != GTM_ETIMEOUT)
            return false;
        if (answers && rd->info.linked && rd->db.position.timeline == action->timeline)
            return true;
        if (answers && rd_upstream_port(rd) != call->spec->members[action->member].port)
            return rd_fail(rd, GTM_ESTATE, "it was restarted, or sent elsewhere, during its copy");
        if (rd->info.synced_bytes != bytes || (answers && rd->info.loading))
            moved_ms = gtm_boot_ms();
        bytes = rd->info.synced_bytes;
        if (call->percent)
            atomic_store(call->percent,
                         rd->info.sync_percent < 100 ? (unsigned)rd->info.sync_percent : 99);
        if (repl_is_cancelled(call) || gtm_boot_ms() - moved_ms > STALLED_MS)
            return rd_seal(rd) && rd_fail(rd, GTM_ETIMEOUT,
                                          "its copy of %s has not come: the logs of both say why",
                                          repl_member_name(call->spec, action->member));
    }
}

/* Redis itself decides whether it can go on from where it is, or needs a whole copy. */
bool rd_follow(struct rd *rd, const struct repl_action *action)
{
    bool whole = action->kind == REPL_DO_REBUILD && !rd_is_renamed(&rd->saved, &rd->info);
    if (rd->db.system_id && rd->db.system_id != rd->call->system_id)
        return rd_fail(rd, GTM_ESTATE, "it holds other data than the group's, which is left alone");
    rd_await_tls(rd, action->member);
    if (!rd_set_up(rd))
        return false;
    if (rd->saved.wrote) {
        if (!rd_keep_tail(rd, action))
            return false;
        rd->evict_ms = gtm_boot_ms() + EVICT_MS;
    }
    rd->saved.wrote = rd->saved.ended = false;
    rd_save(rd);
    if (whole) /* a stream with a new name cannot be continued */
        rd_queue(rd, "REPLICAOF NO ONE");
    return rd_expect_ok(rd, rd_queue_follow(rd, action->member) + whole, "REPLICAOF") &&
           (action->kind == REPL_DO_FOLLOW || await_stream(rd, action));
}
