/* SPDX-License-Identifier: Apache-2.0
 *
 * See records.h. PostgreSQL's xlogrecord.h and rmgrlist.h describe the records.
 */
#include "replication/driver/postgresql/records.h"

#include <dlfcn.h>
#include <string.h>

#define HEADER_BYTES  24u
#define EPOCH_2000_MS INT64_C(946684800000)
#define RECORD_MAX    (UINT32_C(1) << 30)

enum { AT_XID = 4, AT_PREVIOUS = 8, AT_INFO = 16, AT_MANAGER = 17, AT_CRC = 20 };
enum { PAGE_AT_FLAGS = 2, PAGE_AT_ADDRESS = 8, PAGE_AT_REST = 16, CONTINUES = 0x1, ABANDONS = 0x8 };
enum { OF_WAL = 0, OF_TRANSACTION, OF_STORAGE, OF_DATABASE = 4, OF_STANDBY = 8, OF_HEAP2, OF_HEAP };
enum { OF_SEQUENCE = 15 };
enum { BLOCK_MAX = 32, ID_TOP_XID = 252, ID_ORIGIN, ID_LONG_DATA, ID_SHORT_DATA };
enum { SWITCHES = 0x40, HAS_IMAGE = 0x10, SAME_FILE = 0x80 };
enum { HAS_HOLE = 0x01, PGLZ_BEFORE_15 = 0x02, PGLZ = 0x04, LZ4 = 0x08, ZSTD = 0x10 };
enum { AT_OLD_ITEM = 4, AT_NEW_ITEM = 12 }; /* of a delete or an update */
enum {
    HAS_DATABASE = 1,
    HAS_SUBTRANSACTIONS = 2,
    HAS_FILES = 4,
    HAS_INVALIDATIONS = 8,
    HAS_PREPARED = 16,
    HAS_LOCKS = 64,
    HAS_STATISTICS = 256
};

struct pg_bytes pg_take_bytes(struct pg_bytes *from, uint64_t len)
{
    struct pg_bytes part = {from->at, len < from->left ? (size_t)len : from->left};
    if (part.left)
        from->at += part.left;
    from->left -= part.left;
    return part;
}

uint64_t pg_take(struct pg_bytes *from, size_t len)
{
    struct pg_bytes part = pg_take_bytes(from, len);
    union {
        uint8_t one;
        uint16_t two;
        uint32_t four;
        uint64_t eight;
    } value = {.eight = 0};
    if (part.left == len)
        memcpy(&value, part.at, len);
    return len == 1 ? value.one : len == 2 ? value.two : len == 4 ? value.four : value.eight;
}

uint64_t pg_field(struct pg_bytes from, size_t at, size_t len)
{
    pg_take_bytes(&from, at);
    return pg_take(&from, len);
}

struct pg_relation pg_take_relation(struct pg_bytes *from)
{
    struct pg_relation relation;
    relation.tablespace = (uint32_t)pg_take(from, 4);
    relation.database = (uint32_t)pg_take(from, 4);
    relation.file = (uint32_t)pg_take(from, 4);
    return relation;
}

static uint64_t header_field(const void *header, size_t at, size_t len)
{
    return pg_field((struct pg_bytes){header, HEADER_BYTES}, at, len);
}

/* --- one record --- */

static enum pg_wal_kind kind_of(unsigned version, unsigned manager, unsigned info)
{
    static const enum pg_wal_kind kinds[OF_SEQUENCE + 1][8] = {
        [OF_WAL] = {PG_WAL_SHUTDOWN, PG_WAL_CHECKPOINT},
        [OF_TRANSACTION] = {PG_WAL_COMMIT, PG_WAL_PREPARE, PG_WAL_ABORT, PG_WAL_COMMIT,
                            PG_WAL_ABORT},
        [OF_STORAGE] = {[1] = PG_WAL_CREATE_FILE},
        [OF_STANDBY] = {PG_WAL_LOCK, PG_WAL_RUNNING},
        [OF_SEQUENCE] = {PG_WAL_SEQUENCE},
        [OF_HEAP2] = {[5] = PG_WAL_INSERT_MANY},
        [OF_HEAP] = {PG_WAL_INSERT, PG_WAL_DELETE,
                     PG_WAL_UPDATE, [4] = PG_WAL_UPDATE, [7] = PG_WAL_IN_PLACE}};
    unsigned operation = info >> 4;
    if (manager == OF_DATABASE && operation == (version < 15 ? 1u : 2u))
        return PG_WAL_DROP_DATABASE;
    return manager > OF_SEQUENCE || (manager == OF_WAL && operation > 7)
               ? PG_WAL_OTHER
               : kinds[manager][operation & 7];
}

/* Sets only the lengths of its data and image, which follow all headers. */
static struct pg_wal_block take_block(unsigned version, struct pg_bytes *body,
                                      struct pg_relation last)
{
    uint64_t flags = pg_take(body, 1);
    struct pg_wal_block block = {.data.left = pg_take(body, 2)};
    if (flags & HAS_IMAGE) {
        block.image.left = pg_take(body, 2);
        block.hole_at = pg_take(body, 2);
        unsigned info = (unsigned)pg_take(body, 1);
        block.compression =
            version < 15 ? (info & PGLZ_BEFORE_15) << 1 : info & (PGLZ | LZ4 | ZSTD);
        if (block.compression && (info & HAS_HOLE))
            block.hole_bytes = pg_take(body, 2);
        else if (!block.compression && block.image.left < PG_WAL_PAGE_BYTES)
            block.hole_bytes = PG_WAL_PAGE_BYTES - block.image.left;
    }
    block.file = flags & SAME_FILE ? last : pg_take_relation(body);
    block.number = (uint32_t)pg_take(body, 4);
    return block;
}

/* Every kind that is decoded has main data, whose header is the last. */
static void decode_record(unsigned version, struct pg_bytes body, struct pg_wal_record *ret)
{
    uint64_t main_bytes = 0;
    for (uint64_t id = 0; body.left && id < ID_LONG_DATA;) {
        id = pg_take(&body, 1);
        if (id > BLOCK_MAX) {
            main_bytes = pg_take(&body, id == ID_SHORT_DATA ? 1 : id == ID_ORIGIN ? 2 : 4);
            continue;
        }
        struct pg_wal_block block = take_block(version, &body, ret->blocks[0].file);
        if (id < 2)
            ret->blocks[id] = block;
    }
    for (struct pg_wal_block *block = ret->blocks; block < ret->blocks + 2; block++) {
        block->image = pg_take_bytes(&body, block->image.left);
        block->data = pg_take_bytes(&body, block->data.left);
    }
    if (body.left > main_bytes)
        pg_take_bytes(&body, body.left - main_bytes);
    ret->main = body;
}

uint64_t pg_old_place(const struct pg_wal_record *record)
{
    if (record->kind != PG_WAL_DELETE && record->kind != PG_WAL_UPDATE)
        return 0;
    bool moves = record->kind == PG_WAL_UPDATE && record->blocks[1].file.file;
    return pg_place(record->blocks[moves].number, pg_field(record->main, AT_OLD_ITEM, 2));
}

/* An insert of many rows that begins its page does not list their items. */
uint64_t pg_new_place(const struct pg_wal_record *record, size_t n)
{
    uint64_t item = 0;
    if (record->kind == PG_WAL_INSERT_MANY && n < pg_field(record->main, 2, 2))
        item = record->flagged ? n + 1 : pg_field(record->main, 4 + 2 * n, 2);
    else if (!n && (record->kind == PG_WAL_INSERT || record->kind == PG_WAL_UPDATE))
        item = pg_field(record->main, record->kind == PG_WAL_UPDATE ? AT_NEW_ITEM : 0, 2);
    return item ? pg_place(record->blocks[0].number, item) : 0;
}

struct pg_wal_ending pg_read_ending(unsigned version, const struct pg_wal_record *record)
{
    struct pg_wal_ending end = {0};
    struct pg_bytes body = record->main;
    end.time_ms = (int64_t)((pg_take(&body, 8) & INT64_MAX) / 1000) + EPOCH_2000_MS;
    uint64_t flags = record->flagged ? pg_take(&body, 4) : 0;
    pg_take_bytes(&body, flags & HAS_DATABASE ? 8 : 0);
    end.subtransactions =
        pg_take_bytes(&body, flags & HAS_SUBTRANSACTIONS ? pg_take(&body, 4) * 4 : 0);
    end.files = pg_take_bytes(&body, flags & HAS_FILES ? pg_take(&body, 4) * 12 : 0);
    pg_take_bytes(&body, flags & HAS_STATISTICS ? pg_take(&body, 4) * (version < 18 ? 12 : 16) : 0);
    pg_take_bytes(&body, flags & HAS_INVALIDATIONS ? pg_take(&body, 4) * 16 : 0);
    end.was_prepared = flags & HAS_PREPARED;
    end.had_locks = flags & HAS_LOCKS;
    end.xid = end.was_prepared ? (uint32_t)pg_take(&body, 4) : record->xid;
    return end;
}

/* --- page images --- */

/* Each bit of a control byte announces a literal byte, or a reference to earlier output. */
static size_t expand_pglz(struct pg_bytes in, uint8_t *out, size_t bytes)
{
    size_t done = 0;
    for (uint64_t control = 1; in.left && done < bytes; control >>= 1) {
        if (control == 1)
            control = pg_take(&in, 1) | 0x100;
        size_t first = pg_take(&in, 1);
        if (!(control & 1)) {
            out[done++] = (uint8_t)first;
            continue;
        }
        size_t back = (first & 0xF0) << 4 | pg_take(&in, 1), len = (first & 0x0F) + 3;
        if (len == 18)
            len += pg_take(&in, 1);
        if (!back || back > done)
            return 0;
        for (; len && done < bytes; len--, done++)
            out[done] = out[done - back];
    }
    return done;
}

/* gtm does not depend on these libraries: a host has them if its server can replay such WAL. */
static size_t expand_by_library(bool lz4, struct pg_bytes in, uint8_t *out, size_t bytes)
{
    void *library = dlopen(lz4 ? "liblz4.so.1" : "libzstd.so.1", RTLD_NOW | RTLD_NODELETE);
    if (!library)
        return 0;
    union {
        void *found;
        int (*lz4)(const char *, char *, int, int);
        size_t (*zstd)(void *, size_t, const void *, size_t);
    } call = {dlsym(library, lz4 ? "LZ4_decompress_safe" : "ZSTD_decompress")};
    size_t done = 0;
    if (call.found)
        done = lz4 ? (size_t)call.lz4((const char *)in.at, (char *)out, (int)in.left, (int)bytes)
                   : call.zstd(out, bytes, in.at, in.left);
    dlclose(library);
    return done;
}

bool pg_restore_page(const struct pg_wal_block *block, uint8_t page[PG_WAL_PAGE_BYTES])
{
    if (!block->image.left || block->hole_at + block->hole_bytes > PG_WAL_PAGE_BYTES)
        return false;
    size_t bytes = PG_WAL_PAGE_BYTES - block->hole_bytes, done = block->image.left;
    if (block->compression == PGLZ)
        done = expand_pglz(block->image, page, bytes);
    else if (block->compression)
        done = expand_by_library(block->compression == LZ4, block->image, page, bytes);
    else if (done == bytes)
        memcpy(page, block->image.at, bytes);
    if (done != bytes)
        return false;
    memmove(page + block->hole_at + block->hole_bytes, page + block->hole_at,
            bytes - block->hole_at);
    memset(page + block->hole_at, 0, block->hole_bytes);
    return true;
}

/* --- pages of the WAL --- */

static size_t page_header_bytes(const struct pg_record_reader *all, uint64_t lsn)
{
    return lsn % all->segment_bytes < PG_WAL_PAGE_BYTES ? 40 : 24;
}

static const uint8_t *page_at(const struct pg_record_reader *all, uint64_t lsn)
{
    const uint8_t *page = all->page(all->ctx, lsn);
    return page && header_field(page, PAGE_AT_ADDRESS, 8) == lsn - lsn % PG_WAL_PAGE_BYTES ? page
                                                                                           : NULL;
}

/* Goes on with a record from *lsn. On failure *lsn is at the page that does not continue it. */
static bool read_record_bytes(struct pg_record_reader *all, uint64_t *lsn, bool keeps, size_t len)
{
    while (len) {
        const uint8_t *page = page_at(all, *lsn);
        bool enters = *lsn % PG_WAL_PAGE_BYTES == 0;
        if (!page || (enters && !(header_field(page, PAGE_AT_FLAGS, 2) & CONTINUES)))
            return false;
        *lsn += enters ? page_header_bytes(all, *lsn) : 0;
        size_t offset = *lsn % PG_WAL_PAGE_BYTES, left = PG_WAL_PAGE_BYTES - offset;
        size_t part = len < left ? len : left;
        if (keeps)
            gtm_buf_add(&all->bytes, page + offset, part);
        *lsn += part;
        len -= part;
    }
    return !all->bytes.failed;
}

bool pg_seek_record(struct pg_record_reader *all, uint64_t lsn)
{
    const uint8_t *page = page_at(all, lsn);
    if (page && lsn % PG_WAL_PAGE_BYTES == 0)
        read_record_bytes(all, &lsn, false, header_field(page, PAGE_AT_REST, 4));
    all->lsn = (lsn + 7) / 8 * 8;
    all->previous_lsn = 0;
    return page != NULL;
}

/* Reads the record that begins at *lsn, and moves that to where the next one may begin. */
static bool read_record(struct pg_record_reader *all, uint64_t *lsn, struct pg_wal_record *ret)
{
    uint8_t header[HEADER_BYTES];
    *ret = (struct pg_wal_record){.lsn = *lsn};
    all->bytes.len = 0;
    if (!read_record_bytes(all, lsn, true, HEADER_BYTES))
        return false;
    memcpy(header, all->bytes.data, HEADER_BYTES);
    uint64_t length = header_field(header, 0, 4),
             previous_lsn = header_field(header, AT_PREVIOUS, 8);
    if (length < HEADER_BYTES || length > RECORD_MAX || previous_lsn >= ret->lsn ||
        (all->previous_lsn && previous_lsn != all->previous_lsn))
        return false;
    ret->xid = (uint32_t)header_field(header, AT_XID, 4);
    ret->kind = kind_of(all->version, header[AT_MANAGER], header[AT_INFO]);
    ret->flagged = header[AT_INFO] & 0x80u;
    bool checked = ret->kind >= PG_WAL_PREPARE || !all->previous_lsn;
    if (!read_record_bytes(all, lsn, checked || ret->kind, length - HEADER_BYTES))
        return false;
    struct pg_bytes body = {(const uint8_t *)all->bytes.data + HEADER_BYTES,
                            all->bytes.len - HEADER_BYTES};
    if (checked && pg_crc32c(pg_crc32c(0, body.at, body.left), header, AT_CRC) !=
                       header_field(header, AT_CRC, 4))
        return false;
    if (ret->kind)
        decode_record(all->version, body, ret);
    bool switches = header[AT_MANAGER] == OF_WAL && (header[AT_INFO] & 0xF0u) == SWITCHES;
    uint64_t unit = switches ? all->segment_bytes : 8;
    *lsn = (*lsn + unit - 1) / unit * unit;
    return true;
}

bool pg_next_record(struct pg_record_reader *all, struct pg_wal_record *ret)
{
    for (uint64_t lsn = all->lsn;;) {
        lsn += lsn % PG_WAL_PAGE_BYTES ? 0 : page_header_bytes(all, lsn);
        if (read_record(all, &lsn, ret)) {
            all->previous_lsn = ret->lsn;
            all->lsn = lsn;
            return true;
        }
        /* A primary that crashed in the middle of a record went on with the next page. */
        const uint8_t *page = lsn % PG_WAL_PAGE_BYTES ? NULL : page_at(all, lsn);
        if (!page || !(header_field(page, PAGE_AT_FLAGS, 2) & ABANDONS))
            return false;
    }
}
