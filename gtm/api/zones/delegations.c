/* SPDX-License-Identifier: Apache-2.0
 *
 * /delegations: whether each zone's parent leads resolvers to its name servers. The answer comes at
 * once, with what is known; whoever has asked for new checks asks again until they have ended.
 */
#include "gtm/api/handlers.h"
#include "gtm/zones/parents/parents.h"

#define LIMIT_FALLBACK 100
#define LIMIT_MAX      1000
#define RECHECKED_MAX  20 /* rolls of keys wait in the same queue */

void gtm_api_get_delegations(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_intent *intent = d->now->intent;
    struct gtm_parents *parents = GTM_MODULE(d, parents);
    uint64_t limit = 0, total = 0;
    bool recheck = false;
    if (!gtm_api_query_u64(req, "limit", LIMIT_FALLBACK, 1, LIMIT_MAX, &limit) ||
        !gtm_api_query_bool(req, "recheck", &recheck))
        return;
    if (!parents) {
        gtm_api_problem(req, 503, "busy", "gtmd is starting or stopping: ask another node");
        return;
    }
    /* A viewer cannot make the node send queries. */
    recheck = recheck && gtm_api_role(req) >= GTM_API_OPERATOR;
    struct gtm_json *items = gtm_json_array();
    for (size_t z = 0; z < intent->zones_count; z++) {
        const char *name = intent->zones[z].name;
        if (!name[0] || ++total > limit) /* the root has no parent */
            continue;
        if (recheck && total <= RECHECKED_MAX)
            gtm_parents_look(parents, name, 0);
        gtm_json_append(items, gtm_parents_json(parents, name));
    }
    struct gtm_json *root =
        gtm_api_list_root("DelegationList", gtm_publisher_revision(d->publisher), items);
    gtm_json_add_i64(root, "total", (int64_t)total);
    gtm_api_json(req, 200, root);
}
