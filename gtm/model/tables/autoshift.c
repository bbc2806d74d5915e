/* SPDX-License-Identifier: Apache-2.0
 *
 * See gtm/model/autoshift.h.
 */
#include "gtm/model/autoshift.h"

#include "gtm/model/capacity.h"
#include "gtm/model/fleet.h"
#include "gtm/model/signal.h"
#include "gtm/model/tables/intent_tables.h"

bool gtm_pool_shifts_on_errors(const struct gtm_intent *intent, size_t pool, size_t region)
{
    const struct gtm_load_source *all = intent->capacity.load, *source = NULL;
    if (!intent->pools[pool].autoshift)
        return false;
    for (size_t i = 0; i < intent->capacity.load_count; i++)
        if (all[i].pool == pool && gtm_load_source_wins(&all[i], (unsigned)region, source != NULL))
            source = &all[i];
    int requests = source ? gtm_load_source_key(source, GTM_FIGURE_REQUESTS_PER_S) : -1;
    return gtm_pool_reports(intent, &intent->pools[pool], GTM_LOAD_ERRORS) ||
           (source && (source->has_symptom[GTM_SYMPTOM_ERRORS] ||
                       source->has_symptom[GTM_SYMPTOM_ERRORS_PER_S])) ||
           (requests >= 0 && intent->signals[source->signal[requests]].has_haproxy);
}

static bool has_utilisation(const struct gtm_intent *intent, size_t pool)
{
    const struct gtm_pool *p = &intent->pools[pool];
    bool utilisation = gtm_pool_reports(intent, p, GTM_LOAD_LOAD);
    bool requests = gtm_pool_reports(intent, p, GTM_LOAD_REQUESTS_PER_S), capacity = false;
    for (size_t i = 0; i < intent->capacity.load_count; i++) {
        const struct gtm_load_source *source = &intent->capacity.load[i];
        if (source->pool != pool)
            continue;
        utilisation |= gtm_load_source_key(source, GTM_FIGURE_UTILISATION) >= 0;
        requests |= gtm_load_source_key(source, GTM_FIGURE_REQUESTS_PER_S) >= 0;
        capacity |= source->has_signal[GTM_FIGURE_CAPACITY];
    }
    for (size_t e = 0; e < p->endpoints_count; e++)
        capacity |= p->endpoints[e].capacity_requests_per_s > 0;
    for (size_t f = 0; f < intent->fleets_count; f++)
        capacity |= intent->fleets[f].pool == pool;
    return utilisation || (requests && capacity);
}

void gtm_intent_default_autoshift(struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->pools_count; i++) {
        struct gtm_pool *pool = &intent->pools[i];
        bool several = false, addresses = true;
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            several |= pool->endpoints[e].region != pool->endpoints[0].region;
            addresses &= pool->endpoints[e].has_v4 || pool->endpoints[e].has_v6;
        }
        if (!pool->has_autoshift)
            pool->autoshift = several && addresses && has_utilisation(intent, i);
    }
}
