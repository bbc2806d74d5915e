/* SPDX-License-Identifier: Apache-2.0
 *
 * See good.h.
 */
#include "gtm/traffic/publish/good.h"

#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/spare.h"
#include "gtm/traffic/publish/intern.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define SEAL       "%c gtm 1 %016llx%016llx %zu, as it was good last\n"
#define SEAL_START " gtm 1 "
#define KEPT_S     (30 * 86400)
#define BYTES_MAX  ((1u << 30) + GTM_GOOD_SEAL_BYTES) /* the largest zone file */

uint64_t gtm_good_print(const char *text, size_t len)
{
    return gtm__hash_bytes(1, text, len);
}

uint64_t gtm_good_sealed_print(const char *path)
{
    char first[GTM_GOOD_SEAL_BYTES], digits[17] = "";
    size_t at = 1 + strlen(SEAL_START);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    ssize_t len = read(fd, first, sizeof(first));
    close(fd);
    if (len < (ssize_t)at + 16 || memcmp(first + 1, SEAL_START, at - 1) != 0)
        return 0;
    memcpy(digits, first + at, 16);
    return strtoull(digits, NULL, 16);
}

/* Two hashes: one of 64 bits would be enough against damage, and this is what compiles go by. */
size_t gtm_good_seal(char mark, const char *text, size_t len, char out[GTM_GOOD_SEAL_BYTES])
{
    int n = snprintf(out, GTM_GOOD_SEAL_BYTES, SEAL, mark,
                     (unsigned long long)gtm_good_print(text, len),
                     (unsigned long long)gtm__hash_bytes(2, text, len), len);
    return (size_t)n;
}

bool gtm_good_whole(char mark, const char *text, size_t len, size_t *ret_seal)
{
    char want[GTM_GOOD_SEAL_BYTES];
    const char *end = memchr(text, '\n', len);
    *ret_seal = 0;
    if (len <= strlen(SEAL_START) || text[0] != mark ||
        memcmp(text + 1, SEAL_START, strlen(SEAL_START)) != 0)
        return true;
    size_t seal = end ? (size_t)(end - text) + 1 : len;
    *ret_seal = seal;
    return gtm_good_seal(mark, text + seal, len - seal, want) == seal &&
           memcmp(want, text, seal) == 0;
}

/* Is the text there already, by its first line and its size? */
static bool is_there(const char *path, const char *want, size_t len, size_t whole)
{
    char have[GTM_GOOD_SEAL_BYTES];
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool same = fd >= 0 && fstat(fd, &st) == 0 && st.st_size == (off_t)whole &&
                read(fd, have, len) == (ssize_t)len && memcmp(have, want, len) == 0;
    gtm_fs_close(fd);
    return same;
}

bool gtm_good_wants(const char *dir, const char *path)
{
    size_t own = dir ? strlen(dir) - strlen(GTM_GOOD_FOLDER) : 0; /* with the slash */
    return dir && strncmp(path, dir, own) != 0 && !gtm_spare_has(path);
}

int gtm_good_save(const char *dir, const char *name, const char *text, size_t len,
                  struct gtm_error *err)
{
    char first[GTM_GOOD_SEAL_BYTES];
    size_t n = gtm_good_seal('#', text, len, first);
    char *path = gtm_fs_join(dir, name), *whole = NULL;
    int rc = GTM_OK;
    if (path && is_there(path, first, n, n + len))
        goto out;
    whole = path ? gtm_malloc(n + len) : NULL;
    if (!whole) {
        rc = gtm_error_nomem(err);
        goto out;
    }
    memcpy(whole, first, n);
    memcpy(whole + n, text, len);
    rc = gtm_fs_write_quick(path, whole, n + len, 0640, err);
    if (rc == GTM_ENOTFOUND && (rc = gtm_fs_mkdirs(dir, 0750, err)) == GTM_OK)
        rc = gtm_fs_write_quick(path, whole, n + len, 0640, err);
out:
    gtm_free(whole);
    gtm_free(path);
    return rc;
}

int gtm_good_load(const char *dir, const char *name, char **ret_text, size_t *ret_len,
                  struct gtm_error *err)
{
    char *text = NULL;
    size_t len = 0, skip = 0;
    char *path = gtm_fs_join(dir, name);
    int rc = path ? gtm_fs_read(path, BYTES_MAX, &text, &len, err) : gtm_error_nomem(err);
    if (text && (!gtm_good_whole('#', text, len, &skip) || !skip))
        rc = gtm_error_at(err, GTM_ENOTFOUND, path, 0, 0, "it is damaged");
    gtm_free(path);
    if (rc != GTM_OK || !text) {
        gtm_free(text);
        return rc;
    }
    memmove(text, text + skip, len - skip + 1);
    *ret_text = text;
    *ret_len = len - skip;
    return GTM_OK;
}

void gtm_good_prune(const char *dir, const struct gtm_map *names)
{
    DIR *at = opendir(dir);
    const struct dirent *entry;
    struct stat st;
    time_t now_s = time(NULL);
    while (at && (entry = readdir(at)) != NULL) {
        const char *name = entry->d_name;
        if (gtm_map_get(names, name)) /* the time of a file is when it was wanted last */
            (void)!utimensat(dirfd(at), name, NULL, 0);
        else if (fstatat(dirfd(at), name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode) &&
                 st.st_mtime + KEPT_S < now_s)
            (void)unlinkat(dirfd(at), name, 0);
    }
    if (at)
        closedir(at);
}
