/* SPDX-License-Identifier: Apache-2.0
 *
 * Text as people save it: any octets are refused with a place or give a text that is clean, which
 * cleaning again does not change, and that is the same whichever way it was opened. Names from it
 * become ASCII or are refused.
 */
#include "gtm/base/idn.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"
#include "gtm/base/utf8.h"
#include "tests/support/must.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static bool is_utf8(const char *s, size_t len)
{
    size_t i = 0, step;
    while (i < len && (step = gtm_utf8_len(s + i, len - i)) > 0)
        i += step;
    return i == len;
}

static void check_name(const char *text, size_t len)
{
    char out[GTM_IDN_MAX];
    struct gtm_error err = {0};
    bool plain = !memchr(text, '\\', len) && !memchr(text, '_', len);
    if (gtm_idn_name(text, len, false, out, &err) == GTM_OK && plain &&
        gtm_idn_needed(out, strlen(out)))
        stop("a name is not ASCII");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_text text;
    struct gtm_error err = {0};
    char *own = gtm_malloc(size + 1);
    size_t len = size;
    if (!own)
        return 0;
    if (size > 0)
        memcpy(own, data, size);
    own[size] = '\0';
    int rc = gtm_text_open(&text, (const char *)data, size, &err);
    if (gtm_text_clean(&own, &len, &err) != rc)
        stop("two ways, two results");
    if (rc != GTM_OK && (err.line == 0 || err.col == 0 || text.len != 0))
        stop("an error without a place");
    if (rc == GTM_OK && (len != text.len || (len > 0 && memcmp(own, text.data, len) != 0)))
        stop("two ways, two texts");
    if (rc == GTM_OK && own[len] != '\0')
        stop("no end");
    if (rc == GTM_OK && len >= 3 && memcmp(own, "\xef\xbb\xbf", 3) == 0)
        stop("a mark is left");
    if (rc == GTM_OK && memmem(own, len, "\r\n", 2))
        stop("a foreign line end is left");
    if (rc == GTM_OK) {
        check_name(own, len < 300 ? len : 300);
        bool good = is_utf8(own, len); /* else halves of characters may meet */
        size_t folded = gtm_glyph_fold(own, len);
        for (size_t i = 0, step; i < folded; i += step) {
            enum gtm_glyph glyph = gtm_glyph(own + i, folded - i, &step);
            if (good && (glyph == GTM_GLYPH_BLANK || glyph == GTM_GLYPH_HIDDEN))
                stop("a blank is left");
        }
    }
    gtm_text_close(&text);
    gtm_free(own);
    return 0;
}
