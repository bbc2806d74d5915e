/* SPDX-License-Identifier: Apache-2.0
 *
 * What the mysql probe sends, and what it makes of the replies. There is no I/O here. Internal to
 * health; an exchange belongs to one thread.
 *
 * After the login come the statements, one at a time because proxies take no pipeline: the role,
 * the status of replication if the monitor has a max_lag, and the monitor's query. Before its first
 * query, a session is made read-only and gets a time limit.
 */
#ifndef GTM_HEALTH_PROBE_MYSQL_EXCHANGE_H
#define GTM_HEALTH_PROBE_MYSQL_EXCHANGE_H

#include "health/probe/mysql_login.h"
#include "health/probe/session.h"

/* Zero-initialise it, and end it with health_mysql_fini. One serves all probes of a connection.
 * After each call, the owner sends mysql.out. */
struct health_mysql_exchange {
    struct health_mysql mysql;
    bool awaits_tls; /* the owner makes the handshake, and then calls _secured */
    bool prepared;   /* for the query */
    unsigned statement;
    /* How far its result has been read. */
    unsigned packets, lag_column, state_column;
    uint64_t columns, rows;
};

/* Begins the next probe of a session that is logged in. */
void health_mysql_ask(struct health_mysql_exchange *exchange, struct health_session *session);
/* Takes bytes from the server, and sets the session's facts or outcome. Returns false when the
 * probe is over. */
bool health_mysql_feed(struct health_mysql_exchange *exchange, struct health_session *session,
                       const char *data, size_t len);
/* TLS stands. A server whose certificate was refused learns neither the user nor the password. */
void health_mysql_secured(struct health_mysql_exchange *exchange, struct health_session *session);

#endif
