/* SPDX-License-Identifier: Apache-2.0
 *
 * Emergency overrides, as 0.3.0 saved and sent them.
 */
#include "gtm/operations/emergency/text.h"
#include "tests/support/stored.h"

#define ONE(order, region, lasts, seen, guess)                                       \
    "{'id':'000000000000001-0123456789ab','region':'" region "','order':'" order     \
    "','lasts_ms':" lasts ",'given_ms':-4,'seen_ms':" seen                           \
    ",'who':'ana','role':'admin','node':'n1','reason':'','rules':'a','ended':false," \
    "'age_ms':500,'guess_ms':" guess "}"

static const struct policy_moment now = {1000, INT64_C(1800000000000)};
static struct policy_words words;

static void take(void *ctx, struct policy_urgency *word)
{
    words.all[words.count++] = *word;
}

static int parse(const char *quoted)
{
    struct gtm_json *list = test_json_quoted(quoted);
    words.count = 0;
    int rc = gtm_words_parse(list, now, take, NULL, &(struct gtm_error){0});
    gtm_json_free(list);
    return rc;
}

static void a_list_is_read_and_written_alike(void **state)
{
    const char *text =
        "[" ONE("drain", "eu", "60000", "3", "-1") "," ONE("auto", "us", "0", "0", "700") "]";
    assert_int_equal(parse(text), GTM_OK);
    assert_true(words.count == 2 && words.all[0].drain && !words.all[1].drain);
    assert_true(words.all[0].measured && words.all[0].born_ms == 500 && !words.all[1].measured);
    assert_stored_json(gtm_words_print(&words, now), text);
}

static void a_list_is_taken_whole_or_not_at_all(void **state)
{
    const char *const bad[] = {"[" ONE("drain", "eu", "1", "0", "0") ",{}]",
                               "[" ONE("drain", "E U", "1", "0", "0") "]",
                               "[" ONE("drain", "eu", "-1", "0", "0") "]",
                               "[" ONE("drain", "eu", "999999999999", "0", "0") "]",
                               "[" ONE("drain", "eu", "1", "0", "-2") "]"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(parse(bad[i]), GTM_EPARSE);
        assert_int_equal(words.count, 0);
    }
    assert_int_equal(parse("[{'order':'later'}," ONE("drain", "eu", "1", "'x'", "0") "]"), GTM_OK);
    assert_true(words.count == 1 && words.all[0].seen_ms == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_is_read_and_written_alike),
        cmocka_unit_test(a_list_is_taken_whole_or_not_at_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
