/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps verify and switchover. A primary moves by an operation of its group. That operation's
 * id is in the record before it begins, so a new leader never begins it twice.
 */
#include "gtm/base/backoff.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

/* Reads the group into r->group. Returns NULL if it cannot, and ret says why. */
static const struct repl_view *read_group(struct plans__run *r, const char *name,
                                          struct policy_plan_forecast *ret)
{
    const struct gtm_host *host = r->plans->host;
    const struct gtm_plans_opts *opts = &r->plans->opts;
    struct gtm_error err = {0};
    char why[REPL_TEXT_BYTES];
    ret->rating = POLICY_PLAN_BLOCKED;
    if (gtm_intent_find(host->now->intent, GTM_REF_GROUP, name) < 0)
        policy_plan_fmt(ret->text, "there is no database cluster '%.64s': gtmctl replication list",
                        name);
    else if (gtm_groups_why_waiting(opts->groups, host->now->intent, name, why))
        policy_plan_fmt(ret->text, "database %s waits: %s", name, why);
    else if (!opts->groups ||
             gtm_groups_read_now(opts->groups, name, true, r->record.rules, &r->group, &err))
        policy_plan_fmt(ret->text, "database %s: %s", name, err.text);
    else if (!r->group.group.view.own->epoch)
        policy_plan_fmt(ret->text, "database %s is not initialised yet", name);
    else
        ret->rating = POLICY_PLAN_OK;
    return ret->rating ? NULL : &r->group.group.view;
}

static bool is_real(const struct plans__run *r)
{
    return r->record.level == POLICY_PLAN_FOR_REAL;
}

/* Of the group that was read last. A drill's switchover that cannot give way any more ends within
 * moments: a real run is green, and its step waits for that. */
static bool waits_for_drill(const struct plans__run *r, struct policy_plan_forecast *ret)
{
    const struct repl_view *view = &r->group.group.view;
    const struct gtm_operation *op = r->group.world.op;
    if (!is_real(r) || !view->own->practice || repl_gives_way(view->own) ||
        (op && op->state == GTM_OPERATION_PARKED))
        return false;
    ret->rating = POLICY_PLAN_WARNED;
    policy_plan_fmt(ret->text, "%s: a drill's switchover ends first", view->spec->name);
    return true;
}

/* --- verify --- */

/* Rates the group's standbys in ret, and raises *worst_ms to their largest lag. */
static void verify_group(const struct repl_view *view, uint64_t max_lag_ms, uint64_t *worst_ms,
                         struct policy_plan_forecast *ret)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    const char *group = view->spec->name, *name = repl_member_name(view->spec, view->own->member);
    char lag[32], bound[32];
    ret->rating = primary ? POLICY_PLAN_BLOCKED : POLICY_PLAN_UNKNOWN;
    if (view->own->operation[0] && !repl_gives_way(view->own)) {
        policy_plan_fmt(ret->text, "%s: operation %s has not ended", group, view->own->operation);
        return;
    }
    if (!primary || primary->db.role != REPL_PRIMARY) {
        policy_plan_fmt(ret->text, "%s: %s %s", group, name,
                        primary ? "does not serve as primary"
                                : "does not report, so lags are unknown");
        return;
    }
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_follower *f = &primary->db.followers[m];
        if (m == view->own->member || view->spec->members[m].leaving ||
            (view->own->resting & repl_bit(m)) ||
            (view->reports[m] && view->reports[m]->db.delayed))
            continue;
        *worst_ms = f->replay_lag_ms > *worst_ms ? f->replay_lag_ms : *worst_ms;
        if (!f->connected)
            policy_plan_fmt(ret->text, "%s: %s does not follow %s: gtmctl replication show %s",
                            group, view->spec->members[m].name, name, group);
        else if (f->replay_lag_ms > max_lag_ms)
            policy_plan_fmt(ret->text, "%s: %s is %s behind, and max_lag is %s", group,
                            view->spec->members[m].name, gtm_duration_format(f->replay_lag_ms, lag),
                            gtm_duration_format(max_lag_ms, bound));
        else
            continue;
        return;
    }
    ret->rating = POLICY_PLAN_OK;
}

static void forecast_verify(struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    char names[PLANS_TEXT_BYTES] = "", lag[32];
    uint64_t worst_ms = 0;
    if (step->signal) {
        plans__signal_lag(r, i, ret);
        return;
    }
    EACH_ITEM(g, gtm_json_get(step->body, "groups")) {
        const char *name = policy_plan_value(r->plan.with, gtm_json_as_str(g));
        const struct repl_view *view = read_group(r, name, ret);
        if (view && !waits_for_drill(r, ret))
            verify_group(view, step->time_ms, &worst_ms, ret);
        if (ret->rating)
            return;
        policy_plan_fmt(names, "%s%s%s", names, names[0] ? ", " : "", name);
    }
    ret->rating = names[0] ? POLICY_PLAN_OK : POLICY_PLAN_BLOCKED;
    if (names[0])
        policy_plan_fmt(ret->text, "all standbys follow, at most %s behind: %s",
                        gtm_duration_format(worst_ms, lag), names);
    else
        policy_plan_fmt(ret->text,
                        "it names no database clusters, and an empty list never means all");
}

static enum policy_plan_progress poll_verify(struct plans__run *r, unsigned i,
                                             struct policy_step_record *rec,
                                             char text[PLANS_TEXT_BYTES])
{
    struct policy_plan_forecast now = {0};
    /* A blocked one waits for an operator: the steps after it must not begin at any later hour. */
    if (rec->state == POLICY_PLAN_STANDS)
        return POLICY_PLAN_WAITS;
    if (r->plan.steps[i].signal) {
        uint64_t lag_ms = plans__signal_lag(r, i, &now);
        rec->lag_ms = now.rating ? 0 : lag_ms;
        rec->max_lag_ms = now.rating ? 0 : r->plan.steps[i].time_ms;
    } else {
        forecast_verify(r, i, &now);
    }
    policy_plan_fmt(text, "%s", now.text);
    return now.rating ? POLICY_PLAN_WAITS : POLICY_PLAN_REACHED;
}

const struct plans__kind plans__verify = {forecast_verify, NULL, poll_verify, NULL};

/* --- switchover --- */

static bool writes_in(const struct repl_view *view, const char *region)
{
    return view->own->member >= 0 &&
           strcmp(view->spec->members[view->own->member].region, region) == 0;
}

static struct repl_request request_of(const struct plans__run *r, unsigned i)
{
    const struct policy_step_record *rec = &r->record.steps[i];
    bool back = rec->state >= POLICY_PLAN_UNDOING;
    return (struct repl_request){.machine = &repl_switchover,
                                 .to = back ? rec->before : r->plan.steps[i].to,
                                 .id = back ? rec->child_back : rec->child,
                                 .by = r->op.by,
                                 .reason = r->op.reason,
                                 .drill = !is_real(r)};
}

/* Of the group that was read last. */
static void check_gates(const struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    const struct repl_spec *spec = r->group.group.view.spec;
    const struct repl_request request = request_of(r, i);
    struct repl_plan plan;
    char time[32];
    repl_plan(&r->group.world, &request, &plan);
    for (size_t s = 0; s < plan.steps_count; s++)
        ret->ms += plan.steps[s].forecast_ms;
    ret->risk = plan.outage_ms;
    policy_plan_fmt(ret->text, "%s: %s hands over to %s; about %s without writes, %s%s", spec->name,
                    repl_member_name(spec, plan.from), repl_member_name(spec, plan.to),
                    gtm_duration_format(plan.outage_ms, time),
                    *plan.loses ? "losing " : "none is lost", plan.loses);
    if (request.drill && !plan.losses_accepted && r->record.steps[i].state < POLICY_PLAN_UNDOING)
        ret->rating = POLICY_PLAN_BLOCKED;
    const struct repl_gate *gate = repl_blocking_gate(&plan);
    if (!gate)
        return;
    ret->rating = plan.waits ? POLICY_PLAN_WARNED : POLICY_PLAN_BLOCKED;
    ret->no_capacity = strcmp(gate->name, "capacity") == 0;
    policy_plan_fmt(ret->text, "%s: %s", spec->name, gate->text);
}

static void forecast_move(struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    const struct repl_view *view = read_group(r, step->group, ret);
    if (!view)
        return;
    ret->epoch = (uint64_t)view->own->epoch;
    if (writes_in(view, step->to) && !view->own->operation[0])
        policy_plan_fmt(ret->text, "%s writes in %s already", step->group, step->to);
    else if (!waits_for_drill(r, ret))
        check_gates(r, i, ret);
}

static bool read_child(const struct plans__run *r, const char *id, struct gtm_operation *ret)
{
    return id[0] && !gtm_journal_get(r->plans->host->store, id, ret, NULL, NULL);
}

/* Forgets a switchover that was aborted, so that another can begin. */
static void prepare_move(struct plans__run *r, unsigned i, struct policy_step_record *rec)
{
    char *id = rec->state == POLICY_PLAN_RUNNING ? rec->child : rec->child_back;
    struct gtm_operation child;
    (void)i;
    if (read_child(r, id, &child) && child.state == GTM_OPERATION_ABORTED)
        id[0] = '\0';
}

/* Sets rec->epoch to the epoch in which the step's move, or its move back, has left the group.
 * Returns whether that has changed it. */
static bool record_epoch(const struct plans__run *r, unsigned i, struct policy_step_record *rec)
{
    const struct repl_view *view = &r->group.group.view;
    struct gtm_operation child;
    bool home = strcmp(repl_member_name(view->spec, view->own->member), rec->before) == 0;
    if (!view->own->chosen || rec->epoch == view->own->epoch ||
        (!home && (rec->epoch || !writes_in(view, r->plan.steps[i].to))) ||
        !read_child(r, home ? rec->child_back : rec->child, &child) ||
        child.state != GTM_OPERATION_DONE)
        return false;
    rec->epoch = view->own->epoch;
    return true;
}

/* Of the group that was read last: was its last move one of this run's? */
static bool was_moved_by_run(const struct plans__run *r, unsigned i)
{
    for (unsigned s = 0; s < r->plan.count; s++)
        if (strcmp(r->plan.steps[s].group, r->plan.steps[i].group) == 0 &&
            r->record.steps[s].epoch == r->group.group.view.own->epoch)
            return true;
    return false;
}

/* WAITS: it is still to be moved back. */
static enum policy_plan_progress check_moved_back(const struct plans__run *r, unsigned i,
                                                  char text[PLANS_TEXT_BYTES])
{
    const struct repl_view *view = &r->group.group.view;
    const struct policy_step_record *rec = &r->record.steps[i];
    const char *primary = repl_member_name(view->spec, view->own->member);
    struct gtm_operation child;
    policy_plan_fmt(text, "%s is the primary of %s", primary, view->spec->name);
    bool moved =
        rec->epoch || (read_child(r, rec->child, &child) &&
                       (child.state == GTM_OPERATION_DONE || repl_ended_elsewhere(&child)));
    if (strcmp(primary, rec->before) == 0 || !moved)
        return POLICY_PLAN_REACHED;
    if (r->record.yields)
        policy_plan_fmt(text, "%s, and an operator's run decides on that", text);
    else if (!writes_in(view, r->plan.steps[i].to) || !was_moved_by_run(r, i))
        policy_plan_fmt(text, "%s, by another operation since", text);
    else
        return POLICY_PLAN_WAITS;
    return POLICY_PLAN_TAKEN_OVER;
}

/* Of the group that was read last: a drill goes back, and its move has closed nothing yet. */
static bool should_cancel(const struct plans__run *r, unsigned i)
{
    const struct repl_own *own = r->group.group.view.own;
    return r->record.back && repl_gives_way(own) && r->group.world.op &&
           strcmp(own->operation, r->record.steps[i].child) == 0;
}

/* For the group that was read last, while an operation runs on it, which must end first. */
static enum policy_plan_progress poll_busy(const struct plans__run *r, unsigned i,
                                           char text[PLANS_TEXT_BYTES])
{
    const struct repl_view *view = &r->group.group.view;
    const struct gtm_operation *op = r->group.world.op;
    bool parked = op && op->state == GTM_OPERATION_PARKED;
    policy_plan_fmt(text, "%s: its %s %s: gtmctl operation show %s", view->spec->name,
                    op ? op->kind : "operation", parked ? "is blocked" : "runs",
                    view->own->operation);
    return should_cancel(r, i) ? POLICY_PLAN_DUE : parked ? POLICY_PLAN_FAILED : POLICY_PLAN_WAITS;
}

static enum policy_plan_progress poll_move(struct plans__run *r, unsigned i,
                                           struct policy_step_record *rec,
                                           char text[PLANS_TEXT_BYTES])
{
    struct policy_plan_forecast gate = {0};
    struct gtm_operation child;
    bool back = rec->state >= POLICY_PLAN_UNDOING;
    char *id = back ? rec->child_back : rec->child;
    const struct repl_view *view = read_group(r, r->plan.steps[i].group, &gate);
    policy_plan_fmt(text, "%s", gate.text);
    if (!view)
        return POLICY_PLAN_WAITS;
    const char *group = view->spec->name,
               *primary = repl_member_name(view->spec, view->own->member);
    bool preempts =
        is_real(r) && !back && repl_gives_way(view->own) && !writes_in(view, r->plan.steps[i].to);
    if (view->own->operation[0] && !preempts)
        return poll_busy(r, i, text);
    policy_plan_fmt(text, "%s is the primary of %s", primary, group);
    if (record_epoch(r, i, rec))
        return POLICY_PLAN_RECORDED;
    enum policy_plan_progress found = back ? check_moved_back(r, i, text)
                                      : writes_in(view, r->plan.steps[i].to) ? POLICY_PLAN_REACHED
                                                                             : POLICY_PLAN_WAITS;
    if (found != POLICY_PLAN_WAITS || policy_plan_is_in(rec, POLICY_PLAN_HALTED))
        return found;
    if (read_child(r, id, &child)) {
        policy_plan_fmt(text, "its switchover is %s, and %s: gtmctl operation show %s",
                        gtm_operation_state_words[child.state], text, id);
        return POLICY_PLAN_FAILED;
    }
    check_gates(r, i, &gate);
    policy_plan_fmt(text, "%s", gate.text);
    if (gate.rating)
        return POLICY_PLAN_WAITS;
    /* `before` is outdated if the primary has moved while this step waited for its safety
     * checks. */
    if (id[0] && (back || strcmp(rec->before, primary) == 0))
        return POLICY_PLAN_DUE;
    if (!id[0])
        gtm_operation_id(plans__wall_ms(r->plans), gtm_chance(), id);
    if (!back)
        snprintf(rec->before, sizeof(rec->before), "%s", primary);
    rec->acts = 1;
    return POLICY_PLAN_RECORDED;
}

static int act_move(struct plans__run *r, unsigned i, const struct gtm_store_change *same)
{
    const struct repl_request request = request_of(r, i);
    struct policy_plan_forecast gate = {0};
    struct repl_change change;
    struct repl_plan plan;
    char reason[PLANS_TEXT_BYTES];
    struct gtm_error err = {0};
    if (!read_group(r, r->plan.steps[i].group, &gate) ||
        (should_cancel(r, i)
             ? repl_apply_command(&r->group.world, REPL_ABORT, "its drill", &change, &err) != GTM_OK
             : !repl_begin(&r->group.world, &request, &plan, &change)))
        return GTM_EBLOCKED;
    /* A drill knows by this that it need not give way. */
    memcpy(change.op.parent, r->op.parent[0] ? r->op.parent : r->op.id, sizeof(change.op.parent));
    policy_plan_fmt(reason, "plan %s, operation %s%s%s", r->record.plan, r->op.id,
                    r->op.reason[0] ? ": " : "", r->op.reason);
    const struct gtm_group_write write = {.group = &r->group.group,
                                          .change = &change,
                                          .op_revision = r->group.op_revision,
                                          .orders_head = r->group.orders_head,
                                          .only_if = same,
                                          .who = r->op.by,
                                          .role = "gtmd",
                                          .node = r->group.world.node,
                                          .reason = reason};
    return gtm_group_commit(r->plans->host->store, &write, gtm_task_committed, r->tracked->task);
}

const struct plans__kind plans__switchover = {forecast_move, prepare_move, poll_move, act_move};
