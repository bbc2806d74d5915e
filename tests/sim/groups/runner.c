/* SPDX-License-Identifier: Apache-2.0
 *
 * One seed of a schedule or a scenario, and what all seeds together must have reached.
 */
#include "gtm/base/log.h"
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/mysql.h"

#include <stdio.h>

#define COVERING_SEEDS 1300 /* so many must reach everything */
#define MYSQL_ONE_IN   3    /* shares no factor with what else a seed's number decides */

static void (*play)(void) = schedule_by_chance;

static struct sim_failure run_one(void (*schedule)(void), uint64_t seed,
                                  const struct mutant_kind *kind, bool trace)
{
    sim_reset(seed, (enum mutant)kind->mutant, (enum invariant)kind->caught_by, trace);
    schedule();
    schedule_heal();
    sim_end();
    /* A mutant that only overruns the simulator's tables is not caught by that. */
    bool fails = sim.broken && (!sim.only || sim.broken == sim.only);
    return (struct sim_failure){fails ? invariant_words[sim.broken] : NULL, sim.failure};
}

/* MySQL is played after a seed's own schedule, so that each seed keeps its meaning. */
static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    struct sim_failure failure = run_one(play, seed, kind, trace);
    if (failure.invariant || play != schedule_by_chance || seed % MYSQL_ONE_IN)
        return failure;
    return run_one(schedule_mysql, seed, kind, trace);
}

static bool report(uint64_t seeds)
{
    return seeds < COVERING_SEEDS || cover_print();
}

static const char *choose_scenario(size_t index)
{
    const struct scenario *const tables[] = {scenarios,       grant_scenarios, keeper_scenarios,
                                             local_scenarios, log_scenarios,   undo_scenarios,
                                             mysql_scenarios, race_scenarios,  snapshot_scenarios};
    const int counts[] = {scenarios_count,       grant_scenarios_count, keeper_scenarios_count,
                          local_scenarios_count, log_scenarios_count,   undo_scenarios_count,
                          mysql_scenarios_count, race_scenarios_count,  snapshot_scenarios_count};
    for (int t = 0; t < LENGTH(tables); index -= (size_t)counts[t++])
        if (index < (size_t)counts[t]) {
            play = tables[t][index].play;
            return tables[t][index].name;
        }
    return NULL;
}

static bool each_invariant_has_a_mutant(void)
{
    uint64_t covered = 0;
    for (int n = 0; n < mutant_kinds_count; n++)
        covered |= UINT64_C(1) << mutant_kinds[n].caught_by;
    for (int which = SOUND + 1; which < INVARIANTS; which++)
        if (!(covered >> which & 1)) {
            printf("%s has no mutant\n", invariant_words[which]);
            return false;
        }
    return true;
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.seeds = COVERING_SEEDS,
                                        .run = run,
                                        .mutants = mutant_kinds,
                                        .mutants_count = (size_t)mutant_kinds_count,
                                        .report = report,
                                        .scenario = choose_scenario};
    gtm_log_set_level(GTM_LOG_ERROR);
    return each_invariant_has_a_mutant() ? sim_main(argc, argv, &simulator) : 1;
}
