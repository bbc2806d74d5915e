/* SPDX-License-Identifier: Apache-2.0
 *
 * A slow primary "a": from the agents' samples to the move.
 */
#include "replication/core/checks/slow.h"
#include "tests/unit/replication/core/three_members.h"

#include <string.h>

static const struct repl_timing fast = {2, 2, 2}, slow = {500, 500, 500};
static struct repl_world world;
static struct repl_change change;

static int setup(void **state)
{
    make_group();
    spec.automatic = true;
    spec.slow_commit_ms = 250;
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].region[0] = spec.members[m].name[0];
        reports[m].latency = (struct repl_latency){.flush = m ? fast : slow, .store = fast};
    }
    world = (struct repl_world){.view = &view, .node = "n"};
    return 0;
}

enum { FURTHEST = MEMBERS };

static int moves_to(void)
{
    if (!repl_decide(&world, &change) || !change.begins)
        return REPL_NOBODY;
    return change.own.next < 0 ? FURTHEST : change.own.next;
}

/* Also begins afresh. */
static void stays_because(const char *reason)
{
    struct repl_request request;
    char why[REPL_TEXT_BYTES];
    assert_false(repl_slow_move(&world, &request, why));
    if (!strstr(why, reason))
        fail_msg("%s", why);
    assert_int_equal(moves_to(), REPL_NOBODY);
    setup(NULL);
}

static uint32_t median_after(struct repl_window *window, int flushes, uint64_t ms)
{
    while (flushes--)
        repl_window_add(window, ms, view.now_ms += ms < 1000 ? 1000 : ms);
    return repl_window_timing(window).median_ms;
}

static void slowness_must_last_and_one_stall_is_none(void **state)
{
    struct repl_window window = {0};
    assert_int_equal(median_after(&window, 9, 500), 0);
    assert_int_equal(median_after(&window, 1, 500), 500);
    assert_int_equal(median_after(&window, 20, 0), 1);
    assert_int_equal(median_after(&window, 1, 60000), 1);
    assert_int_equal(median_after(&window, 2, 9000), 9000);
}

static void three_seconds_of_very_slow_flushes_are_enough(void **state)
{
    struct repl_window window = {0};
    median_after(&window, 20, 900);
    assert_int_equal(repl_window_severe_ms(&window, 10, 5000), 0);
    median_after(&window, 1, 60000);
    assert_int_equal(repl_window_severe_ms(&window, 250, 999), 0);
    median_after(&window, 1, 2);
    assert_int_equal(repl_window_severe_ms(&window, 250, 60000), 0);
    median_after(&window, 1, 1400);
    assert_int_equal(repl_window_severe_ms(&window, 250, 1599), 0);
    assert_int_equal(repl_window_severe_ms(&window, 250, 1600), 1400);
    median_after(&window, 1, 1000);
    assert_int_equal(repl_window_severe_ms(&window, 250, 599), 0);
    assert_int_equal(repl_window_severe_ms(&window, 250, 600), 1000);
    median_after(&window, 1, 2);
    median_after(&window, 2, 1499);
    assert_int_equal(repl_window_severe_ms(&window, 250, 249), 0);
    assert_int_equal(repl_window_severe_ms(&window, 250, 250), 1499);
    median_after(&window, 2, 1500);
    assert_int_equal(repl_window_severe_ms(&window, 250, 0), 1500);
    assert_int_equal(repl_window_severe_ms(&window, 400, 0), 0);
}

static bool loaded_after(struct repl_throughput *rate, int seconds, uint64_t per_s, bool is_slow)
{
    bool loaded = false;
    while (seconds--)
        loaded = repl_throughput_note(rate, rate->bytes + per_s, is_slow, 100, view.now_ms += 1000);
    return loaded;
}

static void a_saturated_disk_keeps_its_throughput(void **state)
{
    struct repl_throughput rate = {0};
    assert_false(loaded_after(&rate, 20, 50, true));
    loaded_after(&rate, 1000, 2000, false);
    assert_false(loaded_after(&rate, 15, 300, true));
    assert_true(loaded_after(&rate, 3000, 2000, true));
}

static void the_move_accepts_no_loss(void **state)
{
    assert_int_equal(moves_to(), FURTHEST);
    assert_true(change.own.lossless && change.op.automatic && !change.own.revocable);
    spec.rpo_ms = 1000000;
    reports[A].guarded = REPL_FENCE;
    reports[A].known_timeline = 1;
    reports[A].db.followers[B].held_ms = 1;
    assert_true(repl__within_rpo(&view, &own, repl_bit(B)));
    assert_false(repl__within_rpo(&view, &change.own, repl_bit(B)));
    spec.acks = 0;
    voters = (struct repl_sync){.version = 1};
    stays_because("every write");
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_KILLED_COMMITS, "");
    assert_int_equal(moves_to(), FURTHEST);
    repl_defect_add(&reports[A].flaws, REPL_DEFECT_UNLOGGED, "cache");
    stays_because("could lose");
}

static void the_move_must_pay(void **state)
{
    reports[B].latency.flush.last_ms = 60;
    assert_int_equal(moves_to(), C);
    reports[C].latency.flush = (struct repl_timing){0}; /* not measured */
    stays_because("no standby");
    reports[C].latency.flush = slow; /* the commits of b would wait for a or c */
    stays_because("no standby");
    reports[A].latency.loaded = true;
    stays_because("own load");
    reports[A].latency.commit.last_ms = REPL_IDLE_COMMIT_MS;
    stays_because("no client");
    reports[A].latency.flush.last_ms = 2;
    stays_because("recovered");
    reports[A].latency = (struct repl_latency){.flush = fast, .commit = slow};
    stays_because("neither its disk");
}

static void without_the_key_only_a_failing_disk_is_left(void **state)
{
    static const struct repl_timing failing = {1500, 1500, 1500};
    spec.slow_commit_ms = 0;
    reports[A].latency.flush = failing;
    assert_int_not_equal(moves_to(), REPL_NOBODY);
    spec.automatic = false;
    stays_because("slow_commit");
    spec.slow_commit_ms = 0;
    reports[A].latency.flush = failing;
    reports[B].latency.flush.last_ms = reports[C].latency.flush.high_ms = 200; /* a busy machine */
    stays_because("no standby");
    spec.slow_commit_ms = 5000;
    reports[A].latency.flush = failing;
    assert_int_equal(moves_to(), REPL_NOBODY);
}

static void the_move_must_be_allowed(void **state)
{
    spec.slow_commit_ms = 0;
    stays_because("slow_commit");
    spec.automatic = false;
    stays_because("an operator decides");
    world.paused = true;
    stays_because("paused");
    world.forbidden = "rule freeze";
    stays_because("freeze");
    own.cool_since_ms = 1;
    spec.cooldown_ms = NOW_MS;
    stays_because("cooldown");
    own.slow_move_ms = 1;
    stays_because("given up");
}

static void a_slow_standby_is_neither_blamed_on_the_primary_nor_chosen(void **state)
{
    reports[A].latency.flush = fast;
    reports[B].latency.flush = reports[B].latency.link = slow;
    assert_int_equal(repl_slowness(&view, NULL), REPL_NOT_SLOW);
    assert_int_equal(repl__candidates(&view, A), repl_bit(C));
    reports[C].db.wal_gone = true;
    assert_true(repl__candidates(&view, A) & repl_bit(B));
    reports[C].db.wal_gone = false;
    view.heard_ms[C] = 0;
    assert_true(repl__candidates(&view, A) & repl_bit(B));
}

static void a_standby_that_needs_a_repair_displaces_no_other(void **state)
{
    const struct repl_request request = {.machine = &repl_failover};
    struct repl_plan plan;
    own.timeline = own.history_timeline = 2;
    for (int m = 0; m < MEMBERS; m++)
        reports[m].db.position.timeline = 2;
    reports[B].latency.flush = slow;
    repl_defect_add(&reports[B].flaws, REPL_DEFECT_READ_ONLY, "");
    assert_int_equal(repl__candidates(&view, A), repl_bit(C));
    reports[C].db.position.timeline = 1;
    repl_plan(&world, &request, &plan);
    assert_int_equal(plan.to, B);
    assert_int_equal(moves_to(), REPL_NOBODY);
}

static void the_standbys_judge_the_link(void **state)
{
    view.heard_ms[A] = 1;
    spec.slow_commit_ms = 50;
    reports[B].latency.link = reports[C].latency.link = (struct repl_timing){200, 200, 200};
    assert_int_equal(repl_slowness(&view, NULL), REPL_NOT_SLOW);
    reports[B].latency.link = reports[C].latency.link = slow;
    assert_int_equal(moves_to(), FURTHEST);
    reports[C].commit_ms = 1000;
    stays_because("no standby");
}

static void a_switchover_spares_a_target_that_commits(void **state)
{
    struct repl__turn turn = {.world = &world, .view = &view, .change = &change};
    struct gtm_step_check look = {.waited_ms = 4000};
    own.state = REPL_HANDING;
    own.next = B;
    own.direct.timeline = 2;
    change.own = own;
    view.heard_ms[A] -= look.waited_ms;
    reports[B].db.role = REPL_PRIMARY;
    assert_int_equal(repl__check_handover(&turn, &change.op, &look), GTM_STEP_WAIT);
    reports[B].db.followers[A].flush_lag_ms = 3000;
    assert_int_equal(repl__check_handover(&turn, &change.op, &look), GTM_STEP_DONE);
    view.heard_ms[B] = view.heard_ms[A];
    assert_int_equal(repl__check_handover(&turn, &change.op, &look), GTM_STEP_WAIT);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(slowness_must_last_and_one_stall_is_none),
        TEST(three_seconds_of_very_slow_flushes_are_enough),
        TEST(a_saturated_disk_keeps_its_throughput),
        TEST(the_move_accepts_no_loss),
        TEST(the_move_must_pay),
        TEST(without_the_key_only_a_failing_disk_is_left),
        TEST(the_move_must_be_allowed),
        TEST(a_slow_standby_is_neither_blamed_on_the_primary_nor_chosen),
        TEST(a_standby_that_needs_a_repair_displaces_no_other),
        TEST(the_standbys_judge_the_link),
        TEST(a_switchover_spares_a_target_that_commits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
