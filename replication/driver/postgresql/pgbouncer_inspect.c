/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds what one client has left on a pooled connection that would fail the next. A pool hands out
 * its most recently used connection, so an inspection meets what the clients meet. It goes through
 * the agent's idle client in that pool, with the rights of its role. See pgbouncer_int.h.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include <stdio.h>

#define PREPARED_MS 3000u /* between inspections while clients prepare statements */
#define BUSY_MS     10000u
#define REPLACE_MS  20000u /* a distant pool needs that long to fill again */
#define TEST_MS     1000u
#define ADVICE_MS   600000u
#define OUTDATED    "GT001" /* our own SQLSTATE */

/* pg_dump and its scripts empty search_path, which hides every table from the next client.
 * PDO and DBD::Pg free a statement by the name that pgbouncer has replaced. Without the commit
 * library that aborts the transaction, and they take the COMMIT for a success. Only other
 * connections still show it. */
#define STATE_SQL                                                                                 \
    "SELECT (SELECT pid FROM pg_stat_activity WHERE usename = session_user AND state <> 'active'" \
    "  AND query ~ '^DEALLOCATE (pdo_stmt|dbdpg)_' ORDER BY random() LIMIT 1) AS deallocates,"    \
    " min(name) AS state, bool_or(name = 'search_path' AND setting = '') AS broken FROM"          \
    " (SELECT name, setting FROM pg_settings WHERE source = 'session' AND setting <> reset_val "  \
    "AND"                                                                                         \
    " name IN"                                                                                    \
    "  ('search_path', 'default_transaction_read_only', 'default_transaction_isolation')"         \
    "  UNION ALL SELECT 'LISTEN', '' FROM pg_listening_channels()) left_behind"

/* A driver prepares a statement again when its columns have changed, but pgbouncer then reuses the
 * old one. EXPLAIN finds that without running it. Each block is rolled back to release its locks,
 * and the generic plan keeps the NULLs out of the statistics by which plans are chosen. */
static const char statements_sql[] =
    "SET LOCAL lock_timeout = 10; SET LOCAL statement_timeout = 1000; SET LOCAL jit = off;"
    " SET LOCAL plan_cache_mode = force_generic_plan;"
    " DO $$DECLARE s record; BEGIN FOR s IN SELECT name, cardinality(parameter_types) AS n"
    "  FROM pg_prepared_statements WHERE NOT from_sql ORDER BY random() LOOP BEGIN"
    "   EXECUTE format('EXPLAIN EXECUTE %I%s', s.name,"
    "    CASE WHEN s.n > 0 THEN '(NULL' || repeat(', NULL', s.n - 1) || ')' END);"
    "   RAISE 'checked';"
    "  EXCEPTION WHEN feature_not_supported THEN"
    "   IF SQLERRM ~* 'cache' OR current_setting('lc_messages') !~ '^(C|POSIX|en|$)' THEN"
    "    RAISE SQLSTATE '" OUTDATED "' USING MESSAGE = 'gtm: a prepared statement is outdated';"
    "   END IF;"
    "  WHEN OTHERS THEN NULL; END; END LOOP; END$$; " STATE_SQL;

void pgb_take_result(struct pgb_warmer *w, const PGresult *result)
{
    const char *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    w->broken |= (sqlstate && pg_same(sqlstate, OUTDATED)) || pg_flag(result, 0, "broken");
    if (pg_flag(result, 0, "is_primary"))
        w->test_passed = w->test_sent;
    if (*pg_text(result, 0, "deallocates"))
        w->suspect_pid = pg_number(result, 0, "deallocates");
    if (*pg_text(result, 0, "state")) {
        snprintf(w->state, sizeof(w->state), "%s", pg_text(result, 0, "state"));
        w->state_ms = pg_now_ms();
    }
}

/* The counters are the front's, so an inspection does not cause the next. */
static void start_if_due(struct pgb_warmer *w, const PGresult *stats, int row)
{
    uint64_t parses = pg_number(stats, row, "client_parse_count");
    uint64_t transactions = pg_number(stats, row, "xact_count");
    bool prepared = parses != w->parses;
    if ((!prepared && transactions == w->transactions) || w->empty_ms || !w->may_query ||
        pg_now_ms() - w->inspected_ms < (prepared ? PREPARED_MS : BUSY_MS) ||
        PQtransactionStatus(w->conn) != PQTRANS_IDLE ||
        !PQsendQuery(w->conn, prepared ? statements_sql : STATE_SQL))
        return;
    w->parses = parses;
    w->transactions = transactions;
    w->inspected_ms = pg_now_ms();
}

bool pgb_is_logging_in(const PGresult *pools, const char *entry)
{
    for (int row = 0; row < PQntuples(pools); row++)
        if (pg_same(pg_text(pools, row, "database"), entry) && pg_number(pools, row, "sv_login"))
            return true;
    return false;
}

static bool replace_connections(struct pgb_warmers *all, struct bouncer *b, const PGresult *pools,
                                const char *entry)
{
    if (pgb_is_logging_in(pools, entry))
        return true;
    for (struct pgb_warmer *w = all->list; w < all->list + all->count; w++)
        if (pg_same(w->entry, entry)) {
            w->broken = false;
            w->replaced_ms = pg_now_ms();
        }
    return pgb_exec(b, pg_path("RECONNECT \"%s\"", entry).s);
}

/* The session may also be one of a session proxy, where that command works. */
static void check_suspect(struct pgb_warmer *w, struct bouncer *b)
{
    PGresult *servers = w->suspect_pid ? pgb_query(b, "SHOW SERVERS") : NULL;
    for (int row = 0; row < PQntuples(servers); row++)
        if (pg_same(pg_text(servers, row, "database"), w->entry) &&
            pg_number(servers, row, "remote_pid") == w->suspect_pid)
            w->deallocates = true;
    w->suspect_pid = 0;
    PQclear(servers);
}

static bool add_advice(const struct pgb_warmer *w, struct repl_pooler *ret)
{
    if (!w->state_ms || pg_now_ms() - w->state_ms >= ADVICE_MS)
        return false;
    pg_report(ret->advice, sizeof(ret->advice),
              "a client of role %s has left its %s to other clients: connect it through "
              "a session proxy, also for pg_dump and restores",
              w->role, w->state);
    return true;
}

bool pgb_inspect(struct pgb_warmers *all, struct bouncer *b, const PGresult *pools,
                 struct repl_pooler *ret)
{
    PGresult *stats = pgb_query(b, "SHOW STATS_TOTALS");
    bool ok = stats != NULL, advised = false;
    for (int row = 0; ok && row < PQntuples(stats); row++) {
        const char *pool = pgb_front_target(b, pgb_row_of(b, pg_text(stats, row, "database")));
        pool = pgb_is_relay(pool) ? pgb_relay_pool(b, pool) : pool;
        for (struct pgb_warmer *w = all->list; ok && pool && w < all->list + all->count; w++) {
            if (!pg_same(w->entry, pool))
                continue;
            if (!w->broken)
                start_if_due(w, stats, row);
            else if (pg_now_ms() - w->replaced_ms >= REPLACE_MS)
                ok = replace_connections(all, b, pools, pool);
            check_suspect(w, b);
            advised = advised || add_advice(w, ret);
        }
    }
    PQclear(stats);
    return ok;
}

/* Clients that are at work on the primary are proof enough, and a query would compete with them. In
 * session mode the agent's client leaves afterwards, to give the connection back. */
void pgb_test_writers(struct pgb_warmers *all, const struct bouncer *b, const PGresult *pools,
                      unsigned test, struct repl_pooler *ret)
{
    for (struct pgb_warmer *w = all->list; w < all->list + all->count; w++) {
        const char *relay = w->served ? pgb_front_target(b, pgb_row_of(b, w->entry)) : NULL;
        if (!pgb_is_relay(relay))
            continue;
        int front = pgb_find_pool(pools, w->entry, w->role),
            pool = pgb_find_pool(pools, pgb_relay_pool(b, relay), w->role);
        PGTransactionStatusType status = PQtransactionStatus(w->conn);
        if (test && front >= 0 && pool >= 0 && pg_number(pools, front, "sv_active") &&
            pg_number(pools, pool, "sv_active"))
            w->test_passed = test;
        if (w->test_sent && !w->may_query && status == PQTRANS_IDLE) {
            PQfinish(w->conn);
            w->conn = NULL;
            w->test_sent = 0;
        }
        if (!test || w->test_passed == test)
            continue;
        if (PQtransactionStatus(w->conn) == PQTRANS_IDLE &&
            pg_now_ms() - w->inspected_ms >= TEST_MS &&
            PQsendQuery(w->conn, "SELECT NOT pg_catalog.pg_is_in_recovery() AS is_primary")) {
            w->test_sent = test;
            w->inspected_ms = pg_now_ms();
        }
        if (!ret->untested[0])
            pg_report(
                ret->untested, sizeof(ret->untested),
                "role %s does not get through to %s on the primary: see pgbouncer's log, and the "
                "primary's pg_hba.conf and max_connections",
                w->role, w->entry);
    }
}
