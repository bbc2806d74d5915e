/* SPDX-License-Identifier: Apache-2.0
 *
 * The machine that follows: verdicts from the store become facts. See follow.h; what own probes may
 * do beside them is in own.c.
 */
#include "gtm/traffic/state/follow.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/traffic/state/state_int.h"

#include <stdio.h>
#include <string.h>

#define HOSTS_STEP_MS 500

/* --- verdicts --- */

void gtm_state__put_health(struct gtm_state *state, size_t pool, size_t endpoint, unsigned family,
                           enum gtm_health health, const char *cause)
{
    struct gtm_states *states = state->now->facts->states;
    enum gtm_health old = gtm_states_get(states, pool, endpoint, family).health;
    if (health == old)
        return;
    gtm_states_set_health(states, pool, endpoint, family, health, &state->now->touched);
    gtm_touched_add(&state->now->touched, pool); /* unknown → up moves no answer, but the words */
    gtm_state__tell_health(state, pool, endpoint, old, health, cause);
}

static void put_share(const struct gtm_state *state, struct gtm_state_next *next, size_t pool,
                      size_t endpoint, unsigned family)
{
    struct gtm_facts *facts = next->facts;
    if (gtm_endpoint_host_only(&facts->intent->pools[pool].endpoints[endpoint])) {
        /* Verdicts list addresses only, so each node works this share out from the overrides. */
        gtm_state__put_share(state, next, pool, endpoint, family);
        return;
    }
    const struct gtm_address *address =
        &next->addresses[(facts->base[pool] + endpoint) * 2 + family];
    unsigned share = GTM_SHARE_FULL - (address->revived ? 0 : address->withheld);
    gtm_states_set_share(
        facts->states, pool, endpoint, (enum gtm_family)family,
        gtm_facts_practised_share(facts, pool, endpoint, (enum gtm_family)family, share),
        next == state->now ? &next->touched : NULL);
}

static void put_address(struct gtm_state *state, size_t pool, size_t endpoint,
                        const struct gtm_verdict_address *from)
{
    struct gtm_facts *facts = state->now->facts;
    size_t at = (facts->base[pool] + endpoint) * 2 + from->family;
    struct gtm_address *address = &state->now->addresses[at];
    address->verdict = from->health;
    address->not_last_good = !gtm_state__last_good_of(from);
    if (!address->local && !address->revived)
        gtm_state__put_health(state, pool, endpoint, from->family, (enum gtm_health)from->health,
                              from->cause);
    facts->since_ms[at] = from->since_ms;
    facts->panic_held[at] = from->held;
    gtm_states_set_doubted(facts->states, pool, endpoint, (enum gtm_family)from->family, from->held,
                           &state->now->touched);
    facts->recovery[at] = gtm_state__recovery_of(state, from);
    address->withheld = (uint16_t)(from->share < GTM_SHARE_FULL ? GTM_SHARE_FULL - from->share : 0);
    gtm_state__believe(state, pool, endpoint, (enum gtm_family)from->family, from->pretended);
    put_share(state, state->now, pool, endpoint, from->family);
}

/* After all healths, which move the marks. */
static void put_last_good(struct gtm_state *state, size_t pool, size_t endpoint,
                          const struct gtm_verdict_address *from)
{
    struct gtm_states *states = state->now->facts->states;
    enum gtm_family family = (enum gtm_family)from->family;
    bool good = gtm_state__last_good_of(from);
    if (gtm_states_last_good(states, pool, endpoint, family) == good)
        return;
    gtm_states_set_last_good(states, pool, endpoint, family, good);
    gtm_touched_add(&state->now->touched, pool);
}

static void each_address(struct gtm_state *state, size_t pool, const struct gtm_verdict_doc *doc,
                         void (*put)(struct gtm_state *state, size_t pool, size_t endpoint,
                                     const struct gtm_verdict_address *from))
{
    const struct gtm_pool *p = &state->now->facts->intent->pools[pool];
    for (size_t i = 0; i < doc->count; i++) {
        const struct gtm_verdict_address *from = &doc->addresses[i];
        int e = gtm_pool_endpoint_near(p, from->endpoint, i);
        if (e >= 0 && from->family < GTM_FAMILY_COUNT && from->health < GTM_HEALTH_COUNT &&
            gtm_endpoint_has(&p->endpoints[e], (enum gtm_family)from->family))
            put(state, pool, (size_t)e, from);
    }
}

static void put_shed(const struct gtm_state *state, struct gtm_state_next *next, size_t pool,
                     size_t region)
{
    struct gtm_facts *facts = next->facts;
    gtm_states_set_shed(facts->states, pool, region,
                        (unsigned)gtm_max(next->sheds[pool * facts->intent->regions_count + region],
                                          gtm_facts_practised_shed(facts, pool, region)),
                        next == state->now ? &next->touched : NULL);
}

static void put_region_sheds(struct gtm_state *state, struct gtm_state_next *next, unsigned region)
{
    for (size_t p = 0; p < next->facts->intent->pools_count; p++)
        put_shed(state, next, p, region);
}

void gtm_state__follow_again(struct gtm_state *state)
{
    struct gtm_state_next *now = state->now;
    const struct gtm_intent *intent = now->facts->intent;
    for (size_t p = 0; p < intent->pools_count; p++) {
        bool any = now->own[p].sheds || gtm_states_sheds(now->facts->states, p) > 0;
        for (size_t r = 0; any && r < intent->regions_count; r++)
            put_shed(state, now, p, r);
        now->splits[p].on = false;
    }
    for (size_t t = 0; t < intent->capacity.shed_count; t++)
        gtm_states_set_away(now->facts->states, t, now->away[t], &now->touched);
}

static void put_sheds(struct gtm_state *state, size_t pool, const struct gtm_verdict_doc *doc)
{
    const struct gtm_intent *intent = state->now->facts->intent;
    struct gtm_states *states = state->now->facts->states;
    bool *sheds = &state->now->own[pool].sheds, any = *sheds;
    *sheds = false;
    for (size_t i = 0; i < doc->weights_count && !*sheds; i++)
        *sheds = !doc->weights[i].policy;
    any = any || *sheds || gtm_states_sheds(states, pool) > 0;
    for (size_t r = 0; any && r < intent->regions_count; r++) {
        uint32_t shed = 0;
        for (size_t i = 0; i < doc->weights_count; i++)
            if (!doc->weights[i].policy && !strcmp(doc->weights[i].name, intent->regions[r].name))
                shed = doc->weights[i].value;
        state->now->sheds[pool * intent->regions_count + r] =
            (uint16_t)(shed < GTM_SHARE_FULL ? shed : GTM_SHARE_FULL);
        put_shed(state, state->now, pool, r);
    }
}

/* Balanced weights of one policy; those it does not name have the configured ones. */
static void put_balance(struct gtm_state *state, size_t policy, const struct gtm_verdict_doc *doc)
{
    const struct gtm_intent *intent = state->now->facts->intent;
    struct gtm_states *states = state->now->facts->states;
    const struct gtm_policy *p = &intent->policies[policy];
    const struct gtm_pool *pool = &intent->pools[p->pool];
    uint32_t *weights = NULL;
    for (size_t i = 0; i < doc->weights_count; i++) {
        const struct gtm_verdict_weight *w = &doc->weights[i];
        int e = w->policy && !strcmp(w->policy, p->name) ? gtm_pool_endpoint(pool, w->name) : -1;
        if (e < 0)
            continue;
        if (!weights) {
            weights = gtm_calloc(pool->endpoints_count, sizeof(*weights));
            if (!weights)
                return; /* the old ones stay until the next verdict */
            for (size_t n = 0; n < pool->endpoints_count; n++)
                weights[n] = pool->endpoints[n].weight;
        }
        weights[e] = w->value;
    }
    if ((weights || gtm_states_balance(states, policy)) &&
        gtm_states_set_balance(states, policy, weights, weights ? pool->endpoints_count : 0,
                               &state->now->touched) != GTM_OK)
        gtm_log(GTM_LOG_ERROR, "state", "out of memory: balanced weights stay as they were",
                gtm_kv_str("policy", p->name));
    gtm_free(weights);
}

static void put_panic(struct gtm_state *state, size_t pool, const struct gtm_verdict_doc *doc)
{
    struct gtm_facts *facts = state->now->facts;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        bool *panic = &facts->panic[pool * 2 + f];
        if (*panic == doc->panic[f])
            continue;
        *panic = doc->panic[f];
        gtm_touched_add(&state->now->touched, pool);
        char subject[GTM_NAME_MAX + 8];
        snprintf(subject, sizeof(subject), "pool/%s", facts->intent->pools[pool].name);
        gtm_events_add(state->opts.events,
                       &(struct gtm_event){.type = GTM_EVENT_PANIC,
                                           .level = *panic ? GTM_LOG_ERROR : GTM_LOG_INFO,
                                           .subject = subject,
                                           .from = *panic ? "off" : "on",
                                           .to = *panic ? "on" : "off",
                                           .cause = *panic ? "failures of content are held"
                                                           : "failures of content are believed"});
    }
}

/* --- gradual drains --- */

struct hosts {
    const struct gtm_state *state;
    struct gtm_state_next *next;
};

static void put_host(void *ctx, size_t pool, size_t endpoint)
{
    const struct hosts *h = ctx;
    if (gtm_endpoint_host_only(&h->next->facts->intent->pools[pool].endpoints[endpoint]))
        for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
            put_share(h->state, h->next, pool, endpoint, f);
}

static void put_hosts(const struct gtm_state *state, struct gtm_state_next *next)
{
    const struct gtm_intent *intent = next->facts->intent;
    for (size_t p = 0; p < intent->pools_count; p++)
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++)
            put_host(&(struct hosts){state, next}, p, e);
}

struct taking {
    const struct gtm_facts *facts;
    bool any, hosts;
};

static void take(void *ctx, size_t pool, size_t endpoint)
{
    struct taking *t = ctx;
    t->hosts |= gtm_endpoint_host_only(&t->facts->intent->pools[pool].endpoints[endpoint]);
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        if (gtm_endpoint_has(&t->facts->intent->pools[pool].endpoints[endpoint], f) &&
            gtm_states_share(t->facts->states, pool, endpoint, (enum gtm_family)f) > 0)
            t->any = true;
}

/* Does anything that the order names still take users? */
static bool takes_users(const struct gtm_state *state, const struct gtm_state_next *next,
                        const char *key, const struct gtm_order *order)
{
    struct taking t = {.facts = next->facts};
    gtm_facts_each(next->facts, key, take, &t);
    t.any |= t.hosts && gtm_wall_ms(state->clock) - order->since_ms < (int64_t)order->over_ms;
    if (t.any && t.hosts)
        gtm_timer_soon(state->follow->hosts_timer, HOSTS_STEP_MS);
    return t.any;
}

/* Which of them are over, by the shares in force. */
static void follow_drains(struct gtm_state *state, struct gtm_state_next *next)
{
    size_t it = 0;
    const char *key;
    void *value;
    next->drains = 0;
    while (gtm_map_next(next->facts->orders.map, &it, &key, &value)) {
        struct gtm_order *o = value;
        if (o->admin != GTM_ADMIN_DRAIN || o->over_ms == 0)
            continue;
        next->drains++;
        bool was = o->draining;
        o->draining = takes_users(state, next, key, o);
        if (was != o->draining)
            gtm_facts_apply_order(next->facts, key, next == state->now ? &next->touched : NULL);
    }
}

static void step_hosts(void *arg)
{
    struct gtm_state *state = arg;
    if (!state->now)
        return;
    follow_drains(state, state->now);
    put_hosts(state, state->now);
    gtm_state__publish(state);
}

/* --- from the store --- */

void gtm_state_follow_verdict(struct gtm_state *state, size_t pool,
                              const struct gtm_verdict_doc *doc)
{
    struct gtm_state_next *now = state->now;
    gtm_invariant(state->follow, "verdicts are for who follows");
    if (!now || pool >= now->facts->intent->pools_count)
        return;
    each_address(state, pool, doc, put_address);
    put_sheds(state, pool, doc);
    now->splits[pool].on = false; /* they are the leader's again */
    gtm_state__put_away(now, pool, doc, &now->touched);
    for (uint32_t u = now->first_use[pool]; u; u = now->uses[u - 1].next) {
        size_t i = now->uses[u - 1].policy;
        const struct gtm_policy *policy = &now->facts->intent->policies[i];
        if (gtm_state__balances(policy) && policy->pool == pool)
            put_balance(state, i, doc);
    }
    put_panic(state, pool, doc);
    gtm_state__follow_locals(state, pool, doc);
    if (now->drains > 0)
        follow_drains(state, now);
    each_address(state, pool, doc, put_last_good);
}

void gtm_state_followed(struct gtm_state *state)
{
    if (!state->now)
        return;
    gtm_state__weigh_again(state); /* what was not the last one may be it by these verdicts */
    gtm_state__publish(state);
}

/* --- the machine --- */

static int prepare(struct gtm_state *state, struct gtm_state_next *next)
{
    int rc = state->now ? 0 : gtm_state__boot_orders(state, next);
    if (!rc)
        rc = gtm_state__own_prepared(next);
    if (rc)
        return rc;
    follow_drains(state, next);
    gtm_facts_apply_orders(next->facts);
    put_hosts(state, next);
    return GTM_OK;
}

static void committed(struct gtm_state *state)
{
    follow_drains(state, state->now);
    gtm_state__publish(state);
}

static void ordered(struct gtm_state *state, const char *key)
{
    if (strcmp(key, GTM_AUTOMATION_KEY) != 0)
        follow_drains(state, state->now);
    if (strncmp(key, "shift/", 6) == 0)
        gtm_facts_apply_order(state->now->facts, key, &state->now->touched);
    gtm_facts_each(state->now->facts, key, put_host, &(struct hosts){state, state->now});
    gtm_state__weigh_again(state);
}

static void free_follow(struct gtm_state *state)
{
    if (state->follow)
        gtm_timer_free(state->follow->hosts_timer);
    gtm_free(state->follow);
}

static const struct gtm_state_machine machine = {.prepare = prepare,
                                                 .committed = committed,
                                                 .heard = gtm_state__own_heard,
                                                 .ordered = ordered,
                                                 .put_share = put_share,
                                                 .put_sheds = put_region_sheds,
                                                 .settle = gtm_state__weigh_due,
                                                 .free = free_follow};

struct gtm_state *gtm_state_new_follower(const struct gtm_state_opts *opts)
{
    struct gtm_state *state = gtm_state__new(opts, &machine);
    if (!state)
        return NULL;
    state->follow = gtm_calloc(1, sizeof(*state->follow));
    if (state->follow)
        state->follow->hosts_timer = gtm_timer_new(opts->loop, step_hosts, state);
    if (!state->follow || !state->follow->hosts_timer) {
        gtm_state_free(state);
        return NULL;
    }
    return state;
}
