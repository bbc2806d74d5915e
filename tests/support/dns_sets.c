/* SPDX-License-Identifier: Apache-2.0
 *
 * See dns_sets.h.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/dns_sets.h"

#include "dns/answer/steer_int.h"
#include "dns/wire/name.h"

#include <string.h>

static struct dns_answerer answerer;

static size_t past_name(const uint8_t *packet, size_t at)
{
    while (packet[at] != 0 && packet[at] < 0xc0)
        at += packet[at] + 1u;
    return at + (packet[at] == 0 ? 1 : 2);
}

const struct answered *ask_set(const struct dns_view *view, struct ask ask)
{
    static uint8_t out[DNS_MESSAGE_MAX];
    static uint64_t keys[DNS_STEER_RECORDS_MAX];
    static struct answered a;
    const struct dns_client client = {4, {198, 51, 100, 1}, DNS_PROTO_TCP};
    uint8_t query[512];
    if (!a.packet)
        dns_answerer_init(&answerer, 1);
    ask.edns = true;
    a.packet = out;
    a.len = dns_answer(&answerer, view, &client, query, ask_packet(&ask, query), out, sizeof(out));
    assert_true(a.len > 12);
    a.rcode = out[3] & 15u;
    a.count = a.signatures = a.key = 0;
    a.repeats = false;
    for (size_t i = 0, at = past_name(out, 12) + 4; i < dns_get16(out + 6); i++) {
        const uint8_t *rr = out + past_name(out, at);
        const struct dns_rdata rdata = {rr + 10, dns_get16(rr + 8)};
        at = (size_t)(rdata.data - out) + rdata.len;
        a.signatures += dns_get16(rr) == DNS_TYPE_RRSIG;
        if (dns_get16(rr) != ask.type)
            continue;
        keys[a.count] = dns_record_key(ask.type, dns_get32(rr + 4), &rdata);
        for (size_t k = 0; k < a.count; k++)
            a.repeats |= keys[k] == keys[a.count];
        a.key += keys[a.count];
        a.records[a.count++] = rdata;
    }
    return &a;
}

const struct dns_counters *ask_set_counters(void)
{
    return &answerer.counters;
}

bool sets_have(const struct dns_variants *variants, uint32_t slot, uint64_t key)
{
    size_t count = 0;
    const struct dns_rrset *sets = variants ? dns_variants_of(variants, slot, &count) : NULL;
    for (size_t i = 0; i < count; i++)
        if (sets[i].key == key)
            return true;
    return false;
}

size_t sets_count(const struct dns_variants *variants, uint32_t slot)
{
    size_t count;
    (void)dns_variants_of(variants, slot, &count);
    return count;
}

struct dns_variants *sets_drawn(const struct dns_view *view, size_t zone)
{
    struct dns_zone_info info;
    dns_zone_info(view->zones[zone].zone, &info);
    struct dns_variants *drawn = dns_variants_new(info.slot_count);
    for (uint32_t slot = 0; slot < info.slot_count; slot++)
        assert_int_equal(dns_steer_variants(view->zones[zone].slots[slot], slot, drawn), 0);
    return drawn;
}

uint32_t sets_slot(const struct dns_view *view, size_t zone, const char *name, uint16_t type)
{
    uint8_t wire[DNS_NAME_MAX];
    struct gtm_error err = {0};
    size_t len;
    assert_int_equal(dns_name_parse(name, strlen(name), NULL, wire, &len, &err), 0);
    int64_t slot = dns_zone_slot(view->zones[zone].zone, wire, type);
    assert_true(slot >= 0);
    return (uint32_t)slot;
}
