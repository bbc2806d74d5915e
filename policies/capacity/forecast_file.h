/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the rows of a load file (load_file.h) into slots of a history (forecast_history.h). Pure;
 * any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_FILE_H
#define GTM_POLICIES_CAPACITY_FORECAST_FILE_H

#include "policies/capacity/forecast_history.h"
#include "policies/capacity/load_file.h"

/* Returns the shortest slot length, from five minutes to a day, that covers at least half of the
 * steps between the file's times; 0 if the file has fewer than two times. */
unsigned policy_load_step_s(const struct policy_load *load);

/* Returns the mean request rate in a slot, over the rows with the pool and region of `like`; -1 if
 * there are none. Ask for slots in ascending order. *row is a cursor into the file, and starts at
 * 0. */
double policy_load_mean(const struct policy_load *load, const struct policy_load_row *like,
                        unsigned step_s, int64_t slot, size_t *row);

#endif
