/* SPDX-License-Identifier: Apache-2.0
 *
 * The error of policies/capacity/forecast.h beside the usual four, on the same moments of the same
 * series. Each forecast knows only what came before it. The first three weeks are for learning and
 * are not scored; of a series of less than four, the first week. The peers get the season, day or
 * week, with which they do better.
 *
 *     forecast --load FILE     timestamp,value
 *     forecast --tuning        the made series with which the constants were chosen
 *     forecast                 made series of other shapes and seeds; do not tune with these
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "policies/capacity/forecast.h"
#include "policies/capacity/forecast_file.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

struct series {
    const char *name;
    unsigned step_s;
    int64_t first; /* slot */
    size_t count;
    double *values; /* negative: a gap */
};

enum {
    NAIVE,
    AGO_DAY,
    AGO_WEEK,
    HW_DAY,
    HW_WEEK,
    MEDIAN_DAY,
    MEDIAN_WEEK,
    SCALED_DAY,
    SCALED_WEEK,
    BLEND,
    BOUND,
    DROPPED,
    COLUMNS
};

/* Additive and damped, as in textbooks: ret[t × COLUMNS] is what was said of t, `steps` before. */
static void holt_winters(const struct series *s, size_t season, unsigned steps, double *ret)
{
    double *shape = gtm_calloc(season, sizeof(double)), level = 0, trend = 0, known = 0;
    for (size_t t = 0; t < season; t++) {
        level += fmax(s->values[t], 0);
        known += s->values[t] >= 0;
    }
    level /= fmax(known, 1);
    for (size_t t = 0; shape && t + steps < s->count; t++) {
        double y = s->values[t], before = level, *own = &shape[t % season];
        if (t < season) {
            *own = y < 0 ? 0 : y - level;
            continue;
        }
        y = y < 0 ? level + 0.95 * trend + *own : y;
        level = 0.2 * (y - *own) + 0.8 * (level + 0.95 * trend);
        trend = 0.01 * (level - before) + 0.99 * 0.95 * trend;
        *own = 0.15 * (y - level) + 0.85 * *own;
        ret[(t + steps) * COLUMNS] = fmax(0, level + trend * 0.95 * (1 - pow(0.95, steps)) / 0.05 +
                                                 shape[(t + steps) % season]);
    }
    gtm_free(shape);
}

/* Of the same moment in up to seven earlier seasons; negative: none is known. */
static double seasonal_median(const struct series *s, size_t t, size_t season, size_t seasons)
{
    double sorted[7];
    size_t count = 0;
    for (size_t back = 1; back <= seasons && back * season <= t; back++) {
        double value = s->values[t - back * season];
        if (value < 0)
            continue;
        size_t at = count++;
        for (; at > 0 && sorted[at - 1] > value; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = value;
    }
    return count ? (sorted[(count - 1) / 2] + sorted[count / 2]) / 2 : -1;
}

/* Over seven days and over three weeks: as they are, and scaled to the newest value. */
static void medians(const struct series *s, size_t t, unsigned steps, double *row)
{
    for (int weekly = 0; weekly < 2; weekly++) {
        size_t season = (weekly ? 7 : 1) * 86400 / s->step_s, seasons = weekly ? 3 : 7;
        double then = seasonal_median(s, t - steps, season, seasons);
        double median = row[MEDIAN_DAY + weekly] = seasonal_median(s, t, season, seasons);
        row[SCALED_DAY + weekly] = then > 0 ? median * s->values[t - steps] / then : median;
    }
}

static bool ours(const struct series *s, unsigned near, unsigned steps, double *said)
{
    static struct policy_history history;
    struct policy_forecast *f =
        policy_forecast_new(&(struct policy_forecast_conf){.steps = {near, steps}});
    policy_history_init(&history, s->step_s);
    for (size_t t = 0; f && t + steps < s->count; t++) {
        policy_history_put(&history, s->first + (int64_t)t, s->values[t]);
        const struct policy_outlook *o = policy_forecast_update(f, &history);
        double *row = said + (t + steps) * COLUMNS;
        row[BLEND] = o->expected[POLICY_FAR];
        row[BOUND] = o->bound[POLICY_FAR];
        row[DROPPED] = o->dropped;
    }
    gtm_free(f);
    return f != NULL;
}

static void print_row(const struct series *s, unsigned steps, const double *said, size_t from)
{
    double errors[COLUMNS] = {0}, sum = 0, count = 0, covered = 0, above = 0, dropped = 0;
    for (size_t t = from; t < s->count; t++) {
        const double *row = said + t * COLUMNS;
        bool all = s->values[t] >= 0;
        for (int c = 0; c <= BLEND; c++)
            all = all && row[c] >= 0;
        if (!all)
            continue;
        for (int c = 0; c <= BLEND; c++)
            errors[c] += fabs(row[c] - s->values[t]);
        sum += s->values[t];
        count++;
        covered += s->values[t] <= row[BOUND];
        above += row[BOUND] - s->values[t];
        dropped += row[DROPPED];
    }
    printf("%-26s %3u min %6.1f %9.1f %13.1f %7.1f %7.1f %6.2f %8.1f %9.1f %8.1f\n", s->name,
           steps * s->step_s / 60, 100 * errors[NAIVE] / sum,
           100 * fmin(errors[AGO_DAY], errors[AGO_WEEK]) / sum,
           100 * fmin(errors[HW_DAY], errors[HW_WEEK]) / sum,
           100 * fmin(errors[MEDIAN_DAY], errors[MEDIAN_WEEK]) / sum,
           100 * fmin(errors[SCALED_DAY], errors[SCALED_WEEK]) / sum, 100 * errors[BLEND] / sum,
           100 * covered / count, 100 * above / sum, 100 * dropped / count);
}

static int measure(const struct series *s)
{
    size_t day = 86400 / s->step_s, week = 7 * day;
    if (s->count < week + day) {
        fprintf(stderr, "forecast: %s is shorter than eight days\n", s->name);
        return 1;
    }
    double *said = gtm_calloc(s->count * COLUMNS, sizeof(double));
    unsigned done = 0;
    for (int h = 0; said && h < POLICY_HORIZONS; h++) {
        unsigned steps = policy_steps_ahead((enum policy_horizon)h, s->step_s);
        if (steps == done || !ours(s, 1, steps, said))
            continue;
        holt_winters(s, day, steps, said + HW_DAY);
        holt_winters(s, week, steps, said + HW_WEEK);
        for (size_t t = week; t < s->count; t++) {
            said[t * COLUMNS + NAIVE] = s->values[t - steps];
            said[t * COLUMNS + AGO_DAY] = s->values[t - day];
            said[t * COLUMNS + AGO_WEEK] = s->values[t - week];
            medians(s, t, steps, said + t * COLUMNS);
        }
        print_row(s, steps, said, (s->count < 4 * week ? 1 : 3) * week + steps);
        done = steps;
    }
    gtm_free(said);
    return done ? 0 : 1;
}

static int of_file(const char *path)
{
    struct gtm_error err = {0};
    struct gtm_diags diags = {0};
    char *text = NULL;
    size_t len = 0;
    if (gtm_fs_read(path, POLICY_LOAD_BYTES_MAX, &text, &len, &err) != GTM_OK) {
        fprintf(stderr, "forecast: %s\n", err.text);
        return 1;
    }
    struct policy_load *load = policy_load_parse(NULL, -1, path, text, len, &diags);
    const char *slash = strrchr(path, '/');
    struct series s = {.name = slash ? slash + 1 : path};
    int rc = 1;
    if (load && (s.step_s = policy_load_step_s(load)) != 0) {
        int64_t step_ms = (int64_t)s.step_s * 1000;
        s.first = load->rows[0].at_ms / step_ms;
        s.count = (size_t)(load->rows[load->count - 1].at_ms / step_ms - s.first + 1);
        s.values = gtm_calloc(s.count, sizeof(double));
        for (size_t t = 0, row = 0; s.values && t < s.count; t++)
            s.values[t] = policy_load_mean(load, load->rows, s.step_s, s.first + (int64_t)t, &row);
        rc = s.values ? measure(&s) : 1;
    } else {
        fprintf(stderr, "forecast: %s is no series of timestamp,value\n", path);
    }
    gtm_free(s.values);
    policy_load_free(load);
    gtm_diags_fini(&diags);
    gtm_free(text);
    return rc;
}

/* --- made series --- */

static double ramp(double hour, double from, double to)
{
    return fmax(0, fmin(1, (hour - from) / (to - from)));
}

static double wave(int weekday, double hour)
{
    return (1.6 - cos(hour * M_PI / 12)) * (weekday < 5 ? 1 : 0.6);
}

static double office(int weekday, double hour)
{
    return 1 + (weekday < 5 ? 3 * (ramp(hour, 8, 9) - ramp(hour, 17, 19)) : 0);
}

static double shop(int weekday, double hour)
{
    double noon = (hour - 12.5) / 1.5, evening = (hour - (weekday == 4 ? 20.5 : 19)) / 1.2;
    return 0.4 + exp(-noon * noon) * (weekday == 5 ? 2 : 1) + 2 * exp(-evening * evening);
}

/* It is closed on two days that are not next to each other, and has a weekly test. */
static double school(int weekday, double hour)
{
    double open = ramp(hour, 7.25, 7.75) - ramp(hour, 13, 16);
    return 0.2 + (weekday == 2 || weekday == 6 ? 0 : 2 * open) *
                     (weekday == 3 && (int)hour == 10 ? 2 : 1);
}

struct recipe {
    const char *name;
    double (*shape)(int weekday, double hour);
    double noise;
    enum { PLAIN, INCIDENTS, SUMMER_TIME, NEW_TREND } event;
};

static const struct recipe tuning[] = {{"wave", wave, 0.03, PLAIN},
                                       {"wave, noisy", wave, 0.3, PLAIN},
                                       {"wave, incidents", wave, 0.03, INCIDENTS},
                                       {"office", office, 0.03, PLAIN},
                                       {"office, summer time", office, 0.03, SUMMER_TIME},
                                       {0}};
static const struct recipe unseen[] = {{"shop", shop, 0.05, PLAIN},
                                       {"shop, noisy", shop, 0.4, PLAIN},
                                       {"shop, incidents", shop, 0.05, INCIDENTS},
                                       {"shop, new trend", shop, 0.05, NEW_TREND},
                                       {"school", school, 0.08, PLAIN},
                                       {"school, summer time", school, 0.08, SUMMER_TIME},
                                       {0}};

/* Six weeks with a level that wanders, and noise. Incidents are a flood or an outage of 90 minutes
 * on every fourth day. Summer time, of which the forecast is not told, and 3 % of growth a day
 * begin on day 27. */
static int made(const struct recipe *recipe, uint64_t seed)
{
    static double values[42 * 288];
    struct gtm_rand r;
    gtm_rand_seed(&r, seed);
    double level = 0;
    for (int t = 0, incident = 0; t < 42 * 288; t++) {
        int day = t / 288, local = t + (recipe->event == SUMMER_TIME && day >= 27 ? 12 : 0);
        level = 0.995 * level + 0.03 * (gtm_rand_below(&r, 1000) / 1000.0 - 0.5);
        values[t] = 1000 * recipe->shape(local / 288 % 7, local % 288 / 12.0) *
                    exp(level + recipe->noise * (gtm_rand_below(&r, 1000) / 500.0 - 1));
        if (t % (4 * 288) == 0)
            incident = t + (int)gtm_rand_below(&r, 270);
        if (recipe->event == INCIDENTS && t >= incident && t < incident + 18)
            values[t] *= day % 8 ? 0 : 8;
        if (recipe->event == NEW_TREND)
            values[t] *= pow(1.03, fmax(0, t / 288.0 - 27));
    }
    return measure(&(struct series){recipe->name, POLICY_SLOT_S, INT64_C(2016) * 2900,
                                    sizeof(values) / sizeof(values[0]), values});
}

int main(int argc, char **argv)
{
    bool tunes = argc == 2 && strcmp(argv[1], "--tuning") == 0;
    if (argc != 1 && !tunes && (argc != 3 || strcmp(argv[1], "--load") != 0)) {
        fprintf(stderr, "usage: forecast [--load FILE | --tuning]\n");
        return 2;
    }
    printf("Errors in %% of the demand (WAPE). Of gtm's 95 %% bound: how often it held, how far "
           "above the demand it lay; how often the forecast had dropped out.\n");
    printf("%-26s %7s %6s %9s %13s %7s %7s %6s %8s %9s %8s\n", "series", "ahead", "naive",
           "seasonal", "Holt-Winters", "median", "scaled", "gtm", "held", "headroom", "dropped");
    if (argc == 3)
        return of_file(argv[2]);
    int rc = 0;
    uint64_t seed = tunes ? 5 : 1000;
    for (const struct recipe *recipe = tunes ? tuning : unseen; recipe->name; recipe++)
        rc |= made(recipe, seed++);
    return rc;
}
