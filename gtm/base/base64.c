/* SPDX-License-Identifier: Apache-2.0
 *
 * See base64.h.
 */
#include "gtm/base/base64.h"

#include <openssl/evp.h>
#include <string.h>

/* EVP_DecodeBlock trims blanks, takes '=' in any place, ignores spare bits and writes padding as
 * zeros. So the last group is decoded apart, and counts only if its octets encode to it again. */
int gtm_base64_read(const char *text, size_t len, uint8_t *out, size_t cap, size_t *ret_len)
{
    if (len == 0 || len % 4 != 0 || memchr(text, '=', len - 4))
        return GTM_EPARSE;
    const unsigned char *all = (const unsigned char *)text, *last = all + len - 4;
    unsigned char octets[3], again[5];
    size_t head = len / 4 * 3 - 3, tail = last[2] == '=' ? 1 : last[3] == '=' ? 2 : 3;
    if (EVP_DecodeBlock(octets, last, 4) < (int)tail)
        return GTM_EPARSE;
    EVP_EncodeBlock(again, octets, (int)tail);
    if (memcmp(again, last, 4) != 0)
        return GTM_EPARSE;
    if (head + tail > cap)
        return GTM_ELIMIT;
    if (EVP_DecodeBlock(out, all, (int)len - 4) != (int)head)
        return GTM_EPARSE;
    memcpy(out + head, octets, tail);
    *ret_len = head + tail;
    return GTM_OK;
}

int gtm_base64_read_spaced(const char *text, size_t len, uint8_t *out, size_t cap, size_t *ret_len)
{
    char group[4];
    size_t have = 0, n = 0, more = 3;
    for (size_t i = 0; i < len; i++) {
        if (!memchr(" \t\r\n", text[i], 4))
            group[have++] = text[i];
        if (have < sizeof(group))
            continue;
        if (more < 3) /* The previous group had padding. */
            return GTM_EPARSE;
        int rc = gtm_base64_read(group, have, out + n, cap - n, &more);
        if (rc != GTM_OK)
            return rc;
        n += more;
        have = 0;
    }
    *ret_len = n;
    return have == 0 ? GTM_OK : GTM_EPARSE;
}
