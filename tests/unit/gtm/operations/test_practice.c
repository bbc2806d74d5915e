/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill's order, in a real store and at a time that the test sets: what ends it, and that nothing
 * brings it back.
 */
#include "tests/support/deadline.h"
#include "tests/support/parse.h"
#include "tests/support/stored.h"
#include "tests/unit/gtm/operations/orders_fixture.h"

#define ID      "20261225-053946-33026c"
#define HOLD_MS 20000

static const char three[] = "regions:\n"
                            "  - {name: r1, location: [1, 1]}\n"
                            "  - {name: r2, location: [2, 2]}\n"
                            "  - {name: r3, location: [3, 3]}\n"
                            "monitors:\n"
                            "  - {name: m, kind: tcp, port: 80, interval: 1s}\n"
                            "pools:\n"
                            "  - name: a\n"
                            "    monitors: [m]\n"
                            "    failback: {ramp: 100s}\n"
                            "    endpoints:\n"
                            "      - {name: a1, region: r1, addresses: [192.0.2.1]}\n"
                            "      - {name: a2, region: r2, addresses: [192.0.2.2]}\n"
                            "      - {name: a3, region: r3, addresses: [192.0.2.3]}\n"
                            "      - {name: a4, region: r3, addresses: [192.0.2.4]}\n";
static const struct gtm_practice drain = {
    .operation = ID, .drill = "weekly", .region = "r2", .percent = 100, .hold_ms = HOLD_MS};
#define RAMP_BEGINS 47 /* of 1000: the first of 21 parts */

static struct gtm_clock_fake fake;

static void settle(struct world *w)
{
    gtm_store_file_pause(w->store);
    gtm_store_file_resume(w->store);
    w->done = 0;
}

static void turn(struct world *w)
{
    test_run_ms(w->loop, 5);
}

#define UNTIL(w, condition)                              \
    for (unsigned i_ = 0; !(condition); i_++, turn(w)) { \
        assert_in_time(i_ < 20000);                      \
    }

static void see(struct world *w, const char *key, enum gtm_health health)
{
    struct health_report r = {.health = health,
                              .since_wall_ms = fake.wall_ms,
                              .last = HEALTH_RESULT_REFUSED,
                              .evidence = "refused"};
    uint64_t before = gtm_state_changes(w->state);
    snprintf(r.key, sizeof(r.key), "%s", key);
    gtm_state_on_change(w->state, &r, GTM_HEALTH_UNKNOWN);
    UNTIL(w, gtm_state_changes(w->state) > before);
}

static struct world *start(void **state)
{
    struct world *w = *state;
    gtm_intent_unref(w->intent);
    w->intent = cluster_parse(three);
    gtm_clock_fake_init(&fake);
    fake.wall_ms = INT64_C(1798177186961);
    w->clock = &fake.clock;
    boot(w, false);
    static const char *const keys[] = {"a/a1/m/4", "a/a2/m/4", "a/a3/m/4", "a/a4/m/4"};
    for (size_t i = 0; i < 4; i++)
        see(w, keys[i], GTM_HEALTH_UP);
    return w;
}

static void pass(int64_t ms)
{
    fake.wall_ms += ms;
    fake.mono_ns += (uint64_t)ms * 1000000;
}

static int send_put(struct world *w, const struct gtm_practice *practice)
{
    struct gtm_order_plan plan;
    assert_int_equal(gtm_practice_plan(w->ops, practice, &plan, NULL), 0);
    int rc = gtm_practice_put(w->ops, practice, &plan, NULL, 0, on_done, w);
    gtm_order_plan_fini(&plan);
    return rc;
}

static unsigned share(const struct world *w)
{
    return gtm_states_share(gtm_state_facts(w->state)->states, 0, 1, GTM_FAMILY_V4);
}

static struct gtm_practice_now now(const struct world *w)
{
    struct gtm_practice_now ret;
    gtm_practice_now(w->ops, ID, &ret);
    return ret;
}

static struct world *drained(void **state)
{
    struct world *w = start(state);
    assert_int_equal(send_put(w, &drain), 0);
    settle(w);
    assert_int_equal(now(w).state, GTM_PRACTICE_IN_FORCE);
    assert_int_equal(share(w), 0);
    pass(1000);
    return w;
}

static void expect_end(const struct world *w, enum gtm_practice_state state, const char *why)
{
    const struct gtm_practice_now is = now(w);
    assert_int_equal(is.state, state);
    assert_non_null(strstr(is.why, why));
    assert_null(in_force(w, "drill/r2"));
}

static void write_alone(struct world *w, const char *key, const char *text)
{
    const struct gtm_store_change change = {GTM_STORE_PUT, key,           text,
                                            strlen(text),  GTM_STORE_ANY, false};
    assert_int_equal(gtm_store_commit(w->store, &change, 1, NULL, NULL), 0);
    settle(w);
}

static void it_goes_in_steps_and_is_withdrawn(void **state)
{
    struct world *w = start(state);
    struct gtm_practice part = drain;
    struct gtm_store_entry entry;
    part.percent = 25;
    assert_int_equal(send_put(w, &part), 0);
    settle(w);
    assert_int_equal(share(w), 750);
    assert_int_equal(gtm_states_shed(gtm_state_facts(w->state)->states, 0, 1), 250);
    assert_int_equal(send_put(w, &drain), 0);
    settle(w);
    assert_int_equal(share(w), 0);
    assert_string_equal(in_force(w, "drill/r2")->owner, "drill weekly");
    gtm_state_commit(w->state, gtm_state_prepare(w->state, w->intent));
    assert_int_equal(share(w), 0); /* apply clears nothing */
    pass(1000);
    gtm_practice_withdraw(w->ops, "20261225-053946-000000");
    assert_int_equal(share(w), 0);
    gtm_practice_withdraw(w->ops, ID);
    assert_int_equal(share(w), RAMP_BEGINS);
    assert_int_equal(gtm_states_shed(gtm_state_facts(w->state)->states, 0, 1), 1000 - RAMP_BEGINS);
    settle(w);
    assert_true(now(w).state == GTM_PRACTICE_NONE && !now(w).stored && now(w).coming_home);
    assert_int_equal(gtm_store_get(w->store, "cool/r2", &entry), GTM_ENOTFOUND);
    assert_int_equal(send_put(w, &drain), GTM_ESTATE);
    halt(w);
}

static void without_renewals_it_lapses_for_good(void **state)
{
    struct world *w = drained(state);
    struct gtm_store_entry entry;
    for (int i = 0; i < 4; i++) {
        pass(HOLD_MS / 2);
        gtm_practice_renew(w->ops, ID);
        settle(w);
    }
    assert_int_equal(share(w), 0);
    fake.mono_ns += (uint64_t)HOLD_MS * 1000000; /* whatever the calendar says */
    UNTIL(w, share(w) > 0);
    expect_end(w, GTM_PRACTICE_LAPSED, "no renewal for 20 s");
    gtm_practice_renew(w->ops, ID);
    UNTIL(w, !gtm_store_get(w->store, "practice", &entry) && strstr(entry.value, "lapsed"));
    assert_int_equal(send_put(w, &drain), GTM_ESTATE);
    halt(w);
}

static void a_late_renewal_saves_nothing(void **state)
{
    struct world *w = drained(state);
    pass(HOLD_MS); /* as if the process had been stopped */
    gtm_practice_renew(w->ops, ID);
    settle(w);
    expect_end(w, GTM_PRACTICE_LAPSED, "dead man's handle");
    halt(w);
}

static void a_restart_brings_nothing_back(void **state)
{
    struct world *w = drained(state);
    halt(w);
    boot(w, false);
    assert_true(now(w).state == GTM_PRACTICE_NONE && now(w).stored);
    assert_int_equal(share(w), RAMP_BEGINS);
    assert_int_equal(send_put(w, &drain), GTM_ESTATE);
    halt(w);
    pass(HOLD_MS);
    boot(w, false);
    assert_int_equal(share(w), GTM_SHARE_FULL);
    halt(w);
}

static void write_order(struct world *w, int64_t ago_ms, const char *more)
{
    char text[400];
    snprintf(text, sizeof(text),
             "{%s\"v\":1,\"operation\":\"" ID "\",\"drill\":\"weekly\",\"region\":\"r2\",\"kind\":"
             "\"drain\",\"percent\":100,\"hold_ms\":20000,\"since_ms\":%lld,\"at_ms\":%lld}",
             more, (long long)fake.wall_ms, (long long)(fake.wall_ms - ago_ms));
    write_alone(w, "practice", text);
    uint64_t joined_ns =
        gtm_boot_ns() + 300000000; /* it waits for what else the store has to tell */
    UNTIL(w, gtm_boot_ns() > joined_ns);
}

static void an_old_key_has_only_the_rest_of_its_time(void **state)
{
    struct world *w = start(state);
    write_order(w, HOLD_MS, "");
    write_order(w, -60000, "");
    write_order(w, HOLD_MS * 3 / 4, "");
    assert_int_equal(share(w), GTM_SHARE_FULL);
    write_alone(w, "practice", "{\"v\":1,\"operation\":7");
    assert_int_equal(share(w), GTM_SHARE_FULL);
    write_order(w, HOLD_MS / 2, "");
    UNTIL(w, share(w) == 0);
    pass(HOLD_MS / 2);
    UNTIL(w, share(w) > 0);
    write_order(w, 0, "");
    expect_end(w, GTM_PRACTICE_LAPSED, "no renewal");
    halt(w);
}

static void another_node_ends_it_for_all(void **state)
{
    struct world *w = drained(state);
    write_order(w, 0, "\"ended\":\"gave way\",\"why\":\"a real failure: a/a1\",");
    expect_end(w, GTM_PRACTICE_GAVE_WAY, "a real failure: a/a1");
    halt(w);
}

static void the_key_has_the_text_that_0_3_0_wrote(void **state)
{
    struct world *w = drained(state);
    struct gtm_store_entry entry;
    assert_int_equal(gtm_store_get(w->store, "practice", &entry), GTM_OK);
    assert_string_equal(
        entry.value,
        test_stored(
            "{'v':1,'operation':'" ID "','drill':'weekly','region':'r2','kind':'drain',"
            "'percent':100,'hold_ms':20000,'since_ms':1798177186961,'at_ms':1798177186961}"));
    pass(HOLD_MS);
    UNTIL(w, !gtm_store_get(w->store, "practice", &entry) && strstr(entry.value, "lapsed"));
    assert_non_null(
        strstr(entry.value, test_stored("'at_ms':1798177207961,'ended':'lapsed','why':'node ")));
    halt(w);
}

static void an_end_of_a_later_version_is_an_end(void **state)
{
    struct world *w = drained(state);
    write_order(w, 0, "\"ended\":\"for a reason that is new\",\"why\":7,");
    assert_int_equal(now(w).state, GTM_PRACTICE_GAVE_WAY);
    halt(w);
}

static struct gtm_order_change drain_r1(void)
{
    return (struct gtm_order_change){
        .key = "region/r1",
        .verb = "region drain",
        .put = {.admin = GTM_ADMIN_DRAIN, .owner = "ann", .since_ms = fake.wall_ms}};
}

static void an_operator_goes_first(void **state)
{
    struct world *w = drained(state);
    const struct gtm_order_change change = drain_r1();
    struct gtm_order_plan plan;
    assert_int_equal(gtm_operations_plan(w->ops, &change, &plan, NULL), 0);
    assert_false(gtm_order_plan_blocked(&plan));
    gtm_order_plan_fini(&plan);
    assert_int_equal(share(w), 0); /* asking ends nothing */
    assert_int_equal(give(w, &change), 0);
    assert_int_equal(share(w), GTM_SHARE_FULL); /* no ramp: the gate has counted on its room */
    expect_end(w, GTM_PRACTICE_GAVE_WAY, "an override by ann: region/r1 drain");
    assert_int_equal(gtm_practice_plan(w->ops, &drain, &plan, NULL), 0);
    assert_true(gtm_order_plan_blocked(&plan));
    gtm_order_plan_fini(&plan);
    halt(w);
}

static void who_asks_for_the_region_back_ends_it(void **state)
{
    struct world *w = drained(state);
    struct gtm_store_entry entry;
    const struct gtm_order_change change = {.key = "drill/r2",
                                            .verb = "override clear",
                                            .clear = true,
                                            .put = {.kind = GTM_ORDER_DRILL, .owner = "ann"}};
    assert_int_equal(give(w, &change), 0);
    settle(w);
    expect_end(w, GTM_PRACTICE_GAVE_WAY, "a command by ann: override clear drill/r2");
    assert_int_equal(share(w), RAMP_BEGINS);
    assert_int_equal(gtm_store_get(w->store, "cool/r2", &entry), GTM_ENOTFOUND);
    halt(w);
}

static void also_one_who_came_while_it_was_written(void **state)
{
    struct world *w = start(state);
    assert_int_equal(send_put(w, &drain), 0);
    pass(1);
    const struct gtm_order_change change = drain_r1();
    assert_int_equal(give(w, &change), 0);
    settle(w);
    assert_int_equal(share(w), GTM_SHARE_FULL);
    expect_end(w, GTM_PRACTICE_GAVE_WAY, "ann");
    halt(w);
}

static void a_real_failure_goes_first(void **state)
{
    struct world *w = drained(state);
    char why[GTM_OPERATION_TEXT_BYTES];
    assert_null(gtm_practice_unwell(w->ops, NULL, false, why));
    see(w, "a/a3/m/4", GTM_HEALTH_DOWN);
    expect_end(w, GTM_PRACTICE_GAVE_WAY, "a real failure: a/a3 in r3");
    assert_int_equal(share(w), RAMP_BEGINS);
    assert_string_equal(gtm_practice_unwell(w->ops, "r2", false, why), "a/a3 in r3: refused");
    assert_null(gtm_practice_unwell(w->ops, "r2", true, why));
    see(w, "a/a4/m/4", GTM_HEALTH_DOWN); /* a whole region: no time for a ramp */
    assert_int_equal(share(w), GTM_SHARE_FULL);
    halt(w);
}

static void begin(struct world *w, const char *kind, const char *subject, uint32_t chance)
{
    struct gtm_operation op = {
        .began_ms = fake.wall_ms, .steps_count = 1, .steps = {{.name = "gate"}}};
    gtm_operation_id(fake.wall_ms, chance, op.id);
    snprintf(op.kind, sizeof(op.kind), "%s", kind);
    snprintf(op.subject, sizeof(op.subject), "%s", subject);
    const struct gtm_journal_write write = {.op = &op, .revision = GTM_STORE_ABSENT};
    assert_int_equal(gtm_journal_commit(w->store, &write, NULL, NULL), 0);
    settle(w);
}

static void a_failover_goes_first(void **state)
{
    struct world *w = drained(state);
    begin(w, "switchover", "group/users", 1); /* a drill's own */
    assert_int_equal(share(w), 0);
    begin(w, "failover", "group/orders", 2);
    expect_end(w, GTM_PRACTICE_GAVE_WAY, "the failover of group/orders");
    halt(w);
}

static void a_store_that_takes_nothing_keeps_nobody_away(void **state)
{
    struct world *w = drained(state);
    assert_int_equal(rename(w->dir, w->away), 0);
    gtm_practice_withdraw(w->ops, ID);
    settle(w);
    assert_true(share(w) > 0 && now(w).stored);
    assert_int_equal(rename(w->away, w->dir), 0);
    pass(1000);
    gtm_practice_withdraw(w->ops, ID);
    settle(w);
    assert_false(now(w).stored);
    halt(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_goes_in_steps_and_is_withdrawn, setup, teardown),
        cmocka_unit_test_setup_teardown(without_renewals_it_lapses_for_good, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_renewal_saves_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_restart_brings_nothing_back, setup, teardown),
        cmocka_unit_test_setup_teardown(an_old_key_has_only_the_rest_of_its_time, setup, teardown),
        cmocka_unit_test_setup_teardown(another_node_ends_it_for_all, setup, teardown),
        cmocka_unit_test_setup_teardown(the_key_has_the_text_that_0_3_0_wrote, setup, teardown),
        cmocka_unit_test_setup_teardown(an_end_of_a_later_version_is_an_end, setup, teardown),
        cmocka_unit_test_setup_teardown(an_operator_goes_first, setup, teardown),
        cmocka_unit_test_setup_teardown(who_asks_for_the_region_back_ends_it, setup, teardown),
        cmocka_unit_test_setup_teardown(also_one_who_came_while_it_was_written, setup, teardown),
        cmocka_unit_test_setup_teardown(a_real_failure_goes_first, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failover_goes_first, setup, teardown),
        cmocka_unit_test_setup_teardown(a_store_that_takes_nothing_keeps_nobody_away, setup,
                                        teardown),
    };
    gtm_log_set_sink(test_drop_line, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
