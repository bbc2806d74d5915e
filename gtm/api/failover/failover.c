/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for a group: begin a failover, a switchover or an undo; approve, resume,
 * abort or resolve one. See deploy/openapi.yaml.
 *
 * Controllers change voters and take steps all the time, so a commit may well meet a conflict. The
 * command is then planned again, as replication/core/failover/attempt.h allows.
 */
#include "gtm/api/failover/drills.h"
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "replication/core/failover/attempt.h"

#include <stdio.h>
#include <string.h>

struct move {
    struct gtm_api_order order;
    struct repl_attempt attempt;
    char group[REPL_NAME_BYTES];
    struct repl_search before; /* of an undo */
};

/* --- the body; false: it is wrong, and 400 was answered --- */

/* An empty one is refused: it is more likely a script's unset variable than "the best". */
static bool read_name(struct move *m, const struct gtm_json *body, const char *key, char *out,
                      size_t out_bytes)
{
    const char *text = gtm_json_str(body, key, "");
    if (gtm_json_type(gtm_json_get(body, key)) == GTM_JSON_NULL ||
        (text[0] && (size_t)snprintf(out, out_bytes, "%s", text) < out_bytes))
        return true;
    return gtm_api_bad_request(m->order.req, "%s must be a name of 1 to %zu bytes", key,
                               out_bytes - 1);
}

static bool read_body(struct move *m, const struct gtm_json *body)
{
    const struct gtm_json *epoch = gtm_json_get(body, "epoch");
    m->attempt.epoch = gtm_json_as_i64(epoch, 0);
    if (gtm_json_type(epoch) != GTM_JSON_NULL && m->attempt.epoch < 1)
        return gtm_api_bad_request(m->order.req, "epoch must be a whole number from 1 on");
    if (strlen(m->order.order.put.reason) >= GTM_OPERATION_TEXT_BYTES)
        return gtm_api_bad_request(m->order.req, "reason must be a text of at most %d bytes",
                                   GTM_OPERATION_TEXT_BYTES - 1);
    m->attempt.force = gtm_json_bool(body, "force", false);
    m->attempt.accept_loss = gtm_json_bool(body, "accept_loss", false);
    return gtm_api_has_type(m->order.req, body, "force", GTM_JSON_BOOL) &&
           gtm_api_has_type(m->order.req, body, "accept_loss", GTM_JSON_BOOL) &&
           read_name(m, body, "to", m->attempt.to, sizeof(m->attempt.to)) &&
           read_name(m, body, "plan", m->attempt.plan, sizeof(m->attempt.plan)) &&
           read_name(m, body, "step", m->attempt.step, sizeof(m->attempt.step));
}

#define UNDO_KEYS "before epoch reason override_rules"

static bool read_undo(struct move *m, const struct gtm_json *body)
{
    const char *error = gtm_api_read_before(body, false, &m->before);
    if (error)
        return gtm_api_bad_request(m->order.req, "%s", error);
    return gtm_api_consent_demand(&m->order, UNDO_KEYS);
}

/* Returns NULL after answering with an error. */
static struct move *move_new(struct gtm_api_req *req, const char *group, const char *allowed)
{
    struct move *m = gtm_api_order_embedded(req, allowed, sizeof(*m));
    if (!m)
        return NULL;
    snprintf(m->group, sizeof(m->group), "%s", group);
    if (read_body(m, m->order.body) &&
        (strcmp(allowed, UNDO_KEYS) != 0 || read_undo(m, m->order.body)))
        return m;
    gtm_api_order_drop(&m->order);
    return NULL;
}

/* --- plans --- */

static bool is_kv(const struct gtm_intent *intent, const char *group)
{
    int index = gtm_intent_group(intent, group);
    return index >= 0 && intent->groups[index].driver == GTM_DRIVER_KV;
}

/* Reads the group's present state. Returns false after answering with an error. */
static bool read_group(struct gtm_api_req *req, const char *group, bool planned,
                       const char *overridden, struct gtm_group_now *ret)
{
    struct gtm_error err = {0};
    int rc = gtm_api_group_now(gtm_api_parts(req), group, planned, overridden, ret, &err);
    if (rc == GTM_EINVAL)
        gtm_api_problem(req, 404, "notfound", "%s", err.text);
    else if (rc == GTM_ENOMEM)
        gtm_api_problem(req, 500, "internal", "out of memory");
    else if (rc)
        gtm_api_problem(req, 409, "blocked", "group %s %s: %s", group,
                        rc != GTM_ENOTFOUND                             ? "cannot be read"
                        : is_kv(gtm_api_parts(req)->now->intent, group) ? "is not moved this way"
                                                                        : "waits",
                        err.text);
    return !rc;
}

struct gtm_json *gtm_api_approval_plan(const struct gtm_api_parts *d,
                                       const struct repl_world *world)
{
    struct gtm_operation last;
    struct repl_plan plan;
    repl_plan_failover(world, gtm_api_last_done(d, world->view->spec->name, &repl_failover, &last),
                       &plan);
    return gtm_api_plan_json(world->view, &repl_failover, &plan, NULL);
}

void gtm_api_get_group_why(struct gtm_api_req *req)
{
    struct gtm_operation last;
    struct repl_request request = {
        .machine = &repl_failover, .by = "", .reason = "", .automatic = true};
    const char *group = gtm_api_path(req, "group");
    struct gtm_group_now now;
    struct repl_plan plan;
    if (!gtm_api_has_group(req, group) || !read_group(req, group, false, NULL, &now))
        return;
    request.last = gtm_api_last_done(gtm_api_parts(req), group, &repl_failover, &last);
    repl_plan(&now.world, &request, &plan);
    struct gtm_json *item = gtm_api_plan_json(&now.group.view, &repl_failover, &plan, NULL);
    if (now.group.view.own->asks)
        gtm_json_add(item, "plan", gtm_api_approval_plan(gtm_api_parts(req), &now.world));
    gtm_api_item(req, 200, "GroupPlan", item);
}

/* The planner knows only whether a rule refuses. This adds that rules can be, or were,
 * overridden. */
static void explain_rule_gates(struct repl_plan *plan, const char *overridden)
{
    for (struct repl_gate *g = plan->gates; g < plan->gates + plan->gates_count; g++) {
        size_t n = strlen(g->text);
        bool limited = strcmp(g->name, "limits") == 0 && g->result == REPL_GATE_BLOCKED;
        if (!limited && strcmp(g->name, "rules") != 0)
            continue;
        if (g->result == REPL_GATE_BLOCKED) {
            snprintf(g->text + n, sizeof(g->text) - n,
                     ". In an emergency: --override-rule with --reason");
        } else if (overridden[0]) {
            g->result = REPL_GATE_OVERRIDDEN;
            snprintf(g->text, sizeof(g->text), "%s may be broken; that is audited", overridden);
        }
    }
}

/* Returns false, so that a step may return it. */
static bool refuse(const struct move *m, const struct gtm_error *err)
{
    gtm_api_problem(m->order.req, 409, err->code == GTM_ECONFLICT ? "conflict" : "blocked", "%s",
                    err->text);
    return false;
}

/* Makes m->order.item and, but for a dry run, the change. False: it was refused. */
static bool plan_begin(struct move *m, const struct gtm_group_now *now, struct repl_change *ret)
{
    struct gtm_operation last;
    const struct repl_request request = {
        .machine = m->attempt.machine,
        .last = gtm_api_last_done(gtm_api_parts(m->order.req), m->group, m->attempt.machine, &last),
        .to = m->attempt.to,
        .plan = m->attempt.plan,
        .by = m->order.order.put.owner,
        .reason = m->order.order.put.reason,
        .before = m->before.xid,
        .force = m->attempt.force,
        .accept_loss = m->attempt.accept_loss};
    struct repl_plan plan;
    struct gtm_error err = {0};
    if (repl_attempt_check(&m->attempt, &now->group.view, &err))
        return refuse(m, &err);
    bool begins = repl_begin(&now->world, &request, &plan, ret) && !m->order.dry_run;
    gtm_groups_count_refusals(gtm_api_parts(m->order.req)->groups, m->group, &plan);
    explain_rule_gates(&plan, m->order.order.put.rules);
    gtm_api_order_set_item(&m->order, gtm_api_plan_json(&now->group.view, m->attempt.machine, &plan,
                                                        begins ? ret->op.id : NULL));
    if (begins || m->order.dry_run)
        return true;
    gtm_api_problem_plan(m->order.req, m->order.item,
                         "the operation is blocked; nothing was changed");
    return false;
}

/* The same for resume, abort and resolve. */
static bool plan_command(struct move *m, const struct gtm_group_now *now, struct repl_change *ret)
{
    struct gtm_error err = {0};
    if (repl_attempt_command(&m->attempt, &now->world, m->order.order.put.owner, m->order.dry_run,
                             m->order.conflicts > 0, ret, &err))
        return refuse(m, &err);
    gtm_api_order_describe(&m->order, &now->op, repl_command_names[m->attempt.command], ret->text);
    return true;
}

/* --- commits --- */

static void try_move(struct move *m);

static const char *kind_of(const struct move *m)
{
    return m->attempt.machine ? "GroupPlan" : "OperationChange";
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct move *m = arg;
    /* The store reports a conflict only when its copy has the change that came first. */
    if (gtm_api_order_retries(&m->order, result))
        try_move(m);
    else
        gtm_api_order_committed(&m->order, result, m->attempt.machine ? 202 : 200, kind_of(m));
}

/* Returns false after answering with an error. */
static bool commit(struct move *m, const struct gtm_group_now *now,
                   const struct repl_change *change)
{
    const struct gtm_api_parts *d = gtm_api_parts(m->order.req);
    const struct gtm_order *put = &m->order.order.put;
    char why[GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 64];
    const struct gtm_store_change *consent;
    if (!gtm_api_consent(&m->order, change->verb, change->op.subject, &consent))
        return false;
    snprintf(why, sizeof(why), "%s%s%s%s%s%s", put->reason, m->attempt.force ? " [forced]" : "",
             m->attempt.accept_loss ? " [loss accepted]" : "",
             put->rules[0] ? " [rules overridden: " : "", put->rules, put->rules[0] ? "]" : "");
    const struct gtm_group_write write = {.group = &now->group,
                                          .change = change,
                                          .op_revision = now->op_revision,
                                          .orders_head = now->orders_head,
                                          .only_if = consent,
                                          .who = put->owner,
                                          .role = m->order.order.role,
                                          .node = d->now->node->name,
                                          .reason = why + (why[0] == ' ')};
    int rc = now->group.view.linked_ms ? gtm_group_commit(d->store, &write, on_committed, m)
                                       : GTM_EUNREACHABLE;
    if (rc)
        gtm_api_problem(m->order.req, 503, "unavailable", "nothing was changed: %s",
                        rc == GTM_EUNREACHABLE ? GTM_GROUPS_NO_ETCD : gtm_err_text(rc));
    return !rc;
}

static void on_woken(void *arg, bool serves)
{
    struct move *m = arg;
    if (serves && !gtm_api_client_gone(m->order.req))
        try_move(m);
    else
        gtm_api_order_refuse(&m->order, 503, "unavailable", "nothing was changed: %s",
                             serves ? "the client hung up while a drill's switchover was waited for"
                                    : "gtmd is stopping; ask another node");
}

/* Takes m, and answers. */
static void try_move(struct move *m)
{
    struct gtm_group_now now;
    struct repl_change change;
    const struct gtm_machine *machine = m->attempt.machine;
    bool found =
        read_group(m->order.req, m->group, machine == &repl_switchover || machine == &repl_undo,
                   m->order.order.put.rules, &now);
    if (found && repl_attempt_waits(&m->attempt, &now.world) &&
        gtm_groups_await_change(gtm_api_parts(m->order.req)->groups, on_woken, m) == GTM_OK)
        return;
    bool planned = found && (machine ? plan_begin : plan_command)(m, &now, &change);
    if (planned && m->order.dry_run)
        gtm_api_order_reply(&m->order, 200, kind_of(m));
    else if (!planned || !commit(m, &now, &change))
        gtm_api_order_drop(&m->order);
}

/* --- routes --- */

static void begin_move(struct gtm_api_req *req, const struct gtm_machine *machine,
                       const char *allowed)
{
    const char *group = gtm_api_path(req, "group");
    struct move *m = gtm_api_has_group(req, group) ? move_new(req, group, allowed) : NULL;
    if (!m)
        return;
    m->attempt.machine = machine;
    try_move(m);
}

void gtm_api_post_failover(struct gtm_api_req *req)
{
    begin_move(req, &repl_failover, "to plan force accept_loss epoch reason override_rules");
}

void gtm_api_post_switchover(struct gtm_api_req *req)
{
    begin_move(req, &repl_switchover, "to plan epoch reason override_rules");
}

void gtm_api_post_undo_run(struct gtm_api_req *req)
{
    begin_move(req, &repl_undo, UNDO_KEYS);
}

void gtm_api_post_operation_approve(struct gtm_api_req *req)
{
    struct gtm_operation op;
    if (!gtm_api_find_operation(req, &op))
        return;
    const char *group = gtm_api_operation_group(&op);
    if (!group) {
        gtm_api_problem(
            req, 409, "blocked",
            "cannot approve %s: only the failover of a database cluster asks for that; gtmctl %s",
            op.id,
            strcmp(op.kind, policy_plan_machine.kind) ? "operation list" : "plan approve ID");
        return;
    }
    struct move *m = move_new(req, group, "to plan accept_loss epoch reason override_rules");
    if (!m)
        return;
    m->attempt.machine = &repl_failover;
    memcpy(m->attempt.id, op.id, sizeof(m->attempt.id));
    try_move(m);
}

/* Sets m->attempt.to. Returns false, after answering, if there is no former primary to go back to.
 */
static bool find_failback_target(struct move *m)
{
    struct gtm_group_now now;
    if (!read_group(m->order.req, m->group, true, NULL, &now))
        return false;
    int home = gtm_group_failback_target(gtm_api_parts(m->order.req)->store, &now.group.view, NULL);
    if (home < 0)
        gtm_api_problem(m->order.req, 409, "blocked",
                        "database %s has not moved, or its former primary is no longer a member: "
                        "gtmctl switchover run %s --to MEMBER",
                        m->group, m->group);
    else
        memcpy(m->attempt.to, now.group.view.spec->members[home].name, sizeof(m->attempt.to));
    return home >= 0;
}

void gtm_api_post_failback(struct gtm_api_req *req)
{
    const char *group = gtm_api_path(req, "group");
    struct move *m = gtm_api_has_group(req, group)
                         ? move_new(req, group, "epoch plan reason override_rules")
                         : NULL;
    if (!m)
        return;
    m->attempt.machine = &repl_switchover;
    if (find_failback_target(m))
        try_move(m);
    else
        gtm_api_order_drop(&m->order);
}

static void handle_command(struct gtm_api_req *req, enum repl_command command, const char *allowed)
{
    struct gtm_operation op;
    if (!gtm_api_find_operation(req, &op))
        return;
    if (gtm_operation_ended(&op)) {
        gtm_api_problem(req, 409, "blocked", "cannot %s %s: it has ended as %s",
                        repl_command_names[command], op.id, gtm_operation_state_words[op.state]);
        return;
    }
    if (gtm_region_machine(&op) && command != REPL_RESOLVE) {
        gtm_api_region_resume_or_abort(req, &op, command == REPL_ABORT);
        return;
    }
    if (gtm_api_is_drill(&op) && command == REPL_ABORT) {
        gtm_api_drill_abort(req, &op);
        return;
    }
    if (gtm_api_is_drill(&op)) {
        gtm_api_problem(req, 409, "blocked",
                        "cannot %s %s: a drill goes on by itself as soon as it can; to end it: "
                        "gtmctl drill abort",
                        repl_command_names[command], op.id);
        return;
    }
    if (!strcmp(op.kind, policy_plan_machine.kind) && command != REPL_RESOLVE) {
        gtm_api_plan_resume_or_abort(req, &op, command == REPL_ABORT);
        return;
    }
    if (gtm_api_is_shift(&op) && command != REPL_RESOLVE) {
        gtm_api_shift_resume_or_abort(req, &op, command == REPL_ABORT);
        return;
    }
    const char *group = gtm_api_operation_group(&op);
    if (!group) {
        gtm_api_problem(req, 409, "blocked", "cannot %s %s: a %s does not take that",
                        repl_command_names[command], op.id, op.kind);
        return;
    }
    struct move *m = move_new(req, group, allowed);
    if (!m)
        return;
    m->attempt.command = command;
    memcpy(m->attempt.id, op.id, sizeof(m->attempt.id));
    try_move(m);
}

void gtm_api_resume_operation(struct gtm_api_req *req)
{
    handle_command(req, REPL_RESUME, "reason");
}

void gtm_api_abort_operation(struct gtm_api_req *req)
{
    handle_command(req, REPL_ABORT, "reason");
}

void gtm_api_post_operation_resolve(struct gtm_api_req *req)
{
    handle_command(req, REPL_RESOLVE, "reason accept_loss step");
}
