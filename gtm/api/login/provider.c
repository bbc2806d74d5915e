/* SPDX-License-Identifier: Apache-2.0
 *
 * The module, and what it knows of the provider: its metadata (OpenID Connect Discovery 4) and its
 * keys. Both are fetched in the background, and the last good ones stay. See login.h.
 */
#include "gtm/api/login/login_int.h"

#include "gtm/base/backoff.h"
#include "gtm/base/http_login.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/url.h"
#include "gtm/traffic/publish/publish.h"

#include <stdio.h>
#include <string.h>

#define ROUND_MS         300000u
#define RETRY_FIRST_MS   1000u
#define RETRY_MOST_MS    30000u
#define HURRY_GAP_MS     1000u
#define KEYS_FRESH_MS    3000u     /* a key that is missing from so new a set does not exist */
#define KEYS_STALE_MS    86400000u /* the provider may have withdrawn a key of so old a set */
#define PROBLEM_FAILURES 3
#define CONNECT_MS       5000
#define CONNECTIONS      4
#define DOCUMENT_BYTES   (256u << 10)

const struct gtm_node_oidc *login__settings(const struct gtm_login *login)
{
    return &login->host->now->node->oidc;
}

const char *login__device_client(const struct gtm_node_oidc *oidc)
{
    return oidc->device_client_id ? oidc->device_client_id : oidc->client_id;
}

const char *login__endpoint(const struct gtm_json *metadata, const char *name)
{
    const char *url = gtm_json_str(metadata, name, "");
    return strncmp(url, "https://", 8) == 0 && !strchr(url, '#') && gtm_url_is_http(url) ? url
                                                                                         : NULL;
}

char *login__read_secret(struct gtm_login *login)
{
    struct gtm_error err = {0};
    char *secret = gtm_http_password_read(login__settings(login)->secret_file, &err);
    login->secret_why[0] = '\0';
    if (!secret)
        snprintf(login->secret_why, sizeof(login->secret_why),
                 "oidc.client_secret cannot be read: %.400s", err.text);
    return secret;
}

static uint64_t now_ms(const struct gtm_login *login)
{
    return gtm_mono_ms(login->host->clock);
}

/* --- a round --- */

static void note_failure(struct gtm_login *login, const char *why)
{
    if (!login->failures++)
        login->failing_since_ms = gtm_wall_ms(login->host->common);
    if ((login->failures & (login->failures - 1)) == 0)
        gtm_log(GTM_LOG_WARN, "login", "the OIDC provider cannot be used", gtm_kv_str("why", why));
    snprintf(login->why, sizeof(login->why), "%s", why);
    if (now_ms(login) - login->keys_ms >= KEYS_STALE_MS) {
        login_keys_free(login->keys);
        login->keys = NULL;
    }
}

static void end_round(struct gtm_login *login, const struct gtm_error *err)
{
    uint64_t pause_ms = gtm_jitter_ms(ROUND_MS, gtm_chance());
    login->fetching = false;
    if (err->code) {
        pause_ms = gtm_backoff_ms(RETRY_FIRST_MS, RETRY_MOST_MS, login->failures, gtm_chance());
        note_failure(login, err->text);
    } else {
        if (login->failures)
            gtm_log0(GTM_LOG_INFO, "login", "the OIDC provider can be used again");
        login->failures = 0;
    }
    gtm_timer_start(login->timer, pause_ms);
    if (login__round_ended(login))
        login__hurry(login);
}

static int fetch(struct gtm_login *login, const char *url, gtm_http_done_fn *done,
                 struct gtm_error *err)
{
    static const char *const headers[] = {"Accept: application/json", "Cache-Control: no-cache",
                                          NULL};
    struct gtm_http_request *request = NULL;
    const struct gtm_http_ask ask = {.method = "GET",
                                     .url = url,
                                     .headers = headers,
                                     .timeout_ms = LOGIN__TIMEOUT_MS,
                                     .body_max = DOCUMENT_BYTES,
                                     .done = done,
                                     .arg = login};
    int rc = url ? gtm_http_start(login->http, &ask, &request) : GTM_ENOMEM;
    return rc == GTM_OK ? rc : gtm_error_set(err, rc, "%s", gtm_err_text(rc));
}

static int check_answer(const struct gtm_http_result *result, struct gtm_error *err)
{
    if (result->code)
        return gtm_error_set(err, result->code, "%s", result->err->text);
    if (result->status != 200)
        return gtm_error_set(err, GTM_EIO, "the provider answers HTTP %d%s", result->status,
                             result->status / 100 == 3 ? ", a redirect, which gtmd does not follow"
                                                       : "");
    return GTM_OK;
}

static void on_keys(void *arg, const struct gtm_http_result *result)
{
    struct gtm_login *login = arg;
    struct gtm_error err = {0};
    struct login_keys *keys = check_answer(result, &err) == GTM_OK
                                  ? login_keys_parse(result->body, result->body_len, &err)
                                  : NULL;
    if (keys) {
        login_keys_free(login->keys);
        login->keys = keys;
        login->keys_ms = now_ms(login);
    }
    if (keys && !login_keys_count(keys))
        gtm_error_set(&err, GTM_EPARSE, "there is no EC key, and no RSA key of 2048 to 8192 bits");
    if (err.code)
        gtm_error_wrap(&err, "the provider's signing keys cannot be fetched");
    end_round(login, &err);
}

static int check_metadata(const struct gtm_json *metadata, const char *issuer,
                          struct gtm_error *err)
{
    static const char *const needed[] = {"authorization_endpoint", "token_endpoint", "jwks_uri"};
    const char *named = gtm_json_str(metadata, "issuer", NULL);
    if (!named)
        return gtm_error_set(err, GTM_EPARSE, "the answer is not a discovery document");
    if (strcmp(named, issuer) != 0)
        return gtm_error_set(err, GTM_EPARSE,
                             "the provider calls itself \"%.150s\", but oidc.issuer is \"%.150s\"",
                             named, issuer);
    for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++)
        if (!login__endpoint(metadata, needed[i]))
            return gtm_error_set(err, GTM_EPARSE, "its %s is not an https:// address", needed[i]);
    return GTM_OK;
}

static void on_metadata(void *arg, const struct gtm_http_result *result)
{
    struct gtm_login *login = arg;
    struct gtm_error err = {0};
    int rc = check_answer(result, &err);
    struct gtm_json *metadata = rc ? NULL : gtm_json_parse(result->body, result->body_len, NULL);
    if (rc || check_metadata(metadata, login->issuer, &err) != GTM_OK) {
        gtm_json_free(metadata);
        gtm_error_wrap(&err, "OIDC discovery has failed");
        end_round(login, &err);
        return;
    }
    gtm_json_free(login->metadata);
    login->metadata = metadata;
    if (fetch(login, login__endpoint(metadata, "jwks_uri"), on_keys, &err) != GTM_OK)
        end_round(login, &err);
}

/* A refusal stands until a login succeeds or the credentials change. Reading the secret also finds
 * a lost file before somebody needs to log in. */
static void follow_credentials(struct gtm_login *login)
{
    const struct gtm_node_oidc *oidc = login__settings(login);
    char *secret = oidc->secret_file ? login__read_secret(login) : NULL;
    for (unsigned i = 0; i < LOGIN__CLIENTS; i++) {
        const char *id = i == LOGIN__MAIN_CLIENT ? oidc->client_id : oidc->device_client_id;
        const char *used = i == LOGIN__MAIN_CLIENT && secret ? secret : "";
        char digest[GTM_SHA256_HEX_BYTES] = "";
        if (id && !gtm_sha256_hex2(id, strlen(id) + 1, used, strlen(used), digest))
            continue;
        if (strcmp(digest, login->client_digest[i]) != 0)
            login->client_why[i][0] = '\0';
        memcpy(login->client_digest[i], digest, sizeof(digest));
    }
    gtm_http_secret_free(secret);
}

static void begin_round(void *arg)
{
    struct gtm_login *login = arg;
    struct gtm_error err = {0};
    const struct gtm_http_opts opts = {.loop = login->host->loop,
                                       .tls = {.ca = login->ca, .later = true, .ca_folder = true},
                                       .connections = CONNECTIONS,
                                       .connect_ms = CONNECT_MS,
                                       .http1_only = true,
                                       .proxy = true};
    size_t len = strlen(login->issuer);
    char *url = gtm_asprintf("%.*s/.well-known/openid-configuration",
                             (int)len - (login->issuer[len - 1] == '/'), login->issuer);
    login->fetching = true;
    login->rounds++;
    login->began_ms = now_ms(login);
    follow_credentials(login);
    if (!login->http)
        login->http = gtm_http_new(&opts, &err);
    if (!login->http || fetch(login, url, on_metadata, &err) != GTM_OK)
        end_round(login, &err);
    gtm_free(url);
}

void login__hurry(struct gtm_login *login)
{
    uint64_t since_ms = now_ms(login) - login->began_ms;
    if (login->issuer && !login->fetching)
        gtm_timer_soon(login->timer, since_ms < HURRY_GAP_MS ? HURRY_GAP_MS - since_ms : 0);
}

/* --- bearer tokens --- */

int gtm_login_check(struct gtm_login *login, const char *token, struct gtm_person *ret,
                    struct gtm_error *err)
{
    if (!login || !login->issuer)
        return gtm_error_set(err, GTM_ESTATE, LOGIN__OFF);
    const struct login_expect expect = {.oidc = login__settings(login),
                                        .client_id = login__device_client(login__settings(login)),
                                        .now_ms = gtm_wall_ms(login->host->clock)};
    int rc = login_token_check(login->keys, token, &expect, ret, err);
    if (rc != GTM_ENOTFOUND)
        return rc;
    if (login->keys && now_ms(login) - login->keys_ms < KEYS_FRESH_MS)
        return err->code = GTM_EPARSE;
    login__hurry(login);
    return gtm_error_set(err, rc, "this node does not have the key of your ID token: %s",
                         login->failures ? login->why : "it is fetching the keys, so try again");
}

/* --- life --- */

static void forget_provider(struct gtm_login *login, const char *why)
{
    gtm_timer_stop(login->timer);
    gtm_http_free(login->http);
    login->http = NULL;
    login__drop_calls(login, why);
    gtm_json_free(login->metadata);
    login_keys_free(login->keys);
    gtm_free(login->issuer);
    gtm_free(login->ca);
    login->metadata = NULL;
    login->keys = NULL;
    login->issuer = login->ca = NULL;
    login->fetching = false;
    login->failures = 0;
    memset(login->client_why, 0, sizeof(login->client_why));
}

static bool same(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Makes login->issuer that of the node file. If memory runs out, logins are off until the next
 * second tries again. */
static void follow_settings(void *self)
{
    struct gtm_login *login = self;
    const struct gtm_node_oidc *oidc = login__settings(login);
    if (same(login->issuer, oidc->issuer) && same(login->ca, oidc->ca))
        return;
    forget_provider(login, "the node's OIDC settings have changed: log in again");
    login->ca = oidc->ca ? gtm_strdup(oidc->ca) : NULL;
    if (oidc->issuer && same(login->ca, oidc->ca))
        login->issuer = gtm_strdup(oidc->issuer);
    if (login->issuer)
        gtm_timer_start(login->timer, 0);
}

static void on_installed(void *self)
{
    struct gtm_login *login = self;
    login->secret_why[0] = '\0'; /* the operator may have fixed it */
    follow_settings(login);
    if (login->issuer)
        follow_credentials(login);
    login__hurry(login);
}

static void destroy(void *self)
{
    struct gtm_login *login = self;
    forget_provider(login, "the node is stopping: log in again");
    gtm_timer_free(login->timer);
    gtm_free(login);
}

struct gtm_login *gtm_login_new(const struct gtm_host *host)
{
    struct gtm_login *login = gtm_calloc(1, sizeof(*login));
    struct gtm_timer *timer = login ? gtm_timer_new(host->loop, begin_round, login) : NULL;
    if (!timer) {
        gtm_free(login);
        return NULL;
    }
    login->host = host;
    login->timer = timer;
    follow_settings(login);
    return login;
}

/* --- what it tells --- */

struct gtm_json *gtm_login_json(const struct gtm_login *login)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "issuer", login ? login->issuer : NULL);
    gtm_json_add_str(item, "failure", login && login->failures ? login->why : NULL);
    return item;
}

static void list_own_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_login *login = self;
    bool down = login->failures >= PROBLEM_FAILURES;
    const char *why = down                   ? login->why
                      : login->secret_why[0] ? login->secret_why
                      : login->client_why[LOGIN__MAIN_CLIENT][0]
                          ? login->client_why[LOGIN__MAIN_CLIENT]
                          : login->client_why[LOGIN__DEVICE_CLIENT];
    if (!why[0])
        return;
    const struct gtm_problem problem = {
        GTM_PROBLEM_WARNING, "LoginFailing", "oidc",
        down
            ? "use a certificate meanwhile; check the provider, and oidc.issuer and oidc.ca in the "
              "node file"
            : "compare the section oidc with the client at the provider; after a change at the "
              "provider log in once, and after one on this node "
              "run: gtmctl reload",
        down ? login->failing_since_ms : 0};
    gtm_problem_add(list, &problem, "people cannot log in on this node: %s", why);
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    static const char *const outcomes[LOGIN__OUTCOMES] = {"ok", "refused", "failed"};
    static const char *const flows[GTM_LOGIN_REFRESH + 1] = {[GTM_LOGIN_CODE] = "code",
                                                             [GTM_LOGIN_LOOPBACK] = "loopback",
                                                             [GTM_LOGIN_POLL] = "device",
                                                             [GTM_LOGIN_REFRESH] = "refresh"};
    const struct gtm_login *login = self;
    if (!login->issuer)
        return;
    gtm_metrics_gauge(m, "gtm_oidc_provider_up", login->keys && !login->failures,
                      "1 if the last fetch of the OIDC provider's metadata and keys succeeded.");
    gtm_metrics_family(m, "gtm_oidc_logins_total", "counter",
                       "Logins and token refreshes through this node.");
    for (unsigned step = 0; step <= GTM_LOGIN_REFRESH; step++)
        for (unsigned i = 0; flows[step] && i < LOGIN__OUTCOMES; i++)
            gtm_metrics_sample(m, (double)login->outcomes[step][i], "flow", flows[step], "result",
                               outcomes[i], NULL);
}

const struct gtm_module gtm_login_module = {
    .second = follow_settings,
    .installed = on_installed,
    .problems_own = list_own_problems,
    .metrics = write_metrics,
    .stop = destroy,
};
