/* SPDX-License-Identifier: Apache-2.0
 *
 * Networks as an address in network order and a number of bits. Pure; any thread.
 */
#ifndef GTM_BASE_PREFIX_H
#define GTM_BASE_PREFIX_H

#include <stdint.h>
#include <string.h>

/* Are the first prefix_len bits of both the same? Both are of one family. */
static inline bool gtm_prefix_holds(const uint8_t *network, unsigned prefix_len,
                                    const uint8_t *addr)
{
    unsigned whole = prefix_len / 8, rest = prefix_len % 8;
    return memcmp(network, addr, whole) == 0 &&
           (rest == 0 || ((network[whole] ^ addr[whole]) >> (8 - rest)) == 0);
}

#endif
