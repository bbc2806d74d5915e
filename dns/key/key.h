/* SPDX-License-Identifier: Apache-2.0
 *
 * One key of a zone (RFC 4034 2): ECDSA P-256, Ed25519 or RSA with SHA-256 from 2048 bits on.
 * Immutable, counted, any thread. The arithmetic is OpenSSL's. No error text shows a secret.
 */
#ifndef DNS_KEY_KEY_H
#define DNS_KEY_KEY_H

#include "gtm/base/buf.h"
#include "gtm/base/err.h"

#include <stddef.h>
#include <stdint.h>

enum dns_algorithm { DNS_ALG_RSASHA256 = 8, DNS_ALG_ECDSAP256 = 13, DNS_ALG_ED25519 = 15 };
#define DNS_KEY_ZSK       256  /* flags */
#define DNS_KEY_KSK       257  /* also of a key that does both jobs */
#define DNS_SIGNATURE_MAX 512  /* octets, of RSA with 4096 bits */
#define DNS_DS_BYTES      36   /* rdata with SHA-256 */
#define DNS_KEY_RDATA_MAX 1040 /* more than RSA with 4096 bits can need */
#define DNS_KEY_TEXT_MAX  65536

struct dns_key;

/* All that make a key return one reference, or NULL and err says why. zone: wire, any case. */
struct dns_key *dns_key_make(const uint8_t *zone, enum dns_algorithm algorithm, uint16_t flags,
                             struct gtm_error *err);
/* From the texts of BIND's two files, K*.key and K*.private. private_text NULL: it cannot sign. */
struct dns_key *dns_key_parse(const uint8_t *zone, const char *public_text, size_t public_len,
                              const char *private_text, size_t private_len, struct gtm_error *err);
/* From the files; path is that of either, or of both without the ending. A private
 * file that everybody may read is refused. Blocks. */
struct dns_key *dns_key_read(const uint8_t *zone, const char *path, struct gtm_error *err);
/* From the rdata of its DNSKEY record: it cannot sign. */
struct dns_key *dns_key_public(const uint8_t *zone, const uint8_t *rdata, size_t len,
                               struct gtm_error *err);

/* The same, from its K*.key alone; path as above. Blocks. */
struct dns_key *dns_key_read_public(const uint8_t *zone, const char *path, struct gtm_error *err);

/* Every DNSKEY record in a text: lines of a zone file, a K*.key, what dig prints (also +short and
 * +multi). Other records are passed over; algorithm and flags are not judged. What fn returns
 * other than 0 ends it, and is returned. GTM_EPARSE with the line, GTM_EINVAL for a key of another
 * zone, GTM_ENOTFOUND when there is none, GTM_ELIMIT. */
typedef int dns_key_record_fn(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *err);
int dns_key_records(const uint8_t *zone, const char *text, size_t len, dns_key_record_fn *fn,
                    void *ctx, struct gtm_error *err) GTM_MUST_CHECK;
/* The tag of any DNSKEY rdata (RFC 4034 B). */
uint16_t dns_key_tag(const uint8_t *rdata, size_t len);
/* Is ds the rdata of a DS for this DNSKEY rdata, by SHA-1, SHA-256 or SHA-384? */
bool dns_key_has_ds(const uint8_t *zone, const uint8_t *rdata, size_t len, const uint8_t *ds,
                    size_t ds_len);
/* "ECDSAP256SHA256"; "unknown" for a number that has no name. */
const char *dns_algorithm_name(unsigned algorithm);

/* Signs with a secret that is kept elsewhere, as dns_key_pen_sign does. May block. */
struct dns_key_outside {
    int (*sign)(void *ctx, const struct dns_key *key, const uint8_t *data, size_t len, uint8_t *out,
                struct gtm_error *err);
    void (*drop)(void *ctx); /* with the key's last reference, or when it cannot be made */
    void *ctx;
};
/* The same key, signing that way. What comes back is verified before it is used. */
struct dns_key *dns_key_with_outside(const struct dns_key *key, const struct dns_key_outside *how,
                                     struct gtm_error *err);

struct dns_key *dns_key_ref(struct dns_key *key);
void dns_key_unref(struct dns_key *key); /* NULL is fine; the last one wipes the secret */

/* Borrowed, for the key's life. */
struct dns_key_info {
    const uint8_t *zone;  /* wire, lower case */
    const uint8_t *rdata; /* of its DNSKEY record */
    uint16_t rdata_len, flags, tag;
    uint16_t signature_bytes; /* the same for all of its signatures */
    uint8_t algorithm;
    uint8_t ds[DNS_DS_BYTES]; /* rdata of its DS record; tells it from any other key */
    bool can_sign;
};
const struct dns_key_info *dns_key_info(const struct dns_key *key);

/* Append the texts that dns_key_parse takes. The caller wipes the private one; false: it has none.
 */
void dns_key_public_text(const struct dns_key *key, struct gtm_buf *out);
bool dns_key_private_text(const struct dns_key *key, struct gtm_buf *out);

/* What one thread needs to sign with a key, again and again. */
struct dns_key_pen;
struct dns_key_pen *dns_key_pen_new(struct dns_key *key, struct gtm_error *err);
void dns_key_pen_free(struct dns_key_pen *pen); /* NULL is fine */
/* data: what RFC 4034 3.1.8.1 says is signed. out gets signature_bytes. */
int dns_key_pen_sign(struct dns_key_pen *pen, const uint8_t *data, size_t len, uint8_t *out,
                     struct gtm_error *err) GTM_MUST_CHECK;
bool dns_key_verify(const struct dns_key *key, const uint8_t *data, size_t len,
                    const uint8_t *signature, size_t signature_len);
/* An ECDSA signature as most tools write it (DER), as DNSSEC does (RFC 6605 4). false: it is none.
 */
bool dns_key_ecdsa_from_der(const uint8_t *der, size_t len, uint8_t out[64]);

#endif
