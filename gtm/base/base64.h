/* SPDX-License-Identifier: Apache-2.0
 *
 * Base64 with the standard alphabet (RFC 4648 section 4). EVP_EncodeBlock writes it. Pure.
 */
#ifndef GTM_BASE_BASE64_H
#define GTM_BASE_BASE64_H

#include "gtm/base/err.h"

#include <stddef.h>
#include <stdint.h>

/* Reads one or more groups of four characters. Padding must be there, and spare bits must be zero.
 * Returns GTM_EPARSE, or GTM_ELIMIT for more than cap octets. */
int gtm_base64_read(const char *text, size_t len, uint8_t *out, size_t cap,
                    size_t *ret_len) GTM_MUST_CHECK;
/* The same for text that people copy. It may be empty, and have blanks and line ends anywhere. */
int gtm_base64_read_spaced(const char *text, size_t len, uint8_t *out, size_t cap,
                           size_t *ret_len) GTM_MUST_CHECK;

/* The six bits of a character, -1: none. */
static inline int gtm_base64_value(char c)
{
    /* One more, so that what is left out is none. */
    /* clang-format off */
    static const unsigned char values[256] = {
        ['A'] = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13,
        ['N'] = 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26,
        ['a'] = 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39,
        ['n'] = 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52,
        ['0'] = 53, 54, 55, 56, 57, 58, 59, 60, 61, 62,
        ['+'] = 63, ['/'] = 64};
    /* clang-format on */
    return values[(unsigned char)c] - 1;
}

#endif
