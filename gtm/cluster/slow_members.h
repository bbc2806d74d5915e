/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the members of etcd that answer, but slowly. A slow leader delays the calls at every
 * member, so their times do not show who is at fault. Two measurements that need no quorum do:
 * - the mean time of a member's disk flushes, from its /metrics;
 * - how many replies to GET /version are late, as after packet loss or on a starved processor.
 *
 * /metrics has about 100 KB, so members are measured only on request, and while one looks slow.
 * Control thread.
 */
#ifndef GTM_CLUSTER_SLOW_MEMBERS_H
#define GTM_CLUSTER_SLOW_MEMBERS_H

#include "gtm/cluster/members.h"

enum gtm_slowness { GTM_NOT_SLOW = 0, GTM_SLOW_DISK, GTM_SLOW_REPLIES };

struct gtm_member_speed {
    bool has_flushes;
    unsigned flush_ms;
    unsigned replies;        /* of the last 32 */
    uint32_t late;           /* a bit for each of them */
    enum gtm_slowness looks; /* by these figures */
    bool slow;               /* it has looked so for about ten seconds */
    uint64_t slow_ms;        /* when it was last slow; monotonic, 0 = never */
};

/* Is the member clearly free of that kind of slowness, which `slow` has? Pure. */
bool gtm_speed_is_better(const struct gtm_member_speed *member, const struct gtm_member_speed *slow,
                         enum gtm_slowness kind);
/* Late replies count only while a majority replies in time, since otherwise this node's own network
 * is the likelier cause. Pure. */
enum gtm_slowness gtm_speed_judge(const struct gtm_member_speed *speeds, size_t count,
                                  size_t index);

struct gtm_slow_members;

/* members is borrowed. NULL: out of memory. */
struct gtm_slow_members *gtm_slow_members_new(struct gtm_loop *loop,
                                              const struct gtm_members *members,
                                              const struct gtm_node_etcd *etcd);
/* Drops all that was measured, because the endpoints have other numbers now. */
void gtm_slow_members_forget(struct gtm_slow_members *all);
void gtm_slow_members_free(struct gtm_slow_members *all); /* NULL is fine */
/* Measures for the next 15 s. Returns whether it has measured long enough to tell. */
bool gtm_slow_members_measure(struct gtm_slow_members *all);
/* Measures if etcd is unreachable, or this node's calls are slow. Every second. */
void gtm_slow_members_second(struct gtm_slow_members *all, bool unreachable);
/* By endpoint; borrowed. */
const struct gtm_member_speed *gtm_slow_members_speeds(const struct gtm_slow_members *all);

#endif
