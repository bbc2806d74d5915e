/* SPDX-License-Identifier: Apache-2.0
 *
 * What follows from an intent's section `capacity`. Pure; any thread.
 */
#ifndef GTM_MODEL_CAPACITY_H
#define GTM_MODEL_CAPACITY_H

#include "gtm/model/intent.h"

/* + REGION → {"until": UNIX_MS, "by": …}: until then, all room for the region's loss is to run. */
#define GTM_RESERVE_PREFIX "capacity/reserve/"

/* What a signal can say of a pool in a region. The last two are the first two in other units. */
enum gtm_figure {
    GTM_FIGURE_REQUESTS_PER_S = 0,
    GTM_FIGURE_UTILISATION,
    GTM_FIGURE_CAPACITY,
    GTM_FIGURE_REPLICAS,
    GTM_FIGURES,
    GTM_FIGURE_REQUESTS_PER_MINUTE = GTM_FIGURES,
    GTM_FIGURE_UTILISATION_PERCENT,
    GTM_FIGURE_KEYS
};

/* What a signal can say of how well the region serves. */
enum gtm_symptom {
    GTM_SYMPTOM_ERRORS = 0,
    GTM_SYMPTOM_ERRORS_PER_S,
    GTM_SYMPTOM_LATENCY_MS,
    GTM_SYMPTOMS
};

/* An entry of capacity.load. One with a region replaces the pool's general one there. */
struct gtm_load_source {
    unsigned pool, region, signal[GTM_FIGURE_KEYS];
    bool has_region, has_signal[GTM_FIGURE_KEYS];
    bool per_replica, verified;
    unsigned symptom[GTM_SYMPTOMS];
    bool has_symptom[GTM_SYMPTOMS];
    struct gtm_srcpos pos;
};

/* Whether an entry for a pool is the one for this region, when the entries are gone through in
 * order. `found` says whether an earlier one was. */
static inline bool gtm_load_source_wins(const struct gtm_load_source *source, unsigned region,
                                        bool found)
{
    return source->has_region ? source->region == region : !found;
}

/* The key whose signal gives the requests or the utilisation, in either unit; -1: none does. */
static inline int gtm_load_source_key(const struct gtm_load_source *source, int figure)
{
    return source->has_signal[figure]                 ? figure
           : source->has_signal[figure + GTM_FIGURES] ? figure + GTM_FIGURES
                                                      : -1;
}

/* Converts a signal's value from the unit of its key to that of its figure. */
static inline double gtm_figure_value(int key, double value)
{
    return value / (key == GTM_FIGURE_REQUESTS_PER_MINUTE   ? 60
                    : key == GTM_FIGURE_UTILISATION_PERCENT ? 100
                                                            : 1);
}

/* Would one number for all regions be a mistake? Only the size of things may be alike everywhere.
 */
static inline bool gtm_figure_needs_region(const struct gtm_load_source *source, int key)
{
    return !source->has_region && !(key == GTM_FIGURE_CAPACITY && source->per_replica);
}

/* Does anything ask what its regions can carry? */
static inline bool gtm_intent_surveyed(const struct gtm_intent *intent)
{
    return intent->has_capacity || intent->fleets_count > 0;
}

/* Must the loss of any one region fit? */
static inline bool gtm_intent_survives(const struct gtm_intent *intent)
{
    return gtm_intent_surveyed(intent) && intent->capacity.survive == GTM_SURVIVE_ANY_REGION;
}

/* The policy's place in capacity.shed, or -1. */
static inline int gtm_intent_shed_tier(const struct gtm_intent *intent, size_t policy)
{
    for (size_t t = 0; t < intent->capacity.shed_count; t++)
        if (intent->capacity.shed[t] == policy)
            return (int)t;
    return -1;
}

#endif
