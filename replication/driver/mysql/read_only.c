/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps accounts that pass read_only from writing on a MySQL standby while the agent
 * has lifted super_read_only. If a privileged account can log in from the network, max_connections
 * = 1 then refuses all logins. Otherwise, and on admin_port, new sessions are read-only unless they
 * ask for READ WRITE, and are ended afterwards.
 */
#include "replication/driver/mysql/mysql_int.h"

#define LOCKED_OUT_MS 3000u
#define LOGGING_IN    "USER = 'unauthenticated user'"
/* SUPER and CONNECTION_ADMIN pass read_only and offline_mode, and any role may carry them. */
#define PRIVILEGED                                                                                 \
    "(@@mandatory_roles <> '' OR CAST(USER AS BINARY) IN (SELECT User FROM mysql.user WHERE "      \
    "Super_priv = 'Y' UNION SELECT USER FROM mysql.global_grants WHERE PRIV = 'CONNECTION_ADMIN' " \
    "UNION SELECT TO_USER FROM mysql.role_edges))"

/* --- the default of new sessions --- */

static bool make_sessions_read_only(struct ms *ms)
{
    MYSQL_RES *row;
    if (!MS_GET(
            ms, &row,
            "SELECT MAX(ID), @@global.transaction_read_only FROM information_schema.PROCESSLIST"))
        return false;
    bool changes = !ms_number(ms_cell(row, 0, 1));
    uint64_t newest = ms_number(ms_cell(row, 0, 0)), after = ms->saved.read_only_after;
    if (changes && (!after || newest < after))
        ms->saved.read_only_after = newest;
    mysql_free_result(row);
    return !changes || (ms_save(ms) && MS_DO(ms, "SET GLOBAL TRANSACTION READ ONLY"));
}

static bool make_sessions_writable(struct ms *ms)
{
    return MS_DO(ms, "SET GLOBAL TRANSACTION READ WRITE") &&
           MS_DO(ms, "SET SESSION TRANSACTION READ WRITE");
}

/* The sessions that began meanwhile would stay read-only after a promotion. */
bool ms_restore_session_default(struct ms *ms)
{
    uint64_t after = ms->saved.read_only_after;
    if (!after && !ms->saved.max_connections)
        return true;
    if (!ms->mariadb && ms->status.read_only && !ms_make_read_only(ms))
        return false;
    struct ms_text later =
        ms_text("ID > %" PRIu64 " AND (" LOGGING_IN " OR %s)", after, MS_CLIENTS);
    if (after && !(make_sessions_writable(ms) && ms_end_sessions(ms, &ms->session, later.s, NULL)))
        return false;
    /* A limit that the owner has set meanwhile stays. */
    uint64_t limit = ms->saved.max_connections;
    if (limit && ms->saved.limited == ms->server.start_ticks &&
        !MS_DO(ms,
               "SET GLOBAL max_connections = CAST(IF(@@max_connections IN (1, %" PRIu64
               "), %" PRIu64 ", @@max_connections) AS UNSIGNED)",
               ms_raised_limit(limit), limit))
        return false;
    ms->saved.read_only_after = ms->saved.max_connections = 0;
    return ms_save(ms);
}

/* --- logins --- */

/* A session can ask for READ WRITE, as some pools do. The server takes one connection more than
 * max_connections, so the agent's two leave no place even for an administrator. */
static bool refuse_logins(struct ms *ms)
{
    MYSQL_RES *row;
    if (!MS_GET(ms, &row,
                "SELECT @@max_connections FROM mysql.user WHERE account_locked = 'N' AND Host NOT "
                "IN ('localhost', '127.0.0.1', '::1') AND " PRIVILEGED " LIMIT 1"))
        return false;
    uint64_t limit = ms_number(ms_cell(row, 0, 0));
    mysql_free_result(row);
    if (limit <= 1)
        return true;
    ms->saved.max_connections = limit;
    ms->saved.limited = ms->server.start_ticks;
    return ms_connect(ms, &ms->scan) && ms_save(ms) && MS_DO(ms, "SET GLOBAL max_connections = 1");
}

bool ms_stop_privileged_writes(struct ms *ms)
{
    if (ms->scan.pending)
        ms->scanned_ms = 0;
    ms_disconnect(&ms->scan);
    if ((!ms->saved.writer && !refuse_logins(ms)) || !make_sessions_read_only(ms))
        return false;
    struct ms_text privileged =
        ms_text("ID <> %lu AND (" LOGGING_IN " OR %s AND " PRIVILEGED ")",
                ms->scan.sql ? mysql_thread_id(ms->scan.sql) : 0, MS_CLIENTS);
    return ms_end_sessions(ms, &ms->session, privileged.s, NULL);
}

/* If the agent has lost both sessions and clients keep theirs, only a restart lets anybody in. */
void ms_regain_session(struct ms *ms)
{
    bool limited = ms->saved.max_connections && ms->saved.limited == ms->server.start_ticks &&
                   !ms->saved.writer;
    if (limited && !ms->session.sql && !ms->scan.pending) {
        ms->session = ms->scan;
        ms->scan = (struct ms_link){0};
    }
    bool locked_out =
        limited && !ms_connect(ms, &ms->session) && ms->session.error == MS_TOO_MANY_CONNECTIONS;
    if (ms_has_lasted(&ms->locked_out_ms, locked_out, LOCKED_OUT_MS) && !ms->call->maintenance)
        ms_kill(ms);
}
