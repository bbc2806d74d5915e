/* SPDX-License-Identifier: Apache-2.0
 *
 * Approvals in runs of plans: what each one covers, and when it stops being valid.
 */
#include "plan_fixture.h"

static int approve(unsigned step, const char *by)
{
    return policy_plan_approve(&w.turn, step, by, w.forecasts, w.cost, &w.err);
}

static void an_approval_holds_for_this_version_and_this_forecast(void **state)
{
    for (int change = 0; change < 4; change++) {
        char shown[POLICY_PLAN_HASH_BYTES], now[POLICY_PLAN_HASH_BYTES];
        begin("{'name':'ok','approve':{}},{'name':'w','wait':'5s','after':['ok']},"
              "{'name':'m'," MOVE ",'after':['w']}");
        w.forecasts[2] = (struct policy_plan_forecast){.epoch = 7, .risk = 100};
        assert_int_equal(settle(), GTM_OPERATION_PARKED);
        assert_int_equal(policy_plan_skip(&w.turn, "ok", "ann", w.cost, &w.err), GTM_ESTATE);
        assert_true(policy_plan_preview_hash(&w.plan, w.forecasts, 0, shown));
        assert_int_equal(approve(0, "ann"), GTM_OK);
        w.forecasts[2].risk = change == 1 ? 121 : change ? 100 : 120;
        w.forecasts[2].epoch += change == 2;
        w.hash[0] ^= change == 3;
        assert_int_equal(settle(), change ? GTM_OPERATION_PARKED : GTM_OPERATION_DONE);
        assert_int_equal(w.things[2].calls, !change);
        if (!change)
            continue;
        assert_true(policy_plan_preview_hash(&w.plan, w.forecasts, 0, now));
        assert_int_equal(strcmp(shown, now) == 0, change == 3);
        assert_int_equal(approve(0, "ann"), change == 3 ? GTM_ESTATE : GTM_OK);
        assert_int_equal(settle(), change == 3 ? GTM_OPERATION_PARKED : GTM_OPERATION_DONE);
    }
}

static void an_approval_is_looked_at_until_the_step_acts(void **state)
{
    begin("{'name':'ok','approve':{}},{'name':'m'," MOVE ",'after':['ok']}");
    w.forecasts[1].epoch = 7;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(approve(0, "ann"), GTM_OK);
    turn_once(false);
    assert_int_equal(w.run.steps[1].state, POLICY_PLAN_RUNNING);
    w.forecasts[1].epoch++;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(w.things[1].calls, 0);
}

static void also_when_its_way_back_is_written_already(void **state)
{
    begin("{'name':'ok','approve':{}},{'name':'m'," MOVE ",'after':['ok']}");
    w.forecasts[1].epoch = 7;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(approve(0, "ann"), GTM_OK);
    while (!w.run.steps[1].acts)
        turn_once(false);
    w.forecasts[1].epoch++;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(w.things[1].calls, 0);
    assert_int_equal(approve(0, "ann"), GTM_OK);
    assert_int_equal(settle(), GTM_OPERATION_DONE);
}

static void its_own_move_voids_no_approval_and_anothers_still_does(void **state)
{
    for (unsigned foreign = 0; foreign < 2; foreign++) {
        begin("{'name':'ok','approve':{}},{'name':'m'," MOVE ",'after':['ok']},"
              "{'name':'w','wait':'5s','after':['m']},{'name':'n'," MOVE ",'after':['w']}");
        w.forecasts[1].epoch = w.forecasts[3].epoch = 7;
        assert_int_equal(settle(), GTM_OPERATION_PARKED);
        assert_int_equal(approve(0, "ann"), GTM_OK);
        while (!w.things[1].done)
            turn_once(false);
        w.forecasts[1] = w.forecasts[3] = (struct policy_plan_forecast){.epoch = 8, .risk = 900};
        turn_once(false);
        w.forecasts[3].epoch += foreign;
        assert_int_equal(settle(), foreign ? GTM_OPERATION_PARKED : GTM_OPERATION_DONE);
        assert_int_equal(w.things[3].calls, !foreign);
    }
}

static void one_approval_does_not_renew_another(void **state)
{
    for (int change = 0; change < 3; change++) {
        begin("{'name':'db','approve':{}},{'name':'web','approve':{}},"
              "{'name':'m'," MOVE ",'after':['db','web']}");
        w.forecasts[2] = (struct policy_plan_forecast){.epoch = 7, .risk = 100};
        assert_int_equal(settle(), GTM_OPERATION_PARKED);
        assert_int_equal(approve(0, "ann"), GTM_OK);
        w.forecasts[2].epoch += change == 1;
        w.forecasts[2].risk = 115;
        assert_int_equal(approve(1, "bob"), GTM_OK);
        w.forecasts[2].risk = change == 2 ? 130 : 115;
        assert_int_equal(settle(), change ? GTM_OPERATION_PARKED : GTM_OPERATION_DONE);
        assert_int_equal(w.things[2].calls, !change);
        for (unsigned a = 0; a < (unsigned)change; a++)
            assert_int_equal(approve(a, "ann"), GTM_OK);
        assert_true(!change || settle() == GTM_OPERATION_DONE);
    }
}

static void two_people_within_the_time_and_on_one_forecast(void **state)
{
    begin("{'name':'ok','approve':{'people':2,'valid':'1m'}},{'name':'m'," MOVE ",'after':['ok']}");
    w.forecasts[1].epoch = 1;
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(approve(0, "ann"), GTM_OK);
    assert_int_equal(approve(0, "ann"), GTM_ESTATE);
    assert_int_equal(approve(0, "Ann@example.com"), GTM_ESTATE); /* her login */
    w.turn.world.now_ms += 61000;
    assert_int_equal(approve(0, "bob"), GTM_OK);
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    w.forecasts[1].epoch++;
    assert_int_equal(approve(0, "ann@example.com"), GTM_OK);
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(approve(0, "ann"), GTM_ESTATE);
    assert_int_equal(approve(0, "ann@example.org"), GTM_OK);
    assert_int_equal(settle(), GTM_OPERATION_DONE);
    assert_string_equal(w.run.steps[0].text, "approved by ann@example.com and ann@example.org");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_approval_holds_for_this_version_and_this_forecast),
        cmocka_unit_test(an_approval_is_looked_at_until_the_step_acts),
        cmocka_unit_test(also_when_its_way_back_is_written_already),
        cmocka_unit_test(its_own_move_voids_no_approval_and_anothers_still_does),
        cmocka_unit_test(one_approval_does_not_renew_another),
        cmocka_unit_test(two_people_within_the_time_and_on_one_forecast),
    };
    return cmocka_run_group_tests(tests, NULL, free_plan);
}
