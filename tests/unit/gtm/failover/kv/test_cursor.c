/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys at their bounds, classes that overlap, and what a cursor and a page are read as.
 */
#include "gtm/failover/kv/cursor.h"

#include "gtm/base/mem.h"
#include "tests/support/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define OCTETS(text) etcdc_bytes(text, sizeof(text) - 1)
#define CURSOR(v, source, classes)                                                               \
    "{\"v\":" v ",\"source\":\"" source "\",\"layout\":\"l\",\"by\":\"n\",\"classes\":[" classes \
    "]}"
#define ONE "{\"revision\":1,\"held\":0,\"at_ms\":0}"

static void same(const struct kv_key *key, struct etcdc_buf wanted)
{
    assert_int_equal(key->n, wanted.n);
    assert_memory_equal(key->p, wanted.p, wanted.n);
}

static void no_range_reaches_our_own_keys(void **state)
{
    struct kv_key from, end;
    kv_key_range("", &from, &end);
    same(&from, OCTETS("\0"));
    same(&end, OCTETS(KV_OWN_KEYS));
    kv_key_range("a/", &from, &end);
    same(&end, OCTETS("a0"));
    kv_key_range("\xf4\x8f\xbf\xbf", &from, &end); /* the last character */
    assert_true(kv_compare(kv_buf(&end), OCTETS(KV_OWN_KEYS)) < 0);
}

static void the_next_key_is_behind_one_of_any_length(void **state)
{
    static char text[2 * ETCDC_KEY_MAX];
    const size_t lengths[] = {1, KV_KEY_MAX, KV_KEY_MAX + 1, sizeof(text)};
    struct kv_key next, letter;
    memset(text, 'k', sizeof(text));
    for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
        struct etcdc_buf key = etcdc_bytes(text, lengths[i]);
        kv_key_next(&next, key);
        assert_true(kv_compare(key, kv_buf(&next)) < 0);
        assert_true(kv_compare(kv_buf(&next), OCTETS("l")) < 0);
        assert_true(kv_key_set(&letter, KV_DEAD_KEYS, key).n <= ETCDC_KEY_MAX);
    }
}

static void a_key_is_of_the_first_class_that_fits(void **state)
{
    const struct kv_classes classes = {{"a/b", "a/", "a/c", ""}, 4, ""};
    const struct {
        const char *key, *until;
        unsigned class;
    } cases[] = {{"A", "a/", 3},     {"a/", "a/b", 1}, {"a/b", "a/c", 0},
                 {"a/c1", "a/d", 1}, {"a/d", "a0", 1}, {"a0", KV_OWN_KEYS, 3}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct kv_key end;
        kv_key_set(&end, "", OCTETS(KV_OWN_KEYS));
        kv_class_until(&classes, etcdc_str(cases[i].key), &end);
        same(&end, etcdc_str(cases[i].until));
        assert_int_equal(kv_class_of(&classes, etcdc_str(cases[i].key)), cases[i].class);
    }
}

static void a_cursor_comes_back_whole(void **state)
{
    struct kv_cursor back;
    const struct kv_cursor cursor = {
        .source = UINT64_MAX - 1,
        .layout = "0123456789abcdef",
        .by = "n/\"1",
        .halted = true,
        .count = 2,
        .classes = {{7, 3, 1798000000000}, {(INT64_C(1) << 53) - 1, 0, 0}}};
    char *text = kv_cursor_print(&cursor);
    assert_true(kv_cursor_parse(etcdc_str(text), &back));
    assert_true(back.source == cursor.source && back.halted && !back.dead && back.count == 2);
    assert_string_equal(back.by, cursor.by);
    assert_string_equal(back.layout, cursor.layout);
    assert_memory_equal(back.classes, cursor.classes, sizeof(back.classes));
    gtm_free(text);
}

static void a_cursor_that_is_not_understood_is_none(void **state)
{
    struct kv_cursor cursor;
    const char *const bad[] = {
        "",
        "[]",
        CURSOR("2", "000000000000000a", ONE),
        CURSOR("1", "a", ONE),
        CURSOR("1", "000000000000000a", ""),
        CURSOR("1", "000000000000000a", "{\"revision\":-1,\"held\":0,\"at_ms\":0}"),
        CURSOR("1", "000000000000000a", "{\"revision\":1,\"at_ms\":0}"),
        CURSOR("1", "000000000000000a",
               ONE "," ONE "," ONE "," ONE "," ONE "," ONE "," ONE "," ONE "," ONE)};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(kv_cursor_parse(etcdc_str(bad[i]), &cursor));
    assert_true(kv_cursor_parse(etcdc_str(CURSOR("1", "000000000000000a", ONE)), &cursor));
    assert_true(cursor.dead); /* unless it says that there are none */
}

static void pages(void **state)
{
    const char *const bad[] = {"",     ".61",   "1.",    "1.6",
                               "1.6G", "-1.61", "1.61.", "1234567890123456789.61"};
    struct kv_key from;
    int64_t revision;
    char *text = kv_page_print(12, OCTETS("a\0\xff"));
    assert_true(kv_page_parse(text, &revision, &from));
    assert_int_equal(revision, 12);
    same(&from, OCTETS("a\0\xff"));
    gtm_free(text);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(kv_page_parse(bad[i], &revision, &from));
}

static void a_cursor_of_0_3_0_is_read_and_written_alike(void **state)
{
    const char *text = "{'v':1,'source':'00000000000000af','layout':'0123456789abcdef','by':'n/1',"
                       "'dead':false,'halted':false,'classes':[{'revision':7,'held':0,'at_ms':5}]}";
    struct kv_cursor cursor;
    assert_true(kv_cursor_parse(etcdc_str(test_stored(text)), &cursor));
    assert_true(cursor.source == 0xaf && !cursor.dead && cursor.classes[0].at_ms == 5);
    assert_stored_text(kv_cursor_print(&cursor), text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_range_reaches_our_own_keys),
        cmocka_unit_test(the_next_key_is_behind_one_of_any_length),
        cmocka_unit_test(a_key_is_of_the_first_class_that_fits),
        cmocka_unit_test(a_cursor_comes_back_whole),
        cmocka_unit_test(a_cursor_that_is_not_understood_is_none),
        cmocka_unit_test(pages),
        cmocka_unit_test(a_cursor_of_0_3_0_is_read_and_written_alike),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
