/* SPDX-License-Identifier: Apache-2.0
 *
 * Time, chance, the trace and the first failure of one seed.
 */
#include "tests/sim/kv/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct world sim;
uint64_t sights[SIGHTS];
uint64_t *const sim_clock = &sim.now;

void *sim_sure(void *allocated)
{
    if (!allocated)
        abort();
    return allocated;
}

void sim_step(void)
{
    if (!sim_ring())
        sim_fail(sim.only ? sim.only : CATCHES_UP, "a node spins");
}

unsigned sim_between(unsigned low, unsigned high)
{
    return low + gtm_rand_below(&sim.rand, high - low + 1);
}

bool sim_chance(unsigned percent)
{
    return sim_between(0, 99) < percent;
}

void sim_say(const char *fmt, ...)
{
    va_list args;
    if (!sim.trace)
        return;
    va_start(args, fmt);
    printf("%8.3f  ", (double)(sim.now - BIRTH_MS) / 1000);
    vprintf(fmt, args);
    putchar('\n');
    va_end(args);
}

void sim_fail(enum invariant which, const char *fmt, ...)
{
    va_list args;
    if (sim.broken || (sim.only && sim.only != which))
        return;
    va_start(args, fmt);
    vsnprintf(sim.failure, sizeof(sim.failure), fmt, args);
    va_end(args);
    sim.broken = which;
    sim_say("BROKEN: %s", sim.failure);
}
