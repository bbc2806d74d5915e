/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of gtm/capacity/solve. The budget is no row of any model: the cheapest plan
 * keeps it, or none does.
 */
#ifndef GTM_CAPACITY_SOLVE_SOLVE_INT_H
#define GTM_CAPACITY_SOLVE_SOLVE_INT_H

#include "gtm/capacity/solve/solve.h"

#define SOLVE_ALL_SITES (-1)

struct solve_ask {
    int site;     /* or SOLVE_ALL_SITES, with the rows of their losses */
    int64_t need; /* units of that one site */
    bool whole;   /* else the linear programme */
    double gap;
    int64_t cpu_ms;
    const struct policy_mix_plan *start; /* one that holds, or NULL */
};

struct solve_result {
    bool found, impossible;
    double bound;                        /* of the aim; negative: unknown */
    int64_t units[POLICY_MIX_SITES_MAX]; /* rounded down */
};

/* One model, one run. The sites asked for are written to plan if something is found, fractions
 * rounded up. GTM_ENOMEM. */
int solve_model(const struct policy_mix *mix, const struct solve_ask *ask,
                struct policy_mix_plan *plan, struct solve_result *ret) GTM_MUST_CHECK;

/* The best plan but for the budget, by `until_ms`. */
int solve_cheapest(const struct policy_mix *mix, int64_t until_ms,
                   struct policy_mix_answer *ret) GTM_MUST_CHECK;
/* Adds to answer->ways. */
int solve_ways_out(const struct policy_mix *mix, int64_t until_ms,
                   struct policy_mix_answer *answer) GTM_MUST_CHECK;
int64_t solve_now_ms(void);

#endif
