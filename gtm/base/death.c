/* SPDX-License-Identifier: Apache-2.0
 *
 * See death.h.
 */
#include "gtm/base/death.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define BOOT_ID      "/proc/sys/kernel/random/boot_id"
#define VMSTAT       "/proc/vmstat"
#define VMSTAT_BYTES 65536
#define MEMORY_KILLS "\noom_kill "
#define SIGNALS      32

/* The file; its parts are written one by one. */
struct record {
    char magic[8];
    char boot[40];
    struct look {
        int64_t at_ms;
        uint64_t memory_kills;
    } look;
    struct end {
        int64_t at_ms;
        int64_t signal;
    } end;
    int64_t stopped;
};
static const char magic[8] = "gtmrun1";

static atomic_int file = -1;
static atomic_int watched_pid; /* a forked child has the handler, but its death is its own */
static struct sigaction before[SIGNALS];
static bool found_signal;

static int64_t wall_ms(void)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void on_fatal(int signal, siginfo_t *info, void *context)
{
    int errnum = errno;
    struct end end = {.at_ms = wall_ms(), .signal = signal};
    (void)context;
    if (getpid() == watched_pid) /* glibc's pwrite is async-signal-safe */
        (void)!pwrite(file, &end, sizeof(end), offsetof(struct record, end));
    sigaction(signal, &before[signal], NULL);
    /* A fault comes again by itself, with its address, when the instruction is run once more. */
    if (info->si_code <= 0 || signal == SIGTRAP || signal == SIGSYS || signal == SIGABRT)
        raise(signal);
    errno = errnum;
}

static void catch_faults(void)
{
    static char stack[GTM_THREAD_SIGNAL_STACK_BYTES];
    struct sigaction action = {.sa_sigaction = on_fatal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    gtm_thread_faults(&action.sa_mask);
    (void)gtm_thread_signal_stack(stack, sizeof(stack));
    for (int signal = 1; signal < SIGNALS; signal++)
        if (sigismember(&action.sa_mask, signal) == 1)
            sigaction(signal, &action, &before[signal]);
}

/* Of the whole machine; 0 where the kernel does not tell. */
static uint64_t memory_kills(void)
{
    char *text = NULL;
    if (gtm_fs_read(VMSTAT, VMSTAT_BYTES, &text, NULL, NULL) != GTM_OK)
        return 0;
    const char *line = strstr(text, MEMORY_KILLS);
    uint64_t kills = line ? strtoull(line + strlen(MEMORY_KILLS), NULL, 10) : 0;
    gtm_free(text);
    return kills;
}

static struct record record_now(void)
{
    struct record record = {.look = {wall_ms(), memory_kills()}};
    char *boot = NULL;
    memcpy(record.magic, magic, sizeof(magic));
    if (gtm_fs_read(BOOT_ID, 256, &boot, NULL, NULL) == GTM_OK)
        snprintf(record.boot, sizeof(record.boot), "%s", boot);
    gtm_free(boot);
    return record;
}

static struct gtm_death read_death(int fd)
{
    struct record was, now = record_now();
    if (pread(fd, &was, sizeof(was), 0) != (ssize_t)sizeof(was) ||
        memcmp(was.magic, magic, sizeof(magic)) != 0 || was.end.signal < 0 ||
        was.end.signal >= SIGNALS)
        return (struct gtm_death){.stopped = true};
    return (struct gtm_death){
        .stopped = was.stopped != 0,
        .signal = (int)was.end.signal,
        .same_boot = now.boot[0] && !memcmp(was.boot, now.boot, sizeof(now.boot)),
        .memory_kills = (int64_t)(now.look.memory_kills - was.look.memory_kills) > 0,
        .at_ms = was.end.signal ? was.end.at_ms : was.look.at_ms};
}

int gtm_death_open(const char *path, bool inherit, struct gtm_death *ret, struct gtm_error *err)
{
    *ret = (struct gtm_death){.stopped = true};
    if (inherit)
        (void)unlink(path); /* the other one keeps what nobody will read */
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0640);
    if (fd < 0)
        return gtm_error_at(err, gtm_err_from_errno(errno), path, 0, 0, "%s", strerror(errno));
    /* A lock of the process: no child inherits it, and it ends with any death. */
    if (fcntl(fd, F_SETLK, &(struct flock){.l_type = F_WRLCK}) != 0 &&
        (errno == EAGAIN || errno == EACCES)) {
        close(fd);
        return gtm_error_at(err, GTM_EEXIST, path, 0, 0, "another process has it");
    }
    *ret = read_death(fd);
    found_signal = ret->signal != 0;
    int old = atomic_exchange(&file, fd);
    if (old >= 0)
        close(old);
    return GTM_OK;
}

int gtm_death_watch(struct gtm_error *err)
{
    struct record record = record_now();
    if (!atomic_exchange(&watched_pid, getpid()))
        catch_faults();
    errno = ENOSPC; /* of a short write */
    if (pwrite(file, &record, sizeof(record), 0) != (ssize_t)sizeof(record))
        return gtm_error_set(err, gtm_err_from_errno(errno), "no death can be noted: %s",
                             strerror(errno));
    if (found_signal) /* a power cut must not bring back a death that has been dealt with */
        (void)fdatasync(file);
    found_signal = false;
    return GTM_OK;
}

void gtm_death_look(void)
{
    if (!watched_pid)
        return;
    struct look look = {wall_ms(), memory_kills()};
    (void)!pwrite(file, &look, sizeof(look), offsetof(struct record, look));
}

void gtm_death_stop(void)
{
    const int64_t yes = 1;
    if (watched_pid)
        (void)!pwrite(file, &yes, sizeof(yes), offsetof(struct record, stopped));
}
