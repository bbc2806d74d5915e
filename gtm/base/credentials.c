/* SPDX-License-Identifier: Apache-2.0
 *
 * See credentials.h.
 */
#include "gtm/base/credentials.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs_env.h"
#include "gtm/base/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <unistd.h>

#define DAY_MS        INT64_C(86400000)
#define CRITICAL_DAYS 3
#define IN_FILE_MAX   500
#define ISSUERS_MAX   6

static void read_all(const char *path, STACK_OF(X509) * all)
{
    FILE *file = path && all ? fopen(path, "re") : NULL;
    X509 *one;
    if (!file)
        return;
    for (int n = 0; n < IN_FILE_MAX && (one = PEM_read_X509(file, NULL, NULL, NULL)); n++)
        if (sk_X509_push(all, one) <= 0)
            X509_free(one);
    fclose(file);
}

/* The index of the one that expires last, from `first` on; among the issuers of `cert` unless that
 * is NULL. -1: there is none. */
static int latest(STACK_OF(X509) * all, int first, X509 *cert)
{
    int best = -1;
    for (int i = first; i < sk_X509_num(all); i++) {
        X509 *one = sk_X509_value(all, i);
        if ((!cert || X509_check_issued(one, cert) == X509_V_OK) &&
            (best < 0 ||
             gtm_tls_cert_expires_ms(one) >= gtm_tls_cert_expires_ms(sk_X509_value(all, best))))
            best = i;
    }
    return best;
}

static void lower(int64_t *ms, const X509 *cert)
{
    if (cert && (!*ms || gtm_tls_cert_expires_ms(cert) < *ms))
        *ms = gtm_tls_cert_expires_ms(cert);
}

struct gtm_expiry gtm_expiry_of(const char *cert, const char *ca)
{
    struct gtm_expiry expiry = {0};
    STACK_OF(X509) *all = sk_X509_new_null();
    read_all(cert, all);
    X509 *link = sk_X509_value(all, 0);
    int first_ca = sk_X509_num(all);
    bool anchored = false;
    lower(&expiry.cert_ms, link);
    read_all(ca, all);
    for (int depth = 0; link && depth < ISSUERS_MAX; depth++) {
        int issuer = latest(all, 1, link);
        anchored |= issuer >= first_ca;
        link = sk_X509_value(all, issuer);
        lower(&expiry.ca_ms, link);
    }
    if (!anchored)
        lower(&expiry.ca_ms, sk_X509_value(all, latest(all, first_ca, NULL)));
    sk_X509_pop_free(all, X509_free);
    ERR_clear_error(); /* the end of a file counts as one */
    return expiry;
}

void gtm_problem_add_expiry(struct gtm_problem_list *list, const struct gtm_problem *like,
                            const char *what, int64_t expires_ms)
{
    char time[GTM_TIME_TEXT_BYTES];
    int64_t left_ms = expires_ms - list->now_ms;
    if (!expires_ms || left_ms > GTM_PROBLEM_SOON_DAYS * DAY_MS)
        return;
    const struct gtm_problem problem = {left_ms <= CRITICAL_DAYS * DAY_MS ? like->severity
                                                                          : GTM_PROBLEM_WARNING,
                                        "CertificateExpiresSoon", like->subject, like->hint,
                                        expires_ms - GTM_PROBLEM_SOON_DAYS * DAY_MS};
    gtm_problem_add(list, &problem, "%s%s%s %s", what, *what ? " " : "",
                    left_ms > 0 ? "expires" : "has expired", gtm_time_format(expires_ms, time));
}

int gtm_credentials_errno(const char *path)
{
    return path && !gtm_fs_env_name(path) && eaccess(path, R_OK) != 0 ? errno : 0;
}

/* By the text, since that is all that OpenSSL's errors and an agent's report keep of errno. */
const char *gtm_credentials_hint(const char *why, const char *otherwise)
{
    if (strstr(why, strerror(EACCES)))
        return "correct the owner or mode of the file and its folders (chown, chmod), so that the "
               "service's user may read it; a node and an agent on one host each need their own "
               "copy";
    if (strstr(why, "its mode is"))
        return "restrict the file's mode with chmod 0600";
    if (strstr(why, strerror(ENOENT)) || strstr(why, strerror(ENOTDIR)))
        return "put the file back, or correct its path in the node file";
    return otherwise;
}
