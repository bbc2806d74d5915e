/* SPDX-License-Identifier: Apache-2.0
 *
 * Commits that wait for a standby can keep that standby and the agent out. A CREATE USER keeps the
 * accounts locked, and each client that gives up leaves a session behind until none is free. Where
 * more connections do not help, only a kill ends the wait without acknowledging the commits (M3).
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/log.h"

#define RAISE_MS        1000u
#define RESTART_MS      10000u
#define CONNECTIONS_MAX 100000u
#define LOCK_TIMEOUT    1205u

/* Do these members suffice for the quorum that the server had when it last answered? An agent that
 * is kept out cannot give it the group's present one. */
static bool can_acknowledge(const struct ms *ms, uint32_t members)
{
    struct repl_quorum quorum =
        ms->check.counters && ms->status.commits_wait ? ms_server_quorum(ms) : ms->call->quorum;
    return repl_count(members & quorum.voters) >= quorum.acks;
}

static bool are_voters_streaming(const struct ms *ms)
{
    return can_acknowledge(ms, ms->call->streaming & ~ms->call->refused);
}

/* Could commits go on if the agent could change the quorum? `clients` are attached now. */
static bool other_quorum_helps(const struct ms *ms, uint64_t clients)
{
    const struct repl_call *call = ms->call;
    if (clients && are_voters_streaming(ms) && call->quorum.voters == ms->check.unlocked)
        return false;
    return (call->eligible & ~ms->check.unlocked) ||
           (!clients && (call->spec->go_on_alone || !call->spec->acks));
}

static bool are_accounts_locked(struct ms *ms)
{
    MYSQL_RES *row;
    ms_run(ms, &ms->spare, &row,
           ms->mariadb
               ? "SET STATEMENT lock_wait_timeout = 0 FOR SELECT 0 FROM mysql.global_priv"
               : "SELECT COUNT(*) FROM performance_schema.metadata_locks WHERE OBJECT_TYPE "
                 "LIKE 'ACL_CACHE' AND LOCK_TYPE = 'EXCLUSIVE' AND LOCK_STATUS = 'GRANTED'");
    bool locked = ms->spare.error == LOCK_TIMEOUT || ms_number(ms_cell(row, 0, 0));
    mysql_free_result(row);
    return locked;
}

/* MariaDB still lets a voter log in. */
static bool is_blocked_by_accounts(struct ms *ms, struct repl_findings *findings)
{
    const struct repl_call *call = ms->call;
    MYSQL_RES *rows = NULL;
    bool waits = ms->spare.sql &&
                 ms_run(ms, &ms->spare, &rows, "SHOW GLOBAL STATUS LIKE 'Rpl\\_semi\\_sync%%'") &&
                 ms_number(ms_value(rows, "rpl_semi_sync_master_wait_sessions")) &&
                 are_accounts_locked(ms);
    uint64_t clients = ms_number(ms_value(rows, "rpl_semi_sync_master_clients"));
    mysql_free_result(rows);
    if (!waits)
        return false;
    MS_FMT(findings->error,
           "a change of accounts waits for a standby, and blocks the server: bring a standby "
           "back, or apply sync: {when_no_voter: continue}");
    return other_quorum_helps(ms, clients) ||
           (!ms->mariadb && clients < call->quorum.acks && (call->eligible & call->detached));
}

/* Without an answer, the counters are those of the last one, if any. A refusal then goes on
 * counting, because a full thread pool lets most logins hang. */
static bool is_blocked_by_connections(struct ms *ms, bool answers)
{
    const struct repl_call *call = ms->call;
    bool waits = !ms->check.counters || ms_counter(ms, "rpl_semi_sync_master_wait_sessions");
    bool could_commit = repl_count(call->eligible) >= call->quorum.acks || call->spec->go_on_alone;
    bool refused =
        (call->refused & call->eligible) ||
        (!answers && (ms->was_full || (ms->session.error == MS_TOO_MANY_CONNECTIONS && waits)));
    ms->was_full = refused && !are_voters_streaming(ms);
    /* Voters that stream are also refused by an idle server, where nothing waits for them. */
    bool too_few = !can_acknowledge(ms, call->streaming);
    return ms->was_full && could_commit && ((waits && ms->check.counters) || (!answers && too_few));
}

/* Each client that is being refused takes one of the new connections, so a few would not do.
 * read_only.c restores the limit. */
static void raise_limit(struct ms *ms)
{
    uint64_t limit = ms_number(ms_setting(ms, "max_connections"));
    if (ms->saved.max_connections || ms_raised_limit(limit) > CONNECTIONS_MAX)
        return;
    ms->saved.max_connections = limit;
    ms->saved.limited = ms->server.start_ticks;
    if (ms_save(ms) && MS_DO(ms, "SET GLOBAL max_connections = %" PRIu64, ms_raised_limit(limit)))
        ms->raised_at = ms->deadlock_log;
}

void ms_end_deadlock(struct ms *ms, bool answers, struct repl_findings *findings)
{
    bool primary = ms_runs_as_primary(ms);
    ms_set_timeout(ms, MS_READ_MS);
    if (ms->raised_at && (!primary || ms_log_progress(ms) != ms->raised_at))
        ms->raised_at = 0;
    bool blocked = primary && (is_blocked_by_connections(ms, answers) ||
                               (!answers && is_blocked_by_accounts(ms, findings)));
    /* The reports may lack a voter whose agent is down. A log that grows shows that commits end. */
    uint64_t had = ms->deadlock_log;
    ms->deadlock_log = blocked ? ms_log_progress(ms) : 0;
    blocked = had && had == ms->deadlock_log;
    if (ms_has_lasted(&ms->deadlock_ms, blocked, RAISE_MS) && answers)
        raise_limit(ms);
    if (!ms_has_lasted(&ms->deadlock_ms, blocked, RESTART_MS) || ms->call->maintenance)
        return;
    gtm_log(GTM_LOG_WARN, "agent",
            "the agent restarts the primary, because its waiting commits keep the standbys out",
            gtm_kv_str("member", ms_name(ms)));
    ms->awaits_streams = true;
    ms->was_full = false;
    ms_kill(ms);
}
