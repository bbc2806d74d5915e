/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the transactions that the group lacks in the kept binary logs. See lost_int.h. The logs are
 * searched from the newest to the oldest by their events' headers, and only those transactions are
 * decoded.
 */
#include "replication/driver/mysql/lost_int.h"

#include "gtm/base/fs.h"

#include <dirent.h>
#include <unistd.h>

#define HEADER_BYTES   19u
#define CHECKSUM_BYTES 4u
#define EVENT_MAX      (UINT32_C(1) << 30) /* the limit of max_allowed_packet */
#define MAGIC \
    "\xFE"    \
    "bin"

/* An open log, at one of its events. */
struct log {
    FILE *file;
    uint64_t offset, next;
    unsigned type;
    uint32_t server_id, writer_id; /* of the event; of the server that wrote the file */
    int64_t time_ms;
    bool has_checksums;
    struct gtm_buf body;
};

/* Lost transactions that follow each other in one log. */
struct range {
    const char *name;
    uint64_t from, to, count;
    bool is_guess; /* MariaDB: the group has no GTID of their server at all */
};

struct search {
    struct ms_decoder decoder;
    const char *folder;
    char *group_gtids;     /* MariaDB's binlog state, between commas */
    struct ms_gtids group; /* MySQL's executed set */
    struct gtm_buf ranges; /* the newest first */
    uint64_t found;
};

/* --- events --- */

static bool is_gtid(const struct log *log)
{
    return log->type == MS_GTID || log->type == MS_MARIADB_GTID;
}

static struct ms_bytes body_of(const struct log *log)
{
    size_t checksum = log->has_checksums && log->body.len >= CHECKSUM_BYTES ? CHECKSUM_BYTES : 0;
    return (struct ms_bytes){(const uint8_t *)log->body.data, log->body.len - checksum, false};
}

/* Returns false at the end of the log, which a crash may have left within an event. */
static bool next_event(struct log *log, bool wants_body)
{
    uint8_t chunk[BUFSIZ];
    struct ms_bytes header = {chunk, fread(chunk, 1, HEADER_BYTES, log->file), false};
    log->time_ms = (int64_t)ms_take(&header, 4) * 1000;
    log->type = (unsigned)ms_take(&header, 1);
    log->server_id = (uint32_t)ms_take(&header, 4);
    uint64_t bytes = ms_take(&header, 4);
    if (header.failed || bytes < HEADER_BYTES || bytes > EVENT_MAX)
        return false;
    log->offset = log->next;
    log->next += bytes;
    gtm_buf_clear(&log->body);
    for (size_t left = bytes - HEADER_BYTES, len; left; left -= len) {
        len = fread(chunk, 1, left < sizeof(chunk) ? left : sizeof(chunk), log->file);
        if (!len)
            return false;
        if (wants_body || is_gtid(log))
            gtm_buf_add(&log->body, chunk, len);
    }
    return !log->body.failed;
}

/* The first event ends with the kind of checksum, and its own checksum. */
static bool open_log(const struct search *s, const char *name, struct log *log)
{
    char magic[sizeof(MAGIC)] = "";
    *log = (struct log){.file = fopen(ms_text("%s/%s", s->folder, name).s, "re"), .next = 4};
    if (!log->file || fread(magic, 4, 1, log->file) != 1 || !ms_same(magic, MAGIC) ||
        !next_event(log, true) || log->type != MS_FORMAT || log->body.len <= CHECKSUM_BYTES)
        return false;
    log->has_checksums = log->body.data[log->body.len - CHECKSUM_BYTES - 1] == 1;
    log->writer_id = log->server_id;
    return true;
}

static void close_log(struct log *log)
{
    if (log->file)
        fclose(log->file);
    gtm_buf_fini(&log->body);
}

/* --- which transactions are lost --- */

/* Writes the event's GTID into the decoder, and returns its number. *ret_last is the last number
 * that the group has of that server, or 0. */
static uint64_t read_gtid(struct search *s, const struct log *log, uint64_t *ret_last)
{
    struct ms_bytes body = body_of(log);
    char *text = s->decoder.gtid;
    size_t len = 0, bytes = sizeof(s->decoder.gtid);
    uint64_t number = ms_take(&body, log->type == MS_GTID ? 1 : 8);
    if (log->type == MS_GTID) {
        for (int i = 0; i < 16; i++)
            len += (size_t)snprintf(text + len, bytes - len, "%s%02x",
                                    i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "",
                                    (unsigned)ms_take(&body, 1));
        *ret_last = ms_gtids_find(&s->group, ms_hash(text, len))->last;
        number = ms_take(&body, 8);
        snprintf(text + len, bytes - len, ":%" PRIu64, number);
        return number;
    }
    char origin[32];
    MS_FMT(origin, ",%" PRIu64 "-%" PRIu32 "-", ms_take(&body, 4), log->server_id);
    const char *entry = strstr(s->group_gtids, origin);
    *ret_last = entry ? ms_number(entry + strlen(origin)) : 0;
    snprintf(text, bytes, "%s%" PRIu64, origin + 1, number);
    return number;
}

/* A range ends with its last whole transaction. MariaDB forgets the GTIDs of former primaries at a
 * rebuild, so a server that it does not know may have written what the group has long had. */
static bool list_ranges(struct search *s, const char *name, struct gtm_buf *ranges)
{
    struct log log;
    struct range open = {0};
    bool readable = open_log(s, name, &log);
    while (readable && !repl_is_cancelled(s->decoder.ms->call) && next_event(&log, false)) {
        readable = log.type != MS_MARIADB_ENCRYPTION;
        if (is_gtid(&log)) {
            uint64_t last;
            bool is_lost = read_gtid(s, &log, &last) > last;
            bool is_guess = log.type == MS_MARIADB_GTID && !last;
            is_lost &= !is_guess || log.server_id == log.writer_id;
            if (open.count && (!is_lost || is_guess != open.is_guess)) {
                gtm_buf_add(ranges, &open, sizeof(open));
                open.count = 0;
            }
            if (is_lost && !open.count++)
                open = (struct range){name, log.offset, log.offset, 1, is_guess};
        } else if (log.type == MS_XID || log.type == MS_QUERY || log.type == MS_XA_PREPARE ||
                   log.type == MS_COMPRESSED || log.type == MS_MARIADB_COMPRESSED) {
            open.to = log.next;
        }
    }
    if (open.count)
        gtm_buf_add(ranges, &open, sizeof(open));
    close_log(&log);
    return readable;
}

/* A guess counts only if it fits into the number of transactions that the member had too many. */
static void search_log(struct search *s, const char *name, uint64_t expected)
{
    struct gtm_buf ranges = {0};
    if (!list_ranges(s, name, &ranges))
        repl_lost_omit(&s->decoder.writer,
                       "all of the binary log %s, which is encrypted or damaged", name);
    const struct range *all = (const void *)ranges.data;
    for (size_t i = ranges.len / sizeof(*all); i > 0; i--) {
        if (all[i - 1].is_guess && s->found + all[i - 1].count > expected)
            continue;
        gtm_buf_add(&s->ranges, &all[i - 1], sizeof(*all));
        s->found += all[i - 1].count;
    }
    s->ranges.failed |= ranges.failed;
    gtm_buf_fini(&ranges);
}

static bool decode_range(struct search *s, const struct range *range)
{
    struct ms *ms = s->decoder.ms;
    struct log log;
    uint64_t last;
    bool ok = open_log(s, range->name, &log) && fseeko(log.file, (off_t)range->from, SEEK_SET) == 0;
    for (log.next = range->from; ok && log.next < range->to;) {
        ok = next_event(&log, true) || ms_fail(ms, GTM_EIO, "%s cannot be read", range->name);
        s->decoder.time_ms = log.time_ms;
        if (ok && is_gtid(&log))
            read_gtid(s, &log, &last);
        else
            ok = ok && !repl_is_cancelled(ms->call) &&
                 ms_decode_event(&s->decoder, log.type, body_of(&log));
    }
    close_log(&log);
    return ok;
}

static int is_log(const struct dirent *entry)
{
    const char *number = strrchr(entry->d_name, '.');
    return number && number[1] && !number[1 + strspn(number + 1, "0123456789")];
}

/* MariaDB's count of errant transactions includes the numbers that they have skipped. */
static bool read_logs(struct search *s, uint64_t expected)
{
    struct ms *ms = s->decoder.ms;
    struct dirent **names = NULL;
    int count = scandir(s->folder, &names, is_log, versionsort);
    for (int i = count; i > 0 && (!expected || s->found < expected); i--)
        search_log(s, names[i - 1]->d_name, expected);
    bool ok = (count >= 0 && !s->ranges.failed) || ms_fail(ms, GTM_EIO, "they cannot be listed");
    const struct range *all = (const void *)s->ranges.data;
    for (size_t i = s->ranges.len / sizeof(*all); ok && i > 0; i--)
        ok = decode_range(s, &all[i - 1]);
    if (s->found < expected && (!ms->mariadb || !s->found || ms->saved.tail.partial))
        repl_lost_omit(&s->decoder.writer,
                       "%" PRIu64
                       " transactions that gtm has not found in the folder's binary logs",
                       expected - s->found);
    for (int i = 0; i < count; i++)
        free(names[i]); /* lint: libc free — scandir allocates it */
    free(names);        /* lint: libc free — the same */
    return ok;
}

/* --- saving --- */

/* What cannot be read stays in the logs, which the omission keeps from being deleted. */
static bool save_rows(struct search *s, const char *unread)
{
    struct ms *ms = s->decoder.ms;
    struct repl_lost_writer *writer = &s->decoder.writer;
    char *mark = NULL;
    repl_lost_open(writer, s->folder);
    writer->set.unexpected = gtm_fs_read(unread, 2, &mark, NULL, NULL) != GTM_OK || *mark == '1';
    gtm_free(mark);
    gtm_buf_adds(&writer->line, "driver\tmysql");
    repl_lost_end_line(writer);
    ms_set_timeout(ms, MS_ACT_MS);
    if (!ms_connect(ms, &ms->session) || !read_logs(s, ms->saved.tail.transactions))
        repl_lost_omit(writer, "the rest of the folder's binary logs: %s", ms->err.text);
    if (repl_is_cancelled(ms->call)) {
        repl_lost_abandon(writer);
        return ms_fail(ms, GTM_ESTATE, "the reading of its lost rows was interrupted");
    }
    if (repl_lost_close(writer, &ms->err) != GTM_OK)
        return false;
    if (repl_lost_waits(s->folder))
        unlink(unread);
    else
        rename(unread, ms_text("%s/" MS_TAIL_SPARE, s->folder).s);
    return true;
}

static bool read_group_gtids(struct search *s, int member)
{
    struct ms *ms = s->decoder.ms;
    struct ms_link link = {0};
    MYSQL_RES *row = NULL;
    bool ok = ms_dial(ms, &link, member, MS_DIAL_MS) &&
              ms_run(ms, &link, &row, "SELECT @@global.%s",
                     ms->mariadb ? "gtid_binlog_state" : "gtid_executed");
    s->group_gtids = gtm_asprintf(",%s,", ms_cell(row, 0, 0));
    ok = ok &&
         ((s->group_gtids && (ms->mariadb || ms_gtids_add(&s->group, ms_cell(row, 0, 0), false))) ||
          ms_fail(ms, GTM_ELIMIT, "the GTIDs of its upstream cannot be read"));
    mysql_free_result(row);
    ms_disconnect(&link);
    ms_set_timeout(ms, MS_ACT_MS);
    return ok;
}

static struct ms_text unread_mark(const struct ms *ms)
{
    return ms_text("%s/" MS_TAIL_UNREAD, ms->saved.tail.folder);
}

static bool has_unread_tail(const struct ms *ms)
{
    return ms->saved.tail.folder[0] && access(unread_mark(ms).s, F_OK) == 0;
}

/* `follow` may be NULL. The GTIDs are read before it: a FOLLOW that has worked is not repeated. */
static bool read_tail(struct ms *ms, int upstream, const struct repl_action *follow)
{
    struct ms_text folder = ms_text("%s", ms->saved.tail.folder);
    struct search *s = gtm_calloc(1, sizeof(*s));
    if (!s)
        return ms_fail(ms, GTM_ENOMEM, "out of memory");
    s->decoder.ms = ms;
    s->folder = folder.s;
    bool ok = read_group_gtids(s, upstream) && (!follow || ms_follow(ms, follow)) &&
              (save_rows(s, unread_mark(ms).s) || follow);
    ms_decoder_fini(&s->decoder);
    gtm_buf_fini(&s->ranges);
    gtm_free(s->group_gtids);
    gtm_free(s);
    return ok;
}

/* While the primary changes, clients wait for this member, so the logs are read later. */
bool ms_follow_and_save_rows(struct ms *ms, const struct repl_action *action)
{
    return !ms->call->changing && has_unread_tail(ms) ? read_tail(ms, action->member, action)
                                                      : ms_follow(ms, action);
}

bool ms_must_save_rows(const struct ms *ms)
{
    const struct repl_call *call = ms->call;
    return !call->moving && !call->changing && !call->dry_run && call->primary >= 0 &&
           ms->status.stream.connected &&
           ms_same(ms->saved.upstream, repl_member_name(call->spec, call->primary)) &&
           has_unread_tail(ms);
}

bool ms_save_rows(struct ms *ms)
{
    return !ms_must_save_rows(ms) || read_tail(ms, ms->call->primary, NULL);
}
