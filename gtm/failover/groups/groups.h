/* SPDX-License-Identifier: Apache-2.0
 *
 * Replicated groups on a node of a cluster, as its control thread has to do with them:
 *
 *      the intent ──► group/<name>/spec ──► agents, executors (gtm/failover/groups/executor.h)
 *                                                     │
 *      names (gtm/traffic/publish), problems, the API ◄── own, sync, reports
 *
 * A node with the role controller or health runs an executor while the store has a group. Control
 * thread.
 */
#ifndef GTM_FAILOVER_GROUPS_GROUPS_H
#define GTM_FAILOVER_GROUPS_GROUPS_H

#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/failover/groups/actuals.h"
#include "gtm/failover/groups/executor.h"
#include "gtm/failover/groups/lags.h"
#include "gtm/failover/groups/regions.h"
#include "gtm/model/feature.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_GROUPS_STANDALONE                                                                     \
    "a standalone node cannot run database clusters, because agents need etcd. One node and one " \
    "etcd make a cluster: start an etcd, give the node file an etcd: section in place of "        \
    "cluster_file, and the role controller, restart gtmd, then gtmctl apply -f cluster.yaml"

struct gtm_groups;
struct gtm_peers;

struct gtm_groups_opts {
    struct gtm_loop *loop; /* borrowed, as all here */
    const struct gtm_clock *clock;
    const struct gtm_clock *common; /* its time of day is that of most nodes: orders end by it */
    struct gtm_store *store;        /* over etcd */
    const struct gtm_in_force *now;
    struct gtm_publisher *publisher;
    struct gtm_peers *const *peers; /* may be NULL, or point to NULL */
    /* gtm_publisher_flip. What fails is asked for again within a second. */
    int (*publish)(void *ctx);
    /* Is now->intent the revision that intent/cur names so? */
    bool (*serves)(void *ctx, int64_t rev, const char *sha256);
    /* Is a node registered whose version does not run such groups? */
    bool (*older)(void *ctx, enum gtm_feature feature, char ret_node[REPL_NAME_BYTES]);
    /* Is one registered that knows no direct handover or failover? NULL: none is. */
    bool (*before_keepers)(void *ctx);
    /* All agents have fallen silent: a write of this node's shows whether etcd is the cause. */
    void (*try_store)(void *ctx);
    /* Is a member of etcd away? May be NULL. */
    bool (*store_degraded)(void *ctx);
    /* Does the member of etcd at this URL answer this node? May be NULL. */
    bool (*etcd_answers)(void *ctx, const char *url);
    /* Loads and room now, borrowed; NULL: nobody looks at them. */
    const struct policy_survey *(*survey)(void *ctx);
    void *ctx;
};
/* The publisher knows the groups of the store's copy at the return. NULL: out of memory. */
struct gtm_groups *gtm_groups_new(const struct gtm_groups_opts *opts);
void gtm_groups_free(struct gtm_groups *groups); /* before the store is closed; NULL is fine */
/* True while the node serves. Else (at first, and frozen for a successor) names follow the store,
 * but nothing is written and no executor runs. */
void gtm_groups_act(struct gtm_groups *groups, bool acts);
void gtm_groups_intent_changed(struct gtm_groups *groups);
void gtm_groups_second(struct gtm_groups *groups); /* every second while the node serves */

/* What all nodes see alike, and this node's own. groups NULL: a standalone node. */
void gtm_groups_problems(const struct gtm_groups *groups, const struct gtm_intent *intent,
                         struct gtm_problem_list *list);
void gtm_groups_problems_own(const struct gtm_groups *groups, struct gtm_problem_list *list);
void gtm_groups_metrics(const struct gtm_groups *groups, struct gtm_metrics *m);
/* For the metrics: the gates that block what an operator has asked for. */
void gtm_groups_count_refusals(struct gtm_groups *groups, const char *group,
                               const struct repl_plan *plan);

/* Ends the problem of this name: the region of the group's primary becomes its home. group NULL:
 * the only one that is away. `by` has who, role and why; NULL is a dry run. done comes unless it is
 * one, or err is set: GTM_ENOTFOUND (none is away), GTM_EINVAL (several are), or of a commit. */
#define GTM_PRIMARY_AWAY "PrimaryAway"
int gtm_groups_accept_home(struct gtm_groups *groups, const char *group,
                           const struct gtm_audit_entry *by, gtm_store_done_fn *done, void *arg,
                           struct gtm_error *err) GTM_MUST_CHECK;

/* Does a node run that knows nothing of maintenance, approvals and operations of regions? It drops
 * them from what it writes. groups NULL: a standalone node. */
bool gtm_groups_older(const struct gtm_groups *groups, char ret_node[REPL_NAME_BYTES]);

/* The same for requests to restart a member. */
bool gtm_groups_cannot_restart(const struct gtm_groups *groups, char ret_node[REPL_NAME_BYTES]);

/* Calls `woken` once, from the loop: when a group has changed, or after a second. serves false: the
 * node stops, or hands over. GTM_ELIMIT: too many wait. */
int gtm_groups_wait(struct gtm_groups *groups, void (*woken)(void *arg, bool serves),
                    void *arg) GTM_MUST_CHECK;

/* Has the region the primary of a group that fails over automatically? Is the primary of any group
 * being moved? */
bool gtm_groups_has_primary(const struct gtm_groups *groups, const char *region);
bool gtm_groups_any_moves(const struct gtm_groups *groups);

/* Adds "writers" to this node's reply to its peers, while one of them lacks etcd. groups may be
 * NULL. */
void gtm_groups_tell_writers(const struct gtm_groups *groups, struct gtm_json *item);

/* A new MoveClients of deploy/openapi.yaml; NULL: they are not known. groups may be NULL. */
struct gtm_json *gtm_groups_clients(const struct gtm_groups *groups,
                                    const struct gtm_operation *op);

/* Borrowed. */
struct repl_table *gtm_groups_table(const struct gtm_groups *groups);
const struct gtm_lags *gtm_groups_lags(const struct gtm_groups *groups);

/* Why a group of the intent has no spec in the store yet, and what to do; false: it has one. groups
 * NULL: a standalone node. */
bool gtm_groups_waits(const struct gtm_groups *groups, const struct gtm_intent *intent,
                      const char *group, char out[REPL_TEXT_BYTES]);

/* The text of a trial (replication/core/adopt.h) for a group of an intent that is not in force; for
 * gtm_free. NULL, with err: the group could not begin, and what to do. */
char *gtm_groups_trial(const struct gtm_groups *groups, const struct gtm_intent *intent,
                       const char *group, struct gtm_error *err);

/* For the safety rules: is the move a planned one, and which of them may be broken ("a,b"; may be
 * NULL). Errors of repl_table_get; GTM_EINVAL: there is no such rule. */
int gtm_groups_now(const struct gtm_groups *groups, const char *group, bool planned,
                   const char *overridden, struct gtm_group_now *ret,
                   struct gtm_error *err) GTM_MUST_CHECK;

#endif
