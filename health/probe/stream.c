/* SPDX-License-Identifier: Apache-2.0
 *
 * See stream.h.
 */
#include "health/probe/stream.h"

#include "health/probe/connect.h"
#include "health/probe/trust.h"

#include <errno.h>
#include <event2/event.h>
#include <openssl/err.h>
#include <unistd.h>

short health__stream_connect(struct health_stream *stream)
{
    struct health_session *s = &stream->base;
    int os_error = health_connect(s->spec, SOCK_STREAM, &s->fd);
    if (os_error)
        return health__session_errno(s, os_error);
    return EV_WRITE;
}

static void clear_errors(void)
{
    ERR_clear_error();
    errno = 0;
}

/* A call has returned n, which is 0 or less. Returns what to wait for, or ends the probe. */
static short wait_or_fail(struct health_stream *stream, ssize_t n, short wanted)
{
    struct health_session *s = &stream->base;
    int os_error = errno,
        why = stream->ssl ? SSL_get_error(stream->ssl, (int)n) : SSL_ERROR_SYSCALL;
    unsigned long code = ERR_peek_error();
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE)
        return why == SSL_ERROR_WANT_READ ? EV_READ : EV_WRITE;
    if (!stream->ssl && n < 0 && (os_error == EAGAIN || os_error == EINTR))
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

short health__stream_handshake(struct health_stream *stream, bool strict)
{
    struct health_session *s = &stream->base;
    s->phase = HEALTH_PHASE_TLS;
    if (!stream->ssl) {
        stream->ssl = SSL_new(s->spec->trust->ctx);
        if (!stream->ssl || SSL_set_fd(stream->ssl, s->fd) != 1 ||
            (s->spec->tls_sni && SSL_set_tlsext_host_name(stream->ssl, s->spec->tls_name) != 1))
            return health__session_errno(s, ENOMEM);
        SSL_set_app_data(stream->ssl, &s->peer);
        SSL_set_verify(stream->ssl, strict ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
        SSL_set_connect_state(stream->ssl);
    }
    clear_errors();
    int n = SSL_do_handshake(stream->ssl);
    if (n != 1)
        return wait_or_fail(stream, n, EV_READ);
    s->phase = HEALTH_PHASE_ANSWER;
    return EV_WRITE;
}

short health__stream_send(struct health_stream *stream, const struct gtm_buf *request)
{
    const char *rest = request->data + stream->sent;
    size_t len = request->len - stream->sent;
    clear_errors();
    ssize_t n = stream->ssl ? SSL_write(stream->ssl, rest, (int)len)
                            : send(stream->base.fd, rest, len, MSG_NOSIGNAL);
    if (n <= 0)
        return wait_or_fail(stream, n, EV_WRITE);
    stream->sent += (size_t)n;
    return stream->sent < request->len ? EV_WRITE : EV_READ;
}

short health__stream_receive(struct health_stream *stream, char data[HEALTH_STREAM_BYTES],
                             size_t *ret_len)
{
    clear_errors();
    ssize_t n = stream->ssl ? SSL_read(stream->ssl, data, HEALTH_STREAM_BYTES)
                            : read(stream->base.fd, data, HEALTH_STREAM_BYTES);
    *ret_len = n > 0 ? (size_t)n : 0;
    stream->base.received += *ret_len;
    if (n <= 0)
        return wait_or_fail(stream, n, EV_READ);
    return EV_READ;
}

void health__stream_close(struct health_stream *stream)
{
    if (stream->ssl && stream->base.reusable)
        SSL_shutdown(stream->ssl);
    SSL_free(stream->ssl);
    ERR_clear_error();
    if (stream->base.fd >= 0)
        close(stream->base.fd);
}
