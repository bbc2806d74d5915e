/* SPDX-License-Identifier: Apache-2.0
 *
 * Local verdicts: what who decides makes of the paths, and what a node answers to the users of one
 * region. See sim.h.
 */
#include "tests/sim/cluster/sim.h"

#include <string.h>

static bool troubled(const struct sim_value *obs)
{
    size_t failing = 0, known = 0;
    for (unsigned e = 0; e < sim.places; e++) {
        failing += obs->health[e] == GTM_HEALTH_DOWN;
        known += obs->health[e] != GTM_HEALTH_UNKNOWN;
    }
    return !policy_reach_believed(failing, known) && sim.mutant != SIM_TROUBLE_BELIEVED;
}

static enum policy_reach_word word_of(const struct sim_kv *kv, unsigned region, unsigned e,
                                      uint8_t health)
{
    struct policy_vote votes[NODES_MAX];
    size_t count = 0;
    for (unsigned n = 0; n < sim.nodes_count; n++) {
        const struct sim_value *obs = kv[KEY_OBS + n].value, *self = kv[KEY_NODE + n].value;
        if (!obs || !self)
            continue;
        bool lost = obs->lost >> e & 1 || sim.mutant == SIM_REFUSAL_COUNTS;
        if (sim.mutant == SIM_ONE_NODE_ENOUGH && sim.nodes[n].region == (int)region && !lost)
            continue;
        votes[count++] = (struct policy_vote){.region = (uint16_t)sim.nodes[n].region,
                                              .fit = self->fit,
                                              .health = obs->health[e],
                                              .lost = lost,
                                              .troubled = troubled(obs)};
    }
    return policy_reach_word(votes, count, region, (enum gtm_health)health);
}

static void begin_to_weigh(struct sim_node *node)
{
    const struct sim_value *verdict = node->copy[KEY_VERDICT].value;
    memset(node->paths, 0, sizeof(node->paths));
    for (unsigned r = 0; verdict && sim.mutant != SIM_LOCAL_FORGOTTEN && r < sim.regions; r++)
        for (unsigned e = 0; e < sim.places; e++)
            node->paths[r][e].out = verdict->out[r] >> e & 1;
    node->weighs = true;
}

static uint64_t wait_of(const struct policy_reach *path)
{
    return sim.mutant == (path->out ? SIM_BACK_AT_ONCE : SIM_LOCAL_AT_ONCE) ? 0 : REACH_WAIT_MS;
}

void sim_reach_weigh(int n, const uint8_t health[PLACES_MAX], uint8_t ret_out[REGIONS_MAX])
{
    struct sim_node *node = &sim.nodes[n];
    memset(ret_out, 0, REGIONS_MAX);
    if (!sim.story || sim.mutant == SIM_NO_LOCAL_VERDICT)
        return;
    if (!node->weighs)
        begin_to_weigh(node);
    for (unsigned r = 0; r < sim.regions; r++) {
        for (unsigned e = 0; e < sim.places; e++) {
            struct policy_reach *path = &node->paths[r][e];
            enum policy_reach_word word = word_of(node->copy, r, e, health[e]);
            if (policy_reach_step(path, word, wait_of(path), sim.now) && path->out)
                sim_check_taken_out(n, r, e);
            if (sim.mutant == SIM_SILENCE_LIFTS && word == POLICY_REACH_SILENT)
                path->out = false;
            ret_out[r] |= (uint8_t)(path->out << e);
        }
    }
}

unsigned sim_answer_at(int n, unsigned region)
{
    unsigned global = sim_answer(n), reached = ~(unsigned)sim.nodes[n].out[region];
    unsigned all = (1u << sim.places) - 1;
    if (global & reached || sim.mutant == SIM_LOCAL_LAST_REMOVED)
        return global & reached;
    return sim.mutant == SIM_LOCAL_BRINGS_BACK && all & reached ? all & reached : global;
}
