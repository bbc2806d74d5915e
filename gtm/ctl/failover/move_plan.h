/* SPDX-License-Identifier: Apache-2.0
 *
 * Formats the plan of a failover, a switchover or an undo, so that all commands show it alike.
 * `plan` is the API's GroupPlan (deploy/openapi.yaml), and is borrowed. Each function appends to
 * `out`. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_MOVE_PLAN_H
#define GTM_CTL_FAILOVER_MOVE_PLAN_H

#include "gtm/ctl/show.h"

/* Appends the table of the plan's safety checks ("gates"). */
void ctl_add_move_gates(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *plan);
/* Appends the outage so far, the expected time, loss and risk of the move, and the plan's hash. */
void ctl_add_move_forecast(struct gtm_buf *out, const struct gtm_json *plan);
/* Appends the command that approves exactly this plan. Use it for a failover that awaits
 * approval. */
void ctl_add_move_approval(struct gtm_buf *out, const struct gtm_json *plan);

#endif
