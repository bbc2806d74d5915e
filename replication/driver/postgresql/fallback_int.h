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

/* Moves a standby's pg->session to template1 while postgres is unusable, and back afterwards. On a
 * primary it repairs that database. Call it when the status could not be read, and while the
 * session is in template1. A failure changes only pg->err. */
void pg_choose_database(struct pg *pg);
/* In session.c. Opens a superuser's session with the local server, for PQfinish. NULL: pg->err. */
PGconn *pg_log_in(struct pg *pg, const char *database);

#endif
