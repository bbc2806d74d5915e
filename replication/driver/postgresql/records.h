/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads PostgreSQL's WAL record by record, for an undo. It decodes only the records about rows,
 * transactions, locks and checkpoints, and checks the checksums of commits. pg_waldump prints no
 * row contents, takes many times as long, and its text differs between versions. The layout is that
 * of versions 13 to 18 with pages of 8 kB. Any input is safe. Any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_RECORDS_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_RECORDS_H

#include "replication/driver/postgresql/formats.h"
#include "replication/driver/postgresql/wal.h"

/* Borrowed bytes. What lies beyond their end reads as zero. */
struct pg_bytes {
    const uint8_t *at;
    size_t left;
};
/* The first three take from the front of `from`, and advance it. pg_field reads at an offset. A
 * number has 1, 2, 4 or 8 bytes. */
struct pg_bytes pg_take_bytes(struct pg_bytes *from, uint64_t len);
uint64_t pg_take(struct pg_bytes *from, size_t len);
struct pg_relation pg_take_relation(struct pg_bytes *from);
uint64_t pg_field(struct pg_bytes from, size_t at, size_t len);

/* Whether transaction ID `a` is older than `b`, allowing for wraparound. */
static inline bool pg_xid_precedes(uint32_t a, uint32_t b)
{
    return (((uint64_t)a + (UINT64_C(1) << 32) - b) & 0x80000000u) != 0;
}

enum pg_wal_kind {
    PG_WAL_OTHER = 0,
    PG_WAL_CHECKPOINT,
    PG_WAL_SHUTDOWN,
    PG_WAL_RUNNING, /* the transactions that are open */
    PG_WAL_LOCK,    /* ACCESS EXCLUSIVE; no weaker lock is logged */
    PG_WAL_CREATE_FILE,
    PG_WAL_DROP_DATABASE,
    PG_WAL_SEQUENCE,
    PG_WAL_INSERT,
    PG_WAL_INSERT_MANY,
    PG_WAL_DELETE,
    PG_WAL_UPDATE,
    PG_WAL_IN_PLACE,
    PG_WAL_PREPARE, /* this one and the rest have their checksums checked */
    PG_WAL_COMMIT,
    PG_WAL_ABORT
};
/* A record's reference to a page: the changed data, and perhaps an image of the whole page. */
struct pg_wal_block {
    struct pg_relation file; /* zero: the record has no such block */
    uint32_t number;
    struct pg_bytes data, image;
    size_t hole_at, hole_bytes;
    unsigned compression;
};
/* A decoded record. Its bytes point into the reader's buffer. */
struct pg_wal_record {
    uint64_t lsn;
    uint32_t xid;
    enum pg_wal_kind kind;
    bool flagged; /* a commit or an abort has flags; an insert begins its page */
    struct pg_wal_block blocks[2];
    struct pg_bytes main;
};

/* Packs a row's ctid into one number. */
#define PG_PLACE_ITEMS 2048
static inline uint64_t pg_place(uint32_t block, uint64_t item)
{
    return (uint64_t)block * PG_PLACE_ITEMS + item % PG_PLACE_ITEMS;
}
/* The place of the row that a record deletes or updates, and that of the nth row that it inserts or
 * makes by an update. They are 0 if there is no such row. */
uint64_t pg_old_place(const struct pg_wal_record *record);
uint64_t pg_new_place(const struct pg_wal_record *record, size_t n);

/* What a commit or an abort says. Its bytes point into the record. */
struct pg_wal_ending {
    uint32_t xid;
    int64_t time_ms; /* Unix time */
    bool was_prepared, had_locks;
    struct pg_bytes subtransactions, files; /* 4 bytes each; relations that it drops */
};
struct pg_wal_ending pg_read_ending(unsigned version, const struct pg_wal_record *record);

/* Zero it, and set the fields up to `ctx`. The caller frees `bytes` by gtm_buf_fini; its `failed`
 * means a lack of memory. */
struct pg_record_reader {
    uint32_t segment_bytes;
    unsigned version;
    /* Returns the page that has this byte, valid until the next call; NULL if there is none. */
    const uint8_t *(*page)(void *ctx, uint64_t lsn);
    void *ctx;

    uint64_t lsn; /* the end of the last record that was read */
    uint64_t previous_lsn;
    struct gtm_buf bytes;
};
/* Goes to the record at `lsn`, or to the first one from there if that begins a page. Call it before
 * pg_next_record. Returns false if the page is missing. */
bool pg_seek_record(struct pg_record_reader *all, uint64_t lsn);
/* Reads a record, which is valid until the next call. Returns false if the pages end or are not
 * valid. It may then be called again with other pages. */
bool pg_next_record(struct pg_record_reader *all, struct pg_wal_record *ret);
/* Expands a block's image into a page. Returns false if there is none, if it is damaged, or if this
 * host lacks liblz4 or libzstd, with which it is compressed. */
bool pg_restore_page(const struct pg_wal_block *block, uint8_t page[PG_WAL_PAGE_BYTES]);

#endif
