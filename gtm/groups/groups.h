/* SPDX-License-Identifier: Apache-2.0
 *
 * Replicated groups on a node of a cluster, as its control thread has to do with them:
 *
 *      the intent ──► group/<name>/spec ──► agents, executors (gtm/operations/executor.h)
 *                                                     │
 *      names (gtm/publish), problems, the API ◄── own, sync, reports
 *
 * A controller runs an executor while the store has a group. Control thread.
 */
#ifndef GTM_GROUPS_GROUPS_H
#define GTM_GROUPS_GROUPS_H

#include "gtm/operations/operations.h"

struct gtm_groups;

/* Borrowed. */
struct repl_table *gtm_groups_table(const struct gtm_groups *groups);

/* Why a group of the intent has no spec in the store yet, and what to do; false: it has one. groups
 * NULL: a standalone node. */
bool gtm_groups_waits(const struct gtm_groups *groups, const struct gtm_intent *intent,
                      const char *group, char out[REPL_TEXT_BYTES]);

/* All that replication/core/machine.h asks for. It points into itself, and is good until control
 * returns to the loop. */
struct gtm_group_now {
    struct repl_group group;
    struct repl_world world;
    struct gtm_operation op;
    int64_t op_revision, orders_head;
    char forbidden[REPL_TEXT_BYTES];
};
/* For the safety rules: is the move a planned one, and which of them may be broken ("a,b"; may be
 * NULL). Errors of repl_table_get; GTM_EINVAL: there is no such rule. */
int gtm_groups_now(const struct gtm_groups *groups, const char *group, bool planned,
                   const char *overridden, struct gtm_group_now *ret,
                   struct gtm_error *err) GTM_MUST_CHECK;

#endif
