/* SPDX-License-Identifier: Apache-2.0
 *
 * What is signed of a zone (RFC 4035 2.2), in the form in which it is signed (RFC 4034 6).
 */
#include "dns/proof/chain_memory.h"
#include "dns/wire/rdata.h"
#include "gtm/base/mem.h"

#include <stdlib.h>

#define AHEAD 8 /* links whose nodes are fetched before they are read */

struct walk {
    const struct dns_chain *chain;
    dns_to_sign_fn fn;
    void *ctx;
    struct dns__owner owner;
    uint8_t *loose, *sorted; /* a set's records, each behind its length */
    const uint8_t **records;
    size_t loose_cap, sorted_cap, records_cap;
};

static int by_rdata(const void *pa, const void *pb)
{
    const uint8_t *a = *(const uint8_t *const *)pa, *b = *(const uint8_t *const *)pb;
    uint16_t a_len = dns_get16(a), b_len = dns_get16(b);
    int diff = memcmp(a + 2, b + 2, a_len < b_len ? a_len : b_len);

    return diff != 0 ? diff : (int)a_len - (int)b_len;
}

/* Fills in the rest of a set from its records, which are sorted, and hands it on. */
static int tell(struct walk *w, struct dns_rrset *set, uint16_t without)
{
    for (size_t at = 0; at < set->bytes; at += 2u + dns_get16(set->records + at)) {
        struct dns_rdata rdata = {set->records + at + 2, dns_get16(set->records + at)};
        set->key += dns_record_key(set->type, set->ttl_s, &rdata);
        set->count++;
    }
    struct dns_to_sign what = {.owner = w->owner.name,
                               .owner_hash = w->owner.hash,
                               .set = set,
                               .type = set->type,
                               .without = without,
                               .of_keys = w->owner.len == w->chain->zone->apex_len &&
                                          dns__keys_type(set->type)};
    return w->fn(w->ctx, &what);
}

static int tell_image(struct walk *w, const struct dns_image *image, uint16_t type, uint32_t ttl_s)
{
    size_t most = image->len + (size_t)image->fixups * DNS_NAME_MAX, n = 0;
    struct dns_rrset set = {.type = type, .ttl_s = ttl_s};

    if (GTM_GROW(w->loose, w->loose_cap, most) != 0 ||
        GTM_GROW(w->sorted, w->sorted_cap, most) != 0 ||
        GTM_GROW(w->records, w->records_cap, image->count) != 0)
        return GTM_ENOMEM;
    for (unsigned i = 0, at = 0; i < image->count; i++) {
        uint16_t rdlen = dns_get16(image->data + at + 10);
        uint8_t *rdata = w->loose + n + 2;
        size_t len = dns__zone_expand(w->chain->zone, image, at + DNS_RR_FIXED, rdlen, rdata);
        dns_rdata_lower(type, rdata, len);
        if (type == DNS_TYPE_SOA)
            dns_put32(rdata + len - 20, w->chain->info.serial);
        dns_put16(w->loose + n, (uint16_t)len);
        w->records[i] = w->loose + n;
        n += 2 + len;
        at += DNS_RR_FIXED + rdlen;
    }
    if (image->count > 1)
        qsort((void *)w->records, image->count, sizeof(*w->records), by_rdata);
    for (unsigned i = 0; i < image->count; i++) { /* the zone has no record twice */
        size_t len = 2u + dns_get16(w->records[i]);
        memcpy(w->sorted + set.bytes, w->records[i], len);
        set.bytes += len;
    }
    set.records = w->sorted;
    return tell(w, &set, 0);
}

static int tell_node(struct walk *w, const struct dns_node *node, bool only_dynamic)
{
    const struct dns_chain *chain = w->chain;
    int rc = 0;

    w->owner.name = dns__node_name(node);
    w->owner.len = node->name_len;
    dns__owner_finish(&w->owner);
    for (unsigned i = 0; rc == 0 && i < node->sets_count; i++) {
        const struct dns_set *set = &node->sets[i];
        if (!dns__chain_lists(chain, node, set))
            continue;
        if (set->dynamic != 0)
            rc = w->fn(w->ctx, &(struct dns_to_sign){.owner = w->owner.name,
                                                     .owner_hash = w->owner.hash,
                                                     .slot = set->value,
                                                     .type = set->type});
        else if (!only_dynamic && (set->type != DNS_TYPE_NS || (node->flags & DNS_NODE_CUT) == 0))
            rc = tell_image(w, dns__zone_image(chain->zone, set->value), set->type, set->ttl_s);
    }
    if (only_dynamic || node->name_len != chain->zone->apex_len)
        return rc;
    for (unsigned i = 0; rc == 0 && i < DNS__TOP_SETS; i++)
        if (chain->top[i].image != NULL)
            rc = tell_image(w, chain->top[i].image, chain->top[i].type, chain->top[i].ttl_s);
    return rc;
}

static int tell_denial(struct walk *w, uint32_t link, uint16_t without)
{
    const struct dns_chain *chain = w->chain;
    uint8_t record[2 + DNS__LINK_RDATA_MAX];
    unsigned len = dns__link_rdata(chain, link, without, record + 2, DNS__LINK_RDATA_MAX);
    struct dns_rrset set = {.type = dns__link_type(chain->order),
                            .ttl_s = chain->denial_ttl_s,
                            .records = record,
                            .bytes = 2u + len};

    dns_put16(record, (uint16_t)len);
    if (chain->order->hashed) /* else it is the node's */
        dns__link_owner(chain->order, link, &w->owner);
    return tell(w, &set, without);
}

static int tell_denials(struct walk *w, uint32_t link)
{
    const struct dns_node *node = dns__link_node(w->chain->order, link);
    int rc = tell_denial(w, link, 0);

    for (unsigned i = 0; rc == 0 && i < node->sets_count; i++)
        if (dns__chain_may_lack(w->chain, node, &node->sets[i]))
            rc = tell_denial(w, link, node->sets[i].type);
    return rc;
}

int dns_chain_walk(const struct dns_chain *chain, size_t from, size_t to, bool only_dynamic,
                   dns_to_sign_fn fn, void *ctx)
{
    const struct dns__order *order = chain->order;
    struct walk w = {.chain = chain, .fn = fn, .ctx = ctx};
    int rc = 0;

    only_dynamic |= chain->keep;
    to = to < order->count ? to : order->count;
    for (size_t link = from; rc == 0 && link < to; link++) {
        if (only_dynamic && (order->places[link] & DNS__LINK_DYNAMIC) == 0)
            continue;
        if (link + AHEAD < to) {
            const struct dns_node *later = dns__link_node(order, (uint32_t)link + AHEAD);
            __builtin_prefetch(later);
            __builtin_prefetch((const uint8_t *)later + 64);
        }
        if (order->places[link] != 0)
            rc = tell_node(&w, dns__link_node(order, (uint32_t)link), only_dynamic);
        if (rc == 0 && !only_dynamic)
            rc = tell_denials(&w, (uint32_t)link);
    }
    gtm_free(w.loose);
    gtm_free(w.sorted);
    gtm_free((void *)w.records);
    return rc;
}
