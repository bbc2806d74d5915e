/* SPDX-License-Identifier: Apache-2.0
 *
 * How often an agent repeats an action that keeps failing.
 */
#include "replication/core/core_int.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ROUND_MS 100u

/* Counts the seals of a minute. After each, the standby seems well for `well_ms`. */
static unsigned count_seals(uint64_t well_ms)
{
    struct repl_runtime runtime = {0};
    struct repl_view view = {0};
    const struct repl_database db = {.role = REPL_STANDBY};
    char error[REPL_TEXT_BYTES];
    const struct repl__round r = {.runtime = &runtime, .view = &view, .db = &db, .error = error};
    unsigned seals = 0;
    for (view.now_ms = 0; view.now_ms < 60000; view.now_ms += ROUND_MS) {
        bool well = seals && view.now_ms - runtime.tried_ms <= well_ms;
        struct repl_action action = {.kind =
                                         repl__back_off(&r, well ? REPL_DO_NOTHING : REPL_DO_SEAL)};
        repl_member_note_result(&runtime, &action, "its applier has stopped", view.now_ms);
        seals += action.kind == REPL_DO_SEAL;
    }
    return seals;
}

static void test_an_applier_that_runs_for_a_moment_does_not_end_the_back_off(void **state)
{
    (void)state;
    assert_in_range(count_seals(0), 10, 20);
    assert_in_range(count_seals(ROUND_MS), 10, 20);
}

static void test_one_that_runs_for_seconds_does(void **state)
{
    (void)state;
    assert_int_equal(count_seals(1900), 30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_applier_that_runs_for_a_moment_does_not_end_the_back_off),
        cmocka_unit_test(test_one_that_runs_for_seconds_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
