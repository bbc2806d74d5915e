/* SPDX-License-Identifier: Apache-2.0
 *
 * When an agent receives WAL in its database's place. Pure; any thread.
 *
 * A PostgreSQL standby needs about 25 round trips before it acknowledges the first commit of a new
 * primary, and it does not even connect until it has replayed all that it has. Its agent's WAL
 * keeper logs in ahead of need, streams from the exact end of the member's WAL into a file, and
 * acknowledges commits until the standby's own stream has overtaken it.
 *
 * The proof of machine.h holds with "the member" for "its server", because of these invariants:
 *
 *   K1  A keeper acknowledges only WAL that is on its disk, and that continues its server's WAL
 *       without a gap or a fork. So the member holds every write that its keeper has acknowledged.
 *   K2  A keeper streams only from the member that the server would be told to follow, or from the
 *       direct target that it sponsors (handover.c). So it acknowledges for no other primary.
 *   K3  A member is sealed only when its keeper has ended, and its server has replayed what the
 *       keeper held. So a sealed position counts the keeper's WAL, and stays final. A keeper that
 *       runs for the direct target of the same epoch is the one exception (T4 in takeover.c).
 *   K4  A member counts once. The primary accepts keepers only while one acknowledgement is enough,
 *       and that is part of the same setting as the quorum itself (driver.h).
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_KEEPER_H
#define GTM_REPLICATION_CORE_MEMBER_KEEPER_H

#include "replication/core/group.h"

/* Returns the members that this one's keeper should be logged in to, because one of them may soon
 * be the primary; none while all is healthy. `db` is what the last inspection found. */
uint32_t repl_keeper_peers(const struct repl_view *view, int me, const struct repl_database *db);
/* Returns those of them that this member, as their sponsor, may have to notify of its stop or
 * seal. */
uint32_t repl_keeper_targets(const struct repl_view *view, int me, const struct repl_database *db);

#endif
