/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps etcd's leader out of the regions of primaries (etcd.move_leader). A failover cannot begin
 * before etcd has a leader, and an election with a split vote takes longer than failover.after.
 *
 * With that key, a node's first endpoint is a member in its own region, and its entry (registry.h)
 * names that member. When the member leads and the region has a primary, the node asks it to hand
 * over to a member whose region has none. No node there will move the leader again, so the moves
 * come to an end. A drained region counts like one with a primary, since it may be stopped soon.
 * Control thread.
 */
#ifndef GTM_CLUSTER_ETCD_LEADER_H
#define GTM_CLUSTER_ETCD_LEADER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A member of etcd other than the leader. */
struct gtm_etcd_follower {
    bool fails;   /* it has not just answered that it has a leader */
    bool steady;  /* it has answered for longer than a restart takes, and may vote */
    bool offered; /* a node names it as the member of its region */
    bool shunned; /* the region of such a node has a primary, or is drained */
    uint64_t round_trip_ms;
};

/* Returns the nearest follower that should lead, or -1 if the leader is to stay. Pure. */
int gtm_etcd_successor(const struct gtm_etcd_follower *followers, size_t count);

#endif
