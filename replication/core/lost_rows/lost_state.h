/* SPDX-License-Identifier: Apache-2.0
 *
 * What the documents of group.h say about lost rows (lost_rows.h). They hold no row.
 */
#ifndef GTM_REPLICATION_CORE_LOST_ROWS_LOST_STATE_H
#define GTM_REPLICATION_CORE_LOST_ROWS_LOST_STATE_H

#include <stdint.h>

/* The summary of one set of lost rows: those of one rewind or rebuild. */
struct repl_lost_rows {
    int64_t kept_ms;     /* Unix time, which also identifies the set; 0 = there is none */
    uint64_t rows;       /* for Redis, commands */
    uint64_t omissions;  /* changes that are only named, because they cannot be given as rows */
    uint64_t log_end;    /* how far the member's log was read, in its driver's unit */
    uint32_t sets;       /* in a report: how many sets wait on this member, with this one */
    bool unexpected;     /* they were left by a failover whose plan had named no loss of writes */
    bool unacknowledged; /* the driver has proved that no client was told of their commit */
    bool incomplete;     /* some could not be read, so the member keeps its data */
    bool dismissed;      /* an incomplete set was given up, and the member may rejoin */
    char tables[160];    /* "orders, items" */
    char folder[256];    /* on the member's host */
};

/* An operator's request that a member's agent delete one set. */
struct repl_dismissal {
    uint32_t members;
    int64_t kept_ms;
};

#endif
