/* SPDX-License-Identifier: Apache-2.0
 *
 * Manifests as JSON. See manifest.h. What comes from the store or from a request is checked member
 * by member; nothing of it is believed.
 */
#include "gtm/base/mem.h"
#include "gtm/model/level.h"
#include "gtm/model/revision/manifest.h"

#include <stdio.h>
#include <string.h>

#define FORMAT      1
#define DB_MONITORS "db_monitors" /* in the summary */

/* --- printing --- */

static struct gtm_json *file_json(const struct gtm_manifest_file *file)
{
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "name", file->name);
    gtm_json_add_i64(one, "bytes", (int64_t)file->bytes);
    gtm_json_add_str(one, "sha256", file->sha256);
    if (file->blobs_count < 2)
        return one;
    struct gtm_json *blobs = gtm_json_add_array(one, "blobs");
    for (size_t k = 0; k < file->blobs_count; k++) {
        struct gtm_json *blob = gtm_json_append_object(blobs);
        gtm_json_add_str(blob, "sha256", file->blobs[k].sha256);
        gtm_json_add_i64(blob, "bytes", file->blobs[k].bytes);
    }
    return one;
}

struct gtm_json *gtm_manifest_files_json(const struct gtm_manifest *manifest)
{
    struct gtm_json *files = gtm_json_array();
    for (size_t i = 0; i < manifest->files_count; i++)
        gtm_json_append(files, file_json(&manifest->files[i]));
    return files;
}

static void add_files(struct gtm_json *root, const struct gtm_manifest *manifest, bool with_files)
{
    if (with_files)
        gtm_json_add(root, "files", gtm_manifest_files_json(manifest));
    if (!manifest->list.blobs_count)
        return;
    gtm_json_add(root, "list", file_json(&manifest->list));
    gtm_json_add_i64(root, "files_count", (int64_t)manifest->listed_count);
    gtm_json_add_i64(root, "bytes", (int64_t)manifest->listed_bytes);
}

static char *print(const struct gtm_manifest *manifest, bool with_files)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", FORMAT);
    gtm_json_add_i64(root, "rev", manifest->rev);
    gtm_json_add_i64(root, "parent", manifest->parent);
    if (manifest->has_level)
        gtm_json_add_i64(root, "level", manifest->level);
    gtm_json_add_i64(root, "time", manifest->time_ms);
    gtm_json_add_str(root, "who", manifest->who);
    gtm_json_add_str(root, "why", manifest->why);
    if (manifest->taken_back)
        gtm_json_add_str(root, "taken_back", manifest->taken_back);
    add_files(root, manifest, with_files);
    if (manifest->summary)
        gtm_json_add(root, "summary", gtm_json_copy(manifest->summary));
    if (manifest->summary && manifest->db_monitors)
        gtm_json_add_bool(gtm_json_get(root, "summary"), DB_MONITORS, true);
    return gtm_json_take(root);
}

char *gtm_manifest_print(const struct gtm_manifest *manifest)
{
    return print(manifest, !manifest->list.blobs_count);
}

char *gtm_manifest_print_whole(const struct gtm_manifest *manifest)
{
    return print(manifest, true);
}

const char *gtm_manifest_key(int64_t rev, char out[GTM_MANIFEST_KEY_BYTES])
{
    snprintf(out, GTM_MANIFEST_KEY_BYTES, GTM_INTENT_REV_PREFIX "%010lld", (long long)rev);
    return out;
}

char *gtm_intent_cur_print(int64_t rev, const char *sha256, unsigned level)
{
    static const char marks[] = ",\"groups\":true,\"grants\":true,\"drivers\":true,\"capacity\":1";
    return gtm_asprintf("{\"v\":1,\"rev\":%lld,\"sha256\":\"%s\"%s}", (long long)rev, sha256,
                        level >= GTM_LEVEL_SECTIONS ? marks : "");
}

/* --- reading --- */

unsigned gtm_intent_cur_level(const char *text, size_t len)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    bool is_marked = gtm_json_i64(root, "capacity", 0) > 0;
    gtm_json_free(root);
    return is_marked ? GTM_LEVEL_SECTIONS : 0;
}

int gtm_manifest_stated_level(const struct gtm_json *root)
{
    bool is_marked = gtm_json_bool(gtm_json_get(root, "summary"), DB_MONITORS, false);
    return (int)gtm_json_i64(root, "level", is_marked ? GTM_LEVEL_DB_MONITORS : -1);
}

static int read_blob(struct gtm_manifest_file *file, const char *sha256, int64_t bytes,
                     struct gtm_error *err)
{
    if (!gtm_sha256_ok(sha256) || bytes < 1 || bytes > GTM_BLOB_MAX_BYTES)
        return gtm_error_set(err, GTM_EINVAL,
                             "'%s': a chunk needs a sha256 and 1 to %u bytes; longer files have a "
                             "list of chunks in \"blobs\"",
                             file->name, GTM_BLOB_MAX_BYTES);
    struct gtm_blob_ref *blob = &file->blobs[file->blobs_count++];
    blob->bytes = (uint32_t)bytes;
    memcpy(blob->sha256, sha256, sizeof(blob->sha256));
    return GTM_OK;
}

static int read_blobs(struct gtm_manifest_file *file, const struct gtm_json *blobs,
                      struct gtm_error *err)
{
    size_t count = blobs ? gtm_json_count(blobs) : file->bytes > 0;
    uint64_t sum = 0;
    if (count > GTM_MANIFEST_BLOBS_MAX || (blobs && gtm_json_type(blobs) != GTM_JSON_ARRAY))
        return gtm_error_set(err, GTM_EINVAL, "'%s': \"blobs\" must be a list of at most %u",
                             file->name, GTM_MANIFEST_BLOBS_MAX);
    file->blobs = gtm_calloc(count + 1, sizeof(*file->blobs));
    file->blobs_cap = count + 1;
    if (!file->blobs)
        return gtm_error_nomem(err);
    if (!blobs && count)
        return read_blob(file, file->sha256, (int64_t)file->bytes, err);
    EACH_ITEM(b, blobs) {
        int rc =
            read_blob(file, gtm_json_str(b, "sha256", NULL), gtm_json_i64(b, "bytes", -1), err);
        if (rc != GTM_OK)
            return rc;
        sum += file->blobs[file->blobs_count - 1].bytes;
    }
    if (blobs && sum != file->bytes)
        return gtm_error_set(err, GTM_EINVAL, "'%s': its chunks have %llu bytes, not %llu",
                             file->name, (unsigned long long)sum, (unsigned long long)file->bytes);
    return GTM_OK;
}

static int read_file(struct gtm_manifest_file *file, const struct gtm_json *item,
                     struct gtm_error *err)
{
    const char *name = gtm_json_str(item, "name", NULL);
    const char *sha256 = gtm_json_str(item, "sha256", NULL);
    int64_t bytes = gtm_json_i64(item, "bytes", -1);
    if (!gtm_manifest_name_ok(name))
        return gtm_error_set(err, GTM_EINVAL,
                             "'%.100s' cannot be a file of the configuration: names are relative "
                             "and stay below its folder",
                             name ? name : "");
    if (!gtm_sha256_ok(sha256) || bytes < 0 || bytes > GTM_MANIFEST_FILE_MAX)
        return gtm_error_set(err, GTM_EINVAL, "'%s' needs a sha256 and 0 to %u bytes", name,
                             GTM_MANIFEST_FILE_MAX);
    file->bytes = (uint64_t)bytes;
    memcpy(file->sha256, sha256, sizeof(file->sha256));
    file->name = gtm_strdup(name);
    if (!file->name)
        return gtm_error_nomem(err);
    return read_blobs(file, gtm_json_get(item, "blobs"), err);
}

int gtm_manifest_files_parse(struct gtm_manifest *manifest, const struct gtm_json *files,
                             struct gtm_error *err)
{
    size_t count = gtm_json_count(files), blobs = 0;
    int rc = GTM_OK;
    if (gtm_json_type(files) != GTM_JSON_ARRAY || count == 0 || count > GTM_MANIFEST_FILES_MAX)
        return gtm_error_set(err, GTM_EINVAL, "\"files\" must be a list of 1 to %u files",
                             GTM_MANIFEST_FILES_MAX);
    manifest->files = gtm_calloc(count, sizeof(*manifest->files));
    manifest->files_cap = count;
    if (!manifest->files)
        return gtm_error_nomem(err);
    for (const struct gtm_json *f = gtm_json_first(files); rc == GTM_OK && f;
         f = gtm_json_next(f)) {
        rc = read_file(&manifest->files[manifest->files_count++], f, err);
        blobs += manifest->files[manifest->files_count - 1].blobs_count;
        if (rc == GTM_OK && blobs > GTM_MANIFEST_BLOBS_MAX)
            rc = gtm_error_set(err, GTM_ELIMIT, "more than %u chunks", GTM_MANIFEST_BLOBS_MAX);
    }
    return rc == GTM_OK ? gtm_manifest_check(manifest, err) : rc;
}

/* A stored manifest is damaged where a request would be invalid. */
static int as_damage(int rc, struct gtm_error *err)
{
    if (rc == GTM_OK || rc == GTM_ENOMEM)
        return rc;
    return err->code = GTM_ECORRUPT;
}

static int read_stored_files(struct gtm_manifest *manifest, const struct gtm_json *files,
                             struct gtm_error *err)
{
    int rc = gtm_manifest_files_parse(manifest, files, err);
    if (rc == GTM_OK && strcmp(manifest->files[0].name, GTM_MANIFEST_MAIN) != 0)
        rc = gtm_error_set(err, GTM_ECORRUPT, "its first file is not " GTM_MANIFEST_MAIN);
    return as_damage(rc, err);
}

/* Reads what add_files has written. */
static int read_files(struct gtm_manifest *manifest, const struct gtm_json *root,
                      struct gtm_error *err)
{
    const struct gtm_json *list = gtm_json_get(root, "list"), *files = gtm_json_get(root, "files");
    int rc = files || !list ? read_stored_files(manifest, files, err) : GTM_OK;
    if (rc || !list)
        return rc;
    int64_t count = gtm_json_i64(root, "files_count", 0), bytes = gtm_json_i64(root, "bytes", -1);
    int64_t list_bytes = gtm_json_i64(list, "bytes", 0);
    if (count < 1 || bytes < 0 || list_bytes < 1 || list_bytes > GTM_MANIFEST_TEXT_MAX)
        return gtm_error_set(err, GTM_ECORRUPT, "its list of files has no valid size");
    manifest->listed_count = (size_t)count;
    manifest->listed_bytes = (uint64_t)bytes;
    return as_damage(read_file(&manifest->list, list, err), err);
}

int gtm_manifest_read_list(struct gtm_manifest *manifest, const char *text, struct gtm_error *err)
{
    struct gtm_error own = {0};
    err = err ? err : &own;
    struct gtm_manifest *read = gtm_manifest_new();
    struct gtm_json *files = read ? gtm_json_parse(text, manifest->list.bytes, err) : NULL;
    int rc = !read    ? gtm_error_nomem(err)
             : !files ? as_damage(err->code, err)
                      : read_stored_files(read, files, err);
    if (rc == GTM_OK && read) {
        manifest->files = read->files;
        manifest->files_count = manifest->files_cap = read->files_count;
        *read = (struct gtm_manifest){0};
    } else {
        gtm_error_wrap(err, "the list of files");
    }
    gtm_json_free(files);
    gtm_manifest_free(read);
    return rc;
}

struct gtm_manifest *gtm_manifest_copy_files(const struct gtm_manifest *manifest)
{
    struct gtm_manifest *copy = gtm_manifest_new();
    struct gtm_json *root = gtm_json_object();
    struct gtm_error err = {0};
    add_files(root, manifest, manifest->files_count > 0);
    if (copy && read_files(copy, root, &err) != GTM_OK) {
        gtm_manifest_free(copy);
        copy = NULL;
    }
    gtm_json_free(root);
    return copy;
}

static int read_texts(struct gtm_manifest *manifest, const struct gtm_json *root)
{
    const char *who = gtm_json_str(root, "who", NULL), *why = gtm_json_str(root, "why", NULL);
    const struct gtm_json *summary = gtm_json_get(root, "summary");
    if (gtm_json_type(summary) == GTM_JSON_OBJECT)
        manifest->summary = gtm_json_copy(summary);
    manifest->db_monitors = gtm_json_bool(summary, DB_MONITORS, false);
    if (manifest->db_monitors)
        manifest->summary = gtm_json_without(manifest->summary, DB_MONITORS);
    manifest->who = who ? gtm_strndup(who, GTM_MANIFEST_WHO_MAX) : NULL;
    manifest->why = why ? gtm_strndup(why, GTM_MANIFEST_WHY_MAX) : NULL;
    const char *back = gtm_json_str(root, "taken_back", NULL);
    manifest->taken_back = back ? gtm_strndup(back, GTM_MANIFEST_WHY_MAX) : NULL;
    return (who && !manifest->who) || (why && !manifest->why) || (back && !manifest->taken_back)
               ? GTM_ENOMEM
               : GTM_OK;
}

static int read_manifest(struct gtm_manifest *manifest, const struct gtm_json *root,
                         struct gtm_error *err)
{
    manifest->rev = gtm_json_i64(root, "rev", 0);
    manifest->parent = gtm_json_i64(root, "parent", -1);
    manifest->time_ms = gtm_json_i64(root, "time", 0);
    int level = gtm_manifest_stated_level(root);
    manifest->has_level = level >= 0;
    manifest->level = manifest->has_level ? (unsigned)level : 0;
    if (manifest->rev < 1 || manifest->parent < 0 || manifest->parent >= manifest->rev)
        return gtm_error_set(err, GTM_ECORRUPT, "no revision above its parent's");
    if (read_texts(manifest, root) != GTM_OK)
        return gtm_error_nomem(err);
    return read_files(manifest, root, err);
}

/* 0, GTM_ECORRUPT, GTM_EUNSUPPORTED. */
static int check_format(const struct gtm_json *root, struct gtm_error *err)
{
    int64_t v = gtm_json_i64(root, "v", 0);
    if (v == FORMAT)
        return GTM_OK;
    if (v > FORMAT)
        return gtm_error_set(err, GTM_EUNSUPPORTED, "format %lld is newer than this program",
                             (long long)v);
    return gtm_error_set(err, GTM_ECORRUPT, "it has no \"v\"");
}

int gtm_manifest_parse(const char *text, size_t len, struct gtm_manifest **ret_manifest,
                       struct gtm_error *err)
{
    struct gtm_error own = {0};
    err = err ? err : &own;
    struct gtm_json *root = gtm_json_parse(text, len, err);
    struct gtm_manifest *manifest = gtm_manifest_new();
    int rc = !root       ? err->code == GTM_ENOMEM ? GTM_ENOMEM : GTM_ECORRUPT
             : !manifest ? gtm_error_nomem(err)
                         : check_format(root, err);
    if (rc == GTM_OK && manifest)
        rc = read_manifest(manifest, root, err);
    gtm_json_free(root);
    if (rc == GTM_OK) {
        *ret_manifest = manifest;
        return rc;
    }
    gtm_error_wrap(err, "manifest");
    gtm_manifest_free(manifest);
    return rc;
}

int gtm_intent_cur_parse(const char *text, size_t len, int64_t *ret_rev,
                         char ret_sha256[GTM_SHA256_HEX_BYTES], struct gtm_error *err)
{
    struct gtm_error own = {0};
    err = err ? err : &own;
    struct gtm_json *root = gtm_json_parse(text, len, err);
    const char *sha256 = gtm_json_str(root, "sha256", NULL);
    int rc = root ? check_format(root, err) : GTM_ECORRUPT;
    *ret_rev = gtm_json_i64(root, "rev", 0);
    if (rc == GTM_OK && (*ret_rev < 1 || !gtm_sha256_ok(sha256)))
        rc = gtm_error_set(err, GTM_ECORRUPT, "it names no revision and hash");
    if (rc == GTM_OK)
        memcpy(ret_sha256, sha256, GTM_SHA256_HEX_BYTES);
    else
        gtm_error_wrap(err, GTM_INTENT_CUR_KEY);
    gtm_json_free(root);
    return rc;
}
