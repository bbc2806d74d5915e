/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `webhook`: a POST for each call. See protocol_int.h. Texts name the host only: the
 * rest of an address often is a secret.
 */
#include "gtm/base/http.h"
#include "gtm/base/mem.h"
#include "gtm/providers/protocol_int.h"

#include <stdio.h>
#include <string.h>

struct webhook {
    struct gtm_protocol protocol;
    const char *url, *token_file; /* in the settings; the second may be NULL */
    struct gtm_http *http;
    struct gtm_http_request *request;
};

static const char *next_step(int status)
{
    if (status == 401 || status == 403)
        return " (see to the provider's 'token')";
    if (status / 100 == 3)
        return " (no redirect is followed: write the final 'url')";
    return status == 404 || status == 405 ? " (see to the provider's 'url')" : "";
}

static void on_answer(void *arg, const struct gtm_http_result *result)
{
    struct webhook *hook = arg;
    struct gtm_protocol *p = &hook->protocol;
    char how[GTM_ACT_TEXT_BYTES];
    int code = gtm_http_code_of_status(result->status);
    hook->request = NULL;
    if (result->code != GTM_OK) {
        gtm_act_fail(&p->act, result->code == GTM_ELIMIT ? GTM_EPARSE : result->code, 0,
                     "%s: %s: %s", p->call, p->who, result->err->text);
    } else if (code != GTM_OK) {
        snprintf(how, sizeof(how), "%s answered %d%s", p->who, result->status,
                 next_step(result->status));
        gtm_protocol_refused(p, code, result->retry_after_ms, how, result->body, result->body_len);
    } else if (result->body[strspn(result->body, " \t\r\n")] == '<') { /* such as one to log in */
        gtm_act_fail(&p->act, GTM_EPARSE, 0,
                     "%s: %s answered with a page, not with JSON: see to the provider's 'url'",
                     p->call, p->who);
    } else {
        gtm_protocol_answered(p, result->body, result->body_len);
    }
}

static void post(struct webhook *hook, const char *authorization)
{
    struct gtm_protocol *p = &hook->protocol;
    struct gtm_http_ask ask = {
        .method = "POST",
        .url = hook->url,
        .headers = (const char *[]){"Content-Type: application/json", "Accept: application/json",
                                    authorization, NULL},
        .body = p->question,
        .body_len = strlen(p->question),
        .timeout_ms = GTM_PROTOCOL_TIMEOUT_MS,
        .body_max = GTM_PROTOCOL_ANSWER_BYTES,
        .done = on_answer,
        .arg = hook,
    };
    int rc = gtm_http_start(hook->http, &ask, &hook->request);
    if (rc != GTM_OK)
        gtm_act_fail(&p->act, rc, 0, "%s: %s cannot be asked: %s", p->call, p->who,
                     rc == GTM_EINVAL ? "its 'url' is no address" : gtm_err_text(rc));
}

static void on_token(struct gtm_act *act, const char *token)
{
    struct webhook *hook = (struct webhook *)act;
    for (const char *c = token; *c; c++)
        if (*c <= ' ' || *c > '~') {
            gtm_act_fail(act, GTM_EDENIED, 0, "%s must hold the token alone, as one word",
                         hook->token_file);
            return;
        }
    char *authorization = gtm_asprintf("Authorization: Bearer %s", token);
    if (!authorization) {
        gtm_act_fail(act, GTM_ENOMEM, 0, "out of memory");
        return;
    }
    post(hook, authorization);
    gtm_free_secret(authorization, strlen(authorization));
}

static void send_question(struct gtm_protocol *p)
{
    struct webhook *hook = (struct webhook *)p;
    if (hook->token_file)
        gtm_act_read_secret(&p->act, hook->token_file, on_token);
    else
        post(hook, NULL);
}

static void stop(struct gtm_act *act)
{
    struct webhook *hook = (struct webhook *)act;
    gtm_http_cancel(hook->request);
    hook->request = NULL;
}

static void webhook_close(struct gtm_provider *provider)
{
    struct webhook *hook = (struct webhook *)provider;
    gtm_http_free(hook->http);
    gtm_protocol_fini(&hook->protocol);
    gtm_free(hook);
}

static void name_host(struct gtm_protocol *p, const char *url)
{
    const char *host = url + strcspn(url, "/");
    host += strspn(host, "/");
    const char *end = host + strcspn(host, "/?#");
    const char *user_end = memrchr(host, '@', (size_t)(end - host));
    host = user_end ? user_end + 1 : host;
    gtm_utf8_format(p->who, sizeof(p->who), "the webhook at %.*s", (int)(end - host), host);
}

static int set_up(struct gtm_act *act, const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    struct webhook *hook = (struct webhook *)act;
    hook->url = gtm_json_str(act->settings, "url", NULL);
    hook->token_file = gtm_json_str(act->settings, "token", NULL);
    if (!hook->url)
        return gtm_error_set(err, GTM_EINVAL,
                             "fleet %s has no webhook for %s: add provider.in.%s.url", act->fleet,
                             act->region, act->region);
    name_host(&hook->protocol, hook->url);
    hook->protocol.send = send_question;
    act->provider.look_ms = GTM_PROTOCOL_LOOK_MS;
    struct gtm_http_opts http = {
        .loop = opts->loop,
        .tls = {.ca = gtm_json_str(act->settings, "ca", NULL), .later = true},
        .proxy = true};
    hook->http = gtm_http_new(&http, err);
    return hook->http ? GTM_OK : GTM_EINVAL; /* err has the cause */
}

const struct gtm_provider_type gtm_webhook_type = {
    .bytes = sizeof(struct webhook),
    .ops = {gtm_protocol_look, gtm_protocol_check, gtm_protocol_order, webhook_close},
    .stop = stop,
    .set_up = set_up};
