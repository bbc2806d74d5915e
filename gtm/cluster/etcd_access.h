/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the TLS ports of etcd that let people in: those that trust a CA of api.tls.ca, or ask for
 * no certificate. The evidence is each port's own handshake, and a finding stands until a later
 * handshake contradicts it or the member is removed. Control thread. Without memory, a port is
 * tried later.
 *
 * CAs are compared by name, because a handshake gives only their names. A port that is known to
 * keep people out is tried every ten minutes, and any other every ten seconds.
 */
#ifndef GTM_CLUSTER_ETCD_ACCESS_H
#define GTM_CLUSTER_ETCD_ACCESS_H

#include "gtm/cluster/members.h"

struct gtm_map;
struct gtm_node;

/* Zero-initialise, then gtm_etcd_access_fini. */
struct gtm_etcd_access {
    struct gtm_map *ports; /* by URL */
    bool joined;           /* gtmctl join has set this host up */
};

void gtm_etcd_access_second(struct gtm_etcd_access *access, const struct gtm_members *members,
                            const struct gtm_node *node);
/* Adds StoreAcceptsUsers. */
void gtm_etcd_access_problems(const struct gtm_etcd_access *access, struct gtm_problem_list *list);
void gtm_etcd_access_fini(struct gtm_etcd_access *access);

#endif
