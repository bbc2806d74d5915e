/* SPDX-License-Identifier: Apache-2.0
 *
 * Tests of gtm/base/str.
 */
#include "gtm/base/str.h"
#include "tests/support/unit.h"

static void test_index_is_of_the_first_whole_word(void **state)
{
    (void)state;
    static const char *const words[] = {"up", "down", "", "down"};
    assert_int_equal(GTM_STR_INDEX(words, "down"), 1);
    assert_int_equal(GTM_STR_INDEX(words, ""), 2);
    assert_int_equal(GTM_STR_INDEX(words, "dow"), -1);
    assert_int_equal(GTM_STR_INDEX(words, NULL), -1);
    assert_int_equal(gtm_str_index(words, 1, "down"), -1);
}

static void test_append_cuts_at_the_end_of_the_field(void **state)
{
    (void)state;
    char text[8] = "ab";
    gtm_str_append(text, sizeof(text), "%d", 12);
    assert_string_equal(text, "ab12");
    gtm_str_append(text, sizeof(text), "%s", "cdefgh");
    assert_string_equal(text, "ab12cde");
    gtm_str_append(text, sizeof(text), "x");
    assert_string_equal(text, "ab12cde");
}

GTM_PRINTF(3, 4) static void format(char *out, size_t bytes, const char *fmt, ...)
{
    GTM_VSNPRINTF(out, bytes, fmt);
}

static void test_variable_arguments_are_cut_to_the_field(void **state)
{
    (void)state;
    char text[6];
    format(text, sizeof(text), "%s-%d", "ab", 12345);
    assert_string_equal(text, "ab-12");
}

static void test_a_path_ends_at_the_first_null_and_is_cut_to_the_field(void **state)
{
    char text[6];
    assert_true(GTM_STR_PATH(text, sizeof(text), "a", "", "bc"));
    assert_string_equal(text, "a//bc");
    assert_true(GTM_STR_PATH(text, sizeof(text), "a", NULL, "b"));
    assert_string_equal(text, "a");
    assert_false(GTM_STR_PATH(text, sizeof(text), "ab", "cde"));
    assert_string_equal(text, "ab/cd");
    assert_false(GTM_STR_PATH(text, sizeof(text), "abcde", ""));
    assert_string_equal(text, "abcde");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_index_is_of_the_first_whole_word),
        cmocka_unit_test(test_append_cuts_at_the_end_of_the_field),
        cmocka_unit_test(test_variable_arguments_are_cut_to_the_field),
        cmocka_unit_test(test_a_path_ends_at_the_first_null_and_is_cut_to_the_field),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
