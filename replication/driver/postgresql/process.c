/* SPDX-License-Identifier: Apache-2.0
 *
 * Processes: those of the cluster, and the tools that the driver runs. A process is the cluster's
 * if it runs the program postgres in the data folder; a number in a file proves nothing.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/spawn.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define STATUS_BYTES  4096
#define TOOL_ARGS_MAX (PG_ARGS_MAX + 16)

void pg_read_title(pid_t pid, char out[PG_TITLE_BYTES])
{
    repl_process_read(pid, "cmdline", out, PG_TITLE_BYTES);
}

static bool note_segment(struct pg *pg, const char *path, const char *name, void *segment)
{
    char target[PATH_MAX] = "";
    (void)pg, (void)name;
    const char *file = readlink(path, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;
    if (file && strspn(file + 1, "0123456789ABCDEF") == PG_SEGMENT_DIGITS)
        memcpy(segment, file + 1, PG_SEGMENT_DIGITS);
    return true;
}

/* By its open files, since its title names the segment only with update_process_title. */
bool pg_replay_advanced(struct pg *pg, pid_t startup, char segment[PG_SEGMENT_NAME_BYTES])
{
    struct pg_path before = pg_path("%s", segment);
    pg_each_file(pg, pg_path("/proc/%d/fd", startup).s, note_segment, segment);
    return !pg_same(before.s, segment);
}

bool pg_is_frozen(pid_t pid)
{
    return repl_process_state(pid) == 'T';
}

bool pg_is_asleep(pid_t pid)
{
    char status[STATUS_BYTES];
    repl_process_read(pid, "status", status, sizeof(status));
    const char *pending = strstr(status, "\nShdPnd:");
    return strstr(status, "\nState:\tS") &&
           !(pending && strtoull(pending + 8, NULL, 16) & 1u << (SIGHUP - 1));
}

/* A zombie has neither folder nor program. */
static bool is_cluster_process(const struct pg *pg, pid_t pid)
{
    char program[PG_PATH_BYTES] = "";
    if (pid <= 0 || !repl_same_file(pg_path("/proc/%d/cwd", pid).s, pg->data))
        return false;
    if (readlink(pg_path("/proc/%d/exe", pid).s, program, sizeof(program) - 1) < 0) {
        /* It is dying, and may still hold the shared memory, which stops a start. */
        repl_process_read(pid, "comm", program, sizeof(program));
        return pg_same(program, "postgres\n");
    }
    return pg_same(basename(program), "postgres") ||
           pg_same(basename(program), "postgres (deleted)");
}

/* A child keeps its number until it is reaped, and may not have reached the data folder yet. */
static bool may_signal(const void *ctx, pid_t pid)
{
    const struct pg *pg = ctx;
    return pid == pg->child || is_cluster_process(pg, pid);
}

bool pg_signal(const struct pg *pg, pid_t pid, int number)
{
    return repl_process_signal(pid, number, may_signal, pg);
}

struct broadcast {
    const struct pg *pg;
    const char *title;
    int number;
};

static bool signal_if_titled(const void *ctx, pid_t pid)
{
    const struct broadcast *to = ctx;
    char title[PG_TITLE_BYTES];
    if (!is_cluster_process(to->pg, pid))
        return false;
    pg_read_title(pid, title);
    if (!strstr(title, to->title))
        return false;
    /* A child of the postmaster leads a session, with its archive_command and the like. While it
     * is stopped, the group's number stays its own. */
    if (to->number == SIGKILL && pg_begins(title, "postgres: ") && getsid(pid) == pid &&
        pg_signal(to->pg, pid, SIGSTOP))
        kill(-pid, SIGKILL);
    pg_signal(to->pg, pid, to->number);
    return true;
}

pid_t pg_signal_all(const struct pg *pg, const char *title, int number)
{
    return repl_process_each(signal_if_titled, &(struct broadcast){pg, title, number});
}

static bool socket_listens(const struct pg_pid_file *lock)
{
    return *lock->sockets &&
           repl_socket_probe(pg_path("%s/.s.PGSQL.%u", lock->sockets, lock->port).s) == 0;
}

bool pg_find_postmaster(struct pg *pg)
{
    pid_t before = pg->postmaster, locked = pg->pid_file.pid;
    pg_reap(pg);
    char *text = pg_read(pg, pg_in_data(pg, "postmaster.pid").s);
    if (!text)
        return false;
    pg_parse_pid_file(text, &pg->pid_file);
    gtm_free(text);
    if (!strchr("/@", pg->pid_file.sockets[0]))
        memcpy(pg->pid_file.sockets, pg_in_data(pg, pg->pid_file.sockets).s, PG_PATH_BYTES);
    if (is_cluster_process(pg, pg->pid_file.pid)) {
        pg->postmaster = pg->pid_file.pid;
    } else {
        /* Before it has written the file, or after it has removed it. */
        pg->postmaster = is_cluster_process(pg, before) ? before : pg->child;
        pg->pid_file.status[0] = '\0';
        if (pg->postmaster && pg->postmaster == locked) /* after: it is about to exit */
            pg->stopped = locked;
    }
    if (pg->postmaster != before)
        pg_disconnect(pg);
    for (int tries = 0; !pg->postmaster && socket_listens(&pg->pid_file); tries++) {
        if (tries == 10) /* else it was only dying */
            return pg_fail(pg, GTM_ESTATE,
                           "a server listens in %s, but the agent does not see its process %d: run "
                           "both in one container, as one user and group",
                           pg->pid_file.sockets, pg->pid_file.pid);
        poll(NULL, 0, 5);
    }
    return true;
}

struct confinement {
    const struct pg *pg;
    struct pg_resource resources[PG_RESOURCES];
};

static const char *confine(const void *ctx)
{
    const struct confinement *c = ctx;
    for (size_t i = 0; i < PG_RESOURCES; i++)
        if (c->resources[i].known)
            setrlimit(c->resources[i].resource, &c->resources[i].limit);
    return c->pg->sandbox && !c->pg->sandbox(c->pg) ? "the kernel does not let it be isolated\n"
                                                    : NULL;
}

/* servers: with the server's variables. */
static pid_t spawn_process(struct pg *pg, const char *const *argv, int output, bool tool,
                           bool servers)
{
    struct confinement confinement = {.pg = pg};
    struct gtm_buf variables = {0};
    const char **env = pg_make_environment(pg, servers, &variables);
    if (!env) {
        gtm_buf_fini(&variables);
        return -1;
    }
    if (!tool)
        pg_read_resources(pg, confinement.resources);
    pid_t pid = repl_process_start(&(struct repl_start){.argv = argv,
                                                        .env = env,
                                                        .output = output,
                                                        .ends_with_thread = tool,
                                                        .guard = tool ? "" : pg->guard.s,
                                                        .needs_guard = pg->needs_guard,
                                                        .fatal = "FATAL:  ",
                                                        .prepare = confine,
                                                        .ctx = &confinement});
    if (pid < 0)
        pg_fail_errno(pg, "start", argv[0]);
    gtm_free(env);
    gtm_buf_fini(&variables);
    return pid;
}

pid_t pg_spawn(struct pg *pg, const char *const *argv, int output, bool tool)
{
    return spawn_process(pg, argv, output, tool, !tool);
}

bool pg_tool_start(struct pg *pg, struct pg_tool *tool, const char *const *argv)
{
    /* pg_basebackup forks, and the signal of a parent's death reaches one process: a shell hands it
     * on to the whole group. */
    struct pg_path program;
    const char *args[TOOL_ARGS_MAX] = {
        "/bin/sh", "-c", "trap 'kill -KILL 0' TERM; \"$@\" & wait $!", "sh", program.s};
    int ends[2];
    for (size_t i = 1; argv[i] && i + 5 < TOOL_ARGS_MAX; i++)
        args[i + 4] = argv[i];
    if (!pg_find_program(pg, argv[0], &program))
        return false;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return pg_fail_errno(pg, "start", program.s);
    /* A shell runs the owner's commands, which need the keys that the server has. */
    pid_t pid = spawn_process(pg, args, ends[1], true, pg_same(argv[0], "sh"));
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        return false;
    }
    *tool = (struct pg_tool){.pid = pid,
                             .fd = ends[0],
                             .output_ms = pg_now_ms(),
                             .on_line = tool->on_line,
                             .ctx = tool->ctx};
    return true;
}

static void take_byte(struct pg_tool *tool, char c)
{
    if (c != '\n' && c != '\r') {
        if (tool->len + 1 < sizeof(tool->line))
            tool->line[tool->len++] = c;
        return;
    }
    tool->line[tool->len] = '\0';
    if (tool->len && !strstr(tool->message, "error: "))
        snprintf(tool->message, sizeof(tool->message), "%.*s", REPL_TEXT_BYTES - 1, tool->line);
    if (tool->on_line)
        tool->on_line(tool->ctx, tool->line);
    tool->len = 0;
}

bool pg_tool_poll(struct pg_tool *tool, int wait_ms)
{
    struct pollfd fd = {.fd = tool->fd, .events = POLLIN};
    siginfo_t end = {0};
    char chunk[16384];
    bool ended =
        waitid(P_PID, (id_t)tool->pid, &end, WEXITED | WNOHANG | WNOWAIT) != 0 || end.si_pid;
    ssize_t len = poll(&fd, 1, wait_ms) > 0 ? read(tool->fd, chunk, sizeof(chunk)) : 0;
    for (ssize_t i = 0; i < len; i++)
        take_byte(tool, chunk[i]);
    if (len > 0)
        tool->output_ms = pg_now_ms();
    else if (ended)
        pg_tool_end(tool);
    else if (wait_ms)
        poll(NULL, 0, 1);
    return !tool->pid;
}

void pg_tool_end(struct pg_tool *tool)
{
    if (!tool->pid)
        return;
    int status = gtm_spawn_reap(tool->pid);
    close(tool->fd);
    tool->succeeded = status == 0;
    tool->code = status < 0 ? -1 : status;
    tool->pid = 0;
}

bool pg_tool_wait(struct pg *pg, struct pg_tool *tool, const char *name, uint64_t quiet_ms,
                  uint64_t end_ms)
{
    while (tool->pid && !pg_tool_poll(tool, 20)) {
        pg->deadline_ms =
            quiet_ms && tool->output_ms + quiet_ms < end_ms ? tool->output_ms + quiet_ms : end_ms;
        if (!pg_may_wait(pg, name)) {
            pg_tool_end(tool);
            return false;
        }
    }
    return true;
}

bool pg_tool_finish(struct pg *pg, struct pg_tool *tool, const char *name, uint64_t quiet_ms,
                    uint64_t end_ms)
{
    if (!pg_tool_wait(pg, tool, name, quiet_ms, end_ms))
        return false;
    pg_set_timeout(pg, PG_ACT_MS);
    return tool->succeeded || pg_fail(pg, GTM_ESTATE, "%s failed: %s", name, tool->message);
}

bool pg_tool_run(struct pg *pg, struct pg_tool *tool, const char *const *argv, uint64_t quiet_ms,
                 uint64_t total_ms)
{
    uint64_t end_ms = total_ms ? pg_now_ms() + total_ms : UINT64_MAX;
    return pg_tool_start(pg, tool, argv) && pg_tool_finish(pg, tool, argv[0], quiet_ms, end_ms);
}
