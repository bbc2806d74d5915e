/* SPDX-License-Identifier: Apache-2.0
 *
 * See scaling.h. Targets, stabilisation and limits follow Kubernetes' "Horizontal Pod Autoscaling".
 */
#include "policies/capacity/scaling.h"

#include "gtm/base/num.h"
#include "gtm/base/str.h"

#include <math.h>
#include <string.h>

#define REPLICAS_MAX 1e9
#define SLACK        1e-9 /* 3 × 0.7 ÷ 0.7 is 3, not a hair more */
#define RECENT_MS    60000.0
#define BEFORE_MS    900000.0
#define RISE         1.2

enum direction { UP = 0, DOWN };

/* One decision in the making. */
struct decision {
    struct policy_scaler *scaler;
    const struct gtm_scaling *conf;
    const struct policy_scaling_input *in;
    struct policy_scaling *ret;
    const char *unknown; /* the first metric without a value */
    uint64_t age_ms;     /* of the oldest metric */
};

static GTM_PRINTF(3, 4) void decide(struct decision *t, int64_t replicas, const char *fmt, ...)
{
    GTM_VSNPRINTF(t->ret->text, sizeof(t->ret->text), fmt);
    t->ret->replicas = replicas;
}

static void limit_to(struct decision *t, int64_t replicas, const char *by)
{
    if (replicas == t->ret->replicas)
        return;
    gtm_str_append(t->ret->text, sizeof(t->ret->text), "; not %lld: %s",
                   (long long)t->ret->replicas, by);
    t->ret->replicas = replicas;
}

static int64_t round_up(double count)
{
    return (int64_t)ceil(fmin(count, REPLICAS_MAX) - SLACK);
}

static double read_metric(struct decision *t, const char *name)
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
static int64_t replicas_for_target(const struct decision *t, double value, double target)
{
    int64_t current = t->in->current;
    if (current == 0)
        return round_up(value / target);
    double ready = (double)gtm_max(1, gtm_min(t->in->ready, current)), ratio = value / target;
    double needed = ready * ratio + (ratio < 1 ? (double)current - ready : 0);
    if (fabs(needed / (double)current - 1) <= t->conf->tolerance + SLACK ||
        (ratio >= 1 && needed < (double)current))
        return current;
    return round_up(needed);
}

static void follow_targets(struct decision *t)
{
    for (size_t i = 0; i < t->conf->targets_count; i++) {
        const struct gtm_scaling_target *target = &t->conf->targets[i];
        double value = read_metric(t, target->metric);
        int64_t wanted = value >= 0 && target->value > 0
                             ? replicas_for_target(t, value, target->value)
                             : t->in->current;
        if (wanted > t->ret->replicas)
            decide(t, wanted, "%s is %.4g, the target %.4g", target->metric, value, target->value);
    }
}

struct condition_match {
    bool holds; /* for long enough */
    bool begun; /* for any time */
    unsigned step;
    const struct gtm_scaling_condition *by;
    double value;
};

static struct condition_match check_conditions(struct decision *t, enum direction dir)
{
    const struct gtm_scaling_way *w = dir == UP ? &t->conf->up : &t->conf->down;
    struct condition_match v = {0};
    size_t begun = 0, holding = 0;
    for (size_t i = 0; i < w->conditions_count; i++) {
        const struct gtm_scaling_condition *c = &w->conditions[i];
        uint64_t *since = &t->scaler->true_since_ms[dir][i];
        double value = read_metric(t, c->metric);
        if (value < 0 && dir == UP) /* a missing value must not restart a busy fleet's wait */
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
            v = (struct condition_match){.step = step, .by = c, .value = value};
    }
    v.holds = holding > 0 && (!w->all || holding == w->conditions_count);
    v.begun = begun > 0 && (!w->all || begun == w->conditions_count);
    return v;
}

static void decide_by_condition(struct decision *t, const struct condition_match *v,
                                int64_t replicas)
{
    decide(t, replicas, "%s is %.4g, %s %.4g", v->by->metric, v->value,
           v->by->above ? "above" : "below", v->by->bound);
}

static void decide_wanted(struct decision *t)
{
    const struct gtm_scaling *conf = t->conf;
    int64_t current = t->in->current;
    follow_targets(t);
    struct condition_match up = check_conditions(t, UP), down = check_conditions(t, DOWN);
    if (conf->targets_count == 0 && down.holds)
        decide_by_condition(t, &down, gtm_max(0, current - gtm_max(1, down.step)));
    else if (conf->targets_count == 0)
        decide(t, conf->down.conditions_count ? current : 0, "no condition holds");
    else if (down.holds && down.step)
        limit_to(t, gtm_max(t->ret->replicas, current - down.step), "one step at a time");
    else if (conf->down.conditions_count && !down.holds)
        limit_to(t, gtm_max(t->ret->replicas, current), "the conditions of `down` do not hold");

    if (up.holds && current + gtm_max(1, up.step) > t->ret->replicas) {
        int64_t aimed = gtm_max(t->ret->replicas, current);
        decide_by_condition(t, &up, current + gtm_max(1, up.step));
        if (t->in->ready < current)
            limit_to(t, aimed, "the requested replicas do not serve yet");
    } else if (up.begun) {
        limit_to(t, gtm_max(t->ret->replicas, current), "a condition of `up` is met");
    }
    t->ret->held = t->unknown || t->in->hold;
    if (t->unknown && t->ret->replicas <= current)
        decide(t, current, "%s is unknown, so nothing is lowered", t->unknown);
    else if (t->in->hold)
        limit_to(t, gtm_max(t->ret->replicas, current), t->in->hold);
}

/* --- how fast --- */

/* A number from before the last change has been acted on. Applied to the new count, it would lower
 * that again and again. */
static void await_fresh_metrics(struct decision *t)
{
    struct policy_scaler *s = t->scaler;
    if (!t->age_ms || !s->changed_ms || t->age_ms < t->in->now_ms + 1 - s->changed_ms)
        s->measured = t->ret->replicas;
    else
        limit_to(t, gtm_max(t->ret->replicas, gtm_min(s->measured, t->in->current)),
                 "its metrics are older than the last change");
}

static void expire_samples(struct policy_scaling_window *window, uint64_t now_ms, uint64_t kept_ms)
{
    size_t old = 0;
    while (old < window->count && now_ms - window->at[old].until_ms >= kept_ms)
        old++;
    window->count -= old;
    memmove(window->at, window->at + old, window->count * sizeof(window->at[0]));
}

/* Adds a sample, and returns the greatest count in the window. */
static int64_t add_and_get_max(struct policy_scaling_window *window, int64_t count, uint64_t now_ms,
                               uint64_t window_ms)
{
    expire_samples(window, now_ms, window_ms);
    while (window->count > 0 && window->at[window->count - 1].count <= count)
        window->count--;
    if (window->count < POLICY_SCALING_SAMPLES)
        window->at[window->count++].count = count;
    window->at[window->count - 1].until_ms = now_ms;
    return window->at[0].count;
}

static void stabilise(struct decision *t)
{
    const struct gtm_scaling *conf = t->conf;
    struct policy_scaling_window *windows = t->scaler->wanted;
    int64_t wanted = t->ret->replicas;
    int64_t low = -add_and_get_max(&windows[UP], -wanted, t->in->now_ms, conf->up.stabilize_ms);
    int64_t high = add_and_get_max(&windows[DOWN], wanted, t->in->now_ms,
                                   conf->down.has_stabilize ? conf->down.stabilize_ms : 300000);
    limit_to(t, gtm_min(gtm_max(t->in->current, low), high), "not wanted for all of `stabilize`");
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
static void observe_count(struct decision *t)
{
    struct policy_scaler *s = t->scaler;
    int64_t current = t->in->current;
    if (!s->begun) {
        s->begun = true;
        s->current = current;
        s->started = t->in->ready;
        add_and_get_max(&s->wanted[UP], -current, t->in->now_ms, 0);
        add_and_get_max(&s->wanted[DOWN], current, t->in->now_ms, 0);
    }
    expire_samples(&s->counts, t->in->now_ms, longest_period(t->conf));
    if (current != s->current) {
        if (s->counts.count < POLICY_SCALING_SAMPLES)
            s->counts.at[s->counts.count++].count = s->current;
        s->counts.at[s->counts.count - 1].until_ms = s->last_ms;
        s->changed_ms = s->last_ms + 1;
        s->grew_ms = current > s->current ? s->changed_ms : s->grew_ms;
    }
    s->current = current;
    s->last_ms = t->in->now_ms;
    /* A replica that returns starts no warm-up, or one that keeps crashing would stop scaling. */
    if (gtm_min(t->in->ready, current) > s->started)
        s->warm_ms = t->in->now_ms + t->conf->warm_up_ms;
    s->started = gtm_min(gtm_max(s->started, t->in->ready), current);
}

static int64_t count_before(const struct decision *t, uint64_t period_ms)
{
    const struct policy_scaling_window *counts = &t->scaler->counts;
    for (size_t i = 0; i < counts->count; i++) {
        if (t->in->now_ms - counts->at[i].until_ms < period_ms)
            return counts->at[i].count;
    }
    return t->in->current;
}

/* Returns by how many replicas, up to `wanted`, the limits let the count move in that direction. */
static int64_t allowed_change(const struct decision *t, enum direction dir, int64_t wanted)
{
    static const struct gtm_scaling_limit usual[] = {{100, 0, 15000}, {0, 4, 15000}};
    const struct gtm_scaling_way *w = dir == UP ? &t->conf->up : &t->conf->down;
    const struct gtm_scaling_limit *limits = w->limits_count ? w->limits : usual;
    size_t count = w->limits_count ? w->limits_count : dir == UP ? 2 : 0;
    int64_t allowed = wanted;
    for (size_t i = 0; i < count; i++) {
        int64_t start = count_before(t, limits[i].per_ms), step = limits[i].count;
        if (step == 0) /* from nothing, any percentage is one */
            step = round_up((double)gtm_max(start, 1) * limits[i].percent / 100);
        int64_t left = step - (dir == UP ? t->in->current - start : start - t->in->current);
        allowed = i == 0                        ? left
                  : w->select == GTM_SELECT_MIN ? gtm_min(allowed, left)
                                                : gtm_max(allowed, left);
    }
    return w->select == GTM_SELECT_DISABLED ? 0 : gtm_min(wanted, gtm_max(allowed, 0));
}

static void limit_pace(struct decision *t)
{
    int64_t current = t->in->current, wanted = t->ret->replicas;
    enum direction dir = wanted > current ? UP : DOWN;
    const struct gtm_scaling_way *w = dir == UP ? &t->conf->up : &t->conf->down;
    uint64_t usual_ms = w->conditions_count == 0 ? 0 : dir == UP ? 60000 : 120000;
    uint64_t since = dir == UP ? t->scaler->grew_ms : t->scaler->changed_ms;
    if (since && t->in->now_ms + 1 - since < (w->has_cooldown ? w->cooldown_ms : usual_ms))
        limit_to(t, current, "`cooldown`");
    else if (dir == UP)
        limit_to(t, current + allowed_change(t, UP, wanted - current), "`limit`");
    else
        limit_to(t, current - allowed_change(t, DOWN, current - wanted), "`limit`");
}

void policy_scaling_step(struct policy_scaler *scaler, const struct gtm_scaling *conf,
                         const struct policy_scaling_input *input, struct policy_scaling *ret)
{
    struct decision t = {.scaler = scaler, .conf = conf, .in = input, .ret = ret};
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
    observe_count(&t);
    decide_wanted(&t);
    await_fresh_metrics(&t);
    if (input->now_ms < scaler->warm_ms && !(input->loss && ret->replicas > input->current))
        limit_to(&t, input->current, "new replicas are in their `warm_up`");
    stabilise(&t);
    limit_pace(&t);
    limit_to(&t, gtm_max(ret->replicas, conf->min), "`min`");
    limit_to(&t, gtm_min(ret->replicas, conf->max), "`max`");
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
