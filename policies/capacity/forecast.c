/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast.h. For each slot, this scores what was predicted for it, learns from it, and
 * predicts the coming slots.
 */
#include "policies/capacity/forecast.h"

#include "gtm/base/mem.h"
#include "policies/capacity/forecast_clock.h"
#include "policies/capacity/forecast_days.h"

#include <math.h>
#include <string.h>

#define SMOOTHING 0.3
/* The greatest ratio of now to an earlier day; beyond it a change is added, not scaled. */
#define RATIO_MAX    3.0
#define MOMENTUM     0.6  /* of the last surprise comes again */
#define SURPRISE_MAX 0.1  /* a greater one is a step, not a slope */
#define FIT_SHARE    0.05 /* of one slot in how well an earlier day fits today */
#define SAME_WEEKDAY 2.0  /* its weight */
#define NOISE_FIRST  0.05
#define NOISE_MIN    0.002
#define NOISE_STEP   1.02
#define FLAT_NEAR    2.0 /* times the noise */
#define REPLAY_SLOTS \
    2304 /* a week for `accuracy`, and a day to settle; older scores are forgotten anyway */
#define ERROR_DECAY 0.98
#define GAP_MAX     3

#define ERRORS_KEPT  576
#define ERRORS_MIN   19   /* fewer have no 95th percentile */
#define FIRST_BOUND  0.30 /* until then */
#define SMALL_DEMAND 0.05 /* of the usual one: errors are never relative to less */
#define HOURS_KEPT   168
#define HOURS_MIN    24
#define HOUR_SLOTS   12
#define COVER_KEPT   288
#define SMALL_ERROR  0.05 /* twice nearly nothing is no reason to drop out */
#define COVERAGE_MIN 0.90
#define LEARN_S      (UINT64_C(2) * 86400)
/* One second's demand scatters more than the mean of a slot, for which the bound is made. */
#define SURGE_FROM 1.2  /* times the bound, */
#define SURGE_MIN  0.01 /* plus this share of the capacity */

const unsigned policy_horizon_s[POLICY_HORIZONS] = {300, 1800};
const char *const policy_basis_names[POLICY_BASES] = {"factors", "days", "weeks"};
const char *const policy_urgency_names[4] = {"unknown", "stable", "prepare", "urgent"};
const char *const policy_forecast_state_names[POLICY_FORECAST_STATES] = {
    "unknown", "learns", "advises", "dropped", "raises"};

/* The share of the newest slot in each level. */
static const double level_shares[] = {1, 0.35, 0.1, 0.02};

/* The models: each level as earlier days changed it; the first of those with its momentum (MOVING);
 * each level unchanged (FLAT). */
enum { LEVELS = 4, MOVING = LEVELS, FLAT, MODELS = FLAT + LEVELS };

/* Today beside an earlier day, over the slots that both know. */
struct comparison {
    bool begun;
    int64_t lag, newest; /* slots */
    double now[LEVELS], then[LEVELS];
    double misfit; /* how much their changes have differed lately, relative */
};

/* A prediction for a future slot. */
struct prediction {
    int64_t slot;
    double models[MODELS], expected, bound, scale;
};

/* The newest values, in order of arrival and sorted. */
struct ranked {
    size_t count, next;
    float ring[ERRORS_KEPT], sorted[ERRORS_KEPT];
};

struct horizon {
    struct prediction predictions[POLICY_FORECAST_STEPS_MAX + 1];
    double errors_lately[MODELS]; /* relative */
    double noise[LEVELS];         /* the median relative error; 0 = not known yet */
    double surprise;              /* the last relative error of the first model */
    struct ranked errors;         /* of the blend, relative */
};

struct accuracy {
    double errors[HOUR_SLOTS], demands[HOUR_SLOTS];
    bool covered[COVER_KEPT];
    size_t scored, covered_count;
    struct ranked hours;
    unsigned penalty; /* slots until it is trusted again */
};

struct policy_forecast {
    struct policy_forecast_conf conf;
    int64_t next, first, newest; /* slots: to learn from; known first and last, or -1 */
    double levels[LEVELS], unfactored, usual;
    int64_t known; /* slots */
    struct policy_users_clock clock;
    struct comparison days[POLICY_FORECAST_DAYS];
    struct horizon horizons[POLICY_HORIZONS];
    struct accuracy accuracy;
    struct policy_outlook outlook;
};

void policy_forecast_reset(struct policy_forecast *f, const struct policy_forecast_conf *conf)
{
    struct policy_forecast_conf kept = *conf;
    memset(f, 0, sizeof(*f));
    f->conf = kept;
    f->first = f->newest = -1;
    f->outlook = (struct policy_outlook){.expected = {-1, -1},
                                         .bound = {-1, -1},
                                         .error = -1,
                                         .usual_error = -1,
                                         .coverage = -1,
                                         .present_bound = -1};
}

struct policy_forecast *policy_forecast_new(const struct policy_forecast_conf *conf)
{
    struct policy_forecast *f = gtm_malloc(sizeof(*f));
    if (f)
        policy_forecast_reset(f, conf);
    return f;
}

static size_t sorted_position(const struct ranked *r, float value)
{
    size_t from = 0;
    for (size_t end = r->count; from < end;) {
        size_t middle = from + (end - from) / 2;
        if (r->sorted[middle] < value)
            from = middle + 1;
        else
            end = middle;
    }
    return from;
}

static void ranked_add(struct ranked *r, size_t kept, double number)
{
    float value = (float)fmin(number, POLICY_DEMAND_MAX);
    if (r->count == kept) {
        size_t old = sorted_position(r, r->ring[r->next]);
        memmove(r->sorted + old, r->sorted + old + 1, (--r->count - old) * sizeof(float));
    }
    size_t at = sorted_position(r, value);
    memmove(r->sorted + at + 1, r->sorted + at, (r->count++ - at) * sizeof(float));
    r->sorted[at] = r->ring[r->next] = value;
    r->next = (r->next + 1) % kept;
}

/* --- the models --- */

static double factor_at(const struct policy_forecast *f, const struct policy_history *history,
                        int64_t slot)
{
    static const double usual[GTM_FACTORS] = {1.5, 1.2, 0.7, 0.5};
    struct policy_local t = policy_local_time(&f->conf.zone, slot * history->step_s * 1000);
    enum gtm_factor which = GTM_FACTOR_NIGHT;
    if (t.weekday == 0 || t.weekday == 6)
        which = GTM_FACTOR_WEEKEND;
    else if (t.hour >= 6 && t.hour < 9)
        return 1;
    else if (t.hour >= 9 && t.hour < 22)
        which = t.hour < 17 ? GTM_FACTOR_BUSINESS : GTM_FACTOR_EVENING;
    return f->conf.factors[which] > 0 ? f->conf.factors[which] : usual[which];
}

static double small_demand(const struct policy_forecast *f)
{
    return fmax(SMALL_DEMAND * f->usual, 1e-6);
}

/* From -1 to 1, so that the edges of a spike weigh no more than a few ordinary slots. */
static double relative_error(double value, double expected, double small)
{
    return (value - expected) / ((value > expected ? value : expected) + small);
}

/* What the present level becomes if it changes as that of the earlier day did, to `next`. */
static double suggest_demand(const struct comparison *c, int level, double next, double small)
{
    double ratio = (c->now[level] + small) / (c->then[level] + small);
    double value =
        c->now[level] + (next - c->then[level]) * (ratio < RATIO_MAX ? ratio : RATIO_MAX);
    return value > 0 ? value : 0;
}

static void compare_days(struct policy_forecast *f, const struct policy_history *history,
                         int64_t slot, double value)
{
    double small = small_demand(f);
    for (int d = 0; d < POLICY_FORECAST_DAYS; d++) {
        struct comparison *c = &f->days[d];
        int64_t lag =
            policy_users_clock_lag_s(&f->clock, slot * history->step_s, d + 1) / history->step_s;
        double then = policy_history_at(history, slot - lag);
        if (then < 0)
            continue;
        bool restart = !c->begun || lag != c->lag || slot - c->newest > GAP_MAX;
        if (!c->begun)
            c->misfit = NOISE_FIRST;
        if (!restart)
            c->misfit +=
                FIT_SHARE *
                (fabs(relative_error(value, suggest_demand(c, 1, then, small), small)) - c->misfit);
        for (int l = 0; l < LEVELS; l++) {
            double share = restart ? 1 : level_shares[l];
            c->now[l] = share * value + (1 - share) * c->now[l];
            c->then[l] = share * then + (1 - share) * c->then[l];
        }
        c->begun = true;
        c->lag = lag;
        c->newest = slot;
    }
}

static double level_noise(const struct horizon *h, int level)
{
    return h->noise[level] > 0 ? h->noise[level] : NOISE_FIRST;
}

static void run_models(const struct policy_forecast *f, const struct policy_history *history,
                       const struct horizon *h, struct prediction *s)
{
    struct policy_days days = {.level = f->levels[1], .small = small_demand(f)};
    double next[POLICY_FORECAST_DAYS];
    for (int d = 0; d < POLICY_FORECAST_DAYS; d++) {
        const struct comparison *c = &f->days[d];
        double misfit = c->misfit + NOISE_MIN;
        next[d] = c->begun && f->newest - c->newest < GAP_MAX && s->slot - c->lag <= f->next
                      ? policy_history_at(history, s->slot - c->lag)
                      : -1;
        days.weight[d] = (d % 7 == 6 ? SAME_WEEKDAY : 1) / (misfit * misfit);
    }
    for (int l = 0; l < LEVELS; l++) {
        for (int d = 0; d < POLICY_FORECAST_DAYS; d++)
            days.suggests[d] =
                next[d] < 0 ? -1 : suggest_demand(&f->days[d], l, next[d], days.small);
        s->models[FLAT + l] = f->levels[l];
        days.noise = level_noise(h, l);
        s->models[l] = policy_days_consensus(&days);
    }
    s->models[MOVING] =
        s->models[0] * (1 + MOMENTUM * fmax(-SURPRISE_MAX, fmin(h->surprise, SURPRISE_MAX)));
}

/* A level alone is right all night, and knows nothing of the morning. So it counts only where the
 * earlier days differ from it by mere noise. */
static double blend_models(const struct horizon *h, const double models[MODELS], double small)
{
    double sum = 0, weights = 0;
    for (int m = 0; m < MODELS; m++) {
        double error = h->errors_lately[m] + 1e-9;
        if (m >= FLAT && fabs(relative_error(models[m], models[m - FLAT], small)) >
                             FLAT_NEAR * level_noise(h, m - FLAT))
            continue;
        double weight = 1 / (error * error * error * error);
        sum += weight * models[m];
        weights += weight;
    }
    return sum / weights;
}

static void predict(struct policy_forecast *f, const struct policy_history *history, int64_t slot,
                    enum policy_horizon which)
{
    struct horizon *h = &f->horizons[which];
    unsigned steps = f->conf.steps[which];
    f->outlook.expected[which] = f->outlook.bound[which] = -1;
    if (f->newest < 0 || slot - f->newest >= GAP_MAX)
        return;
    struct prediction *s = &h->predictions[(slot + steps) % (POLICY_FORECAST_STEPS_MAX + 1)];
    s->slot = slot + steps;
    run_models(f, history, h, s);
    double small = small_demand(f);
    s->expected = f->outlook.basis != POLICY_BY_FACTORS
                      ? blend_models(h, s->models, small)
                      : f->unfactored * factor_at(f, history, s->slot);
    s->expected = fmin(s->expected, POLICY_DEMAND_MAX);
    s->scale = fmax(s->expected, small);
    size_t n = h->errors.count;
    double above = n < ERRORS_MIN ? FIRST_BOUND : h->errors.sorted[((n + 1) * 95 + 99) / 100 - 1];
    s->bound = fmin(s->expected + fmax(above, 0) * s->scale, POLICY_DEMAND_MAX);
    f->outlook.expected[which] = s->expected;
    f->outlook.bound[which] = s->bound;
}

/* --- how well it does --- */

static void track_accuracy(struct policy_forecast *f, const struct prediction *s, double value)
{
    struct accuracy *g = &f->accuracy;
    struct policy_outlook *o = &f->outlook;
    bool *covered = &g->covered[g->scored % COVER_KEPT];
    g->covered_count -= *covered;
    *covered = value <= s->bound * 1.001; /* what is stored has four digits */
    g->covered_count += *covered;
    g->errors[g->scored % HOUR_SLOTS] = fabs(value - s->expected);
    g->demands[g->scored++ % HOUR_SLOTS] = fmax(value, small_demand(f));
    if (g->scored < HOUR_SLOTS)
        return;
    double errors = 0, demands = 0;
    for (size_t i = 0; i < HOUR_SLOTS; i++) {
        errors += g->errors[i];
        demands += g->demands[i];
    }
    o->error = errors / demands;
    if (g->scored % HOUR_SLOTS == 0)
        ranked_add(&g->hours, HOURS_KEPT, o->error);
    if (g->hours.count >= HOURS_MIN)
        o->usual_error = g->hours.sorted[g->hours.count / 2];
    if (g->scored >= COVER_KEPT)
        o->coverage = (double)g->covered_count / COVER_KEPT;
    if ((o->usual_error >= 0 && o->error > fmax(2 * o->usual_error, SMALL_ERROR)) ||
        (o->coverage >= 0 && o->coverage < COVERAGE_MIN))
        g->penalty = HOUR_SLOTS;
    else if (g->penalty > 0)
        g->penalty--;
    o->dropped = g->penalty > 0;
}

static void score_prediction(struct policy_forecast *f, int64_t slot, enum policy_horizon which,
                             double value)
{
    struct horizon *h = &f->horizons[which];
    const struct prediction *s = &h->predictions[slot % (POLICY_FORECAST_STEPS_MAX + 1)];
    if (s->slot != slot || slot == 0)
        return;
    double small = small_demand(f);
    for (int m = 0; m < MODELS; m++) {
        double error = fabs(relative_error(value, s->models[m], small));
        h->errors_lately[m] += (1 - ERROR_DECAY) * (error - h->errors_lately[m]);
        /* Equal steps up and down settle at the median. An idle night says nothing of the noise. */
        if (m < LEVELS && value > 0)
            h->noise[m] =
                fmax(NOISE_MIN,
                     level_noise(h, m) * (error > level_noise(h, m) ? NOISE_STEP : 1 / NOISE_STEP));
    }
    h->surprise = relative_error(value, s->models[0], small);
    ranked_add(&h->errors, ERRORS_KEPT, (value - s->expected) / s->scale);
    if (which == POLICY_NEAR && f->outlook.basis != POLICY_BY_FACTORS)
        track_accuracy(f, s, value);
}

static void learn_slot(struct policy_forecast *f, const struct policy_history *history,
                       int64_t slot, double value)
{
    bool restart = f->newest < 0 || slot - f->newest > GAP_MAX;
    double share = restart ? 1 : SMOOTHING;
    int64_t day = 86400 / history->step_s;
    for (int l = 0; l < LEVELS; l++)
        f->levels[l] += (restart ? 1 : level_shares[l]) * (value - f->levels[l]);
    if (f->outlook.basis == POLICY_BY_FACTORS)
        f->unfactored += share * (value / factor_at(f, history, slot) - f->unfactored);
    f->usual += (f->first < 0 ? 1 : 1.0 / (double)day) * (value - f->usual);
    if (f->first < 0)
        f->first = slot;
    f->newest = slot;
    f->known++;
    if (slot + 1 - f->first >= 7 * day && f->known * 2 >= 7 * day)
        f->outlook.basis = POLICY_BY_WEEKS;
    else if (slot + 1 - f->first >= day && f->known * 2 >= day)
        f->outlook.basis = POLICY_BY_DAYS;
}

const struct policy_outlook *policy_forecast_update(struct policy_forecast *f,
                                                    const struct policy_history *history)
{
    int64_t oldest = history->end - POLICY_HISTORY_SLOTS;
    if (f->next < oldest || f->next > history->end) {
        policy_forecast_reset(f, &f->conf);
        f->next = oldest > 0 ? oldest : 0;
    }
    for (; f->next < history->end; f->next++) {
        double value = policy_history_at(history, f->next);
        for (int h = 0; h < POLICY_HORIZONS && value >= 0; h++)
            score_prediction(f, f->next, (enum policy_horizon)h, value);
        if (value >= 0)
            learn_slot(f, history, f->next, value);
        if (f->first >= 0)
            policy_users_clock_update(&f->clock, &f->conf.zone, history, f->next);
        if (f->next < history->end - REPLAY_SLOTS)
            continue;
        if (value >= 0)
            compare_days(f, history, f->next, value);
        f->outlook.present_bound = f->outlook.bound[POLICY_NEAR];
        for (int h = 0; h < POLICY_HORIZONS; h++)
            predict(f, history, f->next, (enum policy_horizon)h);
    }
    return &f->outlook;
}

/* --- what it means --- */

struct policy_outlook policy_outlook_with_demand(const struct policy_outlook *outlook,
                                                 double demand, double capacity)
{
    struct policy_outlook o = *outlook;
    double foreseen = fmax(o.present_bound, o.bound[POLICY_NEAR]);
    if (o.expected[POLICY_NEAR] < 0)
        return o;
    o.surge = demand > SURGE_FROM * foreseen + SURGE_MIN * fmax(capacity, 0);
    for (int h = 0; h < POLICY_HORIZONS; h++) {
        double rise = o.surge ? fmax(demand - o.expected[h], 0) : 0;
        o.expected[h] += rise;
        o.bound[h] = fmax(o.bound[h] + rise, demand);
    }
    return o;
}

enum policy_urgency policy_forecast_urgency(const struct policy_outlook *o, double capacity)
{
    if (capacity < 0 || o->expected[POLICY_NEAR] < 0)
        return POLICY_URGENCY_UNKNOWN;
    if (fmax(o->expected[POLICY_NEAR], o->expected[POLICY_FAR]) > capacity)
        return POLICY_URGENT;
    double bound = fmax(o->bound[POLICY_NEAR], o->bound[POLICY_FAR]);
    return o->surge || (bound > 0 && bound >= POLICY_PREPARE_FROM * capacity) ? POLICY_PREPARE
                                                                              : POLICY_STABLE;
}

enum policy_forecast_state policy_forecast_state_of(const struct policy_outlook *o,
                                                    const struct gtm_forecast_conf *conf,
                                                    uint64_t known_s, int64_t dry_run_ms)
{
    if (o->expected[POLICY_NEAR] < 0)
        return POLICY_FORECAST_UNKNOWN;
    if (o->basis == POLICY_BY_FACTORS || known_s < LEARN_S)
        return POLICY_FORECAST_LEARNING;
    if (!conf || conf->mode != GTM_FORECAST_RAISE || dry_run_ms < (int64_t)conf->advise_ms)
        return POLICY_FORECAST_DRY_RUN;
    return o->dropped ? POLICY_FORECAST_DROPPED : POLICY_FORECAST_RAISES;
}
