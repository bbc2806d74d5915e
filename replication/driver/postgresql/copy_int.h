/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill's temporary copy of a database (copy_driver.h), shared by copy*.c and restore*.c. The
 * copy comes from a standby or from the owner's backup, and runs on the member's host. So its
 * server is sandboxed: it must not reach the network, nor write to the member's files. Threads and
 * errors are as in postgresql_int.h; functions that take a job put their error into its pg->err.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_COPY_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_COPY_INT_H

#include "replication/driver/copy_driver.h"
#include "replication/driver/postgresql/postgresql_int.h"

#define PG_COPY_WAIT_MS 20

/* One copy while it is made. */
struct pg_copy_job {
    const struct repl_copy_call *call;
    struct repl_copy *copy;
    struct repl_call copy_call, member_call; /* calls without and with `me` */
    struct pg *source, *pg;                  /* drivers of the member and of the copy */
    struct repl_copy_space space;
    uint64_t until_ms, began_ms; /* the deadline of the whole; when this step began */
    struct gtm_buf mappings;     /* for pg_add_mapping */
    pid_t cleaner;               /* a shell that removes the files if the agent dies */
    int cleaner_fd;              /* the pipe whose end it waits for */
    /* The rest is for a restore. */
    struct pg_path program, postgres;
    struct repl_position start; /* of the backup's WAL */
    int ask_fd, answer_fd;      /* -1 = not open */
    bool has_checksums;
};

/* Both return false. The first takes over the error of the member's driver. The second sets the
 * copy's outcome, and a text that is the whole reason, so no step's name is put before it. */
static inline bool pg_fail_from_source(struct pg_copy_job *m)
{
    m->pg->err = m->source->err;
    return false;
}
#define pg_copy_fail(m, how, ...) \
    ((m)->copy->end = (how), pg_fail((m)->pg, GTM_ESTATE, __VA_ARGS__))

/* --- copy_sandbox.c --- */
/* Sandboxes all that `pg` starts from now on: no network, and no writes outside `folder`.
 * *ret_files is false if the kernel lacks Landlock, so that only the network is blocked. */
bool pg_sandbox_server(struct pg *pg, const char *folder, bool *ret_files);
/* The same for tools that may use the network. It fails without Landlock. A `pg` holds one sandbox,
 * so call pg_free_sandbox before setting up another. A restore sandboxes its tools on the job's
 * `source`, and its server on the job's `pg`. */
bool pg_sandbox_tools(struct pg *pg, const char *folder);
/* Frees what either has set up, if anything. Running processes stay sandboxed. */
void pg_free_sandbox(struct pg *pg);
bool pg_has_landlock(void);

/* --- copy_checks.c --- */
/* Runs the drill's SQL checks on the promoted copy, into copy->answers. A check that is not true is
 * an answer too; false means that the checks could not be run to their end. */
bool pg_run_copy_checks(struct pg *pg, const struct repl_copy_order *request,
                        struct repl_copy *copy);

/* --- restore.c --- */
/* Fills the copy's data folder from the newest backup. Call it before all functions below. */
bool pg_restore_backup(struct pg_copy_job *m);
/* Runs a tool to its end, in the sandbox that pg_restore_backup has set up: it can write only into
 * the copy's folder. Zero *tool first; on_line and ctx may be set, to get its output. Returns true
 * whatever the exit status, which is in tool->succeeded and tool->code, with the error in
 * tool->message. Nothing is left to free. `name` names the tool if the wait is cut short. */
bool pg_run_sandboxed(struct pg_copy_job *m, struct pg_tool *tool, const char *const *argv,
                      const char *name);
/* Fetches a file of the WAL archive to pg_fetched_path, and deletes the one fetched before. A file
 * that the archive lacks is no failure. */
bool pg_fetch_archived(struct pg_copy_job *m, const char *name, bool *ret_found);
struct pg_path pg_fetched_path(const struct pg_copy_job *m, const char *name);
/* Returns the lines for postgresql.conf that make the copy recover. Call after
 * pg_verify_archive. */
struct pg_path pg_recovery_settings(const struct pg_copy_job *m);
/* Waits a moment for the recovering server to ask for a file, and fetches it. Call it in a loop. */
bool pg_serve_wal(struct pg_copy_job *m);
/* Makes a write on the promoted copy, and notes where its recovery has ended. */
bool pg_note_recovery(struct pg_copy_job *m);
/* Stops the copy, and verifies its data checksums. The copy must have them. */
bool pg_verify_pages(struct pg_copy_job *m);

/* --- restore_archive.c --- */
/* Reads the archive from the backup on, measures the recovery point, and chooses a random target
 * for recovery. Fails if a file is missing or damaged. Call it before the copy is started. */
bool pg_verify_archive(struct pg_copy_job *m);

#endif
