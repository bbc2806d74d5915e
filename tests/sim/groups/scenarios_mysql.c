/* SPDX-License-Identifier: Apache-2.0
 *
 * Schedules of MySQL and MariaDB. The seed chooses between the two, unless a story needs one.
 */
#include "tests/sim/groups/mysql.h"
#include "tests/sim/groups/scenarios.h"

#define RECOVERY_MS 2800u /* beyond failover.after */

static void choose_servers(bool mariadb)
{
    sim.mysql = true;
    sim.mariadb = mariadb;
    sim.plain_unit = one_in(2);
    TRACE("%s", mariadb ? "MariaDB" : "MySQL");
}

static void three_of(bool mariadb)
{
    choose_servers(mariadb);
    group_of(3);
    sim_run(2000);
}

static bool begins(const struct gtm_machine *machine, const char *to)
{
    bool begun =
        operator_begins(EU, &(struct repl_request){.machine = machine, .to = to, .force = true});
    sim_run(sim.latency_ms[EU]);
    return begun;
}

static void write_for(uint32_t ms)
{
    clients_write();
    sim_run(ms);
}

static void cut_off_from_standbys(void)
{
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    fault_between(F_LINK_CUT, A, C, FOR_GOOD);
    write_for(sim_between(100, 1000));
}

static void expect_recovery(void)
{
    uint32_t ms = repl_after_ms(&sim.spec) + RECOVERY_MS;
    if (!sim_until(another_acknowledges, ms))
        sim_fail(RECOVERY_TIME, "no write within %u ms", ms);
}

/* --- by chance --- */

static void mysql_suffers_anything(void)
{
    struct shape shape = schedule_any_shape();
    choose_servers(one_in(2));
    if (sim.mariadb && shape.acks > 1)
        shape.acks = 1;
    schedule_found(&shape);
    sim.mishaps = one_in(4) ? 0 : sim_between(1, repl_bit(MISHAPS) - 1);
    schedule_suffer_anything();
}

/* Most mishaps need commits that wait, or a voter that is behind with its relay log. */
static void mysql_moves_with_backlogs(void)
{
    static const enum fault backlogs[] = {F_SLOW_REPLAY, F_REPLAY_STANDS, F_SLOW_STREAM, F_HOST_CUT,
                                          F_PROCESS_DEAD};
    static const enum fault movers[] = {F_SWITCHOVER, F_FORCE, F_HOST_LOST, F_DATABASE_KILLED};
    choose_servers(one_in(2));
    group_of(3 + any_of(2));
    sim.mishaps = repl_bit(MISHAPS) - 1;
    for (int moves = 1 + any_of(3); moves > 0 && !sim.broken; moves--) {
        for (int n = 1 + any_of(4); n > 0; n--)
            fault(backlogs[any_of(LENGTH(backlogs))], any_of(sim.members), sim_between(500, 9000));
        for (int n = 1 + any_of(4); n > 0; n--) {
            write_for(sim_between(0, 1500));
            mishap_by_chance();
        }
        enum fault mover = movers[any_of(LENGTH(movers))];
        fault(mover, mover >= F_SWITCHOVER ? MEMBERS + any_of(REGIONS) : primary(), 12000);
        for (int n = any_of(3); n > 0; n--) {
            sim_run(sim_between(0, 400));
            mishap_by_chance();
        }
        sim_run(sim_between(1000, 12000));
    }
}

/* --- moves --- */

static void mysql_region_lost(void)
{
    three_of(one_in(2));
    suffer(one_in(2) ? F_REGION_LOST : F_REGION_CUT, A);
    expect_recovery();
}

/* Nothing renews its write lease but the answers to its heartbeats. */
static void mysql_stops_without_the_store(void)
{
    three_of(one_in(2));
    fault(F_STORE_DOWN, A, 14000);
    sim_run(18000);
    if (sim.disturbed || sim.head->own->epoch > 1)
        sim_fail(STORE_LOSS, "a database was stopped for want of the store");
}

static void mysql_switchover_waits_for_a_voter_to_attach(void)
{
    three_of(one_in(2));
    EXPECT(begins(&repl_switchover, "b"));
    EXPECT(sim_until(is_handing, 3000));
    EXPECT(sim.db[C].upstream == B && sim.db[C].connected);
    EXPECT(sim_until(operation_has_ended, 2000) && sim.head->op->state == GTM_OPERATION_DONE);
    heals_unattended();
    EXPECT(!sim.did[A][REPL_DO_KILL] && !sim.did[A][REPL_DO_REBUILD]);
}

static bool c_has_gone_ahead(void)
{
    return sim.db[C].upstream == B;
}

static void mysql_target_lost_after_the_voters_went_ahead(void)
{
    three_of(one_in(2));
    EXPECT(begins(&repl_switchover, "b") && sim_until(c_has_gone_ahead, 3000));
    suffer(F_HOST_LOST, B);
    sim_run(sim.latency_ms[B] + 100);
    EXPECT(sim_until(goes_on, 13000) && primary() == A);
}

static void mariadb_rebuilt_for_an_unfinished_tail(void)
{
    three_of(true);
    cut_off_from_standbys();
    suffer(F_PROCESS_DEAD, A);
    suffer(F_DATABASE_BROKEN, A);
    EXPECT(sim_until(another_acknowledges, 8000));
    sim_run(1000);
    bool whole = sim.db[A].waiting_from <= log_shared(sim.db[A].log, sim.db[primary()].log);
    heals_unattended();
    EXPECT(!whole || !sim.did[A][REPL_DO_REBUILD]);
}

/* b cannot commit until c, its only voter, is rebuilt. */
static void mysql_voter_waits_for_a_purged_log(void)
{
    choose_servers(one_in(2));
    schedule_found(&(struct shape){.members = 4, .acks = 1, .async = repl_bit(D)});
    sim_run(2000);
    fault_between(F_LINK_CUT, A, C, FOR_GOOD);
    write_for(500);
    fault(F_WAL_GONE, B, 0);
    sim_run(300);
    fault_between(F_LINK_CUT, A, D, FOR_GOOD); /* or it might get ahead, and need a copy too */
    write_for(100);
    suffer(F_HOST_LOST, A);
    if (!sim_until(another_acknowledges, 12000))
        sim_fail(RECOVERY_TIME, "no write within 12 s");
}

/* --- voters --- */

/* c is left with the only copy of some acknowledged writes, in its relay log. */
static void only_a_relay_log_holds(void)
{
    three_of(one_in(2));
    if (one_in(2)) /* its last report is then from before those writes */
        suffer(F_PROCESS_DEAD, A);
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    sim_run(100);
    fault(F_REPLAY_STANDS, C, 1000);
    write_for(500);
    EXPECT(sim.db[A].waiting_from > sim.db[C].replayed);
}

static void mysql_relay_log_lost_in_a_restart(void)
{
    only_a_relay_log_holds();
    fault(F_DATABASE_KILLED, C, 0);
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(another_acknowledges, 10000));
}

static void mysql_voter_without_its_relay_log_vouches(void)
{
    only_a_relay_log_holds();
    EXPECT(mishap(RELAY_LOG_DROPPED, C));
    if (one_in(2)) { /* it connects again, and gets nothing */
        suffer(F_REPLAY_STANDS, C);
        sim_run(sim_between(0, 3000));
        mishap(RELAY_LOG_DROPPED, C);
    }
    suffer(F_HOST_LOST, A);
    sim_run(10000);
    EXPECT(primary() == A);
}

static bool c_is_connected(void)
{
    return sim.db[C].connected;
}

/* It streams again, but so slowly that the primary is lost first. */
static void mysql_voter_caught_up_with_an_old_report(void)
{
    three_of(one_in(2));
    suffer(F_PROCESS_DEAD, A);
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    clients_write(); /* c stays ahead of b, so it does not turn to b while it has no stream */
    sim_run(200);
    fault(F_REPLAY_STANDS, C, 400);
    for (int n = 0; n < 20; n++)
        write_for(10);
    sim_run(100);
    EXPECT(mishap(RELAY_LOG_DROPPED, C));
    fault(F_NO_STREAM, C, 2200);
    suffer(F_SLOW_STREAM, C);
    EXPECT(sim_until(c_is_connected, 4000));
    agents_hurry();
    sim_run(150);
    suffer(F_HOST_LOST, A);
    sim_run(10000);
}

static void mysql_voter_never_trusted_again(void)
{
    only_a_relay_log_holds();
    EXPECT(mishap(RELAY_LOG_DROPPED, C));
    heals_unattended();
    sim_run(3000);
    suffer(F_HOST_LOST, A);
    expect_recovery();
}

static void mysql_errant_voter_blocks_the_failover(void)
{
    three_of(one_in(2));
    EXPECT(mishap(ERRANT_WRITE, B));
    sim_run(3000);
    if (has(sim.head->sync->seal.voters, B))
        sim_fail(ERRANT, "an errant standby is still a voter after 3 s");
    EXPECT(!begins(&repl_switchover, "b"));
    suffer(F_HOST_LOST, A);
    sim_run(4000);
    begins(&repl_failover, NULL);
    sim_run(3000);
    EXPECT(primary() == C);
}

static void mysql_resolve_passes_over_a_stuck_errant_member(void)
{
    const struct repl_request request = {.machine = &repl_failover, .to = "b", .accept_loss = true};
    three_of(true);
    EXPECT(mishap(ERRANT_WRITE, B));
    write_for(3000);
    suffer(F_HOST_LOST, A);
    sim_run(2000); /* so that the command does not race with the request for an approval */
    EXPECT(operator_begins(MEMBERS + C, &request));
    sim_run(40000);
    EXPECT(operation_is_parked());
    EXPECT(operator_says(MEMBERS + C, REPL_RESOLVE));
    sim_run(5000);
    EXPECT(primary() == C);
}

/* The operator has named it while it was sound, and accepts only the loss of the primary's writes.
 */
static void resolve_after_b_has_become_errant(void)
{
    const struct repl_request request = {.machine = &repl_failover, .to = "b", .force = true};
    suffer(F_HOST_LOST, A);
    EXPECT(operator_begins(MEMBERS + C, &request) && sim_until(is_sealing, 1000));
    EXPECT(mishap(ERRANT_WRITE, B));
    sim_run(20000);
    EXPECT(operation_is_parked());
    EXPECT(operator_says(MEMBERS + C, REPL_RESOLVE));
    sim_run(5000);
}

static void mysql_resolve_passes_over_a_target_that_has_become_errant(void)
{
    three_of(false);
    resolve_after_b_has_become_errant();
    EXPECT(primary() == C);
}

static void mysql_resolve_keeps_an_errant_target_that_nobody_can_replace(void)
{
    choose_servers(false);
    schedule_found(&(struct shape){.members = 3, .acks = 1, .async = repl_bit(C)});
    sim_run(3000);
    resolve_after_b_has_become_errant();
    EXPECT(primary() == B);
}

static void mysql_switchover_gives_up_a_target_that_becomes_errant(void)
{
    three_of(false);
    EXPECT(mishap(ERRANT_WRITE, B));
    begins(&repl_switchover, "b");
    sim_run(5000);
    EXPECT(primary() == A && !sim.head->own->operation[0]);
}

static void loses_its_only_voter(void)
{
    three_of(one_in(2));
    fault(F_PROCESS_DEAD, C, 10000);
    sim_run(9000);
    EXPECT(sim.head->sync->seal.voters == repl_bit(B));
    suffer(F_HOST_LOST, B);
    write_for(900);
}

static void mysql_former_voter_acknowledges(void)
{
    loses_its_only_voter();
    EXPECT(sim.db[A].waiting_from < sim.db[A].log->length);
}

/* c applies the commits that wait, which MySQL itself does not count yet. */
static void mysql_standby_ahead_never_becomes_a_voter(void)
{
    loses_its_only_voter();
    if (!sim_until(goes_on, 8000))
        sim_fail(RECOVERY_TIME, "no write within 8 s, although a standby has everything");
}

/* --- doors --- */

/* Its agent has had the time to tell of it. Then the primary is lost, or only cut off and ended. */
static void loses_through(enum mishap door)
{
    three_of(door == KILLED_COMMIT || (door != SHUTDOWN && one_in(2)));
    if (door == SHUTDOWN)
        sim.plain_unit = true;
    sim_run(1200);
    cut_off_from_standbys();
    EXPECT(mishap(door, A));
    sim_run(3500);
    if (one_in(2))
        doors_close(A, UNLISTED_REPLICA);
    if (one_in(2))
        suffer(F_HOST_LOST, A);
    const struct repl_plan *plan = operator_plans(EU, false);
    if (!sim.head->op && !doors_are_named(door, plan->loses, plan->loses_writes))
        sim_fail(DOORS_NAMED, "the plan loses \"%s\"", plan->loses);
    sim_run(3000);
    EXPECT(door != UNLISTED_REPLICA || primary() == A);
    if (primary() == A)
        begins(&repl_failover, "b");
    EXPECT(sim_until(another_acknowledges, 10000));
    if (!sim.broken && !doors_are_named(door, sim.head->op->loses, sim.head->op->loses_writes))
        sim_fail(DOORS_NAMED, "the operation loses \"%s\"", sim.head->op->loses);
}

static void mariadb_killed_commit_lost_in_silence(void)
{
    loses_through(KILLED_COMMIT);
}

static void mysql_semi_sync_switched_off_in_silence(void)
{
    loses_through(SWITCHED_OFF);
}

static void mysql_unlisted_replica_acknowledges_in_silence(void)
{
    loses_through(UNLISTED_REPLICA);
}

static void mysql_shutdown_acknowledges_in_silence(void)
{
    loses_through(SHUTDOWN);
}

/* c leaves the quorum, and b is yet to get what only c has acknowledged. */
static void mariadb_killed_heartbeat_narrows_the_seal(void)
{
    three_of(true);
    fault_between(F_ONE_WAY, A, B, FOR_GOOD);
    write_for(300);
    EXPECT(mishap(ERRANT_WRITE, C));
    for (int n = 0; n < 5; n++) {
        sim_run(400);
        mishap(KILLED_COMMIT, A);
    }
}

static void mysql_semi_sync_stays_off(void)
{
    three_of(one_in(2));
    EXPECT(mishap(SWITCHED_OFF, A));
    sim_run(300);
    EXPECT(!doors_are_open(A, SWITCHED_OFF));
    sim_run(2500);
    EXPECT(!repl_defect_has(&sim.head->reports[A]->flaws, REPL_DEFECT_KILLED_SEEN));
}

const struct scenario mysql_scenarios[] = {
    SCENARIO(schedule_mysql),
    SCENARIO(mysql_region_lost),
    SCENARIO(mysql_stops_without_the_store),
    SCENARIO(mysql_switchover_waits_for_a_voter_to_attach),
    SCENARIO(mysql_target_lost_after_the_voters_went_ahead),
    SCENARIO(mariadb_rebuilt_for_an_unfinished_tail),
    SCENARIO(mysql_voter_waits_for_a_purged_log),
    SCENARIO(mysql_relay_log_lost_in_a_restart),
    SCENARIO(mysql_voter_without_its_relay_log_vouches),
    SCENARIO(mysql_voter_caught_up_with_an_old_report),
    SCENARIO(mysql_voter_never_trusted_again),
    SCENARIO(mysql_errant_voter_blocks_the_failover),
    SCENARIO(mysql_switchover_gives_up_a_target_that_becomes_errant),
    SCENARIO(mysql_resolve_passes_over_a_stuck_errant_member),
    SCENARIO(mysql_resolve_passes_over_a_target_that_has_become_errant),
    SCENARIO(mysql_resolve_keeps_an_errant_target_that_nobody_can_replace),
    SCENARIO(mysql_former_voter_acknowledges),
    SCENARIO(mysql_standby_ahead_never_becomes_a_voter),
    SCENARIO(mariadb_killed_commit_lost_in_silence),
    SCENARIO(mysql_semi_sync_switched_off_in_silence),
    SCENARIO(mysql_unlisted_replica_acknowledges_in_silence),
    SCENARIO(mysql_shutdown_acknowledges_in_silence),
    SCENARIO(mariadb_killed_heartbeat_narrows_the_seal),
    SCENARIO(mysql_semi_sync_stays_off),
};
const int mysql_scenarios_count = LENGTH(mysql_scenarios);

void schedule_mysql(void)
{
    if (one_in(6))
        mysql_scenarios[1 + any_of(LENGTH(mysql_scenarios) - 1)].play();
    else if (one_in(3))
        mysql_moves_with_backlogs();
    else
        mysql_suffers_anything();
}
