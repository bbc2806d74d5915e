/* SPDX-License-Identifier: Apache-2.0
 *
 * The names in rdata whose case says nothing (RFC 4034 6.2, RFC 6840 5.1). rdata is not compressed;
 * what is not well formed has no such names. Pure, any thread.
 */
#ifndef DNS_WIRE_RDATA_H
#define DNS_WIRE_RDATA_H

#include <stddef.h>
#include <stdint.h>

struct dns_rdata {
    const uint8_t *data; /* names not compressed, in any case */
    uint16_t len;
};

/* How many there are, one after the other from *ret_at on. */
unsigned dns_rdata_names(uint16_t type, const uint8_t *rdata, size_t len, unsigned *ret_at);
/* Makes rdata canonical, in place. */
void dns_rdata_lower(uint16_t type, uint8_t *rdata, size_t len);

#endif
