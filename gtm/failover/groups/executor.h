/* SPDX-License-Identifier: Apache-2.0
 *
 * The executor of a node: a thread with a loop, an etcd client and a small copy of the store
 * of its own, because a lost region is also a storm of verdicts. It watches the primaries from this
 * region (vantage.h), asks replication/core what is next for each group, and commits that. It needs
 * no leader.
 *
 * The functions here belong to the control thread, and never wait for the other one, but the last.
 */
#ifndef GTM_FAILOVER_GROUPS_EXECUTOR_H
#define GTM_FAILOVER_GROUPS_EXECUTOR_H

#include "gtm/failover/groups/limits.h"
#include "gtm/model/tables/node.h"

struct gtm_executor;

/* What only the control thread knows. */
struct gtm_executor_orders {
    int64_t head; /* the revision of "head/orders" that the orders below were read at; 0 = absent */
    bool paused, unrehearsed;
    char forbidden[REPL_TEXT_BYTES];  /* why the rules refuse an unplanned move; "" = they do not */
    char closed[REPL_RULES_BYTES];    /* as in struct repl_world */
    char drained[REPL_DRAINED_BYTES]; /* the same */
    struct gtm_limits limits;
    bool older, before_keepers; /* as in struct repl_world */
    bool vantage;               /* this node's word on a primary counts */
    bool decides;               /* it is a controller; else it only watches */
};

/* Copies what it needs of node. NULL with err. */
struct gtm_executor *gtm_executor_new(const struct gtm_node *node,
                                      const struct gtm_executor_orders *orders,
                                      struct gtm_error *err);
void gtm_executor_orders(struct gtm_executor *executor, const struct gtm_executor_orders *orders);
/* This node's names of that group answer by this ACTIVE epoch now. */
void gtm_executor_named(struct gtm_executor *executor, const char *group, int64_t epoch);
/* Fills in view->probe: what this node saw of that group's primary a tenth of a second ago. */
void gtm_executor_probe(struct gtm_executor *executor, struct repl_view *view);
void gtm_executor_free(struct gtm_executor *executor); /* NULL is fine */

/* A change of a group, with its operation and audit entry, into any store, on that store's thread:
 * the executor's own, and operators' words. Errors and done as in gtm_store_commit. */
struct gtm_group_write {
    const struct repl_group *group;
    const struct repl_change *change;
    int64_t op_revision;                    /* as it was read; not of one that begins */
    int64_t orders_head;                    /* of one that is gated */
    const char *who, *role, *node, *reason; /* for the audit; reason may be NULL */
    const struct gtm_store_change *only_if; /* one more guard; may be NULL */
    const struct gtm_store_change *and_if;  /* and another */
};
int gtm_group_commit(struct gtm_store *store, const struct gtm_group_write *write,
                     gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

#endif
