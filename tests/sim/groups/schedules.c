/* SPDX-License-Identifier: Apache-2.0
 *
 * What a seed plays: a group is founded, suffers, is healed, and must become whole. Most suffer
 * anything; some suffer one thing, after which a time limit holds.
 */
#include "tests/sim/groups/delay.h"

#define RECOVERY_MS  2800u /* beyond failover.after */
#define STRICT_MS    10000u
#define TAKE_OVER_MS 2000u
#define SET(fault)   (UINT64_C(1) << (fault))

void schedule_found(const struct shape *shape)
{
    sim_build(shape);
    if (!sim_until(group_is_whole, 10000))
        sim_fail(WHOLE, "the group is not founded");
}

static void any_settings(struct shape *shape)
{
    shape->manual = one_in(6);
    shape->asks = one_in(2);
    shape->strict = one_in(3);
    shape->on_store_loss = (enum repl_store_loss)any_of(REPL_STORE_LOSSES);
    shape->rpo_ms = one_in(shape->acks ? 4 : 1) ? 4000 * sim_between(0, 4) : 0;
}

void schedule_other_settings(void)
{
    struct shape shape = {.acks = one_in(4) ? !sim.spec.acks : sim.spec.acks};
    any_settings(&shape);
    sim_set(&shape);
    store_spec();
}

struct shape schedule_any_shape(void)
{
    static const int sizes[] = {2, 3, 3, 3, 3, 4, 4, 5, 6};
    struct shape shape = {.members = sizes[any_of(LENGTH(sizes))]};
    shape.acks = shape.members > 2 && one_in(3) ? 2 : 1;
    shape.go_on_alone = one_in(3);
    shape.shuffled = one_in(2);
    shape.after_ms = one_in(2) ? 3000 : 0;
    shape.cooldown_ms = one_in(4) ? 20000 : 0;
    for (int m = (int)shape.acks + 1; m < shape.members; m++)
        shape.async |= one_in(6) ? repl_bit(m) : 0;
    shape.acks = one_in(5) ? 0 : shape.acks;
    shape.unguarded = one_in(4) ? sim_between(0, UINT32_MAX) : 0;
    any_settings(&shape);
    return shape;
}

/* A few kinds that strike often meet in more ways than all kinds that strike seldom. */
static uint64_t any_repertoire(void)
{
    static const enum fault movers[] = {F_SWITCHOVER, F_FORCE, F_HOST_LOST, F_REGION_CUT};
    static const enum fault on_fences[] = {F_HOST_CUT, F_PROCESS_DEAD, F_GUARD_LATE, F_SETTINGS};
    uint64_t set = SET(movers[any_of(LENGTH(movers))]);
    for (int n = 2 + any_of(8); n > 0; n--)
        set |= SET(any_of(FAULTS));
    for (int n = 0; sim.spec.strict && n < LENGTH(on_fences); n++)
        set |= one_in(3) ? SET(on_fences[n]) : 0;
    if (set & SET(F_MAINTENANCE)) /* the two would rarely meet by chance */
        set |= SET(F_ACTIONS_FAIL);
    /* After a restore, a promotion by hand is the operator's choice of the primary (healing.c). */
    if ((set & SET(F_RESTORE)) || sim.mysql)
        set &= ~SET(F_PROMOTE_BY_HAND);
    return set;
}

static void suffer_anything(uint64_t repertoire)
{
    sim.repertoire = repertoire;
    sim.aims = sim_between(0, 12);
    sim.aim_one_in = sim_between(2, 25);
    for (int n = 3 + any_of(9); n > 0 && !sim.broken; n--) {
        fault_by_chance(REPL_NOBODY);
        sim_run(sim_between(0, one_in(2) ? 300 : one_in(5) ? 8000 : 3000));
    }
    if (sim.head->own->operation[0] && one_in(4) && sim_until(operation_is_parked, 32000)) {
        sim_run(100);
        fault((enum fault)(F_RESUME + any_of(3)), MEMBERS + any_of(REGIONS), 0);
        sim_run(sim_between(0, 3000));
    }
}

void schedule_suffer_anything(void)
{
    suffer_anything(any_repertoire());
}

static void anything(void)
{
    struct shape shape = schedule_any_shape();
    if (one_in(10)) {
        sim_build(&shape);
        if (one_in(3)) /* a set-up would hardly ever fail otherwise */
            fault(F_ACTIONS_FAIL, 0, 5000);
        sim_run(sim_between(200, 600)); /* it has no voters yet */
    } else {
        schedule_found(&shape);
    }
    suffer_anything(any_repertoire());
}

/* Faults are aimed at the actions of a few moves, in a group that can hand over directly. */
void schedule_with_keepers(void)
{
    static const enum fault late[] = {F_NO_STREAM,   F_REPLAY_STANDS, F_COMMITS_LATE,
                                      F_COPY_LATE,   F_PROCESS_DEAD,  F_STORE_UNREACHED,
                                      F_ACTIONS_FAIL};
    struct shape shape = schedule_any_shape();
    shape.acks = 1;
    shape.strict = false;
    shape.on_store_loss = one_in(2) ? REPL_KEEP : REPL_PROMISE;
    sim.keepers = one_in(4) ? ~repl_bit(any_of(shape.members)) : UINT32_MAX;
    schedule_found(&shape);
    sim.repertoire = any_repertoire() | SET(late[any_of(LENGTH(late))]);
    sim.aim_one_in = sim_between(2, 12);
    for (int n = 1 + any_of(4); n > 0 && !sim.broken; n--) {
        sim_run(sim_between(100, one_in(2) ? 1500 : 12000));
        sim.aims = sim_between(1, 5);
        fault(one_in(4) ? F_FORCE : F_SWITCHOVER, MEMBERS + any_of(REGIONS), 0);
    }
    sim_run(sim_between(0, 20000));
}

/* Servers are restarted, and units are about to stop, while anything else goes wrong. */
static void patch_day(void)
{
    struct shape shape = schedule_any_shape();
    sim.patch_day = true;
    schedule_found(&shape);
    sim.spec.switches_on_shutdown = true;
    store_spec();
    sim.repertoire = any_repertoire();
    for (int n = 3 + any_of(5); n > 0 && !sim.broken; n--) {
        int m = one_in(3) ? sim.head->own->member : any_of(sim.members);
        sim_run(sim_between(500, 2000));
        if (one_in(3))
            sim.units_stop = one_in(4) ? UINT32_MAX : repl_bit(m);
        else if (operator_restarts(MEMBERS + any_of(REGIONS), m) && one_in(3))
            fault(F_ACTIONS_FAIL, m, 4000);
        sim_run(sim_between(0, 2500));
        if (one_in(3))
            fault_by_chance(REPL_NOBODY);
        sim_run(sim_between(0, 3000));
        sim.units_stop = 0;
    }
}

void schedule_in_memory(void)
{
    struct shape shape = schedule_any_shape();
    shape.unguarded = UINT32_MAX;
    shape.on_store_loss = one_in(3) ? shape.on_store_loss : REPL_PROMISE;
    shape.rpo_ms = 4000 * sim_between(0, 4);
    sim.in_memory = true;
    schedule_found(&shape);
    sim_run(sim_between(700, 2000)); /* until all have their brakes */
    for (int m = 0; m < sim.members; m++)
        redis_save(m);
    if (one_in(40)) { /* the lag grows while nobody sees it */
        fault(F_PROCESS_DEAD, 0, FOR_GOOD);
        for (int m = 1; m < sim.members; m++)
            fault(F_SLOW_STREAM, m, FOR_GOOD);
        sim_run(sim_between(0, 15000));
        fault(F_HOST_CUT, 0, FOR_GOOD);
        sim_run(8000);
    }
    suffer_anything(any_repertoire());
}

bool another_acknowledges(void)
{
    return sim.acked_by != 0;
}

static void region_lost(void)
{
    bool storm = one_in(2);
    schedule_found(&(struct shape){.members = 3 + any_of(4),
                                   .acks = 1,
                                   .on_store_loss = REPL_PROMISE,
                                   .after_ms = one_in(2) ? 3000 : 0});
    uint32_t ms = repl_after_ms(&sim.spec) + RECOVERY_MS;
    sim_run(sim_between(0, 1000));
    for (int host = MEMBERS; storm && host < HOSTS; host++)
        fault(F_STORM, host, 10000);
    fault(one_in(2) ? F_REGION_LOST : F_REGION_CUT, 0, FOR_GOOD);
    if (!sim_until(another_acknowledges, ms))
        sim_fail(storm ? STORM : RECOVERY_TIME, "no write within %u ms", ms);
}

bool operation_has_ended(void)
{
    return sim.head->op && gtm_operation_ended(sim.head->op);
}

static void owner_dies(void)
{
    schedule_found(&(struct shape){.members = 3, .acks = 1});
    sim_run(100);
    struct repl_request request = {.machine = one_in(2) ? &repl_switchover : &repl_failover,
                                   .force = true};
    if (!operator_begins(MEMBERS, &request))
        sim_fail(STORY, "a whole group refuses to move");
    sim_run(sim_between(0, 600));
    fault(F_PROCESS_DEAD, MEMBERS, FOR_GOOD);
    sim_run(50);
    const struct gtm_operation *op = sim.head->op;
    if (!sim_until(operation_has_ended, TAKE_OVER_MS - 50) && sim.head->op == op)
        sim_fail(TAKE_OVER, "nobody has gone on within %u ms", TAKE_OVER_MS);
}

static bool primary_has_stopped(void)
{
    guard_start_watchers(0);
    return sim.db[0].role != REPL_PRIMARY;
}

static void store_lost(void)
{
    struct shape shape = schedule_any_shape();
    uint32_t ms = sim_between(1000, 14000);
    schedule_found(&shape);
    sim_run(sim_between(0, 1500));
    fault(one_in(2) ? F_STORE_DOWN : one_in(2) ? F_STORE_UNHEARD : F_STORE_UNREACHED, 0, ms);
    sim_run(ms + 5000);
    bool fence = shape.on_store_loss == REPL_FENCE;
    if (!fence && sim.disturbed)
        sim_fail(STORE_LOSS, "a database was stopped for want of the store");
    if (sim.head->own->epoch > 1 && (!fence || struck(F_STORE_DOWN)))
        sim_fail(STORE_LOSS, "a failover for want of the store");
}

/* It keeps one voter less than it needs. */
static void primary_cut_off(void)
{
    struct shape shape = schedule_any_shape();
    schedule_found(&shape);
    sim_run(sim_between(500, 1500));
    fault_between(F_LINK_CUT, 0, STORE, FOR_GOOD);
    for (int m = (int)shape.acks; m && m < sim.members; m++)
        fault_between(F_LINK_CUT, 0, m, FOR_GOOD);
    if (has(sim.guards, 0) && repl_guard_wanted(&sim.spec) && one_in(2))
        fault(F_PROCESS_PAUSED, 0, FOR_GOOD);
    if (sim.spec.on_store_loss != REPL_KEEP && !sim_until(primary_has_stopped, REPL_WAIT_OUT_MS) &&
        !primary_has_stopped())
        sim_fail(GRANT_ENDS, "it still runs, without the store and without promises");
}

static void storm_alone(void)
{
    struct shape shape = schedule_any_shape();
    schedule_found(&shape);
    for (int host = MEMBERS; host < HOSTS; host++)
        fault(one_in(3) ? F_PROCESS_PAUSED : F_STORM, host, FOR_GOOD);
    if (sim_until(primary_has_stopped, 9000))
        sim_fail(GRANT_LASTS, "the primary has stopped, and only controllers are busy");
}

static void strict_region_lost(void)
{
    struct shape shape = {.members = 3 + any_of(4), .acks = one_in(2), .strict = true};
    shape.on_store_loss = shape.acks && one_in(2) ? REPL_PROMISE : REPL_FENCE;
    shape.rpo_ms = shape.acks ? 0 : 10000;
    schedule_found(&shape);
    sim_run(sim_between(1500, 2500));
    fault(one_in(2) ? F_REGION_LOST : F_REGION_CUT, 0, FOR_GOOD);
    if (one_in(3)) /* only its guard can stop the primary then */
        fault(F_PROCESS_PAUSED, 0, FOR_GOOD);
    if (!sim_until(another_acknowledges, STRICT_MS))
        sim_fail(STRICT_TIME, "no write within %u ms", STRICT_MS);
}

static void loss_approved(void)
{
    schedule_found(
        &(struct shape){.members = 3, .manual = true, .asks = true, .on_store_loss = REPL_FENCE});
    for (int m = 1; m < sim.members; m++) {
        sim_run(sim_between(500, 2000));
        fault_between(F_LINK_CUT, 0, m, FOR_GOOD);
    }
    sim_run(sim_between(0, 4000));
    fault(F_HOST_CUT, 0, FOR_GOOD);
    if (one_in(2))
        fault(F_PROCESS_PAUSED, 0, FOR_GOOD);
    sim_until(operation_is_parked, 4000);
    sim_run(100);
    int64_t loss_ms = operator_plans(MEMBERS, true)->loss_ms;
    if (!operator_approves(MEMBERS) || !sim_until(operation_has_ended, 12000))
        sim_fail(STORY, "an approved failover does not happen");
    if (sim.lost_ms > loss_ms || (int64_t)sim.head->own->loss.most_ms > loss_ms)
        sim_fail(LOSS, "%u ms are lost, and the plan said %d", sim.lost_ms, (int)loss_ms);
}

void schedule_by_chance(void)
{
    static void (*const timed[])(void) = {region_lost,
                                          owner_dies,
                                          store_lost,
                                          primary_cut_off,
                                          storm_alone,
                                          strict_region_lost,
                                          loss_approved,
                                          schedule_short_stalls,
                                          schedule_late_votes,
                                          schedule_only_its_own_word,
                                          schedule_back_before_promotion,
                                          schedule_lost_and_unheard,
                                          schedule_silent_target,
                                          schedule_only_a_keeper_holds,
                                          schedule_handover_breaks,
                                          schedule_handover_breaks,
                                          schedule_far_behind};
    int kind = any_of(80);
    if (kind >= 60)
        pooler_begin();
    sim.proxied = kind >= 70;
    if (kind < LENGTH(timed))
        timed[kind]();
    else if (kind == 21 || kind == 22)
        patch_day();
    else if (kind == 23)
        race_scenarios[any_of(race_scenarios_count)].play();
    else if (kind >= 24 && kind < 27)
        schedule_snapshot();
    else if (kind >= 27 && kind < 31)
        schedule_undo();
    else if (kind >= 31 && kind < 35)
        schedule_with_log_voters();
    else if (kind >= 35 && kind < 38)
        schedule_local_first();
    else if (kind >= 38 && kind < 44)
        schedule_takeover_breaks();
    else if (kind >= 44 && kind < 50)
        schedule_with_keepers();
    else if (kind >= 50 && kind < 60)
        schedule_in_memory();
    else
        anything();
}
