/* SPDX-License-Identifier: Apache-2.0
 *
 * File helpers, and what the data folder and the state folder show without a server.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define TEXT_BYTES_MAX (16u << 20)
#define COPY_BYTES_MAX (1u << 30) /* the largest WAL segment */
#define VERSION_MIN    13

struct pg_path pg_path(const char *fmt, ...)
{
    struct pg_path path;
    va_list args;
    va_start(args, fmt);
    if ((size_t)vsnprintf(path.s, sizeof(path.s), fmt, args) >= sizeof(path.s))
        path.s[0] = '\0';
    va_end(args);
    return path;
}

struct pg_path pg_in_data(const struct pg *pg, const char *name)
{
    return pg_path("%s/%s", pg->data, name);
}

struct pg_path pg_in_state(const struct pg *pg, const char *name)
{
    return pg_path("%s/%s", pg->state, name);
}

bool pg_fail_errno(struct pg *pg, const char *what, const char *path)
{
    int number = errno;
    return pg_fail(pg, gtm_err_from_errno(number), "cannot %s %s: %s", what, path,
                   strerror(number));
}

uint64_t pg_free_bytes(const char *path)
{
    struct statvfs disk;
    return statvfs(path, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : 0;
}

bool pg_exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
}

bool pg_is_same_place(const char *a, const char *b)
{
    char first[PATH_MAX], second[PATH_MAX];
    return *a && *b &&
           (pg_same(a, b) || (realpath(a, first) && realpath(b, second) && pg_same(first, second)));
}

char *pg_read(struct pg *pg, const char *path)
{
    struct gtm_error err = {0};
    char *text = NULL;
    if (gtm_fs_read(path, TEXT_BYTES_MAX, &text, NULL, &err) == GTM_ENOTFOUND)
        text = gtm_strdup("");
    if (!text)
        pg->err = err;
    return text;
}

bool pg_file_equals(const char *path, const char *data, size_t len)
{
    char *old = NULL;
    size_t old_len;
    bool same = gtm_fs_read(path, len, &old, &old_len, NULL) == 0 && old_len == len &&
                memcmp(old, data, len) == 0;
    gtm_free(old);
    return same;
}

bool pg_file_is(const char *path, const char *text)
{
    return pg_file_equals(path, text, strlen(text));
}

static bool write_if_changed(struct pg *pg, const char *path, const char *data, size_t len)
{
    struct stat st;
    mode_t mode = stat(path, &st) == 0 ? st.st_mode & 0777 : 0600;
    return pg_file_equals(path, data, len) ||
           gtm_fs_write_atomic(path, data, len, mode, &pg->err) == 0;
}

bool pg_write(struct pg *pg, const char *path, const char *text)
{
    char real[PATH_MAX]; /* a link stays one */
    return write_if_changed(pg, realpath(path, real) ? real : path, text, strlen(text));
}

bool pg_copy(struct pg *pg, const char *from, const char *to)
{
    char *data = NULL;
    size_t len;
    bool ok = gtm_fs_read(from, COPY_BYTES_MAX, &data, &len, &pg->err) == 0 &&
              write_if_changed(pg, to, data, len);
    gtm_free(data);
    return ok;
}

bool pg_sync(struct pg *pg, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return pg_fail_errno(pg, "open", path);
    bool ok = fsync(fd) == 0 || errno == EINVAL || pg_fail_errno(pg, "sync", path);
    close(fd);
    return ok;
}

bool pg_each_file(struct pg *pg, const char *folder,
                  bool (*visit)(struct pg *pg, const char *path, const char *name, void *ctx),
                  void *ctx)
{
    DIR *dir = opendir(folder);
    if (!dir)
        return errno == ENOENT || pg_fail_errno(pg, "read", folder);
    bool ok = true;
    while (ok) {
        errno = 0;
        const struct dirent *entry = readdir(dir);
        if (!entry) {
            ok = !errno || pg_fail_errno(pg, "read", folder);
            break;
        }
        if (!pg_same(entry->d_name, ".") && !pg_same(entry->d_name, ".."))
            ok = visit(pg, pg_path("%s/%s", folder, entry->d_name).s, entry->d_name, ctx);
    }
    closedir(dir);
    return ok;
}

static bool fail_on_entry(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)name, (void)ctx;
    return pg_fail(pg, GTM_EEXIST, "there is %s", path);
}

bool pg_is_empty(struct pg *pg, const char *folder)
{
    return pg_each_file(pg, folder, fail_on_entry, NULL);
}

static int remove_found(const char *path, const struct stat *st, int kind, struct FTW *walk)
{
    (void)st, (void)kind;
    return walk->level ? remove(path) : 0;
}

bool pg_clear(struct pg *pg, const char *folder)
{
    char real[PATH_MAX];
    if (!realpath(folder, real))
        return errno == ENOENT || pg_fail_errno(pg, "find", folder);
    return nftw(real, remove_found, 16, FTW_DEPTH | FTW_PHYS) == 0 ||
           pg_fail_errno(pg, "empty", folder);
}

bool pg_remove(struct pg *pg, const char *path)
{
    struct stat st;
    if (lstat(path, &st) == 0 && S_ISDIR(st.st_mode) && !pg_clear(pg, path))
        return false;
    return remove(path) == 0 || errno == ENOENT || pg_fail_errno(pg, "remove", path);
}

enum pg_torn pg_torn(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, "torn");
    if (!pg_exists(path.s))
        return PG_WHOLE;
    return pg_file_is(path.s, "copied\n") ? PG_COPIED : PG_COPYING;
}

bool pg_set_torn_as(struct pg *pg, const char *text)
{
    return pg_write(pg, pg_in_state(pg, "folder").s, pg->data) &&
           pg_write(pg, pg_in_state(pg, "torn").s, text);
}

bool pg_set_torn(struct pg *pg, enum pg_torn torn)
{
    struct pg_path path = pg_in_state(pg, "torn");
    if (torn == PG_WHOLE)
        return pg_remove(pg, path.s) && pg_sync(pg, pg->state);
    return pg_set_torn_as(pg, torn == PG_COPIED ? "copied\n" : "copying\n");
}

static bool read_version(struct pg *pg)
{
    char *text = pg_read(pg, pg_in_data(pg, "PG_VERSION").s);
    if (!text)
        return false;
    pg->version = (unsigned)strtoul(text, NULL, 10);
    gtm_free(text);
    if (!pg->version)
        return pg_fail(pg, GTM_EINVAL,
                       "%s is neither empty nor a data folder of PostgreSQL: name the folder that "
                       "has PG_VERSION",
                       pg->data);
    if (pg->version < VERSION_MIN)
        return pg_fail(pg, GTM_EUNSUPPORTED, "%s is of PostgreSQL %u: upgrade it to %d or later",
                       pg->data, pg->version, VERSION_MIN);
    return true;
}

/* pg_upgrade starts both servers itself, and relies on nobody else writing to them. */
static bool is_being_upgraded(struct pg *pg)
{
    char *options = pg->postmaster ? pg_read(pg, pg_in_data(pg, "postmaster.opts").s) : NULL;
    bool is = options && strstr(options, PG_BINARY_UPGRADE);
    gtm_free(options);
    return is;
}

bool pg_read_folder(struct pg *pg)
{
    struct stat st;
    pg->control = (struct pg_control){0};
    pg->empty = false;
    if (stat(pg->data, &st) != 0) {
        if (errno != ENOENT)
            return pg_fail_errno(pg, "read", pg->data);
    } else if (st.st_uid != geteuid()) {
        return pg_fail(
            pg, GTM_EDENIED,
            "%s belongs to user %u, and the agent runs as user %u: run it as the folder's owner",
            pg->data, st.st_uid, geteuid());
    }
    if (geteuid() == 0)
        return pg_fail(pg, GTM_EDENIED,
                       "PostgreSQL does not run as root: run the agent as the database's owner");
    if (!pg_find_postmaster(pg))
        return false;
    if (is_being_upgraded(pg))
        return pg_fail(pg, GTM_ESTATE, "pg_upgrade works on %s, so the agent stays out of it",
                       pg->data);
    if (read_version(pg) && pg_read_control(pg))
        return true;
    struct gtm_error why = pg->err;
    /* What half a copy left may go; what lies in a folder that was named since may not. */
    bool debris = pg_torn(pg) != PG_WHOLE && pg_file_is(pg_in_state(pg, "folder").s, pg->data);
    pg->empty = !pg->postmaster && why.code != GTM_EUNSUPPORTED && (debris || pg_holds_nothing(pg));
    pg->err = why;
    return pg->empty;
}
