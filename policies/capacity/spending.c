/* SPDX-License-Identifier: Apache-2.0
 *
 * See spending.h.
 */
#include "policies/capacity/spending.h"

#include <math.h>

#define HOUR_MS UINT64_C(3600000)

double policy_efficiency(const struct policy_spent *spent)
{
    return spent->cheapest >= 0 && spent->actual > 0 ? spent->cheapest / spent->actual : -1;
}

static void track_duration(uint64_t *lasted_ms, bool known, bool holds, uint64_t step_ms)
{
    if (known)
        *lasted_ms = holds ? *lasted_ms + step_ms : 0;
}

void policy_spending_step(struct policy_spending *spending, const struct policy_spent *spent,
                          uint64_t step_ms)
{
    bool both = spent->actual >= 0 && spent->plan >= 0;
    track_duration(&spending->lasted_ms[POLICY_ABOVE], both,
                   spent->actual > POLICY_ABOVE_PLAN * spent->plan, step_ms);
    track_duration(&spending->lasted_ms[POLICY_FAR_ABOVE], both,
                   spent->actual > POLICY_FAR_ABOVE_PLAN * spent->plan, step_ms);
    track_duration(&spending->lasted_ms[POLICY_INEFFICIENT],
                   spent->actual >= 0 && spent->cheapest >= 0,
                   spent->cheapest < POLICY_EFFICIENT * spent->actual, step_ms);
    if (spent->actual < 0 || step_ms == 0)
        return;
    spending->known_ms += step_ms;
    double weight = (double)step_ms / fmin((double)spending->known_ms, 24.0 * HOUR_MS);
    spending->mean += (spent->actual - spending->mean) * fmin(weight, 1);
}

bool policy_spending_has(const struct policy_spending *spending, enum policy_waste waste)
{
    return spending->lasted_ms[waste] >= (waste == POLICY_ABOVE ? 3 : 1) * HOUR_MS;
}
