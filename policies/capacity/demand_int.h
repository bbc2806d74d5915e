/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of policy_demand_step that are in demand_input.c. The rules of demand.h apply.
 */
#ifndef GTM_POLICIES_CAPACITY_DEMAND_INT_H
#define GTM_POLICIES_CAPACITY_DEMAND_INT_H

#include "policies/capacity/demand.h"

/* Returns whether the site has a fleet whose number of serving replicas is known. */
static inline bool policy__has_replicas(const struct policy_site_state *m)
{
    return m->has_supply && m->supply.replicas[POLICY_HOT] >= 0;
}

/* Merges the site's report and signals into m->input. It is called first in each step. */
void policy__merge_input(const struct policy_site *site, struct policy_site_state *m,
                         uint64_t now_ms);
/* Sets `suspicion` and `overstated` of each site. Call it once `figures` have their loads. */
void policy__check_plausible(struct policy_service *service, const struct policy_figures *figures,
                             struct policy_site_state *state);

#endif
