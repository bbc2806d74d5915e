/* SPDX-License-Identifier: Apache-2.0
 *
 * The core's rules for MySQL and MariaDB, in a group whose primary is "a". tests/sim/groups plays
 * them together.
 */
#include "replication/core/core_int.h"

#include "gtm/base/mem.h"
#include "replication/core/checks/preflight.h"
#include "replication/core/documents/documents.h"
#include "tests/unit/replication/core/three_members.h"

#include <string.h>

static const struct repl_world world = {.view = &view, .node = "n1"};
static struct repl_plan plan;
static struct repl_action action;
static struct gtm_step_check look;

static int setup(void **state)
{
    make_group();
    spec.driver = REPL_MYSQL;
    spec.automatic = true;
    spec.vantages = 3;
    view.boot_ms = NOW_MS;
    reports[A].armed = reports[A].db.braked = true;
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].region[0] = "xyz"[m];
        reports[m].flaws.checked = true;
        reports[m].db.position = reports[A].db.position;
        reports[m].db.upstream = m ? A : REPL_NOBODY;
        reports[m].db.streaming = m != A;
        reports[m].db.set_up = true;
    }
    return 0;
}

/* The agent knows the present state, and its driver finds what the last report says. */
static void round_of(int m)
{
    struct repl_runtime runtime = {.saved = {.epoch = own.epoch,
                                             .state = own.state,
                                             .sync_version = voters.version,
                                             .system_id = 1,
                                             .known = 1,
                                             .aim = 1}};
    struct repl_report report = {0};
    repl_member_next(&runtime, &view, m, &reports[m].db, &action, &report);
    reports[m] = report;
}

static void disconnect(int m)
{
    reports[m].db.upstream = REPL_NOBODY;
    reports[m].db.streaming = false;
    reports[m].db.still = true;
}

static void seal_both(void)
{
    own.epoch++;
    own.state = REPL_SEALING;
    for (int m = B; m <= C; m++) {
        disconnect(m);
        round_of(m);
    }
}

static void plan_for(const struct gtm_machine *machine, const char *to)
{
    repl_plan(&world, &(struct repl_request){.machine = machine, .to = to, .force = true}, &plan);
}

/* --- voters --- */

static void an_errant_voter_leaves_the_quorum(void **state)
{
    struct repl_sync next;
    static struct repl_report stored;
    round_of(B);
    assert_false(repl_voters_next(&view, &next));
    reports[B].db.errant = true;
    round_of(B);
    char *text = repl_report_print(&spec, &reports[B]);
    assert_int_equal(repl_report_parse(&spec, text, strlen(text), &stored, NULL), GTM_OK);
    gtm_free(text);
    view.reports[B] = &stored;
    assert_true(repl_voters_next(&view, &next));
    assert_int_equal(next.database.voters, repl_bit(C));
    assert_int_equal(next.seal.voters, 6); /* until the primary has confirmed that */
}

static void an_errant_standby_is_neither_target_nor_witness(void **state)
{
    reports[B].db.errant = true;
    round_of(B);
    plan_for(&repl_switchover, "b");
    assert_true(plan.blocked);
    seal_both();
    assert_true(!reports[B].sealed && reports[C].sealed);
    assert_false(repl__prove_seal(&view, &own).complete);
}

static bool a_gate_says(const char *text)
{
    for (size_t i = 0; i < plan.gates_count; i++)
        if (strstr(plan.gates[i].text, text))
            return true;
    return false;
}

static void an_operator_may_choose_or_rebuild_one_of_two_errant_standbys(void **state)
{
    static struct repl_change change;
    struct repl_sync next;
    for (int m = B; m <= C; m++) {
        reports[m].db.errant = true;
        round_of(m);
        reports[m].run = 1;
    }
    plan_for(&repl_failover, "b");
    assert_true(plan.blocked && a_gate_says("run orders --to b --accept-loss"));
    reports[C].sound = true;
    plan_for(&repl_failover, "b");
    assert_false(a_gate_says("--to b --accept-loss"));
    reports[C].sound = false;
    reports[C].db.received = (struct repl_position){1, 901};
    repl_plan(&world,
              &(struct repl_request){
                  .machine = &repl_failover, .to = "b", .force = true, .accept_loss = true},
              &plan);
    assert_true(!plan.blocked && !plan.lossless && plan.to == B);
    assert_true(a_gate_says("c has received more"));
    repl_defect_add(&reports[C].flaws, REPL_DEFECT_REBUILD_SPACE, "/data");
    assert_int_equal(repl_request_rebuild(&view, C, &change, NULL), GTM_ESTATE);
    assert_int_equal(repl_request_rebuild(&view, B, &change, NULL), GTM_OK);
    assert_non_null(strstr(change.text, "discards its errant transactions"));
    own = change.own;
    voters.seal.voters = voters.database.voters = repl_bit(B);
    assert_true(repl_voters_next(&view, &next) && (next.seal.voters & repl_bit(C)));
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_REBUILD);
    reports[B].db.copy_failed = true;
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    assert_true(repl__end_rebuild(&view, &change));
}

static void an_errant_standby_is_offered_if_the_other_has_diverged(void **state)
{
    own.timeline = own.history_timeline = 2;
    own.history = (struct repl_history){1, {{1, 899}}};
    reports[A].db.position.timeline = reports[C].db.position.timeline = 2;
    reports[C].db.errant = true;
    round_of(C);
    plan_for(&repl_failover, NULL);
    assert_true(plan.blocked && a_gate_says("run orders --to c --accept-loss"));
}

static void a_standby_whose_applier_has_failed_leaves_the_voters_before_its_rebuild(void **state)
{
    static struct repl_change change;
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_APPLIER, "");
    reports[B].run = 1;
    reports[C].db.streaming = reports[A].db.followers[C].connected = false;
    assert_int_equal(repl_request_rebuild(&view, B, &change, NULL), GTM_ESTATE);
    spec.go_on_alone = true;
    assert_int_equal(repl_request_rebuild(&view, B, &change, NULL), GTM_OK);
    own = change.own;
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_APPLIER, "");
    repl_defect_add(&reports[C].flaws, REPL_DEFECT_APPLIER, "");
    for (struct repl_sync next; repl_voters_next(&view, &next);) {
        voters = next;
        reports[A].sync_version = voters.version;
    }
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_REBUILD);
}

static void a_standby_is_not_called_another_database_before_it_has_gtms_tables(void **state)
{
    reports[B].db.system_id = 2;
    round_of(B);
    assert_true(action.kind == REPL_DO_NOTHING && !reports[B].sound);
    assert_string_equal(reports[B].trouble, "");
    reports[B].db.stamped = true;
    round_of(B);
    assert_non_null(strstr(reports[B].trouble, "another database"));
}

static void an_accepted_finding_is_still_named_as_a_loss(void **state)
{
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_ADMINS, "shop@%");
    plan_for(&repl_switchover, "b");
    assert_true(plan.blocked);
    memcpy(reports[A].flaws.accepted, "read_only_admin", sizeof("read_only_admin"));
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_ENGINES, "app.legacy");
    plan_for(&repl_switchover, "b");
    assert_true(!plan.blocked && plan.loses_writes);
    assert_true(strstr(plan.loses, "shop@%") && strstr(plan.loses, "app.legacy"));
    reports[A].flaws = reports[B].flaws = (struct repl_defects){.checked = true};
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_OPTION_FILE, "read_only would be OFF");
    plan_for(&repl_failover, "b");
    assert_true(plan.loses_writes && strstr(plan.loses, "read_only would be OFF"));
}

static void a_voter_that_forgot_is_no_witness(void **state)
{
    seal_both();
    assert_true(repl__prove_seal(&view, &own).complete);
    reports[C].db.lost_log = true;
    round_of(C);
    assert_true(reports[C].sealed && reports[C].set_back);
    assert_false(repl__prove_seal(&view, &own).complete);
    reports[C].db.role = REPL_STOPPED;
    round_of(C);
    assert_true(reports[C].set_back);
}

static void a_stopped_former_primary_is_no_rival_after_a_restore(void **state)
{
    static struct repl_change change;
    reports[A].system_id = 1;
    reports[A].db =
        (struct repl_database){.role = REPL_STOPPED, .writer = true, .newest_timeline = 1};
    reports[B].epoch = 3;
    reports[B].db = (struct repl_database){
        .role = REPL_PRIMARY, .writer = true, .system_id = 1, .position = {2, 950}};
    assert_true(repl__initialise(&view, &change));
    assert_int_equal(change.own.member, B);
    reports[A].system_id = 0;
    assert_false(repl__initialise(&view, &change));
}

/* --- going ahead --- */

static void voters_go_ahead_only_while_the_target_can_acknowledge(void **state)
{
    assert_int_equal(repl__early_voters(&view), 0);
    own.next = B;
    for (own.state = 0; own.state < REPL_STATES; own.state++)
        assert_int_equal(repl__early_voters(&view),
                         own.state == REPL_ACTIVE || own.state == REPL_HANDING ? repl_bit(C) : 0);
    own.state = REPL_ACTIVE;
    own.asks = true;
    assert_int_equal(repl__early_voters(&view), 0);
    own.asks = false;
    voters.database = (struct repl_quorum){2, 6};
    assert_int_equal(repl__early_voters(&view), 0);
    voters.database = (struct repl_quorum){1, repl_bit(C)};
    assert_int_equal(repl__early_voters(&view), 0);
    voters.database = voters.seal;
    for (spec.driver = 0; spec.driver < REPL_KINDS; spec.driver++)
        assert_int_equal(repl__early_voters(&view) != 0,
                         spec.driver == REPL_MYSQL || spec.driver == REPL_MARIADB);
}

static void a_voter_follows_the_target_and_comes_back(void **state)
{
    own.next = B;
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_SEAL);
    disconnect(C);
    round_of(C);
    assert_true(action.kind == REPL_DO_FOLLOW && action.member == B);
    reports[C].db.upstream = B;
    own.next = REPL_NOBODY;
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_SEAL);
    disconnect(C);
    round_of(C);
    assert_true(action.kind == REPL_DO_FOLLOW && action.member == A);
}

static void nobody_goes_ahead_to_a_target_that_does_not_stream(void **state)
{
    own.next = B;
    reports[B].db.streaming = false;
    assert_int_equal(repl__early_voters(&view), 0);
}

static void a_voter_attaches_to_the_furthest_while_the_primary_is_silent(void **state)
{
    reports[B].db.position.lsn++;
    reports[C].db.streaming = false;
    view.heard_ms[A] = NOW_MS - REPL_SILENT_MS - 1;
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_NOTHING); /* B still hears it */
    reports[B].db.streaming = false;
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    reports[C].db.received = (struct repl_position){1, 901};
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_NOTHING); /* it has a backlog */
    reports[C].db.received = reports[C].db.position;
    view.heard_ms[C]--;
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_NOTHING); /* perhaps etcd stalls */
    view.heard_ms[C]++;
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_SEAL);
    disconnect(C);
    round_of(C);
    assert_true(action.kind == REPL_DO_FOLLOW && action.member == B);
    view.heard_ms[A] = NOW_MS;
    round_of(C);
    assert_true(action.kind == REPL_DO_FOLLOW && action.member == A);
}

static void the_successor_leaves_the_primary_once_a_failover_is_due(void **state)
{
    reports[B].db.position.lsn++;
    reports[B].db.streaming = false;
    reports[C].db.upstream = B;
    const struct repl_probe_vote down = {
        .epoch = 2, .down = true, .silent_ms = 1, .heard_ms = NOW_MS};
    static struct repl_probe_vote votes[2];
    votes[0] = votes[1] = down;
    view.votes = votes;
    view.votes_count = 2;
    view.heard_ms[A] = NOW_MS - repl_after_ms(&spec) - REPL_REPORT_MS / 2;
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    view.heard_ms[A]--;
    view.votes_count = 1; /* perhaps only its agent is gone */
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    view.votes_count = 2;
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_SEAL);
    disconnect(B);
    round_of(B);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    round_of(C);
    assert_int_equal(action.kind, REPL_DO_NOTHING); /* it stays with B */
    view.heard_ms[A] -= REPL_OVERDUE_MS;
    round_of(B);
    assert_true(action.kind == REPL_DO_FOLLOW && action.member == A); /* no failover has come */
}

static enum gtm_check_result prepare(uint64_t waited_ms)
{
    static const struct gtm_operation op = {.id = "7", .kind = "switchover"};
    static struct repl_change change;
    own.next = B;
    change.own = own;
    memcpy(reports[A].prepared, op.id, sizeof(op.id));
    look = (struct gtm_step_check){.waited_ms = waited_ms};
    return repl__check_prepare(
        &(struct repl__turn){.world = &world, .view = &view, .change = &change}, &op, &look);
}

static void prepare_waits_a_while_for_a_voter_on_the_target(void **state)
{
    assert_int_equal(prepare(REPL_LATECOMER_MS), GTM_STEP_WAIT);
    assert_non_null(strstr(look.text, ": c"));
    assert_int_equal(prepare(REPL_LATECOMER_MS + 1), GTM_STEP_DONE);
    reports[C].db.upstream = B;
    assert_int_equal(prepare(0), GTM_STEP_DONE);
    assert_null(strstr(look.text, "checkpoint"));
    reports[C].db.streaming = false;
    assert_int_equal(prepare(0), GTM_STEP_WAIT);
    reports[A].db.followers[B].replay_lag_ms = 60000;
    assert_int_equal(prepare(0), GTM_STEP_GIVE_UP);
}

static void a_voter_stays_one_and_is_awaited_while_it_catches_up_with_the_target(void **state)
{
    struct repl_sync next;
    reports[C].db.upstream = B;
    reports[A].db.followers[C].flush_lag_ms = REPL_AWAY_MS;
    assert_true(repl_voters_next(&view, &next));
    assert_int_equal(prepare(REPL_LATECOMER_MS + 1), GTM_STEP_WAIT);
    assert_false(repl_voters_next(&view, &next));
    assert_int_equal(prepare(60000), GTM_STEP_DONE);
    reports[C].trouble[0] = '?';
    assert_int_equal(prepare(REPL_LATECOMER_MS + 1), GTM_STEP_DONE);
}

static void a_long_stop_is_awaited_only_while_a_voter_streams(void **state)
{
    static struct repl_change change;
    struct repl__turn turn = {.world = &world, .view = &view, .change = &change};
    own.state = REPL_HANDING;
    own.next = reports[C].db.upstream = B;
    change.own = own;
    reports[A].db.writer = true;
    reports[A].doing = REPL_DO_STOP;
    look = (struct gtm_step_check){.waited_ms = 60000};
    assert_int_equal(repl__check_handover(&turn, NULL, &look), GTM_STEP_WAIT);
    reports[B].db.streaming = false;
    assert_int_equal(repl__check_handover(&turn, NULL, &look), GTM_STEP_DONE);
}

/* --- losses --- */

static enum repl_gate_result preflight(bool automatic, bool *ret_void)
{
    return repl_preflight_gate(
        &view, &(struct repl_request){.machine = &repl_failover, .automatic = automatic}, ret_void,
        look.text);
}

static void only_some_findings_of_a_primary_void_the_seal(void **state)
{
    bool is_void;
    for (enum repl_defect kind = 0; kind < REPL_DEFECT_NO_INSPECTION; kind++) {
        bool voids = kind == REPL_DEFECT_COMMIT || kind == REPL_DEFECT_SAME_NAME ||
                     kind == REPL_DEFECT_ACKERS || kind == REPL_DEFECT_FLUSH;
        repl_defect_add(&reports[A].flaws, kind, "");
        assert_int_equal(preflight(true, &is_void) == REPL_GATE_BLOCKED, voids);
        assert_int_not_equal(preflight(false, &is_void), REPL_GATE_BLOCKED);
        assert_int_equal(is_void, voids);
        repl_defect_remove(&reports[A].flaws, kind);
    }
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_ACKERS, "1");
    assert_int_equal(preflight(true, &is_void), REPL_GATE_OK);
}

static void a_failover_names_each_way_of_acknowledging_alone(void **state)
{
    static const enum repl_defect kinds[] = {REPL_DEFECT_ACKERS, REPL_DEFECT_KILLED_SEEN,
                                             REPL_DEFECT_SHUTDOWN, REPL_DEFECT_KILLED_COMMITS};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        setup(state);
        repl_defect_add(&reports[A].flaws, kinds[i], "");
        plan_for(&repl_failover, "b");
        assert_true(plan.loses_writes && strstr(plan.loses, repl_defect_kinds[kinds[i]].lost));
        assert_int_equal(plan.lossless, kinds[i] != REPL_DEFECT_ACKERS);
        plan_for(&repl_switchover, "b");
        assert_true(plan.lossless && !plan.loses_writes);
    }
}

static void a_loss_is_told_in_transactions(void **state)
{
    char text[REPL_TEXT_BYTES];
    reports[B].db.position.lsn -= 12;
    assert_int_equal(repl__explain_loss(&view, repl_bit(B), text), -1);
    assert_non_null(strstr(text, "b lacks 12 transactions"));
    assert_string_equal(repl_position_label(&spec, reports[B].db.position, text),
                        "transaction 888 of generation 1");
    spec.driver = REPL_POSTGRESQL;
    assert_int_equal(repl__explain_loss(&view, repl_bit(B), text), 12);
    assert_non_null(strstr(text, "b lacks 12 bytes"));
}

static void a_voter_is_replaced_only_when_the_new_one_has_reconnected(void **state)
{
    struct repl_sync next;
    spec.local_voters = true;
    spec.members[B].region[0] = 'x';
    voters.database.voters = repl_bit(C);
    assert_true(repl_voters_next(&view, &next));
    assert_int_equal(next.database.voters, repl_bit(B) | repl_bit(C));
    voters = next;
    reports[B].sync_version = next.version;
    reports[B].db.set_up = false;
    assert_false(repl_voters_next(&view, &next));
    reports[B].db.set_up = true;
    assert_true(repl_voters_next(&view, &next));
    assert_int_equal(next.database.voters, repl_bit(B));
}

static void incomplete_standbys_are_copied_one_after_the_other(void **state)
{
    static struct repl_change change;
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].run = 1;
        reports[m].db.wants_copy = m != A;
        reports[A].db.followers[m].connected = m != A;
    }
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_BYPASSED_LOG, "root");
    assert_false(repl__begin_wanted_copy(&view, &change)); /* the load goes on */
    plan_for(&repl_failover, "b");
    assert_true(plan.loses_writes && strstr(plan.loses, "bypassed the binary log: root"));
    repl_defect_remove(&reports[A].flaws, REPL_DEFECT_BYPASSED_LOG);
    assert_true(repl__begin_wanted_copy(&view, &change));
    assert_int_equal(change.own.rebuilding, repl_bit(B));
    own.rebuilding = repl_bit(B);
    assert_false(repl__begin_wanted_copy(&view, &change));
    own.rebuilding = 0;
    reports[B].db.wants_copy = false;
    reports[B].set_back = true; /* its copy may lack the last acknowledged writes */
    assert_false(repl__begin_wanted_copy(&view, &change));
    reports[B].set_back = false;
    reports[A].db.followers[B].connected = false;
    assert_false(repl__begin_wanted_copy(&view, &change));
    reports[A].db.followers[B].connected = true;
    assert_true(repl__begin_wanted_copy(&view, &change));
    assert_int_equal(change.own.rebuilding, repl_bit(C));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_standby_is_not_called_another_database_before_it_has_gtms_tables,
                               setup),
        cmocka_unit_test_setup(incomplete_standbys_are_copied_one_after_the_other, setup),
        cmocka_unit_test_setup(an_errant_voter_leaves_the_quorum, setup),
        cmocka_unit_test_setup(an_operator_may_choose_or_rebuild_one_of_two_errant_standbys, setup),
        cmocka_unit_test_setup(an_errant_standby_is_offered_if_the_other_has_diverged, setup),
        cmocka_unit_test_setup(
            a_standby_whose_applier_has_failed_leaves_the_voters_before_its_rebuild, setup),
        cmocka_unit_test_setup(an_accepted_finding_is_still_named_as_a_loss, setup),
        cmocka_unit_test_setup(an_errant_standby_is_neither_target_nor_witness, setup),
        cmocka_unit_test_setup(a_voter_that_forgot_is_no_witness, setup),
        cmocka_unit_test_setup(a_stopped_former_primary_is_no_rival_after_a_restore, setup),
        cmocka_unit_test_setup(voters_go_ahead_only_while_the_target_can_acknowledge, setup),
        cmocka_unit_test_setup(a_voter_follows_the_target_and_comes_back, setup),
        cmocka_unit_test_setup(nobody_goes_ahead_to_a_target_that_does_not_stream, setup),
        cmocka_unit_test_setup(a_voter_attaches_to_the_furthest_while_the_primary_is_silent, setup),
        cmocka_unit_test_setup(the_successor_leaves_the_primary_once_a_failover_is_due, setup),
        cmocka_unit_test_setup(prepare_waits_a_while_for_a_voter_on_the_target, setup),
        cmocka_unit_test_setup(a_voter_stays_one_and_is_awaited_while_it_catches_up_with_the_target,
                               setup),
        cmocka_unit_test_setup(a_long_stop_is_awaited_only_while_a_voter_streams, setup),
        cmocka_unit_test_setup(only_some_findings_of_a_primary_void_the_seal, setup),
        cmocka_unit_test_setup(a_failover_names_each_way_of_acknowledging_alone, setup),
        cmocka_unit_test_setup(a_loss_is_told_in_transactions, setup),
        cmocka_unit_test_setup(a_voter_is_replaced_only_when_the_new_one_has_reconnected, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
