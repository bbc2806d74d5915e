/* SPDX-License-Identifier: Apache-2.0
 *
 * The readers of base64 refuse what OpenSSL alone would let pass.
 */
#include "gtm/base/base64.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void the_examples_of_rfc_4648_fit_exactly(void **state)
{
    static const char *const good[] = {"Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        uint8_t out[8] = {0};
        size_t len = 0;
        assert_int_equal(gtm_base64_read(good[i], strlen(good[i]), out, i, &len), GTM_ELIMIT);
        assert_int_equal(gtm_base64_read(good[i], strlen(good[i]), out, i + 1, &len), GTM_OK);
        assert_int_equal(len, i + 1);
        assert_memory_equal(out, "foobar", len);
    }
}

static void anything_else_is_refused(void **state)
{
    static const char *const bad[] = {"Zg",       "Zg=",      "Z===",     "====",     "Zg=v",
                                      "Zh==",     "Zm9=",     "Zg==Zm9v", "=m9vZm9v", "Zm9*Zm9v",
                                      "----Zm9v", "Zm9v----", "Zm9\xf6"};
    uint8_t out[16];
    size_t len = 0;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        size_t n = strlen(bad[i]);
        assert_int_equal(gtm_base64_read(bad[i], n, out, sizeof(out), &len), GTM_EPARSE);
        assert_int_equal(gtm_base64_read_spaced(bad[i], n, out, sizeof(out), &len), GTM_EPARSE);
    }
}

static void only_one_reader_takes_blanks(void **state)
{
    static const char *const spaced[] = {"    Zm9vYg==", "Zm9v\r\n\r\nYg==", "Zm 9v\tYg= =\n"};
    uint8_t out[16];
    size_t len = 0;
    for (size_t i = 0; i < sizeof(spaced) / sizeof(spaced[0]); i++) {
        assert_int_equal(gtm_base64_read(spaced[i], 12, out, sizeof(out), &len), GTM_EPARSE);
        assert_int_equal(gtm_base64_read_spaced(spaced[i], 12, out, 4, &len), GTM_OK);
        assert_int_equal(len, 4);
        assert_memory_equal(out, "foob", 4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_examples_of_rfc_4648_fit_exactly),
        cmocka_unit_test(anything_else_is_refused),
        cmocka_unit_test(only_one_reader_takes_blanks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
