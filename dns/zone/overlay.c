/* SPDX-License-Identifier: Apache-2.0
 *
 * See overlay.h. The zone is built anew from its own records, so its text is not needed.
 */
#include "dns/zone/overlay.h"

#include "dns/zone/zone_build.h"
#include "dns/zone/zone_cursor.h"
#include "gtm/base/mem.h"

#define HIDES (DNS_NODE_CUT | DNS_NODE_BELOW)

/* The name's own node, else NULL; *ret_above: the flags of all that stand above it. */
static const struct dns_node *node_of(const struct dns_zone *zone, const uint8_t *name,
                                      unsigned *ret_above)
{
    uint8_t padded[DNS_NAME_MAX + DNS_HASH_PAD] = {0}, offsets[DNS_LABELS_MAX];
    uint64_t hashes[DNS_LABELS_MAX];
    size_t len = dns_name_lower(name, padded);
    unsigned labels = dns__hash_name(padded, offsets, hashes);

    for (unsigned i = 1; ret_above != NULL && i + zone->apex_labels <= labels; i++) {
        size_t at = i < labels ? offsets[i] : len - 1;
        const struct dns_node *above =
            dns__zone_find(zone, hashes[i], padded + at, (unsigned)(len - at));
        *ret_above |= above != NULL ? above->flags : 0;
    }
    return dns__zone_find(zone, hashes[0], padded, (unsigned)len);
}

static bool is_reserved(const struct dns_zone *zone, const uint8_t *name, uint16_t type)
{
    bool top = dns_name_len(name) == zone->apex_len;

    return type == DNS_TYPE_SOA || type == DNS_TYPE_DNAME || type == DNS_TYPE_DS ||
           dns__signers_type(type, true) ||
           (type == DNS_TYPE_NS && (top || (name[0] == 1 && name[1] == '*')));
}

enum dns_overlay_clash dns_overlay_clash(const struct dns_zone *zone, const uint8_t *name,
                                         uint16_t type)
{
    unsigned above = 0;

    if (is_reserved(zone, name, type))
        return DNS_OVERLAY_RESERVED;
    const struct dns_node *node = node_of(zone, name, &above);
    const struct dns_set *same = node != NULL ? dns__node_set(node, type) : NULL;
    if (same != NULL)
        return same->dynamic ? DNS_OVERLAY_STEERED : DNS_OVERLAY_THERE;
    if ((above & (HIDES | DNS_NODE_DNAME)) != 0 || (node != NULL && (node->flags & HIDES) != 0))
        return DNS_OVERLAY_DELEGATED;
    if (node == NULL)
        return DNS_OVERLAY_FITS;
    enum dns_overlay_clash clash = type == DNS_TYPE_NS ? DNS_OVERLAY_WOULD_CUT : DNS_OVERLAY_FITS;
    for (unsigned i = 0; i < node->sets_count; i++) {
        if (type != DNS_TYPE_CNAME && node->sets[i].type != DNS_TYPE_CNAME)
            continue;
        if (node->sets[i].dynamic)
            return DNS_OVERLAY_STEERED_CNAME;
        clash = DNS_OVERLAY_CNAME;
    }
    return clash;
}

bool dns_overlay_has(const struct dns_zone *zone, const uint8_t *name, uint16_t type)
{
    const struct dns_node *node = node_of(zone, name, NULL);

    return node != NULL &&
           (type == DNS_TYPE_ANY ? node->sets_count > 0 : dns__node_set(node, type) != NULL);
}

bool dns_overlay_is(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
                    const struct dns_rdata *rdatas, size_t count)
{
    uint8_t rdata[DNS_ZONE_CURSOR_RDATA];
    const struct dns_node *node = node_of(zone, name, NULL);
    const struct dns_set *set = node != NULL ? dns__node_set(node, type) : NULL;

    if (set == NULL || set->dynamic || dns__zone_image(zone, set->value)->count != count)
        return false;
    const struct dns_image *image = dns__zone_image(zone, set->value);
    for (size_t i = 0, at = 0; i < count; i++) {
        uint16_t rdlen = dns_get16(image->data + at + 10);
        size_t len = dns__zone_expand(zone, image, at + DNS_RR_FIXED, rdlen, rdata), k = 0;
        while (k < count &&
               !dns_rdata_same(type, &(struct dns_rdata){rdata, (uint16_t)len}, &rdatas[k]))
            k++;
        if (k == count)
            return false;
        at += DNS_RR_FIXED + rdlen;
    }
    return true;
}

bool dns_overlay_covered(const struct dns_zone *zone, const uint8_t *name)
{
    static const uint16_t types[] = {DNS_TYPE_A, DNS_TYPE_AAAA, DNS_TYPE_HTTPS};
    struct dns_zone_found found;

    if (node_of(zone, name, NULL) != NULL)
        return false;
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        dns_zone_look(zone, name, types[i], &found);
        if (found.what == DNS_ZONE_DYNAMIC || found.what == DNS_ZONE_DYNAMIC_CNAME)
            return true;
    }
    return false;
}

/* --- laying --- */

struct laying {
    const struct dns_zone *zone;
    const struct dns_overlay_set *const *sets;
    size_t count, left_out;
    uint32_t serial_add;
};

static int feed_zone(struct dns__build *b, const struct laying *l)
{
    uint8_t *rdata = gtm_malloc(DNS_ZONE_CURSOR_RDATA);
    struct dns_zone_cursor cursor = {0};
    struct dns_zone_rr rr;

    if (rdata == NULL)
        return b->failed = GTM_ENOMEM;
    while (b->failed == 0 && dns_zone_cursor_next(l->zone, &cursor, rdata, &rr)) {
        if (rr.dynamic >= 0) {
            dns__build_slot(b, rr.owner, rr.type, (uint32_t)rr.dynamic);
            continue;
        }
        if (rr.type == DNS_TYPE_SOA)
            dns_put32(rdata + rr.rdlen - 20, l->zone->info.serial + l->serial_add);
        dns__build_record(b, &(struct dns_record){.owner = rr.owner,
                                                  .type = rr.type,
                                                  .ttl = rr.ttl_s,
                                                  .rdata = rdata,
                                                  .rdlen = (uint16_t)rr.rdlen});
    }
    gtm_free(rdata);
    return b->failed;
}

static int feed(struct dns__build *b, void *ctx)
{
    struct laying *l = ctx;

    feed_zone(b, l);
    for (size_t i = 0; i < l->count && b->failed == 0; i++) {
        const struct dns_overlay_set *set = l->sets[i];
        bool fits = dns_overlay_clash(l->zone, set->name, set->type) == DNS_OVERLAY_FITS;
        l->left_out += !fits;
        for (size_t r = 0; fits && r < set->count; r++)
            dns__build_record(b, &(struct dns_record){.owner = set->name,
                                                      .type = set->type,
                                                      .ttl = set->ttl_s,
                                                      .rdata = set->rdatas[r].data,
                                                      .rdlen = set->rdatas[r].len});
    }
    return b->failed;
}

struct dns_zone *dns_overlay_lay(const struct dns_zone *zone, enum dns_zone_signing signing,
                                 const struct dns_overlay_set *const *sets, size_t count,
                                 uint32_t serial_add, size_t *ret_left_out, struct gtm_error *err)
{
    char origin[DNS_NAME_TEXT_MAX];
    struct laying l = {.zone = zone, .sets = sets, .count = count, .serial_add = serial_add};
    struct gtm_diags diags = {0};
    const struct dns_zone_spec spec = {.origin = dns_name_text(zone->apex_name, origin),
                                       .path = "",
                                       .slot_count = zone->info.slot_count,
                                       .signing = signing};
    struct dns_zone *laid = dns__zone_make(&spec, feed, &l, &diags);

    if (laid == NULL)
        gtm_diags_first(&diags, err);
    else
        laid->info.signed_at = zone->info.signed_at;
    gtm_diags_fini(&diags);
    *ret_left_out = l.left_out;
    return laid;
}
