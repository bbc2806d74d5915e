/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls between the real files that the linker leads through here (--wrap, tests/tests.cmake): the
 * machine's clock and chance, and mistakes that the code could have. More mutants are in node.c
 * and synthetic.c.
 */
#include "tests/sim/drills/world.h"

#include "replication/core/drills/copy.h"

#include <string.h>

void __real_gtm_state_practice_end(struct gtm_state *state, const char *why, bool at_once);
void __real_gtm_state__practice_ordered(struct gtm_state *state, const char *key,
                                        const struct gtm_order *order);
void __real_gtm_state__practice_fell(struct gtm_state *state, size_t pool, size_t endpoint,
                                     const char *cause);
void __real_policy_drill_stop(struct policy_drill *drill, enum gtm_drill_outcome outcome,
                              const char *why);
enum repl_copy_end __real_repl_copy_check_end(const struct repl_copy_watch *watch,
                                              char why[REPL_TEXT_BYTES]);
char *__real_repl_copy_order_print(const struct repl_copy_order *order);

uint64_t __wrap_gtm_boot_ns(void)
{
    uint64_t ms = sim.now;
    for (int i = 0; i < NODES && sim.mutant == M_DEAF_TO_SLEEP; i++)
        ms -= awake(&sim.nodes[i]) ? sim.nodes[i].slept_ms : 0;
    if (sim.mutant == M_BY_THE_CALENDAR && sim.jumped_ms > 0)
        ms += (uint64_t)sim.jumped_ms;
    return ms * 1000000;
}

void __wrap_gtm_rand_seed_os(struct gtm_rand *rand)
{
    gtm_rand_seed(rand, sim.now);
}

/* Only the leader's word ends the order. */
void __wrap_gtm_state_practice_end(struct gtm_state *state, const char *why, bool at_once)
{
    if (sim.mutant != M_NO_HANDLE || !strstr(why, "no renewal"))
        __real_gtm_state_practice_end(state, why, at_once);
}

void __wrap_gtm_state__practice_ordered(struct gtm_state *state, const char *key,
                                        const struct gtm_order *order)
{
    if (sim.mutant != M_HOLDS_ON)
        __real_gtm_state__practice_ordered(state, key, order);
}

void __wrap_gtm_state__practice_fell(struct gtm_state *state, size_t pool, size_t endpoint,
                                     const char *cause)
{
    if (sim.mutant != M_OUTLIVES)
        __real_gtm_state__practice_fell(state, pool, endpoint, cause);
}

/* A restore waits for a renewal for ever, or does not see that it is withdrawn. */
enum repl_copy_end __wrap_repl_copy_check_end(const struct repl_copy_watch *watch,
                                              char why[REPL_TEXT_BYTES])
{
    struct repl_copy_watch seen = *watch;
    seen.unchanged_ms = sim.mutant == M_RESTORE_STAYS ? 0 : seen.unchanged_ms;
    seen.withdrawn &= sim.mutant != M_RESTORE_UNHEEDED;
    return __real_repl_copy_check_end(&seen, why);
}

/* An older agent can read the order for a restore, and copies its standby instead. */
char *__wrap_repl_copy_order_print(const struct repl_copy_order *order)
{
    static struct repl_copy_order changed;
    if (sim.mutant != M_COPY_FOR_RESTORE)
        return __real_repl_copy_order_print(order);
    changed = *order;
    changed.bytes_per_s = 1;
    return __real_repl_copy_order_print(&changed);
}

/* The owner hears no objection of its parts. */
void __wrap_policy_drill_stop(struct policy_drill *drill, enum gtm_drill_outcome outcome,
                              const char *why)
{
    if (sim.mutant != M_ALWAYS_GREEN)
        __real_policy_drill_stop(drill, outcome, why);
}
