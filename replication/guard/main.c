/* SPDX-License-Identifier: Apache-2.0
 *
 * The command line, start and main loop of gtm-guard(8). See guard_int.h.
 */
#include "replication/guard/guard_int.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#define TICK_MS    250
#define QUIET_NS   1500000000u /* until then, the agent's requests call guard_contain_server */
#define LOCK_TRIES 100         /* the twin of the guard before may still be ending */
#define KILL_TRIES 1000

static const char *open_state(struct guard *g, const char *user, const char *folder)
{
    const struct passwd *owner = getpwnam(user);
    int count = GUARD_GROUPS_MAX;
    if (!owner || !owner->pw_uid)
        return "USER is unknown, or root: name the database's owner";
    g->owner = owner->pw_uid;
    g->owners_group = owner->pw_gid;
    if (g->command && getgrouplist(user, g->owners_group, g->groups, &count) < 0)
        return "USER is in too many groups: take it out of some";
    if (g->command && setenv("HOME", owner->pw_dir, 1) != 0) /* libpq fails on root's */
        return guard_error("start", "raise its limits");
    g->groups_count = (size_t)count;
    g->state_fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (g->state_fd < 0)
        return guard_error("open FOLDER", "make one for each watchdog");
    return NULL;
}

static void read_armed_file(struct guard *g)
{
    g->armed = guard_read(g->state_fd, "armed", g->data, sizeof(g->data)) || errno != ENOENT;
}

/* For when both processes of a guard were killed at once. */
static const char *kill_if_armed(struct guard *g)
{
    read_armed_file(g);
    for (int tries = 0; g->armed && !guard_kill_each(g); tries++) {
        if (tries == KILL_TRIES)
            return "the server does not die, or cannot be inspected: run this as root";
        poll(NULL, 0, 5);
    }
    return NULL;
}

static void read_signals(struct guard *g, int fd)
{
    struct signalfd_siginfo info;
    while (read(fd, &info, sizeof(info)) == sizeof(info)) {
        if (g->stopping || (info.ssi_signo != SIGTERM && info.ssi_signo != SIGINT))
            continue;
        g->stopping = true;
        if (!g->command && g->shared->until_ms > GUARD_PASSED)
            fputs("gtm-guard: it stops when the agent has told etcd, or the write lease ends\n",
                  stderr);
    }
}

static void run_loop(struct guard *g, int listener, int signals)
{
    struct pollfd fds[] = {{.fd = listener, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    bool had_passed = false;
    for (uint64_t contained_ns = 0; guard_supervise(g);) {
        uint64_t until_ms = g->shared->until_ms, now_ns = guard_now_ns();
        if (until_ms == GUARD_PASSED && !had_passed)
            fputs("gtm-guard: the write lease has ended: the server is killed, and kept down until "
                  "its agent has another\n",
                  stderr);
        had_passed = until_ms == GUARD_PASSED;
        if (g->stopping && !g->command && until_ms <= GUARD_PASSED)
            return; /* the twin finishes a kill */
        if (until_ms && now_ns - g->request_ns > QUIET_NS &&
            now_ns - contained_ns > (had_passed ? 0 : QUIET_NS)) {
            guard_contain_server(g, false); /* for a server started by hand */
            contained_ns = now_ns;
        }
        bool ticks = guard_poll_watch(g) || until_ms || g->stopping;
        poll(fds, 2, ticks || (g->command && !g->child) ? TICK_MS : -1);
        read_signals(g, signals);
        int client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (client >= 0)
            guard_serve(g, client);
    }
}

static const char *run_guard(struct guard *g, const char *path)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGCHLD, SIGPIPE};
    char self[4] = "";
    sigset_t set;
    int listener;
    g->is_pid_one = getpid() == 1;
    if (g->is_pid_one && (readlink("/proc/self", self, sizeof(self)) != 1 || *self != '1'))
        return "/proc is not this container's: mount its own";
    if (g->command && !g->is_pid_one)
        return "only process 1 of a container takes a COMMAND: make the watchdog that, or start "
               "the agent beside it";
    for (int tries = 0; flock(g->state_fd, LOCK_EX | LOCK_NB) != 0; tries++) {
        if (tries == LOCK_TRIES)
            return guard_error("lock FOLDER", "make one for each watchdog");
        poll(NULL, 0, 10);
    }
    read_armed_file(g);
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        sigaddset(&set, numbers[i]);
    sigprocmask(SIG_BLOCK, &set, NULL); /* the twin never takes them */
    int signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    const char *error = signals < 0 ? guard_error("start", "raise its limits") : NULL;
    error = error || g->is_pid_one ? error : guard_open_cgroup(g);
    error = error ? error : guard_start_watchers(g);
    error = error ? error : guard_listen(g, path, &listener);
    if (!error)
        run_loop(g, listener, signals);
    return error;
}

int main(int argc, char **argv)
{
    static struct guard guard;
    bool kills = argc == 4 && strcmp(argv[1], "--kill") == 0;
    if (argc < 4 || (!kills && argv[1][0] == '-')) {
        fputs("usage: gtm-guard USER SOCKET FOLDER [COMMAND...]\n"
              "       gtm-guard --kill USER FOLDER\n",
              stderr);
        return 2;
    }
    guard.command = argc > 4 ? argv + 4 : NULL;
    const char *error = open_state(&guard, argv[kills ? 2 : 1], argv[3]);
    error = error ? error : kills ? kill_if_armed(&guard) : run_guard(&guard, argv[2]);
    if (error)
        fprintf(stderr, "gtm-guard: %s\n", error);
    return error ? 1 : guard.exit_code;
}
