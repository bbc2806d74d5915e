/* SPDX-License-Identifier: Apache-2.0
 *
 * What is in force, and what can go. See disk.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/spare.h"
#include "gtm/config/disk.h"
#include "gtm/config/disk_int.h"
#include "gtm/traffic/publish/publish.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPEN_FOLDERS 16

int64_t intent__rev_of(const char *name)
{
    size_t n = sizeof(INTENT__REV) - 1;
    if (strncmp(name, INTENT__REV, n) != 0)
        return 0;
    size_t digits = strspn(name + n, "0123456789");
    const char *rest = name + n + digits;
    bool good = digits > 0 && digits < 19 && (!*rest || strcmp(rest, INTENT__MARK) == 0);
    return good ? strtoll(name + n, NULL, 10) : 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    (void)remove(path); /* what stays is found again by the next prune */
    return 0;
}

void intent__remove_tree(const char *path)
{
    nftw(path, remove_one, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS);
}

void gtm_intent_disk_drop(const char *folder)
{
    const char *slash = folder ? strrchr(folder, '/') : NULL;
    if (slash && strncmp(slash + 1, INTENT__TRY, sizeof(INTENT__TRY) - 1) == 0)
        intent__remove_tree(folder);
}

/* The names of the chunks of a revision on disk; false: they cannot be told. */
static bool note_blobs(const char *data_dir, int64_t rev, struct gtm_map *used)
{
    struct gtm_manifest *manifest = intent__manifest(data_dir, rev);
    bool ok = manifest && gtm_manifest_note_blobs(manifest, used) == GTM_OK;
    gtm_manifest_free(manifest);
    return ok;
}

/* Calls fn for each entry of a folder of data_dir/intent. Returns why it cannot be read, an errno;
 * 0 also when it is not there. */
static int each(const char *data_dir, const char *below,
                void (*fn)(void *arg, const char *dir, const char *name), void *arg)
{
    char *path = gtm_asprintf("%s/intent%s", data_dir, below);
    DIR *dir = path ? opendir(path) : NULL;
    int errnum = dir || errno == ENOENT ? 0 : errno;
    for (struct dirent *e = dir ? readdir(dir) : NULL; e; e = readdir(dir))
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            fn(arg, path, e->d_name);
    if (dir)
        closedir(dir);
    gtm_free(path);
    return errnum;
}

/* --- what was in force --- */

struct found {
    int64_t *revs; /* the last one first, then by number */
    size_t count;
    int64_t current;
};

static void find_mark(void *arg, const char *dir, const char *name)
{
    struct found *found = arg;
    int64_t rev = strstr(name, INTENT__MARK) ? intent__rev_of(name) : 0;
    size_t at = found->current ? 1 : 0;
    (void)dir;
    if (rev == 0 || rev == found->current)
        return;
    while (at < found->count && found->revs[at] > rev)
        at++;
    if (at == GTM_INTENT_FOUND)
        return;
    found->count += found->count < GTM_INTENT_FOUND;
    memmove(&found->revs[at + 1], &found->revs[at], (found->count - at - 1) * sizeof(*found->revs));
    found->revs[at] = rev;
}

size_t gtm_intent_disk_kept(const char *data_dir, int64_t ret_revs[GTM_INTENT_FOUND],
                            struct gtm_error *err)
{
    struct found found = {.revs = ret_revs};
    gtm_free(gtm_intent_disk_current(data_dir, &found.current));
    if (found.current)
        found.revs[found.count++] = found.current;
    int errnum = each(data_dir, "", find_mark, &found);
    if (errnum && err)
        gtm_error_set(err, gtm_err_from_errno(errnum), "%s/intent cannot be read: %s", data_dir,
                      strerror(errnum));
    return found.count;
}

/* The manifest once more beside the folder, so that the folder can be made again when it is gone.
 * Without it only that is lost. */
static void mark(const char *data_dir, int64_t rev)
{
    char *folder = gtm_intent_disk_folder(data_dir, rev), *text = NULL, *old = NULL;
    char *from = folder ? gtm_fs_join(folder, INTENT__MANIFEST) : NULL;
    char *to = folder ? gtm_asprintf("%s" INTENT__MARK, folder) : NULL;
    size_t len = 0, old_len = 0;
    if (from && to && gtm_fs_read(from, GTM_MANIFEST_TEXT_MAX, &text, &len, NULL) == GTM_OK &&
        (gtm_fs_read(to, GTM_MANIFEST_TEXT_MAX, &old, &old_len, NULL) != GTM_OK ||
         strcmp(old, text) != 0) &&
        gtm_fs_write_atomic(to, text, len, 0600, NULL) != GTM_OK)
        unlink(to); /* it may be of another content under this number */
    gtm_free(old);
    gtm_free(text);
    gtm_free(to);
    gtm_free(from);
    gtm_free(folder);
}

/* --- what can go --- */

struct keep {
    const char *data_dir;
    struct gtm_kept *kept;
    int64_t current, before; /* 0 = none */
    bool unknown;            /* the chunks of one that stays cannot be told */
    struct gtm_map *used;
};

static void drop_folder(void *arg, const char *dir, const char *name)
{
    struct keep *keep = arg;
    int64_t rev = intent__rev_of(name);
    if (rev == 0 || rev == keep->current || rev == keep->before)
        return;
    if (gtm_kept_needs(keep->kept, rev)) {
        keep->unknown |= !keep->used || !note_blobs(keep->data_dir, rev, keep->used);
        return;
    }
    char *path = gtm_fs_join(dir, name);
    if (path)
        intent__remove_tree(path);
    gtm_free(path);
}

static void drop_blob(void *arg, const char *dir, const char *name)
{
    const struct keep *keep = arg;
    if (gtm_map_get(keep->used, name))
        return;
    char *path = gtm_fs_join(dir, name);
    if (path)
        intent__drop_unless_young(path);
    gtm_free(path);
}

static void prune(const char *data_dir, int64_t rev, int64_t before, struct gtm_kept *kept)
{
    struct keep keep = {.data_dir = data_dir,
                        .kept = kept,
                        .current = rev,
                        .before = before,
                        .used = gtm_map_new()};
    each(data_dir, "", drop_folder, &keep);
    /* Without knowing all that is used, none is removed. */
    if (keep.used && !keep.unknown && (rev == 0 || note_blobs(data_dir, rev, keep.used)) &&
        (keep.before == 0 || note_blobs(data_dir, keep.before, keep.used)))
        each(data_dir, "/blobs", drop_blob, &keep);
    gtm_map_free(keep.used, NULL);
}

/* --- what is in force --- */

static int set_link(const char *data_dir, int64_t rev, struct gtm_error *err)
{
    char *link = gtm_asprintf("%s/intent/" INTENT__CURRENT, data_dir);
    char *temp = gtm_asprintf("%s/intent/." INTENT__CURRENT ".new", data_dir);
    char *dir = gtm_asprintf("%s/intent", data_dir);
    char target[32];
    int rc = GTM_OK;
    snprintf(target, sizeof(target), INTENT__REV "%010lld", (long long)rev);
    if (!link || !temp || !dir) {
        rc = gtm_error_nomem(err);
    } else {
        unlink(temp);
        if (symlink(target, temp) != 0 || rename(temp, link) != 0)
            rc = gtm_error_at(err, gtm_err_from_errno(errno), link, 0, 0, "cannot be set: %s",
                              strerror(errno));
        int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0) {
            (void)fsync(fd); /* some file systems cannot, and say so */
            close(fd);
        }
    }
    gtm_free(link);
    gtm_free(temp);
    gtm_free(dir);
    return rc;
}

int gtm_intent_disk_point(const char *data_dir, int64_t rev, struct gtm_error *err)
{
    int64_t now = 0;
    mark(data_dir, rev);
    gtm_free(gtm_intent_disk_current(data_dir, &now));
    return now == rev ? GTM_OK : set_link(data_dir, rev, err);
}

int gtm_intent_disk_set_current(const char *data_dir, int64_t rev, struct gtm_kept *kept,
                                struct gtm_error *err)
{
    int64_t was[GTM_INTENT_FOUND], before = 0;
    struct gtm_error none = {0};
    size_t count = gtm_intent_disk_kept(data_dir, was, NULL);
    for (size_t i = 0; i < count && !before; i++) /* one that could be served */
        if (was[i] != rev && gtm_intent_disk_mend(data_dir, was[i], &none) == GTM_OK)
            before = was[i];
    int rc = gtm_intent_disk_point(data_dir, rev, err);
    const char *spare = gtm_spare_dir(false);
    bool in_spare = spare && strcmp(spare, data_dir) == 0;
    if (rc == GTM_OK && !in_spare)
        prune(data_dir, rev, before, kept);
    if (rc == GTM_OK && spare) /* it takes memory, and no start goes back to what is there */
        prune(spare, in_spare ? rev : 0, 0, NULL);
    return rc;
}

static void drop_try(void *arg, const char *dir, const char *name)
{
    (void)arg;
    char *path = gtm_fs_join(dir, name);
    gtm_intent_disk_drop(path);
    if (path && strncmp(name, "." INTENT__REV, sizeof(INTENT__REV)) == 0) /* half a mark */
        unlink(path);
    gtm_free(path);
}

void gtm_intent_disk_clean(const char *data_dir)
{
    const char *spare = gtm_spare_dir(false);
    each(data_dir, "", drop_try, NULL);
    if (spare)
        each(spare, "", drop_try, NULL);
}
