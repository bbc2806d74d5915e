/* SPDX-License-Identifier: Apache-2.0
 *
 * POST /store/recover, and what the node that does it asks of the others under /peer. See
 * gtm/cluster/recover/recover.h and deploy/openapi.yaml.
 */
#include "gtm/cluster/recover/recover.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"

#include <string.h>

/* NULL: that was answered. */
static struct gtm_recover *recover_of(struct gtm_api_req *req)
{
    struct gtm_recover *recover = GTM_MODULE(gtm_api_parts(req), recover);
    if (gtm_api_has_store(req) && !recover)
        gtm_api_problem(req, 503, "unavailable", "gtmd starts or stops");
    return recover;
}

/* --- for other nodes --- */

/* The whole store is more than a viewer may see. False: that was answered. */
static bool may_copy(struct gtm_api_req *req)
{
    if (gtm_api_node(req) || gtm_api_role(req) >= GTM_API_BREAKGLASS)
        return recover_of(req) != NULL;
    return gtm_api_problem(req, 403, "denied", "this is for nodes, and for the role breakglass");
}

void gtm_api_get_peer_copy(struct gtm_api_req *req)
{
    const struct gtm_recover *recover = recover_of(req);
    if (recover)
        gtm_api_item(req, 200, "PeerCopy", gtm_recover_word(recover));
}

void gtm_api_get_peer_keys(struct gtm_api_req *req)
{
    uint64_t from;
    size_t len;
    if (!may_copy(req) || !gtm_api_query_u64(req, "from", 0, 0, GTM_CONTENT_KEYS_MAX, &from))
        return;
    char *page = gtm_store_etcd_page(gtm_api_parts(req)->store, from, gtm_key_is_kept, &len);
    gtm_api_text(req, 200, "application/x-ndjson", page);
}

void gtm_api_get_peer_chunk(struct gtm_api_req *req)
{
    const char *sha256 = gtm_api_path(req, "sha256");
    char *text = NULL;
    size_t len;
    if (!may_copy(req))
        return;
    if (gtm_intent_disk_peek(gtm_api_parts(req)->now->node->data_dir, sha256, &text, &len) ==
        GTM_OK)
        gtm_api_bytes(req, text, len);
    else
        gtm_api_problem(req, 404, "notfound", "this node has no such chunk");
    gtm_free(text);
}

/* --- recovering --- */

static void refuse(struct gtm_api_req *req, const struct gtm_error *err)
{
    bool conflict = err->code == GTM_ECONFLICT;
    gtm_api_problem(req, conflict ? 409 : 503, conflict ? "conflict" : "unavailable", "%s",
                    err->text);
}

static void on_looked(void *arg, const struct gtm_error *err, struct gtm_json *report)
{
    if (err->code)
        refuse(arg, err);
    else
        gtm_api_item(arg, 200, "StoreRecovery", report);
}

static void on_recovered(void *arg, const struct gtm_error *err, struct gtm_json *report)
{
    if (err->code || gtm_json_bool(report, "done", false)) {
        on_looked(arg, err, report);
        return;
    }
    gtm_api_problem(arg, 409, "blocked", "nothing was written: %s",
                    gtm_json_str(report, "text", ""));
    gtm_json_free(report);
}

void gtm_api_post_store_recover(struct gtm_api_req *req)
{
    struct gtm_recover *recover = recover_of(req);
    struct gtm_error err = {0};
    char who[GTM_API_OWNER_MAX];
    bool dry_run = false;
    if (!recover || !gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req))
        return;
    struct gtm_json *body = gtm_api_body_object(req, "reason node plan");
    if (!body)
        return;
    gtm_api_owner(req, who);
    const struct gtm_recover_ask ask = {.dry_run = dry_run,
                                        .node = gtm_json_str(body, "node", NULL),
                                        .expect = gtm_json_str(body, "plan", NULL),
                                        .who = who,
                                        .role = gtm_api_role_word(gtm_api_role(req)),
                                        .reason = gtm_json_str(body, "reason", "")};
    if ((!ask.node && gtm_json_type(gtm_json_get(body, "node")) != GTM_JSON_NULL) ||
        (!ask.expect && gtm_json_type(gtm_json_get(body, "plan")) != GTM_JSON_NULL))
        gtm_api_bad_request(req, "node and plan must be texts");
    else if ((!dry_run && !ask.reason[0]) || strlen(ask.reason) >= GTM_ORDER_REASON_BYTES)
        gtm_api_bad_request(req, "this needs a reason, of at most %d bytes",
                            GTM_ORDER_REASON_BYTES - 1);
    else if (gtm_recover_begin(recover, &ask, dry_run ? on_looked : on_recovered, req, &err))
        refuse(req, &err);
    gtm_json_free(body);
}
