/* SPDX-License-Identifier: Apache-2.0
 *
 * See membership.h. The saved file is {"configured": "URL URL", "members": [ADDRESS, …]}.
 */
#include "gtm/coord/membership.h"

#include "gtm/base/fs.h"
#include "gtm/base/http.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/model/tables/node.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ASK_MS         6000u
#define SOON_MS        1000u
#define FILE_BYTES_MAX 65536
#define HTTPS          "https://"

struct gtm_membership {
    struct gtm_membership_opts opts;
    char *node_path, *node_name, *path, *configured, *ca, *cert, *key;
    struct gtm_json *host_file; /* NULL while this is not a host that follows etcd */
    struct gtm_timer *timer;
    struct gtm_http *http;
    struct gtm_http_request *listing, *removing;
    uint64_t asked_id; /* of the member that is asked for the list */
    bool saved;        /* the file has the present list */
    struct gtm_listed_member members[GTM_MEMBERSHIP_MAX];
    size_t count;
    char error[200];
};

bool gtm_membership_follows(struct gtm_membership *m)
{
    if (!m->host_file)
        m->host_file = gtm_host_file_read(m->node_path, m->node_name);
    return m->host_file && gtm_json_count(gtm_json_get(m->host_file, "external_etcd")) == 0;
}

/* Behind NAT, the host's own member may be out of reach at the address that the others use. */
static bool set_address(const struct gtm_membership *m, struct gtm_listed_member *member,
                        const char *address, size_t len)
{
    const struct gtm_json *own = gtm_host_file_entry(m->host_file);
    if (len == 0 || len >= sizeof(member->address) || strspn(address, "0123456789abcdef.:") < len)
        return false;
    snprintf(member->address, sizeof(member->address), "%.*s", (int)len, address);
    const char *at = strcmp(member->address, gtm_json_str(own, "address", "")) == 0
                         ? gtm_json_str(own, "local_address", member->address)
                         : member->address;
    snprintf(member->url, sizeof(member->url),
             strchr(at, ':') ? HTTPS "[%.47s]:2379" : HTTPS "%.47s:2379", at);
    return true;
}

/* The peer URL counts, because a member's client URL changes only after its restart. */
static bool read_member(const struct gtm_membership *m, const struct gtm_json *json,
                        struct gtm_listed_member *ret)
{
    const char *peer = gtm_json_as_str(gtm_json_first(gtm_json_get(json, "peerURLs")));
    const char *port = peer ? strrchr(peer, ':') : NULL;
    if (!port || strncmp(peer, HTTPS, strlen(HTTPS)) != 0 || strcmp(port, ":2380") != 0)
        return false;
    *ret = (struct gtm_listed_member){.id = strtoull(gtm_json_str(json, "ID", ""), NULL, 10),
                                      .learner = gtm_json_bool(json, "isLearner", false)};
    snprintf(ret->name, sizeof(ret->name), "%s", gtm_json_str(json, "name", ""));
    const char *host = peer + strlen(HTTPS);
    size_t brackets = host[0] == '[';
    return port > host + 2 * brackets &&
           set_address(m, ret, host + brackets, (size_t)(port - host) - 2 * brackets);
}

static bool has_url(const struct etcdc_endpoint_info *info, size_t count, const char *url)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(info[i].url, url) == 0)
            return true;
    return false;
}

/* Returns whether the client has other endpoints now. */
static bool use_voters(struct gtm_membership *m, const struct gtm_listed_member *list, size_t count)
{
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    const char *urls[GTM_MEMBERSHIP_MAX];
    size_t before = etcdc_endpoints(m->opts.client, info, ETCDC_ENDPOINTS_MAX), voters = 0;
    bool same = true;
    for (size_t i = 0; i < count; i++)
        if (!list[i].learner) {
            urls[voters++] = list[i].url;
            same &= has_url(info, before, list[i].url);
        }
    return !(same && voters == before) &&
           etcdc_set_endpoints(m->opts.client, urls, voters) == ETCDC_OK;
}

static void save(struct gtm_membership *m)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_str(json, "configured", m->configured);
    struct gtm_json *list = gtm_json_add_array(json, "members");
    for (size_t i = 0; i < m->count; i++)
        if (!m->members[i].learner)
            gtm_json_append_str(list, m->members[i].address);
    char *text = gtm_json_take(json);
    m->saved = text && gtm_fs_write_quick(m->path, text, strlen(text), 0644,
                                          &(struct gtm_error){0}) == GTM_OK;
    gtm_free(text);
}

static void load(struct gtm_membership *m)
{
    struct gtm_listed_member list[GTM_MEMBERSHIP_MAX] = {0};
    size_t count = 0;
    struct gtm_json *json = gtm_json_read(m->path, FILE_BYTES_MAX, NULL);
    if (!json)
        return;
    bool good = gtm_json_is(json, "configured", m->configured);
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(json, "members")); good && one;
         one = gtm_json_next(one)) {
        const char *address = gtm_json_as_str(one);
        good = address && count < GTM_MEMBERSHIP_MAX &&
               set_address(m, &list[count++], address, strlen(address));
    }
    if (good)
        use_voters(m, list, count);
    gtm_json_free(json);
}

static uint64_t voter_since_ms(const struct gtm_membership *m, const struct gtm_listed_member *now)
{
    for (const struct gtm_listed_member *old = m->members; old < m->members + m->count; old++)
        if (old->id == now->id && !old->learner && strcmp(old->address, now->address) == 0)
            return old->voter_since_ms;
    return m->count > 0 ? gtm_mono_ms(m->opts.clock) : 0;
}

/* A list with a member that join cannot have set up is not followed at all. */
static void take_list(struct gtm_membership *m, const struct gtm_json *members)
{
    struct gtm_listed_member list[GTM_MEMBERSHIP_MAX] = {0};
    size_t count = 0;
    EACH_ITEM(one, members) {
        if (count == GTM_MEMBERSHIP_MAX || !read_member(m, one, &list[count]))
            return;
        list[count].voter_since_ms = voter_since_ms(m, &list[count]);
        count++;
    }
    memcpy(m->members, list, sizeof(list));
    m->count = count;
    bool changed = use_voters(m, list, count);
    if (m->opts.saves && (changed || !m->saved))
        save(m);
    if (changed && m->opts.saves)
        gtm_log(GTM_LOG_INFO, "store", "etcd's members have changed",
                gtm_kv_int("members", (int64_t)count));
    if (changed && m->opts.changed)
        m->opts.changed(m->opts.arg);
}

static void on_list(void *arg, const struct gtm_http_result *result)
{
    struct gtm_membership *m = arg;
    struct gtm_json *json = result->code == GTM_OK && result->status == 200
                                ? gtm_json_parse(result->body, result->body_len, NULL)
                                : NULL;
    const char *from = gtm_json_str(gtm_json_get(json, "header"), "member_id", "");
    m->listing = NULL;
    if (strtoull(from, NULL, 10) == m->asked_id && gtm_json_count(gtm_json_get(json, "members")))
        take_list(m, gtm_json_get(json, "members"));
    gtm_json_free(json);
}

static void on_removed(void *arg, const struct gtm_http_result *result)
{
    struct gtm_membership *m = arg;
    m->removing = NULL;
    snprintf(m->error, sizeof(m->error), "%.190s",
             result->code != GTM_OK  ? result->err->text
             : result->status != 200 ? result->body
                                     : "");
    gtm_membership_refresh(m);
}

/* Asks the member that the client uses. Returns its ID, or 0 if nothing was sent. */
static uint64_t ask(struct gtm_membership *m, const char *verb, const char *body,
                    gtm_http_done_fn *done, struct gtm_http_request **ret)
{
    static const char *const headers[] = {"Grpc-Metadata-hasleader: true", NULL};
    const struct gtm_http_opts opts = {
        .loop = m->opts.loop,
        .tls = {.ca = m->ca, .cert = m->cert, .key = m->key, .later = true},
        .connect_ms = ASK_MS,
        .http1_only = true};
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    size_t count = etcdc_endpoints(m->opts.client, info, ETCDC_ENDPOINTS_MAX), at = 0;
    char url[GTM_MEMBERSHIP_URL_BYTES + 32];
    while (at < count && !(info[at].chosen && info[at].member_id && !info[at].ejected_ms))
        at++;
    if (at == count || (!m->http && !(m->http = gtm_http_new(&opts, &(struct gtm_error){0}))))
        return 0;
    snprintf(url, sizeof(url), "%s/v3/cluster/member/%s", info[at].url, verb);
    const struct gtm_http_ask what = {.method = "POST",
                                      .url = url,
                                      .headers = headers,
                                      .body = body,
                                      .body_len = strlen(body),
                                      .timeout_ms = ASK_MS,
                                      .done = done,
                                      .arg = m};
    return gtm_http_start(m->http, &what, ret) == GTM_OK ? info[at].member_id : 0;
}

static void on_timer(void *arg)
{
    struct gtm_membership *m = arg;
    bool active = gtm_membership_follows(m);
    if (active && !m->listing)
        m->asked_id = ask(m, "list", "{}", on_list, &m->listing);
    gtm_timer_start(m->timer, active && !m->asked_id ? SOON_MS : GTM_MEMBERSHIP_EVERY_MS);
}

void gtm_membership_refresh(struct gtm_membership *m)
{
    gtm_timer_soon(m->timer, 0);
}

size_t gtm_membership_list(const struct gtm_membership *m, const struct gtm_listed_member **ret)
{
    *ret = m->members;
    return m->count;
}

void gtm_membership_remove(struct gtm_membership *m, uint64_t id)
{
    char body[48];
    snprintf(body, sizeof(body), "{\"ID\":\"%" PRIu64 "\"}", id);
    if (!m->removing)
        (void)ask(m, "remove", body, on_removed, &m->removing);
}

const char *gtm_membership_error(const struct gtm_membership *m)
{
    return m->error;
}

struct gtm_membership *gtm_membership_new(const struct gtm_membership_opts *opts)
{
    const struct gtm_node *node = opts->node;
    struct gtm_membership *m = gtm_calloc(1, sizeof(*m));
    struct gtm_buf configured = {0};
    if (!m)
        return NULL;
    m->opts = *opts;
    m->opts.node = NULL;
    for (size_t i = 0; i < node->etcd.endpoints_count; i++)
        gtm_buf_addf(&configured, "%s ", node->etcd.endpoints[i]);
    m->path = gtm_fs_join(node->data_dir, GTM_HOST_MEMBERS_FILE);
    m->timer = gtm_timer_new(opts->loop, on_timer, m);
    bool made = m->path && m->timer && configured.data && !configured.failed &&
                gtm_strdup_optional(&m->configured, configured.data) &&
                gtm_strdup_optional(&m->node_path, node->path) &&
                gtm_strdup_optional(&m->node_name, node->name) &&
                gtm_strdup_optional(&m->ca, node->etcd.ca) &&
                gtm_strdup_optional(&m->cert, node->etcd.cert) &&
                gtm_strdup_optional(&m->key, node->etcd.key);
    gtm_buf_fini(&configured);
    if (!made) {
        gtm_membership_free(m);
        return NULL;
    }
    if (gtm_membership_follows(m))
        load(m);
    gtm_timer_start(m->timer, SOON_MS);
    return m;
}

void gtm_membership_free(struct gtm_membership *m)
{
    if (!m)
        return;
    char *texts[] = {m->node_path, m->node_name, m->path, m->configured, m->ca, m->cert, m->key};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        gtm_free(texts[i]);
    gtm_timer_free(m->timer);
    gtm_http_free(m->http);
    gtm_json_free(m->host_file);
    gtm_free(m);
}
