/* SPDX-License-Identifier: Apache-2.0
 *
 * How many replicas should run, for a fleet that has no autoscaler of its own.
 *
 *     targets, as HPA ─┐
 *     conditions ──────┴► what forbids down ► warm-up ► stabilisation ► cool-down ► limits ► bounds
 *
 * Times of cool-downs and limits count from changes that were seen, whoever made them. Pure; one
 * owner.
 */
#ifndef GTM_POLICIES_CAPACITY_SCALING_H
#define GTM_POLICIES_CAPACITY_SCALING_H

#include "gtm/model/scaling.h"

#define POLICY_SCALING_MARKS 64
#define POLICY_SCALING_TEXT  200

struct policy_scaling_mark {
    int64_t count;
    uint64_t until_ms;
};
/* The oldest first. When it is full, the newest ones are put together, to the cautious side. */
struct policy_scaling_marks {
    struct policy_scaling_mark at[POLICY_SCALING_MARKS];
    size_t count;
};

/* Zero-initialise; again for another configuration. */
struct policy_scaler {
    bool begun;
    uint64_t last_ms, grew_ms, changed_ms; /* the last two: + 1, 0 = never */
    int64_t current;
    int64_t measured; /* what was wanted when the metrics were last of the count that ran */
    int64_t started;  /* the most of `current` that were ready at once */
    uint64_t warm_ms; /* when the last of those will have warmed up */
    uint64_t true_since_ms[2][GTM_SCALING_CONDITIONS_MAX]; /* up, down; + 1, 0 = it is not */
    struct policy_scaling_marks wished[2];                 /* the least negated; the most */
    struct policy_scaling_marks counts;                    /* that have ended */
};

struct policy_scaling_input {
    uint64_t now_ms;        /* monotonic */
    int64_t current, ready; /* ordered, and of those serving; negative = unknown */
    /* Of one replica that serves; negative = unknown. *ret_age_ms, which is 0 unless it is set: how
     * long ago its measurement began. */
    double (*metric)(void *ctx, const char *name, uint64_t *ret_age_ms);
    void *ctx;
    const char *hold; /* why nothing may be lowered, or NULL */
    bool loss;        /* a region is lost, so growth does not wait for a warm-up */
};

struct policy_scaling {
    int64_t replicas; /* -1: what runs is unknown, and only `min` counts */
    bool held;        /* a metric is unknown, or `hold` */
    char text[POLICY_SCALING_TEXT];
};

/* To be called often: at least as often as the shortest `per` and `for`. */
void policy_scaling_step(struct policy_scaler *scaler, const struct gtm_scaling *conf,
                         const struct policy_scaling_input *input, struct policy_scaling *ret);

/* Does a number rise? The last minute against the last quarter of an hour. Zero-initialise. */
struct policy_trend {
    bool begun;
    uint64_t last_ms;
    double recent, before;
};
/* value: not negative. True: by more than a fifth. */
bool policy_trend_rises(struct policy_trend *trend, double value, uint64_t now_ms);

#endif
