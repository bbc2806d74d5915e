/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys that an order brings: those that it was given, and those that are made for it. See
 * keyring_int.h.
 */
#include "dns/key/hook.h"
#include "gtm/cluster/cluster.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <string.h>

#define MAKE_TRIES 8 /* one in 65,536 has the tag of another */

static int take_one(struct keyring__job *job, const struct gtm_keyring_given *given)
{
    const char *secret = given->private_text;
    struct dns_key *key = dns_key_parse(job->apex, given->public_text, strlen(given->public_text),
                                        secret, secret ? strlen(secret) : 0, &job->err);
    if (!key)
        return job->err.code = job->err.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EINVAL;
    job->fresh[job->fresh_count++] = (struct keyring__fresh){key, given->hook};
    const struct dns_key_info *info = dns_key_info(key);
    if (!secret == !given->hook)
        return gtm_error_set(&job->err, GTM_EINVAL, "key %u needs its private part, or else a hook",
                             info->tag);
    if (!given->hook)
        return GTM_OK;
    if (info->flags != DNS_KEY_KSK)
        return gtm_error_set(&job->err, GTM_EINVAL,
                             "key %u is a zsk; only a ksk signs seldom enough for a hook",
                             info->tag);
    struct dns_key *hooked = dns_key_with_hook(key, NULL, given->hook, 0, &job->err);
    dns_key_unref(hooked);
    return hooked ? GTM_OK : job->err.code;
}

int keyring__take_given(struct keyring__job *job)
{
    for (size_t i = 0; i < job->order.given_count; i++)
        if (take_one(job, &job->order.given[i]) != GTM_OK)
            return job->err.code;
    return GTM_OK;
}

/* Could every name server open what this node seals? */
int keyring__may_seal(struct keyring__job *job)
{
    struct gtm_keyring *k = job->keyring;
    const char *name;
    void *value;
    if (k->opts.public_only)
        return gtm_error_set(&job->err, GTM_EBLOCKED, "this node holds no keys; ask one that does");
    if (!k->parts.in_cluster)
        return GTM_OK;
    if (k->secret_key_error.code)
        return gtm_error_set(
            &job->err, GTM_EBLOCKED,
            "keys are kept encrypted in etcd, and %.250s. Make one file for all nodes with (umask "
            "077; openssl rand -hex 32 > secret.key), name it in each node file as secret_key: "
            "{file: secret.key}, and restart them one by one",
            k->secret_key_error.text);
    keyring__read_roster(k);
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);) {
        const struct keyring__server *server = value;
        if (server->here && server->reports && !server->public_only &&
            strcmp(name, k->opts.now->node->name) != 0 &&
            strcmp(server->secret_key, k->secret_key.id) != 0)
            return gtm_error_set(
                &job->err, GTM_EBLOCKED,
                "node %s has %s %s, and could not open the keys; give all nodes "
                "the same file, and restart those that get it",
                name, server->secret_key[0] ? "another secret_key than" : "no secret_key, unlike",
                k->opts.now->node->name);
    }
    return GTM_OK;
}

/* A key with the flags of a ksk does both jobs unless a zsk comes or stays beside it. */
static int plan_given(struct keyring__job *job, const struct policy_keyroll *roll)
{
    const struct gtm_keyring_order *order = &job->order;
    size_t ksks = 0;
    bool hook = false;
    job->algorithm = dns_key_info(job->fresh[0].key)->algorithm;
    for (size_t i = 0; i < job->fresh_count; i++) {
        bool ksk = dns_key_info(job->fresh[i].key)->flags == DNS_KEY_KSK;
        job->jobs[i] = ksk ? POLICY_KEYROLL_KSK : POLICY_KEYROLL_ZSK;
        ksks += ksk;
        hook |= job->fresh[i].hook != NULL;
    }
    if (ksks > 1 || job->fresh_count - ksks > 1)
        return gtm_error_set(
            &job->err, GTM_EINVAL,
            "there are several %ss, as in the middle of a rollover; finish it on the "
            "old signer first, or import only the key that signs now",
            ksks > 1 ? "KSK" : "ZSK");
    if (order->algorithm && order->algorithm != job->algorithm)
        return gtm_error_set(&job->err, GTM_EINVAL, "the key is of %s; leave the algorithm out",
                             dns_algorithm_name(job->algorithm));
    if (order->job && job->fresh_count == 1 && order->job != job->jobs[0])
        return gtm_error_set(&job->err, GTM_EINVAL, "the key is no %s, by its flags",
                             policy_keyroll_job_words[order->job]);
    bool split = roll && roll->keys_count == 2;
    if (job->fresh_count > 1 || ksks == 0 ||
        (split && job->algorithm == policy_keyroll_algorithm(roll->keys[0].ds)))
        return GTM_OK;
    job->to_make = split || hook || order->split;
    job->jobs[1] = POLICY_KEYROLL_ZSK;
    job->jobs[0] = job->to_make ? POLICY_KEYROLL_KSK : POLICY_KEYROLL_CSK;
    return GTM_OK;
}

static void plan_new(struct keyring__job *job)
{
    job->jobs[0] = job->order.split ? POLICY_KEYROLL_KSK : POLICY_KEYROLL_CSK;
    job->jobs[1] = POLICY_KEYROLL_ZSK;
    job->to_make = job->order.split ? 2 : 1;
}

static int plan_roll(struct keyring__job *job, const struct keyring__record *record)
{
    const struct gtm_keyring_order *order = &job->order;
    const struct policy_keyroll *roll = &record->roll;
    int count = policy_keyroll_needs(roll, order->job, order->algorithm, job->jobs, &job->err);
    if (count < 0)
        return count;
    if (order->given_count > 0)
        return plan_given(job, roll);
    job->algorithm =
        order->algorithm ? order->algorithm : policy_keyroll_algorithm(roll->keys[0].ds);
    job->to_make = (size_t)count;
    if (order->split && roll->keys_count == 1)
        plan_new(job);
    for (size_t i = 0; i < roll->keys_count; i++)
        if (record->publics[i].hook && (count > 1 || job->jobs[0] != POLICY_KEYROLL_ZSK))
            return gtm_error_set(&job->err, GTM_EBLOCKED,
                                 "its ksk is kept behind the hook %.64s; make the next one there, "
                                 "and give it with --ksk and --hook",
                                 record->publics[i].hook);
    return GTM_OK;
}

int keyring__plan_keys(struct keyring__job *job, const struct keyring__zone *z)
{
    int rc = GTM_OK;
    job->to_make = 0;
    if (job->order.verb == GTM_KEYRING_ROLL) {
        rc = plan_roll(job, z->record);
    } else if (job->order.verb != GTM_KEYRING_SIGN || keyring__signs(z)) {
        return GTM_OK;
    } else if (job->order.given_count > 0) {
        rc = plan_given(job, NULL);
    } else {
        job->algorithm = job->order.algorithm ? job->order.algorithm : DNS_ALG_ECDSAP256;
        plan_new(job);
    }
    job->tags_count = z->record ? z->record->roll.keys_count : 0;
    for (size_t i = 0; i < job->tags_count; i++)
        job->tags[i] = policy_keyroll_tag(z->record->roll.keys[i].ds);
    return rc ? rc : keyring__may_seal(job);
}

static bool is_taken(const struct keyring__job *job, unsigned tag)
{
    bool taken = false;
    for (size_t i = 0; i < job->tags_count; i++)
        taken |= job->tags[i] == tag;
    for (size_t i = 0; i < job->fresh_count; i++)
        taken |= dns_key_info(job->fresh[i].key)->tag == tag;
    return taken;
}

void keyring__make_keys(void *arg)
{
    struct keyring__job *job = arg;
    for (size_t made = 0, tries = 0; made < job->to_make;) {
        bool zsk = job->jobs[job->fresh_count] == POLICY_KEYROLL_ZSK;
        struct dns_key *key = dns_key_make(job->apex, (enum dns_algorithm)job->algorithm,
                                           zsk ? DNS_KEY_ZSK : DNS_KEY_KSK, &job->err);
        if (!key)
            return;
        if (is_taken(job, dns_key_info(key)->tag) && ++tries < MAKE_TRIES) {
            dns_key_unref(key);
            continue;
        }
        job->fresh[job->fresh_count++].key = key;
        made++;
    }
}
