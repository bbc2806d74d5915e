/* SPDX-License-Identifier: Apache-2.0
 *
 * See process.h, and proc(5) for the fields.
 */
#include "replication/driver/process.h"

#include "gtm/base/fs.h"
#include "gtm/base/guard_link.h"
#include "replication/driver/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define GUARD_MS   2000u
#define STAT_BYTES 1024

enum { PARENT = 1, START_TICKS = 19 };

/* --- starting --- */

/* After fork in a process with threads: system calls only. */
[[noreturn]] static void run_child(const struct repl_start *start, pid_t parent)
{
    bool refused = *start->guard && !gtm_guard_enter(start->guard, GUARD_MS) && start->needs_guard;
    struct sigaction plain = {.sa_handler = SIG_DFL};
    sigset_t none;
    for (int number = 1; number < NSIG; number++)
        sigaction(number, &plain, NULL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (setsid() < 0 || chdir("/") != 0 || dup2(start->output, 1) < 0 ||
        dup2(start->output, 2) < 0 || dup2(open("/dev/null", O_RDONLY), 0) < 0)
        _exit(127);
    if (start->ends_with_thread && (prctl(PR_SET_PDEATHSIG, SIGTERM) != 0 || getppid() != parent))
        _exit(127);
    const char *why =
        refused ? "its watchdog did not take it: restart gtm-guard\n" : start->prepare(start->ctx);
    if (!why) {
        closefrom(3);
        execve(start->argv[0], (char *const *)start->argv, (char *const *)start->env);
        why = "its program cannot be run: install it, and let the agent run it\n";
    }
    _exit(write(2, start->fatal, strlen(start->fatal)) < 0 || write(2, why, strlen(why)) < 0 ? 127
                                                                                             : 1);
}

pid_t repl_process_start(const struct repl_start *start)
{
    sigset_t all, before; /* the agent's handlers must not run in the child */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid(), pid = fork();
    if (pid == 0)
        run_child(start, parent);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return pid;
}

bool repl_process_reap(pid_t *child, int *ret_status)
{
    if (*child <= 0 || waitpid(*child, ret_status, WNOHANG) == 0)
        return false;
    *child = 0;
    return true;
}

/* --- finding and watching --- */

const char *repl_process_read(pid_t pid, const char *name, char *out, size_t bytes)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
    return repl_file_start(path, out, bytes);
}

/* Begins with the state; "" for a process that has ended. Its name may hold any character. */
static const char *read_stat(pid_t pid, char out[STAT_BYTES])
{
    const char *end = strrchr(repl_process_read(pid, "stat", out, STAT_BYTES), ')');
    return end && end[1] && !strchr("ZX", end[2]) ? end + 2 : "";
}

char repl_process_state(pid_t pid)
{
    char text[STAT_BYTES];
    return *read_stat(pid, text);
}

uint64_t repl_process_field(pid_t pid, int index)
{
    char text[STAT_BYTES];
    const char *at = read_stat(pid, text);
    for (; *at && index > 0; at++)
        index -= *at == ' ';
    return strtoull(at, NULL, 10);
}

struct repl_process repl_process_find(pid_t pid)
{
    return (struct repl_process){pid, repl_process_field(pid, START_TICKS)};
}

bool repl_process_runs(struct repl_process process)
{
    return process.start_ticks &&
           repl_process_field(process.pid, START_TICKS) == process.start_ticks;
}

bool repl_process_is_child(pid_t pid, pid_t parent)
{
    return parent > 0 && repl_process_field(pid, PARENT) == (uint64_t)parent;
}

pid_t repl_process_each(repl_process_test *test, const void *ctx)
{
    DIR *dir = opendir("/proc");
    pid_t found = 0;
    if (!dir)
        return -1;
    for (const struct dirent *entry; (entry = readdir(dir));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0 && test(ctx, pid))
            found = pid;
    }
    closedir(dir);
    return found;
}

int repl_socket_probe(const char *path)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t len = (size_t)snprintf(to.sun_path, sizeof(to.sun_path), "%s", path);
    if (len >= sizeof(to.sun_path))
        return ENAMETOOLONG;
    if (*path == '@')
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) /* unknown, and a second server would do more harm than none */
        return 0;
    int error =
        connect(fd, (struct sockaddr *)&to, offsetof(struct sockaddr_un, sun_path) + len) == 0
            ? 0
            : errno;
    close(fd);
    return error == EAGAIN ? 0 : error;
}

/* --- signals --- */

/* Some containers forbid pidfd_open. There, a moment remains between the test and the signal. */
bool repl_process_signal(pid_t pid, int number, repl_process_test *is_target, const void *ctx)
{
    int fd = (int)syscall(SYS_pidfd_open, pid, 0), error = ESRCH;
    if (pid > 0 && is_target(ctx, pid))
        error =
            (fd < 0 ? kill(pid, number) : syscall(SYS_pidfd_send_signal, fd, number, NULL, 0)) == 0
                ? 0
                : errno;
    gtm_fs_close(fd);
    errno = error;
    return !error;
}

static bool is_of_server(const void *ctx, pid_t pid)
{
    const struct repl_process *server = ctx;
    return (pid == server->pid || repl_process_is_child(pid, server->pid)) &&
           repl_process_runs(*server);
}

static bool kill_child(const void *ctx, pid_t pid)
{
    const struct repl_process *server = ctx;
    return pid != server->pid && repl_process_signal(pid, SIGKILL, is_of_server, server);
}

/* Once it is stopped, it starts no further child, and those that it has stay its own. */
bool repl_process_kill(struct repl_process server)
{
    if (!repl_process_signal(server.pid, SIGSTOP, is_of_server, &server))
        return false;
    repl_process_each(kill_child, &server);
    return repl_process_signal(server.pid, SIGKILL, is_of_server, &server);
}
