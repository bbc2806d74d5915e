/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps etcd's leader out of the regions of primaries (etcd.move_leader). A failover cannot begin
 * before etcd has a leader, and an election with a split vote takes longer than failover.after.
 *
 * With that key, a node's first endpoint is a member in its own region, and its entry (registry.h)
 * names that member. When the member leads and the region has a primary, the node asks it to hand
 * over to a member whose region has none. No node there will move the leader again, so the moves
 * come to an end. A drained region counts like one with a primary, since it may be stopped soon.
 * A drained node's member hands over at once, and is no successor.
 *
 * Any node with the key also asks a slow leader (slow_members.h) to hand over, because the leader's
 * own region cannot tell its lossy link from everybody's. That needs no quorum read or write.
 * Control thread.
 */
#ifndef GTM_CLUSTER_ETCD_LEADER_H
#define GTM_CLUSTER_ETCD_LEADER_H

#include "gtm/cluster/slow_members.h"

#include <stddef.h>
#include <stdint.h>

/* A member of etcd other than the leader. */
struct gtm_etcd_follower {
    bool fails;   /* it has not just answered that it has a leader */
    bool steady;  /* it has answered for longer than a restart takes, and may vote */
    bool offered; /* a node names it as the member of its region */
    bool shunned; /* the region of such a node has a primary, or is drained */
    bool slow;    /* it looks slow, or was slow within the last ten minutes */
    bool faster;  /* it is clearly faster than a slow leader */
    uint64_t round_trip_ms;
};

/* Returns the nearest follower that should lead, or -1 if the leader is to stay. Pure. */
int gtm_etcd_successor(const struct gtm_etcd_follower *followers, size_t count);
/* Returns the member that should replace a slow leader, or -1. members includes the leader. A
 * majority must be faster, since a commit waits for one. Pure. */
int gtm_etcd_faster_successor(const struct gtm_etcd_follower *members, size_t count);

/* Paces the moves away from slow leaders. Zero-initialised. */
struct gtm_etcd_handover {
    uint64_t from, from_ms; /* the id of the last leader that looked slow, and when */
    bool asked;             /* that leader */
    unsigned tries;
    uint64_t next_ms;
};
/* Every second. Returns whether the leader is to be asked now. After a move, by this node or by a
 * quicker one, the next waits ten minutes. A request without effect is repeated sooner. Pure. */
bool gtm_etcd_handover_due(struct gtm_etcd_handover *h, uint64_t leader, bool looks_slow,
                           bool has_successor, uint64_t now_ms);

#endif
