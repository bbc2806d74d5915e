/* SPDX-License-Identifier: Apache-2.0
 *
 * k of n in a signed zone: few sets, all of them listed, and shares as the weights ask.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/mem.h"
#include "tests/support/dns_sets.h"
#include "tests/support/steer_fixture.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define DRAWS 20000
#define MOST  DNS_STEER_RECORDS_MAX

static uint8_t addresses[MOST][4]; /* 10.0.x.y, the record's number */
static const struct ask www = {.name = "www.example.com", .type = DNS_TYPE_A};

static int setup(void **state)
{
    for (unsigned i = 0; i < MOST; i++)
        memcpy(addresses[i], (uint8_t[]){10, 0, (uint8_t)(i >> 8), (uint8_t)i}, 4);
    return 0;
}

static unsigned number_at(const struct answered *a, size_t i)
{
    return dns_get16(a->records[i].data + 2);
}

static struct dns_choice *choice_of(struct dns_option_spec o, bool signed_)
{
    struct gtm_error err = {0};
    o.weight = 1;
    o.rdata = addresses[0];
    return dns_choice_new(
        &(struct dns_choice_spec){
            .type = DNS_TYPE_A, .ttl_s = 30, .options = &o, .options_count = 1, .signed_ = signed_},
        &err);
}

static struct dns_view *view_of(struct dns_option_spec o, bool signed_)
{
    static const uint16_t type = DNS_TYPE_A;
    const struct dns_zone_dynamic name = {.name = "www", .types = &type, .types_count = 1};
    struct dns_choice *choices[DNS_KINDS] = {choice_of(o, signed_)};
    struct dns_steer *steer = steer_of(steer_map(), choices);
    return steer_view(&name, 1, &steer, false);
}

static void assert_share(unsigned seen, double share)
{
    double want = DRAWS * share;
    if (fabs(seen - want) > 5 * sqrt(want * fabs(1 - share)) + (share < 1 ? 3 : 0.01))
        fail_msg("%u times, not about %.1f", seen, want);
}

/* in: how often each is in an answer; NULL = k times its share. */
static void check(unsigned k, size_t n, const uint32_t *weights, const double *in)
{
    unsigned first[MOST] = {0}, seen[MOST] = {0};
    struct dns_view *view =
        view_of((struct dns_option_spec){.answers = k, .count = n, .weights = weights}, true);
    struct dns_variants *drawn = sets_drawn(view, 0);
    double total = 0;
    assert_in_range(sets_count(drawn, 0), 1, n);
    for (unsigned d = 0; d < DRAWS; d++) {
        const struct answered *a = ask_set(view, www);
        assert_int_equal(a->count, k);
        assert_false(a->repeats);
        assert_true(sets_have(drawn, 0, a->key));
        first[number_at(a, 0)]++;
        for (size_t i = 0; i < k; i++)
            seen[number_at(a, i)]++;
    }
    for (size_t i = 0; i < n; i++)
        total += weights ? weights[i] : 1;
    for (size_t i = 0; i < n; i++) {
        double share = (weights ? weights[i] : 1) / total;
        assert_share(first[i], share);
        assert_share(seen[i], in ? in[i] : k * share);
    }
    dns_variants_unref(drawn);
    dns_view_unref(view);
}

static void shares_are_those_of_the_weights(void **state)
{
    uint32_t many[MOST];
    for (unsigned i = 0; i < MOST; i++)
        many[i] = UINT32_MAX / (1 + i % 7);
    check(2, 8, NULL, NULL);
    check(8, 64, NULL, NULL);
    check(2, 4, (uint32_t[]){10, 20, 30, 40}, NULL);
    check(3, 7, (uint32_t[]){5, 1, 9, 9, 2, 7, 3}, NULL);
    check(2, 3, (uint32_t[]){2, 1, 1}, NULL);
    check(16, MOST, many, NULL);
}

/* It is in every answer, and the first of as many as its weight asks. */
static void one_outweighs_the_rest(void **state)
{
    check(2, 3, (uint32_t[]){5, 80, 15}, (double[]){0.25, 1, 0.75});
    check(3, 5, (uint32_t[]){10, 1, 100, 2, 1}, (double[]){1, 0.25, 1, 0.5, 0.25});
    check(2, 3, (uint32_t[]){0, 7, 0}, (double[]){0.5, 1, 0.5});
}

static void sticky_keeps_its_first_and_takes_the_next(void **state)
{
    static const uint32_t places[] = {3, 0, 4, 1, 2};
    uint16_t buckets[64];
    for (uint16_t b = 0; b < 64; b++)
        buckets[b] = (uint16_t)(gtm_scatter64(b) % 5);
    struct dns_option_spec o = {
        .answers = 2, .count = 5, .buckets = buckets, .buckets_count = 64, .places = places};
    struct dns_view *before = view_of(o, false), *after = view_of(o, true);
    for (unsigned net = 0; net < 256; net++) {
        char ecs[32];
        struct ask ask = www;
        snprintf(ecs, sizeof(ecs), "11.0.%u.0/24", net);
        ask.ecs = ecs;
        unsigned own = number_at(ask_set(before, ask), 0);
        const struct answered *a = ask_set(after, ask);
        assert_int_equal(number_at(a, 0), own);
        assert_int_equal(places[number_at(a, 1)], (places[own] + 1) % 5);
    }
    dns_view_unref(before);
    dns_view_unref(after);
}

static void equal_records_are_one_with_the_weight_of_all(void **state)
{
    unsigned first = 0;
    addresses[2][3] = 0;
    struct dns_view *two = view_of((struct dns_option_spec){.answers = 2, .count = 4}, true);
    struct dns_view *all = view_of((struct dns_option_spec){.answers = 4, .count = 4}, true);
    addresses[2][3] = 2;
    for (unsigned d = 0; d < DRAWS; d++) {
        const struct answered *a = ask_set(two, www);
        assert_true(a->count == 2 && !a->repeats);
        first += number_at(a, 0) == 0;
    }
    assert_share(first, 0.5);
    assert_int_equal(ask_set(all, www)->count, 3);
    dns_view_unref(two);
    dns_view_unref(all);
}

static void without_memory_there_is_no_choice(void **state)
{
    struct dns_choice *choice = NULL;
    uint64_t n = 0;
    while (!choice) {
        gtm_mem_fail_at(++n, 0);
        choice = choice_of((struct dns_option_spec){.answers = 2, .count = 40}, true);
    }
    gtm_mem_fail_at(0, 0);
    assert_true(n > 4);
    dns_choice_unref(choice);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shares_are_those_of_the_weights),
        cmocka_unit_test(one_outweighs_the_rest),
        cmocka_unit_test(sticky_keeps_its_first_and_takes_the_next),
        cmocka_unit_test(equal_records_are_one_with_the_weight_of_all),
        cmocka_unit_test(without_memory_there_is_no_choice),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
