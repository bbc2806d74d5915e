/* SPDX-License-Identifier: Apache-2.0
 *
 * How long to wait before the next try. Up to a quarter is taken off by chance, so that processes
 * that failed in one moment do not come back in one moment, and no pause is longer than its
 * constant says. Any thread.
 */
#ifndef GTM_BASE_BACKOFF_H
#define GTM_BASE_BACKOFF_H

#include <stdint.h>

/* For who has no gtm_rand. From the operating system: it differs between processes that started
 * together. A system call, so not for the path of a query. */
uint32_t gtm_chance(void);

/* From three quarters of ms to ms; ms with chance 0. Pure. */
uint64_t gtm_jitter_ms(uint64_t ms, uint32_t chance);

/* The same of first_ms, doubled for each failure before this one, and most_ms at most. Pure. */
uint64_t gtm_backoff_ms(uint64_t first_ms, uint64_t most_ms, unsigned failures_before,
                        uint32_t chance);

#endif
