/* SPDX-License-Identifier: Apache-2.0
 *
 * Directed schedules for WAL keepers and direct moves. Every agent has a keeper in them.
 */
#include "tests/sim/groups/scenarios.h"

static void group_with_keepers(int members)
{
    sim.keepers = UINT32_MAX;
    group_of(members);
}

static void begin_switchover(const char *to)
{
    EXPECT(operator_begins(
        EU, &(struct repl_request){.machine = &repl_switchover, .to = to, .force = true}));
    EXPECT(sim_until(is_handing, 3000) && sim.head->own->direct.timeline);
}

static void hold_up_controllers(uint32_t ms)
{
    for (int host = US; host <= AP; host++)
        fault(F_PROCESS_PAUSED, host, ms);
}

/* --- keepers --- */

static bool c_acknowledges(void)
{
    return sim.acked_by == C;
}

/* a is cut off, b has taken over, and c's server never connects to it. Then b is lost too. */
static void only_a_keeper_holds(bool restarts)
{
    struct repl_request request = {.machine = &repl_failover, .to = "b", .force = true};
    group_with_keepers(3);
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    suffer(F_NO_STREAM, C);
    EXPECT(operator_begins(EU, &request) && sim_until(is_sealing, 1000));
    if (!sim_until(is_promoting, 5000) || primary() != B)
        return; /* b was behind, and could not catch up */
    EXPECT(sim_until(another_acknowledges, 2000));
    sim_run(sim_between(0, 3000));
    EXPECT(member_log(C)->length > sim.db[C].log->length);
    if (restarts)
        fault(one_in(2) ? F_PROCESS_DEAD : F_HOST_LOST, C, sim_between(10, 2000));
    suffer(F_HOST_LOST, B);
    sim_until(c_acknowledges, 15000);
    EXPECT(primary() == C && log_last(sim.db[C].log).timeline == sim.head->own->timeline);
}

static void writes_lost_that_only_a_keeper_held(void)
{
    only_a_keeper_holds(false);
}

static void writes_lost_with_the_keepers_agent(void)
{
    only_a_keeper_holds(true);
}

void schedule_only_a_keeper_holds(void)
{
    only_a_keeper_holds(one_in(2));
}

/* c has WAL on its disk that it has not replayed; half the time nobody else has its last part. */
void schedule_far_behind(void)
{
    group_with_keepers(3);
    suffer(F_REPLAY_STANDS, C);
    sim_run(sim_between(5000, 7000));
    if (one_in(2))
        fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    sim_run(sim_between(0, 2000));
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(another_acknowledges, 5000) && sim.acked_by == B);
    EXPECT(keeper_confirmed(C, B) && sim.db[C].replayed < sim.db[C].log->length);
}

/* The primary's last report says that c has almost nothing to replay. */
static void replay_that_stands_is_not_waited_for(void)
{
    group_with_keepers(3);
    suffer(F_REPLAY_STANDS, C);
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    sim_run(700);
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(another_acknowledges, 12000) && primary() == B);
}

static bool a_starts_and_d_knows(void)
{
    return sim.db[A].role == REPL_STARTING && sim.head->reports[D]->epoch == 2;
}

static bool d_is_sealed(void)
{
    return sim.head->reports[D]->sealed;
}

/* b has timeline 2 by right, and a by hand. d follows a, and has replayed nothing of that twin. */
static void twin_in_the_backlog_counts_in_a_seal(void)
{
    struct repl_request request = {.machine = &repl_switchover, .to = "b", .force = true};
    sim.keepers = ~repl_bit(A);
    group_of(4);
    EXPECT(operator_begins(EU, &request) && sim_until(is_handing, 3000));
    sim_run(50);
    fault(F_PROCESS_PAUSED, B, 300);
    sim_run(250);
    suffer(F_PROCESS_DEAD, D);
    EXPECT(sim_until(a_starts_and_d_knows, 5000));
    suffer(F_PROCESS_DEAD, A);
    sim_run(3000);
    suffer(F_REPLAY_STANDS, D);
    suffer(F_PROMOTE_BY_HAND, A);
    sim_run(1000);
    if (log_last(sim.db[D].log).timeline != 2 || sim.head->own->timeline != 2)
        return; /* seldom, the delays of a seed make no twin */
    request = (struct repl_request){.machine = &repl_failover, .force = true};
    EXPECT(failover_begins(&request));
    faults_heal();
    suffer(F_REPLAY_STANDS, D);
    hold_up_controllers(2000);
    EXPECT(!sim_until(d_is_sealed, 2000));
}

/* --- direct handovers --- */

static void heir_whose_replay_stands_gives_the_writes_back(void)
{
    group_with_keepers(3);
    begin_switchover("b");
    suffer(F_REPLAY_STANDS, B);
    EXPECT(sim_until(operation_has_ended, 20000) && sim.head->own->epoch > 1);
    EXPECT(primary() == A || sim.head->op->state == GTM_OPERATION_DONE);
}

static void switchover_waits_for_the_store(void)
{
    group_with_keepers(3);
    begin_switchover("b");
    hold_up_controllers(3000);
    EXPECT(sim_until(another_acknowledges, 2500) && is_handing());
    EXPECT(sim_until(operation_has_ended, 6000) && primary() == B);
}

/* Stops at any point of it. Half the time the heir writes for a while before that is recorded. */
static void handover_under_way(void)
{
    group_with_keepers(3 + any_of(2));
    begin_switchover("b");
    bool slow = one_in(2);
    if (slow && one_in(2))
        hold_up_controllers(sim_between(1000, 5000));
    else if (slow)
        fault(F_STORE_UNREACHED, B, sim_between(1000, 14000));
    sim_run(sim_between(0, slow ? 1500 : 600));
}

/* Whoever is left goes on without an operator. */
static void one_is_lost_in_a_handover(int lost)
{
    handover_under_way();
    suffer(one_in(2) ? F_HOST_LOST : one_in(2) ? F_HOST_CUT : F_PROCESS_DEAD, lost);
    sim_run(25000);
    EXPECT(sim_until(goes_on, 10000));
}

static void heir_lost_in_a_handover(void)
{
    one_is_lost_in_a_handover(B);
}

static void old_primary_lost_in_a_handover(void)
{
    one_is_lost_in_a_handover(A);
}

static void both_agents_lost_in_a_handover(void)
{
    handover_under_way();
    fault(F_PROCESS_DEAD, A, sim_between(10, 14000));
    fault(F_PROCESS_DEAD, B, sim_between(10, 14000));
    sim_run(15000);
    heals_unattended();
}

/* An operator goes on with c. The loss that gtm names must count the heir's writes. */
static void both_hosts_lost_in_a_handover(void)
{
    handover_under_way();
    suffer(F_HOST_CUT, A);
    suffer(F_HOST_CUT, B);
    if (!sim_until(operation_is_parked, 45000))
        return;
    sim_run(100);
    operator_says(EU, REPL_RESOLVE);
    sim_run(10000);
}

static void handover_aborted(void)
{
    handover_under_way();
    faults_heal();
    EXPECT(!operator_says(EU, REPL_ABORT) || sim.copies[EU].view.own->epoch == 1);
    EXPECT(sim_until(operation_has_ended, 5000) && primary() == B);
}

static void store_restored_in_a_handover(void)
{
    handover_under_way();
    const struct revision *backup = one_in(2) ? sim.head : NULL;
    sim_run(sim_between(0, 500));
    sim.struck |= UINT64_C(1) << F_RESTORE;
    store_restore(backup);
    if (one_in(2))
        fault(F_HOST_LOST, any_of(2), sim_between(10, 15000));
    sim_run(sim_between(0, 15000));
}

/* c streams from b, as it would if b had been the primary before a, and c's agent were late. */
static void heir_acknowledged_by_a_leftover_follower(void)
{
    group_with_keepers(3);
    begin_switchover("b");
    hold_up_controllers(3000);
    sim_run(100);
    fault(F_PROCESS_PAUSED, C, 3000);
    database_point(C, B);
    fault(F_PROCESS_PAUSED, A, 3000);
    sim_run(3000);
    suffer(F_HOST_LOST, B);
    sim_run(15000);
}

void schedule_handover_breaks(void)
{
    static const enum fault kinds[] = {
        F_HOST_LOST, F_HOST_CUT,        F_PROCESS_DEAD,    F_PROCESS_PAUSED, F_ABORT,
        F_NO_STREAM, F_DATABASE_KILLED, F_RESTART_BY_HAND, F_REPLAY_STANDS,  F_STORE_UNHEARD};
    handover_under_way();
    for (int n = 1 + any_of(3); n > 0; n--) {
        enum fault kind = kinds[any_of(LENGTH(kinds))];
        fault(kind, kind == F_ABORT ? EU : any_of(one_in(4) ? 3 : 2), sim_between(10, 25000));
        sim_run(sim_between(0, one_in(2) ? 300 : 12000));
    }
}

/* --- direct failovers --- */

static int sponsor_of(int heir)
{
    return heir == B ? C : B;
}

/* Returns the heir. */
static int begin_takeover(enum fault loss)
{
    sim.far = true;
    group_with_keepers(3);
    suffer(loss, A);
    EXPECT(sim_until(is_sealing, 5000) && sim.head->own->direct.fork.timeline);
    return sim.broken ? B : sim.head->own->next;
}

static void failover_waits_for_the_store(void)
{
    int heir = begin_takeover(F_HOST_LOST);
    hold_up_controllers(3000);
    EXPECT(sim_until(another_acknowledges, 2500) && is_sealing());
    EXPECT(sim_until(operation_has_ended, 6000) && primary() == heir && sim.head->own->epoch == 2);
}

static void writing_heir_is_stopped_for_a_missing_report(void)
{
    int heir = begin_takeover(F_HOST_LOST);
    suffer(F_STORE_UNREACHED, sponsor_of(heir));
    if (!sim_until(another_acknowledges, 1500))
        return; /* the sponsor's word got lost */
    EXPECT(sim_until(operation_has_ended, 6000) && primary() == heir && sim.head->own->epoch == 2);
}

/* The heir has written, and then only the old primary is left. That must wait for one of the two,
 * or for an operator who accepts the loss. */
static void old_primary_alone_replaces_an_heir(void)
{
    int heir = begin_takeover(F_HOST_CUT);
    bool returns = one_in(2);
    suffer(F_STORE_UNREACHED, heir);
    EXPECT(sim_until(another_acknowledges, 2500));
    faults_heal();
    suffer(F_HOST_LOST, heir);
    fault(F_HOST_LOST, sponsor_of(heir), returns ? 30000 : FOR_GOOD);
    sim_run(29000);
    EXPECT(is_sealing() && operation_is_parked());
    if (returns) {
        sim_run(10000);
        EXPECT(sim_until(goes_on, 10000));
    } else {
        EXPECT(operator_says(EU, REPL_RESOLVE) && sim_until(is_promoting, 8000));
        EXPECT(primary() == A && sim.head->own->loss.epoch);
    }
}

/* The standbys hear of the claim only when the primary sends to them again. */
static void primary_back_before_a_direct_seal_is_deposed(void)
{
    begin_takeover(F_STALL);
    faults_heal();
    fault(F_PROCESS_PAUSED, B, 1200);
    fault(F_PROCESS_PAUSED, C, 1200);
    EXPECT(sim_until(operation_has_ended, 8000) && primary() == A && !sim.did[A][REPL_DO_KILL]);
}

void schedule_takeover_breaks(void)
{
    static const enum fault losses[] = {F_HOST_LOST, F_HOST_CUT, F_STALL, F_DATABASE_HUNG};
    static const enum fault kinds[] = {
        F_HOST_LOST,       F_HOST_CUT,        F_PROCESS_DEAD,    F_PROCESS_PAUSED, F_ABORT,
        F_NO_STREAM,       F_DATABASE_KILLED, F_RESTART_BY_HAND, F_REPLAY_STANDS,  F_STORE_UNHEARD,
        F_STORE_UNREACHED, F_COPY_LATE,       F_PROMOTES_LATE,   F_ACTIONS_FAIL,   F_SLOW_LOOK,
        F_RESOLVE,         F_RESTORE};
    sim.far = true;
    group_with_keepers(3);
    if (one_in(2)) { /* so that the two differ */
        fault(one_in(2) ? F_REPLAY_STANDS : F_SLOW_STREAM, B + any_of(2), 8000);
        sim_run(sim_between(0, 1500));
    }
    suffer(losses[any_of(LENGTH(losses))], A);
    sim_until(is_sealing, 5000);
    if (!one_in(3))
        faults_heal();
    if (one_in(3))
        hold_up_controllers(sim_between(500, 5000));
    else if (!one_in(3))
        fault(one_in(2) ? F_STORE_UNREACHED : F_STORE_UNHEARD, B + any_of(2),
              sim_between(500, 25000));
    for (int n = any_of(4); n > 0; n--) {
        enum fault kind = kinds[any_of(LENGTH(kinds))];
        sim_run(sim_between(0, one_in(2) ? 300 : one_in(2) ? 1500 : 12000));
        fault(kind,
              kind == F_ABORT || kind == F_RESOLVE ? EU
              : one_in(5)                          ? A
                                                   : B + any_of(2),
              sim_between(10, 25000));
    }
    sim_run(sim_between(0, 25000));
}

const struct scenario keeper_scenarios[] = {
    SCENARIO(writes_lost_that_only_a_keeper_held),
    SCENARIO(writes_lost_with_the_keepers_agent),
    SCENARIO(schedule_far_behind),
    SCENARIO(replay_that_stands_is_not_waited_for),
    SCENARIO(heir_whose_replay_stands_gives_the_writes_back),
    SCENARIO(twin_in_the_backlog_counts_in_a_seal),
    SCENARIO(switchover_waits_for_the_store),
    SCENARIO(heir_lost_in_a_handover),
    SCENARIO(old_primary_lost_in_a_handover),
    SCENARIO(both_agents_lost_in_a_handover),
    SCENARIO(both_hosts_lost_in_a_handover),
    SCENARIO(handover_aborted),
    SCENARIO(store_restored_in_a_handover),
    SCENARIO(heir_acknowledged_by_a_leftover_follower),
    SCENARIO(schedule_handover_breaks),
    SCENARIO(failover_waits_for_the_store),
    SCENARIO(writing_heir_is_stopped_for_a_missing_report),
    SCENARIO(old_primary_alone_replaces_an_heir),
    SCENARIO(primary_back_before_a_direct_seal_is_deposed),
    SCENARIO(schedule_takeover_breaks),
    SCENARIO(schedule_with_keepers),
};
const int keeper_scenarios_count = LENGTH(keeper_scenarios);
