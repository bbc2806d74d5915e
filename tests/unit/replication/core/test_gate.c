/* SPDX-License-Identifier: Apache-2.0
 *
 * Forecasts and targets of a plan, for a group whose primary is "a".
 */
#include "replication/core/core_int.h"
#include "tests/unit/replication/core/three_members.h"

#include <stdio.h>
#include <string.h>

#define MINUTE_MS 60000u

static const struct repl_world world = {.view = &view, .node = "n1"};
static struct repl_plan plan;

static int setup(void **state)
{
    make_group();
    return 0;
}

static const struct repl_plan *plan_of(const struct gtm_machine *machine, const char *to)
{
    repl_plan(&world, &(struct repl_request){.machine = machine, .to = to, .force = true}, &plan);
    return &plan;
}

static void is_refused(const char *to, const char *cause)
{
    assert_true(plan_of(&repl_switchover, to)->blocked);
    for (size_t i = 0; i < plan.gates_count; i++)
        if (plan.gates[i].result == REPL_GATE_BLOCKED && !strstr(plan.gates[i].text, cause))
            fail_msg("%s", plan.gates[i].text);
}

static void forecast_hides_an_hour_of_replay(void **state)
{
    struct repl_follower *c = &reports[A].db.followers[C];
    assert_in_range(plan_of(&repl_failover, "b")->outage_ms, 1, 1000);
    c->replay_lag_ms = 4000;
    assert_in_range(plan_of(&repl_failover, "b")->outage_ms, 4000, 5000);
    c->replay_lag_bytes = UINT64_C(3120) << 20;
    c->replay_bytes_per_s = 1 << 20;
    /* The seal waits for it, whoever takes over; a switchover does not. */
    assert_int_equal(plan_of(&repl_failover, "b")->outage_ms / MINUTE_MS, 52);
    assert_in_range(plan_of(&repl_switchover, "b")->outage_ms, 1, 1000);
    c->replay_lag_bytes = UINT64_MAX;
    assert_int_equal(plan_of(&repl_failover, "c")->outage_ms / MINUTE_MS, 24 * 60);
}

static void a_failover_takes_a_member_that_cannot_write_only_for_want_of_another(void **state)
{
    assert_int_equal(plan_of(&repl_failover, NULL)->to, B);
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_UNWRITABLE, "/data");
    assert_int_equal(plan_of(&repl_failover, NULL)->to, C);
    is_refused("b", "/data");
    view.heard_ms[C] = 1;
    assert_int_equal(plan_of(&repl_failover, NULL)->to, B);
}

static void accepting_a_reload_error_makes_no_target(void **state)
{
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_NO_RELOAD, "line 7");
    snprintf(reports[B].flaws.accepted, sizeof(reports[B].flaws.accepted), "reload_error");
    is_refused("b", "line 7");
}

static void a_switchover_names_the_rebuild_that_it_cancels(void **state)
{
    reports[C].doing = REPL_DO_REBUILD;
    reports[C].percent = 83;
    const struct repl_plan *found = plan_of(&repl_switchover, "b");
    unsigned warnings = 0;
    for (size_t i = 0; i < found->gates_count; i++)
        warnings +=
            found->gates[i].result == REPL_GATE_WARNED && strstr(found->gates[i].text, "83 %");
    assert_int_equal(warnings, 1);
    assert_false(found->blocked);
}

static void of_equals_the_one_that_shares_no_fate_takes_over(void **state)
{
    spec.members[A].kin = repl_bit(B);
    assert_int_equal(plan_of(&repl_failover, NULL)->to, B); /* it is further */
    reports[C].db.position = reports[B].db.position;
    assert_int_equal(plan_of(&repl_failover, NULL)->to, C);
    spec.members[A].kin = 0;
    assert_int_equal(plan_of(&repl_failover, NULL)->to, B);
}

static void an_approval_for_the_own_region_does_not_cover_another(void **state)
{
    struct repl_request request = {.machine = &repl_failover, .force = true};
    char hash[REPL_HASH_BYTES];
    spec.prefers_region = spec.asks_to_leave = true;
    spec.members[B].region[0] = 'x';
    assert_int_equal(plan_of(&repl_failover, NULL)->to, C); /* although b is further */
    request.plan = memcpy(hash, plan.hash, sizeof(hash));
    repl_plan(&world, &request, &plan);
    assert_false(plan.blocked);
    reports[C].db.unreachable = true;
    repl_plan(&world, &request, &plan);
    assert_true(plan.blocked && plan.to == B);
    assert_false(plan_of(&repl_failover, NULL)->blocked);
}

static void a_standby_that_cannot_catch_up_is_preferred_only_when_level(void **state)
{
    spec.prefers_region = true;
    spec.driver = REPL_REDIS;
    spec.members[B].region[0] = 'x';
    assert_int_equal(plan_of(&repl_failover, NULL)->to, B);
    reports[C].db.position = reports[B].db.position;
    assert_int_equal(plan_of(&repl_failover, NULL)->to, C);
}

static void a_read_only_target_is_refused_unless_the_primary_is_so_too(void **state)
{
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_READ_ONLY, "");
    is_refused("b", "default_transaction_read_only");
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_READ_ONLY, "");
    assert_false(plan_of(&repl_switchover, "b")->blocked);
}

static void a_plan_names_what_its_kind_of_move_loses(void **state)
{
    assert_string_equal(plan_of(&repl_failover, "b")->loses, "");
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_COMMIT_OVERRIDE, "role batch");
    assert_string_equal(plan_of(&repl_switchover, "b")->loses, "");
    assert_non_null(strstr(plan_of(&repl_failover, "b")->loses, "role batch"));
    assert_true(plan.loses_writes);
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_LOGICAL_SLOTS, "cdc");
    assert_string_equal(plan_of(&repl_switchover, "b")->loses, "the logical slots cdc");
    assert_false(plan.loses_writes);
}

static void a_loss_that_is_accepted_or_unknown_is_still_named(void **state)
{
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_COMMIT, "off");
    snprintf(reports[A].flaws.accepted, sizeof(reports[A].flaws.accepted), "synchronous_commit");
    assert_true(plan_of(&repl_failover, "b")->loses_writes);
    assert_false(plan_of(&repl_switchover, "b")->loses_writes);
    reports[A].flaws.checked = true; /* without parity */
    assert_non_null(strstr(plan_of(&repl_switchover, "b")->loses, "unlogged tables, if there"));
    assert_true(plan.loses_writes);
}

static void a_log_that_no_standby_can_fetch_does_not_lessen_the_loss(void **state)
{
    char text[REPL_TEXT_BYTES];
    spec.members[C].log = true;
    reports[B].db.position.lsn = 100;
    reports[C].db.position.lsn = 900;
    reports[C].db.log.from_lsn = 100;
    assert_int_equal(repl__explain_loss(&view, repl_bit(B) | repl_bit(C), text), 0);
    reports[C].db.log.from_lsn = 101;
    assert_int_equal(repl__explain_loss(&view, repl_bit(B) | repl_bit(C), text), 800);
    assert_non_null(strstr(text, "b lacks 800 bytes"));
}

static void a_standby_that_cannot_write_is_no_successor(void **state)
{
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_READ_ONLY, "");
    repl_defect_add(&reports[C].flaws, REPL_DEFECT_UNWRITABLE, "/data");
    assert_int_equal(repl__barred(&view), repl_bit(B) | repl_bit(C));
}

static const struct repl_gate *gate_named(const char *name)
{
    for (size_t i = 0; i < plan.gates_count; i++)
        if (strcmp(plan.gates[i].name, name) == 0)
            return &plan.gates[i];
    return NULL;
}

static void only_an_operator_fails_over_to_a_standby_that_is_no_target(void **state)
{
    static const struct repl_request by_itself = {.machine = &repl_failover, .automatic = true};
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_LIBRARIES, "postgis-3");
    is_refused("b", "postgis-3");
    repl_plan(&world, &by_itself, &plan);
    assert_int_equal(plan.to, C);
    repl_defect_add(&reports[C].flaws, REPL_DEFECT_LIBRARIES, "vector");
    repl_plan(&world, &by_itself, &plan);
    assert_int_equal(gate_named("target")->result, REPL_GATE_BLOCKED);
    assert_false(plan_of(&repl_failover, NULL)->blocked);
    assert_int_equal(gate_named("target")->result, REPL_GATE_WARNED);

    snprintf(reports[B].flaws.accepted, sizeof(reports[B].flaws.accepted), "fsync, libraries");
    assert_false(plan_of(&repl_switchover, "b")->blocked);
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_LIBRARIES, "vector");
    assert_false(plan_of(&repl_switchover, "c")->blocked);
}

static void a_standby_that_has_the_failover_slots_is_preferred_and_waited_for(void **state)
{
    char why[REPL_TEXT_BYTES];
    for (int m = 0; m < MEMBERS; m++)
        reports[m].flaws.parity = (struct repl_parity){.known = true,
                                                       .logical = true,
                                                       .syncs_slots = true,
                                                       .feedback = true,
                                                       .failover_slots = "cdc,cdc2"};
    assert_string_equal(plan_of(&repl_failover, NULL)->loses, "");
    assert_null(gate_named("takeover"));
    snprintf(reports[B].flaws.parity.failover_slots, sizeof(reports[B].flaws.parity.failover_slots),
             "cdc2");
    assert_int_equal(plan_of(&repl_failover, NULL)->to, C);
    reports[C].db.role = REPL_STOPPED;
    assert_int_equal(plan_of(&repl_failover, NULL)->to, B);
    reports[C].db.role = REPL_STANDBY;
    assert_string_equal(plan_of(&repl_switchover, "b")->loses,
                        "the failover slots that are not synchronized: cdc");
    assert_true(repl__awaits_slots(&view, B, 0, why));
    assert_false(repl__awaits_slots(&view, B, 2 * MINUTE_MS, why));
    reports[C].db.streaming = true;
    snprintf(own.operation, sizeof(own.operation), "op-2");
    snprintf(reports[C].flaws.parity.operation, sizeof(own.operation), "op-1");
    assert_true(repl__awaits_slots(&view, C, 0, why)); /* it had them before this operation */
    memcpy(reports[C].flaws.parity.operation, own.operation, sizeof(own.operation));
    assert_false(repl__awaits_slots(&view, C, 0, why));
    own.operation[0] = '\0';
    reports[B].flaws.parity = (struct repl_parity){0}; /* not checked */
    assert_non_null(strstr(plan_of(&repl_switchover, "b")->loses, "cdc, cdc2"));
}

static void no_loss_is_advised_for_a_voter_that_is_only_slow_to_report(void **state)
{
    view.heard_ms[A] = NOW_MS - 5000;
    view.heard_ms[C] = NOW_MS - 7000;
    assert_true(plan_of(&repl_failover, NULL)->blocked);
    assert_non_null(strstr(gate_named("seal")->text, "slow to report"));
    assert_null(strstr(gate_named("seal")->text, "--accept-loss"));
    repl_plan_failover(&world, NULL, &plan);
    assert_false(plan.accepts_loss);
    view.heard_ms[C] = NOW_MS - 11000;
    repl_plan_failover(&world, NULL, &plan);
    assert_true(plan.accepts_loss);
    assert_true(plan_of(&repl_failover, NULL)->blocked);
    assert_non_null(strstr(gate_named("seal")->text, "--accept-loss"));
    view.linked_ms = NOW_MS - 2000; /* etcd was away, so nobody could report */
    assert_int_equal(repl__awaited_voter(&view), C);
    reports[C].sound = false; /* its next report would not help */
    assert_int_equal(repl__awaited_voter(&view), REPL_NOBODY);
}

static void vote_the_primary_down(void)
{
    static const struct repl_probe_vote down = {.epoch = 2, .down = true, .heard_ms = NOW_MS};
    spec.automatic = spec.asks = true;
    view.votes = &down;
    view.votes_count = 1;
    view.late_ms[A] = 4000;
}

/* etcd's new leader commits what the lost one had sent, so the primary's last report looks new. */
static void a_late_report_of_a_lost_primary_does_not_end_the_wait_for_a_voter(void **state)
{
    static struct repl_change change;
    vote_the_primary_down();
    view.heard_ms[C] = NOW_MS - 4000;
    assert_true(repl_is_lost(&view, NULL));
    assert_true(plan_of(&repl_failover, NULL)->blocked);
    assert_non_null(strstr(gate_named("seal")->text, "slow to report"));
    repl_decide(&world, &change);
    assert_false(change.has_op); /* nobody is asked for an approval */
}

static void a_late_report_of_the_primary_takes_no_voter_away(void **state)
{
    static struct repl_change change;
    spec.members[A].region[0] = 'a';
    view.heard_ms[C] = NOW_MS - 5500;
    view.late_ms[A] = 4000;
    assert_false(repl_decide(&world, &change));
    view.late_ms[A] = 0;
    assert_true(repl_decide(&world, &change));
    assert_int_equal(change.sync.database.voters, repl_bit(B));
}

static void a_failover_that_could_be_direct_waits_for_the_report_of_both_voters(void **state)
{
    static struct repl_change change;
    vote_the_primary_down();
    reports[C].db.streaming = true;
    reports[C].db.upstream = A;
    view.heard_ms[C] = NOW_MS - 2500;
    assert_true(repl_is_lost(&view, NULL));
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].db.has_keeper = true;
        reports[m].commit_ms = reports[A].db.followers[m].round_trip_ms = 80;
    }
    assert_false(repl_decide(&world, &change));
    reports[C].db.streaming = false;
    view.heard_ms[C] = NOW_MS;
    assert_true(repl_decide(&world, &change));
    assert_int_equal(change.own.next, B);
    assert_int_equal(change.own.direct.timeline, 2);
}

static void a_direct_failover_begins_earlier_by_its_commit(void **state)
{
    vote_the_primary_down();
    view.probe = (struct repl_probe){.runs = true, .silent_ms = 2800};
    assert_int_equal(repl_silence_limit_ms(&view), 3000);
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].db.has_keeper = true;
        reports[m].commit_ms = reports[A].db.followers[m].round_trip_ms = 80;
    }
    assert_false(repl_is_lost(&view, NULL));
    reports[C].commit_ms = 200;
    assert_true(repl_is_lost(&view, NULL));
    reports[C].commit_ms = 900;
    assert_int_equal(repl_silence_limit_ms(&view), 2750);
    reports[A].db.followers[B].round_trip_ms = 300;
    assert_int_equal(repl_silence_limit_ms(&view), 2950);
    spec.after_ms = 3000;
    assert_int_equal(repl_silence_limit_ms(&view), 3000);
}

static void wal_that_a_standby_never_got_is_no_backlog(void **state)
{
    static struct repl_change change;
    struct repl_follower *seen = &reports[A].db.followers[B];
    vote_the_primary_down();
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].db.has_keeper = true;
        reports[m].commit_ms = reports[A].db.followers[m].round_trip_ms = 80;
    }
    reports[A].db.position.lsn += 3000;
    seen->replay_lag_ms = seen->replay_lag_bytes = 3000;
    for (unsigned i = 0; i < 4; i++) {
        bool received = i & 1;
        seen->replay_bytes_per_s = i & 2 ? 1000 : 0;
        seen->flush_lag_ms = seen->flush_lag_bytes = received ? 100 : 2900;
        assert_true(repl_decide(&world, &change));
        assert_int_equal(change.own.direct.timeline, received ? 0 : 2);
    }
}

static void a_switchover_waits_for_an_agent_that_is_slow_to_report(void **state)
{
    static struct repl_change begun, next;
    struct repl_world running = world;
    assert_true(repl_begin(&world, &(struct repl_request){.machine = &repl_switchover, .to = "b"},
                           &plan, &begun));
    own = begun.own;
    running.op = &begun.op;
    running.op_heard_ms = NOW_MS;
    view.heard_ms[B] = NOW_MS - 7000;
    assert_false(repl_decide(&running, &next) && next.has_op);
    view.heard_ms[B] = NOW_MS - 11000;
    assert_true(repl_decide(&running, &next) && next.has_op);
    assert_int_equal(next.op.state, GTM_OPERATION_ABORTED);
}

static void a_lower_limit_counts_only_if_the_primary_needs_more(void **state)
{
    struct repl_parity *first = &reports[A].flaws.parity, *its = &reports[B].flaws.parity;
    *first = (struct repl_parity){
        .known = true, .slots_max = 20, .senders_max = 10, .workers_max = 8, .origins_max = 9};
    *its = (struct repl_parity){
        .known = true, .slots_max = 5, .senders_max = 10, .workers_max = 1, .origins_max = 9};
    plan_of(&repl_switchover, "b");
    assert_null(gate_named("takeover"));
    first->slots = 4;
    first->subscriptions = 2;
    first->summarizes = true;
    snprintf(first->preloads, sizeof(first->preloads), "pg_cron,pgaudit");
    snprintf(its->preloads, sizeof(its->preloads), "pgaudit");
    assert_false(plan_of(&repl_switchover, "b")->blocked);
    const struct repl_gate *takeover = gate_named("takeover");
    const char *text = takeover ? takeover->text : "";
    assert_non_null(strstr(
        text, "summarize_wal=on, max_replication_slots=20, max_logical_replication_workers=8"));
    assert_non_null(strstr(text, "preload pg_cron"));
}

static void a_target_that_has_diverged_or_is_in_an_old_epoch_is_refused(void **state)
{
    reports[C].epoch = 1;
    is_refused("c", "old epoch");
    own.timeline = own.history_timeline = 2;
    own.history = (struct repl_history){1, {{1, 800}}};
    is_refused("b", "diverged");
}

/* Only a damaged document has such an epoch. */
static void the_largest_epochs_keep_their_order(void **state)
{
    static const int64_t epochs[] = {INT64_MAX / REPL_STATES - 1, INT64_MAX / REPL_STATES,
                                     INT64_MAX / REPL_STATES + 1, INT64_MAX};
    int64_t last = 0;
    for (size_t i = 0; i < sizeof(epochs) / sizeof(epochs[0]); i++) {
        own.epoch = epochs[i];
        reports[C].epoch = 2;
        assert_int_equal(repl_member_ahead(&view), REPL_NOBODY);
        own.epoch = 2;
        reports[C].epoch = epochs[i];
        is_refused("b", "may know a later state");
        for (enum repl_state s = REPL_HANDING; s < REPL_STATES; s++) {
            int64_t mark = repl__epoch_rank(epochs[i], s);
            assert_true(i == 0 ? mark > last : mark >= last);
            last = mark;
        }
    }
}

static void a_group_that_asks_without_an_operation_is_blocked(void **state)
{
    own.asks = true;
    is_refused("b", "another operation is running");
    assert_true(plan_of(&repl_failover, NULL)->blocked);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

static void a_rule_that_closes_before_the_claim_stops_a_switchover(void **state)
{
    static struct repl_change begun, next;
    struct repl_world now = {
        .view = &view, .node = "n1", .refusing_rules = "freeze"}; /* overridden */
    assert_true(
        repl_begin(&now, &(struct repl_request){.machine = &repl_switchover}, &plan, &begun));
    assert_string_equal(gtm_operation_step(&begun.op), "prepare");
    own = begun.own;
    now.op = &begun.op;
    now.op_heard_ms = NOW_MS;
    memcpy(reports[A].prepared, begun.op.id, sizeof(begun.op.id));
    assert_true(repl_decide(&now, &next));
    assert_true(next.own.epoch == 3 && next.gated);
    now.refusing_rules = "freeze,free";
    assert_true(repl_decide(&now, &next));
    assert_true(next.op.state == GTM_OPERATION_ABORTED && next.own.epoch == 2);
    assert_non_null(strstr(next.op.why, "rule free now refuses"));
}

static void a_rule_that_closes_during_the_replay_stops_an_undo(void **state)
{
    static struct repl_change begun, next;
    voters = (struct repl_sync){.seal = {1, 2}, .database = {1, 2}, .version = 1};
    struct repl_world now = {
        .view = &view, .node = "n1", .refusing_rules = "freeze"}; /* overridden */
    spec.members[C].async = true;
    spec.members[C].delay_ms = MINUTE_MS;
    own.undo.search.at_ms = NOW_MS;
    reports[A].db.can_rewind = reports[B].db.can_rewind = true;
    reports[C].db.delay = (struct repl_delay){.able = true, .applied = true, .set.ms = MINUTE_MS};
    reports[C].found =
        (struct repl_search_result){.at_ms = NOW_MS, .target = {.xid = 7, .back = {1, 899}}};
    assert_true(repl_begin(&now, &(struct repl_request){.machine = &repl_undo, .before = 7}, &plan,
                           &begun));
    assert_string_equal(gtm_operation_step(&begun.op), "replay");
    assert_false(gtm_operation_ended(&begun.op));
    own = begun.own;
    now.op = &begun.op;
    now.op_heard_ms = NOW_MS;
    now.refusing_rules = "freeze,free";
    assert_true(repl_decide(&now, &next));
    assert_true(next.op.state == GTM_OPERATION_ABORTED && next.own.epoch == 2);
    assert_non_null(strstr(next.op.why, "rule free now refuses"));
}

static void automatic_failovers_are_kept_until_a_person_moves_it(void **state)
{
    static struct repl_change begun;
    struct repl_request request = {.machine = &repl_switchover, .drill = true};
    for (int i = 1; i <= REPL_FAILOVERS_KEPT + 2; i++)
        for (own.promotions = 1; own.promotions <= 2; own.promotions++) /* the second is no other */
            repl__note_failover(&own, i);
    own.promotions = 0;
    assert_true(own.failovers[0].at_ms == REPL_FAILOVERS_KEPT + 2 &&
                own.failovers[REPL_FAILOVERS_KEPT - 1].at_ms == 3);
    assert_true(repl_begin(&world, &request, &plan, &begun));
    assert_int_equal(begun.own.failovers_count, REPL_FAILOVERS_KEPT);
    request.drill = false;
    assert_true(repl_begin(&world, &request, &plan, &begun));
    assert_int_equal(begun.own.failovers_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(automatic_failovers_are_kept_until_a_person_moves_it),
        TEST(forecast_hides_an_hour_of_replay),
        TEST(a_failover_takes_a_member_that_cannot_write_only_for_want_of_another),
        TEST(a_read_only_target_is_refused_unless_the_primary_is_so_too),
        TEST(a_plan_names_what_its_kind_of_move_loses),
        TEST(a_loss_that_is_accepted_or_unknown_is_still_named),
        TEST(a_log_that_no_standby_can_fetch_does_not_lessen_the_loss),
        TEST(a_standby_that_cannot_write_is_no_successor),
        TEST(only_an_operator_fails_over_to_a_standby_that_is_no_target),
        TEST(a_standby_that_has_the_failover_slots_is_preferred_and_waited_for),
        TEST(no_loss_is_advised_for_a_voter_that_is_only_slow_to_report),
        TEST(a_late_report_of_a_lost_primary_does_not_end_the_wait_for_a_voter),
        TEST(a_late_report_of_the_primary_takes_no_voter_away),
        TEST(a_failover_that_could_be_direct_waits_for_the_report_of_both_voters),
        TEST(wal_that_a_standby_never_got_is_no_backlog),
        TEST(a_switchover_waits_for_an_agent_that_is_slow_to_report),
        TEST(a_lower_limit_counts_only_if_the_primary_needs_more),
        TEST(an_approval_for_the_own_region_does_not_cover_another),
        TEST(a_standby_that_cannot_catch_up_is_preferred_only_when_level),
        TEST(accepting_a_reload_error_makes_no_target),
        TEST(a_switchover_names_the_rebuild_that_it_cancels),
        TEST(of_equals_the_one_that_shares_no_fate_takes_over),
        TEST(a_target_that_has_diverged_or_is_in_an_old_epoch_is_refused),
        TEST(the_largest_epochs_keep_their_order),
        TEST(a_rule_that_closes_during_the_replay_stops_an_undo),
        TEST(a_group_that_asks_without_an_operation_is_blocked),
        TEST(a_direct_failover_begins_earlier_by_its_commit),
        cmocka_unit_test_setup(a_rule_that_closes_before_the_claim_stops_a_switchover, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
