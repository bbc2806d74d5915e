/* SPDX-License-Identifier: Apache-2.0
 *
 * Fetches the past of a demand signal from its source. The leader asks for one day at a time, from
 * today backwards, and only for days that it lacks. It stops after a week without any number.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/forecasts/forecasts_int.h"

#include <stdio.h>

#define EMPTY_DAYS_MAX 7
#define RETRY_MS       60000u
#define NO_REGION      (-2)

/* The signal whose past is missing, or -1. */
static int backfill_signal(const struct gtm_forecasts *forecasts, const struct forecasts__series *s)
{
    const struct gtm_forecast_conf *conf = forecasts__conf(forecasts, s);
    return conf && conf->has_demand && !s->backfilled && s->loaded &&
                   gtm_signal_has_history(&forecasts->intent->signals[conf->demand])
               ? (int)conf->demand
               : -1;
}

/* One number for all regions is a region's demand only where the pool has no other. */
static bool is_series_of(const struct gtm_forecasts *forecasts, const struct forecasts__series *s,
                         int region)
{
    if (backfill_signal(forecasts, s) != (int)forecasts->backfill.signal)
        return false;
    return region == GTM_SIGNAL_EVERYWHERE ? s->alone : (int)s->region == region;
}

static void merge_scratch(struct gtm_forecasts *forecasts)
{
    struct forecasts__backfill *fill = &forecasts->backfill;
    policy_history_put(fill->scratch, (fill->day + 1) * FORECASTS_DAY_SLOTS, -1); /* ends the day */
    for (size_t i = 0; fill->region != NO_REGION && i < forecasts->count; i++) {
        if (is_series_of(forecasts, forecasts->all[i], fill->region))
            forecasts__merge(forecasts, forecasts->all[i], fill->scratch, false, 0);
    }
    policy_history_init(fill->scratch, POLICY_SLOT_S);
    fill->region = NO_REGION;
}

/* A rate looks back: the value at a slot's end is the slot's. */
static void on_point(void *arg, int region, int64_t at_s, double value)
{
    struct gtm_forecasts *forecasts = arg;
    struct forecasts__backfill *fill = &forecasts->backfill;
    if (region != fill->region)
        merge_scratch(forecasts);
    fill->region = region;
    fill->points++;
    policy_history_put(fill->scratch, at_s / POLICY_SLOT_S - 1, value);
}

static bool day_has_gaps(const struct gtm_forecasts *forecasts, int64_t day)
{
    int64_t now = forecasts__slot_now(forecasts);
    for (size_t i = 0; i < forecasts->count; i++) {
        const struct forecasts__past *past = forecasts->all[i]->past;
        if (backfill_signal(forecasts, forecasts->all[i]) != (int)forecasts->backfill.signal)
            continue;
        if (!past || policy_history_peak(&past->history, day) < 0)
            return true;
        for (int64_t s = day * FORECASTS_DAY_SLOTS; s < (day + 1) * FORECASTS_DAY_SLOTS; s++) {
            if (s >= now - POLICY_HISTORY_SLOTS && policy_history_at(&past->history, s) < 0)
                return true;
        }
    }
    return false;
}

void forecasts__backfill_stop(struct gtm_forecasts *forecasts)
{
    if (forecasts->backfill.asking)
        gtm_signals_cancel_range(forecasts->opts.signals);
    gtm_free(forecasts->backfill.scratch);
    forecasts->backfill = (struct forecasts__backfill){0};
}

static void end_backfill(struct gtm_forecasts *forecasts, const char *why)
{
    size_t signal = forecasts->backfill.signal;
    for (size_t i = 0; !why && i < forecasts->count; i++)
        forecasts->all[i]->backfilled |=
            backfill_signal(forecasts, forecasts->all[i]) == (int)signal;
    forecasts__backfill_stop(forecasts);
    forecasts__save_all(forecasts, true);
    forecasts->backfill.signal = signal;
    if (!why)
        return;
    forecasts->backfill.due_ms = gtm_mono_ms(forecasts->host->common) + RETRY_MS;
    snprintf(forecasts->backfill.error, sizeof(forecasts->backfill.error), "signal %s: %s",
             forecasts->intent->signals[signal].name, why);
}

static void on_day_done(void *arg, const char *why);

static void query_next_day(struct gtm_forecasts *forecasts)
{
    struct forecasts__backfill *fill = &forecasts->backfill;
    int64_t now = forecasts__slot_now(forecasts),
            oldest = now / FORECASTS_DAY_SLOTS - POLICY_HISTORY_DAYS;
    while (fill->day >= oldest &&
           (fill->day * FORECASTS_DAY_SLOTS >= now || !day_has_gaps(forecasts, fill->day)))
        fill->day--;
    if (fill->day < oldest || fill->empty_days == EMPTY_DAYS_MAX) {
        end_backfill(forecasts, NULL);
        return;
    }
    int64_t first = fill->day * FORECASTS_DAY_SLOTS, after = first + FORECASTS_DAY_SLOTS;
    char why[GTM_PROMETHEUS_WHY_BYTES];
    fill->points = 0;
    fill->region = NO_REGION;
    fill->asking = gtm_signals_query_range(forecasts->opts.signals,
                                           &(struct gtm_signal_range){
                                               .signal = fill->signal,
                                               .from_s = (first + 1) * POLICY_SLOT_S,
                                               .to_s = (after < now ? after : now) * POLICY_SLOT_S,
                                               .step_s = POLICY_SLOT_S,
                                               .point = on_point,
                                               .done = on_day_done,
                                               .arg = forecasts},
                                           why) == GTM_OK;
    if (!fill->asking)
        end_backfill(forecasts, why);
}

static void on_day_done(void *arg, const char *why)
{
    struct gtm_forecasts *forecasts = arg;
    struct forecasts__backfill *fill = &forecasts->backfill;
    fill->asking = false;
    if (forecasts->intent != forecasts->host->now->intent) {
        forecasts__backfill_stop(forecasts);
    } else if (why) {
        end_backfill(forecasts, why);
    } else {
        merge_scratch(forecasts);
        fill->empty_days = fill->points ? 0 : fill->empty_days + 1;
        fill->day--;
        query_next_day(forecasts);
    }
}

void forecasts__backfill_tick(struct gtm_forecasts *forecasts)
{
    struct forecasts__backfill *fill = &forecasts->backfill;
    if (!forecasts->persist.fence)
        forecasts__backfill_stop(forecasts);
    if (!forecasts->persist.fence || fill->asking ||
        gtm_mono_ms(forecasts->host->common) < fill->due_ms)
        return;
    /* In turns, so that one that fails does not keep the others waiting. */
    size_t count = forecasts->intent->signals_count, nearest = count;
    for (size_t i = 0; i < forecasts->count; i++) {
        int signal = backfill_signal(forecasts, forecasts->all[i]);
        size_t after = signal < 0 ? count : ((size_t)signal + count - fill->signal - 1) % count;
        nearest = after < nearest ? after : nearest;
    }
    if (nearest == count || !(fill->scratch = gtm_malloc(sizeof(*fill->scratch))))
        return;
    policy_history_init(fill->scratch, POLICY_SLOT_S);
    fill->signal = (fill->signal + 1 + nearest) % count;
    fill->day = forecasts__slot_now(forecasts) / FORECASTS_DAY_SLOTS;
    query_next_day(forecasts);
}
