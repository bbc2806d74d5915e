/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems of policies/capacity/mix.h by chance, for tests: the same for the same seed.
 */
#ifndef GTM_TESTS_SUPPORT_MADE_MIX_H
#define GTM_TESTS_SUPPORT_MADE_MIX_H

#include "policies/capacity/mix.h"

struct made_mix {
    size_t sites, offers;
    unsigned instances; /* of the smallest size, that a site's demand fills at most */
    bool limits;        /* quotas, ceilings, closed pools: there may be no plan */
};
void made_mix(uint64_t seed, const struct made_mix *shape, struct policy_mix *ret);

#endif
