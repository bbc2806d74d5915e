/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby takes connections once it is consistent and knows all running transactions. If one had
 * over 64 subtransactions at its last checkpoint, only WAL from before or after that transaction
 * tells it those. Such a closed standby is started from an earlier checkpoint, or follows the
 * primary until it opens. Errors and threads as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_OPENING_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_OPENING_INT_H

#include "replication/driver/driver.h"

#include <sys/types.h>

struct pg;

#define PG_SEGMENT_DIGITS     24 /* of a WAL segment's name, in hexadecimal */
#define PG_SEGMENT_NAME_BYTES (PG_SEGMENT_DIGITS + 1)

/* What the samples of one start of the server have shown. */
struct pg_opening {
    pid_t postmaster;
    uint64_t began_ms, sampled_ms;
    char segment[PG_SEGMENT_NAME_BYTES];
    int upstream;                  /* by its settings */
    bool receives, sleeps, closed; /* it has a WAL receiver; replay sleeps; see above */
    unsigned idle_samples;         /* in a row, in which it had no upstream and replay slept */
    struct repl_position end;      /* of its WAL, once no earlier checkpoint was found to help */
};

/* Part of each inspection, before the server is queried. For a closed standby it sets db->closed,
 * closed_at, upstream and unreachable. */
void pg_inspect_opening(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
/* Carries out START_SEALED, SEAL or FOLLOW for a closed standby, which takes no SQL. */
bool pg_help_to_open(struct pg *pg, const struct repl_action *action);

/* For a stopped standby: makes its next start begin early enough to open before `open_lsn`, if its
 * WAL reaches back so far. */
bool pg_choose_checkpoint(struct pg *pg, uint64_t open_lsn);
/* Removes the files of prepared transactions that began after that checkpoint, which recovery takes
 * from the WAL. Call it before each start. */
bool pg_remove_future_prepared(struct pg *pg);

#endif
