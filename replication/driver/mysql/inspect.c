/* SPDX-License-Identifier: Apache-2.0
 *
 * What a reading of the server means for the core. An inspection changes little: it writes the
 * primary's heartbeat, repeats a voter's acknowledgement, ends sessions that hold up a move or
 * write on a standby, and cleans up after an action that the agent did not survive.
 */
#include "replication/driver/mysql/lost_int.h"

#include <dirent.h>
#include <errno.h>
#include <mariadb/errmsg.h>
#include <sys/stat.h>
#include <unistd.h>

#define RESTART_MS 500u   /* until a receiver that has given up is started again */
#define ASK_MS     5000u  /* between two queries to the primary */
#define REPAIR_MS  20000u /* for the primary's repair of gtm.generation to arrive */

/* --- a server that does not answer --- */

static enum repl_role role_of_folder(struct ms *ms, struct repl_findings *findings)
{
    DIR *dir = opendir(ms->data);
    bool empty = true, readable = dir || errno == ENOENT;
    for (const struct dirent *entry; dir && empty && (entry = readdir(dir));)
        empty = ms_is_hosts_file(ms, entry);
    if (dir)
        closedir(dir);
    if (readable && (empty || (ms->saved.torn && ms->saved.was_empty)))
        return REPL_EMPTY;
    if (readable && (ms->saved.torn || access(ms_text("%s/mysql", ms->data).s, F_OK) == 0))
        return REPL_STOPPED;
    MS_FMT(findings->error,
           readable ? "%s has files, but no database: correct `data` in its agent's file"
                    : "its agent cannot read %s: run it as the server's user",
           ms->data);
    return REPL_UNKNOWN;
}

static void inspect_folder(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    db->role = role_of_folder(ms, findings);
    db->signs = (struct repl_signs){.commits = true, .progress = 1};
    if (db->role == REPL_EMPTY) {
        db->writer = db->torn = false;
        db->newest_timeline = 0;
        if (ms->call->dry_run && !ms_try_option_file(ms))
            MS_FMT(findings->outlook.obstacle, "%s", ms->err.text);
    }
    if (db->role == REPL_STOPPED &&
        (ms->saved.by_hand.timeline || (ms->saved.crashed && !ms->saved.torn)))
        db->system_id = ms->call->system_id; /* an operator may yet choose it */
    if (ms->saved.writer && ms->call->quorum.acks && ms_shutdown_released_commits(ms)) {
        ms->saved.unconfirmed = true;
        findings->defects = ms->defects;
    }
    if (db->role == REPL_STOPPED && ms->launched)
        MS_FMT(findings->error, "the server does not start: %s", ms_last_error(ms).s);
}

/* While it recovers or shuts down it has no socket, or has one and does not greet. */
static void inspect_process(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    struct stat data;
    bool refused = ms->session.error == CR_CONNECTION_ERROR;
    bool silent = ms->session.error == CR_SERVER_LOST && !ms->answered &&
                  ms->saved.began != ms->server.start_ticks;
    MS_FMT(findings->error, "%s", ms->err.text);
    /* One that still takes clients on its port may only have lost its socket file. */
    if ((!refused && !silent) || (ms->saved.writer && ms->saved.began == ms->server.start_ticks)) {
        db->role = REPL_UNKNOWN;
        db->signs = repl_process_signs(ms->server, false, &ms->hang);
        return;
    }
    db->role = REPL_STARTING;
    db->signs.commits = true;
    if (ms->call->leads)
        db->signs.progress =
            1 + repl_process_progress(ms->server.pid, stat(ms->data, &data) == 0 ? data.st_dev : 0);
    if (!ms->call->dry_run)
        findings->error[0] = '\0';
}

static void name_log_folders(struct ms *ms, struct repl_log_folders *ret)
{
    const char *binary = ms_setting(ms, "log_bin_basename"), *name = strrchr(binary, '/');
    const char *redo = ms_setting(ms, "innodb_log_group_home_dir");
    if (name && ms_number(ms_setting(ms, "sync_binlog")) == 1)
        MS_FMT(ret->paths[0], "%.*s", (int)(name - binary), binary);
    if (ms_number(ms_setting(ms, "innodb_flush_log_at_trx_commit")) % 2) /* 1, or MariaDB's 3 */
        MS_FMT(ret->paths[1], "%s/%s", *redo == '/' ? "" : ms->data, redo);
}

/* --- a standby --- */

static int source_of(const struct ms *ms)
{
    const struct ms_stream *stream = &ms->status.stream;
    for (int m = 0; m < ms->call->spec->members_count; m++)
        if (ms_same(stream->host, ms->call->spec->members[m].host) &&
            stream->port == ms->call->spec->members[m].port)
            return m;
    return REPL_FOREIGN;
}

/* A MariaDB whose log began again, after a reset or a copy, does not know the GTIDs of earlier
 * primaries. On its own timeline, the same message would mean that it has lost transactions. */
static bool lacks_log(const struct ms *ms)
{
    const char *error = ms->status.stream.receiver_error;
    return strstr(error, "has purged") || strstr(error, "purged required") ||
           strstr(error, "Could not find GTID state") ||
           (ms->status.position.timeline < ms->call->timeline &&
            (strstr(error, "is missing the GTID") || strstr(error, "with higher sequence")));
}

/* A standby that is sealed but does not apply the rest of its relay log has the upstream
 * REPL_FOREIGN, so that the core asks for another SEAL. One that its owner has stopped is left
 * so. */
static int upstream_of(struct ms *ms, struct repl_database *db)
{
    const struct ms_status *s = &ms->status;
    const struct ms_stream *stream = &s->stream;
    int source = source_of(ms);
    bool sent = ms->saved.began == ms->server.start_ticks &&
                ms_same(ms->saved.upstream, repl_member_name(ms->call->spec, source));
    if (stream->receives || !stream->receiver_errno)
        ms->failed_ms = 0;
    else if (!ms->failed_ms)
        ms->failed_ms = gtm_boot_ms();
    if (stream->receives)
        return sent && ms_begins(stream->user, "gtm_") ? source : REPL_FOREIGN;
    /* A rebuild would take away the past that a delayed replica is kept for. */
    db->wal_gone = sent && !stream->delayed && lacks_log(ms) && source == ms->call->primary &&
                   !ms->call->changing;
    if (sent && (!ms->failed_ms || db->wal_gone || gtm_boot_ms() - ms->failed_ms < RESTART_MS))
        return source;
    return s->drained || ms_is_draining(ms) || stream->delayed ? REPL_NOBODY : REPL_FOREIGN;
}

/* How far the primary is now, as ms_gtids_reach counts; 0 = it does not say. Its last report may be
 * older than what this member has acknowledged. */
static uint64_t query_primary_reach(struct ms *ms, int primary)
{
    struct ms_gtids *set = gtm_calloc(1, sizeof(*set));
    struct ms_link link = {0};
    MYSQL_RES *row = NULL;
    bool good = set && ms_dial(ms, &link, primary, MS_READ_MS);
    ms_set_timeout(ms, MS_READ_MS);
    good = good &&
           ms_run(ms, &link, &row,
                  ms->mariadb ? "SELECT CONCAT(@@gtid_binlog_pos, ',', @@gtid_slave_pos)"
                              : "SELECT @@global.gtid_executed") &&
           ms_gtids_add(set, ms_cell(row, 0, 0), ms->mariadb);
    ms->ack_refused = link.error == MS_TOO_MANY_CONNECTIONS;
    uint64_t reach = good ? ms_gtids_reach(set, set) : 0;
    mysql_free_result(row);
    ms_disconnect(&link);
    gtm_free(set);
    ms_set_timeout(ms, MS_READ_MS);
    return reach;
}

/* M4. What it has dropped, it holds again once it is as far as the primary has been since. */
static void note_losses(struct ms *ms, const struct repl_database *db)
{
    const struct ms_status *s = &ms->status;
    uint64_t reach = ms_gtids_reach(&s->executed, &s->received);
    if (db->upstream == REPL_FOREIGN && !s->stream.receives)
        return; /* its relay log is yet to be read */
    /* A snapshot takes the agent's files back too, but not its report in etcd. */
    struct repl_position holds = db->received.timeline ? db->received : s->position;
    ms->saved.forgot |= !ms->has_compared && repl_position_compare(holds, ms->held) < 0;
    ms->has_compared = true;
    ms->held = db->received;
    if (reach < ms->reach || !db->streaming)
        ms->needed_reach = 0;
    ms->saved.forgot |= reach < ms->reach;
    ms->reach = reach;
    if (!ms->saved.forgot || !db->streaming || db->upstream != ms->call->primary ||
        ms->call->changing)
        return;
    if (!ms->needed_reach && gtm_boot_ms() - ms->asked_ms > ASK_MS) {
        ms->needed_reach = query_primary_reach(ms, db->upstream);
        ms->asked_ms = gtm_boot_ms();
    }
    if (ms->needed_reach && reach >= ms->needed_reach && !s->lacks_domain)
        ms->saved.forgot = false;
}

static bool is_refused(const struct ms *ms, const struct repl_database *db)
{
    return db->upstream >= 0 && db->upstream == ms->call->primary &&
           (db->streaming ? ms->ack_refused
                          : ms->status.stream.receiver_errno == MS_TOO_MANY_CONNECTIONS);
}

/* A source refuses a replica that has more of its transactions than it has itself, in these words
 * of MySQL and of MariaDB. */
static bool is_ahead_of_primary(const struct ms *ms, const struct repl_database *db)
{
    const char *error = ms->status.stream.receiver_error;
    return (strstr(error, "has more GTIDs than") || strstr(error, "not in the master's binlog")) &&
           !db->errant && !ms->call->changing && db->upstream >= 0 &&
           db->upstream == ms->call->primary &&
           repl_position_compare(ms_received_position(ms), ms->call->positions[db->upstream]) > 0;
}

/* The advice comes first, because the server's text may be cut. */
static void explain_receiver_error(const struct ms *ms, const struct repl_database *db,
                                   struct repl_findings *findings)
{
    const struct ms_stream *stream = &ms->status.stream;
    bool unreadable =
        strstr(stream->receiver_error, "fatal error 1236") && !db->wal_gone &&
        !ms->call->changing && db->upstream >= 0 && db->upstream == ms->call->primary &&
        repl_position_compare(ms_received_position(ms), ms->call->positions[ms->call->primary]) < 0;
    MS_FMT(findings->error, "it does not stream%s: %s",
           unreadable ? "; if that lasts, rebuild it" : "", stream->receiver_error);
}

static void explain_missing_rows(const struct ms *ms, struct repl_findings *findings)
{
    const char *group = ms->call->spec->name;
    struct ms_text changes = ms_lacked_changes(ms);
    if (changes.s[0])
        MS_FMT(findings->error, "it lacks %s: %s gtmctl replication rebuild %s %s", changes.s,
               ms_copy_may_discard(ms) ? "save them, and run" : "if gtm does not copy it soon, run",
               group, ms_name(ms));
    else if (ms->saved.lacks[0])
        MS_FMT(findings->error, "it may lack %s: gtmctl replication rebuild %s %s", ms->saved.lacks,
               group, ms_name(ms));
}

static void explain_stream_error(const struct ms *ms, const struct repl_database *db,
                                 struct repl_findings *findings)
{
    const struct ms_status *s = &ms->status;
    const char *group = ms->call->spec->name;
    bool unidentified = !s->stamped && ms->call->system_id && db->system_id != ms->call->system_id;
    if (unidentified && s->stream.channels)
        MS_FMT(findings->error,
               "it is left alone until it has replicated the database gtm from the primary: if "
               "that takes long, check its replication from %s with SHOW REPLICA STATUS",
               s->stream.host);
    else if (unidentified)
        MS_FMT(findings->error,
               "it lacks the database gtm and is no replica, so it is left alone: let it replicate "
               "from the primary, correct `data`, or stop it and move its data away to get a copy");
    else if (is_refused(ms, db) && !db->errant)
        MS_FMT(findings->error, REPL_NO_CONNECTION);
    else if (ms->saved.strayed)
        MS_FMT(findings->error,
               "it was made to follow another server than the primary: gtmctl replication rebuild "
               "%s %s",
               group, ms_name(ms));
    else if (ms->mariadb && ms->saved.errant)
        MS_FMT(findings->error,
               "its gtid_slave_pos has a domain that the primary lacks: take that out, or gtmctl "
               "replication rebuild %s %s",
               group, ms_name(ms));
    else if (ms->saved.forgot && s->lacks_domain && s->drained)
        MS_FMT(findings->error,
               "it lacks a GTID domain that the primary has: put that back into gtid_slave_pos, or "
               "gtmctl replication rebuild %s %s",
               group, ms_name(ms));
    else if (db->errant && s->stream.applier_error[0] && !s->stream.applies && ms->call->changing)
        MS_FMT(findings->error,
               "it is errant, and its applier has stopped: correct that, or give up its relay log "
               "by RESET REPLICA ALL: %s",
               s->stream.applier_error);
    else if (db->errant)
        MS_FMT(
            findings->error,
            "it has %" PRIu64 " errant transactions, which the primary lacks and a rebuild "
            "discards: %sgtmctl replication rebuild %s %s",
            s->errant,
            ms->mariadb
                ? ""
                : "undo their changes and commit empty ones with their GTIDs on the primary, or ",
            group, ms_name(ms));
    else if (s->stream.applier_error[0] && !s->stream.applies && !s->drained && !s->errant)
        MS_FMT(findings->error,
               "its applier has stopped: correct that and START REPLICA, or rebuild it: %s",
               s->stream.applier_error);
    else if (s->stream.receiver_error[0] && db->upstream != REPL_NOBODY && !db->streaming)
        explain_receiver_error(ms, db, findings);
    else if (!ms->call->moving && !ms_accepts(ms, REPL_DEFECT_INCOMPLETE))
        explain_missing_rows(ms, findings);
}

/* The core asks for a SEAL of a standby whose upstream is REPL_FOREIGN, and else for a SET_UP. */
static void ask_for_repairs(struct ms *ms, struct repl_database *db)
{
    bool harmless = ms_has_harmless_gtids(ms), drops = ms_watch_backlog(ms, db);
    db->errant = ms->status.errant && !harmless;
    db->set_up &= !(harmless && ms_reset_is_due(ms)) && !ms_must_save_rows(ms);
    if (db->upstream == REPL_NOBODY && ((harmless && !ms_must_keep_log(ms)) || drops)) {
        db->upstream = REPL_FOREIGN;
        db->still = false;
    }
    if (ms->status.stream.filtered && ms->status.stream.applies && ms->saved.accounts)
        MS_FMT(ms->saved.lacks, "the rows that a replication filter has left out");
}

/* For a stream that has moved: the servers compare their ids only when they connect. MySQL would
 * later fetch what it has skipped, and apply it over newer rows. A MariaDB that acknowledges skips
 * nothing. */
static void check_server_id(struct ms *ms)
{
    int source = ms->saved.accounts ? source_of(ms) : REPL_NOBODY;
    if (source >= 0 && ms->call->server_ids[source] == ms->status.server_id &&
        !(ms->mariadb && ms->status.sends_acks))
        MS_FMT(ms->saved.lacks, "the writes that it skipped while it had the primary's server_id");
}

/* Without a pause, a primary that purges its log too early would be copied without end. */
static void pause_futile_copies(struct ms *ms, const struct repl_database *db)
{
    if (db->streaming && ms->status.drained && !ms->saved.forgot)
        ms->futile_copies = 0;
    if (!db->wal_gone || !ms->futile_copies || ms->copy_retry_ms)
        return;
    ms->copy_retry_ms = gtm_boot_ms() + (MS_COPY_RETRY_MS << (ms->futile_copies - 1));
    MS_FMT(ms->copy_failure, "the primary has purged the binary log that follows it: raise "
                             "binlog_expire_logs_seconds there, or run PURGE BINARY LOGS later");
}

static void inspect_standby(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    const struct ms_status *s = &ms->status;
    const struct ms_stream *stream = &s->stream;
    uint64_t now_ms = gtm_boot_ms();
    if (stream->progress != ms->progress && stream->connected)
        ms->progress_ms = now_ms;
    if (ms->progress && stream->progress > ms->progress && stream->connected)
        check_server_id(ms);
    ms->progress = stream->progress;
    db->upstream = upstream_of(ms, db);
    bool seals = ms->call->primary == REPL_NOBODY && ms->call->system_id;
    if (db->upstream >= 0 && seals && ms->saved.ahead == ms->call->timeline &&
        (s->drained || ms_is_draining(ms)))
        db->upstream = REPL_NOBODY; /* M6 */
    db->inherited = stream->connected && !ms_begins(stream->user, "gtm_");
    /* The owner's stream has heartbeats only every half minute. */
    db->streaming =
        stream->connected && db->upstream != REPL_NOBODY &&
        (db->inherited || (ms->progress_ms && now_ms - ms->progress_ms < REPL_SILENT_MS));
    db->silent_ms = db->streaming && !db->inherited ? (uint32_t)(now_ms - ms->progress_ms) : 0;
    db->still = db->upstream == REPL_NOBODY && s->drained;
    if (stream->channels)
        ms->saved.delay_s = stream->delay_s;
    db->delayed = ms->saved.delay_s > 0;
    /* On an earlier timeline its relay log may hold the stamp of a later one. */
    if (db->upstream != REPL_FOREIGN && s->position.timeline == ms->call->timeline)
        db->received = ms_received_position(ms);
    db->stamped = s->stamped;
    db->set_up = ms_is_set_up(ms, false);
    if (db->inherited && !ms->saved.options[0])
        MS_FMT(ms->saved.options, "%s", stream->options);
    /* MariaDB's position does not say whose transactions it counts. */
    if (ms->mariadb && db->upstream == REPL_FOREIGN && stream->connected &&
        (ms->saved.upstream[0] || source_of(ms) < 0) && ms->saved.accounts &&
        ms->call->primary >= 0 && !db->inherited && source_of(ms) != ms->call->primary &&
        !ms_same(ms->saved.upstream, repl_member_name(ms->call->spec, source_of(ms))))
        ms->saved.strayed = true;
    note_losses(ms, db);
    ms_acknowledge_again(ms, db);
    pause_futile_copies(ms, db);
    ms->restored &= !db->streaming;
    ms->standby_lsn = s->position.lsn;
    ask_for_repairs(ms, db);
    db->upstream_lost_wal = is_ahead_of_primary(ms, db);
    if (!ms->call->dry_run)
        ms_watch_standby(ms, db);
    db->lost_log = ms->saved.forgot;
    explain_stream_error(ms, db, findings);
}

/* --- the role --- */

/* A server that takes writes and has no stream is a primary, whoever has made it one. */
static enum repl_role role_of(struct ms *ms)
{
    const struct ms_status *s = &ms->status;
    struct ms_saved_state *saved = &ms->saved;
    if (saved->torn)
        return REPL_STOPPED;
    if (!s->read_only && !s->stream.channels) {
        if (s->stamped && !s->mine && ms->call->system_id)
            saved->by_hand = (struct repl_position){s->position.timeline, ms->standby_lsn};
        saved->writer = true;
        saved->closed = saved->crashed = false;
        saved->began = ms->server.start_ticks;
        saved->upstream[0] = '\0';
        return REPL_PRIMARY;
    }
    if (saved->writer && !s->read_only) /* it may not have forgotten its former source yet */
        saved->began = ms->server.start_ticks;
    else if (s->stream.receives)
        saved->writer = saved->closed = false;
    if (saved->writer)
        return saved->began == ms->server.start_ticks ? REPL_PRIMARY : REPL_STOPPED;
    return saved->closed ? REPL_STOPPED : REPL_STANDBY;
}

static bool is_unreachable(const struct ms *ms)
{
    const char *bound = ms_setting(ms, "bind_address"),
               *host = ms->call->spec->members[ms->call->me].host;
    bool local =
        ms_same(bound, "127.0.0.1") || ms_same(bound, "localhost") || ms_same(bound, "::1");
    return ms_same_value(ms_setting(ms, "skip_networking"), "ON") ||
           (local && !ms_same(host, "127.0.0.1") && !ms_same(host, "localhost") &&
            !ms_same(host, "::1"));
}

/* A dump can overwrite gtm.generation so soon after a promotion that no inspection has seen the new
 * row. A standby that has passed the fork by its stream from the primary then seems to have
 * diverged. */
static bool awaits_generation(struct ms *ms)
{
    const struct repl_call *call = ms->call;
    const struct ms_status *s = &ms->status;
    bool passed = s->position.timeline < call->timeline &&
                  s->position.timeline == call->floor.timeline && ms->standby_lsn &&
                  ms->standby_lsn <= call->floor.lsn && s->position.lsn > call->floor.lsn;
    bool missed = passed && !call->changing && !ms->saved.writer && !s->errant &&
                  s->stream.connected && source_of(ms) == call->primary;
    ms->saved.forgot |= missed; /* it acknowledges more than its position would prove in a seal */
    return !ms_has_lasted(&ms->missed_ms, missed, REPAIR_MS) && missed;
}

/* What fails here is tried again by the next inspection. */
static void guard_writes(struct ms *ms, const struct repl_database *db)
{
    if (!ms->saved.writer && ms_revoke_privileges(ms) && ms_check_is_new(ms))
        ms_confirm_privileges(ms);
    if (ms->saved.writer && ms_is_writable(ms) && ms_check_is_new(ms))
        ms_restore_privileges(ms);
    if (db->role != REPL_PRIMARY)
        ms_end_watch(ms);
    ms_end_blocking_scans(ms);
}

static void inspect_primary(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    bool leads = ms->call->leads && !ms->call->dry_run, writes = leads && !ms->status.read_only;
    /* An operator may have opened it. */
    ms->saved.events_paused |= writes && ms->saved.opened &&
                               ms->saved.opened != ms->server.start_ticks &&
                               ms_owner_runs_events(ms);
    if (leads && ms->status.stamped)
        ms_watch_primary(ms, db);
    ms_inspect_primary(ms, db, findings);
    if (writes)
        ms_inspect_events(ms, db);
}

static bool inspect_server(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    const struct ms_status *s = &ms->status;
    ms_receive_beat(ms);
    if (ms->call->leads && ms->call->moving && !ms->call->changing && ms->watch.server &&
        !ms_same(ms->watch.operation, ms->call->operation))
        ms->check.at_ms = 0; /* a switchover must know of the last second too */
    if (!ms_read_status(ms) || !ms_keep_domains(ms) || !ms_read_check(ms))
        return false;
    if (!ms->call->dry_run && !ms->raised_at && !ms_restore_session_default(ms))
        return false;
    if (awaits_generation(ms))
        return ms_fail(
            ms, GTM_ESTATE,
            "a dump has overwritten gtm.generation, and the primary's agent is about to repair it");
    if (!ms->knows_index && !ms->call->dry_run) /* for a tail that is kept while it does not run */
        ms->knows_index = ms_log_index(ms, "log_bin").s[0];
    bool was_writer = ms->saved.writer;
    db->role = role_of(ms);
    if (was_writer != ms->saved.writer && !ms_read_status(ms)) /* the role decides what counts */
        return false;
    db->system_id = ms->saved.torn ? 0 : ms_system_id(ms);
    db->newest_timeline = ms->saved.timeline = s->position.timeline;
    db->writer = ms->saved.writer;
    db->clean = ms->saved.closed && ms->saved.began == ms->server.start_ticks;
    db->unreachable = is_unreachable(ms);
    db->signs = (struct repl_signs){.commits = true, .progress = 1 + ms->server.start_ticks};
    if (db->role != REPL_STOPPED || db->clean)
        db->position = s->position;
    if (!ms->call->dry_run && !ms->saved.torn)
        guard_writes(ms, db);
    if (db->role == REPL_PRIMARY)
        inspect_primary(ms, db, findings);
    else if (db->role == REPL_STANDBY)
        inspect_standby(ms, db, findings);
    else if (ms->saved.writer && ms->call->leads && ms_awaits_standbys(ms))
        db->role = REPL_STARTING;
    else if (ms->saved.writer && ms->call->leads)
        db->lost_log = ms->saved.forgot = ms_member_ahead(ms) >= 0; /* also once it is deposed */
    db->set_up |= db->role == REPL_STARTING; /* its standbys need not wait for a set-up */
    if (db->role == REPL_STARTING)
        MS_FMT(findings->error, "%s", ms->err.text);
    if (db->role == REPL_PRIMARY && s->read_only)
        MS_FMT(findings->error,
               "it refuses writes, since somebody has set read_only: SET GLOBAL read_only = OFF");
    if (db->unreachable && !ms->saved.torn && !findings->error[0])
        MS_FMT(findings->error, "it does not listen on %s: set bind_address, and restart it",
               ms->call->spec->members[ms->call->me].host);
    return true;
}

void ms_inspect(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    if (ms->saved.has_old_data && !ms->call->dry_run)
        ms_settle_old_data(ms); /* if that fails, so does the next rebuild, and says why */
    ms_set_timeout(ms, MS_READ_MS);
    ms->inspected_ms = gtm_boot_ms();
    if (!ms->has_inspected) {
        ms->held = ms->call->received[ms->call->me];
        ms_recall_unlogged_changes(ms);
    }
    ms->has_inspected = true;
    bool found = ms_find_server(ms);
    if (found && !ms->call->dry_run)
        ms_regain_session(ms);
    db->writer = ms->saved.writer;
    db->torn = ms->saved.torn;
    db->newest_timeline = ms->saved.timeline;
    bool answers = found && ms->server.start_ticks && inspect_server(ms, db, findings);
    if (!answers) {
        db->role = REPL_UNKNOWN;
        if (!found || !ms_find_server(ms))
            MS_FMT(findings->error, "%s", ms->err.text);
        else if (!ms->server.start_ticks)
            inspect_folder(ms, db, findings);
        else
            inspect_process(ms, db, findings);
    }
    if (db->writer || db->torn || db->role == REPL_EMPTY)
        ms->held = (struct repl_position){0};
    if (!db->received.timeline)
        db->received = ms->held;
    db->braked = db->writer && ms_has_standby_file(ms);
    db->copy_failed = gtm_boot_ms() < ms->copy_retry_ms;
    if (db->copy_failed)
        MS_FMT(findings->error, "its copy has failed: %s", ms->copy_failure);
    findings->server = ms->server;
    findings->tail = ms->saved.tail;
    if (findings->tail.kept_ms && access(findings->tail.folder, F_OK) != 0)
        findings->tail.kept_ms = 0;
    if (db->role == REPL_PRIMARY && ms->mariadb && ms->check.copy_wanted && ms->call->leads)
        ms_serve_copy(ms);
    if (answers && !ms->saved.torn) {
        if (!ms->call->moving)
            ms_measure_data(ms);
        ms_find_access(ms, db, findings);
        ms_find_defects(ms, db, findings);
        name_log_folders(ms, &findings->log_folders);
    }
    ms_end_deadlock(ms, answers, findings);
    ms_add_lasting_defects(ms, answers, &findings->defects);
    if (!answers || ms->saved.torn)
        return;
    if (ms->call->dry_run) {
        ms_list_changes(ms, db, &findings->outlook);
        ms_find_obstacle(ms, db, findings);
    } else if (!ms->call->system_id && ms_why_unsupported(ms).s[0]) {
        MS_FMT(findings->error, "%s", ms_why_unsupported(ms).s);
        db->role = REPL_UNKNOWN; /* no group is initialised on it */
    }
}
