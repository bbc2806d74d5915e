/* SPDX-License-Identifier: Apache-2.0
 *
 * A validator for single answers (RFC 4035 5, RFC 5155 8) that shares no code with gtm: ldns reads
 * the message, verifies signatures, orders and hashes names. It is stricter than a resolver: a
 * proof that is not needed is a fault, too.
 */
#ifndef TESTS_SUPPORT_DNS_VALIDATE_H
#define TESTS_SUPPORT_DNS_VALIDATE_H

#include <stddef.h>
#include <stdint.h>

struct dns_bytes {
    const uint8_t *data;
    size_t len;
};

/* keys: the zone's answer for its DNSKEY set. Returns NULL, or what is wrong. */
const char *dns_validate(struct dns_bytes keys, struct dns_bytes answer, int64_t now_s);

#endif
