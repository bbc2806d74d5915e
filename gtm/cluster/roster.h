/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes that belong to the cluster, running or not. "node/<name>" goes with its node's lease,
 * so each node also writes "known/<name>", which stays until `gtmctl node forget`:
 *
 *     {"v":1,"node","region","roles","build","level","api","missing":MS}
 *
 * Whoever has seen a node absent for 30 s adds "missing". So all nodes report it alike, also after
 * their own restart. The node removes it when it returns. Control thread.
 */
#ifndef GTM_CLUSTER_ROSTER_H
#define GTM_CLUSTER_ROSTER_H

#include "gtm/base/problems.h"
#include "gtm/cluster/registry.h"
#include "gtm/coord/store.h"

#define GTM_KNOWN_KEY_PREFIX "known/"
#define GTM_HOST_KEY_PREFIX  "host/" /* gtm/cluster/joins/joins.h */
#define GTM_KNOWN_KEY_BYTES  80

struct gtm_peers;

/* Visits each known node that is not registered now and not removed, by name. Its state is
 * "missing". */
void gtm_roster_each_absent(const struct gtm_store *store,
                            void (*visit)(void *arg, const struct gtm_node_entry *node), void *arg);
bool gtm_roster_knows(const struct gtm_store *store, const char *name);
bool gtm_roster_is_registered(const struct gtm_store *store, const char *name);
/* Whether the node of this name is on a host that has been removed from the cluster. */
bool gtm_roster_is_removed(const struct gtm_store *store, const char *name);
/* The step of a commit that forgets the node. It borrows `key`, which is filled in. */
struct gtm_store_change gtm_roster_forget(const struct gtm_store *store, const char *name,
                                          char key[GTM_KNOWN_KEY_BYTES]);
/* The nodes that an emergency drain or a recovery would miss. cluster and peers may be NULL. */
void gtm_roster_problems(const struct gtm_cluster *cluster, const struct gtm_peers *peers,
                         struct gtm_problem_list *list);

#endif
