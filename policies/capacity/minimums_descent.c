/* SPDX-License-Identifier: Apache-2.0
 *
 * A minimum of replicas rises at once, and falls in steps. An autoscaler may drop its replicas the
 * moment that its minimum falls, so the minimum has to be the slow one. See minimums.h.
 */
#include "gtm/base/assert.h"
#include "policies/capacity/minimums.h"

#define GAP_MS 2000 /* a longer time without a call does not count as quiet */

void policy_descent_begin(struct policy_descent *descent, int64_t minimum, uint64_t now_ms)
{
    *descent = (struct policy_descent){.minimum = minimum, .slot_ms = now_ms, .stepped_ms = now_ms};
    for (unsigned i = 0; i < POLICY_DESCENT_SLOTS; i++)
        descent->peaks[i] = minimum;
}

static int64_t update_peak(struct policy_descent *descent, const struct policy_descent_pace *pace,
                           int64_t wanted, uint64_t now_ms)
{
    uint64_t slot_ms = pace->quiet_ms / (POLICY_DESCENT_SLOTS - 1) + 1;
    if (now_ms - descent->slot_ms > slot_ms + GAP_MS)
        descent->slot_ms = now_ms - slot_ms;
    for (; now_ms - descent->slot_ms >= slot_ms; descent->slot_ms += slot_ms) {
        descent->slot = (descent->slot + 1) % POLICY_DESCENT_SLOTS;
        descent->peaks[descent->slot] = wanted;
    }
    if (wanted > descent->peaks[descent->slot])
        descent->peaks[descent->slot] = wanted;
    int64_t peak = -1;
    for (unsigned i = 0; i < POLICY_DESCENT_SLOTS; i++)
        if (descent->peaks[i] > peak)
            peak = descent->peaks[i];
    return peak;
}

int64_t policy_descent_step(struct policy_descent *descent, const struct policy_descent_pace *pace,
                            int64_t wanted, bool held, int64_t not_below, uint64_t now_ms)
{
    if (wanted > descent->minimum)
        descent->minimum = wanted;
    int64_t aim =
        update_peak(descent, pace, held || wanted < 0 ? descent->minimum : wanted, now_ms);
    if (aim < not_below)
        aim = not_below;
    if (aim >= descent->minimum || now_ms - descent->stepped_ms < pace->step_ms)
        return descent->minimum;
    /* Either counts as wanting the present minimum, which is then the peak of the quiet time. */
    gtm_invariant(!held && wanted >= 0,
                  "a minimum does not fall while it is held or demand is unknown");
    gtm_invariant(aim >= wanted, "a minimum does not fall below what is wanted now");
    int64_t step = (int64_t)((double)descent->minimum * POLICY_DESCENT_STEP);
    int64_t next = descent->minimum - (step > 1 ? step : 1);
    descent->minimum = next > aim ? next : aim;
    descent->stepped_ms = now_ms;
    return descent->minimum;
}
