/* SPDX-License-Identifier: Apache-2.0
 *
 * What every change of a zone's key record must satisfy, whether time or an operator causes it. The
 * assertions hold for any record that policy_keyroll_read accepts; tests/fuzz/fuzz_keyroll.c checks
 * that. Dropping a zone's keys by force (gtm/zones/keyring/orders.c) starts a new record instead.
 */
#include "gtm/base/assert.h"
#include "policies/zones/keyroll_int.h"

#include <string.h>

static_assert(POLICY_KEYROLL_PHASES <= 32, "a set has a bit for each phase");

#define TO(phase) (1u << POLICY_KEYROLL_##phase)

static bool may_follow(const struct policy_keyroll *was, enum policy_keyroll_phase phase)
{
    static const unsigned next[POLICY_KEYROLL_PHASES] = {
        [POLICY_KEYROLL_UNSIGNED] = TO(SIGNING),
        [POLICY_KEYROLL_SIGNING] = TO(SIGNED) | TO(WITHDRAWING),
        [POLICY_KEYROLL_SIGNED] = TO(PREPARING) | TO(PUBLISHING) | TO(WITHDRAWING),
        [POLICY_KEYROLL_PREPARING] = TO(PUBLISHING) | TO(SIGNED) | TO(WITHDRAWING),
        [POLICY_KEYROLL_PUBLISHING] = TO(SWITCHING) | TO(RETIRING) | TO(SIGNED) | TO(WITHDRAWING),
        [POLICY_KEYROLL_SWITCHING] = TO(RETIRING) | TO(SIGNED) | TO(WITHDRAWING),
        [POLICY_KEYROLL_RETIRING] = TO(SIGNED) | TO(WITHDRAWING),
        [POLICY_KEYROLL_WITHDRAWING] = TO(UNSIGNED)};
    return (next[was->phase] >> phase & 1) ||
           (policy_keyroll_wants_no_ds(was) && phase == was->was);
}

static bool publishes(const struct policy_keyroll *roll, const struct policy_keyroll_key *key)
{
    for (size_t i = 0; i < roll->keys_count; i++)
        if (memcmp(roll->keys[i].ds, key->ds, sizeof key->ds) == 0 &&
            policy_keyroll_duty(roll, i).published)
            return true;
    return false;
}

/* Resolvers combine records of two neighbouring steps, from their caches or from two servers. */
static void check_keys(const struct policy_keyroll *was, const struct policy_keyroll *roll)
{
    bool signs_zone = false, signs_keys = false;
    for (size_t i = 0; i < roll->keys_count; i++) {
        struct policy_keyroll_duty duty = policy_keyroll_duty(roll, i);
        bool known = duty.published && publishes(was, &roll->keys[i]);
        /* A DS for a key that a cached DNSKEY set lacks makes the zone bogus (RFC 6781 4.1.2). */
        gtm_invariant(!duty.wants_ds || known, "a key is published before its DS is asked for");
        signs_zone |= known && duty.signs_zone;
        signs_keys |= known && duty.signs_keys;
    }
    /* Pre-publication (RFC 6781 4.1.1.1): a cached DNSKEY set must validate new signatures. */
    gtm_invariant(!policy_keyroll_signs(was) || (signs_zone && signs_keys),
                  "a key stops signing, or is removed, only after its successor is published");
    /* Every node would refuse the record as damaged. */
    gtm_invariant_debug(policy__keyroll_keys_fit(roll), "a record that is written can be read");
}

void policy__keyroll_check(const struct policy_keyroll *was, const struct policy_keyroll *roll)
{
    /* All waits are measured on it. */
    gtm_invariant(roll->clock_ms >= was->clock_ms, "the record's clock never goes back");
    if (roll->phase == was->phase)
        return;
    /* In particular, a zone is unsigned only after its DS was withdrawn (RFC 8078 4). */
    gtm_invariant(may_follow(was, roll->phase), "phases follow each other as keyroll.h draws them");
    /* Name servers report only the number of the step that they serve. */
    gtm_invariant(roll->step == was->step + 1, "each phase is a step of its own");
    gtm_invariant(!roll->parent_ms && !roll->vouched,
                  "what was seen at the parent counts for one phase only");
    if (policy_keyroll_signs(roll) && policy__keyroll_keys_fit(was))
        check_keys(was, roll);
}
