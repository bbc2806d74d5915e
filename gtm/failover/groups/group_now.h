/* SPDX-License-Identifier: Apache-2.0
 *
 * A group at this moment, as gtm_groups_now (groups.h) gives it. Control thread.
 */
#ifndef GTM_FAILOVER_GROUPS_GROUP_NOW_H
#define GTM_FAILOVER_GROUPS_GROUP_NOW_H

#include "gtm/failover/groups/executor.h"
#include "gtm/operations/operations.h"

struct policy_survey;

/* All that replication/core/machine.h asks for. It points into itself, and is good until control
 * returns to the loop. */
struct gtm_group_now {
    struct repl_group group;
    struct repl_world world;
    struct gtm_operation op;
    int64_t op_revision, orders_head;
    const struct policy_survey *survey;
    const struct gtm_rule *room_rule; /* by which missing room blocks; NULL: there is none */
    bool room_overridden;
    struct gtm_limits limits;
    struct gtm_limits_source limits_source;
    char closed[REPL_RULES_BYTES], drained[REPL_DRAINED_BYTES];
    char forbidden[REPL_TEXT_BYTES], unwritable[REPL_TEXT_BYTES];
};

#endif
