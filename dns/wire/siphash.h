/* SPDX-License-Identifier: Apache-2.0
 *
 * SipHash-2-4 (Aumasson, Bernstein 2012). Pure, any thread.
 */
#ifndef DNS_WIRE_SIPHASH_H
#define DNS_WIRE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

/* Its 64 bits as they stand in memory. */
void dns_siphash24(const uint8_t key[16], const uint8_t *data, size_t len, uint8_t out[8]);

#endif
