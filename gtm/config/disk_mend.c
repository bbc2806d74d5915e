/* SPDX-License-Identifier: Apache-2.0
 *
 * Is a revision on disk still what was saved, and making it so again. See disk.h. A chunk, a
 * file or a manifest may be damaged by the disk, a full one, or a hand: each is there twice.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/config/disk.h"
#include "gtm/config/disk_int.h"

#include <string.h>

/* Behind the name of a revision's folder. */
static const char in_folder[] = "/" INTENT__MANIFEST, mark[] = INTENT__MARK;

static struct gtm_manifest *read_manifest(const char *data_dir, int64_t rev, const char *which,
                                          struct gtm_error *err)
{
    char *folder = gtm_intent_disk_folder(data_dir, rev), *text = NULL;
    char *path = folder ? gtm_asprintf("%s%s", folder, which) : NULL;
    struct gtm_manifest *manifest = NULL;
    size_t len = 0;
    int rc =
        path ? gtm_fs_read(path, GTM_MANIFEST_TEXT_MAX, &text, &len, err) : gtm_error_nomem(err);
    if (rc == GTM_OK && gtm_manifest_parse(text, len, &manifest, err) == GTM_OK &&
        manifest->rev != rev) {
        gtm_manifest_free(manifest);
        manifest = NULL;
        gtm_error_set(err, GTM_ECORRUPT, "it is of another revision");
    }
    if (path && !manifest && !err->file[0]) {
        struct gtm_error why = *err;
        gtm_error_at(err, why.code, path, 0, 0, "%s", why.text);
    }
    gtm_free(text);
    gtm_free(path);
    gtm_free(folder);
    return manifest;
}

struct gtm_manifest *intent__manifest(const char *data_dir, int64_t rev)
{
    struct gtm_error err = {0};
    struct gtm_manifest *manifest = read_manifest(data_dir, rev, in_folder, &err);
    return manifest ? manifest : read_manifest(data_dir, rev, mark, &err);
}

int intent__check_files(const char *folder, const struct gtm_manifest *manifest,
                        struct gtm_error *err)
{
    int rc = GTM_OK;
    for (size_t i = 0; rc == GTM_OK && i < manifest->files_count; i++) {
        const struct gtm_manifest_file *file = &manifest->files[i];
        char *path = gtm_fs_join(folder, file->name), *text = NULL, hex[GTM_SHA256_HEX_BYTES];
        size_t len = 0;
        rc = path ? gtm_fs_read(path, file->bytes, &text, &len, err) : gtm_error_nomem(err);
        if (rc == GTM_ELIMIT || /* it is longer */
            (rc == GTM_OK && (!gtm_sha256_hex(text, len, hex) || strcmp(hex, file->sha256) != 0)))
            rc = gtm_error_at(err, GTM_ECORRUPT, path, 0, 0, "it is not what was saved");
        gtm_free(text);
        gtm_free(path);
    }
    return rc;
}

int64_t gtm_intent_disk_rev(const char *data_dir, const char *path)
{
    char *dir = gtm_fs_dirname(path);
    const char *slash = dir ? strrchr(dir, '/') : NULL;
    int64_t rev = slash ? intent__rev_of(slash + 1) : 0;
    char *folder = rev ? gtm_intent_disk_folder(gtm_intent_disk_root(data_dir, path), rev) : NULL;
    if (!folder || strcmp(folder, dir) != 0)
        rev = 0;
    gtm_free(folder);
    gtm_free(dir);
    return rev;
}

int gtm_intent_disk_check(const char *data_dir, int64_t rev, struct gtm_error *err)
{
    struct gtm_manifest *manifest = read_manifest(data_dir, rev, in_folder, err);
    if (!manifest)
        return err->code;
    char *folder = gtm_intent_disk_folder(data_dir, rev);
    int rc = folder ? intent__check_files(folder, manifest, err) : gtm_error_nomem(err);
    gtm_free(folder);
    gtm_manifest_free(manifest);
    return rc;
}

int gtm_intent_disk_check_current(const char *data_dir, struct gtm_error *err)
{
    int64_t revs[GTM_INTENT_FOUND], current = 0;
    struct gtm_error why = {0};
    size_t count = gtm_intent_disk_kept(data_dir, revs, &why);
    gtm_free(gtm_intent_disk_current(data_dir, &current));
    if (!why.code && count > 0 && !current)
        gtm_error_set(&why, GTM_ENOTFOUND, "%s/intent/" INTENT__CURRENT " is gone", data_dir);
    else if (!why.code && count > 0)
        (void)!gtm_intent_disk_check(data_dir, current, &why);
    if (!why.code)
        return GTM_OK;
    return gtm_error_at(err, why.code, why.file, 0, 0,
                        "%s; a restart repairs it from the chunks on disk, or from etcd", why.text);
}

int gtm_intent_disk_mend(const char *data_dir, int64_t rev, struct gtm_error *err)
{
    static const char *const copies[] = {in_folder, mark};
    int rc = gtm_intent_disk_check(data_dir, rev, err);
    for (size_t i = 0; rc != GTM_OK && i < sizeof(copies) / sizeof(copies[0]); i++) {
        char *folder = NULL;
        struct gtm_error why = {0}; /* that a chunk is gone says less than which file is damaged */
        struct gtm_manifest *manifest = read_manifest(data_dir, rev, copies[i], &why);
        if (manifest && gtm_intent_disk_write(data_dir, manifest, false, &folder, &why) == GTM_OK)
            rc = GTM_OK;
        gtm_manifest_free(manifest);
        gtm_free(folder);
    }
    return rc;
}
