/* SPDX-License-Identifier: Apache-2.0
 *
 * What this node's own probes may do beside the verdicts it follows: take out what they see down
 * while no verdict comes of it. See follow.h; how long they wait is policies/role.h's.
 */
#include "gtm/base/mem.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/state/follow.h"
#include "gtm/traffic/state/state_int.h"

#include <string.h>

/* --- what they see --- */

int gtm_state__own_prepared(struct gtm_state_next *next)
{
    const struct gtm_intent *intent = next->facts->intent;
    next->own = gtm_calloc(intent->pools_count + 1, sizeof(*next->own));
    next->serving = gtm_calloc(intent->regions_count + 1, sizeof(*next->serving));
    next->sheds = gtm_calloc(intent->pools_count * intent->regions_count + 1, sizeof(*next->sheds));
    if (!next->own || !next->serving || !next->sheds)
        return GTM_ENOMEM;
    for (size_t i = 0; i < next->slots_count; i++) {
        const struct gtm_slot *slot = &next->slots[i];
        size_t at = (next->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
        next->own[slot->pool].down += slot->health == GTM_HEALTH_DOWN;
        next->own[slot->pool].revived |= next->addresses[at].revived;
    }
    return 0;
}

void gtm_state__own_heard(struct gtm_state *state, struct gtm_slot *slot, enum gtm_health old,
                          const struct gtm_change *change)
{
    struct gtm_own *own = &state->now->own[slot->pool];
    (void)change;
    gtm_invariant(old != GTM_HEALTH_DOWN || own->down > 0, "what comes up was counted as down");
    own->down += slot->health == GTM_HEALTH_DOWN;
    own->down -= old == GTM_HEALTH_DOWN;
    own->due = true;
    slot->stale_until_ms = slot->offline_until_ms = 0;
    if (state->opts.observed)
        state->opts.observed(state->opts.ctx, slot->pool);
}

/* The leader keeps it although it fails checks. Without etcd, only a good answer says that this is
 * still right. */
static bool is_kept(const struct gtm_state *state, size_t at)
{
    const struct gtm_state_next *now = state->now;
    return (now->facts->recovery[at].kept || now->facts->panic_held[at]) &&
           (state->follow->own_checks == GTM_OWN_ALL ? gtm_state__answers : gtm_state__connects)(
               now, now, &now->addresses[at]);
}

/* They see the address down, the verdict does not, and users would go there. What an operator
 * ordered is no matter of health. */
static bool differs(const struct gtm_state *state, size_t pool, size_t endpoint,
                    enum gtm_family family)
{
    const struct gtm_state_next *now = state->now;
    const struct gtm_facts *facts = now->facts;
    size_t at = (facts->base[pool] + endpoint) * 2 + family;
    const struct gtm_address *address = &now->addresses[at];
    return address->first && address->verdict != GTM_HEALTH_DOWN && !is_kept(state, at) &&
           gtm_state__merged(now, pool, address, address->held || facts->panic_held[at], NULL) ==
               GTM_HEALTH_DOWN &&
           (address->local || gtm_states_serves(facts->states, pool, endpoint, family)) &&
           gtm_states_effective(facts->states, pool, endpoint, family).admin == GTM_ADMIN_AUTO;
}

/* --- never the last --- */

/* Endpoints of the pool that serve in the family are counted in now->serving, by region. */
static void count_serving(struct gtm_state_next *now, size_t pool, enum gtm_family family)
{
    const struct gtm_intent *intent = now->facts->intent;
    const struct gtm_pool *p = &intent->pools[pool];
    memset(now->serving, 0, intent->regions_count * sizeof(*now->serving));
    for (size_t e = 0; e < p->endpoints_count; e++)
        now->serving[p->endpoints[e].region] +=
            gtm_states_serves(now->facts->states, pool, e, family);
}

/* Does anything else in these regions (NULL: in any) serve? */
static bool others_in(const struct gtm_state_next *now, const unsigned *regions, size_t count,
                      unsigned own_region, bool serves)
{
    for (size_t i = 0; i < count; i++) {
        unsigned region = regions ? regions[i] : (unsigned)i;
        if (now->serving[region] > (region == own_region && serves))
            return true;
    }
    return false;
}

static bool last_of_list(const struct gtm_state_next *now, const unsigned *regions, size_t count,
                         unsigned own_region, bool serves)
{
    for (size_t i = 0; i < count; i++)
        if (regions[i] == own_region)
            return !others_in(now, regions, count, own_region, serves);
    return false; /* this list does not have it */
}

/* Is it the last that serves of what a policy names one by one? Pools and policies among them have
 * their own last ones. */
static bool last_target(const struct gtm_facts *facts, const struct gtm_policy *policy, size_t pool,
                        size_t endpoint, enum gtm_family family)
{
    bool named = false;
    for (size_t i = 0; i < policy->to_count; i++) {
        const struct gtm_target *to = &policy->to[i];
        if (to->kind == GTM_TARGET_ENDPOINT && to->index == pool && to->endpoint == endpoint)
            named = true;
        else if (to->kind != GTM_TARGET_ENDPOINT ||
                 gtm_states_serves(facts->states, to->index, to->endpoint, family))
            return false;
    }
    return named;
}

/* Would an answer be left with nothing that serves without this address? Of the pool, of the
 * policies' lists of regions, or of what weighted ones name by endpoint. */
static bool last_one(const struct gtm_state_next *now, size_t pool, size_t endpoint,
                     enum gtm_family family)
{
    const struct gtm_intent *intent = now->facts->intent;
    unsigned region = intent->pools[pool].endpoints[endpoint].region;
    bool serves = gtm_states_serves(now->facts->states, pool, endpoint, family);
    if (!others_in(now, NULL, intent->regions_count, region, serves))
        return true;
    for (uint32_t u = now->first_use[pool]; u; u = now->uses[u - 1].next) {
        const struct gtm_policy *policy = &intent->policies[now->uses[u - 1].policy];
        if (last_target(now->facts, policy, pool, endpoint, family))
            return true;
        if (!policy->has_pool || policy->pool != pool)
            continue;
        if (last_of_list(now, policy->order, policy->order_count, region, serves))
            return true;
        for (size_t r = 0; r < policy->routes_count; r++)
            if (last_of_list(now, policy->routes[r].regions, policy->routes[r].regions_count,
                             region, serves))
                return true;
    }
    return false;
}

/* --- out and back --- */

static void put(struct gtm_state *state, size_t pool, size_t endpoint, enum gtm_family family,
                bool out, const char *cause)
{
    struct gtm_state_next *now = state->now;
    struct gtm_address *address = &now->addresses[(now->facts->base[pool] + endpoint) * 2 + family];
    uint32_t *serving = &now->serving[now->facts->intent->pools[pool].endpoints[endpoint].region];
    *serving -= gtm_states_serves(now->facts->states, pool, endpoint, family);
    address->local = out;
    gtm_state__put_health(state, pool, endpoint, family,
                          out ? GTM_HEALTH_DOWN : (enum gtm_health)address->verdict, cause);
    *serving += gtm_states_serves(now->facts->states, pool, endpoint, family);
}

/* Own probes about one address: out, back, or as it is. `spared`: it is needed as the last. */
static void weigh(struct gtm_state *state, size_t pool, size_t endpoint, enum gtm_family family,
                  bool spared)
{
    struct gtm_state_next *now = state->now;
    struct gtm_address *address = &now->addresses[(now->facts->base[pool] + endpoint) * 2 + family];
    bool down = differs(state, pool, endpoint, family);
    if (!down)
        address->wait = (struct policy_wait){0};
    bool may = state->follow->own_checks == GTM_OWN_ALL ||
               (state->follow->own_checks == GTM_OWN_KEEP && address->local) ||
               (state->follow->own_checks != GTM_OWN_NOTHING && address->wait.alone);
    may &= address->local || !gtm_state__failed_offline(now, address);
    bool last = down && may && (spared || last_one(now, pool, endpoint, family));
    bool out = down && may && !last;
    /* What their own panic holds: answers with others that are well go without it, as ever. */
    bool doubted = now->facts->panic_held[(now->facts->base[pool] + endpoint) * 2 + family] ||
                   (address->held && state->follow->own_checks == GTM_OWN_ALL);
    gtm_states_set_doubted(now->facts->states, pool, endpoint, family, doubted, &now->touched);
    if (out == address->local)
        return;
    put(state, pool, endpoint, family, out,
        out     ? "no health status is agreed, and this node's own checks see it down"
        : last  ? "by the agreed health status nothing else is left"
        : !down ? "this node's own checks see it up again"
                : "the agreed health status is followed again");
}

static void note_content(const struct gtm_state *state, size_t pool, struct gtm_address *address)
{
    bool content = gtm_state__by_content(state->now, pool, address);
    if (content != (address->content_ms != 0))
        address->content_ms = content ? gtm_state__panic_now(state) : 0;
}

/* Do own probes of the pool see a panic? Marks what is held. */
static void own_panic(struct gtm_state *state, size_t pool)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        struct gtm_address *first = &state->now->addresses[facts->base[pool] * 2 + f];
        bool on = false, any = false;
        for (size_t e = 0; e < p->endpoints_count; e++) {
            note_content(state, pool, &first[e * 2]);
            if (first[e * 2].content_ms && first[e * 2].verdict == GTM_HEALTH_DOWN)
                first[e * 2].content_ms = 1; /* it was believed, whenever this node saw it */
            on = on || first[e * 2].held;
            any = any || first[e * 2].held || first[e * 2].content_ms;
        }
        size_t count = 0, i = 0;
        struct policy_panic_address *list =
            any ? gtm_state__panic_list(state->now, pool, (enum gtm_family)f, &count) : NULL;
        if (list) /* without memory it stays as decided */
            policy_panic(list, count, p->panic, on, gtm_state__panic_now(state));
        for (size_t e = 0; list && e < p->endpoints_count; e++)
            if (gtm_endpoint_has(&p->endpoints[e], f))
                first[e * 2].held = list[i++].held;
        gtm_free(list);
    }
}

/* Do own probes see everything down that serves by the verdict? */
static bool is_stranded(const struct gtm_state *state, size_t pool, enum gtm_family family)
{
    const struct gtm_state_next *now = state->now;
    for (size_t e = 0; e < now->facts->intent->pools[pool].endpoints_count; e++)
        if (!now->addresses[(now->facts->base[pool] + e) * 2 + family].revived &&
            gtm_states_serves(now->facts->states, pool, e, family) &&
            !differs(state, pool, e, family))
            return false;
    return true;
}

static bool is_kept_out(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    const struct gtm_order *order = gtm_facts_order_over(facts, pool, endpoint);
    return order &&
           (order->kind != GTM_ORDER_SHIFT || policy_shift_now(&order->shift) == GTM_SHARE_FULL);
}

/* Without etcd, no new verdict brings back an endpoint that has recovered. Drains still hold. */
static void revive(struct gtm_state *state, size_t pool, enum gtm_family family)
{
    struct gtm_state_next *now = state->now;
    const struct gtm_pool *p = &now->facts->intent->pools[pool];
    bool stranded = state->follow->own_checks == GTM_OWN_ALL && is_stranded(state, pool, family);
    now->own[pool].revived &= family != GTM_FAMILY_V4;
    for (size_t e = 0; e < p->endpoints_count; e++) {
        size_t at = (now->facts->base[pool] + e) * 2 + family;
        struct gtm_address *a = &now->addresses[at];
        bool revived = stranded && !a->local &&
                       (a->verdict == GTM_HEALTH_DOWN ||
                        now->facts->recovery[at].state != POLICY_RECOVERY_SERVING) &&
                       !is_kept_out(now->facts, pool, e) &&
                       gtm_state__merged(now, pool, a, false, NULL) == GTM_HEALTH_UP;
        now->own[pool].revived |= revived;
        if (revived == a->revived)
            continue;
        a->revived = revived;
        gtm_state__put_health(
            state, pool, e, family, revived ? GTM_HEALTH_UP : (enum gtm_health)a->verdict,
            revived ? "no health status is agreed, and this node's own checks see nothing else up"
                    : "the agreed health status is followed again");
        state->machine->put_share(state, now, pool, e, family);
    }
}

/* If all look down, those that still answer come first and stay. Otherwise an overloaded server
 * might leave, and a dead one be the last. */
static void weigh_family(struct gtm_state *state, size_t pool, enum gtm_family family)
{
    const struct gtm_state_next *now = state->now;
    const struct gtm_pool *p = &now->facts->intent->pools[pool];
    const struct gtm_address *first = &now->addresses[now->facts->base[pool] * 2 + family];
    bool stranded = is_stranded(state, pool, family);
    for (size_t e = 0; stranded && e < p->endpoints_count; e++)
        if (gtm_state__answers(now, now, &first[e * 2]))
            weigh(state, pool, e, family, true);
    for (size_t e = 0; e < p->endpoints_count; e++)
        if (gtm_endpoint_has(&p->endpoints[e], family) &&
            !(stranded && gtm_state__answers(now, now, &first[e * 2])))
            weigh(state, pool, e, family, false);
}

static void weigh_pool(struct gtm_state *state, size_t pool)
{
    state->now->own[pool].due = false;
    own_panic(state, pool);
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        revive(state, pool, (enum gtm_family)f);
        count_serving(state->now, pool, (enum gtm_family)f);
        weigh_family(state, pool, (enum gtm_family)f);
    }
}

void gtm_state__weigh_due(struct gtm_state *state)
{
    const struct gtm_state_next *now = state->now;
    for (size_t p = 0; p < now->facts->intent->pools_count; p++)
        if (now->own[p].due)
            weigh_pool(state, p);
}

void gtm_state__weigh_again(struct gtm_state *state)
{
    const struct gtm_state_next *now = state->now;
    for (size_t p = 0; p < now->facts->intent->pools_count; p++)
        now->own[p].due = now->own[p].due || now->own[p].down > 0 || now->own[p].revived;
}

void gtm_state_own_checks(struct gtm_state *state, enum gtm_own_checks may)
{
    gtm_invariant(state->follow, "only who follows has checks beside the verdicts");
    if (!state->now)
        return;
    if (state->follow->own_checks != (uint8_t)may)
        gtm_state__weigh_again(state);
    state->follow->own_checks = (uint8_t)may;
    gtm_state__publish(state);
}

size_t gtm_state_isolated_out(const struct gtm_state *state)
{
    size_t n = 0;
    for (size_t i = 0; state->now && i < state->now->facts->endpoints * 2; i++)
        n += state->now->addresses[i].local;
    return n;
}

bool gtm_state_taken_out(const struct gtm_state *state, size_t pool, size_t endpoint,
                         enum gtm_family family)
{
    return state->now->addresses[(state->now->facts->base[pool] + endpoint) * 2 + family].local;
}

/* --- what waits for an answer --- */

/* Of what own probes see down of the address, has all been answered? */
static bool answered(const struct gtm_state_next *now, const struct gtm_address *address,
                     gtm_state_answered_fn *fn, void *ctx)
{
    bool all = fn != NULL;
    for (uint32_t i = address->first; i && all; i = now->slots[i - 1].next) {
        const struct gtm_slot *slot = &now->slots[i - 1];
        all = slot->health != GTM_HEALTH_DOWN ||
              fn(ctx, slot->pool, slot->endpoint, slot->monitor, (enum gtm_family)slot->family);
    }
    return all;
}

struct looking {
    gtm_state_answered_fn *answered;
    void *ctx;
    uint64_t now_ms, before_ms; /* of this look and of the last one */
    struct gtm_state_alone found;
};

/* It has been so since they saw it, or since the last look. */
static uint64_t since_when(const struct gtm_state *state, size_t pool, size_t endpoint,
                           enum gtm_family family, const struct looking *l)
{
    uint64_t seen_ms = gtm_state_seen_down_ms(state, pool, endpoint, family);
    uint64_t most_ms = l->now_ms - l->before_ms;
    return l->now_ms - (seen_ms < most_ms ? seen_ms : most_ms);
}

static void look_at(struct gtm_state *state, size_t pool, size_t endpoint, enum gtm_family family,
                    struct looking *l)
{
    struct gtm_state_next *now = state->now;
    struct gtm_address *address = &now->addresses[(now->facts->base[pool] + endpoint) * 2 + family];
    struct policy_wait *wait = &address->wait;
    if (!differs(state, pool, endpoint, family)) {
        *wait = (struct policy_wait){0};
        return;
    }
    bool was = wait->alone;
    bool is = policy_wait(wait, answered(now, address, l->answered, l->ctx),
                          since_when(state, pool, endpoint, family, l), l->now_ms);
    uint64_t ends_ms = policy_wait_ends_ms(wait);
    now->own[pool].due = now->own[pool].due || was != is;
    l->found.count += is;
    if (ends_ms && (!l->found.again_ms || ends_ms < l->found.again_ms))
        l->found.again_ms = ends_ms;
}

struct gtm_state_alone gtm_state_alone(struct gtm_state *state, gtm_state_answered_fn *fn,
                                       void *ctx)
{
    struct gtm_state_next *now = state->now;
    struct looking l = {.answered = fn, .ctx = ctx, .now_ms = gtm_mono_ms(state->clock) + 1};
    l.before_ms = state->follow->alone_ms ? state->follow->alone_ms : l.now_ms;
    state->follow->alone_ms = l.now_ms;
    for (size_t p = 0; now && p < now->facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &now->facts->intent->pools[p];
        for (size_t e = 0; now->own[p].down > 0 && e < pool->endpoints_count; e++)
            for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
                if (gtm_endpoint_has(&pool->endpoints[e], f))
                    look_at(state, p, e, (enum gtm_family)f, &l);
    }
    return l.found;
}

bool gtm_state_lone(const struct gtm_state *state, struct gtm_state_lone *ret)
{
    const struct gtm_state_next *now = state->now;
    for (size_t i = 0; now && i < now->slots_count; i++) {
        const struct gtm_slot *slot = &now->slots[i];
        size_t at = (now->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
        if (!now->addresses[at].wait.alone || slot->health != GTM_HEALTH_DOWN)
            continue;
        *ret = (struct gtm_state_lone){.pool = slot->pool,
                                       .endpoint = slot->endpoint,
                                       .monitor = slot->monitor,
                                       .family = (enum gtm_family)slot->family,
                                       .evidence = slot->evidence ? slot->evidence : "",
                                       .since_ms = slot->since_ms};
        return true;
    }
    return false;
}

size_t gtm_state_unheard(const struct gtm_state *state)
{
    const struct gtm_state_next *now = state->now;
    size_t n = 0;
    for (size_t i = 0; now && i < now->slots_count; i++) {
        const struct gtm_slot *slot = &now->slots[i];
        n += slot->health == GTM_HEALTH_UNKNOWN &&
             now->facts->intent->monitors[slot->monitor].kind != GTM_MONITOR_PUSH &&
             !gtm_states_unresolved(now->facts->states, slot->pool, slot->endpoint,
                                    (enum gtm_family)slot->family);
    }
    return n;
}
