/* SPDX-License-Identifier: Apache-2.0
 *
 * What must hold of local verdicts and after a blackout, told without the code that is tested.
 * Times are asked only of quiet worlds. See sim.h.
 */
#include "tests/sim/cluster/sim.h"

#include <string.h>

#define OUT_BAR_MS  (DETECT_MS + REACH_WAIT_MS + 1000u)
#define LED_MS      1500u /* after a node's death or start, until somebody decides */
#define RISE_MS     (3 * PROBE_MS + 500u)
#define STAYS_MS    10000u /* out, after the path was broken last */
#define SAVED_MS    2500u  /* then a node has saved what is in force */
#define TOGETHER_MS (1000u + 2 * ELECTION_MS + TTL_MS + REQUEST_MS + 2000u) /* after a blackout */

static struct {
    /* by region and endpoint; 0 = it is not so, or never was */
    uint64_t last_ms[REGIONS_MAX][PLACES_MAX]; /* when all its nodes said last that it is cut off */
    uint64_t due_ms[REGIONS_MAX][PLACES_MAX];  /* since when its users should be spared */
    uint64_t broken_ms[REGIONS_MAX][PLACES_MAX]; /* when it was cut off last for any of them */
    uint8_t stored[REGIONS_MAX];
    uint64_t unled_ms;
    /* by node: what is in force, and since when */
    struct held {
        uint8_t down, out[REGIONS_MAX];
    } held[NODES_MAX], before[NODES_MAX]; /* before: a blackout, and as bad ever since */
    uint64_t held_ms[NODES_MAX];
    uint64_t light_ms;
} seen;

void sim_check_story_begin(void)
{
    memset(&seen, 0, sizeof(seen));
}

/* --- local verdicts --- */

static bool sees_nearly_all_down(const struct sim_value *obs)
{
    unsigned down = 0, known = 0;
    for (unsigned e = 0; e < sim.places; e++) {
        down += obs->health[e] == GTM_HEALTH_DOWN;
        known += obs->health[e] != GTM_HEALTH_UNKNOWN;
    }
    return down * 5 >= known * 4;
}

void sim_check_taken_out(int n, unsigned region, unsigned e)
{
    const struct sim_kv *kv = sim.nodes[n].copy;
    bool believed = false, elsewhere = false;
    sim_trace("node %d: takes e%u out for region %u", n, e, region);
    for (unsigned o = 0; o < sim.nodes_count; o++) {
        const struct sim_value *obs = kv[KEY_OBS + o].value, *self = kv[KEY_NODE + o].value;
        if (!obs || !self || !self->fit || obs->health[e] == GTM_HEALTH_UNKNOWN)
            continue;
        if (sim.nodes[o].region != (int)region)
            elsewhere |= obs->health[e] == GTM_HEALTH_UP;
        else if (!(obs->lost >> e & 1))
            sim_fail("e%u is taken out for region %u, whose node %u has an answer", e, region, o);
        else
            believed |= !sees_nearly_all_down(obs);
    }
    if (!believed || !elsewhere)
        sim_fail("e%u is taken out for region %u, though %s", e, region,
                 believed ? "nobody else has it" : "none of its nodes can be believed");
    if (sim.quiet &&
        (!seen.broken_ms[region][e] || seen.broken_ms[region][e] + 2 * TTL_MS < sim.now))
        sim_fail("e%u is taken out for region %u, though no path is broken", e, region);
}

static bool is_cut(unsigned region, unsigned e, bool *ret_any)
{
    bool all = true;
    *ret_any = false;
    for (unsigned n = 0; n < sim.nodes_count; n++) {
        if (sim.nodes[n].region != (int)region)
            continue;
        all &= sim.way[n][e] == SIM_WAY_LOST;
        *ret_any |= sim.way[n][e] != SIM_WAY_OPEN;
    }
    return all;
}

/* Do all its nodes run, say of e that nothing comes back, and see enough else? */
static bool tells(unsigned region, unsigned e)
{
    for (unsigned n = 0; n < sim.nodes_count; n++) {
        const struct sim_value *obs = sim.etcd.kv[KEY_OBS + n].value;
        if (sim.nodes[n].region == (int)region &&
            (!sim.nodes[n].running || !obs || !(obs->lost >> e & 1) || sees_nearly_all_down(obs)))
            return false;
    }
    return true;
}

static uint64_t since(uint64_t since_ms, bool holds)
{
    return !holds ? 0 : since_ms ? since_ms : sim.now;
}

static void check_path(unsigned r, unsigned e, bool stored)
{
    bool any = false, cut = is_cut(r, e, &any), was = seen.stored[r] >> e & 1;
    seen.broken_ms[r][e] = any ? sim.now : seen.broken_ms[r][e];
    if (cut && tells(r, e))
        seen.last_ms[r][e] = sim.now;
    seen.due_ms[r][e] = since(seen.due_ms[r][e], cut && sim.alive[e] && tells(r, e) &&
                                                     sim.now > seen.unled_ms + LED_MS);
    sim.locals += stored && !was;
    if (!sim.quiet)
        return;
    if (was && !stored && seen.last_ms[r][e] + STAYS_MS > sim.now)
        sim_fail("e%u is back for region %u, though its path was broken %llu ms ago", e, r,
                 (unsigned long long)(sim.now - seen.last_ms[r][e]));
    for (unsigned n = 0; n < sim.nodes_count; n++)
        if (seen.due_ms[r][e] && sim.now > seen.due_ms[r][e] + RISE_MS + OUT_BAR_MS &&
            !(sim.nodes[n].out[r] >> e & 1))
            sim_fail("node %u still has e%u for region %u, which does not reach it", n, e, r);
}

/* --- blackouts --- */

void sim_check_dark(void)
{
    for (unsigned n = 0; n < sim.nodes_count; n++)
        if (sim.quiet && sim.nodes[n].running && seen.held_ms[n] + SAVED_MS < sim.now)
            seen.before[n] = seen.held[n];
}

void sim_check_light(void)
{
    seen.light_ms = sim.quiet ? sim.now : 0;
}

/* What has been well since is nobody's fault. */
static void forget_the_well(struct held *before)
{
    for (unsigned e = 0; e < sim.places; e++) {
        before->down &= (uint8_t) ~((unsigned)sim.alive[e] << e);
        for (unsigned r = 0; r < sim.regions; r++) {
            bool any = false;
            before->out[r] &= (uint8_t) ~((unsigned)!is_cut(r, e, &any) << e);
        }
    }
}

static void check_together(void)
{
    const struct sim_value *view = sim.etcd.kv[KEY_VIEW].value;
    int leader = sim_leader_of(sim.etcd.kv);
    bool together = view && leader >= 0;
    for (unsigned n = 0; n < sim.nodes_count; n++)
        if (!sim.nodes[n].running && sim.now > seen.light_ms + 1000)
            seen.light_ms = sim.now - 1000; /* it has died again */
    for (unsigned n = 0; together && n < sim.nodes_count; n++) {
        const struct sim_node *node = &sim.nodes[n];
        bool led = node->mode == POLICY_ROLE_FOLLOW || node->mode == POLICY_ROLE_LEAD;
        together = node->running && led && node->told && node->view == view->rev &&
                   view->fence == sim.etcd.kv[KEY_LEADER + leader].create &&
                   sim.nodes[leader].mode == POLICY_ROLE_LEAD;
    }
    sim.blackouts += together;
    if (together)
        seen.light_ms = 0;
    else if (sim.now > seen.light_ms + TOGETHER_MS)
        sim_fail("%llu ms after a blackout the nodes are not together",
                 (unsigned long long)(sim.now - seen.light_ms));
}

/* --- always --- */

void sim_check_story_node(int n)
{
    const struct sim_node *node = &sim.nodes[n];
    const struct held *before = &seen.before[n];
    struct held now = {0};
    unsigned global = sim_answer(n);
    for (unsigned e = 0; e < sim.places; e++)
        now.down |= (uint8_t)((node->verdict[e] == GTM_HEALTH_DOWN) << e);
    memcpy(now.out, node->out, sizeof(now.out));
    if (memcmp(&now, &seen.held[n], sizeof(now)) != 0)
        seen.held_ms[n] = sim.now;
    seen.held[n] = now;
    for (unsigned r = 0; r < sim.regions; r++) {
        unsigned answer = sim_answer_at(n, r);
        if (answer == 0 || (answer & ~global) != 0)
            sim_fail("node %d answers %u to region %u, and %u to others", n, answer, r, global);
        if ((before->down & ~now.down) != 0 || (before->out[r] & ~now.out[r]) != 0)
            sim_fail("node %d answers worse than before the blackout", n);
    }
}

static void check_end(void)
{
    for (unsigned n = 0; n < sim.nodes_count; n++)
        for (unsigned r = 0; r < sim.regions; r++)
            for (unsigned e = 0; e < sim.places; e++)
                if (sim.alive[e] && sim.nodes[n].out[r] >> e & 1)
                    sim_fail("in the end node %u keeps e%u from region %u", n, e, r);
}

void sim_check_story_tick(void)
{
    static const struct sim_value none;
    const struct sim_value *verdict = sim.etcd.kv[KEY_VERDICT].value;
    int leader = sim_leader_of(sim.etcd.kv);
    verdict = verdict ? verdict : &none;
    for (unsigned n = 0; n < sim.nodes_count; n++) {
        forget_the_well(&seen.before[n]);
        seen.held_ms[n] = sim.nodes[n].running ? seen.held_ms[n] : sim.now;
        if (!sim.nodes[n].running || leader < 0 || sim.nodes[leader].mode != POLICY_ROLE_LEAD)
            seen.unled_ms = sim.now;
    }
    for (unsigned r = 0; r < sim.regions; r++) {
        for (unsigned e = 0; e < sim.places; e++)
            check_path(r, e, verdict->out[r] >> e & 1);
        seen.stored[r] = verdict->out[r];
    }
    if (seen.light_ms)
        check_together();
    if (sim.now + TICK_MS >= sim.end_ms)
        check_end();
}
