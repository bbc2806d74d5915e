/* SPDX-License-Identifier: Apache-2.0
 *
 * Long lists: printed item by item, so that there is never a tree of all of them, whole or a page
 * at a time. See objects.h.
 */
#include "gtm/api/httpd/httpd.h"
#include "gtm/api/objects.h"
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"

#define PAGE_MAX 10000

bool gtm_api_page(struct gtm_api_req *req, struct gtm_api_page *ret)
{
    *ret = (struct gtm_api_page){0};
    return gtm_api_query_u64(req, "limit", 0, 1, PAGE_MAX, &ret->limit) &&
           gtm_api_query_u64(req, "after", 0, 0, INT64_MAX, &ret->after);
}

void gtm_api_items_begin(struct gtm_api_items *items, const char *kind, uint64_t revision,
                         const struct gtm_api_page *page)
{
    *items = (struct gtm_api_items){.page = *page};
    gtm_buf_addf(&items->out, "{\"apiVersion\":\"gtm/v1\",\"kind\":\"%s\",\"revision\":%llu", kind,
                 (unsigned long long)revision);
    gtm_buf_adds(&items->out, ",\"items\":[");
}

bool gtm_api_items_want(struct gtm_api_items *items)
{
    uint64_t at = items->at;
    if (items->full)
        return false;
    if (items->page.limit > 0 && items->taken == items->page.limit) {
        items->full = true; /* the next page begins with this one */
        return false;
    }
    items->at++;
    return at >= items->page.after;
}

void gtm_api_items_add(struct gtm_api_items *items, struct gtm_json *item)
{
    gtm_invariant(!items->full, "a page has no more than was asked for");
    char *text = gtm_json_take(item);
    if (items->taken++ > 0)
        gtm_buf_addc(&items->out, ',');
    if (text)
        gtm_buf_adds(&items->out, text);
    else
        items->out.failed = true;
    gtm_free(text);
}

char *gtm_api_items_end(struct gtm_api_items *items)
{
    gtm_buf_addc(&items->out, ']');
    if (items->full)
        gtm_buf_addf(&items->out, ",\"next\":%llu", (unsigned long long)items->at);
    else if (items->page.limit > 0)
        gtm_buf_adds(&items->out, ",\"next\":null");
    gtm_buf_addc(&items->out, '}');
    char *text = gtm_buf_take(&items->out);
    gtm_buf_fini(&items->out);
    return text;
}
