/* SPDX-License-Identifier: Apache-2.0
 *
 * See init.h.
 */
#include "gtm/daemon/init.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define SERVES   (-1)
#define UNTOLD   1 /* the exit code when it cannot be known */
#define SIGNALED 128

/* All that goes over the line; it stays so in all versions. */
struct word {
    int32_t pid;
    int32_t exit_code; /* or SERVES */
};

/* --- the gtmd that serves --- */

static int line = -1; /* a process has one process 1 */

static void say(int exit_code)
{
    struct word word = {getpid(), exit_code};
    if (line >= 0)
        (void)!send(line, &word, sizeof(word), MSG_NOSIGNAL | MSG_DONTWAIT);
}

int gtmd_init_line(void)
{
    return line;
}

void gtmd_init_took_over(int fd)
{
    if (line >= 0) { /* it has a container of its own */
        close(fd);
        return;
    }
    line = fd;
    say(SERVES);
}

void gtmd_init_ends(int exit_code)
{
    say(exit_code);
}

/* --- process 1 --- */

struct init {
    int line, signals;
    pid_t serving;
    bool reaped; /* its number may be another's by now */
    int exit_code;
    int stop; /* the last signal that asked for the end, or 0 */
};

static void note_end(struct init *init, int status)
{
    init->reaped = true;
    init->exit_code = WIFSIGNALED(status) ? SIGNALED + WTERMSIG(status) : WEXITSTATUS(status);
}

/* False: nobody holds the line. */
static bool hear(struct init *init)
{
    struct word word;
    ssize_t n;
    while ((n = recv(init->line, &word, sizeof(word), MSG_DONTWAIT)) > 0) {
        if (n != sizeof(word) || word.pid <= 1)
            continue;
        if (word.exit_code == SERVES) {
            *init = (struct init){init->line, init->signals, word.pid, false, UNTOLD, init->stop};
            if (init->stop) /* it came during the hand-over, and went to the one before */
                kill(init->serving, init->stop);
        } else if (word.pid == init->serving && !init->reaped) {
            init->exit_code = word.exit_code;
        }
    }
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

static void reap(struct init *init)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        if (pid == init->serving && !init->reaped)
            note_end(init, status);
}

static void pass_on(struct init *init)
{
    struct signalfd_siginfo info;
    while (read(init->signals, &info, sizeof(info)) == sizeof(info)) {
        int signum = (int)info.ssi_signo;
        if (signum == SIGTERM || signum == SIGINT)
            init->stop = init->stop ? SIGINT : signum; /* the second one does not wait */
        if (signum != SIGCHLD && !init->reaped)
            kill(init->serving, signum);
    }
}

static int run(struct init *init)
{
    struct pollfd fds[] = {{init->line, POLLIN, 0}, {init->signals, POLLIN, 0}};
    int status;
    while (hear(init)) {
        pass_on(init);
        reap(init);
        (void)poll(fds, 2, -1);
    }
    if (!init->reaped && waitpid(init->serving, &status, 0) == init->serving)
        note_end(init, status);
    return init->exit_code;
}

int gtmd_init_begin(void)
{
    static const int passed[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGCHLD};
    sigset_t set, before;
    int pair[2];
    if (getpid() != 1)
        return 0;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++)
        sigaddset(&set, passed[i]);
    signal(SIGCHLD, SIG_DFL); /* ignored, it would leave no exit status */
    sigprocmask(SIG_BLOCK, &set, &before);
    int signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (signals < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
        return errno;
    pid_t child = fork();
    if (child < 0)
        return errno;
    close(pair[child ? 1 : 0]);
    if (child)
        _exit(run(&(struct init){pair[0], signals, child, false, UNTOLD, 0}));
    close(signals);
    line = pair[1];
    setpgid(0, 0); /* a signal to the group would come twice, and the second ends stop_delay */
    const char *watched = getenv("WATCHDOG_PID");
    if (watched && strcmp(watched, "1") == 0)
        unsetenv("WATCHDOG_PID");
    sigprocmask(SIG_SETMASK, &before, NULL);
    return 0;
}
