/* SPDX-License-Identifier: Apache-2.0
 *
 * policies/failover/domain.h against really losing the regions: in random worlds each fate's are
 * taken away, and those who decide in earnest are asked (the quorum of vantages, voters and seals,
 * policies, the simulation of a loss). A mutant shows the analysis a world that is a little wrong;
 * each must be caught.
 */
#include "gtm/base/rand.h"
#include "gtm/failover/groups/groups_int.h"
#include "policies/capacity/loss_table.h"
#include "policies/failover/domain.h"
#include "policies/quorum.h"
#include "replication/core/failover/voters.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/parse.h"
#include "tests/support/policy_show.h"

#include <stdio.h>
#include <string.h>

#define WORLDS  2000
#define REGIONS 6
#define POOLS   3

enum mutant {
    NONE = 0,
    MORE_ACKS,
    NO_PAIRS,
    NO_ASYNC,
    NEVER_BLOCKS,
    NO_BACKUP,
    NO_ROUTES,
    OTHER_QUORUM,
    ONE_ETCD,
    OTHER_VALUE,
    MUTANTS
};

static struct gtm_rand dice;
static unsigned seen[GTM_FATE_KINDS];

static unsigned below(unsigned n)
{
    return gtm_rand_below(&dice, n);
}

/* --- worlds --- */

static void add_regions(struct gtm_buf *t, unsigned regions)
{
    static const char *const quorums[] = {"majority", "any", "all"};
    gtm_buf_adds(t, "regions:\n");
    for (unsigned r = 0; r < regions; r++) {
        gtm_buf_addf(t, "  - {name: r%u, etcd_members: %u, ", r, below(3));
        gtm_buf_addf(t, "fate: {account: a%u", below(3));
        gtm_buf_addf(t, below(4) ? ", country: c%u}" : "}", below(2));
        gtm_buf_addf(t, below(2) ? ", failure_domain: d%u" : " ", below(2));
        gtm_buf_addf(t, below(2) ? ", cloud: p%u/x}\n" : "}\n", below(2));
    }
    gtm_buf_addf(t, "capacity: {survive: any_region}\nhealth: {quorum: %s, vantages: [r0",
                 quorums[below(3)]);
    for (unsigned r = 1; r < regions; r++)
        gtm_buf_addf(t, below(3) ? ", r%u" : " ", r);
    gtm_buf_adds(t, "]}\n");
}

static void add_group(struct gtm_buf *t, unsigned g, unsigned regions)
{
    unsigned members = 2 + below(5), voters = 2 + below(members - 1), kind = below(4);
    gtm_buf_addf(t, "  - {name: g%u, driver: %s, mode: %s, ", g, kind == 0 ? "kv" : "postgresql",
                 kind == 1 ? "asynchronous" : "synchronous");
    if (kind > 1) {
        gtm_buf_addf(t, "sync: {acks: %u, ", 1 + below(voters - 1));
        gtm_buf_adds(t, members % 2 ? "standbys: same_region, " : "");
        gtm_buf_addf(t, "when_no_voter: %s}, ", below(3) ? "block" : "continue");
    }
    unsigned first = below(regions), second = below(regions - 1);
    second += second >= first;
    if (kind > 0 && below(2))
        gtm_buf_addf(t, "failover: {pairs: [[r%u, r%u]]}, ", first, second);
    gtm_buf_adds(t, "members: [");
    for (unsigned m = 0; m < members; m++) {
        unsigned any = below(regions);
        gtm_buf_addf(t, "{name: m%u, region: r%u, addresses: 192.0.2.%u, async: %s%s}, ", m,
                     m == 0   ? first
                     : m == 1 ? second
                              : any,
                     10 * g + m + 1, m < voters ? "false" : "true",
                     kind == 3 && m == 2 && m < voters ? ", holds: log" : "");
    }
    gtm_buf_adds(t, "]}\n");
}

static void add_answers(struct gtm_buf *t, unsigned regions)
{
    gtm_buf_adds(t, "pools:\n");
    for (unsigned p = 0; p < POOLS; p++) {
        gtm_buf_addf(t, "  - {name: p%u, endpoints: [", p);
        for (unsigned e = 0, count = 1 + below(5); e < count; e++)
            gtm_buf_addf(t,
                         "{name: e%u, region: r%u, addresses: 192.0.2.%u, "
                         "capacity: {requests_per_s: 100}}, ",
                         e, below(regions), 100 + 10 * p + e);
        gtm_buf_adds(t, "]}\n");
    }
    gtm_buf_addf(t, "policies:\n  - {name: a, pool: p0, steer: multivalue%s}\n",
                 below(2) ? ", all_down: backup, backup: {pool: p1}" : "");
    gtm_buf_addf(t, "  - {name: b, steer: weighted, to: [{endpoint: p1/e0, weight: 1}%s]}\n",
                 below(2) ? ", {policy: a, weight: 1}" : "");
    gtm_buf_addf(t, "  - {name: c, pool: p2, steer: %s}\n",
                 below(2) ? "geo, routes: [{match: {country: [DE]}, policy: b}]" : "multivalue");
    gtm_buf_adds(t, "zones: [{name: example.com, file: z, names: [{name: a, policy: a}, "
                    "{name: b, policy: b}, {name: c, policy: c}]}]\n");
}

static void mutate(struct gtm_intent *intent, enum mutant mutant)
{
    for (struct gtm_group *g = intent->groups; g < intent->groups + intent->groups_count; g++) {
        g->acks += mutant == MORE_ACKS;
        g->has_pairs &= mutant != NO_PAIRS;
        g->when_no_voter = mutant == NEVER_BLOCKS ? GTM_NO_VOTER_CONTINUE : g->when_no_voter;
        g->members[g->members_count - 1].async &= mutant != NO_ASYNC;
    }
    intent->policies[0].has_backup &= mutant != NO_BACKUP;
    if (mutant == NO_ROUTES && intent->policies[2].routes_count)
        intent->policies[2].routes[0].has_policy = false;
    intent->quorum = mutant == OTHER_QUORUM ? GTM_QUORUM_MAJORITY : intent->quorum;
    if (mutant == ONE_ETCD)
        intent->regions[0].fate->etcd_members = 1;
    if (mutant == OTHER_VALUE)
        intent->regions[0].fate->words[0].value[1] = '0';
}

/* --- really losing them --- */

struct loss {
    const struct gtm_intent *intent;
    const struct policy_domain_running *running;
    const struct policy_survey *survey;
    bool gone[REGIONS];
    unsigned count[POLICY_DOMAIN_KINDS];
    bool now[POLICY_DOMAIN_KINDS];
};

static void lose_nodes(struct loss *l)
{
    const struct gtm_intent *in = l->intent;
    unsigned etcd[2] = {0}, controllers[2] = {0}, servers[2] = {0};
    struct policy_vote votes[REGIONS];
    size_t count = 0;
    for (size_t r = 0; r < in->regions_count; r++) {
        etcd[l->gone[r]] += in->regions[r].fate->etcd_members;
        controllers[l->gone[r]] += l->running->controllers[r];
        servers[l->gone[r]] += l->running->name_servers[r];
    }
    l->count[GTM_FATE_ETCD] = etcd[1] > 0 && etcd[0] <= etcd[1];
    l->count[GTM_FATE_CONTROLLERS] = controllers[1] > 0 && controllers[0] == 0;
    l->count[GTM_FATE_NAME_SERVERS] = servers[1] > 0 && servers[0] == 0;
    for (int down = 0; down < 2; down++) {
        enum gtm_health say = down ? GTM_HEALTH_DOWN : GTM_HEALTH_UP;
        count = 0;
        for (size_t i = 0; i < in->vantages_count; i++)
            if (!l->gone[in->vantages[i]])
                votes[count++] = (struct policy_vote){(uint16_t)i, true, .health = (uint8_t)say};
        l->count[GTM_FATE_VANTAGES] |=
            policy_quorum(votes, count, (unsigned)in->vantages_count, in->quorum,
                          down ? GTM_HEALTH_UP : GTM_HEALTH_DOWN)
                .health != say;
    }
}

static void lose_group(struct loss *l, size_t index)
{
    static struct repl_spec spec;
    const struct gtm_group *group = &l->intent->groups[index];
    struct gtm_error err = {0};
    uint32_t left = 0, voting = 0, found = 0, logs = 0;
    for (size_t m = 0; m < group->members_count; m++) {
        left |= l->gone[group->members[m].region] ? 0 : repl_bit((int)m);
        voting |= group->members[m].async ? 0 : repl_bit((int)m);
        logs |= group->members[m].holds == GTM_HOLDS_LOG ? repl_bit((int)m) : 0;
    }
    l->count[GTM_FATE_COPIES] += !(left & ~logs);
    if (left && group->driver == GTM_DRIVER_KV)
        l->count[GTM_FATE_QUORUM] += repl_count(voting & left) < repl_count(voting) / 2 + 1;
    if (!(left & ~logs) || group->driver == GTM_DRIVER_KV)
        return;
    assert_int_equal(
        gtm_groups__make_spec(&(struct gtm__spec_source){.intent = l->intent, .group = group},
                              &spec, &err),
        0);
    for (int p = 0; p < spec.members_count; p++) {
        bool lives = left & repl_bit(p), is = l->running->primaries[index] == p + 1;
        struct repl_quorum before = repl_quorum_of(&spec, p, UINT32_MAX);
        struct repl_quorum after = repl_quorum_of(&spec, p, left);
        bool bad[POLICY_DOMAIN_KINDS] = {
            [GTM_FATE_WRITES] =
                !lives && before.acks && repl_count(before.voters & left) < repl_seal_size(before),
            [GTM_FATE_VOTERS] = lives && repl_count(after.voters & left) < after.acks,
            [GTM_FATE_TARGETS] = !lives && !(spec.members[p].successors & voting & left & ~logs)};
        for (unsigned kind = 0;
             (is || !(spec.members[p].async || spec.members[p].log)) && kind < POLICY_DOMAIN_KINDS;
             kind++) {
            found |= bad[kind] ? 1u << kind : 0;
            l->now[kind] |= bad[kind] && is;
        }
    }
    for (unsigned kind = 0; kind < POLICY_DOMAIN_KINDS; kind++)
        l->count[kind] += found >> kind & 1;
}

static void lose_answers(struct loss *l)
{
    static struct policy_usable usable;
    const struct gtm_intent *in = l->intent;
    struct gtm_states *states = gtm_states_new(in);
    for (size_t p = 0; p < in->pools_count; p++) {
        bool serves = false;
        for (size_t e = 0; e < in->pools[p].endpoints_count; e++) {
            bool gone = l->gone[in->pools[p].endpoints[e].region];
            gtm_states_set_health(states, p, e, GTM_FAMILY_V4,
                                  gone ? GTM_HEALTH_DOWN : GTM_HEALTH_UP, NULL);
            serves |= gtm_states_serves(states, p, e, GTM_FAMILY_V4);
        }
        l->count[GTM_FATE_POOL] += !serves;
    }
    for (unsigned p = 0; p < in->policies_count; p++) {
        policy_usable(&(struct policy_env){.intent = in, .states = states, .family = GTM_FAMILY_V4},
                      p, &usable);
        l->count[GTM_FATE_POLICY] += usable.mode != POLICY_NORMAL && usable.mode != POLICY_BACKUP;
    }
    gtm_states_free(states);
}

static void lose_room(struct loss *l)
{
    const struct policy_services *all = l->survey->all;
    struct policy_scenario lose = {0};
    for (size_t r = 0; r < l->intent->regions_count; r++)
        if (l->gone[r])
            lose.region[lose.count++] = (uint16_t)r;
    for (size_t s = 0; s < all->count; s++) {
        bool any_left = false;
        for (size_t i = 0; i < all->services[s].sites_count; i++)
            any_left |= !l->gone[all->services[s].sites[i].region];
        struct gtm_json *run = policy_simulate_loss(
            &(struct policy_table_input){l->survey, .pool = (int)all->first_pool[s]}, &lose);
        l->count[GTM_FATE_ROOM] += any_left && strcmp(gtm_json_str(run, "fit", ""), "short") == 0;
        gtm_json_free(run);
    }
}

/* --- the comparison --- */

static const struct policy_domain *fate_named(const struct policy_domains *t, const char *key,
                                              const char *value)
{
    for (size_t i = 0; i < t->count; i++)
        for (const struct policy_domain_name *n = t->domains[i].names; n; n = n->next)
            if (strcmp(n->key, key) == 0 && strcmp(n->value, value) == 0)
                return &t->domains[i];
    return NULL;
}

/* What differs; NULL: nothing. */
static const char *compare(const struct policy_domains *t, struct loss l, const char *key,
                           const char *value)
{
    const struct policy_domain *fate = fate_named(t, key, value);
    size_t gone = 0;
    for (unsigned r = 0; r < l.intent->regions_count; r++) {
        const char *has = gtm_fate_value(&l.intent->regions[r], key);
        gone += l.gone[r] = has && strcmp(has, value) == 0;
        if (!fate || policy_regionset_has(&fate->names->regions, r) != l.gone[r])
            return "regions";
    }
    l.count[GTM_FATE_EVERYTHING] = gone == l.intent->regions_count;
    if (!l.count[GTM_FATE_EVERYTHING]) {
        lose_nodes(&l);
        for (size_t g = 0; g < l.intent->groups_count; g++)
            lose_group(&l, g);
        lose_answers(&l);
        if (l.survey)
            lose_room(&l);
    }
    for (unsigned kind = 0; fate && kind < POLICY_DOMAIN_KINDS; kind++) {
        const struct policy_domain_finding *f = &fate->findings[kind];
        bool by_primary = kind >= GTM_FATE_WRITES && kind <= GTM_FATE_TARGETS;
        seen[kind] += l.count[kind] > 0;
        if ((l.survey || kind != GTM_FATE_ROOM) &&
            (f->count + f->alone != l.count[kind] || (by_primary && f->first.now != l.now[kind])))
            return gtm_fate_kind_words[kind];
    }
    return NULL;
}

static struct policy_survey *make_survey(const struct gtm_intent *intent)
{
    struct policy_survey *survey = policy_survey_new(intent);
    for (size_t i = 0; i < survey->all->sites_count; i++)
        survey->all->sites[i].demand = survey->all->sites[i].full_weight > 0 ? 10 + below(50) : 0;
    assert_int_equal(policy_survey_evaluate(survey), 0);
    return survey;
}

static const char *run_world(uint64_t seed, enum mutant mutant)
{
    struct policy_domain_running running = {.in_cluster = true};
    struct gtm_buf text = {0};
    const char *wrong = NULL;
    gtm_rand_seed(&dice, seed);
    unsigned regions = 3 + below(REGIONS - 2);
    add_regions(&text, regions);
    gtm_buf_adds(&text, "groups:\n");
    for (unsigned g = 0; g < 2; g++)
        add_group(&text, g, regions);
    add_answers(&text, regions);
    struct gtm_intent *real = cluster_parse(text.data), *shown = cluster_parse(text.data);
    mutate(shown, mutant);
    for (unsigned r = 0; r < regions; r++) {
        running.controllers[r] = (uint16_t)below(2);
        running.name_servers[r] = (uint16_t)below(3);
    }
    for (unsigned g = 0; g < 2; g++)
        running.primaries[g] = (int8_t)below((unsigned)real->groups[g].members_count + 1);
    struct policy_survey *survey =
        seed % 8 == 0 ? make_survey(real) : NULL; /* simulating is slow */
    struct policy_domains *t =
        policy_domains_new(&(struct policy_domain_input){shown, &running, .survey = survey});
    struct loss loss = {real, &running, .survey = survey};
    for (const struct gtm_region *r = real->regions; !wrong && r < real->regions + regions; r++) {
        wrong = compare(t, loss, GTM_FATE_REGION, r->name);
        for (size_t w = 0; !wrong && w < r->fate->count; w++)
            wrong = compare(t, loss, r->fate->words[w].key, r->fate->words[w].value);
    }
    if (wrong && !mutant)
        fprintf(stderr, "seed %llu: %s differs in\n%s", (unsigned long long)seed, wrong, text.data);
    policy_domains_free(t);
    policy_survey_unref(survey);
    gtm_intent_unref(real);
    gtm_intent_unref(shown);
    gtm_buf_fini(&text);
    return wrong;
}

static void each_fate_takes_what_its_loss_does(void **state)
{
    for (uint64_t seed = 1; seed <= WORLDS; seed++)
        assert_null(run_world(seed, NONE));
    for (unsigned kind = 0; kind < POLICY_DOMAIN_KINDS; kind++)
        if (seen[kind] < 20)
            fail_msg("only %u fates take %s", seen[kind], gtm_fate_kind_words[kind]);
}

static void every_mutant_is_caught(void **state)
{
    for (enum mutant mutant = NONE + 1; mutant < MUTANTS; mutant++) {
        uint64_t seed = 1;
        while (seed <= WORLDS && !run_world(seed, mutant))
            seed++;
        if (seed > WORLDS)
            fail_msg("mutant %d lives", (int)mutant);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_fate_takes_what_its_loss_does),
                                       cmocka_unit_test(every_mutant_is_caught)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
