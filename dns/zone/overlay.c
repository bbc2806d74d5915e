/* SPDX-License-Identifier: Apache-2.0
 *
 * See overlay.h. The zone is built anew from its own records, so its text is not needed.
 */
#include "dns/zone/overlay.h"

#include "dns/zone/zone_build.h"
#include "dns/zone/zone_cursor.h"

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

struct feeding {
    struct dns__build *b;
    const struct dns_overlay *overlay;
    size_t left_out;
};

static int feed_record(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                       const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    const struct feeding *f = ctx;
    struct dns_record record = {
        .owner = owner, .type = type, .ttl = ttl, .rdata = rdata, .rdlen = rdlen};
    uint8_t soa[DNS_SOA_RDATA_MAX];

    if (type == DNS_TYPE_SOA) {
        record.rdata = memcpy(soa, rdata, rdlen);
        dns_put32(soa + rdlen - 20, f->overlay->zone->info.serial + f->overlay->serial_add);
    }
    if (slot >= 0)
        dns__build_slot(f->b, owner, type, (uint32_t)slot);
    else
        dns__build_record(f->b, &record);
    return f->b->failed;
}

void dns__overlay_feed_node(struct dns__build *b, const struct dns_overlay *overlay,
                            const struct dns_node *node)
{
    if (b->failed == 0)
        b->failed =
            dns__zone_walk_node(overlay->zone, node, feed_record, &(struct feeding){b, overlay, 0});
}

bool dns__overlay_feed_set(struct dns__build *b, const struct dns_overlay *overlay,
                           const struct dns_overlay_set *set)
{
    bool fits = dns_overlay_clash(overlay->zone, set->name, set->type) == DNS_OVERLAY_FITS;

    for (size_t r = 0; fits && r < set->count; r++)
        dns__build_record(b, &(struct dns_record){.owner = set->name,
                                                  .type = set->type,
                                                  .ttl = set->ttl_s,
                                                  .rdata = set->rdatas[r].data,
                                                  .rdlen = set->rdatas[r].len});
    return fits;
}

static int feed_all(struct dns__build *b, void *ctx)
{
    struct feeding *f = ctx;

    f->b = b;
    b->for_patches = true;
    b->failed = dns_zone_walk(f->overlay->zone, feed_record, f);
    for (size_t i = 0; i < f->overlay->count && b->failed == 0; i++)
        f->left_out += !dns__overlay_feed_set(b, f->overlay, f->overlay->sets[i]);
    return b->failed;
}

struct dns_zone *dns__overlay_make(const struct dns_overlay *overlay, dns__feed_fn *feed, void *ctx,
                                   struct gtm_error *err)
{
    const struct dns_zone *zone = overlay->zone;
    char origin[DNS_NAME_TEXT_MAX];
    struct gtm_diags diags = {0};
    const struct dns_zone_spec spec = {.origin = dns_name_text(zone->apex_name, origin),
                                       .path = "",
                                       .slot_count = zone->info.slot_count,
                                       .signing = overlay->signing};
    struct dns_zone *laid = dns__zone_make(&spec, feed, ctx, &diags);

    if (laid == NULL)
        gtm_diags_first(&diags, err);
    else
        laid->info.signed_at = zone->info.signed_at;
    gtm_diags_fini(&diags);
    return laid;
}

struct dns_zone *dns_overlay_lay(const struct dns_overlay *overlay, size_t *ret_left_out,
                                 struct gtm_error *err)
{
    struct feeding f = {.overlay = overlay};
    struct dns_zone *laid = dns__overlay_make(overlay, feed_all, &f, err);

    *ret_left_out = f.left_out;
    return laid;
}
