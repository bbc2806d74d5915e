/* SPDX-License-Identifier: Apache-2.0
 *
 * Demand 5 and 30 minutes ahead: the present level, changed as earlier days like today changed at
 * this time (forecast_days.h, forecast_clock.h). The level is taken over several spans, and the
 * results are blended, each by the fourth power of how well it did lately. The bound is what 95 %
 * of the blend's own recent errors stayed below. Until there is a day of history, factors by hour
 * and weekday stand in.
 *
 * A forecast is learned again from its history in a few milliseconds, so only that is stored. Pure;
 * one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_H
#define GTM_POLICIES_CAPACITY_FORECAST_H

#include "gtm/model/scaling.h"
#include "policies/capacity/forecast_history.h"
#include "policies/schedule.h"

enum policy_horizon { POLICY_NEAR = 0, POLICY_FAR, POLICY_HORIZONS };
extern const unsigned policy_horizon_s[POLICY_HORIZONS]; /* 300, 1800 */

/* Slots of that length until the horizon, at least one. */
static inline unsigned policy_steps_ahead(enum policy_horizon horizon, unsigned step_s)
{
    return (policy_horizon_s[horizon] + step_s - 1) / step_s;
}

#define POLICY_FORECAST_STEPS_MAX 7
#define POLICY_PREPARE_MARK       0.8 /* of the capacity */

struct policy_forecast_conf {
    unsigned steps[POLICY_HORIZONS]; /* slots after the newest: 1 to POLICY_FORECAST_STEPS_MAX */
    struct policy_zone zone;         /* of the users; its ctx is borrowed */
    double factors[GTM_FACTORS];     /* 0: the usual one */
};

enum policy_basis { POLICY_BY_FACTORS = 0, POLICY_BY_DAYS, POLICY_BY_WEEKS, POLICY_BASES };
extern const char *const policy_basis_words[POLICY_BASES]; /* "factors", "days", "weeks" */

/* Negative = unknown. */
struct policy_outlook {
    double expected[POLICY_HORIZONS], bound[POLICY_HORIZONS]; /* unknown after three empty slots */
    enum policy_basis basis;
    double error,
        usual_error; /* sum of errors ÷ sum of demand: the last 12 slots; the week's median */
    double coverage; /* the share of the last 288 values that kept to their bound */
    /* The error is twice the usual one and above 5 %, or the coverage below 90 %; or was so within
     * the last twelve slots. */
    bool dropped;
};

struct policy_forecast;
/* About 20 kB. NULL: out of memory. Free with gtm_free. */
struct policy_forecast *policy_forecast_new(const struct policy_forecast_conf *conf);
/* Forgets everything: for a history whose past has changed, or another conf. */
void policy_forecast_reset(struct policy_forecast *forecast,
                           const struct policy_forecast_conf *conf);
/* Learns from the slots that are new since the last call. The result is the forecast's own. */
const struct policy_outlook *policy_forecast_follow(struct policy_forecast *forecast,
                                                    const struct policy_history *history);

enum policy_word { POLICY_WORD_UNKNOWN = 0, POLICY_STABLE, POLICY_PREPARE, POLICY_URGENT };
extern const char *const policy_word_words[4]; /* "unknown", "stable", "prepare", "urgent" */
/* Urgent: more is expected than the capacity. Prepare: a bound reaches POLICY_PREPARE_MARK. */
enum policy_word policy_forecast_word(const struct policy_outlook *outlook, double capacity);

enum policy_standing {
    POLICY_FORECAST_UNKNOWN = 0, /* there is none now */
    POLICY_FORECAST_LEARNS,      /* less than two days are known */
    POLICY_FORECAST_ADVISES,
    POLICY_FORECAST_DROPPED,
    POLICY_FORECAST_RAISES, /* floors, and never lowers one */
    POLICY_STANDINGS
};
extern const char *const policy_standing_words[POLICY_STANDINGS]; /* "unknown", "learns", … */
/* known_s: of the history. advised_ms: for how long there has been a forecast to look at. */
enum policy_standing policy_forecast_standing(const struct policy_outlook *outlook,
                                              const struct gtm_forecast_conf *conf,
                                              uint64_t known_s, int64_t advised_ms);

#endif
