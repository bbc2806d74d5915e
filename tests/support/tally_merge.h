/* SPDX-License-Identifier: Apache-2.0
 *
 * Adds one tally of a scout to another.
 */
#ifndef GTM_TESTS_SUPPORT_TALLY_MERGE_H
#define GTM_TESTS_SUPPORT_TALLY_MERGE_H

#include "policies/failover/outage.h"

static inline void policy_tally_merge(struct policy_tally *sum, const struct policy_tally *other)
{
    sum->requests += other->requests;
    sum->failed += other->failed;
    policy_outage_max(&sum->outage, other->outage);
    if (other->worst_us > sum->worst_us)
        sum->worst_us = other->worst_us;
    for (unsigned i = 0; i < POLICY_TALLY_BUCKETS; i++)
        sum->buckets[i] += other->buckets[i];
}

#endif
