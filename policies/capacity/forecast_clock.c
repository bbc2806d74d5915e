/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast_clock.h. Each hour, the last 24 hours are compared with those of one and of two
 * weeks before: as they are, and shifted by an hour either way.
 */
#include "policies/capacity/forecast_clock.h"

#include <math.h>
#include <stdlib.h>

#define HOUR_S     3600
#define DAY_S      INT64_C(86400)
#define RISE_HOURS 2    /* rises are compared, so that another level does not matter */
#define HOURS_MIN  18   /* known, of the 24 */
#define MISFIT_MIN 0.01 /* less is not worth a shift */
#define TO_FIND    0.5  /* of the misfit may be left after the shift */
#define TO_KEEP    0.8

int64_t policy_users_clock_lag_s(const struct policy_users_clock *clock, int64_t now_s, int days)
{
    int64_t lag_s = days * DAY_S, then_s = now_s - lag_s;
    return lag_s - (then_s < clock->of_zone.at_s ? clock->of_zone.forward_s : 0) -
           (then_s < clock->found.at_s ? clock->found.forward_s : 0);
}

/* From -1 to 1; NAN: unknown. */
static double rise_at(const struct policy_users_clock *clock, int64_t hour)
{
    if (hour < RISE_HOURS)
        return NAN;
    double to = clock->hours[hour % POLICY_CLOCK_HOURS];
    double from = clock->hours[(hour - RISE_HOURS) % POLICY_CLOCK_HOURS];
    return to > 0 && from > 0 ? (to - from) / (to + from) : NAN;
}

/* The mean difference between the day that ends with `hour` and an earlier one; NAN: unknown. */
static double mean_misfit(const struct policy_users_clock *clock, int64_t hour, int days,
                          int forward_s)
{
    double sum = 0, count = 0;
    for (int64_t h = hour - 23; h <= hour; h++) {
        int64_t lag_s = policy_users_clock_lag_s(clock, h * HOUR_S, days) - forward_s;
        if (h * HOUR_S < clock->of_zone.at_s)
            lag_s += clock->of_zone.forward_s;
        double apart = fabs(rise_at(clock, h) - rise_at(clock, h - lag_s / HOUR_S));
        sum += isnan(apart) ? 0 : apart;
        count += !isnan(apart);
    }
    return count >= HOURS_MIN ? sum / count : NAN;
}

/* The second week, where it is known, keeps one odd day a week ago from passing for a change. */
static bool has_moved(const struct policy_users_clock *clock, int64_t hour, int forward_s)
{
    double as_it_is = mean_misfit(clock, hour, 7, 0);
    return as_it_is > MISFIT_MIN && mean_misfit(clock, hour, 7, forward_s) < TO_FIND * as_it_is &&
           !(mean_misfit(clock, hour, 14, forward_s) > TO_FIND * mean_misfit(clock, hour, 14, 0));
}

static void detect_clock_change(struct policy_users_clock *clock, int64_t hour)
{
    struct policy_clock_change *found = &clock->found;
    int64_t now_s = hour * HOUR_S;
    if (found->forward_s != 0 && now_s - found->at_s < 2 * DAY_S) {
        /* A late morning looks the same at first. The rest of the day must confirm it. */
        if (mean_misfit(clock, hour, 7, 0) >
            TO_KEEP * mean_misfit(clock, hour, 7, -found->forward_s))
            found->forward_s = 0;
        return;
    }
    int forward_s = has_moved(clock, hour, HOUR_S)    ? HOUR_S
                    : has_moved(clock, hour, -HOUR_S) ? -HOUR_S
                                                      : 0;
    if (forward_s == -found->forward_s && now_s - found->at_s < 7 * DAY_S)
        found->forward_s = 0;
    else if (forward_s != 0)
        *found = (struct policy_clock_change){now_s - DAY_S, forward_s};
}

void policy_users_clock_update(struct policy_users_clock *clock, const struct policy_zone *zone,
                               const struct policy_history *history, int64_t slot)
{
    int64_t end_s = (slot + 1) * history->step_s, hour = end_s / HOUR_S - 1;
    if (end_s % HOUR_S != 0 || history->step_s > HOUR_S)
        return;
    int offset_s = zone->offset_s ? zone->offset_s(zone->ctx, end_s) : 0;
    if (clock->begun && offset_s != clock->offset_s &&
        abs(offset_s - clock->offset_s) <= 2 * HOUR_S)
        clock->of_zone = (struct policy_clock_change){end_s, offset_s - clock->offset_s};
    clock->begun = true;
    clock->offset_s = offset_s;
    double sum = 0, known = 0;
    for (unsigned back = 0; back < HOUR_S / history->step_s; back++) {
        double value = policy_history_at(history, slot - back);
        sum += fmax(value, 0);
        known += value >= 0;
    }
    /* A known 0 stays above 0: a service that sleeps at night has the clearest mornings. */
    clock->hours[hour % POLICY_CLOCK_HOURS] = known > 0 ? (float)(sum / known + 1e-6) : 0;
    detect_clock_change(clock, hour);
}
