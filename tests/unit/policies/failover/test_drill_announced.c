/* SPDX-License-Identifier: Apache-2.0
 *
 * When the leader of a group of keys and values may leave ahead of a drill: never for a pretended
 * loss, and not before the precheck has passed.
 */
#include "policies/failover/drill.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static bool will_drain(const char *level, const char *step)
{
    static struct gtm_operation op = {.steps_count = 1};
    snprintf(op.with, sizeof(op.with), "%s", level);
    snprintf(op.steps[0].name, sizeof(op.steps[0].name), "%s", step);
    return policy_drill_will_drain(&op);
}

static void from_the_announcement_until_its_order_stands(void **state)
{
    assert_true(will_drain("drain", "announce") && will_drain("drain", "leave"));
    assert_true(will_drain("switchover", "baseline"));
    assert_false(will_drain("drain", "precheck") || will_drain("drain", "return"));
    assert_false(will_drain("fault", "announce") || will_drain("dry_run", "leave"));
    assert_false(will_drain("drain", "of a later one"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(from_the_announcement_until_its_order_stands)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
