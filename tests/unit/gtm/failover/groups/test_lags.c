/* SPDX-License-Identifier: Apache-2.0
 *
 * The history of lags, in virtual time.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/failover/groups/lags.h"

#define AT(step) ((uint64_t)(step)*GTM_LAGS_STEP_MS)

static int64_t lag_ms(const struct gtm_lags *lags, const char *member, unsigned now, unsigned ago)
{
    int64_t all_ms[GTM_LAGS_STEPS];
    gtm_lags_read(lags, "g", member, AT(now), all_ms);
    return all_ms[GTM_LAGS_STEPS - 1 - ago];
}

static void the_worst_of_a_step_stays_and_a_gap_is_no_zero(void **state)
{
    struct gtm_lags lags = {0};
    assert_int_equal(lag_ms(&lags, "a", 0, 0), GTM_LAGS_UNKNOWN);
    gtm_lags_note(&lags, "g", "a", 700, AT(1));
    gtm_lags_note(&lags, "g", "a", 3, AT(2) - 1);
    gtm_lags_note(&lags, "g", "a", 0, AT(3));
    assert_int_equal(lag_ms(&lags, "a", 4, 0), GTM_LAGS_UNKNOWN);
    assert_int_equal(lag_ms(&lags, "a", 4, 1), 0);
    assert_int_equal(lag_ms(&lags, "a", 4, 2), GTM_LAGS_UNKNOWN);
    assert_int_equal(lag_ms(&lags, "a", 4, 3), 700);
    assert_int_equal(lag_ms(&lags, "a", 4, 119), GTM_LAGS_UNKNOWN);
    assert_int_equal(lag_ms(&lags, "b", 4, 3), GTM_LAGS_UNKNOWN);
    gtm_lags_note(&lags, "g", "a", UINT32_MAX, AT(4));
    assert_int_equal(lag_ms(&lags, "a", 4, 0), UINT32_MAX - 1);
    gtm_lags_fini(&lags);
}

static void an_hour_later_nothing_of_it_is_left(void **state)
{
    struct gtm_lags lags = {0};
    gtm_lags_note(&lags, "g", "a", 700, AT(1));
    gtm_lags_note(&lags, "g", "b", 700, AT(1));
    assert_int_equal(lag_ms(&lags, "a", 120, 119), 700);
    assert_int_equal(lag_ms(&lags, "a", 121, 0), GTM_LAGS_UNKNOWN);
    gtm_lags_note(&lags, "g", "a", 5, AT(122));
    assert_int_equal(lag_ms(&lags, "a", 122, 1), GTM_LAGS_UNKNOWN);
    gtm_lags_sweep(&lags, AT(122));
    assert_int_equal(gtm_map_count(lags.rings), 1);
    gtm_lags_fini(&lags);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_worst_of_a_step_stays_and_a_gap_is_no_zero),
        cmocka_unit_test(an_hour_later_nothing_of_it_is_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
