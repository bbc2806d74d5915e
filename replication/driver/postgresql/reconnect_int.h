/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps a standby from a primary that has lost WAL, as one has that runs on from a snapshot. The
 * standby would report its own, higher position, which releases every commit that waits. So nothing
 * reconnects on the same timeline before the end of its WAL was compared with the primary's.
 *
 *     compare.c     that comparison, also for the WAL keeper and a log voter          any thread
 *     reconnect.c   holds the server's WAL receiver back until then          the driver's thread
 *
 * The receiver reads its password at each connection. The agent withholds it as soon as the
 * receiver streams, since a snapshot can take over faster than any poll. It gives the password back
 * when it is stopped, or starts without etcd. A change of the primary waits for no comparison.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_RECONNECT_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_RECONNECT_INT_H

#include "replication/driver/driver.h"
#include "replication/driver/postgresql/wal.h"

#include <libpq-fe.h>

struct pg;

/* --- compare.c --- */
/* The last WAL of a member. It has the times of commits, so no other history has the same. */
struct pg_wal_sample {
    struct repl_position start;
    size_t len; /* 0 = there is nothing to compare */
    char bytes[PG_WAL_PAGE_BYTES];
};
/* Reads the WAL before `end` from a file that has the WAL of first_lsn at first_offset. */
void pg_sample_file(int fd, uint64_t first_lsn, uint64_t first_offset, struct repl_position end,
                    struct pg_wal_sample *ret);
/* The same from the server's segments. Needs pg->data and pg->control.segment_bytes. */
void pg_sample_segment(const struct pg *pg, struct repl_position end, struct pg_wal_sample *ret);

enum pg_comparison {
    PG_NOT_COMPARED = 0, /* the connection is of no more use */
    PG_NO_CONFLICT,      /* it has the same, has recycled it, or is on another timeline */
    PG_WAL_LOST          /* it is a primary on that timeline, and has less or other WAL */
};
/* Asks on an idle replication connection, in up to three round trips, and confirms no WAL. Uses
 * only the waits of `pg`. */
enum pg_comparison pg_compare_wal(struct pg *pg, PGconn *conn, const struct pg_wal_sample *sample);

/* --- reconnect.c --- */
struct pg_reconnection {
    struct pg_compare_job *job; /* owned; NULL = no comparison runs */
    bool withheld;              /* by this driver */
    bool wal_lost;              /* says the last comparison */
    pid_t former_receiver;      /* it streamed before the password was given for the next one */
    uint64_t allowed_until_ms, due_ms, answered_ms;
};
/* `text` has the passfile's line for all connections. Appends those for the agent's own, and
 * withholds the first if the present file does. */
void pg_complete_passfile(struct pg *pg, struct gtm_buf *text);
/* Gives the receiver, and pg_basebackup, the password for long enough to begin a connection. */
void pg_allow_reconnection(struct pg *pg);
/* Withholds it until a comparison allows it. */
void pg_hold_reconnection(struct pg *pg);
/* Call at the end of each inspection. Sets db->upstream_lost_wal. Never waits. */
void pg_guard_reconnection(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
/* Gives it back, unless this agent or an earlier one has found that the primary has lost WAL. */
void pg_release_password(struct repl_driver *driver);
/* Waits for its thread. A driver that has inspected the member also releases the password. */
void pg_close_reconnection(struct pg *pg);

#endif
