/* SPDX-License-Identifier: Apache-2.0
 *
 * Which synchronous standbys (voters) must acknowledge a write, and how that set changes. Pure; any
 * thread.
 *
 * At every instant, every set that can acknowledge a write must intersect every set that can seal.
 * So a change takes three commits. First sync.seal is widened to cover both the old quorum and the
 * new one. Then sync.database, the primary's setting, changes. Only when the new voters hold all
 * that the old ones acknowledged is sync.seal narrowed to the new quorum.
 */
#ifndef GTM_REPLICATION_CORE_FAILOVER_VOTERS_H
#define GTM_REPLICATION_CORE_FAILOVER_VOTERS_H

#include "replication/core/group.h"

#define REPL_AWAY_MS      5000u /* a voter is dropped after so much lag or silence */
#define REPL_CAUGHT_UP_MS 1000u /* a standby with less lag can become a voter */

bool repl_quorum_same(struct repl_quorum a, struct repl_quorum b);
/* Returns how many voters a seal needs: N - W + 1. With W = 0 that is more than there are. */
unsigned repl_seal_size(struct repl_quorum seal);
/* Writes the next single change towards the quorum `wanted` to *ret. armed: the primary has
 * confirmed now->version. Returns false if there is nothing to change now. */
bool repl_sync_next(const struct repl_sync *now, bool armed, struct repl_quorum wanted,
                    struct repl_sync *ret);
/* Returns the quorum for that primary when the members of `healthy` can be voters. If those are too
 * few, it has all synchronous members, unless the group has when_no_voter: continue. */
struct repl_quorum repl_quorum_of(const struct repl_spec *spec, int primary, uint32_t healthy);
/* Writes the next change of an ACTIVE group's `sync` to *ret, from its members' reports. Returns
 * false if there is none. */
bool repl_voters_next(const struct repl_view *view, struct repl_sync *ret);

#endif
