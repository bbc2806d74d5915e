/* SPDX-License-Identifier: Apache-2.0
 *
 * When the times of checks are written again, and what is read of a damaged object.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/traffic/verdicts/rtt.h"

#include <stdio.h>
#include <string.h>

static struct gtm_json *doc(const char *figures)
{
    char text[200];
    if (!figures)
        return NULL;
    snprintf(text, sizeof(text), "{\"v\":1,\"us\":%s}", figures);
    return gtm_json_parse(text, strlen(text), NULL);
}

static void a_calm_day_writes_nothing(void **state)
{
    static const struct {
        const char *stored, *now;
        uint64_t age_ms;
        bool due;
    } cases[] = {
        {NULL, "{}", UINT64_MAX, false},
        {NULL, "{\"p/a\":900}", UINT64_MAX, true},
        {"{\"p/a\":900}", "{\"p/a\":4000}", UINT64_MAX, false},
        {"{\"p/a\":80000}", "{\"p/a\":95000}", UINT64_MAX, false},
        {"{\"p/a\":80000}", "{\"p/a\":100000}", GTM_RTT_DRIFT_MS, true},
        {"{\"p/a\":80000}", "{\"p/a\":50000}", GTM_RTT_DRIFT_MS, true},
        {"{\"p/a\":80000}", "{\"p/a\":900000}", GTM_RTT_DRIFT_MS - 1, false},
        {"{\"p/a\":900}", "{}", GTM_RTT_NAMES_MS, true},
        {"{\"p/a\":900}", "{\"p/b\":900}", GTM_RTT_NAMES_MS, true},
        {"{\"p/a\":900}", "{\"p/b\":900}", GTM_RTT_NAMES_MS - 1, false},
        {"[7]", "{\"p/a\":900}", GTM_RTT_NAMES_MS, true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_json *stored = doc(cases[i].stored), *now = doc(cases[i].now);
        if (gtm_rtt_due(stored, now, cases[i].age_ms) != cases[i].due)
            fail_msg("case %zu", i);
        gtm_json_free(stored);
        gtm_json_free(now);
    }
}

static void what_is_no_time_is_not_known(void **state)
{
    struct gtm_json *odd =
        doc("{\"p/a\":-1,\"p/b\":\"7\",\"p/c\":1.5,\"p/d\":9223372036854775807,\"p/e\":12}");
    for (char name[2] = "a"; name[0] < 'e'; name[0]++)
        assert_int_equal(gtm_rtt_us(odd, "p", name), 0);
    assert_int_equal(gtm_rtt_us(odd, "p", "e"), 12);
    assert_int_equal(gtm_rtt_us(NULL, "p", "e"), 0);
    gtm_json_free(odd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_calm_day_writes_nothing),
        cmocka_unit_test(what_is_no_time_is_not_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
