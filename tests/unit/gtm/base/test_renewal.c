/* SPDX-License-Identifier: Apache-2.0
 *
 * The schedule of renewals, over years.
 */
#include "gtm/base/renewal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HOUR_MS  INT64_C(3600000)
#define DAY_MS   GTM_RENEWAL_DAY_MS
#define START_MS INT64_C(1800000000000)

static struct gtm_renewal joined(int64_t issuer_days)
{
    struct gtm_renewal have = {.issuer = {START_MS, START_MS + issuer_days * DAY_MS}};
    have.cert = gtm_renewal_next(&have, START_MS);
    return have;
}

static bool run_timer(struct gtm_renewal *have, int64_t now_ms)
{
    bool due = gtm_renewal_due(have, now_ms);
    if (due)
        have->cert = gtm_renewal_next(have, now_ms);
    return due;
}

static void three_years_pass_without_an_expired_certificate(void **state)
{
    struct gtm_renewal have = joined(3650);
    unsigned renewals = 0;
    for (int64_t now_ms = START_MS; now_ms < START_MS + 1095 * DAY_MS; now_ms += HOUR_MS) {
        assert_false(gtm_renewal_overdue(&have, now_ms));
        assert_true(have.cert.from_ms <= now_ms && have.cert.until_ms - now_ms >= 59 * DAY_MS);
        assert_true(have.cert.until_ms - have.cert.from_ms <= 121 * DAY_MS);
        renewals += run_timer(&have, now_ms);
    }
    assert_int_equal(renewals, 36);
}

static void a_timer_that_stops_is_noticed_and_one_run_catches_up(void **state)
{
    struct gtm_renewal have = joined(3650);
    assert_false(gtm_renewal_overdue(&have, START_MS + 36 * DAY_MS));
    assert_true(gtm_renewal_overdue(&have, START_MS + 37 * DAY_MS));
    assert_true(gtm_renewal_overdue(&have, START_MS + 500 * DAY_MS));
    assert_true(run_timer(&have, START_MS + 500 * DAY_MS));
    assert_int_equal(have.cert.until_ms, START_MS + 590 * DAY_MS);
}

static void a_wrong_clock_spoils_no_certificate(void **state)
{
    for (int64_t off_days = -400; off_days <= 400; off_days += 10) {
        struct gtm_renewal have = joined(3650);
        int64_t now_ms = START_MS + 500 * DAY_MS;
        run_timer(&have, now_ms);
        run_timer(&have, now_ms + off_days * DAY_MS);
        assert_true(have.cert.from_ms <= now_ms && have.cert.until_ms >= now_ms + 90 * DAY_MS);
    }
}

static void no_certificate_outlasts_its_issuer(void **state)
{
    struct gtm_renewal have = joined(100);
    assert_true(run_timer(&have, START_MS + 30 * DAY_MS));
    assert_int_equal(have.cert.until_ms, have.issuer.until_ms);
    assert_false(run_timer(&have, START_MS + 99 * DAY_MS));
    assert_false(gtm_renewal_overdue(&have, START_MS + 99 * DAY_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_years_pass_without_an_expired_certificate),
        cmocka_unit_test(a_timer_that_stops_is_noticed_and_one_run_catches_up),
        cmocka_unit_test(a_wrong_clock_spoils_no_certificate),
        cmocka_unit_test(no_certificate_outlasts_its_issuer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
