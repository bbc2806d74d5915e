/* SPDX-License-Identifier: Apache-2.0
 *
 * What services.c and crowds.c share.
 */
#ifndef GTM_POLICIES_CAPACITY_SERVICES_INT_H
#define GTM_POLICIES_CAPACITY_SERVICES_INT_H

#include "policies/capacity/services.h"

/* Sets `pull` of the service's sites, and makes its `homes`. GTM_ENOMEM. */
int policy__service_homes(struct policy_services *all, size_t service) GTM_MUST_CHECK;

#endif
