/* SPDX-License-Identifier: Apache-2.0
 *
 * What a new version of a zone lacks: one look-up for each name of the old one. See zone.h.
 */
#include "dns/zone/zone_memory.h"

#define AHEAD UINT64_C(8) /* slots */

/* Asks the processor for what the slots behind the i-th lead to: first nodes, then their records.
 * Always inline: gcc drops the call of a function that only prefetches. */
static inline __attribute__((always_inline)) void fetch_ahead(const struct dns_zone *zone,
                                                              uint64_t i)
{
    uint32_t far = zone->slots[(i + 3 * AHEAD) & zone->mask].node & ~DNS__BETWEEN;
    uint32_t near = zone->slots[(i + AHEAD) & zone->mask].node & ~DNS__BETWEEN;
    const struct dns_node *node = dns__zone_node(zone, near);

    __builtin_prefetch(dns__zone_node(zone, far));
    __builtin_prefetch((const uint8_t *)dns__zone_node(zone, far) + 63);
    if (near != 0 && node->sets_count > 0 && !node->sets[0].dynamic)
        __builtin_prefetch(dns__zone_image(zone, node->sets[0].value));
}

static const struct dns_node *same_name(const struct dns_zone *zone, const struct dns_node *node)
{
    uint8_t padded[DNS_NAME_MAX + DNS_HASH_PAD] = {0}, offsets[DNS_LABELS_MAX];
    uint64_t hashes[DNS_LABELS_MAX];
    memcpy(padded, dns__node_name(node), node->name_len);
    dns__hash_name(padded, offsets, hashes);
    return dns__zone_find(zone, hashes[0], padded, node->name_len);
}

/* A dynamic set counts as any number of records. */
static size_t records_of(const struct dns_zone *zone, const struct dns_node *node, uint16_t type)
{
    const struct dns_set *set = node ? dns__node_set(node, type) : NULL;
    if (!set)
        return 0;
    return set->dynamic ? SIZE_MAX : dns__zone_image(zone, set->value)->count;
}

void dns_zone_compare(const struct dns_zone *before, const struct dns_zone *now,
                      struct dns_zone_loss *ret)
{
    *ret = (struct dns_zone_loss){0};
    for (uint64_t i = 0; i <= before->mask; i++) {
        uint32_t place = before->slots[i].node;
        fetch_ahead(before, i);
        fetch_ahead(now, i); /* in tables of one size a name has about the same slot */
        if (place == 0 || (place & DNS__BETWEEN) != 0)
            continue;
        const struct dns_node *node = dns__zone_node(before, place);
        const struct dns_node *other = same_name(now, node);
        for (unsigned s = 0; s < node->sets_count; s++) {
            uint16_t type = node->sets[s].type;
            bool top = place == before->apex && (type == DNS_TYPE_SOA || type == DNS_TYPE_NS);
            if (node->sets[s].dynamic || top)
                continue;
            size_t had = dns__zone_image(before, node->sets[s].value)->count;
            size_t has = records_of(now, other, type);
            ret->had += had;
            if (has < had)
                ret->lost += had - has;
        }
    }
}
