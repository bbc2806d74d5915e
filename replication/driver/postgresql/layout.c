/* SPDX-License-Identifier: Apache-2.0
 *
 * Which entries of a data folder are the database, and how they get into the work folder and out
 * of it. See rejoin_int.h.
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/fs.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum pg_entry pg_entry_kind(const char *name)
{
    static const char *const database[] = {
        "PG_VERSION", "backup_label", "base", "global", "pg_commit_ts", "pg_dynshmem", "pg_logical",
        "pg_multixact", "pg_notify", "pg_replslot", "pg_serial", "pg_snapshots", "pg_stat",
        "pg_subtrans", "pg_tblspc", "pg_twophase", "pg_xact",
        /* Extensions that keep data of their own there. */
        "cstore_fdw", "orioledb_*", "pg_tde", NULL};
    static const char *const stale[] = {
        ".s.PGSQL.*",     "backup.manifest", "backup_label.old", "backup_manifest", "gtm.restored",
        "postmaster.pid", "promote",         "recovery.signal",  "tablespace_map*", NULL};
    static const char *const fixed[] = {
        PG_WORK,  "current_logfiles", "lost+found",     "pg_stat_tmp",
        "pg_wal", "postmaster.opts",  "standby.signal", NULL};
    if (repl_matches(name, database))
        return PG_ENTRY_DATABASE;
    if (repl_matches(name, stale))
        return PG_ENTRY_STALE;
    return repl_matches(name, fixed) ? PG_ENTRY_FIXED : PG_ENTRY_HOST;
}

bool pg_is_folder(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* A bind mount may have its parent's device. Linux tells those since 5.8. */
bool pg_is_mount(const char *path)
{
    struct stat own, parent;
    struct statx more;
    if (lstat(path, &own) != 0 || !S_ISDIR(own.st_mode))
        return false;
    return (stat(pg_path("%s/..", path).s, &parent) == 0 && parent.st_dev != own.st_dev) ||
           (statx(AT_FDCWD, path, 0, 0, &more) == 0 && more.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

bool pg_move(struct pg *pg, const char *from, const char *to)
{
    return pg_remove(pg, to) && (rename(from, to) == 0 || pg_fail_errno(pg, "move", from));
}

struct pg_path pg_link_target(const char *path)
{
    struct pg_path target = {""};
    ssize_t len = readlink(path, target.s, sizeof(target.s) - 1);
    if (len == (ssize_t)sizeof(target.s) - 1)
        target.s[0] = '\0';
    return target;
}

bool pg_put_link(struct pg *pg, const char *target, const char *to)
{
    struct pg_path fresh = pg_path("%s" PG_NEW_LINK, to);
    if (pg_same(pg_link_target(to).s, target))
        return pg_remove(pg, fresh.s);
    return pg_remove(pg, fresh.s) && (!pg_is_folder(to) || pg_remove(pg, to)) &&
           ((symlink(target, fresh.s) == 0 && rename(fresh.s, to) == 0) ||
            pg_fail_errno(pg, "create", to));
}

/* A new volume has lost+found, and its owner may have prepared pg_wal. What lies in that one is
 * checked when it is claimed. */
static bool is_on_new_volume(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    return pg_same(name, "lost+found") || pg_same(name, "pg_wal") ||
           pg_fail(pg, GTM_EEXIST, "there is %s", path);
}

bool pg_holds_nothing(struct pg *pg)
{
    return pg_each_file(pg, pg->data, is_on_new_volume, NULL);
}

static bool note_mount(struct pg *pg, const char *path, const char *name, void *ret)
{
    (void)pg;
    if (pg_entry_kind(name) == PG_ENTRY_DATABASE && pg_is_mount(path))
        *(struct pg_path *)ret = pg_path("%s", path);
    return true;
}

struct pg_path pg_mounted_part(struct pg *pg)
{
    struct pg_path found = {""};
    pg_each_file(pg, pg->data, note_mount, &found);
    return found;
}

/* The server starts only with one of two modes, and the tools give new files that of the folder. */
/* Creates the data folder and an empty work folder. */
static bool make_work(struct pg *pg)
{
    struct pg_path work = pg_in_data(pg, PG_WORK);
    struct stat st;
    if (gtm_fs_mkdirs(pg->data, 0700, &pg->err) != 0 || !pg_remove(pg, work.s))
        return false;
    mode_t mode = stat(pg->data, &st) == 0 && (st.st_mode & 0777) == 0750 ? 0750 : 0700;
    return (chmod(pg->data, mode) == 0 || pg_fail_errno(pg, "protect", pg->data)) &&
           ((mkdir(work.s, mode) == 0 && chmod(work.s, mode) == 0) ||
            pg_fail_errno(pg, "create", work.s));
}

static bool move_database(struct pg *pg, const char *path, const char *name, void *folder)
{
    return pg_entry_kind(name) != PG_ENTRY_DATABASE ||
           pg_move(pg, path, pg_path("%s/%s", (const char *)folder, name).s);
}

bool pg_stage(struct pg *pg)
{
    struct pg_path work = pg_in_data(pg, PG_WORK);
    return make_work(pg) && pg_each_file(pg, pg->data, move_database, work.s);
}

static bool remove_kind(struct pg *pg, const char *path, const char *name, void *kind)
{
    return pg_entry_kind(name) != *(const enum pg_entry *)kind || pg_remove(pg, path);
}

/* Hours may have passed since the server was stopped, and init or a person may have started it. */
static bool discard_database(struct pg *pg)
{
    if (!pg_find_postmaster(pg))
        return false;
    if (pg->postmaster)
        return pg_fail(pg, GTM_ESTATE,
                       "somebody has started its server (process %d), so its data is not deleted: "
                       "leave it stopped",
                       pg->postmaster);
    /* Without its control file nobody can start what is half removed. */
    return pg_remove(pg, pg_in_data(pg, "global/pg_control").s) &&
           pg_each_file(pg, pg->data, remove_kind, &(enum pg_entry){PG_ENTRY_DATABASE});
}

bool pg_discard(struct pg *pg, enum pg_files which)
{
    return (!(which & PG_OLD_FILES) || discard_database(pg)) && pg_discard_wal(pg, which) &&
           pg_discard_tablespaces(pg, which) && (!(which & PG_WORK_FILES) || make_work(pg));
}

bool pg_unstage(struct pg *pg)
{
    return pg_each_file(pg, pg_in_data(pg, PG_WORK).s, move_database, pg->data) &&
           pg_unstage_volumes(pg);
}

bool pg_drop_stale_files(struct pg *pg)
{
    struct pg_path statistics = pg_in_data(pg, "pg_stat_tmp");
    return pg_each_file(pg, pg->data, remove_kind, &(enum pg_entry){PG_ENTRY_STALE}) &&
           (pg_exists(statistics.s) || gtm_fs_mkdirs(statistics.s, 0700, &pg->err) == 0);
}

/* One call for each file system is much quicker than the tools' one for each file. */
static bool sync_volume(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)name, (void)ctx;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return pg_fail_errno(pg, "open", path);
    bool ok = syncfs(fd) == 0 || pg_fail_errno(pg, "sync", path);
    close(fd);
    return ok;
}

bool pg_sync_volumes(struct pg *pg)
{
    return sync_volume(pg, pg->data, NULL, NULL) &&
           sync_volume(pg, pg_in_data(pg, "pg_wal").s, NULL, NULL) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, sync_volume, NULL);
}
