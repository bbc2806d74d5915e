/* SPDX-License-Identifier: Apache-2.0
 *
 * What a pooler does and what proxies are told, in moments that real servers pass too quickly.
 */
#include "replication/core/clients/pooler.h"

#include "replication/core/core_int.h"

#include "gtm/model/level.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { OLD, NEW };
static const struct repl_spec spec = {
    .members_count = 2,
    .members = {{.name = "a", .region = "east"}, {.name = "b", .region = "west"}}};
static const struct repl_sync voters;
static struct repl_own own;
static struct repl_report reports[2];
static struct repl_view view;
static struct repl_pooler pooler;
static struct repl_pooler_runtime mind;

static int set_up(void **state)
{
    own = (struct repl_own){.epoch = 1, .state = REPL_ACTIVE, .operation = "op"};
    reports[OLD] = (struct repl_report){
        .epoch = 1, .sound = true, .db = {.role = REPL_PRIMARY, .writer = true}};
    reports[NEW] = (struct repl_report){.epoch = 1, .sound = true, .db.role = REPL_STANDBY};
    view = (struct repl_view){.spec = &spec,
                              .own = &own,
                              .sync = &voters,
                              .reports = {&reports[OLD], &reports[NEW]},
                              .heard_ms = {1, 1},
                              .now_ms = 1,
                              .linked_ms = 1};
    pooler = (struct repl_pooler){.answers = true, .saved = true, .reached = repl_bit(OLD)};
    mind = (struct repl_pooler_runtime){0};
    return 0;
}

static enum repl_pooler_action next(void)
{
    struct repl_pooler_report report;
    return repl_pooler_next(&mind, &view, &pooler, &report);
}

static void hold(bool held)
{
    pooler.held = pooler.paused = pooler.drained = held;
}

static void after_an_abort_it_waits_until_the_primary_runs_again(void **state)
{
    hold(true);
    own.epoch = 3;
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    reports[OLD].epoch = 3;
    reports[OLD].db.role = REPL_STOPPED;
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    reports[OLD].db.role = REPL_PRIMARY;
    assert_int_equal(next(), REPL_POOLER_RESUME);
}

static void a_group_that_is_not_of_postgresql_has_no_poolers(void **state)
{
    static struct repl_spec other;
    struct repl_pooler_report report;
    other = spec;
    other.driver = REPL_EXEC;
    view.spec = &other;
    pooler.saved = false;
    assert_int_equal(repl_pooler_next(&mind, &view, &pooler, &report), REPL_POOLER_NOTHING);
    assert_non_null(strstr(report.trouble, "driver: exec has no poolers"));
    other.driver = REPL_PATRONI;
    assert_int_equal(repl_pooler_next(&mind, &view, &pooler, &report), REPL_POOLER_POINT);
    assert_string_equal(report.trouble, "");
}

static void a_pause_that_ran_out_is_not_begun_again(void **state)
{
    own.pausing = true;
    assert_int_equal(next(), REPL_POOLER_PAUSE);
    hold(true);
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    view.now_ms += REPL_HOLD_MS + 1;
    assert_int_equal(next(), REPL_POOLER_RESUME);
    hold(false);
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    own.operation[0] = 'x';
    assert_int_equal(next(), REPL_POOLER_PAUSE);
}

static void it_ends_without_a_group_too(void **state)
{
    view.spec = NULL;
    hold(true);
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    view.now_ms += REPL_HOLD_MS + 1;
    assert_int_equal(next(), REPL_POOLER_RESUME);
}

static void only_connections_to_another_member_are_cut(void **state)
{
    own.member = own.named = NEW;
    assert_int_equal(next(), REPL_POOLER_CUT);
    hold(true);
    assert_int_equal(next(), REPL_POOLER_POINT);
    hold(false);
    pooler.member = REPL_NOBODY; /* as its owner had it */
    pooler.reached = 0;
    assert_int_equal(next(), REPL_POOLER_POINT);
}

static void it_follows_a_successor_before_the_epoch_is_active(void **state)
{
    hold(true);
    own.pausing = true;
    own.state = REPL_PROMOTING;
    own.member = NEW;
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    reports[NEW].db.role = REPL_PRIMARY;
    reports[NEW].db.stamped_epoch = own.epoch;
    assert_int_equal(next(), REPL_POOLER_POINT);
    pooler.member = NEW;
    pooler.reached = repl_bit(NEW);
    assert_int_equal(next(), REPL_POOLER_RESUME);
    hold(false);
    reports[NEW].db.role = REPL_UNKNOWN;
    assert_int_equal(next(), REPL_POOLER_NOTHING);
    own.state = REPL_ACTIVE;
    own.named = NEW;
    assert_int_equal(next(), REPL_POOLER_NOTHING);
}

static void a_pooler_is_silent_only_while_the_store_is_heard(void **state)
{
    const struct repl_pooler_report report = {.heard_ms = 1};
    assert_null(repl_pooler_problem(&view, &report));
    view.now_ms = 40000;
    assert_non_null(repl_pooler_problem(&view, &report));
    view.linked_ms = 39000;
    assert_null(repl_pooler_problem(&view, &report));
}

static void an_old_report_does_not_count_as_following(void **state)
{
    const struct gtm_operation op = {.id = "op", .to = "b"};
    struct repl_pooler_report report = {.name = "p", .member = "b", .at_ms = 1};
    struct gtm_step_check look = {0};
    view.wall_ms = 60000;
    assert_null(repl_pooler_problem(&view, &report));
    view.wall_ms = 86400000;
    assert_non_null(repl_pooler_problem(&view, &report));
    view.poolers = &report;
    view.poolers_count = 1;
    repl__check_reconnect(&(struct repl__turn){.view = &view}, &op, &look);
    assert_non_null(strstr(look.text, "0 of 1"));
    memcpy(report.operation, op.id, sizeof(op.id));
    repl__check_reconnect(&(struct repl__turn){.view = &view}, &op, &look);
    assert_non_null(strstr(look.text, "1 of 1"));
    view.poolers = NULL;
    view.poolers_count = 0;
}

static void a_far_pooler_has_longer_to_answer(void **state)
{
    const struct gtm_operation op = {.id = "op"};
    struct repl_pooler_report report = {.heard_ms = 1};
    view.poolers = &report;
    view.poolers_count = 1;
    assert_true(repl__poolers_are_ready(&view, &op, 1500));
    report.commit_ms = 600;
    assert_false(repl__poolers_are_ready(&view, &op, 3000));
    report.commit_ms = UINT32_MAX;
    assert_true(repl__poolers_are_ready(&view, &op, 5001));
    view.poolers = NULL;
    view.poolers_count = 0;
}

static enum repl_proxy_writes judge(const struct repl_pooler_report *report, uint32_t silent)
{
    const char *why;
    enum repl_proxy_writes result = repl_proxy_writes(&view, report, silent, &why);
    assert_int_equal(why == NULL, result == REPL_PROXY_WRITABLE);
    return result;
}

static void a_proxy_must_pass_its_test_in_the_present_epoch(void **state)
{
    struct repl_pooler_report report = {.level = GTM_LEVEL,
                                        .member = "a",
                                        .region = "east",
                                        .epoch = 1,
                                        .writable = true,
                                        .heard_ms = 1};
    assert_int_equal(judge(&report, 0), REPL_PROXY_WRITABLE);
    own = (struct repl_own){.epoch = 2, .state = REPL_ACTIVE, .member = NEW};
    assert_int_equal(judge(&report, 0), REPL_PROXY_TESTING);
    view.wall_ms = REPL_BLOCKED_MS;
    view.now_ms += REPL_BLOCKED_MS;
    assert_int_equal(judge(&report, 0), REPL_PROXY_BLOCKED);
    assert_int_equal(judge(&report, repl_bit(NEW)), REPL_PROXY_BLOCKED);
    assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_UNKNOWN);
    own.member = OLD;
    assert_int_equal(judge(&report, 0), REPL_PROXY_UNKNOWN);
    report.epoch = 2;
    report.writable = false;
    assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_TESTING);
    report.blocked = true;
    assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_BLOCKED);
}

static void only_a_proxy_that_may_be_lost_is_excused_by_its_region(void **state)
{
    struct repl_pooler_report report = {
        .level = GTM_LEVEL, .member = "a", .region = "east", .epoch = 1, .heard_ms = 1};
    own = (struct repl_own){.epoch = 2, .state = REPL_ACTIVE, .member = NEW, .since_ms = 2000};
    for (view.now_ms = 2001; view.now_ms < 60000; view.now_ms += 1000) {
        view.wall_ms = (int64_t)view.now_ms;
        assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_UNKNOWN);
    }
    report.heard_ms = view.now_ms - REPL_POOLER_REPORT_MS;
    assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_BLOCKED);
    report.level = GTM_LEVEL_PREVIOUS;
    report.region[0] = '\0';
    assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_BLOCKED);
}

static void a_host_that_has_shut_down_is_blocked_only_by_a_move(void **state)
{
    for (uint32_t level = GTM_LEVEL_PREVIOUS; level <= GTM_LEVEL; level++) {
        struct repl_pooler_report report = {.level = level, .epoch = 1, .at_ms = 1, .heard_ms = 1};
        own = (struct repl_own){.epoch = 1, .state = REPL_ACTIVE};
        view.now_ms = view.wall_ms = 60000;
        assert_int_equal(judge(&report, 0), REPL_PROXY_UNKNOWN);
        report.paused = true;
        assert_int_equal(judge(&report, 0), REPL_PROXY_BLOCKED);
        report.paused = false;
        own = (struct repl_own){.epoch = 2, .state = REPL_ACTIVE, .member = NEW, .since_ms = 2};
        assert_int_equal(judge(&report, 0), REPL_PROXY_BLOCKED);
    }
}

static void a_proxy_of_the_previous_release_need_only_follow(void **state)
{
    struct repl_pooler_report report = {.level = GTM_LEVEL_PREVIOUS, .member = "a", .heard_ms = 1};
    view.wall_ms = REPL_BLOCKED_MS;
    view.now_ms += REPL_BLOCKED_MS;
    assert_int_equal(judge(&report, 0), REPL_PROXY_UNKNOWN);
    report.paused = true;
    assert_int_equal(judge(&report, 0), REPL_PROXY_TESTING);
    own.member = NEW;
    assert_int_equal(judge(&report, 0), REPL_PROXY_BLOCKED);
    assert_int_equal(judge(&report, repl_bit(OLD)), REPL_PROXY_UNKNOWN);
}

static void a_primary_serves_while_it_holds_the_epoch(void **state)
{
    view.linked_ms = 0;
    reports[OLD].db.role = REPL_UNKNOWN;
    assert_true(repl_serves_writes(&view, OLD, &reports[OLD], NULL));
    reports[OLD].db.role = reports[NEW].db.role = REPL_PRIMARY;
    assert_false(repl_serves_writes(&view, NEW, &reports[NEW], NULL));
    own.state = REPL_SEALING;
    assert_false(repl_serves_writes(&view, OLD, &reports[OLD], NULL));
}

static void a_lag_that_nobody_measures_is_not_zero(void **state)
{
    const struct repl_lag_bound any = {UINT64_MAX, UINT64_MAX}, second = {1000, UINT64_MAX};
    own.operation[0] = '\0';
    reports[OLD].db.followers[NEW].connected = reports[NEW].db.streaming = true;
    view.now_ms = 60000;
    assert_true(repl_serves_reads(&view, NEW, &reports[NEW], second, NULL));
    reports[NEW].db.streaming = false;
    assert_false(repl_serves_reads(&view, NEW, &reports[NEW], second, NULL));
    assert_true(repl_serves_reads(&view, NEW, &reports[NEW], any, NULL));
    own.resting = repl_bit(NEW);
    assert_false(repl_serves_reads(&view, NEW, &reports[NEW], any, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(after_an_abort_it_waits_until_the_primary_runs_again, set_up),
        cmocka_unit_test_setup(a_group_that_is_not_of_postgresql_has_no_poolers, set_up),
        cmocka_unit_test_setup(a_pause_that_ran_out_is_not_begun_again, set_up),
        cmocka_unit_test_setup(it_ends_without_a_group_too, set_up),
        cmocka_unit_test_setup(only_connections_to_another_member_are_cut, set_up),
        cmocka_unit_test_setup(it_follows_a_successor_before_the_epoch_is_active, set_up),
        cmocka_unit_test_setup(a_pooler_is_silent_only_while_the_store_is_heard, set_up),
        cmocka_unit_test_setup(an_old_report_does_not_count_as_following, set_up),
        cmocka_unit_test_setup(a_far_pooler_has_longer_to_answer, set_up),
        cmocka_unit_test_setup(a_proxy_must_pass_its_test_in_the_present_epoch, set_up),
        cmocka_unit_test_setup(only_a_proxy_that_may_be_lost_is_excused_by_its_region, set_up),
        cmocka_unit_test_setup(a_host_that_has_shut_down_is_blocked_only_by_a_move, set_up),
        cmocka_unit_test_setup(a_proxy_of_the_previous_release_need_only_follow, set_up),
        cmocka_unit_test_setup(a_primary_serves_while_it_holds_the_epoch, set_up),
        cmocka_unit_test_setup(a_lag_that_nobody_measures_is_not_zero, set_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
