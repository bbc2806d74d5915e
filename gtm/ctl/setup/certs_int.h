/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and certificates as PEM texts, with ECDSA P-256 as in gtm-make-certs(8). The CA lasts ten
 * years, and signs users and one issuer for each host. An issuer can sign only for its host's
 * address and node. Texts belong to the plan; if OpenSSL fails, the plan has `failed` and the text
 * is "". One thread.
 */
#ifndef GTM_CTL_SETUP_CERTS_INT_H
#define GTM_CTL_SETUP_CERTS_INT_H

#include "gtm/base/renewal.h"
#include "gtm/ctl/setup/cluster.h"

#define SETUP_YEAR_MS (365 * GTM_RENEWAL_DAY_MS)

const char *setup__new_key(struct setup_plan *plan);
/* So many random bytes, 32 at most, in hexadecimal. */
const char *setup__random_hex(struct setup_plan *plan, size_t bytes);

/* These return NULL if a key or certificate that they are given cannot be read, or does not fit. */
const char *setup__new_ca(struct setup_plan *plan, const char *cluster, const char *key);
const char *setup__sign(struct setup_plan *plan, const char *ca, const char *ca_key,
                        const struct setup_identity *who, const char *key,
                        struct gtm_validity validity);
/* From a little before now, so that a host whose clock is behind accepts it at once. */
struct gtm_validity setup__from_now(int64_t lasts_ms);

/* NULL if the certificate belongs to the key, is from the CA and is for `who`; else what is wrong,
 * as in "is not from the cluster's CA". Without `who`, the CA must only be readable. The time of
 * day does not count. */
const char *setup__cert_fault(const struct setup_tls *files, const struct setup_identity *who);
struct gtm_validity setup__validity(const char *cert);
/* Whether `old` is one certificate, and `ca` has the same key and lasts longer. */
bool setup__ca_extends(const char *ca, const char *old);
/* Whether the text is a certificate revocation list in PEM format. */
bool setup__crl_ok(const char *crl);
/* Whether `revoked`, the text of revoked.txt or NULL, has the certificate's serial number. */
bool setup__is_revoked(struct setup_plan *plan, const char *cert, const char *revoked);
/* Whether the text is 64 hexadecimal digits, perhaps with a line end. */
bool setup__secret_ok(const char *text);

#endif
