/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves the users of impaired regions away, and back. See impairment.h. Pure.
 */
#include "policies/impairment.h"

#include <math.h>

#define RELAPSES_MAX 4u
#define NEEDED_MS    120000u
#define RECOVERY_MS  8000u
#define RETURN_STEP  0.1
#define TRIAL_STEP   0.1 /* of all requests, so many good ones are risked on an idle region */

/* The other regions that serve. */
struct others {
    double headroom; /* requests a second; INFINITY: some region has an unknown amount */
    double least;    /* the smallest known headroom of one region */
    double gained;   /* requests a second above the usual ones; INFINITY: unknown */
    double excess;   /* the greatest share of requests that an overloaded region fails */
    double best;     /* the least share that any region fails */
    double worst; /* the greatest share that would fail among users who are sent to one of them */
    double failures; /* a second, where they began after the shift and headroom may be left */
    bool overloaded, was_overloaded;
    bool idle; /* all report next to no requests */
};

static double own_requests_per_s(const struct policy_autoshift *s)
{
    return s->usual_requests_per_s > 0 ? s->usual_requests_per_s : fmax(s->left_requests_per_s, 0);
}

static struct others survey(const struct policy_autoshift *shifts,
                            const struct policy_region_signs *regions, size_t count, size_t but)
{
    struct others p = {.best = 1, .least = INFINITY, .idle = true};
    for (size_t i = 0; i < count; i++) {
        const struct policy_region_signs *r = &regions[i];
        const struct policy_autoshift *s = &shifts[i];
        double failing = fmax(s->failing,
                              fmax(s->mean_errors, shifts[but].excess > 0 ? 0 : r->lost_checks)),
               headroom = policy_region_headroom(r);
        if (i == but || r->serving <= 0 || r->closed)
            continue;
        p.best = fmin(p.best, failing);
        p.worst =
            fmax(p.worst, s->now == POLICY_IMPAIRED_OVERLOAD ? 0 : s->failing * (1 - r->shed));
        p.idle &= r->requests_per_s >= 0 &&
                  r->requests_per_s < TRIAL_STEP / 5 * own_requests_per_s(&shifts[but]);
        p.gained += s->now || r->requests_per_s < 0 || !shifts[but].learned_s
                        ? INFINITY
                        : r->requests_per_s - s->usual_requests_per_s;
        p.was_overloaded |= s->cause == POLICY_IMPAIRED_OVERLOAD;
        if (s->excess > 0 && r->utilisation < POLICY_FILL &&
            s->clean_ms >= shifts[but].first_left_ms)
            p.failures += s->mean_errors * (r->requests_per_s >= 0 ? r->requests_per_s : 1.5);
        if (s->now == POLICY_IMPAIRED_OVERLOAD) {
            p.overloaded = true;
            p.excess = fmax(p.excess, s->failing);
        } else if ((failing > POLICY_ERRORS_MIN / 2 && failing > shifts[but].failing / 3) ||
                   (r->errors_expected && r->errors < 0)) {
            continue;
        } else if (headroom >= 0) {
            p.headroom += headroom;
            p.least = fmin(p.least, headroom);
        } else if (s->shifted == 0 && r->utilisation < POLICY_FILL) {
            p.headroom = INFINITY;
        }
    }
    return p;
}

/* Where the headroom is unknown, a step risks about as many requests as are failing. */
static void leave(struct policy_autoshift *s, const struct policy_region_signs *r,
                  const struct others *p, const struct policy_autoshift_times *t)
{
    uint64_t now_ms = t->now_ms;
    double staying = 1 - fmax(s->shifted, r->shed), step = staying;
    if (s->now == POLICY_IMPAIRED_OVERLOAD)
        step = staying * fmin(0.06 + s->failing, r->utilisation >= 0 ? 0.4 : 0.2);
    else if (r->utilisation < 0 && p->was_overloaded)
        step = s->failing / 2;
    else if (r->utilisation < 0 || r->requests_per_s < 0)
        step = fmax(s->failing,
                    s->relapses || r->errors < 0 ? 0 : fmin(10 * s->failing * s->failing, 0.5));
    if (r->requests_per_s > 0)
        step = fmin(step, staying * p->headroom / r->requests_per_s);
    if (r->requests_per_s > 0 && !t->rebalanced)
        step = fmin(step, fmax(staying * p->least / r->requests_per_s, 0.06 + s->failing));
    /* A standby's figures say nothing until some users have arrived. */
    if (p->idle && s->now != POLICY_IMPAIRED_OVERLOAD)
        step = fmin(step, TRIAL_STEP / fmax(1 - s->failing, TRIAL_STEP) - s->shifted);
    double shifted = fmin(1 - staying + step, fmin(POLICY_SHIFT_MAX, 1 - s->needed));
    if (shifted < s->shifted + 0.01 || r->blocked || now_ms < s->stays_until_ms)
        return;
    s->relapses += s->returned_ms > s->left_ms && s->relapses < RELAPSES_MAX;
    s->left_requests_per_s = s->shifted > 0 ? s->left_requests_per_s : r->requests_per_s;
    s->first_left_ms = s->shifted > 0 ? s->first_left_ms : now_ms;
    s->shifted = shifted;
    s->left_ms = now_ms;
}

static void take_back(struct policy_autoshift *s, double step, uint64_t now_ms)
{
    if (s->shifted <= 0 || step < 0.01)
        return;
    s->shifted = s->shifted - step < 0.005 ? 0 : s->shifted - step;
    s->returned_ms = now_ms;
}

/* Even an overloaded region serves more than none. Users who arrive nowhere else have gone. */
static void steer_unreached(struct policy_autoshift *s, const struct policy_region_signs *r,
                            const struct others *p, const struct policy_autoshift_times *t)
{
    uint64_t away_ms = t->now_ms - s->left_ms, due_ms = POLICY_CLEAN_MS + t->lag_ms;
    if (p->best >= 0.9) {
        s->shifted = 0;
    } else if (s->shifted < POLICY_SHIFT_MAX && s->alarm && !r->blocked) {
        s->relapses += s->returned_ms > s->left_ms && s->relapses < RELAPSES_MAX;
        s->shifted = POLICY_SHIFT_MAX;
        s->left_ms = t->now_ms;
    } else if (s->shifted > 0 && away_ms > due_ms && away_ms < due_ms + POLICY_CONFIRM_MS &&
               p->gained > -0.15 * s->usual_requests_per_s &&
               p->gained < 0.35 * s->usual_requests_per_s) {
        s->usual_requests_per_s = 0;
    }
}

static void steer_impaired(struct policy_autoshift *s, const struct policy_region_signs *r,
                           const struct others *p, const struct policy_autoshift_times *t)
{
    uint64_t now_ms = t->now_ms;
    bool errors = s->now == POLICY_IMPAIRED_ERRORS;
    bool shared = errors && p->best >= s->failing / 3;
    /* Regions recover from a shared fault, such as a database's failover, one by one. A shift
     * that takes longer to show than the last one takes to recover would only do harm. */
    uint64_t recovered_ms = now_ms + (t->lag_ms > RECOVERY_MS ? t->lag_ms : RECOVERY_MS);
    if (shared && s->shifted == 0 && p->best >= POLICY_ERRORS_MIN &&
        s->stays_until_ms < recovered_ms && !s->followed)
        s->stays_until_ms = recovered_ms;
    if (s->now == POLICY_IMPAIRED_UNREACHED) {
        steer_unreached(s, r, p, t);
    } else if (p->headroom > 0) {
        bool blind = r->utilisation < 0,
             users_are_well = r->errors >= 0 && !s->slow && s->excess <= 0;
        bool waits = (blind && users_are_well) ||
                     (s->believed && r->errors < 0 && r->failed_checks <= 0) ||
                     p->worst > s->failing + POLICY_ERRORS_MIN ||
                     (errors && (p->overloaded || now_ms - s->clean_ms < POLICY_CONFIRM_MS));
        uint64_t step_ms = t->lag_ms + (blind && errors ? 2 * POLICY_CONFIRM_MS : 0);
        if (!waits && (!s->left_ms || now_ms - s->left_ms >= step_ms))
            leave(s, r, p, t);
    } else if (now_ms - s->returned_ms >= t->lag_ms && (p->overloaded || shared)) {
        take_back(s, p->overloaded ? RETURN_STEP + p->excess / 2 : 1, now_ms);
        s->needed = errors && p->overloaded ? 1 - s->shifted : 0;
        s->needed_ms = now_ms;
    }
}

static void steer_recovered(struct policy_autoshift *s, const struct policy_region_signs *r,
                            const struct others *p, const struct policy_autoshift_times *t)
{
    uint64_t now_ms = t->now_ms;
    double fits = r->utilisation > 0 ? (1 - s->shifted) * (POLICY_FILL / r->utilisation - 1) : 1;
    if (now_ms - s->returned_ms < t->lag_ms)
        return;
    if (p->overloaded && (r->utilisation >= 0 || s->cause != POLICY_IMPAIRED_OVERLOAD))
        take_back(s, fmin(fits, 3 * RETURN_STEP + p->excess), now_ms);
    else if (p->overloaded && now_ms - s->impaired_ms >= 3 * t->lag_ms)
        take_back(s, fmin(RETURN_STEP + p->excess / 2, s->shifted / 2), now_ms);
    else if (s->cause == POLICY_IMPAIRED_OVERLOAD && r->utilisation >= 0)
        take_back(s, fmin(fits / 2, 3 * RETURN_STEP), now_ms);
    else if (p->best > fmax(s->threshold, s->mean_errors / 2))
        take_back(s, fmin(fits, RETURN_STEP + p->best), now_ms);
    else if (now_ms - s->impaired_ms >= (uint64_t)POLICY_CLEAN_MS << s->relapses &&
             now_ms - s->returned_ms >= t->ramp_ms / 10)
        take_back(s, fmin(fits, fmax(RETURN_STEP, fmin((double)t->lag_ms / 120000, 0.3))), now_ms);
}

/* Soon after a step, do the others fail about as many requests as the moved users did at home? */
static bool errors_follow(const struct policy_autoshift *s, const struct policy_region_signs *r,
                          const struct others *p, const struct policy_autoshift_times *t)
{
    double moved = s->shifted * (r->requests_per_s >= 0 ? own_requests_per_s(s) : 1);
    return s->cause == POLICY_IMPAIRED_ERRORS &&
           t->now_ms - s->left_ms < POLICY_CLEAN_MS + t->lag_ms &&
           p->failures > 0.4 * moved * s->mean_errors && p->failures < 2 * moved * s->mean_errors;
}

/* Do the users who have left arrive nowhere? A standby may be out of their reach. */
static bool users_vanish(const struct policy_autoshift *s, const struct policy_region_signs *r,
                         const struct others *p, const struct policy_autoshift_times *t)
{
    double left = fmax(own_requests_per_s(s), s->left_requests_per_s) - r->requests_per_s;
    uint64_t away_ms = t->now_ms - s->left_ms;
    return s->cause == POLICY_IMPAIRED_ERRORS && s->shifted > 0 && r->serving > 0 &&
           r->requests_per_s >= 0 && away_ms > t->lag_ms + 2 * POLICY_CONFIRM_MS && p->idle &&
           left > s->shifted / 2 * own_requests_per_s(s) && left >= 2;
}

/* Requests that fail anywhere must not be passed from one region to the next. The first time,
 * another region may have had a fault of its own. */
static void contain(struct policy_autoshift *shifts, size_t count, struct policy_autoshift *s,
                    uint64_t now_ms)
{
    bool sure = ++s->followed_s * 1000 >= 2 * POLICY_CONFIRM_MS;
    for (size_t i = 0; i < count; i++)
        if (!shifts[i].followed)
            shifts[i].stays_until_ms = now_ms + (sure ? POLICY_CLEAN_MS : POLICY_CONFIRM_MS);
    if (!sure)
        return;
    take_back(s, 1, now_ms);
    s->followed = s->contained++ > 0;
    s->stays_until_ms = now_ms + (s->followed ? POLICY_FOLLOWED_MS : POLICY_CLEAN_MS);
}

void policy_autoshift_step(struct policy_autoshift *shifts,
                           const struct policy_region_signs *regions, size_t count,
                           const struct policy_autoshift_times *t)
{
    for (size_t i = 0; i < count; i++) {
        struct policy_autoshift *s = &shifts[i];
        if (!s->now && s->shifted == 0)
            continue;
        struct others others = survey(shifts, regions, count, i);
        s->needed = t->now_ms - s->needed_ms > NEEDED_MS ? 0 : s->needed;
        s->followed &= t->now_ms < s->stays_until_ms;
        if (errors_follow(s, &regions[i], &others, t)) {
            contain(shifts, count, s, t->now_ms);
        } else if (users_vanish(s, &regions[i], &others, t)) {
            take_back(s, 1, t->now_ms);
            s->stays_until_ms = t->now_ms + 2 * NEEDED_MS;
        } else {
            s->followed_s -= s->followed_s > 0;
            (s->now ? steer_impaired : steer_recovered)(s, &regions[i], &others, t);
        }
    }
}
