/* SPDX-License-Identifier: Apache-2.0
 *
 * See schedule.h. A "clock" is what a clock in the zone shows, in seconds counted as if it were
 * UTC.
 */
#include "policies/schedule.h"

#include <stddef.h>
#include <time.h>

#define DAY_S    INT64_C(86400)
#define AROUND_S (INT64_C(26) * 3600) /* no zone is further from UTC */
/* 29 February meets each weekday within 40 years, also across 2100. */
#define SEARCH_DAYS (41 * 366)

static int64_t floor_div(int64_t a, int64_t b)
{
    return a / b - (a % b < 0);
}

static int offset_at(const struct policy_zone *zone, int64_t unix_s)
{
    return zone->offset_s ? zone->offset_s(zone->ctx, unix_s) : 0;
}

static struct policy_local date_of(int64_t day)
{
    struct tm date = {0};
    gmtime_r(&(time_t){day * DAY_S + DAY_S / 2}, &date); /* at noon, no leap second matters */
    return (struct policy_local){.year = date.tm_year + 1900,
                                 .month = date.tm_mon + 1,
                                 .day = date.tm_mday,
                                 .weekday = date.tm_wday};
}

struct policy_local policy_local_time(const struct policy_zone *zone, int64_t unix_ms)
{
    int64_t unix_s = floor_div(unix_ms, 1000);
    int offset_s = offset_at(zone, unix_s);
    int64_t day = floor_div(unix_s + offset_s, DAY_S);
    int of_day_s = (int)(unix_s + offset_s - day * DAY_S);
    struct policy_local local = date_of(day);
    local.hour = of_day_s / 3600;
    local.minute = of_day_s / 60 % 60;
    local.offset_s = offset_s;
    return local;
}

/* Returns 0 if the day matches, and otherwise a number of days from it on that do not. */
static int days_to_skip(const struct gtm_cron *cron, int64_t day, int way)
{
    struct policy_local d = date_of(day);
    if (!(cron->months >> d.month & 1))
        return way < 0 ? d.day : d.day < 28 ? 29 - d.day : 1;
    bool of_month = cron->days >> d.day & 1, of_week = cron->weekdays >> d.weekday & 1;
    return !(cron->either_day ? of_month || of_week : of_month && of_week);
}

/* Moves *clock, a whole minute, to the first that matches, itself included. way: 1 or -1. */
static bool match_from(const struct gtm_cron *cron, int way, int64_t *clock)
{
    int64_t day = floor_div(*clock, DAY_S);
    int minute = (int)(*clock - day * DAY_S) / 60;
    for (int n = 0; n < SEARCH_DAYS;) {
        int skip = days_to_skip(cron, day, way);
        for (; !skip && minute >= 0 && minute < 1440; minute += way) {
            if ((cron->hours >> minute / 60 & 1) && (cron->minutes >> minute % 60 & 1)) {
                *clock = day * DAY_S + (int64_t)minute * 60;
                return true;
            }
        }
        int step = skip ? skip : 1; /* a matching day may have no minute left */
        n += step;
        day += (int64_t)way * step;
        minute = way > 0 ? 0 : 1439;
    }
    return false;
}

/* The offset from before a change is right for the first of two, and for a time in a gap. */
static int64_t moment_of(const struct policy_zone *zone, int64_t clock)
{
    int before = offset_at(zone, clock - AROUND_S), after = offset_at(zone, clock + AROUND_S);
    if (before != after && offset_at(zone, clock - before) != before &&
        offset_at(zone, clock - after) == after)
        return clock - after;
    return clock - before;
}

/* The clock that is furthest in that way among those which may mean this moment. */
static int64_t furthest_clock(const struct policy_zone *zone, int64_t unix_s, int way)
{
    int before = offset_at(zone, unix_s - AROUND_S), after = offset_at(zone, unix_s + AROUND_S);
    return unix_s + (before * way > after * way ? before : after);
}

/* Around a change later clocks may mean earlier moments, so the first match is not the last word.
 */
static bool search(const struct policy_schedule *s, int64_t from_s, int way, int64_t *ret_ms)
{
    int64_t clock = floor_div(furthest_clock(&s->zone, from_s, -way), 60) * 60, best = 0, end = 0;
    bool found = false;
    for (; match_from(&s->cron, way, &clock); clock += (int64_t)way * 60) {
        if (found && (clock - end) * way > 0)
            break;
        int64_t moment = moment_of(&s->zone, clock);
        if ((moment - from_s) * way >= 0 && (!found || (moment - best) * way < 0)) {
            found = true;
            best = moment;
            end = furthest_clock(&s->zone, best, way);
        }
    }
    if (found)
        *ret_ms = best * 1000;
    return found;
}

bool policy_schedule_next(const struct policy_schedule *s, int64_t after_ms, int64_t *ret_ms)
{
    return search(s, floor_div(after_ms, 1000) + 1, 1, ret_ms);
}

bool policy_schedule_last(const struct policy_schedule *s, int64_t until_ms, int64_t *ret_ms)
{
    return search(s, floor_div(until_ms, 1000), -1, ret_ms);
}
