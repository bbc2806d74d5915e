/* SPDX-License-Identifier: Apache-2.0
 *
 * DNS cookies; see cookie.h. Pure.
 */
#include "dns/answer/cookie.h"

#include "dns/wire/rr.h"
#include "dns/wire/siphash.h"

#include <string.h>

/* The hash over client cookie, version, reserved octets, time and address (RFC 9018 4.4). */
static void hash_of(const uint8_t key[16], const uint8_t first16[16], uint8_t family,
                    const uint8_t *addr, uint8_t out[8])
{
    uint8_t data[32];
    size_t octets = family == 4 ? 4 : 16;

    memcpy(data, first16, 16);
    memcpy(data + 16, addr, octets);
    dns_siphash24(key, data, 16 + octets, out);
}

void dns_cookie_make(const uint8_t key[16], const uint8_t client[DNS_COOKIE_CLIENT_BYTES],
                     uint8_t family, const uint8_t *addr, uint32_t now_s,
                     uint8_t out[DNS_COOKIE_BYTES])
{
    memcpy(out, client, 8);
    dns_put32(out + 8, 1u << 24); /* version 1, reserved octets zero */
    dns_put32(out + 12, now_s);
    hash_of(key, out, family, addr, out + 16);
}

bool dns_cookie_good(const uint8_t (*keys)[16], size_t keys_count, const uint8_t *option,
                     size_t len, uint8_t family, const uint8_t *addr, uint32_t now_s)
{
    uint8_t want[8];

    if (len != DNS_COOKIE_BYTES || option[8] != 1)
        return false;
    int32_t age = (int32_t)(now_s - dns_get32(option + 12)); /* serial arithmetic (RFC 1982) */
    if (age > DNS_COOKIE_PAST_S || age < -DNS_COOKIE_FUTURE_S)
        return false;
    for (size_t i = 0; i < keys_count; i++) {
        unsigned diff = 0;
        hash_of(keys[i], option, family, addr, want);
        for (unsigned k = 0; k < 8; k++) /* in constant time */
            diff |= (unsigned)(want[k] ^ option[16 + k]);
        if (diff == 0)
            return true;
    }
    return false;
}
