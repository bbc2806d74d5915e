/* SPDX-License-Identifier: Apache-2.0
 *
 * The signs of a PostgreSQL primary that takes no writes (replication/core/checks/condition.h):
 * whether its recovery makes progress, and whether commits reach its disk.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#define SAMPLE_MS 250u /* each sample walks through /proc */

/* The startup process syncs the data folder and replays; the checkpointer ends a recovery, and a
 * shutdown. The postmaster counts only before it has started either, since every connection that it
 * refuses makes it work. The titles begin with these names even without update_process_title. */
static uint64_t recovery_work(struct pg *pg)
{
    struct pg_signs *signs = &pg->signs;
    struct stat data;
    if (pg_now_ms() - signs->sampled_ms < SAMPLE_MS)
        return signs->work;
    dev_t disk = stat(pg->data, &data) == 0 ? data.st_dev : 0;
    pid_t startup = pg_signal_all(pg, " startup ", 0);
    pid_t checkpointer = pg_signal_all(pg, " checkpointer ", 0);
    bool early =
        startup <= 0 && (!*pg->pid_file.status || pg_same(pg->pid_file.status, "starting"));
    signs->sampled_ms = pg_now_ms();
    signs->work = 1 + repl_process_progress(early ? pg->postmaster : startup, disk) +
                  repl_process_progress(checkpointer, disk);
    return signs->work;
}

/* The position of flushed WAL decides, not the heartbeat's success: that row can be locked, and
 * says nothing of how slow a disk is. A commit that waits for a standby is flushed already. */
static struct repl_signs commit_signs(struct pg *pg)
{
    const struct pg_status *s = &pg->status;
    struct pg_signs *signs = &pg->signs;
    bool flushes = s->position.lsn != signs->flushed_lsn;
    /* With pg_wal on a disk of its own, WAL goes on while a session hangs in a data file. */
    uint64_t writer_work = repl_process_progress(s->file_writer, 0);
    bool file_hangs = writer_work && writer_work == signs->writer_work;
    bool blocked = file_hangs || (!flushes && (s->wal_awaited || s->heartbeat_waits));
    signs->flushed_lsn = s->position.lsn;
    signs->writer_work = writer_work;
    return (struct repl_signs){.blocked = blocked, .commits = !blocked};
}

static int is_other_error(const char *path, int error)
{
    (void)path;
    return error != ENOENT;
}

static bool lacks_file(const struct pg *pg, const char *pattern)
{
    glob_t found = {0};
    int rc = glob(pg_path("/proc/%d/cwd/%s", pg->postmaster, pattern).s, GLOB_NOSORT,
                  is_other_error, &found);
    globfree(&found);
    return rc == GLOB_NOMATCH;
}

/* A server whose files were deleted goes on answering probes, with an error for every client. Its
 * own view counts, since a folder that was only renamed still works. */
static bool has_lost_its_files(const struct pg *pg)
{
    return pg->postmaster && access(pg_path("/proc/%d/cwd/.", pg->postmaster).s, F_OK) == 0 &&
           (lacks_file(pg, "global/pg_control") ||
            (lacks_file(pg, "base/*/PG_VERSION") && lacks_file(pg, "pg_tblspc/*/*/*/PG_VERSION")));
}

void pg_find_signs(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    bool answered = pg->status.asked_ms == pg->boot_ms;
    findings->server = repl_process_find(pg->postmaster);
    bool damaged =
        db->role == REPL_PRIMARY && repl_defect_has(&findings->defects, REPL_DEFECT_DAMAGED);
    if ((db->role == REPL_UNKNOWN || damaged) && has_lost_its_files(pg))
        db->signs.blocked = true;
    else if (db->role == REPL_UNKNOWN && !answered)
        db->signs = repl_process_signs(findings->server, false, &pg->signs.hang);
    else if (db->role == REPL_PRIMARY || (db->role == REPL_UNKNOWN && !pg->status.standby))
        db->signs = commit_signs(pg);
    else
        db->signs.commits = true;
    /* Neither of these opens by itself, however long it works. */
    bool hopeless = pg_same(pg->pid_file.status, "standby") || db->closed;
    if (db->role == REPL_STOPPED || db->role == REPL_STANDBY)
        db->signs.progress = 1 + pg->control.checkpoint.lsn; /* a recovery ends with a checkpoint */
    else if (db->role == REPL_STARTING && pg->call->leads && !hopeless)
        db->signs.progress = recovery_work(pg);
}
