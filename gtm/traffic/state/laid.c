/* SPDX-License-Identifier: Apache-2.0
 *
 * See laid.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/state_int.h"

#include <stdio.h>
#include <string.h>

struct gtm_laid {
    struct gtm_laid *next; /* by the ids of their drains */
    char key[GTM_ORDER_KEY_BYTES];
    bool drains, has_stored;
    struct gtm_order order, stored;
    bool changed;                 /* the facts do not have it yet */
    char why[GTM_LAID_WHY_BYTES]; /* it is held; "" = it is not */
};

static struct gtm_laid *find(const struct gtm_state *state, const char *key)
{
    struct gtm_laid *laid = state->laid;
    while (laid && strcmp(laid->key, key) != 0)
        laid = laid->next;
    return laid;
}

static void unlink_laid(struct gtm_state *state, const struct gtm_laid *laid)
{
    struct gtm_laid **at = &state->laid;
    while (*at && *at != laid)
        at = &(*at)->next;
    if (*at)
        *at = laid->next;
}

/* What holds without the drain. A stored order that was made from one is held with it. */
static const struct gtm_order *beneath(const struct gtm_laid *laid)
{
    return laid->drains && laid->has_stored && !laid->stored.emergency[0] ? &laid->stored : NULL;
}

static bool is_stored(const struct gtm_laid *laid)
{
    return laid->drains && laid->has_stored &&
           strcmp(laid->stored.emergency, laid->order.emergency) == 0;
}

/* --- the check --- */

void gtm_state_set_isolated(struct gtm_state *state, bool isolated)
{
    state->follow->isolated = isolated;
}

bool gtm_state_is_isolated(const struct gtm_state *state)
{
    return state->follow && (state->follow->isolated || state->follow->own_checks == GTM_OWN_ALL);
}

/* An overloaded server, or one with a wrong status, shows as well that the network works. */
bool gtm_state_sees_any_up(const struct gtm_state *state)
{
    for (size_t i = 0; state->now && i < state->now->slots_count; i++) {
        const struct gtm_slot *slot = &state->now->slots[i];
        if (slot->health == GTM_HEALTH_UP || slot->result == HEALTH_RESULT_STATUS ||
            health_history_struggles(&slot->history))
            return true;
    }
    return false;
}

/* region SIZE_MAX stands for all. */
static void believe_own_in(const struct gtm_state *state, struct gtm_states *states, size_t region)
{
    const struct gtm_state_next *now = state->now;
    if (!gtm_state_is_isolated(state) || (region != SIZE_MAX && !gtm_state_sees_any_up(state)))
        return;
    for (size_t i = 0; i < now->slots_count; i++) {
        const struct gtm_slot *slot = &now->slots[i];
        size_t at = (now->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
        const struct gtm_pool *pool = &now->facts->intent->pools[slot->pool];
        if ((region != SIZE_MAX && region != pool->endpoints[slot->endpoint].region) ||
            (now->facts->recovery[at].kept && gtm_state__answers(now, now, &now->addresses[at])))
            continue;
        if (slot->health == GTM_HEALTH_DOWN &&
            gtm_state__merged(now, slot->pool, &now->addresses[at], now->facts->panic_held[at],
                              NULL) == GTM_HEALTH_DOWN)
            gtm_states_set_health(states, slot->pool, slot->endpoint, (enum gtm_family)slot->family,
                                  GTM_HEALTH_DOWN, NULL);
    }
}

void gtm_state_believe_own(const struct gtm_state *state, struct gtm_states *states)
{
    believe_own_in(state, states, SIZE_MAX);
}

/* Own probes never take the last one out, but a drain must not make a dead server the last. */
static void believe_own(const struct gtm_state *state, struct gtm_states *states)
{
    if (state->follow && state->follow->own_checks == GTM_OWN_ALL)
        gtm_state_believe_own(state, states);
}

/* Drains the region in `states`, unless out says why not. */
static int try_drain(struct gtm_states *states, size_t region, char out[GTM_LAID_WHY_BYTES])
{
    const struct gtm_intent *intent = gtm_states_intent(states);
    int policy = -1, rc = policy_drain_takes(intent, states, region, &policy);
    out[0] = '\0';
    if (rc == GTM_OK && policy < 0)
        gtm_states_set_region_admin(states, region, GTM_ADMIN_DRAIN, NULL);
    else if (rc == GTM_OK)
        snprintf(out, GTM_LAID_WHY_BYTES, "%s is the last region that serves policy %s",
                 intent->regions[region].name, intent->policies[policy].name);
    return rc;
}

bool gtm_state_would_hold(const struct gtm_state *state, size_t region,
                          char out[GTM_LAID_WHY_BYTES])
{
    struct gtm_facts *facts = gtm_facts_clone(state->now->facts);
    int rc = GTM_ENOMEM;
    if (facts) {
        gtm_facts_unpractise(facts, state->clock);
        believe_own(state, facts->states);
        believe_own_in(state, facts->states, region);
        rc = try_drain(facts->states, region, out);
    }
    gtm_facts_free(facts);
    if (rc)
        snprintf(out, GTM_LAID_WHY_BYTES, "out of memory");
    return out[0] != '\0';
}

static void check(struct gtm_state *state, struct gtm_states *states, struct gtm_laid *laid)
{
    char why[GTM_LAID_WHY_BYTES] = "";
    int region = gtm_facts_find_region(state->now->facts, laid->key);
    /* Checks that may not change answers can confirm an operator's drain, but resume none. */
    if (region >= 0 && states && !laid->why[0])
        believe_own_in(state, states, (size_t)region);
    if (region >= 0 && (!states || try_drain(states, (size_t)region, why)))
        snprintf(why, sizeof(why), "out of memory");
    if (!why[0] != !laid->why[0]) {
        laid->changed = true;
        gtm_events_add(state->opts.events,
                       &(struct gtm_event){.type = GTM_EVENT_ADMIN_CHANGED,
                                           .level = GTM_LOG_WARN,
                                           .subject = laid->key,
                                           .from = why[0] ? "drain" : "held",
                                           .to = why[0] ? "held" : "drain",
                                           .cause = why[0] ? why : "another region serves again"});
    }
    memcpy(laid->why, why, sizeof(why));
}

static void check_all(struct gtm_state *state)
{
    struct gtm_states *states = gtm_states_clone(state->now->facts->states);
    for (const struct gtm_laid *laid = state->laid; states && laid; laid = laid->next) {
        int region = gtm_facts_find_region(state->now->facts, laid->key);
        if (region >= 0)
            gtm_states_set_region_admin(states, (size_t)region,
                                        beneath(laid) ? laid->stored.admin : GTM_ADMIN_AUTO, NULL);
    }
    if (states)
        believe_own(state, states);
    for (unsigned round = 0; round < 2; round++)
        for (struct gtm_laid *laid = state->laid; laid; laid = laid->next)
            if (laid->drains && is_stored(laid) == (round == 0))
                check(state, states, laid);
    gtm_states_free(states);
}

/* --- into the facts --- */

static void put(struct gtm_state *state, const char *key, const struct gtm_order *order)
{
    struct gtm_facts *facts = state->now->facts;
    int rc = order ? gtm_orders_put(&facts->orders, key, order) : GTM_OK;
    if (!order)
        gtm_orders_remove(&facts->orders, key);
    if (rc)
        gtm_log(GTM_LOG_ERROR, "state", "an override is not active", gtm_kv_str("key", key),
                gtm_kv_str("error", gtm_err_text(rc)));
    state->machine->ordered(state, key);
    gtm_facts_apply_order(facts, key, &state->now->touched);
}

/* A gradual drain lives in the shares of the verdicts, and no leader may be there to end it. */
static void give_back(void *ctx, size_t pool, size_t endpoint)
{
    struct gtm_state *state = ctx;
    struct gtm_state_next *now = state->now;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        struct gtm_address *address = &now->addresses[(now->facts->base[pool] + endpoint) * 2 + f];
        if (!address->withheld)
            continue;
        address->withheld = 0;
        state->machine->put_share(state, now, pool, endpoint, f);
    }
}

void gtm_state__weigh_laid(struct gtm_state *state)
{
    bool drains = false, changed = false;
    for (const struct gtm_laid *laid = state->laid; laid; laid = laid->next) {
        drains |= laid->drains;
        if (!laid->drains && laid->has_stored && laid->stored.over_ms)
            gtm_facts_each(state->now->facts, laid->key, give_back, state);
    }
    if (drains)
        check_all(state);
    for (struct gtm_laid *laid = state->laid; laid; laid = laid->next) {
        if (laid->changed)
            put(state, laid->key, laid->drains && !laid->why[0] ? &laid->order : beneath(laid));
        changed |= laid->changed;
        laid->changed = false;
    }
    if (changed)
        state->machine->settle(state);
}

bool gtm_state__lies_over(struct gtm_state *state, const char *key, const struct gtm_order *stored)
{
    struct gtm_laid *laid = find(state, key);
    if (!laid)
        return false;
    laid->has_stored = stored != NULL;
    if (stored)
        laid->stored = *stored;
    laid->changed = true;
    gtm_state__publish(state);
    return true;
}

bool gtm_state__ahead_of_store(const struct gtm_state *state)
{
    for (const struct gtm_laid *laid = state->laid; laid; laid = laid->next)
        if (!is_stored(laid) || laid->why[0])
            return true;
    return false;
}

/* --- laying and lifting --- */

int gtm_state_lay(struct gtm_state *state, const char *region, const struct gtm_order *order)
{
    char key[GTM_ORDER_KEY_BYTES];
    gtm_invariant(state->follow && state->now, "a node alone needs no second kind of order");
    if (!gtm_order_key_of("region", region, key))
        return GTM_EINVAL;
    struct gtm_laid *laid = find(state, key);
    if (!laid) {
        const struct gtm_order *stored = gtm_orders_get(&state->now->facts->orders, key);
        laid = gtm_calloc(1, sizeof(*laid));
        if (!laid)
            return GTM_ENOMEM;
        memcpy(laid->key, key, sizeof(key));
        laid->has_stored = stored != NULL;
        laid->stored = stored ? *stored : (struct gtm_order){0};
    }
    unlink_laid(state, laid);
    gtm_state__practice_ordered(state, key, order);
    laid->drains = order != NULL;
    laid->order = order ? *order : (struct gtm_order){0};
    laid->order.laid = laid->changed = true;
    if (!order)
        laid->why[0] = '\0';
    struct gtm_laid **at = &state->laid;
    while (*at && strcmp((*at)->order.emergency, laid->order.emergency) < 0)
        at = &(*at)->next;
    laid->next = *at;
    *at = laid;
    gtm_state__publish(state);
    return GTM_OK;
}

void gtm_state_lift(struct gtm_state *state, const char *region)
{
    char key[GTM_ORDER_KEY_BYTES];
    struct gtm_laid *laid = gtm_order_key_of("region", region, key) ? find(state, key) : NULL;
    if (!laid)
        return;
    const struct gtm_order *stored = laid->has_stored ? &laid->stored : NULL;
    unlink_laid(state, laid);
    gtm_state__practice_ordered(state, key, stored);
    put(state, key, stored);
    gtm_free(laid);
    gtm_state__publish(state);
}

const char *gtm_state_held(const struct gtm_state *state, const char *region)
{
    char key[GTM_ORDER_KEY_BYTES];
    const struct gtm_laid *laid = gtm_order_key_of("region", region, key) ? find(state, key) : NULL;
    return laid && laid->why[0] ? laid->why : NULL;
}

void gtm_state__laid_free(struct gtm_state *state)
{
    while (state->laid) {
        struct gtm_laid *next = state->laid->next;
        gtm_free(state->laid);
        state->laid = next;
    }
}
