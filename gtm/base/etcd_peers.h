/* SPDX-License-Identifier: Apache-2.0
 *
 * The certificates that the members of an etcd show each other. etcd names its members' peer URLs,
 * and a handshake there shows each certificate. A member logs a client that it refuses, so that is
 * done once an hour, and once a minute for a certificate that is about to expire. A member that has
 * not shown one yet is tried every ten seconds.
 *
 * The loop's thread. Nothing is learnt of a peer port that this host cannot reach. `peers` may be
 * NULL everywhere.
 */
#ifndef GTM_BASE_ETCD_PEERS_H
#define GTM_BASE_ETCD_PEERS_H

#include "gtm/base/paths.h"
#include "gtm/base/problems.h"

struct gtm_etcd_peers;

/* tls: as for etcd's client port. NULL: out of memory. */
struct gtm_etcd_peers *gtm_etcd_peers_new(struct gtm_loop *loop, const struct gtm_clock *clock,
                                          const struct gtm_http_tls *tls);
void gtm_etcd_peers_free(struct gtm_etcd_peers *peers);
/* Every second, with the client URL of a member; the caller should take them in turn. An etcd
 * with users may ask for the token of one; it is NULL if the caller has none. */
void gtm_etcd_peers_second(struct gtm_etcd_peers *peers, const char *url, const char *token);
/* Appends {peer_url, learner, certificate_expires} of each member that etcd has listed. */
void gtm_etcd_peers_list(const struct gtm_etcd_peers *peers, struct gtm_json *list);
/* Adds CertificateExpiresSoon, but not for a time that is `told` of a client port already: that is
 * the same certificate. The subject is etcd/HOST:PORT. */
void gtm_etcd_peers_problems(const struct gtm_etcd_peers *peers, const int64_t *told_ms,
                             size_t told_count, struct gtm_problem_list *list);

#endif
