/* SPDX-License-Identifier: Apache-2.0
 *
 * See history.h. Pure.
 */
#include "health/history.h"

#define DEAD_CHECKS 14 /* in a row without an answer */

static uint32_t latest(uint32_t bits, unsigned checks)
{
    return bits & ((UINT32_C(1) << checks) - 1);
}

void health_history_add(struct health_history *h, enum health_sample sample)
{
    if (h->dead && sample == HEALTH_SAMPLE_FAILED) {
        h->failed = 1;
        return;
    }
    h->failed *= !h->dead;
    h->failed = latest(h->failed << 1 | (sample != HEALTH_SAMPLE_PASSED), HEALTH_HISTORY_CHECKS);
    h->late = latest(h->late << 1 | (sample == HEALTH_SAMPLE_LATE), HEALTH_HISTORY_CHECKS);
    h->dead = sample == HEALTH_SAMPLE_UNREACHED || !latest(~h->failed | h->late, DEAD_CHECKS);
    if (h->dead) { /* one failure is left to say that it takes connections */
        h->failed = sample != HEALTH_SAMPLE_UNREACHED;
        h->late = 0;
    }
}

unsigned health_history_failures(const struct health_history *h, unsigned checks)
{
    return (unsigned)__builtin_popcount(latest(h->failed, checks));
}

static int runs(const struct health_history *h)
{
    return __builtin_popcount(h->failed & ~(h->failed >> 1));
}

/* One run of failures is an outage, or the start of one. */
bool health_history_struggles(const struct health_history *h)
{
    return h->late || runs(h) > 1;
}

bool health_history_repeats(const struct health_history *h)
{
    return runs(h) > 2 || __builtin_popcount(h->late) > 2;
}

enum health_struggle health_history_level(const struct health_history *h)
{
    unsigned all = health_history_failures(h, HEALTH_HISTORY_CHECKS);
    if (!health_history_struggles(h))
        return HEALTH_STEADY;
    if (!health_history_repeats(h))
        return HEALTH_STRUGGLES;
    if (all >= HEALTH_HISTORY_CHECKS / 2)
        return HEALTH_FAILS_MOSTLY;
    return all >= 5 || health_history_failures(h, 10) >= 4 ? HEALTH_FAILS_OFTEN : HEALTH_STRUGGLES;
}
