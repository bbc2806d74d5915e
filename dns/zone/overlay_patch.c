/* SPDX-License-Identifier: Apache-2.0
 *
 * See dns_overlay_patch in overlay.h. The changed names and the top are compiled as a small zone of
 * their own, with all checks. Its block is appended to the spare room of the large zone's block,
 * which older versions never read, and a copy of the slots is pointed to the new nodes.
 */
#include "dns/zone/overlay.h"

#include "dns/zone/zone_build.h"
#include "gtm/base/mem.h"

#include <sys/mman.h>

#define HUGE_PAGE_BYTES (2u << 20)
#define SPECIAL         (DNS_NODE_CUT | DNS_NODE_BELOW | DNS_NODE_DNAME)
#define SHARE           16 /* if more than one set in so many has changed, a whole build is as quick */

struct patch {
    const struct dns_overlay *now;
    const struct dns_zone *was;
    const uint8_t **names; /* the top, then those whose sets have changed */
    size_t count, cap, left_out;
    struct dns_zone *out;
    struct dns_zone_slot *slots; /* of out */
};

/* A name with its ends, as dns__hash_name gives them. */
struct hashed {
    uint8_t name[DNS_NAME_MAX + DNS_HASH_PAD], offsets[DNS_LABELS_MAX];
    uint64_t hashes[DNS_LABELS_MAX];
    unsigned len, depth; /* labels below the top */
};

static void hash_name(const struct dns_zone *zone, const uint8_t *name, struct hashed *ret)
{
    *ret = (struct hashed){.len = (unsigned)dns_name_len(name)};
    memcpy(ret->name, name, ret->len);
    unsigned labels = dns__hash_name(ret->name, ret->offsets, ret->hashes);
    ret->offsets[labels] = (uint8_t)(ret->len - 1);
    ret->depth = labels - zone->apex_labels;
}

static const struct dns_node *find(const struct dns_zone *zone, const struct hashed *h, unsigned i)
{
    return dns__zone_find(zone, h->hashes[i], h->name + h->offsets[i], h->len - h->offsets[i]);
}

static bool fits(const struct patch *p, const struct dns_overlay_set *set)
{
    return dns_overlay_clash(p->now->zone, set->name, set->type) == DNS_OVERLAY_FITS;
}

/* The first set at or behind the name. */
static size_t seek(const struct dns_overlay *overlay, const uint8_t *name)
{
    size_t low = 0, high = overlay->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (dns_name_compare(overlay->sets[middle]->name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* --- what has changed --- */

/* False if other names may be affected: by a delegation, its glue, or a wildcard. */
static bool add_change(struct patch *p, const struct dns_overlay_set *set)
{
    struct hashed h;
    hash_name(p->was, set->name, &h);
    if (set->type == DNS_TYPE_NS || (p->was->glue_branches & dns__branch_bit(h.hashes, h.depth)))
        return false;
    for (unsigned i = 0; i <= h.depth; i++) {
        const struct dns_node *node = find(p->was, &h, i);
        if ((node && (node->flags & SPECIAL)) || memcmp(h.name + h.offsets[i], "\1*", 2) == 0)
            return false;
    }
    if (dns_name_equal(p->names[p->count - 1], set->name))
        return true;
    if (p->count > p->now->count / SHARE + SHARE || GTM_GROW(p->names, p->cap, p->count + 1) != 0)
        return false;
    p->names[p->count++] = set->name;
    return true;
}

static bool find_changes(struct patch *p, const struct dns_overlay *before)
{
    const struct dns_overlay *now = p->now;
    for (size_t i = 0, k = 0; i < before->count || k < now->count;) {
        const struct dns_overlay_set *old = i < before->count ? before->sets[i] : NULL;
        const struct dns_overlay_set *set = k < now->count ? now->sets[k] : NULL;
        int order = old == set ? 0 : !old ? 1 : !set ? -1 : dns_name_compare(old->name, set->name);
        if (old != set && order == 0)
            order = old->type - set->type;
        if (old != set && !add_change(p, order < 0 ? old : set))
            return false;
        if (order != 0 && !fits(p, order < 0 ? old : set))
            p->left_out += order < 0 ? (size_t)-1 : 1;
        i += order <= 0;
        k += order >= 0;
    }
    return true;
}

static int feed(struct dns__build *b, void *ctx)
{
    const struct patch *p = ctx;
    const struct dns_overlay *now = p->now;
    for (size_t n = 0; n < p->count && b->failed == 0; n++) {
        struct hashed h;
        hash_name(now->zone, p->names[n], &h);
        const struct dns_node *node = find(now->zone, &h, 0);
        if (node)
            dns__overlay_feed_node(b, now, node);
        for (size_t i = seek(now, h.name);
             i < now->count && dns_name_equal(now->sets[i]->name, h.name); i++)
            (void)dns__overlay_feed_set(b, now, now->sets[i]);
    }
    return b->failed;
}

/* --- slots --- */

/* The slot of end i of the name, or the free one at which a search for it ends. */
static uint64_t slot_of(const struct patch *p, const struct hashed *h, unsigned i)
{
    const struct dns_node *node = find(p->out, h, i);
    uint64_t at = h->hashes[i] & p->out->mask;
    for (; p->slots[at].node != 0; at = (at + 1) & p->out->mask) {
        uint32_t place = p->slots[at].node;
        if (!node || p->slots[at].tag != dns__hash_tag(h->hashes[i]))
            continue;
        if (place & DNS__BETWEEN
                ? node == &dns__between && dns__is_between(p->out, place, h->name + h->offsets[i],
                                                           h->len - h->offsets[i])
                : node == dns__zone_node(p->out, place))
            break;
    }
    return at;
}

/* Where a search for what is in the slot begins. */
static uint64_t home_of(const struct patch *p, const struct dns_zone_slot *slot)
{
    struct hashed h;
    unsigned i = (slot->node & DNS__BETWEEN) != 0;
    hash_name(p->out, dns__node_name(dns__zone_node(p->out, slot->node & ~DNS__BETWEEN)), &h);
    while (i < h.depth && dns__hash_tag(h.hashes[i]) != slot->tag)
        i++;
    return h.hashes[i] & p->out->mask;
}

/* Moves those up whose searches would end at the gap (Knuth 6.4, algorithm R). */
static void free_slot(struct patch *p, uint64_t gap)
{
    uint64_t mask = p->out->mask;
    for (uint64_t at = (gap + 1) & mask; p->slots[at].node != 0; at = (at + 1) & mask) {
        if (((at - home_of(p, &p->slots[at])) & mask) < ((at - gap) & mask))
            continue;
        p->slots[gap] = p->slots[at];
        gap = at;
    }
    p->slots[gap] = (struct dns_zone_slot){0};
}

/* place 0 removes the name. False: the slots would be more than half full. */
static bool set_slot(struct patch *p, const struct hashed *h, unsigned i, uint32_t place)
{
    uint64_t at = slot_of(p, h, i);
    p->out->info.names += (size_t)(place != 0) - (p->slots[at].node != 0);
    if (place != 0)
        p->slots[at] = (struct dns_zone_slot){dns__hash_tag(h->hashes[i]), place};
    else if (p->slots[at].node != 0)
        free_slot(p, at);
    return p->out->info.names * 2 <= p->out->mask + 1;
}

/* --- nodes --- */

static bool exists(const struct patch *p, const struct hashed *h, unsigned i)
{
    const struct dns_overlay *now = p->now;
    const uint8_t *name = h->name + h->offsets[i];
    if (find(now->zone, h, i))
        return true;
    for (size_t at = seek(now, name); at < now->count && dns_name_under(now->sets[at]->name, name);
         at++)
        if (fits(p, now->sets[at]))
            return true;
    return false;
}

static size_t records_of(const struct dns_zone *zone, const struct dns_node *node)
{
    size_t count = 0;
    for (unsigned i = 0; node && i < node->sets_count; i++)
        count += node->sets[i].dynamic ? 0 : dns__zone_image(zone, node->sets[i].value)->count;
    return count;
}

/* The small zone's block stands at `shift` in the large one's. */
static bool take_name(struct patch *p, const struct dns_zone *small, uint32_t shift,
                      const uint8_t *name)
{
    struct hashed h;
    hash_name(p->out, name, &h);
    const struct dns_node *old = find(p->out, &h, 0), *made = find(small, &h, 0);
    uint16_t wildcard = old ? old->flags & DNS_NODE_WILDCARD : 0;
    if (!made || made->sets_count == 0) {
        if (old && old->sets_count > 0 && (wildcard || exists(p, &h, 0)))
            return false; /* it becomes an empty non-terminal */
        p->out->info.records -= records_of(p->out, old);
        for (unsigned i = 0; i < h.depth && !exists(p, &h, i); i++)
            (void)set_slot(p, &h, i, 0);
        return true;
    }
    uint32_t place = shift + (uint32_t)(((const uint8_t *)made - small->block) / 8);
    struct dns_node *node = (struct dns_node *)(uintptr_t)dns__zone_node(p->out, place);
    p->out->info.records += records_of(small, made) - records_of(p->out, old);
    node->flags |= wildcard;
    for (unsigned i = 0; i < node->sets_count; i++)
        node->sets[i].value += node->sets[i].dynamic ? 0 : shift;
    bool ok = set_slot(p, &h, 0, place);
    for (unsigned i = 1; ok && i < h.depth && !find(p->out, &h, i); i++)
        ok = set_slot(p, &h, i, DNS__BETWEEN | place);
    return ok;
}

/* Exactly, because the TTL of DNSKEY follows it, and all nodes must sign the same. */
static uint32_t longest_ttl_s(const struct patch *p, uint32_t most_s)
{
    uint32_t ttl_s = p->now->zone->info.longest_ttl_s;
    for (size_t i = 0; i < p->now->count && ttl_s < most_s; i++)
        if (p->now->sets[i]->ttl_s > ttl_s && fits(p, p->now->sets[i]))
            ttl_s = p->now->sets[i]->ttl_s;
    return ttl_s;
}

/* To fault a large table in page by page would take a fifth of the time of a change. */
static void *copy_slots(const void *slots, size_t bytes)
{
    if (bytes < HUGE_PAGE_BYTES)
        return gtm_memdup(slots, bytes);
    void *copy = gtm_aligned_alloc(HUGE_PAGE_BYTES, bytes);
    if (!copy)
        return NULL;
    madvise(copy, bytes, MADV_HUGEPAGE);
    return memcpy(copy, slots, bytes);
}

static bool take_all(struct patch *p, struct dns_zone *small, struct dns_zone *owner)
{
    const struct dns_zone *was = p->was;
    size_t bytes = small->block_used, at = atomic_fetch_add(&owner->block_used, bytes);
    size_t slots_bytes = (was->mask + 1) * sizeof(*was->slots);
    if (at + bytes > owner->block_bytes || !(p->out = gtm_calloc(1, sizeof(*p->out))))
        return false;
    memcpy((uint8_t *)owner->block_memory + at, small->block, bytes);
    memcpy(p->out, was, offsetof(struct dns_zone, refs)); /* others count refs meanwhile */
    atomic_init(&p->out->refs, 1);
    p->out->block_owner = dns_zone_ref(owner);
    p->out->slots = p->out->slots_memory = p->slots = copy_slots(was->slots, slots_bytes);
    p->out->apex = small->apex + (uint32_t)(at / 8);
    p->out->negative_soa = small->negative_soa + (uint32_t)(at / 8);
    p->out->info.serial = small->info.serial;
    p->out->info.bytes += bytes;
    p->out->info.longest_ttl_s = longest_ttl_s(
        p, was->info.longest_ttl_s > small->info.longest_ttl_s ? was->info.longest_ttl_s
                                                               : small->info.longest_ttl_s);
    bool ok = p->slots != NULL;
    for (size_t n = 0; ok && n < p->count; n++)
        ok = take_name(p, small, (uint32_t)(at / 8), p->names[n]);
    return ok;
}

struct dns_zone *dns_overlay_patch(const struct dns_overlay *now, const struct dns_overlay *before,
                                   struct dns_zone *laid, size_t *left_out)
{
    struct patch p = {.now = now, .was = laid, .left_out = *left_out};
    struct dns_zone *small = NULL;
    if (GTM_GROW(p.names, p.cap, 1) != 0)
        return NULL;
    p.names[p.count++] = laid->apex_name;
    if ((dns__zone_node(laid, laid->apex)->flags & SPECIAL) == 0 && find_changes(&p, before))
        small = dns__overlay_make(now, feed, &p, &(struct gtm_error){0});
    bool ok = small && take_all(&p, small, laid->block_owner ? laid->block_owner : laid);
    dns_zone_unref(small);
    gtm_free(p.names);
    if (!ok) {
        dns_zone_unref(p.out);
        return NULL;
    }
    *left_out = p.left_out;
    return p.out;
}
