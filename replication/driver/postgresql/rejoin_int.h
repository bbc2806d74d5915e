/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of a rewind and a rebuild share. The thread and the errors are those of
 * postgresql_int.h.
 *
 * pg_rewind, pg_basebackup and restore tools treat a whole folder as theirs. So they never get the
 * data folder, the WAL volume or a tablespace's location, but a work folder inside each of them:
 *
 *     stage     the database is renamed into the work folders (a rewind, or a delta restore)
 *     discard   or it is deleted
 *     the tool runs
 *     settle    the database is renamed out of the work folders
 *
 * Whatever else lies in those folders is the host's, and stays where it is. Every step can be
 * repeated after a crash.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_REJOIN_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_REJOIN_INT_H

#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/postgresql_int.h"

#define PG_WORK "gtm.work"

/* What the file `torn` says while pg_torn() is PG_COPYING. */
#define PG_MARK_MIXED     "copying\n" /* the host's files are missing, or may be the source's */
#define PG_MARK_WORKING   "working\n" /* the host's files are intact */
#define PG_MARK_UNTOUCHED "untouched" /* so may the database be: see rewind.c */
#define PG_MARK_BESIDE    PG_MARK_UNTOUCHED " copy\n" /* it is, and a new copy is made beside it */

/* The primary, as it last answered. */
struct pg_source {
    int member;
    char conninfo[PG_VALUE_BYTES];
    uint32_t timeline;
    struct repl_history history;
    struct pg_relation heartbeat;
    PGconn *conn; /* one login serves all questions, and pg_rewind */
    PGresult
        *facts; /* source_sql of rejoin.c; it has a row for each tablespace, and at least one */
};

/* Never NULL. */
const struct gtm_node_rejoin *pg_rejoin_keys(const struct pg *pg);

/* --- rejoin.c --- */
/* To its end, which must come within total_ms, and within quiet_ms of its last output. 0 is no
 * limit. GTM_ESTATE: it ran, and failed. */
bool pg_run_long(struct pg *pg, struct pg_tool *tool, const char *const *argv, uint64_t quiet_ms,
                 uint64_t total_ms);
/* The same for a tool that has been started, and may have ended. end_ms is by pg_now_ms. */
bool pg_await_tool(struct pg *pg, struct pg_tool *tool, const char *name, uint64_t quiet_ms,
                   uint64_t end_ms);
/* Renews its facts, and logs in unless its session stands. */
bool pg_ask_source(struct pg *pg, struct pg_source *source);
void pg_leave_source(struct pg_source *source);
/* An on_line for pg_rewind and pg_basebackup, with the driver as its context. */
void pg_note_percent(void *pg, const char *line);
/* Refuses a folder that no rebuild can work on. */
bool pg_may_rebuild(struct pg *pg);

/* --- layout.c --- */
enum pg_entry {
    PG_ENTRY_HOST = 0, /* configuration, keys, logs, and all that is not known */
    PG_ENTRY_DATABASE, /* comes from the source */
    PG_ENTRY_SPENT,    /* is of the database that was there before */
    PG_ENTRY_FIXED     /* is neither moved, saved nor copied */
};
/* Of a name at the top of a data folder. */
enum pg_entry pg_entry_kind(const char *name);
/* By the shell's patterns; the list ends with NULL. */
bool pg_matches(const char *text, const char *const *patterns);
bool pg_is_folder(const char *path); /* a link is none */
bool pg_is_mount(const char *path);
/* Both replace what is at `to`. A crash may leave the new link beside it, with this suffix. */
#define PG_NEW_LINK ".gtm-new"
bool pg_move(struct pg *pg, const char *from, const char *to);
bool pg_put_link(struct pg *pg, const char *target, const char *to);
/* "" if it is no link. */
struct pg_path pg_link_target(const char *path);
/* A folder of the database that cannot be renamed, or "". */
struct pg_path pg_mounted_part(struct pg *pg);
/* Creates the data folder and an empty work folder. */
bool pg_make_work(struct pg *pg);
/* Only the data folder's part; volumes.c has the rest. */
bool pg_stage(struct pg *pg);
/* The member's database, and what the work folders hold. */
enum pg_files { PG_OLD_FILES = 1, PG_WORK_FILES = 2, PG_ALL_FILES = 3 };
/* These two include the WAL and the tablespaces. pg_settle leaves the work folder, with the
 * source's other files. */
bool pg_discard(struct pg *pg, enum pg_files which);
bool pg_settle(struct pg *pg);
bool pg_drop_spent(struct pg *pg);
/* Waits for the disks of all volumes. */
bool pg_sync_volumes(struct pg *pg);

/* --- copy.c --- */
/* Adds the size of the database with its tablespaces, but without its WAL. */
bool pg_add_data_bytes(struct pg *pg, uint64_t *bytes);
/* For pg_each_file: adds the size of a file or folder to the uint64_t at ctx. */
bool pg_add_size(struct pg *pg, const char *path, const char *name, void *ctx);

/* --- volumes.c --- */
/* Of a name in the WAL folder: does PostgreSQL create it? */
bool pg_is_wal(const char *name);
/* Remembers where the WAL and the tablespaces are, for the day when the folder is found empty. */
bool pg_remember_volumes(struct pg *pg);
/* Decides where they go, and refuses a place with files that are not this member's. The functions
 * below touch no other tablespace. */
bool pg_claim_volumes(struct pg *pg, const struct pg_source *source);
bool pg_release_volumes(struct pg *pg);
/* The work folder of a claimed tablespace, and the WAL's. */
struct pg_path pg_tablespace_work(struct pg *pg, const char *oid);
struct pg_path pg_wal_work(const struct pg *pg);
bool pg_stage_volumes(struct pg *pg);
bool pg_discard_wal(struct pg *pg, enum pg_files which);
bool pg_discard_tablespaces(struct pg *pg, enum pg_files which);
bool pg_settle_volumes(struct pg *pg);
/* Of a backup in the work folder: are its tablespaces where they were claimed? Removes the files
 * of those that it does not have. */
bool pg_check_tablespaces(struct pg *pg);

/* --- configuration.c --- */
/* Refuses a copy with which a member that has lost its own files could not start. */
bool pg_check_configuration(struct pg *pg, const struct pg_source *source);
/* Are the host's files in the data folder, and none of another's? */
bool pg_has_own_files(struct pg *pg);
/* After pg_settle. intact: the host's files were left in place. */
bool pg_restore_configuration(struct pg *pg, const struct pg_source *source, bool intact,
                              bool from_backup);

/* --- rewind.c --- */
/* Of a stopped server, whose history leaves the source's at `fork` (which may be unknown). After a
 * failure it is whole again, unless pg_rewind has written. */
bool pg_rewind(struct pg *pg, struct pg_source *source, struct repl_position fork);
bool pg_rewind_is_open(struct pg *pg);

/* --- relay.c --- */
struct pg_relay {
    PGconn *conn; /* idle, and borrowed; afterwards it is only good for PQfinish */
    /* Is the tool to see this entry of the source's data folder? Called before its first write. */
    bool (*shows)(struct pg *pg, const char *path, void *ctx);
    void *ctx;
    uint64_t quiet_ms;       /* as for pg_run_long */
    int fd;                  /* these two by pg_relay_open */
    struct pg_path conninfo; /* for the tool */
};
/* False: this host gives no socket. That sets no error, since the tool can do without. */
bool pg_relay_open(struct pg_relay *relay);
/* Until the tool hangs up or ends, or the time is over. Closes what pg_relay_open made, also for a
 * tool that has not started. Errors go to the tool, so only its exit tells the result. */
void pg_relay_serve(struct pg *pg, const struct pg_relay *relay, struct pg_tool *tool);

/* --- rebuild.c --- */
/* Does the next rebuild start from the owner's backup? */
bool pg_wants_backup(struct pg *pg);
/* Both fill the work folders of a member that is marked as torn. */
bool pg_fetch_backup(struct pg *pg, const struct pg_source *source);
/* Sets `mark` before it deletes data. If the disk has the space, that is after the copy. */
bool pg_fetch_primary(struct pg *pg, const struct pg_source *source, const char *mark);
/* pg_basebackup's options for tablespaces are collected in `words`, and then appended to an argv
 * that ends with NULL. That points into `words`. */
#define PG_BASEBACKUP_WORDS (16 + GTM_NODE_TABLESPACES_MAX)
void pg_add_mapping(struct gtm_buf *words, const char *from, const char *to);
bool pg_append_mappings(struct pg *pg, const struct gtm_buf *words,
                        const char *argv[PG_BASEBACKUP_WORDS]);
/* After pg_settle: gives a backup the history that it is to follow. */
bool pg_aim_backup(struct pg *pg, const struct pg_source *source);
/* Was it restored from a backup, and has not streamed since? */
bool pg_is_from_backup(const struct pg *pg);
/* Notes pg->err as the reason why the next rebuild copies the primary. Returns false. */
bool pg_give_up_backup(struct pg *pg);
/* Shows the text as that finding for a day. */
bool pg_leave_note(struct pg *pg, enum repl_flaw kind, const char *text);
/* The member streams: its next rebuild may start from a backup again. */
void pg_note_stream(struct pg *pg);

/* --- catch_up.c --- */
/* The owner's restore_command; "" = none. A running server is asked, and its answer is saved. */
struct pg_path pg_archive_command(struct pg *pg);
/* Keeps the one that these settings name, for a member whose configuration has none. */
bool pg_learn_archive_command(struct pg *pg, const char *settings);
/* The timeline of the segment that begins at lsn. The segment in which a timeline ends is read from
 * its successor: the old file may go on with records that the group does not have. */
uint32_t pg_timeline_at(const struct pg *pg, const struct repl_history *history, uint32_t last,
                        uint64_t lsn);
/* By its size and first page: is that file the group's segment for this position? */
bool pg_is_segment(const struct pg *pg, const char *path, uint64_t lsn);
/* One segment from the archive into pg_wal. */
bool pg_fetch_segment(struct pg *pg, uint32_t timeline, uint64_t lsn);
/* Where backup_label in that folder says that recovery begins; unknown without one. */
struct repl_position pg_label_start(struct pg *pg, const char *folder);
/* Before the start of a copy. */
bool pg_drop_forked_wal(struct pg *pg, const struct pg_source *source);
/* Until a server that was started on a copy answers. It gets the WAL from from_lsn on that the
 * source no longer has. */
bool pg_await_copy(struct pg *pg, const struct pg_source *source, uint64_t from_lsn);

#endif
