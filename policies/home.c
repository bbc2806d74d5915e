/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose users a client is among, and whether that region's local verdicts count in an answer. They
 * only take out, and never the last. Pure; see policy.h.
 */
#include "gtm/model/unreached.h"
#include "policies/policy_int.h"

unsigned policy_home(const struct gtm_intent *intent, unsigned policy,
                     const struct policy_class *class_)
{
    const struct policy__walk walk = {.class_ = class_};
    for (unsigned depth = 0; depth <= POLICY_DEPTH_MAX; depth++) {
        const struct policy_regions *list = policy__list_of(&walk, policy);
        if (!list)
            return class_->place;
        if (list->count == 0)
            return 0;
        if (!(list->region[0] & POLICY_TARGET_BIT))
            return list->region[0] + 1u;
        int target = policy_route_target(intent, policy, list->region[0] & ~POLICY_TARGET_BIT);
        if (target < 0)
            return 0;
        policy = (unsigned)target;
    }
    return 0;
}

/* As deep as policies nest, which is bounded. */
bool policy_home_by_place(const struct gtm_intent *intent, unsigned policy)
{
    unsigned targets[POLICY_TARGETS_MAX];
    bool more, by_place = !policy__is_geographic(intent->policies[policy].steer);
    unsigned count = policy__route_targets(&intent->policies[policy], targets, &more);
    for (unsigned n = 0; n < count && !by_place; n++)
        by_place = policy_home_by_place(intent, targets[n]);
    return by_place;
}

unsigned policy_place_region(const struct gtm_intent *intent, const struct gtm_location *loc)
{
    unsigned best = 0;
    double best_km = 0;
    for (unsigned r = 0; loc->has_point && r < intent->regions_count; r++) {
        const struct gtm_region *region = &intent->regions[r];
        if (!region->has_location)
            continue;
        double km = gtm_distance_km(loc->lat, loc->lon, region->lat, region->lon);
        if (best == 0 || km < best_km) {
            best = r + 1;
            best_km = km;
        }
    }
    return best;
}

struct homes {
    const struct policy_env *env;
    struct policy_regionset *set;
};

static void add_homes(void *ctx, unsigned pool)
{
    const struct homes *h = ctx;
    size_t count = 0;
    const struct gtm_unreached *list = gtm_states_unreached(h->env->states, pool, &count);
    for (size_t i = 0; i < count; i++) {
        unsigned r = list[i].region;
        if (!policy_regionset_has(h->set, r) &&
            gtm_states_keeps_from(h->env->states, pool, list[i].endpoint, h->env->family, r))
            h->set->bits[r / 64] |= UINT64_C(1) << (r % 64);
    }
}

void policy_homes(const struct policy_env *env, unsigned policy, struct policy_regionset *ret)
{
    *ret = (struct policy_regionset){{0}};
    if (gtm_states_unreached_count(env->states) > 0)
        policy_pools(env->intent, policy, add_homes, &(struct homes){env, ret});
}

/* An empty AAAA (one_site.c) has no scope and is cached for everybody: so it is for all or none. */
struct policy_env policy_at_home(const struct policy_env *env, unsigned policy, unsigned home)
{
    struct policy_env local = *env;
    struct policy_regionset homes;
    enum policy_mode mode;
    int site;
    local.home = 0;
    if (home == 0 || home > env->intent->regions_count)
        return local;
    policy_homes(env, policy, &homes);
    if (!policy_regionset_has(&homes, home - 1) || policy__waits_for_ipv4(&local, policy, &site))
        return local;
    local.home = home;
    (void)policy__decide(&local, policy, &mode);
    local.home = mode <= POLICY_BACKUP ? home : 0;
    return local;
}
