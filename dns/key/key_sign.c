/* SPDX-License-Identifier: Apache-2.0
 *
 * Signing and verifying. See key.h.
 */
#include "dns/key/key_int.h"
#include "gtm/base/mem.h"

#include <openssl/ec.h>
#include <openssl/err.h>

#define ECDSA_DER_MAX 72

struct dns_key_pen {
    struct dns_key *key;
    /* Set up once: looking an algorithm up costs OpenSSL a lock, and a good part of a signature. */
    EVP_MD *sha256;
    EVP_MD_CTX *hash;
    EVP_PKEY_CTX *signer; /* not for Ed25519, which takes the data itself */
};

static bool prepare(struct dns_key_pen *pen)
{
    pen->hash = EVP_MD_CTX_new();
    if (!pen->hash || pen->key->info.algorithm == DNS_ALG_ED25519)
        return pen->hash != NULL;
    pen->sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
    pen->signer = EVP_PKEY_CTX_new_from_pkey(NULL, pen->key->secret, NULL);
    return pen->sha256 && pen->signer && EVP_PKEY_sign_init(pen->signer) == 1 &&
           EVP_PKEY_CTX_set_signature_md(pen->signer, pen->sha256) == 1;
}

struct dns_key_pen *dns_key_pen_new(struct dns_key *key, struct gtm_error *err)
{
    if (!key->info.can_sign) {
        gtm_error_set(err, GTM_ESTATE, "key %u cannot sign: its private part is not here",
                      key->info.tag);
        return NULL;
    }
    struct dns_key_pen *pen = gtm_calloc(1, sizeof *pen);

    if (pen) {
        pen->key = dns_key_ref(key);
        if (key->outside.sign || prepare(pen))
            return pen;
    }
    ERR_clear_error();
    dns_key_pen_free(pen);
    gtm_error_set(err, GTM_ENOMEM, "no memory to sign with key %u", key->info.tag);
    return NULL;
}

void dns_key_pen_free(struct dns_key_pen *pen)
{
    if (!pen)
        return;
    EVP_PKEY_CTX_free(pen->signer);
    EVP_MD_CTX_free(pen->hash);
    EVP_MD_free(pen->sha256);
    dns_key_unref(pen->key);
    gtm_free(pen);
}

bool dns_key_ecdsa_from_der(const uint8_t *der, size_t len, uint8_t out[64])
{
    const uint8_t *at = der;
    ECDSA_SIG *pair = len <= ECDSA_DER_MAX ? d2i_ECDSA_SIG(NULL, &at, (long)len) : NULL;
    bool ok = pair && at == der + len &&
              BN_bn2binpad(ECDSA_SIG_get0_r(pair), out, DNS__CURVE_BYTES) > 0 &&
              BN_bn2binpad(ECDSA_SIG_get0_s(pair), out + DNS__CURVE_BYTES, DNS__CURVE_BYTES) > 0;

    ECDSA_SIG_free(pair);
    if (!ok)
        ERR_clear_error();
    return ok;
}

/* Returns the octets, 0: no memory. */
static size_t ecdsa_to_der(const uint8_t *signature, uint8_t out[ECDSA_DER_MAX])
{
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature, DNS__CURVE_BYTES, NULL);
    BIGNUM *s = BN_bin2bn(signature + DNS__CURVE_BYTES, DNS__CURVE_BYTES, NULL);
    int len = 0;

    if (pair && r && s && ECDSA_SIG_set0(pair, r, s) == 1) {
        len = i2d_ECDSA_SIG(pair, &out);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(pair);
    return len > 0 ? (size_t)len : 0;
}

static bool sign_here(struct dns_key_pen *pen, const uint8_t *data, size_t len, uint8_t *out)
{
    const struct dns_key *key = pen->key;
    uint8_t digest[32], der[ECDSA_DER_MAX];
    size_t bytes = key->info.signature_bytes;

    if (key->info.algorithm == DNS_ALG_ED25519)
        return EVP_MD_CTX_reset(pen->hash) == 1 &&
               EVP_DigestSignInit(pen->hash, NULL, NULL, NULL, key->secret) == 1 &&
               EVP_DigestSign(pen->hash, out, &bytes, data, len) == 1;
    if (EVP_DigestInit_ex2(pen->hash, pen->sha256, NULL) != 1 ||
        EVP_DigestUpdate(pen->hash, data, len) != 1 ||
        EVP_DigestFinal_ex(pen->hash, digest, NULL) != 1)
        return false;
    if (key->info.algorithm == DNS_ALG_RSASHA256)
        return EVP_PKEY_sign(pen->signer, out, &bytes, digest, sizeof digest) == 1;
    bytes = sizeof der;
    return EVP_PKEY_sign(pen->signer, der, &bytes, digest, sizeof digest) == 1 &&
           dns_key_ecdsa_from_der(der, bytes, out);
}

static int sign_outside(const struct dns_key *key, const uint8_t *data, size_t len, uint8_t *out,
                        struct gtm_error *err)
{
    int rc = key->outside.sign(key->outside.ctx, key, data, len, out, err);

    if (rc != 0 || dns_key_verify(key, data, len, out, key->info.signature_bytes))
        return rc;
    return gtm_error_set(
        err, GTM_ECORRUPT,
        "the signature that came back is not one by key %u: see which key the hook signs with",
        key->info.tag);
}

int dns_key_pen_sign(struct dns_key_pen *pen, const uint8_t *data, size_t len, uint8_t *out,
                     struct gtm_error *err)
{
    if (pen->key->outside.sign)
        return sign_outside(pen->key, data, len, out, err);
    if (sign_here(pen, data, len, out))
        return 0;
    const char *why = ERR_reason_error_string(ERR_peek_last_error());

    ERR_clear_error();
    return gtm_error_set(err, GTM_EIO, "OpenSSL did not sign with key %u: %s", pen->key->info.tag,
                         why ? why : "it gives no reason");
}

bool dns_key_verify(const struct dns_key *key, const uint8_t *data, size_t len,
                    const uint8_t *signature, size_t signature_len)
{
    uint8_t der[ECDSA_DER_MAX];

    if (signature_len != key->info.signature_bytes)
        return false;
    if (key->info.algorithm == DNS_ALG_ECDSAP256) {
        signature_len = ecdsa_to_der(signature, der);
        signature = der;
    }
    const char *digest = key->info.algorithm == DNS_ALG_ED25519 ? NULL : "SHA256";
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good =
        ctx && EVP_DigestVerifyInit_ex(ctx, NULL, digest, NULL, NULL, key->public_key, NULL) == 1 &&
        EVP_DigestVerify(ctx, signature, signature_len, data, len) == 1;

    EVP_MD_CTX_free(ctx);
    if (!good)
        ERR_clear_error(); /* or the next TLS call of this thread takes it for its own */
    return good;
}
