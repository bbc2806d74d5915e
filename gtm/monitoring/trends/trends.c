/* SPDX-License-Identifier: Apache-2.0
 *
 * See trends.h.
 */
#include "gtm/monitoring/trends/trends.h"

#include "gtm/base/json.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define UNKNOWN   (-1.0f)
#define VALUE_MAX 1e15 /* endpoints report their load themselves, and it must fit a float */

const char *const gtm_trend_words[GTM_TRENDS] = {"queries", "steered", "load", "utilisation",
                                                 "lag"};

struct series {
    uint64_t noted;                /* the step of its last sample */
    float peaks[GTM_TRENDS_STEPS]; /* a ring, by the number of the step */
};

struct gtm_trends {
    const struct gtm_clock *clock;
    struct gtm_trends_opts opts;
    uint64_t step; /* that is under way */
    uint64_t next_sample_ms;
    struct gtm_map *series[GTM_TRENDS]; /* by name */
    uint64_t dropped_until[GTM_TRENDS]; /* the step at which the last dropped sample is a day old */
};

/* Empties the places of the steps that have begun since the last call. */
static void advance(struct gtm_trends *t)
{
    uint64_t step = gtm_mono_ms(t->clock) / GTM_TRENDS_STEP_MS;
    const char *name;
    void *value;
    for (size_t k = 0; step > t->step && k < GTM_TRENDS; k++) {
        for (size_t it = 0; gtm_map_next(t->series[k], &it, &name, &value);) {
            struct series *series = value;
            if (series->noted + GTM_TRENDS_STEPS <= step) {
                gtm_free(gtm_map_remove(t->series[k], name));
                continue;
            }
            for (uint64_t s = t->step + 1; s <= step; s++)
                series->peaks[s % GTM_TRENDS_STEPS] = UNKNOWN;
        }
    }
    t->step = step;
}

static struct series *series_of(struct gtm_map *all, const char *name)
{
    struct series *series = gtm_map_get(all, name);
    if (series || gtm_map_count(all) == GTM_TRENDS_SERIES_MAX)
        return series;
    series = gtm_malloc(sizeof(*series));
    if (!series || gtm_map_put(all, name, series, NULL)) {
        gtm_free(series);
        return NULL;
    }
    for (size_t i = 0; i < GTM_TRENDS_STEPS; i++)
        series->peaks[i] = UNKNOWN;
    return series;
}

void gtm_trends_note(struct gtm_trends *t, enum gtm_trend trend, const char *name, double value)
{
    advance(t);
    if (isnan(value) || value < 0)
        return;
    struct series *series = series_of(t->series[trend], name);
    if (!series) {
        t->dropped_until[trend] = t->step + GTM_TRENDS_STEPS;
        return;
    }
    float *peak = &series->peaks[t->step % GTM_TRENDS_STEPS];
    *peak = fmaxf(*peak, (float)fmin(value, VALUE_MAX));
    series->noted = t->step;
}

/* --- reading --- */

struct ranked {
    const char *name;
    const struct series *series;
    float peak;
};

static int highest_first(const void *left, const void *right)
{
    const struct ranked *a = left, *b = right;
    return a->peak > b->peak ? -1 : a->peak < b->peak ? 1 : strcmp(a->name, b->name);
}

static void add_series(struct gtm_json *list, const struct ranked *one, uint64_t step)
{
    struct gtm_json *item = gtm_json_append_object(list);
    gtm_json_add_str(item, "name", one->name);
    struct gtm_json *values = gtm_json_add_array(item, "values");
    for (uint64_t i = 1; i <= GTM_TRENDS_STEPS; i++) {
        double peak = one->series->peaks[(step + i) % GTM_TRENDS_STEPS];
        if (peak < 0)
            gtm_json_append_str(values, NULL);
        else
            gtm_json_append_num(values, round(peak * 1000) / 1000);
    }
}

struct gtm_json *gtm_trends_json(struct gtm_trends *t, enum gtm_trend trend, const char *prefix,
                                 size_t most)
{
    struct ranked all[GTM_TRENDS_SERIES_MAX];
    size_t count = 0;
    const char *name;
    void *value;
    advance(t);
    for (size_t it = 0; gtm_map_next(t->series[trend], &it, &name, &value);) {
        if (strncmp(name, prefix, strlen(prefix)) != 0)
            continue;
        struct ranked one = {name, value, 0};
        for (size_t i = 0; i < GTM_TRENDS_STEPS; i++)
            one.peak = fmaxf(one.peak, one.series->peaks[i]);
        all[count++] = one;
    }
    qsort(all, count, sizeof(all[0]), highest_first);

    struct gtm_json *item = gtm_json_object();
    uint64_t left_ms = GTM_TRENDS_STEP_MS - gtm_mono_ms(t->clock) % GTM_TRENDS_STEP_MS;
    gtm_json_add_i64(item, "step_seconds", GTM_TRENDS_STEP_MS / 1000);
    gtm_json_add_time(item, "until", gtm_wall_ms(t->clock) + (int64_t)left_ms);
    struct gtm_json *list = gtm_json_add_array(item, "series");
    for (size_t i = 0; i < count && i < most; i++)
        add_series(list, &all[i], t->step);
    gtm_json_add_i64(item, "left_out", count > most ? (int64_t)(count - most) : 0);
    gtm_json_add_bool(item, "dropped", t->step < t->dropped_until[trend]);
    return item;
}

/* --- the module --- */

static void second(void *self)
{
    struct gtm_trends *t = self;
    uint64_t now_ms = gtm_mono_ms(t->clock);
    if (now_ms < t->next_sample_ms)
        return;
    t->next_sample_ms = now_ms + GTM_TRENDS_SAMPLE_MS;
    t->opts.sample(t->opts.ctx, t);
}

static void trends_free(void *self)
{
    struct gtm_trends *t = self;
    for (size_t k = 0; k < GTM_TRENDS; k++)
        gtm_map_free(t->series[k], gtm_free);
    gtm_free(t);
}

struct gtm_trends *gtm_trends_new(const struct gtm_host *host, const struct gtm_trends_opts *opts)
{
    struct gtm_trends *t = gtm_calloc(1, sizeof(*t));
    if (!t)
        return NULL;
    t->clock = host->clock;
    t->opts = *opts;
    for (size_t k = 0; k < GTM_TRENDS; k++) {
        t->series[k] = gtm_map_new();
        if (!t->series[k]) {
            trends_free(t);
            return NULL;
        }
    }
    return t;
}

const struct gtm_module gtm_trends_module = {.second = second, .free = trends_free};
