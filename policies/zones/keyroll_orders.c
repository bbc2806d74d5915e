/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for a zone's keys, and the reasons for which they are refused. See keyroll.h.
 */
#include "gtm/base/assert.h"
#include "policies/zones/keyroll_int.h"

static int check_fresh(const struct policy_keyroll *roll, const struct policy_keyroll_key *keys,
                       size_t count, struct gtm_error *err)
{
    if (count == 0)
        return gtm_error_set(err, GTM_EINVAL, "no key is given, and the last key cannot go");
    if (count > 2 || (count == 2 && (keys[0].job & keys[1].job)))
        return gtm_error_set(err, GTM_EINVAL,
                             "two of the keys have the same job, as in the middle of a rollover; "
                             "give one key, or one KSK and one ZSK: those that sign now");
    if (count == 2 && policy_keyroll_algorithm(keys[0].ds) != policy_keyroll_algorithm(keys[1].ds))
        return gtm_error_set(err, GTM_EINVAL,
                             "the KSK and the ZSK have different algorithms, %u and %u; both need "
                             "the same",
                             policy_keyroll_algorithm(keys[0].ds),
                             policy_keyroll_algorithm(keys[1].ds));
    for (size_t i = 0; i < count; i++) {
        unsigned tag = policy_keyroll_tag(keys[i].ds);
        bool twice = i == 1 && tag == policy_keyroll_tag(keys[0].ds);
        for (size_t k = 0; k < roll->keys_count; k++)
            twice = twice || tag == policy_keyroll_tag(roll->keys[k].ds);
        if (twice)
            return gtm_error_set(err, GTM_EINVAL, "two keys have the tag %u; take another key",
                                 tag);
        if (keys[i].job < POLICY_KEYROLL_ZSK || keys[i].job > POLICY_KEYROLL_CSK)
            return gtm_error_set(err, GTM_EINVAL, "key %u has no job", tag);
    }
    return 0;
}

static void add_keys(struct policy_keyroll *roll, const struct policy_keyroll_key *keys,
                     size_t count, enum policy_keyroll_part part)
{
    /* A zone at rest has two keys at most, and check_fresh admits two more. */
    gtm_invariant(roll->keys_count + count <= POLICY_KEYROLL_KEYS_MAX,
                  "the record holds the new keys");
    for (size_t i = 0; i < count; i++) {
        roll->keys[roll->keys_count] = keys[i];
        roll->keys[roll->keys_count++].part = part;
    }
}

/* was: the record before the caller has touched its keys. */
static int order(const struct policy_keyroll *was, struct policy_keyroll *roll,
                 const struct policy_keyroll_world *world, enum policy_keyroll_phase phase)
{
    policy__keyroll_enter(roll, phase, world->now_s);
    (void)policy__keyroll_note(roll, world);
    policy__keyroll_check(was, roll);
    return 0;
}

int policy_keyroll_begin(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         const struct policy_keyroll_key *keys, size_t count, uint32_t key_ttl_s,
                         struct gtm_error *err)
{
    if (policy_keyroll_wants_no_ds(roll))
        return gtm_error_set(err, GTM_ESTATE,
                             "DNSSEC is being turned off for it, and it still has its keys; cancel "
                             "that to stay signed");
    if (policy_keyroll_signs(roll))
        return gtm_error_set(err, GTM_ESTATE, "it has keys already; a key rollover replaces them");
    int rc = check_fresh(roll, keys, count, err);
    if (rc < 0)
        return rc;
    if (count == 1 && keys[0].job != POLICY_KEYROLL_CSK)
        return gtm_error_set(err, GTM_EINVAL, "key %u is a %s; give the zone's %s, too",
                             policy_keyroll_tag(keys[0].ds),
                             keys[0].job == POLICY_KEYROLL_ZSK ? "ZSK" : "KSK",
                             keys[0].job == POLICY_KEYROLL_ZSK ? "KSK" : "ZSK");
    const struct policy_keyroll was = *roll;
    if (roll->step == 0)
        roll->since_s = world->now_s;
    roll->key_ttl_s = key_ttl_s ? key_ttl_s : POLICY_KEYROLL_KEY_TTL_S;
    add_keys(roll, keys, count, POLICY_KEYROLL_STAYS);
    return order(&was, roll, world, POLICY_KEYROLL_SIGNING);
}

static int check_rests(const struct policy_keyroll *roll, struct gtm_error *err)
{
    switch (roll->phase) {
    case POLICY_KEYROLL_SIGNED:
        return 0;
    case POLICY_KEYROLL_UNSIGNED:
        return gtm_error_set(err, GTM_ESTATE, "it is not signed; sign it first");
    case POLICY_KEYROLL_SIGNING:
        return gtm_error_set(err, GTM_ESTATE,
                             "its first signing has not finished; roll the keys afterwards");
    case POLICY_KEYROLL_WITHDRAWING:
        return gtm_error_set(err, GTM_ESTATE,
                             "DNSSEC is being turned off for it; cancel that first");
    default:
        return gtm_error_set(err, GTM_ESTATE, "a key rollover is under way (%s); wait for its end",
                             policy_keyroll_phase_words[roll->phase]);
    }
}

int policy_keyroll_needs(const struct policy_keyroll *roll, unsigned job, unsigned algorithm,
                         enum policy_keyroll_job ret_jobs[2], struct gtm_error *err)
{
    int rc = check_rests(roll, err);
    if (rc < 0)
        return rc;
    bool half = job == POLICY_KEYROLL_ZSK || job == POLICY_KEYROLL_KSK;
    bool other = algorithm && algorithm != policy_keyroll_algorithm(roll->keys[0].ds);
    if (roll->keys_count == 1 && job == POLICY_KEYROLL_ZSK)
        return gtm_error_set(err, GTM_EINVAL,
                             "it has no ZSK, but one key for both jobs, whose DS changes with it; "
                             "roll without zsk");
    ret_jobs[0] = POLICY_KEYROLL_CSK;
    if (roll->keys_count == 1)
        return 1;
    if (half && other)
        return gtm_error_set(err, GTM_EINVAL,
                             "another algorithm needs a new KSK and a new ZSK; roll without %s",
                             policy_keyroll_job_words[job]);
    ret_jobs[0] = job == POLICY_KEYROLL_KSK ? POLICY_KEYROLL_KSK : POLICY_KEYROLL_ZSK;
    ret_jobs[1] = POLICY_KEYROLL_KSK;
    return other || job == POLICY_KEYROLL_CSK ? 2 : 1;
}

int policy_keyroll_roll(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                        const struct policy_keyroll_key *keys, size_t count, struct gtm_error *err)
{
    int rc = check_rests(roll, err);
    if (rc < 0 || (rc = check_fresh(roll, keys, count, err)) < 0)
        return rc;
    const struct policy_keyroll was = *roll;
    struct policy_keyroll next = *roll;
    add_keys(&next, keys, count, POLICY_KEYROLL_COMES);
    unsigned jobs = policy__keyroll_jobs(&next, POLICY_KEYROLL_COMES);
    bool other = policy__keyroll_changes_algorithm(&next);
    for (size_t i = 0; i < roll->keys_count; i++)
        if (other || (next.keys[i].job & jobs))
            next.keys[i].part = POLICY_KEYROLL_GOES;
    if (policy__keyroll_jobs(&next, POLICY_KEYROLL_GOES) != jobs)
        return gtm_error_set(err, GTM_EINVAL,
                             "the last key that signs %s would go; give one key for both jobs, or "
                             "a KSK and a ZSK",
                             jobs == POLICY_KEYROLL_ZSK ? "the DNSKEY set" : "the zone");
    if (world->shared && (jobs & POLICY_KEYROLL_ZSK))
        return gtm_error_set(
            err, GTM_EBLOCKED,
            "another signer publishes the present key, and its DNSKEY set would lack the new one; "
            "end the move first, or with mode keep: unsign, and sign again");
    *roll = next;
    return order(&was, roll, world, other ? POLICY_KEYROLL_PREPARING : POLICY_KEYROLL_PUBLISHING);
}

int policy_keyroll_unsign(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                          struct gtm_error *err)
{
    if (!policy_keyroll_signs(roll))
        return gtm_error_set(err, GTM_ESTATE, "it is not signed");
    if (policy_keyroll_wants_no_ds(roll))
        return gtm_error_set(err, GTM_ESTATE, "DNSSEC is already being turned off for it");
    if (world->shared)
        return gtm_error_set(err, GTM_EBLOCKED,
                             "it has another signer, whose DS the parent would be asked to remove, "
                             "too; end the move first: without other_signers, or with the zone "
                             "taken out of the configuration");
    const struct policy_keyroll was = *roll;
    /* The phase that is left may still tell what is known of the parent. */
    (void)policy__keyroll_note(roll, world);
    policy__keyroll_enter(roll, POLICY_KEYROLL_WITHDRAWING, world->now_s);
    policy__keyroll_check(&was, roll);
    return 0;
}

int policy_keyroll_cancel(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                          struct gtm_error *err)
{
    const struct policy_keyroll was = *roll;
    if (policy_keyroll_wants_no_ds(roll))
        return order(&was, roll, world, roll->was);
    if (roll->phase == POLICY_KEYROLL_SWITCHING || roll->phase == POLICY_KEYROLL_RETIRING)
        return gtm_error_set(err, GTM_ESTATE,
                             "the rollover has switched keys: caches or the parent may count on "
                             "the new key; let it end, and roll again");
    if (roll->phase != POLICY_KEYROLL_PREPARING && roll->phase != POLICY_KEYROLL_PUBLISHING)
        return gtm_error_set(err, GTM_ESTATE, "neither a key rollover nor unsigning is under way");
    for (size_t i = 0; i < roll->keys_count; i++)
        if (roll->keys[i].part == POLICY_KEYROLL_COMES &&
            policy_keyroll_ds_of(&world->parent, &roll->keys[i]))
            return gtm_error_set(
                err, GTM_EBLOCKED,
                "the parent has the DS of the new key %u already; let the rollover end",
                policy_keyroll_tag(roll->keys[i].ds));
    for (size_t i = 0; i < roll->keys_count; i++) {
        enum policy_keyroll_part *part = &roll->keys[i].part;
        if (*part != POLICY_KEYROLL_STAYS)
            *part = *part == POLICY_KEYROLL_COMES ? POLICY_KEYROLL_GOES : POLICY_KEYROLL_COMES;
    }
    /* An algorithm that was published leaves as any other does. */
    bool retires =
        roll->phase == POLICY_KEYROLL_PUBLISHING && policy__keyroll_changes_algorithm(roll);
    return order(&was, roll, world, retires ? POLICY_KEYROLL_RETIRING : POLICY_KEYROLL_SIGNED);
}

int policy_keyroll_vouch(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         uint32_t ds_ttl_s, bool force, struct gtm_error *err)
{
    if (!policy__keyroll_needs_parent(roll))
        return gtm_error_set(err, GTM_ESTATE, "nothing waits for the parent now");
    if (ds_ttl_s > POLICY_KEYROLL_TTL_MAX_S)
        return gtm_error_set(err, GTM_EINVAL, "no cache keeps a DS for more than %u seconds",
                             POLICY_KEYROLL_TTL_MAX_S);
    unsigned tag = 0;
    enum policy_keyroll_for lacks = policy__keyroll_parent_lacks(roll, &world->parent, &tag);
    if (lacks != POLICY_KEYROLL_FOR_NOTHING && world->parent.age_ms <= POLICY_KEYROLL_FRESH_MS &&
        !force)
        return gtm_error_set(err, GTM_EBLOCKED,
                             "%u s ago the DS of key %u was %s; validators would lose the zone. "
                             "Wait, or force it",
                             (unsigned)(world->parent.age_ms / 1000), tag,
                             lacks == POLICY_KEYROLL_FOR_NEW_DS
                                 ? "not at all of the parent's servers"
                                 : "still at the parent");
    (void)policy__keyroll_note(roll, world);
    if (ds_ttl_s > 0 && (!roll->ds_known || ds_ttl_s > roll->ds_ttl_s))
        roll->ds_ttl_s = ds_ttl_s;
    /* A parent that had no DS when it last answered may have got one unseen. */
    roll->ds_known = roll->ds_ttl_s > 0;
    if (roll->parent_ms == 0)
        roll->parent_ms = roll->clock_ms;
    roll->vouched = true;
    roll->forced = force;
    return 0;
}

void policy_keyroll_raise_serial(struct policy_keyroll *roll,
                                 const struct policy_keyroll_world *world, int64_t lead_s)
{
    (void)policy__keyroll_note(roll, world);
    roll->step++;
    roll->since_s -= lead_s;
    roll->moved_s = world->now_s;
    roll->served_ms = 0;
}

int policy_keyroll_waive(struct policy_keyroll *roll, const struct policy_keyroll_world *world,
                         struct gtm_error *err)
{
    if (!policy_keyroll_signs(roll) || roll->phase == POLICY_KEYROLL_SIGNED ||
        policy_keyroll_wants_no_ds(roll))
        return gtm_error_set(err, GTM_ESTATE, "nothing waits for its name servers now");
    (void)policy__keyroll_note(roll, world);
    roll->others_waived = true;
    return 0;
}
