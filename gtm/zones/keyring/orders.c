/* SPDX-License-Identifier: Apache-2.0
 *
 * What operators order. An order is decided anew after each wait: for its keys, and for a write
 * that came first. See keyring.h.
 */
#include "dns/wire/name.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/zones/keyring/keyring_int.h"
#include "gtm/zones/parents/parents.h"

#include <stdio.h>
#include <string.h>

#define TRIES    20
#define AGAIN_MS 100

static const char *const verbs[GTM_KEYRING_VERBS] = {"zone sign",   "zone roll",  "zone unsign",
                                                     "zone cancel", "zone vouch", "zone backup",
                                                     "node forget"};

static void run(struct keyring__job *job);

void keyring__finish(struct keyring__job *job, struct gtm_json *item, bool changed)
{
    if (!job->err.code && !item)
        gtm_error_set(&job->err, GTM_ENOMEM, "out of memory; see whether it was done");
    if (job->err.code == GTM_ESTATE) /* as the machine refuses */
        job->err.code = GTM_EBLOCKED;
    gtm_json_add_bool(item, "changed", changed);
    gtm_json_add_str(item, "done", job->said);
    job->done(job->arg, item, &job->err);
    for (size_t i = 0; i < job->fresh_count; i++)
        dns_key_unref(job->fresh[i].key);
    gtm_free(job->folder);
    gtm_free(job);
}

#define REFUSE(job, code, ...) gtm_error_set(&(job)->err, (code), __VA_ARGS__)
#define SAY(job, ...)          snprintf((job)->said, sizeof((job)->said), __VA_ARGS__)

static void stop(struct keyring__job *job, int code, const char *text)
{
    REFUSE(job, code, "%s", text);
    keyring__finish(job, NULL, false);
}

/* --- waiting --- */

static void again(struct keyring__job *job)
{
    struct gtm_keyring *k = job->keyring;
    if (++job->tries > TRIES || !k->parts.store) {
        stop(job, GTM_ECONFLICT, "other changes came first, again and again; repeat it");
        return;
    }
    job->again_ms = keyring__now_ms(k) + AGAIN_MS;
    job->next = k->waiting;
    k->waiting = job;
    keyring__soon(k);
}

void keyring__try_again(struct gtm_keyring *k)
{
    struct keyring__job *job = k->waiting, *next;
    for (k->waiting = NULL; job; job = next) {
        next = job->next;
        if (!k->parts.store || keyring__now_ms(k) >= job->again_ms) {
            run(job);
            continue;
        }
        job->next = k->waiting;
        k->waiting = job;
        keyring__soon(k);
    }
}

static void on_made(void *arg)
{
    struct keyring__job *job = arg;
    job->has_keys = true;
    if (job->err.code)
        keyring__finish(job, NULL, false);
    else
        run(job);
}

static void fail_to_write(struct keyring__job *job, const struct gtm_error *err)
{
    if (job->keyring->parts.in_cluster)
        REFUSE(job, GTM_EUNREACHABLE,
               "the change is not confirmed, but may have been stored (%.300s): see gtmctl zone "
               "keys before you repeat it",
               err->text);
    else
        REFUSE(job, GTM_EIO, "its keys cannot be saved, so nothing was changed: %.400s", err->text);
    keyring__finish(job, NULL, false);
}

static void on_written(void *arg, const struct gtm_error *err)
{
    struct keyring__job *job = arg;
    struct gtm_keyring *k = job->keyring;
    const struct keyring__zone *z = keyring__follow(k, job->order.subject);
    if (err->code == GTM_ECONFLICT)
        again(job);
    else if (err->code)
        fail_to_write(job, err);
    else if (k->parts.store && z && z->record)
        keyring__finish(job, keyring__show(k, z), true);
    else
        stop(job, GTM_EUNREACHABLE,
             k->parts.store ? "it is done, but this node has not heard it back from etcd yet; see "
                              "gtmctl zone keys"
                            : "it is done, and gtmd stops");
}

/* --- deciding: each sets change, or job->err; false: nothing is to be written --- */

static size_t machine_keys(const struct keyring__job *job, int64_t now_s,
                           struct policy_keyroll_key ret[GTM_KEYRING_GIVEN_MAX + 2])
{
    for (size_t i = 0; i < job->fresh_count; i++) {
        ret[i] = (struct policy_keyroll_key){.job = job->jobs[i], .made_s = now_s};
        memcpy(ret[i].ds, dns_key_info(job->fresh[i].key)->ds, DNS_DS_BYTES);
    }
    return job->fresh_count;
}

/* Nothing to do, unless the files bring back what is lost. */
static bool sign_again(struct keyring__job *job, struct keyring__zone *z)
{
    const struct policy_keyroll *roll = &z->record->roll;
    const struct gtm_keyring_order *order = &job->order;
    for (size_t i = 0; i < job->fresh_count; i++)
        if (order->given_count > 0 && !keyring__has_key(roll, dns_key_info(job->fresh[i].key)->ds))
            return !REFUSE(job, GTM_EBLOCKED,
                           "it has other keys than %u already; gtmctl zone roll ZONE --import FILE "
                           "replaces them",
                           dns_key_info(job->fresh[i].key)->tag);
    if (order->algorithm && order->algorithm != policy_keyroll_algorithm(roll->keys[0].ds))
        return !REFUSE(
            job, GTM_EBLOCKED,
            "it has keys of %s already; gtmctl zone roll ZONE --algorithm NAME changes that",
            dns_algorithm_name(policy_keyroll_algorithm(roll->keys[0].ds)));
    if (order->split && roll->keys[0].job == POLICY_KEYROLL_CSK)
        return !REFUSE(
            job, GTM_EBLOCKED,
            "it has one key for both jobs already; gtmctl zone roll ZONE --split changes that");
    keyring__open(job->keyring, z);
    bool mends = order->given_count > 0 && (z->unusable || !z->record->fits);
    SAY(job, "%s", mends ? "has its private keys again" : "has its keys already");
    return mends && keyring__may_seal(job) == GTM_OK;
}

/* New keys are right for a move between providers, so this only warns. */
static void warn_of_other_keys(struct keyring__job *job, const struct gtm_zone_conf *conf,
                               const struct policy_keyroll_world *world,
                               const struct policy_keyroll *roll)
{
    if (conf && conf->dnssec.sign && conf->dnssec.mode == GTM_DNSSEC_KEEP)
        return;
    if (policy_keyroll_trust(roll, &world->parent) >= POLICY_KEYROLL_TRUST_OTHER_KEY)
        SAY(job,
            "has its keys, but the parent's DS names key %u: resolvers that validate refuse gtm's "
            "answers until the parent has a DS of the new key",
            policy_keyroll_tag(world->parent.ds[0].rdata));
    else if (job->order.given_count == 0 && keyring__comes_signed(job->keyring, conf))
        SAY(job, "has its keys, but the zone comes signed with others, which the parent's DS "
                 "probably names: give it dnssec: {sign: true, mode: keep}");
}

static bool sign(struct keyring__job *job, struct keyring__zone *z,
                 const struct policy_keyroll_world *world, struct keyring__change *change)
{
    struct policy_keyroll_key keys[GTM_KEYRING_GIVEN_MAX + 2];
    const struct gtm_zone_conf *conf = keyring__conf(job->keyring, z->name);
    if (keyring__signs(z) && !policy_keyroll_wants_no_ds(&change->roll))
        return sign_again(job, z);
    size_t count = machine_keys(job, world->now_s, keys);
    change->begun = conf && conf->dnssec.sign;
    if (job->order.given_count == 1 && count == 1)
        SAY(job, "has its key, for both jobs (if it has a zsk elsewhere, give that too)");
    else
        SAY(job, "has its %s", count == 1 ? "key" : "keys");
    if (policy_keyroll_begin(&change->roll, world, keys, count, 0, &job->err) != GTM_OK)
        return false;
    warn_of_other_keys(job, conf, world, &change->roll);
    return true;
}

static bool answered_anywhere(const struct policy_keyroll_world *world, bool signed_only)
{
    for (size_t i = 0; i < world->servers_count; i++) {
        const struct policy_keyroll_server *server = &world->servers[i];
        if (server->answers && (!signed_only || server->step > 0))
            return true;
    }
    return false;
}

static bool lost_everywhere(struct gtm_keyring *k, const struct keyring__zone *z)
{
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);)
        if (!keyring__word_of(k, value, z).keyless)
            return false;
    return gtm_map_count(k->roster) > 0;
}

/* No name server would ever serve the steps of the way back. */
static bool drop_keys(struct keyring__job *job, struct policy_keyroll *roll, int64_t now_s,
                      const char *why)
{
    *roll = (struct policy_keyroll){.step = roll->step + 1,
                                    .since_s = roll->since_s,
                                    .moved_s = now_s > roll->moved_s ? now_s : roll->moved_s,
                                    .key_ttl_s = roll->key_ttl_s};
    SAY(job, "has no keys any more; %s", why);
    return true;
}

static bool unsign(struct keyring__job *job, const struct keyring__zone *z,
                   const struct policy_keyroll_world *world, struct keyring__change *change)
{
    struct policy_keyroll *roll = &change->roll;
    const struct policy_keyroll_parent *parent = &world->parent;
    const struct gtm_zone_conf *conf = keyring__conf(job->keyring, z->name);
    bool unused = change->begun ? !conf && !answered_anywhere(world, false)
                                : !(conf && conf->dnssec.sign) && !answered_anywhere(world, true);
    bool ours = false;
    for (size_t i = 0; i < parent->ds_count; i++)
        ours |= keyring__has_key(roll, parent->ds[i].rdata);
    keyring__ask_parent(job->keyring, z);
    if (keyring__signs(z) && unused && !(ours && change->begun))
        return drop_keys(job, roll, world->now_s, "no node answered with them");
    bool kept =
        keyring__signs(z) && conf && conf->dnssec.sign && conf->dnssec.mode == GTM_DNSSEC_KEEP;
    if (kept && !ours && conf->names_count == 0)
        return drop_keys(job, roll, world->now_s, "all that it answers is signed by others");
    if (kept && !ours)
        return !REFUSE(job, GTM_EBLOCKED,
                       "its keys sign its dynamic names; take those out of the configuration "
                       "first, so that their placeholders answer");
    bool lost = keyring__signs(z) && lost_everywhere(job->keyring, z);
    if (lost && !ours && job->order.anyway)
        return drop_keys(job, roll, world->now_s, "no node could use them");
    if (lost)
        return !REFUSE(job, GTM_EBLOCKED,
                       "no name server has its private keys, so the way back cannot be signed%s. "
                       "Give them to gtmctl zone sign ZONE --import FILE; or have the DS removed, "
                       "wait for its "
                       "TTL, and add --anyway",
                       ours ? ", and its parent has the DS" : "");
    if (job->order.anyway)
        return !REFUSE(job, GTM_EBLOCKED,
                       "--anyway is only for keys that all name servers have lost");
    if (policy_keyroll_unsign(roll, world, &job->err) != GTM_OK)
        return false;
    SAY(job, "is on its way back to unsigned, and stays signed until then");
    return parent->ds_count == 0 || (job->order.cds && !unused) ||
           !REFUSE(job, GTM_EBLOCKED,
                   "its parent had a DS, of key %u, %u s ago; have the registrar remove it, then "
                   "repeat this%s",
                   policy_keyroll_tag(parent->ds[0].rdata), (unsigned)(parent->age_ms / 1000),
                   unused ? "" : ". If the parent reads CDS, --cds asks it to");
}

static bool decide(struct keyring__job *job, struct keyring__zone *z,
                   const struct policy_keyroll_world *world, struct keyring__change *change)
{
    struct policy_keyroll_key keys[GTM_KEYRING_GIVEN_MAX + 2];
    const struct gtm_keyring_order *order = &job->order;
    switch (order->verb) {
    case GTM_KEYRING_SIGN:
        return sign(job, z, world, change);
    case GTM_KEYRING_ROLL:
        SAY(job, "a key rollover has begun%s",
            gtm_parents_asks_all_servers(job->keyring->parts.parents, z->name)
                ? ""
                : ". Without dns.parent_check, gtm cannot ask the zone's other name servers for "
                  "the new key: if one of them signs by itself, cancel the rollover");
        return policy_keyroll_roll(&change->roll, world, keys,
                                   machine_keys(job, world->now_s, keys), &job->err) == GTM_OK;
    case GTM_KEYRING_UNSIGN:
        return unsign(job, z, world, change);
    case GTM_KEYRING_CANCEL:
        SAY(job, "%s",
            policy_keyroll_wants_no_ds(&change->roll) ? "stays signed" : "keeps its keys");
        return policy_keyroll_cancel(&change->roll, world, &job->err) == GTM_OK;
    default:
        if (order->name_servers) {
            SAY(job, "waits only for gtm's own nodes, until this change of its keys has ended");
            return policy_keyroll_waive(&change->roll, world, &job->err) == GTM_OK;
        }
        SAY(job, "relies on what you have said about its parent");
        return policy_keyroll_vouch(&change->roll, world, order->ds_ttl_s, order->anyway,
                                    &job->err) == GTM_OK;
    }
}

/* --- doing --- */

static void write_or_show(struct keyring__job *job, struct keyring__zone *z,
                          struct keyring__record *next)
{
    struct gtm_keyring *k = job->keyring;
    const struct gtm_keyring_order *order = &job->order;
    if (order->dry_run) {
        const struct keyring__zone would = {
            .name = z->name, .record = next, .got_ms = keyring__now_ms(k)};
        struct gtm_json *item = keyring__show(k, &would);
        size_t len = strlen(job->said);
        if (job->fresh_count > order->given_count)
            snprintf(job->said + len, sizeof(job->said) - len,
                     ". The new key%s only an example: the real run makes another tag and DS",
                     job->fresh_count - order->given_count > 1 ? "s are" : " is");
        keyring__record_free(next);
        keyring__finish(job, item, true);
    } else if (!(z = keyring__zone(k, z->name, true))) {
        keyring__record_free(next);
        REFUSE(job, GTM_ENOMEM, "out of memory");
        keyring__finish(job, NULL, false);
    } else {
        keyring__write(&(struct keyring__write){.keyring = k,
                                                .zone = z,
                                                .record = next,
                                                .verb = verbs[order->verb],
                                                .who = order->who,
                                                .role = order->role,
                                                .why = order->reason,
                                                .done = on_written,
                                                .arg = job});
    }
}

static void carry_out(struct keyring__job *job, struct keyring__zone *z)
{
    struct gtm_keyring *k = job->keyring;
    struct keyring__world w;
    struct keyring__record *next = NULL;
    struct keyring__change change = {.fresh = job->fresh, .fresh_count = job->fresh_count};
    if (z->record) {
        change.roll = z->record->roll;
        change.begun = z->record->begun;
    }
    if (keyring__world(k, z, &w) != GTM_OK)
        REFUSE(job, GTM_ENOMEM, "out of memory");
    else if (decide(job, z, &w.world, &change))
        next = keyring__compose(k, z, &change, &job->err);
    if (next)
        write_or_show(job, z, next);
    else
        keyring__finish(job, job->err.code ? NULL : keyring__show(k, z), false);
}

static int check_store(struct keyring__job *job)
{
    const struct gtm_keyring *k = job->keyring;
    struct gtm_store_status status;
    if (!k->parts.store || !k->opts.acts(k->opts.ctx))
        return REFUSE(job, GTM_EUNREACHABLE, "gtmd is starting or stopping; repeat it");
    if (job->order.verb == GTM_KEYRING_BACKUP)
        return GTM_OK;
    if (!keyring__store_fresh(k))
        return REFUSE(job, GTM_EUNREACHABLE,
                      "this node cannot reach etcd, so nothing was changed; see gtmctl problems");
    gtm_store_status(k->parts.store, &status);
    return k->parts.in_cluster || status.locked
               ? GTM_OK
               : REFUSE(job, GTM_EIO, "nothing can be saved in data_dir; see gtmctl problems");
}

static int check_zone(struct keyring__job *job, const struct keyring__zone *z)
{
    bool signs = job->order.verb == GTM_KEYRING_SIGN;
    if (z->stored == KEYRING__FOREIGN || z->apart || z->stored == KEYRING__LATER)
        return REFUSE(job, GTM_EBLOCKED, "%s; ask another node, and see gtmctl problems",
                      z->stored == KEYRING__LATER ? "a later version of gtmd has written its keys"
                                                  : "this node has other keys than those in etcd");
    if (!z->record && (z->damage || z->record_revision) && !(signs && job->order.given_count > 0))
        return REFUSE(job, GTM_EBLOCKED,
                      "it has keys that cannot be read, and the parent may count on them; see "
                      "gtmctl problems");
    if (!z->record && !signs)
        return REFUSE(
            job, GTM_ENOTFOUND,
            "it has no keys; gtmctl zone sign ZONE makes them, or takes with --import the key "
            "that the parent's DS names");
    const struct gtm_keyring *k = job->keyring;
    size_t most = k->parts.in_cluster ? KEYRING__ZONES_MAX : KEYRING__ALONE_MAX;
    if (k->zones_count >= most && !gtm_map_get(k->by_name, z->name))
        return REFUSE(job, GTM_EBLOCKED, "no more than %zu zones can have or have had keys%s", most,
                      k->parts.in_cluster ? "" : " on a standalone node; more take a cluster");
    return GTM_OK;
}

static void on_forgotten(void *arg, const struct gtm_store_result *result)
{
    struct keyring__job *job = arg;
    struct gtm_error err = {0};
    if (result->code == GTM_ECONFLICT) {
        again(job);
    } else if (result->code) {
        gtm_error_set(&err, result->code, "%s", gtm_err_text(result->code));
        fail_to_write(job, &err);
    } else {
        struct gtm_json *item = gtm_json_object();
        gtm_json_add_str(item, "node", job->order.subject);
        SAY(job, "is forgotten; should it come back, it is waited for again");
        keyring__finish(job, item, true);
    }
}

static void forget(struct keyring__job *job)
{
    struct gtm_keyring *k = job->keyring;
    const struct gtm_keyring_order *order = &job->order;
    char subject[KEYRING__KEY_BYTES];
    keyring__read_roster(k);
    const struct keyring__server *server = gtm_map_get(k->roster, order->subject);
    bool here =
        (server && server->here) || gtm_roster_is_registered(k->parts.store, order->subject);
    if (here || !(server || gtm_roster_knows(k->parts.store, order->subject))) {
        REFUSE(job, here ? GTM_EBLOCKED : GTM_ENOTFOUND, "%s",
               here ? "it is there; only a node that is gone can be forgotten"
                    : "no such node is known; see gtmctl node list");
        keyring__finish(job, NULL, false);
        return;
    }
    snprintf(subject, sizeof(subject), GTM_NODE_KEY_PREFIX "%s", order->subject);
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(k->opts.clock),
                                          .who = order->who,
                                          .role = order->role,
                                          .node = k->opts.now->node->name,
                                          .verb = verbs[order->verb],
                                          .subject = subject,
                                          .why = order->reason};
    int rc =
        order->dry_run ? GTM_OK : keyring__forget(k, order->subject, &entry, on_forgotten, job);
    if (rc || order->dry_run)
        on_forgotten(job, &(struct gtm_store_result){.code = rc});
}

static void run_on(struct keyring__job *job, struct keyring__zone *z)
{
    struct gtm_keyring *k = job->keyring;
    if (job->order.verb == GTM_KEYRING_BACKUP) {
        keyring__backup(job, z);
    } else if (check_zone(job, z) || (!job->has_keys && keyring__plan_keys(job, z))) {
        keyring__finish(job, NULL, false);
    } else if (!job->has_keys && job->to_make > 0) {
        int rc = gtm_loop_work_sure(k->opts.loop, keyring__make_keys, on_made, job);
        if (rc) {
            REFUSE(job, rc, "keys cannot be made now: %s", gtm_err_text(rc));
            keyring__finish(job, NULL, false);
        }
    } else if (z->writing) {
        again(job);
    } else {
        carry_out(job, z);
    }
}

static void run(struct keyring__job *job)
{
    char name[KEYRING__NAME_MAX + 1];
    if (check_store(job) != GTM_OK) {
        keyring__finish(job, NULL, false);
    } else if (job->order.verb == GTM_KEYRING_FORGET) {
        forget(job);
    } else {
        snprintf(name, sizeof(name), "%s", job->order.subject);
        struct keyring__zone unknown = {.name = name}, *z = keyring__follow(job->keyring, name);
        run_on(job, z ? z : &unknown);
    }
}

static int check_name(struct keyring__job *job)
{
    const char *name = job->order.subject;
    size_t len = strlen(name);
    if (len == 0 || len > KEYRING__NAME_MAX || !gtm_store_key_ok(name))
        return REFUSE(job, GTM_EINVAL, "that is no name of a zone");
    if (dns_name_parse(name, len, NULL, job->apex, &len, &job->err) == GTM_OK)
        return GTM_OK;
    gtm_error_wrap(&job->err, "that is no name of a zone");
    return job->err.code = GTM_EINVAL;
}

void gtm_keyring_order(struct gtm_keyring *keyring, const struct gtm_keyring_order *order,
                       gtm_keyring_done_fn *done, void *arg)
{
    struct keyring__job *job = gtm_calloc(1, sizeof(*job));
    if (!job) {
        done(arg, NULL, &(struct gtm_error){.code = GTM_ENOMEM, .text = "out of memory"});
        return;
    }
    job->keyring = keyring;
    job->order = *order;
    job->done = done;
    job->arg = arg;
    if (order->verb != GTM_KEYRING_FORGET && (check_name(job) || keyring__take_given(job)))
        keyring__finish(job, NULL, false);
    else
        run(job);
}
