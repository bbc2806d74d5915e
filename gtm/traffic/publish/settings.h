/* SPDX-License-Identifier: Apache-2.0
 *
 * From node file and intent to what the DNS server needs beside zones: how it answers
 * (dns/answer/settings.h), the TSIG keys, and for each zone the name servers it deals with. Secrets
 * are read from their files here. Immutable once made, counted; read on any thread.
 *
 * Failure modes: a secret that cannot be read or is malformed is a finding that names its file.
 * Secrets never appear in findings.
 */
#ifndef GTM_TRAFFIC_PUBLISH_SETTINGS_H
#define GTM_TRAFFIC_PUBLISH_SETTINGS_H

#include "dns/answer/settings.h"
#include "dns/answer/view.h"
#include "gtm/base/diag.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/node.h"

#include <stddef.h>

struct gtm_settings {
    int refs;
    struct dns_settings *dns;
    struct dns_zone_peers **peers; /* by index of the intent's zones; NULL = none */
    size_t zones_count;
    int64_t tls_expires_ms; /* of the certificate for DNS over TLS, Unix time; 0 = none */
    /* Why a key, by index of the intent's, or the secret of cookies is not what its file says; NULL
     * = it is. */
    char **key_faults;
    size_t keys_count;
    char *cookie_fault;
};

/* The secrets of cookies that nodes share (gtm/cluster/shared_cookie.h). The first makes cookies;
 * count 0: there are none. */
struct gtm_cookie_secrets {
    uint8_t keys[DNS_COOKIE_KEYS_MAX][16];
    unsigned count;
};

/* All borrowed for the call. */
struct gtm_settings_opts {
    const struct gtm_node *node;
    const struct gtm_intent *intent;
    /* Used where the node file names no secret of its own. NULL or none: one of this process. */
    const struct gtm_cookie_secrets *cookies;
    /* NULL: a wrong secret is an error. Else it stops nothing, and findings about secrets go here:
     * a key stays as it is in `previous` (may be NULL), or fits nobody's; cookies go by a secret
     * that is not from a file. */
    struct gtm_diags *faults;
    const struct gtm_settings *previous;
};
/* Reads the files that node and intent name (either may have none). NULL when anything is wrong:
 * diags has all findings. One reference. Blocks for the disk: worker threads, or the start. */
struct gtm_settings *gtm_settings_load(const struct gtm_settings_opts *opts,
                                       struct gtm_diags *diags);
/* Atomic counting, any thread. */
struct gtm_settings *gtm_settings_ref(struct gtm_settings *settings);
void gtm_settings_unref(struct gtm_settings *settings); /* NULL is fine */
/* The key of the intent's keys[index] as the settings hold it, or NULL. */
const struct dns_tsig_key *gtm_settings_key(const struct gtm_settings *settings, size_t index);

#endif
