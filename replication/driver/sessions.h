/* SPDX-License-Identifier: Apache-2.0
 *
 * Lists and ends a server's client sessions, for the drivers that run the server themselves. The
 * agent calls these between two inspections, on the driver's thread. They use the connection that
 * the last inspection has left open, and block as an inspection does. Both return false on failure.
 */
#ifndef GTM_REPLICATION_DRIVER_SESSIONS_H
#define GTM_REPLICATION_DRIVER_SESSIONS_H

#include "replication/core/clients/sessions.h"
#include "replication/driver/driver.h"

struct repl_session_ops {
    /* Adds the clients' sessions to *ret, whose counts the caller has reset. */
    bool (*list)(struct repl_driver *driver, const struct repl_call *call, struct repl_sample *ret);
    /* Ends the session with that serial from `list`. Returns false also if the session is gone, or
     * has become busy. */
    bool (*end)(struct repl_driver *driver, const struct repl_call *call, uint64_t serial);
};
extern const struct repl_session_ops repl_postgresql_sessions, repl_mysql_sessions,
    repl_redis_sessions;

#endif
