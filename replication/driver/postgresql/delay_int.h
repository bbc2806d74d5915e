/* SPDX-License-Identifier: Apache-2.0
 *
 * What an undo has left to do after its promotion (delay.c). Threads are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_DELAY_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_DELAY_INT_H

struct pg;

/* On a primary, rolls back the prepared transaction that an undo has stopped before, if any. After
 * a failure the rollback stays pending, and each inspection reports that. */
void pg_roll_back_prepared(struct pg *pg);

#endif
