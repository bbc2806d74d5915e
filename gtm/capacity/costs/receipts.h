/* SPDX-License-Identifier: Apache-2.0
 *
 * Receipts of lost and emptied regions (policies/capacity/receipt.h). Every node watches; the
 * leader writes all of them as one document. The control thread.
 */
#ifndef GTM_CAPACITY_COSTS_RECEIPTS_H
#define GTM_CAPACITY_COSTS_RECEIPTS_H

#include "gtm/capacity/capacity.h"
#include "gtm/coord/leader.h"
#include "policies/capacity/receipt.h"

#define GTM_RECEIPTS_KEY "capacity/receipts"

struct gtm_receipts;

struct gtm_receipts_opts {
    const struct gtm_clock
        *clock; /* borrowed, as all here; its time of day is that of most nodes */
    struct gtm_store *store;
    struct gtm_state *state;
    struct gtm_capacity *capacity;
    struct gtm_lead lead;
    bool (*begun)(void *ctx); /* else nothing is written: an upgrade starts nothing */
    /* Is the region gone for a drill? Asked when a receipt opens; may be NULL. */
    bool (*drilled)(void *ctx, size_t region);
    void *ctx;
};
struct gtm_receipts *gtm_receipts_new(const struct gtm_receipts_opts *opts); /* NULL: no memory */
void gtm_receipts_free(struct gtm_receipts *receipts);   /* before gtm_capacity; NULL is fine */
void gtm_receipts_second(struct gtm_receipts *receipts); /* after gtm_capacity_second */
/* What is written, and what this node has seen since; new (gtm_free). receipts NULL is fine. NULL:
 * out of memory. */
struct policy_receipts *gtm_receipts_read(struct gtm_receipts *receipts);

#endif
