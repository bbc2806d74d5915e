/* SPDX-License-Identifier: Apache-2.0
 *
 * What an actor orders, in virtual time: mixes and closed pools, tiers that are late, rivals, and
 * ceilings that fall.
 */
#include "gtm/capacity/fleets/actor_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct world {
    struct gtm_clock_fake time;
    struct gtm_intent intent;
    struct gtm_fleet conf;
    struct gtm_host host;
    struct gtm_fleets fleets;
    struct fleets__fleet fleet;
    struct fleets__site site;
    struct fleets__actor actor;
    struct gtm_act_seen seen;
    struct fleets__order order;
    struct gtm_json *share;
} w;

static void pass(int64_t ms)
{
    w.time.mono_ns += (uint64_t)ms * 1000000;
    w.time.wall_ms += ms;
}

static void allocate(const char *share)
{
    gtm_json_free(w.share);
    w.site.alloc = w.share = gtm_json_parse(share, strlen(share), NULL);
}

static int setup(void **state)
{
    static const char word[] = "{\"mode\": \"acting\"}";
    (void)state;
    memset(&w, 0, sizeof(w));
    gtm_clock_fake_init(&w.time);
    pass(1000 * FLEETS_DAY_MS);
    w.intent.capacity = (struct gtm_capacity_conf){.warm_ms = 120000, .burst_ms = 300000};
    w.conf = (struct gtm_fleet){
        .name = (char *)"www", .has_provider = true, .has_mix = true, .lower_after_ms = 600000};
    w.host = (struct gtm_host){.clock = &w.time.clock, .common = &w.time.clock};
    w.fleets = (struct gtm_fleets){.host = &w.host, .intent = &w.intent};
    w.fleet = (struct fleets__fleet){.fleets = &w.fleets, .conf = &w.conf};
    w.fleet.control.json = gtm_json_parse(word, strlen(word), NULL);
    w.site = (struct fleets__site){.fleet = &w.fleet, .name = "us-east"};
    w.actor = (struct fleets__actor){.site = &w.site, .confirmed = -1, .count_at_notice = -1};
    w.seen = (struct gtm_act_seen){.floor = 10, .ready = 10, .wanted = 10, .warm = -1};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gtm_json_free(w.fleet.control.json);
    gtm_json_free(w.share);
    return 0;
}

/* A look, and the order that follows is taken. False: none was needed. */
static bool turn(void)
{
    bool urgent;
    w.actor.call = FLEETS_POLLING;
    fleets__apply_seen(&w.actor, &w.seen);
    bool needed = fleets__next_order(&w.actor, NULL, &w.order, &urgent);
    fleets__watch_starts(&w.actor);
    if (needed) {
        w.actor.call = FLEETS_ORDERING;
        w.actor.sent = w.order;
        w.seen.floor = w.order.minimum;
        fleets__apply_seen(&w.actor, &w.seen);
    }
    return needed;
}

static void a_closed_pool_is_left_out_for_longer_each_time(void **state)
{
    (void)state;
    allocate("{\"floor\": 15, \"mix\": [{\"type\": \"a\", \"count\": 4},"
             " {\"type\": \"a\", \"spot\": true, \"count\": 4}, {\"type\": \"b\", \"count\": 2}]}");
    assert_true(turn());
    assert_true(w.order.mix[0].count == 6 && w.order.mix[1].count == 6 &&
                w.order.mix[2].count == 3);
    for (int64_t minutes = 3; minutes <= 12; minutes *= 2) {
        w.seen.pools[0] = (struct gtm_act_pool){.type = "a", .spot = true, .closed = true};
        w.seen.pools_count = 1;
        assert_true(turn());
        assert_true(w.order.mix_count == 2 && w.order.mix[0].count == 10 &&
                    w.order.mix[1].count == 5);
        w.seen.pools_count = 0;
        pass(minutes * FLEETS_MINUTE_MS - 1);
        assert_false(turn());
        pass(1);
        assert_true(turn());
        assert_int_equal(w.order.mix_count, 3);
    }
}

static void late_warm_room_counts_as_burst_and_then_is_late(void **state)
{
    (void)state;
    w.seen.warm = 5;
    allocate("{\"floor\": 12}");
    turn();
    pass(40000);
    w.seen.ready = 12;
    turn();
    assert_true(w.actor.starts[POLICY_WARM].count == 1 && !w.actor.warm_missed_ms);
    assert_int_equal(w.actor.starts[POLICY_WARM].took_ms[0], 40000);

    allocate("{\"floor\": 15}");
    turn();
    pass(121000);
    turn();
    assert_true(w.actor.warm_missed_ms && !w.actor.late_ms);
    pass(180000);
    turn();
    assert_true(w.actor.late_ms);
    w.seen.ready = 15;
    turn();
    assert_true(!w.actor.late_ms && w.actor.starts[POLICY_BURST].took_ms[0] == 301000);
}

static void raising_by_hand_is_no_fight_and_an_hour_forgives(void **state)
{
    (void)state;
    allocate("{\"floor\": 12}");
    turn();
    for (w.seen.floor = 20; w.seen.floor < 50; w.seen.floor += 10)
        assert_false(turn());
    for (int hour = 0; hour < 3; hour++) {
        pass(FLEETS_HOUR_MS + 1);
        w.seen.floor = 2;
        assert_true(turn());
    }
    w.seen.floor = 2;
    assert_false(turn());
    assert_int_equal(w.actor.reverts, FLEETS_REVERTS_MAX);
    pass(FLEETS_HOUR_MS);
    assert_true(turn());
    w.seen.floor = 2;
    assert_false(turn());
}

static void an_operator_passes_a_rival_once_a_minute(void **state)
{
    (void)state;
    allocate("{\"floor\": 12}");
    while (turn())
        w.seen.floor = 2;
    struct gtm_json *scales = gtm_json_add_object(w.fleet.control.json, "scales");
    gtm_json_add_i64(gtm_json_add_object(scales, "*"), "until", w.time.wall_ms + FLEETS_HOUR_MS);
    assert_true(turn() && w.actor.reread_limits);
    w.seen.floor = 2;
    assert_false(turn());
    pass(FLEETS_MINUTE_MS);
    assert_true(turn());
}

static void no_mix_is_ordered_without_its_key(void **state)
{
    (void)state;
    allocate("{\"floor\": 12, \"mix\": [{\"type\": \"a\", \"count\": 12}]}");
    w.conf.has_mix = false;
    assert_true(turn() && w.order.minimum == 12 && w.order.mix_count == 0);
}

static void a_ceiling_bounds_raising_and_stops_nothing(void **state)
{
    (void)state;
    allocate("{\"floor\": 30, \"held\": false}");
    w.seen.ceilings[0] = (struct gtm_act_ceiling){"a quota that cannot be read", GTM_ACT_UNKNOWN};
    w.seen.ceilings[1] = (struct gtm_act_ceiling){"quota", 20};
    w.seen.ceilings_count = 2;
    assert_true(turn());
    assert_int_equal(w.order.minimum, 20);
    w.seen.ceilings[1].replicas = 0;
    assert_false(turn());
}

static void notice_is_made_up_for_once(void **state)
{
    (void)state;
    allocate("{\"floor\": 10}");
    w.seen.ready = w.seen.wanted = 30;
    w.seen.leaving = 5;
    assert_true(turn());
    assert_int_equal(w.order.minimum, 35);
    w.seen.ready = w.seen.wanted = 35;
    assert_false(turn());
}

static void notices_that_keep_coming_do_not_add_up(void **state)
{
    (void)state;
    allocate("{\"floor\": 10}");
    w.seen.ready = w.seen.wanted = 30;
    for (int notice = 0; notice < 20; notice++) {
        w.seen.leaving = 5;
        turn();
        w.seen.ready = w.seen.wanted = w.seen.floor;
        turn();
        w.seen.leaving = 0;
        pass(5 * FLEETS_MINUTE_MS);
        turn();
        assert_int_equal(w.seen.floor, 35);
    }
    assert_true(w.actor.lower_ms < fleets__mono_ms(&w.fleets)); /* nor do they bar the way down */
}

static void a_successor_does_not_make_up_for_a_notice_again(void **state)
{
    (void)state;
    allocate("{\"floor\": 10}");
    w.seen.floor = w.seen.ready = w.seen.wanted = 15;
    w.seen.leaving = 5;
    assert_false(turn());
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_closed_pool_is_left_out_for_longer_each_time),
        TEST(late_warm_room_counts_as_burst_and_then_is_late),
        TEST(raising_by_hand_is_no_fight_and_an_hour_forgives),
        TEST(an_operator_passes_a_rival_once_a_minute),
        TEST(no_mix_is_ordered_without_its_key),
        TEST(a_ceiling_bounds_raising_and_stops_nothing),
        TEST(notice_is_made_up_for_once),
        TEST(notices_that_keep_coming_do_not_add_up),
        TEST(a_successor_does_not_make_up_for_a_notice_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
