/* SPDX-License-Identifier: Apache-2.0
 *
 * Plans without a solver; see mix.h. The headroom for a loss is spread as if units could be bought
 * one by one. Then each site is filled, and its surplus or deficit is carried to the next.
 */
#include "gtm/base/num.h"
#include "policies/capacity/mix.h"

#include <math.h>
#include <string.h>

#define UNCHECKED   (1u << POLICY_MIX_CHURN | 1u << POLICY_MIX_BUDGET)
#define KEEP_WITHIN 1.05
#define TOTALS      64 /* totals that find_units tries in one round */

/* One site while it is filled. */
struct work {
    const struct policy_mix *mix;
    const struct policy_mix_site *site;
    size_t at;
    int64_t need;
    size_t by_price[POLICY_BUYS][POLICY_MIX_OFFERS_MAX]; /* the cheapest unit first */
    struct policy_mix_counts c;
    struct policy_mix_sums sums;
};

static double unit_price(const struct policy_offer *offer, int buy)
{
    return offer->price[buy] ? (double)offer->price[buy] / (double)offer->units : HUGE_VAL;
}

static void sort_by(size_t *order, const double *key, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t k = i;
        for (; k > 0 && key[order[k - 1]] > key[i]; k--)
            order[k] = order[k - 1];
        order[k] = i;
    }
}

static void init_work(struct work *w, const struct policy_mix *mix, size_t site, int64_t need)
{
    *w = (struct work){.mix = mix, .site = &mix->sites[site], .at = site};
    w->need = gtm_max(need, policy_mix_min_units(mix, site));
    for (int b = 0; b < POLICY_BUYS; b++) {
        double key[POLICY_MIX_OFFERS_MAX];
        for (size_t t = 0; t < w->site->count; t++)
            key[t] = unit_price(&w->site->offers[t], b);
        sort_by(w->by_price[b], key, w->site->count);
    }
}

static void set_count(struct work *w, size_t t, int buy, int64_t n)
{
    w->c.n[t][buy] = (int32_t)n;
    policy_mix_sum(w->mix, w->at, &w->c, &w->sums);
}

static void clear_counts(struct work *w)
{
    memset(&w->c, 0, sizeof(w->c));
    policy_mix_sum(w->mix, w->at, &w->c, &w->sums);
}

static bool meets_rules(const struct work *w)
{
    return w->sums.units >= w->need &&
           (policy_mix_check_site(w->mix, w->at, &w->sums) & ~UNCHECKED) == 0;
}

/* Adds up to `more` instances of a pool, as far as the limits allow. */
static void add_instances(struct work *w, size_t t, int buy, int64_t more)
{
    const struct policy_mix_site *s = w->site;
    const struct policy_offer *o = &s->offers[t];
    int64_t most = s->most >= 0 ? gtm_min(s->most, POLICY_MIX_COUNT_MAX) : POLICY_MIX_COUNT_MAX;
    more = gtm_min(more, policy_mix_pool_limit(o, buy) - w->c.n[t][buy]);
    more = gtm_min(more, most - w->sums.instances);
    if (s->quota[buy] >= 0 && o->vcpu > 0)
        more = gtm_min(more, (s->quota[buy] - w->sums.vcpu[buy]) / o->vcpu);
    if (more > 0)
        set_count(w, t, buy, w->c.n[t][buy] + more);
}

/* The same on spot, in a site that will have `units`. */
static void add_spot(struct work *w, size_t t, int64_t more, int64_t units)
{
    int64_t pool = gtm_min(units * w->mix->pool_max / POLICY_MIX_WHOLE, units - w->site->demand);
    pool = gtm_min(pool, units * w->mix->spot_max / POLICY_MIX_WHOLE - w->sums.spot);
    add_instances(w, t, POLICY_SPOT, gtm_min(more, pool / w->site->offers[t].units));
}

/* Steady instances of one type, until the site has `units` and two of its largest to spare. */
static void top_up(struct work *w, size_t t, int64_t units)
{
    int64_t size = w->site->offers[t].units;
    if (w->sums.units >= gtm_max(units, w->site->demand + 2 * gtm_max(w->sums.largest, 1)))
        return;
    units = gtm_max(units, w->site->demand + 2 * gtm_max(w->sums.largest, size));
    add_instances(w, t, POLICY_STEADY, (units - w->sums.units + size - 1) / size);
}

/* Takes away what no rule needs, the dearest first; reserved instances last, as they are paid. */
static void trim_surplus(struct work *w)
{
    for (int round = 0; round < 3; round++) {
        int buy = round == 1 ? POLICY_SPOT : POLICY_STEADY;
        for (size_t i = w->site->count; i-- > 0;) {
            size_t t = w->by_price[buy][i];
            const struct policy_offer *o = &w->site->offers[t];
            int64_t good = w->c.n[t][buy], low = round == 0 ? gtm_min(good, o->owned) : 0;
            low = gtm_max(low, good - (w->sums.units - w->need) / o->units);
            if (low >= good)
                continue;
            while (low < good) {
                int64_t middle = (low + good) / 2;
                set_count(w, t, buy, middle);
                if (meets_rules(w))
                    good = middle;
                else
                    low = middle + 1;
            }
            set_count(w, t, buy, good);
        }
    }
}

/* Tops the site up with the types that it already runs if they suffice, and else with any. */
static bool complete_site(struct work *w, int64_t units)
{
    for (int any = 0; any < 2; any++)
        for (size_t i = 0; i < w->site->count; i++) {
            size_t t = w->by_price[POLICY_STEADY][i];
            if (any || w->c.n[t][POLICY_STEADY] > 0)
                top_up(w, t, units);
        }
    return meets_rules(w);
}

static bool fill_around(struct work *w, size_t main, bool paid)
{
    const struct policy_mix_site *s = w->site;
    const struct policy_offer *m = &s->offers[main];
    int64_t units = gtm_max(w->need, s->demand + 2 * m->units);
    clear_counts(w);
    for (size_t t = 0; paid && t < s->count; t++)
        add_instances(
            w, t, POLICY_STEADY,
            gtm_min(s->offers[t].owned, (units - w->sums.units - 1) / s->offers[t].units + 3));
    for (size_t i = 0; i < s->count; i++) {
        size_t t = w->by_price[POLICY_SPOT][i];
        const struct policy_offer *o = &s->offers[t];
        if (2 * o->units <= units - s->demand &&
            unit_price(o, POLICY_SPOT) < unit_price(m, POLICY_STEADY))
            add_spot(w, t, (units - w->sums.units) / o->units, units);
    }
    top_up(w, main, units);
    return complete_site(w, units);
}

/* `shape`, times `factor`, in a site that will have `units`. */
static bool fill_like(struct work *w, const struct policy_mix_counts *shape, double factor,
                      int64_t units)
{
    const struct policy_mix_site *s = w->site;
    clear_counts(w);
    for (size_t t = 0; t < s->count; t++) {
        int64_t n = shape->n[t][POLICY_STEADY];
        add_instances(
            w, t, POLICY_STEADY,
            gtm_max(llround(fmin((double)n * factor, 1e9)), gtm_min(n, s->offers[t].owned)));
    }
    for (size_t i = 0; i < s->count; i++) {
        size_t t = w->by_price[POLICY_SPOT][i];
        add_spot(w, t, llround(fmin(shape->n[t][POLICY_SPOT] * factor, 1e9)), units);
    }
    return complete_site(w, units);
}

static void take_if_cheaper(struct work *w, int64_t *best, struct policy_mix_counts *ret)
{
    trim_surplus(w);
    int64_t money = w->sums.bought + w->sums.transfer;
    if (*best < 0 || money < *best) {
        *best = money;
        *ret = w->c;
    }
}

bool policy_mix_fill(const struct policy_mix *mix, size_t site, int64_t need,
                     const struct policy_mix_counts *shape, struct policy_mix_counts *ret)
{
    struct work w;
    struct policy_mix_sums was = {0};
    int64_t best = -1;
    init_work(&w, mix, site, need);
    memset(ret, 0, sizeof(*ret));
    if (shape)
        policy_mix_sum(mix, site, shape, &was);
    if (was.units > 0) {
        int64_t units = gtm_max(w.need, w.site->demand + 2 * was.largest);
        if (fill_like(&w, shape, (double)units / (double)was.units, units))
            take_if_cheaper(&w, &best, ret);
        return best >= 0;
    }
    for (int paid = 0; paid < 2; paid++)
        for (size_t t = 0; t < w.site->count; t++)
            if (fill_around(&w, t, paid))
                take_if_cheaper(&w, &best, ret);
    return best >= 0;
}

/* ---- all sites ---- */

struct spread {
    const struct policy_mix *mix;
    const struct policy_mix_plan *shape; /* or NULL */
    int64_t min[POLICY_MIX_SITES_MAX], max[POLICY_MIX_SITES_MAX], left[POLICY_MIX_SITES_MAX];
    double price[POLICY_MIX_SITES_MAX]; /* of one more unit */
    size_t order[POLICY_MIX_SITES_MAX];
};

static bool fill_site(const struct spread *s, size_t r, int64_t need, struct policy_mix_counts *c,
                      struct policy_mix_sums *ret)
{
    bool ok = policy_mix_fill(s->mix, r, need, s->shape ? &s->shape->at[r] : NULL, c);
    policy_mix_sum(s->mix, r, c, ret);
    return ok;
}

/* Finds the fewest and the most units (up to `enough`) that a site can run, and their price. */
static bool measure_site(struct spread *s, size_t r, int64_t enough)
{
    struct policy_mix_counts c;
    struct policy_mix_sums low, high, tried;
    if (!fill_site(s, r, 0, &c, &low))
        return false;
    if (!fill_site(s, r, enough, &c, &high)) {
        high = low;
        for (int step = 0; step < 10 && enough > high.units + 1; step++) {
            int64_t middle = (high.units + enough) / 2;
            if (fill_site(s, r, middle, &c, &tried))
                high = tried;
            else
                enough = middle;
        }
    }
    s->min[r] = low.units;
    s->max[r] = gtm_max(high.units, low.units);
    s->price[r] = (double)(high.bought + high.transfer) / (double)high.units;
    return true;
}

/* Distributes `all` units, of which a site may hold all - left. Returns the cost, or HUGE_VAL. */
static double place_units(const struct spread *s, int64_t all, int64_t *units)
{
    int64_t rest = all;
    double cost = 0;
    for (size_t r = 0; r < s->mix->count; r++)
        rest -= units[r] = s->min[r];
    for (size_t i = 0; i < s->mix->count; i++) {
        size_t r = s->order[i];
        int64_t more = gtm_max(gtm_min(rest, gtm_min(s->max[r], all - s->left[r]) - units[r]), 0);
        units[r] += more;
        rest -= more;
        cost += (double)more * s->price[r];
    }
    return rest > 0 ? HUGE_VAL : cost;
}

static void find_units(const struct spread *s, int64_t *units)
{
    int64_t low = 0, high = 0, best;
    for (size_t r = 0; r < s->mix->count; r++)
        low += s->min[r];
    for (size_t r = 0; r < s->mix->count; r++) {
        low = gtm_max(low, s->left[r] + s->min[r]);
        high = gtm_max(high, 2 * s->left[r]);
    }
    best = low;
    for (int round = 0; round < 3 && high > low; round++) {
        int64_t step = (high - low) / TOTALS + 1;
        double least = HUGE_VAL;
        for (int64_t all = low; all < high + step; all += step) {
            double cost = place_units(s, all, units);
            best = cost < least ? all : best;
            least = fmin(least, cost);
        }
        low = gtm_max(low, best - step);
        high = best + step;
    }
    place_units(s, best, units);
}

static bool is_good(const struct policy_mix *mix, const struct policy_mix_plan *plan)
{
    return (policy_mix_check(mix, plan, NULL) & ~UNCHECKED) == 0;
}

static bool make_plan(const struct policy_mix *mix, const struct policy_mix_plan *shape,
                      struct policy_mix_plan *ret)
{
    struct spread s = {.mix = mix, .shape = shape};
    struct policy_mix_sums sums;
    int64_t units[POLICY_MIX_SITES_MAX] = {0}, peak = policy_mix_max_headroom(mix);
    memset(ret, 0, sizeof(*ret));
    for (size_t r = 0; r < mix->count && mix->survive > 0; r++)
        s.left[r] = policy_mix_units_left(mix, r);
    for (size_t r = 0; r < mix->count; r++)
        if (!measure_site(&s, r, mix->sites[r].demand + peak))
            return false;
    sort_by(s.order, s.price, mix->count);
    find_units(&s, units);
    for (size_t i = mix->count; i-- > 0;) {
        size_t r = s.order[i];
        if (!fill_site(&s, r, gtm_min(policy_mix_site_need(mix, units, r), s.max[r]), &ret->at[r],
                       &sums))
            fill_site(&s, r, 0, &ret->at[r], &sums);
        units[r] = sums.units;
    }
    return is_good(mix, ret) || policy_mix_repair(mix, ret);
}

bool policy_mix_greedy(const struct policy_mix *mix, struct policy_mix_plan *ret)
{
    return make_plan(mix, NULL, ret);
}

bool policy_mix_repair(const struct policy_mix *mix, struct policy_mix_plan *plan)
{
    int64_t units[POLICY_MIX_SITES_MAX] = {0};
    double price[POLICY_MIX_SITES_MAX];
    size_t order[POLICY_MIX_SITES_MAX];
    struct work w;
    for (size_t r = 0; r < mix->count; r++) {
        init_work(&w, mix, r, 0);
        policy_mix_sum(mix, r, &plan->at[r], &w.sums);
        fill_like(&w, &plan->at[r], 1, gtm_max(w.need, w.sums.units));
        plan->at[r] = w.c;
        units[r] = w.sums.units;
        price[r] = (double)w.sums.bought / (double)gtm_max(w.sums.units, 1);
    }
    sort_by(order, price, mix->count);
    for (size_t i = 0; i < mix->count; i++) {
        size_t r = order[i];
        init_work(&w, mix, r, policy_mix_site_need(mix, units, r));
        w.c = plan->at[r];
        policy_mix_sum(mix, r, &w.c, &w.sums);
        complete_site(&w, w.need);
        if ((policy_mix_check_site(mix, r, &w.sums) & ~UNCHECKED) != 0)
            continue;
        plan->at[r] = w.c;
        units[r] = w.sums.units;
    }
    return is_good(mix, plan);
}

bool policy_mix_rescale(const struct policy_mix *mix, const struct policy_mix_plan *accepted,
                        struct policy_mix_plan *plan)
{
    struct policy_mix_plan rescaled;
    bool made = make_plan(mix, accepted, &rescaled), grown = policy_mix_repair(mix, plan);
    if (made && (!grown || (double)policy_mix_cost(mix, plan) >
                               KEEP_WITHIN * (double)policy_mix_cost(mix, &rescaled)))
        *plan = rescaled;
    return made || grown;
}
