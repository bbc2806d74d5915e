/* SPDX-License-Identifier: Apache-2.0
 *
 * A reservation asks the fleets for all the capacity that the loss of a region needs
 * (GTM_RESERVE_PREFIX). It expires by itself. An operation that still needs it renews it when it is
 * due, so it lapses when no node carries the operation on. Everything belongs to the store's
 * thread, and times are Unix time.
 */
#ifndef GTM_OPERATIONS_RESERVE_H
#define GTM_OPERATIONS_RESERVE_H

#include "gtm/coord/store.h"
#include "gtm/model/operation.h"

struct gtm_reserve {
    bool stands, due;                       /* due: it is gone, or half its time is */
    char operation[GTM_OPERATION_ID_BYTES]; /* that has asked last; "" = not known */
};
struct gtm_reserve gtm_reserve_get(const struct gtm_store *store, const char *region,
                                   int64_t now_ms);

struct gtm_reserve_write {
    const char *region;
    const struct gtm_operation *op; /* that asks. NULL: the reservation is withdrawn */
    int64_t now_ms;
    const struct gtm_store_change *only_if; /* may be NULL */
};
/* Writes only over the reservation that this node has seen. Errors and done are those of
 * gtm_doc_commit. */
int gtm_reserve_commit(struct gtm_store *store, const struct gtm_reserve_write *write,
                       gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

#endif
