/* SPDX-License-Identifier: Apache-2.0
 *
 * A scout in each node, over the real policies/failover/outage.h. The linker takes this in place of
 * gtm/failover/scouts, which has sockets; their words reach the leader without the store.
 */
#include "tests/sim/drills/world.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/failover/synthetic/synthetic.h"
#include "tests/support/tally_merge.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 2000u
#define LOST_MS    10000u
#define LATELY_MS  1500u

struct asking {
    struct node *node;
    int endpoint;
    uint64_t asked_ms;
    bool answered;
};

static bool are_out(void)
{
    return sim.step >= POLICY_DRILL_BASELINE && sim.step <= POLICY_DRILL_VERIFY;
}

static void on_end(void *arg)
{
    const struct asking *a = arg;
    struct scout *s = &a->node->scout;
    struct policy_outage_input *c = &s->recent;
    struct policy_tally *tally = sim.step == POLICY_DRILL_BASELINE ? &s->baseline : &s->after;
    uint32_t took_us = (uint32_t)(sim.now - a->asked_ms) * 1000;
    if (c->count == POLICY_OUTAGE_RECENT)
        memmove(c->recent, c->recent + 1, --c->count * sizeof(c->recent[0]));
    c->recent[c->count++] = (struct policy_request){
        (int64_t)a->asked_ms, a->answered ? (int64_t)took_us : POLICY_REQUEST_FAILED};
    if (!a->answered) {
        policy_tally_failure(tally);
        return;
    }
    struct policy_outage outage = policy_gap_answer(&s->gap, a->asked_ms, sim.now);
    if (sim.mutant == M_FIRST_FAILURE)
        outage.to_ms = outage.from_ms;
    policy_outage_max(&tally->outage, outage);
    policy_tally_answer(tally, took_us);
    if (a->endpoint != DRILLED)
        return;
    s->home_ms = sim.now;
    if (sim.step == POLICY_DRILL_LEAVE || sim.step == POLICY_DRILL_SOAK)
        sim.away_answer_ms = sim.now;
}

/* Those that its node answers with, in turn. */
static int resolve(struct node *n)
{
    for (int tries = 0; tries < NODES; tries++) {
        int endpoint = (int)(n->scout.turn++ % NODES);
        if (node_share(n, endpoint) >= sim_between(1, GTM_SHARE_FULL))
            return endpoint;
    }
    return OTHER;
}

static void on_timer(void *arg)
{
    struct node *n = arg;
    gtm_timer_start(n->scout.timer, POLICY_OUTAGE_INTERVAL_MS);
    if (!are_out())
        return;
    struct asking *a = gtm_malloc(sizeof(*a));
    if (!a)
        abort();
    *a = (struct asking){.node = n, .endpoint = resolve(n), .asked_ms = sim.now};
    uint64_t waits_ms = 0;
    a->answered = endpoint_answers(a->endpoint);
    if (!a->answered && !sim.dead[a->endpoint] && sim.outage_hangs) {
        a->answered = sim.outage_until - sim.now < TIMEOUT_MS;
        waits_ms = a->answered ? sim.outage_until - sim.now : TIMEOUT_MS;
    }
    n->scout.asked_ms = n->base.cut ? n->scout.asked_ms : sim.now;
    policy_gap_ask(&n->scout.gap, sim.now);
    sim_after_owning(&n->base.loop, waits_ms + n->base.delay_ms, on_end, a);
}

void scout_start(struct node *n)
{
    n->scout.gap = (struct policy_gap){0};
    n->scout.timer = gtm_timer_new(&n->base.loop, on_timer, n);
    gtm_timer_start(n->scout.timer, sim_between(0, POLICY_OUTAGE_INTERVAL_MS));
}

/* --- gtm/failover/synthetic/synthetic.h --- */

unsigned gtm_synthetic_count_names(struct gtm_synthetic *synth, const char *region,
                                   char why[GTM_OPERATION_TEXT_BYTES])
{
    return 1;
}

bool gtm_synthetic_is_standby(struct gtm_synthetic *synth, const char *region)
{
    return false;
}

static enum gtm_synthetic_state word_of(const struct scout *s, uint64_t grace_ms)
{
    static const enum gtm_synthetic_state words[] = {GTM_SYNTHETIC_EARLY, GTM_SYNTHETIC_OK,
                                                     GTM_SYNTHETIC_LOST, GTM_SYNTHETIC_WORSE,
                                                     GTM_SYNTHETIC_WORSE};
    struct policy_outage_input c = s->recent;
    if (s->asked_ms && sim.now - s->asked_ms > LOST_MS)
        return GTM_SYNTHETIC_LOST;
    c.in_baseline = sim.step == POLICY_DRILL_BASELINE;
    c.baseline_requests = s->baseline.requests;
    c.baseline_failed = s->baseline.failed;
    c.baseline_p50_us = policy_tally_p50_us(&s->baseline);
    c.grace_ms = grace_ms;
    for (size_t i = 0; i < c.count; i++)
        c.recent[i].asked_ms -=
            (int64_t)(c.in_baseline ? sim.now : sim.step_ms[POLICY_DRILL_LEAVE]);
    return words[policy_outage_evaluate(&c).state];
}

void gtm_synthetic_status(struct gtm_synthetic *synth, const struct gtm_operation *op, bool loss,
                          uint64_t target_ms, struct gtm_synthetic_status *ret)
{
    bool early = false;
    *ret = (struct gtm_synthetic_status){.caught_up = true};
    for (const struct node *n = sim.nodes; n < sim.nodes + NODES; n++) {
        enum gtm_synthetic_state word = word_of(&n->scout, loss ? target_ms : 0);
        early |= word == GTM_SYNTHETIC_EARLY && n->scout.asked_ms;
        ret->in_region += sim.now - n->scout.home_ms < LATELY_MS ? 1000 / NODES / NODES : 0;
        if (word <= ret->state)
            continue;
        ret->state = word;
        snprintf(ret->text, sizeof(ret->text), "the scout of %s is %s", n->base.name,
                 word == GTM_SYNTHETIC_OK     ? "well"
                 : word == GTM_SYNTHETIC_LOST ? "silent"
                                              : "worse");
    }
    if (early && ret->state == GTM_SYNTHETIC_OK)
        ret->state = GTM_SYNTHETIC_EARLY;
}

struct gtm_json *gtm_synthetic_findings(struct gtm_synthetic *synth, const struct gtm_operation *op)
{
    struct gtm_json *found = gtm_json_object();
    struct policy_tally sum = {0};
    uint64_t left_ms = sim.step_ms[POLICY_DRILL_LEAVE];
    bool whole = !(sim.befallen & (1u << T_OWNER_CUT | 1u << T_REPLAY));
    for (const struct node *n = sim.nodes; n < sim.nodes + NODES; n++) {
        policy_tally_merge(&sum, &n->scout.after);
        if (sim.mutant != M_FIRST_FAILURE)
            policy_outage_max(&sum.outage, policy_gap_so_far(&n->scout.gap, sim.now));
        whole = whole && n->base.runs && n->awake_ms < sim.step_ms[POLICY_DRILL_BASELINE];
    }
    struct gtm_json *outage = gtm_json_add_object(found, "outage_ms");
    gtm_json_add_i64(outage, "from", (int64_t)sum.outage.from_ms);
    gtm_json_add_i64(outage, "to", (int64_t)sum.outage.to_ms);
    gtm_json_add_i64(found, "requests", (int64_t)sum.requests);
    gtm_json_add_i64(found, "failed", (int64_t)sum.failed);
    gtm_json_add_i64(found, "taken_ms", (int64_t)sim.now); /* for the checks */
    gtm_json_add_bool(found, "whole", whole);
    gtm_json_add_array(found, "phases");
    if (sim.away_answer_ms + LATELY_MS < sim.step_ms[POLICY_DRILL_RETURN])
        gtm_json_add_i64(found, "left_after_ms",
                         sim.away_answer_ms ? (int64_t)(sim.away_answer_ms - left_ms) : 0);
    return found;
}
