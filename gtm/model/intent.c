/* SPDX-License-Identifier: Apache-2.0
 *
 * References to an intent, and looking things up in it. See intent.h.
 */
#include "gtm/model/intent.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/model/intent_later.h"

#include <string.h>

const char *const gtm_rule_kind_words[GTM_RULE_KIND_COUNT] = {
    "answers_left", "regions_out",   "capacity_left",  "gate",         "cooldown",
    "assertion",    "groups_moving", "auto_failovers", "store_steady", "plan_green",
};
const char *const gtm_switch_words[2] = {"off", "on"};
const char *const gtm_rule_when_words[3] = {"always", "planned", "unapproved"};

bool gtm_monitor_active(const struct gtm_monitor *monitor)
{
    return monitor->kind < GTM_MONITOR_KIND_COUNT && !monitor->waits &&
           (monitor->kind != GTM_MONITOR_PROMETHEUS || monitor->prometheus);
}

bool gtm_group_has_agents(const struct gtm_group *group)
{
    return group->driver != GTM_DRIVER_KV;
}

/* --- references --- */

struct gtm_intent *gtm_intent_ref(const struct gtm_intent *intent)
{
    struct gtm_intent *counted = (struct gtm_intent *)(uintptr_t)intent;
    __atomic_add_fetch(&counted->refs, 1, __ATOMIC_RELAXED);
    return counted;
}

void gtm_intent_unref(struct gtm_intent *intent)
{
    if (!intent || __atomic_sub_fetch(&intent->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    intent->fini(intent);
    gtm_free(intent);
}

/* --- names --- */

int gtm_intent_find(const struct gtm_intent *intent, enum gtm_ref_kind kind, const char *name)
{
    const struct gtm_map *map = intent->later->names[kind];
    return map ? (int)(uintptr_t)gtm_map_get(map, name) - 1 : -1;
}

int gtm_intent_region(const struct gtm_intent *intent, const char *name)
{
    return gtm_intent_find(intent, GTM_REF_REGION, name);
}

int gtm_intent_pool(const struct gtm_intent *intent, const char *name)
{
    return gtm_intent_find(intent, GTM_REF_POOL, name);
}

int gtm_intent_policy(const struct gtm_intent *intent, const char *name)
{
    return gtm_intent_find(intent, GTM_REF_POLICY, name);
}

int gtm_intent_zone(const struct gtm_intent *intent, const char *name)
{
    return gtm_intent_find(intent, GTM_REF_ZONE, name);
}

int gtm_intent_group(const struct gtm_intent *intent, const char *name)
{
    return gtm_intent_find(intent, GTM_REF_GROUP, name);
}

int gtm_group_member(const struct gtm_group *group, const char *name)
{
    for (size_t i = 0; i < group->members_count; i++) {
        if (strcmp(group->members[i].name, name) == 0)
            return (int)i;
    }
    return -1;
}

static int find_endpoint(const struct gtm_pool *pool, const char *name)
{
    size_t low = 0, high = pool->endpoints_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = strcmp(pool->endpoints[pool->by_name[middle]].name, name);
        if (order == 0)
            return (int)pool->by_name[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return -1;
}

int gtm_pool_endpoint(const struct gtm_pool *pool, const char *name)
{
    if (pool->by_name)
        return find_endpoint(pool, name);
    for (size_t i = 0; i < pool->endpoints_count; i++) {
        const char *other = pool->endpoints[i].name;
        if (other && strcmp(other, name) == 0)
            return (int)i;
    }
    return -1;
}

int gtm_pool_endpoint_near(const struct gtm_pool *pool, const char *name, size_t guess)
{
    if (guess < pool->endpoints_count && !strcmp(pool->endpoints[guess].name, name))
        return (int)guess;
    return gtm_pool_endpoint(pool, name);
}

size_t gtm_pool_checks(const struct gtm_intent *intent, const struct gtm_pool *pool)
{
    size_t addresses = 0, monitors = 0;
    for (size_t i = 0; i < pool->endpoints_count; i++)
        addresses += (size_t)pool->endpoints[i].has_v4 + pool->endpoints[i].has_v6;
    for (size_t i = 0; i < pool->monitors_count; i++)
        monitors += pool->monitors[i] < intent->monitors_count &&
                    gtm_monitor_active(&intent->monitors[pool->monitors[i]]);
    return addresses * monitors;
}

const struct gtm_json *gtm_intent_section(const struct gtm_intent *intent, const char *key)
{
    return gtm_json_get(intent->later->kept, key);
}

unsigned *gtm_intent_name_ttls(const struct gtm_intent *intent)
{
    unsigned *ttls_s = gtm_calloc(intent->policies_count + 1, sizeof(*ttls_s));
    for (size_t z = 0; ttls_s && z < intent->zones_count; z++) {
        for (size_t n = 0; n < intent->zones[z].names_count; n++) {
            const struct gtm_dynamic_name *name = &intent->zones[z].names[n];
            if (name->has_policy)
                ttls_s[name->policy] = (unsigned)gtm_max(
                    ttls_s[name->policy],
                    name->has_ttl ? name->ttl_s : intent->policies[name->policy].ttl_s);
        }
    }
    return ttls_s;
}
