/* SPDX-License-Identifier: Apache-2.0
 *
 * Directed schedules, each named after the symptom that it must not show: first what users of other
 * tools have suffered, then what this world has found in gtm. The seed still decides every delay,
 * all invariants hold, and each is healed at its end.
 */
#include "tests/sim/groups/scenarios.h"

#include <string.h>

void group_of(int members)
{
    schedule_found(&(struct shape){.members = members, .acks = 1, .on_store_loss = REPL_PROMISE});
    sim_run(sim_between(100, 1100));
}

void suffer(enum fault kind, int host)
{
    fault(kind, host, FOR_GOOD);
}

int primary(void)
{
    return sim.head->own->member;
}

bool is_promoting(void)
{
    return sim.head->own->state == REPL_PROMOTING;
}

bool is_sealing(void)
{
    return sim.head->own->state == REPL_SEALING;
}

static bool a_starts(void)
{
    return sim.db[A].role == REPL_STARTING;
}

static bool a_rewinds(void)
{
    return agent_doing(A) == REPL_DO_REWIND;
}

static bool b_is_promoted(void)
{
    return sim.db[B].role == REPL_PRIMARY;
}

bool goes_on(void)
{
    return sim.acked_at == sim.now && sim.acked_by == primary();
}

static bool begin(const struct gtm_machine *machine, const char *to)
{
    bool begun =
        operator_begins(EU, &(struct repl_request){.machine = machine, .to = to, .force = true});
    sim_run(sim.latency_ms[EU]);
    return begun;
}

/* The operator repeats a command whose commit has met a change of the voters. */
bool failover_begins(const struct repl_request *request)
{
    for (int n = 0; n < 3 && operator_begins(EU, request); n++)
        if (sim_until(is_sealing, 300))
            return true;
    return false;
}

void heals_unattended(void)
{
    faults_heal();
    EXPECT(sim_until(group_is_whole, 20000));
    sim_run(1100);
}

/* Leaves a with writes that nobody else has. */
static void cut_off_a(void)
{
    suffer(F_REGION_CUT, A);
    EXPECT(sim_until(operation_has_ended, 5000) && primary() != A);
}

/* --- complaints about others --- */

static void writes_lost_while_voters_change(void)
{
    group_of(4);
    suffer(F_SLOW_RELOAD, A);
    suffer(F_SLOW_STREAM, B);
    fault(F_PROCESS_DEAD, C, sim_between(5000, 7000));
    sim_run(sim_between(4500, 8000));
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(another_acknowledges, 15000));
}

static void promotion_on_an_old_copy(void)
{
    group_of(3);
    suffer(F_HOST_CUT, C);
    sim_run(7000);
    faults_heal();
    suffer(F_STORE_UNHEARD, EU); /* for which b is the only voter */
    EXPECT(sim_until(group_is_whole, 1900));
    EXPECT(begin(&repl_failover, "b"));
    EXPECT(!sim.head->op);
}

static void last_commits_lost_in_a_switchover(void)
{
    group_of(3);
    EXPECT(begin(&repl_switchover, "b"));
    suffer(F_SLOW_STREAM, B);
    EXPECT(sim_until(another_acknowledges, 30000) && sim.acked_by == B);
}

static void lagging_standby_promoted(void)
{
    group_of(4);
    fault_between(F_LINK_CUT, A, D, FOR_GOOD);
    sim_run(2000);
    suffer(F_HOST_LOST, A);
    EXPECT(begin(&repl_failover, "d"));
    EXPECT(sim_until(another_acknowledges, 5000) && primary() == D);
}

static void healthy_standby_wiped(void)
{
    group_of(2);
    suffer(F_HOST_LOST, A);
    suffer(F_RESTORE, EU);
    sim_run(20000);
    EXPECT(!sim.did[B][REPL_DO_REBUILD] && !sim.db[B].torn);
}

static void unapplied_changes_thrown_away(void)
{
    group_of(3);
    suffer(F_SLOW_REPLAY, B);
    fault_between(F_LINK_CUT, A, C, FOR_GOOD);
    sim_run(2000);
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(another_acknowledges, 10000) && sim.acked_by == B);
}

static void primary_demoted_without_the_store(void)
{
    group_of(3);
    fault(F_STORE_DOWN, EU, 60000);
    for (int s = 0; s < 70; s++) {
        sim_run(1000);
        EXPECT(sim.now - sim.acked_at < 1000 && !sim.head->op);
    }
}

static void primary_demoted_by_slow_links(void)
{
    group_of(3);
    for (int host = 0; host < HOSTS; host++) {
        suffer(F_COMMITS_LATE, host);
        suffer(F_COPY_LATE, host);
        suffer(F_SLOW_STREAM, host);
    }
    sim_run(30000);
    EXPECT(sim_until(goes_on, 5000) && !sim.head->op);
}

static void lost_standby_disturbs_the_primary(void)
{
    group_of(3);
    suffer(F_REGION_LOST, C);
    sim_run(8000);
    EXPECT(sim_until(goes_on, 1000) && !sim.head->op && sim.head->sync->seal.voters == repl_bit(B));
}

static void two_primaries_and_nobody_stops_one(void)
{
    group_of(3);
    suffer(F_PROMOTE_BY_HAND, B);
    sim_run(300);
    EXPECT(sim.db[B].role != REPL_PRIMARY && sim.did[B][REPL_DO_KILL]);
    heals_unattended();
}

static void cut_off_primary_serves_its_side(void)
{
    schedule_found(&(struct shape){.members = 4, .acks = 1, .go_on_alone = true});
    cut_off_a();
    int waiting_from = sim.db[A].waiting_from;
    sim_run(20000);
    EXPECT(sim.db[A].role == REPL_PRIMARY && sim.db[A].waiting_from == waiting_from);
}

/* An heir is waited for first, since it may be taking writes. */
static bool parks_in_time(void)
{
    return sim_until(operation_is_parked, sim.head->own->direct.timeline ? 30000 : 20000);
}

static void second_site_waits_for_ever(void)
{
    schedule_found(&(struct shape){.members = 3, .acks = 1, .go_on_alone = true});
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(is_sealing, 4000));
    suffer(F_HOST_LOST, B);
    EXPECT(parks_in_time() && strstr(sim.head->op->why, "agent of b"));
    sim_run(100);
    EXPECT(operator_says(AP, REPL_RESOLVE) && sim_until(another_acknowledges, 3000));
}

static void failover_waits_for_a_frozen_primary(void)
{
    group_of(3);
    suffer(one_in(2) ? F_HOST_PAUSED : F_DATABASE_HUNG, A);
    EXPECT(sim_until(another_acknowledges, 4000));
}

static void failover_silently_taken_back(void)
{
    group_of(3);
    suffer(F_HOST_CUT, A);
    EXPECT(sim_until(is_promoting, 4000));
    operator_says(US, REPL_ABORT); /* on a copy from before */
    heals_unattended();
    EXPECT(primary() != A && sim.head->op->state == GTM_OPERATION_DONE);
}

static void failing_over_for_days(void)
{
    group_of(3);
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(is_sealing, 4000));
    suffer(F_DATABASE_HUNG, B);
    EXPECT(parks_in_time());
    heals_unattended();
}

static void stuck_after_a_conflict(void)
{
    group_of(3);
    EXPECT(begin(&repl_switchover, "b"));
    for (int host = US; host <= AP; host++) {
        suffer(F_ANSWERS_LOST, host);
        suffer(F_COMMITS_LATE, host);
    }
    EXPECT(sim_until(operation_has_ended, 60000) && primary() == B);
}

static void half_rewound_folder_started(void)
{
    group_of(3);
    cut_off_a();
    faults_heal();
    EXPECT(sim_until(a_rewinds, 5000));
    suffer(F_HOST_LOST, A);
    heals_unattended();
    EXPECT(sim.did[A][REPL_DO_REBUILD] == 1);
}

static void rejoin_despite(enum fault kind)
{
    group_of(3);
    cut_off_a();
    faults_heal();
    suffer(kind, A);
    EXPECT(sim_until(group_is_whole, 25000) && sim.did[A][REPL_DO_REBUILD] == 1);
}

static void endless_start_after_a_failed_rewind(void)
{
    rejoin_despite(F_REWINDS_FAIL);
}

static void old_site_loops_after_two_failovers(void)
{
    group_of(5);
    cut_off_a();
    sim_run(7000); /* d was lost with a, and leaves the voters */
    suffer(F_HOST_CUT, primary());
    sim_run(12000);
    EXPECT(sim.head->own->epoch == 3);
    heals_unattended();
    EXPECT(sim.did[A][REPL_DO_REWIND] == 1 && !sim.did[A][REPL_DO_REBUILD]);
}

static void way_back_refused(void)
{
    group_of(3);
    cut_off_a();
    heals_unattended();
    /* b stays down for 1.5 s, and its server may then take 2.5 s to connect. */
    EXPECT(begin(&repl_switchover, "a") && sim_until(group_is_whole, 7000) && primary() == A);
}

static void standby_without_wal_stays_dead(void)
{
    group_of(3);
    suffer(F_HOST_LOST, C);
    sim_run(3000);
    suffer(F_WAL_GONE, A);
    heals_unattended();
    EXPECT(sim.did[C][REPL_DO_REBUILD] == 1);
}

static void last_good_voter_restarted_in_its_replay(void)
{
    group_of(3);
    suffer(F_HOST_LOST, C);
    suffer(F_SLOW_REPLAY, B);
    sim_run(10000);
    fault(F_DATABASE_HUNG, B, 15000);
    sim_run(25000);
    EXPECT(!operator_rebuilds(EU, B));
    suffer(F_HOST_LOST, A);
    EXPECT(!sim_until(is_sealing, 5000)); /* b would have no voter, so an operator decides */
    EXPECT(begin(&repl_failover, NULL) && sim_until(b_is_promoted, 60000));
    EXPECT(!sim.did[B][REPL_DO_STOP] && !sim.did[B][REPL_DO_KILL] && !sim.did[B][REPL_DO_REBUILD]);
}

static void elected_but_never_promoted(void)
{
    group_of(4);
    suffer(F_PROMOTES_LATE, B);
    EXPECT(begin(&repl_failover, "b") && sim_until(is_promoting, 2000));
    sim_run(sim_between(0, 300));
    suffer(F_PROCESS_DEAD, B);
    EXPECT(sim_until(operation_has_ended, 12000) && primary() != B);
    EXPECT(repl_ended_elsewhere(sim.head->op));
    sim_run(20000); /* b is promoted after all */
}

/* --- found here --- */

static void refused_rewind_tried_for_ever(void)
{
    rejoin_despite(F_REWINDS_REFUSED);
}

static void two_standbys_emptied_at_once(void)
{
    group_of(3);
    suffer(F_STORE_UNREACHED, A); /* its last report has both streaming */
    suffer(F_DATABASE_KILLED, B);
    suffer(F_DATABASE_KILLED, C);
    clients_write();
    suffer(F_WAL_GONE, A);
    sim_run(4000);
}

static void former_voter_promoted_after_a_restore(void)
{
    schedule_found(&(struct shape){.members = 2, .acks = 1, .go_on_alone = true});
    const struct revision *backup = sim.head;
    fault(F_HOST_LOST, B, 10000);
    sim_run(9000);
    suffer(F_HOST_LOST, A);
    store_restore(backup);
    sim_run(10000);
    EXPECT(primary() == A);
}

static void primary_disowned_after_a_restore(void)
{
    group_of(3);
    const struct revision *backup = sim.head;
    suffer(F_PROCESS_DEAD, A);
    suffer(F_PROCESS_DEAD, B);
    EXPECT(begin(&repl_failover, NULL));
    sim_run(500);
    store_restore(backup);
    heals_unattended();
}

static void last_copy_locked_up_after_a_promotion_by_hand(void)
{
    schedule_found(&(struct shape){.members = 2, .acks = 1, .go_on_alone = true, .manual = true});
    suffer(F_HOST_LOST, A);
    suffer(F_PROMOTE_BY_HAND, B);
    sim_run(5000);
    struct repl_request request = {.machine = &repl_failover, .to = "b", .force = true};
    EXPECT(!operator_begins(EU, &request));
    request.accept_loss = true;
    EXPECT(operator_begins(EU, &request) && sim_until(another_acknowledges, 10000));
}

/* b goes on following a, which has handed over to c and is then promoted by hand. */
static void follower_of_a_stray_primary_elected(void)
{
    group_of(5);
    suffer(F_PROCESS_DEAD, B);
    EXPECT(begin(&repl_switchover, "c"));
    sim_run(3000);
    suffer(F_PROCESS_DEAD, A);
    suffer(F_PROMOTE_BY_HAND, A);
    sim_run(6000);
    faults_heal();
    suffer(F_HOST_LOST, C);
    EXPECT(sim_until(goes_on, 10000) && primary() != B);
}

static void follower_of_a_twin_mixes_rows(void)
{
    group_of(4);
    suffer(F_PROCESS_DEAD, D);
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    EXPECT(begin(&repl_failover, "b"));
    sim_run(8000);
    suffer(F_PROCESS_DEAD, A);
    suffer(F_PROMOTE_BY_HAND, A);
    sim_run(1000);
    heals_unattended();
}

static bool d_knows_of_the_move(void)
{
    return sim.head->reports[D]->epoch == 2;
}

static bool a_is_left_with_d(void)
{
    return sim.db[A].role == REPL_STANDBY && sim.db[B].writer && sim.db[C].upstream == B;
}

/* d was heard, so no number is left free: a and b both begin timeline 2, and d follows a. */
static void follower_of_a_twin_with_the_same_number(void)
{
    group_of(4);
    EXPECT(begin(&repl_switchover, "b") && sim_until(d_knows_of_the_move, 3000));
    suffer(F_PROCESS_DEAD, D);
    EXPECT(sim_until(a_starts, 3000));
    suffer(F_PROCESS_DEAD, A);
    EXPECT(sim_until(a_is_left_with_d, 3000));
    suffer(F_PROMOTE_BY_HAND, A);
    sim_run(1000);
    heals_unattended();
    EXPECT(sim.did[D][REPL_DO_REBUILD]);
}

static void follower_of_a_former_primary_rebuilt_for_nothing(void)
{
    group_of(4);
    suffer(F_PROCESS_DEAD, D);
    EXPECT(begin(&repl_switchover, "b"));
    sim_run(sim.keepers ? 6000 : 3000); /* a server beside a keeper connects late */
    EXPECT(log_last(sim.db[D].log).timeline > 1);
    heals_unattended();
    EXPECT(!sim.did[D][REPL_DO_REBUILD]);
}

/* b has timeline 2 by right. c gets one by hand, then timeline 3, and is taken as it is. */
static void rewind_onto_a_twin_that_was_accepted(void)
{
    struct repl_request request = {
        .machine = &repl_failover, .to = "c", .force = true, .accept_loss = true};
    group_of(3);
    EXPECT(begin(&repl_switchover, "b") && sim_until(is_promoting, 3000));
    suffer(F_PROCESS_DEAD, C);
    database_point(C, REPL_NOBODY);
    while (log_last(sim.db[C].log).timeline <= sim.head->own->timeline && !sim.broken) {
        suffer(F_PROMOTE_BY_HAND, C);
        sim_run(100);
        database_stop(C);
        sim.db[C].writer = false;
        database_start(C);
        sim_run(2000);
    }
    faults_heal();
    fault_between(F_LINK_CUT, A, B, FOR_GOOD); /* or c would be rebuilt */
    database_point(A, B);
    fault(F_PROCESS_PAUSED, C, 1000);
    keeper_hang_up(A);
    sim_run(2000);
    EXPECT(failover_begins(&request) && sim_until(is_promoting, 20000) && primary() == C);
}

static void hung_twin_taken_for_a_standby(void)
{
    group_of(3);
    cut_off_a();
    faults_heal();
    EXPECT(sim_until(a_starts, 1000));
    fault(F_PROCESS_PAUSED, A, 4000);
    sim_run(3000);
    suffer(F_PROMOTE_BY_HAND, A);
    sim_run(10);
    fault(F_DATABASE_HUNG, A, 2000);
    sim_run(2000);
    heals_unattended();
}

static bool b_looks(void)
{
    return agent_looks(B);
}

static void paused_target_reports_a_hung_database(void)
{
    sim.keepers &= ~repl_bit(B); /* so that b does not promote itself */
    group_of(3);
    EXPECT(begin(&repl_switchover, "b") && sim_until(is_promoting, 3000));
    suffer(F_SLOW_LOOK, B);
    EXPECT(sim_until(b_looks, 1000));
    fault(F_PROCESS_PAUSED, B, 6000);
    for (int ms = 0; ms < 6500; ms++) {
        sim_run(1);
        EXPECT(!sim.head->reports[B]->trouble[0]);
    }
}

const struct scenario scenarios[] = {
    SCENARIO(writes_lost_while_voters_change),
    SCENARIO(promotion_on_an_old_copy),
    SCENARIO(last_commits_lost_in_a_switchover),
    SCENARIO(lagging_standby_promoted),
    SCENARIO(healthy_standby_wiped),
    SCENARIO(unapplied_changes_thrown_away),
    SCENARIO(primary_demoted_without_the_store),
    SCENARIO(primary_demoted_by_slow_links),
    SCENARIO(lost_standby_disturbs_the_primary),
    SCENARIO(two_primaries_and_nobody_stops_one),
    SCENARIO(cut_off_primary_serves_its_side),
    SCENARIO(second_site_waits_for_ever),
    SCENARIO(failover_waits_for_a_frozen_primary),
    SCENARIO(failover_silently_taken_back),
    SCENARIO(failing_over_for_days),
    SCENARIO(stuck_after_a_conflict),
    SCENARIO(half_rewound_folder_started),
    SCENARIO(endless_start_after_a_failed_rewind),
    SCENARIO(old_site_loops_after_two_failovers),
    SCENARIO(way_back_refused),
    SCENARIO(standby_without_wal_stays_dead),
    SCENARIO(last_good_voter_restarted_in_its_replay),
    SCENARIO(elected_but_never_promoted),
    SCENARIO(refused_rewind_tried_for_ever),
    SCENARIO(two_standbys_emptied_at_once),
    SCENARIO(former_voter_promoted_after_a_restore),
    SCENARIO(primary_disowned_after_a_restore),
    SCENARIO(last_copy_locked_up_after_a_promotion_by_hand),
    SCENARIO(follower_of_a_stray_primary_elected),
    SCENARIO(follower_of_a_twin_mixes_rows),
    SCENARIO(follower_of_a_twin_with_the_same_number),
    SCENARIO(follower_of_a_former_primary_rebuilt_for_nothing),
    SCENARIO(rewind_onto_a_twin_that_was_accepted),
    SCENARIO(hung_twin_taken_for_a_standby),
    SCENARIO(paused_target_reports_a_hung_database),
};
const int scenarios_count = LENGTH(scenarios);
