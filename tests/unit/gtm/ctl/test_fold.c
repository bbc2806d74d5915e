/* SPDX-License-Identifier: Apache-2.0
 *
 * Lines and tables that fit into the terminal.
 */
#include "gtm/ctl/show.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void assert_folded(const char *text, size_t at, size_t indent, size_t limit,
                          const char *want)
{
    struct gtm_buf out = {0};

    ctl_fold(&out, text, &(struct ctl_fold){at, indent, limit});
    gtm_buf_adds(&out, "");
    assert_string_equal(out.data, want);
    gtm_buf_fini(&out);
}

static void text_is_folded_at_blanks(void **state)
{
    (void)state;
    assert_folded("", 0, 0, 20, "");
    assert_folded("a word or two", 0, 0, 0, "a word or two");
    assert_folded("a word or two", 0, 2, 13, "a word or two");
    assert_folded("a word or two", 0, 2, 12, "a word or\n  two");
    assert_folded("a word or two", 6, 2, 12, "a word\n  or two");
    assert_folded("one/two/three", 0, 2, 9, "one/two/\n  three");
    assert_folded("abcdefghij", 0, 2, 6, "abcdef\n  ghij");
    assert_folded("abc", 30, 28, 20,
                  "a\n                            b\n                            c");
}

static void columns_count_and_not_octets(void **state)
{
    (void)state;
    assert_folded("éééé éé", 0, 0, 4, "éééé\néé");
    assert_folded("日本 語", 0, 0, 5, "日本\n語");
    assert_folded("日本語", 0, 0, 3, "日\n本\n語"); /* two columns each */
    assert_folded("\033[31mdown\033[0m now", 0, 0, 8, "\033[31mdown\033[0m now");
    assert_folded("\xff\xff\xff", 0, 0, 2, "\xff\xff\n\xff");
}

static void lines_keep_their_beginning(void **state)
{
    (void)state;
    struct gtm_buf out = {0};

    gtm_buf_adds(&out, "short\n   1. a step that is long\nA 1  B 2  C 3  D 4 x\n");
    ctl_fold_lines(&out, 20);
    assert_string_equal(out.data,
                        "short\n   1. a step that is\n      long\nA 1  B 2  C 3  D 4 x\n");
    gtm_buf_fini(&out);
}

static const struct ctl_column columns[] = {{"NAME", "name", CTL_COL_TEXT, false, false},
                                            {"REGION", "region", CTL_COL_TEXT, false, false},
                                            {"HEALTH", "health", CTL_COL_WORD, false, false},
                                            {"AT", "at", CTL_COL_TEXT, false, false},
                                            {"DETAIL", "detail", CTL_COL_LINE, false, false},
                                            {"HINT", "hint", CTL_COL_NEXT, false, false},
                                            {0}};

static void assert_table(const char *terminal, const char *want)
{
    static const char text[] =
        "[{\"name\":\"www-east\",\"region\":\"east\",\"health\":\"down\",\"at\":\"192.0.2.1\","
        "\"detail\":\"connection refused by the server\",\"hint\":\"look at it\"},"
        "{\"name\":\"www-west\",\"region\":\"west\",\"health\":\"up\",\"at\":\"192.0.2.2\","
        "\"detail\":null,\"hint\":null}]";
    struct ctl ctl = {.output = CTL_TABLE};
    struct gtm_json *items = gtm_json_parse(text, sizeof(text) - 1, NULL);
    struct gtm_buf out = {0};

    assert_non_null(items);
    if (terminal)
        setenv("COLUMNS", terminal, 1);
    else
        unsetenv("COLUMNS");
    ctl_table(&ctl, &out, items, columns);
    unsetenv("COLUMNS");
    assert_string_equal(out.data, want);
    gtm_buf_fini(&out);
    gtm_json_free(items);
}

static void a_table_loses_nothing(void **state)
{
    (void)state;
    /* A program reads it: a line for each row, whatever its length. */
    assert_table(
        NULL, "NAME      REGION  HEALTH  AT         DETAIL                            HINT\n"
              "www-east  east    down    192.0.2.1  connection refused by the server  look at it\n"
              "www-west  west    up      192.0.2.2  -                                 -\n");
    /* The next step always has a line of its own. */
    assert_table("200", "NAME      REGION  HEALTH  AT         DETAIL\n"
                        "www-east  east    down    192.0.2.1  connection refused by the server\n"
                        "    next: look at it\n"
                        "www-west  west    up      192.0.2.2  -\n");
    assert_table("68", "NAME      REGION  HEALTH  AT         DETAIL\n"
                       "www-east  east    down    192.0.2.1  connection refused by the\n"
                       "                                     server\n"
                       "    next: look at it\n"
                       "www-west  west    up      192.0.2.2  -\n");
    assert_table("40", "NAME      REGION  HEALTH  AT\n"
                       "www-east  east    down    192.0.2.1\n"
                       "    connection refused by the server\n"
                       "    next: look at it\n"
                       "www-west  west    up      192.0.2.2\n");
    assert_table("26", "NAME      REGION  HEALTH\n"
                       "www-east  east    down\n"
                       "    at 192.0.2.1\n"
                       "    connection refused by\n"
                       "      the server\n"
                       "    next: look at it\n"
                       "www-west  west    up\n"
                       "    at 192.0.2.2\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(text_is_folded_at_blanks),
        cmocka_unit_test(columns_count_and_not_octets),
        cmocka_unit_test(lines_keep_their_beginning),
        cmocka_unit_test(a_table_loses_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
