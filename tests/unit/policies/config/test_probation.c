/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of policies/config/probation.h, row by row. What holds whatever happens:
 * tests/sim/probation.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "policies/config/probation.h"

static struct policy_thing intent, zone;
static uint64_t loads, served_ms;

static struct policy_sight sight(uint64_t print, int64_t rev)
{
    return (struct policy_sight){
        .print = print, .rev = rev, .load = ++loads, .served_ms = served_ms};
}

static bool load_as(struct policy_thing *thing, uint64_t print, int64_t rev)
{
    struct policy_sight seen = sight(print, rev);
    if (!policy_probation_read(thing, &seen))
        return false;
    policy_probation_read_ends(thing, print, true);
    policy_probation_mark(thing, print, POLICY_VERSION_COPY);
    policy_probation_serves(thing, &seen);
    return true;
}

static void load(struct policy_thing *thing, uint64_t print)
{
    assert_true(load_as(thing, print, 0));
}

static void serve(uint64_t ms)
{
    served_ms += ms;
    policy_probation_earn(&intent, served_ms);
    policy_probation_earn(&zone, served_ms);
}

static uint64_t in_force(const struct policy_thing *thing)
{
    const struct policy_version *v = policy_version_with(thing, POLICY_VERSION_IN_FORCE);
    return v ? v->print : 0;
}

/* Returns the intent that it comes up with. */
static uint64_t after(enum policy_end end)
{
    policy_probation_start((struct policy_thing *[]){&intent, &zone}, 2,
                           &(struct policy_death){.end = end});
    served_ms = 0;
    return in_force(&intent);
}

/* Version 1 of both is good. */
static int setup(void **state)
{
    (void)state;
    intent = (struct policy_thing){0};
    zone = (struct policy_thing){.flows = true};
    load(&intent, 1);
    load(&zone, 1);
    serve(POLICY_PROBATION_MS);
    return 0;
}

static void a_crash_takes_what_came_last_then_the_rest(void **state)
{
    (void)state;
    load(&intent, 2);
    load(&intent, 3);
    load(&zone, 2);
    serve(POLICY_PROBATION_MS - 1);
    assert_int_equal(after(POLICY_END_CRASH), 3);
    assert_int_equal(in_force(&zone), 1);
    assert_int_equal(after(POLICY_END_CRASH), 1);
    for (int i = 0; i < 10; i++)
        assert_int_equal(after(POLICY_END_CRASH), 1);
}

static void memory_has_to_run_out_twice(void **state)
{
    (void)state;
    load(&intent, 2);
    assert_int_equal(after(POLICY_END_MEMORY), 2);
    assert_int_equal(after(POLICY_END_KILLED), 2);
    assert_int_equal(after(POLICY_END_MEMORY), 1);
}

static void a_kill_counts_only_in_a_load_that_never_ended(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        struct policy_sight seen = sight(2, 0);
        assert_true(policy_probation_read(&intent, &seen));
        assert_int_equal(after(POLICY_END_KILLED), 1);
        load(&intent, 1); /* as a node of a cluster starts, before it follows */
    }
    assert_false(load_as(&intent, 2, 0));
    load(&intent, 3);
    for (int i = 0; i < 10; i++) {
        struct policy_sight seen = sight(3, 0);
        assert_true(policy_probation_read(&intent, &seen));
        assert_int_equal(after(POLICY_END_KILLED), 3);
    }
}

static void a_good_one_goes_when_it_cannot_be_parsed(void **state)
{
    (void)state;
    load(&intent, 2);
    serve(POLICY_PROBATION_MS);
    for (int i = 0; i < 5; i++) {
        struct policy_sight seen = sight(2, 0);
        if (i == 2)
            load(&intent, 2); /* not in a row */
        assert_true(policy_probation_read(&intent, &seen));
        assert_int_equal(after(POLICY_END_CRASH), i < 4 ? 2 : 1);
    }
}

static void with_nothing_before_it_the_third_death_counts(void **state)
{
    (void)state;
    intent = (struct policy_thing){0};
    load(&intent, 1);
    assert_int_equal(after(POLICY_END_CRASH), 1);
    assert_int_equal(after(POLICY_END_CRASH), 1);
    assert_int_equal(after(POLICY_END_CRASH), 0);
    assert_int_equal(in_force(&zone), 1);
}

static void a_rollback_is_good_and_what_it_took_back_is_no_refuge(void **state)
{
    (void)state;
    assert_true(load_as(&intent, 2, 2));
    assert_true(load_as(&intent, 1, 3));
    assert_true(policy_version_of(&intent, 1)->flags & POLICY_VERSION_EARNED);
    assert_true(load_as(&intent, 4, 4));
    assert_int_equal(after(POLICY_END_CRASH), 1);
    assert_int_equal(policy_version_of(&intent, 1)->rev, 3);
    assert_false(load_as(&intent, 4, 4));
    assert_true(load_as(&intent, 4, 5)); /* applied once more */
}

/* Found by the simulator: it counted as good, and killed the node for ever. */
static void what_was_only_outlived_is_on_probation_when_it_returns(void **state)
{
    (void)state;
    load(&zone, 2);
    load(&zone, 3);
    serve(POLICY_PROBATION_MS - 1);
    load(&zone, 4);
    load(&zone, 5);
    serve(1);
    assert_true(policy_version_of(&zone, 2)->flags & POLICY_VERSION_EARNED);
    for (const uint64_t *want = (const uint64_t[]){4, 2, 1, 1, 0}; *want; want++) {
        after(POLICY_END_CRASH);
        assert_int_equal(in_force(&zone), *want);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_crash_takes_what_came_last_then_the_rest, setup),
        cmocka_unit_test_setup(memory_has_to_run_out_twice, setup),
        cmocka_unit_test_setup(a_kill_counts_only_in_a_load_that_never_ended, setup),
        cmocka_unit_test_setup(a_good_one_goes_when_it_cannot_be_parsed, setup),
        cmocka_unit_test_setup(with_nothing_before_it_the_third_death_counts, setup),
        cmocka_unit_test_setup(a_rollback_is_good_and_what_it_took_back_is_no_refuge, setup),
        cmocka_unit_test_setup(what_was_only_outlived_is_on_probation_when_it_returns, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
