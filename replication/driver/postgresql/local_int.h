/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps gtm's settings and a primary's standby.signal out of backups (local.c, local_links.c). Both
 * files lie in PG_LOCAL_FOLDER, which backup tools skip. A snapshot takes that folder along, so the
 * server reaches them only by relative links that lead through the agent's state folder:
 *
 *     postgresql.auto.conf    includes global/pgsql_tmp/gtm.conf
 *     .../gtm.conf         -> STATE/local/settings
 *     standby.signal       -> STATE/local/standby.signal
 *     STATE/local          -> DATA/global/pgsql_tmp
 *
 * Losing the state folder loses only a link, which the next inspection makes again. Where it cannot
 * be made, both go into the data folder's ordinary files: the protection comes before the backups.
 *
 * Threads and errors are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_LOCAL_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_LOCAL_INT_H

#include "replication/driver/postgresql/postgresql_int.h"

/* --- local.c --- */
/* Returns postgresql.auto.conf with gtm's settings in place of their include line, for gtm_free. */
char *pg_read_settings(struct pg *pg);
/* Whether gtm has a line for that setting. False also if the files cannot be read. */
bool pg_gtm_sets(struct pg *pg, const char *name);
/* As pg_write_settings, but changes the ordinary lines of postgresql.auto.conf, which backups
 * take. */
bool pg_write_owners_settings(struct pg *pg, const struct pg_setting *settings);
/* Makes PG_LIBRARY_INCLUDE_LINE the last of those ordinary lines. */
bool pg_include_library(struct pg *pg);
/* Whether postgresql.auto.conf has rested for a moment, so that no ALTER SYSTEM is likely to come
 * between. A write that can wait should wait for this. */
bool pg_auto_conf_is_quiet(const struct pg *pg);
/* Saves gtm's settings in the state folder. A member that is torn gets them back from there. */
bool pg_save_settings(struct pg *pg);
/* Call at the end of an inspection: makes lost links again, and moves out what ALTER SYSTEM or an
 * older agent has put into postgresql.auto.conf. A failure becomes a defect. */
void pg_repair_settings(struct pg *pg, const struct repl_database *db,
                        struct repl_findings *findings);
/* For a server that leaves gtm: moves the settings into postgresql.auto.conf and removes the links,
 * so that the server needs nothing in the state folder. */
bool pg_inline_settings(struct pg *pg);

/* --- restart_standby.c --- */
/* Turns an older agent's standby-on-restart signal into a link, and repairs a dangling link. */
bool pg_repair_signal_link(struct pg *pg, const struct repl_database *db);

/* --- local_links.c --- */
/* Whether the server would find gtm's settings. */
bool pg_is_linked(const struct pg *pg);
/* Asks a running server, once, whether it can follow the links too: a sandbox or SELinux may hide
 * the state folder from it. If it cannot, nothing counts as linked for as long as it runs. */
void pg_check_links(struct pg *pg);
/* Whether the server could not follow the links when it, or an earlier run of it, was last
 * asked. */
bool pg_links_are_hidden(const struct pg *pg);
bool pg_signal_is_link(const struct pg *pg);
bool pg_make_local_folder(struct pg *pg); /* PG_LOCAL_FOLDER, unless it is there. */
/* Makes PG_LOCAL_FOLDER, and the links to gtm's settings. */
bool pg_make_links(struct pg *pg);
/* Removes those links and gtm's settings file. */
bool pg_remove_links(struct pg *pg);
/* Replaces standby.signal in one step: by a link to a file with that text, or else by such a
 * file. */
bool pg_write_linked_signal(struct pg *pg, const char *text);
/* Turns a linked standby.signal into an ordinary file in one step, also on a full disk. */
bool pg_make_signal_plain(struct pg *pg);
/* Removes standby.signal, and the file that it links to. */
bool pg_remove_signal(struct pg *pg);

#endif
