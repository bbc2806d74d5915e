/* SPDX-License-Identifier: Apache-2.0
 *
 * Nodes, other clients of the source, and what befalls them all.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TROUBLED_MS 20000u
#define CALM_EVERY  4u
#define LONG_KEY    4500u
#define HUGE_BYTES  (ETCDC_VALUE_MAX + 1)

static char regions[MEMBERS][3] = {"r0", "r1", "r2", "r3"}, path[] = "node.yaml";
static struct gtm_timer *timer;
static struct gtm_intent *intent; /* that nodes go over to */
static bool has_huge;

/* --- nodes --- */

static void make_intent(void)
{
    static const unsigned limits[] = {1, 7, 16, 100};
    struct gtm_diags diags = {0};
    const struct kv_classes *classes = classes_with(sim_chance(70) ? 3 : 4);
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, "regions: [{name: r0}, {name: r1}, {name: r2}, {name: r3}]\ngroups:\n"
                        "  - name: app\n    driver: kv\n    mode: synchronous\n    members:\n");
    for (int m = 0; m < MEMBERS; m++)
        gtm_buf_addf(&text, "      - {name: m%d, region: r%d, dsn: \"http://m%d\", async: %s}\n", m,
                     m, m, m == COPY ? "true" : "false");
    gtm_buf_addf(&text, "    kv: {in_flight: %u, classes: [", limits[sim_between(0, 3)]);
    for (unsigned c = 0; c + 1 < classes->count; c++)
        gtm_buf_addf(&text, "%s%s", c ? ", " : "", classes->prefixes[c]);
    gtm_buf_adds(&text, "]}\n");
    gtm_intent_unref(intent);
    intent = gtm_intent_parse("sim.yaml", text.data, text.len, &diags);
    if (!intent) {
        gtm_diags_print(&diags, stderr);
        abort();
    }
    gtm_diags_fini(&diags);
    gtm_buf_fini(&text);
}

static bool yes(void *ctx)
{
    return true;
}

static bool is_left(void *ctx, const char *region)
{
    return region[1] - '0' == ((const struct node *)ctx)->drained;
}

static void kill_node(struct node *n)
{
    if (n->kvs)
        gtm_kvs_module.stop(n->kvs);
    n->kvs = NULL;
}

/* It starts, or reloads. */
static void tend(struct node *n)
{
    if (sim.now < n->back_ms || sim.now < n->loop.asleep_until)
        return;
    gtm_intent_unref(n->now.intent);
    n->now.intent = gtm_intent_ref(intent);
    n->host =
        (struct gtm_host){.loop = &n->loop, .common = &sim.clock, .now = &n->now, .serves = yes};
    if (n->kvs)
        gtm_kvs_module.second(n->kvs);
    else
        n->kvs =
            sim_sure(gtm_kvs_new(&n->host, &(struct gtm_kvs_opts){.drained = is_left, .ctx = n}));
}

/* --- other clients --- */

static struct etcdc_buf filler(size_t len)
{
    static char bytes[HUGE_BYTES];
    memset(bytes, 'a' + (int)sim_between(0, 25), len);
    return etcdc_bytes(bytes, len);
}

/* One transaction, over classes. */
static void write_bulk(void)
{
    char key[24];
    unsigned from = sim_between(0, BULK_KEYS - 1), end = sim_between(from + 1, BULK_KEYS);
    bool deletes = sim_chance(30);
    for (unsigned i = from; i < end; i++) {
        snprintf(key, sizeof(key), "routes/%02u", i);
        if (deletes || sim_chance(10))
            etcd_delete(&sim.source, etcdc_str(key), etcdc_bytes(NULL, 0));
        else
            etcd_put(&sim.source, etcdc_str(key), filler(sim_between(0, 600)));
    }
    etcd_put(&sim.source, etcdc_str("flags/bulk"), filler(3));
}

static void write_odd(void)
{
    static char long_key[LONG_KEY];
    memset(long_key, 'y', sizeof(long_key));
    struct etcdc_buf key = sim_chance(25) ? etcdc_bytes(long_key, sizeof(long_key))
                                          : etcdc_str(sim_chance(50) ? "routes/15" : "flags/b");
    if (sim_chance(40))
        etcd_delete(&sim.source, key, etcdc_bytes(NULL, 0));
    else
        etcd_put(&sim.source, key, filler(has_huge && sim_chance(30) ? HUGE_BYTES : 20000));
}

/* --- troubles --- */

static uint64_t a_while(void)
{
    return sim.now + (sim_chance(50) ? sim_between(100, 2000) : sim_between(3000, 9000));
}

static bool all_voters_work(void)
{
    bool all = sim.now >= sim.elected_ms;
    for (int m = 0; m < VOTERS; m++)
        all &= sim.now >= sim.members[m].away_until && sim.now >= sim.members[m].stuck_until &&
               sim.now >= sim.members[m].other_until;
    return all;
}

static void lose_leader(void)
{
    unsigned takes_ms = sim_chance(70) ? sim_between(700, 1400) : sim_between(1400, 4000);
    sim_say("the leader m%d is lost; the election takes %u ms", sim.leader, takes_ms);
    sim.elected_ms = sim.now + takes_ms;
    sim.doubts_ms = sim.now + sim_between(600, takes_ms);
    sim.members[sim.leader].away_until = sim.elected_ms + sim_between(3000, 6000);
    sim.led_before = sim.leader;
    sim.leader = (sim.leader + (int)sim_between(1, 2)) % VOTERS;
    sim.term++;
}

static void trouble_a_node(struct node *n)
{
    unsigned kind = sim_between(0, 2), member = sim_chance(50) ? COPY : sim_between(0, VOTERS - 1);
    if (n->loop.asleep_until > sim.now)
        return;
    sim_say("%s %s", n->name, kind == 0 ? "dies" : kind == 1 ? "sleeps" : "is cut from a member");
    if (kind == 0) {
        kill_node(n);
        n->back_ms = a_while();
    } else if (kind == 1) {
        n->loop.asleep_until = a_while();
    } else {
        n->cut_until[member] = a_while();
    }
}

/* Nodes that do not hear gtm's store keep what they had. */
static void drain(int region, unsigned hear_percent)
{
    for (int i = 0; i < NODES; i++)
        sim.nodes[i].drained = sim_chance(hear_percent) ? region : sim.nodes[i].drained;
}

static void trouble(void)
{
    int feeder = sim.judged.count ? sim.judged.by[1] - '0' : COPY;
    struct member *follower = &sim.members[(sim.leader + (int)sim_between(1, 2)) % VOTERS];
    unsigned kind = sim_between(0, 18);
    if (kind < 5)
        trouble_a_node(&sim.nodes[kind < 3 ? feeder : (int)sim_between(0, NODES - 1)]);
    else if (kind == 5 && all_voters_work())
        lose_leader();
    else if (kind == 6 && all_voters_work())
        *(sim_chance(50) ? &follower->away_until : &follower->stuck_until) = a_while();
    else if (kind == 7)
        *(sim_chance(50) ? &sim.members[COPY].away_until : &sim.copy_full_until) = a_while();
    else if (kind == 8 || kind == 9)
        sim.source.compacted = sim.source.revision;
    else if (kind == 10)
        sim.copy.compacted = sim.copy.revision;
    else if (kind == 11)
        sim.copy_denies = !sim.copy_denies;
    else if (kind == 12)
        drain(sim_chance(70) ? sim.leader : NOBODY, 80);
    else if (kind == 13 && sim_chance(40))
        make_intent();
    else if (kind == 14 && all_voters_work())
        follower->other_until = a_while();
    else if (kind == 15)
        sim.source_full |= sim_chance(20);
    else if (kind == 16 && sim_chance(20))
        users_crowd(&sim.nodes[sim_between(0, NODES - 1)]);
    else if (kind > 16)
        sim.loss_percent = sim_chance(50) ? 0 : sim_between(1, 15);
}

static void on_timer(void *arg)
{
    gtm_timer_start(timer, sim_between(20, 300));
    tend(&sim.nodes[sim_between(0, NODES - 1)]);
    if (sim.now >= sim.healed_ms) {
        sim.loss_percent = 0;
    } else if (sim.calm) {
        bool due = sim.term == 2 && sim.now >= BIRTH_MS + 1500;
        if (due && sim.drains)
            drain(sim.leader, 100);
        else if (due)
            lose_leader();
    } else if (sim_chance(20)) {
        trouble();
    } else if (sim_chance(40) && sim.now >= sim.elected_ms) {
        (sim_chance(85) ? write_bulk : write_odd)();
        etcd_commit(&sim.source);
    }
}

void troubles_start(uint64_t seed)
{
    sim.calm = seed % CALM_EVERY == 0;
    sim.healed_ms = sim.now + (sim.calm ? 6000 : TROUBLED_MS);
    sim.source = (struct etcd){.id = 0xa, .revision = 1};
    sim.copy = (struct etcd){.id = 0xb, .revision = 1};
    sim.leader = (int)sim_between(0, VOTERS - 1);
    sim.drains = sim.calm && sim_chance(30);
    sim.denies_moves = sim_chance(20);
    sim.term = 2;
    sim.copy_takes_bytes = sim_chance(50) ? 12000 : SIZE_MAX;
    has_huge = sim_chance(5);
    make_intent();
    for (int i = 0; i < NODES; i++) {
        struct node *n = &sim.nodes[i];
        sim.members[i].applied = 1;
        n->index = i;
        n->drained = NOBODY;
        snprintf(n->name, sizeof(n->name), "n%d", i);
        n->file = (struct gtm_node){
            .name = n->name, .region = regions[i], .roles = GTM_ROLE_CONTROLLER, .path = path};
        n->now.node = &n->file;
        tend(n);
    }
    timer = gtm_timer_new(&sim.loop, on_timer, NULL);
    gtm_timer_start(timer, 0);
}

void troubles_end(void)
{
    for (struct node *n = sim.nodes; n < sim.nodes + NODES; n++) {
        kill_node(n);
        gtm_intent_unref(n->now.intent);
    }
    gtm_intent_unref(intent);
    intent = NULL;
    gtm_timer_free(timer);
}
