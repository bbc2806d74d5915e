/* SPDX-License-Identifier: Apache-2.0
 *
 * See greeting.h.
 */
#include "health/probe/greeting.h"

#include "gtm/base/mem.h"
#include "health/probe/connect.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#define NS_PER_MS       1000000u
#define GREETING_MS     200 /* and two round trips */
#define SHUT_DOWN_MS    3000
#define OTHER_EVERY     8
#define OVERDUE_MAX     4
#define OVERDUE_MS      1500
#define LISTENERS_MAX   512 /* of one engine, which may begin with thousands of unknown servers */
#define RECEIVE_BYTES   1024
#define ER_TLS_REQUIRED 3159

struct health_listener {
    struct health_greetings *all;
    LIST_ENTRY(health_listener) of_all;
    struct event event;
    bool awaited;   /* nothing has come yet */
    bool shut_down; /* for writing */
    struct health_mysql mysql;
    SSL *ssl; /* or NULL */
};

static void release(struct health_listener *l)
{
    l->all->awaited -= l->awaited;
    l->all->io->listeners--;
    LIST_REMOVE(l, of_all);
    event_del(&l->event);
    SSL_free(l->ssl);
    ERR_clear_error();
    close(event_get_fd(&l->event));
    health_mysql_fini(&l->mysql);
    gtm_free(l);
}

static bool wait_for(struct health_listener *l, uint64_t ms)
{
    struct timeval left = {.tv_sec = (time_t)(ms / 1000), .tv_usec = (long)(ms % 1000 * 1000)};
    return event_add(&l->event, &left) == 0;
}

static bool shut_down(struct health_listener *l)
{
    l->shut_down = true;
    return shutdown(event_get_fd(&l->event), SHUT_WR) == 0 && wait_for(l, SHUT_DOWN_MS);
}

/* The few bytes always fit into the socket. Over TLS they stay until the handshake is complete. */
static bool flush(struct health_listener *l)
{
    struct gtm_buf *out = &l->mysql.out;
    if (out->len == 0)
        return true;
    ERR_clear_error();
    ssize_t n = l->ssl ? SSL_write(l->ssl, out->data, (int)out->len)
                       : send(event_get_fd(&l->event), out->data, out->len, MSG_NOSIGNAL);
    if (n != (ssize_t)out->len)
        return l->ssl && SSL_get_error(l->ssl, (int)n) == SSL_ERROR_WANT_READ;
    health_mysql_sent(&l->mysql);
    return true;
}

static bool begin_tls(struct health_listener *l)
{
    l->ssl = flush(l) ? SSL_new(l->all->tls) : NULL;
    if (!l->ssl || SSL_set_fd(l->ssl, event_get_fd(&l->event)) != 1)
        return false;
    SSL_set_connect_state(l->ssl);
    return true;
}

/* Returns false when the connection has done its job. */
static bool answer(struct health_listener *l, const char *data, size_t len)
{
    struct health_greetings *all = l->all;
    struct health_mysql *m = &l->mysql;
    if (l->awaited)
        all->server = health_mysql_recognise(data, len) ? HEALTH_SERVER_MYSQL : HEALTH_SERVER_OTHER;
    all->awaited -= l->awaited;
    all->heard_ns = gtm_mono_ns(all->io->clock);
    l->awaited = false;
    gtm_buf_add(&m->in, data, len);
    m->wants_tls = all->tls != NULL;
    bool first = !m->greeted;
    enum health_mysql_step step = health_mysql_login(m, &all->error);
    if (first)
        all->unavailable = step == HEALTH_MYSQL_UNAVAILABLE;
    /* MariaDB 11 counts this rejection too. Nothing is verified, as no secret is sent. */
    if (step == HEALTH_MYSQL_REJECTED && all->error.code == ER_TLS_REQUIRED && !all->tls)
        all->tls = SSL_CTX_new(TLS_client_method());
    if (step == HEALTH_MYSQL_GREETED && m->uses_tls && !begin_tls(l))
        return false;
    if (step == HEALTH_MYSQL_GREETED)
        health_mysql_respond(m);
    else if (step == HEALTH_MYSQL_LOGGED_IN) /* the server has an anonymous account */
        health_mysql_command(m, HEALTH_MYSQL_COM_QUIT, "");
    return flush(l) && (step == HEALTH_MYSQL_MORE || step == HEALTH_MYSQL_GREETED) &&
           all->server == HEALTH_SERVER_MYSQL && m->in.len < RECEIVE_BYTES &&
           wait_for(l, health_connect_patience_ms(0));
}

/* Returns false when the connection has done its job. */
static bool go_on_with_tls(struct health_listener *l)
{
    char data[RECEIVE_BYTES];
    if (l->mysql.out.len > 0)
        return flush(l);
    ERR_clear_error();
    int n = SSL_read(l->ssl, data, sizeof(data));
    return n > 0 ? answer(l, data, (size_t)n) : SSL_get_error(l->ssl, n) == SSL_ERROR_WANT_READ;
}

static void on_event(evutil_socket_t fd, short what, void *ctx)
{
    struct health_listener *l = ctx;
    struct health_greetings *all = l->all;
    char data[RECEIVE_BYTES];
    if (l->ssl) {
        if (!(what & EV_READ) || !go_on_with_tls(l))
            release(l);
        return;
    }
    ssize_t n = recv(fd, data, sizeof(data), 0); /* also after a time-out: this node may be late */
    bool silent = n < 0 && errno == EAGAIN, more = false;
    if (n > 0) {
        more = answer(l, data, (size_t)n);
    } else if (silent && !(what & EV_TIMEOUT)) {
        more = true;
    } else if (l->awaited && l->shut_down) {
        all->server = all->server == HEALTH_SERVER_UNKNOWN ? HEALTH_SERVER_OTHER : all->server;
    } else if (l->awaited && silent) {
        more = shut_down(l);
    } else if (l->awaited) { /* such as a proxy that has no server at present */
        all->server = HEALTH_SERVER_UNKNOWN;
        all->unavailable = false;
    }
    if (!more)
        release(l);
}

static bool begin(struct health_listener *l, uint64_t connect_ns)
{
    const struct health_greetings *all = l->all;
    if (all->server == HEALTH_SERVER_OTHER)
        return shut_down(l);
    if (all->server == HEALTH_SERVER_UNKNOWN)
        return wait_for(l, GREETING_MS + 2 * connect_ns / NS_PER_MS);
    health_connect_keep_alive(event_get_fd(&l->event));
    uint64_t silent_ms = (gtm_mono_ns(all->io->clock) - all->heard_ns) / NS_PER_MS;
    return wait_for(l, health_connect_patience_ms(silent_ms));
}

void health__greetings_take(struct health_greetings *all, int fd, uint64_t connect_ns,
                            const char *data, size_t len)
{
    bool wanted = len > 0 || all->server == HEALTH_SERVER_MYSQL ||
                  (all->io->listeners < LISTENERS_MAX &&
                   (all->server == HEALTH_SERVER_UNKNOWN || ++all->skipped % OTHER_EVERY == 0));
    struct health_listener *l = wanted ? gtm_calloc(1, sizeof(*l)) : NULL;
    if (!l) {
        close(fd);
        return;
    }
    l->all = all;
    l->awaited = true;
    all->awaited++;
    all->io->listeners++;
    LIST_INSERT_HEAD(&all->listeners, l, of_all);
    event_assign(&l->event, all->io->base, fd, EV_READ | EV_PERSIST, on_event, l);
    if (!(len > 0 ? answer(l, data, len) : begin(l, connect_ns)))
        release(l);
}

bool health__greetings_overdue(const struct health_greetings *all)
{
    return all->server == HEALTH_SERVER_MYSQL && all->awaited >= OVERDUE_MAX &&
           gtm_mono_ns(all->io->clock) - all->heard_ns > (uint64_t)OVERDUE_MS * NS_PER_MS;
}

void health__greetings_fini(struct health_greetings *all)
{
    for (struct health_listener *l = LIST_FIRST(&all->listeners), *next; l; l = next) {
        next = LIST_NEXT(l, of_all);
        release(l);
    }
    SSL_CTX_free(all->tls);
}
