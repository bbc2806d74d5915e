/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone with record sets that are not in its text. The zone comes first: a set that it has no room
 * for is left out. Any thread.
 */
#ifndef DNS_ZONE_OVERLAY_H
#define DNS_ZONE_OVERLAY_H

#include "dns/wire/rdata.h"
#include "dns/zone/zone.h"
#include "gtm/base/buf.h"

struct dns_overlay_set {
    const uint8_t *name; /* wire, lower case, in the zone */
    uint16_t type, count;
    uint32_t ttl_s;
    const struct dns_rdata *rdatas; /* each has passed dns_rdata_check */
};

/* Why a zone has no room for a set. */
enum dns_overlay_clash {
    DNS_OVERLAY_FITS = 0,
    DNS_OVERLAY_RESERVED,      /* SOA, DNAME, DNSSEC; NS at the top or at a wildcard */
    DNS_OVERLAY_STEERED,       /* a dynamic name has the type */
    DNS_OVERLAY_STEERED_CNAME, /* one of the two is a CNAME, and the zone's is dynamic */
    DNS_OVERLAY_THERE,         /* the zone has the set */
    DNS_OVERLAY_CNAME,         /* one of the two is a CNAME */
    DNS_OVERLAY_DELEGATED,     /* at or below a delegation; below a DNAME */
    DNS_OVERLAY_WOULD_CUT      /* NS, where the zone has something at or below the name */
};
/* Names are wire, lower case, in the zone; here and below. */
enum dns_overlay_clash dns_overlay_clash(const struct dns_zone *zone, const uint8_t *name,
                                         uint16_t type);
/* Has this very name, no wildcard, a set of the type (DNS_TYPE_ANY: any), static or dynamic? */
bool dns_overlay_has(const struct dns_zone *zone, const uint8_t *name, uint16_t type);
/* Is its static set exactly these records, which differ from each other? */
bool dns_overlay_is(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
                    const struct dns_rdata *rdatas, size_t count);
/* Does a dynamic wildcard answer for the name? */
bool dns_overlay_covered(const struct dns_zone *zone, const uint8_t *name);

/* All borrowed. */
struct dns_overlay {
    const struct dns_zone *zone;
    enum dns_zone_signing signing; /* as the zone was loaded, and not DNS_ZONE_SIGNATURES_KEPT */
    /* They fit beside each other, and are sorted by name (dns_name_compare) and type. */
    const struct dns_overlay_set *const *sets;
    size_t count;
    uint32_t serial_add;
};
/* The zone with those of the sets that fit, and its serial raised. One reference; NULL: err says
 * why. Takes long: worker threads only. */
struct dns_zone *dns_overlay_lay(const struct dns_overlay *overlay, size_t *ret_left_out,
                                 struct gtm_error *err);
/* The same zone at little more than the cost of the names that have changed. `laid` and *left_out
 * are what either function made of `before`, which has the same zone; a set that has not changed
 * has the same address in both. NULL: use dns_overlay_lay, because the change is large or affects
 * other names, or the room for patches is used up. */
struct dns_zone *dns_overlay_patch(const struct dns_overlay *now, const struct dns_overlay *before,
                                   struct dns_zone *laid, size_t *left_out);

/* --- one record's data (rdata_text.c) --- */

/* As a zone file has it, on one line; appends the wire form. GTM_EPARSE, GTM_ENOMEM. */
int dns_rdata_parse(uint16_t type, const char *text, const uint8_t *origin, struct gtm_buf *out,
                    struct gtm_error *err) GTM_MUST_CHECK;
/* Would a zone file take these octets? The same errors. */
int dns_rdata_check(uint16_t type, const struct dns_rdata *rdata,
                    struct gtm_error *err) GTM_MUST_CHECK;
/* Appends what dns_rdata_parse takes back. */
void dns_rdata_text(uint16_t type, const struct dns_rdata *rdata, struct gtm_buf *out);
/* The same record, whatever the case of its names? */
bool dns_rdata_same(uint16_t type, const struct dns_rdata *a, const struct dns_rdata *b);
bool dns_type_parse(const char *text, uint16_t *ret_type);

#endif
