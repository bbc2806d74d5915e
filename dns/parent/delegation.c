/* SPDX-License-Identifier: Apache-2.0
 *
 * NS records and glue at the parent against those of the zone (RFC 1034 4.2.2). Pure. See parent.h.
 */
#include "dns/parent/parent_int.h"
#include "gtm/base/mem.h"

#include <arpa/inet.h>
#include <string.h>

static const uint8_t *apex_of(const struct dns_zone *zone)
{
    struct dns_zone_info info;

    dns_zone_info(zone, &info);
    return info.apex;
}

void dns__look(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
               struct dns_zone_found *ret)
{
    *ret = (struct dns_zone_found){.what = DNS_ZONE_MISSING};
    if (dns_name_under(name, apex_of(zone)))
        dns_zone_look(zone, name, type, ret);
}

bool dns__set_names(const struct dns_parent_set *set, const uint8_t *name)
{
    for (size_t i = 0; i < set->count; i++)
        if (dns_name_equal(set->records[i].rdata, name))
            return true;
    return false;
}

/* --- a parent in memory --- */

static bool copy_set(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
                     struct dns_parent_set *set)
{
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    struct dns_zone_found found;

    dns_zone_look_exact(zone, name, type, &found);
    set->ttl_s = found.ttl_s;
    for (size_t i = 0, len; (len = dns_zone_rdata(zone, &found, i, rdata)) > 0; i++)
        if ((type == DNS_TYPE_DS && len <= 4) || dns__add_record(set, rdata, len, 1, NULL) != 0)
            return false;
    return true;
}

static void copy_glue(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
                      struct dns_parent_finding *finding)
{
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    struct dns_zone_found found;

    dns_zone_look_exact(zone, name, type, &found);
    for (size_t i = 0, len;
         i < DNS_PARENT_RECORDS_MAX && (len = dns_zone_rdata(zone, &found, i, rdata)) > 0; i++)
        if (len == 4 || len == 16)
            dns__add_glue(finding, name, rdata, len);
}

struct dns_parent_finding *dns_parent_in_zone(const struct dns_zone *parent, const uint8_t *child)
{
    struct dns_parent_finding *finding = gtm_calloc(1, sizeof *finding);
    char text[DNS_NAME_TEXT_MAX];

    if (!finding)
        return NULL;
    finding->parent = gtm_strdup(dns_name_text(apex_of(parent), text));
    finding->servers[finding->servers_count++].name = gtm_strdup("this node");
    finding->answered = 1;
    finding->all_answered = finding->agree = finding->referred = true;
    if (!finding->parent || !finding->servers[0].name ||
        !copy_set(parent, child, DNS_TYPE_NS, &finding->ns) ||
        !copy_set(parent, child, DNS_TYPE_DS, &finding->ds) || finding->ns.count == 0) {
        dns_parent_finding_free(finding);
        return NULL;
    }
    for (size_t i = 0; i < finding->ns.count; i++)
        if (dns_name_under(finding->ns.records[i].rdata, child)) {
            copy_glue(parent, finding->ns.records[i].rdata, DNS_TYPE_A, finding);
            copy_glue(parent, finding->ns.records[i].rdata, DNS_TYPE_AAAA, finding);
        }
    return finding;
}

/* --- comparing --- */

static bool has_server(const struct dns_zone *zone, const uint8_t *name)
{
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    struct dns_zone_found found;

    dns_zone_look(zone, apex_of(zone), DNS_TYPE_NS, &found);
    for (size_t i = 0; dns_zone_rdata(zone, &found, i, rdata); i++)
        if (dns_name_equal(rdata, name))
            return true;
    return false;
}

/* The addresses of a dynamic name, or of one in a zone further down, are not known here. */
static bool lacks_address(const struct dns_zone *zone, const uint8_t *name, const uint8_t *address,
                          size_t bytes)
{
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    struct dns_zone_found found;

    dns__look(zone, name, bytes == 4 ? DNS_TYPE_A : DNS_TYPE_AAAA, &found);
    for (size_t i = 0; dns_zone_rdata(zone, &found, i, rdata); i++)
        if (memcmp(rdata, address, bytes) == 0)
            return false;
    return found.what != DNS_ZONE_DYNAMIC && found.what != DNS_ZONE_DELEGATED;
}

static enum dns_delegation compare_glue(const struct dns_parent_finding *f,
                                        const struct dns_zone *zone, struct gtm_buf *why)
{
    char text[DNS_NAME_TEXT_MAX], address[INET6_ADDRSTRLEN];
    size_t without = 0;

    for (size_t i = 0; i < f->glue.count; i++) {
        const uint8_t *name = f->glue.records[i].rdata;
        size_t at = dns_name_len(name), bytes = f->glue.records[i].len - at;

        if (!lacks_address(zone, name, name + at, bytes))
            continue;
        gtm_buf_addf(why,
                     "resolvers may ask the wrong address: the parent %s has the glue %s for %s, "
                     "and the zone does not have that address",
                     f->parent,
                     inet_ntop(bytes == 4 ? AF_INET : AF_INET6, name + at, address, sizeof address),
                     dns_name_text(name, text));
        return DNS_DELEGATION_WRONG;
    }
    for (size_t i = 0; f->referred && f->glue.count < DNS_PARENT_RECORDS_MAX && i < f->ns.count;
         i++) {
        const uint8_t *name = f->ns.records[i].rdata;

        if (dns_name_under(name, apex_of(zone)) && !dns__set_names(&f->glue, name) &&
            without++ == 0)
            gtm_buf_addf(why, "resolvers may not find %s: the parent %s has no glue for it",
                         dns_name_text(name, text), f->parent);
    }
    return without == 0            ? DNS_DELEGATION_FITS
           : without < f->ns.count ? DNS_DELEGATION_PARTIAL
                                   : DNS_DELEGATION_WRONG;
}

enum dns_delegation dns_parent_delegation(const struct dns_parent_finding *finding,
                                          const struct dns_zone *zone, struct gtm_buf *why)
{
    uint8_t name[DNS_ZONE_RDATA_BYTES];
    char text[DNS_NAME_TEXT_MAX];
    struct dns_zone_found found;
    size_t foreign = 0;

    if (finding->ns.count == 0) {
        gtm_buf_addf(why, "resolvers do not find the zone: the parent %s does not delegate it",
                     finding->parent);
        return DNS_DELEGATION_NONE;
    }
    for (size_t i = 0; i < finding->ns.count; i++)
        if (!has_server(zone, finding->ns.records[i].rdata))
            gtm_buf_addf(
                why, "%s%s",
                foreign++ ? ", " : "resolvers ask servers that are not in the zone's NS records: ",
                dns_name_text(finding->ns.records[i].rdata, text));
    if (foreign) {
        gtm_buf_addf(why, " (named by the parent %s)", finding->parent);
        return foreign < finding->ns.count ? DNS_DELEGATION_WRONG : DNS_DELEGATION_ELSEWHERE;
    }
    enum dns_delegation glue = compare_glue(finding, zone, why);

    dns_zone_look(zone, apex_of(zone), DNS_TYPE_NS, &found);
    for (size_t i = 0; glue == DNS_DELEGATION_FITS && dns_zone_rdata(zone, &found, i, name); i++)
        if (!dns__set_names(&finding->ns, name)) {
            gtm_buf_addf(why,
                         "resolvers may not find %s when the other name servers fail: the parent "
                         "%s does not name it",
                         dns_name_text(name, text), finding->parent);
            return DNS_DELEGATION_PARTIAL;
        }
    return glue;
}

/* --- what a parent needs --- */

static void print_glue(const struct dns_zone *zone, const uint8_t *name, bool v6,
                       struct gtm_buf *out)
{
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    char text[DNS_NAME_TEXT_MAX], address[INET6_ADDRSTRLEN];
    struct dns_zone_found found;

    dns__look(zone, name, v6 ? DNS_TYPE_AAAA : DNS_TYPE_A, &found);
    for (size_t i = 0;
         i < DNS_PARENT_RECORDS_MAX && dns_zone_rdata(zone, &found, i, rdata) == (v6 ? 16u : 4u);
         i++)
        gtm_buf_addf(out, "%s IN %s %s\n", dns_name_text(name, text), v6 ? "AAAA" : "A",
                     inet_ntop(v6 ? AF_INET6 : AF_INET, rdata, address, sizeof address));
}

void dns_parent_records(const struct dns_zone *zone, struct gtm_buf *out)
{
    uint8_t name[DNS_ZONE_RDATA_BYTES];
    char apex[DNS_NAME_TEXT_MAX], text[DNS_NAME_TEXT_MAX];
    struct dns_zone_found found;

    dns_name_text(apex_of(zone), apex);
    dns_zone_look(zone, apex_of(zone), DNS_TYPE_NS, &found);
    for (size_t i = 0; i < DNS_PARENT_SERVERS_MAX && dns_zone_rdata(zone, &found, i, name); i++)
        gtm_buf_addf(out, "%s IN NS %s\n", apex, dns_name_text(name, text));
    for (size_t i = 0; i < DNS_PARENT_SERVERS_MAX && dns_zone_rdata(zone, &found, i, name); i++) {
        print_glue(zone, name, false, out);
        print_glue(zone, name, true, out);
    }
}
