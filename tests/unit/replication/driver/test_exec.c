/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver exec with scripts that behave and misbehave: what is read of them, which generation a
 * member gets, and who decides whether a verb has worked. A real store is in
 * tests/e2e/replication/test_groups_exec.py.
 */
#include "replication/driver/exec_formats.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "tests/support/emulator.h"
#include "tests/support/temp_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define PRIMARY(at) "{\"role\":\"primary\",\"position\":" #at "}"
#define SEALED(at)  "{\"role\":\"standby\",\"position\":" #at ",\"follows\":null}"
#define FED(by, at, does) \
    "{\"role\":\"standby\",\"position\":" #at ",\"follows\":\"" by "\",\"streaming\":" #does "}"
#define BECOMES(answer) "echo '" answer "' >answer"
#define HAS(text, part)                              \
    do {                                             \
        if (!strstr(text, part))                     \
            fail_msg("'%s' lacks '%s'", text, part); \
    } while (0)

enum { A, B, C };

static const struct repl_spec spec = {
    .name = "carts",
    .driver = REPL_EXEC,
    .members_count = 3,
    .members = {{.name = "a", .host = "10.0.0.1", .port = 7},
                {.name = "b", .host = "db-b", .address = "10.0.0.2", .port = 7},
                {.name = "c", .host = "fd00::3", .port = 7}}};
static char folder[TEST_TEMP_DIR_BYTES], *dir = folder;
static struct gtm_node_member member;
static struct repl_driver *driver;
static struct repl_call call;
static struct repl_database db;
static struct repl_findings found;
static struct gtm_error err;
static atomic_bool cancel;

static void put(const char *name, const char *text)
{
    char *path = gtm_fs_join(dir, name);
    assert_int_equal(gtm_fs_write_quick(path, text, strlen(text), 0700, NULL), GTM_OK);
    gtm_free(path);
}

static void restart(void)
{
    if (driver)
        driver->ops->close(driver);
    driver = repl_driver_open(
        &(struct repl_driver_opts){.state = dir, .kind = REPL_EXEC, .member = &member});
    assert_non_null(driver);
}

/* It is member a, of a group that is not founded. */
static int setup(void **state)
{
    assert_int_equal(test_temp_dir_make("exec", dir), 0);
    put("program", "#!/bin/sh\ncd \"$1\" && . \"./$2\"\n");
    put("look", "cat answer");
    member = (struct gtm_node_member){
        .program = gtm_fs_join(dir, "program"), .args = &dir, .args_count = 1, .timeout_ms = 30000};
    call = (struct repl_call){.spec = &spec, .me = A, .primary = REPL_NOBODY, .cancel = &cancel};
    atomic_store(&cancel, false);
    driver = NULL;
    restart();
    return 0;
}

static int teardown(void **state)
{
    driver->ops->close(driver);
    gtm_free(member.program);
    return test_temp_dir_remove(dir);
}

static void look(const char *answer)
{
    if (answer)
        put("answer", answer);
    db = (struct repl_database){.upstream = REPL_NOBODY};
    memset(&found, 0, sizeof(found));
    driver->ops->inspect(driver, &call, &db, &found);
}

static void led_by(int primary, uint32_t generation, uint64_t floor)
{
    call.system_id = 1;
    call.primary = primary;
    call.timeline = generation;
    call.floor.lsn = floor;
}

/* Then it looks, as an agent does. */
static int act(enum repl_action_kind kind, const char *verb, const char *script)
{
    const struct repl_action action = {.kind = kind,
                                       .member = call.primary,
                                       .epoch = 5,
                                       .timeline = call.timeline,
                                       .fork = {1, call.floor.lsn}};
    put(verb, script);
    err = (struct gtm_error){0};
    int rc = driver->ops->act(driver, &call, &action, &err);
    look(NULL);
    return rc;
}

static void what_is_wrong_with_an_answer_is_said(void **state)
{
    static const char *const cases[][2] = {
        {" \r\n", "it has printed nothing"},
        {"\033[1mOK\nmore", "it has printed '?[1mOK', not a JSON object"},
        {"{\"role\":\n primary}", "line 2, column 2"},
        {PRIMARY(1) PRIMARY(2), "its JSON"},
        {"{\"role\":\"master\"}", "'role' must be primary, standby"},
        {"{\"role\":\"primary\"}", "'position' must be"},
        {PRIMARY(-1), "'position' must be"},
        {PRIMARY(1.5), "'position' must be"},
        {PRIMARY("0/3000148"), "'position' must be"},
        {PRIMARY("99999999999999999999"), "'position' must be"},
        {"{\"role\":\"standby\",\"position\":1}", "'follows' must be"},
        {"{\"role\":\"standby\",\"position\":1,\"follows\":\"\"}", "'follows' must be"},
        {"{\"role\":\"standby\",\"position\":1,\"follows\":\"b\"}", "'streaming' must be given"},
        {FED("b", 1, "yes"), "'streaming' must be true or false"},
        {"{\"role\":\"empty\",\"streaming\":true}", "'streaming' must be false"},
        {"{\"role\":\"primary\",\"position\":1,\"id\":7}", "'id' must be a string"},
        {"{\"role\":\"primary\",\"position\":1,\"standbys\":[]}", "'standbys' must be an object"},
        {"{\"role\":\"primary\",\"position\":1,\"stops_alone_ms\":9}", "come with 'standbys'"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct repl_observation observation = {0};
        assert_int_equal(repl_exec_read_inspection(cases[i][0], strlen(cases[i][0]), &spec,
                                                   &observation, &found, &err),
                         GTM_EPARSE);
        HAS(err.text, cases[i][1]);
        assert_int_equal(observation.role, REPL_UNKNOWN);
    }
}

static void members_are_known_by_name_or_place_and_a_stranger_voids_the_tether(void **state)
{
    look("\xef\xbb\xbf" FED("10.0.0.2:7", "9007199254740993", true) "\r\n");
    assert_true(db.upstream == B && db.streaming && db.position.lsn == 9007199254740993u);
    look(FED("[fd00::3]:7", 1, false));
    assert_true(db.upstream == C && !db.streaming && !db.still);
    look(FED("db-b:8", 1, true));
    assert_int_equal(db.upstream, REPL_FOREIGN);
    look("{\"role\":\"primary\",\"position\":9,\"standbys\":{\"b\":9,\"c\":4},\"stops_alone_ms\":"
         "900}");
    assert_true(db.tether_ms == 900 && db.followers[B].held_ms && !db.followers[C].held_ms);
    assert_true(db.followers[C].connected && db.followers[C].flush_lag_bytes == 5);
    look("{\"role\":\"primary\",\"position\":9,\"standbys\":{\"b\":9,\"x\":4},\"stops_alone_ms\":"
         "900}");
    assert_true(!db.tether_ms && repl_defect_has(&found.defects, REPL_DEFECT_NON_MEMBERS));
}

static void without_standbys_in_its_answer_their_agents_count(void **state)
{
    look(PRIMARY(10));
    call.streaming = repl_bit(B);
    call.positions[B] = (struct repl_position){1, 10};
    call.positions[C] = (struct repl_position){2, 99};
    look(PRIMARY(20));
    assert_true(db.followers[B].connected && db.followers[B].held_ms);
    assert_true(!db.followers[C].connected && !db.followers[C].held_ms);
}

static void a_look_that_hangs_floods_or_fails_leaves_a_primary_a_writer(void **state)
{
    static const char *const cases[][2] = {
        {"head -c 70000 /dev/zero", "more than 64 KiB"},
        {"echo no login >&2; exit 3",
         "program ended with status 3: no login. For a program without"},
        {"cat answer; kill -9 $$", "ended by signal 9"},
        {"cat answer; exec sleep 60", "did not end within 1 s"},
    };
    put("look", "cat answer; exit 1");
    look(PRIMARY(10));
    assert_int_equal(db.role, REPL_PRIMARY);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        member.timeout_ms = strstr(cases[i][0], "sleep") ? 1000 : 30000;
        put("look", cases[i][0]);
        look(NULL);
        assert_true(db.role == REPL_UNKNOWN && db.writer);
        HAS(found.error, cases[i][1]);
    }
}

static void the_look_decides_not_the_status(void **state)
{
    look(SEALED(10));
    led_by(A, 2, 10);
    assert_int_not_equal(act(REPL_DO_PROMOTE, "promote", "exit 0"), GTM_OK);
    assert_string_equal(err.text,
                        "promote has ended without an error, but it is a standby of nobody");
    assert_int_not_equal(
        act(REPL_DO_PROMOTE, "promote", "echo '{\"trouble\":\"no quorum\"}'; exit 1"), GTM_OK);
    HAS(err.text, "status 1: no quorum");
    assert_int_equal(act(REPL_DO_PROMOTE, "promote", BECOMES(PRIMARY(11)) "; exit 7"), GTM_OK);
    assert_true(db.role == REPL_PRIMARY && db.position.timeline == 2 && db.stamped_epoch == 5);
    assert_true(db.history.count == 1 && db.history.ends[0].timeline == 1 &&
                db.history.ends[0].lsn == 10);
    HAS(found.advice, "its last promote took effect, although program ended with status 7");
}

static void
a_promotion_that_comes_late_is_its_own_and_one_that_may_still_is_taken_back(void **state)
{
    look(SEALED(10));
    led_by(A, 3, 10);
    assert_int_not_equal(act(REPL_DO_PROMOTE, "promote", "exit 1"), GTM_OK);
    assert_false(db.writer);
    led_by(REPL_NOBODY, 3, 10);
    restart();
    look(NULL);
    assert_true(db.role == REPL_STANDBY && db.writer);
    assert_int_not_equal(act(REPL_DO_KILL, "demote", "exit 1"), GTM_OK); /* no look can tell */
    assert_int_equal(act(REPL_DO_KILL, "demote", "exit 0"), GTM_OK);
    assert_false(db.writer);
    led_by(A, 4, 10);
    assert_int_not_equal(act(REPL_DO_PROMOTE, "promote", "exit 1"), GTM_OK);
    look(PRIMARY(10));
    assert_int_equal(db.position.timeline, 4);
}

static void only_a_primary_that_was_demoted_while_it_ran_vouches_for_its_writes(void **state)
{
    look(PRIMARY(10));
    led_by(A, 1, 0);
    assert_int_equal(act(REPL_DO_STOP, "demote", BECOMES(SEALED(12))), GTM_OK);
    assert_true(db.clean && !db.reborn && !db.writer);
    assert_int_equal(act(REPL_DO_START_PRIMARY, "promote", BECOMES(PRIMARY(12))), GTM_OK);
    look("{\"role\":\"stopped\"}");
    assert_true(db.writer);
    look(PRIMARY(12));
    assert_int_equal(db.position.timeline, 1);
    look("{\"role\":\"stopped\"}");
    assert_int_not_equal(act(REPL_DO_KILL, "demote", "exit 0"), GTM_OK);
    HAS(err.text, "it is stopped, and may come up as a primary");
    assert_int_equal(
        act(REPL_DO_KILL, "demote", BECOMES("{\"role\":\"stopped\",\"writer\":false}")), GTM_OK);
    look(SEALED(12));
    assert_true(!db.clean && db.reborn);
    look(PRIMARY(12)); /* by hand */
    assert_int_equal(db.position.timeline, 2);
    assert_int_equal(act(REPL_DO_STOP, "demote", BECOMES(SEALED(0))), GTM_OK);
    assert_true(!db.clean && db.reborn);
}

static void a_demoted_primary_that_comes_back_with_less_vouches_no_more(void **state)
{
    look(PRIMARY(10));
    led_by(A, 1, 0);
    assert_int_equal(act(REPL_DO_STOP, "demote", BECOMES(SEALED(12))), GTM_OK);
    restart();
    look(SEALED(11));
    assert_true(!db.clean && db.reborn);
}

static void a_primary_that_its_demote_has_killed_does_not_vouch(void **state)
{
    look(PRIMARY(10));
    led_by(A, 1, 0);
    assert_int_equal(
        act(REPL_DO_KILL, "demote", BECOMES("{\"role\":\"stopped\",\"writer\":false}")), GTM_OK);
    look(SEALED(10)); /* it went on acknowledging after the last look */
    assert_true(!db.clean && db.reborn);
}

static void writes_after_a_promotion_that_no_look_saw_are_of_its_generation(void **state)
{
    look(SEALED(10));
    led_by(A, 3, 10);
    assert_int_not_equal(act(REPL_DO_PROMOTE, "promote", "exit 1"), GTM_OK);
    led_by(REPL_NOBODY, 3, 10);
    assert_int_equal(act(REPL_DO_KILL, "demote", "exit 0"), GTM_OK);
    assert_true(db.position.timeline == 1 && !db.reborn);
    restart();
    look(SEALED(15));
    assert_true(db.position.timeline == 3 && db.reborn);
}

static void a_stop_that_was_taken_back_unseen_is_clean_no_more(void **state)
{
    look(PRIMARY(10));
    led_by(A, 1, 0);
    assert_int_equal(act(REPL_DO_STOP, "demote", BECOMES(SEALED(12))), GTM_OK);
    assert_int_not_equal(act(REPL_DO_START_PRIMARY, "promote", "exit 1"), GTM_OK);
    assert_true(db.clean);
    restart();
    look(SEALED(15));
    assert_true(db.position.timeline == 1 && !db.clean && db.reborn);
}

static void a_standby_beyond_a_primary_that_stepped_back_bounds_no_loss(void **state)
{
    look(PRIMARY(50));
    call.streaming = repl_bit(B); /* its report is a moment old */
    call.positions[B] = (struct repl_position){1, 100};
    look(PRIMARY(60));
    assert_int_equal(db.followers[B].held_ms, 0);
    call.streaming = 0;
    look(PRIMARY(110));
    assert_int_equal(db.followers[B].held_ms, 0);
}

static void a_damaged_mind_keeps_no_deposed_primary_writing(void **state)
{
    put("mind.json", "{");
    led_by(B, 2, 10);
    look(PRIMARY(10));
    assert_true(db.role == REPL_UNKNOWN && db.writer);
    assert_int_equal(act(REPL_DO_KILL, "demote", BECOMES(SEALED(12))), GTM_OK);
    assert_true(db.role == REPL_UNKNOWN && !db.writer);
    restart();
    look(NULL);
    HAS(found.error, "mind.json: remove it");
}

static void a_standby_takes_a_generation_with_its_first_write(void **state)
{
    look(SEALED(10));
    led_by(B, 2, 20);
    assert_int_equal(act(REPL_DO_FOLLOW, "follow",
                         "[ \"$GTM_TO $GTM_TO_HOST $GTM_TO_PORT $GTM_DISCARD $GTM_MEMBER\" = 'b "
                         "db-b 7 0 a' ] && " BECOMES(FED("b", 15, true))),
                     GTM_OK);
    assert_int_equal(db.position.timeline, 1);
    led_by(REPL_NOBODY, 2, 20);
    look(SEALED(21)); /* no look has seen that arrive */
    assert_int_equal(db.position.timeline, 2);
}

static void a_member_whose_data_is_replaced_is_empty_until_it_has_the_floor(void **state)
{
    look(SEALED(30));
    led_by(B, 2, 20);
    assert_int_not_equal(act(REPL_DO_REWIND, "follow", "exit 1"), GTM_OK);
    assert_true(db.role == REPL_STANDBY && db.position.timeline == 1);
    assert_int_equal(act(REPL_DO_REWIND, "follow",
                         "grep -q '\"discard\":true,\"common\":20' && echo "
                         "\"{\\\"kept\\\":\\\"$PWD\\\"}\" && " BECOMES(FED("b", 30, false))),
                     GTM_OK);
    assert_true(db.role == REPL_EMPTY && found.tail.bytes == 10 && found.tail.kept_ms);
    look(FED("b", 19, true));
    assert_int_equal(db.role, REPL_EMPTY);
    look(FED("b", 20, true));
    assert_true(db.role == REPL_STANDBY && db.position.timeline == 2);
}

static void a_verb_that_is_wanted_no_more_is_killed(void **state)
{
    look(FED("b", 1, true));
    member.timeout_ms = 3600000;
    atomic_store(&cancel, true);
    assert_int_not_equal(act(REPL_DO_SEAL, "seal", "exec sleep 3600"), GTM_OK);
    HAS(err.text, "wanted no more");
}

static void without_look_the_status_is_all_there_is(void **state)
{
    put("look", "exit 64");
    member.begins_as = GTM_BEGINS_AS_STANDBY;
    restart();
    led_by(B, 1, 0);
    look(NULL);
    assert_true(db.upstream == B && !db.streaming &&
                repl_defect_has(&found.defects, REPL_DEFECT_NO_INSPECTION));
    led_by(A, 2, 0);
    assert_int_not_equal(act(REPL_DO_PROMOTE, "promote", "exit 1"), GTM_OK);
    assert_int_equal(db.role, REPL_STANDBY);
    assert_int_equal(act(REPL_DO_PROMOTE, "promote", "exit 0"), GTM_OK);
    restart();
    call.streaming = repl_bit(B);
    look(NULL);
    assert_true(db.role == REPL_PRIMARY && db.position.timeline == 2 && !db.followers[B].held_ms);
}

static void a_missing_program_and_a_damaged_mind_are_said(void **state)
{
    skip_if_emulated("hides the errors of posix_spawn");
    assert_int_equal(remove(member.program), 0);
    look(NULL);
    HAS(found.error, "program: No such file");
    put("mind.json", "{");
    restart();
    look(NULL);
    HAS(found.error, "mind.json: remove it");
    gtm_free(member.program);
    member.program = NULL;
    put("mind.json", "{\"v\":1}");
    restart();
    look(NULL);
    HAS(found.error, "give `program`");
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {
        T(what_is_wrong_with_an_answer_is_said),
        T(members_are_known_by_name_or_place_and_a_stranger_voids_the_tether),
        T(without_standbys_in_its_answer_their_agents_count),
        T(a_look_that_hangs_floods_or_fails_leaves_a_primary_a_writer),
        T(the_look_decides_not_the_status),
        T(a_promotion_that_comes_late_is_its_own_and_one_that_may_still_is_taken_back),
        T(only_a_primary_that_was_demoted_while_it_ran_vouches_for_its_writes),
        T(a_demoted_primary_that_comes_back_with_less_vouches_no_more),
        T(a_primary_that_its_demote_has_killed_does_not_vouch),
        T(writes_after_a_promotion_that_no_look_saw_are_of_its_generation),
        T(a_stop_that_was_taken_back_unseen_is_clean_no_more),
        T(a_standby_beyond_a_primary_that_stepped_back_bounds_no_loss),
        T(a_damaged_mind_keeps_no_deposed_primary_writing),
        T(a_standby_takes_a_generation_with_its_first_write),
        T(a_member_whose_data_is_replaced_is_empty_until_it_has_the_floor),
        T(a_verb_that_is_wanted_no_more_is_killed),
        T(without_look_the_status_is_all_there_is),
        T(a_missing_program_and_a_damaged_mind_are_said),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
