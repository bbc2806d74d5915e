/* SPDX-License-Identifier: Apache-2.0
 *
 * See hex.h.
 */
#include "gtm/base/hex.h"

#include <ctype.h>
#include <string.h>

static void write_with(const char *digits, const uint8_t *data, size_t len, char *out)
{
    for (size_t i = 0; i < len; i++) {
        out[2 * i] = digits[data[i] >> 4];
        out[2 * i + 1] = digits[data[i] & 15];
    }
    out[2 * len] = '\0';
}

void gtm_hex(const uint8_t *data, size_t len, char *out)
{
    write_with("0123456789abcdef", data, len, out);
}

void gtm_hex_upper(const uint8_t *data, size_t len, char *out)
{
    write_with("0123456789ABCDEF", data, len, out);
}

void gtm_hex_add(struct gtm_buf *buf, const void *data, size_t len)
{
    char pair[3];
    for (size_t i = 0; i < len; i++) {
        gtm_hex((const uint8_t *)data + i, 1, pair);
        gtm_buf_add(buf, pair, 2);
    }
}

int gtm_hex_digit(char c)
{
    if (!isxdigit((unsigned char)c))
        return -1;
    return c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10;
}

bool gtm_hex_read(const char *hex, uint8_t *out, size_t cap, size_t *ret_len)
{
    size_t digits = strspn(hex, "0123456789abcdefABCDEF");
    if (hex[digits] != '\0' || digits % 2 != 0 || digits / 2 > cap)
        return false;
    *ret_len = digits / 2;
    for (size_t i = 0; i < *ret_len; i++)
        out[i] = (uint8_t)(gtm_hex_digit(hex[2 * i]) * 16 + gtm_hex_digit(hex[2 * i + 1]));
    return true;
}
