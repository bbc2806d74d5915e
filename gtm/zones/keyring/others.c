/* SPDX-License-Identifier: Apache-2.0
 *
 * Do the servers in a zone's NS set serve the present step of its keys? Secondaries and other
 * standalone nodes report nothing to the store, so gtm/zones/parents asks them. See keyring_int.h.
 */
#include "gtm/zones/keyring/keyring_int.h"
#include "gtm/zones/parents/parents.h"

#include <stdio.h>

/* What is wrong at that server with the key *ret_tag; NULL: nothing. It may be a step ahead, or two
 * nodes that roll to the same key would wait for each other. */
static const char *lag_of(const struct policy_keyroll *roll, const struct dns_server_answer *answer,
                          unsigned *ret_tag)
{
    for (size_t i = 0; i < roll->keys_count; i++) {
        struct policy_keyroll_duty duty = policy_keyroll_duty(roll, i);
        *ret_tag = policy_keyroll_tag(roll->keys[i].ds);
        bool goes = roll->keys[i].part == POLICY_KEYROLL_GOES;
        bool published = dns_tags_have(&answer->keys, *ret_tag);
        if (goes && !duty.published && published)
            return "still publishes";
        if (!goes && duty.published && !published)
            return "does not publish";
        if (!goes && duty.signs_zone && !dns_tags_have(&answer->signers, *ret_tag))
            return "does not sign with";
    }
    return NULL;
}

/* A node often cannot reach its own public address. That holds nothing back while every name in the
 * NS set can be a node, whose report counts. */
static bool may_be_foreign(const struct dns_servers *servers,
                           const struct policy_keyroll_world *world)
{
    return world->lag_s > 0 || servers->names_count > world->servers_count;
}

void keyring__add_others(const struct gtm_keyring *k, const struct keyring__zone *z,
                         struct keyring__world *w)
{
    struct policy_keyroll_others *others = &w->world.others;
    if (!keyring__signs(z) || z->record->roll.phase == POLICY_KEYROLL_SIGNED)
        return;
    struct gtm_parents_servers seen = gtm_parents_servers(k->parts.parents, z->name);
    /* Keys are often made before the zone moves here: only servers that the parent names count. */
    bool first = z->record->roll.phase == POLICY_KEYROLL_SIGNING;
    if (!seen.asks || (first && !w->watches))
        return;
    if (!seen.servers || seen.age_ms > keyring__now_ms(k) - z->stepped_ms) {
        others->state = POLICY_KEYROLL_OTHERS_UNASKED;
        return;
    }
    others->who = w->other;
    for (size_t i = 0; i < seen.servers->count; i++) {
        const struct dns_server_answer *answer = &seen.servers->answers[i];
        unsigned tag = 0;
        const char *lag = answer->failure ? NULL : lag_of(&z->record->roll, answer, &tag);
        if (lag && (!first || answer->delegated)) {
            others->state = POLICY_KEYROLL_OTHERS_BEHIND;
            snprintf(w->other, sizeof(w->other), "%.250s, which %s key %u", answer->server, lag,
                     tag);
            return;
        }
        if (answer->failure && !first && may_be_foreign(seen.servers, &w->world)) {
            others->state = POLICY_KEYROLL_OTHERS_SILENT;
            snprintf(w->other, sizeof(w->other), "%.250s, which does not answer for the zone",
                     answer->server);
        }
    }
}
