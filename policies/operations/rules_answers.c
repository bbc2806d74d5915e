/* SPDX-License-Identifier: Apache-2.0
 *
 * What an order leaves of the answers. Pure; see rules.h.
 */
#include "gtm/base/mem.h"
#include "policies/operations/rules_int.h"
#include "policies/policy_int.h"

/* Which endpoints the answers of one policy can draw on. */
struct reach {
    const struct gtm_intent *intent;
    size_t *base;   /* by pool: index of its first endpoint */
    uint32_t *seen; /* by endpoint: the last mark that reached it */
    uint32_t mark;
    struct policy_env before, after;
    size_t left_before, left_after;
    bool *named; /* by policy: a name answers with it */
};

static void reach_endpoint(struct reach *r, unsigned pool, unsigned endpoint)
{
    uint32_t *seen = &r->seen[r->base[pool] + endpoint];
    if (*seen == r->mark)
        return;
    *seen = r->mark;
    r->left_before += policy__endpoint_at(&r->before, pool, endpoint, POLICY_LEVEL_SERVING);
    r->left_after += policy__endpoint_at(&r->after, pool, endpoint, POLICY_LEVEL_SERVING);
}

static void reach_pool(struct reach *r, unsigned pool)
{
    for (unsigned e = 0; e < r->intent->pools[pool].endpoints_count; e++)
        reach_endpoint(r, pool, e);
}

static void reach_policy(struct reach *r, unsigned policy);

static void reach_target(struct reach *r, const struct gtm_target *target)
{
    if (target->kind == GTM_TARGET_POLICY)
        reach_policy(r, target->index);
    else if (target->kind == GTM_TARGET_POOL)
        reach_pool(r, target->index);
    else
        reach_endpoint(r, target->index, target->endpoint);
}

/* As deep as policies nest, which is bounded. */
static void reach_policy(struct reach *r, unsigned policy)
{
    const struct gtm_policy *p = &r->intent->policies[policy];
    unsigned targets[POLICY_TARGETS_MAX];
    bool more;
    if (p->has_pool)
        reach_pool(r, p->pool);
    unsigned count = policy__route_targets(p, targets, &more);
    for (unsigned n = 0; n < count; n++)
        reach_policy(r, targets[n]);
    for (size_t i = 0; p->steer == GTM_STEER_WEIGHTED && i < p->to_count; i++)
        reach_target(r, &p->to[i]);
    /* A family that a policy never had is not down: no reason for its backup. */
    if (p->all_down == GTM_ALL_DOWN_BACKUP && p->has_backup &&
        policy_has_family(r->intent, policy, r->before.family))
        reach_target(r, &p->backup);
}

bool *policy__named(const struct gtm_intent *intent)
{
    bool *named = gtm_calloc(intent->policies_count + 1, sizeof(*named));
    for (size_t z = 0; named && z < intent->zones_count; z++)
        for (size_t n = 0; n < intent->zones[z].names_count; n++)
            if (intent->zones[z].names[n].has_policy)
                named[intent->zones[z].names[n].policy] = true;
    for (size_t p = 0; named && p < intent->policies_count; p++)
        named[p] |= intent->policies[p].followed.name != NULL;
    return named;
}

static int reach_init(struct reach *r, const struct gtm_intent *intent,
                      const struct policy_order *order)
{
    size_t endpoints = 0;
    *r = (struct reach){.intent = intent,
                        .before = {.intent = intent, .states = order->before.states},
                        .after = {.intent = intent, .states = order->after.states}};
    r->base = gtm_calloc(intent->pools_count + 1, sizeof(*r->base));
    for (size_t p = 0; r->base && p < intent->pools_count; p++) {
        r->base[p] = endpoints;
        endpoints += intent->pools[p].endpoints_count;
    }
    r->seen = r->base ? gtm_calloc(endpoints + 1, sizeof(*r->seen)) : NULL;
    r->named = policy__named(intent);
    return r->seen && r->named ? GTM_OK : GTM_ENOMEM;
}

static void reach_fini(struct reach *r)
{
    gtm_free(r->named);
    gtm_free(r->seen);
    gtm_free(r->base);
}

static const char *family_text(enum gtm_family family)
{
    return family == GTM_FAMILY_ANY ? "any address" : policy__family_text(family);
}

/* The answer that is left with the fewest, of those that lose any. */
int policy__answers_left(const struct gtm_intent *intent, const struct policy_order *order,
                         struct policy_ruling *v)
{
    const struct gtm_rule *rule = v->rule;
    struct reach r;
    size_t fewest = SIZE_MAX;
    if (reach_init(&r, intent, order)) {
        reach_fini(&r);
        return GTM_ENOMEM;
    }
    policy__rule_says(v, POLICY_RULE_OK, "no answer loses an endpoint that serves");
    for (unsigned p = 0; p < intent->policies_count; p++) {
        for (unsigned f = 0; f <= GTM_FAMILY_ANY; f++) {
            if (!r.named[p] || !policy_has_family(intent, p, f))
                continue;
            r.mark++;
            r.left_before = r.left_after = 0;
            r.before.family = r.after.family = (enum gtm_family)f;
            int site;
            if (policy__waits_for_ipv4(&r.after, p, &site))
                continue; /* its users come by IPv4 */
            reach_policy(&r, p);
            if (r.left_after >= r.left_before || r.left_after >= fewest)
                continue;
            fewest = r.left_after;
            bool bad = (double)r.left_after < rule->min;
            policy__rule_says(
                v, bad ? POLICY_RULE_BLOCKED : POLICY_RULE_OK,
                "policy %s (%s): serving endpoints %zu → %zu, at least %g must stay%s",
                intent->policies[p].name, family_text((enum gtm_family)f), r.left_before,
                r.left_after, rule->min, bad ? ": bring others back first" : "");
        }
    }
    reach_fini(&r);
    return GTM_OK;
}

static int emptied_region(const struct gtm_intent *intent, const struct policy_order *order,
                          size_t pool)
{
    const struct gtm_pool *p = &intent->pools[pool];
    bool after[GTM_REGIONS_MAX] = {false};
    for (size_t e = 0; e < p->endpoints_count; e++)
        if (gtm_states_serves(order->after.states, pool, e, GTM_FAMILY_ANY))
            after[p->endpoints[e].region] = true;
    for (size_t e = 0; e < p->endpoints_count; e++)
        if (!after[p->endpoints[e].region] &&
            gtm_states_serves(order->before.states, pool, e, GTM_FAMILY_ANY))
            return (int)p->endpoints[e].region;
    return POLICY_NO_REGION;
}

int policy_taken(const struct gtm_intent *intent, const struct policy_order *order,
                 struct policy_taken *ret)
{
    struct reach r;
    int rc = reach_init(&r, intent, order);
    *ret = (struct policy_taken){-1, POLICY_NO_REGION};
    for (unsigned i = 0; rc == GTM_OK && i < intent->policies_count * (GTM_FAMILY_ANY + 1); i++) {
        unsigned p = i / (GTM_FAMILY_ANY + 1);
        const struct gtm_policy *policy = &intent->policies[p];
        bool regional = policy__is_geographic(policy->steer) || policy->steer == GTM_STEER_FAILOVER;
        if (i % (GTM_FAMILY_ANY + 1) == 0 && regional && policy->has_pool && ret->region < 0)
            ret->region = emptied_region(intent, order, policy->pool);
        if (!r.named[p])
            continue;
        r.mark++;
        r.left_before = r.left_after = 0;
        r.before.family = r.after.family = (enum gtm_family)(i % (GTM_FAMILY_ANY + 1));
        reach_policy(&r, p);
        if (r.left_before > 0 && r.left_after == 0)
            ret->policy = (int)p;
    }
    reach_fini(&r);
    return rc;
}

/* Does the step from one world to the other leave nothing of the policy? */
static bool empties(struct reach *r, unsigned policy, enum gtm_family family,
                    struct gtm_states *const worlds[2])
{
    r->mark++;
    r->left_before = r->left_after = 0;
    r->before = (struct policy_env){.intent = r->intent, .states = worlds[0], .family = family};
    r->after = (struct policy_env){.intent = r->intent, .states = worlds[1], .family = family};
    reach_policy(r, policy);
    return r->left_before > 0 && r->left_after == 0;
}

/* Only the orders of these states: everything is well. NULL: out of memory. */
static struct gtm_states *orders_of(const struct gtm_intent *intent,
                                    const struct gtm_states *states)
{
    struct gtm_states *out = gtm_states_new(intent);
    for (size_t r = 0; out && r < intent->regions_count; r++)
        gtm_states_set_region_admin(out, r, gtm_states_region_admin(states, r), NULL);
    for (size_t p = 0; out && p < intent->pools_count; p++) {
        gtm_states_set_pool_admin(out, p, gtm_states_pool_admin(states, p), NULL);
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++)
            gtm_states_set_admin(out, p, e, gtm_states_get(states, p, e, GTM_FAMILY_V4).admin,
                                 NULL);
    }
    return out;
}

enum { REAL, ORDERED, IDEAL, WORLDS };

/* The second of each pair is the first with the drain. False: out of memory. */
static bool drain_in(struct gtm_states *pair[2], struct gtm_states *before, size_t region)
{
    pair[0] = before;
    pair[1] = before ? gtm_states_clone(before) : NULL;
    if (pair[1])
        gtm_states_set_region_admin(pair[1], region, GTM_ADMIN_DRAIN, NULL);
    return pair[1] != NULL;
}

static bool any_serves(const struct gtm_intent *intent, const struct gtm_states *states)
{
    for (size_t p = 0; p < intent->pools_count; p++)
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++)
            if (gtm_states_serves(states, p, e, GTM_FAMILY_ANY))
                return true;
    return false;
}

/* Where all is down already, answers fall back on what no order has taken out: that must stay. It
 * is asked before every publication, so the other worlds are made only when they are needed. */
int policy_drain_takes(const struct gtm_intent *intent, const struct gtm_states *states,
                       size_t region, int *ret_policy)
{
    struct gtm_states *worlds[WORLDS][2] = {{NULL}};
    struct reach r;
    bool ok = reach_init(&r, intent, &(struct policy_order){0}) == GTM_OK &&
              drain_in(worlds[REAL], gtm_states_clone(states), region);
    bool others = ok && any_serves(intent, worlds[REAL][1]);
    *ret_policy = -1;
    for (unsigned i = 0; ok && *ret_policy < 0 && i < intent->policies_count * (GTM_FAMILY_ANY + 1);
         i++) {
        unsigned p = i / (GTM_FAMILY_ANY + 1);
        enum gtm_family f = (enum gtm_family)(i % (GTM_FAMILY_ANY + 1));
        if (!r.named[p] || !policy_has_family(intent, p, f))
            continue;
        bool emptied = empties(&r, p, f, worlds[REAL]);
        if (r.left_after > 0)
            continue;
        ok = worlds[IDEAL][0] || (drain_in(worlds[ORDERED], orders_of(intent, states), region) &&
                                  drain_in(worlds[IDEAL], gtm_states_new(intent), region));
        if (ok && (emptied || empties(&r, p, f, worlds[ORDERED])) &&
            (!others || !empties(&r, p, f, worlds[IDEAL])))
            *ret_policy = (int)p;
    }
    reach_fini(&r);
    for (size_t w = 0; w < WORLDS; w++) {
        gtm_states_free(worlds[w][0]);
        gtm_states_free(worlds[w][1]);
    }
    return ok ? GTM_OK : GTM_ENOMEM;
}
