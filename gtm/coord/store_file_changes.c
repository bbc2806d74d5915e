/* SPDX-License-Identifier: Apache-2.0
 *
 * See store_file_changes.h.
 */
#include "gtm/coord/store_file_changes.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_file.h"

#include <string.h>
#include <unistd.h>

#define LARGE_BYTES   (256u << 10) /* a smaller store is written whole in about two milliseconds */
#define CHANGES_BYTES GTM_STORE_VALUE_MAX
#define FIRST_KEY     "changes"

void coord__changes_fini(struct coord__changes *changes)
{
    gtm_buf_fini(&changes->first);
}

/* False: only a snapshot will do. */
static bool write_changes(struct coord__changes *changes, struct coord__dir *dir,
                          const struct coord__table *table, const char *path)
{
    struct gtm_buf *first = &changes->first, body = {0};
    if (!first->len || table->next_bytes < LARGE_BYTES || coord__dir_lock(dir) < 0 ||
        dir->left.code || coord__dir_changed(dir) || access(dir->snapshot, F_OK) != 0)
        return false;
    coord__table_print_deleted(table, first);
    if (first->failed)
        return false;
    coord__snapshot_add(&body, &(struct coord__record){FIRST_KEY, first->data, first->len, 1});
    size_t keys = 1 + coord__table_print(table, changes->revision, &body), len = 0;
    char *text = coord__snapshot_finish(&body, table->next_revision, keys, &len);
    changes->saved = true;
    bool done = text && len <= CHANGES_BYTES && !gtm_fs_write_atomic(path, text, len, 0600, NULL);
    gtm_free(text);
    return done;
}

static int write_snapshot(struct coord__changes *changes, struct coord__dir *dir,
                          const struct coord__table *table, const char *path, struct gtm_error *err)
{
    struct gtm_buf body = {0};
    size_t keys = coord__table_print(table, 0, &body), len = 0;
    char *text = coord__snapshot_finish(&body, table->next_revision, keys, &len);
    int rc = text ? coord__dir_write(dir, text, len, err) : gtm_error_nomem(err);
    gtm_buf_fini(&changes->first);
    if (text && rc == GTM_OK) {
        gtm_buf_add(&changes->first, text, strcspn(text, "\n") + 1);
        changes->revision = table->next_revision;
        if (changes->saved)
            (void)unlink(path); /* if it stays, it belongs to no snapshot that is read */
        changes->saved = false;
    }
    gtm_free(text);
    return rc;
}

int coord__changes_write(struct coord__changes *changes, struct coord__dir *dir,
                         const struct coord__table *table, bool whole, struct gtm_error *err)
{
    char *path = gtm_fs_join(dir->path, COORD__CHANGES_FILE);
    int rc = path ? GTM_OK : gtm_error_nomem(err);
    if (path && (whole || !write_changes(changes, dir, table, path)))
        rc = write_snapshot(changes, dir, table, path, err);
    gtm_free(path);
    return rc;
}

/* --- reading --- */

struct reading {
    const char *snapshot;
    struct coord__table *table;
    bool begun, belongs;
};

static int forget_record(void *ctx, const struct coord__record *record)
{
    struct reading *r = ctx;
    size_t header = strcspn(r->snapshot, "\n") + 1;
    char key[GTM_STORE_KEY_MAX + 1];
    if (r->begun) {
        if (r->belongs)
            coord__table_forget(r->table, record->key);
        return GTM_OK;
    }
    r->begun = true;
    r->belongs = strncmp(record->value, r->snapshot, header) == 0;
    for (size_t at = header, len = 0; r->belongs && at < record->value_len; at += len + 1) {
        len = strcspn(record->value + at, "\n");
        if (len >= sizeof(key))
            return GTM_ECORRUPT;
        memcpy(key, record->value + at, len);
        key[len] = '\0';
        coord__table_forget(r->table, key);
    }
    return GTM_OK;
}

static int load_record(void *ctx, const struct coord__record *record)
{
    struct reading *r = ctx;
    bool first = !r->begun;
    r->begun = true;
    return first ? GTM_OK : coord__table_load(r->table, record);
}

static int apply_changes(struct coord__changes *changes, const char *data_dir, const char *snapshot,
                         struct coord__table *table, struct gtm_error *err)
{
    struct reading r = {.snapshot = snapshot, .table = table};
    struct gtm_error why = {0};
    char *path = gtm_fs_join(data_dir, COORD__CHANGES_FILE), *text = NULL;
    size_t len = 0;
    int64_t revision = 0;
    int rc = path ? gtm_fs_read(path, GTM_STORE_FILE_BYTES_MAX, &text, &len, &why) : GTM_ENOMEM;
    changes->saved = rc != GTM_ENOTFOUND;
    /* All that goes is gone before anything comes, so that the store's limits hold on the way. */
    if (rc == GTM_OK)
        rc = coord__snapshot_parse(text, len, forget_record, &r, &revision, &why);
    r.begun = false;
    if (rc == GTM_OK && r.belongs)
        rc = coord__snapshot_parse(text, len, load_record, &r, &table->revision, &why);
    bool damaged = rc == GTM_ECORRUPT && !r.belongs; /* and the table is as it was */
    if (rc != GTM_OK && rc != GTM_ENOTFOUND)
        gtm_error_at(damaged ? &changes->damage : err, rc, path, why.line, why.col, "%s: %s",
                     COORD__CHANGES_FILE, why.text[0] ? why.text : gtm_err_text(rc));
    gtm_free(text);
    gtm_free(path);
    return rc == GTM_ENOTFOUND || damaged ? GTM_OK : rc;
}

static int add_record(void *table, const struct coord__record *record)
{
    return coord__table_load(table, record);
}

int coord__changes_load(struct coord__changes *changes, const char *data_dir, const char *snapshot,
                        size_t len, struct coord__table *table, struct gtm_error *err)
{
    int rc = coord__snapshot_parse(snapshot, len, add_record, table, &table->revision, err);
    return rc ? rc : apply_changes(changes, data_dir, snapshot, table, err);
}

int coord__changes_move_aside(const struct coord__changes *changes, const struct coord__dir *dir,
                              struct gtm_error *ret_damage, struct gtm_error *err)
{
    char *path = gtm_fs_join(dir->path, COORD__CHANGES_FILE);
    int rc = path ? coord__dir_move_aside(path, &changes->damage, "going on without these changes",
                                          ret_damage, err)
                  : gtm_error_nomem(err);
    gtm_free(path);
    return rc;
}
