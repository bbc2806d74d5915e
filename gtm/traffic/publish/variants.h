/* SPDX-License-Identifier: Apache-2.0
 *
 * All that the dynamic names of a zone can answer and that is known before any health is: the
 * single records of every endpoint and member, in every form and with every TTL, and what aliases
 * found. Signed ahead, it lets every flip go out at once. Sets of several depend on the states:
 * dns_steer_variants. Any thread.
 */
#ifndef GTM_TRAFFIC_PUBLISH_VARIANTS_H
#define GTM_TRAFFIC_PUBLISH_VARIANTS_H

#include "dns/proof/variants.h"
#include "gtm/traffic/publish/publisher.h"

/* By the slots of the zone. One reference; NULL: err says why. Its size is about that of the
 * zone's tables times their endpoints: count first. */
struct dns_variants *gtm_compiled_variants(const struct gtm_compiled *compiled, size_t zone,
                                           struct gtm_error *err);

/* Upper bounds: endpoints that share an address count each. Sets of several come on top: at one
 * time at most as many again for each way that leads to an endpoint. */
struct gtm_variants_count {
    uint64_t sets; /* of all names together: so many signatures, for each key */
    const struct gtm_dynamic_name *most; /* a name that has the most sets, the intent's; or NULL */
    uint64_t most_sets;
};
/* Makes no set. GTM_ENOMEM. */
int gtm_compiled_variants_count(const struct gtm_compiled *compiled, size_t zone,
                                struct gtm_variants_count *ret) GTM_MUST_CHECK;

#endif
