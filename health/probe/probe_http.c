/* SPDX-License-Identifier: Apache-2.0
 *
 * The probes that libcurl makes: https, http with HTTP/2, grpc and prometheus. Each is one request,
 * and its connection is kept between probes. http_answer.h judges the answer as it comes.
 *
 * Happy path: start → transfer → headers → body → end → complete.
 * Failure modes: a connection that was reused and breaks before any answer says nothing about the
 * server, so the same probe goes on over a fresh one.
 * On cancel: the transfer is removed, which closes its connection.
 * The engine's thread. See probe.h, and probe_http_int.h for the other files of it.
 */
#include "health/probe/probe.h"

#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "health/probe/probe_http.h"
#include "health/probe/probe_http_int.h"
#include "health/probe/prometheus.h"
#include "health/probe/shard.h"
#include "health/probe/trust.h"

#include <curl/curl.h>
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

/* What a callback returns: any short count makes curl give up. */
static size_t go_on(struct http_transfer *t, bool more, size_t len)
{
    t->ours = t->ours || !more;
    return more ? len : 0;
}

/* The end of a block of headers; 1xx ones (but 101) are followed by another. */
static bool headers_end(struct http_transfer *t)
{
    long status = 0;
    curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
    return (status < 200 && status != 101) || health__http_judge_headers(t, (unsigned)status);
}

/* libcurl 7.76 and 8.14 let a status without exactly three digits pass, and 7.76 also a header
 * without a colon. */
static bool is_malformed(const char *line, size_t len)
{
    if (len < 5 || strncasecmp(line, "HTTP/", 5) != 0)
        return len > 0 && !strchr("\r\n \t", line[0]) && !memchr(line, ':', len);
    const char *blank = memchr(line, ' ', len); /* the line end stops strspn */
    return !blank || strspn(blank + strspn(blank, " \t"), "0123456789") != 3;
}

static size_t on_header(char *line, size_t size, size_t count, void *ctx)
{
    struct http_transfer *t = ctx;
    size_t len = size * count;
    if (!health_answer_count_headers(&t->answer, len))
        return go_on(t, false, len);
    if (!t->answer.headers_done && is_malformed(line, len))
        return go_on(
            t, health_answer_decide(&t->answer, HEALTH_RESULT_GARBAGE, HEALTH_FLAW_NOT_HTTP), len);
    health_answer_header(&t->answer, line, len);
    if (t->prober->request)
        health_grpc_header(&t->extra->grpc, line, len);
    bool empty = len == 0 || line[0] == '\n' || (len == 2 && line[0] == '\r');
    return go_on(t, !empty || t->answer.headers_done || headers_end(t), len);
}

static size_t on_body(char *data, size_t size, size_t count, void *ctx)
{
    struct http_transfer *t = ctx;
    size_t len = size * count;
    curl_off_t length = -1;
    if (t->prober->request) {
        health_grpc_body(&t->extra->grpc, data, len);
        if (t->extra->grpc.too_long)
            health_answer_decide(&t->answer, HEALTH_RESULT_GARBAGE, HEALTH_FLAW_ENDLESS);
        return go_on(t, !t->extra->grpc.too_long, len);
    }
    curl_easy_getinfo(t->easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    return go_on(t, health_answer_body(&t->answer, data, len, length), len);
}

/* The kernel's name of a socket, which is never given twice. 0 = unknown. */
static uint64_t cookie_of(int fd)
{
    uint64_t cookie = 0;
    socklen_t len = sizeof(cookie);
    return getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &len) == 0 ? cookie : 0;
}

static bool kept_is_open(const struct http_prober *p)
{
    return p->kept_cookie != 0 && cookie_of(p->kept_fd) == p->kept_cookie;
}

/* A target that is gone is let go of: its idle connection is shut down (curl, which owns it and has
 * no call for this, then finds it dead), unless the descriptor is another socket's by now. */
static void close_kept(const struct http_prober *p)
{
    if (kept_is_open(p))
        shutdown(p->kept_fd, SHUT_RDWR);
}

/* Ours, to know why there is none: a lack of descriptors here is no failure of the server. */
static curl_socket_t on_open_socket(void *ctx, curlsocktype purpose, struct curl_sockaddr *addr)
{
    (void)purpose;
    struct http_transfer *t = ctx;
    int fd = socket(addr->family, addr->socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, addr->protocol);
    if (fd < 0) {
        t->socket_error = errno;
        return CURL_SOCKET_BAD;
    }
    t->dialed = true;
    if (!t->fresh) {
        t->prober->kept_fd = fd;
        t->prober->kept_cookie = cookie_of(fd);
        t->prober->kept_watched = false;
    }
    return fd;
}

/* A closed connection is news only from a server that keeps them from one probe to the next. */
static void watch_kept(const struct http_transfer *t)
{
    struct http_prober *p = t->prober;
    bool keeps = !t->dialed || p->reused;
    p->reused = !t->dialed;
    if (!keeps)
        return;
    health__hangup_join(p->io, &p->hangup, t->probe->owner);
    if (!p->kept_watched && kept_is_open(p))
        health__hangup_watch(p->io, &p->hangup, p->kept_fd);
    p->kept_watched = true;
}

/* Without TLS, the targets of one shard share their connections to a server. */
static uint64_t group_of(const struct http_prober *p)
{
    uint64_t group = gtm_scatter64(p->spec->tls ? (uintptr_t)p : (uintptr_t)p->shard);
    for (const char *at = p->spec->authority; *at; at++)
        group = gtm_scatter64(group + (unsigned char)*at);
    return group;
}

/* The request is about to be sent. A new TLS connection was reported when its handshake began. */
/* NOLINTNEXTLINE(readability-non-const-parameter): curl's type */
static int on_request(void *ctx, char *peer, char *local, int peer_port, int local_port)
{
    (void)peer, (void)local, (void)peer_port, (void)local_port;
    struct http_transfer *t = ctx;
    if (!t->dialed || !t->prober->spec->tls)
        health__probe_connected(t->probe, !t->dialed);
    if (!t->fresh && !t->prober->spec->prometheus)
        watch_kept(t);
    if (!t->dialed && health__http_reuse_fails(t->prober->spec))
        curl_easy_setopt(t->easy, CURLOPT_FORBID_REUSE, 1L);
    return CURL_PREREQFUNC_OK;
}

/* False when out of memory. The transfer must stay where it is. */
static bool open_transfer(struct http_transfer *t, struct http_prober *p)
{
    t->prober = p;
    if (p->spec->tls || p->request) {
        t->extra = gtm_calloc(1, sizeof(*t->extra));
        if (!t->extra)
            return false;
        t->extra->peer = (struct health_peer){.spec = p->spec, .clock = p->io->clock};
    }
    return true;
}

/* A handle lives for one probe; connections belong to the shard and outlive it. Idle handles would
 * double the engine's memory, and save no time that can be measured. False when out of memory. */
static bool open_handle(struct http_transfer *t)
{
    CURL *easy = curl_easy_init();
    t->easy = easy;
    if (!easy || !health__http_setup(t))
        return false;
    curl_easy_setopt(easy, CURLOPT_PRIVATE, t);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, t);
    curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(easy, CURLOPT_HEADERDATA, t);
    curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, on_open_socket);
    curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, t);
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, on_request);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, t);
    return true;
}

/* What the transfer owns besides its place. */
static void close_transfer(struct http_transfer *t)
{
    if (t->extra)
        health_peer_reset(&t->extra->peer);
    gtm_free(t->extra);
}

static void http_close(void *ctx)
{
    struct http_prober *p = ctx;
    if (!p)
        return;
    health__hangup_leave(p->io, &p->hangup);
    close_kept(p);
    close_transfer(&p->main);
    if (p->shard)
        health__shard_give(p->shard);
    health__http_unprepare(p);
    gtm_free(p);
}

static void *http_open(struct health_io *io, const struct health_spec *spec)
{
    struct http_prober *p = gtm_calloc(1, sizeof(*p));
    if (!p)
        return NULL;
    p->io = io;
    p->spec = spec;
    p->shard = health__shard_take(io->shards);
    if (!p->shard || !health__http_prepare(p) || !open_transfer(&p->main, p)) {
        http_close(p);
        return NULL;
    }
    p->hangup.group = group_of(p);
    return p;
}

/* Lets go of the probe; a transfer of a confirming probe goes with it. */
static void release(struct http_transfer *t)
{
    if (t->probe)
        t->probe->run = NULL;
    t->probe = NULL;
    curl_easy_cleanup(t->easy);
    t->easy = NULL;
    if (t == &t->prober->main)
        return;
    close_transfer(t);
    gtm_free(t);
}

static void finish(struct http_transfer *t)
{
    struct health_probe *probe = t->probe;
    struct health_outcome outcome = health_answer_take(&t->answer);
    if (t->extra)
        outcome.cert_expires_wall_ms = t->extra->peer.expires_wall_ms;
    if (t->prober->spec->prometheus)
        health_prometheus_judge(t->prober->spec, &outcome);
    release(t);
    health__probe_complete(probe, &outcome);
}

static bool launch(struct http_transfer *t)
{
    bool only_once = t->fresh || t->retried;
    t->dialed = false;
    t->ours = false;
    t->socket_error = 0;
    t->answer = (struct health_answer){.spec = t->prober->spec};
    if (t->extra) {
        t->extra->error[0] = '\0';
        t->extra->grpc = (struct health_grpc){0};
        t->extra->peer.refused = false;
        t->extra->shaking = false;
    }
    curl_easy_setopt(t->easy, CURLOPT_FRESH_CONNECT, only_once ? 1L : 0L);
    curl_easy_setopt(t->easy, CURLOPT_FORBID_REUSE, t->fresh ? 1L : 0L);
    return health__shard_add(t->prober->shard, t->easy) == GTM_OK;
}

static void http_start(void *ctx, struct health_probe *probe, bool fresh)
{
    struct http_prober *p = ctx;
    struct http_transfer *t = &p->main;
    static const struct health_outcome no_memory = {.result = HEALTH_RESULT_LOCAL,
                                                    .os_error = ENOMEM};
    const char *trouble = p->spec->trust ? p->spec->trust->error : NULL;
    if (!trouble && p->spec->prometheus)
        trouble = p->spec->prometheus->trouble;
    if (trouble) {
        struct health_outcome no_trust = {.result = HEALTH_RESULT_LOCAL};
        no_trust.text = gtm_asprintf("not checked: %s", trouble);
        health__probe_complete(probe, &no_trust);
        return;
    }
    if (t->probe || fresh) {
        t = gtm_calloc(1, sizeof(*t));
        if (t && !open_transfer(t, p)) {
            release(t);
            t = NULL;
        }
        if (!t) {
            health__probe_complete(probe, &no_memory);
            return;
        }
        fresh = true; /* an overlapping probe's connection is not kept */
    }
    t->probe = probe;
    t->fresh = fresh;
    t->retried = false;
    probe->run = t;
    if (!open_handle(t) || !launch(t)) {
        t->answer.outcome = no_memory;
        finish(t);
    }
}

static enum health_phase http_cancel(void *ctx, struct health_probe *probe)
{
    struct http_prober *p = ctx;
    struct http_transfer *t = probe->run;
    enum health_phase phase = health__http_phase(t);
    /* Of HTTP/2, curl would only reset the stream. The connection may be dead, and before 8.6 curl
     * leaves a pointer to the handle in it if the request was still queued. */
    curl_easy_setopt(t->easy, CURLOPT_FORBID_REUSE, 1L);
    health__shard_remove(p->shard, t->easy);
    health_outcome_clear(&t->answer.outcome);
    release(t);
    return phase;
}

static enum health_phase http_phase(const struct health_probe *probe)
{
    return health__http_phase(probe->run);
}

void health__http_on_end(CURL *easy, CURLcode code)
{
    char *private = NULL;
    curl_easy_getinfo(easy, CURLINFO_PRIVATE, &private);
    struct http_transfer *t = (struct http_transfer *)private;
    if (!t || !t->probe)
        return;
    if (health__http_stale(t, code)) {
        t->retried = true;
        if (launch(t))
            return;
        t->answer.outcome =
            (struct health_outcome){.result = HEALTH_RESULT_LOCAL, .os_error = ENOMEM};
        finish(t);
        return;
    }
    t->answer.outcome.phase = health__http_phase(t);
    if (!t->ours)
        health__http_judge(t, code);
    finish(t);
}

const struct health_probe_ops health_probe_http = {.open = http_open,
                                                   .close = http_close,
                                                   .start = http_start,
                                                   .cancel = http_cancel,
                                                   .phase = http_phase};
