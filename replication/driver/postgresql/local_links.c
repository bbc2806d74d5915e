/* SPDX-License-Identifier: Apache-2.0
 *
 * The links of local_int.h. They are relative, so that they also lead nowhere in a snapshot that is
 * mounted elsewhere on the same host.
 */
#include "replication/driver/postgresql/local_int.h"

#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define SIGNAL        "standby.signal"
#define HIDDEN        "hidden_from_server" /* the next start is likely to be like the last */
#define ACCESS_DENIED "42501"              /* an SQLSTATE */
#define LOCAL_SIGNAL  PG_LOCAL_FOLDER "/" SIGNAL

/* Without links in them, since the kernel resolves ".." in the real folder. */
struct real_paths {
    char data[PATH_MAX], state[PATH_MAX];
    struct pg_path local, parent, beside;
};

static bool find_real_paths(struct pg *pg, struct real_paths *ret)
{
    if (!realpath(pg->data, ret->data))
        return pg_fail_errno(pg, "find", pg->data);
    const char *name = basename(ret->data);
    ret->local = pg_path("%s/" PG_LOCAL_FOLDER, ret->data);
    ret->parent = pg_path("%.*s", (int)(name - ret->data - 1), ret->data);
    ret->beside = pg_path("%s/.%s.gtm", ret->parent.s, name);
    return realpath(pg->state, ret->state) || pg_fail_errno(pg, "find", pg->state);
}

/* The way from a folder to `rest` in another; both are absolute. */
static struct pg_path relative_path(const char *from, const char *to, const char *rest)
{
    struct pg_path way = {""};
    for (size_t len; *from; from += len, to += len) {
        len = 1 + strcspn(from + 1, "/");
        if (strncmp(from, to, len) != 0 || (to[len] && to[len] != '/'))
            break;
    }
    for (; *from; from++)
        if (*from == '/')
            way = pg_path("../%s", way.s);
    return pg_path("%s%s%s%s", way.s, to + (*to == '/'), *to ? "/" : "", rest);
}

static bool is_same_disk(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev;
}

/* Durable, and in one step. `spare` is a free name on the same file system. */
static bool put_link(struct pg *pg, struct pg_path path, struct pg_path target,
                     struct pg_path spare)
{
    struct pg_path had = {""};
    if (readlink(path.s, had.s, sizeof(had.s) - 1) > 0 && pg_same(had.s, target.s))
        return true;
    rmdir(path.s); /* pgbackrest restore --link-all makes an empty folder for a link's target */
    unlink(spare.s);
    if (symlink(target.s, spare.s) != 0 || rename(spare.s, path.s) != 0) {
        pg_fail_errno(pg, "create", path.s);
        unlink(spare.s);
        return false;
    }
    return pg_sync(pg, pg_path("%.*s", (int)(basename(path.s) - path.s), path.s).s);
}

bool pg_signal_is_link(const struct pg *pg)
{
    struct stat st;
    return lstat(pg_in_data(pg, SIGNAL).s, &st) == 0 && S_ISLNK(st.st_mode);
}

bool pg_links_are_hidden(const struct pg *pg)
{
    return pg->links_hidden || pg_exists(pg_in_state(pg, HIDDEN).s);
}

void pg_check_links(struct pg *pg)
{
    struct real_paths at;
    if (!pg->session.conn || pg->links_checked_for == pg->postmaster ||
        !repl_same_file(pg_in_state(pg, "local").s, pg_in_data(pg, PG_LOCAL_FOLDER).s) ||
        !find_real_paths(pg, &at))
        return;
    pg->sqlstate[0] = '\0';
    PGresult *r = pg_sql(pg, "SELECT (pg_stat_file($1, true)).isdir AS found",
                         relative_path(at.data, at.state, "local").s);
    if (r || pg_same(pg->sqlstate, ACCESS_DENIED)) {
        pg->links_checked_for = pg->postmaster;
        pg->links_hidden = !pg_flag(r, 0, "found");
        if (pg->links_hidden)
            pg_write(pg, pg_in_state(pg, HIDDEN).s, "");
        else
            unlink(pg_in_state(pg, HIDDEN).s);
    }
    PQclear(r);
}

bool pg_is_linked(const struct pg *pg)
{
    return !pg_links_are_hidden(pg) &&
           repl_same_file(pg_in_data(pg, PG_LOCAL_LINK).s, pg_in_data(pg, PG_LOCAL_SETTINGS).s);
}

bool pg_make_local_folder(struct pg *pg)
{
    struct pg_path folder = pg_in_data(pg, PG_LOCAL_FOLDER);
    if (mkdir(folder.s, 0700) == 0)
        return pg_sync(pg, pg_in_data(pg, "global").s);
    return errno == EEXIST || pg_fail_errno(pg, "create", folder.s);
}

static bool link_settings(struct pg *pg, struct real_paths *at)
{
    struct statfs disk;
    if (!pg_make_local_folder(pg) || !find_real_paths(pg, at))
        return false;
    if (statfs(at->state, &disk) == 0 && disk.f_type == TMPFS_MAGIC &&
        !is_same_disk(at->state, at->data))
        return pg_fail(pg, GTM_EINVAL, "%s is in memory, and would be lost at a reboot", pg->state);
    if (!put_link(pg, pg_in_state(pg, "local"), at->local, pg_in_state(pg, "local.new")))
        return false;
    pg_check_links(pg);
    if (pg_links_are_hidden(pg))
        return pg_fail(pg, GTM_EDENIED, "the server cannot see %s: check its unit and SELinux",
                       pg->state);
    return put_link(pg, pg_in_data(pg, PG_LOCAL_LINK),
                    relative_path(at->local.s, at->state, "local/settings"),
                    pg_in_data(pg, PG_LOCAL_FOLDER "/link.new"));
}

bool pg_make_links(struct pg *pg)
{
    struct real_paths at;
    return link_settings(pg, &at);
}

bool pg_remove_links(struct pg *pg)
{
    struct real_paths at = {0};
    find_real_paths(pg, &at); /* the state folder may be gone */
    unlink(at.beside.s);
    unlink(pg_in_state(pg, "local").s);
    return pg_remove(pg, pg_in_data(pg, PG_LOCAL_LINK).s) &&
           pg_remove(pg, pg_in_data(pg, PG_LOCAL_SETTINGS).s);
}

/* pgbackrest restore --link-all creates the folder that a link's text names, and fails if it may
 * not. On a host without gtm it cannot create the state folder, but it can create one beside the
 * data folder. So the link goes by that place, if the place is as durable as the data. */
static struct pg_path signal_link_target(struct pg *pg, const struct real_paths *at)
{
    if (is_same_disk(at->parent.s, at->data) &&
        put_link(pg, at->beside, relative_path(at->parent.s, at->state, "local"),
                 pg_path("%s.new", at->beside.s)))
        return pg_path("../%s/" SIGNAL, basename(at->beside.s));
    return relative_path(at->data, at->state, "local/" SIGNAL);
}

bool pg_write_linked_signal(struct pg *pg, const char *text)
{
    struct pg_path signal = pg_in_data(pg, SIGNAL), local = pg_in_data(pg, LOCAL_SIGNAL);
    struct real_paths at;
    if (link_settings(pg, &at) && pg_write(pg, local.s, text) &&
        put_link(pg, signal, signal_link_target(pg, &at),
                 pg_in_data(pg, PG_LOCAL_FOLDER "/link.new")) &&
        repl_same_file(signal.s, local.s))
        return true;
    return pg_make_signal_plain(pg) && pg_write(pg, signal.s, text);
}

bool pg_make_signal_plain(struct pg *pg)
{
    struct pg_path signal = pg_in_data(pg, SIGNAL);
    if (!pg_signal_is_link(pg))
        return true;
    if (rename(pg_in_data(pg, LOCAL_SIGNAL).s, signal.s) == 0)
        return pg_sync(pg, pg->data);
    if (errno != ENOENT)
        return pg_fail_errno(pg, "replace", signal.s);
    /* The link came with a backup. A write through it could reach another server's file. */
    return pg_remove(pg, signal.s);
}

bool pg_remove_signal(struct pg *pg)
{
    return pg_remove(pg, pg_in_data(pg, SIGNAL).s) && pg_remove(pg, pg_in_data(pg, LOCAL_SIGNAL).s);
}
