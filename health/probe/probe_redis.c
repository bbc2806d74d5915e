/* SPDX-License-Identifier: Apache-2.0
 *
 * The redis probe: moves the bytes of redis_exchange.h over a socket, with TLS if the monitor has
 * it. The connections of hiredis are not used, since those of Debian 12 cannot speak TLS.
 * The engine's thread. See session.h.
 */
#include "health/probe/redis_exchange.h"
#include "health/probe/stream.h"

#include <errno.h>

struct redis_session {
    struct health_stream stream;
    struct health_redis_exchange exchange;
};

static short redis_step(struct health_session *s)
{
    struct redis_session *rd = (struct redis_session *)s;
    char data[HEALTH_STREAM_BYTES];
    size_t len;
    if (s->fd < 0)
        return health__stream_connect(&rd->stream);
    if (s->phase == HEALTH_PHASE_TLS) {
        short flags = health__stream_handshake(&rd->stream, true);
        if (s->phase == HEALTH_PHASE_TLS)
            return flags;
    }
    if (!s->asked) {
        s->asked = true;
        rd->stream.sent = 0;
        if (!health_redis_ask(&rd->exchange, s))
            return health__session_errno(s, ENOMEM);
    }
    if (rd->stream.sent < rd->exchange.request.len)
        return health__stream_send(&rd->stream, &rd->exchange.request);
    short flags = health__stream_receive(&rd->stream, data, &len);
    if (len > 0 && !health_redis_feed(&rd->exchange, s, data, len))
        return 0;
    return flags;
}

static void redis_close(struct health_session *s)
{
    struct redis_session *rd = (struct redis_session *)s;
    health__stream_close(&rd->stream);
    health_redis_fini(&rd->exchange);
}

static void *redis_open_prober(struct health_io *io, const struct health_spec *spec)
{
    static const struct health_protocol protocol = {
        .session_bytes = sizeof(struct redis_session), .step = redis_step, .close = redis_close};
    return health__sessions_open(io, spec, &protocol);
}

const struct health_probe_ops health_probe_redis = {.open = redis_open_prober,
                                                    .close = health__sessions_close,
                                                    .start = health__sessions_start,
                                                    .cancel = health__sessions_cancel};
