/* SPDX-License-Identifier: Apache-2.0
 *
 * Which driver is for which kind of database. See driver.h.
 */
#include "replication/driver/driver.h"

struct repl_driver *repl_driver_open(const struct repl_driver_opts *opts)
{
    switch (opts->kind) {
    case REPL_POSTGRESQL:
        return repl_postgresql_open(opts);
    case REPL_REDIS:
        return repl_redis_open(opts);
    case REPL_EXEC:
        return repl_exec_open(opts);
    case REPL_PATRONI:
        return repl_patroni_open(opts);
    default:
        return NULL;
    }
}
