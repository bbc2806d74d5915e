/* SPDX-License-Identifier: Apache-2.0
 *
 * The cursor that a copy holds, and the page of a listing that a client sends. What is read is
 * written so that it reads the same.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/kv/cursor.h"
#include "tests/support/must.h"

#include <string.h>

static void try_cursor(struct etcdc_buf text)
{
    struct kv_cursor one, two;
    if (!kv_cursor_parse(text, &one))
        return;
    char *again = kv_cursor_print(&one);
    check(again && kv_cursor_parse(etcdc_str(again), &two));
    check(one.source == two.source && one.count == two.count && one.halted == two.halted &&
          strcmp(one.by, two.by) == 0 &&
          memcmp(one.classes, two.classes, sizeof(one.classes)) == 0);
    gtm_free(again);
}

static void try_page(const char *text)
{
    struct kv_key one, two;
    int64_t first = 0, second = 0;
    if (!kv_page_parse(text, &first, &one))
        return;
    char *again = kv_page_print(first, kv_buf(&one));
    check(again && kv_page_parse(again, &second, &two));
    check(first == second && kv_compare(kv_buf(&one), kv_buf(&two)) == 0);
    gtm_free(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = gtm_strndup(size ? (const char *)data : "", size);
    try_cursor(etcdc_bytes(data, size));
    if (text)
        try_page(text);
    gtm_free(text);
    return 0;
}
