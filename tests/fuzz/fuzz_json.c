/* SPDX-License-Identifier: Apache-2.0
 *
 * What the strict JSON reader accepts must print, read back, and print the same; both layouts must
 * mean the same; and what it refuses must have a place and a text. Getters and pointers are run
 * over whatever came out.
 */
#include "gtm/base/json.h"
#include "gtm/base/json_span.h"
#include "gtm/base/mem.h"
#include "tests/support/must.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static void touch(const struct gtm_json *value)
{
    (void)gtm_json_as_num(value, 0);
    (void)gtm_json_as_i64(value, 0);
    (void)gtm_json_as_bool(value, false);
    (void)gtm_json_as_str(value);
    size_t n = 0;
    for (const struct gtm_json *child = gtm_json_first(value); child;
         child = gtm_json_next(child)) {
        if (gtm_json_type(value) == GTM_JSON_OBJECT) /* keys are unique, so each finds itself */
            check(n > 50 || gtm_json_get(value, gtm_json_key(child)) == child);
        touch(child);
        n++;
    }
    check(n == gtm_json_count(value));
}

static struct gtm_json *reparse(const char *text)
{
    struct gtm_error err = {0};
    struct gtm_json *json = gtm_json_parse(text, strlen(text), &err);
    check(json != NULL);
    return json;
}

/* The same values in the same order. */
static bool same(const struct gtm_json *a, const struct gtm_json *b)
{
    if (gtm_json_type(a) != gtm_json_type(b) || gtm_json_as_num(a, 0) != gtm_json_as_num(b, 0) ||
        gtm_json_as_i64(a, 7) != gtm_json_as_i64(b, 7) ||
        gtm_json_as_bool(a, false) != gtm_json_as_bool(b, false))
        return false;
    const char *x = gtm_json_as_str(a), *y = gtm_json_as_str(b);
    if ((x || y) && strcmp(x, y) != 0)
        return false;
    a = gtm_json_first(a);
    b = gtm_json_first(b);
    for (; a && b; a = gtm_json_next(a), b = gtm_json_next(b)) {
        const char *j = gtm_json_key(a), *k = gtm_json_key(b);
        if (((j || k) && strcmp(j, k) != 0) || !same(a, b))
            return false;
    }
    return !a && !b;
}

/* Reading in spans gives what the tree has. */
static void check_span(struct gtm_json_span span, const struct gtm_json *value)
{
    struct gtm_json *scalar = gtm_json_span_scalar(span);
    bool nests = gtm_json_type(value) == GTM_JSON_OBJECT || gtm_json_type(value) == GTM_JSON_ARRAY;
    check(nests ? !scalar : scalar && same(scalar, value));
    gtm_json_free(scalar);
    gtm_json_free(gtm_json_span_scalars(span));
    struct gtm_json_item item = {0};
    EACH_ITEM(child, value) {
        check(gtm_json_span_next(span, &item));
        if (item.key.len && !gtm_json_next(child))
            check(gtm_json_span_get(span, gtm_json_key(child)).text == item.value.text);
        check_span(item.value, child);
    }
    check(!gtm_json_span_next(span, &item));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_error err = {0};
    char *exact = malloc(size ? size : 1); /* no NUL behind it */
    if (!exact)
        return 0;
    memcpy(exact, data, size);
    struct gtm_json *json = gtm_json_parse(exact, size, &err);
    struct gtm_json *member = NULL;
    check((gtm_json_parse_member(exact, size, "v", &member) == 0) == (json != NULL));
    check(same(member, gtm_json_get(json, "v")));
    gtm_json_free(member);
    struct gtm_json *read_only = gtm_json_parse_read_only(exact, size, NULL);
    check(!read_only == !json && same(read_only, json));
    gtm_json_free(read_only);
    struct gtm_json_span span;
    check((gtm_json_span_open(exact, size, &span, NULL) == 0) == (json != NULL));
    if (json)
        check_span(span, json);
    free(exact);
    if (!json) {
        check(err.code < 0 && err.text[0] && err.line > 0 && err.col > 0);
        return 0;
    }
    check(err.code == 0);
    touch(json);
    char *flat = gtm_json_print(json, false), *pretty = gtm_json_print(json, true);
    check(flat && pretty);
    struct gtm_json *again = reparse(flat), *from_pretty = reparse(pretty);
    check(same(json, again) && same(json, from_pretty));
    char *flat_again = gtm_json_print(again, false),
         *pretty_again = gtm_json_print(from_pretty, true);
    check(flat_again && strcmp(flat, flat_again) == 0);
    check(pretty_again && strcmp(pretty, pretty_again) == 0);
    gtm_free(flat);
    gtm_free(pretty);
    gtm_free(flat_again);
    gtm_free(pretty_again);
    gtm_json_free(json);
    gtm_json_free(again);
    gtm_json_free(from_pretty);
    return 0;
}
