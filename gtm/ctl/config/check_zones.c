/* SPDX-License-Identifier: Apache-2.0
 *
 * See check_zones.h.
 */
#include "gtm/ctl/config/check_zones.h"

#include "dns/proof/chain.h"
#include "dns/wire/rr.h"
#include "dns/zone/alias.h"
#include "dns/zone/zone.h"
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "policies/ever.h"
#include "policies/resolve.h"

#include <string.h>

/* A zone's dynamic names: each with a policy or group has a slot, an alias one for each type. */
struct names {
    struct dns_zone_dynamic *dynamics;
    struct dns_alias *aliases;              /* by slot */
    const struct gtm_dynamic_name **owners; /* by slot */
    size_t count;
};

static void add_name(struct names *n, const char *file, const struct gtm_dynamic_name *name,
                     const uint16_t *types, size_t types_count)
{
    size_t slot = n->count++;
    n->owners[slot] = name;
    n->dynamics[slot] = (struct dns_zone_dynamic){.name = name->name,
                                                  .types = types,
                                                  .types_count = types_count,
                                                  .slot = (uint32_t)slot,
                                                  .file = file,
                                                  .line = name->pos.line,
                                                  .col = name->pos.col};
}

static void add_alias(struct names *n, const char *file, const struct gtm_dynamic_name *name)
{
    static const uint16_t both[] = {GTM_TYPE_A, GTM_TYPE_AAAA};
    const uint16_t *types = name->types_count > 0 ? name->types : both;
    size_t count = name->types_count > 0 ? name->types_count : 2;

    for (size_t i = 0; i < count && i < 2; i++) {
        n->aliases[n->count] = (struct dns_alias){.name = name, .type = types[i]};
        add_name(n, file, name, &types[i], 1);
    }
}

static bool collect_names(const struct gtm_intent *intent, const struct gtm_zone_conf *conf,
                          struct names *ret)
{
    size_t most = 2 * conf->names_count + 1;

    *ret = (struct names){.dynamics = gtm_calloc(most, sizeof(*ret->dynamics)),
                          .aliases = gtm_calloc(most, sizeof(*ret->aliases)),
                          .owners = gtm_calloc(most, sizeof(struct gtm_dynamic_name *))};
    if (ret->dynamics == NULL || ret->aliases == NULL || ret->owners == NULL)
        return false;
    for (size_t i = 0; i < conf->names_count; i++) {
        const struct gtm_dynamic_name *name = &conf->names[i];
        if (name->alias != NULL)
            add_alias(ret, intent->path, name);
        else
            add_name(ret, intent->path, name, name->types, name->types_count);
    }
    return true;
}

static void check_chain(const struct gtm_dnssec *dnssec, struct dns_zone *zone,
                        struct gtm_diags *diags)
{
    struct dns_chain_spec spec = {.zone = zone,
                                  .denial = dnssec->denial == GTM_DNSSEC_NSEC3 ? DNS_DENIAL_NSEC3
                                                                               : DNS_DENIAL_NSEC,
                                  .keep = dnssec->mode == GTM_DNSSEC_KEEP,
                                  .now_s = gtm_wall_ms(gtm_clock_system()) / 1000};

    (void)dns_chain_check(&spec, diags); /* an error in diags is the verdict */
}

static struct dns_zone *load_zone(const struct gtm_zone_conf *conf, const struct names *names,
                                  bool allow_signed, struct gtm_diags *diags)
{
    struct dns_zone_spec spec = {.origin = conf->name,
                                 .path = conf->file,
                                 .dynamics = names->dynamics,
                                 .dynamics_count = names->count,
                                 .slot_count = (uint32_t)names->count + 1,
                                 .dynamics_win = conf->file == NULL,
                                 .signing = dns_zone_signing_of(&conf->dnssec)};
    struct dns_zone_info info;

    if (conf->file == NULL) /* transferred from a primary: its records are not here */
        return dns_zone_load_text(&spec, DNS_ZONE_NOTHING, strlen(DNS_ZONE_NOTHING), diags);
    struct dns_zone *zone = dns_zone_load(&spec, diags);
    if (zone == NULL)
        return NULL;
    if (conf->dnssec.sign)
        check_chain(&conf->dnssec, zone, diags);
    dns_zone_info(zone, &info);
    if (info.is_signed)
        gtm_diags_add(
            diags, allow_signed ? GTM_SEV_WARNING : GTM_SEV_ERROR, conf->file, info.signed_at, 0,
            "zone %s: " DNS_ZONE_SIGNED_WHY "%s", conf->name,
            allow_signed
                ? ""
                : "; name the unsigned zone file, or keep its signatures with dnssec: {sign: true, "
                  "mode: keep} (--allow-signed accepts a signed file that is already active)");
    return zone;
}

struct all_names {
    const struct gtm_intent *intent;
    const struct names *by_zone;
};

static bool slot_has(const void *ctx, size_t zone, uint32_t slot, uint16_t type)
{
    const struct all_names *all = ctx;
    const struct gtm_dynamic_name *name = all->by_zone[zone].owners[slot];
    return policy_may_give(all->intent, name->has_group,
                           name->has_group ? name->group : name->policy, type);
}

static void follow_aliases(struct dns_alias_walk *walk, const struct dns_alias_world *world,
                           size_t zone, const struct names *names, struct gtm_diags *diags)
{
    const struct all_names all = {world->intent, names};
    const struct gtm_dynamic_name *told = NULL;

    for (size_t slot = 0; slot < names[zone].count; slot++) {
        const struct dns_alias *alias = &world->zones[zone].aliases[slot];
        if (alias->name == NULL || told == alias->name ||
            (dns_alias_follow(walk, world, alias, zone) &&
             !dns_alias_never_answers(walk, world, alias->name, zone, slot_has, &all)))
            continue;
        told = alias->name; /* not for the other family again */
        gtm_diags_add(diags, walk->later ? GTM_SEV_WARNING : GTM_SEV_ERROR, world->intent->path,
                      told->pos.line, told->pos.col, "alias '%s' to '%s': %s", told->name,
                      told->alias, walk->why);
    }
}

/* From where an address can be reached. */
enum reach { REACH_HOST, REACH_PRIVATE, REACH_PUBLIC };

static enum reach reach_of(uint8_t family, const void *addr)
{
    struct gtm_network all[] = {{.family = 4}, {.family = 6}};
    struct gtm_network ip = {.family = family, .prefix_len = family == 4 ? 32 : 128};
    memcpy(ip.addr, addr, ip.prefix_len / 8);
    bool loopback = family == 4 ? ip.addr[0] == 127 : memcmp(addr, &in6addr_loopback, 16) == 0;
    if (loopback ||
        !policy_address_allowed(&(struct gtm_endpoint){.allowed = all, .allowed_count = 2}, &ip))
        return REACH_HOST;
    return policy_address_allowed(&(struct gtm_endpoint){0}, &ip) ? REACH_PUBLIC : REACH_PRIVATE;
}

struct audience {
    const struct gtm_intent *intent;
    enum reach reach; /* the widest of the endpoints that a zone's names lead to */
};

static void widen(void *ctx, const struct gtm_target *leaf)
{
    struct audience *users = ctx;
    const struct gtm_pool *pool = &users->intent->pools[leaf->index];
    for (size_t i = 0; i < pool->endpoints_count; i++) {
        const struct gtm_endpoint *e = &pool->endpoints[i];
        enum reach reach = REACH_PUBLIC;
        if (e->allowed_count > 0)
            reach = reach_of(e->allowed->family, e->allowed->addr);
        else if (!e->resolved && (e->has_v4 || e->has_v6))
            reach = e->has_v4 ? reach_of(4, &e->v4) : reach_of(6, &e->v6);
        users->reach = reach > users->reach ? reach : users->reach;
    }
}

/* That of its least reachable address, as far as the zone has them. */
static enum reach server_reach(const struct dns_zone *zone, const uint8_t *apex,
                               const uint8_t *name)
{
    enum reach least =
        dns_name_under(name, (const uint8_t *)"\011localhost") ? REACH_HOST : REACH_PUBLIC;
    for (uint8_t family = 4; family <= 6 && dns_name_under(name, apex); family += 2) {
        struct dns_zone_found found;
        uint8_t addr[DNS_ZONE_RDATA_BYTES];
        dns_zone_look(zone, name, family == 4 ? DNS_TYPE_A : DNS_TYPE_AAAA, &found);
        for (size_t i = 0; found.what == DNS_ZONE_RECORDS && dns_zone_rdata(zone, &found, i, addr);
             i++) {
            enum reach reach = reach_of(family, addr);
            least = reach < least ? reach : least;
        }
    }
    return least;
}

/* Resolvers prefer a zone's own NS records and their addresses to the parent's (RFC 2181 5.4.1). A
 * private name server is only noted, because an internal zone may well name public servers. */
static void check_name_servers(const struct gtm_intent *intent, const struct gtm_zone_conf *conf,
                               const struct dns_zone *zone, struct gtm_diags *diags)
{
    struct audience users = {intent, REACH_HOST};
    struct dns_zone_info info;
    struct dns_zone_found found;
    uint8_t name[DNS_ZONE_RDATA_BYTES];
    char text[DNS_NAME_TEXT_MAX];
    dns_zone_info(zone, &info);
    dns_zone_look_exact(zone, info.apex, DNS_TYPE_NS, &found);
    for (size_t i = 0; found.what == DNS_ZONE_RECORDS && dns_zone_rdata(zone, &found, i, name);
         i++) {
        enum reach reach = server_reach(zone, info.apex, name);
        for (size_t k = 0; reach < REACH_PUBLIC && users.reach <= reach && k < conf->names_count;
             k++)
            if (!conf->names[k].alias && !conf->names[k].has_group)
                policy_leaves(intent, conf->names[k].policy, widen, &users);
        if (reach < users.reach)
            gtm_diags_add(
                diags, reach == REACH_HOST ? GTM_SEV_WARNING : GTM_SEV_NOTE, conf->file, 0, 0,
                "name server %s has %s: give it the address at which resolvers reach gtmd",
                dns_name_text(name, text),
                reach == REACH_HOST ? "a loopback or unroutable address, so other hosts may fail "
                                      "to resolve the zone"
                                    : "a private address, but the zone's endpoints are public");
    }
}

bool ctl_check_zones(const struct gtm_intent *intent, bool allow_signed, struct gtm_diags *diags)
{
    size_t count = intent->zones_count, errors_before = diags->errors;
    struct dns_alias_walk *walk = gtm_calloc(1, sizeof(*walk));
    struct dns_alias_zone *zones = gtm_calloc(count + 1, sizeof(*zones));
    struct dns_zone **loaded = gtm_calloc(count + 1, sizeof(struct dns_zone *));
    struct names *names = gtm_calloc(count + 1, sizeof(*names));
    bool allocated = walk != NULL && zones != NULL && loaded != NULL && names != NULL,
         whole = allocated;

    for (size_t z = 0; z < count && allocated; z++) {
        allocated = collect_names(intent, &intent->zones[z], &names[z]);
        loaded[z] = allocated ? load_zone(&intent->zones[z], &names[z], allow_signed, diags) : NULL;
        zones[z] = (struct dns_alias_zone){loaded[z], names[z].aliases};
        whole = whole && loaded[z] != NULL;
        if (loaded[z] != NULL && intent->zones[z].file != NULL)
            check_name_servers(intent, &intent->zones[z], loaded[z], diags);
    }
    if (!allocated)
        gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, 0, 0, "out of memory");
    const struct dns_alias_world world = {intent, zones};
    for (size_t z = 0; z < count && whole; z++)
        follow_aliases(walk, &world, z, names, diags);
    for (size_t z = 0; z < count && names != NULL && loaded != NULL; z++) {
        dns_zone_unref(loaded[z]);
        gtm_free(names[z].dynamics);
        gtm_free(names[z].aliases);
        gtm_free(names[z].owners);
    }
    gtm_free(names);
    gtm_free(loaded);
    gtm_free(zones);
    gtm_free(walk);
    return allocated && diags->errors == errors_before;
}
