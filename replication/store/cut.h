/* SPDX-License-Identifier: Apache-2.0
 *
 * Notices that this process is on the losing side of a partition. A failover does not wait for that
 * side, so its names, proxies and health checks must stop leading to the old primary by themselves.
 *
 * No successor writes before the primary has been silent for failover.after. So a group counts as
 * cut off when, for that long, neither etcd has been heard nor enough of the standbys that the
 * primary needs have accepted a connection, while another member still does. It stays so until etcd
 * or those standbys are back. The loss of etcd alone changes nothing, and neither does a member
 * that this process has never reached, as behind a firewall. At most 128 members are tried at a
 * time.
 *
 * No proof of safety for writes rests on this. Part of table.c, on its thread; `cuts` may be NULL
 * everywhere.
 */
#ifndef GTM_REPLICATION_STORE_CUT_H
#define GTM_REPLICATION_STORE_CUT_H

#include "replication/store/table.h"

struct repl_cuts;

/* Borrows both. Returns NULL when out of memory. */
struct repl_cuts *repl_cuts_new(struct repl_table *table, const struct repl_table_opts *opts);
void repl_cuts_free(struct repl_cuts *cuts);
/* Notes that a change has arrived from etcd. */
void repl_cuts_heard(struct repl_cuts *cuts);
/* Returns whether that group is cut off. */
bool repl_cuts_has(const struct repl_cuts *cuts, const char *group);

#endif
