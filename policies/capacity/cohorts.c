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

#define DEFAULT_POLICIES 8 /* policies whose orders are guessed, besides those in capacity.shed */
#define COLLECTED_MAX    (16 * POLICY_COHORTS_MAX)

struct collector {
    const struct policy_services *all;
    struct policy_service *service;
    const struct policy_class *class_; /* NULL: all users, assumed to live where the sites are */
    struct policy_cohort *cohorts;
    size_t count, cap;
    bool *active; /* by site: it has users when everything serves; NULL with a class */
    int rc;
};

/* What is handed down from a policy to those it leads to. */
struct branch {
    double share;
    uint8_t shed_tier;
    unsigned depth;
    const struct policy_cohort *then; /* sites after its own; may be NULL */
};

static int by_order(const void *a, const void *b)
{
    const struct policy_cohort *x = a, *y = b;
    for (unsigned i = 0; i < POLICY_REGIONS_MAX; i++)
        if (x->site[i] != y->site[i])
            return x->site[i] - y->site[i];
    if (x->count != y->count)
        return x->count - y->count;
    return x->shed_tier != y->shed_tier ? x->shed_tier - y->shed_tier : x->overflows - y->overflows;
}

static int by_share(const void *a, const void *b)
{
    const struct policy_cohort *x = a, *y = b;
    return x->share < y->share ? 1 : x->share > y->share ? -1 : by_order(a, b);
}

/* Merges equal cohorts, and keeps at most the `most` largest. */
static void merge_cohorts(struct collector *g, size_t most)
{
    size_t last = 0;
    if (g->count == 0)
        return;
    qsort(g->cohorts, g->count, sizeof(*g->cohorts), by_order);
    for (size_t i = 1; i < g->count; i++) {
        if (by_order(&g->cohorts[i], &g->cohorts[last]) == 0)
            g->cohorts[last].share += g->cohorts[i].share;
        else
            g->cohorts[++last] = g->cohorts[i];
    }
    g->count = last + 1;
    if (g->count <= most)
        return;
    qsort(g->cohorts, g->count, sizeof(*g->cohorts), by_share);
    g->count = most;
}

static void append_site(struct policy_cohort *cohort, int site)
{
    for (unsigned i = 0; i < cohort->count; i++)
        if (cohort->site[i] == site)
            return;
    if (site >= 0 && cohort->count < POLICY_REGIONS_MAX)
        cohort->site[cohort->count++] = (uint16_t)site;
}

static void add_passive(struct collector *g, struct policy_cohort cohort)
{
    if (g->count == COLLECTED_MAX)
        merge_cohorts(g, POLICY_COHORTS_MAX);
    if (!g->rc)
        g->rc = GTM_GROW(g->cohorts, g->cap, g->count + 1);
    if (!g->rc && cohort.count > 0 && cohort.share > 0)
        g->cohorts[g->count++] = cohort;
}

static void add_cohort(struct collector *g, struct policy_cohort cohort)
{
    if (g->active && cohort.count > 0 && cohort.share > 0)
        g->active[cohort.site[0]] = true;
    add_passive(g, cohort);
}

/* --- policies that go by regions --- */

static struct policy_cohort make_cohort(const struct collector *g, const struct gtm_policy *policy,
                                        struct policy_regions list, const struct branch *b)
{
    const struct gtm_intent *intent = g->all->intent;
    /* An outside provider knows only on and off, so it cannot send a part of the users on. */
    struct policy_cohort cohort = {
        .share = b->share, .overflows = !policy->followed.name, .shed_tier = b->shed_tier};
    struct policy_regionset here;
    policy__pool_regions(&intent->pools[policy->pool], &here);
    policy__append_default(intent, policy, &here, &list);
    for (unsigned i = 0; i < list.count; i++)
        append_site(&cohort, policy_find_site(g->all, policy->pool, list.region[i]));
    for (unsigned i = 0; b->then && i < b->then->count; i++)
        append_site(&cohort, b->then->site[i]);
    return cohort;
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

static void follow_policy(struct collector *g, unsigned policy, struct branch b);

static void follow_local_users(struct collector *g, const struct gtm_policy *p, struct branch b)
{
    const struct policy_service *s = g->service;
    size_t first = policy_first_site_from(s, p->pool, 0),
           end = policy_first_site_from(s, p->pool + 1, 0);
    unsigned targets[POLICY_TARGETS_MAX];
    bool more;
    unsigned count = policy__route_targets(p, targets, &more);
    b.share /= (double)(end - first + count);
    struct policy_cohort then = make_cohort(g, p, (struct policy_regions){.count = 0}, &b);
    unsigned k = 0; /* the first of a failover that is no standby */
    while (k + 1 < then.count && !s->sites[then.site[k]].serves)
        k++;
    for (size_t i = first; i < end; i++) {
        struct policy_cohort cohort =
            make_cohort(g, p, home_order(g->all->intent, p, s->sites[i].region), &b);
        if (p->steer == GTM_STEER_FAILOVER && i != then.site[k])
            add_passive(g, cohort);
        else
            add_cohort(g, cohort);
    }
    b.then = &then;
    for (unsigned n = 0; n < count; n++)
        follow_policy(g, targets[n], b);
}

static void follow_class(struct collector *g, unsigned policy, struct branch b)
{
    const struct policy_regions *list =
        policy__list_of(&(struct policy__walk){.class_ = g->class_}, policy);
    struct policy_regions own = list ? *list : (struct policy_regions){.count = 0};
    struct policy_cohort cohort = make_cohort(g, &g->all->intent->policies[policy], own, &b);
    int target =
        own.count > 0 && (own.region[0] & POLICY_TARGET_BIT)
            ? policy_route_target(g->all->intent, policy, own.region[0] & ~POLICY_TARGET_BIT)
            : -1;
    b.then = &cohort;
    if (target >= 0)
        follow_policy(g, (unsigned)target, b);
    else
        add_cohort(g, cohort);
}

/* --- those that go by weights --- */

static void add_endpoint(struct collector *g, size_t pool, size_t endpoint, double share,
                         uint8_t shed_tier)
{
    struct policy_cohort cohort = {.share = share, .shed_tier = shed_tier};
    append_site(&cohort, policy_find_site(g->all, pool,
                                          g->all->intent->pools[pool].endpoints[endpoint].region));
    add_cohort(g, cohort);
}

static void follow_pool(struct collector *g, size_t p, struct branch b)
{
    const struct gtm_pool *pool = &g->all->intent->pools[p];
    double total = 0;
    for (size_t e = 0; e < pool->endpoints_count; e++)
        total += pool->endpoints[e].weight;
    for (size_t e = 0; total > 0 && e < pool->endpoints_count; e++)
        add_endpoint(g, p, e, b.share * pool->endpoints[e].weight / total, b.shed_tier);
}

static void follow_targets(struct collector *g, const struct gtm_policy *p, struct branch b)
{
    double total = 0, share = b.share;
    for (size_t i = 0; i < p->to_count; i++)
        total += p->to[i].weight;
    for (const struct gtm_target *to = p->to; total > 0 && to < p->to + p->to_count; to++) {
        b.share = share * to->weight / total;
        if (to->kind == GTM_TARGET_POLICY)
            follow_policy(g, to->index, b);
        else if (to->kind == GTM_TARGET_POOL)
            follow_pool(g, to->index, b);
        else
            add_endpoint(g, to->index, to->endpoint, b.share, b.shed_tier);
    }
}

static void follow_policy(struct collector *g, unsigned policy, struct branch b)
{
    const struct gtm_policy *p = &g->all->intent->policies[policy];
    int shed_tier = gtm_intent_shed_tier(g->all->intent, policy);
    if (b.share <= 0 || b.depth++ >= POLICY_DEPTH_MAX)
        return;
    if (shed_tier >= 0)
        b.shed_tier = (uint8_t)(shed_tier + 1);
    if (!p->has_pool)
        follow_targets(g, p, b);
    else if (!policy__is_geographic(p->steer) && p->steer != GTM_STEER_FAILOVER)
        follow_pool(g, p->pool, b);
    else if (g->class_)
        follow_class(g, policy, b);
    else
        follow_local_users(g, p, b);
}

/* --- the cohorts of a service --- */

/* Scales the shares of each site to a sum of 1. ret_sum gets the previous sums, by site. */
static void normalise_shares(struct collector *g, double *ret_sum)
{
    memset(ret_sum, 0, g->service->sites_count * sizeof(*ret_sum));
    for (size_t c = 0; c < g->count; c++)
        ret_sum[g->cohorts[c].site[0]] += g->cohorts[c].share;
    for (size_t c = 0; c < g->count; c++)
        g->cohorts[c].share /= ret_sum[g->cohorts[c].site[0]];
}

static int store_cohorts(struct collector *g, struct policy_service *to)
{
    if (g->rc) {
        gtm_free(g->cohorts);
        return g->rc;
    }
    void *fitted = g->count > 0 ? gtm_realloc(g->cohorts, g->count * sizeof(*g->cohorts)) : NULL;
    gtm_free(to->cohorts);
    to->cohorts = fitted ? fitted : g->cohorts;
    to->cohorts_count = g->count;
    return GTM_OK;
}

int policy__default_cohorts(struct policy_services *all, size_t service)
{
    bool active[POLICY_SITES_MAX] = {false}, left_out = false;
    struct collector g = {.all = all, .service = &all->services[service], .active = active};
    size_t sites = g.service->sites_count;
    double sum[POLICY_SITES_MAX];
    if (sites == 0)
        return GTM_OK;
    for (uint32_t a = all->policies_at[service]; a < all->policies_at[service + 1]; a++) {
        const struct gtm_policy *p = &all->intent->policies[all->policies[a]];
        bool reached = false; /* its pool, by an earlier one */
        for (size_t c = 0; p->has_pool && !reached && c < g.count; c++)
            reached = g.service->sites[g.cohorts[c].site[0]].pool == p->pool;
        if (a - all->policies_at[service] < DEFAULT_POLICIES || !reached ||
            gtm_intent_shed_tier(all->intent, all->policies[a]) >= 0)
            follow_policy(&g, all->policies[a], (struct branch){.share = 1});
        else
            left_out = true;
    }
    merge_cohorts(&g, POLICY_COHORTS_MAX - sites);
    normalise_shares(&g, sum);
    for (size_t i = 0; i < sites; i++) {
        g.service->sites[i].full_weight = sum[i];
        g.service->sites[i].passive = !g.service->sites[i].serves || !(active[i] || left_out);
        if (sum[i] <= 0)
            add_cohort(&g, (struct policy_cohort){.share = 1, .count = 1, .site = {(uint16_t)i}});
    }
    return store_cohorts(&g, &all->defaults[service]);
}

int policy_update_cohorts(struct policy_services *all, size_t service,
                          const struct policy_class_rate *rates, size_t count)
{
    struct collector g = {.all = all, .service = &all->services[service]};
    const struct policy_service *defaults = &all->defaults[service];
    double sum[POLICY_SITES_MAX];
    if (g.service->sites_count == 0)
        return GTM_OK;
    for (const struct policy_class_rate *a = rates; count > 0 && a < rates + count; a++) {
        struct policy_parts parts;
        policy_parts(all->intent, a->policy, &parts);
        const struct policy_class class_ = {.parts = &parts, .lists = a->lists};
        g.class_ = &class_;
        if (parts.count == a->lists_count)
            follow_policy(&g, a->policy, (struct branch){.share = a->per_s});
        g.class_ = NULL;
    }
    merge_cohorts(&g, POLICY_COHORTS_MAX - defaults->cohorts_count);
    normalise_shares(&g, sum);
    for (size_t c = 0; c < defaults->cohorts_count; c++)
        if (sum[defaults->cohorts[c].site[0]] <= 0)
            add_cohort(&g, defaults->cohorts[c]);
    return store_cohorts(&g, g.service);
}
