/* SPDX-License-Identifier: Apache-2.0
 *
 * One gtmd in each region, with the real modules for health, agreement and capacity, and the real
 * policies. The first three regions have an etcd member.
 */
#include "tests/sim/outages/world.h"

#include "gtm/capacity/capacity.h"

#include <stdlib.h>
#include <string.h>

#define MEMBERS     3
#define ELECTION_MS 1500u
#define EPOCH_MS    INT64_C(1798192800000)

static struct node nodes[REGIONS_MAX];
static struct gtm_asking asking[REGIONS_MAX];
static struct policy_parts parts;
static int etcd_leader;
static uint64_t etcd_led_ms; /* the last moment at which it had a quorum, or could elect nobody */

static uint64_t mono_ns(void *ctx)
{
    return sim.now * 1000000;
}

static int64_t wall_ms(void *ctx)
{
    return EPOCH_MS + (int64_t)sim.now;
}

static bool report_of(void *node, const char *key, struct health_report *ret)
{
    return health_engine_report(((struct node *)node)->engine, key, ret) == GTM_OK;
}

static void check_now(void *node, const char *key)
{
    (void)!health_engine_check_now(((struct node *)node)->engine, key);
}

/* Queries are in proportion to requests. */
struct gtm_picture *__wrap_gtm_users_now(struct gtm_users *users)
{
    static struct gtm_picture picture;
    picture = (struct gtm_picture){
        .intent = sim.intent, .asking = asking, .asking_count = (size_t)sim.plan.regions};
    for (int r = 0; r < sim.plan.regions; r++)
        asking[r].per_s = sim.plan.demand[r] * sim.conditions[r].demand;
    return &picture;
}

/* The table of losses is for people, and would take a fifth of the time. */
int __wrap_policy_survey_evaluate(struct policy_survey *survey)
{
    return GTM_OK;
}

static void on_second(void *arg)
{
    struct node *n = arg;
    gtm_timer_start(n->second, 1000);
    gtm_state_look_again(n->base.state, n->engine);
    gtm_verdicts_second(n->base.verdicts, n->engine);
    gtm_modules_second(&n->modules);
}

static void start(struct node *n)
{
    sim_node_start(&n->base, sim.intent);
    checks_start(n);
    n->modules = (struct gtm_modules){0};
    n->base.host.modules = &n->modules;
    n->base.host.in_cluster = true;
    gtm_modules_add(
        &n->modules, &gtm_capacity_module,
        gtm_capacity_new(&n->base.host, &(struct gtm_capacity_opts){.state = n->base.state}));
    n->second = gtm_timer_new(&n->base.loop, on_second, n);
    gtm_timer_start(n->second, (uint64_t)between(0, 1000));
    n->flips = UINT64_MAX;
}

static void stop(struct node *n)
{
    gtm_modules_stop(&n->modules);
    sim_node_stop(&n->base);
    health_engine_free(n->engine);
    gtm_timer_free(n->second);
    sim_node_free(&n->base);
}

/* A commit also takes the leader a round trip to its nearest member. */
static void etcd_leads(int leader)
{
    unsigned quorum_ms = UINT32_MAX;
    etcd_leader = leader;
    for (int r = 0; r < MEMBERS; r++)
        if (r != leader && !sim.conditions[r].peers_cut && round_trip_ms(leader, r) < quorum_ms)
            quorum_ms = round_trip_ms(leader, r);
    for (int r = 0; r < cluster.count; r++)
        nodes[r].base.delay_ms = (round_trip_ms(r, leader) + quorum_ms) / 2;
    store_start();
}

static void step_etcd(void)
{
    int connected = 0, candidate = 0;
    for (int r = 0; r < MEMBERS; r++) {
        connected += !sim.conditions[r].peers_cut;
        candidate = sim.conditions[r].peers_cut ? candidate : r;
    }
    cluster.store_down |= connected < 2 || sim.conditions[etcd_leader].peers_cut;
    if (!cluster.store_down || connected < 2)
        etcd_led_ms = sim.now;
    else if (sim.now >= etcd_led_ms + ELECTION_MS)
        etcd_leads(candidate);
    store_tick();
}

static void steer(struct node *n)
{
    const struct policy_env env = {
        .intent = sim.intent, .states = gtm_state_facts(n->base.state)->states, .alone = true};
    struct policy_choice choice = {0};
    n->answers = (struct answers){{{0}}};
    n->flips = n->base.flips;
    for (int r = 0; r < sim.plan.regions; r++) {
        if (policy_choose(&env, 0, &(struct policy_class){&parts, asking[r].lists, (unsigned)r + 1},
                          &choice))
            abort();
        for (size_t i = 0; i < choice.options_count; i++) {
            const struct policy_option *option = &choice.options[i];
            const struct policy_member *members = choice.members + option->first;
            bool all = option->answers >= option->count;
            double sum = 0;
            for (size_t m = 0; m < option->count; m++)
                sum += all ? 1 : members[m].weight;
            for (size_t m = 0; m < option->count; m++)
                n->answers.to[r][members[m].endpoint] +=
                    option->share * (all ? 1 : members[m].weight) / sum;
        }
    }
    policy_choice_fini(&choice);
}

/* Half of a resolver's queries go to its own region's node, and the others to any. */
static void resolve(int home, double *ret)
{
    double sum = 0;
    for (int r = 0; r < cluster.count; r++) {
        double weight = sim.conditions[r].users_cut ? 0 : r == home ? cluster.count + 1 : 1;
        sum += weight;
        for (int s = 0; s < sim.servers; s++)
            ret[s] += weight * nodes[r].answers.to[home][s];
    }
    for (int s = 0; sum > 0 && s < sim.servers; s++)
        ret[s] /= sum;
}

void nodes_tick(struct answers *ret)
{
    step_etcd();
    for (struct node *n = nodes; n < nodes + cluster.count; n++) {
        const struct condition *c = &sim.conditions[n->base.index];
        n->base.cut = c->peers_cut;
        if (c->lost == n->base.runs)
            (c->lost ? stop : start)(n);
        if (n->base.runs && n->flips != n->base.flips)
            steer(n);
    }
    *ret = (struct answers){{{0}}};
    for (int r = 0; r < sim.plan.regions; r++)
        resolve(r, ret->to[r]);
}

void nodes_begin(void)
{
    policy_parts(sim.intent, 0, &parts);
    for (size_t r = 0; r < sim.intent->regions_count; r++) {
        nodes[r] = (struct node){.base = {.clock = {mono_ns, wall_ms, &nodes[r]},
                                          .report = report_of,
                                          .check_now = check_now}};
        sim_node_add(&nodes[r].base);
        asking[r] = (struct gtm_asking){.lists_count = parts.count};
        if (parts.count)
            policy_rank(sim.intent, 0, &(struct policy_place){.loc = &sim.plan.places[r]},
                        asking[r].lists);
    }
    etcd_leads((int)between(0, MEMBERS));
}

void nodes_end(void)
{
    for (struct node *n = nodes; n < nodes + cluster.count; n++)
        if (n->base.runs)
            stop(n);
    store_end();
}
