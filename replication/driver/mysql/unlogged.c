/* SPDX-License-Identifier: Apache-2.0
 *
 * When a primary is compared with a standby, and what follows from a difference. See
 * unlogged_int.h.
 */
#include "replication/driver/mysql/mysql_int.h"

#include <mariadb/mysqld_error.h>

#define REGULAR_MS \
    600000u /* for what no counter shows, such as a routine with its definer's rights */
#define PAUSES         50u     /* so many times as long as a comparison took */
#define CREDIT_MS      300000u /* of pauses that it may have made in advance */
#define RETRY_MS       5000u
#define QUIET_MS       4000u /* after a mark: for the load to go on, and for the standbys to hear */
#define EXTRA_MS       10000u /* that a standby may be ahead of the primary's report */
#define COPY_PAUSE_S   15u    /* doubles with each copy */
#define COPY_DOUBLINGS 13u
#define FORGIVEN_S     (3u * 86400)
#define EARLIER_WORKER 3030u /* MySQL's error of a worker that stops because another has failed */

static uint64_t wall_s(void)
{
    return (uint64_t)gtm_wall_ms(gtm_clock_system()) / 1000;
}

/* --- the accounts' counters --- */

/* SUPER and BINLOG ADMIN allow sql_log_bin, and any role may carry them. */
static const char mariadb_counts[] = MS_NO_WAIT
    "SELECT USER, ROWS_INSERTED + ROWS_UPDATED + ROWS_DELETED, UPDATE_COMMANDS, "
    "BINLOG_BYTES_WRITTEN, ROLLBACK_TRANSACTIONS FROM information_schema.USER_STATISTICS "
    "s WHERE EXISTS (SELECT 1 FROM mysql.global_priv p WHERE JSON_VALUE(Priv, "
    "'$.access') & (1 << 15 | 1 << 36) AND (p.User IN (BINARY s.USER, 'PUBLIC') OR p.Host "
    "= '' AND BINARY s.USER IN (SELECT User FROM mysql.roles_mapping)))";
/* Only a statement that is logged is prepared for a commit in two phases. */
#define HANDLER(name)                                                                            \
    "(SELECT VARIABLE_VALUE FROM performance_schema.status_by_user h WHERE h.USER = s.USER AND " \
    "VARIABLE_NAME = 'Handler_" name "')"
static const char mysql_counts[] =
    "SELECT /*+ MAX_EXECUTION_TIME(1000) */ USER, SUM(IF(EVENT_NAME LIKE '%/select', 0, "
    "SUM_ROWS_AFFECTED)), SUM(IF(EVENT_NAME REGEXP 'sql/(create|alter|drop|rename|truncate|grant|"
    "revoke|set_password|import)', COUNT_STAR, 0)), " HANDLER("prepare") ", " HANDLER(
        "rollback") " FROM performance_schema.events_statements_summary_by_user_by_event_name s "
                    "WHERE COUNT_STAR AND (@@mandatory_roles <> '' OR CAST(USER AS BINARY) IN "
                    "(SELECT "
                    "User FROM mysql.user WHERE Super_priv = 'Y' UNION SELECT USER FROM "
                    "mysql.global_grants WHERE PRIV LIKE '%\\_VARIABLES\\_ADMIN' UNION SELECT "
                    "TO_USER "
                    "FROM mysql.role_edges)) GROUP BY USER";

static bool has_open_writes(struct ms *ms, const char *account)
{
    MYSQL_RES *row;
    MS_GET(ms, &row,
           "SELECT COUNT(*) FROM information_schema.INNODB_TRX JOIN information_schema.PROCESSLIST "
           "ON ID = trx_mysql_thread_id WHERE trx_rows_modified AND USER = %s",
           ms_quote(account).s);
    bool has = ms_number(ms_cell(row, 0, 0));
    mysql_free_result(row);
    return has;
}

static struct ms_account_counts *counts_of(struct ms_watch *w, uint64_t name)
{
    size_t i = 0;
    while (i < w->accounts_count && w->accounts[i].name != name)
        i++;
    if (i == w->accounts_count && i < MS_WATCHED_MAX)
        w->accounts[w->accounts_count++] = (struct ms_account_counts){.name = name};
    return i < MS_WATCHED_MAX ? &w->accounts[i] : NULL;
}

/* The agent's heartbeats count for its account. Each is one statement of one row. */
static enum ms_evidence judge_account(struct ms *ms, const char *account,
                                      struct ms_account_counts now)
{
    struct ms_watch *w = &ms->watch;
    struct ms_account_counts *was = counts_of(w, now.name);
    if (!was)
        return MS_NO_WRITES;
    bool own = ms_same(account, ms_user(ms).s);
    if (own) {
        now.rows -= ms->beats;
        now.statements -= ms->mariadb ? ms->beats : 0;
    }
    /* FLUSH STATUS clears these two, which must not pass for a logged transaction. */
    was->logged = now.logged < was->logged ? 0 : was->logged;
    was->rollbacks = now.rollbacks < was->rollbacks ? 0 : was->rollbacks;
    bool rows = now.rows != was->rows, wrote = rows || now.statements != was->statements;
    /* A row takes more than a byte of MariaDB's log. */
    bool logged = now.logged - was->logged > (ms->mariadb ? now.rows - was->rows : 0);
    /* An open transaction has its rows counted, but not its log; or the other way round. */
    if ((own && ms->beat.pending) ||
        ((wrote || logged) && !own && has_open_writes(ms, account) && !(wrote && logged))) {
        w->has_open_writes |= !own;
        return MS_NO_WRITES;
    }
    bool sure = !logged && now.rollbacks == was->rollbacks && !own && w->has_counts &&
                now.rows >= was->rows && (rows || w->schema_changes != ms->check.schema_changes);
    *was = now;
    if (wrote && sure)
        MS_FMT(w->suspect, "%s", account);
    return !wrote ? MS_NO_WRITES : sure ? MS_UNLOGGED_WRITES : MS_WRITES;
}

/* Returns false, and leaves *ret alone, if the counters cannot be read. */
static bool read_evidence(struct ms *ms, enum ms_evidence *ret)
{
    struct ms_watch *w = &ms->watch;
    MYSQL_RES *rows;
    if (!MS_GET(ms, &rows, "%s", ms->mariadb ? mariadb_counts : mysql_counts))
        return false;
    /* A transaction may commit after the comparison that its rows have caused. */
    enum ms_evidence most = mysql_num_rows(rows) && !w->has_open_writes ? MS_NO_WRITES : MS_WRITES;
    w->has_open_writes = false;
    for (MYSQL_ROW row; (row = mysql_fetch_row(rows));) {
        uint64_t n[5] = {0};
        for (size_t i = 1; i < 5; i++)
            n[i] = row[i] ? ms_number(row[i]) : 0;
        const char *name = row[0] ? row[0] : "";
        enum ms_evidence its = judge_account(
            ms, name, (struct ms_account_counts){ms_hash_more(1, name), n[1], n[2], n[3], n[4]});
        most = its > most ? its : most;
    }
    mysql_free_result(rows);
    w->has_counts = true;
    w->schema_changes = ms->check.schema_changes;
    *ret = most == MS_UNLOGGED_WRITES && gtm_boot_ms() < w->trusted_ms ? MS_WRITES : most;
    return true;
}

/* --- the mark --- */

/* A profile has " u" and its member's mark. An agent of GTM_LEVEL_PREVIOUS writes none. */
static uint64_t mark_in(const char *profile, uint64_t otherwise)
{
    const char *at = strstr(profile, " u");
    return at ? ms_number(at + 2) : otherwise;
}

/* The agent remembers it, since the table may be dropped or overwritten. */
static void read_mark(struct ms *ms)
{
    if (ms->saved.mark_files == ms->saved.generation.files || !ms->status.stamped ||
        !ms_check_is_new(ms))
        return;
    ms->saved.mark = ms->check.mark;
    ms->saved.mark_files = ms->saved.generation.files;
}

static void make_mark(struct ms *ms, const char *what)
{
    struct ms_watch *w = &ms->watch;
    ms->saved.mark = wall_s() > ms->saved.mark ? wall_s() : ms->saved.mark + 1;
    MS_FMT(ms->saved.unlogged, "%s", what);
    w->found_ms = gtm_boot_ms();
    w->pending = MS_NO_WRITES;
}

bool ms_lacks_mark(const struct ms *ms)
{
    /* Even without a mark, a logged dump from another cluster must not bring one. */
    bool knows = ms->saved.mark ||
                 (ms->saved.mark_files && ms->saved.mark_files == ms->saved.generation.files);
    return knows && ms->check.mark != ms->saved.mark && ms->check.has_tables &&
           !ms->check.tables_in_use && ms_is_writable(ms);
}

bool ms_write_mark(struct ms *ms)
{
    return MS_DO(ms, MS_NO_WAIT "ALTER TABLE gtm.ledger COMMENT = '" MS_MARK_COMMENT "%" PRIu64 "'",
                 ms->saved.mark);
}

/* --- a primary --- */

void ms_recall_unlogged_changes(struct ms *ms)
{
    const struct repl_defects *reported = ms->call->reported;
    if (!reported || !ms->saved.writer || ms->saved.unlogged[0])
        return;
    if (repl_defect_has(reported, REPL_DEFECT_BYPASSED_LOG) ||
        mark_in(reported->profile, 0) > ms->saved.mark)
        MS_FMT(ms->saved.unlogged, "%s", "an account, before its agent's start");
}

void ms_end_watch(struct ms *ms)
{
    if (!ms->watch.server)
        return;
    ms_comparer_free(ms->watch.comparer);
    ms->watch = (struct ms_watch){0};
}

/* Evidence that has proved wrong, as that of a temporary table, causes no scan of large tables for
 * a while. */
static enum ms_outcome finish_comparison(struct ms *ms)
{
    struct ms_watch *w = &ms->watch;
    char where[REPL_DETAIL_BYTES];
    uint64_t busy_ms = 0;
    enum ms_outcome outcome = ms_comparer_poll(w->comparer, where, &busy_ms);
    if (outcome < MS_SAME) {
        if (outcome && (ms->call->changing || !(ms->call->complete & repl_bit(w->standby))))
            ms_comparer_cancel(w->comparer);
        return outcome;
    }
    uint64_t now_ms = gtm_boot_ms(), pause_ms = PAUSES * busy_ms;
    if (outcome == MS_UNFINISHED) {
        w->pending = w->compared > w->pending ? w->compared : w->pending;
        w->retry_ms = now_ms + RETRY_MS + (where[0] ? pause_ms : busy_ms);
        w->standby++;
    } else if (outcome == MS_DIFFERENT) {
        bool more = w->pending;
        make_mark(ms, where);
        w->pending = more ? MS_WRITES : MS_NO_WRITES;
    } else {
        w->due_ms = (w->due_ms + CREDIT_MS > now_ms ? w->due_ms : now_ms - CREDIT_MS) + pause_ms;
        w->trusted_ms = w->compared == MS_UNLOGGED_WRITES ? now_ms + pause_ms : w->trusted_ms;
    }
    w->urgent &= w->began_ms < w->urgent_ms;
    w->compared = MS_NO_WRITES;
    return MS_IDLE;
}

static void begin_comparison(struct ms *ms)
{
    struct ms_watch *w = &ms->watch;
    uint64_t now_ms = gtm_boot_ms();
    bool thorough = w->pending == MS_UNLOGGED_WRITES;
    if (!ms->call->complete || ms->call->changing || !ms_is_writable(ms) ||
        (!w->urgent && (now_ms < w->retry_ms || (!thorough && now_ms < w->due_ms))))
        return;
    while (!(ms->call->complete & repl_bit(w->standby %= REPL_MEMBERS_MAX)))
        w->standby++;
    if (!ms_compare(ms, w->comparer, w->standby, thorough)) {
        w->retry_ms = gtm_boot_ms() + RETRY_MS;
        w->urgent = false;
        w->standby++;
        return;
    }
    w->began_ms = now_ms;
    w->compared = w->pending;
    w->pending = MS_NO_WRITES;
}

static void gather_evidence(struct ms *ms)
{
    struct ms_watch *w = &ms->watch;
    uint64_t now_ms = gtm_boot_ms();
    enum ms_evidence found;
    /* Without counters, anybody may have written. */
    if (!read_evidence(ms, &found) || (!found && now_ms - w->began_ms > REGULAR_MS))
        found = MS_WRITES;
    w->pending = found > w->pending ? found : w->pending;
    if (ms->call->moving && !ms_same(w->operation, ms->call->operation)) {
        MS_FMT(w->operation, "%s", ms->call->operation);
        w->urgent = w->pending || w->compared;
        w->urgent_ms = w->pending ? now_ms : 0;
    }
}

/* If the standbys need a copy already, or have failed to apply, nothing could clear a suspicion,
 * and it would hold up their copies. One that is only paused, delayed or catching up is healthy. */
static bool standbys_need_copies(const struct repl_call *call)
{
    bool any = false;
    for (int m = 0; m < call->spec->members_count; m++)
        any |= (call->streaming & repl_bit(m)) && !repl_never_leads(&call->spec->members[m]);
    return any && !call->complete && !call->eligible;
}

void ms_watch_primary(struct ms *ms, struct repl_database *db)
{
    struct ms_watch *w = &ms->watch;
    if (w->server != ms->server.start_ticks) {
        ms_end_watch(ms);
        *w = (struct ms_watch){.server = ms->server.start_ticks,
                               .pending = ms->saved.unlogged[0] ? MS_UNLOGGED_WRITES : MS_WRITES};
        MS_FMT(w->suspect, "%s", ms->saved.unlogged);
    }
    read_mark(ms);
    ms->saved.wanted_mark = ms->saved.mark;
    if (!w->comparer && !(w->comparer = ms_comparer_new()))
        return;
    if (ms_check_is_new(ms) && !ms->call->changing)
        gather_evidence(ms);
    enum ms_outcome state = finish_comparison(ms);
    bool recent = w->found_ms && gtm_boot_ms() - w->found_ms < QUIET_MS;
    bool hopeless = ms_has_lasted(&w->hopeless_ms, standbys_need_copies(ms->call), RETRY_MS);
    if (w->pending == MS_UNLOGGED_WRITES && !state && (recent || hopeless))
        make_mark(ms, w->suspect);
    else if (w->pending && !state && !recent)
        begin_comparison(ms);
    if (w->pending == MS_UNLOGGED_WRITES || w->compared == MS_UNLOGGED_WRITES)
        MS_FMT(ms->saved.unlogged, "%s", w->suspect);
    else if (state == MS_DOUBTING)
        MS_FMT(ms->saved.unlogged, "a table that differs on %s",
               repl_member_name(ms->call->spec, w->standby));
    else if (!w->found_ms || gtm_boot_ms() - w->found_ms >= QUIET_MS)
        ms->saved.unlogged[0] = '\0';
    w->urgent &= ms->call->moving;
    db->checking |= w->urgent && ms->call->complete;
}

void ms_watch_closed_primary(struct ms *ms)
{
    struct ms_watch *w = &ms->watch;
    enum ms_evidence found = MS_NO_WRITES;
    if (w->server && !read_evidence(ms, &found) && w->has_counts)
        MS_FMT(ms->saved.unlogged, "%s", "an account whose counters could not be read");
    else if (found == MS_UNLOGGED_WRITES)
        MS_FMT(ms->saved.unlogged, "%s", w->suspect);
}

void ms_end_blocking_scans(struct ms *ms)
{
    if (ms_check_is_new(ms) && ms->check.scans)
        ms_end_sessions(ms, &ms->session,
                        "INFO LIKE '" MS_SCAN_COMMENT "%' AND TIME >= 1 AND EXISTS (SELECT 1 FROM "
                        "information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for table%')",
                        NULL);
}

/* --- a standby --- */

static uint64_t primarys_mark(const struct ms *ms)
{
    const char *profile = ms->call->primary_profile;
    return profile && profile[0] ? mark_in(profile, ms->saved.mark) : ms->saved.wanted_mark;
}

bool ms_has_unique_changes(const struct ms *ms)
{
    return ms->saved.has_extra || ms->saved.unlogged[0] ||
           (ms->saved.generation.mine && ms->saved.mark > primarys_mark(ms));
}

bool ms_copy_may_discard(const struct ms *ms)
{
    return ms->saved.has_extra && ms_accepts(ms, REPL_DEFECT_REBUILD_SPACE);
}

/* A MySQL dump adds its source's GTIDs to gtid_purged, and no stream brings those. The standby
 * takes them too, or it would seem to lag for ever, could not attach again, and so could not
 * acknowledge commits while another one is copied. */
static void take_purged_gtids(struct ms *ms, int primary)
{
    struct ms_link link = {0};
    MYSQL_RES *purged = NULL, *missing = NULL;
    bool good = ms_dial(ms, &link, primary, MS_READ_MS);
    ms_set_timeout(ms, MS_READ_MS);
    good =
        good &&
        ms_run(ms, &link, &purged,
               "SELECT GTID_SUBTRACT(@@gtid_purged, CONCAT(@@server_uuid, "
               "':1-9223372036854775806'))") &&
        MS_GET(ms, &missing,
               "SELECT GTID_SUBTRACT('%s', CONCAT_WS(',', @@global.gtid_executed, "
               "RECEIVED_TRANSACTION_SET)) FROM performance_schema.replication_connection_status "
               "WHERE CHANNEL_NAME = ''",
               ms_cell(purged, 0, 0));
    if (good && ms_cell(missing, 0, 0)[0]) {
        ms->saved.lacks_dump = true;
        if (ms_save(ms))
            MS_DO(ms, "SET GLOBAL gtid_purged = '+%s'", ms_cell(missing, 0, 0));
    }
    mysql_free_result(purged);
    mysql_free_result(missing);
    ms_disconnect(&link);
    ms_set_timeout(ms, MS_READ_MS);
    ms->watch.asked_ms = gtm_boot_ms();
}

static bool lacks_changes(const struct ms *ms)
{
    return ms->saved.lacks_dump || (ms->saved.mark_files && ms->saved.mark < ms->saved.wanted_mark);
}

/* That needs no comparison, which a standby that has stopped could not take part in. A duplicate
 * key is left to an operator, since only this standby may have that row. The error comes and goes
 * while the agent restarts the applier, so it counts until the applier has moved on. */
static bool applier_misses_data(struct ms_watch *w, const struct ms_status *s)
{
    unsigned error = s->stream.applier_errno;
    bool stands = s->position.timeline == w->missed_at.timeline &&
                  s->position.lsn == w->missed_at.lsn && (!error || error == EARLIER_WORKER);
    bool misses = !s->errant && (error == ER_BAD_DB_ERROR || error == ER_NO_SUCH_TABLE ||
                                 error == ER_KEY_NOT_FOUND || (stands && w->missed_at.timeline));
    w->missed_at = misses ? s->position : (struct repl_position){0};
    return misses;
}

/* Somebody who bypasses the log again and again gets fewer and fewer copies. */
static uint64_t next_copy_s(struct ms *ms)
{
    unsigned copies = ms->saved.copies < COPY_DOUBLINGS ? ms->saved.copies : COPY_DOUBLINGS;
    if (wall_s() - ms->saved.copied_s > FORGIVEN_S) /* or its clock has gone back */
        ms->saved.copies = copies = 0;
    return copies ? ms->saved.copied_s + ((uint64_t)COPY_PAUSE_S << copies) : 0;
}

void ms_watch_standby(struct ms *ms, struct repl_database *db)
{
    struct ms_watch *w = &ms->watch;
    const struct repl_call *call = ms->call;
    bool follows = db->upstream >= 0 && db->upstream == call->primary && !call->changing &&
                   ms->status.position.timeline == call->timeline;
    read_mark(ms);
    if (!call->changing)
        ms->saved.wanted_mark = primarys_mark(ms);
    /* A former primary's suspicion can no longer be cleared, since the tables have moved on. */
    ms->saved.has_extra |=
        ms_has_lasted(&w->extra_ms, follows && ms->saved.mark > ms->saved.wanted_mark, EXTRA_MS) ||
        (follows && ms->saved.unlogged[0]);
    if (!ms->mariadb && follows && gtm_boot_ms() - w->asked_ms > RETRY_MS &&
        ms_digest_has_more(ms->digest, call->timeline, &ms->status.executed))
        take_purged_gtids(ms, call->primary);
    bool differs = applier_misses_data(w, &ms->status) || lacks_changes(ms) || ms->saved.has_extra;
    db->wants_copy = ms_has_lasted(&w->lacks_ms, differs, QUIET_MS) && !ms_copy_may_discard(ms) &&
                     !ms_accepts(ms, REPL_DEFECT_INCOMPLETE) && wall_s() >= next_copy_s(ms);
}

struct ms_text ms_lacked_changes(const struct ms *ms)
{
    if (ms->saved.has_extra)
        return ms_text("the primary's data, since only it may have some changes that bypassed the "
                       "binary log");
    return ms_text("%s", lacks_changes(ms) ? "changes that bypassed the primary's binary log" : "");
}
