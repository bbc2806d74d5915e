/* SPDX-License-Identifier: Apache-2.0
 *
 * The compiled zone's memory, for the answer path (dns/answer/answer*.c) and the compiler
 * (dns/zone/zone_*.c) only.
 *
 * One block holds nodes and images; places in it are numbers of eight octets, so that they fit in
 * 32 bits:
 *
 *     slots[]  {tag, node}        open addressing over the hash of the whole name
 *     node     header, sets[], name      one or two cache lines
 *
 * A name that is there only because others end in it (an empty non-terminal) has a slot and no
 * node: the slot leads to one of those others, marked with DNS__BETWEEN. A name of 120 labels, and
 * each of the 34 of an address in ip6.arpa, would else bring a hundred nodes with their names.
 *
 *     image    header, records ready for the wire, fix-ups
 *
 * In an image the owner of every record is a pointer to the question's name (0xC00C), except in
 * glue, which carries its owners. A fix-up is the place of a two-octet pointer to the zone's top,
 * whose offset in the message depends on the question.
 */
#ifndef DNS_ZONE_ZONE_MEMORY_H
#define DNS_ZONE_ZONE_MEMORY_H

#include "dns/wire/hash.h"
#include "dns/wire/rr.h"
#include "dns/zone/zone.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define DNS_POINTER_QNAME 0xc00cu
#define DNS_RR_FIXED      12u /* owner pointer, type, class, TTL, rdlength */
#define DNS_NODE_SETS_MAX 1024

enum dns_node_flag {
    DNS_NODE_CUT = 1,      /* NS below the top: a delegation */
    DNS_NODE_BELOW = 2,    /* under a delegation: glue or hidden */
    DNS_NODE_WILDCARD = 4, /* has a child "*" */
    DNS_NODE_DNAME = 8,
    DNS_NODE_CNAME = 16,
    DNS_NODE_STEERED = 32, /* at or below a delegation, and has dynamic sets: those answer */
    DNS_NODE_HASHED = 64   /* holds an NSEC3 record that is kept; no name (RFC 5155 7.2.8) */
};

struct dns_image {
    uint16_t len;    /* octets of records */
    uint16_t count;  /* records */
    uint16_t fixups; /* behind the records, at an even place */
    uint16_t reserved;
    uint8_t data[];
};

struct dns_set {
    uint16_t type;
    uint16_t dynamic; /* 0: value is the place of an image; else enum dns_kind + 1: a slot */
    uint32_t value;
    uint32_t ttl_s;
    uint32_t reserved;
};

struct dns_node {
    uint32_t tag;
    uint16_t flags;
    uint16_t sets_count;
    uint32_t cut;     /* node of the delegation at or above, for CUT and BELOW */
    uint32_t glue;    /* image with a delegation's glue, 0 = none */
    uint8_t name_len; /* octets */
    uint8_t reserved[7];
    struct dns_set sets[]; /* then the canonical name */
};

#define DNS__BETWEEN 0x80000000u

struct dns_zone_slot {
    uint32_t tag;
    uint32_t node; /* 0 = free; DNS__BETWEEN | node: the name is the end of that one's */
};

/* What is found for a name without a node: nothing stands there, nor is it special. */
extern const struct dns_node dns__between;

struct dns_zone {
    const struct dns_zone_slot *slots;
    uint64_t mask; /* slots - 1 */
    const uint8_t *block;
    uint32_t apex;         /* node */
    uint32_t negative_soa; /* image: SOA with its negative TTL, owner = top */
    uint8_t apex_len, apex_labels;
    uint8_t apex_name[DNS_NAME_MAX];
    struct dns_zone_info info;
    uint64_t glue_branches; /* dns__branch_bit of the names whose addresses are or would be glue */
    atomic_int refs;
    void *slots_memory, *block_memory;
    /* A patched zone (overlay.h) has its nodes in the block of the zone that was last built whole,
     * and a reference on that. Nodes never change, so equal places there are equal nodes. */
    struct dns_zone *block_owner;
    atomic_size_t block_used; /* octets, of an owner; patches raise it, even beyond block_bytes */
    size_t block_bytes;
};

static inline const struct dns_node *dns__zone_node(const struct dns_zone *zone, uint32_t place)
{
    return (const struct dns_node *)(const void *)(zone->block + (size_t)place * 8);
}

static inline const struct dns_image *dns__zone_image(const struct dns_zone *zone, uint32_t place)
{
    return (const struct dns_image *)(const void *)(zone->block + (size_t)place * 8);
}

static inline const uint8_t *dns__node_name(const struct dns_node *node)
{
    return (const uint8_t *)&node->sets[node->sets_count];
}

static inline uint32_t dns__hash_tag(uint64_t hash)
{
    return (uint32_t)(hash >> 32);
}

/* For a slot marked with DNS__BETWEEN: is the name (len octets) one in which its node's name ends?
 */
bool dns__is_between(const struct dns_zone *zone, uint32_t slot_node, const uint8_t *name,
                     unsigned len);

/* The node of the canonical name (len octets) with that hash, or NULL. */
static inline const struct dns_node *dns__zone_find(const struct dns_zone *zone, uint64_t hash,
                                                    const uint8_t *name, unsigned len)
{
    const struct dns_node *between = NULL;
    uint32_t tag = dns__hash_tag(hash);

    for (uint64_t i = hash & zone->mask;; i = (i + 1) & zone->mask) {
        const struct dns_zone_slot *slot = &zone->slots[i];
        if (slot->node == 0)
            return between;
        if (slot->tag != tag)
            continue;
        if (__builtin_expect((slot->node & DNS__BETWEEN) != 0, 0)) {
            /* The slot may be that of another end with the same tag: a node of this name wins. */
            if (between == NULL && dns__is_between(zone, slot->node, name, len))
                between = &dns__between;
            continue;
        }
        const struct dns_node *node = dns__zone_node(zone, slot->node);
        if (node->name_len == len && memcmp(dns__node_name(node), name, len) == 0)
            return node;
    }
}

static inline const struct dns_set *dns__node_set(const struct dns_node *node, uint16_t type)
{
    for (unsigned i = 0; i < node->sets_count; i++)
        if (node->sets[i].type == type)
            return &node->sets[i];
    return NULL;
}

/* A node at or below a delegation: does it answer the type itself, by a policy? */
static inline bool dns__node_steers(const struct dns_node *node, uint16_t type)
{
    if ((node->flags & DNS_NODE_STEERED) == 0)
        return false;
    const struct dns_set *set = dns__node_set(node, type);
    if (set == NULL)
        set = dns__node_set(node, DNS_TYPE_CNAME);
    return set != NULL && set->dynamic != 0;
}

/* Sets that, at the top, the key-signing keys sign. */
static inline bool dns__keys_type(uint16_t type)
{
    return type == DNS_TYPE_DNSKEY || type == DNS_TYPE_CDS || type == DNS_TYPE_CDNSKEY;
}

/* What a signer adds to a zone, or makes wrong (ZONEMD, RFC 8976). */
static inline bool dns__signers_type(uint16_t type, bool at_top)
{
    return type == DNS_TYPE_RRSIG || type == DNS_TYPE_NSEC || type == DNS_TYPE_NSEC3 ||
           (at_top && (dns__keys_type(type) || type == DNS_TYPE_NSEC3PARAM || type == 63));
}

/* dns_zone_walk for one node. */
int dns__zone_walk_node(const struct dns_zone *zone, const struct dns_node *node,
                        dns_zone_walk_fn fn, void *ctx);

/* The uncompressed rdata of the record whose rdata stands at rdata_at of the image; out: rdlen +
 * two names' room. Returns its octets. */
size_t dns__zone_expand(const struct dns_zone *zone, const struct dns_image *image, size_t rdata_at,
                        uint16_t rdlen, uint8_t *out);

#endif
