/* SPDX-License-Identifier: Apache-2.0
 *
 * Pictures and names of a published world. Who asks comes as the word of another node; where they
 * go is compared with real answers.
 */
#include "dns/answer/answer.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/turn.h"
#include "gtm/traffic/users/users_int.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/compile.h"
#include "tests/support/dns_ask.h"
#include "tests/support/parse.h"
#include "tests/support/publish_fixture.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define REGIONS 3
#define CLOSE   1e-6

/* The last octet of an address is its region + 1. */
static const char world[] =
    "regions: [{name: us}, {name: eu}, {name: ap}]\n"
    "pools:\n"
    "- {name: p, endpoints: [{name: a, region: us, addresses: [192.0.2.1, \"2001:db8::1\"]},\n"
    "    {name: b, region: us, addresses: 192.0.3.1, weight: 300},\n"
    "    {name: c, region: eu, addresses: 192.0.2.2}, {name: d, region: ap, addresses: "
    "192.0.2.3}]}\n"
    "- {name: q, endpoints: [{name: a, region: eu, addresses: 192.0.4.2},\n"
    "    {name: b, region: ap, addresses: 192.0.4.3, weight: 50}]}\n"
    "- {name: h, endpoints: [{name: a, region: us, host: a.example.net},\n"
    "    {name: b, region: eu, host: b.example.net}]}\n"
    "policies:\n"
    "- {name: geo, pool: p, steer: geo, routes: [{match: {networks: [11.1.0.0/16]}, regions: [eu, "
    "ap]},\n"
    "    {match: {networks: [11.2.0.0/16]}, policy: weights}]}\n"
    "- {name: weights, pool: q, steer: weighted}\n"
    "- {name: canary, steer: weighted, to: [{policy: geo, weight: 9}, {endpoint: q/b, weight: "
    "1}]}\n"
    "- {name: first, pool: p, steer: failover, order: [ap, us], all_down: backup, backup: {pool: "
    "q}}\n"
    "- {name: closed, pool: q, steer: failover, order: [eu], all_down: fail_closed}\n"
    "- {name: all, pool: p, steer: multivalue, all_down: last_good}\n"
    "- {name: least, pool: p, steer: response_time}\n"
    "- {name: host, pool: h, steer: failover, order: [us, eu]}\n"
    "groups: [{name: g, driver: postgresql, mode: synchronous, members: [\n"
    "    {name: a, region: us, addresses: 192.0.5.1}, {name: b, region: eu, addresses: "
    "192.0.5.2},\n"
    "    {name: c, region: ap, addresses: 192.0.5.3}]}]\n"
    "zones: [{name: example.com, file: %s, names: [{name: geo, policy: geo},\n"
    "    {name: canary, policy: canary}, {name: first, policy: first}, {name: closed, policy: "
    "closed},\n"
    "    {name: all, policy: all}, {name: least, policy: least}, {name: host, types: CNAME, "
    "policy: host},\n"
    "    {name: six, types: AAAA, policy: geo}, {name: w, group: g, role: writer},\n"
    "    {name: r, group: g, role: reader}, {name: \"@\", alias: w}]}]\n";
static const char *const policies[] = {"geo", "canary", "first", "closed", "all", "least"};
enum { LEAST = 6, GROUP_NAME = 8 };

static struct fixture *f;
static struct gtm_facts *facts;
static struct gtm_loop *loop;
static struct gtm_clock_fake fake;
static struct gtm_users *users;
static struct gtm__window other; /* who asks the other node */
static struct dns_tally tally;

static const struct gtm_facts *get_facts(void *ctx)
{
    return facts;
}

static size_t others(void *ctx, gtm_users_hear_fn *hear, void *arg)
{
    struct gtm_json *word = gtm__word_of(facts->intent, &other, &(struct gtm__counted){.run = 1});
    hear(arg, "other", word);
    hear(arg, "older", NULL);
    gtm_json_free(word);
    return 2;
}

static void flip(void)
{
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        gtm_facts_update_pool(facts, p, 1);
        gtm_touched_add(&f->touched, p);
    }
    assert_int_equal(gtm_publisher_flip(f->pub, facts->states, &f->touched, &(struct gtm_error){0}),
                     0);
    gtm_touched_clear(&f->touched);
}

static void install(const char *text)
{
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = cluster_parse(text);
    struct gtm_compiled *compiled = gtm_compile(intent, NULL, NULL, &diags);
    assert_non_null(compiled);
    gtm_facts_free(facts);
    facts = gtm_facts_new(intent);
    gtm_touched_fini(&f->touched);
    assert_int_equal(gtm_touched_init(&f->touched, intent->pools_count), 0);
    assert_int_equal(gtm_publisher_install(f->pub, compiled, facts->states, &(struct gtm_error){0}),
                     0);
    gtm_compiled_unref(compiled);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    flip();
}

static void writer_is(const char *name)
{
    struct gtm_group_names names = {
        .epoch = 1, .why = "has no writer", .standbys_count = 2, .standbys = {{"b", 1}, {"c", 1}}};
    snprintf(names.writer, sizeof(names.writer), "%s", name);
    assert_int_equal(gtm_publisher_group(f->pub, "g", &names), 0);
    flip();
}

static int setup(void **state)
{
    char text[sizeof(world) + sizeof(f->zone_path)];
    const char *path = strstr(world, "%s");
    publish_setup(state);
    f = *state;
    snprintf(text, sizeof(text), "%.*s%s%s", (int)(path - world), world, f->zone_path, path + 2);
    install(text);
    writer_is("a");
    loop = gtm_loop_new();
    gtm_clock_fake_init(&fake);
    other = (struct gtm__window){.seconds = 10};
    users = gtm_users_new(&(struct gtm_users_opts){.loop = loop,
                                                   .clock = &fake.clock,
                                                   .publisher = f->pub,
                                                   .facts = get_facts,
                                                   .others = others});
    return 0;
}

static int teardown(void **state)
{
    gtm_users_free(users);
    gtm_loop_free(loop);
    gtm__askers_fini(&other.askers);
    gtm_facts_free(facts);
    facts = NULL;
    return publish_teardown(state);
}

static const struct gtm_picture *picture(void)
{
    fake.mono_ns += 1000000000;
    gtm_users_second(users, NULL);
    return gtm_users_now(users);
}

static void on_asker(void *ctx, const struct dns_asker *asker)
{
    const struct policy_regions *lists = NULL;
    struct gtm_steered steered;
    size_t parts = 0;
    char text[GTM__ASKER_BYTES];
    assert_true(
        gtm_compiled_asker(gtm_publisher_compiled(f->pub), asker, &steered, &lists, &parts));
    gtm__asker_print(facts->intent, &steered, asker->kind, lists, parts, text);
    assert_true(gtm__window_add(&other, text, asker->questions));
}

/* Real questions, which are counted. got (may be NULL): first addresses by region; the last, none.
 */
static void ask(const char *label, uint16_t type, unsigned place, unsigned times, double *got)
{
    static uint64_t seed;
    struct dns_client client = {.family = 4, .addr = {11, (uint8_t)place, 0, 1}};
    struct dns_answerer answerer;
    uint8_t query[512], out[512];
    char name[64];
    snprintf(name, sizeof(name), "%s.example.com", label);
    size_t len = ask_packet(&(struct ask){.name = name, .type = type}, query);
    dns_answerer_init(&answerer, ++seed);
    answerer.tally = &tally;
    for (unsigned i = 0; i < times; i++) {
        size_t n = dns_answer(&answerer, f->view, &client, query, len, out, sizeof(out));
        if (got)
            got[n > len ? out[len + 15] - 1 : REGIONS]++;
    }
    dns_tally_take(&tally, on_asker, NULL, &(struct dns_answered){0, 0});
}

static void set_health(unsigned pool, unsigned endpoint, enum gtm_health health)
{
    for (unsigned family = 0; family < GTM_FAMILY_COUNT; family++)
        gtm_states_set_health(facts->states, pool, endpoint, family, health, NULL);
}

static void shake(struct gtm_rand *rand, bool calm)
{
    static const enum gtm_health healths[] = {GTM_HEALTH_UP, GTM_HEALTH_UNKNOWN, GTM_HEALTH_DOWN,
                                              GTM_HEALTH_DOWN, GTM_HEALTH_DEGRADED};
    uint32_t weights[4];
    for (unsigned p = 0; p < 2; p++) {
        for (unsigned e = 0; e < facts->intent->pools[p].endpoints_count; e++) {
            bool ramps = !calm && gtm_rand_below(rand, 4) == 0;
            bool drained = !calm && gtm_rand_below(rand, 6) == 0;
            set_health(p, e, healths[gtm_rand_below(rand, calm ? 2 : 5)]);
            gtm_states_set_share(facts->states, p, e, GTM_FAMILY_ANY,
                                 ramps ? 250 * gtm_rand_below(rand, 4) : GTM_SHARE_FULL, NULL);
            gtm_states_set_admin(facts->states, p, e, drained ? GTM_ADMIN_DRAIN : GTM_ADMIN_AUTO,
                                 NULL);
            weights[e] = 1 + gtm_rand_below(rand, 100);
        }
        for (unsigned r = 0; r < REGIONS; r++)
            gtm_states_set_shed(facts->states, p, r, calm ? 0 : 500 * gtm_rand_below(rand, 3),
                                NULL);
    }
    assert_int_equal(gtm_states_set_balance(facts->states, LEAST, weights, 4, NULL), 0);
    flip();
}

/* Shares sum to 1; what has left a region and has come to it is the difference of its shares. */
static void assert_balanced(const struct gtm_picture *p)
{
    double now = p->nowhere, before = 0, lost = 0;
    for (size_t r = 0; r < p->intent->regions_count; r++) {
        double rest = p->before[r] - p->now[r], first = 0;
        for (size_t i = 0; i < p->flows.count; i++)
            rest += ((p->flows.items[i].to == r) - (p->flows.items[i].from == r)) *
                    p->flows.items[i].value;
        for (size_t i = 0; i < p->choices.count; i++)
            first += p->choices.items[i].from == r ? p->choices.items[i].value : 0;
        assert_true(rest > -CLOSE); /* who gets nothing */
        assert_float_equal(first, p->before[r], CLOSE);
        lost += rest;
        now += p->now[r];
        before += p->before[r];
    }
    assert_float_equal(now, 1, CLOSE);
    assert_float_equal(before, 1, CLOSE);
    assert_float_equal(lost, p->nowhere, CLOSE);
    for (size_t i = 0; i < p->flows.count; i++)
        assert_true(p->flows.items[i].from != p->flows.items[i].to && p->flows.items[i].value > 0 &&
                    (i == 0 || p->flows.items[i].value <= p->flows.items[i - 1].value));
}

static void shares_are_those_of_real_answers(void **state)
{
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 1);
    for (unsigned round = 0; round < 300; round++) {
        double got[REGIONS + 1] = {0}, asked = 0;
        bool calm = round % 10 == 0;
        shake(&rand, calm);
        gtm__askers_fini(&other.askers);
        for (unsigned i = 0; i < 8; i++) {
            unsigned times = 300 + gtm_rand_below(&rand, 200);
            ask(policies[(round + i / 4) % 6], A, gtm_rand_below(&rand, 3), times, got);
            asked += times;
        }
        const struct gtm_picture *p = picture();
        assert_balanced(p);
        assert_float_equal(p->questions_per_s, asked / 10, 0.1);
        assert_float_equal(p->nowhere, got[REGIONS] / asked, CLOSE);
        for (unsigned r = 0; r < REGIONS; r++) {
            assert_float_equal(p->now[r], got[r] / asked, 0.04);
            assert_true(!calm || fabs(p->now[r] - p->before[r]) < 1e-12);
        }
        assert_true(!calm || p->flows.count == 0);
        assert_true(p->nodes_counted == 2 && p->nodes_total == 3);
    }
}

static void assert_flow(unsigned to, double share, enum gtm_flow_why why)
{
    flip();
    const struct gtm_picture *p = picture();
    assert_int_equal(p->flows.count, 1);
    assert_int_equal(p->flows.items[0].to, to);
    assert_float_equal(p->flows.items[0].value, share, CLOSE);
    assert_string_equal(gtm_flow_why_words[p->flows.items[0].of], gtm_flow_why_words[why]);
}

static void flows_say_why(void **state)
{
    ask("geo", A, 1, 10, NULL); /* eu, then ap */
    gtm_states_set_shed(facts->states, 0, EU, 200, NULL);
    assert_flow(AP, 0.2, GTM_FLOW_FULL);
    facts->shifted[EU] = 200;
    assert_flow(AP, 0.2, GTM_FLOW_SHIFTED);
    facts->shifted[EU] = 0;
    gtm_states_set_share(facts->states, 0, 2, GTM_FAMILY_ANY, 0, NULL);
    assert_flow(AP, 1, GTM_FLOW_RECOVERING);
    gtm_states_set_region_admin(facts->states, EU, GTM_ADMIN_DRAIN, NULL);
    assert_flow(AP, 1, GTM_FLOW_DRAINED);
    set_health(0, 2, GTM_HEALTH_DOWN);
    set_health(0, 3, GTM_HEALTH_DOWN);
    assert_flow(US, 1, GTM_FLOW_DOWN);
    assert_int_equal(picture()->choices.items[0].to, AP); /* of a calm day */
}

static void hosts_have_a_second_region(void **state)
{
    ask("host", A, 0, 1, NULL);
    const struct gtm_picture *p = picture();
    assert_true(p->choices.count == 1 && p->choices.items[0].from == US &&
                p->choices.items[0].to == EU);
}

static void a_group_is_where_its_writer_is(void **state)
{
    ask("w", A, 0, 6, NULL);
    ask("r", A, 0, 4, NULL);
    ask("w", AAAA, 0, 50, NULL);
    assert_float_equal(picture()->now[US], 0.6, CLOSE);
    writer_is("");
    const struct gtm_picture *p = gtm_users_now(users);
    assert_balanced(p);
    assert_float_equal(p->nowhere, 0.6, CLOSE);
    writer_is("b");
    p = gtm_users_now(users);
    assert_balanced(p);
    assert_float_equal(p->now[EU], 0.8, CLOSE);
    assert_int_equal(p->flows.count, 0);
}

/* A letter for each name: served, degraded, unserved. */
static void assert_names(const char *want, size_t name, const char *why)
{
    char got[16] = "", text[GTM_NAME_WHY_BYTES];
    size_t by_state[GTM_NAME_STATES] = {0};
    flip();
    struct gtm_names *names = gtm_names_now(f->pub, facts, NULL);
    const struct gtm_bunches *all = gtm_compiled_bunches(gtm_names_compiled(names));
    for (size_t n = 0; n < all->names; n++) {
        got[n] = gtm_name_state_words[gtm_names_state(names, all->bunch_of[n])][0];
        by_state[gtm_names_state(names, all->bunch_of[n])]++;
    }
    assert_string_equal(got, want);
    if (why)
        assert_non_null(strstr(gtm_names_why(names, all->bunch_of[name], text), why));
    const struct gtm_name_counts *counts = gtm_users_name_counts(users);
    const char *at = got;
    assert_memory_equal(counts->by_state, by_state, sizeof(by_state));
    for (size_t i = 0; i < GTM_NAMES_HURT_MAX && (at = strchr(at, 'u')) != NULL; i++)
        assert_int_equal(counts->hurt[i].name, at++ - got);
    gtm_names_free(names);
}

static void names_are_hurt_when_users_are(void **state)
{
    assert_names("sssssssssss", 0, NULL);
    gtm_states_set_health(facts->states, 0, 0, GTM_FAMILY_V6, GTM_HEALTH_DOWN, NULL);
    assert_names("dddsddsusss", 0, "IPv6: no endpoint serves");
    set_health(0, 0, GTM_HEALTH_UP);
    gtm_states_set_pool_admin(facts->states, 0, GTM_ADMIN_DRAIN, NULL);
    assert_names("ddssddsdsss", 4, "taken out by overrides");
    gtm_states_set_pool_admin(facts->states, 0, GTM_ADMIN_AUTO, NULL);
    for (unsigned e = 0; e < 4; e++)
        set_health(0, e, GTM_HEALTH_DOWN);
    assert_names("dddsuususss", 4, "those that are down are answered");
    set_health(1, 0, GTM_HEALTH_DOWN);
    set_health(1, 1, GTM_HEALTH_DOWN);
    writer_is("");
    assert_names("uuuuuusuudu", GROUP_NAME, "group g has no writer");
    assert_int_equal(gtm_publisher_expire(f->pub, &(size_t){0}, 1, true, &(struct gtm_error){0}),
                     0);
    assert_names("uuuuuuuuuuu", 6, "expired");
}

static void on_look(void *arg)
{
    if (gtm_users_now(users))
        gtm_loop_stop(loop);
    else
        gtm_timer_start(*(struct gtm_timer **)arg, 1);
}

/* 500 regions, of which every second is down; in turns of one step. */
static void a_large_world_has_few_flows(void **state)
{
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, "regions:\n");
    for (unsigned r = 0; r < GTM_REGIONS_MAX; r++)
        gtm_buf_addf(&text, "- {name: r%u}\n", r);
    gtm_buf_adds(&text, "pools:\n- name: p\n  endpoints:\n");
    for (unsigned r = 0; r < GTM_REGIONS_MAX; r++)
        gtm_buf_addf(&text, "  - {name: e%u, region: r%u, addresses: 11.0.%u.%u, weight: %u}\n", r,
                     r, r / 250, r % 250 + 1, 1 + r % 7);
    gtm_buf_addf(&text,
                 "policies: [{name: w, pool: p, steer: weighted}]\n"
                 "zones: [{name: example.com, file: %s, names: [{name: w, policy: w}]}]\n",
                 f->zone_path);
    assert_non_null(picture());
    install(text.data);
    gtm_buf_fini(&text);
    for (unsigned e = 0; e < GTM_REGIONS_MAX; e += 2)
        set_health(0, e, GTM_HEALTH_DOWN);
    flip();
    ask("w", A, 0, 10, NULL);
    gtm_turn_set_test_single_steps(true);
    assert_null(gtm_users_now(users)); /* not that of the intent before */
    struct gtm_timer *timer = gtm_timer_new(loop, on_look, &timer);
    gtm_timer_start(timer, 0);
    assert_int_equal(gtm_loop_run(loop), 0);
    gtm_timer_free(timer);
    gtm_turn_set_test_single_steps(false);
    assert_int_equal(gtm_users_late(users), 1);
    assert_balanced(gtm_users_now(users));
    assert_in_range(gtm_users_now(users)->flows.count, 250, GTM_REGIONS_MAX);
}

static void without_memory_a_picture_is_old_or_right(void **state)
{
    ask("canary", A, 1, 10, NULL);
    ask("least", A, 2, 10, NULL);
    set_health(0, 2, GTM_HEALTH_DOWN);
    writer_is("");
    for (uint64_t n = 1; n < 150; n++) {
        gtm_mem_fail_at(n, 0);
        const struct gtm_picture *p = picture();
        gtm_json_free(gtm_users_word(users));
        (void)gtm_users_name_counts(users);
        gtm_mem_fail_at(0, 0);
        if (p && p->known)
            assert_balanced(p);
    }
    assert_true(picture()->flows.count > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(shares_are_those_of_real_answers, setup, teardown),
        cmocka_unit_test_setup_teardown(flows_say_why, setup, teardown),
        cmocka_unit_test_setup_teardown(hosts_have_a_second_region, setup, teardown),
        cmocka_unit_test_setup_teardown(a_group_is_where_its_writer_is, setup, teardown),
        cmocka_unit_test_setup_teardown(names_are_hurt_when_users_are, setup, teardown),
        cmocka_unit_test_setup_teardown(a_large_world_has_few_flows, setup, teardown),
        cmocka_unit_test_setup_teardown(without_memory_a_picture_is_old_or_right, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
