/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of the newest snapshot that any node has saved. The store has it as last/snapshot:
 *
 *   {"v":1,"node","path","saved":MS,"since":MS}
 *
 * "since" is the start of the series in which each snapshot followed the last within eight days.
 * An old snapshot is a problem only if its series lasted two days or more, so a single snapshot
 * before an upgrade never raises an alert. Control thread.
 */
#ifndef GTM_CLUSTER_LAST_SNAPSHOT_H
#define GTM_CLUSTER_LAST_SNAPSHOT_H

#include "gtm/base/problems.h"
#include "gtm/coord/store.h"

/* Records a snapshot that was saved at now_ms (Unix time). Errors and done are those of
 * gtm_store_commit. */
int gtm_last_snapshot_record(struct gtm_store *store, const char *node, const char *path,
                             int64_t now_ms, gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;
/* Adds "last_snapshot": {node, path, saved}, or null. */
void gtm_last_snapshot_show(const struct gtm_store *store, struct gtm_json *object);
/* Adds SnapshotOld. */
void gtm_last_snapshot_problems(const struct gtm_store *store, struct gtm_problem_list *list);

#endif
