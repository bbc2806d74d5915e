/* SPDX-License-Identifier: Apache-2.0
 *
 * Saves the lost rows (replication/driver/lost_files.h) of a member that has diverged. Errors and
 * threads are as in postgresql_int.h. The WAL names the places of the rows, and a server turns them
 * into text, so the work follows the size of the tail and every type is understood:
 *
 *     before the rewind   the sealed member shows the new versions of the rows
 *     after it            the member is a copy of the new primary, which has the old versions in
 *                         their places, unless it has changed them too
 *
 * A row that the tail has changed several times is given once, from its first to its last version.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_LOST_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_LOST_INT_H

#include "replication/driver/lost_files.h"
#include "replication/driver/postgresql/reader_int.h"

#define PG_LOST_CHANGES_MAX 10000000u

/* The member whose tail is read. */
struct pg_diverged {
    struct repl_position fork;
    struct repl_position end;    /* of its replay; zero if its server does not run */
    struct repl_history history; /* its own, of end.timeline */
    bool unacknowledged;         /* as in struct repl_lost_rows */
    /* Logs in to one of its databases as a superuser. */
    PGconn *(*connect)(struct pg *pg, const char *database);
};

/* --- lost_wal.c --- */
struct pg_lost_commit {
    uint32_t xid;
    int64_t at_ms;
};
/* One row, or a sequence, which has no places. */
struct pg_lost_change {
    struct pg_relation file;
    uint64_t old_place, new_place; /* pg_place; 0 for an insert, and for a delete */
    uint64_t lsn;                  /* of its last change */
    struct pg_lost_commit commit;  /* of that change */
};
struct pg_lost_changes {
    struct gtm_buf list; /* of struct pg_lost_change; the caller frees it */
    uint32_t fork_xid;   /* the new primary's transactions begin here; 0 = unknown */
};
/* Lists what the commits after the fork have changed, sorted by database and file, and then as they
 * must be replayed. It names in `writer` what it leaves out. After a failure the list is a part. */
bool pg_find_lost_changes(struct pg *pg, const struct pg_diverged *member,
                          struct repl_lost_writer *writer, struct pg_lost_changes *ret);

/* --- lost_tables.c --- */
/* Saves the rows in pg_tail_folder, unless that is done or was dismissed. If it fails, the member's
 * data must stay. */
bool pg_save_lost_rows(struct pg *pg, const struct pg_diverged *member);
/* Call when the member runs again after a rewind or rebuild, and has replayed up to `lsn`. Adds the
 * old versions to the rows that wait for them. Those that it cannot read stay unknown. */
void pg_complete_lost_rows(struct pg *pg, uint64_t lsn,
                           PGconn *(*connect)(struct pg *pg, const char *database));

#endif
