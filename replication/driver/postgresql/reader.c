/* SPDX-License-Identifier: Apache-2.0
 *
 * See reader_int.h.
 */
#include "replication/driver/postgresql/reader_int.h"

#include "gtm/base/mem.h"

#include <inttypes.h>

#define CHUNK_BYTES (1u << 20) /* no segment is smaller */

struct reader {
    struct pg *pg;
    PGconn *conn; /* NULL: it reads this member's files; without a folder, through its session */
    bool failed;  /* with pg->err */
    uint32_t timeline;
    uint64_t lsn; /* of the chunk */
    size_t len;
    uint8_t chunk[CHUNK_BYTES];
    struct pg_record_reader all;
};

uint32_t pg_group_timeline(const struct pg *pg, uint64_t lsn)
{
    const struct repl_history *history = &pg->call->history;
    for (unsigned i = 0; i < history->count; i++)
        if (lsn < history->ends[i].lsn)
            return history->ends[i].timeline;
    return pg->call->history_timeline;
}

static size_t read_local(struct reader *r, uint32_t timeline)
{
    struct pg_path path = pg_segment_path(r->pg, timeline, r->lsn);
    return repl_file_read_at(path.s, r->lsn % r->all.segment_bytes, r->chunk, CHUNK_BYTES);
}

static size_t read_remote(struct reader *r, uint32_t timeline)
{
    struct pg_path sql = pg_path(
        "SELECT pg_read_binary_file('pg_wal/%s', %" PRIu64 ", %u, true) AS wal",
        pg_segment_name(r->pg, timeline, r->lsn).s, r->lsn % r->all.segment_bytes, CHUNK_BYTES);
    PGresult *result = pg_query(r->pg, r->conn ? r->conn : r->pg->session.conn, sql.s, NULL);
    size_t len = 0;
    uint8_t *bytes = PQunescapeBytea((const uint8_t *)pg_text(result, 0, "wal"), &len);
    r->failed = !result || (!bytes && !pg_fail(r->pg, GTM_ENOMEM, "out of memory"));
    len = bytes && len <= CHUNK_BYTES ? len : 0;
    if (len)
        memcpy(r->chunk, bytes, len);
    PQfreemem(bytes);
    PQclear(result);
    return len;
}

static const uint8_t *read_page(void *ctx, uint64_t lsn)
{
    struct reader *r = ctx;
    uint32_t timeline = pg_group_timeline(r->pg, lsn);
    size_t offset = lsn % CHUNK_BYTES - lsn % PG_WAL_PAGE_BYTES;
    if (r->timeline != timeline || r->lsn != lsn - lsn % CHUNK_BYTES) {
        size_t (*read_from)(struct reader *, uint32_t) =
            r->conn || !r->pg->data ? read_remote : read_local;
        r->timeline = timeline;
        r->lsn = lsn - lsn % CHUNK_BYTES;
        pg_set_timeout(r->pg, PG_STOP_MS);
        r->failed = r->failed || !pg_may_wait(r->pg, "the search");
        r->len = r->failed ? 0 : read_from(r, timeline);
        /* The next timeline's first segment begins with a copy of this one's end. */
        uint32_t next = pg_group_timeline(r->pg, lsn | (r->all.segment_bytes - 1));
        if (!r->len && !r->failed && next != timeline)
            r->len = read_from(r, next);
    }
    return offset + PG_WAL_PAGE_BYTES <= r->len ? r->chunk + offset : NULL;
}

static struct reader *open_reader(struct pg *pg)
{
    struct reader *r = gtm_calloc(1, sizeof(*r));
    if (!r) {
        gtm_error_nomem(&pg->err);
        return NULL;
    }
    r->pg = pg;
    r->all = (struct pg_record_reader){.segment_bytes = pg->control.segment_bytes,
                                       .version = pg->version,
                                       .page = read_page,
                                       .ctx = r};
    return r;
}

/* False: it has failed. */
static bool close_reader(struct reader *r)
{
    bool ok = !r->failed && pg_check_buffer(r->pg, &r->all.bytes);
    pg_set_timeout(r->pg, PG_STOP_MS);
    PQfinish(r->conn);
    gtm_buf_fini(&r->all.bytes);
    gtm_free(r);
    return ok;
}

static bool switch_to_primary(struct reader *r, uint64_t *ret_end_lsn)
{
    struct pg *pg = r->pg;
    if (pg->call->primary < 0 || pg->call->primary == pg->call->me)
        return pg_fail(pg, GTM_ESTATE, "there is no primary now");
    pg_set_timeout(pg, PG_REMOTE_MS);
    r->conn = pg_connect_member(pg, pg->call->primary);
    PGresult *result = pg_query(pg, r->conn, "SELECT pg_current_wal_flush_lsn() AS flushed", NULL);
    *ret_end_lsn = pg_parse_lsn(pg_text(result, 0, "flushed"));
    PQclear(result);
    r->timeline = 0;
    return *ret_end_lsn != 0;
}

bool pg_visit_wal(struct pg *pg, uint64_t *lsn,
                  bool (*visit)(void *ctx, const struct pg_wal_record *record), void *ctx)
{
    struct reader *r = open_reader(pg);
    struct pg_wal_record record;
    if (!r)
        return false;
    pg_seek_record(&r->all, *lsn);
    for (uint64_t end_lsn = UINT64_MAX; !r->failed && r->all.lsn < end_lsn;) {
        if (pg_next_record(&r->all, &record)) {
            if (!visit(ctx, &record))
                break;
        } else if (r->failed || r->all.lsn + (r->len ? CHUNK_BYTES : 0) >= end_lsn) {
            break; /* the flushed WAL may end within a record, which is seldom longer than a chunk
                    */
        } else if (r->conn) {
            r->failed = !pg_fail(pg, GTM_ESTATE, "the primary no longer has the WAL that follows");
        } else {
            r->failed = !switch_to_primary(r, &end_lsn);
        }
    }
    *lsn = r->all.lsn;
    return close_reader(r);
}

/* Visits the member's own records before *lsn: the segments from the newest to the oldest, each
 * from its beginning. It ends with the segment in which `visit` returns false, and leaves *lsn at
 * the earliest record that it has read. */
static bool read_back(struct pg *pg, uint64_t *lsn,
                      bool (*visit)(void *ctx, const struct pg_wal_record *record), void *ctx)
{
    struct reader *r = open_reader(pg);
    struct pg_wal_record record;
    bool goes_on = r != NULL;
    for (uint64_t segment = *lsn; goes_on && segment;) {
        segment = (segment - 1) / r->all.segment_bytes * r->all.segment_bytes;
        if (!pg_seek_record(&r->all, segment))
            break;
        uint64_t first_lsn = r->all.lsn;
        while (r->all.lsn < *lsn && pg_next_record(&r->all, &record))
            if (record.lsn < *lsn)
                goes_on &= visit(ctx, &record);
        if (r->all.lsn < *lsn)
            break;
        *lsn = first_lsn < *lsn ? first_lsn : *lsn;
    }
    return r && close_reader(r);
}

/* --- the transactions that were open --- */

/* The primary logs one with each checkpoint, and every 15 seconds. */
struct snapshot {
    uint32_t next_xid, oldest_xid; /* the first is 0 for any other record */
    bool overflowed;               /* a transaction had over 64 subtransactions */
};

static struct snapshot snapshot_of(const struct pg_wal_record *record)
{
    if (record->kind == PG_WAL_SHUTDOWN)
        return (struct snapshot){.next_xid = (uint32_t)pg_field(record->main, 24, 8)};
    if (record->kind != PG_WAL_RUNNING)
        return (struct snapshot){0};
    return (struct snapshot){.overflowed = pg_field(record->main, 8, 1) != 0,
                             .next_xid = (uint32_t)pg_field(record->main, 12, 4),
                             .oldest_xid = (uint32_t)pg_field(record->main, 16, 4)};
}

struct beginning {
    uint32_t wanted_xid, whole_xid;
};

static bool note_beginning(void *ctx, const struct pg_wal_record *record)
{
    struct beginning *b = ctx;
    uint32_t xid = snapshot_of(record).next_xid;
    if (xid && (!b->whole_xid || pg_xid_precedes(xid, b->whole_xid)))
        b->whole_xid = xid;
    return !xid || pg_xid_precedes(b->wanted_xid, xid);
}

bool pg_find_beginning(struct pg *pg, uint64_t *lsn, uint32_t *xid)
{
    struct beginning b = {.wanted_xid = *xid};
    bool ok = read_back(pg, lsn, note_beginning, &b);
    *xid = b.whole_xid;
    return ok;
}

/* A standby opens at a snapshot that has not overflowed, or once all transactions of its first
 * snapshot have ended (ProcArrayApplyRecoveryInfo). */
struct opening {
    uint64_t stop_lsn;
    struct snapshot first, last; /* between the restartpoint and the stop */
    bool opens;
    uint64_t usable_lsn;        /* the latest earlier snapshot that would do as the first */
    struct gtm_buf checkpoints; /* the earlier ones that were read */
    struct pg_checkpoint best;
};

static bool would_open(const struct opening *o, struct snapshot first)
{
    return first.next_xid &&
           (!first.overflowed ||
            (o->last.next_xid && !pg_xid_precedes(o->last.oldest_xid, first.next_xid)));
}

static bool note_later(void *ctx, const struct pg_wal_record *record)
{
    struct opening *o = ctx;
    struct snapshot snapshot = snapshot_of(record);
    if (snapshot.next_xid && record->lsn < o->stop_lsn) {
        o->first = o->first.next_xid ? o->first : snapshot;
        o->last = snapshot;
        o->opens = !snapshot.overflowed || would_open(o, o->first);
    }
    return !o->opens && record->lsn < o->stop_lsn;
}

static bool note_earlier(void *ctx, const struct pg_wal_record *record)
{
    struct opening *o = ctx;
    bool is_checkpoint = record->kind == PG_WAL_CHECKPOINT || record->kind == PG_WAL_SHUTDOWN;
    struct pg_checkpoint one = {record->lsn, pg_field(record->main, 0, 8),
                                (uint32_t)pg_field(record->main, 8, 4),
                                (uint32_t)pg_field(record->main, 24, 8)};
    if (is_checkpoint)
        gtm_buf_add(&o->checkpoints, &one, sizeof(one));
    if (record->lsn > o->usable_lsn && would_open(o, snapshot_of(record)))
        o->usable_lsn = record->lsn;
    for (size_t at = 0; (is_checkpoint || o->usable_lsn == record->lsn) && at < o->checkpoints.len;
         at += sizeof(one)) {
        memcpy(&one, o->checkpoints.data + at, sizeof(one));
        if (one.redo_lsn <= o->usable_lsn && one.lsn > o->best.lsn)
            o->best = one;
    }
    return !o->best.lsn;
}

static bool is_after(void *lsn, const struct pg_wal_record *record)
{
    return record->lsn > *(const uint64_t *)lsn;
}

bool pg_find_opening(struct pg *pg, uint64_t stop_lsn, struct pg_checkpoint *ret)
{
    const struct pg_control *control = &pg->control;
    struct opening o = {.stop_lsn = stop_lsn};
    uint64_t lsn = control->redo_lsn;
    *ret = (struct pg_checkpoint){control->checkpoint.lsn, lsn, control->checkpoint.timeline, 0};
    pg_visit_wal(pg, &lsn, note_later, &o);
    if (o.opens || lsn < stop_lsn)
        return true;
    lsn = control->redo_lsn;
    bool ok = read_back(pg, &lsn, note_earlier, &o) && pg_check_buffer(pg, &o.checkpoints);
    gtm_buf_fini(&o.checkpoints);
    /* A start needs all WAL from the checkpoint's beginning, which may be far before its record. */
    if (ok && o.best.lsn && lsn > o.best.redo_lsn)
        ok = read_back(pg, &lsn, is_after, &o.best.redo_lsn);
    *ret = lsn <= o.best.redo_lsn ? o.best : (struct pg_checkpoint){0};
    return ok;
}
