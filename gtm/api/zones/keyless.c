/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node without keys asks of one that has them. See gtm/zones/keyless/keyless.h.
 */
#include "gtm/zones/keyless/keyless.h"
#include "gtm/api/handlers.h"

/* False: that was answered. */
static bool may_give(struct gtm_api_req *req)
{
    if (!gtm_api_node(req) && gtm_api_role(req) < GTM_API_BREAKGLASS)
        return gtm_api_problem(req, 403, "denied",
                               "this is for nodes, and for the role breakglass");
    return gtm_api_parts(req)->now->node->dnssec_keys ||
           gtm_api_problem(req, 409, "blocked", "this node holds no keys: ask one that does");
}

void gtm_api_get_peer_signed(struct gtm_api_req *req)
{
    if (may_give(req))
        gtm_api_item(req, 200, "PeerSigned",
                     gtm_keyless_list(gtm_api_parts(req)->signer, gtm_api_query(req, "since")));
}

void gtm_api_get_peer_signatures(struct gtm_api_req *req)
{
    const char *zone = gtm_api_query(req, "zone");
    struct gtm_error err = {0};
    struct gtm_buf out = {0};
    if (!may_give(req))
        return;
    int rc = gtm_keyless_give(gtm_api_parts(req)->signer, zone ? zone : "",
                              gtm_api_query(req, "pieces"), &out, &err);
    if (rc == GTM_OK)
        gtm_api_bytes(req, out.data, out.len);
    else if (rc == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound", "%s", err.text);
    else if (rc == GTM_ENOMEM)
        gtm_api_problem(req, 500, "internal", "%s", err.text);
    else
        gtm_api_bad_request(req, "%s", err.text);
    gtm_buf_fini(&out);
}
