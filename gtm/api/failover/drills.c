/* SPDX-License-Identifier: Apache-2.0
 *
 * /drills and /calendars: which drills there are and when they run, and the commands that start and
 * abort one. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/drills.h"

#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/operations/catch_up.h"
#include "gtm/api/orders.h"
#include "gtm/failover/drills/drills.h"

#include <string.h>

#define CALENDAR_DAYS     35
#define CALENDAR_DAYS_MAX 366
#define DURATION_MAX_S    86400
#define RUNS              5
#define RUNS_MAX          30
#define ABORT_EFFECT      "the drill ends, and undoes all that it has changed"
#define GIVE_UP_EFFECT    "it stops waiting for its way back; its report says what is left"

/* Returns NULL after answering with an error. */
static struct gtm_drills *drills_of(struct gtm_api_req *req)
{
    struct gtm_drills *drills = GTM_MODULE(gtm_api_parts(req), drills);
    if (!drills)
        gtm_api_problem(req, 503, "unavailable", "this node has no drills now: ask another");
    return drills;
}

/* The same, and it answers 404 if the path's drill is unknown. */
static struct gtm_drills *drills_with_name(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "drill");
    struct gtm_drill drill;
    if (gtm_drill_find(gtm_api_parts(req)->now->intent, name, &drill))
        return drills_of(req);
    gtm_api_problem(req, 404, "notfound", "there is no drill '%.100s': gtmctl drill list", name);
    return NULL;
}

/* --- reading --- */

void gtm_api_get_drills(struct gtm_api_req *req)
{
    struct gtm_drills *drills = drills_of(req);
    uint64_t runs = 0;
    if (drills && gtm_api_query_u64(req, "runs", RUNS, 1, RUNS_MAX, &runs))
        gtm_api_list(req, "DrillList", gtm_drills_list(drills, runs));
}

static void answer_drill(struct gtm_api_req *req, bool only_runs)
{
    struct gtm_drills *drills = drills_with_name(req);
    if (!drills)
        return;
    struct gtm_json *item = gtm_drills_get(drills, gtm_api_path(req, "drill"));
    if (only_runs)
        gtm_api_list(req, "DrillRunList", gtm_json_copy(gtm_json_get(item, "runs")));
    else
        gtm_api_item(req, 200, "Drill", gtm_json_copy(item));
    gtm_json_free(item);
}

void gtm_api_get_drill(struct gtm_api_req *req)
{
    answer_drill(req, false);
}

void gtm_api_get_drill_reports(struct gtm_api_req *req)
{
    answer_drill(req, true);
}

void gtm_api_get_calendars(struct gtm_api_req *req)
{
    uint64_t days = 0;
    struct gtm_drills *drills = drills_of(req);
    if (drills && gtm_api_query_u64(req, "days", CALENDAR_DAYS, 1, CALENDAR_DAYS_MAX, &days))
        gtm_api_list(req, "DrillSlotList", gtm_drills_calendar(drills, (unsigned)days));
}

struct gtm_json *gtm_api_drill_running(const struct gtm_api_parts *d, const char *id)
{
    struct gtm_drills *drills = GTM_MODULE(d, drills);
    struct gtm_json *record = drills ? gtm_drills_running(drills) : NULL;
    if (!id || gtm_json_is(record, "id", id))
        return record;
    gtm_json_free(record);
    return NULL;
}

bool gtm_api_is_drill(const struct gtm_operation *op)
{
    return strcmp(op->kind, GTM_DRILL_KIND) == 0;
}

static const char *abort_effect(const struct gtm_operation *op)
{
    return op->state == GTM_OPERATION_PARKED ? GIVE_UP_EFFECT : ABORT_EFFECT;
}

void gtm_api_drill_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                           struct gtm_json *item, struct gtm_json *ways_out)
{
    struct gtm_json *record = gtm_api_drill_running(d, op->id);
    gtm_json_add_text(item, "waits_for", gtm_json_str(record, "waits", NULL));
    if (op->state == GTM_OPERATION_PARKED)
        gtm_api_add_way_out(ways_out, "abort", abort_effect(op));
    gtm_json_free(record);
}

/* --- commands --- */

struct call {
    struct gtm_api_order order;
    struct gtm_drill_command cmd;
    struct gtm_operation op; /* the run to abort; of a new run, only the id is set */
    bool unsure;             /* op was found in a copy of the store that may lag */
};

/* Returns what is wrong with the body, or NULL. An empty name is more likely a script's unset
 * variable than "whichever". */
static const char *body_error(const struct call *c)
{
    const struct gtm_json *duration = gtm_json_get(c->order.body, "duration_s");
    double seconds = gtm_json_as_num(duration, 0);
    if (gtm_json_get(c->order.body, "drill") && !gtm_json_str(c->order.body, "drill", "")[0])
        return "drill must be the name of a drill, or the id of a run";
    if (gtm_json_get(c->order.body, "region") && !gtm_json_str(c->order.body, "region", "")[0])
        return "region must be the name of a region";
    if (duration && (seconds < 1 || seconds > DURATION_MAX_S))
        return "duration_s must be a number from 1 to 86400";
    return strlen(c->order.order.put.reason) < GTM_OPERATION_TEXT_BYTES
               ? NULL
               : "reason must be a text of at most 319 bytes";
}

/* Returns NULL after answering with an error. */
static struct call *call_new(struct gtm_api_req *req, const char *allowed)
{
    struct call *c = gtm_api_order_embedded(req, allowed, sizeof(*c));
    if (!c)
        return NULL;
    if (body_error(c)) {
        gtm_api_order_refuse(&c->order, 400, "badrequest", "%s", body_error(c));
        return NULL;
    }
    const struct gtm_order *put = &c->order.order.put;
    c->cmd = (struct gtm_drill_command){
        .region = gtm_json_str(c->order.body, "region", NULL),
        .by = put->owner,
        .role = c->order.order.role,
        .reason = put->reason[0] ? put->reason : NULL,
        .duration_ms = (uint64_t)(gtm_json_num(c->order.body, "duration_s", 0) * 1000)};
    return c;
}

/* Takes c. */
static void refuse(struct call *c, int rc, const struct gtm_error *err)
{
    const char *text = err->text[0] ? err->text : gtm_err_text(rc);
    if (rc == GTM_ENOTFOUND)
        gtm_api_order_refuse(&c->order, 404, "notfound", "%s", text);
    else if (rc == GTM_EINVAL)
        gtm_api_order_refuse(&c->order, 400, "badrequest", "%s", text);
    else if (rc == GTM_ESTATE)
        gtm_api_order_refuse(&c->order, 409, "blocked", "%s", text);
    else
        gtm_api_order_refuse(&c->order, 503, "unavailable", "%s", text);
}

/* Takes c, which has its item. */
static void answer(struct call *c, int code, const char *kind)
{
    if (code == GTM_ECONFLICT)
        gtm_api_order_refuse(&c->order, 409, "conflict",
                             "nothing was changed: others came first; see gtmctl drill list");
    else if (code)
        gtm_api_order_refuse(
            &c->order, 503, "unavailable",
            "the change is not confirmed, but may have been stored (%s): see gtmctl "
            "drill list. A drill's override expires by itself if it cannot be renewed",
            gtm_err_text(code));
    else
        gtm_api_order_reply(&c->order, c->order.dry_run ? 200 : 202, kind);
}

/* The leader may write the drill's state at the same moment, as it does first after a start. */
static void on_begun(void *arg, const struct gtm_store_result *result)
{
    struct call *c = arg;
    struct gtm_drills *drills = GTM_MODULE(gtm_api_parts(c->order.req), drills);
    if (gtm_api_order_retries(&c->order, result) && drills) {
        struct gtm_error err = {0};
        int rc = gtm_drills_run(drills, &c->cmd, c->op.id, on_begun, c, &err);
        if (rc)
            refuse(c, rc, &err);
        return;
    }
    struct gtm_json *item = gtm_api_order_set_item(&c->order, gtm_json_object());
    gtm_json_add_str(item, "operation", c->op.id);
    gtm_json_add_str(item, "drill", c->cmd.drill);
    answer(c, result->code, "DrillStart");
}

static void start_run(struct gtm_api_req *req)
{
    struct gtm_drills *drills = drills_with_name(req);
    struct call *c = drills ? call_new(req, "region duration_s reason") : NULL;
    struct gtm_error err = {0};
    if (!c)
        return;
    bool dry_run = c->order.dry_run;
    c->cmd.drill = gtm_api_path(req, "drill");
    int rc = dry_run ? gtm_drills_precheck(drills, &c->cmd, &c->order.item, &err)
                     : gtm_drills_run(drills, &c->cmd, c->op.id, on_begun, c, &err);
    if (rc)
        refuse(c, rc, &err);
    else if (dry_run)
        answer(c, GTM_OK, "DrillReport");
}

void gtm_api_post_drill_run(struct gtm_api_req *req)
{
    char id[GTM_OPERATION_ID_BYTES];
    const char *query = gtm_api_query(req, "dryRun");
    bool dry_run = query && strcmp(query, "true") == 0;
    if (!dry_run && gtm_journal_running(gtm_api_parts(req)->store, GTM_DRILL_SUBJECT, id))
        gtm_api_catch_up(req, start_run);
    else
        start_run(req);
}

static void answer_abort(struct call *c, int code)
{
    struct gtm_json *item = gtm_api_order_set_item(&c->order, gtm_json_object());
    gtm_json_add_str(item, "operation", c->op.id);
    gtm_json_add_str(item, "subject", c->op.subject);
    gtm_json_add_str(item, "drill", c->op.to);
    gtm_json_add_str(item, "step", gtm_operation_step(&c->op));
    gtm_json_add_bool(item, "parked", c->op.state == GTM_OPERATION_PARKED);
    gtm_json_add_str(item, "verb", "abort");
    gtm_json_add_bool(item, "dry_run", c->order.dry_run);
    gtm_json_add_str(item, "cost", abort_effect(&c->op));
    answer(c, code, "OperationChange");
}

static void abort_run(struct call *c);
static void abort_caught_up(struct gtm_api_req *req);

/* Takes c, and handles its request again when this node's copy of the store has caught up. */
static void retry_caught_up(struct call *c)
{
    struct gtm_api_req *req = c->order.req;
    gtm_api_order_drop(&c->order);
    gtm_api_catch_up(req, abort_caught_up);
}

/* After a conflict the run may have ended; the operator then means the one that followed. */
static void on_aborted(void *arg, const struct gtm_store_result *result)
{
    struct call *c = arg;
    if (result->code == GTM_ECONFLICT && c->unsure)
        retry_caught_up(c);
    else if (gtm_api_order_retries(&c->order, result))
        abort_run(c);
    else
        answer_abort(c, result->code);
}

/* Takes c, which has its operation. */
static void abort_run(struct call *c)
{
    struct gtm_drills *drills = drills_of(c->order.req);
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    c->cmd.drill = c->op.id;
    if (!drills) {
        gtm_api_order_drop(&c->order);
    } else if (c->order.dry_run) {
        answer_abort(c, GTM_OK);
    } else {
        int rc = gtm_drills_abort(drills, &c->cmd, id, on_aborted, c, &err);
        if (rc)
            refuse(c, rc, &err);
    }
}

void gtm_api_drill_abort(struct gtm_api_req *req, const struct gtm_operation *op)
{
    struct call *c = call_new(req, "reason");
    if (!c)
        return;
    gtm_operation_copy(&c->op, op);
    abort_run(c);
}

/* Finds the run that is meant: the one that runs, if it has that name or id. name may be NULL. */
static int find_run(const struct gtm_store *store, const char *name, struct gtm_operation *op,
                    struct gtm_error *err)
{
    char id[GTM_OPERATION_ID_BYTES];
    int64_t revision;
    int rc =
        gtm_journal_running(store, GTM_DRILL_SUBJECT, id)
            ? gtm_journal_get(store, id, op, &revision, err)
            : gtm_error_set(
                  err, GTM_ESTATE,
                  "no drill is running. To see what else keeps users away: gtmctl override list");
    if (!rc && name && strcmp(name, op->id) != 0 && strcmp(name, op->to) != 0)
        rc = gtm_error_set(err, GTM_ESTATE,
                           "'%.64s' does not run, but drill %s does. To end it: gtmctl drill abort",
                           name, op->to);
    return rc;
}

/* An abort that finds its run does not wait for etcd, so that users come home also without it. */
static void abort_running(struct gtm_api_req *req, bool caught_up)
{
    struct call *c = call_new(req, "drill reason");
    struct gtm_error err = {0};
    if (!c)
        return;
    int rc = find_run(gtm_api_parts(req)->store, gtm_json_str(c->order.body, "drill", NULL), &c->op,
                      &err);
    c->unsure = !caught_up;
    if (!rc)
        abort_run(c);
    else if (caught_up)
        refuse(c, rc, &err);
    else
        retry_caught_up(c);
}

static void abort_caught_up(struct gtm_api_req *req)
{
    abort_running(req, true);
}

void gtm_api_post_drills_abort(struct gtm_api_req *req)
{
    abort_running(req, false);
}
