/* SPDX-License-Identifier: Apache-2.0
 *
 * Storms and calms by turns, and what must hold. See README.md.
 */
#include "tests/sim/lib/runner.h"
#include "tests/sim/emergency/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BIRTH_MS    INT64_C(1800000000000)
#define HOUR_MS     INT64_C(3600000)
#define ROUNDS      5
#define STORM_TICKS 160
#define CALM_TICKS  100
#define APART_MS    8000 /* between two orders: more than clocks and travel can blur */
#define NEAR_END_MS 8000

static const struct mutant_kind mutant_kinds[] = {
    {"tells-only-own", TELLS_ONLY_OWN, 0, 1},
    {"ends-by-the-clock", ENDS_BY_THE_CLOCK, 0, 2},
    {"takes-the-last-age", TAKES_THE_LAST_AGE, 0, 1},
    {"trusts-a-rebooted-clock", TRUSTS_A_REBOOTED_CLOCK, 0, 65},
    {"ranks-by-the-clock", RANKS_BY_THE_CLOCK, 0, 5},
    {"keeps-ends-to-itself", KEEPS_ENDS_TO_ITSELF, 0, 92},
    {"no-receipt", NO_RECEIPT, 0, 1},
    {"no-head", NO_HEAD, 0, 37},
    {"no-stamp", NO_STAMP, 0, 15},
    {"waits-for-a-leader", WAITS_FOR_A_LEADER, 0, 2},
    {"forgets-an-undrain", FORGETS_AN_UNDRAIN, 0, 3},
    {"lifts-when-sent", LIFTS_WHEN_SENT, 0, 1},
};

static bool tracing;
static char failure[200];

/* What the orders come to, one after the other. */
static struct truth {
    bool ordinary;  /* an ordinary drain stands */
    bool ever;      /* … or did once */
    int word;       /* the latest order is this one; -1: an ordinary one */
    int64_t end_ms; /* of that word's drain; 0 = none */
} truths[REGIONS];
static int64_t ordered_ms;
static bool misdated[WORDS]; /* given by a wrong clock, or saved by one that is ahead */
static bool clock_was_ahead; /* of a node that gave a word */

#define TRACE(...)                                                      \
    do {                                                                \
        if (tracing) {                                                  \
            printf("%7.1f ", (double)(world.now_ms - BIRTH_MS) / 1000); \
            printf(__VA_ARGS__);                                        \
            putchar('\n');                                              \
        }                                                               \
    } while (0)

static void broken(const char *invariant, int node, int what)
{
    if (!failure[0])
        snprintf(failure, sizeof(failure), "%s: node %d, region or word %d, at %.1f s", invariant,
                 node, what, (double)(world.now_ms - BIRTH_MS) / 1000);
}

/* --- what must hold --- */

static bool clock_is_right(const struct node *node)
{
    return !node->wrong_ms || reaches_store(node);
}

/* Who has rebooted goes by the clocks until it hears better. */
static bool knows_the_age(const struct node *node, int number)
{
    const struct policy_urgency *word = known_to(node, number);
    return word && (word->measured || (clock_is_right(node) && !misdated[number]));
}

static void check_always(int n)
{
    struct node *node = &world.nodes[n];
    for (int r = 0; r < REGIONS; r++)
        if (truths[r].end_ms > world.now_ms + NEAR_END_MS && knows_the_age(node, truths[r].word) &&
            !drains(node, r))
            broken("steady", n, r);
    for (size_t i = 0; i < node->words.count; i++) {
        const struct policy_urgency *word = &node->words.all[i];
        int number = word->role[0] - '0';
        bool runs = policy_word_runs(word, moment_of(node));
        if (runs && node->over[number])
            broken("stays-ended", n, number);
        node->over[number] |= !runs && (word->measured || word->ended);
        if (world.entries[number] > 1)
            broken("once", n, number);
    }
}

static void check_calm(int n, int r)
{
    const struct node *node = &world.nodes[n];
    const struct truth *t = &truths[r];
    const struct policy_urgency *word = t->word < 0 ? NULL : known_to(node, t->word);
    bool runs = t->end_ms > world.now_ms;
    if (t->word >= 0 && !word)
        broken("agreed", n, r);
    if ((t->end_ms > world.now_ms - NEAR_END_MS && t->end_ms < world.now_ms + NEAR_END_MS) ||
        (word && !knows_the_age(node, t->word)))
        return;
    if (reaches_store(node) || (word && (runs || !t->ever || !word->drain))) {
        if (drains(node, r) != (runs || t->ordinary))
            broken("agreed", n, r);
    } else if (world.store_up && !t->ordinary && !clock_was_ahead &&
               lay_of(node, r) == POLICY_LAY_DRAIN) {
        broken("agreed", n, r);
    }
    if (reaches_store(node) && world.store.regions[r].has_order != (runs || t->ordinary))
        broken("agreed", -1, r);
}

static void step(void)
{
    tick();
    for (int n = 0; n < NODES; n++)
        if (world.nodes[n].up)
            check_always(n);
}

/* --- operators and troubles --- */

static void order_at(int n, bool may_be_ordinary)
{
    struct node *node = &world.nodes[n];
    int r = (int)gtm_rand_below(&world.rand, REGIONS);
    bool drain = !one_in(3);
    struct truth *t = &truths[r];
    if (!node->up || world.now_ms < ordered_ms + APART_MS || world.words_count == WORDS)
        return;
    ordered_ms = world.now_ms;
    if (may_be_ordinary && reaches_store(node) && one_in(2)) {
        drain = one_in(2);
        give_order(node, r, drain);
        *t = (struct truth){drain, t->ever || drain, -1, 0};
        TRACE("node %d: ordinary %s of %d", n, drain ? "drain" : "undrain", r);
        return;
    }
    int64_t lasts_ms = 20000 + gtm_rand_below(&world.rand, 300000);
    t->word = give_word(node, r, drain, lasts_ms);
    t->end_ms = drain ? world.now_ms + lasts_ms : 0;
    t->ordinary &= drain;
    misdated[t->word] = !clock_is_right(node);
    TRACE("node %d: word %d, %s of %d, %" PRId64 " ms", n, t->word, drain ? "drain" : "undrain", r,
          lasts_ms);
}

/* After a word from a clock that was ahead, only those who keep its age can tell what is later. */
static void trouble(void)
{
    int n = (int)gtm_rand_below(&world.rand, NODES), m = (int)gtm_rand_below(&world.rand, NODES);
    struct node *node = &world.nodes[n];
    switch (gtm_rand_below(&world.rand, 7)) {
    case 0:
        world.cut[n][m] = !world.cut[n][m];
        break;
    case 1:
        for (m = 0; m < NODES; m++)
            world.cut[n][m] = world.cut[m][n] = true;
        node->linked = false;
        TRACE("node %d is cut off", n);
        break;
    case 2:
        node->linked = !node->linked;
        TRACE("node %d: linked %d", n, node->linked);
        break;
    case 3:
        world.store_up = !world.store_up;
        TRACE("store: up %d", world.store_up);
        break;
    case 4:
        node->full = !node->full && !clock_was_ahead;
        break;
    default:
        for (int w = 0; node->wrong_ms > 0 && w < WORDS; w++)
            misdated[w] |= known_to(node, w) != NULL;
        if (node->up)
            stop_node(node, !clock_was_ahead && one_in(2));
        else
            start_node(node);
        TRACE("node %d: up %d, rebooted %d", n, node->up, node->rebooted);
    }
}

static void storm(void)
{
    world.late = true;
    for (int i = 0; i < STORM_TICKS && !failure[0]; i++) {
        int n = (int)gtm_rand_below(&world.rand, NODES);
        if (one_in(8))
            trouble();
        if (one_in(12) && clock_is_right(&world.nodes[n]))
            order_at(n, true);
        step();
    }
}

/* All are up and reach each other, but for one link; the last node may not reach the store. */
static void calm(bool store_up, bool all_linked)
{
    TRACE("calm: store %d, all linked %d", store_up, all_linked);
    memset(world.cut, 0, sizeof(world.cut));
    world.cut[0][1] = world.cut[1][0] = true;
    world.late = false;
    world.store_up = store_up;
    for (int n = 0; n < NODES; n++) {
        world.nodes[n].linked = all_linked || n < NODES - 1;
        world.nodes[n].full = false;
        if (!world.nodes[n].up)
            start_node(&world.nodes[n]);
    }
    for (int i = 0; i < CALM_TICKS && !failure[0]; i++)
        step();
    for (int i = 0; i < NODES * REGIONS; i++)
        check_calm(i / REGIONS, i % REGIONS);
    for (size_t w = 0; store_up && w < world.words_count; w++)
        if (world.entries[w] != 1)
            broken("once", -1, (int)w);
}

static void begin(uint64_t seed, enum mutant mutant)
{
    memset(&world, 0, sizeof(world));
    world.mutant = mutant;
    world.now_ms = BIRTH_MS;
    world.store_up = true;
    gtm_rand_seed(&world.rand, seed);
    for (int n = 0; n < NODES; n++) {
        struct node *node = &world.nodes[n];
        node->up = node->linked = true;
        node->booted_ms = BIRTH_MS - gtm_rand_below(&world.rand, 1000000);
        node->skew_ms = (int64_t)gtm_rand_below(&world.rand, 1000) - 500;
    }
    world.nodes[2].wrong_ms = ((int64_t)(seed % 3) - 1) * 5 * HOUR_MS;
    for (int r = 0; r < REGIONS; r++)
        truths[r] = (struct truth){.word = -1};
    ordered_ms = 0;
    clock_was_ahead = false;
    failure[0] = '\0';
}

static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    tracing = trace;
    begin(seed, (enum mutant)kind->mutant);
    for (int round = 0; round < ROUNDS && !failure[0]; round++) {
        storm();
        calm(one_in(2), one_in(2));
        /* Whoever has heard of everything gives the latest order, with any clock. */
        if (world.nodes[2].wrong_ms && !world.store_up && seed % 2 && !truths[0].ever &&
            !truths[1].ever) {
            clock_was_ahead |= world.nodes[2].wrong_ms > 0;
            order_at(2, false);
            calm(false, true);
        }
    }
    calm(true, true);
    return (struct sim_failure){failure[0] ? failure : NULL, NULL};
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {
        .seeds = 300, .run = run, SIM_MUTANTS_OF(mutant_kinds)};
    return sim_main(argc, argv, &simulator);
}
