/* SPDX-License-Identifier: Apache-2.0
 *
 * Chunks and folders. See disk.h; what is removed is in disk_prune.c, what is damaged
 * in disk_mend.c.
 */
#include "gtm/config/disk.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/spare.h"
#include "gtm/config/disk_int.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define YOUNG_S 3600

static int fail(struct gtm_error *err, const char *what, const char *path)
{
    int errnum = errno;
    return gtm_error_at(err, gtm_err_from_errno(errnum), path, 0, 0, "%s: %s", what,
                        strerror(errnum));
}

/* --- the age of chunks: what an apply under way has put, or found here, is young --- */

static pthread_mutex_t ages = PTHREAD_MUTEX_INITIALIZER;

/* The time of day without the steps that it has made since the first call. Under the lock. */
static time_t steady_s(void)
{
    static time_t offset_s;
    static bool known;
    time_t mono_s = (time_t)(gtm_mono_ms(gtm_clock_system()) / 1000);
    if (!known)
        offset_s = time(NULL) - mono_s;
    known = true;
    return offset_s + mono_s;
}

/* Under the lock. */
static bool make_young(const char *path)
{
    const struct timespec now = {.tv_sec = steady_s()}, times[2] = {now, now};
    return utimensat(AT_FDCWD, path, times, 0) == 0;
}

void intent__drop_unless_young(const char *path)
{
    struct stat st;
    pthread_mutex_lock(&ages);
    if (stat(path, &st) == 0 && steady_s() - st.st_mtime >= YOUNG_S)
        unlink(path);
    pthread_mutex_unlock(&ages);
}

/* --- chunks --- */

static char *blob_path(const char *data_dir, const struct gtm_blob_ref *blob)
{
    return gtm_asprintf("%s/intent/blobs/%s", data_dir, blob->sha256);
}

static bool has_hash(const struct gtm_blob_ref *blob, const char *text)
{
    char hex[GTM_SHA256_HEX_BYTES];
    return gtm_sha256_hex(text, blob->bytes, hex) && strcmp(hex, blob->sha256) == 0;
}

static int read_in(const char *data_dir, const struct gtm_blob_ref *blob, char **ret_text,
                   struct gtm_error *err)
{
    char *path = blob_path(data_dir, blob), *text = NULL;
    size_t len = 0;
    int rc = path ? gtm_fs_read(path, GTM_BLOB_MAX_BYTES, &text, &len, err) : gtm_error_nomem(err);
    if (rc == GTM_EIO || rc == GTM_ELIMIT || /* the disk lost it, or it grew */
        (rc == GTM_OK && (len != blob->bytes || !has_hash(blob, text)))) {
        gtm_free(text);
        text = NULL;
        unlink(path);
        gtm_error_at(err, GTM_ENOTFOUND, path, 0, 0, "it was damaged, and removed");
        rc = GTM_ENOTFOUND;
    }
    gtm_free(path);
    *ret_text = text;
    return rc;
}

static bool has_in(const char *data_dir, const struct gtm_blob_ref *blob)
{
    char *path = blob_path(data_dir, blob), *text = NULL;
    struct gtm_error err = {0};
    pthread_mutex_lock(&ages);
    bool has = path && make_young(path); /* somebody counts on it */
    pthread_mutex_unlock(&ages);
    has = has && read_in(data_dir, blob, &text, &err) == GTM_OK;
    gtm_free(text);
    gtm_free(path);
    return has;
}

/* Without a sync: what a crash leaves half written is found by its hash. */
static int write_plain(const char *path, const char *text, size_t len, struct gtm_error *err)
{
    if (!path)
        return gtm_error_nomem(err);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return fail(err, "cannot write", path);
    while (len > 0) {
        ssize_t put = write(fd, text, len);
        if (put < 0 && errno == EINTR)
            continue;
        if (put < 0) {
            int rc = fail(err, "cannot write", path);
            close(fd);
            return rc;
        }
        text += put;
        len -= (size_t)put;
    }
    return close(fd) == 0 ? GTM_OK : fail(err, "cannot write", path);
}

static int put_in(const char *data_dir, const struct gtm_blob_ref *blob, const char *text,
                  struct gtm_error *err)
{
    if (has_in(data_dir, blob))
        return GTM_OK;
    char *dir = gtm_asprintf("%s/intent/blobs", data_dir), *path = blob_path(data_dir, blob);
    char *temp = path ? gtm_asprintf("%s.%ld.%p", path, (long)getpid(), (const void *)text) : NULL;
    int rc = dir && temp ? gtm_fs_mkdirs(dir, 0700, err) : gtm_error_nomem(err);
    pthread_mutex_lock(&ages); /* a new file has the time of another clock */
    if (rc == GTM_OK)
        rc = write_plain(temp, text, blob->bytes, err);
    if (rc == GTM_OK && rename(temp, path) != 0)
        rc = fail(err, "cannot rename", temp);
    if (rc == GTM_OK)
        (void)make_young(path);
    pthread_mutex_unlock(&ages);
    if (rc != GTM_OK && temp)
        unlink(temp);
    gtm_free(dir);
    gtm_free(path);
    gtm_free(temp);
    return rc;
}

/* The error to report is that of data_dir, which is what the operator has to repair. */
static int no_place(const struct gtm_error *why, struct gtm_error *err)
{
    return gtm_error_at(err, why->code, why->file, 0, 0,
                        "%s; this node cannot store the configuration: repair it, or ask another",
                        why->text);
}

int gtm_intent_disk_put(const char *data_dir, const struct gtm_blob_ref *blob, const char *text,
                        struct gtm_error *err)
{
    struct gtm_error why = {0};
    if (!has_hash(blob, text))
        return gtm_error_set(err, GTM_ECORRUPT,
                             "blob/%s does not have the hash it is named by: it was changed",
                             blob->sha256);
    if (put_in(data_dir, blob, text, &why) == GTM_OK)
        return GTM_OK;
    const char *spare = gtm_spare_dir(true);
    return spare && put_in(spare, blob, text, NULL) == GTM_OK ? GTM_OK : no_place(&why, err);
}

/* A chunk in the spare folder is put again, so that data_dir gets it once it can. */
bool gtm_intent_disk_has(const char *data_dir, const struct gtm_blob_ref *blob)
{
    if (has_in(data_dir, blob))
        return true;
    const char *spare = gtm_spare_dir(false);
    char *text = NULL;
    bool has = spare && read_in(spare, blob, &text, NULL) == GTM_OK &&
               gtm_intent_disk_put(data_dir, blob, text, NULL) == GTM_OK;
    gtm_free(text);
    return has;
}

int gtm_intent_disk_read(const char *data_dir, const struct gtm_blob_ref *blob, char **ret_text,
                         struct gtm_error *err)
{
    struct gtm_error why = {0};
    if (read_in(data_dir, blob, ret_text, &why) == GTM_OK)
        return GTM_OK;
    const char *spare = gtm_spare_dir(false);
    if (spare && read_in(spare, blob, ret_text, NULL) == GTM_OK)
        return GTM_OK;
    return gtm_error_at(err, why.code, why.file, 0, 0, "%s", why.text);
}

static int peek_in(const char *data_dir, const char *sha256, char **ret_text, size_t *ret_len)
{
    struct gtm_blob_ref blob = {0};
    if (!gtm_sha256_ok(sha256))
        return GTM_ENOTFOUND;
    memcpy(blob.sha256, sha256, sizeof(blob.sha256));
    char *path = blob_path(data_dir, &blob);
    int rc = path ? gtm_fs_read(path, GTM_BLOB_MAX_BYTES, ret_text, ret_len, NULL) : GTM_ENOMEM;
    gtm_free(path);
    return rc;
}

int gtm_intent_disk_peek(const char *data_dir, const char *sha256, char **ret_text, size_t *ret_len)
{
    int rc = peek_in(data_dir, sha256, ret_text, ret_len);
    const char *spare = rc ? gtm_spare_dir(false) : NULL;
    return spare ? peek_in(spare, sha256, ret_text, ret_len) : rc;
}

int gtm_intent_disk_file(const char *data_dir, const struct gtm_manifest_file *file,
                         char **ret_text, struct gtm_error *err)
{
    char *text = gtm_malloc(file->bytes + 1), hex[GTM_SHA256_HEX_BYTES];
    size_t at = 0;
    int rc = text ? GTM_OK : gtm_error_nomem(err);
    for (size_t i = 0; rc == GTM_OK && i < file->blobs_count; i++) {
        char *part = NULL;
        rc = gtm_intent_disk_read(data_dir, &file->blobs[i], &part, err);
        if (rc == GTM_OK) {
            memcpy(text + at, part, file->blobs[i].bytes); /* the lengths add up */
            at += file->blobs[i].bytes;
        }
        gtm_free(part);
    }
    if (rc == GTM_OK) {
        text[at] = 0;
        if (!gtm_sha256_hex(text, at, hex) || strcmp(hex, file->sha256) != 0)
            rc = gtm_error_set(err, GTM_ECORRUPT,
                               "the chunks of '%s' do not make up the file that has its hash",
                               file->name);
    }
    if (rc == GTM_OK)
        *ret_text = text;
    else
        gtm_free(text);
    return rc;
}

int gtm_intent_disk_list(const char *data_dir, struct gtm_manifest *manifest, struct gtm_error *err)
{
    char *text = NULL;
    if (!manifest || manifest->files_count)
        return GTM_OK;
    int rc = gtm_intent_disk_file(data_dir, &manifest->list, &text, err);
    if (rc == GTM_OK)
        rc = gtm_manifest_read_list(manifest, text, err);
    gtm_free(text);
    return rc;
}

/* --- folders --- */

char *gtm_intent_disk_folder(const char *data_dir, int64_t rev)
{
    return gtm_asprintf("%s/intent/" INTENT__REV "%010lld", data_dir, (long long)rev);
}

static int write_file(const char *data_dir, const char *folder,
                      const struct gtm_manifest_file *file, struct gtm_error *err)
{
    char *path = gtm_asprintf("%s/%s", folder, file->name), *text = NULL;
    char *dir = path && strchr(file->name, '/') ? gtm_fs_dirname(path) : NULL;
    int rc = path && (dir || !strchr(file->name, '/')) ? GTM_OK : gtm_error_nomem(err);
    if (rc == GTM_OK && dir)
        rc = gtm_fs_mkdirs(dir, 0700, err);
    if (rc == GTM_OK)
        rc = gtm_intent_disk_file(data_dir, file, &text, err);
    if (rc == GTM_OK)
        rc = write_plain(path, text, file->bytes, err);
    gtm_free(text);
    gtm_free(dir);
    gtm_free(path);
    return rc;
}

static int write_files(const char *data_dir, const char *folder,
                       const struct gtm_manifest *manifest, struct gtm_error *err)
{
    int rc = GTM_OK;
    for (size_t i = 0; rc == GTM_OK && i < manifest->files_count; i++)
        rc = write_file(data_dir, folder, &manifest->files[i], err);
    char *text = rc == GTM_OK ? gtm_manifest_print_whole(manifest) : NULL;
    char *path = gtm_asprintf("%s/" INTENT__MANIFEST, folder);
    if (rc == GTM_OK)
        rc = text && path ? write_plain(path, text, strlen(text), err) : gtm_error_nomem(err);
    gtm_free(text);
    gtm_free(path);
    if (rc != GTM_OK)
        return rc;
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* one sync for thousands of files */
    if (fd < 0 || syncfs(fd) != 0)
        rc = fail(err, "cannot sync", folder);
    gtm_fs_close(fd);
    return rc;
}

/* The same revision with the same content is there already, and whole. */
static bool is_there(const char *folder, const struct gtm_manifest *manifest)
{
    char *path = gtm_asprintf("%s/" INTENT__MANIFEST, folder),
         *want = gtm_manifest_print_whole(manifest);
    char *text = NULL;
    struct gtm_error err = {0};
    bool there = path && want &&
                 gtm_fs_read(path, GTM_MANIFEST_TEXT_MAX, &text, NULL, &err) == GTM_OK &&
                 strcmp(text, want) == 0 && intent__check_files(folder, manifest, &err) == GTM_OK;
    gtm_free(path);
    gtm_free(want);
    gtm_free(text);
    return there;
}

/* The folder goes below `root`, wherever its chunks are. */
static int write_in(const char *root, const char *data_dir, const struct gtm_manifest *manifest,
                    bool try, char **ret_folder, struct gtm_error *err)
{
    char *final = try ? NULL : gtm_intent_disk_folder(root, manifest->rev);
    char *base = gtm_asprintf("%s/intent", root);
    char *temp = gtm_asprintf("%s/intent/" INTENT__TRY "XXXXXX", root);
    int rc = base && temp && (try || final) ? gtm_fs_mkdirs(base, 0700, err) : gtm_error_nomem(err);
    if (rc == GTM_OK && final && is_there(final, manifest)) {
        *ret_folder = final;
        final = NULL;
        goto out;
    }
    if (rc == GTM_OK && !mkdtemp(temp)) {
        rc = fail(err, "cannot make", temp);
    } else if (rc == GTM_OK) {
        rc = write_files(data_dir, temp, manifest, err);
        if (rc == GTM_OK && final) {
            intent__remove_tree(final); /* another content under this number: not ours any more */
            if (rename(temp, final) != 0)
                rc = fail(err, "cannot rename", temp);
        }
        if (rc != GTM_OK)
            intent__remove_tree(temp);
    }
    if (rc == GTM_OK) {
        *ret_folder = final ? final : temp;
        temp = final ? temp : NULL;
        final = NULL;
    }
out:
    gtm_free(final);
    gtm_free(base);
    gtm_free(temp);
    return rc;
}

/* err has why data_dir did not take it. Missing or damaged chunks are no better elsewhere. */
static int write_spare(const char *data_dir, const struct gtm_manifest *manifest, bool try,
                       char **ret_folder, struct gtm_error *err)
{
    const struct gtm_error why = *err;
    if (why.code == GTM_ENOTFOUND || why.code == GTM_ECORRUPT || !manifest->files_count)
        return why.code;
    const char *spare = gtm_spare_dir(true);
    *err = (struct gtm_error){0};
    if (spare && write_in(spare, data_dir, manifest, try, ret_folder, err) == GTM_OK)
        return GTM_OK;
    return no_place(&why, err);
}

int gtm_intent_disk_write(const char *data_dir, struct gtm_manifest *manifest, bool try,
                          char **ret_folder, struct gtm_error *err)
{
    int rc = gtm_intent_disk_list(data_dir, manifest, err);
    if (rc)
        return rc;
    rc = write_in(data_dir, data_dir, manifest, try, ret_folder, err);
    return rc && try ? write_spare(data_dir, manifest, true, ret_folder, err) : rc;
}

int gtm_intent_disk_write_spare(const char *data_dir, const struct gtm_manifest *manifest,
                                char **ret_folder, struct gtm_error *err)
{
    return write_spare(data_dir, manifest, false, ret_folder, err);
}

const char *gtm_intent_disk_root(const char *data_dir, const char *path)
{
    const char *spare = gtm_spare_has(path) ? gtm_spare_dir(false) : NULL;
    return spare ? spare : data_dir;
}

char *gtm_intent_disk_current(const char *data_dir, int64_t *ret_rev)
{
    char target[64], *link = gtm_asprintf("%s/intent/" INTENT__CURRENT, data_dir);
    ssize_t n = link ? readlink(link, target, sizeof(target) - 1) : -1;
    gtm_free(link);
    if (n <= 0)
        return NULL;
    target[n] = 0;
    int64_t rev = intent__rev_of(target);
    if (rev < 1)
        return NULL;
    if (ret_rev)
        *ret_rev = rev;
    return gtm_intent_disk_folder(data_dir, rev);
}
