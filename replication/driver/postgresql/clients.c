/* SPDX-License-Identifier: Apache-2.0
 *
 * Lists and ends the sessions of a server's clients (replication/driver/sessions.h). A session's
 * serial is the microsecond in which it began.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"
#include "replication/driver/sessions.h"

#include <inttypes.h>

#define SERIAL      "(extract(epoch FROM backend_start) * 1e6)::int8"
#define SESSIONS    " FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend'"
#define WROTE       "query ~* '^\\s*(insert|update|delete|merge)\\s'"
#define FOR_READERS "(classid = 6780013 AND objid = 0)" /* the lock of PGB_READER_SQL */
/* A base backup lasts as long as the idle session that has begun it. No view shows which that is,
 * so every role that may begin one is spared, unless it writes. */
#define IDLE                                                                                     \
    "state = 'idle' AND strpos(query, 'pg_backup_start') + strpos(query, 'pg_start_backup') = 0" \
    " AND (NOT pg_is_in_recovery() OR " WROTE " OR NOT has_function_privilege(usesysid,"         \
    " (SELECT min(oid) FROM pg_proc WHERE proname IN ('pg_backup_start', 'pg_start_backup')),"   \
    " 'execute')) AND (NOT pg_is_in_recovery() OR pid <> ALL (SELECT pid FROM pg_locks"          \
    "  WHERE locktype = 'advisory' AND pid IS NOT NULL AND NOT " FOR_READERS "))"

/* A pool's check is often an empty statement, which only query_start shows. */
static const char list_sql[] =
    "SELECT pg_get_userbyid(usesysid) AS role, host(client_addr) AS address, application_name,"
    " " SERIAL " AS serial, " IDLE " AS idle,"
    " query_start IS NULL OR query = '" PGB_READER_SQL "' AS unused,"
    " pg_is_in_recovery() AND pid = ANY (ARRAY(SELECT pid FROM pg_locks WHERE locktype = "
    "'advisory' AND " FOR_READERS ")) AS for_readers,"
    " pg_is_in_recovery() AND " WROTE " AS wrote,"
    " greatest(extract(epoch FROM now() - backend_start) * 1000, 0)::int8 AS age,"
    " CASE WHEN state <> 'active' THEN"
    "  greatest(extract(epoch FROM now() - state_change) * 1000, 0)::int8 END AS quiet,"
    " current_setting('max_connections')::int - "
    "current_setting('superuser_reserved_connections')::int"
    "  - coalesce(current_setting('reserved_connections', true)::int, 0) AS usable" SESSIONS;

static bool list_sessions(struct repl_driver *driver, const struct repl_call *call,
                          struct repl_sample *ret)
{
    struct pg *pg = pg_begin_call(driver, call, PG_INSPECT_MS);
    PGresult *r = pg->session.conn
                      ? pg_sql_prepared(pg, "clients", list_sql, &pg->session.clients_prepared)
                      : NULL;
    bool ok = r != NULL;
    ret->max_connections = (uint32_t)pg_number(r, 0, "usable");
    ret->connections = (uint32_t)PQntuples(r);
    for (int row = 0; ok && row < PQntuples(r); row++) {
        const char *role = pg_text(r, row, "role"), *address = pg_text(r, row, "address");
        const char *name = pg_text(r, row, "application_name");
        if (!*role || !*address || pg_same(role, PG_ROLE) || pg_begins(name, "gtm ") ||
            pg_same(name, "gtm-monitor"))
            continue;
        struct repl_session *session = repl_sample_add(ret, role, address, name);
        if (!(ok = session != NULL))
            break;
        session->serial = pg_number(r, row, "serial");
        session->for_readers = pg_flag(r, row, "for_readers");
        session->age_ms = pg_number(r, row, "age");
        session->idle_ms = pg_number(r, row, "quiet");
        session->state = pg_flag(r, row, "unused")  ? REPL_SESSION_UNUSED
                         : !pg_flag(r, row, "idle") ? REPL_SESSION_BUSY
                         : pg_flag(r, row, "wrote") ? REPL_SESSION_WROTE
                                                    : REPL_SESSION_IDLE;
    }
    PQclear(r);
    return ok;
}

static bool end_session(struct repl_driver *driver, const struct repl_call *call, uint64_t serial)
{
    struct pg *pg = pg_begin_call(driver, call, PG_INSPECT_MS);
    PGresult *r = pg_query(pg, pg->session.conn,
                           "SELECT pg_terminate_backend(pid) AS ended" SESSIONS
                           " AND pg_is_in_recovery() AND " IDLE " AND " SERIAL " = $1",
                           pg_path("%" PRIu64, serial).s);
    bool ended = pg_flag(r, 0, "ended");
    PQclear(r);
    return ended;
}

const struct repl_session_ops repl_postgresql_sessions = {list_sessions, end_session};
