/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy of a standby (copy_driver.h): pg_basebackup from it, or the owner's backup (restore.c),
 * and a server on that with none of the member's settings. To the rest of the driver it is another
 * cluster, known by its folder:
 *
 *     FOLDER/data             with the server's socket
 *     FOLDER/space-OID        its tablespaces
 *     FOLDER/postgresql.conf  pg_hba.conf  postgresql.log
 */
#include "replication/driver/postgresql/copy_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/rejoin_int.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define RATE_MIN_KB 32u /* pg_basebackup's */
#define RATE_MAX_KB 1048576u
#define QUIT_MS     5000u
#define IO_LAST     (2 << 13 | 7) /* ioprio_set(2): best effort, after all others */

/* NULL: out of memory. */
static struct pg *open_driver(const char *data, const char *state, const struct repl_call *call)
{
    struct pg *pg =
        (struct pg *)repl_postgresql_open(&(struct repl_driver_opts){.data = data, .state = state});
    if (pg) {
        pg->call = call;
        pg_set_timeout(pg, PG_LONG_MS);
    }
    return pg;
}

static void close_pg(struct pg *pg)
{
    if (pg)
        pg->driver.ops->close(&pg->driver);
}

/* --- disk space --- */

/* Files come and go meanwhile. The recursion ends with the length of a path. */
bool pg_add_size(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct stat st;
    if (lstat(path, &st) != 0 || pg_same(name, "pg_wal") || pg_same(name, "lost+found") ||
        pg_begins(name, "pgsql_tmp"))
        return true;
    *(uint64_t *)ctx += (uint64_t)st.st_size;
    return !S_ISDIR(st.st_mode) ||
           (pg_may_wait(pg, "the size of the data") && pg_each_file(pg, path, pg_add_size, ctx));
}

static bool read_disk(struct pg *pg, const char *folder, struct repl_copy_space *space)
{
    struct statvfs disk;
    if (statvfs(folder, &disk) != 0 || access(folder, W_OK) != 0) {
        pg_fail_errno(pg, "write into", folder);
        gtm_error_wrap(&pg->err, "give the agent a copy_dir that is its user's");
        return false;
    }
    space->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    space->disk_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
    return true;
}

/* Only this version's folder of a location is the member's. */
static bool add_tablespace_size(struct pg *pg, const char *path, const char *name, void *bytes)
{
    return !pg_begins(name, pg_path("PG_%u_", pg->version).s) || pg_add_size(pg, path, name, bytes);
}

static bool add_location_size(struct pg *pg, const char *path, const char *name, void *bytes)
{
    (void)name;
    return !*pg_link_target(path).s || pg_each_file(pg, path, add_tablespace_size, bytes);
}

bool pg_add_data_bytes(struct pg *pg, uint64_t *bytes)
{
    return pg_each_file(pg, pg->data, pg_add_size, bytes) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, add_location_size, bytes);
}

static void read_version(struct pg *source)
{
    char *version = pg_read(source, pg_in_data(source, "PG_VERSION").s);
    source->version = version ? (unsigned)strtoul(version, NULL, 10) : 0;
    gtm_free(version);
}

/* If the copy replays a CREATE TABLESPACE, it links to the member's files. */
static bool may_copy_tablespaces(struct pg *source)
{
    return pg_is_empty(source, pg_in_data(source, "pg_tblspc").s) || pg_has_landlock() ||
           pg_fail(source, GTM_EUNSUPPORTED,
                   "a copy of a database with tablespaces needs Landlock, which this kernel lacks");
}

static bool is_readable(struct pg *source)
{
    struct pg_path found = pg_in_data(source, "lost+found");
    return access(found.s, R_OK | X_OK) == 0 || errno != EACCES ||
           pg_fail(source, GTM_EDENIED,
                   "pg_basebackup cannot read %s: give it to the server's user", found.s);
}

static bool check_source(struct pg *source, const char *folder, bool sizes,
                         struct repl_copy_space *space)
{
    char data[PATH_MAX], place[PATH_MAX];
    uint64_t bytes = 0;
    if (!read_disk(source, folder, space) || !may_copy_tablespaces(source) || !is_readable(source))
        return false;
    if (realpath(source->data, data) && realpath(folder, place) &&
        pg_begins(pg_path("%s/", place).s, pg_path("%s/", data).s))
        return pg_fail(source, GTM_EINVAL,
                       "%s lies in the database's folder: name another copy_dir", folder);
    if (!sizes)
        return true;
    read_version(source);
    if (!pg_read_control(source) || !pg_add_data_bytes(source, &bytes))
        return false;
    /* Recovery begins at the last restartpoint. */
    const struct pg_control *control = &source->control;
    space->data_bytes = bytes + 2 * (uint64_t)control->segment_bytes;
    if (control->reached_lsn > control->redo_lsn)
        space->data_bytes += control->reached_lsn - control->redo_lsn;
    return true;
}

static void measure_copy(const struct repl_copy_call *call, bool sizes, struct repl_copy_space *ret)
{
    const struct repl_call borrowed = {.cancel = call->cancel};
    struct pg *source = open_driver(call->data, call->state, &borrowed);
    ret->obstacle[0] = '\0';
    if (!source)
        pg_report(ret->obstacle, sizeof(ret->obstacle), "its agent is out of memory");
    else if (!check_source(source, call->folder, sizes, ret))
        pg_report_error(source, ret->obstacle);
    close_pg(source);
}

/* --- making --- */

static uint64_t reserve_bytes(const struct pg_copy_job *m)
{
    return repl_copy_reserve_bytes(&m->space, m->call->order->keep_free_permille);
}

/* Asked in every wait: the member may need the space while a check runs, too. */
static bool may_go_on(void *ctx)
{
    struct pg_copy_job *m = ctx;
    char there[REPL_BYTES_TEXT], kept[REPL_BYTES_TEXT];
    if (pg_now_ms() >= m->until_ms)
        return pg_fail(m->pg, GTM_ETIMEOUT, "it was not done within %g s (copy.within)",
                       (double)m->call->order->within_ms / 1000);
    if (!read_disk(m->pg, m->call->folder, &m->space))
        return false;
    if (m->space.free_bytes >= reserve_bytes(m))
        return true;
    m->copy->end = REPL_COPY_GAVE_WAY;
    return pg_fail(m->pg, GTM_ENOSPACE, "the disk got short: %s are free, and %s must stay free",
                   repl_bytes_text(m->space.free_bytes, there),
                   repl_bytes_text(reserve_bytes(m), kept));
}

/* ret_ms: of the step that ends with this. */
static void begin_step(struct pg_copy_job *m, enum repl_copy_step step, uint32_t *ret_ms)
{
    uint64_t now_ms = pg_now_ms();
    *ret_ms = now_ms > m->began_ms ? (uint32_t)(now_ms - m->began_ms) : 1;
    m->began_ms = now_ms;
    m->copy->step = step;
    m->call->on_progress(m->call->ctx, m->copy);
}

/* A shell that waits for the end of a pipe. If this process dies, the server and the tools die with
 * it, and the shell removes the files. */
static bool start_cleaner(struct pg_copy_job *m)
{
    static const char script[] =
        "trap '' TERM HUP INT; read _ <&1; for _ in 1 2 3 4 5 6; do sleep 1;"
        " rm -rf -- \"$0\" && exit; done";
    const char *argv[] = {"/bin/sh", "-c", script, m->call->folder, NULL};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return pg_fail_errno(m->pg, "start", argv[0]);
    m->cleaner = pg_spawn(m->pg, argv, ends[0], true);
    m->cleaner_fd = ends[1];
    close(ends[0]);
    return m->cleaner > 0;
}

static void end_cleaner(const struct pg_copy_job *m)
{
    if (m->cleaner > 0 && kill(m->cleaner, SIGKILL) == 0)
        while (waitpid(m->cleaner, NULL, 0) < 0 && errno == EINTR)
            continue;
    if (m->cleaner)
        close(m->cleaner_fd);
}

static bool prepare_folder(struct pg_copy_job *m)
{
    char text[REPL_TEXT_BYTES];
    const char *folder = m->call->folder;
    struct pg_path parent = pg_path("%.*s", (int)(basename(folder) - folder), folder);
    if (!check_source(m->source, parent.s, true, &m->space))
        return pg_fail_from_source(m);
    if (!repl_copy_fits(&m->space, m->call->order->keep_free_permille, text)) {
        m->copy->end = REPL_COPY_NO_SPACE;
        return pg_fail(m->pg, GTM_ENOSPACE, "%s", text);
    }
    if (mkdir(folder, 0700) != 0)
        return pg_fail_errno(m->pg, "create", folder);
    m->pg->watch = may_go_on;
    m->pg->watch_ctx = m;
    return start_cleaner(m);
}

/* "1234/5678 kB (21%)" */
static void on_progress(void *ctx, const char *line)
{
    struct pg_copy_job *m = ctx;
    const char *at = strstr(line, " kB (");
    unsigned long percent = at ? strtoul(at + strlen(" kB ("), NULL, 10) : ULONG_MAX;
    if (percent > 100)
        return;
    m->copy->percent = (uint32_t)percent;
    m->copy->bytes = strtoull(line, NULL, 10) * 1024;
    m->call->on_progress(m->call->ctx, m->copy);
}

static bool map_tablespace(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct pg_copy_job *m = ctx;
    struct pg_path location = pg_link_target(path);
    (void)pg;
    if (*location.s)
        pg_add_mapping(&m->mappings, location.s, pg_path("%s/space-%s", m->call->folder, oid).s);
    return true;
}

static bool is_inside(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct pg_path location = pg_link_target(path);
    (void)ctx;
    return !*location.s || pg_same(basename(location.s), pg_path("space-%s", oid).s) ||
           pg_fail(pg, GTM_ECONFLICT,
                   "tablespace %s was created during the copy: run the drill again", oid);
}

/* Without a slot: nothing that the member would have to keep or clean up. */
static bool run_basebackup(struct pg_copy_job *m)
{
    char conninfo[PG_VALUE_BYTES];
    uint64_t kb = m->call->order->bytes_per_s / 1024;
    kb = kb < RATE_MIN_KB ? RATE_MIN_KB : kb > RATE_MAX_KB ? RATE_MAX_KB : kb;
    struct pg_path rate = pg_path("--max-rate=%" PRIu64 "k", kb);
    struct pg_tool tool = {.on_line = on_progress, .ctx = m};
    const char *argv[PG_BASEBACKUP_ARGS] = {
        "pg_basebackup", "-D",         m->pg->data,         "-d",
        conninfo,        "--progress", "--checkpoint=fast", "--wal-method=stream",
        "--no-slot",     "--no-sync",  "--no-password",     "--no-manifest",
        rate.s};
    bool started =
        pg_each_file(m->source, pg_in_data(m->source, "pg_tblspc").s, map_tablespace, m) &&
        pg_append_mappings(m->source, &m->mappings, argv) &&
        pg_conninfo(m->source, m->call->me, "gtm copy", conninfo) &&
        pg_tool_start(m->source, &tool, argv);
    gtm_buf_fini(&m->mappings);
    if (!started)
        return pg_fail_from_source(m);
    if (!pg_tool_wait(m->pg, &tool, "pg_basebackup", PG_LONG_MS, UINT64_MAX))
        return false;
    if (!tool.succeeded)
        return pg_fail(m->pg, GTM_ESTATE, "%s", tool.message);
    return (may_copy_tablespaces(m->source) || pg_fail_from_source(m)) &&
           pg_each_file(m->pg, pg_in_data(m->pg, "pg_tblspc").s, is_inside, NULL);
}

/* Recovery needs the limits of who wrote the log. Nothing else is taken over. */
static bool write_config(struct pg_copy_job *m)
{
    bool restores = m->call->order->restores;
    uint32_t limits[PG_LIMITS];
    for (size_t i = 0; i < PG_LIMITS; i++) { /* the owner may have raised one since the backup */
        uint32_t then = m->pg->control.limits[i], now = m->source->control.limits[i];
        limits[i] = now > then ? now : then;
    }
    struct pg_path recovery = restores ? pg_recovery_settings(m) : (struct pg_path){""};
    uint64_t temp_kb = (m->space.free_bytes - reserve_bytes(m)) / 2048;
    char *text = gtm_asprintf(
        "listen_addresses = ''\nunix_socket_directories = '.'\nunix_socket_permissions = 0700\n"
        "hot_standby = off\narchive_mode = off\nmax_wal_senders = 0\n"
        "max_replication_slots = 1024\nmax_logical_replication_workers = 0\n"
        "max_worker_processes = 0\nmax_parallel_workers_per_gather = 0\nautovacuum = off\n"
        "jit = off\nfsync = off\nrestart_after_crash = off\nshared_buffers = 32MB\n"
        "huge_pages = off\ndynamic_shared_memory_type = mmap\ncluster_name = 'gtm copy'\n"
        "log_min_messages = fatal\nlog_min_error_statement = panic\n"
        "max_connections = %u\nmax_prepared_transactions = %u\nmax_locks_per_transaction = %u\n"
        "temp_file_limit = %" PRIu64 "\n%s",
        limits[0] > 10 ? limits[0] : 10, limits[3], limits[4],
        temp_kb < INT32_MAX ? temp_kb : INT32_MAX, recovery.s);
    struct pg *pg = m->pg;
    bool ok = (text || pg_fail(pg, GTM_ENOMEM, "out of memory")) &&
              gtm_fs_write_quick(pg_in_state(pg, "postgresql.conf").s, text, strlen(text), 0600,
                                 &pg->err) == 0;
    gtm_free(text);
    static const char hba[] = "local all all trust\n"; /* only its owner reaches the socket */
    return ok &&
           gtm_fs_write_quick(pg_in_state(pg, "pg_hba.conf").s, hba, strlen(hba), 0600, &pg->err) ==
               0 &&
           pg_remove(pg, pg_in_data(pg, "postgresql.auto.conf").s) &&
           pg_remove(pg, pg_in_data(pg, "recovery.signal").s) &&
           gtm_fs_write_quick(pg_in_data(pg, restores ? "recovery.signal" : "standby.signal").s, "",
                              0, 0600, &pg->err) == 0;
}

/* Until postmaster.pid has that status. A restore ends its recovery unasked, perhaps at once. */
static bool await_status(struct pg_copy_job *m, const char *status, const char *awaited)
{
    struct pg *pg = m->pg;
    pg->deadline_ms = UINT64_MAX; /* it replays all that was written while it was copied */
    while (pg_may_wait(pg, awaited) && pg_find_postmaster(pg)) {
        if (!pg->postmaster) {
            char *where = strstr(pg->exit_reason, " (see "); /* that log goes with the copy */
            return pg_fail(pg, GTM_ESTATE, "%.*s", where ? (int)(where - pg->exit_reason) : INT_MAX,
                           *pg->exit_reason ? pg->exit_reason : "somebody stopped the server");
        }
        if (pg_same(pg->pid_file.status, status) || pg_same(pg->pid_file.status, "ready"))
            return true;
        if (!m->call->order->restores)
            poll(NULL, 0, PG_COPY_WAIT_MS);
        else if (!pg_serve_wal(m))
            return false;
    }
    return false;
}

static bool start_server(struct pg_copy_job *m)
{
    struct pg *pg = m->pg;
    struct pg_path program, log = pg_in_state(pg, "postgresql.log");
    struct pg_path data = pg_path("data_directory=%s", pg->data);
    const char *argv[] = {program.s, "-D", pg->state, "-c", data.s, NULL};
    pg_set_timeout(pg, PG_ACT_MS);
    if (!pg_find_program(m->source, "postgres", &program))
        return pg_fail_from_source(m);
    if (!pg_read_control(pg) || !pg_may_wait(pg, "its start"))
        return false;
    if (pg->control.system_id != m->call->system_id)
        return pg_fail(pg, GTM_ECONFLICT, "what was copied is another database: check the dsn");
    pg->version = m->source->version;
    if (!write_config(m) || !pg_sandbox_server(pg, pg->state, &m->copy->walled))
        return false;
    if (!m->copy->walled && !pg_is_empty(pg, pg_in_data(pg, "pg_tblspc").s))
        return pg_fail(pg, GTM_EUNSUPPORTED, "a copy with tablespaces cannot be isolated here");
    int fd = open(log.s, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return pg_fail_errno(pg, "open", log.s);
    pid_t pid = pg_spawn(pg, argv, fd, true);
    close(fd);
    pg->child = pid < 0 ? 0 : pid;
    return pid > 0 && await_status(m, "standby", "its start");
}

/* As pg_ctl does it. Done when it has taken a write. */
static bool promote_server(struct pg_copy_job *m)
{
    struct pg *pg = m->pg;
    bool restores = m->call->order->restores;
    if (!restores) {
        if (gtm_fs_write_quick(pg_in_data(pg, "promote").s, "", 0, 0600, &pg->err) != 0)
            return false;
        pg_signal(pg, pg->postmaster, SIGUSR1);
    }
    if (!await_status(m, "ready", "its promotion"))
        return false;
    /* The folder's own path may be too long for a socket's. */
    memcpy(pg->pid_file.sockets, pg_path("/proc/%d/cwd", pg->postmaster).s, PG_PATH_BYTES);
    pg_set_timeout(pg, PG_STOP_MS);
    return restores ? pg_note_recovery(m) : pg_exec(pg, "UPDATE gtm.heartbeat SET at = now()");
}

static bool run_steps(struct pg_copy_job *m)
{
    struct repl_copy *copy = m->copy;
    bool restores = m->call->order->restores;
    if (!prepare_folder(m) || !(restores ? pg_restore_backup(m) : run_basebackup(m)))
        return false;
    if (restores) {
        begin_step(m, REPL_COPY_VERIFYING, &copy->copy_ms);
        if (!pg_verify_archive(m))
            return false;
    }
    begin_step(m, REPL_COPY_STARTING, restores ? &copy->restore.verify_ms : &copy->copy_ms);
    if (!start_server(m))
        return false;
    begin_step(m, REPL_COPY_PROMOTING, &copy->start_ms);
    if (!promote_server(m))
        return false;
    begin_step(m, REPL_COPY_ASKING, &copy->promote_ms);
    if (!pg_run_copy_checks(m->pg, m->call->order, copy))
        return false;
    bool has_pages_left = m->has_checksums && !copy->restore.proof;
    begin_step(m, has_pages_left ? REPL_COPY_VERIFYING : REPL_COPY_REMOVING, &copy->ask_ms);
    return !has_pages_left || pg_verify_pages(m);
}

/* --- removing --- */

/* SIGQUIT first: a server that is killed leaves its shared memory. */
static bool end_processes(struct pg *pg)
{
    const struct repl_call *call = pg->call;
    pg->call = &(const struct repl_call){0}; /* this is never broken off */
    pg->watch = NULL;
    pg_disconnect(pg);
    uint64_t kill_ms = pg_now_ms() + QUIT_MS;
    pg_set_timeout(pg, QUIT_MS + PG_ACT_MS);
    bool ok = true;
    for (bool any = true; any && ok;) {
        int number = pg_now_ms() < kill_ms ? SIGQUIT : SIGKILL;
        pg_reap(pg);
        any = pg_signal(pg, pg->child, number);
        any |= pg_signal_all(pg, "", number) != 0;
        if (any)
            poll(NULL, 0, PG_COPY_WAIT_MS);
        ok = !any || pg_may_wait(pg, "the copy's processes to end");
    }
    pg->call = call;
    return ok;
}

static bool remove_all(struct pg *pg)
{
    /* Through a link that a backup program has left, another server would pass for the copy's. */
    if (*pg_link_target(pg->data).s && !pg_remove(pg, pg->data))
        return false;
    return end_processes(pg) && pg_remove(pg, pg->state) &&
           (!pg_exists(pg->state) || pg_fail(pg, GTM_EEXIST, "%s is still there", pg->state));
}

static void make_copy(const struct repl_copy_call *call, struct repl_copy *copy)
{
    struct pg_copy_job m = {
        .call = call, .copy = copy, .began_ms = pg_now_ms(), .ask_fd = -1, .answer_fd = -1};
    m.copy_call = (struct repl_call){.spec = call->spec,
                                     .me = REPL_NOBODY,
                                     .cancel = call->cancel,
                                     .system_id = call->system_id};
    m.member_call = (struct repl_call){.spec = call->spec, .me = call->me, .cancel = call->cancel};
    m.until_ms = m.began_ms + call->order->within_ms;
    m.source =
        open_driver(call->data, call->state, call->order->restores ? &m.member_call : &m.copy_call);
    m.pg = open_driver(pg_path("%s/data", call->folder).s, call->folder, &m.copy_call);
    if (m.source && m.pg && call->config) {
        m.source->config = call->config;
        m.pg->owner.user = call->config->user;
    }
    syscall(SYS_ioprio_set, 1, 0, IO_LAST); /* of this thread, and what it starts */
    if (!m.source || !m.pg) {
        copy->end = REPL_COPY_BROKEN_OFF;
        pg_report(copy->why, sizeof(copy->why), "its agent is out of memory");
    } else if (run_steps(&m)) {
        copy->end = REPL_COPY_ANSWERED;
    } else {
        if (!copy->end)
            gtm_error_wrap(&m.pg->err, "%s", repl_copy_step_names[copy->step]);
        copy->end = copy->end ? copy->end : REPL_COPY_FAILED;
        copy->why[0] = '\0';
        pg_report_error(m.pg, copy->why);
    }
    m.began_ms = pg_now_ms();
    if (m.cleaner && remove_all(m.pg)) /* else `remove` says why not */
        begin_step(&m, REPL_COPY_REMOVING, &copy->remove_ms);
    end_cleaner(&m);
    if (m.pg)
        pg_free_sandbox(m.pg);
    if (m.source)
        pg_free_sandbox(m.source);
    gtm_fs_close(m.ask_fd);
    gtm_fs_close(m.answer_fd);
    close_pg(m.pg);
    close_pg(m.source);
}

static int remove_copy(const struct repl_copy_call *call, struct gtm_error *err)
{
    struct pg *pg = open_driver(pg_path("%s/data", call->folder).s, call->folder, NULL);
    int rc = !pg              ? gtm_error_nomem(err)
             : remove_all(pg) ? GTM_OK
                              : gtm_error_set(err, GTM_EIO, "%s", pg->err.text);
    close_pg(pg);
    return rc;
}

const struct repl_copy_ops repl_postgresql_copies = {measure_copy, make_copy, remove_copy};
