/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill's checks. Who writes them need not own the database or its host, and whoever may look at
 * gtm reads the report. So they run as a role that can only read, and of the data nothing leaves
 * the host but a letter for each: an error's text, which may quote a row, goes to the agent's log.
 */
#include "replication/driver/postgresql/copy_int.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"

#include <inttypes.h>

#define ROLE      "gtm check"
#define GRACE_MS  5000u /* for the server to keep its own time-out */
#define CANCELLED "57014"

/* No other's role: that could have more rights. Rows that a policy hides count, too. */
static const char role_sql[] =
    "CREATE ROLE \"" ROLE "\" LOGIN BYPASSRLS IN ROLE pg_read_all_data;"
    "DO $$DECLARE d name; BEGIN FOR d IN SELECT datname FROM pg_database WHERE datallowconn AND"
    " datconnlimit <> -2 LOOP"
    " EXECUTE format('GRANT CONNECT ON DATABASE %I TO %I', d, '" ROLE "'); END LOOP; END$$";

#define BOOLEAN_OID 16

/* No row has been read yet, so what the server says may be passed on. */
static bool is_boolean_query(struct pg *pg, PGconn *conn, const char *sql)
{
    PGresult *r = pg_describe(pg, conn, sql);
    bool ok = r && ((PQnfields(r) == 1 && PQftype(r, 0) == BOOLEAN_OID) ||
                    pg_fail(pg, GTM_EINVAL,
                            "it must give one boolean, as SELECT count(*) > 0 FROM orders does"));
    PQclear(r);
    return ok;
}

static void hide_error(struct pg *pg, const struct repl_copy_order *request)
{
    if (pg->err.code != GTM_ESTATE)
        return;
    if (pg_same(pg->sqlstate, CANCELLED))
        gtm_error_set(&pg->err, GTM_ESTATE, "no answer within %g s (copy.check_timeout)",
                      (double)request->check_ms / 1000);
    else
        gtm_error_set(&pg->err, GTM_ESTATE, "SQLSTATE %s; its text is in the log of %s's agent",
                      pg->sqlstate, request->member);
}

/* Its letter; with any but 't' pg->err says why. A session each: none leaves anything to the next.
 */
static char run_check(struct pg *pg, const struct repl_copy_order *request, unsigned index)
{
    const char *sql = request->checks[index].sql;
    /* A cursor takes nothing but a query, and gives no more rows than it is asked for. */
    char *text = gtm_asprintf("BEGIN READ ONLY; SET LOCAL statement_timeout = %" PRIu64
                              "; DECLARE answer NO SCROLL CURSOR FOR %s\n; FETCH 2 FROM answer",
                              request->check_ms, sql);
    PGconn *conn = text ? pg_connect_as(pg, ROLE, request->database) : NULL;
    PGresult *r = NULL;
    char letter = 'e';
    if (!text)
        gtm_error_nomem(&pg->err);
    bool runs = conn && is_boolean_query(pg, conn, sql);
    if (runs)
        r = pg_query(pg, conn, text, NULL);
    if (!r)
        gtm_log(GTM_LOG_WARN, "agent", "a check of a copy failed",
                gtm_kv_operation(request->operation), gtm_kv_int("check", index + 1),
                gtm_kv_str("why", pg->err.text));
    if (runs && !r)
        hide_error(pg, request);
    if (r) {
        letter = PQntuples(r) == 1 && *PQgetvalue(r, 0, 0) == 't' ? 't' : 'f';
        gtm_error_set(&pg->err, GTM_ESTATE, "%s",
                      !PQntuples(r)          ? "it gave no row"
                      : PQntuples(r) > 1     ? "it gave more than one row"
                      : PQgetisnull(r, 0, 0) ? "it gave null"
                                             : "it gave false");
    }
    PQclear(r);
    PQfinish(conn);
    gtm_free(text);
    return letter;
}

bool pg_run_copy_checks(struct pg *pg, const struct repl_copy_order *request,
                        struct repl_copy *copy)
{
    if (request->checks_count && pg->version < 14)
        return pg_fail(
            pg, GTM_EUNSUPPORTED,
            "checks need PostgreSQL 14, which has a role that only reads: leave them out");
    if (request->checks_count && !pg_exec(pg, role_sql))
        return false;
    for (unsigned i = 0; i < request->checks_count; i++) {
        pg->deadline_ms = pg_now_ms() + request->check_ms + GRACE_MS;
        pg->err = (struct gtm_error){0};
        char letter = run_check(pg, request, i);
        if (copy->end) /* it gives way */
            return false;
        if (letter != 't')
            gtm_error_wrap(&pg->err, "check %u", i + 1);
        if (pg->err.code == GTM_ETIMEOUT) /* it may still run, and no second is to run beside it */
            return false;
        copy->answers[i] = letter;
        if (letter != 't' && !copy->why[0])
            pg_report_error(pg, copy->why);
    }
    return true;
}
