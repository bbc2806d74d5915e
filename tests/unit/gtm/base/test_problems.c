/* SPDX-License-Identifier: Apache-2.0
 *
 * A list of problems that is too long.
 */
#include "gtm/base/problems.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void warnings_hide_nothing_critical(void **state)
{
    struct gtm_problem_list list;
    struct gtm_problem_counts counts;
    gtm_problems_begin(&list, 1);
    for (int i = 0; i < 2 * GTM_PROBLEMS_MAX; i++)
        gtm_problem_add(
            &list, &(struct gtm_problem){GTM_PROBLEM_WARNING, "PoolDegraded", "", "", 0}, "%d", i);
    gtm_problem_add(&list, &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "PoolDown", "", "", 0},
                    "last");
    struct gtm_json *all = gtm_problems_end(&list, &counts);
    assert_string_equal(gtm_json_str(gtm_json_first(all), "name", ""), "PoolDown");
    assert_int_equal(gtm_json_count(all), GTM_PROBLEMS_MAX);
    assert_int_equal(counts.critical, 1);
    assert_int_equal(counts.warning, 2 * GTM_PROBLEMS_MAX);
    gtm_json_free(all);
}

static void a_hint_names_its_subject(void **state)
{
    static const char *const cases[][3] = {
        {"pool/www", "a POOL: gtmctl x POOL, POOL/ENDPOINT POOLS ZONE",
         "a POOL: gtmctl x www, www/ENDPOINT POOLS ZONE"},
        {"group/g/m", "gtmctl x GROUP", "gtmctl x g"},
        {"zone/0/25.example", "gtmctl x ZONE", "gtmctl x 0/25.example"},
        {"endpoint/a/b", "gtmctl x OVERRIDE", "gtmctl x endpoint/a/b"},
        {"zone/a b", "gtmctl x ZONE", "gtmctl x ZONE"},
        {"", "gtmctl x ZONE", "gtmctl x ZONE"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_problem_list list;
        gtm_problems_begin(&list, 1);
        gtm_problem_add(
            &list, &(struct gtm_problem){GTM_PROBLEM_NOTE, "X", cases[i][0], cases[i][1], 0}, "x");
        struct gtm_json *all = gtm_problems_end(&list, NULL);
        assert_string_equal(gtm_json_str(gtm_json_first(all), "hint", ""), cases[i][2]);
        gtm_json_free(all);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_hint_names_its_subject),
                                       cmocka_unit_test(warnings_hide_nothing_critical)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
