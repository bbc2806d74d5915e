/* SPDX-License-Identifier: Apache-2.0
 *
 * A plain HTTP port of a gtmctl that runs on (libevent's evhttp), with bounds on what a connection
 * may send. It outlasts a lack of descriptors. The loop's thread.
 */
#ifndef GTM_CTL_SERVER_H
#define GTM_CTL_SERVER_H

#include "gtm/base/err.h"
#include "gtm/base/loop.h"

#include <event2/http.h>
#include <sys/socket.h>

struct ctl_server_opts {
    struct gtm_loop *loop;
    const struct sockaddr *at; /* port 0: a free one */
    int at_len;
    size_t header_max, body_max; /* bytes of a request */
    int timeout_s;               /* of a connection on which nothing moves */
    uint16_t methods;            /* EVHTTP_REQ_* */
    void (*on_request)(struct evhttp_request *http, void *arg);
    void *arg;
};

/* Zero-initialise. It must not move while it is open. */
struct ctl_server {
    uint16_t port;
    struct evhttp *http;
    struct evconnlistener *listener; /* http's */
    struct gtm_timer *accept_again;
    size_t unread_max; /* bytes of one connection */
};

/* 0, or an errno. ctl_server_close follows in any case, before the loop is freed. */
int ctl_server_open(struct ctl_server *server, const struct ctl_server_opts *opts) GTM_MUST_CHECK;
void ctl_server_close(struct ctl_server *server); /* and its connections */

#endif
