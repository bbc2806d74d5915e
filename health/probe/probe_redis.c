/* SPDX-License-Identifier: Apache-2.0
 *
 * The redis probe: moves the bytes of redis_exchange.h over a socket, with TLS if the monitor has
 * it. The connections of hiredis are not used, since those of Debian 12 cannot speak TLS.
 * The engine's thread. See session.h.
 */
#include "health/probe/connect.h"
#include "health/probe/redis_exchange.h"
#include "health/probe/trust.h"

#include <errno.h>
#include <event2/event.h>
#include <openssl/err.h>
#include <unistd.h>

#define RECEIVE_BYTES 16384 /* a whole record of TLS, so that none of it stays inside OpenSSL */

struct redis_session {
    struct health_session base;
    struct health_redis_exchange exchange;
    SSL *ssl;
    size_t sent;
};

static short begin(struct redis_session *rd)
{
    struct health_session *s = &rd->base;
    int os_error = health_connect(s->spec, SOCK_STREAM, &s->fd);
    if (os_error)
        return health__session_errno(s, os_error);
    if (!s->spec->tls)
        return EV_WRITE;
    rd->ssl = SSL_new(s->spec->trust->ctx);
    if (!rd->ssl || SSL_set_fd(rd->ssl, s->fd) != 1 ||
        (s->spec->tls_sni && SSL_set_tlsext_host_name(rd->ssl, s->spec->tls_name) != 1))
        return health__session_errno(s, ENOMEM);
    SSL_set_app_data(rd->ssl, &s->peer);
    SSL_set_connect_state(rd->ssl);
    return EV_WRITE;
}

/* A call has returned n, which is 0 or less. Returns what to wait for, or ends the probe. */
static short wait_or_fail(struct redis_session *rd, ssize_t n, short wanted)
{
    struct health_session *s = &rd->base;
    int os_error = errno, why = rd->ssl ? SSL_get_error(rd->ssl, (int)n) : SSL_ERROR_SYSCALL;
    unsigned long code = ERR_peek_error();
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE)
        return why == SSL_ERROR_WANT_READ ? EV_READ : EV_WRITE;
    if (!rd->ssl && n < 0 && (os_error == EAGAIN || os_error == EINTR))
        return wanted;
    if (s->outcome.result) /* the server has said why, and then closed */
        return 0;
    if (s->peer.refused)
        health__session_fail(s, HEALTH_RESULT_CERTIFICATE, "%s",
                             s->peer.text ? s->peer.text : "certificate not accepted");
    else if (s->phase == HEALTH_PHASE_TLS ||
             (why == SSL_ERROR_SSL && ERR_GET_REASON(code) != SSL_R_UNEXPECTED_EOF_WHILE_READING))
        health_verify_failed(&s->outcome, code, os_error);
    else if (os_error)
        health__session_errno(s, os_error);
    else
        s->outcome.result = HEALTH_RESULT_RESET;
    s->in_servers_log = s->outcome.result == HEALTH_RESULT_TLS || s->peer.refused;
    return 0;
}

static short receive(struct redis_session *rd)
{
    struct health_session *s = &rd->base;
    char data[RECEIVE_BYTES];
    ssize_t n = rd->ssl ? SSL_read(rd->ssl, data, sizeof(data)) : read(s->fd, data, sizeof(data));
    if (n <= 0)
        return wait_or_fail(rd, n, EV_READ);
    s->received += (size_t)n;
    return health_redis_feed(&rd->exchange, s, data, (size_t)n) ? EV_READ : 0;
}

static short redis_step(struct health_session *s)
{
    struct redis_session *rd = (struct redis_session *)s;
    const struct gtm_buf *request = &rd->exchange.request;
    if (s->fd < 0)
        return begin(rd);
    ERR_clear_error();
    errno = 0;
    if (s->phase == HEALTH_PHASE_TLS) {
        int n = SSL_do_handshake(rd->ssl);
        if (n != 1)
            return wait_or_fail(rd, n, EV_READ);
        s->phase = HEALTH_PHASE_ANSWER;
    }
    if (!s->asked) {
        s->asked = true;
        rd->sent = 0;
        if (!health_redis_ask(&rd->exchange, s))
            return health__session_errno(s, ENOMEM);
    }
    if (rd->sent == request->len)
        return receive(rd);
    const char *rest = request->data + rd->sent;
    size_t len = request->len - rd->sent;
    ssize_t n = rd->ssl ? SSL_write(rd->ssl, rest, (int)len) : send(s->fd, rest, len, MSG_NOSIGNAL);
    if (n <= 0)
        return wait_or_fail(rd, n, EV_WRITE);
    rd->sent += (size_t)n;
    return rd->sent < request->len ? EV_WRITE : EV_READ;
}

static void redis_close(struct health_session *s)
{
    struct redis_session *rd = (struct redis_session *)s;
    if (rd->ssl && s->reusable)
        SSL_shutdown(rd->ssl);
    SSL_free(rd->ssl);
    ERR_clear_error();
    if (s->fd >= 0)
        close(s->fd);
    health_redis_fini(&rd->exchange);
}

static void *redis_open_prober(struct health_io *io, const struct health_spec *spec)
{
    static const struct health_protocol protocol = {sizeof(struct redis_session), redis_step,
                                                    redis_close};
    return health__sessions_open(io, spec, &protocol);
}

const struct health_probe_ops health_probe_redis = {.open = redis_open_prober,
                                                    .close = health__sessions_close,
                                                    .start = health__sessions_start,
                                                    .cancel = health__sessions_cancel};
