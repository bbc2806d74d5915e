/* SPDX-License-Identifier: Apache-2.0
 *
 * An inspection: reads the files, queries the running server, and derives the member's role,
 * position and upstream from both.
 */
#include "replication/core/checks/slow.h"
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/mem.h"
#include "replication/driver/postgresql/fallback_int.h"
#include "replication/driver/postgresql/tables_int.h"
#include "replication/driver/postgresql/unlogged_int.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define ARCHIVE_MS      60000u /* after a STOP; an archiver that takes longer hangs */
#define STAMP_FAILED_MS 3000u
#define BEAT_MS         250u
#define UNFILLED_MS     2000u /* after FOLLOW; then the move is over, or slow anyway */
#define WAKE_MS         20u   /* for a process that was woken; else the next inspection goes on */

/* pg_stat_wal_receiver hides a receiver that is still connecting, and gives one that has had no
 * message its time of birth for both ends of the last. */
static const char status_sql[] =
    "SELECT standby, a.*, w.sender_host, w.sender_port, pg_last_wal_receive_lsn() AS received,"
    " CASE WHEN standby THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END AS lsn,"
    " CASE WHEN NOT standby THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END AS timeline,"
    " CASE WHEN standby THEN pg_is_wal_replay_paused() END AS paused,"
    " CASE WHEN w.status = 'streaming' AND last_msg_receipt_time <> last_msg_send_time THEN"
    "  abs(extract(epoch FROM clock_timestamp() - last_msg_receipt_time) * 1000)::int8"
    " END AS silent_ms,"
    " current_setting('primary_conninfo') AS conninfo,"
    " current_setting('primary_slot_name') AS slot,"
    " current_setting('synchronous_standby_names') AS standby_names,"
    " current_setting('restore_command') <> '' AS restores,"
    " current_setting('recovery_target_timeline') = 'latest' AS latest,"
    " current_setting('recovery_min_apply_delay') <> '0' AS delayed,"
    " current_setting('track_activities') = 'off' AS untracked"
    " FROM pg_is_in_recovery() standby CROSS JOIN (SELECT"
    "  max(pid) FILTER (WHERE backend_type = 'startup') AS startup,"
    "  max(pid) FILTER (WHERE backend_type = 'walreceiver') AS receiver,"
    "  max(pid) FILTER (WHERE backend_type = 'checkpointer') AS checkpointer,"
    "  bool_or(wait_event = 'RecoveryRetrieveRetryInterval') AS replay_idle,"
    "  bool_or(wait_event = 'RecoveryWalStream') AS awaits_stream,"
    "  bool_or(backend_type = 'startup' AND (wait_event_type IN ('Lock', 'BufferPin')"
    "   OR wait_event LIKE 'RecoveryConflict%')) AS replay_blocked,"
    "  bool_or(wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')) AS checkpointer_idle,"
    "  min(pid) FILTER (WHERE backend_type = 'client backend'"
    "   AND wait_event IN ('DataFileExtend', 'DataFileWrite')) AS file_writer,"
    "  bool_or(lower(wait_event) IN ('walwrite', 'walsync', 'walinitwrite', 'walinitsync'))"
    "   AS wal_awaited,"
    "  bool_or(application_name = '" PG_AGENT_NAME "' AND wait_event_type IN ('IO', 'LWLock')"
    "   AND query LIKE 'INSERT INTO gtm.heartbeat%') AS heartbeat_waits,"
    "  bool_or(backend_xid IS NOT NULL AND backend_type <> 'autovacuum worker'"
    "   AND application_name <> '" PG_AGENT_NAME "') AS client_writes,"
    "  max(application_name) FILTER (WHERE application_name LIKE '" PG_NOTICE_NAME "%'"
    "   AND usesysid = to_regrole('" PG_ROLE "')) AS herald,"
    "  bool_or(wait_event = 'SyncRep' AND wait_event_type = 'IPC') AS a_commit_waits"
    "  FROM pg_stat_get_activity(NULL)) a LEFT JOIN pg_stat_wal_receiver w ON true";

/* A login to either database may hang until the deadline, so after failures they take turns. */
static PGresult *query_status(struct pg *pg)
{
    bool failed = pg->status_failed && pg->status_failed == pg->postmaster;
    if (failed || pg->session.in_template)
        pg_choose_database(pg);
    bool kept = pg->session.conn != NULL;
    PGresult *r = pg_sql_prepared(pg, "status", status_sql, &pg->session.prepared);
    if (!r && kept && pg->err.code != GTM_ETIMEOUT) /* the session was ended, or recovery was */
        r = pg_sql_prepared(pg, "status", status_sql, &pg->session.prepared);
    pg->status_failed = r || failed ? 0 : pg->postmaster;
    if (r)
        pg->no_database_ms = 0;
    return r;
}

static bool read_status_row(struct pg *pg)
{
    struct pg_status *s = &pg->status;
    PGresult *r = query_status(pg);
    if (!r)
        return false;
    *s = (struct pg_status){.standby = pg_flag(r, 0, "standby"),
                            .paused = pg_flag(r, 0, "paused"),
                            .delayed = pg_flag(r, 0, "delayed"),
                            .untracked = pg_flag(r, 0, "untracked"),
                            .position = {(uint32_t)strtoul(pg_text(r, 0, "timeline"), NULL, 16),
                                         pg_parse_lsn(pg_text(r, 0, "lsn"))},
                            .received_lsn = pg_parse_lsn(pg_text(r, 0, "received")),
                            .startup = (pid_t)pg_number(r, 0, "startup"),
                            .receiver = (pid_t)pg_number(r, 0, "receiver"),
                            .checkpointer = (pid_t)pg_number(r, 0, "checkpointer"),
                            .asked_ms = pg->boot_ms,
                            .file_writer = (pid_t)pg_number(r, 0, "file_writer"),
                            .wal_awaited = pg_flag(r, 0, "wal_awaited"),
                            .client_writes = pg_flag(r, 0, "client_writes"),
                            .heartbeat_waits = pg_flag(r, 0, "heartbeat_waits"),
                            .replay_idle = pg_flag(r, 0, "replay_idle"),
                            .replay_blocked = pg_flag(r, 0, "replay_blocked"),
                            .awaits_stream = pg_flag(r, 0, "awaits_stream"),
                            .checkpointer_idle = pg_flag(r, 0, "checkpointer_idle"),
                            .a_commit_waits = pg_flag(r, 0, "a_commit_waits"),
                            .streaming = *pg_text(r, 0, "silent_ms") &&
                                         pg_number(r, 0, "silent_ms") <= REPL_SILENT_MS,
                            .silent_ms = (uint32_t)pg_number(r, 0, "silent_ms"),
                            .restores = pg_flag(r, 0, "restores"),
                            .follows_latest = pg_flag(r, 0, "latest"),
                            .sender_port = (unsigned)pg_number(r, 0, "sender_port")};
    snprintf(s->sender_host, sizeof(s->sender_host), "%s", pg_text(r, 0, "sender_host"));
    snprintf(s->stop_notice, sizeof(s->stop_notice), "%s", pg_text(r, 0, "herald"));
    snprintf(s->slot, sizeof(s->slot), "%s", pg_text(r, 0, "slot"));
    snprintf(s->conninfo, sizeof(s->conninfo), "%s", pg_text(r, 0, "conninfo"));
    snprintf(s->standby_names, sizeof(s->standby_names), "%s", pg_text(r, 0, "standby_names"));
    PQclear(r);
    if (!*s->standby_names)
        pg->session.checkpointer_signalled = pg->session.commits_wait = false;
    if (*s->conninfo || s->restores || s->receiver)
        pg->session.woken_lsn = pg->session.still_lsn = 0;
    return true;
}

static void close_sender(struct pg *pg)
{
    PQfinish(pg->session.sender);
    pg->session.sender = NULL;
}

/* 0: failed. */
static uint32_t read_replay_timeline(struct pg *pg)
{
    if (!pg->session.sender)
        pg->session.sender = pg_connect_local(pg, PQdb(pg->session.conn), true);
    PGresult *r = pg_query(pg, pg->session.sender, "IDENTIFY_SYSTEM", NULL);
    uint32_t timeline = (uint32_t)pg_number(r, 0, "timeline");
    PQclear(r);
    if (!timeline)
        close_sender(pg);
    return timeline;
}

/* The timeline of replay only rises. It is that of a position if it was reached before the position
 * was read, and afterwards is still the same or the last that the server knows. */
bool pg_read_status(struct pg *pg)
{
    struct pg_session *session = &pg->session;
    while (read_status_row(pg) && pg_scan_timelines(pg)) {
        uint32_t reached = session->replay_timeline > pg->control.timeline
                               ? session->replay_timeline
                               : pg->control.timeline;
        if (pg->status.standby)
            pg->status.position.timeline = reached;
        if (!pg->status.standby || reached >= pg->target_timeline) {
            close_sender(pg);
            return true;
        }
        session->replay_timeline = read_replay_timeline(pg);
        if (session->replay_timeline == reached)
            return true;
        if (!session->replay_timeline || !pg_sleep(pg, "replay to change its timeline"))
            break;
    }
    return false;
}

static bool await_sleep(pid_t pid)
{
    for (uint64_t end_ms = pg_now_ms() + WAKE_MS; !pg_is_asleep(pid); poll(NULL, 0, 1))
        if (pg_now_ms() >= end_ms)
            return false;
    return true;
}

/* Positions cannot tell: that of receipt is lost in a restart, and lies beyond replay for ever
 * after half a record. Nor can one sleep: when its stream ends, replay sleeps before it reads the
 * rest. So it is woken, which also makes it read the seal, and must fall asleep again where it was.
 */
bool pg_is_still(struct pg *pg)
{
    const struct pg_status *s = &pg->status;
    struct pg_session *session = &pg->session;
    if (!s->standby || *s->conninfo || s->restores || s->receiver || !s->position.lsn)
        return false;
    if (session->still_lsn == s->position.lsn)
        return true;
    if (session->woken_lsn != s->position.lsn) {
        if (!s->replay_idle || !pg_is_asleep(s->startup) || !pg_signal(pg, s->startup, SIGHUP))
            return false;
        session->woken_lsn = s->position.lsn;
    }
    if (!await_sleep(s->startup) || !pg_read_status(pg) || !s->replay_idle ||
        session->woken_lsn != s->position.lsn)
        return false;
    session->still_lsn = s->position.lsn;
    return true;
}

/* No commit waits for a standby until the checkpointer has read that there are any, and it reads
 * nothing while it is busy. */
bool pg_commits_wait(struct pg *pg)
{
    const struct pg_status *s = &pg->status;
    struct pg_session *session = &pg->session;
    if (session->commits_wait || !*s->standby_names)
        return session->commits_wait;
    if (!session->checkpointer_signalled)
        session->checkpointer_signalled = pg_signal(pg, s->checkpointer, SIGHUP);
    bool proven = s->a_commit_waits ||
                  (s->checkpointer_idle && await_sleep(s->checkpointer) && pg_read_status(pg) &&
                   s->checkpointer_idle && session->checkpointer_signalled);
    session->commits_wait = proven;
    return proven;
}

static int find_upstream(struct pg *pg, const char *conf)
{
    const struct repl_spec *spec = pg->call->spec;
    const struct pg_status *s = &pg->status;
    char conninfo[PG_VALUE_BYTES];
    if (s->restores || !pg_conf_has(conf, "restore_command", "") ||
        !pg_conf_has(conf, "primary_conninfo", s->conninfo))
        return REPL_FOREIGN;
    if (!*s->conninfo) /* while replay is held up it is never still: it wants another SEAL */
        return s->receiver || s->awaits_stream || s->paused || s->replay_blocked ? REPL_FOREIGN
                                                                                 : REPL_NOBODY;
    if (!s->follows_latest || !pg_same(s->standby_names, PG_NO_STANDBY) ||
        !pg_conf_has(conf, "synchronous_standby_names", PG_NO_STANDBY))
        return REPL_FOREIGN;
    for (int m = 0; m < spec->members_count; m++) {
        const struct repl_member *member = &spec->members[m];
        if (s->sender_port &&
            (s->sender_port != member->port || !pg_same(s->sender_host, member->host)))
            continue;
        if (pg_conninfo(pg, m, repl_member_name(spec, pg->call->me), conninfo) &&
            pg_same(conninfo, s->conninfo))
            return m;
    }
    return REPL_FOREIGN;
}

/* After `still`, so that a stamp which is missing then stays missing. That may cost a rebuild, so
 * an error counts as such only when it lasts. */
static bool find_stamp(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct pg_session *session = &pg->session;
    if (session->has_tables && session->stamped_timeline != db->position.timeline &&
        session->unstamped_lsn != db->position.lsn) {
        /* A lock that was replayed stays until its transaction ends: after a seal, for good. */
        PGresult *r = pg_sql(pg,
                             "SET LOCAL lock_timeout = 20;"
                             "SELECT timeline FROM gtm.epoch ORDER BY epoch DESC LIMIT 1",
                             NULL);
        if (!r && pg->err.code != GTM_ESTATE)
            return false;
        session->stamped_timeline = (uint32_t)pg_number(r, 0, "timeline");
        session->unstamped_lsn = r ? db->position.lsn : 0;
        if (r || !session->stamp_failed_ms)
            session->stamp_failed_ms = r ? 0 : pg_now_ms();
        if (!r) {
            db->still &= pg_now_ms() - session->stamp_failed_ms > STAMP_FAILED_MS;
            gtm_error_wrap(&pg->err, "gtm.epoch cannot be read, so its timeline is not confirmed "
                                     "(see the server's log)");
            pg_report_error(pg, findings->error);
        }
        PQclear(r);
    }
    db->stamped = session->stamped_timeline == db->position.timeline;
    return true;
}

static bool inspect_standby(struct pg *pg, const char *conf, struct repl_database *db,
                            struct repl_findings *findings)
{
    db->role = REPL_STANDBY;
    db->delayed = pg->status.delayed;
    if (!pg_inspect_delay(pg, db, findings))
        return false;
    db->upstream = find_upstream(pg, conf);
    db->streaming = pg->status.streaming;
    db->silent_ms = pg->status.silent_ms;
    db->inherited = db->upstream == REPL_FOREIGN && pg->status.sender_port && *pg->status.conninfo;
    db->still = db->upstream == REPL_NOBODY && pg_is_still(pg);
    if (!find_stamp(pg, db, findings))
        return false;
    pg->lags.timeline = 0;
    pg_end_lookup(pg);
    if (pg->status.paused && !db->delay.arrived)
        pg_explain_pause(pg, findings->error);
    else if (db->streaming)
        memset(pg->limits, 0, sizeof(pg->limits));
    pg_commits_wait(pg); /* now, so that a promotion need not wait for the proof */
    pg_diagnose_stream(pg, db, findings);
    pg_catch_up(pg, db, findings);
    /* The next FOLLOW does without the slot, or restarts the server. An inherited stream gets no
     * SEAL before that, which would make a server with low limits exit. */
    db->inherited |= db->upstream >= 0 && pg->session.limits_low && pg_needs_restart(pg);
    if ((pg->diagnosis.slot_gone || (db->upstream >= 0 && pg_needs_restart(pg))) && !db->wal_gone)
        db->upstream = REPL_FOREIGN;
    if (db->torn && pg_torn(pg) == PG_COPIED) { /* it answers, so it is consistent */
        if (!pg_set_torn(pg, PG_WHOLE))
            return false;
        db->torn = false;
    }
    return true;
}

static bool read_epoch_and_beat(struct pg *pg, struct repl_database *db,
                                struct repl_findings *findings)
{
    PGresult *r = pg_sql(pg, "SELECT max(epoch) AS epoch FROM gtm.epoch", NULL);
    bool has_epoch = r != NULL;
    if (!has_epoch && !(pg->err.code == GTM_ESTATE && pg_same(pg->sqlstate, PG_LOCK_TIMEOUT)))
        return false;
    db->stamped_epoch = (int64_t)pg_number(r, 0, "epoch");
    PQclear(r);
    uint64_t now_ms = pg_now_ms();
    /* Each further heartbeat that hangs would take another connection from the clients. */
    if (!pg->call->leads || pg->status.heartbeat_waits || now_ms / BEAT_MS == pg->beat_ms / BEAT_MS)
        return has_epoch;
    pg->beat_ms = now_ms;
    bool written = pg_write_heartbeat(pg);
    if (written || pg->err.code == GTM_ETIMEOUT) /* not the wait for a lock */
        findings->commit_ms =
            REPL_IDLE_COMMIT_MS + (pg->status.client_writes ? pg_now_ms() - now_ms + 1 : 0);
    if (written) /* a slow disk must not make the checks after this one fail */
        pg->deadline_ms += pg_now_ms() - now_ms;
    return written && has_epoch;
}

/* A promotion's own checkpoint is spread over minutes, and before version 16 a primary that is lost
 * without one cannot be rewound. Nobody waits for this one: the server ends it without its client.
 */
static void start_first_checkpoint(struct pg *pg, const struct repl_database *db,
                                   struct repl_findings *findings)
{
    if (pg->session.checkpoint_sent || !pg->call->leads || !db->settled ||
        pg->control.checkpoint.timeline == db->position.timeline)
        return;
    if (!pg->session.checkpoint_due) { /* not in the inspection that a move waits for */
        pg->session.checkpoint_due = true;
        return;
    }
    PGconn *conn = pg_connect_local(pg, "postgres", false);
    if (!conn || !PQsendQuery(conn, "CHECKPOINT"))
        repl_defect_add(&findings->defects, REPL_DEFECT_NO_CHECKPOINT, "");
    PQfinish(conn);
    pg->session.checkpoint_sent = true;
}

static bool inspect_primary(struct pg *pg, const char *conf, struct repl_database *db,
                            struct repl_findings *findings)
{
    const char *names = pg->status.standby_names;
    db->role = REPL_PRIMARY;
    db->writer = true;
    db->upstream = REPL_NOBODY;
    bool in_file = pg_conf_has(conf, "synchronous_standby_names", names);
    /* Files that were lost during this inspection must not pass for a changed quorum, which would
     * hold up the failover. */
    if (!in_file && !pg_exists(pg_in_data(pg, "global/pg_control").s))
        return pg_fail(pg, GTM_ESTATE, "global/pg_control is gone: rebuild this member");
    /* A server that cannot reload goes on with its quorum, whatever the file says. */
    if ((in_file || repl_defect_has(&findings->defects, REPL_DEFECT_NO_RELOAD)) &&
        pg_parse_quorum(pg->call->spec, names, &db->quorum))
        db->quorum_known = in_file;
    else
        db->quorum = (struct repl_quorum){0};
    if (!pg_read_history(pg, db->position.timeline, &db->history) ||
        !pg_inspect_followers(pg, db, findings))
        return false;
    if (pg->session.has_tables && !read_epoch_and_beat(pg, db, findings)) {
        if (pg->err.code != GTM_ESTATE)
            return false;
        gtm_error_wrap(&pg->err, "the tables of schema gtm");
        pg_report_error(pg, findings->error);
        pg->session.checked_ms = 0;
    }
    if (db->set_up && pg_has_new_address(pg, db))
        db->set_up = false;
    start_first_checkpoint(pg, db, findings);
    return true;
}

static bool update_unlogged(struct pg *pg, const char *conf, const struct repl_database *db)
{
    const struct repl_call *call = pg->call;
    if (call->dry_run || call->changing || (db->role != REPL_PRIMARY && db->upstream < 0))
        return true;
    bool restarts_as_standby = db->role == REPL_PRIMARY && db->braked && call->leads;
    return pg_discard_unlogged(pg) && (!restarts_as_standby || pg_set_unlogged_hook(pg, conf));
}

static bool inspect_server(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    if (!pg_read_status(pg))
        return false;
    if (!pg_repair_history(pg))
        pg_report_error(pg, findings->error);
    if (!pg_check_set_up(pg))
        pg_report_error(pg, findings->error);
    pg->exit_reason[0] = '\0';
    db->position = pg->status.position;
    db->set_up = pg->session.set_up &&
                 (pg->status.standby || (pg->session.has_tables && pg->session.has_role));
    findings->defects = pg->session.defects;
    if (!repl_defect_has(&findings->defects, REPL_DEFECT_FSYNC))
        snprintf(findings->log_folders.paths[0], sizeof(*findings->log_folders.paths),
                 "%.500s/pg_wal", pg->data);
    char *conf = pg_read_settings(pg);
    bool ok =
        conf && (pg->status.standby ? inspect_standby : inspect_primary)(pg, conf, db, findings);
    /* The last findings then stay in the report, so that a plan still names what a move loses. */
    if (!ok && findings->commit_ms)
        findings->defects.checked = false;
    if (ok && !update_unlogged(pg, conf, db))
        pg_report_error(pg, findings->error);
    if (ok && pg_conf_has(conf, PG_NO_ZERO_FILL) && pg_now_ms() - pg->followed_ms > UNFILLED_MS)
        db->set_up = false;
    gtm_free(conf);
    db->unreachable = pg->session.unreachable;
    db->unbound = pg->session.unbound;
    pg->unit_unproven = false;
    pg_check_unit(pg, &findings->defects);
    if (!pg->owner.verifies)
        repl_trust_check_upstream(pg->state, pg->call->spec, db, &findings->defects);
    if (*pg->session.hazards)
        pg_report(findings->error, REPL_TEXT_BYTES, "%s", pg->session.hazards);
    db->newest_timeline = pg->newest_timeline;
    ok = ok && (!pg->call->dry_run || pg_preview_adoption(pg, &findings->outlook));
    if (ok) {
        pg_update_slots(pg, db, findings);
        pg_inspect_features(pg, db, &findings->defects);
        if (pg->call->dry_run)
            pg_preview_library(pg, &findings->outlook);
        findings->outlook.partial |= pg->call->dry_run && pg_scan_is_young(pg);
    }
    if (ok && pg->saved_for != pg->postmaster) { /* for the day when the folder is found empty */
        if (pg_save_configuration(pg))
            pg->saved_for = pg->postmaster;
        else
            pg_defect(&findings->defects, REPL_DEFECT_UNSAVED, "%s", pg->err.text);
    }
    return ok;
}

/* Leaves the role unknown when the server is to be asked. */
static bool inspect_files(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    bool closed = pg_close_rewind(pg);
    *db = (struct repl_database){.upstream = REPL_FOREIGN, .torn = pg_torn(pg) != PG_WHOLE};
    if (!closed || !pg_read_folder(pg))
        return false;
    if (pg->empty) {
        db->role = REPL_EMPTY;
        return true;
    }
    const char *status = pg->pid_file.status;
    db->system_id = pg->control.system_id;
    db->can_rewind = pg->control.can_rewind && !pg->needs_rebuild && !db->torn;
    db->writer =
        pg_is_writer(pg) ||
        ((pg->control.state == PG_IN_PRODUCTION || pg->control.state == PG_SHUTTING_DOWN) &&
         (pg_same(status, "ready") || pg_same(status, "stopping")));
    db->braked = db->writer && pg_has_restart_standby(pg);
    if (!pg_scan_timelines(pg) && !db->torn)
        return false;
    db->newest_timeline = pg->newest_timeline;
    if (!db->torn && !pg_inspect_delay(pg, db, findings))
        return false;
    if (pg_has_stopped(pg)) {
        db->role = REPL_STOPPED;
        db->clean = pg->control.state == PG_SHUT_DOWN && !db->torn;
        if (db->clean)
            db->position = (struct repl_position){pg->control.checkpoint.timeline,
                                                  pg->control.checkpoint.lsn + 1};
        db->archiving = db->clean && pg->postmaster && pg_now_ms() - pg->stopped_ms < ARCHIVE_MS &&
                        pg_count_unarchived(pg, db->position.timeline);
    } else if (pg_is_frozen(pg->postmaster)) {
        return pg_fail(pg, GTM_ESTATE, "the server's process %d is frozen: send it SIGCONT",
                       pg->postmaster);
    } else if (!pg_same(status, "ready")) {
        db->role = REPL_STARTING;
    }
    if (db->role != REPL_UNKNOWN) {
        pg_disconnect(pg); /* a smart shutdown waits for all sessions */
        pg_close_slot_session(pg);
        pg_pause_scan(pg);
        pg_end_diagnosis(pg);
        snprintf(findings->error, REPL_TEXT_BYTES, "%s",
                 pg_same(status, "standby")
                     ? "hot_standby is off: set it on, and restart the server"
                     : pg->exit_reason);
    }
    pg_inspect_opening(pg, db, findings);
    return true;
}

/* After the crash of one of its processes, the file goes on saying "ready". */
static bool is_recovering(const struct pg *pg, const struct gtm_error *why)
{
    return why->code == GTM_EUNREACHABLE && (pg->control.state == PG_IN_CRASH_RECOVERY ||
                                             strstr(why->text, "the database system is"));
}

void pg_inspect(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    *findings = (struct repl_findings){0};
    pg_read_last_tail(pg, &findings->tail);
    pg_update_options(pg);
    if (!inspect_files(pg, db, findings) || (db->role == REPL_EMPTY && pg->call->dry_run &&
                                             !pg_preview_adoption(pg, &findings->outlook))) {
        pg_report_error(pg, findings->error);
    } else if (db->role == REPL_STARTING) {
        if (!pg_renew_restart_standby(pg))
            pg_report_error(pg, findings->error);
    } else if (db->role == REPL_UNKNOWN && !inspect_server(pg, db, findings)) {
        struct gtm_error why = pg->err;
        findings->error[0] = '\0';
        pg_report_error(pg, findings->error);
        /* Discard the partial results. The server may just have stopped. */
        if (inspect_files(pg, db, findings) && db->role == REPL_UNKNOWN &&
            is_recovering(pg, &why)) {
            db->role = REPL_STARTING;
            snprintf(findings->error, REPL_TEXT_BYTES,
                     "the server recovers from a crash: see its log");
        }
    }
    if (pg->version < 14 && pg->status.untracked && !findings->error[0] &&
        (db->role == REPL_PRIMARY || db->role == REPL_STANDBY))
        pg_report(pg->call->dry_run ? findings->outlook.obstacle : findings->error, REPL_TEXT_BYTES,
                  "it shows no wait events, so it can neither confirm a quorum nor fence: set "
                  "track_activities = on, and reload");
    pg->lacks_wal &= db->role == REPL_STOPPED;
    db->lost_log = pg->lacks_wal;
    pg_inspect_keeper(pg, db, findings);
    pg_guard_reconnection(pg, db, findings);
    pg_find_signs(pg, db, findings);
    pg_repair_settings(pg, db, findings);
    pg_inspect_library(pg, db, &findings->defects);
    pg_inspect_unconfirmed(pg, db, &findings->defects);
    pg_save_environment(pg); /* also of one that does not answer; a check names a failure */
    findings->access = pg->owner.access;
    findings->tls = pg->owner.tls;
    repl_defects_summary(&findings->defects, findings->advice, sizeof(findings->advice));
    pg_trim_log(pg);
}
