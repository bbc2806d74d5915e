/* SPDX-License-Identifier: Apache-2.0
 *
 * A table reads the same however it was saved; what is none is refused with its line.
 */
#include "gtm/base/csv.h"

#include "gtm/base/buf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define TEXT(s) (s), sizeof(s) - 1

static struct gtm_csv csv;
static struct gtm_error err;

static void all_forms_read_alike(void **state)
{
    static const struct {
        const char *raw;
        size_t len;
    } forms[] = {
        {TEXT("a b,n\nx,1.5\n")},
        {TEXT("\xef\xbb\xbf\"A_B\",\"N\"\r\n\"x\",\"1,5\"\r\n,\r\n")},
        {TEXT("sep=;\n# a title; of two, three\na-b;n\n\n x ;1,5")},
        {TEXT("ab\tn\rx\xc2\xa0\t15e-1\r")},
        {TEXT("ab,\tn\nx,\t1.5\n")},
        {TEXT("\xff\xfe"
              "a\0b\0;\0n\0\r\0\n\0x\0;\0"
              "1\0,\0"
              "5\0")},
    };
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        double n = 0;
        assert_int_equal(gtm_csv_open(&csv, "f", forms[i].raw, forms[i].len, &err), GTM_OK);
        assert_int_equal(gtm_csv_next(&csv, &err), 1);
        assert_int_equal(gtm_csv_column(&csv, "a|a_b|n"), 0);
        assert_int_equal(gtm_csv_column(&csv, "n"), 1);
        assert_int_equal(gtm_csv_column(&csv, "abc"), -1);
        assert_int_equal(gtm_csv_next(&csv, &err), 1);
        assert_string_equal(gtm_csv_field(&csv, 0), "x");
        assert_string_equal(gtm_csv_field(&csv, 2), "");
        assert_true(gtm_csv_number(&csv, csv.field[1], &n) && n == 1.5);
        assert_int_equal(gtm_csv_next(&csv, &err), 0);
        gtm_csv_close(&csv);
    }
}

static void quotes_hold_anything_and_lines_are_counted(void **state)
{
    assert_int_equal(gtm_csv_open(&csv, "f", TEXT("1,\"a,\"\"b\"\"\nc\"\n2,5\" disk"), &err), 0);
    assert_int_equal(gtm_csv_next(&csv, &err), 1);
    assert_string_equal(csv.field[1], "a,\"b\"\nc");
    assert_true(csv.ended);
    assert_int_equal(gtm_csv_next(&csv, &err), 1);
    assert_string_equal(csv.field[1], "5\" disk");
    assert_int_equal(csv.line, 3);
    assert_false(csv.ended);
    static const char *const none[] = {"", "nan", "inf", "0x10", "1e999", "1,50,0", "1.0,5", "-"};
    double n;
    for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++)
        assert_false(gtm_csv_number(&csv, none[i], &n));
    gtm_csv_close(&csv);
}

static void refused(const char *raw, size_t len, const char *why)
{
    assert_int_equal(gtm_csv_open(&csv, "f", raw, len, &err), GTM_OK);
    assert_int_equal(gtm_csv_next(&csv, &err), 1);
    assert_true(gtm_csv_next(&csv, &err) < 0);
    assert_int_equal(err.line, 2);
    assert_non_null(strstr(err.text, why));
    gtm_csv_close(&csv);
}

static void what_is_no_table_is_refused(void **state)
{
    refused(TEXT("first,second\n1,\"2"), "cut off");
    refused(TEXT("first,second\n1,\0\n"), "zero octet");
    for (int wide = 0; wide < 2; wide++) {
        struct gtm_buf text = {0};
        gtm_buf_adds(&text, "a,b\n");
        for (int i = 0; i <= GTM_CSV_ROW_MAX; i++)
            gtm_buf_addc(&text, wide ? ',' : 'x');
        refused(text.data, text.len, wide ? "fields" : "octets");
        gtm_buf_fini(&text);
    }
}

/* The last field of the file's last row; -1: no number, -2: it could be two. */
static double last_number(const char *raw)
{
    double n = -1;
    assert_int_equal(gtm_csv_open(&csv, "f", raw, strlen(raw), &err), GTM_OK);
    assert_int_equal(gtm_csv_heading(&csv, "price|value", &err), 1);
    while (gtm_csv_next(&csv, &err) == 1)
        if (!gtm_csv_number(&csv, csv.field[csv.count - 1], &n))
            n = csv.two_ways ? -2 : -1;
    gtm_csv_close(&csv);
    return n;
}

static void thousands_are_not_guessed(void **state)
{
    static const struct {
        const char *file;
        double value;
    } cases[] = {{"a,value\nx,1.500\n", 1.5},
                 {"a,value\nx,\"1,500\"\n", -2},
                 {"a;value\nx;1.500\n", -2},
                 {"a;value\nx;1,500\n", -2},
                 {"a;value\nx;0,500\n", 0.5},
                 {"a;value\nx;2,5\nx;1.500\n", 1500},
                 {"a;value\nx;2.5\nx;1.500\n", 1.5},
                 {"a,value\nx,2.5\nx,\"1,500\"\n", 1500},
                 {"a,value\nx,\"1,234,567.5\"\n", 1234567.5},
                 {"Load, of May\n\na;value\nx;1.234,5\n", 1234.5},
                 {"a;value\nx;1\xc2\xa0"
                  "234\n",
                  1234},
                 {"a\tvalue\n0,9 %\t1.500\n", 1500},
                 {"a;value\nm5.24xlarge;1.500\n", -2},
                 {"a;value\nx;1 234,567\n", 1234.567},
                 {"a;value\nx;12 34\n", -1}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (last_number(cases[i].file) != cases[i].value)
            fail_msg("%s gives %g", cases[i].file, last_number(cases[i].file));
}

static void times_have_one_meaning(void **state)
{
    static const char *const same[] = {"2026-03-01 17:05:00",
                                       "2026-03-01T17:05:00.000Z",
                                       "2026/3/1 17:05",
                                       "01.03.2026 17:05",
                                       "2026-03-01 18:05 +0100",
                                       "2026-03-01 12:05:00-05",
                                       "2026-03-01 17:05 UTC",
                                       "1772384700",
                                       "1772384700000",
                                       "2026-03-01 5:05 PM",
                                       "1 Mar 2026 17:05",
                                       "01-MAR-2026 17:05",
                                       "1. March 2026, 17:05",
                                       "Mar 1, 2026 5:05pm",
                                       "March 1st, 2026 @ 17:05:00.000",
                                       "2026-Mar-01 17:05",
                                       "Sun, 01 Mar 2026 17:05:00 GMT",
                                       "01/Mar/2026:18:05:00 +0100",
                                       "Mar. 1 2026 12:05 PM -05:00",
                                       "2 Mar 2026 12:05 AM +07"};
    static const char *const none[] = {"",
                                       "01/03/2026",
                                       "46082.71",
                                       "20260301",
                                       "2026-02-30",
                                       "1.3.26",
                                       "2026-03-01 17:05 PM",
                                       "1772384700e99",
                                       "01-Mar-26",
                                       "Mar 2026",
                                       "1 Mar",
                                       "30 Feb 2026",
                                       "1 Marz 2026",
                                       "1 Ma 2026",
                                       "1 Mar 2026 17:05 EST",
                                       "1 Mar 2026 17",
                                       "2026-03-01 0:05 AM",
                                       "1 2 2026"};
    int64_t ms = 0;
    for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++)
        if (!gtm_csv_time(same[i], &ms) || ms != 1772384700000)
            fail_msg("%s", same[i]);
    for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++)
        if (gtm_csv_time(none[i], &ms))
            fail_msg("%s", none[i]);
    assert_true(gtm_csv_time("2 Mar 2026", &ms) && ms == 1772409600000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_forms_read_alike),
        cmocka_unit_test(quotes_hold_anything_and_lines_are_counted),
        cmocka_unit_test(what_is_no_table_is_refused),
        cmocka_unit_test(thousands_are_not_guessed),
        cmocka_unit_test(times_have_one_meaning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
