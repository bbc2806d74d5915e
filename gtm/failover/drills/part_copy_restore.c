/* SPDX-License-Identifier: Apache-2.0
 *
 * Level restore: what part_copy.c requests and reports when its copy comes from the owner's backup.
 *
 *     data: {..., recovery_ms, recovery_point_ms}
 */
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/schema/schema_forms.h"
#include "replication/core/drills/copy.h"

#include <stdio.h>
#include <string.h>

#define MAX_AGE_MS     (26 * 3600000.0)
#define ARCHIVE_MS     60000.0
#define ARCHIVE_MAX_MS 600000.0

static double limit_of(const struct drills__run *run, const char *key, double fallback_ms)
{
    const char *text = gtm_json_str(gtm_json_get(run->conf.item, "backups"), key, "");
    uint64_t ms;
    return gtm_duration_parse(text, &ms) ? fallback_ms : (double)ms;
}

void drills__restore_order(const struct drills__run *run, struct repl_copy_order *order)
{
    double archive_ms = limit_of(run, "rpo", ARCHIVE_MS);
    order->restores = true;
    order->bytes_per_s = 0;
    order->max_age_ms = (uint64_t)limit_of(run, "max_age", MAX_AGE_MS);
    order->archive_ms = (uint64_t)(archive_ms < ARCHIVE_MAX_MS ? archive_ms : ARCHIVE_MAX_MS);
}

/* Until the restored server took a write. A real restore would not verify the archive first. */
static double recovery_ms(const struct repl_copy *copy)
{
    return copy->promote_ms ? (double)copy->copy_ms + copy->start_ms + copy->promote_ms : -1;
}

void drills__restore_passed(const struct repl_copy *copy, char text[GTM_OPERATION_TEXT_BYTES])
{
    const struct repl_copy_restore *restore = &copy->restore;
    char at[GTM_TIME_TEXT_BYTES];
    snprintf(text, GTM_OPERATION_TEXT_BYTES,
             "the backup was restored to %s; recovery time %.1f s, recovery point %.1f s; checks "
             "passed: %zu",
             gtm_time_format(restore->target_ms ? restore->target_ms : restore->backup_ms, at),
             recovery_ms(copy) / 1000, (double)restore->point_ms / 1000, strlen(copy->answers));
}

void drills__restore_verify(struct drills__run *run, const struct repl_copy *copy)
{
    const struct repl_copy_restore *restore = &copy->restore;
    char at[GTM_TIME_TEXT_BYTES], reached[GTM_TIME_TEXT_BYTES], size[REPL_BYTES_TEXT];
    if (copy->copy_ms && restore->backup[0])
        drills__check(run, "backup", DRILLS_OK, "%s is the newest backup, and ended at %s",
                      restore->backup, gtm_time_format(restore->backup_ms, at));
    if (restore->verify_ms)
        drills__check(
            run, "archive", DRILLS_OK,
            "all %s of WAL since that backup are intact; the last archived commit is of %s",
            repl_bytes_text(restore->verified_bytes, size),
            gtm_time_format(restore->archived_ms, at));
    if (copy->promote_ms && restore->target_ms)
        drills__check(run, "moment", DRILLS_OK,
                      "the random target was %s; the last replayed commit is of %s",
                      gtm_time_format(restore->target_ms, at),
                      restore->reached_ms ? gtm_time_format(restore->reached_ms, reached)
                                          : "the time before the backup");
    if (restore->proof)
        drills__check(run, "files", DRILLS_OK, "%s",
                      restore->proof == REPL_COPY_FILES
                          ? "every restored file matches the backup's checksum"
                          : "every page that was restored matches its data checksum");
}

/* A figure of 0 was not measured, because the restore had failed before. */
static void add_measure(struct drills__run *run, const char *what, const char *unit, double actual,
                        double target)
{
    char text[GTM_OPERATION_TEXT_BYTES];
    snprintf(text, sizeof(text), "%.64s: %s", gtm_json_str(run->conf.with, "group", ""), what);
    if (actual > 0)
        drills__figure(run, text, unit, target, actual);
}

void drills__restore_report(struct drills__run *run, struct gtm_json *data,
                            const struct repl_copy *copy)
{
    const struct repl_copy_restore *restore = &copy->restore;
    /* A commit behind a gap in the archive is no recovery point. */
    double point_ms = restore->verify_ms ? (double)restore->point_ms : -1;
    gtm_json_add_figure(gtm_json_without(data, "recovery_ms"), "recovery_ms", recovery_ms(copy));
    gtm_json_add_figure(gtm_json_without(data, "recovery_point_ms"), "recovery_point_ms", point_ms);
    add_measure(run, "recovery time (RTO)", "ms", recovery_ms(copy), limit_of(run, "rto", -1));
    add_measure(run, "recovery point (RPO)", "ms", point_ms, limit_of(run, "rpo", -1));
    add_measure(run, "age of the newest backup", "ms", (double)restore->age_ms, -1);
    add_measure(run, "WAL that was replayed", "bytes", (double)restore->replayed_bytes, -1);
    add_measure(run, "WAL that was verified", "bytes", (double)restore->verified_bytes, -1);
    add_measure(run, "time to verify", "ms", restore->verify_ms, -1);
    drills__left_out(run, "older backups: only the newest one is restored");
    if (copy->promote_ms && !restore->target_ms)
        drills__left_out(run, "recovery to a moment: the archive ends right after the backup");
    if (restore->proof == REPL_COPY_PAGES)
        drills__left_out(run, "missing, shortened or zeroed files that no check reads: data "
                              "checksums do not show such damage");
    if (copy->end == REPL_COPY_ANSWERED && !restore->proof)
        drills__left_out(run, "damage in files that no check reads: the backup has no checksums, "
                              "and the database has no data checksums");
}
