/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and certificates as PEM texts, in the form that gtm-make-certs(8) gives them: ECDSA P-256,
 * one year, and ten for the CA. The CA may sign one level of intermediate CAs. Texts belong to the
 * plan; if OpenSSL fails, the plan has `failed` and the text is "". One thread.
 */
#ifndef GTM_CTL_SETUP_CERTS_INT_H
#define GTM_CTL_SETUP_CERTS_INT_H

#include "gtm/ctl/setup/cluster.h"

const char *setup__new_key(struct setup_plan *plan);
/* So many random bytes, 32 at most, in hexadecimal. */
const char *setup__random_hex(struct setup_plan *plan, size_t bytes);

/* These return NULL if a key or certificate that they are given cannot be read, or does not fit. */
const char *setup__new_ca(struct setup_plan *plan, const char *cluster, const char *key);
const char *setup__sign(struct setup_plan *plan, const char *ca, const char *ca_key,
                        const struct setup_identity *who, const char *key);

/* NULL if the certificate belongs to the key, is from the CA and is for `who`; else what is wrong,
 * as in "is not from the cluster's CA". Without `who`, the CA must only be readable. The time of
 * day does not count. */
const char *setup__cert_fault(const struct setup_tls *files, const struct setup_identity *who);
/* From when and until when a certificate is valid, as Unix time in ms; both 0 if it is none. */
void setup__cert_times(const char *cert, int64_t *ret_from_ms, int64_t *ret_until_ms);
/* Whether the text is 64 hexadecimal digits, perhaps with a line end. */
bool setup__secret_ok(const char *text);

#endif
