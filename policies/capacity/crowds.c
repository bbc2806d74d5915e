/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes cohorts: the orders in which the users of a service try its sites. A policy is followed
 * down to those that have a pool. One that orders regions gives that order. Any other gives a
 * cohort for each site, whose users are spread by weights when that site is lost. See services.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/capacity/services_int.h"
#include "policies/policy_int.h"

#include <stdlib.h>
#include <string.h>

#define HOME_POLICIES 8 /* policies whose orders are guessed, besides those in capacity.shed */
#define GATHERED_MAX  (16 * POLICY_CROWDS_MAX)

struct gathering {
    const struct policy_services *all;
    struct policy_service *service;
    const struct policy_class *class_; /* NULL: all users, assumed to live where the sites are */
    struct policy_crowd *crowds;
    size_t count, cap;
    bool *active; /* by site: it has users when everything serves; NULL with a class */
    int rc;
};

/* What is handed down from a policy to those it leads to. */
struct branch {
    double share;
    uint8_t tier;
    unsigned depth;
    const struct policy_crowd *then; /* sites after its own; may be NULL */
};

static int by_order(const void *a, const void *b)
{
    const struct policy_crowd *x = a, *y = b;
    for (unsigned i = 0; i < POLICY_REGIONS_MAX; i++)
        if (x->site[i] != y->site[i])
            return x->site[i] - y->site[i];
    if (x->count != y->count)
        return x->count - y->count;
    return x->tier != y->tier ? x->tier - y->tier : x->sheds - y->sheds;
}

static int by_share(const void *a, const void *b)
{
    const struct policy_crowd *x = a, *y = b;
    return x->share < y->share ? 1 : x->share > y->share ? -1 : by_order(a, b);
}

/* Merges equal cohorts, and keeps at most the `most` largest. */
static void merge(struct gathering *g, size_t most)
{
    size_t last = 0;
    if (g->count == 0)
        return;
    qsort(g->crowds, g->count, sizeof(*g->crowds), by_order);
    for (size_t i = 1; i < g->count; i++) {
        if (by_order(&g->crowds[i], &g->crowds[last]) == 0)
            g->crowds[last].share += g->crowds[i].share;
        else
            g->crowds[++last] = g->crowds[i];
    }
    g->count = last + 1;
    if (g->count <= most)
        return;
    qsort(g->crowds, g->count, sizeof(*g->crowds), by_share);
    g->count = most;
}

static void append(struct policy_crowd *crowd, int site)
{
    for (unsigned i = 0; i < crowd->count; i++)
        if (crowd->site[i] == site)
            return;
    if (site >= 0 && crowd->count < POLICY_REGIONS_MAX)
        crowd->site[crowd->count++] = (uint16_t)site;
}

static void add_passive(struct gathering *g, struct policy_crowd crowd)
{
    if (g->count == GATHERED_MAX)
        merge(g, POLICY_CROWDS_MAX);
    void *list = g->crowds;
    if (!g->rc)
        g->rc = gtm_grow(&list, &g->cap, g->count + 1, sizeof(*g->crowds));
    g->crowds = list;
    if (!g->rc && crowd.count > 0 && crowd.share > 0)
        g->crowds[g->count++] = crowd;
}

static void add(struct gathering *g, struct policy_crowd crowd)
{
    if (g->active && crowd.count > 0 && crowd.share > 0)
        g->active[crowd.site[0]] = true;
    add_passive(g, crowd);
}

/* --- policies that go by regions --- */

static struct policy_crowd crowd_of(const struct gathering *g, const struct gtm_policy *policy,
                                    struct policy_regions list, const struct branch *b)
{
    const struct gtm_intent *intent = g->all->intent;
    /* An outside provider knows only on and off, so it cannot send a part of the users on. */
    struct policy_crowd crowd = {
        .share = b->share, .sheds = !policy->followed.name, .tier = b->tier};
    struct policy_regionset here;
    policy__pool_regions(&intent->pools[policy->pool], &here);
    policy__append_default(intent, policy, &here, &list);
    for (unsigned i = 0; i < list.count; i++)
        append(&crowd, policy_site_of(g->all, policy->pool, list.region[i]));
    for (unsigned i = 0; b->then && i < b->then->count; i++)
        append(&crowd, b->then->site[i]);
    return crowd;
}

/* Returns the order of regions for a user who lives in this region, and goes there first. */
static struct policy_regions home_order(const struct gtm_intent *intent,
                                        const struct gtm_policy *policy, unsigned region)
{
    const struct gtm_region *at = &intent->regions[region];
    const struct gtm_location loc = {
        .has_point = at->has_location, .lat = (float)at->lat, .lon = (float)at->lon};
    struct policy_regions list = {.count = 1, .region = {(uint16_t)region}};
    struct policy_regionset here;
    if (policy->steer == GTM_STEER_NEAREST || policy->steer == GTM_STEER_LATENCY)
        policy__rank_nearest(intent, policy, &loc, &list);
    for (size_t r = 0; r < policy->routes_count; r++) {
        const struct gtm_route *route = &policy->routes[r];
        if (route->regions_count == 0 || route->regions[0] != region)
            continue;
        policy__pool_regions(&intent->pools[policy->pool], &here);
        for (size_t i = 0; i < route->regions_count; i++)
            policy__append(&list, &here, route->regions[i]);
        break;
    }
    return list;
}

static void follow(struct gathering *g, unsigned policy, struct branch b);

static void follow_homes(struct gathering *g, const struct gtm_policy *p, struct branch b)
{
    const struct policy_service *s = g->service;
    size_t first = policy_sites_from(s, p->pool, 0), end = policy_sites_from(s, p->pool + 1, 0);
    unsigned targets[POLICY_TARGETS_MAX];
    bool more;
    unsigned count = policy__route_targets(p, targets, &more);
    b.share /= (double)(end - first + count);
    struct policy_crowd then = crowd_of(g, p, (struct policy_regions){.count = 0}, &b);
    unsigned k = 0; /* the first of a failover that is no standby */
    while (k + 1 < then.count && !s->sites[then.site[k]].serves)
        k++;
    for (size_t i = first; i < end; i++) {
        struct policy_crowd crowd =
            crowd_of(g, p, home_order(g->all->intent, p, s->sites[i].region), &b);
        if (p->steer == GTM_STEER_FAILOVER && i != then.site[k])
            add_passive(g, crowd);
        else
            add(g, crowd);
    }
    b.then = &then;
    for (unsigned n = 0; n < count; n++)
        follow(g, targets[n], b);
}

static void follow_order(struct gathering *g, unsigned policy, struct branch b)
{
    const struct policy_regions *list =
        policy__list_of(&(struct policy__walk){.class_ = g->class_}, policy);
    struct policy_regions own = list ? *list : (struct policy_regions){.count = 0};
    struct policy_crowd crowd = crowd_of(g, &g->all->intent->policies[policy], own, &b);
    int target =
        own.count > 0 && (own.region[0] & POLICY_TARGET_BIT)
            ? policy_route_target(g->all->intent, policy, own.region[0] & ~POLICY_TARGET_BIT)
            : -1;
    b.then = &crowd;
    if (target >= 0)
        follow(g, (unsigned)target, b);
    else
        add(g, crowd);
}

/* --- those that go by weights --- */

static void add_endpoint(struct gathering *g, size_t pool, size_t endpoint, double share,
                         uint8_t tier)
{
    struct policy_crowd crowd = {.share = share, .tier = tier};
    append(&crowd,
           policy_site_of(g->all, pool, g->all->intent->pools[pool].endpoints[endpoint].region));
    add(g, crowd);
}

static void follow_pool(struct gathering *g, size_t p, struct branch b)
{
    const struct gtm_pool *pool = &g->all->intent->pools[p];
    double total = 0;
    for (size_t e = 0; e < pool->endpoints_count; e++)
        total += pool->endpoints[e].weight;
    for (size_t e = 0; total > 0 && e < pool->endpoints_count; e++)
        add_endpoint(g, p, e, b.share * pool->endpoints[e].weight / total, b.tier);
}

static void follow_targets(struct gathering *g, const struct gtm_policy *p, struct branch b)
{
    double total = 0, share = b.share;
    for (size_t i = 0; i < p->to_count; i++)
        total += p->to[i].weight;
    for (const struct gtm_target *to = p->to; total > 0 && to < p->to + p->to_count; to++) {
        b.share = share * to->weight / total;
        if (to->kind == GTM_TARGET_POLICY)
            follow(g, to->index, b);
        else if (to->kind == GTM_TARGET_POOL)
            follow_pool(g, to->index, b);
        else
            add_endpoint(g, to->index, to->endpoint, b.share, b.tier);
    }
}

static void follow(struct gathering *g, unsigned policy, struct branch b)
{
    const struct gtm_policy *p = &g->all->intent->policies[policy];
    int tier = gtm_intent_shed_tier(g->all->intent, policy);
    if (b.share <= 0 || b.depth++ >= POLICY_DEPTH_MAX)
        return;
    if (tier >= 0)
        b.tier = (uint8_t)(tier + 1);
    if (!p->has_pool)
        follow_targets(g, p, b);
    else if (!policy__is_geographic(p->steer) && p->steer != GTM_STEER_FAILOVER)
        follow_pool(g, p->pool, b);
    else if (g->class_)
        follow_order(g, policy, b);
    else
        follow_homes(g, p, b);
}

/* --- the cohorts of a service --- */

/* Scales the shares of each site to a sum of 1. ret_sum gets the previous sums, by site. */
static void scale(struct gathering *g, double *ret_sum)
{
    memset(ret_sum, 0, g->service->sites_count * sizeof(*ret_sum));
    for (size_t c = 0; c < g->count; c++)
        ret_sum[g->crowds[c].site[0]] += g->crowds[c].share;
    for (size_t c = 0; c < g->count; c++)
        g->crowds[c].share /= ret_sum[g->crowds[c].site[0]];
}

static int hand_over(struct gathering *g, struct policy_service *to)
{
    if (g->rc) {
        gtm_free(g->crowds);
        return g->rc;
    }
    void *fitted = g->count > 0 ? gtm_realloc(g->crowds, g->count * sizeof(*g->crowds)) : NULL;
    gtm_free(to->crowds);
    to->crowds = fitted ? fitted : g->crowds;
    to->crowds_count = g->count;
    return GTM_OK;
}

int policy__service_homes(struct policy_services *all, size_t service)
{
    bool active[POLICY_SITES_MAX] = {false}, left_out = false;
    struct gathering g = {.all = all, .service = &all->services[service], .active = active};
    size_t sites = g.service->sites_count;
    double sum[POLICY_SITES_MAX];
    if (sites == 0)
        return GTM_OK;
    for (uint32_t a = all->asked_at[service]; a < all->asked_at[service + 1]; a++) {
        const struct gtm_policy *p = &all->intent->policies[all->asked[a]];
        bool reached = false; /* its pool, by an earlier one */
        for (size_t c = 0; p->has_pool && !reached && c < g.count; c++)
            reached = g.service->sites[g.crowds[c].site[0]].pool == p->pool;
        if (a - all->asked_at[service] < HOME_POLICIES || !reached ||
            gtm_intent_shed_tier(all->intent, all->asked[a]) >= 0)
            follow(&g, all->asked[a], (struct branch){.share = 1});
        else
            left_out = true;
    }
    merge(&g, POLICY_CROWDS_MAX - sites);
    scale(&g, sum);
    for (size_t i = 0; i < sites; i++) {
        g.service->sites[i].pull = sum[i];
        g.service->sites[i].passive = !g.service->sites[i].serves || !(active[i] || left_out);
        if (sum[i] <= 0)
            add(&g, (struct policy_crowd){.share = 1, .count = 1, .site = {(uint16_t)i}});
    }
    return hand_over(&g, &all->homes[service]);
}

int policy_services_crowds(struct policy_services *all, size_t service,
                           const struct policy_askers *askers, size_t count)
{
    struct gathering g = {.all = all, .service = &all->services[service]};
    const struct policy_service *homes = &all->homes[service];
    double sum[POLICY_SITES_MAX];
    if (g.service->sites_count == 0)
        return GTM_OK;
    for (const struct policy_askers *a = askers; count > 0 && a < askers + count; a++) {
        struct policy_parts parts;
        policy_parts(all->intent, a->policy, &parts);
        const struct policy_class class_ = {.parts = &parts, .lists = a->lists};
        g.class_ = &class_;
        if (parts.count == a->lists_count)
            follow(&g, a->policy, (struct branch){.share = a->per_s});
        g.class_ = NULL;
    }
    merge(&g, POLICY_CROWDS_MAX - homes->crowds_count);
    scale(&g, sum);
    for (size_t c = 0; c < homes->crowds_count; c++)
        if (sum[homes->crowds[c].site[0]] <= 0)
            add(&g, homes->crowds[c]);
    return hand_over(&g, g.service);
}
