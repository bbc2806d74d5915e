/* SPDX-License-Identifier: Apache-2.0
 *
 * Class maps: from the geographic parts of a policy to {class, scope} for every address, with the
 * meaning of each class. Maps are shared between policies whose ranking is the same, and with the
 * previous compile while the geography is the same. Worker thread.
 */
#include "dns/geo/geodb.h"
#include "dns/geo/special.h"
#include "gtm/base/buf.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"
#include "policies/latency.h"

#include <stdlib.h>
#include <string.h>

#define MAPS_BYTES_MAX (UINT64_C(1) << 30) /* all class maps of a compile */

uint64_t gtm__geography(const struct dns_geodb *db)
{
    uint64_t h = 1;
    if (!db)
        return 0;
    for (size_t i = 0; i < db->locations_count; i++) {
        const struct gtm_location *l = &db->locations[i];
        char codes[16] = {0};
        uint32_t point[2] = {0, 0};
        memcpy(codes, l->country, 2);
        memcpy(codes + 4, l->continent, 2);
        memcpy(codes + 8, l->subdivision, 3);
        if (l->has_point) {
            memcpy(&point[0], &l->lat, 4);
            memcpy(&point[1], &l->lon, 4);
        }
        h = gtm__hash_bytes(h, codes, sizeof(codes));
        h = gtm__hash_word(h, ((uint64_t)point[0] << 32) | point[1]);
        h = gtm__hash_word(h, ((uint64_t)l->has_point << 32) | l->asn);
    }
    for (size_t i = 0; i < db->v4_count; i++) {
        const struct dns_geo_leaf4 *leaf = &db->v4[i];
        h = gtm__hash_word(h, ((uint64_t)leaf->addr << 32) | leaf->loc);
        h = gtm__hash_word(h, leaf->prefix_len);
    }
    for (size_t i = 0; i < db->v6_count; i++) {
        const struct dns_geo_leaf6 *leaf = &db->v6[i];
        h = gtm__hash_word(h, leaf->hi);
        h = gtm__hash_word(h, leaf->lo);
        h = gtm__hash_word(h, ((uint64_t)leaf->prefix_len << 32) | leaf->loc);
    }
    return h ? h : 1;
}

/* ---- the key: all that the ranking of a policy's parts depends on, and nothing else ---- */

static void key_num(struct gtm_buf *key, uint32_t v)
{
    gtm_buf_add(key, &v, sizeof(v));
}

static void key_route(struct gtm_buf *key, const struct gtm_route *r)
{
    key_num(key, (uint32_t)r->networks_count);
    for (size_t i = 0; i < r->networks_count; i++) {
        uint8_t head[2] = {r->networks[i].family, r->networks[i].prefix_len};
        gtm_buf_add(key, head, sizeof(head));
        gtm_buf_add(key, r->networks[i].addr, head[0] == 4 ? 4 : 16);
    }
    key_num(key, (uint32_t)r->countries_count);
    gtm_buf_add(key, r->countries, r->countries_count * sizeof(*r->countries));
    key_num(key, (uint32_t)r->continents_count);
    gtm_buf_add(key, r->continents, r->continents_count * sizeof(*r->continents));
    key_num(key, (uint32_t)r->subdivisions_count);
    for (size_t i = 0; i < r->subdivisions_count; i++)
        gtm_buf_add(key, r->subdivisions[i], strlen(r->subdivisions[i]) + 1);
    key_num(key, (uint32_t)r->asns_count);
    gtm_buf_add(key, r->asns, r->asns_count * sizeof(*r->asns));
    key_num(key, (uint32_t)r->regions_count);
    gtm_buf_add(key, r->regions, r->regions_count * sizeof(*r->regions));
    key_num(key,
            r->has_policy ? r->policy + 1 : 0); /* which policies are the same, and which not */
}

static const struct policy_latency *table_of(const struct gtm_compiled *c, unsigned policy)
{
    return c->latency ? c->latency->tables[policy] : NULL;
}

static void key_part(struct gtm_buf *key, const struct gtm_compiled *c, unsigned policy)
{
    const struct gtm_intent *intent = c->intent;
    const struct policy_latency *table = table_of(c, policy);
    const struct gtm_policy *p = &intent->policies[policy];
    const struct gtm_pool *pool = &intent->pools[p->pool];
    struct policy_regionset here = {{0}};
    /* without a table times are unknown, so distances rank */
    key_num(key, p->steer == GTM_STEER_LATENCY && !table ? GTM_STEER_NEAREST : p->steer);
    if (table) {
        uint64_t hash = policy_latency_hash(table);
        gtm_buf_add(key, &hash, sizeof(hash));
    }
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        unsigned r = pool->endpoints[e].region;
        here.bits[r / 64] |= UINT64_C(1) << (r % 64);
    }
    for (unsigned r = 0; r < intent->regions_count; r++) {
        const struct gtm_region *region = &intent->regions[r];
        if (!policy_regionset_has(&here, r))
            continue;
        key_num(key, r);
        gtm_buf_addc(key, region->has_location ? 1 : 0);
        if (region->has_location && p->steer != GTM_STEER_GEO) {
            gtm_buf_add(key, &region->lat, sizeof(region->lat));
            gtm_buf_add(key, &region->lon, sizeof(region->lon));
        }
    }
    key_num(key, UINT32_MAX); /* no region: the end */
    key_num(key, (uint32_t)p->order_count);
    gtm_buf_add(key, p->order, p->order_count * sizeof(*p->order));
    if (p->steer != GTM_STEER_GEO)
        return;
    key_num(key, (uint32_t)p->routes_count);
    for (size_t i = 0; i < p->routes_count; i++)
        key_route(key, &p->routes[i]);
}

static void key_places(struct gtm_buf *key, const struct gtm_intent *intent)
{
    key_num(key, UINT32_MAX); /* no policy steers so */
    for (unsigned r = 0; r < intent->regions_count; r++) {
        const struct gtm_region *region = &intent->regions[r];
        if (!region->has_location)
            continue;
        key_num(key, r);
        gtm_buf_add(key, &region->lat, sizeof(region->lat));
        gtm_buf_add(key, &region->lon, sizeof(region->lon));
    }
}

static void key_networks(struct gtm_buf *key, const struct gtm_intent *intent)
{
    key_num(key, UINT32_MAX); /* no region: the end of the places */
    for (unsigned r = 0; r < intent->regions_count; r++)
        key_route(key, &(struct gtm_route){.networks = intent->regions[r].networks,
                                           .networks_count = intent->regions[r].networks_count});
}

/* ---- classification ---- */

/* What gives a class its place: nothing, the nearest region, or before that a region's networks. */
enum placing { UNPLACED = 0, BY_LOCATION, BY_NETWORKS };

struct classify {
    const struct gtm_compiled *out;
    const struct gtm_intent *intent;
    struct policy_parts parts;
    enum placing placing; /* BY_NETWORKS: there are no parts, and a label is a region */
    uint32_t first_label[POLICY_PARTS_MAX + 1]; /* part i's routes (of a latency part, the labels of
                                                   its table): [first[i], first[i + 1]) */
    struct gtm__look
        look; /* what any part looks at: places that differ elsewhere are ranked once */
    struct dns_labeled_network *networks;
    size_t networks_count, networks_cap;
    uint32_t *routes;         /* scratch: one per label */
    uint8_t *taken;           /* by label: some address takes this route */
    struct gtm__intern memo;  /* what matters of a place → index into memo_class */
    struct gtm__intern lists; /* lists of all parts; number = class */
    uint32_t *memo_class;
    size_t memo_cap;
    struct gtm_buf key;
    bool failed;
};

static void classify_fini(struct classify *c)
{
    gtm_free(c->look.asns);
    gtm_free(c->networks);
    gtm_free(c->routes);
    gtm_free(c->taken);
    gtm__intern_fini(&c->memo);
    gtm__intern_fini(&c->lists);
    gtm_free(c->memo_class);
    gtm_buf_fini(&c->key);
}

/* Labels behind those of all parts: which kind of special address it is, and whether the policies
 * name a network inside that, which then counts as any other. */
enum special_label { IS_NOWHERE, HOLDS_4, NAMED_NOWHERE, NAMED_HOLDS4 };

static void take_network(struct classify *c, const struct gtm_network *network, uint32_t label)
{
    int rc = GTM_GROW(c->networks, c->networks_cap, c->networks_count + 1);
    c->failed |= rc != GTM_OK;
    if (rc != GTM_OK)
        return;
    struct dns_labeled_network *n = &c->networks[c->networks_count++];
    *n = (struct dns_labeled_network){
        .family = network->family, .prefix_len = network->prefix_len, .label = label};
    memcpy(n->addr, network->addr, sizeof(n->addr));
}

/* One that a route or a table names. */
static void take_named(struct classify *c, const struct gtm_network *network, uint32_t label)
{
    const struct dns_special *in =
        dns_special_find(network->family, network->addr, network->prefix_len);
    take_network(c, network, label);
    if (in)
        take_network(c, network,
                     c->first_label[c->parts.count] +
                         (in->kind == DNS_SPECIAL_HOLDS4 ? NAMED_HOLDS4 : NAMED_NOWHERE));
}

static void take_special(struct classify *c)
{
    size_t count;
    const struct dns_special *all = dns_special_all(&count);
    for (size_t i = 0; i < count; i++) {
        struct gtm_network n = {.family = all[i].family, .prefix_len = all[i].prefix_len};
        memcpy(n.addr, all[i].addr, sizeof(n.addr));
        take_network(c, &n,
                     c->first_label[c->parts.count] +
                         (all[i].kind == DNS_SPECIAL_HOLDS4 ? HOLDS_4 : IS_NOWHERE));
    }
}

static void take_route(struct classify *c, const struct gtm_route *r, uint32_t label)
{
    c->look.things |= (r->countries_count || r->subdivisions_count ? GTM__COUNTRY : 0) |
                      (r->subdivisions_count ? GTM__SUBDIVISION : 0) |
                      (r->continents_count ? GTM__CONTINENT : 0) | (r->asns_count ? GTM__ASN : 0);
    for (size_t i = 0; i < r->asns_count; i++)
        c->look.asns[c->look.asns_count++] = r->asns[i];
    for (size_t i = 0; i < r->networks_count; i++)
        take_named(c, &r->networks[i], label);
}

static void take_table(struct classify *c, const struct policy_latency *table, uint32_t first)
{
    for (size_t i = 0; i < policy_latency_networks(table); i++) {
        struct gtm_network network;
        uint32_t label;
        policy_latency_network(table, i, &network, &label);
        take_named(c, &network, first + label);
    }
}

static int classify_init(struct classify *c, const struct gtm_compiled *out,
                         const struct policy_parts *parts, enum placing placing)
{
    const struct gtm_intent *intent = out->intent;
    size_t asns = 0;
    *c = (struct classify){.out = out, .intent = intent, .parts = *parts, .placing = placing};
    c->look.things = placing ? GTM__POINT : 0;
    c->first_label[0] = placing == BY_NETWORKS ? (uint32_t)intent->regions_count : 0;
    for (size_t i = 0; i < parts->count; i++) {
        const struct gtm_policy *p = &intent->policies[parts->policy[i]];
        const struct policy_latency *table = table_of(out, parts->policy[i]);
        size_t routes = p->steer == GTM_STEER_GEO ? p->routes_count : 0;
        size_t labels = table ? policy_latency_labels(table) : routes;
        c->first_label[i + 1] = c->first_label[i] + (uint32_t)labels;
        for (size_t r = 0; r < routes; r++)
            asns += p->routes[r].asns_count;
    }
    c->look.asns = gtm_calloc(asns, sizeof(*c->look.asns));
    c->routes = gtm_calloc(c->first_label[parts->count], sizeof(*c->routes));
    c->taken = gtm_calloc(c->first_label[parts->count], 1);
    if (!c->look.asns || !c->routes || !c->taken)
        return GTM_ENOMEM;
    for (size_t i = 0; i < parts->count; i++) {
        const struct gtm_policy *p = &intent->policies[parts->policy[i]];
        const struct policy_latency *table = table_of(out, parts->policy[i]);
        c->look.things |= p->steer != GTM_STEER_GEO ? GTM__POINT : 0;
        if (table)
            take_table(c, table, c->first_label[i]);
        for (uint32_t l = c->first_label[i]; !table && l < c->first_label[i + 1]; l++)
            take_route(c, &p->routes[l - c->first_label[i]], l);
    }
    for (uint32_t r = 0; r < c->first_label[0]; r++)
        for (size_t n = 0; n < intent->regions[r].networks_count; n++)
            take_named(c, &intent->regions[r].networks[n], r);
    take_special(c);
    gtm__look_sort(&c->look);
    return c->failed ? GTM_ENOMEM : GTM_OK;
}

static int rank_all(struct classify *c, const struct gtm_location *loc, const uint32_t *labels,
                    size_t labels_count, uint32_t *ret_class)
{
    struct policy_regions lists[POLICY_PARTS_MAX + 1];
    memset(lists, 0, sizeof(lists));
    for (size_t i = 0, at = 0; i < c->parts.count; i++) {
        struct policy_place place = {
            .loc = loc, .routes = c->routes, .latency = table_of(c->out, c->parts.policy[i])};
        while (at < labels_count && labels[at] < c->first_label[i + 1])
            c->routes[place.routes_count++] = labels[at++] - c->first_label[i];
        policy_rank(c->intent, c->parts.policy[i], &place, &lists[i]);
        int route = c->intent->policies[c->parts.policy[i]].steer == GTM_STEER_GEO
                        ? policy_route(c->intent, c->parts.policy[i], &place)
                        : -1;
        if (route >= 0)
            c->taken[c->first_label[i] + (uint32_t)route] = 1;
    }
    unsigned place = c->placing == BY_NETWORKS && labels_count > 0 ? labels[0] + 1
                     : c->placing ? policy_place_region(c->intent, loc)
                                  : 0;
    if (place)
        lists[c->parts.count] = (struct policy_regions){1, {(uint16_t)(place - 1)}};
    return gtm__intern_add(&c->lists, lists,
                           (c->parts.count + (c->placing != UNPLACED)) * sizeof(lists[0]),
                           ret_class, NULL);
}

/* Cuts the special ones off the labels: bit n stands for enum special_label n. */
static unsigned cut_special(const struct classify *c, const uint32_t *labels, size_t *labels_count)
{
    uint32_t first = c->first_label[c->parts.count];
    unsigned special = 0;
    for (; *labels_count > 0 && labels[*labels_count - 1] >= first; (*labels_count)--)
        special |= 1u << (labels[*labels_count - 1] - first);
    return special;
}

static bool is_known(const struct gtm_location *l)
{
    return l->country[0] || l->continent[0] || l->subdivision[0] || l->has_point || l->asn != 0;
}

/* dns_classify_fn */
static uint32_t classify(void *ctx, const struct gtm_location *loc, const uint32_t *labels,
                         size_t labels_count)
{
    struct classify *c = ctx;
    struct gtm_location l;
    uint32_t memo = 0;
    bool fresh = false;
    unsigned special = cut_special(c, labels, &labels_count);
    if ((special & (1u << HOLDS_4 | 1u << NAMED_HOLDS4)) == 1u << HOLDS_4)
        return DNS_CLASS_HOLDS4;
    gtm__look_at(&c->look, loc, &l);
    gtm_buf_clear(&c->key);
    gtm_buf_add(&c->key, &l, sizeof(l));
    gtm_buf_add(&c->key, labels, labels_count * sizeof(*labels));
    int rc = c->key.failed ? GTM_ENOMEM
                           : gtm__intern_add(&c->memo, c->key.data, c->key.len, &memo, &fresh);
    if (rc == GTM_OK && fresh) {
        rc = GTM_GROW(c->memo_class, c->memo_cap, c->memo.count);
        if (rc == GTM_OK)
            rc = rank_all(c, &l, labels, labels_count, &c->memo_class[memo]);
    }
    c->failed |= rc != GTM_OK;
    if (c->failed)
        return DNS_CLASSES_MAX; /* too high: stops the build */
    /* a database that has private networks was made by who uses them: it counts */
    bool nowhere =
        (special & (1u << IS_NOWHERE | 1u << HOLDS_4 | 1u << NAMED_NOWHERE)) == 1u << IS_NOWHERE &&
        !is_known(&l);
    return c->memo_class[memo] | (nowhere ? DNS_CLASS_NOWHERE : 0);
}

/* ---- maps ---- */

void gtm__map_unref(struct gtm__map *map)
{
    if (!map || atomic_fetch_sub_explicit(&map->refs, 1, memory_order_acq_rel) != 1)
        return;
    dns_classmap_unref(map->map);
    gtm_free(map->lists);
    gtm_free(map->dead);
    gtm_free(map->key);
    gtm_free(map);
}

static struct gtm__map *map_new(const struct gtm__map_builder *b, const struct gtm_buf *key,
                                size_t parts, enum placing placing)
{
    struct gtm__map *m = gtm_calloc(1, sizeof(*m));
    if (!m)
        return NULL;
    atomic_init(&m->refs, 1);
    m->parts = parts;
    m->placed = placing != UNPLACED;
    m->of_readers = placing == BY_NETWORKS;
    m->geography = key->len ? b->out->geography : 0;
    m->key_len = key->len;
    m->key = gtm_memdup(key->len ? key->data : "", key->len);
    if (!m->key) {
        gtm__map_unref(m);
        return NULL;
    }
    return m;
}

/* Every address has been classified: what was never taken never will be. */
static int keep_dead(const struct classify *c, struct gtm__map *map)
{
    size_t cap = 0;
    for (size_t i = 0; i < c->parts.count; i++) {
        if (c->intent->policies[c->parts.policy[i]].steer != GTM_STEER_GEO)
            continue;
        for (uint32_t l = c->first_label[i]; l < c->first_label[i + 1]; l++) {
            if (c->taken[l])
                continue;
            int rc = GTM_GROW(map->dead, cap, map->dead_count + 1);
            if (rc != GTM_OK)
                return rc;
            map->dead[map->dead_count++] =
                (struct gtm__dead){.part = (uint16_t)i, .route = l - c->first_label[i]};
        }
    }
    return GTM_OK;
}

static struct gtm__map *map_build(struct gtm__map_builder *b, const struct gtm_buf *key,
                                  const struct policy_parts *parts, enum placing placing,
                                  struct gtm_error *err)
{
    struct classify c;
    struct gtm__map *m = map_new(b, key, parts->count, placing);
    bool trivial = parts->count == 0 && !placing;
    int rc = classify_init(&c, b->out, parts, placing);
    if (!m || rc != GTM_OK) {
        gtm_error_set(err, GTM_ENOMEM, "no memory for a class map");
        goto fail;
    }
    const struct dns_atlas *atlas = trivial ? NULL : gtm__atlas_for(b, c.look.things);
    if (trivial)
        m->map = dns_classmap_trivial();
    else if (atlas)
        m->map = dns_classmap_build_on(atlas, c.networks, c.networks_count, classify, &c, err);
    m->classes = trivial ? 1 : c.lists.count;
    if (m->map && !trivial) {
        m->lists = gtm_memdup(c.lists.bytes, c.lists.bytes_len);
        if (!m->lists || m->classes == 0 || m->classes < dns_classmap_classes(m->map) ||
            keep_dead(&c, m) != GTM_OK) {
            dns_classmap_unref(m->map);
            m->map = NULL;
        }
    }
    if (!m->map) {
        if (!err->code || c.failed)
            gtm_error_set(err, GTM_ENOMEM, "no memory for a class map");
        goto fail;
    }
    classify_fini(&c);
    return m;
fail:
    classify_fini(&c);
    gtm__map_unref(m);
    return NULL;
}

static struct gtm__map *map_reuse(const struct gtm__map_builder *b, const struct gtm_buf *key,
                                  size_t parts)
{
    uint64_t geography = key->len ? b->out->geography : 0;
    for (size_t i = 0; b->previous && i < b->previous->maps_count; i++) {
        struct gtm__map *m = b->previous->maps[i];
        if (m->parts == parts && m->geography == geography && m->key_len == key->len &&
            (key->len == 0 || memcmp(m->key, key->data, key->len) == 0)) {
            atomic_fetch_add_explicit(&m->refs, 1, memory_order_relaxed);
            return m;
        }
    }
    return NULL;
}

static int map_add(struct gtm__map_builder *b, const struct gtm_buf *key,
                   const struct policy_parts *parts, enum placing placing, uint32_t *ret_map,
                   struct gtm_error *err)
{
    bool fresh = false;
    int rc = GTM_GROW(b->out->maps, b->out->maps_cap, b->out->maps_count + 1);
    if (rc == GTM_OK)
        rc = key->failed ? GTM_ENOMEM
                         : gtm__intern_add(&b->keys, key->data, key->len, ret_map, &fresh);
    if (rc != GTM_OK)
        return gtm_error_set(err, rc, "no memory for a class map");
    if (!fresh)
        return GTM_OK;
    struct gtm_error why = {0};
    struct gtm__map *m = map_reuse(b, key, parts->count);
    if (m)
        b->out->info.maps_reused++;
    else
        m = map_build(b, key, parts, placing, &why);
    if (!m)
        return gtm_error_set(err, why.code ? why.code : GTM_ENOMEM, "%s", why.text);
    b->out->maps[b->out->maps_count++] = m;
    b->out->info.map_bytes += dns_classmap_bytes(m->map);
    b->out->info.classes += m->classes;
    if (b->out->info.map_bytes > MAPS_BYTES_MAX)
        return gtm_error_set(err, GTM_ELIMIT,
                             "%zu class maps take more than 1 GiB; policies share one when their "
                             "pools are in the same regions and their routes are the same",
                             b->out->maps_count);
    return GTM_OK;
}

int gtm__map_trivial(struct gtm__map_builder *b, uint32_t *ret_map, struct gtm_error *err)
{
    struct policy_parts none = {.count = 0};
    struct gtm_buf key = {0};
    return map_add(b, &key, &none, UNPLACED, ret_map, err);
}

int gtm__map_readers(struct gtm__map_builder *b, uint32_t *ret_map, struct gtm_error *err)
{
    struct policy_parts none = {.count = 0};
    struct gtm_buf key = {0};
    key_places(&key, b->out->intent);
    key_networks(&key, b->out->intent);
    int rc = map_add(b, &key, &none, BY_NETWORKS, ret_map, err);
    gtm_buf_fini(&key);
    return rc;
}

int gtm__map_for(struct gtm__map_builder *b, unsigned policy, bool placed, uint32_t *ret_map,
                 struct gtm_error *err)
{
    struct policy_parts parts;
    struct gtm_buf key = {0};
    policy_parts(b->out->intent, policy, &parts);
    for (size_t i = 0; i < parts.count; i++)
        key_part(&key, b->out, parts.policy[i]);
    if (placed)
        key_places(&key, b->out->intent);
    int rc = map_add(b, &key, &parts, placed ? BY_LOCATION : UNPLACED, ret_map, err);
    gtm_buf_fini(&key);
    return rc;
}
