/* SPDX-License-Identifier: Apache-2.0
 *
 * See listener.h.
 */
#include "gtm/api/httpd/listener.h"

#include "gtm/api/httpd/newcomers.h"
#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/listener.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#define FLUSH_PARTS 16
#define SWEEP_MS    1000
#define FULL_MS     100   /* between looks while nobody else can come in */
#define FIRST_MS    10000 /* until something is said at all */
/* How long a connection keeps its place when others want it: who means it speaks at once, over TLS
 * after a few round trips; who is in the middle of a request may go on. */
#define PATIENCE_MS      500
#define PATIENCE_TLS_MS  2000
#define PATIENCE_TALK_MS 5000
/* A stranger has so much to fetch the page and to use a link. */
#define STRANGER_MS       30000
#define STRANGER_REQUESTS 32
#define RECORD_BYTES      16384 /* of TLS: so much may come at once behind a whole request */

struct connection {
    struct gtm_listener *listener;
    struct evhttp_connection *evcon;
    struct sockaddr_storage from;
    uint64_t seen_ms;          /* its start, or the end of its last request */
    bool busy;                 /* a request waits for its answer */
    bool asked;                /* there was a request */
    bool talks;                /* something came since then */
    bool late;                 /* it is closed for its silence */
    bool vouched;              /* gtm_listener_vouch */
    bool large_bodies;         /* gtm_listener_allow_bodies */
    bool held;                 /* gtm_listener_hold */
    bool aside;                /* gtm_listener_set_aside */
    uint64_t strange_ms;       /* its start, or when it lost its session */
    unsigned strange_requests; /* since then */
    TAILQ_ENTRY(connection) link;
};

struct gtm_listener {
    struct gtm_listener_opts opts;
    struct evhttp *http;
    struct evconnlistener *ev; /* owned by http */
    SSL_CTX *tls;
    struct gtm_timer *sweep;
    TAILQ_HEAD(connections, connection) connections; /* the newest first */
    struct gtm_newcomers newcomers;
    unsigned count;
    bool full; /* paused: more wait in the backlog */
    bool stopping;
};

/* --- connections --- */

static void listener_switch(struct gtm_listener *listener)
{
    if (!listener->ev)
        return;
    bool was_full = listener->full;
    listener->full = listener->count + listener->newcomers.count >= listener->opts.connections_max;
    if (!listener->stopping && !listener->full)
        evconnlistener_enable(listener->ev);
    else
        evconnlistener_disable(listener->ev);
    if (!was_full && listener->full)
        gtm_timer_start(listener->sweep, FULL_MS);
}

static SSL *ssl_of(struct evhttp_connection *evcon)
{
    struct bufferevent *bev = evcon ? evhttp_connection_get_bufferevent(evcon) : NULL;
    return bev ? bufferevent_openssl_get_ssl(bev) : NULL;
}

/* It has come in without a certificate. */
static bool is_guest(const struct connection *con)
{
    const SSL *ssl = con->listener->opts.expects_guests ? ssl_of(con->evcon) : NULL;
    /* Messages behind a handshake make it unfinished again for a while: who has said something is
     * past it. */
    return ssl && (con->talks || con->asked || SSL_is_init_finished(ssl)) &&
           !SSL_get0_peer_certificate(ssl);
}

static bool is_stranger(const struct connection *con)
{
    if (con->listener->opts.is_public)
        return !con->asked;
    return !con->vouched && !con->held && is_guest(con);
}

static struct connection *connection_of(const struct gtm_listener *listener,
                                        struct evhttp_request *http)
{
    const struct evhttp_connection *evcon = evhttp_request_get_connection(http);
    struct connection *con = TAILQ_FIRST(&listener->connections);
    while (con && con->evcon != evcon)
        con = TAILQ_NEXT(con, link);
    return con;
}

const char *gtm_listener_from(const struct sockaddr *from, char *out, size_t out_bytes)
{
    bool v6 = from && from->sa_family == AF_INET6;
    socklen_t len = v6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    if (!from || (!v6 && from->sa_family != AF_INET) ||
        getnameinfo(from, len, out, (socklen_t)out_bytes, NULL, 0, NI_NUMERICHOST) != 0)
        snprintf(out, out_bytes, "here");
    return out;
}

static void tell_refused(const struct gtm_listener *listener, const struct sockaddr_storage *from,
                         enum gtm_refusal refusal, const char *who, const char *why)
{
    char address[INET6_ADDRSTRLEN];
    gtm_listener_from((const struct sockaddr *)from, address, sizeof(address));
    if (listener->opts.refused)
        listener->opts.refused(listener->opts.arg, refusal, who, address, why);
}

/* What ended a handshake: its errors are the bufferevent's, the oldest first. */
static enum gtm_refusal refusal_of(struct evhttp_connection *evcon, const SSL *ssl,
                                   const char **ret_why)
{
    unsigned long code = bufferevent_get_openssl_error(evhttp_connection_get_bufferevent(evcon));
    const char *why = code ? ERR_reason_error_string(code) : NULL;
    long verified = SSL_get_verify_result(ssl);
    *ret_why = why ? why : "it left in the middle of the handshake";
    if (!code)
        return GTM_REFUSED_GONE;
    if (ERR_GET_REASON(code) == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
        return GTM_REFUSED_NO_CERTIFICATE;
    if (ERR_GET_REASON(code) != SSL_R_CERTIFICATE_VERIFY_FAILED)
        return GTM_REFUSED_PROTOCOL;
    *ret_why = X509_verify_cert_error_string(verified);
    return verified == X509_V_ERR_CERT_HAS_EXPIRED ? GTM_REFUSED_EXPIRED
           : verified == X509_V_ERR_CERT_REVOKED   ? GTM_REFUSED_REVOKED
                                                   : GTM_REFUSED_UNTRUSTED;
}

/* Before the connection is freed. */
static void look_back(const struct connection *con)
{
    const struct gtm_listener *listener = con->listener;
    const SSL *ssl = ssl_of(con->evcon);
    const char *why = "";
    if (con->asked || con->late || listener->stopping || !ssl || SSL_is_init_finished(ssl))
        return;
    enum gtm_refusal refusal = refusal_of(con->evcon, ssl, &why);
    tell_refused(listener, &con->from, refusal, gtm_tls_claimed(ssl), why);
}

/* Before evhttp sees them. */
static void on_bytes(struct evbuffer *in, const struct evbuffer_cb_info *info, void *arg)
{
    struct connection *con = arg;
    const struct gtm_listener_opts *opts = &con->listener->opts;
    if (!info->n_added)
        return;
    con->talks = true;
    if (!opts->is_public && !is_guest(con))
        return;
    size_t body_max = con->large_bodies ? opts->body_max : opts->guest_body_max;
    evhttp_connection_set_max_body_size(con->evcon, (ev_ssize_t)body_max);
    /* evhttp bounds neither the line that begins a chunk nor what comes while it answers. It may
     * not be freed from here: it finds the connection's end by itself. */
    if (evbuffer_get_length(in) <= opts->header_max + body_max + RECORD_BYTES)
        return;
    const struct linger reset = {.l_onoff = 1}; /* or the sender waits for room for ever */
    int fd = bufferevent_getfd(evhttp_connection_get_bufferevent(con->evcon));
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    shutdown(fd, SHUT_RDWR);
}

static struct evbuffer *input_of(struct evhttp_connection *evcon)
{
    return bufferevent_get_input(evhttp_connection_get_bufferevent(evcon));
}

static void on_closed(struct evhttp_connection *evcon, void *arg)
{
    struct connection *con = arg;
    struct gtm_listener *listener = con->listener;
    look_back(con);
    evbuffer_remove_cb(input_of(evcon), on_bytes, con);
    TAILQ_REMOVE(&listener->connections, con, link);
    gtm_invariant(listener->count > 0, "a connection is counted until it ends");
    listener->count--;
    gtm_free(con);
    listener_switch(listener);
}

static bool same_address(const struct sockaddr_storage *a, const struct sockaddr_storage *b)
{
    if (a->ss_family != b->ss_family)
        return false;
    if (a->ss_family == AF_INET)
        return ((const struct sockaddr_in *)a)->sin_addr.s_addr ==
               ((const struct sockaddr_in *)b)->sin_addr.s_addr;
    return memcmp(&((const struct sockaddr_in6 *)a)->sin6_addr,
                  &((const struct sockaddr_in6 *)b)->sin6_addr, sizeof(struct in6_addr)) == 0;
}

static void end_late(struct connection *con)
{
    if (!con->asked)
        tell_refused(con->listener, &con->from, GTM_REFUSED_SILENT, "", "it said nothing in time");
    con->late = true;
    evhttp_connection_free(con->evcon); /* on_closed follows */
}

static bool spares_its_place(const struct connection *con, uint64_t now_ms)
{
    uint64_t patience_ms = con->talks           ? PATIENCE_TALK_MS
                           : ssl_of(con->evcon) ? PATIENCE_TLS_MS
                                                : PATIENCE_MS;
    return !con->busy && now_ms - con->seen_ms >= patience_ms;
}

/* Closes up to max connections, the oldest first, that have brought a request (`asked`) or none,
 * and nothing lately; of one address, or NULL = of all. Returns how many. */
static unsigned make_room(struct gtm_listener *listener, const struct sockaddr_storage *from,
                          bool asked, unsigned max)
{
    uint64_t now_ms = gtm_mono_ms(listener->opts.clock);
    unsigned n = 0;
    for (struct connection *con = TAILQ_LAST(&listener->connections, connections), *newer;
         con && n < max; con = newer) {
        newer = TAILQ_PREV(con, connections, link);
        if (con->asked != asked || (from && !same_address(&con->from, from)) ||
            !spares_its_place(con, now_ms))
            continue;
        end_late(con);
        n++;
    }
    return n;
}

/* The same of strangers, whatever they are doing: their answers were all given at once. */
static unsigned end_strangers(struct gtm_listener *listener, const struct sockaddr_storage *from,
                              unsigned max)
{
    unsigned n = 0;
    for (struct connection *con = TAILQ_LAST(&listener->connections, connections), *newer;
         con && n < max; con = newer) {
        newer = TAILQ_PREV(con, connections, link);
        if (!is_stranger(con) || (from && !same_address(&con->from, from)))
            continue;
        end_late(con);
        n++;
    }
    return n;
}

/* Too many of this address, and none of them makes room. */
static bool crowded(struct gtm_listener *listener, const struct sockaddr_storage *from)
{
    unsigned n = 0;
    if (!listener->opts.per_address_max)
        return false;
    for (const struct connection *con = TAILQ_FIRST(&listener->connections); con;
         con = TAILQ_NEXT(con, link))
        n += !con->aside && same_address(&con->from, from);
    return n >= listener->opts.per_address_max && !end_strangers(listener, from, 1) &&
           !make_room(listener, from, false, 1) && !make_room(listener, from, true, 1);
}

static bool take_address(struct evhttp_connection *evcon, struct sockaddr_storage *ret)
{
    const struct sockaddr *from = evhttp_connection_get_addr(evcon);
    *ret = (struct sockaddr_storage){0};
    if (from && from->sa_family == AF_INET)
        memcpy(ret, from, sizeof(struct sockaddr_in));
    else if (from && from->sa_family == AF_INET6)
        memcpy(ret, from, sizeof(struct sockaddr_in6));
    return ret->ss_family != 0;
}

static void admit(struct gtm_listener *listener, struct evhttp_connection *evcon)
{
    struct connection *con = gtm_calloc(1, sizeof(*con));
    bool known = con && take_address(evcon, &con->from);
    if (!con || (listener->opts.per_address_max && !known) || crowded(listener, &con->from)) {
        tell_refused(listener, con ? &con->from : &(struct sockaddr_storage){0}, GTM_REFUSED_CROWD,
                     "", con ? "too many connections of this address" : "out of memory");
        gtm_free(con);
        evhttp_connection_free(evcon);
        return;
    }
    con->listener = listener;
    con->evcon = evcon;
    con->seen_ms = con->strange_ms = gtm_mono_ms(listener->opts.clock);
    TAILQ_INSERT_HEAD(&listener->connections, con, link);
    listener->count++;
    evbuffer_add_cb(input_of(evcon), on_bytes, con);
    evhttp_connection_set_closecb(evcon, on_closed, con);
}

static void on_made(void *arg, struct evhttp_connection *evcon)
{
    struct gtm_listener *listener = arg;
    if (evcon)
        admit(listener, evcon);
    listener_switch(listener);
}

static struct bufferevent *make_bev(struct gtm_listener *listener, struct event_base *base)
{
    if (!listener->tls)
        return bufferevent_socket_new(base, -1, 0);
    SSL *ssl = SSL_new(listener->tls);
    if (!ssl)
        return NULL;
    if (listener->opts.expects_guests && listener->opts.expects_guests(listener->opts.arg))
        gtm_tls_allow_none(ssl);
    SSL_set_cert_cb(ssl, listener->opts.choose_certificate, listener->opts.arg);
    struct bufferevent *bev = bufferevent_openssl_socket_new(
        base, -1, ssl, BUFFEREVENT_SSL_ACCEPTING, BEV_OPT_CLOSE_ON_FREE);
    if (!bev)
        SSL_free(ssl);
    else
        bufferevent_openssl_set_allow_dirty_shutdown(bev, 1);
    return bev;
}

/* evhttp asks for the bufferevent of a connection that it has accepted. One that cannot be counted
 * is not served: on_request does not find it. */
static struct bufferevent *on_accept(struct event_base *base, void *arg)
{
    struct gtm_listener *listener = arg;
    struct bufferevent *bev = make_bev(listener, base);
    if (bev && gtm_newcomers_add(&listener->newcomers, base, bev) == GTM_OK)
        listener_switch(listener); /* libevent accepts until a callback pauses the listener */
    return bev;
}

static bool overdue(const struct connection *con, uint64_t now_ms)
{
    const struct gtm_listener_opts *opts = &con->listener->opts;
    uint64_t idle_ms = now_ms - con->seen_ms;
    SSL *ssl = con->busy ? NULL : ssl_of(con->evcon);
    if (ssl && !SSL_is_init_finished(ssl) && idle_ms >= opts->handshake_ms)
        return true;
    if (!con->asked && !con->talks && idle_ms >= FIRST_MS)
        return true;
    if (now_ms - con->strange_ms >= STRANGER_MS && is_stranger(con))
        return true;
    return !con->busy && idle_ms >= opts->idle_ms;
}

/* Also opens the listener again that a lack of descriptors has paused. */
static void on_sweep(void *arg)
{
    struct gtm_listener *listener = arg;
    uint64_t now_ms = gtm_mono_ms(listener->opts.clock);
    for (struct connection *con = TAILQ_FIRST(&listener->connections), *next; con; con = next) {
        next = TAILQ_NEXT(con, link);
        if (overdue(con, now_ms))
            end_late(con);
    }
    if (listener->full)
        end_strangers(listener, NULL, UINT_MAX);
    /* Then whoever never said a word; else some of those who may come back when they have to
     * say something. */
    if (listener->full && !make_room(listener, NULL, false, UINT_MAX))
        make_room(listener, NULL, true, listener->opts.connections_max / 8);
    listener_switch(listener);
    gtm_timer_start(listener->sweep, listener->full ? FULL_MS : SWEEP_MS);
}

/* Out of descriptors: without a pause the loop would spin on the waiting connection. */
static void on_accept_error(struct evconnlistener *ev, void *arg)
{
    (void)arg; /* evhttp's: evhttp_bind_listener has put its own */
    gtm_log(GTM_LOG_WARN, "listener", "cannot accept a connection",
            gtm_kv_str("error", strerror(errno)));
    evconnlistener_disable(ev); /* until the next sweep */
}

/* --- requests --- */

static void on_answered(struct evhttp_request *http, void *arg)
{
    (void)http;
    struct connection *con = arg;
    con->busy = con->talks = false;
    con->seen_ms = gtm_mono_ms(con->listener->opts.clock);
}

static void on_request(struct evhttp_request *http, void *arg)
{
    struct gtm_listener *listener = arg;
    struct connection *con = connection_of(listener, http);
    if (!con) { /* not counted: there was no memory for it */
        evhttp_send_error(http, 503, NULL);
        return;
    }
    /* RFC 9112 6.1. An older libevent goes by Content-Length then, and a proxy may not. */
    const char *coding =
        evhttp_find_header(evhttp_request_get_input_headers(http), "Transfer-Encoding");
    if (coding && strcasecmp(coding, "chunked") != 0 && strcasecmp(coding, "identity") != 0) {
        evhttp_send_error(http, 400, "Transfer-Encoding must be chunked");
        return;
    }
    if (is_stranger(con) && ++con->strange_requests >= STRANGER_REQUESTS)
        evhttp_add_header(evhttp_request_get_output_headers(http), "Connection", "close");
    con->busy = con->asked = true;
    evhttp_request_set_on_complete_cb(http, on_answered, con);
    listener->opts.request(http, listener->opts.arg);
}

void gtm_listener_vouch(struct gtm_listener *listener, struct evhttp_request *http, bool known)
{
    struct connection *con = connection_of(listener, http);
    if (!con)
        return;
    if (con->vouched && !known) {
        con->strange_ms = gtm_mono_ms(listener->opts.clock);
        con->strange_requests = 0;
    }
    con->vouched = known;
    con->large_bodies = false;
}

void gtm_listener_allow_bodies(struct gtm_listener *listener, struct evhttp_request *http)
{
    struct connection *con = connection_of(listener, http);
    if (con)
        con->large_bodies = true;
}

void gtm_listener_hold(struct gtm_listener *listener, struct evhttp_request *http, bool held)
{
    struct connection *con = connection_of(listener, http);
    if (con)
        con->held = held;
}

void gtm_listener_set_aside(struct gtm_listener *listener, struct evhttp_request *http)
{
    struct connection *con = connection_of(listener, http);
    if (con)
        con->aside = true;
}

/* --- life --- */

static void set_up(struct gtm_listener *listener)
{
    const struct gtm_listener_opts *opts = &listener->opts;
    evconnlistener_set_error_cb(listener->ev, on_accept_error);
    evhttp_set_max_headers_size(listener->http, (ev_ssize_t)opts->header_max);
    evhttp_set_max_body_size(listener->http, (ev_ssize_t)opts->body_max);
    evhttp_set_timeout(listener->http, (int)opts->io_timeout_s);
    evhttp_set_default_content_type(listener->http, NULL);
    /* All that evhttp knows, so that a wrong one gets our 405 with Allow. */
    evhttp_set_allowed_methods(listener->http, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_PUT |
                                                   EVHTTP_REQ_POST | EVHTTP_REQ_DELETE |
                                                   EVHTTP_REQ_PATCH | EVHTTP_REQ_OPTIONS);
    evhttp_set_bevcb(listener->http, on_accept, listener);
    evhttp_set_gencb(listener->http, on_request, listener);
    gtm_timer_start(listener->sweep, SWEEP_MS);
}

struct gtm_listener *gtm_listener_new(const struct gtm_listener_opts *opts, int fd, SSL_CTX *tls,
                                      struct gtm_error *err)
{
    struct event_base *base = gtm_loop_base(opts->loop);
    struct gtm_listener *listener = gtm_calloc(1, sizeof(*listener));
    struct evconnlistener *ev =
        evconnlistener_new(base, NULL, NULL, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, fd);
    if (!ev)
        close(fd);
    if (listener) {
        listener->opts = *opts;
        TAILQ_INIT(&listener->connections);
        listener->newcomers = (struct gtm_newcomers){.fn = on_made, .ctx = listener};
        listener->http = evhttp_new(base);
        listener->sweep = gtm_timer_new(opts->loop, on_sweep, listener);
        gtm_listener_set_tls(listener, tls);
    }
    if (listener && ev && listener->http && listener->sweep &&
        evhttp_bind_listener(listener->http, ev)) {
        listener->ev = ev;
        set_up(listener);
        return listener;
    }
    if (ev)
        evconnlistener_free(ev);
    gtm_listener_free(listener);
    gtm_error_set(err, GTM_ENOMEM, "out of memory for a listener");
    return NULL;
}

void gtm_listener_free(struct gtm_listener *listener)
{
    if (!listener)
        return;
    listener->stopping = true;
    /* The port must be free for a successor, although a child that another thread is starting has a
     * copy of the socket. */
    if (listener->ev)
        (void)shutdown(evconnlistener_get_fd(listener->ev), SHUT_RDWR);
    listener->ev = NULL; /* evhttp_free frees it before the connections, whose end looks at it */
    if (listener->http)
        evhttp_free(listener->http);
    gtm_newcomers_clear(&listener->newcomers);
    gtm_timer_free(listener->sweep);
    SSL_CTX_free(listener->tls);
    gtm_free(listener);
}

void gtm_listener_set_tls(struct gtm_listener *listener, SSL_CTX *tls)
{
    if (tls)
        SSL_CTX_up_ref(tls);
    SSL_CTX_free(listener->tls);
    listener->tls = tls;
}

SSL_CTX *gtm_listener_tls(const struct gtm_listener *listener)
{
    return listener->tls;
}

unsigned gtm_listener_count(const struct gtm_listener *listener)
{
    return listener ? listener->count : 0;
}

uint16_t gtm_listener_port(const struct gtm_listener *listener)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } bound = {0};
    socklen_t len = sizeof(bound);
    if (!listener || getsockname(evconnlistener_get_fd(listener->ev), &bound.any, &len))
        return 0;
    return ntohs(bound.any.sa_family == AF_INET ? bound.v4.sin_port : bound.v6.sin6_port);
}

SSL *gtm_listener_ssl(struct evhttp_request *http)
{
    return ssl_of(evhttp_request_get_connection(http));
}

void gtm_listener_flush(struct evhttp_request *http)
{
    struct evhttp_connection *evcon = evhttp_request_get_connection(http);
    struct bufferevent *bev = evhttp_connection_get_bufferevent(evcon);
    struct evbuffer_iovec parts[FLUSH_PARTS];
    int n = evbuffer_peek(bufferevent_get_output(bev), -1, NULL, parts, FLUSH_PARTS);
    SSL *ssl = ssl_of(evcon);
    bool more = true;
    for (int i = 0; more && i < n && i < FLUSH_PARTS; i++) {
        const struct evbuffer_iovec *part = &parts[i];
        ssize_t sent = ssl ? SSL_write(ssl, part->iov_base, (int)part->iov_len)
                           : send(bufferevent_getfd(bev), part->iov_base, part->iov_len,
                                  MSG_DONTWAIT | MSG_NOSIGNAL);
        more = sent == (ssize_t)part->iov_len;
    }
    if (ssl) /* so that the client knows that this is the end */
        (void)SSL_shutdown(ssl);
}
