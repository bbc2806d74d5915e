/* SPDX-License-Identifier: Apache-2.0
 *
 * Planning for weeks and months: how fast a demand grows, when it reaches a limit, and what a given
 * number of users needs. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_GROWTH_H
#define GTM_POLICIES_CAPACITY_GROWTH_H

#include "policies/capacity/forecast_history.h"
#include "policies/capacity/survive.h"

#define POLICY_GROWTH_DAYS_MAX 365 /* nothing is predicted beyond it */
#define POLICY_DAYS_NEVER      (POLICY_GROWTH_DAYS_MAX + 1)
#define POLICY_DAYS_UNKNOWN    (-1)

/* The growth of one demand. A rate is the natural logarithm of the factor of one day. */
struct policy_growth {
    bool known;             /* at least seven pairs of days: two weeks */
    double rate, low, high; /* the rate, and its 80 % interval */
    double peak;   /* the highest of the last seven days, ignoring spikes; negative = unknown */
    unsigned days; /* how many days the estimate rests on */
};

/* Estimates growth as Theil and Sen's median slope of the daily peaks, between equal weekdays over
 * up to 13 weeks (Hirsch, Slack and Smith 1982), so neither weekends nor one wild day move it. With
 * five weeks of history, if the last two or more have all left that slope to the same side, the
 * trend has changed, and only they count. A peak 30 % above all others within two weeks is a spike,
 * and is ignored until it recurs two or more days later. */
struct policy_growth policy_growth_estimate(const struct policy_history *history);
/* Converts a rate into the growth of 30 days, where 0.2 is 20 %. */
double policy_growth_per_month(double rate);

/* Returns the whole days until the demand `now` exceeds `limit`: 0 if it already does,
 * POLICY_DAYS_NEVER, or POLICY_DAYS_UNKNOWN if either is negative. */
int policy_days_to_limit(double now, double rate, double limit);

/* Sets the sites' demands to those of the last week's busiest moment, ignoring spikes, and
 * ret_rates to their growth rates. Both arrays are by site; a history may be NULL for a site that
 * is only a backup. Returns false if a site's growth or that moment is unknown. */
bool policy_growth_set_busiest(struct policy_service *service,
                               const struct policy_history *const *histories, double *ret_rates);

/* Returns the days, as policy_days_to_limit does, until the loss of some region no longer fits even
 * with burst capacity. Call it with the service and rates from policy_growth_set_busiest; it
 * overwrites the demands. *ret_region gets the region whose loss fails first, or -1. It evaluates
 * every loss up to ten times. */
int policy_days_to_shortage(struct policy_service *service, const double *rates, int *ret_region);

/* --- the sizing calculator: a negative input is not given, and what needs it is unknown --- */

enum policy_given {
    POLICY_GIVEN_USERS = 0,         /* concurrent, at the peak; each has a connection */
    POLICY_GIVEN_REQUESTS_PER_USER, /* a second */
    POLICY_GIVEN_GROWTH,            /* a month */
    POLICY_GIVEN_SAFETY,            /* a factor on nodes, CPUs and memory */
    POLICY_GIVEN_NODE_USERS,        /* what one node can carry, as is the next */
    POLICY_GIVEN_NODE_REQUESTS,
    POLICY_GIVEN_CPU_MS,        /* of one request */
    POLICY_GIVEN_MEMORY_BYTES,  /* of one user */
    POLICY_GIVEN_BITS_PER_S,    /* of one user, each way */
    POLICY_GIVEN_STORAGE_BYTES, /* written in 30 days */
    POLICY_GIVEN_RETENTION_DAYS,
    POLICY_GIVENS
};
extern const double policy_given_defaults[POLICY_GIVENS];

/* The output of the calculator. Negative = unknown. */
struct policy_needs {
    double users, requests_per_s, nodes, cpus, memory_bytes, bits_per_s, storage_bytes;
};
/* Returns what is needed after `months` of growth. Fill `given` from policy_given_defaults
 * first. */
struct policy_needs policy_calculate_needs(const double given[POLICY_GIVENS], unsigned months);

#endif
