/* SPDX-License-Identifier: Apache-2.0
 *
 * What a finding means for a zone's keys, and its words. Pure. See parent.h.
 */
#include "dns/parent/parent_int.h"

static_assert(DNS_PARENT_SERVERS_MAX < 32, "a set has a bit for each server");

#define DIGEST_SHA1   1
#define DIGEST_SHA256 2
#define DIGEST_SHA384 4

uint32_t dns_parent_has_key(const struct dns_parent_finding *finding, const uint8_t *zone,
                            const uint8_t *rdata, size_t len)
{
    uint32_t by_sha1 = 0, by_better = 0, have_better = 0;

    for (size_t i = 0; i < finding->ds.count; i++) {
        const struct dns_parent_record *ds = &finding->ds.records[i];

        if (ds->rdata[3] == DIGEST_SHA256 || ds->rdata[3] == DIGEST_SHA384)
            have_better |= ds->servers;
        if (dns_key_has_ds(zone, rdata, len, ds->rdata, ds->len))
            *(ds->rdata[3] == DIGEST_SHA1 ? &by_sha1 : &by_better) |= ds->servers;
    }
    return by_better | (by_sha1 & ~have_better);
}

static bool is_anchor(const struct dns_keyset_key *key)
{
    return key->published && key->signs_keys;
}

/* Appends the DS records that these servers have. Returns whether one is of an algorithm of keys.
 */
static bool add_ds(struct gtm_buf *out, const struct dns_parent_set *set, uint32_t servers,
                   const struct dns_keyset *keys)
{
    const char *comma = "";
    bool shared = false;

    for (size_t i = 0; i < set->count; i++) {
        const uint8_t *ds = set->records[i].rdata;

        if (!(set->records[i].servers & servers))
            continue;
        gtm_buf_addf(out, "%sDS %u %u %u", comma, dns_get16(ds), ds[2], ds[3]);
        comma = ", ";
        for (size_t k = 0; keys && k < keys->count; k++)
            shared |=
                is_anchor(&keys->keys[k]) && dns_key_info(keys->keys[k].key)->algorithm == ds[2];
    }
    if (!comma[0])
        gtm_buf_adds(out, "no DS");
    return shared;
}

bool dns_parent_breaks(const struct dns_parent_finding *finding, const struct dns_keyset *keys,
                       struct gtm_buf *why)
{
    uint32_t wrong = 0;

    for (size_t i = 0; i < finding->ds.count; i++)
        wrong |= finding->ds.records[i].servers;
    for (size_t i = 0; keys && i < keys->count; i++) {
        const struct dns_key_info *key = dns_key_info(keys->keys[i].key);

        if (is_anchor(&keys->keys[i]))
            wrong &= ~dns_parent_has_key(finding, key->zone, key->rdata, key->rdata_len);
    }
    if (!wrong)
        return false;
    if (wrong != finding->answered)
        gtm_buf_addf(why, "at %s, ", finding->servers[__builtin_ctz(wrong)].name);
    gtm_buf_addf(why, "the parent %s has ", finding->parent);
    bool shared = add_ds(why, &finding->ds, wrong, keys);

    gtm_buf_adds(why, !keys    ? ", but the zone is answered unsigned here"
                      : shared ? ", for no key that signs the DNSKEY set here, which is signed by"
                               : ", for no algorithm that signs here: the DNSKEY set is signed by");
    const char *joint = "";

    for (size_t i = 0; keys && i < keys->count; i++) {
        const struct dns_key_info *key = dns_key_info(keys->keys[i].key);

        if (!is_anchor(&keys->keys[i]))
            continue;
        gtm_buf_addf(why, "%s key %u (algorithm %u)", joint, key->tag, key->algorithm);
        joint = " and";
    }
    return true;
}

void dns_parent_said(const struct dns_parent_finding *finding, size_t i, struct gtm_buf *out)
{
    char name[DNS_NAME_TEXT_MAX];
    uint32_t bit = UINT32_C(1) << i;
    bool delegates = false;

    if (finding->servers[i].silent) {
        gtm_buf_adds(out, finding->servers[i].silent);
        return;
    }
    add_ds(out, &finding->ds, bit, NULL);
    for (size_t k = 0; k < finding->ns.count; k++)
        if (finding->ns.records[k].servers & bit) {
            gtm_buf_addf(out, "%s%s", delegates ? ", " : " and NS ",
                         dns_name_text(finding->ns.records[k].rdata, name));
            delegates = true;
        }
    if (!delegates)
        gtm_buf_adds(out, " and no NS");
}
