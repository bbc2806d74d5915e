/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs the evacuation or failback of a region (replication/core/failover/region.h), on a standalone
 * node too. The node that last wrote an operation owns it and continues it. Any controller takes it
 * over when the owner has left due work undone for a second. Everything runs on the control thread,
 * because the safety rules are evaluated there.
 */
#ifndef GTM_FAILOVER_GROUPS_REGIONS_H
#define GTM_FAILOVER_GROUPS_REGIONS_H

#include "gtm/coord/module.h"
#include "gtm/failover/groups/group_now.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"
#include "replication/core/failover/region.h"

#define GTM_REGION_SUBJECT "region/" /* an operation's subject is this and the region's name */

/* The other modules that these operations need. All is borrowed. */
struct gtm_region_parts {
    const struct gtm_clock *clock; /* its time of day is that of most nodes */
    const struct gtm_in_force *now;
    struct gtm_store *store;
    struct gtm_state *state;
    struct gtm_operations *operations;
    struct gtm_groups *groups; /* NULL: a standalone node */
};

/* --- one operation (region.c) --- */

/* One operation, with its roster (the groups that it moves) and the tally of how far they have
 * come. Allocate it zeroed, since it is too large for a stack, and set `parts`. Then call
 * gtm_region_read, or fill in `op` and `roster` for a new operation, before the other functions. */
struct gtm_region_run {
    struct gtm_region_parts parts;
    struct gtm_operation op;
    int64_t revision;                       /* of `op`; GTM_STORE_ABSENT = not begun */
    const struct gtm_store_change *only_if; /* a further condition of its commit; may be NULL */
    struct repl_roster roster;
    struct repl_tally tally;
    /* The results of the last gtm_region_check_group. */
    struct gtm_group_now now;
    struct repl_move_status status;
    struct repl_move found; /* the group's state, primary and operation */
};

/* Returns the operation's state machine, or NULL if it is no evacuation or failback. */
const struct gtm_machine *gtm_region_machine(const struct gtm_operation *op);
/* Reads the operation and its roster, and clears the tally. Returns the errors of gtm_journal_get,
 * GTM_EINVAL for another kind of operation, or GTM_EPARSE if only the roster cannot be read; `op`
 * and `revision` are set then. */
int gtm_region_read(struct gtm_region_run *r, const char *id, struct gtm_error *err) GTM_MUST_CHECK;
/* Fills the roster with the groups that must move now: those that write in roster.region, or with
 * roster.back those that failovers have moved out of it. */
void gtm_region_fill_roster(struct gtm_region_run *r);
/* Evaluates the roster's group at `index`, and adds it to the tally. Call it once for each
 * group. */
void gtm_region_check_group(struct gtm_region_run *r, unsigned index);
/* Notes in the tally whether the region's users are moved already. *ret becomes the override that
 * moves them; nothing is written. */
void gtm_region_check_users(struct gtm_region_run *r, struct gtm_order_change *ret);
/* Notes in the tally which headroom that override must wait for, by the override's plan. Call
 * gtm_region_check_users first. */
void gtm_region_note_headroom(struct gtm_region_run *r, const struct gtm_order_plan *plan);
/* Gives the groups' operations new ids, so that each is tried once more. */
void gtm_region_new_round(struct gtm_region_run *r);
/* Commits the operation and its roster, and makes this node the owner. `entry` has who, role, verb
 * and why for the audit chain, or is NULL. Errors and `done` are as in gtm_store_commit. */
int gtm_region_commit(struct gtm_region_run *r, const struct gtm_audit_entry *entry,
                      gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;
/* Returns the member that a failback is for, or REPL_NOBODY, by the group's lineage in the store.
 * `region` is as in repl_failback_target. */
int gtm_group_failback_target(const struct gtm_store *store, const struct repl_view *view,
                              const char *region);

/* --- the module that advances them (regions.c) --- */

struct gtm_regions;
/* Creates the state of gtm_regions_module, which frees it. Copies *parts. Returns NULL when memory
 * runs out. */
struct gtm_regions *gtm_regions_new(const struct gtm_host *host,
                                    const struct gtm_region_parts *parts);
extern const struct gtm_module gtm_regions_module;

#endif
