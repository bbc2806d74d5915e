/* SPDX-License-Identifier: Apache-2.0
 *
 * Work that grows with the world is done in turns, so that the loop does what else is due in
 * between: a session's heartbeat, an order, the verdict on another pool. Any thread.
 *
 *     struct gtm_turn turn = gtm_turn_begin(clock);
 *     while (x->left > 0 && gtm_turn_step(&turn))
 *         do_one(x);
 *     if (x->left > 0)
 *         gtm_timer_soon(x->timer, 0);
 */
#ifndef GTM_BASE_TURN_H
#define GTM_BASE_TURN_H

#include "gtm/base/clock.h"

#define GTM_TURN_MS 10u

struct gtm_turn {
    const struct gtm_clock *clock; /* borrowed */
    uint64_t until_ns;
    bool stepped;
};

struct gtm_turn gtm_turn_begin(const struct gtm_clock *clock);
/* One that never ends: before a loop runs nothing else waits. */
struct gtm_turn gtm_turn_endless(const struct gtm_clock *clock);
/* Is there time for another step? For the first there always is. */
bool gtm_turn_step(struct gtm_turn *turn);

/* Tests: every turn has one step, so that a small world shows what a large one does. Process-wide.
 */
void gtm_turn_set_test_single_steps(bool single);

#endif
