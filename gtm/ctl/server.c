/* SPDX-License-Identifier: Apache-2.0
 *
 * See server.h.
 */
#include "gtm/ctl/server.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/listener.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#define ACCEPT_AGAIN_MS 500

/* evhttp bounds neither the line that begins a chunk nor what comes while it answers. */
static void on_bytes(struct evbuffer *in, const struct evbuffer_cb_info *info, void *bev)
{
    const struct linger reset = {.l_onoff = 1};
    size_t most = 0;

    bufferevent_getwatermark(bev, EV_READ, NULL, &most);
    if (info->n_added == 0 || evbuffer_get_length(in) < most)
        return;
    setsockopt(bufferevent_getfd(bev), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    shutdown(bufferevent_getfd(bev), SHUT_RDWR);
    bufferevent_setwatermark(bev, EV_READ, 0, 0); /* evhttp must read on to see the end */
}

static struct bufferevent *on_accept(struct event_base *base, void *arg)
{
    const struct ctl_server *server = arg;
    struct bufferevent *bev = bufferevent_socket_new(base, -1, 0);

    if (bev == NULL)
        return NULL;
    bufferevent_setwatermark(bev, EV_READ, 0, server->unread_max);
    evbuffer_add_cb(bufferevent_get_input(bev), on_bytes, bev);
    return bev;
}

/* Out of descriptors: without a pause the loop would spin on the waiting connection. */
static void on_accept_error(struct evconnlistener *listener, void *arg)
{
    (void)arg; /* evhttp's */
    evconnlistener_disable(listener);
}

static void on_accept_again(void *arg)
{
    const struct ctl_server *server = arg;

    evconnlistener_enable(server->listener);
    gtm_timer_start(server->accept_again, ACCEPT_AGAIN_MS);
}

static int listen_on(struct ctl_server *server, const struct ctl_server_opts *opts)
{
    struct sockaddr_in6 at = {0}; /* the port is in the same place with IPv4 */
    socklen_t len = sizeof(at);
    int one = 1;
    struct evconnlistener *listener =
        evconnlistener_new_bind(gtm_loop_base(opts->loop), NULL, NULL,
                                LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_REUSEABLE,
                                SOMAXCONN, opts->at, opts->at_len);

    if (listener == NULL)
        return errno != 0 ? errno : ENOMEM;
    int fd = evconnlistener_get_fd(listener);
    int error = getsockname(fd, (struct sockaddr *)&at, &len) != 0 ? errno : 0;
    if (error != 0 || evhttp_bind_listener(server->http, listener) == NULL) {
        evconnlistener_free(listener);
        return error != 0 ? error : ENOMEM;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)); /* inherited: events go at once */
    evconnlistener_set_error_cb(listener, on_accept_error);
    gtm_timer_start(server->accept_again, ACCEPT_AGAIN_MS);
    server->listener = listener;
    server->port = ntohs(at.sin6_port);
    return 0;
}

int ctl_server_open(struct ctl_server *server, const struct ctl_server_opts *opts)
{
    server->http = evhttp_new(gtm_loop_base(opts->loop));
    server->accept_again = gtm_timer_new(opts->loop, on_accept_again, server);
    if (server->http == NULL || server->accept_again == NULL)
        return ENOMEM;
    server->unread_max = 2 * (opts->header_max + opts->body_max);
    evhttp_set_max_headers_size(server->http, (ev_ssize_t)opts->header_max);
    evhttp_set_max_body_size(server->http, (ev_ssize_t)opts->body_max);
    evhttp_set_timeout(server->http, opts->timeout_s);
    evhttp_set_default_content_type(server->http, NULL);
    evhttp_set_allowed_methods(server->http, opts->methods);
    evhttp_set_bevcb(server->http, on_accept, server);
    evhttp_set_gencb(server->http, opts->on_request, opts->arg);
    return listen_on(server, opts);
}

void ctl_server_close(struct ctl_server *server)
{
    if (server->http != NULL)
        evhttp_free(server->http);
    gtm_timer_free(server->accept_again);
    *server = (struct ctl_server){0};
}
