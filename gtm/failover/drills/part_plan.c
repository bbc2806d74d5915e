/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's own plan. It runs as an operation of its own (gtm/failover/plans), whose id follows
 * from the drill's, and which rolls back by itself when the drill returns. Its shifts move nobody:
 * they say how many users the drill's override is to move, and part_order.c brings those back.
 *
 * data: `version` of the plan that was checked, and `forecast_ms`.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/drills/drills_int.h"

#include <stdlib.h>
#include <string.h>

#define BEGIN_MS   30000u
#define TEXT_BYTES GTM_OPERATION_TEXT_BYTES

static bool applies(const struct gtm_drill *conf)
{
    return conf->plan != NULL;
}

/* --- before --- */

/* The caller frees `with`. */
static struct gtm_plan_start start_of(const struct drills__run *run, struct gtm_json **ret_with)
{
    *ret_with = gtm_plans_values(policy_plan_find(run->host->now->intent, run->conf.plan),
                                 run->conf.with, run->op.from);
    return (struct gtm_plan_start){.plan = run->conf.plan,
                                   .with = *ret_with,
                                   .level = run->conf.level,
                                   .drill = run->op.id,
                                   .hold_ms = policy_drill_hold_ms(run->conf.duration_ms),
                                   .by = run->op.by[0] ? run->op.by : "gtmd",
                                   .role = "gtmd",
                                   .guards = run->guards,
                                   .guards_count = 2};
}

/* NULL: a check says why. */
static struct gtm_json *evaluate_plan(struct drills__run *run)
{
    struct gtm_json *with, *found;
    struct gtm_error err = {0};
    const struct gtm_plan_start start = start_of(run, &with);
    int rc = gtm_plans_evaluate(run->opts->plans, &start, &found, &err);
    if (rc)
        drills__check(run, "plan", rc == GTM_ENOMEM ? DRILLS_WAITS : DRILLS_NOT_OK, "%s", err.text);
    gtm_json_free(with);
    return found;
}

static void check_step(struct drills__run *run, const struct gtm_json *step)
{
    const char *name = gtm_json_str(step, "name", ""), *region = gtm_json_str(step, "region", "");
    enum drills__check_result found = gtm_json_is(step, "state", "unknown")    ? DRILLS_WAITS
                                      : !gtm_json_is(step, "state", "blocked") ? DRILLS_OK
                                      : gtm_json_str(step, "room", NULL)       ? DRILLS_NO_CAPACITY
                                                                               : DRILLS_NOT_OK;
    if (run->conf.level == GTM_DRILL_FAULT && gtm_json_is(step, "kind", "exec") &&
        !gtm_json_is(step, "way_back", "undo"))
        drills__check(run, name, DRILLS_NOT_OK,
                      "step %s: level fault runs no program that cannot be undone: give it an undo",
                      name);
    else if (gtm_drill_moves(run->conf.level) && gtm_json_is(step, "kind", "shift") &&
             strcmp(region, run->op.from) != 0)
        drills__check(run, name, DRILLS_NOT_OK,
                      "step %s shifts %s, and a drill moves the users of one region only: %s", name,
                      region, run->op.from);
    else
        drills__check(run, name, found, "step %s: %s", name, gtm_json_str(step, "text", ""));
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_json *found = evaluate_plan(run);
    if (found)
        drills__check(run, "plan", DRILLS_OK, "plan %s has version %s", run->conf.plan,
                      gtm_json_str(found, "version", ""));
    EACH_ITEM(s, gtm_json_get(found, "steps"))
        check_step(run, s);
    gtm_json_add_str(data, "version", gtm_json_str(found, "version", NULL));
    gtm_json_add_num(data, "forecast_ms", 1000 * gtm_json_num(found, "forecast_seconds", 0));
    gtm_json_free(found);
}

/* --- its run --- */

struct child {
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_operation op;
    struct policy_plan_run record; /* count 0: it cannot be read */
    bool begun;
};

/* For gtm_free. NULL: out of memory. */
static struct child *read_child(const struct drills__run *run)
{
    struct child *c = gtm_calloc(1, sizeof(*c));
    const char *suffix = strrchr(run->op.id, '-');
    if (!c)
        return NULL;
    gtm_operation_id(run->op.began_ms, (uint32_t)strtoul(suffix ? suffix + 1 : "", NULL, 16) + 1,
                     c->id);
    int rc = gtm_journal_get(run->host->store, c->id, &c->op, NULL, NULL);
    c->begun = !rc;
    rc = rc ? rc : gtm_plans_record(run->opts->plans, c->id, &c->record, NULL);
    c->record.count = rc ? 0 : c->record.count;
    if (rc != GTM_ENOMEM)
        return c;
    gtm_free(c);
    return NULL;
}

static void begin_plan(struct drills__run *run, const struct gtm_json *data, const char *id,
                       char text[TEXT_BYTES])
{
    struct gtm_json *with, *found = NULL;
    struct gtm_plan_start start = start_of(run, &with);
    struct gtm_error err = {.text = "its run could not be written in time"};
    char reason[TEXT_BYTES];
    policy_plan_fmt(reason, "drill %s", run->op.to);
    start.id = id;
    start.reason = reason;
    int rc = gtm_plans_run(run->opts->plans, &start, &found, NULL, NULL, &err);
    if (found && !gtm_json_is(found, "version", gtm_json_str(data, "version", "")))
        drills__stop(run, GTM_DRILL_ABORTED, "plan %s was changed after the precheck", start.plan);
    else if (run->step_ms > BEGIN_MS)
        drills__stop(run, rc ? GTM_DRILL_PRECHECK_FAILED : GTM_DRILL_INCONCLUSIVE, "%s", err.text);
    else if (!rc)
        gtm_task_sent(run->task, gtm_plans_run(run->opts->plans, &start, NULL, gtm_task_committed,
                                               gtm_task_pending(run->task), &err));
    policy_plan_fmt(text, "%s", rc ? err.text : "its plan begins");
    gtm_json_free(found);
    gtm_json_free(with);
}

static void move_users(struct drills__run *run, const struct policy_plan_run *record)
{
    struct gtm_practice_now now;
    char text[TEXT_BYTES];
    unsigned percent = 0;
    for (unsigned i = 0; i < record->count; i++)
        if (record->steps[i].kind == POLICY_PLAN_SHIFT && record->steps[i].percent > percent)
            percent = record->steps[i].percent;
    gtm_practice_now(run->opts->operations, run->op.id, &now);
    if (percent > (now.state == GTM_PRACTICE_IN_FORCE ? now.percent : 0))
        drills__put_order(run, percent, text);
}

static void watch(struct drills__run *run, struct gtm_json *data)
{
    struct child *c = read_child(run);
    (void)data;
    if (c && c->begun && !c->record.count)
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "the record of operation %s was lost", c->id);
    for (unsigned i = 0; c && i < c->record.count; i++) {
        const struct policy_step_record *rec = &c->record.steps[i];
        if (rec->state == POLICY_PLAN_STANDS)
            drills__stop(run,
                         rec->kind == POLICY_PLAN_APPROVE    ? GTM_DRILL_INCONCLUSIVE
                         : rec->kind == POLICY_PLAN_CAPACITY ? GTM_DRILL_CAPACITY_FAILED
                                                             : GTM_DRILL_FAIL,
                         "step %s: %s", rec->name, rec->text);
    }
    if (c && c->record.back)
        drills__stop(run, GTM_DRILL_ABORTED, "its plan goes back: %s", c->record.why);
    gtm_free(c);
}

/* Every step of the plan has a bound. */
static bool leave(struct drills__run *run, struct gtm_json *data, char text[TEXT_BYTES])
{
    if (!gtm_drill_moves(run->conf.level))
        return true;
    struct child *c = read_child(run);
    bool through = c && c->begun && strcmp(gtm_operation_step(&c->op), "hold") == 0;
    if (c && !through)
        move_users(run, &c->record);
    if (c && !c->begun) {
        begin_plan(run, data, c->id, text);
    } else if (c && c->op.state == GTM_OPERATION_PARKED) {
        policy_plan_fmt(text, "%.200s: gtmctl operation show %s", c->op.why, c->id);
    } else if (c) {
        policy_plan_fmt(text, "plan %s %s: gtmctl operation show %s", run->conf.plan,
                        through ? "is done" : "runs", c->id);
    }
    gtm_free(c);
    return through;
}

static enum gtm_check_result come_back(struct drills__run *run, struct gtm_json *data,
                                       char text[TEXT_BYTES])
{
    struct child *c = read_child(run);
    enum gtm_check_result result = !c || c->begun ? GTM_STEP_WAIT : GTM_STEP_DONE;
    (void)data;
    if (c && c->begun && gtm_operation_ended(&c->op)) {
        result = GTM_STEP_DONE;
        policy_plan_fmt(text, "its plan has gone back");
    } else if (c && c->begun) {
        bool stuck = !c->record.count || (c->record.back && c->op.state == GTM_OPERATION_PARKED);
        result = stuck ? GTM_STEP_STUCK : GTM_STEP_WAIT;
        policy_plan_fmt(text, "%.200s: gtmctl operation show %s%s",
                        stuck ? c->op.why : "its plan goes back", c->id,
                        stuck ? " lists your options" : "");
    }
    gtm_free(c);
    return result;
}

/* --- after --- */

/* A hook that only notifies somebody leaves nothing behind. */
static bool is_left_behind(const struct drills__run *run, const struct child *c, unsigned i)
{
    const struct policy_step_record *rec = &c->record.steps[i];
    if (rec->state != POLICY_PLAN_STAYS)
        return false;
    if (rec->kind == POLICY_PLAN_SWITCHOVER && run->drill.outcome == GTM_DRILL_ABORTED)
        return rec->given_up; /* else it belongs to whom the drill gave way */
    return rec->given_up || rec->kind == POLICY_PLAN_SWITCHOVER;
}

static void verify(struct drills__run *run, struct gtm_json *data)
{
    struct child *c = read_child(run);
    (void)data;
    if (!c)
        drills__check(run, "plan", DRILLS_WAITS, "out of memory");
    else if (c->begun && (!c->record.count || !c->record.back))
        drills__check(run, "plan", DRILLS_NOT_OK, "operation %s has undone nothing", c->id);
    for (unsigned i = 0; c && i < c->record.count; i++) {
        const struct policy_step_record *rec = &c->record.steps[i];
        if (rec->state == POLICY_PLAN_UNDONE || rec->state == POLICY_PLAN_STAYS)
            drills__check(run, rec->name, is_left_behind(run, c, i) ? DRILLS_NOT_OK : DRILLS_OK,
                          "step %s: %s", rec->name, rec->text);
    }
    struct gtm_json *again = c && c->begun && !run->drill.outcome ? evaluate_plan(run) : NULL;
    if (again && gtm_json_is(again, "state", "green"))
        drills__check(run, "plan", DRILLS_OK, "plan %s could run again now", run->conf.plan);
    else if (again)
        drills__check(run, "plan", DRILLS_WAITS, "plan %s could not run again: %s", run->conf.plan,
                      gtm_json_str(again, "why", ""));
    gtm_json_free(again);
    gtm_free(c);
}

static void add_row(struct gtm_json *rows, const struct policy_step_record *rec)
{
    struct gtm_json *row = gtm_json_append_object(rows);
    gtm_json_add_str(row, "step", rec->name);
    gtm_json_add_str(row, "kind", policy_plan_kind_words[rec->kind]);
    gtm_json_add_bool(row, "done", rec->through);
    gtm_json_add_i64_if(row, "took_ms", rec->ended_ms != 0, rec->ended_ms - rec->began_ms);
    gtm_json_add_figure(row, "usual_ms", rec->usual_ms ? (double)rec->usual_ms : -1);
    gtm_json_add_str(row, "end", policy_plan_state_words[rec->state]);
    gtm_json_add_str(row, "found", rec->text);
}

static void measure_lag(struct drills__run *run, const struct policy_step_record *rec)
{
    char what[TEXT_BYTES];
    policy_plan_fmt(what, "%s: replication lag", rec->name);
    drills__figure(run, what, "ms", (double)rec->max_lag_ms, (double)rec->lag_ms);
}

static void report(struct drills__run *run, struct gtm_json *data)
{
    struct child *c = read_child(run);
    char title[TEXT_BYTES];
    if (!gtm_drill_moves(run->conf.level))
        drills__left_out(run, "every step of plan %s: they were only forecast", run->conf.plan);
    else if (run->conf.level != GTM_DRILL_FAULT)
        drills__left_out(run, "detection: no check failed (level fault does that)");
    if (!c || !c->record.count) {
        gtm_free(c);
        return;
    }
    struct gtm_json *table =
        gtm_json_append_object(gtm_json_add_array(gtm_json_without(data, "tables"), "tables"));
    policy_plan_fmt(title, "Plan %s, version %s (operation %s)", c->record.plan, c->record.hash,
                    c->id);
    gtm_json_add_str(table, "title", title);
    struct gtm_json *rows = gtm_json_add_array(table, "rows");
    for (unsigned i = 0; i < c->record.count; i++) {
        const struct policy_step_record *rec = &c->record.steps[i];
        add_row(rows, rec);
        if (rec->max_lag_ms)
            measure_lag(run, rec);
        if (rec->state == POLICY_PLAN_LEFT_OUT)
            drills__left_out(run, "step %s (%s): %s", rec->name, policy_plan_kind_words[rec->kind],
                             rec->text);
    }
    if (c->op.steps_count > 1 && strcmp(c->op.steps[1].name, "hold") == 0)
        drills__measure(run, &(struct drills__measure){
                                 "the plan, from its first step to its last", "ms", -1,
                                 (double)(c->op.steps[0].ended_ms - c->op.steps[0].began_ms), -1,
                                 gtm_json_num(data, "forecast_ms", -1)});
    gtm_free(c);
}

const struct drills__part drills__plan = {"plan", applies,   precheck, leave,
                                          watch,  come_back, verify,   report};
