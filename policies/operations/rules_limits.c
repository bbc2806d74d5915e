/* SPDX-License-Identifier: Apache-2.0
 *
 * The safety rules that limit moves of writers. Pure; see rules.h.
 */
#include "gtm/model/schema/schema_forms.h"
#include "policies/operations/rules_int.h"

#include <inttypes.h>

static void groups_moving(const struct policy_move *move, struct policy_ruling *v)
{
    bool full = move->moving + 1 > v->rule->max;
    bool passes = v->rule->when == GTM_RULE_PLANNED && !move->planned;
    policy__rule_says(
        v,
        !full    ? POLICY_RULE_OK
        : passes ? POLICY_RULE_WARNED
                 : POLICY_RULE_BLOCKED,
        "database clusters that move %u → %u, at most %g%s", move->moving, move->moving + 1,
        v->rule->max,
        full && !passes ? ": its turn comes when one has moved (gtmctl operation list)" : "");
}

static void auto_failovers(const struct policy_move *move, struct policy_ruling *v)
{
    unsigned count = 0;
    char time[32];
    for (unsigned i = 0; i < move->failovers_count; i++)
        count += move->failovers_ago_ms[i] < v->rule->time_ms;
    bool bad = move->automatic && count + 1 > v->rule->max;
    policy__rule_says(v, bad ? POLICY_RULE_BLOCKED : POLICY_RULE_OK,
                      "automatic failovers within %s: %u, at most %g%s",
                      gtm_duration_format(v->rule->time_ms, time), count, v->rule->max,
                      bad ? "; another needs an approval" : "");
}

static void store_steady(const struct policy_move *move, struct policy_ruling *v)
{
    char time[32];
    gtm_duration_format(v->rule->time_ms, time);
    if (move->steady_ms >= v->rule->time_ms)
        policy__rule_says(v, POLICY_RULE_OK, "etcd has been healthy for %s", time);
    else
        policy__rule_says(v, move->automatic ? POLICY_RULE_BLOCKED : POLICY_RULE_OK,
                          "etcd is known to be healthy for only %" PRIu64
                          " s of %s; an automatic failover needs an approval",
                          move->steady_ms / 1000, time);
}

void policy_limit(const struct gtm_rule *rule, const struct policy_move *move,
                  struct policy_ruling *ret)
{
    *ret = (struct policy_ruling){.rule = rule};
    if (rule->kind == GTM_RULE_GROUPS_MOVING)
        groups_moving(move, ret);
    else if (rule->kind == GTM_RULE_AUTO_FAILOVERS)
        auto_failovers(move, ret);
    else if (rule->kind == GTM_RULE_STORE_STEADY)
        store_steady(move, ret);
}
