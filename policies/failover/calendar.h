/* SPDX-License-Identifier: Apache-2.0
 *
 * When drills must not run: an item of the section `calendars`, asked about a stretch of time. Days
 * and hours are those that a clock in its zone shows. Pure; any thread.
 */
#ifndef GTM_POLICIES_FAILOVER_CALENDAR_H
#define GTM_POLICIES_FAILOVER_CALENDAR_H

#include "gtm/base/json.h"
#include "policies/schedule.h"

/* The first span that has any moment of from_ms..until_ms (Unix time; the end only if it is the
 * beginning), as it was written; borrowed. NULL: none has. Costs a look-up of the zone for each
 * minute, and a look at each span for each day. */
const struct gtm_json *policy_calendar_forbids(const struct gtm_json *calendar,
                                               const struct policy_zone *zone, int64_t from_ms,
                                               int64_t until_ms);

#endif
