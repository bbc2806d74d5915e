/* SPDX-License-Identifier: Apache-2.0
 *
 * A group at this moment, as gtm_groups_read_now (groups.h) fills it in. Control thread.
 */
#ifndef GTM_FAILOVER_GROUPS_GROUP_NOW_H
#define GTM_FAILOVER_GROUPS_GROUP_NOW_H

#include "gtm/failover/groups/executor.h"
#include "gtm/operations/operations.h"

struct policy_survey;

/* Everything that replication/core/failover/machine.h needs to plan or decide. The struct points
 * into itself and into the group table: do not copy it, and use it only until control returns to
 * the loop. */
struct gtm_group_now {
    struct repl_group group;
    struct repl_world world;
    struct gtm_operation op;            /* valid if world.op points to it */
    int64_t op_revision, orders_head;   /* for struct gtm_group_write */
    const struct policy_survey *survey; /* loads and capacities; NULL = unknown */
    /* The rule by which a lack of headroom blocks a move; NULL = there is none. */
    const struct gtm_rule *headroom_rule;
    bool headroom_overridden;
    /* The rest is storage that `world` points to. */
    struct gtm_limits limits;
    struct gtm_limits_source limits_source;
    char refusing_rules[REPL_RULES_BYTES], drained[REPL_DRAINED_BYTES];
    char forbidden[REPL_TEXT_BYTES], unwritable[REPL_TEXT_BYTES];
};

#endif
