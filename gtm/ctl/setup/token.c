/* SPDX-License-Identifier: Apache-2.0
 *
 * See token_int.h.
 */
#include "gtm/base/hex.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/ctl/setup/token_int.h"

#include <arpa/inet.h>
#include <openssl/evp.h>
#include <string.h>

#define BLANKS      " \t\r\n"
#define DIGITS      ((size_t)2 * SETUP_TOKEN_SECRET_BYTES)
#define NONCE_BYTES 12
#define TAG_BYTES   16

bool setup_is_token(const char *text)
{
    return strncmp(text + strspn(text, BLANKS), SETUP_TOKEN_START, strlen(SETUP_TOKEN_START)) == 0;
}

static bool read_nodes(struct setup_plan *plan, const char *list, struct setup_token *ret)
{
    do {
        size_t len = strcspn(++list, "," BLANKS);
        const char *address = setup_text(plan, "%.*s", len < 64 ? (int)len : 64, list);
        struct in6_addr parsed;
        if (ret->nodes_count == SETUP_TOKEN_NODES_MAX ||
            inet_pton(strchr(address, ':') != NULL ? AF_INET6 : AF_INET, address, &parsed) != 1)
            return false;
        ret->nodes[ret->nodes_count++] = address;
        list += len;
    } while (*list == ',');
    return list[strspn(list, BLANKS)] == 0;
}

bool setup__parse_token(struct setup_plan *plan, const char *text, struct setup_token *ret)
{
    const char *secret =
        setup_is_token(text) ? text + strspn(text, BLANKS) + strlen(SETUP_TOKEN_START) : "";

    *ret = (struct setup_token){0};
    if (strspn(secret, "0123456789abcdef") != DIGITS || secret[DIGITS] != '@' ||
        !read_nodes(plan, secret + DIGITS, ret))
        return setup_refuse(plan, "Copy it again, whole and on one line.",
                            "the join token is cut off or damaged");
    plan->failed |= !gtm_sha256_hex2("key ", 4, secret, DIGITS, ret->key) ||
                    !gtm_sha256_hex2("proof ", 6, secret, DIGITS, ret->proof) ||
                    !gtm_sha256_hex(ret->proof, strlen(ret->proof), ret->id);
    return !plan->failed;
}

/* In place. The box is the nonce, len octets of text, and the tag. */
static bool crypt_box(const struct setup_token *token, const char *purpose, uint8_t *box,
                      size_t len, bool seals)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    uint8_t key[32], *text = box + NONCE_BYTES, *tag = text + len;
    size_t key_len = 0;
    int n = 0;
    bool ok =
        ctx != NULL && gtm_hex_read(token->key, key, sizeof(key), &key_len) &&
        EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, key, box, seals) == 1 &&
        EVP_CipherUpdate(ctx, NULL, &n, (const uint8_t *)purpose, (int)strlen(purpose)) == 1 &&
        EVP_CipherUpdate(ctx, text, &n, text, (int)len) == 1 &&
        (seals || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag) == 1) &&
        EVP_CipherFinal_ex(ctx, tag, &n) == 1 &&
        (!seals || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, tag) == 1);

    EVP_CIPHER_CTX_free(ctx);
    return ok;
}

const char *setup__seal(struct setup_plan *plan, const struct setup_token *token,
                        const char *purpose, const char *text)
{
    size_t len = strlen(text), bytes = NONCE_BYTES + len + TAG_BYTES;
    uint8_t *box = gtm_malloc(bytes);
    char *digits = gtm_malloc(2 * bytes + 1);
    bool ok = box != NULL && digits != NULL && gtm_rand_secure(box, NONCE_BYTES) == GTM_OK;

    if (ok) {
        memcpy(box + NONCE_BYTES, text, len + 1); /* the tag takes the place of the NUL */
        ok = crypt_box(token, purpose, box, len, true);
    }
    if (ok)
        gtm_hex(box, bytes, digits);
    const char *sealed = ok ? setup_text(plan, "%s", digits) : "";
    plan->failed |= !ok;
    gtm_free(digits);
    gtm_free(box);
    return sealed;
}

const char *setup__unseal(struct setup_plan *plan, const struct setup_token *token,
                          const char *purpose, const char *sealed)
{
    size_t cap = strlen(sealed) / 2, bytes = 0;
    uint8_t *box = cap > NONCE_BYTES + TAG_BYTES ? gtm_malloc(cap) : NULL;
    const char *text = NULL;

    if (box != NULL && gtm_hex_read(sealed, box, cap, &bytes) && bytes == cap &&
        crypt_box(token, purpose, box, bytes - NONCE_BYTES - TAG_BYTES, false))
        text = setup_text(plan, "%.*s", (int)(bytes - NONCE_BYTES - TAG_BYTES),
                          (const char *)box + NONCE_BYTES);
    gtm_free(box);
    return text;
}
