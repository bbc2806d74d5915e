/* SPDX-License-Identifier: Apache-2.0
 *
 * The cheapest instance mix, with CBC. CBC may crash or hang, and is for one thread of a process:
 * only gtm-solve, tests and benchmarks link this. Times are processor time.
 */
#ifndef GTM_CAPACITY_SOLVE_SOLVE_H
#define GTM_CAPACITY_SOLVE_SOLVE_H

#include "policies/capacity/mix.h"

#define SOLVE_GAP 0.01 /* above the bound: near enough */

enum solve_method {
    SOLVE_BEST = 0,  /* two steps; the single model if they stay above the gap; then ways out */
    SOLVE_TWO_STEPS, /* these three alone, for comparison */
    SOLVE_SINGLE,
    SOLVE_ROUNDED /* the linear programme, rounded up and repaired */
};

/* Within about mix->cpu_ms, and as much again for ways out. GTM_ENOMEM. */
int solve_mix(const struct policy_mix *mix, enum solve_method method,
              struct policy_mix_answer *ret) GTM_MUST_CHECK;

#endif
