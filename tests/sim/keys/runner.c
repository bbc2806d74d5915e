/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader that drives policies/zones/keyroll.h, the operator, the faults, and the seeds.
 */
#include "tests/sim/lib/runner.h"
#include "tests/sim/keys/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define WILD_S (60 * DAY_S)
#define CALM_S (90 * DAY_S)

static const struct mutant_kind mutant_kinds[] = {
    {"no-servers", NO_SERVERS, 0, 1},
    {"no-whole", NO_WHOLE, 0, 2},
    {"no-away", NO_AWAY, 0, 4},
    {"given-up", GIVEN_UP, 0, 8},
    {"no-lag", NO_LAG, 0, 6},
    {"ttl-of-now", TTL_OF_NOW, 0, 1},
    {"calendar", CALENDAR, 0, 1},
    {"rush-signing", RUSH_SIGNING, 0, 3},
    {"rush-preparing", RUSH_PREPARING, 0, 1},
    {"rush-publishing", RUSH_PUBLISHING, 0, 1},
    {"rush-switching", RUSH_SWITCHING, 0, 1},
    {"rush-retiring", RUSH_RETIRING, 0, 2},
    {"rush-ds-roll", RUSH_DS_ROLL, 0, 6},
    {"rush-ds-unsign", RUSH_DS_UNSIGN, 0, 1},
    {"one-parent", ONE_PARENT, 0, 1},
    {"no-old-ds", NO_OLD_DS, 0, 1},
    {"old-look", OLD_LOOK, 0, 9},
    {"mute-is-none", MUTE_IS_NONE, 0, 1},
};
static const char *const names[NODES] = {"a", "b", "c", "d"};
static const uint32_t ttls_s[] = {600, 3600, 21600, 86400, 172800};

static void look(struct world *w)
{
    size_t asked = w->mutant == ONE_PARENT ? 1 : PARENTS;
    bool mute = w->now_s < w->mute_s;
    uint64_t some = 0, all = UINT64_MAX;
    for (size_t i = 0; i < asked && !mute; i++) {
        some |= w->parents[i].ds;
        all &= w->parents[i].ds;
    }
    if (w->mutant == NO_OLD_DS)
        some &= world_served(w).wants_ds;
    w->looked_s = w->now_s;
    w->finding = (struct policy_keyroll_parent){
        .answered = !mute || w->mutant == MUTE_IS_NONE, .ttl_s = w->ds_ttl_s, .ds = w->found};
    for (; some && w->finding.ds_count < sizeof w->found / sizeof w->found[0]; some &= some - 1) {
        unsigned n = (unsigned)__builtin_ctzll(some);
        struct policy_keyroll_ds *ds = &w->found[w->finding.ds_count++];
        world_name_key(w, n, ds->rdata);
        ds->everywhere = all >> n & 1;
    }
}

static uint64_t rushed_s(const struct world *w)
{
    enum policy_keyroll_phase phase = w->roll.phase;
    static const enum mutant rushes[POLICY_KEYROLL_PHASES] = {
        [POLICY_KEYROLL_SIGNING] = RUSH_SIGNING,
        [POLICY_KEYROLL_PREPARING] = RUSH_PREPARING,
        [POLICY_KEYROLL_PUBLISHING] = RUSH_PUBLISHING,
        [POLICY_KEYROLL_SWITCHING] = RUSH_SWITCHING,
        [POLICY_KEYROLL_RETIRING] = RUSH_RETIRING};
    if (w->wait.what == POLICY_KEYROLL_FOR_CACHES && w->mutant && w->mutant == rushes[phase])
        return w->wait.left_s;
    if (w->wait.what == POLICY_KEYROLL_FOR_DS_TTL &&
        w->mutant == (phase == POLICY_KEYROLL_SWITCHING ? RUSH_DS_ROLL : RUSH_DS_UNSIGN))
        return w->wait.left_s;
    return w->mutant == CALENDAR ? (uint64_t)w->jumped_s : 0;
}

static struct policy_keyroll_world told(struct world *w, struct policy_keyroll_server *servers)
{
    size_t count = 0;
    for (size_t i = 0; i < w->nodes_count; i++) {
        struct node *node = &w->nodes[i];
        bool given_up =
            w->mutant == NO_AWAY || (w->mutant == GIVEN_UP && w->now_s - node->left_s > 14 * DAY_S);
        if (node->state == FORGOTTEN || (node->state != UP && given_up))
            continue;
        servers[count] = (struct policy_keyroll_server){.node = names[i], .away = true};
        if (node->state == UP)
            servers[count] = (struct policy_keyroll_server){
                .node = names[i],
                .answers = true,
                .whole = w->now_s >= node->whole_s || w->mutant == NO_WHOLE,
                .step = w->mutant == NO_SERVERS ? w->roll.step : node->served.step,
                .longest_ttl_s = node->served.ttl_s};
        node->seen = node->state == UP;
        count++;
    }
    w->finding.age_ms = w->mutant == OLD_LOOK ? 0 : (uint64_t)(w->now_s - w->looked_s) * 1000 + 1;
    return (struct policy_keyroll_world){.age_ms =
                                             ((uint64_t)(w->now_s - w->had_s) + rushed_s(w)) * 1000,
                                         .now_s = w->now_s + w->jumped_s,
                                         .servers = servers,
                                         .servers_count = count,
                                         .lag_s = w->mutant == NO_LAG ? 0 : w->lag_s,
                                         .parent = w->finding};
}

/* Each step goes through its JSON; notes only now and then, which saves most of the time. */
static void store(struct world *w, const struct policy_keyroll *roll)
{
    expect(w, roll->step >= w->roll.step, "forward");
    bool moved = roll->step != w->roll.step;
    w->roll = *roll;
    if (moved || !chance(w, 50)) {
        struct gtm_json *json = policy_keyroll_json(roll);
        expect(w, policy_keyroll_read(json, &w->roll, NULL) == 0, "reads-its-own");
        gtm_json_free(json);
    }
    w->had_s = w->now_s;
    w->jumped_s = 0;
    if (w->mutant == TTL_OF_NOW)
        w->roll.cached_ms = 0;
    if (w->trace && moved)
        printf("%8" PRId64 " step %" PRIu64 " %s\n", w->now_s, roll->step,
               policy_keyroll_phase_words[roll->phase]);
}

static size_t make_keys(struct world *w, const enum policy_keyroll_job *jobs, size_t count,
                        unsigned algorithm, struct policy_keyroll_key *ret)
{
    for (size_t i = 0; i < count; i++) {
        w->algorithms[w->keys_made] = (uint8_t)algorithm;
        ret[i] = (struct policy_keyroll_key){.job = jobs[i]};
        world_name_key(w, w->keys_made++, ret[i].ds);
    }
    return count;
}

static int order_keys(struct world *w, struct policy_keyroll *roll,
                      const struct policy_keyroll_world *world)
{
    enum policy_keyroll_job jobs[2] = {POLICY_KEYROLL_ZSK, POLICY_KEYROLL_KSK};
    struct policy_keyroll_key keys[2];
    unsigned algorithm = chance(w, 2) ? 13 : 8;
    int count = 2;
    if (chance(w, 2)) {
        jobs[0] = POLICY_KEYROLL_CSK;
        count = 1;
    }
    if (!policy_keyroll_signs(roll))
        return policy_keyroll_begin(roll, world, keys,
                                    make_keys(w, jobs, (size_t)count, algorithm, keys), 0, NULL);
    if (chance(w, 2))
        algorithm = policy_keyroll_algorithm(roll->keys[0].ds);
    if (roll->phase != POLICY_KEYROLL_SIGNED || chance(w, 4))
        count = policy_keyroll_needs(roll, chance(w, 4), algorithm, jobs, NULL);
    return count < 0
               ? count
               : policy_keyroll_roll(roll, world, keys,
                                     make_keys(w, jobs, (size_t)count, algorithm, keys), NULL);
}

/* He orders anything at any time, but vouches only for what is true. */
static int operate(struct world *w, struct policy_keyroll *roll,
                   const struct policy_keyroll_world *world)
{
    bool rests = w->wait.what == POLICY_KEYROLL_FOR_NOTHING;
    uint32_t what = chance(w, rests ? 300 : 6000);
    uint64_t wanted = world_served(w).wants_ds;
    if (what < 8 && w->keys_made + 2 <= KEYS)
        return order_keys(w, roll, world);
    if (what == 8)
        return policy_keyroll_unsign(roll, world, NULL);
    if (what < (roll->phase == POLICY_KEYROLL_PUBLISHING ? 100 : 12))
        return policy_keyroll_cancel(roll, world, NULL);
    if (what < 200 && w->wait.what == POLICY_KEYROLL_FOR_LOOK && w->ordered_ds == wanted &&
        w->parents[0].ds == wanted && w->parents[1].ds == wanted)
        return policy_keyroll_vouch(roll, world, w->ds_ttl_s, false, NULL);
    return GTM_ESTATE;
}

static void lead(struct world *w)
{
    struct policy_keyroll_server servers[NODES];
    if (w->now_s < w->store_s)
        return;
    if (w->now_s - w->looked_s >= 6 * HOUR_S || (w->wait.asks_parent && chance(w, 2)))
        look(w);
    struct policy_keyroll_world world = told(w, servers);
    struct policy_keyroll roll = w->roll;
    if (w->wild && operate(w, &roll, &world) == 0) {
        store(w, &roll);
        world.age_ms = 0;
    }
    enum policy_keyroll_for before = w->wait.what;
    if (policy_keyroll_step(&roll, &world, &w->wait))
        store(w, &roll);
    if (w->trace && before != w->wait.what)
        printf("%8" PRId64 "   %s (%u s)\n", w->now_s, w->wait.text, w->wait.left_s);
    bool rests = roll.phase == POLICY_KEYROLL_SIGNED || roll.phase == POLICY_KEYROLL_UNSIGNED;
    expect(w, rests == !w->wait.text[0], "says-why");
}

static void befall(struct world *w)
{
    size_t n = chance(w, (int64_t)w->nodes_count);
    struct node *node = &w->nodes[n];
    struct parent *parent = &w->parents[chance(w, PARENTS)];
    uint32_t what = chance(w, 6000);
    bool may_fail = n > 0 && node->state == UP && node->seen && w->now_s >= w->store_s;
    if (what < 24 && may_fail) {
        node->state = what < 4 ? CUT_OFF : DOWN;
        node->left_s = w->now_s;
        node->back_s = w->now_s + (what < 6 ? chance(w, (what ? 7 : 30) * DAY_S) : 2 * TICK_S);
        node->back_s = what == 6 && !chance(w, 3) ? INT64_MAX : node->back_s;
        node->seen = false;
    } else if (what == 24 && node->back_s == INT64_MAX) {
        node->state = FORGOTTEN;
    } else if (what >= 25 && what < 29 && w->now_s >= w->store_s + DAY_S) {
        w->store_s = w->now_s + chance(w, DAY_S);
    } else if (what >= 30 && what < 36 && w->now_s >= w->mute_s + 2 * DAY_S) {
        w->mute_s = w->now_s + chance(w, DAY_S);
    } else if (what >= 40 && what < 70) {
        w->had_s = w->now_s; /* another leader */
    } else if (what >= 70 && what < 90) {
        w->jumped_s = 2 * DAY_S;
    } else if (what >= 90 && what < 105) {
        w->ttl_s = ttls_s[chance(w, 5)];
    } else if (what >= 200 && what < 230 && w->wait.what == POLICY_KEYROLL_FOR_DS_TTL &&
               !w->roll.vouched && w->now_s + 2 * TICK_S < w->had_s + w->wait.left_s &&
               w->now_s >= w->store_s && !(parent->was & ~world_served(w).signs_keys)) {
        parent->ds = parent->was; /* the registrar restores a backup */
        parent->changes_s = w->now_s + 3 * DAY_S;
    }
}

/* In the end the operator does what the wait says. */
static void forget_the_dead(struct world *w)
{
    for (size_t i = 0; w->wait.what == POLICY_KEYROLL_FOR_AWAY && i < w->nodes_count; i++)
        if (w->nodes[i].back_s == INT64_MAX && strcmp(w->wait.node, names[i]) == 0)
            w->nodes[i].state = FORGOTTEN;
}

/* A zone that comes with its keys, and has their DS at the parent. */
static void import(struct world *w)
{
    struct policy_keyroll roll = {0};
    expect(w, order_keys(w, &roll, &(struct policy_keyroll_world){0}) == 0, "begins");
    store(w, &roll);
    w->secondary = world_served(w);
    for (size_t i = 0; i < w->nodes_count; i++)
        w->nodes[i].served = w->secondary;
    w->ordered_ds = w->parents[0].ds = w->parents[1].ds = w->secondary.signs_keys;
}

static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    static struct world w;
    w = (struct world){
        .mutant = (enum mutant)kind->mutant, .trace = trace, .wild = true, .looked_s = -DAY_S};
    gtm_rand_seed(&w.rand, seed);
    w.nodes_count = 1 + chance(&w, NODES);
    w.ttl_s = w.secondary.ttl_s = ttls_s[chance(&w, 5)];
    w.ds_ttl_s = ttls_s[chance(&w, 4)];
    w.lag_s = chance(&w, 3) ? 0 : 4 * HOUR_S;
    w.reads_cds = chance(&w, 2);
    for (size_t i = 0; i < w.nodes_count; i++)
        w.nodes[i].served.ttl_s = w.ttl_s;
    if (!chance(&w, 4))
        import(&w);
    while (!w.broken && w.now_s < WILD_S + CALM_S &&
           (w.wild || w.wait.what != POLICY_KEYROLL_FOR_NOTHING)) {
        w.wild = w.now_s < WILD_S;
        if (w.wild && policy_keyroll_signs(&w.roll))
            befall(&w);
        if (!w.wild)
            forget_the_dead(&w);
        world_tick(&w);
        lead(&w);
    }
    expect(&w, w.wait.what == POLICY_KEYROLL_FOR_NOTHING, "comes-to-rest");
    if (trace)
        printf("%8" PRId64 " ends\n", w.now_s);
    return (struct sim_failure){w.broken, NULL};
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {
        .seeds = 1000, .run = run, SIM_MUTANTS_OF(mutant_kinds)};
    return sim_main(argc, argv, &simulator);
}
