/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps shift and capacity. A shift writes the same override as `gtmctl traffic shift`, which
 * raises its percentage by itself. In a drill, a shift only records how many users the drill's
 * override is to move.
 */
#include "gtm/failover/plans/plans_int.h"

#include <stdio.h>
#include <string.h>

static const struct gtm_facts *facts_of(const struct plans__run *r)
{
    return gtm_state_facts(r->plans->opts.state);
}

static struct gtm_order_change change_of(const struct plans__run *r, unsigned i, const char *noun)
{
    struct gtm_order_change change = {.role = "gtmd"};
    gtm_order_key_of(noun, r->plan.steps[i].region, change.key);
    snprintf(change.put.owner, sizeof(change.put.owner), "%s", r->op.by);
    snprintf(change.put.reason, sizeof(change.put.reason), "plan %s, operation %s%s%s",
             r->record.plan, r->op.id, r->op.reason[0] ? ": " : "", r->op.reason);
    snprintf(change.put.rules, sizeof(change.put.rules), "%.255s", r->record.rules);
    change.put.since_ms = plans__wall_ms(r->plans);
    return change;
}

/* Puts the worst result of the safety rules into ret; with capacity_only, of those of kind
 * capacity_left. Returns false if it has left ret alone. */
static bool check_rules(const struct plans__run *r, const struct gtm_order_change *change,
                        bool capacity_only, struct policy_plan_forecast *ret)
{
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    const struct policy_ruling *worst = NULL;
    int rc = gtm_operations_plan(r->plans->opts.operations, change, &plan, &err);
    if (rc) {
        ret->rating = rc == GTM_EINVAL ? POLICY_PLAN_BLOCKED : POLICY_PLAN_UNKNOWN;
        policy_plan_fmt(ret->text, "%s", err.text[0] ? err.text : gtm_err_text(rc));
        return true;
    }
    for (const struct policy_ruling *g = plan.rulings; g < plan.rulings + plan.rulings_count; g++)
        if ((!capacity_only || g->rule->kind == GTM_RULE_CAPACITY_LEFT) &&
            (!worst || g->word > worst->word))
            worst = g;
    bool applies = worst && (capacity_only || worst->word != POLICY_RULE_OK);
    if (applies) {
        ret->rating = worst->word == POLICY_RULE_BLOCKED ? POLICY_PLAN_BLOCKED
                      : worst->word == POLICY_RULE_OK    ? POLICY_PLAN_OK
                                                         : POLICY_PLAN_WARNED;
        ret->no_capacity =
            ret->rating == POLICY_PLAN_BLOCKED && worst->rule->kind == GTM_RULE_CAPACITY_LEFT;
        ret->can_scale_up =
            ret->no_capacity && (capacity_only ? worst->room_comes : gtm_order_plan_waits(&plan));
        policy_plan_fmt(ret->text, "rule %s%s: %s", worst->rule->name,
                        worst->word == POLICY_RULE_OVERRIDDEN ? ", overridden" : "", worst->text);
    }
    gtm_order_plan_fini(&plan);
    return applies;
}

/* False: ret says why not. */
static bool has_region(const struct plans__run *r, const char *name,
                       struct policy_plan_forecast *ret)
{
    if (gtm_intent_region(facts_of(r)->intent, name) >= 0)
        return true;
    ret->rating = POLICY_PLAN_BLOCKED;
    policy_plan_fmt(ret->text, "there is no region '%.64s': gtmctl region list", name);
    return false;
}

/* --- shift --- */

static unsigned final_percent(const struct policy_plan_step *step)
{
    return step->shift.count ? step->shift.steps[step->shift.count - 1] : 100;
}

static const struct gtm_order *shift_order(const struct plans__run *r, unsigned i)
{
    char key[GTM_ORDER_KEY_BYTES];
    const struct gtm_order *order = gtm_order_key_of("shift", r->plan.steps[i].region, key)
                                        ? gtm_orders_get(&facts_of(r)->orders, key)
                                        : NULL;
    return order && order->kind == GTM_ORDER_SHIFT ? order : NULL;
}

static unsigned percent_of(const struct gtm_order *order)
{
    return order ? policy_shift_now(&order->shift) / 10 : 0;
}

/* An override is identified by its start time, which stays when an operator holds or resumes it. */
static bool is_of_run(const struct plans__run *r, const struct gtm_order *order)
{
    for (unsigned i = 0; order && i < r->record.count; i++)
        if (r->record.steps[i].kind == POLICY_PLAN_SHIFT &&
            r->record.steps[i].epoch == order->since_ms)
            return true;
    return false;
}

/* The order with its next step; with `whole`, with its last. */
static struct gtm_order_change shift_change(const struct plans__run *r, unsigned i, bool whole)
{
    const struct policy_step_record *rec = &r->record.steps[i];
    const struct gtm_order *order = shift_order(r, i);
    struct gtm_order_change change = change_of(r, i, "shift");
    struct policy_shift *shift = &change.put.shift;
    bool resumes = !whole && order && order->since_ms == rec->epoch;
    int region = gtm_facts_find_region(facts_of(r), change.key);
    change.clear = rec->state >= POLICY_PLAN_UNDOING;
    snprintf(change.verb, sizeof(change.verb), "traffic %s",
             change.clear ? "undo"
             : resumes    ? "resume"
                          : "shift");
    change.put.kind = GTM_ORDER_SHIFT;
    change.put.shift_unwell = region < 0 ? 0 : gtm_operations_unwell(facts_of(r), (size_t)region);
    *shift = resumes ? order->shift : r->plan.steps[i].shift;
    shift->held = false;
    if (!resumes) {
        shift->since_ms = change.put.since_ms;
        shift->done = 1;
        while (shift->done < shift->count &&
               (whole || shift->steps[shift->done - 1] <= percent_of(order)))
            shift->done++;
    }
    change.put.since_ms = rec->epoch ? rec->epoch : change.put.since_ms;
    return change;
}

/* What the rules do not look at. False: ret says what is against it. */
static bool may_shift(const struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    const struct gtm_facts *facts = facts_of(r);
    const struct gtm_order *order = shift_order(r, i);
    char key[PLANS_KEY_BYTES], id[GTM_OPERATION_ID_BYTES];
    if (!has_region(r, step->region, ret) || (step->to[0] && !has_region(r, step->to, ret)))
        return false;
    int from = gtm_intent_region(facts->intent, step->region);
    int to = gtm_intent_region(facts->intent, step->to);
    ret->risk = gtm_operations_unwell(facts, (size_t)from);
    if (!step->shift.count)
        policy_plan_fmt(ret->text, "its steps must be at most %d rising percentages",
                        POLICY_SHIFT_STEPS);
    else if (!gtm_plans_count_endpoints(facts->intent, from))
        policy_plan_fmt(ret->text, "%s has no endpoint, so no users would be moved", step->region);
    else if (to == from)
        policy_plan_fmt(ret->text, "users cannot leave %s for %s", step->region, step->to);
    else if (to >= 0 && facts->regions[to].health == GTM_HEALTH_DOWN)
        policy_plan_fmt(ret->text, "%s is down: gtmctl region show %s", step->to, step->to);
    else if (order && !is_of_run(r, order))
        policy_plan_fmt(ret->text, "%s is moving the users of %s already: gtmctl traffic show",
                        order->owner, step->region);
    else if (!order && gtm_journal_running(r->plans->host->store,
                                           plans__key(GTM_REGION_SUBJECT, step->region, key), id))
        policy_plan_fmt(ret->text, "another operation has %s: gtmctl operation show %s",
                        step->region, id);
    else
        return true;
    ret->rating = POLICY_PLAN_BLOCKED;
    return false;
}

static void forecast_shift(struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    char steps[POLICY_SHIFT_TEXT];
    if (percent_of(shift_order(r, i)) >= final_percent(step)) {
        policy_plan_fmt(ret->text, "%u %% of the users have left %s already",
                        percent_of(shift_order(r, i)), step->region);
        return;
    }
    ret->ms = step->time_ms;
    if (!may_shift(r, i, ret))
        return;
    const struct gtm_order_change change = shift_change(r, i, true);
    if (check_rules(r, &change, false, ret))
        return;
    bool paused = gtm_facts_paused(facts_of(r)) && step->shift.count > 1;
    ret->rating = paused ? POLICY_PLAN_WARNED : POLICY_PLAN_OK;
    policy_plan_fmt(ret->text, "%s %% of the users leave %s; %s",
                    policy_shift_print(&step->shift, steps), step->region,
                    paused ? "but automation is paused" : "the safety rules allow it");
}

static void prepare_shift(struct plans__run *r, unsigned i, struct policy_step_record *rec)
{
    if (rec->state != POLICY_PLAN_RUNNING)
        return;
    rec->percent = 0;
    if (!is_of_run(r, shift_order(r, i)))
        rec->epoch = 0;
}

/* rec->percent is what the drill's override is to have; percent_ms when it had that. */
static enum policy_plan_progress poll_drill_shift(struct plans__run *r, unsigned i,
                                                  struct policy_step_record *rec,
                                                  char text[PLANS_TEXT_BYTES])
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    int64_t now_ms = r->turn.world.now_ms;
    struct gtm_practice_now order;
    /* It waits for nobody: the region may need an earlier step's undo to be fit for its users. */
    if (rec->state >= POLICY_PLAN_UNDOING) {
        policy_plan_fmt(text, "the drill sends the users back");
        return POLICY_PLAN_REACHED;
    }
    gtm_practice_now(r->plans->opts.operations, r->op.parent, &order);
    unsigned gone = order.state == GTM_PRACTICE_IN_FORCE ? order.percent : 0;
    policy_plan_fmt(text, "%u %% of the users have left %s", gone, step->region);
    if (gone >= final_percent(step))
        return POLICY_PLAN_REACHED;
    if (rec->percent > gone)
        return POLICY_PLAN_WAITS;
    if (rec->percent && !rec->percent_ms) {
        rec->percent_ms = now_ms;
        return POLICY_PLAN_RECORDED;
    }
    if (rec->percent && now_ms - rec->percent_ms < (int64_t)step->shift.pause_ms)
        return POLICY_PLAN_WAITS;
    for (unsigned s = step->shift.count; s-- > 0 && step->shift.steps[s] > gone;)
        rec->percent = step->shift.steps[s];
    rec->percent_ms = 0;
    rec->acts = 1;
    return step->shift.count ? POLICY_PLAN_RECORDED : POLICY_PLAN_FAILED;
}

static enum policy_plan_progress poll_shift_back(struct plans__run *r, unsigned i,
                                                 char text[PLANS_TEXT_BYTES])
{
    const struct gtm_order *order = shift_order(r, i);
    struct policy_plan_forecast gate = {0};
    if (!is_of_run(r, order)) {
        policy_plan_fmt(text, "its shift of %s is gone%s", r->plan.steps[i].region,
                        order ? "; another one is active" : "");
        return POLICY_PLAN_REACHED;
    }
    const struct gtm_order_change change = shift_change(r, i, false);
    check_rules(r, &change, false, &gate);
    bool refused = gate.rating > POLICY_PLAN_WARNED;
    policy_plan_fmt(text, "%s", refused ? gate.text : "its shift is being undone");
    return refused ? POLICY_PLAN_WAITS : POLICY_PLAN_DUE;
}

/* rec->epoch is the start time of its override. rec->percent is not 0 once that was seen active. */
static enum policy_plan_progress poll_shift(struct plans__run *r, unsigned i,
                                            struct policy_step_record *rec,
                                            char text[PLANS_TEXT_BYTES])
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    const struct gtm_order *order = shift_order(r, i);
    bool ours = order && order->since_ms == rec->epoch;
    struct policy_plan_forecast gate = {0};
    if (r->record.level != POLICY_PLAN_FOR_REAL)
        return poll_drill_shift(r, i, rec, text);
    if (rec->state >= POLICY_PLAN_UNDOING)
        return poll_shift_back(r, i, text);
    policy_plan_fmt(text, "%u %% of the users have left %s%s", percent_of(order), step->region,
                    gtm_facts_paused(facts_of(r)) ? "; automation is paused" : "");
    if (percent_of(order) >= final_percent(step))
        return POLICY_PLAN_REACHED;
    if (ours && !order->shift.held) {
        bool news = !rec->percent;
        rec->percent = percent_of(order);
        return news ? POLICY_PLAN_RECORDED : POLICY_PLAN_WAITS;
    }
    if (rec->percent || rec->state == POLICY_PLAN_STANDS) {
        policy_plan_fmt(text, "%s; its shift %s%s", text, ours ? "holds: " : "was withdrawn",
                        ours ? order->shift_why : "");
        return POLICY_PLAN_FAILED;
    }
    const struct gtm_order_change change = shift_change(r, i, false);
    if (may_shift(r, i, &gate))
        check_rules(r, &change, false, &gate);
    if (gate.rating > POLICY_PLAN_WARNED) {
        policy_plan_fmt(text, "%s", gate.text);
        return POLICY_PLAN_WAITS;
    }
    if (rec->epoch)
        return POLICY_PLAN_DUE;
    rec->epoch = r->turn.world.now_ms;
    rec->acts = 1;
    return POLICY_PLAN_RECORDED;
}

static int act_shift(struct plans__run *r, unsigned i, const struct gtm_store_change *same)
{
    struct gtm_order_change change = shift_change(r, i, false);
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    int rc = gtm_operations_plan(r->plans->opts.operations, &change, &plan, &err);
    if (rc)
        return rc;
    change.only_if = r->plans->opts.groups ? same : NULL;
    rc = gtm_order_plan_blocked(&plan)
             ? GTM_EBLOCKED
             : gtm_operations_commit(r->plans->opts.operations, &change, &plan, gtm_task_answered,
                                     r->tracked->task);
    gtm_order_plan_fini(&plan);
    return rc;
}

const struct plans__kind plans__shift = {forecast_shift, prepare_shift, poll_shift, act_shift};

/* --- capacity --- */

static struct gtm_reserve reserve_of(const struct plans__run *r, unsigned i)
{
    return gtm_reserve_get(r->plans->host->store, r->plan.steps[i].region, r->turn.world.now_ms);
}

bool plans__reserve_due(const struct plans__run *r, unsigned i)
{
    const struct policy_step_record *rec = &r->record.steps[i];
    return rec->kind == POLICY_PLAN_CAPACITY && rec->state == POLICY_PLAN_DONE && !r->record.back &&
           reserve_of(r, i).due;
}

static void forecast_capacity(struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    struct gtm_order_change drain = change_of(r, i, "region");
    drain.put.admin = GTM_ADMIN_DRAIN;
    if (!has_region(r, r->plan.steps[i].region, ret) || check_rules(r, &drain, true, ret))
        return;
    ret->rating = POLICY_PLAN_WARNED;
    policy_plan_fmt(ret->text,
                    "capacity is requested, but no rule of kind capacity_left checks it");
}

static enum policy_plan_progress poll_capacity(struct plans__run *r, unsigned i,
                                               struct policy_step_record *rec,
                                               char text[PLANS_TEXT_BYTES])
{
    struct policy_plan_forecast capacity = {0};
    const struct gtm_reserve reserve = reserve_of(r, i);
    bool ours = strcmp(reserve.operation, r->op.id) == 0;
    if (rec->state >= POLICY_PLAN_UNDOING) {
        policy_plan_fmt(text, "its reservation %s", ours ? "is being withdrawn" : "is gone");
        return ours ? POLICY_PLAN_DUE : POLICY_PLAN_REACHED;
    }
    if (rec->state == POLICY_PLAN_STANDS) /* for a person, as a verify does */
        return POLICY_PLAN_WAITS;
    if (!rec->acts) {
        rec->acts = 1;
        return POLICY_PLAN_RECORDED;
    }
    policy_plan_fmt(text, "scaling targets are asked for the capacity");
    if (reserve.due)
        return POLICY_PLAN_DUE;
    forecast_capacity(r, i, &capacity);
    policy_plan_fmt(text, "%s", capacity.text);
    return capacity.rating > POLICY_PLAN_WARNED ? POLICY_PLAN_WAITS : POLICY_PLAN_REACHED;
}

static int act_capacity(struct plans__run *r, unsigned i, const struct gtm_store_change *same)
{
    const struct gtm_reserve_write write = {
        r->plan.steps[i].region, r->record.steps[i].state < POLICY_PLAN_UNDOING ? &r->op : NULL,
        r->turn.world.now_ms, same};
    return gtm_reserve_commit(r->plans->host->store, &write, gtm_task_committed, r->tracked->task);
}

const struct plans__kind plans__capacity = {forecast_capacity, NULL, poll_capacity, act_capacity};
