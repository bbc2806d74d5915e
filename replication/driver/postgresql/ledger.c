/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger of a drill in PostgreSQL: the table gtm.ledger, which is there only meanwhile.
 */
#include "replication/driver/postgresql/tables_int.h"

#include <stdio.h>

/* SET_UP has made sure that the schema is a superuser's. */
static const char open_sql[] =
    PG_LEDGER_DROP PG_LEDGER_TABLE "GRANT SELECT, INSERT ON gtm.ledger TO " PG_ROLE;

/* A commit that waits for voters or its disk keeps its session, whether or not we wait for it. A
 * few of those are enough: more would take the application's connections. */
#define ROW_SQL                                                                          \
    "INSERT INTO gtm.ledger SELECT $1, %zu WHERE (SELECT count(*) FROM pg_stat_activity" \
    " WHERE application_name = '" PG_LEDGER_NAME "' AND state = 'active') <= 16 RETURNING n"

/* With the server's own synchronous_commit, as a client. It is kept, as a pool would keep it: a
 * login for each row takes so much time of the processor that it would be what is measured. The
 * time limit is for each of its round trips, so that a far server is not taken for a dead one. */
static void connect_client(struct pg *pg, const struct repl_ledger_task *task)
{
    int member = task->member;
    char conninfo[PG_VALUE_BYTES];
    struct gtm_buf buf = {0};
    const struct repl_member *to = &pg->call->spec->members[member];
    if (pg_is_idle_at(pg->session.conn, to->host, to->port))
        return;
    pg_disconnect(pg);
    if (!pg_conninfo(pg, member, PG_LEDGER_NAME, conninfo))
        return;
    gtm_buf_addf(&buf, "%s options='" PG_LEDGER_OPTIONS "'", conninfo);
    pg->step_ms = task->timeout_ms;
    pg->session.conn = pg_open(pg, &buf);
    pg->step_ms = 0;
}

static bool write_row(struct pg *pg, PGconn *conn, struct repl_ledger_task *task)
{
    char sql[sizeof(ROW_SQL) + 24];
    snprintf(sql, sizeof(sql), ROW_SQL, task->number);
    PGresult *r = pg_query(pg, conn, sql, task->ledger_id);
    task->unanswered = !r && (pg->err.code != GTM_ESTATE || PQstatus(conn) != CONNECTION_OK);
    bool ok =
        r && (PQntuples(r) == 1 ||
              pg_fail(pg, GTM_ESTATE, "earlier rows wait for synchronous standbys or the disk"));
    PQclear(r);
    return ok;
}

/* Runs of numbers without a gap: the rows of a long drill would take minutes on a lossy link. */
static const char runs_sql[] =
    "SELECT min(n) AS low, max(n) AS high FROM (SELECT n, n - dense_rank() OVER (ORDER BY n) AS run"
    " FROM gtm.ledger WHERE book = $1 AND n >= 0) numbered GROUP BY run";

static bool read_rows(struct pg *pg, PGconn *conn, struct repl_ledger_task *task)
{
    PGresult *r = pg_query(pg, conn, "SELECT pg_is_in_recovery() AS standby", NULL);
    bool ok = r && (!pg_flag(r, 0, "standby") || pg_fail(pg, GTM_ESTATE, "it is a standby"));
    PQclear(r);
    r = ok ? pg_query(pg, conn, runs_sql, task->ledger_id) : NULL;
    for (int row = 0; row < PQntuples(r); row++) {
        uint64_t last = pg_number(r, row, "high");
        for (uint64_t n = pg_number(r, row, "low"); n <= last && n < task->number; n++)
            task->present[n] = true;
    }
    return pg_drop_result(r);
}

bool pg_run_ledger_rows(struct pg *pg, struct repl_ledger_task *task)
{
    PGconn *conn = pg->session.conn;
    bool ok = conn && (task->kind == REPL_LEDGER_WRITE ? write_row(pg, conn, task)
                                                       : read_rows(pg, conn, task));
    if (!ok)
        pg_disconnect(pg);
    return ok;
}

bool pg_run_ledger_task(struct pg *pg, struct repl_ledger_task *task)
{
    if (task->kind == REPL_LEDGER_OPEN || task->kind == REPL_LEDGER_DROP) {
        pg_disconnect(pg);
        bool ok = pg_read_folder(pg) &&
                  pg_exec(pg, task->kind == REPL_LEDGER_OPEN ? open_sql : PG_LEDGER_DROP);
        pg_disconnect(pg);
        return ok;
    }
    connect_client(pg, task);
    return pg_run_ledger_rows(pg, task);
}
