/* SPDX-License-Identifier: Apache-2.0
 *
 * What a policy can ever answer, whatever the states: for who must sign it ahead. Pure; the policy
 * has passed policy_check.
 */
#ifndef GTM_POLICIES_EVER_H
#define GTM_POLICIES_EVER_H

#include "gtm/model/intent.h"

#include <stdbool.h>

/* Every pool and single endpoint that it leads to, through routes, `to` and `backup`; each may come
 * more than once. */
typedef void (*policy_leaf_fn)(void *ctx, const struct gtm_target *leaf);
void policy_leaves(const struct gtm_intent *intent, unsigned policy, policy_leaf_fn fn, void *ctx);

/* Is AAAA of a name with both families empty at some times and not at others (one_site.c)?
 * *ret_region: a site that has IPv4 only; -1 = the backup has. */
bool policy_may_wait_for_ipv4(const struct gtm_intent *intent, unsigned policy, int *ret_region);

#endif
