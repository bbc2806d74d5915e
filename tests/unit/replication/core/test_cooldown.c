/* SPDX-License-Identifier: Apache-2.0
 *
 * "a" was promoted automatically ten seconds ago: what the cooldown holds, and when it ends.
 */
#include "tests/unit/replication/core/three_members.h"

static struct repl_world world;
static struct repl_change change;

static int setup(void **state)
{
    make_group();
    spec.automatic = true;
    spec.cooldown_ms = 3600000;
    own.since_ms = own.cool_since_ms = NOW_MS - 10000;
    world = (struct repl_world){.view = &view, .node = "n"};
    return 0;
}

static bool is_held(void)
{
    struct repl_plan plan = {.from = A};
    repl__gate_cooldown(&view, &plan);
    return plan.blocked;
}

static bool ends(void)
{
    return repl_decide(&world, &change) && change.has_own && !change.own.cool_since_ms;
}

static void it_holds_a_failing_server_but_not_a_lost_host(void **state)
{
    assert_true(is_held());
    view.heard_ms[A] = NOW_MS - 2000;
    assert_true(is_held());
    view.heard_ms[A] = NOW_MS - 2001;
    assert_false(is_held());
    view.linked_ms = NOW_MS - 1000; /* this node could not have heard it */
    assert_true(is_held());
    spec.cooldown_ms = 10000;
    assert_false(is_held());
}

static void it_ends_once_the_new_primary_has_served_well(void **state)
{
    assert_false(ends());
    own.cool_since_ms = NOW_MS - REPL_PROVEN_MS;
    assert_false(ends()); /* its promotion took long */
    own.since_ms = own.cool_since_ms;
    own.slow_move_ms = own.cool_since_ms - 500;
    assert_true(ends());
    assert_int_equal(change.own.slow_move_ms, 0);
    reports[A].latency.flush.median_ms = 900;
    assert_false(ends());
    reports[A].latency.flush.median_ms = 1;
    reports[A].stalled_ms = 1;
    assert_false(ends());
}

static void a_failed_attempt_to_leave_a_slow_disk_is_remembered(void **state)
{
    own.since_ms = own.cool_since_ms = NOW_MS - REPL_PROVEN_MS;
    own.slow_move_ms = own.cool_since_ms + 1;
    assert_true(ends());
    assert_int_equal(change.own.slow_move_ms, own.slow_move_ms);
}

static void an_operators_move_ends_it(void **state)
{
    struct repl_plan plan;
    const struct repl_request request = {.machine = &repl_failover, .by = "admin", .force = true};
    assert_true(repl_begin(&world, &request, &plan, &change));
    assert_int_equal(change.own.cool_since_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(it_holds_a_failing_server_but_not_a_lost_host, setup),
        cmocka_unit_test_setup(it_ends_once_the_new_primary_has_served_well, setup),
        cmocka_unit_test_setup(a_failed_attempt_to_leave_a_slow_disk_is_remembered, setup),
        cmocka_unit_test_setup(an_operators_move_ends_it, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
