/* SPDX-License-Identifier: Apache-2.0
 *
 * MariaDB's relay log after a restart, or after both threads were stopped (M4). With GTIDs it would
 * drop that log, and fetch it again from a primary that may be gone. Without them it applies the
 * log from a given place. The place that it has stored is not safe in a crash, so it is looked up.
 */
#include "replication/driver/mysql/mysql_int.h"

#define PAGE_EVENTS 500u /* a page is held in memory, with the text of its statements */
#define BAD_EVENT   1220u

struct reading {
    char open[64];   /* the GTID of the transaction that is being read; "" = none */
    bool standalone; /* it is one statement, without BEGIN */
    struct ms_text open_file, first_file; /* where it begins; where the first unapplied one does */
    uint64_t open_offset, first_offset;
    bool gap;                /* one is missing before that */
    bool failed, unreadable; /* the second: not even the beginning of a file */
    struct ms_gtids end;
};

static void close_transaction(const struct ms *ms, struct reading *r)
{
    uint32_t domain = (uint32_t)ms_number(r->open);
    uint64_t last = ms_number(strrchr(r->open, '-') ? strrchr(r->open, '-') + 1 : "");
    uint64_t applied = ms_gtids_find(&ms->status.executed, domain)->last;
    if (last > applied && !r->first_file.s[0]) {
        r->first_file = r->open_file;
        r->first_offset = r->open_offset;
        r->gap = last != applied + 1;
    }
    ms_gtids_add(&r->end, r->open, true);
    r->open[0] = '\0';
}

/* The columns are Log_name, Pos, Event_type, Server_id, End_log_pos and Info. */
static void take_event(const struct ms *ms, struct reading *r, MYSQL_ROW row)
{
    const char *type = row[2], *info = row[5] ? row[5] : "", *gtid = strstr(info, "GTID ");
    if (ms_same(type, "Gtid") && gtid) {
        MS_FMT(r->open, "%.*s", (int)strcspn(gtid + 5, " "), gtid + 5);
        r->standalone = gtid == info;
        r->open_file = ms_text("%s", row[0]);
        r->open_offset = ms_number(row[1]);
    } else if (r->open[0] &&
               (ms_same(type, "Xid") || ms_same(type, "XA_prepare") ||
                (ms_begins(type, "Query") && (r->standalone || ms_query_ends_transaction(info))))) {
        close_transaction(ms, r);
    }
}

/* A file may end within an event, which was then not acknowledged. The server fails the whole
 * statement for that, so the pages get smaller until only that event is left. */
static bool read_file(struct ms *ms, const char *path, void *arg)
{
    struct reading *r = arg;
    struct ms_text name = ms_quote(strrchr(path, '/') + 1);
    uint64_t from = 4;
    for (unsigned page = PAGE_EVENTS; page > 1;) {
        MYSQL_RES *rows;
        ms_set_timeout(ms, MS_ACT_MS);
        if (!MS_GET(ms, &rows, "SHOW RELAYLOG EVENTS IN %s FROM %" PRIu64 " LIMIT %u", name.s, from,
                    page)) {
            r->failed = ms->session.error != BAD_EVENT;
            r->unreadable |= page == 2 && from == 4;
            page = r->failed ? 0 : page > 2 && page < 4 ? 2 : page / 2;
            continue;
        }
        /* A page begins with the last event of the one before, which does no harm. */
        for (MYSQL_ROW row; (row = mysql_fetch_row(rows));) {
            take_event(ms, r, row);
            from = ms_number(row[1]);
        }
        page = mysql_num_rows(rows) < page ? 0 : page;
        mysql_free_result(rows);
    }
    return !r->failed;
}

static bool count_file(struct ms *ms, const char *path, void *count)
{
    (void)ms;
    (void)path;
    ++*(unsigned *)count;
    return true;
}

static bool apply_relay_log(struct ms *ms, struct reading *r)
{
    unsigned files = 0;
    ms_each_log(ms, "relay_log", false, count_file, &files);
    if (!files)
        return ms_fail(ms, GTM_ENOTFOUND,
                       "its agent cannot read %s, which lists its relay logs: let it",
                       ms_log_index(ms, "relay_log").s);
    ms_each_log(ms, "relay_log", false, read_file, r);
    if (r->failed)
        return false;
    bool applies = r->first_file.s[0] && !r->gap;
    /* Gtid_IO_Pos stays ahead of what can be applied, until the stream is forgotten. */
    bool lost = r->gap || r->unreadable ||
                ms_gtids_reach(&r->end, &ms->status.executed) <
                    ms_gtids_reach(&ms->status.received, &ms->status.executed);
    ms->saved.forgot |= lost;
    /* Without its stream, a writable server would count as a primary. */
    if (!ms_save(ms) ||
        (lost && !applies &&
         !((ms->status.read_only || ms_make_read_only(ms)) && MS_DO(ms, "RESET REPLICA ALL"))))
        return false;
    /* A receiver that logs in without GTIDs moves gtid_slave_pos to the end of the relay log,
     * applied or not. So an operator's START REPLICA must not get in. */
    const char *lock =
        ms_begins(ms->status.stream.user, "gtm_") ? ", MASTER_PASSWORD = 'none'" : "";
    /* A crash can leave it without the name of its source's log, and a parallel applier then dies
     * at its first commit. */
    const char *source =
        ms->status.stream.source_file[0] ? "" : ", MASTER_LOG_FILE = 'unknown.000001'";
    if (applies && !(MS_DO(ms,
                           "CHANGE MASTER TO MASTER_USE_GTID = no, RELAY_LOG_FILE = %s, "
                           "RELAY_LOG_POS = %" PRIu64 "%s%s",
                           ms_quote(r->first_file.s).s, r->first_offset, lock, source) &&
                     MS_DO(ms, "START REPLICA SQL_THREAD")))
        return false;
    gtm_buf_clear(&ms->relayed);
    if (applies)
        ms_gtids_print(&r->end, &ms->relayed);
    ms->relay_read = !ms->relayed.failed;
    return true;
}

bool ms_recover_relay_log(struct ms *ms)
{
    struct reading *r = gtm_calloc(1, sizeof(*r));
    bool good = r ? apply_relay_log(ms, r) : ms_fail(ms, GTM_ENOMEM, "out of memory");
    gtm_free(r);
    return good;
}
