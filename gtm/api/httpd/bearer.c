/* SPDX-License-Identifier: Apache-2.0
 *
 * What logins need of the server: requests that bring an ID token as a bearer token (RFC 6750), and
 * strangers whose answer has to wait for the provider. See httpd.h and httpd_int.h.
 */
#include "gtm/api/httpd/httpd_int.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define SCHEME "Bearer "

void gtm_api_problem_token(struct gtm_api_req *req, const char *detail)
{
    gtm_api_set_header(req, "WWW-Authenticate", SCHEME "error=\"invalid_token\"");
    gtm_api_problem(req, 401, "token", "%s", detail);
}

const char *gtm_api__bearer(const struct gtm_api_req *req)
{
    const char *value = gtm_api_header(req, "Authorization");
    if (!req->api->opts.bearer || !value || strncasecmp(value, SCHEME, strlen(SCHEME)) != 0)
        return NULL;
    value += strlen(SCHEME);
    return value + strspn(value, " ");
}

static void refuse(struct gtm_api_req *req, const struct gtm_error *err)
{
    snprintf(req->owner, sizeof(req->owner), "unknown");
    if (err->code == GTM_EDENIED) {
        gtm_api_problem(req, 403, "denied", "%s", err->text);
    } else if (err->code == GTM_ESTATE) { /* as a version without logins answers */
        gtm_api_problem_session(req, err->text);
    } else if (err->code == GTM_ENOTFOUND) {
        gtm_api_set_header(req, "Retry-After", "1");
        gtm_api_problem(req, 503, "keys", "%s", err->text);
    } else {
        if (req->route)
            gtm_api__refused(req, err->text);
        gtm_api_problem_token(req, err->text);
    }
}

bool gtm_api__bearer_take(struct gtm_api_req *req, const char *token)
{
    const struct gtm_httpd_opts *opts = &req->api->opts;
    struct gtm_error err = {0};
    struct gtm_person person;
    bool good = opts->bearer(opts->ctx, token, &person, &err) == GTM_OK &&
                gtm_api__admits(req->api, person.name, NULL, &err) == GTM_OK;
    gtm_listener_vouch(req->listener->listener, req->http, good);
    if (!good) {
        refuse(req, &err);
        return false;
    }
    gtm_listener_allow_bodies(req->listener->listener, req->http);
    snprintf(req->owner, sizeof(req->owner), "%s", person.name);
    req->role = (enum gtm_api_role)person.role;
    req->person = person;
    /* `gtmctl ui` refreshes its token, so the web UI behind it has no end to announce. */
    req->ends_ms = req->sender == GTM_SENDER_PROGRAM ? person.ends_ms : 0;
    return true;
}

bool gtm_api__bearer_holds(const struct gtm_api_req *req)
{
    const struct gtm_httpd_opts *opts = &req->api->opts;
    return gtm_wall_ms(opts->clock) < req->person.ends_ms + GTM_OIDC_SKEW_MS &&
           gtm_oidc_still_grants(&(*opts->node)->oidc, req->person.role, req->person.grant);
}

bool gtm_api_hold(struct gtm_api_req *req)
{
    char from[sizeof(req->held_from)];
    unsigned all = 0, own = 0;
    gtm_api__from(req, from, sizeof(from));
    const struct gtm_api_req *other;
    LIST_FOREACH(other, &req->api->requests, link)
    {
        all += other->held_from[0] != '\0';
        own += strcmp(other->held_from, from) == 0;
    }
    if (all >= GTM_API_HELD_MAX || own >= GTM_API_HELD_PER_ADDRESS)
        return gtm_api_problem(req, 429, "busy",
                               "too many logins wait for the provider: try again");
    memcpy(req->held_from, from, sizeof(from));
    gtm_listener_hold(req->listener->listener, req->http, true);
    return true;
}
