/* SPDX-License-Identifier: Apache-2.0
 *
 * See last_snapshot.h.
 */
#include "gtm/cluster/last_snapshot.h"

#include "gtm/base/clock.h"
#include "gtm/coord/docs.h"

#define SNAPSHOT_KEY "last/snapshot"
#define HOUR_MS      INT64_C(3600000)
#define OLD_MS       (HOUR_MS * 24 * 8)
#define HABIT_MS     (HOUR_MS * 24 * 2) /* a series that lasts so long is no single occasion */

/* Damaged times read as 0, so that sums cannot overflow. */
static int64_t time_of(const struct gtm_json *record, const char *key)
{
    int64_t ms = gtm_json_i64(record, key, 0);
    return ms > 0 && ms < INT64_MAX / 2 ? ms : 0;
}

int gtm_last_snapshot_record(struct gtm_store *store, const char *node, const char *path,
                             int64_t now_ms, gtm_store_done_fn *done, void *arg)
{
    int64_t revision = 0;
    struct gtm_json *old = gtm_doc_read(store, SNAPSHOT_KEY, &revision), *json = gtm_json_object();
    bool goes_on = time_of(old, "since") && now_ms <= time_of(old, "saved") + OLD_MS;
    gtm_json_add_i64(json, "v", 1);
    gtm_json_add_str(json, "node", node);
    gtm_json_add_str(json, "path", path);
    gtm_json_add_i64(json, "saved", now_ms);
    gtm_json_add_i64(json, "since", goes_on ? time_of(old, "since") : now_ms);
    int rc = gtm_doc_commit(
        store, &(struct gtm_doc_write){.key = SNAPSHOT_KEY, .json = json, .expect = revision}, done,
        arg);
    gtm_json_free(old);
    gtm_json_free(json);
    return rc;
}

void gtm_last_snapshot_show(const struct gtm_store *store, struct gtm_json *object)
{
    struct gtm_json *record = gtm_doc_read(store, SNAPSHOT_KEY, NULL);
    if (time_of(record, "saved")) {
        struct gtm_json *one = gtm_json_add_object(object, "last_snapshot");
        gtm_json_add_str(one, "node", gtm_json_str(record, "node", ""));
        gtm_json_add_str(one, "path", gtm_json_str(record, "path", ""));
        gtm_json_add_time(one, "saved", time_of(record, "saved"));
    } else {
        gtm_json_add_null(object, "last_snapshot");
    }
    gtm_json_free(record);
}

void gtm_last_snapshot_problems(const struct gtm_store *store, struct gtm_problem_list *list)
{
    struct gtm_json *record = gtm_doc_read(store, SNAPSHOT_KEY, NULL);
    int64_t saved_ms = time_of(record, "saved"), since_ms = time_of(record, "since");
    char when[GTM_TIME_TEXT_BYTES];
    if (since_ms && saved_ms >= since_ms + HABIT_MS && list->now_ms > saved_ms + OLD_MS)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "SnapshotOld", "snapshot",
                                  "repair the job that runs gtmctl snapshot save PATH; "
                                  "the next snapshot ends this problem",
                                  saved_ms + OLD_MS},
            "snapshots used to be saved regularly, but the last one is from %s, on node %s",
            gtm_time_format(saved_ms, when), gtm_json_str(record, "node", ""));
    gtm_json_free(record);
}
