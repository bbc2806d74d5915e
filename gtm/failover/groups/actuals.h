/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's measured data loss and outage, which are shown beside its objectives (targets.rpo and
 * targets.rto) and to whoever approves a failover. They are computed here so that the API, problems
 * and metrics agree. No decision rests on them. Control thread; arguments are borrowed.
 */
#ifndef GTM_FAILOVER_GROUPS_ACTUALS_H
#define GTM_FAILOVER_GROUPS_ACTUALS_H

#include "gtm/base/buf.h"
#include "replication/core/failover/machine.h"

/* Returns the age of the oldest acknowledged write that only the primary holds (with local voters:
 * only its region), or -1 if that is unknown. */
int64_t gtm_group_exposure_ms(const struct repl_view *view);
/* Returns whether targets.rpo is above 0 and gtm_group_exposure_ms exceeds it. */
bool gtm_group_beyond_rpo(const struct repl_view *view);
/* Returns whether the member gave up the primary's role cleanly less than REPL_AWAY_MS ago. Such a
 * member stays stopped until clients know of the move. */
bool gtm_group_just_handed_over(const struct repl_view *view, int member);
/* Writes a sentence that describes the loss (own.loss of a group). Returns out. */
const char *gtm_group_loss_text(const struct repl_loss *loss, char out[REPL_TEXT_BYTES]);

/* Returns for how long the primary has been lost or deposed; -1 if it is neither, or that is
 * unknown. */
int64_t gtm_group_outage_ms(const struct repl_view *view);
/* Appends the text of each gate that blocks an automatic failover now, separated by "; ", without
 * the commands that the gates suggest. */
void gtm_group_add_blockers(const struct repl_world *world, struct gtm_buf *out);

#endif
