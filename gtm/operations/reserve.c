/* SPDX-License-Identifier: Apache-2.0
 *
 * See reserve.h.
 */
#include "gtm/operations/reserve.h"

#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"

#include <stdio.h>
#include <string.h>

#define RESERVE_MS 600000
#define KEY_BYTES  (sizeof(GTM_RESERVE_PREFIX) + GTM_OPERATION_NAME_BYTES)

struct gtm_reserve gtm_reserve_get(const struct gtm_store *store, const char *region,
                                   int64_t now_ms)
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), GTM_RESERVE_PREFIX "%s", region);
    struct gtm_json *has = gtm_store_get(store, key, &entry)
                               ? NULL
                               : gtm_json_parse(entry.value, entry.value_len, NULL);
    int64_t until_ms = gtm_json_i64(has, "until", 0);
    struct gtm_reserve reserve = {.stands = until_ms > now_ms,
                                  .due = until_ms <= now_ms + RESERVE_MS / 2};
    snprintf(reserve.operation, sizeof(reserve.operation), "%s",
             gtm_json_str(has, "operation", ""));
    gtm_json_free(has);
    return reserve;
}

static char *text_of(const struct gtm_reserve_write *write)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    gtm_json_add_i64(root, "until", write->now_ms + RESERVE_MS);
    gtm_json_add_str(root, "by", write->op->kind);
    gtm_json_add_str(root, "operation", write->op->id);
    char *text = gtm_json_print(root, false);
    gtm_json_free(root);
    return text;
}

/* A write on its way. */
struct flight {
    struct gtm_store *store;
    char key[KEY_BYTES];
    gtm_store_done_fn *done;
    void *arg;
};

/* The node's copy leaves out what is no JSON, so no write could ever name its revision. If it
 * cannot be removed now, the next try meets it again. */
static void remove_junk(void *store, const struct gtm_store_fetched *fetched)
{
    if (fetched->code || fetched->count == 0)
        return;
    const struct gtm_store_entry *entry = fetched->entries;
    const struct gtm_store_change change = {
        .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
    struct gtm_error why = {0};
    struct gtm_json *json = gtm_json_parse(entry->value, entry->value_len, &why);
    if (!json && why.code != GTM_ENOMEM)
        (void)!gtm_store_commit(store, &change, 1, NULL, NULL);
    gtm_json_free(json);
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct flight *f = arg;
    if (result->code == GTM_ECONFLICT)
        (void)!gtm_store_fetch(f->store, f->key, NULL, 1, remove_junk, f->store);
    if (f->done)
        f->done(f->arg, result);
    gtm_free(f);
}

int gtm_reserve_commit(struct gtm_store *store, const struct gtm_reserve_write *write,
                       gtm_store_done_fn *done, void *arg)
{
    char *text = write->op ? text_of(write) : NULL;
    struct flight *f = text || !write->op ? gtm_malloc(sizeof(*f)) : NULL;
    if (!f) {
        gtm_free(text);
        return GTM_ENOMEM;
    }
    *f = (struct flight){.store = store, .done = done, .arg = arg};
    snprintf(f->key, sizeof(f->key), GTM_RESERVE_PREFIX "%s", write->region);
    struct gtm_store_entry seen;
    struct gtm_store_change changes[2] = {
        {.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
         .key = f->key,
         .value = text,
         .value_len = text ? strlen(text) : 0,
         .expect = gtm_store_get(store, f->key, &seen) ? GTM_STORE_ABSENT : seen.revision}};
    if (write->only_if)
        changes[1] = *write->only_if;
    int rc = gtm_store_commit(store, changes, write->only_if ? 2 : 1, on_written, f);
    if (rc)
        gtm_free(f);
    gtm_free(text);
    return rc;
}
