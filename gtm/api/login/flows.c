/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtmd asks of the provider on behalf of somebody who logs in. A call is one POST of a form.
 * If the ID token in the answer is signed with a key that the node lacks, the call waits for the
 * next round of provider.c. A browser's login may add a request to UserInfo. See login.h.
 */
#include "gtm/api/login/login_int.h"

#include "gtm/base/hex.h"
#include "gtm/base/http_login.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/url.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define ANSWER_BYTES    65536
#define HOST_MAX        261
#define LOGS_PER_MINUTE 30
#define DEVICE_GRANT    "urn:ietf:params:oauth:grant-type:device_code"

/* A ticket, and what is derived from it. Knowing the others does not reveal the verifier. */
struct secrets {
    char ticket[GTM_SHA256_HEX_BYTES], state[GTM_SHA256_HEX_BYTES], nonce[GTM_SHA256_HEX_BYTES];
    char verifier[GTM_SHA256_HEX_BYTES], challenge[48];
};

struct login__call {
    struct gtm_login *login;
    enum gtm_login_step step;
    void (*done)(void *arg, const struct gtm_login_result *result);
    void *arg;
    struct secrets secrets;
    struct gtm_json *answer; /* of the provider */
    uint64_t round;          /* whose keys it waits for; 0 = it does not wait */
    struct gtm_json *userinfo;
    struct gtm_login_result result;
    struct login__call *next;
};

/* --- the parts of requests --- */

/* Makes a new ticket if `ticket` is NULL. */
static int derive(const char *ticket, struct secrets *ret, struct gtm_error *err)
{
    const size_t len = GTM_SHA256_HEX_BYTES - 1;
    uint8_t bits[32];
    if (ticket && !gtm_sha256_ok(ticket))
        return gtm_error_set(err, GTM_EINVAL, "ticket must be the one that began this login");
    if (ticket)
        memcpy(ret->ticket, ticket, sizeof(ret->ticket));
    else if (gtm_rand_secure(bits, sizeof(bits)) == GTM_OK)
        gtm_hex(bits, sizeof(bits), ret->ticket);
    else
        return gtm_error_set(err, GTM_EIO, "the system gives no random numbers");
    if (!gtm_sha256_hex2("state", 5, ret->ticket, len, ret->state) ||
        !gtm_sha256_hex2("nonce", 5, ret->ticket, len, ret->nonce) ||
        !gtm_sha256_hex2("verifier", 8, ret->ticket, len, ret->verifier) ||
        EVP_Digest(ret->verifier, len, bits, NULL, EVP_sha256(), NULL) != 1)
        return gtm_error_nomem(err);
    EVP_EncodeBlock((unsigned char *)ret->challenge, bits, sizeof(bits));
    for (char *c = ret->challenge; *c; c++) /* base64url, without padding */
        *c = (char)(*c == '+' ? '-' : *c == '/' ? '_' : *c == '=' ? '\0' : *c);
    return GTM_OK;
}

static void add(struct gtm_buf *form, const char *name, const char *value)
{
    gtm_buf_addf(form, "%s%s=", form->len ? "&" : "", name);
    gtm_url_escape(form, value);
}

static void add_challenge(struct gtm_buf *form, const struct secrets *secrets)
{
    add(form, "code_challenge", secrets->challenge);
    add(form, "code_challenge_method", "S256");
}

/* Some providers refuse a scope that they do not know, so the defaults follow their metadata. The
 * web UI's login asks for no refresh token: nobody would keep it, and in Dex it would replace the
 * one that the person's gtmctl has. */
static void add_scopes(struct gtm_buf *form, const struct gtm_login *login, bool gtmctl)
{
    static const char *const usual[] = {"email", "profile", "groups", "offline_access"};
    const struct gtm_node_oidc *oidc = login__settings(login);
    const struct gtm_json *offered = gtm_json_get(login->metadata, "scopes_supported");
    add(form, "scope", "openid");
    for (size_t i = 0; i < oidc->scopes_count; i++) {
        if (strcmp(oidc->scopes[i], "openid") == 0 ||
            (!gtmctl && strcmp(oidc->scopes[i], "offline_access") == 0))
            continue;
        gtm_buf_adds(form, "%20");
        gtm_url_escape(form, oidc->scopes[i]);
    }
    for (size_t i = 0; !oidc->scopes_count && i < (gtmctl ? 4 : 3); i++)
        if (offered ? gtm_oidc_lists(offered, usual[i]) : i < 2)
            gtm_buf_addf(form, "%%20%s", usual[i]);
}

/* The browser returns to the address that it has used. A false Host gains nothing, because the
 * provider redirects only to addresses that are registered with it. gtmctl's address has the name
 * localhost, because Entra ID's portal refuses http://127.0.0.1. */
static int add_redirect(struct gtm_buf *form, const char *host, unsigned port,
                        struct gtm_error *err)
{
    static const char chars[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:[]";
    char uri[HOST_MAX + sizeof("https:///")];
    if (port)
        snprintf(uri, sizeof(uri), "http://localhost:%u/", port);
    else if (!host || !host[0] || host[strspn(host, chars)] || strlen(host) > HOST_MAX)
        return gtm_error_set(err, GTM_EINVAL, "the header Host must be HOST or HOST:PORT");
    else
        snprintf(uri, sizeof(uri), "https://%s/", host);
    add(form, "redirect_uri", uri);
    return GTM_OK;
}

/* RFC 6749 2.3.1. */
static int add_basic(struct gtm_http_headers *headers, const char *id, const char *secret,
                     struct gtm_error *err)
{
    struct gtm_buf plain = {0};
    gtm_url_escape(&plain, id);
    gtm_buf_addc(&plain, ':');
    gtm_url_escape(&plain, secret);
    char *encoded = plain.failed ? NULL : gtm_malloc(plain.len / 3 * 4 + 5);
    if (encoded)
        EVP_EncodeBlock((unsigned char *)encoded, (unsigned char *)plain.data, (int)plain.len);
    int rc = encoded ? gtm_http_headers_add(headers, "Authorization: Basic ", encoded, err)
                     : gtm_error_nomem(err);
    gtm_http_secret_free(encoded);
    gtm_http_secret_free(gtm_buf_take(&plain));
    return rc;
}

static const char *client_of(const struct login__call *call)
{
    const struct gtm_node_oidc *oidc = login__settings(call->login);
    return call->step == GTM_LOGIN_CODE ? oidc->client_id : login__device_client(oidc);
}

static enum login__client credentials_of(const struct login__call *call)
{
    return call->step != GTM_LOGIN_CODE && login__settings(call->login)->device_client_id
               ? LOGIN__DEVICE_CLIENT
               : LOGIN__MAIN_CLIENT;
}

/* Providers differ in where they accept the client's credentials. Okta refuses a client_id in the
 * form beside the header, and Dex reads only the form when a device flow begins. Entra ID uses one
 * client for both flows, and refuses its secret in the device flow. */
static int add_client(const struct login__call *call, struct gtm_buf *form,
                      struct gtm_http_headers *headers, struct gtm_error *err)
{
    const struct gtm_node_oidc *oidc = login__settings(call->login);
    const struct gtm_json *methods =
        gtm_json_get(call->login->metadata, "token_endpoint_auth_methods_supported");
    const char *id = client_of(call);
    bool begins = call->step == GTM_LOGIN_DEVICE;
    bool is_public = !oidc->secret_file || credentials_of(call) == LOGIN__DEVICE_CLIENT;
    bool in_form = gtm_oidc_lists(methods, "client_secret_post") &&
                   (begins || !gtm_oidc_lists(methods, "client_secret_basic"));
    int rc = GTM_OK;
    if (is_public || in_form || begins)
        add(form, "client_id", id);
    if (is_public)
        return GTM_OK;
    char *secret = login__read_secret(call->login);
    if (!secret)
        return gtm_error_set(err, GTM_EUNREACHABLE,
                             "this node cannot read its client secret: see gtmctl problems");
    if (in_form)
        add(form, "client_secret", secret);
    else
        rc = add_basic(headers, id, secret, err);
    gtm_http_secret_free(secret);
    return rc;
}

static int check_ready(struct gtm_login *login, struct gtm_error *err)
{
    if (!login || !login->issuer)
        return gtm_error_set(err, GTM_ESTATE, LOGIN__OFF);
    if (login->metadata)
        return GTM_OK;
    login__hurry(login);
    return gtm_error_set(err, GTM_EUNREACHABLE, "%s",
                         login->failures ? login->why
                                         : "this node has not reached the provider yet: try again");
}

/* Core 11 wants prompt=consent for a refresh token, but Entra ID, whose metadata names its cloud,
 * would then refuse whoever may not consent. Google has access_type instead of the scope. */
static void add_offline_access(struct gtm_buf *query, const struct gtm_json *metadata)
{
    if (!gtm_json_get(metadata, "cloud_instance_name"))
        add(query, "prompt", "consent");
    if (!gtm_oidc_lists(gtm_json_get(metadata, "scopes_supported"), "offline_access"))
        add(query, "access_type", "offline");
}

struct gtm_json *gtm_login_redirect(struct gtm_login *login, const char *host, unsigned port,
                                    struct gtm_error *err)
{
    struct secrets secrets;
    struct gtm_buf query = {0};
    if (check_ready(login, err) || derive(NULL, &secrets, err) ||
        add_redirect(&query, host, port, err))
        return NULL;
    const struct gtm_node_oidc *oidc = login__settings(login);
    add(&query, "response_type", "code");
    add(&query, "client_id", port ? login__device_client(oidc) : oidc->client_id);
    add(&query, "state", secrets.state);
    add(&query, "nonce", secrets.nonce);
    add_challenge(&query, &secrets);
    if (port)
        add_offline_access(&query, login->metadata);
    add_scopes(&query, login, port != 0);
    const char *to = login__endpoint(login->metadata, "authorization_endpoint");
    char *url =
        query.failed ? NULL : gtm_asprintf("%s%c%s", to, strchr(to, '?') ? '&' : '?', query.data);
    struct gtm_json *item = url ? gtm_json_object() : NULL;
    gtm_json_add_str(item, "url", url);
    gtm_json_add_str(item, "state", secrets.state);
    gtm_json_add_str(item, "ticket", secrets.ticket);
    if (!item)
        gtm_error_nomem(err);
    gtm_free(url);
    gtm_buf_fini(&query);
    return item;
}

/* --- the end of a call --- */

static void count(const struct login__call *call)
{
    struct gtm_login *login = call->login;
    const struct gtm_login_result *result = &call->result;
    int code = result->err.code;
    uint64_t held_back = 0;
    if (call->step > GTM_LOGIN_REFRESH || code == GTM_EINVAL || (!code && !result->person.name[0]))
        return;
    login->outcomes[call->step][!code                                       ? LOGIN__OK
                                : code == GTM_EPARSE || code == GTM_EDENIED ? LOGIN__REFUSED
                                                                            : LOGIN__FAILED]++;
    if (!code && (call->step == GTM_LOGIN_POLL || call->step == GTM_LOGIN_LOOPBACK))
        gtm_log(GTM_LOG_INFO, "login", "logged in with gtmctl",
                gtm_kv_str("who", result->person.name),
                gtm_kv_str("role", gtm_user_role_word(result->person.role)));
    if (code && gtm_log_allow(&login->log_limit, gtm_mono_ms(login->host->clock), LOGS_PER_MINUTE,
                              &held_back))
        gtm_log(GTM_LOG_WARN, "login", "a login has failed", gtm_kv_str("why", result->err.text),
                gtm_kv_int("suppressed", held_back));
}

static void finish(struct login__call *call)
{
    struct login__call **at = &call->login->calls;
    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
    count(call);
    call->done(call->arg, &call->result);
    gtm_json_free(call->answer);
    gtm_json_free(call->userinfo);
    gtm_free(call);
}

void login__drop_calls(struct gtm_login *login, const char *why)
{
    for (struct login__call *call = login->calls, *next; call; call = next) {
        next = call->next;
        gtm_error_set(&call->result.err, GTM_EUNREACHABLE, "%s", why);
        finish(call);
    }
}

/* --- answers --- */

static struct gtm_json *tokens_json(const struct login__call *call, int64_t now_ms)
{
    static const char *const passed[] = {"id_token", "refresh_token", "scope"};
    const struct gtm_person *person = &call->result.person;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "state", "done");
    gtm_json_add_str(item, "name", person->name);
    gtm_json_add_str(item, "role", gtm_user_role_word(person->role));
    gtm_json_add_i64(item, "valid_seconds", (person->ends_ms - now_ms) / 1000);
    for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++)
        gtm_json_add_str(item, passed[i], gtm_json_str(call->answer, passed[i], NULL));
    return item;
}

static bool take_tokens(struct login__call *call);

static void on_userinfo(void *arg, const struct gtm_http_result *result)
{
    struct login__call *call = arg;
    bool answered = !result->code && result->status == 200;
    call->userinfo = answered ? gtm_json_parse(result->body, result->body_len, NULL) : NULL;
    if (result->code)
        gtm_error_wrap(&call->result.err, "UserInfo does not answer (%.100s)", result->err->text);
    else if (!call->userinfo)
        gtm_error_wrap(&call->result.err, "UserInfo answers HTTP %d without claims",
                       result->status);
    if (!call->userinfo || take_tokens(call))
        finish(call);
}

/* OpenID Connect Core 5.4 lets a provider keep the claims out of an ID token that comes with an
 * access token, and Okta does. That is of no use to gtmctl, whose ID token must speak for itself
 * on every node. Returns whether the request is under way. */
static bool ask_userinfo(struct login__call *call)
{
    const char *url = login__endpoint(call->login->metadata, "userinfo_endpoint");
    const char *token = gtm_json_str(call->answer, "access_token", NULL);
    struct gtm_http_headers headers = {0};
    struct gtm_http_request *request = NULL;
    struct gtm_error err = {0};
    bool asks = call->step == GTM_LOGIN_CODE && !call->userinfo && url && token &&
                gtm_http_headers_add(&headers, "Authorization: Bearer ", token, &err) == GTM_OK;
    const struct gtm_http_ask http = {.method = "GET",
                                      .url = url,
                                      .headers = headers.lines,
                                      .timeout_ms = LOGIN__TIMEOUT_MS,
                                      .body_max = ANSWER_BYTES,
                                      .done = on_userinfo,
                                      .arg = call};
    asks = asks && gtm_http_start(call->login->http, &http, &request) == GTM_OK;
    gtm_http_headers_fini(&headers);
    return asks;
}

/* Returns false if the call has to wait for newer keys, or for UserInfo. */
static bool take_tokens(struct login__call *call)
{
    struct gtm_login *login = call->login;
    struct gtm_login_result *result = &call->result;
    const char *token = gtm_json_str(call->answer, "id_token", NULL);
    const struct login_expect expect = {
        .oidc = login__settings(login),
        .client_id = client_of(call),
        .nonce = call->step <= GTM_LOGIN_LOOPBACK ? call->secrets.nonce : NULL,
        .userinfo = call->userinfo,
        .now_ms = gtm_wall_ms(login->host->clock)};
    result->err = (struct gtm_error){0};
    int rc = token ? login_token_check(login->keys, token, &expect, &result->person, &result->err)
                   : gtm_error_set(&result->err, GTM_EPARSE, "the provider has sent no ID token");
    if (rc == GTM_EDENIED && ask_userinfo(call)) {
        call->round = 0;
        return false;
    }
    if (rc == GTM_ENOTFOUND && !call->round) {
        call->round = login->rounds + 1;
        login__hurry(login);
        return false;
    }
    if (rc == GTM_ENOTFOUND && login->failures)
        gtm_error_set(&result->err, GTM_EUNREACHABLE, "%s", login->why);
    else if (rc == GTM_ENOTFOUND)
        result->err.code = GTM_EPARSE;
    else if (rc == GTM_OK && call->step != GTM_LOGIN_CODE)
        result->item = tokens_json(call, expect.now_ms);
    return true;
}

bool login__round_ended(struct gtm_login *login)
{
    bool another = false;
    for (struct login__call *call = login->calls, *next; call; call = next) {
        next = call->next;
        if (call->round > login->rounds)
            another = true;
        else if (call->round && take_tokens(call))
            finish(call);
    }
    return another;
}

/* RFC 8628 3.2. Google calls the address verification_url. */
static void take_device(struct login__call *call)
{
    const struct gtm_json *answer = call->answer;
    const char *url = gtm_json_str(answer, "verification_uri_complete", NULL);
    if (!url)
        url =
            gtm_json_str(answer, "verification_uri", gtm_json_str(answer, "verification_url", ""));
    if (strncmp(url, "https://", 8) != 0 || !gtm_json_str(answer, "device_code", NULL) ||
        !gtm_json_str(answer, "user_code", NULL)) {
        gtm_error_set(&call->result.err, GTM_EUNREACHABLE,
                      "the provider's answer lacks a device code, a user code or an https:// "
                      "address");
        return;
    }
    struct gtm_json *item = call->result.item = gtm_json_object();
    gtm_json_add_str(item, "url", url);
    gtm_json_add_str(item, "user_code", gtm_json_str(answer, "user_code", NULL));
    gtm_json_add_str(item, "device_code", gtm_json_str(answer, "device_code", NULL));
    gtm_json_add_str(item, "ticket", call->secrets.ticket);
    gtm_json_add_i64(item, "interval_seconds", gtm_json_i64(answer, "interval", 5));
    gtm_json_add_i64(item, "valid_seconds", gtm_json_i64(answer, "expires_in", 600));
}

static struct gtm_json *logout_json(bool revoked)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_bool(item, "revoked", revoked);
    return item;
}

/* RFC 6749 5.2 has invalid_client for this. Keycloak answers a wrong secret with 401 and
 * unauthorized_client, and Auth0 with 401 and access_denied; a person's refusal of a device has
 * another status. A client that may not redeem codes at all lets no browser in either. */
static bool refuses_client(const struct login__call *call, int status, const char *word)
{
    bool unauthorized = strcmp(word, "unauthorized_client") == 0;
    return strcmp(word, "invalid_client") == 0 || (unauthorized && call->step == GTM_LOGIN_CODE) ||
           (status == 401 && (unauthorized || !word[0] || strcmp(word, "access_denied") == 0));
}

/* RFC 6749 5.2, RFC 8628 3.5. Keycloak answers the revocation of a token that has expired already
 * with invalid_token. A client that may not begin a device flow, as with Google, is no problem of
 * the node: its other logins may work. */
static void take_refusal(struct login__call *call, int status)
{
    struct gtm_login *login = call->login;
    const char *word = gtm_json_str(call->answer, "error", "");
    const char *why = gtm_json_str(call->answer, "error_description", "no reason is given");
    bool pending = strcmp(word, "authorization_pending") == 0;
    if (call->step == GTM_LOGIN_POLL && (pending || strcmp(word, "slow_down") == 0)) {
        call->result.item = gtm_json_object();
        gtm_json_add_str(call->result.item, "state", pending ? "pending" : "slow_down");
    } else if (call->step == GTM_LOGIN_REVOKE && strcmp(word, "invalid_token") == 0) {
        call->result.item = logout_json(true);
    } else if (call->step == GTM_LOGIN_DEVICE && refuses_client(call, status, word)) {
        gtm_error_set(&call->result.err, GTM_ESTATE,
                      "the provider refuses the device flow to the client %.128s (%.300s)",
                      client_of(call), why);
    } else if (refuses_client(call, status, word)) {
        gtm_error_set(&call->result.err, GTM_EUNREACHABLE,
                      "the provider does not accept the client %.128s%s (%.300s)", client_of(call),
                      credentials_of(call) == LOGIN__MAIN_CLIENT ? " or its secret" : " for gtmctl",
                      why);
        memcpy(login->client_why[credentials_of(call)], call->result.err.text,
               GTM_ERROR_TEXT_BYTES);
    } else if (!word[0] || status >= 500 || status == 429) {
        gtm_error_set(&call->result.err, GTM_EUNREACHABLE, "the provider answers HTTP %d", status);
        login__hurry(login);
    } else {
        gtm_error_set(&call->result.err, GTM_EPARSE, "the provider has refused: %.64s (%.300s)",
                      word, why);
    }
}

static void on_answer(void *arg, const struct gtm_http_result *result)
{
    struct login__call *call = arg;
    call->answer = result->code ? NULL : gtm_json_parse(result->body, result->body_len, NULL);
    if (result->code) {
        gtm_error_set(&call->result.err, GTM_EUNREACHABLE, "the provider does not answer: %s",
                      result->err->text);
        login__hurry(call->login);
    } else if (result->status / 100 != 2 || gtm_json_get(call->answer, "error")) {
        take_refusal(call, result->status);
    } else if (call->step == GTM_LOGIN_DEVICE) {
        take_device(call);
    } else if (call->step == GTM_LOGIN_REVOKE) {
        call->result.item = logout_json(true);
    } else {
        call->login->client_why[credentials_of(call)][0] = '\0';
        if (!take_tokens(call))
            return;
    }
    finish(call);
}

/* --- requests --- */

static int form_of_code(struct login__call *call, const struct gtm_login_ask *ask,
                        struct gtm_buf *form, struct gtm_error *err)
{
    const struct gtm_login *login = call->login;
    bool says_issuer =
        gtm_json_bool(login->metadata, "authorization_response_iss_parameter_supported", false);
    const char *issuer = gtm_json_str(ask->body, "iss", says_issuer ? "" : login->issuer);
    if (derive(gtm_json_str(ask->body, "ticket", ""), &call->secrets, err) != GTM_OK)
        return err->code;
    if (!gtm_json_is(ask->body, "state", call->secrets.state))
        return gtm_error_set(err, GTM_EPARSE, "the state belongs to another login: log in again");
    if (strcmp(issuer, login->issuer) != 0)
        return gtm_error_set(err, GTM_EPARSE, "the code does not come from %.200s: log in again",
                             login->issuer);
    add(form, "grant_type", "authorization_code");
    add(form, "code_verifier", call->secrets.verifier);
    add(form, "code", gtm_json_str(ask->body, "code", ""));
    return add_redirect(form, ask->host, ask->port, err);
}

/* RFC 8628 has no PKCE, but a provider that requires it of a client may do so in every flow. The
 * others ignore the parameters. */
static int form_of(struct login__call *call, const struct gtm_login_ask *ask, struct gtm_buf *form,
                   struct gtm_error *err)
{
    int rc = GTM_OK;
    switch (ask->step) {
    case GTM_LOGIN_CODE:
    case GTM_LOGIN_LOOPBACK:
        return form_of_code(call, ask, form, err);
    case GTM_LOGIN_DEVICE:
        rc = derive(NULL, &call->secrets, err);
        add_challenge(form, &call->secrets);
        add_scopes(form, call->login, true);
        return rc;
    case GTM_LOGIN_POLL:
        rc = derive(gtm_json_str(ask->body, "ticket", ""), &call->secrets, err);
        add(form, "grant_type", DEVICE_GRANT);
        add(form, "code_verifier", call->secrets.verifier);
        add(form, "device_code", gtm_json_str(ask->body, "device_code", ""));
        return rc;
    case GTM_LOGIN_REFRESH:
        add(form, "grant_type", "refresh_token");
        if (gtm_json_str(ask->body, "scope", NULL)) /* without it some leave out the groups */
            add(form, "scope", gtm_json_str(ask->body, "scope", ""));
        add(form, "refresh_token", gtm_json_str(ask->body, "refresh_token", ""));
        return rc;
    default:
        add(form, "token_type_hint", "refresh_token");
        add(form, "token", gtm_json_str(ask->body, "refresh_token", ""));
        return rc;
    }
}

/* The form is never sent twice: a provider takes a repeated code or refresh token for a stolen one.
 * It gets a new connection, because an idle one may have been closed. */
static int post(struct login__call *call, const struct gtm_login_ask *ask, const char *url)
{
    struct gtm_error *err = &call->result.err;
    struct gtm_http_headers headers = {0};
    struct gtm_http_request *request = NULL;
    struct gtm_buf form = {0};
    if (form_of(call, ask, &form, err) == GTM_OK &&
        add_client(call, &form, &headers, err) == GTM_OK &&
        gtm_http_headers_add(&headers, "Accept: ", "application/json", err) == GTM_OK) {
        const struct gtm_http_ask http = {.method = "POST",
                                          .url = url,
                                          .headers = headers.lines,
                                          .body = form.data,
                                          .body_len = form.len,
                                          .timeout_ms = LOGIN__TIMEOUT_MS,
                                          .body_max = ANSWER_BYTES,
                                          .once = true,
                                          .fresh = true,
                                          .done = on_answer,
                                          .arg = call};
        int rc = form.failed ? GTM_ENOMEM : gtm_http_start(call->login->http, &http, &request);
        if (rc != GTM_OK)
            gtm_error_set(err, GTM_EUNREACHABLE, "%s", gtm_err_text(rc));
    }
    gtm_http_headers_fini(&headers);
    gtm_http_secret_free(gtm_buf_take(&form));
    return err->code;
}

void gtm_login_ask(struct gtm_login *login, const struct gtm_login_ask *ask)
{
    struct gtm_login_result early = {0};
    const char *name = ask->step == GTM_LOGIN_DEVICE   ? "device_authorization_endpoint"
                       : ask->step == GTM_LOGIN_REVOKE ? "revocation_endpoint"
                                                       : "token_endpoint";
    const char *url =
        check_ready(login, &early.err) ? NULL : login__endpoint(login->metadata, name);
    struct login__call *call = url ? gtm_calloc(1, sizeof(*call)) : NULL;
    if (call) {
        *call = (struct login__call){.login = login,
                                     .step = ask->step,
                                     .done = ask->done,
                                     .arg = ask->arg,
                                     .next = login->calls};
        login->calls = call;
        if (post(call, ask, url) != GTM_OK)
            finish(call);
        return;
    }
    if (url) {
        gtm_error_nomem(&early.err);
    } else if (!early.err.code && ask->step == GTM_LOGIN_REVOKE) {
        early.item = logout_json(false);
    } else if (!early.err.code) {
        gtm_error_set(&early.err, GTM_ESTATE, "the provider does not offer the device flow");
    }
    ask->done(ask->arg, &early);
}
