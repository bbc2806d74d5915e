/* SPDX-License-Identifier: Apache-2.0
 *
 * PostgreSQL hosts that go back in time, because a disk is restored from a snapshot. Every snapshot
 * is older than the last reports, since gtm cannot notice a younger one
 * (replication/core/member/set_back.c).
 */
#include "tests/sim/groups/scenarios.h"

#define REPORTED_MS 2500u /* until reports show writes that a new snapshot lacks */

/* What becomes of the agent's state file. It is lost when the data is restored to a new host. */
enum state_file { FILE_KEPT = 0, FILE_RESTORED, FILE_LOST, FILE_FATES };

static struct {
    struct database db;
    struct log log;
    struct repl_saved_state state_file;
} snapshot;

static void take_snapshot(int m)
{
    TRACE("SNAPSHOT of %s, with %d records", sim_name(m), sim.db[m].log->length);
    snapshot.db = sim.db[m];
    snapshot.log = *sim.db[m].log;
    snapshot.state_file = sim.state_files[m];
}

/* With down_ms 0, the host and its agent keep running. */
static void restore_snapshot(int m, enum state_file file, uint32_t down_ms)
{
    static const char *const words[FILE_FATES] = {"kept", "restored", "lost"};
    TRACE("RESTORED: %s; its state file is %s", sim_name(m), words[file]);
    sim.db[m] = snapshot.db;
    *sim.db[m].log = snapshot.log;
    sim.put_back |= repl_bit(m);
    database_crash(m);
    keeper_drop(m);
    if (file != FILE_KEPT)
        sim.state_files[m] =
            file == FILE_RESTORED ? snapshot.state_file : (struct repl_saved_state){0};
    if (down_ms)
        fault(F_HOST_LOST, m, down_ms);
}

static void restore_in_any_way(int m)
{
    enum state_file file = (enum state_file)any_of(FILE_FATES);
    restore_snapshot(m, file, file == FILE_KEPT && one_in(2) ? 0 : sim_between(10, 3000));
}

static void primary_from_a_backup_writes_on(void)
{
    group_of(3);
    take_snapshot(A);
    sim_run(5000);
    bool whole_host = one_in(2); /* without any state file, it would need an operator to rejoin */
    restore_snapshot(A, whole_host ? FILE_RESTORED : FILE_KEPT, whole_host ? 100 : 0);
    EXPECT(sim_until(another_acknowledges, 10000));
    heals_unattended();
}

/* Only b held the last writes of a. No failover may rest on what stands in its place. */
static void voter_comes_back_with_less(bool on_a_new_host)
{
    group_of(3);
    fault_between(F_LINK_CUT, A, C, FOR_GOOD);
    take_snapshot(B);
    sim_run(3000);
    suffer(F_HOST_LOST, A);
    if (on_a_new_host) { /* then even the loss of one record that no report has shown is noticed */
        take_snapshot(B);
        snapshot.db.replayed = --snapshot.log.length;
        restore_snapshot(B, FILE_LOST, 10);
    } else {
        restore_in_any_way(B);
    }
    sim_run(20000);
    EXPECT(primary() == A);
}

static void voter_from_a_backup_vouches(void)
{
    voter_comes_back_with_less(false);
}

static void voter_on_a_new_host_vouches(void)
{
    voter_comes_back_with_less(true);
}

/* It still streams from the former primary, which takes it as far as its last report. */
static void voter_from_before_a_switchover_vouches(void)
{
    group_of(3);
    take_snapshot(B);
    EXPECT(operator_begins(EU,
                           &(struct repl_request){.machine = &repl_switchover, .to = sim_name(C)}));
    sim_run(100);
    EXPECT(sim_until(group_is_whole, 20000) && primary() == C);
    sim_run(REPORTED_MS);
    fault_between(F_LINK_CUT, C, A, FOR_GOOD);
    sim_run(300);
    suffer(F_HOST_LOST, C);
    restore_snapshot(B, FILE_RESTORED, 1000);
    sim_run(20000);
    EXPECT(primary() == C);
}

/* Any member goes back, perhaps to before a change of the primary, or while it is the only standby
 * with the last writes. Then more goes wrong. */
void schedule_snapshot(void)
{
    static const enum fault kinds[] = {
        F_HOST_LOST,       F_HOST_CUT,    F_PROCESS_DEAD, F_DATABASE_KILLED,
        F_STORE_UNREACHED, F_SLOW_REPLAY, F_SWITCHOVER,   F_FORCE};
    group_of(3 + any_of(2));
    int m = any_of(sim.members);
    take_snapshot(m);
    if (one_in(2)) {
        fault(one_in(2) ? F_SWITCHOVER : F_FORCE, EU, 0);
        sim_run(100);
        EXPECT(sim_until(group_is_whole, 20000));
    }
    bool alone = m != primary() && one_in(2);
    for (int other = 0; alone && other < sim.members; other++)
        if (other != m && other != primary())
            fault_between(F_LINK_CUT, primary(), other, 10000);
    sim_run(REPORTED_MS + sim_between(0, 2000));
    restore_in_any_way(m);
    if (one_in(2))
        fault(F_HOST_LOST, primary(), sim_between(10, 15000));
    for (int n = any_of(4); n > 0; n--) {
        enum fault kind = kinds[any_of(LENGTH(kinds))];
        int host = kind >= F_SWITCHOVER ? EU : one_in(2) ? primary() : any_of(sim.members);
        sim_run(sim_between(0, 3000));
        fault(kind, host, sim_between(10, 10000));
    }
    sim_run(sim_between(0, 10000));
}

const struct scenario snapshot_scenarios[] = {
    SCENARIO(primary_from_a_backup_writes_on),
    SCENARIO(voter_from_a_backup_vouches),
    SCENARIO(voter_on_a_new_host_vouches),
    SCENARIO(voter_from_before_a_switchover_vouches),
    SCENARIO(schedule_snapshot),
};
const int snapshot_scenarios_count = LENGTH(snapshot_scenarios);
