/* SPDX-License-Identifier: Apache-2.0
 *
 * See cursor.h.
 */
#include "gtm/failover/kv/cursor.h"

#include "gtm/base/json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CURSOR_BYTES 4096u
#define NUMBER_MAX   (INT64_C(1) << 60)
#define HEX          "0123456789abcdef"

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

char *kv_cursor_print(const struct kv_cursor *cursor)
{
    char source[24];
    struct gtm_json *root = gtm_json_object();
    snprintf(source, sizeof(source), "%016" PRIx64, cursor->source);
    gtm_json_add_i64(root, "v", 1);
    gtm_json_add_str(root, "source", source);
    gtm_json_add_str(root, "layout", cursor->layout);
    gtm_json_add_str(root, "by", cursor->by);
    gtm_json_add_bool(root, "dead", cursor->dead);
    gtm_json_add_bool(root, "halted", cursor->halted);
    struct gtm_json *classes = gtm_json_add_array(root, "classes");
    for (unsigned c = 0; c < cursor->count; c++) {
        struct gtm_json *one = gtm_json_append_object(classes);
        gtm_json_add_i64(one, "revision", cursor->classes[c].revision);
        gtm_json_add_i64(one, "held", cursor->classes[c].held);
        gtm_json_add_i64(one, "at_ms", cursor->classes[c].at_ms);
    }
    char *text = gtm_json_print(root, false);
    gtm_json_free(root);
    return text;
}

static bool get_number(const struct gtm_json *object, const char *key, int64_t *ret)
{
    *ret = gtm_json_i64(object, key, -1);
    return *ret >= 0 && *ret < NUMBER_MAX;
}

static bool get_text(const struct gtm_json *object, const char *key, char *out, size_t bytes)
{
    const char *text = gtm_json_str(object, key, NULL);
    return text && (size_t)snprintf(out, bytes, "%s", text) < bytes;
}

bool kv_cursor_parse(struct etcdc_buf text, struct kv_cursor *ret)
{
    char source[17];
    struct gtm_json *root = text.n <= CURSOR_BYTES ? gtm_json_parse(text.p, text.n, NULL) : NULL;
    const struct gtm_json *classes = gtm_json_get(root, "classes");
    *ret = (struct kv_cursor){.dead = gtm_json_bool(root, "dead", true),
                              .halted = gtm_json_bool(root, "halted", false)};
    bool good = gtm_json_i64(root, "v", 0) == 1 &&
                get_text(root, "source", source, sizeof(source)) && strspn(source, HEX) == 16 &&
                get_text(root, "layout", ret->layout, sizeof(ret->layout)) &&
                get_text(root, "by", ret->by, sizeof(ret->by)) &&
                gtm_json_type(classes) == GTM_JSON_ARRAY && gtm_json_count(classes) > 0 &&
                gtm_json_count(classes) <= KV_CLASSES_MAX;
    for (const struct gtm_json *one = gtm_json_first(classes); one && good;
         one = gtm_json_next(one)) {
        struct kv_position *at = &ret->classes[ret->count++];
        good = get_number(one, "revision", &at->revision) && get_number(one, "held", &at->held) &&
               get_number(one, "at_ms", &at->at_ms);
    }
    ret->source = good ? strtoull(source, NULL, 16) : 0;
    gtm_json_free(root);
    return good;
}

/* --- pages --- */

char *kv_page_print(int64_t revision, struct etcdc_buf from)
{
    struct gtm_buf out = {0};
    gtm_buf_addf(&out, "%" PRId64 ".", revision);
    for (size_t i = 0; i < from.n; i++)
        gtm_buf_addf(&out, "%02x", ((const uint8_t *)from.p)[i]);
    return gtm_buf_take(&out);
}

bool kv_page_parse(const char *text, int64_t *ret_revision, struct kv_key *ret_from)
{
    size_t digits = strspn(text, "0123456789");
    if (!digits || digits > 18 || text[digits] != '.')
        return false;
    const char *hex = text + digits + 1;
    size_t len = strspn(hex, HEX);
    if (!len || hex[len] || len % 2 || len / 2 > sizeof(ret_from->p))
        return false;
    *ret_revision = strtoll(text, NULL, 10);
    ret_from->n = len / 2;
    for (size_t i = 0; i < ret_from->n; i++)
        ret_from->p[i] = (uint8_t)strtoul((const char[]){hex[2 * i], hex[2 * i + 1], 0}, NULL, 16);
    return true;
}
