/* SPDX-License-Identifier: Apache-2.0
 *
 * Opening a server for writes, and closing it. A restart would cost a switchover seconds and the
 * buffer pool, so a STOP only makes the server read-only and ends its sessions.
 */
#include "replication/driver/mysql/mysql_int.h"

#define GRACE_MS        250 /* for statements to end by themselves */
#define STOP_MS         3000u
#define HANDOVER_MS     10000u /* a kill would only add a recovery to the rollback of a statement */
#define UNHEARD_MS      5000u
#define STAMP_MS        1000
#define NO_SUCH_SESSION 1094u

bool ms_end_sessions(struct ms *ms, struct ms_link *link, const char *condition, size_t *ret_count)
{
    MYSQL_RES *rows;
    bool good = ms_run(ms, link, &rows,
                       "SELECT ID FROM information_schema.PROCESSLIST WHERE ID NOT IN "
                       "(CONNECTION_ID(), %lu) AND %s",
                       ms->session.sql ? mysql_thread_id(ms->session.sql) : 0, condition);
    if (ret_count)
        *ret_count = good ? mysql_num_rows(rows) : 0;
    for (MYSQL_ROW row; good && (row = mysql_fetch_row(rows));)
        good =
            ms_run(ms, link, NULL, "KILL CONNECTION %s", row[0]) || link->error == NO_SUCH_SESSION;
    mysql_free_result(rows);
    return good;
}

/* --- closing --- */

bool ms_depose(struct ms *ms)
{
    ms_transfer_end(ms);
    if (!ms_kill(ms))
        return false;
    ms->saved.crashed |= ms->saved.writer;
    ms->saved.writer = false;
    ms->saved.closed = true;
    /* Standby-on-restart may have been off, in maintenance, and the server's own unit may have
     * started it again without that. Every start by the agent sets it too. */
    bool rewrote =
        !ms->saved.torn && !ms_has_standby_file(ms) && ms_write_option_file(ms, MS_FILE_STANDBY);
    return (!rewrote || ms_kill(ms)) && ms_save(ms);
}

bool ms_pause_events(struct ms *ms)
{
    if (!ms->mariadb || !ms_same_value(ms_setting(ms, "event_scheduler"), "ON"))
        return true;
    ms->saved.events_paused = true;
    ms_save(ms); /* a full disk must not keep the events running */
    return MS_DO(ms, "SET GLOBAL event_scheduler = OFF");
}

static bool is_handing_over(const struct ms *ms)
{
    return ms->call->changing && !ms->call->leads;
}

/* A standby may need minutes to receive a large commit. Later commits wait behind it in any case,
 * so a kill would gain nothing. The core cancels the STOP if the standbys' streams stand still. */
static bool allow_large_commit(struct ms *ms)
{
    MYSQL_RES *rows;
    if (!ms_run(ms, &ms->scan, &rows, "SHOW GLOBAL STATUS LIKE 'Rpl\\_semi\\_sync%%'"))
        return false;
    if (is_handing_over(ms) && ms_number(ms_value(rows, "rpl_semi_sync_master_wait_sessions")) &&
        ms_number(ms_value(rows, "rpl_semi_sync_master_clients")))
        ms_set_timeout(ms, HANDOVER_MS);
    mysql_free_result(rows);
    return true;
}

/* read_only waits for running statements and for commits. Statements are ended. Commits must end by
 * themselves, since MariaDB reports some as done that were killed (M3). */
static bool close_for_writes(struct ms *ms)
{
    if (!ms_send(ms, &ms->session,
                 ms_text("SET SESSION lock_wait_timeout = 3600, GLOBAL %s = ON, SESSION "
                         "lock_wait_timeout = 10",
                         ms->mariadb ? "read_only" : "super_read_only")
                     .s))
        return false;
    ms_disconnect(&ms->scan);
    ms->scan = ms->spare; /* it may have the server's last free connection */
    ms->spare = (struct ms_link){0};
    while (!ms_is_answered(&ms->session, GRACE_MS))
        if (!ms_wait(ms, 0, "its last commits") || !ms_connect(ms, &ms->scan) ||
            !allow_large_commit(ms) ||
            !ms_end_sessions(
                ms, &ms->scan,
                MS_CLIENTS " AND IFNULL(STATE, '') NOT REGEXP 'ommit|emi-sync|query end|starting'",
                NULL))
            return false;
    ms_disconnect(&ms->scan);
    return ms_receive(ms, &ms->session, NULL);
}

static bool depose_instead(struct ms *ms)
{
    ms_set_timeout(ms, MS_ACT_MS);
    ms_disconnect_all(ms);
    return ms_wait(ms, 0, "") && ms_depose(ms);
}

bool ms_stop(struct ms *ms)
{
    ms_transfer_end(ms);
    /* If the agent dies in between, the next one must not take read_only for the owner's
     * setting. */
    ms->saved.began = 0;
    ms_save(ms);
    ms_set_timeout(ms, is_handing_over(ms) ? HANDOVER_MS : STOP_MS);
    bool closed =
        ms_read_status(ms) && (!ms->status.stream.channels || ms_drain(ms)) && close_for_writes(ms);
    if (!closed)
        return depose_instead(ms);
    ms_set_timeout(ms, MS_ACT_MS);
    ms_watch_closed_primary(ms);
    ms_disconnect(&ms->beat);
    ms->saved.writer = false;
    ms->saved.closed = true;
    ms->saved.began = ms->server.start_ticks;
    if (!ms_end_sessions(ms, &ms->session, MS_CLIENTS, NULL) || !ms_pause_events(ms))
        return false;
    ms_set_timeout(ms, STOP_MS);
    while (!ms_revoke_privileges(ms)) /* a session that has just been ended may still have a lock */
        if (!ms_wait(ms, 5, "") || !ms->session.sql)
            return depose_instead(ms);
    /* Only now does MariaDB refuse every account. The rows of a transaction that was ended would
     * pass for unlogged ones. */
    if (ms->mariadb && !ms->watch.has_open_writes)
        ms_watch_closed_primary(ms);
    if (!ms_save(ms))
        return false;
    ms_set_timeout(ms, MS_READ_MS);
    ms_mark_handover(ms);
    return true;
}

/* --- starting --- */

/* MariaDB can drop the commits that it had not finished when it crashed, and then needs no rebuild.
 * Some of them may be acknowledged, so another member must be the primary by now. */
static bool may_truncate(const struct ms *ms)
{
    const struct repl_call *call = ms->call;
    return ms->mariadb && ms->saved.crashed && !ms->saved.by_hand.timeline && call->primary >= 0 &&
           call->primary != call->me && !call->changing && call->timeline > ms->saved.timeline;
}

bool ms_start_sealed(struct ms *ms, const struct repl_action *action)
{
    static const char *const truncate[] = {"--init-rpl-role=SLAVE", NULL};
    if (!ms_find_server(ms) || !ms_write_option_file(ms, MS_FILE_STANDBY))
        return false;
    bool runs = ms->server.start_ticks,
         truncates = !runs && may_truncate(ms) && ms_keep_tail(ms, action->epoch, 0, true);
    /* Pools that came back by the old answer of the writer's name would stay here. */
    if (runs && !(ms_read_status(ms) && ms_end_sessions(ms, &ms->session, MS_CLIENTS, NULL)))
        return false;
    if (runs)
        ms_drop_gtids_after_handover(ms); /* if that fails, it has diverged, and is rebuilt */
    ms->saved.writer = ms->saved.closed = ms->saved.crashed = false;
    ms->saved.began = 0;
    ms->saved.upstream[0] = '\0';
    return ms_save(ms) && (runs || ms_launch(ms, truncates ? truncate : NULL, false));
}

static struct ms_text stamp_text(const struct ms *ms, uint32_t timeline, int64_t epoch,
                                 struct repl_position fork)
{
    return ms_text(
        "(%" PRIu32 ", %" PRId64 ", %" PRIu64 ", %s, %" PRIu32 ", %" PRIu64 ")", timeline, epoch,
        ms->call->system_id,
        ms_quote(ms_text("%s%s", ms_name(ms), ms->saved.buried ? MS_ERRANT_MARK : "").s).s,
        fork.timeline, fork.lsn);
}

/* One statement, so that the rows are one transaction. A promotion by hand gets its row here. */
static struct ms_text stamp_statement(const struct ms *ms, const struct repl_action *action,
                                      struct repl_position at)
{
    struct repl_position none = {0}, hand = ms->saved.by_hand;
    bool promotes = action->timeline > at.timeline;
    struct ms_text rows =
        stamp_text(ms, at.timeline, action->epoch, hand.timeline + 1 == at.timeline ? hand : none);
    if (promotes)
        rows = ms_text("%s%s%s", hand.timeline ? rows.s : "", hand.timeline ? ", " : "",
                       stamp_text(ms, action->timeline, action->epoch, at).s);
    return ms_text("INSERT INTO gtm.generation VALUES %s ON DUPLICATE KEY UPDATE epoch = %" PRId64
                   ", system_id = %" PRIu64
                   ", member_name = CONCAT(%s, IF(RIGHT(member_name, 1) = '" MS_ERRANT_MARK
                   "', '" MS_ERRANT_MARK "', ''))",
                   rows.s, action->epoch, ms->call->system_id, ms_quote(ms_name(ms)).s);
}

/* No commit can skip the wait for a standby, so this one may end after the action has. */
bool ms_stamp(struct ms *ms, const struct repl_action *action)
{
    if (!ms_read_status(ms) || !ms_connect(ms, &ms->beat))
        return false;
    if (ms->beat.pending && ms_is_answered(&ms->beat, STAMP_MS))
        ms_receive(ms, &ms->beat, NULL);
    if (!ms->beat.pending &&
        !ms_send(ms, &ms->beat, stamp_statement(ms, action, ms->status.position).s))
        return false;
    return ms_is_answered(&ms->beat, STAMP_MS)
               ? ms_receive(ms, &ms->beat, NULL)
               : ms_fail(ms, GTM_ETIMEOUT, "its commits wait for a standby");
}

/* Unlike ms_lift_lock it ends no session: what an administrator commits now stays on the primary.
 */
static bool unlock_for_stamp(struct ms *ms)
{
    if (!ms->status.super_read_only)
        return true;
    bool events = ms_same_value(ms_setting(ms, "event_scheduler"), "ON");
    ms->saved.events_paused |= events;
    return ms_restore_session_default(ms) &&
           (!events || (ms_save(ms) && MS_DO(ms, "SET GLOBAL event_scheduler = OFF"))) &&
           MS_DO(ms, "SET GLOBAL super_read_only = OFF");
}

/* On MySQL, an administrator's commit between the unlock and the ARM has waited for no standby. */
static bool note_early_commits(struct ms *ms, const struct repl_action *action,
                               struct repl_position fork)
{
    if (ms->mariadb || !action->quorum.acks)
        return true;
    if (!ms_read_status(ms))
        return false;
    ms->saved.unconfirmed |= ms->status.position.lsn > fork.lsn + 1;
    return true;
}

/* The stamp is written while only administrators can write, and before commits wait. Whoever
 * acknowledges a later commit has it too. */
static bool open_for_writes(struct ms *ms, const struct repl_action *action)
{
    struct repl_position fork = ms->status.position; /* before a repair of the tables counts too */
    bool stamps = fork.timeline < action->timeline;
    gtm_invariant(!ms->saved.torn, "half a copy is not opened for writes");
    ms->saved.events_paused |=
        ms->saved.opened != ms->server.start_ticks && ms_owner_runs_events(ms);
    if (ms->status.stream.channels && !(ms_stop_replica(ms) && MS_DO(ms, "RESET REPLICA ALL")))
        return false;
    ms->saved.writer = true;
    ms->saved.closed = ms->saved.crashed = ms->saved.forgot = ms->saved.strayed = false;
    ms->saved.began = 0;
    ms->saved.upstream[0] = '\0';
    ms_disconnect(&ms->beat);
    if (!ms_restore_server_id(ms) || !ms_save(ms) || !ms_read_check(ms) ||
        (stamps && !ms_disarm(ms)) || !unlock_for_stamp(ms))
        return false;
    ms->status.super_read_only = false;
    if (stamps && !(ms_make_tables(ms) && ms_read_status(ms) && ms_connect(ms, &ms->beat) &&
                    ms_run(ms, &ms->beat, NULL, "%s", stamp_statement(ms, action, fork).s)))
        return false;
    if (!ms_arm(ms, action->quorum) || (stamps && !note_early_commits(ms, action, fork)) ||
        !MS_DO(ms, "SET GLOBAL read_only = OFF"))
        return false;
    ms->saved.buried = 0;
    ms->saved.lacks[0] = '\0';
    ms->saved.lacks_dump = ms->saved.has_extra = false;
    if (stamps)
        ms->saved.by_hand = (struct repl_position){0};
    ms_restore_privileges(ms); /* or else the next inspection does */
    return true;
}

/* MariaDB's receiver ends by logging in to its source, which takes many round trips. That source
 * has stopped writing, and the applier has stopped too, so the promotion need not wait for it. */
static bool leave_source(struct ms *ms)
{
    const struct ms_status *s = &ms->status;
    if (!ms->mariadb || !s->stream.receives || !s->drained)
        return ms_drain(ms);
    return MS_DO(ms, "STOP REPLICA SQL_THREAD") && ms_connect(ms, &ms->stopper) &&
           ms_send(ms, &ms->stopper, "STOP REPLICA IO_THREAD") && ms_read_status(ms);
}

/* Only logins reset a host's count of errors, and a standby may have had none from a proxy. Setting
 * the cache's size empties it in every version. A failure must not hold up the promotion. */
static void unblock_hosts(struct ms *ms)
{
    struct gtm_error err = ms->err;
    if (ms_risks_host_blocks(ms) && ms_number(ms_setting(ms, "max_connect_errors")) < UINT32_MAX)
        MS_DO(ms, "SET GLOBAL host_cache_size = @@host_cache_size");
    ms->err = err;
}

bool ms_promote(struct ms *ms, const struct repl_action *action)
{
    if (!ms_read_status(ms) || !ms_drop_harmless_gtids(ms) || !leave_source(ms))
        return false;
    if (ms->status.position.timeline >= action->timeline)
        return ms_fail(ms, GTM_ESTATE, "it has generation %" PRIu32 " already",
                       ms->status.position.timeline);
    bool harmless = ms->status.errant && ms_has_harmless_gtids(ms);
    if (ms->status.errant && !harmless && !ms->status.mine && !ms->call->errant_accepted)
        return ms_fail(ms, GTM_ESTATE, "it has errant transactions");
    if (ms_system_id(ms) != ms->call->system_id || ms->status.position.lsn < ms->call->floor.lsn)
        return ms_fail(ms, GTM_ESTATE, "it no longer has the data with which it was chosen");
    if (ms->mariadb && !harmless && !ms->status.mine)
        ms->saved.buried = ms->status.errant;
    unblock_hosts(ms);
    return open_for_writes(ms, action);
}

static bool lacks_position(const struct ms *ms, struct repl_position held)
{
    return held.timeline == ms->call->timeline &&
           repl_position_compare(held, ms->status.position) > 0;
}

int ms_member_ahead(const struct ms *ms)
{
    for (int m = 0; m < ms->call->spec->members_count; m++)
        if (lacks_position(ms, ms->call->positions[m]) || lacks_position(ms, ms->call->received[m]))
            return m;
    return lacks_position(ms, ms->written) ? ms->call->me : REPL_NOBODY;
}

/* A power cut, or a restored backup, would make it use GTIDs a second time. A standby that streamed
 * from it would acknowledge an administrator's writes, and hold up the failover. */
static bool has_all_it_wrote(struct ms *ms)
{
    int ahead = ms_member_ahead(ms);
    return ahead < 0 || (ms_lock_all_out(ms) &&
                         ms_fail(ms, GTM_ESTATE,
                                 "it holds less than %s has reported, as after a power cut or a "
                                 "restore, so it stays read-only: gtmctl failover run %s",
                                 ms->call->spec->members[ahead].name, ms->call->spec->name));
}

/* The reports from before a crash lack its last commits. A voter has either said what it holds
 * since its stream ended, or has attached again, which the server refuses one that is ahead. After
 * a while any standby will do, or one lost voter would keep the primary from restarting. */
bool ms_awaits_standbys(struct ms *ms)
{
    const struct repl_call *call = ms->call;
    uint32_t heard = (call->detached | ms->check.dumping) & ~repl_bit(call->me),
             unheard = call->quorum.voters & ~(ms->awaits_streams ? ms->check.dumping : heard);
    char set[REPL_SET_BYTES];
    bool awaits = ms->saved.opened != ms->server.start_ticks && !call->changing &&
                  call->quorum.acks && repl_count(unheard) >= call->quorum.acks &&
                  ms_member_ahead(ms) < 0;
    /* That must last, because an agent that was held up first repeats that its old stream runs. */
    bool any = heard || call->streaming || call->spec->go_on_alone;
    if (ms_has_lasted(&ms->unheard_ms, awaits && any, UNHEARD_MS))
        return false;
    if (awaits)
        ms_fail(ms, GTM_ESTATE,
                "after its restart it is read-only until it has heard what %s holds: start that, "
                "or apply sync: {when_no_voter: continue}",
                repl_set_text(call->spec, unheard, set));
    return awaits;
}

/* A start takes two actions: the server comes up read-only, and an inspection finds it STOPPED
 * again. */
bool ms_start_primary(struct ms *ms, const struct repl_action *action)
{
    if (!ms_find_server(ms))
        return false;
    if (ms->server.start_ticks)
        return ms_read_status(ms) && ms_read_check(ms) && has_all_it_wrote(ms) &&
               !ms_awaits_standbys(ms) && open_for_writes(ms, action);
    ms->saved.writer = true;
    ms->saved.closed = false;
    return ms_save(ms) && ms_write_option_file(ms, MS_FILE_STANDBY) &&
           ms_launch(ms, NULL, action->guarded);
}

/* Without agents nobody brings a voter back, so the commits of a primary that has left the group
 * wait only as long as the server's default says. */
bool ms_release(struct ms *ms)
{
    if (!ms_find_server(ms))
        return false;
    bool writes =
        ms->saved.writer &&
        (ms->call->leads || (ms->server.start_ticks && ms->saved.began == ms->server.start_ticks));
    if (ms->call->system_id)
        return !writes || ms_write_option_file(ms, MS_FILE_OPEN);
    if (!ms->saved.torn && !ms->saved.accounts)
        return true;
    if (writes && ms_read_status(ms) && ms->status.commits_wait &&
        !MS_DO(ms, "SET GLOBAL %s = DEFAULT", ms_variable(ms, "rpl_semi_sync_master_timeout").s))
        return false;
    if (!ms_write_option_file(ms, writes ? MS_FILE_EMPTY : MS_FILE_LEFT))
        return false;
    ms_end_watch(ms);
    if (ms->server.start_ticks && !ms->saved.torn &&
        !(ms_read_status(ms) && (writes || ms_disable_events(ms)) && ms_restore_privileges(ms)))
        return false;
    ms->saved.accounts = 0;
    return ms_save(ms);
}
