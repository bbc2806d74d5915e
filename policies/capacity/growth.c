/* SPDX-License-Identifier: Apache-2.0
 *
 * See growth.h.
 */
#include "policies/capacity/growth.h"

#include <math.h>
#include <stdlib.h>

#define WEEKS          (POLICY_HISTORY_DAYS / 7)
#define PAIRS_MIN      7
#define Z_80           1.2816
#define CHANGE_MIN     (0.01 / 7) /* of the rate, for a new trend: 1 % a week */
#define CHANGE_SCATTER 1.5 /* and so many times what the rate usually moves from week to week */
#define SPIKE          1.3 /* times the peak of any other day */
#define SPIKE_DAYS     14

static int by_size(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

/* Sorts the values; there is at least one. */
static double median_of(double *values, size_t count)
{
    qsort(values, count, sizeof(values[0]), by_size);
    return (values[(count - 1) / 2] + values[count / 2]) / 2;
}

/* Returns the greatest of the newest seven peaks that was no spike; -1 if none is known. The days
 * next to a peak cannot confirm it, because a spike may last past midnight. */
static int find_usual_peak(const double peaks[SPIKE_DAYS])
{
    int top = -1;
    for (int d = 0; d < 7; d++) {
        double others = -1;
        for (int other = 0; other < SPIKE_DAYS; other++)
            others = abs(other - d) > 1 ? fmax(others, peaks[other]) : others;
        if (peaks[d] > (top < 0 ? -1 : peaks[top]) && (others <= 0 || peaks[d] <= SPIKE * others))
            top = d;
    }
    return top;
}

static struct policy_growth fit_growth(const struct policy_history *history, int64_t today,
                                       int weeks)
{
    struct policy_growth g = {.peak = -1};
    double slopes[7 * WEEKS * (WEEKS - 1) / 2], spread = 0;
    size_t count = 0;
    for (int weekday = 1; weekday <= 7; weekday++) {
        double logs[WEEKS], days[WEEKS], n = 0;
        for (int back = weekday, known = 0; back <= 7 * weeks; back += 7) {
            double peak = policy_history_peak(history, today - back);
            if (peak <= 0)
                continue;
            logs[known] = log(peak);
            days[known] = -back;
            for (int later = 0; later < known; later++)
                slopes[count++] = (logs[later] - logs[known]) / (days[later] - days[known]);
            n = ++known;
            g.days++;
        }
        /* The days of one week rise and fall together, so deviations add up, not variances. */
        spread += sqrt(fabs(n * (n - 1)) * (2 * n + 5) / 18);
    }
    if (count < PAIRS_MIN)
        return g;
    size_t outside = (size_t)fmax(0, ((double)count - Z_80 * spread) / 2);
    g.known = true;
    g.rate = median_of(slopes, count);
    g.low = slopes[outside];
    g.high = slopes[count - 1 - outside];
    return g;
}

/* The rate from each week to the next, the newest first, as far back as most days are known. */
static int weekly_rates(const struct policy_history *history, int64_t today, double ret[WEEKS])
{
    int week = 0;
    for (int64_t end = today; week < WEEKS; week++, end -= 7) {
        double slopes[7];
        size_t count = 0;
        for (int64_t day = end - 7; day < end; day++) {
            double peak = policy_history_peak(history, day),
                   before = policy_history_peak(history, day - 7);
            if (peak > 0 && before > 0)
                slopes[count++] = log(peak / before) / 7;
        }
        if (count < 4)
            break;
        ret[week] = median_of(slopes, count);
    }
    return week;
}

/* How many weeks the present trend spans. A step to another level shows in one weekly rate only. */
static int weeks_of_trend(const struct policy_history *history, int64_t today, double rate)
{
    double rates[WEEKS], moves[WEEKS];
    int count = weekly_rates(history, today, rates), changed = 0;
    if (count < 4)
        return WEEKS;
    for (int week = 1; week < count; week++)
        moves[week - 1] = fabs(rates[week] - rates[week - 1]);
    double least = fmax(CHANGE_MIN, CHANGE_SCATTER * median_of(moves, (size_t)count - 1));
    least = fmax(least, fmax(fabs(rates[0] - rate), fabs(rates[1] - rate)) / 3);
    while (changed < count && (rates[changed] - rate) * (rates[0] > rate ? 1 : -1) > least)
        changed++;
    return changed >= 2 ? changed + 1 : WEEKS;
}

struct policy_growth policy_growth_estimate(const struct policy_history *history)
{
    int64_t today = history->end * history->step_s / 86400;
    struct policy_growth g = fit_growth(history, today, WEEKS);
    int weeks = weeks_of_trend(history, today, g.rate);
    double peaks[SPIKE_DAYS];
    if (weeks < WEEKS)
        g = fit_growth(history, today, weeks);
    for (int d = 0; d < SPIKE_DAYS; d++)
        peaks[d] = policy_history_peak(history, today - 1 - d);
    int top = find_usual_peak(peaks);
    g.peak = top >= 0 ? peaks[top] : -1;
    return g;
}

double policy_growth_per_month(double rate)
{
    return expm1(fmin(rate * 30, 100));
}

int policy_days_to_limit(double now, double rate, double limit)
{
    if (now < 0 || limit < 0)
        return POLICY_DAYS_UNKNOWN;
    if (now > limit)
        return 0;
    if (now == 0 || rate <= 0)
        return POLICY_DAYS_NEVER;
    return (int)fmin(floor(log(limit / now) / rate) + 1, POLICY_DAYS_NEVER);
}

/* A backup has no users of its own. */
static double demand_at(const struct policy_service *service,
                        const struct policy_history *const *histories, size_t site, int64_t slot)
{
    double value = histories[site] ? policy_history_at(histories[site], slot) : -1;
    return service->sites[site].full_weight == 0 ? fmax(value, 0) : value;
}

bool policy_growth_set_busiest(struct policy_service *service,
                               const struct policy_history *const *histories, double *ret_rates)
{
    const struct policy_history *any = NULL;
    for (size_t i = 0; i < service->sites_count; i++) {
        struct policy_growth g = {0};
        if (histories[i])
            g = policy_growth_estimate(any = histories[i]);
        if (!g.known && service->sites[i].full_weight != 0)
            return false;
        ret_rates[i] = g.rate;
    }
    int64_t slots[SPIKE_DAYS] = {0};
    double peaks[SPIKE_DAYS];
    for (int d = 0; d < SPIKE_DAYS; d++)
        peaks[d] = -1;
    for (int64_t back = 1; any && back <= SPIKE_DAYS * 86400 / any->step_s; back++) {
        int64_t day = (back - 1) * any->step_s / 86400;
        double sum = 0;
        for (size_t i = 0; sum >= 0 && i < service->sites_count; i++) {
            double value = demand_at(service, histories, i, any->end - back);
            sum = value < 0 ? -1 : sum + value;
        }
        if (sum > peaks[day]) {
            peaks[day] = sum;
            slots[day] = any->end - back;
        }
    }
    int top = find_usual_peak(peaks);
    int64_t busiest = top >= 0 ? slots[top] : -1;
    for (size_t i = 0; busiest >= 0 && i < service->sites_count; i++)
        service->sites[i].demand = demand_at(service, histories, i, busiest);
    return busiest >= 0;
}

/* Shrinking is not counted on: the search needs a demand that never falls. */
static enum policy_fit fit_after_days(struct policy_service *service, const double *demands,
                                      const double *rates, int days, int *ret_region)
{
    bool asked[GTM_REGIONS_MAX] = {0};
    struct policy_loss loss;
    for (size_t i = 0; i < service->sites_count; i++)
        service->sites[i].demand = demands[i] * exp(fmin(fmax(rates[i], 0) * days, 40));
    for (size_t i = 0; i < service->sites_count; i++) {
        int region = service->sites[i].region;
        if (!service->sites[i].serves || asked[region])
            continue;
        asked[region] = true;
        policy_evaluate_loss(service, region, POLICY_BURST, &loss);
        if (loss.fit == POLICY_SHORT)
            *ret_region = region;
        if (loss.fit != POLICY_FITS)
            return loss.fit;
    }
    return POLICY_FITS;
}

int policy_days_to_shortage(struct policy_service *service, const double *rates, int *ret_region)
{
    double demands[POLICY_SITES_MAX];
    for (size_t i = 0; i < service->sites_count; i++)
        demands[i] = service->sites[i].demand;
    int first = 0, fails = POLICY_DAYS_NEVER;
    *ret_region = -1;
    while (first < fails) {
        int days = first + (fails - first) / 2;
        enum policy_fit fit = fit_after_days(service, demands, rates, days, ret_region);
        if (fit == POLICY_FIT_UNKNOWN)
            return POLICY_DAYS_UNKNOWN;
        if (fit == POLICY_SHORT)
            fails = days;
        else
            first = days + 1;
    }
    return fails;
}

/* --- the calculator --- */

const double policy_given_defaults[POLICY_GIVENS] = {
    [POLICY_GIVEN_USERS] = -1,          [POLICY_GIVEN_REQUESTS_PER_USER] = -1,
    [POLICY_GIVEN_GROWTH] = 0,          [POLICY_GIVEN_SAFETY] = 1.2,
    [POLICY_GIVEN_NODE_USERS] = 25000,  [POLICY_GIVEN_NODE_REQUESTS] = 30000,
    [POLICY_GIVEN_CPU_MS] = -1,         [POLICY_GIVEN_MEMORY_BYTES] = -1,
    [POLICY_GIVEN_BITS_PER_S] = -1,     [POLICY_GIVEN_STORAGE_BYTES] = -1,
    [POLICY_GIVEN_RETENTION_DAYS] = 30,
};

static double multiply_known(double a, double b)
{
    return a < 0 || b < 0 ? -1 : a * b;
}

static double round_up(double count)
{
    return count < 0 ? -1 : ceil(count * (1 - 1e-12));
}

struct policy_needs policy_calculate_needs(const double given[POLICY_GIVENS], unsigned months)
{
    double grown = pow(1 + given[POLICY_GIVEN_GROWTH], months), safety = given[POLICY_GIVEN_SAFETY];
    struct policy_needs n = {.users = multiply_known(given[POLICY_GIVEN_USERS], grown)};
    n.requests_per_s = multiply_known(n.users, given[POLICY_GIVEN_REQUESTS_PER_USER]);
    double nodes = fmax(round_up(n.users / given[POLICY_GIVEN_NODE_USERS]),
                        round_up(n.requests_per_s / given[POLICY_GIVEN_NODE_REQUESTS]));
    n.nodes = round_up(multiply_known(nodes, safety));
    n.cpus = round_up(multiply_known(multiply_known(n.requests_per_s, given[POLICY_GIVEN_CPU_MS]),
                                     safety / 1000));
    n.memory_bytes =
        multiply_known(multiply_known(n.users, given[POLICY_GIVEN_MEMORY_BYTES]), safety);
    n.bits_per_s = multiply_known(multiply_known(n.users, given[POLICY_GIVEN_BITS_PER_S]), 2);
    n.storage_bytes = multiply_known(given[POLICY_GIVEN_STORAGE_BYTES],
                                     grown * given[POLICY_GIVEN_RETENTION_DAYS] / 30);
    return n;
}
