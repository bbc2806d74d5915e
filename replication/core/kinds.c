/* SPDX-License-Identifier: Apache-2.0
 *
 * See kinds.h.
 */
#include "replication/core/kinds.h"

#include <string.h>

const char *const repl_kind_names[REPL_KINDS] = {"postgresql", "redis", "exec",
                                                 "patroni",    "mysql", "mariadb"};

#define LIKE_MYSQL                                                                  \
    "gtm-agent-mysql", 3306, "transaction", .guardable = true, .counts_txns = true, \
                                            .wants_login = true, .attaches_slowly = true

const struct repl_traits repl_kind_traits[REPL_KINDS] = {
    [REPL_POSTGRESQL] = {"PostgreSQL", "timeline", "pg_waldump", "gtm-agent", 5432, .libpq = true,
                         .guardable = true},
    [REPL_REDIS] = {"Redis", "generation", "a pager", "gtm-agent-redis", 6379, "offset", "redis",
                    .in_place = true, .in_memory = true, .has_min_replicas = true},
    [REPL_EXEC] = {"a store of your own", "generation", "its own tools", "gtm-agent", 0, "position",
                   .in_place = true, .managed = true, .has_min_replicas = true},
    [REPL_PATRONI] =
        {"Patroni", "generation", "pg_waldump", "gtm-agent", 5432, .libpq = true, .in_place = true,
         .managed = true, .self_repair_ms = 60000,
         .no_rebuild =
             "Patroni copies only single nodes: run patronictl reinit for each but its leader"},
    [REPL_MYSQL] = {"MySQL", "generation", "mysqlbinlog", LIKE_MYSQL, .scheme = "mysql"},
    [REPL_MARIADB] = {"MariaDB", "generation", "mariadb-binlog", LIKE_MYSQL, .scheme = "mariadb",
                      .one_ack = true},
};

enum repl_kind repl_kind_find(const char *name)
{
    enum repl_kind kind = 0;
    while (kind < REPL_KINDS && strcmp(repl_kind_names[kind], name) != 0)
        kind++;
    return kind;
}
