/* SPDX-License-Identifier: Apache-2.0
 *
 * The end of a maintenance in which the primary, "a", got another database.
 */
#include "replication/core/core_int.h"
#include "replication/core/member/member.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { A, B, MEMBERS, EPOCH = 7, OLD = 11, NEW = 12, NOW_MS = 100000 };

static const struct repl_spec spec = {.name = "orders",
                                      .acks = 1,
                                      .members_count = MEMBERS,
                                      .members = {{.name = "a", .successors = 3}, {.name = "b"}}};
static const struct repl_sync voters = {.seal = {1, 2}, .database = {1, 2}, .version = 4};
static struct repl_own own;
static struct repl_report reports[MEMBERS];
static struct repl_view view;
static struct repl_change change;
static struct gtm_error err;

static int setup(void **state)
{
    own = repl_own_none;
    own.epoch = EPOCH;
    own.system_id = OLD;
    own.timeline = 5;
    own.state = REPL_ACTIVE;
    own.member = own.named = A;
    own.resting = 3;
    view = (struct repl_view){
        .spec = &spec, .own = &own, .sync = &voters, .linked_ms = 1, .now_ms = NOW_MS};
    for (int m = 0; m < MEMBERS; m++) {
        reports[m] = (struct repl_report){
            .epoch = EPOCH, .state = REPL_ACTIVE, .system_id = OLD, .reached = {5, 900}};
        view.reports[m] = &reports[m];
        view.heard_ms[m] = NOW_MS;
    }
    reports[A].db = (struct repl_database){.role = REPL_PRIMARY,
                                           .writer = true,
                                           .system_id = NEW,
                                           .stamped_epoch = EPOCH,
                                           .position = {1, 100}};
    return 0;
}

static void is_refused(const char *cause)
{
    assert_int_equal(repl_set_maintenance(&view, 3, false, &change, &err), GTM_ESTATE);
    assert_non_null(strstr(err.text, cause));
}

static void the_group_is_founded_on_the_upgraded_database(void **state)
{
    assert_int_equal(repl_set_maintenance(&view, repl_bit(A), false, &change, &err), GTM_OK);
    assert_int_equal(change.own.system_id, NEW);
    assert_int_equal(change.own.epoch, EPOCH + 1);
    assert_int_equal(change.own.timeline, 1);
    assert_int_equal(change.own.named, A);
    assert_int_equal(change.own.resting, repl_bit(B));
    assert_true(change.has_sync && change.sync.untouched && !change.sync.seal.acks);
}

static void the_end_of_a_standbys_maintenance_accepts_nothing(void **state)
{
    assert_int_equal(repl_set_maintenance(&view, repl_bit(B), false, &change, &err), GTM_OK);
    assert_int_equal(change.own.system_id, OLD);
}

static void a_stopped_or_unrelated_database_is_refused(void **state)
{
    reports[A].db.stamped_epoch = EPOCH - 1;
    is_refused("not upgraded from this database cluster's latest data");
    reports[A].db.role = REPL_STOPPED;
    is_refused("start that server");
}

/* As when the maintenance was ended while the agent was stopped. */
static void only_an_unrelated_database_counts_as_down(void **state)
{
    struct repl_runtime runtime = {.saved = {.epoch = EPOCH, .system_id = OLD, .led = 5}};
    struct repl_action action;
    struct repl_report report = {0};
    own.resting = 0;
    repl_member_next(&runtime, &view, A, &reports[A].db, &action, &report);
    assert_int_equal(report.down_ms, 0);
    assert_non_null(strstr(report.trouble, "gtmctl replication maintenance orders off"));
    assert_int_equal(repl_set_maintenance(&view, 3, false, &change, &err), GTM_OK);
    assert_int_equal(change.own.system_id, NEW);
    reports[A].db.stamped_epoch = 0;
    repl_member_next(&runtime, &view, A, &reports[A].db, &action, &report);
    assert_int_not_equal(report.down_ms, 0);
}

static void an_agent_forgets_the_timelines_of_the_old_database(void **state)
{
    struct repl_runtime runtime = {
        .saved = {.epoch = EPOCH, .system_id = OLD, .led = 5, .known = 5}};
    struct repl_action action;
    struct repl_report report = {0};
    assert_int_equal(repl_set_maintenance(&view, 3, false, &change, &err), GTM_OK);
    own = change.own;
    repl_member_next(&runtime, &view, A, &reports[A].db, &action, &report);
    assert_int_equal(action.kind, REPL_DO_SAVE_STATE);
    assert_int_equal(action.saved.led, 1);
    assert_int_equal(action.saved.known, 1);
    assert_int_equal(report.reached.timeline, 1);
    assert_false(report.set_back || action.saved.tainted);
}

static void an_agent_that_is_upgraded_late_learns_the_old_database(void **state)
{
    struct repl_runtime runtime = {.saved = {.epoch = EPOCH, .led = 5}};
    struct repl_action action;
    struct repl_report report = {0};
    repl_member_next(&runtime, &view, A, &reports[A].db, &action, &report);
    assert_int_equal(action.kind, REPL_DO_SAVE_STATE);
    repl_member_note_result(&runtime, &action, NULL, NOW_MS);
    repl_member_next(&runtime, &view, A, &reports[A].db, &action, &report);
    assert_int_equal(action.kind, REPL_DO_NOTHING);
    assert_int_equal(report.system_id, OLD);
}

static void a_failover_to_the_old_version_is_a_loss(void **state)
{
    static struct repl_plan plan;
    const struct repl_world world = {.view = &view, .node = "n1"};
    struct repl_request request = {.machine = &repl_failover, .force = true};
    own.resting = 0;
    reports[B].sound = true;
    reports[B].sync_version = voters.version;
    reports[B].db =
        (struct repl_database){.role = REPL_STANDBY, .system_id = OLD, .position = {5, 900}};
    repl_plan(&world, &request, &plan);
    assert_int_equal(plan.to, B);
    assert_true(plan.blocked && !plan.lossless);

    struct repl_runtime runtime = {.saved = {.epoch = EPOCH, .system_id = OLD, .led = 5}};
    const struct repl_database stopped = {.role = REPL_STOPPED, .system_id = NEW};
    struct repl_action action;
    struct repl_report report = {0};
    repl_member_next(&runtime, &view, A, &stopped, &action, &report);
    reports[A] = report;
    repl_plan(&world, &request, &plan);
    assert_true(plan.blocked && !plan.lossless);
    request.accept_loss = true;
    repl_plan(&world, &request, &plan);
    assert_false(plan.blocked || plan.lossless);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_group_is_founded_on_the_upgraded_database, setup),
        cmocka_unit_test_setup(the_end_of_a_standbys_maintenance_accepts_nothing, setup),
        cmocka_unit_test_setup(a_stopped_or_unrelated_database_is_refused, setup),
        cmocka_unit_test_setup(only_an_unrelated_database_counts_as_down, setup),
        cmocka_unit_test_setup(an_agent_forgets_the_timelines_of_the_old_database, setup),
        cmocka_unit_test_setup(an_agent_that_is_upgraded_late_learns_the_old_database, setup),
        cmocka_unit_test_setup(a_failover_to_the_old_version_is_a_loss, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
