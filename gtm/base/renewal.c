/* SPDX-License-Identifier: Apache-2.0
 *
 * See renewal.h.
 */
#include "gtm/base/renewal.h"

#include "gtm/base/num.h"
#include "gtm/base/tls.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

#define BACKDATE_MS 3600000

struct gtm_validity gtm_validity_of(const X509 *cert)
{
    struct tm from;
    if (!cert || ASN1_TIME_to_tm(X509_get0_notBefore(cert), &from) != 1)
        return (struct gtm_validity){0};
    return (struct gtm_validity){(int64_t)timegm(&from) * 1000, gtm_tls_cert_expires_ms(cert)};
}

struct gtm_renewal gtm_renewal_read(const char *path)
{
    char name[64] = "";
    FILE *file = path ? fopen(path, "re") : NULL;
    if (!file)
        return (struct gtm_renewal){0};
    X509 *cert = PEM_read_X509(file, NULL, NULL, NULL);
    X509 *issuer = cert ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;
    if (cert)
        X509_NAME_get_text_by_NID(X509_get_issuer_name(cert), NID_commonName, name, sizeof(name));
    struct gtm_renewal found = {.cert = gtm_validity_of(cert),
                                .issuer = gtm_validity_of(issuer),
                                .automatic = strcmp(name, GTM_RENEWAL_ISSUER) == 0};
    gtm_cert_serial(issuer, found.issuer_serial);
    X509_free(cert);
    X509_free(issuer);
    fclose(file);
    ERR_clear_error();
    return found;
}

/* It is valid from when the present one was made. So a host whose clock has jumped ahead does not
 * make one that the others take for not valid yet. */
struct gtm_validity gtm_renewal_next(const struct gtm_renewal *have, int64_t now_ms)
{
    int64_t from_ms = gtm_min(now_ms, have->cert.until_ms - GTM_RENEWAL_LIFE_MS) - BACKDATE_MS;
    return (struct gtm_validity){from_ms > have->issuer.from_ms ? from_ms : have->issuer.from_ms,
                                 gtm_min(now_ms + GTM_RENEWAL_LIFE_MS, have->issuer.until_ms)};
}

bool gtm_renewal_due(const struct gtm_renewal *have, int64_t now_ms)
{
    return have->cert.until_ms - now_ms <= GTM_RENEWAL_DUE_MS &&
           have->cert.until_ms < have->issuer.until_ms;
}

bool gtm_renewal_overdue(const struct gtm_renewal *have, int64_t now_ms)
{
    return gtm_renewal_due(have, now_ms) && have->cert.until_ms - now_ms <= GTM_RENEWAL_OVERDUE_MS;
}
