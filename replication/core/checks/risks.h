/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent finds on its host that does no harm today, and would stop a failover or the agent's
 * next start. It is for people: nothing is decided by it. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_RISKS_H
#define GTM_REPLICATION_CORE_CHECKS_RISKS_H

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
/* The risks in a report, and facts about the agent that gtm needs to warn of others. */
struct repl_risks {
    unsigned count;
    struct repl_risk list[REPL_RISKS_MAX];
    bool surveyed;     /* false until the agent has read its files */
    bool rotates;      /* always set since 0.3.0, whose nodes replace no secret_key without it */
    bool follows_etcd; /* the agent learns etcd's members */
    /* When the agent's certificate and its database server's expire, and the CA of each. These are
     * Unix times; 0 = there is none. */
    int64_t cert_ms, ca_ms, db_cert_ms, db_ca_ms;
    char congestion[16]; /* the host's TCP congestion control; "" = unknown */
};
extern const struct gtm_codec_field repl_risks_fields[];

/* Adds a risk, unless the list is full or has it already. Long texts are cut. */
void repl_risk_add(struct repl_risks *risks, enum repl_risk_kind kind, const char *what,
                   const char *why, int64_t expires_ms);

struct repl_view;
/* Returns how often, in ms, others should try to connect to the member, and writes where
 * (gtm/base/paths.h): its host for members, and with as_client its address for clients. Returns 0
 * while its own agent does not say that it listens, since a failure would then say nothing of the
 * network. It also returns 0 for a member that is leaving or in maintenance, and, without
 * as_client, for one of a REPL_EXEC group. */
unsigned repl_path_check_ms(const struct repl_view *view, int member, bool as_client,
                            char ret_url[REPL_URL_BYTES]);

#endif
