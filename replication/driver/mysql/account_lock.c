/* SPDX-License-Identifier: Apache-2.0
 *
 * A statement such as CREATE USER keeps the server's accounts locked while its commit waits for a
 * standby. The agent then cannot change who may acknowledge, and MySQL lets no standby log in, so
 * the wait may never end. Only a kill ends it without acknowledging the waiting commits (M3).
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/log.h"

#define RESTART_MS   5000u
#define LOCK_TIMEOUT 1205u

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

/* Could commits go on after a restart, and not without one? `clients` are attached now. */
static bool restart_helps(const struct ms *ms, uint64_t clients)
{
    const struct repl_call *call = ms->call;
    uint32_t voters = ms->check.unlocked;
    if (repl_count(call->streaming & voters) >= call->quorum.acks && clients)
        return false;
    bool too_few = !clients || clients < call->quorum.acks;
    return (call->eligible & ~voters) ||
           (too_few && (call->spec->go_on_alone || !call->spec->acks ||
                        (!ms->mariadb && (call->eligible & call->detached))));
}

void ms_check_account_lock(struct ms *ms, struct repl_findings *findings)
{
    MYSQL_RES *rows = NULL;
    ms_allow(ms, MS_LOOK_MS);
    bool waits = ms->call->leads && ms->spare.sql &&
                 ms_run(ms, &ms->spare, &rows, "SHOW GLOBAL STATUS LIKE 'Rpl\\_semi\\_sync%%'") &&
                 ms_number(ms_value(rows, "rpl_semi_sync_master_wait_sessions")) &&
                 are_accounts_locked(ms);
    uint64_t clients = ms_number(ms_value(rows, "rpl_semi_sync_master_clients"));
    mysql_free_result(rows);
    if (waits)
        MS_SAY(findings->trouble,
               "a change of accounts waits for a standby, and blocks the server: bring a standby "
               "back, or apply sync: {when_no_voter: continue}");
    bool due = waits && !ms->call->maintenance && restart_helps(ms, clients);
    if (!ms_has_lasted(&ms->accounts_locked_ms, due, RESTART_MS))
        return;
    gtm_log(GTM_LOG_WARN, "agent",
            "the agent restarts the primary, because a change of accounts would wait for ever",
            gtm_kv_str("member", ms_name(ms)));
    ms_kill(ms);
}
