/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of policy_demand_step that demand_input.c has. Pure; one owner for each memory.
 */
#ifndef GTM_POLICIES_CAPACITY_DEMAND_INT_H
#define GTM_POLICIES_CAPACITY_DEMAND_INT_H

#include "policies/capacity/demand.h"

static inline bool policy__has_replicas(const struct policy_site_memory *m)
{
    return m->has_supply && m->supply.replicas[POLICY_HOT] >= 0;
}

/* Sets m->input. */
void policy__take_input(const struct policy_site *site, struct policy_site_memory *m,
                        uint64_t now_ms);
/* Sets `suspicion` and `overstated` of each site, once the figures have their loads. */
void policy__question(struct policy_service *service, const struct policy_figures *figures,
                      struct policy_site_memory *memory);

#endif
