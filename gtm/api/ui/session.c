/* SPDX-License-Identifier: Apache-2.0
 *
 * /session, /session/links, /sessions: who is at the page, and how they get in. See
 * deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"

void gtm_api_answer_session(struct gtm_api_req *req, const char *key)
{
    static const char *const ways[] = {"certificate", "link", "gtmctl", "login", "token"};
    char name[GTM_API_OWNER_MAX];
    struct gtm_json *item = gtm_json_object();
    gtm_api_owner(req, name);
    gtm_json_add_str(item, "name", name);
    gtm_json_add_str(item, "role", gtm_api_role_word(gtm_api_role(req)));
    gtm_json_add_str(item, "by", ways[gtm_api_way_in(req)]);
    gtm_json_add_time(item, "ends", gtm_api_admitted_until_ms(req));
    gtm_json_add_bool(item, "actions", gtm_api_parts(req)->now->node->ui_actions);
    if (key)
        gtm_json_add_str(item, "key", key);
    gtm_api_item(req, 200, "Session", item);
}

void gtm_api_get_session(struct gtm_api_req *req)
{
    gtm_api_answer_session(req, NULL);
}

void gtm_api_post_session(struct gtm_api_req *req)
{
    struct gtm_error err = {0};
    char key[GTM_PASS_SECRET_BYTES];
    bool dry_run = false;
    struct gtm_json *body =
        gtm_api_query_dry_run(req, &dry_run) ? gtm_api_body_object(req, "link") : NULL;
    if (!body)
        return;
    const char *token = gtm_json_str(body, "link", NULL);
    int rc = token ? gtm_api_session_begin(req, token, dry_run, key, &err) : GTM_EINVAL;
    gtm_json_free(body);
    if (rc == GTM_OK)
        gtm_api_answer_session(req, dry_run ? NULL : key);
    else if (rc == GTM_EINVAL)
        gtm_api_bad_request(req, "link must be the text behind #link=");
    else if (rc == GTM_ESTATE)
        gtm_api_problem_session(req, err.text);
    else
        gtm_api_problem(req, 503, "unavailable", "%s", err.text);
}

void gtm_api_delete_session(struct gtm_api_req *req)
{
    bool dry_run = false;
    if (!gtm_api_query_dry_run(req, &dry_run))
        return;
    if (gtm_api_way_in(req) != GTM_API_BY_LINK && gtm_api_way_in(req) != GTM_API_BY_LOGIN) {
        gtm_api_problem(req, 409, "conflict",
                        "there is no session to end: you came in without a link");
        return;
    }
    if (!dry_run)
        gtm_api_session_end(req);
    gtm_api_answer_session(req, NULL);
}

void gtm_api_delete_sessions(struct gtm_api_req *req)
{
    bool dry_run = false;
    if (!gtm_api_query_dry_run(req, &dry_run))
        return;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "ended",
                     (int64_t)gtm_api_sessions_end(req, gtm_api_query(req, "name"), dry_run));
    gtm_json_add_bool(item, "dry_run", dry_run);
    gtm_api_item(req, 200, "SessionsEnd", item);
}

/* wanted: where the maker reaches this node, or NULL. */
static void answer_link(struct gtm_api_req *req, const struct gtm_api_link *link,
                        const char *wanted)
{
    char name[GTM_API_OWNER_MAX];
    const struct gtm_api_tls *tls = gtm_api_tls(gtm_api_server(req));
    char *address =
        wanted ? gtm_strdup(wanted) : gtm_api_tls_address(tls, gtm_api_parts(req)->now->node);
    char *url = address ? gtm_asprintf("https://%s/#link=%s", address, link->token) : NULL;
    struct gtm_json *item = url ? gtm_json_object() : NULL;
    gtm_api_owner(req, name);
    gtm_json_add_str(item, "url", link->token[0] ? url : NULL);
    gtm_json_add_str(item, "address", address);
    gtm_json_add_bool(item, "address_certified", address && gtm_api_tls_names(tls, address));
    gtm_json_add_str(item, "name", name);
    gtm_json_add_str(item, "role", gtm_api_role_word(link->role));
    gtm_json_add_time(item, "ends", link->ends_ms);
    gtm_free(url);
    gtm_free(address);
    gtm_api_item(req, 200, "Link", item);
}

void gtm_api_post_link(struct gtm_api_req *req)
{
    struct gtm_error err = {0};
    struct gtm_api_link link;
    bool dry_run = false;
    struct gtm_json *body =
        gtm_api_query_dry_run(req, &dry_run) ? gtm_api_body_object(req, "address") : NULL;
    if (!body)
        return;
    const char *address = gtm_json_str(body, "address", NULL);
    bool odd = address ? !gtm_host_port_ok(address)
                       : gtm_json_type(gtm_json_get(body, "address")) != GTM_JSON_NULL;
    int rc = odd ? GTM_EINVAL : gtm_api_link_make(req, dry_run, &link, &err);
    if (rc == GTM_OK)
        answer_link(req, &link, address);
    else if (odd)
        gtm_api_bad_request(req, "address must be HOST:PORT or [ADDRESS]:PORT");
    else if (rc == GTM_EDENIED)
        gtm_api_problem(req, 403, "denied", "%s", err.text);
    else if (rc == GTM_ESTATE)
        gtm_api_problem(req, 409, "conflict", "%s", err.text);
    else if (rc == GTM_ELIMIT)
        gtm_api_problem(req, 429, "busy", "%s; an admin ends some with: gtmctl ui --end NAME",
                        err.text);
    else
        gtm_api_problem(req, 503, "unavailable", "%s", err.text);
    gtm_json_free(body);
}
