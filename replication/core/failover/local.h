/* SPDX-License-Identifier: Apache-2.0
 *
 * Local first: a database cluster that stays in its region for as long as it can. Pure; any thread.
 * "The region" is that of own.named, the last member that was open for clients.
 *
 *     prefers_region   a standby in the region takes over before any other. If another member has
 *                      more WAL, it fetches that first (the step catchup)
 *     asks_to_leave    a member elsewhere takes over only after an operator has approved just that
 *     local_voters     commits wait for standbys in the primary's region. Members elsewhere are
 *                      voters only while that region has too few
 *
 * The proof of machine.h is untouched: these settings only rank the members that an election may
 * choose, and choose among the quorums that voters.h may move to. They add these invariants:
 *
 *   L1  While a standby in the region is available and can fetch what it lacks, no standby
 *       elsewhere is elected. This rests on time limits, and no write is lost when one runs out.
 *   L2  An operation whose plan stayed in the region (own.confined) promotes no member elsewhere.
 *       Only an operator's resume or resolve lifts that, and no automatic plan leaves the region.
 *   L3  With local voters, the loss of the whole region leaves no seal. So it needs --accept-loss
 *       or targets.rpo like any other failover without a seal, and is recorded as a loss.
 */
#ifndef GTM_REPLICATION_CORE_FAILOVER_LOCAL_H
#define GTM_REPLICATION_CORE_FAILOVER_LOCAL_H

#include "replication/core/group.h"

/* Returns the members in that one's region, itself included; none for REPL_NOBODY. */
uint32_t repl_region_members(const struct repl_spec *spec, int member);
/* Returns true if the group has local voters, and that primary can commit without another
 * region. */
bool repl_commits_locally(const struct repl_spec *spec, int primary, struct repl_quorum quorum);
/* Returns the age of the oldest write that none of these members has, by the primary's last report.
 * A delayed member does not count. Returns -1 if that is unknown. The group must be initialised. */
int64_t repl_least_lag_ms(const struct repl_view *view, uint32_t members);

#endif
