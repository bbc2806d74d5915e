/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the transactions in PostgreSQL's WAL that drop or change something, or change many rows. It
 * collects the events of each open transaction, and assesses them at the commit (damage.h). These
 * "suspects" are what an undo offers to go back before. The "target" is the transaction that the
 * search names by ID or time. Errors and threads are as in catalog.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_SUSPECTS_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_SUSPECTS_H

#include "replication/driver/postgresql/damage.h"

#define PG_GID_BYTES  200
#define PG_EVENTS_MAX (4u << 20) /* of all open transactions; more count as a lack of memory */

/* A prepared transaction that was open at the target's stop, and has ended since. */
struct pg_revived {
    char gid[PG_GID_BYTES];
    bool committed;
    uint64_t prepared_lsn, ended_lsn;
};

/* A search. Zero it, and set the fields up to `ctx` and catalog.version. The results are in `last`,
 * `target` and `revived` until pg_suspects_fini. */
struct pg_suspects {
    struct pg_relation heartbeat;
    struct repl_search search;
    uint64_t replayed_lsn; /* earlier commits are in the member's catalogs, and are no suspects */
    uint32_t whole_xid;    /* an earlier transaction may have begun before the first record; or 0 */
    /* Adds the rows of a database to `catalog`, when its first record is read. False: it failed. */
    bool (*load)(void *ctx, uint32_t database);
    void *ctx;

    struct pg_catalog catalog;
    bool unreadable; /* pg_restore_page has failed */
    int64_t until_ms;
    uint64_t commits, count;                   /* without heartbeats; of all suspects */
    struct pg_suspect last[REPL_SUSPECTS_MAX]; /* suspect n is at n % REPL_SUSPECTS_MAX */
    struct pg_suspect target;
    struct gtm_buf revived; /* of struct pg_revived */
    char gid[PG_GID_BYTES]; /* of the target, if an undo rolls it back */

    /* The stop before DROP DATABASE is known only at its commit, so these endings wait for that. */
    struct gtm_buf ended; /* of struct pg_revived that were prepared before invalid_lsn */
    uint64_t invalid_lsn; /* where a database last became invalid */

    struct gtm_map *open, *writes, *databases;
    size_t events;
    struct gtm_buf closing; /* pointers to the events of the transaction that ends */
    bool past_replay;       /* a commit after replayed_lsn was read */
    /* The first lock, and the first database that became invalid, since the last counted commit. */
    struct pg_moment locked, invalidated;
};

/* Takes the next record, in WAL order. Returns false if the search cannot go on, because of
 * catalog.failed or `unreadable`. */
bool pg_suspects_add_record(struct pg_suspects *all, const struct pg_wal_record *record);
void pg_suspects_fini(struct pg_suspects *all);

#endif
