/* SPDX-License-Identifier: Apache-2.0
 *
 * Where the types of RFC 4034 6.2 have their names. See rdata.h.
 */
#include "dns/wire/rdata.h"

#include "dns/wire/name.h"
#include "dns/wire/rr.h"

enum { TYPE_NAPTR = 35, TYPE_A6 = 38 };

/* By type: so many octets, then names. */
static const struct {
    uint8_t before, names;
} caseless[] = {[DNS_TYPE_NS] = {0, 1},
                [3] = {0, 1}, /* MD */
                [4] = {0, 1}, /* MF */
                [DNS_TYPE_CNAME] = {0, 1},
                [DNS_TYPE_SOA] = {0, 2},
                [7] = {0, 1}, /* MB */
                [8] = {0, 1}, /* MG */
                [9] = {0, 1}, /* MR */
                [DNS_TYPE_PTR] = {0, 1},
                [14] = {0, 2}, /* MINFO */
                [DNS_TYPE_MX] = {2, 1},
                [17] = {0, 2},  /* RP */
                [18] = {2, 1},  /* AFSDB */
                [21] = {2, 1},  /* RT */
                [24] = {18, 1}, /* SIG */
                [26] = {2, 2},  /* PX */
                [30] = {0, 1},  /* NXT */
                [DNS_TYPE_SRV] = {6, 1},
                [TYPE_NAPTR] = {4, 1}, /* and three strings */
                [36] = {2, 1},         /* KX */
                [TYPE_A6] = {1, 1},    /* and a part of an address */
                [DNS_TYPE_DNAME] = {0, 1},
                [DNS_TYPE_RRSIG] = {18, 1}};

unsigned dns_rdata_names(uint16_t type, const uint8_t *rdata, size_t len, unsigned *ret_at)
{
    if (type >= sizeof(caseless) / sizeof(caseless[0]) || caseless[type].names == 0)
        return 0;
    unsigned at = caseless[type].before;
    for (unsigned i = 0; type == TYPE_NAPTR && i < 3 && at < len; i++)
        at += rdata[at] + 1u;
    if (type == TYPE_A6 && len > 0 && rdata[0] <= 128)
        at += (128u - rdata[0] + 7u) / 8u;
    *ret_at = at;
    for (unsigned i = 0; i < caseless[type].names; i++) {
        size_t n = at < len ? dns_name_check(rdata + at, len - at) : 0;
        if (n == 0)
            return 0;
        at += (unsigned)n;
    }
    return caseless[type].names;
}

void dns_rdata_lower(uint16_t type, uint8_t *rdata, size_t len)
{
    unsigned at = 0;

    for (unsigned names = dns_rdata_names(type, rdata, len, &at); names > 0; names--)
        at += (unsigned)dns_name_lower(rdata + at, rdata + at);
}
