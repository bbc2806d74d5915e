/* SPDX-License-Identifier: Apache-2.0
 *
 * /login: logging in with OpenID Connect. See deploy/openapi.yaml.
 */
#include "gtm/api/api.h"
#include "gtm/api/handlers.h"
#include "gtm/api/login/login.h"

static struct gtm_login *login_of(const struct gtm_api_req *req)
{
    return GTM_MODULE(gtm_api_parts(req), login);
}

int gtm_api_check_bearer(void *ctx, const char *token, struct gtm_person *ret,
                         struct gtm_error *err)
{
    struct gtm_api_parts *parts = ctx;
    parts->renew(parts);
    return gtm_login_check(GTM_MODULE(parts, login), token, ret, err);
}

static void refuse(struct gtm_api_req *req, const struct gtm_error *err)
{
    if (err->code == GTM_EINVAL)
        gtm_api_bad_request(req, "%s", err->text);
    else if (err->code == GTM_EPARSE)
        gtm_api_problem_token(req, err->text);
    else if (err->code == GTM_EDENIED)
        gtm_api_problem(req, 403, "denied", "%s", err->text);
    else if (err->code == GTM_ESTATE)
        gtm_api_problem(req, 409, "conflict", "%s", err->text);
    else if (err->code == GTM_ELIMIT)
        gtm_api_problem(req, 429, "busy", "%s; an admin ends some with: gtmctl ui --end NAME",
                        err->text);
    else
        gtm_api_problem(req, 503, err->code == GTM_EUNREACHABLE ? "provider" : "unavailable", "%s",
                        err->text);
}

/* False: the request was answered. */
static bool is_meant(struct gtm_api_req *req)
{
    bool dry_run = false;
    if (!gtm_api_query_dry_run(req, &dry_run))
        return false;
    if (dry_run)
        gtm_api_bad_request(req, "a login has no dry run, because the provider would act on it");
    return !dry_run;
}

void gtm_api_get_login(struct gtm_api_req *req)
{
    gtm_api_item(req, 200, "LoginProvider", gtm_login_json(login_of(req)));
}

void gtm_api_post_login_code(struct gtm_api_req *req)
{
    struct gtm_error err = {0};
    uint64_t port = 0;
    if (!is_meant(req) || !gtm_api_query_u64(req, "port", 0, 1, UINT16_MAX, &port))
        return;
    struct gtm_json *item =
        gtm_login_redirect(login_of(req), gtm_api_header(req, "Host"), (unsigned)port, &err);
    if (item)
        gtm_api_item(req, 200, "LoginRedirect", item);
    else
        refuse(req, &err);
}

/* --- what waits for the provider --- */

static void answer(struct gtm_api_req *req, const char *kind, const struct gtm_login_result *result)
{
    if (result->err.code)
        refuse(req, &result->err);
    else
        gtm_api_item(req, 200, kind, result->item);
}

static void on_device(void *req, const struct gtm_login_result *result)
{
    answer(req, "LoginDevice", result);
}

static void on_tokens(void *req, const struct gtm_login_result *result)
{
    answer(req, "LoginTokens", result);
}

static void on_revoked(void *req, const struct gtm_login_result *result)
{
    answer(req, "Logout", result);
}

static void on_person(void *req, const struct gtm_login_result *result)
{
    struct gtm_error err = result->err;
    char key[GTM_PASS_SECRET_BYTES];
    if (!err.code && gtm_api_session_login(req, &result->person, key, &err) == GTM_OK)
        gtm_api_answer_session(req, key);
    else
        refuse(req, &err);
}

/* False: a member is not a text, or one that the step needs is missing, and 400 was answered. */
static bool is_whole(struct gtm_api_req *req, enum gtm_login_step step, const struct gtm_json *body)
{
    static const char *const needed[GTM_LOGIN_REVOKE + 1][4] = {
        [GTM_LOGIN_CODE] = {"code", "state", "ticket"},
        [GTM_LOGIN_LOOPBACK] = {"code", "state", "ticket"},
        [GTM_LOGIN_POLL] = {"device_code", "ticket"},
        [GTM_LOGIN_REVOKE] = {"refresh_token"}};
    const char *wrong = NULL;
    EACH_ITEM(member, body)
        if (!gtm_json_as_str(member) && gtm_json_type(member) != GTM_JSON_NULL)
            wrong = gtm_json_key(member);
    for (const char *const *name = needed[step]; *name; name++)
        if (!gtm_json_str(body, *name, NULL))
            wrong = *name;
    return !wrong || gtm_api_bad_request(req, "the body needs a text as its member '%s'", wrong);
}

/* members: those that the body may have, or NULL if the route takes no body. */
static void ask(struct gtm_api_req *req, enum gtm_login_step step, const char *members,
                void (*done)(void *req, const struct gtm_login_result *result))
{
    uint64_t port = 0;
    if (!is_meant(req) || !gtm_api_query_u64(req, "port", 0, 1, UINT16_MAX, &port))
        return;
    struct gtm_json *body = members ? gtm_api_body_object(req, members) : NULL;
    if (members && !body)
        return;
    if (step == GTM_LOGIN_POLL && port)
        step = GTM_LOGIN_LOOPBACK;
    else if (step == GTM_LOGIN_POLL && gtm_json_str(body, "refresh_token", NULL))
        step = GTM_LOGIN_REFRESH;
    if (is_whole(req, step, body) && gtm_api_hold(req))
        gtm_login_ask(login_of(req), &(struct gtm_login_ask){.step = step,
                                                             .body = body,
                                                             .host = gtm_api_header(req, "Host"),
                                                             .port = (unsigned)port,
                                                             .done = done,
                                                             .arg = req});
    gtm_json_free(body);
}

void gtm_api_post_login_session(struct gtm_api_req *req)
{
    ask(req, GTM_LOGIN_CODE, "code state iss ticket", on_person);
}

void gtm_api_post_login_device(struct gtm_api_req *req)
{
    ask(req, GTM_LOGIN_DEVICE, NULL, on_device);
}

void gtm_api_post_login_token(struct gtm_api_req *req)
{
    ask(req, GTM_LOGIN_POLL, "code state iss device_code ticket refresh_token scope", on_tokens);
}

void gtm_api_post_login_revoke(struct gtm_api_req *req)
{
    ask(req, GTM_LOGIN_REVOKE, "refresh_token", on_revoked);
}
