/* SPDX-License-Identifier: Apache-2.0
 *
 * Lost rows as SQL and CSV, from files that are sound or damaged.
 */
#include "replication/core/lost_rows/lost_rows.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define TABLE "table\tshop\tpublic\titems\t1663/1\tkp\tid\tnote\n"

static struct gtm_buf out;

/* Returns whether all lines were understood. */
static bool export_text(bool csv, const char *text)
{
    struct repl_lost_export export = {.csv = csv};
    struct gtm_buf omitted = {0};
    bool ok = true;
    gtm_buf_clear(&out);
    gtm_buf_adds(&out, "");
    for (const char *line = text; ok && *line; line = strchr(line, '\n') + 1) {
        ok = repl_lost_export_line(&export, line, &out, &omitted);
        gtm_buf_clear(&omitted);
    }
    repl_lost_export_end(&export, ok ? &out : NULL);
    gtm_buf_fini(&omitted);
    return ok;
}

static void any_bytes_come_back_from_a_field(void **state)
{
    static const char value[] = "\\N\t\n\r\0\\0 \xFF\\";
    struct gtm_buf text = {0};
    struct repl_lost_line line = {0};
    (void)state;
    repl_lost_add_bytes(&text, value, sizeof(value) - 1);
    repl_lost_add_text(&text, "\\N");
    repl_lost_add_text(&text, NULL);
    repl_lost_add_text(&text, "");
    assert_true(repl_lost_parse(text.data, &line));
    assert_int_equal(line.count, 5);
    assert_int_equal(line.fields[1].len, sizeof(value) - 1);
    assert_memory_equal(line.fields[1].text, value, sizeof(value));
    assert_string_equal(line.fields[2].text, "\\N");
    assert_true(line.fields[3].is_null && !line.fields[4].is_null);
    repl_lost_line_fini(&line);
    gtm_buf_fini(&text);
}

static void a_spreadsheet_runs_no_cell(void **state)
{
    (void)state;
    assert_true(export_text(true, TABLE "insert\t7\tT\t\t-1.5e-7\t-1+cmd\n"
                                        "insert\t7\tT\t\t@a\t\\t=1\n"
                                        "insert\t7\tT\t\t\\N\t\n"));
    assert_string_equal(out.data,
                        "table,change,transaction,committed,\"id\",\"note\"\n"
                        "\"shop.public.items\",insert,\"7\",\"T\",\"-1.5e-7\",\"'-1+cmd\"\n"
                        "\"shop.public.items\",insert,\"7\",\"T\",\"'@a\",\"'\t=1\"\n"
                        "\"shop.public.items\",insert,\"7\",\"T\",,\"\"\n");
}

static void no_text_leaves_its_comment(void **state)
{
    (void)state;
    assert_true(
        export_text(false, "omitted\ta\\nDROP b\n" TABLE "update\t7\tT\t(0,1)\t1\t\\nDROP c\n"));
    assert_null(strstr(out.data, "\nDROP"));
    assert_non_null(strstr(out.data, "expect_one(0); -- transaction 7 updated"));
}

static void a_damaged_file_commits_nothing(void **state)
{
    static const char *const files[] = {"insert\t7\tT\t\t1\ta\n", TABLE "insert\t7\tT\t\t1\n",
                                        TABLE "upsert\t7\tT\t\t1\ta\n", TABLE "\n",
                                        "table\tshop\tpublic\titems\t1\tk\tid\tnote\n"};
    (void)state;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        assert_false(export_text(false, files[i]));
        assert_null(strstr(out.data, "COMMIT"));
    }
    assert_true(export_text(false, TABLE "insert\t7\tT\t\t1\ta\n"));
    assert_non_null(strstr(out.data, "VALUES ('1', 'a');\n"));
    assert_string_equal(strstr(out.data, "COMMIT"), "COMMIT;\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_bytes_come_back_from_a_field),
                                       cmocka_unit_test(a_spreadsheet_runs_no_cell),
                                       cmocka_unit_test(no_text_leaves_its_comment),
                                       cmocka_unit_test(a_damaged_file_commits_nothing)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    gtm_buf_fini(&out);
    return failed;
}
