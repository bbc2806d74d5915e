/* SPDX-License-Identifier: Apache-2.0
 *
 * A delayed member (replication/core/undo/undo.h): its played server and driver, and the
 * invariants.
 */
#ifndef GTM_TESTS_SIM_GROUPS_DELAY_H
#define GTM_TESTS_SIM_GROUPS_DELAY_H

#include "replication/core/undo/undo.h"
#include "tests/sim/groups/world.h"

/* delay.c. Each does nothing for a member that has no delay. */
void delay_begin(int m);
void delay_give(int m, uint32_t ms, uint32_t min_ms);
void delay_allow(uint64_t lsn); /* on its host */
void delay_heal(void);          /* the delay is taken away, so that the group can become whole */
bool delay_was_given(int m);
void delay_started(int m);
int delay_limit(int m); /* so many records may be replayed now */
void delay_promotes(int m);
void delay_look(int m, struct repl_database *ret);
void delay_add_found(int m, struct repl_findings *findings);
const char *delay_act(int m, const struct repl_action *action);
void delay_watch(int m); /* its data may have changed */
void delay_check_commit(const struct repl_own *was, const struct repl_own *own);
/* `before` is the number of a record; 0 = none. */
bool operator_undoes(int host, enum repl_undo_command verb, uint32_t before);

/* scenarios_undo.c */
void schedule_undo(void);
extern const struct scenario undo_scenarios[];
extern const int undo_scenarios_count;

#endif
