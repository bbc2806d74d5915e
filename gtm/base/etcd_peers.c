/* SPDX-License-Identifier: Apache-2.0
 *
 * See etcd_peers.h.
 */
#include "gtm/base/etcd_peers.h"

#include "gtm/base/credentials.h"
#include "gtm/base/http_login.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define HTTPS    "https://"
#define URLS_MAX 16u
#define HOUR_MS  3600000u
#define SOON_MS  60000u
#define LIST_MS  60000u /* so that a new or removed member shows soon */
#define AGAIN_MS 5000u  /* after the first failure; it doubles up to LIST_MS */
#define ASK_MS   6000u

struct gtm_etcd_peers {
    const struct gtm_clock *clock;
    struct gtm_http *http;
    struct gtm_paths *paths;
    uint64_t next_ms;
    unsigned again_ms;
    size_t count;
    char urls[URLS_MAX][GTM_PATH_URL_BYTES];
    bool learners[URLS_MAX];
};

static void on_members(void *arg, const struct gtm_http_result *result)
{
    struct gtm_etcd_peers *peers = arg;
    struct gtm_json *json = !result->code && result->status == 200
                                ? gtm_json_parse(result->body, result->body_len, NULL)
                                : NULL;
    const struct gtm_json *member = gtm_json_first(gtm_json_get(json, "members"));
    peers->next_ms = gtm_mono_ms(peers->clock) + (member ? LIST_MS : peers->again_ms);
    peers->again_ms = member                          ? AGAIN_MS
                      : peers->again_ms < LIST_MS / 2 ? 2 * peers->again_ms
                                                      : LIST_MS;
    if (member)
        peers->count = 0;
    for (; member && peers->count < URLS_MAX; member = gtm_json_next(member)) {
        const char *url = gtm_json_as_str(gtm_json_first(gtm_json_get(member, "peerURLs")));
        peers->learners[peers->count] = gtm_json_bool(member, "isLearner", false);
        if (url && strlen(url) < GTM_PATH_URL_BYTES)
            memcpy(peers->urls[peers->count++], url, strlen(url) + 1);
    }
    gtm_json_free(json);
}

static void list_members(struct gtm_etcd_peers *peers, const char *base, const char *token)
{
    char url[GTM_PATH_URL_BYTES + 32];
    struct gtm_http_request *request;
    struct gtm_http_headers headers = {0};
    size_t len = strlen(base);
    if (token) /* without it the request is refused, and repeated */
        (void)!gtm_http_headers_add(&headers, "Authorization: ", token, &(struct gtm_error){0});
    snprintf(url, sizeof(url), "%.*s/v3/cluster/member/list",
             (int)len - (len && base[len - 1] == '/'), base);
    const struct gtm_http_ask ask = {.method = "POST",
                                     .url = url,
                                     .headers = headers.lines,
                                     .body = "{}",
                                     .body_len = 2,
                                     .timeout_ms = ASK_MS,
                                     .fresh = true,
                                     .done = on_members,
                                     .arg = peers};
    peers->next_ms = gtm_mono_ms(peers->clock) +
                     (gtm_http_start(peers->http, &ask, &request) ? SOON_MS : HOUR_MS);
    gtm_http_headers_fini(&headers);
}

void gtm_etcd_peers_second(struct gtm_etcd_peers *peers, const char *url, const char *token)
{
    if (!peers)
        return;
    int64_t soon_ms = gtm_wall_ms(peers->clock) + GTM_PROBLEM_SOON_DAYS * INT64_C(86400000);
    if (gtm_mono_ms(peers->clock) >= peers->next_ms)
        list_members(peers, url, token);
    for (size_t i = 0; i < peers->count; i++) {
        int64_t expires_ms = gtm_paths_get(peers->paths, peers->urls[i])->expires_ms;
        if (strncmp(peers->urls[i], HTTPS, strlen(HTTPS)) == 0)
            gtm_paths_want_certificate(peers->paths, peers->urls[i],
                                       expires_ms && expires_ms <= soon_ms ? SOON_MS : HOUR_MS);
    }
    gtm_paths_round(peers->paths);
}

void gtm_etcd_peers_list(const struct gtm_etcd_peers *peers, struct gtm_json *list)
{
    for (size_t i = 0; peers && i < peers->count; i++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "peer_url", peers->urls[i]);
        gtm_json_add_bool(one, "learner", peers->learners[i]);
        gtm_json_add_time(one, "certificate_expires",
                          gtm_paths_get(peers->paths, peers->urls[i])->expires_ms);
    }
}

void gtm_etcd_peers_problems(const struct gtm_etcd_peers *peers, const int64_t *told_ms,
                             size_t told_count, struct gtm_problem_list *list)
{
    char subject[GTM_PATH_URL_BYTES + 8], what[GTM_PATH_URL_BYTES + 48];
    const struct gtm_problem like = {
        .severity = GTM_PROBLEM_CRITICAL,
        .subject = subject,
        .hint = "renew that member's --peer-cert-file; after it has expired, the member drops out "
                "of etcd at its next restart or network fault"};
    for (size_t i = 0; peers && i < peers->count; i++) {
        int64_t expires_ms = gtm_paths_get(peers->paths, peers->urls[i])->expires_ms;
        for (size_t k = 0; k < told_count; k++)
            expires_ms = expires_ms == told_ms[k] ? 0 : expires_ms;
        if (!expires_ms)
            continue;
        snprintf(subject, sizeof(subject), "etcd/%s", peers->urls[i] + strlen(HTTPS));
        snprintf(what, sizeof(what), "the peer certificate of etcd member %s", peers->urls[i]);
        gtm_problem_add_expiry(list, &like, what, expires_ms);
    }
}

struct gtm_etcd_peers *gtm_etcd_peers_new(struct gtm_loop *loop, const struct gtm_clock *clock,
                                          const struct gtm_http_tls *tls)
{
    struct gtm_http_opts opts = {
        .loop = loop, .tls = *tls, .connect_ms = ASK_MS, .http1_only = true};
    struct gtm_etcd_peers *peers = gtm_calloc(1, sizeof(*peers));
    struct gtm_error err = {0};
    if (!peers)
        return NULL;
    opts.tls.later = true;
    peers->clock = clock;
    peers->again_ms = AGAIN_MS;
    peers->http = gtm_http_new(&opts, &err);
    peers->paths = gtm_paths_new(loop, clock, tls);
    if (peers->http && peers->paths)
        return peers;
    gtm_etcd_peers_free(peers);
    return NULL;
}

void gtm_etcd_peers_free(struct gtm_etcd_peers *peers)
{
    if (!peers)
        return;
    gtm_http_free(peers->http);
    gtm_paths_free(peers->paths);
    gtm_free(peers);
}
