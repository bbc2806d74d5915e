/* SPDX-License-Identifier: Apache-2.0
 *
 * See peek.h.
 */
#include "gtm/coord/peek.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/coord/snapshot.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/coord/store_file.h"
#include "gtm/coord/store_file_changes.h"

#include <string.h>
#include <unistd.h>

#define FILE_BYTES_MAX (1u << 30)

struct peek {
    const char *prefix;
    gtm_store_visit_fn *visit;
    void *arg;
};

static int add(void *ctx, const struct coord__record *record)
{
    const struct peek *peek = ctx;
    if (strncmp(record->key, peek->prefix, strlen(peek->prefix)) != 0)
        return GTM_OK;
    return peek->visit(peek->arg, &(struct gtm_store_entry){record->key, record->value,
                                                            record->value_len, record->revision});
}

/* The newest keys of a large standalone store are in a second file. */
static int visit_standalone(const char *data_dir, const char *text, size_t len,
                            const struct peek *peek, struct gtm_error *err)
{
    struct coord__table table;
    struct coord__changes changes = {0};
    if (coord__table_init(&table) != GTM_OK)
        return gtm_error_nomem(err);
    int rc = coord__changes_load(&changes, data_dir, text, len, &table, err);
    if (rc == GTM_OK)
        rc = coord__table_list(&table, peek->prefix, peek->visit, peek->arg);
    coord__changes_fini(&changes);
    coord__table_fini(&table);
    return rc;
}

int gtm_store_peek(const char *data_dir, bool in_cluster, const char *prefix,
                   gtm_store_visit_fn *visit, void *arg, struct gtm_error *err)
{
    char *path = gtm_fs_join(data_dir, in_cluster ? GTM_STORE_CACHE_FILE : GTM_STORE_FILE_NAME);
    char *text = NULL;
    size_t len = 0;
    int64_t revision = 0;
    int rc = path ? gtm_fs_read(path, FILE_BYTES_MAX, &text, &len, err) : gtm_error_nomem(err);
    struct peek peek = {prefix, visit, arg};
    char *changes = gtm_fs_join(data_dir, COORD__CHANGES_FILE);
    if (rc == GTM_OK && !in_cluster && (!changes || access(changes, F_OK) == 0))
        rc = visit_standalone(data_dir, text, len, &peek, err);
    else if (rc == GTM_OK && text && strstr(text, prefix)) /* most have none, and are not parsed */
        rc = coord__snapshot_parse(text, len, add, &peek, &revision, err);
    gtm_free(changes);
    gtm_free(text);
    gtm_free(path);
    return rc;
}
