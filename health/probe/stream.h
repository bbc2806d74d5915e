/* SPDX-License-Identifier: Apache-2.0
 *
 * The socket of a session whose protocol gtm speaks itself, with or without TLS. Internal to
 * health; the engine's thread. Nothing blocks.
 *
 * Calls that return a short give what a step of session.h returns: the event to wait for, or 0
 * when they have failed and set the session's outcome.
 */
#ifndef GTM_HEALTH_PROBE_STREAM_H
#define GTM_HEALTH_PROBE_STREAM_H

#include "gtm/base/buf.h"
#include "health/probe/session.h"

#define HEALTH_STREAM_BYTES 16384 /* a whole record of TLS, so that none stays inside OpenSSL */

/* The first member of a kind's own session. */
struct health_stream {
    struct health_session base;
    SSL *ssl;    /* NULL without TLS */
    size_t sent; /* of the current request; the kind resets it */
};

short health__stream_connect(struct health_stream *stream);
/* Begins TLS, or goes on with it. The session's phase is TLS until the handshake is complete.
 * Unless `strict`, it completes even if the session's peer is refused. */
short health__stream_handshake(struct health_stream *stream, bool strict);
/* Sends more of the request. All is out when `sent` has reached its length. */
short health__stream_send(struct health_stream *stream, const struct gtm_buf *request);
/* Sets *ret_len, which is 0 if nothing has come. */
short health__stream_receive(struct health_stream *stream, char data[HEALTH_STREAM_BYTES],
                             size_t *ret_len);
void health__stream_close(struct health_stream *stream);

#endif
