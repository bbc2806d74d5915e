/* SPDX-License-Identifier: Apache-2.0
 *
 * See text.h. Whatever is cleaned becomes shorter, except UTF-16, which is written anew.
 */
#include "gtm/base/text.h"

#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"

#include <iconv.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

static const char mark[] = "\xef\xbb\xbf"; /* U+FEFF */
#define MARK_BYTES 3u

/* ---- encodings ---- */

/* The place is the end of what could be decoded. */
static int report_damage(const char *decoded, size_t len, struct gtm_error *err)
{
    unsigned line = 1, col = 1;
    for (size_t i = 0; i < len; i += gtm_utf8_len(decoded + i, len - i)) {
        line += decoded[i] == '\n';
        col = decoded[i] == '\n' ? 1 : col + 1;
    }
    return gtm_error_at(err, GTM_EPARSE, NULL, line, col,
                        "the text is UTF-16 and damaged at line %u, column %u (was "
                        "something else appended to it?): save it as UTF-8",
                        line, col);
}

/* iconv takes the byte order from the mark. The caller closes text, also after an error. */
static int from_utf16(struct gtm_text *text, struct gtm_error *err)
{
    size_t left = text->len, room = left / 2 * 3; /* Two octets become at most three. */
    char *in = (char *)text->data, *out = gtm_malloc(room + 1);
    if (!out)
        return gtm_error_nomem(err);
    *text = (struct gtm_text){.data = out, .own = out, .own_bytes = room + 1};
    iconv_t converter = iconv_open("UTF-8", "UTF-16");
    if ((intptr_t)converter == -1)
        return gtm_error_at(err, GTM_EPARSE, NULL, 1, 1,
                            "the text is UTF-16, and the C library's converter for it cannot be "
                            "loaded: save it as UTF-8");
    iconv(converter, &in, &left, &out, &room);
    iconv_close(converter);
    *out = '\0';
    text->len = (size_t)(out - text->data);
    return left == 0 ? GTM_OK : report_damage(text->data, text->len, err);
}

/* Only a mark makes a text UTF-16. Other wide text is refused here, because its readers could only
 * complain of NULs. */
static int decode(struct gtm_text *text, struct gtm_error *err)
{
    bool marked = text->len >= 2 && (memcmp(text->data, "\xff\xfe", 2) == 0 ||
                                     memcmp(text->data, "\xfe\xff", 2) == 0);
    int rc = marked ? from_utf16(text, err) : GTM_OK;
    unsigned nuls = 0;
    for (size_t i = 0; i < text->len && i < 4; i++)
        nuls += text->data[i] == '\0';
    if (rc != GTM_OK || nuls < 2)
        return rc;
    return gtm_error_at(err, GTM_EPARSE, NULL, 1, 1,
                        "the text has NUL bytes, like UTF-32 or UTF-16 without a byte order mark: "
                        "save it as UTF-8");
}

/* ---- line ends ---- */

/* Does a text have line ends other than '\n'? */
static bool foreign_ends(const char *s, size_t len)
{
    const char *cr = memchr(s, '\r', len);
    if (!cr || !memchr(s, '\n', len))
        return cr != NULL;
    for (const char *end = s + len; cr; cr = memchr(cr, '\r', (size_t)(end - cr))) {
        while (cr < end && *cr == '\r')
            cr++;
        if (cr < end && *cr == '\n')
            return true;
    }
    return false;
}

/* Copies s, of which out may be the place: "\r\n" ends a line, and '\r' where there is no '\n' at
 * all. Any other stays for the reader to judge. Returns the new length. */
static size_t unify(char *out, const char *s, size_t len)
{
    bool old = !memchr(s, '\n', len);
    size_t n = 0;
    for (size_t i = 0; i < len;) {
        const char *cr = memchr(s + i, '\r', len - i);
        size_t stop = cr ? (size_t)(cr - s) : len, behind = stop;
        memmove(out + n, s + i, stop - i);
        n += stop - i;
        while (behind < len && s[behind] == '\r')
            behind++;
        bool ends = behind < len && s[behind] == '\n'; /* "\r\r\n": converted twice */
        for (i = stop; i < behind && !ends; i++)
            out[n++] = old ? '\n' : '\r';
        i = behind;
    }
    return n;
}

/* ---- opening ---- */

int gtm_text_open(struct gtm_text *text, const char *raw, size_t len, struct gtm_error *err)
{
    *text = (struct gtm_text){.data = raw, .len = len};
    int rc = decode(text, err);
    if (rc != GTM_OK) {
        gtm_text_close(text);
        return rc;
    }
    while (text->len >= MARK_BYTES && memcmp(text->data, mark, MARK_BYTES) == 0) {
        text->data += MARK_BYTES;
        text->len -= MARK_BYTES;
    }
    if (!foreign_ends(text->data, text->len))
        return GTM_OK;
    rc = gtm_text_own(text);
    if (rc != GTM_OK) {
        gtm_text_close(text);
        return gtm_error_set(err, rc, "%s", gtm_err_text(rc));
    }
    text->len = unify(text->own, text->data, text->len);
    text->data = text->own;
    text->own[text->len] = '\0';
    return GTM_OK;
}

int gtm_text_own(struct gtm_text *text)
{
    if (text->own) {
        memmove(text->own, text->data, text->len); /* behind a mark */
    } else {
        text->own = gtm_malloc(text->len + 1);
        if (!text->own)
            return GTM_ENOMEM;
        text->own_bytes = text->len + 1;
        memcpy(text->own, text->data, text->len);
    }
    text->own[text->len] = '\0';
    text->data = text->own;
    return GTM_OK;
}

void gtm_text_close(struct gtm_text *text)
{
    gtm_free_secret(text->own, text->own_bytes);
    *text = (struct gtm_text){.data = ""};
}

int gtm_text_clean(char **data, size_t *len, struct gtm_error *err)
{
    struct gtm_text text;
    int rc = gtm_text_open(&text, *data, *len, err);
    if (rc != GTM_OK || (!text.own && text.len == *len))
        return rc;
    if (!text.own) { /* only a mark goes */
        memmove(*data, text.data, text.len);
        (*data)[text.len] = '\0';
        *len = text.len;
        return GTM_OK;
    }
    rc = gtm_text_own(&text); /* it is there: cannot fail */
    gtm_free_secret(*data, *len);
    *data = text.own;
    *len = text.len;
    return rc;
}

/* ---- characters that look like others ---- */

static const struct {
    uint16_t first, last;
    uint8_t glyph;
    const char *name;
} glyphs[] = {
    {0x0085, 0x0085, GTM_GLYPH_BLANK, "a next-line character"},
    {0x00a0, 0x00a0, GTM_GLYPH_BLANK, "a no-break space"},
    {0x00ab, 0x00ab, GTM_GLYPH_QUOTE, "a typographic quote"},
    {0x00ad, 0x00ad, GTM_GLYPH_HIDDEN, "a soft hyphen"},
    {0x00bb, 0x00bb, GTM_GLYPH_QUOTE, "a typographic quote"},
    {0x034f, 0x034f, GTM_GLYPH_HIDDEN, "an invisible joiner"},
    {0x061c, 0x061c, GTM_GLYPH_HIDDEN, "a text-direction mark"},
    {0x1680, 0x1680, GTM_GLYPH_BLANK, "a typographic space"},
    {0x180e, 0x180e, GTM_GLYPH_HIDDEN, "an invisible separator"},
    {0x2000, 0x200a, GTM_GLYPH_BLANK, "a typographic space"},
    {0x200b, 0x200b, GTM_GLYPH_HIDDEN, "a zero-width space"},
    {0x200e, 0x200f, GTM_GLYPH_HIDDEN, "a text-direction mark"},
    {0x2018, 0x201f, GTM_GLYPH_QUOTE, "a typographic quote"},
    {0x2028, 0x2029, GTM_GLYPH_BLANK, "a line separator"},
    {0x202a, 0x202e, GTM_GLYPH_HIDDEN, "a text-direction mark"},
    {0x202f, 0x202f, GTM_GLYPH_BLANK, "a narrow no-break space"},
    {0x2039, 0x203a, GTM_GLYPH_QUOTE, "a typographic quote"},
    {0x205f, 0x205f, GTM_GLYPH_BLANK, "a typographic space"},
    {0x2060, 0x2064, GTM_GLYPH_HIDDEN, "an invisible joiner"},
    {0x2066, 0x206f, GTM_GLYPH_HIDDEN, "a text-direction mark"},
    {0x3000, 0x3000, GTM_GLYPH_BLANK, "an ideographic space"},
    {0xfeff, 0xfeff, GTM_GLYPH_HIDDEN, "a byte order mark"},
    {0xff02, 0xff02, GTM_GLYPH_QUOTE, "a full-width quote"},
};
#define GLYPHS (sizeof(glyphs) / sizeof(glyphs[0]))

/* The row of the character, or GLYPHS. */
static size_t find(const char *s, size_t n, size_t *ret_len, uint32_t *ret_c)
{
    *ret_len = gtm_utf8_len(s, n);
    *ret_c = gtm_utf8_code(s, *ret_len);
    size_t i = 0;
    if (*ret_len < 2 || *ret_len > 3)
        i = GLYPHS;
    *ret_len += *ret_len == 0;
    while (i<GLYPHS && * ret_c> glyphs[i].last)
        i++;
    return i < GLYPHS && *ret_c >= glyphs[i].first ? i : GLYPHS;
}

enum gtm_glyph gtm_glyph(const char *s, size_t n, size_t *ret_len)
{
    uint32_t c;
    if (!((unsigned char)s[0] & 0x80)) {
        *ret_len = 1;
        return GTM_GLYPH_PLAIN;
    }
    size_t i = find(s, n, ret_len, &c);
    return i < GLYPHS ? (enum gtm_glyph)glyphs[i].glyph : GTM_GLYPH_PLAIN;
}

const char *gtm_glyph_text(const char *s, size_t n, char out[GTM_GLYPH_TEXT])
{
    uint32_t c;
    size_t len, i = find(s, n, &len, &c);
    snprintf(out, GTM_GLYPH_TEXT, "%s (U+%04X)", i < GLYPHS ? glyphs[i].name : "a character",
             (unsigned)c);
    return out;
}

size_t gtm_glyph_find(const char *s, size_t n, size_t from)
{
    size_t len;
    for (size_t i = from; i < n; i += len) {
        len = 1;
        if (((unsigned char)s[i] & 0x80) && gtm_glyph(s + i, n - i, &len) != GTM_GLYPH_PLAIN)
            return i;
    }
    return n;
}

size_t gtm_glyph_fold(char *s, size_t n)
{
    size_t out = gtm_glyph_find(s, n, 0), len;
    for (size_t i = out; i < n; i += len) {
        enum gtm_glyph glyph = gtm_glyph(s + i, n - i, &len);
        if (glyph == GTM_GLYPH_BLANK) {
            s[out++] = ' ';
        } else if (glyph != GTM_GLYPH_HIDDEN) {
            memmove(s + out, s + i, len);
            out += len;
        }
    }
    memset(s + out, 0, n - out + 1);
    return out;
}
