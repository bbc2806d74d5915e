/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's word for an endpoint that has recovered and waits. See orders.h.
 */
#include "gtm/base/json.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"
#include "gtm/operations/operations_int.h"

#include <stdio.h>
#include <string.h>

/* Asks the leader, through the store. Trouble is logged by the store; who asked sees whether it
 * serves. */
/* lint: late — audited: it loses to any later word, and is tried for a minute at most. */
static int ask_leader(struct gtm_operations *ops, size_t pool, size_t endpoint, const char *owner)
{
    const struct gtm_pool *p = &gtm_state_facts(ops->opts.state)->intent->pools[pool];
    int64_t now = gtm_wall_ms(ops->opts.clock);
    char key[GTM_ORDER_KEY_BYTES];
    snprintf(key, sizeof(key), "resume/%s/%s", p->name, p->endpoints[endpoint].name);
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    gtm_json_add_str(root, "owner", owner);
    gtm_json_add_i64(root, "at", now);
    const struct gtm_audit_entry entry = {.time_ms = now,
                                          .who = owner,
                                          .verb = "endpoint resume",
                                          .subject = key + strlen("resume/")};
    const struct gtm_doc_write write = {
        .key = key, .json = root, .expect = GTM_STORE_ANY, .audit = &entry};
    int rc = gtm_doc_commit(ops->opts.store, &write, NULL, NULL);
    gtm_json_free(root);
    return rc;
}

int gtm_operations_resume(struct gtm_operations *ops, size_t pool, size_t endpoint,
                          const char *owner, bool dry_run)
{
    int rc = gtm_state_waits(ops->opts.state, pool, endpoint);
    if (rc || dry_run)
        return rc;
    return ops->opts.cluster ? ask_leader(ops, pool, endpoint, owner)
                             : gtm_state_resume(ops->opts.state, pool, endpoint, owner);
}
