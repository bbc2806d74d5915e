/* SPDX-License-Identifier: Apache-2.0
 *
 * See source.h.
 */
#include "gtm/config/source.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/config/disk.h"
#include "gtm/config/disk_int.h"
#include "gtm/config/stored_level.h"
#include "gtm/coord/store_file.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/model/schema/yaml.h"
#include "gtm/traffic/publish/publish.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define EMPTY_PATH "(no configuration yet)"

char *gtm_intent_source_path(const struct gtm_node *node)
{
    if (!node->has_etcd)
        return gtm_strdup(node->cluster_file);
    char *folder = gtm_intent_disk_current(node->data_dir, NULL);
    char *path = folder ? gtm_fs_join(folder, GTM_MANIFEST_MAIN) : NULL;
    gtm_free(folder);
    return path;
}

/* The smallest intent that is valid: the node's own region, and nothing to serve. */
static struct gtm_intent *empty(const struct gtm_node *node, struct gtm_diags *diags)
{
    char *text = gtm_asprintf("regions: [{name: \"%s\"}]\n", node->region);
    struct gtm_intent *intent =
        text ? gtm_intent_parse(EMPTY_PATH, text, strlen(text), diags) : NULL;
    if (!text)
        gtm_diags_add(diags, GTM_SEV_ERROR, EMPTY_PATH, 0, 0, "out of memory");
    gtm_free(text);
    return intent;
}

struct gtm_intent *gtm_intent_source_load(const struct gtm_node *node, const char *path,
                                          const char *taken, bool start, struct gtm_diags *diags)
{
    struct gtm_intent_reading reading = {.taken = taken};
    struct gtm_error err = {0};
    if (node->has_etcd && !path && gtm_intent_disk_check_current(node->data_dir, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, err.file, 0, 0, "%s", err.text);
        return NULL;
    }
    char *own = path ? NULL : gtm_intent_source_path(node);
    path = path ? path : own;
    struct gtm_intent *intent = NULL;
    if (!node->has_etcd) {
        reading.has_level = start && taken && taken[0];
        reading.level = reading.has_level ? gtm_standalone_level(node) : 0;
        intent = gtm_intent_load_as(path, &reading, diags);
    } else if (!path) {
        intent = empty(node, diags);
    } else {
        char *local = gtm_fs_dirname(node->path);
        reading.local_dir = local;
        reading.has_level = true;
        reading.level = gtm_revision_level(node, path);
        if (local)
            intent = gtm_intent_load_as(path, &reading, diags);
        else
            gtm_diags_add(diags, GTM_SEV_ERROR, path, 0, 0, "out of memory");
        gtm_free(local);
    }
    gtm_free(own);
    return intent;
}

/* The kept text, new; NULL: there is none. */
static char *load_good(const struct gtm_node *node, size_t *ret_len)
{
    char *dir = node->has_etcd ? NULL : gtm_fs_join(node->data_dir, GTM_GOOD_FOLDER), *text = NULL;
    struct gtm_error err = {0};
    if (dir && gtm_good_load(dir, GTM_MANIFEST_MAIN, &text, ret_len, &err) != GTM_OK)
        text = NULL;
    gtm_free(dir);
    return text;
}

/* --- probation --- */

static struct gtm_kept_version version_of_text(const char *text, size_t len)
{
    char hex[GTM_SHA256_HEX_BYTES];
    bool known = text && gtm_sha256_hex(text, len, hex);
    return (struct gtm_kept_version){.kind = GTM_KEPT_INTENT,
                                     .print = known ? gtm_kept_print(hex) : 0};
}

/* By the list of files alone: what a rollback brings is as good as it was, and a proposal, which
 * has no number yet, is the revision that it becomes. */
static struct gtm_kept_version version_of_manifest(const char *text, size_t len)
{
    struct gtm_json *files = NULL;
    char *list = gtm_json_parse_member(text, len, "files", &files) == GTM_OK && files
                     ? gtm_json_print(files, false)
                     : NULL;
    struct gtm_kept_version version = version_of_text(list, list ? strlen(list) : 0);
    version.kind = GTM_KEPT_REVISION;
    version.own = true;
    gtm_free(list);
    gtm_json_free(files);
    return version;
}

/* Of the intent at path, without parsing it; print 0: it cannot be read. */
static struct gtm_kept_version version_at(const struct gtm_node *node, const char *path)
{
    char *text = NULL, *folder = node->has_etcd ? gtm_fs_dirname(path) : NULL;
    char *file = folder ? gtm_fs_join(folder, INTENT__MANIFEST) : NULL;
    struct gtm_kept_version version = {0};
    size_t len = 0;
    if (!node->has_etcd && gtm_fs_read(path, GTM_YAML_MAX_BYTES, &text, &len, NULL) == GTM_OK)
        version = version_of_text(text, len);
    if (file && gtm_fs_read(file, GTM_MANIFEST_TEXT_MAX, &text, &len, NULL) == GTM_OK) {
        version = version_of_manifest(text, len);
        version.rev = gtm_intent_disk_rev(node->data_dir, path);
    }
    gtm_free(text);
    gtm_free(file);
    gtm_free(folder);
    return version;
}

struct gtm_intent *gtm_intent_source_noted(const struct gtm_node *node, const char *path,
                                           const char *taken, struct gtm_kept *kept,
                                           enum gtm_intent_occasion occasion,
                                           struct gtm_diags *diags)
{
    char *own = path ? NULL : gtm_intent_source_path(node);
    const char *file = path ? path : own;
    struct gtm_kept_version version = {0};
    struct gtm_intent *intent = NULL;
    struct gtm_error err = {0};
    if (kept && file)
        version = version_at(node, file);
    version.dry = occasion == GTM_INTENT_DRY;
    kept = version.print ? kept : NULL;
    if (gtm_kept_read(kept, &version, &err) == GTM_OK) {
        intent = gtm_intent_source_load(node, path, taken, occasion == GTM_INTENT_START, diags);
        gtm_kept_read_ends(kept, &version, intent != NULL);
    } else {
        gtm_diags_add(diags, GTM_SEV_ERROR, file, 0, 0, "%s", err.text);
    }
    gtm_free(own);
    return intent;
}

void gtm_intent_source_begin(const struct gtm_node *node, struct gtm_kept *kept)
{
    struct gtm_error err = {0};
    size_t len = 0;
    char *text = load_good(node, &len);
    char *path = node->has_etcd ? gtm_intent_source_path(node) : NULL;
    struct gtm_kept_version last = path ? version_at(node, path) : version_of_text(text, len);
    if (last.print)
        gtm_kept_adopt(kept, &last);
    struct gtm_kept_revisions revs = gtm_kept_revisions(kept);
    if (revs.shunned && revs.served && revs.served != last.rev &&
        gtm_intent_disk_point(node->data_dir, revs.served, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_WARN, "intent", "the active configuration cannot be recorded", &err);
    gtm_free(text);
    gtm_free(path);
}

/* --- what was good last --- */

struct gtm_intent *gtm_intent_source_good(const struct gtm_node *node)
{
    struct gtm_intent *intent = NULL;
    struct gtm_diags quiet = {0};
    size_t len = 0;
    char *text = load_good(node, &len);
    if (text)
        intent = gtm_intent_parse_as(
            node->cluster_file, text, len,
            &(struct gtm_intent_reading){
                .taken = GTM_INTENT_TAKEN, .has_level = true, .level = gtm_standalone_level(node)},
            &quiet);
    gtm_diags_fini(&quiet);
    gtm_free(text);
    return intent;
}

void gtm_intent_source_taken(const struct gtm_node *node, char ret[GTM_SHA256_HEX_BYTES])
{
    size_t len = 0;
    char *text = load_good(node, &len);
    char *state = gtm_fs_join(node->data_dir, GTM_STORE_FILE_NAME);
    bool ran = node->has_etcd || (state && access(state, F_OK) == 0);
    if (!text || !gtm_sha256_hex(text, len, ret))
        snprintf(ret, GTM_SHA256_HEX_BYTES, "%s", !text && ran ? GTM_INTENT_TAKEN : "");
    gtm_free(state);
    gtm_free(text);
}

int gtm_intent_source_keep(const struct gtm_node *node, const struct gtm_intent *intent,
                           struct gtm_kept *kept, struct gtm_error *err)
{
    char hex[GTM_SHA256_HEX_BYTES], *text = NULL;
    size_t len = 0;
    if (node->has_etcd)
        return GTM_OK;
    int rc = gtm_fs_read(node->cluster_file, GTM_YAML_MAX_BYTES, &text, &len, err);
    char *dir = rc == GTM_OK ? gtm_fs_join(node->data_dir, GTM_GOOD_FOLDER) : NULL;
    if (dir && gtm_sha256_hex(text, len, hex) && strcmp(hex, intent->sha256) == 0 &&
        (rc = gtm_good_save(dir, GTM_MANIFEST_MAIN, text, len, err)) == GTM_OK)
        gtm_kept_saved(kept, &(struct gtm_kept_version){.kind = GTM_KEPT_INTENT,
                                                        .print = gtm_kept_print(hex)});
    gtm_free(text);
    gtm_free(dir);
    return rc;
}

struct gtm_intent *gtm_intent_source_mend(const struct gtm_node *node, struct gtm_kept *kept,
                                          bool *ret_last)
{
    int64_t revs[GTM_INTENT_FOUND];
    size_t count = gtm_intent_disk_kept(node->data_dir, revs, NULL);
    struct gtm_intent *intent = NULL;
    struct gtm_diags none = {0};
    *ret_last = false;
    for (size_t i = 0; i < count && !intent; i++) {
        struct gtm_diags diags = {0};
        struct gtm_error err = {0};
        char *folder = gtm_intent_disk_folder(node->data_dir, revs[i]);
        char *path = folder ? gtm_fs_join(folder, GTM_MANIFEST_MAIN) : NULL;
        if (path && gtm_intent_disk_mend(node->data_dir, revs[i], &err) == GTM_OK) {
            intent = gtm_intent_source_noted(node, path, GTM_INTENT_TAKEN, kept, GTM_INTENT_START,
                                             &diags);
            gtm_diags_first(&diags, &err);
        }
        *ret_last = intent && i == 0;
        if (intent)
            gtm_log(GTM_LOG_WARN, "intent", "the start goes on with a saved revision that is whole",
                    gtm_kv_int("rev", revs[i]));
        else
            gtm_log_error(GTM_LOG_ERROR, "intent", "a saved revision cannot be used", &err);
        gtm_diags_fini(&diags);
        gtm_free(path);
        gtm_free(folder);
    }
    if (!intent)
        intent = empty(node, &none);
    gtm_diags_fini(&none);
    return intent;
}

bool gtm_intent_source_empty(const struct gtm_intent *intent)
{
    return strcmp(intent->path, EMPTY_PATH) == 0;
}
