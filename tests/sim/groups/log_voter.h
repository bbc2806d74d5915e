/* SPDX-License-Identifier: Apache-2.0
 *
 * The played log voter, its mutants and its schedules. They are part of the world of world.h.
 */
#ifndef GTM_TESTS_SIM_GROUPS_LOG_VOTER_H
#define GTM_TESTS_SIM_GROUPS_LOG_VOTER_H

#include "replication/core/member/member.h"

/* log_voter.c */
void voter_begin(int m);
void voter_limit(int m, int records); /* that it may keep */
void voter_wipe(int m);               /* somebody empties its folder */
void voter_look(int m, struct repl_database *ret);
const char *voter_act(int m, const struct repl_action *action); /* returns a failure */
void voter_turn(int m);
void mislead_on_log_voters(struct repl_view *view);
void vote_wrongly(const struct repl_view *view, int me, struct repl_action *action,
                  struct repl_report *report);

/* scenarios_log.c */
void schedule_with_log_voters(void);

#endif
