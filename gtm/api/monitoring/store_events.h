/* SPDX-License-Identifier: Apache-2.0
 *
 * Watches the store, and turns changes that any node has made into this node's events
 * OperationChanged, GroupChanged and LeaderChanged. The watcher is called the chronicle. It also
 * keeps markers by which the web UI's overview sees that it is out of date. It runs even while
 * nobody listens, because `gtmctl events` may ask afterwards.
 *
 * Call everything on the control thread. If memory runs out, an event may come twice, or not at
 * all.
 */
#ifndef GTM_API_MONITORING_STORE_EVENTS_H
#define GTM_API_MONITORING_STORE_EVENTS_H

#include "gtm/model/operation.h"

#include <stdint.h>

struct gtm_api_parts;
struct gtm_api_chronicle;

/* Starts watching. What the store already holds makes no event. `parts` must have a store, and must
 * outlive the result. Returns NULL if memory runs out. */
struct gtm_api_chronicle *gtm_api_chronicle_new(struct gtm_api_parts *parts);
/* Frees the watcher. Call it after the store is closed, and before the loop is freed. Accepts
 * NULL. */
void gtm_api_chronicle_free(struct gtm_api_chronicle *chronicle);

/* What the watcher has seen so far. */
struct gtm_api_store_changes {
    /* Each value changes when overrides, operations or groups change. Compare them only for
     * equality. A change in a member's lag does not count. */
    uint64_t orders, operations, groups;
    char last_failover[GTM_OPERATION_ID_BYTES]; /* the newest DONE failover of a group, or "" */
};
/* Returns a view into the watcher, which changes as the loop runs and is freed with it. */
const struct gtm_api_store_changes *
gtm_api_store_changes(const struct gtm_api_chronicle *chronicle);

#endif
