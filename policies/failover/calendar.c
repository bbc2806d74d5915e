/* SPDX-License-Identifier: Apache-2.0
 *
 * See calendar.h.
 */
#include "policies/failover/calendar.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MINUTE_MS 60000

/* "16:00" */
static int parse_minute(const char *clock)
{
    return (int)strtol(clock, NULL, 10) * 60 + (int)strtol(clock + 3, NULL, 10);
}

/* Returns whether the span covers any of the minutes first..last of that day. */
static bool span_overlaps(const struct gtm_json *span, const struct policy_local *day, int first,
                          int last)
{
    const char *weekly = gtm_json_str(span, "weekly", NULL);
    char text[64];
    uint64_t weekdays;
    if (!weekly) {
        snprintf(text, sizeof(text), "%04d-%02d-%02d", day->year, day->month, day->day);
        return strcmp(gtm_json_str(span, "from", ""), text) <= 0 &&
               strcmp(text, gtm_json_str(span, "to", "")) <= 0;
    }
    size_t len = strcspn(weekly, " ");
    snprintf(text, sizeof(text), "%.*s", (int)len, weekly);
    if (strlen(weekly + len) != strlen(" 16:00-24:00") || !gtm_cron_weekdays(text, &weekdays))
        return true; /* what cannot be read allows nothing */
    return (weekdays >> day->weekday & 1) && parse_minute(weekly + len + 1) <= last &&
           first < parse_minute(weekly + len + 7);
}

const struct gtm_json *policy_calendar_forbids(const struct gtm_json *calendar,
                                               const struct policy_zone *zone, int64_t from_ms,
                                               int64_t until_ms)
{
    int64_t at = from_ms / MINUTE_MS,
            end = (until_ms > from_ms ? until_ms - 1 : from_ms) / MINUTE_MS;
    while (at <= end) {
        /* As far as the clock runs on evenly: to midnight, or to where it is changed. */
        struct policy_local day = policy_local_time(zone, at * MINUTE_MS);
        int first = day.hour * 60 + day.minute, last = first;
        for (at++; at <= end; at++, last++) {
            struct policy_local next = policy_local_time(zone, at * MINUTE_MS);
            if (next.hour * 60 + next.minute != last + 1 || next.day != day.day)
                break;
        }
        EACH_ITEM(span, gtm_json_get(calendar, "forbid"))
            if (span_overlaps(span, &day, first, last))
                return span;
    }
    return NULL;
}
