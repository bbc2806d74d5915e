/* SPDX-License-Identifier: Apache-2.0
 *
 * See keys.h. What is not written back as it stands is in content.c.
 */
#include "gtm/coord/keys.h"

#include "gtm/coord/store.h"

#include <string.h>

/* In the order of bytes. */
const struct gtm_key_kind gtm_key_kinds[] = {
    {"acts/", GTM_KEY_NO_COPY, NULL, GTM_KEY_NO_RULES},
    {"ahead/", GTM_KEY_NO_COPY, "the history of forecasts", GTM_KEY_DOCUMENT},
    {"archive/drill", GTM_KEY_NO_COPY, "the reports of drills", GTM_KEY_NO_RULES},
    {"archive/evidence/", GTM_KEY_NO_COPY, "the evidence of operations", GTM_KEY_NO_RULES},
    {"audit/", GTM_KEY_NO_COPY, NULL, GTM_KEY_NO_RULES},
    {"balance/", GTM_KEY_NO_COPY, NULL, GTM_KEY_NO_RULES}, /* a standalone node's */
    {"blob/", GTM_KEY_NO_COPY, NULL, GTM_KEY_NO_RULES},    /* data_dir has the latest ones */
    {"capacity/", GTM_KEY_KEPT, "minimum replicas, instance mixes and results of losses",
     GTM_KEY_DOCUMENT},
    {"capacity/check/", GTM_KEY_PASSING, NULL, GTM_KEY_DOCUMENT},
    /* An absent word means that the fleet only advises, so a damaged one must not pass for that. */
    {"capacity/word/", GTM_KEY_KEPT, "modes of scaling targets", GTM_KEY_REFUSES_LATER},
    {"checked/", GTM_KEY_LEASED, NULL, GTM_KEY_DOCUMENT},
    /* It may have been used since. */
    {"consent/", GTM_KEY_PASSING, "a second person's consent", GTM_KEY_DOCUMENT},
    {"cool/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"drill/", GTM_KEY_KEPT, "records of drills", GTM_KEY_DOCUMENT},
    {"emergency/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"fleet/", GTM_KEY_KEPT, "reports of scaling targets", GTM_KEY_DOCUMENT},
    {"forecasts/", GTM_KEY_KEPT, NULL, GTM_KEY_DOCUMENT},
    /* With the epoch of the old store in them, so that nobody obeys them before every agent has
     * said what it knows: replication/core/failover/initialise.c. */
    {"group/", GTM_KEY_KEPT, "keys of groups", GTM_KEY_NO_RULES},
    {"head/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"health/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES}, /* a standalone node's */
    {"host/", GTM_KEY_KEPT, "hosts", GTM_KEY_DOCUMENT},
    {"intent/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    /* A revision that has proved nothing yet. */
    {"intent/next", GTM_KEY_PASSING, NULL, GTM_KEY_NO_RULES},
    {"intent/rev/", GTM_KEY_KEPT, "revisions of the configuration", GTM_KEY_NO_RULES},
    {"invitation/", GTM_KEY_PASSING, NULL, GTM_KEY_DOCUMENT}, /* it may have been used since */
    {"known/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"last/", GTM_KEY_KEPT, NULL, GTM_KEY_DOCUMENT},     /* the last snapshot and the last alert */
    {"lastgood/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES}, /* a standalone node's */
    {"leader/", GTM_KEY_LEASED, NULL, GTM_KEY_NO_RULES},
    {"load/", GTM_KEY_PASSING, NULL, GTM_KEY_DOCUMENT},
    {"lost/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES}, /* a standalone node's */
    {"node/", GTM_KEY_LEASED, NULL, GTM_KEY_NO_RULES},
    {"notice/", GTM_KEY_KEPT, "records of alerts", GTM_KEY_DOCUMENT},
    {"obs/", GTM_KEY_LEASED, NULL, GTM_KEY_NO_RULES},
    {"operation/", GTM_KEY_KEPT, "operations", GTM_KEY_NO_RULES},
    {"ordered/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"override/", GTM_KEY_KEPT, "overrides and switches", GTM_KEY_NO_RULES},
    {"person/", GTM_KEY_KEPT, "people", GTM_KEY_DOCUMENT},
    {"plan/", GTM_KEY_KEPT, "records of plans", GTM_KEY_DOCUMENT},
    {"plan/alive", GTM_KEY_PASSING, NULL, GTM_KEY_DOCUMENT},
    {"practice", GTM_KEY_PASSING, NULL, GTM_KEY_NO_RULES},
    {"records/", GTM_KEY_KEPT, "records of zones", GTM_KEY_NO_RULES},
    {"recovery/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES}, /* a standalone node's */
    {"resign/", GTM_KEY_LEASED, NULL, GTM_KEY_NO_RULES},
    {"resolved/", GTM_KEY_KEPT, "addresses of endpoints", GTM_KEY_DOCUMENT},
    {"resume/", GTM_KEY_PASSING, NULL, GTM_KEY_NO_RULES},
    {"rollout/", GTM_KEY_LEASED, NULL, GTM_KEY_NO_RULES},
    {"roster/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"rtt/", GTM_KEY_LEASED, NULL, GTM_KEY_NO_RULES},
    {"run/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"scout/", GTM_KEY_PASSING, NULL, GTM_KEY_DOCUMENT},
    {"secret/", GTM_KEY_KEPT, "encrypted secrets", GTM_KEY_NO_RULES},
    {"signal/", GTM_KEY_PASSING, "the pushed values of signals", GTM_KEY_DOCUMENT},
    /* Also the list of name servers that keys wait for. */
    {"signed/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"store/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"trace/", GTM_KEY_KEPT, NULL, GTM_KEY_DOCUMENT},
    {"transfer/", GTM_KEY_KEPT, NULL, GTM_KEY_DOCUMENT},
    {"verdict/", GTM_KEY_KEPT, "verdicts", GTM_KEY_NO_RULES},
    {"view/", GTM_KEY_KEPT, NULL, GTM_KEY_NO_RULES},
    {"zone/", GTM_KEY_KEPT, "keys of zones", GTM_KEY_NO_RULES},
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

bool gtm_key_can_wait(const char *key)
{
    static const char *const prefixes[] = {"ahead/", "capacity/allocation/", "capacity/mix/",
                                           "fleet/"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        if (strncmp(key, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}
