/* SPDX-License-Identifier: Apache-2.0
 *
 * What an adoption refuses, and the order in which standbys leave their owner's streams.
 */
#include "replication/core/checks/adopt.h"

#include "replication/core/member/member.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define TRIAL 7

enum { PRIMARY, FIRST, SECOND, MEMBERS };
static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync voters;
static struct repl_report reports[MEMBERS];
static struct repl_view view;
static char said[2048];

static int set_up(void **state)
{
    spec = (struct repl_spec){.name = "g", .acks = 1, .members_count = MEMBERS};
    own = repl_own_none;
    voters = (struct repl_sync){0};
    view = (struct repl_view){
        .spec = &spec, .own = &own, .sync = &voters, .now_ms = 1, .linked_ms = 1};
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m] = (struct repl_member){.name = {"abc"[m]}, .region = {"xyz"[m]}};
        reports[m] =
            (struct repl_report){.sound = true,
                                 .outlook = {.trial = TRIAL},
                                 .flaws = {.checked = true, .version = 15, .parity.known = true},
                                 .db = {.role = m ? REPL_STANDBY : REPL_PRIMARY,
                                        .writer = !m,
                                        .system_id = 1,
                                        .position = {2, 900},
                                        .newest_timeline = 2,
                                        .upstream = m ? REPL_FOREIGN : REPL_NOBODY,
                                        .inherited = m != PRIMARY,
                                        .history = {1, {{1, 500}}}}};
        view.reports[m] = &reports[m];
        view.heard_ms[m] = 1;
    }
    return 0;
}

static void note(void *arg, enum repl_adopt_note kind, int member, const char *text)
{
    size_t len = strlen(said);
    snprintf(said + len, sizeof(said) - len, "%c %s: %s|", "SRCL"[kind],
             repl_member_name(&spec, member), text);
}

static void expect(int primary, const char *text)
{
    said[0] = '\0';
    assert_int_equal(repl_check_adoption(&view, TRIAL, note, NULL), primary);
    if (!strstr(said, text))
        fail_msg("%s", said);
    set_up(NULL);
}

static void test_changes_are_said_one_by_one(void **state)
{
    reports[FIRST].outlook = (struct repl_outlook){TRIAL, "one; two", "three", "", false};
    reports[SECOND].db = (struct repl_database){.role = REPL_EMPTY};
    expect(PRIMARY,
           "1 of b and c, once they have caught up|C b: one|C b: two|L b: three|C c: copies a");
    spec.acks = 0;
    expect(PRIMARY, "wait for no standby");
}

static void test_what_would_cost_data_or_is_not_known_is_refused(void **state)
{
    reports[FIRST].outlook.trial = TRIAL - 1;
    expect(REPL_NOBODY, "S b: its agent does not answer");
    reports[FIRST].flaws.version = 14;
    expect(REPL_NOBODY, "R b: it runs PostgreSQL 14, and a runs 15");
    reports[FIRST].db.system_id = 2;
    expect(REPL_NOBODY, "R b: it holds another database than a");
    reports[FIRST].db = reports[PRIMARY].db;
    expect(REPL_NOBODY, "R nobody: a and b are each a primary");
    reports[FIRST].db.position = (struct repl_position){1, 501};
    expect(REPL_NOBODY, "R b: it may hold writes that a has not");
    reports[FIRST].db.position.timeline = 3;
    expect(REPL_NOBODY, "R b: it may hold writes that a has not");
    reports[FIRST].db.position = (struct repl_position){1, 500};
    expect(PRIMARY, "C a: ");
    reports[PRIMARY].db = reports[FIRST].db;
    expect(REPL_NOBODY, "R nobody: no member is a primary");
}

static enum repl_action_kind next_of(int member)
{
    struct repl_runtime runtime = {0};
    struct repl_action action;
    struct repl_report report;
    do {
        repl_member_next(&runtime, &view, member, &reports[member].db, &action, &report);
        repl_member_note_result(&runtime, &action, NULL, view.now_ms);
    } while (action.kind == REPL_DO_SAVE_STATE);
    return action.kind;
}

static void test_standbys_change_streams_in_turns_and_without_a_seal(void **state)
{
    own.epoch = 1;
    own.state = REPL_ACTIVE;
    own.member = PRIMARY;
    own.system_id = 1;
    own.timeline = own.history_timeline = 2;
    assert_int_equal(next_of(FIRST), REPL_DO_NOTHING);
    reports[PRIMARY].db.set_up = true;
    assert_int_equal(next_of(FIRST), REPL_DO_FOLLOW);
    assert_int_equal(next_of(SECOND), REPL_DO_NOTHING);
    repl_defect_add(&reports[FIRST].flaws, REPL_DEFECT_LIMITS_LOW, "max_connections=200");
    snprintf(reports[FIRST].trouble, REPL_TEXT_BYTES, "replay is paused");
    assert_int_equal(next_of(SECOND), REPL_DO_NOTHING);
    snprintf(reports[FIRST].trouble, REPL_TEXT_BYTES, "follow: it keeps its present stream");
    assert_int_equal(next_of(SECOND), REPL_DO_FOLLOW);
    reports[FIRST].trouble[0] = '\0';
    reports[FIRST].db.inherited = false;
    reports[FIRST].db.upstream = PRIMARY;
    assert_int_equal(next_of(SECOND), REPL_DO_NOTHING);
    reports[FIRST].trouble[0] = 'x';
    assert_int_equal(next_of(SECOND), REPL_DO_FOLLOW);
    reports[FIRST].trouble[0] = '\0';
    reports[FIRST].db.streaming = true;
    assert_int_equal(next_of(SECOND), REPL_DO_FOLLOW);

    reports[SECOND].db.newest_timeline = 3;
    assert_int_equal(next_of(SECOND), REPL_DO_SEAL);
    reports[SECOND].db.newest_timeline = 2;
    const struct repl_action follow = {.kind = REPL_DO_FOLLOW, .epoch = own.epoch};
    assert_false(repl_action_is_obsolete(&(struct repl_runtime){0}, &view, &follow));
    own.epoch++;
    own.state = REPL_SEALING;
    assert_true(repl_action_is_obsolete(&(struct repl_runtime){0}, &view, &follow));
    assert_int_equal(next_of(SECOND), REPL_DO_SEAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_changes_are_said_one_by_one, set_up),
        cmocka_unit_test_setup(test_what_would_cost_data_or_is_not_known_is_refused, set_up),
        cmocka_unit_test_setup(test_standbys_change_streams_in_turns_and_without_a_seal, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
