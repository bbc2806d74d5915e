/* SPDX-License-Identifier: Apache-2.0
 *
 * The limits of gtm/model/totals.h. Each error is at the object with which a limit is passed.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/alert.h"
#include "gtm/model/database.h"
#include "gtm/model/fleet.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/totals.h"

#include <string.h>

static void check_members(struct gtm_parse *p, const struct gtm_group *group)
{
    if (gtm_group_has_agents(group) && group->members_count > GTM_AGENT_MEMBERS_MAX)
        gtm_parse_late_error_at(p, group->pos,
                                "group '%s' has %zu members; at most %d are allowed: remove some",
                                group->name, group->members_count, GTM_AGENT_MEMBERS_MAX);
}

static size_t count_sites(const struct gtm_intent *intent, const struct gtm_fleet *fleet)
{
    const struct gtm_pool *pool = &intent->pools[fleet->pool];
    bool has_endpoint[GTM_REGIONS_MAX] = {0};
    size_t count = 0;
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        count += !has_endpoint[pool->endpoints[e].region];
        has_endpoint[pool->endpoints[e].region] = true;
    }
    if (!fleet->regions_count)
        return count;
    count = 0;
    for (size_t r = 0; r < fleet->regions_count; r++)
        count += has_endpoint[fleet->regions[r]];
    return count;
}

static void check_sites(struct gtm_parse *p, const struct gtm_intent *intent)
{
    size_t count = 0;
    for (size_t i = 0; i < intent->fleets_count && count <= GTM_FLEET_SITES_MAX; i++) {
        const struct gtm_fleet *fleet = &intent->fleets[i];
        count += count_sites(intent, fleet);
        if (count > GTM_FLEET_SITES_MAX)
            gtm_parse_late_error_at(p, fleet->pos,
                                    "with '%s' the scaling targets run in %zu sites; at most %d "
                                    "are allowed: give some fewer regions",
                                    fleet->name, count, GTM_FLEET_SITES_MAX);
    }
}

static void check_receivers(struct gtm_parse *p, const struct gtm_intent *intent)
{
    struct gtm_map *ids = gtm_map_new();
    p->nomem |= !ids;
    for (size_t r = 0; r < intent->alerts_count && !p->nomem; r++) {
        const struct gtm_alert_route *route = &intent->alerts[r];
        for (size_t i = 0; i < route->to_count; i++)
            p->nomem |= gtm_map_put(ids, route->to[i].id, ids, NULL) != GTM_OK;
        if (gtm_map_count(ids) <= GTM_RECEIVERS_MAX)
            continue;
        gtm_parse_late_error_at(p, route->pos,
                                "with this route there are %zu receivers; at most %d are allowed: "
                                "let an Alertmanager route to so many",
                                gtm_map_count(ids), GTM_RECEIVERS_MAX);
        break;
    }
    gtm_map_free(ids, NULL);
}

/* Otherwise the runbook would be refused only when it is needed. */
static void check_plan_sizes(struct gtm_parse *p, const struct gtm_intent *intent,
                             const struct gtm_yaml_node *root)
{
    const struct gtm_yaml_node *plans = gtm_yaml_get(root, "plans");
    const struct gtm_json *plan = gtm_json_first(gtm_intent_section(intent, "plans"));
    for (const struct gtm_yaml_node *node = plans ? plans->first : NULL; node && plan;
         node = node->next, plan = gtm_json_next(plan)) {
        char *text = gtm_json_print(plan, false);
        if (text && strlen(text) > GTM_PLAN_BYTES_MAX)
            gtm_parse_late_error_at(
                p, gtm_place_of(node), "plan '%s' has %zu bytes; at most %u are allowed: split it",
                gtm_json_str(plan, "name", ""), strlen(text), GTM_PLAN_BYTES_MAX);
        gtm_free(text);
    }
}

void gtm_check_totals(struct gtm_parse *p, const struct gtm_intent *intent,
                      const struct gtm_yaml_node *root)
{
    for (size_t i = 0; i < intent->groups_count; i++)
        check_members(p, &intent->groups[i]);
    check_sites(p, intent);
    check_receivers(p, intent);
    check_plan_sizes(p, intent, root);
}
