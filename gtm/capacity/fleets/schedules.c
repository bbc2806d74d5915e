/* SPDX-License-Identifier: Apache-2.0
 *
 * Schedules and events. Of the schedules that give a bound, the one that fired last applies. So a
 * minimum ends only when the next is active, and a new leader finds it without stored state.
 */
#include "gtm/base/mem.h"
#include "gtm/base/tz.h"
#include "gtm/capacity/fleets/fleets_int.h"

#include <stdio.h>

#define SHOWN_MAX 2000

int fleets__read_schedules(struct fleets__fleet *fleet)
{
    fleet->schedules = gtm_calloc(fleet->conf->schedules_count + 1, sizeof(*fleet->schedules));
    if (!fleet->schedules)
        return GTM_ENOMEM;
    for (size_t i = 0; i < fleet->conf->schedules_count; i++) {
        const struct gtm_fleet_schedule *conf = &fleet->conf->schedules[i];
        const struct gtm_tz *tz = NULL;
        struct gtm_error err = {0};
        struct gtm_cron cron;
        if (gtm_tz_find(conf->timezone, &tz, &err) || gtm_cron_parse(conf->cron, &cron, &err))
            snprintf(fleet->conf_error, sizeof(fleet->conf_error), "schedule %zu is left out: %s",
                     i + 1, err.text);
        else
            fleet->schedules[i] = (struct policy_schedule){cron, {gtm_tz_offset_s, tz}};
    }
    return GTM_OK;
}

static bool is_usable(const struct policy_schedule *schedule)
{
    return schedule->zone.offset_s != NULL;
}

const struct fleets__bounds *fleets__bounds(struct fleets__fleet *fleet, int64_t now_ms)
{
    struct fleets__bounds *b = &fleet->bounds;
    int64_t min_ms = 0, max_ms = 0, at_ms;
    if (now_ms >= b->from_ms && now_ms < b->until_ms)
        return b;
    *b = (struct fleets__bounds){.from_ms = now_ms, .until_ms = INT64_MAX};
    for (size_t i = 0; i < fleet->conf->schedules_count; i++) {
        const struct gtm_fleet_schedule *s = &fleet->conf->schedules[i];
        if (!is_usable(&fleet->schedules[i]))
            continue;
        if (policy_schedule_next(&fleet->schedules[i], now_ms, &at_ms) && at_ms < b->until_ms)
            b->until_ms = at_ms;
        if (!policy_schedule_last(&fleet->schedules[i], now_ms, &at_ms))
            continue;
        if (s->has_min &&
            (!b->min || at_ms > min_ms || (at_ms == min_ms && s->min > b->min->min))) {
            b->min = s;
            min_ms = at_ms;
        }
        if (s->has_max &&
            (!b->max || at_ms > max_ms || (at_ms == max_ms && s->max > b->max->max))) {
            b->max = s;
            max_ms = at_ms;
        }
    }
    return b;
}

int64_t fleets__lead_ms(const struct fleets__fleet *fleet, const struct gtm_fleet_event *event)
{
    return event->has_lead
               ? (int64_t)event->lead_ms
               : 5 * FLEETS_MINUTE_MS + (int64_t)fleet->fleets->intent->capacity.burst_ms;
}

const struct gtm_fleet_event *fleets__active_event(const struct fleets__fleet *fleet,
                                                   int64_t now_ms)
{
    const struct gtm_fleet_event *greatest = NULL;
    for (size_t i = 0; i < fleet->conf->events_count; i++) {
        const struct gtm_fleet_event *e = &fleet->conf->events[i];
        if (now_ms >= e->at_ms - fleets__lead_ms(fleet, e) &&
            now_ms < e->at_ms + (int64_t)e->for_ms && (!greatest || e->factor > greatest->factor))
            greatest = e;
    }
    return greatest;
}

/* --- the next seven days --- */

static void add_row(struct gtm_json *rows, int64_t at_ms, const struct policy_zone *zone,
                    const struct gtm_fleet_schedule *s, const char *what, double factor)
{
    static const char *const days[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    struct policy_local t = policy_local_time(zone, at_ms);
    struct gtm_json *row = gtm_json_append_object(rows);
    char local[80];
    snprintf(local, sizeof(local), "%s %04d-%02d-%02d %02d:%02d", days[t.weekday], t.year, t.month,
             t.day, t.hour, t.minute);
    gtm_json_add_time(row, "at", at_ms);
    gtm_json_add_str(row, "local", local);
    gtm_json_add_str(row, "timezone", s ? s->timezone : "UTC");
    gtm_json_add_str(row, "what", what);
    fleets__add_count(row, "min", s && s->has_min ? (int64_t)s->min : -1);
    fleets__add_count(row, "max", s && s->has_max ? (int64_t)s->max : -1);
    gtm_json_add_figure(row, "factor", factor > 0 ? factor : -1);
}

/* Returns a source's next time after after_ms, or INT64_MAX. The sources are the schedules, and
 * then the lead, start and end of each event. */
static int64_t next_time(const struct fleets__fleet *fleet, size_t source, int64_t after_ms)
{
    int64_t at_ms = INT64_MAX;
    if (source < fleet->conf->schedules_count)
        return is_usable(&fleet->schedules[source]) &&
                       policy_schedule_next(&fleet->schedules[source], after_ms, &at_ms)
                   ? at_ms
                   : INT64_MAX;
    source -= fleet->conf->schedules_count;
    const struct gtm_fleet_event *e = &fleet->conf->events[source / 3];
    const int64_t moments[] = {e->at_ms - fleets__lead_ms(fleet, e), e->at_ms,
                               e->at_ms + (int64_t)e->for_ms};
    return moments[source % 3] > after_ms ? moments[source % 3] : INT64_MAX;
}

static void add_source_row(struct gtm_json *rows, const struct fleets__fleet *fleet, size_t source,
                           int64_t at_ms)
{
    static const char *const moments[] = {"capacity is requested", "begins", "ends"};
    char what[FLEETS_TEXT_BYTES];
    if (source < fleet->conf->schedules_count) {
        const struct gtm_fleet_schedule *s = &fleet->conf->schedules[source];
        snprintf(what, sizeof(what), "schedule %s", s->cron);
        add_row(rows, at_ms, &fleet->schedules[source].zone, s, what, 0);
        return;
    }
    source -= fleet->conf->schedules_count;
    const struct gtm_fleet_event *e = &fleet->conf->events[source / 3];
    snprintf(what, sizeof(what), "event %s: %s", e->name, moments[source % 3]);
    add_row(rows, at_ms, &(struct policy_zone){0}, NULL, what, source % 3 < 2 ? e->factor : 0);
}

struct gtm_json *gtm_fleets_schedule_json(struct gtm_fleets *fleets, size_t fleet)
{
    if (!fleets__sync(fleets) || fleet >= fleets->count)
        return NULL;
    const struct fleets__fleet *f = &fleets->all[fleet];
    size_t sources = f->conf->schedules_count + 3 * f->conf->events_count;
    int64_t now_ms = fleets__wall_ms(fleets), *next_ms = gtm_calloc(sources + 1, sizeof(*next_ms));
    struct gtm_json *rows = next_ms ? gtm_json_array() : NULL;
    for (size_t i = 0; rows && i < sources; i++)
        next_ms[i] = next_time(f, i, now_ms);
    for (size_t shown = 0; rows && sources && shown < SHOWN_MAX; shown++) {
        size_t first = 0;
        for (size_t i = 1; i < sources; i++)
            first = next_ms[i] < next_ms[first] ? i : first;
        if (next_ms[first] > now_ms + 7 * FLEETS_DAY_MS)
            break;
        add_source_row(rows, f, first, next_ms[first]);
        next_ms[first] = next_time(f, first, next_ms[first]);
    }
    gtm_free(next_ms);
    return rows;
}
