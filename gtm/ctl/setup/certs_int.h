/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and certificates as PEM texts, with ECDSA P-256 as in gtm-make-certs(8). The CA lasts ten
 * years, and signs users and one issuer for each host. An issuer can sign only for its host's
 * address and node. Texts belong to the plan; if OpenSSL fails, the plan has `failed` and the text
 * is "". One thread.
 *
 * The host CA is the CA's key under a second name, under which it signs only for hosts. etcd trusts
 * that name alone (trust_int.h). An issuer is two certificates, one under each name.
 */
#ifndef GTM_CTL_SETUP_CERTS_INT_H
#define GTM_CTL_SETUP_CERTS_INT_H

#include "gtm/base/renewal.h"
#include "gtm/ctl/setup/cluster.h"

#define SETUP_YEAR_MS (365 * GTM_RENEWAL_DAY_MS)

const char *setup__new_key(struct setup_plan *plan);
/* The key without its passphrase, which is asked for on the terminal; else the text as it is. */
const char *setup__unlock_key(struct setup_plan *plan, const char *pem);
/* So many random bytes, 32 at most, in hexadecimal. */
const char *setup__random_hex(struct setup_plan *plan, size_t bytes);

/* These return NULL if a key or certificate that they are given cannot be read, or does not fit. */
const char *setup__new_ca(struct setup_plan *plan, const char *cluster, const char *key);
/* `cluster` may be NULL here. */
const char *setup__new_ca_for(struct setup_plan *plan, const char *cluster, const char *key,
                              int64_t lasts_ms);
const char *setup__new_host_ca(struct setup_plan *plan, const char *ca, const char *ca_key);
const char *setup__sign(struct setup_plan *plan, const char *ca, const char *ca_key,
                        const struct setup_identity *who, const char *key,
                        struct gtm_validity validity);
/* For a server whose key must be of no use in the cluster, as one from the host's issuer would be.
 */
const char *setup__self_sign(struct setup_plan *plan, const char *key, const char *address);
/* Whether the two, which may be NULL, belong together and, unless the address is NULL, serve it for
 * another year. */
bool setup__cert_serves(const char *cert, const char *key, const char *address);
/* From a little before now, so that a host whose clock is behind accepts it at once. */
struct gtm_validity setup__from_now(int64_t lasts_ms);

/* NULL if the certificate belongs to the key, is from the CA and is for `who`; else what is wrong,
 * as in "is not from the cluster's CA". Without `who`, the CA must only be readable. The time of
 * day does not count. */
const char *setup__cert_fault(const struct setup_tls *files, const struct setup_identity *who);
/* The first certificate of a text, or NULL. X509_free. */
X509 *setup__read_cert(const char *pem);
/* The same as a text, and moves *rest behind it. */
const char *setup__next_cert(struct setup_plan *plan, const char **rest);
enum setup_cert_kind {
    SETUP_CERT_FOREIGN = 0, /* the CA's key has not signed it, or it cannot be read */
    SETUP_CERT_ROOT,
    SETUP_CERT_PERSON, /* or an intermediate CA that could sign one */
    SETUP_CERT_HOST,   /* an issuer, a node, an agent or a member of etcd */
    SETUP_CERT_HOST_CA,
    SETUP_CERT_FROM_HOST_CA
};
enum setup_cert_kind setup__cert_kind(const char *cert, const char *ca);
/* "" for what it lacks. The alternative names are written like "URI:gtm:node/a/b, IP:192.0.2.5". */
struct setup_cert_names {
    const char *common, *alternative;
};
struct setup_cert_names setup__cert_names(struct setup_plan *plan, const char *cert);
bool setup__cert_has_name(struct setup_plan *plan, const char *cert, const char *name);
bool setup__allows_intermediate(const char *ca);
struct gtm_validity setup__validity(const char *cert);
/* Whether `old` is one certificate, and `ca` has the same key and lasts longer. */
bool setup__ca_extends(const char *ca, const char *old);
/* Whether the text is a certificate revocation list in PEM format. */
bool setup__crl_ok(const char *crl);
/* Whether `revoked`, the text of revoked.txt or NULL, has the certificate's serial number. */
bool setup__is_revoked(struct setup_plan *plan, const char *cert, const char *revoked);
/* The line of revoked.txt that revokes it now. */
const char *setup__revoked_line(struct setup_plan *plan, const char *cert);
/* The revocation list for such a text, under the name of `ca`. NULL if the text is damaged. */
const char *setup__new_crl(struct setup_plan *plan, const char *ca, const char *ca_key,
                           const char *revoked, int64_t lasts_ms);
/* Whether the text is 64 hexadecimal digits, perhaps with a line end. */
bool setup__secret_ok(const char *text);

#endif
