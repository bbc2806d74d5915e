/* SPDX-License-Identifier: Apache-2.0
 *
 * When a clock may date a signature.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/traffic/signer/trust.h"

#define NOW  INT64_C(1800000000)
#define HOUR INT64_C(3600)
#define DAY  INT64_C(86400)

static const struct gtm_others_time alone;

static void verdicts(void **state)
{
    static const struct {
        int64_t now_s, newest_s;
        struct gtm_others_time others;
        enum gtm_trust_verdict verdict;
    } cases[] = {
        {NOW, 0, {0}, GTM_TRUST_FINE},
        {NOW, NOW + 1, {0}, GTM_TRUST_FINE}, /* a leap second */
        {20, 0, {0}, GTM_TRUST_UNSET},
        {20, NOW, {.agree = 5}, GTM_TRUST_UNSET},
        {NOW + 2 * DAY, NOW, {.off_s = -2 * DAY, .differ = 2}, GTM_TRUST_OFF},
        {NOW, NOW, {.off_s = 299, .agree = 2}, GTM_TRUST_FINE},
        {NOW, NOW, {.off_s = 301, .differ = 2}, GTM_TRUST_OFF},
        {NOW - HOUR, NOW, {0}, GTM_TRUST_BEHIND},
        {NOW - HOUR, NOW, {.differ = 1}, GTM_TRUST_BEHIND},
        {NOW - HOUR, NOW, {.agree = 2}, GTM_TRUST_FINE},
        {NOW, NOW + 2 * DAY, {0}, GTM_TRUST_ANEW},
        {NOW, NOW + 365 * DAY, {0}, GTM_TRUST_BEHIND},
        {NOW, NOW + 365 * DAY, {.agree = 1}, GTM_TRUST_ANEW},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_trust trust = {0};
        gtm_trust_look(&trust, cases[i].now_s, 100, &cases[i].others);
        if (gtm_trust_judge(&trust, cases[i].newest_s) != cases[i].verdict)
            fail_msg("case %zu: %d", i, gtm_trust_judge(&trust, cases[i].newest_s));
    }
}

static void a_clock_that_comes_back_is_believed(void **state)
{
    struct gtm_trust trust = {0};
    (void)state;
    gtm_trust_look(&trust, NOW, 100, &alone);
    gtm_trust_look(&trust, NOW + 365 * DAY, 101, &alone);
    gtm_trust_look(&trust, NOW + 100 * DAY, 102, &alone);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 365 * DAY), GTM_TRUST_BEHIND);
    gtm_trust_look(&trust, NOW + 3, 103, &alone);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 365 * DAY), GTM_TRUST_ANEW);
}

static void a_clock_that_is_back_in_the_time_it_skipped_is_believed(void **state)
{
    struct gtm_trust trust = {0};
    (void)state;
    gtm_trust_look(&trust, NOW + 365 * DAY, 100, &alone);
    assert_false(gtm_trust_signed(&trust, NOW + 356 * DAY)); /* a renewal */
    assert_true(gtm_trust_signed(&trust, NOW));
    gtm_trust_look(&trust, NOW + HOUR, 101, &alone);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 365 * DAY), GTM_TRUST_ANEW);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 400 * DAY), GTM_TRUST_BEHIND);
    gtm_trust_look(&trust, NOW - HOUR, 102, &alone);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 365 * DAY), GTM_TRUST_BEHIND);
}

static void no_doubt_is_for_good(void **state)
{
    struct gtm_trust trust = {0};
    (void)state;
    gtm_trust_look(&trust, NOW, 100, &alone);
    gtm_trust_look(&trust, NOW + 6 * DAY, 100 + 6 * DAY, &alone);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 365 * DAY), GTM_TRUST_BEHIND);
    gtm_trust_look(&trust, NOW + 7 * DAY, 100 + 7 * DAY, &alone);
    assert_int_equal(gtm_trust_judge(&trust, NOW + 365 * DAY), GTM_TRUST_ANEW);
}

static void renewing_waits_while_nodes_disagree(void **state)
{
    struct gtm_trust trust = {0};
    (void)state;
    gtm_trust_look(&trust, NOW, 100, &alone);
    assert_true(gtm_trust_renews(&trust, NOW + 6 * DAY));
    assert_true(gtm_trust_has_time(&trust, NOW + 6 * DAY));
    assert_false(gtm_trust_has_time(&trust, NOW + 5 * DAY));
    gtm_trust_look(&trust, NOW, 100, &(struct gtm_others_time){.unheard = true});
    assert_false(gtm_trust_renews(&trust, NOW));
    gtm_trust_look(&trust, NOW, 100, &(struct gtm_others_time){.agree = 3, .differ = 1});
    assert_false(gtm_trust_renews(&trust, NOW + 4 * DAY));
    assert_true(gtm_trust_renews(&trust, NOW + 2 * DAY));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(verdicts),
        cmocka_unit_test(a_clock_that_comes_back_is_believed),
        cmocka_unit_test(a_clock_that_is_back_in_the_time_it_skipped_is_believed),
        cmocka_unit_test(no_doubt_is_for_good),
        cmocka_unit_test(renewing_waits_while_nodes_disagree),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
