/* SPDX-License-Identifier: Apache-2.0
 *
 * What befalls a drill. The first TROUBLE_SEEDS seeds go through levels, steps and troubles in
 * order; later ones add up to two more by chance. Each heals by itself.
 */
#include "tests/sim/drills/world.h"

#include <stdio.h>
#include <string.h>

#define PLANNED_MAX 3

const char *const trouble_words[TROUBLES] = {"the owner dies",
                                             "the store dies",
                                             "owner and store die",
                                             "an abort",
                                             "an operator's drain",
                                             "a failover",
                                             "a real failure",
                                             "an outage of all endpoints",
                                             "everything dies",
                                             "the owner is cut off",
                                             "a node's machine sleeps without the store",
                                             "the store is full",
                                             "the clocks jump",
                                             "a node is cut off, restarts and catches up",
                                             "the owner hands over",
                                             "nothing"};

static struct planned {
    enum trouble trouble;
    enum policy_drill_step step;
    bool set;
    struct node *victim;
} planned[PLANNED_MAX];
static size_t planned_count;

/* NULL: there is none. */
static struct node *any_awake(void)
{
    unsigned first = sim_between(0, NODES - 1);
    for (unsigned i = 0; i < NODES; i++)
        if (awake(&sim.nodes[(first + i) % NODES]))
            return &sim.nodes[(first + i) % NODES];
    return NULL;
}

/* --- operators --- */

static void on_drained(void *arg, int code, const struct gtm_error *err)
{
    if (code && only_trouble(T_OPERATOR))
        sim_fail(GIVES_WAY, "an operator's order failed: %s", gtm_err_text(code));
}

static void drain(struct node *n, bool clear)
{
    const struct gtm_order_change change = {
        .key = "region/r0",
        .verb = "region drain",
        .clear = clear,
        .role = "admin",
        .put = {.admin = GTM_ADMIN_DRAIN, .owner = "ann", .since_ms = gtm_wall_ms(&n->base.clock)}};
    struct gtm_order_plan plan;
    int rc = gtm_operations_plan(n->operations, &change, &plan, NULL);
    if (!rc) {
        rc = !clear && gtm_order_plan_blocked(&plan)
                 ? GTM_EDENIED
                 : gtm_operations_commit(n->operations, &change, &plan, on_drained, NULL);
        gtm_order_plan_fini(&plan);
    }
    if (!clear)
        on_drained(NULL, rc, NULL);
}

static void undrain(void *arg)
{
    struct node *n = any_awake();
    if (!table_get(&cluster.store, "override/region/r0"))
        return;
    if (n)
        drain(n, true);
    sim.healed_ms = sim.healed_ms > sim.now + 2000 ? sim.healed_ms : sim.now + 2000;
    sim_after(&cluster.loop, 1900, undrain, NULL);
}

static void fail_over(struct node *n)
{
    struct gtm_operation op = {.kind = "failover",
                               .subject = "group/orders",
                               .began_ms = gtm_wall_ms(&n->base.clock),
                               .steps_count = 1,
                               .steps = {{.name = "gate"}}};
    gtm_operation_id(op.began_ms, 1, op.id);
    const struct gtm_journal_write write = {.op = &op, .revision = GTM_STORE_ABSENT};
    if (gtm_journal_commit(&n->base.store, &write, NULL, NULL))
        sim_fail(GIVES_WAY, "a failover could not begin");
}

static void abort_drill(struct node *n)
{
    const struct gtm_drill_command word = {.by = "ann", .role = "admin"};
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    if (gtm_drills_abort(n->drills, &word, id, NULL, NULL, &err) == GTM_OK)
        sim.aborted_ms = sim.now;
}

/* --- coming and going --- */

static void heal(void *arg)
{
    const struct planned *p = arg;
    enum trouble t = p->trouble;
    sim_say("over: %s", trouble_words[t]);
    if (t == T_STORE_DIES || t == T_BOTH_DIE || t == T_ALL_DIE || t == T_SLEEP)
        store_start();
    if (t == T_OWNER_DIES || t == T_BOTH_DIE)
        node_start(p->victim);
    if (t == T_REPLAY) {
        node_kill(p->victim);
        node_start(p->victim);
    }
    if (t == T_OWNER_CUT || t == T_REPLAY)
        p->victim->base.cut = false;
    if (t == T_STORE_FULL)
        cluster.store_full = false;
    if (t == T_REAL_FAILURE)
        memset(sim.dead, 0, sizeof(sim.dead));
    if (t == T_FAILOVER)
        store_remove(FAILOVER_KEY);
    if (t == T_OPERATOR)
        undrain(NULL);
}

static void restart(void *node)
{
    node_start(node);
}

static void strike_machines(struct planned *p, struct node *any, uint64_t lasts_ms)
{
    enum trouble t = p->trouble;
    if (t == T_STORE_DIES || t == T_BOTH_DIE || t == T_ALL_DIE || t == T_SLEEP)
        cluster.store_down = true;
    if (t == T_OWNER_DIES || t == T_BOTH_DIE)
        node_kill(p->victim);
    for (int i = 0; i < NODES && t == T_ALL_DIE; i++) { /* they are back before the store */
        node_kill(&sim.nodes[i]);
        sim_after(&cluster.loop, sim_between(1, (unsigned)lasts_ms), restart, &sim.nodes[i]);
    }
    if (t == T_SLEEP && any)
        sim_sleep(any, lasts_ms * 3 / 4);
    if (t == T_HANDOVER && awake(p->victim)) {
        store_resign(&p->victim->base);
        node_kill(p->victim);
        node_start(p->victim);
    }
    if (t == T_CLOCKS_JUMP) /* as after a leap of the time server; or to another hour */
        sim.jumped_ms = (sim_between(0, 3) ? sim_between(500, 9000) : sim_between(10000, 3600000)) *
                        (sim_between(0, 3) ? INT64_C(1) : INT64_C(-1));
    if (t == T_REPLAY && any)
        p->victim = any;
    p->victim->base.cut |= t == T_OWNER_CUT || t == T_REPLAY;
    cluster.store_full |= t == T_STORE_FULL;
    sim.full_ms = t == T_STORE_FULL ? sim.now : sim.full_ms;
}

static void strike(void *arg)
{
    struct planned *p = arg;
    struct node *any = any_awake();
    unsigned hold_ms = policy_drill_hold_ms(sim.duration_ms);
    bool of_users = p->trouble >= T_ABORT && p->trouble <= T_OUTAGE;
    uint64_t lasts_ms = of_users || p->trouble == T_NONE ? sim_between(7000, 9000)
                        : sim_between(0, 2) == 0         ? sim_between(200, 8000)
                        : p->trouble == T_REPLAY         ? sim_between(5000, hold_ms + 9000)
                                                         : hold_ms + sim_between(3000, 9000);
    sim_say("TROUBLE for %.1f s: %s", (double)lasts_ms / 1000, trouble_words[p->trouble]);
    sim.befallen |= 1u << p->trouble;
    sim.healed_ms = sim.healed_ms > sim.now + lasts_ms ? sim.healed_ms : sim.now + lasts_ms;
    p->victim = node_leading();
    sim_after(&cluster.loop, lasts_ms, heal, p);
    strike_machines(p, any, lasts_ms);
    if (p->trouble == T_ABORT && any)
        abort_drill(any);
    if (p->trouble == T_FAILOVER && any)
        fail_over(any);
    if (p->trouble == T_OPERATOR && any) {
        sim.ordered_ms = sim.now;
        drain(any, false);
    }
    if (p->trouble == T_REAL_FAILURE) {
        sim.failed_ms = sim.now;
        sim.dead[sim_between(0, 2) ? OTHER : DRILLED] = true;
    }
    if (p->trouble == T_OUTAGE) {
        sim.outage_from = sim.now;
        sim.outage_until = sim.now + sim_between(50, 3000);
        sim.outage_hangs = sim_between(0, 1);
    }
}

void troubles_at(enum policy_drill_step step)
{
    for (struct planned *p = planned; p < planned + planned_count; p++) {
        if (p->set || p->step > step)
            continue;
        /* Often while the step's first commits are on their way. */
        uint64_t delay_ms = sim_between(0, sim_between(0, 1) ? 200 : 3000);
        if (sim.restores && planned_count == 1) /* the agent has begun by then */
            delay_ms += 1500;
        p->set = true;
        sim.healed_ms = sim.healed_ms > sim.now + delay_ms ? sim.healed_ms : sim.now + delay_ms + 1;
        sim_after(&cluster.loop,
                  step == POLICY_DRILL_SOAK || sim.restores || delay_ms <= 200 ? delay_ms
                                                                               : delay_ms / 10,
                  strike, p);
    }
}

/* The first seeds have each trouble with each kind of backup, while the restore runs. */
static void plan_restore(uint64_t at)
{
    static const enum policy_drill_step steps[] = {POLICY_DRILL_PRECHECK, POLICY_DRILL_LEAVE,
                                                   POLICY_DRILL_RETURN, POLICY_DRILL_VERIFY};
    sim.restores = true;
    sim.duration_ms = 150000; /* so that long troubles outlast an order */
    sim.backup = (enum backup)(at / TROUBLES % BACKUPS);
    sim.troubles = 0;
    planned_count = at < (uint64_t)TROUBLES * BACKUPS ? 1 : 2;
    for (size_t i = 0; i < planned_count; i++) {
        planned[i] = (struct planned){
            .step = planned_count == 1 ? POLICY_DRILL_LEAVE : steps[sim_between(0, 3)],
            .trouble = (enum trouble)((at + (i ? sim_between(1, T_NONE) : 0)) % TROUBLES)};
        sim.troubles |= 1u << planned[i].trouble;
    }
}

void troubles_plan(uint64_t seed)
{
    if (seed >= RESTORE_SEED) {
        plan_restore(seed - RESTORE_SEED);
        return;
    }
    uint64_t at = (seed - 1) % TROUBLE_SEEDS;
    sim.loss = at % 2;
    sim.duration_ms = seed > TROUBLE_SEEDS && sim_between(0, 19) == 0 ? 150000 : 4000;
    planned[0] = (struct planned){.step = (enum policy_drill_step)(at / 2 % POLICY_DRILL_STEPS),
                                  .trouble = (enum trouble)(at / 2 / POLICY_DRILL_STEPS)};
    sim.troubles = 1u << planned[0].trouble;
    planned_count = 1;
    for (unsigned more = seed > TROUBLE_SEEDS ? sim_between(0, PLANNED_MAX - 1) : 0; more; more--) {
        const struct planned p = {.trouble = (enum trouble)sim_between(0, T_NONE - 1),
                                  .step = (enum policy_drill_step)sim_between(POLICY_DRILL_BASELINE,
                                                                              POLICY_DRILL_VERIFY)};
        if (!(sim.troubles & 1u << p.trouble))
            planned[planned_count++] = p;
        sim.troubles |= 1u << p.trouble;
    }
}
