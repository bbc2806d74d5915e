/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a large JSON text piece by piece, because a tree takes about 80 bytes for each value. A
 * span is the text of one value. It borrows the whole text, which gtm_json_span_open has checked as
 * strictly as gtm_json_parse does. The span of a missing value has the length 0, and every function
 * accepts it. Any thread.
 */
#ifndef GTM_BASE_JSON_SPAN_H
#define GTM_BASE_JSON_SPAN_H

#include "gtm/base/json.h"

struct gtm_json_span {
    const char *text;
    size_t len;
};

/* A member of an object, or an element of an array, which has no key. */
struct gtm_json_item {
    struct gtm_json_span key, value;
};

/* GTM_EPARSE, GTM_ELIMIT or GTM_ENOMEM, with line and column in err. */
int gtm_json_span_open(const char *text, size_t len, struct gtm_json_span *ret_root,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Moves *item, which begins as zeros, to the next item. At the end, and for a span that is neither
 * an object nor an array, it returns false and leaves the item as it was. */
bool gtm_json_span_next(struct gtm_json_span container, struct gtm_json_item *item);
/* Each call walks through the object. */
struct gtm_json_span gtm_json_span_get(struct gtm_json_span object, const char *key);
/* A new tree of a value that is neither an object nor an array; otherwise NULL. */
struct gtm_json *gtm_json_span_scalar(struct gtm_json_span value);
/* A new object with those of the first 64 members that are scalars. NULL when out of memory. */
struct gtm_json *gtm_json_span_scalars(struct gtm_json_span object);

#endif
