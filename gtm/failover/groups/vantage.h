/* SPDX-License-Identifier: Apache-2.0
 *
 * Does this node reach a group's primary? It connects, closes its own side, and waits for the
 * server to close the other: that takes a server that runs, where a handshake takes only a kernel,
 * and it needs no account. "Down" is said only while another member answers, so that a node behind
 * a firewall has no vote. The executor's thread.
 */
#ifndef GTM_FAILOVER_GROUPS_VANTAGE_H
#define GTM_FAILOVER_GROUPS_VANTAGE_H

#include "gtm/base/loop.h"
#include "replication/core/group.h"

struct gtm_vantage;

/* region is copied. NULL: out of memory. */
struct gtm_vantage *gtm_vantage_new(struct gtm_loop *loop, const char *region);
void gtm_vantage_free(struct gtm_vantage *vantage); /* NULL is fine */
/* Ten times a second: starts and ends probes, and fills in view->probe. A node without a vote
 * probes only while a region votes "down". True: *ret is to be written under seen/<region>. */
bool gtm_vantage_look(struct gtm_vantage *vantage, struct repl_view *view, bool votes,
                      struct repl_sighting *ret);
/* For how long an answer must be overdue before the node votes "down": REPL_DOUBT_MS for a primary
 * nearby and longer for a far one, as far as failover.after leaves time. usual_ms is what a probe
 * has taken so far, dialed_ms what its last connection took to make (0 = none was made). Pure. */
uint32_t gtm_vantage_doubt_ms(uint32_t after_ms, uint32_t usual_ms, uint32_t dialed_ms);

#endif
