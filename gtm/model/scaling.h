/* SPDX-License-Identifier: Apache-2.0
 *
 * How a fleet follows its metrics, and how its demand is forecast. Parts of struct gtm_fleet,
 * immutable like the intent; any thread.
 */
#ifndef GTM_MODEL_SCALING_H
#define GTM_MODEL_SCALING_H

#include "gtm/model/intent.h"

#define GTM_SCALING_TARGETS_MAX    16
#define GTM_SCALING_CONDITIONS_MAX 32 /* of one direction */
#define GTM_SCALING_SYMPTOMS_MAX   8

struct gtm_scaling_target {
    char metric[GTM_NAME_MAX + 1];
    double value; /* <= 0: none can aim at it */
};

struct gtm_scaling_condition {
    char *metric;
    bool above; /* else below */
    double bound;
    uint64_t for_ms;
    unsigned step; /* 0: the direction's */
};

struct gtm_scaling_limit {
    double percent;
    unsigned count; /* 0: by percent */
    uint64_t per_ms;
};

enum gtm_scaling_select { GTM_SELECT_MAX = 0, GTM_SELECT_MIN, GTM_SELECT_DISABLED };

/* All-zero: no rule, and HPA's defaults. */
struct gtm_scaling_way {
    struct gtm_scaling_condition *conditions;
    size_t conditions_count;
    bool all;      /* else any */
    unsigned step; /* 0: one replica; downwards as far as the targets say, if there are any */
    struct gtm_scaling_limit *limits;
    size_t limits_count;
    enum gtm_scaling_select select;
    bool has_stabilize, has_cooldown;
    uint64_t stabilize_ms, cooldown_ms;
};

struct gtm_scaling {
    unsigned min, max;
    double tolerance;
    uint64_t warm_up_ms;
    struct gtm_scaling_target targets[GTM_SCALING_TARGETS_MAX];
    size_t targets_count;
    struct gtm_scaling_way up, down;
};

enum gtm_forecast_mode { GTM_FORECAST_RAISE = 0, GTM_FORECAST_ADVISE, GTM_FORECAST_OFF };
enum gtm_factor {
    GTM_FACTOR_BUSINESS = 0, /* Monday to Friday, 09:00 to 17:00 */
    GTM_FACTOR_EVENING,      /* … to 22:00 */
    GTM_FACTOR_NIGHT,        /* … to 06:00; the morning is 1 */
    GTM_FACTOR_WEEKEND,
    GTM_FACTORS
};

/* Has its defaults when the fleet has no such section. */
struct gtm_forecast_conf {
    enum gtm_forecast_mode mode;
    uint64_t advise_ms;
    bool has_demand;
    unsigned demand;             /* a signal */
    char *timezone;              /* of the factors; NULL: by each region's longitude */
    double factors[GTM_FACTORS]; /* 0: the usual one */
};

#endif
