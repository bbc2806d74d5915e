/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files behind plan_run.h share. Pure.
 */
#ifndef GTM_POLICIES_FAILOVER_PLAN_INT_H
#define GTM_POLICIES_FAILOVER_PLAN_INT_H

#include "policies/failover/plan_run.h"

static inline uint64_t plan__waited_ms(const struct policy_plan_turn *t, int64_t since_ms)
{
    return t->world.now_ms > since_ms ? (uint64_t)(t->world.now_ms - since_ms) : 0;
}

/* plan_run.c. text NULL: the present one stays. */
void plan__enter(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state,
                 const char *text);
/* Begins its way there (RUNNING) or back (UNDOING), also anew. */
void plan__set_out(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state);

/* plan_hook.c */
void plan__hook_set_out(struct policy_plan_turn *t, unsigned i);
void plan__hook_turn(struct policy_plan_turn *t, unsigned i);
/* A call of its way there may still have an effect. */
bool plan__hook_in_flight(const struct policy_plan_turn *t, unsigned i);

/* plan_words.c. Before step i begins. False: its approval is void, and is asked for again. */
bool plan__still_agreed(struct policy_plan_turn *t, unsigned i);

#endif
