/* SPDX-License-Identifier: Apache-2.0
 *
 * A traffic shift, which moves a region's traffic away in steps, as an operation
 * (gtm/model/operation.h). Pure; any thread.
 *
 *     gate ──► move ──► gate ──► … ──► move ──► DONE          held: PARKED at a gate
 *
 * A shift's progress is read from its override (struct policy_shift), never counted in the
 * operation. So a step that was taken by a node of a version without the journal is found done, and
 * is not taken again.
 */
#ifndef GTM_POLICIES_OPERATIONS_SHIFT_MACHINE_H
#define GTM_POLICIES_OPERATIONS_SHIFT_MACHINE_H

#include "gtm/model/operation.h"
#include "policies/operations/rules.h"

/* The ctx of this machine's turns. */
struct policy_shift_world {
    /* from the override; a turn takes one step at most, or holds it */
    struct policy_shift shift;
    const char *held_why;
    int64_t now_ms; /* Unix time */
    /* Asks the safety rules whether the shift may become `next`. Returns "" for yes, NULL if that
     * cannot be told now, or else the reason against it, which must outlive the turn. If gate is
     * NULL, a turn only records what the override says. */
    const char *(*gate)(void *arg, const struct policy_shift *next);
    void *arg;
};
extern const struct gtm_machine policy_shift_machine;

/* When the pause before the next gate ends; 0 = never (held, or all steps are taken). */
int64_t policy_shift_due_ms(const struct policy_shift *shift);
/* Whether op can be the operation of this shift. It cannot if it is ahead of the shift, as after a
 * restore of etcd. */
bool policy_shift_fits(const struct gtm_operation *op, const struct policy_shift *shift);
/* Takes one turn, which changes op and world->shift in place. A PARKED operation runs again once
 * its shift is no longer held. */
void policy_shift_turn(struct gtm_operation *op, struct policy_shift_world *world);

#endif
