/* SPDX-License-Identifier: Apache-2.0
 *
 * Costs over the whole time series of a load file, rather than at its busiest moment. Pure. Only
 * the owner of the study (load_survey.h) may call.
 */
#ifndef GTM_POLICIES_CAPACITY_SERIES_H
#define GTM_POLICIES_CAPACITY_SERIES_H

#include "policies/capacity/load_survey.h"

/* A callback that returns the monthly price at these demands, which are by site; negative =
 * unknown. */
typedef double policy_price_fn(void *ctx, const double *demand);

/* The mean price of a service over a time series. */
struct policy_series_price {
    double per_month;   /* negative: the file is no series, or a step has no price */
    double hours;       /* that the series covers */
    int64_t step_hours; /* 1, unless that would be too many steps for so many sites */
};
/* Returns the mean price over time, if what runs is sized for the peak of each step. Leaves the
 * study at the service's busiest moment. */
struct policy_series_price policy_series_price(struct policy_study *study, size_t service,
                                               policy_price_fn *price, void *ctx);
/* Adds the member "series" to an object. It is null if there is no price. */
void policy_series_add_json(struct gtm_json *to, const struct policy_series_price *price);

/* Returns the share of a site's configured capacity that the file's utilisation confirms; 1 unless
 * the learned capacity is the one in use. A file does not say how many replicas ran, so this stands
 * in for their measured size. */
double policy_measured_share(const struct policy_survey *survey, size_t pool, size_t region);

#endif
