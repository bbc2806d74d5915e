/* SPDX-License-Identifier: Apache-2.0
 *
 * What the answers of a signed zone have more (RFC 4035 3.1, RFC 5155 7.2): the sets that its chain
 * adds, signatures, and proofs. answer.c finds the way and calls here. Proofs are noted on the way
 * and written at its end, since a chain of names may go on behind a wildcard. A signature that is
 * missing is counted, and left out or SERVFAIL (dns_signed_info); one that does not fit truncates.
 */
#include "dns/answer/answer_signed.h"

#include "dns/answer/extra.h"
#include "dns/proof/signed.h"

/* An owner as it stands before a record: labels, then a pointer. */
struct written {
    const uint8_t *labels;
    unsigned len, pointer;
};

/* Signatures that are asked for. */
struct wanted {
    const struct dns_node *node; /* of the set; needed for the zone's own signatures */
    struct dns_signed_id id;
    struct written owner;
    uint32_t ttl_s, original_ttl_s;
    uint16_t type;
    uint8_t labels, section;
};

static unsigned top_pointer(const struct dns__compose *c)
{
    return 0xc000u | (12u + c->q->qname_len - c->zone->apex_len);
}

/* Writes all of a record before its rdata, which then is at what is returned. NULL: no room. */
static inline uint8_t *begin_record(struct dns__compose *c, const struct written *owner,
                                    uint16_t type, uint32_t ttl_s, unsigned rdlen)
{
    uint8_t *at = c->out + c->len;

    if (c->len + owner->len + DNS_RR_FIXED + rdlen > c->limit)
        return NULL;
    c->len += owner->len + DNS_RR_FIXED + rdlen;
    if (owner->len != 0)
        memcpy(at, owner->labels, owner->len);
    at += owner->len;
    dns_put16(at, (uint16_t)owner->pointer);
    dns_put16(at + 2, type);
    dns_put16(at + 4, DNS_CLASS_IN);
    dns_put32(at + 6, ttl_s);
    dns_put16(at + 10, (uint16_t)rdlen);
    return at + DNS_RR_FIXED;
}

/* ---- signatures ---- */

static enum dns__signatures put_ours(struct dns__compose *c, const struct wanted *w)
{
    struct dns_signature found[DNS_KEYSET_MAX];
    unsigned count = dns_signed_find(c->signed_, &w->id, c->now_s, found), before = c->len;
    unsigned signer = c->zone->apex_len;

    for (unsigned i = 0; i < count; i++) {
        const struct dns_signature *sig = &found[i];
        uint8_t *rdata = begin_record(c, &w->owner, DNS_TYPE_RRSIG, w->ttl_s,
                                      DNS__RRSIG_FIXED + signer + sig->len);
        if (rdata == NULL) {
            c->len = before;
            return DNS__SIGNATURES_NO_ROOM;
        }
        dns_put16(rdata, w->type);
        rdata[2] = sig->algorithm;
        rdata[3] = w->labels;
        dns_put32(rdata + 4, w->original_ttl_s);
        dns_put32(rdata + 8, sig->until_s);
        dns_put32(rdata + 12, sig->from_s);
        dns_put16(rdata + 16, sig->tag);
        memcpy(rdata + DNS__RRSIG_FIXED, c->zone->apex_name, signer);
        memcpy(rdata + DNS__RRSIG_FIXED + signer, sig->data, sig->len);
    }
    c->counts[w->section] += count;
    return count > 0 ? DNS__SIGNATURES_PUT : DNS__SIGNATURES_MISSING;
}

/* Those of the zone's text that cover the type. Validators judge their dates, by better clocks. */
static enum dns__signatures put_kept(struct dns__compose *c, const struct wanted *w)
{
    const struct dns_set *set = dns__node_set(w->node, DNS_TYPE_RRSIG);
    unsigned count = 0, before = c->len;

    if (set == NULL)
        return DNS__SIGNATURES_MISSING;
    const struct dns_image *image = dns__zone_image(c->zone, set->value);
    for (unsigned at = 0, len; at < image->len; at += DNS_RR_FIXED + len) {
        const uint8_t *sig = image->data + at + DNS_RR_FIXED;
        len = dns_get16(sig - 2);
        if (len <= DNS__RRSIG_FIXED || dns_get16(sig) != w->type)
            continue;
        uint8_t *rdata = begin_record(c, &w->owner, DNS_TYPE_RRSIG, w->ttl_s, len);
        if (rdata == NULL) {
            c->len = before;
            return DNS__SIGNATURES_NO_ROOM;
        }
        memcpy(rdata, sig, len);
        count++;
    }
    c->counts[w->section] += count;
    return count > 0 ? DNS__SIGNATURES_PUT : DNS__SIGNATURES_MISSING;
}

enum dns__signatures dns__put_signatures(struct dns__compose *c, unsigned section, unsigned owner,
                                         uint16_t type, uint32_t ttl_s, uint64_t set_key)
{
    return put_ours(c, &(struct wanted){.id = {c->owner_hash, set_key, false},
                                        .owner = {.pointer = owner},
                                        .ttl_s = ttl_s,
                                        .original_ttl_s = ttl_s,
                                        .type = type,
                                        .labels = c->owner_labels,
                                        .section = (uint8_t)section});
}

/* For a static set of the node that c->owner_hash is of. */
static struct wanted wanted_for(const struct dns__compose *c, const struct dns_node *node,
                                unsigned section, unsigned owner, uint16_t type, uint32_t ttl_s)
{
    return (struct wanted){
        .node = node,
        .id = {c->owner_hash, type, dns__keys_type(type) && node->name_len == c->zone->apex_len},
        .owner = {.pointer = owner},
        .ttl_s = ttl_s,
        .original_ttl_s = ttl_s,
        .type = type,
        .labels = c->owner_labels,
        .section = (uint8_t)section};
}

static enum dns__signatures put_static(struct dns__compose *c, const struct wanted *w)
{
    return c->chain->keep ? put_kept(c, w) : put_ours(c, w);
}

/* For what the answer cannot do without. False: no room. */
static bool sign(struct dns__compose *c, const struct wanted *w)
{
    enum dns__signatures how = c->signed_ != NULL ? put_static(c, w) : DNS__SIGNATURES_PUT;

    c->lacks_signature |= how == DNS__SIGNATURES_MISSING;
    return how != DNS__SIGNATURES_NO_ROOM;
}

/* The owner is the name's end from label `label` on, or the wildcard below that. */
static void set_owner(struct dns__compose *c, const struct dns__cursor *cur, unsigned label,
                      bool wildcard)
{
    static const uint8_t star[2 + DNS_HASH_PAD] = {1, '*'};
    const uint8_t *name = cur->name + dns__label_offset(cur, label);

    c->owner_hash = wildcard ? dns__hash_label(cur->hashes[label], star) : cur->hashes[label];
    c->owner_labels =
        (uint8_t)(cur->labels - label - (!wildcard && name[0] == 1 && name[1] == '*'));
}

bool dns__sign_dname(struct dns__compose *c, const struct dns_node *node,
                     const struct dns__cursor *cur, unsigned label)
{
    set_owner(c, cur, label, false);
    struct wanted w =
        wanted_for(c, node, SEC_ANSWER, 0xc000u | (cur->place + dns__label_offset(cur, label)),
                   DNS_TYPE_DNAME, dns__node_set(node, DNS_TYPE_DNAME)->ttl_s);
    return sign(c, &w);
}

void dns__sign_negative(struct dns__compose *c)
{
    struct wanted w = {
        .node = dns__zone_node(c->zone, c->zone->apex),
        .id = {c->chain->order->top_hash, DNS_TYPE_SOA, false},
        .owner = {.pointer = top_pointer(c)},
        .ttl_s = c->chain->denial_ttl_s,
        .original_ttl_s = c->chain->soa_ttl_s,
        .type = DNS_TYPE_SOA,
        .labels = (uint8_t)(c->zone->apex_labels - (memcmp(c->zone->apex_name, "\1*", 2) == 0)),
        .section = SEC_AUTHORITY};
    if (!sign(c, &w))
        dns__truncate(c);
}

/* ---- proofs ---- */

static void note_link(struct dns__compose *c, uint32_t link)
{
    struct dns__trail *trail = c->trail;

    for (unsigned i = 0; i < trail->links_count; i++)
        if (trail->links[i] == link)
            return;
    trail->links[trail->links_count++] = link;
}

static uint32_t link_at(const struct dns__compose *c, const struct dns__cursor *cur, unsigned label)
{
    unsigned at = dns__label_offset(cur, label);

    if (cur->len - at == c->zone->apex_len)
        return c->chain->order->top;
    if (cur->name + at == c->q->qname && c->q->node == &dns__between)
        return c->q->link;
    return dns__order_find(c->chain->order, cur->name + at, cur->len - at);
}

/* That the name has no other types. */
static void prove_types(struct dns__compose *c, const struct dns__cursor *cur, unsigned label)
{
    note_link(c, link_at(c, cur, label));
}

/* That nothing is closer to the name than its end from label `encloser` on. */
static void prove_encloser(struct dns__compose *c, const struct dns__cursor *cur, unsigned encloser)
{
    note_link(c, link_at(c, cur, encloser - 1));
}

void dns__prove_missing(struct dns__compose *c, const struct dns__cursor *cur, unsigned encloser)
{
    const struct dns__order *order = c->chain->order;
    unsigned at = dns__label_offset(cur, encloser), len = cur->len - at;
    uint8_t star[DNS_NAME_MAX + 2];

    if (order->hashed)
        prove_types(c, cur, encloser);
    prove_encloser(c, cur, encloser);
    if (len == c->zone->apex_len) {
        note_link(c, order->top_wildcard);
        return;
    }
    memcpy(star, "\1*", 2);
    memcpy(star + 2, cur->name + at, len);
    note_link(c, dns__order_find(order, star, len + 2));
}

/* A link's record as the zone's text has it. Sets the node and TTL of w. */
static bool put_kept_link(struct dns__compose *c, const struct dns__owner *owner, struct wanted *w)
{
    w->node = dns__zone_find(c->zone, owner->hash, owner->name, owner->len);
    /* the chain has seen that it is there */
    const struct dns_set *set = dns__node_set(w->node, w->type);
    const uint8_t *rr = dns__zone_image(c->zone, set->value)->data;

    w->ttl_s = set->ttl_s < w->ttl_s ? set->ttl_s : w->ttl_s;
    uint8_t *rdata = begin_record(c, &w->owner, w->type, w->ttl_s, dns_get16(rr + 10));
    if (rdata != NULL)
        memcpy(rdata, rr + DNS_RR_FIXED, dns_get16(rr + 10));
    return rdata != NULL;
}

static bool put_our_link(struct dns__compose *c, uint32_t link, uint16_t without,
                         const struct wanted *w)
{
    uint8_t *rdata = begin_record(c, &w->owner, w->type, w->ttl_s, 0);
    unsigned len =
        rdata != NULL ? dns__link_rdata(c->chain, link, without, rdata, c->limit - c->len) : 0;

    if (len == 0)
        return false;
    dns_put16(rdata - 2, (uint16_t)len);
    c->len += len;
    return true;
}

/* The record with its signatures; under the owner that `pointer` leads to, or else its own. */
static bool put_link(struct dns__compose *c, uint32_t link, unsigned section, unsigned pointer)
{
    const struct dns_chain *chain = c->chain;
    uint16_t type = dns__link_type(chain->order);
    uint16_t without =
        c->trail->lacking == dns__link_node(chain->order, link) ? c->trail->lacks : 0;
    unsigned place = c->len;
    struct dns__owner owner;

    dns__link_owner(chain->order, link, &owner);
    struct wanted w = {.id = {owner.hash, dns_static_key(type, without), false},
                       .owner = {owner.name, owner.len - c->zone->apex_len, top_pointer(c)},
                       .ttl_s = chain->denial_ttl_s,
                       .original_ttl_s = chain->denial_ttl_s,
                       .type = type,
                       .labels = (uint8_t)owner.labels,
                       .section = (uint8_t)section};
    if (pointer != 0)
        w.owner = (struct written){.pointer = pointer};
    if (!(chain->keep ? put_kept_link(c, &owner, &w) : put_our_link(c, link, without, &w)))
        return false;
    c->counts[section]++;
    if (w.owner.len != 0 && place <= DNS__POINTED_MAX)
        w.owner = (struct written){.pointer = 0xc000u | place};
    return sign(c, &w);
}

static bool put_proofs(struct dns__compose *c)
{
    unsigned count = c->trail->links_count;

    c->trail->links_count = 0;
    for (unsigned i = 0; i < count; i++)
        if (!put_link(c, c->trail->links[i], SEC_AUTHORITY, 0))
            return false;
    return true;
}

bool dns__prove_cut(struct dns__compose *c, const struct dns_node *cut,
                    const struct dns__cursor *cur, unsigned owner)
{
    const struct dns_set *ds = dns__node_set(cut, DNS_TYPE_DS);
    unsigned label = 0;

    while (cur->len - cur->offsets[label] > cut->name_len)
        label++;
    if (ds == NULL) {
        prove_types(c, cur, label);
        return put_proofs(c);
    }
    set_owner(c, cur, label, false);
    struct wanted w = wanted_for(c, cut, SEC_AUTHORITY, owner, DNS_TYPE_DS, ds->ttl_s);
    return dns__put_image(c, dns__zone_image(c->zone, ds->value), SEC_AUTHORITY, owner) &&
           sign(c, &w) && put_proofs(c);
}

/* ---- a node's answer ---- */

static bool has_nsec(const struct dns__compose *c, const struct dns_node *node)
{
    return !c->chain->order->hashed && node->sets_count > 0 && (node->flags & DNS_NODE_BELOW) == 0;
}

/* The one set that stands for all (RFC 8482 4.1); 0 = there is none. */
static uint16_t some_type(const struct dns__compose *c, const struct dns_node *node)
{
    for (unsigned i = 0; i < node->sets_count; i++)
        if (dns__chain_lists(c->chain, node, &node->sets[i]))
            return node->sets[i].type;
    return has_nsec(c, node) ? DNS_TYPE_NSEC : 0;
}

static void put_set(struct dns__compose *c, const struct dns_node *node,
                    const struct dns_image *image, const struct wanted *w)
{
    bool wanted = c->q->qtype != DNS_TYPE_RRSIG;
    bool fits = !wanted || dns__put_image(c, image, SEC_ANSWER, w->owner.pointer);

    if (wanted && fits && w->type == DNS_TYPE_SOA && node->name_len == c->zone->apex_len)
        dns__raise_serial(c, c->chain->serial_add);
    if (!fits || !sign(c, w))
        dns__truncate(c);
}

/* The node's set of a type, if it has one. A dynamic one may end in NODATA or SERVFAIL. */
static bool put_type(struct dns__compose *c, const struct dns_node *node, uint16_t type,
                     unsigned owner)
{
    const struct dns_set *set = dns__node_set(node, type);
    const struct dns__top_set *top =
        node->name_len == c->zone->apex_len ? dns__chain_top(c->chain, type) : NULL;

    if (set != NULL && set->dynamic != 0) {
        (c->signed_ != NULL ? dns__put_dynamic_signed : dns__put_dynamic)(c, set, owner);
        if (c->nodata && dns__chain_may_lack(c->chain, node, set)) {
            c->trail->lacking = node;
            c->trail->lacks = type;
        }
    } else if (top != NULL) {
        struct wanted w = wanted_for(c, node, SEC_ANSWER, owner, type, top->ttl_s);
        put_set(c, node, top->image, &w);
    } else if (set != NULL && dns__chain_lists(c->chain, node, set)) {
        struct wanted w = wanted_for(c, node, SEC_ANSWER, owner, type, set->ttl_s);
        put_set(c, node, dns__zone_image(c->zone, set->value), &w);
    } else if (type == DNS_TYPE_NSEC && has_nsec(c, node)) {
        uint32_t link = dns__order_find(c->chain->order, dns__node_name(node), node->name_len);
        if (!put_link(c, link, SEC_ANSWER, owner))
            dns__truncate(c);
    } else {
        return false;
    }
    return true;
}

static bool cut_short(const struct dns__compose *c)
{
    return (c->flags & FLAG_TC) != 0 || c->rcode == DNS_RCODE_SERVFAIL;
}

/* A question for RRSIG, with DO or not, gets those of one set. False: it has none. */
static __attribute__((noinline)) bool
put_only_signatures(struct dns__compose *c, const struct dns_node *node, unsigned owner)
{
    const struct dns_signed *wanted = c->signed_;
    unsigned from = c->len, before = c->counts[SEC_ANSWER], at = from;

    c->signed_ = c->q->zone->signed_;
    bool there = put_type(c, node, some_type(c, node), owner);
    c->signed_ = wanted;
    if (!there || cut_short(c) || c->nodata)
        return there;
    for (; at < c->len && dns_get16(c->out + at + 2) != DNS_TYPE_RRSIG; c->counts[SEC_ANSWER]--)
        at += DNS_RR_FIXED + dns_get16(c->out + at + 10);
    memmove(c->out + from, c->out + at, c->len - at);
    c->len -= at - from;
    return c->counts[SEC_ANSWER] > before;
}

unsigned dns__answer_signed(struct dns__compose *c, const struct dns_node *node,
                            const struct dns__cursor *cur, unsigned encloser)
{
    unsigned owner = 0xc000u | cur->place, target = c->len + DNS_RR_FIXED;
    uint16_t type = c->q->qtype == DNS_TYPE_ANY ? some_type(c, node) : c->q->qtype;
    bool goes_on = false;

    set_owner(c, cur, encloser, encloser != 0);
    if (type == DNS_TYPE_RRSIG ? !put_only_signatures(c, node, owner)
                               : !put_type(c, node, type, owner)) {
        goes_on = type != DNS_TYPE_RRSIG && (node->flags & DNS_NODE_CNAME) != 0 &&
                  put_type(c, node, DNS_TYPE_CNAME, owner);
        if (!goes_on)
            dns__put_negative(c);
    }
    if (cut_short(c))
        return 0;
    if (c->signed_ != NULL && c->nodata && encloser != 0)
        dns__prove_missing(c, cur, encloser);
    else if (c->signed_ != NULL && c->nodata)
        prove_types(c, cur, 0);
    else if (c->signed_ != NULL && encloser != 0)
        prove_encloser(c, cur, encloser);
    return goes_on && !c->nodata ? target : 0;
}

void dns__add_signed(struct dns__compose *c, const struct dns_node *node, const struct dns_set *set,
                     const struct dns__cursor *cur)
{
    unsigned owner = 0xc000u | cur->place, len = c->len, count = c->counts[SEC_ADDITIONAL];

    set_owner(c, cur, 0, false);
    if (set->dynamic != 0) {
        dns__add_dynamic(c, set, owner);
        return;
    }
    struct wanted w = wanted_for(c, node, SEC_ADDITIONAL, owner, set->type, set->ttl_s);
    if (dns__put_image(c, dns__zone_image(c->zone, set->value), SEC_ADDITIONAL, owner) &&
        put_static(c, &w) == DNS__SIGNATURES_PUT)
        return;
    c->len = len;
    c->counts[SEC_ADDITIONAL] = count;
}

/* ---- around it ---- */

void dns__signed_begin(struct dns__compose *c)
{
    c->chain = dns_signed_chain(c->q->zone->signed_);
    c->signed_ = c->q->dnssec_ok ? c->q->zone->signed_ : NULL;
    c->now_s = (uint32_t)dns_signed_time(0);
    if (c->now_s == 0)
        c->now_s = (uint32_t)dns__wall_s(c->a);
    c->trail->lacking = NULL;
    c->trail->links_count = 0;
}

static __attribute__((cold)) void withhold(struct dns__compose *c)
{
    dns__truncate(c);
    c->flags &= (uint16_t) ~(FLAG_TC | FLAG_AA);
    c->rcode = DNS_RCODE_SERVFAIL;
    c->ede = EDE_NOT_READY;
    c->ede_from = NULL;
    c->note = 0;
    c->referral = c->nodata = false;
}

void dns__signed_end(struct dns__compose *c)
{
    if (c->signed_ == NULL || cut_short(c))
        return;
    if (!put_proofs(c)) {
        dns__truncate(c);
        return;
    }
    DNS__COUNT(c->a, c->lacks_signature ? DNS_CNT_UNSIGNED : DNS_CNT_SIGNED, 1);
    if (c->lacks_signature && dns_signed_info(c->signed_)->withholds)
        withhold(c);
}

void dns__locate_proof(struct dns_query *q)
{
    const struct dns__order *order = dns_signed_chain(q->zone->signed_)->order;

    q->node = &dns__between;
    q->link = dns__order_find(order, q->qname, q->qname_len);
    const uint8_t *node = (const uint8_t *)dns__link_node(order, q->link);
    uint32_t next = q->link + 1 < order->count ? q->link + 1 : 0;
    const uint8_t *more =
        order->hashed ? order->tails[q->link] : (const uint8_t *)dns__link_node(order, next);
    __builtin_prefetch(node);
    __builtin_prefetch(node + 63);
    __builtin_prefetch(more);
    __builtin_prefetch(more + (order->hashed ? 2 * sizeof(*order->tails) - 1 : 63));
}

static void aim_proof(const struct dns_query *q)
{
    const struct dns__order *order = dns_signed_chain(q->zone->signed_)->order;
    struct dns__owner owner;

    dns__link_owner(order, q->link, &owner);
    dns_signed_aim(q->zone->signed_,
                   &(struct dns_signed_id){owner.hash, dns__link_type(order), false});
}

void dns__aim_signed(const struct dns_query *q)
{
    if (q->node == &dns__between) {
        aim_proof(q);
        return;
    }
    const struct dns_set *set = q->zone->signed_ != NULL ? dns__node_set(q->node, q->qtype) : NULL;

    if (set == NULL)
        return;
    if (set->dynamic != 0)
        dns__aim_dynamic(q, set, q->hashes[0]);
    else
        dns_signed_aim(q->zone->signed_, &(struct dns_signed_id){q->hashes[0], set->type, false});
}
