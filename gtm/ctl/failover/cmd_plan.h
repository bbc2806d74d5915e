/* SPDX-License-Identifier: Apache-2.0
 *
 * What the commands for operations print about the run of a runbook (`gtmctl plan`). `op` is the
 * API's Operation, and is borrowed. Each function appends to `out`. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_CMD_PLAN_H
#define GTM_CTL_FAILOVER_CMD_PLAN_H

#include "gtm/ctl/show.h"

/* Appends the run's steps, and the evaluation of what a pending approval would start. Appends
 * nothing for another kind of operation. */
void ctl_add_runbook_steps(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *op);
/* Appends the command that approves the waiting step. op must have "approval". */
void ctl_add_runbook_approval(struct gtm_buf *out, const struct gtm_json *op);
/* Appends a command for each step that may be skipped, if there are any. */
void ctl_add_runbook_skips(struct gtm_buf *out, const struct gtm_json *op);

#endif
