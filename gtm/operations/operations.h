/* SPDX-License-Identifier: Apache-2.0
 *
 * Whoever changes the world on purpose: operators, and the steps that follow from what they
 * ordered. One way for all of them, on a standalone node and in a cluster:
 *
 *      an operator (gtm/api) · the next step of a shift · the end of an order
 *                                   │ struct gtm_order_change
 *                                   ▼
 *      gate.h      what would it do, and may it?  ──► blocked: the rules, with their numbers
 *                                   │ struct gtm_order_plan
 *                                   ▼
 *      orders.h    into the store, with an entry in the audit chain
 *                                   │ in a cluster: every node's follower (gtm/traffic/verdicts)
 *                                   ▼
 *      gtm/traffic/state   in force ──► shares, answers
 *
 * A standalone node begins at the other end: an order is in force at once, and saved after it, so
 * that a full disk stops no order.
 *
 * An order says what is wanted now. What takes several steps is also an operation, in journal.h: a
 * shift, whose operation changes in the commit of its order, and the moves of databases, which
 * gtm/failover/groups runs on a thread of its own.
 *
 * Control thread. Errors are codes of gtm/base/err.h; what a call asks for is in force or on its
 * way only when it returns GTM_OK.
 */
#ifndef GTM_OPERATIONS_OPERATIONS_H
#define GTM_OPERATIONS_OPERATIONS_H

#include "gtm/base/clock.h"
#include "gtm/coord/leader.h"
#include "gtm/operations/consent.h"
#include "gtm/operations/gate.h"
#include "gtm/operations/journal.h"
#include "gtm/operations/orders.h"
#include "gtm/operations/practice.h"
#include "gtm/operations/reserve.h"
#include "gtm/operations/runner.h"
#include "gtm/traffic/state/state.h"

struct gtm_operations_opts {
    struct gtm_loop *loop; /* borrowed, as all here */
    /* By its time of day orders begin and end: that of most nodes, where there are others. */
    const struct gtm_clock *clock;
    struct gtm_store *store;
    struct gtm_state *state; /* after its first commit */
    struct gtm_events *events;
    const char *node;     /* its name, for the audit; copied */
    bool cluster;         /* the store is that of all nodes, and tells them what is in force */
    struct gtm_lead lead; /* who leads takes the steps and ends orders */
    /* Is the time of day known well enough for that? */
    bool (*knows_the_time)(void *ctx);
    void *ctx;
};
/* NULL: out of memory. */
struct gtm_operations *gtm_operations_new(const struct gtm_operations_opts *opts);
/* After the store was closed, which still tells how commits went. NULL is fine. */
void gtm_operations_free(struct gtm_operations *ops);

/* Every second while the node serves. On the node that decides: the next steps of shifts that are
 * due (a step that the rules forbid, or an endpoint elsewhere that went down, holds the shift),
 * in a cluster the end of orders whose time is over, and now and then the pruning of the journal.
 * On every node: the journal follows shifts whose orders changed without it. */
void gtm_operations_second(struct gtm_operations *ops);

#endif
