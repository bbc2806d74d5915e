/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the PostgreSQL features in use that a failover or switchover may lose or break: on the
 * server (features.c) and in each database (databases.c). Also keeps failover slots working
 * (slots_sync.c). Errors, threads and the mark [S] are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_FEATURES_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_FEATURES_INT_H

#include "replication/driver/driver.h"

#include <libpq-fe.h>

struct pg;

/* The spellings of on, and the one value of synchronous_commit above it. */
#define PG_COMMIT_ON "('on', 'true', 'yes', '1', 't', 'y', 'remote_apply')"

/* The slots through which members stream while failover slots are synchronised. PG_SYNC_SLOT is a
 * condition on pg_replication_slots. */
#define PG_SYNC_PREFIX "gtm_sync_"
#define PG_SYNC_SLOT   "(slot_type = 'physical' AND slot_name ~ '^" PG_SYNC_PREFIX ".*_[0-9a-f]{8}$')"

/* One pass over all databases after another, with one short session at a time. */
struct pg_scan {
    PGconn *conn; /* owned */
    PostgresPollingStatusType step;
    bool query_sent, passed; /* its query is sent; a whole pass has ended */
    uint32_t database;       /* the oid of the one that was begun last */
    uint32_t retried; /* the oid of one that gets its second try before it counts as damaged */
    unsigned count, left;
    char name[REPL_NAME_BYTES];
    uint64_t first_ms, began_ms, due_ms;
    struct repl_defects found, last; /* in this pass, and in the one before */
};

/* The last results, which are reported until the next check. */
struct pg_features {
    pid_t checked_pid; /* the postmaster that the results are about */
    uint64_t checked_ms, synced_ms;
    bool as_primary; /* at checked_ms */
    struct repl_defects defects, sync_defects;
    bool offers_slots;  /* it has a PG_SYNC_SLOT for each member that could be the primary */
    int waiting_worker; /* the pid of a slot sync worker that waited for an answer last time */
    struct pg_scan scan;
};

/* [S] Part of each inspection: runs the checks that are due, and adds all results to `defects`. A
 * failure becomes a defect. */
void pg_inspect_features(struct pg *pg, const struct repl_database *db,
                         struct repl_defects *defects);
/* Adds a defect for each row with the columns `kind` (its name) and `detail`. `rows` may be
 * NULL. */
void pg_add_defects(struct repl_defects *defects, const PGresult *rows);

/* Continues the scan for a moment, and adds what is known so far. Needs an open pg->session. */
void pg_scan_databases(struct pg *pg, struct repl_defects *defects);
/* Whether the first pass began so recently that a dry run should wait for its end. */
bool pg_scan_is_young(const struct pg *pg);
/* Ends the scan's session, which would hold up DROP DATABASE. That database is checked again. */
void pg_pause_scan(struct pg *pg);

/* [S] Brings the slots and settings that failover slots need up to date. Does nothing before
 * version 17, or in a dry run. */
bool pg_sync_slots(struct pg *pg, const struct repl_database *db);
/* Writes the name of this member's slot at `upstream`. Leaves `slot` as it is if there is none. */
void pg_offered_slot(const struct pg *pg, int upstream, char slot[REPL_NAME_BYTES]);
#define PG_SYNC_SETTING "sync_replication_slots"
/* Call before following a new primary. The slot sync worker would fail there at once, since that
 * one is not promoted yet or its copy of a slot is older, and PostgreSQL would try again only after
 * 10 s. So this turns PG_SYNC_SETTING off, until pg_sync_slots restores it a moment later. */
bool pg_pause_slot_sync(struct pg *pg);
/* Ends that worker. Call before a promotion, which waits for it while it waits for a lost
 * primary. */
void pg_end_slot_sync(const struct pg *pg);

#endif
