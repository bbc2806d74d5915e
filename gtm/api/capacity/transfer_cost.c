/* SPDX-License-Identifier: Apache-2.0
 *
 * For /explain: what it costs that a client is sent beyond its first region.
 */
#include "gtm/api/handlers.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define LISTED_MAX 8

/* The price of the first fleet of that pool that runs in the region. */
static struct gtm_price price_at(const struct gtm_api_parts *d, const struct gtm_json *endpoint)
{
    const struct gtm_intent *intent = d->now->intent;
    int pool = gtm_intent_pool(intent, gtm_json_str(endpoint, "pool", ""));
    int region = gtm_intent_region(intent, gtm_json_str(endpoint, "region", ""));
    struct gtm_fleet_reading reading;
    for (size_t f = 0; region >= 0 && f < intent->fleets_count; f++)
        if ((int)intent->fleets[f].pool == pool &&
            gtm_fleets_read(GTM_MODULE(d, fleets), f, (size_t)region, &reading))
            return gtm_costs_price(GTM_MODULE(d, costs), f, (size_t)region);
    return (struct gtm_price){.transfer = -1};
}

static bool is_listed(const struct gtm_json *list, const char *region)
{
    EACH_ITEM(one, list)
        if (gtm_json_is(one, "to", region))
            return true;
    return false;
}

static void add_transfer_price(const struct gtm_api_parts *d, struct gtm_json *list,
                               const char *first, const struct gtm_json *endpoint)
{
    const char *region = gtm_json_str(endpoint, "region", first);
    char text[400];
    if (strcmp(region, first) == 0 || gtm_json_count(list) >= LISTED_MAX || is_listed(list, region))
        return;
    struct gtm_price price = price_at(d, endpoint);
    if (price.transfer < 0)
        return;
    double per_million = round(price.transfer / 3600 * 1e6 * 1e6) / 1e6;
    struct gtm_json *one = gtm_json_append_object(list);
    snprintf(text, sizeof(text),
             "served in %s instead of %s, transfer costs %g %.20s for a million requests", region,
             first, per_million, price.currency);
    gtm_json_add_str(one, "from", first);
    gtm_json_add_str(one, "to", region);
    gtm_json_add_num(one, "per_million_requests", per_million);
    gtm_json_add_str(one, "currency", price.currency);
    gtm_json_add_str(one, "text", text);
}

void gtm_api_add_transfer(const struct gtm_api_parts *d, struct gtm_json *explained)
{
    const char *first = gtm_json_as_str(gtm_json_pointer(explained, "/preferences/0/regions/0"));
    /* Behind a route to another policy the first region is not in that list. */
    if (!first || gtm_json_pointer(explained, "/preferences/0/route_policy"))
        return;
    struct gtm_json *list = gtm_json_array();
    EACH_ITEM(option, gtm_json_get(explained, "options"))
        EACH_ITEM(e, gtm_json_get(option, "endpoints"))
            add_transfer_price(d, list, first, e);
    if (gtm_json_count(list) > 0)
        gtm_json_add(explained, "transfer", list);
    else
        gtm_json_free(list);
}
