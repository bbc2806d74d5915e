/* SPDX-License-Identifier: Apache-2.0
 *
 * The gate `limits` of a move of a writer: the rules that limit such moves
 * (policies/operations/rules.h), held against a copy of the store. The executor's thread and the
 * control thread each ask with their own.
 *
 * Any node may begin a move. So one that was counted writes "head/moves", and is committed only if
 * that is as it was read: of two that saw the same free place, one fails and looks again.
 */
#ifndef GTM_FAILOVER_GROUPS_LIMITS_H
#define GTM_FAILOVER_GROUPS_LIMITS_H

#include "policies/operations/rules.h"
#include "replication/store/table.h"

/* {"v":1,"group":NAME,"store_epoch":N}: whose move began last. */
#define GTM_MOVES_HEAD "head/moves"

/* What the control thread knows. Plain data, so that it outlives its intent. */
struct gtm_limits {
    size_t count;
    struct gtm_limit {
        char name[GTM_NAME_MAX + 1];
        enum gtm_rule_kind kind;
        enum gtm_rule_when when;
        double max;
        uint64_t time_ms;
        bool overridden;
    } rules[GTM_RULE_LIMITS_MAX];
    char unapproved[REPL_TEXT_BYTES]; /* of a closed gate with `when: unapproved`; "" = none is */
    uint64_t troubled_ms; /* when the store was last seen unwell; monotonic, 0 = never */
};

/* All borrowed. */
struct gtm_limits_source {
    const struct gtm_limits *limits;
    const struct gtm_store *store;
    struct repl_table *table; /* of that store */
};
/* Gives the world that gate, if there is a rule for it. source must outlive the world. */
void gtm_limits_join(const struct gtm_limits_source *source, struct repl_world *world);

#endif
