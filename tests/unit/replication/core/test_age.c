/* SPDX-License-Identifier: Apache-2.0
 *
 * The age of reports and votes, with clocks that do not agree; and what it means for a loss.
 */
#include "replication/core/checks/age.h"
#include "replication/core/core_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NOW_MS   100000u
#define THEIR_MS 7000000u /* the agent's clock at NOW_MS */

static struct repl_spec spec;
static struct repl_own own;
static struct repl_report primary, standby;
static struct repl_probe_vote votes[2];
static const struct repl_sync no_voters;
static struct repl_view view;

/* The primary was last heard 4 s ago, and two of three regions have had no answer for 3.5 s. */
static int silent_primary(void **state)
{
    (void)state;
    spec = (struct repl_spec){.vantages = 3, .members_count = 2};
    own = (struct repl_own){.epoch = 1, .state = REPL_ACTIVE};
    primary = (struct repl_report){.epoch = 1, .sound = true, .db.role = REPL_PRIMARY};
    primary.db.followers[1].connected = true;
    standby =
        (struct repl_report){.epoch = 1, .run = 9, .sent_ms = THEIR_MS, .db.role = REPL_STANDBY};
    votes[0] = votes[1] =
        (struct repl_probe_vote){.epoch = 1, .down = true, .silent_ms = 3500, .heard_ms = NOW_MS};
    view = (struct repl_view){.spec = &spec,
                              .own = &own,
                              .sync = &no_voters,
                              .reports = {&primary, &standby},
                              .heard_ms = {NOW_MS - 4000, NOW_MS},
                              .votes = votes,
                              .votes_count = 2,
                              .linked_ms = 1,
                              .now_ms = NOW_MS};
    return 0;
}

static uint32_t note(struct repl_transit *transit, uint64_t sent_ms, uint64_t heard_ms)
{
    standby.sent_ms = THEIR_MS + sent_ms;
    return repl_transit_note(transit, &standby, NOW_MS + heard_ms);
}

static void a_report_that_was_held_up_is_late(void **state)
{
    struct repl_transit transit = {0};
    (void)state;
    assert_int_equal(note(&transit, 0, 40), 0);
    assert_int_equal(note(&transit, 1000, 1045), 0);
    assert_in_range(note(&transit, 2000, 4540), 2300, 2500);
    assert_in_range(note(&transit, 2000, 4540), 2300, 2500);
    assert_int_equal(note(&transit, 4600, 4640), 0);
    standby.run++; /* another boot, another clock */
    assert_int_equal(note(&transit, 4700, 60000), 0);
}

static void a_clock_that_stood_still_is_learnt_again(void **state)
{
    struct repl_transit transit = {0};
    (void)state;
    assert_int_equal(note(&transit, 0, 0), 0);
    uint32_t late_ms = 0;
    for (uint64_t s = 1; s <= 8; s++)
        late_ms = note(&transit, 1000 * s, 60000 + 1000 * s);
    assert_in_range(late_ms, 0, REPL_REPORT_MS);
}

static void a_vote_ages_from_its_observation(void **state)
{
    (void)state;
    assert_true(repl_is_lost(&view, NULL));
    repl_probe_vote_stamp(&view, &votes[0]);
    assert_int_equal(repl_probe_vote_age_ms(&view, &votes[0]), 0);
    standby.sent_ms += 3200; /* it has arrived together with a report that is so much younger */
    assert_int_equal(repl_probe_vote_age_ms(&view, &votes[0]), 3200);
    assert_false(repl_is_lost(&view, NULL));
    assert_false(repl_is_seen_healthy(&view));
}

static void a_node_that_probes_goes_by_what_it_sees(void **state)
{
    (void)state;
    view.probe = (struct repl_probe){.runs = true};
    assert_false(repl_is_lost(&view, NULL));
    votes[0].silent_ms = votes[1].silent_ms = 6000; /* it is on the primary's side */
    assert_true(repl_is_lost(&view, NULL));
    view.probe.back_ms = NOW_MS;
    assert_false(repl_is_lost(&view, NULL));
    votes[0].silent_ms = votes[1].silent_ms = 0; /* unknown */
    view.probe = (struct repl_probe){.runs = true, .silent_ms = 2999};
    assert_false(repl_is_lost(&view, NULL));
    view.probe.silent_ms = 3000;
    assert_true(repl_is_lost(&view, NULL));
}

static void only_standbys_that_confirm_give_the_primary_a_veto(void **state)
{
    (void)state;
    view.heard_ms[0] = NOW_MS;
    assert_true(!repl_is_lost(&view, NULL) && repl_is_seen_healthy(&view));
    view.late_ms[0] = 3000;
    assert_true(repl_is_lost(&view, NULL));
    view.late_ms[0] = 0;
    primary.db.followers[1].flush_lag_ms = 3000;
    assert_true(repl_is_lost(&view, NULL));
    votes[0].heard_ms = votes[1].heard_ms = 1; /* its own report does not undo a partition */
    own.asks = true;
    assert_true(!repl_is_lost(&view, NULL) && repl_is_still_lost(&view, NULL));
    votes[0].down = false;
    assert_false(repl_is_still_lost(&view, NULL));
}

static void an_agent_that_says_down_needs_no_silence(void **state)
{
    (void)state;
    spec.after_ms = 60000;
    view.votes_count = 0;
    view.heard_ms[0] = NOW_MS;
    primary.db.role = REPL_STOPPED;
    primary.down_ms = 1000;
    assert_true(repl_is_lost(&view, NULL));
    view.late_ms[0] = 500;
    view.probe = (struct repl_probe){.runs = true, .back_ms = NOW_MS - 100};
    assert_false(repl_is_lost(&view, NULL));
}

static void a_stream_from_a_standby_is_no_sign_of_a_primary(void **state)
{
    (void)state;
    view.votes_count = 0;
    view.heard_ms[0] = NOW_MS;
    standby.db.streaming = true;
    primary.down_ms = 5000;
    primary.db.role = REPL_STOPPED; /* a server that sends contradicts this */
    assert_false(repl_is_lost(&view, NULL));
    primary.db.role = REPL_STANDBY;
    assert_true(repl_is_lost(&view, NULL));
}

static void only_a_report_that_is_newer_than_the_loss_ends_it(void **state)
{
    (void)state;
    own.lost_ms = 50000;
    view.heard_ms[0] = NOW_MS;
    primary.at_ms = own.lost_ms - 10;
    assert_true(!repl_is_seen_healthy(&view) && repl_is_still_lost(&view, NULL));
    primary.at_ms = own.lost_ms + 4000;
    assert_true(repl_is_seen_healthy(&view));
    primary.at_ms = 1; /* its clock is behind, and the regions reach it again */
    view.votes_count = 0;
    assert_true(repl_is_seen_healthy(&view));
}

static void an_agent_that_is_too_old_keeps_its_veto_while_it_reports(void **state)
{
    (void)state;
    view.heard_ms[0] = view.heard_ms[1] = 0;
    assert_true(repl_is_lost(&view, NULL));
    view.too_old_ms[0] = NOW_MS;
    assert_false(repl_is_lost(&view, NULL));
    view.too_old_ms[0] = NOW_MS - 4000;
    standby.db.streaming = true;
    view.too_old_ms[1] = NOW_MS;
    assert_false(repl_is_lost(&view, NULL));
    view.too_old_ms[1] = NOW_MS - 10000;
    assert_true(repl_is_lost(&view, NULL));
    view.too_old_ms[0] = NOW_MS;
    view.votes_count = 0;
    assert_true(repl_is_seen_healthy(&view));
    view.votes_count = 2;
    primary.db.role = REPL_STOPPED;
    assert_true(repl_is_lost(&view, NULL));
    primary.recovering_ms = 5000;
    assert_false(repl_is_lost(&view, NULL));
}

static void the_lease_of_an_agent_that_is_too_old_is_waited_out(void **state)
{
    struct repl_change change = {.own = own};
    struct repl__turn turn = {.view = &view, .change = &change};
    const struct gtm_operation op = {0};
    struct gtm_step_check check = {0};
    (void)state;
    own.state = change.own.state = REPL_SEALING;
    primary.guarded = REPL_FENCE;
    view.heard_ms[0] = 0;
    assert_int_equal(repl__check_fence(&turn, &op, &check), GTM_STEP_DONE);
    view.too_old_ms[0] = NOW_MS;
    assert_int_equal(repl__check_fence(&turn, &op, &check), GTM_STEP_WAIT);
    check.waited_ms = REPL_WAIT_OUT_MS;
    assert_int_equal(repl__check_fence(&turn, &op, &check), GTM_STEP_DONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_report_that_was_held_up_is_late, silent_primary),
        cmocka_unit_test_setup(a_clock_that_stood_still_is_learnt_again, silent_primary),
        cmocka_unit_test_setup(a_vote_ages_from_its_observation, silent_primary),
        cmocka_unit_test_setup(a_node_that_probes_goes_by_what_it_sees, silent_primary),
        cmocka_unit_test_setup(only_standbys_that_confirm_give_the_primary_a_veto, silent_primary),
        cmocka_unit_test_setup(an_agent_that_says_down_needs_no_silence, silent_primary),
        cmocka_unit_test_setup(a_stream_from_a_standby_is_no_sign_of_a_primary, silent_primary),
        cmocka_unit_test_setup(only_a_report_that_is_newer_than_the_loss_ends_it, silent_primary),
        cmocka_unit_test_setup(an_agent_that_is_too_old_keeps_its_veto_while_it_reports,
                               silent_primary),
        cmocka_unit_test_setup(the_lease_of_an_agent_that_is_too_old_is_waited_out, silent_primary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
