/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/diag.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "tests/support/temp_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static char folder[TEST_TEMP_DIR_BYTES];
static char path[80];

static int setup(void **state)
{
    if (test_temp_dir_make("diag", folder) != 0)
        return -1;
    snprintf(path, sizeof(path), "%s/a.yaml", folder);
    return 0;
}

static int teardown(void **state)
{
    return test_temp_dir_remove(folder);
}

static char *printed(const struct gtm_diags *diags)
{
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    gtm_diags_print(diags, out);
    fclose(out);
    return text;
}

static void prints_the_line_and_a_mark(void **state)
{
    static const char yaml[] = "a: 1\n\tb\xc3\xa9: [x, bad]\r\n";
    struct gtm_error err = {0};
    assert_int_equal(gtm_fs_write_atomic(path, yaml, sizeof(yaml) - 1, 0600, &err), 0);
    struct gtm_diags diags = {0};
    gtm_diags_add(&diags, GTM_SEV_ERROR, path, 2, 10, "unknown word \"%s\"", "bad");
    gtm_diags_set_width(&diags, 3);
    gtm_diags_add(&diags, GTM_SEV_WARNING, path, 9, 1, "beyond the end");
    gtm_diags_add(&diags, GTM_SEV_NOTE, NULL, 0, 0, "no place");
    char want[512], *got = printed(&diags);
    snprintf(want, sizeof(want),
             "%s:2:10: error: unknown word \"bad\"\n"
             "    \tb\xc3\xa9: [x, bad]\n"
             "    \t        ^~~\n"
             "%s:9:1: warning: beyond the end\n"
             "note: no place\n",
             path, path);
    assert_string_equal(got, want);
    free(got);
    gtm_diags_fini(&diags);
}

static void terminal_escapes_and_long_lines_are_tamed(void **state)
{
    char yaml[400];
    memset(yaml, 'x', sizeof(yaml));
    memcpy(yaml + 300, "\x1b[31m\xc2\x9b!\xff", 9);
    struct gtm_error err = {0};
    assert_int_equal(gtm_fs_write_atomic(path, yaml, sizeof(yaml), 0600, &err), 0);
    struct gtm_diags diags = {0};
    gtm_diags_add(&diags, GTM_SEV_ERROR, path, 1, 301, "here");
    gtm_diags_set_width(&diags, 1000);
    char *got = printed(&diags);
    assert_null(strchr(got, '\x1b'));
    assert_null(strstr(got, "\xc2\x9b"));
    assert_null(strchr(got, '\xff'));
    assert_non_null(strstr(got, "?[31m?"));
    assert_true(strlen(got) < 400);
    free(got);
    gtm_diags_fini(&diags);
}

static void a_message_and_a_name_steer_nothing(void **state)
{
    struct gtm_diags diags = {0};
    gtm_diags_add(&diags, GTM_SEV_ERROR, "\x1b]0;x\a.yaml", 1, 1, "not '\x1b[2J\xc2\x9b%s'",
                  "\xe2\x80\xae«ü»\xe2\x81\xa6\xff\n");
    char *got = printed(&diags);
    assert_string_equal(got, "?]0;x?.yaml:1:1: error: not '?[2J?"
                             "?«ü»?"
                             "?"
                             "?'\n");
    free(got);
    gtm_diags_fini(&diags);
}

static void the_list_is_bounded(void **state)
{
    struct gtm_diags diags = {0};
    for (unsigned i = 0; i < 1000; i++)
        gtm_diags_add(&diags, GTM_SEV_ERROR, "f", i + 1, 1, "e%u", i);
    gtm_diags_add(&diags, GTM_SEV_WARNING, "f", 1, 1, "w");
    assert_int_equal(diags.count, GTM_DIAG_MAX);
    assert_int_equal(diags.errors, 1000);
    assert_int_equal(diags.warnings, 1);
    char *got = printed(&diags);
    assert_non_null(strstr(got, "(800 more errors and 1 more warnings are not shown)"));
    free(got);
    struct gtm_error err = {0};
    gtm_diags_first(&diags, &err);
    assert_int_equal(err.code, GTM_EPARSE);
    assert_string_equal(err.text, "e0 (and 999 more)");
    gtm_diags_fini(&diags);
}

/* However many warnings came before: who is refused sees why. */
static void an_error_takes_the_place_of_a_warning(void **state)
{
    struct gtm_diags diags = {0};
    for (unsigned i = 0; i < 2 * GTM_DIAG_MAX; i++)
        gtm_diags_add(&diags, GTM_SEV_WARNING, "f", i + 1, 1, "w%u", i);
    gtm_diags_add(&diags, GTM_SEV_ERROR, "f", 7, 3, "reason");
    gtm_diags_add(&diags, GTM_SEV_ERROR, "f", 8, 3, "another");
    assert_int_equal(diags.count, GTM_DIAG_MAX);
    assert_string_equal(diags.items[GTM_DIAG_MAX - 2].text, "reason");
    assert_string_equal(diags.items[GTM_DIAG_MAX - 1].text, "another");
    assert_string_equal(diags.items[GTM_DIAG_MAX - 3].text, "w197");
    assert_int_equal(diags.warnings, 2 * GTM_DIAG_MAX);
    gtm_diags_fini(&diags);
}

static void first_skips_warnings(void **state)
{
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    gtm_diags_add(&diags, GTM_SEV_WARNING, "f", 1, 1, "w");
    gtm_diags_first(&diags, &err);
    assert_int_equal(err.code, 0);
    gtm_diags_add(&diags, GTM_SEV_ERROR, "f", 3, 4, "e");
    gtm_diags_first(&diags, &err);
    char out[100];
    assert_string_equal(gtm_error_format(&err, out, sizeof(out)), "f:3:4: e");
    gtm_diags_fini(&diags);
}

static void an_error_counts_even_without_memory(void **state)
{
    for (unsigned n = 1; n <= 3; n++) {
        struct gtm_diags diags = {0};
        struct gtm_error err = {0};
        gtm_mem_fail_at(n, 0);
        gtm_diags_add(&diags, GTM_SEV_ERROR, "f", 1, 1, "e");
        gtm_mem_fail_at(0, 0);
        assert_int_equal(diags.errors, 1);
        assert_int_equal(diags.count, 0);
        gtm_diags_first(&diags, &err);
        assert_int_equal(err.code, GTM_EPARSE);
        gtm_diags_fini(&diags);
    }
}

static void moves_all_and_says_the_first_error(void **state)
{
    struct gtm_diags from = {0}, to = {0};
    assert_null(gtm_diags_move(&from, &to));
    gtm_diags_add(&to, GTM_SEV_ERROR, "b", 1, 1, "there before");
    gtm_diags_add(&from, GTM_SEV_WARNING, "a", 1, 1, "doubtful");
    gtm_diags_add(&from, GTM_SEV_ERROR, "a", 2, 3, "100 %s wrong", "%");
    char *first = gtm_diags_move(&from, &to);
    assert_string_equal(first, "a:2:3: 100 % wrong");
    gtm_free(first);
    assert_int_equal(from.count, 0);
    assert_int_equal(to.count, 3);
    assert_int_equal(to.errors, 2);
    assert_int_equal(to.warnings, 1);
    assert_string_equal(to.items[2].text, "100 % wrong");
    for (int i = 0; i < GTM_DIAG_MAX + 5; i++)
        gtm_diags_add(&from, GTM_SEV_ERROR, "a", 1, 1, "x");
    first = gtm_diags_move(&from, &to);
    assert_non_null(strstr(first, "more"));
    gtm_free(first);
    assert_int_equal(to.errors, 2 + GTM_DIAG_MAX + 5);
    gtm_diags_fini(&to);
}

static void what_is_quoted_can_be_hidden(void **state)
{
    static const char *const cases[][2] = {
        {"expected a type, not \"hunter2\"", "expected a type, not \"*\""},
        {"unknown key 'hunter2' in zone 'b' (did you mean 'c'?)", "unknown key '*'?)"},
        {"the zone's name is 'hunter \"2\"' here", "the zone's name is '*' here"},
        {"not \"hunter2\" 'x", "not \"*\""}, /* cut */
        {"not \"hunter", "not \"*\""},
        {"not \"h", "not \"*"},
        {"not \"a \"hunter", "not \"*\""},
        {"not \"", "not \""},
        {"expected ')'", "expected ')'"},
        {"')' without '('", "')' without '('"},
        {"expected ')', not \"hunter2\"", "expected ')', not \"*\""},
        {"no quotes, the zone's end", "no quotes, the zone's end"},
        {"", ""},
    };
    char text[100];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(text, sizeof(text), "%s", cases[i][0]);
        gtm_diag_hide(text);
        assert_string_equal(text, cases[i][1]);
    }
    snprintf(text, sizeof(text), "pool 'a': /x.zone:3:15: not 'hunter2'; the old one stays");
    gtm_diag_hide_placed(text);
    assert_string_equal(text, "pool 'a': /x.zone:3:15: not '*'; the old one stays");
    snprintf(text, sizeof(text), "https://a:1: 'b': /etc/prices.csv:3: no price: 'hunter2'");
    gtm_diag_hide_placed(text);
    assert_string_equal(text, "https://a:1: 'b': /etc/prices.csv:3: no price: '*'");
    snprintf(text, sizeof(text), "http://[::1]:2379: no 'answer' at 10:20");
    gtm_diag_hide_placed(text);
    assert_string_equal(text, "http://[::1]:2379: no 'answer' at 10:20");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(prints_the_line_and_a_mark),
        cmocka_unit_test(terminal_escapes_and_long_lines_are_tamed),
        cmocka_unit_test(a_message_and_a_name_steer_nothing),
        cmocka_unit_test(the_list_is_bounded),
        cmocka_unit_test(an_error_takes_the_place_of_a_warning),
        cmocka_unit_test(first_skips_warnings),
        cmocka_unit_test(moves_all_and_says_the_first_error),
        cmocka_unit_test(an_error_counts_even_without_memory),
        cmocka_unit_test(what_is_quoted_can_be_hidden),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
