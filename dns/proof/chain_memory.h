/* SPDX-License-Identifier: Apache-2.0
 *
 * A chain's memory, for dns/proof/chain*.c and the answer path only. A link is a name of the zone
 * that has an NSEC or NSEC3 record. Those records are not stored: twelve octets a link (24 with
 * NSEC3) tell the order, and the zone tells the rest. Reading takes no lock and allocates nothing.
 * Names are canonical, with DNS_HASH_PAD readable octets behind them.
 */
#ifndef DNS_PROOF_CHAIN_MEMORY_H
#define DNS_PROOF_CHAIN_MEMORY_H

#include "dns/proof/chain.h"
#include "dns/wire/kind.h"
#include "dns/zone/zone_memory.h"

#define DNS__HASH3_BYTES    20u
#define DNS__HASH3_LABEL    33u         /* octets of its label, the length among them */
#define DNS__LINK_DYNAMIC   0x80000000u /* beside a node's place: it has a dynamic set */
#define DNS__LINK_RDATA_MAX (6u + 255u + DNS_NAME_MAX + 256u * 34u)
#define DNS__RRSIG_FIXED    18u /* octets of rdata before the signer's name */

/* What follows from the zone's names alone, so that chains with other keys share it. */
struct dns__order {
    atomic_int refs;
    struct dns_zone *zone;
    bool hashed; /* NSEC3 */
    uint8_t salt_len, salt[255];
    uint32_t count;
    uint64_t top_hash;
    uint64_t
        *heads; /* of what each link is sorted by: hashed the first eight, else see aim_heads */
    uint32_t *places;                       /* of its node; 0 = an empty non-terminal without one */
    uint8_t (*tails)[DNS__HASH3_BYTES - 8]; /* hashed: the rest */
    uint32_t top, top_wildcard;             /* what dns__order_find gives for the top and its `*` */
    uint32_t longest_ttl_s;                 /* of the static sets */
    uint32_t longest_name;                  /* node */
    uint64_t id, edited_id;       /* unique in the process; of the order that `edits` refer to */
    struct dns_chain_edit *edits; /* NULL: it was made whole */
    size_t edits_count;
};

enum { DNS__TOP_DNSKEY = 0, DNS__TOP_CDS, DNS__TOP_CDNSKEY, DNS__TOP_NSEC3PARAM, DNS__TOP_SETS };

struct dns__top_set {
    struct dns_image *image; /* NULL = there is none */
    uint32_t ttl_s;
    uint16_t type;
};

struct dns_chain {
    const struct dns_zone *zone;
    struct dns__order *order;
    uint8_t *kinds; /* by slot: a bit for each enum dns_kind that it can answer; dns__lack_bit */
    bool keep;
    uint32_t serial_add;
    uint32_t soa_ttl_s, denial_ttl_s;
    struct dns__top_set top[DNS__TOP_SETS];
    uint64_t variants_print, step;
    struct dns_chain_info info;
    atomic_int refs;
};

/* ---- the order (chain_order.c) ---- */

/* what: zone, hashed and salt. One reference; NULL: diags says why. */
struct dns__order *dns__order_new(const struct dns__order *what, struct gtm_diags *diags);
/* The order of a zone that shares its block with that of `was`, at little more than the cost of the
 * nodes that differ. NULL: make it whole. */
struct dns__order *dns__order_edit(const struct dns__order *was, struct dns_zone *zone);
void dns__order_unref(struct dns__order *order); /* NULL is fine */
/* The link that is the name's own, or else covers it. The name is at or below the top. */
uint32_t dns__order_find(const struct dns__order *order, const uint8_t *name, unsigned len);

struct dns__item {
    uint64_t key;
    uint32_t place; /* as in dns__order.places */
    uint32_t hash;  /* its number among the hashes */
};
/* Sorts by key (chain_sort.c). `spare` has room for as many. */
void dns__sort_keys(struct dns__item *items, struct dns__item *spare, size_t count);

/* ---- links (chain_link.c) ---- */

struct dns__owner {
    const uint8_t *name; /* the zone's, or `made` */
    uint64_t hash;
    unsigned len, labels; /* as an RRSIG counts them */
    uint8_t made[DNS_NAME_MAX + DNS_HASH_PAD];
};
/* Fills in hash and labels for name and len. */
void dns__owner_finish(struct dns__owner *owner);
/* The owner of a link's NSEC or NSEC3 record. */
void dns__link_owner(const struct dns__order *order, uint32_t link, struct dns__owner *ret);
/* That record's rdata; it does not list the type `without` (0 = none). Returns its octets; 0 = they
 * are more than `room`. */
unsigned dns__link_rdata(const struct dns_chain *chain, uint32_t link, uint16_t without,
                         uint8_t *out, unsigned room);
void dns__link_hash(const struct dns__order *order, uint32_t link, uint8_t out[DNS__HASH3_BYTES]);

static inline uint16_t dns__link_type(const struct dns__order *order)
{
    return order->hashed ? DNS_TYPE_NSEC3 : DNS_TYPE_NSEC;
}

static inline const struct dns_node *dns__link_node(const struct dns__order *order, uint32_t link)
{
    uint32_t place = order->places[link] & ~DNS__LINK_DYNAMIC;

    return place != 0 ? dns__zone_node(order->zone, place) : &dns__between;
}

/* Does the set belong to the signed zone, and so stand in its name's list of types? Not what a
 * delegation hides, what no policy can give, nor what another signer left behind. */
bool dns__chain_lists(const struct dns_chain *chain, const struct dns_node *node,
                      const struct dns_set *set);
/* In dns_chain.kinds: the slot may lack the type. 0 for a type that cannot be lacking. */
static inline uint8_t dns__lack_bit(uint16_t type)
{
    static_assert(DNS_KINDS <= 6, "the two highest bits are free");
    return type == DNS_TYPE_A ? 0x40 : type == DNS_TYPE_AAAA ? 0x80 : 0;
}
/* Does the node's link have a second record, without the type of this set (may be NULL)? */
bool dns__chain_may_lack(const struct dns_chain *chain, const struct dns_node *node,
                         const struct dns_set *set);
/* NULL: the chain adds no such set to the top. */
const struct dns__top_set *dns__chain_top(const struct dns_chain *chain, uint16_t type);

/* ---- what another has signed (chain_kept.c) ---- */

/* Fills in hashed and salt of `what` from its zone. False: diags says why it cannot be served. */
bool dns__kept_denial(struct dns__order *what, struct gtm_diags *diags);
/* Is there a key of ours in its DNSKEY set, if dynamic names need one? */
bool dns__kept_keys(const struct dns_chain *chain, const struct dns_keyset *keys,
                    struct gtm_diags *diags);
/* Is the zone's own chain the one that we would make, and all of it signed? Sets kept_until_s. */
bool dns__kept_check(struct dns_chain *chain, const struct dns_chain_spec *spec,
                     struct gtm_diags *diags);

/* An error about the zone. Returns false. */
bool dns__chain_refuse(const struct dns_zone *zone, struct gtm_diags *diags, const char *fmt, ...)
    GTM_PRINTF(3, 4);

#endif
