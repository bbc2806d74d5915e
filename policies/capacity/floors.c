/* SPDX-License-Identifier: Apache-2.0
 *
 * The minimum replica counts of one service, from its load and the loss of each region. See
 * minimums.h.
 */
#include "policies/capacity/floors.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"

#include <math.h>

#define PRICE_STEPS 1000000.0
#define ROUNDS_MAX  64 /* of adding replicas for one loss */

struct work {
    struct policy_service trial; /* it uses `sites`, with the capacities of the counts on trial */
    const struct policy_floor_given *given;
    struct policy_floor *floors;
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

static int64_t within(int64_t replicas, int64_t ceiling)
{
    int64_t most = ceiling >= 0 && ceiling < POLICY_REPLICAS_MAX ? ceiling : POLICY_REPLICAS_MAX;
    return replicas < most ? replicas : most;
}

static bool has_floor(const struct work *w, size_t i)
{
    return w->given[i].fleet && w->sites[i].serves;
}

static int64_t most_of(const struct work *w, size_t i)
{
    return within(POLICY_REPLICAS_MAX, w->capped ? w->given[i].ceiling : POLICY_FLOOR_ANY);
}

static double price_of(const struct work *w, size_t i)
{
    return w->priced ? w->given[i].price : 1;
}

static int64_t least_of(const struct work *w, size_t i)
{
    return gtm_max(gtm_max(w->floors[i].spare, w->floors[i].buffer), w->given[i].least);
}

static void set_replicas(struct work *w, size_t i, int64_t replicas)
{
    w->replicas[i] = replicas;
    for (int room = 0; room < POLICY_ROOMS; room++)
        w->sites[i].capacity[room] = replicas >= 0 && w->given[i].per_replica > 0
                                         ? (double)replicas * w->given[i].per_replica
                                         : -1;
}

static struct work *work_new(const struct policy_service *service,
                             const struct policy_floor_given *given)
{
    struct work *w = gtm_calloc(1, sizeof(*w) + service->sites_count * sizeof(w->sites[0]));
    if (!w)
        return NULL;
    w->trial = *service;
    w->trial.sites = w->sites;
    w->given = given;
    w->priced = true;
    for (size_t i = 0; i < service->sites_count; i++) {
        w->sites[i] = service->sites[i];
        w->losable[w->sites[i].region] |= w->sites[i].serves;
        if (has_floor(w, i) && !(given[i].price > 0 && isfinite(given[i].price)))
            w->priced = false;
    }
    return w;
}

/* --- the load, and what is kept above it --- */

static void find_loads(struct work *w)
{
    bool calm = true;
    for (size_t i = 0; i < w->trial.sites_count; i++)
        calm &= w->sites[i].serves && !w->sites[i].least_shed;
    if (!calm) {
        policy_survive(&w->trial, POLICY_NO_LOSS, POLICY_HOT, &w->loss);
        if (w->loss.fit == POLICY_FIT_UNKNOWN)
            policy_flow(&w->trial, POLICY_NO_LOSS, NULL, -1, w->loss.load);
    }
    for (size_t i = 0; i < w->trial.sites_count; i++)
        if (calm || !(w->sites[i].demand >= 0) || w->sites[i].demand > w->loss.load[i])
            w->loss.load[i] = w->sites[i].demand;
}

/* Sets the minimums for the present load. Returns whether all fleets' loads and sizes are known. */
static bool own_floors(struct work *w, const struct gtm_capacity_conf *conf)
{
    bool known = true;
    find_loads(w);
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        struct policy_floor *floor = &w->floors[i];
        *floor = (struct policy_floor){-1, -1, -1, -1, -1, -1, -1, -1, -1};
        if (!has_floor(w, i))
            continue;
        floor->load = policy_replicas_for(w->loss.load[i], w->given[i].per_replica);
        known &= floor->load >= 0;
        if (floor->load >= 0) {
            floor->spare = within(floor->load + POLICY_FLOOR_SPARE, POLICY_FLOOR_ANY);
            floor->buffer =
                policy_replicas_for(w->loss.load[i] * (1 + conf->buffer), w->given[i].per_replica);
        }
        floor->needed = floor->load >= 0 || w->given[i].least > 0 ? least_of(w, i) : -1;
        floor->total = within(floor->needed, w->given[i].ceiling);
    }
    return known;
}

/* --- survive --- */

/* Different sizes count as the greatest: cover_losses adds what lacks, but removes no surplus. */
static void solve(struct work *w)
{
    double size = 0, dearest = 0, demand = 0, fixed = 0, fixed_in[GTM_REGIONS_MAX] = {0};
    size_t count = 0;
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        const struct policy_site *site = &w->sites[i];
        demand += fmax(site->demand, 0);
        if (has_floor(w, i)) {
            size = fmax(size, w->given[i].per_replica);
            dearest = fmax(dearest, price_of(w, i) / w->given[i].per_replica);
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
        if (!has_floor(w, i))
            continue;
        double price = w->priced ? price_of(w, i) / w->given[i].per_replica / dearest : 1;
        w->exact[count++] =
            (struct policy_exact_site){.region = w->sites[i].region,
                                       .least = within(least_of(w, i), most_of(w, i)),
                                       .most = most_of(w, i),
                                       .price = (int64_t)fmax(round(price * PRICE_STEPS), 1)};
    }
    policy_floors_exact(w->exact, count, w->left); /* cover_losses notices a failure */
    for (size_t i = 0, at = 0; i < w->trial.sites_count; i++)
        if (has_floor(w, i))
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
        if (!has_floor(w, i) || over <= 0 || w->replicas[i] >= most_of(w, i))
            continue;
        double size = w->given[i].per_replica, help = fmin(over, size) / price_of(w, i);
        int64_t whole = (int64_t)fmin(over / size, POLICY_REPLICAS_MAX);
        set_replicas(w, i, within(w->replicas[i] + whole, most_of(w, i)));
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
        int64_t part = policy_replicas_for(w->loss.load[i], w->given[i].per_replica);
        if (has_floor(w, i) && w->sites[i].region != lost && part > w->floors[i].survive) {
            w->floors[i].survive = part;
            w->floors[i].for_loss = lost;
        }
    }
}

/* More capacity never breaks a loss that fitted, so one pass is enough. */
static enum policy_fit mend(struct work *w)
{
    enum policy_fit fit = POLICY_FITS;
    for (int lost = 0; lost < GTM_REGIONS_MAX; lost++) {
        if (!w->losable[lost])
            continue;
        unsigned round = 0;
        do
            policy_survive(&w->trial, lost, POLICY_WARM, &w->loss);
        while (w->loss.fit == POLICY_SHORT && round++ < ROUNDS_MAX && add_replicas(w));
        if (w->loss.fit != POLICY_FITS && fit != POLICY_SHORT)
            fit = w->loss.fit;
        if (w->capped && w->loss.fit != POLICY_FIT_UNKNOWN)
            note_loss(w, lost);
    }
    return fit;
}

static enum policy_fit survive(struct work *w, double margin)
{
    /* Keeping a margin free is the same as carrying that much more demand. */
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        w->sites[i].demand /= 1 - margin;
        w->sites[i].margin = 0;
    }
    w->capped = true;
    solve(w);
    enum policy_fit fit = mend(w);
    for (size_t i = 0; i < w->trial.sites_count; i++) {
        struct policy_floor *floor = &w->floors[i];
        if (!has_floor(w, i))
            continue;
        if (w->replicas[i] > floor->total || floor->survive > w->replicas[i])
            floor->survive = w->replicas[i];
        floor->total = w->replicas[i];
        floor->needed = gtm_max(floor->needed, floor->total);
    }
    if (fit != POLICY_SHORT)
        return fit;
    /* Find the maximums that are in the way: those that a solution without any would exceed. */
    w->capped = false;
    solve(w);
    mend(w);
    for (size_t i = 0; i < w->trial.sites_count; i++)
        if (has_floor(w, i) && w->given[i].ceiling >= 0 && w->replicas[i] > w->given[i].ceiling)
            w->floors[i].needed = gtm_max(w->floors[i].needed, w->replicas[i]);
    return fit;
}

static void split_hot(struct policy_floor *floor, const struct policy_floor_given *given,
                      double hot_share)
{
    int64_t hot = floor->total;
    if (floor->load >= 0 && floor->total > floor->load)
        hot =
            floor->load + policy_replicas_for((double)(floor->total - floor->load) * hot_share, 1);
    hot = within(gtm_max(hot, gtm_max(floor->spare, given->least)), floor->total);
    floor->warm = floor->total - hot;
    floor->hot = floor->total - within(floor->warm, given->warm);
}

static void check_floor(const struct policy_floor *floor, const struct policy_floor_given *given)
{
    int64_t most = within(POLICY_REPLICAS_MAX, given->ceiling);
    /* An autoscaler refuses such a minimum. `needed` says what is missing instead. */
    gtm_invariant(floor->total <= most, "a minimum is never above the maximum");
    gtm_invariant(floor->needed >= floor->total, "what is needed includes the minimum");
    /* Warm replicas do not serve yet, so they cannot stand in for these. */
    gtm_invariant(floor->hot >= within(gtm_max(floor->spare, given->least), most),
                  "the present load and an operator's minimum are met by running replicas");
    /* Warm capacity that the provider lacks must be made up for by running replicas. */
    gtm_invariant(floor->hot <= floor->total && floor->hot + floor->warm >= floor->total,
                  "running and warm replicas together make the minimum");
}

int policy_floors(const struct policy_service *service, const struct gtm_capacity_conf *conf,
                  const struct policy_floor_given *given, struct policy_floor *ret,
                  enum policy_fit *ret_fit)
{
    struct work *w = work_new(service, given);
    if (!w)
        return GTM_ENOMEM;
    w->floors = ret;
    *ret_fit = !own_floors(w, conf)                      ? POLICY_FIT_UNKNOWN
               : conf->survive == GTM_SURVIVE_ANY_REGION ? survive(w, conf->margin)
                                                         : POLICY_FITS;
    for (size_t i = 0; i < service->sites_count; i++)
        if (ret[i].total >= 0) {
            split_hot(&ret[i], &given[i], conf->hot_share);
            check_floor(&ret[i], &given[i]);
        }
    gtm_free(w);
    return GTM_OK;
}

int policy_floors_after(const struct policy_service *service,
                        const struct policy_floor_given *given, const struct policy_floor *floors,
                        int lost, int64_t *ret)
{
    struct work *w = work_new(service, given);
    if (!w)
        return GTM_ENOMEM;
    for (size_t i = 0; i < service->sites_count; i++)
        if (has_floor(w, i))
            set_replicas(w, i, floors[i].total);
    policy_survive(&w->trial, lost, POLICY_WARM, &w->loss);
    for (size_t i = 0; i < service->sites_count; i++) {
        int64_t load = w->loss.fit == POLICY_FIT_UNKNOWN
                           ? -1
                           : policy_replicas_for(w->loss.load[i], given[i].per_replica);
        ret[i] = -1;
        if (has_floor(w, i) && w->sites[i].region != lost)
            ret[i] = gtm_max(floors[i].total,
                             load < 0 ? -1 : within(load + POLICY_FLOOR_SPARE, given[i].ceiling));
    }
    gtm_free(w);
    return GTM_OK;
}
