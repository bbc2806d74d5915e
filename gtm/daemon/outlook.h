/* SPDX-License-Identifier: Apache-2.0
 *
 * What works now and will not for long: a disk that fills up, certificates that others' trust
 * depends on, a node file that the next start would refuse. Looked at now and then; `problems`
 * tells it. The control thread only; files are small, and on this host.
 */
#ifndef GTM_DAEMON_OUTLOOK_H
#define GTM_DAEMON_OUTLOOK_H

#include <stddef.h>
#include <stdint.h>

struct gtm_json;
struct gtmd;

enum gtm_outlook_cert {
    GTM_OUTLOOK_ETCD_CERT = 0,
    GTM_OUTLOOK_ETCD_CA,
    GTM_OUTLOOK_API_CA,
    GTM_OUTLOOK_CERTS
};
extern const char *const gtm_outlook_cert_words[GTM_OUTLOOK_CERTS]; /* "etcd.tls.cert" */

/* In struct gtmd; zero-initialised: not looked yet. */
struct gtm_outlook {
    uint64_t next_ms;
    int64_t cert_until_ms[GTM_OUTLOOK_CERTS]; /* Unix time; 0 = there is none, or it is not read */
    uint64_t disk_free, disk_total;           /* bytes that gtmd may use where data_dir is */
    uint64_t files_free, files_total;         /* the same of inodes; total 0 = not counted */
    uint64_t node_seen;                       /* what the node file looked like */
    bool node_reading;                        /* on a helper thread, behind a trial */
    int64_t node_wrong_ms; /* since when the next start would refuse it; 0 = no */
    char node_why[600];
    uint64_t credentials_seen; /* what the key, the certificates and the password looked like */
    unsigned same_s, unread_s; /* since these files have changed, and since they were read */
    char key_id[9];            /* of the file of secret_key; "" = it cannot be read */
    unsigned old_secrets;      /* stored ones that need a further key of that file */
    bool several_keys;         /* in that file, as during a rotation */
    char key_why[600];  /* why the file of secret_key would not do for a restart; "" = it would */
    int password_errno; /* of reading etcd.password */
    const char *lack;   /* what the host lacked lately; or NULL */
    unsigned lack_s;    /* for so long that still counts, so that leadership does not flap */
    unsigned behind_s;  /* for so long it has failed to load the active revision */
};

/* Every second; looks at what costs more than a glance every ten. */
void gtm_outlook_second(struct gtmd *d);
/* For gtm_cluster_opts.fault. ctx is the struct gtmd. */
const char *gtm_outlook_fault(void *ctx);
/* A first attempt may fail on any node, so a revision counts as not loaded only after this. */
#define GTM_OUTLOOK_BEHIND_S 5
/* What the node tells others of its certificates and its secret key, as new JSON. Each certificate
 * that is configured has its expiry, or 0 if it cannot be read. ctx is the struct gtmd. Returns
 * NULL before the first look. */
struct gtm_json *gtm_outlook_credentials(void *ctx);
/* Is so little left that it is time to do something? Pure. */
bool gtm_outlook_scarce(uint64_t left, uint64_t total, uint64_t enough);
#define GTM_OUTLOOK_BYTES_ENOUGH (UINT64_C(1) << 30)
#define GTM_OUTLOOK_FILES_ENOUGH 10000

#endif
