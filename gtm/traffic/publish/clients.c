/* SPDX-License-Identifier: Apache-2.0
 *
 * See clients.h. A class map only leads from addresses to classes, so it is walked, leaf by leaf.
 */
#include "gtm/traffic/publish/clients.h"

#include "gtm/traffic/publish/publish_int.h"

#define LEAVES_MAX 500000                       /* of one family */
#define FIRST_V6   UINT64_C(0x2001020000000000) /* behind the ranges that hold IPv4 addresses */

/* Of nested policies the first that names a region decides. */
static bool prefers(const struct gtm__map *map, size_t class_id, unsigned region)
{
    const struct policy_regions *lists = gtm__map_class(map, class_id);
    for (size_t part = 0; part < map->parts; part++)
        if (lists[part].count > 0 && !(lists[part].region[0] & POLICY_TARGET_BIT))
            return lists[part].region[0] == region;
    return false;
}

/* at: the first 64 bits of an address. */
static bool walk(const struct gtm__map *map, uint8_t family, uint64_t at, unsigned region,
                 struct gtm_network *ret)
{
    *ret = (struct gtm_network){.family = family, .prefix_len = family == 4 ? 32 : 128};
    for (unsigned leaves = 0; leaves < LEAVES_MAX; leaves++) {
        for (unsigned i = 0; i < 8; i++)
            ret->addr[i] = (uint8_t)(at >> (56 - 8 * i));
        uint32_t leaf = dns_classmap_find(map->map, family, ret->addr);
        if (prefers(map, DNS_LEAF_CLASS(leaf), region))
            return true;
        at |= DNS_LEAF_SCOPE(leaf) < 64 ? UINT64_MAX >> DNS_LEAF_SCOPE(leaf) : 0;
        if (at == UINT64_MAX)
            return false;
        at++;
    }
    return false;
}

enum gtm_client_found gtm_publisher_client(const struct gtm_publisher *pub, size_t table,
                                           unsigned region, struct gtm_network *ret)
{
    const struct gtm_compiled *compiled = pub->state->compiled;
    const struct gtm__map *map = compiled->maps[compiled->tables[table].map];
    size_t class_id = 0;
    if (map->parts == 0)
        return GTM_CLIENT_ANY;
    while (class_id < map->classes && !prefers(map, class_id, region))
        class_id++;
    bool found = class_id < map->classes &&
                 (walk(map, 4, 0, region, ret) || walk(map, 6, FIRST_V6, region, ret));
    return found ? GTM_CLIENT_FOUND : GTM_CLIENT_NONE;
}
