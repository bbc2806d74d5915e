/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary "a" that recovers, is busy or cannot commit: from its agent's looks to a verdict.
 */
#include "replication/core/checks/preflight.h"
#include "replication/core/core_int.h"
#include "tests/unit/replication/core/three_members.h"

#include <string.h>

#define LOOK_MS 500u

static struct repl_runtime mind;
static uint64_t work;

static int setup(void **state)
{
    make_group();
    spec.automatic = true;
    view.wall_ms = 0;
    mind = (struct repl_runtime){.saved = {.epoch = 2, .led = 1}, .lease.settled = true};
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].sync_version = 0;
        reports[m].db = (struct repl_database){.role = REPL_STANDBY,
                                               .upstream = m ? A : REPL_NOBODY,
                                               .system_id = 1,
                                               .position = {1, 900}};
        view.heard_ms[m] = 0;
    }
    return 0;
}

/* Its agent finds this for so long. With signs.work 2, that changes in every look. */
static enum repl_condition looks(unsigned seconds, enum repl_role role, struct repl_signs signs)
{
    bool advances = signs.progress == 2;
    for (unsigned ms = 0; ms < seconds * 1000; ms += LOOK_MS) {
        view.now_ms += LOOK_MS;
        for (int m = 0; m < MEMBERS; m++)
            view.heard_ms[m] = view.now_ms;
        reports[A].db.role = role;
        reports[A].db.signs = signs;
        reports[A].db.signs.progress += advances ? ++work : 0;
        repl__update_clocks(
            &(struct repl__round){
                .runtime = &mind, .view = &view, .own = &own, .me = A, .db = &reports[A].db},
            &reports[A]);
    }
    return repl_condition(&view, NULL);
}

static const struct repl_signs progress = {.progress = 2}, standstill = {.progress = 1};
static const struct repl_signs commits = {.commits = true}, blocked = {.blocked = true};
static const struct repl_signs busy = {.busy = true, .unanswered = true};

static void a_recovery_is_waited_for_while_it_advances_and_up_to_its_key(void **state)
{
    assert_int_equal(looks(200, REPL_STARTING, progress), REPL_RECOVERING);
    assert_int_equal(looks(14, REPL_STARTING, standstill), REPL_RECOVERING);
    assert_int_equal(looks(2, REPL_STARTING, standstill), REPL_NO_CONDITION);
    assert_int_equal(looks(80, REPL_STARTING, progress), REPL_RECOVERING);
    assert_int_equal(looks(5, REPL_STARTING, progress), REPL_NO_CONDITION);
}

static void only_serving_for_a_while_ends_an_outage(void **state)
{
    looks(290, REPL_STARTING, progress);
    looks(1, REPL_PRIMARY, commits);
    assert_int_equal(looks(15, REPL_STARTING, progress), REPL_NO_CONDITION);
    looks(2, REPL_PRIMARY, commits);
    assert_int_equal(looks(15, REPL_STARTING, progress), REPL_RECOVERING);
}

static enum repl_condition logins(unsigned seconds, size_t *sessions, size_t per_s)
{
    while (seconds--) {
        looks(1, REPL_PRIMARY, commits);
        repl_clocks_note_sessions(&mind.clocks, *sessions += per_s, view.now_ms);
    }
    return looks(1, REPL_PRIMARY, commits);
}

static void a_primary_that_has_just_opened_is_not_lost_in_a_flood_of_logins(void **state)
{
    size_t sessions = 200;
    assert_int_equal(logins(3, &sessions, 2), REPL_NO_CONDITION);
    assert_int_equal(logins(10, &sessions, 50), REPL_BUSY);
    assert_false(repl_is_lost(&view, NULL) || repl_condition_lasts(&view));
    assert_int_equal(logins(2, &sessions, 0), REPL_NO_CONDITION);
    assert_int_equal(logins(2, &sessions, 50), REPL_BUSY);
    assert_int_equal(logins(10, &sessions, 50), REPL_NO_CONDITION);
    looks(1, REPL_STARTING, progress);
    sessions = 0;
    assert_int_equal(logins(4, &sessions, 50), REPL_BUSY);
    repl_clocks_note_sessions(&mind.clocks, sessions + 50, view.now_ms);
    assert_int_equal(looks(1, REPL_STOPPED, (struct repl_signs){0}), REPL_NO_CONDITION);
}

static void the_second_start_that_ends_is_a_crash_loop(void **state)
{
    const struct repl_action start = {.kind = REPL_DO_START_PRIMARY};
    looks(1, REPL_STOPPED, standstill);
    repl_member_note_result(&mind, &start, NULL, view.now_ms);
    assert_int_equal(looks(1, REPL_STOPPED, standstill), REPL_RECOVERING);
    repl_member_note_result(&mind, &start, NULL, view.now_ms);
    assert_int_equal(looks(1, REPL_STARTING, progress), REPL_RECOVERING);
    assert_int_equal(looks(1, REPL_STOPPED, standstill), REPL_NO_CONDITION);
    assert_int_equal(looks(1, REPL_STARTING, progress), REPL_NO_CONDITION);
}

static void one_that_recovers_each_time_gets_eight_starts(void **state)
{
    for (int starts = 0; starts <= 8; starts++) {
        assert_int_equal(looks(1, REPL_STOPPED, progress),
                         starts < 8 ? REPL_RECOVERING : REPL_NO_CONDITION);
        repl_member_note_result(&mind, &(struct repl_action){.kind = REPL_DO_START_PRIMARY}, NULL,
                                view.now_ms);
    }
}

static void busy_time_begins_again_when_a_standby_receives_something(void **state)
{
    assert_int_equal(looks(29, REPL_UNKNOWN, busy), REPL_BUSY);
    reports[B].db.position.lsn++;
    assert_int_equal(looks(29, REPL_UNKNOWN, busy), REPL_BUSY);
    assert_int_equal(looks(2, REPL_UNKNOWN, busy), REPL_GIVEN_UP);
    assert_int_equal(looks(1, REPL_STOPPED, commits), REPL_NO_CONDITION);
}

static bool is_lost_after(unsigned silent_ms)
{
    static struct repl_probe_vote vote = {.epoch = 2, .down = true};
    vote.heard_ms = view.now_ms;
    view.votes = &vote;
    view.votes_count = 1;
    view.heard_ms[A] = view.now_ms - silent_ms;
    return repl_is_lost(&view, NULL);
}

static void a_late_report_does_not_end_the_wait(void **state)
{
    looks(1, REPL_PRIMARY, commits);
    assert_true(is_lost_after(4000));
    looks(5, REPL_STARTING, progress);
    assert_false(is_lost_after(4000));
    looks(5, REPL_PRIMARY, commits);
    looks(5, REPL_UNKNOWN, busy);
    assert_false(is_lost_after(4000));
    assert_true(is_lost_after(11000));
}

static bool is_blocked(bool automatic)
{
    static struct repl_plan plan;
    repl_plan(&(struct repl_world){.view = &view, .node = "n1"},
              &(struct repl_request){.machine = &repl_failover, .automatic = automatic}, &plan);
    return plan.blocked;
}

static void one_that_cannot_commit_is_lost_although_its_standbys_stream(void **state)
{
    reports[B].db.streaming = reports[C].db.streaming = true;
    assert_int_equal(looks(14, REPL_PRIMARY, blocked), REPL_STALLED);
    assert_int_equal(looks(1, REPL_PRIMARY, commits), REPL_NO_CONDITION);
    assert_int_equal(looks(14, REPL_PRIMARY, blocked), REPL_STALLED);
    assert_true(is_blocked(true) && !is_blocked(false));
    assert_int_equal(looks(2, REPL_PRIMARY, blocked), REPL_GIVEN_UP);
    assert_false(is_blocked(true));
}

static void no_automatic_failover_goes_to_one_that_could_not_commit(void **state)
{
    looks(16, REPL_PRIMARY, blocked);
    spec.members_count = 2;
    voters.seal = voters.database = (struct repl_quorum){1, 2};
    assert_true(is_blocked(true) && !is_blocked(false));
    struct repl_check check;
    assert_true(repl_needs_approval(&view, &check));
    assert_string_equal(check.name, "standbys");
    spec.go_on_alone = true;
    assert_false(is_blocked(true) || repl_needs_approval(&view, &check));
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_READ_ONLY, "");
    assert_true(is_blocked(true) && !is_blocked(false));
}

static void a_frozen_primary_still_tells_how_far_its_standbys_are(void **state)
{
    uint32_t *round_trip_ms = &reports[A].db.followers[C].round_trip_ms;
    *round_trip_ms = 80;
    looks(1, REPL_PRIMARY, (struct repl_signs){0});
    *round_trip_ms = 0;
    looks(1, REPL_UNKNOWN, (struct repl_signs){0});
    assert_int_equal(*round_trip_ms, 80);
    *round_trip_ms = 0;
    looks(1, REPL_STANDBY, (struct repl_signs){0});
    looks(1, REPL_UNKNOWN, (struct repl_signs){0});
    assert_int_equal(*round_trip_ms, 0);
    *round_trip_ms = 80;
    reports[A].db.followers[B] = (struct repl_follower){.connected = true, .replay_lag_ms = 9000};
    looks(1, REPL_PRIMARY, (struct repl_signs){0});
    looks(1, REPL_UNKNOWN, (struct repl_signs){0});
    assert_int_equal(*round_trip_ms, 0);
    /* A delayed member is always behind, and never a voter. */
    voters.seal.voters = repl_bit(C);
    *round_trip_ms = 80;
    looks(1, REPL_PRIMARY, (struct repl_signs){0});
    *round_trip_ms = 0;
    looks(1, REPL_UNKNOWN, (struct repl_signs){0});
    assert_int_equal(*round_trip_ms, 80);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_recovery_is_waited_for_while_it_advances_and_up_to_its_key),
        TEST(only_serving_for_a_while_ends_an_outage),
        TEST(a_primary_that_has_just_opened_is_not_lost_in_a_flood_of_logins),
        TEST(the_second_start_that_ends_is_a_crash_loop),
        TEST(one_that_recovers_each_time_gets_eight_starts),
        TEST(busy_time_begins_again_when_a_standby_receives_something),
        TEST(a_late_report_does_not_end_the_wait),
        TEST(one_that_cannot_commit_is_lost_although_its_standbys_stream),
        TEST(no_automatic_failover_goes_to_one_that_could_not_commit),
        TEST(a_frozen_primary_still_tells_how_far_its_standbys_are),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
