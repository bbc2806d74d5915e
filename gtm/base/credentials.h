/* SPDX-License-Identifier: Apache-2.0
 *
 * Certificate and key files: when they expire, and what to do when one cannot be used. Any thread.
 */
#ifndef GTM_BASE_CREDENTIALS_H
#define GTM_BASE_CREDENTIALS_H

#include "gtm/base/problems.h"

/* Unix times; 0 = there is no such certificate, or its file cannot be read. */
struct gtm_expiry {
    int64_t cert_ms; /* of the first certificate in `cert` */
    /* The earliest among its issuers, up to the root. Of an issuer that the files hold twice, as
     * during a renewal, the later one counts. If `ca` holds none of them, its latest counts. */
    int64_t ca_ms;
};
/* cert and ca are PEM files, or NULL. Reads up to 500 certificates of each; blocks for the disk. */
struct gtm_expiry gtm_expiry_of(const char *cert, const char *ca);

#define GTM_HINT_RENEW_CA                                                                          \
    "renew the CA or its intermediate, and install it on every host; restart the members of etcd " \
    "one by one, since they read it only at the start"

/* Adds CertificateExpiresSoon from GTM_PROBLEM_SOON_DAYS before expires_ms (0 = unknown). It gets
 * the subject and hint of `like`, and its severity in the last three days. `what` begins the
 * detail, and may be "". */
void gtm_problem_add_expiry(struct gtm_problem_list *list, const struct gtm_problem *like,
                            const char *what, int64_t expires_ms);

/* Why this process cannot read the file; 0 if it can, or if path is NULL or stands for a variable
 * of the environment. Blocks for the disk. */
int gtm_credentials_errno(const char *path);
/* The next step for a file that failed with the error text `why`. Returns a static text if the
 * file cannot be opened, and `otherwise` if its content is wrong. */
const char *gtm_credentials_hint(const char *why, const char *otherwise);

#endif
