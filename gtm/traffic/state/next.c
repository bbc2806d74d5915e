/* SPDX-License-Identifier: Apache-2.0
 *
 * From one intent to the next: an outline of its targets, filled with what is known, then put in
 * force. See live.h.
 */
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/state/state_int.h"

#include <stdio.h>
#include <string.h>

#define FREED_HERE_SLOTS 2000 /* of more a helper thread gets rid */

void gtm_state_next_free(struct gtm_state_next *next)
{
    if (!next)
        return;
    for (size_t i = 0; i < next->slots_count; i++) {
        gtm_free(next->slots[i].key);
        gtm_free(next->slots[i].evidence);
    }
    gtm_free(next->slots);
    gtm_map_free(next->by_key, NULL);
    gtm_free(next->addresses);
    gtm_free(next->first_use);
    gtm_free(next->published);
    gtm_free(next->splits);
    gtm_free(next->uses);
    gtm_free(next->active);
    gtm_free(next->own);
    gtm_free(next->sheds);
    gtm_free(next->serving);
    gtm_state__loads_free(next);
    gtm_state__rehearsal_free(next);
    gtm_touched_fini(&next->touched);
    gtm_facts_free(next->facts);
    gtm_free(next);
}

/* --- the outline --- */

bool gtm_target_key(const struct gtm_intent *intent, size_t pool, size_t endpoint, unsigned monitor,
                    enum gtm_family family, char ret_key[HEALTH_KEY_BYTES])
{
    const struct gtm_pool *p = &intent->pools[pool];
    return GTM_STR_PATH(ret_key, HEALTH_KEY_BYTES, p->name, p->endpoints[endpoint].name,
                        intent->monitors[monitor].name, family == GTM_FAMILY_V4 ? "4" : "6");
}

static int add_slot(struct gtm_state_next *next, struct gtm_slot slot)
{
    int rc = GTM_GROW(next->slots, next->slots_cap, next->slots_count + 1);
    if (rc)
        return rc;
    gtm_invariant(next->slots_count == 0 || next->slots[next->slots_count - 1].pool <= slot.pool,
                  "slots are in the order of pools");
    struct gtm_address *address =
        &next->addresses[(next->facts->base[slot.pool] + slot.endpoint) * 2 + slot.family];
    slot.next = address->first;
    next->slots[next->slots_count++] = slot;
    address->first = (uint32_t)next->slots_count;
    return 0;
}

static int add_endpoint(struct gtm_state_next *next, uint32_t p, uint32_t e)
{
    const struct gtm_intent *intent = next->facts->intent;
    const struct gtm_pool *pool = &intent->pools[p];
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        if (!gtm_endpoint_has(&pool->endpoints[e], f))
            continue;
        for (size_t m = 0; m < pool->monitors_count; m++) {
            unsigned monitor = pool->monitors[m];
            if (!gtm_monitor_active(&intent->monitors[monitor]))
                continue;
            int rc = add_slot(
                next, (struct gtm_slot){
                          .pool = p, .endpoint = e, .family = (uint8_t)f, .monitor = monitor});
            if (rc)
                return rc;
        }
    }
    return 0;
}

/* Policies come in their order: one that names a pool twice does so in a row. */
static int add_use(struct gtm_state_next *next, size_t pool, uint32_t policy)
{
    uint32_t first = next->first_use[pool];
    if (first && next->uses[first - 1].policy == policy)
        return 0;
    int rc = GTM_GROW(next->uses, next->uses_cap, next->uses_count + 1);
    if (rc)
        return rc;
    next->uses[next->uses_count++] = (struct gtm_use){.policy = policy, .next = first};
    next->first_use[pool] = (uint32_t)next->uses_count;
    return 0;
}

static int add_uses(struct gtm_state_next *next, uint32_t policy)
{
    const struct gtm_policy *p = &next->facts->intent->policies[policy];
    int rc = p->has_pool ? add_use(next, p->pool, policy) : 0;
    for (size_t i = 0; !rc && i < p->to_count; i++)
        if (p->to[i].kind == GTM_TARGET_ENDPOINT)
            rc = add_use(next, p->to[i].index, policy);
    return rc;
}

struct gtm_state_next *gtm_state_leader_outline(const struct gtm_intent *intent)
{
    struct gtm_state_next *next = gtm_calloc(1, sizeof(*next));
    if (!next)
        return NULL;
    next->facts = gtm_facts_new(intent);
    next->published = gtm_calloc(intent->pools_count + 1, sizeof(*next->published));
    next->splits = gtm_calloc(intent->pools_count + 1, sizeof(*next->splits));
    next->first_use = gtm_calloc(intent->pools_count + 1, sizeof(*next->first_use));
    if (next->facts)
        next->addresses = gtm_calloc(next->facts->endpoints * 2 + 1, sizeof(*next->addresses));
    int rc =
        !next->facts || !next->first_use || !next->published || !next->splits || !next->addresses
            ? GTM_ENOMEM
            : gtm_touched_init(&next->touched, intent->pools_count);
    for (uint32_t p = 0; !rc && p < intent->pools_count; p++)
        for (uint32_t e = 0; !rc && e < intent->pools[p].endpoints_count; e++)
            rc = add_endpoint(next, p, e);
    for (uint32_t i = 0; !rc && i < intent->policies_count; i++)
        rc = add_uses(next, i);
    if (rc) {
        gtm_state_next_free(next);
        return NULL;
    }
    return next;
}

/* What probes know their targets by. */
static int add_keys(struct gtm_state_next *next)
{
    next->by_key = gtm_map_new();
    int rc = next->by_key ? 0 : GTM_ENOMEM;
    for (size_t i = 0; !rc && i < next->slots_count; i++) {
        struct gtm_slot *slot = &next->slots[i];
        char key[HEALTH_KEY_BYTES];
        if (!gtm_target_key(next->facts->intent, slot->pool, slot->endpoint, slot->monitor,
                            slot->family, key))
            return GTM_ELIMIT;
        slot->key = gtm_strdup(key);
        rc = slot->key ? gtm_map_put(next->by_key, key, (void *)(uintptr_t)(i + 1), NULL)
                       : GTM_ENOMEM;
    }
    return rc;
}

struct gtm_state_next *gtm_state_outline(const struct gtm_intent *intent)
{
    struct gtm_state_next *next = gtm_state_leader_outline(intent);
    if (next) /* a leader's verdicts need no addresses */
        gtm_states_track_addresses(next->facts->states);
    if (!next || !add_keys(next))
        return next;
    gtm_state_next_free(next);
    return NULL;
}

/* --- what is known --- */

/* What the present run knows of a target and its address goes on over a reload: also a panic and a
 * way back. */
static void carry_slot(const struct gtm_state *state, struct gtm_state_next *next,
                       struct gtm_slot *slot, const struct gtm_slot *old)
{
    const struct gtm_facts *facts = state->now->facts;
    size_t from = (facts->base[old->pool] + old->endpoint) * 2 + old->family;
    size_t to = (next->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
    struct gtm_address *address = &next->addresses[to];
    slot->health = old->health;
    slot->since_ms = old->since_ms;
    slot->content = old->content;
    slot->other_role = old->other_role;
    slot->quorum = old->quorum;
    slot->result = old->result;
    slot->history = old->history;
    slot->struggle = old->struggle;
    slot->pretended = old->pretended;
    slot->pretended_ms = old->pretended_ms;
    slot->before = (uint32_t)(old - state->now->slots) + 1;
    uint32_t first = address->first;
    *address = state->now->addresses[from];
    address->first = first;
    address->listed = false;
    next->facts->recovery[to] = facts->recovery[from];
    next->facts->panic_held[to] = facts->panic_held[from];
    next->facts->panic[slot->pool * 2 + slot->family] = facts->panic[old->pool * 2 + old->family];
    gtm_states_set_doubted(next->facts->states, slot->pool, slot->endpoint,
                           (enum gtm_family)slot->family, next->facts->panic_held[to], NULL);
}

/* The slot of the same names in that pool of `now`; NULL: none. */
static const struct gtm_slot *slot_before(const struct gtm_state_next *now, size_t pool,
                                          const struct gtm_intent *intent,
                                          const struct gtm_slot *slot)
{
    const struct gtm_intent *was = now->facts->intent;
    const char *name = intent->pools[slot->pool].endpoints[slot->endpoint].name;
    int e = gtm_pool_endpoint_near(&was->pools[pool], name, slot->endpoint);
    if (e < 0)
        return NULL;
    size_t at = (now->facts->base[pool] + (size_t)e) * 2 + slot->family;
    for (uint32_t i = now->addresses[at].first; i; i = now->slots[i - 1].next)
        if (!strcmp(was->monitors[now->slots[i - 1].monitor].name,
                    intent->monitors[slot->monitor].name))
            return &now->slots[i - 1];
    return NULL;
}

static int carry(const struct gtm_state *state, struct gtm_state_next *next)
{
    const struct gtm_intent *intent = next->facts->intent;
    int pool = -1, rc = gtm_facts_carry(next->facts, state->now->facts);
    for (size_t i = 0; !rc && i < next->slots_count; i++) {
        struct gtm_slot *slot = &next->slots[i];
        if (i == 0 || slot->pool != slot[-1].pool)
            pool = gtm_intent_pool(state->now->facts->intent, intent->pools[slot->pool].name);
        const struct gtm_slot *old =
            pool < 0 ? NULL : slot_before(state->now, (size_t)pool, intent, slot);
        if (old)
            carry_slot(state, next, slot, old);
    }
    return rc;
}

int gtm_state__boot_orders(const struct gtm_state *state, struct gtm_state_next *next)
{
    size_t it = 0;
    const char *key;
    void *value;
    int rc = 0;
    gtm_invariant(!state->now,
                  "orders are read before the first commit, and live in facts after it");
    while (!rc && gtm_map_next(state->boot.map, &it, &key, &value))
        rc = gtm_orders_put(&next->facts->orders, key, value);
    return rc;
}

static int fill(struct gtm_state *state, struct gtm_state_next *next)
{
    const struct gtm_intent *intent = next->facts->intent;
    int rc = state->now ? carry(state, next) : 0;
    if (!rc)
        rc = state->machine->prepare(state, next);
    if (rc)
        return rc;
    gtm_facts_apply_orders(next->facts); /* also of names that are new */
    for (size_t p = 0; p < intent->pools_count; p++)
        gtm_state__put_roles(state, next, p);
    gtm_state__practice_prepared(state, next);
    gtm_facts_update_doubts(next->facts, NULL, NULL);
    int64_t wall = gtm_wall_ms(state->clock);
    for (size_t p = 0; p < intent->pools_count; p++)
        gtm_facts_update_pool(next->facts, p, wall);
    gtm_facts_update_regions(next->facts, wall);
    return 0;
}

struct gtm_state_next *gtm_state_fill(struct gtm_state *state, struct gtm_state_next *outline)
{
    if (!outline || !fill(state, outline))
        return outline;
    gtm_state_next_free(outline);
    return NULL;
}

struct gtm_state_next *gtm_state_prepare(struct gtm_state *state, const struct gtm_intent *intent)
{
    return gtm_state_fill(state, gtm_state_outline(intent));
}

const struct gtm_states *gtm_state_next_states(const struct gtm_state_next *next)
{
    return next->facts->states;
}

static void free_elsewhere(void *next)
{
    gtm_state_next_free(next);
}

/* What is in force gives way to `next`. */
static void retire(struct gtm_state *state, struct gtm_state_next *next)
{
    struct gtm_state_next *old = state->now;
    for (size_t i = 0; i < next->slots_count; i++) {
        struct gtm_slot *slot = &next->slots[i];
        if (!slot->before)
            continue;
        gtm_invariant(slot->before <= old->slots_count,
                      "what is committed was filled from what is in force");
        slot->evidence = old->slots[slot->before - 1].evidence;
        old->slots[slot->before - 1].evidence = NULL;
    }
    if (old->slots_count <= FREED_HERE_SLOTS ||
        gtm_loop_work(state->opts.loop, free_elsewhere, NULL, old))
        gtm_state_next_free(old);
}

void gtm_state_commit(struct gtm_state *state, struct gtm_state_next *next)
{
    gtm_invariant(next && next != state->now, "what is committed was prepared for it");
    if (state->now)
        retire(state, next);
    state->now = next;
    gtm_timer_stop(state->flip_retry);
    gtm_state__split(state, true); /* which sheds are a split's is not carried over */
    state->machine->committed(state);
    gtm_state__tell_regions(state);
    if (state->practice.on)
        gtm_timer_start(state->practice_timer,
                        0); /* its region may have other targets, or be gone */
    gtm_orders_fini(&state->boot);
}
