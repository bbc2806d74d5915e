/* SPDX-License-Identifier: Apache-2.0
 *
 * See channel.h.
 */
#include "dns/channel/channel.h"

#include "dns/answer/answer.h"
#include "gtm/base/mem.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <errno.h>
#include <event2/event.h>

/* A newer c-ares caches replies, which would override an endpoint's own interval and hide a dead
 * resolver. This option with the value 0 turns that off. */
#ifdef ARES_OPT_QUERY_CACHE
#define NO_CACHE ARES_OPT_QUERY_CACHE
#else
#define NO_CACHE 0
#endif

struct watched {
    struct watched *next;
    ares_socket_t fd;
    struct event *event;
};

struct dns_channel {
    struct gtm_loop *loop;
    ares_channel ares;
    struct watched *sockets;
    struct gtm_timer *timer;
};

static void arm(struct dns_channel *c)
{
    struct timeval storage, *wait = ares_timeout(c->ares, NULL, &storage);
    if (wait)
        gtm_timer_soon(c->timer,
                       (uint64_t)wait->tv_sec * 1000 + (uint64_t)wait->tv_usec / 1000 + 1);
}

static void on_ready(evutil_socket_t fd, short what, void *arg)
{
    struct dns_channel *c = arg;
    errno = 0;
    ares_process_fd(c->ares, what & EV_READ ? fd : ARES_SOCKET_BAD,
                    what & EV_WRITE ? fd : ARES_SOCKET_BAD);
    arm(c);
}

static void on_timer(void *arg)
{
    on_ready(ARES_SOCKET_BAD, 0, arg);
}

/* Without memory the socket is not watched, and its queries time out. */
static void on_socket(void *arg, ares_socket_t fd, int readable, int writable)
{
    struct dns_channel *c = arg;
    struct watched **at = &c->sockets, *s;
    while (*at && (*at)->fd != fd)
        at = &(*at)->next;
    if ((s = *at) != NULL) {
        *at = s->next;
        event_free(s->event);
        gtm_free(s);
    }
    short what = (short)((readable ? EV_READ : 0) | (writable ? EV_WRITE : 0));
    if (!what || !(s = gtm_malloc(sizeof(*s))))
        return;
    *s = (struct watched){
        c->sockets, fd,
        event_new(gtm_loop_base(c->loop), fd, (short)(what | EV_PERSIST), on_ready, c)};
    if (!s->event) {
        gtm_free(s);
        return;
    }
    c->sockets = s;
    (void)event_add(s->event, NULL);
}

struct dns_channel *dns_channel_open(struct gtm_loop *loop, const struct dns_channel_opts *opts)
{
    struct dns_channel *c = gtm_calloc(1, sizeof(*c));
    if (!c || ares_library_init(ARES_LIB_INIT_ALL) != ARES_SUCCESS) {
        gtm_free(c);
        return NULL;
    }
    struct ares_options options = {.flags = opts->flags,
                                   .timeout = opts->first_try_ms,
                                   .tries = opts->tries,
                                   .ednspsz = DNS_UDP_PAYLOAD_MAX,
                                   .sock_state_cb = on_socket,
                                   .sock_state_cb_data = c};
    int given = ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_EDNSPSZ |
                ARES_OPT_SOCK_STATE_CB | ARES_OPT_NOROTATE | NO_CACHE;
#ifdef ARES_OPT_MAXTIMEOUTMS /* without it, a newer c-ares waits 5 s at most */
    options.maxtimeout = opts->first_try_ms << (opts->tries - 1);
    given |= ARES_OPT_MAXTIMEOUTMS;
#endif
    c->loop = loop;
    c->timer = gtm_timer_new(loop, on_timer, c);
    if (c->timer && ares_init_options(&c->ares, &options, given) == ARES_SUCCESS &&
        (!opts->servers || ares_set_servers_ports_csv(c->ares, opts->servers) == ARES_SUCCESS))
        return c;
    dns_channel_close(c);
    return NULL;
}

void dns_channel_close(struct dns_channel *c)
{
    if (!c)
        return;
    if (c->ares)
        ares_destroy(c->ares);
    gtm_timer_free(c->timer);
    gtm_free(c);
    ares_library_cleanup();
}

void dns_channel_servers(const struct dns_channel *c, size_t skip, struct gtm_buf *out)
{
    struct ares_addr_port_node *all = NULL;
    size_t n = 0;
    if (ares_get_servers_ports(c->ares, &all) != ARES_SUCCESS)
        return;
    for (const struct ares_addr_port_node *s = all; s; s = s->next, n++) {
        char address[INET6_ADDRSTRLEN];
        bool v6 = s->family == AF_INET6;
        if (n >= skip && inet_ntop(s->family, &s->addr, address, sizeof(address)))
            gtm_buf_addf(out, "%s%s%s%s:%d", n > skip ? "," : "", v6 ? "[" : "", address,
                         v6 ? "]" : "", s->udp_port ? s->udp_port : NS_DEFAULTPORT);
    }
    ares_free_data(all);
}

void dns_channel_query(struct dns_channel *c, const char *name, uint16_t type, ares_callback done,
                       void *ctx)
{
    errno = 0;
    ares_query(c->ares, name, 1, type, done, ctx);
    arm(c);
}
