/* SPDX-License-Identifier: Apache-2.0
 *
 * Probes whether this node reaches a group's primary, and makes its region's vote on that.
 *
 * A probe connects, closes its own side, and waits for the server to close the other. That takes a
 * running server, whereas a handshake takes only a kernel, and it needs no account. A server that
 * locks out hosts which never log in (repl_traits.wants_login) is sent a login to refuse instead.
 *
 * The node votes "down" only while another member answers it, so that a node behind a firewall has
 * no vote. Each group has its own struct gtm_vantage. The executor's thread.
 */
#ifndef GTM_FAILOVER_GROUPS_VANTAGE_H
#define GTM_FAILOVER_GROUPS_VANTAGE_H

#include "gtm/base/loop.h"
#include "replication/core/group.h"

struct gtm_vantage;

/* Creates a prober for a node in `region`, which is copied. Returns NULL when memory runs out. */
struct gtm_vantage *gtm_vantage_new(struct gtm_loop *loop, const char *region);
void gtm_vantage_free(struct gtm_vantage *vantage); /* NULL is fine */
/* Starts and ends probes, and fills in view->probe. Call it ten times a second. Returns true if
 * *ret is a vote that the caller must write under seen/<region>. With `votes` false it returns
 * false, and probes only while a region votes "down" or a failover can still be called off. */
bool gtm_vantage_poll(struct gtm_vantage *vantage, struct repl_view *view, bool votes,
                      struct repl_probe_vote *ret);
/* Returns how long an answer must be overdue before the node votes "down": REPL_VOTE_DOWN_MS for a
 * primary nearby, and longer for a far one, as far as failover.after (after_ms) leaves time.
 * usual_ms is what a probe has taken so far, and dialed_ms what its last connection took to make (0
 * = none was made). Pure. */
uint32_t gtm_vantage_vote_down_ms(uint32_t after_ms, uint32_t usual_ms, uint32_t dialed_ms);

#endif
