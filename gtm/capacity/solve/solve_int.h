/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the solver (solve.h) share. No model has the budget as a constraint: either the
 * cheapest plan keeps it, or none does. until_ms is a time of solve_now_ms. Functions fail only
 * with GTM_ENOMEM; to find no plan is not an error.
 */
#ifndef GTM_CAPACITY_SOLVE_SOLVE_INT_H
#define GTM_CAPACITY_SOLVE_SOLVE_INT_H

#include "gtm/capacity/solve/solve.h"

#define SOLVE_ALL_SITES (-1)

/* What one run of CBC is to solve. */
struct solve_request {
    int site;       /* or SOLVE_ALL_SITES, which adds the constraints for their losses */
    int64_t need;   /* the units that this one site must run */
    bool integer;   /* false: the linear programme, which ignores the next fields */
    double gap;     /* as SOLVE_GAP */
    int64_t cpu_ms; /* the time limit */
    const struct policy_mix_plan *start; /* a valid plan that CBC has to beat, or NULL */
};

/* The outcome of such a run. */
struct solve_result {
    bool found, impossible;              /* impossible: proven, or `start` cannot be beaten */
    double bound;                        /* no plan has a lower score; negative: unknown */
    int64_t units[POLICY_MIX_SITES_MAX]; /* by site, rounded down */
};

/* Builds one model, and runs CBC once. If it finds a solution, the requested sites are written to
 * plan, with fractions rounded up. */
int solve_model(const struct policy_mix *mix, const struct solve_request *req,
                struct policy_mix_plan *plan, struct solve_result *ret) GTM_MUST_CHECK;

/* Fills *ret with the best plan that it finds by until_ms, regardless of the budget. */
int solve_cheapest(const struct policy_mix *mix, int64_t until_ms,
                   struct policy_mix_answer *ret) GTM_MUST_CHECK;
/* For an answer without a plan: adds to answer->relaxed plans that break few rules, and by little.
 * If it comes upon a plan that breaks none, that becomes answer->plan instead. */
int solve_relaxed(const struct policy_mix *mix, int64_t until_ms,
                  struct policy_mix_answer *answer) GTM_MUST_CHECK;
/* Returns the processor time of this thread. */
int64_t solve_now_ms(void);

#endif
