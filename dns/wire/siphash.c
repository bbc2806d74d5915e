/* SPDX-License-Identifier: Apache-2.0
 *
 * See siphash.h.
 */
#include "dns/wire/siphash.h"

static uint64_t get64le(const uint8_t *p)
{
    uint64_t v = 0;

    for (unsigned i = 8; i-- > 0;)
        v = v << 8 | p[i];
    return v;
}

static inline uint64_t rotl(uint64_t v, unsigned by)
{
    return v << by | v >> (64 - by);
}

static inline void sip_rounds(uint64_t v[4], unsigned rounds)
{
    while (rounds-- > 0) {
        v[0] += v[1];
        v[2] += v[3];
        v[1] = rotl(v[1], 13) ^ v[0];
        v[3] = rotl(v[3], 16) ^ v[2];
        v[0] = rotl(v[0], 32);
        v[2] += v[1];
        v[0] += v[3];
        v[1] = rotl(v[1], 17) ^ v[2];
        v[3] = rotl(v[3], 21) ^ v[0];
        v[2] = rotl(v[2], 32);
    }
}

static inline void sip_word(uint64_t v[4], uint64_t word)
{
    v[3] ^= word;
    sip_rounds(v, 2);
    v[0] ^= word;
}

void dns_siphash24(const uint8_t key[16], const uint8_t *data, size_t len, uint8_t out[8])
{
    uint64_t k0 = get64le(key), k1 = get64le(key + 8), last = (uint64_t)len << 56;
    uint64_t v[4] = {k0 ^ 0x736f6d6570736575u, k1 ^ 0x646f72616e646f6du, k0 ^ 0x6c7967656e657261u,
                     k1 ^ 0x7465646279746573u};
    size_t i = 0;

    for (; i + 8 <= len; i += 8)
        sip_word(v, get64le(data + i));
    for (unsigned k = 0; i + k < len; k++)
        last |= (uint64_t)data[i + k] << (8 * k);
    sip_word(v, last);
    v[2] ^= 0xff;
    sip_rounds(v, 4);
    uint64_t h = v[0] ^ v[1] ^ v[2] ^ v[3];
    for (unsigned k = 0; k < 8; k++)
        out[k] = (uint8_t)(h >> (8 * k));
}
