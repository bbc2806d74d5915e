/* SPDX-License-Identifier: Apache-2.0
 *
 * See codec.h.
 */
#include "gtm/model/codec.h"

#include "gtm/model/doc_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT     1
#define HEX_DIGITS 16
#define BYTES_MAX  (256u << 10)
#define NUMBER_MAX (INT64_C(1) << 62) /* so that counting on from it cannot overflow */

static void print_bool(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                       const void *ctx)
{
    (void)ctx;
    gtm_json_add_bool(object, field->key, *(const bool *)at);
}

static int parse_bool(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                      const void *ctx, struct gtm_error *err)
{
    (void)field, (void)ctx;
    if (gtm_json_type(value) != GTM_JSON_BOOL)
        return gtm_error_set(err, GTM_EPARSE, "is neither true nor false");
    *(bool *)at = gtm_json_as_bool(value, false);
    return GTM_OK;
}

static void print_number(struct gtm_json *object, const struct gtm_codec_field *field,
                         const void *at, const void *ctx)
{
    (void)ctx;
    uint64_t n = field->bytes == 2   ? *(const uint16_t *)at
                 : field->bytes == 4 ? *(const uint32_t *)at
                                     : *(const uint64_t *)at;
    if (field->kind == &gtm_codec_time && n > INT64_MAX)
        n = 0;
    gtm_json_add_i64(object, field->key, n > NUMBER_MAX ? NUMBER_MAX : (int64_t)n);
}

static int parse_number(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                        const void *ctx, struct gtm_error *err)
{
    (void)ctx;
    int64_t max = field->bytes == 2 ? UINT16_MAX : field->bytes == 4 ? UINT32_MAX : NUMBER_MAX;
    int64_t n = gtm_json_as_i64(value, -1);
    if (field->max)
        max = field->max;
    if (n < field->min || n > max)
        return gtm_error_set(err, GTM_EPARSE, "is no whole number from %" PRId64 " to %" PRId64,
                             field->min, max);
    if (field->bytes == 2)
        *(uint16_t *)at = (uint16_t)n;
    else if (field->bytes == 4)
        *(uint32_t *)at = (uint32_t)n;
    else
        *(int64_t *)at = n;
    return GTM_OK;
}

static void print_integer(struct gtm_json *object, const struct gtm_codec_field *field,
                          const void *at, const void *ctx)
{
    (void)ctx;
    gtm_json_add_i64(object, field->key, *(const int64_t *)at);
}

static int parse_integer(const struct gtm_json *value, const struct gtm_codec_field *field,
                         void *at, const void *ctx, struct gtm_error *err)
{
    (void)ctx;
    int64_t n = gtm_json_as_i64(value, INT64_MIN);
    if (n == INT64_MIN || (field->max && (n < field->min || n > field->max)))
        return gtm_error_set(err, GTM_EPARSE, "is no whole number, or is out of range");
    *(int64_t *)at = n;
    return GTM_OK;
}

static void print_hex(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                      const void *ctx)
{
    (void)ctx;
    char text[HEX_DIGITS + 1];
    snprintf(text, sizeof(text), "%016" PRIx64, *(const uint64_t *)at);
    gtm_json_add_str(object, field->key, text);
}

static int parse_hex(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                     const void *ctx, struct gtm_error *err)
{
    (void)field, (void)ctx;
    const char *text = gtm_json_as_str(value);
    if (!text || strspn(text, "0123456789abcdef") != HEX_DIGITS || text[HEX_DIGITS])
        return gtm_error_set(err, GTM_EPARSE, "is not of %d hexadecimal digits", HEX_DIGITS);
    *(uint64_t *)at = strtoull(text, NULL, 16);
    return GTM_OK;
}

static void print_text(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                       const void *ctx)
{
    (void)ctx;
    gtm_json_add_str(object, field->key, at);
}

static int parse_text(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                      const void *ctx, struct gtm_error *err)
{
    (void)ctx;
    const char *text = gtm_json_as_str(value);
    if (!text)
        return gtm_error_set(err, GTM_EPARSE, "is no text");
    size_t len = gtm__doc_fit(text, field->bytes);
    if (field->kind == &gtm_codec_name && (text[len] || (field->required && !len)))
        return gtm_error_set(err, GTM_EPARSE, "is not of 1 to %zu bytes", field->bytes - 1);
    memcpy(at, text, len);
    ((char *)at)[len] = '\0';
    return GTM_OK;
}

static void print_word(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                       const void *ctx)
{
    (void)ctx;
    unsigned word = *(const unsigned *)at;
    gtm_json_add_str(object, field->key, word < field->count ? field->words[word] : NULL);
}

static int parse_word(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                      const void *ctx, struct gtm_error *err)
{
    (void)ctx;
    const char *text = gtm_json_as_str(value);
    for (unsigned word = 0; text && word < field->count; word++) {
        if (strcmp(text, field->words[word]) == 0) {
            *(unsigned *)at = word;
            return GTM_OK;
        }
    }
    if (text && !field->required)
        return GTM_OK;
    return gtm_error_set(err, GTM_EPARSE, "is no word that this version knows");
}

static void print_object(struct gtm_json *object, const struct gtm_codec_field *field,
                         const void *at, const void *ctx)
{
    gtm_codec_add(gtm_json_add_object(object, field->key), field->fields, at, ctx);
}

static int parse_object(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                        const void *ctx, struct gtm_error *err)
{
    return gtm_codec_read(value, field->fields, at, ctx, err);
}

static void print_list(struct gtm_json *object, const struct gtm_codec_field *field, const void *at,
                       const void *ctx)
{
    const char *first = at;
    const void *counter = first - field->offset + field->count_offset;
    size_t count = field->count_bytes == sizeof(size_t) ? *(const size_t *)counter
                                                        : *(const unsigned *)counter;
    struct gtm_json *list = gtm_json_add_array(object, field->key);
    for (size_t i = 0; i < count && i < field->count; i++)
        gtm_codec_add(gtm_json_append_object(list), field->fields,
                      first + i * (field->bytes / field->count), ctx);
}

static int parse_list(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                      const void *ctx, struct gtm_error *err)
{
    char *first = at;
    void *counter = first - field->offset + field->count_offset;
    size_t count = gtm_json_count(value);
    if (field->lenient && count > field->count)
        count = field->count;
    if (gtm_json_type(value) != GTM_JSON_ARRAY || count > field->count ||
        (field->required && !count))
        return gtm_error_set(err, GTM_EPARSE, "is no list of %d to %zu", field->required,
                             field->count);
    if (field->count_bytes == sizeof(size_t))
        *(size_t *)counter = count;
    else
        *(unsigned *)counter = (unsigned)count;
    const struct gtm_json *one = gtm_json_first(value);
    for (size_t i = 0; i < count; i++, one = gtm_json_next(one)) {
        int rc =
            gtm_codec_read(one, field->fields, first + i * (field->bytes / field->count), ctx, err);
        if (rc != GTM_OK && !field->lenient)
            return rc;
    }
    return GTM_OK;
}

const struct gtm_codec_kind gtm_codec_bool = {print_bool, parse_bool, false};
const struct gtm_codec_kind gtm_codec_number = {print_number, parse_number, false};
const struct gtm_codec_kind gtm_codec_time = {print_number, parse_number, false};
const struct gtm_codec_kind gtm_codec_integer = {print_integer, parse_integer, false};
const struct gtm_codec_kind gtm_codec_hex = {print_hex, parse_hex, false};
const struct gtm_codec_kind gtm_codec_name = {print_text, parse_text, false};
const struct gtm_codec_kind gtm_codec_text = {print_text, parse_text, false};
const struct gtm_codec_kind gtm_codec_word = {print_word, parse_word, false};
const struct gtm_codec_kind gtm_codec_object = {print_object, parse_object, false};
const struct gtm_codec_kind gtm_codec_list = {print_list, parse_list, false};

static bool is_zero(const struct gtm_codec_field *field, const char *at)
{
    return !at[0] &&
           (field->kind->print == print_text || memcmp(at, at + 1, field->bytes - 1) == 0);
}

void gtm_codec_add(struct gtm_json *object, const struct gtm_codec_field *fields, const void *from,
                   const void *ctx)
{
    for (const struct gtm_codec_field *field = fields; field->key; field++) {
        const char *at = (const char *)from + field->offset;
        if (field->required || field->always || field->kind->own_default || !is_zero(field, at))
            field->kind->print(object, field, at, ctx);
    }
}

int gtm_codec_read(const struct gtm_json *object, const struct gtm_codec_field *fields, void *to,
                   const void *ctx, struct gtm_error *err)
{
    if (gtm_json_type(object) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EPARSE, "is no object");
    for (const struct gtm_codec_field *field = fields; field->key; field++) {
        const struct gtm_json *value = gtm_json_get(object, field->key);
        if (gtm_json_type(value) == GTM_JSON_NULL)
            value = NULL;
        if (!value && field->required)
            return gtm_error_set(err, GTM_EPARSE, "%s: is missing", field->key);
        if (!value && !field->kind->own_default)
            continue;
        int rc = field->kind->parse(value, field, (char *)to + field->offset, ctx,
                                    field->lenient ? NULL : err);
        if (rc != GTM_OK && !field->lenient) {
            if (err)
                gtm_error_wrap(err, "%s", field->key);
            return rc;
        }
    }
    return GTM_OK;
}

struct gtm_json *gtm_codec_document(void)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", FORMAT);
    return json;
}

char *gtm_codec_print(const struct gtm_codec_field *fields, const void *from, const void *ctx)
{
    struct gtm_json *json = gtm_codec_document();
    gtm_codec_add(json, fields, from, ctx);
    return gtm_json_take(json);
}

int gtm_codec_parse(const struct gtm_codec_field *fields, const char *text, size_t len, void *to,
                    const void *ctx, struct gtm_error *err)
{
    struct gtm_error why = {0};
    int rc = GTM_OK;
    struct gtm_json *json = gtm__doc_parse(text, len, BYTES_MAX, FORMAT, "the document", &rc, &why);
    if (!json)
        return gtm_error_set(err, rc == GTM_ENOMEM ? rc : GTM_EPARSE, "%s", why.text);
    rc = gtm_codec_read(json, fields, to, ctx, err);
    gtm_json_free(json);
    return rc;
}
