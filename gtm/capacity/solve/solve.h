/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the cheapest instance mix for a problem of policies/capacity/mix.h, with the solver CBC.
 * CBC may crash or hang, and only one thread of a process may use it. So only gtm-solve, tests and
 * benchmarks link this. Times are processor time.
 */
#ifndef GTM_CAPACITY_SOLVE_SOLVE_H
#define GTM_CAPACITY_SOLVE_SOLVE_H

#include "policies/capacity/mix.h"

#define SOLVE_GAP 0.01 /* a plan that is within this share of the lower bound is good enough */

/* gtm-solve uses SOLVE_BEST. The others run one method alone, for comparison. */
enum solve_method {
    SOLVE_BEST = 0,  /* two steps; the single model if they miss the gap; then relaxed plans */
    SOLVE_TWO_STEPS, /* a linear programme over all sites, then whole instances site by site */
    SOLVE_SINGLE,    /* one integer programme over all sites */
    SOLVE_ROUNDED    /* the linear programme, rounded up and repaired */
};

/* Fills *ret, and blocks for about mix->cpu_ms at most. If no plan keeps all rules, ret->found is
 * false, and SOLVE_BEST takes as long again to find plans that break few. Fails only with
 * GTM_ENOMEM. */
int solve_mix(const struct policy_mix *mix, enum solve_method method,
              struct policy_mix_answer *ret) GTM_MUST_CHECK;

#endif
