/* SPDX-License-Identifier: Apache-2.0
 *
 * See reserve.h.
 */
#include "gtm/operations/reserve.h"

#include "gtm/coord/docs.h"
#include "gtm/model/capacity.h"

#include <stdio.h>

#define RESERVE_MS 600000
#define KEY_BYTES  (sizeof(GTM_RESERVE_PREFIX) + GTM_OPERATION_NAME_BYTES)

struct gtm_reserve gtm_reserve_get(const struct gtm_store *store, const char *region,
                                   int64_t now_ms)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof(key), GTM_RESERVE_PREFIX "%s", region);
    struct gtm_json *has = gtm_doc_read(store, key, NULL);
    int64_t until_ms = gtm_json_i64(has, "until", 0);
    struct gtm_reserve reserve = {.stands = until_ms > now_ms,
                                  .due = until_ms <= now_ms + RESERVE_MS / 2};
    snprintf(reserve.operation, sizeof(reserve.operation), "%s",
             gtm_json_str(has, "operation", ""));
    gtm_json_free(has);
    return reserve;
}

int gtm_reserve_commit(struct gtm_store *store, const struct gtm_reserve_write *write,
                       gtm_store_done_fn *done, void *arg)
{
    char key[KEY_BYTES];
    struct gtm_json *json = write->op ? gtm_json_object() : NULL;
    if (json) {
        gtm_json_add_i64(json, "v", 1);
        gtm_json_add_i64(json, "until", write->now_ms + RESERVE_MS);
        gtm_json_add_str(json, "by", write->op->kind);
        gtm_json_add_str(json, "operation", write->op->id);
    }
    snprintf(key, sizeof(key), GTM_RESERVE_PREFIX "%s", write->region);
    const struct gtm_doc_write doc = {.key = key,
                                      .json = json,
                                      .remove = !write->op,
                                      .expect = GTM_DOC_SEEN,
                                      .more = write->only_if,
                                      .more_count = write->only_if != NULL};
    int rc = gtm_doc_commit(store, &doc, done, arg);
    gtm_json_free(json);
    return rc;
}
