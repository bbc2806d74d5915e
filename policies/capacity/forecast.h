/* SPDX-License-Identifier: Apache-2.0
 *
 * Forecasts a demand 5 and 30 minutes ahead: the present level, changed as earlier days like today
 * changed at this time (forecast_days.h, forecast_clock.h). The level is taken over several spans,
 * and the results are blended, each weighted by the fourth power of its recent accuracy. The bound
 * is what 95 % of the blend's own recent errors stayed below. Until there is a day of history,
 * factors by hour and weekday stand in.
 *
 * A forecast is learned again from its history (forecast_history.h) in a few milliseconds, so only
 * the history is stored. Pure; each forecast has one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_H
#define GTM_POLICIES_CAPACITY_FORECAST_H

#include "gtm/model/scaling.h"
#include "policies/capacity/forecast_history.h"
#include "policies/schedule.h"

enum policy_horizon { POLICY_NEAR = 0, POLICY_FAR, POLICY_HORIZONS };
extern const unsigned policy_horizon_s[POLICY_HORIZONS]; /* 300, 1800 */

/* Returns how many slots of step_s seconds reach the horizon, rounded up. */
static inline unsigned policy_steps_ahead(enum policy_horizon horizon, unsigned step_s)
{
    return (policy_horizon_s[horizon] + step_s - 1) / step_s;
}

#define POLICY_FORECAST_STEPS_MAX 7
#define POLICY_PREPARE_FROM       0.8 /* of the capacity; see policy_forecast_urgency */

/* The settings of a forecast, which keeps a copy. */
struct policy_forecast_conf {
    unsigned steps[POLICY_HORIZONS]; /* slots after the newest: 1 to POLICY_FORECAST_STEPS_MAX */
    struct policy_zone zone;         /* of the users; its ctx is borrowed */
    double factors[GTM_FACTORS];     /* by time of day; 0 = the default */
};

/* What a forecast rests on: the factors, or at least a day or a week of history. */
enum policy_basis { POLICY_BY_FACTORS = 0, POLICY_BY_DAYS, POLICY_BY_WEEKS, POLICY_BASES };
extern const char *const policy_basis_names[POLICY_BASES]; /* "factors", "days", "weeks" */

/* The output of a forecast. Negative = unknown. */
struct policy_outlook {
    double expected[POLICY_HORIZONS], bound[POLICY_HORIZONS]; /* unknown after three empty slots */
    enum policy_basis basis;
    /* The sum of errors ÷ the sum of demand: over the last 12 slots, and the week's median of
     * that. */
    double error, usual_error;
    double coverage; /* the share of the last 288 values that stayed within their bound */
    /* It is not trusted: now or within the last twelve slots, the error was twice the usual one and
     * above 5 %, or the coverage below 90 %. */
    bool dropped;
    double present_bound; /* the near bound of one slot earlier, which was meant for the present */
    bool surge;           /* see policy_outlook_with_demand */
};

struct policy_forecast;
/* Returns an empty forecast (about 20 kB), for gtm_free; NULL if memory runs out. */
struct policy_forecast *policy_forecast_new(const struct policy_forecast_conf *conf);
/* Forgets all that was learned. Call it when past slots of the history, or the settings, change. */
void policy_forecast_reset(struct policy_forecast *forecast,
                           const struct policy_forecast_conf *conf);
/* Learns from the slots that are new since the last call, and returns the outlook. The forecast
 * owns it, and changes it at the next update or reset. */
const struct policy_outlook *policy_forecast_update(struct policy_forecast *forecast,
                                                    const struct policy_history *history);

/* Returns the outlook in the light of the present demand, which the forecast learns only when its
 * slot has ended. No bound is below that demand. A demand far above what was foreseen is a surge,
 * and is expected to last. `demand` and `capacity` may be unknown. */
struct policy_outlook policy_outlook_with_demand(const struct policy_outlook *outlook,
                                                 double demand, double capacity);

enum policy_urgency { POLICY_URGENCY_UNKNOWN = 0, POLICY_STABLE, POLICY_PREPARE, POLICY_URGENT };
extern const char *const policy_urgency_names[4]; /* "unknown", "stable", "prepare", "urgent" */
/* Returns urgent if more is expected than `capacity`, prepare in a surge or if a bound reaches
 * POLICY_PREPARE_FROM of it, and otherwise stable; unknown without a forecast or a capacity. */
enum policy_urgency policy_forecast_urgency(const struct policy_outlook *outlook, double capacity);

/* How far a forecast is used. */
enum policy_forecast_state {
    POLICY_FORECAST_UNKNOWN = 0, /* there is none now */
    POLICY_FORECAST_LEARNING,    /* less than two days are known */
    POLICY_FORECAST_DRY_RUN,     /* it is only shown */
    POLICY_FORECAST_DROPPED,     /* it would raise minimums, but is not trusted now */
    POLICY_FORECAST_RAISES,      /* it raises minimums, and never lowers one */
    POLICY_FORECAST_STATES
};
/* "unknown", "learns", "advises", "dropped", "raises" */
extern const char *const policy_forecast_state_names[POLICY_FORECAST_STATES];
/* Returns how far the forecast may be used now. known_s is how much of the history is known, and
 * dry_run_ms for how long a forecast has been shown. If conf is NULL, it never raises a minimum. */
enum policy_forecast_state policy_forecast_state_of(const struct policy_outlook *outlook,
                                                    const struct gtm_forecast_conf *conf,
                                                    uint64_t known_s, int64_t dry_run_ms);

#endif
