/* SPDX-License-Identifier: Apache-2.0
 *
 * The series of problems: none twice, and a storm hides nothing of another kind.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/api/monitoring/problems.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

static void add(struct gtm_json *problems, const char *name, const char *subject, const char *cause)
{
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "severity", "warning");
    gtm_json_add_str(one, "subject", subject);
    if (cause)
        gtm_json_add_str(gtm_json_add_object(one, "because_of"), "name", cause);
    gtm_json_append(problems, one);
}

static size_t series_with(const struct gtm_json *problems, const char *part)
{
    struct gtm_metrics m = {0};
    size_t count = 0;
    gtm_api_problems_metrics(problems, &m);
    char *text = gtm_buf_take(&m.out);
    assert_non_null(text);
    for (const char *at = text; at && (at = strstr(at, part)) != NULL; at++)
        count++;
    gtm_free(text);
    gtm_buf_fini(&m.out);
    return count;
}

static void test_no_series_comes_twice(void **state)
{
    struct gtm_json *problems = gtm_json_array();
    add(problems, "ClockOff", "a\"b", NULL);
    add(problems, "ClockOff", "a\"b", NULL);
    assert_int_equal(series_with(problems, "subject=\"a\\\"b\""), 1);
    gtm_json_free(problems);
}

static void test_a_storm_hides_no_other_kind(void **state)
{
    struct gtm_json *problems = gtm_json_array();
    for (int i = 0; i < 2 * GTM_API_PROBLEM_SERIES; i++) {
        char subject[32];
        snprintf(subject, sizeof(subject), "pool/%d", i);
        add(problems, "PoolDegraded", subject, "RegionDown");
    }
    add(problems, "PoolDegraded", "pool/alone", NULL);
    add(problems, "ClockOff", "clock", NULL);
    assert_int_equal(series_with(problems, "because_of=\"RegionDown\""), GTM_API_PROBLEM_SERIES);
    assert_int_equal(series_with(problems, "because_of=\"\""), 2);
    gtm_json_free(problems);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_series_comes_twice),
        cmocka_unit_test(test_a_storm_hides_no_other_kind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
