/* SPDX-License-Identifier: Apache-2.0
 *
 * What must hold: after each write of the store, after each turn of a node, and in the end.
 */
#include "tests/sim/drills/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HOLD_MAX_MS 110000u
#define SLACK_MS    500u /* for a node to look at its clock, and for clocks that differ */
#define ABORT_MS    2000u
#define DETECT_MS   4000u   /* two probes, and the way through the store */
#define END_MS      200000u /* after the last trouble, beyond the drill's own time */
#define REAL        (1u << T_OPERATOR | 1u << T_REAL_FAILURE | 1u << T_OUTAGE)

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void follow(const struct gtm_operation *op)
{
    if (sim.id[0] && strcmp(sim.id, op->id) != 0)
        sim_fail(HONEST, "one slot has two runs: %s and %s", sim.id, op->id);
    memcpy(sim.id, op->id, sizeof(sim.id));
    enum policy_drill_step step = policy_drill_step(op);
    if (gtm_operation_ended(op)) {
        sim.step = POLICY_DRILL_STEPS;
        sim.ended_ms = sim.now;
        sim_say("the drill has ended: %s",
                op->why[0] ? op->why : op->steps[op->steps_count - 1].found);
    } else if (step != sim.step) {
        sim.step = step;
        sim.step_ms[step] = sim.now;
        sim_say("step %s, by %s", gtm_operation_step(op), op->owner);
        troubles_at(step);
    }
}

void check_written(const struct change *change)
{
    struct gtm_operation op;
    const char *key = change->key, *value = change->value;
    if (strcmp(key, "practice") == 0) {
        sim_say("the order: %s", !value ? "deleted" : strstr(value, "\"ended\"") ? value : "put");
        if (value && !strstr(value, "\"ended\""))
            sim.renewed_ms = sim.now;
        sim.withdrawn_ms = sim.renewed_ms == sim.now ? 0
                           : sim.withdrawn_ms        ? sim.withdrawn_ms
                                                     : sim.now;
    }
    if (value && begins(key, GTM_OPERATION_PREFIX) &&
        gtm_operation_parse(value, strlen(value), &op, NULL) == GTM_OK &&
        strcmp(op.kind, GTM_DRILL_KIND) == 0)
        follow(&op);
    if ((begins(key, "group/") && !sim.restores) || begins(key, GTM_RUN_PREFIX "region/") ||
        (begins(key, "cool/") && !(sim.befallen & 1u << T_OPERATOR)))
        sim_fail(ONLY_PRETENDS, "a drill has written %s", key);
}

/* --- a node --- */

static void note_order(struct node *n)
{
    const struct gtm_state_practice *practice = gtm_state_practice(n->base.state);
    uint64_t soak_ms = sim.step_ms[POLICY_DRILL_SOAK];
    if (practice->on == n->on)
        return;
    n->on = practice->on;
    n->since_ms = sim.now;
    n->fell_ms = 0;
    sim_say("%s: the order %s%s", n->base.name,
            n->on ? "is in force" : "has ended: ", practice->why);
    if (!n->on && (!soak_ms || sim.now + SLACK_MS < soak_ms + sim.duration_ms))
        sim.cut_short = true;
}

static void check_comes_home(const struct node *n)
{
    uint64_t hold_ms = policy_drill_hold_ms(sim.duration_ms);
    uint64_t back_ms = sim.step_ms[POLICY_DRILL_RETURN];
    if (sim.now < n->awake_ms + SLACK_MS)
        return;
    if (n->on && (hold_ms > HOLD_MAX_MS || sim.now > sim.renewed_ms + hold_ms + SLACK_MS))
        sim_fail(COMES_HOME, "%s obeys an order that was last renewed %" PRIu64 " ms ago",
                 n->base.name, sim.now - sim.renewed_ms);
    if (n->on && back_ms && sim.now > back_ms + hold_ms + SLACK_MS)
        sim_fail(COMES_HOME, "%s obeys the order long after the way back began", n->base.name);
    if (n->on && cluster.store_full && only_trouble(T_STORE_FULL) &&
        sim.now > sim.full_ms + ABORT_MS)
        sim_fail(COMES_HOME, "%s obeys the order beside a store that is full", n->base.name);
    uint64_t from_ms = n->since_ms > n->awake_ms ? n->since_ms : n->awake_ms;
    if (!n->on && sim.id[0] && !(sim.befallen & REAL) && sim.now > from_ms + RAMP_MS + 2000 &&
        node_share(n, DRILLED) < GTM_SHARE_FULL)
        sim_fail(COMES_HOME, "%s has sent only %u of 1000 users home after the ramp", n->base.name,
                 node_share(n, DRILLED));
}

/* Also by an order that comes and goes within one turn, as the node catches up with the store. */
static void check_stays_home(struct node *n)
{
    unsigned share = node_share(n, DRILLED);
    if (share < n->share && sim.withdrawn_ms && sim.now > sim.withdrawn_ms + SLACK_MS &&
        !(sim.befallen & REAL))
        sim_fail(COMES_HOME, "%s sends users away %" PRIu64 " ms after the order has ended",
                 n->base.name, sim.now - sim.withdrawn_ms);
    n->share = share;
}

static void check_gives_way(struct node *n)
{
    const struct gtm_facts *facts = gtm_state_facts(n->base.state);
    bool drained = sim.ordered_ms && gtm_orders_get(&facts->orders, "region/r0");
    bool fails_over = sim.befallen & 1u << T_FAILOVER && table_get(&n->base.copy, FAILOVER_KEY);
    n->failover_ms = !fails_over ? 0 : n->failover_ms ? n->failover_ms : sim.now;
    if (n->on && drained)
        sim_fail(GIVES_WAY, "%s obeys the drill beside an operator's order", n->base.name);
    if (n->on && fails_over && sim.now > n->failover_ms + SLACK_MS &&
        sim.now > n->since_ms + SLACK_MS)
        sim_fail(GIVES_WAY, "%s obeys the drill beside a failover", n->base.name);
    if (only_trouble(T_ABORT) && n->on && sim.aborted_ms && sim.now > sim.aborted_ms + ABORT_MS)
        sim_fail(GIVES_WAY, "%s obeys the drill %u ms after its abort", n->base.name, ABORT_MS);
    if (only_trouble(T_OPERATOR) && sim.ordered_ms && !drained && sim.now > sim.ordered_ms + 1000 &&
        sim.now < sim.ordered_ms + 2000)
        sim_fail(GIVES_WAY, "%s has not got an operator's order within a second", n->base.name);
    for (int e = 0; e < NODES && only_trouble(T_REAL_FAILURE); e++)
        if (sim.dead[e] && sim.now > sim.failed_ms + DETECT_MS && node_share(n, e))
            sim_fail(GIVES_WAY, "%s still sends users to the dead e%d", n->base.name, e);
}

/* Databases, alerts and the gate go by this health. */
static void check_only_pretends(const struct node *n)
{
    if (!(sim.befallen & (1u << T_REAL_FAILURE | 1u << T_OUTAGE)) &&
        gtm_facts_endpoint_health(gtm_state_facts(n->base.state), 0, DRILLED) == GTM_HEALTH_DOWN)
        sim_fail(ONLY_PRETENDS, "%s takes a pretended failure for a real one", n->base.name);
    if (n->on && n->fell_ms && sim.now > n->fell_ms + 10 && sim.now > n->awake_ms + SLACK_MS)
        sim_fail(sim.loss ? ONLY_PRETENDS : GIVES_WAY, "%s obeys the drill after a real failure",
                 n->base.name);
}

void check_node(struct node *n)
{
    note_order(n);
    check_comes_home(n);
    check_stays_home(n);
    check_gives_way(n);
    check_only_pretends(n);
}

/* --- the end --- */

static void check_outage(const struct gtm_json *report)
{
    const struct gtm_json *synthetic = gtm_json_get(report, "scouts");
    const struct gtm_json *m = gtm_json_first(gtm_json_get(report, "measures"));
    uint64_t left_ms = sim.step_ms[POLICY_DRILL_LEAVE];
    uint64_t taken_ms = (uint64_t)gtm_json_i64(synthetic, "taken_ms", 0);
    while (m && !strstr(gtm_json_str(m, "what", ""), "without an answer"))
        m = gtm_json_next(m);
    if (!left_ms || sim.restores || (sim.troubles & ~(1u << T_OUTAGE | 1u << T_NONE)))
        return;
    bool within = sim.outage_from >= left_ms && sim.outage_until + SLACK_MS < taken_ms;
    if (!within && sim.outage_from && sim.outage_from < taken_ms)
        return;
    double truth = within ? (double)(sim.outage_until - sim.outage_from) : 0;
    double to = gtm_json_num(m, "actual", -1), from = gtm_json_num(m, "at_least", 0);
    if (to < truth || to > truth + 2 * POLICY_OUTAGE_INTERVAL_MS || from > truth)
        sim_fail(TRUE_OUTAGE, "an outage of %.0f ms is reported as %.0f to %.0f", truth, from, to);
}

static enum gtm_drill_outcome check_report(void)
{
    char key[64];
    snprintf(key, sizeof(key), GTM_DRILL_REPORT_PREFIX "%s", sim.id);
    const struct change *stored = table_get(&cluster.store, key);
    struct gtm_json *report =
        stored ? gtm_json_parse(stored->value, strlen(stored->value), NULL) : NULL;
    enum gtm_drill_outcome outcome = GTM_DRILL_OPEN;
    for (int i = 0; i < GTM_DRILL_OUTCOMES; i++)
        if (strcmp(gtm_json_str(report, "outcome", ""), gtm_drill_outcome_words[i]) == 0)
            outcome = (enum gtm_drill_outcome)i;
    const char *verdict = gtm_json_str(report, "verdict", "");
    if (!outcome)
        sim_fail(HONEST, "it has ended without a report");
    else if (sim.restores)
        restore_check_report(outcome, verdict);
    else if (outcome == GTM_DRILL_PASS && sim.cut_short)
        sim_fail(HONEST, "PASS, though its order ended early");
    else if (outcome == GTM_DRILL_PASS &&
             sim.step_ms[POLICY_DRILL_RETURN] < sim.step_ms[POLICY_DRILL_SOAK] + sim.duration_ms)
        sim_fail(HONEST, "PASS, though its soak was too short");
    else if (outcome != GTM_DRILL_PASS && only_trouble(T_NONE))
        sim_fail(HONEST, "%s on a calm day: %s", gtm_drill_outcome_words[outcome], verdict);
    check_outage(report);
    gtm_json_free(report);
    return outcome;
}

static const char *difference(void)
{
    if (!sim.ended_ms)
        return sim.id[0] ? "the drill has not ended" : "the drill has not begun";
    if (table_get(&cluster.store, "practice") ||
        table_get(&cluster.store, GTM_RUN_PREFIX GTM_DRILL_SUBJECT))
        return "its order or its claim is still in the store";
    if (sim.restores && restore_is_left())
        return "its restored copy, or the order for it, is still there";
    for (const struct node *n = sim.nodes; n < sim.nodes + NODES; n++)
        for (int e = 0; e < NODES; e++)
            if (!n->base.runs || n->on || node_share(n, e) != GTM_SHARE_FULL)
                return "a node does not answer as before";
    return NULL;
}

bool check_end(enum gtm_drill_outcome *ret)
{
    if (sim.now <= sim.healed_ms)
        return false;
    const char *what = difference();
    if (what && sim.now > sim.healed_ms + sim.duration_ms + END_MS)
        sim_fail(sim.only ? sim.only : COMES_HOME, "long after all has healed, %s", what);
    if (!what)
        *ret = check_report();
    return !what;
}
