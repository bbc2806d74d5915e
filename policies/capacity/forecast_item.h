/* SPDX-License-Identifier: Apache-2.0
 *
 * Presents a forecast as an item of the API, and as a sentence. gtmd and `gtmctl capacity forecast
 * --load` both use it, so they agree. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_ITEM_H
#define GTM_POLICIES_CAPACITY_FORECAST_ITEM_H

#include "policies/capacity/forecast.h"
#include "policies/capacity/growth.h"

/* What is presented of one site. All pointers are borrowed. Texts may be NULL, and negative numbers
 * are unknown. */
struct policy_forecast_view {
    const char *pool, *region, *fleet, *unit, *source;
    const struct policy_history *history; /* NULL if nothing was ever known, as are the next two */
    const struct policy_outlook *outlook;
    const struct policy_growth *growth;
    enum policy_forecast_state state;
    int64_t raises_from_ms;   /* Unix time when its dry run ends; 0 = never, or it has ended */
    double demand, capacity;  /* now */
    const char *maximum_name; /* what the maximum of replicas is called */
    double maximum;           /* the capacity at that maximum */
    int survive_days;         /* the result of policy_days_to_shortage */
    const char *lost;         /* the region whose loss fails first */
};

#define POLICY_FORECAST_TEXT 200
/* Writes a sentence such as "prepare: 9100 in 30 minutes, at most 9800, with capacity for 10000".
 * Returns out. */
const char *policy_forecast_describe(const struct policy_forecast_view *view,
                                     char out[POLICY_FORECAST_TEXT]);
/* Returns the days until the peak exceeds view->maximum, as policy_days_to_limit does. */
int policy_days_to_maximum(const struct policy_forecast_view *view);
/* Appends the API's item to the array `items`. with_history adds the values of the last day. */
void policy_forecast_add_json(const struct policy_forecast_view *view, bool with_history,
                              struct gtm_json *items);

#endif
