/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this module share. See joins.h.
 */
#ifndef GTM_CLUSTER_JOINS_JOINS_INT_H
#define GTM_CLUSTER_JOINS_JOINS_INT_H

#include "gtm/base/renewal.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/coord/docs.h"

struct gtm_joins {
    const struct gtm_host *host;
    struct gtm_joins_opts opts;
    struct gtm_docs docs;
    uint64_t next_ms;           /* monotonic: when the files and the invitations are looked at */
    struct gtm_renewal renewal; /* of api.tls.cert */
    struct gtm_json *host_file; /* or NULL */
    bool etcd_outdated;         /* gtm-etcd.service runs a program that has been replaced */
};

/* How many invitations etcd has; with open_only, how many can still be used. */
size_t joins__count(const struct gtm_joins *joins, bool open_only);
/* The leader's: empties the invitations that have expired, and deletes the old ones. */
void joins__tidy(struct gtm_joins *joins);

/* Writes this host's record if it differs. The leader also forgets the nodes of removed hosts. */
void joins__keep_hosts(struct gtm_joins *joins);
void joins__host_problems(void *joins, struct gtm_problem_list *list);

#endif
