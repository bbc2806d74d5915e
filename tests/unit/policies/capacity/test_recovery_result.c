/* SPDX-License-Identifier: Apache-2.0
 *
 * Receipts, second by second: two nodes, and a store between them.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/recovery_result.h"
#include "tests/support/loss_world.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <math.h>
#include <stdio.h>
#include <string.h>

#define US 0
#define EU 1
#define AP 2

static struct gtm_intent *intent;
static struct policy_survey *world;
static struct policy_site *sites;
static struct node {
    struct policy_loss_results own;
    struct policy_survey *before;
    bool dead;
} nodes[2];
static struct policy_loss_results store;
static const struct policy_loss_result *const last = store.all;
static int leader; /* -1: none */
static struct policy_results_input look;

static enum policy_result_kind kind_of(void *ctx, size_t pool, size_t region)
{
    return region == US ? POLICY_RESULT_LOSS : POLICY_RESULT_DRILL;
}

static void forget(struct node *node)
{
    policy_survey_unref(node->before);
    memset(node, 0, sizeof(*node));
}

static int end(void **state)
{
    forget(&nodes[0]);
    forget(&nodes[1]);
    policy_survey_unref(world);
    gtm_intent_unref(intent);
    return 0;
}

static void pass(int seconds)
{
    while (seconds-- > 0) {
        struct policy_survey *now = policy_survey_copy(world);
        assert_int_equal(policy_survey_evaluate(now), GTM_OK);
        look.now = look.evaluated = now;
        look.now_ms += 1000;
        for (int n = 0; n < 2; n++) {
            if (nodes[n].dead)
                continue;
            struct policy_results_input own = look;
            own.before = nodes[n].before;
            own.now_ms += 300 * n;
            policy_results_step(&nodes[n].own, &store, &own);
            policy_survey_unref(nodes[n].before);
            nodes[n].before = policy_survey_ref(now);
            if (n != leader)
                continue;
            policy_results_merge(&store, &nodes[n].own);
            char *text = policy_results_print(&store);
            assert_int_equal(policy_results_parse(text, strlen(text), &store), GTM_OK);
            gtm_free(text);
        }
        policy_survey_unref(now);
    }
}

static void loads(double eu, double ap)
{
    world->figures[EU].load = eu;
    world->figures[AP].load = ap;
}

static void begin(struct loss_world conf, double demand)
{
    end(NULL);
    conf.endpoint = LOSS_WORLD_1000;
    intent = loss_world(conf);
    world = policy_survey_new(intent);
    sites = world->all->sites;
    for (size_t i = 0; i < world->all->services->sites_count; i++) {
        sites[i].demand = world->figures[i].load = i < 3 ? demand : 0; /* the rest is a backup */
        world->figures[i].lag_ms = 20000;
    }
    store.count = 0;
    leader = 0;
    look = (struct policy_results_input){.now_ms = 1800000000000, .kind_of = kind_of};
    pass(2);
}
#define BEGIN(demand) begin((struct loss_world){.api = false}, demand)

static void shows(const char *pointer, double value)
{
    struct gtm_json *json = policy_result_json(last);
    double found = gtm_json_as_num(gtm_json_pointer(json, pointer), NAN);
    gtm_json_free(json);
    if (isnan(value) ? !isnan(found) : !(fabs(found - value) < 0.004))
        fail_msg("%s is %g, not %g", pointer, found, value);
}

static void ends_as(enum policy_result_verdict verdict)
{
    sites[US].serves = true;
    pass(3);
    assert_int_equal(store.count, 1);
    assert_int_equal(policy_evaluate_result(last), verdict);
}

static void a_promise_that_is_kept_ends_by_itself(void **state)
{
    BEGIN(600);
    assert_int_equal(store.count, 0);
    sites[US].serves = false;
    loads(930, 870);
    pass(380);
    assert_int_equal(policy_evaluate_result(last), POLICY_RESULT_OPEN);
    pass(10);
    assert_int_equal(policy_evaluate_result(last), POLICY_RESULT_MET);
    assert_string_equal(last->measured.fullest, "eu");
    shows("/promised/utilisation", 0.9);
    shows("/by/utilisation", 0.03);
    shows("/kept/room_seconds", 0);
    assert_int_equal(nodes[0].own.count + nodes[1].own.count, 0);
    ends_as(POLICY_RESULT_MET);
}

static void above_full_breaks_at_once(void **state)
{
    BEGIN(600);
    sites[US].serves = false;
    pass(10);
    loads(1200, 600);
    pass(7);
    loads(900, 900);
    pass(20);
    ends_as(POLICY_RESULT_MISSED);
    shows("/kept/over_seconds", 7);
    shows("/by/seconds", 16);
}

static void warm_room_has_its_time(void **state)
{
    for (int late = 0; late < 2; late++) {
        BEGIN(800);
        for (size_t i = 0; i < 3; i++)
            sites[i].capacity[POLICY_WARM] = sites[i].capacity[POLICY_BURST] = 1300;
        pass(1);
        sites[US].serves = false;
        pass(late ? 151 : 91);
        shows("/kept/room_seconds", NAN);
        sites[EU].capacity[POLICY_HOT] = sites[AP].capacity[POLICY_HOT] = 1300;
        pass(5);
        ends_as(late ? POLICY_RESULT_MISSED : POLICY_RESULT_MET);
        shows("/by/seconds", late ? 30 : -30);
    }
}

static void those_turned_away_are_counted(void **state)
{
    begin((struct loss_world){LOSS_WORLD_SHEDS}, 800);
    sites[US].serves = false;
    look.away[0] = 250;
    pass(11);
    ends_as(POLICY_RESULT_NO_OBJECTIVE);
    shows("/kept/turned_away", 10 * 600);
}

static void unknown_stays_unknown(void **state)
{
    BEGIN(600);
    sites[US].serves = false;
    pass(10); /* back before its users have come */
    ends_as(POLICY_RESULT_UNKNOWN);
    BEGIN(600);
    sites[US].serves = false;
    loads(-1, -1);
    pass(60);
    ends_as(POLICY_RESULT_UNKNOWN);
    shows("/kept/utilisation", NAN);
    shows("/kept/over_seconds", NAN);
    shows("/kept/room_seconds", NAN);
    BEGIN(-1);
    sites[EU].serves = false; /* found dead at the start: no loss */
    pass(2);
    look.settled = true;
    sites[US].serves = false;
    pass(2);
    ends_as(POLICY_RESULT_UNKNOWN);
    shows("/promised/utilisation", NAN);
}

static void another_leader_goes_on(void **state)
{
    for (int wrote = 0; wrote < 2; wrote++) {
        BEGIN(600);
        sites[US].serves = false;
        pass(3 * wrote);
        nodes[0].dead = true;
        leader = -1;
        loads(1100, 700);
        pass(8);
        leader = 1;
        loads(900, 900);
        pass(30);
        ends_as(POLICY_RESULT_MISSED);
        shows("/promised/utilisation", 0.9);
        shows("/kept/over_seconds", wrote ? 8 : 7);
        shows("/unwatched_seconds", 0);
    }
}

static void two_losses_without_a_leader_stay_two(void **state)
{
    BEGIN(600);
    for (int i = 0; i < 4; i++) {
        sites[US].serves = i % 2;
        pass(3);
        leader = -1;
    }
    leader = 1;
    pass(1);
    assert_int_equal(store.count, 2);
}

static void a_restart_leaves_a_gap(void **state)
{
    BEGIN(600);
    nodes[1].dead = true;
    sites[US].serves = false;
    pass(5);
    forget(&nodes[0]);
    look.now_ms += 59000;
    pass(30);
    ends_as(POLICY_RESULT_UNKNOWN);
    shows("/unwatched_seconds", 60);
    shows("/promised/utilisation", 0.9);
}

static void their_number_is_bounded(void **state)
{
    BEGIN(300);
    sites[EU].min_overflow = GTM_SHARE_FULL;
    for (int i = 0; i < POLICY_RESULTS_MAX + 5; i++) {
        sites[US].serves = false;
        pass(1);
        sites[US].serves = true;
        pass(2);
    }
    assert_int_equal(store.count, POLICY_RESULTS_MAX);
    assert_int_equal(last->began_ms, look.now_ms - 2000);
    assert_int_equal(store.all[POLICY_RESULTS_MAX - 1].kind, POLICY_RESULT_DRILL);
    assert_false(store.all[POLICY_RESULTS_MAX - 1].ended);
}

static void damage_is_told(void **state)
{
    static const char *const texts[] = {"{", "[]", "{\"v\": 1, \"receipts\": [{\"pool\": 1}]}"};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(policy_results_parse(texts[i], strlen(texts[i]), &store), GTM_EPARSE);
        assert_int_equal(store.count, 0);
    }
    assert_int_equal(policy_results_parse("{\"v\":2}", 7, &store), GTM_ESTATE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_promise_that_is_kept_ends_by_itself),
        cmocka_unit_test(above_full_breaks_at_once),
        cmocka_unit_test(warm_room_has_its_time),
        cmocka_unit_test(those_turned_away_are_counted),
        cmocka_unit_test(unknown_stays_unknown),
        cmocka_unit_test(another_leader_goes_on),
        cmocka_unit_test(two_losses_without_a_leader_stay_two),
        cmocka_unit_test(a_restart_leaves_a_gap),
        cmocka_unit_test(their_number_is_bounded),
        cmocka_unit_test(damage_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}
