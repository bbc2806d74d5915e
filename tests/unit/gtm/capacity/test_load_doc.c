/* SPDX-License-Identifier: Apache-2.0
 *
 * Loads between nodes: when they are worth telling, and how the words of several become one.
 */
#include "gtm/capacity/load_doc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_a_twentieth_is_news(void **state)
{
    const struct policy_report told = {1, 1000, 0.5F, 20, -1};
    assert_false(gtm_load_has_changed(&told, &(struct policy_report){1, 1040, 0.52F, 24, -1}));
    assert_true(gtm_load_has_changed(&told, &(struct policy_report){1, 1060, 0.5F, 20, -1}));
    assert_true(gtm_load_has_changed(&told, &(struct policy_report){1, 1000, -1, 20, -1}));
    assert_true(gtm_load_has_changed(&told, &(struct policy_report){.reporting = 0}));
    assert_false(gtm_load_has_changed(&(struct policy_report){1, 2, -1, -1, -1},
                                      &(struct policy_report){1, 2.5F, -1, -1, -1}));
}

/* Of four endpoints, one with 100 requests a second reports here, three with 200 each there. */
static void heartbeats_that_reach_different_nodes_add_up(void **state)
{
    struct policy_report sum = {0.25F, 400, -1, -1, -1};
    gtm_load_add(&sum, &(struct policy_report){0.75F, 800, -1, -1, -1});
    assert_float_equal(sum.requests_per_s, 700, 0.01);
    assert_float_equal(sum.reporting, 1, 0);
}

static void checks_of_the_same_endpoints_do_not(void **state)
{
    struct policy_report sum = {0.5F, 100, -1, -1, -1};
    gtm_load_add(&sum, &(struct policy_report){1, 650, -1, -1, -1});
    gtm_load_add(&sum, &(struct policy_report){1, 600, -1, -1, -1});
    assert_float_equal(sum.requests_per_s, 650, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_twentieth_is_news),
        cmocka_unit_test(heartbeats_that_reach_different_nodes_add_up),
        cmocka_unit_test(checks_of_the_same_endpoints_do_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
