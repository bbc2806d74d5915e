/* SPDX-License-Identifier: Apache-2.0
 *
 * The fleets of an intent: what can run for a pool. Immutable like the intent; any thread.
 */
#ifndef GTM_MODEL_FLEET_H
#define GTM_MODEL_FLEET_H

#include "gtm/model/intent.h"
#include "gtm/model/scaling.h"

enum gtm_provider_kind {
    GTM_PROVIDER_EXEC = 0,
    GTM_PROVIDER_WEBHOOK,
    GTM_PROVIDER_KUBERNETES,
    GTM_PROVIDER_AWS,
    GTM_PROVIDER_METRIC,
    GTM_PROVIDER_KINDS
};
extern const char *const gtm_provider_words[GTM_PROVIDER_KINDS];

struct gtm_fleet_type {
    char *name;
    double units;            /* what one instance serves; 0 = learned, for all of a fleet's types */
    double vcpu, memory_gib; /* 0 = unknown */
};

/* A bound holds until a later schedule gives another. */
struct gtm_fleet_schedule {
    char *cron, *timezone;
    bool has_min, has_max;
    unsigned min, max;
};

struct gtm_fleet_event {
    char *name;
    int64_t at_ms; /* Unix time */
    uint64_t for_ms, lead_ms;
    bool has_lead;
    double factor;
};

struct gtm_fleet {
    char *name;
    unsigned pool;
    unsigned *regions; /* as written; none = those of the pool */
    size_t regions_count;
    char *unit;
    struct gtm_fleet_type *types; /* none = one size of replica, which is learned */
    size_t types_count;
    struct gtm_fleet_schedule *schedules;
    size_t schedules_count;
    struct gtm_fleet_event *events;
    size_t events_count;
    uint64_t lower_after_ms, lower_every_ms;
    bool has_mix, has_scaling;
    struct gtm_scaling scaling;
    struct gtm_forecast_conf forecast;
    unsigned *symptoms; /* signals */
    size_t symptoms_count;
    bool has_provider;
    enum gtm_provider_kind provider;
    struct gtm_srcpos pos;
};

/* Returns what the fleet's smallest type serves by the configuration; -1 if sizes are learned. */
static inline double gtm_fleet_smallest_units(const struct gtm_fleet *fleet)
{
    double smallest = -1;
    for (size_t t = 0; t < fleet->types_count; t++)
        if (fleet->types[t].units > 0 && (smallest < 0 || fleet->types[t].units < smallest))
            smallest = fleet->types[t].units;
    return smallest;
}

/* Returns whether the fleet has types, and leaves it to gtm to learn what they serve. */
static inline bool gtm_fleet_learns_types(const struct gtm_fleet *fleet)
{
    return fleet->types_count > 0 && fleet->types[0].units == 0;
}

#endif
