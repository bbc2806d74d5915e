/* SPDX-License-Identifier: Apache-2.0
 *
 * The reader of PostgreSQL's WAL. Random bytes never have a right checksum, so the input is also
 * taken as a plan for sound WAL, whose ends are known. The reader must find exactly those, from any
 * record or page and in any pieces, and none beyond a changed byte of a record.
 */
#include "replication/driver/postgresql/wal.h"
#include "tests/support/must.h"

#include <string.h>

/* Small segments make their boundaries frequent. The second one begins at 4 GB. */
enum { PAGE = PG_WAL_PAGE_BYTES, SEGMENT = 2 * PAGE, HEADER = 24, RECORDS_MAX = 16 };
enum { CONTINUES = 1, ABANDONS = 8, SWITCH = 0x40, FULL_PAGES = 0x80, PROMOTION = 0x90 };
#define BASE_LSN ((UINT64_C(1) << 32) - SEGMENT)

struct plan {
    uint16_t start, piece, cut, victim;
    struct step {
        uint16_t body_bytes;
        uint8_t info, flags; /* 1: of another resource manager; 2: a crash cuts it off */
    } steps[RECORDS_MAX];
};

static struct {
    uint8_t bytes[8 * SEGMENT];
    size_t start, at, count;
    bool abandons;
    struct record {
        size_t first, last, end; /* its first and last byte, and the end of its padding */
        unsigned kind;
    } records[RECORDS_MAX];
} made;

static void begin_page(uint32_t rest)
{
    uint16_t flags = rest ? CONTINUES : made.abandons ? ABANDONS : 0;
    uint64_t address = BASE_LSN + made.at;
    memcpy(made.bytes + made.at + 2, &flags, sizeof(flags));
    memcpy(made.bytes + made.at + 8, &address, sizeof(address));
    memcpy(made.bytes + made.at + 16, &rest, sizeof(rest));
    made.at += made.at % SEGMENT ? 24 : 40;
    made.abandons = false;
}

static void write_record(struct step step)
{
    static uint8_t record[HEADER + 3 * PAGE];
    unsigned kind = step.flags & 1 ? 0 : step.info & 0xF0u;
    uint32_t len = HEADER + (kind == SWITCH ? 0 : step.body_bytes % (3 * PAGE));
    memset(record, step.info, len);
    memcpy(record, &len, sizeof(len));
    record[17] = step.flags & 1;
    uint32_t crc = pg_crc32c(pg_crc32c(0, record + HEADER, len - HEADER), record, 20);
    memcpy(record + 20, &crc, sizeof(crc));
    size_t first = made.at, unit = kind == SWITCH ? SEGMENT : 8;
    for (uint32_t done = 0, part; done < len; done += part, made.at += part) {
        if (done && step.flags & 2) {
            made.abandons = true;
            return;
        }
        if (made.at % PAGE == 0)
            begin_page(done ? len - done : 0);
        part = PAGE - made.at % PAGE < len - done ? PAGE - made.at % PAGE : len - done;
        memcpy(made.bytes + made.at, record + done, part);
    }
    size_t end = (made.at + unit - 1) / unit * unit;
    made.records[made.count++] = (struct record){first, made.at - 1, end, kind};
    made.at = end;
}

/* The end of the last record that lies wholly between the two; else `otherwise`. */
static uint64_t last_end(size_t from, size_t to, uint64_t otherwise)
{
    for (size_t i = made.count; i--;)
        if (made.records[i].first >= from && made.records[i].end <= to)
            return BASE_LSN + made.records[i].end;
    return otherwise;
}

static struct pg_wal read_up_to(struct pg_wal wal, size_t to, size_t piece)
{
    for (size_t at = wal.lsn - BASE_LSN; at < to; at += piece)
        pg_wal_read(&wal, made.bytes + at, to - at < piece ? to - at : piece);
    return wal;
}

static void check_ends(const struct plan *plan, struct pg_wal fresh)
{
    size_t cut = made.at - plan->cut % (made.at - made.start + 1), piece = plan->piece + 1u;
    struct pg_wal wal = read_up_to(fresh, cut, piece);
    must(!wal.damaged && wal.end_lsn == last_end(0, cut, fresh.lsn), "a wrong end at a cut");
    wal = read_up_to(pg_wal_begin(SEGMENT, wal.end_lsn, false), made.at, piece);
    must(!wal.damaged && wal.end_lsn == last_end(0, made.at, fresh.lsn), "a wrong end later");
    size_t page = cut / PAGE * PAGE;
    /* Whoever begins within a switch cannot know that padding follows. */
    bool lost = page < made.start;
    for (const struct record *r = made.records; r < made.records + made.count; r++)
        lost |= r->kind == SWITCH && r->first < page && page < r->end;
    wal = read_up_to(pg_wal_begin(SEGMENT, BASE_LSN + page, true), made.at, piece);
    must(wal.damaged ? lost && !wal.end_lsn : wal.end_lsn == last_end(page, made.at, 0),
         "a wrong end from a page");
}

static void check_refusals(const struct plan *plan, struct pg_wal fresh)
{
    const struct record *victim = &made.records[plan->victim % made.count];
    uint64_t before_lsn = last_end(0, victim->first, fresh.lsn);
    bool within = plan->victim & 0x100,
         begins = victim->kind == PROMOTION || victim->kind == FULL_PAGES;
    struct pg_wal wal = fresh;
    wal.fork_lsn = before_lsn + (within ? 8 : 0);
    wal = read_up_to(wal, victim->end, SEGMENT);
    must(wal.end_lsn == (begins && !within ? BASE_LSN + victim->end : before_lsn),
         "a timeline's beginning is judged wrongly");
    /* No timeline begins in a record's padding either. */
    wal = fresh;
    wal.fork_lsn = BASE_LSN + victim->end - 8;
    must(read_up_to(wal, made.at, SEGMENT).end_lsn == before_lsn, "a fork is passed over");
    made.bytes[victim->last] ^= 1;
    wal = read_up_to(fresh, made.at, SEGMENT);
    must(wal.damaged && wal.end_lsn == before_lsn, "a changed record counts");
}

/* It begins shortly before the end of a segment, so that a short input has a page header too. */
static void check_bytes(const uint8_t *data, size_t size, bool seeks)
{
    const uint64_t lsn = seeks ? 0 : SEGMENT - 64;
    struct pg_wal whole = pg_wal_begin(SEGMENT, lsn, seeks), pieces = whole;
    pg_wal_read(&whole, data, size);
    for (size_t at = 0; at < size; at += 7)
        pg_wal_read(&pieces, data + at, size - at < 7 ? size - at : 7);
    must(whole.end_lsn == pieces.end_lsn && whole.damaged == pieces.damaged,
         "WAL reads differently in pieces");
    must(whole.end_lsn <= lsn + size, "a record ends beyond the WAL");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct plan plan = {0};
    check_bytes(data, size, false);
    check_bytes(data, size, true);
    if (size < offsetof(struct plan, steps) || size > sizeof(plan))
        return 0;
    memcpy(&plan, data, size);
    memset(&made, 0, sizeof(made));
    made.start = made.at = (plan.start & 1 ? PAGE : SEGMENT) - (plan.start & 0xFF8u);
    size_t steps = (size - offsetof(struct plan, steps)) / sizeof(struct step);
    for (size_t i = 0; i < steps && made.at < sizeof(made.bytes) / 2; i++)
        write_record(plan.steps[i]);
    struct pg_wal fresh = pg_wal_begin(SEGMENT, BASE_LSN + made.start, false);
    check_ends(&plan, fresh);
    if (made.count)
        check_refusals(&plan, fresh);
    return 0;
}
