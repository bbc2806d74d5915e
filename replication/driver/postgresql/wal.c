/* SPDX-License-Identifier: Apache-2.0
 *
 * See wal.h.
 */
#include "replication/driver/postgresql/wal.h"

#include <string.h>

enum {
    PAGE_AT_FLAGS = 2,
    PAGE_AT_ADDRESS = 8,
    PAGE_AT_REST = 16,
    SHORT_PAGE_HEADER_BYTES = 24, /* only the first page of a segment has a long one */
    PAGE_AT_SYSTEM = 24,
    PAGE_AT_SIZES = 32,
    RECORD_AT_INFO = 16,
    RECORD_AT_MANAGER = 17,
    RECORD_AT_CRC = 20
};
#define CONTINUES_RECORD 0x1u
#define LONG_HEADER      0x2u
#define ABANDONS_RECORD  0x8u /* the primary crashed before it had written the rest */
/* Kinds of the WAL's own records. A promotion writes the last, perhaps after the one before. */
#define SWITCHES_SEGMENT 0x40u
#define SETS_FULL_PAGES  0x80u
#define ENDS_RECOVERY    0x90u
#define ALIGNMENT        8u

uint32_t pg_crc32c(uint32_t crc, const void *data, size_t len)
{
    static const uint32_t nibbles[16] = {0x00000000, 0x105EC76F, 0x20BD8EDE, 0x30E349B1,
                                         0x417B1DBC, 0x5125DAD3, 0x61C69362, 0x7198540D,
                                         0x82F63B78, 0x92A8FC17, 0xA24BB5A6, 0xB21572C9,
                                         0xC38D26C4, 0xD3D3E1AB, 0xE330A81A, 0xF36E6F75};
    const uint8_t *bytes = data;
    crc = ~crc;
    for (size_t i = 0; i < len; i++) {
        crc ^= bytes[i];
        crc = crc >> 4 ^ nibbles[crc & 15];
        crc = crc >> 4 ^ nibbles[crc & 15];
    }
    return ~crc;
}

static size_t min_size(size_t a, uint64_t b)
{
    return a < b ? a : (size_t)b;
}

struct pg_wal pg_wal_begin(uint32_t segment_bytes, uint64_t lsn, bool seeks)
{
    return (struct pg_wal){.lsn = lsn,
                           .end_lsn = seeks ? 0 : lsn,
                           .damaged = lsn % (seeks ? PG_WAL_PAGE_BYTES : ALIGNMENT) != 0,
                           .segment_bytes = segment_bytes,
                           .seeks = seeks};
}

static bool enter_page(struct pg_wal *wal)
{
    uint16_t flags;
    uint64_t address;
    uint32_t rest = pg_u32_at(wal->page_header, PAGE_AT_REST);
    memcpy(&flags, wal->page_header + PAGE_AT_FLAGS, sizeof(flags));
    memcpy(&address, wal->page_header + PAGE_AT_ADDRESS, sizeof(address));
    if (address != wal->lsn - wal->lsn % PG_WAL_PAGE_BYTES)
        return false;
    if (flags & ABANDONS_RECORD)
        wal->got = 0;
    if (!(flags & CONTINUES_RECORD)) {
        wal->seeks = false;
        return !wal->got;
    }
    if (wal->seeks && !wal->got) { /* the rest of a record that cannot be checked */
        wal->got = sizeof(wal->header);
        wal->length = wal->got + rest;
    }
    return wal->got && wal->length > wal->got && rest == wal->length - wal->got;
}

static bool end_record(struct pg_wal *wal)
{
    unsigned kind =
        wal->seeks || wal->header[RECORD_AT_MANAGER] ? 0 : wal->header[RECORD_AT_INFO] & 0xF0u;
    uint64_t unit = kind == SWITCHES_SEGMENT ? wal->segment_bytes : ALIGNMENT;
    wal->padded_lsn = (wal->lsn + unit - 1) / unit * unit;
    if (wal->fork_lsn && wal->end_lsn <= wal->fork_lsn && wal->padded_lsn > wal->fork_lsn &&
        (wal->end_lsn != wal->fork_lsn || (kind != ENDS_RECOVERY && kind != SETS_FULL_PAGES)))
        return false;
    wal->got = 0;
    return wal->seeks ||
           pg_crc32c(wal->crc, wal->header, RECORD_AT_CRC) == pg_u32_at(wal->header, RECORD_AT_CRC);
}

/* `len` stays within the page. Returns how much it has taken, as the next one does. */
static size_t read_record(struct pg_wal *wal, const uint8_t *bytes, size_t len)
{
    if (wal->got < sizeof(wal->header)) {
        len = min_size(len, sizeof(wal->header) - wal->got);
        memcpy(wal->header + wal->got, bytes, len);
        wal->length = pg_u32_at(wal->header, 0); /* whole by the end of the page */
        wal->crc = 0;
    } else {
        len = min_size(len, wal->length - wal->got);
        wal->crc = pg_crc32c(wal->crc, bytes, len);
    }
    wal->got += (uint32_t)len;
    wal->lsn += len;
    if (wal->got >= sizeof(wal->header) && wal->got >= wal->length)
        wal->damaged = wal->got > wal->length || !end_record(wal);
    return len;
}

static size_t read_some(struct pg_wal *wal, const uint8_t *bytes, size_t len)
{
    size_t offset = wal->lsn % PG_WAL_PAGE_BYTES;
    size_t header_bytes = wal->lsn % wal->segment_bytes < PG_WAL_PAGE_BYTES
                              ? sizeof(wal->page_header)
                              : SHORT_PAGE_HEADER_BYTES;
    if (wal->padded_lsn) {
        len = min_size(len, wal->padded_lsn - wal->lsn);
        wal->lsn += len;
        return len;
    }
    if (offset >= header_bytes)
        return read_record(wal, bytes, min_size(len, PG_WAL_PAGE_BYTES - offset));
    len = min_size(len, header_bytes - offset);
    memcpy(wal->page_header + offset, bytes, len);
    wal->lsn += len;
    wal->damaged = offset + len == header_bytes && !enter_page(wal);
    return len;
}

bool pg_wal_read(struct pg_wal *wal, const void *data, size_t len)
{
    for (size_t done = 0; done < len && !wal->damaged;) {
        done += read_some(wal, (const uint8_t *)data + done, len - done);
        if (!wal->damaged && wal->lsn == wal->padded_lsn) {
            wal->end_lsn = wal->seeks && wal->lsn != wal->fork_lsn ? wal->end_lsn : wal->lsn;
            wal->padded_lsn = 0;
            wal->seeks = false;
        }
    }
    return !wal->damaged;
}

/* It says that a record goes on until `begins_lsn`, and readers skip the rest of a record. */
size_t pg_wal_filler(const uint8_t model[PG_WAL_HEADER_BYTES], uint64_t system_id,
                     uint32_t segment_bytes, uint64_t page_lsn, uint64_t begins_lsn,
                     uint8_t out[PG_WAL_HEADER_BYTES])
{
    bool first = page_lsn % segment_bytes == 0;
    size_t bytes = first ? PG_WAL_HEADER_BYTES : SHORT_PAGE_HEADER_BYTES;
    uint16_t flags = CONTINUES_RECORD | (first ? LONG_HEADER : 0);
    uint32_t rest = (uint32_t)(begins_lsn - page_lsn - min_size(bytes, begins_lsn - page_lsn));
    const uint32_t sizes[] = {segment_bytes, PG_WAL_PAGE_BYTES};
    memcpy(out, model, SHORT_PAGE_HEADER_BYTES);
    memcpy(out + PAGE_AT_FLAGS, &flags, sizeof(flags));
    memcpy(out + PAGE_AT_ADDRESS, &page_lsn, sizeof(page_lsn));
    memcpy(out + PAGE_AT_REST, &rest, sizeof(rest));
    memcpy(out + PAGE_AT_SYSTEM, &system_id, sizeof(system_id));
    memcpy(out + PAGE_AT_SIZES, sizes, sizeof(sizes));
    return bytes;
}
