/* SPDX-License-Identifier: Apache-2.0
 *
 * What a fleet costs, by its `prices` and its catalogue; and from these and its `mix`, the problem
 * of policies/capacity/mix.h. gtmd and `gtmctl --file` go the same way. Prices are of an hour, in
 * the fleet's currency; negative is unknown. Pure; one owner, or any number of readers.
 */
#ifndef GTM_POLICIES_CAPACITY_PRICES_H
#define GTM_POLICIES_CAPACITY_PRICES_H

#include "gtm/model/fleet.h"
#include "policies/capacity/catalog.h"
#include "policies/capacity/mix.h"

/* How long a region is taken to be lost in a year, when transfer is weighed against instances. */
#define POLICY_LOST_HOURS 8.0

struct policy_prices {
    const struct gtm_intent *intent; /* borrowed, as the next four */
    const struct gtm_fleet *fleet;
    const struct gtm_json *conf, *rules; /* `prices`, `mix`; or NULL */
    const char *currency;
    char *path;                        /* of the catalogue, or NULL */
    struct policy_catalog catalog;     /* of the fleet's regions */
    uint16_t regions[GTM_REGIONS_MAX]; /* where it runs; the sites of its mix */
    size_t regions_count;
};

/* Without the catalogue. NULL: out of memory. */
struct policy_prices *policy_prices_new(const struct gtm_intent *intent, size_t fleet);
void policy_prices_free(struct policy_prices *prices); /* NULL is fine */
/* The text of prices->path. Errors as policy_catalog_read. */
int policy_prices_take(struct policy_prices *prices, const char *text, size_t len,
                       struct gtm_error *err) GTM_MUST_CHECK;

/* Of one replica: as configured, else the smallest of the fleet's types, on demand. */
double policy_price_replica(const struct policy_prices *prices, size_t region);
/* Of one of the fleet's units, such as a request a second. per_replica: as learned; it counts only
 * for a fleet without types. */
double policy_price_unit(const struct policy_prices *prices, size_t region, double per_replica);
/* Of the transfer for one request a second that `region` serves for another. */
double policy_price_transfer(const struct policy_prices *prices, size_t region);
/* Of `count` instances of a type; those that are owned are in policy_price_owned instead. */
double policy_price_pool(const struct policy_prices *prices, size_t region, const char *type,
                         enum policy_buy buy, int64_t count);
double policy_price_owned(const struct policy_prices *prices, size_t region); /* never unknown */

/* Would policy_mix_make take it, whatever the demand? GTM_OK too for a fleet without a mix. */
int policy_prices_check(const struct policy_prices *prices, struct gtm_error *err) GTM_MUST_CHECK;
/* Has it types and a catalogue, and so a mix? */
bool policy_prices_mixed(const struct policy_prices *prices);
/* The problem, without warm room, ceilings, closed pools or `from`. Of more types than a site can
 * offer it has those that are owned, and the cheapest. demand: by site. budget_used: a month, by
 * other fleets. GTM_EINVAL with what is missing. */
int policy_mix_make(const struct policy_prices *prices, const double *demand, double budget_used,
                    struct policy_mix *ret, struct gtm_error *err) GTM_MUST_CHECK;

/* Adds `cheapest`, `ways_out` and `proposals` of an answer that was judged. mix: as in
 * policy_mix_swap_saves. */
void policy_mix_report(const struct policy_prices *prices, struct policy_mix *mix,
                       const struct policy_mix_answer *answer, bool by_solver,
                       struct gtm_json *out);

#endif
