/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/failover/groups/vantage: when a node votes that a primary is down, by its distance.
 */
#include "gtm/failover/groups/vantage.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_near_primary_is_doubted_soon(void **state)
{
    assert_in_range(gtm_vantage_doubt_ms(3000, 1, 1), REPL_DOUBT_MS, REPL_DOUBT_MS + 10);
}

/* Nothing is usual yet, so both round trips of the first probe count as silence. */
static void the_first_probe_of_a_far_primary_has_time(void **state)
{
    assert_true(gtm_vantage_doubt_ms(3000, 0, 0) > 2 * 600);
    assert_true(gtm_vantage_doubt_ms(1200, 0, 300) > 2 * 300);
}

/* Further tries go out every 200 ms, and each takes two round trips. */
static void three_further_tries_come_back_before_a_vote(void **state)
{
    for (uint32_t rtt_ms = 30; rtt_ms <= 400; rtt_ms += 10)
        assert_true(gtm_vantage_doubt_ms(3000, 2 * rtt_ms, rtt_ms) > 3 * 200 + 2 * rtt_ms);
}

static void a_later_vote_delays_no_failover(void **state)
{
    for (uint32_t after_ms = 1200; after_ms <= 6000; after_ms += 100)
        for (uint32_t rtt_ms = 1; rtt_ms <= 500; rtt_ms++) {
            uint32_t doubt_ms = gtm_vantage_doubt_ms(after_ms, 2 * rtt_ms, rtt_ms);
            assert_true(doubt_ms == REPL_DOUBT_MS || doubt_ms + 500 + 2 * rtt_ms < after_ms);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_near_primary_is_doubted_soon),
        cmocka_unit_test(the_first_probe_of_a_far_primary_has_time),
        cmocka_unit_test(three_further_tries_come_back_before_a_vote),
        cmocka_unit_test(a_later_vote_delays_no_failover),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
