/* SPDX-License-Identifier: Apache-2.0
 *
 * The schedule by which a host renews its certificates. A host that gtmctl join has set up signs
 * them itself, with its host issuer: an intermediate CA that is good for this host only (tls.c).
 * gtmctl renews them, and gtmd warns if that has not happened. Times are Unix times. Any thread.
 */
#ifndef GTM_BASE_RENEWAL_H
#define GTM_BASE_RENEWAL_H

#include "gtm/base/revoked.h"

#include <openssl/x509.h>
#include <stdint.h>

#define GTM_RENEWAL_ISSUER "gtm host issuer" /* its common name */

#define GTM_RENEWAL_DAY_MS  INT64_C(86400000)
#define GTM_RENEWAL_LIFE_MS (90 * GTM_RENEWAL_DAY_MS)
/* These are what is left of a certificate. */
#define GTM_RENEWAL_DUE_MS         (60 * GTM_RENEWAL_DAY_MS)
#define GTM_RENEWAL_OVERDUE_MS     (53 * GTM_RENEWAL_DAY_MS)
#define GTM_RENEWAL_ISSUER_SOON_MS (180 * GTM_RENEWAL_DAY_MS)

/* All zero: there is no certificate. */
struct gtm_validity {
    int64_t from_ms, until_ms;
};
struct gtm_validity gtm_validity_of(const X509 *cert); /* NULL is fine */

/* What a file of certificates says. */
struct gtm_renewal {
    struct gtm_validity cert, issuer; /* of its first and its second certificate */
    bool automatic;                   /* the first is from a host issuer */
    char issuer_serial[GTM_SERIAL_BYTES];
};
/* All zero if path is NULL or cannot be read. Blocks for the disk. */
struct gtm_renewal gtm_renewal_read(const char *path);

/* The validity of the certificate that would follow now. Pure. */
struct gtm_validity gtm_renewal_next(const struct gtm_renewal *have, int64_t now_ms);
/* Whether it is time for that one. It then lasts longer than the present one, whatever the clock
 * says. Pure. */
bool gtm_renewal_due(const struct gtm_renewal *have, int64_t now_ms);
/* Whether it has been time for a week. Pure. */
bool gtm_renewal_overdue(const struct gtm_renewal *have, int64_t now_ms);

#endif
