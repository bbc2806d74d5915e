/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs seeds. One that fails is run again with everything said, and how to run it by hand.
 * Exit 0: all passed, every mutant was caught; 1 otherwise; 2 usage.
 */
#include "tests/sim/groups/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define COVERING_SEEDS 20000 /* so many must reach everything */

static const char usage[] =
    "gtm_sim_groups [--seeds N] [--from S] [--scenario NAME|all] [--mutant NAME|all] [--trace]\n"
    "  --mutant   must be caught within N seeds, by the invariant that it is made for\n"
    "  --list     a line for every seed that fails, instead of the trace of the first\n";

static unsigned long long from = 1, seeds = 2000, virtual_ms;
static bool trace, list;

static bool passes(const struct scenario *scenario, unsigned long long seed, bool traced)
{
    sim_reset(seed, NO_MUTANT, SOUND, traced);
    (scenario ? scenario->play : schedule_by_chance)();
    schedule_heal();
    virtual_ms += sim.now - BIRTH;
    return !sim.broken;
}

static bool all_pass(const struct scenario *scenario)
{
    bool all = true;
    for (unsigned long long seed = from; seed - from < seeds && (all || list); seed++) {
        if (passes(scenario, seed, trace))
            continue;
        all = false;
        if (!trace && !list)
            passes(scenario, seed, true);
        printf("seed %llu: %s: %s\n", seed, invariant_words[sim.broken], sim.failure);
        if (!list)
            printf("again: gtm_sim_groups --from %llu --seeds 1 --trace%s%s\n", seed,
                   scenario ? " --scenario " : "", scenario ? scenario->name : "");
    }
    return all;
}

static int run_seeds(void)
{
    bool passed = all_pass(NULL);
    if (!passed && !list)
        return 1;
    if (seeds >= COVERING_SEEDS && cover_print())
        passed = false;
    printf("%llu schedules, %llu virtual seconds, in %.1f s\n", seeds, virtual_ms / 1000,
           (double)clock() / CLOCKS_PER_SEC);
    return !passed;
}

static bool caught(const struct mutant_kind *kind)
{
    const char *by = invariant_words[kind->caught_by];
    /* These catch the mutants that take longest to find, so they are tried first. A change of the
     * world outdates them, which only costs time. */
    static const unsigned long long hints[] = {1913, 2214, 2433, 3766, 4414, 4526};
    unsigned long long first = from == 1 && !trace ? LENGTH(hints) : 0;
    for (unsigned long long n = 0; n < first + seeds; n++) {
        unsigned long long seed = n < first ? hints[n] : from + n - first;
        sim_reset(seed, kind->mutant, kind->caught_by, trace);
        schedule_by_chance();
        schedule_heal();
        if (sim.broken == kind->caught_by) {
            printf("%-18s seed %llu: %s: %s\n", kind->name, seed, by, sim.failure);
            return passes(NULL, seed, false); /* or it was not the mutant's doing */
        }
    }
    printf("%-18s NOT CAUGHT by %s\n", kind->name, by);
    return false;
}

static bool is_meant(const char *asked, const char *name)
{
    return strcmp(asked, "all") == 0 || strcmp(asked, name) == 0;
}

static int run_mutants(const char *name)
{
    uint64_t tried = 0;
    bool failed = false;
    for (int n = 0; n < mutant_kinds_count; n++)
        if (is_meant(name, mutant_kinds[n].name)) {
            tried |= UINT64_C(1) << mutant_kinds[n].caught_by;
            failed |= !caught(&mutant_kinds[n]);
        }
    for (int which = SOUND + 1; strcmp(name, "all") == 0 && which < INVARIANTS; which++)
        if (!(tried >> which & 1)) {
            printf("%s has no mutant\n", invariant_words[which]);
            failed = true;
        }
    return tried ? failed : 2;
}

static const struct scenario *scenario_at(int n)
{
    if (n < scenarios_count)
        return &scenarios[n];
    n -= scenarios_count;
    return n < grant_scenarios_count ? &grant_scenarios[n]
                                     : &keeper_scenarios[n - grant_scenarios_count];
}

static int run_scenarios(const char *name)
{
    bool tried = false, failed = false;
    for (int n = 0; n < scenarios_count + grant_scenarios_count + keeper_scenarios_count; n++) {
        const struct scenario *scenario = scenario_at(n);
        if (is_meant(name, scenario->name)) {
            bool passed = all_pass(scenario);
            printf("%s %s\n", passed ? "ok    " : "FAILED", scenario->name);
            failed |= !passed;
            tried = true;
        }
    }
    return tried ? failed : 2;
}

static bool number(const char *text, unsigned long long *ret)
{
    char *end;
    *ret = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end;
}

int main(int argc, char **argv)
{
    const char *mutant = NULL, *scenario = NULL;
    bool understood = true;

    for (int i = 1; i < argc && understood; i++) {
        bool more = i + 1 < argc;
        if (strcmp(argv[i], "--trace") == 0)
            trace = true;
        else if (strcmp(argv[i], "--list") == 0)
            list = true;
        else if (more && strcmp(argv[i], "--seeds") == 0)
            understood = number(argv[++i], &seeds);
        else if (more && strcmp(argv[i], "--from") == 0)
            understood = number(argv[++i], &from);
        else if (more && strcmp(argv[i], "--mutant") == 0)
            mutant = argv[++i];
        else if (more && strcmp(argv[i], "--scenario") == 0)
            scenario = argv[++i];
        else
            understood = false;
    }
    int status = 2;
    if (understood)
        status = mutant ? run_mutants(mutant) : scenario ? run_scenarios(scenario) : run_seeds();
    if (status == 2)
        fputs(usage, stderr);
    return status;
}
