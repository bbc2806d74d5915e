/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files behind plan_run.h share. Pure. i is the index of a step in t->plan.
 */
#ifndef GTM_POLICIES_FAILOVER_PLAN_INT_H
#define GTM_POLICIES_FAILOVER_PLAN_INT_H

#include "policies/failover/plan_run.h"

static inline uint64_t plan__waited_ms(const struct policy_plan_turn *t, int64_t since_ms)
{
    return t->world.now_ms > since_ms ? (uint64_t)(t->world.now_ms - since_ms) : 0;
}

/* plan_run.c. Puts the step into a state, raises its serial, and sets t->changed. It copies text;
 * with NULL the step keeps its own. Unless it is an approval, the step must not already be in
 * UNDONE, STAYS or CANCELLED: that aborts the process. */
void plan__enter(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state,
                 const char *text);
/* Starts or restarts the step. state is UNDOING if the run rolls back, and else RUNNING. */
void plan__start_step(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state);

/* plan_hook.c. Sets the first phase of a hook that plan__start_step has just started: LOOKS if it
 * runs forward and has a `look`; else CALLS, or BACKS_OFF if it cannot be called yet. It only
 * changes the record, and makes no call itself. */
void plan__hook_start(struct policy_plan_turn *t, unsigned i);
/* Reads a hook's answer, and moves it to its next phase or state when that is due. The step must be
 * in RUNNING or UNDOING, or blocked in STANDS or STUCK. A blocked one can only finish, when its
 * `look` gives the wanted answer. */
void plan__hook_turn(struct policy_plan_turn *t, unsigned i);
/* Returns whether the step is a hook whose forward call may still take effect. */
bool plan__hook_in_flight(const struct policy_plan_turn *t, unsigned i);

/* plan_commands.c. Call it before the step starts or acts going forward, never for a rollback. If
 * the plan or the step's forecast has changed since it was approved, it asks for those approvals
 * again and returns false. */
bool plan__check_approval(struct policy_plan_turn *t, unsigned i);

#endif
