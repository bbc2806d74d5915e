/* SPDX-License-Identifier: Apache-2.0
 *
 * Which questions are asked. See sample.h.
 */
#include "gtm/traffic/publish/sample.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define LEAVES_OF_MAP 1000000 /* walked in one family */
#define LEAVES_IN_ALL 8000000
#define FIRST_V4      UINT64_C(0x0100000000000000)
#define FIRST_V6      UINT64_C(0x2001020000000000) /* behind the ranges that hold IPv4 addresses */

static const struct gtm_network anybody = {.family = 4, .prefix_len = 32, .addr = {192, 0, 2, 1}};

/* Of one class map. */
struct clients {
    struct gtm_network *of_class; /* family 0: none was found */
    uint32_t *picked;             /* classes: one for each region that is somebody's first */
    size_t picked_count;
};

struct sampling {
    const struct gtm_compiled *compiled;
    gtm_question_fn *fn;
    void *ctx;
    struct clients *maps; /* made when they are first needed */
    size_t leaves, left;  /* walked; questions that may still come */
};

static void emit(struct sampling *s, const uint8_t *name, uint16_t type,
                 const struct gtm_network *client, double asked)
{
    char text[DNS_NAME_TEXT_MAX], address[INET6_ADDRSTRLEN] = "", question[GTM_QUESTION_BYTES];
    inet_ntop(client->family == 4 ? AF_INET : AF_INET6, client->addr, address, sizeof(address));
    snprintf(question, sizeof(question), "%s %u %s", dns_name_text(name, text), type, address);
    s->fn(s->ctx, question, asked);
    s->left -= s->left > 0;
}

/* --- clients --- */

/* A class map only leads from addresses to classes, so it is walked. at: the first 64 bits of an
 * address. Returns how many classes are still missing. */
static size_t walk(struct sampling *s, const struct gtm__map *map, uint8_t family, uint64_t at,
                   struct gtm_network *of_class, size_t missing)
{
    struct gtm_network net = {.family = family, .prefix_len = family == 4 ? 32 : 128};
    for (size_t n = 0; missing && n < LEAVES_OF_MAP && s->leaves < LEAVES_IN_ALL; n++, at++) {
        for (unsigned i = 0; i < 8; i++)
            net.addr[i] = (uint8_t)(at >> (56 - 8 * i));
        uint32_t leaf = dns_classmap_find(map->map, family, net.addr);
        s->leaves++;
        if (DNS_LEAF_CLASS(leaf) < map->classes && !of_class[DNS_LEAF_CLASS(leaf)].family) {
            of_class[DNS_LEAF_CLASS(leaf)] = net;
            missing--;
        }
        at |= DNS_LEAF_SCOPE(leaf) < 64 ? UINT64_MAX >> DNS_LEAF_SCOPE(leaf) : 0;
        if (at == UINT64_MAX)
            break;
    }
    return missing;
}

static uint64_t firsts_of(const struct gtm__map *map, size_t class_id)
{
    const struct policy_regions *lists = gtm__map_class(map, class_id);
    uint64_t hash = 1;
    for (size_t part = 0; lists && part < map->parts; part++)
        hash = gtm__hash_word(hash, lists[part].count ? lists[part].region[0] + 1u : 0);
    return hash;
}

static void pick(const struct gtm__map *map, struct clients *c)
{
    struct gtm__intern seen = {0};
    for (uint32_t class_id = 0; class_id < map->classes; class_id++) {
        uint64_t firsts = firsts_of(map, class_id);
        uint32_t number = 0;
        bool fresh = false;
        if (c->of_class[class_id].family &&
            gtm__intern_add(&seen, &firsts, sizeof(firsts), &number, &fresh) == GTM_OK && fresh)
            c->picked[c->picked_count++] = class_id;
    }
    gtm__intern_fini(&seen);
}

static const struct clients *clients_of(struct sampling *s, uint32_t index)
{
    const struct gtm__map *map = s->compiled->maps[index];
    struct clients *c = &s->maps[index];
    if (c->of_class || map->classes < 2)
        return c;
    c->of_class = gtm_calloc(map->classes, sizeof(*c->of_class));
    c->picked = c->of_class ? gtm_calloc(map->classes, sizeof(*c->picked)) : NULL;
    if (!c->picked)
        return c;
    size_t missing = walk(s, map, 4, FIRST_V4, c->of_class, map->classes);
    (void)walk(s, map, 6, FIRST_V6, c->of_class, missing);
    pick(map, c);
    return c;
}

static const struct gtm_network *client_at(const struct clients *c, size_t i)
{
    return c->picked_count ? &c->of_class[c->picked[i % c->picked_count]] : &anybody;
}

static void sampling_fini(struct sampling *s)
{
    for (size_t m = 0; s->maps && m < s->compiled->maps_count; m++) {
        gtm_free(s->maps[m].of_class);
        gtm_free(s->maps[m].picked);
    }
    gtm_free(s->maps);
}

/* --- names --- */

/* kinds: bit n is enum dns_kind n. */
static void emit_name(struct sampling *s, size_t zone, size_t n, uint32_t kinds,
                      const struct gtm_network *client, double asked)
{
    const char *text = s->compiled->intent->zones[zone].names[n].name;
    struct dns_zone_info info;
    uint8_t name[DNS_NAME_MAX];
    size_t len = 0;
    dns_zone_info(s->compiled->zones[zone].zone, &info);
    if (dns_name_parse(text, strlen(text), info.apex, name, &len, NULL) != GTM_OK)
        return;
    for (int kind = 0; kind < DNS_KINDS; kind++)
        if (kinds & 1u << kind)
            emit(s, name, dns_kind_type((enum dns_kind)kind), client, asked);
}

/* Of more than there is room for, some from everywhere. */
static size_t stride(size_t count, size_t room)
{
    return 1 + count / (room ? room : 1);
}

static void sample_dynamic(struct sampling *s)
{
    const struct gtm_bunches *all = gtm_compiled_bunches(s->compiled);
    size_t step = stride(all->count, GTM_SAMPLE_DYNAMIC / 8);
    for (size_t b = 0; b < all->count && s->left; b += step) {
        const struct gtm_bunch *bunch = &all->bunches[b];
        if (bunch->table >= s->compiled->tables_count)
            continue;
        const struct clients *c = clients_of(s, s->compiled->tables[bunch->table].map);
        for (size_t i = 0; i == 0 || (i < c->picked_count && s->left); i++)
            emit_name(s, bunch->zone, bunch->first, bunch->kinds, client_at(c, i), 0);
    }
    step = stride(all->names, s->left / 2);
    for (size_t z = 0, at = 0; z < s->compiled->zones_count; z++)
        for (size_t n = 0; n < s->compiled->intent->zones[z].names_count && s->left; n++) {
            const struct gtm_bunch *bunch = &all->bunches[all->bunch_of[all->zone_base[z] + n]];
            if (at++ % step == 0 && bunch->table < s->compiled->tables_count)
                emit_name(s, z, n, bunch->kinds,
                          client_at(clients_of(s, s->compiled->tables[bunch->table].map), n), 0);
        }
}

static int on_record(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                     const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    struct sampling *s = ctx;
    (void)ttl;
    (void)rdata;
    (void)rdlen;
    if (slot < 0)
        emit(s, owner, type, &anybody, 0);
    return s->left == 0;
}

void gtm_zone_sample(const struct dns_zone *zone, size_t most, gtm_question_fn *fn, void *ctx)
{
    struct sampling s = {.fn = fn, .ctx = ctx, .left = most + 2};
    struct dns_zone_info info;
    dns_zone_info(zone, &info);
    emit(&s, info.apex, DNS_TYPE_SOA, &anybody, 0);
    emit(&s, info.apex, DNS_TYPE_NS, &anybody, 0);
    if (s.left)
        (void)dns_zone_walk(zone, on_record, &s);
}

void gtm_compiled_sample(const struct gtm_compiled *compiled, gtm_question_fn *fn, void *ctx)
{
    struct sampling s = {compiled, fn, ctx, .left = GTM_SAMPLE_DYNAMIC};
    for (size_t z = 0; z < compiled->zones_count; z++)
        gtm_zone_sample(compiled->zones[z].zone, GTM_SAMPLE_STATIC / compiled->zones_count, fn,
                        ctx);
    s.maps = gtm_calloc(compiled->maps_count + 1, sizeof(*s.maps));
    if (s.maps)
        sample_dynamic(&s);
    sampling_fini(&s);
}

/* --- real ones --- */

static const struct gtm_bunch *bunch_for(const struct gtm_bunches *all, uint32_t table,
                                         enum dns_kind kind)
{
    for (size_t b = 0; b < all->count; b++) {
        const struct gtm_bunch *bunch = &all->bunches[b];
        if ((kind == DNS_KIND_AAAA ? bunch->table_aaaa : bunch->table) == table &&
            bunch->kinds & 1u << kind)
            return bunch;
    }
    return NULL;
}

void gtm_compiled_sample_asked(const struct gtm_compiled *compiled, const struct dns_asker *askers,
                               size_t count, gtm_question_fn *fn, void *ctx)
{
    struct sampling s = {compiled, fn, ctx, .left = count};
    s.maps = gtm_calloc(compiled->maps_count + 1, sizeof(*s.maps));
    for (const struct dns_asker *a = askers; s.maps && a < askers + count; a++) {
        uint32_t table = 0, map = 0;
        const struct gtm_bunch *bunch =
            gtm__asked(compiled, a, &table, &map) && a->kind < DNS_KINDS
                ? bunch_for(gtm_compiled_bunches(compiled), table, a->kind)
                : NULL;
        if (!bunch)
            continue;
        const struct clients *c = clients_of(&s, map);
        const struct gtm_network *client = c->of_class ? &c->of_class[a->class_id] : &anybody;
        if (client->family)
            emit_name(&s, bunch->zone, bunch->first, 1u << a->kind, client, a->questions);
    }
    sampling_fini(&s);
}

/* --- zones that need not be loaded again --- */

static uint64_t print_of(const struct gtm_zone_conf *conf, uint64_t text_hash)
{
    uint64_t hash = gtm__hash_bytes(text_hash, conf->name, strlen(conf->name) + 1);
    for (size_t n = 0; n < conf->names_count; n++) {
        hash = gtm__hash_bytes(hash, conf->names[n].name, strlen(conf->names[n].name) + 1);
        hash = gtm__hash_word(hash, gtm__kinds_of(&conf->names[n]));
    }
    return gtm__hash_word(hash, conf->file != NULL) | 1;
}

uint64_t gtm_zone_print(const struct gtm_zone_conf *conf, const char *text, size_t len)
{
    return print_of(conf, gtm__hash_bytes(1, text, len)); /* as text_hash[0] */
}

uint64_t gtm_compiled_zone_print(const struct gtm_compiled *compiled, size_t zone)
{
    const struct gtm__zone *z = &compiled->zones[zone];
    return z->includes ? 0 : print_of(&compiled->intent->zones[zone], z->text_hash[0]);
}
