/* SPDX-License-Identifier: Apache-2.0
 *
 * An upgrade starts nothing. Earlier versions accepted some parts of the configuration and did
 * nothing with them. Those parts begin to act when an operator has put the configuration in force
 * with this version: by an apply of files while no older node is registered, or on a standalone
 * node by a reload. A standalone node also begins when it starts with a new data_dir, or with a
 * configuration in which nothing would begin. The file data_dir/begun keeps that.
 *
 * For alerts, capacity, drills and plans, a cluster keeps in intent/cur from which revision on they
 * act. A rollback and a delete leave that as it is. Their modules ask gtm_begun_now.
 *
 * Monitors of kind postgresql and redis are left out when the configuration is read, so a cluster
 * keeps their mark in the manifest of each revision. A rollback to a revision in which they waited
 * therefore stops them again.
 *
 * All functions belong to the control thread, unless they say otherwise.
 */
#ifndef GTM_CONFIG_BEGUN_H
#define GTM_CONFIG_BEGUN_H

#include "gtm/base/problems.h"
#include "gtm/coord/store.h"
#include "gtm/model/feature.h"
#include "gtm/traffic/publish/publish.h"

struct gtm_intent_sync;

/* Zero-initialise. */
struct gtm_begun {
    bool alone;           /* a standalone node has begun */
    int64_t cur_revision; /* of intent/cur in the store, when it was read last */
    int64_t from_rev;     /* what it said; 0 = not yet */
};

/* May alerts, capacity, drills and plans act? sync is NULL on a standalone node. While intent/cur
 * is missing or damaged, what it said last holds. */
bool gtm_begun_now(struct gtm_begun *begun, const struct gtm_intent_sync *sync);
/* Call this at the start, before anything is written into data_dir. It does nothing in a cluster.
 */
void gtm_begun_open(struct gtm_begun *begun, const struct gtm_node *node);
/* Notes that a configuration is in force; `ordered` if an operator's reload brought it. It does
 * nothing in a cluster. */
void gtm_begun_installed(struct gtm_begun *begun, const struct gtm_in_force *now, bool ordered);
/* Adds the problem WaitsToBegin for each part that waits. */
void gtm_begun_problems(struct gtm_begun *begun, const struct gtm_intent_sync *sync,
                        const struct gtm_in_force *now, struct gtm_problem_list *list);
/* Does a standalone node's data_dir say that monitors of databases have begun? Reads a file; any
 * thread. */
bool gtm_begun_monitors(const struct gtm_node *node);

/* Appends {"kind","name"} to the array for each part of the configuration that begins with the
 * feature. Pure. */
void gtm_begun_list(const struct gtm_intent *intent, enum gtm_feature feature,
                    struct gtm_json *list);

#endif
