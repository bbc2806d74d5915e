/* SPDX-License-Identifier: Apache-2.0
 *
 * Compares a plan with the disk, and carries out its steps. Each step takes effect whole or not at
 * all, so a run that died is finished by the plan of the next run. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_APPLY_H
#define GTM_CTL_SETUP_APPLY_H

#include "gtm/ctl/setup/plan.h"

/* Sets the state of the steps for files and folders, and adds refusals. Changes nothing on disk. */
void setup_review(struct setup_plan *plan);

/* Carries out one step, and waits for at most timeout_ms. Returns NULL, or why the step failed. */
const char *setup_apply(struct setup_plan *plan, const struct setup_step *step,
                        uint64_t timeout_ms);

#endif
