/* SPDX-License-Identifier: Apache-2.0
 *
 * The clock, the median and the failure exit of the benchmarks.
 */
#ifndef GTM_TESTS_BENCH_BENCH_H
#define GTM_TESTS_BENCH_BENCH_H

#include "gtm/base/clock.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

static inline void must(bool ok, const char *what)
{
    if (ok)
        return;
    fprintf(stderr, "%s: %s\n", program_invocation_short_name, what);
    exit(1);
}

static inline double now_s(void)
{
    return (double)gtm_mono_ns(gtm_clock_system()) / 1e9;
}

static inline double now_ms(void)
{
    return (double)gtm_mono_ns(gtm_clock_system()) / 1e6;
}

static inline int compare_double(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

/* Sorts the values. */
static inline double median(double *values, size_t count)
{
    qsort(values, count, sizeof(*values), compare_double);
    return values[count / 2];
}

#endif
