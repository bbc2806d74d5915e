/* SPDX-License-Identifier: Apache-2.0
 *
 * The rows of a load file as slots of a history. Pure.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_FILE_H
#define GTM_POLICIES_CAPACITY_FORECAST_FILE_H

#include "policies/capacity/forecast_history.h"
#include "policies/capacity/load_file.h"

/* The shortest slot, five minutes to a day, that is as long as most steps between its times. 0:
 * it has no two times. */
unsigned policy_load_step_s(const struct policy_load *load);

/* The mean of requests in a slot, over the rows of the same pool and region as `like`; negative:
 * there is none. Slots are asked in their order; *row is the place in the file, at first 0. */
double policy_load_mean(const struct policy_load *load, const struct policy_load_row *like,
                        unsigned step_s, int64_t slot, size_t *row);

#endif
