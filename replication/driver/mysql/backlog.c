/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby can change its stream only when its relay log is applied (M4). A dump's locks or a long
 * ALTER TABLE would so keep the whole group from writing. While clients wait for the standby, its
 * agent drops a relay log that the primary can send again, or ends the sessions that hold locks.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/log.h"

#define DROP_MS   1000u
#define BEHIND_S  5u
#define STALLED_S 30u
#define KILLED_MS 5000u /* for a killed applier to end */
#define APPLIERS  "USER = 'system user'"
#define LOCK_WAIT "STATE LIKE 'Waiting for%lock'"

static unsigned long id_of(const struct ms_link *link)
{
    return link->sql ? mysql_thread_id(link->sql) : 0;
}

/* Does the applier, or one of the agent's own statements, wait for a lock? */
static bool waits_for_lock(struct ms *ms, struct ms_link *link)
{
    MYSQL_RES *row;
    ms_run(ms, link, &row,
           "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE (" APPLIERS
           " OR ID IN (%lu, %lu)) AND (%s OR ID IN (SELECT trx_mysql_thread_id FROM "
           "information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT'))",
           id_of(&ms->session), id_of(&ms->beat), LOCK_WAIT);
    bool waits = ms_number(ms_cell(row, 0, 0));
    mysql_free_result(row);
    return waits;
}

/* MariaDB does not say who holds a lock, so all clients go. */
void ms_end_blockers(struct ms *ms)
{
    struct ms_link link = {0};
    struct gtm_error err = ms->err;
    bool standby = ms->status.read_only || (ms->status.stream.channels && !ms->saved.writer);
    if (standby && ms_connect(ms, &link) && waits_for_lock(ms, &link))
        ms_end_sessions(ms, &link,
                        ms_text("%s AND ID NOT IN (%lu, %lu)", MS_CLIENTS, id_of(&ms->beat),
                                id_of(&ms->stopper))
                            .s,
                        NULL);
    ms_disconnect(&link);
    ms->err = err;
}

void ms_read_backlog(struct ms *ms, struct ms_check *check)
{
    const struct ms_stream *stream = &ms->status.stream;
    MYSQL_RES *row = NULL;
    bool behind = stream->applies && !ms->status.drained && !stream->delayed;
    if (!behind || ms->applied != ms->status.position.lsn || !ms->applied_ms)
        ms->applied_ms = check->at_ms;
    ms->applied = ms->status.position.lsn;
    /* The server gives no delay without a receiver, or if parallel workers commit nothing. */
    uint64_t stalled_s = (check->at_ms - ms->applied_ms) / 1000,
             behind_s = stream->behind_s > stalled_s ? stream->behind_s : stalled_s;
    check->applier_locked = behind && behind_s && waits_for_lock(ms, &ms->session);
    if (!behind || behind_s <= BEHIND_S)
        return;
    if (check->applier_locked)
        MS_GET(ms, &row,
               "SELECT ID, USER FROM information_schema.PROCESSLIST WHERE %s AND ID <> "
               "CONNECTION_ID() ORDER BY COMMAND = 'Sleep', TIME DESC LIMIT 1",
               MS_CLIENTS);
    if (ms_cell(row, 0, 0)[0])
        MS_FMT(check->backlog, "it waits for a lock, perhaps for session %s of %s",
               ms_cell(row, 0, 0), ms_cell(row, 0, 1));
    else if (stalled_s >= STALLED_S)
        MS_FMT(check->backlog,
               "it has stalled; if SHOW PROCESSLIST shows no work, kill -9 the server");
    else
        MS_FMT(check->backlog, "see SHOW PROCESSLIST, and %s",
               ms->mariadb ? "slave_parallel_threads" : "replica_parallel_workers");
    mysql_free_result(row);
}

bool ms_watch_backlog(struct ms *ms, const struct repl_database *db)
{
    const struct repl_call *call = ms->call;
    bool holds_up = call->awaited && !ms->status.drained && !ms->status.stream.delayed &&
                    !call->spec->members[call->me].async && (call->changing || db->upstream < 0);
    if (ms_has_lasted(&ms->blocked_ms, holds_up, MS_BLOCKED_MS)) {
        ms_end_blockers(ms);
        ms->blocked_ms = 0;
    }
    ms->applier_hangs &= holds_up && !call->changing && ms->status.stream.applies;
    ms->drops_relay_log = ms_has_lasted(
        &ms->backlog_ms, holds_up && !call->changing && !ms->status.stream.receives, DROP_MS);
    return ms->drops_relay_log;
}

/* Does the primary take writes, and have a binary log that reaches back to this standby? Its
 * agent names the oldest file, because SHOW BINARY LOGS hangs while commits wait. */
static bool primary_can_resend(struct ms *ms, struct ms_link *link)
{
    struct ms_gtids purged = {0};
    const char *oldest = ms->call->primary_profile ? strchr(ms->call->primary_profile, '/') : NULL;
    MYSQL_RES *row = NULL;
    bool good =
        ms_dial(ms, link, ms->call->primary, MS_DIAL_MS) &&
        ms_run(ms, link, &row,
               "SELECT @@read_only, MAX(generation), IFNULL(%s, '?') FROM gtm.generation",
               ms->mariadb
                   ? ms_text("BINLOG_GTID_POS(%s, 4)", ms_quote(oldest ? oldest + 1 : "?").s).s
                   : "@@global.gtid_purged") &&
        ms_same_value(ms_cell(row, 0, 0), "OFF") &&
        ms_number(ms_cell(row, 0, 1)) == ms->call->timeline &&
        ms_gtids_add(&purged, ms_cell(row, 0, 2), ms->mariadb);
    mysql_free_result(row);
    const struct ms_gtids *executed = &ms->status.executed;
    return good && ms_gtids_reach(executed, &purged) == ms_gtids_reach(executed, executed);
}

bool ms_has_only_innodb(const struct ms *ms)
{
    return ms->scanned.checked && !ms->scan.pending &&
           ms->scanned_changes == ms->check.schema_changes &&
           !repl_defect_has(&ms->scanned, REPL_DEFECT_ENGINES);
}

bool ms_kill_applier(struct ms *ms, uint64_t wait_ms)
{
    uint64_t began_ms = gtm_boot_ms();
    if (!ms_end_sessions(ms, &ms->session, APPLIERS, NULL))
        return false;
    while (ms->status.stream.applies && gtm_boot_ms() - began_ms < wait_ms)
        if (!ms_wait(ms, 2, "the end of its applier") || !ms_read_status(ms))
            return false;
    return true;
}

/* Parallel workers can deadlock beyond the reach of KILL, and a rollback can take hours. Only a
 * later round restarts the server, because another standby may attach during the wait. */
static bool end_applier(struct ms *ms)
{
    if (!ms->applier_hangs) {
        if (!ms_kill_applier(ms, KILLED_MS))
            return false;
        ms->applier_hangs = ms->status.stream.applies;
        return !ms->applier_hangs || ms_fail(ms, GTM_ESTATE, "its applier has not ended yet");
    }
    ms->applier_hangs = false;
    gtm_invariant(ms->saved.forgot, "no proof rests on the relay log of a standby that is killed");
    gtm_log(GTM_LOG_WARN, "agent",
            "the agent restarts the standby, because commits wait and its applier does not end",
            gtm_kv_str("member", ms_name(ms)));
    return ms_kill(ms) && ms_fail(ms, GTM_ESTATE, "its applier did not end, so it is restarted");
}

bool ms_drop_relay_log(struct ms *ms)
{
    struct ms_link link = {0};
    ms->applier_hangs &= ms->status.stream.applies && !ms->call->maintenance;
    /* Only InnoDB takes half a transaction back. Without its stream, a writable server would count
     * as a primary. */
    bool drops = ms->drops_relay_log && ms->status.read_only && !ms->status.drained &&
                 !ms->status.stream.receives && ms->call->primary >= 0 && !ms->call->changing &&
                 ms_has_only_innodb(ms) && (ms->applier_hangs || primary_can_resend(ms, &link));
    ms_disconnect(&link);
    if (ms->drops_relay_log)
        ms->backlog_ms = 0;
    if (!drops)
        return true;
    ms->saved.forgot = true;
    return ms_save(ms) && end_applier(ms) && MS_DO(ms, "STOP REPLICA") &&
           MS_DO(ms, "RESET REPLICA ALL") && ms_read_status(ms);
}
