/* SPDX-License-Identifier: Apache-2.0
 *
 * Floors: equal to brute force, tried against where users really go, and slow on the way down.
 */
#include "policies/capacity/minimums.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SMALL 5

/* --- exact --- */

static bool holds(const struct policy_exact_site *sites, size_t count, const int64_t *left)
{
    for (unsigned lost = 0; lost < SMALL; lost++) {
        int64_t rest = 0;
        for (size_t i = 0; i < count; i++)
            rest += sites[i].region == lost ? 0 : sites[i].replicas;
        if (rest < left[lost])
            return false;
    }
    return true;
}

static int64_t cost(const struct policy_exact_site *sites, size_t count)
{
    int64_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        assert_in_range(sites[i].replicas, sites[i].min, sites[i].max);
        sum += sites[i].replicas * sites[i].price;
    }
    return sum;
}

/* -1: impossible. */
static int64_t brute_force(struct policy_exact_site *sites, size_t count, const int64_t *left)
{
    int64_t best = -1;
    for (size_t i = 0; i < count; i++)
        sites[i].replicas = sites[i].min;
    for (size_t turned = 0; turned < count;) {
        if (holds(sites, count, left) && (best < 0 || cost(sites, count) < best))
            best = cost(sites, count);
        for (turned = 0; turned < count && sites[turned].replicas++ == sites[turned].max; turned++)
            sites[turned].replicas = sites[turned].min;
    }
    return best;
}

static void exact_floors_equal_brute_force(void **state)
{
    (void)state;
    struct gtm_rand rand;
    unsigned impossible = 0;
    gtm_rand_seed(&rand, 5);
    for (unsigned round = 0; round < 3000; round++) {
        struct policy_exact_site sites[SMALL];
        int64_t left[GTM_REGIONS_MAX] = {0};
        size_t count = 1 + gtm_rand_below(&rand, SMALL);
        for (size_t i = 0; i < count; i++) {
            int64_t least = gtm_rand_below(&rand, 3);
            sites[i] = (struct policy_exact_site){
                .region = (uint16_t)(round % 3 ? i : gtm_rand_below(&rand, SMALL)),
                .min = least,
                .max = least + gtm_rand_below(&rand, 8),
                .price = 1 + gtm_rand_below(&rand, round % 2 ? 2 : 100)};
            left[sites[i].region] = gtm_rand_below(&rand, (uint32_t)count * 3);
        }
        int64_t best = brute_force(sites, count, left);
        assert_int_equal(policy_minimums_exact(sites, count, left), best >= 0);
        impossible += best < 0;
        if (best >= 0) {
            assert_true(holds(sites, count, left));
            assert_int_equal(cost(sites, count), best);
        }
    }
    assert_in_range(impossible, 200, 2000);
}

static void five_hundred_regions_take_no_time(void **state)
{
    (void)state;
    static struct policy_exact_site sites[GTM_REGIONS_MAX];
    int64_t left[GTM_REGIONS_MAX], all = 0, most = 0;
    for (unsigned i = 0; i < GTM_REGIONS_MAX; i++) {
        sites[i] = (struct policy_exact_site){(uint16_t)i, i, POLICY_REPLICAS_MAX, 900 + i % 97, 0};
        left[i] = 50000000;
    }
    uint64_t began_ns = gtm_thread_cpu_ns();
    assert_true(policy_minimums_exact(sites, GTM_REGIONS_MAX, left));
    assert_in_range(gtm_thread_cpu_ns() - began_ns, 0, 100000000);
    for (unsigned i = 0; i < GTM_REGIONS_MAX; i++) {
        all += sites[i].replicas;
        most = sites[i].replicas > most ? sites[i].replicas : most;
    }
    assert_int_equal(all - most, left[0]);
}

/* --- a service --- */

struct world {
    struct policy_site sites[SMALL];
    struct policy_cohort crowds[SMALL];
    struct policy_service service;
    struct gtm_capacity_conf conf;
    struct policy_minimum_input given[SMALL];
    struct policy_minimum floors[SMALL];
};

/* Replicas of 100; users go round the ring. */
static void ring(struct world *w, size_t count, double demand)
{
    memset(w, 0, sizeof(*w));
    w->service = (struct policy_service){w->sites, count, w->crowds, count};
    w->conf = (struct gtm_capacity_conf){.buffer = 0.3, .hot_share = 1};
    for (size_t i = 0; i < count; i++) {
        w->sites[i] = (struct policy_site){.region = (uint16_t)i,
                                           .serves = true,
                                           .demand = demand,
                                           .capacity = {-1, -1, -1},
                                           .weight = 1,
                                           .overflow_at = POLICY_OVERFLOW_AT};
        w->crowds[i] =
            (struct policy_cohort){.share = 1, .count = (uint16_t)count, .overflows = true};
        for (size_t k = 0; k < count; k++)
            w->crowds[i].site[k] = (uint16_t)((i + k) % count);
        w->given[i] = (struct policy_minimum_input){
            .fleet = true, .per_replica = 100, .maximum = POLICY_NO_LIMIT};
    }
}

static enum policy_fit plan(struct world *w)
{
    enum policy_fit fit;
    assert_int_equal(policy_find_minimums(&w->service, &w->conf, w->given, w->floors, &fit), 0);
    return fit;
}

static void each_promise_is_a_floor(void **state)
{
    (void)state;
    struct world w;
    ring(&w, 3, 1790);
    assert_int_equal(plan(&w), POLICY_FITS);
    for (size_t i = 0; i < 3; i++) {
        const struct policy_minimum *f = &w.floors[i];
        assert_true(f->load == 18 && f->spare == 20 && f->buffer == 24 && f->survive == 27);
        assert_true(f->total == 27 && f->hot == 27 && f->warm == 0 && f->needed == 27);
        assert_true(f->for_loss >= 0 && f->for_loss != (int)i);
    }
    w.conf.survive = GTM_SURVIVE_NONE;
    w.given[1].requested = 40;
    w.sites[2].demand = 90;
    plan(&w);
    assert_true(w.floors[0].total == 24 && w.floors[1].total == 40 && w.floors[2].total == 3);
    assert_int_equal(w.floors[0].survive, -1);
}

static void what_is_not_warm_runs_hot(void **state)
{
    (void)state;
    struct world w;
    ring(&w, 3, 1790);
    w.conf.hot_share = 0.5;
    w.given[0].warm = POLICY_NO_LIMIT;
    w.given[1].warm = 1;
    plan(&w);
    assert_true(w.floors[0].hot == 23 && w.floors[1].hot == 26 && w.floors[2].hot == 27);
    assert_int_equal(w.floors[2].warm, 4);
    w.conf.hot_share = 0;
    plan(&w);
    assert_int_equal(w.floors[0].hot, w.floors[0].spare);
}

static void ceilings_move_the_room_or_are_named(void **state)
{
    (void)state;
    struct world w;
    ring(&w, 3, 1790);
    w.given[0].maximum = 24;
    assert_int_equal(plan(&w), POLICY_FITS);
    assert_true(w.floors[0].needed == 24 && w.floors[1].total == 30 && w.floors[2].total == 30);
    w.given[0].maximum = w.given[1].maximum = 20;
    assert_int_equal(plan(&w), POLICY_SHORT);
    assert_true(w.floors[0].total == 20 && w.floors[0].needed == 27 && w.floors[2].total == 34);
    ring(&w, 1, 1000);
    assert_int_equal(plan(&w), POLICY_SHORT);
    assert_int_equal(w.floors[0].total, 13);
}

static void room_is_where_users_can_get(void **state)
{
    (void)state;
    struct world w;
    ring(&w, 3, 1790);
    w.crowds[0].overflows = w.crowds[1].overflows = w.crowds[2].overflows = false;
    assert_int_equal(plan(&w), POLICY_FITS);
    assert_true(w.floors[1].total == 36 && w.floors[1].for_loss == 0);
}

static void unknown_is_not_zero(void **state)
{
    (void)state;
    struct world w;
    ring(&w, 3, 1790);
    w.sites[1].demand = -1;
    w.given[2].per_replica = 0;
    w.given[2].requested = 5;
    assert_int_equal(plan(&w), POLICY_FIT_UNKNOWN);
    assert_true(w.floors[0].hot == 24 && w.floors[1].hot == -1 && w.floors[2].hot == 5);
    assert_int_equal(w.floors[0].survive, -1);
    enum policy_fit fit;
    gtm_mem_fail_at(1, 0);
    assert_int_equal(policy_find_minimums(&w.service, &w.conf, w.given, w.floors, &fit),
                     GTM_ENOMEM);
}

static void survivors_get_floors_for_who_comes(void **state)
{
    (void)state;
    struct world w;
    int64_t after[3];
    ring(&w, 3, 1790);
    w.given[2].maximum = 28;
    plan(&w);
    assert_int_equal(policy_minimums_after(&w.service, w.given, w.floors, 0, after), 0);
    assert_true(after[0] == -1 && after[1] == 29 && after[2] == 28);
    w.sites[0].serves = false;
    w.conf.survive = GTM_SURVIVE_NONE;
    plan(&w);
    assert_true(w.floors[0].hot == -1 && w.floors[1].load + w.floors[2].load == 54);
}

static void floors_carry_every_loss_and_more_never_costs_less(void **state)
{
    (void)state;
    static struct policy_loss loss;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 7);
    for (unsigned round = 0; round < 300; round++) {
        struct world w;
        double before = 0;
        size_t count = 2 + gtm_rand_below(&rand, SMALL - 1);
        bool exact = round % 2;
        ring(&w, count, 0);
        for (size_t i = 0; i < count; i++) {
            w.given[i].price = 1 + gtm_rand_below(&rand, 4);
            w.given[i].per_replica = exact ? 100 : 50 + gtm_rand_below(&rand, 100);
            w.crowds[i].overflows = exact || gtm_rand_below(&rand, 2);
        }
        for (unsigned step = 0; step < 6; step++) {
            double price = 0;
            w.sites[gtm_rand_below(&rand, (uint32_t)count)].demand +=
                37 * gtm_rand_below(&rand, 50);
            assert_int_equal(plan(&w), POLICY_FITS);
            for (size_t i = 0; i < count; i++) {
                price += (double)w.floors[i].total * w.given[i].price;
                w.sites[i].capacity[POLICY_HOT] = (double)w.floors[i].hot * w.given[i].per_replica;
            }
            for (size_t lost = 0; lost < count; lost++) {
                policy_evaluate_loss(&w.service, (int)lost, POLICY_HOT, &loss);
                assert_int_equal(loss.fit, POLICY_FITS);
            }
            assert_true(!exact || price >= before);
            before = price;
        }
    }
}

/* --- down --- */

static const struct policy_descent_pace pace = {.quiet_ms = 600000, .step_ms = 60000};

static void down_is_a_tenth_a_minute_after_a_quiet_time(void **state)
{
    (void)state;
    struct policy_descent d;
    int64_t floor = 100;
    uint64_t stepped_ms = 0;
    policy_descent_begin(&d, floor, 0);
    for (uint64_t now_ms = 0; now_ms < 3600000; now_ms += 1000) {
        int64_t next = policy_descent_step(&d, &pace, 5, false, 30, now_ms);
        if (next != floor) {
            assert_true(now_ms >= pace.quiet_ms && now_ms - stepped_ms >= pace.step_ms);
            assert_in_range(floor - next, 1, floor / 10);
            stepped_ms = now_ms;
        }
        floor = next;
    }
    assert_int_equal(floor, 30);
    assert_int_equal(policy_descent_step(&d, &pace, 5, false, 90, 3600000), 30);
    assert_int_equal(policy_descent_step(&d, &pace, 200, true, 0, 3600001), 200);
}

static void holds_gaps_and_the_unknown_lower_nothing(void **state)
{
    (void)state;
    struct policy_descent d;
    uint64_t now_ms = 0;
    policy_descent_begin(&d, 50, now_ms);
    for (; now_ms < 7200000; now_ms += 1000)
        assert_int_equal(
            policy_descent_step(&d, &pace, now_ms < 3600000 ? -1 : 1, now_ms >= 3600000, 0, now_ms),
            50);
    assert_int_equal(policy_descent_step(&d, &pace, 1, false, 0, now_ms + 86400000), 50);
}

static void a_square_wave_never_flaps(void **state)
{
    (void)state;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 11);
    for (unsigned round = 0; round < 200; round++) {
        struct policy_descent d;
        uint64_t high_s = 1 + gtm_rand_below(&rand, 900), low_s = 1 + gtm_rand_below(&rand, 599);
        int64_t low = gtm_rand_below(&rand, 50), high = low + gtm_rand_below(&rand, 100);
        int64_t floor = high + gtm_rand_below(&rand, 100);
        policy_descent_begin(&d, floor, 0);
        for (uint64_t s = 0; s < 10800; s++) {
            int64_t wanted = s % (high_s + low_s) < high_s ? high : low;
            int64_t next = policy_descent_step(&d, &pace, wanted, false, 0, s * 1000);
            assert_in_range(next, high, floor);
            floor = next;
        }
        assert_int_equal(floor, high);
    }
}

/* --- the learned size --- */

static void a_size_that_rises_counts_when_it_has_lasted(void **state)
{
    struct policy_replica_size size = {0};
    (void)state;
    assert_true(policy_replica_size_step(&size, -1, 20, 1000) < 0);
    assert_true(policy_replica_size_step(&size, 100, 20, 59000) == 100);
    assert_true(policy_replica_size_step(&size, 135, 20, 60000) ==
                100); /* 27 serve, and 20 were told */
    assert_true(policy_replica_size_step(&size, 135, 27, 119000) == 100);
    assert_true(policy_replica_size_step(&size, 135, 27, 120000) == 135);
    assert_true(policy_replica_size_step(&size, 20, 27, 121000) == 20);
}

/* Each minute the floor is half as much again as the load fills, and serves. */
static int64_t after_a_day(double idle, double per_replica)
{
    struct policy_replica_size size = {0};
    int64_t ready = 20;
    for (uint64_t minute = 0; minute < 1440; minute++) {
        double each = 1790 / (double)ready, load = idle + each / per_replica;
        int64_t floor = policy_replicas_for(
            1790 * 1.5, policy_replica_size_step(&size, each / load, ready, minute * 60000));
        ready = floor > ready ? floor : ready;
    }
    return ready;
}

static void a_load_that_never_falls_grows_no_fleet_without_end(void **state)
{
    (void)state;
    assert_in_range(after_a_day(0.8, 1e9), 20, 75);
    assert_int_equal(after_a_day(0, 100), 27);
    assert_int_equal(after_a_day(0, 10), 269);
    assert_int_equal(after_a_day(0.1, 100), 32);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exact_floors_equal_brute_force),
        cmocka_unit_test(five_hundred_regions_take_no_time),
        cmocka_unit_test(each_promise_is_a_floor),
        cmocka_unit_test(what_is_not_warm_runs_hot),
        cmocka_unit_test(ceilings_move_the_room_or_are_named),
        cmocka_unit_test(room_is_where_users_can_get),
        cmocka_unit_test(unknown_is_not_zero),
        cmocka_unit_test(survivors_get_floors_for_who_comes),
        cmocka_unit_test(floors_carry_every_loss_and_more_never_costs_less),
        cmocka_unit_test(down_is_a_tenth_a_minute_after_a_quiet_time),
        cmocka_unit_test(holds_gaps_and_the_unknown_lower_nothing),
        cmocka_unit_test(a_square_wave_never_flaps),
        cmocka_unit_test(a_size_that_rises_counts_when_it_has_lasted),
        cmocka_unit_test(a_load_that_never_falls_grows_no_fleet_without_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
