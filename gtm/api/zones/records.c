/* SPDX-License-Identifier: Apache-2.0
 *
 * See records.h.
 */
#include "gtm/api/zones/records.h"

#include "dns/wire/name.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"

#include <ldns/ldns.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPARE_RECORDS 1024

void gtm_api_type_word(uint16_t type, char out[24])
{
    const ldns_rr_descriptor *known = ldns_rr_descript(type);
    if (known && known->_name && ldns_get_rr_type_by_name(known->_name) == (ldns_rr_type)type)
        snprintf(out, 24, "%s", known->_name);
    else
        snprintf(out, 24, "TYPE%u", type);
}

char *gtm_api_rdata_text(uint16_t type, const uint8_t *rdata, uint16_t rdlen)
{
    size_t len = 11u + rdlen, pos = 0;
    uint8_t *wire = gtm_malloc(len);
    if (!wire)
        return NULL;
    wire[0] = 0; /* the root as owner */
    dns_put16(wire + 1, type);
    dns_put16(wire + 3, DNS_CLASS_IN);
    dns_put32(wire + 5, 0);
    dns_put16(wire + 9, rdlen);
    if (rdlen)
        memcpy(wire + 11, rdata, rdlen);
    ldns_rr *rr = NULL;
    char *line = NULL, *text = NULL;
    if (ldns_wire2rr(&rr, wire, len, &pos, LDNS_SECTION_ANSWER) == LDNS_STATUS_OK)
        line = ldns_rr2str(rr);
    char *p = line;
    for (int tabs = 0; p && tabs < 4; tabs++) { /* owner, TTL, class, type */
        p = strchr(p, '\t');
        p = p ? p + 1 : NULL;
    }
    if (p)
        text = gtm_strndup(p, strcspn(p, "\n"));
    else if (line)
        text = gtm_strdup("");
    ldns_rr_free(rr);
    free(line); /* lint: libc free - ldns allocated it */
    gtm_free(wire);
    return text;
}

bool gtm_api_record_has(const char *text, const uint8_t *owner, uint16_t type, const uint8_t *rdata,
                        uint16_t rdlen)
{
    char name[DNS_NAME_TEXT_MAX];
    if (strcasestr(dns_name_text(owner, name), text))
        return true;
    /* Most records of a large zone are addresses, and making their text takes most of the time. */
    if (!rdata || ((type == DNS_TYPE_A || type == DNS_TYPE_AAAA) &&
                   text[strspn(text, "0123456789abcdefABCDEF.:")]))
        return false;
    char *data = gtm_api_rdata_text(type, rdata, rdlen);
    bool has = data && strcasestr(data, text);
    gtm_free(data);
    return has;
}

/* --- a sorted page --- */

struct record {
    uint8_t *owner; /* a copy, with the rdata behind it */
    uint64_t at;    /* in the walk: it orders the records of one set */
    int64_t slot;
    uint32_t ttl;
    uint16_t type, rdlen;
};

struct sorting {
    const struct gtm_api_record_query *query;
    struct record *records;
    size_t count, cap;
    uint64_t wanted, total;
    bool cut; /* records[wanted - 1] is the last that can still be on the page */
};

/* SOA comes first, as in a zone file. */
static int rank_of(uint16_t type)
{
    return type == DNS_TYPE_SOA ? -2 : type == DNS_TYPE_NS ? -1 : type;
}

static int by_name(const void *left, const void *right)
{
    const struct record *a = left, *b = right;
    int order = dns_name_compare(a->owner, b->owner);
    if (order == 0)
        order = rank_of(a->type) - rank_of(b->type);
    return order != 0 ? order : (a->at > b->at) - (a->at < b->at);
}

static void sort_and_cut(struct sorting *s)
{
    if (s->count > 0)
        qsort(s->records, s->count, sizeof(*s->records), by_name);
    while (s->count > s->wanted) {
        gtm_free(s->records[--s->count].owner);
        s->cut = true;
    }
}

static int collect(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                   const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    struct sorting *s = ctx;
    const struct gtm_api_record_query *q = s->query;
    if ((q->type && type != q->type) || (q->name && !dns_name_equal(owner, q->name)) ||
        (q->search && !gtm_api_record_has(q->search, owner, type, rdata, rdlen)))
        return GTM_OK;
    struct record one = {.at = s->total++, .slot = slot, .ttl = ttl, .type = type, .rdlen = rdlen};
    if (s->cut && dns_name_compare(owner, s->records[s->wanted - 1].owner) > 0)
        return GTM_OK;
    size_t len = dns_name_len(owner);
    one.owner = gtm_malloc(len + rdlen);
    if (!one.owner || gtm_grow((void **)&s->records, &s->cap, s->count + 1, sizeof(one))) {
        gtm_free(one.owner);
        return GTM_ENOMEM;
    }
    memcpy(one.owner, owner, len);
    if (rdata)
        memcpy(one.owner + len, rdata, rdlen);
    s->records[s->count++] = one;
    if (s->count > SPARE_RECORDS && (s->count - SPARE_RECORDS) / 2 >= s->wanted)
        sort_and_cut(s);
    return GTM_OK;
}

int gtm_api_records_sorted(const struct dns_zone *zone, const struct gtm_api_record_query *query,
                           dns_zone_walk_fn visit, void *ctx, uint64_t *ret_total)
{
    struct sorting s = {.query = query, .wanted = query->after + query->limit};
    int rc = dns_zone_walk(zone, collect, &s);
    sort_and_cut(&s);
    for (size_t i = 0; i < s.count; i++) {
        const struct record *r = &s.records[i];
        const uint8_t *rdata = r->slot < 0 ? r->owner + dns_name_len(r->owner) : NULL;
        if (rc == GTM_OK && i >= query->after)
            (void)visit(ctx, r->owner, r->type, r->ttl, rdata, r->rdlen, r->slot);
        gtm_free(r->owner);
    }
    gtm_free(s.records);
    *ret_total = s.total;
    return rc;
}
