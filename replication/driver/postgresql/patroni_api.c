/* SPDX-License-Identifier: Apache-2.0
 *
 * Patroni's REST API. Any node answers for the whole cluster, so one that fails is passed over.
 */
#include "replication/driver/postgresql/patroni_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/http.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#include <openssl/evp.h>
#include <stdio.h>

#define NODE_MS     1000u /* and three times answer_ms: for a node, while there is another to ask */
#define NO_CHANGE   "{\"gtm_nudge\":null}"
#define WATCH_MS    20u
#define LOGIN_MAX   (128 + 1 + PT_SECRET_BYTES)
#define BASIC       "Authorization: Basic "
#define BASIC_MAX   (sizeof(BASIC) + (LOGIN_MAX + 2) / 3 * 4)
#define PATCHES_MAX 3 /* another's change at the same moment makes one fail */

bool pt_read_secret(struct pt *pt, const char *path, char out[PT_SECRET_BYTES])
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    out[0] = '\0';
    if (!path)
        return true;
    if (gtm_fs_read_text(path, PT_SECRET_BYTES - 1, &text, &len, &err))
        return pt_fail(pt, GTM_EDENIED, "its agent cannot read %s (%s): let it", path, err.text);
    snprintf(out, PT_SECRET_BYTES, "%.*s", (int)strcspn(text, "\n"), text);
    gtm_free_secret(text, len);
    return true;
}

/* RFC 7617 */
static bool make_auth_header(struct pt *pt, char out[BASIC_MAX])
{
    char password[PT_SECRET_BYTES], login[LOGIN_MAX];
    if (!pt_read_secret(pt, pt->member->api_password, password))
        return false;
    snprintf(login, sizeof(login), "%s:%s", pt->member->api_user, password);
    memcpy(out, BASIC, sizeof(BASIC));
    EVP_EncodeBlock((unsigned char *)out + strlen(BASIC), (const unsigned char *)login,
                    (int)strlen(login));
    explicit_bzero(password, sizeof(password));
    explicit_bzero(login, sizeof(login));
    return true;
}

struct api_call {
    struct pt *pt;
    const char *api, *method, *path, *body;
    struct gtm_json **ret;
    struct gtm_timer *watch;
    struct gtm_http_request *request;
    bool good;
};

static bool check_response(const struct api_call *x, const struct gtm_http_result *r)
{
    struct pt *pt = x->pt;
    if (r->code == GTM_EDENIED)
        return pt_fail(pt, r->code,
                       "no TLS with Patroni at %s (%.100s): correct `api_tls` in its agent's file",
                       x->api, r->err->text);
    if (r->code)
        return pt_fail(pt, GTM_EUNREACHABLE,
                       "Patroni does not answer at %s (%.100s): start it, or correct `api` in its "
                       "agent's file",
                       x->api, r->err->text);
    if (r->status == 401)
        return pt_fail(pt, GTM_EDENIED,
                       "Patroni at %s does not let the agent in (401): give `api_user` and "
                       "`api_password` in its "
                       "file as in restapi.authentication",
                       x->api);
    if (r->status == 403)
        return pt_fail(pt, GTM_EDENIED,
                       "Patroni at %s takes no changes from the agent (403): add its host to "
                       "restapi.allowlist, "
                       "or give it a certificate by `api_tls`",
                       x->api);
    if (r->status != 200)
        return pt_fail(pt, r->status == 409 ? GTM_ECONFLICT : GTM_EIO,
                       "Patroni at %s answers %s %s with %d (%.60s): see its log, and whether it "
                       "reaches its store",
                       x->api, x->method, x->path, r->status,
                       r->body[0] == '<' ? "an error" : r->body);
    if (x->ret && !(*x->ret = gtm_json_parse(r->body, r->body_len, NULL)))
        return pt_fail(pt, GTM_EPARSE, "%s%s is not Patroni's: correct `api` in its agent's file",
                       x->api, x->path);
    return true;
}

static void on_done(void *arg, const struct gtm_http_result *result)
{
    struct api_call *x = arg;
    x->good = check_response(x, result);
    x->request = NULL;
    gtm_timer_stop(x->watch);
    gtm_loop_stop(x->pt->loop);
}

static void on_watch(void *arg)
{
    struct api_call *x = arg;
    if (repl_is_cancelled(x->pt->pg.call) && !pg_may_wait(&x->pt->pg, "Patroni"))
        gtm_loop_stop(x->pt->loop);
    else
        gtm_timer_start(x->watch, WATCH_MS);
}

static bool open_client(struct pt *pt)
{
    const struct gtm_node_member *m = pt->member;
    if (!pt->loop && !(pt->loop = gtm_loop_new()))
        return pt_fail(pt, GTM_ENOMEM, "its agent is out of memory or of files");
    const struct gtm_http_opts opts = {
        .loop = pt->loop,
        .tls = {.ca = m->api_ca, .cert = m->api_cert, .key = m->api_key},
        .http1_only = true};
    return pt->http || (pt->http = gtm_http_new(&opts, &pt->pg.err));
}

/* most_ms 0: until the deadline. */
static bool send_request(struct api_call x, unsigned most_ms)
{
    struct pt *pt = x.pt;
    char url[2 * PT_URL_BYTES], basic[BASIC_MAX];
    bool logs_in = x.body && pt->member->api_user; /* nobody needs to for a GET */
    const char *const headers[] = {"Content-Type: application/json", logs_in ? basic : NULL, NULL};
    size_t len = strlen(x.api);
    uint64_t now_ms = pg_now_ms();
    if (!pg_may_wait(&pt->pg, "Patroni") || !open_client(pt) ||
        (logs_in && !make_auth_header(pt, basic)))
        return false;
    unsigned left_ms = (unsigned)(pt->pg.deadline_ms - now_ms);
    snprintf(url, sizeof(url), "%.*s%s", (int)len - (len && x.api[len - 1] == '/'), x.api, x.path);
    const struct gtm_http_ask ask = {.method = x.method,
                                     .url = url,
                                     .headers = headers,
                                     .body = x.body,
                                     .body_len = x.body ? strlen(x.body) : 0,
                                     .timeout_ms = most_ms && most_ms < left_ms ? most_ms : left_ms,
                                     .once = x.body != NULL,
                                     .done = on_done,
                                     .arg = &x};
    x.watch = gtm_timer_new(pt->loop, on_watch, &x);
    int rc = x.watch ? gtm_http_start(pt->http, &ask, &x.request) : GTM_ENOMEM;
    explicit_bzero(basic, sizeof(basic));
    if (rc == GTM_OK) {
        gtm_timer_start(x.watch, WATCH_MS);
        rc = gtm_loop_run(pt->loop);
        gtm_http_cancel(x.request);
    }
    gtm_timer_free(x.watch);
    /* A restart takes as long as the server does, and says nothing of distance. */
    if (x.good && !pg_same(x.method, "POST")) {
        unsigned took_ms = (unsigned)(pg_now_ms() - now_ms), kept_ms = pt->answer_ms * 3 / 4;
        pt->answer_ms = took_ms > kept_ms ? took_ms : kept_ms;
    }
    return rc == GTM_OK ? x.good
                        : pt_fail(pt, rc, "its agent cannot ask %s: see `api` in its file", url);
}

/* A node answers only after its own store has, and that may be in another region. */
static unsigned node_ms(const struct pt *pt)
{
    return NODE_MS + 3 * (pt->answer_ms < NODE_MS ? pt->answer_ms : NODE_MS);
}

/* One that has used up the time is the last in the next call. */
static bool call_any_node(struct api_call x)
{
    struct pt *pt = x.pt;
    size_t count = pt->member->api_count;
    if (!count)
        return pt_fail(
            pt, GTM_EINVAL,
            "its agent does not know where Patroni is: give `api` in its file, and restart it");
    for (size_t tries = 0; tries < count && (!tries || pg_now_ms() < pt->pg.deadline_ms); tries++) {
        x.api = pt->member->api[pt->api];
        if (send_request(x, tries + 1 < count ? node_ms(pt) : 0))
            return true;
        pt->api = (pt->api + 1) % count;
    }
    return false;
}

/* No password goes in the clear because a node has announced itself so. */
static bool knows_leaders_api(struct pt *pt)
{
    const char *api = pt->cluster.api;
    if (!api[0] || (pg_begins(pt->member->api[pt->api], "https:") && !pg_begins(api, "https:")))
        return pt_fail(pt, GTM_ESTATE,
                       "its leader announces no address like that in `api`: correct its "
                       "restapi.connect_address");
    return true;
}

bool pt_call_leader(struct pt *pt, const char *method, const char *path, const char *body,
                    struct gtm_json **ret)
{
    const struct api_call x = {
        .pt = pt, .api = pt->cluster.api, .method = method, .path = path, .body = body, .ret = ret};
    return knows_leaders_api(pt) && send_request(x, 0);
}

/* Owns `answer`. */
static bool take_config(struct pt *pt, struct gtm_json *answer)
{
    struct pt_config config;
    if (!pt_parse_config(answer, &config)) {
        gtm_json_free(answer);
        return pt_fail(pt, GTM_EPARSE,
                       "its /config is not Patroni's: correct `api` in its agent's file");
    }
    gtm_json_free(pt->document);
    pt->document = answer;
    pt->config = config;
    return true;
}

/* /config is answered from a cache, which /cluster fills. */
bool pt_refresh(struct pt *pt)
{
    struct gtm_json *answer = NULL;
    struct api_call x = {.pt = pt, .method = "GET", .path = "/cluster", .ret = &answer};
    pt->refreshed_ms = 0;
    if (!call_any_node(x))
        return false;
    bool good = pt_parse_cluster(answer, &pt->cluster);
    gtm_json_free(answer);
    if (!good)
        return pt_fail(pt, GTM_EPARSE,
                       "its /cluster is not Patroni's: correct `api` in its agent's file");
    x.api = pt->member->api[pt->api];
    x.path = "/config";
    if (!send_request(x, 0) || !take_config(pt, answer))
        return false;
    pt->refreshed_ms = pg_now_ms();
    return true;
}

bool pt_patch(struct pt *pt, const char *patch)
{
    struct gtm_json *answer = NULL;
    const struct api_call x = {.pt = pt,
                               .api = pt->cluster.api,
                               .method = "PATCH",
                               .path = "/config",
                               .body = patch,
                               .ret = &answer};
    if (!patch)
        return pt_fail(pt, GTM_ENOMEM, "out of memory");
    for (int tries = 0; tries < PATCHES_MAX; tries++) {
        if ((pt->cluster.api[0] && knows_leaders_api(pt) && send_request(x, node_ms(pt))) ||
            call_any_node(x))
            return take_config(pt, answer);
        if (pt->pg.err.code != GTM_ECONFLICT)
            break;
    }
    return false;
}

bool pt_wake_leader(struct pt *pt)
{
    return pt_patch(pt, NO_CHANGE);
}

bool pt_may_patch(struct pt *pt)
{
    return call_any_node(
        (struct api_call){.pt = pt, .method = "PATCH", .path = "/config", .body = NO_CHANGE});
}

static bool send_patch(struct pt *pt, const struct gtm_json *patch)
{
    char *text = gtm_json_print(patch, false);
    bool good = pt_patch(pt, text);
    gtm_free(text);
    return good;
}

bool pt_set_upstream(struct pt *pt, const struct repl_member *to)
{
    struct gtm_json *adding = pt_patch_adding(pt->document, to), *removing = NULL;
    bool good = send_patch(pt, adding) &&
                (!(removing = pt_patch_removing(pt->document, adding)) || send_patch(pt, removing));
    gtm_json_free(adding);
    gtm_json_free(removing);
    return good;
}
