/* SPDX-License-Identifier: Apache-2.0
 *
 * Walks through JSON trees: pointers, and equality. See json.h; a value belongs to one thread.
 */
#include "gtm/base/json.h"
#include "gtm/base/json_scan.h"

#include <math.h>
#include <string.h>

/* An RFC 6901 array index: digits without leading zeros; -1 for anything else ("-" too). */
static long pointer_index(const char *token, size_t len)
{
    long index = 0;
    if (len == 0 || len > 9 || (token[0] == '0' && len > 1))
        return -1;
    for (size_t i = 0; i < len; i++) {
        if (token[i] < '0' || token[i] > '9')
            return -1;
        index = index * 10 + (token[i] - '0');
    }
    return index;
}

/* Whether key equals the pointer token with ~0 and ~1 undone; false on a malformed escape. */
static bool token_is(const char *token, size_t len, const char *key)
{
    size_t i = 0;
    for (; i < len && *key; i++, key++) {
        char c = token[i];
        if (c == '~') {
            if (++i == len || (token[i] != '0' && token[i] != '1'))
                return false;
            c = token[i] == '0' ? '~' : '/';
        }
        if (c != *key)
            return false;
    }
    return i == len && !*key;
}

struct gtm_json *gtm_json_pointer(const struct gtm_json *root, const char *pointer)
{
    const struct gtm_json *at = root;
    while (at && *pointer) {
        if (*pointer != '/')
            return NULL;
        const char *token = ++pointer;
        size_t len = strcspn(pointer, "/");
        pointer += len;
        const struct gtm_json *child = gtm_json_first(at);
        if (gtm_json_type(at) == GTM_JSON_ARRAY) {
            long index = pointer_index(token, len);
            while (child && index > 0) {
                child = gtm_json_next(child);
                index--;
            }
            at = index == 0 ? child : NULL;
        } else if (gtm_json_type(at) == GTM_JSON_OBJECT) {
            while (child && !token_is(token, len, gtm_json_key(child)))
                child = gtm_json_next(child);
            at = child;
        } else {
            at = NULL;
        }
    }
    return (struct gtm_json *)(uintptr_t)at;
}

static enum gtm_json_type printed_type(const struct gtm_json *value)
{
    return isfinite(gtm_json_as_num(value, 0)) ? gtm_json_type(value) : GTM_JSON_NULL;
}

bool gtm_json_equal(const struct gtm_json *a, const struct gtm_json *b)
{
    if (!a || !b)
        return a == b;
    enum gtm_json_type type = printed_type(a);
    if (type != printed_type(b) || base__json_is_incomplete(a) || base__json_is_incomplete(b))
        return false;
    if (type == GTM_JSON_BOOL)
        return gtm_json_as_bool(a, false) == gtm_json_as_bool(b, false);
    if (type == GTM_JSON_NUMBER)
        return gtm_json_as_num(a, 0) == gtm_json_as_num(b, 0) &&
               gtm_json_as_i64(a, 0) == gtm_json_as_i64(b, 0);
    if (type == GTM_JSON_STRING)
        return strcmp(gtm_json_as_str(a), gtm_json_as_str(b)) == 0;
    for (a = gtm_json_first(a), b = gtm_json_first(b); a && b;
         a = gtm_json_next(a), b = gtm_json_next(b))
        if ((type == GTM_JSON_OBJECT && strcmp(gtm_json_key(a), gtm_json_key(b)) != 0) ||
            !gtm_json_equal(a, b))
            return false;
    return a == b;
}
