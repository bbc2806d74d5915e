/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of a message that came from somebody else, with their names uncompressed (RFC 1035
 * 4.1.4, RFC 3597 4). Pure, any thread.
 */
#ifndef DNS_WIRE_RECORD_H
#define DNS_WIRE_RECORD_H

#include "dns/wire/name.h"

#include <stddef.h>
#include <stdint.h>

struct dns_wire_record {
    uint8_t owner[DNS_NAME_MAX];
    uint16_t type, class;
    uint32_t ttl;
    uint16_t rdlen;
    uint8_t rdata[65535];
};
/* Reads the record at *at and moves behind it. False: malformed. Of the classes ANY and NONE it may
 * be without rdata, whatever its type (RFC 2136 2.4, 2.5). */
bool dns_wire_read(const uint8_t *msg, size_t len, size_t *at, struct dns_wire_record *ret);
/* A name, compressed or not; 0 = malformed. Returns the octets it takes at `at`, *ret_len those of
 * the name. */
size_t dns_wire_name(const uint8_t *msg, size_t len, size_t at, uint8_t out[DNS_NAME_MAX],
                     size_t *ret_len);

#endif
