/* SPDX-License-Identifier: Apache-2.0
 *
 * Builds class maps: walks the atlas's places and the label sets side by side, asks for the
 * class of each distinct pair once, joins neighbours of one class, and has the trie laid out. Also
 * counting and the look-ups for callers outside the hot path. See classmap.h.
 */
#include "dns/geo/classmap.h"

#include "dns/geo/classmap_internal.h"
#include "dns/geo/special.h"
#include "gtm/base/mem.h"

#include <stdbool.h>
#include <string.h>

#define ARENA_ALIGN 64 /* a cache line */

struct builder {
    const struct dns_atlas *atlas;
    dns_classify_fn classify;
    void *ctx;
    struct dns__label_sets sets;
    uint32_t *plain;            /* place → class, without a label */
    struct dns__hash64 classes; /* (place, label set) → class */
    uint32_t classes_count;     /* highest + 1 */
    struct dns__spans labels[2], out[2];
    struct dns__trie trie;
};

static int ask(struct builder *builder, uint32_t place, uint32_t set, uint32_t *ret_class)
{
    const struct dns__label_set *labels = &builder->sets.sets[set];
    uint32_t said =
        builder->classify(builder->ctx, &builder->atlas->places[place],
                          labels->count ? builder->sets.labels + labels->at : NULL, labels->count);
    uint32_t class_id = said & ~(DNS_CLASS_NOWHERE | DNS_CLASS_HOLDS4);
    *ret_class = 0;
    if (class_id >= DNS_CLASSES_MAX)
        return GTM_ELIMIT;
    if (class_id >= builder->classes_count)
        builder->classes_count = class_id + 1;
    *ret_class = said;
    return GTM_OK;
}

static int class_of(struct builder *builder, uint32_t place, uint32_t set, uint32_t *ret_class)
{
    uint32_t *known = &builder->plain[place]; /* without a label: almost everywhere */
    int rc = GTM_OK;
    if (set != 0)
        rc = dns__hash64_place(&builder->classes, (uint64_t)set << 32 | place, &known);
    if (rc == GTM_OK && *known == DNS__HASH_NONE)
        rc = ask(builder, place, set, known);
    if (rc == GTM_OK)
        *ret_class = *known;
    return rc;
}

/* Adds the classes of the places inside [first, last], all with this label set. *place_at is the
 * span of places that holds first; it moves on to the one that holds last. */
static int classify_places(struct builder *builder, const struct dns__spans *places,
                           struct dns__spans *out, dns__key first, dns__key last, uint32_t set,
                           size_t *place_at)
{
    for (size_t p = *place_at;; p++) {
        uint32_t class_id;
        int rc = class_of(builder, places->items[p].value, set, &class_id);
        if (rc == GTM_OK && (out->count == 0 || out->items[out->count - 1].value != class_id))
            rc = dns__spans_add(out, p == *place_at ? first : dns__span_first(places, p), class_id);
        if (rc != GTM_OK)
            return rc;
        if (p + 1 == places->count || dns__span_first(places, p + 1) > last) {
            *place_at = p;
            return GTM_OK;
        }
    }
}

static int classify_family(struct builder *builder, int family)
{
    const struct dns__spans *places = &builder->atlas->spans[family == 6];
    const struct dns__spans *labels = &builder->labels[family == 6];
    size_t place_at = 0;
    int rc = GTM_OK;
    for (size_t l = 0; rc == GTM_OK && l < labels->count; l++) {
        dns__key first = dns__span_first(labels, l);
        while (place_at + 1 < places->count && dns__span_first(places, place_at + 1) <= first)
            place_at++;
        rc = classify_places(builder, places, &builder->out[family == 6], first,
                             dns__span_last(labels, l), labels->items[l].value, &place_at);
    }
    return rc;
}

static size_t aligned(size_t bytes)
{
    return (bytes + ARENA_ALIGN - 1) / ARENA_ALIGN * ARENA_ALIGN;
}

static void *arena_put(uint8_t *arena, size_t *at, const void *data, size_t bytes)
{
    uint8_t *to = arena + *at;
    if (bytes > 0)
        memcpy(to, data, bytes);
    *at += aligned(bytes);
    return to;
}

/* One block holds the map and all of its tables. NULL when out of memory. */
static struct dns_classmap *pack(const struct dns__trie *trie)
{
    size_t bytes4 = sizeof(uint32_t) << trie->bits4, bytes6 = sizeof(uint32_t) << trie->bits6;
    size_t node_bytes = trie->nodes_count * sizeof(*trie->nodes);
    size_t leaf_bytes = trie->leaves_count * sizeof(*trie->leaves);
    size_t bytes = aligned(sizeof(struct dns_classmap)) + aligned(bytes4) + aligned(bytes6) +
                   aligned(node_bytes) + aligned(leaf_bytes);
    uint8_t *arena = gtm_aligned_alloc(ARENA_ALIGN, bytes);
    if (!arena)
        return NULL;
    struct dns_classmap *map = (struct dns_classmap *)(void *)arena;
    size_t at = aligned(sizeof(*map));
    memset(map, 0, sizeof(*map));
    map->direct4 = arena_put(arena, &at, trie->direct4, bytes4);
    map->direct6 = arena_put(arena, &at, trie->direct6, bytes6);
    map->nodes = arena_put(arena, &at, trie->nodes, node_bytes);
    map->leaves = arena_put(arena, &at, trie->leaves, leaf_bytes);
    map->bits4 = trie->bits4;
    map->shift6 = 64 - trie->bits6;
    map->start6 = 3 + trie->bits6;
    map->root6 = trie->root6;
    map->bytes = bytes;
    atomic_init(&map->refs, 1);
    return map;
}

static int build(struct builder *builder, const struct dns_labeled_network *networks,
                 size_t networks_count, struct dns_classmap **ret_map)
{
    for (int family = 4; family <= 6; family += 2) {
        int f = family == 6;
        int rc =
            dns__label_spans(networks, networks_count, family, &builder->sets, &builder->labels[f]);
        if (!rc)
            rc = classify_family(builder, family);
        if (rc)
            return rc;
        dns__spans_fini(&builder->labels[f]);
    }
    for (int f = 0; f < 2 && builder->classes_count <= 1; f++) {
        builder->out[f].items[0].value = 0; /* whoever decides, it is the same for everybody */
        builder->out[f].count = 1;
    }
    int rc = dns__trie_build4(&builder->trie, &builder->out[0]);
    if (!rc)
        rc = dns__trie_build6(&builder->trie, &builder->out[1]);
    if (rc)
        return rc;
    struct dns_classmap *map = pack(&builder->trie);
    if (!map)
        return GTM_ENOMEM;
    map->classes = builder->classes_count;
    map->leaves4_count = dns__spans_networks(&builder->out[0]);
    map->leaves6_count = dns__spans_networks(&builder->out[1]);
    *ret_map = map;
    return GTM_OK;
}

static bool cpu_is_able(void)
{
#if defined(__x86_64__)
    return __builtin_cpu_supports("popcnt");
#else
    return true;
#endif
}

struct dns_classmap *dns_classmap_build_on(const struct dns_atlas *atlas,
                                           const struct dns_labeled_network *networks,
                                           size_t networks_count, dns_classify_fn classify,
                                           void *ctx, struct gtm_error *err)
{
    struct builder builder = {.atlas = atlas, .classify = classify, .ctx = ctx};
    struct dns_classmap *map = NULL;
    if (!cpu_is_able()) {
        gtm_error_set(err, GTM_EUNSUPPORTED, "this CPU has no POPCNT instruction");
        return NULL;
    }
    builder.plain = gtm_malloc(atlas->places_count * sizeof(*builder.plain));
    if (builder.plain)
        memset(builder.plain, 0xff, atlas->places_count * sizeof(*builder.plain));
    int rc = builder.plain ? build(&builder, networks, networks_count, &map) : GTM_ENOMEM;
    if (rc == GTM_ELIMIT)
        gtm_error_set(err, rc, "class map: more than %d classes, or too many networks in routes",
                      DNS_CLASSES_MAX);
    else if (rc)
        gtm_error_set(err, rc, "class map: %s", gtm_err_text(rc));
    for (int f = 0; f < 2; f++) {
        dns__spans_fini(&builder.labels[f]);
        dns__spans_fini(&builder.out[f]);
    }
    dns__label_sets_fini(&builder.sets);
    dns__hash64_fini(&builder.classes);
    dns__trie_fini(&builder.trie);
    gtm_free(builder.plain);
    return map;
}

struct dns_classmap *dns_classmap_build(const struct dns_geodb *db,
                                        const struct dns_labeled_network *networks,
                                        size_t networks_count, dns_classify_fn classify, void *ctx,
                                        struct gtm_error *err)
{
    struct dns_atlas *atlas = dns_atlas_new(db, NULL);
    struct dns_classmap *map = NULL;
    if (atlas)
        map = dns_classmap_build_on(atlas, networks, networks_count, classify, ctx, err);
    else
        gtm_error_set(err, GTM_ENOMEM, "class map: %s", gtm_err_text(GTM_ENOMEM));
    dns_atlas_free(atlas);
    return map;
}

static uint32_t class_zero(void *ctx, const struct gtm_location *loc, const uint32_t *labels,
                           size_t labels_count)
{
    (void)ctx, (void)loc, (void)labels, (void)labels_count;
    return 0;
}

struct dns_classmap *dns_classmap_trivial(void)
{
    return dns_classmap_build(NULL, NULL, 0, class_zero, NULL, NULL);
}

struct dns_classmap *dns_classmap_ref(struct dns_classmap *map)
{
    atomic_fetch_add_explicit(&map->refs, 1, memory_order_relaxed);
    return map;
}

void dns_classmap_unref(struct dns_classmap *map)
{
    if (map && atomic_fetch_sub_explicit(&map->refs, 1, memory_order_acq_rel) == 1)
        gtm_free(map);
}

size_t dns_classmap_bytes(const struct dns_classmap *map)
{
    return map->bytes;
}

uint32_t dns_classmap_classes(const struct dns_classmap *map)
{
    return map->classes;
}

size_t dns_classmap_leaves(const struct dns_classmap *map, int family)
{
    return family == 4 ? map->leaves4_count : map->leaves6_count;
}

/* Looked up where the IPv4 address inside is when that decides; still marked when it is nowhere. */
static uint32_t find6(const struct dns_classmap *map, uint64_t hi, uint64_t lo, unsigned *how)
{
    uint32_t addr, leaf = dns__classmap_find6(map, hi, lo);
    *how = (leaf & (DNS_CLASS_HOLDS4 << 8)) != 0 ? DNS_BY_INNER4 : 0;
    if (*how == 0)
        return leaf;
    unsigned at = dns_special_ipv4(hi, lo, &addr);
    return at > 0 ? dns__classmap_find4(map, addr) + at : DNS_LEAF_SCOPE(leaf);
}

static uint32_t find(const struct dns_classmap *map, int family, const uint8_t *addr, unsigned *how)
{
    dns__key key = dns__key_bytes(family, addr);
    *how = 0;
    return family == 4 ? dns__classmap_find4(map, (uint32_t)(dns__key_hi(key) >> 32))
                       : find6(map, dns__key_hi(key), dns__key_lo(key), how);
}

static uint32_t plain(uint32_t leaf)
{
    return leaf & (DNS__LEAF_RARE - 1);
}

uint32_t dns_classmap_find(const struct dns_classmap *map, int family, const uint8_t *addr)
{
    unsigned how;
    return plain(find(map, family, addr, &how));
}

uint32_t dns_classmap_find_sent(const struct dns_classmap *map, int sent_family,
                                const uint8_t *sent, int family, const uint8_t *from,
                                unsigned *ret_how)
{
    uint32_t leaf = sent ? find(map, sent_family, sent, ret_how) : find(map, family, from, ret_how);
    if (!sent || leaf < DNS__LEAF_RARE)
        return plain(leaf);
    uint32_t theirs = plain(find(map, family, from, ret_how));
    *ret_how |= DNS_BY_RESOLVER;
    return DNS_LEAF_CLASS(theirs) << 8 | DNS_LEAF_SCOPE(leaf);
}
