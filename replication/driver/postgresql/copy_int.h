/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of PostgreSQL's copies share. As postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_COPY_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_COPY_INT_H

#include "replication/driver/copy_driver.h"
#include "replication/driver/postgresql/postgresql_int.h"

/* --- copy_walls.c --- */
/* Makes pg->walls for a server that lives in that folder. *ret_files: they hold for files, too. */
bool pg_raise_walls(struct pg *pg, const char *folder, bool *ret_files);
void pg_drop_walls(struct pg *pg);
bool pg_can_wall_files(void);

/* --- copy_checks.c --- */
/* Of the promoted copy. False: it could not be asked at all. */
bool pg_ask_copy(struct pg *pg, const struct repl_copy_order *order, struct repl_copy *copy);

#endif
