/* SPDX-License-Identifier: Apache-2.0
 *
 * See secret.h.
 */
#include "gtm/coord/secret.h"

#include "gtm/base/fs.h"
#include "gtm/base/fs_env.h"
#include "gtm/base/fs_look.h"
#include "gtm/base/hex.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/sha.h"
#include "gtm/base/text.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/leader.h"
#include "gtm/coord/store.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define KEY_FILE_MAX 4096u
#define NONCE        12u
#define TAG          16u
#define ALGORITHM    "aes-256-gcm"
#define BLANKS       " \t\r\n"

/* --- the key --- */

static bool parse_key(const char *hex, uint8_t key[32], char id[9])
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    size_t len = 0;
    if (strlen(hex) != 64 || !gtm_hex_read(hex, key, 32, &len))
        return false;
    SHA256(key, 32, digest);
    gtm_hex(digest, 4, id);
    return true;
}

static bool parse_keys(char *text, struct gtm_secret_key *key)
{
    char *rest = NULL;
    const char *word = strtok_r(text, BLANKS, &rest);
    bool ok = word && parse_key(word, key->key, key->id);
    while (ok && (word = strtok_r(NULL, BLANKS, &rest))) {
        unsigned i = key->others_count++;
        ok = i < GTM_SECRET_KEYS_MAX - 1 && parse_key(word, key->others[i].key, key->others[i].id);
    }
    if (!ok)
        gtm_secret_key_clear(key);
    return ok;
}

/* The key with that id, of which 8 digits are read; or NULL. */
static const uint8_t *key_named(const struct gtm_secret_key *key, const char *id)
{
    if (key->id[0] && strncmp(id, key->id, 8) == 0)
        return key->key;
    for (unsigned i = 0; i < key->others_count; i++)
        if (strncmp(id, key->others[i].id, 8) == 0)
            return key->others[i].key;
    return NULL;
}

int gtm_secret_key_load(const char *path, struct gtm_secret_key *ret_key, struct gtm_error *err)
{
    struct stat st = {0};
    char *text = NULL;
    size_t len = 0;
    *ret_key = (struct gtm_secret_key){0};
    if (!gtm_fs_env_name(path) && stat(path, &st) != 0)
        return gtm_error_set(err, gtm_err_from_errno(errno), "secret_key %s: %s", path,
                             strerror(errno));
    if (st.st_mode & (S_IWGRP | S_IXGRP | S_IRWXO))
        return gtm_error_set(err, GTM_EDENIED,
                             "secret_key %s: its mode is %04o; only its owner may write it, and "
                             "only its group read it: chmod 0600 or 0640",
                             path, (unsigned)(st.st_mode & 07777));
    int rc = gtm_fs_read_text(path, KEY_FILE_MAX, &text, &len, err);
    if (rc != GTM_OK) {
        gtm_error_wrap(err, "secret_key %s", path);
        return rc;
    }
    len = gtm_glyph_fold(text, len);
    text[len] = '\0';
    if (strlen(text) != len || !parse_keys(text, ret_key))
        rc = gtm_error_set(err, GTM_EPARSE,
                           "secret_key %s: wants 64 hexadecimal digits (openssl rand -hex 32)",
                           path);
    OPENSSL_cleanse(text, len);
    gtm_free(text);
    return rc;
}

void gtm_secret_key_clear(struct gtm_secret_key *key)
{
    OPENSSL_cleanse(key, sizeof(*key));
}

void gtm_secret_key_follow(const char *path, struct gtm_secret_key *key, uint64_t *look)
{
    struct gtm_secret_key next;
    uint64_t now = gtm_fs_look(&path, 1);
    if (!path || now == *look || gtm_secret_key_load(path, &next, &(struct gtm_error){0}) != GTM_OK)
        return;
    *look = now;
    bool related = key_named(key, next.id) != NULL;
    for (unsigned i = 0; i < next.others_count; i++)
        related |= key_named(key, next.others[i].id) != NULL;
    if (related)
        *key = next;
    gtm_secret_key_clear(&next);
}

/* Where the text names its key, or NULL. Without parsing: there is a secret for each signed zone.
 */
static const char *key_id_in(const char *text)
{
    static const char mark[] = "\"alg\":\"" ALGORITHM "\",\"key\":\"";
    const char *at = text ? strstr(text, mark) : NULL;
    return at ? at + strlen(mark) : NULL;
}

bool gtm_secret_is_old(const struct gtm_secret_key *key, const char *text)
{
    const char *id = key->others_count ? key_id_in(text) : NULL;
    const uint8_t *needed = id ? key_named(key, id) : NULL;
    return needed && needed != key->key;
}

struct fitting {
    const struct gtm_secret_key *key;
    char other[sizeof(((struct gtm_secret_key *)0)->id)];
};

static int is_sealed_by(void *arg, const struct gtm_store_entry *entry)
{
    struct fitting *fitting = arg;
    const char *id = key_id_in(entry->value);
    if (id)
        snprintf(fitting->other, sizeof(fitting->other), "%.8s", id);
    return id && key_named(fitting->key, id);
}

int gtm_secret_key_fits(const struct gtm_store *store, const char *prefix,
                        const struct gtm_secret_key *key, const char *path, struct gtm_error *err)
{
    struct fitting fitting = {.key = key};
    if (gtm_store_list(store, prefix, is_sealed_by, &fitting) != 0 || !fitting.other[0])
        return GTM_OK;
    return gtm_error_set(err, GTM_EDENIED,
                         "secret_key %s holds key %s, but the stored secrets need key %s", path,
                         key->id, fitting.other);
}

/* --- sealing --- */

static bool encrypt(EVP_CIPHER_CTX *ctx, const struct gtm_secret_key *key, const char *name,
                    const uint8_t *nonce, const void *data, size_t len, uint8_t *out)
{
    int n = 0, end = 0;
    return EVP_EncryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key->key, nonce) == 1 &&
           EVP_EncryptUpdate(ctx, NULL, &n, (const uint8_t *)name, (int)strlen(name)) == 1 &&
           EVP_EncryptUpdate(ctx, out, &n, data, (int)len) == 1 &&
           EVP_EncryptFinal_ex(ctx, out + n, &end) == 1 && (size_t)n + (size_t)end == len &&
           EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, TAG, out + len) == 1;
}

static char *print(const struct gtm_secret_key *key, const uint8_t *nonce, const uint8_t *data,
                   size_t len)
{
    char nonce_hex[2 * NONCE + 1], *hex = gtm_calloc(2 * len + 1, 1), *text = NULL;
    struct gtm_json *root = gtm_json_object();
    if (hex) {
        gtm_hex(nonce, NONCE, nonce_hex);
        gtm_hex(data, len, hex);
        gtm_json_add_i64(root, "v", 1);
        gtm_json_add_str(root, "alg", ALGORITHM);
        gtm_json_add_str(root, "key", key->id);
        gtm_json_add_str(root, "nonce", nonce_hex);
        gtm_json_add_str(root, "data", hex);
        text = gtm_json_print(root, false);
    }
    gtm_json_free(root);
    gtm_free(hex);
    return text;
}

char *gtm_secret_seal(const struct gtm_secret_key *key, const char *name, const void *data,
                      size_t len, struct gtm_error *err)
{
    uint8_t nonce[NONCE], *out = NULL;
    char *text = NULL;
    if (len == 0 || len > GTM_SECRET_DATA_MAX) {
        gtm_error_set(err, GTM_ELIMIT, "a secret has 1 to %u octets", GTM_SECRET_DATA_MAX);
        return NULL;
    }
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    out = gtm_calloc(len + TAG, 1);
    if (ctx && out && gtm_rand_secure(nonce, sizeof(nonce)) == GTM_OK &&
        encrypt(ctx, key, name, nonce, data, len, out))
        text = print(key, nonce, out, len + TAG);
    if (!text)
        gtm_error_set(err, GTM_ENOMEM, "secret %s cannot be encrypted", name);
    EVP_CIPHER_CTX_free(ctx);
    ERR_clear_error();
    gtm_free(out);
    return text;
}

/* --- opening --- */

static bool decrypt(EVP_CIPHER_CTX *ctx, const uint8_t *key, const char *name, const uint8_t *nonce,
                    uint8_t *data, size_t len, char *out)
{
    int n = 0, end = 0;
    return EVP_DecryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key, nonce) == 1 &&
           EVP_DecryptUpdate(ctx, NULL, &n, (const uint8_t *)name, (int)strlen(name)) == 1 &&
           EVP_DecryptUpdate(ctx, (uint8_t *)out, &n, data, (int)len) == 1 &&
           EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, TAG, data + len) == 1 &&
           EVP_DecryptFinal_ex(ctx, (uint8_t *)out + n, &end) == 1;
}

static int open_data(const uint8_t *key, const char *name, const char *nonce_hex, const char *hex,
                     char **ret_data, size_t *ret_len, struct gtm_error *err)
{
    uint8_t nonce[NONCE];
    size_t nonce_len = 0, len = 0, room = strlen(hex) / 2;
    if (room <= TAG || room > GTM_SECRET_DATA_MAX + TAG)
        return gtm_error_set(err, GTM_EPARSE, "secret %s has no data of a fit length", name);
    uint8_t *data = gtm_calloc(room, 1);
    char *out = gtm_calloc(room, 1);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int rc = GTM_OK;
    if (!data || !out || !ctx)
        rc = gtm_error_nomem(err);
    else if (!gtm_hex_read(nonce_hex, nonce, sizeof(nonce), &nonce_len) || nonce_len != NONCE ||
             !gtm_hex_read(hex, data, room, &len))
        rc = gtm_error_set(err, GTM_EPARSE, "secret %s is not written in hex", name);
    else if (!decrypt(ctx, key, name, nonce, data, len - TAG, out))
        rc = gtm_error_set(err, GTM_ECORRUPT, "secret %s was changed, or is another's", name);
    if (rc == GTM_OK && out) {
        *ret_len = len - TAG;
        out[*ret_len] = '\0';
        *ret_data = out;
    } else if (out) {
        OPENSSL_cleanse(out, room);
        gtm_free(out);
    }
    EVP_CIPHER_CTX_free(ctx);
    ERR_clear_error();
    gtm_free(data);
    return rc;
}

int gtm_secret_open(const struct gtm_secret_key *key, const char *name, const char *text,
                    size_t text_len, char **ret_data, size_t *ret_len, struct gtm_error *err)
{
    struct gtm_json *root = gtm_json_parse(text, text_len, NULL);
    const char *id = gtm_json_str(root, "key", "");
    int rc;
    *ret_data = NULL;
    *ret_len = 0;
    if (gtm_json_i64(root, "v", 0) != 1 || !gtm_json_is(root, "alg", ALGORITHM))
        rc = gtm_error_set(err, GTM_EPARSE, "secret %s is not in a form that is known here", name);
    else if (strlen(id) != 8 || !key_named(key, id))
        rc =
            gtm_error_set(err, GTM_EDENIED,
                          "secret %s was encrypted with key %.8s, and this node's secret_key is %s",
                          name, id, key->id);
    else
        rc = open_data(key_named(key, id), name, gtm_json_str(root, "nonce", ""),
                       gtm_json_str(root, "data", ""), ret_data, ret_len, err);
    gtm_json_free(root);
    return rc;
}

/* --- replacing the key --- */

struct resealing {
    struct gtm_store *store;
    const struct gtm_secret_key *key;
    const struct gtm_lead *lead;
    size_t name_at; /* in a key of the store */
    unsigned old;
};

/* A damaged secret does not count, since the old key is of no use for it either. A commit that
 * fails is made again by the next call. */
static int reseal(void *arg, const struct gtm_store_entry *entry)
{
    struct resealing *r = arg;
    struct gtm_store_change guard;
    struct gtm_error err = {0};
    const char *name = entry->key + r->name_at;
    char *data = NULL, *text = NULL;
    size_t len = 0;
    if (!gtm_secret_is_old(r->key, entry->value))
        return 0;
    if (strncmp(name, GTM_SECRET_OF_ZONE, strlen(GTM_SECRET_OF_ZONE)) == 0 ||
        gtm_secret_open(r->key, name, entry->value, entry->value_len, &data, &len, &err) ==
            GTM_OK ||
        err.code == GTM_ENOMEM)
        r->old++;
    if (!data)
        return 0;
    if (r->lead->guard(r->lead->ctx, &guard) == GTM_OK &&
        (text = gtm_secret_seal(r->key, name, data, len, &err))) {
        const struct gtm_doc_write write = {
            .key = entry->key, .text = text, .expect = entry->revision, .lead = r->lead};
        (void)!gtm_doc_commit(r->store, &write, NULL, NULL);
    }
    OPENSSL_cleanse(data, len);
    gtm_free(data);
    gtm_free(text);
    return 0;
}

unsigned gtm_secrets_reseal(struct gtm_store *store, const struct gtm_secret_key *key,
                            const struct gtm_lead *lead)
{
    struct resealing r = {store, key, lead, strlen(GTM_SECRET_PREFIX), 0};
    if (!key->others_count)
        return 0;
    (void)!gtm_store_list(store, GTM_SECRET_PREFIX, reseal, &r);
    r.name_at = 0; /* the secrets of databases are named by their whole keys */
    (void)!gtm_store_list(store, "group/", reseal, &r);
    return r.old;
}

/* --- for proxies --- */

char *gtm_secret_seal_for_proxies(const struct gtm_secret_key *key, const char *name,
                                  const void *data, size_t len, struct gtm_error *err)
{
    struct gtm_secret_key derived = *key;
    char *text = NULL;
    if (gtm_derive_proxy_key(key->key, derived.key))
        text = gtm_secret_seal(&derived, name, data, len, err);
    else
        gtm_error_nomem(err);
    gtm_secret_key_clear(&derived);
    return text;
}

/* A derived key does not tell its origin, so each key is tried under the ID that the text names. */
int gtm_secret_open_as_proxy(const struct gtm_secret_key *key, const char *name, const char *text,
                             char **ret_data, size_t *ret_len, struct gtm_error *err)
{
    struct gtm_secret_key one = {0};
    struct gtm_error ignored = {0};
    const char *id = key_id_in(text);
    bool opened = false;
    snprintf(one.id, sizeof(one.id), "%.8s", id ? id : "");
    for (unsigned i = 0; !opened && i <= key->others_count; i++) {
        memcpy(one.key, i == 0 ? key->key : key->others[i - 1].key, sizeof(one.key));
        opened = !gtm_secret_open(&one, name, text, strlen(text), ret_data, ret_len, &ignored) ||
                 (gtm_derive_proxy_key(one.key, one.key) &&
                  !gtm_secret_open(&one, name, text, strlen(text), ret_data, ret_len, &ignored));
    }
    gtm_secret_key_clear(&one);
    return opened ? GTM_OK : gtm_secret_open(key, name, text, strlen(text), ret_data, ret_len, err);
}
