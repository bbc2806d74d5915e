/* SPDX-License-Identifier: Apache-2.0
 *
 * See next.h.
 */
#include "gtm/config/next.h"

#include "gtm/base/mem.h"
#include "gtm/config/sync.h"
#include "gtm/coord/docs.h"
#include "gtm/model/level.h"

#include <string.h>

int64_t gtm_intent_next_read(const struct gtm_store *store, struct policy_rollout *ret)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(store, GTM_INTENT_NEXT_KEY, &entry) != GTM_OK) {
        *ret = (struct policy_rollout){0};
        return GTM_STORE_ABSENT;
    }
    policy_rollout_parse(entry.value, entry.value_len, ret);
    return entry.revision;
}

bool gtm_intent_next_manifest(const struct gtm_store *store, const struct policy_rollout *rollout,
                              struct gtm_store_entry *ret)
{
    char key[GTM_MANIFEST_KEY_BYTES], hex[GTM_SHA256_HEX_BYTES];
    return gtm_store_get(store, gtm_manifest_key(rollout->rev, key), ret) == GTM_OK &&
           gtm_sha256_hex(ret->value, ret->value_len, hex) && strcmp(hex, rollout->sha256) == 0;
}

int64_t gtm_intent_cur_rev(const struct gtm_store *store)
{
    struct gtm_store_entry entry;
    char sha256[GTM_SHA256_HEX_BYTES];
    int64_t rev = 0;
    if (gtm_store_get(store, GTM_INTENT_CUR_KEY, &entry) != GTM_OK ||
        gtm_intent_cur_parse(entry.value, entry.value_len, &rev, sha256, NULL))
        return 0;
    return rev;
}

bool gtm_intent_cur_guard(const struct gtm_intent_sync *sync, const struct gtm_store *store,
                          struct gtm_store_change *ret_change)
{
    struct gtm_store_entry cur = {.revision = GTM_STORE_ABSENT};
    char sha256[GTM_SHA256_HEX_BYTES];
    int64_t rev = 0;
    bool there = gtm_store_get(store, GTM_INTENT_CUR_KEY, &cur) == GTM_OK;
    *ret_change = (struct gtm_store_change){
        .kind = GTM_STORE_CHECK, .key = GTM_INTENT_CUR_KEY, .expect = cur.revision};
    return !sync || (there && !gtm_intent_cur_parse(cur.value, cur.value_len, &rev, sha256, NULL) &&
                     gtm_intent_sync_serves(sync, rev, sha256));
}

static int put(struct gtm_intent_next_write *write, const char *key, const char *text,
               int64_t expect)
{
    if (!text)
        return GTM_ENOMEM;
    write->changes[write->count++] = gtm_doc_put(key, text, expect);
    return GTM_OK;
}

static int put_in_force(const struct gtm_store *store, const struct policy_rollout *rollout,
                        struct gtm_intent_next_write *write)
{
    struct gtm_store_entry cur, manifest;
    if (gtm_intent_cur_rev(store) != rollout->base_rev ||
        gtm_store_get(store, GTM_INTENT_CUR_KEY, &cur) != GTM_OK ||
        !gtm_intent_next_manifest(store, rollout, &manifest))
        return GTM_ECONFLICT;
    write->changes[write->count++] = (struct gtm_store_change){
        .kind = GTM_STORE_CHECK, .key = write->key, .expect = manifest.revision};
    write->texts[1] =
        gtm_intent_cur_print(rollout->rev, rollout->sha256, rollout->has_marks ? GTM_LEVEL : 0);
    return put(write, GTM_INTENT_CUR_KEY, write->texts[1], cur.revision);
}

/* For the history only: it is taken back without that, too. */
static int put_why(const struct gtm_store *store, const struct policy_rollout *rollout,
                   struct gtm_intent_next_write *write)
{
    struct gtm_store_entry entry;
    struct gtm_manifest *manifest = NULL;
    struct gtm_error err = {0};
    if (gtm_intent_cur_rev(store) == rollout->rev ||
        !gtm_intent_next_manifest(store, rollout, &entry) ||
        gtm_manifest_parse(entry.value, entry.value_len, &manifest, &err))
        return GTM_OK;
    gtm_free(manifest->taken_back);
    manifest->taken_back = gtm_strdup(rollout->why);
    char *text = write->texts[1] = gtm_manifest_print(manifest);
    gtm_manifest_free(manifest);
    return text && strlen(text) <= GTM_STORE_VALUE_MAX
               ? put(write, write->key, text, entry.revision)
               : GTM_OK;
}

int gtm_intent_next_write(const struct gtm_store *store, const struct policy_rollout *rollout,
                          int64_t expect, struct gtm_intent_next_write *ret)
{
    *ret = (struct gtm_intent_next_write){.texts = {policy_rollout_print(rollout)}};
    gtm_manifest_key(rollout->rev, ret->key);
    int rc = put(ret, GTM_INTENT_NEXT_KEY, ret->texts[0], expect);
    if (!rc && rollout->state == POLICY_ROLLOUT_PASSED)
        rc = put_in_force(store, rollout, ret);
    if (!rc && rollout->state == POLICY_ROLLOUT_BACK)
        rc = put_why(store, rollout, ret);
    return rc;
}

void gtm_intent_next_write_fini(struct gtm_intent_next_write *write)
{
    gtm_free(write->texts[0]);
    gtm_free(write->texts[1]);
}
