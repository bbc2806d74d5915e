/* SPDX-License-Identifier: Apache-2.0
 *
 * A calendar, an item of the section `calendars`, lists the spans of time in which drills must not
 * run. Its days and hours are local time in its zone. Pure; any thread.
 */
#ifndef GTM_POLICIES_FAILOVER_CALENDAR_H
#define GTM_POLICIES_FAILOVER_CALENDAR_H

#include "gtm/base/json.h"
#include "policies/schedule.h"

/* Returns the first span that overlaps from_ms..until_ms (Unix time), borrowed from calendar, or
 * NULL. until_ms is excluded unless it equals from_ms. A weekly span that cannot be read forbids
 * everything. It costs a zone look-up for each minute, and a test of each span for each day. */
const struct gtm_json *policy_calendar_forbids(const struct gtm_json *calendar,
                                               const struct policy_zone *zone, int64_t from_ms,
                                               int64_t until_ms);

#endif
