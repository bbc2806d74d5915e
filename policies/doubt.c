/* SPDX-License-Identifier: Apache-2.0
 *
 * Panic, seen from one answer. A pool of which too much fails by content at once is doubted
 * (merge.h): the check or a release is wrong more likely than that many servers. An answer that has
 * others which are well loses little by believing it, so there it is believed: users leave a broken
 * canary. It loses little when no more than the pool's `panic` goes of any of these:
 *
 *     its users       by the weights of its targets or endpoints
 *     its endpoints   those that are left can carry what they carried
 *     its places      targets, and regions where a policy prefers some: the others have nothing in
 *                     doubt
 *
 * or when what stands by for just this case is beyond doubt: its backup, a standby of weight 0, or
 * a later region of `failover`. Otherwise, when most of all that an answer has fails at once, it is
 * not believed. Pure; see policy.h.
 */
#include "gtm/base/mem.h"
#include "policies/policy_int.h"

#include <string.h>

#define NEARLY 1e-9

struct loss {
    size_t all, doubted; /* endpoints */
    double users;        /* 0..1: who would lose theirs */
    bool sure;           /* something serves beyond doubt */
    bool covered;        /* by a backup or a standby that is well */
};
struct places {
    size_t gone, well;
};
struct look {
    const struct policy_env *env;
    double limit; /* the least of the pools in doubt */
};

static bool is_well(const struct loss *l)
{
    return l->sure && (l->doubted == 0 || l->covered);
}

static void count_place(struct places *places, const struct loss *l)
{
    if (!places || (!l->sure && l->doubted == 0))
        return; /* it has nobody to lose */
    places->well += is_well(l);
    places->gone += !is_well(l);
}

/* Returns whether the endpoint is in doubt. */
static bool add_endpoint(struct look *look, unsigned pool, unsigned e, struct loss *l)
{
    const struct policy_env *env = look->env;
    const struct gtm_pool *p = &env->intent->pools[pool];
    enum gtm_admin admin = gtm_states_effective(env->states, pool, e, env->family).admin;
    if (!gtm_endpoint_has(&p->endpoints[e], env->family) || admin == GTM_ADMIN_DOWN ||
        admin == GTM_ADMIN_DRAIN)
        return false;
    bool sure = gtm_states_surely_serves(env->states, pool, e, env->family);
    bool doubted = !sure && gtm_states_serves(env->states, pool, e, env->family);
    l->all++;
    l->doubted += doubted;
    l->sure = l->sure || sure;
    if (doubted && p->panic < look->limit)
        look->limit = p->panic;
    return doubted;
}

/* Returns whether a region has both: endpoints in doubt, and others that serve. */
static bool count_regions(const struct policy_env *env, unsigned pool, struct places *places)
{
    bool mixed = false;
    const struct gtm_pool *p = &env->intent->pools[pool];
    struct policy_regionset sure = {{0}}, doubted = {{0}};
    for (unsigned e = 0; e < p->endpoints_count; e++) {
        unsigned r = p->endpoints[e].region;
        if (gtm_states_surely_serves(env->states, pool, e, env->family))
            sure.bits[r / 64] |= UINT64_C(1) << (r % 64);
        else if (gtm_states_serves(env->states, pool, e, env->family))
            doubted.bits[r / 64] |= UINT64_C(1) << (r % 64);
    }
    for (unsigned r = 0; r < env->intent->regions_count; r++) {
        bool gone = policy_regionset_has(&doubted, r);
        places->gone += gone;
        places->well += !gone && policy_regionset_has(&sure, r);
        mixed |= gone && policy_regionset_has(&sure, r);
    }
    return mixed;
}

/* regional: who loses an endpoint is a matter of the place, not of weights. */
static struct loss of_pool(struct look *look, unsigned pool, bool regional)
{
    const struct gtm_pool *p = &look->env->intent->pools[pool];
    struct loss l = {0};
    double all = 0, gone = 0;
    bool active_sure = false;
    for (unsigned e = 0; e < p->endpoints_count; e++) {
        size_t before = l.all;
        bool doubted = add_endpoint(look, pool, e, &l);
        double weight = l.all > before ? p->endpoints[e].weight : 0;
        all += weight;
        gone += doubted ? weight : 0;
        active_sure |= weight > 0 && policy__endpoint_at(look->env, pool, e, POLICY_LEVEL_SURE);
    }
    l.covered = gone > 0 && l.sure && !active_sure;
    if (l.covered)
        l.users = 0;
    else if (regional || all <= 0)
        l.users = l.all ? (double)l.doubted / (double)l.all : 0;
    else
        l.users = gone / all;
    return l;
}

static struct loss of_policy(struct look *look, unsigned policy, struct places *places);

static struct loss of_target(struct look *look, const struct gtm_target *target)
{
    struct loss l = {0};
    if (target->kind == GTM_TARGET_POLICY)
        return of_policy(look, target->index, NULL);
    if (target->kind == GTM_TARGET_POOL)
        return of_pool(look, target->index, false);
    l.users = add_endpoint(look, target->index, target->endpoint, &l);
    return l;
}

static void add(struct loss *to, const struct loss *part)
{
    to->all += part->all;
    to->doubted += part->doubted;
    to->sure = to->sure || part->sure;
}

static struct loss of_targets(struct look *look, const struct gtm_policy *p, struct places *places)
{
    struct loss l = {0};
    double all = 0, gone = 0, equal = 0, equal_gone = 0;
    bool active_sure = false, standby_well = false;
    for (size_t i = 0; i < p->to_count; i++) {
        struct loss part = of_target(look, &p->to[i]);
        add(&l, &part);
        count_place(places, &part);
        active_sure |= p->to[i].weight > 0 && part.sure;
        standby_well |= p->to[i].weight == 0 && is_well(&part);
        if (!part.sure && part.doubted == 0)
            continue;
        all += p->to[i].weight;
        gone += p->to[i].weight * part.users;
        equal += 1;
        equal_gone += part.users;
    }
    l.users = all > 0 ? gone / all : equal > 0 ? equal_gone / equal : 0;
    l.covered = all > 0 && standby_well && !active_sure;
    l.users = l.covered ? 0 : l.users;
    return l;
}

/* The policy's own pool, and those that its routes lead to: each has users of its own. */
static struct loss of_places(struct look *look, unsigned policy, struct places *places)
{
    const struct gtm_policy *p = &look->env->intent->policies[policy];
    bool regional = policy__is_geographic(p->steer) || p->steer == GTM_STEER_FAILOVER;
    struct loss l = {0};
    unsigned targets[POLICY_TARGETS_MAX];
    bool more;
    if (p->has_pool)
        l = of_pool(look, p->pool, regional);
    if (p->has_pool && regional && places)
        count_regions(look->env, p->pool, places);
    /* One region takes all users here in any case, so a whole one can take them from the others. */
    if (p->has_pool && p->steer == GTM_STEER_FAILOVER && l.sure &&
        !count_regions(look->env, p->pool, &(struct places){0})) {
        l.covered = true;
        l.users = 0;
    }
    unsigned count = policy__route_targets(p, targets, &more);
    for (unsigned n = 0; n < count; n++) {
        struct loss part = of_policy(look, targets[n], NULL);
        add(&l, &part);
        count_place(places, &part);
        l.covered &= part.doubted == 0 || part.covered;
        l.users = part.users > l.users ? part.users : l.users;
    }
    return l;
}

/* As deep as policies nest, which is bounded. */
static struct loss of_policy(struct look *look, unsigned policy, struct places *places)
{
    const struct gtm_policy *p = &look->env->intent->policies[policy];
    bool split = p->steer == GTM_STEER_WEIGHTED && !p->has_pool;
    struct loss l = split ? of_targets(look, p, places) : of_places(look, policy, places);
    if (l.sure || l.doubted == 0 || !p->has_backup || p->all_down != GTM_ALL_DOWN_BACKUP)
        return l;
    double limit = look->limit;
    struct loss backup = of_target(look, &p->backup);
    look->limit = limit; /* what is in doubt there covers nothing */
    l.covered = l.sure = is_well(&backup);
    l.users = l.covered ? 0 : l.users;
    return l;
}

static bool loses_little(const struct look *look, const struct loss *l, const struct places *places)
{
    double most = look->limit + NEARLY, all = (double)l->all;
    size_t count = places->gone + places->well;
    if (l->covered || l->users <= most || (double)l->doubted <= most * all)
        return true;
    return places->well > 0 && (double)places->gone <= most * (double)count;
}

bool policy__believes(const struct policy_env *env, unsigned policy, enum policy_mode *ret_mode)
{
    struct look look = {.env = env, .limit = 1};
    struct places places = {0};
    if (gtm_states_doubts(env->states) == 0)
        return false;
    struct loss l = of_policy(&look, policy, &places);
    if (l.doubted == 0 || !l.sure || !loses_little(&look, &l, &places))
        return false;
    *ret_mode = POLICY_NORMAL;
    if (policy__own_any(env, policy, POLICY_LEVEL_SURE))
        return true;
    *ret_mode = POLICY_BACKUP;
    return policy__any(env, policy, POLICY_LEVEL_SURE);
}

void policy__say_doubt(const struct policy_env *env, unsigned policy, enum policy__level level)
{
    struct look look = {.env = env, .limit = 1};
    if (!env->say || gtm_states_doubts(env->states) == 0 || level > POLICY_LEVEL_SERVING)
        return;
    struct loss l = of_policy(&look, policy, NULL);
    if (l.doubted == 0)
        return;
    if (level == POLICY_LEVEL_SURE)
        policy__say(env,
                    "%zu of %zu endpoints of policy %s began to fail by content (status, body, "
                    "certificate) at once: they count as down, because it has healthy ones",
                    l.doubted, l.all, env->intent->policies[policy].name);
    else
        policy__say(env,
                    "panic: %zu of %zu endpoints of policy %s began to fail by content (status, "
                    "body, certificate) at once: they stay in the answers, because that is more "
                    "than %.4g %% of all it has",
                    l.doubted, l.all, env->intent->policies[policy].name, look.limit * 100);
}

/* --- for people --- */

unsigned policy_doubt(const struct policy_env *env, unsigned policy)
{
    struct look look = {.env = env, .limit = 1};
    enum policy_mode mode;
    if (gtm_states_doubts(env->states) == 0 || of_policy(&look, policy, NULL).doubted == 0)
        return 0;
    return policy__believes(env, policy, &mode) ? POLICY_DOUBT_BELIEVED : POLICY_DOUBT_HELD;
}

struct marks {
    const bool *panic;
    uint8_t *ret;
    unsigned family, bits;
};

static void mark(void *ctx, unsigned pool)
{
    const struct marks *m = ctx;
    if (m->panic[pool * 2 + m->family])
        m->ret[pool * 2 + m->family] |= (uint8_t)m->bits;
}

int policy_doubts(const struct gtm_intent *intent, const struct gtm_states *states,
                  const bool *panic, uint8_t *ret)
{
    memset(ret, 0, intent->pools_count * 2);
    if (gtm_states_doubts(states) == 0)
        return GTM_OK;
    bool *asked = gtm_calloc(intent->policies_count + 1, sizeof(*asked));
    if (!asked)
        return GTM_ENOMEM;
    for (size_t z = 0; z < intent->zones_count; z++)
        for (size_t n = 0; n < intent->zones[z].names_count; n++)
            if (intent->zones[z].names[n].has_policy)
                asked[intent->zones[z].names[n].policy] = true;
    for (unsigned i = 0; i < intent->policies_count * 2; i++) {
        struct policy_env env = {.intent = intent, .states = states, .family = i % 2};
        bool used = asked[i / 2] || intent->policies[i / 2].followed.name;
        struct marks marks = {panic, ret, i % 2, used ? policy_doubt(&env, i / 2) : 0};
        if (marks.bits)
            policy_pools(intent, i / 2, mark, &marks);
    }
    gtm_free(asked);
    return GTM_OK;
}
