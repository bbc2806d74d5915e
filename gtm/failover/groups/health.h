/* SPDX-License-Identifier: Apache-2.0
 *
 * The health of a group and of its members, as operators see it. No move rests on it. The last
 * report of a silent agent never counts as the present state. Control thread; arguments are
 * borrowed.
 */
#ifndef GTM_FAILOVER_GROUPS_HEALTH_H
#define GTM_FAILOVER_GROUPS_HEALTH_H

#include "gtm/failover/groups/group_now.h"

/* The message of a node that has no connection to etcd. */
#define GTM_GROUPS_NO_ETCD "this node cannot reach etcd, so what it knows may be old: ask another"

struct gtm_groups;

/* Returns the member's report if it is fresh and this node reaches etcd; otherwise NULL. */
const struct repl_report *gtm_group_live_report(const struct repl_view *view, int member);
/* Returns the primary's present view of a standby, or NULL if there is none. */
const struct repl_follower *gtm_group_follower(const struct repl_view *view, int member);
/* Unless the group is up, appends the reason to `why`. For a group without a writer that includes
 * what the controllers wait for, which is read from `groups`. */
enum gtm_health gtm_group_health(const struct gtm_groups *groups, const struct repl_group *group,
                                 struct gtm_buf *why);
/* Returns how a standby's rules for admitting clients compare with the primary's: "same", "differ",
 * "accepted" or "unknown". Returns NULL for the primary, for a log voter, and for drivers other
 * than PostgreSQL. */
const char *gtm_group_client_rules(const struct repl_view *view, int member);

#endif
