/* SPDX-License-Identifier: Apache-2.0
 *
 * A log voter's folder. The input's first line is its identity file, and the rest is a file of its
 * chain. Whatever they say, the voter must not claim WAL that is not in that file.
 */
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/voter_int.h"
#include "tests/support/temp_dir.h"

#include <stdio.h>
#include <stdlib.h>

#define START_LSN UINT64_C(0x1000100)

static void put(const char *dir, const char *name, const uint8_t *data, size_t size)
{
    FILE *file = fopen(pg_path("%s/%s", dir, name).s, "w");
    if (!file || fwrite(data, 1, size, file) != size || fclose(file) != 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gtm_node_member config = {.holds = GTM_HOLDS_LOG, .max_log_mib = 64};
    static const struct repl_spec spec = {.members_count = 1};
    static struct repl_database db;
    static struct repl_findings findings;
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    char dir[TEST_TEMP_DIR_BYTES], state[TEST_TEMP_DIR_BYTES];
    if (!end || test_temp_dir_make("voter", dir) != 0 || test_temp_dir_make("voter", state) != 0)
        return 0;
    size_t line = (size_t)(end - data) + 1;
    put(dir, "gtm_log_voter", data, line);
    put(dir, "0000000001000100.wal", end + 1, size - line);
    struct repl_driver *voter = repl_log_voter_open(
        &(struct repl_driver_opts){.data = dir, .state = state, .member = &config});
    voter->ops->inspect(voter, &(struct repl_call){.spec = &spec}, &db, &findings);
    voter->ops->close(voter);
    if (db.role == REPL_STANDBY && (!db.position.timeline || db.position.lsn < START_LSN ||
                                    db.position.lsn > START_LSN + size))
        abort();
    if (test_temp_dir_remove(dir) != 0 || test_temp_dir_remove(state) != 0)
        abort();
    return 0;
}
