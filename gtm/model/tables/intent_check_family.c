/* SPDX-License-Identifier: Apache-2.0
 *
 * Regions without an IPv6 address: browsers prefer IPv6, so their users go where there is one,
 * however well their own region is. See intent_tables.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/location.h"
#include "gtm/model/tables/intent_tables.h"

#include <stdio.h>

#define WARNED_MAX 10 /* policies; more are counted */

#define REMEDY "to fix that, add an IPv6 address there, or use names without AAAA in their types"

enum asked { ASKED = 1, BOTH = 2 /* a name has A and AAAA from it: failover joins them */ };

struct family {
    struct gtm_parse *p;
    const struct gtm_intent *intent;
    uint8_t *asked; /* by policy: answers AAAA, by itself or below another (enum asked) */
    size_t warned;
};

/* What the endpoints of a pool in each region have. */
struct sites {
    bool here[GTM_REGIONS_MAX], v6[GTM_REGIONS_MAX];
    bool any_v6;
};

static void look(const struct gtm_pool *pool, struct sites *ret)
{
    *ret = (struct sites){.any_v6 = false};
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *ep = &pool->endpoints[e];
        if (ep->region >= GTM_REGIONS_MAX || (!ep->has_v4 && !ep->has_v6))
            continue;
        ret->here[ep->region] = true;
        ret->v6[ep->region] |= ep->has_v6;
        ret->any_v6 |= ep->has_v6;
    }
}

#define TEXT_BYTES 400

static void warn(struct family *f, const struct gtm_policy *policy, const char *text)
{
    if (f->warned++ < WARNED_MAX)
        gtm_parse_warn_at(f->p, policy->pos, "policy '%s': %s; " REMEDY, policy->name, text);
}

/* --- where the users of a region go by IPv6 --- */

/* The first of the list that has IPv6; GTM_UNRESOLVED: none. */
static unsigned first_v6(const unsigned *regions, size_t count, const struct sites *sites)
{
    for (size_t i = 0; i < count; i++)
        if (regions[i] < GTM_REGIONS_MAX && sites->v6[regions[i]])
            return regions[i];
    return GTM_UNRESOLVED;
}

static unsigned nearest_v6(const struct gtm_intent *intent, unsigned from,
                           const struct sites *sites)
{
    const struct gtm_region *a = &intent->regions[from];
    unsigned best = GTM_UNRESOLVED;
    double km = 0;
    for (unsigned r = 0; r < intent->regions_count; r++) {
        const struct gtm_region *b = &intent->regions[r];
        if (!sites->v6[r] || !a->has_location || !b->has_location)
            continue;
        double d = gtm_distance_km(a->lat, a->lon, b->lat, b->lon);
        if (best == GTM_UNRESOLVED || d < km) {
            best = r;
            km = d;
        }
    }
    return best;
}

/* The region that a list prefers, when it has no IPv6 address. */
static unsigned preferred(const unsigned *regions, size_t count, const struct sites *sites)
{
    for (size_t i = 0; i < count; i++)
        if (regions[i] < GTM_REGIONS_MAX && sites->here[regions[i]])
            return sites->v6[regions[i]] ? GTM_UNRESOLVED : regions[i];
    return GTM_UNRESOLVED;
}

/* --- policies --- */

static const char *region_name(const struct gtm_intent *intent, unsigned region)
{
    return region < intent->regions_count ? intent->regions[region].name : "another region";
}

static void warn_elsewhere(struct family *f, const struct gtm_policy *policy, unsigned from,
                           unsigned to, size_t more)
{
    char others[40] = "", text[TEXT_BYTES];
    if (more > 0)
        snprintf(others, sizeof(others), " (and %zu more)", more);
    snprintf(text, sizeof(text),
             "region '%s'%s has no IPv6 address in pool '%s': even while it is healthy, its users "
             "go by IPv6 to '%s'",
             f->intent->regions[from].name, others, f->intent->pools[policy->pool].name,
             region_name(f->intent, to));
    warn(f, policy, text);
}

static void check_geo(struct family *f, const struct gtm_policy *policy, const struct sites *sites)
{
    unsigned found = GTM_UNRESOLVED, to = GTM_UNRESOLVED;
    bool seen[GTM_REGIONS_MAX] = {false};
    size_t count = 0;
    for (size_t i = 0; i <= policy->routes_count; i++) { /* the last is the default */
        const struct gtm_route *route = i < policy->routes_count ? &policy->routes[i] : NULL;
        const unsigned *regions = route ? route->regions : policy->order;
        size_t n = route ? route->regions_count : policy->order_count;
        unsigned r = preferred(regions, n, sites);
        if (r == GTM_UNRESOLVED || seen[r])
            continue;
        seen[r] = true;
        if (count++ > 0)
            continue;
        found = r;
        to = first_v6(regions, n, sites);
        if (to == GTM_UNRESOLVED)
            to = first_v6(policy->order, policy->order_count, sites);
    }
    if (count > 0)
        warn_elsewhere(f, policy, found, to, count - 1);
}

static void check_near(struct family *f, const struct gtm_policy *policy, const struct sites *sites)
{
    unsigned found = GTM_UNRESOLVED;
    size_t count = 0;
    for (unsigned r = 0; r < f->intent->regions_count; r++)
        if (sites->here[r] && !sites->v6[r] && count++ == 0)
            found = r;
    if (count > 0)
        warn_elsewhere(f, policy, found, nearest_v6(f->intent, found, sites), count - 1);
}

static void check_failover(struct family *f, const struct gtm_policy *policy,
                           const struct sites *sites)
{
    unsigned r = preferred(policy->order, policy->order_count, sites);
    char text[TEXT_BYTES];
    if (r == GTM_UNRESOLVED)
        return;
    if ((f->asked[policy - f->intent->policies] & BOTH) == 0) {
        warn_elsewhere(f, policy, r, first_v6(policy->order, policy->order_count, sites), 0);
        return;
    }
    snprintf(text, sizeof(text),
             "region '%s' has no IPv6 address in pool '%s': while it answers there is no AAAA, and "
             "users come by IPv4 only",
             f->intent->regions[r].name, f->intent->pools[policy->pool].name);
    warn(f, policy, text);
}

/* Shares: who has none by IPv6 leaves his to the others. */
static void check_weighted(struct family *f, const struct gtm_policy *policy)
{
    const struct gtm_pool *pool = policy->has_pool ? &f->intent->pools[policy->pool] : NULL;
    const struct gtm_endpoint *without = NULL;
    char text[TEXT_BYTES];
    bool any = false;
    for (size_t e = 0; pool && e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *ep = &pool->endpoints[e];
        any |= ep->has_v6;
        if (!without && ep->has_v4 && !ep->has_v6 && ep->weight > 0)
            without = ep;
    }
    for (size_t i = 0; f->intent->pools && i < policy->to_count; i++) {
        const struct gtm_target *t = &policy->to[i];
        if (t->kind == GTM_TARGET_POLICY || t->index >= f->intent->pools_count)
            continue;
        const struct gtm_pool *of = &f->intent->pools[t->index];
        const struct gtm_endpoint *last = NULL;
        bool v6 = false;
        for (size_t e = 0; e < of->endpoints_count; e++) {
            if (t->kind == GTM_TARGET_ENDPOINT && e != t->endpoint)
                continue;
            v6 |= of->endpoints[e].has_v6;
            last = of->endpoints[e].has_v4 ? &of->endpoints[e] : last;
        }
        any |= v6;
        if (!without && !v6 && t->weight > 0)
            without = last;
    }
    if (!any || !without)
        return;
    snprintf(text, sizeof(text),
             "endpoint '%s' in '%s' has no IPv6 address: its share of the users who come by IPv6 "
             "goes to the others",
             without->name, region_name(f->intent, without->region));
    warn(f, policy, text);
}

static void check_policy(struct family *f, const struct gtm_policy *policy)
{
    struct sites sites;
    if (policy->steer == GTM_STEER_WEIGHTED) {
        check_weighted(f, policy);
        return;
    }
    if (!policy->has_pool || policy->pool >= f->intent->pools_count)
        return;
    look(&f->intent->pools[policy->pool], &sites);
    if (!sites.any_v6)
        return; /* then nobody comes by IPv6 */
    if (policy->steer == GTM_STEER_GEO)
        check_geo(f, policy, &sites);
    else if (policy->steer == GTM_STEER_NEAREST || policy->steer == GTM_STEER_LATENCY)
        check_near(f, policy, &sites);
    else if (policy->steer == GTM_STEER_FAILOVER)
        check_failover(f, policy, &sites);
}

/* --- which policies answer AAAA --- */

static bool mark(struct family *f, unsigned policy)
{
    if (policy >= f->intent->policies_count || f->asked[policy])
        return false;
    f->asked[policy] = ASKED;
    return true;
}

/* Marks what hangs below marked ones, until nothing is new: as many rounds as policies nest. */
static void spread(struct family *f)
{
    for (bool more = true; more;) {
        more = false;
        for (size_t i = 0; i < f->intent->policies_count; i++) {
            const struct gtm_policy *policy = &f->intent->policies[i];
            for (size_t t = 0; f->asked[i] && t < policy->to_count; t++)
                if (policy->to[t].kind == GTM_TARGET_POLICY)
                    more |= mark(f, policy->to[t].index);
            for (size_t r = 0; f->asked[i] && r < policy->routes_count; r++)
                if (policy->routes[r].has_policy)
                    more |= mark(f, policy->routes[r].policy);
        }
    }
}

void gtm_check_families(struct gtm_parse *p, const struct gtm_intent *intent)
{
    struct family f = {.p = p, .intent = intent};
    f.asked = gtm_calloc(intent->policies_count + 1, 1);
    p->nomem |= f.asked == NULL;
    if (!f.asked)
        return;
    for (size_t z = 0; z < intent->zones_count; z++)
        for (size_t n = 0; n < intent->zones[z].names_count; n++) {
            const struct gtm_dynamic_name *name = &intent->zones[z].names[n];
            bool v4 = false, v6 = false;
            for (size_t t = 0; name->has_policy && t < name->types_count; t++) {
                v4 |= name->types[t] == GTM_TYPE_A;
                v6 |= name->types[t] == GTM_TYPE_AAAA;
            }
            if (v6 && name->policy < intent->policies_count)
                f.asked[name->policy] |= v4 ? ASKED | BOTH : ASKED;
        }
    spread(&f);
    for (size_t i = 0; i < intent->policies_count; i++)
        if (f.asked[i])
            check_policy(&f, &intent->policies[i]);
    if (f.warned > WARNED_MAX)
        gtm_parse_warn_at(p, (struct gtm_srcpos){0},
                          "%zu more policies have regions or endpoints without an IPv6 address, "
                          "whose users go elsewhere by IPv6",
                          f.warned - WARNED_MAX);
    gtm_free(f.asked);
}
