/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill's order in a cluster: verdicts stay true, and each node can come home without anybody.
 */
#include "gtm/base/log.h"
#include "gtm/traffic/state/state_int.h"
#include "tests/unit/gtm/traffic/verdicts/conductor_fixture.h"

#define SILENCE_MS 10000 /* longer than the monitor takes */

static void practise(struct cluster *w, size_t node, unsigned percent)
{
    const struct gtm_order order = {
        .kind = GTM_ORDER_DRILL,
        .owner = "drill weekly",
        .since_ms = w->clock.wall_ms,
        .shift = {.steps = {(uint8_t)percent}, .count = percent > 0, .done = percent > 0}};
    assert_int_equal(gtm_state_practise(w->nodes[node].state, "r2", &order), 0);
    gtm_state__on_practice(w->nodes[node].state);
}

static void later(struct cluster *w, uint64_t ms)
{
    cluster_pass(w, ms);
    for (size_t i = 0; i < w->count; i++)
        gtm_state__on_practice(w->nodes[i].state);
    cluster_settle(w);
}

static const struct gtm_state_practice *practice(struct cluster *w, size_t node)
{
    return gtm_state_practice(w->nodes[node].state);
}

static unsigned shed(struct cluster *w, size_t node)
{
    return gtm_states_shed(gtm_state_facts(w->nodes[node].state)->states, 0, 1);
}

static struct cluster *all_practise(void **state, unsigned percent)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    for (size_t i = 0; i < w->count; i++)
        practise(w, i, percent);
    cluster_settle(w);
    return w;
}

static void a_drain_is_in_no_verdict(void **state)
{
    struct cluster *w = all_practise(state, 50);
    assert_true(cluster_share(w, 1, "a", "a2") == 500 && shed(w, 1) == 500);
    assert_null(strstr(cluster_get(w, "verdict/a"), "\"w\""));
    assert_null(strstr(cluster_get(w, "verdict/a"), "shed"));
    cluster_intent(w, intent_text); /* verdicts are followed anew */
    assert_true(cluster_share(w, 1, "a", "a2") == 500 && shed(w, 1) == 500);
    gtm_state_practice_end(w->nodes[1].state, "lapsed", false);
    assert_int_equal(cluster_share(w, 1, "b", "b1"), GTM_SHARE_FULL); /* it has no ramp */
    later(w, 10000);
    assert_in_range(cluster_share(w, 1, "a", "a2"), 740, 780);
    later(w, 10000);
    assert_true(cluster_share(w, 1, "a", "a2") == GTM_SHARE_FULL && shed(w, 1) == 0);
    assert_int_equal(gtm_state_facts(w->nodes[1].state)->practised.region, 0);
    assert_int_equal(cluster_share(w, 2, "a", "a2"), 500);
}

static void what_the_verdict_withholds_stays(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    cluster_see_all(w, A2, REFUSED);
    cluster_see_all(w, A2, UP);
    unsigned ramping = cluster_share(w, 1, "a", "a2");
    assert_in_range(ramping, 1, 100);
    practise(w, 1, 100);
    assert_int_equal(cluster_share(w, 1, "a", "a2"), 0);
    gtm_state_practice_end(w->nodes[1].state, "needed", true);
    assert_int_equal(cluster_share(w, 1, "a", "a2"), ramping);
}

static void a_stored_order_ends_it_before_it_takes_users(void **state)
{
    struct cluster *w = all_practise(state, 100);
    cluster_put(w, "override/drill/r1", "{\"state\":\"drain\"}");
    assert_true(practice(w, 2)->on);
    cluster_put(w, "override/region/r1", "{\"state\":\"drain\",\"owner\":\"ann\"}");
    for (size_t i = 0; i < w->count; i++) {
        assert_string_equal(practice(w, i)->why, "an override by ann: region/r1 drain");
        assert_int_equal(cluster_share(w, i, "a", "a2"), GTM_SHARE_FULL);
    }
}

static void a_loss_takes_the_way_of_a_real_one_and_leaves_nothing(void **state)
{
    struct cluster *w = all_practise(state, 0);
    later(w, 900);
    assert_true(cluster_serves(w, 2, "a", "a2")); /* before the next probe */
    later(w, SILENCE_MS);
    assert_non_null(strstr(cluster_get(w, "obs/n0/a"), "\"pretended\":[1]"));
    assert_non_null(strstr(cluster_get(w, "verdict/a"), "\"pretended\":true"));
    for (size_t i = 0; i < w->count; i++) {
        assert_false(cluster_serves(w, i, "a", "a2") || cluster_serves(w, i, "b", "b1"));
        assert_true(cluster_serves(w, i, "a", "a1"));
        assert_in_range(practice(w, i)->detected_ms, SILENCE_MS + 900, SILENCE_MS + 901);
        assert_int_equal(gtm_conductor_unanswered_ms(w->nodes[i].conductor), 0);
    }
    everywhere(w, "a", "a2", GTM_HEALTH_UP);
    cluster_lead(w, 2);
    assert_false(cluster_serves(w, 1, "a", "a2"));
    gtm_state_practice_end(w->nodes[1].state, "lapsed", false);
    assert_true(cluster_serves(w, 1, "a", "a2")); /* whatever the verdict still says */
    gtm_state_practice_end(w->nodes[0].state, "lapsed", false);
    gtm_state_practice_end(w->nodes[2].state, "lapsed", false);
    later(w, 20000);
    assert_null(strstr(cluster_get(w, "verdict/a"), "pretended"));
    assert_null(strstr(cluster_get(w, "verdict/a"), "\"r\"")); /* no fall is remembered */
    assert_int_equal(cluster_share(w, 2, "a", "a2"), GTM_SHARE_FULL);
}

static void vantages_of_the_lost_region_have_no_vote(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    practise(w, 0, 0);
    practise(w, 1, 0);
    later(w, SILENCE_MS);
    assert_true(cluster_serves(w, 0, "a", "a2"));
    assert_int_equal(practice(w, 0)->detected_ms, 0);
}

static void real_checks_go_on_beneath_it(void **state)
{
    struct cluster *w = all_practise(state, 0);
    later(w, SILENCE_MS);
    cluster_see(w, 2, A2, REFUSED);
    cluster_settle(w);
    assert_string_equal(practice(w, 2)->why, "a real failure: a/a2 in r2: seen by n2");
    cluster_see(w, 1, A2, REFUSED);
    cluster_settle(w);
    assert_false(practice(w, 0)->on); /* by the verdict */
    everywhere(w, "a", "a2", GTM_HEALTH_DOWN);
    assert_true(cluster_serves(w, 0, "b", "b1"));
}

static void silence_takes_as_long_as_the_schedule_does(void **state)
{
    struct gtm_monitor monitor = {
        .kind = GTM_MONITOR_TCP, .interval_ms = 5000, .timeout_ms = 1000, .fall = 1, .rise = 1};
    const struct health_report report = {.last_wall_ms = 10000, .average_latency_us = 50000};
    assert_int_equal(health_silence_ms(&monitor, &report, 12000), 3000 + 1000);
    monitor.fall = 3; /* each is confirmed when it is late by four times the average */
    assert_int_equal(health_silence_ms(&monitor, &report, 12000), 3000 + 2 * 200 + 1000);
    monitor.kind = GTM_MONITOR_PUSH;
    assert_int_equal(health_silence_ms(&monitor, &report, 12000), 13000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_drain_is_in_no_verdict, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_verdict_withholds_stays, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stored_order_ends_it_before_it_takes_users, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_loss_takes_the_way_of_a_real_one_and_leaves_nothing,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(vantages_of_the_lost_region_have_no_vote, setup, teardown),
        cmocka_unit_test_setup_teardown(real_checks_go_on_beneath_it, setup, teardown),
        cmocka_unit_test(silence_takes_as_long_as_the_schedule_does),
    };
    gtm_log_set_sink(test_drop_line, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
