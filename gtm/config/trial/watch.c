/* SPDX-License-Identifier: Apache-2.0
 *
 * One child under its limits. They are kept from outside, by what /proc says of it: they grow with
 * what it reads, which no resource limit can, and sanitizers need all of the address space.
 */
#include "gtm/base/fs.h"
#include "gtm/base/spawn.h"
#include "gtm/config/trial/trial_int.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <unistd.h>

#define MIB             (UINT64_C(1) << 20)
#define TIME_MS         5000
#define TIME_MS_PER_MIB 2000
#define TIME_OWN_LOADS  4
#define MEMORY_BYTES    (512 * MIB)
#define MEMORY_PER_BYTE 64
#define WALL_TIMES      30 /* of the processor time: a busy host is no reason to refuse */
#define LOOK_MS         10
#define STEP_MS_MAX     500 /* of a longer pause this process was stopped itself */
#define PIECE_BYTES     16384
#define PIECES          ((size_t)2 * GTM__PARTS)
#define SHARED_WAIT_MS  250 /* for its turn */
#define SHARED_IDLE_MS  1000
#define SHARED_BYTES    (16 * MIB) /* of orders, after which what they left behind is given back */

#ifdef GTM_CHECK_ANSWERS /* sanitizers, or no optimisation */
#define SLOW_TIMES  8
#define LARGE_TIMES 4
#else
#define SLOW_TIMES  1
#define LARGE_TIMES 1
#endif

struct watch {
    struct gtm__run *run;
    struct gtm_spawned child;
    bool shared; /* the child lives on */
    const struct gtm__bytes *parts;
    struct gtm__limits limits;
    size_t piece; /* being written: a part's length, then its data */
    uint64_t written;
    uint64_t looked_ms, wall_ms, asleep_ms, cpu_ms;
    char said[200]; /* the start of standard error */
    char what[120]; /* the limit that it met */
};

static uint64_t time_limit_ms(const struct watch *w)
{
    if (w->limits.time_ms)
        return w->limits.time_ms;
    return SLOW_TIMES * (TIME_MS + w->run->heard.work_bytes * TIME_MS_PER_MIB / MIB) +
           TIME_OWN_LOADS * gtm__load_cpu_ns() / 1000000;
}

static uint64_t memory_limit_bytes(const struct watch *w)
{
    struct rusage own = {0};
    if (w->limits.memory_mb)
        return w->limits.memory_mb * MIB;
    (void)getrusage(RUSAGE_SELF, &own);
    return LARGE_TIMES * (MEMORY_BYTES + w->run->heard.work_bytes * MEMORY_PER_BYTE) +
           (uint64_t)own.ru_maxrss * 1024;
}

/* --- its pipes --- */

static void close_fd(int *fd)
{
    *fd = gtm_fs_close(*fd);
}

static struct iovec piece_at(const struct watch *w, size_t piece)
{
    const struct gtm__bytes *part = &w->parts[piece / 2];
    const char *data = piece % 2 ? part->data : (const void *)&part->len;
    uint64_t done = piece == w->piece ? w->written : 0;
    return (struct iovec){(void *)((uintptr_t)data + done),
                          (piece % 2 ? part->len : sizeof(part->len)) - done};
}

static void feed(struct watch *w)
{
    struct iovec rest[PIECES];
    size_t count = PIECES - w->piece;
    if (w->child.in < 0 || count == 0)
        return;
    for (size_t i = 0; i < count; i++)
        rest[i] = piece_at(w, w->piece + i);
    ssize_t n = writev(w->child.in, rest, (int)count);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    size_t left = n < 0 ? 0 : (size_t)n;
    for (size_t i = 0; i < count && left >= rest[i].iov_len; i++) {
        left -= rest[i].iov_len;
        w->piece++;
        w->written = 0;
    }
    w->written += left;
    if (n < 0 || (w->piece == PIECES && !w->shared))
        close_fd(&w->child.in);
}

/* False: there is nothing more for now. */
static bool drain(struct watch *w, int *fd)
{
    char piece[PIECE_BYTES];
    ssize_t n = *fd < 0 ? 0 : read(*fd, piece, sizeof(piece));
    size_t has = strlen(w->said);
    if (n > 0 && fd == &w->child.out)
        gtm__heard_add(&w->run->heard, piece, (size_t)n);
    else if (n > 0)
        snprintf(w->said + has, sizeof(w->said) - has, "%.*s", (int)n, piece);
    else if (n == 0 || (errno != EAGAIN && errno != EINTR))
        close_fd(fd);
    return n > 0;
}

/* --- its limits --- */

struct usage {
    bool asleep;
    uint64_t cpu_ms, memory_bytes;
};

/* proc(5). Zeros when it cannot be read: then only the time of day limits it. */
static struct usage usage_of(int pid)
{
    enum { STATE = 3, UTIME = 14, STIME = 15, RSS = 24 };
    struct usage usage = {.asleep = false};
    char path[48], text[1024];
    snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);
    close_fd(&fd);
    text[n > 0 ? n : 0] = '\0';
    const char *at = strrchr(text, ')');
    for (int field = STATE; at && field <= RSS && (at = strchr(at, ' ')) != NULL; field++) {
        uint64_t value = strtoull(++at, NULL, 10);
        if (field == STATE)
            usage.asleep = *at == 'S' || *at == 'T';
        if (field == UTIME || field == STIME)
            usage.cpu_ms += value * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);
        if (field == RSS)
            usage.memory_bytes = value * (uint64_t)sysconf(_SC_PAGESIZE);
    }
    return usage;
}

/* GTM__PASSED: it may go on. */
static enum gtm__outcome look(struct watch *w, uint64_t now_ms)
{
    struct usage usage = usage_of(w->child.pid);
    uint64_t step_ms = now_ms - w->looked_ms < STEP_MS_MAX ? now_ms - w->looked_ms : STEP_MS_MAX;
    uint64_t time_ms = time_limit_ms(w), memory_bytes = memory_limit_bytes(w);
    w->looked_ms = now_ms;
    w->wall_ms += step_ms;
    w->asleep_ms = usage.asleep && usage.cpu_ms == w->cpu_ms ? w->asleep_ms + step_ms : 0;
    w->cpu_ms = usage.cpu_ms;
    if (usage.memory_bytes > w->run->memory_bytes)
        w->run->memory_bytes = usage.memory_bytes;
    if (usage.memory_bytes > memory_bytes) {
        snprintf(w->what, sizeof(w->what), "took more than %llu MB of memory",
                 (unsigned long long)(memory_bytes / MIB));
        return GTM__MEMORY;
    }
    if (usage.cpu_ms > time_ms)
        snprintf(w->what, sizeof(w->what), "took more than %.0f s of processor time",
                 (double)time_ms / 1000);
    else if (w->asleep_ms > time_ms)
        snprintf(w->what, sizeof(w->what), "hung for %.0f s", (double)time_ms / 1000);
    else if ((w->run->by_chance = w->wall_ms > WALL_TIMES * time_ms))
        snprintf(w->what, sizeof(w->what), "did not end within %.0f s", (double)w->wall_ms / 1000);
    return w->what[0] ? GTM__TIME : GTM__PASSED;
}

static enum gtm__outcome attend(struct watch *w)
{
    const struct gtm_clock *clock = gtm_clock_system();
    enum gtm__outcome outcome = GTM__PASSED;
    w->looked_ms = gtm_mono_ms(clock);
    feed(w);
    for (bool gone = false;
         !gone && !outcome && !gtm__stopping() && !(w->shared && w->run->heard.ended);) {
        struct pollfd fds[] = {{.fd = w->child.pidfd, .events = POLLIN},
                               {.fd = w->piece < PIECES ? w->child.in : -1, .events = POLLOUT},
                               {.fd = w->child.out, .events = POLLIN},
                               {.fd = w->child.err, .events = POLLIN}};
        gone = poll(fds, 4, LOOK_MS) > 0 && fds[0].revents;
        size_t piece = w->piece, heard = w->run->heard.bytes;
        uint64_t written = w->written;
        feed(w);
        while (drain(w, &w->child.out) && gone)
            continue;
        if (gone || fds[3].revents)
            (void)drain(w, &w->child.err);
        if (piece != w->piece || written != w->written || heard != w->run->heard.bytes)
            w->asleep_ms = 0; /* it has waited for us */
        if (!gone && gtm_mono_ms(clock) - w->looked_ms >= LOOK_MS)
            outcome = look(w, gtm_mono_ms(clock));
    }
    return outcome;
}

/* --- in words --- */

static enum gtm__outcome judge(struct watch *w, int status)
{
    const struct gtm__heard *heard = &w->run->heard;
    const char *said = w->said + strspn(w->said, "\n= "), *name = sigabbrev_np(-status);
    char how[32];
    if (heard->ended && heard->broken[0]) {
        snprintf(w->what, sizeof(w->what), "%.100s", heard->broken);
        return GTM__BROKEN;
    }
    if (heard->ended && status == 0)
        return GTM__PASSED;
    if (status == -SIGKILL) {
        w->run->by_chance = true;
        snprintf(w->what, sizeof(w->what), "was killed (SIGKILL), as when the host lacks memory,");
        return GTM__MEMORY;
    }
    if (status == -SIGTERM || status == -SIGINT) {
        w->run->by_chance = true;
        snprintf(w->what, sizeof(w->what), "was ended from outside (SIG%s)", name);
        return GTM__BROKEN;
    }
    if (status < 0)
        snprintf(how, sizeof(how), "SIG%s", name ? name : "NAL");
    else
        snprintf(how, sizeof(how), "status %d", status);
    int len = (int)strcspn(said, "\n");
    snprintf(w->what, sizeof(w->what), "crashed (%s%s%.*s)", how, len ? ": " : "",
             len < 70 ? len : 70, said);
    return GTM__CRASHED;
}

static void blame(const struct watch *w, const char *name)
{
    static const char bug[] = "undo the change, and report this bug of gtmd with the file";
    static const char *const next[GTM__OUTCOMES] = {
        [GTM__CRASHED] = bug,
        [GTM__BROKEN] = bug,
        [GTM__TIME] = "undo the change, or raise trial.time in the node file",
        [GTM__MEMORY] = "undo the change, or raise trial.memory_mb in the node file"};
    struct gtm__run *run = w->run;
    const char *again =
        run->outcome == GTM__BROKEN ? "try again" : "try again when the host has free resources";
    struct gtm_json *q = gtm_json_object();
    char phase[200];
    if (run->heard.question) {
        gtm_question_add(q, run->heard.question);
        snprintf(phase, sizeof(phase), "answering %.100s %s for %s", gtm_json_str(q, "name", "?"),
                 gtm_json_str(q, "type", "?"), gtm_json_str(q, "client", "?"));
    } else {
        snprintf(phase, sizeof(phase), "%s", run->heard.phase[0] ? run->heard.phase : "starting");
    }
    gtm_json_free(q);
    gtm_error_at(&run->why, GTM_EPARSE, run->heard.file ? run->heard.file : name, 0, 0,
                 "validation in a child process %s while %s, so the change is not loaded; %s",
                 w->what, phase, run->by_chance ? again : next[run->outcome]);
}

/* --- a child of its own --- */

/* 0 or an errno. */
static int start(struct gtm_spawned *ret)
{
    char program[] = "gtmd", option[] = GTM_TRIAL_OPTION, *argv[] = {program, option, NULL};
    return gtm_spawn(gtm__program(), argv, environ, true, ret);
}

/* Returns as gtm_spawn_reap. */
static int end(struct gtm_spawned *child)
{
    int status = gtm_spawn_reap(child->pid);
    child->pid = -1;
    close_fd(&child->pidfd);
    close_fd(&child->in);
    close_fd(&child->out);
    close_fd(&child->err);
    return status;
}

static void run_child(struct watch *w, const char *name)
{
    struct gtm__run *run = w->run;
    int errnum = start(&w->child);
    if (errnum) {
        run->outcome = GTM__UNTRIED;
        gtm_error_set(&run->why, GTM_EDENIED, "no child process can be started: %s",
                      strerror(errnum));
        return;
    }
    run->outcome = attend(w);
    int status = end(&w->child);
    if (!run->outcome)
        run->outcome = judge(w, status);
    if (gtm__stopping() || run->heard.nomem) {
        run->outcome = GTM__BROKEN;
        run->by_chance = true;
        run->heard.spare = false;
        gtm_error_at(&run->why, GTM_EPARSE, name, 0, 0, "it could not be tried: %s",
                     run->heard.nomem ? "out of memory" : "gtmd is stopping");
    } else if (!run->heard.begun) { /* it has seen nothing of the text: a library is gone, say */
        run->outcome = GTM__UNTRIED;
        gtm_error_set(&run->why, GTM_EDENIED, "a child process %s before it began",
                      w->what[0] ? w->what : "ended");
    } else if (run->heard.untried) {
        run->outcome = GTM__UNTRIED;
        gtm_error_set(&run->why, GTM_EPARSE,
                      "a child process cannot load the active configuration");
    } else if (run->outcome) {
        blame(w, name);
    }
}

void gtm__run(const struct gtm__bytes parts[GTM__PARTS], struct gtm__limits limits,
              const char *name, struct gtm__run *ret)
{
    struct watch w = {.run = ret, .parts = parts, .limits = limits};
    uint64_t began_ns = gtm_mono_ns(gtm_clock_system());
    *ret = (struct gtm__run){.outcome = GTM__UNTRIED};
    if (!gtm__program())
        return;
    run_child(&w, name);
    gtm__count(ret, gtm_mono_ns(gtm_clock_system()) - began_ns);
}

/* --- the shared child --- */

static struct {
    pthread_mutex_t lock;     /* held for a whole order */
    struct gtm_spawned child; /* pid -1: there is none */
    uint64_t bytes, used_ms;
} shared = {.lock = PTHREAD_MUTEX_INITIALIZER, .child = {.pid = -1}};

/* By the time of day, since ThreadSanitizer does not know the call for a monotonic clock. A clock
 * that is set costs a child of its own, or a wait for the end of one order. */
static bool lock_shared(void)
{
    int64_t until_ms = gtm_wall_ms(gtm_clock_system()) + SHARED_WAIT_MS;
    const struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    return pthread_mutex_timedlock(&shared.lock, &until) == 0;
}

bool gtm__run_shared(const struct gtm__bytes parts[GTM__PARTS], struct gtm__limits limits,
                     struct gtm__run *ret)
{
    struct watch w = {.run = ret, .parts = parts, .limits = limits, .shared = true};
    *ret = (struct gtm__run){.outcome = GTM__PASSED};
    if (!lock_shared())
        return false;
    uint64_t began_ns = gtm_mono_ns(gtm_clock_system());
    if (shared.child.pid < 0)
        shared.bytes = 0;
    bool passed = shared.child.pid >= 0 || start(&shared.child) == 0;
    w.child = shared.child;
    passed = passed && attend(&w) == GTM__PASSED && ret->heard.ended && !ret->heard.broken[0];
    shared.child = w.child;
    shared.bytes += parts[GTM__PART_ORDER].len + parts[GTM__PART_TEXT].len;
    shared.used_ms = gtm_mono_ms(gtm_clock_system());
    if (shared.child.pid >= 0 && (!passed || shared.bytes > SHARED_BYTES))
        (void)end(&shared.child);
    pthread_mutex_unlock(&shared.lock);
    if (passed)
        gtm__count(ret, gtm_mono_ns(gtm_clock_system()) - began_ns);
    else
        gtm__heard_fini(&ret->heard);
    return passed;
}

void gtm_trial_end_shared(bool now)
{
    if (pthread_mutex_trylock(&shared.lock) != 0)
        return;
    if (shared.child.pid >= 0 &&
        (now || gtm_mono_ms(gtm_clock_system()) - shared.used_ms >= SHARED_IDLE_MS))
        (void)end(&shared.child);
    pthread_mutex_unlock(&shared.lock);
}
