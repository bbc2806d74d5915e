/* SPDX-License-Identifier: Apache-2.0
 *
 * The data folder during a rebuild. A copy needs it empty, so the old data waits in a hidden folder
 * within it until the server runs on the copy. That folder's name says what the other files are, so
 * each step can be repeated after a crash: beside MOVING they are old data, and beside OLD a copy.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define MOVING         ".gtm-moving"
#define OLD            ".gtm-old" /* also the ending of old logs, which may be on another volume */
#define OLD_LOGS       "old-logs" /* in the state folder: their paths, each with its NUL */
#define MEASURE_MS     1000u
#define MEASURE_PAUSES 200u /* so many times as long as the last measurement took */
#define COPY_PAUSES    10u  /* the same during a copy */

static bool is_named_by_option(struct ms *ms, const char *name)
{
    static const char *const options[] = {"file_key_management_filename",
                                          "file_key_management_filekey",
                                          "keyring_file_data",
                                          "ssl_ca",
                                          "ssl_cert",
                                          "ssl_key",
                                          "ssl_crl",
                                          "init_file",
                                          "ft_stopword_file"};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        struct ms_text value = ms_option(ms, options[i]);
        const char *path = value.s + (ms_begins(value.s, "FILE:") ? strlen("FILE:") : 0);
        if (ms_begins(path, ms->data))
            path += strlen(ms->data) + strspn(path + strlen(ms->data), "/");
        path += ms_begins(path, "./") ? 2 : 0;
        if (strcspn(path, "/") == strlen(name) && ms_begins(path, name))
            return true;
    }
    return false;
}

bool ms_is_hosts_file(struct ms *ms, const struct dirent *entry)
{
    const char *name = entry->d_name;
    if (name[0] != '.' && is_named_by_option(ms, name))
        return true;
    if (entry->d_type == DT_DIR) /* a schema may have any name */
        return name[0] == '.' || ms_same(name, "lost+found");
    static const char *const patterns[] = {
        ".*",        "lost+found",    "*.pem",           "*.crt",
        "*.key",     "my.cnf",        "mysqld-auto.cnf", "*keyring*",
        "mysqld.my", "debian-*.flag", "*_upgrade_info",  NULL};
    return repl_matches(name, patterns);
}

/* --- its size --- */

/* Binary, relay and redo logs, the doublewrite buffer and temporary tables are in no copy. */
static bool is_copied(const char *name)
{
    static const char *const patterns[] = {
        ".*", "*.[0-9][0-9][0-9][0-9][0-9][0-9]*", "ib_logfile?", "ibtmp?", "#innodb_*", "*.dblwr",
        NULL};
    return !repl_matches(name, patterns);
}

/* Takes fd. */
static uint64_t bytes_in(int fd, uint64_t (*of_folder)(int fd))
{
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    uint64_t bytes = 0;
    struct stat file;
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        const char *name = entry->d_name;
        if (!is_copied(name) || fstatat(fd, name, &file, 0) != 0)
            continue;
        bytes += S_ISDIR(file.st_mode) && of_folder
                     ? of_folder(openat(fd, name, O_RDONLY | O_CLOEXEC))
                     : (uint64_t)file.st_blocks * 512;
    }
    if (dir)
        closedir(dir);
    else
        gtm_fs_close(fd);
    return bytes;
}

static uint64_t bytes_in_schema(int fd)
{
    return bytes_in(fd, NULL);
}

static uint64_t primarys_bytes(const struct ms *ms)
{
    return ms->call->peers ? ms->call->peers->data_bytes : 0;
}

/* CLONE removes some of the empty server's files at its start, and keeps the others to its end. */
static void show_progress(struct ms *ms)
{
    if (ms->data_bytes < ms->empty_bytes)
        ms->empty_bytes = ms->data_bytes;
    uint64_t copied = ms->data_bytes - ms->empty_bytes, all = primarys_bytes(ms);
    unsigned percent = copied < all ? (unsigned)(100 * copied / all) : 99;
    if (all && ms->call->percent && percent > atomic_load(ms->call->percent))
        atomic_store(ms->call->percent, percent);
}

void ms_measure_data(struct ms *ms)
{
    uint64_t began_ms = gtm_boot_ms();
    struct stat redo;
    if (began_ms < ms->measure_ms)
        return;
    ms->data_bytes = bytes_in(open(ms->data, O_RDONLY | O_CLOEXEC), bytes_in_schema);
    ms->redo_bytes =
        stat(ms_text("%s/ib_logfile0", ms->data).s, &redo) == 0
            ? (uint64_t)redo.st_size
            : bytes_in_schema(open(ms_text("%s/#innodb_redo", ms->data).s, O_RDONLY | O_CLOEXEC));
    ms->measure_ms = began_ms + MEASURE_MS +
                     (ms->copying ? COPY_PAUSES : MEASURE_PAUSES) * (gtm_boot_ms() - began_ms);
    if (ms->copying)
        show_progress(ms);
}

bool ms_has_space_for_copy(const struct ms *ms)
{
    uint64_t bytes = ms->redo_bytes + (primarys_bytes(ms) ? primarys_bytes(ms) : ms->data_bytes);
    struct statvfs disk;
    return statvfs(ms->data, &disk) != 0 ||
           (uint64_t)disk.f_bavail * disk.f_frsize > bytes + bytes / 10;
}

/* --- moving and removing --- */

static int remove_one(const char *path, const struct stat *file, int kind, struct FTW *walk)
{
    (void)file;
    (void)kind;
    (void)walk;
    return remove(path);
}

bool ms_remove(struct ms *ms, const char *path)
{
    return nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT ||
           ms_fail(ms, GTM_EIO, "its agent cannot remove %s (%m): remove it by hand", path);
}

static bool remove_log(struct ms *ms, const char *path, void *unused)
{
    (void)ms;
    (void)unused;
    unlink(path);
    return true;
}

static struct ms_text data_path(const struct ms *ms, const char *name)
{
    return ms_text("%s/%s", ms->data, name);
}

static bool has_entry(const struct ms *ms, const char *name)
{
    return access(data_path(ms, name).s, F_OK) == 0;
}

static bool move_path(struct ms *ms, const char *from, const char *to)
{
    return rename(from, to) == 0 || errno == ENOENT ||
           ms_fail(ms, GTM_EIO, "its agent cannot move %s (%m): give it to the server's user",
                   from);
}

/* Comes before the saved state, which may be on another disk, says that the files are in place. */
static bool sync_folder(struct ms *ms)
{
    int fd = open(ms->data, O_RDONLY | O_CLOEXEC);
    bool good = (fd >= 0 && fsync(fd) == 0) ||
                ms_fail(ms, GTM_EIO, "its agent cannot flush %s (%m): check that disk", ms->data);
    gtm_fs_close(fd);
    return good;
}

static const char *const log_options[] = {"log_bin", "relay_log"};

static bool list_log(struct ms *ms, const char *path, void *list)
{
    (void)ms;
    gtm_buf_add(list, path, strlen(path) + 1);
    return true;
}

static void each_log_file(struct ms *ms, bool (*visit)(struct ms *ms, const char *path, void *arg),
                          void *arg)
{
    for (size_t i = 0; i < 2; i++) {
        ms_each_log(ms, log_options[i], false, visit, arg);
        if (ms_log_index(ms, log_options[i]).s[0])
            visit(ms, ms_log_index(ms, log_options[i]).s, arg);
    }
}

enum log_step { HIDE, RESTORE, REMOVE };

static bool handle_old_logs(struct ms *ms, enum log_step step)
{
    struct ms_text note = ms_text("%s/" OLD_LOGS, ms->state);
    char *list;
    size_t len;
    int rc = gtm_fs_read(note.s, MS_FILE_BYTES, &list, &len, &ms->err);
    if (rc != GTM_OK)
        return rc == GTM_ENOTFOUND;
    bool good = true;
    for (const char *path = list; good && path < list + len; path += strlen(path) + 1) {
        struct ms_text old = ms_text("%s" OLD, path);
        good = step == HIDE      ? move_path(ms, path, old.s)
               : step == RESTORE ? move_path(ms, old.s, path)
                                 : ms_remove(ms, old.s);
    }
    gtm_free(list);
    return good && (step == HIDE || ms_remove(ms, note.s));
}

/* The database's files go into that folder, or are removed if it is NULL. */
static bool clear_folder(struct ms *ms, const char *into)
{
    DIR *dir = opendir(ms->data);
    bool good = dir || ms_fail(ms, GTM_EIO, "its agent cannot read %s (%m)", ms->data);
    for (const struct dirent *entry; dir && good && (entry = readdir(dir));) {
        const char *name = entry->d_name;
        struct ms_text path = data_path(ms, name),
                       aside = ms_text("%s/" MS_ASIDE "/%s", ms->data, name);
        if (name[0] == '.' || ms_same(name, "lost+found"))
            continue;
        if (ms_is_hosts_file(ms, entry) && access(aside.s, F_OK) != 0)
            good = move_path(ms, path.s, aside.s);
        else
            good = into ? move_path(ms, path.s, ms_text("%s/%s/%s", ms->data, into, name).s)
                        : ms_remove(ms, path.s);
    }
    if (dir)
        closedir(dir);
    return good;
}

static bool keep_old_data(struct ms *ms)
{
    struct gtm_buf list = {0};
    each_log_file(ms, list_log, &list);
    bool good = (!list.failed || ms_fail(ms, GTM_ENOMEM, "out of memory")) &&
                gtm_fs_write_atomic(ms_text("%s/" OLD_LOGS, ms->state).s, list.len ? list.data : "",
                                    list.len, 0600, &ms->err) == GTM_OK;
    gtm_buf_fini(&list);
    return good && gtm_fs_mkdirs(data_path(ms, MOVING).s, 0700, &ms->err) == GTM_OK &&
           handle_old_logs(ms, HIDE) && clear_folder(ms, MOVING) &&
           move_path(ms, data_path(ms, MOVING).s, data_path(ms, OLD).s) && sync_folder(ms);
}

bool ms_empty_folder(struct ms *ms)
{
    gtm_invariant(ms->saved.torn && !ms->server.start_ticks,
                  "only a stopped member in a rebuild is emptied");
    if (gtm_fs_mkdirs(ms->data, 0750, &ms->err) != GTM_OK ||
        gtm_fs_mkdirs(data_path(ms, MS_ASIDE).s, 0700, &ms->err) != GTM_OK)
        return ms_fail(ms, GTM_EIO, "%s: create %s for the server's user", ms->err.text, ms->data);
    if (ms->saved.has_old_data && !has_entry(ms, OLD))
        return keep_old_data(ms);
    each_log_file(ms, remove_log, NULL);
    return clear_folder(ms, NULL);
}

static bool move_up(struct ms *ms, const char *name)
{
    struct ms_text folder = data_path(ms, name);
    DIR *dir = opendir(folder.s);
    bool good =
        dir || errno == ENOENT || ms_fail(ms, GTM_EIO, "its agent cannot read %s (%m)", folder.s);
    for (const struct dirent *entry; dir && good && (entry = readdir(dir));)
        if (entry->d_name[0] != '.')
            good = ms_remove(ms, data_path(ms, entry->d_name).s) &&
                   move_path(ms, ms_text("%s/%s", folder.s, entry->d_name).s,
                             data_path(ms, entry->d_name).s);
    if (dir)
        closedir(dir);
    rmdir(folder.s);
    return good;
}

bool ms_restore_hosts_files(struct ms *ms)
{
    return move_up(ms, MS_ASIDE);
}

bool ms_has_no_stale_data(struct ms *ms)
{
    const char *name = has_entry(ms, OLD) ? OLD : MOVING;
    return ms->saved.torn || !has_entry(ms, name) ||
           ms_fail(ms, GTM_EUNSUPPORTED, "an earlier rebuild has left data in %s: move it away",
                   data_path(ms, name).s);
}

/* In maintenance, or while no agent ran, an operator may have restored a backup in the copy's
 * place. */
static bool clear_copy(struct ms *ms)
{
    if (ms->copy_began_ms || !has_entry(ms, "mysql"))
        return ms_empty_folder(ms);
    struct ms_text name = ms_text(".gtm-found-%" PRId64, gtm_wall_ms(gtm_clock_system()));
    return gtm_fs_mkdirs(data_path(ms, MS_ASIDE).s, 0700, &ms->err) == GTM_OK &&
           gtm_fs_mkdirs(data_path(ms, name.s).s, 0700, &ms->err) == GTM_OK &&
           clear_folder(ms, name.s);
}

bool ms_restore_old_data(struct ms *ms)
{
    gtm_invariant(ms->saved.torn && !ms->server.start_ticks,
                  "old data replaces only an unfinished copy");
    if (has_entry(ms, OLD) &&
        !(clear_copy(ms) && move_path(ms, data_path(ms, OLD).s, data_path(ms, MOVING).s)))
        return false;
    return move_up(ms, MOVING) && ms_restore_hosts_files(ms) && handle_old_logs(ms, RESTORE) &&
           (!has_entry(ms, ".") || sync_folder(ms));
}

bool ms_remove_old_data(struct ms *ms)
{
    gtm_invariant(!ms->saved.torn, "old data goes only when the member has other data");
    struct ms_text kept = ms_text(MS_KEPT "%" PRId64, gtm_wall_ms(gtm_clock_system()));
    if (ms->saved.keeps_old_data && has_entry(ms, OLD) &&
        !move_path(ms, data_path(ms, OLD).s, data_path(ms, kept.s).s))
        return false;
    return ms_remove(ms, data_path(ms, OLD).s) && handle_old_logs(ms, REMOVE);
}
