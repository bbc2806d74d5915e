/* SPDX-License-Identifier: Apache-2.0
 *
 * See stored_level.h.
 */
#include "gtm/config/stored_level.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/config/disk_int.h"
#include "gtm/coord/peek.h"
#include "gtm/model/level.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/model/tables/intent_waiting.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "begun"
#define FILE_MAX  4096

/* Returns NULL if the file is missing or no JSON. */
static struct gtm_json *read_json(const char *folder, const char *name, size_t bytes_max)
{
    char *path = folder ? gtm_fs_join(folder, name) : NULL;
    struct gtm_json *json = path ? gtm_json_read(path, bytes_max, NULL) : NULL;
    gtm_free(path);
    return json;
}

static int read_marks(void *level, const struct gtm_store_entry *cur)
{
    *(unsigned *)level = gtm_intent_cur_level(cur->value, cur->value_len);
    return GTM_OK;
}

unsigned gtm_revision_level(const struct gtm_node *node, const char *path)
{
    char *folder = gtm_fs_dirname(path);
    struct gtm_json *manifest = read_json(folder, INTENT__MANIFEST, GTM_MANIFEST_TEXT_MAX);
    int stated = gtm_manifest_stated_level(manifest);
    gtm_json_free(manifest);
    gtm_free(folder);
    if (stated >= 0)
        return (unsigned)stated;
    struct gtm_error err = {0};
    unsigned level = 0;
    int rc = gtm_store_peek(node->data_dir, true, GTM_INTENT_CUR_KEY, read_marks, &level, &err);
    return rc == GTM_OK ? level : 0;
}

void gtm_revision_level_save(const char *path, unsigned level)
{
    char *folder = gtm_fs_dirname(path), *text = NULL;
    char *file = folder ? gtm_fs_join(folder, INTENT__MANIFEST) : NULL;
    struct gtm_json *manifest = read_json(folder, INTENT__MANIFEST, GTM_MANIFEST_TEXT_MAX);
    struct gtm_error err = {0};
    if (file && manifest && gtm_manifest_stated_level(manifest) < 0) {
        gtm_json_add_i64(manifest, "level", level);
        text = gtm_json_print(manifest, false);
    }
    if (text && gtm_fs_write_atomic(file, text, strlen(text), 0600, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "intent", "the level of the revision cannot be saved", &err);
    gtm_free(text);
    gtm_json_free(manifest);
    gtm_free(file);
    gtm_free(folder);
}

unsigned gtm_standalone_level(const struct gtm_node *node)
{
    struct gtm_json *json = read_json(node->data_dir, FILE_NAME, FILE_MAX);
    char *path = gtm_fs_join(node->data_dir, FILE_NAME);
    bool is_absent = path && access(path, F_OK) != 0 && errno == ENOENT;
    unsigned marked = is_absent                                   ? 0
                      : gtm_json_bool(json, "db_monitors", false) ? GTM_LEVEL_DB_MONITORS
                                                                  : GTM_LEVEL_SECTIONS;
    gtm_free(path);
    unsigned level = (unsigned)gtm_json_i64(json, "level", marked);
    gtm_json_free(json);
    return level;
}

void gtm_standalone_level_raise(const struct gtm_node *node, const struct gtm_intent *intent)
{
    struct gtm_error err = {0};
    char text[80];
    if (node->has_etcd || gtm_intent_waiting(intent, 0) || gtm_standalone_level(node) >= GTM_LEVEL)
        return;
    /* Level 3 reads the marks. */
    snprintf(text, sizeof(text), "{\"v\":1,\"level\":%d,\"capacity\":true,\"db_monitors\":true}\n",
             GTM_LEVEL);
    char *path = gtm_fs_join(node->data_dir, FILE_NAME);
    if (path && (gtm_fs_mkdirs(node->data_dir, 0750, &err) != GTM_OK ||
                 gtm_fs_write_atomic(path, text, strlen(text), 0600, &err) != GTM_OK))
        gtm_log_error(GTM_LOG_WARN, "config",
                      "after the next start, parts of the configuration may wait for a reload",
                      &err);
    gtm_free(path);
}
