/* SPDX-License-Identifier: Apache-2.0
 *
 * Losses worked out: the cases by hand, the split against every split there is, and against what
 * policy_choose really answers with its sheds.
 */
#include "policies/operations/gate.h"

#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "tests/support/parse.h"
#include "tests/support/unit.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { US, EU, AP, SA };

static const char head[] =
    "regions:\n"
    "  - {name: us, location: [39, -77]}\n"
    "  - {name: eu, location: [53, -6]}\n"
    "  - {name: ap, location: [19, 73]}\n"
    "  - {name: sa, location: [-60, 170]}\n"
    "zones:\n"
    "  - {name: example.com, file: z, names: [{name: www, policy: it}, {name: b, policy: more}]}\n";
#define AT(region, n)                                               \
    "{name: " region ", region: " region ", addresses: [192.0.2." n \
    "], capacity: {requests_per_s: 100}}"
#define THREE                                                                                     \
    "pools:\n  - {name: www, endpoints: [" AT("us", "1") "," AT("eu", "2") "," AT("ap", "3") "]}" \
                                                                                             "\n"
#define SORRY "  - {name: sorry, endpoints: [{name: s, region: eu, addresses: [192.0.2.9]}]}\n"
#define BOTH(steer) \
    "policies:\n  - {name: it, pool: www, " steer "}\n  - {name: more, pool: www, " steer "}\n"
#define TIERED                                               \
    "capacity: {survive: any_region, shed: more}\n"          \
    "policies:\n  - {name: it, pool: www, steer: nearest}\n" \
    "  - {name: more, pool: www, steer: nearest, all_down: backup, backup: {pool: sorry}}\n"

static struct policy_survey *survey;
static struct policy_service *service;
static struct policy_loss loss;

static int done(void **state)
{
    policy_survey_unref(survey);
    survey = NULL;
    return 0;
}

static void world(const char *rest, double demand)
{
    char *text = gtm_asprintf("%s%s", head, rest);
    struct gtm_intent *intent = cluster_parse(text);
    done(NULL);
    survey = policy_survey_new(intent);
    service = survey->all->services;
    for (size_t i = 0; i < survey->all->sites_count; i++)
        survey->all->sites[i].demand = survey->all->sites[i].full_weight > 0 ? demand : 0;
    gtm_intent_unref(intent);
    gtm_free(text);
}

static const char *said(size_t row)
{
    static char text[POLICY_LOSS_TEXT];
    assert_int_equal(policy_survey_evaluate(survey), GTM_OK);
    return policy_row_describe(survey, &survey->losses[row], text);
}

static void three_at_65_percent_fit_by_the_split_only(void **state)
{
    double load[3];
    world(THREE BOTH("steer: nearest"), 65);
    policy_route_demand(service, US, NULL, -1, load);
    assert_near(load[EU], 130, 1e-9);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.fit, POLICY_FITS);
    assert_near(loss.load[EU], 97.5, 0.2);
    assert_near(loss.load[AP], 97.5, 0.2);
    assert_string_equal(said(US), "without us, the fullest is eu at 98 %");
}

static void neighbours_do_not_hand_users_round(void **state)
{
    world(THREE BOTH("steer: failover, order: [eu, ap, us]"), 65);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_near(loss.rebalance.overflow[EU], 250, 2);
    assert_int_equal(loss.rebalance.overflow[AP], 0);
}

static void users_stay_near_while_there_is_room(void **state)
{
    world(THREE BOTH("steer: nearest"), 30);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.rebalance.overflow[EU], 0);
    world(THREE BOTH("steer: nearest"), 40);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_near(loss.load[EU], 100 * POLICY_OVERFLOW_AT, 0.1);
}

static void what_is_missing_is_counted(void **state)
{
    world(THREE BOTH("steer: nearest"), 80);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.fit, POLICY_SHORT);
    assert_near(loss.missing, 40, 0.01);
    assert_near(loss.utilisation, 1.2, 0.002);
    assert_non_null(strstr(
        said(US),
        "at 120 %, and 40 requests a second have no capacity: the others need 1 more endpoint"));
    for (int i = 0; i < 3; i++)
        service->sites[i].capacity[POLICY_BURST] = 200;
    assert_non_null(strstr(said(US), "would have to start then"));
    assert_int_equal(policy_row_fit(&survey->losses[US]), POLICY_SHORT);
    service->sites[AP].capacity[POLICY_WARM] = 200;
    assert_non_null(strstr(said(US), "until warm capacity serves"));
    assert_int_equal(policy_row_fit(&survey->losses[US]), POLICY_FITS);
}

static void unknown_is_not_zero(void **state)
{
    world(THREE BOTH("steer: nearest"), 65);
    service->sites[US].demand = -1;
    assert_non_null(strstr(said(US), "the load in us is not known"));
    world(THREE BOTH("steer: nearest"), 65);
    service->sites[AP].capacity[POLICY_HOT] = -1;
    assert_non_null(strstr(said(US), "the capacity in ap is not known"));
    service->sites[US].demand = 5; /* then nobody is sent there */
    assert_string_equal(said(US), "without us, the fullest is eu at 70 %");
}

static void weights_spread_and_shed_nobody(void **state)
{
    world(THREE BOTH("steer: weighted"), 60);
    service->sites[AP].capacity[POLICY_HOT] = 300;
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_near(loss.load[EU], 90, 1e-9);
    assert_int_equal(loss.rebalance.overflow[EU], 0);
}

static void pools_that_share_users_are_one_service(void **state)
{
    world("pools:\n  - {name: a, endpoints: [" AT("us", "1") "]}\n  - {name: lone, endpoints: [" AT(
              "us",
              "4") "]}\n"
                   "  - {name: b, endpoints: [" AT("eu", "2") "]}\n  - {name: c, endpoints: [" AT(
                       "ap", "3") "]}\n"
                                  "policies:\n  - {name: more, steer: nearest, pool: lone}\n"
                                  "  - {name: it, steer: weighted, to: [{pool: a, weight: 1}, "
                                  "{pool: b, weight: 3}, {pool: c, weight: 1}]}\n",
          40);
    assert_int_equal(survey->all->count, 2);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_near(loss.load[1], 70, 1e-9);
    assert_near(loss.load[2], 50, 1e-9);
    assert_non_null(strstr(said(3), "without us, nothing is left for its users"));
}

static void counted_users_go_their_own_way(void **state)
{
    const struct policy_regions to_ap = {3, {US, AP, EU}}, to_eu = {3, {US, EU, AP}};
    const struct policy_class_rate askers[] = {{0, 30, 1, &to_ap}, {0, 10, 1, &to_eu}};
    double load[3];
    world(THREE BOTH("steer: nearest"), 20);
    assert_int_equal(policy_update_cohorts(survey->all, 0, askers, 2), GTM_OK);
    policy_route_demand(service, US, NULL, -1, load);
    assert_near(load[AP], 35, 1e-9);
    assert_near(load[EU], 25, 1e-9);
}

static void the_least_important_are_turned_away_and_no_more(void **state)
{
    world(THREE SORRY TIERED, 80);
    double load[4];
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.fit, POLICY_SHORT);
    assert_near(loss.turned_away, 40, 0.5);
    assert_near(loss.rebalance.away[0], 334, 3);
    policy_route_demand(service, US, &loss.rebalance, -1, load);
    assert_near(load[EU], 100, 0.3);
    assert_near(load[AP], 100, 0.3);
    for (int i = 0; i < 3; i++)
        service->sites[i].demand = 60;
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.rebalance.away[0], 0);
}

static void nobody_is_turned_away_for_another_pool(void **state)
{
    world(THREE "  - {name: sorry, endpoints: [" AT("eu", "9") "]}\n" TIERED, 80);
    service->sites[3].demand = 150; /* by those who were turned away */
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_near(loss.rebalance.away[0], 334, 3);
    for (int i = 0; i < 3; i++)
        service->sites[i].demand = 60;
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.rebalance.away[0], 0);
}

/* Else no report would ever say that they fit again. */
static void some_are_never_turned_away(void **state)
{
    world(THREE SORRY TIERED, 1e6);
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_int_equal(loss.rebalance.away[0], POLICY_AWAY_MAX);
}

static void a_split_does_not_undo_a_shift(void **state)
{
    world(THREE BOTH("steer: nearest"), 65);
    service->sites[US].min_overflow = 900;
    policy_evaluate_loss(service, POLICY_NO_LOSS, POLICY_HOT, &loss);
    assert_near(loss.load[US], 6.5, 0.2);
    assert_near(loss.utilisation, 0.9425, 0.003);
    service->sites[US].min_overflow = 0;
    service->sites[AP].min_overflow = 100; /* with a region lost, what the shift leaves it helps */
    policy_evaluate_loss(service, US, POLICY_HOT, &loss);
    assert_near(loss.load[AP], 0.9 * loss.load[EU], 0.5);
}

static void a_passive_region_is_not_missed(void **state)
{
    world(THREE BOTH("steer: failover, order: [eu, us, ap]"), 65);
    service->sites[US].serves = false;
    assert_true(policy_service_is_whole(service));
    service->sites[EU].serves = false;
    assert_false(policy_service_is_whole(service));
    world("pools:\n  - {name: www, endpoints: [{name: s, region: us, addresses: [192.0.2.1], "
          "weight: 0}," AT("eu", "2") "," AT("ap", "3") "]}\n" BOTH("steer: nearest"),
          65);
    assert_false(service->sites[US].serves);
    assert_true(policy_service_is_whole(service));
}

/* --- by chance --- */

static struct policy_regions lists[8];
static struct policy_class_rate askers[8];

static void by_chance(struct gtm_rand *rand)
{
    for (unsigned a = 0; a < 8; a++) {
        lists[a] = (struct policy_regions){4, {a % 4, (a + 1) % 4, (a + 2) % 4, (a + 3) % 4}};
        for (unsigned i = 3; i > 1; i--) {
            uint16_t *other = &lists[a].region[1 + gtm_rand_next(rand) % i], was = *other;
            *other = lists[a].region[i];
            lists[a].region[i] = was;
        }
        askers[a] =
            (struct policy_class_rate){0, (double)(1 + gtm_rand_next(rand) % 9), 1, &lists[a]};
    }
    assert_int_equal(policy_update_cohorts(survey->all, 0, askers, 8), GTM_OK);
    for (unsigned i = 0; i < 4; i++) {
        struct policy_site *site = &service->sites[i];
        site->capacity[POLICY_HOT] = (double)(50 + gtm_rand_next(rand) % 200);
        site->demand = site->capacity[POLICY_HOT] * (double)(30 + gtm_rand_next(rand) % 40) / 100;
    }
}

#define FOUR                                                                       \
    "pools:\n  - {name: www, endpoints: [" AT("us", "1") "," AT("eu", "2") "," AT( \
        "ap", "3") "," AT("sa", "4") "]}\n"

static void no_split_is_better(void **state)
{
    static struct policy_rebalance split;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 5);
    world(FOUR BOTH("steer: nearest"), 0);
    for (int round = 0; round < 100; round++) {
        double best = INFINITY, load[4];
        by_chance(&rand);
        for (unsigned n = 0; n < 21 * 21 * 21; n++) {
            double level = 0;
            split.overflow[EU] = (uint16_t)(n % 21 * 50);
            split.overflow[AP] = (uint16_t)(n / 21 % 21 * 50);
            split.overflow[SA] = (uint16_t)(n / 441 * 50);
            policy_route_demand(service, US, &split, -1, load);
            for (int i = EU; i <= SA; i++)
                level = fmax(level, load[i] / service->sites[i].capacity[POLICY_HOT]);
            best = fmin(best, level);
        }
        policy_evaluate_loss(service, US, POLICY_HOT, &loss);
        if (loss.utilisation > fmax(best, POLICY_OVERFLOW_AT) + 0.005)
            fail_msg("round %d: %g, but %g can be had", round, loss.utilisation, best);
    }
}

static void answers_do_what_the_table_says(void **state)
{
    struct policy_choice choice = {0};
    struct policy_parts parts;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 6);
    world(FOUR BOTH("steer: nearest"), 0);
    struct gtm_states *states = gtm_states_new(survey->intent);
    const struct policy_env env = {
        .intent = survey->intent, .states = states, .family = GTM_FAMILY_V4};
    gtm_states_set_health(states, 0, US, GTM_FAMILY_V4, GTM_HEALTH_DOWN, NULL);
    policy_parts(survey->intent, 0, &parts);
    for (int round = 0; round < 200; round++) {
        double load[4] = {0};
        by_chance(&rand);
        policy_evaluate_loss(service, US, POLICY_HOT, &loss);
        for (size_t r = 0; r < 4; r++)
            gtm_states_set_shed(states, 0, r, loss.rebalance.overflow[r], NULL);
        for (unsigned a = 0; a < 8; a++) {
            double demand = service->sites[a % 4].demand * askers[a].per_s /
                            (askers[a].per_s + askers[(a + 4) % 8].per_s);
            assert_int_equal(
                policy_choose(&env, 0, &(struct policy_class){&parts, &lists[a], 0}, &choice),
                GTM_OK);
            for (size_t o = 0; o < choice.options_count; o++)
                load[choice.members[choice.options[o].first].endpoint] +=
                    demand * choice.options[o].share;
        }
        for (size_t r = 0; r < 4; r++)
            assert_near(load[r], loss.load[r], 1e-6);
    }
    policy_choice_fini(&choice);
    gtm_states_free(states);
}

/* --- gates --- */

static void only_what_is_planned_is_blocked(void **state)
{
    struct policy_room_gate gate;
    world(THREE BOTH("steer: nearest"), 65);
    service->sites[EU].capacity[POLICY_BURST] = 200;
    policy_capacity_gate(survey, EU, true, &gate);
    assert_int_equal(gate.word, POLICY_RULE_OK);
    assert_string_equal(
        gate.text, "in eu pool www is at 65 % (headroom: hot +35 %, warm +35 %, burst +135 %)");
    survey->figures[EU].load = 114;
    policy_capacity_gate(survey, EU, true, &gate);
    assert_int_equal(gate.word, POLICY_RULE_BLOCKED);
    policy_capacity_gate(survey, EU, false, &gate);
    assert_int_equal(gate.word, POLICY_RULE_WARNED);
    service->sites[AP].demand = -1;
    policy_capacity_gate(survey, AP, true, &gate);
    assert_int_equal(gate.word, POLICY_RULE_WARNED);
    assert_non_null(strstr(gate.text, "unknown for pool www"));
}

static void only_fleets_that_act_grow(void **state)
{
    struct policy_room_left left;
    world(THREE BOTH("steer: nearest"), 80);
    service->sites[US].serves = false;
    service->sites[EU].capacity[POLICY_BURST] = 200;
    assert_int_equal(policy_room_left(survey->intent, service, &left), GTM_OK);
    assert_near(left.times, 200.0 / 240, 0.002);
    assert_near(left.growing, left.times, 0);
    service->sites[EU].scaled = true;
    assert_int_equal(policy_room_left(survey->intent, service, &left), GTM_OK);
    assert_near(left.growing, 300.0 / 240, 0.003);
}

static void without_memory_there_is_no_survey(void **state)
{
    world(THREE BOTH("steer: nearest"), 65);
    struct policy_survey *made = NULL, *copy = NULL;
    uint64_t n = 0;
    while (!copy) {
        policy_survey_unref(made);
        gtm_mem_fail_at(++n, 1);
        made = policy_survey_new(survey->intent);
        copy = made ? policy_survey_copy(made) : NULL;
        gtm_mem_fail_at(0, 0);
    }
    assert_true(n > 10);
    assert_int_equal(copy->all->services->cohorts_count, service->cohorts_count);
    policy_survey_unref(made);
    policy_survey_unref(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_at_65_percent_fit_by_the_split_only),
        cmocka_unit_test(neighbours_do_not_hand_users_round),
        cmocka_unit_test(users_stay_near_while_there_is_room),
        cmocka_unit_test(what_is_missing_is_counted),
        cmocka_unit_test(unknown_is_not_zero),
        cmocka_unit_test(weights_spread_and_shed_nobody),
        cmocka_unit_test(pools_that_share_users_are_one_service),
        cmocka_unit_test(counted_users_go_their_own_way),
        cmocka_unit_test(the_least_important_are_turned_away_and_no_more),
        cmocka_unit_test(nobody_is_turned_away_for_another_pool),
        cmocka_unit_test(some_are_never_turned_away),
        cmocka_unit_test(a_split_does_not_undo_a_shift),
        cmocka_unit_test(a_passive_region_is_not_missed),
        cmocka_unit_test(no_split_is_better),
        cmocka_unit_test(answers_do_what_the_table_says),
        cmocka_unit_test(only_what_is_planned_is_blocked),
        cmocka_unit_test(only_fleets_that_act_grow),
        cmocka_unit_test(without_memory_there_is_no_survey),
    };
    return cmocka_run_group_tests(tests, NULL, done);
}
