/* SPDX-License-Identifier: Apache-2.0
 *
 * The certificates that the node shows: that of its API (api.tls), of DNS over TLS (dns.tls), of
 * the listener of heartbeats (push.tls) and for browsers (ui.tls). A wrong one keeps no node from
 * answering DNS: whoever needs it waits for the right one, or goes on with what was read before,
 * and a fault says so. Their files are looked at each second, and taken up when they have changed.
 */
#ifndef GTM_DAEMON_CERTIFICATES_H
#define GTM_DAEMON_CERTIFICATES_H

#include "gtm/api/httpd/httpd.h"
#include "gtm/base/diag.h"
#include "gtm/base/err.h"
#include "gtm/model/tables/node.h"

#include <openssl/ssl.h>
#include <stdint.h>

struct gtmd;

enum gtm_certificate {
    GTM_CERTIFICATE_API = 0,
    GTM_CERTIFICATE_DNS,
    GTM_CERTIFICATE_PUSH,
    GTM_CERTIFICATE_UI,
    GTM_CERTIFICATES
};

/* What is in force, in struct gtmd. The control thread's, but for gtm_certificates_check. */
struct gtm_certificates {
    int64_t until_ms[GTM_CERTIFICATES]; /* when it ends, Unix time; 0 = there is none */
    bool wrong[GTM_CERTIFICATES];       /* what the files say is not in force */
    uint64_t seen[GTM_CERTIFICATES];    /* what the files looked like when they were last read */
    uint64_t looked[GTM_CERTIFICATES];  /* … at the last look */
    int64_t read_ms[GTM_CERTIFICATES];  /* when they were read, Unix time */
    uint64_t seen_crl;                  /* the same of api.tls.crl */
};

/* What the files say. Zero-initialise. */
struct gtm_certificate_files {
    unsigned which; /* bits 1 << enum gtm_certificate: those that were read */
    struct gtm_error err[GTM_CERTIFICATES]; /* code 0: it is right */
    int64_t until_ms[GTM_CERTIFICATES];     /* 0: it cannot be used at all */
    struct gtm_api_tls *api;
    SSL_CTX *push, *ui;
};

/* Those of `which` that the node has. Any thread; blocks for the disk. */
void gtm_certificates_read(struct gtm_certificate_files *ret, const struct gtm_node *node,
                           unsigned which);
void gtm_certificates_fini(struct gtm_certificate_files *files);
/* For a reload by an operator: a wrong one is an error while the one in force is good, since it is
 * about to be lost; else a warning, since the rest has nothing to do with it. now NULL: an error.
 * Any thread. */
void gtm_certificates_check(const struct gtm_certificates *now,
                            const struct gtm_certificate_files *files, const char *path,
                            struct gtm_diags *diags);
/* Puts the right ones in force; the others are faults. d->now.node is what the files were read for.
 */
void gtm_certificates_use(struct gtmd *d, struct gtm_certificate_files *files);
/* Each second: reads and uses those whose files have changed, and a new list of revoked ones; now
 * and then also those that are missing, wrong or ended. */
void gtm_certificates_look(struct gtmd *d);
/* Adds the expiry of each that the node has, by its section, as in until_ms. */
void gtm_certificates_list(const struct gtmd *d, struct gtm_json *object);
/* Is there one, and has it not ended? */
bool gtm_certificates_good(const struct gtmd *d, enum gtm_certificate which);

#endif
