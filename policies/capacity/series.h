/* SPDX-License-Identifier: Apache-2.0
 *
 * What a load file says about costs beyond its busiest moment. Pure; the study's owner.
 */
#ifndef GTM_POLICIES_CAPACITY_SERIES_H
#define GTM_POLICIES_CAPACITY_SERIES_H

#include "policies/capacity/load_survey.h"

/* The price of a month at these demands, which are by site of the service. Negative: unknown. */
typedef double policy_price_fn(void *ctx, const double *demand);

struct policy_series_price {
    double per_month;   /* negative: the file is no series, or a step has no price */
    double hours;       /* that the series covers */
    int64_t step_hours; /* 1, unless that would be too many steps for so many sites */
};
/* The mean price over time, if what runs is sized to the peak of each step. Leaves the study at the
 * service's busiest moment. */
struct policy_series_price policy_series_price(struct policy_study *study, size_t service,
                                               policy_price_fn *price, void *ctx);
/* Adds the member "series", which is null without a price. */
void policy_series_add(struct gtm_json *to, const struct policy_series_price *price);

/* The share of its configured capacity that a site has by the file's utilisation; 1 if that does
 * not count. A file does not say how many replicas ran, so this stands for their size. */
double policy_measured_share(const struct policy_survey *survey, size_t pool, size_t region);

#endif
