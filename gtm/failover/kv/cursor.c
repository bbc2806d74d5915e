/* SPDX-License-Identifier: Apache-2.0
 *
 * See cursor.h.
 */
#include "gtm/failover/kv/cursor.h"

#include "gtm/base/hex.h"
#include "gtm/model/codec.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CURSOR_BYTES 4096u
#define NUMBER_MAX   ((INT64_C(1) << 60) - 1)

/* --- keys --- */

int kv_compare(struct etcdc_buf a, struct etcdc_buf b)
{
    size_t n = a.n < b.n ? a.n : b.n;
    int order = n ? memcmp(a.p, b.p, n) : 0;
    return order ? order : (a.n > b.n) - (a.n < b.n);
}

bool kv_has_prefix(struct etcdc_buf key, struct etcdc_buf prefix)
{
    return key.n >= prefix.n && (!prefix.n || memcmp(key.p, prefix.p, prefix.n) == 0);
}

struct etcdc_buf kv_key_set(struct kv_key *out, const char *prefix, struct etcdc_buf key)
{
    struct etcdc_buf front = etcdc_str(prefix);
    size_t n = key.n <= KV_KEY_MAX ? key.n : KV_KEY_MAX + 1;
    if (n)
        memmove(out->p + front.n, key.p, n);
    memcpy(out->p, front.p, front.n);
    out->n = front.n + n;
    return kv_buf(out);
}

void kv_key_next(struct kv_key *out, struct etcdc_buf key)
{
    if (kv_key_set(out, "", key).n > KV_KEY_MAX)
        out->n = etcdc_prefix_end(kv_buf(out), out->p).n;
    else
        out->p[out->n++] = 0;
}

void kv_key_range(const char *prefix, struct kv_key *ret_from, struct kv_key *ret_end)
{
    kv_key_set(ret_from, "", prefix[0] ? etcdc_str(prefix) : etcdc_bytes("", 1));
    if (prefix[0])
        ret_end->n = etcdc_prefix_end(kv_buf(ret_from), ret_end->p).n;
    else
        kv_key_set(ret_end, "", etcdc_str(KV_OWN_KEYS));
}

/* --- classes --- */

unsigned kv_class_of(const struct kv_classes *classes, struct etcdc_buf key)
{
    unsigned c = 0;
    while (c + 1 < classes->count && !kv_has_prefix(key, etcdc_str(classes->prefixes[c])))
        c++;
    return c;
}

void kv_class_until(const struct kv_classes *classes, struct etcdc_buf from, struct kv_key *end)
{
    struct kv_key bounds[2];
    for (unsigned c = 0; c + 1 < classes->count; c++) {
        kv_key_range(classes->prefixes[c], &bounds[0], &bounds[1]);
        for (int b = 0; b < 2; b++)
            if (kv_compare(kv_buf(&bounds[b]), from) > 0 &&
                kv_compare(kv_buf(&bounds[b]), kv_buf(end)) < 0)
                kv_key_set(end, "", kv_buf(&bounds[b]));
    }
}

/* --- the cursor --- */

static const struct gtm_codec_field position_fields[] = {
    {GTM_CODEC(kv_position, revision, gtm_codec_integer), .max = NUMBER_MAX, .required = true},
    {GTM_CODEC(kv_position, held, gtm_codec_integer), .max = NUMBER_MAX, .required = true},
    {GTM_CODEC(kv_position, at_ms, gtm_codec_integer), .max = NUMBER_MAX, .required = true},
    {0},
};

static const struct gtm_codec_field cursor_fields[] = {
    {GTM_CODEC(kv_cursor, source, gtm_codec_hex), .required = true},
    {GTM_CODEC(kv_cursor, layout, gtm_codec_text), .required = true},
    {GTM_CODEC(kv_cursor, by, gtm_codec_text), .required = true},
    {GTM_CODEC(kv_cursor, dead, gtm_codec_bool), .lenient = true, .always = true},
    {GTM_CODEC(kv_cursor, halted, gtm_codec_bool), .lenient = true, .always = true},
    {GTM_CODEC_LIST(kv_cursor, classes, count, position_fields), .required = true},
    {0},
};

char *kv_cursor_print(const struct kv_cursor *cursor)
{
    return gtm_codec_print(cursor_fields, cursor, NULL);
}

bool kv_cursor_parse(struct etcdc_buf text, struct kv_cursor *ret)
{
    *ret = (struct kv_cursor){.dead = true};
    return text.n <= CURSOR_BYTES &&
           gtm_codec_parse(cursor_fields, text.p, text.n, ret, NULL, NULL) == GTM_OK;
}

/* --- pages --- */

char *kv_page_print(int64_t revision, struct etcdc_buf from)
{
    struct gtm_buf out = {0};
    gtm_buf_addf(&out, "%" PRId64 ".", revision);
    gtm_hex_add(&out, from.p, from.n);
    return gtm_buf_take(&out);
}

bool kv_page_parse(const char *text, int64_t *ret_revision, struct kv_key *ret_from)
{
    size_t digits = strspn(text, "0123456789");
    if (!digits || digits > 18 || text[digits] != '.')
        return false;
    const char *hex = text + digits + 1;
    if (!hex[0] || !gtm_hex_read(hex, ret_from->p, sizeof(ret_from->p), &ret_from->n))
        return false;
    *ret_revision = strtoll(text, NULL, 10);
    return true;
}
