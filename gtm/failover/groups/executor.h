/* SPDX-License-Identifier: Apache-2.0
 *
 * The executor runs a node's failovers and switchovers. It probes the primaries from this region
 * (vantage.h), asks replication/core what is next for each group, and commits that. It needs no
 * leader, because a commit holds only if what it rests on is unchanged.
 *
 * The executor has its own thread, loop, etcd client and small copy of the store: the loss of a
 * region also brings a storm of health changes, which must not delay a failover.
 *
 * Call the gtm_executor_ functions on the control thread. They copy their arguments, and only
 * gtm_executor_free waits for the executor's thread.
 */
#ifndef GTM_FAILOVER_GROUPS_EXECUTOR_H
#define GTM_FAILOVER_GROUPS_EXECUTOR_H

#include "gtm/failover/groups/limits.h"
#include "gtm/model/tables/node.h"

struct gtm_executor;

/* The inputs of decisions that only the control thread knows. */
struct gtm_executor_inputs {
    /* The revision of "head/orders" at which the overrides behind these fields were read; 0 =
     * absent. */
    int64_t orders_head;
    bool paused, drill_overdue; /* as in struct repl_world */
    /* Why the safety rules refuse an unplanned move; "" = they do not. */
    char forbidden[REPL_TEXT_BYTES];
    char refusing_rules[REPL_RULES_BYTES]; /* as in struct repl_world */
    char drained[REPL_DRAINED_BYTES];      /* the same */
    struct gtm_limits limits;
    /* The time of day of most nodes, less this host's monotonic time; 0 = unknown. */
    int64_t common_base_ms;
    bool votes;   /* this node's probes of a primary count as its region's vote */
    bool decides; /* the node is a controller; otherwise it only probes */
};

/* Starts an executor and its thread. Returns NULL, and sets err, on failure. */
struct gtm_executor *gtm_executor_new(const struct gtm_node *node,
                                      const struct gtm_executor_inputs *inputs,
                                      struct gtm_error *err);
/* Replaces the inputs. The executor uses them from its next decision on. */
void gtm_executor_set_inputs(struct gtm_executor *executor,
                             const struct gtm_executor_inputs *inputs);
/* Tells the executor that this node's DNS names of the group now answer by this ACTIVE epoch, which
 * an operation's cutover waits for. */
void gtm_executor_set_named(struct gtm_executor *executor, const char *group, int64_t epoch);
/* Sets view->probe to what this node saw of the group's primary, at most a tenth of a second ago.
 * Leaves it unchanged if the executor has not seen the view's epoch yet. */
void gtm_executor_read_probe(struct gtm_executor *executor, struct repl_view *view);
/* Stops the thread and waits for it. NULL is fine. */
void gtm_executor_free(struct gtm_executor *executor);

/* A decided change of a group, made by the executor or by an operator's command. All is
 * borrowed. */
struct gtm_group_write {
    const struct repl_group *group; /* as it was read for the decision */
    const struct repl_change *change;
    /* The operation's revision as it was read; unused if the operation begins. */
    int64_t op_revision;
    int64_t orders_head;                    /* "head/orders" as it was read, if change->gated */
    const char *who, *role, *node, *reason; /* for the audit entry; reason may be NULL */
    const struct gtm_store_change *only_if; /* a further condition of the commit; may be NULL */
    const struct gtm_store_change *and_if;  /* the same */
};
/* Commits the change in one transaction, with its operation, audit entry and evidence. It works on
 * any store, on that store's thread. Errors and `done` are as in gtm_store_commit. */
int gtm_group_commit(struct gtm_store *store, const struct gtm_group_write *write,
                     gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

#endif
