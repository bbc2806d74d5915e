/* SPDX-License-Identifier: Apache-2.0
 *
 * What counts as evidence against a region. tests/sim/outages judges the shifts.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "policies/impairment.h"

static struct policy_autoshift shifts[3];
static struct policy_region_signs regions[3];
static struct policy_autoshift_times times = {.lag_ms = 4000};

/* Returns the first region's alarm. */
static enum policy_impairment after(int seconds)
{
    while (seconds-- > 0) {
        times.now_ms += 1000;
        policy_impairment_step(shifts, regions, 3, &times);
        policy_autoshift_step(shifts, regions, 3, &times);
        regions[0].shed = shifts[0].shifted;
    }
    return shifts[0].alarm;
}

static void begin(double requests_per_s, double first_latency_ms)
{
    for (int i = 0; i < 3; i++) {
        shifts[i] = (struct policy_autoshift){0};
        regions[i] = (struct policy_region_signs){.size = 1,
                                                  .serving = 1,
                                                  .requests_per_s = requests_per_s,
                                                  .utilisation = 0.3,
                                                  .latency_ms = i ? 50 : first_latency_ms,
                                                  .queries_per_s = 10};
    }
    assert_int_equal(after(120), POLICY_UNIMPAIRED);
}

static void test_errors_need_a_hundred_requests(void **state)
{
    begin(1, 50);
    regions[0].errors = 0.5;
    assert_int_equal(after(99), POLICY_UNIMPAIRED);
    assert_int_equal(after(6), POLICY_IMPAIRED_ERRORS);
}

static void test_users_go_only_where_it_is_much_better(void **state)
{
    begin(1000, 50);
    regions[0].errors = 0.07;
    regions[1].errors = regions[2].errors = 0.04;
    assert_int_equal(after(60), POLICY_IMPAIRED_ERRORS);
    assert_true(shifts[0].shifted == 0);
}

static void test_a_few_errors_elsewhere_do_not_keep_users_in_a_broken_region(void **state)
{
    begin(1000, 50);
    regions[0].errors = 0.9;
    regions[1].errors = regions[2].errors = 0.08;
    after(10);
    assert_true(shifts[0].shifted > 0);
}

static void test_the_last_region_to_recover_gets_time(void **state)
{
    begin(100, 50);
    regions[0].errors = regions[1].errors = regions[2].errors = 1;
    after(5);
    regions[1].errors = regions[2].errors = 0;
    after(6);
    assert_true(shifts[0].shifted == 0);
    after(4);
    assert_true(shifts[0].shifted > 0);
}

static void test_users_who_stay_elsewhere_after_an_outage_are_not_missed(void **state)
{
    for (int stay = 0; stay < 2; stay++) {
        begin(100, 50);
        regions[0].serving = regions[0].requests_per_s = 0;
        regions[1].requests_per_s = 200;
        after(30);
        regions[0].serving = 1;
        regions[1].requests_per_s = stay ? 200 : 100;
        for (int s = 0; stay && s < 600; s++)
            assert_int_equal(after(1), POLICY_UNIMPAIRED);
        assert_int_equal(after(30), stay ? POLICY_UNIMPAIRED : POLICY_IMPAIRED_UNREACHED);
    }
}

static void test_a_shift_ends_when_its_figure_is_gone(void **state)
{
    begin(100, 50);
    regions[0].errors = 0.3;
    after(10);
    regions[0].errors = -1;
    after(115);
    assert_true(shifts[0].shifted == POLICY_SHIFT_MAX);
    assert_int_equal(after(60), POLICY_UNIMPAIRED);
    assert_true(shifts[0].shifted == 0);
}

static void test_latency_is_compared_with_the_past_and_with_the_others(void **state)
{
    begin(100, 900);
    regions[0].latency_ms = regions[1].latency_ms = regions[2].latency_ms = 3000;
    assert_int_equal(after(10), POLICY_UNIMPAIRED);
    begin(100, 50);
    regions[0].latency_ms = 900;
    assert_int_equal(after(3600), POLICY_IMPAIRED_SLOW);
    assert_true(shifts[0].shifted == POLICY_SHIFT_MAX);
}

static void test_users_who_have_gone_are_not_missed(void **state)
{
    begin(100, 50);
    regions[0].requests_per_s = regions[1].requests_per_s = regions[2].requests_per_s = 0;
    assert_int_equal(after(300), POLICY_UNIMPAIRED);
    begin(100, 50);
    regions[0].requests_per_s = 0;
    regions[1].requests_per_s = 195;
    assert_int_equal(after(3600), POLICY_IMPAIRED_UNREACHED);
    regions[0].queries_per_s = 0;
    assert_int_equal(after(120), POLICY_UNIMPAIRED);
    assert_true(shifts[0].shifted == 0);
}

static void test_the_end_of_a_burst_is_no_outage(void **state)
{
    begin(100, 50);
    regions[0].requests_per_s = 1000;
    after(900);
    regions[0].requests_per_s = 100;
    assert_int_equal(after(10), POLICY_UNIMPAIRED);
    regions[0].requests_per_s = 0;
    assert_int_equal(after(10), POLICY_IMPAIRED_UNREACHED);
    assert_int_equal(after(200), POLICY_UNIMPAIRED); /* nobody arrived in the others */
}

static void test_errors_that_all_regions_always_have_are_no_outage(void **state)
{
    begin(100, 50);
    for (int i = 0; i < 3; i++) {
        shifts[i] = (struct policy_autoshift){0};
        regions[i].errors = 0.06;
    }
    assert_int_equal(after(600), POLICY_UNIMPAIRED);
    regions[0].errors = regions[1].errors = regions[2].errors = 0.25;
    assert_int_equal(after(10), POLICY_IMPAIRED_ERRORS);
}

static void test_few_users_neither_start_nor_end_a_shift_by_chance(void **state)
{
    begin(10, 50);
    regions[0].requests_per_s = 0;
    assert_int_equal(after(9), POLICY_UNIMPAIRED);
    assert_int_equal(after(9), POLICY_IMPAIRED_UNREACHED);
    regions[1].requests_per_s = 19.5;
    for (int s = 0; s < 70; s++, after(1))
        regions[0].requests_per_s = s % 20 ? 0 : 10;
    assert_true(shifts[0].shifted < POLICY_SHIFT_MAX);

    begin(10, 50);
    regions[0].errors = 0.5;
    after(30);
    for (int s = 0; s < 600; s++) {
        regions[0].requests_per_s = s % 5 ? 0 : 1;
        regions[0].errors = s % 5 ? -1 : s % 15 == 0;
        assert_int_equal(after(1), POLICY_IMPAIRED_ERRORS);
    }
}

static void test_a_standby_does_not_miss_the_users_who_went_home(void **state)
{
    begin(0, 50);
    regions[1].requests_per_s = 100;
    after(60);
    regions[0].requests_per_s = 100;
    regions[1].serving = 0;
    after(60);
    regions[1].serving = 1;
    after(30);
    regions[0].requests_per_s = 0;
    assert_int_equal(after(20), POLICY_UNIMPAIRED);
}

static void test_the_usual_requests_are_learned_within_seconds(void **state)
{
    begin(0, 50);
    for (int s = 0; s < 15; s++, after(1))
        for (int i = 0; i < 3; i++)
            regions[i].requests_per_s = s < 5 ? 0.2 + 2 * s : 12;
    regions[0].requests_per_s = 0;
    assert_int_equal(after(20), POLICY_IMPAIRED_UNREACHED);
}

static void test_one_full_region_is_needed_only_if_the_rest_cannot_carry_it(void **state)
{
    begin(100, 50);
    regions[0].utilisation = 1;
    assert_int_equal(policy_pool_headroom(shifts, regions, 3), POLICY_HEADROOM_ENOUGH);
    regions[1].utilisation = regions[2].utilisation = 0.7;
    assert_int_equal(policy_pool_headroom(shifts, regions, 3), POLICY_HEADROOM_LACKING);
}

static void restart(void)
{
    for (int i = 0; i < 3; i++)
        shifts[i] = (struct policy_autoshift){0};
}

static void test_a_node_that_starts_during_an_outage_still_sees_others(void **state)
{
    begin(100, 50);
    restart();
    regions[0].serving = regions[2].serving = 0.75;
    after(30);
    regions[0].requests_per_s = 0;
    assert_int_equal(after(10), POLICY_IMPAIRED_UNREACHED);

    begin(100, 50);
    restart();
    regions[0].errors = regions[1].errors = regions[2].errors = 0.15;
    assert_int_equal(after(10), POLICY_IMPAIRED_ERRORS);
    assert_int_equal(after(1900), POLICY_UNIMPAIRED);

    begin(100, 50);
    restart();
    regions[0].latency_ms = 2000;
    assert_int_equal(after(10), POLICY_IMPAIRED_SLOW);
    assert_int_equal(after(1900), POLICY_UNIMPAIRED);
}

static void test_a_standby_does_not_miss_the_users_whom_it_had_at_the_start(void **state)
{
    begin(100, 50);
    restart();
    regions[1].serving = 0;
    after(300);
    regions[1].serving = 1;
    after(30);
    regions[0].requests_per_s = 0;
    assert_int_equal(after(20), POLICY_UNIMPAIRED);
}

static void test_a_new_configuration_hides_no_outage(void **state)
{
    begin(100, 50);
    for (int i = 0; i < 3; i++)
        policy_impairment_reconfigured(&shifts[i], times.now_ms);
    regions[0].requests_per_s = 0;
    regions[0].blocked = true;
    assert_int_equal(after(10), POLICY_IMPAIRED_UNREACHED);
    regions[2].requests_per_s = -1;
    policy_impairment_reconfigured(&shifts[0], times.now_ms);
    assert_int_equal(after(60), POLICY_IMPAIRED_UNREACHED);
}

static void test_errors_must_follow_the_users_twice(void **state)
{
    for (int again = 0; again < 2; again++) {
        begin(100, 50);
        regions[0].errors = 0.5;
        for (int s = 0; s < 300; s++, after(1))
            regions[1].errors = again || s < 30 ? 0.5 * shifts[0].shifted : 0;
        assert_int_equal(shifts[0].alarm, again ? POLICY_IMPAIRED_USERS : POLICY_IMPAIRED_ERRORS);
        assert_true(shifts[0].shifted == (again ? 0 : POLICY_SHIFT_MAX));
    }
}

static void test_users_return_when_a_batch_has_ended(void **state)
{
    begin(500, 50);
    for (int s = 0; s < 300; s++, after(1)) {
        regions[0].requests_per_s = 100 * (1 - shifts[0].shifted);
        regions[1].requests_per_s = 500 + 100 * shifts[0].shifted;
    }
    assert_true(!shifts[0].alarm && shifts[0].shifted == 0);
}

static void test_the_fading_errors_of_an_overload_move_nobody_more(void **state)
{
    begin(1000, 50);
    regions[0].utilisation = 1;
    regions[0].errors = 0.3;
    after(2);
    double shifted = shifts[0].shifted;
    regions[0].utilisation = 0.7;
    regions[0].errors = 0.2;
    after(20);
    assert_true(shifts[0].shifted <= shifted);
    assert_int_equal(after(20), POLICY_IMPAIRED_ERRORS); /* they have another cause */
    assert_true(shifts[0].shifted > 0.9);
}

static void test_without_figures_a_pool_is_sized_for_the_loss_of_one_region(void **state)
{
    struct policy_autoshift calm[5] = {};
    struct policy_region_signs five[5];
    for (int i = 0; i < 5; i++)
        five[i] = (struct policy_region_signs){.size = 1, .serving = i > 0, .utilisation = -1};
    assert_int_equal(policy_pool_headroom(calm, five, 5), POLICY_HEADROOM_ENOUGH);
    five[1].serving = 0;
    assert_int_equal(policy_pool_headroom(calm, five, 5), POLICY_HEADROOM_DOUBTFUL);
}

static void test_failing_checks_beside_a_loss_count_despite_good_figures(void **state)
{
    begin(100, 50);
    regions[0].serving = 0;
    regions[1].failed_checks = 0.5;
    regions[1].checks_fail_now = true;
    after(1);
    assert_int_equal(policy_pool_headroom(shifts, regions, 3), POLICY_HEADROOM_LACKING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_errors_need_a_hundred_requests),
        cmocka_unit_test(test_the_fading_errors_of_an_overload_move_nobody_more),
        cmocka_unit_test(test_without_figures_a_pool_is_sized_for_the_loss_of_one_region),
        cmocka_unit_test(test_failing_checks_beside_a_loss_count_despite_good_figures),
        cmocka_unit_test(test_users_go_only_where_it_is_much_better),
        cmocka_unit_test(test_a_few_errors_elsewhere_do_not_keep_users_in_a_broken_region),
        cmocka_unit_test(test_the_last_region_to_recover_gets_time),
        cmocka_unit_test(test_users_who_stay_elsewhere_after_an_outage_are_not_missed),
        cmocka_unit_test(test_a_shift_ends_when_its_figure_is_gone),
        cmocka_unit_test(test_latency_is_compared_with_the_past_and_with_the_others),
        cmocka_unit_test(test_users_who_have_gone_are_not_missed),
        cmocka_unit_test(test_the_end_of_a_burst_is_no_outage),
        cmocka_unit_test(test_errors_that_all_regions_always_have_are_no_outage),
        cmocka_unit_test(test_few_users_neither_start_nor_end_a_shift_by_chance),
        cmocka_unit_test(test_a_standby_does_not_miss_the_users_who_went_home),
        cmocka_unit_test(test_the_usual_requests_are_learned_within_seconds),
        cmocka_unit_test(test_one_full_region_is_needed_only_if_the_rest_cannot_carry_it),
        cmocka_unit_test(test_a_node_that_starts_during_an_outage_still_sees_others),
        cmocka_unit_test(test_a_standby_does_not_miss_the_users_whom_it_had_at_the_start),
        cmocka_unit_test(test_a_new_configuration_hides_no_outage),
        cmocka_unit_test(test_errors_must_follow_the_users_twice),
        cmocka_unit_test(test_users_return_when_a_batch_has_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
