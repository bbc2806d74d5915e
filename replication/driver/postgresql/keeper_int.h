/* SPDX-License-Identifier: Apache-2.0
 *
 * The WAL keeper of the PostgreSQL driver; replication/core/keeper.h says why it is safe.
 *
 *     keeper.c        what a look finds of it, and its two actions       the driver's thread
 *     keeper_line.c   a connection to another member, and its stream     a thread for each
 *     keeper_file.c   its file, and how the server gets what is in it    the driver's thread
 *
 * The file lies in pg_wal, so that it shares the disk, the snapshots and the end of the WAL that it
 * continues. The server does not read it: two writers of one segment would race when the server
 * recycles it. Functions fail as those of postgresql_int.h do.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_KEEPER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_KEEPER_INT_H

#include "replication/driver/postgresql/postgresql_int.h"
#include "replication/driver/postgresql/wal.h"

#include <pthread.h>

/* The beginning of the file. WAL follows, from start_lsn on, without a gap. It counts only if it
 * goes beyond fork_lsn, since no earlier commit waits for it. */
struct pg_kept {
    char magic[8];
    uint32_t parent, timeline; /* before and after fork_lsn; they may be the same */
    uint64_t start_lsn, fork_lsn;
};

static inline struct pg_wal pg_kept_reader(const struct pg_kept *kept, uint32_t segment_bytes,
                                           uint64_t lsn)
{
    struct pg_wal wal = pg_wal_begin(segment_bytes, lsn, false);
    wal.fork_lsn = kept->parent != kept->timeline ? kept->fork_lsn : 0;
    return wal;
}

/* A line streams WAL from another member, or carries a sponsor's word to its heir. */
enum pg_line_kind { PG_STREAM, PG_HERALD };
#define PG_LINES_MAX (PG_KEEPERS_MAX + 2)

struct pg_line;
struct pg_keeper {
    /* A line writes and acknowledges only under the lock, and only while `order` is the one that it
     * began with. So the keeper has ended once the driver has changed that. */
    pthread_mutex_t lock;
    unsigned order;
    char source[REPL_NAME_BYTES]; /* "" = it does not run */
    int fd;                       /* -1 = there is no file */
    struct pg_kept kept;
    _Atomic uint64_t end_lsn; /* of the last whole record that is on disk */

    /* The driver's alone. */
    struct pg_line *lines[PG_LINES_MAX];
    uint64_t seen_lsn; /* end_lsn at the last look */
};

/* --- keeper_line.c --- */
/* Keeps a line to that member, or makes one. It lives until pg_end_lines; NULL is a failure. */
struct pg_line *pg_want_line(struct pg *pg, int member, enum pg_line_kind kind);
/* Until its first login has succeeded or failed, or the time is over. line may be NULL. */
void pg_await_line(struct pg *pg, const struct pg_line *line);
/* Gives a herald's session that name, as soon as it is logged in. line may be NULL. */
void pg_name_line(struct pg_line *line, const char *name);
/* The order has changed. */
void pg_wake_lines(const struct pg_keeper *keeper);
/* Ends those that nobody has wanted for a while. With `all` it ends all, and waits for them. */
void pg_end_lines(struct pg_keeper *keeper, bool all);

/* --- keeper_file.c. All but the first need a keeper that does not run. --- */
/* Has somebody removed the file that is open, as a restore or a rebuild does? */
bool pg_kept_is_gone(const struct pg_keeper *keeper);
/* Opens the file that an earlier agent has left, if there is one, and finds its end. */
bool pg_load_kept(struct pg *pg);
bool pg_create_kept(struct pg *pg, const struct repl_action *action);
/* Writes it into the segments of a standby that is still, by the last status. */
bool pg_deliver_kept(struct pg *pg);
/* The end of the last whole record in the server's own segments that lies before `limit_lsn`.
 * from: the end of an earlier one. Unknown if the segments do not say. */
struct repl_position pg_end_of_wal(struct pg *pg, struct repl_position from, uint64_t limit_lsn);
/* The end of the checkpoint that a clean stop has written; may be unknown. */
struct repl_position pg_end_of_checkpoint(struct pg *pg);

#endif
