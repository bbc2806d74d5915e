/* SPDX-License-Identifier: Apache-2.0
 *
 * The mysql probe, also for MariaDB: moves the bytes of mysql_exchange.h over a socket. TLS begins
 * after the greeting. Its handshake is completed even with a wrong certificate, since the server
 * would count a broken one against this host. The engine's thread. See session.h.
 */
#include "health/probe/mysql_exchange.h"
#include "health/probe/stream.h"

#include <errno.h>
#include <event2/event.h>

struct mysql_session {
    struct health_stream stream;
    struct health_mysql_exchange exchange;
};

static short send_request(struct mysql_session *my)
{
    struct health_mysql *m = &my->exchange.mysql;
    if (m->out.failed)
        return health__session_errno(&my->stream.base, ENOMEM);
    if (m->out.len == 0)
        return EV_READ;
    short flags = health__stream_send(&my->stream, &m->out);
    if (my->stream.sent < m->out.len)
        return flags;
    my->stream.sent = 0;
    health_mysql_sent(m);
    return my->exchange.awaits_tls ? EV_WRITE : EV_READ;
}

static short shake_hands(struct mysql_session *my)
{
    struct health_session *s = &my->stream.base;
    short flags = health__stream_handshake(&my->stream, false);
    if (s->phase == HEALTH_PHASE_TLS)
        return flags;
    /* No certificate was judged if the server has sent none. */
    s->peer.refused |= !SSL_get0_peer_certificate(my->stream.ssl) ||
                       SSL_get_verify_result(my->stream.ssl) != X509_V_OK;
    if (!s->spec->tls) /* TLS that was not asked for raises no problem about its certificate */
        health_peer_reset(&s->peer);
    health_mysql_secured(&my->exchange, s);
    return send_request(my);
}

static short receive(struct mysql_session *my)
{
    struct health_session *s = &my->stream.base;
    char data[HEALTH_STREAM_BYTES];
    size_t len;
    short flags = health__stream_receive(&my->stream, data, &len);
    if (len == 0)
        return flags;
    if (!health_mysql_feed(&my->exchange, s, data, len))
        return 0;
    return send_request(my);
}

static short step(struct health_session *s)
{
    struct mysql_session *my = (struct mysql_session *)s;
    struct health_mysql_exchange *x = &my->exchange;
    short flags;
    if (s->fd < 0)
        return health__stream_connect(&my->stream);
    if (!x->mysql.greeted)
        s->phase = HEALTH_PHASE_ANSWER;
    if (s->logged_in && !s->asked)
        health_mysql_ask(x, s);
    if (x->mysql.out.len > 0 || x->mysql.out.failed)
        flags = send_request(my);
    else if (x->awaits_tls)
        flags = shake_hands(my);
    else
        flags = receive(my);
    s->counts_against_host = !flags && my->stream.ssl && s->outcome.result == HEALTH_RESULT_TLS;
    return flags;
}

/* The server would log a session that ends without COM_QUIT as aborted. */
static void close_session(struct health_session *s)
{
    struct mysql_session *my = (struct mysql_session *)s;
    if (s->logged_in && my->exchange.mysql.out.len == 0) {
        health_mysql_command(&my->exchange.mysql, HEALTH_MYSQL_COM_QUIT, "");
        send_request(my);
    }
    health__stream_close(&my->stream);
    health_mysql_fini(&my->exchange.mysql);
}

static void *open_prober(struct health_io *io, const struct health_spec *spec)
{
    static const struct health_protocol protocol = {.session_bytes = sizeof(struct mysql_session),
                                                    .step = step,
                                                    .close = close_session,
                                                    .must_finish_login = true};
    return health__sessions_open(io, spec, &protocol);
}

const struct health_probe_ops health_probe_mysql = {.open = open_prober,
                                                    .close = health__sessions_close,
                                                    .start = health__sessions_start,
                                                    .cancel = health__sessions_cancel};
