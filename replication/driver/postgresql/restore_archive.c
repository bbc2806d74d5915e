/* SPDX-License-Identifier: Apache-2.0
 *
 * The WAL archive of a restore drill. Recovery reads it only up to a random moment, and a fault
 * after that moment would pass. So all of it is read first, along the group's history, from the
 * beginning of the backup to the last segment that the primary has completed.
 */
#include "replication/driver/postgresql/copy_int.h"

#include "gtm/base/clock.h"
#include "gtm/base/rand.h"
#include "replication/driver/postgresql/rejoin_int.h"
#include "replication/driver/postgresql/restore_formats.h"
#include "replication/driver/postgresql/wal.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#define AGAIN_MS  1000u
#define NEWER_MAX 4    /* segments that are looked for beyond the primary's last known position */
#define MARGIN_MS 2000 /* a backup's end is given in whole seconds, perhaps by another clock */
#define GAP       "the WAL archive has a gap after a failover or switchover: "

struct archive {
    struct pg_copy_job *m;
    struct repl_history history;
    uint64_t step;                /* the size of a segment */
    uint64_t first, end;          /* the segments from `first` up to `end` must be there */
    uint64_t wait_until_ms;       /* so long, a missing file may still be on its way */
    char unread[REPL_TEXT_BYTES]; /* why pg_waldump has failed, if it has */
};

static struct pg_path name_at(const struct archive *a, uint64_t lsn)
{
    const struct pg *pg = a->m->pg;
    return pg_segment_name(pg, pg_timeline_at(pg, &a->history, a->m->call->timeline, lsn), lsn);
}

static bool await_file(const struct archive *a, const char *name, bool *ret_found)
{
    while (pg_fetch_archived(a->m, name, ret_found)) {
        if (*ret_found || pg_now_ms() >= a->wait_until_ms)
            return true;
        for (uint64_t until_ms = pg_now_ms() + AGAIN_MS; pg_now_ms() < until_ms;) {
            if (!pg_may_wait(a->m->pg, name))
                return false;
            poll(NULL, 0, PG_COPY_WAIT_MS);
        }
    }
    return false;
}

/* --- timelines --- */

/* A restore in an emergency finds the latest timeline by counting up. It stops at the first number
 * without a history, and follows a timeline that somebody else has archived. */
static bool check_timelines(const struct archive *a)
{
    struct pg_copy_job *m = a->m;
    uint32_t own = m->call->timeline;
    if (!pg_is_on_history(&a->history, own, m->start))
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "backup %s was taken of WAL that the database cluster has since "
                            "discarded, on timeline %u: take a new backup",
                            m->copy->restore.backup, m->start.timeline);
    for (uint64_t timeline = m->start.timeline + UINT64_C(1); timeline <= own + UINT64_C(1);
         timeline++) {
        struct pg_path name = pg_path("%08X.history", (uint32_t)timeline);
        bool found, needed = timeline <= own;
        if (!(needed ? await_file(a, name.s, &found) : pg_fetch_archived(m, name.s, &found)))
            return false;
        if (needed && !found)
            return pg_copy_fail(m, REPL_COPY_FAILED,
                                GAP "%s is missing. Check archive_command on every member, and "
                                    "take a new backup",
                                name.s);
        if (found && (!needed || (timeline == own &&
                                  !pg_history_file_matches(m->pg, pg_fetched_path(m, name.s).s,
                                                           &a->history, a->history.count))))
            return pg_copy_fail(m, REPL_COPY_FAILED,
                                "another server has archived %s, and a restore would follow that "
                                "timeline: remove its files from the archive",
                                name.s);
    }
    return true;
}

/* --- segments --- */

/* Returns false. A gap belongs to a move if it reaches the segment in which the timeline ends. */
static bool fail_missing(const struct archive *a, uint64_t lsn)
{
    for (unsigned i = 0; i < a->history.count; i++) {
        struct repl_position end = a->history.ends[i];
        uint64_t fork = end.lsn - end.lsn % a->step;
        bool found = false;
        if (fork < lsn)
            continue;
        if (fork > lsn + a->step && !pg_fetch_archived(a->m, name_at(a, fork - a->step).s, &found))
            return false;
        if (found)
            break;
        return pg_copy_fail(a->m, REPL_COPY_FAILED,
                            GAP "%s is missing at the end of timeline %u. Check archive_command on "
                                "every member, and take a new backup",
                            name_at(a, lsn).s, end.timeline);
    }
    return pg_copy_fail(a->m, REPL_COPY_FAILED,
                        "WAL file %s is missing from the archive, and no restore gets past it. "
                        "Check archive_command, and take a new backup",
                        name_at(a, lsn).s);
}

/* Continues `wal` to the end of the segment. */
static bool read_segment(const char *path, uint64_t lsn, struct pg_wal *wal)
{
    char chunk[8 * PG_WAL_PAGE_BYTES];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    for (ssize_t len; (len = pread(fd, chunk, sizeof(chunk), (off_t)(wal->lsn - lsn))) > 0;)
        if (!pg_wal_read(wal, chunk, (size_t)len))
            break;
    close(fd);
    return !wal->damaged && wal->lsn == lsn + wal->segment_bytes;
}

static bool verify_segments(const struct archive *a)
{
    struct pg_copy_job *m = a->m;
    struct pg_wal wal = pg_wal_begin((uint32_t)a->step, m->start.lsn, false);
    for (uint64_t lsn = a->first; lsn < a->end; lsn += a->step) {
        struct pg_path name = name_at(a, lsn), file = pg_fetched_path(m, name.s);
        bool found;
        if (!await_file(a, name.s, &found))
            return false;
        if (!found)
            return fail_missing(a, lsn);
        if (!pg_is_segment(m->pg, file.s, lsn) || !read_segment(file.s, lsn, &wal))
            return pg_copy_fail(m, REPL_COPY_FAILED,
                                "WAL file %s is damaged or incomplete in the archive, and no "
                                "restore gets past it: take a new backup",
                                name.s);
        m->copy->restore.verified_bytes = wal.lsn - m->start.lsn;
    }
    return true;
}

/* --- the recovery point --- */

static void on_waldump_line(void *ret_last_ms, const char *line)
{
    int64_t *last_ms = ret_last_ms, ms = pg_parse_commit_ms(line);
    *last_ms = ms > *last_ms ? ms : *last_ms;
}

/* Of the file that was fetched last. pg_waldump may also fail where a segment's records end. */
static bool read_commits(struct archive *a, uint64_t lsn)
{
    struct pg_copy_job *m = a->m;
    struct pg_path program, file = pg_fetched_path(m, name_at(a, lsn).s);
    struct pg_tool tool = {.on_line = on_waldump_line, .ctx = &m->copy->restore.archived_ms};
    const char *argv[] = {"env", "TZ=UTC", program.s, "--rmgr=Transaction", file.s, NULL};
    if (!pg_find_program(m->source, "pg_waldump", &program))
        return pg_fail_from_source(m);
    if (!pg_run_sandboxed(m, &tool, argv, "pg_waldump"))
        return false;
    if (!tool.succeeded && !strstr(tool.message, "error in WAL record"))
        pg_report(a->unread, sizeof(a->unread), "%s",
                  *tool.message ? tool.message : "it gave no reason");
    return true;
}

static bool find_last_commit(struct archive *a)
{
    struct repl_copy_restore *restore = &a->m->copy->restore;
    uint64_t last = a->end - a->step;
    bool found;
    if (!await_file(a, name_at(a, last).s, &found))
        return false;
    if (!found) /* an earlier file may be the first that is missing */
        return verify_segments(a) && fail_missing(a, last);
    int64_t asked_ms = 0;
    for (uint64_t lsn = last; found; lsn += a->step) {
        if (!read_commits(a, lsn))
            return false;
        asked_ms = gtm_wall_ms(gtm_clock_system());
        if (lsn == last + NEWER_MAX * a->step)
            break;
        if (!pg_fetch_archived(a->m, name_at(a, lsn + a->step).s, &found))
            return false;
    }
    for (uint64_t lsn = last; !restore->archived_ms && lsn > a->first; lsn -= a->step)
        if (!pg_fetch_archived(a->m, name_at(a, lsn - a->step).s, &found) ||
            (found && !read_commits(a, lsn - a->step)))
            return false;
    /* The heartbeat commits all the time, so only an archive that ends with the backup may have no
     * commit. Damage also hides commits, and is the better explanation. */
    if (!restore->archived_ms && (*a->unread || a->end - a->first > 2 * a->step))
        return verify_segments(a) &&
               pg_copy_fail(a->m, REPL_COPY_BROKEN_OFF,
                            "pg_waldump finds no commit in the intact WAL archive, so check that "
                            "it works on this host: %s",
                            *a->unread ? a->unread : "it reported no error");
    restore->archived_ms = restore->archived_ms ? restore->archived_ms : restore->backup_ms;
    restore->point_ms =
        asked_ms > restore->archived_ms ? (uint64_t)(asked_ms - restore->archived_ms) : 1;
    return true;
}

/* Recovery reaches a time only when it reads a later commit. */
static void choose_target(struct repl_copy_restore *restore)
{
    struct gtm_rand rand;
    int64_t earliest_ms = restore->backup_ms + MARGIN_MS;
    gtm_rand_seed_os(&rand);
    if (restore->archived_ms > earliest_ms)
        restore->target_ms =
            earliest_ms +
            (int64_t)(gtm_rand_next(&rand) % (uint64_t)(restore->archived_ms - earliest_ms));
}

bool pg_verify_archive(struct pg_copy_job *m)
{
    uint64_t primary_lsn, until_ms = pg_now_ms() + m->call->order->archive_ms;
    /* An agent that has just started knows no report to be fresh. */
    while (!(primary_lsn = atomic_load(m->call->primary_lsn)) && pg_now_ms() < until_ms) {
        if (!pg_may_wait(m->pg, "the primary's report"))
            return false;
        poll(NULL, 0, PG_COPY_WAIT_MS);
    }
    if (!primary_lsn)
        return pg_copy_fail(m, REPL_COPY_BROKEN_OFF,
                            "the primary's agent has not said how far its WAL goes: see its log");
    struct archive a = {.m = m,
                        .step = m->pg->control.segment_bytes,
                        .wait_until_ms = pg_now_ms() + m->call->order->archive_ms};
    a.first = m->start.lsn - m->start.lsn % a.step;
    a.end = primary_lsn > a.first + a.step ? primary_lsn - primary_lsn % a.step : a.first + a.step;
    if (m->call->timeline > 1 && !pg_read_history(m->source, m->call->timeline, &a.history))
        return pg_fail_from_source(m);
    if (!check_timelines(&a) || !find_last_commit(&a) || !verify_segments(&a))
        return false;
    choose_target(&m->copy->restore);
    return true;
}
