/* SPDX-License-Identifier: Apache-2.0
 *
 * The past of a demand that a signal names, from Prometheus. The leader asks for one day at a time,
 * from today backwards, and only for days that it lacks; a week without any number is the end.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/forecasts/forecasts_int.h"

#include <stdio.h>

#define EMPTY_DAYS_MAX 7
#define RETRY_MS       60000u
#define NO_REGION      (-2)

/* The signal whose past is missing, or -1. */
static int signal_of(const struct gtm_forecasts *room, const struct forecasts__series *s)
{
    const struct gtm_forecast_conf *conf = forecasts__conf(room, s);
    return conf && conf->has_demand && !s->filled && s->loaded &&
                   gtm_signal_is_polled(&room->intent->signals[conf->demand])
               ? (int)conf->demand
               : -1;
}

/* One number for all regions is a region's demand only where the pool has no other. */
static bool takes(const struct gtm_forecasts *room, const struct forecasts__series *s, int region)
{
    if (signal_of(room, s) != (int)room->fill.signal)
        return false;
    return region == GTM_SIGNAL_EVERYWHERE ? s->alone : (int)s->region == region;
}

static void hand_over(struct gtm_forecasts *room)
{
    struct forecasts__fill *fill = &room->fill;
    policy_history_put(fill->scratch, (fill->day + 1) * FORECASTS_DAY_SLOTS, -1); /* ends the day */
    for (size_t i = 0; fill->region != NO_REGION && i < room->count; i++) {
        if (takes(room, room->all[i], fill->region))
            forecasts__merge(room, room->all[i], fill->scratch, false, 0);
    }
    policy_history_init(fill->scratch, POLICY_SLOT_S);
    fill->region = NO_REGION;
}

/* A rate looks back: the value at a slot's end is the slot's. */
static void on_point(void *arg, int region, int64_t at_s, double value)
{
    struct gtm_forecasts *room = arg;
    struct forecasts__fill *fill = &room->fill;
    if (region != fill->region)
        hand_over(room);
    fill->region = region;
    fill->points++;
    policy_history_put(fill->scratch, at_s / POLICY_SLOT_S - 1, value);
}

static bool lacks(const struct gtm_forecasts *room, int64_t day)
{
    int64_t now = forecasts__slot(room);
    for (size_t i = 0; i < room->count; i++) {
        const struct forecasts__past *past = room->all[i]->past;
        if (signal_of(room, room->all[i]) != (int)room->fill.signal)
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

void forecasts__fill_stop(struct gtm_forecasts *room)
{
    if (room->fill.asking)
        gtm_signals_past_cancel(room->opts.signals);
    gtm_free(room->fill.scratch);
    room->fill = (struct forecasts__fill){0};
}

static void end(struct gtm_forecasts *room, const char *why)
{
    size_t signal = room->fill.signal;
    for (size_t i = 0; !why && i < room->count; i++)
        room->all[i]->filled |= signal_of(room, room->all[i]) == (int)signal;
    forecasts__fill_stop(room);
    forecasts__keep_all(room, true);
    room->fill.signal = signal;
    if (!why)
        return;
    room->fill.due_ms = gtm_mono_ms(room->host->common) + RETRY_MS;
    snprintf(room->fill.trouble, sizeof(room->fill.trouble), "signal %s: %s",
             room->intent->signals[signal].name, why);
}

static void on_day(void *arg, const char *why);

static void ask(struct gtm_forecasts *room)
{
    struct forecasts__fill *fill = &room->fill;
    int64_t now = forecasts__slot(room), oldest = now / FORECASTS_DAY_SLOTS - POLICY_HISTORY_DAYS;
    while (fill->day >= oldest &&
           (fill->day * FORECASTS_DAY_SLOTS >= now || !lacks(room, fill->day)))
        fill->day--;
    if (fill->day < oldest || fill->empty_days == EMPTY_DAYS_MAX) {
        end(room, NULL);
        return;
    }
    int64_t first = fill->day * FORECASTS_DAY_SLOTS, after = first + FORECASTS_DAY_SLOTS;
    char why[GTM_PROMETHEUS_WHY_BYTES];
    fill->points = 0;
    fill->region = NO_REGION;
    fill->asking = gtm_signals_past(room->opts.signals,
                                    &(struct gtm_signal_past){.signal = fill->signal,
                                                              .from_s = (first + 1) * POLICY_SLOT_S,
                                                              .to_s = (after < now ? after : now) *
                                                                      POLICY_SLOT_S,
                                                              .step_s = POLICY_SLOT_S,
                                                              .point = on_point,
                                                              .done = on_day,
                                                              .arg = room},
                                    why) == GTM_OK;
    if (!fill->asking)
        end(room, why);
}

static void on_day(void *arg, const char *why)
{
    struct gtm_forecasts *room = arg;
    struct forecasts__fill *fill = &room->fill;
    fill->asking = false;
    if (room->intent != room->host->now->intent) {
        forecasts__fill_stop(room);
    } else if (why) {
        end(room, why);
    } else {
        hand_over(room);
        fill->empty_days = fill->points ? 0 : fill->empty_days + 1;
        fill->day--;
        ask(room);
    }
}

void forecasts__fill_second(struct gtm_forecasts *room)
{
    struct forecasts__fill *fill = &room->fill;
    if (!room->keep.fence)
        forecasts__fill_stop(room);
    if (!room->keep.fence || fill->asking || gtm_mono_ms(room->host->common) < fill->due_ms)
        return;
    /* In turns, so that one that fails does not keep the others waiting. */
    size_t count = room->intent->signals_count, nearest = count;
    for (size_t i = 0; i < room->count; i++) {
        int signal = signal_of(room, room->all[i]);
        size_t after = signal < 0 ? count : ((size_t)signal + count - fill->signal - 1) % count;
        nearest = after < nearest ? after : nearest;
    }
    if (nearest == count || !(fill->scratch = gtm_malloc(sizeof(*fill->scratch))))
        return;
    policy_history_init(fill->scratch, POLICY_SLOT_S);
    fill->signal = (fill->signal + 1 + nearest) % count;
    fill->day = forecasts__slot(room) / FORECASTS_DAY_SLOTS;
    ask(room);
}
