/* SPDX-License-Identifier: Apache-2.0
 *
 * MySQL and MariaDB, where they differ from the PostgreSQL of database.c. A standby's log is what
 * it has applied (`replayed`), continued by its relay log. A server that runs read-only is a
 * STANDBY to the world, whatever its driver calls it. M1 to M5 are the rules of
 * replication/driver/mysql/mysql_int.h.
 */
#ifndef GTM_TESTS_SIM_GROUPS_MYSQL_H
#define GTM_TESTS_SIM_GROUPS_MYSQL_H

#include "tests/sim/groups/world.h"

/* What only these servers suffer. They are no `enum fault`, whose size decides every seed. */
enum mishap {
    /* The doors: each acknowledges commits that no voter has. */
    KILLED_COMMIT = 0,
    SWITCHED_OFF,
    UNLISTED_REPLICA,
    SHUTDOWN,
    DOORS,
    RELAY_LOG_DROPPED = DOORS,
    ERRANT_WRITE,
    MISHAPS
};
/* What the schedules must reach besides those. */
enum sight { TRUNCATED = MISHAPS, WENT_AHEAD, LOCKED_OUT, LOSS_NAMED, SIGHTS };

/* mysql.c: the server. Each function is only for a world with sim.mysql. */
void mysql_begin(int m); /* also for a folder that was emptied */
void mysql_starts(int m);
void mysql_ends(int m);
void mysql_opens_by_hand(int m);
bool mysql_applies(int m);
bool mysql_confirms(int m);
bool mysql_admits(int m, int source);
bool mysql_drops_relay_log(int m); /* false: there is nothing to drop */
bool mysql_writes_errant(int m);
uint32_t mysql_errant_at(int m); /* 0 = it is not errant */
bool mysql_has_forgotten(int m); /* and its driver says so at the next look */

/* mysql_look.c, mysql.c: the driver, but for a rebuild. */
void mysql_look(int m, struct repl_database *ret);
const char *mysql_act_begins(int m, const struct repl_action *action, uint32_t *ret_ms);
const char *mysql_act_ends(int m, const struct repl_action *action);

/* mysql_doors.c */
extern const char *const mysql_words[SIGHTS];
void doors_begin(int m);
void doors_close(int m, enum mishap door);
bool doors_are_open(int m, enum mishap door);
void doors_let_through(int m); /* after the quorum has acknowledged what it can */
int doors_last_killed(int m);  /* the length of the log with that commit */
void doors_look(int m, const struct repl_database *db);
void doors_forget_findings(int m);
void doors_add_findings(int m, const struct repl_database *db, struct repl_findings *findings);
bool doors_are_named(enum mishap door, const char *loses, bool loses_writes);
bool mishap(enum mishap kind, int m); /* false: it cannot happen there now */
bool mishap_by_chance(void);
void check_doors(void); /* often */
void check_mysql_resolve(const struct repl_change *change);
void check_mysql_commit(const struct repl_own *was);

/* coverage.c */
void cover_mysql(int mishap_or_sight);

/* scenarios_mysql.c */
void schedule_mysql(void);
extern const struct scenario mysql_scenarios[];
extern const int mysql_scenarios_count;

#endif
