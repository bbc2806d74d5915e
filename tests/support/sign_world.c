/* SPDX-License-Identifier: Apache-2.0
 *
 * See sign_world.h.
 */
#include "tests/support/sign_world.h"

#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "tests/support/must.h"

#include <stdlib.h>

#define NAME_BYTES 24
#define SET_MAX    8

struct dns_key *sign_world_key(enum dns_algorithm algorithm, uint16_t flags)
{
    struct gtm_error err = {0};
    struct dns_key *key = dns_key_make(SIGN_WORLD_APEX, algorithm, flags, &err);
    must(key != NULL, err.text);
    return key;
}

struct dns_key *sign_world_public(const struct dns_key *key)
{
    const struct dns_key_info *info = dns_key_info(key);
    struct gtm_error err = {0};
    struct dns_key *public = dns_key_public(info->zone, info->rdata, info->rdata_len, &err);
    must(public != NULL, err.text);
    return public;
}

void sign_world_add(struct dns_variants *variants, uint32_t slot, unsigned first, unsigned count)
{
    uint8_t addresses[SET_MAX][16] = {{0}};
    struct dns_rdata v4[SET_MAX], v6[SET_MAX];
    must(count <= SET_MAX, "too many in a set");
    for (unsigned i = 0; i < count; i++) {
        dns_put32(addresses[i], 0x0a000000u + first + i);
        v4[i] = (struct dns_rdata){addresses[i], 4};
        v6[i] = (struct dns_rdata){addresses[i], 16};
    }
    must(!dns_variants_add(variants, slot, DNS_TYPE_A, 30, v4, count) &&
             !dns_variants_add(variants, slot, DNS_TYPE_AAAA, 30, v6, count),
         "variants");
}

static struct dns_zone *make_zone(const struct sign_world *world, struct gtm_diags *diags)
{
    static const uint16_t types[] = {DNS_TYPE_A, DNS_TYPE_AAAA};
    struct dns_zone_dynamic *dynamics = gtm_calloc(world->dynamics + 1, sizeof(*dynamics));
    char *names = gtm_calloc(world->dynamics + 1, NAME_BYTES);
    struct gtm_buf text = {0};
    must(dynamics && names, "memory");
    for (size_t i = 0; i < world->dynamics; i++) {
        snprintf(names + i * NAME_BYTES, NAME_BYTES, "d%zu", i);
        dynamics[i] = (struct dns_zone_dynamic){
            .name = names + i * NAME_BYTES,
            .types = types,
            .types_count = 2,
            .slot = world->names_a_slot ? (uint32_t)(i / world->names_a_slot) : 0};
    }
    gtm_buf_addf(&text,
                 "$TTL 300\n@ SOA ns.other.test. admin 1 3600 600 86400 60\n"
                 "@ NS ns.other.test.\n%s\n",
                 world->more ? world->more : "");
    for (size_t i = 0; i < world->statics; i++)
        gtm_buf_addf(&text, "s%zu A 192.0.2.%zu\n", i, i % 250);
    must(!text.failed, "memory");
    struct dns_zone *zone =
        dns_zone_load_text(&(struct dns_zone_spec){.origin = "example.com",
                                                   .path = "zone",
                                                   .dynamics = dynamics,
                                                   .dynamics_count = world->dynamics,
                                                   .slot_count = world->slots},
                           text.data, text.len, diags);
    gtm_buf_fini(&text);
    gtm_free(names);
    gtm_free(dynamics);
    return zone;
}

void sign_world_make(struct sign_world *world)
{
    struct sign_world old = *world;
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    world->slots = world->names_a_slot ? (uint32_t)(world->dynamics / world->names_a_slot + 1) : 1;
    world->want.ttl_s = 3600;
    world->want.step += world->want.step == 0;
    world->keys = dns_keyset_new(&world->want, &err);
    world->ahead = dns_variants_new(world->slots);
    must(world->keys && world->ahead, err.text);
    for (uint32_t slot = 0; slot < world->slots; slot++)
        for (unsigned i = 0; i < world->endpoints; i++)
            sign_world_add(world->ahead, slot, i, 1);
    world->zone = make_zone(world, &diags);
    const struct dns_chain_spec spec = {.zone = world->zone,
                                        .variants = world->ahead,
                                        .keys = world->keys,
                                        .denial = world->denial};
    world->chain = world->zone ? dns_chain_new(&spec, old.chain, &diags) : NULL;
    if (!world->chain)
        gtm_diags_print(&diags, stderr);
    must(world->chain != NULL, "no chain");
    gtm_diags_fini(&diags);
    sign_world_fini(&old);
}

void sign_world_fini(struct sign_world *world)
{
    dns_chain_unref(world->chain);
    dns_keyset_unref(world->keys);
    dns_variants_unref(world->ahead);
    dns_zone_unref(world->zone);
}

struct dns_sign_spec sign_world_spec(const struct sign_world *world, struct dns_signed *previous,
                                     int64_t now_s)
{
    return (struct dns_sign_spec){.chain = world->chain,
                                  .keys = world->keys,
                                  .ahead = world->ahead,
                                  .previous = previous,
                                  .now_s = now_s};
}
