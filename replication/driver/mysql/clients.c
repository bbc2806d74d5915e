/* SPDX-License-Identifier: Apache-2.0
 *
 * See replication/driver/sessions.h. The list of processes shows neither an application's name nor
 * the last statement. SHOW needs no temporary table, unlike information_schema.
 */
#include "replication/driver/mysql/mysql_int.h"
#include "replication/driver/sessions.h"

#include <stdio.h>

enum { ID, USER, HOST, DATABASE, COMMAND, TIME, COLUMNS };

static bool take_row(MYSQL_ROW row, struct repl_sample *sample)
{
    if (!row[USER] || !row[HOST] || !row[COMMAND] || ms_same(row[USER], "system user"))
        return true;
    const char *port = strrchr(row[HOST], ':');
    sample->connections++;
    if (!port || ms_begins(row[COMMAND], "Binlog Dump") || ms_same(row[USER], MS_ACCOUNT) ||
        ms_begins(row[USER], "gtm_voter_") || ms_same(row[USER], "unauthenticated user") ||
        ms_same(row[COMMAND], "Connect"))
        return true;
    struct repl_session *session = repl_sample_add(
        sample, row[USER], ms_text("%.*s", (int)(port - row[HOST]), row[HOST]).s, "");
    if (!session)
        return false;
    session->serial = ms_number(row[ID]);
    if (ms_same(row[COMMAND], "Sleep")) {
        session->state = REPL_SESSION_IDLE;
        session->idle_ms = row[TIME] && row[TIME][0] != '-' ? ms_number(row[TIME]) * 1000 : 0;
    }
    return true;
}

static bool list_sessions(struct repl_driver *driver, const struct repl_call *call,
                          struct repl_sample *ret)
{
    struct ms *ms = (struct ms *)driver;
    ms->call = call;
    ms_set_timeout(ms, MS_READ_MS);
    MYSQL_RES *rows;
    bool good = MS_GET(ms, &rows, "SHOW PROCESSLIST") && rows && mysql_num_fields(rows) >= COLUMNS;
    for (MYSQL_ROW row; good && (row = mysql_fetch_row(rows));)
        good = take_row(row, ret);
    mysql_free_result(rows);
    ret->max_connections =
        (uint32_t)(ms->saved.max_connections ? ms->saved.max_connections
                                             : ms_number(ms_setting(ms, "max_connections")));
    return good;
}

/* Without the performance schema, no session is known to be without locks. */
static const char without_locks[] =
    "EXISTS (SELECT 1 FROM performance_schema.setup_instruments WHERE ENABLED = 'YES' AND "
    "NAME = 'wait/lock/metadata/sql/mdl') AND "
    "ID NOT IN (SELECT PROCESSLIST_ID FROM performance_schema.threads JOIN "
    "performance_schema.metadata_locks ON OWNER_THREAD_ID = THREAD_ID WHERE PROCESSLIST_ID > 0)";
/* MariaDB shows locks only with a plugin. Those of a backup need RELOAD, which has the value 64. */
static const char without_reload[] =
    "BINARY USER NOT IN (WITH RECURSIVE able AS (SELECT User AS name FROM mysql.global_priv WHERE "
    "CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & 64 UNION SELECT m.User FROM "
    "mysql.roles_mapping m JOIN able ON m.Role = name) SELECT name FROM able)";

/* A backup sleeps between its statements, but within a transaction or with a lock. */
static bool end_session(struct repl_driver *driver, const struct repl_call *call, uint64_t serial)
{
    struct ms *ms = (struct ms *)driver;
    ms->call = call;
    ms_set_timeout(ms, MS_READ_MS);
    size_t count = 0;
    char idle[512];
    snprintf(idle, sizeof(idle),
             "ID = %" PRIu64 " AND COMMAND = 'Sleep' AND ID NOT IN (SELECT "
             "trx_mysql_thread_id FROM information_schema.INNODB_TRX) AND %s",
             serial, ms->mariadb ? without_reload : without_locks);
    return ms_end_sessions(ms, &ms->session, idle, &count) && count;
}

const struct repl_session_ops repl_mysql_sessions = {list_sessions, end_session};
