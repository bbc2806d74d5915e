/* SPDX-License-Identifier: Apache-2.0
 *
 * A key as an object: what is taken, its tag and its DS. See key.h.
 */
#include "dns/key/key.h"

#include "dns/key/key_int.h"
#include "gtm/base/mem.h"

#include <string.h>
#include <strings.h>

#define FLAG_REVOKED 0x080 /* RFC 5011 */
#define DS_HEAD      4     /* tag, algorithm and kind of digest */
#define DS_SHA256    2
#define USE_ANOTHER                                                                              \
    "gtm signs with ECDSAP256SHA256, ED25519 and RSASHA256; roll to one of them where the zone " \
    "is signed now"

static const struct {
    const char *name;
    bool sha1;
} algorithms[] = {
    [1] = {"RSAMD5", false},           [3] = {"DSA", true},
    [5] = {"RSASHA1", true},           [6] = {"NSEC3DSA", true},
    [7] = {"NSEC3RSASHA1", true},      [8] = {"RSASHA256", false},
    [10] = {"RSASHA512", false},       [12] = {"ECCGOST", false},
    [13] = {"ECDSAP256SHA256", false}, [14] = {"ECDSAP384SHA384", false},
    [15] = {"ED25519", false},         [16] = {"ED448", false},
};
#define ALGORITHMS (sizeof algorithms / sizeof *algorithms)

const char *dns_algorithm_name(unsigned algorithm)
{
    return algorithm < ALGORITHMS && algorithms[algorithm].name ? algorithms[algorithm].name
                                                                : "unknown";
}

int dns__algorithm_by_name(const char *name, size_t len)
{
    for (size_t i = 0; i < ALGORITHMS; i++)
        if (algorithms[i].name && strlen(algorithms[i].name) == len &&
            strncasecmp(algorithms[i].name, name, len) == 0)
            return (int)i;
    return -1;
}

uint16_t dns_key_tag(const uint8_t *rdata, size_t len)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < len; i++)
        sum += i % 2 ? rdata[i] : (uint32_t)rdata[i] << 8;
    return (uint16_t)(sum + (sum >> 16));
}

/* RFC 4034 5.1.4. Returns the octets of the DS, 0: no such digest, or no memory. */
static size_t make_ds(const uint8_t *zone, const uint8_t *rdata, size_t len, uint8_t kind,
                      uint8_t out[DS_HEAD + EVP_MAX_MD_SIZE])
{
    const EVP_MD *md = kind == 1           ? EVP_sha1()
                       : kind == DS_SHA256 ? EVP_sha256()
                       : kind == 4         ? EVP_sha384()
                                           : NULL;
    uint8_t data[DNS_NAME_MAX + DNS_KEY_RDATA_MAX];
    unsigned digest_len = 0;

    if (!md || len < DNS__KEY_HEAD || len > DNS_KEY_RDATA_MAX)
        return 0;
    size_t name_len = dns_name_lower(zone, data);
    uint16_t tag = dns_key_tag(rdata, len);

    memcpy(data + name_len, rdata, len);
    out[0] = (uint8_t)(tag >> 8);
    out[1] = (uint8_t)tag;
    out[2] = rdata[3];
    out[3] = kind;
    return EVP_Digest(data, name_len + len, out + DS_HEAD, &digest_len, md, NULL) == 1
               ? DS_HEAD + digest_len
               : 0;
}

bool dns_key_has_ds(const uint8_t *zone, const uint8_t *rdata, size_t len, const uint8_t *ds,
                    size_t ds_len)
{
    uint8_t own[DS_HEAD + EVP_MAX_MD_SIZE];

    return ds_len > DS_HEAD && make_ds(zone, rdata, len, ds[3], own) == ds_len &&
           memcmp(own, ds, ds_len) == 0;
}

static int check_algorithm(unsigned algorithm, struct gtm_error *err)
{
    if (algorithm == DNS_ALG_RSASHA256 || algorithm == DNS_ALG_ECDSAP256 ||
        algorithm == DNS_ALG_ED25519)
        return 0;
    if (algorithm < ALGORITHMS && algorithms[algorithm].sha1)
        return gtm_error_set(
            err, GTM_EUNSUPPORTED,
            "algorithm %u (%s) rests on SHA-1, which many resolvers no longer accept: " USE_ANOTHER,
            algorithm, dns_algorithm_name(algorithm));
    return gtm_error_set(err, GTM_EUNSUPPORTED, "algorithm %u (%s) is not supported: " USE_ANOTHER,
                         algorithm, dns_algorithm_name(algorithm));
}

static int check_head(const uint8_t *rdata, size_t len, struct gtm_error *err)
{
    if (len <= DNS__KEY_HEAD || len > DNS_KEY_RDATA_MAX)
        return gtm_error_set(err, GTM_EINVAL,
                             "a DNSKEY record of %zu octets holds no key that gtm knows", len);
    unsigned flags = (unsigned)rdata[0] << 8 | rdata[1];

    if (flags & FLAG_REVOKED)
        return gtm_error_set(err, GTM_EINVAL,
                             "the key is revoked (flags %u), so resolvers do not accept what it "
                             "signs: take its successor",
                             flags);
    if (flags != DNS_KEY_ZSK && flags != DNS_KEY_KSK)
        return gtm_error_set(err, GTM_EINVAL,
                             "the key has flags %u: a key of a zone has 256 (ZSK) or 257 (KSK)",
                             flags);
    if (rdata[2] != DNS__KEY_PROTOCOL)
        return gtm_error_set(err, GTM_EINVAL, "the key has protocol %u: a key of DNSSEC has 3",
                             rdata[2]);
    return check_algorithm(rdata[3], err);
}

struct dns_key *dns_key_public(const uint8_t *zone, const uint8_t *rdata, size_t len,
                               struct gtm_error *err)
{
    uint8_t ds[DS_HEAD + EVP_MAX_MD_SIZE];

    if (check_head(rdata, len, err) != 0)
        return NULL;
    struct dns_key *key =
        make_ds(zone, rdata, len, DS_SHA256, ds) ? gtm_calloc(1, sizeof *key) : NULL;

    if (!key) {
        gtm_error_set(err, GTM_ENOMEM, "no memory for a key");
        return NULL;
    }
    atomic_init(&key->refs, 1);
    dns_name_lower(zone, key->zone);
    memcpy(key->rdata, rdata, len);
    key->info = (struct dns_key_info){.zone = key->zone,
                                      .rdata = key->rdata,
                                      .rdata_len = (uint16_t)len,
                                      .flags = (uint16_t)(rdata[0] << 8 | rdata[1]),
                                      .tag = dns_key_tag(rdata, len),
                                      .algorithm = rdata[3]};
    memcpy(key->info.ds, ds, DNS_DS_BYTES);
    if (dns__key_load_public(key, err) == 0)
        return key;
    dns_key_unref(key);
    return NULL;
}

struct dns_key *dns_key_make(const uint8_t *zone, enum dns_algorithm algorithm, uint16_t flags,
                             struct gtm_error *err)
{
    uint8_t rdata[DNS_KEY_RDATA_MAX] = {(uint8_t)(flags >> 8), (uint8_t)flags, DNS__KEY_PROTOCOL,
                                        (uint8_t)algorithm};
    size_t len = 0;

    if (check_algorithm(algorithm, err) != 0)
        return NULL;
    EVP_PKEY *secret = dns__key_generate(algorithm, rdata + DNS__KEY_HEAD, &len);

    if (!secret) {
        gtm_error_set(err, GTM_EUNSUPPORTED,
                      "OpenSSL made no key for %s: see what its configuration allows",
                      dns_algorithm_name(algorithm));
        return NULL;
    }
    struct dns_key *key = dns_key_public(zone, rdata, DNS__KEY_HEAD + len, err);

    if (!key) {
        EVP_PKEY_free(secret);
        return NULL;
    }
    key->secret = secret;
    key->info.can_sign = true;
    return key;
}

struct dns_key *dns_key_with_outside(const struct dns_key *key, const struct dns_key_outside *how,
                                     struct gtm_error *err)
{
    struct dns_key *twin = dns_key_public(key->zone, key->rdata, key->info.rdata_len, err);

    if (twin) {
        twin->outside = *how;
        twin->info.can_sign = true;
    } else if (how->drop) {
        how->drop(how->ctx);
    }
    return twin;
}

struct dns_key *dns_key_ref(struct dns_key *key)
{
    atomic_fetch_add_explicit(&key->refs, 1, memory_order_relaxed);
    return key;
}

void dns_key_unref(struct dns_key *key)
{
    if (!key || atomic_fetch_sub_explicit(&key->refs, 1, memory_order_acq_rel) != 1)
        return;
    if (key->outside.drop)
        key->outside.drop(key->outside.ctx);
    EVP_PKEY_free(key->secret); /* wipes it */
    EVP_PKEY_free(key->public_key);
    gtm_free(key);
}

const struct dns_key_info *dns_key_info(const struct dns_key *key)
{
    return &key->info;
}
