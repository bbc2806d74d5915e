/* SPDX-License-Identifier: Apache-2.0
 *
 * What panics hold and answers believe all the same: policies/doubt.c decides, here it is kept for
 * whoever shows or counts endpoints. See facts.h.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/state/facts.h"
#include "policies/policy.h"

void gtm_facts_update_doubts(struct gtm_facts *facts, gtm_facts_doubt_fn *changed, void *ctx)
{
    size_t count = facts->intent->pools_count * 2;
    bool any = gtm_states_doubts(facts->states) > 0;
    for (size_t i = 0; i < count && !any; i++)
        any = facts->doubts[i] != 0;
    uint8_t *now = any ? gtm_calloc(count + 1, sizeof(*now)) : NULL;
    if (now && policy_doubts(facts->intent, facts->states, facts->panic, now) == GTM_OK) {
        for (size_t i = 0; i < count; i++) {
            uint8_t was = facts->doubts[i];
            facts->doubts[i] = now[i];
            if (now[i] != was && changed)
                changed(ctx, i / 2, i % 2, was);
        }
    }
    gtm_free(now);
}

bool gtm_facts_believed(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                        enum gtm_family family)
{
    return facts->doubts[pool * 2 + family] == POLICY_DOUBT_BELIEVED &&
           gtm_states_serves(facts->states, pool, endpoint, family) &&
           !gtm_states_surely_serves(facts->states, pool, endpoint, family);
}

bool gtm_facts_serves(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                      enum gtm_family family)
{
    return gtm_states_serves(facts->states, pool, endpoint, family) &&
           !gtm_facts_believed(facts, pool, endpoint, family);
}
