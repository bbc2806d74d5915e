/* SPDX-License-Identifier: Apache-2.0
 *
 * Failed checks that say more about this node than about their targets. See gtm_state_review_stale
 * in follow.h. Control thread.
 */
#include "gtm/base/num.h"
#include "gtm/traffic/state/state_int.h"
#include "health/schedule.h"
#include "policies/reach.h"

#define FROZEN_MS 10000u /* between two reviews, which come every second */
#define SLACK_MS  1500u  /* for the time since the last review, and a distant target */

static bool is_unanswered(const struct gtm_slot *slot)
{
    return slot->health == GTM_HEALTH_DOWN &&
           policy_reach_lost(health_result_word((enum health_result)slot->result));
}

/* A node that misses only one region may well have lost etcd with it, and its vote must not wait.
 */
static bool reaches_no_other_region(const struct gtm_state_next *now)
{
    const struct gtm_intent *intent = now->facts->intent;
    bool checked[GTM_REGIONS_MAX] = {}, reached[GTM_REGIONS_MAX] = {};
    unsigned regions_reached = 0, regions_missed = 0;
    for (const struct gtm_slot *slot = now->slots; slot < now->slots + now->slots_count; slot++) {
        unsigned region = intent->pools[slot->pool].endpoints[slot->endpoint].region;
        if (slot->health == GTM_HEALTH_UNKNOWN ||
            !policy_reach_measures(&intent->monitors[slot->monitor]))
            continue;
        checked[region] = true;
        reached[region] |= !is_unanswered(slot);
    }
    for (size_t r = 0; r < intent->regions_count; r++) {
        regions_reached += reached[r];
        regions_missed += checked[r] && !reached[r];
    }
    return regions_reached <= 1 && regions_missed > 1;
}

/* The longest that a healthy target takes to be up again: results count in order, so the checks
 * that began too early must end first. */
static uint64_t recovery_ms(const struct gtm_monitor *monitor)
{
    const struct health_rules rules = health_rules_of(monitor);
    return (uint64_t)gtm_max(rules.interval_ms, gtm_max(rules.timeout_ms, HEALTH_CONNECT_MS)) +
           SLACK_MS + (uint64_t)rules.rise * HEALTH_RISE_MS;
}

void gtm_state_review_stale(struct gtm_state *state, bool isolated, bool offline)
{
    struct gtm_state_next *now = state->now;
    struct gtm_follow *follow = state->follow;
    uint64_t now_ms = gtm_mono_ms(state->clock);
    bool frozen = follow->reviewed_ms && now_ms > follow->reviewed_ms + FROZEN_MS;
    bool cut = offline || (isolated && now && reaches_no_other_region(now));
    follow->reviewed_ms = now_ms;
    if (!now || !(frozen || cut || follow->any_stale))
        return;
    follow->any_stale = false;
    for (struct gtm_slot *slot = now->slots; slot < now->slots + now->slots_count; slot++) {
        const struct gtm_monitor *monitor = &now->facts->intent->monitors[slot->monitor];
        bool was = slot->stale_until_ms > 0;
        if (policy_reach_measures(monitor) &&
            (frozen ? slot->health == GTM_HEALTH_DOWN : cut && is_unanswered(slot))) {
            slot->stale_until_ms = now_ms + recovery_ms(monitor);
            slot->offline_until_ms =
                offline || frozen ? slot->stale_until_ms : slot->offline_until_ms;
        }
        if (slot->offline_until_ms && now_ms >= slot->offline_until_ms) {
            slot->offline_until_ms = 0;
            now->own[slot->pool].due = true;
        }
        slot->stale_until_ms *= now_ms < slot->stale_until_ms;
        follow->any_stale |= slot->stale_until_ms > 0;
        if (was != (slot->stale_until_ms > 0) && state->opts.observed)
            state->opts.observed(state->opts.ctx, slot->pool);
    }
}

bool gtm_state__failed_offline(const struct gtm_state_next *now, const struct gtm_address *address)
{
    for (uint32_t i = address->first; i; i = now->slots[i - 1].next)
        if (now->slots[i - 1].offline_until_ms)
            return true;
    return false;
}
