/* SPDX-License-Identifier: Apache-2.0
 *
 * Decides how many replicas should run, for a fleet that has no autoscaler of its own:
 *
 *     targets, as HPA ─┐
 *     conditions ──────┴► what forbids down ► warm-up ► stabilisation ► cool-down ► limits ► bounds
 *
 * Replicas that are not ready count as idle when scaling up, and as on target when scaling down. A
 * metric from before the last change of the count says nothing about the present count. Until a
 * newer value arrives, the count goes no lower than the old value first asked for. Cool-downs and
 * limits count from observed changes, whoever made them. Pure; each state has one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_SCALING_H
#define GTM_POLICIES_CAPACITY_SCALING_H

#include "gtm/model/scaling.h"

#define POLICY_SCALING_SAMPLES 64
#define POLICY_SCALING_TEXT    200

/* A replica count, and the last time at which it held. */
struct policy_scaling_sample {
    int64_t count;
    uint64_t until_ms;
};
/* Recent samples, the oldest first. When it is full, the newest are merged to the cautious side. */
struct policy_scaling_window {
    struct policy_scaling_sample at[POLICY_SCALING_SAMPLES];
    size_t count;
};

/* The state of one autoscaler. Zero-initialise it, and again when its configuration changes. */
struct policy_scaler {
    bool begun;
    uint64_t last_ms, grew_ms, changed_ms; /* the last two are times + 1; 0 = never */
    int64_t current;
    int64_t measured; /* what was wanted when the metrics last matched the running count */
    int64_t started;  /* the most of `current` that were ready at once */
    uint64_t warm_ms; /* when the last of those will have warmed up */
    uint64_t true_since_ms[2][GTM_SCALING_CONDITIONS_MAX]; /* up, down; time + 1, 0 = false */
    struct policy_scaling_window wanted[2]; /* counts that were wanted: negated for up; for down */
    struct policy_scaling_window counts;    /* earlier counts, for the limits */
};

/* The facts for one decision. */
struct policy_scaling_input {
    uint64_t now_ms;        /* monotonic */
    int64_t current, ready; /* requested replicas, and those that serve; negative = unknown */
    /* Returns a metric's value for one serving replica; negative = unknown. It may set *ret_age_ms,
     * which is otherwise 0, to how long ago the measurement began. */
    double (*metric)(void *ctx, const char *name, uint64_t *ret_age_ms);
    void *ctx;
    const char *hold; /* why nothing may be lowered, or NULL */
    bool loss;        /* a region is lost, so growth does not wait for a warm-up */
};

/* A decision, with its reason in `text`. */
struct policy_scaling {
    int64_t replicas; /* -1: what runs is unknown, and only `min` counts */
    bool held;        /* nothing may be lowered: a metric is unknown, or `hold` is set */
    char text[POLICY_SCALING_TEXT];
};

/* Decides the replica count for now. Call it at least as often as the shortest `per` and `for` in
 * conf. */
void policy_scaling_step(struct policy_scaler *scaler, const struct gtm_scaling *conf,
                         const struct policy_scaling_input *input, struct policy_scaling *ret);

/* The moving averages of one value, over a minute and over 15 minutes. Zero-initialise it. */
struct policy_trend {
    bool begun;
    uint64_t last_ms;
    double recent, before;
};
/* Adds a value, which must not be negative. Returns whether the last minute is more than a fifth
 * above the last 15 minutes. */
bool policy_trend_rises(struct policy_trend *trend, double value, uint64_t now_ms);

#endif
