/* SPDX-License-Identifier: Apache-2.0
 *
 * See reach.h.
 */
#include "gtm/ctl/reach.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/say.h"

#include <stdio.h>
#include <string.h>

#define HEAD_START_MS 1000 /* of the node in use */
#define STAGGER_MS    250  /* between the others, as in RFC 8305 */
#define BETTER_MS     2000 /* to wait for a node that has etcd */
#define LATE_MS       3000
#define REFRESH_MS    60000
#define POLL_MS       50
#define ANSWER_BYTES  (4u << 20)
#define FILE_BYTES    65536

struct transfer {
    CURL *curl;
    bool done;
    CURLcode rc;
};

struct probe {
    struct transfer transfer;
    struct ctl_node node;
    struct gtm_tls_expect expect;
    struct gtm_buf body;
    struct gtm_json *overview; /* the body, once it is whole; or NULL */
};

static uint64_t earlier(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static void use_node(struct ctl *ctl, const struct ctl_node *node)
{
    ctl->reach->at = *node;
    ctl->server = ctl->reach->at.server;
    ctl->node = node->name[0] != 0 ? ctl->reach->at.name : NULL;
}

/* ---- the file ---- */

static char *read_file(const struct ctl_reach *reach)
{
    char *text = NULL;

    return reach->file && gtm_fs_read(reach->file, FILE_BYTES, &text, NULL, NULL) == GTM_OK ? text
                                                                                            : NULL;
}

void ctl_reach_start(struct ctl *ctl)
{
    char *text = read_file(ctl->reach);

    if (text != NULL)
        ctl_elsewhere_read(&ctl->reach->nodes, text);
    gtm_free(text);
    size_t first = 0;
    while (first < ctl->reach->nodes.count && ctl->reach->nodes.list[first].left)
        first++;
    use_node(ctl, &ctl->reach->nodes.list[first < ctl->reach->nodes.count ? first : 0]);
}

/* A read-only folder is usual in containers, and must not make every command complain. */
static void remember(const struct ctl *ctl)
{
    const struct ctl_reach *reach = ctl->reach;
    struct gtm_error err = {0};
    char *old = read_file(reach), *text = ctl_elsewhere_print(&reach->nodes);

    if (reach->file != NULL && text != NULL && (old == NULL || strcmp(old, text) != 0) &&
        gtm_fs_write_atomic(reach->file, text, strlen(text), 0644, &err) != GTM_OK)
        ctl_note(ctl, "the cluster's nodes cannot be saved in %s: %s", reach->file, err.text);
    gtm_free(old);
    gtm_free(text);
}

void ctl_reach_free(struct ctl_reach *reach)
{
    if (reach == NULL)
        return;
    if (reach->multi != NULL)
        curl_multi_cleanup(reach->multi);
    gtm_buf_fini(&reach->failures);
    gtm_free(reach->file);
    gtm_free(reach);
}

/* ---- transfers: they share their connections ---- */

static void begin(struct ctl_reach *reach, struct transfer *t)
{
    if (reach->multi == NULL)
        reach->multi = curl_multi_init();
    curl_easy_setopt(t->curl, CURLOPT_PRIVATE, t);
    curl_easy_setopt(t->curl, CURLOPT_QUICK_EXIT, 1L); /* else a dead resolver is waited for */
    t->done = curl_multi_add_handle(reach->multi, t->curl) != CURLM_OK;
    t->rc = t->done ? CURLE_OUT_OF_MEMORY : CURLE_OPERATION_TIMEDOUT;
}

static void advance(struct ctl_reach *reach)
{
    const CURLMsg *msg;
    int count = 0;

    curl_multi_poll(reach->multi, NULL, 0, POLL_MS, NULL);
    curl_multi_perform(reach->multi, &count);
    while ((msg = curl_multi_info_read(reach->multi, &count)) != NULL) {
        char *owner = NULL;
        curl_easy_getinfo(msg->easy_handle, CURLINFO_PRIVATE, &owner);
        struct transfer *t = (void *)owner;
        t->done = true;
        t->rc = msg->data.result;
    }
}

/* ---- probes ---- */

static size_t collect(char *data, size_t size, size_t count, void *arg)
{
    struct gtm_buf *body = arg;

    if (body->len < ANSWER_BYTES)
        gtm_buf_add(body, data, size * count);
    return size * count;
}

static void begin_probe(struct ctl *ctl, struct probe *p)
{
    char url[CTL_SERVER_BYTES + sizeof("https://" CTL_ELSEWHERE_PATH)];
    CURL *curl = p->transfer.curl = curl_easy_init();

    snprintf(url, sizeof(url), "https://%s" CTL_ELSEWHERE_PATH, p->node.server);
    ctl_note(ctl, "trying %s", p->node.server);
    ctl_client_tls(ctl, curl, p->node.name[0] != 0 ? p->node.name : NULL, &p->expect);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &p->body);
    begin(ctl->reach, &p->transfer);
}

/* Such a node shows an old state and refuses changes. */
static bool has_lost_etcd(const struct probe *p)
{
    const struct gtm_json *etcd = gtm_json_pointer(p->overview, "/item/etcd");

    return gtm_json_i64(etcd, "up", 1) * 2 <= gtm_json_i64(etcd, "members", 1);
}

static const char *failure_of(const struct probe *p)
{
    if (has_lost_etcd(p))
        return "it has lost etcd";
    if (p->expect.err.code != 0)
        return p->expect.err.text;
    return p->transfer.done ? curl_easy_strerror(p->transfer.rc) : "no answer so far";
}

/* The probe whose node is to be used. NULL: none was answered before the deadline, or before
 * `request` (may be NULL) ended. */
static const struct probe *race(struct ctl *ctl, struct probe *probes, size_t count,
                                const struct transfer *request, uint64_t deadline_ms)
{
    size_t begun = 0, failed = 0;
    uint64_t next_ms = 0, half_ms = ctl_now_ms() / 2 + deadline_ms / 2;
    const struct probe *without_etcd = NULL;

    while (failed < count && ctl_now_ms() < deadline_ms && (request == NULL || !request->done)) {
        if (begun < count &&
            (begun == 0 || probes[begun - 1].transfer.done || ctl_now_ms() >= next_ms)) {
            /* Even with a short --timeout, each node gets half of it. */
            next_ms = earlier(ctl_now_ms() + (begun == 0 ? HEAD_START_MS : STAGGER_MS), half_ms);
            begin_probe(ctl, &probes[begun++]);
        }
        advance(ctl->reach);
        failed = 0;
        for (size_t i = 0; i < begun; i++) {
            struct probe *p = &probes[i];
            failed += p->transfer.done;
            if (p->transfer.rc != CURLE_OK || p->overview != NULL)
                continue;
            p->overview = p->body.len > 0 ? gtm_json_parse(p->body.data, p->body.len, NULL) : NULL;
            if (!has_lost_etcd(p))
                return p;
            without_etcd = without_etcd != NULL && without_etcd < p ? without_etcd : p;
            deadline_ms = earlier(deadline_ms, earlier(ctl_now_ms() + BETTER_MS, half_ms));
        }
    }
    return without_etcd;
}

static void take_answer(struct ctl *ctl, const struct probe *winner, const char *why)
{
    struct ctl_reach *reach = ctl->reach;

    if (strcmp(winner->node.server, reach->at.server) != 0) {
        ctl_error("gtmd at %s is not available (%s); continuing through %s", reach->at.server, why,
                  winner->node.server);
        use_node(ctl, &winner->node);
        reach->moves++;
    }
    ctl_elsewhere_learn(&reach->nodes, winner->overview, &winner->node);
    remember(ctl);
    reach->probe_ms = ctl_now_ms() + REFRESH_MS;
}

/* avoided: why the node in use is not probed, or NULL. */
static bool choose(struct ctl *ctl, const char *avoided, const struct transfer *request,
                   uint64_t deadline_ms)
{
    struct ctl_reach *reach = ctl->reach;
    const struct ctl_elsewhere *nodes = &reach->nodes;
    struct probe probes[CTL_ELSEWHERE_MAX + 1] = {{.node = reach->at}};
    size_t count = avoided == NULL, own = ctl_elsewhere_find(nodes, reach->at.server);
    unsigned moves = reach->moves;

    /* In a circle, so that two nodes that refuse a request do not pass it back and forth. */
    for (size_t i = 1; i <= nodes->count; i++)
        if ((own + i) % nodes->count != own && !nodes->list[(own + i) % nodes->count].left)
            probes[count++].node = nodes->list[(own + i) % nodes->count];
    const struct probe *winner = race(ctl, probes, count, request, deadline_ms);
    if (winner != NULL)
        take_answer(ctl, winner, avoided != NULL ? avoided : failure_of(probes));
    gtm_buf_fini(&reach->failures);
    for (size_t i = 0; i < count; i++) {
        if (winner == NULL && request == NULL && count > 1)
            gtm_buf_addf(&reach->failures, "%s%s (%s)", i > 0 ? ", " : "", probes[i].node.server,
                         failure_of(&probes[i]));
        curl_multi_remove_handle(reach->multi, probes[i].transfer.curl);
        curl_easy_cleanup(probes[i].transfer.curl);
        gtm_buf_fini(&probes[i].body);
        gtm_json_free(probes[i].overview);
    }
    return reach->moves != moves;
}

bool ctl_reach_choose(struct ctl *ctl, bool only_others, uint64_t deadline_ms)
{
    const struct ctl_elsewhere *nodes = &ctl->reach->nodes;
    bool moved = choose(ctl, only_others ? "it cannot serve the request" : NULL, NULL, deadline_ms);
    size_t own = ctl_elsewhere_find(nodes, ctl->reach->at.server);

    /* A removed host's node still answers for a while, but loses etcd and then ends. It stays in
     * use unless another one answers soon. */
    if (ctl->reach->failures.len == 0 && (own == nodes->count || nodes->list[own].left))
        moved |= choose(ctl, "its host has left the cluster or that address", NULL,
                        earlier(ctl_now_ms() / 2 + deadline_ms / 2, ctl_now_ms() + BETTER_MS));
    return moved;
}

CURLcode ctl_reach_perform(struct ctl *ctl, CURL *curl, const bool *bound, uint64_t deadline_ms)
{
    struct transfer request = {.curl = curl};
    uint64_t late_ms = ctl_now_ms() + LATE_MS;

    begin(ctl->reach, &request);
    while (!request.done && ctl_now_ms() < deadline_ms) {
        advance(ctl->reach);
        if (*bound || ctl->reach->nodes.count < 2 || ctl_now_ms() < late_ms)
            continue;
        /* The request goes on during the probes, and may have been sent meanwhile. */
        if (choose(ctl, NULL, &request, deadline_ms) && !*bound)
            break;
        late_ms = ctl_now_ms() + LATE_MS;
    }
    curl_multi_remove_handle(ctl->reach->multi, curl);
    return request.rc;
}
