/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks the limits of the policies that names use, alike for the compiler and for validation.
 * Pure; any thread.
 */
#ifndef GTM_POLICIES_USED_H
#define GTM_POLICIES_USED_H

#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

/* Returns false after adding an error to diags for each one that fails policy_check. */
bool policy_check_used(const struct gtm_intent *intent, struct gtm_diags *diags);

#endif
