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
 *     unstage   the database is renamed out of the work folders
 *
 * Whatever else lies in those folders is the host's, and stays where it is. Every step can be
 * repeated after a crash.
 *
 * The member must not be the primary, and its folder must be empty or hold this database. The
 * source must answer as the primary of the present timeline, both before and after the member has
 * stopped. WAL that the source lacks is saved first. A rewind also needs checksums or
 * wal_log_hints, and a server that would not start as a primary. Old data is deleted only while no
 * server runs on it. Functions that move or delete the database need a mark of pg_set_torn_as.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_REJOIN_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_REJOIN_INT_H

#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/postgresql_int.h"

#define PG_WORK "gtm.work"

/* What the file `torn` in the state folder says while pg_torn() is PG_COPYING. */
#define PG_MARK_MIXED     "copying\n" /* the host's files are missing, or may be the source's */
#define PG_MARK_WORKING   "working\n" /* the host's files are intact */
#define PG_MARK_UNTOUCHED "untouched" /* so may the database be: see rewind.c */
#define PG_MARK_BESIDE    PG_MARK_UNTOUCHED " copy\n" /* it is, and a new copy is made beside it */

/* The primary that is copied from, as it last answered. Set `member` and `timeline` first. */
struct pg_source {
    int member;
    char conninfo[PG_VALUE_BYTES];
    uint32_t timeline;
    bool keeps_data; /* as in struct repl_action */
    struct repl_history history;
    struct pg_relation heartbeat;
    PGconn *conn; /* one login serves all queries, and pg_rewind */
    PGresult
        *facts; /* source_sql of rejoin.c; it has a row for each tablespace, and at least one */
};

/* Returns the keys for rewinds and rebuilds from the agent's file; never NULL. */
const struct gtm_node_rejoin *pg_rejoin_config(const struct pg *pg);

/* --- rejoin.c --- */
/* Renews the source's facts, logging in if it must. Fails unless that is the group's primary on
 * source->timeline. The caller ends with pg_close_source and PQclear(source->facts). */
bool pg_query_source(struct pg *pg, struct pg_source *source);
void pg_close_source(struct pg_source *source);
/* An on_line for pg_rewind and pg_basebackup, with the driver as its context. */
void pg_on_progress(void *pg, const char *line);
/* Fails if no rebuild could work: for a mount point, the state folder's place, or missing
 * programs. */
bool pg_may_rebuild(struct pg *pg);

/* --- layout.c --- */
/* Whose an entry at the top of a data folder is. */
enum pg_entry {
    PG_ENTRY_HOST = 0, /* configuration, keys, logs, and all that is not known */
    PG_ENTRY_DATABASE, /* comes from the source */
    PG_ENTRY_STALE,    /* is of the database that was there before */
    PG_ENTRY_FIXED     /* is neither moved, saved nor copied */
};
enum pg_entry pg_entry_kind(const char *name);
bool pg_is_folder(const char *path); /* a link is none */
bool pg_is_mount(const char *path);
/* A crash in pg_put_link may leave the new link beside `to`, with this suffix. */
#define PG_NEW_LINK ".gtm-new"
/* These two rename a file and make a symbolic link. Both replace what is at `to`. */
bool pg_move(struct pg *pg, const char *from, const char *to);
bool pg_put_link(struct pg *pg, const char *target, const char *to);
/* Returns the text of a symbolic link, or "" if it is none. */
struct pg_path pg_link_target(const char *path);
/* Returns a folder of the database that is a mount point, and so cannot be renamed; or "". */
struct pg_path pg_mounted_part(struct pg *pg);
/* Renames the database into a new work folder. pg_stage_volumes does so for WAL and tablespaces. */
bool pg_stage(struct pg *pg);
/* What to delete: the member's database, what the work folders hold, or both. */
enum pg_files { PG_OLD_FILES = 1, PG_WORK_FILES = 2, PG_ALL_FILES = 3 };
/* These two include the WAL and the tablespaces. pg_unstage leaves the work folder, with the
 * source's other files. */
bool pg_discard(struct pg *pg, enum pg_files which);
bool pg_unstage(struct pg *pg);
/* Removes the entries of kind PG_ENTRY_STALE. Call after pg_unstage. */
bool pg_drop_stale_files(struct pg *pg);
/* Flushes the file systems of the data, the WAL and all tablespaces. */
bool pg_sync_volumes(struct pg *pg);

/* --- copy.c --- */
/* Adds the size of the database with its tablespaces, but without its WAL. */
bool pg_add_data_bytes(struct pg *pg, uint64_t *bytes);
/* For pg_each_file: adds the size of a file or folder to the uint64_t at ctx. */
bool pg_add_size(struct pg *pg, const char *path, const char *name, void *ctx);

/* --- volumes.c --- */
/* Whether PostgreSQL creates an entry of that name in the WAL folder. */
bool pg_is_wal(const char *name);
/* Remembers where the WAL and the tablespaces are, for the day when the folder is found empty. */
bool pg_remember_volumes(struct pg *pg);
/* Decides where the WAL and the tablespaces go, and refuses a place with files that are not this
 * member's. Call it before the functions below, which touch no other tablespace. */
bool pg_claim_volumes(struct pg *pg, const struct pg_source *source);
/* Forgets those decisions, and deletes no data. */
bool pg_release_volumes(struct pg *pg);
/* These return the work folder of a claimed tablespace ("" for any other), and that of the WAL. */
struct pg_path pg_tablespace_work(struct pg *pg, const char *oid);
struct pg_path pg_wal_work(const struct pg *pg);
/* The volumes' part of each step. Call the first after pg_stage; pg_discard and pg_unstage call the
 * others. */
bool pg_stage_volumes(struct pg *pg);
bool pg_discard_wal(struct pg *pg, enum pg_files which);
bool pg_discard_tablespaces(struct pg *pg, enum pg_files which);
bool pg_unstage_volumes(struct pg *pg);
/* For a backup in the work folder: fails unless its tablespaces are where they were claimed.
 * Removes the files of those that it does not have. */
bool pg_check_tablespaces(struct pg *pg);

/* --- configuration.c --- */
/* Refuses a copy with which a member that has lost its own files could not start. */
bool pg_check_configuration(struct pg *pg, const struct pg_source *source);
/* Whether the host's files are in the data folder, and none of another host's. */
bool pg_has_own_files(struct pg *pg);
/* Call after pg_unstage: puts the host's files back from the saved copy, or else takes the source's
 * without secrets. `intact` says that the host's files were left in place. */
bool pg_restore_configuration(struct pg *pg, const struct pg_source *source, bool intact,
                              bool from_backup);

/* --- rewind.c --- */
/* Runs pg_rewind on a stopped server, whose history leaves the source's at `fork` (may be zero).
 * After a failure the member is whole again, unless the tool has written. */
bool pg_rewind(struct pg *pg, struct pg_source *source, struct repl_position fork);
/* Whether the mark is PG_MARK_UNTOUCHED, so that pg_close_rewind has something to end. */
bool pg_rewind_is_open(struct pg *pg);

/* --- relay.c: pg_rewind reaches its source through the agent, which hides needless files --- */
/* Set the fields up to quiet_ms, call pg_relay_open, start the tool, and call pg_relay_serve. */
struct pg_relay {
    PGconn *conn; /* idle, and borrowed; afterwards it is only good for PQfinish */
    /* Is the tool to see this entry of the source's data folder? Called before its first write. */
    bool (*is_visible)(struct pg *pg, const char *path, void *ctx);
    void *ctx;
    uint64_t quiet_ms;       /* as for pg_tool_run */
    int fd;                  /* these two by pg_relay_open */
    struct pg_path conninfo; /* for the tool */
};
/* Opens the socket. If that fails it sets no error, since the tool can do without a relay. */
bool pg_relay_open(struct pg_relay *relay);
/* Serves the tool until it hangs up or ends, or the time is over. Closes what pg_relay_open made,
 * also for a tool that has not started. Errors go to the tool, so only its exit tells the
 * result. */
void pg_relay_serve(struct pg *pg, const struct pg_relay *relay, struct pg_tool *tool);

/* --- rebuild.c --- */
/* Whether this rebuild starts from the owner's backup. If the last one did and the member has not
 * streamed since, this gives the backup up. */
bool pg_wants_backup(struct pg *pg);
/* Fills the work folders from the owner's backup. The member must be marked as torn. */
bool pg_fetch_backup(struct pg *pg, const struct pg_source *source);
/* Whether the disks would hold a new copy beside the old data; true if the size is unknown. */
bool pg_has_space_for_both(struct pg *pg);
/* Fills them by pg_basebackup. Sets the torn mark `mark` before it deletes data. If the disk has
 * the space, that is after the copy. */
bool pg_fetch_primary(struct pg *pg, const struct pg_source *source, const char *mark);
#define PG_BASEBACKUP_ARGS (16 + GTM_NODE_TABLESPACES_MAX)
/* The first collects pg_basebackup's options for tablespaces in `args`. The second appends them to
 * an argv that ends with NULL, which then points into `args`. */
void pg_add_mapping(struct gtm_buf *args, const char *from, const char *to);
bool pg_append_mappings(struct pg *pg, const struct gtm_buf *args,
                        const char *argv[PG_BASEBACKUP_ARGS]);
/* Call after pg_unstage: gives a backup the history that it is to follow. */
bool pg_set_backup_history(struct pg *pg, const struct pg_source *source);
/* Whether the member was restored from a backup, and has not streamed since. */
bool pg_is_from_backup(const struct pg *pg);
/* Notes pg->err as the reason why the next rebuild copies the primary. Returns false. */
bool pg_give_up_backup(struct pg *pg);
/* Saves the text, which pg_check_rejoin reports as a defect of that kind for a day. */
bool pg_save_defect_note(struct pg *pg, enum repl_defect kind, const char *text);
/* Call when the member streams: its next rebuild may start from a backup again. */
void pg_note_stream(struct pg *pg);

/* --- catch_up.c --- */
/* Returns the owner's restore_command; "" if there is none, or it is too long to be run whole. A
 * running server is asked, and its answer is saved. */
struct pg_path pg_restore_command(struct pg *pg);
/* Saves the one in that text of settings, for a member whose configuration has none. */
bool pg_learn_restore_command(struct pg *pg, const char *settings);
/* Returns the timeline of the segment that begins at `lsn`; `last` is the one after `history`. The
 * segment in which a timeline ends is read from its successor: the old file may go on with records
 * that the group does not have. */
uint32_t pg_timeline_at(const struct pg *pg, const struct repl_history *history, uint32_t last,
                        uint64_t lsn);
/* Whether `at` lies on `history`, or on the timeline `last` that follows it. */
bool pg_is_on_history(const struct repl_history *history, uint32_t last, struct repl_position at);
/* Whether that history file ends with the same fork as the first `count` entries of `history`. */
bool pg_history_file_matches(struct pg *pg, const char *path, const struct repl_history *history,
                             unsigned count);
/* Whether that file, by its size and first page, is the group's segment that begins at `lsn`. */
bool pg_is_segment(const struct pg *pg, const char *path, uint64_t lsn);
/* Fetches the segment that begins at `lsn` from the archive into pg_wal. */
bool pg_fetch_segment(struct pg *pg, uint32_t timeline, uint64_t lsn);
/* Returns where backup_label in that folder says that recovery begins; zero without one. */
struct repl_position pg_label_start(struct pg *pg, const char *folder);
/* Call before a copy is started: removes segments from which it would replay past a fork. */
bool pg_drop_forked_wal(struct pg *pg, const struct pg_source *source);
/* Waits until a server that was started on a copy answers. Meanwhile it fetches from the archive
 * the WAL from from_lsn on that the source no longer has. */
bool pg_await_copy(struct pg *pg, const struct pg_source *source, uint64_t from_lsn);

#endif
