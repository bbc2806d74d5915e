/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of `gtmctl capacity forecast` that need no gtmd: a calculator for the resources that a
 * number of users need, and forecasts from a file of past load.
 *
 * A function that returns int returns an exit code, and has printed the error unless that is
 * CTL_OK. Arguments are borrowed. Main thread.
 */
#ifndef GTM_CTL_CAPACITY_FORECAST_H
#define GTM_CTL_CAPACITY_FORECAST_H

#include "gtm/base/tz.h"
#include "gtm/ctl/show.h"
#include "gtm/model/intent.h"
#include "policies/capacity/growth.h"
#include "policies/schedule.h"

/* The command's KEY=VALUE arguments. One that is not given has its default, or is negative. */
struct ctl_forecast_args {
    /* `given` has the calculator's inputs. `capacity` replaces the configured one in a forecast. */
    double given[POLICY_GIVENS], months, capacity;
    const struct gtm_tz *timezone; /* or NULL */
    bool calculates;               /* a key other than capacity and timezone was given */
};
/* Parses ctl's arguments into *ret. Call it first: the functions below take its result. */
int ctl_forecast_read_args(const struct ctl *ctl, struct ctl_forecast_args *ret);
/* Prints what the given users need, month by month. It needs users=N or storage=BYTES. */
int ctl_forecast_calculate(const struct ctl *ctl, const struct ctl_forecast_args *given);

/* Reads the file of --load, which must be set, and appends a forecast
 * (policies/capacity/forecast_item.h) for each of its series to `items`. The arguments take
 * precedence over --file. */
int ctl_forecast_file(const struct ctl *ctl, const struct ctl_forecast_args *given,
                      struct gtm_json *items);
/* Returns the time zone of the arguments, else that of the fleet of this pool and region (-1: any),
 * else UTC. intent may be NULL. */
struct policy_zone ctl_forecast_zone(const struct ctl_forecast_args *given,
                                     const struct gtm_intent *intent, int pool, int region);

#endif
