/* SPDX-License-Identifier: Apache-2.0
 *
 * See kinds.h.
 */
#include "replication/core/kinds.h"

#include <string.h>

const char *const repl_kind_words[REPL_KINDS] = {"postgresql", "redis", "exec", "patroni"};

const struct repl_traits repl_kind_traits[REPL_KINDS] = {
    [REPL_POSTGRESQL] = {"PostgreSQL", "timeline", "pg_waldump", "gtm-agent", 5432, .libpq = true,
                         .guardable = true},
    [REPL_REDIS] = {"Redis", "generation", "a pager", "gtm-agent-redis", 6379, .in_place = true,
                    .in_memory = true, .tethers = true},
    [REPL_EXEC] = {"a store of your own", "generation", "its own tools", "gtm-agent", 0,
                   .in_place = true, .managed = true, .tethers = true},
    [REPL_PATRONI] =
        {"Patroni", "generation", "pg_waldump", "gtm-agent", 5432, .libpq = true, .in_place = true,
         .managed = true, .mends_ms = 60000,
         .no_rebuild =
             "Patroni copies only single nodes: run patronictl reinit for each but its leader"},
};

enum repl_kind repl_kind_find(const char *word)
{
    enum repl_kind kind = 0;
    while (kind < REPL_KINDS && strcmp(repl_kind_words[kind], word) != 0)
        kind++;
    return kind;
}
