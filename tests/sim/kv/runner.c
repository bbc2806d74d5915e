/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs seeds. Exit 0: all passed, every mutant was caught; 1 otherwise; 2 usage.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/log.h"
#include "tests/support/sim_options.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SEEDS       300u   /* so many must have seen everything */
#define LATE_MS     11000u /* what was sent has arrived */
#define CATCH_UP_MS 60000u

static const char usage[] = "gtm_sim_kv [--seeds N] [--from S] [--mutant NAME|all] [--trace]\n";
static const char *const invariant_words[INVARIANTS] = {
    "",          "true-copy",   "catches-up", "once",        "true-no", "true-read",
    "true-acks", "whole-watch", "prompt",     "own-cluster", "bounded"};
static const char *const sight_words[SIGHTS] = {
    "states of the copy", "held",          "dead letters",      "steps outrun by another",
    "changes of feeder",  "indeterminate", "reads of the copy", "moves"};
static const struct mutant_kind {
    const char *name;
    enum mutant mutant;
    enum invariant caught_by;
} mutant_kinds[] = {
    {"no-guard", M_NO_GUARD, TRUE_COPY},
    {"no-hold", M_NO_HOLD, TRUE_COPY},
    {"keeps-deleted", M_KEEPS_DELETED, TRUE_COPY},
    {"no-id", M_NO_ID, ONCE},
    {"id-stays-open", M_ID_STAYS_OPEN, TRUE_NO},
    {"all-reads-local", M_ALL_READS_LOCAL, TRUE_READ},
    {"no-least", M_NO_LEAST, TRUE_READ},
    {"believes-polls", M_BELIEVES_POLLS, TRUE_ACKS},
    {"gap", M_GAP, WHOLE_WATCH},
    {"deaf-to-elections", M_DEAF_TO_ELECTIONS, PROMPT},
};

static struct sim_options options = {.from = 1, .seeds = SEEDS};

/* --- what the linker leads through here (--wrap, tests/tests.cmake) --- */

char *__real_kv_cursor_print(const struct kv_cursor *cursor);

char *__wrap_kv_cursor_print(const struct kv_cursor *cursor)
{
    struct kv_cursor told = *cursor;
    for (unsigned c = 0; sim.mutant == M_NO_HOLD && c < told.count; c++)
        told.classes[c].held = 0;
    return __real_kv_cursor_print(&told);
}

void __wrap_gtm_rand_seed_os(struct gtm_rand *rand)
{
    gtm_rand_seed(rand, sim.rand.s[0]); /* draws nothing: some call it only in the first seed */
}

/* --- seeds --- */

static uint64_t mono_ns(void *ctx)
{
    return sim.now * 1000000;
}

static int64_t wall_ms(void *ctx)
{
    return (int64_t)sim.now;
}

static bool passes(uint64_t seed, const struct mutant_kind *kind, bool traced)
{
    sim = (struct world){.now = BIRTH_MS,
                         .trace = traced,
                         .mutant = kind ? kind->mutant : NO_MUTANT,
                         .only = kind ? kind->caught_by : SOUND,
                         .clock = {mono_ns, wall_ms, NULL}};
    gtm_rand_seed(&sim.rand, seed);
    troubles_start(seed);
    users_start();
    uint64_t end_ms = sim.healed_ms + (sim.calm ? 0 : LATE_MS);
    while (!sim.broken && sim.now < end_ms + CATCH_UP_MS &&
           (sim.now < end_ms || !users_rest() || !copy_has_caught_up()))
        sim_step();
    if (!users_rest() || !copy_has_caught_up())
        sim_fail(CATCHES_UP, "all is well, and %s",
                 users_rest() ? "the copy stays behind" : "a request has no answer");
    troubles_end();
    users_end();
    clients_end();
    etcd_fini(&sim.source);
    etcd_fini(&sim.copy);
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
            printf("again: gtm_sim_kv --from %" PRIu64 " --seeds 1 --trace\n", seed);
    }
    printf("%" PRIu64 " seeds in %.1f s", options.seeds, (double)clock() / CLOCKS_PER_SEC);
    for (int i = 0; i < SIGHTS; i++) {
        printf("%s %s %" PRIu64, i ? "," : ":", sight_words[i], sights[i]);
        failed += !sights[i] && options.seeds >= SEEDS;
    }
    putchar('\n');
    return failed > 0;
}

static bool caught(const struct mutant_kind *kind)
{
    const char *by = invariant_words[kind->caught_by];
    for (uint64_t seed = options.from; seed - options.from < options.seeds; seed++) {
        if (passes(seed, kind, options.trace))
            continue;
        printf("%-16s seed %" PRIu64 ": %s: %s\n", kind->name, seed, by, sim.failure);
        return passes(seed, NULL, false); /* or it was not the mutant's doing */
    }
    printf("%-16s NOT CAUGHT by %s\n", kind->name, by);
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
    int status = !understood ? 2 : options.mutant ? run_mutants(options.mutant) : run_seeds();
    if (status == 2)
        fputs(usage, stderr);
    return status;
}
