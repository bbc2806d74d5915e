/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent finds on its host that does no harm today, and would stop a failover or the agent's
 * next start. It is for people: nothing is decided by it. Plain data; pure.
 */
#ifndef GTM_REPLICATION_CORE_RISKS_H
#define GTM_REPLICATION_CORE_RISKS_H

#include "gtm/model/codec.h"

#define REPL_RISKS_MAX 6 /* further ones show when these are fixed */
#define REPL_URL_BYTES 300

enum repl_risk_kind {
    REPL_RISK_UNKNOWN = 0,    /* of a later version */
    REPL_RISK_TLS_FILES,      /* those for etcd cannot be used */
    REPL_RISK_SECRET_KEY,     /* it cannot be read, or is not the group's */
    REPL_RISK_PASSWORD,       /* that for etcd, in the file `what`, cannot be read */
    REPL_RISK_CERTIFICATE,    /* the agent's, in the file `what`, expires */
    REPL_RISK_CA,             /* an issuer of it does */
    REPL_RISK_DB_CERTIFICATE, /* the same two of the database */
    REPL_RISK_DB_CA,
    REPL_RISK_ETCD_PATH,   /* the URL `what` is not reached */
    REPL_RISK_MEMBER_PATH, /* the member `what` is not reached */
    REPL_RISK_KINDS
};
struct repl_risk {
    enum repl_risk_kind kind;
    char what[128], why[224];
    int64_t expires_ms; /* Unix time */
};
struct repl_risks {
    unsigned count;
    struct repl_risk list[REPL_RISKS_MAX];
    bool surveyed;     /* false until the agent has read its files, and from an older agent */
    bool rotates;      /* the agent can read a secret_key with several keys */
    bool follows_etcd; /* the agent learns etcd's members */
    /* When the agent's certificate and its database server's expire, and the CA of each. These are
     * Unix times; 0 = there is none. */
    int64_t cert_ms, ca_ms, db_cert_ms, db_ca_ms;
    char congestion[16]; /* the host's TCP congestion control; "" = unknown */
};
extern const struct gtm_codec_field repl_risks_fields[];

/* Cuts long texts, and leaves out a risk that is there already. */
void repl_risk_add(struct repl_risks *risks, enum repl_risk_kind kind, const char *what,
                   const char *why, int64_t expires_ms);

/* How often others should try to connect to the member, and where (gtm/base/paths.h): members at
 * its host, nodes at its address for clients. 0 = not now: its own agent does not say that it
 * listens, so a failure would say nothing of the network. */
struct repl_view;
unsigned repl_path_to(const struct repl_view *view, int member, bool as_client,
                      char ret_url[REPL_URL_BYTES]);

#endif
