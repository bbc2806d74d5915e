/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of dns/key share.
 */
#ifndef DNS_KEY_KEY_INT_H
#define DNS_KEY_KEY_INT_H

#include "dns/key/key.h"
#include "dns/wire/name.h"

#include <openssl/evp.h>
#include <stdatomic.h>

#define DNS__KEY_HEAD     4 /* flags, protocol and algorithm, before the key in the rdata */
#define DNS__KEY_PROTOCOL 3
#define DNS__CURVE_BYTES  32 /* a secret, a coordinate or half a signature, on both curves */

struct dns_key {
    atomic_size_t refs;
    struct dns_key_info info;
    EVP_PKEY *public_key;
    EVP_PKEY *secret; /* or NULL */
    struct dns_key_outside outside;
    uint8_t zone[DNS_NAME_MAX];
    uint8_t rdata[DNS_KEY_RDATA_MAX];
};

/* The numbers of a secret, in the order of dns__rsa_fields; on a curve there is one. */
#define DNS__RSA_FIELDS 8
struct dns__numbers {
    size_t len[DNS__RSA_FIELDS];
    uint8_t octets[DNS__RSA_FIELDS][DNS_SIGNATURE_MAX + 1];
};
extern const struct dns__rsa_field {
    const char *in_file, *in_openssl;
} dns__rsa_fields[DNS__RSA_FIELDS];

/* Gives a key that nobody else knows yet its secret, if the two belong together. */
int dns__key_set_secret(struct dns_key *key, const struct dns__numbers *numbers,
                        struct gtm_error *err) GTM_MUST_CHECK;
bool dns__key_get_secret(const struct dns_key *key, struct dns__numbers *out);

/* OpenSSL's form of the key in key->rdata; sets info.signature_bytes. */
int dns__key_load_public(struct dns_key *key, struct gtm_error *err) GTM_MUST_CHECK;
/* A new secret, and its public part as it stands in the rdata. NULL: OpenSSL failed. */
EVP_PKEY *dns__key_generate(enum dns_algorithm algorithm, uint8_t *out, size_t *ret_len);

/* The text of a key file, bounded, in a copy of its own with look-alike glyphs folded. The caller
 * closes it in either case. */
struct gtm_text;
int dns__key_text_open(struct gtm_text *clean, const char *text, size_t len, size_t *ret_len,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Base64 with blanks and line ends anywhere. false: it is none, or more than cap octets. */
bool dns__key_base64(const char *text, size_t len, uint8_t *out, size_t cap, size_t *ret_len);
/* The number of an algorithm's name, -1: none. */
int dns__algorithm_by_name(const char *name, size_t len);

#endif
