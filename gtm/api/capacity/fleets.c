/* SPDX-License-Identifier: Apache-2.0
 *
 * /fleets: scaling targets, their minimum replicas with the reasons, and the commands start, pause,
 * stop and scale. See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "gtm/model/intent_later.h"
#include "policies/capacity/minimums.h"

/* Returns the index of the path's fleet, or -1 after answering 404. */
static int find_fleet(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "fleet");
    int fleet = gtm_intent_find(gtm_api_parts(req)->now->intent, GTM_REF_FLEET, name);
    if (fleet < 0)
        gtm_api_problem(req, 404, "notfound",
                        "there is no scaling target '%.100s': gtmctl fleet list", name);
    return fleet;
}

void gtm_api_get_fleets(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_json *items = gtm_json_array();
    for (size_t f = 0; f < d->now->intent->fleets_count; f++)
        gtm_json_append(items, gtm_fleets_json(GTM_MODULE(d, fleets), f, false));
    gtm_api_list(req, "FleetList", items);
}

void gtm_api_get_fleet(struct gtm_api_req *req)
{
    int fleet = find_fleet(req);
    if (fleet >= 0)
        gtm_api_item(req, 200, "Fleet",
                     gtm_fleets_json(GTM_MODULE(gtm_api_parts(req), fleets), (size_t)fleet, true));
}

void gtm_api_get_fleet_schedule(struct gtm_api_req *req)
{
    int fleet = find_fleet(req);
    if (fleet >= 0)
        gtm_api_list(
            req, "FleetSchedule",
            gtm_fleets_schedule_json(GTM_MODULE(gtm_api_parts(req), fleets), (size_t)fleet));
}

static void on_command_done(void *arg, int code, const char *text)
{
    struct gtm_api_order *order = arg;
    if (code == GTM_OK) {
        struct gtm_json *item = gtm_json_object();
        gtm_json_add_str(item, "fleet", gtm_api_path(order->req, "fleet"));
        gtm_json_add_bool(item, "dry_run", order->dry_run);
        gtm_json_add_str(item, "means", text);
        gtm_api_item(order->req, order->dry_run ? 200 : 202, "FleetChange", item);
    } else if (code == GTM_EBLOCKED || code == GTM_ECONFLICT) {
        gtm_api_problem(order->req, 409, code == GTM_EBLOCKED ? "blocked" : "conflict", "%s", text);
    } else if (code == GTM_ENOTFOUND) {
        gtm_api_problem(order->req, 404, "notfound", "%s", text);
    } else {
        gtm_api_problem(order->req, 503, "unavailable", "%s", text);
    }
    gtm_api_order_drop(order);
}

/* NULL, or what is wrong with the body. */
static const char *read_scale(const struct gtm_intent *intent, const struct gtm_json *body,
                              struct gtm_fleet_command *cmd)
{
    const struct gtm_json *min = gtm_json_get(body, "min"), *region = gtm_json_get(body, "region");
    bool max = gtm_json_bool(body, "max", false), clear = gtm_json_bool(body, "clear", false);
    cmd->min = gtm_json_as_i64(min, -1);
    cmd->region = region ? gtm_intent_region(intent, gtm_json_str(body, "region", "")) : -1;
    if ((min != NULL) + max + clear != 1)
        return "give one of min, max: true and clear: true";
    if (min && (cmd->min < 0 || cmd->min > POLICY_REPLICAS_MAX))
        return "min must be a whole number from 0 to 1000000";
    if (region && cmd->region < 0)
        return "region must be the name of a region: gtmctl region list";
    if (clear == (cmd->until_ms != 0))
        return clear ? "clear has no until" : "until is needed: an emergency has an end";
    return NULL;
}

static void handle_command(struct gtm_api_req *req, enum gtm_fleet_verb verb)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool scales = verb == GTM_FLEET_SCALE;
    int fleet = find_fleet(req);
    struct gtm_api_order *order =
        fleet < 0 ? NULL
                  : gtm_api_order_new(req, scales ? "min max clear region until reason" : "reason");
    if (!order)
        return;
    struct gtm_fleet_command cmd = {.verb = verb,
                                    .fleet = (size_t)fleet,
                                    .dry_run = order->dry_run,
                                    .who = order->order.put.owner,
                                    .role = order->order.role,
                                    .reason = order->order.put.reason,
                                    .region = -1,
                                    .until_ms = order->order.put.until_ms};
    const char *error = scales ? read_scale(d->now->intent, order->body, &cmd) : NULL;
    if (error)
        gtm_api_order_refuse(order, 400, "badrequest", "%s", error);
    else
        gtm_fleets_run_command(GTM_MODULE(d, fleets), &cmd, on_command_done, order);
}

void gtm_api_post_fleet_start(struct gtm_api_req *req)
{
    handle_command(req, GTM_FLEET_START);
}

void gtm_api_post_fleet_pause(struct gtm_api_req *req)
{
    handle_command(req, GTM_FLEET_PAUSE);
}

void gtm_api_post_fleet_stop(struct gtm_api_req *req)
{
    handle_command(req, GTM_FLEET_STOP);
}

void gtm_api_post_fleet_scale(struct gtm_api_req *req)
{
    handle_command(req, GTM_FLEET_SCALE);
}
