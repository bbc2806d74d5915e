/* SPDX-License-Identifier: Apache-2.0
 *
 * Text as people save it becomes clean UTF-8, or an error with its cause and place.
 */
#include "gtm/base/text.h"

#include "gtm/base/idn.h"
#include "gtm/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define TEXT(s) (s), sizeof(s) - 1

static void forms_give_the_same_text(void **state)
{
    static const struct {
        const char *raw;
        size_t len;
        const char *clean;
        size_t clean_len;
    } cases[] = {
        {TEXT(""), TEXT("")},
        {TEXT("a\nb\n"), TEXT("a\nb\n")},
        {TEXT("\xef\xbb\xbf"), TEXT("")},
        {TEXT("\xef\xbb\xbf\xef\xbb\xbf"
              "a"),
         TEXT("a")},
        {TEXT("\xef\xbb\xbf"
              "a\r\nb\r\n"),
         TEXT("a\nb\n")},
        {TEXT("a\r\r\nb"), TEXT("a\nb")}, /* converted twice */
        {TEXT("a\rb\r\r"), TEXT("a\nb\n\n")},
        {TEXT("a\rb\nc\r"),
         TEXT("a\rb\nc\r")}, /* no line end of any system: the reader's to judge */
        {TEXT("\xff\xfe"
              "a\0\r\0\n\0\xfc\0"),
         TEXT("a\n\xc3\xbc")},
        {TEXT("\xfe\xff\0a\x20\xac\xd8\x3d\xde\x00"), TEXT("a\xe2\x82\xac\xf0\x9f\x98\x80")},
        {TEXT("\xff\xfe"), TEXT("")},
        {TEXT("a\0bc"), TEXT("a\0bc")},
        {TEXT("\xe4\xff\xfe"), TEXT("\xe4\xff\xfe")}, /* no UTF-8: not judged here */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_text text;
        struct gtm_error err = {0};
        char *data = gtm_malloc(cases[i].len + 1);
        size_t len = cases[i].len;
        memcpy(data, cases[i].raw, len);
        data[len] = '\0';
        assert_int_equal(gtm_text_open(&text, cases[i].raw, len, &err), GTM_OK);
        assert_int_equal(text.len, cases[i].clean_len);
        assert_memory_equal(text.data, cases[i].clean, text.len);
        gtm_text_close(&text);
        assert_int_equal(gtm_text_clean(&data, &len, &err), GTM_OK);
        assert_int_equal(len, cases[i].clean_len);
        assert_memory_equal(data, cases[i].clean, len + 1);
        gtm_free(data);
    }
}

static void damage_has_a_cause_and_a_place(void **state)
{
    static const struct {
        const char *raw;
        size_t len;
        unsigned line, col;
        const char *text;
    } cases[] = {
        {TEXT("\xff\xfe"
              "a\0\n\0b\0c"),
         2, 2, "UTF-16"}, /* ends in half a character */
        {TEXT("\xff\xfe"
              "a\0\x00\xdc"),
         1, 2, "UTF-16"}, /* half a pair */
        {TEXT("\xff\xfe\x00\xd8"
              "a\0"),
         1, 1, "UTF-16"},
        {TEXT("\xff\xfe\0\0a\0\0\0"), 1, 1, "UTF-32"},
        {TEXT("\0\0\xfe\xff\0\0\0a"), 1, 1, "UTF-32"},
        {TEXT("a\0b\0"), 1, 1, "UTF-16 without a byte order mark"},
        {TEXT("\0a\0b"), 1, 1, "UTF-16 without a byte order mark"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_text text;
        struct gtm_error err = {0};
        assert_int_equal(gtm_text_open(&text, cases[i].raw, cases[i].len, &err), GTM_EPARSE);
        assert_int_equal(text.len, 0);
        assert_int_equal(err.line, cases[i].line);
        assert_int_equal(err.col, cases[i].col);
        assert_non_null(strstr(err.text, cases[i].text));
        assert_non_null(strstr(err.text, "save it as UTF-8"));
    }
}

static void no_memory_is_said(void **state)
{
    struct gtm_text text;
    struct gtm_error err = {0};
    gtm_mem_fail_at(1, 0);
    assert_int_equal(gtm_text_open(&text, TEXT("a\r\nb"), &err), GTM_ENOMEM);
    gtm_mem_fail_at(1, 0);
    assert_int_equal(gtm_text_open(&text, TEXT("\xfe\xff\0a"), &err), GTM_ENOMEM);
    gtm_mem_fail_at(0, 0);
    assert_int_equal(text.len, 0);
}

static void lookalikes_are_told_apart(void **state)
{
    char out[GTM_GLYPH_TEXT], s[] = "a\xc2\xa0"
                                    "b\xe2\x80\x8b"
                                    "c\xc3\xa4\xe4";
    size_t len;
    assert_int_equal(gtm_glyph(TEXT("\xc2\xa0"), &len), GTM_GLYPH_BLANK);
    assert_int_equal(len, 2);
    assert_int_equal(gtm_glyph(TEXT("\xe2\x80\x9c"), &len), GTM_GLYPH_QUOTE);
    assert_int_equal(gtm_glyph(TEXT("\xef\xbb\xbf"), &len), GTM_GLYPH_HIDDEN);
    assert_int_equal(gtm_glyph(TEXT("\xe2\x80\x8d"), &len), GTM_GLYPH_PLAIN); /* joins letters */
    assert_int_equal(gtm_glyph(TEXT("\xe2\x80"), &len), GTM_GLYPH_PLAIN);
    assert_int_equal(len, 1);
    assert_string_equal(gtm_glyph_text(TEXT("\xc2\xa0"), out), "a no-break space (U+00A0)");
    assert_int_equal(gtm_glyph_find(s, sizeof(s) - 1, 0), 1);
    assert_int_equal(gtm_glyph_find(s, sizeof(s) - 1, 3), 4);
    assert_int_equal(gtm_glyph_fold(s, sizeof(s) - 1), 7);
    assert_string_equal(s, "a bc\xc3\xa4\xe4");
}

static void names_become_ascii_or_say_why_not(void **state)
{
    static const struct {
        const char *name, *ascii, *error;
    } cases[] = {
        {"www.example.com", "www.example.com", NULL},
        {"*.M\xc3\xbcnchen.example.", "*.xn--mnchen-3ya.example.", NULL},
        {"stra\xc3\x9f"
         "e",
         "xn--strae-oqa", NULL},
        {"\\195\\188.\xc3\xbc", "\\195\\188.xn--tda", NULL},
        {"\xe2\x98\x95.example", NULL, "cannot be written as xn--"},
        {"m\xfcnchen", NULL, "octet 252 is no UTF-8"},
        {"\xc3\xbc"
         "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
         NULL, "cannot be written as xn--"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char out[GTM_IDN_MAX];
        struct gtm_error err = {0};
        int rc = gtm_idn_name(cases[i].name, strlen(cases[i].name), false, out, &err);
        assert_int_equal(rc, cases[i].ascii ? GTM_OK : GTM_EPARSE);
        if (cases[i].ascii)
            assert_string_equal(out, cases[i].ascii);
        else
            assert_non_null(strstr(err.text, cases[i].error));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forms_give_the_same_text),
        cmocka_unit_test(damage_has_a_cause_and_a_place),
        cmocka_unit_test(no_memory_is_said),
        cmocka_unit_test(lookalikes_are_told_apart),
        cmocka_unit_test(names_become_ascii_or_say_why_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
