/* SPDX-License-Identifier: Apache-2.0
 *
 * Operations of regions (replication/core/region.h) on a node, a standalone one too. The node that
 * wrote one last goes on with it; any controller does when that one has not for a second. Control
 * thread, since the safety rules are there.
 */
#ifndef GTM_FAILOVER_GROUPS_REGIONS_H
#define GTM_FAILOVER_GROUPS_REGIONS_H

#include "gtm/coord/module.h"
#include "gtm/failover/groups/group_now.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"
#include "replication/core/region.h"

#define GTM_REGION_SUBJECT "region/"

/* All borrowed. */
struct gtm_region_parts {
    const struct gtm_clock *clock; /* its time of day is that of most nodes */
    const struct gtm_in_force *now;
    struct gtm_store *store;
    struct gtm_state *state;
    struct gtm_operations *operations;
    struct gtm_groups *groups; /* NULL: a standalone node */
};

/* --- one operation (region.c) --- */

/* Too large for a stack. */
struct gtm_region_run {
    struct gtm_region_parts parts;
    struct gtm_operation op;
    int64_t revision;                       /* GTM_STORE_ABSENT: it has not begun */
    const struct gtm_store_change *only_if; /* goes with its commit; may be NULL */
    struct repl_roster roster;
    struct repl_tally tally;
    /* Of the group that was looked at last. */
    struct gtm_group_now now;
    struct repl_move_look look;
    struct repl_move found; /* its state, primary and operation */
};

/* NULL: it is of another kind. */
const struct gtm_machine *gtm_region_machine(const struct gtm_operation *op);
/* Errors of gtm_journal_get, and GTM_EINVAL: it is of another kind. Where only the roster is
 * missed, op and revision are set. */
int gtm_region_read(struct gtm_region_run *r, const char *id, struct gtm_error *err) GTM_MUST_CHECK;
/* Enters the groups that roster.region and roster.back mean now. */
void gtm_region_enrol(struct gtm_region_run *r);
/* Looks at one group of the roster, and counts it in the tally. */
void gtm_region_look(struct gtm_region_run *r, unsigned index);
/* The same for its users; *ret is the order that moves them. */
void gtm_region_users(struct gtm_region_run *r, struct gtm_order_change *ret);
/* Notes in the tally which room that order has to wait for, by its plan. */
void gtm_region_room(struct gtm_region_run *r, const struct gtm_order_plan *plan);
/* Gives the groups' operations new ids, so that each is tried once more. */
void gtm_region_new_round(struct gtm_region_run *r);
/* Operation and roster. Of entry: who, role, verb and why; NULL: none. As gtm_store_commit. */
int gtm_region_commit(struct gtm_region_run *r, const struct gtm_audit_entry *entry,
                      gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;
/* repl_way_back, by the lineage in the store. */
int gtm_group_way_back(const struct gtm_store *store, const struct repl_view *view,
                       const char *region);

/* --- going on with them (regions.c) --- */

struct gtm_regions;
/* Copies parts. Returns NULL when memory runs out. */
struct gtm_regions *gtm_regions_new(const struct gtm_host *host,
                                    const struct gtm_region_parts *parts);
extern const struct gtm_module gtm_regions_module;

#endif
