/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill of level restore: a played group whose standby has a played agent, and what must hold for
 * its copy. The order, its parser and the decision to end a copy are the real ones.
 */
#include "tests/sim/drills/world.h"

#include "gtm/base/mem.h"
#include "replication/core/drills/copy.h"

#include <inttypes.h>
#include <string.h>

#define ORDER_KEY  "group/orders/" REPL_COPY_KEY
#define REPORT_KEY "group/orders/member/b"
#define TICK_MS    500u
#define QUICK_MS   6000u
#define SLOW_MS    150000u /* longer than an order holds, and than the drill's rto */
#define GAP        "the WAL archive has a gap"

enum { PRIMARY, STANDBY };
static const struct repl_spec spec = {.name = "orders",
                                      .driver = REPL_POSTGRESQL,
                                      .members_count = 2,
                                      .members = {{.name = "a"}, {.name = "b"}}};
static const struct repl_own own = {.epoch = 1, .state = REPL_ACTIVE, .member = PRIMARY};
static const struct repl_sync no_voters;
static const struct repl_report standby = {
    .sound = true,
    .db = {.role = REPL_STANDBY, .streaming = true},
    .copies = REPL_COPY_OFFERED,
    .copy_room = {.data_bytes = 1, .free_bytes = 900, .disk_bytes = 1000, .has_backups = true}};

static struct agent {
    int64_t revision; /* of the order, as the next two */
    uint64_t changed_ms;
    struct repl_copy_order order;
    struct repl_copy copy;
    uint64_t began_ms;
    bool proven; /* it has restored a sound backup, within the targets */
    uint64_t linked_ms[NODES];
} agent;

/* --- what gtm/failover/drills sees of the group --- */

struct repl_table *__wrap_gtm_groups_table(const struct gtm_groups *node)
{
    return (struct repl_table *)&sim.nodes[((const struct node *)node)->base.index];
}

int __wrap_repl_table_get(struct repl_table *node, const char *name, struct repl_group *ret,
                          struct gtm_error *err)
{
    static struct repl_report report;
    const struct node *n = (const struct node *)node;
    const struct change *told = table_get(&n->base.copy, REPORT_KEY);
    report = standby;
    if (told)
        (void)!gtm_codec_parse(repl_copy_fields, told->value, strlen(told->value), &report.copy,
                               NULL, NULL);
    *ret = (struct repl_group){
        .view = {.spec = &spec,
                 .own = &own,
                 .sync = &no_voters,
                 .reports = {[STANDBY] = told ? &report : NULL},
                 .heard_ms = {[STANDBY] = told ? told->at_ms : 0},
                 .linked_ms = store_reached(&n->base) ? agent.linked_ms[n->base.index] : 0,
                 .now_ms = sim.now}};
    return GTM_OK;
}

/* --- the agent --- */

static void read_order(void)
{
    const struct change *key = table_get(&cluster.store, ORDER_KEY);
    if (cluster.store_down || (key ? key->revision : 0) == agent.revision)
        return;
    agent.revision = key ? key->revision : 0;
    agent.changed_ms = sim.now;
    bool readable =
        key && !repl_copy_order_parse(key->value, strlen(key->value), &agent.order, NULL);
    /* As the parser of the release before restores. */
    if (sim.backup == B_OLDER_AGENT && !agent.order.withdrawn && !agent.order.bytes_per_s)
        readable = false;
    if (!readable)
        agent.order = (struct repl_copy_order){.withdrawn = true};
}

static void finish(struct repl_copy *copy)
{
    copy->end = sim.backup == B_GAP        ? REPL_COPY_FAILED
                : sim.backup == B_RESTARTS ? REPL_COPY_BROKEN_OFF
                                           : REPL_COPY_ANSWERED;
    copy->copy_ms = (uint32_t)(sim.now - agent.began_ms);
    if (sim.backup == B_GAP)
        memcpy(copy->why, GAP, sizeof(GAP));
    if (copy->end != REPL_COPY_ANSWERED)
        return;
    copy->start_ms = copy->promote_ms = copy->ask_ms = 1;
    if (sim.backup != B_OLDER_AGENT)
        copy->restore = (struct repl_copy_restore){
            .backup = "full", .verify_ms = 1, .point_ms = sim.backup == B_STALE ? 3600000 : 9000};
    agent.proven = sim.backup == B_SOUND;
}

static void work(void)
{
    const struct repl_view view = {.spec = &spec, .own = &own};
    struct repl_copy *copy = &agent.copy;
    if (agent.order.operation[0] && strcmp(agent.order.operation, copy->operation) != 0) {
        *copy = (struct repl_copy){.step = REPL_COPY_COPYING};
        memcpy(copy->operation, agent.order.operation, sizeof(copy->operation));
        agent.began_ms = sim.now;
        sim_say("the restore begins");
    }
    if (copy->step == REPL_COPY_REMOVING)
        copy->step = REPL_COPY_GONE;
    if (copy->step != REPL_COPY_COPYING)
        return;
    copy->end =
        repl_copy_check_end(&(struct repl_copy_watch){.view = &view,
                                                      .me = STANDBY,
                                                      .report = &standby,
                                                      .epoch = own.epoch,
                                                      .withdrawn = agent.order.withdrawn,
                                                      .unchanged_ms = sim.now - agent.changed_ms},
                            copy->why);
    if (!copy->end && sim.now - agent.began_ms >= (sim.backup == B_SLOW ? SLOW_MS : QUICK_MS))
        finish(copy);
    if (copy->end) {
        copy->step = REPL_COPY_REMOVING;
        sim_say("the restore has ended: %s", copy->why);
    }
}

static void on_tick(void *arg)
{
    for (int i = 0; i < NODES; i++)
        if (!awake(&sim.nodes[i]) || !store_reached(&sim.nodes[i].base))
            agent.linked_ms[i] = sim.now;
    read_order();
    work();
    if (agent.copy.step == REPL_COPY_COPYING && sim.now > agent.changed_ms + 110000 + TICK_MS)
        sim_fail(COMES_HOME, "a restore goes on %" PRIu64 " ms after its last renewal",
                 sim.now - agent.changed_ms);
    if (agent.copy.step == REPL_COPY_COPYING && only_trouble(T_ABORT) && sim.aborted_ms &&
        sim.now > sim.aborted_ms + 2000)
        sim_fail(GIVES_WAY, "a restore goes on 2 s after its abort");
    char *text = gtm_codec_print(repl_copy_fields, &agent.copy, NULL);
    if (text && !cluster.store_down && !cluster.store_full)
        store_put(REPORT_KEY, text);
    gtm_free(text);
    sim_after(&cluster.loop, TICK_MS, on_tick, NULL);
}

void restore_start(void)
{
    memset(&agent, 0, sizeof(agent));
    for (int i = 0; i < NODES; i++)
        agent.linked_ms[i] = sim.now;
    sim_after(&cluster.loop, TICK_MS, on_tick, NULL);
}

/* --- checks --- */

bool restore_is_left(void)
{
    return table_get(&cluster.store, ORDER_KEY) || agent.copy.step != REPL_COPY_GONE;
}

void restore_check_report(enum gtm_drill_outcome outcome, const char *verdict)
{
    static const struct {
        enum gtm_drill_outcome outcome;
        const char *words;
    } calm[BACKUPS] = {[B_SOUND] = {GTM_DRILL_PASS, "recovery point 9.0 s"},
                       [B_GAP] = {GTM_DRILL_FAIL, GAP},
                       [B_SLOW] = {GTM_DRILL_FAIL, "recovery time"},
                       [B_STALE] = {GTM_DRILL_FAIL, "recovery point"},
                       [B_RESTARTS] = {GTM_DRILL_INCONCLUSIVE, ""},
                       [B_OLDER_AGENT] = {GTM_DRILL_INCONCLUSIVE, "does not accept"}};
    if (outcome == GTM_DRILL_PASS && !agent.proven)
        sim_fail(HONEST, "PASS, though no backup was restored within the targets");
    if (only_trouble(T_NONE) &&
        (outcome != calm[sim.backup].outcome || !strstr(verdict, calm[sim.backup].words)))
        sim_fail(HONEST, "%s on a calm day: %s", gtm_drill_outcome_words[outcome], verdict);
}
