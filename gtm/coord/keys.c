/* SPDX-License-Identifier: Apache-2.0
 *
 * See keys.h. What is not written back as it stands is in content.c.
 */
#include "gtm/coord/keys.h"

#include "gtm/coord/store.h"

#include <string.h>

/* In the order of bytes. */
const struct gtm_key_kind gtm_key_kinds[] = {
    {"acts/", GTM_KEY_NO_COPY, NULL, false},
    {"ahead/", GTM_KEY_NO_COPY, "the history of forecasts", true},
    {"archive/drill", GTM_KEY_NO_COPY, "the reports of drills", false},
    {"archive/evidence/", GTM_KEY_NO_COPY, "the evidence of operations", false},
    {"audit/", GTM_KEY_NO_COPY, NULL, false},
    {"balance/", GTM_KEY_NO_COPY, NULL, false}, /* a standalone node's */
    {"blob/", GTM_KEY_NO_COPY, NULL, false},    /* but in data_dir, for the last revisions */
    {"capacity/", GTM_KEY_KEPT, "floors, mixes and receipts", true},
    {"capacity/check/", GTM_KEY_PASSING, NULL, true},
    /* An absent word means that the fleet only advises, so a damaged one must not pass for that. */
    {"capacity/word/", GTM_KEY_KEPT, "modes of fleets", false},
    {"consent/", GTM_KEY_PASSING, "a second person's consent",
     true}, /* it may have been used since */
    {"cool/", GTM_KEY_KEPT, NULL, false},
    {"drill/", GTM_KEY_KEPT, "records of drills", true},
    {"emergency/", GTM_KEY_KEPT, NULL, false},
    {"fleet/", GTM_KEY_KEPT, "reports of fleets", true},
    {"forecasts/", GTM_KEY_KEPT, NULL, true},
    /* With the epoch of the old store in them, so that nobody obeys them before every agent has
     * said what it knows: replication/core/found.c. */
    {"group/", GTM_KEY_KEPT, "keys of groups", false},
    {"head/", GTM_KEY_KEPT, NULL, false},
    {"health/", GTM_KEY_KEPT, NULL, false}, /* a standalone node's */
    {"intent/", GTM_KEY_KEPT, NULL, false},
    {"intent/next", GTM_KEY_PASSING, NULL, false}, /* a revision that has proved nothing yet */
    {"intent/rev/", GTM_KEY_KEPT, "revisions of the intent", false},
    {"known/", GTM_KEY_KEPT, NULL, false},
    {"lastgood/", GTM_KEY_KEPT, NULL, false}, /* a standalone node's */
    {"leader/", GTM_KEY_LEASED, NULL, false},
    {"load/", GTM_KEY_PASSING, NULL, true},
    {"lost/", GTM_KEY_KEPT, NULL, false}, /* a standalone node's */
    {"node/", GTM_KEY_LEASED, NULL, false},
    {"notice/", GTM_KEY_KEPT, "records of alerts", true},
    {"obs/", GTM_KEY_LEASED, NULL, false},
    {"operation/", GTM_KEY_KEPT, "operations", false},
    {"ordered/", GTM_KEY_KEPT, NULL, false},
    {"override/", GTM_KEY_KEPT, "orders and switches", false},
    {"plan/", GTM_KEY_KEPT, "records of plans", true},
    {"plan/alive", GTM_KEY_PASSING, NULL, true},
    {"practice", GTM_KEY_PASSING, NULL, false},
    {"records/", GTM_KEY_KEPT, "records of zones", false},
    {"recovery/", GTM_KEY_KEPT, NULL, false}, /* a standalone node's */
    {"resign/", GTM_KEY_LEASED, NULL, false},
    {"resume/", GTM_KEY_PASSING, NULL, false},
    {"rollout/", GTM_KEY_LEASED, NULL, false},
    {"roster/", GTM_KEY_KEPT, NULL, false},
    {"rtt/", GTM_KEY_LEASED, NULL, false},
    {"run/", GTM_KEY_KEPT, NULL, false},
    {"scout/", GTM_KEY_PASSING, NULL, true},
    {"secret/", GTM_KEY_KEPT, "sealed secrets", false},
    {"signal/", GTM_KEY_PASSING, "the pushed values of signals", true},
    {"signed/", GTM_KEY_KEPT, NULL, false}, /* also the list of name servers that keys wait for */
    {"store/", GTM_KEY_KEPT, NULL, false},
    {"trace/", GTM_KEY_KEPT, NULL, true},
    {"verdict/", GTM_KEY_KEPT, "verdicts", false},
    {"view/", GTM_KEY_KEPT, NULL, false},
    {"zone/", GTM_KEY_KEPT, "keys of zones", false},
};
const size_t gtm_key_kinds_count = sizeof(gtm_key_kinds) / sizeof(gtm_key_kinds[0]);

const struct gtm_key_kind *gtm_key_kind_of(const char *key)
{
    for (size_t i = gtm_key_kinds_count; i-- > 0;) {
        const char *prefix = gtm_key_kinds[i].prefix;
        if (prefix[0] == key[0] && strncmp(key, prefix, strlen(prefix)) == 0)
            return &gtm_key_kinds[i];
    }
    return NULL;
}

bool gtm_key_is_kept(const char *key)
{
    const struct gtm_key_kind *kind = gtm_key_kind_of(key);
    return kind ? kind->fate == GTM_KEY_KEPT : strcmp(key, GTM_STORE_MIRROR_FROM) >= 0;
}
