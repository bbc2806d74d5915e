/* SPDX-License-Identifier: Apache-2.0
 *
 * What a state says to other nodes: the verdict on a pool, and what own probes see of it. See
 * follow.h. Control thread.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/state/follow.h"
#include "gtm/traffic/state/state_int.h"
#include "policies/quorum.h"

#include <string.h>

/* --- verdicts --- */

/* offset_ms: from the monotonic clock to Unix time. */
static void describe(const struct gtm_state *state, size_t pool, size_t endpoint, unsigned family,
                     int64_t offset_ms, struct gtm_verdict_address *to)
{
    const struct gtm_state_next *now = state->now;
    const struct gtm_facts *facts = now->facts;
    size_t at = (facts->base[pool] + endpoint) * 2 + family;
    const struct policy_recovery *r = &facts->recovery[at];
    bool impaired = r->shifted > 0 || r->kept || r->trial || r->impairment;
    bool good = gtm_states_last_good(facts->states, pool, endpoint, family);
    *to = (struct gtm_verdict_address){
        .endpoint = facts->intent->pools[pool].endpoints[endpoint].name,
        .family = (uint8_t)family,
        .health = (uint8_t)gtm_states_get(facts->states, pool, endpoint, family).health,
        .held = facts->panic_held[at],
        .pretended = !state->follow && gtm_state__pretended(now, pool, &now->addresses[at]),
        .share = state->follow && facts->practised.region
                     ? GTM_SHARE_FULL - now->addresses[at].withheld
                     : gtm_states_share(facts->states, pool, endpoint, family),
        .since_ms = facts->since_ms[at],
        .cause = facts->panic_held[at] ? "panic: not believed" : ""};
    for (uint32_t i = now->addresses[at].first; i; i = now->slots[i - 1].next) {
        const struct gtm_slot *slot = &now->slots[i - 1];
        to->quorum = slot->quorum > to->quorum ? slot->quorum : to->quorum;
        if (slot->evidence && slot->health == GTM_HEALTH_DOWN && !to->cause[0])
            to->cause = slot->evidence;
    }
    if (r->state == POLICY_RECOVERY_SERVING && r->penalty <= 0 && good && !impaired)
        return; /* nothing to go on with */
    to->recovery[0] = r->state;
    to->recovery[1] = (double)((int64_t)r->since_ms + offset_ms);
    to->recovery[2] = r->penalty;
    to->recovery[3] = (double)((int64_t)r->penalty_ms + offset_ms);
    to->recovery[4] = r->falls;
    to->recovery[5] = good;
    to->recovery[6] = r->shifted;
    to->recovery[7] = r->kept + 2 * r->trial;
    to->recovery[8] = r->impairment;
    to->recovery[9] = r->failing;
    to->recovery_count = impaired ? GTM_STATE_NUMBERS + 4 : GTM_STATE_NUMBERS;
}

/* A number that is missing or out of range is 0. */
static unsigned number_below(const struct gtm_verdict_address *address, unsigned i, unsigned end)
{
    double n = i < address->recovery_count ? address->recovery[i] : 0;
    return n > 0 && n < end ? (unsigned)n : 0;
}

bool gtm_state_keeps(const struct gtm_verdict_address *address)
{
    return number_below(address, 7, 256) & 1;
}

struct policy_recovery gtm_state__recovery_of(const struct gtm_state *state,
                                              const struct gtm_verdict_address *address)
{
    const double *n = address->recovery;
    if (address->recovery_count < 5 || n[0] < 0 || n[0] >= POLICY_RECOVERY_STATES)
        return (struct policy_recovery){0};
    return (struct policy_recovery){.state = (enum policy_recovery_state)n[0],
                                    .since_ms = gtm_state__to_mono(state, (uint64_t)n[1]),
                                    .penalty = n[2],
                                    .penalty_ms = gtm_state__to_mono(state, (uint64_t)n[3]),
                                    .falls = (unsigned)n[4],
                                    .kept = gtm_state_keeps(address),
                                    .trial = number_below(address, 7, 256) & 2,
                                    .impairment =
                                        (uint8_t)number_below(address, 8, POLICY_IMPAIRMENTS),
                                    .failing = (uint8_t)number_below(address, 9, 101),
                                    .shifted = number_below(address, 6, GTM_SHARE_FULL)};
}

bool gtm_state__last_good_of(const struct gtm_verdict_address *address)
{
    return address->recovery_count < GTM_STATE_NUMBERS || address->recovery[5] != 0;
}

static size_t balanced(const struct gtm_state *state, size_t pool, struct gtm_verdict_weight *to)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    size_t n = 0;
    for (uint32_t u = state->now->first_use[pool]; u; u = state->now->uses[u - 1].next) {
        size_t policy = state->now->uses[u - 1].policy;
        const uint32_t *weights = gtm_states_balance(facts->states, policy);
        if (!gtm_state__balances(&facts->intent->policies[policy]) ||
            facts->intent->policies[policy].pool != pool || !weights)
            continue;
        for (size_t e = 0; e < p->endpoints_count; e++, n++)
            if (to)
                to[n] = (struct gtm_verdict_weight){facts->intent->policies[policy].name,
                                                    p->endpoints[e].name, weights[e]};
    }
    return n;
}

static size_t shed(const struct gtm_state *state, size_t pool, struct gtm_verdict_weight *to)
{
    const struct gtm_facts *facts = state->now->facts;
    size_t n = 0;
    if (gtm_states_sheds(facts->states, pool) == 0)
        return 0;
    for (size_t r = 0; r < facts->intent->regions_count; r++) {
        unsigned value = gtm_states_shed(facts->states, pool, r);
        if (value == 0)
            continue;
        if (to)
            to[n] = (struct gtm_verdict_weight){NULL, facts->intent->regions[r].name, value};
        n++;
    }
    return n;
}

int gtm_state_verdict(const struct gtm_state *state, size_t pool, struct gtm_verdict_doc *ret_doc)
{
    const struct gtm_facts *facts = gtm_state_facts(state);
    if (!facts || pool >= facts->intent->pools_count)
        return GTM_ENOTFOUND;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    size_t weights = balanced(state, pool, NULL) + shed(state, pool, NULL);
    ret_doc->addresses = gtm_calloc(p->endpoints_count * 2 + 1, sizeof(*ret_doc->addresses));
    ret_doc->weights = gtm_calloc(weights + 1, sizeof(*ret_doc->weights));
    if (gtm_state__describe_locals(facts, pool, ret_doc) || !ret_doc->addresses ||
        !ret_doc->weights) {
        gtm_state_verdict_free(ret_doc);
        return GTM_ENOMEM;
    }
    int64_t offset_ms = gtm_wall_ms(state->clock) - (int64_t)gtm_mono_ms(state->clock);
    ret_doc->count = 0;
    ret_doc->stale = false;
    for (size_t e = 0; e < p->endpoints_count; e++) {
        for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
            if (!gtm_endpoint_has(&p->endpoints[e], f))
                continue;
            struct gtm_verdict_address *to = &ret_doc->addresses[ret_doc->count++];
            describe(state, pool, e, f, offset_ms, to);
            ret_doc->stale = ret_doc->stale || to->quorum == POLICY_STALE;
        }
    }
    size_t n = balanced(state, pool, ret_doc->weights);
    ret_doc->weights_count = n + shed(state, pool, ret_doc->weights + n);
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        ret_doc->panic[f] = facts->panic[pool * 2 + f];
    ret_doc->away_count = 0;
    for (size_t t = 0; t < facts->intent->capacity.shed_count; t++) {
        const struct gtm_policy *policy = &facts->intent->policies[facts->intent->capacity.shed[t]];
        if (policy->pool == pool && gtm_states_away(facts->states, t) > 0)
            ret_doc->away[ret_doc->away_count++] =
                (struct gtm_verdict_away){policy->name, gtm_states_away(facts->states, t)};
    }
    return 0;
}

void gtm_state__put_away(struct gtm_state_next *next, size_t pool,
                         const struct gtm_verdict_doc *doc, struct gtm_touched *touched)
{
    const struct gtm_intent *intent = next->facts->intent;
    for (size_t t = 0; t < intent->capacity.shed_count; t++) {
        const struct gtm_policy *policy = &intent->policies[intent->capacity.shed[t]];
        unsigned share = 0;
        for (size_t i = 0; i < doc->away_count; i++)
            if (strcmp(doc->away[i].policy, policy->name) == 0)
                share = doc->away[i].share;
        if (policy->pool != pool)
            continue;
        next->away[t] = share;
        gtm_states_set_away(next->facts->states, t, share, touched);
    }
}

void gtm_state_verdict_free(struct gtm_verdict_doc *doc)
{
    gtm_free(doc->addresses);
    gtm_free(doc->weights);
    gtm_free(doc->locals);
    doc->addresses = NULL;
    doc->weights = NULL;
    doc->locals = NULL;
    doc->count = doc->weights_count = doc->locals_count = 0;
}

/* --- own observations --- */

/* Slots are in the order of pools: the first of the pool. */
static size_t first_slot(const struct gtm_state_next *now, size_t pool)
{
    size_t low = 0, high = now->slots_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (now->slots[middle].pool < pool)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct gtm_obs_slot *gtm_state_observations(const struct gtm_state *state, size_t pool,
                                            size_t *ret_count, size_t *ret_known)
{
    const struct gtm_state_next *now = state->now;
    *ret_count = *ret_known = 0;
    size_t first = now ? first_slot(now, pool) : 0;
    size_t end = now ? first_slot(now, pool + 1) : 0;
    struct gtm_obs_slot *list = end > first ? gtm_calloc(end - first, sizeof(*list)) : NULL;
    for (size_t i = first; list && i < end; i++) {
        const struct gtm_slot *slot = &now->slots[i];
        enum gtm_health health = slot->stale_until_ms ? GTM_HEALTH_UNKNOWN : slot->health;
        bool down = health == GTM_HEALTH_DOWN;
        list[(*ret_count)++] = (struct gtm_obs_slot){
            .endpoint = now->facts->intent->pools[pool].endpoints[slot->endpoint].name,
            .monitor = now->facts->intent->monitors[slot->monitor].name,
            .family = slot->family,
            .health = (uint8_t)health,
            .content = down && slot->content,
            .pretended = slot->pretended,
            .struggle = gtm_state__told_struggle(slot),
            .since_ms = down ? slot->since_ms : 0,
            .result = down ? health_result_word((enum health_result)slot->result) : "",
            .evidence = down && slot->evidence ? slot->evidence : ""};
        *ret_known += health != GTM_HEALTH_UNKNOWN;
    }
    return list;
}

bool gtm_state_observed(const struct gtm_state *state, const char *key, enum gtm_health *ret_health,
                        unsigned *ret_interval_ms)
{
    uintptr_t i = state->now ? (uintptr_t)gtm_map_get(state->now->by_key, key) : 0;
    if (!i)
        return false;
    const struct gtm_slot *slot = &state->now->slots[i - 1];
    *ret_health = slot->health;
    *ret_interval_ms = state->now->facts->intent->monitors[slot->monitor].interval_ms;
    return true;
}

uint64_t gtm_state_seen_down_ms(const struct gtm_state *state, size_t pool, size_t endpoint,
                                enum gtm_family family)
{
    const struct gtm_state_next *now = state->now;
    int64_t wall_ms = gtm_wall_ms(state->clock), longest = 0;
    size_t at = (now->facts->base[pool] + endpoint) * 2 + family;
    for (uint32_t i = now->addresses[at].first; i; i = now->slots[i - 1].next) {
        const struct gtm_slot *slot = &now->slots[i - 1];
        if (slot->health == GTM_HEALTH_DOWN && wall_ms - slot->since_ms > longest)
            longest = wall_ms - slot->since_ms;
    }
    return (uint64_t)longest;
}
