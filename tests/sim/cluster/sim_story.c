/* SPDX-License-Identifier: Apache-2.0
 *
 * Broken paths in every fourth world, and in as many a blackout besides; from numbers of their own,
 * so that the other worlds stay what they were. In half of them nothing else goes wrong, so that
 * more can be asked. See sim.h.
 */
#include "tests/sim/cluster/sim.h"

#include <string.h>

#define FLAP_MS 3000u
#define DARK_MS 15000u /* at the earliest: a local verdict is written and saved by then */
#define LAST_MS 28000u /* of what a story begins */

static struct gtm_rand story;

static unsigned below(unsigned n)
{
    return gtm_rand_below(&story, n);
}

/* Of all the region's nodes, or of its first only. */
static void set_way(unsigned region, unsigned e, enum sim_way way, bool all)
{
    static const char *const words[] = {"is open", "loses all", "is refused"};
    sim_trace("the way from %s %u to e%u %s", all ? "region" : "a node of region", region, e,
              words[way]);
    for (unsigned n = 0, done = 0; n < sim.nodes_count && (all || !done); n++) {
        if (sim.nodes[n].region != (int)region)
            continue;
        sim.way[n][e] = (uint8_t)way;
        done++;
    }
}

/* e_and_open: the endpoint × 2, + 1 when it opens now. */
static void flap(int region, int64_t e_and_open, void *p)
{
    if (sim.now >= HEAL_MS)
        return;
    set_way((unsigned)region, (unsigned)e_and_open / 2,
            e_and_open % 2 ? SIM_WAY_OPEN : SIM_WAY_LOST, true);
    sim_at(sim.now + (e_and_open % 2 ? FLAP_MS : 2 * FLAP_MS), flap, region, e_and_open ^ 1, p);
}

static void live(int e, int64_t alive, void *p)
{
    (void)p;
    if (sim.now >= HEAL_MS || sim.region_dead[e])
        return;
    sim_trace(alive ? "e%d comes back" : "e%d dies", e);
    sim.alive[e] = alive;
}

static void restart(int n, int64_t b, void *p)
{
    (void)b;
    (void)p;
    sim.calm_ms = sim.now;
    if (!sim.nodes[n].running && !sim.dark && !sim.region_dead[sim.nodes[n].region])
        sim_node_start(n);
}

static void lose_leader(void)
{
    int n = sim_leader_of(sim.etcd.kv);
    if (n < 0 || !sim.nodes[n].running)
        return;
    sim_node_kill(n);
    sim_at(sim.now + 500 + below(6000), restart, n, 0, NULL);
}

/* Paths break from one region only: with more, it is soon the world's verdict. */
static void chapter(int region, int64_t first, void *p)
{
    unsigned r = (unsigned)region, e = below(sim.places), kind = first ? 0 : below(9);
    if (sim.now >= LAST_MS)
        return;
    if (kind <= 1) {
        set_way(r, e, SIM_WAY_LOST, true);
    } else if (kind == 2) {
        set_way(r, e, below(2) ? SIM_WAY_LOST : SIM_WAY_REFUSED, false);
    } else if (kind == 3) {
        set_way(r, e, below(2) ? SIM_WAY_OPEN : SIM_WAY_REFUSED, true);
    } else if (kind == 4) {
        flap(region, (int64_t)e * 2, p);
    } else if (kind == 5) {
        for (e = 0; e < sim.places; e++)
            set_way(r, e, SIM_WAY_LOST, true);
    } else if (kind == 6 && !sim.dark) {
        lose_leader();
    } else {
        live((int)e, false, p);
        sim_at(sim.now + 2000 + below(12000), live, (int)e, true, p);
    }
    sim_at(sim.now + 2000 + below(9000), chapter, region, false, p);
}

static void mend(int a, int64_t b, void *p)
{
    (void)a;
    (void)b;
    (void)p;
    memset(sim.way, 0, sizeof(sim.way));
}

/* --- blackouts --- */

static void member_starts(int m, int64_t b, void *p)
{
    (void)b;
    (void)p;
    sim.etcd.members[m].running |= !sim.region_dead[m];
}

static void light(int a, int64_t b, void *p)
{
    (void)a;
    sim_trace("the power is back");
    sim.dark = false;
    sim_check_light();
    for (unsigned m = 0; m < sim.regions; m++)
        sim_at(sim.now + below(1000), member_starts, (int)m, b, p);
    for (unsigned n = 0; n < sim.nodes_count; n++)
        sim_at(sim.now + below(1000), restart, (int)n, b, p);
}

static void blackout(int a, int64_t b, void *p)
{
    sim_trace("all nodes and etcd lose their power");
    sim_check_dark();
    sim.dark = true;
    for (unsigned m = 0; m < sim.regions; m++)
        sim_etcd_stop(m);
    for (unsigned n = 0; n < sim.nodes_count; n++)
        if (sim.nodes[n].running)
            sim_node_kill((int)n);
    sim_at(sim.now + 100 + below(5000), light, a, b, p);
}

void sim_story_begin(uint64_t seed)
{
    gtm_rand_seed(&story, gtm_scatter64(seed));
    sim.story = seed % 4 == 1 || seed % 4 == 2;
    sim.quiet = sim.story && seed % 8 < 4;
    sim.end_ms = END_MS + (sim.story ? STORY_MS : 0);
    if (!sim.story)
        return;
    sim.deaths_hang = below(3) > 0;
    sim_at(FAULTS_FROM, chapter, (int)below(sim.regions), below(4) > 0, NULL);
    sim_at(HEAL_MS, mend, 0, 0, NULL);
    if (seed % 4 == 2)
        sim_at(DARK_MS + below(3000), blackout, 0, 0, NULL);
}
