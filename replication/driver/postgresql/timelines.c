/* SPDX-License-Identifier: Apache-2.0
 *
 * History files. A server takes the first number that has no such file for its next timeline, and a
 * standby fetches the file of every number up to its upstream's. So a number that is skipped gets a
 * filler: a history without real ancestors, which no running recovery takes for its own future.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* Barman takes a history without an entry for damaged. No timeline has the number 0. */
#define FILLER     "0\t0/0\tgtm: this timeline was skipped\n"
#define OLD_FILLER "# gtm: this timeline was skipped\n" /* of older releases */
#define GAP_MAX    1000u

struct pg_path pg_segment_name(const struct pg *pg, uint32_t timeline, uint64_t lsn)
{
    return pg_path("%08X%08X%08X", timeline, (uint32_t)(lsn >> 32),
                   (uint32_t)lsn / pg->control.segment_bytes);
}

struct pg_path pg_segment_path(const struct pg *pg, uint32_t timeline, uint64_t lsn)
{
    return pg_path("%s/pg_wal/%s", pg->data, pg_segment_name(pg, timeline, lsn).s);
}

struct repl_position pg_parse_segment(const struct pg *pg, const char *name)
{
    uint64_t number = strtoull(name + 8, NULL, 16);
    return (struct repl_position){(uint32_t)strtoul(pg_path("%.8s", name).s, NULL, 16),
                                  (number >> 32 << 32) +
                                      (number & UINT32_MAX) * pg->control.segment_bytes};
}

struct pg_path pg_history_path(const struct pg *pg, uint32_t timeline)
{
    return pg_path("%s/pg_wal/%08X.history", pg->data, timeline);
}

bool pg_read_history(struct pg *pg, uint32_t timeline, struct repl_history *ret)
{
    struct pg_path path = pg_history_path(pg, timeline);
    char *text = pg_read(pg, path.s);
    bool ok =
        text && (pg_parse_history(text, ret) ||
                 pg_fail(pg, GTM_ECORRUPT, "%s is damaged: copy it from another member", path.s));
    gtm_free(text);
    return ok;
}

static uint32_t timeline_of(const char *name, const char *suffix)
{
    return strspn(name, "0123456789ABCDEF") == 8 && pg_same(name + 8, suffix)
               ? (uint32_t)strtoul(name, NULL, 16)
               : 0;
}

static bool note_history_file(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    uint32_t timeline = timeline_of(name, ".history");
    if (timeline && pg_is_barrier(path))
        return true;
    if (timeline > pg->target_timeline && !pg_file_is(path, FILLER) &&
        !pg_file_is(path, OLD_FILLER))
        pg->target_timeline = timeline;
    if (!timeline)
        timeline = timeline_of(name, ".history.aside");
    if (timeline > pg->newest_timeline)
        pg->newest_timeline = timeline;
    return true;
}

bool pg_scan_timelines(struct pg *pg)
{
    struct pg_path wal = pg_in_data(pg, "pg_wal");
    struct stat st;
    if (stat(wal.s, &st) != 0)
        return pg_fail_errno(pg, "read", wal.s);
    if (st.st_ctim.tv_sec == pg->scanned.tv_sec && st.st_ctim.tv_nsec == pg->scanned.tv_nsec)
        return true;
    bool aged = time(NULL) > st.st_ctim.tv_sec + 1; /* else the next change may get the same time */
    pg->newest_timeline = pg->target_timeline = pg->control.timeline;
    bool ok = pg_each_file(pg, wal.s, note_history_file, NULL);
    pg->scanned = ok && aged ? st.st_ctim : (struct timespec){0};
    return ok;
}

/* Also below `present`: a base backup brings only the newest history along. */
bool pg_fill_timelines(struct pg *pg, uint32_t present, uint32_t next)
{
    if (next - present > GAP_MAX)
        return pg_fail(pg, GTM_ERANGE,
                       "timeline %u is too far from its own, %u: promote another member", next,
                       present);
    char *own = pg_read(pg, pg_history_path(pg, present).s);
    bool ok = own != NULL;
    for (uint32_t t = next - 1; ok && t > 1 && next - t <= GAP_MAX; t--) {
        struct pg_path path = pg_history_path(pg, t);
        if (pg_exists(path.s) && !pg_file_is(path.s, OLD_FILLER))
            continue;
        size_t len = pg_history_prefix(own, t);
        if (len)
            own[len] = '\0';
        ok = pg_write(pg, path.s, len ? own : FILLER);
    }
    gtm_free(own);
    return ok;
}

bool pg_write_history(struct pg *pg, uint32_t timeline)
{
    const struct repl_history *history = &pg->call->history;
    struct gtm_buf text = {0};
    if (!history->count)
        return true;
    for (const struct repl_position *end = history->ends; end < history->ends + history->count;
         end++)
        gtm_buf_addf(&text, "%u\t%X/%X\tput back by gtm\n", end->timeline, PG_LSN_ARGS(end->lsn));
    bool ok = pg_check_buffer(pg, &text) &&
              pg_write(pg, pg_history_path(pg, timeline).s, text.data) &&
              pg_fill_timelines(pg, timeline, timeline);
    gtm_buf_fini(&text);
    return ok;
}

/* Without that file no standby crosses into this timeline, no copy can be taken, and the next
 * timeline would have no ancestors. A history that fills its list may have been cut. */
bool pg_repair_history(struct pg *pg)
{
    uint32_t timeline = pg->status.position.timeline;
    return timeline != pg->call->history_timeline || pg->control.system_id != pg->call->system_id ||
           pg->call->history.count == REPL_HISTORY_MAX ||
           pg_exists(pg_history_path(pg, timeline).s) || pg_write_history(pg, timeline);
}

static bool hide_history_file(struct pg *pg, const char *path, const char *name, void *above)
{
    if (timeline_of(name, ".history") <= *(uint32_t *)above || pg_is_barrier(path))
        return true;
    if (rename(path, pg_path("%s.aside", path).s) != 0)
        return pg_fail_errno(pg, "rename", path);
    return pg_sync(pg, pg_in_data(pg, "pg_wal").s);
}

bool pg_hide_timelines(struct pg *pg, uint32_t above)
{
    return pg_each_file(pg, pg_in_data(pg, "pg_wal").s, hide_history_file, &above);
}

static bool leads_past(const struct repl_history *history, struct repl_position position)
{
    for (unsigned i = 0; i < history->count; i++)
        if (history->ends[i].timeline == position.timeline)
            return history->ends[i].lsn >= position.lsn;
    return history->count == REPL_HISTORY_MAX && position.timeline < history->ends[0].timeline;
}

bool pg_hide_foreign_timelines(struct pg *pg)
{
    struct repl_position reached = {pg->control.timeline, pg->control.reached_lsn};
    struct repl_history history;
    while (pg_scan_timelines(pg) && pg_hide_timelines(pg, pg->target_timeline)) {
        if (pg->target_timeline <= reached.timeline)
            return true;
        if (!pg_read_history(pg, pg->target_timeline, &history))
            break;
        if (leads_past(&history, reached))
            return true;
        if (!pg_hide_timelines(pg, pg->target_timeline - 1))
            break;
        pg->scanned = (struct timespec){0};
    }
    return false;
}

/* With archive_mode on, a promotion renames its parent's last segment to .partial. If the parent
 * began in that segment too, a walsender needs it under the old name for a standby that is still on
 * the timeline before. A copy, since both get recycled; marked first, so that it is not archived.
 */
bool pg_keep_short_timeline(struct pg *pg, uint32_t timeline)
{
    struct repl_history history;
    uint64_t bytes = pg->control.segment_bytes;
    if (!pg_read_history(pg, timeline, &history))
        return false;
    if (history.count < 2)
        return true;
    struct repl_position end = history.ends[history.count - 1];
    struct pg_path name = pg_segment_name(pg, end.timeline, end.lsn);
    struct pg_path whole = pg_segment_path(pg, end.timeline, end.lsn);
    struct pg_path partial = pg_path("%s.partial", whole.s);
    if (history.ends[history.count - 2].lsn / bytes != end.lsn / bytes || pg_exists(whole.s) ||
        !pg_exists(partial.s))
        return true;
    return pg_write(pg, pg_path("%s/pg_wal/archive_status/%s.done", pg->data, name.s).s, "") &&
           pg_copy(pg, partial.s, whole.s);
}
