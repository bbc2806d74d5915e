/* SPDX-License-Identifier: Apache-2.0
 *
 * The cheapest minimum replica counts that survive the loss of any region, for one size of replica.
 * With N replicas in all, region r may hold at most N - left[r]; under such caps it is cheapest to
 * fill the cheapest site first. The feasible totals are an interval, and the cost is convex in N,
 * so two bisections find the best.
 */
#include "gtm/base/assert.h"
#include "gtm/base/num.h"
#include "policies/capacity/minimums.h"

#include <stdlib.h>

struct problem {
    struct policy_exact_site *by_price[POLICY_SITES_MAX];
    size_t count, regions;
    int64_t left[GTM_REGIONS_MAX], min[GTM_REGIONS_MAX], max[GTM_REGIONS_MAX];
    int64_t capacity[GTM_REGIONS_MAX]; /* what each may still take */
    int64_t total_min, total_max;
};

static int by_site_price(const void *a, const void *b)
{
    const struct policy_exact_site *x = *(struct policy_exact_site *const *)a;
    const struct policy_exact_site *y = *(struct policy_exact_site *const *)b;
    return x->price != y->price ? (x->price > y->price) - (x->price < y->price) : (x > y) - (x < y);
}

static bool can_hold(const struct problem *p, int64_t total)
{
    int64_t capacity = 0;
    for (size_t r = 0; r < p->regions; r++)
        capacity += gtm_min(p->max[r], total - p->left[r]);
    return capacity >= total;
}

/* Sets every site to its minimum. Returns how many replicas are still to be placed. */
static int64_t reset_to_min(struct problem *p, int64_t total)
{
    for (size_t r = 0; r < p->regions; r++)
        p->capacity[r] = total - p->left[r] - p->min[r];
    for (size_t i = 0; i < p->count; i++)
        p->by_price[i]->replicas = p->by_price[i]->min;
    return total - p->total_min;
}

struct span {
    size_t from, to; /* of by_price */
};

/* Raises sites towards a level, with at most `budget` replicas. Returns how many it took. */
static int64_t raise_to_level(struct problem *p, struct span span, int64_t level, int64_t budget)
{
    int64_t placed = 0;
    for (size_t i = span.from; i < span.to && placed < budget; i++) {
        struct policy_exact_site *site = p->by_price[i];
        int64_t more = gtm_min(gtm_min(level, site->max) - site->replicas,
                               gtm_min(p->capacity[site->region], budget - placed));
        if (more <= 0)
            continue;
        site->replicas += more;
        p->capacity[site->region] -= more;
        placed += more;
    }
    return placed;
}

/* Returns how many replicas would raise these sites, which are at their minimum, to the level. */
static int64_t needed_for_level(struct problem *p, struct span span, int64_t level)
{
    int64_t placed = raise_to_level(p, span, level, INT64_MAX);
    for (size_t i = span.from; i < span.to; i++) {
        struct policy_exact_site *site = p->by_price[i];
        p->capacity[site->region] += site->replicas - site->min;
        site->replicas = site->min;
    }
    return placed;
}

static int64_t cost_of_total(struct problem *p, int64_t total)
{
    int64_t cost = 0;
    raise_to_level(p, (struct span){0, p->count}, POLICY_REPLICAS_MAX, reset_to_min(p, total));
    for (size_t i = 0; i < p->count; i++)
        cost += p->by_price[i]->replicas * p->by_price[i]->price;
    return cost;
}

static void fill_evenly(struct problem *p, int64_t total)
{
    int64_t budget = reset_to_min(p, total);
    for (struct span span = {0, 0}; span.from < p->count && budget > 0; span.from = span.to) {
        while (span.to < p->count && p->by_price[span.to]->price == p->by_price[span.from]->price)
            span.to++;
        int64_t low = 0, high = POLICY_REPLICAS_MAX;
        while (low < high) {
            int64_t level = high - (high - low) / 2;
            if (needed_for_level(p, span, level) <= budget)
                low = level;
            else
                high = level - 1;
        }
        budget -= raise_to_level(p, span, low, budget);
        budget -= raise_to_level(p, span, low + 1, budget);
    }
}

[[maybe_unused]] static bool survives_each_loss(const struct problem *p)
{
    int64_t total = 0, in_region[GTM_REGIONS_MAX] = {0};
    for (size_t i = 0; i < p->count; i++) {
        total += p->by_price[i]->replicas;
        in_region[p->by_price[i]->region] += p->by_price[i]->replicas;
    }
    for (size_t r = 0; r < GTM_REGIONS_MAX; r++)
        if (total - in_region[r] < p->left[r])
            return false;
    return true;
}

bool policy_minimums_exact(struct policy_exact_site *sites, size_t count, const int64_t *left)
{
    struct problem p = {.count = count < POLICY_SITES_MAX ? count : POLICY_SITES_MAX};
    bool possible = true;
    for (size_t i = 0; i < p.count; i++) {
        /* The bisections need an interval that is not empty, and sums that cannot overflow. */
        gtm_invariant(0 <= sites[i].min && sites[i].min <= sites[i].max &&
                          sites[i].max <= POLICY_REPLICAS_MAX,
                      "the bounds of a site are in order");
        p.by_price[i] = &sites[i];
        p.min[sites[i].region] += sites[i].min;
        p.max[sites[i].region] += sites[i].max;
        p.total_min += sites[i].min;
        p.total_max += sites[i].max;
        if (sites[i].region >= p.regions)
            p.regions = sites[i].region + 1u;
    }
    qsort(p.by_price, p.count, sizeof(struct policy_exact_site *), by_site_price);

    int64_t low = p.total_min, high = p.total_max;
    for (size_t r = 0; r < GTM_REGIONS_MAX; r++) {
        p.left[r] = gtm_min(left[r] > 0 ? left[r] : 0, p.total_max - p.max[r]);
        possible &= p.left[r] >= left[r];
        if (p.left[r] + p.min[r] > low)
            low = p.left[r] + p.min[r];
    }
    while (low < high) {
        int64_t total = low + (high - low) / 2;
        if (can_hold(&p, total))
            high = total;
        else
            low = total + 1;
    }
    for (high = p.total_max; low < high;) {
        int64_t total = low + (high - low) / 2;
        if (cost_of_total(&p, total + 1) >= cost_of_total(&p, total))
            high = total;
        else
            low = total + 1;
    }
    fill_evenly(&p, low);
    gtm_invariant_debug(survives_each_loss(&p), "the loss of any region leaves enough replicas");
    return possible;
}
