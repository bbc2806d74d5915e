/* SPDX-License-Identifier: Apache-2.0
 *
 * The server's process, and the tools that the driver runs. The server is the process that holds
 * the locks on the data folder's files. Its working directory would not do: the kernel hides that
 * of a server which has changed its user, or has a capability from its unit.
 *
 * Apart from fencing and rebuilds, the driver kills a server only in these cases:
 *
 *   - a primary does not become read-only in time (roles.c);
 *   - a commit waits on a server that is not the open primary (quorum.c);
 *   - waiting commits keep the standbys out, and the binary log stands still (deadlock.c);
 *   - commits wait for a standby whose killed applier does not end (backlog.c);
 *   - a copy is unfinished (rebuild.c);
 *   - gtm's own connection limit keeps the agent out of a standby (read_only.c).
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"
#include "replication/driver/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define EXTRA_MAX   16u     /* words that the driver adds to a command */
#define SHUTDOWN_MS 900000u /* as long as MariaDB's unit waits */

/* Also for /proc, whose files have no size. */
static bool read_words(const char *path, struct gtm_buf *out)
{
    char chunk[4096];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    gtm_buf_clear(out);
    for (ssize_t len;
         fd >= 0 && out->len < MS_FILE_BYTES && (len = read(fd, chunk, sizeof(chunk))) > 0;)
        gtm_buf_add(out, chunk, (size_t)len);
    gtm_fs_close(fd);
    return out->len && !out->failed;
}

/* Leaves out what belongs to one start only, or to the service manager that made it. */
static size_t split_words(const struct gtm_buf *words, const char **out)
{
    static const char *const passing[] = {
        "--daemonize",     "--init-rpl-role=SLAVE", "--wsrep",           "--skip-grant",
        "--skip_grant",    "--skip-networking",     "--skip_networking", "--init-file",
        "--init_file",     "--innodb-force",        "--innodb_force",    "--tc-heuristic",
        "--tc_heuristic",  "NOTIFY_SOCKET=",        "WATCHDOG_",         "LISTEN_",
        "JOURNAL_STREAM=", "INVOCATION_ID=",        "MYSQLD_PARENT_PID="};
    size_t count = 0;
    for (size_t at = 0; at < words->len && count + EXTRA_MAX < MS_WORDS_MAX;
         at += strlen(words->data + at) + 1) {
        bool stays = words->data[at] != '\0';
        for (size_t i = 0; i < sizeof(passing) / sizeof(passing[0]); i++)
            stays &= !ms_begins(words->data + at, passing[i]);
        if (stays)
            out[count++] = words->data + at;
    }
    out[count] = NULL;
    return count;
}

/* --- finding the server --- */

/* -1: a process of another pid namespace has it. MySQL loses its locks on all files that it has
 * copied for a CLONE, so the last two names are of files that it does not copy. */
static pid_t lock_holder(const struct ms *ms)
{
    static const char *const names[] = {"aria_log_control", "ibdata1", "mysql.ibd", "ibtmp1",
                                        "#ib_16384_0.dblwr"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
        int fd = open(ms_text("%s/%s", ms->data, names[i]).s, O_RDONLY | O_CLOEXEC);
        bool held = fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
        gtm_fs_close(fd);
        if (held)
            return lock.l_pid > 0 ? lock.l_pid : -1;
    }
    return 0;
}

/* By its name, or by that of its program if it was started through a link. */
static bool has_servers_name(pid_t pid)
{
    char name[32], program[PATH_MAX] = "";
    repl_process_read(pid, "comm", name, sizeof(name));
    return ms_begins(name, "mysqld") || ms_begins(name, "mariadbd") ||
           (readlink(ms_text("/proc/%d/exe", pid).s, program, sizeof(program) - 1) > 0 &&
            (ms_begins(basename(program), "mysqld") || ms_begins(basename(program), "mariadbd")));
}

/* The agent starts it the way its owner last did. */
static void learn_command(struct ms *ms)
{
    struct gtm_buf words = {0};
    static const char *const names[] = {"environ", "cmdline"};
    bool is_server = has_servers_name(ms->server.pid);
    for (size_t i = 0; is_server && !ms->saved.torn && i < 2; i++) {
        if (!read_words(ms_text("/proc/%d/%s", ms->server.pid, names[i]).s, &words))
            continue;
        /* Without the file, a later agent starts it with the usual command. */
        if (!ms->call->dry_run && gtm_fs_write_atomic(ms_text("%s/%s", ms->state, names[i]).s,
                                                      words.data, words.len, 0600, &ms->err))
            ms->err = (struct gtm_error){0};
        if (i == 1) {
            gtm_buf_clear(&ms->command);
            gtm_buf_add(&ms->command, words.data, words.len);
        }
    }
    gtm_buf_fini(&words);
}

static void adopt_process(struct ms *ms, struct repl_process server)
{
    if (server.pid == ms->server.pid && server.start_ticks == ms->server.start_ticks)
        return;
    ms->server = server;
    ms_disconnect_all(ms);
    ms->answered = ms->knows_index = ms->relay_read = false;
    ms->check.at_ms = ms->armed_ms = ms->progress_ms = ms->scanned_ms = 0;
    gtm_buf_clear(&ms->relayed);
    if (server.start_ticks && server.pid != ms->child) {
        learn_command(ms);
        gtm_buf_clear(&ms->options);
    }
}

bool ms_find_server(struct ms *ms)
{
    repl_process_reap(&ms->child, NULL);
    if (ms->answered && repl_process_runs(ms->server))
        return true;
    pid_t pid = lock_holder(ms);
    if (pid < 0)
        return ms_fail(ms, GTM_ESTATE,
                       "a server uses %s, but the agent does not see its process: run both in one "
                       "container, as one user",
                       ms->data);
    struct repl_process server = repl_process_find(pid         ? pid
                                                   : ms->child ? ms->child
                                                               : ms->server.pid);
    /* Its main thread has ended, but another still holds the files. */
    if (pid && !server.start_ticks)
        server.start_ticks = 1;
    else if (!pid && !ms->child && server.start_ticks != ms->server.start_ticks)
        server.start_ticks = 0;
    adopt_process(ms, server.start_ticks ? server : (struct repl_process){0});
    return true;
}

/* --- its command --- */

static bool has_program(const char *folder, size_t len, const char *name, struct ms_text *ret)
{
    *ret = ms_text("%.*s/%s", (int)len, folder, name);
    return len && access(ret->s, X_OK) == 0;
}

bool ms_find_program(struct ms *ms, const char *name, struct ms_text *ret)
{
    const char *own = ms->command.len ? ms->command.data : "", *slash = strrchr(own, '/'),
               *path = getenv("PATH");
    if (ms->config->bin_dir &&
        has_program(ms->config->bin_dir, strlen(ms->config->bin_dir), name, ret))
        return true;
    if (own[0] == '/' && has_program(own, (size_t)(slash - own), name, ret))
        return true;
    const char *const lists[] = {path ? path : "",
                                 "/usr/sbin:/usr/bin:/usr/libexec:/usr/local/mysql/bin"};
    for (size_t i = 0; i < 2; i++)
        for (const char *at = lists[i]; *(at += strspn(at, ":")); at += strcspn(at, ":"))
            if (*at == '/' && has_program(at, strcspn(at, ":"), name, ret))
                return true;
    return ms_fail(
        ms, GTM_ENOTFOUND,
        "%s is not found: install it, or give its folder as `bin_dir` in the agent's file", name);
}

static void add_word(struct gtm_buf *words, const char *word)
{
    gtm_buf_add(words, word, strlen(word) + 1);
}

size_t ms_command(struct ms *ms, const char *argv[MS_WORDS_MAX])
{
    struct ms_text program;
    if (!ms->command.len && !read_words(ms_text("%s/cmdline", ms->state).s, &ms->command)) {
        add_word(&ms->command, ms->mariadb ? "mariadbd" : "mysqld");
        char real[PATH_MAX]; /* the server starts in another folder */
        if (ms->config->config)
            add_word(&ms->command,
                     ms_text("--defaults-file=%s",
                             realpath(ms->config->config, real) ? real : ms->config->config)
                         .s);
    }
    if (ms->command.failed || !ms->command.len)
        return ms_fail(ms, GTM_ENOMEM, "out of memory");
    const char *own = ms->command.data, *slash = strrchr(own, '/');
    if (!ms_find_program(ms, slash ? slash + 1 : own, &program))
        return 0;
    if (!ms_same(own, program.s)) {
        struct gtm_buf words = {0};
        add_word(&words, program.s);
        if (ms->command.len > strlen(own) + 1)
            gtm_buf_add(&words, own + strlen(own) + 1, ms->command.len - strlen(own) - 1);
        gtm_buf_fini(&ms->command);
        ms->command = words;
    }
    return split_words(&ms->command, argv);
}

size_t ms_defaults_args(struct ms *ms, const char **argv)
{
    const char *words[MS_WORDS_MAX];
    size_t all = ms_command(ms, words), count = 0;
    for (; count + 1 < all && count < 3; count++) {
        if (!ms_begins(words[count + 1], "--defaults-") &&
            !ms_same(words[count + 1], "--no-defaults"))
            break;
        argv[count] = words[count + 1];
    }
    return count;
}

/* --- starting and ending it --- */

static const char *allow_all_files(const void *ctx)
{
    struct rlimit files;
    (void)ctx;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    return NULL;
}

/* A killed MySQL leaves its process id beside its socket, and does not start again while another
 * process or thread has that id. */
static void remove_stale_lock(struct ms *ms)
{
    struct ms_text path = ms_socket(ms);
    int error = repl_socket_probe(path.s);
    if (error == ECONNREFUSED || error == ENOENT)
        unlink(ms_text("%s.lock", path.s).s);
}

static bool has_server(void *ctx)
{
    struct ms *ms = ctx;
    return ms_find_server(ms) && ms->server.start_ticks;
}

/* The option file makes every start read-only, whoever runs it. The usual unit is only taken for
 * the default folder, since it would restart another server otherwise. */
static bool start_unit(struct ms *ms)
{
    const char *unit = ms->config->service;
    /* After a start that has failed, a direct one logs why. */
    if (ms->launched || !repl_unit_has_helper())
        return false;
    if (!unit && !ms->config->config && ms_is_default_folder(ms))
        unit = ms->mariadb ? "mariadb" : "mysql";
    if (!unit)
        return false;
    struct ms_text name = ms_text("%s%s", unit, strstr(unit, ".service") ? "" : ".service");
    ms->launched = repl_unit_restart(name.s, has_server, ms);
    return ms->launched;
}

bool ms_launch(struct ms *ms, const char *const *more, bool guarded)
{
    const char *argv[MS_WORDS_MAX] = {""}, *env[MS_WORDS_MAX] = {GTM_SPAWN_PATH};
    struct ms_text path = ms_text("%s/server.log", ms->state);
    struct gtm_buf variables = {0};
    if (!more && !guarded && start_unit(ms))
        return true;
    size_t count = ms_command(ms, argv);
    if (!count)
        return false;
    if (more && ms_same(more[0], "--no-defaults"))
        count = 1;
    while (more && *more)
        argv[count++] = *more++;
    argv[count] = NULL;
    if (!ms->mariadb)
        remove_stale_lock(ms);
    int log = open(path.s, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0)
        return ms_fail(ms, GTM_EIO, "its agent cannot open %s (%m): let it write there", path.s);
    if (read_words(ms_text("%s/environ", ms->state).s, &variables))
        split_words(&variables, env);
    pid_t pid = repl_process_start(&(struct repl_start){.argv = argv,
                                                        .env = env,
                                                        .output = log,
                                                        .guard = ms->guard,
                                                        .needs_guard = guarded,
                                                        .fatal = "[ERROR] ",
                                                        .prepare = allow_all_files});
    if (pid < 0)
        ms_fail(ms, GTM_ESTATE, "its agent cannot start %s (%m)", argv[0]);
    close(log);
    gtm_buf_fini(&variables);
    ms->child = pid > 0 ? pid : 0;
    ms->launched = pid > 0;
    return pid > 0 && ms_find_server(ms);
}

struct ms_text ms_read_log_end(struct ms *ms, char end[MS_LOG_END_BYTES])
{
    struct ms_text path = ms_option(ms, "log_error");
    if (!path.s[0] || ms_same(path.s, "stderr") || ms->bootstrap)
        path = ms_text("%s/server.log", ms->state);
    else if (path.s[0] != '/')
        path = ms_text("%s/%s", ms->data, path.s);
    int fd = open(path.s, O_RDONLY | O_CLOEXEC);
    off_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END), most = MS_LOG_END_BYTES - 1;
    ssize_t len = fd < 0 ? 0 : pread(fd, end, (size_t)most, size > most ? size - most : 0);
    gtm_fs_close(fd);
    end[len > 0 ? len : 0] = '\0';
    return path;
}

struct ms_text ms_last_error(struct ms *ms)
{
    char end[MS_LOG_END_BYTES];
    struct ms_text path = ms_read_log_end(ms, end);
    const char *last = "no error is logged";
    for (const char *at = end; (at = strstr(at, "[ERROR] ")); at++)
        if (!memmem(at, strcspn(at, "\n"), "Aborting", strlen("Aborting")))
            last = at + strlen("[ERROR] ");
    return ms_text("%.*s: see %s", (int)(strcspn(last, "\n") < 120 ? strcspn(last, "\n") : 120),
                   last, path.s);
}

bool ms_await_server(struct ms *ms)
{
    while (ms_find_server(ms)) {
        if (!ms->server.start_ticks)
            return ms_fail(ms, GTM_ESTATE, "the server does not start: %s", ms_last_error(ms).s);
        ms_set_timeout(ms, MS_ACT_MS);
        if (ms_connect(ms, &ms->session))
            return true;
        if (ms->err.code == GTM_EDENIED || !ms_wait(ms, 50, "the server's start"))
            return false;
    }
    return false;
}

/* The lock is all that shows of a server whose main thread has ended. */
static bool is_same_server(const void *ctx, pid_t pid)
{
    const struct ms *ms = ctx;
    return repl_process_runs(ms->server) || lock_holder(ms) == pid;
}

bool ms_shut_down(struct ms *ms)
{
    if (!ms_read_status(ms) || !ms_write_option_file(ms, MS_FILE_STANDBY))
        return false;
    ms_transfer_end(ms);
    ms_disconnect_all(ms);
    if (ms->saved.writer || !repl_process_signal(ms->server.pid, SIGTERM, is_same_server, ms))
        return ms_fail(ms, GTM_ESTATE, "it is no standby, or its agent may not end its process");
    ms_set_timeout(ms, SHUTDOWN_MS);
    while (ms_find_server(ms) && ms->server.start_ticks)
        if (!ms_wait(ms, 20, "the server's shutdown"))
            return false;
    return !ms->server.start_ticks;
}

bool ms_kill(struct ms *ms)
{
    pid_t answered = ms->answered && repl_process_runs(ms->server) ? ms->server.pid : 0;
    ms->answered = false;
    while (ms_find_server(ms)) {
        if (!ms->server.start_ticks)
            return true;
        /* Other programs lock these files too, such as innochecksum and aria_chk. */
        pid_t pid = ms->server.pid;
        if (pid != answered && pid != ms->child && !has_servers_name(pid) &&
            repl_process_runs(ms->server)) {
            adopt_process(ms, (struct repl_process){0});
            return ms_fail(ms, GTM_ESTATE,
                           "process %d has locked files in %s, and is left alone because it is no "
                           "database server: wait for it, or end it",
                           pid, ms->data);
        }
        if (!repl_process_signal(pid, SIGKILL, is_same_server, ms) && errno == EPERM)
            return ms_fail(ms, GTM_EDENIED,
                           "its agent may not end process %d: run the agent as the server's user",
                           ms->server.pid);
        if (!ms_wait(ms, 5, "the end of the server"))
            return false;
    }
    return false;
}

/* --- tools --- */

bool ms_tool_start(struct ms_tool *tool, const char *const *argv, const char *const *env,
                   bool input, struct gtm_error *err)
{
    const char *variables[EXTRA_MAX] = {GTM_SPAWN_PATH}, *slash = strrchr(argv[0], '/');
    for (size_t i = 0; env && env[i] && i + 2 < EXTRA_MAX; i++)
        variables[i + 1] = env[i];
    *tool = (struct ms_tool){.name = slash ? slash + 1 : argv[0]};
    errno =
        gtm_spawn(argv[0], (char *const *)argv, (char *const *)variables, input, &tool->spawned);
    return !errno ||
           !gtm_error_set(err, GTM_ESTATE,
                          "%s cannot be started (%m): install it, and let the agent run it",
                          argv[0]);
}

void ms_tool_read_errors(struct ms_tool *tool)
{
    char chunk[sizeof(tool->errors) / 2];
    for (ssize_t len; (len = read(tool->spawned.err, chunk, sizeof(chunk))) > 0;) {
        size_t had = strlen(tool->errors), kept = had + (size_t)len < sizeof(tool->errors)
                                                      ? had
                                                      : sizeof(tool->errors) - 1 - (size_t)len;
        memmove(tool->errors, tool->errors + had - kept, kept);
        for (ssize_t i = 0; i < len; i++)
            tool->errors[kept++] = chunk[i] == '\n' || !chunk[i] ? ' ' : chunk[i];
        tool->errors[kept] = '\0';
    }
}

bool ms_tool_end(struct ms_tool *tool, struct gtm_error *err)
{
    const struct gtm_spawned *s = &tool->spawned;
    const int fds[] = {s->pidfd, s->in, s->out, s->err};
    int status = gtm_spawn_reap(s->pid);
    ms_tool_read_errors(tool);
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++)
        gtm_fs_close(fds[i]);
    return !status || !gtm_error_set(err, GTM_ESTATE, "%s has failed with status %d: %s",
                                     tool->name, status, tool->errors);
}

bool ms_tool_await(struct ms *ms, struct ms_tool *tool, struct gtm_buf *out)
{
    char chunk[4096];
    for (bool ended = false; !ended;) {
        ended = gtm_spawn_wait(tool->spawned.pidfd, 10);
        ms_tool_read_errors(tool);
        for (ssize_t len; (len = read(tool->spawned.out, chunk, sizeof(chunk))) > 0;)
            if (out && out->len < MS_FILE_BYTES)
                gtm_buf_add(out, chunk, (size_t)len);
        if (!ended && !ms_wait(ms, 0, tool->name)) {
            ms_tool_end(tool, NULL);
            return false;
        }
    }
    return ms_tool_end(tool, &ms->err);
}

bool ms_tool_run(struct ms *ms, const char *const *argv, const char *const *env,
                 struct gtm_buf *out)
{
    struct ms_tool tool;
    return ms_tool_start(&tool, argv, env, false, &ms->err) && ms_tool_await(ms, &tool, out);
}
