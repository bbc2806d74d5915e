/* SPDX-License-Identifier: Apache-2.0
 *
 * The folder of a store. See store_file_dir.h.
 */
#include "gtm/coord/store_file_dir.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/coord/store_file.h"
#include "gtm/coord/store_file_changes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ASIDE_TRIES 100   /* damaged files within one second */
#define OLD_MS      60000 /* the kernel has written it out by then, whatever the disk said */

static int fail_path(struct gtm_error *err, int errnum, const char *path, const char *what)
{
    return gtm_error_at(err, gtm_err_from_errno(errnum), path, 0, 0, "%s: %s", what,
                        strerror(errnum));
}

/* gtm_fs_write_atomic names its temporary file ".<name>.XXXXXX"; under the lock nobody else can be
 * writing one. */
static void remove_leftovers(const char *data_dir)
{
    static const char *const names[] = {"." GTM_STORE_FILE_NAME ".", "." GTM_STORE_CACHE_FILE ".",
                                        "." COORD__CHANGES_FILE "."};
    DIR *dir = opendir(data_dir);
    if (!dir)
        return; /* costs only space */
    const struct dirent *entry;
    while ((entry = readdir(dir)) != NULL)
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
            if (strncmp(entry->d_name, names[i], strlen(names[i])) == 0 &&
                strlen(entry->d_name) == strlen(names[i]) + 6)
                unlinkat(dirfd(dir), entry->d_name, 0);
    closedir(dir);
}

/* Whoever finds the folder locked reads from the file who holds it; where nobody can write (fd -1)
 * it may name one of long ago. */
static int lock_refused(int fd, const char *path, struct gtm_error *err)
{
    char pid[24];
    ssize_t n = fd >= 0 ? pread(fd, pid, sizeof(pid) - 1, 0) : 0;
    pid[n > 0 ? n : 0] = '\0';
    pid[strcspn(pid, "\n")] = '\0';
    if (pid[0] == '\0' || pid[strspn(pid, "0123456789")] != '\0')
        return gtm_error_at(err, GTM_ESTATE, path, 0, 0, "locked by another process");
    return gtm_error_at(err, GTM_ESTATE, path, 0, 0, "locked by another process (pid %s)", pid);
}

/* The lock holds without the number, which is a courtesy to people: a full disk is no reason to
 * refuse. */
static void write_pid(struct coord__dir *dir)
{
    char pid[24];
    int n = snprintf(pid, sizeof(pid), "%ld\n", (long)getpid());
    int fd = open(dir->lock_path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    dir->named = fd >= 0 && ftruncate(fd, 0) == 0 && pwrite(fd, pid, (size_t)n, 0) == n;
    if (fd >= 0 && !dir->named)
        (void)!ftruncate(fd, 0);
    gtm_fs_close(fd);
}

static int take_lock(struct coord__dir *dir, struct gtm_error *err)
{
    int fd = open(dir->lock_path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600), errnum = errno;
    bool writable = fd >= 0;
    /* A lock needs no right to write: it tells on a read-only disk, too, who will save later. */
    if (fd < 0 && (errnum == EROFS || errnum == EACCES || errnum == EPERM))
        fd = open(dir->lock_path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0 && errnum == ELOOP) /* nobody's slip: what it points to must stay as it is */
        return gtm_error_at(err, GTM_EEXIST, dir->lock_path, 0, 0, "a link is in the lock's place");
    if (fd < 0)
        return fail_path(err, errnum, dir->lock_path, "cannot open the lock file");
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        int rc = errno == EWOULDBLOCK ? lock_refused(writable ? fd : -1, dir->lock_path, err)
                                      : fail_path(err, errno, dir->lock_path, "cannot lock");
        close(fd);
        return rc;
    }
    dir->lock_fd = fd;
    dir->had_lock = true;
    write_pid(dir);
    remove_leftovers(dir->path);
    return GTM_OK;
}

/* Another file, or none, lies where the lock was: whoever comes next gets a lock of his own. */
static bool lock_is_lost(const struct coord__dir *dir)
{
    struct stat here, held;
    if (stat(dir->lock_path, &here) != 0)
        return errno == ENOENT;
    return fstat(dir->lock_fd, &held) == 0 &&
           (here.st_dev != held.st_dev || here.st_ino != held.st_ino);
}

/* --- the snapshot --- */

static struct stat look(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st : (struct stat){0};
}

/* The device may have another number when its disk was mounted again. */
static bool same_file(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

int coord__dir_move_aside(const char *path, const struct gtm_error *why, const char *instead,
                          struct gtm_error *ret_damage, struct gtm_error *err)
{
    char when[GTM_TIME_TEXT_BYTES];
    gtm_time_format(gtm_wall_ms(gtm_clock_system()), when);
    when[strcspn(when, ".")] = '\0';
    for (int i = 0; i < ASIDE_TRIES; i++) {
        char *aside = i == 0 ? gtm_asprintf("%s.damaged-%sZ", path, when)
                             : gtm_asprintf("%s.damaged-%sZ-%d", path, when, i);
        if (!aside)
            return gtm_error_nomem(err);
        /* link fails where the name is taken; rename would destroy an earlier find. */
        int rc = GTM_OK, errnum = link(path, aside) == 0 ? 0 : errno;
        if (errnum == 0 && unlink(path) != 0)
            errnum = errno;
        if (errnum == 0)
            gtm_error_at(ret_damage, GTM_ECORRUPT, path, why->line, why->col,
                         "%s; moved aside to %s, %s", why->text, aside, instead);
        else if (errnum != EEXIST)
            rc = fail_path(err, errnum, path, "damaged, and cannot be moved aside");
        gtm_free(aside);
        if (errnum != EEXIST)
            return rc;
    }
    return gtm_error_at(err, GTM_EEXIST, path, 0, 0, "damaged, and every name aside is taken");
}

static int move_aside(const struct coord__dir *dir, struct gtm_error *ret_damage,
                      struct gtm_error *err)
{
    char when[GTM_TIME_TEXT_BYTES],
        instead[GTM_TIME_TEXT_BYTES + 48] = "starting with an empty store";
    if (dir->earlier && dir->same)
        snprintf(instead, sizeof(instead), "going on with its copy");
    else if (dir->earlier)
        snprintf(instead, sizeof(instead), "going on with what was saved at %s",
                 gtm_time_format(dir->earlier_ms, when));
    return coord__dir_move_aside(dir->snapshot, &dir->left, instead, ret_damage, err);
}

static int64_t written_ms(const char *path)
{
    struct stat st = look(path);
    return (int64_t)st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;
}

enum { COPY = 0, BEFORE, OLDER };

/* The name of one of those from before, new; NULL when there are no more, or no memory. */
static char *earlier_path(const struct coord__dir *dir, size_t i)
{
    static const char *const endings[] = {"copy", "before", "older"};
    return i < sizeof(endings) / sizeof(endings[0])
               ? gtm_asprintf("%s.%s", dir->snapshot, endings[i])
               : NULL;
}

static int read_one(const char *path, size_t max_bytes, coord__dir_parse_fn *parse, void *ctx,
                    struct gtm_error *err)
{
    char *text;
    size_t len;
    struct gtm_error why = {0};
    int rc = gtm_fs_read(path, max_bytes, &text, &len, err);
    if (rc != GTM_OK)
        return rc;
    rc = parse(ctx, text, len, &why);
    gtm_free(text);
    if (rc != GTM_OK)
        gtm_error_at(err, rc, path, why.line, why.col, "%s",
                     why.text[0] ? why.text : gtm_err_text(rc));
    return rc;
}

/* GTM_ENOMEM, else GTM_OK. */
static int load_earlier(struct coord__dir *dir, size_t max_bytes, coord__dir_parse_fn *parse,
                        void *ctx, struct gtm_error *err)
{
    char *path;
    for (size_t i = 0; (path = earlier_path(dir, i)) != NULL; i++) {
        int rc = read_one(path, max_bytes, parse, ctx, err);
        if (rc == GTM_OK) {
            dir->earlier = path;
            dir->same = i == COPY;
            dir->earlier_ms = written_ms(path);
            return GTM_OK;
        }
        gtm_free(path);
        if (rc == GTM_ENOMEM)
            return rc;
    }
    return GTM_OK;
}

int coord__dir_load(struct coord__dir *dir, size_t max_bytes, coord__dir_parse_fn *parse, void *ctx,
                    struct gtm_error *err)
{
    struct gtm_error why = {0};
    dir->known = look(dir->snapshot);
    int rc = read_one(dir->snapshot, max_bytes, parse, ctx, &why);
    if (rc == GTM_OK || rc == GTM_ENOTFOUND)
        return GTM_OK;
    if (rc == GTM_ENOMEM || (dir->taken && rc != GTM_ECORRUPT)) {
        *err = why;
        return rc;
    }
    dir->left = why;
    dir->left.code = rc;
    if (rc == GTM_ECORRUPT)
        return load_earlier(dir, max_bytes, parse, ctx, err);
    gtm_error_set(&dir->left, rc, "it could not be read at the start (%.200s)", why.text);
    return GTM_OK;
}

/* Written here, though the folder went away before it could be looked at? */
static bool is_last_written(const struct coord__dir *dir)
{
    char head[sizeof(dir->head)] = "";
    int fd = dir->head[0] ? open(dir->snapshot, O_RDONLY | O_CLOEXEC) : -1;
    bool same = fd >= 0 && read(fd, head, sizeof(head) - 1) > 0 && strcmp(head, dir->head) == 0;
    gtm_fs_close(fd);
    return same;
}

/* Gets the lock, or again when it was lost. What was written there meanwhile is not ours. */
static int hold_lock(struct coord__dir *dir, struct gtm_error *err)
{
    if (dir->lock_fd >= 0 && !lock_is_lost(dir)) {
        if (!dir->named)
            write_pid(dir);
        return GTM_OK;
    }
    dir->lock_fd = gtm_fs_close(dir->lock_fd);
    /* A folder that was there and is gone is not made anew: it may be a disk that is away. */
    int rc = dir->had_lock ? GTM_OK : gtm_fs_mkdirs(dir->path, 0750, err);
    if (rc == GTM_OK)
        rc = take_lock(dir, err);
    struct stat now = look(dir->snapshot);
    if (rc == GTM_OK && dir->left.code == GTM_OK && !same_file(&now, &dir->known) &&
        !is_last_written(dir))
        gtm_error_set(&dir->left, GTM_ESTATE, "it is not the one that this process has read");
    return rc;
}

int coord__dir_lock(struct coord__dir *dir)
{
    return hold_lock(dir, NULL) == GTM_OK ? dir->lock_fd : -1;
}

int coord__dir_ready(struct coord__dir *dir, struct gtm_error *ret_damage, struct gtm_error *err)
{
    struct stat st;
    int rc = hold_lock(dir, err);
    if (rc != GTM_OK || dir->left.code == GTM_OK)
        return rc;
    if (lstat(dir->snapshot, &st) == 0 || errno != ENOENT) {
        if (dir->left.code != GTM_ECORRUPT)
            return gtm_error_at(err, dir->left.code, dir->snapshot, 0, 0,
                                "%.250s: what it holds is not active, and nothing is saved over "
                                "it; restart gtmd when it can be read, or move it away",
                                dir->left.text);
        rc = move_aside(dir, ret_damage, err);
        /* Whoever starts before anything is saved finds it. */
        if (rc == GTM_OK && dir->earlier && link(dir->earlier, dir->snapshot) == 0)
            dir->known = look(dir->snapshot);
    }
    if (rc == GTM_OK)
        dir->left = (struct gtm_error){0};
    return rc;
}

/* The snapshot goes on under another name, before a new one takes its own. What cannot be kept so
 * (a file system without links) is lost only when the new one is, too. */
static void keep_earlier(const struct coord__dir *dir)
{
    char *before = earlier_path(dir, BEFORE), *older = earlier_path(dir, OLDER);
    char *copy = earlier_path(dir, COPY);
    char *link_path = gtm_asprintf("%s/.%s.before", dir->path, strrchr(dir->snapshot, '/') + 1);
    struct stat now = look(dir->snapshot), last = before ? look(before) : now;
    if (before && older && link_path && now.st_ino && now.st_ino != last.st_ino) {
        if (last.st_ino && gtm_wall_ms(gtm_clock_system()) - written_ms(before) > OLD_MS)
            (void)!rename(before, older);
        (void)!unlink(link_path);
        if (link(dir->snapshot, link_path) == 0)
            (void)!rename(link_path, before);
    }
    if (copy)
        (void)!unlink(copy); /* it would not be the same any more */
    gtm_free(copy);
    gtm_free(link_path);
    gtm_free(older);
    gtm_free(before);
}

/* Room for the next try. */
static void drop_earlier(const struct coord__dir *dir)
{
    char *path;
    for (size_t i = 0; (path = earlier_path(dir, i)) != NULL; i++) {
        (void)!unlink(path);
        gtm_free(path);
    }
}

int coord__dir_write(struct coord__dir *dir, const char *text, size_t len, struct gtm_error *err)
{
    struct gtm_error damage = {0};
    int rc = coord__dir_ready(dir, &damage, err);
    if (damage.code)
        gtm_log_error(GTM_LOG_ERROR, "store", "a damaged snapshot is out of the way", &damage);
    if (rc != GTM_OK)
        return rc;
    keep_earlier(dir);
    snprintf(dir->head, sizeof(dir->head), "%.*s", (int)(len < 159 ? len : 159), text);
    rc = gtm_fs_write_atomic(dir->snapshot, text, len, 0600, err);
    struct stat now = look(dir->snapshot);
    if (rc == GTM_OK || now.st_ino) /* also when it failed: it may be there all the same */
        dir->known = now;           /* else the whole folder may be away, and come back */
    if (rc == GTM_ENOSPACE)
        drop_earlier(dir);
    return rc;
}

bool coord__dir_changed(const struct coord__dir *dir)
{
    struct stat now = look(dir->snapshot);
    return dir->lock_fd >= 0 && dir->left.code == GTM_OK && now.st_ino &&
           !same_file(&now, &dir->known);
}

void coord__dir_rest(struct coord__dir *dir, size_t max_bytes)
{
    char *copy = earlier_path(dir, COPY), *text = NULL;
    size_t len = 0;
    struct stat now = look(dir->snapshot), there = copy ? look(copy) : now;
    if (copy && dir->lock_fd >= 0 && dir->left.code == GTM_OK && now.st_ino &&
        same_file(&now, &dir->known) && (!there.st_ino || there.st_ino == now.st_ino) &&
        gtm_fs_read(dir->snapshot, max_bytes, &text, &len, NULL) == GTM_OK)
        (void)!gtm_fs_write_atomic(copy, text, len, 0600, NULL);
    gtm_free(text);
    gtm_free(copy);
}

/* --- opening and closing --- */

static int check_sent(struct coord__dir *dir, struct gtm_error *err)
{
    struct stat here, sent;
    if (stat(dir->lock_path, &here) != 0 || fstat(dir->lock_fd, &sent) != 0 ||
        here.st_dev != sent.st_dev || here.st_ino != sent.st_ino ||
        flock(dir->lock_fd, LOCK_EX | LOCK_NB) != 0)
        return gtm_error_at(err, GTM_EINVAL, dir->lock_path, 0, 0,
                            "the lock that was sent is another one");
    write_pid(dir);
    return GTM_OK;
}

int coord__dir_open(struct coord__dir *dir, const char *data_dir, const char *name, int lock_fd,
                    struct gtm_error *err)
{
    *dir = (struct coord__dir){.path = gtm_strdup(data_dir),
                               .lock_path = gtm_fs_join(data_dir, GTM_STORE_FILE_LOCK),
                               .snapshot = gtm_fs_join(data_dir, name),
                               .lock_fd = lock_fd,
                               .taken = lock_fd >= 0,
                               .had_lock = lock_fd >= 0};
    if (!dir->path || !dir->lock_path || !dir->snapshot)
        return gtm_error_nomem(err);
    if (dir->taken)
        return check_sent(dir, err);
    int rc = gtm_fs_mkdirs(data_dir, 0750, err);
    if (rc == GTM_EINVAL)
        return rc;
    if (rc == GTM_OK)
        rc = take_lock(dir, err);
    return rc == GTM_ESTATE || rc == GTM_EEXIST || rc == GTM_ENOMEM ? rc : GTM_OK;
}

int gtm_store_file_lock(const char *data_dir, int *ret_fd, struct gtm_error *err)
{
    struct coord__dir dir;
    int rc = coord__dir_open(&dir, data_dir, GTM_STORE_FILE_NAME, -1, err);
    *ret_fd = dir.lock_fd;
    dir.lock_fd = -1;
    coord__dir_close(&dir);
    return rc == GTM_OK && *ret_fd < 0 ? err->code : rc;
}

void coord__dir_close(struct coord__dir *dir)
{
    dir->lock_fd = gtm_fs_close(dir->lock_fd);
    gtm_free(dir->path);
    gtm_free(dir->lock_path);
    gtm_free(dir->snapshot);
    gtm_free(dir->earlier);
    dir->path = dir->lock_path = dir->snapshot = dir->earlier = NULL;
}
