/* SPDX-License-Identifier: Apache-2.0
 *
 * What fleets cost, and their cheapest mix of instances.
 *
 *   catalogue, demand ► the leader ► gtm-solve ► our check ► capacity/mix/<fleet> ►
 * gtm/capacity/fleets else the last accepted plan, else the greedy one
 *
 * Nobody waits for this module: all that it is asked is answered from memory. Fleets and regions
 * are indexes into the intent in force. The control thread.
 */
#ifndef GTM_CAPACITY_COSTS_COSTS_H
#define GTM_CAPACITY_COSTS_COSTS_H

#include "gtm/capacity/costs/receipts.h"
#include "gtm/capacity/fleets/fleets.h"
#include "gtm/coord/module.h"
#include "policies/capacity/prices.h"

struct gtm_costs;
struct gtm_intent_sync;

/* Everything is borrowed. */
struct gtm_costs_opts {
    struct gtm_fleets *fleets;
    struct gtm_intent_sync *const *sync; /* points to NULL on a standalone node */
};
/* Returns NULL when memory runs out. */
struct gtm_costs *gtm_costs_new(const struct gtm_host *host, const struct gtm_costs_opts *opts);
extern const struct gtm_module gtm_costs_module;

/* Of an hour, in `currency`. Negative = unknown. */
struct gtm_price {
    double replica;       /* with a mix, the mean of its instances */
    double unit;          /* one request a second, on a full replica */
    double transfer;      /* one request a second that this region serves for another */
    const char *currency; /* borrowed until control returns to the loop */
    int64_t mixed;        /* the instances of that mix; 0 = none is in force */
    bool mixable;         /* the fleet has types and a catalogue */
};
/* costs NULL is fine. */
struct gtm_price gtm_costs_price(struct gtm_costs *costs, size_t fleet, size_t region);

/* FleetCost of openapi.yaml, with `mix` or without; new. */
struct gtm_json *gtm_costs_json(struct gtm_costs *costs, size_t fleet, bool with_mix);

#endif
