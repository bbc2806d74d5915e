/* SPDX-License-Identifier: Apache-2.0
 *
 * One seed, the mutants, and what all seeds together must have reached.
 */
#include "tests/sim/cluster/sim.h"
#include "tests/sim/lib/runner.h"

#include <stdio.h>
#include <string.h>

static const struct mutant_kind mutant_kinds[] = {
    {"no-guard", SIM_NO_GUARD, 0, 6},
    {"fitness-ignored", SIM_FITNESS_IGNORED, 0, 29},
    {"minority-counts", SIM_MINORITY_COUNTS, 0, 1},
    {"older-view", SIM_OLDER_VIEW, 0, 1},
    {"empty-answer", SIM_EMPTY_ANSWER, 0, 5},
    {"waits-for-leader", SIM_WAITS_FOR_LEADER, 0, 47},
    {"no-local-removal", SIM_NO_LOCAL_REMOVAL, 0, 7},
    {"no-resync", SIM_NO_RESYNC, 0, 5},
    {"silence-ignored", SIM_SILENCE_IGNORED, 0, 8},
    {"merge-forgotten", SIM_MERGE_FORGOTTEN, 0, 212},
    {"waits-for-verdict", SIM_WAITS_FOR_VERDICT, 0, 32},
    {"old-words", SIM_OLD_WORDS, 0, 164},
    {"late-put", SIM_LATE_PUT, 0, 126},
    {"last-removed", SIM_LAST_REMOVED, 0, 4},
    {"no-local-verdict", SIM_NO_LOCAL_VERDICT, 0, 9},
    {"local-at-once", SIM_LOCAL_AT_ONCE, 0, 1},
    {"back-at-once", SIM_BACK_AT_ONCE, 0, 1},
    {"one-node-enough", SIM_ONE_NODE_ENOUGH, 0, 1},
    {"refusal-counts", SIM_REFUSAL_COUNTS, 0, 33},
    {"trouble-believed", SIM_TROUBLE_BELIEVED, 0, 2},
    {"local-last-removed", SIM_LOCAL_LAST_REMOVED, 0, 2},
    {"local-brings-back", SIM_LOCAL_BRINGS_BACK, 0, 2},
    {"local-forgotten", SIM_LOCAL_FORGOTTEN, 0, 2},
    {"silence-lifts", SIM_SILENCE_LIFTS, 0, 2},
    {"copy-forgotten", SIM_COPY_FORGOTTEN, 0, 10},
    {"gives-up", SIM_GIVES_UP, 0, 2},
};

static struct totals {
    uint64_t events, views, merges, isolations, alone, elections, resyncs, worst_ms, locals,
        blackouts;
} t;

static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    static char failure[sizeof(sim.failure)];
    sim_begin(seed, (enum sim_mutant)kind->mutant, trace);
    sim_run();
    t.events += sim.events;
    t.views += sim.views;
    t.merges += sim.merges;
    t.isolations += sim.isolations;
    t.alone += sim.alone;
    t.locals += sim.locals;
    t.blackouts += sim.blackouts;
    t.elections += sim.elections;
    t.resyncs += sim.resyncs;
    if (sim.worst_ms > t.worst_ms)
        t.worst_ms = sim.worst_ms;
    memcpy(failure, sim.failure, sizeof(failure));
    sim_end();
    return (struct sim_failure){failure[0] ? failure : NULL, NULL};
}

static bool report(uint64_t seeds)
{
    printf("%llu events, %llu views, %llu merges, %llu isolations, %llu times alone "
           "with what is seen, %llu elections of etcd, %llu resyncs, %llu local verdicts, %llu "
           "blackouts, %llu ms to the dead at worst\n",
           (unsigned long long)t.events, (unsigned long long)t.views, (unsigned long long)t.merges,
           (unsigned long long)t.isolations, (unsigned long long)t.alone,
           (unsigned long long)t.elections, (unsigned long long)t.resyncs,
           (unsigned long long)t.locals, (unsigned long long)t.blackouts,
           (unsigned long long)t.worst_ms);
    /* what never happened was not tested */
    bool all =
        t.merges && t.isolations && t.alone && t.elections && t.resyncs && t.locals && t.blackouts;
    if (seeds >= 100 && !all)
        puts("but something in that row never happened");
    return seeds < 100 || all;
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {
        .seeds = 200, .run = run, SIM_MUTANTS_OF(mutant_kinds), .report = report};
    return sim_main(argc, argv, &simulator);
}
