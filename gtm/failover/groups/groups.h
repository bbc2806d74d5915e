/* SPDX-License-Identifier: Apache-2.0
 *
 * The control thread's side of replicated groups, on a node of a cluster. The module writes each
 * group's configuration to etcd, and turns the group's state there into DNS answers, problems and
 * metrics. replication/core/group.h explains the documents and the terms.
 *
 *      configuration ──► group/<name>/spec ──► agents, executors (executor.h)
 *                                                     │
 *      names (gtm/traffic/publish), problems, the API ◄── own, sync, reports
 *
 * A node with the role controller or health runs an executor while the store has a group. A
 * standalone node has no struct gtm_groups: pass NULL only where a function allows it. Control
 * thread; arguments are borrowed.
 */
#ifndef GTM_FAILOVER_GROUPS_GROUPS_H
#define GTM_FAILOVER_GROUPS_GROUPS_H

#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/failover/groups/actuals.h"
#include "gtm/failover/groups/executor.h"
#include "gtm/failover/groups/health.h"
#include "gtm/failover/groups/lags.h"
#include "gtm/failover/groups/region_plan.h"
#include "gtm/failover/groups/regions.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_GROUPS_STANDALONE                                                                     \
    "a standalone node cannot run database clusters, because agents need etcd. One node and one " \
    "etcd make a cluster: start an etcd, give the node file an etcd: section in place of "        \
    "cluster_file, and the role controller, restart gtmd, then gtmctl apply -f cluster.yaml"

struct gtm_groups;
struct gtm_peers;
struct gtm_picture;

/* Everything is borrowed, and must outlive the module. The callbacks get `ctx`. */
struct gtm_groups_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    /* the time of day of most nodes, by which overrides expire */
    const struct gtm_clock *common;
    struct gtm_store *store; /* over etcd */
    const struct gtm_in_force *now;
    struct gtm_publisher *publisher;
    struct gtm_peers *const *peers; /* may be NULL, or point to NULL */
    /* Publishes the answers (gtm_publisher_flip). After a failure it is called again within a
     * second. */
    int (*publish)(void *ctx);
    /* Returns whether now->intent is the revision that intent/cur names by this number and hash. */
    bool (*serves)(void *ctx, int64_t rev, const char *sha256);
    /* Called when all agents have fallen silent, to make a write that shows whether etcd is the
     * cause. */
    void (*try_store)(void *ctx);
    /* Returns whether a member of etcd is unreachable. May be NULL. */
    bool (*store_degraded)(void *ctx);
    /* Returns whether the member of etcd at this URL answers this node. May be NULL. */
    bool (*etcd_answers)(void *ctx, const char *url);
    /* Returns the present loads and capacities, borrowed, or NULL if they are not measured. May be
     * NULL. */
    const struct policy_survey *(*survey)(void *ctx);
    /* Returns where the users go, borrowed, or NULL if that is unknown. May be NULL. */
    const struct gtm_picture *(*users)(void *ctx);
    void *ctx;
};
/* Creates the module, inactive, and gives the publisher the groups in the store's copy. Returns
 * NULL when memory runs out. */
struct gtm_groups *gtm_groups_new(const struct gtm_groups_opts *opts);
void gtm_groups_free(struct gtm_groups *groups); /* before the store is closed; NULL is fine */
/* Pass true while the node serves. While the module is inactive (at first, and during a graceful
 * restart) names follow the store, but nothing is written and no executor runs. */
void gtm_groups_act(struct gtm_groups *groups, bool acts);
/* Call this when opts->now has a new configuration. Every spec is then compared with it. */
void gtm_groups_intent_changed(struct gtm_groups *groups);
/* call it every second while the node serves */
void gtm_groups_second(struct gtm_groups *groups);

/* Adds the problems of groups that all nodes see alike. `groups` may be NULL. */
void gtm_groups_problems(const struct gtm_groups *groups, const struct gtm_intent *intent,
                         struct gtm_problem_list *list);
/* Adds the problems that only this node has. `groups` may be NULL. */
void gtm_groups_problems_own(const struct gtm_groups *groups, struct gtm_problem_list *list);
/* Writes the metrics gtm_group_*. `groups` may be NULL. */
void gtm_groups_metrics(const struct gtm_groups *groups, struct gtm_metrics *m);
/* Counts the gates that block a plan which an operator has asked for, in
 * gtm_group_refusals_total. */
void gtm_groups_count_refusals(struct gtm_groups *groups, const char *group,
                               const struct repl_plan *plan);

/* Ends the problem PrimaryAway: the region of the group's primary becomes its home. `group` NULL
 * means the only group that is away. `by` has who, role and why; NULL makes it a dry run. `done` is
 * called unless it is a dry run, or an error is returned and set in err: GTM_ENOTFOUND (none is
 * away), GTM_EINVAL (several are), or one of gtm_store_commit. */
#define GTM_PRIMARY_AWAY "PrimaryAway"
int gtm_groups_accept_home(struct gtm_groups *groups, const char *group,
                           const struct gtm_audit_entry *by, gtm_store_done_fn *done, void *arg,
                           struct gtm_error *err) GTM_MUST_CHECK;

/* Calls `woken` once, from the loop, when any group has changed or after a second. Its `serves` is
 * false if the node stops or hands over. Returns GTM_ELIMIT if too many callers wait. */
int gtm_groups_await_change(struct gtm_groups *groups, void (*woken)(void *arg, bool serves),
                            void *arg) GTM_MUST_CHECK;

/* Returns whether the region has the primary of a group that fails over automatically. */
bool gtm_groups_has_primary(const struct gtm_groups *groups, const char *region);
/* Returns whether the primary of any group is being moved. */
bool gtm_groups_any_moves(const struct gtm_groups *groups);

/* Adds "writers" (each group's epoch and primary) to this node's reply to its peers, while this
 * node reaches etcd and a peer does not. See stale_writer.h. `groups` may be NULL. */
void gtm_groups_tell_writers(const struct gtm_groups *groups, struct gtm_json *item);

/* Returns which clients came back after a finished move, as a MoveClients of deploy/openapi.yaml
 * that the caller frees; or NULL if that is unknown. `groups` may be NULL. */
struct gtm_json *gtm_groups_clients_json(const struct gtm_groups *groups,
                                         const struct gtm_operation *op);
/* Adds "proxies" to an Operation that is DONE: whether clients can write through the proxies of
 * each group whose last move it was, or had as a part. `groups` may be NULL. */
void gtm_groups_add_proxies(const struct gtm_groups *groups, const struct gtm_operation *op,
                            struct gtm_json *item);

/* These return the parsed documents of all groups, and the history of lags. The module owns
 * both. */
struct repl_table *gtm_groups_table(const struct gtm_groups *groups);
const struct gtm_lags *gtm_groups_lags(const struct gtm_groups *groups);

/* Returns true if the group has no spec in the store yet, and writes why, and what to do. `groups`
 * may be NULL. */
bool gtm_groups_why_waiting(const struct gtm_groups *groups, const struct gtm_intent *intent,
                            const char *group, char out[REPL_TEXT_BYTES]);

/* Returns the spec for a trial (replication/core/checks/adopt.h) of a group whose configuration is
 * not active yet, for gtm_free. Returns NULL if the group could not begin; err then says what to
 * do. */
char *gtm_groups_trial_spec(const struct gtm_intent *intent, const char *group,
                            struct gtm_error *err);
/* Stores that spec for the agents. Errors and `done` are as in gtm_store_commit; a conflict also
 * means that the group has been applied. */
int gtm_groups_begin_trial(struct gtm_store *store, const char *group, const char *spec,
                           gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* Fills in *ret, for a plan or a decision about the group. For the safety rules, `planned` says
 * whether the move is a planned one, and `overridden` names those that it may break ("a,b", or
 * NULL). Returns the errors of repl_table_get, or GTM_EINVAL if there is no such rule. */
int gtm_groups_read_now(const struct gtm_groups *groups, const char *group, bool planned,
                        const char *overridden, struct gtm_group_now *ret,
                        struct gtm_error *err) GTM_MUST_CHECK;

#endif
