/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes what a fleet (a scaling target) costs, from its `prices` and its catalogue, and builds
 * the problem of mix.h from these and its `mix`. gtmd and `gtmctl --file` both use it, so they
 * agree. Prices are hourly, in the fleet's currency; negative means unknown. A `region` is an index
 * into the configuration. Pure. An object has one writer, or any number of readers.
 */
#ifndef GTM_POLICIES_CAPACITY_PRICES_H
#define GTM_POLICIES_CAPACITY_PRICES_H

#include "gtm/model/fleet.h"
#include "policies/capacity/catalog.h"
#include "policies/capacity/mix.h"

/* How long a region is taken to be lost in a year, when transfer is weighed against instances. */
#define POLICY_LOST_HOURS 8.0

/* The prices of one fleet. */
struct policy_prices {
    const struct gtm_intent *intent; /* borrowed, as are the next four */
    const struct gtm_fleet *fleet;
    const struct gtm_json *conf, *rules; /* its sections `prices` and `mix`; each may be NULL */
    const char *currency;
    char *path;                        /* of the catalogue, or NULL */
    struct policy_catalog catalog;     /* of the fleet's regions */
    uint16_t regions[GTM_REGIONS_MAX]; /* where it runs; the sites of its mix */
    size_t regions_count;
};

/* Returns the prices of intent->fleets[fleet], with an empty catalogue; NULL if memory runs out.
 * `intent` must outlive them. */
struct policy_prices *policy_prices_new(const struct gtm_intent *intent, size_t fleet);
void policy_prices_free(struct policy_prices *prices); /* NULL is fine */
/* Replaces the catalogue with `text`, the content of the file prices->path. Fails as
 * policy_catalog_read does. */
int policy_prices_read_catalog(struct policy_prices *prices, const char *text, size_t len,
                               struct gtm_error *err) GTM_MUST_CHECK;

/* Returns the size of a type beside the fleet's others: its `units`, or else its vCPUs. It is
 * negative if neither the configuration nor the catalogue has these, but 1 for an only type. */
double policy_type_size(const struct policy_prices *prices, size_t region,
                        const struct gtm_fleet_type *type);
/* Returns the price of one replica: as configured, or else that of the fleet's smallest type on
 * demand. */
double policy_price_replica(const struct policy_prices *prices, size_t region);
/* Returns the price of one unit of capacity, such as a request a second. per_replica is the learned
 * capacity of a replica, and is used only if the types state no `units`. */
double policy_price_unit(const struct policy_prices *prices, size_t region, double per_replica);
/* Returns the price of the transfer for one request a second that `region` serves for another. */
double policy_price_transfer(const struct policy_prices *prices, size_t region);
/* Returns the price of `count` instances of a type, without those that are reserved (`owned`). */
double policy_price_pool(const struct policy_prices *prices, size_t region, const char *type,
                         enum policy_buy buy, int64_t count);
/* Returns the price of all reserved instances in the region. Unknown prices count as 0. */
double policy_price_owned(const struct policy_prices *prices, size_t region);

/* Checks that policy_mix_make would accept the fleet at a valid demand; read the catalogue first. A
 * fleet without a mix fails only if it has a catalogue and neither types nor a price of
 * replicas. */
int policy_prices_check(const struct policy_prices *prices, struct gtm_error *err) GTM_MUST_CHECK;
/* Returns whether the fleet has types and names a catalogue, and so has a mix. */
bool policy_prices_have_mix(const struct policy_prices *prices);
/* Builds the problem, without warm capacity, maximums, exhausted pools or `from`. If a site has
 * more types than it can offer, the reserved and the cheapest ones are kept. `demand` is parallel
 * to prices->regions. So is per_vcpu, the learned capacity of a vCPU, which only types without
 * `units` need; it may be NULL. budget_used is what other fleets cost a month. Fails with
 * GTM_EINVAL and what is missing, or with GTM_ENOMEM. */
int policy_mix_make(const struct policy_prices *prices, const double *demand,
                    const double *per_vcpu, double budget_used, struct policy_mix *ret,
                    struct gtm_error *err) GTM_MUST_CHECK;

/* Adds `cheapest`, `impossible`, `ways_out` and `proposals` to the object `out`. `answer` and
 * by_solver come from policy_mix_verify_answer. It changes `mix` and restores it. */
void policy_mix_report(const struct policy_prices *prices, struct policy_mix *mix,
                       const struct policy_mix_answer *answer, bool by_solver,
                       struct gtm_json *out);

#endif
