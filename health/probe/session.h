/* SPDX-License-Identifier: Apache-2.0
 *
 * The connections of the kinds postgresql, mysql and redis. A kind speaks its protocol in steps;
 * this unit decides which connection a probe gets, and keeps the checks from harming the server:
 *
 * - One session is kept between probes, so that a check costs no login. It is replaced after a
 *   minute, so that no shutdown waits for it long.
 * - The session of a probe that is cancelled goes on until the server has answered, for a minute at
 *   most. The server therefore logs no broken connection, and a server that hangs is not filled
 *   with sessions: a target has HEALTH_SESSIONS_MAX at most, and further probes wait for one.
 * - After `fall` answers in a row that the server writes into its log, the server is asked less
 *   often, and probes in between repeat the last outcome.
 * - MySQL blocks a host for unfinished logins (mysql_login.h). So the longer it has been silent,
 * the longer a login is awaited, and the pauses after broken TLS handshakes grow up to an hour.
 *
 * Internal to health; the engine's thread. Nothing blocks.
 */
#ifndef GTM_HEALTH_PROBE_SESSION_H
#define GTM_HEALTH_PROBE_SESSION_H

#include "health/probe/database.h"
#include "health/probe/probe.h"
#include "health/probe/verify.h"

#define HEALTH_SESSIONS_MAX 4
#define HEALTH_ANSWER_MAX   262144 /* bytes that a server may send for one probe */

/* What a kind sees of a connection. It is the first member of the kind's own struct. */
struct health_session {
    const struct health_spec *spec;
    int fd;                  /* the kind's socket; -1 before it has one */
    enum health_phase phase; /* a step finds CONNECT only before it has a socket */
    struct health_peer peer;
    bool logged_in;
    bool omits_query; /* the server last had the wrong role, where the query may be an error */
    /* The members below are zero at the start of each probe. */
    bool asked;
    size_t received;
    struct health_facts facts;
    struct health_outcome outcome; /* no result at the end: the facts decide */
    bool reusable;                 /* the exchange has ended cleanly */
    bool in_servers_log;           /* the server has probably logged this outcome */
    bool counts_against_host;      /* and towards blocking this host */
    bool user_rejected;            /* for its password or its own connection limit */
};

struct health_protocol {
    size_t session_bytes;
    /* Goes on with the probe as far as it can: connects if fd is -1, logs in, asks and reads.
     * Returns the event to wait for on fd (EV_READ, EV_WRITE or both), or 0 at the probe's end. */
    short (*step)(struct health_session *session);
    /* Closes the socket, if there is one, and frees what the kind holds. */
    void (*close)(struct health_session *session);
    bool must_finish_login; /* the server counts an unfinished one against this host */
};

/* Sets the outcome, unless the session has one. Returns 0, for a step to return. */
short health__session_fail(struct health_session *session, enum health_result result,
                           const char *format, ...) GTM_PRINTF(3, 4);
short health__session_errno(struct health_session *session, int os_error);

/* The operations of struct health_probe_ops. A kind's `open` adds its protocol. */
void *health__sessions_open(struct health_io *io, const struct health_spec *spec,
                            const struct health_protocol *protocol);
void health__sessions_close(void *prober);
void health__sessions_start(void *prober, struct health_probe *probe, bool fresh);
enum health_phase health__sessions_cancel(void *prober, struct health_probe *probe);

#endif
