/* SPDX-License-Identifier: Apache-2.0
 *
 * The settings that a standby must have as high as its primary, or replay pauses and no start
 * succeeds. They are raised on the command line, again for each start: in postgresql.auto.conf they
 * would hide what the owner later writes into other files.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <stdlib.h>

/* In the order of pg_control. */
static const char *const names[PG_LIMITS] = {"max_connections", "max_worker_processes",
                                             "max_wal_senders", "max_prepared_transactions",
                                             "max_locks_per_transaction"};

/* Without an answer nothing is raised: the start then says what is wrong. */
static bool reports_below(struct pg *pg, struct pg_tool *tool, uint32_t limit)
{
    pg_tool_wait(pg, tool, "its settings", 0, pg->deadline_ms);
    char *end;
    unsigned long value = strtoul(tool->message, &end, 10);
    return tool->succeeded && end != tool->message && !*end && value < limit;
}

void pg_raise_limits(struct pg *pg, const char **argv, struct pg_path buffers[PG_LIMITS])
{
    struct pg_tool tools[PG_LIMITS] = {0};
    const char *query[PG_ARGS_MAX + 8] = {"postgres", "-C"};
    size_t own = 1;
    for (; argv[own]; own++)
        query[own + 2] = argv[own];
    pg_set_timeout(pg, PG_ACT_MS);
    for (size_t i = 0; i < PG_LIMITS; i++) {
        /* Each start replays the same changes again, and one may lower what another has raised. */
        if (pg->limits[i] < pg->control.limits[i])
            pg->limits[i] = pg->control.limits[i];
        query[2] = names[i];
        if (pg->limits[i])
            pg_tool_start(pg, &tools[i], query);
    }
    for (size_t i = 0, last = own; i < PG_LIMITS; i++) {
        if (!reports_below(pg, &tools[i], pg->limits[i]))
            continue;
        buffers[i] = pg_path("--%s=%u", names[i], pg->limits[i]);
        argv[own] = PG_RAISED_MARK;
        argv[++last] = buffers[i].s;
    }
}

void pg_explain_pause(struct pg *pg, char error[REPL_TEXT_BYTES])
{
    for (size_t i = 0; i < PG_LIMITS; i++) {
        PGresult *r = pg_sql(pg, "SELECT current_setting($1) AS value", names[i]);
        bool low = r && pg_number(r, 0, "value") < pg->control.limits[i];
        PQclear(r);
        if (low) {
            pg->session.limits_low = true;
            pg_report(error, REPL_TEXT_BYTES,
                      "replay is paused because the primary has %s = %u: set that here too, and "
                      "restart the server if its agent does not",
                      names[i], pg->control.limits[i]);
            return;
        }
    }
    pg_report(error, REPL_TEXT_BYTES, "replay is paused: call pg_wal_replay_resume()");
}

bool pg_check_limits(struct pg *pg, const char *options, struct repl_defects *defects)
{
    const char *raised = strstr(options, PG_RAISED_MARK);
    for (size_t i = 0; i < PG_LIMITS; i++) {
        PGresult *r = pg_sql(pg, "SELECT current_setting($1) AS value", names[i]);
        if (!r)
            return false;
        uint32_t own = (uint32_t)pg_number(r, 0, "value");
        uint32_t primary = pg->status.standby ? pg->control.limits[i] : own;
        PQclear(r);
        if (own < primary || (raised && strstr(raised, names[i])))
            pg_defect(defects, REPL_DEFECT_LIMITS_LOW, "%s=%u", names[i],
                      own < primary ? primary : own);
        else if (primary < own && pg->control.limits[0])
            pg_defect(defects, REPL_DEFECT_LIMITS_HIGH, "%s=%u", names[i], own);
    }
    return true;
}
