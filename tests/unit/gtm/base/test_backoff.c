/* SPDX-License-Identifier: Apache-2.0
 *
 * Pauses double, are bounded, and differ between processes that start together.
 */
#include "gtm/base/backoff.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void it_doubles_up_to_the_bound(void **state)
{
    static const uint64_t wanted[] = {1000, 2000, 4000, 8000, 16000, 30000, 30000};
    for (unsigned i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
        assert_int_equal(gtm_backoff_ms(1000, 30000, i, 0), wanted[i]);
    assert_int_equal(gtm_backoff_ms(1000, 30000, 63, 0), 30000);
    assert_int_equal(gtm_backoff_ms(1000, 30000, UINT_MAX, 0), 30000);
    assert_int_equal(gtm_jitter_ms(0, UINT32_MAX), 0);
}

static void the_bound_is_spread_too(void **state)
{
    uint64_t least = UINT64_MAX, most = 0;
    for (unsigned i = 0; i < 1000; i++) {
        uint64_t ms = gtm_backoff_ms(100, 2000, 50, gtm_chance());
        least = ms < least ? ms : least;
        most = ms > most ? ms : most;
    }
    assert_in_range(least, 1500, 1550);
    assert_in_range(most, 1950, 2000);
}

static void twins_draw_differently(void **state)
{
    int fds[2];
    uint32_t theirs = 0;
    assert_int_equal(pipe(fds), 0);
    (void)gtm_chance();
    pid_t child = fork();
    uint32_t mine = gtm_chance();
    if (child == 0)
        _exit(write(fds[1], &mine, sizeof(mine)) < 0);
    assert_int_equal(read(fds[0], &theirs, sizeof(theirs)), sizeof(theirs));
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_int_not_equal(mine, theirs);
    close(fds[0]);
    close(fds[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_doubles_up_to_the_bound),
        cmocka_unit_test(the_bound_is_spread_too),
        cmocka_unit_test(twins_draw_differently),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
