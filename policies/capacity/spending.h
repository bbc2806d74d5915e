/* SPDX-License-Identifier: Apache-2.0
 *
 * When what a fleet costs is worth telling: only what lasts. Pure; one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_SPENDING_H
#define GTM_POLICIES_CAPACITY_SPENDING_H

#include <stdbool.h>
#include <stdint.h>

#define POLICY_ABOVE_PLAN     1.2 /* actual ÷ plan, for three hours */
#define POLICY_FAR_ABOVE_PLAN 1.5 /* for one */
#define POLICY_EFFICIENT      0.7 /* cheapest ÷ actual; less for an hour */

/* A month of it. Negative = unknown. */
struct policy_spent {
    double actual, plan, cheapest;
};

enum policy_waste { POLICY_ABOVE = 0, POLICY_FAR_ABOVE, POLICY_INEFFICIENT, POLICY_WASTES };

/* Zero-initialise. */
struct policy_spending {
    uint64_t lasted_ms[POLICY_WASTES];
    double mean; /* of `actual`, over about a day; a peak does not break a month's budget */
    uint64_t known_ms;
};

/* It has been so for step_ms. What is unknown neither begins nor ends anything. */
void policy_spending_step(struct policy_spending *spending, const struct policy_spent *spent,
                          uint64_t step_ms);
bool policy_spending_is(const struct policy_spending *spending, enum policy_waste waste);
double policy_efficiency(const struct policy_spent *spent); /* negative: unknown */

#endif
