/* SPDX-License-Identifier: Apache-2.0
 *
 * Failover and failback of a whole region: planning, starting and showing the operation, and
 * resuming or aborting it. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define RESUME_EFFECT "what has not moved is tried once more, with the same safety checks"
#define ABORT_EFFECT                                                                            \
    "nothing more is begun, and nothing moves back: operations of database clusters continue, " \
    "and a drain stays"

static_assert(GTM_ORDER_RULES_BYTES <= REPL_TEXT_BYTES, "a roster holds the overridden rules");

struct call {
    struct gtm_api_order order; /* a GET is a dry run without a body */
    struct gtm_region_gates gates;
    char id[GTM_OPERATION_ID_BYTES]; /* of the operation to resume or abort; "" when one begins */
    bool aborts;
    struct gtm_region_run r;
};

static struct gtm_region_parts parts_of(const struct gtm_api_parts *d)
{
    return (struct gtm_region_parts){d->common, d->now,        d->store,
                                     d->state,  d->operations, d->groups};
}

/* `allowed` is NULL for a request without a body. Returns NULL after answering with an error. */
static struct call *call_new(struct gtm_api_req *req, const char *allowed)
{
    struct call *c =
        allowed ? gtm_api_order_embedded(req, allowed, sizeof(*c)) : gtm_api_alloc(req, sizeof(*c));
    if (!c)
        return NULL;
    c->order.req = req;
    c->order.dry_run |= !allowed;
    c->order.item = gtm_json_object();
    c->r.parts = parts_of(gtm_api_parts(req));
    return c;
}

/* --- commits --- */

static const char *kind_of(const struct call *c)
{
    return c->r.revision ? "OperationChange" : "RegionPlan";
}

static void try_command(struct call *c);

/* The controller writes the operation at every step. */
static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct call *c = arg;
    if (c->id[0] && gtm_api_order_retries(&c->order, result) &&
        gtm_api_parts(c->order.req)->serving)
        try_command(c);
    else
        gtm_api_order_committed(&c->order, result, c->r.revision ? 200 : 202, kind_of(c));
}

/* Takes c, and answers. */
static void commit(struct call *c, const char *verb)
{
    char why[GTM_ORDER_REASON_BYTES + GTM_OPERATION_TEXT_BYTES];
    if (c->order.dry_run) {
        gtm_api_order_reply(&c->order, 200, kind_of(c));
        return;
    }
    if (!gtm_api_consent(&c->order, verb, c->r.op.subject, &c->r.only_if)) {
        gtm_api_order_drop(&c->order);
        return;
    }
    const struct gtm_order_change *order = &c->order.order;
    snprintf(why, sizeof(why), "%s%s%s", order->put.reason,
             order->put.reason[0] && c->r.op.with[0] ? " " : "", c->r.op.with);
    const struct gtm_audit_entry entry = {
        .who = order->put.owner, .role = order->role, .verb = verb, .why = why};
    int rc = gtm_region_commit(&c->r, &entry, on_committed, c);
    if (rc)
        gtm_api_order_refuse(&c->order, 503, "unavailable", "nothing was changed: %s",
                             gtm_err_text(rc));
}

/* --- the request; false: it is wrong, and that was answered --- */

static bool read_region(struct call *c, const char *name, char out[REPL_NAME_BYTES])
{
    if (gtm_intent_region(c->r.parts.now->intent, name) < 0)
        return gtm_api_problem(c->order.req, 404, "notfound",
                               "there is no region '%.100s': gtmctl region list", name);
    snprintf(out, REPL_NAME_BYTES, "%s", name);
    return true;
}

static bool read_body(struct call *c)
{
    const struct gtm_order *put = &c->order.order.put;
    const char *to = gtm_json_str(c->order.body, "to", NULL);
    struct repl_roster *roster = &c->r.roster;
    struct gtm_operation *op = &c->r.op;
    if (!gtm_api_has_type(c->order.req, c->order.body, "to", GTM_JSON_STRING) ||
        !gtm_api_has_type(c->order.req, c->order.body, "plan", GTM_JSON_STRING) ||
        !gtm_api_has_type(c->order.req, c->order.body, "force", GTM_JSON_BOOL) ||
        !gtm_api_has_type(c->order.req, c->order.body, "accept_loss", GTM_JSON_BOOL) ||
        (to && !read_region(c, to, roster->to)))
        return false;
    if (strcmp(roster->to, roster->region) == 0)
        return gtm_api_bad_request(c->order.req, "to must be another region than %s", roster->to);
    if ((size_t)snprintf(op->reason, sizeof(op->reason), "%s", put->reason) >= sizeof(op->reason))
        return gtm_api_bad_request(c->order.req, "reason must be a text of at most %zu bytes",
                                   sizeof(op->reason) - 1);
    roster->force = gtm_json_bool(c->order.body, "force", false);
    roster->accept_loss = gtm_json_bool(c->order.body, "accept_loss", false);
    snprintf(roster->rules, sizeof(roster->rules), "%s", put->rules);
    snprintf(op->by, sizeof(op->by), "%s", put->owner);
    snprintf(op->with, sizeof(op->with), "%s%s%s%s%s", roster->force ? "[forced]" : "",
             roster->accept_loss ? "[loss accepted]" : "",
             put->rules[0] ? "[rules overridden: " : "", put->rules, put->rules[0] ? "]" : "");
    return true;
}

/* --- the plan --- */

/* Returns false after answering with an error. */
static bool plan_users(struct call *c)
{
    struct gtm_order_change order;
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    gtm_region_check_users(&c->r, &order);
    int rc = gtm_operations_plan(c->r.parts.operations, &order, &plan, &err);
    if (rc)
        return gtm_api_problem(c->order.req, rc == GTM_EINVAL ? 404 : 500,
                               rc == GTM_EINVAL ? "notfound" : "internal", "%s",
                               err.text[0] ? err.text : gtm_err_text(rc));
    gtm_region_check_override(&c->r, &plan, &c->gates);
    struct gtm_json *users = gtm_json_add_object(c->order.item, "users");
    gtm_json_add_str(users, "order",
                     c->r.tally.override_set ? NULL : gtm_admin_word(order.put.admin));
    gtm_json_add_num(users, "over_seconds", (double)order.put.over_ms / 1000);
    gtm_json_add_i64(users, "serving_before", (int64_t)plan.serving_before);
    gtm_json_add_i64(users, "serving_after", (int64_t)plan.serving_after);
    gtm_api_order_effects(users, &plan);
    gtm_order_plan_fini(&plan);
    return true;
}

static struct gtm_json *add_move(struct gtm_json *list, const struct repl_move *move,
                                 const char *text)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "group", move->group);
    gtm_json_add_str(one, "state", repl_move_state_names[move->state]);
    gtm_json_add_text(one, "primary", move->to);
    gtm_json_add_text(one, "operation", move->operation);
    gtm_json_add_text(one, "text", text);
    return one;
}

static void plan_groups(struct call *c)
{
    struct gtm_json *list = gtm_json_add_array(c->order.item, "groups");
    struct gtm_region_run *r = &c->r;
    const struct repl_move_status *status = &r->status;
    gtm_region_fill_roster(r);
    for (unsigned i = 0; i < r->roster.count; i++) {
        gtm_region_check_group(r, i);
        struct gtm_json *one = add_move(list, &r->found, status->text);
        if (status->machine)
            gtm_json_add(
                one, "plan",
                gtm_api_plan_json(&r->now.group.view, status->machine, &status->plan, NULL));
        gtm_region_note_risk(r, i, &c->gates);
    }
    gtm_region_check_moves(r, gtm_json_str(c->order.body, "plan", NULL), &c->gates);
    gtm_json_add_str(c->order.item, "plan", c->gates.hash);
}

/* Returns false after answering with an error. */
static bool plan_operation(struct call *c, const struct gtm_machine *machine)
{
    struct gtm_region_run *r = &c->r;
    bool dry_run = c->order.dry_run;
    gtm_region_prepare(r, machine);
    gtm_json_add_str(c->order.item, "region", r->roster.region);
    gtm_json_add_str(c->order.item, "kind", machine->kind);
    gtm_json_add_bool(c->order.item, "dry_run", dry_run);
    gtm_json_add_str(c->order.item, "operation", dry_run ? NULL : r->op.id);
    gtm_region_gates_init(&c->gates, c->order.item);
    gtm_region_check_subject(&c->r, &c->gates);
    if (!plan_users(c))
        return false;
    plan_groups(c);
    if (c->gates.blocked && !dry_run) {
        gtm_api_problem_gates(c->order.req, gtm_json_copy(c->gates.blocked_by),
                              gtm_json_copy(c->gates.all),
                              "the operation is blocked; nothing was changed");
        return false;
    }
    gtm_region_begin(r, machine);
    return true;
}

static void begin_operation(struct gtm_api_req *req, const struct gtm_machine *machine,
                            const char *allowed)
{
    struct call *c = call_new(req, allowed);
    if (c && read_region(c, gtm_api_path(req, "region"), c->r.roster.region) &&
        (!allowed || read_body(c)) && plan_operation(c, machine))
        commit(c, machine == &repl_failback ? "failback run" : "failover run");
    else if (c)
        gtm_api_order_drop(&c->order);
}

void gtm_api_get_region_why(struct gtm_api_req *req)
{
    begin_operation(req, &repl_evacuation, NULL);
}

void gtm_api_post_region_failover(struct gtm_api_req *req)
{
    begin_operation(req, &repl_evacuation, "to force accept_loss plan reason override_rules");
}

void gtm_api_post_region_failback(struct gtm_api_req *req)
{
    begin_operation(req, &repl_failback, "plan reason override_rules");
}

/* --- an operation that has begun --- */

void gtm_api_region_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                            struct gtm_json *item, struct gtm_json *ways_out)
{
    struct gtm_region_run *r = gtm_calloc(1, sizeof(*r));
    struct gtm_json *list = gtm_json_add_array(item, "groups");
    struct gtm_error err = {0};
    struct gtm_order_change order;
    struct gtm_operation next;
    bool ended = gtm_operation_ended(op);
    if (op->state == GTM_OPERATION_PARKED) {
        gtm_api_add_way_out(ways_out, "resume", RESUME_EFFECT);
        gtm_api_add_way_out(ways_out, "abort", ABORT_EFFECT);
    }
    if (r)
        r->parts = parts_of(d);
    if (!r || gtm_region_read(r, op->id, &err)) {
        gtm_json_add_text(item, "waits_for", ended ? NULL : r ? err.text : "out of memory");
        gtm_free(r);
        return;
    }
    for (unsigned i = 0; i < r->roster.count; i++) {
        if (!ended)
            gtm_region_check_group(r, i);
        add_move(list, ended ? &r->roster.moves[i] : &r->found, r->status.text);
    }
    gtm_region_check_users(r, &order);
    bool due = gtm_operation_advance(
        op, &(struct gtm_operation_turn){gtm_region_machine(op), &r->tally, op->began_ms, 0},
        &next);
    gtm_json_add_text(item, "waits_for",
                      due ? "a controller is to take the next step, which is due" : next.why);
    gtm_free(r);
}

/* Takes c, and answers. Each try reads the operation again. */
static void try_command(struct call *c)
{
    const char *verb = c->aborts ? "abort" : "resume";
    struct gtm_error err = {0};
    c->r = (struct gtm_region_run){.parts = parts_of(gtm_api_parts(c->order.req))};
    if (gtm_region_resume_or_abort(&c->r, c->id, c->aborts, c->order.order.put.owner, &err)) {
        gtm_api_order_refuse(&c->order, 409, "blocked", "cannot %s %s: %s", verb, c->id, err.text);
        return;
    }
    gtm_api_order_describe(&c->order, &c->r.op, verb, c->aborts ? ABORT_EFFECT : RESUME_EFFECT);
    commit(c, c->aborts ? "operation abort" : "operation resume");
}

void gtm_api_region_resume_or_abort(struct gtm_api_req *req, const struct gtm_operation *op,
                                    bool aborts)
{
    struct call *c = call_new(req, "reason");
    if (!c)
        return;
    memcpy(c->id, op->id, sizeof(c->id));
    c->aborts = aborts;
    try_command(c);
}
