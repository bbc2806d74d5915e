/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of a GroupPlan (deploy/openapi.yaml), as every command shows them.
 */
#ifndef GTM_CTL_PLAN_H
#define GTM_CTL_PLAN_H

#include "gtm/ctl/show.h"

void ctl_plan_gates(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *plan);
/* What waiting has cost, what going on would, and the hash. */
void ctl_plan_forecast(struct gtm_buf *out, const struct gtm_json *plan);
/* The command that approves just this plan. */
void ctl_plan_approval(struct gtm_buf *out, const struct gtm_json *plan);

#endif
