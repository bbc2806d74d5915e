/* SPDX-License-Identifier: Apache-2.0
 *
 * The stored records of a zone's dynamic names. What is taken comes out the same when it is written
 * and read again.
 */
#include "gtm/zones/transfer/serials_int.h"

#include "gtm/base/mem.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dns_frozen *read = NULL, *again = NULL;
    bool whole = false;
    if (serials__parse((const char *)data, size, &read) != GTM_OK)
        return 0;
    char *text = serials__print(read, SIZE_MAX, &whole);
    if (!text || serials__parse(text, strlen(text), &again) != GTM_OK ||
        again->version != read->version || again->layout != read->layout ||
        again->print != read->print ||
        !serials__may_replace(&(struct serials__pace){0}, read, again, 0))
        abort();
    gtm_free(text);
    dns_frozen_unref(read);
    dns_frozen_unref(again);
    return 0;
}
