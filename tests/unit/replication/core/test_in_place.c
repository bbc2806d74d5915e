/* SPDX-License-Identifier: Apache-2.0
 *
 * Failovers of a database in memory whose primary is "a": when they begin, and whom they promote.
 */
#include "replication/core/failover/machine.h"
#include "replication/core/member/member.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define NOW_MS 100000

enum { A, B, C, MEMBERS };

static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync no_voters = {.version = 1};
static struct repl_report reports[MEMBERS];
static struct repl_probe_vote down;
static struct repl_view view;
static struct repl_world world;
static struct gtm_operation op;
static struct repl_change change;
static struct repl_plan plan;

/* Its host has just been lost. */
static int setup(void **state)
{
    spec = (struct repl_spec){.name = "sessions",
                              .driver = REPL_REDIS,
                              .automatic = true,
                              .on_store_loss = REPL_PROMISE,
                              .rpo_ms = 10000,
                              .vantages = 1,
                              .members_count = MEMBERS,
                              .members = {{.name = "a"}, {.name = "b"}, {.name = "c"}}};
    own = repl_own_none;
    own.epoch = 2;
    own.system_id = own.timeline = own.history_timeline = 2;
    own.history = (struct repl_history){1, {{1, 5000}}};
    own.state = REPL_ACTIVE;
    own.member = own.named = A;
    down = (struct repl_probe_vote){.epoch = 2, .down = true, .heard_ms = NOW_MS};
    view = (struct repl_view){.spec = &spec,
                              .own = &own,
                              .sync = &no_voters,
                              .votes = &down,
                              .votes_count = 1,
                              .linked_ms = 1,
                              .now_ms = NOW_MS,
                              .wall_ms = NOW_MS,
                              .boot_ms = NOW_MS};
    world = (struct repl_world){.view = &view, .node = "n1", .op_heard_ms = NOW_MS};
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].successors = 7;
        reports[m] = (struct repl_report){.epoch = 2,
                                          .state = REPL_ACTIVE,
                                          .sync_version = 1,
                                          .sound = true,
                                          .known_timeline = 2,
                                          .sent_ms = 7000,
                                          .db = {.role = m ? REPL_STANDBY : REPL_PRIMARY,
                                                 .writer = !m,
                                                 .system_id = 2,
                                                 .position = {2, 900u - (unsigned)m}}};
        reports[A].db.followers[m] =
            (struct repl_follower){.connected = m != A, .flush_lag_ms = 3000, .held_ms = 6800};
        view.reports[m] = &reports[m];
        view.heard_ms[m] = NOW_MS;
    }
    reports[A].db.tether_ms = REPL_MIN_REPLICAS_MS;
    return 0;
}

static bool decide(void)
{
    if (!repl_decide(&world, &change) || !change.has_op)
        return false;
    own = change.own;
    gtm_operation_copy(&op, &change.op);
    world.op = &op;
    return true;
}

static void seal(int m)
{
    reports[m].epoch = own.epoch;
    reports[m].state = REPL_SEALING;
    reports[m].sealed = reports[m].fenced = true;
    reports[m].db.upstream = REPL_NOBODY;
    reports[m].wrote_ms = 7000;
}

static void restart(int m, uint64_t offset)
{
    reports[m].set_back = true;
    reports[m].down_ms = m == A;
    reports[m].db.role = REPL_STANDBY;
    reports[m].db.writer = false;
    reports[m].db.tether_ms = 0;
    reports[m].db.position.lsn = offset;
}

/* At once: no time passes here. */
static int promoted(uint32_t sealing)
{
    assert_true(decide());
    for (int m = 0; m < MEMBERS; m++)
        if (sealing & repl_bit(m))
            seal(m);
    while (own.state == REPL_SEALING && decide())
        continue;
    return own.state == REPL_PROMOTING ? own.member : REPL_NOBODY;
}

static void is_refused(const char *to, const char *cause)
{
    repl_plan(&world,
              &(struct repl_request){.machine = &repl_failover, .to = to, .accept_loss = true},
              &plan);
    assert_true(plan.blocked);
    for (size_t i = 0; i < plan.gates_count; i++)
        if (plan.gates[i].result == REPL_GATE_BLOCKED && !strstr(plan.gates[i].text, cause))
            fail_msg("%s", plan.gates[i].text);
}

static void the_tether_bounds_the_loss_and_is_not_waited_for(void **state)
{
    assert_int_equal(promoted(6), B);
    assert_int_equal(own.loss.most_ms, REPL_MIN_REPLICAS_MS + 200);
}

static void a_standby_that_is_not_sealed_may_keep_the_old_primary_writing(void **state)
{
    assert_int_equal(promoted(2), REPL_NOBODY);
}

static void without_a_bound_within_the_target_nothing_begins(void **state)
{
    spec.rpo_ms = REPL_MIN_REPLICAS_MS;
    assert_false(decide());
    setup(state);
    reports[A].db.tether_ms = 0;
    assert_false(decide());
    setup(state);
    view.heard_ms[C] = 1;
    assert_false(decide());
    setup(state);
    spec.strict = true;
    assert_false(decide());
}

static void lineage_counts_before_the_offset(void **state)
{
    reports[B].db.position = (struct repl_position){1, 4000};
    assert_int_equal(promoted(6), C);
}

static void who_was_restarted_does_not_win_while_a_standby_lives(void **state)
{
    restart(A, 2000);
    restart(B, 1000);
    is_refused("a", "has lost its memory");
    assert_int_equal(promoted(7), C);
    assert_int_equal(own.loss.most_ms, 200);
}

static void empty_and_loading_servers_are_no_candidates(void **state)
{
    reports[B].db.role = REPL_STARTING;
    is_refused("b", "is loading its data");
    reports[B].db.role = REPL_EMPTY;
    is_refused("b", "is empty");
}

static void a_restarted_primary_is_not_made_one_by_its_agent(void **state)
{
    struct repl_runtime runtime = {.saved = {.epoch = 2,
                                             .state = REPL_ACTIVE,
                                             .sync_version = 1,
                                             .led = 2,
                                             .known = 2,
                                             .system_id = 2},
                                   .lease = {.stored_ms = NOW_MS, .settled = true}};
    struct repl_database db = {.role = REPL_STANDBY,
                               .system_id = 2,
                               .position = {2, 900},
                               .upstream = REPL_NOBODY,
                               .reborn = true};
    struct repl_action action;
    struct repl_report report;
    repl_member_next(&runtime, &view, A, &db, &action, &report);
    assert_true(action.kind == REPL_DO_NOTHING && report.down_ms && report.set_back);
    db.reborn = false;
    db.clean = true; /* a switchover was aborted */
    repl_member_next(&runtime, &view, A, &db, &action, &report);
    assert_int_equal(action.kind, REPL_DO_START_PRIMARY);
}

static void an_agent_lets_the_tether_go_only_after_the_store_knows(void **state)
{
    struct repl_runtime runtime = {.saved = {.epoch = 2,
                                             .state = REPL_ACTIVE,
                                             .sync_version = 1,
                                             .led = 2,
                                             .known = 2,
                                             .system_id = 2}};
    struct repl_database db = {.role = REPL_PRIMARY,
                               .system_id = 2,
                               .position = {2, 900},
                               .writer = true,
                               .braked = true,
                               .set_up = true,
                               .stamped_epoch = 2,
                               .quorum_known = true,
                               .has_min_replicas = true};
    struct repl_action action;
    struct repl_report report;
    runtime.lease.settled = true;
    repl_member_next(&runtime, &view, A, &db, &action, &report);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    reports[A].db.tether_ms = 0;
    runtime.lease.sent_ms = reports[A].sent_ms + 1; /* it was cut off before it saw that one */
    repl_member_next(&runtime, &view, A, &db, &action, &report);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    runtime.lease.sent_ms = reports[A].sent_ms;
    repl_member_next(&runtime, &view, A, &db, &action, &report);
    assert_true(action.kind == REPL_DO_ARM && !action.min_replicas);
}

static void time_in_which_nobody_saw_the_lag_counts_as_lost(void **state)
{
    view.heard_ms[A] = NOW_MS - 60000;
    reports[B].db.quiet_ms = reports[C].db.quiet_ms = 2000;
    assert_false(decide());
    spec.rpo_ms = 70000;
    assert_int_equal(promoted(6), B);
    assert_int_equal(own.loss.most_ms, 58000 + REPL_MIN_REPLICAS_MS + 200);
    setup(state);
    view.heard_ms[A] = NOW_MS - 60000;
    reports[B].db.quiet_ms = 59900;
    reports[C].db.quiet_ms = 2000; /* it was beside the primary, and kept it writing */
    restart(C, 0);
    assert_false(decide());
    setup(state);
    view.heard_ms[A] = NOW_MS - 60000; /* it has been lost for so long */
    reports[B].db.quiet_ms = reports[C].db.quiet_ms = 59900;
    assert_int_equal(promoted(6), B);
    assert_int_equal(own.loss.most_ms, REPL_REPORT_MS + REPL_MIN_REPLICAS_MS + 200);
}

static void a_standby_that_may_have_come_after_the_last_report_must_be_sealed_too(void **state)
{
    reports[A].db.followers[C].connected = false;
    view.heard_ms[A] = NOW_MS - 6000;
    view.heard_ms[C] = NOW_MS - 7000;
    assert_false(decide());
    view.heard_ms[C] = NOW_MS - 12000; /* it was gone before */
    assert_int_equal(promoted(2), B);
}

/* From a to b. */
static void prepare_switchover(void)
{
    view.votes_count = 0;
    assert_true(repl_begin(
        &world, &(struct repl_request){.machine = &repl_switchover, .to = "b", .by = "x"}, &plan,
        &change));
    own = change.own;
    gtm_operation_copy(&op, &change.op);
    world.op = &op;
    memcpy(reports[A].prepared, op.id, sizeof(op.id));
}

static void hand_over(void)
{
    prepare_switchover();
    assert_true(decide() && own.state == REPL_HANDING);
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].epoch = own.epoch;
        reports[m].state = REPL_HANDING;
    }
}

static void the_lag_that_a_slow_disk_causes_does_not_hold_up_the_switchover(void **state)
{
    prepare_switchover();
    reports[A].db.followers[B].replay_lag_ms = 1553;
    assert_false(decide() && own.state == REPL_HANDING);
    reports[A].latency.flush.median_ms = 1500;
    assert_true(decide() && own.state == REPL_HANDING);
}

/* What its agent does, once it has remembered what it must. */
static enum repl_action_kind next_of(int m, struct repl_database db)
{
    struct repl_runtime runtime = {
        .saved = {.epoch = 2, .sync_version = 1, .led = m ? 0 : 2, .known = 2},
        .lease = {.stored_ms = NOW_MS, .settled = true}};
    struct repl_action action;
    struct repl_report report;
    repl_member_next(&runtime, &view, m, &db, &action, &report);
    repl_member_note_result(&runtime, &action, NULL, NOW_MS);
    repl_member_next(&runtime, &view, m, &db, &action, &report);
    return action.kind;
}

static void a_planned_move_neither_kills_nor_seals_a_primary_that_is_busy(void **state)
{
    hand_over();
    reports[A].db = (struct repl_database){.writer = true, .upstream = REPL_NOBODY};
    assert_int_equal(next_of(A, reports[A].db), REPL_DO_NOTHING);
    assert_false(decide());
    world.op_heard_ms -= 11000;
    assert_true(decide() && op.state == GTM_OPERATION_ABORTED);
    assert_true(own.state == REPL_ACTIVE && own.member == A);
}

static void a_planned_move_outlasts_a_look_that_fails_at_a_managed_primary(void **state)
{
    static const enum repl_role roles[] = {REPL_UNKNOWN, REPL_STARTING};
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++) {
        setup(state);
        spec.driver = REPL_EXEC;
        hand_over();
        reports[A].db =
            (struct repl_database){.role = roles[i], .writer = true, .upstream = REPL_NOBODY};
        assert_int_equal(next_of(A, reports[A].db), REPL_DO_NOTHING);
        assert_false(decide());
        world.op_heard_ms -= 11000;
        assert_true(decide() && op.state == GTM_OPERATION_ABORTED);
        assert_true(own.state == REPL_ACTIVE && own.member == A);
    }
}

static void a_switchover_waits_while_patroni_restarts_the_old_primary(void **state)
{
    spec.driver = REPL_PATRONI;
    hand_over();
    world.op_heard_ms -= 11000;
    assert_true(decide() && own.state == REPL_SEALING);
    seal(B);
    seal(C);
    reports[A].epoch = own.epoch;
    reports[A].state = REPL_SEALING;
    reports[A].db = (struct repl_database){.role = REPL_STARTING, .upstream = REPL_NOBODY};
    snprintf(reports[A].trouble, sizeof(reports[A].trouble), "its leader does not answer");
    world.op_heard_ms = NOW_MS - 30000;
    assert_false(decide());
    world.op_heard_ms = NOW_MS - 61000;
    assert_true(decide() && op.state == GTM_OPERATION_PARKED);
}

static void a_primary_that_ends_in_a_planned_move_is_failed_over(void **state)
{
    hand_over();
    restart(A, 0);
    assert_true(decide() && op.state == GTM_OPERATION_ABORTED);
    world.op = NULL;
    reports[A].epoch = own.epoch;
    assert_int_equal(promoted(7), B);
}

static void the_target_of_a_hand_over_is_promoted_without_a_seal(void **state)
{
    hand_over();
    reports[A].db.role = REPL_STANDBY;
    reports[A].db.writer = false;
    reports[A].db.clean = reports[B].db.streaming = true;
    reports[B].db.position = reports[A].db.position;
    assert_true(decide() && own.state == REPL_PROMOTING);
    assert_int_equal(next_of(B, reports[B].db), REPL_DO_PROMOTE);
    reports[B].db.position.lsn++; /* somebody writes there */
    assert_int_equal(next_of(B, reports[B].db), REPL_DO_SEAL);
}

/* Its agent is there, and says that it has stopped for good. */
static void end_managed_primary(void)
{
    spec.driver = REPL_EXEC;
    restart(A, 0);
    reports[A].db.role = REPL_STOPPED;
}

static void
a_managed_primary_that_cannot_come_up_is_failed_over_without_waiting_for_it(void **state)
{
    end_managed_primary();
    assert_int_equal(promoted(6), REPL_NOBODY); /* until its agent has heard of the seal */
    seal(A);
    reports[A].sealed = false;
    while (own.state == REPL_SEALING && decide())
        continue;
    assert_true(own.state == REPL_PROMOTING && own.member == B);
}

static void a_member_without_look_keeps_every_failover_for_an_operator(void **state)
{
    end_managed_primary();
    repl_defect_add(&reports[C].flaws, REPL_DEFECT_NO_INSPECTION, "");
    assert_false(decide());
    repl_plan(&world, &(struct repl_request){.machine = &repl_failover, .accept_loss = true},
              &plan);
    assert_true(!plan.blocked && !plan.lossless && plan.loss_ms < 0);
}

static void no_disk_wins_against_a_memory_that_may_not_take_over(void **state)
{
    assert_true(decide());
    restart(A, 100);
    spec.members[B].async = spec.members[C].async = op.accept_loss = true;
    for (int m = 0; m < MEMBERS; m++)
        seal(m);
    while (decide())
        continue;
    assert_int_equal(own.state, REPL_SEALING);
    assert_non_null(strstr(change.text, "only b has every write"));
}

static void the_last_disk_is_offered_without_being_named(void **state)
{
    restart(A, 100);
    for (int m = B; m < MEMBERS; m++) {
        reports[m].db = (struct repl_database){.role = REPL_EMPTY, .upstream = REPL_NOBODY};
        reports[m].sound = false;
    }
    repl_plan(&world, &(struct repl_request){.machine = &repl_failover, .accept_loss = true},
              &plan);
    assert_true(!plan.blocked && plan.to == A && plan.loss_ms < 0);
}

static void the_bound_of_one_that_is_no_further_holds_for_the_chosen_one(void **state)
{
    reports[A].db.followers[B].held_ms = 0;
    assert_int_equal(promoted(6), B);
    assert_int_equal(own.loss.most_ms, REPL_MIN_REPLICAS_MS + 200);
}

static void a_copy_of_a_primary_that_has_ended_is_broken_off(void **state)
{
    const struct repl_action copy = {.kind = REPL_DO_REBUILD, .timeline = 2};
    const struct repl_runtime runtime = {0};
    assert_false(repl_action_is_obsolete(&runtime, &view, &copy));
    restart(A, 0);
    assert_true(repl_action_is_obsolete(&runtime, &view, &copy));
}

static void a_restored_store_waits_for_one_that_loads(void **state)
{
    reports[B].epoch = 3;
    reports[B].db.role = REPL_STARTING;
    assert_false(repl_decide(&world, &change));
    reports[B].db.role = REPL_STANDBY;
    assert_true(repl_decide(&world, &change) && change.own.member == A);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_tether_bounds_the_loss_and_is_not_waited_for, setup),
        cmocka_unit_test_setup(a_standby_that_is_not_sealed_may_keep_the_old_primary_writing,
                               setup),
        cmocka_unit_test_setup(without_a_bound_within_the_target_nothing_begins, setup),
        cmocka_unit_test_setup(lineage_counts_before_the_offset, setup),
        cmocka_unit_test_setup(who_was_restarted_does_not_win_while_a_standby_lives, setup),
        cmocka_unit_test_setup(empty_and_loading_servers_are_no_candidates, setup),
        cmocka_unit_test_setup(a_restarted_primary_is_not_made_one_by_its_agent, setup),
        cmocka_unit_test_setup(an_agent_lets_the_tether_go_only_after_the_store_knows, setup),
        cmocka_unit_test_setup(a_restored_store_waits_for_one_that_loads, setup),
        cmocka_unit_test_setup(a_copy_of_a_primary_that_has_ended_is_broken_off, setup),
        cmocka_unit_test_setup(no_disk_wins_against_a_memory_that_may_not_take_over, setup),
        cmocka_unit_test_setup(the_last_disk_is_offered_without_being_named, setup),
        cmocka_unit_test_setup(the_bound_of_one_that_is_no_further_holds_for_the_chosen_one, setup),
        cmocka_unit_test_setup(time_in_which_nobody_saw_the_lag_counts_as_lost, setup),
        cmocka_unit_test_setup(
            a_standby_that_may_have_come_after_the_last_report_must_be_sealed_too, setup),
        cmocka_unit_test_setup(a_planned_move_neither_kills_nor_seals_a_primary_that_is_busy,
                               setup),
        cmocka_unit_test_setup(a_planned_move_outlasts_a_look_that_fails_at_a_managed_primary,
                               setup),
        cmocka_unit_test_setup(a_switchover_waits_while_patroni_restarts_the_old_primary, setup),
        cmocka_unit_test_setup(a_primary_that_ends_in_a_planned_move_is_failed_over, setup),
        cmocka_unit_test_setup(the_target_of_a_hand_over_is_promoted_without_a_seal, setup),
        cmocka_unit_test_setup(
            a_managed_primary_that_cannot_come_up_is_failed_over_without_waiting_for_it, setup),
        cmocka_unit_test_setup(the_lag_that_a_slow_disk_causes_does_not_hold_up_the_switchover,
                               setup),
        cmocka_unit_test_setup(a_member_without_look_keeps_every_failover_for_an_operator, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
