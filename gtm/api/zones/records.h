/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of a zone as text, and how they are searched and sorted. These functions read only
 * the zone that they are given, so any thread may call them.
 */
#ifndef GTM_API_ZONES_RECORDS_H
#define GTM_API_ZONES_RECORDS_H

#include "dns/zone/zone.h"

#define GTM_API_SEARCH_MAX 255 /* octets of a text to search for */

/* "AAAA", or "TYPE65280" for a type without a name. */
void gtm_api_type_word(uint16_t type, char out[24]);
/* The data as in a zone file, new. NULL: memory ran out, or ldns cannot read it. */
char *gtm_api_rdata_text(uint16_t type, const uint8_t *rdata, uint16_t rdlen);
/* Does the record's name or its data contain the text, in any case? rdata may be NULL. */
bool gtm_api_record_has(const char *text, const uint8_t *owner, uint16_t type, const uint8_t *rdata,
                        uint16_t rdlen);

struct gtm_api_record_query {
    const uint8_t *name; /* NULL: any */
    const char *search;  /* NULL: any */
    uint16_t type;       /* 0: any */
    uint64_t after, limit;
};
/* Visits one page of the records that match, in the canonical order of their names (RFC 4034, 6.1),
 * and counts all that match. It holds at most twice the records up to the end of that page, and
 * 1,024 more. Returns GTM_OK or GTM_ENOMEM. */
int gtm_api_records_sorted(const struct dns_zone *zone, const struct gtm_api_record_query *query,
                           dns_zone_walk_fn visit, void *ctx, uint64_t *ret_total);

#endif
