/* SPDX-License-Identifier: Apache-2.0
 *
 * What surviving a region costs: not at all, by burst, by warm room, at once. Each is the floors of
 * floors.h under the line of configuration that chooses it, for a day on which every fleet serves.
 * gtmd and gtmctl make the same JSON here (CapacityPromise in deploy/openapi.yaml); what is unknown
 * is null. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_PROMISE_H
#define GTM_POLICIES_CAPACITY_PROMISE_H

#include "policies/capacity/loss_table.h"
#include "policies/capacity/receipt.h"

/* receipts may be NULL. A new root; NULL or incomplete: out of memory. */
struct gtm_json *policy_promise(const struct policy_table_of *of,
                                const struct policy_receipts *receipts);

#endif
