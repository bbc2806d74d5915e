/* SPDX-License-Identifier: Apache-2.0
 *
 * Addresses that do not say by themselves where a client is: private and reserved ones (what IANA's
 * registries of special-purpose addresses call not globally reachable), and IPv6 addresses that
 * hold an IPv4 one. Pure; any thread.
 */
#ifndef DNS_GEO_SPECIAL_H
#define DNS_GEO_SPECIAL_H

#include <stddef.h>
#include <stdint.h>

enum dns_special_kind {
    DNS_SPECIAL_NOWHERE = 0, /* used in many places, or by nobody (RFC 6890) */
    DNS_SPECIAL_HOLDS4       /* where the IPv4 address is: dns_special_ipv4 */
};

struct dns_special {
    uint8_t family;     /* 4 or 6 */
    uint8_t prefix_len; /* bits */
    uint8_t addr[16];   /* network order, IPv4 in the first four */
    enum dns_special_kind kind;
    const char *what; /* "private" … for people */
};

/* All of them; those of a kind do not overlap, and HOLDS4 may lie inside NOWHERE. */
const struct dns_special *dns_special_all(size_t *ret_count);

/* The smallest that holds the first prefix_len bits of addr, or NULL. */
const struct dns_special *dns_special_find(int family, const uint8_t *addr, unsigned prefix_len);

/* The IPv4 address inside an IPv6 one: mapped (RFC 4291 2.5.5.2), NAT64 (RFC 6052, 64:ff9b::/96
 * only: nothing says where other prefixes keep it), 6to4 (RFC 3056), and the client's, not the
 * server's, of Teredo (RFC 4380 4). Returns in how many bits of the IPv6 address it begins, or 0:
 * holds none. hi, lo and *ret_addr in host order. */
static inline unsigned dns_special_ipv4(uint64_t hi, uint64_t lo, uint32_t *ret_addr)
{
    *ret_addr = (uint32_t)lo;
    if ((hi == 0 && lo >> 32 == 0xffff) || (hi == UINT64_C(0x64ff9b00000000) && lo >> 32 == 0))
        return 96;
    if (hi >> 48 == 0x2002) {
        *ret_addr = (uint32_t)(hi >> 16);
        return 16;
    }
    *ret_addr = ~(uint32_t)lo; /* hidden from translators by flipping its bits */
    return hi >> 32 == 0x20010000 ? 96 : 0;
}

/* The same by octets, in place: family and addr (16 octets) become those of the IPv4 address.
 * Returns as above. */
unsigned dns_special_unwrap(int *family, uint8_t *addr);

#endif
