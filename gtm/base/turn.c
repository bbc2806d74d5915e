/* SPDX-License-Identifier: Apache-2.0
 *
 * See turn.h.
 */
#include "gtm/base/turn.h"

#include <stdatomic.h>

static atomic_bool single_steps;

struct gtm_turn gtm_turn_begin(const struct gtm_clock *clock)
{
    uint64_t until_ns = gtm_mono_ns(clock) + GTM_TURN_MS * UINT64_C(1000000);
    return (struct gtm_turn){.clock = clock, .until_ns = atomic_load(&single_steps) ? 0 : until_ns};
}

struct gtm_turn gtm_turn_endless(const struct gtm_clock *clock)
{
    return (struct gtm_turn){.clock = clock, .until_ns = UINT64_MAX};
}

bool gtm_turn_step(struct gtm_turn *turn)
{
    bool first = !turn->stepped;
    turn->stepped = true;
    return first || gtm_mono_ns(turn->clock) < turn->until_ns;
}

void gtm_turn_set_test_single_steps(bool single)
{
    atomic_store(&single_steps, single);
}
