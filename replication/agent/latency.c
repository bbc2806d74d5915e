/* SPDX-License-Identifier: Apache-2.0
 *
 * Times a member's disk and its stream at least once a second, on a thread of their own, for
 * replication/core/checks/slow.h. The disk is timed by rewriting one block of a file without a
 * name: no backup sees that, no crash leaves it behind, and a standby's figure compares with the
 * primary's.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/agent/link.h"
#include "replication/core/checks/slow.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROUND_MS      1000u
#define FAST_ROUND_MS 250u  /* a round of a primary that a slow disk would move */
#define LOAD_MS       2500u /* each sample of the load walks through /proc */
#define FORGET_MS     30000u
#define RESTART_MS    180000u    /* a disk stays known as slow while a move restarts its server */
#define DISK_LOAD     (2u << 20) /* fewer bytes a second saturate no healthy disk */
#define NETWORK_LOAD  (1u << 18)

struct agent__latency {
    struct gtm_timer *timer;
    struct agent__worker *worker;
    struct repl_log_folders folders; /* as its server last answered */
    struct repl_window flush, commit, link, store;
    struct repl_throughput load;
    bool loaded;
    bool may_move; /* it is the primary, and gtm moves a slow one */
    int64_t epoch;
    uint32_t limit_ms;
    uint64_t wrote_ms; /* when a client was last seen writing */

    uint64_t began_ms; /* while this is not 0, the rest is the worker's */
    struct repl_log_folders probed;
    struct repl_process server;
    struct repl_member primary;
    bool reopens, follows, samples_load, linked;
    int fds[REPL_LOG_FOLDERS];
    dev_t disk;
    int64_t flush_ms; /* -1 = unknown */
    uint64_t io_bytes;
    struct agent__link stream;
};

/* --- the worker's thread --- */

/* A clock that stands still while this thread waits for a processor. */
static int64_t scheduled_ms(void)
{
    char text[96];
    const char *waited = strchr(repl_process_read(gettid(), "schedstat", text, sizeof(text)), ' ');
    return (int64_t)gtm_boot_ms() - (waited ? strtoll(waited, NULL, 10) / 1000000 : 0);
}

static void close_files(struct agent__latency *l)
{
    for (int i = 0; i < REPL_LOG_FOLDERS; i++)
        l->fds[i] = gtm_fs_close(l->fds[i]);
}

static void measure_latency(void *arg)
{
    struct agent__latency *l = ((struct agent__member *)arg)->latency;
    const uint64_t block[512] = {l->began_ms}; /* some file systems skip an unchanged block */
    /* An open file would keep the volume of a stopped server from being unmounted. */
    bool stopped = l->server.start_ticks && !repl_process_runs(l->server);
    if (l->reopens || stopped)
        close_files(l);
    l->linked = l->follows && agent__link_sample(&l->stream, &l->primary);
    l->flush_ms = -1;
    for (int i = 0; i < REPL_LOG_FOLDERS && !stopped; i++) {
        struct stat folder;
        if (stat(l->probed.paths[i], &folder) != 0 ||
            (l->flush_ms >= 0 && folder.st_dev == l->disk))
            continue;
        if (l->fds[i] < 0)
            l->fds[i] = open(l->probed.paths[i], O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
        int64_t began_ms = scheduled_ms();
        if (l->fds[i] < 0 || pwrite(l->fds[i], block, sizeof(block), 0) < 0 ||
            fdatasync(l->fds[i]) != 0)
            continue;
        int64_t ms = scheduled_ms() - began_ms;
        ms = ms > 0 ? ms : 0;
        l->flush_ms = ms > l->flush_ms ? ms : l->flush_ms;
        l->disk = folder.st_dev;
    }
    if (l->samples_load)
        l->io_bytes = repl_process_io_bytes(l->server.pid, l->disk);
}

/* --- the loop's thread --- */

static void on_measured(void *arg)
{
    struct agent__member *m = arg;
    struct agent__latency *l = m->latency;
    uint64_t now_ms = agent__now_ms(m), took_ms = now_ms - l->began_ms;
    l->began_ms = 0;
    uint64_t round_ms = l->may_move ? FAST_ROUND_MS : ROUND_MS;
    gtm_timer_start(l->timer, took_ms < round_ms ? round_ms - took_ms : 0);
    if (l->flush_ms >= 0)
        repl_window_add(&l->flush, (uint64_t)l->flush_ms, now_ms);
    else if (now_ms - l->flush.second * 1000 > (m->job.call.changing ? RESTART_MS : REPL_FRESH_MS))
        l->flush = (struct repl_window){0};
    if (l->linked && l->stream.silent_ms <= REPL_STALL_MS)
        repl_window_add(&l->link, l->stream.delay_ms, now_ms);
    else if (now_ms - l->link.second * 1000 > FORGET_MS)
        l->link = (struct repl_window){0};
    if (l->samples_load)
        l->loaded = repl_throughput_note(&l->load, l->io_bytes, l->flush_ms >= l->limit_ms,
                                         DISK_LOAD, now_ms);
    else if (l->linked)
        l->loaded = repl_throughput_note(&l->load, l->stream.bytes,
                                         l->stream.delay_ms >= repl_link_limit_ms(l->limit_ms),
                                         NETWORK_LOAD, now_ms);
}

static void on_round(void *arg)
{
    struct agent__member *m = arg;
    struct agent__latency *l = m->latency;
    struct repl_group group;
    int me = agent__admit(m, &group, NULL);
    const struct repl_own *own = me < 0 || group.trial ? &repl_own_none : group.view.own;
    bool active = own->epoch && own->state == REPL_ACTIVE;
    if (!own->epoch) /* a dry run writes nothing */
        l->folders = (struct repl_log_folders){0};
    l->reopens = l->server.pid != m->hang.server.pid ||
                 memcmp(&l->probed, &l->folders, sizeof(l->probed)) != 0;
    if (l->reopens || l->epoch != own->epoch) {
        l->link = l->commit = (struct repl_window){0};
        l->load = (struct repl_throughput){0};
        l->stream = (struct agent__link){0};
    }
    l->epoch = own->epoch;
    l->probed = l->folders;
    l->server = m->hang.server;
    l->began_ms = agent__now_ms(m);
    l->follows = active && own->member != me && group.view.spec->acks;
    if (active) {
        l->may_move = own->member == me && repl_moves_when_slow(group.view.spec);
        l->limit_ms = repl_slow_ms(group.view.spec);
        l->primary = group.view.spec->members[own->member];
    }
    l->samples_load =
        active && l->may_move &&
        (l->began_ms - l->load.at_ms >= LOAD_MS || l->flush.latest_ms[0] >= l->limit_ms);
    agent__worker_run(l->worker);
}

void agent__latency_inspected(struct agent__member *m)
{
    struct agent__latency *l = m->latency;
    if (m->job.db.role != REPL_UNKNOWN) /* a server on a slow disk often does not answer in time */
        l->folders = m->job.findings.log_folders;
    if (m->job.findings.commit_ms > REPL_IDLE_COMMIT_MS)
        l->wrote_ms = m->inspected_ms;
    if (m->job.findings.commit_ms && l->folders.paths[0][0])
        repl_window_add(&l->commit, m->job.findings.commit_ms, m->inspected_ms);
    else if (m->inspected_ms - l->commit.second * 1000 > FORGET_MS)
        l->commit = (struct repl_window){0};
}

void agent__latency_reported(struct agent__member *m, uint64_t took_ms)
{
    uint32_t usual_ms = m->reporter.commit_ms;
    repl_window_add(&m->latency->store, took_ms > usual_ms ? took_ms - usual_ms : 0,
                    agent__now_ms(m));
}

struct repl_latency agent__latency(const struct agent__member *m)
{
    const struct agent__latency *l = m->latency;
    struct repl_latency ret = {.flush = repl_window_timing(&l->flush)};
    /* Until it is measured, as just after a promotion, the load is a suspect. */
    ret.loaded = l->loaded || agent__now_ms(m) - l->load.at_ms > FORGET_MS;
    uint64_t pending_ms = l->began_ms ? agent__now_ms(m) - l->began_ms : 0;
    if (ret.flush.last_ms && pending_ms > ROUND_MS) /* a disk that hangs must not look fast */
        ret.flush.high_ms = pending_ms < UINT32_MAX ? (uint32_t)pending_ms : UINT32_MAX;
    if (l->may_move && ret.flush.median_ms < l->limit_ms) {
        uint32_t severe_ms = repl_window_severe_ms(&l->flush, l->limit_ms, pending_ms);
        ret.flush.median_ms = severe_ms ? severe_ms : ret.flush.median_ms;
    }
    if (l->epoch != m->runtime.saved.epoch) /* the rest is about another primary */
        return ret;
    ret.commit = repl_window_timing(&l->commit);
    if (ret.commit.last_ms == REPL_IDLE_COMMIT_MS && m->inspected_ms - l->wrote_ms < FORGET_MS)
        ret.commit.last_ms = 0; /* a pause between writes is not idleness */
    ret.link = repl_window_timing(&l->link);
    ret.store = repl_window_timing(&l->store);
    return ret;
}

bool agent__latency_start(struct agent__member *m)
{
    struct agent__latency *l = m->latency = gtm_calloc(1, sizeof(*l));
    if (!l)
        return false;
    memset(l->fds, -1, sizeof(l->fds));
    l->timer = agent__timer_start(m->agent, on_round, m, ROUND_MS);
    l->worker = agent__worker_new(m->agent->opts.loop, measure_latency, on_measured, m);
    return l->timer && l->worker;
}

bool agent__latency_end(struct agent__member *m, unsigned wait_ms)
{
    if (!m->latency)
        return true;
    if (!agent__worker_free(m->latency->worker, wait_ms))
        return false;
    close_files(m->latency);
    gtm_timer_free(m->latency->timer);
    gtm_free(m->latency);
    m->latency = NULL;
    return true;
}
