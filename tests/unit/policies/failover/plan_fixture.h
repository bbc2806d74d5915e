/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs of plans in a world that is played: every turn starts from the stored record, hooks answer
 * as they are told to, and the process that calls them may die at any turn.
 */
#ifndef GTM_TESTS_UNIT_POLICIES_FAILOVER_PLAN_FIXTURE_H
#define GTM_TESTS_UNIT_POLICIES_FAILOVER_PLAN_FIXTURE_H

#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "policies/failover/plan_run.h"
#include "tests/support/unit.h"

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

static inline void forecast(void *ctx, unsigned i, struct policy_plan_forecast *ret)
{
    (void)ctx;
    *ret = w.forecasts[i];
}

static inline void note(void *ctx, unsigned i, struct policy_step_record *at)
{
    (void)ctx, (void)i, (void)at;
}

static inline enum policy_plan_progress look(void *ctx, unsigned i, struct policy_step_record *at,
                                             char text[POLICY_PLAN_TEXT_BYTES])
{
    (void)ctx;
    policy_plan_fmt(text, "played");
    if (w.things[i].done == (at->state < POLICY_PLAN_UNDOING)) {
        at->epoch = w.things[i].done_as;
        return POLICY_PLAN_REACHED;
    }
    if (at->acts)
        return POLICY_PLAN_DUE;
    at->acts = 1;
    return POLICY_PLAN_RECORDED;
}

static inline enum policy_plan_answer answer(void *ctx, unsigned i, uint32_t serial,
                                             char text[POLICY_PLAN_TEXT_BYTES])
{
    (void)ctx;
    policy_plan_fmt(text, "played");
    return w.things[i].serial == serial ? w.things[i].answer : POLICY_PLAN_UNANSWERED;
}

static inline struct gtm_json *json_of(const char *format, const char *part)
{
    char text[4096];
    const char *hole = strchr(format, '@');
    snprintf(text, sizeof(text), "%.*s%s%s", (int)(hole - format), format, part, hole + 1);
    return test_json_quoted(text);
}

static inline void begin_at(const char *steps, enum gtm_drill_level level)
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

static inline void begin(const char *steps)
{
    begin_at(steps, POLICY_PLAN_FOR_REAL);
}

static inline void take_effect(struct thing *thing, bool done)
{
    thing->done = done;
    *(done ? &thing->done_as : &thing->undone_as) = ++w.effects;
}

static inline enum policy_plan_answer act(unsigned i)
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

static inline void call(unsigned i)
{
    const struct policy_step_record *at = &w.run.steps[i];
    struct policy_plan_call wanted = policy_plan_due_call(&w.plan.steps[i], at);
    struct thing *thing = &w.things[i];
    if (thing->late_ms && thing->late_ms <= w.turn.world.now_ms) {
        thing->late_ms = 0;
        take_effect(thing, true);
    }
    if (!wanted.what ||
        (!wanted.is_look && (thing->serial == at->serial || at->caller != w.turn.world.process)))
        return;
    thing->serial = at->serial;
    thing->answer = !wanted.is_look ? act(i) : thing->done ? POLICY_PLAN_YES : POLICY_PLAN_NO;
}

static inline void die(void)
{
    w.turn.world.process++;
    for (unsigned i = 0; i < STEPS; i++)
        w.things[i].serial = 0;
}

/* What a turn does not call changed is lost, as it would be. */
static inline void turn_once(bool dies)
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

static inline enum gtm_operation_state settle(void)
{
    for (unsigned n = 0; n < 1000; n++) {
        turn_once(false);
        if (w.op.state != GTM_OPERATION_RUNNING)
            break;
    }
    return w.op.state;
}

static inline void abort_it(void)
{
    assert_int_equal(policy_plan_abort(&w.turn, "ann", w.cost, &w.err), GTM_OK);
}

static inline int free_plan(void **state)
{
    gtm_json_free(w.item);
    return 0;
}

#endif
