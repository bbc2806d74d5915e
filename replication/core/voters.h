/* SPDX-License-Identifier: Apache-2.0
 *
 * Who must hold a write, and how that is changed. At every instant every set that can acknowledge
 * must meet every seal. So what the seal relies on is widened first, until it covers the old
 * setting and the new; then the database changes; and only when the new voters hold all that the
 * old ones acknowledged is the seal narrowed. Pure.
 */
#ifndef GTM_REPLICATION_CORE_VOTERS_H
#define GTM_REPLICATION_CORE_VOTERS_H

#include "replication/core/group.h"

#define REPL_AWAY_MS      5000u /* a voter that lags, or whose agent is silent, so long leaves */
#define REPL_CAUGHT_UP_MS 1000u /* one that lags less comes in */

bool repl_quorum_same(struct repl_quorum a, struct repl_quorum b);
/* How many of its voters a seal needs; more than there are when it has no acks. */
unsigned repl_seal_size(struct repl_quorum seal);
/* The next single change towards `wanted`. armed: as the primary reports it, of now->version.
 * False: there is none now. */
bool repl_sync_next(const struct repl_sync *now, bool armed, struct repl_quorum wanted,
                    struct repl_sync *ret);
/* The quorum for that primary when the members of `well` can be voters. */
struct repl_quorum repl_quorum_of(const struct repl_spec *spec, int primary, uint32_t well);
/* The next change of an ACTIVE group, by what its members report. False: none. */
bool repl_voters_next(const struct repl_view *view, struct repl_sync *ret);

#endif
