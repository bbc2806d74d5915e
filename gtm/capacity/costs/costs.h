/* SPDX-License-Identifier: Apache-2.0
 *
 * What fleets cost, and their cheapest mix of instances.
 *
 *   catalogue, demand ► the leader ► gtm-solve ► our check ► capacity/mix/<fleet> ►
 * gtm/capacity/fleets else the last accepted plan, else the greedy one
 *
 * Nobody waits for this room: all that it is asked is answered from memory. Fleets and regions are
 * indexes into the intent in force. The control thread.
 */
#ifndef GTM_CAPACITY_COSTS_COSTS_H
#define GTM_CAPACITY_COSTS_COSTS_H

#include "gtm/capacity/costs/receipts.h"
#include "gtm/capacity/fleets/fleets.h"
#include "policies/capacity/prices.h"

struct gtm_costs;
struct gtm_intent_sync;

struct gtm_costs_opts {
    struct gtm_loop *loop; /* borrowed, as all here */
    const struct gtm_clock *clock;
    const struct gtm_in_force *now;
    struct gtm_store *store;
    struct gtm_fleets *fleets;
    struct gtm_lead lead;
    struct gtm_intent_sync *const *sync; /* where it is, or will be; there NULL: standalone */
};
struct gtm_costs *gtm_costs_new(const struct gtm_costs_opts *opts); /* NULL: no memory */
void gtm_costs_free(struct gtm_costs *costs);      /* before gtm_fleets; NULL is fine */
void gtm_costs_installed(struct gtm_costs *costs); /* an intent came into force; NULL is fine */
void gtm_costs_second(struct gtm_costs *costs);    /* every second while the node serves */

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
void gtm_costs_problems(struct gtm_costs *costs, struct gtm_problem_list *list); /* NULL is fine */
void gtm_costs_metrics(struct gtm_costs *costs, struct gtm_metrics *m);          /* the same */

#endif
