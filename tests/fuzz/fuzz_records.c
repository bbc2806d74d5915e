/* SPDX-License-Identifier: Apache-2.0
 *
 * The stored form of a zone's records: a head, or a page. What is taken is laid over a zone, has a
 * text that reads back, and comes out the same when it is written and read again.
 */
#include "gtm/zones/records/table_int.h"

#include <stdlib.h>
#include <string.h>

#define APEX ((const uint8_t *)"\7example\3com")
#define ZONE "@ 60 SOA ns1 x 1 1 1 1 1\n@ NS ns1\nns1 A 192.0.2.1\nsub NS ns1\nc CNAME ns1\n"

static void texts_read_back(const struct dns_overlay_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        struct gtm_buf text = {0}, wire = {0};
        dns_rdata_text(set->type, &set->rdatas[i], &text);
        if (dns_rdata_parse(set->type, text.data, APEX, &wire, NULL) != GTM_OK ||
            wire.len != set->rdatas[i].len ||
            (wire.len && memcmp(wire.data, set->rdatas[i].data, wire.len) != 0))
            abort();
        gtm_buf_fini(&text);
        gtm_buf_fini(&wire);
    }
}

static void is_written_as_it_is(const struct records__table *table)
{
    struct records__stored stored = {.apex = APEX, .head.first = 1};
    struct records__page pages[RECORDS__WRITES_MAX];
    struct records__list entries = {0};
    struct records__table *again = NULL;
    struct records__plan plan;
    struct gtm_error err = {0};
    for (size_t i = 0; i < records__count(table); i++)
        if (records__list_add(&entries, records__set_ref(records__at(table, i))) != GTM_OK)
            abort();
    if (records__plan(&stored, NULL, &entries, 1, false, &plan, &err) != GTM_OK ||
        records__head_parse(plan.head_text, strlen(plan.head_text), &stored.head, &err) != GTM_OK)
        abort();
    for (size_t i = 0; i < plan.writes_count; i++)
        pages[i] = (struct records__page){i + 1, plan.writes[i].data, plan.writes[i].len};
    stored.pages = pages;
    stored.count = plan.writes_count;
    if (records__read(&stored, NULL, 0, &again, &err) != GTM_OK || again->sum != table->sum)
        abort();
    records__table_unref(again);
    records__plan_fini(&plan);
    records__list_fini(&entries);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct records__page page = {1, (const char *)data, size};
    struct records__stored stored = {.apex = APEX, .pages = &page, .count = 1};
    struct records__table *table = NULL;
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    size_t left_out = 0;
    (void)!records__head_parse(page.text, size, &stored.head, &err);
    stored.head.first = stored.head.last = 1;
    if (records__read(&stored, NULL, 0, &table, &err) == GTM_ENOMEM)
        return 0;
    for (size_t i = 0; i < records__count(table); i++)
        texts_read_back(table->overlay.sets[i]);
    is_written_as_it_is(table);
    struct dns_zone *zone = dns_zone_load_text(
        &(struct dns_zone_spec){.origin = "example.com", .path = ""}, ZONE, strlen(ZONE), &diags);
    const struct dns_overlay overlay = {zone, DNS_ZONE_UNSIGNED, table->overlay.sets,
                                        table->overlay.count, 1};
    dns_zone_unref(dns_overlay_lay(&overlay, &left_out, &err));
    dns_zone_unref(zone);
    gtm_diags_fini(&diags);
    records__table_unref(table);
    return 0;
}
