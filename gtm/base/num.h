/* SPDX-License-Identifier: Apache-2.0
 *
 * For whole numbers, what fmin and fmax are for others. Pure; any thread.
 */
#ifndef GTM_BASE_NUM_H
#define GTM_BASE_NUM_H

#include <stdint.h>

static inline int64_t gtm_min(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t gtm_max(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

#endif
