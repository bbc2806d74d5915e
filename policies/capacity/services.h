/* SPDX-License-Identifier: Apache-2.0
 *
 * From an intent to the services of survive.h: which pools share users, their sites, and in which
 * order users try them. gtmd and `gtmctl capacity --file` go the same way. Pure; one owner, or any
 * number of readers.
 */
#ifndef GTM_POLICIES_CAPACITY_SERVICES_H
#define GTM_POLICIES_CAPACITY_SERVICES_H

#include "policies/capacity/survive.h"

/* Those who ask for one policy with the same orders of regions (struct policy_class). */
struct policy_askers {
    unsigned policy;
    double per_s;
    size_t lists_count; /* as policy_parts says */
    const struct policy_regions *lists;
};

struct policy_services {
    const struct gtm_intent *intent; /* borrowed */
    /* Of pools that a name leads to, by their first pool. One with more than POLICY_SITES_MAX sites
     * has none, and no crowds. */
    struct policy_service *services;
    size_t count;
    uint32_t *first_pool;       /* by service: it goes by that name */
    int32_t *of_pool;           /* by pool: its service, or -1 */
    uint32_t *asked, *asked_at; /* policies that names ask for: of service s from asked_at[s] on */
    struct policy_site *sites;  /* of all services, one after the other */
    size_t sites_count;
    struct policy_service *homes; /* by service, only crowds: as they are when nobody asks */
};

/* Everything serves; demands are unknown, capacities as configured (all rooms alike), crowds as
 * policy_services_crowds makes them without askers. NULL: out of memory. */
struct policy_services *policy_services_new(const struct gtm_intent *intent);
struct policy_services *policy_services_copy(const struct policy_services *all); /* the same */
void policy_services_free(struct policy_services *all);                          /* NULL is fine */

/* Its index within the pool's service; -1: the pool has no service, or no endpoint there. */
int policy_site_of(const struct policy_services *all, size_t pool, size_t region);

/* The first site at or after this one, or sites_count. */
size_t policy_sites_from(const struct policy_service *service, size_t pool, size_t region);

/* Sets serves, weight, least_shed and the configured capacity of what serves. shifted: by region,
 * of 1000 users; may be NULL. states NULL: everything serves. */
void policy_service_look(const struct gtm_intent *intent, const struct gtm_states *states,
                         const unsigned *shifted, struct policy_service *service);

/* Of 1000 users of the policy at this place of capacity.shed: none while its backup is out. */
unsigned policy_turned_away(const struct gtm_intent *intent, const struct gtm_states *states,
                            size_t tier);

/* The crowds of one service anew, from those who ask for its policies. The users of a site that
 * nobody was counted for are taken to live where it stands. GTM_ENOMEM: the old ones stay. */
int policy_services_crowds(struct policy_services *all, size_t service,
                           const struct policy_askers *askers, size_t count) GTM_MUST_CHECK;

#endif
