/* SPDX-License-Identifier: Apache-2.0
 *
 * Records back to zone text: copies from primaries, and zones as they are in force. See zone_text.h
 * and dns_zone_text.
 */
#include "dns/zone/zone_text.h"

#include "dns/wire/rr.h"
#include "dns/zone/zone_cursor.h"
#include "dns/zone/zonefile.h"
#include "gtm/base/hex.h"
#include "gtm/base/mem.h"

#include <ldns/ldns.h>
#include <stdlib.h>
#include <string.h>

/* Types whose text of ldns our reader takes back as it was; all others are written in the generic
 * form (RFC 3597 5), which every type has. */
static bool plain_type(uint16_t type)
{
    switch (type) {
    case DNS_TYPE_A:
    case DNS_TYPE_NS:
    case DNS_TYPE_CNAME:
    case DNS_TYPE_SOA:
    case DNS_TYPE_PTR:
    case DNS_TYPE_MX:
    case DNS_TYPE_TXT:
    case DNS_TYPE_AAAA:
    case DNS_TYPE_SRV:
    case DNS_TYPE_DNAME:
        return true;
    default:
        return false;
    }
}

bool dns__text_plain(struct gtm_buf *buf, uint16_t type, const uint8_t *rdata, uint16_t rdlen)
{
    uint8_t wire[11 + 4096];
    size_t pos = 0;
    if (rdlen > 4096)
        return false;
    if (type == DNS_TYPE_A && rdlen == 4) { /* most records; ldns takes several times as long */
        gtm_buf_addf(buf, "A\t%u.%u.%u.%u", rdata[0], rdata[1], rdata[2], rdata[3]);
        return true;
    }
    wire[0] = 0; /* the root as owner */
    dns_put16(wire + 1, type);
    dns_put16(wire + 3, DNS_CLASS_IN);
    dns_put32(wire + 5, 0);
    dns_put16(wire + 9, rdlen);
    if (rdlen)
        memcpy(wire + 11, rdata, rdlen);
    ldns_rr *rr = NULL;
    char *line = NULL;
    if (ldns_wire2rr(&rr, wire, 11u + rdlen, &pos, LDNS_SECTION_ANSWER) == LDNS_STATUS_OK)
        line = ldns_rr2str(rr);
    const char *p = line;
    for (int tabs = 0; p && tabs < 3; tabs++) { /* owner, TTL, class */
        p = strchr(p, '\t');
        p = p ? p + 1 : NULL;
    }
    if (p && plain_type(type) && type != DNS_TYPE_TXT && strchr(p, '"')) /* not escaped in names */
        p = NULL;
    if (p)
        gtm_buf_add(buf, p, strcspn(p, "\n"));
    ldns_rr_free(rr);
    free(line); /* lint: libc free - ldns allocated it */
    return p != NULL;
}

void dns__text_record(struct gtm_buf *buf, const uint8_t *owner, uint16_t type, uint32_t ttl,
                      const uint8_t *rdata, uint16_t rdlen)
{
    char name[DNS_NAME_TEXT_MAX];
    gtm_buf_addf(buf, "%s %u IN ", dns_name_text(owner, name), ttl);
    if (!plain_type(type) || !dns__text_plain(buf, type, rdata, rdlen)) {
        gtm_buf_addf(buf, "TYPE%u \\# %u ", type, rdlen);
        gtm_hex_add(buf, rdata, rdlen);
    }
    gtm_buf_addc(buf, '\n');
}

int dns__text_take(struct gtm_buf *buf, char **ret_text, size_t *ret_len, struct gtm_error *err)
{
    if (buf->len >= DNS_ZONEFILE_MAX_BYTES || buf->failed) {
        int rc = buf->failed ? GTM_ENOMEM : GTM_ELIMIT;
        gtm_buf_fini(buf);
        return gtm_error_set(err, rc, "the zone: %s", gtm_err_text(rc));
    }
    *ret_len = buf->len;
    *ret_text = gtm_buf_take(buf);
    return *ret_text ? GTM_OK : gtm_error_nomem(err);
}

int dns_zone_text(const struct dns_zone *zone, char **ret_text, size_t *ret_len,
                  struct gtm_error *err)
{
    struct dns_zone_cursor cursor = {0};
    struct dns_zone_info info;
    struct dns_zone_rr rr;
    uint8_t soa[DNS_SOA_RDATA_MAX];
    uint32_t ttl_s = 0;
    struct gtm_buf buf = {0};
    uint8_t *rdata = gtm_malloc(DNS_ZONE_CURSOR_RDATA);
    if (!rdata)
        return gtm_error_nomem(err);
    dns_zone_info(zone, &info);
    uint16_t soa_len = (uint16_t)dns_zone_soa(zone, soa, &ttl_s);
    dns__text_record(&buf, info.apex, DNS_TYPE_SOA, ttl_s, soa, soa_len);
    while (buf.len < DNS_ZONEFILE_MAX_BYTES && !buf.failed &&
           dns_zone_cursor_next(zone, &cursor, rdata, &rr))
        if (rr.dynamic < 0 && rr.type != DNS_TYPE_SOA)
            dns__text_record(&buf, rr.owner, rr.type, rr.ttl_s, rr.rdata, (uint16_t)rr.rdlen);
    gtm_free(rdata);
    return dns__text_take(&buf, ret_text, ret_len, err);
}
