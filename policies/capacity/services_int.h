/* SPDX-License-Identifier: Apache-2.0
 *
 * What services.c needs of cohorts.c. The rules of services.h apply.
 */
#ifndef GTM_POLICIES_CAPACITY_SERVICES_INT_H
#define GTM_POLICIES_CAPACITY_SERVICES_INT_H

#include "policies/capacity/services.h"

/* Computes all->defaults[service], and sets full_weight and passive of its sites. Call it after
 * policy_service_refresh with everything serving. Fails only with GTM_ENOMEM. */
int policy__default_cohorts(struct policy_services *all, size_t service) GTM_MUST_CHECK;

#endif
