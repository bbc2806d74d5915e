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

int gtm_reserve_commit(struct gtm_store *store, const struct gtm_reserve_write *write,
                       gtm_store_done_fn *done, void *arg)
{
    char key[KEY_BYTES], *text = write->op ? text_of(write) : NULL;
    struct gtm_store_change changes[2] = {{.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                           .key = key,
                                           .value = text,
                                           .value_len = text ? strlen(text) : 0}};
    struct gtm_store_entry seen;
    if (write->op && !text)
        return GTM_ENOMEM;
    if (write->only_if)
        changes[1] = *write->only_if;
    snprintf(key, sizeof(key), GTM_RESERVE_PREFIX "%s", write->region);
    changes[0].expect = gtm_store_get(store, key, &seen) ? GTM_STORE_ABSENT : seen.revision;
    int rc = gtm_store_commit(store, changes, write->only_if ? 2 : 1, done, arg);
    gtm_free(text);
    return rc;
}
