/* SPDX-License-Identifier: Apache-2.0
 *
 * The webhook's two listeners. See cmd_external_dns.h.
 */
#include "gtm/ctl/zones/cmd_external_dns.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/metrics.h"
#include "gtm/base/thread.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/server.h"
#include "gtm/ctl/zones/webhook.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#define MEDIA      "application/external.dns.webhook+json"
#define MEDIA_V1   MEDIA ";version=1" /* external-dns compares it octet by octet */
#define PLAIN      "text/plain; charset=utf-8"
#define PORT       8888
#define LIMIT_MS   12000
#define BODY_MAX   (32 << 20) /* as much as external-dns reads */
#define HEADER_MAX 16384
#define TIMEOUT_S  15

enum call { NEGOTIATE, RECORDS, ADJUST, APPLY, CALLS };
static const struct {
    const char *word, *path;
    enum evhttp_cmd_type method;
} calls[CALLS] = {{"negotiate", "/", EVHTTP_REQ_GET},
                  {"records", "/records", EVHTTP_REQ_GET},
                  {"adjust", "/adjustendpoints", EVHTTP_REQ_POST},
                  {"apply", "/records", EVHTTP_REQ_POST}};

struct door {
    struct gtm_loop *loop;
    struct ctl_server server;
};

struct provider {
    struct ctl_sync sync;
    struct door webhook, health;
    pthread_mutex_t lock; /* of counts */
    struct counts {
        uint64_t ok[CALLS], failed[CALLS];
        struct ctl_sync_counts names;
    } counts;
};

/* Empties body. No connection is kept: one that we closed just as external-dns used it again would
 * end external-dns. */
static void reply(struct evhttp_request *req, int status, const char *type, struct gtm_buf *body)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(req);

    if (body->failed || (body->len > 0 && evbuffer_add(evhttp_request_get_output_buffer(req),
                                                       body->data, body->len) != 0))
        status = 503;
    else if (body->len > 0)
        evhttp_add_header(headers, "Content-Type", type);
    evhttp_add_header(headers, "Connection", "close");
    evhttp_send_reply(req, status, NULL, NULL);
    gtm_buf_fini(body);
}

static const char *path_of(struct evhttp_request *req)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(req));

    return path != NULL ? path : "";
}

/* --- the webhook --- */

/* 0, or the status that refuses it. */
static int check_headers(struct evhttp_request *req, enum call call, struct gtm_buf *out)
{
    const struct evkeyvalq *headers = evhttp_request_get_input_headers(req);
    const char *accept = evhttp_find_header(headers, "Accept"),
               *type = evhttp_find_header(headers, "Content-Type");

    if (evhttp_find_header(headers, "Origin") != NULL) {
        gtm_buf_adds(out, "this port is for external-dns, not for web pages\n");
        return 403;
    }
    if (accept != NULL && strstr(accept, MEDIA) != NULL && strstr(accept, MEDIA_V1) == NULL) {
        gtm_buf_adds(out, "responses are of type " MEDIA_V1 "\n");
        return 406;
    }
    if (calls[call].method == EVHTTP_REQ_POST && (type == NULL || strcmp(type, MEDIA_V1) != 0)) {
        gtm_buf_adds(out, "Content-Type must be " MEDIA_V1 "\n");
        return 415;
    }
    return 0;
}

static int answer(struct provider *p, struct evhttp_request *req, enum call call,
                  struct gtm_buf *out)
{
    struct evbuffer *in = evhttp_request_get_input_buffer(req);
    struct gtm_error err = {.code = GTM_ENOMEM, .text = "out of memory"};
    int status = check_headers(req, call, out);

    if (status != 0)
        return status;
    if (call == NEGOTIATE)
        return ctl_sync_negotiate(&p->sync, out);
    if (call == RECORDS)
        return ctl_sync_records(&p->sync, out);
    size_t len = evbuffer_get_length(in);
    char *text = (char *)evbuffer_pullup(in, -1);
    struct gtm_json *body = text != NULL || len == 0 ? ctl_webhook_parse(text, len, &err) : NULL;
    if (body != NULL && call == APPLY)
        status = ctl_sync_apply(&p->sync, body, out);
    else
        status = ctl_sync_answer(body != NULL ? ctl_webhook_adjust(body, &err) : NULL, &err, out);
    gtm_json_free(body);
    return status;
}

static void on_webhook(struct evhttp_request *req, void *arg)
{
    struct provider *p = arg;
    struct gtm_buf out = {0};
    size_t call = 0;

    while (call < CALLS && (calls[call].method != evhttp_request_get_command(req) ||
                            strcmp(calls[call].path, path_of(req)) != 0))
        call++;
    if (call == CALLS) {
        gtm_buf_adds(&out,
                     "the routes are GET /, GET and POST /records, and POST /adjustendpoints\n");
        reply(req, 404, PLAIN, &out);
        return;
    }
    int status = answer(p, req, (enum call)call, &out);
    pthread_mutex_lock(&p->lock);
    (status < 300 ? p->counts.ok : p->counts.failed)[call]++;
    p->counts.names = p->sync.names;
    pthread_mutex_unlock(&p->lock);
    reply(req, status, status == 200 ? MEDIA_V1 : PLAIN, &out);
}

/* --- health and metrics --- */

static void write_metrics(struct provider *p, struct gtm_metrics *m)
{
    pthread_mutex_lock(&p->lock);
    struct counts c = p->counts;
    pthread_mutex_unlock(&p->lock);
    gtm_metrics_family(m, "gtm_external_dns_requests_total", "counter",
                       "Requests of external-dns.");
    for (size_t i = 0; i < CALLS; i++) {
        gtm_metrics_sample(m, (double)c.ok[i], "call", calls[i].word, "result", "ok", NULL);
        gtm_metrics_sample(m, (double)c.failed[i], "call", calls[i].word, "result", "failed", NULL);
    }
    gtm_metrics_family(m, "gtm_external_dns_names_total", "counter",
                       "Names whose records external-dns asked to change.");
    gtm_metrics_sample(m, (double)c.names.done, "result", "done", NULL);
    gtm_metrics_sample(m, (double)c.names.refused, "result", "refused", NULL);
    gtm_metrics_sample(m, (double)c.names.put_off, "result", "put_off", NULL);
    gtm_metrics_gauge(m, "gtm_external_dns_names_refused", (double)c.names.refused_now,
                      "Names that external-dns still asks for, and that are refused.");
}

/* Healthy also without gtmd: a restart would not bring that back, and would end external-dns. */
static void on_health(struct evhttp_request *req, void *arg)
{
    struct gtm_metrics m = {0};
    bool healthz = strcmp(path_of(req), "/healthz") == 0;

    if (strcmp(path_of(req), "/metrics") == 0) {
        write_metrics(arg, &m);
        reply(req, 200, "text/plain; version=0.0.4; charset=utf-8", &m.out);
        return;
    }
    gtm_buf_adds(&m.out, healthz ? "ok\n" : "the routes are /healthz and /metrics\n");
    reply(req, healthz ? 200 : 404, PLAIN, &m.out);
}

static void *run_health(void *arg)
{
    if (gtm_loop_run(arg) != GTM_OK)
        gtm_log0(GTM_LOG_ERROR, "external-dns", "health and metrics are no longer answered");
    return NULL;
}

/* --- the process --- */

static int open_door(struct provider *p, struct door *door, const char *address)
{
    struct sockaddr_storage at;
    int len = sizeof(at);
    bool webhook = door == &p->webhook;

    if (evutil_parse_sockaddr_port(address, (struct sockaddr *)&at, &len) != 0 ||
        ((const struct sockaddr_in *)&at)->sin_port == 0) { /* in the same place with IPv6 */
        return ctl_fail(CTL_USAGE,
                        "--health takes ADDRESS:PORT like 0.0.0.0:8080 or [::]:8080, not '%s'",
                        address);
    }
    door->loop = gtm_loop_new();
    const struct ctl_server_opts opts = {.loop = door->loop,
                                         .at = (struct sockaddr *)&at,
                                         .at_len = len,
                                         .header_max = HEADER_MAX,
                                         .body_max = webhook ? BODY_MAX : 0,
                                         .timeout_s = TIMEOUT_S,
                                         .methods = EVHTTP_REQ_GET | EVHTTP_REQ_POST,
                                         .on_request = webhook ? on_webhook : on_health,
                                         .arg = p};
    int error = door->loop != NULL ? ctl_server_open(&door->server, &opts) : ENOMEM;
    if (error != 0)
        ctl_error("cannot listen on %s: %s", address, strerror(error));
    return error != 0 ? CTL_FAILED : CTL_OK;
}

static void close_door(struct door *door)
{
    ctl_server_close(&door->server);
    gtm_loop_free(door->loop);
}

static void on_signal(void *loop, int signum)
{
    (void)signum;
    gtm_loop_stop(loop);
}

static int serve(struct provider *p, const char *address)
{
    struct gtm_loop *loop = p->webhook.loop, *health = p->health.loop;
    pthread_t thread;

    signal(SIGPIPE, SIG_IGN);
    if (gtm_loop_signal(loop, SIGINT, on_signal, loop) != GTM_OK ||
        gtm_loop_signal(loop, SIGTERM, on_signal, loop) != GTM_OK ||
        (health != NULL && gtm_thread_start(&thread, run_health, health) != 0))
        return ctl_fail(CTL_FAILED, "out of memory, or of threads");
    gtm_log(GTM_LOG_INFO, "external-dns", "listening", gtm_kv_str("address", address));
    int rc = gtm_loop_run(loop) == GTM_OK ? CTL_OK : CTL_FAILED;
    if (rc != CTL_OK)
        ctl_error("the loop has failed: %s", strerror(errno));
    if (health != NULL) {
        gtm_loop_stop(health);
        pthread_join(thread, NULL);
    }
    return rc;
}

/* gtmd is not asked first: it may come later, and external-dns needs somebody to answer. */
int ctl_external_dns(struct ctl *ctl)
{
    struct provider p = {
        .sync = {.ctl = ctl, .limit_ms = ctl->timeout_given ? ctl->timeout_ms : LIMIT_MS},
        .lock = PTHREAD_MUTEX_INITIALIZER};
    char address[32];

    if (ctl->record.owner != NULL && ctl->record.owner[0] == 0)
        return ctl_fail(
            CTL_USAGE, "--owner is empty (is a variable not set?): name an owner, or leave it out");
    snprintf(address, sizeof(address), "127.0.0.1:%u", ctl->port != 0 ? (unsigned)ctl->port : PORT);
    int rc = ctl->health_listen != NULL ? open_door(&p, &p.health, ctl->health_listen) : CTL_OK;
    if (rc == CTL_OK)
        rc = open_door(&p, &p.webhook, address);
    if (rc == CTL_OK)
        rc = serve(&p, address);
    close_door(&p.webhook);
    close_door(&p.health);
    ctl_sync_fini(&p.sync);
    return rc;
}
