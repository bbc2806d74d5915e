/* SPDX-License-Identifier: Apache-2.0
 *
 * What only a session in each database can find: unlogged tables, functions that lower
 * synchronous_commit, libraries and collations that this host lacks, and damaged files. See
 * features_int.h.
 *
 * An inspection waits only a moment for such a session, and the next one goes on with it. The first
 * pass is made at once; later ones take a small share of the server's time, however much there is.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <ctype.h>
#include <poll.h>
#include <stdio.h>

#define FIRST_WAIT_MS 600u /* so that the first report is usually complete */
#define PASS_WAIT_MS  50u  /* for later inspections in the first pass */
#define WAIT_MS       10u
#define GIVE_UP_MS    30000u /* on one database */
#define PASS_MS       60000u /* the pauses of one pass, within the next two bounds */
#define PAUSE_MIN_MS  200u
#define PAUSE_MAX_MS  1500u
#define COST_SHARE    50u /* a pause is also so many times what the query took */
#define YOUNG_MS      3000u
#define OPTIONS_MAX   128

/* A session in a template would make CREATE DATABASE wait. A limit of -2 marks one half dropped. */
static const char next_sql[] =
    "WITH usable AS (SELECT oid, datname FROM pg_database"
    "  WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2)"
    " SELECT oid, datname, count(*) OVER () AS left, (SELECT count(*) FROM usable) AS count"
    " FROM usable WHERE oid > $1::oid ORDER BY oid LIMIT 1";

/* A function's own SET clause ends before the commit, so only its body counts. */
#define SCAN_SQL                                                                                   \
    "(SELECT 'unlogged' AS kind, concat(current_database(), '.', oid::regclass) AS detail"         \
    "  FROM pg_class WHERE relpersistence = 'u' AND relkind IN ('r', 'S') AND NOT"                 \
    "  (current_database() = 'postgres' AND relnamespace::regnamespace::text ~ "                   \
    "'^gtm(_former_[0-9]+)?$')"                                                                    \
    "  ORDER BY oid LIMIT 16)"                                                                     \
    " UNION ALL (SELECT 'commit_override', concat('function ', current_database(), '.', "          \
    "oid::regproc)"                                                                                \
    "  FROM pg_proc WHERE oid >= 16384 AND prosrc ~* '(set\\s+(local\\s+|session\\s+)?|set_config" \
    "\\W+)synchronous_commit\\W+(to\\W+)?(off|local|remote_write|false|no|0)\\M' ORDER BY oid "    \
    "LIMIT 16)"                                                                                    \
    " UNION ALL (SELECT 'libraries', regexp_replace(file, '^.*/', '') FROM (SELECT probin FROM "   \
    "pg_proc"                                                                                      \
    "  WHERE oid >= 16384 AND probin <> '' UNION SELECT plugin::text FROM pg_replication_slots"    \
    "  WHERE database = current_database()) used (file) WHERE NOT EXISTS (SELECT FROM"             \
    "  unnest(string_to_array(current_setting('dynamic_library_path'), ':') || '{\"\"}') folder,"  \
    "  unnest('{\"\",.so}'::text[]) suffix, replace(CASE folder WHEN '' THEN file ELSE folder || " \
    "'/' ||"                                                                                       \
    "  regexp_replace(file, '^.*/', '') END || suffix, '$libdir',"                                 \
    "  (SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR')) path"                             \
    "  WHERE NOT (pg_stat_file(path, true)).isdir) ORDER BY 2 LIMIT 16)"                           \
    " UNION ALL (SELECT 'collation', format('%s (%s here, %s recorded)', collname, here, "         \
    "collversion)"                                                                                 \
    "  FROM (SELECT *, pg_collation_actual_version(oid) AS here FROM pg_collation c WHERE "        \
    "collversion"                                                                                  \
    "  <> '' AND EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_collation'::regclass"        \
    "  AND refobjid = c.oid) OFFSET 0) used WHERE here <> collversion ORDER BY 2 LIMIT 16)"
#define COST_SQL \
    " UNION ALL SELECT 'ms', (extract(epoch FROM clock_timestamp() - now()) * 1000)::int::text"

static const char scan_sql[] = SCAN_SQL COST_SQL;
/* From version 15 on, a database records the version of its default collation. */
static const char scan_15_sql[] =
    SCAN_SQL " UNION ALL SELECT 'collation', format('database %s (%s here, %s recorded)', datname,"
             "  pg_database_collation_actual_version(oid), datcollversion) FROM pg_database"
             "  WHERE CASE WHEN datname = current_database()"
             "  THEN datcollversion <> pg_database_collation_actual_version(oid) END" COST_SQL;

static void end_session(struct pg_scan *scan)
{
    PQfinish(scan->conn);
    scan->conn = NULL;
    scan->query_sent = false;
}

void pg_pause_scan(struct pg *pg)
{
    struct pg_scan *scan = &pg->features.scan;
    if (scan->conn)
        scan->database--;
    end_session(scan);
}

bool pg_scan_is_young(const struct pg *pg)
{
    return !pg->features.scan.passed && pg_now_ms() - pg->features.scan.first_ms < YOUNG_MS;
}

static void end_pass(struct pg_scan *scan)
{
    scan->last = scan->found;
    scan->found = (struct repl_defects){0};
    scan->database = 0;
    scan->passed = true;
}

static void end_database(struct pg_scan *scan, uint64_t cost_ms)
{
    uint64_t ms = PASS_MS / scan->count;
    ms = ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : ms;
    if (cost_ms * COST_SHARE > ms)
        ms = cost_ms * COST_SHARE < PASS_MS ? cost_ms * COST_SHARE : PASS_MS;
    end_session(scan);
    scan->retried = 0;
    if (!--scan->left)
        end_pass(scan);
    scan->due_ms = scan->passed ? pg_now_ms() + ms : 0;
}

/* In every language, an error about a missing or damaged file has that file's path. */
static bool mentions_data_file(const char *why)
{
    const char *base = strstr(why, "base/");
    if (strstr(why, "Too many open files") || strstr(why, "No space left"))
        return false;
    return (base && isdigit((unsigned char)base[strlen("base/")])) || strstr(why, "pg_tblspc/");
}

/* The server gives no code for a login that failed. */
static void fail_database(struct pg_scan *scan, const char *why)
{
    if (mentions_data_file(why) && scan->retried != scan->database) {
        scan->retried = scan->database--;
        scan->due_ms = pg_now_ms() + PAUSE_MAX_MS;
        end_session(scan);
        return;
    }
    if (mentions_data_file(why))
        pg_defect(&scan->found, REPL_DEFECT_DAMAGED, "%s", scan->name);
    else if (strstr(why, "locale"))
        pg_defect(&scan->found, REPL_DEFECT_COLLATION, "database %s (its locale is not installed)",
                  scan->name);
    else if (!strstr(why, "does not exist"))
        pg_defect(&scan->found, REPL_DEFECT_UNSCANNED, "%s (%s)", scan->name,
                  strstr(why, "FATAL:") ? strstr(why, "FATAL:") : why);
    end_database(scan, 0);
}

/* With the login of the agent's own session. The name is never taken for a connection string. */
static PGconn *begin_session(const struct pg *pg, const char *database)
{
    const char *keys[OPTIONS_MAX + 1] = {0}, *values[OPTIONS_MAX + 1] = {0};
    PQconninfoOption *options = PQconninfo(pg->session.conn);
    for (size_t i = 0; options && options[i].keyword && i < OPTIONS_MAX; i++) {
        keys[i] = options[i].keyword;
        values[i] = pg_same(keys[i], "dbname") ? database : options[i].val;
    }
    PGconn *conn = options ? PQconnectStartParams(keys, values, 0) : NULL;
    PQconninfoFree(options);
    PQsetNoticeProcessor(conn, pg_ignore_notice, NULL);
    return conn;
}

static bool begin_database(struct pg *pg, struct pg_scan *scan)
{
    PGresult *r = pg_sql(pg, next_sql, pg_path("%u", scan->database).s);
    bool found = PQntuples(r) > 0;
    if (found) {
        scan->database = (uint32_t)pg_number(r, 0, "oid");
        scan->count = (unsigned)pg_number(r, 0, "count");
        scan->left = (unsigned)pg_number(r, 0, "left");
        snprintf(scan->name, sizeof(scan->name), "%s", pg_text(r, 0, "datname"));
        scan->conn = begin_session(pg, scan->name);
        scan->step = PGRES_POLLING_WRITING;
        scan->began_ms = pg_now_ms();
        if (PQstatus(scan->conn) == CONNECTION_BAD)
            fail_database(scan, scan->conn ? PQerrorMessage(scan->conn) : "out of memory");
    } else if (r) {
        end_pass(scan);
    }
    PQclear(r);
    return found;
}

static void read_result(struct pg_scan *scan)
{
    PGresult *r = PQgetResult(scan->conn);
    if (PQresultStatus(r) == PGRES_TUPLES_OK && PQntuples(r)) {
        pg_add_defects(&scan->found, r);
        end_database(scan, pg_number(r, PQntuples(r) - 1, "detail"));
    } else {
        fail_database(scan, r ? PQresultErrorMessage(r) : PQerrorMessage(scan->conn));
    }
    PQclear(r);
}

/* Its socket is ready. */
static void advance_session(struct pg *pg, struct pg_scan *scan)
{
    if (scan->query_sent) {
        if (!PQconsumeInput(scan->conn))
            fail_database(scan, PQerrorMessage(scan->conn));
        else if (!PQisBusy(scan->conn))
            read_result(scan);
        return;
    }
    scan->step = PQconnectPoll(scan->conn);
    if (scan->step == PGRES_POLLING_FAILED)
        pg_note_login_error(pg, PQerrorMessage(scan->conn));
    if (scan->step == PGRES_POLLING_OK)
        scan->query_sent = PQsendQuery(scan->conn, pg->version >= 15 ? scan_15_sql : scan_sql);
    if (scan->step == PGRES_POLLING_FAILED || (scan->step == PGRES_POLLING_OK && !scan->query_sent))
        fail_database(scan, PQerrorMessage(scan->conn));
}

static void scan_until(struct pg *pg, struct pg_scan *scan, uint64_t end_ms)
{
    for (uint64_t now_ms; (now_ms = pg_now_ms()) < end_ms;) {
        if (!scan->conn && (now_ms < scan->due_ms || !begin_database(pg, scan)))
            return;
        if (!scan->conn)
            continue;
        struct pollfd fd = {PQsocket(scan->conn),
                            scan->step == PGRES_POLLING_WRITING ? POLLOUT : POLLIN, 0};
        if (poll(&fd, 1, (int)(end_ms - now_ms)) > 0)
            advance_session(pg, scan);
        else if (pg_now_ms() - scan->began_ms > GIVE_UP_MS)
            fail_database(scan, "it does not answer");
    }
}

void pg_scan_databases(struct pg *pg, struct repl_defects *defects)
{
    struct pg_scan *scan = &pg->features.scan;
    uint64_t now_ms = pg_now_ms();
    uint64_t wait_ms = scan->passed                           ? WAIT_MS
                       : !scan->first_ms || pg->call->dry_run ? FIRST_WAIT_MS
                                                              : PASS_WAIT_MS;
    /* Without a first try, a move would be recorded as if the primary had nothing to lose. */
    bool is_needed = !scan->first_ms && !pg->status.standby;
    if (!scan->first_ms)
        scan->first_ms = now_ms;
    bool in_move = pg->call->moving && pg->call->system_id && !pg->call->dry_run;
    if (in_move && !is_needed)
        pg_pause_scan(pg);
    else if (now_ms + wait_ms + PG_INSPECT_MS / 3 <
             pg->deadline_ms) /* else the inspection is late already */
        scan_until(pg, scan, now_ms + wait_ms);
    repl_defects_add_all(defects, scan->passed ? &scan->last : &scan->found);
    if (scan->passed)
        return;
    if (in_move)
        pg_defect(defects, REPL_DEFECT_UNSCANNED, "that its agent had not reached before the move");
    else
        pg_defect(defects, REPL_DEFECT_UNSCANNED, "that its agent has not reached yet (%u of %u)",
                  scan->left, scan->count);
}
