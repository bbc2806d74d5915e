/* SPDX-License-Identifier: Apache-2.0
 *
 * Situations that random faults hardly ever bring about. Each scenario also checks that its
 * situation has come about.
 */
#include "tests/sim/groups/scenarios.h"

static void found_with_keepers(int members)
{
    sim.keepers = UINT32_MAX;
    sim.far = false; /* so that no failover is direct */
    group_of(members);
}

static void fail_over_to(const char *to)
{
    EXPECT(operator_begins(
        EU, &(struct repl_request){.machine = &repl_failover, .to = to, .force = true}));
}

/* A voter is promoted by hand while its WAL keeper acknowledges for the new primary. */
static void twin_of_a_keeper(void)
{
    found_with_keepers(3);
    fail_over_to("b");
    EXPECT(sim_until(is_promoting, 8000));
    suffer(F_NO_STREAM, C);
    suffer(F_HOST_CUT, A);
    EXPECT(sim_until(another_acknowledges, 3000) && keeper_confirmed(C, B));
    suffer(F_PROMOTE_BY_HAND, C);
    sim_run(8000);
    EXPECT(sim.state_files[C].tainted);
}

static bool c_is_chosen(void)
{
    return is_promoting() && primary() == C;
}

static bool b_writes(void)
{
    return sim.db[B].role == REPL_PRIMARY;
}

/* b writes timeline 2, which reaches nobody. The next candidate is promoted by hand twice, and
 * a standby that has followed it is promoted next. A rewind would leave b with records of its own.
 */
static void twin_by_a_candidate(void)
{
    found_with_keepers(4);
    fail_over_to("b");
    EXPECT(sim_until(is_promoting, 8000));
    for (int m = 0; m < sim.members; m++)
        fault_between(F_LINK_CUT, B, m, FOR_GOOD);
    EXPECT(sim_until(b_writes, 1000));
    sim_run(500);
    suffer(F_HOST_LOST, B);
    EXPECT(sim_until(is_sealing, 15000) && sim_until(is_promoting, 15000));
    int candidate = primary();
    uint32_t timeline = sim.head->own->timeline;
    suffer(F_PROCESS_PAUSED, candidate);
    while (log_last(sim.db[candidate].log).timeline < timeline && !sim.broken) {
        suffer(F_PROMOTE_BY_HAND, candidate);
        sim_run(1);
        database_stop(candidate);
        sim.db[candidate].writer = false;
        database_start(candidate);
        sim_run(450);
    }
    faults_heal();
    suffer(F_HOST_LOST, B);
    EXPECT(sim_until(is_sealing, 15000) && sim_until(is_promoting, 15000));
    EXPECT(primary() != candidate && sim.head->own->floor.timeline == timeline);
    EXPECT(sim.head->own->twins_before == sim.head->own->timeline);
}

static bool a_looks(void)
{
    return agent_looks(A);
}

/* A paused agent wakes with a look that saw the primary serve long ago. */
static void look_before_a_pause(void)
{
    schedule_found(&(struct shape){
        .members = 3, .acks = 1, .manual = true, .strict = true, .on_store_loss = REPL_FENCE});
    sim_run(1000);
    suffer(F_SLOW_LOOK, A);
    EXPECT(sim_until(a_looks, 1000));
    suffer(F_PROCESS_PAUSED, A);
    sim_run(13000);
    EXPECT(a_looks() && !database_runs(A) && sim.head->own->lost_ms);
    const struct repl_report *before = sim.head->reports[A];
    faults_heal();
    for (int ms = 0; ms < 200 && !database_runs(A); ms++) {
        const struct repl_report *report = sim.head->reports[A];
        EXPECT(report == before || report->db.role != REPL_PRIMARY || report->age_ms > 10000);
        sim_run(1);
    }
}

static bool c_is_to_catch_up(void)
{
    return sim.head->own->source >= 0;
}

static bool c_is_past_the_floor(void)
{
    return (uint64_t)sim.db[C].log->length * RECORD_BYTES > sim.head->own->floor.lsn;
}

static bool b_keeps_for_c(void)
{
    return keeper_serves(B, C);
}

/* A candidate catches up late, so its timeline begins after the point that a WAL keeper was told.
 */
static void late_catch_up(void)
{
    found_with_keepers(3);
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    sim_run(200); /* so that b has no more than c */
    fault_between(F_LINK_CUT, A, C, FOR_GOOD);
    sim_run(800);
    sim.latency_ms[C] = 1;
    fail_over_to("c");
    suffer(F_PROCESS_PAUSED, B); /* without its report, c must have all that a has */
    for (int n = 0; n < 100 && !sim_until(c_is_to_catch_up, 100); n++)
        agents_hurry(); /* a look that is put off and then paused would count as hung */
    faults_heal();
    fault_between(F_LINK_CUT, A, B, FOR_GOOD);
    sim.latency_ms[C] =
        34; /* it hears of that after 3.4 s, when the failover has stopped waiting */
    suffer(F_COPY_LATE, C);
    fault(F_PROCESS_PAUSED, C, 1750); /* its last report is then fresh for long enough */
    EXPECT(sim_until(c_is_chosen, 3500) && sim_until(b_keeps_for_c, 500));
    int floor = (int)(sim.head->own->floor.lsn / RECORD_BYTES);
    EXPECT(sim_until(c_is_past_the_floor, 1000));
    faults_heal();
    EXPECT(sim_until(another_acknowledges, 8000));
    EXPECT(primary() == C && sim.db[C].log->records[floor].timeline == 1);
}

static void second_loss_in_the_cool_down(void)
{
    schedule_found(&(struct shape){.members = 5, .acks = 1, .cooldown_ms = 20000});
    sim_run(1000);
    suffer(F_DATABASE_BROKEN, A);
    EXPECT(sim_until(operation_has_ended, 8000) && primary() != A);
    int second = primary();
    faults_heal();
    sim_run(4000);
    suffer(F_CLOCK_JUMP, MEMBERS);
    suffer(F_DATABASE_BROKEN, second);
    sim_run(5000);
    suffer(F_HOST_LOST, second);
    sim_run(6000);
    EXPECT(primary() != second);
}

static bool operation_runs(void)
{
    return sim.head->own->operation[0];
}

/* The primary still commits when gtm begins to move it, and any faults strike from then on. */
static void move_from_a_slow_disk(void)
{
    sim.spec.slow_commit_ms = 250;
    schedule_found(&(struct shape){.members = 4, .acks = 1, .strict = one_in(3)});
    sim_run(2000);
    sim.slow_disks = repl_bit(B);
    EXPECT(!sim_until(operation_runs, 3000));
    sim.slow_disks |= repl_bit(A);
    sim.disturbed |= sim.slow_disks;
    EXPECT(sim_until(operation_runs, 3000));
    if (one_in(3))
        EXPECT(sim_until(operation_has_ended, 15000) && primary() > B);
    else
        schedule_suffer_anything();
    sim.slow_disks = 0;
}

const struct scenario race_scenarios[] = {
    SCENARIO(twin_of_a_keeper),
    SCENARIO(twin_by_a_candidate),
    SCENARIO(look_before_a_pause),
    SCENARIO(late_catch_up),
    SCENARIO(second_loss_in_the_cool_down),
    SCENARIO(move_from_a_slow_disk),
};
const int race_scenarios_count = LENGTH(race_scenarios);
