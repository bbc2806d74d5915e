/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of flaws at its bounds, and which flaws and missing proofs hold a failover back.
 */
#include "replication/core/checks/preflight.h"

#include "gtm/base/mem.h"
#include "replication/core/documents/documents.h"
#include "replication/core/member/lease.h"
#include "replication/core/member/log_voter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { PRIMARY, VOTER, SPARE, MEMBERS };
static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync voters;
static struct repl_report reports[MEMBERS];
static struct repl_view view;
static char said[1024];

static int set_up(void **state)
{
    spec = (struct repl_spec){.name = "g",
                              .acks = 1,
                              .go_on_alone = true,
                              .automatic = true,
                              .vantages = 3,
                              .members_count = MEMBERS};
    own = (struct repl_own){.epoch = 1, .state = REPL_ACTIVE, .member = PRIMARY};
    voters = (struct repl_sync){.seal = {1, repl_bit(VOTER)}};
    view = (struct repl_view){
        .spec = &spec, .own = &own, .sync = &voters, .now_ms = 1, .linked_ms = 1};
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m] = (struct repl_member){
            .name = {"abc"[m]}, .region = {"xyz"[m]}, .async = m == SPARE, .successors = 7};
        reports[m] =
            (struct repl_report){.sound = true,
                                 .db = {.role = m ? REPL_STANDBY : REPL_PRIMARY, .braked = !m},
                                 .flaws = {.checked = true, .version = 15, .parity.known = true}};
        view.reports[m] = &reports[m];
        view.heard_ms[m] = 1;
    }
    return 0;
}

static void note(void *arg, const struct repl_check *check)
{
    size_t len = strlen(said);
    if (check->verdict != REPL_CHECK_OK)
        snprintf(said + len, sizeof(said) - len, "%s %s;", repl_verdict_names[check->verdict],
                 check->name);
}

static const char *preflight(void)
{
    said[0] = '\0';
    repl_preflight(&view, note, NULL);
    return said;
}

static enum repl_gate_result gate(bool automatic)
{
    bool is_void;
    return repl_preflight_gate(
        &view, &(struct repl_request){.machine = &repl_failover, .automatic = automatic}, &is_void,
        said);
}

static void test_no_kind_is_left_out_however_long_the_details(void **state)
{
    struct repl_report parsed;
    char found[REPL_DEFECT_BYTES];
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++)
        for (int i = 0; i < 40; i++)
            repl_defect_add(&reports[0].flaws, kind, "\xC3\xA4\n\xC3\xB6");
    char *text = repl_report_print(&spec, &reports[0]);
    assert_int_equal(repl_report_parse(&spec, text, strlen(text), &parsed, NULL), GTM_OK);
    gtm_free(text);
    for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++) {
        assert_true(repl_defect_has(&parsed.flaws, kind));
        assert_string_equal(repl_defect_text(&parsed.flaws, kind, found),
                            repl_defect_text(&reports[0].flaws, kind, said));
    }
    assert_non_null(strstr(repl_defect_text(&parsed.flaws, REPL_DEFECT_COMMIT, found), "..."));
}

static void test_only_what_voids_a_proof_blocks_and_only_gtm(void **state)
{
    assert_string_equal(preflight(), "");
    repl_defect_add(&reports[PRIMARY].flaws, REPL_DEFECT_FSYNC, "");
    repl_defect_add(&reports[SPARE].flaws, REPL_DEFECT_FSYNC, "");
    repl_defect_add(&reports[VOTER].flaws, REPL_DEFECT_COMMIT, "off");
    assert_int_equal(gate(true), REPL_GATE_OK);
    repl_defect_add(&reports[VOTER].flaws, REPL_DEFECT_FSYNC, "");
    snprintf(reports[VOTER].flaws.accepted, sizeof(reports[VOTER].flaws.accepted), "fsyncs");
    assert_int_equal(gate(true), REPL_GATE_BLOCKED);
    assert_int_equal(gate(false), REPL_GATE_WARNED);
    snprintf(reports[VOTER].flaws.accepted, sizeof(reports[VOTER].flaws.accepted), " x, fsync");
    assert_int_equal(gate(true), REPL_GATE_OK);
    repl_defect_add(&reports[PRIMARY].flaws, REPL_DEFECT_LOGICAL_SLOTS, "feed");
    assert_int_equal(gate(true), REPL_GATE_WARNED);
    assert_non_null(strstr(said, "feed"));
    repl_defect_add(&reports[PRIMARY].flaws, REPL_DEFECT_COMMIT, "off");
    view.heard_ms[PRIMARY] = 0;
    assert_int_equal(gate(true), REPL_GATE_BLOCKED);
    spec.acks = 0;
    assert_int_equal(gate(true), REPL_GATE_WARNED);
}

static void test_an_asynchronous_group_needs_a_guard_and_an_rpo_in_reach(void **state)
{
    struct repl_check check;
    spec.acks = voters.seal.acks = 0;
    spec.strict = true;
    assert_string_equal(preflight(), "blocks on_store_loss;blocks rpo;");
    spec.on_store_loss = REPL_FENCE;
    spec.rpo_ms = REPL_WAIT_OUT_MS + 2000;
    assert_string_equal(preflight(), "blocks guard;");
    assert_true(repl_needs_approval(&view, &check));
    reports[PRIMARY].guarded = REPL_FENCE;
    assert_false(repl_needs_approval(&view, &check));
    reports[PRIMARY].db.followers[VOTER].flush_lag_ms = 2001;
    assert_string_equal(preflight(), "blocks rpo;");
}

static void test_members_are_compared_and_missed(void **state)
{
    reports[PRIMARY].db.braked = false;
    reports[SPARE].flaws.version = 16;
    reports[SPARE].db.delayed = true;
    spec.members[VOTER].region[0] = 'x';
    assert_string_equal(preflight(), "warning spread;warning brake;warning version;note delayed;");
    view.reports[VOTER] = NULL;
    assert_non_null(strstr(preflight(), "warning agents;blocks voters;blocks successor;"));
    own = repl_own_none;
    assert_string_equal(preflight(), "blocks founded;warning agents;warning version;note delayed;");
}

static void test_a_standby_behind_the_log_voters_wal_is_no_successor(void **state)
{
    spec.members[VOTER].log = true;
    spec.members[SPARE].async = false;
    reports[SPARE].db.position.timeline = 1;
    reports[VOTER].db.log.from_lsn = reports[SPARE].db.position.lsn = 1000;
    assert_null(strstr(preflight(), "successor"));
    reports[SPARE].db.position.lsn--;
    assert_non_null(strstr(preflight(), "blocks successor;"));
    assert_non_null(strstr(said, "warning log_gap;"));
    voters.seal.voters |= repl_bit(SPARE);
    reports[SPARE].db.streaming = false;
    assert_non_null(strstr(preflight(), "blocks successor;"));
    reports[SPARE].db.streaming = true;
    assert_null(strstr(preflight(), "successor"));
}

static void test_a_log_voter_keeps_nothing_for_an_async_standby(void **state)
{
    spec.members[VOTER].log = true;
    own.timeline = own.history_timeline = 1;
    reports[PRIMARY].reached = (struct repl_position){1, 2000};
    reports[SPARE].reached = (struct repl_position){1, 1000};
    assert_int_equal(repl_log_needed_lsn(&view), 2000);
    spec.members[SPARE].async = false;
    assert_int_equal(repl_log_needed_lsn(&view), 1000);
    reports[SPARE].db.position = (struct repl_position){1, 500}; /* rebuilt from a backup */
    assert_int_equal(repl_log_needed_lsn(&view), 500);
}

static void test_a_temporary_slot_for_a_delay_is_a_warning_without_an_archive(void **state)
{
    repl_defect_add(&reports[PRIMARY].flaws, REPL_DEFECT_DELAY_SLOT, "c");
    assert_non_null(strstr(preflight(), "warning delay_slot;"));
    reports[PRIMARY].flaws.archives = true; /* of no use without a restore_command */
    assert_non_null(strstr(preflight(), "warning delay_slot;"));
    reports[PRIMARY].flaws.fetches = true;
    assert_null(strstr(preflight(), "delay_slot"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_no_kind_is_left_out_however_long_the_details, set_up),
        cmocka_unit_test_setup(test_only_what_voids_a_proof_blocks_and_only_gtm, set_up),
        cmocka_unit_test_setup(test_an_asynchronous_group_needs_a_guard_and_an_rpo_in_reach,
                               set_up),
        cmocka_unit_test_setup(test_members_are_compared_and_missed, set_up),
        cmocka_unit_test_setup(test_a_standby_behind_the_log_voters_wal_is_no_successor, set_up),
        cmocka_unit_test_setup(test_a_log_voter_keeps_nothing_for_an_async_standby, set_up),
        cmocka_unit_test_setup(test_a_temporary_slot_for_a_delay_is_a_warning_without_an_archive,
                               set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
