/* SPDX-License-Identifier: Apache-2.0
 *
 * A delayed member (replication/core/undo/undo.h): its settings and restarts (delay.c), and the
 * search of the WAL that it has not replayed (search.c). A "stop" is a WAL position at which its
 * replay pauses. Errors, threads, the mark [S] and the names of actions are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_UNDO_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_UNDO_INT_H

#include "replication/driver/driver.h"
#include "replication/driver/postgresql/formats.h"

struct pg;

/* What the driver remembers of the present undo. */
struct pg_undo {
    struct repl_position kept; /* the stop after which its WAL was saved */
    uint64_t redo_lsn;         /* the latest restartpoint of this hold */
    struct repl_search_result found;
    struct gtm_buf damage; /* of the last search: a JSON object in each line */
};

/* --- delay.c --- */
/* Fills in db->delay. Each inspection calls it for a folder that is not empty, before the role is
 * known, and again for a STANDBY, after its status was read. */
bool pg_inspect_delay(struct pg *pg, struct repl_database *db, struct repl_findings *findings);
/* These three are the actions DELAY, REPLAY and KEEP_TAIL. */
bool pg_set_delay(struct pg *pg, const struct repl_delay_setting *setting);
bool pg_replay(struct pg *pg, const struct repl_action *action);
bool pg_keep_undone_tail(struct pg *pg, const struct repl_delay_setting *setting);
/* [S] Call before a promotion. *ret_stops: the server has paused at a stop, where to resume is to
 * promote; the barrier is then removed. Fails for a delayed server that is anywhere else. */
bool pg_may_end_delay(struct pg *pg, bool *ret_stops);
/* While a stop is set, a "barrier" makes every promotion fail: a socket in the place of the next
 * history file. This recognises one. */
bool pg_is_barrier(const char *path);
/* For a member that leaves gtm: lets it remove old WAL again, and removes the barrier unless a stop
 * is set, so that its owner can promote it. */
bool pg_release_delay(struct pg *pg);
/* Returns the Unix time of the last commit that the running server has replayed; 0 = unknown. */
int64_t pg_replayed_ms(struct pg *pg);
/* Returns the file of gtm's heartbeat table; zero if the server does not answer. */
struct pg_relation pg_heartbeat_table(struct pg *pg);

/* --- search.c --- */
/* SEARCH, into pg->undo.found. An error in reading the WAL is part of that answer, not a
 * failure. */
bool pg_search_wal(struct pg *pg, const struct repl_search *search);

#endif
