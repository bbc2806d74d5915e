/* SPDX-License-Identifier: Apache-2.0
 *
 * The window of who asks, thinning, the share answered, and what nodes tell each other.
 */
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/traffic/users/users_int.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/parse.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define HOUR_MS UINT64_C(3600000)

static const char intent_text[] =
    "regions: [{name: us, location: [1, 1]}, {name: eu}]\n"
    "pools: [{name: p, endpoints: [{name: a, region: us, addresses: 192.0.2.1}]}]\n"
    "policies: [{name: www, pool: p, steer: nearest}, {name: all, pool: p, steer: multivalue}]\n";

static double amount_of(const struct gtm__askers *askers, const char *text)
{
    const double *amount = askers->map ? gtm_map_get(askers->map, text) : NULL;
    return amount ? *amount : 0;
}

/* So many seconds with the same questions in each. */
static void run(struct gtm__window *w, unsigned seconds, const char *text, double questions)
{
    for (unsigned s = 0; s < seconds; s++) {
        gtm__window_age(w, 1);
        assert_true(questions <= 0 || gtm__window_add(w, text, questions));
    }
}

static void a_busy_window_is_short(void **state)
{
    struct gtm__window w = {.seconds = 0};
    run(&w, 100, "a", 1000);
    assert_float_equal(w.seconds, GTM__WINDOW_S, 0.01);
    assert_float_equal(w.askers.total / w.seconds, 1000, 1);
    run(&w, 30, "b", 1000);
    assert_true(amount_of(&w.askers, "b") / w.askers.total > 0.95);
    run(&w, 590, NULL, 0);
    assert_true(w.askers.total > 0);
    run(&w, 20, NULL, 0);
    assert_int_equal(gtm__askers_count(&w.askers), 0);
}

static void a_quiet_one_does_not_flicker(void **state)
{
    struct gtm__window w = {.seconds = 0};
    struct gtm_rand rand;
    double was = 0;
    gtm_rand_seed(&rand, 1);
    for (unsigned i = 0; i < 2000; i++) { /* a question every three seconds */
        run(&w, 1, gtm_rand_below(&rand, 2) ? "a" : "b", 1);
        run(&w, 2, NULL, 0);
        double share = amount_of(&w.askers, "a") / w.askers.total;
        assert_true(i < 100 || fabs(share - was) < 0.01);
        assert_true(i < 100 || fabs(share - 0.5) < 0.15);
        was = share;
    }
    assert_float_equal(w.askers.total / w.seconds, 1.0 / 3, 0.01);
    gtm__askers_fini(&w.askers);
}

static void a_rush_is_noticed_and_one_question_is_none(void **state)
{
    struct gtm__window w = {.seconds = 0};
    run(&w, 3600, NULL, 0);
    run(&w, 1, "a", 1);
    run(&w, 5, NULL, 0);
    assert_true(w.askers.total / w.seconds < 0.01);
    run(&w, 10, "a", 5);
    assert_true(w.askers.total / w.seconds > 5.0 / 4);
    gtm__askers_fini(&w.askers);
}

static void thinning_keeps_the_total_and_the_large(void **state)
{
    struct gtm__askers askers = {.map = NULL};
    char text[16];
    const char *one = NULL;
    double amount = 0, sum = 0, odd = 0;
    assert_true(gtm__askers_add(&askers, "large", 5000));
    for (unsigned i = 0; i < 10000; i++) {
        snprintf(text, sizeof(text), "%u-%u", i % 2, i);
        assert_true(gtm__askers_add(&askers, text, i % 2 ? 1.5 : 0.5));
    }
    assert_true(gtm__askers_thin(&askers, 1024, 0));
    for (size_t it = 0; gtm__askers_next(&askers, &it, &one, &amount);) {
        sum += amount;
        odd += one[0] == '1' ? amount : 0;
    }
    assert_int_equal(gtm__askers_count(&askers), 1024);
    assert_true(askers.thinned);
    assert_float_equal(sum, 15000, 0.01);
    assert_float_equal(amount_of(&askers, "large"), 5000, 0);
    assert_float_equal(odd, 7500, 500);
    gtm__askers_fini(&askers);
}

static void hear(struct gtm__answered *a, const char *node, struct gtm__counted counted,
                 uint64_t now_ms, uint64_t want_questions, uint64_t want_failed)
{
    struct dns_answered sum;
    gtm__answered_hear(a, node, &counted, now_ms);
    gtm__answered_sum(a, now_ms, &sum);
    assert_int_equal(sum.questions, want_questions);
    assert_int_equal(sum.failed, want_failed);
}

static void answered_is_of_its_date(void **state)
{
    struct gtm__answered a = {.began_ms = 1000};
    struct dns_answered sum;
    hear(&a, "old", (struct gtm__counted){1, HOUR_MS, {900, 90}}, 2000, 0, 0);
    hear(&a, "old", (struct gtm__counted){1, HOUR_MS, {910, 91}}, 3000, 10, 1);
    hear(&a, "old", (struct gtm__counted){1, HOUR_MS, {910, 91}}, 4000, 10, 1);
    hear(&a, "young", (struct gtm__counted){5, 1000, {7, 0}}, 5000, 17, 1);
    hear(&a, "old", (struct gtm__counted){2, 500, {3, 3}}, 6000, 20, 4); /* started again */
    hear(&a, "old", (struct gtm__counted){2, 500, {103, 3}}, 5 * HOUR_MS, 120, 4);
    assert_int_equal(gtm__answered_sum(&a, 24 * HOUR_MS, &sum), 1000);
    assert_int_equal(sum.questions, 120);
    assert_int_equal(gtm__answered_sum(&a, 25 * HOUR_MS, &sum), 1000 + HOUR_MS);
    assert_int_equal(sum.questions, 100);
    gtm__answered_sum(&a, 1000 * HOUR_MS, &sum);
    assert_int_equal(sum.questions, 0);
    gtm__answered_fini(&a);
}

static void a_word_is_small_and_has_the_rate(void **state)
{
    struct gtm_intent *intent = cluster_parse(intent_text);
    struct gtm__window w = {.seconds = 10};
    struct gtm__askers rates = {.map = NULL};
    struct gtm__counted counted = {9, 5, {4, 1}}, heard;
    char text[GTM__ASKER_BYTES], key[GTM__REGIONS_KEY_BYTES];
    double questions = 0;
    for (unsigned i = 0; i < GTM__WINDOW_ASKERS; i++) {
        snprintf(text, sizeof(text), "%0*u", (int)sizeof(text) - 1, i);
        assert_true(gtm__window_add(&w, text, 2));
    }
    struct gtm_json *word = gtm__word_of(intent, &w, &counted);
    char *printed = gtm_json_print(word, false);
    assert_in_range(strlen(printed), 1000, 12500);
    gtm__regions_key(intent, key);
    assert_int_equal(gtm__word_add(word, "other regions", &rates, &questions), GTM_EPARSE);
    assert_int_equal(gtm__word_add(word, key, &rates, &questions), GTM_OK);
    assert_float_equal(rates.total, GTM__WINDOW_ASKERS * 0.2, 0.1);
    assert_true(rates.thinned && gtm__word_counted(word, &heard));
    assert_memory_equal(&heard, &counted, sizeof(heard));
    gtm_free(printed);
    gtm_json_free(word);
    gtm__askers_fini(&rates);
    gtm__askers_fini(&w.askers);
    gtm_intent_unref(intent);
}

static void a_wrong_word_adds_nothing(void **state)
{
    static const char *const wrong[] = {"1, \"askers\": 5",
                                        "0, \"askers\": [\"1 a\"]",
                                        "-1, \"askers\": []",
                                        "1e9, \"askers\": []",
                                        "1, \"askers\": [\"1 a\", 5]",
                                        "1, \"askers\": [\"nan a\"]",
                                        "1, \"askers\": [\"-1 a\"]",
                                        "1, \"askers\": [\"1 a\", \"inf a\"]",
                                        "1, \"askers\": [\"1\"]"};
    struct gtm__askers rates = {.map = NULL};
    struct gtm__counted counted;
    double questions = 0;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        char *text = gtm_asprintf("{\"run\": 1, \"age_ms\": 1, \"questions\": 1, \"failed\": 2, "
                                  "\"regions\": \"k\", \"window_seconds\": %s}",
                                  wrong[i]);
        struct gtm_json *word = gtm_json_parse(text, strlen(text), &(struct gtm_error){0});
        assert_non_null(word);
        assert_int_equal(gtm__word_add(word, "k", &rates, &questions), GTM_EPARSE);
        assert_false(gtm__word_counted(word, &counted));
        gtm_json_free(word);
        gtm_free(text);
    }
    assert_false(gtm__word_counted(NULL, &counted));
    assert_int_equal(gtm__askers_count(&rates), 0);
}

static void askers_are_checked(void **state)
{
    static const char *const right[] = {"policy all 0 0 @1",  "policy www 0 0 0 @0",
                                        "policy www 0 0 1,0", "policy all 5 1",
                                        "policy www 1 0 ",    "policy www 0 0 32770,1"};
    static const char *const wrong[] = {"",
                                        "policy",
                                        "policy nope 0 0",
                                        "group www 0 0 0",
                                        "policy www 0 0",
                                        "policy www 6 0 0",
                                        "policy www 0 2 0",
                                        "policy www 0 0 2",
                                        "policy www 0 0 0,",
                                        "policy www 0 0 0 0",
                                        "policy www 0 0 0,32768",
                                        "policy www 0 0 33024",
                                        "policy www 0 0 0,0,0,0,0,0,0,0,0",
                                        "policy all 0 0 0",
                                        "policy all 0 0 @2",
                                        "policy all 0 0 @",
                                        "policy www 0 0 0 @0 @0",
                                        "policy www 0 0 4294967296"};
    struct gtm_intent *intent = cluster_parse(intent_text);
    struct gtm__asker asker;
    char text[GTM__ASKER_BYTES];
    for (size_t i = 0; i < sizeof(right) / sizeof(right[0]); i++) {
        assert_true(gtm__asker_parse(intent, right[i], &asker));
        gtm__asker_print(intent, &asker.steered, asker.kind, asker.lists, asker.parts.count, text);
        assert_string_equal(text, right[i]);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        if (gtm__asker_parse(intent, wrong[i], &asker))
            fail_msg("taken: %s", wrong[i]);
    gtm_intent_unref(intent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_window_is_short),
        cmocka_unit_test(a_quiet_one_does_not_flicker),
        cmocka_unit_test(a_rush_is_noticed_and_one_question_is_none),
        cmocka_unit_test(thinning_keeps_the_total_and_the_large),
        cmocka_unit_test(answered_is_of_its_date),
        cmocka_unit_test(a_word_is_small_and_has_the_rate),
        cmocka_unit_test(a_wrong_word_adds_nothing),
        cmocka_unit_test(askers_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
