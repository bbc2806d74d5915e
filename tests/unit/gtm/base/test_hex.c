/* SPDX-License-Identifier: Apache-2.0
 *
 * Digits and back.
 */
#include "gtm/base/hex.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void every_octet_comes_back_from_either_case(void **state)
{
    (void)state;
    uint8_t all[256], back[256];
    char text[2 * sizeof all + 1];
    size_t len = 0;
    for (size_t i = 0; i < sizeof all; i++)
        all[i] = (uint8_t)i;
    gtm_hex(all, sizeof all, text);
    assert_string_equal(text + 506, "fdfeff");
    assert_true(gtm_hex_read(text, back, sizeof back, &len));
    assert_memory_equal(all, back, sizeof all);
    gtm_hex_upper(all, sizeof all, text);
    assert_string_equal(text + 506, "FDFEFF");
    assert_true(gtm_hex_read(text, back, sizeof back, &len));
    assert_int_equal(len, sizeof all);
    assert_memory_equal(all, back, sizeof all);
}

static void anything_else_is_refused(void **state)
{
    (void)state;
    static const char *const bad[] = {"a", "0g", "00 ", "00:11", "001122"};
    uint8_t out[2];
    size_t len = 0;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(gtm_hex_read(bad[i], out, sizeof out, &len));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_octet_comes_back_from_either_case),
                                       cmocka_unit_test(anything_else_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
