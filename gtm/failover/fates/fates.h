/* SPDX-License-Identifier: Apache-2.0
 *
 * What fates would take of the cluster as it runs: policies/failover/fate.h with the nodes that are
 * registered, the present primaries and the survey of room.
 *
 *     the control thread: a look ──► a helper thread: the table ──► problems, the API
 *
 * The control thread, unless a function says otherwise.
 */
#ifndef GTM_FAILOVER_FATES_FATES_H
#define GTM_FAILOVER_FATES_FATES_H

#include "gtm/capacity/capacity.h"
#include "gtm/cluster/cluster.h"
#include "gtm/coord/module.h"
#include "gtm/failover/groups/groups.h"
#include "policies/failover/fate.h"

struct gtm_fates;

/* All is borrowed. cluster and groups NULL: a standalone node. */
struct gtm_fates_parts {
    const struct gtm_in_force *now;
    const struct gtm_cluster *cluster;
    const struct gtm_groups *groups;
    struct gtm_capacity *capacity;
};

/* One moment. It holds references and copies only, so that any thread may use and free it. */
struct gtm_fates_look {
    struct policy_fate_of of;
    struct policy_fate_running running;
    struct gtm_intent *intent;
    struct policy_survey *survey;
};
/* only: a group of the intent in force, or NULL. NULL: out of memory. */
struct gtm_fates_look *gtm_fates_look(const struct gtm_fates_parts *parts,
                                      const struct gtm_group *only);
void gtm_fates_look_free(struct gtm_fates_look *look); /* NULL is fine */

/* While the configuration states fates, the module computes their table every few seconds, and
 * reports as problems what no file shows. Copies parts. Returns NULL when memory runs out. */
struct gtm_fates *gtm_fates_new(const struct gtm_host *host, const struct gtm_fates_parts *parts);
extern const struct gtm_module gtm_fates_module;

#endif
