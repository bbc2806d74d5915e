/* SPDX-License-Identifier: Apache-2.0
 *
 * Shifts and their operations, in a real store and at a time that the test sets; also beside a node
 * of version 0.1.0, which writes only orders.
 */
#include "tests/unit/gtm/operations/orders_fixture.h"

#define KEY      "shift/r2"
#define BEGAN_MS INT64_C(1798177186961)
#define PAUSE_MS 2000

/* What 0.1.0 wrote for `traffic shift`, for `hold` after the second step, and for `resume`. */
static const char old_begun[] =
    "{\"state\":\"shift\",\"owner\":\"root\",\"reason\":\"INC-1\",\"since_ms\":1798177186961,"
    "\"until_ms\":0,\"steps\":\"10,50,100\",\"done\":1,\"pause_ms\":2000,"
    "\"step_ms\":1798177186961,\"held\":false,\"held_why\":\"\",\"unwell\":0}";
static const char old_held[] =
    "{\"state\":\"shift\",\"owner\":\"root\",\"reason\":\"\",\"since_ms\":1798177186961,"
    "\"until_ms\":0,\"steps\":\"10,50,100\",\"done\":2,\"pause_ms\":2000,"
    "\"step_ms\":1798177189796,\"held\":true,\"held_why\":\"held by root\",\"unwell\":0}";
static const char old_resumed[] =
    "{\"state\":\"shift\",\"owner\":\"root\",\"reason\":\"\",\"since_ms\":1798177186961,"
    "\"until_ms\":0,\"steps\":\"10,50,100\",\"done\":2,\"pause_ms\":2000,"
    "\"step_ms\":1798177189796,\"held\":false,\"held_why\":\"\",\"unwell\":0}";
#define OLD_STEP_MS INT64_C(1798177189796)
#define OLD_ID      "20261225-053946-33026c"

static struct gtm_clock_fake fake;
static struct gtm_operation op; /* as expect() found it */

/* The follower's part. */
static void on_order(void *arg, const struct gtm_store_entry *entry)
{
    struct world *w = arg;
    assert_int_equal(gtm_state_order(w->state, KEY, entry->value, entry->value_len), 0);
}

static struct world *start(void **state, bool cluster)
{
    struct world *w = *state;
    gtm_clock_fake_init(&fake);
    fake.wall_ms = BEGAN_MS;
    w->clock = &fake.clock;
    boot(w, cluster);
    if (cluster)
        assert_non_null(gtm_store_watch(w->store, "override/", on_order, w));
    return w;
}

/* Until every commit has its answer. */
static void settle(struct world *w)
{
    gtm_store_file_pause(w->store);
    gtm_store_file_resume(w->store);
    w->done = 0;
}

static void second(struct world *w, int64_t later_ms)
{
    fake.wall_ms += later_ms;
    gtm_operations_second(w->ops);
    settle(w);
}

static void send_alone(struct world *w, const char *key, const char *text)
{
    const struct gtm_store_change change = {text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                            key,
                                            text,
                                            text ? strlen(text) : 0,
                                            GTM_STORE_ANY,
                                            false};
    assert_int_equal(gtm_store_commit(w->store, &change, 1, NULL, NULL), 0);
}

static void old_node_writes(struct world *w, const char *text)
{
    send_alone(w, "override/" KEY, text);
    settle(w);
}

static struct gtm_order_change change_to(const char *text)
{
    struct gtm_order_change change = {.key = KEY, .verb = "traffic shift"};
    assert_int_equal(gtm_order_parse(text, strlen(text), &change.put), 0);
    return change;
}

static void order(struct world *w, const char *text)
{
    struct gtm_order_change change = change_to(text);
    assert_int_equal(give(w, &change), 0);
}

static void undo(struct world *w)
{
    const struct gtm_order_change change = {
        .key = KEY,
        .verb = "traffic undo",
        .clear = true,
        .put = {.kind = GTM_ORDER_SHIFT, .owner = "ann", .reason = "false alarm"}};
    assert_int_equal(give(w, &change), 0);
}

/* Returns its revision. */
static int64_t expect(struct world *w, const char *id, enum gtm_operation_state state,
                      unsigned moves)
{
    char running[GTM_OPERATION_ID_BYTES];
    int64_t revision;
    assert_int_equal(gtm_journal_get(w->store, id, &op, &revision, NULL), 0);
    assert_int_equal(op.state, state);
    assert_int_equal(op.steps_count, 2 * moves + (state != GTM_OPERATION_DONE));
    assert_int_equal(gtm_journal_running(w->store, "region/r2", running) && !strcmp(running, id),
                     !gtm_operation_ended(&op));
    return revision;
}

static struct gtm_store_entry stored(const struct world *w, const char *key)
{
    struct gtm_store_entry entry;
    assert_int_equal(gtm_store_get(w->store, key, &entry), 0);
    return entry;
}

static void expect_with_order(struct world *w, enum gtm_operation_state state, unsigned moves)
{
    settle(w);
    assert_int_equal(expect(w, OLD_ID, state, moves), stored(w, "override/" KEY).revision);
    assert_int_equal(in_force(w, KEY)->shift.done, moves);
}

static void to_the_end(struct world *w)
{
    order(w, old_begun);
    expect_with_order(w, GTM_OPERATION_RUNNING, 1);
    assert_string_equal(stored(w, "override/" KEY).value, old_begun);
    second(w, PAUSE_MS - 1);
    expect_with_order(w, GTM_OPERATION_RUNNING, 1);
    second(w, 1);
    expect_with_order(w, GTM_OPERATION_RUNNING, 2);
    order(w, old_held);
    settle(w);
    second(w, 60000);
    expect_with_order(w, GTM_OPERATION_PARKED, 2);
    assert_string_equal(op.why, "held by root");
    order(w, old_resumed);
    expect_with_order(w, GTM_OPERATION_RUNNING, 2);
    second(w, 0);
    expect_with_order(w, GTM_OPERATION_DONE, 3);
    assert_string_equal(op.reason, "INC-1");
    assert_string_equal(op.steps[3].found, "50 % of the users are moved away");
    undo(w);
    settle(w);
    assert_null(in_force(w, KEY));
    expect(w, OLD_ID, GTM_OPERATION_DONE, 3);
    halt(w);
}

static void order_and_operation_change_together_alone(void **state)
{
    to_the_end(start(state, false));
}

static void order_and_operation_change_together_in_a_cluster(void **state)
{
    to_the_end(start(state, true));
}

static void orders_do_not_wait_for_each_others_operations(void **state)
{
    struct world *w = start(state, false);
    order(w, old_begun);
    order(w, old_held);
    undo(w);
    run_until_done(w, 3);
    assert_int_equal(w->codes[0] | w->codes[1] | w->codes[2], 0);
    assert_int_equal(expect(w, OLD_ID, GTM_OPERATION_ABORTED, 2),
                     stored(w, GTM_AUDIT_HEAD).revision);
    assert_string_equal(op.why, "traffic undo by ann: false alarm");
    halt(w);
}

static void a_disk_that_takes_nothing_stops_no_step(void **state)
{
    struct world *w = start(state, false);
    assert_int_equal(rename(w->dir, w->away), 0);
    order(w, old_begun);
    second(w, PAUSE_MS);
    second(w, 1);
    assert_int_equal(in_force(w, KEY)->shift.done, 2);
    assert_int_equal(rename(w->away, w->dir), 0);
    gtm_state_flush(w->state);
    settle(w);
    second(w, 1);
    expect(w, OLD_ID, GTM_OPERATION_RUNNING, 2);
    halt(w);
}

static void its_time_is_over(void **state)
{
    for (int cluster = 0; cluster < 2; cluster++) {
        struct world *w = start(state, cluster);
        struct gtm_order_change change = change_to(old_begun);
        change.put.until_ms = BEGAN_MS + 1;
        assert_int_equal(give(w, &change), 0);
        expect_with_order(w, GTM_OPERATION_RUNNING, 1);
        second(w, PAUSE_MS);
        while (!cluster && in_force(w, KEY))
            assert_int_equal(gtm_loop_run(w->loop), 0);
        settle(w);
        expect(w, OLD_ID, GTM_OPERATION_ABORTED, 1);
        assert_string_equal(op.why, "it has expired");
        halt(w);
    }
}

static void the_journal_follows_an_old_leader_and_no_step_is_taken_twice(void **state)
{
    struct world *w = start(state, true);
    w->leads = false;
    old_node_writes(w, old_begun);
    second(w, PAUSE_MS);
    int64_t revision = expect(w, OLD_ID, GTM_OPERATION_RUNNING, 1);
    assert_string_equal(op.by, "root");
    assert_int_equal(op.began_ms, BEGAN_MS);
    second(w, 1);
    assert_int_equal(expect(w, OLD_ID, GTM_OPERATION_RUNNING, 1), revision);
    old_node_writes(w, old_resumed); /* its last step, before this node leads */
    w->leads = true;
    fake.wall_ms = OLD_STEP_MS;
    second(w, PAUSE_MS - 1);
    expect(w, OLD_ID, GTM_OPERATION_RUNNING, 2);
    assert_string_equal(stored(w, "override/" KEY).value, old_resumed);
    old_node_writes(w, old_held);
    second(w, 1);
    expect(w, OLD_ID, GTM_OPERATION_PARKED, 2);
    old_node_writes(w, old_resumed);
    second(w, 0);
    expect_with_order(w, GTM_OPERATION_DONE, 3);
    send_alone(w, "operation/" OLD_ID, NULL); /* pruned */
    settle(w);
    second(w, 1);
    assert_int_equal(gtm_journal_get(w->store, OLD_ID, &op, &revision, NULL), GTM_ENOTFOUND);
    halt(w);
}

static void an_order_that_goes_or_comes_back_alone(void **state)
{
    struct world *w = start(state, true);
    old_node_writes(w, old_held);
    second(w, 0);
    old_node_writes(w, NULL);
    second(w, 0);
    expect(w, OLD_ID, GTM_OPERATION_ABORTED, 2);
    old_node_writes(w, old_held); /* as a restore writes it back */
    second(w, 0);
    expect(w, OLD_ID, GTM_OPERATION_PARKED, 2);
    old_node_writes(w, old_begun);
    second(w, 0);
    int64_t revision = expect(w, OLD_ID, GTM_OPERATION_RUNNING, 1);
    old_node_writes(w, NULL);
    send_alone(w, "override/" KEY, old_begun); /* which this node has not seen when it looks */
    second(w, 0);
    assert_int_equal(expect(w, OLD_ID, GTM_OPERATION_RUNNING, 1), revision);
    send_alone(w, "operation/" OLD_ID, "{");
    settle(w);
    second(w, PAUSE_MS);
    expect_with_order(w, GTM_OPERATION_RUNNING, 2);
    halt(w);
}

static void a_new_shift_ends_what_is_left_of_the_last(void **state)
{
    struct world *w = start(state, true);
    struct gtm_order_change next = change_to(old_begun);
    char id[GTM_OPERATION_ID_BYTES];
    order(w, old_begun);
    old_node_writes(w, NULL);
    next.put.since_ms++;
    for (size_t at = 0; at + 3 <= sizeof(next.put.reason); at += 2)
        memcpy(next.put.reason + at, "ä", 3);
    assert_int_equal(give(w, &next), 0);
    settle(w);
    gtm_operations_shift_id(KEY, &next.put, id);
    int64_t revision = expect(w, OLD_ID, GTM_OPERATION_ABORTED, 1);
    assert_int_equal(expect(w, id, GTM_OPERATION_RUNNING, 1), revision);
    assert_int_equal(strlen(op.reason), GTM_OPERATION_TEXT_BYTES - 2);
    halt(w);
}

static void the_longest_shift_with_odd_times_takes_one_step_a_turn(void **state)
{
    struct world *w = start(state, true);
    char id[GTM_OPERATION_ID_BYTES];
    old_node_writes(w, "{\"state\":\"shift\",\"since_ms\":-5,\"done\":0,\"pause_ms\":0,"
                       "\"steps\":\"1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16\"}");
    gtm_operations_shift_id(KEY, in_force(w, KEY), id);
    for (unsigned i = 1; i <= POLICY_SHIFT_STEPS; i++) {
        second(w, 1000);
        expect(w, id, i < POLICY_SHIFT_STEPS ? GTM_OPERATION_RUNNING : GTM_OPERATION_DONE, i);
    }
    halt(w);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    gtm_log_set_sink(test_drop_line, NULL);
    const struct CMUnitTest tests[] = {
        TEST(order_and_operation_change_together_alone),
        TEST(order_and_operation_change_together_in_a_cluster),
        TEST(orders_do_not_wait_for_each_others_operations),
        TEST(a_disk_that_takes_nothing_stops_no_step),
        TEST(its_time_is_over),
        TEST(the_journal_follows_an_old_leader_and_no_step_is_taken_twice),
        TEST(an_order_that_goes_or_comes_back_alone),
        TEST(a_new_shift_ends_what_is_left_of_the_last),
        TEST(the_longest_shift_with_odd_times_takes_one_step_a_turn),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
