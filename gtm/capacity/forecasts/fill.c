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
static int signal_of(const struct gtm_forecasts *forecasts, const struct forecasts__series *s)
{
    const struct gtm_forecast_conf *conf = forecasts__conf(forecasts, s);
    return conf && conf->has_demand && !s->filled && s->loaded &&
                   gtm_signal_has_history(&forecasts->intent->signals[conf->demand])
               ? (int)conf->demand
               : -1;
}

/* One number for all regions is a region's demand only where the pool has no other. */
static bool takes(const struct gtm_forecasts *forecasts, const struct forecasts__series *s,
                  int region)
{
    if (signal_of(forecasts, s) != (int)forecasts->fill.signal)
        return false;
    return region == GTM_SIGNAL_EVERYWHERE ? s->alone : (int)s->region == region;
}

static void hand_over(struct gtm_forecasts *forecasts)
{
    struct forecasts__fill *fill = &forecasts->fill;
    policy_history_put(fill->scratch, (fill->day + 1) * FORECASTS_DAY_SLOTS, -1); /* ends the day */
    for (size_t i = 0; fill->region != NO_REGION && i < forecasts->count; i++) {
        if (takes(forecasts, forecasts->all[i], fill->region))
            forecasts__merge(forecasts, forecasts->all[i], fill->scratch, false, 0);
    }
    policy_history_init(fill->scratch, POLICY_SLOT_S);
    fill->region = NO_REGION;
}

/* A rate looks back: the value at a slot's end is the slot's. */
static void on_point(void *arg, int region, int64_t at_s, double value)
{
    struct gtm_forecasts *forecasts = arg;
    struct forecasts__fill *fill = &forecasts->fill;
    if (region != fill->region)
        hand_over(forecasts);
    fill->region = region;
    fill->points++;
    policy_history_put(fill->scratch, at_s / POLICY_SLOT_S - 1, value);
}

static bool lacks(const struct gtm_forecasts *forecasts, int64_t day)
{
    int64_t now = forecasts__slot(forecasts);
    for (size_t i = 0; i < forecasts->count; i++) {
        const struct forecasts__past *past = forecasts->all[i]->past;
        if (signal_of(forecasts, forecasts->all[i]) != (int)forecasts->fill.signal)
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

void forecasts__fill_stop(struct gtm_forecasts *forecasts)
{
    if (forecasts->fill.asking)
        gtm_signals_past_cancel(forecasts->opts.signals);
    gtm_free(forecasts->fill.scratch);
    forecasts->fill = (struct forecasts__fill){0};
}

static void end(struct gtm_forecasts *forecasts, const char *why)
{
    size_t signal = forecasts->fill.signal;
    for (size_t i = 0; !why && i < forecasts->count; i++)
        forecasts->all[i]->filled |= signal_of(forecasts, forecasts->all[i]) == (int)signal;
    forecasts__fill_stop(forecasts);
    forecasts__keep_all(forecasts, true);
    forecasts->fill.signal = signal;
    if (!why)
        return;
    forecasts->fill.due_ms = gtm_mono_ms(forecasts->host->common) + RETRY_MS;
    snprintf(forecasts->fill.trouble, sizeof(forecasts->fill.trouble), "signal %s: %s",
             forecasts->intent->signals[signal].name, why);
}

static void on_day(void *arg, const char *why);

static void ask(struct gtm_forecasts *forecasts)
{
    struct forecasts__fill *fill = &forecasts->fill;
    int64_t now = forecasts__slot(forecasts),
            oldest = now / FORECASTS_DAY_SLOTS - POLICY_HISTORY_DAYS;
    while (fill->day >= oldest &&
           (fill->day * FORECASTS_DAY_SLOTS >= now || !lacks(forecasts, fill->day)))
        fill->day--;
    if (fill->day < oldest || fill->empty_days == EMPTY_DAYS_MAX) {
        end(forecasts, NULL);
        return;
    }
    int64_t first = fill->day * FORECASTS_DAY_SLOTS, after = first + FORECASTS_DAY_SLOTS;
    char why[GTM_PROMETHEUS_WHY_BYTES];
    fill->points = 0;
    fill->region = NO_REGION;
    fill->asking = gtm_signals_past(forecasts->opts.signals,
                                    &(struct gtm_signal_past){.signal = fill->signal,
                                                              .from_s = (first + 1) * POLICY_SLOT_S,
                                                              .to_s = (after < now ? after : now) *
                                                                      POLICY_SLOT_S,
                                                              .step_s = POLICY_SLOT_S,
                                                              .point = on_point,
                                                              .done = on_day,
                                                              .arg = forecasts},
                                    why) == GTM_OK;
    if (!fill->asking)
        end(forecasts, why);
}

static void on_day(void *arg, const char *why)
{
    struct gtm_forecasts *forecasts = arg;
    struct forecasts__fill *fill = &forecasts->fill;
    fill->asking = false;
    if (forecasts->intent != forecasts->host->now->intent) {
        forecasts__fill_stop(forecasts);
    } else if (why) {
        end(forecasts, why);
    } else {
        hand_over(forecasts);
        fill->empty_days = fill->points ? 0 : fill->empty_days + 1;
        fill->day--;
        ask(forecasts);
    }
}

void forecasts__fill_second(struct gtm_forecasts *forecasts)
{
    struct forecasts__fill *fill = &forecasts->fill;
    if (!forecasts->keep.fence)
        forecasts__fill_stop(forecasts);
    if (!forecasts->keep.fence || fill->asking ||
        gtm_mono_ms(forecasts->host->common) < fill->due_ms)
        return;
    /* In turns, so that one that fails does not keep the others waiting. */
    size_t count = forecasts->intent->signals_count, nearest = count;
    for (size_t i = 0; i < forecasts->count; i++) {
        int signal = signal_of(forecasts, forecasts->all[i]);
        size_t after = signal < 0 ? count : ((size_t)signal + count - fill->signal - 1) % count;
        nearest = after < nearest ? after : nearest;
    }
    if (nearest == count || !(fill->scratch = gtm_malloc(sizeof(*fill->scratch))))
        return;
    policy_history_init(fill->scratch, POLICY_SLOT_S);
    fill->signal = (fill->signal + 1 + nearest) % count;
    fill->day = forecasts__slot(forecasts) / FORECASTS_DAY_SLOTS;
    ask(forecasts);
}
