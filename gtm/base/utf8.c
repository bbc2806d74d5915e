/* SPDX-License-Identifier: Apache-2.0
 *
 * UTF-8 checking by the ranges of RFC 3629 section 4. See utf8.h; pure, any thread.
 * libetcdc contains this file, so it calls no library that libetcdc's users would have to add.
 */
#include "gtm/base/utf8.h"

#include <stdio.h>
#include <string.h>

size_t gtm_utf8_len(const char *s, size_t n)
{
    const unsigned char *p = (const unsigned char *)s;
    if (n == 0)
        return 0;
    if (p[0] < 0x80)
        return 1;
    size_t len;
    unsigned char low = 0x80, high = 0xbf; /* what the second byte may be */
    if (p[0] >= 0xc2 && p[0] <= 0xdf) {
        len = 2;
    } else if (p[0] >= 0xe0 && p[0] <= 0xef) {
        len = 3;
        if (p[0] == 0xe0)
            low = 0xa0;
        else if (p[0] == 0xed)
            high = 0x9f;
    } else if (p[0] >= 0xf0 && p[0] <= 0xf4) {
        len = 4;
        if (p[0] == 0xf0)
            low = 0x90;
        else if (p[0] == 0xf4)
            high = 0x8f;
    } else {
        return 0;
    }
    if (n < len || p[1] < low || p[1] > high)
        return 0;
    for (size_t i = 2; i < len; i++)
        if ((p[i] & 0xc0) != 0x80)
            return 0;
    return len;
}

void gtm_utf8_repair(struct gtm_buf *buf, const char *s, size_t n)
{
    for (size_t i = 0; i < n;) {
        size_t good = i;
        while (good < n) {
            size_t len = gtm_utf8_len(s + good, n - good);
            if (len == 0)
                break;
            good += len;
        }
        gtm_buf_add(buf, s + i, good - i);
        i = good;
        if (i < n) {
            gtm_buf_add(buf, "\xef\xbf\xbd", 3);
            i++;
        }
    }
}

uint32_t gtm_utf8_code(const char *s, size_t len)
{
    static const unsigned char lead[] = {0, 0x7f, 0x1f, 0x0f, 0x07};
    uint32_t code = (unsigned char)s[0] & lead[len];
    for (size_t i = 1; i < len; i++)
        code = code << 6 | ((unsigned char)s[i] & 0x3fu);
    return code;
}

bool gtm_utf8_steers(uint32_t code)
{
    static const uint32_t ranges[][2] = {{0x007f, 0x009f}, {0x061c, 0x061c}, {0x200e, 0x200f},
                                         {0x2028, 0x202e}, {0x2066, 0x2069}, {0xfeff, 0xfeff},
                                         {0xfff9, 0xfffb}, {0xfffe, 0xffff}};
    if (code < 0x7f)
        return code < 0x20;
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]) && code >= ranges[i][0]; i++)
        if (code <= ranges[i][1])
            return true;
    return false;
}

void gtm_utf8_clean(struct gtm_buf *buf, const char *s, size_t n, bool lines)
{
    for (size_t i = 0; i < n;) {
        size_t len = 0;
        while (i + len < n && s[i + len] >= ' ' && s[i + len] <= '~')
            len++;
        if (len > 0) {
            gtm_buf_add(buf, s + i, len);
            i += len;
            continue;
        }
        len = gtm_utf8_len(s + i, n - i);
        bool kept = lines && (s[i] == '\n' || s[i] == '\t');
        if (kept || (len && !gtm_utf8_steers(gtm_utf8_code(s + i, len))))
            gtm_buf_add(buf, s + i, len);
        else
            gtm_buf_addc(buf, '?');
        i += len ? len : 1;
    }
}

void gtm_utf8_vformat(char *out, size_t out_bytes, const char *fmt, va_list args)
{
    char raw[1024];
    size_t at = 0;
    vsnprintf(raw, sizeof(raw), fmt, args);
    for (size_t i = 0, len = strlen(raw); i < len;) {
        size_t n = gtm_utf8_len(raw + i, len - i);
        bool plain = n > 0 && !gtm_utf8_steers(gtm_utf8_code(raw + i, n));
        size_t room = plain ? n : 1;
        if (at + room >= out_bytes)
            break;
        memcpy(out + at, plain ? raw + i : strchr(" \t\r\n", raw[i]) ? " " : "?", room);
        at += room;
        i += n ? n : 1;
    }
    out[at] = '\0';
}

void gtm_utf8_format(char *out, size_t out_bytes, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    gtm_utf8_vformat(out, out_bytes, fmt, args);
    va_end(args);
}
