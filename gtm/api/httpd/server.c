/* SPDX-License-Identifier: Apache-2.0
 *
 * The listeners of the API: unix socket, metrics, and mutual TLS. Their connections are
 * listener.h's. See httpd.h.
 */
#include "gtm/api/httpd/httpd_int.h"

#include "gtm/base/assert.h"
#include "gtm/base/fs.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 1024 /* a full one is an error for who does not block */

/* In the node file, and as a problem. */
static const char *const keys[GTM_API_LISTENERS] = {"api.socket", "metrics.listen", "api.listen"};
static const char *const faults[GTM_API_LISTENERS] = {"ApiNotListening", "MetricsNotListening",
                                                      "ApiNotListening"};

/* --- sockets --- */

static int fail(int fd, struct gtm_error *err, int errnum, const char *what, const char *where)
{
    gtm_fs_close(fd);
    int code = errnum == EADDRINUSE ? GTM_EEXIST : gtm_err_from_errno(errnum);
    gtm_error_set(err, code, "%s %s: %s", what, where, strerror(errnum));
    return -1;
}

/* Removes a socket file that nobody answers on. */
static int clear_stale(const struct sockaddr_un *addr, struct gtm_error *err)
{
    struct stat st;
    if (lstat(addr->sun_path, &st))
        return errno == ENOENT ? 0
                               : fail(-1, err, errno, "cannot look at the socket", addr->sun_path);
    if (!S_ISSOCK(st.st_mode)) {
        gtm_error_set(err, GTM_EEXIST, "api socket %s: a file that is no socket is in the way",
                      addr->sun_path);
        return -1;
    }
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return fail(fd, err, errno, "api socket", addr->sun_path);
    int rc = connect(fd, (const struct sockaddr *)addr, sizeof(*addr));
    int e = rc ? errno : 0;
    close(fd);
    if (e != ECONNREFUSED && e != ENOENT) {
        gtm_error_set(err, GTM_EEXIST, "api socket %s: %s", addr->sun_path,
                      e == 0 || e == EAGAIN ? "another process answers there" : strerror(e));
        return -1;
    }
    if (unlink(addr->sun_path) && errno != ENOENT)
        return fail(-1, err, errno, "cannot replace the socket", addr->sun_path);
    return 0;
}

static int open_unix(struct gtm_api *api, const char *path, struct gtm_error *err)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(addr.sun_path)) {
        gtm_error_set(err, GTM_ELIMIT, "api socket %s: the path is longer than %zu bytes", path,
                      sizeof(addr.sun_path) - 1);
        return -1;
    }
    memcpy(addr.sun_path, path, strlen(path) + 1);
    char *dir = gtm_fs_dirname(path);
    int rc = dir ? gtm_fs_mkdirs(dir, 0755, err) : gtm_error_nomem(err);
    gtm_free(dir);
    if (rc || clear_stale(&addr, err))
        return -1;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return fail(fd, err, errno, "api socket", path);
    mode_t old = umask(0117); /* born with mode 0660 */
    rc = bind(fd, (const struct sockaddr *)&addr, sizeof(addr));
    int e = errno;
    umask(old);
    if (rc)
        return fail(fd, err, e, "cannot bind the api socket", path);
    struct stat st;
    if (!lstat(path, &st)) {
        api->socket_dev = st.st_dev;
        api->socket_ino = st.st_ino;
        api->socket_made = true;
        memcpy(api->socket_path, path, strlen(path) + 1);
    }
    if (listen(fd, BACKLOG))
        return fail(fd, err, errno, "cannot listen on the api socket", path);
    return fd;
}

/* --- listeners --- */

static const struct gtm_node *node_of(const struct gtm_api *api)
{
    return *api->opts.node;
}

static void on_request(struct evhttp_request *http, void *arg)
{
    gtm_api__dispatch(arg, http);
}

/* What comes and goes without a handshake is counted only: probes of the port do it all day. */
static void on_refused(void *arg, enum gtm_refusal refusal, const char *who, const char *from,
                       const char *why)
{
    struct gtm_api_listener *listener = arg;
    struct gtm_refusals *refusals = &listener->api->refusals;
    refusals->counts[refusal]++;
    if (refusal != GTM_REFUSED_GONE)
        gtm_refusals_log(refusals, gtm_mono_ms(listener->api->opts.clock),
                         &(struct gtm_refused){.subsystem = "api",
                                               .who = who[0] ? who : "unknown",
                                               .from = from,
                                               .what = "a connection",
                                               .kind = why,
                                               .why = why});
}

/* An expired link counts until the sweep has removed it, and has set late_until_ms. */
static bool expects_guests(void *arg)
{
    const struct gtm_api_listener *listener = arg;
    const struct gtm_api *api = listener->api;
    return node_of(api)->oidc.issuer || api->sessions.passes.count > 0 ||
           gtm_mono_ms(api->opts.clock) < api->sessions.late_until_ms;
}

/* A client that asks for the host of ui.url gets the certificate of ui.tls. If guests are expected,
 * it is not asked for a certificate of its own: a phone would show a dialog for that. */
static int choose_certificate(SSL *ssl, void *arg)
{
    const struct gtm_api *api = ((const struct gtm_api_listener *)arg)->api;
    const char *host = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    STACK_OF(X509) *chain = NULL;
    if (!host || !api->ui_tls || !node_of(api)->ui_cert || !gtm_node_is_ui_host(node_of(api), host))
        return 1;
    if (!(SSL_get_verify_mode(ssl) & SSL_VERIFY_FAIL_IF_NO_PEER_CERT))
        SSL_set_verify(ssl, SSL_VERIFY_NONE, NULL);
    SSL_certs_clear(ssl);
    return SSL_CTX_get0_chain_certs(api->ui_tls, &chain) == 1 &&
           SSL_use_cert_and_key(ssl, SSL_CTX_get0_certificate(api->ui_tls),
                                SSL_CTX_get0_privatekey(api->ui_tls), chain, 1) == 1;
}

/* What only one route takes is refused to the others by the dispatch. */
static size_t largest_body(const struct gtm_api_listener *listener)
{
    size_t most = GTM_API_BODY_MAX;
    for (size_t i = 0; i < listener->routes_count; i++)
        if (gtm_api__body_max(&listener->routes[i]) > most)
            most = gtm_api__body_max(&listener->routes[i]);
    return most;
}

/* Takes fd. NULL: out of memory, err filled. */
static struct gtm_listener *serve(struct gtm_api *api, unsigned i, int fd, struct gtm_error *err)
{
    bool remote = i == GTM_API_TLS;
    const struct gtm_listener_opts opts = {
        .loop = api->opts.loop,
        .clock = api->opts.clock,
        .connections_max = remote ? GTM_API_REMOTE_MAX : GTM_API_CONNECTIONS_MAX,
        .per_address_max = i == GTM_API_UNIX ? 0 : GTM_API_PER_ADDRESS_MAX,
        .handshake_ms = GTM_API_HANDSHAKE_MS,
        .idle_ms = GTM_API_IDLE_MS,
        .io_timeout_s = GTM_API_TIMEOUT_S,
        .header_max = GTM_API_HEADER_MAX,
        .body_max = largest_body(&api->listeners[i]),
        .request = on_request,
        .refused = on_refused,
        .expects_guests = remote ? expects_guests : NULL,
        .guest_body_max = GTM_API_GUEST_BODY_MAX,
        .choose_certificate = choose_certificate,
        .arg = &api->listeners[i],
    };
    return gtm_listener_new(&opts, fd, remote ? api->tls->ctx : NULL, err);
}

static int open_socket(struct gtm_api *api, unsigned i, struct gtm_error *err)
{
    const struct gtm_node *node = node_of(api);
    return i == GTM_API_UNIX      ? open_unix(api, node->api_socket, err)
           : i == GTM_API_METRICS ? gtm_listener_socket(&node->metrics_listen, keys[i], err)
                                  : gtm_listener_socket(&node->api.listen, keys[i], err);
}

/* Closed, and nothing but a socket is missing. */
static bool may_open(const struct gtm_api *api, unsigned i)
{
    return !api->listeners[i].listener &&
           (i == GTM_API_UNIX || (i == GTM_API_METRICS && node_of(api)->has_metrics) ||
            (i == GTM_API_TLS && api->tls));
}

void gtm_api_open(struct gtm_api *api)
{
    for (unsigned i = 0; i < GTM_API_LISTENERS; i++) {
        struct gtm_error why = {0};
        if (!may_open(api, i))
            continue;
        int fd = open_socket(api, i, &why);
        api->listeners[i].listener = fd >= 0 ? serve(api, i, fd, &why) : NULL;
        if (i == GTM_API_TLS && api->listeners[i].listener)
            gtm_api__sessions_open(api);
        gtm_listener_tell(api->opts.faults, faults[i], keys[i], &why);
    }
}

unsigned gtm_api_closed(const struct gtm_api *api)
{
    unsigned bits = 0;
    for (unsigned i = 0; i < GTM_API_LISTENERS; i++)
        bits |= (unsigned)may_open(api, i) << i;
    return bits;
}

static void remove_socket(struct gtm_api *api)
{
    struct stat st;
    if (api->socket_made && !lstat(api->socket_path, &st) && st.st_dev == api->socket_dev &&
        st.st_ino == api->socket_ino)
        unlink(api->socket_path);
    api->socket_made = false;
}

void gtm_api_close(struct gtm_api *api)
{
    remove_socket(api);
    gtm_api__turns_drop(api);
    gtm_api__streams_end(api);
    while (!LIST_EMPTY(&api->requests))
        gtm_api__abandon(LIST_FIRST(&api->requests));
    for (size_t i = 0; i < GTM_API_LISTENERS; i++) {
        gtm_listener_free(api->listeners[i].listener);
        api->listeners[i].listener = NULL;
    }
    gtm_api__sessions_close(api);
}

/* --- life --- */

static void check_routes(const struct gtm_api_listener *listener)
{
    for (size_t i = 0; i < listener->routes_count; i++) {
        const struct gtm_api_route *route = &listener->routes[i];
        gtm_invariant(route->handler && route->path[0] == '/' && route->summary,
                      "a route has a path, a handler and a summary");
        gtm_invariant(route->role < GTM_API_ROLE_COUNT && route->method < GTM_API_METHOD_COUNT,
                      "a route has a method, and a role that somebody can have");
    }
}

struct gtm_api *gtm_api_new(const struct gtm_httpd_opts *opts)
{
    struct gtm_api *api = gtm_calloc(1, sizeof(*api));
    if (!api)
        return NULL;
    api->opts = *opts;
    if (gtm_api__turns_init(api) != GTM_OK) {
        gtm_free(api);
        return NULL;
    }
    if (gtm_api__sessions_init(api) != GTM_OK) {
        gtm_api_free(api);
        return NULL;
    }
    for (size_t i = 0; i < GTM_API_LISTENERS; i++) {
        struct gtm_api_listener *at = &api->listeners[i];
        bool metrics = i == GTM_API_METRICS;
        at->api = api;
        at->routes = metrics ? opts->metrics_routes : opts->routes;
        at->routes_count = metrics ? opts->metrics_routes_count : opts->routes_count;
        check_routes(at);
        at->stats = i == GTM_API_TLS ? api->listeners[GTM_API_UNIX].stats
                                     : gtm_calloc(at->routes_count + 1, sizeof(*at->stats));
        if (!at->stats) {
            gtm_api_free(api);
            return NULL;
        }
    }
    return api;
}

void gtm_api_free(struct gtm_api *api)
{
    if (!api)
        return;
    gtm_api_close(api);
    gtm_api__turns_fini(api);
    gtm_timer_free(api->sessions.sweep);
    gtm_free(api->listeners[GTM_API_UNIX].stats); /* shared with TLS */
    gtm_free(api->listeners[GTM_API_METRICS].stats);
    gtm_api_tls_free(api->tls);
    api->tls = NULL;
    SSL_CTX_free(api->ui_tls);
    gtm_invariant(LIST_EMPTY(&api->requests),
                  "whoever waits for an answer is told that the server ends");
    api->ended = true;
    if (!api->alive)
        gtm_free(api);
}

void gtm_api_set_tls(struct gtm_api *api, struct gtm_api_tls *tls)
{
    gtm_api_tls_free(api->tls);
    api->tls = tls;
    api->tls_count++;
    SSL_CTX_set_cert_verify_callback(tls->ctx, gtm_api__verify, api);
    if (api->listeners[GTM_API_TLS].listener)
        gtm_listener_set_tls(api->listeners[GTM_API_TLS].listener, tls->ctx);
}

void gtm_api_recheck(struct gtm_api *api)
{
    api->tls_count++;
}

void gtm_api_set_ui_tls(struct gtm_api *api, SSL_CTX *tls)
{
    SSL_CTX_up_ref(tls);
    SSL_CTX_free(api->ui_tls);
    api->ui_tls = tls;
    SSL_CTX_set_cert_verify_callback(tls, gtm_api__verify, api);
}

const struct gtm_api_tls *gtm_api_tls(const struct gtm_api *api)
{
    return api ? api->tls : NULL;
}

uint16_t gtm_api_metrics_port(const struct gtm_api *api)
{
    uint16_t port = gtm_listener_port(api->listeners[GTM_API_METRICS].listener);
    const struct sockaddr_in *at = (const void *)&node_of(api)->metrics_listen.addr;
    return port ? port : ntohs(at->sin_port); /* IPv6 has it at the same place */
}

unsigned gtm_api__connections(const struct gtm_api *api)
{
    unsigned n = 0;
    for (size_t i = 0; i < GTM_API_LISTENERS; i++)
        n += gtm_listener_count(api->listeners[i].listener);
    return n;
}
