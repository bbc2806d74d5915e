/* SPDX-License-Identifier: Apache-2.0
 *
 * Errant transactions that change no data, such as FLUSH PRIVILEGES on a standby. The agent finds
 * them in the binary log, and takes their GTIDs away. The servers can do that only by beginning a
 * new binary log. Other errant transactions are left to an operator.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"

#define PAGE_EVENTS 1000u
#define READ_MS     300u /* in one inspection */
#define FILES_MAX   8u
#define MARK_MS     10000u
#define QUIET_MS    1000u  /* mysqlcheck logs one transaction for each table */
#define OTHERS_MS   10000u /* for the other standbys to receive what the old log has */

/* --- what they are --- */

static bool has_handed_over(const struct ms *ms)
{
    return ms->errant.handover && ms->saved.closed && ms->saved.began == ms->server.start_ticks;
}

/* The successor's timeline need not have the next number. */
static bool has_successor(const struct ms *ms)
{
    uint32_t timeline = ms->status.position.timeline;
    return has_handed_over(ms) && !ms->call->changing && ms->call->timeline > timeline &&
           ms->call->floor.timeline == timeline;
}

uint64_t ms_count_after_handover(const struct ms *ms)
{
    uint64_t lsn = ms->status.position.lsn;
    return has_successor(ms) && lsn > ms->call->floor.lsn ? lsn - ms->call->floor.lsn : 0;
}

/* What this transaction adds to status.errant; 0 = it is not errant. On MariaDB it skips the
 * sequence numbers of transactions that the applier is about to commit, and those count too. */
static uint64_t count_errant(struct ms *ms, const char *gtid)
{
    const struct ms_status *s = &ms->status;
    struct ms_gtids one;
    uint64_t excess = 0;
    one.count = 0;
    if (has_handed_over(ms))
        return 1;
    if (!ms_gtids_add(&one, gtid, ms->mariadb) || one.count != 1)
        return 0;
    struct ms_origin *o = &one.origins[0], before = ms->errant.previous;
    if (!ms->mariadb) {
        o->transactions = o->last;
        return ms_digest_excess(ms->digest, s->position.timeline, &one, &s->received, &excess) &&
               excess;
    }
    uint64_t applied = ms_gtids_find(&s->executed, o->key)->last;
    ms->errant.previous = *o;
    if (o->server_id != s->server_id || o->last <= applied)
        return 0;
    bool follows = before.last && before.key == o->key && before.last < o->last;
    return follows ? o->last - (before.last > applied ? before.last : applied) : 1;
}

static bool may_discard_rows(const struct ms *ms, const char *type, const char *info)
{
    return ms_begins(type, "Query") && strcasestr(info, "REPAIR") && !ms_has_only_innodb(ms);
}

static void take_event(struct ms *ms, const char *type, const char *info)
{
    struct ms_errant *e = &ms->errant;
    const char *before = ms->mariadb ? "GTID " : "GTID_NEXT= '", *at = strstr(info, before);
    if (ms_begins(type, "Gtid") && at) {
        at += strlen(before);
        struct ms_text gtid = ms_text("%.*s", (int)strcspn(at, " '"), at);
        uint64_t count = count_errant(ms, gtid.s);
        e->within = count;
        e->found += count;
        if (e->within && !ms->mariadb)
            gtm_buf_addf(&ms->errant_gtids, "%s,", gtid.s);
    } else if (e->within &&
               (ms_event_changes_data(type, info) || may_discard_rows(ms, type, info))) {
        e->changes_data = true;
    }
}

/* A page begins with the last event of the one before, or with the file's header. */
static bool read_page(struct ms *ms, bool *ret_last)
{
    struct ms_errant *e = &ms->errant;
    MYSQL_RES *rows;
    if (!MS_GET(ms, &rows, "SHOW BINLOG EVENTS IN %s FROM %" PRIu64 " LIMIT %d, %u",
                ms_quote(e->file).s, e->offset, e->repeats, PAGE_EVENTS))
        return false;
    for (MYSQL_ROW row; (row = mysql_fetch_row(rows));) {
        take_event(ms, row[2], row[5] ? row[5] : "");
        e->offset = ms_number(row[1]);
        e->repeats = true;
    }
    *ret_last = mysql_num_rows(rows) < PAGE_EVENTS;
    mysql_free_result(rows);
    return true;
}

/* Goes on with the next file, or begins again further back. False: the search is over. */
static bool next_file(struct ms *ms, MYSQL_RES *files, bool failed)
{
    struct ms_errant *e = &ms->errant;
    size_t count = mysql_num_rows(files), next = 1;
    while (next < count && !ms_same(ms_cell(files, next - 1, 0), e->file))
        next++;
    if (next >= count || failed) {
        if (!failed && e->found >= ms->status.errant)
            return false;
        *e = (struct ms_errant){.files = e->files ? 2 * e->files : 1};
        gtm_buf_clear(&ms->errant_gtids);
        if (e->files > FILES_MAX) {
            e->files = 0;
            return false;
        }
        next = count > e->files ? count - e->files : 0;
    }
    MS_FMT(e->file, "%s", ms_cell(files, next, 0));
    e->offset = 4;
    e->repeats = false;
    return true;
}

static void search_log(struct ms *ms)
{
    struct ms_errant *e = &ms->errant;
    MYSQL_RES *files;
    bool goes_on = true;
    if (e->searched == ms->status.errant || e->changes_data ||
        !MS_GET(ms, &files, "SHOW BINARY LOGS"))
        return;
    for (uint64_t end_ms = gtm_boot_ms() + READ_MS;
         goes_on && !e->changes_data && gtm_boot_ms() < end_ms;) {
        bool last = true, failed = !e->file[0] || !read_page(ms, &last);
        if (!ms->session.sql)
            break;
        goes_on = !last || next_file(ms, files, failed);
    }
    mysql_free_result(files);
    e->searched = goes_on ? 0 : ms->status.errant;
    e->searched_ms = gtm_boot_ms();
    e->lsn = ms->status.position.lsn;
}

static void forget_search(struct ms *ms)
{
    ms->errant = (struct ms_errant){0};
    gtm_buf_clear(&ms->errant_gtids);
}

/* A later search can begin here. The statement would wait for a large commit of the applier. */
static bool mark_log(struct ms *ms)
{
    struct ms_errant *e = &ms->errant;
    MYSQL_RES *row;
    if (!MS_GET(ms, &row,
                ms->mariadb || ms->version < 80200 ? "SHOW MASTER STATUS"
                                                   : "SHOW BINARY LOG STATUS"))
        return false;
    MS_FMT(e->file, "%s", ms_cell(row, 0, 0));
    e->offset = ms_number(ms_cell(row, 0, 1));
    e->marked_ms = gtm_boot_ms();
    e->previous = (struct ms_origin){0};
    mysql_free_result(row);
    return true;
}

/* MariaDB's set is read after the mark, so the search covers all that a reset to it takes away. */
void ms_mark_handover(struct ms *ms)
{
    MYSQL_RES *row = NULL;
    forget_search(ms);
    ms->errant.handover =
        mark_log(ms) && (!ms->mariadb || MS_GET(ms, &row, "SELECT @@gtid_binlog_state"));
    gtm_buf_adds(&ms->errant_gtids, ms_cell(row, 0, 0));
    mysql_free_result(row);
}

bool ms_has_harmless_gtids(struct ms *ms)
{
    const struct ms_errant *e = &ms->errant;
    uint64_t errant = ms->status.errant;
    if ((!errant && e->searched_ms) || (e->handover && !has_handed_over(ms)))
        forget_search(ms);
    if (!errant && !e->handover && ms->status.drained && !ms->call->moving &&
        gtm_boot_ms() - e->marked_ms >= MARK_MS)
        mark_log(ms);
    if (!errant || !ms->call->system_id || ms->saved.strayed || ms->saved.buried ||
        (ms->mariadb && ms->saved.errant))
        return false;
    search_log(ms);
    return e->searched == errant && e->found >= errant && !e->changes_data &&
           !ms->errant_gtids.failed;
}

/* It is then promoted with those GTIDs, and the others fetch them like any transaction. But MariaDB
 * cannot apply the rest of its relay log without a reset. */
bool ms_must_keep_log(struct ms *ms)
{
    const struct repl_call *call = ms->call;
    const struct ms_status *s = &ms->status;
    struct repl_position end = ms_received_position(ms);
    unsigned holders = 0, behind = 0, unknown = 0;
    ms->errant.offered &= call->changing;
    if (has_handed_over(ms) || (!call->changing && s->stream.connected) ||
        (ms->mariadb && end.lsn > s->position.lsn))
        return false;
    for (int m = 0; m < call->spec->members_count; m++) {
        unknown += m != call->me && !call->received[m].timeline;
        if (m == call->me || !call->received[m].timeline)
            continue;
        bool holds = repl_position_compare(call->received[m], end) >= 0;
        holders += holds && !call->spec->members[m].async;
        behind += !holds;
    }
    behind += unknown > 1; /* one is the primary, and a silent standby may return with less */
    bool keeps = ms->errant.offered || (behind && (!holders || holders < call->spec->acks));
    ms->errant.offered = keeps && call->changing;
    return keeps;
}

bool ms_reset_is_due(struct ms *ms)
{
    const struct repl_call *call = ms->call;
    uint64_t wait_ms = QUIET_MS;
    if (ms->status.errant && ms_must_keep_log(ms))
        return false;
    for (int m = 0; m < call->spec->members_count; m++)
        if (m != call->me && m != call->primary && call->received[m].lsn < ms->errant.lsn)
            wait_ms = OTHERS_MS;
    return !ms->status.stream.receives ||
           (gtm_boot_ms() - ms->errant.searched_ms > wait_ms && !ms->check.applier_locked);
}

/* --- taking them away --- */

static struct ms_text gtids_path(const struct ms *ms)
{
    return ms_text("%s/gtids", ms->state);
}

bool ms_finish_reset(struct ms *ms)
{
    MYSQL_RES *row = NULL;
    char *gtids;
    if (gtm_fs_read(gtids_path(ms).s, MS_FILE_BYTES, &gtids, NULL, &ms->err) != GTM_OK)
        return false;
    bool good = ms->mariadb ? MS_GET(ms, &row, "SELECT @@gtid_binlog_state = ''")
                            : MS_GET(ms, &row,
                                     "SELECT NOT GTID_SUBSET('%s', @@global.gtid_executed)", gtids);
    if (good && ms_number(ms_cell(row, 0, 0)))
        good = ms->mariadb ? MS_DO(ms, "SET GLOBAL gtid_binlog_state = '%s'", gtids)
                           : MS_DO(ms,
                                   "SET GLOBAL gtid_purged = CONCAT('+', GTID_SUBTRACT('%s', "
                                   "@@global.gtid_executed))",
                                   gtids);
    else if (good && ms->mariadb && ms->saved.generation.mine)
        ms->saved.strayed = true; /* a former primary has no other record of its position */
    mysql_free_result(row);
    gtm_free(gtids);
    ms->saved.resetting = !good;
    return good && ms_save(ms);
}

/* MariaDB refuses a transaction at its start if a local one has taken its sequence number. If that
 * happens later, only InnoDB takes the rows back. Its transactions end in no query COMMIT. */
static void note_repeated_rows(struct ms *ms)
{
    const char *error = ms->status.stream.applier_error;
    if (strstr(error, "out-of-order sequence number") && strstr(error, "Query: 'COMMIT'"))
        MS_FMT(ms->saved.lacks, "a true copy of a table that is not InnoDB");
}

/* Nothing can commit meanwhile. The set is on disk first, since MySQL has no other record of it. */
static bool reset_log(struct ms *ms)
{
    MYSQL_RES *row;
    if (!ms_read_status(ms))
        return false;
    if (!ms_has_harmless_gtids(ms))
        return true;
    if (ms->status.stream.applies || ms_is_writable(ms))
        return ms_fail(ms, GTM_ESTATE, "somebody has made it writable, or started its applier");
    if (!(ms->mariadb ? MS_GET(ms, &row, "SELECT @@gtid_slave_pos")
                      : MS_GET(ms, &row, "SELECT GTID_SUBTRACT(@@global.gtid_executed, '%s')",
                               ms->errant_gtids.data)))
        return false;
    const char *gtids =
        ms->mariadb && has_handed_over(ms) ? ms->errant_gtids.data : ms_cell(row, 0, 0);
    ms->saved.resetting =
        gtm_fs_write_atomic(gtids_path(ms).s, gtids, strlen(gtids), 0600, &ms->err) == GTM_OK;
    mysql_free_result(row);
    note_repeated_rows(ms);
    ms_link_logs(ms);
    if (!ms->saved.resetting || !ms_save(ms) ||
        !MS_DO(ms,
               ms->mariadb || ms->version < 80200 ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS"))
        return false;
    forget_search(ms);
    ms->saved.errant = ms->reach = 0;
    return ms_finish_reset(ms);
}

bool ms_drop_harmless_gtids(struct ms *ms)
{
    const struct ms_stream *stream = &ms->status.stream;
    if (!ms->status.errant || !ms_has_harmless_gtids(ms) || ms_must_keep_log(ms))
        return true;
    gtm_invariant(!ms->saved.writer, "a primary keeps its binary log");
    if (ms_is_writable(ms) && !ms_make_read_only(ms))
        return false;
    if (!ms->mariadb && !ms_drop_partial_transaction(ms))
        return false;
    /* This fails during a backup, whose lock would make an applier hang as it starts again. */
    if (ms->mariadb && !MS_DO(ms, "BACKUP STAGE START"))
        return false;
    /* Without a receiver, only ms_seal can start the applier and keep the relay log. */
    bool resumes = stream->receives && (stream->applies || stream->applier_error[0]);
    bool good = (!stream->applies || MS_DO(ms, "STOP REPLICA SQL_THREAD")) &&
                (!ms->mariadb || MS_DO(ms, "BACKUP STAGE BLOCK_COMMIT")) &&
                ms_end_sessions(ms, &ms->session, "COMMAND LIKE 'Binlog Dump%'", NULL) &&
                reset_log(ms);
    struct gtm_error err = ms->err;
    ms_disconnect(&ms->session); /* which ends the backup stage */
    ms_set_timeout(ms, MS_ACT_MS);
    if (!ms_read_status(ms) || (resumes && stream->receives &&
                                !(MS_DO(ms, "START REPLICA SQL_THREAD") && ms_read_status(ms))))
        return false;
    ms->err = err;
    return good;
}

/* KILL does not end MySQL's wait for a standby. Releasing these commits acknowledges no write (M3),
 * because their connections are closed, and super_read_only admits no new ones. */
static bool release_killed_commits(struct ms *ms)
{
    size_t left = 0;
    if (ms->status.super_read_only &&
        !ms_end_sessions(ms, &ms->session, "STATE LIKE '%semi-sync ACK%'", &left))
        return false;
    if (left &&
        !MS_DO(ms, "SET GLOBAL %s = OFF", ms_variable(ms, "rpl_semi_sync_master_enabled").s))
        return false;
    while (left)
        if (!ms_wait(ms, 2, "the end of its commits") ||
            !ms_end_sessions(ms, &ms->session, "COMMAND = 'Killed'", &left))
            return false;
    return ms_read_status(ms);
}

void ms_drop_gtids_after_handover(struct ms *ms)
{
    if (has_successor(ms) && release_killed_commits(ms) && ms_count_after_handover(ms))
        ms_drop_harmless_gtids(ms);
}
