/* SPDX-License-Identifier: Apache-2.0
 *
 * Scheduled events follow the primary. A standby shows every replicated event as disabled on the
 * replica, whatever it is on the primary. So the primary's agent lists their states in gtm.events,
 * and the agent of the next primary sets them, outside the binary log. Standbys run none, because
 * their scheduler is off, or stopped by super_read_only.
 */
#include "replication/driver/mysql/mysql_int.h"

#define REWRITE_MS   60000u /* a dump may have replaced the list */
#define ALTER_MS     300u   /* in one inspection */
#define LOCK_TIMEOUT 1205u

#define EVENT_KEY    "CONCAT(HEX(EVENT_SCHEMA), '.', HEX(EVENT_NAME))"
#define LISTED(list) "FIND_IN_SET(" EVENT_KEY ", (SELECT " list " FROM gtm.events))"
#define HOST         "SUBSTRING_INDEX(DEFINER, '@', -1)"

/* --- setting their states --- */

/* ALTER EVENT gives an event the session's account and character set, unless it names its own. */
static bool alter_event(struct ms *ms, MYSQL_ROW event, const char *state)
{
    MYSQL_RES *text = NULL;
    bool good =
        MS_DO(ms, "SET NAMES %s, collation_connection = %s, lock_wait_timeout = 1",
              ms_quote(event[1]).s, ms_quote(event[2]).s) &&
        MS_GET(
            ms, &text,
            "SELECT QUOTE(LEFT(DEFINER, CHAR_LENGTH(DEFINER) - CHAR_LENGTH(" HOST ") - 1)), "
            "IF(" HOST " = '', '', CONCAT('@', QUOTE(" HOST "))), REPLACE(EVENT_SCHEMA, '`', "
            "'``'), REPLACE(EVENT_NAME, '`', '``') FROM information_schema.EVENTS WHERE " EVENT_KEY
            " = '%s'",
            event[0]) &&
        MS_DO(ms, "ALTER DEFINER = %s%s EVENT `%s`.`%s` %s", ms_cell(text, 0, 0),
              ms_cell(text, 0, 1), ms_cell(text, 0, 2), ms_cell(text, 0, 3), state);
    /* One that the server refuses is named by preflight, and must not hold up the others. */
    good = good || (ms->session.sql && ms->session.error != LOCK_TIMEOUT);
    mysql_free_result(text);
    return MS_DO(ms, "SET NAMES utf8mb4, lock_wait_timeout = 10") && good;
}

static bool select_events(struct ms *ms, const char *condition, MYSQL_RES **ret)
{
    return MS_GET(ms, ret,
                  MS_NO_WAIT "SELECT " EVENT_KEY ", CHARACTER_SET_CLIENT, COLLATION_CONNECTION "
                             "FROM information_schema.EVENTS WHERE %s",
                  condition);
}

/* False also if some are left for the next inspection. */
static bool alter_events(struct ms *ms, const char *condition, const char *state, uint64_t for_ms)
{
    uint64_t end_ms = gtm_boot_ms() + for_ms;
    MYSQL_RES *rows;
    bool good = select_events(ms, condition, &rows);
    for (MYSQL_ROW row; good && (row = mysql_fetch_row(rows));)
        good = alter_event(ms, row, state) && gtm_boot_ms() < end_ms;
    mysql_free_result(rows);
    return good;
}

static bool take_over_events(struct ms *ms)
{
    MYSQL_RES *row;
    if (!MS_GET(ms, &row, MS_NO_WAIT "SELECT scheduler FROM gtm.events WHERE enabled <> ''"))
        return ms_lacks_table(&ms->session);
    if (mysql_num_rows(row))
        ms->saved.events_paused = ms_same(ms_cell(row, 0, 0), "ON");
    mysql_free_result(row);
    return alter_events(ms, "STATUS <> 'DISABLED' AND " LISTED("disabled"), "DISABLE", ALTER_MS) &&
           alter_events(ms, "STATUS <> 'ENABLED' AND " LISTED("enabled"), "ENABLE", ALTER_MS);
}

/* A former primary and a copy have them enabled, and their definers may pass read_only. */
bool ms_disable_events(struct ms *ms)
{
    static const char enabled[] = "STATUS = 'ENABLED' AND " LISTED("enabled");
    MYSQL_RES *rows;
    if (!select_events(ms, enabled, &rows))
        return ms_lacks_table(&ms->session);
    bool any = mysql_num_rows(rows);
    mysql_free_result(rows);
    if (!any)
        return true;
    bool good =
        ms_read_check(ms) && ms_lift_lock(ms) &&
        alter_events(ms, enabled,
                     ms->mariadb || ms->version < 80200 ? "DISABLE ON SLAVE" : "DISABLE ON REPLICA",
                     MS_ACT_MS);
    return ms_restore_lock(ms) && good;
}

/* --- the list --- */

/* These statements wait for a standby, so no inspection waits for them. */
static void send_list(struct ms *ms, bool creates)
{
    struct ms_events *e = &ms->events;
    e->creates = creates;
    if (ms_connect(ms, &e->link) &&
        ms_run(ms, &e->link, NULL, "SET sql_log_bin = 1, group_concat_max_len = 16777216"))
        ms_send(ms, &e->link,
                creates ? "CREATE TABLE IF NOT EXISTS gtm.events (id INT PRIMARY KEY, scheduler "
                          "VARCHAR(8), enabled LONGBLOB, disabled LONGBLOB) ENGINE = InnoDB"
                        : "REPLACE INTO gtm.events SELECT 1, @@event_scheduler, GROUP_CONCAT(IF("
                          "STATUS = 'ENABLED', " EVENT_KEY ", NULL)), GROUP_CONCAT(IF(STATUS = "
                          "'DISABLED', " EVENT_KEY ", NULL)) FROM information_schema.EVENTS");
}

static void receive_list(struct ms *ms)
{
    struct ms_events *e = &ms->events;
    bool done = ms_receive(ms, &e->link, NULL), lacks = ms_lacks_table(&e->link);
    if (e->creates ? done : lacks && e->any) {
        send_list(ms, lacks);
        return;
    }
    if (done || lacks)
        e->written = e->sent;
    ms_disconnect(&e->link);
}

static void list_events(struct ms *ms)
{
    struct ms_events *e = &ms->events;
    MYSQL_RES *row;
    if (!MS_GET(ms, &row,
                MS_NO_WAIT "SELECT COUNT(*), SUM(CRC32(CONCAT(" EVENT_KEY
                           ", STATUS, @@event_scheduler))) FROM information_schema.EVENTS"))
        return;
    e->any = ms_number(ms_cell(row, 0, 0));
    e->sent = 1 + ms->call->timeline + ms_number(ms_cell(row, 0, 1));
    mysql_free_result(row);
    if (e->sent != e->written || (e->any && gtm_boot_ms() - e->link.sent_ms > REWRITE_MS))
        send_list(ms, false);
}

void ms_inspect_events(struct ms *ms, struct repl_database *db)
{
    struct ms_events *e = &ms->events;
    if (!ms->saved.accounts) /* at an adoption, any list is from an earlier one */
        ms->saved.events_timeline = ms->call->timeline;
    if (ms->saved.events_timeline != ms->call->timeline) {
        if (ms->call->changing || !take_over_events(ms))
            return;
        ms->saved.events_timeline = ms->call->timeline;
    }
    if (!ms_resume_events(ms))
        return;
    if (e->link.pending && ms_is_answered(&e->link, 0))
        receive_list(ms);
    if (!e->link.pending && ms_check_is_new(ms) && db->settled && !ms->call->changing &&
        !ms->check.tables_in_use)
        list_events(ms);
    db->checking |= e->link.pending && e->any;
}
