/* SPDX-License-Identifier: Apache-2.0
 *
 * What the redis probe sends, and what it makes of the replies, which hiredis parses. There is no
 * I/O here. Internal to health; an exchange belongs to one thread.
 *
 * The commands go in one piece: AUTH and SELECT on a new connection, then PING, INFO replication
 * if the monitor has a role or a max_lag, and the monitor's query.
 */
#ifndef GTM_HEALTH_PROBE_REDIS_EXCHANGE_H
#define GTM_HEALTH_PROBE_REDIS_EXCHANGE_H

#include "gtm/base/buf.h"
#include "health/probe/session.h"

/* Zero-initialise it. One serves all probes of a connection. */
struct health_redis_exchange {
    struct gtm_buf request; /* it may hold the password, and is wiped */
    struct redisReader *reader;
    unsigned awaited; /* a bit for each command whose reply has not come */
    bool within_reply;
};

/* Makes the request of the session's next probe. Returns false when out of memory. */
bool health_redis_ask(struct health_redis_exchange *exchange, const struct health_session *session);
/* Takes bytes from the server, and sets the session's facts or outcome. Returns false when the
 * probe is over. */
bool health_redis_feed(struct health_redis_exchange *exchange, struct health_session *session,
                       const char *data, size_t len);
void health_redis_fini(struct health_redis_exchange *exchange);

#endif
