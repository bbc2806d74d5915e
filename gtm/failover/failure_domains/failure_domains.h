/* SPDX-License-Identifier: Apache-2.0
 *
 * Shows what the loss of each failure domain would take from the running cluster. It gives
 * policies/failover/domain.h what no file shows: the registered nodes, the present primaries, and
 * the measured loads and capacities.
 *
 *     the control thread: a view ──► a helper thread: the table ──► problems, the API
 *
 * Control thread, unless a comment says otherwise.
 */
#ifndef GTM_FAILOVER_FAILURE_DOMAINS_FAILURE_DOMAINS_H
#define GTM_FAILOVER_FAILURE_DOMAINS_FAILURE_DOMAINS_H

#include "gtm/capacity/capacity.h"
#include "gtm/cluster/cluster.h"
#include "gtm/coord/module.h"
#include "gtm/failover/groups/groups.h"
#include "policies/failover/domain.h"

struct gtm_failure_domains;

/* All is borrowed. On a standalone node `cluster` and `groups` are NULL. */
struct gtm_failure_domains_opts {
    const struct gtm_in_force *now;
    const struct gtm_cluster *cluster;
    const struct gtm_groups *groups;
    struct gtm_capacity *capacity;
};

/* The cluster at one moment; pass `input` to policy_domains_new. A view holds only references and
 * copies, so any thread may use and free it. It must outlive the tables made from it. */
struct gtm_failure_domains_view {
    struct policy_domain_input input;
    struct policy_domain_running running;
    struct gtm_intent *intent;
    struct policy_survey *survey;
};
/* Returns a new view, or NULL when memory runs out. `only` limits it to one group of the active
 * configuration, and may be NULL. */
struct gtm_failure_domains_view *
gtm_failure_domains_capture(const struct gtm_failure_domains_opts *opts,
                            const struct gtm_group *only);
void gtm_failure_domains_view_free(struct gtm_failure_domains_view *view); /* NULL is fine */

/* Creates the state of gtm_failure_domains_module, which frees it. While the configuration states
 * failure domains, the module computes their table every few seconds, and reports as problems what
 * no file shows. Copies *opts. Returns NULL when memory runs out. */
struct gtm_failure_domains *gtm_failure_domains_new(const struct gtm_host *host,
                                                    const struct gtm_failure_domains_opts *opts);
extern const struct gtm_module gtm_failure_domains_module;

#endif
