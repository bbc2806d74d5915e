/* SPDX-License-Identifier: Apache-2.0
 *
 * Schedules and scenarios with a delayed member, which is the last one.
 */
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/scenarios.h"

#define DELAY_MS   20000u
#define SET(fault) (UINT64_C(1) << (fault))

static int late(void)
{
    return sim.members - 1;
}

static const struct repl_delay *delay(void)
{
    return &sim.head->reports[late()]->db.delay;
}

static bool is_delayed(void)
{
    return delay()->set.ms != 0;
}

static bool is_held(void)
{
    return delay()->set.held;
}

static bool has_arrived(void)
{
    return delay()->arrived;
}

static bool has_answered(void)
{
    return delay()->searched_ms == sim.head->own->undo.search.at_ms;
}

static void found_with_delay(struct shape shape, uint32_t min_ms)
{
    shape.async = repl_bit(shape.members - 1);
    schedule_found(&shape);
    delay_give(late(), DELAY_MS, min_ms);
    sim_until(is_delayed, 5000);
    sim_run(1500);
}

/* Returns its transaction, which the delayed member's agent has been asked to find. */
static uint32_t mistake(void)
{
    uint32_t xid = (uint32_t)sim.db[sim.head->own->member].log->length + 1;
    sim_run(sim_between(500, 2500));
    operator_undoes(US, REPL_UNDO_SEARCH, xid);
    sim_run(200);
    sim_until(has_answered, 3000);
    sim_run(200);
    return xid;
}

static bool undoes(int host, uint32_t xid)
{
    return operator_begins(
        host, &(struct repl_request){.machine = &repl_undo, .by = "ann", .before = xid});
}

static void suffer_some(unsigned count)
{
    for (; count && !sim.broken; count--) {
        fault_by_chance(REPL_NOBODY);
        sim_run(sim_between(0, one_in(3) ? 6000 : 600));
    }
}

/* Somebody with every role, but without a login on the member's host. */
static void intruder_tries_all(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, DELAY_MS);
    uint32_t xid = mistake();
    delay_give(late(), one_in(2) ? 0 : 100, DELAY_MS);
    sim_run(1500);
    EXPECT(!operator_undoes(US, REPL_UNDO_LOOK, xid) && !undoes(US, xid));
    EXPECT(!operator_rebuilds(US, late()));
    EXPECT(!operator_begins(US, &(struct repl_request){.machine = &repl_failover,
                                                       .to = sim_name(late()),
                                                       .force = true,
                                                       .accept_loss = true}));
    delay_allow((uint64_t)xid * RECORD_BYTES);
    sim_run(1500);
    EXPECT(operator_undoes(US, REPL_UNDO_LOOK, xid) && sim_until(has_arrived, 8000));
}

static void hold_outlasts_a_restore_of_etcd(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    const struct revision *backup = sim.head;
    EXPECT(operator_undoes(US, REPL_UNDO_HOLD, 0) && sim_until(is_held, 2000));
    store_restore(backup);
    sim_run(DELAY_MS + 5000);
    EXPECT(is_held());
    EXPECT(operator_undoes(US, REPL_UNDO_RELEASE, 0));
    sim_run(2000);
    EXPECT(!is_held());
}

/* The delayed member is beside the lost primary's clients, and has more than the voters. */
static void undo_reaches_across_a_failover(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    uint32_t xid = mistake();
    fault_between(F_LINK_CUT, A, B, 4000);
    fault_between(F_LINK_CUT, A, C, 4000);
    sim_run(700);
    fault(F_HOST_LOST, A, 5000);
    EXPECT(sim_until(another_acknowledges, 10000) && sim_until(operation_has_ended, 5000));
    sim_run(5000);
    EXPECT(!sim.did[late()][REPL_DO_REWIND] && !sim.head->reports[late()]->trouble[0]);
    /* Its commit may lose against a change of the synchronous standbys. */
    for (int tries = 3; tries && !sim.head->own->undo.at_ms; tries--) {
        EXPECT(undoes(US, xid));
        sim_run(100);
    }
    EXPECT(!undoes(EU, xid) && !operator_undoes(EU, REPL_UNDO_RELEASE, 0));
    EXPECT(sim_until(operation_has_ended, 20000) && primary() == late());
    EXPECT(sim.head->op->state == GTM_OPERATION_DONE && !sim.head->own->undo.held);
}

static bool has_stop(void)
{
    return delay()->set.stop.timeline != 0;
}

/* Only the delayed member has the mistake, and it is still on its way there at the failover. */
static void fail_over_during_a_look(bool its_host_is_down)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    fault_between(F_LINK_CUT, A, B, 8000);
    fault_between(F_LINK_CUT, A, C, 8000);
    sim_run(700);
    uint32_t xid = mistake();
    fault(F_REPLAY_STANDS, late(), 12000);
    EXPECT(operator_undoes(US, REPL_UNDO_LOOK, xid) && sim_until(has_stop, 2000));
    fault(F_HOST_LOST, A, 9000);
    if (its_host_is_down)
        fault(F_HOST_LOST, late(), 9000);
    EXPECT(sim_until(another_acknowledges, 15000));
    sim_run(15000);
    EXPECT(!delay()->ended && is_held() && !has_stop());
    EXPECT(operator_undoes(EU, REPL_UNDO_RELEASE, 0));
    sim_run(3000);
    EXPECT(!is_held() && is_delayed());
}

static void failover_ends_a_look_that_has_not_arrived(void)
{
    fail_over_during_a_look(false);
}

static void failover_ends_a_look_on_a_host_that_is_down(void)
{
    fail_over_during_a_look(true);
}

static bool is_undo_promoting(void)
{
    return sim.head->own->state == REPL_PROMOTING;
}

/* It would else get the WAL after the stop, and acknowledge new commits with that. */
static void standby_behind_the_stop_waits_for_the_promotion(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    fault_between(F_LINK_CUT, A, B, 30000);
    sim_run(1500);
    EXPECT(undoes(US, mistake()) && sim_until(is_undo_promoting, 20000));
    fault(F_PROCESS_PAUSED, late(), 800);
    sim_run(700);
    EXPECT(sim.db[B].upstream != late());
    EXPECT(sim_until(operation_has_ended, 20000) && primary() == late());
    EXPECT(!sim.did[B][REPL_DO_REWIND]);
}

static void undo_past_the_delay_is_refused(void)
{
    found_with_delay((struct shape){.members = 3, .acks = 1}, 0);
    uint32_t xid = mistake();
    sim_run(DELAY_MS + 2000); /* and until a report says so */
    EXPECT(!undoes(US, xid) && !operator_undoes(US, REPL_UNDO_LOOK, xid));
}

static void set_can_rewind(bool can)
{
    for (int m = 0; m < late(); m++)
        sim.db[m].can_rewind = can;
}

static bool has_promoted_it(void)
{
    return sim.head->own->member == late() && sim.head->own->state >= REPL_PROMOTING;
}

static void undo_is_refused_if_no_voter_can_be_rewound(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    set_can_rewind(false);
    sim_run(2500);
    uint32_t xid = mistake();
    EXPECT(!undoes(US, xid));
    sim.db[B].can_rewind = true;
    sim_run(2500);
    EXPECT(undoes(US, xid));
}

static void undo_is_refused_while_the_voters_are_in_maintenance(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    uint32_t xid = mistake();
    EXPECT(operator_rests(US, repl_bit(late()) - 1, true));
    sim_run(1000);
    EXPECT(!undoes(US, xid));
    EXPECT(operator_rests(US, repl_bit(late()) - 1, false));
    sim_run(2500);
    EXPECT(undoes(US, xid));
}

/* Nothing had shown that before the undo. */
static void members_that_cannot_be_rewound_after_an_undo_are_copied(void)
{
    found_with_delay((struct shape){.members = 3 + any_of(2), .acks = 1}, 0);
    uint32_t xid = mistake();
    for (int tries = 3; tries && !sim.head->own->undo.at_ms; tries--) {
        EXPECT(undoes(US, xid));
        sim_run(100);
    }
    EXPECT(sim_until(has_promoted_it, 20000));
    set_can_rewind(false);
    EXPECT(sim_until(group_is_whole, 60000) && primary() == late());
    EXPECT(sim.did[A][REPL_DO_REBUILD] && sim.did[B][REPL_DO_REBUILD]);
}

static bool is_parked(void)
{
    return sim.head->op->state == GTM_OPERATION_PARKED;
}

static void undo_is_parked_while_all_members_are_lost(void)
{
    found_with_delay((struct shape){.members = 4, .acks = 1}, 0);
    uint32_t xid = mistake();
    for (int tries = 3; tries && !sim.head->own->undo.at_ms; tries--) {
        EXPECT(undoes(US, xid));
        sim_run(100);
    }
    EXPECT(sim_until(has_promoted_it, 20000));
    for (int m = 0; m < sim.members; m++)
        fault(F_HOST_LOST, m, 120000);
    EXPECT(sim_until(is_parked, 110000));
}

static uint64_t any_repertoire(void)
{
    uint64_t set = SET(one_in(2) ? F_SWITCHOVER : F_FORCE) | (one_in(2) ? SET(F_ACTIONS_FAIL) : 0);
    for (int n = 2 + any_of(6); n > 0; n--)
        set |= SET(any_of(FAULTS));
    return set & ~SET(F_RESTORE) & ~SET(F_PROMOTE_BY_HAND);
}

static void undo_amid_faults(void)
{
    struct shape shape = {.members = 3 + any_of(3), .acks = !one_in(5), .strict = one_in(3)};
    shape.go_on_alone = one_in(3);
    shape.on_store_loss = (enum repl_store_loss)any_of(REPL_STORE_LOSSES);
    if (one_in(3))
        pooler_begin();
    found_with_delay(shape, 0);
    sim.repertoire = any_repertoire();
    sim.aim_one_in = sim_between(2, 10);
    suffer_some(sim_between(0, 2));
    sim.aims = sim_between(0, 2);
    if (one_in(3))
        fault(F_ACTIONS_FAIL, late(), 20000);
    uint32_t xid = mistake();
    if (one_in(2))
        operator_undoes(MEMBERS + any_of(REGIONS), one_in(2) ? REPL_UNDO_HOLD : REPL_UNDO_LOOK,
                        xid);
    suffer_some(sim_between(0, 1));
    sim_run(200);
    sim.aims = sim_between(0, 4);
    undoes(MEMBERS + any_of(REGIONS), xid);
    sim_run(sim_between(0, 2000));
    suffer_some(sim_between(0, 3));
    sim_run(sim_between(0, one_in(4) ? 30000 : 5000));
}

void schedule_undo(void)
{
    static void (*const told[])(void) = {intruder_tries_all, hold_outlasts_a_restore_of_etcd,
                                         undo_reaches_across_a_failover,
                                         undo_is_parked_while_all_members_are_lost};
    int kind = any_of(12);
    (kind < LENGTH(told) ? told[kind] : undo_amid_faults)();
}

const struct scenario undo_scenarios[] = {
    SCENARIO(intruder_tries_all),
    SCENARIO(hold_outlasts_a_restore_of_etcd),
    SCENARIO(undo_reaches_across_a_failover),
    SCENARIO(failover_ends_a_look_that_has_not_arrived),
    SCENARIO(failover_ends_a_look_on_a_host_that_is_down),
    SCENARIO(standby_behind_the_stop_waits_for_the_promotion),
    SCENARIO(undo_past_the_delay_is_refused),
    SCENARIO(undo_is_refused_if_no_voter_can_be_rewound),
    SCENARIO(undo_is_refused_while_the_voters_are_in_maintenance),
    SCENARIO(members_that_cannot_be_rewound_after_an_undo_are_copied),
    SCENARIO(undo_is_parked_while_all_members_are_lost),
    SCENARIO(schedule_undo),
};
const int undo_scenarios_count = LENGTH(undo_scenarios);
