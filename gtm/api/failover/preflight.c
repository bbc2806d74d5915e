/* SPDX-License-Identifier: Apache-2.0
 *
 * /groups/{group}/preflight. See deploy/openapi.yaml.
 */
#include "replication/core/checks/preflight.h"

#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"

struct lists {
    const struct repl_spec *spec;
    struct gtm_json *proofs, *findings;
};

static void add_check(void *arg, const struct repl_check *check)
{
    static const char *const takes[] = {
        [REPL_TAKES_RELOAD] = "reload", [REPL_TAKES_RESTART] = "restart"};
    const struct lists *lists = arg;
    struct gtm_json *one =
        gtm_json_append_object(check->member < 0 ? lists->proofs : lists->findings);
    gtm_json_add_str(one, "name", check->name);
    gtm_api_add_member(one, "member", lists->spec, check->member);
    gtm_json_add_str(one, "verdict", repl_verdict_names[check->verdict]);
    gtm_json_add_str(one, "found", check->found);
    gtm_json_add_str(one, "cost", check->cost);
    gtm_json_add_str(one, "mend", check->fix);
    gtm_json_add_str(one, "takes", takes[check->takes]);
}

enum repl_verdict gtm_api_add_preflight(struct gtm_json *item, const struct repl_view *view)
{
    struct lists lists = {view->spec, gtm_json_array(), gtm_json_array()};
    enum repl_verdict worst = repl_preflight(view, add_check, &lists);
    gtm_json_add(item, "proofs", lists.proofs);
    gtm_json_add(item, "findings", lists.findings);
    return worst;
}

void gtm_api_add_automatic(struct gtm_json *item, const struct repl_view *view)
{
    struct repl_check check;
    bool asks = view->spec->automatic && view->own->epoch && repl_needs_approval(view, &check);
    gtm_json_add_bool(item, "automatic", view->spec->automatic);
    gtm_json_add_str(item, "approval_reason", asks ? check.found : NULL);
}

void gtm_api_get_group_preflight(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "group");
    struct gtm_error err = {0};
    struct gtm_group_now now;
    if (!gtm_api_has_group(req, name))
        return;
    int rc = gtm_api_group_now(gtm_api_parts(req), name, false, NULL, &now, &err);
    if (rc != GTM_OK || !now.world.view->linked_ms) {
        gtm_api_problem(req, 409, "conflict", "database %.100s cannot be checked: %s", name,
                        rc != GTM_OK ? err.text : GTM_GROUPS_NO_ETCD);
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "group", name);
    enum repl_verdict worst = gtm_api_add_preflight(item, now.world.view);
    enum repl_verdict domains =
        gtm_api_add_domain_checks(gtm_api_parts(req), name, gtm_json_get(item, "proofs"));
    worst = domains > worst ? domains : worst;
    gtm_json_add_bool(item, "ready", worst != REPL_CHECK_BLOCKS);
    gtm_json_add_str(item, "verdict", repl_verdict_names[worst]);
    gtm_api_item(req, 200, "GroupPreflight", item);
}
