/* SPDX-License-Identifier: Apache-2.0
 *
 * Emergency orders: /emergency, and what nodes exchange. Giving one is in orders.c. See
 * gtm/operations/emergency/emergency.h.
 */
#include "gtm/operations/emergency/emergency.h"
#include "gtm/api/handlers.h"

#include <string.h>

void gtm_api_add_emergency(const struct gtm_api_parts *d, struct gtm_json *item)
{
    struct gtm_json *all = gtm_emergency_list(GTM_MODULE(d, emergency)), *list = NULL;
    EACH_ITEM(one, all) {
        const char *state = gtm_json_str(one, "state", "");
        if (!gtm_json_is(one, "order", "drain") ||
            (strcmp(state, "in_force") != 0 && strcmp(state, "held") != 0))
            continue;
        list = list ? list : gtm_json_add_array(item, "emergency");
        gtm_json_append(list, gtm_json_copy(one));
    }
    gtm_json_free(all);
}

void gtm_api_get_emergency(struct gtm_api_req *req)
{
    gtm_api_list(req, "EmergencyList",
                 gtm_emergency_list(GTM_MODULE(gtm_api_parts(req), emergency)));
}

void gtm_api_post_peer_emergency(struct gtm_api_req *req)
{
    struct gtm_emergency *emergency = GTM_MODULE(gtm_api_parts(req), emergency);
    if (!gtm_api_node(req)) {
        gtm_api_problem(req, 403, "denied",
                        "only a node's certificate may pass on emergency overrides; people set "
                        "them with gtmctl region drain REGION --emergency");
        return;
    }
    bool dry_run = false;
    if (!gtm_api_query_dry_run(req, &dry_run))
        return;
    if (!emergency) {
        gtm_api_problem(req, 409, "conflict", "this node is in no cluster");
        return;
    }
    /* Who has given up has waited too long for the ages in it to be true. */
    if (gtm_api_client_gone(req)) {
        gtm_api_problem(req, 503, "unavailable", "the message came too late");
        return;
    }
    struct gtm_error err = {0};
    size_t len = 0;
    const char *text = gtm_api_body(req, &len);
    struct gtm_json *message = gtm_json_parse(text ? text : "", len, &err), *answer = NULL;
    if (!message ||
        gtm_emergency_exchange(emergency, gtm_api_node(req), message, dry_run, &answer, &err))
        gtm_api_problem(req, err.code == GTM_ESTATE ? 409 : 400,
                        err.code == GTM_ESTATE ? "conflict" : "badrequest", "%s", err.text);
    else
        gtm_api_item(req, 200, "EmergencyExchange", answer);
    gtm_json_free(message);
}
