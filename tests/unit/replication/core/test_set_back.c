/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary, "a", that was restored from a snapshot. No test with real servers can restore memory.
 */
#include "replication/core/checks/preflight.h"
#include "replication/core/core_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { A, B, MEMBERS, EPOCH = 7, SYSTEM = 11, NOW_MS = 100000 };

static const struct repl_spec spec = {.name = "orders",
                                      .acks = 1,
                                      .members_count = MEMBERS,
                                      .members = {{.name = "a", .successors = 3}, {.name = "b"}}};
static const struct repl_sync voters = {.seal = {1, 2}, .database = {1, 2}};
static struct repl_own own;
static struct repl_report reports[MEMBERS], report;
static struct repl_view view;
static struct repl_runtime mind;
static struct repl_action action;

static int setup(void **state)
{
    own = repl_own_none;
    own.epoch = EPOCH;
    own.system_id = SYSTEM;
    own.timeline = 5;
    own.state = REPL_ACTIVE;
    own.member = own.named = A;
    view = (struct repl_view){
        .spec = &spec, .own = &own, .sync = &voters, .linked_ms = 1, .now_ms = NOW_MS};
    for (int m = 0; m < MEMBERS; m++) {
        reports[m] = (struct repl_report){.epoch = EPOCH,
                                          .state = REPL_ACTIVE,
                                          .sound = true,
                                          .system_id = SYSTEM,
                                          .reached = {5, 900}};
        view.reports[m] = &reports[m];
        view.heard_ms[m] = NOW_MS;
    }
    mind = (struct repl_runtime){
        .saved = {.epoch = EPOCH, .state = REPL_ACTIVE, .system_id = SYSTEM, .led = 5, .known = 5}};
    return 0;
}

static enum repl_action_kind round_as(enum repl_role role, uint64_t lsn)
{
    const struct repl_database db = {.role = role,
                                     .writer = true,
                                     .system_id = SYSTEM,
                                     .position = {lsn ? 5 : 0, lsn},
                                     .quorum_known = true,
                                     .quorum = voters.database};
    repl_member_next(&mind, &view, A, &db, &action, &report);
    repl_member_note_result(&mind, &action, NULL, view.now_ms);
    return action.kind;
}

static void a_new_agent_waits_for_the_standbys_final_position(void **state)
{
    reports[B].db.streaming = true;
    assert_int_equal(round_as(REPL_STOPPED, 0), REPL_DO_NOTHING);
    reports[B].db.streaming = false;
    reports[B].age_ms = 2000; /* its agent was held up */
    assert_int_equal(round_as(REPL_STOPPED, 0), REPL_DO_NOTHING);
    reports[B].age_ms = 10;
    reports[B].confirmed = (struct repl_position){5, 960};
    assert_int_equal(round_as(REPL_STOPPED, 0), REPL_DO_START_PRIMARY);
    assert_int_equal(action.must_hold.lsn, 960);
}

static void a_lost_standby_does_not_keep_the_primary_down(void **state)
{
    reports[B].db.streaming = true;
    round_as(REPL_STOPPED, 0);
    view.now_ms += REPL_FRESH_MS;
    assert_int_equal(round_as(REPL_STOPPED, 0), REPL_DO_START_PRIMARY);
}

static void a_primary_restored_with_its_memory_is_stopped_and_the_loss_is_named(void **state)
{
    char lost[REPL_TEXT_BYTES];
    round_as(REPL_PRIMARY, 900);
    assert_true(report.sound && !report.set_back);
    reports[A].reached.lsn = 5000;
    repl_report_keep_past(&mind, &view, A, &report);
    assert_int_equal(report.reached.lsn, 5000);
    assert_int_equal(round_as(REPL_PRIMARY, 1000), REPL_DO_SAVE_STATE);
    assert_int_equal(round_as(REPL_PRIMARY, 6000), REPL_DO_KILL);
    round_as(REPL_STOPPED, 0);
    reports[A] = report;
    assert_true(repl__explain_losses(&view, B, false, lost));
    assert_non_null(strstr(lost, "after it was restored"));
}

static void a_restored_primary_that_has_written_past_its_report_is_stopped(void **state)
{
    struct repl_database db = {.role = REPL_PRIMARY, .system_id = SYSTEM, .position = {5, 2000}};
    reports[B].known_timeline = 5;
    reports[B].db = (struct repl_database){.upstream = A, .upstream_lost_wal = true};
    db.followers[B].connected = true; /* so that report is out of date */
    assert_false(repl__detect_set_back(&mind, &view, A, &db));
    assert_int_equal(round_as(REPL_PRIMARY, 2000), REPL_DO_SAVE_STATE);
    assert_int_equal(round_as(REPL_PRIMARY, 2000), REPL_DO_KILL);
}

/* The standby's agent sees this after so many more seconds without a report of the primary. */
static bool loss_is_unknown_after(unsigned seconds, bool streaming)
{
    const struct repl_database db = {.role = REPL_STANDBY,
                                     .system_id = SYSTEM,
                                     .position = {5, 900},
                                     .upstream = A,
                                     .streaming = streaming};
    char lost[REPL_TEXT_BYTES] = "";
    view.now_ms += seconds * UINT64_C(1000);
    repl__detect_set_back(&mind, &view, B, &db);
    repl_report_keep_past(&mind, &view, B, &report);
    reports[B].unwatched_ms = report.unwatched_ms;
    return repl__explain_losses(&view, B, false, lost) && strstr(lost, "agent was silent");
}

static void the_loss_is_unknown_if_the_primary_has_run_on_without_its_agent(void **state)
{
    struct repl_check check;
    reports[A].sent_ms = 77;
    bool asks = repl_needs_approval(&view, &check);
    assert_false(loss_is_unknown_after(0, true));
    assert_false(loss_is_unknown_after(20, true));
    assert_false(loss_is_unknown_after(600, false)); /* its whole host was lost */
    assert_true(loss_is_unknown_after(1, true));
    mind = (struct repl_runtime){.saved = mind.saved}; /* the standby's agent is restarted */
    assert_true(loss_is_unknown_after(600, false));
    assert_int_equal(repl_needs_approval(&view, &check), asks);
    reports[A].sent_ms++;
    assert_false(loss_is_unknown_after(0, false));
}

static void a_stopped_primary_still_reports_what_its_standby_confirmed(void **state)
{
    reports[A].db.followers[B].confirmed_lsn = 880;
    round_as(REPL_STOPPED, 0);
    repl_report_keep_past(&mind, &view, A, &report);
    assert_int_equal(report.db.followers[B].confirmed_lsn, 880);
}

static void a_restored_primary_still_reports_its_unlogged_changes(void **state)
{
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_BYPASSED_LOG, "loader");
    snprintf(reports[A].flaws.profile, REPL_PROFILE_BYTES, "11 1 u1700000000");
    for (uint64_t lsn = 800; lsn <= 900; lsn += 100) {
        mind = (struct repl_runtime){.saved = mind.saved};
        round_as(REPL_PRIMARY, lsn);
        report.flaws = (struct repl_defects){.checked = true, .profile = "11 1 u0"};
        repl_report_keep_past(&mind, &view, A, &report);
        assert_string_equal(repl_defect_detail(&report.flaws, REPL_DEFECT_BYPASSED_LOG),
                            lsn < 900 ? "loader" : "");
        assert_string_equal(report.flaws.profile, lsn < 900 ? "11 1 u1700000000" : "11 1 u0");
    }
}

static void a_refusal_names_the_older_copy_only_if_no_other_is_left(void **state)
{
    reports[A].set_back = true;
    for (enum repl_role role = REPL_EMPTY; role <= REPL_STOPPED; role++) {
        struct repl_plan plan = {.from = A};
        reports[B].db.role = role;
        repl__gate_target(&(struct repl_world){.view = &view},
                          &(struct repl_request){.machine = &repl_failover}, &plan);
        assert_true(plan.blocked);
        assert_int_equal(strstr(plan.gates[0].text, "orders --to a --accept-loss") != NULL,
                         role == REPL_EMPTY);
    }
}

static void a_report_before_the_first_inspection_does_not_hide_a_restore(void **state)
{
    repl_report_keep_past(&mind, &view, B, &report);
    assert_int_equal(report.reached.lsn, 900);
    mind.saved.epoch = EPOCH - 1;
    repl_report_keep_past(&mind, &view, B, &report);
    assert_true(report.reached.lsn == UINT64_MAX);
}

static void a_report_of_an_agent_that_could_not_read_its_state_does_not_hide_a_restore(void **state)
{
    const struct repl_database db = {
        .role = REPL_STANDBY, .system_id = SYSTEM, .position = {5, 900}};
    assert_false(repl__detect_set_back(&mind, &view, B, &db));
    mind = (struct repl_runtime){.saved = mind.saved};
    reports[B].epoch = 0;
    assert_true(repl__detect_set_back(&mind, &view, B, &db));
}

static void a_new_configuration_keeps_the_bound_on_the_loss(void **state)
{
    mind.lease = (struct repl_lease){.run = 3, .timeline = 5, .intent = spec.intent - 1};
    reports[A].run = 3;
    reports[A].known_timeline = 5;
    reports[A].db.followers[B].held_ms = 700;
    round_as(REPL_STOPPED, 0);
    repl_lease_stamp(&mind.lease, NOW_MS, &report);
    assert_int_equal(report.db.followers[B].held_ms, 700);

    mind.lease.intent--;
    reports[A].run = 2; /* it may be from before a reboot, and so of another clock */
    round_as(REPL_STOPPED, 0);
    repl_lease_stamp(&mind.lease, NOW_MS, &report);
    assert_int_equal(report.db.followers[B].held_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_new_configuration_keeps_the_bound_on_the_loss, setup),
        cmocka_unit_test_setup(a_stopped_primary_still_reports_what_its_standby_confirmed, setup),
        cmocka_unit_test_setup(a_restored_primary_still_reports_its_unlogged_changes, setup),
        cmocka_unit_test_setup(a_refusal_names_the_older_copy_only_if_no_other_is_left, setup),
        cmocka_unit_test_setup(a_report_before_the_first_inspection_does_not_hide_a_restore, setup),
        cmocka_unit_test_setup(
            a_report_of_an_agent_that_could_not_read_its_state_does_not_hide_a_restore, setup),
        cmocka_unit_test_setup(a_new_agent_waits_for_the_standbys_final_position, setup),
        cmocka_unit_test_setup(a_restored_primary_that_has_written_past_its_report_is_stopped,
                               setup),
        cmocka_unit_test_setup(the_loss_is_unknown_if_the_primary_has_run_on_without_its_agent,
                               setup),
        cmocka_unit_test_setup(a_lost_standby_does_not_keep_the_primary_down, setup),
        cmocka_unit_test_setup(a_primary_restored_with_its_memory_is_stopped_and_the_loss_is_named,
                               setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
