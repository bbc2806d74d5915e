/* SPDX-License-Identifier: Apache-2.0
 *
 * Connecting without waiting, for the kinds that bring their own sockets. Internal to health.
 */
#ifndef GTM_HEALTH_PROBE_CONNECT_H
#define GTM_HEALTH_PROBE_CONNECT_H

#include "gtm/base/err.h"

#include <stdint.h>

struct health_spec;

/* Opens a socket (type SOCK_STREAM or SOCK_DGRAM, close-on-exec, non-blocking, TCP_NODELAY) and
 * begins to connect it to the target. 0 and *ret_fd, also while connecting; else errno. */
int health_connect(const struct health_spec *spec, int type, int *ret_fd) GTM_MUST_CHECK;

/* The same over TCP, for a client that speaks first and writes each request in one piece. Its
 * acknowledgements wait for its next segment, which saves two segments of ten. */
int health_connect_for_request(const struct health_spec *spec, int *ret_fd) GTM_MUST_CHECK;
/* Call this on such a socket before waiting for the rest of an answer. A server with Nagle's
 * algorithm would hold that back until the acknowledgement comes, 40 ms later. */
void health_connect_acknowledge(int fd);

/* Once the socket is writable: 0 when it is connected, else errno. A connection to itself, which
 * the kernel makes now and then when nobody listens on a port of the ephemeral range, is
 * ECONNREFUSED. */
int health_connected(int fd) GTM_MUST_CHECK;
/* The same at any time: false also while it is still connecting. */
bool health_connect_is_made(int fd);

/* Makes a connection that only waits fail soon when the other host has gone or forgotten it. */
void health_connect_keep_alive(int fd);
/* How long to hold on to a login that MySQL does not answer, after a silence of silent_ms. Each one
 * that is given up counts towards blocking this host, so the time grows with the silence. */
uint64_t health_connect_patience_ms(uint64_t silent_ms);

#endif
