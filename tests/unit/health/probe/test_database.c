/* SPDX-License-Identifier: Apache-2.0
 *
 * The lag of a standby, in the cases that take real servers too long to show.
 */
#include "health/probe/database.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define HOUR_MS INT64_C(3600000)

static const struct health_others alone = {.interval_ms = 1000};

/* Its primary has written nothing for an hour. */
static struct health_facts idle(void)
{
    return (struct health_facts){.role = GTM_MONITOR_STANDBY,
                                 .history = 7,
                                 .position = 100000,
                                 .offered = 100000,
                                 .streams = true,
                                 .has_commit = true,
                                 .commit_age_ms = HOUR_MS,
                                 .page_bytes = 8192};
}

static void the_first_write_after_an_idle_hour_is_no_hour_of_lag(void **state)
{
    struct health_lag lag = {0};
    struct health_facts facts = idle();
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 1000), 0);
    facts.offered += 100;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 2000), 0);
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 9000), 7000);
    facts.position = facts.offered;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 10000), 0);
}

static void a_standby_that_was_never_seen_current_has_no_lag_of_zero(void **state)
{
    struct health_lag lag = {0};
    struct health_facts facts = idle();
    facts.streams = false;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 1000), HOUR_MS);
    facts.has_commit = false;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 2000), HEALTH_LAG_UNKNOWN);
}

static void an_upstream_that_falls_silent_counts_from_its_last_message(void **state)
{
    struct health_lag lag = {0};
    struct health_facts facts = idle();
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 100000), 0);
    facts.silent_ms = 34000;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 101000), 34000);
    facts.streams = false;
    facts.silent_ms = 0;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 131000), 64000);
}

static void other_servers_show_what_a_standby_cannot_know(void **state)
{
    struct health_lag lag = {0};
    struct health_facts facts = idle();
    struct health_others others = {.upstream_lag_ms = HEALTH_LAG_UNKNOWN};
    assert_int_equal(health_lag_update(&lag, &facts, &others, 9000), HOUR_MS);
    others.upstream_lag_ms = 3000;
    assert_int_equal(health_lag_update(&lag, &facts, &others, 10000), 3000);
    others = (struct health_others){.furthest = {facts.position + 1, 19500}, .interval_ms = 1000};
    assert_int_equal(health_lag_update(&lag, &facts, &others, 20000), 12000);
}

/* The primary writes one byte a millisecond, and is checked 900 ms before the standby. */
static void a_steady_lag_is_measured_to_within_an_interval(void **state)
{
    static const int64_t lags_ms[] = {0, 500, 1500, 5000, 30500, 600000};
    for (size_t i = 0; i < sizeof(lags_ms) / sizeof(lags_ms[0]); i++) {
        struct health_lag lag = {0};
        int64_t real = lags_ms[i], thinning = real > 60000 ? real / 16 : 0;
        for (int64_t now = HOUR_MS; now < 2 * HOUR_MS; now += 1000) {
            struct health_facts facts = {.role = GTM_MONITOR_STANDBY,
                                         .history = 7,
                                         .streams = true,
                                         .position = (uint64_t)(now - real)};
            struct health_others others = {.furthest = {(uint64_t)(now - 900), now - 900},
                                           .interval_ms = 1000};
            int64_t measured = health_lag_update(&lag, &facts, &others, now);
            if (now > HOUR_MS + real)
                assert_true(measured >= real - 1000 && measured <= real + thinning);
        }
    }
}

static void the_position_of_a_clone_is_forgotten_when_the_primary_is_seen(void **state)
{
    struct health_lag lag = {0};
    struct health_facts facts = idle();
    struct health_others others = {.furthest = {facts.position * 2, 900}};
    assert_int_equal(health_lag_update(&lag, &facts, &others, 1000), HOUR_MS);
    others = (struct health_others){.furthest = {facts.position, 1900}, .own_primary = true};
    assert_int_equal(health_lag_update(&lag, &facts, &others, 2000), 0);
}

static void half_a_record_is_no_lag_and_an_older_copy_is(void **state)
{
    struct health_lag lag = {0};
    struct health_facts facts = idle();
    facts.offered = UINT64_C(13) * 8192;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 1000), 0);
    facts.position = 100;
    assert_int_equal(health_lag_update(&lag, &facts, &alone, 2000), HOUR_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_write_after_an_idle_hour_is_no_hour_of_lag),
        cmocka_unit_test(a_standby_that_was_never_seen_current_has_no_lag_of_zero),
        cmocka_unit_test(an_upstream_that_falls_silent_counts_from_its_last_message),
        cmocka_unit_test(other_servers_show_what_a_standby_cannot_know),
        cmocka_unit_test(a_steady_lag_is_measured_to_within_an_interval),
        cmocka_unit_test(the_position_of_a_clone_is_forgotten_when_the_primary_is_seen),
        cmocka_unit_test(half_a_record_is_no_lag_and_an_older_copy_is)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
