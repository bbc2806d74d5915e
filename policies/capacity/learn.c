/* SPDX-License-Identifier: Apache-2.0
 *
 * Learns the capacity of one unit from reports; see demand.h. A half hour counts with its sums, so
 * its busy minutes weigh most: they are the closest to a full unit.
 */
#include "policies/capacity/demand.h"

#include <math.h>
#include <stdlib.h>

#define BUSY         0.6
#define BUSY_DIFFERS 0.1
#define ROUNDED      0.03 /* as a utilisation of 20 % is, in whole per cent */
#define SPAN_MS      1800000u
#define RESIZED_MS   120000u

static int by_value(const void *a, const void *b)
{
    return (*(const float *)a > *(const float *)b) - (*(const float *)a < *(const float *)b);
}

static void next_span(struct policy_learning *l, uint64_t span)
{
    float sorted[POLICY_LEARN_SPANS];
    size_t count = 0;
    for (uint64_t n = 0; n < span - l->span && n < POLICY_LEARN_SPANS; n++)
        l->spans[(span - n) % POLICY_LEARN_SPANS] = l->tops[(span - n) % POLICY_LEARN_SPANS] = 0;
    l->span = span;
    l->requests = l->utilisation = l->top = 0;
    for (size_t i = 0; i < POLICY_LEARN_SPANS; i++) {
        if (l->spans[i] > 0)
            sorted[count++] = l->spans[i];
        l->top = fmax(l->top, l->tops[i]);
    }
    qsort(sorted, count, sizeof(*sorted), by_value);
    l->quartile = count > 0 ? sorted[count / 4] : 0;
}

static double current_estimate(const struct policy_learning *l)
{
    return l->quartile > 0 ? l->quartile : l->spans[l->span % POLICY_LEARN_SPANS];
}

double policy_learn_capacity(struct policy_learning *l, double requests_per_unit,
                             double utilisation, uint64_t now_ms, double *ret_seen_up_to)
{
    size_t at = now_ms / SPAN_MS % POLICY_LEARN_SPANS;
    if (now_ms / SPAN_MS != l->span)
        next_span(l, now_ms / SPAN_MS);
    if (requests_per_unit > 0 && utilisation >= POLICY_LEARN_FROM) {
        double known = current_estimate(l);
        if (known <= 0 || fabs(requests_per_unit / utilisation / known - 1) <= POLICY_DIFFERS)
            l->differs_ms = 0;
        else if (!l->differs_ms)
            l->differs_ms = now_ms;
        else if (now_ms - l->differs_ms >= RESIZED_MS)
            *l = (struct policy_learning){.span = l->span};
        l->requests += requests_per_unit;
        l->utilisation += utilisation;
        l->spans[at] = (float)(l->requests / l->utilisation);
        l->tops[at] = fmaxf(l->tops[at], (float)utilisation);
    }
    *ret_seen_up_to = current_estimate(l) > 0 ? fmax(l->top, l->tops[at]) : -1;
    return current_estimate(l) > 0 ? current_estimate(l) : -1;
}

/* For busy servers little is extrapolated, so a smaller difference is believed. */
bool policy_learned_wins(double configured, double learned, double seen_up_to)
{
    double margin = seen_up_to >= BUSY ? BUSY_DIFFERS : POLICY_DIFFERS;
    return learned > 0 && seen_up_to >= POLICY_SURE_FROM && learned < configured * (1 - margin);
}

double policy_overstated(double capacity, double load, double utilisation)
{
    if (capacity <= 0 || load <= 0 || utilisation < POLICY_SURE_FROM)
        return 0;
    double share = 1 - load / utilisation / capacity;
    return share > ROUNDED ? share : 0;
}
