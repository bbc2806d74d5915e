/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger of a drill, in gtm.ledger. A row is added only while the table has the row that OPEN
 * wrote, so one that comes late leaves nothing behind. This driver uses ms->scan as its client.
 */
#include "replication/driver/mysql/mysql_int.h"

#define READ_ONLY 1290u

/* It is kept, as a pool would keep it. */
static bool connect_client(struct ms *ms, const struct repl_ledger_task *task)
{
    const struct repl_member *to = &ms->call->spec->members[task->member];
    const char *at = to->address[0] ? to->address : to->host;
    struct ms_tls tls;
    struct repl_trust trust;
    if (!ms_tls_to(ms, task->member, &tls, &trust))
        return false;
    if (tls.values[MS_SSL_VERIFY][0]) /* the certificate is known to have that name */
        at = to->host;
    MYSQL *sql = ms->scan.sql;
    bool stands =
        sql && ms_same(sql->host, at) && sql->port == to->port && !ms_is_answered(&ms->scan, 0);
    bool good =
        stands || ms_dial_as(ms, &ms->scan, MS_ACCOUNT, at, NULL, task->member, task->timeout_ms);
    ms_set_timeout(ms, task->timeout_ms);
    return good;
}

static bool write_row(struct ms *ms, struct repl_ledger_task *task)
{
    if (ms_run(ms, &ms->scan, NULL,
               "INSERT INTO gtm.ledger SELECT %s, %zu FROM gtm.ledger WHERE book = ''",
               ms_quote(task->ledger_id).s, task->number))
        return mysql_affected_rows(ms->scan.sql) == 1 ||
               ms_fail(ms, GTM_ESTATE, "its gtm.ledger is not open");
    task->unanswered = !ms->scan.sql || ms->scan.error != READ_ONLY;
    return false;
}

static bool read_rows(struct ms *ms, struct repl_ledger_task *task)
{
    MYSQL_RES *rows;
    if (!ms_run(ms, &ms->scan, &rows, "SELECT @@read_only"))
        return false;
    bool primary = ms_same_value(ms_cell(rows, 0, 0), "OFF");
    mysql_free_result(rows);
    ms_set_timeout(ms, task->timeout_ms);
    if (!primary)
        return ms_fail(ms, GTM_ESTATE, "it is read-only");
    if (!ms_run(ms, &ms->scan, &rows,
                "SELECT number FROM gtm.ledger WHERE book = %s AND number >= 0 AND number < %zu",
                ms_quote(task->ledger_id).s, task->number))
        return false;
    for (MYSQL_ROW row; (row = mysql_fetch_row(rows));)
        if (row[0] && ms_number(row[0]) < task->number)
            task->present[ms_number(row[0])] = true;
    mysql_free_result(rows);
    return true;
}

/* read_only does not stop an administrator of MariaDB, so the statements ask for it themselves. */
static bool open_or_drop(struct ms *ms, bool opens)
{
    ms_disconnect(&ms->scan);
    ms_set_timeout(ms, MS_DIAL_MS);
    bool good = ms_find_server(ms) && ms_connect(ms, &ms->beat) &&
                ms_run(ms, &ms->beat, NULL,
                       "DELETE FROM gtm.ledger WHERE CONCAT(@@read_only) IN ('0', 'OFF')") &&
                (!opens || ms_run(ms, &ms->beat, NULL,
                                  "INSERT INTO gtm.ledger SELECT '', 0 FROM DUAL WHERE "
                                  "CONCAT(@@read_only) IN ('0', 'OFF')"));
    ms_disconnect(&ms->beat);
    return good;
}

bool ms_ledger(struct ms *ms, struct repl_ledger_task *task)
{
    if (task->kind == REPL_LEDGER_OPEN || task->kind == REPL_LEDGER_DROP)
        return open_or_drop(ms, task->kind == REPL_LEDGER_OPEN);
    bool good = connect_client(ms, task) &&
                (task->kind == REPL_LEDGER_WRITE ? write_row(ms, task) : read_rows(ms, task));
    if (!good)
        ms_disconnect(&ms->scan);
    return good;
}
