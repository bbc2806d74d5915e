/* SPDX-License-Identifier: Apache-2.0
 *
 * A traffic shift as an operation (gtm/model/operation.h):
 *
 *     gate ──► move ──► gate ──► … ──► move ──► DONE          held: PARKED at a gate
 *
 * How far a shift has come is read from its order, never counted in the operation. So a step that
 * somebody else took (a node of a version without the journal) is found done, and not taken again.
 * Pure; any thread.
 */
#ifndef GTM_POLICIES_OPERATIONS_SHIFT_MACHINE_H
#define GTM_POLICIES_OPERATIONS_SHIFT_MACHINE_H

#include "gtm/model/operation.h"
#include "policies/operations/rules.h"

/* The ctx of its turns. */
struct policy_shift_world {
    struct policy_shift shift; /* as ordered; a turn takes at most one step in it, or holds it */
    const char *held_why;
    int64_t now_ms; /* Unix time */
    /* May it become `next`? "" = yes, NULL = that cannot be told now; else why not, which must
     * outlive the turn. Without a gate a turn only records what the order says. */
    const char *(*gate)(void *arg, const struct policy_shift *next);
    void *arg;
};
extern const struct gtm_machine policy_shift_machine;

/* When the pause before the next gate ends; 0 = never (held, or all steps are taken). */
int64_t policy_shift_due_ms(const struct policy_shift *shift);
/* Can op lead to this shift? Not when it is ahead of it, as after a restore. */
bool policy_shift_fits(const struct gtm_operation *op, const struct policy_shift *shift);
/* One turn, in place. A PARKED one whose order is not held any more runs again. */
void policy_shift_turn(struct gtm_operation *op, struct policy_shift_world *world);

#endif
