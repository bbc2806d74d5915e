/* SPDX-License-Identifier: Apache-2.0
 *
 * See record_int.h.
 */
#include "gtm/zones/keyring/record_int.h"

#include "gtm/base/mem.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

#define FORMAT 1

static void clear(char *text)
{
    OPENSSL_cleanse(text, strlen(text));
}

void keyring__wipe(char *text)
{
    if (text)
        clear(text);
    gtm_free(text);
}

void keyring__wipe_json(struct gtm_json *root)
{
    if (root)
        gtm_json_edit(root, clear);
    gtm_json_free(root);
}

/* --- the record --- */

static bool sum_of(const struct gtm_json *root, char ret[GTM_SHA256_HEX_BYTES])
{
    char *text = gtm_json_print(root, false);
    bool ok = text && gtm_sha256_hex(text, strlen(text), ret);
    gtm_free(text);
    return ok;
}

char *keyring__record_print(const char *zone, const struct keyring__record *record)
{
    char sum[GTM_SHA256_HEX_BYTES], *text = NULL;
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", FORMAT);
    gtm_json_add_str(root, "zone", zone);
    gtm_json_add_str(root, "origin", record->origin);
    gtm_json_add_i64(root, "write", record->write);
    gtm_json_add_bool(root, "begun", record->begun);
    gtm_json_add(root, "roll", policy_keyroll_json(&record->roll));
    struct gtm_json *keys = gtm_json_add_array(root, "keys");
    for (size_t i = 0; i < record->roll.keys_count; i++) {
        struct gtm_json *key = gtm_json_append_object(keys);
        gtm_json_add_str(key, "public", record->publics[i].text);
        if (record->publics[i].hook)
            gtm_json_add_str(key, "hook", record->publics[i].hook);
    }
    gtm_json_add_str(root, "secret", record->secret_sum);
    if (sum_of(root, sum)) {
        gtm_json_add_str(root, "sum", sum);
        text = gtm_json_print(root, false);
    }
    gtm_json_free(root);
    return text;
}

static int damaged(struct gtm_error *err, const char *why)
{
    return gtm_error_set(err, GTM_ECORRUPT, "it is damaged: %s", why);
}

static struct gtm_json *parse_root(const char *text, size_t len, struct gtm_error *err)
{
    struct gtm_error why = {0};
    struct gtm_json *root = gtm_json_parse(text, len, &why);
    if (!root)
        (void)(why.code == GTM_ENOMEM ? gtm_error_nomem(err) : damaged(err, "it is no JSON"));
    return root;
}

static int check_format(const struct gtm_json *root, struct gtm_error *err)
{
    int64_t format = gtm_json_i64(root, "v", 0);
    if (format > FORMAT)
        return gtm_error_set(err, GTM_EUNSUPPORTED, "a later version of gtmd wrote it");
    return format == FORMAT ? GTM_OK : damaged(err, "it has no format");
}

static int check_sum(struct gtm_json *root, struct gtm_error *err)
{
    char said[GTM_SHA256_HEX_BYTES + 1], sum[GTM_SHA256_HEX_BYTES];
    snprintf(said, sizeof(said), "%s", gtm_json_str(root, "sum", ""));
    if (!sum_of(gtm_json_without(root, "sum"), sum))
        return gtm_error_nomem(err);
    return strcmp(said, sum) == 0 ? GTM_OK : damaged(err, "its checksum is wrong");
}

static int read_publics(const struct gtm_json *keys, struct keyring__record *record,
                        struct gtm_error *err)
{
    const struct gtm_json *key = gtm_json_first(keys);
    if (gtm_json_count(keys) != record->roll.keys_count)
        return damaged(err, "it lacks a public key");
    for (size_t i = 0; i < record->roll.keys_count; i++, key = gtm_json_next(key)) {
        const char *hook = gtm_json_str(key, "hook", NULL);
        record->publics[i].text = gtm_strdup(gtm_json_str(key, "public", ""));
        record->publics[i].hook = hook ? gtm_strdup(hook) : NULL;
        if (!record->publics[i].text || (hook && !record->publics[i].hook))
            return gtm_error_nomem(err);
    }
    return GTM_OK;
}

static int read_record(const char *zone, struct gtm_json *root, struct keyring__record *record,
                       struct gtm_error *err)
{
    int rc = check_format(root, err);
    rc = rc ? rc : check_sum(root, err);
    if (rc)
        return rc;
    const char *origin = gtm_json_str(root, "origin", ""), *sum = gtm_json_str(root, "secret", "?");
    record->write = gtm_json_i64(root, "write", 0);
    record->begun = gtm_json_bool(root, "begun", true);
    if (!gtm_json_is(root, "zone", zone))
        return damaged(err, "it is another zone's");
    if (strlen(origin) != KEYRING__ORIGIN_BYTES - 1 || (sum[0] && !gtm_sha256_ok(sum)) ||
        record->write < 1 || record->write > INT64_MAX / 2)
        return damaged(err, "a member is wrong");
    snprintf(record->origin, sizeof(record->origin), "%s", origin);
    snprintf(record->secret_sum, sizeof(record->secret_sum), "%s", sum);
    record->fits = !sum[0];
    rc = policy_keyroll_read(gtm_json_get(root, "roll"), &record->roll, err);
    return rc ? rc : read_publics(gtm_json_get(root, "keys"), record, err);
}

struct keyring__record *keyring__record_parse(const char *zone, const char *text, size_t len,
                                              struct gtm_error *err)
{
    struct gtm_json *root = parse_root(text, len, err);
    if (!root)
        return NULL;
    struct keyring__record *record = gtm_calloc(1, sizeof(*record));
    if (record)
        record->text = gtm_strndup(text, len);
    int rc = record && record->text ? read_record(zone, root, record, err) : gtm_error_nomem(err);
    gtm_json_free(root);
    if (rc == GTM_OK)
        return record;
    keyring__record_free(record);
    return NULL;
}

void keyring__record_free(struct keyring__record *record)
{
    if (!record)
        return;
    for (size_t i = 0; i < POLICY_KEYROLL_KEYS_MAX; i++) {
        gtm_free(record->publics[i].text);
        gtm_free(record->publics[i].hook);
    }
    gtm_free(record->text);
    keyring__wipe(record->secret);
    gtm_free(record);
}

bool keyring__record_set_secret(struct keyring__record *record, const char *secret, bool plain)
{
    char *copy = secret ? gtm_strdup(secret) : NULL;
    if (secret && !copy)
        return false;
    keyring__wipe(record->secret);
    record->secret = copy;
    record->plain = secret && plain;
    record->fits = keyring__secret_fits(record, secret);
    return true;
}

bool keyring__secret_fits(const struct keyring__record *record, const char *secret)
{
    char sum[GTM_SHA256_HEX_BYTES] = "";
    return (!secret || gtm_sha256_hex(secret, strlen(secret), sum)) &&
           strcmp(sum, record->secret_sum) == 0;
}

int keyring__record_compare(const struct keyring__record *a, const struct keyring__record *b)
{
    if (a->roll.step != b->roll.step)
        return a->roll.step < b->roll.step ? -1 : 1;
    return (a->write > b->write) - (a->write < b->write);
}

/* --- the file --- */

char *keyring__file_print(const char *zone, const struct keyring__record *record)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", FORMAT);
    gtm_json_add_str(root, "zone", zone);
    gtm_json_add_str(root, "record", record->text);
    if (record->secret)
        gtm_json_add_str(root, record->plain ? "plain" : "sealed", record->secret);
    char *text = gtm_json_print(root, true);
    keyring__wipe_json(root);
    return text;
}

struct keyring__record *keyring__file_parse(const char *text, size_t len, char **ret_zone,
                                            struct gtm_error *err)
{
    struct gtm_json *root = parse_root(text, len, err);
    struct keyring__record *record = NULL;
    const char *zone = gtm_json_str(root, "zone", NULL), *inner = gtm_json_str(root, "record", "");
    const char *plain = gtm_json_str(root, "plain", NULL);
    *ret_zone = zone ? gtm_strdup(zone) : NULL;
    if (root && check_format(root, err) == GTM_OK)
        record = keyring__record_parse(zone ? zone : "", inner, strlen(inner), err);
    if (record && (!*ret_zone || !keyring__record_set_secret(
                                     record, plain ? plain : gtm_json_str(root, "sealed", NULL),
                                     plain != NULL))) {
        gtm_error_nomem(err);
        keyring__record_free(record);
        record = NULL;
    }
    keyring__wipe_json(root);
    return record;
}
