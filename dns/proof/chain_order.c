/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone's names in canonical order (RFC 4034 6.1), or in that of their hashes (RFC 5155 5). Both
 * are an order of octet strings, sorted and searched eight octets at a time: most steps then touch
 * no name.
 */
/* OpenSSL 3 marks the plain SHA functions as old; they are the only ones without allocation. */
#define OPENSSL_API_COMPAT 10100

#include "dns/proof/chain_memory.h"
#include "gtm/base/mem.h"

#include <openssl/sha.h>

#define FLAT_MAX  (2 * DNS_NAME_MAX + 10)
#define NEAR      32   /* links */
#define EDITS_MAX 1024 /* links */
#define AHEAD     16   /* nodes that are fetched before they are read */

/* The hash of the name that begins `skip` octets into a node's. */
struct hash {
    uint8_t octets[DNS__HASH3_BYTES + 4]; /* zeros up to a whole word */
    uint32_t place;
    uint8_t skip;
};

struct sorting {
    struct dns__order *order;
    const struct dns_zone *zone;
    struct dns__item *items, *spare;
    struct hash *hashes; /* NULL: not hashed */
    size_t count, room;
};

/* The labels below the top from right to left, each ended by 0, with 0 and 1 written as two octets
 * that keep their order. Eight zeros follow. Returns the octets before those. */
static unsigned flatten(const struct dns_zone *zone, const uint8_t *name, unsigned len,
                        uint8_t out[FLAT_MAX])
{
    uint8_t offsets[DNS_LABELS_MAX];
    unsigned labels = 0, n = 0;

    for (unsigned at = 0; at + zone->apex_len < len; at += name[at] + 1u)
        offsets[labels++] = (uint8_t)at;
    while (labels-- > 0) {
        const uint8_t *label = name + offsets[labels];
        for (unsigned i = 1; i <= label[0]; i++) {
            if (label[i] <= 1)
                out[n++] = 1;
            out[n++] = (uint8_t)(label[i] + (label[i] <= 1));
        }
        out[n++] = 0;
    }
    memset(out + n, 0, 8);
    return n;
}

static void hash_name(const struct dns__order *order, const uint8_t *name, unsigned len,
                      uint8_t out[DNS__HASH3_BYTES])
{
    SHA_CTX sha;

    (void)SHA1_Init(&sha);
    (void)SHA1_Update(&sha, name, len);
    (void)SHA1_Update(&sha, order->salt, order->salt_len);
    (void)SHA1_Final(out, &sha);
}

/* ---- finding ---- */

/* How many links begin with less than `head`. */
static uint32_t count_below(const struct dns__order *order, uint64_t head)
{
    const uint64_t *at = order->heads;
    uint32_t n = order->count;

    for (; n > NEAR; n -= n / 2) {
        __builtin_prefetch(at + n / 4);
        __builtin_prefetch(at + n / 2 + n / 4);
        at = at[n / 2] < head ? at + n / 2 : at;
    }
    /* What is left comes from memory together, and with it the place that the caller reads next. */
    for (uint32_t i = 0; i <= n; i += 8) {
        __builtin_prefetch(at + i);
        __builtin_prefetch(order->places + (at - order->heads) + i);
    }
    for (; n > 1; n -= n / 2)
        at = at[n / 2] < head ? at + n / 2 : at;
    return (uint32_t)(at - order->heads) + (*at < head);
}

static uint32_t find_hashed(const struct dns__order *order, const uint8_t *name, unsigned len)
{
    uint8_t hash[DNS__HASH3_BYTES];

    hash_name(order, name, len, hash);
    uint64_t head = dns_get64(hash);
    uint32_t at = count_below(order, head);
    while (at < order->count && order->heads[at] == head &&
           memcmp(order->tails[at], hash + 8, sizeof(order->tails[at])) <= 0)
        at++;
    return (at > 0 ? at : order->count) - 1;
}

static unsigned flatten_link(const struct dns__order *order, uint32_t link, uint8_t out[FLAT_MAX])
{
    const struct dns_node *node = dns__link_node(order, link);

    return flatten(order->zone, dns__node_name(node), node->name_len, out);
}

/* Halves as aim_heads has foreseen. The top is the first, and not behind any name. */
uint32_t dns__order_find(const struct dns__order *order, const uint8_t *name, unsigned len)
{
    uint8_t flat[FLAT_MAX], other[FLAT_MAX];

    if (order->hashed)
        return find_hashed(order, name, len);
    unsigned n = flatten(order->zone, name, len, flat);
    uint32_t low = 0, high = order->count;
    while (high - low > 1) {
        uint32_t mid = (low + high) / 2;
        __builtin_prefetch(order->heads + (low + mid) / 2);
        __builtin_prefetch(order->heads + (mid + high) / 2);
        __builtin_prefetch(order->places + mid);
        unsigned shared = order->heads[mid] & 255;
        uint64_t theirs = order->heads[mid] >> 8, ours = dns_get64(flat + shared) >> 8;
        if (__builtin_expect(ours == theirs, 0)) {
            if (shared + 7 > n)
                return mid; /* both have ended */
            unsigned m = flatten_link(order, mid, other);
            theirs += memcmp(other, flat, (m < n ? m : n) + 1) > 0;
        }
        low = theirs <= ours ? mid : low;
        high = theirs <= ours ? high : mid;
    }
    return low;
}

/* What a link is sorted by. */
struct bound {
    uint32_t link;
    unsigned len;
    uint8_t flat[FLAT_MAX];
};

/* A search that comes to the link halfway between two others is for a name between them, which
 * begins with all that the two share. So its head becomes the seven octets behind that, and then
 * how many are shared: names that are alike for long cost no more than others. */
/* NOLINTNEXTLINE(misc-no-recursion): once for each halving */
static void aim_heads(struct dns__order *order, const struct bound *low, const struct bound *high)
{
    struct bound mid;
    unsigned shared = 0;

    if (high->link - low->link <= 1)
        return;
    mid.link = (low->link + high->link) / 2;
    if (high->link - low->link <= NEAR && high->link - low->link >= NEAR / 2)
        for (uint32_t link = low->link; link < high->link; link++)
            __builtin_prefetch(dns__link_node(order, link) + 2);
    mid.len = flatten_link(order, mid.link, mid.flat);
    while (shared < 255 && shared < low->len && shared < high->len &&
           low->flat[shared] == high->flat[shared])
        shared++;
    order->heads[mid.link] = (dns_get64(mid.flat + shared) & ~(uint64_t)255) | shared;
    aim_heads(order, low, &mid);
    aim_heads(order, &mid, high);
}

/* ---- sorting ---- */

static const struct dns_node *node_of(const struct sorting *s, const struct dns__item *item)
{
    return dns__zone_node(s->zone, item->place & ~DNS__LINK_DYNAMIC);
}

/* The eight octets from `at` on of what the item is sorted by; 0 behind its end. */
static uint64_t key_at(const struct sorting *s, const struct dns__item *item, unsigned at)
{
    uint8_t flat[FLAT_MAX];

    if (s->hashes != NULL)
        return at < DNS__HASH3_BYTES ? dns_get64(s->hashes[item->hash].octets + at) : 0;
    const struct dns_node *node = node_of(s, item);
    return at < flatten(s->zone, dns__node_name(node), node->name_len, flat) ? dns_get64(flat + at)
                                                                             : 0;
}

/* Items whose keys are their octets from `at` on, and are so again afterwards. */
/* NOLINTNEXTLINE(misc-no-recursion): once for eight octets of a name */
static void sort_from(const struct sorting *s, struct dns__item *items, size_t count, unsigned at)
{
    dns__sort_keys(items, s->spare, count);
    for (size_t from = 0, to = 0; from < count; from = to) {
        uint64_t key = items[from].key;
        while (to < count && items[to].key == key)
            to++;
        if (to - from == 1 || at + 8 >= (s->order->hashed ? DNS__HASH3_BYTES : FLAT_MAX))
            continue;
        for (size_t i = from; i < to; i++) {
            if (i + AHEAD < count)
                __builtin_prefetch(node_of(s, &items[i + AHEAD]) + 2);
            items[i].key = key_at(s, &items[i], at + 8);
        }
        sort_from(s, items + from, to - from, at + 8);
        for (size_t i = from; i < to; i++)
            items[i].key = key;
    }
}

/* ---- collecting ---- */

static void add(struct sorting *s, uint32_t place, unsigned skip, uint32_t link)
{
    const struct dns_node *node = dns__zone_node(s->zone, place);
    struct dns__item *item = &s->items[s->count];

    *item = (struct dns__item){.place = link, .hash = (uint32_t)s->count++};
    if (s->hashes != NULL) {
        struct hash *hash = &s->hashes[item->hash];
        *hash = (struct hash){.place = place, .skip = (uint8_t)skip};
        hash_name(s->order, dns__node_name(node) + skip, node->name_len - skip, hash->octets);
    }
    item->key = key_at(s, item, 0);
}

static void add_node(struct sorting *s, uint32_t place)
{
    const struct dns_node *node = dns__zone_node(s->zone, place);
    struct dns__order *order = s->order;
    uint32_t link = place;

    for (unsigned i = 0; i < node->sets_count; i++) {
        link |= node->sets[i].dynamic != 0 ? DNS__LINK_DYNAMIC : 0;
        if (node->sets[i].ttl_s > order->longest_ttl_s)
            order->longest_ttl_s = node->sets[i].ttl_s;
    }
    if ((node->flags & (DNS_NODE_BELOW | DNS_NODE_HASHED)) != 0 ||
        (node->sets_count == 0 && !order->hashed))
        return;
    if (node->name_len > dns__zone_node(s->zone, order->longest_name)->name_len)
        order->longest_name = place;
    add(s, place, 0, link);
}

/* The slot does not tell which end of its node's name it stands for: the one that finds it. */
static void add_between(struct sorting *s, const struct dns_zone_slot *slot)
{
    uint32_t place = slot->node & ~DNS__BETWEEN;
    const struct dns_node *node = dns__zone_node(s->zone, place);
    const uint8_t *name = dns__node_name(node);
    uint8_t offsets[DNS_LABELS_MAX];
    uint64_t hashes[DNS_LABELS_MAX];
    unsigned labels = dns__hash_name(name, offsets, hashes);

    for (unsigned i = 1; i + s->zone->apex_labels < labels && s->count < s->room; i++)
        if (dns__hash_tag(hashes[i]) == slot->tag &&
            dns__zone_find(s->zone, hashes[i], name + offsets[i], node->name_len - offsets[i]) ==
                &dns__between)
            add(s, place, offsets[i], 0);
}

static void add_slot(struct sorting *s, const struct dns_zone_slot *slot)
{
    if ((slot->node & DNS__BETWEEN) == 0 && slot->node != 0)
        add_node(s, slot->node);
    else if (slot->node != 0 && s->hashes != NULL)
        add_between(s, slot);
}

static void collect(struct sorting *s)
{
    const struct dns_zone *zone = s->zone;

    for (uint64_t i = 0; i <= zone->mask && s->count < s->room; i++) {
        const struct dns_node *later =
            dns__zone_node(zone, zone->slots[(i + 2 * AHEAD) & zone->mask].node & ~DNS__BETWEEN);
        __builtin_prefetch(later);
        __builtin_prefetch((const uint8_t *)later + 63);
        add_slot(s, &zone->slots[i]);
    }
}

static const uint8_t *hashed_name(const struct sorting *s, const struct dns__item *item)
{
    const struct hash *hash = &s->hashes[item->hash];

    return dns__node_name(dns__zone_node(s->zone, hash->place)) + hash->skip;
}

static bool refuse_twins(const struct sorting *s, const uint8_t *a, const uint8_t *b,
                         struct gtm_diags *diags)
{
    char one[DNS_NAME_TEXT_MAX], other[DNS_NAME_TEXT_MAX];

    return dns__chain_refuse(s->zone, diags,
                             "%s and %s have the same hash, so that one would get the other's "
                             "proof: rename one of them",
                             dns_name_text(a, one), dns_name_text(b, other));
}

/* Moves the sorted items into the order. */
static bool lay_out(struct sorting *s, struct gtm_diags *diags)
{
    struct dns__order *order = s->order;

    for (size_t i = 0; i < s->count; i++) {
        const struct dns__item *item = &s->items[i];
        const uint8_t *hash = s->hashes != NULL ? s->hashes[item->hash].octets : NULL;
        if (hash != NULL && i > 0 && item->key == item[-1].key &&
            memcmp(hash, s->hashes[item[-1].hash].octets, DNS__HASH3_BYTES) == 0) {
            if (dns_name_equal(hashed_name(s, item), hashed_name(s, item - 1)))
                continue; /* two ends of a name with one tag */
            return refuse_twins(s, hashed_name(s, item - 1), hashed_name(s, item), diags);
        }
        if (hash != NULL && order->tails != NULL)
            memcpy(order->tails[order->count], hash + 8, sizeof(order->tails[0]));
        order->heads[order->count] = item->key;
        order->places[order->count++] = item->place;
    }
    return true;
}

static void owner_of(const struct dns__order *order, uint32_t link, bool of_denial,
                     struct dns__owner *ret)
{
    if (of_denial) {
        dns__link_owner(order, link, ret);
        return;
    }
    ret->name = dns__node_name(dns__link_node(order, link));
    ret->len = dns__link_node(order, link)->name_len;
    dns__owner_finish(ret);
}

/* Signatures are found by the hash of their owner: of the names, or of their NSEC3 records. */
static bool owners_differ(struct sorting *s, bool of_denial, struct gtm_diags *diags)
{
    const struct dns__order *order = s->order;
    struct dns__owner owner, other;
    size_t count = 0;

    for (uint32_t link = 0; link < order->count; link++) {
        if (!of_denial && link + AHEAD < order->count)
            __builtin_prefetch(dns__link_node(order, link + AHEAD) + 2);
        if (!of_denial && order->places[link] == 0)
            continue;
        owner_of(order, link, of_denial, &owner);
        s->items[count++] = (struct dns__item){.key = owner.hash, .place = link};
    }
    dns__sort_keys(s->items, s->spare, count);
    for (size_t i = 1; i < count; i++) {
        if (s->items[i].key != s->items[i - 1].key)
            continue;
        owner_of(order, s->items[i - 1].place, of_denial, &owner);
        owner_of(order, s->items[i].place, of_denial, &other);
        return refuse_twins(s, owner.name, other.name, diags);
    }
    return true;
}

static void find_top(struct dns__order *order)
{
    const struct dns_zone *zone = order->zone;
    uint8_t star[DNS_NAME_MAX + 2] = {1, '*'};

    memcpy(star + 2, zone->apex_name, zone->apex_len);
    order->top = dns__order_find(order, zone->apex_name, zone->apex_len);
    order->top_wildcard = dns__order_find(order, star, zone->apex_len + 2u);
}

/* These three return false or NULL when there is no memory. */
static bool links_new(struct dns__order *order, size_t count)
{
    order->heads = gtm_malloc(count * sizeof(*order->heads));
    order->places = gtm_malloc(count * sizeof(*order->places));
    order->tails = order->hashed ? gtm_malloc(count * sizeof(*order->tails)) : NULL;
    return order->heads != NULL && order->places != NULL &&
           (!order->hashed || order->tails != NULL);
}

static bool sorting_init(struct sorting *s, struct dns__order *order, size_t room)
{
    *s = (struct sorting){.order = order, .zone = order->zone, .room = room};
    s->items = gtm_malloc(room * sizeof(*s->items));
    s->spare = gtm_malloc(room * sizeof(*s->spare));
    s->hashes = order->hashed ? gtm_malloc(room * sizeof(*s->hashes)) : NULL;
    return s->items != NULL && s->spare != NULL && (!order->hashed || s->hashes != NULL);
}

static struct dns__order *order_new(const struct dns__order *what, struct dns_zone *zone)
{
    static _Atomic uint64_t ids;
    struct dns__order *order = gtm_calloc(1, sizeof(*order));

    if (order == NULL)
        return NULL;
    atomic_init(&order->refs, 1);
    order->id = ++ids;
    order->zone = dns_zone_ref(zone);
    order->hashed = what->hashed;
    order->salt_len = what->salt_len;
    memcpy(order->salt, what->salt, what->salt_len);
    order->longest_name = zone->apex;
    struct dns__owner top = {.name = dns__node_name(dns__zone_node(zone, zone->apex))};
    dns__owner_finish(&top);
    order->top_hash = top.hash;
    return order;
}

static void sorting_fini(struct sorting *s)
{
    gtm_free(s->items);
    gtm_free(s->spare);
    gtm_free(s->hashes);
}

static bool fill(struct sorting *s, struct gtm_diags *diags)
{
    struct dns__order *order = s->order;

    collect(s);
    sort_from(s, s->items, s->count, 0);
    if (!links_new(order, s->count))
        return dns__chain_refuse(s->zone, diags, "out of memory");
    if (!lay_out(s, diags) || !owners_differ(s, false, diags) ||
        (order->hashed && !owners_differ(s, true, diags)))
        return false;
    if (!order->hashed)
        aim_heads(order, &(struct bound){.link = 0}, &(struct bound){.link = order->count});
    find_top(order);
    return true;
}

struct dns__order *dns__order_new(const struct dns__order *what, struct gtm_diags *diags)
{
    struct dns__order *order = order_new(what, what->zone);
    struct sorting s = {0};
    /* Room for every slot, so that names found twice fit; what is not used is never touched. */
    bool fine = order != NULL && sorting_init(&s, order, what->zone->mask + 1)
                    ? fill(&s, diags)
                    : dns__chain_refuse(what->zone, diags, "out of memory");

    sorting_fini(&s);
    if (fine)
        return order;
    dns__order_unref(order);
    return NULL;
}

/* ---- editing ---- */

#define RUN_SLOTS 256 /* are compared at once, since nearly all are alike */

/* The links of those slots that the other zone does not have alike, sorted. False: there are too
 * many, or two names may have one hash, which only owners_differ can tell. */
static bool collect_changed(struct sorting *s, const struct dns_zone *other)
{
    const struct dns_zone_slot *slots = s->zone->slots;
    uint64_t mask = s->zone->mask;

    for (uint64_t i = 0; i <= mask && s->count < s->room; i++) {
        while (i % RUN_SLOTS == 0 && i + RUN_SLOTS <= mask &&
               memcmp(&slots[i], &other->slots[i], RUN_SLOTS * sizeof(*slots)) == 0)
            i += RUN_SLOTS;
        if (memcmp(&slots[i], &other->slots[i], sizeof(*slots)) == 0 || slots[i].node == 0)
            continue;
        for (uint64_t step = 1, k = 0; k < 2; k++, step = mask)
            for (uint64_t at = (i + step) & mask; slots[at].node != 0; at = (at + step) & mask)
                if (slots[at].tag == slots[i].tag)
                    return false;
        add_slot(s, &slots[i]);
    }
    sort_from(s, s->items, s->count, 0);
    return s->count < s->room;
}

/* The link of `was` that has the name of item i, or else the one before which it belongs. */
static uint32_t link_for(const struct dns__order *was, const struct sorting *s, size_t i,
                         bool *ret_there)
{
    if (i == s->count)
        return UINT32_MAX;
    const struct dns__item *item = &s->items[i];
    const uint8_t *name = s->hashes ? hashed_name(s, item) : dns__node_name(node_of(s, item));
    uint32_t link = dns__order_find(was, name, (unsigned)dns_name_len(name));
    uint8_t hash[DNS__HASH3_BYTES];

    if (s->hashes != NULL)
        dns__link_hash(was, link, hash);
    int diff = s->hashes ? memcmp(hash, s->hashes[item->hash].octets, sizeof(hash))
                         : dns_name_compare(dns__node_name(dns__link_node(was, link)), name);
    *ret_there = diff == 0;
    return diff > 0 ? 0 : link + (diff < 0); /* the last hash covers those before the first */
}

static void copy_links(struct dns__order *order, const struct dns__order *was, size_t from,
                       size_t to)
{
    memcpy(order->heads + order->count, was->heads + from, (to - from) * sizeof(*was->heads));
    memcpy(order->places + order->count, was->places + from, (to - from) * sizeof(*was->places));
    if (order->tails != NULL)
        memcpy(order->tails + order->count, was->tails + from, (to - from) * sizeof(*was->tails));
    order->count += (uint32_t)(to - from);
}

/* A link that changes is in both lists. Returns whether all names are as they were. */
static bool merge(const struct dns__order *was, const struct sorting *gone,
                  const struct sorting *come)
{
    struct dns__order *order = come->order;
    bool same_names = gone->count == come->count, there = false;
    uint32_t at = 0;

    for (size_t g = 0, c = 0; g < gone->count || c < come->count;) {
        uint32_t goes = link_for(was, gone, g, &there), comes = link_for(was, come, c, &there);
        uint32_t link = comes <= goes ? comes : goes;
        copy_links(order, was, at, link);
        order->edits[order->edits_count++] = (struct dns_chain_edit){link, order->count};
        at = link + (goes < comes);
        g += goes < comes;
        if (goes < comes)
            continue;
        const struct dns__item *item = &come->items[c++];
        if (order->tails != NULL && come->hashes != NULL)
            memcpy(order->tails[order->count], come->hashes[item->hash].octets + 8,
                   sizeof(order->tails[0]));
        order->heads[order->count] = there ? was->heads[link] : item->key;
        order->places[order->count++] = item->place;
        same_names &= there;
    }
    copy_links(order, was, at, was->count);
    return same_names;
}

struct dns__order *dns__order_edit(const struct dns__order *was, struct dns_zone *zone)
{
    struct dns__order *order = order_new(was, zone), *scratch = order_new(was, was->zone);
    struct sorting gone = {0}, come = {0};

    if (order != NULL)
        order->longest_name = was->longest_name; /* it is only warned of, and its node stays */
    bool fine = order != NULL && scratch != NULL && sorting_init(&gone, scratch, EDITS_MAX) &&
                sorting_init(&come, order, EDITS_MAX) && collect_changed(&gone, zone) &&
                collect_changed(&come, was->zone) && links_new(order, was->count + come.count) &&
                (order->edits = gtm_calloc(gone.count + come.count, sizeof(*order->edits))) != NULL;
    if (fine && !merge(was, &gone, &come) && !order->hashed)
        aim_heads(order, &(struct bound){.link = 0}, &(struct bound){.link = order->count});
    sorting_fini(&gone);
    sorting_fini(&come);
    dns__order_unref(scratch);
    if (!fine) {
        dns__order_unref(order);
        return NULL;
    }
    order->edited_id = was->id;
    order->longest_ttl_s = zone->info.longest_ttl_s;
    find_top(order);
    return order;
}

void dns__order_unref(struct dns__order *order)
{
    if (order == NULL || atomic_fetch_sub_explicit(&order->refs, 1, memory_order_acq_rel) != 1)
        return;
    dns_zone_unref(order->zone);
    gtm_free(order->heads);
    gtm_free(order->places);
    gtm_free(order->tails);
    gtm_free(order->edits);
    gtm_free(order);
}
