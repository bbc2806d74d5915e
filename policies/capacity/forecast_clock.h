/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds how long ago "the same time of day" was for the users of a demand. A change to or from
 * summer time is known at once from the time zone. Where there is no zone, or the demand does not
 * follow it, the change is detected within a day in the demand itself. Pure; each clock has one
 * owner.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_CLOCK_H
#define GTM_POLICIES_CAPACITY_FORECAST_CLOCK_H

#include "policies/capacity/forecast_history.h"
#include "policies/schedule.h"

#define POLICY_CLOCK_HOURS 384 /* two weeks, a day, and some hours to shift by */

/* The users' last clock changes, and what detects the next. Zero-initialise it. Times are Unix
 * seconds. */
struct policy_users_clock {
    struct policy_clock_change {
        int64_t at_s;
        int forward_s;
    } of_zone, found; /* the last change of the time zone; the last one seen in the demand */
    bool begun;
    int offset_s;                    /* the zone's offset at the last full hour */
    float hours[POLICY_CLOCK_HOURS]; /* the mean demand of each; 0 = unknown */
};

/* Takes one slot of the history into account. Call it for every slot, in ascending order. */
void policy_users_clock_update(struct policy_users_clock *clock, const struct policy_zone *zone,
                               const struct policy_history *history, int64_t slot);
/* Returns the seconds from the users' same time of day, `days` days earlier, until now_s. */
int64_t policy_users_clock_lag_s(const struct policy_users_clock *clock, int64_t now_s, int days);

#endif
