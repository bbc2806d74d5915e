/* SPDX-License-Identifier: Apache-2.0
 *
 * One seed from its beginning to its end, and the table of mutants.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/log.h"
#include "tests/sim/lib/runner.h"

#define SEEDS       300u   /* so many must have seen everything */
#define LATE_MS     11000u /* what was sent has arrived */
#define CATCH_UP_MS 60000u

static const char *const invariant_words[INVARIANTS] = {
    "",          "true-copy",   "catches-up", "once",        "true-no", "true-read",
    "true-acks", "whole-watch", "prompt",     "own-cluster", "bounded"};
static const char *const sight_words[SIGHTS] = {
    "states of the copy", "held",          "dead letters",      "steps outrun by another",
    "changes of feeder",  "indeterminate", "reads of the copy", "moves"};
static const struct mutant_kind mutant_kinds[] = {
    {"no-guard", M_NO_GUARD, TRUE_COPY, 5},
    {"no-hold", M_NO_HOLD, TRUE_COPY, 1},
    {"keeps-deleted", M_KEEPS_DELETED, TRUE_COPY, 1},
    {"no-id", M_NO_ID, ONCE, 2},
    {"id-stays-open", M_ID_STAYS_OPEN, TRUE_NO, 3},
    {"all-reads-local", M_ALL_READS_LOCAL, TRUE_READ, 1},
    {"no-least", M_NO_LEAST, TRUE_READ, 1},
    {"believes-polls", M_BELIEVES_POLLS, TRUE_ACKS, 1},
    {"gap", M_GAP, WHOLE_WATCH, 1},
    {"deaf-to-elections", M_DEAF_TO_ELECTIONS, PROMPT, 4},
};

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

static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    sim = (struct world){.now = BIRTH_MS,
                         .trace = trace,
                         .mutant = (enum mutant)kind->mutant,
                         .only = (enum invariant)kind->caught_by,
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
    return (struct sim_failure){sim.broken ? invariant_words[sim.broken] : NULL, sim.failure};
}

static bool report(uint64_t seeds)
{
    return sim_print_counts("seen", sight_words, sights, SIGHTS) || seeds < SEEDS;
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {
        .seeds = SEEDS, .run = run, SIM_MUTANTS_OF(mutant_kinds), .report = report};
    gtm_log_set_level(GTM_LOG_ERROR);
    return sim_main(argc, argv, &simulator);
}
