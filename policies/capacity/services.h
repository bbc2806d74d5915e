/* SPDX-License-Identifier: Apache-2.0
 *
 * Derives the services of survive.h from a configuration (intent): which pools share users, their
 * sites, and the order in which users try those. gtmd and `gtmctl capacity --file` both use it, so
 * they agree. Pure. An object has one writer, or any number of readers.
 */
#ifndef GTM_POLICIES_CAPACITY_SERVICES_H
#define GTM_POLICIES_CAPACITY_SERVICES_H

#include "policies/capacity/survive.h"

/* The query rate of the clients of one policy who have the same orders of regions (struct
 * policy_class). */
struct policy_class_rate {
    unsigned policy;
    double per_s;
    size_t lists_count; /* must equal the count of policy_parts, or the entry is ignored */
    const struct policy_regions *lists;
};

/* All services of one configuration. */
struct policy_services {
    const struct gtm_intent *intent; /* borrowed */
    /* They cover the pools that a name leads to, and are sorted by their first pool. A service with
     * more than POLICY_SITES_MAX sites is left without sites and cohorts. */
    struct policy_service *services;
    size_t count;
    uint32_t *first_pool; /* by service: the pool whose name it has */
    int32_t *of_pool;     /* by pool: its service, or -1 */
    /* The policies that names use. Those of service s are at policies_at[s] to policies_at[s + 1] -
     * 1. */
    uint32_t *policies, *policies_at;
    struct policy_site *sites; /* of all services, one after the other */
    size_t sites_count;
    struct policy_service *defaults; /* by service: only its cohorts when no queries are counted */
};

/* Returns the services with everything serving, unknown demands, the configured capacity in all
 * tiers, and the default cohorts. `intent` must outlive them. Returns NULL if memory runs out. */
struct policy_services *policy_services_new(const struct gtm_intent *intent);
/* Returns a deep copy that borrows the same configuration, or NULL if memory runs out. */
struct policy_services *policy_services_copy(const struct policy_services *all);
void policy_services_free(struct policy_services *all); /* NULL is fine */

/* Returns the site's index in the pool's service; -1 if the pool has no service, or no endpoint in
 * that region. */
int policy_find_site(const struct policy_services *all, size_t pool, size_t region);

/* Returns the index of the first site that sorts at or after this pool and region, or
 * sites_count. */
size_t policy_first_site_from(const struct policy_service *service, size_t pool, size_t region);

/* Sets serves, serving, weight and the configured capacity of each site from the health in `states`
 * (NULL: everything serves), and clears min_overflow. */
void policy_service_refresh(const struct gtm_intent *intent, const struct gtm_states *states,
                            struct policy_service *service);

/* Returns how many of 1000 users of the policy capacity.shed[tier] are turned away now. That is 0
 * while its backup does not serve. */
unsigned policy_turned_away(const struct gtm_intent *intent, const struct gtm_states *states,
                            size_t tier);

/* Replaces the cohorts of one service by those that the query rates show. The users of a site for
 * which no query was counted are assumed to live where it is. After GTM_ENOMEM the old cohorts
 * stay. */
int policy_update_cohorts(struct policy_services *all, size_t service,
                          const struct policy_class_rate *rates, size_t count) GTM_MUST_CHECK;

#endif
