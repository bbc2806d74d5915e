/* SPDX-License-Identifier: Apache-2.0
 *
 * Scaling in virtual time: the examples of Kubernetes' manual, rules, and what must never happen.
 */
#include "policies/capacity/scaling.h"

#include "gtm/base/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

struct world {
    struct gtm_scaling conf;
    struct policy_scaler scaler;
    uint64_t now_ms;
    int64_t current, unready;
    double cpu, queue;
    const char *hold;
    bool loss;
    uint64_t measured_ms; /* when the metrics were; 0 = at each pass */
    struct policy_scaling last;
};

static char cpu[] = "cpu", queue[] = "queue";

static double metric(void *ctx, const char *name, uint64_t *ret_age_ms)
{
    const struct world *w = ctx;
    *ret_age_ms = w->measured_ms ? w->now_ms - w->measured_ms : 0;
    return strcmp(name, cpu) == 0 ? w->cpu : w->queue;
}

/* A pass every 15 s, as HPA's; what it says is done at once. */
static int64_t pass(struct world *w, unsigned passes)
{
    while (passes--) {
        struct policy_scaling_input in = {w->now_ms, w->current, w->current - w->unready, metric, w,
                                          w->hold,   w->loss};
        policy_scaling_step(&w->scaler, &w->conf, &in, &w->last);
        w->current = w->last.replicas;
        w->now_ms += 15000;
    }
    return w->current;
}

static struct world aiming(int64_t current, double target, double value)
{
    return (struct world){.conf = {.min = 1,
                                   .max = 1000,
                                   .tolerance = 0.1,
                                   .targets = {{"cpu", target}},
                                   .targets_count = 1,
                                   .down.has_stabilize = true},
                          .current = current,
                          .cpu = value};
}

static void hpa_formula(void **state)
{
    static const struct {
        int64_t current, unready;
        double target, value;
        int64_t wanted;
    } cases[] = {
        {4, 0, 100, 200, 8}, /* the manual: doubled */
        {4, 0, 100, 50, 2},  /* … halved */
        {1, 0, 50, 305, 5},  /* its walk-through wants 7; four at a time */
        {5, 0, 50, 61, 7},   /* … and then the rest */
        {10, 0, 100, 110, 10}, {10, 0, 100, 90, 10},  {10, 0, 100, 111, 12}, {10, 0, 100, 89, 9},
        {3, 0, 0.7, 1.4, 6},   {10, 5, 100, 150, 10}, /* those that start will take it */
        {10, 2, 100, 200, 16}, {10, 5, 100, 20, 6},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct world w = aiming(cases[i].current, cases[i].target, cases[i].value);
        w.unready = cases[i].unready;
        if (pass(&w, 1) != cases[i].wanted)
            fail_msg("case %zu: %lld: %s", i, (long long)w.current, w.last.text);
    }
}

/* "4 pods or 10 % a minute": 80, 72, 64 … and from 40 on by four. */
static void hpa_policies(void **state)
{
    struct gtm_scaling_limit limits[] = {{0, 4, 60000}, {10, 0, 60000}};
    static const int64_t by_max[] = {72, 64, 57, 51, 45, 40, 36, 32, 28};
    struct world w = aiming(80, 100, 1);
    w.conf.down.limits = limits;
    w.conf.down.limits_count = 2;
    struct world by_min = w, disabled = w;
    for (size_t minute = 0; minute < sizeof(by_max) / sizeof(by_max[0]); minute++)
        for (int i = 0; i < 4; i++)
            assert_int_equal(pass(&w, 1), by_max[minute]);
    by_min.conf.down.select = GTM_SELECT_MIN;
    assert_int_equal(pass(&by_min, 8), 72);
    disabled.conf.down.select = GTM_SELECT_DISABLED;
    assert_int_equal(pass(&disabled, 100), 80);

    w = aiming(1, 1, 1000); /* the default upwards */
    static const int64_t up[] = {5, 10, 20, 40};
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(pass(&w, 1), up[i]);
}

static void hpa_stabilisation_and_several_metrics(void **state)
{
    struct world w = aiming(10, 100, 100);
    w.conf.down.has_stabilize = false;
    pass(&w, 1);
    w.cpu = 50;
    assert_int_equal(pass(&w, 19), 10);
    assert_int_equal(pass(&w, 1), 5);

    w = aiming(10, 100, 50);
    w.conf.targets[w.conf.targets_count++] = (struct gtm_scaling_target){"queue", 10};
    w.queue = 8;
    assert_int_equal(pass(&w, 1), 8);
    w.queue = -1;
    assert_int_equal(pass(&w, 50), 8);
    assert_true(w.last.held);
    assert_string_equal(w.last.text, "queue is unknown, so nothing is lowered");
    w.cpu = 150;
    assert_int_equal(pass(&w, 1), 12);
}

static struct gtm_scaling_condition ups[] = {{cpu, true, 0.7, 180000, 0},
                                             {queue, true, 1000, 0, 5}};
static struct gtm_scaling_condition downs[] = {{cpu, false, 0.3, 600000, 0},
                                               {queue, false, 100, 600000, 0}};

static struct world ruled(void)
{
    return (struct world){
        .conf = {.min = 4,
                 .max = 20,
                 .up = {.conditions = ups, .conditions_count = 2},
                 .down = {.conditions = downs, .conditions_count = 2, .all = true, .step = 2}},
        .current = 8,
        .cpu = 0.5,
        .queue = 500};
}

static void any_up_and_all_down(void **state)
{
    struct world w = ruled();
    w.cpu = 0.8;
    assert_int_equal(pass(&w, 12), 8);
    assert_int_equal(pass(&w, 1), 9);
    assert_string_equal(w.last.text, "cpu is 0.8, above 0.7");
    w.queue = 2000;
    assert_int_equal(pass(&w, 3), 9); /* the cool-down */
    assert_int_equal(pass(&w, 1), 14);
    w.unready = 5;
    assert_int_equal(pass(&w, 40), 14); /* a batch counts when it serves */
    w.unready = 0;
    assert_int_equal(pass(&w, 40), 20);

    w.cpu = 0.1;
    w.queue = 500;
    assert_int_equal(pass(&w, 200), 20);
    w.queue = 50;
    assert_int_equal(pass(&w, 59), 20); /* `for`, then `stabilize` */
    assert_int_equal(pass(&w, 1), 18);
    w.hold = "errors rise";
    assert_int_equal(pass(&w, 200), 18);
    assert_non_null(strstr(w.last.text, "errors rise"));
    w.hold = NULL;
    assert_int_equal(pass(&w, 400), 4);
}

static void what_runs_may_be_unknown(void **state)
{
    struct world w = ruled();
    w.current = -1;
    assert_int_equal(pass(&w, 1), -1);
    assert_true(w.last.held);
    w.conf.up.conditions_count = w.conf.down.conditions_count = 0;
    assert_int_equal(pass(&w, 1), 4);
}

/* The demand is spread over what runs, so that the loop is closed. */
static void a_square_wave_never_makes_it_flap(void **state)
{
    struct gtm_rand r;
    gtm_rand_seed(&r, 1);
    for (int round = 0; round < 300; round++) {
        struct world w = round % 2 ? ruled() : aiming(1 + gtm_rand_below(&r, 50), 0.7, 0);
        w.conf.down.has_stabilize = false;
        w.queue = 0;
        unsigned high = 1 + gtm_rand_below(&r, 30), low = 1 + gtm_rand_below(&r, 19), turns = 0;
        double peak = 1 + gtm_rand_below(&r, 100), trough = peak * gtm_rand_below(&r, 100) / 100;
        bool grew = false;
        for (unsigned t = 0; t < 1000; t++) {
            int64_t before = w.current;
            w.cpu = (t % (high + low) < high ? peak : trough) / (double)before;
            pass(&w, 1);
            turns += grew && w.current < before;
            grew = grew || w.current > before;
        }
        assert_int_equal(turns, 0);
    }
}

static void unknown_and_holds_never_lower(void **state)
{
    struct gtm_rand r;
    gtm_rand_seed(&r, 2);
    for (int round = 0; round < 40; round++) {
        struct world w = round % 2 ? ruled() : aiming(10, 0.7, 0);
        for (unsigned t = 0; t < 2000; t++) {
            if (gtm_rand_below(&r, 60) == 0) {
                w.cpu = gtm_rand_below(&r, 4) ? gtm_rand_below(&r, 100) / 100.0 : -1;
                w.queue = gtm_rand_below(&r, 2) * 1500.0;
                w.hold = gtm_rand_below(&r, 4) ? NULL : "held";
            }
            int64_t before = w.current;
            assert_in_range(pass(&w, 1), w.conf.min, w.conf.max);
            assert_true(w.current >= before || (w.cpu >= 0 && !w.hold));
        }
    }
}

static void a_rise_is_seen_and_passes(void **state)
{
    struct policy_trend trend = {0};
    uint64_t s = 0;
    for (; s < 3600; s++)
        assert_false(policy_trend_rises(&trend, s % 2 ? 40 : 44, s * 1000));
    while (!policy_trend_rises(&trend, 120, s * 1000))
        s++;
    assert_in_range(s, 3601, 3630);
    while (policy_trend_rises(&trend, 120, s * 1000))
        s++;
    assert_in_range(s, 3600 + 900, 3600 + 1800);
}

static void an_old_number_lowers_only_once(void **state)
{
    struct world w = aiming(40, 0.5, 0.25);
    w.measured_ms = 1;
    w.now_ms = 180000;
    assert_int_equal(pass(&w, 12), 20);
    w.measured_ms = w.now_ms;
    assert_int_equal(pass(&w, 12), 10);
    w.cpu = 1;
    assert_true(pass(&w, 1) > 10);
}

/* Twelve are needed. A new replica uses five processors at the first pass after it is ready. */
static int64_t most_with_warm_up(uint64_t warm_up_ms)
{
    struct world w = aiming(10, 0.5, 0);
    int64_t before = w.current;
    w.conf.warm_up_ms = warm_up_ms;
    w.conf.down.has_stabilize = false;
    for (int i = 0; i < 8; i++) {
        w.cpu = (6 + 5 * (double)(w.current - before)) / (double)w.current;
        before = w.current;
        pass(&w, 1);
    }
    return w.current;
}

static void replicas_that_warm_up_order_no_more(void **state)
{
    assert_true(most_with_warm_up(0) > 24);
    assert_int_equal(most_with_warm_up(20000), 12);
    struct world w = aiming(10, 0.5, 0.5);
    w.conf.warm_up_ms = 60000;
    for (int i = 0; i < 5; i++) { /* one keeps crashing */
        w.unready = i % 2;
        pass(&w, 1);
    }
    w.cpu = 1;
    assert_int_equal(pass(&w, 1), 20);
    assert_int_equal(pass(&w, 1), 20);
    w.loss = true;
    assert_int_equal(pass(&w, 1), 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hpa_formula),
        cmocka_unit_test(hpa_policies),
        cmocka_unit_test(hpa_stabilisation_and_several_metrics),
        cmocka_unit_test(any_up_and_all_down),
        cmocka_unit_test(what_runs_may_be_unknown),
        cmocka_unit_test(a_square_wave_never_makes_it_flap),
        cmocka_unit_test(unknown_and_holds_never_lower),
        cmocka_unit_test(an_old_number_lowers_only_once),
        cmocka_unit_test(replicas_that_warm_up_order_no_more),
        cmocka_unit_test(a_rise_is_seen_and_passes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
