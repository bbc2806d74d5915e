/* SPDX-License-Identifier: Apache-2.0
 *
 * See json_span.h. The text is known to be valid, so only strings and brackets matter here.
 */
#include "gtm/base/json_span.h"

#include "gtm/base/json_scan.h"

#include <string.h>

#define SCALARS_MAX 64

static bool is_between_values(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n' || c == ',' || c == ':';
}

static bool is_container(struct gtm_json_span span)
{
    return span.len && (span.text[0] == '{' || span.text[0] == '[');
}

/* The first value from `at` on. Its length is 0 if a closing bracket comes first. */
static struct gtm_json_span take_value(const char *at, const char *end)
{
    while (at < end && is_between_values(*at))
        at++;
    const char *p = at;
    for (unsigned depth = 0; p < end; p++) {
        bool closes = *p == '}' || *p == ']';
        if (depth == 0 && (closes || is_between_values(*p)))
            break;
        depth += (*p == '{' || *p == '[') - closes;
        if (*p == '"')
            for (p++; *p != '"'; p++)
                p += *p == '\\';
    }
    return (struct gtm_json_span){at, (size_t)(p - at)};
}

int gtm_json_span_open(const char *text, size_t len, struct gtm_json_span *ret_root,
                       struct gtm_error *err)
{
    int rc = base__json_scan(text, len, NULL, err);
    *ret_root = rc ? (struct gtm_json_span){0} : take_value(text, text + len);
    return rc;
}

bool gtm_json_span_next(struct gtm_json_span container, struct gtm_json_item *item)
{
    if (!is_container(container))
        return false;
    const char *at = item->value.len ? item->value.text + item->value.len : container.text + 1;
    const char *end = container.text + container.len;
    struct gtm_json_span first = take_value(at, end);
    if (!first.len)
        return false;
    *item = container.text[0] == '['
                ? (struct gtm_json_item){.value = first}
                : (struct gtm_json_item){first, take_value(first.text + first.len, end)};
    return true;
}

struct gtm_json *gtm_json_span_scalar(struct gtm_json_span value)
{
    return !value.len || is_container(value) ? NULL : gtm_json_parse(value.text, value.len, NULL);
}

struct gtm_json_span gtm_json_span_get(struct gtm_json_span object, const char *key)
{
    struct gtm_json_item item = {0};
    bool found = false;
    while (!found && gtm_json_span_next(object, &item) && item.key.len) {
        struct gtm_json *name = gtm_json_span_scalar(item.key);
        const char *text = gtm_json_as_str(name);
        found = text && strcmp(text, key) == 0;
        gtm_json_free(name);
    }
    return found ? item.value : (struct gtm_json_span){0};
}

struct gtm_json *gtm_json_span_scalars(struct gtm_json_span object)
{
    struct gtm_json *scalars = gtm_json_object();
    struct gtm_json_item item = {0};
    for (int n = 0; n < SCALARS_MAX && gtm_json_span_next(object, &item) && item.key.len; n++) {
        struct gtm_json *name = gtm_json_span_scalar(item.key);
        if (name && !is_container(item.value))
            gtm_json_add(scalars, gtm_json_as_str(name), gtm_json_span_scalar(item.value));
        gtm_json_free(name);
    }
    return scalars;
}
