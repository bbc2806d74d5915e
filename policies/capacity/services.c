/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds which pools share users, and their sites. cohorts.c finds the users. See services.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/fleet.h"
#include "gtm/model/intent_later.h"
#include "policies/capacity/services_int.h"
#include "policies/policy_int.h"

#include <math.h>
#include <string.h>

/* --- pools that belong together --- */

/* A forest over the pools: -1 = no name leads there, else towards the first pool of its service. */
struct pool_forest {
    int32_t *parent;
    int32_t root; /* of the policy that is followed; -1 = none yet */
};

static int32_t root_of(int32_t *parent, int32_t pool)
{
    while (parent[pool] != pool)
        pool = parent[pool] = parent[parent[pool]];
    return pool;
}

static void join_pool(void *ctx, unsigned pool)
{
    struct pool_forest *j = ctx;
    if (j->parent[pool] < 0)
        j->parent[pool] = (int32_t)pool;
    int32_t own = root_of(j->parent, (int32_t)pool), other = j->root < 0 ? own : j->root;
    j->root = own < other ? own : other;
    j->parent[own] = j->parent[other] = j->root;
}

/* ret_pool, by policy: one of its pools, or -1 when no name asks for it. */
static void join_all_pools(const struct gtm_intent *intent, int32_t *parent, int32_t *ret_pool)
{
    memset(parent, 0xff, intent->pools_count * sizeof(*parent));
    memset(ret_pool, 0xff, intent->policies_count * sizeof(*ret_pool));
    for (size_t z = 0; z < intent->zones_count; z++) {
        for (size_t n = 0; n < intent->zones[z].names_count; n++) {
            const struct gtm_dynamic_name *name = &intent->zones[z].names[n];
            struct pool_forest j = {parent, -1};
            if (!name->has_policy || ret_pool[name->policy] >= 0)
                continue;
            policy_pools(intent, name->policy, join_pool, &j);
            ret_pool[name->policy] = j.root;
        }
    }
    for (unsigned p = 0; p < intent->policies_count; p++) {
        struct pool_forest j = {parent, -1};
        if (!intent->policies[p].followed.name || ret_pool[p] >= 0)
            continue;
        policy_pools(intent, p, join_pool, &j);
        ret_pool[p] = j.root;
    }
}

static void list_policies(struct policy_services *all, const int32_t *pool_of)
{
    size_t policies = all->intent->policies_count;
    for (size_t p = 0; p < policies; p++)
        if (pool_of[p] >= 0)
            all->policies_at[all->of_pool[pool_of[p]] + 2]++;
    for (size_t s = 0; s < all->count; s++)
        all->policies_at[s + 2] += all->policies_at[s + 1];
    for (size_t p = 0; p < policies; p++)
        if (pool_of[p] >= 0)
            all->policies[all->policies_at[all->of_pool[pool_of[p]] + 1]++] = (uint32_t)p;
}

static int find_services(struct policy_services *all)
{
    const struct gtm_intent *intent = all->intent;
    int32_t *parent = gtm_calloc(intent->pools_count + intent->policies_count + 1, sizeof(*parent));
    if (!parent)
        return GTM_ENOMEM;
    join_all_pools(intent, parent, parent + intent->pools_count);
    for (size_t p = 0; p < intent->pools_count; p++) {
        int32_t root = parent[p] < 0 ? -1 : root_of(parent, (int32_t)p);
        if (root == (int32_t)p)
            all->first_pool[all->count] = (uint32_t)p;
        all->of_pool[p] = root < 0             ? -1
                          : root == (int32_t)p ? (int32_t)all->count++
                                               : all->of_pool[root];
    }
    list_policies(all, parent + intent->pools_count);
    gtm_free(parent);
    return GTM_OK;
}

/* --- sites --- */

/* The margin that follows from `buffer` is for what gtm sizes. Other pools have one only if the
 * file asks for it. */
static double pool_margin(const struct gtm_intent *intent, size_t pool)
{
    if (intent->capacity.margin == 0 ||
        gtm_json_get(gtm_intent_section(intent, "capacity"), "margin"))
        return intent->capacity.margin;
    for (size_t f = 0; f < intent->fleets_count; f++)
        if (intent->fleets[f].pool == pool)
            return intent->capacity.margin;
    return 0;
}

/* Returns how many the pool has; to may be NULL. */
static size_t make_pool_sites(const struct gtm_intent *intent, size_t p, struct policy_site *to)
{
    const struct gtm_pool *pool = &intent->pools[p];
    double mark =
        pool->spill_high < 0 ? POLICY_OVERFLOW_AT : (pool->spill_low + pool->spill_high) / 2;
    double margin = to ? pool_margin(intent, p) : 0;
    struct policy_regionset here;
    size_t count = 0;
    policy__pool_regions(pool, &here);
    for (size_t w = 0; w < sizeof(here.bits) / sizeof(here.bits[0]); w++)
        for (uint64_t left = here.bits[w]; left; left &= left - 1, count++)
            if (to)
                to[count] = (struct policy_site){
                    .pool = (uint32_t)p,
                    .region = (uint16_t)(w * 64 + (size_t)__builtin_ctzll(left)),
                    .demand = -1,
                    .overflow_at = fmin(mark, 1 - margin),
                    .margin = margin};
    return count;
}

/* A region's configured capacity applies to a site only if the region has no other site. */
static void set_region_capacities(struct policy_services *all)
{
    unsigned sites[GTM_REGIONS_MAX] = {0};
    for (size_t i = 0; i < all->sites_count; i++)
        sites[all->sites[i].region]++;
    for (struct policy_site *site = all->sites; site < all->sites + all->sites_count; site++)
        site->region_capacity = sites[site->region] == 1
                                    ? all->intent->regions[site->region].capacity_requests_per_s
                                    : -1;
}

static int find_sites(struct policy_services *all)
{
    const struct gtm_intent *intent = all->intent;
    for (size_t p = 0; p < intent->pools_count; p++)
        if (all->of_pool[p] >= 0)
            all->services[all->of_pool[p]].sites_count += make_pool_sites(intent, p, NULL);
    for (struct policy_service *s = all->services; s < all->services + all->count; s++)
        all->sites_count += s->sites_count = s->sites_count > POLICY_SITES_MAX ? 0 : s->sites_count;
    size_t *filled = gtm_calloc(all->count + 1, sizeof(*filled)), at = 0;
    all->sites = gtm_calloc(all->sites_count + 1, sizeof(*all->sites));
    if (!filled || !all->sites) {
        gtm_free(filled);
        return GTM_ENOMEM;
    }
    for (size_t s = 0; s < all->count; at += all->services[s++].sites_count)
        all->services[s].sites = all->sites + at;
    for (size_t p = 0; p < intent->pools_count; p++) {
        int32_t s = all->of_pool[p];
        if (s >= 0 && all->services[s].sites_count > 0)
            filled[s] += make_pool_sites(intent, p, all->services[s].sites + filled[s]);
    }
    gtm_free(filled);
    set_region_capacities(all);
    return GTM_OK;
}

size_t policy_first_site_from(const struct policy_service *s, size_t pool, size_t region)
{
    size_t low = 0, high = s->sites_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct policy_site *site = &s->sites[middle];
        if (site->pool < pool || (site->pool == pool && site->region < region))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int policy_find_site(const struct policy_services *all, size_t pool, size_t region)
{
    if (pool >= all->intent->pools_count || all->of_pool[pool] < 0)
        return -1;
    const struct policy_service *s = &all->services[all->of_pool[pool]];
    size_t i = policy_first_site_from(s, pool, region);
    return i < s->sites_count && s->sites[i].pool == pool && s->sites[i].region == region ? (int)i
                                                                                          : -1;
}

/* --- what serves --- */

struct tally {
    unsigned endpoints, serving, with_capacity;
    double weight, serving_weight, capacity;
};

/* Endpoints of weight 0 get users only when the pool has no other. */
static bool has_weight(const struct gtm_states *states, const struct gtm_pool *pool, size_t p)
{
    for (size_t e = 0; e < pool->endpoints_count; e++)
        if (pool->endpoints[e].weight > 0 &&
            (!states || gtm_states_serves(states, p, e, GTM_FAMILY_ANY)))
            return true;
    return false;
}

static void apply_tally(struct policy_site *site, const struct tally *t)
{
    double capacity = t->with_capacity == t->serving ? t->capacity
                      : site->region_capacity >= 0
                          ? site->region_capacity * t->serving / t->endpoints
                          : -1;
    site->serves = t->serving > 0;
    site->serving = t->serving;
    site->min_overflow = 0;
    site->weight = t->weight > 0 ? site->full_weight * t->serving_weight / t->weight : 0;
    for (int tier = 0; tier < POLICY_TIERS; tier++)
        site->capacity[tier] = capacity;
}

void policy_service_refresh(const struct gtm_intent *intent, const struct gtm_states *states,
                            struct policy_service *s)
{
    struct tally tallies[GTM_REGIONS_MAX];
    for (size_t first = 0, end = 0; first < s->sites_count; first = end) {
        size_t p = s->sites[first].pool;
        const struct gtm_pool *pool = &intent->pools[p];
        bool weighs = has_weight(states, pool, p);
        for (; end < s->sites_count && s->sites[end].pool == p; end++)
            tallies[s->sites[end].region] = (struct tally){0};
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            const struct gtm_endpoint *endpoint = &pool->endpoints[e];
            struct tally *t = &tallies[endpoint->region];
            t->endpoints++;
            t->weight += endpoint->weight;
            if ((weighs && endpoint->weight == 0) ||
                (states && !gtm_states_serves(states, p, e, GTM_FAMILY_ANY)))
                continue;
            t->serving++;
            t->serving_weight += endpoint->weight;
            t->with_capacity += endpoint->capacity_requests_per_s >= 0;
            t->capacity += endpoint->capacity_requests_per_s;
        }
        for (size_t i = first; i < end; i++)
            apply_tally(&s->sites[i], &tallies[s->sites[i].region]);
    }
}

unsigned policy_turned_away(const struct gtm_intent *intent, const struct gtm_states *states,
                            size_t tier)
{
    const struct policy_env env = {.intent = intent, .states = states, .family = GTM_FAMILY_ANY};
    unsigned away = tier < intent->capacity.shed_count ? gtm_states_away(states, tier) : 0;
    return away > 0 &&
                   policy__target_any(&env, &intent->policies[intent->capacity.shed[tier]].backup,
                                      POLICY_LEVEL_SERVING)
               ? away
               : 0;
}

/* --- creation --- */

static struct policy_services *alloc_services(const struct gtm_intent *intent)
{
    struct policy_services *all = gtm_calloc(1, sizeof(*all));
    size_t pools = intent->pools_count + 2;
    if (!all)
        return NULL;
    all->intent = intent;
    all->services = gtm_calloc(pools, sizeof(*all->services));
    all->first_pool = gtm_calloc(pools, sizeof(*all->first_pool));
    all->of_pool = gtm_calloc(pools, sizeof(*all->of_pool));
    all->policies_at = gtm_calloc(pools, sizeof(*all->policies_at));
    all->policies = gtm_calloc(intent->policies_count + 1, sizeof(*all->policies));
    all->defaults = gtm_calloc(pools, sizeof(*all->defaults));
    if (all->services && all->first_pool && all->of_pool && all->policies_at && all->policies &&
        all->defaults)
        return all;
    policy_services_free(all);
    return NULL;
}

struct policy_services *policy_services_new(const struct gtm_intent *intent)
{
    struct policy_services *all = alloc_services(intent);
    int rc = all ? find_services(all) : GTM_ENOMEM;
    if (!rc)
        rc = find_sites(all);
    for (size_t s = 0; !rc && s < all->count; s++) {
        policy_service_refresh(intent, NULL, &all->services[s]); /* standbys do not serve */
        rc = policy__default_cohorts(all, s);
        if (!rc)
            rc = policy_update_cohorts(all, s, NULL, 0);
        policy_service_refresh(intent, NULL, &all->services[s]);
    }
    if (!rc)
        return all;
    policy_services_free(all);
    return NULL;
}

static bool copy_cohorts(struct policy_service *to, const struct policy_service *from)
{
    size_t bytes = from->cohorts_count * sizeof(*from->cohorts);
    to->cohorts_count = from->cohorts_count;
    to->cohorts = bytes > 0 ? gtm_memdup(from->cohorts, bytes) : NULL;
    return to->cohorts || bytes == 0;
}

struct policy_services *policy_services_copy(const struct policy_services *from)
{
    struct policy_services *all = alloc_services(from->intent);
    size_t pools = from->intent->pools_count + 2;
    if (!all)
        return NULL;
    memcpy(all->first_pool, from->first_pool, pools * sizeof(*all->first_pool));
    memcpy(all->of_pool, from->of_pool, pools * sizeof(*all->of_pool));
    memcpy(all->policies_at, from->policies_at, pools * sizeof(*all->policies_at));
    memcpy(all->policies, from->policies, from->intent->policies_count * sizeof(*all->policies));
    all->count = from->count;
    all->sites_count = from->sites_count;
    all->sites = gtm_memdup(from->sites, (from->sites_count + 1) * sizeof(*all->sites));
    bool ok = all->sites != NULL;
    for (size_t s = 0; ok && s < all->count; s++) {
        all->services[s].sites = all->sites + (from->services[s].sites - from->sites);
        all->services[s].sites_count = from->services[s].sites_count;
        ok = copy_cohorts(&all->services[s], &from->services[s]) &&
             copy_cohorts(&all->defaults[s], &from->defaults[s]);
    }
    if (ok)
        return all;
    policy_services_free(all);
    return NULL;
}

void policy_services_free(struct policy_services *all)
{
    if (!all)
        return;
    for (size_t s = 0; all->services && all->defaults && s < all->count; s++) {
        gtm_free(all->services[s].cohorts);
        gtm_free(all->defaults[s].cohorts);
    }
    gtm_free(all->services);
    gtm_free(all->defaults);
    gtm_free(all->first_pool);
    gtm_free(all->of_pool);
    gtm_free(all->policies_at);
    gtm_free(all->policies);
    gtm_free(all->sites);
    gtm_free(all);
}
