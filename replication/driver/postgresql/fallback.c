/* SPDX-License-Identifier: Apache-2.0
 *
 * See fallback_int.h.
 */
#include "replication/driver/postgresql/fallback_int.h"

#define REPAIR_MS 5000u /* a dump that is being loaded creates the database itself */

/* A limit of -2 marks a database that is half dropped. */
static const char database_sql[] =
    "SELECT pg_is_in_recovery() AS standby, d.oid IS NULL AS missing, NOT datallowconn AS closed,"
    " datallowconn AND datconnlimit <> -2 AND NOT EXISTS (SELECT FROM pg_locks"
    "  WHERE database = d.oid AND relation < 16384 AND mode = 'AccessExclusiveLock') AS usable"
    " FROM (SELECT) one LEFT JOIN pg_database d ON datname = 'postgres'";

static void repair_database(struct pg *pg, PGconn *conn, bool missing)
{
    bool promoted = pg->session.in_template; /* a failover waits for it */
    if (!pg->no_database_ms)
        pg->no_database_ms = pg_now_ms();
    bool due =
        pg->call->leads && !pg->call->maintenance && pg_now_ms() - pg->no_database_ms >= REPAIR_MS;
    if (!(promoted || due) || pg->call->system_id != pg->control.system_id)
        return;
    pg->no_database_ms = 0;
    PQclear(pg_query(pg, conn,
                     missing ? "CREATE DATABASE postgres TEMPLATE template0"
                             : "ALTER DATABASE postgres ALLOW_CONNECTIONS true",
                     NULL));
}

void pg_choose_database(struct pg *pg)
{
    bool was_in_template = pg->session.in_template, other_user = pg->other_user;
    PGconn *conn = was_in_template ? pg->session.conn : pg_log_in(pg, "template1");
    if (!conn)
        pg->other_user = other_user;
    PGresult *r = pg_query(pg, conn, database_sql, NULL);
    bool standby = pg_flag(r, 0, "standby");
    bool in_template = r ? standby && !pg_flag(r, 0, "usable") : was_in_template;
    if (!standby && (pg_flag(r, 0, "missing") || pg_flag(r, 0, "closed")))
        repair_database(pg, conn, pg_flag(r, 0, "missing"));
    PQclear(r);
    if (in_template != was_in_template)
        pg_disconnect(pg);
    if (was_in_template)
        return;
    if (in_template)
        pg->session = (struct pg_session){.conn = conn, .in_template = true};
    else
        PQfinish(conn);
}
