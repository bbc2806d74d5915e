/* SPDX-License-Identifier: Apache-2.0
 *
 * Assertions for code that runs without cmocka, such as fuzz targets. They abort.
 */
#ifndef GTM_TESTS_SUPPORT_MUST_H
#define GTM_TESTS_SUPPORT_MUST_H

#include <stdio.h>
#include <stdlib.h>

[[noreturn]] static inline void stop(const char *why)
{
    fprintf(stderr, "%s\n", why);
    abort();
}

static inline void must(bool holds, const char *what)
{
    if (!holds)
        stop(what);
}

#define check(condition) must(condition, #condition)

#endif
