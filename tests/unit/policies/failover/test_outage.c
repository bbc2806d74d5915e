/* SPDX-License-Identifier: Apache-2.0
 *
 * Outages against servers whose true ones are known, and the judgement against noise.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "policies/failover/outage.h"

#include "gtm/base/rand.h"
#include "tests/support/tally_merge.h"

#include <math.h>

#define INTERVAL     POLICY_OUTAGE_INTERVAL_MS
#define TIMEOUT_MS   2000
#define END_MS       16000
#define REQUESTS_MAX (END_MS / INTERVAL + 1)

enum trouble { REFUSES, DROPS, HANGS, TROUBLES };
struct story {
    enum trouble trouble;
    uint64_t from_ms, for_ms, latency_ms;
    uint64_t stall_at_ms, stall_ms; /* of the asker */
    uint64_t phase_ms;              /* a phase ends, and its open gap is taken */
};

/* 0: never. */
static uint64_t answered_at(const struct story *s, uint64_t asked_ms)
{
    uint64_t at_ms = asked_ms + s->latency_ms, back_ms = s->from_ms + s->for_ms;
    if (at_ms < s->from_ms || at_ms >= back_ms)
        return at_ms;
    return s->trouble == HANGS && back_ms - asked_ms <= TIMEOUT_MS ? back_ms : 0;
}

static struct policy_outage play(const struct story *s)
{
    struct policy_gap gap = {0};
    struct policy_outage phases[2] = {{0, 0}, {0, 0}};
    uint64_t asked[REQUESTS_MAX], answered[REQUESTS_MAX];
    size_t count = 0;
    for (uint64_t now = 1; now <= END_MS; now++) {
        if (now == s->phase_ms)
            policy_outage_max(&phases[0], policy_gap_so_far(&gap, now));
        if (now >= s->stall_at_ms && now < s->stall_at_ms + s->stall_ms) {
            policy_gap_exclude(&gap, 1);
            continue;
        }
        if (now % INTERVAL == 1) {
            policy_gap_ask(&gap, now);
            asked[count] = now;
            answered[count++] = answered_at(s, now);
        }
        for (size_t i = 0; i < count; i++) {
            if (answered[i] == 0 || answered[i] > now)
                continue;
            policy_outage_max(&phases[now >= s->phase_ms], policy_gap_answer(&gap, asked[i], now));
            answered[i] = 0;
        }
    }
    policy_outage_max(&phases[1], policy_gap_so_far(&gap, END_MS));
    policy_outage_max(&phases[0], phases[1]);
    return phases[0];
}

/* Invariant 29; also of one that spans two phases, and one that has not ended. */
static void an_outage_is_never_shorter_and_at_most_two_intervals_longer(void **state)
{
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 29);
    for (unsigned round = 0; round < 300; round++) {
        struct story s = {.trouble = (enum trouble)gtm_rand_below(&rand, TROUBLES),
                          .from_ms = 1000 + gtm_rand_below(&rand, 8000),
                          .for_ms = gtm_rand_below(&rand, round % 2 ? 10000 : 900),
                          .latency_ms = gtm_rand_below(&rand, round % 3 ? 3 : 700),
                          .phase_ms = 1000 + gtm_rand_below(&rand, 12000)};
        bool ends = s.from_ms + s.for_ms < END_MS;
        uint64_t true_ms = ends ? s.for_ms : END_MS - s.from_ms;
        struct policy_outage got = play(&s);
        uint64_t more_ms = s.trouble == HANGS && s.latency_ms < 3 ? INTERVAL : 2 * INTERVAL;
        assert_in_range(got.to_ms, true_ms,
                        true_ms + more_ms + (s.latency_ms < 3 ? 0 : s.latency_ms));
        assert_true(got.from_ms <= true_ms + (s.trouble == HANGS ? s.latency_ms : 0));
        assert_true(got.from_ms + 3 * INTERVAL + s.latency_ms >= true_ms);
    }
}

/* Wherever between two requests it begins, and though the machines add 100 ms. */
static void a_hang_is_right_to_a_quarter_of_a_second(void **state)
{
    for (uint64_t from_ms = 1000; from_ms <= 1250; from_ms++) {
        struct policy_outage got = play(&(struct story){.trouble = HANGS,
                                                        .from_ms = from_ms,
                                                        .for_ms = 700,
                                                        .latency_ms = 1,
                                                        .stall_at_ms = from_ms + 700,
                                                        .stall_ms = 100});
        assert_in_range(got.to_ms, 700, 700 + 250);
    }
}

static void a_hung_server_is_seen_although_nothing_failed(void **state)
{
    struct policy_outage got =
        play(&(struct story){.trouble = HANGS, .from_ms = 1100, .for_ms = 700, .latency_ms = 1});
    assert_int_equal(got.from_ms, 673);
    assert_int_equal(got.to_ms, 798);
}

static void an_asker_that_stood_still_proves_nothing_and_promises_nothing(void **state)
{
    struct policy_outage got =
        play(&(struct story){.latency_ms = 20, .stall_at_ms = 2010, .stall_ms = 3000});
    assert_int_equal(got.from_ms, 0);
    assert_true(got.to_ms >= 3000);
}

static void the_median_is_right_to_seven_percent(void **state)
{
    assert_int_equal(policy_tally_p50_us(&(struct policy_tally){.requests = 2, .failed = 2}), -1);
    for (uint64_t us = 1; us < UINT32_MAX; us += us / 9 + 1) {
        struct policy_tally one = {0}, sum = {0};
        policy_tally_answer(&one, (uint32_t)us);
        policy_tally_failure(&one);
        policy_tally_answer(&sum, 0);
        policy_tally_answer(&sum, UINT32_MAX);
        policy_tally_merge(&sum, &one);
        assert_true(fabs((double)policy_tally_p50_us(&sum) / (double)us - 1) <= 0.07);
        assert_true(sum.requests == 4 && sum.failed == 1 && sum.worst_us == UINT32_MAX);
    }
}

/* The last `bad` of a full window took that long. */
static struct policy_outage_input window(size_t bad, int64_t took_us)
{
    struct policy_outage_input c = {
        .baseline_requests = 8, .baseline_p50_us = 900, .count = POLICY_OUTAGE_RECENT};
    for (size_t i = 0; i < c.count; i++)
        c.recent[i] =
            (struct policy_request){(int64_t)i * INTERVAL, i + bad >= c.count ? took_us : 900};
    return c;
}

static enum policy_outage_state word_of(struct policy_outage_input c)
{
    return policy_outage_evaluate(&c).state;
}

static void noise_and_distance_are_no_finding(void **state)
{
    assert_int_equal(word_of(window(40, 900000)), POLICY_OUTAGE_OK);
    assert_int_equal(word_of(window(20, 1900000)), POLICY_OUTAGE_OK);
    assert_int_equal(word_of(window(5, POLICY_REQUEST_FAILED)), POLICY_OUTAGE_OK);
    assert_int_equal(word_of(window(20, POLICY_REQUEST_UNSENT)), POLICY_OUTAGE_OK);
}

static void what_lasts_is_one_with_its_bound(void **state)
{
    struct policy_outage_input c = window(21, 1200000);
    struct policy_outage_result v = policy_outage_evaluate(&c);
    assert_true(v.state == POLICY_OUTAGE_SLOW && v.value == 1200 && v.bound == 1001);
    c.baseline_p50_us = 400000;
    assert_int_equal(word_of(c), POLICY_OUTAGE_OK);
    c = window(6, POLICY_REQUEST_FAILED);
    v = policy_outage_evaluate(&c);
    assert_true(v.state == POLICY_OUTAGE_FAILS && v.value == 6 && v.bound == 5 && v.total == 40);
    c.baseline_failed = 1;
    assert_int_equal(word_of(c), POLICY_OUTAGE_OK);
    c.in_baseline = true;
    assert_int_equal(word_of(c), POLICY_OUTAGE_FAILS);
    assert_int_equal(word_of(window(21, POLICY_REQUEST_UNSENT)), POLICY_OUTAGE_UNMEASURED);
}

static void a_baseline_takes_two_seconds_and_a_loss_its_grace(void **state)
{
    struct policy_outage_input c = window(0, 0);
    c.in_baseline = true;
    c.count = POLICY_OUTAGE_MIN_SAMPLES - 1;
    assert_int_equal(word_of(c), POLICY_OUTAGE_EARLY);
    c.count++;
    assert_int_equal(word_of(c), POLICY_OUTAGE_OK);
    c = window(40, POLICY_REQUEST_FAILED);
    c.grace_ms = 4375;
    assert_int_equal(word_of(c), POLICY_OUTAGE_OK);
    c.grace_ms = 4250;
    assert_int_equal(word_of(c), POLICY_OUTAGE_FAILS);
}

static void a_tail_has_a_share_and_an_end(void **state)
{
    struct policy_tail tail = {0};
    policy_tail_before(&tail, 900);
    policy_tail_before(&tail, 1100);
    assert_true(policy_tail_share(&tail) < 0);
    for (uint64_t s = 0; s <= 660; s++)
        policy_tail_after(&tail, 30, s * 1000);
    assert_true(tail.goes_on);
    for (uint64_t s = 661; s < 900; s++)
        policy_tail_after(&tail, 2, s * 1000);
    assert_true(fabs(policy_tail_share(&tail) - 0.03) < 1e-9 && !tail.goes_on);
    assert_int_equal(tail.for_ms, 660000);
    tail = (struct policy_tail){0};
    policy_tail_after(&tail, 30, 0);
    assert_true(policy_tail_share(&tail) < 0);
}

/* In percent, after five minutes at `early` and five at `late`, with one last sample. */
static long remaining(double before, double early, double late, double last)
{
    struct policy_tail tail = {0};
    policy_tail_before(&tail, before);
    for (int s = 0; s < 600; s++)
        policy_tail_fresh(&tail, s < 300 ? early : late, 10);
    policy_tail_fresh(&tail, last, 10);
    return lround(policy_tail_remaining(&tail) * 100);
}

static void what_remains_is_judged_by_the_end(void **state)
{
    assert_int_equal(remaining(410, 410, 900, 900), 100);
    assert_int_equal(remaining(410, 0, 210, 210), 50);
    assert_int_equal(remaining(410, 410, 0, 0), 0);    /* slow clients */
    assert_int_equal(remaining(410, 0, 0, 410), 2);    /* a burst */
    assert_int_equal(remaining(410, 410, 410, 0), 98); /* a gap */
    assert_int_equal(remaining(20, 10, 10, 10), 0);    /* health checks */
    assert_int_equal(remaining(12, 12, 12, 12), -100); /* no users to begin with */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_remains_is_judged_by_the_end),
        cmocka_unit_test(an_outage_is_never_shorter_and_at_most_two_intervals_longer),
        cmocka_unit_test(a_hang_is_right_to_a_quarter_of_a_second),
        cmocka_unit_test(a_hung_server_is_seen_although_nothing_failed),
        cmocka_unit_test(an_asker_that_stood_still_proves_nothing_and_promises_nothing),
        cmocka_unit_test(the_median_is_right_to_seven_percent),
        cmocka_unit_test(noise_and_distance_are_no_finding),
        cmocka_unit_test(what_lasts_is_one_with_its_bound),
        cmocka_unit_test(a_baseline_takes_two_seconds_and_a_loss_its_grace),
        cmocka_unit_test(a_tail_has_a_share_and_an_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
