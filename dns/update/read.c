/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads an UPDATE; see update.h. The class of a record says what is meant by it (RFC 2136 2.4,
 * 2.5). The first record that is wrong ends the reading.
 */
#include "dns/update/update.h"

#include "dns/wire/record.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"

#include <string.h>

#define RECORD_MIN 11 /* octets: the root, type, class, TTL and length */

/* RFC 6895 3.1: types that no zone holds. */
static bool is_meta(uint16_t type)
{
    return type == 0 || type == DNS_TYPE_OPT || (type >= 128 && type <= 255);
}

static bool has_rdata(enum dns_update_op op)
{
    return op == DNS_UPDATE_IF_RECORD || op == DNS_UPDATE_ADD || op == DNS_UPDATE_DELETE;
}

/* What is wrong with the record, or NULL. */
static const char *meaning(const struct dns_wire_record *r, bool prerequisite,
                           enum dns_update_op *ret)
{
    if (r->class == DNS_CLASS_IN)
        *ret = prerequisite ? DNS_UPDATE_IF_RECORD : DNS_UPDATE_ADD;
    else if (r->class == DNS_CLASS_ANY)
        *ret = prerequisite ? DNS_UPDATE_IF_SET : DNS_UPDATE_DELETE_SET;
    else if (r->class == DNS_CLASS_NONE)
        *ret = prerequisite ? DNS_UPDATE_IF_NO_SET : DNS_UPDATE_DELETE;
    else
        return "its class is none of IN, ANY and NONE";
    if (r->ttl != 0 && *ret != DNS_UPDATE_ADD)
        return "only a record that is added has a TTL";
    if (r->rdlen != 0 && !has_rdata(*ret))
        return "it is about a whole set, and has data";
    if (is_meta(r->type) && (r->type != DNS_TYPE_ANY || has_rdata(*ret)))
        return "no record of a zone has its type";
    return NULL;
}

static bool add_item(struct dns_update *u, const struct dns_wire_record *r, bool prerequisite,
                     struct dns_update_result *why)
{
    char name[DNS_NAME_TEXT_MAX], zone[DNS_NAME_TEXT_MAX];
    enum dns_update_op op = DNS_UPDATE_IF_SET;
    const char *wrong = meaning(r, prerequisite, &op);

    if (!dns_name_under(r->owner, u->zone))
        return dns_update_fail(why, DNS_RCODE_NOTZONE, "%s is not in the zone %s",
                               dns_name_text(r->owner, name), dns_name_text(u->zone, zone));
    if (wrong)
        return dns_update_fail(why, DNS_RCODE_FORMERR, "the %s of %s: %s",
                               prerequisite ? "prerequisite" : "update",
                               dns_name_text(r->owner, name), wrong);
    size_t name_len = dns_name_len(r->owner);
    uint8_t *octets = gtm_malloc(name_len + r->rdlen);
    if (!octets)
        return dns_update_fail(why, DNS_RCODE_SERVFAIL, "out of memory");
    memcpy(octets, r->owner, name_len);
    memcpy(octets + name_len, r->rdata, r->rdlen);
    u->items[u->count++] =
        (struct dns_update_item){.op = op,
                                 .type = r->type,
                                 .rdlen = r->rdlen,
                                 .ttl_s = r->ttl > INT32_MAX ? 0 : r->ttl, /* RFC 2181 8 */
                                 .name = octets,
                                 .rdata = has_rdata(op) ? octets + name_len : NULL};
    return true;
}

/* Returns the offset behind the section; 0: see why. */
static size_t read_zone(const uint8_t *msg, size_t len, struct dns_update *u,
                        struct dns_update_result *why)
{
    size_t n = len > 12 && len <= DNS_MESSAGE_MAX ? dns_name_check(msg + 12, len - 12) : 0;
    size_t at = 12 + n;

    if (n == 0 || len - at < 4 || dns_get16(msg + 4) != 1 || dns_get16(msg + at) != DNS_TYPE_SOA)
        return dns_update_fail(why, DNS_RCODE_FORMERR, "an update names one zone, as type SOA");
    dns_name_lower(msg + 12, u->zone);
    if (dns_get16(msg + at + 2) != DNS_CLASS_IN)
        return dns_update_fail(why, DNS_RCODE_NOTAUTH, "all zones here are of the class IN");
    return at + 4;
}

bool dns_update_read(const uint8_t *msg, size_t len, struct dns_update *ret,
                     struct dns_update_result *why)
{
    memset(ret, 0, sizeof(*ret));
    size_t at = read_zone(msg, len, ret, why);
    if (at == 0)
        return false;
    size_t prerequisites = dns_get16(msg + 6), count = prerequisites + dns_get16(msg + 8);
    if (count > (len - at) / RECORD_MIN)
        return dns_update_fail(why, DNS_RCODE_FORMERR, "the message is too short for %zu records",
                               count);
    struct dns_wire_record *r = gtm_malloc(sizeof(*r));
    ret->items = gtm_calloc(count, sizeof(*ret->items));
    bool good = r && ret->items;
    if (!good)
        dns_update_fail(why, DNS_RCODE_SERVFAIL, "out of memory");
    for (size_t i = 0; good && i < count; i++)
        good = dns_wire_read(msg, len, &at, r)
                   ? add_item(ret, r, i < prerequisites, why)
                   : dns_update_fail(why, DNS_RCODE_FORMERR, "record %zu cannot be read", i + 1);
    gtm_free(r);
    return good;
}

void dns_update_fini(struct dns_update *update)
{
    for (size_t i = 0; i < update->count; i++)
        gtm_free(update->items[i].name);
    gtm_free(update->items);
    memset(update, 0, sizeof(*update));
}
