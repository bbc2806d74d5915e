/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps unlogged tables, indexes and sequences through a clean restart of the primary (unlogged.c).
 *
 * A start as a standby, which standby-on-restart forces, deletes their files. Before it changes
 * anything, though, the server runs its restore_command. So a primary's restore_command is a script
 * that fetches nothing. After a clean stop it makes hard links to those files, and then copies
 * pg_control. No agent has to run for that. If the server has only been a standby without new WAL
 * since, START_PRIMARY puts the files and pg_control back, and the server starts as after the stop.
 *
 * Until the agent has found such a table, a second setting hides the script from the server that
 * runs: it includes an empty restore_command by a path in /proc, which ends with that server. It
 * does not stay, because ALTER SYSTEM copies that empty value, which only an agent can repair.
 *
 * Threads, errors and the mark [S] are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_UNLOGGED_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_UNLOGGED_INT_H

#include "replication/driver/postgresql/postgresql_int.h"

/* [S] For a primary: writes the script and its settings. `conf` is from pg_read_settings. */
bool pg_set_unlogged_hook(struct pg *pg, const char *conf);
/* Empties the restore_command if it is the script. Any other write of that setting does so too. */
bool pg_remove_unlogged_hook(struct pg *pg);

/* Runs the script for a stopped server, whose next start may have no restore_command. */
bool pg_keep_unlogged(struct pg *pg);
/* For a stopped server: puts back what was kept, unless that is stale. Updates pg->control. It may
 * be repeated after a failure or a crash. */
bool pg_restore_unlogged(struct pg *pg);
/* Removes what was kept. Call it once the server has run as a primary, or follows another. */
bool pg_discard_unlogged(struct pg *pg);

#endif
