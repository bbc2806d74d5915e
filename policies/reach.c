/* SPDX-License-Identifier: Apache-2.0
 *
 * See reach.h. Pure.
 */
#include "policies/reach.h"

#include <string.h>

#define BACK_WAITS 3u

bool policy_reach_measures(const struct gtm_monitor *monitor)
{
    return monitor->kind != GTM_MONITOR_EXEC && monitor->kind != GTM_MONITOR_PUSH &&
           monitor->kind != GTM_MONITOR_PROMETHEUS;
}

bool policy_reach_lost(const char *result)
{
    return strcmp(result, "timeout") == 0 || strcmp(result, "unreachable") == 0;
}

bool policy_reach_believed(size_t failing, size_t known)
{
    return failing * 100 < known * POLICY_REACH_TROUBLE;
}

enum policy_reach_word policy_reach_word(const struct policy_vote *votes, size_t count,
                                         unsigned region, enum gtm_health world)
{
    bool lost = false, elsewhere = false;
    for (const struct policy_vote *vote = votes; vote < votes + count; vote++) {
        bool down = vote->health == GTM_HEALTH_DOWN;
        if (!vote->fit || vote->health == GTM_HEALTH_UNKNOWN)
            continue;
        if (vote->region != region)
            elsewhere = elsewhere || !down;
        else if (!down || !vote->lost)
            return POLICY_REACH_REACHED;
        else
            lost = lost || !vote->troubled;
    }
    if (!lost)
        return POLICY_REACH_SILENT;
    return elsewhere && world != GTM_HEALTH_DOWN ? POLICY_REACH_CUT_OFF : POLICY_REACH_MOOT;
}

enum policy_reach_word policy_reach_merge(const unsigned counts[POLICY_REACH_MOOT + 1],
                                          unsigned down, unsigned needed)
{
    unsigned cut = counts[POLICY_REACH_CUT_OFF], moot = counts[POLICY_REACH_MOOT];
    unsigned all = cut + moot + counts[POLICY_REACH_REACHED] + counts[POLICY_REACH_SILENT];
    unsigned spare = needed == 0 || needed > all ? 0 : all - needed; /* monitors that may fail */
    if (cut + moot > 0 && cut + moot + down > spare)
        return moot + down > spare ? POLICY_REACH_MOOT : POLICY_REACH_CUT_OFF;
    return counts[POLICY_REACH_REACHED] > 0 ? POLICY_REACH_REACHED : POLICY_REACH_SILENT;
}

uint64_t policy_reach_wait_ms(unsigned interval_ms, unsigned timeout_ms)
{
    return (uint64_t)interval_ms + timeout_ms + POLICY_REACH_GRACE_MS;
}

static uint64_t since(uint64_t since_ms, bool holds, uint64_t now_ms)
{
    return !holds ? 0 : since_ms ? since_ms : now_ms;
}

static bool lasted(uint64_t since_ms, uint64_t ms, uint64_t now_ms)
{
    return since_ms && now_ms - since_ms >= ms;
}

bool policy_reach_step(struct policy_reach *reach, enum policy_reach_word word, uint64_t wait_ms,
                       uint64_t now_ms)
{
    bool reached = reach->out && word == POLICY_REACH_REACHED;
    bool against =
        reach->out ? reached || word == POLICY_REACH_SILENT : word == POLICY_REACH_CUT_OFF;
    uint64_t back_ms = BACK_WAITS * wait_ms;
    reach->against_ms = since(reach->against_ms, against, now_ms);
    reach->reached_ms = since(reach->reached_ms, reached, now_ms);
    bool turns = reach->out
                     ? lasted(reach->reached_ms, back_ms, now_ms) ||
                           lasted(reach->against_ms, back_ms + POLICY_REACH_SILENT_MS, now_ms)
                     : lasted(reach->against_ms, wait_ms, now_ms);
    if (turns)
        *reach = (struct policy_reach){.out = !reach->out};
    return turns;
}
