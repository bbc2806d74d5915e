/* SPDX-License-Identifier: Apache-2.0
 *
 * Secrets that nodes share through the store: sealed with AES-256-GCM (NIST SP 800-38D) under a key
 * that only the nodes have (node.yaml's secret_key), so that neither etcd nor its backups give them
 * away. The value of secret/<name> is
 *
 *     {"v":1,"alg":"aes-256-gcm","key":"0a1b2c3d","nonce":HEX,"data":HEX}
 *
 * "key" says which key it was, by the first 8 digits of its SHA-256; data ends with the tag; the
 * additional data is the name, so that one secret cannot be put in the place of another. A nonce is
 * 96 random bits: fit for 2^32 seals with one key (section 8.3). While a key is being replaced, its
 * file holds several: the first encrypts, and all decrypt. Pure but for the key's file; any thread.
 */
#ifndef GTM_COORD_SECRET_H
#define GTM_COORD_SECRET_H

#include "gtm/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_SECRET_PREFIX   "secret/"
#define GTM_SECRET_OF_ZONE  "dnssec-" /* and the zone: the name of its private keys */
#define GTM_SECRET_DATA_MAX 130000u   /* octets of a secret; in hex it fits a value of the store */
#define GTM_SECRET_KEYS_MAX 4         /* in one file */

struct gtm_secret_key {
    uint8_t key[32];
    char id[9]; /* the first 8 hex digits of its SHA-256 */
    struct {
        uint8_t key[32];
        char id[9];
    } others[GTM_SECRET_KEYS_MAX - 1]; /* they only decrypt */
    unsigned others_count;
};

/* Reads keys of 64 hex digits, with nothing but white space around them, from a file that others
 * than its owner cannot write and others than its group cannot read. GTM_EDENIED (mode),
 * GTM_EPARSE, or of gtm_fs_read; err names the file and never what is in it. Blocks for the disk.
 */
int gtm_secret_key_load(const char *path, struct gtm_secret_key *ret_key,
                        struct gtm_error *err) GTM_MUST_CHECK;
void gtm_secret_key_clear(struct gtm_secret_key *key);
/* Follows a replacement: loads the file if it has changed since *look, and still has one of the
 * loaded keys. So a wrong file does not cost a running process its key. Start *look at 0. */
void gtm_secret_key_follow(const char *path, struct gtm_secret_key *key, uint64_t *look);
/* Whether the sealed text needs one of the keys that only decrypt. NULL does not. */
bool gtm_secret_is_old(const struct gtm_secret_key *key, const char *text);

/* Would these keys open the secrets under that prefix of the store? GTM_EDENIED, with err
 * naming `path`: there are some, and all are sealed with other keys. The store's thread. */
struct gtm_store;
int gtm_secret_key_fits(const struct gtm_store *store, const char *prefix,
                        const struct gtm_secret_key *key, const char *path,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* Returns how many stored secrets are old. If `lead` leads, it also begins to encrypt them with the
 * first key, except for the keys of zones, which gtm/zones/keyring rewrites with their records. The
 * store's thread. */
struct gtm_lead;
unsigned gtm_secrets_reseal(struct gtm_store *store, const struct gtm_secret_key *key,
                            const struct gtm_lead *lead);
#define GTM_HINT_SECRET_KEY                                                                        \
    "restore the secret_key file from another host or from your backup; a new key cannot decrypt " \
    "what is stored"

/* A new text for the store (gtm_free); NULL with err. name is what follows GTM_SECRET_PREFIX. */
char *gtm_secret_seal(const struct gtm_secret_key *key, const char *name, const void *data,
                      size_t len, struct gtm_error *err);
/* *ret_data is new, with a NUL beyond *ret_len; clear it before gtm_free. GTM_EPARSE (no such
 * text), GTM_EDENIED (sealed with another key), GTM_ECORRUPT (changed, or another name's). */
int gtm_secret_open(const struct gtm_secret_key *key, const char *name, const char *text,
                    size_t text_len, char **ret_data, size_t *ret_len,
                    struct gtm_error *err) GTM_MUST_CHECK;

/* The same for what a transaction proxy reads, so that its host needs no key to anything else. The
 * text is sealed with gtm_derive_proxy_key of the first key, and names that first key. It opens
 * with the secret key or with the derived one, and so does a text from gtm_secret_seal with the
 * former.
 */
char *gtm_secret_seal_for_proxies(const struct gtm_secret_key *key, const char *name,
                                  const void *data, size_t len, struct gtm_error *err);
int gtm_secret_open_as_proxy(const struct gtm_secret_key *key, const char *name, const char *text,
                             char **ret_data, size_t *ret_len,
                             struct gtm_error *err) GTM_MUST_CHECK;

#endif
