/* SPDX-License-Identifier: Apache-2.0
 *
 * /plans and /plan-runs: runbooks, and the commands for their runs, which include resume and abort
 * under /operations. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/operations/catch_up.h"
#include "gtm/api/orders.h"
#include "gtm/base/scrub.h"

#include <stdio.h>
#include <string.h>

/* Returns NULL after answering with an error. */
static struct gtm_plans *plans_of(struct gtm_api_req *req)
{
    struct gtm_plans *plans = GTM_MODULE(gtm_api_parts(req), plans);
    if (!plans)
        gtm_api_problem(req, 503, "unavailable", "gtmd is starting or stopping");
    return plans;
}

static void refuse(struct gtm_api_req *req, int rc, const struct gtm_error *err)
{
    if (rc == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound", "%s", err->text);
    else if (rc == GTM_EINVAL)
        gtm_api_bad_request(req, "%s", err->text);
    else if (rc == GTM_ENOMEM)
        gtm_api_problem(req, 500, "internal", "out of memory");
    else if (rc == GTM_ESTATE || rc == GTM_EBLOCKED || rc == GTM_EPARSE)
        gtm_api_problem(req, 409, "blocked", "nothing was changed: %s", err->text);
    else
        gtm_api_problem(req, 503, "unavailable", "nothing was changed: %s", err->text);
}

/* --- reading --- */

static struct gtm_json *list_plans(const struct gtm_api_req *req, struct gtm_plans *plans,
                                   const char *name)
{
    struct gtm_json *items = gtm_plans_list(plans, name);
    if (gtm_api_role(req) < GTM_API_ADMIN)
        gtm_scrub_settings(items);
    return items;
}

void gtm_api_get_plans(struct gtm_api_req *req)
{
    struct gtm_plans *plans = plans_of(req);
    if (plans)
        gtm_api_list(req, "PlanList", list_plans(req, plans, NULL));
}

void gtm_api_get_plan(struct gtm_api_req *req)
{
    struct gtm_plans *plans = plans_of(req);
    const char *name = gtm_api_path(req, "plan");
    if (!plans)
        return;
    struct gtm_json *items = list_plans(req, plans, name);
    if (items && !gtm_json_first(items))
        gtm_api_problem(req, 404, "notfound", "there is no plan '%.100s': gtmctl plan list", name);
    else
        gtm_api_item(req, 200, "Plan", gtm_json_copy(gtm_json_first(items)));
    gtm_json_free(items);
}

void gtm_api_get_plan_evaluations(struct gtm_api_req *req)
{
    struct gtm_plans *plans = plans_of(req);
    const char *name = gtm_api_path(req, "plan"), *text = gtm_api_query(req, "with");
    struct gtm_json *with = NULL, *items = NULL, *one = NULL;
    struct gtm_error err = {0};
    int rc;
    if (!plans)
        return;
    if (text) {
        with = gtm_json_parse(text, strlen(text), NULL);
        const struct gtm_plan_start start = {
            .plan = name, .with = with, .level = POLICY_PLAN_FOR_REAL};
        rc = with
                 ? gtm_plans_evaluate(plans, &start, &one, &err)
                 : gtm_error_set(&err, GTM_EINVAL, "with must be a JSON object of names and texts");
    } else {
        rc = gtm_plans_evaluate_all(plans, name, &items, &err);
    }
    gtm_json_free(with);
    if (one) {
        items = gtm_json_array();
        gtm_json_append(items, one);
    }
    if (rc)
        refuse(req, rc, &err);
    else
        gtm_api_list(req, "PlanEvaluationList", items);
}

/* --- commands --- */

struct call {
    struct gtm_api_order order;
    struct gtm_plan_command cmd; /* its id is NULL when a run is started */
    char id[GTM_OPERATION_ID_BYTES];
};

/* Returns NULL after answering with an error. */
static struct call *call_new(struct gtm_api_req *req, const char *allowed)
{
    if (!plans_of(req))
        return NULL;
    struct call *c = gtm_api_order_embedded(req, allowed, sizeof(*c));
    if (!c)
        return NULL;
    if (gtm_api_has_type(req, c->order.body, "plan", GTM_JSON_STRING) &&
        gtm_api_has_type(req, c->order.body, "step", GTM_JSON_STRING) &&
        gtm_api_has_type(req, c->order.body, "force", GTM_JSON_BOOL))
        return c;
    gtm_api_order_drop(&c->order);
    return NULL;
}

static void answer(struct call *c, const struct gtm_store_result *result)
{
    gtm_api_order_committed(&c->order, result, c->cmd.id || c->order.dry_run ? 200 : 202,
                            !c->cmd.id                     ? "PlanEvaluation"
                            : c->cmd.verb > GTM_PLAN_ABORT ? "PlanRunChange"
                                                           : "OperationChange");
}

static void run_command(struct call *c);

/* The node that leads writes a run's record at every step. */
static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct call *c = arg;
    if (c->cmd.id && gtm_api_order_retries(&c->order, result) &&
        gtm_api_parts(c->order.req)->serving)
        run_command(c);
    else
        answer(c, result);
}

/* Takes c, unless its commit is on its way. */
static void finish_call(struct call *c, int rc, const struct gtm_error *err)
{
    if (rc) {
        refuse(c->order.req, rc, err);
        gtm_api_order_drop(&c->order);
    } else if (c->order.dry_run) {
        answer(c, &(struct gtm_store_result){.code = GTM_OK});
    }
}

static void start_run(struct gtm_api_req *req)
{
    struct call *c = call_new(req, "with plan force reason override_rules");
    struct gtm_error err = {0};
    if (!c)
        return;
    const struct gtm_order *put = &c->order.order.put;
    struct gtm_plans *plans = GTM_MODULE(gtm_api_parts(req), plans);
    char subject[GTM_ORDER_KEY_BYTES];
    struct gtm_plan_start start = {.plan = gtm_api_path(req, "plan"),
                                   .with = gtm_json_get(c->order.body, "with"),
                                   .level = POLICY_PLAN_FOR_REAL,
                                   .rules = put->rules,
                                   .by = put->owner,
                                   .role = c->order.order.role,
                                   .reason = put->reason,
                                   .plan_hash = gtm_json_str(c->order.body, "plan", NULL),
                                   .force = gtm_json_bool(c->order.body, "force", false)};
    int rc = start.force && !put->reason[0]
                 ? gtm_error_set(&err, GTM_EINVAL, "to force a plan needs a reason")
                 : GTM_OK;
    if (!rc && c->order.asked[0] && !c->order.dry_run) /* a refused run records no consent */
        rc = gtm_plans_run(plans, &start, NULL, NULL, NULL, &err);
    snprintf(subject, sizeof(subject), GTM_PLAN_SUBJECT "%.64s", start.plan);
    if (!rc && !c->order.dry_run &&
        !gtm_api_consent(&c->order, "plan run", subject, &start.guards)) {
        gtm_api_order_drop(&c->order);
        return;
    }
    start.guards_count = start.guards != NULL;
    if (!rc)
        rc = gtm_plans_run(plans, &start, &c->order.item, c->order.dry_run ? NULL : on_committed, c,
                           &err);
    if (c->order.item && c->order.dry_run && (!rc || rc == GTM_EBLOCKED)) {
        gtm_json_add_str(c->order.item, "refused", rc ? err.text : NULL);
        rc = GTM_OK;
    }
    finish_call(c, rc, &err);
}

void gtm_api_post_plan_run(struct gtm_api_req *req)
{
    char subject[GTM_ORDER_KEY_BYTES], id[GTM_OPERATION_ID_BYTES];
    snprintf(subject, sizeof(subject), GTM_PLAN_SUBJECT "%.64s", gtm_api_path(req, "plan"));
    if (gtm_journal_running(gtm_api_parts(req)->store, subject, id))
        gtm_api_catch_up(req, start_run);
    else
        start_run(req);
}

static void run_command(struct call *c)
{
    struct gtm_error err = {0};
    gtm_api_order_set_item(&c->order, NULL);
    int rc = gtm_plans_command(GTM_MODULE(gtm_api_parts(c->order.req), plans), &c->cmd,
                               &c->order.item, c->order.dry_run ? NULL : on_committed, c, &err);
    finish_call(c, rc, &err);
}

static void begin_command(struct gtm_api_req *req, const char *id, enum gtm_plan_verb verb,
                          const char *allowed)
{
    struct call *c = call_new(req, allowed);
    if (!c)
        return;
    snprintf(c->id, sizeof(c->id), "%s", id);
    c->cmd = (struct gtm_plan_command){.verb = verb,
                                       .id = c->id,
                                       .step = gtm_json_str(c->order.body, "step", NULL),
                                       .plan_hash = gtm_json_str(c->order.body, "plan", NULL),
                                       .by = c->order.order.put.owner,
                                       .role = c->order.order.role,
                                       .reason = c->order.order.put.reason};
    if (verb != GTM_PLAN_SKIP || (c->cmd.step && (c->cmd.reason[0] || c->order.dry_run)))
        run_command(c);
    else
        gtm_api_order_refuse(&c->order, 400, "badrequest",
                             "to skip a step needs its name and a reason");
}

void gtm_api_plan_resume_or_abort(struct gtm_api_req *req, const struct gtm_operation *op,
                                  bool aborts)
{
    begin_command(req, op->id, aborts ? GTM_PLAN_ABORT : GTM_PLAN_RESUME, "reason");
}

/* The path has the id of a run, or the name of a plan that runs. */
static void command_on_run(struct gtm_api_req *req, enum gtm_plan_verb verb, const char *allowed)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_plans *plans = GTM_MODULE(d, plans);
    const char *name = gtm_api_path(req, "run");
    struct gtm_json *items = plans ? gtm_plans_list(plans, name) : NULL;
    const char *id =
        gtm_json_first(items) ? gtm_json_str(gtm_json_first(items), "running", "") : name;
    if (id[0] && strlen(id) < GTM_OPERATION_ID_BYTES)
        begin_command(req, id, verb, allowed);
    else
        gtm_api_problem(req, 404, "notfound", "no plan '%.100s' runs: gtmctl plan list", name);
    gtm_json_free(items);
}

static void approve_step(struct gtm_api_req *req)
{
    command_on_run(req, GTM_PLAN_APPROVE, "step plan reason");
}

static void skip_step(struct gtm_api_req *req)
{
    command_on_run(req, GTM_PLAN_SKIP, "step reason");
}

void gtm_api_post_plan_approve(struct gtm_api_req *req)
{
    gtm_api_catch_up(req, approve_step);
}

void gtm_api_post_plan_skip(struct gtm_api_req *req)
{
    gtm_api_catch_up(req, skip_step);
}
