/* SPDX-License-Identifier: Apache-2.0
 *
 * REWIND and REBUILD. Whatever can refuse them comes before the marker, and the marker before the
 * first byte.
 */
#include "replication/driver/postgresql_int.h"

#include "gtm/base/fs.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct source {
    int member;
    char conninfo[PG_VALUE_BYTES];
    uint32_t timeline;
    struct repl_history history;
    struct pg_relation heartbeat;
    bool has_tablespaces, has_configuration, has_free_slot;
};

static const char source_sql[] =
    "SELECT timeline, (SELECT system_identifier FROM pg_control_system()) AS system_id,"
    " current_setting('server_version_num')::int / 10000 AS version,"
    " (SELECT count(*) > 2 FROM pg_tablespace) AS tablespaces,"
    " (SELECT count(*) < current_setting('max_replication_slots')::int FROM pg_replication_slots)"
    " AS free_slot,"
    " (pg_stat_file('postgresql.conf', true)).size IS NOT NULL AS configuration,"
    " (SELECT oid FROM pg_database WHERE datname = 'postgres') AS database,"
    " pg_relation_filenode(coalesce(to_regclass('gtm.beat'), to_regclass('gtm.heartbeat')))"
    "  AS heartbeat,"
    " encode(pg_read_binary_file('pg_wal/' || timeline || '.history', 0, 1048576, true), 'escape')"
    " AS history FROM (SELECT CASE WHEN NOT pg_is_in_recovery()"
    " THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END) t (timeline)";

static bool judge_source(struct pg *pg, const PGresult *r, struct source *source)
{
    if (pg_number(r, 0, "system_id") != pg->call->system_id)
        return pg_fail(pg, GTM_ECONFLICT, "its system id is not the group's: check its dsn");
    if (!source->timeline || strtoul(pg_text(r, 0, "timeline"), NULL, 16) != source->timeline)
        return pg_fail(pg, GTM_ESTATE, "it is not the primary of timeline %u", source->timeline);
    pg->version = (unsigned)pg_number(r, 0, "version");
    source->has_tablespaces = pg_flag(r, 0, "tablespaces");
    source->has_free_slot = pg_flag(r, 0, "free_slot");
    source->has_configuration = pg_flag(r, 0, "configuration");
    source->heartbeat.database = (uint32_t)pg_number(r, 0, "database");
    source->heartbeat.file = (uint32_t)pg_number(r, 0, "heartbeat");
    return pg_parse_history(pg_text(r, 0, "history"), &source->history) ||
           pg_fail(pg, GTM_ECORRUPT, "the history of its timeline is damaged");
}

/* pg_rewind reads the source's timeline from its last checkpoint. */
static bool ask_source(struct pg *pg, struct source *source, bool checkpoint)
{
    pg_allow(pg, PG_ACT_MS);
    PGconn *conn = pg_connect_member(pg, source->member);
    PGresult *r = pg_query(pg, conn, source_sql, NULL);
    bool ok = r && judge_source(pg, r, source);
    if (ok && checkpoint) {
        PQclear(r);
        pg_allow(pg, PG_LONG_MS);
        r = pg_query(pg, conn, "SELECT gtm.checkpoint()", NULL);
        ok = r != NULL;
    }
    PQclear(r);
    PQfinish(conn);
    pg_allow(pg, PG_ACT_MS);
    if (!ok)
        gtm_error_wrap(&pg->err, "nothing is copied from %s",
                       repl_member_name(pg->call->spec, source->member));
    return ok;
}

static bool may_rebuild(struct pg *pg, const struct source *source)
{
    struct stat data, wal;
    const char *what = NULL;
    if (pg->empty && !source->has_configuration && !*pg_debian_folder(pg).s &&
        !pg_exists(pg_in_state(pg, "configuration").s))
        return pg_fail(pg, GTM_ESTATE,
                       "a copy would have no postgresql.conf: put one, and pg_hba.conf, into %s",
                       pg_in_state(pg, "configuration").s);
    if (source->has_tablespaces || !pg_is_empty(pg, pg_in_data(pg, "pg_tblspc").s))
        what = "tablespaces";
    else if (lstat(pg_in_data(pg, "pg_wal").s, &wal) == 0 && stat(pg->data, &data) == 0 &&
             (S_ISLNK(wal.st_mode) || wal.st_dev != data.st_dev))
        what = "a linked or mounted pg_wal";
    else if (pg_exists(pg_in_data(pg, "lost+found").s))
        what = "lost+found in its folder";
    return !what || pg_fail(pg, GTM_EUNSUPPORTED,
                            "gtm does not rebuild a database with %s: stop the agent, copy it with "
                            "pg_basebackup -R, and rm -f %s{.json,/torn}",
                            what, pg->state);
}

static bool may_touch(struct pg *pg, const struct source *source, bool rewinds)
{
    char data[PATH_MAX], state[PATH_MAX];
    struct pg_path program;
    if (realpath(pg->data, data) && realpath(pg->state, state) &&
        pg_begins(pg_path("%s/", state).s, pg_path("%s/", data).s))
        return pg_fail(pg, GTM_EINVAL, "the agent's folder %s lies in the database's: move it out",
                       pg->state);
    if (!pg->empty && pg->control.system_id != pg->call->system_id)
        return pg_fail(pg, GTM_ECONFLICT,
                       "%s holds another database (system id %" PRIu64
                       "): move it away to have the member rebuilt",
                       pg->data, pg->control.system_id);
    if (rewinds && (!pg->control.can_rewind || pg_torn(pg) != PG_WHOLE))
        return pg_fail(
            pg, GTM_ESTATE,
            "it is torn, or has neither checksums nor wal_log_hints: it must be rebuilt");
    return pg_program(pg, rewinds ? "pg_rewind" : "pg_basebackup", &program) &&
           (rewinds || may_rebuild(pg, source));
}

/* Where the histories part; unknown when they do not. */
static struct repl_position find_fork(struct pg *pg, const struct source *source, uint32_t timeline,
                                      bool wrote)
{
    struct repl_position fork = {0};
    struct repl_history own;
    if (!pg_read_history(pg, timeline, &own))
        return fork;
    for (unsigned i = 0; i < source->history.count; i++) {
        struct repl_position end = source->history.ends[i];
        if (end.timeline == timeline)
            return end;
        for (unsigned k = 0; k < own.count; k++) {
            if (own.ends[k].timeline != end.timeline)
                continue;
            fork = own.ends[k].lsn < end.lsn ? own.ends[k] : end;
            if (own.ends[k].lsn != end.lsn)
                return fork;
        }
    }
    return timeline != source->timeline || wrote ? fork : (struct repl_position){0};
}

/* As a standby it recovers without writing WAL, and can tell the names of its tables. */
static bool replay_all(struct pg *pg, unsigned patience_ms)
{
    if (!pg_seal(pg) && !(pg_in_time(pg, "the seal") && pg_kill(pg) && pg_start_sealed(pg) &&
                          pg_await_start(pg, patience_ms)))
        return false;
    pg->started_sealed = false;
    return pg->status.delayed || pg_await_still(pg);
}

/* Somebody may have promoted it since the last look. That must stay to be seen. */
static bool is_no_writer(struct pg *pg)
{
    if (pg_is_writer(pg))
        return pg_fail(pg, GTM_ESTATE, "it is a primary, or would start as one: it is not rewound");
    return pg_has_stopped(pg) || pg_seal(pg);
}

static bool stop_for_rewind(struct pg *pg, const struct source *source, uint32_t timeline)
{
    /* pg_rewind would find nothing to do for a twin, and leave its rows. */
    pg->beyond_rewind = timeline == source->timeline;
    if (pg->beyond_rewind)
        return pg_fail(pg, GTM_ESTATE,
                       "its timeline has the number of the source's: it must be rebuilt");
    /* Only a stop that has no restartpoint to make notes the very end of replay. */
    pg_allow(pg, PG_LONG_MS);
    if (!pg_do(pg, "CHECKPOINT") || !pg_shut_down(pg) || !pg_read_control(pg))
        return false;
    if (!is_no_writer(pg))
        return false;
    pg->beyond_rewind = pg->version < 16 && pg->control.checkpoint.timeline != timeline;
    if (pg->beyond_rewind)
        return pg_fail(
            pg, GTM_ESTATE,
            "pg_rewind needs a checkpoint on timeline %u, and there is none: it must be rebuilt",
            timeline);
    return pg_forget_timelines(pg, timeline);
}

static bool keep_and_stop(struct pg *pg, const struct source *source, struct repl_position fork,
                          bool rewinds)
{
    if (pg->empty || pg_torn(pg) != PG_WHOLE)
        return pg_kill(pg);
    if (rewinds && !is_no_writer(pg))
        return false;
    bool wrote = pg->control.state == PG_IN_PRODUCTION || pg->control.state == PG_SHUT_DOWN;
    bool replayed = replay_all(pg, rewinds ? PG_LONG_MS : PG_ACT_MS);
    if (!replayed && (rewinds || !pg_kill(pg)))
        return false;
    uint32_t timeline = replayed ? pg->status.position.timeline : pg->control.timeline;
    if (!fork.timeline)
        fork = find_fork(pg, source, timeline, wrote);
    if (fork.timeline && !pg_keep_tail(pg, fork, timeline, source->heartbeat))
        return false;
    return rewinds ? stop_for_rewind(pg, source, timeline) : pg_kill(pg);
}

/* "1234/5678 kB (21%)" */
static void note_progress(void *ctx, const char *line)
{
    const struct pg *pg = ctx;
    const char *at = strstr(line, " kB (");
    unsigned long percent = at ? strtoul(at + strlen(" kB ("), NULL, 10) : ULONG_MAX;
    if (percent <= 100 && pg->call->percent)
        atomic_store(pg->call->percent, (unsigned)percent);
}

static bool copy(struct pg *pg, const struct source *source, bool rewinds)
{
    struct pg_tool tool = {.on_line = note_progress, .ctx = pg};
    const char *back[] = {"pg_rewind",
                          "-D",
                          pg->data,
                          "--source-server",
                          source->conninfo,
                          "--progress",
                          "--no-ensure-shutdown",
                          "--no-sync",
                          NULL};
    const char *whole[] = {"pg_basebackup",
                           "-D",
                           pg->data,
                           "-d",
                           source->conninfo,
                           "--progress",
                           "--checkpoint=fast",
                           "--wal-method=stream",
                           "--no-password",
                           "--no-manifest",
                           "--no-sync",
                           source->has_free_slot ? NULL : "--no-slot",
                           NULL};
    if (rewinds)
        return pg_tool_run(pg, &tool, back);
    /* Without its control file nobody can start what is half removed. */
    return pg_remove(pg, pg_in_data(pg, "global/pg_control").s) && pg_clear(pg, pg->data) &&
           gtm_fs_mkdirs(pg->data, 0700, &pg->err) == 0 &&
           (chmod(pg->data, 0700) == 0 || pg_fail_errno(pg, "protect", pg->data)) &&
           pg_tool_run(pg, &tool, whole);
}

/* One call for each file system is much quicker than the tools' one for each file. */
static bool sync_all(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)name, (void)ctx;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return pg_fail_errno(pg, "open", path);
    bool ok = syncfs(fd) == 0 || pg_fail_errno(pg, "sync", path);
    close(fd);
    return ok;
}

/* Of a source that has its socket in its data folder. */
static bool drop_socket(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    return !pg_begins(name, ".s.PGSQL.") || pg_remove(pg, path);
}

static bool make_own(struct pg *pg, const struct repl_action *action)
{
    /* Emptied: the source's brake came with the copy. */
    return pg_write(pg, pg_in_data(pg, "standby.signal").s, "") &&
           pg_each_file(pg, pg->data, drop_socket, NULL) && pg_restore_configuration(pg) &&
           pg_point_at(pg, action, false) && sync_all(pg, pg->data, NULL, NULL) &&
           sync_all(pg, pg_in_data(pg, "pg_wal").s, NULL, NULL) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, sync_all, NULL);
}

bool pg_rejoin(struct pg *pg, const struct repl_action *action)
{
    struct source source = {.member = action->member, .timeline = action->timeline};
    bool rewinds = action->kind == REPL_DO_REWIND;
    if (!pg_conninfo(pg, source.member, PG_AGENT_NAME, source.conninfo) || !pg_write_passfile(pg) ||
        !ask_source(pg, &source, false) || !may_touch(pg, &source, rewinds))
        return false;
    /* That may take long, so the source is asked again. */
    if (!pg_save_configuration(pg) || !keep_and_stop(pg, &source, action->fork, rewinds) ||
        !ask_source(pg, &source, rewinds) || !pg_note_doomed_slots(pg))
        return false;
    if (!pg_mark(pg, PG_COPYING) || !copy(pg, &source, rewinds) || !make_own(pg, action))
        return false;
    pg->beyond_rewind = false;
    return pg_mark(pg, PG_COPIED) && pg_survey(pg) && pg_start(pg) &&
           pg_await_start(pg, PG_LONG_MS) && pg_mark(pg, PG_WHOLE);
}
