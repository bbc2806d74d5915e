/* SPDX-License-Identifier: Apache-2.0
 *
 * The kill. Two processes watch the deadline and each other; neither watcher touches a disk, a log
 * or a client.
 */
#include "replication/guard/guard_int.h"

#include <poll.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define TICK_NS 50000000

uint64_t guard_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* Whether nothing was left. */
static bool kill_server(const struct guard *g)
{
    return g->is_pid_one ? guard_kill_each(g) : guard_kill_cgroups(g);
}

static void *watch_deadline(void *arg)
{
    struct guard *g = arg;
    const struct itimerspec tick = {{0, TICK_NS}, {0, TICK_NS}};
    int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    struct pollfd fds[] = {{.fd = g->twin_fd, .events = POLLIN}, {.fd = timer, .events = POLLIN}};
    while (!fds[0].revents && timerfd_settime(timer, 0, &tick, NULL) == 0) {
        uint64_t until_ms = g->shared->until_ms;
        if (until_ms && until_ms <= guard_now_ns() / 1000000u &&
            atomic_compare_exchange_strong(&g->shared->until_ms, &until_ms, GUARD_PASSED))
            kill_server(g);
        poll(fds, 2, -1);
    }
    shutdown(g->twin_fd, SHUT_RDWR); /* no deadline is confirmed from here on */
    while (g->shared->until_ms && !kill_server(g))
        poll(NULL, 0, 5);
    _exit(1);
}

const char *guard_start_watchers(struct guard *g)
{
    int ends[2];
    pthread_t thread;
    g->shared =
        mmap(NULL, sizeof(*g->shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (g->shared == MAP_FAILED || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return guard_error("start", "raise its limits");
    g->shared->until_ms = g->armed ? GUARD_PASSED : 0;
    pid_t pid = g->is_pid_one ? 1 : fork();
    if (pid < 0)
        return guard_error("fork", "raise its limits");
    g->twin_fd = ends[pid == 0];
    if (!g->is_pid_one) /* its twin is the kernel, which ends the container with it */
        close(ends[pid != 0]);
    mlockall(MCL_CURRENT); /* where allowed: its code must not wait for a disk */
    if (pid == 0) {
        /* A signal by name or process group must not reach both. */
        setsid();
        prctl(PR_SET_NAME, "gtm-deadline");
        watch_deadline(g);
    }
    return pthread_create(&thread, NULL, watch_deadline, g) ? "no thread starts: raise its limits"
                                                            : NULL;
}

const char *guard_set_deadline(struct guard *g, uint64_t until_ms)
{
    uint64_t before = g->shared->until_ms;
    do {
        while (before == GUARD_PASSED && !kill_server(g))
            poll(NULL, 0, 5);
    } while (!atomic_compare_exchange_strong(&g->shared->until_ms, &before, until_ms));
    return poll(&(struct pollfd){.fd = g->twin_fd, .events = POLLIN}, 1, 0)
               ? "the watchdog is ending: start it again"
               : NULL;
}
