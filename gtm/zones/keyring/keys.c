/* SPDX-License-Identifier: Apache-2.0
 *
 * From a record's texts to keys that sign, and back. See keyring_int.h.
 */
#include "dns/key/hook.h"
#include "dns/wire/name.h"
#include "gtm/base/hex.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>
#include <string.h>

#define DS_HEX_BYTES (2 * DNS_DS_BYTES + 1)

static_assert(DNS_DS_BYTES == POLICY_KEYROLL_DS_BYTES, "a key is named by its DS");
static_assert(POLICY_KEYROLL_KEYS_MAX <= DNS_KEYSET_MAX, "all keys are served");

void keyring__load_secret_key(struct gtm_keyring *k)
{
    const char *path = k->opts.now->node->secret_key;
    struct gtm_secret_key key = {0};
    struct gtm_error err = {0};
    if (!path)
        gtm_error_set(&err, GTM_ENOTFOUND, "the node file has no secret_key");
    else if (gtm_secret_key_load(path, &key, &err) == GTM_OK)
        k->secret_key = key;
    if (!k->secret_key.id[0] || !err.code) /* one that is loaded stays */
        k->secret_key_error = err;
    gtm_secret_key_clear(&key);
}

/* --- opening --- */

static struct gtm_json *open_secret(const struct gtm_keyring *k, const struct keyring__zone *z,
                                    struct gtm_error *err)
{
    const struct keyring__record *record = z->record;
    char name[KEYRING__KEY_BYTES], *opened = NULL;
    size_t len = record->secret ? strlen(record->secret) : 0;
    snprintf(name, sizeof(name), KEYRING__SECRET_NAME "%s", z->name);
    if (!record->secret) {
        gtm_error_set(err, GTM_ENOTFOUND, "their private parts are missing");
        return NULL;
    }
    if (!record->plain && k->secret_key_error.code) {
        *err = k->secret_key_error;
        return NULL;
    }
    if (!record->plain &&
        gtm_secret_open(&k->secret_key, name, record->secret, len, &opened, &len, err) != GTM_OK)
        return NULL;
    struct gtm_json *root =
        gtm_json_parse(opened ? opened : record->secret, len, &(struct gtm_error){0});
    if (!root)
        gtm_error_set(err, GTM_ECORRUPT, "their private parts are damaged");
    keyring__wipe(opened);
    return root;
}

static struct dns_key *signing_key(const struct keyring__zone *z, const uint8_t *ds)
{
    for (size_t i = 0; i < POLICY_KEYROLL_KEYS_MAX; i++) {
        const struct dns_key_info *info = z->keys[i] ? dns_key_info(z->keys[i]) : NULL;
        if (info && info->can_sign && memcmp(info->ds, ds, DNS_DS_BYTES) == 0)
            return z->keys[i];
    }
    return NULL;
}

struct opening {
    uint8_t apex[DNS_NAME_MAX];
    struct gtm_json *secret;
    bool tried;
    struct gtm_error err; /* why a key cannot sign */
};

static struct dns_key *with_private(const struct gtm_keyring *k, const struct keyring__zone *z,
                                    size_t i, struct opening *o)
{
    const uint8_t *ds = z->record->roll.keys[i].ds;
    const char *text = z->record->publics[i].text;
    char hex[DS_HEX_BYTES];
    if (!o->tried)
        o->secret = open_secret(k, z, &o->err);
    o->tried = true;
    gtm_hex_upper(ds, DNS_DS_BYTES, hex);
    const char *private_text = gtm_json_str(o->secret, hex, NULL);
    if (o->secret && !private_text)
        gtm_error_set(&o->err, GTM_ENOTFOUND, "the private part of key %u is missing",
                      policy_keyroll_tag(ds));
    return private_text ? dns_key_parse(o->apex, text, strlen(text), private_text,
                                        strlen(private_text), &o->err)
                        : NULL;
}

/* At least its public half; else NULL. */
static struct dns_key *open_key(const struct gtm_keyring *k, const struct keyring__zone *z,
                                size_t i, struct opening *o)
{
    const uint8_t *ds = z->record->roll.keys[i].ds;
    const char *text = z->record->publics[i].text, *hook = z->record->publics[i].hook;
    struct dns_key *key = signing_key(z, ds);
    if (key)
        return dns_key_ref(key);
    if (!hook && !k->opts.public_only)
        key = with_private(k, z, i, o);
    if (!key)
        key = dns_key_parse(o->apex, text, strlen(text), NULL, 0, &o->err);
    if (key && memcmp(dns_key_info(key)->ds, ds, DNS_DS_BYTES) != 0) {
        gtm_error_set(&o->err, GTM_ECORRUPT, "key %u is another one", policy_keyroll_tag(ds));
        dns_key_unref(key);
        return NULL;
    }
    if (!key || !hook || k->opts.public_only)
        return key;
    struct dns_key *hooked = dns_key_with_hook(key, k->opts.now->node->exec_dir, hook, 0, &o->err);
    dns_key_unref(key);
    return hooked;
}

static const struct dns_keyset *make_keyset(const struct keyring__zone *z, struct gtm_error *err)
{
    const struct policy_keyroll *roll = &z->record->roll;
    struct dns_keyset set = {.step = roll->step,
                             .since_s = roll->since_s,
                             .ttl_s = roll->key_ttl_s,
                             .wants_no_ds = policy_keyroll_wants_no_ds(roll),
                             .count = roll->keys_count};
    for (size_t i = 0; i < roll->keys_count; i++) {
        struct policy_keyroll_duty duty = policy_keyroll_duty(roll, i);
        if (!z->keys[i])
            return NULL;
        set.keys[i] = (struct dns_keyset_key){z->keys[i], duty.published, duty.signs_keys,
                                              duty.signs_zone, duty.wants_ds};
    }
    return dns_keyset_new(&set, err);
}

void keyring__close(struct keyring__zone *z)
{
    for (size_t i = 0; i < POLICY_KEYROLL_KEYS_MAX; i++)
        dns_key_unref(z->keys[i]);
    memset(z->keys, 0, sizeof(z->keys));
    dns_keyset_unref(z->keyset);
    z->keyset = NULL;
    keyring__set_text(&z->unusable, NULL);
}

void keyring__open(struct gtm_keyring *k, struct keyring__zone *z)
{
    struct dns_key *keys[POLICY_KEYROLL_KEYS_MAX] = {0};
    struct opening o = {0};
    size_t len;
    if (z->opened || !z->record || !keyring__signs(z))
        return;
    z->opened = true;
    bool named = dns_name_parse(z->name, strlen(z->name), NULL, o.apex, &len, &o.err) == GTM_OK;
    for (size_t i = 0; named && i < z->record->roll.keys_count; i++)
        keys[i] = open_key(k, z, i, &o);
    keyring__wipe_json(o.secret);
    bool news = o.err.code && (!z->unusable || strcmp(z->unusable, o.err.text) != 0);
    /* Trying again in vain must not look like other keys to the signer. */
    bool same = o.err.code && z->unusable && z->keyset && z->keyset->step == z->record->roll.step;
    const struct dns_keyset *kept = same ? dns_keyset_ref(z->keyset) : NULL;
    keyring__close(z);
    memcpy(z->keys, keys, sizeof(keys));
    z->keyset = kept ? kept : make_keyset(z, &o.err);
    k->report_stale = true;
    z->could_sign |= !o.err.code;
    keyring__set_text(&z->unusable, o.err.code ? o.err.text : NULL);
    if (news && keyring__is_name_server(k))
        gtm_log(GTM_LOG_ERROR, "keyring", "the keys of a zone cannot be used here",
                gtm_kv_str("zone", z->name), gtm_kv_str("error", o.err.text));
}

/* --- the next record --- */

bool keyring__needs_secret(struct gtm_keyring *k, struct keyring__zone *z)
{
    if (!keyring__signs(z) || k->opts.public_only || z->record->fits)
        return false;
    keyring__open(k, z);
    return !z->unusable;
}

static const struct keyring__fresh *fresh_of(const struct keyring__change *change,
                                             const uint8_t *ds)
{
    for (size_t i = 0; i < change->fresh_count; i++)
        if (memcmp(dns_key_info(change->fresh[i].key)->ds, ds, DNS_DS_BYTES) == 0)
            return &change->fresh[i];
    return NULL;
}

static bool copy_public(const struct keyring__record *was, const struct keyring__change *change,
                        size_t i, struct keyring__record *next)
{
    const uint8_t *ds = change->roll.keys[i].ds;
    const struct keyring__fresh *fresh = fresh_of(change, ds);
    const char *hook = fresh ? fresh->hook : NULL;
    struct gtm_buf text = {0};
    if (fresh)
        dns_key_public_text(fresh->key, &text);
    for (size_t w = 0; !fresh && was && w < was->roll.keys_count; w++)
        if (memcmp(was->roll.keys[w].ds, ds, DNS_DS_BYTES) == 0) {
            gtm_buf_adds(&text, was->publics[w].text);
            hook = was->publics[w].hook;
        }
    next->publics[i].text = gtm_buf_take(&text);
    next->publics[i].hook = hook ? gtm_strdup(hook) : NULL;
    return next->publics[i].text && (!hook || next->publics[i].hook);
}

static char *print_privates(const struct keyring__zone *z, const struct keyring__change *change,
                            const struct keyring__record *next, struct gtm_error *err)
{
    struct gtm_json *root = gtm_json_object();
    int rc = GTM_OK;
    for (size_t i = 0; !rc && i < next->roll.keys_count; i++) {
        const uint8_t *ds = next->roll.keys[i].ds;
        const struct keyring__fresh *fresh = fresh_of(change, ds);
        const struct dns_key *key = fresh ? fresh->key : signing_key(z, ds);
        struct gtm_buf text = {0};
        char hex[DS_HEX_BYTES];
        if (next->publics[i].hook)
            continue;
        gtm_hex_upper(ds, DNS_DS_BYTES, hex);
        if (key && dns_key_private_text(key, &text) && !text.failed)
            gtm_json_add_str(root, hex, text.data);
        else
            rc = gtm_error_set(err, GTM_EBLOCKED, "key %u cannot be opened on this node: %s",
                               policy_keyroll_tag(ds), z->unusable ? z->unusable : "out of memory");
        keyring__wipe(text.data);
    }
    char *plain = rc ? NULL : gtm_json_print(root, false);
    if (!rc && !plain)
        gtm_error_nomem(err);
    keyring__wipe_json(root);
    return plain;
}

static int new_secret(struct gtm_keyring *k, struct keyring__zone *z,
                      const struct keyring__change *change, struct keyring__record *next,
                      struct gtm_error *err)
{
    char name[KEYRING__KEY_BYTES];
    if (k->parts.in_cluster && k->secret_key_error.code)
        return gtm_error_set(err, GTM_EBLOCKED, "%s", k->secret_key_error.text);
    keyring__open(k, z);
    char *secret = print_privates(z, change, next, err);
    if (secret && k->parts.in_cluster) {
        char *plain = secret;
        snprintf(name, sizeof(name), KEYRING__SECRET_NAME "%s", z->name);
        secret = gtm_secret_seal(&k->secret_key, name, plain, strlen(plain), err);
        keyring__wipe(plain);
    }
    if (!secret)
        return err->code;
    next->secret = secret;
    next->plain = !k->parts.in_cluster;
    next->fits = true;
    return gtm_sha256_hex(secret, strlen(secret), next->secret_sum) ? GTM_OK : gtm_error_nomem(err);
}

/* A leader that cannot open the secret still steps: keys that have gone stay in it until later. */
static int give_secret(struct gtm_keyring *k, struct keyring__zone *z,
                       const struct keyring__change *change, struct keyring__record *next,
                       struct gtm_error *err)
{
    const struct keyring__record *was = z->record;
    if (next->roll.keys_count == 0) {
        next->fits = true;
        return GTM_OK;
    }
    if (!was || change->fresh_count > 0 || (was->plain && k->parts.in_cluster))
        return new_secret(k, z, change, next, err);
    if ((next->roll.keys_count < was->roll.keys_count || !was->fits ||
         gtm_secret_is_old(&k->secret_key, was->secret)) &&
        !k->opts.public_only && new_secret(k, z, change, next, &(struct gtm_error){0}) == GTM_OK)
        return GTM_OK;
    memcpy(next->secret_sum, was->secret_sum, sizeof(next->secret_sum));
    return keyring__record_set_secret(next, was->secret, was->plain) ? GTM_OK
                                                                     : gtm_error_nomem(err);
}

struct keyring__record *keyring__compose(struct gtm_keyring *k, struct keyring__zone *z,
                                         const struct keyring__change *change,
                                         struct gtm_error *err)
{
    struct keyring__record *next = gtm_calloc(1, sizeof(*next));
    uint8_t origin[KEYRING__ORIGIN_BYTES / 2];
    bool ok = next && gtm_rand_secure(origin, sizeof(origin)) == GTM_OK;
    if (ok) {
        gtm_hex_upper(origin, sizeof(origin), next->origin);
        if (z->record)
            memcpy(next->origin, z->record->origin, sizeof(next->origin));
        next->write = z->record ? z->record->write + 1 : 1;
        next->roll = change->roll;
        next->begun = change->begun && policy_keyroll_signs(&change->roll);
    }
    for (size_t i = 0; ok && i < change->roll.keys_count; i++)
        ok = copy_public(z->record, change, i, next);
    gtm_error_nomem(err); /* unless another is said */
    if (ok && give_secret(k, z, change, next, err) == GTM_OK &&
        (next->text = keyring__record_print(z->name, next))) {
        *err = (struct gtm_error){0};
        return next;
    }
    keyring__record_free(next);
    return NULL;
}
