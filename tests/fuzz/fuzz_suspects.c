/* SPDX-License-Identifier: Apache-2.0
 *
 * The search for suspects in PostgreSQL's WAL. Random bytes never have a right checksum, so the
 * input is cut into records, which get their lengths, links, checksums and pages. Every record must
 * be read, whatever it holds. Then the input is read as raw pages, too.
 */
#include "replication/driver/postgresql/suspects.h"
#include "replication/driver/postgresql/wal.h"

#include <stdlib.h>
#include <string.h>

enum { PAGE = PG_WAL_PAGE_BYTES, PAGES = 8, SEGMENT = 1 << 20, HEADER = 24 };
#define BASE_LSN ((UINT64_C(1) << 32) + PAGE)

static uint8_t pages[PAGES * PAGE];

static const uint8_t *page_of(void *ctx, uint64_t lsn)
{
    (void)ctx;
    return lsn >= BASE_LSN && lsn - BASE_LSN < sizeof(pages)
               ? pages + (lsn - BASE_LSN) / PAGE * PAGE
               : NULL;
}

static void address_pages(void)
{
    for (size_t at = 0; at < sizeof(pages); at += PAGE)
        memcpy(pages + at + 8, &(uint64_t){BASE_LSN + at}, 8);
}

static void add_bytes(size_t *at, const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (*at % PAGE == 0) {
            pages[*at + 2] = i > 0;
            *at += HEADER;
        }
        pages[(*at)++] = bytes[i];
    }
}

/* Small numbers are easy to hit: the files 1 to 12 are the catalogs, and each has a row. */
static bool load(void *catalog, uint32_t database)
{
    for (unsigned i = 0; i < PG_CATALOGS; i++) {
        pg_catalog_add(catalog, &(struct pg_row){.database = database,
                                                 .place = 2 + i,
                                                 .id = pg_catalog_layouts[i].oid,
                                                 .value = 1 + i});
        pg_catalog_add(catalog, &(struct pg_row){.catalog = (enum pg_catalog_id)i,
                                                 .database = database,
                                                 .place = 1,
                                                 .id = PG_FIRST_USER_OID,
                                                 .owner = PG_FIRST_USER_OID,
                                                 .value = 16,
                                                 .kind = 'r',
                                                 .name = "t"});
    }
    return database != 2;
}

/* Returns how far it has read. */
static uint64_t search(uint8_t choice)
{
    struct pg_record_reader records = {
        .segment_bytes = SEGMENT, .version = 13 + choice % 6u, .page = page_of, .lsn = BASE_LSN};
    struct pg_suspects all = {.search.xid = choice >> 6,
                              .replayed_lsn = BASE_LSN,
                              .load = load,
                              .ctx = &all.catalog,
                              .catalog.version = records.version};
    struct pg_wal_record record;
    address_pages();
    for (bool goes_on = true; pg_next_record(&records, &record);)
        goes_on = goes_on && pg_suspects_add_record(&all, &record);
    pg_suspects_fini(&all);
    gtm_buf_fini(&records.bytes);
    return records.lsn;
}

/* A record of the input: the length of its body, its xid, info and manager, and that body. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint64_t previous_lsn = 0;
    size_t at = 0;
    if (!size || size > sizeof(pages) / 8)
        return 0;
    memset(pages, 0, sizeof(pages));
    for (size_t i = 1; i + 4 <= size && i + 4 + data[i] <= size; i += 4u + data[i]) {
        uint8_t record[HEADER + UINT8_MAX] = {0};
        uint32_t length = HEADER + (uint32_t)data[i];
        memcpy(record, &length, 4);
        record[4] = data[i + 1];
        memcpy(record + 8, &previous_lsn, 8);
        record[16] = data[i + 2];
        record[17] = data[i + 3] ? data[i + 3] : 9; /* none switches the segment */
        memcpy(record + HEADER, data + i + 4, data[i]);
        uint32_t crc = pg_crc32c(pg_crc32c(0, record + HEADER, data[i]), record, 20);
        memcpy(record + 20, &crc, 4);
        previous_lsn = BASE_LSN + at + (at % PAGE ? 0 : HEADER);
        add_bytes(&at, record, length);
        at = (at + 7) / 8 * 8;
    }
    if (search(data[0]) != BASE_LSN + at)
        abort();
    for (size_t i = 0; i < sizeof(pages); i += size)
        memcpy(pages + i, data, size < sizeof(pages) - i ? size : sizeof(pages) - i);
    search(data[0]);
    return 0;
}
