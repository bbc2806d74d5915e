/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of gtmctl capacity forecast that need no gtmd. Each returns an exit code, and has said
 * why when it is not 0. One thread.
 */
#ifndef GTM_CTL_FORECAST_H
#define GTM_CTL_FORECAST_H

#include "gtm/base/tz.h"
#include "gtm/ctl/show.h"
#include "gtm/model/intent.h"
#include "policies/capacity/growth.h"
#include "policies/schedule.h"

/* The arguments KEY=VALUE. Negative: not given. */
struct ctl_given {
    double given[POLICY_GIVENS], months, capacity;
    const struct gtm_tz *timezone; /* or NULL */
    bool calculates;               /* any but the capacity and the time zone is there */
};
int ctl_read_given(const struct ctl *ctl, struct ctl_given *ret);
/* Shows what so many users need, month by month. */
int ctl_calculate(const struct ctl *ctl, const struct ctl_given *given);

/* The items of policies/capacity/forecast_item.h at the end of --load, appended. What is given wins
 * over --file. */
int ctl_forecast_file(const struct ctl *ctl, const struct ctl_given *given, struct gtm_json *items);
/* The time zone that is given, else that of the fleet of this pool and region (-1: any), else UTC.
 * intent may be NULL. */
struct policy_zone ctl_forecast_zone(const struct ctl_given *given, const struct gtm_intent *intent,
                                     int pool, int region);

#endif
