/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the WAL along the group's history. After a restart or a change of the
 * primary, PostgreSQL receives nothing until it has replayed all that it has, which takes as long
 * as the delay. So the reader goes on in the primary's WAL. Errors and threads as in
 * postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_READER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_READER_INT_H

#include "replication/driver/postgresql/postgresql_int.h"
#include "replication/driver/postgresql/records.h"

/* Returns the timeline that holds `lsn` in the group's history, as pg->call has that. */
uint32_t pg_group_timeline(const struct pg *pg, uint64_t lsn);

/* Visits the records from *lsn on until `visit` returns false, and leaves *lsn after the last one.
 * Fails if the WAL ends earlier than that, and earlier than the primary's did when it was asked. A
 * record is valid only during its visit. */
bool pg_visit_wal(struct pg *pg, uint64_t *lsn,
                  bool (*visit)(void *ctx, const struct pg_wal_record *record), void *ctx);

/* Moves *lsn back to before the beginning of transaction *xid. If the member's WAL does not reach
 * so far, *xid becomes the first transaction that is sure to be whole from there. */
bool pg_find_beginning(struct pg *pg, uint64_t *lsn, uint32_t *xid);

/* A checkpoint record, from which a start can recover. */
struct pg_checkpoint {
    uint64_t lsn, redo_lsn;
    uint32_t timeline;
    uint32_t next_xid; /* 0 for the restartpoint */
};
/* Finds the latest checkpoint from which the server opens for readers before `stop_lsn`
 * (opening_int.h). That is its restartpoint, unless the WAL shows otherwise. *ret is zero if there
 * is none. */
bool pg_find_opening(struct pg *pg, uint64_t stop_lsn, struct pg_checkpoint *ret);

#endif
