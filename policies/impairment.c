/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds what is wrong with the regions of a pool. See impairment.h. Pure.
 */
#include "policies/impairment.h"

#include <math.h>

#define FULL          0.97 /* utilisation */
#define WHOLE         0.9  /* of a region's endpoints */
#define ARRIVING_MIN  0.25 /* of the expected requests */
#define REQUESTS_MIN  5.0  /* a second; fewer may be missing by chance */
#define ASSUMED_PER_S 20.0 /* requests, where none are reported */
#define COUNTED_MIN   100  /* requests */
#define EXCESS_FIRST  8.0  /* failed requests */
#define EXCESS_AGAIN  2.0
#define THRESHOLD_MAX 0.2 /* so many errors are never usual */
#define STARTING_MAX  0.1 /* a node that starts amid more errors has met an outage */
#define SLOWER_MS     500.0
#define PATIENCE_MS   5000.0   /* a request that takes so much longer counts as failed */
#define ALARM_MS      15000u   /* an alarm outlasts its evidence by this */
#define FADE_MS       30000u   /* of the errors of an overload */
#define NEW_USUAL_MS  1800000u /* what lasts so long is usual */

const char *policy_impairment_text(enum policy_impairment impairment)
{
    static const char *const texts[POLICY_IMPAIRMENTS] = {
        "is recovering",
        "fails a part of its requests or checks",
        "is overloaded",
        "gets few of its usual requests",
        "answers much more slowly than usual",
        "gets requests that failed in other regions too"};
    return texts[impairment];
}

/* --- the evidence --- */

static void learn(double *usual, double value)
{
    if (value >= 0)
        *usual = *usual > 0 ? *usual + (value - *usual) / 30 : value;
}

/* After the first minute it takes half an hour to get used to five times the requests, so the end
 * of a burst does not look like missing users. */
static void learn_requests(struct policy_autoshift *s, const struct policy_region_signs *r)
{
    s->learned_s = s->usual_requests_per_s > 0.01 ? s->learned_s + (s->learned_s < 60) : 0;
    if (s->learned_s >= 60)
        learn(&s->usual_requests_per_s, fmin(r->requests_per_s, 1.03 * s->usual_requests_per_s));
    else if (r->requests_per_s >= 0) /* a new service's first figures are low */
        s->usual_requests_per_s +=
            (r->requests_per_s - s->usual_requests_per_s) / (s->learned_s + 1);
    learn(&s->usual_queries_per_s, r->queries_per_s);
}

/* Three times what is usual in the best region. */
static double error_threshold(struct policy_autoshift *shifts,
                              const struct policy_region_signs *regions, size_t count)
{
    double best = INFINITY;
    for (size_t i = 0; i < count; i++) {
        struct policy_autoshift *s = &shifts[i];
        if (!s->cause && regions[i].errors >= 0 && regions[i].requests_per_s != 0 &&
            (s->errors_s > 10 || regions[i].errors <= STARTING_MAX)) {
            s->errors_s += s->errors_s <= 10;
            s->usual_errors +=
                (regions[i].errors - s->usual_errors) / (s->errors_s <= 10 ? s->errors_s : 3600);
        }
        best = s->errors_s ? fmin(best, s->usual_errors) : best;
    }
    return isinf(best) ? POLICY_ERRORS_MIN : fmin(fmax(3 * best, POLICY_ERRORS_MIN), THRESHOLD_MAX);
}

/* Among few requests, a high share fails by chance, and so do none. This is Page's cumulative sum:
 * it takes about 20 good requests to clear a region, or a minute without any figure. */
static double believed_errors(struct policy_autoshift *s, const struct policy_region_signs *r)
{
    double requests = r->requests_per_s >= 0 ? r->requests_per_s : ASSUMED_PER_S * (1 - r->shed);
    double enough = s->cause ? EXCESS_AGAIN : EXCESS_FIRST;
    if (r->errors >= 0 && requests > 0) {
        s->mean_errors += (r->errors - s->mean_errors) * fmin(requests / 50, 1);
        s->excess += requests * (r->errors - s->threshold);
        s->counted += requests;
    } else {
        s->excess -= enough * 500 / POLICY_CLEAN_MS;
    }
    s->excess = fmin(fmax(s->excess, 0), enough);
    s->counted *= s->excess > 0;
    s->mean_errors *= s->excess > 0 || (r->errors >= 0 && requests > 0);
    s->believed = s->believed ? s->excess > enough / 2
                              : s->excess >= enough && (s->cause || s->counted >= COUNTED_MIN);
    return s->believed ? fmax(s->mean_errors, POLICY_ERRORS_MIN) : 0;
}

/* A region that has always been slower than the others is not impaired. But a node may start
 * during an outage, so the first figure counts only in part. */
static double slow_share(struct policy_autoshift *s, const struct policy_region_signs *r,
                         double best_ms)
{
    if (s->usual_latency_ms <= 0 && !s->cause)
        learn(&s->usual_latency_ms, fmin(r->latency_ms, best_ms + SLOWER_MS));
    double usual_ms = fmax(s->usual_latency_ms, best_ms);
    if (r->latency_ms < fmax(2 * usual_ms, usual_ms + SLOWER_MS / 2))
        learn(&s->usual_latency_ms, r->latency_ms);
    if (r->latency_ms < fmax(3 * usual_ms, usual_ms + SLOWER_MS) ||
        (!s->cause && r->requests_per_s >= 0 && r->requests_per_s < REQUESTS_MIN))
        return 0;
    return fmin((r->latency_ms - usual_ms) / PATIENCE_MS, 1);
}

/* Users come as late as they go, so the share that is expected rises only slowly. Users who have
 * stopped asking DNS too are not cut off, but gone. Users who keep their connections to the other
 * regions do not return after an outage, and the pool then still serves them all. */
static bool is_unreached(struct policy_autoshift *s, const struct policy_region_signs *r,
                         bool all_served, const struct policy_autoshift_times *t)
{
    double share = fmin(r->serving, 1 - r->shed);
    bool was = s->now == POLICY_IMPAIRED_UNREACHED;
    if (all_served && s->cause != POLICY_IMPAIRED_UNREACHED && r->requests_per_s >= 0 &&
        s->usual_requests_per_s > 0)
        share = fmin(share, fmax(s->lowest_share, 2 * r->requests_per_s / s->usual_requests_per_s));
    s->lowest_share =
        fmin(share, s->lowest_share + (share - s->lowest_share) * 300 / (double)t->lag_ms);
    double least = ARRIVING_MIN * s->lowest_share * s->usual_requests_per_s;
    bool few = r->requests_per_s >= 0 && r->requests_per_s < least &&
               s->usual_requests_per_s >= REQUESTS_MIN;
    s->missed = few ? s->missed + fmin(least / ARRIVING_MIN, ASSUMED_PER_S) : 0;
    if (!few)
        return false;
    if ((r->queries_per_s >= 0 && r->queries_per_s < 0.4 * s->usual_queries_per_s) ||
        (was && t->now_ms - s->clean_ms > NEW_USUAL_MS && r->requests_per_s > least / 10)) {
        s->usual_requests_per_s = s->usual_queries_per_s = 0;
        return false;
    }
    return s->missed >= COUNTED_MIN &&
           (s->cause == POLICY_IMPAIRED_UNREACHED || s->lowest_share > 0.2);
}

/* Without a utilisation, a region that fails after it got the users of another one is taken to be
 * overloaded. */
static enum policy_impairment diagnose(struct policy_autoshift *s,
                                       const struct policy_region_signs *r, double best_ms,
                                       bool others_affected, uint64_t now_ms)
{
    double errors = believed_errors(s, r), slow = slow_share(s, r, best_ms);
    double checks = r->errors >= 0 && others_affected ? 0 : r->failed_checks;
    s->failing = errors > 0 ? errors : fmax(checks, slow);
    s->slow = errors <= 0 && slow > checks;
    if (r->utilisation >= FULL) {
        s->failing = r->errors >= 0 ? errors : checks;
        s->full_ms = now_ms;
        s->full_errors = r->errors;
        return POLICY_IMPAIRED_OVERLOAD;
    }
    /* Averages show the errors of an overload while they fade. Moving all users for those would
     * overload the next region. */
    if (s->failing < POLICY_ERRORS_MIN ||
        (s->cause == POLICY_IMPAIRED_OVERLOAD && now_ms - s->full_ms < FADE_MS && errors > 0 &&
         r->utilisation >= 0 && r->utilisation <= 0.8 && r->errors < 0.9 * s->full_errors))
        return POLICY_UNIMPAIRED;
    if (r->utilisation >= 0) /* the errors of an overload show for longer than it lasts */
        return s->cause == POLICY_IMPAIRED_OVERLOAD && (r->utilisation > 0.8 || errors <= 0)
                   ? errors > 0 || r->checks_fail_now ? POLICY_IMPAIRED_OVERLOAD : POLICY_UNIMPAIRED
                   : POLICY_IMPAIRED_ERRORS;
    if (s->cause ? s->cause != POLICY_IMPAIRED_OVERLOAD : !others_affected)
        return POLICY_IMPAIRED_ERRORS;
    return r->checks_fail_now || errors > 0 || slow > 0 ? POLICY_IMPAIRED_OVERLOAD
                                                        : POLICY_UNIMPAIRED;
}

/* The few users who stay during a shift fail only now and then, so its alarm lasts longer. */
static void remember(struct policy_autoshift *s, const struct policy_region_signs *r,
                     uint64_t now_ms)
{
    s->clean_ms = s->now && s->clean_ms ? s->clean_ms : now_ms;
    if (s->now && s->failing >= POLICY_ERRORS_MIN &&
        (s->alarm || now_ms - s->clean_ms >= POLICY_CONFIRM_MS)) {
        bool sure = s->now == POLICY_IMPAIRED_UNREACHED ||
                    (s->now == POLICY_IMPAIRED_OVERLOAD && r->utilisation >= 0);
        s->alarm = sure          ? s->now
                   : s->followed ? POLICY_IMPAIRED_USERS
                   : s->slow     ? POLICY_IMPAIRED_SLOW
                                 : POLICY_IMPAIRED_ERRORS;
        s->told = fabs(s->failing - s->told) > 0.04 ? s->failing : s->told;
        s->alarm_ms = now_ms;
    } else if (now_ms - s->alarm_ms > (s->shifted > 0.5 ? POLICY_CLEAN_MS : ALARM_MS)) {
        s->alarm = POLICY_UNIMPAIRED;
        s->told = 0;
    }
    if (s->now) {
        s->cause = s->now;
        s->impaired_ms = now_ms;
    } else if (s->cause && s->shifted == 0 && now_ms - s->impaired_ms > POLICY_CLEAN_MS &&
               now_ms - s->returned_ms > POLICY_CLEAN_MS) {
        s->cause = POLICY_UNIMPAIRED;
        s->returned_ms = s->stays_until_ms = s->relapses = s->contained = s->followed = 0;
    }
}

void policy_impairment_resume(struct policy_autoshift *s, double shifted,
                              enum policy_impairment alarm, double told, uint64_t now_ms)
{
    *s = (struct policy_autoshift){.shifted = shifted,
                                   .alarm = alarm,
                                   .told = told,
                                   .alarm_ms = now_ms,
                                   .impaired_ms = now_ms};
    s->cause = alarm && alarm < POLICY_IMPAIRED_SLOW ? alarm : POLICY_IMPAIRED_ERRORS;
    s->usual_requests_per_s = alarm == POLICY_IMPAIRED_UNREACHED ? REQUESTS_MIN : 0;
    s->missed = COUNTED_MIN;
    s->lowest_share = 1 - shifted;
    s->followed = alarm == POLICY_IMPAIRED_USERS;
    s->stays_until_ms = s->followed ? now_ms + POLICY_FOLLOWED_MS : 0;
}

void policy_impairment_reconfigured(struct policy_autoshift *s, uint64_t now_ms)
{
    s->reconfigured_ms = s->now == POLICY_IMPAIRED_UNREACHED ? 0 : now_ms;
    s->former_requests_per_s = s->usual_requests_per_s;
}

/* Users whom a new configuration has moved arrive in the other regions. `gained` is the whole
 * pool's change of requests since then. */
static void forget_rerouted(struct policy_autoshift *s, const struct policy_region_signs *r,
                            double gained, const struct policy_autoshift_times *t)
{
    uint64_t end_ms = s->reconfigured_ms + 2 * t->lag_ms + POLICY_CLEAN_MS;
    double lost = s->former_requests_per_s - r->requests_per_s;
    if (!s->reconfigured_ms || t->now_ms >= end_ms || s->shifted > 0 || r->requests_per_s < 0 ||
        lost <= s->former_requests_per_s / 2 || (gained < -lost / 2 && !t->has_fallback))
        return;
    s->usual_requests_per_s = s->learned_s = 0;
    s->settled_ms = end_ms;
}

/* What a node has seen without a break since its start, and for long, is how that service is. */
static void accept_first_figures(struct policy_autoshift *s, const struct policy_region_signs *r,
                                 uint64_t now_ms)
{
    s->started_ms = s->started_ms ? s->started_ms : now_ms;
    if (s->clean_ms > s->started_ms + POLICY_CLEAN_MS || now_ms < s->started_ms + NEW_USUAL_MS)
        return;
    if (s->slow && s->usual_latency_ms > 0)
        s->usual_latency_ms = r->latency_ms;
    if (s->believed && s->errors_s <= 10) {
        s->usual_errors = s->mean_errors;
        s->errors_s = 11;
    }
}

static bool is_affected(const struct policy_autoshift *s, const struct policy_region_signs *r)
{
    return r->serving < WHOLE || s->shifted > 0 || r->closed;
}

/* A region must not get used to the users of another one, or it would miss them when they go home.
 * If it had them from the start, or for long, it learns again when they do. */
static void follow_requests(struct policy_autoshift *s, const struct policy_region_signs *r,
                            double at_home, const struct policy_autoshift_times *t)
{
    bool first = !s->at_home_ms, returning = !first && at_home > s->usual_at_home + (1 - WHOLE);
    if (returning && !s->cause)
        s->usual_requests_per_s = s->learned_s = 0;
    if (first || returning || t->now_ms - s->at_home_ms > NEW_USUAL_MS)
        s->usual_at_home = at_home;
    bool diverted = at_home < s->usual_at_home - (1 - WHOLE);
    s->at_home_ms = diverted ? s->at_home_ms : t->now_ms;
    if ((diverted || returning) && r->requests_per_s > s->usual_requests_per_s)
        s->settled_ms = t->now_ms + t->lag_ms + POLICY_CLEAN_MS;
    if (!s->now && (s->missed <= 0 || s->missed >= COUNTED_MIN) &&
        r->serving > (diverted ? WHOLE : 0) && s->shifted == 0 && !r->closed && r->shed < 0.05 &&
        (t->now_ms >= s->settled_ms || r->requests_per_s < s->usual_requests_per_s))
        learn_requests(s, r);
}

void policy_impairment_step(struct policy_autoshift *shifts,
                            const struct policy_region_signs *regions, size_t count,
                            const struct policy_autoshift_times *t)
{
    unsigned affected = 0;
    double at_home = 0, gained = 0, surplus = 0, best_ms = INFINITY,
           threshold = error_threshold(shifts, regions, count);
    bool any_usual = false; /* requests that fall everywhere are no fault of a region */
    bool any_idle = false;
    for (size_t i = 0; i < count; i++) {
        const struct policy_region_signs *r = &regions[i];
        bool busy = shifts[i].usual_requests_per_s >= 1;
        affected += is_affected(&shifts[i], r);
        at_home += r->closed ? 0 : fmin(r->serving, 1 - shifts[i].shifted);
        gained += r->requests_per_s < 0 && r->serving > 0
                      ? INFINITY
                      : fmax(r->requests_per_s, 0) - shifts[i].former_requests_per_s;
        surplus += fmax(r->requests_per_s, 0) - WHOLE * shifts[i].usual_requests_per_s;
        any_usual |= busy && r->requests_per_s >= 0.7 * shifts[i].usual_requests_per_s;
        any_idle |= shifts[i].usual_requests_per_s == 0 || r->serving <= 0;
        best_ms = r->serving > 0 && r->latency_ms >= 0 ? fmin(best_ms, r->latency_ms) : best_ms;
    }
    for (size_t i = 0; i < count; i++) {
        struct policy_autoshift *s = &shifts[i];
        const struct policy_region_signs *r = &regions[i];
        s->threshold = threshold;
        forget_rerouted(s, r, gained, t);
        if (is_unreached(s, r, surplus >= 0, t) &&
            (any_usual || s->cause == POLICY_IMPAIRED_UNREACHED ||
             (any_idle && r->queries_per_s >= 1))) {
            s->now = POLICY_IMPAIRED_UNREACHED;
            s->failing = 1;
        } else {
            s->now = diagnose(s, r, best_ms, affected > is_affected(s, r), t->now_ms);
        }
        follow_requests(s, r, at_home, t);
        remember(s, r, t->now_ms);
        accept_first_figures(s, r, t->now_ms);
    }
}

/* --- headroom --- */

double policy_region_headroom(const struct policy_region_signs *r)
{
    return r->utilisation > 0 && r->requests_per_s > 0
               ? r->requests_per_s * fmax(POLICY_FILL / r->utilisation - 1, 0)
               : -1;
}

/* Checks that keep failing count although the figures are good: their server is about to leave. */
static bool is_suffering(const struct policy_autoshift *s, const struct policy_region_signs *r)
{
    return r->serving > 0 && (s->now || (r->failed_checks > 0 && r->checks_fail_now));
}

bool policy_region_is_overloaded(const struct policy_autoshift *s,
                                 const struct policy_region_signs *r)
{
    return is_suffering(s, r) &&
           (r->utilisation < 0 || (r->utilisation >= FULL && s->failing > 0) ||
            r->failed_checks >= 0.5);
}

/* One region that fails alone may leave, unless the figures show that the others cannot carry it.
 * Without figures, all are taken to be half full, and to be sized for the loss of one region. */
enum policy_headroom policy_pool_headroom(const struct policy_autoshift *shifts,
                                          const struct policy_region_signs *regions, size_t count)
{
    double size = 0, serving = 0, load = 0, missing = 0, largest = 0;
    bool blind = false;
    unsigned suffering = 0, affected = 0, doubtful = 0;
    for (size_t i = 0; i < count; i++) {
        const struct policy_region_signs *r = &regions[i];
        bool full = r->utilisation >= FULL &&
                    (r->serving > 0 || r->requests_per_s >= 1 || r->checks_fail_now);
        bool suffers = is_suffering(&shifts[i], r);
        size += r->size;
        largest = fmax(largest, r->size);
        blind |= r->serving > 0 && r->utilisation < 0;
        serving += r->size * r->serving;
        load += r->size * (r->utilisation >= 0 ? r->utilisation : 0.5);
        missing += r->size * (full ? 1 : r->serving * (fmax(r->utilisation, 0) - POLICY_FILL));
        suffering += suffers;
        doubtful += !suffers && r->serving >= WHOLE && r->errors < 0 && r->lost_checks > 0;
        affected += suffers || r->serving < 0.6 || r->closed;
        if ((suffers && r->serving < WHOLE && (full || r->checks_fail_now)) ||
            (full && shifts[i].shifted > 0))
            return POLICY_HEADROOM_LACKING;
    }
    if ((suffering > 0 && affected > 1) || missing > 0)
        return POLICY_HEADROOM_LACKING;
    return (serving < size / 2 && serving < load) || (doubtful > 0 && affected > 0) ||
                   (blind && size - serving > largest)
               ? POLICY_HEADROOM_DOUBTFUL
               : POLICY_HEADROOM_ENOUGH;
}
