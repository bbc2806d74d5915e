/* SPDX-License-Identifier: Apache-2.0
 *
 * How a machine takes its steps, shown with one whose looks say what the test tells them.
 */
#include "gtm/model/operation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define BOUND_MS 100

static struct script {
    enum gtm_check_result opened, open;
    bool again, no_way_back;
    unsigned acts, undos;
} script;
static struct gtm_operation op, next;
static struct gtm_operation_turn turn;

static void act(void *ctx, struct gtm_operation *o)
{
    ((struct script *)ctx)->acts++;
}

static enum gtm_check_result look_open(void *ctx, const struct gtm_operation *o,
                                       struct gtm_step_check *look)
{
    snprintf(look->text, sizeof(look->text), "door after %u ms", (unsigned)look->waited_ms);
    look->next = "opened";
    return script.open;
}

static enum gtm_check_result look_opened(void *ctx, const struct gtm_operation *o,
                                         struct gtm_step_check *look)
{
    if (script.again)
        look->next = "open";
    return script.opened;
}

static bool undo(void *ctx, const struct gtm_operation *o)
{
    script.undos++;
    return !script.no_way_back;
}

/* One name begins with the other. */
static const struct gtm_step_kind steps[] = {
    {.name = "opened", .next = "end open", .evaluate = look_opened},
    {.name = "open",
     .next = "opened end",
     .bound_ms = BOUND_MS,
     .act = act,
     .evaluate = look_open,
     .undo = undo},
};
static const struct gtm_machine machine = {"door", "open", steps, 2};

static int setup(void **state)
{
    script = (struct script){0};
    turn = (struct gtm_operation_turn){&machine, &script, 1000, 0};
    op = (struct gtm_operation){.id = "one"};
    gtm_operation_begin(&op, &turn);
    turn.now_ms = 2000;
    return 0;
}

static void moves_to(enum gtm_operation_state state, const char *step)
{
    assert_true(gtm_operation_advance(&op, &turn, &next));
    gtm_operation_copy(&op, &next);
    assert_int_equal(op.state, state);
    assert_string_equal(gtm_operation_step(&op), step);
}

static void stands(void)
{
    assert_false(gtm_operation_advance(&op, &turn, &next));
}

static void steps_are_found_by_their_whole_name(void **state)
{
    assert_ptr_equal(gtm_machine_step(&machine, "open"), &steps[1]);
    assert_null(gtm_machine_step(&machine, "ope"));
    assert_null(gtm_machine_step(&machine, ""));
    assert_ptr_equal(gtm_machine_after(&machine, &steps[1]), &steps[0]);
    assert_null(gtm_machine_after(&machine, &steps[0]));
}

static void an_id_is_its_time_and_some_chance(void **state)
{
    gtm_operation_id(INT64_C(1798177186961), 0xff000a1c, op.id);
    assert_string_equal(op.id, "20261225-053946-000a1c");
    gtm_operation_id(INT64_MAX, 1, op.id);
    assert_non_null(strstr(op.id, "-000001"));
}

static void a_step_is_begun_once_and_ends_with_its_evidence(void **state)
{
    assert_string_equal(op.kind, "door");
    turn.waited_ms = 7;
    stands();
    assert_string_equal(next.why, "door after 7 ms");
    assert_int_equal(op.steps[0].ended_ms, 0);
    script.open = script.opened = GTM_STEP_DONE;
    moves_to(GTM_OPERATION_DONE, "opened");
    assert_int_equal(script.acts, 1);
    assert_string_equal(op.steps[0].found, "door after 7 ms");
    assert_string_equal(op.steps[1].found, "");
    assert_int_equal(op.began_ms, 1000);
    assert_int_equal(op.ended_ms, 2000);
    stands();
}

static void past_its_bound_it_parks_once_and_goes_on_when_done(void **state)
{
    turn.waited_ms = BOUND_MS;
    stands();
    turn.waited_ms++;
    moves_to(GTM_OPERATION_PARKED, "open");
    assert_string_equal(op.why, "door after 101 ms");
    stands();
    script.open = GTM_STEP_DONE;
    moves_to(GTM_OPERATION_RUNNING, "opened");
    assert_string_equal(op.why, "");
    stands(); /* this one has no bound */
    script = (struct script){.opened = GTM_STEP_DONE, .again = true};
    moves_to(GTM_OPERATION_RUNNING, "open"); /* and its wait is not held against the next */
}

static void who_gives_up_undoes(void **state)
{
    script.open = GTM_STEP_GIVE_UP;
    turn.now_ms = 500; /* a clock that is behind the one that began */
    moves_to(GTM_OPERATION_ABORTED, "open");
    assert_int_equal(script.undos, 1);
    assert_string_equal(op.why, "door after 0 ms");
    assert_int_equal(op.ended_ms, 1000);
}

static void abort_needs_a_way_back(void **state)
{
    struct gtm_error err = {0};
    char why[2 * GTM_OPERATION_TEXT_BYTES] = "";
    memset(why, 'x', sizeof(why) - 1);
    script.no_way_back = true;
    assert_int_equal(gtm_operation_abort(&op, &turn, why, &err), GTM_ESTATE);
    assert_int_equal(op.state, GTM_OPERATION_RUNNING);
    script = (struct script){.open = GTM_STEP_DONE};
    assert_true(gtm_operation_advance(&op, &turn, &next));
    assert_int_equal(gtm_operation_abort(&next, &turn, why, &err), GTM_ESTATE);
    assert_int_equal(gtm_operation_abort(&op, &turn, why, &err), 0);
    assert_int_equal(op.state, GTM_OPERATION_ABORTED);
    assert_int_equal(strlen(op.why), GTM_OPERATION_TEXT_BYTES - 1);
    assert_int_equal(gtm_operation_abort(&op, &turn, why, &err), GTM_ESTATE);
    assert_int_equal(script.undos, 1);
}

static void a_circle_ends_its_turn_and_the_oldest_steps_give_way(void **state)
{
    script = (struct script){GTM_STEP_DONE, GTM_STEP_DONE, .again = true};
    moves_to(GTM_OPERATION_RUNNING, "open");
    assert_int_equal(op.steps_count, GTM_OPERATION_STEPS_MAX);
    assert_int_equal(op.steps_dropped, 1);
    assert_string_equal(op.steps[0].name, "opened");
}

static void a_step_of_a_newer_version_is_left_alone(void **state)
{
    struct gtm_error err = {0};
    snprintf(op.steps[0].name, sizeof(op.steps[0].name), "knock");
    stands();
    assert_non_null(strstr(next.why, "newer"));
    assert_int_equal(gtm_operation_abort(&op, &turn, "", &err), GTM_ESTATE);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(steps_are_found_by_their_whole_name),
        TEST(an_id_is_its_time_and_some_chance),
        TEST(a_step_is_begun_once_and_ends_with_its_evidence),
        TEST(past_its_bound_it_parks_once_and_goes_on_when_done),
        TEST(who_gives_up_undoes),
        TEST(abort_needs_a_way_back),
        TEST(a_circle_ends_its_turn_and_the_oldest_steps_give_way),
        TEST(a_step_of_a_newer_version_is_left_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
