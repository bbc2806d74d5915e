/* SPDX-License-Identifier: Apache-2.0
 *
 * Roll-outs as one node of a cluster takes part in them: as a canary, as one that is compared, and
 * as a driver. An apply begins one (gtm/config/apply.h); the rules are policies/config/rollout.h.
 * The control thread. rollouts NULL is fine everywhere: a standalone node has none.
 *
 * Failure modes: a canary whose reports the store does not take goes back by itself. The record
 * waits for the store, and is taken back then.
 */
#ifndef GTM_CLUSTER_ROLLOUT_ROLLOUT_H
#define GTM_CLUSTER_ROLLOUT_ROLLOUT_H

#include "gtm/config/config.h"
#include "gtm/coord/module.h"

#define GTM_ROLLOUT_REPORT_PREFIX "rollout/"

struct dns_server;
struct gtm_cluster;
struct gtm_rollouts;

/* Everything is borrowed. */
struct gtm_rollouts_opts {
    const struct gtm_cluster *cluster;
    struct gtm_reload *reload;
    struct gtm_intent_sync *sync;
    const struct gtm_state *state;
    const struct gtm_publisher *publisher;
    struct gtm_signer *signer;
    struct dns_server *dns; /* NULL without the role */
    int64_t started_ms;     /* as in this node's entry */
};
/* Returns NULL when memory runs out. */
struct gtm_rollouts *gtm_rollouts_new(const struct gtm_host *host,
                                      const struct gtm_rollouts_opts *opts);
extern const struct gtm_module gtm_rollouts_module;

/* The name server answers from a revision on its way: the publisher's views are not for it. */
bool gtm_rollouts_answers(const struct gtm_rollouts *rollouts);
const struct gtm_compiled *gtm_rollouts_compiled(const struct gtm_rollouts *rollouts); /* or NULL */
int64_t gtm_rollouts_tried_rev(const struct gtm_rollouts *rollouts); /* that one; 0 = none */
/* The publisher was told of a change: of these pools, or (NULL) of none. */
void gtm_rollouts_flipped(struct gtm_rollouts *rollouts, const struct gtm_touched *touched);
/* Other zones, databases or another intent are in force. */
void gtm_rollouts_installed(struct gtm_rollouts *rollouts);
/* See struct gtm_users_opts. */
bool gtm_rollouts_sorted_otherwise(struct gtm_rollouts *rollouts);

/* Are two name servers registered, and can one of them be a canary? */
bool gtm_rollouts_possible(const struct gtm_rollouts *rollouts);
/* Calls done once, later: when that roll-out has ended, after patience_ms, or when the node stops.
 * It gets the roll-out as it is then. GTM_ENOMEM, GTM_ESTATE. */
typedef void gtm_rollouts_end_fn(void *arg, const struct policy_rollout *rollout);
int gtm_rollouts_await(struct gtm_rollouts *rollouts, const struct policy_rollout *rollout,
                       uint64_t patience_ms, gtm_rollouts_end_fn *done, void *arg) GTM_MUST_CHECK;
/* Writes a roll-out that has moved, with its entry in the audit chain, while intent/next has the
 * revision `expect`. who NULL: by itself. Errors as gtm_store_commit. */
int gtm_rollouts_commit(struct gtm_rollouts *rollouts, struct policy_rollout *rollout,
                        int64_t expect, const char *who, const char *role, gtm_store_done_fn *done,
                        void *arg) GTM_MUST_CHECK;

#endif
