/* SPDX-License-Identifier: Apache-2.0
 *
 * Connections and queries through libpq (session.c). The caller ends a connection with PQfinish,
 * and frees a result with PQclear. Threads, errors and deadlines are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_SESSION_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_SESSION_INT_H

#include "replication/driver/driver.h"

#include <libpq-fe.h>

struct pg;

/* A server ends a session whose agent has been cut off for a minute. Otherwise an idle one would
 * hold its connection or walsender for two hours. The probes are frequent so that a single lost one
 * ends nothing where the owner has set a short tcp_user_timeout. */
#define PG_KEEPALIVES \
    " -c tcp_keepalives_idle=2 -c tcp_keepalives_interval=2 -c tcp_keepalives_count=30"
/* Returns the " -c statement_timeout=0" and the like that this major version knows. */
const char *pg_no_timeouts(unsigned version);
/* Connects, and frees `conninfo` in any case. A failed login sets pg->denied. */
PGconn *pg_open(struct pg *pg, struct gtm_buf *conninfo);
/* The same for SQL, with the agent's settings and without the owner's time-outs. */
PGconn *pg_open_session(struct pg *pg, struct gtm_buf *conninfo);
/* These connect to another member as gtm's role: for SQL, and for replication commands. */
PGconn *pg_connect_member(struct pg *pg, int member);
PGconn *pg_connect_sender(struct pg *pg, int member);
/* Connects to the local server as a superuser. */
PGconn *pg_connect_local(struct pg *pg, const char *database, bool replication);
/* Connects to it as that role, with the settings that the role and the database have. */
PGconn *pg_connect_as(struct pg *pg, const char *user, const char *database);
/* A login by password at a server that gtm has not set up, with the options of the member's dsn.
 * The first two purposes need a superuser; PG_FOR_HISTORY also allows IDENTIFY_SYSTEM. */
enum pg_purpose { PG_FOR_AGENT = 0, PG_FOR_HISTORY, PG_FOR_LEDGER };
struct pg_login {
    const char *host; /* NULL: the member's own, and its port */
    unsigned port;
    const char *user, *password;
    enum pg_purpose purpose;
    const char *database; /* NULL: postgres */
};
PGconn *pg_connect_login(struct pg *pg, const struct repl_member *member,
                         const struct pg_login *login);
/* Whether `conn` (may be NULL) is to that server, idle, and not closed by it. */
bool pg_is_idle_at(PGconn *conn, const char *host, unsigned port);
void pg_ignore_notice(void *ctx, const char *text); /* For PQsetNoticeProcessor. */
bool pg_connect(struct pg *pg);    /* Opens pg->session.conn, unless it is open and idle. */
void pg_disconnect(struct pg *pg); /* Ends pg->session, and forgets all that it has learnt. */
/* Runs `sql` and returns its last result. `parameter` is $1, or NULL. With a NULL conn it fails and
 * keeps pg->err. GTM_ESTATE means that the server gave an error, whose code is pg->sqlstate. */
PGresult *pg_query(struct pg *pg, PGconn *conn, const char *sql, const char *parameter);
/* The same on another member, in a session that lasts only for this query. */
PGresult *pg_query_member(struct pg *pg, int member, const char *sql, const char *parameter);
/* Returns a result with the columns of `sql` and no rows, without running it. */
PGresult *pg_describe(struct pg *pg, PGconn *conn, const char *sql);
/* These three run in pg->session, and connect if they must. The second prepares `sql` under `name`
 * unless *prepared, which must be a field of pg->session. The third drops the result. */
PGresult *pg_sql(struct pg *pg, const char *sql, const char *parameter);
PGresult *pg_sql_prepared(struct pg *pg, const char *name, const char *sql, bool *prepared);
bool pg_exec(struct pg *pg, const char *sql);
/* Frees a result, and returns whether there was one: that is, whether its query succeeded. */
bool pg_drop_result(PGresult *result);
/* These read a column. An SQL NULL, or a missing result, row or column, is "", 0 or false. */
const char *pg_text(const PGresult *result, int row, const char *column);
uint64_t pg_number(const PGresult *result, int row, const char *column);
bool pg_flag(const PGresult *result, int row, const char *column);
/* Returns the first row with that value in that column, or -1. */
int pg_find_row(const PGresult *result, const char *column, const char *value);

#endif
