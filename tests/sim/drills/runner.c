/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs seeds. Exit 0: all passed, every mutant was caught; 1 otherwise; 2 usage.
 */
#include "tests/sim/drills/world.h"

#include "gtm/base/log.h"
#include "tests/support/sim_options.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define TICK_MS           250u
#define SEEDS_OF(trouble) (1 + 2 * POLICY_DRILL_STEPS * (trouble))

static const char usage[] = "gtm_sim_drills [--seeds N] [--from S] [--mutant NAME|all] [--trace]\n";
static const char *const invariant_words[INVARIANTS] = {
    "", "comes-home", "gives-way", "only-pretends", "true-outage", "honest"};
static const struct mutant_kind {
    const char *name;
    enum mutant mutant;
    enum invariant caught_by;
    enum trouble by_way_of;
} mutant_kinds[] = {
    {"no-handle", M_NO_HANDLE, COMES_HOME, T_BOTH_DIE},
    {"deaf-to-sleep", M_DEAF_TO_SLEEP, COMES_HOME, T_SLEEP},
    {"holds-on", M_HOLDS_ON, GIVES_WAY, T_OPERATOR},
    {"pretence-is-real", M_PRETENCE_IS_REAL, ONLY_PRETENDS, T_NONE},
    {"outlives", M_OUTLIVES, ONLY_PRETENDS, T_REAL_FAILURE},
    {"first-failure", M_FIRST_FAILURE, TRUE_OUTAGE, T_OUTAGE},
    {"always-green", M_ALWAYS_GREEN, HONEST, T_REAL_FAILURE},
    {"by-the-calendar", M_BY_THE_CALENDAR, HONEST, T_CLOCKS_JUMP},
    {"joins-at-once", M_JOINS_AT_ONCE, COMES_HOME, T_REPLAY},
};

static struct sim_options options = {.from = 1, .seeds = TROUBLE_SEEDS};
static uint64_t virtual_ms, outcomes[GTM_DRILL_OUTCOMES];
static bool over;

static struct gtm_intent *make_intent(void)
{
    struct gtm_diags diags = {0};
    char text[1024];
    int len =
        snprintf(text, sizeof(text),
                 "regions: [{name: r0, location: [1, 1]}, {name: r1, location: [2, 2]},"
                 " {name: r2, location: [3, 3]}]\n"
                 "monitors: [{name: m, kind: tcp, port: 80, interval: 1s, timeout: 500ms}]\n"
                 "pools:\n  - name: www\n    monitors: [m]\n    failback: {hold: 1s, ramp: %ums}\n"
                 "    endpoints:\n"
                 "      - {name: e0, region: r0, addresses: [192.0.2.1]}\n"
                 "      - {name: e1, region: r1, addresses: [192.0.2.2]}\n"
                 "      - {name: e2, region: r2, addresses: [192.0.2.3]}\n"
                 "drills: [{name: daily, level: %s, with: {region: r1}, schedule: \"0 10 * * *\","
                 " duration: %" PRIu64 "ms, target: %ums}]\n",
                 RAMP_MS, sim.loss ? "fault" : "drain", sim.duration_ms, TARGET_MS);
    struct gtm_intent *intent = gtm_intent_parse("sim.yaml", text, (size_t)len, &diags);
    if (!intent) {
        gtm_diags_print(&diags, stderr);
        abort();
    }
    gtm_diags_fini(&diags);
    return intent;
}

static void on_tick(void *arg)
{
    enum gtm_drill_outcome outcome = GTM_DRILL_OPEN;
    store_tick();
    over = check_end(&outcome);
    outcomes[outcome] += over;
    sim_after(&sim.loop, TICK_MS, on_tick, NULL);
}

static void log_line(void *ctx, const char *line)
{
}

static bool passes(uint64_t seed, const struct mutant_kind *kind, bool traced)
{
    sim = (struct world){.now = BIRTH_MS,
                         .healed_ms = BIRTH_MS,
                         .trace = traced,
                         .mutant = kind ? kind->mutant : NO_MUTANT,
                         .only = kind ? kind->caught_by : SOUND,
                         .step = POLICY_DRILL_STEPS};
    gtm_rand_seed(&sim.rand, seed);
    troubles_plan(seed);
    sim.intent = make_intent();
    sim_say("level %s, for %" PRIu64 " ms", sim.loss ? "fault" : "drain", sim.duration_ms);
    for (int i = 0; i < NODES; i++) {
        struct node *n = &sim.nodes[i];
        n->index = i;
        n->delay_ms = sim_between(1, 60);
        n->skew_ms = (int)sim_between(0, 40) - 20;
        snprintf(n->name, sizeof(n->name), "n%d", i);
        node_start(n);
    }
    sim_after(&sim.loop, TICK_MS, on_tick, NULL);
    for (over = false; !over && !sim.broken;)
        sim_step();
    sim.trace = false;
    for (int i = 0; i < NODES; i++)
        node_kill(&sim.nodes[i]);
    sim_drop(&sim.loop);
    store_end();
    gtm_intent_unref(sim.intent);
    virtual_ms += sim.now - BIRTH_MS;
    return !sim.broken;
}

static int run_seeds(void)
{
    unsigned failed = 0;
    for (uint64_t seed = options.from; seed - options.from < options.seeds; seed++) {
        if (passes(seed, NULL, options.trace))
            continue;
        printf("seed %" PRIu64 ": %s: %s\n", seed, invariant_words[sim.broken], sim.failure);
        if (!failed++)
            printf("again: gtm_sim_drills --from %" PRIu64 " --seeds 1 --trace\n", seed);
    }
    printf("%" PRIu64 " drills, %" PRIu64 " virtual seconds, in %.1f s:", options.seeds,
           virtual_ms / 1000, (double)clock() / CLOCKS_PER_SEC);
    for (int i = GTM_DRILL_PASS; i < GTM_DRILL_OUTCOMES; i++)
        printf(" %s %" PRIu64, gtm_drill_outcome_words[i], outcomes[i]);
    putchar('\n');
    return failed > 0;
}

/* By the seeds that bring its trouble at `leave` and `soak`, round after round. */
static bool caught(const struct mutant_kind *kind)
{
    const char *by = invariant_words[kind->caught_by];
    for (uint64_t i = 0; i < options.seeds; i++) {
        uint64_t seed =
            i / 4 * TROUBLE_SEEDS + SEEDS_OF(kind->by_way_of) + 2 * POLICY_DRILL_LEAVE + i % 4;
        if (passes(seed, kind, options.trace))
            continue;
        printf("%-18s seed %" PRIu64 ": %s: %s\n", kind->name, seed, by, sim.failure);
        return passes(seed, NULL, false); /* or it was not the mutant's doing */
    }
    printf("%-18s NOT CAUGHT by %s\n", kind->name, by);
    return false;
}

static int run_mutants(const char *name)
{
    bool tried = false, failed = false;
    for (size_t i = 0; i < sizeof(mutant_kinds) / sizeof(mutant_kinds[0]); i++) {
        if (strcmp(name, "all") == 0 || strcmp(name, mutant_kinds[i].name) == 0) {
            tried = true;
            failed |= !caught(&mutant_kinds[i]);
        }
    }
    return tried ? failed : 2;
}

int main(int argc, char **argv)
{
    bool understood = sim_options_read(argc, argv, &options);
    gtm_log_set_level(GTM_LOG_ERROR);
    gtm_log_set_sink(log_line, NULL);
    int status = !understood ? 2 : options.mutant ? run_mutants(options.mutant) : run_seeds();
    if (status == 2)
        fputs(usage, stderr);
    return status;
}
