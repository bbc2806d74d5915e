/* SPDX-License-Identifier: Apache-2.0
 *
 * As scenarios.c: groups that prefer their region (replication/core/failover/local.h), with their
 * checks and mutants. a and d are in us, b and e in eu, and c in ap.
 */
#include "tests/sim/groups/scenarios.h"

#include <string.h>

enum { E = D + 1 };

/* --- checks --- */

static struct {
    unsigned count;
    char ids[EPOCHS][GTM_OPERATION_ID_BYTES];
} may_leave;

static void found(const struct shape *shape)
{
    may_leave.count = 0;
    schedule_found(shape);
    sim_run(sim_between(1500, 2500));
}

void check_may_leave(const struct gtm_operation *op)
{
    memcpy(may_leave.ids[may_leave.count++ % EPOCHS], op->id, sizeof(op->id));
}

void check_region(const struct revision *before)
{
    const struct repl_own *own = sim.head->own;
    if (!sim.spec.asks_to_leave || sim.region[own->member] == sim.region[own->named] ||
        own->member == before->own->member)
        return;
    for (unsigned n = 0; n < may_leave.count && n < EPOCHS; n++)
        if (strcmp(may_leave.ids[n], own->operation) == 0)
            return;
    sim_fail(ASKS_TO_LEAVE, "%s takes over from %s in another region, and nobody has approved that",
             sim_name(own->member), sim_name(own->named));
}

/* --- mutants --- */

void mislead_on_regions(struct repl_view *view)
{
    static struct repl_spec spec;
    static struct repl_own own;
    static struct repl_sync sync;
    if (!sim.spec.prefers_region)
        return;
    spec = *view->spec;
    own = *view->own;
    sync = *view->sync;
    bool seals = own.state == REPL_SEALING;
    spec.prefers_region &= sim.mutant != M_PREFERS_FURTHEST;
    spec.asks_to_leave &= sim.mutant != M_LEAVES_UNASKED;
    spec.local_voters &= sim.mutant != M_IGNORES_AHEAD || !seals;
    own.confined &= sim.mutant != M_UNCONFINED;
    if (sim.mutant == M_FORGETS_OVERDUE && !repl_fresh_report(view, D))
        view->reports[D] = NULL;
    if (sim.mutant == M_FAR_IS_A_SEAL && (seals || repl_is_lost(view, NULL)))
        sync.seal = (struct repl_quorum){1, repl_bit(B)};
    view->spec = &spec;
    view->own = &own;
    view->sync = &sync;
}

/* --- schedules --- */

static void two_regions(bool local_voters, bool asks_to_leave)
{
    found(&(struct shape){.members = 5,
                          .acks = 1,
                          .on_store_loss = REPL_PROMISE,
                          .after_ms = one_in(2) ? 3000 : 0,
                          .prefers_region = true,
                          .asks_to_leave = asks_to_leave,
                          .local_voters = local_voters});
}

static bool far_is_ahead(void)
{
    return sim.db[B].log->length > sim.db[D].log->length &&
           sim.db[C].log->length > sim.db[D].log->length &&
           sim.db[E].log->length > sim.db[D].log->length;
}

static void d_takes_over(void)
{
    if (!sim_until(another_acknowledges, 20000) || sim.acked_by != D)
        sim_fail(STAYS_LOCAL, "d is well, and %s acknowledges writes", sim_name(sim.acked_by));
}

/* orchestrator#1299 */
static void far_standby_with_more_wal_takes_over(void)
{
    two_regions(one_in(2), one_in(2));
    fault_between(F_LINK_CUT, A, D, FOR_GOOD);
    EXPECT(sim_until(far_is_ahead, 3000));
    suffer(F_HOST_LOST, A);
    d_takes_over();
    if (sim.did[B][REPL_DO_REWIND] || sim.did[C][REPL_DO_REWIND] || sim.did[E][REPL_DO_REWIND])
        sim_fail(NO_REWIND, "the first commit of d has waited for a rewind");
}

/* Its agent was connected to the etcd member on the lost host. */
static void local_standby_passed_over_for_a_late_report(void)
{
    two_regions(false, false);
    suffer(F_HOST_LOST, A);
    fault(F_STORE_UNREACHED, D, sim_between(4000, 7000));
    d_takes_over();
}

static void local_standby_passed_over_for_its_replay(void)
{
    two_regions(false, false);
    fault(F_REPLAY_STANDS, D, sim_between(10000, 15000));
    sim_run(1500);
    suffer(F_HOST_LOST, A);
    d_takes_over();
}

/* d lacks acknowledged writes, and for so long it cannot reach any member that has them. */
static void lose_a_while_d_cannot_fetch(bool asks_to_leave, uint32_t ms)
{
    two_regions(false, asks_to_leave);
    fault_between(F_LINK_CUT, A, D, FOR_GOOD);
    EXPECT(sim_until(far_is_ahead, 3000));
    for (int m = B; m <= E; m++)
        if (m != D)
            fault_between(F_LINK_CUT, D, m, ms);
    suffer(F_HOST_LOST, A);
}

static void local_standby_passed_over_for_a_short_cut(void)
{
    lose_a_while_d_cannot_fetch(one_in(2), 20000);
    sim_run(15000);
    d_takes_over();
}

static void local_standby_never_tries_to_catch_up_again(void)
{
    lose_a_while_d_cannot_fetch(true, 80000);
    sim_run(78000);
    EXPECT(operation_is_parked());
    d_takes_over();
}

static void region_cannot_be_left_during_a_catch_up(void)
{
    lose_a_while_d_cannot_fetch(true, FOR_GOOD);
    EXPECT(sim_until(operation_is_parked, 78000));
    sim_run(1000);
    EXPECT(operator_says(EU, REPL_RESUME) && sim_until(another_acknowledges, 50000));
    EXPECT(sim.acked_by != D);
}

static void replay_after_a_catch_up_is_awaited_without_end(void)
{
    lose_a_while_d_cannot_fetch(false, 1000);
    sim_run(900);
    fault(F_REPLAY_STANDS, D, FOR_GOOD);
    EXPECT(sim_until(another_acknowledges, 120000) && sim.acked_by != D);
}

static bool asks(void)
{
    return sim.head->own->asks;
}

static void lost_region_is_left_without_an_approval(void)
{
    two_regions(false, true);
    suffer(F_REGION_LOST, A);
    EXPECT(sim_until(asks, 8000));
    sim_run(sim_between(100, 20000));
    EXPECT(primary() == A && operator_plans(EU, false) && operator_approves(EU));
    EXPECT(sim_until(another_acknowledges, 10000));
}

static void region_is_left_when_its_standby_fails_too(void)
{
    two_regions(false, true);
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(is_sealing, 6000));
    suffer(F_HOST_LOST, D);
    EXPECT(sim_until(operation_is_parked, 30000));
    sim_run(sim_between(100, 5000));
    EXPECT(operator_says(EU, REPL_RESUME) && sim_until(another_acknowledges, 10000));
}

/* Nobody else can tell what was acknowledged, so only an accepted loss leads on. */
static void only_synchronous_standby_fails_during_the_failover(void)
{
    two_regions(true, true);
    suffer(F_HOST_LOST, A);
    EXPECT(sim_until(is_sealing, 6000));
    suffer(F_HOST_LOST, D);
    EXPECT(sim_until(operation_is_parked, 30000));
    sim_run(sim_between(1000, 5000));
    EXPECT(operator_says(EU, REPL_RESOLVE) && sim_until(another_acknowledges, 20000));
}

/* patroni#1915, pg_auto_failover#858 */
static void far_pair_cannot_write_after_the_region_is_lost(void)
{
    struct repl_request request = {.machine = &repl_failover, .to = "eu", .accept_loss = true};
    two_regions(true, one_in(2));
    for (int m = B; m <= E; m++)
        if (m != D)
            fault_between(F_LINK_CUT, A, m, FOR_GOOD);
    sim_run(sim_between(800, 1500));
    suffer(F_REGION_LOST, A);
    EXPECT(sim_until(asks, 15000));
    sim_run(100);
    EXPECT(operator_begins(EU, &request) && sim_until(another_acknowledges, 20000));
    EXPECT(sim.head->own->loss.epoch &&
           sim.head->sync->seal.voters == ((repl_bit(B) | repl_bit(E)) & ~repl_bit(primary())));
}

/* patroni#3351 */
static void far_standby_stays_synchronous(void)
{
    two_regions(true, false);
    EXPECT(sim.head->sync->seal.voters == repl_bit(D));
    suffer(F_HOST_LOST, D);
    sim_run(8000);
    EXPECT(sim_until(goes_on, 2000) && !has(sim.head->sync->seal.voters, D));
    heals_unattended();
    EXPECT(sim.head->sync->seal.voters == repl_bit(D));
}

/* orchestrator#1405 */
static void switchover_without_a_target_leaves_the_region(void)
{
    two_regions(one_in(2), true);
    EXPECT(operator_begins(EU, &(struct repl_request){.machine = &repl_switchover}));
    d_takes_over();
}

static void local_first_suffers_anything(void)
{
    struct shape shape = schedule_any_shape();
    shape.members += shape.members < 4 ? 2 : 0;
    shape.prefers_region = true;
    shape.asks_to_leave = one_in(2);
    shape.local_voters = one_in(2);
    found(&shape);
    schedule_suffer_anything();
}

/* Random schedules draw from the first ones only. The others wait out long time limits. */
#define DRAWN_SCENARIOS 9

const struct scenario local_scenarios[] = {
    SCENARIO(far_standby_with_more_wal_takes_over),
    SCENARIO(local_standby_passed_over_for_a_late_report),
    SCENARIO(local_standby_passed_over_for_its_replay),
    SCENARIO(lost_region_is_left_without_an_approval),
    SCENARIO(region_is_left_when_its_standby_fails_too),
    SCENARIO(far_pair_cannot_write_after_the_region_is_lost),
    SCENARIO(far_standby_stays_synchronous),
    SCENARIO(switchover_without_a_target_leaves_the_region),
    SCENARIO(local_first_suffers_anything),
    SCENARIO(local_standby_passed_over_for_a_short_cut),
    SCENARIO(local_standby_never_tries_to_catch_up_again),
    SCENARIO(region_cannot_be_left_during_a_catch_up),
    SCENARIO(replay_after_a_catch_up_is_awaited_without_end),
    SCENARIO(only_synchronous_standby_fails_during_the_failover),
};
const int local_scenarios_count = LENGTH(local_scenarios);

void schedule_local_first(void)
{
    if (one_in(2))
        local_first_suffers_anything();
    else
        local_scenarios[any_of(DRAWN_SCENARIOS)].play();
}
