/* SPDX-License-Identifier: Apache-2.0
 *
 * The check of a mix, rule by rule and at the edge; plans without a solver; what replaces a plan;
 * answers that are not believed; cost that lasts.
 */
#include "policies/capacity/mix.h"

#include "gtm/base/mem.h"
#include "policies/capacity/spending.h"
#include "tests/support/made_mix.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define RULE(name) (1u << POLICY_MIX_##name)
#define HOUR_MS    INT64_C(3600000)
enum { SMALL, LARGE };

static struct policy_mix mix, copy;
static struct policy_mix_plan plan, other;
static struct policy_mix_answer answer;
static char why[POLICY_MIX_TEXT];

/* Three regions of 2,000 units, each with 30 instances of 100: any loss just fits. */
static int three_regions(void **state)
{
    memset(&mix, 0, sizeof(mix));
    memset(&plan, 0, sizeof(plan));
    mix.buffer = 300;
    mix.hot_share = mix.survive = mix.churn_max = 1000;
    mix.spot_max = 500;
    mix.pool_max = 400;
    mix.budget = -1;
    mix.scale = 1;
    mix.count = 3;
    mix.cpu_ms = 100;
    for (size_t r = 0; r < 3; r++) {
        mix.sites[r] = (struct policy_mix_site){
            .demand = 2000,
            .most = -1,
            .quota = {-1, -1},
            .count = 2,
            .offers = {{"small", 100, 2000, {100000, 30000}, {-1, -1}, 0, 0},
                       {"large", 600, 12000, {594000, 200000}, {-1, -1}, 0, 0}}};
        snprintf(mix.sites[r].region, sizeof(mix.sites[r].region), "r%zu", r);
        plan.at[r].n[SMALL][POLICY_STEADY] = 30;
    }
    return 0;
}

static void breaks(unsigned rules, const char *words)
{
    struct gtm_buf text = {0};
    assert_int_equal(policy_mix_check(&mix, &plan, &text), rules);
    if (!strstr(text.data ? text.data : "", words))
        fail_msg("\"%s\" lacks \"%s\"", text.data, words);
    gtm_buf_fini(&text);
}

static void limits_hold_to_the_last_instance(void **state)
{
    struct policy_mix_site *s = &mix.sites[0];
    s->most = s->offers[SMALL].most[POLICY_STEADY] = 30;
    s->quota[POLICY_STEADY] = 60000;
    s->quota[POLICY_SPOT] = 0;
    mix.budget = 9000000;
    breaks(0, "");
    plan.at[0].n[SMALL][POLICY_STEADY]++;
    breaks(RULE(QUOTA) | RULE(CEILING) | RULE(CLOSED) | RULE(BUDGET),
           "r0: a quota of 62 on-demand vCPUs instead of 60; r0: a maximum of 31 instances instead "
           "of 30; 73 a month more");
    s->offers[SMALL].owned = 1; /* paid, and not bought again */
    assert_int_equal(policy_mix_cost(&mix, &plan), 9000000);
    plan.at[0].n[SMALL][POLICY_STEADY] = 29;
    plan.at[0].n[SMALL][POLICY_SPOT] = 1;
    breaks(RULE(SPOT_QUOTA), "2 spot vCPUs");
    s->offers[SMALL].price[POLICY_SPOT] = 0;
    breaks(RULE(SPOT_QUOTA) | RULE(FORM), "has no price");
    plan.at[0].n[SMALL][POLICY_SPOT] = -1;
    breaks(RULE(FORM), "cannot be");
}

static void promises_hold_to_the_last_unit(void **state)
{
    mix.sites[1].demand++;
    breaks(RULE(SURVIVE), "no headroom for 1% of the users of r0");
    mix.sites[0].warm = mix.sites[2].warm = 1;
    breaks(RULE(SURVIVE), "");
    mix.hot_share = 999;
    breaks(0, "");
    three_regions(state);
    mix.buffer = 501;
    breaks(RULE(BUFFER), "r0: a running buffer of 50%");
    mix.buffer = 500;
    breaks(0, "");
    plan.at[0].n[SMALL][POLICY_STEADY] = 25;
    plan.at[0].n[LARGE][POLICY_STEADY] = 1;
    breaks(RULE(SPARE), "r0: no two instances to spare");
    plan.at[0].n[SMALL][POLICY_STEADY] = 26;
    breaks(0, "");
}

static void any_one_spot_pool_may_vanish(void **state)
{
    plan.at[0] = (struct policy_mix_counts){{{20, 10}}};
    breaks(0, "");
    plan.at[0] = (struct policy_mix_counts){{{19, 11}}};
    breaks(RULE(POOL_LOSS), "r0: no headroom for the loss of a spot pool");
    plan.at[0] = (struct policy_mix_counts){{{20, 14}}};
    breaks(RULE(POOL_SHARE), "42% in one spot pool instead of 40%");
    plan.at[0] = (struct policy_mix_counts){{{17, 6}, {0, 2}}};
    breaks(RULE(SPOT_SHARE), "52% on spot instead of 50%");
}

static void a_small_saving_replaces_nothing(void **state)
{
    struct policy_mix_moment now = {.now_ms = 100 * HOUR_MS, .changed_ms = 76 * HOUR_MS};
    plan.at[0].n[SMALL][POLICY_STEADY] = 36;
    policy_mix_set_from(&mix, &plan);
    other = plan;
    other.at[0] = (struct policy_mix_counts){{{0}, {6}}}; /* 1 % cheaper */
    assert_false(policy_mix_should_replace(&mix, &other, &now, why));
    assert_non_null(
        strstr(why, "not worth it: a change would save 0.4% of the cost by replacing 37.5%"));
    other.at[0] = (struct policy_mix_counts){{{26, 10}}}; /* 70 % cheaper */
    assert_true(policy_mix_should_replace(&mix, &other, &now, why));
    now.changed_ms++;
    assert_false(policy_mix_should_replace(&mix, &other, &now, why));
    assert_string_equal(why, "the mix changes at most once a day");
    now.broken = true;
    assert_true(policy_mix_should_replace(&mix, &other, &now, why));
    now.unsettled = true;
    assert_false(policy_mix_should_replace(&mix, &other, &now, why));
    now.unsettled = false;
    mix.churn_max = 277;
    assert_false(policy_mix_should_replace(&mix, &other, &now, why));
    mix.churn_max = 278;
    assert_true(policy_mix_should_replace(&mix, &other, &now, why));
}

static void another_size_is_proposed_only_if_it_pays(void **state)
{
    struct policy_offer cheaper = {"other", 100, 2000, {51000, 0}, {-1, -1}, 0, 0};
    assert_int_equal(policy_mix_swap_saving(&mix, &plan, 0, SMALL, &cheaper), 0);
    cheaper.price[POLICY_STEADY] = 50000;
    assert_int_equal(policy_mix_swap_saving(&mix, &plan, 0, SMALL, &cheaper), 1500000);
    assert_string_equal(mix.sites[0].offers[SMALL].type, "small");
}

static void a_mix_follows_the_demand_without_flapping(void **state)
{
    for (size_t r = 0; r < 3; r++)
        plan.at[r] = (struct policy_mix_counts){{{21, 9}}};
    other = plan;
    for (int turn = 0; turn < 6; turn++) { /* noise only adds, once */
        mix.sites[0].demand = turn % 2 ? 1990 : 2010;
        assert_true(policy_mix_rescale(&mix, &plan, &other));
        assert_int_equal(policy_mix_cost(&mix, &other) - policy_mix_cost(&mix, &plan), 200000);
    }
    for (size_t r = 0; r < 3; r++)
        mix.sites[r].demand = 4000;
    assert_true(policy_mix_rescale(&mix, &plan, &other));
    assert_int_equal(other.at[1].n[SMALL][POLICY_SPOT], 18);
    for (size_t r = 0; r < 3; r++)
        mix.sites[r].demand = 2000;
    assert_true(policy_mix_rescale(&mix, &plan, &other));
    assert_memory_equal(&other, &plan, sizeof(plan));
    mix.sites[2].offers[SMALL].most[POLICY_SPOT] = 0;
    assert_true(policy_mix_rescale(&mix, &plan, &other));
    assert_int_equal(other.at[2].n[SMALL][POLICY_SPOT], 0);
    assert_int_equal(policy_mix_check(&mix, &other, NULL), 0);
}

static void plans_without_a_solver_break_nothing(void **state)
{
    unsigned made = 0;
    for (uint64_t seed = 0; seed < 400; seed++) {
        struct made_mix shape = {1 + seed % 7, 1 + seed % 5, seed % 3 ? 200 : 6, seed % 2};
        made_mix(seed, &shape, &mix);
        bool found = policy_mix_greedy(&mix, &plan);
        assert_true(found || shape.limits);
        assert_int_equal(policy_mix_check(&mix, &plan, NULL) == 0, found);
        made += found;
        other = plan;
        mix.sites[0].demand *= (int64_t)seed % 4;
        bool kept = found && policy_mix_rescale(&mix, &plan, &other);
        assert_true(kept || shape.limits);
        assert_true(!kept || policy_mix_check(&mix, &other, NULL) == 0);
    }
    assert_in_range(made, 300, 399);
}

static void a_problem_arrives_as_it_was_sent(void **state)
{
    for (uint64_t seed = 0; seed < 10; seed++) {
        made_mix(seed, &(struct made_mix){4, 5, 100, seed % 2}, &mix);
        if (policy_mix_greedy(&mix, &plan))
            policy_mix_set_from(&mix, &plan);
        char *text = policy_mix_write(&mix);
        assert_int_equal(policy_mix_read(text, strlen(text), &copy, NULL), GTM_OK);
        assert_memory_equal(&copy, &mix, sizeof(mix));
        assert_int_equal(policy_mix_read(text, strlen(text) - 1, &copy, NULL), GTM_EPARSE);
        gtm_free(text);
    }
}

static void judged(const char *fault)
{
    static struct policy_mix_answer taken;
    char *text = policy_mix_write_answer(&mix, &answer);
    assert_int_equal(policy_mix_verify_answer(&mix, text, strlen(text), &taken, why),
                     fault == NULL);
    if (fault && !strstr(why, fault))
        fail_msg("\"%s\" lacks \"%s\"", why, fault);
    assert_true(taken.found && policy_mix_check(&mix, &taken.plan, NULL) == 0);
    gtm_free(text);
}

static void a_solver_that_lies_is_caught(void **state)
{
    memset(&answer, 0, sizeof(answer));
    judged("it finds no plan, but there is one");
    answer.found = true;
    answer.plan = plan;
    judged("dearer than the greedy one");
    assert_true(policy_mix_greedy(&mix, &answer.plan));
    judged(NULL);
    answer.bound = policy_mix_score(&mix, &answer.plan) + 1;
    judged("its bound is above");
    memset(&answer.plan.at[1], 0, sizeof(answer.plan.at[1]));
    judged("breaks a rule: r1: ");
    answer.plan.at[1].n[SMALL][POLICY_SPOT] = -5;
    answer.plan.at[1].n[SMALL][POLICY_STEADY] = 50;
    judged("cannot be read");
}

static void only_cost_that_lasts_is_told(void **state)
{
    struct policy_spending s = {0};
    policy_spending_step(&s, &(struct policy_spent){125, 100, 100}, 3 * HOUR_MS - 1);
    policy_spending_step(&s, &(struct policy_spent){-1, 100, 100}, HOUR_MS);
    assert_false(policy_spending_has(&s, POLICY_ABOVE));
    policy_spending_step(&s, &(struct policy_spent){125, 100, 100}, 1);
    assert_true(policy_spending_has(&s, POLICY_ABOVE) &&
                !policy_spending_has(&s, POLICY_INEFFICIENT));
    policy_spending_step(&s, &(struct policy_spent){205, 100, 100}, HOUR_MS);
    assert_true(policy_spending_has(&s, POLICY_FAR_ABOVE) &&
                policy_spending_has(&s, POLICY_INEFFICIENT));
    assert_float_equal(s.mean, 145, 0.01);
    policy_spending_step(&s, &(struct policy_spent){110, 100, 100}, 1);
    assert_false(policy_spending_has(&s, POLICY_ABOVE) ||
                 policy_spending_has(&s, POLICY_FAR_ABOVE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(limits_hold_to_the_last_instance, three_regions),
        cmocka_unit_test_setup(promises_hold_to_the_last_unit, three_regions),
        cmocka_unit_test_setup(any_one_spot_pool_may_vanish, three_regions),
        cmocka_unit_test_setup(a_small_saving_replaces_nothing, three_regions),
        cmocka_unit_test_setup(another_size_is_proposed_only_if_it_pays, three_regions),
        cmocka_unit_test_setup(a_mix_follows_the_demand_without_flapping, three_regions),
        cmocka_unit_test(plans_without_a_solver_break_nothing),
        cmocka_unit_test(a_problem_arrives_as_it_was_sent),
        cmocka_unit_test_setup(a_solver_that_lies_is_caught, three_regions),
        cmocka_unit_test(only_cost_that_lasts_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
