/* SPDX-License-Identifier: Apache-2.0
 *
 * Who may connect to a member, and how replication is protected. Each agent reports what it finds
 * on its host, and gets a summary of the other members' reports, so that the whole group keeps the
 * protection that the owner had on any of them. Nothing here is a secret. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_ACCESS_H
#define GTM_REPLICATION_CORE_MEMBER_ACCESS_H

#include "gtm/model/codec.h"

#define REPL_OPTIONS_BYTES 640
#define REPL_CLIENTS_BYTES 4096
#define REPL_TRUST_BYTES   4096

/* What a server demands of a replication connection, as bits. Documents store the numbers. */
enum repl_protection {
    REPL_BY_TLS = 1,
    REPL_BY_GSSENC = 2,      /* encryption by GSSAPI */
    REPL_BY_CERTIFICATE = 4, /* a client certificate of its CA */
    REPL_BY_NAME = 8,        /* a certificate that names the role */
    REPL_BY_KERBEROS = 16,
    REPL_BY_ALL = 31
};

/* The part of a report that is about access. The three uint16_t hold enum repl_protection. */
struct repl_access {
    bool known;                       /* false: its server has not answered yet */
    bool has_rules;                   /* gtm's rules are written there */
    uint16_t demanded;                /* by the owner's rules on that member */
    uint16_t enforced;                /* by gtm's rules there */
    uint16_t met;                     /* what it can do, both as a primary and as a standby */
    char options[REPL_OPTIONS_BYTES]; /* of the owner's connection for replication */
    char clients[REPL_CLIENTS_BYTES]; /* of the primary: its driver's digest of whom it lets in */
    uint32_t server_id;               /* by which a MySQL primary knows its stream; 0 = unknown */
    uint64_t data_bytes;              /* about what a copy of it takes; 0 = unknown */
    char trust[REPL_TRUST_BYTES];     /* its server's TLS, as in replication/driver/trust.h */
};
extern const struct gtm_codec_field repl_access_fields[];

/* A summary of the other members' last reports, for one member. */
struct repl_peers {
    uint16_t demanded;                /* on any */
    uint16_t enforced;                /* on all that have gtm's rules */
    uint16_t met;                     /* by all */
    uint16_t version;                 /* the primary's major version; 0 = unknown */
    bool leads;                       /* this member is the primary, whatever its server is now */
    bool partial;                     /* in a trial: not all of them have answered it yet */
    char options[REPL_OPTIONS_BYTES]; /* of one that has any, for a member that has none */
    char clients[REPL_CLIENTS_BYTES]; /* the primary's; "" = unknown, or this is the primary */
    uint64_t data_bytes;              /* the primary's; 0 in the same cases */
};
struct repl_view;
/* Fills *ret for member `me`. A trial is a spec that agents only examine, in a dry run before an
 * adoption. If the view is of one, pass the group's spec_revision as `trial`: only reports that
 * answer it then count. Otherwise pass 0. */
void repl_summarise_peers(const struct repl_view *view, int me, int64_t trial,
                          struct repl_peers *ret);

/* Returns the protection that gtm's rules on a member must demand; `own` is that member's report. A
 * new group gets all that the owner demands. One that runs with less gets more only when every
 * member can meet it. */
uint16_t repl_required_protection(const struct repl_access *own, const struct repl_peers *peers);
/* Describes such bits, as "TLS and a client certificate". Returns out. */
#define REPL_PROTECTION_BYTES 112
const char *repl_protection_text(unsigned protection, char out[REPL_PROTECTION_BYTES]);

#endif
