/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files behind domain.h share while policy_domains_new builds a table. Pure. When memory
 * runs out, a function sets the table's `failed`.
 */
#ifndef GTM_POLICIES_FAILOVER_DOMAIN_INT_H
#define GTM_POLICIES_FAILOVER_DOMAIN_INT_H

#include "policies/failover/domain.h"

#define POLICY__SET_WORDS ((GTM_REGIONS_MAX + 63) / 64)

static inline void policy__regionset_add(struct policy_regionset *set, size_t region)
{
    set->bits[region / 64] |= UINT64_C(1) << (region % 64);
}

/* Fills in all findings, with the level that they have unless they are accepted. The table must
 * have its names and domains. */
void policy__find_losses(struct policy_domains *table);
/* Adds the caveat, with the text that fmt makes. Beyond POLICY_DOMAIN_CAVEATS it is dropped. */
void policy__add_caveat(struct policy_domains *table, struct policy_domain_caveat caveat,
                        const char *fmt, ...) GTM_PRINTF(3, 4);
/* Appends the names of the regions, such as "us-east, eu-west and 3 more". */
void policy__format_regions(const struct gtm_intent *intent, const struct policy_regionset *set,
                            struct gtm_buf *out);
/* Returns the domain's first name for which that kind is not accepted, or NULL. */
const struct policy_domain_name *policy__unaccepted_name(const struct policy_domain *domain,
                                                         enum gtm_fate_kind kind);

#endif
