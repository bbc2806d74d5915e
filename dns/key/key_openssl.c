/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the octets of DNSSEC (RFC 3110, 6605, 8080) and OpenSSL's keys.
 */
#include "dns/key/key_int.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <string.h>

#define RSA_BITS_MIN      2048
#define RSA_BITS_MAX      4096
#define RSA_EXPONENT_BITS 64 /* OpenSSL verifies with no more */
#define POINT_BYTES       ((size_t)2 * DNS__CURVE_BYTES)

const struct dns__rsa_field dns__rsa_fields[DNS__RSA_FIELDS] = {
    {"Modulus", OSSL_PKEY_PARAM_RSA_N},           {"PublicExponent", OSSL_PKEY_PARAM_RSA_E},
    {"PrivateExponent", OSSL_PKEY_PARAM_RSA_D},   {"Prime1", OSSL_PKEY_PARAM_RSA_FACTOR1},
    {"Prime2", OSSL_PKEY_PARAM_RSA_FACTOR2},      {"Exponent1", OSSL_PKEY_PARAM_RSA_EXPONENT1},
    {"Exponent2", OSSL_PKEY_PARAM_RSA_EXPONENT2}, {"Coefficient", OSSL_PKEY_PARAM_RSA_COEFFICIENT1},
};

static EVP_PKEY *from_params(const char *kind, int selection, OSSL_PARAM_BLD *build)
{
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, kind, NULL);
    EVP_PKEY *made = NULL;

    if (!params || !ctx || EVP_PKEY_fromdata_init(ctx) != 1 ||
        EVP_PKEY_fromdata(ctx, &made, selection, params) != 1)
        made = NULL;
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    return made;
}

/* "Secure" numbers are wiped in every copy that OpenSSL makes of them. */
static BIGNUM *push_number(OSSL_PARAM_BLD *build, const char *name, const uint8_t *octets,
                           size_t len)
{
    BIGNUM *number = BN_secure_new();

    if (build && number && BN_bin2bn(octets, (int)len, number) &&
        OSSL_PARAM_BLD_push_BN(build, name, number) == 1)
        return number;
    BN_clear_free(number);
    return NULL;
}

/* count: 2 for the public key. */
static EVP_PKEY *rsa_from(const struct dns__numbers *numbers, size_t count)
{
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    BIGNUM *held[DNS__RSA_FIELDS] = {0};
    bool ok = true;

    for (size_t i = 0; ok && i < count; i++) {
        held[i] =
            push_number(build, dns__rsa_fields[i].in_openssl, numbers->octets[i], numbers->len[i]);
        ok = held[i] != NULL;
    }
    EVP_PKEY *made =
        ok ? from_params("RSA", count == 2 ? EVP_PKEY_PUBLIC_KEY : EVP_PKEY_KEYPAIR, build) : NULL;

    for (size_t i = 0; i < count; i++)
        BN_clear_free(held[i]);
    OSSL_PARAM_BLD_free(build);
    return made;
}

/* secret: or NULL. */
static EVP_PKEY *ecdsa_from(const uint8_t *xy, const struct dns__numbers *secret)
{
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    BIGNUM *held =
        secret ? push_number(build, OSSL_PKEY_PARAM_PRIV_KEY, secret->octets[0], secret->len[0])
               : NULL;
    uint8_t point[1 + POINT_BYTES] = {4}; /* uncompressed */
    EVP_PKEY *made = NULL;

    memcpy(point + 1, xy, POINT_BYTES);
    if (build && (held || !secret) &&
        OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof point) == 1)
        made = from_params("EC", secret ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY, build);
    BN_clear_free(held);
    OSSL_PARAM_BLD_free(build);
    return made;
}

/* RFC 3110 2. Leaves public_key NULL where the octets are no key at all. */
static int load_rsa(struct dns_key *key, const uint8_t *data, size_t len, struct gtm_error *err)
{
    struct dns__numbers numbers;
    size_t exponent = data[0];

    if (exponent == 0 || exponent > RSA_EXPONENT_BITS / 8 || len <= 1 + exponent || data[1] == 0 ||
        data[1 + exponent] == 0)
        return 0;
    const uint8_t *modulus = data + 1 + exponent;
    size_t bytes = len - 1 - exponent, bits = bytes * 8;

    for (unsigned top = modulus[0]; top < 0x80; top <<= 1)
        bits--;
    if (bits < RSA_BITS_MIN || bits > RSA_BITS_MAX)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "the RSA key has %zu bits: gtm takes 2048 to 4096; roll to such a key "
                             "where the zone is signed now",
                             bits);
    if (data[exponent] % 2 == 0 || (exponent == 1 && data[1] == 1) || modulus[bytes - 1] % 2 == 0)
        return 0;
    memcpy(numbers.octets[0], modulus, bytes);
    memcpy(numbers.octets[1], data + 1, exponent);
    numbers.len[0] = bytes;
    numbers.len[1] = exponent;
    key->public_key = rsa_from(&numbers, 2);
    key->info.signature_bytes = (uint16_t)bytes;
    return 0;
}

int dns__key_load_public(struct dns_key *key, struct gtm_error *err)
{
    const uint8_t *data = key->rdata + DNS__KEY_HEAD;
    size_t len = (size_t)key->info.rdata_len - DNS__KEY_HEAD;
    int rc = 0;

    key->info.signature_bytes = 2 * DNS__CURVE_BYTES;
    if (key->info.algorithm == DNS_ALG_RSASHA256)
        rc = load_rsa(key, data, len, err);
    else if (key->info.algorithm == DNS_ALG_ECDSAP256 && len == POINT_BYTES)
        key->public_key = ecdsa_from(data, NULL);
    else if (key->info.algorithm == DNS_ALG_ED25519 && len == DNS__CURVE_BYTES)
        key->public_key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, data, len);
    if (rc != 0 || key->public_key)
        return rc;
    ERR_clear_error();
    return gtm_error_set(err, GTM_EINVAL,
                         "the DNSKEY record holds no key for %s: see whether it was copied whole",
                         dns_algorithm_name(key->info.algorithm));
}

/* Only a signature shows that a secret is the right one. */
static int try_secret(struct dns_key *key, struct gtm_error *err)
{
    uint8_t signature[DNS_SIGNATURE_MAX];
    bool good = key->secret && EVP_PKEY_eq(key->secret, key->public_key) == 1;

    if (good) {
        struct dns_key_pen *pen = dns_key_pen_new(key, err);

        if (!pen)
            return GTM_ENOMEM;
        good = dns_key_pen_sign(pen, key->rdata, key->info.rdata_len, signature, NULL) == 0 &&
               dns_key_verify(key, key->rdata, key->info.rdata_len, signature,
                              key->info.signature_bytes);
        dns_key_pen_free(pen);
    }
    if (good)
        return 0;
    ERR_clear_error();
    return gtm_error_set(
        err, GTM_EINVAL,
        "the private key does not belong to the public key %u: take both files of one key",
        key->info.tag);
}

int dns__key_set_secret(struct dns_key *key, const struct dns__numbers *numbers,
                        struct gtm_error *err)
{
    if (key->info.algorithm == DNS_ALG_RSASHA256)
        key->secret = rsa_from(numbers, DNS__RSA_FIELDS);
    else if (key->info.algorithm == DNS_ALG_ED25519)
        key->secret = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, numbers->octets[0],
                                                   numbers->len[0]);
    else if (numbers->len[0] <= DNS__CURVE_BYTES) /* some tools leave zeros in front out */
        key->secret = ecdsa_from(key->rdata + DNS__KEY_HEAD, numbers);
    key->info.can_sign = true;
    return try_secret(key, err);
}

/* bytes 0: as many as it takes. Returns them; 0: it failed. */
static size_t get_number(const EVP_PKEY *from, const char *name, size_t bytes, uint8_t *out)
{
    /* Not EVP_PKEY_get_bn_param, which leaves a copy on the stack. */
    uint8_t native[DNS_SIGNATURE_MAX + 1];
    OSSL_PARAM params[] = {OSSL_PARAM_BN(name, native, sizeof native), OSSL_PARAM_END};
    BIGNUM *number = NULL;
    int len = 0;

    if (EVP_PKEY_get_params(from, params) == 1 && OSSL_PARAM_modified(params) &&
        OSSL_PARAM_get_BN(params, &number) == 1)
        len = BN_bn2binpad(number, out, bytes ? (int)bytes : BN_num_bytes(number));
    BN_clear_free(number);
    explicit_bzero(native, sizeof native);
    return len > 0 ? (size_t)len : 0;
}

bool dns__key_get_secret(const struct dns_key *key, struct dns__numbers *out)
{
    /* Not EVP_PKEY_get_raw_private_key, which leaves a copy in the heap. */
    if (key->info.algorithm == DNS_ALG_ED25519)
        return EVP_PKEY_get_octet_string_param(key->secret, OSSL_PKEY_PARAM_PRIV_KEY,
                                               out->octets[0], DNS__CURVE_BYTES, &out->len[0]) == 1;
    if (key->info.algorithm == DNS_ALG_ECDSAP256) {
        out->len[0] =
            get_number(key->secret, OSSL_PKEY_PARAM_PRIV_KEY, DNS__CURVE_BYTES, out->octets[0]);
        return out->len[0] != 0;
    }
    for (size_t i = 0; i < DNS__RSA_FIELDS; i++) {
        out->len[i] = get_number(key->secret, dns__rsa_fields[i].in_openssl, 0, out->octets[i]);
        if (out->len[i] == 0)
            return false;
    }
    return true;
}

EVP_PKEY *dns__key_generate(enum dns_algorithm algorithm, uint8_t *out, size_t *ret_len)
{
    EVP_PKEY *made = NULL;
    bool ok = false;

    if (algorithm == DNS_ALG_ED25519) {
        made = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
        *ret_len = DNS__CURVE_BYTES;
        ok = made && EVP_PKEY_get_raw_public_key(made, out, ret_len) == 1;
    } else if (algorithm == DNS_ALG_ECDSAP256) {
        made = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
        *ret_len = POINT_BYTES;
        ok = made && get_number(made, OSSL_PKEY_PARAM_EC_PUB_X, DNS__CURVE_BYTES, out) &&
             get_number(made, OSSL_PKEY_PARAM_EC_PUB_Y, DNS__CURVE_BYTES, out + DNS__CURVE_BYTES);
    } else {
        made = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)RSA_BITS_MIN);
        out[0] = made ? (uint8_t)get_number(made, OSSL_PKEY_PARAM_RSA_E, 0, out + 1) : 0;
        *ret_len = 1U + out[0] + RSA_BITS_MIN / 8;
        ok = out[0] && get_number(made, OSSL_PKEY_PARAM_RSA_N, RSA_BITS_MIN / 8, out + 1 + out[0]);
    }
    if (ok)
        return made;
    ERR_clear_error();
    EVP_PKEY_free(made);
    return NULL;
}
