/* SPDX-License-Identifier: Apache-2.0
 *
 * As scenarios.c: on grants, guards, the brake, and what operators order.
 */
#include "tests/sim/groups/scenarios.h"

static void guarded_group(unsigned acks, enum repl_store_loss on_store_loss)
{
    schedule_found(&(struct shape){.members = 3,
                                   .acks = acks,
                                   .strict = true,
                                   .on_store_loss = on_store_loss,
                                   .rpo_ms = acks ? 0 : 10000});
    sim_run(sim_between(2000, 3000));
}

static void stays_undisturbed(void)
{
    sim_run(30000);
    EXPECT(sim_until(goes_on, 5000) && !sim.head->op && !has(sim.disturbed, A));
}

/* patroni#3572 */
static void guarded_primary_demoted_without_the_store(void)
{
    guarded_group(1, REPL_PROMISE);
    suffer(one_in(2) ? F_STORE_DOWN : F_STORE_UNREACHED, A);
    stays_undisturbed();
}

/* patroni#3550 */
static void promises_too_late_on_slow_links(void)
{
    group_of(3);
    suffer(F_STORE_DOWN, A);
    suffer(F_SLOW_STREAM, B);
    suffer(F_SLOW_STREAM, C);
    stays_undisturbed();
}

/* canonical/postgresql-operator#1358 */
static void standby_and_store_take_the_primary_along(void)
{
    guarded_group(1, REPL_PROMISE);
    suffer(F_REGION_LOST, C);
    sim_run(sim_between(0, 8000));
    suffer(F_STORE_DOWN, A);
    stays_undisturbed();
}

static void primary_demoted_by_a_slow_look(void)
{
    guarded_group(1, one_in(2) ? REPL_PROMISE : REPL_FENCE);
    suffer(F_SLOW_LOOK, A);
    stays_undisturbed();
}

/* cnpg#7407 */
static void cut_off_primary_outlives_its_agent(void)
{
    guarded_group(one_in(2), REPL_FENCE);
    suffer(F_REGION_CUT, A);
    suffer(F_PROCESS_DEAD, A);
    EXPECT(sim_until(another_acknowledges, 10000) && !database_runs(A));
}

/* canonical/postgresql-operator#1152 */
static void old_primary_boots_as_a_second_one(void)
{
    group_of(3);
    suffer(F_PROCESS_DEAD, A);
    fault(F_HOST_LOST, A, 5000);
    sim_run(6000);
    suffer(F_RESTART_BY_HAND, A);
    sim_run(3000);
    EXPECT(primary() != A && sim.db[A].role == REPL_STANDBY);
}

static void primary_started_behind_a_dead_guard(void)
{
    guarded_group(0, REPL_FENCE);
    suffer(F_HOST_CUT, A);
    suffer(F_GUARD_DEAD, A);
    sim_run(1000);
    suffer(F_PROCESS_DEAD, A);
    EXPECT(sim_until(another_acknowledges, 10000));
}

static void declined_failover_asks_again(void)
{
    schedule_found(&(struct shape){.members = 3, .acks = 1, .manual = true, .asks = true});
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(operation_is_parked, 4000) && sim.head->own->asks);
    sim_run(100);
    EXPECT(operator_says(EU, REPL_ABORT));
    sim_run(20000);
    EXPECT(operation_has_ended() && primary() == A);
    heals_unattended();
    EXPECT(!sim.head->own->declined);
}

static void primary_in_maintenance_failed_over(void)
{
    guarded_group(1, REPL_FENCE);
    EXPECT(operator_rests(EU, repl_bit(A), true));
    sim_run(1000);
    suffer(F_PROCESS_DEAD, A);
    suffer(F_DATABASE_KILLED, A);
    sim_run(15000);
    suffer(F_RESTART_BY_HAND, A);
    EXPECT(sim_until(goes_on, 5000) && !sim.head->op);
}

static bool resolves(void)
{
    EXPECT(sim_until(operation_is_parked, 25000));
    sim_run(1000);
    return operator_says(EU, REPL_RESOLVE);
}

static void more_lost_than_was_approved(void)
{
    schedule_found(&(struct shape){.members = 3, .manual = true, .on_store_loss = REPL_FENCE});
    sim_run(2000);
    fault_between(F_LINK_CUT, A, C, FOR_GOOD);
    sim_run(20000);
    suffer(F_HOST_LOST, A);
    sim_run(3500);
    EXPECT(operator_plans(EU, true)->loss_ms < 9000 && operator_approves(EU));
    suffer(F_HOST_LOST, B);
    EXPECT(resolves() && sim_until(another_acknowledges, 10000));
}

static void resolve_takes_one_that_is_no_candidate(void)
{
    schedule_found(
        &(struct shape){.members = 3, .acks = 1, .async = repl_bit(C), .go_on_alone = true});
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(is_sealing, 4000));
    suffer(F_HOST_LOST, B);
    suffer(F_PROMOTE_BY_HAND, C);
    EXPECT(!resolves());
    sim.spec.members[C].async = false;
    store_spec();
    EXPECT(resolves() && sim_until(another_acknowledges, 10000));
}

static bool c_is_rebuilt(void)
{
    return agent_doing(C) == REPL_DO_REBUILD;
}

static void second_rebuild_on_the_report_of_the_first(void)
{
    group_of(3);
    suffer(F_PROMOTE_BY_HAND, C);
    EXPECT(sim_until(c_is_rebuilt, 3000));
    suffer(F_STORE_UNREACHED, C);
    sim_run(2000);
    suffer(F_PROMOTE_BY_HAND, C);
    sim_run(10000);
    EXPECT(sim.did[C][REPL_DO_REBUILD] == 1);
    heals_unattended();
}

static void alone_with(int m)
{
    faults_heal();
    suffer(F_HOST_LOST, A);
    suffer(F_PROCESS_DEAD, m == B ? C : B);
}

/* b is taken as it is, and sealed again before it hears of that. */
static void last_copy_cannot_be_taken_twice(void)
{
    struct repl_request request = {
        .machine = &repl_failover, .to = "b", .force = true, .accept_loss = true};
    schedule_found(&(struct shape){.members = 3, .acks = 1, .go_on_alone = true, .manual = true});
    alone_with(B);
    suffer(F_PROMOTE_BY_HAND, B);
    sim_run(5000);
    EXPECT(operator_begins(EU, &request) && sim_until(is_promoting, 10000));
    alone_with(C);
    EXPECT(resolves() && sim_until(is_sealing, 2000));
    alone_with(B);
    EXPECT(resolves() && sim_until(another_acknowledges, 10000) && primary() == B);
}

const struct scenario grant_scenarios[] = {
    SCENARIO(guarded_primary_demoted_without_the_store),
    SCENARIO(promises_too_late_on_slow_links),
    SCENARIO(standby_and_store_take_the_primary_along),
    SCENARIO(primary_demoted_by_a_slow_look),
    SCENARIO(cut_off_primary_outlives_its_agent),
    SCENARIO(old_primary_boots_as_a_second_one),
    SCENARIO(primary_started_behind_a_dead_guard),
    SCENARIO(declined_failover_asks_again),
    SCENARIO(primary_in_maintenance_failed_over),
    SCENARIO(more_lost_than_was_approved),
    SCENARIO(resolve_takes_one_that_is_no_candidate),
    SCENARIO(second_rebuild_on_the_report_of_the_first),
    SCENARIO(last_copy_cannot_be_taken_twice),
    SCENARIO(schedule_in_memory),
    SCENARIO(schedule_short_stalls),
    SCENARIO(schedule_late_votes),
    SCENARIO(schedule_only_its_own_word),
    SCENARIO(schedule_back_before_promotion),
    SCENARIO(schedule_lost_and_unheard),
    SCENARIO(schedule_dies_while_its_host_sleeps),
    SCENARIO(schedule_silent_target),
};
const int grant_scenarios_count = LENGTH(grant_scenarios);
