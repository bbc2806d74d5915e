/* SPDX-License-Identifier: Apache-2.0
 *
 * See keys.h. What is not written back as it stands is in content.c.
 */
#include "gtm/coord/keys.h"

#include "gtm/coord/store.h"

#include <string.h>

/* In the order of bytes. */
const struct gtm_key_kind gtm_key_kinds[] = {
    {"acts/", GTM_KEY_NO_COPY, NULL},
    {"ahead/", GTM_KEY_NO_COPY, "the history of forecasts"},
    {"archive/drill", GTM_KEY_NO_COPY, "the reports of drills"},
    {"archive/evidence/", GTM_KEY_NO_COPY, "the evidence of operations"},
    {"audit/", GTM_KEY_NO_COPY, NULL},
    {"balance/", GTM_KEY_NO_COPY, NULL}, /* a standalone node's */
    {"blob/", GTM_KEY_NO_COPY, NULL},    /* but in data_dir, for the last revisions */
    {"capacity/", GTM_KEY_KEPT, "floors, mixes and receipts"},
    {"capacity/check/", GTM_KEY_PASSING, NULL},
    {"consent/", GTM_KEY_PASSING, "a second person's consent"}, /* it may have been used since */
    {"cool/", GTM_KEY_KEPT, NULL},
    {"drill/", GTM_KEY_KEPT, "records of drills"},
    {"emergency/", GTM_KEY_KEPT, NULL},
    {"fleet/", GTM_KEY_KEPT, "reports of fleets"},
    {"forecasts/", GTM_KEY_KEPT, NULL},
    /* With the epoch of the old store in them, so that nobody obeys them before every agent has
     * said what it knows: replication/core/found.c. */
    {"group/", GTM_KEY_KEPT, "keys of groups"},
    {"head/", GTM_KEY_KEPT, NULL},
    {"health/", GTM_KEY_KEPT, NULL}, /* a standalone node's */
    {"intent/", GTM_KEY_KEPT, NULL},
    {"intent/next", GTM_KEY_PASSING, NULL}, /* a revision that has proved nothing yet */
    {"intent/rev/", GTM_KEY_KEPT, "revisions of the intent"},
    {"known/", GTM_KEY_KEPT, NULL},
    {"lastgood/", GTM_KEY_KEPT, NULL}, /* a standalone node's */
    {"leader/", GTM_KEY_LEASED, NULL},
    {"load/", GTM_KEY_PASSING, NULL},
    {"lost/", GTM_KEY_KEPT, NULL}, /* a standalone node's */
    {"node/", GTM_KEY_LEASED, NULL},
    {"notice/", GTM_KEY_KEPT, "records of alerts"},
    {"obs/", GTM_KEY_LEASED, NULL},
    {"operation/", GTM_KEY_KEPT, "operations"},
    {"ordered/", GTM_KEY_KEPT, NULL},
    {"override/", GTM_KEY_KEPT, "orders and switches"},
    {"plan/", GTM_KEY_KEPT, "records of plans"},
    {"plan/alive", GTM_KEY_PASSING, NULL},
    {"practice", GTM_KEY_PASSING, NULL},
    {"records/", GTM_KEY_KEPT, "records of zones"},
    {"recovery/", GTM_KEY_KEPT, NULL}, /* a standalone node's */
    {"resign/", GTM_KEY_LEASED, NULL},
    {"resume/", GTM_KEY_PASSING, NULL},
    {"rollout/", GTM_KEY_LEASED, NULL},
    {"roster/", GTM_KEY_KEPT, NULL},
    {"rtt/", GTM_KEY_LEASED, NULL},
    {"run/", GTM_KEY_KEPT, NULL},
    {"scout/", GTM_KEY_PASSING, NULL},
    {"secret/", GTM_KEY_KEPT, "sealed secrets"},
    {"signal/", GTM_KEY_PASSING, "the pushed values of signals"},
    {"signed/", GTM_KEY_KEPT, NULL}, /* also the list of name servers that keys wait for */
    {"store/", GTM_KEY_KEPT, NULL},
    {"trace/", GTM_KEY_KEPT, NULL},
    {"verdict/", GTM_KEY_KEPT, "verdicts"},
    {"view/", GTM_KEY_KEPT, NULL},
    {"zone/", GTM_KEY_KEPT, "keys of zones"},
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
