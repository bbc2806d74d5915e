/* SPDX-License-Identifier: Apache-2.0
 *
 * Pools, endpoints, regions and orders as JSON. Reads facts only, so any thread may call with a
 * clone of its own.
 */
#ifndef GTM_API_OBJECTS_H
#define GTM_API_OBJECTS_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"
#include "gtm/traffic/state/state.h"

#include <stddef.h>

/* Longer lists are built on a helper thread. */
#define GTM_API_INLINE_ENDPOINTS 300

/* These add a member, which is null if the duration is negative or the value (taken) is NULL. A
 * duration is written in seconds. */
void gtm_api_add_seconds(struct gtm_json *object, const char *key, int64_t ms);
void gtm_api_add_known(struct gtm_json *object, const char *key, struct gtm_json *value);
/* Adds a list of texts such as "192.0.2.0/24". */
void gtm_api_add_networks(struct gtm_json *object, const char *key,
                          const struct gtm_network *networks, size_t count);

/* "ipv4", "ipv6". */
const char *gtm_family_word(enum gtm_family family);
/* Text of an endpoint's address of the family; out has room for INET6_ADDRSTRLEN. */
const char *gtm_endpoint_address(const struct gtm_endpoint *endpoint, enum gtm_family family,
                                 char *out, size_t out_bytes);

/* A long list, whole (limit 0) or a page of it: ?limit=N&after=NEXT. */
struct gtm_api_page {
    uint64_t after, limit;
};
/* False: 400 was answered. */
struct gtm_api_req;
bool gtm_api_page(struct gtm_api_req *req, struct gtm_api_page *ret);
/* The answer in the making, printed item by item; with a limit it has "next": where the page behind
 * it begins, or null. */
struct gtm_api_items {
    struct gtm_buf out;
    struct gtm_api_page page;
    uint64_t at, taken;
    bool full;
};
void gtm_api_items_begin(struct gtm_api_items *items, const char *kind, uint64_t revision,
                         const struct gtm_api_page *page);
/* Once for each item, in order: is it part of the page? Then gtm_api_items_add follows. */
bool gtm_api_items_want(struct gtm_api_items *items);
void gtm_api_items_add(struct gtm_api_items *items, struct gtm_json *item); /* takes it */
char *gtm_api_items_end(struct gtm_api_items *items); /* the text, new; NULL: out of memory */

/* NULL = no order. */
struct gtm_json *gtm_api_order(const struct gtm_order *override);
/* The local verdicts on an address, as "out_of_reach". states NULL: none. */
void gtm_api_add_unreached(struct gtm_json *one, const struct gtm_states *states, size_t pool,
                           size_t endpoint, enum gtm_family family);
struct gtm_json *gtm_api_endpoint(const struct gtm_facts *facts, size_t pool, size_t endpoint);
struct gtm_json *gtm_api_endpoints(const struct gtm_facts *facts, size_t pool);
struct gtm_json *gtm_api_pool(const struct gtm_facts *facts, size_t pool, bool with_endpoints);
/* picture: of the same intent (gtm_users_now), or NULL. The second: all, in one walk. */
struct gtm_picture;
struct gtm_json *gtm_api_region(const struct gtm_facts *facts, const struct gtm_picture *picture,
                                size_t region);
struct gtm_json *gtm_api_regions(const struct gtm_facts *facts, const struct gtm_picture *picture);

/* users.c: what endpoints of a region have reported lately. Zero-initialise. */
struct gtm_api_load {
    bool has_requests;
    double requests_per_s;
    struct gtm_api_mean {
        double sum, weighted, capacity;
        size_t count, with_capacity;
    } serving, others; /* utilisation */
};
void gtm_api_load_add(struct gtm_api_load *sum, const struct gtm_facts *facts, size_t pool,
                      size_t endpoint, uint64_t now_ms);
/* Adds users, users_before and load to a region. */
void gtm_api_region_users(struct gtm_json *one, const struct gtm_picture *picture, size_t region,
                          const struct gtm_api_load *load);
/* Adds `measured` to a region, or to each of all regions. They take what gtm_capacity_measure
 * returns, also NULL. */
struct gtm_measured;
void gtm_api_region_measured(struct gtm_json *one, const struct gtm_measured *all, size_t region);
void gtm_api_regions_measured(struct gtm_json *list, const struct gtm_measured *all);
/* To six places: an estimate has no more. */
double gtm_api_rounded(double value);

#endif
