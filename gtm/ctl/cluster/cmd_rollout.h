/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl rollout, and following the one that a change has begun. Exit codes as in commands.h.
 */
#ifndef GTM_CTL_CLUSTER_CMD_ROLLOUT_H
#define GTM_CTL_CLUSTER_CMD_ROLLOUT_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

int ctl_rollout_status(struct ctl *ctl);

bool ctl_rollout_runs(const struct gtm_json *rollout); /* NULL: no */
/* Tells each step of the member "rollout" on standard error until its end, and keeps that member
 * as it is then. Nothing without one, or with --no-wait. CTL_FAILED: taken back; CTL_RUNNING:
 * --timeout is over. */
int ctl_rollout_follow(struct ctl *ctl, struct gtm_json *change);

#endif
