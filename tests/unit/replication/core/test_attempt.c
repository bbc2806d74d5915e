/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's command beside a drill, and after a conflict. The primary is "a" in epoch 2.
 */
#include "replication/core/failover/attempt.h"
#include "tests/unit/replication/core/three_members.h"

static struct repl_world world;
static struct repl_attempt attempt;
static struct gtm_error err;

static int setup(void **state)
{
    make_group();
    world = (struct repl_world){.view = &view, .node = "n1"};
    attempt = (struct repl_attempt){.machine = &repl_switchover};
    return 0;
}

/* A drill's switchover has raised the epoch, and can no longer give way. */
static void drill_closes_primary(void)
{
    snprintf(own.operation, sizeof(own.operation), "drill");
    own.practice = true;
    own.promotions = 1;
    own.epoch = 3;
}

static void drill_ends_at_b(void)
{
    own.operation[0] = '\0';
    own.practice = false;
    own.promotions = 0;
    own.member = own.named = B;
    own.since_ms = view.wall_ms;
}

static void a_move_waits_only_for_a_drill_that_cannot_give_way(void **state)
{
    assert_false(repl_attempt_waits(&attempt, &world));
    drill_closes_primary();
    own.promotions = 0;
    assert_false(repl_attempt_waits(&attempt, &world));
    own.promotions = 1;
    assert_false(repl_attempt_waits(&(struct repl_attempt){.command = REPL_ABORT}, &world));
    assert_true(repl_attempt_waits(&attempt, &world));
    world.op = &(struct gtm_operation){.state = GTM_OPERATION_PARKED};
    assert_false(repl_attempt_waits(&attempt, &world));
    world.op = NULL;
    view.linked_ms = 0;
    assert_false(repl_attempt_waits(&attempt, &world));
}

static void the_wait_has_an_end(void **state)
{
    drill_closes_primary();
    assert_true(repl_attempt_waits(&attempt, &world));
    view.now_ms += REPL_ATTEMPT_WAIT_MS - 1;
    assert_true(repl_attempt_waits(&attempt, &world));
    view.now_ms++;
    assert_false(repl_attempt_waits(&attempt, &world));
}

static void a_switchover_waits_for_the_standbys_after_the_drill(void **state)
{
    drill_closes_primary();
    assert_true(repl_attempt_waits(&attempt, &world));
    drill_ends_at_b(); /* whose agent has not reported that yet */
    assert_true(repl_attempt_waits(&attempt, &world));
    assert_false(repl_attempt_waits(&(struct repl_attempt){.machine = &repl_switchover}, &world));
    view.wall_ms += REPL_ATTEMPT_SETTLE_MS + 1;
    assert_false(repl_attempt_waits(&attempt, &world));
}

static void the_drills_epoch_is_no_conflict_unless_a_plan_was_approved(void **state)
{
    struct repl_attempt approved = {.machine = &repl_switchover, .epoch = 2, .plan = "abc"};
    attempt.epoch = 2;
    drill_closes_primary();
    assert_true(repl_attempt_waits(&attempt, &world));
    assert_true(repl_attempt_waits(&approved, &world));
    drill_ends_at_b();
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_OK);
    assert_int_equal(repl_attempt_check(&approved, &view, &err), GTM_ECONFLICT);
}

static void force_does_not_reach_the_primary_that_a_drill_has_made(void **state)
{
    attempt = (struct repl_attempt){.machine = &repl_failover, .force = true};
    drill_closes_primary();
    assert_true(repl_attempt_waits(&attempt, &world));
    drill_ends_at_b();
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_ECONFLICT);
    assert_non_null(strstr(err.text, "replaced a by b"));
}

static void a_second_plan_holds_to_the_epoch_of_the_first(void **state)
{
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_OK);
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_OK);
    snprintf(own.operation, sizeof(own.operation), "other");
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_ECONFLICT);
    own.operation[0] = '\0';
    own.epoch++;
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_ECONFLICT);
}

static void an_approval_is_of_the_operation_that_asks(void **state)
{
    attempt = (struct repl_attempt){.machine = &repl_failover, .id = "mine"};
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_EBLOCKED);
    snprintf(own.operation, sizeof(own.operation), "mine");
    own.asks = true;
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_OK);
    snprintf(own.operation, sizeof(own.operation), "other");
    assert_int_equal(repl_attempt_check(&attempt, &view, &err), GTM_ECONFLICT);
}

static void a_command_holds_to_its_operation_and_step(void **state)
{
    static struct repl_change begun, change;
    struct repl_plan plan;
    assert_true(repl_begin(
        &world,
        &(struct repl_request){.machine = &repl_switchover, .id = "mine", .by = "", .reason = ""},
        &plan, &begun));
    attempt = (struct repl_attempt){.command = REPL_RESUME, .id = "mine"};
    assert_int_equal(repl_attempt_command(&attempt, &world, "me", false, false, &change, &err),
                     GTM_ECONFLICT);
    own = begun.own;
    world.op = &begun.op;
    assert_int_equal(repl_attempt_command(&attempt, &world, "me", false, false, &change, &err),
                     GTM_EBLOCKED);
    assert_int_equal(repl_attempt_command(&attempt, &world, "me", false, true, &change, &err),
                     GTM_ECONFLICT);
    attempt.command = REPL_ABORT;
    assert_int_equal(repl_attempt_command(&attempt, &world, "me", false, false, &change, &err),
                     GTM_OK);
    snprintf(attempt.step, sizeof(attempt.step), "another");
    assert_int_equal(repl_attempt_command(&attempt, &world, "me", false, false, &change, &err),
                     GTM_ECONFLICT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_move_waits_only_for_a_drill_that_cannot_give_way, setup),
        cmocka_unit_test_setup(the_wait_has_an_end, setup),
        cmocka_unit_test_setup(a_switchover_waits_for_the_standbys_after_the_drill, setup),
        cmocka_unit_test_setup(the_drills_epoch_is_no_conflict_unless_a_plan_was_approved, setup),
        cmocka_unit_test_setup(force_does_not_reach_the_primary_that_a_drill_has_made, setup),
        cmocka_unit_test_setup(a_second_plan_holds_to_the_epoch_of_the_first, setup),
        cmocka_unit_test_setup(an_approval_is_of_the_operation_that_asks, setup),
        cmocka_unit_test_setup(a_command_holds_to_its_operation_and_step, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
