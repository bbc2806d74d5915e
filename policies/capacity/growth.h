/* SPDX-License-Identifier: Apache-2.0
 *
 * Weeks and months ahead: how fast a demand grows, when it meets a limit, and what so many users
 * need. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_GROWTH_H
#define GTM_POLICIES_CAPACITY_GROWTH_H

#include "policies/capacity/forecast_history.h"
#include "policies/capacity/survive.h"

#define POLICY_GROWTH_DAYS_MAX 365 /* nothing is said beyond */
#define POLICY_DAYS_NEVER      (POLICY_GROWTH_DAYS_MAX + 1)
#define POLICY_DAYS_UNKNOWN    (-1)

/* Rates are logarithms of the factor of one day. */
struct policy_growth {
    bool known;             /* at least seven pairs of days: two weeks */
    double rate, low, high; /* with its 80 % interval */
    double peak;   /* the greatest of the last seven days, but for a flood; negative = unknown */
    unsigned days; /* that it stands on */
};

/* Theil and Sen's median slope of the daily peaks, between equal weekdays (Hirsch, Slack and Smith
 * 1982): neither weekends nor one wild day move it. When the last two weeks or more have all left
 * that slope to the same side, the trend has changed, and only those weeks count. */
struct policy_growth policy_growth_of(const struct policy_history *history);
/* 0.2 = 20 % in 30 days. */
double policy_growth_per_month(double rate);

/* Whole days until `now` exceeds `limit`: 0 = it does; or POLICY_DAYS_NEVER, _UNKNOWN. */
int policy_growth_days(double now, double rate, double limit);

/* Gives the sites the demands of the last week's busiest moment, but for a flood, and their rates.
 * histories: by site; NULL is fine where only a backup leads. False: the growth of some site is
 * unknown. */
bool policy_growth_busiest(struct policy_service *service,
                           const struct policy_history *const *histories, double *ret_rates);

/* As policy_growth_days, until the loss of some region no longer fits, even with all that can be
 * started. service: with the demands of its busiest moment; they are changed. rates: by site.
 * ret_region: whose loss fails first, or -1. Takes up to ten loss tables. */
int policy_growth_survives(struct policy_service *service, const double *rates, int *ret_region);

/* --- the calculator: negative is not given, and what follows from it unknown --- */

enum policy_given {
    POLICY_GIVEN_USERS = 0,         /* at once, at the peak; each has a connection */
    POLICY_GIVEN_REQUESTS_PER_USER, /* a second */
    POLICY_GIVEN_GROWTH,            /* a month */
    POLICY_GIVEN_SAFETY,
    POLICY_GIVEN_NODE_USERS,
    POLICY_GIVEN_NODE_REQUESTS,
    POLICY_GIVEN_CPU_MS,        /* of one request */
    POLICY_GIVEN_MEMORY_BYTES,  /* of one user */
    POLICY_GIVEN_BITS_PER_S,    /* of one user, each way */
    POLICY_GIVEN_STORAGE_BYTES, /* written in 30 days */
    POLICY_GIVEN_RETENTION_DAYS,
    POLICY_GIVENS
};
extern const double policy_given_usual[POLICY_GIVENS];

struct policy_needs {
    double users, requests_per_s, nodes, cpus, memory_bytes, bits_per_s, storage_bytes;
};
struct policy_needs policy_calculate(const double given[POLICY_GIVENS], unsigned months);

#endif
