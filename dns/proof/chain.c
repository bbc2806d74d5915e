/* SPDX-License-Identifier: Apache-2.0
 *
 * Making a chain: the order is taken over or made (chain_order.c), the sets at the top and what the
 * slots can answer are made anew each time, which costs little.
 */
#include "dns/proof/chain_memory.h"
#include "dns/proof/frozen.h"

#include "dns/wire/kind.h"
#include "dns/zone/zonefile.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"

#include <stdio.h>

#define DATAGRAM_BYTES 1232u  /* the most that is sent by UDP */
#define TOP_SET_BYTES  32768u /* leaves room in a message for all signatures */
#define OPT_BYTES      11u
#define BITMAP_BYTES   11u /* of the usual types */

bool dns__chain_refuse(const struct dns_zone *zone, struct gtm_diags *diags, const char *fmt, ...)
{
    char name[DNS_NAME_TEXT_MAX], text[3 * DNS_NAME_TEXT_MAX];

    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_diags_add(diags, GTM_SEV_ERROR, NULL, 0, 0, "zone %s cannot be served signed: %s",
                  dns_name_text(zone->apex_name, name), text);
    return false;
}

/* ---- the sets at the top ---- */

/* Each record once. GTM_ENOMEM, GTM_ELIMIT. */
static int top_add(struct dns__top_set *set, const uint8_t *rdata, unsigned len)
{
    struct dns_image was = set->image != NULL ? *set->image : (struct dns_image){0};

    for (unsigned at = 0; at < was.len; at += DNS_RR_FIXED + dns_get16(set->image->data + at + 10))
        if (dns_get16(set->image->data + at + 10) == len &&
            memcmp(set->image->data + at + DNS_RR_FIXED, rdata, len) == 0)
            return 0;
    if (was.len + DNS_RR_FIXED + len > TOP_SET_BYTES)
        return GTM_ELIMIT;
    struct dns_image *image = gtm_realloc(set->image, sizeof(was) + was.len + DNS_RR_FIXED + len);
    if (image == NULL)
        return GTM_ENOMEM;
    uint8_t *rr = image->data + was.len;
    dns_put16(rr, DNS_POINTER_QNAME);
    dns_put16(rr + 2, set->type);
    dns_put16(rr + 4, DNS_CLASS_IN);
    dns_put32(rr + 6, set->ttl_s);
    dns_put16(rr + 10, (uint16_t)len);
    memcpy(rr + DNS_RR_FIXED, rdata, len);
    was.len = (uint16_t)(was.len + DNS_RR_FIXED + len);
    was.count++;
    *image = was;
    set->image = image;
    return 0;
}

/* What the parent is asked for (RFC 7344, RFC 8078 4). Beside another signer nothing: our keys
 * alone would tell it to remove the other's DS (RFC 8901 8). */
static int add_wishes(struct dns__top_set *top, const struct dns_chain_spec *spec)
{
    static const uint8_t no_ds[] = {0, 0, 0, 0, 0}, no_key[] = {0, 0, 3, 0, 0};
    int rc = 0;

    if (spec->keys->wants_no_ds) {
        rc = top_add(&top[DNS__TOP_CDS], no_ds, sizeof(no_ds));
        return rc != 0 ? rc : top_add(&top[DNS__TOP_CDNSKEY], no_key, sizeof(no_key));
    }
    for (size_t i = 0; rc == 0 && i < spec->keys->count && spec->other_keys_count == 0; i++) {
        const struct dns_key_info *key = dns_key_info(spec->keys->keys[i].key);
        if (!spec->keys->keys[i].wants_ds)
            continue;
        rc = top_add(&top[DNS__TOP_CDS], key->ds, sizeof(key->ds));
        if (rc == 0)
            rc = top_add(&top[DNS__TOP_CDNSKEY], key->rdata, key->rdata_len);
    }
    return rc;
}

static int make_top(struct dns_chain *chain, const struct dns_chain_spec *spec)
{
    static const uint8_t plain_sha1[] = {1, 0, 0, 0, 0}; /* RFC 9276 3.1 */
    const struct dns_keyset *keys = spec->keys;
    struct dns__top_set *top = chain->top;
    /* So that keys make no wait longer than the zone's own records do. */
    uint32_t ttl_s =
        keys->ttl_s < chain->info.longest_ttl_s ? keys->ttl_s : chain->info.longest_ttl_s;
    int rc = 0;

    top[DNS__TOP_DNSKEY] = (struct dns__top_set){.type = DNS_TYPE_DNSKEY, .ttl_s = ttl_s};
    top[DNS__TOP_CDS] = (struct dns__top_set){.type = DNS_TYPE_CDS, .ttl_s = ttl_s};
    top[DNS__TOP_CDNSKEY] = (struct dns__top_set){.type = DNS_TYPE_CDNSKEY, .ttl_s = ttl_s};
    top[DNS__TOP_NSEC3PARAM] =
        (struct dns__top_set){.type = DNS_TYPE_NSEC3PARAM, .ttl_s = chain->denial_ttl_s};
    for (size_t i = 0; rc == 0 && i < keys->count; i++) {
        const struct dns_key_info *key = dns_key_info(keys->keys[i].key);
        if (keys->keys[i].published)
            rc = top_add(&top[DNS__TOP_DNSKEY], key->rdata, key->rdata_len);
    }
    for (size_t i = 0; rc == 0 && i < spec->other_keys_count; i++)
        rc = top_add(&top[DNS__TOP_DNSKEY], spec->other_keys[i].data, spec->other_keys[i].len);
    if (rc == 0 && chain->order->hashed)
        rc = top_add(&top[DNS__TOP_NSEC3PARAM], plain_sha1, sizeof(plain_sha1));
    return rc != 0 ? rc : add_wishes(top, spec);
}

/* ---- what does not fit into a datagram ---- */

static unsigned signatures_bytes(const struct dns_chain *chain, const struct dns_keyset *keys,
                                 bool of_keys)
{
    unsigned bytes = 0;

    for (size_t i = 0; i < keys->count; i++)
        if (of_keys ? keys->keys[i].signs_keys : keys->keys[i].signs_zone)
            bytes += DNS_RR_FIXED + DNS__RRSIG_FIXED + chain->zone->apex_len +
                     dns_key_info(keys->keys[i].key)->signature_bytes;
    return bytes;
}

/* Octets of the answer that denies a name right below the longest, among others as long. */
static unsigned denial_bytes(const struct dns_chain *chain, const struct dns_keyset *keys)
{
    const struct dns__order *order = chain->order;
    const struct dns_node *node = dns__zone_node(chain->zone, order->longest_name);
    unsigned signatures = signatures_bytes(chain, keys, false);
    unsigned record = DNS_RR_FIXED + BITMAP_BYTES +
                      (order->hashed ? DNS__HASH3_LABEL + 6u + DNS__HASH3_BYTES
                                     : 2u * node->name_len - chain->zone->apex_len);
    unsigned records = order->hashed ? 3 : 2;

    return 12u + 2u + node->name_len + 4u + OPT_BYTES +
           dns__zone_image(chain->zone, chain->zone->negative_soa)->len + signatures +
           (records < order->count ? records : order->count) * (record + signatures);
}

static void warn_of_sizes(const struct dns_chain *chain, const struct dns_keyset *keys,
                          struct gtm_diags *diags)
{
    char zone[DNS_NAME_TEXT_MAX], name[DNS_NAME_TEXT_MAX];
    const struct dns_image *dnskey = chain->top[DNS__TOP_DNSKEY].image;
    const struct dns_node *longest = dns__zone_node(chain->zone, chain->order->longest_name);
    unsigned bytes = 12u + chain->zone->apex_len + 4u + OPT_BYTES +
                     (dnskey != NULL ? dnskey->len : 0) + signatures_bytes(chain, keys, true);

    dns_name_text(chain->zone->apex_name, zone);
    if (bytes > DATAGRAM_BYTES)
        gtm_diags_add(diags, GTM_SEV_WARNING, NULL, 0, 0,
                      "zone %s: its DNSKEY set is answered in %u octets, more than the %u of UDP: "
                      "resolvers that cannot use TCP lose the zone; use fewer keys, or ECDSA",
                      zone, bytes, DATAGRAM_BYTES);
    bytes = denial_bytes(chain, keys);
    if (bytes > DATAGRAM_BYTES)
        gtm_diags_add(diags, GTM_SEV_WARNING, NULL, 0, 0,
                      "zone %s: a proof near %s can take %u octets, more than the %u of UDP: "
                      "resolvers must ask again by TCP; use shorter names, NSEC, or ECDSA",
                      zone, dns_name_text(dns__node_name(longest), name), bytes, DATAGRAM_BYTES);
}

/* ---- the whole ---- */

static void raise_ttl(struct dns_chain *chain, uint32_t ttl_s)
{
    if (ttl_s > chain->info.longest_ttl_s)
        chain->info.longest_ttl_s = ttl_s;
}

static void take_variants(struct dns_chain *chain, const struct dns_variants *variants)
{
    chain->variants_print = dns_variants_print(variants);
    for (uint32_t slot = 0; slot < chain->zone->info.slot_count; slot++) {
        size_t count = 0;
        const struct dns_rrset *sets = dns_variants_of(variants, slot, &count);
        for (size_t i = 0; i < count; i++)
            raise_ttl(chain, sets[i].ttl_s);
        for (unsigned kind = 0; kind < DNS_KINDS; kind++) {
            uint16_t type = dns_kind_type((enum dns_kind)kind);
            if (dns_variants_have(variants, slot, type))
                chain->kinds[slot] |= (uint8_t)(1u << kind);
            if (!chain->keep && dns_variants_may_lack(variants, slot, type))
                chain->kinds[slot] |= dns__lack_bit(type);
        }
    }
}

struct lasting {
    const struct dns_chain_spec *spec;
    struct gtm_diags *diags;
};

static int refuse_lasting(void *ctx, const struct dns_to_sign *what)
{
    const struct lasting *l = ctx;
    const struct dns_rrset *sets = what->set;
    char name[DNS_NAME_TEXT_MAX], type[DNS_TYPE_TEXT_MAX];
    size_t count = sets != NULL;

    if (sets == NULL && l->spec->variants != NULL)
        sets = dns_variants_of(l->spec->variants, what->slot, &count);
    for (size_t i = 0; i < count; i++)
        if (sets[i].ttl_s > DNS_CHAIN_TTL_MAX_S)
            return !dns__chain_refuse(l->spec->zone, l->diags,
                                      "%s %s has a TTL of %u s, which a signature would have to "
                                      "outlive: lower it to %d s or less",
                                      dns_name_text(what->owner, name),
                                      dns_type_text(sets[i].type, type), sets[i].ttl_s,
                                      DNS_CHAIN_TTL_MAX_S);
    return 0;
}

/* Only what is signed here counts: not glue, nor what is kept. */
static bool ttls_fit(const struct dns_chain *chain, const struct dns_chain_spec *spec,
                     struct gtm_diags *diags)
{
    struct lasting l = {spec, diags};
    int rc = chain->info.longest_ttl_s > DNS_CHAIN_TTL_MAX_S
                 ? dns_chain_walk(chain, 0, chain->info.links, false, refuse_lasting, &l)
                 : 0;

    return rc == GTM_ENOMEM ? dns__chain_refuse(spec->zone, diags, "out of memory") : rc == 0;
}

static void take_zone(struct dns_chain *chain, const struct dns_chain_spec *spec)
{
    const struct dns__order *order = chain->order;
    uint8_t soa[DNS_SOA_RDATA_MAX];
    uint32_t minimum = dns_get32(soa + dns_zone_soa(spec->zone, soa, &chain->soa_ttl_s) - 4);

    chain->denial_ttl_s = minimum < chain->soa_ttl_s ? minimum : chain->soa_ttl_s; /* RFC 9077 */
    chain->serial_add = spec->keep ? 0 : spec->serial_add + dns_frozen_serial_add(spec->frozen);
    chain->info = (struct dns_chain_info){
        .zone = spec->zone,
        .links = order->count,
        .bytes = sizeof(*chain) + sizeof(*order) + spec->zone->info.slot_count +
                 order->count * (sizeof(*order->heads) + sizeof(*order->places) +
                                 (order->hashed ? sizeof(*order->tails) : 0)),
        .longest_ttl_s = order->longest_ttl_s,
        .serial = spec->zone->info.serial + chain->serial_add,
        .frozen = spec->keep ? NULL : dns_frozen_ref(spec->frozen)};
}

static bool keys_fit(const struct dns_chain_spec *spec, struct gtm_diags *diags)
{
    char name[DNS_NAME_TEXT_MAX];

    if (spec->keys == NULL && !spec->keep)
        return dns__chain_refuse(spec->zone, diags, "it has no key: run gtmctl zone sign ZONE");
    for (size_t i = 0; spec->keys != NULL && i < spec->keys->count; i++) {
        const struct dns_key_info *key = dns_key_info(spec->keys->keys[i].key);
        if (!dns_name_equal(key->zone, spec->zone->apex_name))
            return dns__chain_refuse(spec->zone, diags, "key %u is one of zone %s", key->tag,
                                     dns_name_text(key->zone, name));
    }
    return true;
}

static struct dns__order *order_for(const struct dns_chain_spec *spec,
                                    const struct dns_chain *previous, struct gtm_diags *diags)
{
    struct dns__order what = {.zone = spec->zone, .hashed = spec->denial == DNS_DENIAL_NSEC3};
    struct dns__order *was = previous != NULL ? previous->order : NULL;

    if (spec->keep && !dns__kept_denial(&what, diags))
        return NULL;
    if (what.hashed && spec->zone->apex_len + DNS__HASH3_LABEL > DNS_NAME_MAX) {
        dns__chain_refuse(spec->zone, diags,
                          "its name leaves no room for the hashes of NSEC3: set denial to nsec");
        return NULL;
    }
    bool patched = was != NULL && was->zone != what.zone && was->zone->block == what.zone->block &&
                   was->hashed == what.hashed && !spec->keep;
    struct dns__order *edited = patched ? dns__order_edit(was, what.zone) : NULL;
    if (edited != NULL)
        return edited;
    if (was == NULL || was->zone != what.zone || was->hashed != what.hashed ||
        was->salt_len != what.salt_len) /* one zone has one salt of its own */
        return dns__order_new(&what, diags);
    atomic_fetch_add_explicit(&was->refs, 1, memory_order_relaxed);
    return was;
}

static bool fill(struct dns_chain *chain, const struct dns_chain_spec *spec,
                 const struct dns_chain *previous, struct gtm_diags *diags)
{
    atomic_init(&chain->refs, 1);
    chain->zone = spec->zone;
    chain->keep = spec->keep;
    chain->step = spec->keys != NULL ? spec->keys->step : 0;
    chain->order = order_for(spec, previous, diags);
    if (chain->order == NULL)
        return false;
    take_zone(chain, spec);
    chain->kinds = gtm_calloc(spec->zone->info.slot_count + 1u, 1);
    if (chain->kinds != NULL && spec->variants != NULL)
        take_variants(chain, spec->variants);
    bool own_top = !spec->keep && spec->keys != NULL;
    int rc = chain->kinds == NULL ? GTM_ENOMEM : own_top ? make_top(chain, spec) : 0;
    if (rc != 0)
        return dns__chain_refuse(spec->zone, diags, "%s",
                                 rc == GTM_ELIMIT ? "its DNSKEY set is larger than 32768 octets: "
                                                    "name fewer keys in other_signers"
                                                  : "out of memory");
    if (own_top)
        warn_of_sizes(chain, spec->keys, diags);
    return ttls_fit(chain, spec, diags);
}

static bool same(const struct dns_chain *a, const struct dns_chain *b)
{
    for (unsigned i = 0; i < DNS__TOP_SETS; i++) {
        const struct dns_image *x = a->top[i].image, *y = b->top[i].image;
        if (x == NULL || y == NULL ? x != y
                                   : x->len != y->len || memcmp(x->data, y->data, x->len) != 0)
            return false;
    }
    return a->order == b->order && a->keep == b->keep && a->serial_add == b->serial_add &&
           a->info.frozen == b->info.frozen && a->step == b->step &&
           a->variants_print == b->variants_print &&
           memcmp(a->kinds, b->kinds, a->zone->info.slot_count) == 0;
}

const struct dns_chain_edit *dns_chain_edits(const struct dns_chain *chain,
                                             const struct dns_chain *previous, size_t *ret_count)
{
    bool only = previous != NULL && chain->order->edited_id == previous->order->id &&
                chain->step == previous->step &&
                chain->variants_print == previous->variants_print &&
                memcmp(chain->kinds, previous->kinds, chain->zone->info.slot_count) == 0;

    *ret_count = chain->order->edits_count;
    return only ? chain->order->edits : NULL;
}

static struct dns_chain *make(const struct dns_chain_spec *spec, const struct dns_chain *previous,
                              struct gtm_diags *diags)
{
    struct dns_chain *chain = gtm_calloc(1, sizeof(*chain));

    if (chain == NULL)
        dns__chain_refuse(spec->zone, diags, "out of memory");
    else if (fill(chain, spec, previous, diags))
        return chain;
    dns_chain_unref(chain);
    return NULL;
}

bool dns_chain_check(const struct dns_chain_spec *spec, struct gtm_diags *diags)
{
    struct dns_chain *chain = make(spec, NULL, diags);
    bool fine = chain != NULL && (!spec->keep || dns__kept_check(chain, spec, diags));

    dns_chain_unref(chain);
    return fine;
}

struct dns_chain *dns_chain_new(const struct dns_chain_spec *spec, struct dns_chain *previous,
                                struct gtm_diags *diags)
{
    struct dns_chain *chain = keys_fit(spec, diags) ? make(spec, previous, diags) : NULL;
    bool fine = chain != NULL && (!spec->keep || dns__kept_keys(chain, spec->keys, diags));
    bool unchanged = fine && previous != NULL && same(chain, previous);
    if (fine && !unchanged && (!spec->keep || dns__kept_check(chain, spec, diags)))
        return chain;
    dns_chain_unref(chain);
    return unchanged ? dns_chain_ref(previous) : NULL;
}

struct dns_chain *dns_chain_ref(struct dns_chain *chain)
{
    atomic_fetch_add_explicit(&chain->refs, 1, memory_order_relaxed);
    return chain;
}

void dns_chain_unref(struct dns_chain *chain)
{
    if (chain == NULL || atomic_fetch_sub_explicit(&chain->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (unsigned i = 0; i < DNS__TOP_SETS; i++)
        gtm_free(chain->top[i].image);
    dns__order_unref(chain->order);
    dns_frozen_unref(chain->info.frozen);
    gtm_free(chain->kinds);
    gtm_free(chain);
}

const struct dns_chain_info *dns_chain_info(const struct dns_chain *chain)
{
    return &chain->info;
}
