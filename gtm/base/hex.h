/* SPDX-License-Identifier: Apache-2.0
 *
 * Octets as hexadecimal digits, and back. Pure, any thread.
 */
#ifndef GTM_BASE_HEX_H
#define GTM_BASE_HEX_H

#include "gtm/base/buf.h"

#include <stddef.h>
#include <stdint.h>

/* out gets 2 * len + 1 bytes. */
void gtm_hex(const uint8_t *data, size_t len, char *out);
void gtm_hex_upper(const uint8_t *data, size_t len, char *out);
/* Appends the digits, in lower case. */
void gtm_hex_add(struct gtm_buf *buf, const void *data, size_t len);
/* The value of a digit of either case; -1 for another character. */
int gtm_hex_digit(char c);
/* Either case. false: anything but pairs of digits, or more than cap octets. */
bool gtm_hex_read(const char *hex, uint8_t *out, size_t cap, size_t *ret_len);

#endif
