/* SPDX-License-Identifier: Apache-2.0
 *
 * A log voter (`holds: log`) is a WAL keeper (keeper.h) without a database. It streams from the
 * primary all the time under the member's own name, and reports as a standby whose position is the
 * end of its last whole record. Pure; any thread.
 *
 * The proof of machine.h needs three things of a voter: it has on disk what it acknowledges, it
 * acknowledges nothing after its seal, and its sealed position is not before any acknowledgement.
 * It does not need the voter to hold a database. K1 to K3 give the first two, and V2 the third:
 *
 *   V1  A log voter is never elected. If it is the furthest, the chosen standby's keeper fetches
 *       the missing WAL from it (the step catchup), and the standby replays that before it is
 *       promoted. So the new primary has every acknowledged write, as after any other seal.
 *   V2  A log voter that a failover needs starts its log again only beyond all that it has
 *       acknowledged on this timeline, so it can fence at every moment. One that has lost its log,
 *       or goes back, is `torn`, and so counts in no seal, until it has passed the place where the
 *       primary's WAL ended at that moment.
 *   V3  It deletes only WAL that the primary and every member that gtm may choose as the next one
 *       have reported to hold. It stops acknowledging rather than delete more. So any of them can
 *       fetch what it lacks.
 *   V4  It cuts off WAL only where the history of an ACTIVE primary has left its timeline.
 *   V5  A new log begins where the slowest of those members has last reported to be, even if it is
 *       away, or else at the primary's oldest WAL. If that is too late for all of them, the log
 *       voter keeps what it has, and acknowledges nothing.
 *
 * V3 and V5 keep a failover possible. A standby that is behind the voter's oldest WAL all the same,
 * such as an async one, or one that was restored from a backup, cannot catch up. So it is not
 * promoted, and the plan names the loss.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_LOG_VOTER_H
#define GTM_REPLICATION_CORE_MEMBER_LOG_VOTER_H

#include "replication/core/group.h"

/* Returns the members with `holds: log`. */
uint32_t repl_log_voters(const struct repl_spec *spec);
/* Returns true if log voters keep the WAL that this member lacks as a standby (V3). */
bool repl_log_is_kept_for(const struct repl_member *member);
/* Returns a synchronous log voter whose oldest WAL that standby has not reached, or REPL_NOBODY. */
int repl_log_gap(const struct repl_view *view, int member);
/* Returns true if a failover among the members of `present` would lose writes that only a log voter
 * has, because none of `targets` can fetch them. If so, `out` says why. */
bool repl_log_is_out_of_reach(const struct repl_view *view, uint32_t present, uint32_t targets,
                              char out[REPL_TEXT_BYTES]);
/* Returns the log voters that cannot fence because they have just started again, but would follow
 * the next primary. */
uint32_t repl_logs_catching_up(const struct repl_view *view);
/* Returns the LSN before which a log voter may delete WAL (V3), or 0 if it must keep all. */
uint64_t repl_log_needed_lsn(const struct repl_view *view);
/* Returns true if gtm uses no log voter, since commits on some member wait for replay. If so, `out`
 * says where, and what to do. out may be NULL. */
bool repl_logs_refused(const struct repl_view *view, char out[REPL_TEXT_BYTES]);

#endif
