/* SPDX-License-Identifier: Apache-2.0
 *
 * As process 1 of a container: the guard starts the agent, and inherits every orphan. A killed
 * server that nobody reaps would look alive to its lock file.
 */
#include "replication/guard/guard_int.h"

#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define RESTART_NS  500000000u
#define EXIT_USAGE  2 /* of gtmd: its file is wrong */
#define EXIT_NO_RUN 127

[[noreturn]] static void exec_agent(const struct guard *g)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (getuid() == g->owner || (setgroups(g->groups_count, g->groups) == 0 &&
                                 setgid(g->owners_group) == 0 && setuid(g->owner) == 0))
        execvp(g->command[0], g->command);
    dprintf(STDERR_FILENO, "gtm-guard: %s\n",
            guard_error("run COMMAND", "check its name, and that USER may run it"));
    _exit(EXIT_NO_RUN);
}

static void reap_children(struct guard *g)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != g->child)
            continue;
        int code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
        g->child = 0;
        g->child_ended_ns = guard_now_ns();
        if (code == EXIT_USAGE || code == EXIT_NO_RUN) { /* trying again would only hide it */
            g->stopping = true;
            g->exit_code = code;
        } else if (!g->stopping) {
            fputs("gtm-guard: the agent has ended, and is started again\n", stderr);
        }
    }
}

bool guard_supervise(struct guard *g)
{
    reap_children(g);
    if (!g->command)
        return true;
    if (g->stopping && !g->child)
        return guard_stop_server(g);
    if (g->stopping)
        kill(g->child, SIGTERM); /* first, or it would start the server again */
    if (g->child || (g->child_ended_ns && guard_now_ns() - g->child_ended_ns < RESTART_NS))
        return true;
    pid_t pid = fork();
    if (pid == 0)
        exec_agent(g);
    if (pid < 0)
        fprintf(stderr, "gtm-guard: %s\n", guard_error("fork", "raise its limits"));
    g->child = pid < 0 ? 0 : pid;
    g->child_ended_ns = guard_now_ns();
    return true;
}
