/* SPDX-License-Identifier: Apache-2.0
 *
 * Saves a tail, which is WAL that only this member has: copies it to the state folder, sums it up
 * for people, and has its rows saved.
 */
#include "replication/driver/postgresql/lost_int.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/fallback_int.h"
#include "replication/driver/postgresql/rejoin_int.h"

#include <inttypes.h>
#include <stdlib.h>

#define TAILS_MAX       3
#define TABLES_MAX      16
#define FIRST_USER_FILE 16384

struct summary {
    struct repl_tail tail;
    struct pg_path folder;
    struct pg_relation heartbeat, tables[TABLES_MAX];
    size_t tables_count;
    uint32_t beat; /* the transaction of the last heartbeat */
    uint64_t end_lsn, free_bytes;
    bool is_uncounted;
};

static bool same_table(struct pg_relation a, struct pg_relation b)
{
    return a.database == b.database && a.file == b.file;
}

static void on_waldump_line(void *ctx, const char *line)
{
    struct summary *sum = ctx;
    struct pg_record record;
    if (!pg_parse_record(line, &record))
        return;
    sum->end_lsn = record.lsn + record.bytes;
    sum->tail.transactions += record.commits && (!sum->beat || record.transaction != sum->beat);
    if (record.table.file < FIRST_USER_FILE)
        return;
    if (same_table(record.table, sum->heartbeat)) {
        sum->beat = record.transaction;
        return;
    }
    if (record.sequence)
        return;
    for (size_t i = 0; i < sum->tables_count; i++)
        if (same_table(sum->tables[i], record.table))
            return;
    if (sum->tables_count < TABLES_MAX)
        sum->tables[sum->tables_count++] = record.table;
}

static struct pg_path segment_path(const struct pg *pg, const char *folder, uint32_t timeline,
                                   uint64_t lsn)
{
    return pg_path("%s/%s", folder, pg_segment_name(pg, timeline, lsn).s);
}

/* One timeline's part. pg_waldump exits with 1 at the end of WAL. One that was killed, or could not
 * start, has not found that end. */
static bool keep_part(struct pg *pg, struct summary *sum, uint32_t timeline, uint64_t from,
                      uint64_t to)
{
    struct pg_path wal = pg_in_data(pg, "pg_wal");
    uint64_t step = pg->control.segment_bytes, first = from;
    while (first < to && first < pg->control.checkpoint.lsn &&
           !pg_exists(segment_path(pg, wal.s, timeline, first).s))
        first += step - first % step; /* recycled already */
    /* Without the names of segments, pg_waldump takes their size from any file in the folder. It
     * also exits with 1 if that is a preallocated one, which has only zeros. */
    uint64_t after = first - first % step + step;
    while (after < to && pg_exists(segment_path(pg, wal.s, timeline, after).s))
        after += step;
    to = after < to ? after : to;
    struct pg_path names[] = {pg_segment_name(pg, timeline, first),
                              pg_segment_name(pg, timeline, after - 1)};
    struct pg_path start = pg_path("%X/%X", PG_LSN_ARGS(first));
    struct pg_path end = pg_path("--end=%X/%X", PG_LSN_ARGS(to));
    const char *argv[] = {"pg_waldump", "-p",       wal.s,      "-s", start.s,
                          end.s,        names[0].s, names[1].s, NULL};
    struct pg_tool tool = {.on_line = on_waldump_line, .ctx = sum};
    if (first >= to || !pg_exists(segment_path(pg, wal.s, timeline, first).s))
        return true;
    sum->end_lsn = 0;
    if (!pg_tool_run(pg, &tool, argv, PG_LONG_MS, 0) &&
        (pg->err.code != GTM_ESTATE || tool.code != 1))
        return false;
    if (sum->end_lsn <= first)
        return true;
    sum->tail.bytes += sum->end_lsn - from;
    if (gtm_fs_mkdirs(sum->folder.s, 0700, &pg->err) != 0)
        return false;
    uint64_t at = first - first % step;
    for (; at < sum->end_lsn && sum->free_bytes >= step; at += step) {
        pg_set_timeout(pg, PG_ACT_MS);
        if (!pg_may_wait(pg, "the copy of its tail") ||
            !pg_copy(pg, segment_path(pg, wal.s, timeline, at).s,
                     segment_path(pg, sum->folder.s, timeline, at).s))
            return false;
        sum->free_bytes -= step;
    }
    uint64_t kept_lsn = at < first ? first : at < sum->end_lsn ? at : sum->end_lsn;
    sum->tail.missing_bytes += (first - from) + (sum->end_lsn - kept_lsn);
    return true;
}

/* Its numbers, if the server does not tell; nothing for what only belongs to a table. */
static void add_table_name(struct pg *pg, struct pg_relation table, struct gtm_buf *names)
{
    PGresult *database = pg_sql(pg, "SELECT datname FROM pg_database WHERE oid = $1",
                                pg_path("%u", table.database).s);
    PGconn *conn =
        PQntuples(database) ? pg_connect_local(pg, pg_text(database, 0, "datname"), false) : NULL;
    PGresult *r = pg_query(pg, conn,
                           pg_path("SELECT relname, relkind = 't' AS toast FROM pg_class"
                                   " WHERE oid = pg_filenode_relation(%u, %u)",
                                   table.tablespace, table.file)
                               .s,
                           NULL);
    const char *comma = names->len ? ", " : "";
    if (!PQntuples(r))
        gtm_buf_addf(names, "%sfile %u/%u", comma, table.database, table.file);
    else if (!pg_flag(r, 0, "toast"))
        gtm_buf_addf(names, "%s%s", comma, pg_text(r, 0, "relname"));
    PQclear(r);
    PQfinish(conn);
    PQclear(database);
}

struct tail_list {
    const char *spared;
    unsigned count;
    struct pg_path oldest;
};

/* Only a tail in which nothing of a user's was committed is ever deleted unasked. */
static bool is_spare(struct pg *pg, const char *folder)
{
    char *text = pg_read(pg, pg_path("%s/summary", folder).s);
    bool spare = text && strstr(text, "\nspare 1\n") && !repl_lost_waits(folder);
    gtm_free(text);
    return spare;
}

static bool count_tail(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct tail_list *list = ctx;
    if (pg_begins(name, "tail-") && !pg_same(path, list->spared) && is_spare(pg, path) &&
        (!list->count++ || strcmp(path, list->oldest.s) < 0))
        list->oldest = pg_path("%s", path);
    return true;
}

static bool write_summary(struct pg *pg, struct summary *sum)
{
    struct gtm_buf names = {0};
    struct tail_list others = {.spared = sum->folder.s};
    pg_set_timeout(pg, PG_ACT_MS);
    for (size_t i = 0; i < sum->tables_count; i++)
        add_table_name(pg, sum->tables[i], &names);
    pg_report(sum->tail.tables, sizeof(sum->tail.tables), "%s", names.data ? names.data : "");
    gtm_buf_fini(&names);
    struct pg_path text =
        pg_path("folder %s\nepoch %" PRId64 "\nkept_ms %" PRId64 "\nbytes %" PRIu64
                "\nmissing_bytes %" PRIu64 "\ntransactions %" PRIu64 "\nspare %d\ntables %s\n",
                basename(sum->folder.s), pg->epoch, gtm_wall_ms(gtm_clock_system()),
                sum->tail.bytes, sum->tail.missing_bytes, sum->tail.transactions,
                !sum->tail.transactions && !sum->is_uncounted, sum->tail.tables);
    return pg_write(pg, pg_path("%s/summary", sum->folder.s).s, text.s) &&
           pg_write(pg, pg_in_state(pg, "tail").s, text.s) &&
           pg_each_file(pg, pg->state, count_tail, &others) &&
           (others.count < TAILS_MAX || pg_remove(pg, others.oldest.s));
}

struct pg_path pg_tail_folder(const struct pg *pg, struct repl_position fork)
{
    return pg_path("%s/tail-%08X-%016" PRIX64, pg->state, fork.timeline, fork.lsn);
}

bool pg_note_tail(struct pg *pg, struct repl_position fork, uint64_t bytes)
{
    struct summary sum = {
        .tail.bytes = bytes, .folder = pg_tail_folder(pg, fork), .is_uncounted = true};
    return write_summary(pg, &sum);
}

static bool count_segment(struct pg *pg, const char *path, const char *name, void *bytes)
{
    (void)path;
    if (strlen(name) == PG_SEGMENT_DIGITS)
        *(uint64_t *)bytes += pg->control.segment_bytes;
    return true;
}

/* What an earlier try has copied counts as free, since it is replaced. */
static bool find_free_bytes(struct pg *pg, struct summary *sum, uint64_t least_bytes)
{
    uint64_t bytes = pg_free_bytes(pg->state);
    if (!pg_each_file(pg, sum->folder.s, count_segment, &bytes))
        return false;
    uint64_t most = bytes > PG_SPARE_BYTES ? bytes - PG_SPARE_BYTES : 0;
    uint64_t least = least_bytes < most ? least_bytes : most;
    sum->free_bytes = bytes / 2 > least ? bytes / 2 : least;
    return true;
}

bool pg_keep_tail(struct pg *pg, struct repl_position fork, uint32_t timeline,
                  struct pg_relation heartbeat, uint64_t least_bytes)
{
    struct summary sum = {.heartbeat = heartbeat, .folder = pg_tail_folder(pg, fork)};
    struct repl_history own;
    uint64_t from = fork.lsn;
    if (!find_free_bytes(pg, &sum, least_bytes))
        return false;
    if (!pg_read_history(pg, timeline, &own))
        own.count = 0; /* a rebuild fixes that, too */
    for (unsigned i = 0; i < own.count; i++) {
        if (own.ends[i].timeline < fork.timeline)
            continue;
        if (!keep_part(pg, &sum, own.ends[i].timeline, from, own.ends[i].lsn))
            return false;
        from = own.ends[i].lsn;
    }
    return keep_part(pg, &sum, timeline, from, INT64_MAX) &&
           (!sum.tail.bytes || write_summary(pg, &sum));
}

/* A primary that wrote for long after the fork has recycled that WAL, but may have archived it. */
static void fetch_recycled(struct pg *pg, const struct pg_diverged *member)
{
    uint64_t step = pg->control.segment_bytes;
    bool goes_on = *pg_restore_command(pg).s;
    for (uint64_t lsn = member->fork.lsn / step * step; goes_on && lsn < member->end.lsn;
         lsn += step) {
        uint32_t timeline = pg_timeline_at(pg, &member->history, member->end.timeline, lsn);
        goes_on =
            !pg_exists(pg_segment_path(pg, timeline, lsn).s) && pg_fetch_segment(pg, timeline, lsn);
    }
}

bool pg_keep_tail_rows(struct pg *pg, struct repl_position fork, struct repl_position end)
{
    struct pg_diverged member = {.fork = fork, .end = end, .connect = pg_log_in};
    struct repl_tail tail = {0};
    pg_read_last_tail(pg, &tail);
    if (!pg_same(tail.folder, pg_tail_folder(pg, fork).s) ||
        !(tail.transactions || tail.missing_bytes))
        return true;
    member.unacknowledged = pg_is_unacknowledged(pg, fork.lsn);
    if (!end.timeline || !pg_read_history(pg, end.timeline, &member.history))
        member.history.count = 0;
    if (tail.missing_bytes)
        fetch_recycled(pg, &member);
    return pg_save_lost_rows(pg, &member);
}

/* Returns whether its folder has been removed. */
static bool read_summary(struct pg *pg, const char *path, struct repl_tail *ret)
{
    char *text = pg_read(pg, path), *rest = text;
    bool removed = false;
    for (char *value; (value = strsep(&rest, "\n"));) {
        const char *key = strsep(&value, " ");
        if (!value)
            continue;
        removed = pg_same(key, "folder") && !pg_exists(pg_in_state(pg, value).s);
        if (removed)
            break; /* the first line: somebody has read and removed it */
        if (pg_same(key, "folder"))
            pg_report(ret->folder, sizeof(ret->folder), "%s/%s", pg->state, value);
        else if (pg_same(key, "epoch"))
            ret->epoch = strtoll(value, NULL, 10);
        else if (pg_same(key, "kept_ms"))
            ret->kept_ms = strtoll(value, NULL, 10);
        else if (pg_same(key, "bytes"))
            ret->bytes = strtoull(value, NULL, 10);
        else if (pg_same(key, "missing_bytes"))
            ret->missing_bytes = strtoull(value, NULL, 10);
        else if (pg_same(key, "transactions"))
            ret->transactions = strtoull(value, NULL, 10);
        else if (pg_same(key, "tables"))
            pg_report(ret->tables, sizeof(ret->tables), "%s", value);
    }
    ret->partial = ret->missing_bytes != 0;
    gtm_free(text);
    return removed;
}

static bool find_newest_tail(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct pg_path *newest = ctx, summary = pg_path("%s/summary", path);
    if (pg_begins(name, "tail-") && strcmp(summary.s, newest->s) > 0 && pg_exists(summary.s) &&
        !is_spare(pg, path))
        *newest = summary;
    return true;
}

/* Nothing but a person removes a tail that may have commits, so each is reported in its turn. */
void pg_read_last_tail(struct pg *pg, struct repl_tail *ret)
{
    struct pg_path newest = {0};
    if (read_summary(pg, pg_in_state(pg, "tail").s, ret) &&
        pg_each_file(pg, pg->state, find_newest_tail, &newest) && *newest.s)
        read_summary(pg, newest.s, ret);
}
