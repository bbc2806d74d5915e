/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this module share. See joins.h.
 */
#ifndef GTM_CLUSTER_JOINS_JOINS_INT_H
#define GTM_CLUSTER_JOINS_JOINS_INT_H

#include "gtm/base/renewal.h"
#include "gtm/base/sha.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/coord/docs.h"

/* After a revocation, the host's programs have this long to read of their removal. Then etcd's
 * connections are closed, and at the second time the other nodes have heard if that has failed. */
#define JOINS_DISCONNECT_S 5
#define JOINS_SETTLED_MS   15000

struct gtm_intent;

struct gtm_joins {
    const struct gtm_host *host;
    struct gtm_joins_opts opts;
    struct gtm_docs docs;
    uint64_t next_ms;           /* monotonic: when the files and the invitations are looked at */
    struct gtm_renewal renewal; /* of api.tls.cert */
    struct gtm_json *host_file; /* or NULL */
    bool etcd_outdated;         /* gtm-etcd.service runs a program that has been replaced */

    struct gtm_store_watch *watch;
    bool hosts_changed;
    struct gtm_map *revoked;               /* the serial numbers of all hosts' revoked issuers */
    bool passwords_due;                    /* in some host's document */
    uint64_t lists_look;                   /* of the two revocation lists on the disk */
    char crl_sha256[GTM_SHA256_HEX_BYTES]; /* of api.tls.crl, or "" */
    bool etcd_ignores_list;
    unsigned connected_s; /* for how long etcd may have had connections older than its list */
    struct gtm_error list_error; /* why etcd's list cannot be written */
};

/* How many invitations etcd has; with open_only, how many can still be used. */
size_t joins__count(const struct gtm_joins *joins, bool open_only);
/* The leader's: empties the invitations that have expired, and deletes the old ones. */
void joins__tidy(struct gtm_joins *joins);

/* Writes this host's record if it differs. The leader also forgets the nodes of removed hosts. */
void joins__keep_hosts(struct gtm_joins *joins);
void joins__host_problems(void *joins, struct gtm_problem_list *list);
/* The first member of a database group that is on the host, in that configuration; or NULL. */
const struct gtm_member *joins__find_member(const struct gtm_intent *intent,
                                            const struct gtm_json *hosts,
                                            const struct gtm_json *record, const char **ret_group);

/* Follows the revoked issuers, and keeps etcd's list and this host's own document up to date.
 * `look` says that it is time to try again what has failed. */
void joins__keep_issuers(struct gtm_joins *joins, bool look);
void joins__issuer_problems(const struct gtm_joins *joins, struct gtm_problem_list *list);
/* The leader's: replaces the passwords that a host with a revoked issuer has known. */
void joins__replace_passwords(struct gtm_joins *joins);

#endif
