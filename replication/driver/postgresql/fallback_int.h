/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent's database, postgres, may be dropped, renamed or closed, or a lost primary may have
 * left one of its catalogs locked. A standby's session is then in template1, which is enough for a
 * failover. A primary gets its database back instead, because a session in template1 would make
 * CREATE DATABASE fail. Threads as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_FALLBACK_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_FALLBACK_INT_H

#include "replication/driver/postgresql/postgresql_int.h"

/* Moves pg->session to template1, or ends it there, as is due. A failure changes only pg->err. */
void pg_choose_database(struct pg *pg);
/* In session.c. A superuser's session with the running server, for PQfinish; NULL sets pg->err. */
PGconn *pg_log_in(struct pg *pg, const char *database);

#endif
