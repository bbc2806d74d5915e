/* SPDX-License-Identifier: Apache-2.0
 *
 * The words in which scenarios are told.
 */
#ifndef GTM_TESTS_SIM_GROUPS_SCENARIOS_H
#define GTM_TESTS_SIM_GROUPS_SCENARIOS_H

#include "tests/sim/groups/world.h"

enum { A, B, C, D, US = MEMBERS, EU, AP };

#define EXPECT(what) ((what) ? (void)0 : sim_fail(STORY, "line %d: %s", __LINE__, #what))
/* clang-format off */
#define SCENARIO(play) {#play, play}
/* clang-format on */

void group_of(int members);
void suffer(enum fault kind, int host);
int primary(void);
bool is_promoting(void);
bool is_sealing(void);
bool is_handing(void);
bool goes_on(void);
bool failover_begins(const struct repl_request *request);
void heals_unattended(void);

#endif
