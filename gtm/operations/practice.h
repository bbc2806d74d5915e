/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill's order: users leave a region for practice. There is one at most, under a key of its own,
 * so it replaces no operator's order. Control thread.
 *
 * It gives way. The gate judges every other change as if it were gone, that change ends it in the
 * same commit, and it starts no cool-down. Each node also ends it by itself, without leader or
 * store, when a failover begins, when anything real turns unwell, and when it has seen no renewal
 * for hold_ms on its boot-time clock: the dead man's handle. No restart brings it back. Users come
 * home by the ramps of their pools; at once when their region is needed. What it does:
 * gtm/traffic/state/practised.h.
 */
#ifndef GTM_OPERATIONS_PRACTICE_H
#define GTM_OPERATIONS_PRACTICE_H

#include "gtm/operations/orders.h"

#define GTM_PRACTICE_HOLD_MS    110000u
#define GTM_PRACTICE_GUARDS_MAX 4

enum gtm_practice_kind {
    GTM_PRACTICE_DRAIN = 0,
    GTM_PRACTICE_LOSS,  /* vantages pretend that its endpoints fail; no database hears of it */
    GTM_PRACTICE_ERRORS /* as a drain, but only of pools with autoshift, and from 0 % */
};
struct gtm_practice {
    enum gtm_practice_kind kind;
    char operation[GTM_OPERATION_ID_BYTES], drill[GTM_OPERATION_NAME_BYTES];
    char region[GTM_OPERATION_NAME_BYTES];
    unsigned percent; /* of a drain: users who leave, 1..100 */
    uint32_t hold_ms; /* at most GTM_PRACTICE_HOLD_MS */
};

/* Returns whether a monitor checks an endpoint in the region, so that its loss would be noticed. */
bool gtm_practice_is_checked(const struct gtm_intent *intent, int region);
/* What the safety rules say of it, as of a planned drain. As gtm_operations_plan; also
 * GTM_ENOTFOUND and GTM_ESTATE, with err: it cannot be practised there. */
int gtm_practice_plan(struct gtm_operations *ops, const struct gtm_practice *practice,
                      struct gtm_order_plan *ret_plan, struct gtm_error *err) GTM_MUST_CHECK;
/* Puts it in force, or changes its percent; with an audit entry. Not unless all guards hold, and
 * never again for an operation whose order has ended (GTM_ESTATE). It is in force, on a standalone
 * node too, when done comes with 0; GTM_ECONFLICT: plan again. */
int gtm_practice_put(struct gtm_operations *ops, const struct gtm_practice *practice,
                     const struct gtm_order_plan *plan, const struct gtm_store_change *guards,
                     size_t guards_count, gtm_operations_done_fn done, void *arg) GTM_MUST_CHECK;
/* Call it as often as you like while the drill is watched: it writes when that is due. It never
 * brings back what has ended. */
void gtm_practice_renew(struct gtm_operations *ops, const char *operation);
/* Ends it, if it is that operation's; here also with a store that is full. Call it until it is
 * gone. */
void gtm_practice_withdraw(struct gtm_operations *ops, const char *operation);
/* Ends whichever stands, for a node that no withdrawal can reach: a full etcd refuses every commit,
 * also one that deletes. */
void gtm_practice_end_here(struct gtm_operations *ops, const char *why);

enum gtm_practice_state {
    GTM_PRACTICE_NONE = 0, /* never put, withdrawn, or forgotten by a restart */
    GTM_PRACTICE_IN_FORCE,
    GTM_PRACTICE_LAPSED,  /* nobody renewed it */
    GTM_PRACTICE_GAVE_WAY /* `why` says to whom or what */
};
struct gtm_practice_now {
    enum gtm_practice_state state;
    unsigned percent;
    bool stored;      /* something of it is still in the store */
    bool coming_home; /* it has ended, and ramps are not over */
    char why[GTM_OPERATION_TEXT_BYTES];
    /* Of a pretended loss: from the order to the region's verdict on this node; 0 = not yet. */
    uint64_t detected_ms;
};
/* As this node has it, from memory. */
void gtm_practice_now(const struct gtm_operations *ops, const char *operation,
                      struct gtm_practice_now *ret);

/* What is really not well now, whatever is pretended: an endpoint outside the region, or one inside
 * it; region NULL and not inside: anywhere. Those that operators have taken out do not count. A
 * walk over all endpoints. Returns out; NULL: nothing. */
const char *gtm_practice_unwell(const struct gtm_operations *ops, const char *region, bool inside,
                                char out[GTM_OPERATION_TEXT_BYTES]);

#endif
