/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone that another has signed is served with its own keys, chain and signatures. That is right
 * when its chain says what ours would, dynamic names and their types included, and each set has a
 * signature that a validator would try. The arithmetic of those is not checked.
 */
#include "dns/proof/chain_memory.h"
#include "dns/zone/zonefile.h"
#include "gtm/base/clock.h"
#include "gtm/base/str.h"

#include <stdio.h>

#define TOLD_MAX 10 /* findings: what is wrong with one name is mostly wrong with all */

struct check {
    struct dns_chain *chain;
    const struct dns_zone *zone;
    struct gtm_diags *diags;
    int64_t now_s;
    bool ended_stays;
    bool policies_known; /* else a dynamic name may answer any of its types, or not */
    unsigned found;
    uint8_t tags[65536 / 8]; /* a bit for each key in the DNSKEY set */
};

static const struct dns_image *image_of(const struct dns_zone *zone, const struct dns_node *node,
                                        uint16_t type)
{
    static const struct dns_image none;
    const struct dns_set *set = node != NULL ? dns__node_set(node, type) : NULL;

    return set != NULL ? dns__zone_image(zone, set->value) : &none;
}

static const struct dns_image *at_top(const struct dns_zone *zone, uint16_t type)
{
    return image_of(zone, dns__zone_node(zone, zone->apex), type);
}

/* The record at *at, which moves on; false at the end. None of these types is compressed. */
static bool next_rdata(const struct dns_image *image, unsigned *at, struct dns_rdata *ret)
{
    if (*at >= image->len)
        return false;
    *ret = (struct dns_rdata){image->data + *at + DNS_RR_FIXED, dns_get16(image->data + *at + 10)};
    *at += DNS_RR_FIXED + ret->len;
    return true;
}

bool dns__kept_denial(struct dns__order *what, struct gtm_diags *diags)
{
    const struct dns_zone *zone = what->zone;
    struct dns_rdata param;
    unsigned at = 0;

    if (at_top(zone, DNS_TYPE_DNSKEY)->count == 0 || at_top(zone, DNS_TYPE_RRSIG)->count == 0)
        return dns__chain_refuse(zone, diags,
                                 "dnssec.mode is keep, but it has no DNSKEY set or no signatures: "
                                 "have its primary sign it, or set the mode to sign");
    what->hashed = next_rdata(at_top(zone, DNS_TYPE_NSEC3PARAM), &at, &param);
    if (!what->hashed)
        return true;
    if (param.len < 5 || param.data[0] != 1 || param.len != 5 + param.data[4])
        return dns__chain_refuse(zone, diags,
                                 "its NSEC3PARAM record names no known hash: sign it with NSEC, or "
                                 "with NSEC3 of algorithm 1");
    if (dns_get16(param.data + 2) != 0)
        return dns__chain_refuse(zone, diags,
                                 "its NSEC3 chain has %u iterations, which each query would pay "
                                 "for: sign it with 0 (RFC 9276)",
                                 dns_get16(param.data + 2));
    what->salt_len = param.data[4];
    memcpy(what->salt, param.data + 5, what->salt_len);
    return true;
}

static bool publishes(const struct dns_zone *zone, const struct dns_key_info *key)
{
    struct dns_rdata rdata;

    for (unsigned at = 0; next_rdata(at_top(zone, DNS_TYPE_DNSKEY), &at, &rdata);)
        if (rdata.len == key->rdata_len && memcmp(rdata.data, key->rdata, rdata.len) == 0)
            return true;
    return false;
}

static bool signs_keys_with(const struct dns_zone *zone, uint8_t algorithm)
{
    struct dns_rdata sig;

    for (unsigned at = 0; next_rdata(at_top(zone, DNS_TYPE_RRSIG), &at, &sig);)
        if (sig.len > DNS__RRSIG_FIXED && dns_get16(sig.data) == DNS_TYPE_DNSKEY &&
            sig.data[2] == algorithm)
            return true;
    return false;
}

bool dns__kept_keys(const struct dns_chain *chain, const struct dns_keyset *keys,
                    struct gtm_diags *diags)
{
    if (chain->zone->info.dynamics == 0)
        return true;
    if (keys == NULL)
        return dns__chain_refuse(
            chain->zone, diags,
            "its dynamic names need a key of ours: run gtmctl zone sign ZONE, and "
            "add that key to the DNSKEY set at its primary");
    for (size_t i = 0; i < keys->count; i++) {
        const struct dns_key_info *key = dns_key_info(keys->keys[i].key);
        if (keys->keys[i].signs_zone && !publishes(chain->zone, key))
            return dns__chain_refuse(chain->zone, diags,
                                     "key %u, which signs its dynamic names, is not in its DNSKEY "
                                     "set: add it at its primary (gtmctl zone keys shows it)",
                                     key->tag);
        /* A validator may know only the algorithm of the DS, or ask for it (RFC 4035 2.2). */
        if (keys->keys[i].signs_zone && !signs_keys_with(chain->zone, key->algorithm))
            return dns__chain_refuse(chain->zone, diags,
                                     "key %u, which signs its dynamic names, is of %s, with which "
                                     "its primary does not sign the DNSKEY set: give gtm a key of "
                                     "the primary's algorithm",
                                     key->tag, dns_algorithm_name(key->algorithm));
    }
    return true;
}

/* A finding about a name, and a type of it when that is not 0. */
static GTM_PRINTF(4, 5) void found(struct check *c, const uint8_t *name, uint16_t type,
                                   const char *fmt, ...)
{
    char owner[DNS_NAME_TEXT_MAX], kind[DNS_TYPE_TEXT_MAX] = "", text[256];

    if (++c->found > TOLD_MAX)
        return;
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    if (type != 0)
        dns_type_text(type, kind);
    dns__chain_refuse(c->zone, c->diags, "%s%s%s: %s", dns_name_text(name, owner),
                      type != 0 ? " " : "", kind, text);
}

/* ---- signatures ---- */

/* RFC 4034 3.1.5: the time with these 32 bits that is nearest to now. */
static int64_t near_now(const struct check *c, const uint8_t *field)
{
    if (c->now_s == 0)
        return dns_get32(field);
    return c->now_s + (int32_t)(dns_get32(field) - (uint32_t)c->now_s);
}

/* One good signature is enough: while keys roll, others stand beside it. */
static void check_signed(struct check *c, const struct dns_node *node, uint16_t type)
{
    const struct dns_image *signatures = image_of(c->zone, node, DNS_TYPE_RRSIG);
    const uint8_t *name = dns__node_name(node);
    int64_t good_s = 0, ended_s = 0, begins_s = 0, last_s = 0;
    struct dns_rdata sig;
    char text[GTM_TIME_TEXT_BYTES];
    int unknown = -1;

    for (unsigned at = 0; next_rdata(signatures, &at, &sig);) {
        if (sig.len <= DNS__RRSIG_FIXED || dns_get16(sig.data) != type)
            continue;
        int64_t until_s = near_now(c, sig.data + 8), from_s = near_now(c, sig.data + 12);
        uint16_t tag = dns_get16(sig.data + 16);
        if ((c->tags[tag / 8] >> (tag & 7) & 1) == 0) {
            unknown = tag;
            continue;
        }
        last_s = until_s > last_s ? until_s : last_s;
        if (c->now_s != 0 && from_s > c->now_s)
            begins_s = from_s;
        else if (until_s <= c->now_s)
            ended_s = until_s;
        else if (until_s > good_s)
            good_s = until_s;
    }
    if (good_s == 0 && c->ended_stays) {
        good_s = last_s; /* this node's clock may be the one that is wrong */
        if (begins_s != 0)
            c->chain->info.kept_begins_s = begins_s;
    }
    int64_t *first_s = &c->chain->info.kept_until_s;
    if (good_s != 0)
        *first_s = *first_s == 0 || good_s < *first_s ? good_s : *first_s;
    else if (ended_s != 0)
        found(c, name, type, "its signature expired at %s: sign the zone again",
              gtm_time_format(ended_s * 1000, text));
    else if (begins_s != 0)
        found(c, name, type,
              "its signature is not valid before %s: check the clocks here and at its signer",
              gtm_time_format(begins_s * 1000, text));
    else if (unknown >= 0)
        found(c, name, type,
              "it is signed by key %d, which is not in the DNSKEY set: sign the zone again",
              unknown);
    else
        found(c, name, type, "it has no signature: sign the zone again");
}

static void note_keys(struct check *c)
{
    struct dns_rdata key;

    for (unsigned at = 0; next_rdata(at_top(c->zone, DNS_TYPE_DNSKEY), &at, &key);) {
        uint16_t tag = dns_key_tag(key.data, key.len);
        c->tags[tag / 8] |= (uint8_t)(1u << (tag & 7));
    }
}

/* ---- the chain ---- */

static bool bitmap_has(const struct dns_rdata *map, unsigned type)
{
    for (unsigned at = 0; at + 2 <= map->len; at += 2u + map->data[at + 1]) {
        unsigned octet = (type & 255) / 8;
        if (map->data[at] == type >> 8 && octet < map->data[at + 1] && at + 2 + octet < map->len)
            return (map->data[at + 2 + octet] << (type & 7) & 0x80) != 0;
    }
    return false;
}

/* Signers differ in where they list their own types. */
static bool is_judged(const struct check *c, const struct dns_node *node, uint16_t type)
{
    const struct dns_set *set = dns__node_set(node, type);

    return type != 0 && !dns__signers_type(type, false) &&
           (c->policies_known || set == NULL || set->dynamic == 0);
}

/* A type of the node that `a` lists and `b` does not, or 0. */
static uint16_t only_in(const struct check *c, const struct dns_node *node,
                        const struct dns_rdata *a, const struct dns_rdata *b)
{
    for (unsigned at = 0; at + 2 <= a->len; at += 2u + a->data[at + 1])
        for (unsigned bit = 0; bit < 8u * a->data[at + 1] && bit < 256; bit++) {
            uint16_t type = (uint16_t)((unsigned)a->data[at] << 8 | bit);
            if (bitmap_has(a, type) && !bitmap_has(b, type) && is_judged(c, node, type))
                return type;
        }
    return 0;
}

static void check_types(struct check *c, const struct dns_node *node, const uint8_t *name,
                        const struct dns_rdata *ours, const struct dns_rdata *theirs)
{
    if (ours->len == theirs->len && memcmp(ours->data, theirs->data, ours->len) == 0)
        return;
    uint16_t type = only_in(c, node, ours, theirs);
    if (type != 0 && dns__node_set(node, type)->dynamic != 0)
        found(c, name, type,
              "the zone's chain denies this dynamic type: add a placeholder record of it at its "
              "primary");
    else if (type != 0)
        found(c, name, type, "the zone's chain denies this type: sign the zone again");
    else if ((type = only_in(c, node, theirs, ours)) != 0)
        found(c, name, type,
              "the zone's chain lists this type, which is not answered: remove it at its primary, "
              "or let the name's policy answer it");
}

/* Octets before the list of types; 0 = malformed. */
static unsigned head_bytes(const struct dns__order *order, const struct dns_rdata *rdata)
{
    unsigned hashed = 6u + order->salt_len + DNS__HASH3_BYTES;

    if (!order->hashed)
        return (unsigned)dns_name_check(rdata->data, rdata->len);
    return rdata->len >= hashed ? hashed : 0;
}

/* With `alone` nothing is asked of its neighbour. */
static void check_link(struct check *c, uint32_t link, bool alone)
{
    const struct dns__order *order = c->chain->order;
    const struct dns_node *node = dns__link_node(order, link);
    uint16_t type = dns__link_type(order);
    uint8_t ours[DNS__LINK_RDATA_MAX];
    struct dns__owner owner;
    struct dns_rdata theirs;
    unsigned at = 0;

    dns__link_owner(order, link, &owner);
    const struct dns_node *holder = dns__zone_find(c->zone, owner.hash, owner.name, owner.len);
    const uint8_t *name = node != &dns__between ? dns__node_name(node) : owner.name;
    if (!next_rdata(image_of(c->zone, holder, type), &at, &theirs)) {
        found(c, name, 0, "%s",
              alone ? "the zone's chain denies this dynamic name: add a placeholder record of each "
                      "of its types at its primary"
                    : "the zone's chain leaves it out: sign the zone again, without opt-out");
        return;
    }
    struct dns_rdata want = {ours,
                             (uint16_t)dns__link_rdata(c->chain, link, 0, ours, sizeof(ours))};
    unsigned head = head_bytes(order, &want), their_head = head_bytes(order, &theirs);
    if (order->hashed && their_head != 0 && (theirs.data[1] & 1) != 0)
        found(c, name, type, "opt-out is not served: sign the zone without it");
    else if (their_head == 0 || (!alone && (order->hashed ? memcmp(ours, theirs.data, head) != 0
                                                          : !dns_name_equal(ours, theirs.data))))
        found(c, name, type, "it does not lead to the zone's next name: sign the zone again");
    else
        check_types(
            c, node, name, &(struct dns_rdata){ours + head, (uint16_t)(want.len - head)},
            &(struct dns_rdata){theirs.data + their_head, (uint16_t)(theirs.len - their_head)});
    if (!alone)
        check_signed(c, holder, type);
}

static void check_sets(struct check *c, const struct dns_node *node)
{
    for (unsigned i = 0; i < node->sets_count; i++) {
        const struct dns_set *set = &node->sets[i];
        if (set->dynamic == 0 && dns__chain_lists(c->chain, node, set) &&
            (set->type != DNS_TYPE_NS || (node->flags & DNS_NODE_CUT) == 0))
            check_signed(c, node, set->type);
    }
}

bool dns__kept_check(struct dns_chain *chain, const struct dns_chain_spec *spec,
                     struct gtm_diags *diags)
{
    struct check c = {.chain = chain,
                      .zone = chain->zone,
                      .diags = diags,
                      .now_s = spec->now_s,
                      .ended_stays = spec->ended_stays,
                      .policies_known = spec->variants != NULL};
    const struct dns__order *order = chain->order;

    note_keys(&c);
    /* first and alone: the neighbours of a name that lacks would only confuse */
    for (uint32_t link = 0; link < order->count; link++)
        if ((order->places[link] & DNS__LINK_DYNAMIC) != 0)
            check_link(&c, link, true);
    for (uint32_t link = c.found == 0 ? 0 : order->count; link < order->count; link++) {
        check_sets(&c, dns__link_node(order, link));
        check_link(&c, link, false);
    }
    if (c.found > TOLD_MAX)
        dns__chain_refuse(c.zone, diags, "%u more such findings", c.found - TOLD_MAX);
    return c.found == 0;
}
