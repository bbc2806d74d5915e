/* SPDX-License-Identifier: Apache-2.0
 *
 * /costs and /fleets/{fleet}/mix: what scaling targets cost, and their mixes of instance types.
 */
#include "gtm/api/handlers.h"
#include "gtm/model/intent_later.h"

void gtm_api_get_costs(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (!gtm_api_has_module(req, GTM_MODULE(d, costs)))
        return;
    struct gtm_json *items = gtm_json_array();
    for (size_t i = 0; i < d->now->intent->fleets_count; i++)
        gtm_json_append(items, gtm_costs_json(GTM_MODULE(d, costs), i, false));
    gtm_api_list(req, "FleetCostList", items);
}

void gtm_api_get_fleet_mix(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    int fleet = gtm_api_find(req, GTM_REF_FLEET, gtm_api_path(req, "fleet"));
    if (fleet >= 0 && gtm_api_has_module(req, GTM_MODULE(d, costs)))
        gtm_api_item(req, 200, "FleetCost",
                     gtm_costs_json(GTM_MODULE(d, costs), (size_t)fleet, true));
}
