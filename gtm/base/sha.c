/* SPDX-License-Identifier: Apache-2.0
 *
 * See sha.h.
 */
#include "gtm/base/sha.h"

#include "gtm/base/hex.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

bool gtm_sha256_hex2(const void *a, size_t a_len, const void *b, size_t b_len,
                     char ret_hex[GTM_SHA256_HEX_BYTES])
{
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good = ctx && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1 &&
                EVP_DigestUpdate(ctx, a, a_len) == 1 && EVP_DigestUpdate(ctx, b, b_len) == 1 &&
                EVP_DigestFinal_ex(ctx, hash, &n) == 1 && n * 2 + 1 == GTM_SHA256_HEX_BYTES;
    EVP_MD_CTX_free(ctx);
    if (good)
        gtm_hex(hash, n, ret_hex);
    return good;
}

bool gtm_sha256_hex(const void *data, size_t len, char ret_hex[GTM_SHA256_HEX_BYTES])
{
    return gtm_sha256_hex2(data, len, "", 0, ret_hex);
}

bool gtm_sha256_ok(const char *hex)
{
    return hex && strlen(hex) == 64 && strspn(hex, "0123456789abcdef") == 64;
}

bool gtm_derive_proxy_key(const unsigned char key[32], unsigned char ret[32])
{
    static const unsigned char label[] = "gtm proxy key";
    unsigned char derived[32] = {0};
    bool ok = HMAC(EVP_sha256(), key, 32, label, sizeof(label) - 1, derived, NULL) != NULL;
    memcpy(ret, derived, sizeof(derived));
    OPENSSL_cleanse(derived, sizeof(derived));
    return ok;
}
