/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs of plans: the order of steps, hooks, history, drills, and a process that dies.
 */
#include "plan_fixture.h"

/* --- order --- */

static void independent_steps_run_side_by_side(void **state)
{
    begin("{'name':'c','wait':'1s','after':['a','b']},{'name':'a','wait':'10s'},"
          "{'name':'b','wait':'8s'}");
    assert_int_equal(policy_plan_longest_ms(&w.plan, (uint64_t[]){1000, 10000, 8000}), 11000);
    assert_int_equal(settle(), GTM_OPERATION_DONE);
    assert_int_equal(w.run.steps[1].began_ms, w.run.steps[2].began_ms);
    assert_int_equal(w.run.steps[0].began_ms, w.run.steps[1].ended_ms);
    assert_int_equal(w.op.ended_ms - w.op.began_ms, 11000);
}

static void one_failed_undo_stops_no_other(void **state)
{
    begin("{'name':'a'," MOVE "},{'name':'b'," EXEC "," UNDO ",'after':['a']},"
          "{'name':'c'," EXEC "," UNDO ",'after':['b']},{'name':'d'," EXEC ",'after':['c']},"
          "{'name':'e','approve':{},'after':['d']}");
    w.things[2].back = FAILS;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    abort_it();
    assert_string_equal(w.cost, "no further step begins; undone: c, b, a; without an undo: d");
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(w.run.steps[2].state, POLICY_PLAN_STUCK);
    assert_int_equal(w.things[2].undos, POLICY_PLAN_TRIES);
    assert_true(w.things[1].undone_as && w.things[0].undone_as > w.things[1].undone_as);
    abort_it();
    assert_int_equal(settle(), GTM_OPERATION_ABORTED);
    assert_non_null(strstr(w.op.why, "not undone: c: ann gave it up"));
}

static void an_aborted_wait_is_cancelled_although_its_record_counts_an_act(void **state)
{
    begin("{'name':'w','wait':'1m'}");
    turn_once(false);
    assert_int_equal(w.run.steps[0].state, POLICY_PLAN_RUNNING);
    w.run.steps[0].acts = 1; /* as only a damaged record has it */
    abort_it();
    assert_int_equal(settle(), GTM_OPERATION_ABORTED);
    assert_int_equal(w.run.steps[0].state, POLICY_PLAN_CANCELLED);
}

/* --- hooks --- */

static void hooks_that_hang_lie_or_answer_late(void **state)
{
    static const struct {
        const char *more;
        enum manner manner;
        enum gtm_operation_state end;
        unsigned calls;
    } cases[] = {
        {"'class':'safe'", FAILS, GTM_OPERATION_PARKED, 3},
        {"'class':'safe'", HANGS, GTM_OPERATION_PARKED, 3},
        {"'class':'once'", FAILS, GTM_OPERATION_PARKED, 1},
        {"'class':'query'", HANGS, GTM_OPERATION_PARKED, 1},
        {"'class':'once'", AWAY, GTM_OPERATION_PARKED, 0},
        {LOOK, HONEST, GTM_OPERATION_DONE, 1},
        {LOOK, LIES, GTM_OPERATION_PARKED, 1},
        {LOOK, LATE, GTM_OPERATION_DONE, 1},
        {LOOK, HANGS, GTM_OPERATION_PARKED, 3},
        {LOOK ",'class':'once'", HANGS, GTM_OPERATION_PARKED, 1},
        {LOOK ",'class':'once'", LATE, GTM_OPERATION_DONE, 1},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char step[200];
        snprintf(step, sizeof(step), "{'name':'a'," EXEC ",%s}", cases[i].more);
        begin(step);
        w.things[0].there = cases[i].manner;
        assert_int_equal(settle(), cases[i].end);
        assert_int_equal(w.things[0].calls, cases[i].calls);
        assert_int_equal(w.run.steps[0].acts, cases[i].calls);
        w.things[0].done = true; /* by hand: only a look sees that */
        assert_int_equal(gtm_operation_ended(&w.op) || settle() == GTM_OPERATION_DONE,
                         w.plan.steps[0].look != NULL);
    }
}

static void what_was_so_already_is_neither_done_nor_undone(void **state)
{
    begin("{'name':'a'," EXEC "," LOOK "," UNDO "},{'name':'b','approve':{},'after':['a']}");
    w.things[0].done = true;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    abort_it();
    assert_int_equal(settle(), GTM_OPERATION_ABORTED);
    assert_int_equal(w.things[0].calls + w.things[0].undos, 0);
}

static void an_undo_does_not_overtake_a_late_call(void **state)
{
    begin("{'name':'a'," EXEC "," LOOK "," UNDO "}");
    w.things[0].there = LATE;
    while (!w.things[0].calls)
        turn_once(false);
    abort_it();
    assert_int_equal(settle(), GTM_OPERATION_ABORTED);
    assert_true(w.things[0].done_as && !w.things[0].done);
}

static void a_hook_waits_for_the_undo_of_a_drill(void **state)
{
    begin("{'name':'a'," EXEC "," UNDO "}");
    w.turn.undo_owed[0] = true;
    assert_int_equal(settle(), GTM_OPERATION_RUNNING);
    assert_int_equal(w.things[0].calls, 0);
    w.turn.undo_owed[0] = false;
    assert_int_equal(settle(), GTM_OPERATION_DONE);
}

static void resume_and_skip_lead_out(void **state)
{
    begin("{'name':'a'," EXEC "},{'name':'b','wait':'1s','after':['a']}");
    w.things[0].there = HANGS;
    assert_int_equal(policy_plan_resume(&w.turn, w.cost, &w.err), GTM_ESTATE);
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(policy_plan_resume(&w.turn, w.cost, &w.err), GTM_OK);
    assert_non_null(strstr(w.cost, "may so happen twice: a"));
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(w.things[0].calls, 2);
    assert_int_equal(policy_plan_skip(&w.turn, "b", "ann", w.cost, &w.err), GTM_ESTATE);
    assert_int_equal(policy_plan_skip(&w.turn, "a", "ann", w.cost, &w.err), GTM_OK);
    assert_int_equal(settle(), GTM_OPERATION_DONE);
}

/* --- history, levels, values --- */

static void slow_above_its_p75_and_too_slow_at_three_times(void **state)
{
    static const int64_t took_ms[] = {4000, 2000, 90000, 3000};
    struct gtm_json *history = NULL;
    begin("{'name':'m'," MOVE "}");
    for (unsigned n = 0; n < 44; n++) {
        assert_int_equal(policy_plan_usual_ms(history, &w.plan.steps[0]) > 0, n >= 3);
        struct gtm_json *next = policy_plan_add_history(history, &w.plan, &took_ms[n % 4]);
        gtm_json_free(history);
        history = next;
    }
    assert_int_equal(gtm_json_count(gtm_json_first(history)), POLICY_PLAN_TIMES_KEPT);
    policy_plan_begin(&w.plan, POLICY_PLAN_FOR_REAL, history, &w.run);
    assert_int_equal(w.run.steps[0].usual_ms, 4000);
    w.things[0].there = HANGS;
    for (unsigned ms = 0; ms < 15000; ms += TURN_MS) {
        turn_once(false);
        assert_int_equal(w.run.steps[0].pace, (ms > 4000) + (ms > 12000));
    }
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    begin("{'name':'m'," MOVE ",'class':'safe'}");
    assert_int_equal(policy_plan_usual_ms(history, &w.plan.steps[0]), 0);
    gtm_json_free(history);
}

static void a_drill_does_only_what_its_level_allows_and_holds(void **state)
{
    for (int level = 0; level < GTM_DRILL_LEVELS; level++) {
        begin_at("{'name':'m'," MOVE "},{'name':'once'," EXEC ",'after':['m']},"
                 "{'name':'chaos'," EXEC "," UNDO ",'after':['once']}",
                 (enum gtm_drill_level)level);
        for (int n = 0; n < 20; n++)
            turn_once(false);
        assert_string_equal(gtm_operation_step(&w.op), "hold");
        assert_int_equal(w.things[0].done, level == GTM_DRILL_SWITCHOVER);
        assert_int_equal(w.things[1].calls, 0);
        assert_int_equal(w.things[2].done, level >= GTM_DRILL_DRAIN);
        policy_plan_roll_back(&w.run, "its drill returns");
        assert_int_equal(settle(), GTM_OPERATION_DONE);
        assert_false(w.things[0].done || w.things[2].done);
    }
}

static void values_are_plain_words_of_known_names(void **state)
{
    static const char *const cases[][2] = {{"'regoin':'eu'", "did you mean 'region'?"},
                                           {"'region':'-rf'", "does not begin with '-'"},
                                           {"'region':'a\\nb'", "one line"},
                                           {"'region':7", "one line"},
                                           {"", "add region=VALUE"}};
    begin("{'name':'s','shift':{'from':'$region','steps':[50,10]}}");
    assert_string_equal(w.plan.steps[0].unset, "region");
    assert_int_equal(w.plan.steps[0].shift.count, 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_json *with = json_of("{@}", cases[i][0]);
        assert_int_equal(policy_plan_check_with(w.item, with, true, &w.err), GTM_EINVAL);
        assert_non_null(strstr(w.err.text, cases[i][1]));
        gtm_json_free(with);
    }
}

/* --- any plan, any death --- */

static void draw_plan(struct gtm_rand *rand)
{
    static const char *const bodies[] = {MOVE, EXEC "," UNDO, EXEC "," UNDO ",'class':'safe'",
                                         EXEC "," UNDO "," LOOK, "'wait':'1s'"};
    struct gtm_buf steps = {0};
    for (unsigned i = 0; i < STEPS; i++) {
        gtm_buf_addf(&steps, "%s{'name':'s%u',%s,'after':[", i ? "," : "", i,
                     bodies[gtm_rand_next(rand) % 5]);
        for (unsigned b = 0, n = 0; b < i; b++)
            if (gtm_rand_next(rand) % 3 == 0)
                gtm_buf_addf(&steps, "%s's%u'", n++ ? "," : "", b);
        gtm_buf_adds(&steps, "]}");
    }
    begin(steps.data);
    gtm_buf_fini(&steps);
}

static void check_order(bool aborted)
{
    for (unsigned i = 0; i < STEPS; i++) {
        const struct thing *thing = &w.things[i];
        const struct policy_plan_step *step = &w.plan.steps[i];
        assert_true(step->class != POLICY_PLAN_ONCE || thing->calls <= 1);
        assert_true(!aborted || !thing->done || w.run.steps[i].state == POLICY_PLAN_STUCK);
        assert_true(w.op.state != GTM_OPERATION_DONE || thing->done ||
                    step->kind == POLICY_PLAN_WAIT);
        for (unsigned b = 0; b < STEPS; b++) {
            if (!policy_plan_depends(&w.plan, i, b) || !thing->done_as ||
                w.plan.steps[b].kind == POLICY_PLAN_WAIT)
                continue;
            assert_in_range(w.things[b].done_as, 1, thing->done_as - 1);
            assert_true(!w.things[b].undone_as || w.things[b].undone_as > thing->undone_as);
        }
    }
}

static void whoever_dies_once_is_once_and_the_way_back_is_in_reverse(void **state)
{
    unsigned ends[GTM_OPERATION_STATES] = {0};
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct gtm_rand rand;
        gtm_rand_seed(&rand, seed);
        draw_plan(&rand);
        for (uint64_t n = 1 + gtm_rand_next(&rand) % 20; n && !gtm_operation_ended(&w.op); n--)
            turn_once(gtm_rand_next(&rand) % 6 == 0);
        bool aborts = seed % 2 && !gtm_operation_ended(&w.op);
        if (aborts)
            abort_it();
        for (unsigned n = 0; n < 10 && !gtm_operation_ended(&w.op); n++)
            turn_once(gtm_rand_next(&rand) % 6 == 0);
        ends[gtm_operation_ended(&w.op) ? w.op.state : settle()]++;
        check_order(aborts);
    }
    assert_int_equal(ends[GTM_OPERATION_RUNNING], 0);
    assert_true(ends[GTM_OPERATION_DONE] && ends[GTM_OPERATION_PARKED] &&
                ends[GTM_OPERATION_ABORTED]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(independent_steps_run_side_by_side),
        cmocka_unit_test(one_failed_undo_stops_no_other),
        cmocka_unit_test(an_aborted_wait_is_cancelled_although_its_record_counts_an_act),
        cmocka_unit_test(hooks_that_hang_lie_or_answer_late),
        cmocka_unit_test(what_was_so_already_is_neither_done_nor_undone),
        cmocka_unit_test(an_undo_does_not_overtake_a_late_call),
        cmocka_unit_test(a_hook_waits_for_the_undo_of_a_drill),
        cmocka_unit_test(resume_and_skip_lead_out),
        cmocka_unit_test(slow_above_its_p75_and_too_slow_at_three_times),
        cmocka_unit_test(a_drill_does_only_what_its_level_allows_and_holds),
        cmocka_unit_test(values_are_plain_words_of_known_names),
        cmocka_unit_test(whoever_dies_once_is_once_and_the_way_back_is_in_reverse),
    };
    return cmocka_run_group_tests(tests, NULL, free_plan);
}
