/* SPDX-License-Identifier: Apache-2.0
 *
 * Each of the last 21 days suggests a demand: the present level, changed as it changed on that day.
 * This finds what the days that resemble today agree on. No single day can move the result far.
 * Which weekdays resemble each other is read from the suggestions, so the weekend may be on any
 * days. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_DAYS_H
#define GTM_POLICIES_CAPACITY_FORECAST_DAYS_H

#define POLICY_FORECAST_WEEKS 3
#define POLICY_FORECAST_DAYS  (7 * POLICY_FORECAST_WEEKS)

/* The input of policy_days_consensus. */
struct policy_days {
    double suggests[POLICY_FORECAST_DAYS]; /* yesterday first; negative = unknown */
    double weight[POLICY_FORECAST_DAYS];   /* above 0 */
    double level;                          /* the present demand */
    double noise;                          /* the usual relative error, above 0 */
    double small; /* the least demand to which a difference is relative; above 0 */
};

/* Returns the demand on which the days agree, or days->level if no day is known. */
double policy_days_consensus(const struct policy_days *days);

#endif
