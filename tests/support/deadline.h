/* SPDX-License-Identifier: Apache-2.0
 *
 * How a test that waits in real time fails when its deadline has passed. Include cmocka.h first.
 */
#ifndef TESTS_SUPPORT_DEADLINE_H
#define TESTS_SUPPORT_DEADLINE_H

#define fail_deadline(...) \
    (print_error("missed a deadline: " __VA_ARGS__), print_error("\n"), fail())

/* Fails as a missed deadline unless there is time left. */
#define assert_in_time(time_left)            \
    do {                                     \
        if (!(time_left))                    \
            fail_deadline("%s", #time_left); \
    } while (0)

#endif
