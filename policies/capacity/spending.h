/* SPDX-License-Identifier: Apache-2.0
 *
 * Decides when a fleet's cost is worth reporting. Only an excess that lasts counts, so a short peak
 * raises no problem. Pure; each state has one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_SPENDING_H
#define GTM_POLICIES_CAPACITY_SPENDING_H

#include <stdint.h>

#define POLICY_ABOVE_PLAN     1.2 /* actual ÷ plan, for three hours */
#define POLICY_FAR_ABOVE_PLAN 1.5 /* the same, for one hour */
#define POLICY_EFFICIENT      0.7 /* cheapest ÷ actual; less for an hour is inefficient */

/* Monthly costs: of what runs now, of the plan, and of the cheapest mix. Negative = unknown. */
struct policy_spent {
    double actual, plan, cheapest;
};

/* The three kinds of excess, by the thresholds above. */
enum policy_waste { POLICY_ABOVE = 0, POLICY_FAR_ABOVE, POLICY_INEFFICIENT, POLICY_WASTES };

/* The state for one fleet. Zero-initialise it. */
struct policy_spending {
    uint64_t lasted_ms[POLICY_WASTES]; /* how long each excess has lasted */
    double mean;       /* of `actual`, over about a day; a peak does not break a month's budget */
    uint64_t known_ms; /* for how long `actual` has been known */
};

/* Records that the costs were `spent` for step_ms. An unknown cost neither begins nor ends an
 * excess. */
void policy_spending_step(struct policy_spending *spending, const struct policy_spent *spent,
                          uint64_t step_ms);
/* Returns whether this excess has lasted long enough to be reported. */
bool policy_spending_has(const struct policy_spending *spending, enum policy_waste waste);
/* Returns cheapest ÷ actual, or -1 if that is unknown. */
double policy_efficiency(const struct policy_spent *spent);

#endif
