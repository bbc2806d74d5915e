/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting and stopping the server.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/guard_link.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/unlogged_int.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOG_BYTES_MAX (32 << 20)
#define RESTORED_NAME "gtm.restored"
#define LINGER_MS     1000u /* for a stopped server to send its last WAL, before it is killed */

static void find_fatal(const char *path, off_t from, char out[REPL_TEXT_BYTES])
{
    char text[16384], *rest;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return;
    off_t last = lseek(fd, 0, SEEK_END) - (off_t)sizeof(text) + 1;
    ssize_t len = pread(fd, text, sizeof(text) - 1, last > from ? last : from);
    close(fd);
    text[len > 0 ? len : 0] = '\0';
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        const char *at = pg_begins(line, "postgres: ") ? line : strstr(line, "FATAL:");
        at = at ? at : strstr(line, "PANIC:");
        if (at && !strstr(at, "the database system is") && !strstr(at, "terminating "))
            snprintf(out, REPL_TEXT_BYTES, "%.*s", REPL_TEXT_BYTES - 1, at);
    }
}

/* Of the server that the driver started; "" = none. */
static void last_fatal(struct pg *pg, char out[REPL_TEXT_BYTES])
{
    out[0] = '\0';
    find_fatal(pg_log_path(pg).s, pg->log_from, out);
    char *files = *out ? NULL : pg_read(pg, pg_in_data(pg, "current_logfiles").s);
    if (files && pg_begins(files, "stderr ")) { /* logging_collector */
        const char *name = files + strlen("stderr ");
        files[strcspn(files, "\n")] = '\0';
        struct pg_path path = *name == '/' ? pg_path("%s", name) : pg_in_data(pg, name);
        find_fatal(path.s, 0, out);
    }
    gtm_free(files);
}

void pg_reap(struct pg *pg)
{
    char fatal[REPL_TEXT_BYTES];
    int status = 0;
    if (!repl_process_reap(&pg->child, &status))
        return;
    pg->exit_reason[0] = '\0';
    if (WIFSIGNALED(status)) {
        pg_report(pg->exit_reason, sizeof(pg->exit_reason), "the server was killed by signal %d",
                  WTERMSIG(status));
    } else if (status) {
        pg->unit_unproven = false;
        last_fatal(pg, fatal);
        pg_report(pg->exit_reason, sizeof(pg->exit_reason), "the server ended: %s (see %s)",
                  *fatal ? fatal : "no reason given", pg_log_path(pg).s);
    }
}

void pg_trim_log(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, PG_LOG_NAME);
    struct stat st;
    if (stat(path.s, &st) != 0 || st.st_size < LOG_BYTES_MAX)
        return;
    /* The server keeps it open. Without space for the copy it is all the more time to cut. */
    pg_copy(pg, path.s, pg_in_state(pg, PG_LOG_NAME ".1").s);
    if (truncate(path.s, 0) == 0)
        pg->log_from = 0;
}

bool pg_has_stopped(const struct pg *pg)
{
    return !pg->postmaster ||
           (pg->control.state == PG_SHUT_DOWN &&
            (pg_same(pg->pid_file.status, "stopping") || pg->postmaster == pg->stopped));
}

bool pg_stop(struct pg *pg)
{
    if (!pg_depose(pg) || !pg_stop_fast(pg))
        return false;
    if (pg->call->leads) /* somebody else may start it next. The server is stopped in any case */
        pg_keep_unlogged(pg);
    return true;
}

/* The server takes a zombie, or another process with its old number, for a living owner of
 * these. */
static bool remove_locks(struct pg *pg)
{
    struct pg_path path = pg_path("%s/.s.PGSQL.%u.lock", pg->pid_file.sockets, pg->pid_file.port);
    char *text = *pg->pid_file.sockets == '/' ? pg_read(pg, path.s) : NULL;
    bool its = text && strtol(text, NULL, 10) == pg->pid_file.pid;
    gtm_free(text);
    return (!its || pg_remove(pg, path.s)) && pg_remove(pg, pg_in_data(pg, "postmaster.pid").s);
}

static bool kill_all(struct pg *pg)
{
    pg_disconnect(pg);
    pg_set_timeout(pg, PG_ACT_MS);
    for (;;) {
        bool any = pg_signal(pg, pg->postmaster, SIGKILL); /* first, or it would start others */
        any |= pg_signal(pg, pg->child, SIGKILL);
        any |= pg_signal_all(pg, "", SIGKILL) != 0;
        pg->unit_unproven &= !any;
        if (!pg_find_postmaster(pg))
            return false;
        if (!any && !pg->postmaster)
            return remove_locks(pg);
        pg->exit_reason[0] = '\0';
        if (!pg_sleep(pg, "killed processes to end"))
            return false;
    }
}

static bool is_backup(const struct pg *pg)
{
    return pg_exists(pg_in_data(pg, "backup_label").s) ||
           pg_exists(pg_in_data(pg, "recovery.signal").s);
}

/* A backup in a writer's place must not be sealed either: a former primary vouches for all writes.
 * The mark tells it from a new standby, and goes with the data. */
static bool mark_restore(struct pg *pg)
{
    return !is_backup(pg) || pg_torn(pg) != PG_WHOLE ||
           pg_write(pg, pg_in_data(pg, RESTORED_NAME).s, "");
}

/* A promotion with both signals takes only standby.signal away. */
bool pg_clear_restore_marks(struct pg *pg)
{
    return pg_remove(pg, pg_in_data(pg, "recovery.signal").s) &&
           pg_remove(pg, pg_in_data(pg, RESTORED_NAME).s);
}

bool pg_kill(struct pg *pg)
{
    struct stat st;
    if (pg->empty)
        return true;
    if (stat(pg_in_data(pg, "PG_VERSION").s, &st) != 0 ? !pg->postmaster : st.st_uid != geteuid())
        return false; /* pg_read_folder has set the error */
    /* A full disk must not keep it alive, and a promotion may take the signal away again. */
    if (pg_is_writer(pg))
        mark_restore(pg);
    pg_depose(pg);
    return kill_all(pg) && pg_depose(pg);
}

static bool end_old_processes(struct pg *pg)
{
    pg_set_timeout(pg, LINGER_MS);
    while (pg->postmaster && pg_has_stopped(pg) && pg_sleep(pg, "the server to end"))
        if (!pg_find_postmaster(pg))
            return false;
    return kill_all(pg);
}

bool pg_shut_down(struct pg *pg)
{
    return pg_stop_fast(pg) && end_old_processes(pg);
}

bool pg_start(struct pg *pg)
{
    pg_mark_former_primary(pg);
    return pg_read_control(pg) && pg_hide_foreign_timelines(pg) && pg_remove_future_prepared(pg) &&
           pg_remove(pg, pg_in_data(pg, "promote").s) && pg_spawn_server(pg);
}

static bool may_start(struct pg *pg)
{
    if (is_backup(pg) && pg_exists(pg_in_data(pg, RESTORED_NAME).s))
        return pg_fail(pg, GTM_ESTATE,
                       "it was restored from a backup (backup_label or recovery.signal), and may "
                       "lack writes: fail over, then empty its folder. To go back on purpose, "
                       "remove the database cluster from the configuration first");
    return (!pg->empty && pg_torn(pg) != PG_COPYING) ||
           pg_fail(pg, GTM_ESTATE, "%s holds no whole database: it must be rebuilt", pg->data);
}

bool pg_start_sealed(struct pg *pg)
{
    static const struct pg_setting standby[] = {
        {"hot_standby", "on"}, {"recovery_target_timeline", "latest"}, {0}};
    if (pg->started_sealed && pg->child && !pg_is_writer(pg))
        return true;
    pg->started_sealed = false;
    if (!may_start(pg) || !end_old_processes(pg) || !pg_depose(pg) || !pg_read_control(pg))
        return false;
    if (pg->call->primary < 0) /* the seal may be taken back, but must not fail for this */
        pg_keep_unlogged(pg);
    pg->started_sealed = pg_write_settings(pg, standby) && pg_start(pg);
    return pg->started_sealed;
}

static bool has_all_wal(struct pg *pg, struct repl_position need)
{
    char at[REPL_POSITION_BYTES];
    if (!pg_read_control(pg))
        return false;
    pg->lacks_wal = need.lsn && pg_wal_was_reset(pg);
    if (pg->lacks_wal)
        return pg_fail(pg, GTM_ESTATE,
                       "pg_resetwal may have cost it commits: run gtmctl failover run %s, and "
                       "rebuild it. If it is the only copy, start it yourself in maintenance",
                       pg->call->spec->name);
    pg->lacks_wal = need.lsn && !pg_wal_reaches(pg, need);
    return !pg->lacks_wal || pg_fail(pg, GTM_ESTATE,
                                     "its data is an older copy, which lacks WAL up to %s: put the "
                                     "newer data back, or run gtmctl failover run %s",
                                     repl_wal_position_text(need, at), pg->call->spec->name);
}

static bool start_primary(struct pg *pg, const struct repl_action *action)
{
    char names[PG_VALUE_BYTES];
    const struct pg_setting armed[] = {{"synchronous_standby_names", names}, {0}};
    struct pg_path brake = pg_in_data(pg, "standby.signal");
    /* A missing pid file is not enough: somebody may have deleted that of a primary that serves. */
    if (!pg_has_stopped(pg) && pg_is_writer(pg))
        return true;
    char *conf = mark_restore(pg) && may_start(pg) ? pg_read_settings(pg) : NULL;
    if (!conf)
        return false;
    bool followed = pg_conf_has(conf, "synchronous_standby_names", PG_NO_STANDBY);
    bool deposed = pg_conf_has(conf, "synchronous_standby_names", PG_DEPOSED);
    gtm_free(conf);
    if (followed)
        return pg_fail(pg, GTM_ESTATE,
                       "it has followed another member since it wrote: only a failover can make it "
                       "the primary");
    pg_quorum_text(pg->call->spec, action->quorum, names);
    if (!pg_shut_down(pg) || !has_all_wal(pg, action->must_hold) || !pg_restore_unlogged(pg) ||
        (deposed && !pg_write_settings(pg, armed)) || !pg_clear_restore_marks(pg) ||
        !pg_remove(pg, brake.s))
        return false;
    pg_remove_unlogged_hook(pg); /* on a full disk it stays, and no primary runs it */
    return pg_start(pg);
}

bool pg_start_primary(struct pg *pg, const struct repl_action *action)
{
    if (action->guarded && !gtm_guard_answers(pg->guard.s, PG_ACT_MS))
        return pg_fail(pg, GTM_ESTATE, "its watchdog at %s does not answer: start gtm-guard",
                       pg->guard.s);
    pg->needs_guard = action->guarded;
    bool started = start_primary(pg, action);
    pg->needs_guard = false;
    return started;
}

bool pg_await_start(struct pg *pg, unsigned patience_ms)
{
    char segment[PG_SEGMENT_NAME_BYTES] = "", fatal[REPL_TEXT_BYTES];
    pg_set_timeout(pg, patience_ms);
    for (unsigned round = 1; pg_read_folder(pg); round++) {
        if (!pg->postmaster)
            return pg_fail(pg, GTM_ESTATE, "%s",
                           *pg->exit_reason ? pg->exit_reason : "somebody stopped the server");
        if (pg_same(pg->pid_file.status, "ready")) {
            pg_set_timeout(pg, PG_ACT_MS);
            return pg_read_status(pg);
        }
        if (round % 200 == 0) {
            last_fatal(pg, fatal);
            if (strstr(fatal, "has already been removed"))
                return pg_fail(pg, GTM_ESTATE, "%s: raise wal_keep_size", fatal);
            if (pg_replay_advanced(pg, pg_signal_all(pg, " startup ", 0), segment))
                pg_set_timeout(pg, patience_ms);
        }
        poll(NULL, 0, 5);
        if (!pg_may_wait(pg, "recovery"))
            break;
    }
    return false;
}
