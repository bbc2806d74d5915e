/* SPDX-License-Identifier: Apache-2.0
 *
 * REWIND and REBUILD (rejoin_int.h). All checks that can refuse them come before the data is marked
 * as torn, and that mark comes before the first change to the data.
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/fs.h"
#include "replication/driver/postgresql/fallback_int.h"
#include "replication/driver/postgresql/lost_int.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>

#define NO_SPACE_PAUSE_MS 10000u /* measuring walks through the files of both servers */

/* A tablespace without an absolute location lies in pg_tblspc itself, and moves with that. */
static const char source_sql[] =
    "SELECT timeline, c.system_identifier AS system_id, version,"
    " concat('PG_', version, '_', c.catalog_version_no) AS folder,"
    " s.oid, s.spcname AS tablespace, pg_tablespace_location(s.oid) AS location,"
    " CASE WHEN timeline IS NOT NULL THEN pg_current_wal_insert_lsn() END AS lsn,"
    " (SELECT count(*) < current_setting('max_replication_slots')::int FROM pg_replication_slots)"
    " AS free_slot, (pg_control_checkpoint()).timeline_id AS checkpointed,"
    " (SELECT setting FROM pg_settings WHERE name = 'checkpoint_timeout') AS checkpoint_s,"
    " (SELECT setting FROM pg_settings WHERE name = 'ssl_key_file' AND "
    "current_setting('ssl')::bool)"
    " AS key,"
    " (SELECT string_agg(a || ',', '') FROM regexp_split_to_table("
    "  current_setting('listen_addresses'), '[, ]+') a WHERE a <> host(inet_server_addr())"
    "  AND a IN ('*', '0.0.0.0', '::', 'localhost', '127.0.0.1', '::1')) AS listens,"
    " (pg_stat_file('postgresql.conf', true)).size IS NOT NULL AS configuration,"
    " (SELECT oid FROM pg_database WHERE datname = 'postgres') AS database,"
    " pg_relation_filenode(coalesce(to_regclass('gtm.beat'), to_regclass('gtm.heartbeat')))"
    "  AS heartbeat,"
    " encode(pg_read_binary_file('pg_wal/' || timeline || '.history', 0, 1048576, true), 'escape')"
    " AS history FROM (SELECT CASE WHEN NOT pg_is_in_recovery()"
    " THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END,"
    " current_setting('server_version_num')::int / 10000) t (timeline, version)"
    " CROSS JOIN pg_control_system() c"
    " LEFT JOIN pg_tablespace s ON pg_tablespace_location(s.oid) LIKE '/%'";

const struct gtm_node_rejoin *pg_rejoin_config(const struct pg *pg)
{
    static const struct gtm_node_rejoin none;
    return pg->config ? &pg->config->rejoin : &none;
}

static bool check_source(struct pg *pg, const PGresult *r, struct pg_source *source)
{
    if (pg_number(r, 0, "system_id") != pg->call->system_id)
        return pg_fail(pg, GTM_ECONFLICT, "its system id is not the group's: check its dsn");
    if (!source->timeline || strtoul(pg_text(r, 0, "timeline"), NULL, 16) != source->timeline)
        return pg_fail(pg, GTM_ESTATE, "it is not the primary of timeline %u", source->timeline);
    pg->version = (unsigned)pg_number(r, 0, "version");
    source->heartbeat.database = (uint32_t)pg_number(r, 0, "database");
    source->heartbeat.file = (uint32_t)pg_number(r, 0, "heartbeat");
    return pg_parse_history(pg_text(r, 0, "history"), &source->history) ||
           pg_fail(pg, GTM_ECORRUPT, "the history of its timeline is damaged");
}

void pg_close_source(struct pg_source *source)
{
    PQfinish(source->conn);
    source->conn = NULL;
}

bool pg_query_source(struct pg *pg, struct pg_source *source)
{
    const struct repl_member *member = &pg->call->spec->members[source->member];
    pg_set_timeout(pg, PG_ACT_MS);
    if (!pg_is_idle_at(source->conn, member->host, member->port)) {
        pg_close_source(source);
        source->conn = pg_connect_member(pg, source->member);
        pg_set_timeout(pg, PG_ACT_MS);
    }
    PQclear(source->facts);
    source->facts = pg_query(pg, source->conn, source_sql, NULL);
    bool ok = source->facts && check_source(pg, source->facts, source);
    pg_set_timeout(pg, PG_ACT_MS);
    if (!ok &&
        (strstr(pg->err.text, "too many clients") || strstr(pg->err.text, "slots are reserved")))
        gtm_error_set(&pg->err, pg->err.code,
                      "it has no free connection. Free one; from PostgreSQL 16 on, "
                      "reserved_connections keeps some for gtm. If commits wait, apply sync: "
                      "{when_no_voter: continue} first");
    if (!ok)
        gtm_error_wrap(&pg->err, "nothing is copied from %s",
                       repl_member_name(pg->call->spec, source->member));
    return ok;
}

static bool has_state_apart(struct pg *pg)
{
    char data[PATH_MAX], state[PATH_MAX];
    return !realpath(pg->data, data) || !realpath(pg->state, state) ||
           !pg_begins(pg_path("%s/", state).s, pg_path("%s/", data).s) ||
           pg_fail(pg, GTM_EINVAL, "the agent's folder %s lies in the database's: move it out",
                   pg->state);
}

bool pg_may_rebuild(struct pg *pg)
{
    struct pg_path program, mount = pg_mounted_part(pg);
    if (*mount.s)
        return pg_fail(pg, GTM_EUNSUPPORTED,
                       "%s is a mount point: mount the whole data folder, or use a tablespace",
                       mount.s);
    return has_state_apart(pg) && pg_find_program(pg, "pg_basebackup", &program);
}

/* A member that has been away may have a disk that the database has outgrown. If a size is unknown,
 * the copy itself finds out. */
static bool copy_would_fit(struct pg *pg, const struct pg_source *source)
{
    PGresult *r =
        pg_query(pg, source->conn, "SELECT pg_tablespace_size('pg_default') AS bytes", NULL);
    uint64_t needed = r ? pg_number(r, 0, "bytes") : 0, space = pg_free_bytes(pg->data);
    PQclear(r);
    pg_set_timeout(pg, PG_LONG_MS);
    bool fits = needed <= space || !pg_add_data_bytes(pg, &space) ||
                !pg_each_file(pg, pg_in_data(pg, "pg_wal").s, pg_add_size, &space) ||
                needed <= space;
    bool may_begin = fits && (!source->keeps_data || pg_has_space_for_both(pg));
    pg_set_timeout(pg, PG_ACT_MS);
    if (may_begin)
        return true;
    if (fits)
        gtm_error_set(
            &pg->err, GTM_ELIMIT,
            "its disk has no space for a second copy, and with so few members gtm deletes "
            "none: enlarge that, or stop its agent and server, and move its data away");
    else
        gtm_error_set(&pg->err, GTM_ELIMIT,
                      "it keeps its data, because the primary's %" PRIu64 " MB exceed the %" PRIu64
                      " MB that its disk could take: enlarge that, or move %s away",
                      needed / 1000000, space / 1000000, pg->data);
    pg->rejoin.copy_error = pg->err;
    pg->rejoin.copy_due_ms = pg_now_ms() + NO_SPACE_PAUSE_MS;
    return false;
}

/* A base backup takes two replication connections, which have other rules and limits than SQL. */
static bool may_copy(struct pg *pg, const struct pg_source *source)
{
    if (pg->empty || pg_torn(pg) != PG_WHOLE)
        return true;
    if (pg_now_ms() < pg->rejoin.copy_due_ms) {
        pg->err = pg->rejoin.copy_error;
        return false;
    }
    if (!copy_would_fit(pg, source))
        return false;
    if (pg_rejoin_config(pg)->command && !pg->rejoin.copy_pause_ms && !source->keeps_data)
        return true;
    PGconn *data = pg_connect_sender(pg, source->member);
    pg_set_timeout(pg, PG_ACT_MS);
    bool streams = pg->postmaster && pg->status.streaming; /* that connection is about to be free */
    PGconn *wal = data && !streams ? pg_connect_sender(pg, source->member) : NULL;
    bool ok = data && (streams || wal);
    PQfinish(data);
    PQfinish(wal);
    pg_set_timeout(pg, PG_ACT_MS);
    if (!ok)
        gtm_error_wrap(&pg->err, "it keeps its data, because the primary would refuse a copy");
    return ok;
}

static bool may_rejoin(struct pg *pg, const struct pg_source *source, bool rewinds)
{
    struct pg_path program;
    if (pg_rewind_is_open(pg))
        return pg_close_rewind(pg) &&
               pg_fail(pg, GTM_ESTATE, "its last rewind had not ended, so it is checked again");
    if (!pg->empty && pg->control.system_id != pg->call->system_id)
        return pg_fail(pg, GTM_ECONFLICT,
                       "%s holds another database (system id %" PRIu64
                       "): move it away to have the member rebuilt",
                       pg->data, pg->control.system_id);
    if (!rewinds)
        return pg_may_rebuild(pg) && pg_check_configuration(pg, source) && may_copy(pg, source);
    if (!pg->control.can_rewind || pg_torn(pg) != PG_WHOLE)
        return pg_fail(
            pg, GTM_ESTATE,
            "its last rewind or rebuild is not finished, or it has neither checksums nor "
            "wal_log_hints: it must be rebuilt");
    return has_state_apart(pg) && pg_find_program(pg, "pg_rewind", &program);
}

/* Where the histories part; unknown when they do not. */
static struct repl_position find_fork(struct pg *pg, const struct pg_source *source,
                                      uint32_t timeline, bool wrote)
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
    for (unsigned k = 0; k < own.count; k++)
        if (own.ends[k].timeline == source->timeline) /* it was promoted by hand */
            return own.ends[k];
    return timeline != source->timeline || wrote ? fork : (struct repl_position){0};
}

/* As a standby it recovers without writing WAL, and can tell the names of its tables. */
static bool replay_all(struct pg *pg, unsigned patience_ms)
{
    if (!pg_seal(pg) && !(pg_may_wait(pg, "the fence") && pg_kill(pg) && pg_start_sealed(pg) &&
                          pg_await_start(pg, patience_ms)))
        return false;
    pg->started_sealed = false;
    return pg->status.delayed || pg_await_still(pg);
}

/* Somebody may have promoted it since the last inspection. That must stay to be seen. */
static bool seal_unless_writer(struct pg *pg)
{
    if (pg_is_writer(pg))
        return pg_fail(pg, GTM_ESTATE, "it is a primary, or would start as one: it is not rewound");
    return pg_has_stopped(pg) || pg_seal(pg);
}

static bool stop_for_rewind(struct pg *pg, const struct pg_source *source, uint32_t timeline)
{
    /* pg_rewind would find nothing to do for a twin, and leave its rows. */
    pg->needs_rebuild = timeline == source->timeline;
    if (pg->needs_rebuild)
        return pg_fail(pg, GTM_ESTATE,
                       "its timeline has the number of the source's: it must be rebuilt");
    /* Only a stop that has no restartpoint to make notes the very end of replay. */
    pg_set_timeout(pg, PG_LONG_MS);
    if (!pg_exec(pg, "CHECKPOINT") || !pg_shut_down(pg) || !pg_read_control(pg))
        return false;
    if (!seal_unless_writer(pg))
        return false;
    pg->needs_rebuild = pg->version < 16 && pg->control.checkpoint.timeline != timeline;
    if (pg->needs_rebuild)
        return pg_fail(
            pg, GTM_ESTATE,
            "pg_rewind needs a checkpoint on timeline %u, and there is none: it must be rebuilt",
            timeline);
    return pg_hide_timelines(pg, timeline);
}

/* *ret_fork: where the two history files part, which is where pg_rewind will find the fork. */
static bool keep_tail_and_stop(struct pg *pg, const struct pg_source *source,
                               struct repl_position fork, bool rewinds,
                               struct repl_position *ret_fork)
{
    if (pg->empty || pg_torn(pg) != PG_WHOLE)
        return pg_kill(pg);
    if (rewinds && !seal_unless_writer(pg))
        return false;
    bool wrote = pg->control.state == PG_IN_PRODUCTION || pg->control.state == PG_SHUT_DOWN;
    bool replayed = replay_all(pg, rewinds ? PG_LONG_MS : PG_ACT_MS);
    if (!replayed && (rewinds || !pg_kill(pg)))
        return false;
    uint32_t timeline = replayed ? pg->status.position.timeline : pg->control.timeline;
    *ret_fork = find_fork(pg, source, timeline, wrote);
    if (!fork.timeline)
        fork = *ret_fork;
    if (fork.timeline && !pg_keep_tail(pg, fork, timeline, source->heartbeat, PG_TAIL_LEAST_BYTES))
        return false;
    /* Only an undo makes the delayed member the primary. It discards hours of writes on purpose,
     * and clients wait for this rewind. */
    bool undoes = pg->call->spec->members[source->member].delay_ms;
    if (fork.timeline && !undoes &&
        !pg_keep_tail_rows(pg, fork, replayed ? pg->status.position : (struct repl_position){0}))
        return false;
    return rewinds ? stop_for_rewind(pg, source, timeline) : pg_kill(pg);
}

/* "1234/5678 kB (21%)" */
void pg_on_progress(void *ctx, const char *line)
{
    const struct pg *pg = ctx;
    const char *at = strstr(line, " kB (");
    unsigned long percent = at ? strtoul(at + strlen(" kB ("), NULL, 10) : ULONG_MAX;
    if (percent <= 100 && pg->call->percent)
        atomic_store(pg->call->percent, (unsigned)percent);
}

/* The signal comes first, so that the database is never in its folder without one. It replaces a
 * link too. */
static bool install_copy(struct pg *pg, const struct repl_action *action,
                         const struct pg_source *source, bool backup)
{
    bool intact = pg_file_is(pg_in_state(pg, "torn").s, PG_MARK_WORKING);
    pg_set_timeout(pg, PG_LONG_MS);
    return gtm_fs_write_atomic(pg_in_data(pg, "standby.signal").s, "", 0, 0600, &pg->err) == 0 &&
           pg_unstage(pg) &&
           /* A snapshot brings the settings that gtm gave its source. */
           (!backup || pg_remove(pg, pg_in_data(pg, PG_LOCAL_FOLDER).s)) &&
           pg_drop_stale_files(pg) && pg_restore_configuration(pg, source, intact, backup) &&
           pg_remove(pg, pg_in_data(pg, PG_WORK).s) &&
           (backup ? pg_set_backup_history(pg, source)
                   : pg_remove(pg, pg_in_state(pg, "from-backup").s)) &&
           pg_set_upstream(pg, action, false) && pg_sync_volumes(pg);
}

static bool start_copy(struct pg *pg, const struct pg_source *source)
{
    if (!pg_read_folder(pg))
        return false;
    struct repl_position start = pg_label_start(pg, pg->data);
    pg->needs_rebuild = false;
    pg->rejoin.lacking_ms = 0;
    pg->rejoin.has_streamed = false;
    return pg_drop_forked_wal(pg, source) && pg_start(pg) &&
           pg_await_copy(pg, source, start.timeline ? start.lsn : pg->control.redo_lsn) &&
           pg_expect_role(pg, REPL_STANDBY) && pg_set_torn(pg, PG_WHOLE);
}

/* Another copy would end the same way: the fault is in this host's settings. */
static bool is_fault_of_host(const struct pg *pg)
{
    static const char *const patterns[] = {
        "*configuration file*", "*private key*",           "*certificate*",
        "*TCP/IP sockets*",     "*could not load*",        "*shared memory*",
        "*lock file*",          "*could not access file*", NULL};
    return !pg->postmaster && repl_matches(pg->err.text, patterns);
}

/* A whole copy that has not opened yet gets one more start before it is thrown away. *ret_ended:
 * that has settled the action, one way or the other. */
static bool resume_copy(struct pg *pg, const struct repl_action *action,
                        const struct pg_source *source, bool *ret_ended)
{
    bool opened = pg_kill(pg) && pg_set_upstream(pg, action, false) && start_copy(pg, source);
    *ret_ended = opened || is_fault_of_host(pg) || repl_is_cancelled(pg->call);
    if (!*ret_ended && pg_is_from_backup(pg))
        pg_give_up_backup(pg);
    return opened;
}

static bool fetch_copy(struct pg *pg, struct pg_source *source, bool backup)
{
    const char *mark = pg_has_own_files(pg) ? PG_MARK_WORKING : PG_MARK_MIXED;
    pg_close_source(source);
    return backup ? pg_set_torn_as(pg, mark) && pg_fetch_backup(pg, source)
                  : pg_fetch_primary(pg, source, mark);
}

static bool run_rejoin(struct pg *pg, const struct repl_action *action, struct pg_source *source)
{
    bool rewinds = action->kind == REPL_DO_REWIND, ended = false;
    struct repl_position fork = {0};
    if (!pg_conninfo(pg, source->member, PG_AGENT_NAME, source->conninfo) ||
        !pg_write_passfile(pg) || !pg_query_source(pg, source) || !may_rejoin(pg, source, rewinds))
        return false;
    if (!pg->empty && pg_torn(pg) == PG_COPIED && !action->saved.tainted) {
        bool opened = resume_copy(pg, action, source, &ended);
        if (ended)
            return opened;
        pg_set_timeout(pg, PG_ACT_MS);
    }
    /* A file that cannot be saved stays in place all the same, and inspections report it. */
    pg_save_configuration(pg);
    /* The stop may take long, so the source is asked again. */
    if (!pg_claim_volumes(pg, source) ||
        !keep_tail_and_stop(pg, source, action->fork, rewinds, &fork) ||
        !pg_query_source(pg, source) || !pg_claim_volumes(pg, source) || !pg_note_slots_to_lose(pg))
        return false;
    bool backup = !rewinds && !source->keeps_data && pg_wants_backup(pg);
    return (rewinds ? pg_rewind(pg, source, fork) : fetch_copy(pg, source, backup)) &&
           install_copy(pg, action, source, backup) && pg_set_torn(pg, PG_COPIED) &&
           start_copy(pg, source);
}

bool pg_rejoin(struct pg *pg, const struct repl_action *action)
{
    struct pg_source source = {
        .member = action->member, .timeline = action->timeline, .keeps_data = action->keeps_data};
    pg_end_catch_up(pg);
    bool ok = run_rejoin(pg, action, &source);
    pg_close_source(&source);
    PQclear(source.facts);
    if (ok)
        pg_complete_lost_rows(pg, pg->status.position.lsn, pg_log_in);
    return ok;
}
