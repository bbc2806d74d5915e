/* SPDX-License-Identifier: Apache-2.0
 *
 * A pretended loss, from this node's checks to the addresses that are believed down. See
 * practised.h.
 */
#include "gtm/traffic/state/state_int.h"
#include "policies/merge.h"

#include <stdio.h>

#define GRAIN_MS 20 /* each look is a walk over all targets */

static bool pretends(const struct gtm_state *state, size_t pool, size_t endpoint)
{
    const struct gtm_facts *facts = state->now->facts;
    return state->practice.on && facts->practised.loss &&
           gtm_facts_practises(facts, facts->intent->pools[pool].endpoints[endpoint].region);
}

bool gtm_state__pretended(const struct gtm_state_next *next, size_t pool,
                          const struct gtm_address *address)
{
    unsigned counts[GTM_HEALTH_COUNT] = {0};
    bool any = false;
    for (uint32_t i = address->first; i; i = next->slots[i - 1].next) {
        const struct gtm_slot *slot = &next->slots[i - 1];
        counts[slot->pretended ? GTM_HEALTH_DOWN : slot->health]++;
        any = any || slot->pretended;
    }
    return any && policy_merge(counts, next->facts->intent->pools[pool].monitors_needed) ==
                      GTM_HEALTH_DOWN;
}

void gtm_state__believe(struct gtm_state *state, size_t pool, size_t endpoint,
                        enum gtm_family family, bool down)
{
    struct gtm_facts *facts = state->now->facts;
    bool *pretended = &facts->pretended[(facts->base[pool] + endpoint) * 2 + family];
    if (*pretended == down || !pretends(state, pool, endpoint))
        return;
    *pretended = down;
    state->practice_news = true;
}

/* Monotonic: when its monitor would call the target down if it fell silent now. */
static uint64_t due_ms(const struct gtm_state *state, const struct gtm_slot *slot)
{
    const struct gtm_monitor *monitor = &state->now->facts->intent->monitors[slot->monitor];
    struct health_report report;
    if (!state->opts.report || !state->opts.report(state->opts.ctx, slot->key, &report))
        return UINT64_MAX; /* this node is no vantage */
    return gtm_mono_ms(state->clock) + 1 +
           health_silence_ms(monitor, &report, gtm_wall_ms(state->clock));
}

static void fall(struct gtm_state *state, struct gtm_slot *slot)
{
    struct gtm_state_next *now = state->now;
    enum gtm_family family = (enum gtm_family)slot->family;
    slot->pretended = true;
    if (state->follow && state->opts.observed)
        state->opts.observed(state->opts.ctx, slot->pool);
    if (state->follow)
        return;
    size_t at = (now->facts->base[slot->pool] + slot->endpoint) * 2 + family;
    gtm_state__believe(state, slot->pool, slot->endpoint, family,
                       gtm_state__pretended(now, slot->pool, &now->addresses[at]));
    state->machine->put_share(state, now, slot->pool, slot->endpoint, family);
}

uint64_t gtm_state__pretend(struct gtm_state *state, uint64_t wait_ms)
{
    struct gtm_state_next *now = state->now;
    uint64_t now_ms = gtm_mono_ms(state->clock);
    for (struct gtm_slot *slot = now->slots; slot < now->slots + now->slots_count; slot++) {
        if (slot->pretended || !pretends(state, slot->pool, slot->endpoint))
            continue;
        if (!slot->pretended_ms)
            slot->pretended_ms = due_ms(state, slot);
        if (slot->pretended_ms <= now_ms)
            fall(state, slot);
        else if (slot->pretended_ms - now_ms < wait_ms)
            wait_ms = slot->pretended_ms - now_ms;
    }
    return wait_ms > GRAIN_MS ? wait_ms : GRAIN_MS;
}

void gtm_state__pretend_no_more(struct gtm_state *state)
{
    struct gtm_state_next *now = state->now;
    for (struct gtm_slot *slot = now->slots; slot < now->slots + now->slots_count; slot++) {
        bool was = slot->pretended;
        slot->pretended = false;
        slot->pretended_ms = 0;
        if (was && state->follow && state->opts.observed)
            state->opts.observed(state->opts.ctx, slot->pool);
    }
}

void gtm_state__tell_pretended(struct gtm_state *state)
{
    const struct gtm_state_next *now = state->now;
    const struct gtm_facts *facts = now->facts;
    char subject[GTM_NAME_MAX + 8], cause[GTM_ORDER_OWNER_BYTES + 128];
    bool news = state->practice_news;
    state->practice_news = false;
    if (!news || !state->practice.on || state->practice.detected_ms || !facts->practised.region)
        return;
    for (const struct gtm_slot *slot = now->slots; slot < now->slots + now->slots_count; slot++)
        if (pretends(state, slot->pool, slot->endpoint) &&
            !facts->pretended[(facts->base[slot->pool] + slot->endpoint) * 2 + slot->family] &&
            gtm_states_get(facts->states, slot->pool, slot->endpoint, slot->family).health !=
                GTM_HEALTH_DOWN)
            return;
    size_t region = facts->practised.region - 1;
    state->practice.detected_ms = gtm_mono_ms(state->clock) - state->practice_ms + 1;
    snprintf(subject, sizeof(subject), "region/%s", facts->intent->regions[region].name);
    snprintf(cause, sizeof(cause), "%s pretends its loss, noticed after %.2f s; nothing is broken",
             gtm_facts_drill(facts, region)->owner, (double)state->practice.detected_ms / 1000);
    gtm_events_add(state->opts.events,
                   &(struct gtm_event){.type = GTM_EVENT_ADMIN_CHANGED,
                                       .level = GTM_LOG_INFO,
                                       .subject = subject,
                                       .from = gtm_health_word(facts->regions[region].health),
                                       .to = "pretended down",
                                       .cause = cause});
}
