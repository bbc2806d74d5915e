/* SPDX-License-Identifier: Apache-2.0
 *
 * A store whose etcd has lost its majority is made again from the newest copy that a node has. Any
 * node does it, without a leader:
 *
 *   look at etcd ► ask every node for its card ► choice.h ► fetch that copy and its chunks ►
 *   content.h ► gtm_store_etcd_renew (a higher epoch, which all follow) ► the audit chain
 *
 * Nothing is written before the last two steps, and nodes follow only when all is there: one that
 * ends in the middle is run again. Control thread.
 */
#ifndef GTM_CLUSTER_RECOVER_RECOVER_H
#define GTM_CLUSTER_RECOVER_RECOVER_H

#include "gtm/cluster/cluster.h"
#include "gtm/cluster/recover/content.h"
#include "gtm/cluster/recover/message.h"
#include "gtm/coord/keys.h"
#include "gtm/coord/module.h"

struct gtm_recover;

typedef void gtm_recover_node_fn(void *arg, const char *name, const char *region, const char *api);

/* Everything is borrowed. */
struct gtm_recover_opts {
    struct gtm_cluster *cluster;
    /* Visits the nodes that this node knows of, beside those in its copy of the store. */
    void (*nodes)(void *ctx, gtm_recover_node_fn *visit, void *arg);
    void *ctx;
};
/* A node that comes back to a store that was recovered without it reports what it alone had.
 * Callers that still wait when the module stops get GTM_ESTATE. Returns NULL when memory runs out.
 */
struct gtm_recover *gtm_recover_new(const struct gtm_host *host,
                                    const struct gtm_recover_opts *opts);
extern const struct gtm_module gtm_recover_module;

/* This node's word on its copy (message.h), with the nodes that it knows. New. */
struct gtm_json *gtm_recover_word(const struct gtm_recover *recover);

/* Copied. */
struct gtm_recover_ask {
    bool dry_run;
    const char *node;   /* whose copy; NULL = the newest */
    const char *expect; /* "plan" of a dry run that an operator has seen; NULL = any */
    const char *who, *role, *reason;
};
/* report: as deploy/openapi.yaml has it; the receiver's, NULL unless err->code is 0. A refusal is a
 * report that is not `done`. GTM_ECONFLICT: something has changed meanwhile. */
typedef void gtm_recover_fn(void *arg, const struct gtm_error *err, struct gtm_json *report);
/* done comes once, later. GTM_ECONFLICT: this node is at it already. GTM_ELIMIT, GTM_ENOMEM. */
int gtm_recover_begin(struct gtm_recover *recover, const struct gtm_recover_ask *ask,
                      gtm_recover_fn *done, void *arg, struct gtm_error *err) GTM_MUST_CHECK;

#endif
