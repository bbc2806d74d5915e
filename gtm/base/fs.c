/* SPDX-License-Identifier: Apache-2.0
 *
 * Bounded reads and atomic writes of files. The order of an atomic write is what makes it atomic:
 * temporary file, all bytes, fsync of the file, rename, fsync of the folder. See fs.h; any thread
 * that may block.
 */
#include "gtm/base/fs.h"

#include "gtm/base/buf.h"
#include "gtm/base/fs_env.h"
#include "gtm/base/fs_parts.h"
#include "gtm/base/fs_witness.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static atomic_uint fail_countdown; /* 0 = off, 1 = the next call fails */
static atomic_int fail_errno;
static _Thread_local gtm_fs_witness_fn *witness;
static _Thread_local void *witness_ctx;
static pthread_mutex_t secrets_lock = PTHREAD_MUTEX_INITIALIZER;
static char secrets[16384]; /* names of variables, each with its NUL */
static size_t secrets_len;

void gtm_fs_fail_at(unsigned n, int errnum)
{
    atomic_store(&fail_errno, errnum);
    atomic_store(&fail_countdown, n);
}

static bool must_fail(void)
{
    unsigned left = atomic_load(&fail_countdown);
    while (left != 0) {
        if (atomic_compare_exchange_weak(&fail_countdown, &left, left - 1)) {
            if (left != 1)
                return false;
            errno = atomic_load(&fail_errno);
            return true;
        }
    }
    return false;
}

static ssize_t seam_write(int fd, const void *data, size_t len)
{
    return must_fail() ? -1 : write(fd, data, len);
}

static int seam_fsync(int fd)
{
    return must_fail() ? -1 : fsync(fd);
}

static int seam_rename(const char *from, const char *to)
{
    return must_fail() ? -1 : rename(from, to);
}

/* Fails with EEXIST when anything has the name `to`, a link to nowhere too. */
static int seam_rename_new(const char *from, const char *to)
{
    if (must_fail())
        return -1;
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
        return 0;
    if (errno != EINVAL && errno != ENOSYS)
        return -1;
    return link(from, to) == 0 ? unlink(from) : -1; /* filesystems of the network */
}

static int fail_path(struct gtm_error *err, int errnum, const char *what, const char *path)
{
    return gtm_error_at(err, gtm_err_from_errno(errnum), path, 0, 0, "%s: %s", what,
                        strerror(errnum));
}

/* Reads until the end or one byte beyond max_bytes: a file may grow while it is read. */
static int read_all(int fd, size_t max_bytes, struct gtm_buf *buf)
{
    char chunk[16384];
    for (;;) {
        ssize_t got = read(fd, chunk, sizeof(chunk));
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return errno;
        if (got == 0)
            return 0;
        if ((size_t)got > max_bytes - buf->len)
            return EFBIG;
        gtm_buf_add(buf, chunk, (size_t)got);
        if (buf->failed)
            return ENOMEM;
    }
}

const char *gtm_fs_env_name(const char *path)
{
    return strncmp(path, GTM_FS_ENV, strlen(GTM_FS_ENV)) == 0 ? path + strlen(GTM_FS_ENV) : NULL;
}

static bool has_secret(const char *variable)
{
    size_t len = strcspn(variable, "=");
    for (const char *name = secrets; name < secrets + secrets_len; name += strlen(name) + 1)
        if (strncmp(name, variable, len) == 0 && !name[len])
            return true;
    return false;
}

bool gtm_fs_env_is_secret(const char *variable)
{
    pthread_mutex_lock(&secrets_lock);
    bool is = has_secret(variable);
    pthread_mutex_unlock(&secrets_lock);
    return is;
}

bool gtm_fs_env_add_secret(const char *name)
{
    size_t bytes = strlen(name) + 1;
    pthread_mutex_lock(&secrets_lock);
    if (!has_secret(name) && bytes <= sizeof(secrets) - secrets_len) {
        memcpy(secrets + secrets_len, name, bytes);
        secrets_len += bytes;
    }
    bool is = has_secret(name);
    pthread_mutex_unlock(&secrets_lock);
    return is;
}

static int read_variable(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len,
                         struct gtm_error *err)
{
    if (!gtm_fs_env_is_secret(gtm_fs_env_name(path)))
        return gtm_error_at(err, GTM_EDENIED, path, 0, 0,
                            "only the node file can name the environment: use a file");
    const char *value = getenv(gtm_fs_env_name(path));
    if (!value)
        return gtm_error_at(err, GTM_ENOTFOUND, path, 0, 0, "the environment variable is not set");
    if (strlen(value) > max_bytes)
        return gtm_error_at(err, GTM_ELIMIT, path, 0, 0, "larger than %zu bytes", max_bytes);
    *ret_data = gtm_strdup(value);
    *ret_len = strlen(value);
    return *ret_data ? GTM_OK : fail_path(err, ENOMEM, "cannot read", path);
}

static int read_file(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len,
                     struct gtm_error *err)
{
    /* O_NONBLOCK: opening a pipe by mistake must not hang. */
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return fail_path(err, errno, "cannot open", path);
    struct stat st;
    struct gtm_buf buf = {0};
    int rc, errnum = fstat(fd, &st) != 0 ? errno : 0;
    if (errnum == 0 && !S_ISREG(st.st_mode)) {
        rc = gtm_error_at(err, GTM_EINVAL, path, 0, 0, "not a regular file");
        goto out;
    }
    if (errnum == 0)
        errnum = st.st_size > 0 && (uint64_t)st.st_size > max_bytes ? EFBIG
                                                                    : read_all(fd, max_bytes, &buf);
    if (errnum == EFBIG)
        rc = gtm_error_at(err, GTM_ELIMIT, path, 0, 0, "larger than %zu bytes", max_bytes);
    else if (errnum != 0)
        rc = fail_path(err, errnum, "cannot read", path);
    else
        rc = GTM_OK;
    if (rc != GTM_OK)
        goto out;
    size_t len = buf.len;
    char *data = gtm_buf_take(&buf);
    if (!data) {
        rc = fail_path(err, ENOMEM, "cannot read", path);
        goto out;
    }
    *ret_data = data;
    *ret_len = len;
out:
    gtm_buf_fini(&buf);
    close(fd);
    return rc;
}

void gtm_fs_witness(gtm_fs_witness_fn *fn, void *ctx)
{
    witness = fn;
    witness_ctx = ctx;
}

int gtm_fs_read(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len,
                struct gtm_error *err)
{
    struct gtm_fs_seen seen = {.path = path, .err = err};
    gtm_fs_witness_fn *fn = witness;
    seen.code = gtm_fs_env_name(path) ? read_variable(path, max_bytes, &seen.data, &seen.len, err)
                                      : read_file(path, max_bytes, &seen.data, &seen.len, err);
    if (fn) {
        witness = NULL;
        fn(witness_ctx, &seen);
        witness = fn;
    }
    if (seen.code) {
        gtm_free(seen.data);
        return seen.code;
    }
    *ret_data = seen.data;
    if (ret_len)
        *ret_len = seen.len;
    return GTM_OK;
}

int gtm_fs_read_text(const char *path, size_t max_bytes, char **ret_text, size_t *ret_len,
                     struct gtm_error *err)
{
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read(path, max_bytes, &text, &len, err);
    if (rc != GTM_OK)
        return rc;
    rc = gtm_text_clean(&text, &len, err);
    if (rc != GTM_OK) {
        if (err)
            snprintf(err->file, sizeof(err->file), "%s", path);
        gtm_free_secret(text, len);
        return rc;
    }
    *ret_text = text;
    if (ret_len)
        *ret_len = len;
    return GTM_OK;
}

static int write_all(int fd, const char *data, size_t len)
{
    while (len > 0) {
        ssize_t put = seam_write(fd, data, len);
        if (put < 0 && errno == EINTR)
            continue;
        if (put < 0)
            return errno;
        data += put;
        len -= (size_t)put;
    }
    return 0;
}

static int fsync_dir(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    int errnum = seam_fsync(fd) != 0 ? errno : 0;
    close(fd);
    /* Some filesystems cannot sync a folder and say so; then there is nothing more to do. */
    return errnum == EINVAL ? 0 : errnum;
}

/* Fills the temporary file behind fd and closes it; an errno value. */
static int fill_temporary(int fd, const struct gtm_fs_part *parts, size_t count, mode_t mode,
                          bool sync)
{
    int errnum = fchmod(fd, mode) != 0 ? errno : 0;
    for (size_t i = 0; errnum == 0 && i < count; i++)
        errnum = write_all(fd, parts[i].data, parts[i].len);
    if (errnum == 0 && sync && seam_fsync(fd) != 0)
        errnum = errno;
    if (close(fd) != 0 && errnum == 0)
        errnum = errno;
    return errnum;
}

enum how { QUICK, ATOMIC, NEW };

static int put_file(const char *path, const struct gtm_fs_part *parts, size_t count, mode_t mode,
                    enum how how, struct gtm_error *err)
{
    bool sync = how != QUICK;
    char *dir = gtm_fs_dirname(path);
    const char *slash = strrchr(path, '/');
    char *temp = dir ? gtm_asprintf("%s/.%s.XXXXXX", dir, slash ? slash + 1 : path) : NULL;
    int rc = GTM_OK;
    if (!temp) {
        rc = fail_path(err, ENOMEM, "cannot write", path);
        goto out;
    }
    int fd = mkostemp(temp, O_CLOEXEC);
    if (fd < 0) {
        rc = fail_path(err, errno, "cannot create a temporary file beside it", path);
        goto out;
    }
    int errnum = fill_temporary(fd, parts, count, mode, sync);
    if (errnum == 0 && (how == NEW ? seam_rename_new : seam_rename)(temp, path) != 0)
        errnum = errno;
    if (errnum != 0) {
        unlink(temp);
        rc = fail_path(err, errnum, "cannot write", path);
        goto out;
    }
    errnum = sync ? fsync_dir(dir) : 0;
    if (errnum != 0)
        rc = fail_path(err, errnum, "cannot sync its folder", path);
out:
    gtm_free(temp);
    gtm_free(dir);
    return rc;
}

int gtm_fs_write_atomic(const char *path, const void *data, size_t len, mode_t mode,
                        struct gtm_error *err)
{
    return put_file(path, &(struct gtm_fs_part){data, len}, 1, mode, ATOMIC, err);
}

int gtm_fs_write_quick(const char *path, const void *data, size_t len, mode_t mode,
                       struct gtm_error *err)
{
    return put_file(path, &(struct gtm_fs_part){data, len}, 1, mode, QUICK, err);
}

int gtm_fs_write_new(const char *path, const void *data, size_t len, mode_t mode,
                     struct gtm_error *err)
{
    return put_file(path, &(struct gtm_fs_part){data, len}, 1, mode, NEW, err);
}

int gtm_fs_write_parts(const char *path, const struct gtm_fs_part *parts, size_t count, mode_t mode,
                       struct gtm_error *err)
{
    return put_file(path, parts, count, mode, ATOMIC, err);
}

/* mkdir that accepts an existing folder; an errno value. */
static int make_dir(const char *path, mode_t mode)
{
    if (mkdir(path, mode) == 0)
        return 0;
    int errnum = errno;
    struct stat st;
    if (stat(path, &st) == 0)
        return S_ISDIR(st.st_mode) ? 0 : ENOTDIR;
    return errnum;
}

int gtm_fs_mkdirs(const char *path, mode_t mode, struct gtm_error *err)
{
    if (path[0] == '\0')
        return gtm_error_set(err, GTM_EINVAL, "empty folder name");
    char *copy = gtm_strdup(path);
    if (!copy)
        return fail_path(err, ENOMEM, "cannot create the folder", path);
    size_t len = strlen(copy);
    while (len > 1 && copy[len - 1] == '/')
        copy[--len] = '\0';
    int errnum = 0;
    for (char *p = copy + 1; errnum == 0 && *p; p++) {
        if (*p != '/')
            continue;
        *p = '\0';
        errnum = make_dir(copy, 0755);
        *p = '/';
    }
    if (errnum == 0)
        errnum = make_dir(copy, mode);
    gtm_free(copy);
    return errnum ? fail_path(err, errnum, "cannot create the folder", path) : GTM_OK;
}

int gtm_fs_close(int fd)
{
    if (fd >= 0)
        close(fd);
    return -1;
}

char *gtm_fs_join(const char *dir, const char *path)
{
    if (path[0] == '/' || dir[0] == '\0')
        return gtm_strdup(path);
    size_t len = strlen(dir);
    return gtm_asprintf("%s%s%s", dir, dir[len - 1] == '/' ? "" : "/", path);
}

char *gtm_fs_dirname(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash)
        return gtm_strdup(".");
    while (slash > path && slash[-1] == '/')
        slash--;
    return slash == path ? gtm_strdup("/") : gtm_strndup(path, (size_t)(slash - path));
}
