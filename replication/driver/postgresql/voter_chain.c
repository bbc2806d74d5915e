/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of a log voter. See voter_int.h.
 */
#include "replication/driver/postgresql/voter_int.h"

#include "gtm/base/assert.h"
#include "gtm/base/buf.h"
#include "gtm/base/fs.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PRUNE_MS       200u
#define TAIL_BYTES_MAX (UINT64_C(1) << 30)

static struct pg_path path_of(const struct pg *pg, uint64_t start_lsn)
{
    return pg_path("%s/%016" PRIX64 ".wal", pg->data, start_lsn);
}

bool pg_chain_is_file(const char *name)
{
    return strspn(name, "0123456789ABCDEF") == 16 && pg_same(name + 16, ".wal");
}

static bool note_neighbour(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct pg_chain_place *place = ctx;
    uint64_t start_lsn = pg_chain_is_file(name) ? strtoull(name, NULL, 16) : 0;
    (void)pg, (void)path;
    if (start_lsn <= place->lsn && start_lsn > place->at)
        place->at = start_lsn;
    if (start_lsn > place->lsn && (!place->next || start_lsn < place->next))
        place->next = start_lsn;
    return true;
}

bool pg_chain_find(struct pg *pg, uint64_t lsn, struct pg_chain_place *ret)
{
    *ret = (struct pg_chain_place){.lsn = lsn};
    return pg_each_file(pg, pg->data, note_neighbour, ret);
}

/* A header of zeros has never reached the disk, so nothing in that file was acknowledged. */
static bool open_file(struct pg *pg, const struct pg_chain_place *place, int flags,
                      struct pg_chain_file *ret)
{
    struct pg_path path = path_of(pg, place->at);
    const struct pg_file_header *header = &ret->header;
    struct stat st = {0};
    *ret = (struct pg_chain_file){.fd = open(path.s, flags | O_CLOEXEC)};
    bool ok = (ret->fd >= 0 && fstat(ret->fd, &st) == 0 &&
               pread(ret->fd, &ret->header, sizeof(*header), 0) >= 0) ||
              pg_fail_errno(pg, "read", path.s);
    if (ok && header->magic[0] &&
        (!(pg_header_is(header, PG_KEPT_MAGIC) || pg_header_is(header, PG_KEPT_AT_PAGE)) ||
         (size_t)st.st_size < sizeof(*header) || header->start_lsn != place->at ||
         !header->parent || header->parent > header->timeline ||
         header->fork_lsn < header->start_lsn))
        ok = pg_fail(pg, GTM_ECORRUPT,
                     "%s is damaged: while the primary runs, empty that folder, and the log voter "
                     "starts again",
                     path.s);
    if (!ok && ret->fd >= 0)
        close(ret->fd);
    if (!ok)
        ret->fd = -1;
    ret->end_lsn =
        place->at + (ok && header->magic[0] ? (uint64_t)st.st_size - sizeof(*header) : 0);
    if (place->next && ret->end_lsn > place->next)
        ret->end_lsn = place->next;
    return ok;
}

bool pg_chain_open(struct pg *pg, uint64_t lsn, struct pg_chain_file *ret)
{
    struct pg_chain_place place;
    *ret = (struct pg_chain_file){.fd = -1};
    return pg_chain_find(pg, lsn, &place) && (!place.at || open_file(pg, &place, O_RDONLY, ret));
}

size_t pg_chain_read(struct pg *pg, const struct pg_chain_file *file, uint64_t lsn, void *out,
                     size_t bytes)
{
    errno = ENODATA;
    ssize_t len = pread(file->fd, out, file->end_lsn - lsn < bytes ? file->end_lsn - lsn : bytes,
                        (off_t)pg_kept_offset(&file->header, lsn));
    if (len > 0)
        return (size_t)len;
    pg_fail_errno(pg, "read", path_of(pg, file->header.start_lsn).s);
    return 0;
}

static bool note_start(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct gtm_buf *starts = ctx;
    uint64_t start_lsn = pg_chain_is_file(name) ? strtoull(name, NULL, 16) : 0;
    (void)path;
    if (start_lsn)
        gtm_buf_add(starts, &start_lsn, sizeof(start_lsn));
    return pg_check_buffer(pg, starts);
}

static int compare_lsns(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

/* A file is begun only when the one before is whole, so this is true during a stream too. */
static bool file_reaches(const struct pg *pg, uint64_t start_lsn, uint64_t next_lsn)
{
    struct stat st;
    return stat(path_of(pg, start_lsn).s, &st) == 0 &&
           (uint64_t)st.st_size >= sizeof(struct pg_file_header) + (next_lsn - start_lsn);
}

/* One more file stays, so that a tail can be written from the beginning of its segment. */
bool pg_chain_prune(struct pg *pg, uint64_t lsn, uint64_t *ret_first_lsn, uint64_t *ret_from_lsn)
{
    struct gtm_buf list = {0};
    uint64_t end_ms = pg_now_ms() + PRUNE_MS;
    bool ok = pg_each_file(pg, pg->data, note_start, &list);
    uint64_t *starts = (void *)list.data;
    size_t count = list.len / sizeof(*starts), first = 0;
    if (ok && !count)
        *ret_first_lsn = *ret_from_lsn = 0;
    if (ok && count) {
        qsort(starts, count, sizeof(*starts), compare_lsns);
        while (ok && first + 2 < count && starts[first + 2] <= lsn && pg_now_ms() < end_ms)
            ok = pg_remove(pg, path_of(pg, starts[first++]).s);
        size_t from = count - 1;
        while (from > first && file_reaches(pg, starts[from - 1], starts[from]))
            from--;
        *ret_first_lsn = starts[first];
        *ret_from_lsn = starts[from];
    }
    gtm_buf_fini(&list);
    return ok;
}

/* --- the last file --- */

static void close_last(struct pg_keeper *keeper)
{
    gtm_invariant(!keeper->source[0],
                  "a log voter cuts or replaces its log only while it acknowledges nothing");
    gtm_fs_close(keeper->fd);
    pg_set_keeper_file(keeper, -1, &(struct pg_file_header){0}, 0);
}

bool pg_chain_trim(struct pg *pg)
{
    struct pg_keeper *keeper = pg->keeper;
    if (keeper->fd < 0)
        return true;
    keeper->end_lsn = pg_kept_position(&keeper->header, keeper->end_lsn).lsn;
    return ftruncate(keeper->fd, (off_t)pg_kept_offset(&keeper->header, keeper->end_lsn)) == 0 ||
           pg_fail_errno(pg, "shorten", path_of(pg, keeper->header.start_lsn).s);
}

static bool remove_earlier(struct pg *pg, const char *path, const char *name, void *ctx)
{
    const uint64_t *lsn = ctx;
    return !pg_chain_is_file(name) || strtoull(name, NULL, 16) >= *lsn || pg_remove(pg, path);
}

bool pg_chain_load(struct pg *pg)
{
    struct pg_chain_place last;
    struct pg_chain_file file = {.fd = -1};
    close_last(pg->keeper);
    while (!file.header.magic[0]) {
        if (!pg_chain_find(pg, UINT64_MAX, &last) ||
            (last.at && !open_file(pg, &last, O_RDWR, &file)))
            return false;
        if (!last.at)
            return true;
        if (!file.header.magic[0] && (close(file.fd), !pg_remove(pg, path_of(pg, last.at).s)))
            return false;
    }
    struct pg_wal wal = pg_kept_reader(&file.header, pg->control.segment_bytes, last.at);
    /* An agent that was killed may have left records that are not on the disk yet. */
    if (!pg_read_wal(&wal, file.fd, sizeof(file.header), UINT64_MAX) || fdatasync(file.fd) != 0) {
        pg_fail_errno(pg, "read", path_of(pg, last.at).s);
        close(file.fd);
        return false;
    }
    pg_set_keeper_file(pg->keeper, file.fd, &file.header, wal.end_lsn);
    /* A file that starts on a page begins a new log, and replaces the one before. */
    return pg_chain_trim(pg) && (!pg_header_is(&file.header, PG_KEPT_AT_PAGE) ||
                                 pg_each_file(pg, pg->data, remove_earlier, &last.at));
}

/* Returns the descriptor, or -1. A file of that name holds nothing that counts. */
static int create_file(struct pg *pg, const struct pg_file_header *header)
{
    struct pg_path path = path_of(pg, header->start_lsn);
    int fd = open(path.s, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    errno = fd < 0 ? errno : ENOSPC;
    if (((fd >= 0 && write(fd, header, sizeof(*header)) == sizeof(*header)) ||
         pg_fail_errno(pg, "create", path.s)) &&
        pg_sync(pg, pg->data))
        return fd;
    if (fd >= 0) {
        close(fd);
        unlink(path.s);
    }
    return -1;
}

bool pg_chain_add(struct pg *pg, const struct pg_file_header *header)
{
    close_last(pg->keeper);
    int fd = create_file(pg, header);
    if (fd >= 0)
        pg_set_keeper_file(pg->keeper, fd, header, header->start_lsn);
    return fd >= 0;
}

bool pg_chain_roll(struct pg *pg, struct pg_keeper *keeper, uint64_t written_lsn)
{
    uint64_t lsn = keeper->end_lsn;
    const struct pg_file_header next = {PG_KEPT_MAGIC, keeper->header.timeline,
                                        keeper->header.timeline, lsn, lsn};
    int fd = create_file(pg, &next);
    if (fd < 0)
        return false;
    bool ok = pg_copy_bytes(keeper->fd, pg_kept_offset(&keeper->header, lsn), fd, sizeof(next),
                            written_lsn - lsn) ||
              pg_fail_errno(pg, "write", path_of(pg, lsn).s);
    ok = ok && (ftruncate(keeper->fd, (off_t)pg_kept_offset(&keeper->header, lsn)) == 0 ||
                pg_fail_errno(pg, "shorten", path_of(pg, keeper->header.start_lsn).s));
    close(keeper->fd);
    keeper->fd = fd;
    keeper->header = next;
    return ok;
}

bool pg_chain_cut(struct pg *pg, uint64_t lsn)
{
    struct pg_chain_place last;
    if (!pg_chain_find(pg, lsn, &last))
        return false;
    if (!last.at || !file_reaches(pg, last.at, lsn))
        return pg_fail(pg, GTM_ECONFLICT,
                       "its WAL is not cut, because the file with the fork is "
                       "missing or too short; the log voter starts again by itself");
    close_last(pg->keeper);
    for (;;) { /* the newest first, so that a crash leaves no gap */
        if (!pg_chain_find(pg, UINT64_MAX, &last))
            return false;
        if (last.at <= lsn)
            break;
        if (!pg_remove(pg, path_of(pg, last.at).s) || !pg_sync(pg, pg->data))
            return false;
    }
    struct pg_path path = path_of(pg, last.at);
    return (truncate(path.s, (off_t)(sizeof(struct pg_file_header) + lsn - last.at)) == 0 ||
            pg_fail_errno(pg, "shorten", path.s)) &&
           pg_chain_load(pg);
}

bool pg_chain_clear(struct pg *pg)
{
    close_last(pg->keeper);
    return pg_each_file(pg, pg->data, remove_earlier, &(uint64_t){UINT64_MAX}) &&
           pg_sync(pg, pg->data);
}

/* --- a tail --- */

static struct pg_path tail_segment(struct pg *pg, struct repl_position from, uint64_t lsn)
{
    return pg_path("%s/%s", pg_tail_folder(pg, from).s, pg_segment_name(pg, from.timeline, lsn).s);
}

/* What the piece has of the segment that holds `lsn`. *lsn is then after it. */
static bool write_part(struct pg *pg, const struct pg_chain_file *file, struct repl_position from,
                       uint64_t *lsn)
{
    uint64_t step = pg->control.segment_bytes, offset = *lsn % step;
    uint64_t bytes = file->end_lsn - *lsn < step - offset ? file->end_lsn - *lsn : step - offset;
    struct pg_path path = tail_segment(pg, from, *lsn);
    int fd = open(path.s, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool ok = (fd >= 0 &&
               pg_copy_bytes(file->fd, pg_kept_offset(&file->header, *lsn), fd, offset, bytes) &&
               ftruncate(fd, (off_t)step) == 0 && fsync(fd) == 0) ||
              pg_fail_errno(pg, "write", path.s);
    gtm_fs_close(fd);
    *lsn += bytes;
    return ok && pg_may_wait(pg, "the copy of its tail");
}

/* pg_waldump reads a segment from its first page, but the log may begin later, at `lsn`. */
static bool fill_start(struct pg *pg, struct repl_position from, uint64_t lsn)
{
    uint32_t step = pg->control.segment_bytes;
    uint64_t first = lsn - lsn % step;
    uint64_t real = (lsn + PG_WAL_PAGE_BYTES - 1) / PG_WAL_PAGE_BYTES * PG_WAL_PAGE_BYTES;
    uint8_t model[PG_WAL_HEADER_BYTES] = {0}, header[PG_WAL_HEADER_BYTES];
    struct pg_path path = tail_segment(pg, from, lsn);
    struct pg_chain_file file; /* the first whole page may be in the next segment */
    if (pg_chain_open(pg, real, &file) && file.fd >= 0 && file.end_lsn > real)
        pg_chain_read(pg, &file, real, model, sizeof(model));
    gtm_fs_close(file.fd);
    int fd = open(path.s, O_RDWR | O_CLOEXEC);
    bool ok = fd >= 0;
    for (uint64_t page = first; ok && page < lsn; page += PG_WAL_PAGE_BYTES) {
        size_t bytes = pg_wal_filler(model, pg->control.system_id, step, page, lsn, header);
        ok = pwrite(fd, header, bytes, (off_t)(page - first)) == (ssize_t)bytes;
    }
    ok = (ok && fsync(fd) == 0) || pg_fail_errno(pg, "write", path.s);
    gtm_fs_close(fd);
    return ok;
}

bool pg_chain_keep_tail(struct pg *pg, struct repl_position from)
{
    uint64_t lsn = from.lsn - from.lsn % pg->control.segment_bytes, end_lsn = pg->keeper->end_lsn;
    struct pg_chain_place place;
    if (end_lsn <= from.lsn)
        return true;
    bool ok = gtm_fs_mkdirs(pg_tail_folder(pg, from).s, 0700, &pg->err) == 0 &&
              pg_chain_find(pg, lsn, &place);
    bool gap = ok && place.at && place.next && place.next <= from.lsn &&
               !file_reaches(pg, place.at, place.next);
    lsn = ok && (!place.at || gap) ? place.next : lsn;
    const uint64_t begins_lsn = lsn;
    for (bool more = true; ok && more && lsn < end_lsn && lsn < from.lsn + TAIL_BYTES_MAX;) {
        struct pg_chain_file file;
        pg_set_timeout(pg, PG_ACT_MS);
        ok = pg_chain_open(pg, lsn, &file);
        more = file.fd >= 0 && file.end_lsn > lsn;
        ok = ok && (!more || write_part(pg, &file, from, &lsn));
        gtm_fs_close(file.fd);
    }
    return ok && (lsn == begins_lsn || fill_start(pg, from, begins_lsn)) &&
           pg_note_tail(pg, from, end_lsn - from.lsn);
}
