/* SPDX-License-Identifier: Apache-2.0
 *
 * How long a turn is.
 */
#include "gtm/base/turn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_turn_has_its_time_and_always_one_step(void **state)
{
    struct gtm_clock_fake clock;
    gtm_clock_fake_init(&clock);
    struct gtm_turn turn = gtm_turn_begin(&clock.clock), late = turn;
    struct gtm_turn endless = gtm_turn_endless(&clock.clock);
    unsigned steps = 0;
    for (; steps < 1000 && gtm_turn_step(&turn); steps++)
        clock.mono_ns += 1000000;
    assert_int_equal(steps, GTM_TURN_MS);
    assert_true(gtm_turn_step(&late));
    assert_false(gtm_turn_step(&late));
    assert_true(gtm_turn_step(&endless));
    assert_true(gtm_turn_step(&endless));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_turn_has_its_time_and_always_one_step),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
