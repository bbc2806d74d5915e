/* SPDX-License-Identifier: Apache-2.0
 *
 * Written outages of three equal regions, with the configuration of gtmctl init.
 */
#include "tests/sim/outages/world.h"

#define A    1u
#define B    2u
#define C    4u
#define ALL  (~0u)
#define EVER 9999

static const struct {
    const char *name;
    struct plan plan;
} scenarios[] = {
    {"clean-loss", {.most = 2.3, .end_s = 80, .faults = {{REGION_LOST, A, 0, EVER}}}},
    {"errors", {.most = 2, .end_s = 180, .reports = true, .faults = {{ERRORS, A, 0, EVER, 0.3}}}},
    {"slow-with-checks", {.most = 3, .end_s = 180, .faults = {{SLOWNESS, A, 0, EVER, 0.3, true}}}},
    {"errors-with-checks", {.most = 2, .end_s = 180, .faults = {{ERRORS, A, 0, EVER, 0.3, true}}}},
    {"checks-fail-everywhere",
     {.most = 1, .end_s = 180, .faults = {{CHECK_ERRORS, ALL, 0, EVER, 0.3}}}},
    {"flapping", {.most = 1, .end_s = 180, .faults = {{FLAPPING, A, 0, EVER, 20}}}},
    {"loss-at-60",
     {.most = 5, .utilisation = 0.6, .end_s = 90, .faults = {{REGION_LOST, A, 0, EVER}}}},
    {"loss-at-60-with-retries",
     {.most = 1,
      .utilisation = 0.6,
      .reports = true,
      .retries = 2,
      .end_s = 180,
      .faults = {{REGION_LOST, A, 0, EVER}}}},
    {"loss-at-75",
     {.most = 14,
      .utilisation = 0.75,
      .reports = true,
      .judged_from_s = 30,
      .end_s = 70,
      .faults = {{REGION_LOST, A, 0, EVER}}}},
    {"after-loss-at-72",
     {.most = 1,
      .utilisation = 0.72,
      .reports = true,
      .judged_from_s = 130,
      .end_s = 200,
      .faults = {{REGION_LOST, A, 0, 120}}}},
    {"cold-return",
     {.most = 0.5,
      .utilisation = 0.45,
      .checks_bypass = true,
      .pool_keys = "failback: {hold: 5s, ramp: 5m},",
      .judged_from_s = 20,
      .end_s = 120,
      .faults = {{SERVERS_SILENT, A, 0, 10, .cold = true}}}},
    {"after-shared-outage",
     {.most = 1,
      .utilisation = 0.55,
      .reports = true,
      .checks_bypass = true,
      .pool_keys = "failback: {hold: 30s, ramp: 5m},",
      .judged_from_s = 22,
      .end_s = 40,
      .faults = {{SLOWNESS, ALL, 0, 10, 1, true, .stagger_s = 1}}}},
    {"capacity-lost",
     {.most = 1,
      .utilisation = 0.6,
      .reports = true,
      .checks_bypass = true,
      .end_s = 120,
      .faults = {{CAPACITY_LOST, A, 0, EVER, 0.6}}}},
    {"users-cut", {.most = 8, .reports = true, .end_s = 120, .faults = {{USERS_CUT, A, 0, EVER}}}},
    {"last-region-recovers",
     {.most = 0.01,
      .utilisation = 0.25,
      .judged_from_s = 22,
      .end_s = 45,
      .faults = {{SERVERS_SILENT, B, 0, 12},
                 {REGION_LOST, A, 9, EVER},
                 {REGION_LOST, C, 9, EVER}}}},
    {"errors-by-proxy",
     {.most = 2,
      .end_s = 180,
      .reports = true,
      .by_proxy = true,
      .faults = {{ERRORS, A, 0, EVER, 0.3}}}},
    {"home-after-errors",
     {.most = 0.01,
      .most_away = 0.01,
      .judged_from_s = 300,
      .end_s = 320,
      .reports = true,
      .faults = {{ERRORS, A, 0, 60, 0.3}}}},
    {"errors-everywhere",
     {.most = 30.1,
      .most_away = 1,
      .end_s = 180,
      .reports = true,
      .faults = {{ERRORS, ALL, 0, EVER, 0.3}}}},
    {"errors-follow-users",
     {.most = 10.1,
      .most_away = 0.01,
      .judged_from_s = 120, /* after the second attempt */
      .end_s = 600,
      .reports = true,
      .faults = {{BAD_REQUESTS, A, 0, EVER, 0.3}}}},
    {"short-stall",
     {.most = 0.01,
      .most_away = 0.01,
      .judged_from_s = 20,
      .end_s = 80,
      .faults = {{SLOWNESS, ALL, 0, 2.5, 1, true}}}},
    {"wrong-check-at-70",
     {.most = 3,
      .by_default = true,
      .utilisation = 0.7,
      .end_s = 180,
      .faults = {{CHECK_ERRORS, A, 0, EVER, 1}}}},
    {"broken-at-40",
     {.most = 0.01,
      .by_default = true,
      .judged_from_s = 5,
      .end_s = 60,
      .faults = {{ERRORS, A, 0, EVER, 1, true}}}},
    {"checks-mostly-fail-everywhere",
     {.most = 0.01,
      .by_default = true,
      .utilisation = 0.7,
      .ttl_s = 30,
      .end_s = 180,
      .faults = {{CHECK_ERRORS, ALL, 0, EVER, 0.92}}}},
    {"checks-recover-one-by-one",
     {.most = 0.5,
      .by_default = true,
      .utilisation = 0.75,
      .checks_bypass = true,
      .end_s = 90,
      .faults = {{CHECK_ERRORS, ALL, 0, 20, 1, .stagger_s = 1.5}}}},
    {"flapping-at-75",
     {.most = 12,
      .by_default = true,
      .utilisation = 0.75,
      .end_s = 120,
      .faults = {{FLAPPING, A, 0, EVER, 10}}}},
    {"standby-out-of-reach",
     {.most = 14,
      .by_default = true,
      .steer = "failover",
      .reports = true,
      .end_s = 60,
      .faults = {{USERS_CUT, B, 0, EVER}, {ERRORS, A, 0, EVER, 0.1}}}},
    {"last-region-overloaded",
     {.most = 27,
      .by_default = true,
      .utilisation = 0.45,
      .judged_from_s = 20,
      .end_s = 80,
      .faults = {{REGION_LOST, B | C, 0, EVER}}}},
    {"noise",
     {.most = 1.01,
      .most_away = 1e-6,
      .errors = 0.01,
      .packet_loss = 0.03,
      .reports = true,
      .end_s = 3600}},
};

const char *plan_scenario(size_t n, struct plan *p)
{
    if (n >= sizeof(scenarios) / sizeof(scenarios[0]))
        return NULL;
    *p = scenarios[n].plan;
    p->regions = 3;
    p->servers_per_region = 1;
    p->ttl_s = p->ttl_s ? p->ttl_s : 1;
    p->queue_s = 2;
    p->autoshift = !p->by_default;
    p->steer = p->steer ? p->steer : "nearest";
    p->pool_keys = p->pool_keys ? p->pool_keys : INIT_KEYS;
    p->report_s = p->report_s > 0 ? p->report_s : 2.5;
    p->utilisation = p->utilisation > 0 ? p->utilisation : 0.4;
    for (int r = 0; r < p->regions; r++)
        p->demand[r] = 30 * p->utilisation;
    plan_place(p, false);
    return scenarios[n].name;
}
