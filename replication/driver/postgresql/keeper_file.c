/* SPDX-License-Identifier: Apache-2.0
 *
 * The keeper's file, and the server's segments beside it. See keeper_int.h.
 */
#include "replication/driver/postgresql/keeper_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEPT_NAME      "pg_wal/gtm_keeper"
#define TEMPORARY      "pg_wal/xlogtemp.gtm_keeper" /* a server that starts after a crash removes it */
#define CHUNK_BYTES    65536u
#define BACK_BYTES_MAX (UINT64_C(16) << 20) /* that are searched for a whole record */

static size_t chunk_of(uint64_t bytes)
{
    return bytes < CHUNK_BYTES ? (size_t)bytes : CHUNK_BYTES;
}

bool pg_read_wal(struct pg_wal *wal, int fd, uint64_t offset, uint64_t limit_lsn)
{
    char chunk[CHUNK_BYTES];
    ssize_t len = 1;
    for (; len > 0 && !wal->damaged && wal->lsn < limit_lsn; offset += (uint64_t)len)
        if ((len = pread(fd, chunk, chunk_of(limit_lsn - wal->lsn), (off_t)offset)) > 0)
            pg_wal_read(wal, chunk, (size_t)len);
    return len >= 0;
}

/* --- the server's segments --- */

/* True: all up to limit_lsn is there, and sound. */
static bool read_segments(struct pg *pg, struct pg_wal *wal, uint32_t timeline, uint64_t limit_lsn)
{
    for (bool ok = true; ok && wal->lsn < limit_lsn;) {
        uint64_t offset = wal->lsn % wal->segment_bytes;
        uint64_t end_lsn = wal->lsn - offset + wal->segment_bytes;
        int fd = open(pg_segment_path(pg, timeline, wal->lsn).s, O_RDONLY | O_CLOEXEC);
        end_lsn = end_lsn < limit_lsn ? end_lsn : limit_lsn;
        ok = fd >= 0 && pg_read_wal(wal, fd, offset, end_lsn) && !wal->damaged &&
             wal->lsn == end_lsn;
        gtm_fs_close(fd);
    }
    return wal->lsn >= limit_lsn && !wal->damaged;
}

/* The backlog may be gigabytes, so only its last pages are read. */
struct repl_position pg_end_of_wal(struct pg *pg, struct repl_position from, uint64_t limit_lsn)
{
    for (uint64_t back = PG_WAL_PAGE_BYTES; from.lsn <= limit_lsn && back <= BACK_BYTES_MAX;
         back *= 4) {
        bool seeks = limit_lsn - from.lsn > back + PG_WAL_PAGE_BYTES;
        uint64_t lsn = seeks ? limit_lsn - back - limit_lsn % PG_WAL_PAGE_BYTES : from.lsn;
        struct pg_wal wal = pg_wal_begin(pg->control.segment_bytes, lsn, seeks);
        /* Replay takes a switch of segments without its padding, and ends beyond what is there. */
        if (read_segments(pg, &wal, from.timeline, limit_lsn) && wal.end_lsn)
            return wal.padded_lsn ? (struct repl_position){0}
                                  : (struct repl_position){from.timeline, wal.end_lsn};
        if (!seeks)
            break;
    }
    return (struct repl_position){0};
}

/* What follows it may be no record, so it is read in small steps. */
struct repl_position pg_end_of_record(struct pg *pg, struct repl_position at)
{
    struct pg_wal wal = pg_wal_begin(pg->control.segment_bytes, at.lsn, false);
    while (wal.end_lsn == at.lsn && wal.lsn - at.lsn < PG_WAL_PAGE_BYTES &&
           read_segments(pg, &wal, at.timeline, wal.lsn + 8))
        continue;
    return wal.end_lsn > at.lsn ? (struct repl_position){at.timeline, wal.end_lsn}
                                : (struct repl_position){0};
}

struct repl_position pg_end_of_checkpoint(struct pg *pg)
{
    return pg_end_of_record(pg, pg->control.checkpoint);
}

/* Its checkpoint is the first record of a new segment, and points to none before it. */
bool pg_wal_was_reset(struct pg *pg)
{
    struct repl_position at = pg->control.checkpoint;
    uint64_t header[2] = {0}; /* its length and transaction; the previous record */
    if (at.lsn % pg->control.segment_bytes != PG_WAL_HEADER_BYTES)
        return false;
    struct pg_path path = pg_segment_path(pg, at.timeline, at.lsn);
    size_t len = repl_file_read_at(path.s, PG_WAL_HEADER_BYTES, header, sizeof(header));
    return len == sizeof(header) && header[0] && !header[1];
}

/* Whether the WAL from the page at `from_lsn` up to there is sound. */
static bool has_range(struct pg *pg, uint64_t from_lsn, struct repl_position to)
{
    struct pg_wal wal = pg_wal_begin(pg->control.segment_bytes, from_lsn, true);
    return read_segments(pg, &wal, to.timeline, to.lsn);
}

/* Recovery may read gigabytes, so only the first page of each segment and the end are checked. */
bool pg_wal_reaches(struct pg *pg, struct repl_position need)
{
    struct repl_position end = pg_end_of_checkpoint(pg);
    uint64_t step = pg->control.segment_bytes, last = need.lsn - 1, segment = last - last % step;
    /* Encrypted WAL cannot be read here. If the checkpoint is really gone, no server starts. */
    if (!end.timeline || repl_position_compare(end, need) >= 0)
        return true;
    /* After a clean stop the server recovers nothing, even if its WAL volume is newer. */
    if (pg->control.state == PG_SHUT_DOWN)
        return false;
    for (uint64_t lsn = segment; end.timeline == need.timeline && lsn > end.lsn; lsn -= step)
        if (!has_range(pg, lsn, (struct repl_position){need.timeline, lsn + PG_WAL_HEADER_BYTES}))
            return false;
    /* The pages after a switch of segments are empty, and its record may begin a segment earlier.
     */
    return has_range(pg, last - last % PG_WAL_PAGE_BYTES, need) ||
           (need.lsn % step == 0 &&
            (has_range(pg, segment, need) || has_range(pg, segment - PG_WAL_PAGE_BYTES, need)));
}

/* --- the file --- */

bool pg_keeper_file_is_gone(const struct pg_keeper *keeper)
{
    struct stat st;
    return fstat(keeper->fd, &st) == 0 && !st.st_nlink;
}

bool pg_drop_keeper_file(struct pg *pg)
{
    struct pg_path path = pg_in_data(pg, KEPT_NAME);
    if (unlink(path.s) == 0 ? !pg_sync(pg, pg_in_data(pg, "pg_wal").s)
                            : errno != ENOENT && !pg_fail_errno(pg, "remove", path.s))
        return false;
    if (pg->keeper && pg->keeper->fd >= 0) {
        close(pg->keeper->fd);
        pg->keeper->fd = -1;
    }
    return true;
}

void pg_set_keeper_file(struct pg_keeper *keeper, int fd, const struct pg_file_header *header,
                        uint64_t end_lsn)
{
    pthread_mutex_lock(&keeper->lock);
    keeper->fd = fd;
    keeper->header = *header;
    keeper->end_lsn = end_lsn;
    pthread_mutex_unlock(&keeper->lock);
}

bool pg_load_keeper_file(struct pg *pg)
{
    struct pg_path path = pg_in_data(pg, KEPT_NAME);
    struct pg_file_header header = {0};
    int fd = open(path.s, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR || pg_fail_errno(pg, "open", path.s);
    bool ok = pread(fd, &header, sizeof(header), 0) >= 0 || pg_fail_errno(pg, "read", path.s);
    /* Zeros are a beginning that never reached the disk; nothing was acknowledged then. */
    bool empty = !header.magic[0];
    if (ok && !empty && !pg_header_is(&header, PG_KEPT_MAGIC))
        ok = pg_fail(pg, GTM_ECORRUPT,
                     "%s is damaged, and may have held acknowledged writes: rebuild the member",
                     path.s);
    struct pg_wal wal = pg_kept_reader(&header, pg->control.segment_bytes, header.start_lsn);
    ok = ok && (empty || pg_read_wal(&wal, fd, sizeof(header), UINT64_MAX) ||
                pg_fail_errno(pg, "read", path.s));
    if (ok)
        pg_set_keeper_file(pg->keeper, fd, &header, wal.end_lsn);
    else
        close(fd);
    return ok;
}

bool pg_create_keeper_file(struct pg *pg, const struct repl_action *action)
{
    struct pg_path path = pg_in_data(pg, KEPT_NAME);
    const struct pg_file_header header = {PG_KEPT_MAGIC, action->start.timeline, action->timeline,
                                          action->start.lsn, action->fork.lsn};
    int fd = open(path.s, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return pg_fail_errno(pg, "create", path.s);
    pg_set_keeper_file(pg->keeper, fd, &header, header.start_lsn);
    /* The first fdatasync of a peer thread brings the header to the disk, before any
     * acknowledgement. */
    return (write(fd, &header, sizeof(header)) == sizeof(header) ||
            pg_fail_errno(pg, "write", path.s)) &&
           pg_sync(pg, pg_in_data(pg, "pg_wal").s);
}

/* --- from the file to the segments --- */

bool pg_copy_bytes(int from, uint64_t from_offset, int to, uint64_t offset, uint64_t bytes)
{
    char chunk[CHUNK_BYTES];
    for (uint64_t done = 0; done < bytes;) {
        errno = ENODATA;
        ssize_t len = pread(from, chunk, chunk_of(bytes - done), (off_t)(from_offset + done));
        if (len <= 0 || pwrite(to, chunk, (size_t)len, (off_t)(offset + done)) != len)
            return false;
        done += (uint64_t)len;
    }
    return true;
}

static bool fill_segment(struct pg *pg, int fd, uint64_t lsn)
{
    const struct pg_keeper *keeper = pg->keeper;
    uint64_t start_lsn = keeper->header.start_lsn, end_lsn = lsn + pg->control.segment_bytes;
    uint64_t own_bytes = start_lsn > lsn ? start_lsn - lsn : 0, from_lsn = lsn + own_bytes;
    int own = own_bytes
                  ? open(pg_segment_path(pg, keeper->header.parent, lsn).s, O_RDONLY | O_CLOEXEC)
                  : -1;
    end_lsn = end_lsn < keeper->end_lsn ? end_lsn : keeper->end_lsn;
    bool ok = (!own_bytes || (own >= 0 && pg_copy_bytes(own, 0, fd, 0, own_bytes))) &&
              pg_copy_bytes(keeper->fd, sizeof(keeper->header) + from_lsn - start_lsn, fd,
                            own_bytes, end_lsn - from_lsn) &&
              ftruncate(fd, pg->control.segment_bytes) == 0 && fsync(fd) == 0;
    gtm_fs_close(own);
    return ok;
}

/* The server has replayed all that it has, so its own file of that name holds nothing more. */
static bool write_segment(struct pg *pg, uint32_t timeline, uint64_t lsn)
{
    struct pg_path temporary = pg_in_data(pg, TEMPORARY), path = pg_segment_path(pg, timeline, lsn);
    struct stat st;
    int fd = open(temporary.s, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd >= 0 && stat(pg->data, &st) == 0) /* a backup may read as the folder's group */
        fchmod(fd, st.st_mode & 0640);
    bool ok = (fd >= 0 && fill_segment(pg, fd, lsn) && rename(temporary.s, path.s) == 0) ||
              pg_fail_errno(pg, "write", path.s);
    gtm_fs_close(fd);
    return ok && pg_may_wait(pg, "the keeper's WAL to be written");
}

/* Word for word as the new primary has written it, since both may be archived. */
static bool write_history(struct pg *pg, const struct pg_file_header *header)
{
    struct pg_path path = pg_history_path(pg, header->timeline);
    if (pg->target_timeline >= header->timeline)
        return true;
    char *parents = pg_read(pg, pg_history_path(pg, header->parent).s);
    char *text =
        parents ? gtm_asprintf("%s%s%u\t%X/%X\tno recovery target specified\n", parents,
                               *parents ? "\n" : "", header->parent, PG_LSN_ARGS(header->fork_lsn))
                : NULL;
    bool ok = parents && (text || pg_fail(pg, GTM_ENOMEM, "out of memory")) &&
              pg_fill_timelines(pg, header->parent, header->timeline) && pg_write(pg, path.s, text);
    gtm_free(parents);
    gtm_free(text);
    return ok;
}

bool pg_deliver_kept_wal(struct pg *pg)
{
    const struct pg_file_header *header = &pg->keeper->header;
    struct repl_position at = pg->status.position;
    uint64_t step = pg->control.segment_bytes, end_lsn = pg->keeper->end_lsn;
    bool forks = at.timeline != header->timeline;
    /* Only a server that was made a primary by hand goes to another timeline, and that is no
     * witness. */
    if (at.timeline != header->parent && at.timeline != header->timeline)
        return pg_drop_keeper_file(pg);
    if (at.lsn < header->start_lsn || (forks && at.lsn > header->fork_lsn))
        return pg_fail(pg, GTM_ECORRUPT,
                       "the WAL that its keeper has acknowledged does not continue its server's: "
                       "rebuild the member");
    if (pg->target_timeline != header->timeline && !pg_leave_unreached_timelines(pg))
        return false;
    pg_set_timeout(pg, PG_LONG_MS);
    for (uint64_t lsn = at.lsn - at.lsn % step; lsn < end_lsn; lsn += step) {
        if (!write_segment(pg, lsn + step > header->fork_lsn ? header->timeline : header->parent,
                           lsn))
            return false;
    }
    return pg_sync(pg, pg_in_data(pg, "pg_wal").s) && (!forks || write_history(pg, header));
}
