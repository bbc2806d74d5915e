/* SPDX-License-Identifier: Apache-2.0
 *
 * One seed from its beginning to its end, and the table of mutants.
 */
#include "tests/sim/rollout/world.h"

#include "tests/sim/lib/runner.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SEEDS      300u /* so many must have seen everything */
#define BEGIN_MS   10000u
#define HEALED_MS  100000u
#define SETTLED_MS 160000u

struct world sim;
uint64_t sights[SIGHTS];

static const char *const invariant_words[INVARIANTS] = {
    "",          "contained", "forward", "one-number", "one-revision",
    "goes-back", "no-alarm",  "spared",  "leader",     "ready"};
static const char *const sight_words[SIGHTS] = {"passed",
                                                "second steps",
                                                "taken back",
                                                "second ones refused",
                                                "ended by others",
                                                "canaries that went back alone",
                                                "passed by another node",
                                                "canaries replaced",
                                                "ticks of yielding",
                                                "ticks out of service"};
static const struct mutant_kind mutant_kinds[] = {
    {"no-guard", M_NO_GUARD, FORWARD, 1},
    {"no-cur-guard", M_NO_CUR_GUARD, FORWARD, 17},
    {"no-wait", M_NO_WAIT, CONTAINED, 1},
    {"forgives-restarts", M_FORGIVES_RESTARTS, ONE_REVISION, 10},
    {"no-deadline", M_NO_DEADLINE, GOES_BACK, 1},
    {"no-others", M_NO_OTHERS, NO_ALARM, 21},
    {"no-worst", M_NO_WORST, NO_ALARM, 48},
    {"blind-to-users", M_BLIND_TO_USERS, CONTAINED, 9},
    {"numbers-again", M_NUMBERS_AGAIN, ONE_NUMBER, 1},
    {"only-origin", M_ONLY_ORIGIN, ONE_REVISION, 19},
    {"no-latency", M_NO_LATENCY, CONTAINED, 3},
    {"blames-revision", M_BLAMES_REVISION, NO_ALARM, 6},
    {"blind-to-drains", M_BLIND_TO_DRAINS, SPARED, 72},
    {"blind-to-faults", M_BLIND_TO_FAULTS, SPARED, 18},
    {"leads-on", M_LEADS_ON, LEADER, 2},
    {"all-yield", M_ALL_YIELD, LEADER, 10},
    {"stays-ready", M_STAYS_READY, READY, 2},
    {"all-unready", M_ALL_UNREADY, READY, 26},
};

void sim_fail(enum invariant which, const char *fmt, ...)
{
    va_list args;
    if (sim.broken || (sim.only && sim.only != which))
        return;
    sim.broken = which;
    va_start(args, fmt);
    vsnprintf(sim.failure, sizeof(sim.failure), fmt, args);
    va_end(args);
}

/* --- a world --- */

/* The last node has users, and neither it nor the first is older. */
static void make_world(uint64_t seed)
{
    unsigned regions = 1 + sim_below(3), steps = sim_below(4);
    sim.calm = seed % 3 == 0;
    sim.has_sickness = seed % 2 == 0;
    sim.all_have_users = sim_below(2);
    sim.nodes_count = 2 + sim_below(NODES_MAX - 1);
    sim.conf = (struct gtm_rollout_conf){steps != 0, steps != 1, 2000 + 1000 * sim_below(4)};
    sim.usual_misses = sim_below(40) / 100.0;
    store_start();
    for (size_t i = 0; i < sim.nodes_count; i++) {
        struct node *node = &sim.nodes[i];
        bool last = i + 1 == sim.nodes_count;
        snprintf(node->name, sizeof(node->name), "n%u", (unsigned)i % NODES_MAX);
        snprintf(node->region, sizeof(node->region), "r%u", sim_below(regions) % 3);
        node->older = !sim.calm && i > 0 && !last && sim_below(5) == 0;
        node->answers_per_tick = sim.all_have_users || last ? 10 + sim_below(20) : 0;
        node->copy = sim.store;
        node->in_force = sim.revisions;
        node_start(node);
    }
}

/* Errors show only where there are users, and only against a time before or against others. */
static enum poison some_poison(void)
{
    enum poison poison = sim_below(2) ? FINE : (enum poison)sim_below(POISONS);
    for (size_t i = 0; poison == SERVFAILS && i < sim.nodes_count; i++)
        if (!sim.calm || (sim.has_sickness && !sim.all_have_users) ||
            sim.now < sim.nodes[i].dead_until + BEGIN_MS ||
            sim.now < (uint64_t)sim.nodes[i].started_ms + BEGIN_MS)
            return FINE;
    return sim.calm && (poison == CRASHES || poison == HANGS) ? FINE : poison;
}

static bool is_passing(void)
{
    for (size_t i = 0; i < FLIGHTS_MAX; i++)
        if (sim.flights[i].at && sim.flights[i].count == 3 &&
            sim.flights[i].changes[1].kind == GTM_STORE_CHECK)
            return true;
    return false;
}

/* A calm world has one sick node at a time. A canary that falls silent looks like one that its
 * revision has killed, so there that begins between two roll-outs. */
static void sicken(void)
{
    struct node *node = &sim.nodes[sim_below((uint32_t)sim.nodes_count)];
    struct policy_rollout record;
    for (size_t i = 0; i < sim.nodes_count; i++)
        if (sim.nodes[i].sickness && (sim.calm || &sim.nodes[i] == node))
            return;
    enum sickness sickness = (enum sickness)sim_below(SICKNESSES);
    gtm_intent_next_read(&sim.store.store, &record);
    if (node->older || (sickness == SILENT && policy_rollout_runs(&record)))
        return;
    node->sickness = sickness;
    node->sick_since = sim.now;
    node->sick_until = sim.now + sim_below(40000);
    if (sickness == SILENT)
        node->frozen_until = node->sick_until;
    if (sim.trace)
        printf("%7" PRIu64 " %s: sickness %d until %" PRIu64 "\n", sim.now, node->name, sickness,
               node->sick_until);
}

/* A canary that has given up stays out until the roll-out ends, so no other may fall sick before.
 */
static void recover(void)
{
    struct policy_rollout record;
    for (struct node *node = sim.nodes; node < sim.nodes + sim.nodes_count; node++) {
        if (!node->sickness || sim.now < node->sick_until)
            continue;
        gtm_intent_next_read(&sim.store.store, &record);
        if (!sim.calm || !policy_rollout_runs(&record))
            node->sickness = WELL;
    }
}

static void trouble(void)
{
    struct node *node = &sim.nodes[sim_below((uint32_t)sim.nodes_count)];
    uint32_t dice = sim_below(1000);
    /* A flood is told from a poison by another node, which a sick one of two cannot be. */
    bool floods = sim.all_have_users && !(sim.has_sickness && sim.nodes_count == 2);
    if (dice >= 990 && sim.has_sickness)
        sicken();
    if (dice < 12 && node_runs(node))
        node_apply(node, some_poison(), false);
    else if (dice < 13 && floods) /* names that do not exist, asked of all nodes */
        sim.flood_until = sim.now + sim_below(8000);
    if (sim.calm || dice < 13 || !node_runs(node))
        return;
    if (dice < 15 || (node->older && is_passing()))
        node_apply(node, FINE, true);
    else if (dice < 16)
        node_abort(node);
    else if (dice < 18)
        node->dead_until = sim.now + 1 + sim_below(15000);
    else if (dice < 19)
        node->frozen_until = sim.now + sim_below(20000);
    else if (dice < 21)
        node->cut_until = sim.now + sim_below(25000);
    else if (dice < 22 && sim_below(2))
        sim.store_away_until = sim.now + sim_below(25000);
}

static void check_nodes(void)
{
    size_t canaries[REVISIONS_MAX] = {0};
    for (size_t i = 0; i < sim.nodes_count; i++) {
        const struct node *node = &sim.nodes[i];
        if (!node->tried || !node_runs(node))
            continue;
        if (++canaries[node->tried - sim.revisions] > sim.nodes_count / 2)
            sim_fail(CONTAINED, "most nodes try revision %" PRId64, node->tried->rev);
        uint64_t since = node->heard_ms > node->frozen_until ? node->heard_ms : node->frozen_until;
        if (policy_rollout_runs(&node->record) &&
            sim.now > since + POLICY_ROLLOUT_SILENT_MS + 2 * (uint64_t)LOOK_MS)
            sim_fail(GOES_BACK, "%s is not heard, and answers from %" PRId64, node->name,
                     node->tried->rev);
    }
}

static struct policy_rollout_standing standing_of(const struct node *node)
{
    return (struct policy_rollout_standing){node->in_force->rev, node_is_faulty(node)};
}

static bool yields(const struct node *node)
{
    for (const struct node *other = sim.nodes; other < sim.nodes + sim.nodes_count; other++)
        if (other != node && sim.mutant != M_LEADS_ON &&
            (sim.mutant == M_ALL_YIELD
                 ? node_is_faulty(node)
                 : policy_rollout_yields(standing_of(node), standing_of(other))))
            return true;
    return false;
}

static bool is_ready(const struct node *node)
{
    size_t ahead = 0;
    for (size_t i = 0; i < sim.nodes_count; i++)
        ahead += sim.nodes[i].in_force->rev > node->in_force->rev;
    if (!node_is_faulty(node) || sim.mutant == M_STAYS_READY)
        return true;
    return sim.mutant == M_ALL_UNREADY ? ahead == 0
                                       : !policy_rollout_stands_aside(ahead, sim.nodes_count);
}

/* Who may lead, and who is ready, as if all had the same view of each other. */
static void check_standing(void)
{
    const struct revision *cur = store_cur(&sim.store);
    size_t well = 0, ready = 0, candidates = 0;
    for (size_t i = 0; i < sim.nodes_count; i++)
        well += !node_is_faulty(&sim.nodes[i]) && sim.nodes[i].in_force == cur;
    for (const struct node *node = sim.nodes; node < sim.nodes + sim.nodes_count; node++) {
        bool faulty = node_is_faulty(node);
        candidates += !yields(node);
        ready += is_ready(node);
        if (faulty && well > 0 && !yields(node))
            sim_fail(LEADER, "%s may lead with its fault", node->name);
        if (faulty && node->in_force != cur && well + 1 == sim.nodes_count && is_ready(node))
            sim_fail(READY, "%s is ready with an old revision", node->name);
    }
    if (candidates == 0)
        sim_fail(LEADER, "nobody may lead");
    if (ready * 2 < sim.nodes_count)
        sim_fail(READY, "only %zu nodes are ready", ready);
    sights[S_YIELDED] += candidates < sim.nodes_count;
    sights[S_UNREADY] += ready < sim.nodes_count;
}

static void check_end(void)
{
    struct policy_rollout record;
    gtm_intent_next_read(&sim.store.store, &record);
    if (policy_rollout_runs(&record))
        sim_fail(ONE_REVISION, "revision %" PRId64 " is still on its way", record.rev);
    for (size_t i = 0; i < sim.nodes_count; i++)
        if (node_runs(&sim.nodes[i]) &&
            (sim.nodes[i].tried || sim.nodes[i].in_force != store_cur(&sim.store)))
            sim_fail(ONE_REVISION, "%s answers from another revision", sim.nodes[i].name);
}

static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    memset(&sim, 0, sizeof(sim));
    sim.now = TICK_MS;
    sim.trace = trace;
    sim.mutant = (enum mutant)kind->mutant;
    sim.only = (enum invariant)kind->caught_by;
    gtm_rand_seed(&sim.rand, seed);
    make_world(seed);
    for (; !sim.broken && sim.now < SETTLED_MS; sim.now += TICK_MS) {
        if (sim.now > BEGIN_MS && sim.now < HEALED_MS)
            trouble();
        if (sim.now == HEALED_MS && !sim.calm)
            sim.nodes[0].dead_until = UINT64_MAX / 2; /* the leader does not come back */
        store_tick();
        for (size_t i = 0; i < sim.nodes_count; i++)
            node_tick(&sim.nodes[i]);
        check_nodes();
        if (sim.has_sickness) {
            recover();
            check_standing();
        }
    }
    check_end();
    store_end();
    return (struct sim_failure){sim.broken ? invariant_words[sim.broken] : NULL, sim.failure};
}

/* --- seeds --- */

static bool report(uint64_t seeds)
{
    return sim_print_counts("seen", sight_words, sights, SIGHTS) || seeds < SEEDS;
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {
        .seeds = SEEDS, .run = run, SIM_MUTANTS_OF(mutant_kinds), .report = report};
    return sim_main(argc, argv, &simulator);
}
