/* SPDX-License-Identifier: Apache-2.0
 *
 * global/pg_control as bytes, and as pg_controldata prints it. See formats.h.
 */
#include "replication/driver/postgresql/formats.h"
#include "replication/driver/postgresql/wal.h"

#include <stdlib.h>
#include <string.h>

/* Offsets in the versions up to PG_VERSION_KNOWN. The file's checksum shows whether they hold. */
enum {
    AT_LAYOUT = 8,
    AT_STATE = 16,
    AT_CHECKPOINT = 32,
    AT_REDO = 40,
    AT_TIMELINE = 48,
    AT_FULL_PAGES = 56,
    AT_RECOVERY_LSN = 136,
    AT_RECOVERY_TIMELINE = 144,
    AT_BACKUP_START = 152,
    AT_HINTS = 176,
    AT_LIMITS = 180,
    AT_SEGMENT_BYTES = 228,
    AT_CHECKSUMS = 252,
    AT_CRC = 288,
    AT_CRC_OF_18 = 292
};
#define LAYOUT_OF_18      1800u
#define SEGMENT_BYTES_MIN (1u << 20)

/* The data has reached the minimum recovery point, and at least its checkpoint. */
static void reach_checkpoint(struct pg_control *control)
{
    if (control->reached_lsn <= control->checkpoint.lsn)
        control->reached_lsn = control->checkpoint.lsn + 1;
    if (control->timeline < control->checkpoint.timeline)
        control->timeline = control->checkpoint.timeline;
}

bool pg_parse_control(const void *data, size_t len, struct pg_control *ret)
{
    const uint8_t *bytes = data;
    if (len < AT_CRC_OF_18 + sizeof(uint32_t))
        return false;
    size_t at_crc = pg_u32_at(bytes, AT_LAYOUT) == LAYOUT_OF_18 ? AT_CRC_OF_18 : AT_CRC;
    if (pg_crc32c(0, bytes, at_crc) != pg_u32_at(bytes, at_crc))
        return false;
    memcpy(&ret->system_id, bytes, sizeof(uint64_t));
    memcpy(&ret->checkpoint.lsn, bytes + AT_CHECKPOINT, sizeof(uint64_t));
    memcpy(&ret->redo_lsn, bytes + AT_REDO, sizeof(uint64_t));
    memcpy(&ret->reached_lsn, bytes + AT_RECOVERY_LSN, sizeof(uint64_t));
    ret->state = pg_u32_at(bytes, AT_STATE);
    ret->checkpoint.timeline = pg_u32_at(bytes, AT_TIMELINE);
    ret->timeline = pg_u32_at(bytes, AT_RECOVERY_TIMELINE);
    memcpy(ret->limits, bytes + AT_LIMITS, sizeof(ret->limits));
    ret->segment_bytes = pg_u32_at(bytes, AT_SEGMENT_BYTES);
    ret->awaits_backup_end =
        pg_u32_at(bytes, AT_BACKUP_START) || pg_u32_at(bytes, AT_BACKUP_START + 4);
    ret->can_rewind = bytes[AT_FULL_PAGES] && (bytes[AT_HINTS] || pg_u32_at(bytes, AT_CHECKSUMS));
    reach_checkpoint(ret);
    return ret->segment_bytes >= SEGMENT_BYTES_MIN;
}

/* --- the output of pg_controldata: lines of "label:   value" --- */

struct report {
    const char *text, *lacking;
};

static const char *read_value(struct report *report, const char *label)
{
    size_t len = strlen(label);
    for (const char *at = report->text; (at = strstr(at, label)); at += len)
        if ((at == report->text || at[-1] == '\n') && at[len] == ':')
            return at + len + 1 + strspn(at + len + 1, " ");
    report->lacking = label;
    return "";
}

static uint64_t read_number(struct report *report, const char *label, uint64_t least)
{
    const char *text = read_value(report, label);
    uint64_t parsed = strtoull(text, NULL, 10);
    if (*text < '0' || *text > '9' || parsed < least)
        report->lacking = label;
    return parsed;
}

static uint64_t read_lsn(struct report *report, const char *label)
{
    uint64_t lsn = pg_parse_lsn(read_value(report, label));
    if (!lsn)
        report->lacking = label;
    return lsn;
}

static bool has_value(struct report *report, const char *label, const char *expected)
{
    const char *text = read_value(report, label);
    return strcspn(text, "\n") == strlen(expected) &&
           strncmp(text, expected, strlen(expected)) == 0;
}

static uint32_t read_state(struct report *report)
{
    static const char label[] = "Database cluster state";
    static const char *const names[] = {
        "starting up",       "shut down",           "shut down in recovery", "shutting down",
        "in crash recovery", "in archive recovery", "in production"};
    for (uint32_t i = 0; i <= PG_IN_PRODUCTION; i++)
        if (has_value(report, label, names[i]))
            return i;
    report->lacking = label;
    return 0;
}

const char *pg_parse_controldata(const char *text, struct pg_control *ret)
{
    static const char *const limits[PG_LIMITS] = {
        "max_connections setting", "max_worker_processes setting", "max_wal_senders setting",
        "max_prepared_xacts setting", "max_locks_per_xact setting"};
    struct report r = {text, NULL};
    if (strstr(text, "CRC checksum does not match")) /* it warns, prints on, and exits with 0 */
        return "CRC checksum";
    ret->system_id = read_number(&r, "Database system identifier", 1);
    ret->state = read_state(&r);
    ret->checkpoint.lsn = read_lsn(&r, "Latest checkpoint location");
    ret->checkpoint.timeline = (uint32_t)read_number(&r, "Latest checkpoint's TimeLineID", 1);
    ret->redo_lsn = read_lsn(&r, "Latest checkpoint's REDO location");
    ret->reached_lsn = pg_parse_lsn(read_value(&r, "Minimum recovery ending location"));
    ret->timeline = (uint32_t)read_number(&r, "Min recovery ending loc's timeline", 0);
    for (size_t i = 0; i < PG_LIMITS; i++)
        ret->limits[i] = (uint32_t)read_number(&r, limits[i], 0);
    ret->segment_bytes = (uint32_t)read_number(&r, "Bytes per WAL segment", SEGMENT_BYTES_MIN);
    ret->awaits_backup_end = pg_parse_lsn(read_value(&r, "Backup start location")) != 0;
    bool full_pages = has_value(&r, "Latest checkpoint's full_page_writes", "on");
    bool hints = has_value(&r, "wal_log_hints setting", "on");
    bool checksums = read_number(&r, "Data page checksum version", 0) == 1;
    ret->can_rewind = full_pages && (hints || checksums);
    reach_checkpoint(ret);
    return r.lacking || ret->segment_bytes >= SEGMENT_BYTES_MIN ? r.lacking
                                                                : "Bytes per WAL segment";
}
