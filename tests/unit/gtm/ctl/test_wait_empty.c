/* SPDX-License-Identifier: Apache-2.0
 *
 * When `region drain --wait-empty` calls a region empty.
 */
#include "gtm/ctl/operations/wait_empty.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define DRAINED "\"admin\":{\"state\":\"drain\"},\"endpoints_serving\":0"
#define IDLE    "\"at_least\":0,\"missing\":0"

static struct ctl_empty waiting;

static int begin(void **state)
{
    (void)state;
    waiting = (struct ctl_empty){.for_ms = 2000};
    return 0;
}

/* Times are in seconds. The node takes the age at the moment of its answer. */
static int judge(const char *drain, const char *figures, int began, int asked, int answered)
{
    char text[300];
    struct gtm_buf why = {0};
    snprintf(text, sizeof(text), "{%s,\"measured\":{%s,\"age_seconds\":%d}}", drain, figures,
             answered - began);
    struct gtm_json *region = gtm_json_parse(text, strlen(text), NULL);
    assert_non_null(region);
    int rc =
        ctl_empty_check(&waiting, region, (uint64_t)asked * 1000, (uint64_t)answered * 1000, &why);
    assert_int_equal(rc != CTL_OK, why.len > 0);
    gtm_buf_fini(&why);
    gtm_json_free(region);
    return rc;
}

static int look(const char *figures, int began, int now)
{
    return judge(DRAINED, figures, began, now, now);
}

static void zeros_from_before_the_drain_do_not_count(void **state)
{
    (void)state;
    assert_int_equal(look(IDLE, 40, 100), CTL_RUNNING);
    assert_int_equal(look(IDLE, 99, 159), CTL_RUNNING);
    assert_int_equal(look(IDLE, 101, 161), CTL_RUNNING);
    assert_int_equal(look(IDLE, 103, 163), CTL_OK);
}

static void one_measurement_is_not_enough_however_long_it_is_shown(void **state)
{
    (void)state;
    assert_int_equal(look(IDLE, 100, 100), CTL_RUNNING);
    assert_int_equal(look(IDLE, 100, 150), CTL_RUNNING);
    assert_int_equal(judge(DRAINED, IDLE, 100, 150, 160), CTL_RUNNING);
}

static void traffic_or_a_gap_starts_the_wait_again(void **state)
{
    static const char *const breaks[] = {"\"at_least\":0.01,\"missing\":0",
                                         "\"at_least\":0,\"missing\":1", IDLE ",\"in_progress\":1"};
    for (size_t i = 0; i < sizeof(breaks) / sizeof(breaks[0]); i++) {
        begin(state);
        waiting.skip_unmeasured = true;
        assert_int_equal(look(IDLE, 100, 100), CTL_RUNNING);
        assert_int_equal(look(breaks[i], 102, 102), CTL_RUNNING);
        assert_int_equal(look(IDLE, 103, 103), CTL_RUNNING);
        assert_int_equal(look(IDLE, 105, 105), CTL_OK);
    }
}

static void a_gradual_drain_counts_from_its_end_and_an_undrain_ends_the_wait(void **state)
{
    const char *stepping = "\"admin\":{\"state\":\"drain\"},\"endpoints_serving\":1";
    const char *undrained = "\"admin\":{\"state\":\"auto\"},\"endpoints_serving\":0";
    (void)state;
    assert_int_equal(judge(undrained, IDLE, 99, 99, 99), CTL_RUNNING);
    assert_int_equal(judge(stepping, IDLE, 100, 100, 100), CTL_RUNNING);
    assert_int_equal(judge(stepping, IDLE, 110, 110, 110), CTL_RUNNING);
    assert_int_equal(look(IDLE, 120, 120), CTL_RUNNING);
    assert_int_equal(judge(undrained, IDLE, 130, 130, 130), CTL_CONFLICT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(zeros_from_before_the_drain_do_not_count, begin),
        cmocka_unit_test_setup(one_measurement_is_not_enough_however_long_it_is_shown, begin),
        cmocka_unit_test(traffic_or_a_gap_starts_the_wait_again),
        cmocka_unit_test_setup(a_gradual_drain_counts_from_its_end_and_an_undrain_ends_the_wait,
                               begin)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
