/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds where the whole records of PostgreSQL's WAL end, in bytes that come in pieces of any size.
 * It checks the address of each page and the checksum of each record, and keeps none of the data.
 * The layout is that of versions 13 to 18 with pages of 8 kB; anything else counts as damage. Any
 * input is safe. Pure, any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_WAL_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_WAL_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define PG_WAL_PAGE_BYTES   8192u
#define PG_WAL_HEADER_BYTES 40u /* of a page, at most */

/* A reader. It owns no memory. Callers use the first four fields. */
struct pg_wal {
    uint64_t lsn;      /* of the next byte */
    uint64_t end_lsn;  /* the end of the last whole record, as replay would report it; 0 = none */
    bool damaged;      /* nothing after `end_lsn` is read any more */
    uint64_t fork_lsn; /* the caller may set it: unless a timeline begins there, that is damage */

    uint32_t segment_bytes;
    uint64_t padded_lsn; /* the last record is complete, and its padding ends there */
    bool seeks;          /* it began on any page, and has not found the beginning of a record */
    uint32_t length, got, crc; /* of the present record */
    uint8_t page_header[PG_WAL_HEADER_BYTES], header[24];
};

/* Returns a reader that begins at the end of a record; or, with `seeks`, at the beginning of a
 * page. */
struct pg_wal pg_wal_begin(uint32_t segment_bytes, uint64_t lsn, bool seeks);
/* Takes the next bytes of the WAL, and advances end_lsn. Returns false once it has found damage. */
bool pg_wal_read(struct pg_wal *wal, const void *data, size_t len);

/* For a segment file whose WAL begins only at `begins_lsn`, with a record or a page: writes the
 * header for the earlier page at `page_lsn`, which makes pg_waldump skip to there. `model` is the
 * header of a later page. Returns the length of the header. */
size_t pg_wal_filler(const uint8_t model[PG_WAL_HEADER_BYTES], uint64_t system_id,
                     uint32_t segment_bytes, uint64_t page_lsn, uint64_t begins_lsn,
                     uint8_t out[PG_WAL_HEADER_BYTES]);

/* Reads the number at that offset, in the host's byte order and at any alignment. */
static inline uint32_t pg_u32_at(const uint8_t *bytes, size_t at)
{
    uint32_t number;
    memcpy(&number, bytes + at, sizeof(number));
    return number;
}

/* Continues a CRC-32C over those bytes. Pass 0 as the first `crc`. */
uint32_t pg_crc32c(uint32_t crc, const void *data, size_t len);

#endif
