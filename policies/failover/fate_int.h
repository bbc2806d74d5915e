/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units behind fate.h share. Pure.
 */
#ifndef GTM_POLICIES_FAILOVER_FATE_INT_H
#define GTM_POLICIES_FAILOVER_FATE_INT_H

#include "policies/failover/fate.h"

#define POLICY__FATE_WORDS ((GTM_REGIONS_MAX + 63) / 64)

static inline void policy__regionset_add(struct policy_regionset *set, size_t region)
{
    set->bits[region / 64] |= UINT64_C(1) << (region % 64);
}

/* Fills in all findings, with the level that they have unless they are accepted. */
void policy__fates_take(struct policy_fates *fates);
/* Adds one, with a text that is new; beyond POLICY_FATE_DOUBTS it is dropped. */
void policy__fate_doubt(struct policy_fates *fates, struct policy_fate_doubt doubt, const char *fmt,
                        ...) GTM_PRINTF(3, 4);
/* "us-east, eu-west and 3 more" */
void policy__fate_regions(const struct gtm_intent *intent, const struct policy_regionset *set,
                          struct gtm_buf *out);
/* The first by which that kind is not accepted; NULL: there is none. */
const struct policy_fate_name *policy__fate_unaccepted(const struct policy_fate *fate,
                                                       enum gtm_fate_kind kind);

#endif
