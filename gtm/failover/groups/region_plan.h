/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's commands for the evacuation or failback of a region (regions.h): whether it may
 * begin, and how it is resumed or aborted. Nothing is written before gtm_region_commit. To begin
 * one, call the functions in the order of this file. Control thread.
 */
#ifndef GTM_FAILOVER_GROUPS_REGION_PLAN_H
#define GTM_FAILOVER_GROUPS_REGION_PLAN_H

#include "gtm/base/sha.h"
#include "gtm/failover/groups/regions.h"

/* The safety checks of a plan. */
struct gtm_region_gates {
    struct gtm_json *all, *blocked_by; /* borrowed from the item */
    bool blocked;
    char hash[GTM_SHA256_HEX_BYTES]; /* of what the groups risk, which an operator approves */
};
/* Adds the lists "gates" and "blocked_by" to a RegionPlan, for the checks to fill. */
void gtm_region_gates_init(struct gtm_region_gates *gates, struct gtm_json *item);
void gtm_region_add_gate(struct gtm_region_gates *gates, const char *name,
                         enum policy_rule_word result, const char *fmt, ...) GTM_PRINTF(4, 5);

/* Gives a new operation its id, subject and direction, by the regions in its roster. */
void gtm_region_prepare(struct gtm_region_run *r, const struct gtm_machine *machine);
/* Checks that nothing else has the region, and that the target is not down. */
void gtm_region_check_subject(const struct gtm_region_run *r, struct gtm_region_gates *gates);
/* Checks the plan of the override from gtm_region_check_users. A rule that only waits for headroom
 * does not block. */
void gtm_region_check_override(struct gtm_region_run *r, const struct gtm_order_plan *plan,
                               struct gtm_region_gates *gates);
/* Call it after each gtm_region_check_group. What the group may lose becomes part of the hash. */
void gtm_region_note_risk(struct gtm_region_run *r, unsigned index, struct gtm_region_gates *gates);
/* Checks that something can move, and that the hash is the approved one. That may be NULL: any. */
void gtm_region_check_moves(const struct gtm_region_run *r, const char *approved,
                            struct gtm_region_gates *gates);
/* Begins r->op, with a wait for headroom if some is lacking. */
void gtm_region_begin(struct gtm_region_run *r, const struct gtm_machine *machine);

/* Reads the operation into *r, and changes it. One whose roster is unreadable can still be aborted.
 * Returns the errors of gtm_region_read, or GTM_ESTATE, with err. */
int gtm_region_resume_or_abort(struct gtm_region_run *r, const char *id, bool aborts,
                               const char *by, struct gtm_error *err) GTM_MUST_CHECK;

#endif
