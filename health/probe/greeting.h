/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps tcp checks from getting this host blocked by MySQL or MariaDB (see mysql_login.h), on any
 * port. Only its greeting shows that a server is one of these, and a check passes before that has
 * come. So the check leaves its socket here, where a greeting gets a login.
 *
 * - An unknown server has a moment to greet. Then the socket is shut down for writing, because an
 *   idle connection may occupy a worker. A greeting that comes later still counts for the next one.
 * - Of the connections to another kind of server, only every eighth is listened to, shut down.
 * - MySQL is awaited for long: when it wakes from a stall, it counts each closed connection.
 *
 * Internal to health; the engine's thread. Nothing blocks. Without memory, a socket is just closed.
 */
#ifndef GTM_HEALTH_PROBE_GREETING_H
#define GTM_HEALTH_PROBE_GREETING_H

#include "health/probe/mysql_login.h"
#include "health/probe/probe.h"

enum health_server { HEALTH_SERVER_UNKNOWN = 0, HEALTH_SERVER_MYSQL, HEALTH_SERVER_OTHER };

/* Those of one target. Set `io`, and leave the rest zero. It must not move. */
struct health_greetings {
    struct health_io *io;
    enum health_server server; /* the owner may set it too */
    bool unavailable;          /* MySQL has turned the last connection away; see `error` */
    struct health_mysql_error error;
    struct ssl_ctx_st *tls; /* NULL until MySQL has demanded TLS */
    unsigned awaited, skipped;
    uint64_t heard_ns; /* when MySQL last sent something */
    LIST_HEAD(, health_listener) listeners;
};

/* Takes a socket over that took connect_ns to connect, with the bytes that were read from it, if
 * any. Those have been judged on return. */
void health__greetings_take(struct health_greetings *greetings, int fd, uint64_t connect_ns,
                            const char *data, size_t len);
/* Does MySQL owe so many greetings that it must get no further connection? */
bool health__greetings_overdue(const struct health_greetings *greetings);
/* Closes all sockets. */
void health__greetings_fini(struct health_greetings *greetings);

#endif
