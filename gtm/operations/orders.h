/* SPDX-License-Identifier: Apache-2.0
 *
 * Orders that passed the gate (gate.h) go into force and into the store. Control thread.
 *
 * Happy path: gtm_operations_plan → (blocked? tell) → gtm_operations_commit → gtm_order_plan_fini.
 * In a cluster two nodes may look at the same world at the same time: the key "head/orders" moves
 * with every order, so that of two plans over one world only the first can be committed, and the
 * other gets GTM_ECONFLICT.
 */
#ifndef GTM_OPERATIONS_ORDERS_H
#define GTM_OPERATIONS_ORDERS_H

#include "gtm/model/operation.h"
#include "gtm/operations/gate.h"

/* Moves with every order of a cluster. */
#define GTM_ORDERS_HEAD "head/orders"
/* Before a region's name: when its users were moved last, so that others get time to settle; and,
 * in a cluster, when an operator last gave or withdrew its order. */
#define GTM_ORDERS_COOL    "cool/"
#define GTM_ORDERS_ORDERED "ordered/"

/* These keys hold a time. What one says, 0 = nothing; and the change that writes one, which borrows
 * key and text. */
#define GTM_ORDERS_STAMP_BYTES 96
int64_t gtm_operations_stamped_ms(const struct gtm_store *store, const char *key);
struct gtm_store_change gtm_operations_stamp(const char *key, char text[GTM_ORDERS_STAMP_BYTES],
                                             int64_t at_ms, int64_t expect);

/* Carries out what was planned in this turn of the loop (also when it is blocked: that is the
 * caller's to look at). It becomes an event, unless etcd refuses it. done(arg) comes later, once.
 * Standalone: the order is in force when this returns, and a code other than 0 says why it is not
 * saved yet. Cluster: it is in force when the store has it; with another code than 0 it is not
 * (GTM_ECONFLICT: another order came first), but with GTM_EIO it may be. A negative return: it is
 * not in force, and done is never called (GTM_ENOMEM, GTM_ELIMIT; GTM_ESTATE: a guarded one, and
 * this node does not lead). */
typedef void (*gtm_operations_done_fn)(void *arg, int code, const struct gtm_error *err);
int gtm_operations_commit(struct gtm_operations *ops, const struct gtm_order_change *change,
                          const struct gtm_order_plan *plan, gtm_operations_done_fn done,
                          void *arg) GTM_MUST_CHECK;

/* Ends the wait of a recovered endpoint (hold, penalty, manual failback); it ramps up from now; in
 * a cluster as soon as the leader has heard of it, through "resume/POOL/ENDPOINT" in the store.
 * dry_run only looks. Indexes of the intent in force. GTM_ENOTFOUND: there is no such endpoint;
 * GTM_ESTATE: it waits for nothing. */
int gtm_operations_resume(struct gtm_operations *ops, size_t pool, size_t endpoint,
                          const char *owner, bool dry_run) GTM_MUST_CHECK;

/* Of the endpoints outside the region that its pools have: how many are down now? A shift that
 * finds more than at its beginning holds. */
unsigned gtm_operations_unwell(const struct gtm_facts *facts, size_t region);

/* The id of the operation of the shift that is ordered under key. */
void gtm_operations_shift_id(const char *key, const struct gtm_order *order,
                             char out[GTM_OPERATION_ID_BYTES]);
/* The order of a shift's operation, and its key. NULL: it is gone, done or another shift's, which
 * the journal does not say yet. */
const struct gtm_order *gtm_operations_shift_of(const struct gtm_facts *facts,
                                                const struct gtm_operation *op,
                                                char ret_key[GTM_ORDER_KEY_BYTES]);
/* Makes the change go on from where the shift under its key is, or hold there. It keeps the shift's
 * overridden rules, unless it names its own. False: there is no such shift. */
bool gtm_operations_continue_shift(const struct gtm_facts *facts, bool holds,
                                   struct gtm_order_change *change);

#endif
