/* SPDX-License-Identifier: Apache-2.0
 *
 * The gate `limits` of a failover or switchover. It evaluates the safety rules that limit such
 * moves (policies/operations/rules.h) against a copy of the store. The executor's thread and the
 * control thread each use it with their own copy.
 *
 * Any node may begin a move. So a move that a rule has counted against the others writes
 * "head/moves", and commits only if that key is as it was read. Of two nodes that saw the same free
 * slot, one fails and decides again.
 */
#ifndef GTM_FAILOVER_GROUPS_LIMITS_H
#define GTM_FAILOVER_GROUPS_LIMITS_H

#include "policies/operations/rules.h"
#include "replication/store/table.h"

/* {"v":1,"group":NAME,"store_epoch":N}: the group whose move began last. */
#define GTM_MOVES_HEAD "head/moves"

/* The rules, as the control thread has read them. Plain data, so that it can be copied to another
 * thread and outlive its configuration. */
struct gtm_limits {
    size_t count;
    struct gtm_limit {
        char name[GTM_NAME_MAX + 1];
        enum gtm_rule_kind kind;
        enum gtm_rule_when when;
        double max;
        uint64_t time_ms;
        bool overridden; /* an operator allows this move to break the rule */
    } rules[GTM_RULE_LIMITS_MAX];
    /* Why a rule with `when: unapproved` holds automatic failovers for an approval; "" = none
     * does. */
    char unapproved[REPL_TEXT_BYTES];
    uint64_t unhealthy_ms; /* when etcd was last seen unhealthy; monotonic, 0 = never */
};

/* What the gate reads. All is borrowed. */
struct gtm_limits_source {
    const struct gtm_limits *limits;
    const struct gtm_store *store;
    struct repl_table *table; /* of that store */
};
/* Sets world->limits to this gate, or to NULL if no rule limits moves. Call it before the world is
 * used for a plan or a decision. `source` must outlive the world. */
void gtm_limits_set_gate(const struct gtm_limits_source *source, struct repl_world *world);

#endif
