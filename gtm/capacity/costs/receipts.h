/* SPDX-License-Identifier: Apache-2.0
 *
 * The module that records recovery results, which the API calls receipts. Each tells what the
 * recovery objective was when a region was lost or drained, and whether it was met; see
 * policies/capacity/recovery_result.h. Every node watches, since the leader may be in the lost
 * region. The leader writes all results as one document. Call everything on the control thread.
 */
#ifndef GTM_CAPACITY_COSTS_RECEIPTS_H
#define GTM_CAPACITY_COSTS_RECEIPTS_H

#include "gtm/capacity/capacity.h"
#include "gtm/coord/module.h"
#include "policies/capacity/recovery_result.h"

#define GTM_RECEIPTS_KEY "capacity/receipts"

struct gtm_receipts;

/* The modules that this one uses. They are borrowed, and must outlive it. */
struct gtm_receipts_opts {
    struct gtm_state *state;
    struct gtm_capacity *capacity;
};
/* Returns NULL when memory runs out. The module's hook `stop` frees the result. */
struct gtm_receipts *gtm_receipts_new(const struct gtm_host *host,
                                      const struct gtm_receipts_opts *opts);
extern const struct gtm_module gtm_receipts_module;
/* Returns a new list (gtm_free) of the stored results, merged with what this node has seen since.
 * The list is empty if receipts is NULL. Returns NULL when memory runs out. */
struct policy_loss_results *gtm_receipts_read(struct gtm_receipts *receipts);

#endif
