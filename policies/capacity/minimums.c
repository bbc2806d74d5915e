/* SPDX-License-Identifier: Apache-2.0
 *
 * The minimum replica counts of one service, from its load and the loss of each region. See
 * minimums.h.
 */
#include "policies/capacity/minimums.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"

#include <math.h>

#define PRICE_STEPS 1000000.0
#define ROUNDS_MAX  64 /* of adding replicas for one loss */

struct work {
    struct policy_service trial; /* it uses `sites`, with the capacities of the counts on trial */
    const struct policy_minimum_input *input;
    struct policy_minimum *minimums;
    bool priced, capped;
    struct policy_loss loss;
    bool losable[GTM_REGIONS_MAX];
    int64_t left[GTM_REGIONS_MAX];
    struct policy_exact_site exact[POLICY_SITES_MAX];
    int64_t replicas[POLICY_SITES_MAX];
    struct policy_site sites[];
};

int64_t policy_replicas_for(double demand, double per_replica)
{
    if (!(demand >= 0) || !(per_replica > 0))
        return -1;
    double replicas = ceil(demand / per_replica - 1e-9); /* 0.3 * 10 is not 3 */
    return replicas < POLICY_REPLICAS_MAX ? (int64_t)replicas : POLICY_REPLICAS_MAX;
}

static int64_t clamp_to(int64_t replicas, int64_t maximum)
{
    int64_t most = maximum >= 0 && maximum < POLICY_REPLICAS_MAX ? maximum : POLICY_REPLICAS_MAX;
    return replicas < most ? replicas : most;
}

static bool is_scaled(const struct work *w, size_t i)
{
    return w->input[i].fleet && w->sites[i].serves;
}

static int64_t max_replicas(const struct work *w, size_t i)
{
    return clamp_to(POLICY_REPLICAS_MAX, w->capped ? w->input[i].maximum : POLICY_NO_LIMIT);
}

static double replica_price(const struct work *w, size_t i)
{
    return w->priced ? w->input[i].price : 1;
}

static int64_t min_replicas(const struct work *w, size_t i)
{
    return gtm_max(gtm_max(w->minimums[i].spare, w->minimums[i].buffer), w->input[i].requested);
}

static void set_replicas(struct work *w, size_t i, int64_t replicas)
{
    w->replicas[i] = replicas;
    for (int tier = 0; tier < POLICY_TIERS; tier++)
        w->sites[i].capacity[tier] = replicas >= 0 && w->input[i].per_replica > 0
                                         ? (double)replicas * w->input[i].per_replica
                                         : -1;
}

static struct work *work_new(const struct policy_service *service,
                             const struct policy_minimum_input *input)
{
    struct work *w = gtm_calloc(1, sizeof(*w) + service->sites_count * sizeof(w->sites[0]));
    if (!w)
        return NULL;
    w->trial = *service;
    w->trial.sites = w->sites;
    w->input = input;
    w->priced = true;
    for (size_t i = 0; i < service->sites_count; i++) {
        w->sites[i] = service->sites[i];
        w->losable[w->sites[i].region] |= w->sites[i].serves;
        if (is_scaled(w, i) && !(input[i].price > 0 && isfinite(input[i].price)))
            w->priced = false;
    }
    return w;
}

/* --- the load, and what is kept above it --- */

static void find_loads(struct work *w)
{
    bool normal = true;
    for (size_t i = 0; i < w->trial.sites_count; i++)
        normal &= w->sites[i].serves && !w->sites[i].min_overflow;
    if (!normal) {
        policy_evaluate_loss(&w->trial, POLICY_NO_LOSS, POLICY_HOT, &w->loss);
        if (w->loss.fit == POLICY_FIT_UNKNOWN)
            policy_route_demand(&w->trial, POLICY_NO_LOSS, NULL, -1, w->loss.load);
    }
    for (size_t i = 0; i < w->trial.sites_count; i++)
        if (normal || !(w->sites[i].demand >= 0) || w->sites[i].demand > w->loss.load[i])
            w->loss.load[i] = w->sites[i].demand;
}

/* Sets the minimums for the present load. Returns whether all fleets' loads and sizes are known. */
static bool set_load_minimums(struct work *w, const struct gtm_capacity_conf *conf)
{
    bool known = true;
    find_loads(w);
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        struct policy_minimum *minimum = &w->minimums[i];
        *minimum = (struct policy_minimum){-1, -1, -1, -1, -1, -1, -1, -1, -1};
        if (!is_scaled(w, i))
            continue;
        minimum->load = policy_replicas_for(w->loss.load[i], w->input[i].per_replica);
        known &= minimum->load >= 0;
        if (minimum->load >= 0) {
            minimum->spare = clamp_to(minimum->load + POLICY_SPARE_REPLICAS, POLICY_NO_LIMIT);
            minimum->buffer =
                policy_replicas_for(w->loss.load[i] * (1 + conf->buffer), w->input[i].per_replica);
        }
        minimum->needed = minimum->load >= 0 || w->input[i].requested > 0 ? min_replicas(w, i) : -1;
        minimum->total = clamp_to(minimum->needed, w->input[i].maximum);
    }
    return known;
}

/* --- survive --- */

/* Different sizes count as the greatest: cover_losses adds what lacks, but removes no surplus. */
static void solve_exact(struct work *w)
{
    double size = 0, dearest = 0, demand = 0, fixed = 0, fixed_in[GTM_REGIONS_MAX] = {0};
    size_t count = 0;
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        const struct policy_site *site = &w->sites[i];
        demand += fmax(site->demand, 0);
        if (is_scaled(w, i)) {
            size = fmax(size, w->input[i].per_replica);
            dearest = fmax(dearest, replica_price(w, i) / w->input[i].per_replica);
        } else if (site->serves && site->capacity[POLICY_WARM] > 0) {
            fixed += site->capacity[POLICY_WARM];
            fixed_in[site->region] += site->capacity[POLICY_WARM];
        }
    }
    for (size_t r = 0; r < GTM_REGIONS_MAX; r++) {
        double left = w->losable[r] && size > 0 ? (demand - fixed + fixed_in[r]) / size : 0;
        w->left[r] = left > 0 ? (int64_t)ceil(fmin(left, 1e12) - 1e-9) : 0;
    }
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        if (!is_scaled(w, i))
            continue;
        double price = w->priced ? replica_price(w, i) / w->input[i].per_replica / dearest : 1;
        w->exact[count++] =
            (struct policy_exact_site){.region = w->sites[i].region,
                                       .min = clamp_to(min_replicas(w, i), max_replicas(w, i)),
                                       .max = max_replicas(w, i),
                                       .price = (int64_t)fmax(round(price * PRICE_STEPS), 1)};
    }
    policy_minimums_exact(w->exact, count, w->left); /* cover_losses notices a failure */
    for (size_t i = 0, at = 0; i < w->trial.sites_count; i++)
        if (is_scaled(w, i))
            set_replicas(w, i, w->exact[at++].replicas);
}

/* Whole replicas that are missing are added where they are missing; else the one that helps most
 * for its price. False: none helps. */
static bool add_replicas(struct work *w)
{
    size_t best = 0;
    double best_help = 0;
    bool added = false;
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        double over = w->loss.load[i] - w->sites[i].capacity[POLICY_WARM];
        if (!is_scaled(w, i) || over <= 0 || w->replicas[i] >= max_replicas(w, i))
            continue;
        double size = w->input[i].per_replica, help = fmin(over, size) / replica_price(w, i);
        int64_t whole = (int64_t)fmin(over / size, POLICY_REPLICAS_MAX);
        set_replicas(w, i, clamp_to(w->replicas[i] + whole, max_replicas(w, i)));
        added |= whole > 0;
        if (help > best_help) {
            best = i;
            best_help = help;
        }
    }
    if (!added && best_help > 0)
        set_replicas(w, best, w->replicas[best] + 1);
    return best_help > 0;
}

static void note_loss(struct work *w, int lost)
{
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        int64_t part = policy_replicas_for(w->loss.load[i], w->input[i].per_replica);
        if (is_scaled(w, i) && w->sites[i].region != lost && part > w->minimums[i].survive) {
            w->minimums[i].survive = part;
            w->minimums[i].for_loss = lost;
        }
    }
}

/* More capacity never breaks a loss that fitted, so one pass is enough. */
static enum policy_fit cover_losses(struct work *w)
{
    enum policy_fit fit = POLICY_FITS;
    for (int lost = 0; lost < GTM_REGIONS_MAX; lost++) {
        if (!w->losable[lost])
            continue;
        unsigned round = 0;
        do
            policy_evaluate_loss(&w->trial, lost, POLICY_WARM, &w->loss);
        while (w->loss.fit == POLICY_SHORT && round++ < ROUNDS_MAX && add_replicas(w));
        if (w->loss.fit != POLICY_FITS && fit != POLICY_SHORT)
            fit = w->loss.fit;
        if (w->capped && w->loss.fit != POLICY_FIT_UNKNOWN)
            note_loss(w, lost);
    }
    return fit;
}

static enum policy_fit set_loss_minimums(struct work *w, double margin)
{
    /* Keeping a margin free is the same as carrying that much more demand. */
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        w->sites[i].demand /= 1 - margin;
        w->sites[i].margin = 0;
    }
    w->capped = true;
    solve_exact(w);
    enum policy_fit fit = cover_losses(w);
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        struct policy_minimum *minimum = &w->minimums[i];
        if (!is_scaled(w, i))
            continue;
        if (w->replicas[i] > minimum->total || minimum->survive > w->replicas[i])
            minimum->survive = w->replicas[i];
        minimum->total = w->replicas[i];
        minimum->needed = gtm_max(minimum->needed, minimum->total);
    }
    if (fit != POLICY_SHORT)
        return fit;
    /* Find the maximums that are in the way: those that a solution without any would exceed. */
    w->capped = false;
    solve_exact(w);
    cover_losses(w);
    for (size_t i = 0; i < w->trial.sites_count; i++)
        if (is_scaled(w, i) && w->input[i].maximum >= 0 && w->replicas[i] > w->input[i].maximum)
            w->minimums[i].needed = gtm_max(w->minimums[i].needed, w->replicas[i]);
    return fit;
}

static void divide_hot_warm(struct policy_minimum *minimum,
                            const struct policy_minimum_input *input, double hot_share)
{
    int64_t hot = minimum->total;
    if (minimum->load >= 0 && minimum->total > minimum->load)
        hot = minimum->load +
              policy_replicas_for((double)(minimum->total - minimum->load) * hot_share, 1);
    hot = clamp_to(gtm_max(hot, gtm_max(minimum->spare, input->requested)), minimum->total);
    minimum->warm = minimum->total - hot;
    minimum->hot = minimum->total - clamp_to(minimum->warm, input->warm);
}

static void assert_minimum(const struct policy_minimum *minimum,
                           const struct policy_minimum_input *input)
{
    int64_t most = clamp_to(POLICY_REPLICAS_MAX, input->maximum);
    /* An autoscaler refuses such a minimum. `needed` says what is missing instead. */
    gtm_invariant(minimum->total <= most, "a minimum is never above the maximum");
    gtm_invariant(minimum->needed >= minimum->total, "what is needed includes the minimum");
    /* Warm replicas do not serve yet, so they cannot stand in for these. */
    gtm_invariant(minimum->hot >= clamp_to(gtm_max(minimum->spare, input->requested), most),
                  "the present load and an operator's minimum are met by running replicas");
    /* Warm capacity that the provider lacks must be made up for by running replicas. */
    gtm_invariant(minimum->hot <= minimum->total && minimum->hot + minimum->warm >= minimum->total,
                  "running and warm replicas together make the minimum");
}

int policy_find_minimums(const struct policy_service *service, const struct gtm_capacity_conf *conf,
                         const struct policy_minimum_input *input, struct policy_minimum *ret,
                         enum policy_fit *ret_fit)
{
    struct work *w = work_new(service, input);
    if (!w)
        return GTM_ENOMEM;
    w->minimums = ret;
    *ret_fit = !set_load_minimums(w, conf)               ? POLICY_FIT_UNKNOWN
               : conf->survive == GTM_SURVIVE_ANY_REGION ? set_loss_minimums(w, conf->margin)
                                                         : POLICY_FITS;
    for (size_t i = 0; i < service->sites_count; i++)
        if (ret[i].total >= 0) {
            divide_hot_warm(&ret[i], &input[i], conf->hot_share);
            assert_minimum(&ret[i], &input[i]);
        }
    gtm_free(w);
    return GTM_OK;
}

int policy_minimums_after(const struct policy_service *service,
                          const struct policy_minimum_input *input,
                          const struct policy_minimum *minimums, int lost, int64_t *ret)
{
    struct work *w = work_new(service, input);
    if (!w)
        return GTM_ENOMEM;
    for (size_t i = 0; i < service->sites_count; i++)
        if (is_scaled(w, i))
            set_replicas(w, i, minimums[i].total);
    policy_evaluate_loss(&w->trial, lost, POLICY_WARM, &w->loss);
    for (size_t i = 0; i < service->sites_count; i++) {
        int64_t load = w->loss.fit == POLICY_FIT_UNKNOWN
                           ? -1
                           : policy_replicas_for(w->loss.load[i], input[i].per_replica);
        ret[i] = -1;
        if (is_scaled(w, i) && w->sites[i].region != lost)
            ret[i] =
                gtm_max(minimums[i].total,
                        load < 0 ? -1 : clamp_to(load + POLICY_SPARE_REPLICAS, input[i].maximum));
    }
    gtm_free(w);
    return GTM_OK;
}
