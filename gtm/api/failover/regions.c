/* SPDX-License-Identifier: Apache-2.0
 *
 * Failover and failback of a whole region: planning, starting and showing the operation, and
 * resuming or aborting it. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define RESUME_EFFECT "what has not moved is tried once more, with the same safety checks"
#define ABORT_EFFECT                                                                            \
    "nothing more is begun, and nothing moves back: operations of database clusters continue, " \
    "and a drain stays"

_Static_assert(GTM_ORDER_RULES_BYTES <= REPL_TEXT_BYTES, "a roster holds the overridden rules");

struct call {
    struct gtm_api_order order;      /* a GET is a dry run without a body */
    char hash[GTM_SHA256_HEX_BYTES]; /* of what the groups risk */
    bool blocked;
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
    if (gtm_intent_region(c->r.parts.now->intent, name) < 0) {
        gtm_api_problem(c->order.req, 404, "notfound",
                        "there is no region '%.100s': gtmctl region list", name);
        return false;
    }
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
    if (strcmp(roster->to, roster->region) == 0) {
        gtm_api_problem(c->order.req, 400, "badrequest", "to must be another region than %s",
                        roster->to);
        return false;
    }
    if ((size_t)snprintf(op->reason, sizeof(op->reason), "%s", put->reason) >= sizeof(op->reason)) {
        gtm_api_problem(c->order.req, 400, "badrequest",
                        "reason must be a text of at most %zu bytes", sizeof(op->reason) - 1);
        return false;
    }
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

static GTM_PRINTF(4, 5) void add_gate(struct call *c, const char *name,
                                      enum policy_rule_word result, const char *fmt, ...)
{
    struct gtm_json *one = gtm_json_append_object(gtm_json_get(c->order.item, "gates"));
    char text[2 * REPL_TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "state", policy_rule_word(result));
    gtm_json_add_str(one, "text", text);
    if (result == POLICY_RULE_BLOCKED)
        gtm_json_append_str(gtm_json_get(c->order.item, "blocked_by"), name);
    c->blocked |= result == POLICY_RULE_BLOCKED;
}

static void add_region_gates(struct call *c)
{
    const struct gtm_facts *facts = gtm_state_facts(c->r.parts.state);
    const char *region = c->r.roster.region, *to = c->r.op.to;
    char id[GTM_OPERATION_ID_BYTES], key[GTM_ORDER_KEY_BYTES];
    struct gtm_store_status status;
    int target = gtm_intent_region(facts->intent, to);
    gtm_store_status(c->r.parts.store, &status);
    gtm_order_key_of("shift", region, key);
    if (c->r.parts.groups && !status.ok)
        add_gate(c, "region", POLICY_RULE_BLOCKED, GTM_GROUPS_NO_ETCD);
    else if (gtm_journal_running(c->r.parts.store, c->r.op.subject, id))
        add_gate(c, "region", POLICY_RULE_BLOCKED,
                 "another operation has it: let it end, or gtmctl operation abort %s", id);
    else if (target >= 0 && facts->regions[target].health == GTM_HEALTH_DOWN)
        add_gate(c, "region", POLICY_RULE_BLOCKED, "%s is down: gtmctl region show %s", to, to);
    else if (gtm_orders_get(&facts->orders, key))
        add_gate(c, "region", POLICY_RULE_WARNED, "a shift of %s stays active: gtmctl traffic show",
                 region);
    else
        add_gate(c, "region", POLICY_RULE_OK, "no other operation has %s", region);
}

/* Returns false after answering with an error. */
static bool plan_users(struct call *c)
{
    struct gtm_order_change order;
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    gtm_region_check_users(&c->r, &order);
    int rc = gtm_operations_plan(c->r.parts.operations, &order, &plan, &err);
    if (rc) {
        gtm_api_problem(c->order.req, rc == GTM_EINVAL ? 404 : 500,
                        rc == GTM_EINVAL ? "notfound" : "internal", "%s",
                        err.text[0] ? err.text : gtm_err_text(rc));
        return false;
    }
    bool stays = c->r.tally.override_set;
    gtm_region_note_headroom(&c->r, &plan);
    for (size_t i = 0; !stays && i < plan.rulings_count; i++) {
        bool waits = c->r.tally.lacking[0] && plan.rulings[i].word == POLICY_RULE_BLOCKED;
        add_gate(c, plan.rulings[i].rule->name, waits ? POLICY_RULE_WARNED : plan.rulings[i].word,
                 "%s", plan.rulings[i].text);
    }
    if (plan.taken.policy >= 0)
        add_gate(c, "answers", POLICY_RULE_WARNED,
                 "nothing of policy %s serves after this: its names answer by its all_down",
                 c->r.parts.now->intent->policies[plan.taken.policy].name);
    bool foreign =
        strncmp(plan.before.reason, repl_evacuation.kind, strlen(repl_evacuation.kind)) != 0;
    if (!stays && plan.had_before)
        add_gate(c, "order", foreign ? POLICY_RULE_WARNED : POLICY_RULE_OK,
                 "it ends the override '%s' by %s (%s)", gtm_admin_word(plan.before.admin),
                 plan.before.owner, plan.before.reason[0] ? plan.before.reason : "no reason given");
    struct gtm_json *users = gtm_json_add_object(c->order.item, "users");
    gtm_json_add_str(users, "order", stays ? NULL : gtm_admin_word(order.put.admin));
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
    gtm_api_add_text(one, "primary", move->to);
    gtm_api_add_text(one, "operation", move->operation);
    gtm_api_add_text(one, "text", text);
    return one;
}

static void note_risk(struct call *c, struct repl_move *move, const struct repl_plan *plan)
{
    char before[GTM_SHA256_HEX_BYTES];
    memcpy(before, c->hash, sizeof(before));
    if (!gtm_sha256_hex2(before, strlen(before), plan->hash, strlen(plan->hash), c->hash))
        return; /* the risk then counts as not accepted */
    c->hash[REPL_HASH_BYTES - 1] = '\0';
    memcpy(move->plan, plan->hash, sizeof(move->plan));
    c->r.op.accept_loss |= plan->accepts_loss;
}

static void plan_groups(struct call *c)
{
    struct gtm_json *list = gtm_json_add_array(c->order.item, "groups");
    struct gtm_region_run *r = &c->r;
    const struct repl_move_status *status = &r->status;
    snprintf(c->hash, sizeof(c->hash), "lossless");
    gtm_region_fill_roster(r);
    for (unsigned i = 0; i < r->roster.count; i++) {
        gtm_region_check_group(r, i);
        struct gtm_json *one = add_move(list, &r->found, status->text);
        if (status->machine)
            gtm_json_add(
                one, "plan",
                gtm_api_plan_json(&r->now.group.view, status->machine, &status->plan, NULL));
        if (status->state == REPL_MOVE_DUE && repl_plan_is_risky(&status->plan))
            note_risk(c, &r->roster.moves[i], &status->plan);
    }
    unsigned refused = r->tally.groups[REPL_MOVE_REFUSED];
    bool in_vain = refused == r->roster.count && (r->roster.back || r->tally.override_set);
    if (refused)
        add_gate(c, "groups", in_vain ? POLICY_RULE_BLOCKED : POLICY_RULE_WARNED,
                 "%u of %u cannot move now; %s", refused, r->roster.count,
                 r->tally.first[REPL_MOVE_REFUSED]);
    if (r->roster.count && !r->now.world.has_headroom)
        add_gate(c, "capacity", POLICY_RULE_WARNED,
                 "it is unknown whether the new primaries have the capacity for their load");
    if (strcmp(gtm_json_str(c->order.body, "plan", c->hash), c->hash) != 0)
        add_gate(c, "approval", POLICY_RULE_BLOCKED,
                 "what may be lost has changed since that plan: look at plan %s, and approve that",
                 c->hash);
    gtm_json_add_str(c->order.item, "plan", c->hash);
}

/* Returns false after answering with an error. */
static bool plan_operation(struct call *c, const struct gtm_machine *machine)
{
    struct gtm_region_run *r = &c->r;
    const struct repl_roster *roster = &r->roster;
    bool dry_run = c->order.dry_run;
    r->roster.back = machine == &repl_failback;
    gtm_region_new_round(r);
    gtm_operation_id(roster->round_ms, roster->chance, r->op.id);
    snprintf(r->op.subject, sizeof(r->op.subject), GTM_REGION_SUBJECT "%s", roster->region);
    memcpy(r->op.to, roster->to, sizeof(r->op.to));
    memcpy(roster->back ? r->op.to : r->op.from, roster->region, sizeof(roster->region));
    gtm_json_add_str(c->order.item, "region", roster->region);
    gtm_json_add_str(c->order.item, "kind", machine->kind);
    gtm_json_add_bool(c->order.item, "dry_run", dry_run);
    gtm_json_add_str(c->order.item, "operation", dry_run ? NULL : r->op.id);
    gtm_json_add_array(c->order.item, "gates");
    gtm_json_add_array(c->order.item, "blocked_by");
    add_region_gates(c);
    if (!plan_users(c))
        return false;
    plan_groups(c);
    if (c->blocked && !dry_run) {
        gtm_api_problem_gates(c->order.req,
                              gtm_json_copy(gtm_json_get(c->order.item, "blocked_by")),
                              gtm_json_copy(gtm_json_get(c->order.item, "gates")),
                              "the operation is blocked; nothing was changed");
        return false;
    }
    struct gtm_machine from = *machine;
    from.first = r->tally.lacking[0] ? REPL_HEADROOM_STEP : machine->first;
    gtm_operation_begin(&r->op,
                        &(struct gtm_operation_turn){&from, &r->tally, roster->round_ms, 0});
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
        gtm_api_add_text(item, "waits_for", ended ? NULL : r ? err.text : "out of memory");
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
    gtm_api_add_text(item, "waits_for",
                     due ? "a controller is to take the next step, which is due" : next.why);
    gtm_free(r);
}

static int resume_or_abort(struct call *c, struct gtm_error *err)
{
    struct gtm_region_run *r = &c->r;
    char why[GTM_OPERATION_TEXT_BYTES];
    int rc = gtm_region_read(r, c->id, err);
    if (rc && !(c->aborts && rc == GTM_EPARSE && gtm_region_machine(&r->op)))
        return rc;
    const struct gtm_operation_turn turn = {gtm_region_machine(&r->op), &r->tally,
                                            gtm_wall_ms(r->parts.clock), 0};
    snprintf(why, sizeof(why), "aborted by %s", c->order.order.put.owner);
    if (c->aborts)
        return gtm_operation_abort(&r->op, &turn, why, err);
    if (r->op.state != GTM_OPERATION_PARKED)
        return gtm_error_set(err, GTM_ESTATE, "it is %s, not PARKED",
                             gtm_operation_state_words[r->op.state]);
    r->op.state = GTM_OPERATION_RUNNING;
    r->op.why[0] = '\0';
    gtm_region_new_round(r);
    return GTM_OK;
}

/* Takes c, and answers. Each try reads the operation again. */
static void try_command(struct call *c)
{
    const char *verb = c->aborts ? "abort" : "resume";
    struct gtm_error err = {0};
    c->r = (struct gtm_region_run){.parts = parts_of(gtm_api_parts(c->order.req))};
    if (resume_or_abort(c, &err)) {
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
