/* SPDX-License-Identifier: Apache-2.0
 *
 * See connect.h. A string for a proxy has no options: a timeout would end the wait during a move.
 */
#include "gtm/ctl/setup/connect.h"

#include "replication/core/kinds.h"

#define POSTGRESQL (1u << REPL_POSTGRESQL | 1u << REPL_PATRONI)
#define MYSQL      (1u << REPL_MYSQL | 1u << REPL_MARIADB)
#define REDIS      (1u << REPL_REDIS)

/* connect_timeout covers the whole login, which takes over a second between continents. */
#define WRITER     "?target_session_attrs=read-write&connect_timeout=5"
#define LIBPQ      WRITER "&tcp_user_timeout=5000&keepalives_idle=2&keepalives_interval=1"
#define MYSQL_JDBC "?connectTimeout=5000&socketTimeout=30000"
#define JAVA_DNS \
    "Keep socketTimeout above your longest query. Set Java's networkaddress.cache.ttl to 1."

const struct setup_client setup_clients[] = {
    {"libpq", POSTGRESQL, "postgresql", LIBPQ, NULL, SETUP_TAKES_LIST},
    {"django", POSTGRESQL, "postgresql", LIBPQ, NULL, SETUP_NO_LIST},
    {"sqlalchemy", POSTGRESQL, "postgresql", LIBPQ, NULL, SETUP_NO_LIST},
    {"rails", POSTGRESQL, "postgresql", LIBPQ, NULL, SETUP_NO_LIST},
    /* Java keeps a DNS answer for 30 s. */
    {"jdbc", POSTGRESQL, "jdbc:postgresql",
     "?targetServerType=primary&connectTimeout=2&socketTimeout=30",
     "Keep socketTimeout above your longest query.", SETUP_PREFERS_LIST},
    {"node-postgres", POSTGRESQL, "postgresql", "?query_timeout=30000",
     "Keep query_timeout above your longest query. Set the pool's connectionTimeoutMillis.",
     SETUP_NO_LIST},
    /* It sends libpq's TCP options to the server, which refuses the login. */
    {"pgx", POSTGRESQL, "postgresql", WRITER,
     "Give each query a context with a deadline, or it hangs on a lost server.", SETUP_NO_LIST},
    {"jdbc", MYSQL, "jdbc:mariadb", MYSQL_JDBC, JAVA_DNS, SETUP_NO_LIST},
    {"jdbc-mysql", MYSQL, "jdbc:mysql", MYSQL_JDBC, JAVA_DNS, SETUP_NO_LIST},
    {"sqlalchemy", MYSQL, "mysql+pymysql", "?connect_timeout=5&read_timeout=30&write_timeout=30",
     "Keep read_timeout above your longest query.", SETUP_NO_LIST},
    {"redis-py", REDIS, "redis", "?socket_connect_timeout=2&socket_timeout=5",
     "Keep socket_timeout above your longest blocking command.", SETUP_NO_LIST},
    {"node-redis", REDIS, "redis", "",
     "Its URL takes no timeout, so it hangs on a lost server. Use a proxy.", SETUP_NO_LIST},
    {0}};

/* pgbouncer renames statements, so DEALLOCATE fails, and COMMIT then rolls back. It does not track
 * the unnamed statement, which lib/pq prepares and runs in two transactions. */
const char setup_pooling_warning[] =
    "In a role that --role names, these drivers need a setting, or else a session proxy:\n"
    "  PHP's PDO can lose committed rows without PDO::ATTR_EMULATE_PREPARES, unless it is PHP 8.4 "
    "on PostgreSQL 17's library, or later.\n"
    "  Perl's DBD::Pg can lose committed rows without pg_server_prepare=0, unless it is 3.18 on "
    "PostgreSQL 17's library, or later.\n"
    "  The commit library protects these two, unless Patroni runs the database.\n"
    "  Go's lib/pq can run another client's statement without binary_parameters=yes.\n";

const char *setup_connection(struct setup_plan *plan, const struct setup_client *client,
                             const char *hosts, const char *database, bool direct)
{
    return setup_text(plan, "%s://%s/%s%s", client->scheme, hosts,
                      client->drivers == REDIS ? "0" : database, direct ? client->options : "");
}
