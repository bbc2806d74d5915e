/* SPDX-License-Identifier: Apache-2.0
 *
 * A day of samples, in virtual time.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/json.h"
#include "gtm/monitoring/trends/trends.h"

#include <math.h>
#include <stdio.h>

static uint64_t now_ms;
static int samples;

static uint64_t mono_ns(void *ctx)
{
    return now_ms * 1000000;
}

static int64_t wall_ms(void *ctx)
{
    return (int64_t)now_ms;
}

static void sample(void *ctx, struct gtm_trends *trends)
{
    samples++;
}

static int set_up(void **state)
{
    static const struct gtm_clock clock = {mono_ns, wall_ms, NULL};
    now_ms = 0;
    *state = gtm_trends_new(&(struct gtm_host){.clock = &clock},
                            &(struct gtm_trends_opts){.sample = sample});
    return *state == NULL;
}

static int tear_down(void **state)
{
    gtm_trends_module.free(*state);
    return 0;
}

static void note_at(struct gtm_trends *trends, uint64_t step, const char *name, double value)
{
    now_ms = step * GTM_TRENDS_STEP_MS;
    gtm_trends_note(trends, GTM_TREND_LOAD, name, value);
}

/* The number at a JSON pointer; -1 for null, and for what is not there. */
static int figure(struct gtm_trends *trends, const char *prefix, const char *pointer)
{
    struct gtm_json *item = gtm_trends_json(trends, GTM_TREND_LOAD, prefix, 2);
    int value = (int)gtm_json_as_num(gtm_json_pointer(item, pointer), -1);
    gtm_json_free(item);
    return value;
}

static bool dropped(struct gtm_trends *trends)
{
    struct gtm_json *item = gtm_trends_json(trends, GTM_TREND_LOAD, "", 1);
    bool value = gtm_json_bool(item, "dropped", false);
    gtm_json_free(item);
    return value;
}

static void a_step_keeps_its_peak_and_a_gap_is_not_zero(void **state)
{
    note_at(*state, 0, "a", 700);
    note_at(*state, 0, "a", 3);
    note_at(*state, 1, "a", -1);
    note_at(*state, 1, "a", NAN);
    note_at(*state, 2, "a", 0);
    assert_int_equal(figure(*state, "", "/series/0/values/284"), -1);
    assert_int_equal(figure(*state, "", "/series/0/values/285"), 700);
    assert_int_equal(figure(*state, "", "/series/0/values/286"), -1);
    assert_int_equal(figure(*state, "", "/series/0/values/287"), 0);
}

static void yesterday_does_not_show_as_today(void **state)
{
    note_at(*state, 1, "a", 700);
    note_at(*state, 288, "a", 5);
    assert_int_equal(figure(*state, "", "/series/0/values/0"), 700);
    now_ms += GTM_TRENDS_STEP_MS;
    assert_int_equal(figure(*state, "", "/series/0/values/286"), 5);
    assert_int_equal(figure(*state, "", "/series/0/values/287"), -1);
}

static void series_are_limited_and_make_way_after_a_day(void **state)
{
    for (unsigned i = 0; i < GTM_TRENDS_SERIES_MAX + 10; i++) {
        char name[16];
        snprintf(name, sizeof(name), "r%u", i);
        note_at(*state, 0, name, i);
    }
    assert_int_equal(figure(*state, "", "/series/0/values/287"), GTM_TRENDS_SERIES_MAX - 1);
    assert_int_equal(figure(*state, "", "/left_out"), GTM_TRENDS_SERIES_MAX - 2);
    assert_int_equal(figure(*state, "r9", "/series/1/values/287"), 98);
    assert_true(dropped(*state));
    note_at(*state, GTM_TRENDS_STEPS, "new", 1);
    assert_false(dropped(*state));
    assert_int_equal(figure(*state, "", "/series/0/values/287"), 1);
    assert_int_equal(figure(*state, "", "/left_out"), 0);
}

static void samples_are_taken_every_five_seconds(void **state)
{
    for (; now_ms < 60000; now_ms += 1000)
        gtm_trends_module.second(*state);
    assert_int_equal(samples, 12);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_step_keeps_its_peak_and_a_gap_is_not_zero),
        TEST(yesterday_does_not_show_as_today),
        TEST(series_are_limited_and_make_way_after_a_day),
        TEST(samples_are_taken_every_five_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
