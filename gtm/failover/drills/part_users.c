/* SPDX-License-Identifier: Apache-2.0
 *
 * The built-in plan: all users leave the region, by a drain or by a simulated loss. part_order.c
 * brings them back.
 */
#include "gtm/failover/drills/drills_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PUT_MS 30000u

static bool applies(const struct gtm_drill *conf)
{
    return !conf->plan && !gtm_drill_copies(conf->level);
}

static struct gtm_practice make_order(const struct drills__run *run)
{
    bool loss = run->conf.level == GTM_DRILL_FAULT && !run->conf.plan;
    struct gtm_practice order = {.kind = run->conf.errors > 0 ? GTM_PRACTICE_ERRORS
                                         : loss               ? GTM_PRACTICE_LOSS
                                                              : GTM_PRACTICE_DRAIN,
                                 .percent = 100,
                                 .hold_ms = policy_drill_hold_ms(run->conf.duration_ms)};
    memcpy(order.operation, run->op.id, sizeof(order.operation));
    memcpy(order.drill, run->op.to, sizeof(order.drill));
    memcpy(order.region, run->op.from, sizeof(order.region));
    return order;
}

/* It ends by itself, so there is nothing to take back. */
static void reserve_capacity(struct drills__run *run)
{
    const struct gtm_reserve_write write = {run->op.from, &run->op, drills__now_ms(run->drills),
                                            NULL};
    if (run->revision && gtm_reserve_get(run->host->store, write.region, write.now_ms).due)
        gtm_task_sent(run->task, gtm_reserve_commit(run->host->store, &write, gtm_task_committed,
                                                    gtm_task_pending(run->task)));
}

static enum drills__check_result ruling_result(const struct drills__run *run,
                                               const struct policy_ruling *ruling)
{
    if (ruling->word != POLICY_RULE_BLOCKED)
        return DRILLS_OK;
    if (ruling->rule->kind == GTM_RULE_COOLDOWN && gtm_drill_moves(run->conf.level) &&
        run->drill.step == POLICY_DRILL_PRECHECK && !run->drill.checks[POLICY_CHECK_NOT_OK])
        return DRILLS_SETTLING;
    if (ruling->rule->kind != GTM_RULE_CAPACITY_LEFT)
        return DRILLS_NOT_OK;
    return ruling->room_comes && gtm_drill_moves(run->conf.level) ? DRILLS_SCALING_UP
                                                                  : DRILLS_NO_CAPACITY;
}

/* Levels should rise one by one. It only advises: users may have left this region often by hand. */
static void advise_level(struct drills__run *run)
{
    const struct gtm_drills *drills = run->drills;
    if ((run->conf.level != GTM_DRILL_FAULT && run->conf.level != GTM_DRILL_SWITCHOVER) ||
        !drills__refresh(run->drills))
        return;
    for (const struct drills__entry *e = drills->entries; e < drills->entries + drills->count; e++)
        if (gtm_json_get(gtm_json_get(e->state.json, "regions"), run->op.from))
            return;
    drills__check(run, "level", DRILLS_OK,
                  "no drill that empties %s has passed yet: level drain is the smaller first step",
                  run->op.from);
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_practice order = make_order(run);
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    (void)data;
    if (gtm_intent_region(run->host->now->intent, run->op.from) < 0) {
        drills__check(run, "region", DRILLS_NOT_OK, "no region with endpoints is named in 'with'");
        return;
    }
    advise_level(run);
    int rc = gtm_practice_plan(run->opts->operations, &order, &plan, &err);
    if (rc) {
        drills__check(run, "rules", rc == GTM_ENOMEM ? DRILLS_WAITS : DRILLS_NOT_OK, "%s",
                      err.text[0] ? err.text : gtm_err_text(rc));
        return;
    }
    for (size_t i = 0; i < plan.rulings_count; i++) {
        const struct policy_ruling *ruling = &plan.rulings[i];
        drills__check(run, ruling->rule->name, ruling_result(run, ruling), "rule %s: %s",
                      ruling->rule->name, ruling->text);
    }
    if (gtm_order_plan_waits(&plan) && gtm_drill_moves(run->conf.level))
        reserve_capacity(run);
    gtm_order_plan_fini(&plan);
}

/* The rules are asked again: minutes may have passed since the precheck. */
void drills__put_order(struct drills__run *run, unsigned percent,
                       char text[GTM_OPERATION_TEXT_BYTES])
{
    struct gtm_practice order = make_order(run);
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    order.percent = percent;
    if (gtm_practice_plan(run->opts->operations, &order, &plan, &err)) {
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "%.300s", err.text);
        return;
    }
    for (size_t i = 0; i < plan.rulings_count; i++) {
        enum drills__check_result found = ruling_result(run, &plan.rulings[i]);
        if (found != DRILLS_OK)
            drills__stop(
                run, found == DRILLS_NOT_OK ? GTM_DRILL_PRECHECK_FAILED : GTM_DRILL_CAPACITY_FAILED,
                "rule %s: %s", plan.rulings[i].rule->name, plan.rulings[i].text);
    }
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "the drill's override is being written");
    if (!run->drill.outcome)
        gtm_task_sent(run->task,
                      gtm_practice_put(run->opts->operations, &order, &plan, run->guards, 2,
                                       gtm_task_answered, gtm_task_pending(run->task)));
    gtm_order_plan_fini(&plan);
}

static bool leave(struct drills__run *run, struct gtm_json *data,
                  char text[GTM_OPERATION_TEXT_BYTES])
{
    struct gtm_practice_now now;
    bool loss = run->conf.level == GTM_DRILL_FAULT;
    if (!gtm_drill_moves(run->conf.level))
        return true;
    gtm_practice_now(run->opts->operations, run->op.id, &now);
    if (now.state != GTM_PRACTICE_IN_FORCE) {
        if (run->step_ms > PUT_MS)
            drills__stop(run, GTM_DRILL_INCONCLUSIVE,
                         "the drill's override could not be written in time");
        else
            drills__put_order(run, run->conf.errors > 0 ? 0 : 100, text);
        return false;
    }
    if (run->conf.errors > 0) {
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "%s seems to fail %.0f %% of its requests",
                 run->op.from, 100 * run->conf.errors);
        return true;
    }
    if (loss && now.detected_ms && !gtm_json_get(data, "detected_ms"))
        gtm_json_add_i64(data, "detected_ms", (int64_t)now.detected_ms);
    if (loss && !gtm_json_get(data, "detected_ms")) {
        if (run->step_ms > run->conf.target_ms + PUT_MS)
            drills__stop(run, GTM_DRILL_FAIL, "the loss of %s was not detected in %" PRIu64 " s",
                         run->op.from, run->step_ms / 1000);
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "probing regions report %s as failed",
                 run->op.from);
        return false;
    }
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "%s is %s", run->op.from,
             loss ? "down by the agreed health status" : "drained");
    return true;
}

static void report(struct drills__run *run, struct gtm_json *data)
{
    enum gtm_drill_level level = run->conf.level;
    if (!gtm_drill_moves(level))
        drills__left_out(run, "everything but the safety rules: nothing was moved");
    else if (level == GTM_DRILL_FAULT)
        drills__left_out(run, "a real failure: the region went on answering whoever still came");
    else
        drills__left_out(run, "detection: no check failed (level fault does that)");
    if (gtm_json_get(data, "detected_ms"))
        drills__figure(run, "until the loss was detected", "ms", (double)run->conf.target_ms,
                       gtm_json_num(data, "detected_ms", -1));
    if (gtm_drill_moves(level) && level != GTM_DRILL_SWITCHOVER)
        drills__left_out(run, "databases: no writer moved (level switchover does that)");
}

const struct drills__part drills__users = {
    .name = "users", .applies = applies, .precheck = precheck, .leave = leave, .report = report};
