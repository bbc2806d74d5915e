/* SPDX-License-Identifier: Apache-2.0
 *
 * A target's schedule, run ahead in virtual time with probes that nobody answers. See health.h.
 */
#include "health/health.h"
#include "health/schedule.h"

#define NS_PER_MS UINT64_C(1000000)

uint64_t health_silence_ms(const struct gtm_monitor *monitor, const struct health_report *report,
                           int64_t now_wall_ms)
{
    const struct health_rules rules = health_rules_of(monitor);
    int64_t ago_ms = now_wall_ms - report->last_wall_ms + (int64_t)(report->last_latency_us / 1000);
    uint64_t wait_ms = ago_ms < 0                   ? rules.interval_ms
                       : ago_ms < rules.interval_ms ? rules.interval_ms - (uint64_t)ago_ms
                                                    : 0;
    if (monitor->kind == GTM_MONITOR_PUSH)
        return wait_ms + (uint64_t)rules.interval_ms * (rules.fall - 1);
    struct health_schedule schedule;
    struct gtm_rand rand;
    uint64_t now_ns = 0;
    unsigned slot = 0;
    bool changed = false;
    gtm_rand_seed(&rand, 1);
    health_schedule_init(&schedule, &rules, GTM_HEALTH_UP, now_ns, 1, &rand);
    schedule.phase_ns = schedule.due_ns = now_ns;
    schedule.average_us = (uint32_t)report->average_latency_us;
    schedule.round_trip_us = report->round_trip_us;
    while (schedule.damping.health != GTM_HEALTH_DOWN)
        if (health_schedule_step(&schedule, now_ns, &slot, &changed) == HEALTH_STEP_NONE)
            now_ns = health_schedule_wake_ns(&schedule);
    return wait_ms + now_ns / NS_PER_MS;
}
