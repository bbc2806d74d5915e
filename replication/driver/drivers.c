/* SPDX-License-Identifier: Apache-2.0
 *
 * Which driver is for which kind of database, and the file of a saved state. See driver.h.
 */
#include "replication/driver/driver.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"

#include <string.h>

#define STATE_BYTES_MAX 16384u

struct repl_driver *repl_driver_open(const struct repl_driver_opts *opts)
{
    switch (opts->kind) {
    case REPL_POSTGRESQL:
        return opts->member && opts->member->holds == GTM_HOLDS_LOG ? repl_log_voter_open(opts)
                                                                    : repl_postgresql_open(opts);
    case REPL_REDIS:
        return repl_redis_open(opts);
    case REPL_MYSQL:
    case REPL_MARIADB:
        return repl_mysql_open(opts);
    case REPL_EXEC:
        return repl_exec_open(opts);
    case REPL_PATRONI:
        return repl_patroni_open(opts);
    default:
        return NULL;
    }
}

int repl_state_load(struct repl_state_file *file, const char *path,
                    const struct gtm_codec_field *fields, void *state, struct gtm_error *err)
{
    size_t len;
    if (file->loaded)
        return GTM_OK;
    gtm_free(file->text);
    file->text = NULL;
    int rc = gtm_fs_read(path, STATE_BYTES_MAX, &file->text, &len, err);
    if (rc == GTM_OK)
        rc = gtm_codec_parse(fields, file->text, len, state, NULL, err);
    file->loaded = rc == GTM_OK || rc == GTM_ENOTFOUND;
    return file->loaded ? GTM_OK : rc;
}

int repl_state_save(struct repl_state_file *file, const char *path,
                    const struct gtm_codec_field *fields, const void *state, bool flush,
                    struct gtm_error *err)
{
    char *text = gtm_codec_print(fields, state, NULL);
    int rc = text ? GTM_OK : gtm_error_nomem(err);
    if (text && !(file->text && strcmp(text, file->text) == 0))
        rc =
            (flush ? gtm_fs_write_atomic : gtm_fs_write_quick)(path, text, strlen(text), 0600, err);
    gtm_free(rc == GTM_OK ? file->text : text);
    if (rc == GTM_OK)
        file->text = text;
    return rc;
}
