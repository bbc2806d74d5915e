/* SPDX-License-Identifier: Apache-2.0
 *
 * A forecast as the API has it, and in a sentence; gtmd and `gtmctl capacity forecast --load` go
 * the same way. Pure.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_ITEM_H
#define GTM_POLICIES_CAPACITY_FORECAST_ITEM_H

#include "policies/capacity/forecast.h"
#include "policies/capacity/growth.h"

/* All borrowed. Texts may be NULL; negative numbers are unknown. */
struct policy_forecast_of {
    const char *pool, *region, *fleet, *unit, *source;
    const struct policy_history *history; /* NULL: nothing was ever known; then the next two are */
    const struct policy_outlook *outlook;
    const struct policy_growth *growth;
    enum policy_standing standing;
    int64_t raises_from_ms;  /* Unix time; 0 = never, or it does */
    double demand, capacity; /* now */
    const char *ceiling_is;
    double ceiling; /* as a capacity */
    int survive_days;
    const char *lost; /* the region whose loss fails first */
};

#define POLICY_FORECAST_TEXT 200
/* "prepare: 9100 in 30 minutes, at most 9800, against room for 10000; it only advises …" */
const char *policy_forecast_say(const struct policy_forecast_of *of,
                                char out[POLICY_FORECAST_TEXT]);
/* Until its peak exceeds the ceiling; as policy_growth_days. */
int policy_forecast_ceiling_days(const struct policy_forecast_of *of);
/* Appends the item; with_history: its last day, too. */
void policy_forecast_item(const struct policy_forecast_of *of, bool with_history,
                          struct gtm_json *items);

#endif
