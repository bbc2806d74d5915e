/* SPDX-License-Identifier: Apache-2.0
 *
 * What the store has of a run, {"plan", "with", "took"} and after a NUL its record: whatever is
 * read can take turns, there and back, and gives a record.
 */
#include "gtm/base/mem.h"
#include "policies/failover/plan_run.h"

#include <stdlib.h>
#include <string.h>

static struct policy_plan plan;
static struct policy_plan_run run;
static struct policy_plan_turn turn;

static void forecast(void *ctx, unsigned i, struct policy_plan_forecast *ret)
{
    (void)ctx;
    ret->epoch = i;
}

static void note(void *ctx, unsigned i, struct policy_step_record *at)
{
    (void)ctx;
    at->acts = i % 2;
}

static enum policy_plan_progress look(void *ctx, unsigned i, struct policy_step_record *at,
                                      char text[POLICY_PLAN_TEXT_BYTES])
{
    (void)ctx;
    text[0] = '\0';
    return (enum policy_plan_progress)((i + at->serial) % (POLICY_PLAN_TAKEN_OVER + 1));
}

static enum policy_plan_answer answer(void *ctx, unsigned i, uint32_t serial,
                                      char text[POLICY_PLAN_TEXT_BYTES])
{
    (void)ctx;
    text[0] = '\0';
    return (enum policy_plan_answer)((i + serial) % POLICY_PLAN_ANSWERS);
}

static void take_turns(void)
{
    struct gtm_operation op = {0};
    char cost[POLICY_PLAN_TEXT_BYTES];
    turn.plan = &plan;
    turn.run = &run;
    turn.world = (struct policy_plan_world){1, 1, plan.hash, NULL, forecast, note, look, answer};
    for (int n = 0; n < 8 && !gtm_operation_ended(&op); n++) {
        turn.world.now_ms += 20000;
        if (n == 4)
            policy_plan_roll_back(&run, "aborted");
        if (n == 2 || n == 5)
            (void)!policy_plan_resume(&turn, cost, NULL);
        if (n == 6)
            (void)!policy_plan_abort(&turn, "ann", cost, NULL);
        turn.changed = false;
        policy_plan_turn(&turn, &op);
    }
    char *text = policy_plan_run_print(&run);
    if (!text)
        abort();
    if (policy_plan_run_parse(text, strlen(text), &run, NULL))
        run.count = 0; /* a name that is none; gtmd stores only plans that were checked */
    gtm_free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data;
    size_t len = size ? strnlen(text, size) : 0;
    struct gtm_json *copy = gtm_json_parse(text, len, NULL);
    if (!policy_plan_read(gtm_json_get(copy, "plan"), gtm_json_get(copy, "with"), &plan, NULL)) {
        if (len == size || policy_plan_run_parse(text + len + 1, size - len - 1, &run, NULL) ||
            run.count != plan.count)
            policy_plan_begin(&plan, POLICY_PLAN_FOR_REAL, gtm_json_get(copy, "took"), &run);
        take_turns();
    }
    gtm_json_free(copy);
    return 0;
}
