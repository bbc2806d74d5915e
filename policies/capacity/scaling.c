/* SPDX-License-Identifier: Apache-2.0
 *
 * See scaling.h. Targets, stabilisation and limits follow Kubernetes' "Horizontal Pod Autoscaling".
 */
#include "policies/capacity/scaling.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define REPLICAS_MAX 1e9
#define SLACK        1e-9 /* 3 × 0.7 ÷ 0.7 is 3, not a hair more */
#define RECENT_MS    60000.0
#define BEFORE_MS    900000.0
#define RISE         1.2

enum way { UP = 0, DOWN };

/* One decision in the making. */
struct turn {
    struct policy_scaler *scaler;
    const struct gtm_scaling *conf;
    const struct policy_scaling_input *in;
    struct policy_scaling *ret;
    const char *unknown; /* the first metric without a value */
    uint64_t age_ms;     /* of the oldest metric */
};

static GTM_PRINTF(3, 4) void decide(struct turn *t, int64_t replicas, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(t->ret->text, sizeof(t->ret->text), fmt, args);
    va_end(args);
    t->ret->replicas = replicas;
}

static void restrain(struct turn *t, int64_t replicas, const char *by)
{
    if (replicas == t->ret->replicas)
        return;
    size_t len = strlen(t->ret->text);
    snprintf(t->ret->text + len, sizeof(t->ret->text) - len, "; not %lld: %s",
             (long long)t->ret->replicas, by);
    t->ret->replicas = replicas;
}

static int64_t whole_up(double count)
{
    return (int64_t)ceil(fmin(count, REPLICAS_MAX) - SLACK);
}

static int64_t most(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static double metric(struct turn *t, const char *name)
{
    uint64_t age_ms = 0;
    double value = t->in->metric(t->in->ctx, name, &age_ms);
    t->age_ms = age_ms > t->age_ms ? age_ms : t->age_ms;
    if (value >= 0 && isfinite(value))
        return value;
    t->unknown = t->unknown ? t->unknown : name;
    return -1;
}

/* --- what is wanted --- */

/* Replicas that do not serve yet count as idle on the way up, and as on target on the way down. */
static int64_t aim(const struct turn *t, double value, double target)
{
    int64_t current = t->in->current;
    if (current == 0)
        return whole_up(value / target);
    double ready = (double)most(1, least(t->in->ready, current)), ratio = value / target;
    double needed = ready * ratio + (ratio < 1 ? (double)current - ready : 0);
    if (fabs(needed / (double)current - 1) <= t->conf->tolerance + SLACK ||
        (ratio >= 1 && needed < (double)current))
        return current;
    return whole_up(needed);
}

static void follow_targets(struct turn *t)
{
    for (size_t i = 0; i < t->conf->targets_count; i++) {
        const struct gtm_scaling_target *target = &t->conf->targets[i];
        double value = metric(t, target->metric);
        int64_t wanted =
            value >= 0 && target->value > 0 ? aim(t, value, target->value) : t->in->current;
        if (wanted > t->ret->replicas)
            decide(t, wanted, "%s is %.4g, the target %.4g", target->metric, value, target->value);
    }
}

struct verdict {
    bool holds; /* for long enough */
    bool begun; /* for any time */
    unsigned step;
    const struct gtm_scaling_condition *by;
    double value;
};

static struct verdict judge(struct turn *t, enum way way)
{
    const struct gtm_scaling_way *w = way == UP ? &t->conf->up : &t->conf->down;
    struct verdict v = {0};
    size_t begun = 0, holding = 0;
    for (size_t i = 0; i < w->conditions_count; i++) {
        const struct gtm_scaling_condition *c = &w->conditions[i];
        uint64_t *since = &t->scaler->true_since_ms[way][i];
        double value = metric(t, c->metric);
        if (value < 0 && way == UP) /* a missing value must not restart a busy fleet's wait */
            continue;
        if (value < 0 || !(c->above ? value > c->bound : value < c->bound)) {
            *since = 0;
            continue;
        }
        *since = *since ? *since : t->in->now_ms + 1;
        begun++;
        if (t->in->now_ms + 1 - *since < c->for_ms)
            continue;
        unsigned step = c->step ? c->step : w->step;
        if (holding++ == 0 || step > v.step)
            v = (struct verdict){.step = step, .by = c, .value = value};
    }
    v.holds = holding > 0 && (!w->all || holding == w->conditions_count);
    v.begun = begun > 0 && (!w->all || begun == w->conditions_count);
    return v;
}

static void by_condition(struct turn *t, const struct verdict *v, int64_t replicas)
{
    decide(t, replicas, "%s is %.4g, %s %.4g", v->by->metric, v->value,
           v->by->above ? "above" : "below", v->by->bound);
}

static void want(struct turn *t)
{
    const struct gtm_scaling *conf = t->conf;
    int64_t current = t->in->current;
    follow_targets(t);
    struct verdict up = judge(t, UP), down = judge(t, DOWN);
    if (conf->targets_count == 0 && down.holds)
        by_condition(t, &down, most(0, current - most(1, down.step)));
    else if (conf->targets_count == 0)
        decide(t, conf->down.conditions_count ? current : 0, "no condition holds");
    else if (down.holds && down.step)
        restrain(t, most(t->ret->replicas, current - down.step), "one step at a time");
    else if (conf->down.conditions_count && !down.holds)
        restrain(t, most(t->ret->replicas, current), "the conditions of `down` do not hold");

    if (up.holds && current + most(1, up.step) > t->ret->replicas) {
        int64_t aimed = most(t->ret->replicas, current);
        by_condition(t, &up, current + most(1, up.step));
        if (t->in->ready < current)
            restrain(t, aimed, "the requested replicas do not serve yet");
    } else if (up.begun) {
        restrain(t, most(t->ret->replicas, current), "a condition of `up` is met");
    }
    t->ret->held = t->unknown || t->in->hold;
    if (t->unknown && t->ret->replicas <= current)
        decide(t, current, "%s is unknown, so nothing is lowered", t->unknown);
    else if (t->in->hold)
        restrain(t, most(t->ret->replicas, current), t->in->hold);
}

/* --- how fast --- */

/* A number from before the last change has been acted on. Applied to the new count, it would lower
 * that again and again. */
static void await_numbers(struct turn *t)
{
    struct policy_scaler *s = t->scaler;
    if (!t->age_ms || !s->changed_ms || t->age_ms < t->in->now_ms + 1 - s->changed_ms)
        s->measured = t->ret->replicas;
    else
        restrain(t, most(t->ret->replicas, least(s->measured, t->in->current)),
                 "its metrics are older than the last change");
}

static void forget(struct policy_scaling_marks *marks, uint64_t now_ms, uint64_t kept_ms)
{
    size_t old = 0;
    while (old < marks->count && now_ms - marks->at[old].until_ms >= kept_ms)
        old++;
    marks->count -= old;
    memmove(marks->at, marks->at + old, marks->count * sizeof(marks->at[0]));
}

/* Adds a sample, and returns the greatest count in the window. */
static int64_t greatest(struct policy_scaling_marks *marks, int64_t count, uint64_t now_ms,
                        uint64_t window_ms)
{
    forget(marks, now_ms, window_ms);
    while (marks->count > 0 && marks->at[marks->count - 1].count <= count)
        marks->count--;
    if (marks->count < POLICY_SCALING_MARKS)
        marks->at[marks->count++].count = count;
    marks->at[marks->count - 1].until_ms = now_ms;
    return marks->at[0].count;
}

static void stabilise(struct turn *t)
{
    const struct gtm_scaling *conf = t->conf;
    struct policy_scaling_marks *wished = t->scaler->wished;
    int64_t wanted = t->ret->replicas;
    int64_t low = -greatest(&wished[UP], -wanted, t->in->now_ms, conf->up.stabilize_ms);
    int64_t high = greatest(&wished[DOWN], wanted, t->in->now_ms,
                            conf->down.has_stabilize ? conf->down.stabilize_ms : 300000);
    restrain(t, least(most(t->in->current, low), high), "not wanted for all of `stabilize`");
}

static uint64_t longest_period(const struct gtm_scaling *conf)
{
    uint64_t longest = 15000;
    for (size_t i = 0; i < conf->up.limits_count; i++)
        longest = conf->up.limits[i].per_ms > longest ? conf->up.limits[i].per_ms : longest;
    for (size_t i = 0; i < conf->down.limits_count; i++)
        longest = conf->down.limits[i].per_ms > longest ? conf->down.limits[i].per_ms : longest;
    return longest;
}

/* A change that is seen now was made at the call before, at the earliest. */
static void observe(struct turn *t)
{
    struct policy_scaler *s = t->scaler;
    int64_t current = t->in->current;
    if (!s->begun) {
        s->begun = true;
        s->current = current;
        s->started = t->in->ready;
        greatest(&s->wished[UP], -current, t->in->now_ms, 0);
        greatest(&s->wished[DOWN], current, t->in->now_ms, 0);
    }
    forget(&s->counts, t->in->now_ms, longest_period(t->conf));
    if (current != s->current) {
        if (s->counts.count < POLICY_SCALING_MARKS)
            s->counts.at[s->counts.count++].count = s->current;
        s->counts.at[s->counts.count - 1].until_ms = s->last_ms;
        s->changed_ms = s->last_ms + 1;
        s->grew_ms = current > s->current ? s->changed_ms : s->grew_ms;
    }
    s->current = current;
    s->last_ms = t->in->now_ms;
    /* A replica that returns starts no warm-up, or one that keeps crashing would stop scaling. */
    if (least(t->in->ready, current) > s->started)
        s->warm_ms = t->in->now_ms + t->conf->warm_up_ms;
    s->started = least(most(s->started, t->in->ready), current);
}

static int64_t count_before(const struct turn *t, uint64_t period_ms)
{
    const struct policy_scaling_marks *counts = &t->scaler->counts;
    for (size_t i = 0; i < counts->count; i++) {
        if (t->in->now_ms - counts->at[i].until_ms < period_ms)
            return counts->at[i].count;
    }
    return t->in->current;
}

/* Returns by how many replicas, up to `wanted`, the limits let the count move in that direction. */
static int64_t allowed(const struct turn *t, enum way way, int64_t wanted)
{
    static const struct gtm_scaling_limit usual[] = {{100, 0, 15000}, {0, 4, 15000}};
    const struct gtm_scaling_way *w = way == UP ? &t->conf->up : &t->conf->down;
    const struct gtm_scaling_limit *limits = w->limits_count ? w->limits : usual;
    size_t count = w->limits_count ? w->limits_count : way == UP ? 2 : 0;
    int64_t room = wanted;
    for (size_t i = 0; i < count; i++) {
        int64_t start = count_before(t, limits[i].per_ms), step = limits[i].count;
        if (step == 0) /* from nothing, any percentage is one */
            step = whole_up((double)most(start, 1) * limits[i].percent / 100);
        int64_t left = step - (way == UP ? t->in->current - start : start - t->in->current);
        room = i == 0 ? left : w->select == GTM_SELECT_MIN ? least(room, left) : most(room, left);
    }
    return w->select == GTM_SELECT_DISABLED ? 0 : least(wanted, most(room, 0));
}

static void pace(struct turn *t)
{
    int64_t current = t->in->current, wanted = t->ret->replicas;
    enum way way = wanted > current ? UP : DOWN;
    const struct gtm_scaling_way *w = way == UP ? &t->conf->up : &t->conf->down;
    uint64_t usual_ms = w->conditions_count == 0 ? 0 : way == UP ? 60000 : 120000;
    uint64_t since = way == UP ? t->scaler->grew_ms : t->scaler->changed_ms;
    if (since && t->in->now_ms + 1 - since < (w->has_cooldown ? w->cooldown_ms : usual_ms))
        restrain(t, current, "`cooldown`");
    else if (way == UP)
        restrain(t, current + allowed(t, UP, wanted - current), "`limit`");
    else
        restrain(t, current - allowed(t, DOWN, current - wanted), "`limit`");
}

void policy_scaling_step(struct policy_scaler *scaler, const struct gtm_scaling *conf,
                         const struct policy_scaling_input *input, struct policy_scaling *ret)
{
    struct turn t = {.scaler = scaler, .conf = conf, .in = input, .ret = ret};
    *ret = (struct policy_scaling){.replicas = -1};
    if (conf->targets_count + conf->up.conditions_count + conf->down.conditions_count == 0) {
        decide(&t, conf->min, "scaling.min");
        return;
    }
    if (input->current < 0 || input->ready < 0) {
        *scaler = (struct policy_scaler){0};
        ret->held = true;
        decide(&t, -1, "what runs is unknown, so nothing is lowered");
        return;
    }
    observe(&t);
    want(&t);
    await_numbers(&t);
    if (input->now_ms < scaler->warm_ms && !(input->loss && ret->replicas > input->current))
        restrain(&t, input->current, "new replicas are in their `warm_up`");
    stabilise(&t);
    pace(&t);
    restrain(&t, most(ret->replicas, conf->min), "`min`");
    restrain(&t, least(ret->replicas, conf->max), "`max`");
}

bool policy_trend_rises(struct policy_trend *trend, double value, uint64_t now_ms)
{
    double passed_ms = (double)(now_ms - trend->last_ms);
    if (!trend->begun)
        trend->recent = trend->before = value;
    trend->recent += (1 - exp(-passed_ms / RECENT_MS)) * (value - trend->recent);
    trend->before += (1 - exp(-passed_ms / BEFORE_MS)) * (value - trend->before);
    trend->begun = true;
    trend->last_ms = now_ms;
    return trend->recent > trend->before * RISE;
}
