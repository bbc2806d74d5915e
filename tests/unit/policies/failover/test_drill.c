/* SPDX-License-Identifier: Apache-2.0
 *
 * The machine of a drill, its schedule, and calendars.
 */
#include "policies/failover/drill.h"

#include "gtm/base/timetext.h"
#include "gtm/base/tz.h"
#include "policies/failover/calendar.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MINUTE_MS 60000

static struct gtm_operation op, next;
static struct policy_drill drill;

static void begin(enum gtm_drill_level level)
{
    op = (struct gtm_operation){0};
    drill = (struct policy_drill){
        .level = level, .duration_ms = 10 * (uint64_t)MINUTE_MS, .step = POLICY_DRILL_STEPS};
    gtm_operation_begin(&op, &(struct gtm_operation_turn){&policy_drill_machine, &drill, 1, 0});
}

/* Returns the step after it. */
static const char *turn(uint64_t step_ms, enum gtm_check_result parts, enum policy_check check)
{
    memset(drill.checks, 0, sizeof(drill.checks));
    policy_drill_add_check(&drill, check, "3 is above 2");
    snprintf(drill.text, sizeof(drill.text), "pg-eu is not back");
    drill.step = policy_drill_step(&op);
    drill.step_ms = step_ms;
    drill.progress = parts;
    if (gtm_operation_advance(
            &op, &(struct gtm_operation_turn){&policy_drill_machine, &drill, 1, 0}, &next))
        gtm_operation_copy(&op, &next);
    return gtm_operation_ended(&op) ? "end" : gtm_operation_step(&op);
}

static const char *go_on(void)
{
    bool soaks = policy_drill_step(&op) == POLICY_DRILL_SOAK;
    return turn(soaks && !drill.outcome ? drill.duration_ms : 30000, GTM_STEP_DONE,
                POLICY_CHECK_OK);
}

static void go_to(enum policy_drill_step step)
{
    begin(GTM_DRILL_DRAIN);
    for (int i = 0; i < (int)step; i++)
        go_on();
    assert_int_equal(policy_drill_step(&op), step);
}

static void assert_rest(const char *expected, enum gtm_drill_outcome outcome)
{
    char path[128] = "";
    for (int i = 0; i < POLICY_DRILL_STEPS && !gtm_operation_ended(&op); i++)
        snprintf(path + strlen(path), sizeof(path) - strlen(path), "%s%s", i ? " " : "", go_on());
    assert_string_equal(path, expected);
    assert_int_equal(drill.outcome, outcome);
    assert_int_equal(op.state,
                     outcome == GTM_DRILL_PASS ? GTM_OPERATION_DONE : GTM_OPERATION_ABORTED);
}

static void a_calm_day(void **state)
{
    (void)state;
    begin(GTM_DRILL_DRAIN);
    assert_rest("announce baseline leave soak return verify report end", GTM_DRILL_PASS);
    begin(GTM_DRILL_ISOLATED);
    assert_rest("leave return verify report end", GTM_DRILL_PASS);
    go_to(POLICY_DRILL_SOAK);
    assert_string_equal(turn(drill.duration_ms - 1, GTM_STEP_DONE, POLICY_CHECK_OK), "soak");
    assert_true(policy_drill_must_renew(&drill, &op));
    go_on();
    assert_false(policy_drill_must_renew(&drill, &op));
}

static void stopped_at_every_step_it_takes_the_way_back(void **state)
{
    static const char *const rests[POLICY_DRILL_STEPS] = {"report end",
                                                          "report end",
                                                          "report end",
                                                          "return verify report end",
                                                          "return verify report end",
                                                          "verify report end",
                                                          "report end",
                                                          "end"};
    (void)state;
    for (int step = 0; step < POLICY_DRILL_STEPS; step++) {
        go_to((enum policy_drill_step)step);
        policy_drill_stop(&drill, GTM_DRILL_ABORTED, "ended by root");
        policy_drill_stop(&drill, GTM_DRILL_FAIL, "a later reason");
        assert_false(policy_drill_must_renew(&drill, &op));
        assert_rest(rests[step], GTM_DRILL_ABORTED);
        assert_string_equal(op.why, "ABORTED: ended by root");
    }
}

static void what_is_not_known_in_time_is_not_green(void **state)
{
    static const struct {
        enum policy_drill_step step;
        enum gtm_check_result parts;
        enum policy_check check;
        unsigned waits_ms; /* the last moment at which it still does; 0 = none */
        enum gtm_drill_outcome outcome;
    } cases[] = {
        {POLICY_DRILL_PRECHECK, GTM_STEP_DONE, POLICY_CHECK_NOT_OK, 0, GTM_DRILL_PRECHECK_FAILED},
        {POLICY_DRILL_PRECHECK, GTM_STEP_DONE, POLICY_CHECK_NO_CAPACITY, 0,
         GTM_DRILL_CAPACITY_FAILED},
        {POLICY_DRILL_PRECHECK, GTM_STEP_DONE, POLICY_CHECK_WAITS, 19999,
         GTM_DRILL_PRECHECK_FAILED},
        {POLICY_DRILL_PRECHECK, GTM_STEP_DONE, POLICY_CHECK_SCALING_UP, 899999,
         GTM_DRILL_CAPACITY_FAILED},
        {POLICY_DRILL_PRECHECK, GTM_STEP_DONE, POLICY_CHECK_SETTLING, 899999,
         GTM_DRILL_PRECHECK_FAILED},
        {POLICY_DRILL_BASELINE, GTM_STEP_WAIT, POLICY_CHECK_OK, 60000, GTM_DRILL_INCONCLUSIVE},
        {POLICY_DRILL_VERIFY, GTM_STEP_DONE, POLICY_CHECK_WAITS, 59999, GTM_DRILL_FAIL},
        {POLICY_DRILL_VERIFY, GTM_STEP_DONE, POLICY_CHECK_NOT_OK, 0, GTM_DRILL_FAIL}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        go_to(cases[i].step);
        if (cases[i].waits_ms)
            turn(cases[i].waits_ms, cases[i].parts, cases[i].check);
        assert_int_equal(policy_drill_step(&op), cases[i].step);
        assert_string_equal(turn(cases[i].waits_ms + 1, cases[i].parts, cases[i].check), "report");
        assert_rest("end", cases[i].outcome);
    }
}

static void other_checks_count_once_the_state_has_settled(void **state)
{
    (void)state;
    begin(GTM_DRILL_DRAIN);
    policy_drill_begin_turn(&drill, POLICY_DRILL_PRECHECK, 100000, 100000);
    policy_drill_add_check(&drill, POLICY_CHECK_NOT_OK, "no endpoint serves");
    policy_drill_add_check(&drill, POLICY_CHECK_SETTLING, "it is held");
    gtm_operation_advance(&op, &(struct gtm_operation_turn){&policy_drill_machine, &drill, 1, 0},
                          &next);
    assert_int_equal(drill.outcome, GTM_DRILL_OPEN);
    assert_string_equal(next.why, "it is held");
    drill.settled_ms = 100000;
    assert_string_equal(turn(119999, GTM_STEP_DONE, POLICY_CHECK_WAITS), "precheck");
    assert_string_equal(turn(120000, GTM_STEP_DONE, POLICY_CHECK_WAITS), "report");
}

static void found_hours_later_it_moves_nobody(void **state)
{
    (void)state;
    for (int step = 0; step < POLICY_DRILL_LEAVE; step++) {
        go_to((enum policy_drill_step)step);
        assert_string_equal(turn(3600000, GTM_STEP_DONE, POLICY_CHECK_OK), "report");
        assert_int_equal(drill.outcome, GTM_DRILL_INCONCLUSIVE);
    }
}

static void the_time_of_day_shortens_no_step_but_ends_a_run_outside_its_window(void **state)
{
    (void)state;
    for (int step = 0; step < POLICY_DRILL_STEPS; step++) {
        go_to((enum policy_drill_step)step);
        policy_drill_begin_turn(&drill, (enum policy_drill_step)step, 1000, -3600000);
        policy_drill_begin_turn(&drill, (enum policy_drill_step)step, 1000, 61000);
        assert_true(drill.step_ms == 1000 && !drill.outcome);
        policy_drill_begin_turn(&drill, (enum policy_drill_step)step, 1000, 61001);
        assert_int_equal(drill.outcome,
                         step <= POLICY_DRILL_SOAK ? GTM_DRILL_INCONCLUSIVE : GTM_DRILL_OPEN);
    }
}

static void a_way_back_that_is_stuck_is_parked_and_never_called_done(void **state)
{
    (void)state;
    go_to(POLICY_DRILL_RETURN);
    assert_string_equal(turn(0, GTM_STEP_STUCK, POLICY_CHECK_OK), "return");
    assert_int_equal(op.state, GTM_OPERATION_PARKED);
    assert_rest("verify report end", GTM_DRILL_PASS);

    go_to(POLICY_DRILL_RETURN);
    policy_drill_stop(&drill, GTM_DRILL_ABORTED, "ended by root");
    drill.given_up = true;
    assert_string_equal(turn(0, GTM_STEP_WAIT, POLICY_CHECK_OK), "return");
    assert_string_equal(turn(0, GTM_STEP_STUCK, POLICY_CHECK_OK), "report");
    assert_rest("end", GTM_DRILL_FAIL);
    assert_string_equal(op.why, "FAIL: not put back: pg-eu is not back");
}

/* --- times --- */

static int64_t at(const char *text)
{
    int64_t ms = 0;
    assert_int_equal(gtm_time_parse(text, &ms), GTM_OK);
    return ms;
}

static struct policy_schedule in_dublin(const char *cron)
{
    const struct gtm_tz *tz = NULL;
    assert_int_equal(gtm_tz_find("Europe/Dublin", &tz, NULL), GTM_OK);
    struct policy_schedule s = {.zone = {gtm_tz_offset_s, tz}};
    assert_int_equal(gtm_cron_parse(cron, &s.cron, NULL), GTM_OK);
    return s;
}

static void a_slot_runs_once_or_is_missed(void **state)
{
    const struct policy_schedule s = in_dublin("0 10 * * TUE");
    int64_t slot = at("2027-06-01T09:00:00Z"), before = at("2027-05-25T09:00:00Z"), got = 0;
    (void)state;
    assert_int_equal(policy_drill_slot(&s, before, slot - 1, &got), POLICY_SLOT_NONE);
    assert_int_equal(policy_drill_slot(&s, before, slot + 59999, &got), POLICY_SLOT_DUE);
    assert_int_equal(got, slot);
    assert_int_equal(policy_drill_slot(&s, slot, slot + 1, &got), POLICY_SLOT_NONE);
    assert_int_equal(policy_drill_slot(&s, before, slot + MINUTE_MS, &got), POLICY_SLOT_MISSED);
    /* A clock that is set back finds it dealt with. */
    assert_int_equal(policy_drill_slot(&s, slot, before + 1, &got), POLICY_SLOT_NONE);

    int64_t passed = slot + (int64_t)12 * MINUTE_MS;
    assert_int_equal(policy_drill_overdue_ms(&s, 600000, passed, 1), at("2027-06-15T09:21:00Z"));
    assert_int_equal(policy_drill_overdue_ms(&s, 600000, 0, passed), at("2027-06-08T09:21:00Z"));
}

static void calendars_go_by_the_clock_on_the_wall(void **state)
{
    static const char text[] =
        "{\"forbid\":[{\"from\":\"2027-06-10\",\"to\":\"2027-06-11\"},"
        "{\"weekly\":\"FRI 16:00-24:00\"},{\"weekly\":\"SUN 01:00-02:00\"}]}";
    static const struct {
        const char *from;
        int minutes;
        const char *span;
    } cases[] = {{"2027-06-04T14:50:00Z", 10, ""},
                 {"2027-06-04T14:51:00Z", 10, "FRI 16:00-24:00"},
                 {"2027-06-04T22:59:59Z", 0, "FRI 16:00-24:00"},
                 {"2027-06-04T23:00:00Z", 60, ""},
                 {"2027-06-09T22:55:00Z", 10, "2027-06-10"},
                 {"2027-06-07T00:00:00Z", 4 * 1440, "2027-06-10"},
                 {"2027-03-28T00:30:00Z", 120, ""},               /* that hour is left out */
                 {"2027-10-31T01:30:00Z", 1, "SUN 01:00-02:00"}}; /* and comes twice */
    const struct policy_schedule s = in_dublin("* * * * *");
    struct gtm_json *calendar = gtm_json_parse(text, strlen(text), NULL);
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int64_t from = at(cases[i].from);
        const struct gtm_json *span = policy_calendar_forbids(
            calendar, &s.zone, from, from + (int64_t)cases[i].minutes * MINUTE_MS);
        assert_string_equal(gtm_json_str(span, "weekly", gtm_json_str(span, "from", "")),
                            cases[i].span);
    }
    gtm_json_free(calendar);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_calm_day),
        cmocka_unit_test(stopped_at_every_step_it_takes_the_way_back),
        cmocka_unit_test(what_is_not_known_in_time_is_not_green),
        cmocka_unit_test(other_checks_count_once_the_state_has_settled),
        cmocka_unit_test(found_hours_later_it_moves_nobody),
        cmocka_unit_test(the_time_of_day_shortens_no_step_but_ends_a_run_outside_its_window),
        cmocka_unit_test(a_way_back_that_is_stuck_is_parked_and_never_called_done),
        cmocka_unit_test(a_slot_runs_once_or_is_missed),
        cmocka_unit_test(calendars_go_by_the_clock_on_the_wall),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
