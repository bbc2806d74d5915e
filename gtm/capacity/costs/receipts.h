/* SPDX-License-Identifier: Apache-2.0
 *
 * Receipts of lost and emptied regions (policies/capacity/receipt.h). Every node watches; the
 * leader writes all of them as one document. The control thread.
 */
#ifndef GTM_CAPACITY_COSTS_RECEIPTS_H
#define GTM_CAPACITY_COSTS_RECEIPTS_H

#include "gtm/capacity/capacity.h"
#include "gtm/coord/module.h"
#include "policies/capacity/receipt.h"

#define GTM_RECEIPTS_KEY "capacity/receipts"

struct gtm_receipts;

/* Everything is borrowed. */
struct gtm_receipts_opts {
    struct gtm_state *state;
    struct gtm_capacity *capacity;
};
/* Returns NULL when memory runs out. */
struct gtm_receipts *gtm_receipts_new(const struct gtm_host *host,
                                      const struct gtm_receipts_opts *opts);
extern const struct gtm_module gtm_receipts_module;
/* What is written, and what this node has seen since; new (gtm_free). receipts NULL is fine. NULL:
 * out of memory. */
struct policy_receipts *gtm_receipts_read(struct gtm_receipts *receipts);

#endif
