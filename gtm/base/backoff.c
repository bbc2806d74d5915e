/* SPDX-License-Identifier: Apache-2.0
 *
 * See backoff.h.
 */
#include "gtm/base/backoff.h"

#include "gtm/base/rand.h"

uint32_t gtm_chance(void)
{
    struct gtm_rand rand;
    gtm_rand_seed_os(&rand);
    return (uint32_t)gtm_rand_next(&rand);
}

uint64_t gtm_jitter_ms(uint64_t ms, uint32_t chance)
{
    return ms - chance % (ms / 4 + 1);
}

uint64_t gtm_backoff_ms(uint64_t first_ms, uint64_t most_ms, unsigned failures_before,
                        uint32_t chance)
{
    bool below = failures_before < 64 && first_ms <= most_ms >> failures_before;
    return gtm_jitter_ms(below ? first_ms << failures_before : most_ms, chance);
}
