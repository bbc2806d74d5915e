/* SPDX-License-Identifier: Apache-2.0
 *
 * What a reply says, and whether its sender can know. See parent_int.h.
 */
#include "dns/parent/parent_int.h"
#include "gtm/base/mem.h"

#include <string.h>

#define RDATA_MIN 5 /* of DS and DNSKEY */

const uint8_t *dns__name_in(const ldns_rdf *field)
{
    bool good = field && ldns_rdf_get_type(field) == LDNS_RDF_TYPE_DNAME &&
                dns_name_check(ldns_rdf_data(field), ldns_rdf_size(field));

    return good ? ldns_rdf_data(field) : NULL;
}

/* The owner of a record of that type, else NULL. */
static const uint8_t *owner_of(const ldns_rr *rr, uint16_t type)
{
    return ldns_rr_get_type(rr) == type && ldns_rr_get_class(rr) == LDNS_RR_CLASS_IN
               ? dns__name_in(ldns_rr_owner(rr))
               : NULL;
}

static bool has(const ldns_rr_list *section, const uint8_t *name, uint16_t type)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const uint8_t *owner = owner_of(ldns_rr_list_rr(section, i), type);

        if (owner && dns_name_equal(owner, name))
            return true;
    }
    return false;
}

static void raise_ttl(struct dns_parent_set *set, uint32_t ttl_s)
{
    if (ttl_s > set->ttl_s && ttl_s <= INT32_MAX) /* RFC 2181 8 */
        set->ttl_s = ttl_s;
}

/* Returns its octets; 0: damaged. */
static size_t rdata_of(const ldns_rr *rr, uint8_t out[DNS_KEY_RDATA_MAX])
{
    size_t len = 0;

    if (ldns_rr_get_type(rr) == LDNS_RR_TYPE_NS) {
        const uint8_t *name = dns__name_in(ldns_rr_rdf(rr, 0));

        return name ? dns_name_lower(name, out) : 0;
    }
    for (size_t i = 0; i < ldns_rr_rd_count(rr); i++) {
        const ldns_rdf *field = ldns_rr_rdf(rr, i);

        if (ldns_rdf_size(field) > DNS_KEY_RDATA_MAX - len)
            return 0;
        memcpy(out + len, ldns_rdf_data(field), ldns_rdf_size(field));
        len += ldns_rdf_size(field);
    }
    return len >= RDATA_MIN ? len : 0;
}

int dns__add_record(struct dns_parent_set *set, const uint8_t *rdata, size_t len, uint32_t servers,
                    struct gtm_error *err)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->records[i].len == len && memcmp(set->records[i].rdata, rdata, len) == 0) {
            set->records[i].servers |= servers;
            return 0;
        }
    if (set->count == DNS_PARENT_RECORDS_MAX)
        return gtm_error_set(err, GTM_ELIMIT, "it gives more than %d records of one kind",
                             DNS_PARENT_RECORDS_MAX);
    uint8_t *copy = gtm_memdup(rdata, len);

    if (!copy)
        return gtm_error_set(err, GTM_ENOMEM, "no memory for its answer");
    set->records[set->count++] = (struct dns_parent_record){copy, (uint16_t)len, servers};
    return 0;
}

int dns__set_add(struct dns_parent_set *set, const ldns_rr_list *section, const uint8_t *owner,
                 uint16_t type, uint32_t servers, struct gtm_error *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        const uint8_t *name = owner_of(rr, type);
        uint8_t rdata[DNS_KEY_RDATA_MAX];

        if (!name || !dns_name_equal(name, owner))
            continue;
        size_t len = rdata_of(rr, rdata);

        rc = len ? dns__add_record(set, rdata, len, servers, err)
                 : gtm_error_set(err, GTM_EPARSE, "a record in its answer is damaged");
        raise_ttl(set, ldns_rr_ttl(rr));
    }
    return rc;
}

static void take_back(struct dns_parent_set *set, uint32_t servers)
{
    size_t kept = 0;

    for (size_t i = 0; i < set->count; i++) {
        set->records[i].servers &= ~servers;
        if (set->records[i].servers)
            set->records[kept++] = set->records[i];
        else
            gtm_free(set->records[i].rdata);
    }
    set->count = kept;
}

void dns_parent_set_fini(struct dns_parent_set *set)
{
    take_back(set, UINT32_MAX);
    set->ttl_s = 0;
}

/* "There is none" counts only with the SOA of the zone that would have it: a server of the child
 * alone denies every DS, and with authority; so does one with a zone of its own above the parent.
 * parent NULL: the zone itself would have it. */
static bool denies(struct dns_parent_set *set, const ldns_pkt *reply, const uint8_t *zone,
                   const uint8_t *parent)
{
    const ldns_rr_list *section = ldns_pkt_authority(reply);

    for (size_t i = 0; ldns_pkt_aa(reply) && i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        const uint8_t *owner = owner_of(rr, DNS_TYPE_SOA);

        if (!owner || !dns_name_under(zone, owner) ||
            !dns_name_under(owner, parent ? parent : zone) ||
            (parent && dns_name_equal(zone, owner)) || ldns_rr_rd_count(rr) != 7)
            continue;
        uint32_t minimum_s = ldns_rdf2native_int32(ldns_rr_rdf(rr, 6));

        raise_ttl(set, minimum_s < ldns_rr_ttl(rr) ? minimum_s : ldns_rr_ttl(rr));
        return true;
    }
    return false;
}

static int take_ds(struct dns_parent_set *set, const ldns_pkt *reply, const uint8_t *zone,
                   const uint8_t *parent, uint32_t bit, struct gtm_error *err)
{
    if (ldns_pkt_aa(reply) && has(ldns_pkt_answer(reply), zone, DNS_TYPE_DS))
        return dns__set_add(set, ldns_pkt_answer(reply), zone, DNS_TYPE_DS, bit, err);
    if (denies(set, reply, zone, parent) ||
        (ldns_pkt_aa(reply) && has(ldns_pkt_answer(reply), zone, DNS_TYPE_CNAME)))
        return 0;
    return gtm_error_set(err, GTM_ESTATE, "it does not answer for the parent zone");
}

static int take_ns(struct dns_parent_set *set, const ldns_pkt *reply, const uint8_t *zone,
                   const uint8_t *parent, uint32_t bit, struct gtm_error *err)
{
    /* A server of both parent and child gives the child's. */
    if (ldns_pkt_aa(reply) && has(ldns_pkt_answer(reply), zone, DNS_TYPE_NS))
        return dns__set_add(set, ldns_pkt_answer(reply), zone, DNS_TYPE_NS, bit, err);
    if (has(ldns_pkt_authority(reply), zone, DNS_TYPE_NS))
        return dns__set_add(set, ldns_pkt_authority(reply), zone, DNS_TYPE_NS, bit, err);
    if (denies(set, reply, zone, parent) ||
        (ldns_pkt_aa(reply) && has(ldns_pkt_answer(reply), zone, DNS_TYPE_CNAME)))
        return 0;
    return gtm_error_set(err, GTM_ESTATE, "it neither delegates the zone nor denies it");
}

void dns__add_glue(struct dns_parent_finding *finding, const uint8_t *name, const uint8_t *address,
                   size_t bytes)
{
    uint8_t rdata[DNS_NAME_MAX + 16];
    size_t len = dns_name_lower(name, rdata);

    memcpy(rdata + len, address, bytes);
    (void)!dns__add_record(&finding->glue, rdata, len + bytes, 1, NULL);
}

static void take_glue(struct dns_parent_finding *finding, const ldns_pkt *reply,
                      const uint8_t *zone)
{
    const ldns_rr_list *section = ldns_pkt_additional(reply);

    if (ldns_pkt_aa(reply)) /* a server of both parent and child gives the child's addresses */
        return;
    finding->referred = true;
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        const ldns_rdf *field = ldns_rr_rdf(rr, 0);
        size_t bytes = field ? ldns_rdf_size(field) : 0;
        const uint8_t *name = owner_of(rr, bytes == 4 ? DNS_TYPE_A : DNS_TYPE_AAAA);

        if (name && (bytes == 4 || bytes == 16) && dns_name_under(name, zone) &&
            dns__set_names(&finding->ns, name))
            dns__add_glue(finding, name, ldns_rdf_data(field), bytes);
    }
}

int dns__take_replies(struct dns_parent_finding *finding, size_t i, const uint8_t *zone,
                      const uint8_t *parent, const ldns_pkt *ds, const ldns_pkt *ns,
                      struct gtm_error *err)
{
    uint32_t bit = UINT32_C(1) << i, ds_ttl_s = finding->ds.ttl_s, ns_ttl_s = finding->ns.ttl_s;
    int rc = take_ds(&finding->ds, ds, zone, parent, bit, err);

    rc = rc ? rc : take_ns(&finding->ns, ns, zone, parent, bit, err);
    if (rc == 0) {
        finding->answered |= bit;
        take_glue(finding, ns, zone);
        return 0;
    }
    take_back(&finding->ds, bit);
    take_back(&finding->ns, bit);
    finding->ds.ttl_s = ds_ttl_s;
    finding->ns.ttl_s = ns_ttl_s;
    return rc;
}

int dns__take_keys(struct dns_parent_set *out, const uint8_t *zone, const ldns_pkt *reply,
                   struct gtm_error *err)
{
    if (ldns_pkt_aa(reply) && has(ldns_pkt_answer(reply), zone, DNS_TYPE_DNSKEY))
        return dns__set_add(out, ldns_pkt_answer(reply), zone, DNS_TYPE_DNSKEY, 1, err);
    return denies(out, reply, zone, NULL)
               ? 0
               : gtm_error_set(err, GTM_ESTATE, "it does not answer for the zone");
}

int dns__take_answer(struct dns_server_answer *answer, const uint8_t *zone, const ldns_pkt *soa,
                     const ldns_pkt *keys, struct gtm_error *err)
{
    const ldns_rr_list *section = ldns_pkt_answer(soa);
    struct dns_parent_set set = {0};

    if (!ldns_pkt_aa(soa) || !has(section, zone, DNS_TYPE_SOA))
        return gtm_error_set(err, GTM_ESTATE, "its answer is not authoritative");
    int rc = dns__set_add(&set, ldns_pkt_answer(keys), zone, DNS_TYPE_DNSKEY, 1, err);

    for (size_t i = 0; i < set.count; i++)
        answer->keys.of[answer->keys.count++] =
            (uint16_t)dns_key_tag(set.records[i].rdata, set.records[i].len);
    dns_parent_set_fini(&set);
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);

        if (owner_of(rr, DNS_TYPE_SOA) && ldns_rr_rd_count(rr) == 7)
            answer->serial = ldns_rdf2native_int32(ldns_rr_rdf(rr, 2));
        if (!owner_of(rr, DNS_TYPE_RRSIG) || ldns_rr_rd_count(rr) != 9 ||
            answer->signers.count == DNS_PARENT_RECORDS_MAX)
            continue;
        answer->signers.of[answer->signers.count++] =
            ldns_rdf2native_int16(ldns_rr_rrsig_keytag(rr));
        answer->valid_from_s = ldns_rdf2native_int32(ldns_rr_rrsig_inception(rr));
        answer->valid_until_s = ldns_rdf2native_int32(ldns_rr_rrsig_expiration(rr));
    }
    return rc;
}
