/* SPDX-License-Identifier: Apache-2.0
 *
 * Compares the end of a member's WAL with its upstream's. It uses the replication protocol, which
 * works even when waiting commits have taken all of a primary's connections. See reconnect_int.h.
 */
#include "replication/driver/postgresql/keeper_int.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#define PAGE_AT_ADDRESS 8 /* where the header of a page has its position */

void pg_sample_file(int fd, uint64_t first_lsn, uint64_t first_offset, struct repl_position end,
                    struct pg_wal_sample *ret)
{
    /* A switch of segments ends at the next one. The pages between are empty, or not received. */
    for (; end.lsn % PG_WAL_PAGE_BYTES == 0 && end.lsn >= first_lsn + PG_WAL_PAGE_BYTES;
         end.lsn -= PG_WAL_PAGE_BYTES) {
        uint64_t page_lsn = end.lsn - PG_WAL_PAGE_BYTES, address = 0;
        off_t offset = (off_t)(first_offset + page_lsn - first_lsn + PAGE_AT_ADDRESS);
        if (pread(fd, &address, sizeof(address), offset) > 0 && address == page_lsn)
            break;
    }
    ret->len = end.lsn - first_lsn < sizeof(ret->bytes) ? end.lsn - first_lsn : sizeof(ret->bytes);
    ret->start = (struct repl_position){end.timeline, end.lsn - ret->len};
    if (pread(fd, ret->bytes, ret->len, (off_t)(first_offset + ret->start.lsn - first_lsn)) !=
        (ssize_t)ret->len)
        ret->len = 0;
}

void pg_sample_segment(const struct pg *pg, struct repl_position end, struct pg_wal_sample *ret)
{
    uint64_t first_lsn = end.lsn - 1 - (end.lsn - 1) % pg->control.segment_bytes;
    int fd = open(pg_segment_path(pg, end.timeline, first_lsn).s, O_RDONLY | O_CLOEXEC);
    ret->len = 0;
    if (fd < 0)
        return;
    pg_sample_file(fd, first_lsn, 0, end, ret);
    close(fd);
}

static bool read_more(struct pg *pg, PGconn *conn)
{
    while (PQflush(conn) >= 0 && pg_may_wait(pg, "the primary's WAL"))
        if (poll(&(struct pollfd){PQsocket(conn), POLLIN, 0}, 1, 20) > 0)
            return PQconsumeInput(conn);
    return false;
}

/* Reads the stream to its end, for which it asks once it has seen enough. */
static bool read_stream(struct pg *pg, PGconn *conn, const struct pg_wal_sample *sample,
                        enum pg_comparison *ret)
{
    for (size_t seen = 0;;) {
        char *message = NULL;
        int len = PQgetCopyData(conn, &message, true);
        if (len < 0)
            return len == -1;
        if (!len && !read_more(pg, conn))
            return false;
        bool has_wal = len > PG_WAL_MESSAGE_BYTES && *message == 'w', ok = true;
        if (has_wal)
            pg_set_timeout(pg, PG_REMOTE_MS);
        if (has_wal && !*ret) {
            size_t bytes = (size_t)len - PG_WAL_MESSAGE_BYTES;
            bytes = bytes < sample->len - seen ? bytes : sample->len - seen;
            bool same = memcmp(message + PG_WAL_MESSAGE_BYTES, sample->bytes + seen, bytes) == 0;
            seen += bytes;
            *ret = !same ? PG_WAL_LOST : seen == sample->len ? PG_NO_CONFLICT : PG_NOT_COMPARED;
            ok = !*ret || PQputCopyEnd(conn, NULL) == 1;
        }
        PQfreemem(message);
        if (!ok)
            return false;
    }
}

static enum pg_comparison compare_bytes(struct pg *pg, PGconn *conn,
                                        const struct pg_wal_sample *sample)
{
    enum pg_comparison found = PG_NOT_COMPARED;
    struct pg_path command = pg_path("START_REPLICATION %X/%X TIMELINE %u",
                                     PG_LSN_ARGS(sample->start.lsn), sample->start.timeline);
    for (bool ok = PQsendQuery(conn, command.s); ok;) {
        if (PQisBusy(conn)) {
            ok = read_more(pg, conn);
            continue;
        }
        PGresult *r = PQgetResult(conn);
        if (!r)
            return found;
        const char *state = PQresultErrorField(r, PG_DIAG_SQLSTATE);
        if (state && !found && pg_same(state, PG_WAL_IS_GONE))
            found = PG_NO_CONFLICT;
        if (PQresultStatus(r) == PGRES_COPY_BOTH)
            ok = read_stream(pg, conn, sample, &found);
        else /* a server that stops has ended the stream itself */
            ok = PQresultStatus(r) != PGRES_COPY_IN && PQresultStatus(r) != PGRES_COPY_OUT;
        PQclear(r);
    }
    return PG_NOT_COMPARED;
}

/* A primary that somebody has started as a standby may be yet to replay the rest of its WAL. */
static bool takes_writes(struct pg *pg, PGconn *conn)
{
    PGresult *r = pg_query(pg, conn, "SHOW transaction_read_only", NULL);
    bool takes = pg_same(pg_text(r, 0, "transaction_read_only"), "off");
    PQclear(r);
    return takes;
}

enum pg_comparison pg_compare_wal(struct pg *pg, PGconn *conn, const struct pg_wal_sample *sample)
{
    if (!sample->len)
        return PG_NO_CONFLICT;
    pg_set_timeout(pg, PG_REMOTE_MS);
    PGresult *r = pg_query(pg, conn, "IDENTIFY_SYSTEM", NULL);
    struct repl_position end = {(uint32_t)pg_number(r, 0, "timeline"),
                                pg_parse_lsn(pg_text(r, 0, "xlogpos"))};
    if (!pg_drop_result(r))
        return PG_NOT_COMPARED;
    if (end.timeline != sample->start.timeline)
        return PG_NO_CONFLICT;
    if (end.lsn >= sample->start.lsn + sample->len)
        return compare_bytes(pg, conn, sample);
    return takes_writes(pg, conn) ? PG_WAL_LOST : PG_NOT_COMPARED;
}
