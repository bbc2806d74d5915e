/* SPDX-License-Identifier: Apache-2.0
 *
 * Which nodes may run together: those whose levels (gtm/model/level.h) differ by at most one.
 *
 * A node that would come in beside one that is further away is refused. As a handover it fails, so
 * that the running process goes on. As a plain start it answers queries, but neither registers nor
 * changes anything until that other node has gone. A node that has run in the cluster at its level
 * is never refused because of an older one, or a single forgotten host could shut all others out.
 *
 * All functions belong to the control thread.
 */
#ifndef GTM_CLUSTER_LEVELS_H
#define GTM_CLUSTER_LEVELS_H

#include "gtm/base/json.h"
#include "gtm/base/problems.h"
#include "gtm/coord/store.h"
#include "gtm/model/tables/node.h"

#define GTM_LEVELS_TEXT_BYTES 200
#define GTM_LEVELS_STEP                                                                         \
    "upgrade the oldest nodes first, one release at a time; or stop all nodes and agents, and " \
    "upgrade them together"

/* Returns the level that a node's entry states or implies; 0 if it is below 3, or unknown. */
unsigned gtm_level_of_entry(const struct gtm_json *entry);
/* Appends the names by which level 3 knows that a node is not older than itself. */
void gtm_level_add_features(struct gtm_json *list, unsigned level);

/* Is a node registered whose level is too far from this one's? Then `why` names it. */
bool gtm_levels_are_apart(const struct gtm_store *store, char why[GTM_LEVELS_TEXT_BYTES]);
/* Must the node of this name stay out of the cluster? Then `why` says because of whom. */
bool gtm_levels_refuse(const struct gtm_store *store, const char *name,
                       char why[GTM_LEVELS_TEXT_BYTES]);
/* The same before a handover, by the running process's saved copy of etcd. Blocks for the disk. */
bool gtm_levels_refuse_handover(const struct gtm_node *node, char why[GTM_LEVELS_TEXT_BYTES]);
/* Names a node of the cluster, running or not, that is below GTM_LEVEL; false if there is none. */
bool gtm_levels_find_older(const struct gtm_store *store, char ret_name[GTM_NAME_MAX + 1]);
/* Adds the problem NodeTooOld. */
void gtm_levels_problems(const struct gtm_store *store, struct gtm_problem_list *list);

#endif
