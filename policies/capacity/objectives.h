/* SPDX-License-Identifier: Apache-2.0
 *
 * Prices the four recovery objectives of a service: to survive a lost region not at all, with burst
 * capacity, with warm capacity, or at once. Each is computed by minimums.h under the line of
 * configuration that selects it, for a day on which every fleet serves. gtmd and gtmctl both make
 * their JSON here (CapacityPromise in deploy/openapi.yaml); unknown values are null. Pure; any
 * thread.
 */
#ifndef GTM_POLICIES_CAPACITY_OBJECTIVES_H
#define GTM_POLICIES_CAPACITY_OBJECTIVES_H

#include "policies/capacity/loss_table.h"
#include "policies/capacity/recovery_result.h"

/* Returns the objectives of the selected services, and their `results` (may be NULL). The caller
 * frees the JSON. If memory runs out, it is NULL or incomplete. */
struct gtm_json *policy_objectives_json(const struct policy_table_input *of,
                                        const struct policy_loss_results *results);

#endif
