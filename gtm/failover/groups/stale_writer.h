/* SPDX-License-Identifier: Apache-2.0
 *
 * A node without etcd hears of no failover. It withdraws the writer's name when it has evidence
 * that the primary no longer commits, so that resolvers ask another node. Without such evidence the
 * name stays, because losing etcd must not stop a healthy database.
 *
 * Nodes have no database account. Their evidence is which members accept connections (an agent
 * stops a primary whose write lease has expired), and which primary other nodes name.
 */
#ifndef GTM_FAILOVER_GROUPS_STALE_WRITER_H
#define GTM_FAILOVER_GROUPS_STALE_WRITER_H

#include "replication/core/group.h"

/* What this node's connections to a group's members show. Each field is a set of members. */
struct gtm_member_reach {
    uint32_t local;                 /* in this node's region */
    uint32_t open, refused, silent; /* the outcome of the latest tries */
    uint32_t reached; /* has accepted this node's connections, so no firewall is in the way */
    uint32_t blocked; /* did not accept them while its agent reported that it ran */
};

/* Returns why the DNS name of the writer (own->named) must be withdrawn, as a static text, or NULL.
 * Use it only while the node cannot reach etcd. Pure. */
const char *gtm_writer_why_stale(const struct repl_view *view,
                                 const struct gtm_member_reach *reach);

#endif
