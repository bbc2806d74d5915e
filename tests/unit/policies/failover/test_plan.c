/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs of plans in a world that is played: every turn starts from the stored record, hooks answer
 * as they are told to, and the process that calls them may die at any turn.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "policies/failover/plan_run.h"

#include <stdio.h>
#include <string.h>

#define STEPS   8
#define TURN_MS 500
#define EXEC    "'exec':{'program':'p'},'timeout':'2s'"
#define LOOK    "'look':{'program':'l'}"
#define UNDO    "'undo':{'program':'u'}"
#define MOVE    "'switchover':{'group':'g','to':'eu'},'timeout':'1m'"

enum manner { HONEST = 0, FAILS, LIES, HANGS, LATE, AWAY };
struct thing {
    enum manner there, back;
    bool done;
    unsigned calls, undos, done_as, undone_as; /* the last two: in which place of all effects */
    int64_t late_ms;
    uint32_t serial;
    enum policy_plan_answer answer;
};
static struct {
    struct gtm_json *item;
    struct policy_plan plan;
    struct policy_plan_run run;
    struct policy_plan_turn turn;
    struct gtm_operation op;
    struct thing things[STEPS];
    struct policy_plan_forecast forecasts[STEPS];
    unsigned effects;
    char hash[POLICY_PLAN_HASH_BYTES], cost[POLICY_PLAN_TEXT_BYTES];
    struct gtm_error err;
} w;

static void forecast(void *ctx, unsigned i, struct policy_plan_forecast *ret)
{
    (void)ctx;
    *ret = w.forecasts[i];
}

static void note(void *ctx, unsigned i, struct policy_plan_at *at)
{
    (void)ctx, (void)i, (void)at;
}

static enum policy_plan_found look(void *ctx, unsigned i, struct policy_plan_at *at,
                                   char text[POLICY_PLAN_TEXT_BYTES])
{
    (void)ctx;
    policy_plan_say(text, "played");
    if (w.things[i].done == (at->state < POLICY_PLAN_UNDOING)) {
        at->epoch = w.things[i].done_as;
        return POLICY_PLAN_THERE;
    }
    if (at->acts)
        return POLICY_PLAN_DUE;
    at->acts = 1;
    return POLICY_PLAN_FURTHER;
}

static enum policy_plan_answer answer(void *ctx, unsigned i, uint32_t serial,
                                      char text[POLICY_PLAN_TEXT_BYTES])
{
    (void)ctx;
    policy_plan_say(text, "played");
    return w.things[i].serial == serial ? w.things[i].answer : POLICY_PLAN_SILENT;
}

static struct gtm_json *json_of(const char *format, const char *part)
{
    char text[4096];
    const char *hole = strchr(format, '@');
    snprintf(text, sizeof(text), "%.*s%s%s", (int)(hole - format), format, part, hole + 1);
    for (char *c = strchr(text, '\''); c; c = strchr(c, '\''))
        *c = '"';
    struct gtm_json *json = gtm_json_parse(text, strlen(text), NULL);
    assert_non_null(json);
    return json;
}

static void begin_at(const char *steps, enum gtm_drill_level level)
{
    gtm_json_free(w.item);
    memset(&w, 0, sizeof(w));
    w.item = json_of("{'name':'p','parameters':['region'],'steps':[@]}", steps);
    assert_int_equal(policy_plan_read(w.item, NULL, &w.plan, &w.err), GTM_OK);
    policy_plan_begin(&w.plan, level, NULL, &w.run);
    memcpy(w.hash, w.plan.hash, sizeof(w.hash));
    w.turn.plan = &w.plan;
    w.turn.run = &w.run;
    w.turn.world =
        (struct policy_plan_world){1000000, 1, w.hash, NULL, forecast, note, look, answer};
}

static void begin(const char *steps)
{
    begin_at(steps, POLICY_PLAN_FOR_REAL);
}

static void take_effect(struct thing *thing, bool done)
{
    thing->done = done;
    *(done ? &thing->done_as : &thing->undone_as) = ++w.effects;
}

static enum policy_plan_answer act(unsigned i)
{
    static const enum policy_plan_answer answers[] = {POLICY_PLAN_YES,    POLICY_PLAN_NO,
                                                      POLICY_PLAN_YES,    POLICY_PLAN_UNSURE,
                                                      POLICY_PLAN_UNSURE, POLICY_PLAN_NOT_SENT};
    struct thing *thing = &w.things[i];
    bool back = w.run.steps[i].state >= POLICY_PLAN_UNDOING;
    enum manner manner = back ? thing->back : thing->there;
    assert_true(w.run.steps[i].acts); /* the record knew of it first */
    *(back ? &thing->undos : &thing->calls) += manner != AWAY;
    if (manner == HONEST)
        take_effect(thing, !back);
    if (manner == LATE)
        thing->late_ms = w.turn.world.now_ms + 1500;
    return answers[manner];
}

static void call(unsigned i)
{
    const struct policy_plan_at *at = &w.run.steps[i];
    struct policy_plan_call wanted = policy_plan_call(&w.plan.steps[i], at);
    struct thing *thing = &w.things[i];
    if (thing->late_ms && thing->late_ms <= w.turn.world.now_ms) {
        thing->late_ms = 0;
        take_effect(thing, true);
    }
    if (!wanted.what ||
        (!wanted.looks && (thing->serial == at->serial || at->caller != w.turn.world.me)))
        return;
    thing->serial = at->serial;
    thing->answer = !wanted.looks ? act(i) : thing->done ? POLICY_PLAN_YES : POLICY_PLAN_NO;
}

static void die(void)
{
    w.turn.world.me++;
    for (unsigned i = 0; i < STEPS; i++)
        w.things[i].serial = 0;
}

/* What a turn does not call changed is lost, as it would be. */
static void turn_once(bool dies)
{
    w.turn.world.now_ms += TURN_MS;
    for (unsigned i = 0; i < w.plan.count; i++)
        call(i);
    if (dies)
        die();
    char *before = policy_plan_run_print(&w.run);
    w.turn.changed = false;
    policy_plan_turn(&w.turn, &w.op);
    char *after = policy_plan_run_print(&w.run);
    if (!w.turn.changed)
        assert_string_equal(before, after);
    assert_int_equal(policy_plan_run_parse(after, strlen(after), &w.run, NULL), GTM_OK);
    gtm_free(before);
    gtm_free(after);
    for (unsigned i = 0; i < w.plan.count && !w.turn.changed; i++)
        if (w.turn.due[i])
            act(i);
}

static enum gtm_operation_state settle(void)
{
    for (unsigned n = 0; n < 1000; n++) {
        turn_once(false);
        if (w.op.state != GTM_OPERATION_RUNNING)
            break;
    }
    return w.op.state;
}

static void abort_it(void)
{
    assert_int_equal(policy_plan_abort(&w.turn, "ann", w.cost, &w.err), GTM_OK);
}

static int approve(unsigned step, const char *by)
{
    return policy_plan_approve(&w.turn, step, by, w.forecasts, w.cost, &w.err);
}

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
    assert_string_equal(w.cost, "nothing more is begun; taken back: c, b, a; without an undo: d");
    assert_int_equal(settle(), GTM_OPERATION_PARKED);
    assert_int_equal(w.run.steps[2].state, POLICY_PLAN_STUCK);
    assert_int_equal(w.things[2].undos, POLICY_PLAN_TRIES);
    assert_true(w.things[1].undone_as && w.things[0].undone_as > w.things[1].undone_as);
    abort_it();
    assert_int_equal(settle(), GTM_OPERATION_ABORTED);
    assert_non_null(strstr(w.op.why, "not taken back: c: ann gave it up"));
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
    w.turn.taken[0] = true;
    assert_int_equal(settle(), GTM_OPERATION_RUNNING);
    assert_int_equal(w.things[0].calls, 0);
    w.turn.taken[0] = false;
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

/* --- approvals --- */

static void an_approval_holds_for_this_version_and_this_forecast(void **state)
{
    for (int change = 0; change < 4; change++) {
        char shown[POLICY_PLAN_HASH_BYTES], now[POLICY_PLAN_HASH_BYTES];
        begin("{'name':'ok','approve':{}},{'name':'w','wait':'5s','after':['ok']},"
              "{'name':'m'," MOVE ",'after':['w']}");
        w.forecasts[2] = (struct policy_plan_forecast){.epoch = 7, .risk = 100};
        assert_int_equal(settle(), GTM_OPERATION_PARKED);
        assert_int_equal(policy_plan_skip(&w.turn, "ok", "ann", w.cost, &w.err), GTM_ESTATE);
        assert_true(policy_plan_offer(&w.plan, w.forecasts, 0, shown));
        assert_int_equal(approve(0, "ann"), GTM_OK);
        w.forecasts[2].risk = change == 1 ? 121 : change ? 100 : 120;
        w.forecasts[2].epoch += change == 2;
        w.hash[0] ^= change == 3;
        assert_int_equal(settle(), change ? GTM_OPERATION_PARKED : GTM_OPERATION_DONE);
        assert_int_equal(w.things[2].calls, !change);
        if (!change)
            continue;
        assert_true(policy_plan_offer(&w.plan, w.forecasts, 0, now));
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

/* --- history, levels, values --- */

static void slow_above_its_p75_and_too_slow_at_three_times(void **state)
{
    static const int64_t took_ms[] = {4000, 2000, 90000, 3000};
    struct gtm_json *history = NULL;
    begin("{'name':'m'," MOVE "}");
    for (unsigned n = 0; n < 44; n++) {
        assert_int_equal(policy_plan_usual_ms(history, &w.plan.steps[0]) > 0, n >= 3);
        struct gtm_json *next = policy_plan_history(history, &w.plan, &took_ms[n % 4]);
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
        policy_plan_go_back(&w.run, "its drill returns");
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
            if (!policy_plan_behind(&w.plan, i, b) || !thing->done_as ||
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

static int free_plan(void **state)
{
    gtm_json_free(w.item);
    return 0;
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
        cmocka_unit_test(an_approval_holds_for_this_version_and_this_forecast),
        cmocka_unit_test(an_approval_is_looked_at_until_the_step_acts),
        cmocka_unit_test(also_when_its_way_back_is_written_already),
        cmocka_unit_test(its_own_move_voids_no_approval_and_anothers_still_does),
        cmocka_unit_test(one_approval_does_not_renew_another),
        cmocka_unit_test(two_people_within_the_time_and_on_one_forecast),
        cmocka_unit_test(slow_above_its_p75_and_too_slow_at_three_times),
        cmocka_unit_test(a_drill_does_only_what_its_level_allows_and_holds),
        cmocka_unit_test(values_are_plain_words_of_known_names),
        cmocka_unit_test(whoever_dies_once_is_once_and_the_way_back_is_in_reverse),
    };
    return cmocka_run_group_tests(tests, NULL, free_plan);
}
