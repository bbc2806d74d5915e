/* SPDX-License-Identifier: Apache-2.0
 *
 * See alias.h. Failures: the target is in no zone served here, is missing, delegated, below a
 * DNAME, a dynamic CNAME, without addresses, or leads back to itself.
 */
#include "dns/zone/alias.h"

#include "dns/wire/kind.h"
#include "dns/wire/rr.h"

#include <stdio.h>
#include <string.h>

/* Says why the walk ends; false. */
#define FAIL(w, ...) (snprintf((w)->why, sizeof((w)->why), __VA_ARGS__), false)

/* The deepest zone of ours that holds the name, or -1. */
static int zone_of(const struct dns_alias_world *world, const uint8_t *name)
{
    char text[DNS_NAME_TEXT_MAX];
    for (const uint8_t *at = name; *at != 0; at += *at + 1u) {
        int zone = gtm_intent_zone(world->intent, dns_name_plain(at, text));
        if (zone >= 0)
            return zone;
    }
    return -1;
}

/* The name that an alias of zone z points to. */
static bool target_of(struct dns_alias_walk *w, int z, const struct gtm_dynamic_name *name)
{
    struct dns_zone_info info;
    struct gtm_error err = {0};
    uint8_t target[DNS_NAME_MAX];
    size_t len = 0;
    dns_zone_info(w->world->zones[z].zone, &info);
    if (dns_name_parse(name->alias, strlen(name->alias), info.apex, target, &len, &err) != GTM_OK)
        return FAIL(w, "%s", err.text);
    dns_name_lower(target, w->name);
    return true;
}

static bool no_loop(struct dns_alias_walk *w)
{
    char text[DNS_NAME_TEXT_MAX];
    for (unsigned i = 0; i < w->hops; i++)
        if (dns_name_equal(w->seen[i], w->name))
            return FAIL(w, "%s leads back to itself", dns_name_plain(w->name, text));
    if (w->hops == DNS_ALIAS_HOPS_MAX)
        return FAIL(w, "more than %d names lead from one to the next", DNS_ALIAS_HOPS_MAX);
    memcpy(w->seen[w->hops++], w->name, sizeof(w->name));
    return true;
}

/* A name without a final dot belongs to the alias' zone: said when that was most likely not meant.
 */
static const char *hint(const struct dns_alias_walk *w, char out[DNS_ALIAS_WHY_BYTES])
{
    static const uint8_t root[1] = {0};
    const char *alias = w->alias->name->alias;
    struct gtm_error err = {0};
    struct dns_zone_found found;
    uint8_t name[DNS_NAME_MAX];
    size_t len = strlen(alias), n = 0;
    out[0] = '\0';
    if (w->hops > 1 || len == 0 || alias[len - 1] == '.' ||
        dns_name_parse(alias, len, root, name, &n, &err) != GTM_OK)
        return out;
    int zone = zone_of(w->world, name);
    if (zone < 0)
        return out;
    dns_zone_look(w->world->zones[zone].zone, name, w->alias->type, &found);
    if (found.what != DNS_ZONE_MISSING)
        snprintf(out, DNS_ALIAS_WHY_BYTES,
                 "; with a final dot, '%s.', it would be the one in zone %s", alias,
                 w->world->intent->zones[zone].name);
    return out;
}

static bool missing(struct dns_alias_walk *w)
{
    char text[DNS_NAME_TEXT_MAX], more[DNS_ALIAS_WHY_BYTES];
    const struct gtm_zone_conf *conf = &w->world->intent->zones[w->zone];
    w->later = conf->primaries_count > 0;
    return FAIL(w, "there is no %s in zone %s%s", dns_name_plain(w->name, text), conf->name,
                hint(w, more));
}

/* The name has none of the type. Fine as long as it has the other one. */
static bool has_other_family(struct dns_alias_walk *w)
{
    uint16_t other = w->alias->type == DNS_TYPE_A ? DNS_TYPE_AAAA : DNS_TYPE_A;
    struct dns_zone_found found;
    char text[DNS_NAME_TEXT_MAX];
    dns_zone_look(w->world->zones[w->zone].zone, w->name, other, &found);
    if (found.what == DNS_ZONE_RECORDS || found.what == DNS_ZONE_DYNAMIC)
        return true;
    w->later = w->world->intent->zones[w->zone].primaries_count > 0;
    return FAIL(w, "%s has neither A nor AAAA", dns_name_plain(w->name, text));
}

static void least_ttl(struct dns_alias_walk *w, uint32_t ttl_s)
{
    w->ttl_s = ttl_s < w->ttl_s ? ttl_s : w->ttl_s;
}

/* One name. True: *ret_done when the walk has come to its end, in w->found. */
static bool step(struct dns_alias_walk *w, bool *ret_done)
{
    const struct dns_alias_world *world = w->world;
    char text[DNS_NAME_TEXT_MAX];
    *ret_done = false;
    if (!no_loop(w))
        return false;
    w->zone = zone_of(world, w->name);
    if (w->zone < 0)
        return FAIL(w, "%s is in no zone served here", dns_name_plain(w->name, text));
    const struct dns_alias_zone *zone = &world->zones[w->zone];
    dns_zone_look(zone->zone, w->name, w->alias->type, &w->found);
    switch (w->found.what) {
    case DNS_ZONE_CNAME:
        least_ttl(w, w->found.ttl_s);
        dns_name_lower(w->found.target, w->name);
        return true;
    case DNS_ZONE_DYNAMIC:
        if (zone->aliases[w->found.slot].name) {
            const struct gtm_dynamic_name *next = zone->aliases[w->found.slot].name;
            if (next->has_ttl)
                least_ttl(w, next->ttl_s);
            return target_of(w, w->zone, next);
        }
        *ret_done = true;
        return true;
    case DNS_ZONE_RECORDS:
        least_ttl(w, w->found.ttl_s);
        *ret_done = true;
        return true;
    case DNS_ZONE_NODATA:
        *ret_done = true;
        return has_other_family(w);
    case DNS_ZONE_DYNAMIC_CNAME:
        return FAIL(w, "%s is a dynamic CNAME, which an alias cannot follow",
                    dns_name_plain(w->name, text));
    case DNS_ZONE_DNAME:
        return FAIL(w, "%s lies below a DNAME, which an alias cannot follow",
                    dns_name_plain(w->name, text));
    case DNS_ZONE_DELEGATED:
        return FAIL(w, "%s is delegated to other name servers", dns_name_plain(w->name, text));
    default:
        return missing(w);
    }
}

bool dns_alias_follow(struct dns_alias_walk *w, const struct dns_alias_world *world,
                      const struct dns_alias *alias, size_t zone)
{
    bool done = false;

    w->world = world;
    w->alias = alias;
    w->hops = 0;
    w->later = false;
    w->why[0] = '\0';
    w->ttl_s = UINT32_MAX;
    if (!target_of(w, (int)zone, alias->name))
        return false;
    while (!done)
        if (!step(w, &done))
            return false;
    size_t count = w->found.what == DNS_ZONE_RECORDS ? dns_zone_addresses(&w->found, NULL, 0) : 0;
    return count <= DNS_STEER_RECORDS_MAX ||
           FAIL(w, "%zu addresses, an alias can have %d", count, DNS_STEER_RECORDS_MAX);
}

bool dns_alias_never_answers(struct dns_alias_walk *w, const struct dns_alias_world *world,
                             const struct gtm_dynamic_name *name, size_t zone,
                             dns_alias_has_fn *has, const void *ctx)
{
    static const uint16_t both[] = {DNS_TYPE_A, DNS_TYPE_AAAA};
    const uint16_t *types = name->types_count > 0 ? name->types : both;
    size_t count = name->types_count > 0 ? name->types_count : 2;
    char text[DNS_NAME_TEXT_MAX];
    for (size_t i = 0; i < count; i++) {
        const struct dns_alias alias = {name, types[i]};
        bool leads = dns_alias_follow(w, world, &alias, zone);
        w->alias = NULL;
        if (!leads || w->found.what == DNS_ZONE_RECORDS ||
            (w->found.what == DNS_ZONE_DYNAMIC &&
             has(ctx, (size_t)w->zone, w->found.slot, types[i])))
            return false;
    }
    w->later =
        w->found.what == DNS_ZONE_NODATA && world->intent->zones[w->zone].primaries_count > 0;
    snprintf(w->why, sizeof(w->why), "it can never answer: %s has no %saddress; add one%s",
             dns_name_plain(w->name, text),
             count > 1                ? ""
             : types[0] == DNS_TYPE_A ? "IPv4 "
                                      : "IPv6 ",
             count > 1 ? "" : ", or remove the alias' 'types'");
    return true;
}
