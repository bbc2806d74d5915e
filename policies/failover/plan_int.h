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

/* plan_run.c. Puts the step into a state, raises its serial, and sets t->changed. With text NULL
 * the step keeps its text. */
void plan__enter(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state,
                 const char *text);
/* Starts or restarts the step. state is UNDOING if the run rolls back, and else RUNNING. */
void plan__start_step(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state);

/* plan_hook.c. Enters the first phase of a hook that plan__start_step has just started. */
void plan__hook_start(struct policy_plan_turn *t, unsigned i);
/* Takes the turn of a hook that is BUSY or HALTED: reads its answer, and enters the next phase. */
void plan__hook_turn(struct policy_plan_turn *t, unsigned i);
/* Returns whether the step is a hook whose forward call may still take effect. */
bool plan__hook_in_flight(const struct policy_plan_turn *t, unsigned i);

/* plan_commands.c. Call it before the step starts or acts. If the plan or the step's forecast has
 * changed since it was approved, it asks for those approvals again and returns false. */
bool plan__check_approval(struct policy_plan_turn *t, unsigned i);

#endif
