/* SPDX-License-Identifier: Apache-2.0
 *
 * Whose servers are whose, and what they and the parent say. See migration_int.h.
 */
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "gtm/zones/migration/migration_int.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define TRY_MS 1000 /* a person waits */

bool migration__names_have(const struct migration__names *names, const uint8_t *wire)
{
    for (size_t i = 0; i < names->count; i++)
        if (dns_name_equal(names->of[i].wire, wire))
            return true;
    return false;
}

static int add_name(struct migration__names *names, const uint8_t *wire, struct gtm_error *err)
{
    if (migration__names_have(names, wire))
        return 0;
    if (names->count == MOVES__SERVERS_MAX)
        return gtm_error_set(err, GTM_EINVAL, "a provider can have %d name servers here",
                             MOVES__SERVERS_MAX);
    dns_name_lower(wire, names->of[names->count++].wire);
    return 0;
}

static int parse_one(const char *text, size_t len, struct migration__names *names,
                     struct gtm_error *err)
{
    const char *at = memchr(text, '@', len);
    size_t name_len = at ? (size_t)(at - text) : len, wire_len = 0;
    struct migration__name one = {0};
    struct gtm_listen address;
    char name[sizeof(one.address)];
    snprintf(name, sizeof(name), "%.*s", (int)name_len, text);
    snprintf(one.address, sizeof(one.address), "%.*s", at ? (int)(len - name_len - 1) : 0,
             at ? at + 1 : "");
    if (name_len == 0 || gtm_resolver_parse(name, &address, NULL) == 0 ||
        dns_name_parse(text, name_len, NULL, one.wire, &wire_len, NULL) != 0 ||
        (at && gtm_resolver_parse(one.address, &address, NULL) != 0))
        return gtm_error_set(err, GTM_EINVAL,
                             "'%.*s' is no name server: write NAME as in an NS record, or "
                             "NAME@ADDRESS",
                             len < 100 ? (int)len : 100, text);
    if (migration__names_have(names, one.wire))
        return 0;
    int rc = add_name(names, one.wire, err);
    if (rc == 0)
        memcpy(names->of[names->count - 1].address, one.address, sizeof(one.address));
    return rc;
}

int migration__names_parse(const char *text, struct migration__names *ret, struct gtm_error *err)
{
    *ret = (struct migration__names){0};
    for (;;) {
        size_t len = strcspn(text, ",");
        int rc = parse_one(text, len, ret, err);
        if (rc != 0 || text[len] == 0)
            return rc;
        text += len + 1;
    }
}

static const uint8_t *apex_of(const struct migration__look *look)
{
    struct dns_zone_info info;
    dns_zone_info(look->zone, &info);
    return info.apex;
}

static int take_ns(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                   const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    struct migration__look *look = ctx;
    (void)rdlen;
    if (ttl > look->longest_ttl_s)
        look->longest_ttl_s = ttl;
    if (type != DNS_TYPE_NS || slot >= 0 || !dns_name_equal(owner, apex_of(look)))
        return 0;
    return add_name(&look->zone_ns, rdata, &look->err);
}

/* Coming, what only the parent names is the other's; leaving, what was not named is ours. */
static int take_sides(struct migration__look *look)
{
    struct migration__names *ours = &look->ours.names, *theirs = &look->theirs.names;
    const struct dns_parent_set *ns = &look->parent->ns;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < look->zone_ns.count; i++)
        if (!migration__names_have(theirs, look->zone_ns.of[i].wire))
            rc = add_name(ours, look->zone_ns.of[i].wire, &look->err);
    for (size_t i = 0; rc == 0 && i < ns->count; i++)
        if (!migration__names_have(ours, ns->records[i].rdata) &&
            !migration__names_have(theirs, ns->records[i].rdata))
            rc = add_name(look->away ? ours : theirs, ns->records[i].rdata, &look->err);
    if (rc == 0 && theirs->count == 0)
        rc = gtm_error_set(&look->err, GTM_ESTATE,
                           "the parent names no server that the zone here does not: name the other "
                           "provider's with gtmctl zone move %.200s from|to SERVER...",
                           look->name);
    return rc;
}

/* Resolvers do not find a server inside the zone before the parent names it; the zone here does. */
static const char *where(const struct migration__look *look, const struct migration__name *name,
                         char out[INET6_ADDRSTRLEN])
{
    static const uint16_t types[] = {DNS_TYPE_A, DNS_TYPE_AAAA};
    if (name->address[0])
        return name->address;
    for (size_t i = 0; i < 2 && dns_name_under(name->wire, apex_of(look)); i++) {
        struct dns_zone_found found;
        uint8_t address[16];
        dns_zone_look(look->zone, name->wire, types[i], &found);
        if (found.what == DNS_ZONE_RECORDS && dns_zone_addresses(&found, address, sizeof(address)))
            return inet_ntop(i ? AF_INET6 : AF_INET, address, out, INET6_ADDRSTRLEN);
    }
    return NULL;
}

/* One that is silent holds the move back; the rest would only cost time. */
static void ask_side(struct migration__look *look, const struct dns_parent_ask *ask,
                     struct migration__side *side)
{
    bool silent = false;
    for (size_t i = 0; i < side->names.count; i++) {
        struct migration__said *said = &side->said[i];
        char text[INET6_ADDRSTRLEN];
        const char *address = where(look, &side->names.of[i], text);
        dns_name_text(side->names.of[i].wire, said->name);
        const char *server = address ? address : said->name;
        uint32_t ttl_s = 0;
        if (silent)
            gtm_error_set(&said->silent, GTM_ESTATE, "not asked, since another is silent");
        else
            silent = dns_parent_ask_keys(ask, server, &said->keys, &said->silent) != 0 ||
                     dns_parent_ask_ttl(ask, server, &ttl_s, &said->silent) != 0;
        if (ttl_s > look->longest_ttl_s)
            look->longest_ttl_s = ttl_s;
    }
}

void migration__look_work(struct migration__look *look)
{
    const struct dns_parent_ask ask = {
        .zone = apex_of(look), .resolver = &look->resolver, .stop = &look->stop, .try_ms = TRY_MS};
    if (dns_zone_walk(look->zone, take_ns, look) != 0) {
        if (!look->err.code)
            gtm_error_nomem(&look->err);
        return;
    }
    look->parent = dns_parent_look(&ask, &look->err);
    if (!look->parent || take_sides(look) != 0)
        return;
    ask_side(look, &ask, &look->theirs);
    ask_side(look, &ask, &look->ours);
}

void migration__look_free(struct migration__look *look)
{
    if (!look)
        return;
    for (size_t i = 0; i < MOVES__SERVERS_MAX; i++) {
        dns_parent_set_fini(&look->ours.said[i].keys);
        dns_parent_set_fini(&look->theirs.said[i].keys);
    }
    dns_parent_finding_free(look->parent);
    dns_keyset_unref(look->keys);
    dns_zone_unref(look->zone);
    gtm_free(look);
}
