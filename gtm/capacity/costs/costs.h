/* SPDX-License-Identifier: Apache-2.0
 *
 * What fleets (scaling targets) cost, and their cheapest mix of instance types.
 *
 * The leader gives the price catalogue and the demand to the program gtm-solve, checks its answer,
 * and stores the accepted plan under capacity/mix/<fleet>. gtm/capacity/fleets orders it. If the
 * solver fails, the last accepted plan stays; without one, a greedy plan is used. The leader solves
 * every hour, when prices, constraints or limits change, and at most once a minute when a demand
 * has changed by 10 %. A measured replica size below `types` scales all types of its region.
 *
 * Nobody waits for this module: it answers from memory. Call everything on the control thread.
 * `fleet` and `region` must be valid indexes into the active configuration.
 */
#ifndef GTM_CAPACITY_COSTS_COSTS_H
#define GTM_CAPACITY_COSTS_COSTS_H

#include "gtm/capacity/costs/receipts.h"
#include "gtm/capacity/fleets/fleets.h"
#include "gtm/coord/module.h"
#include "policies/capacity/prices.h"

struct gtm_costs;
struct gtm_intent_sync;

/* What the module uses. It is borrowed, and must outlive the module. */
struct gtm_costs_opts {
    struct gtm_fleets *fleets;
    struct gtm_intent_sync *const *sync; /* points to NULL on a standalone node */
};
/* Returns NULL when memory runs out. The module's hook `stop` frees the result. */
struct gtm_costs *gtm_costs_new(const struct gtm_host *host, const struct gtm_costs_opts *opts);
extern const struct gtm_module gtm_costs_module;

/* A fleet's prices in one region, for an hour, in `currency`. A negative price is unknown. */
struct gtm_price {
    double replica;       /* with a mix, the mean of its instances */
    double unit;          /* one request a second, on a full replica */
    double transfer;      /* one request a second that this region serves for another */
    const char *currency; /* borrowed until control returns to the loop */
    int64_t mixed;        /* the instances of the active mix; 0 = there is none */
    bool mixable;         /* the fleet has types and a catalogue */
};
/* Returns the prices. All are unknown if the fleet has no `prices`, or if costs is NULL. */
struct gtm_price gtm_costs_price(struct gtm_costs *costs, size_t fleet, size_t region);

/* Returns a new FleetCost of deploy/openapi.yaml, which the caller frees. It has the member `mix`
 * only if with_mix. costs must not be NULL. */
struct gtm_json *gtm_costs_json(struct gtm_costs *costs, size_t fleet, bool with_mix);

#endif
