/* SPDX-License-Identifier: Apache-2.0
 *
 * Orderly stops: when the primary "a" hands over, when a voter leaves, and when systemd may go on.
 */
#include "replication/core/core_int.h"
#include "replication/core/failover/voters.h"
#include "replication/core/member/stopping.h"
#include "tests/unit/replication/core/three_members.h"

#include <string.h>

static struct repl_world world;
static struct repl_change change;
static struct repl_runtime mind;

static int setup(void **state)
{
    make_group();
    spec.switches_on_shutdown = true;
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].region[0] = spec.members[m].address[0] = spec.members[m].name[0];
        reports[m].db.streaming = m != A;
        reports[m].db.process = 7;
    }
    reports[A].armed = true;
    world = (struct repl_world){.view = &view, .node = "n"};
    mind = (struct repl_runtime){.stopping_ms = NOW_MS - 3000, .idle_ms = NOW_MS - 3000};
    return 0;
}

static int moves_to(void)
{
    return repl_decide(&world, &change) && change.begins ? change.own.next : REPL_NOBODY;
}

static void only_a_stopping_primary_with_the_key_hands_over(void **state)
{
    assert_int_equal(moves_to(), REPL_NOBODY);
    reports[A].stopping = true;
    assert_int_equal(moves_to(), B);
    assert_false(repl_may_stop(&mind, &view, A));
    world.paused = true;
    assert_int_equal(moves_to(), REPL_NOBODY);
    world.paused = spec.switches_on_shutdown = false;
    assert_int_equal(moves_to(), REPL_NOBODY);
    assert_true(repl_may_stop(&mind, &view, A));
    spec.switches_by_default = true;
    assert_int_equal(moves_to(), B);
}

static void no_handover_goes_to_a_host_that_is_drained_or_stops_too(void **state)
{
    reports[A].stopping = true;
    world.drained = "x,b";
    assert_int_equal(moves_to(), C);
    reports[C].stopping = true;
    assert_int_equal(moves_to(), REPL_NOBODY);
    reports[B].stopping = true;
    for (int m = 0; m < MEMBERS; m++)
        assert_true(repl_may_stop(&mind, &view, m));
}

static void no_wait_is_endless(void **state)
{
    assert_false(repl_may_stop(&mind, &view, B));
    view.now_ms += 6000;
    assert_true(repl_may_stop(&mind, &view, A));
    own.operation[0] = 'x';
    assert_false(repl_may_stop(&mind, &view, A));
    view.now_ms += 120000;
    assert_true(repl_may_stop(&mind, &view, A));
    setup(NULL);
    view.linked_ms = 0;
    assert_true(repl_may_stop(&mind, &view, A));
}

static void a_voter_leaves_only_when_another_acknowledges(void **state)
{
    struct repl_sync next;
    reports[B].stopping = true;
    assert_true(repl_voters_next(&view, &next));
    assert_int_equal(next.database.voters, repl_bit(C));
    reports[A].db.followers[C].connected = false;
    assert_false(repl_voters_next(&view, &next));
    reports[A].db.followers[C].connected = reports[A].stopping = true;
    assert_false(repl_voters_next(&view, &next));
}

static void readers_avoid_a_standby_that_stops_or_does_not_listen(void **state)
{
    struct repl_names names;
    repl_names(&view, &names);
    assert_true(names.lag_ms[B] != REPL_NO_READER && names.lag_ms[C] != REPL_NO_READER);
    reports[B].stopping = reports[C].db.unreachable = true;
    repl_names(&view, &names);
    assert_true(names.lag_ms[B] == REPL_NO_READER && names.lag_ms[C] == REPL_NO_READER);
}

static void a_restart_never_takes_the_last_voter(void **state)
{
    struct gtm_error err = {0};
    assert_int_equal(repl_request_restart(&view, B, &change, &err), GTM_OK);
    assert_int_equal(change.own.restart.process, 7);
    reports[C].stopping = true;
    assert_int_equal(repl_request_restart(&view, B, &change, &err), GTM_ESTATE);
    reports[C].stopping = reports[C].db.streaming = false;
    assert_int_equal(repl_request_restart(&view, B, &change, &err), GTM_ESTATE);
    assert_non_null(strstr(err.text, "too few"));
}

static bool stays_down(uint32_t process)
{
    char trouble[REPL_TEXT_BYTES];
    const struct repl_database db = {.role = REPL_STOPPED, .process = process};
    return repl__may_stay_down(&(struct repl__round){
        .runtime = &mind, .view = &view, .own = &own, .me = B, .db = &db, .error = trouble});
}

static void a_former_mysql_primary_follows_once_its_unit_runs_again(void **state)
{
    mind.unit_stops = true;
    assert_true(stays_down(7)); /* a postmaster that has not ended yet */
    spec.driver = REPL_MARIADB;
    assert_true(stays_down(0));
    assert_false(stays_down(7));
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_stopping_primary_with_the_key_hands_over),
        TEST(no_handover_goes_to_a_host_that_is_drained_or_stops_too),
        TEST(no_wait_is_endless),
        TEST(a_voter_leaves_only_when_another_acknowledges),
        TEST(readers_avoid_a_standby_that_stops_or_does_not_listen),
        TEST(a_restart_never_takes_the_last_voter),
        TEST(a_former_mysql_primary_follows_once_its_unit_runs_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
