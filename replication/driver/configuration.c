/* SPDX-License-Identifier: Apache-2.0
 *
 * A member's own configuration files. They are saved in the state folder, and put back after a
 * rewind or rebuild has brought those of another member.
 */
#include "replication/driver/local_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_configuration(const char *name)
{
    static const char *const patterns[] = {"*.conf", "*.d", "*.crt", "*.key", "*.pem", "*.crl"};
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
        if (fnmatch(patterns[i], name, 0) == 0)
            return true;
    return false;
}

static bool drop_surplus(struct pg *pg, const char *path, const char *name, void *from)
{
    return !is_configuration(name) || pg_exists(pg_path("%s/%s", (const char *)from, name).s) ||
           pg_remove(pg, path);
}

static bool mirror(struct pg *pg, struct pg_path from, struct pg_path to);

/* The recursion ends with the length of a path. */
static bool mirror_one(struct pg *pg, const char *path, const char *name, void *folder)
{
    struct pg_path to = pg_path("%s/%s", (const char *)folder, name), target = {""};
    struct stat st;
    if (!is_configuration(name))
        return true;
    if (lstat(path, &st) != 0)
        return pg_fail_errno(pg, "read", path);
    if (S_ISDIR(st.st_mode))
        return mirror(pg, pg_path("%s", path), to);
    if (readlink(path, target.s, sizeof(target.s) - 1) < 0)
        return pg_copy(pg, path, to.s);
    return pg_remove(pg, to.s) &&
           (symlink(target.s, to.s) == 0 || pg_fail_errno(pg, "create", to.s)) &&
           pg_sync(pg, folder);
}

static bool mirror(struct pg *pg, struct pg_path from, struct pg_path to)
{
    struct stat st;
    if (lstat(to.s, &st) == 0 && S_ISLNK(st.st_mode) && !pg_remove(pg, to.s))
        return false; /* what it leads to is not ours to change */
    return gtm_fs_mkdirs(to.s, 0700, &pg->err) == 0 && pg_each_file(pg, from.s, mirror_one, to.s) &&
           pg_each_file(pg, to.s, drop_surplus, from.s);
}

bool pg_save_configuration(struct pg *pg)
{
    struct pg_path options = pg_in_data(pg, "postmaster.opts");
    struct stat st;
    if (pg->empty || pg_torn(pg) == PG_COPYING) /* what lies there may be the source's */
        return true;
    if (stat(options.s, &st) == 0 && st.st_size &&
        !(pg_copy(pg, options.s, pg_in_state(pg, "postmaster.opts").s) &&
          pg_copy(pg, pg_in_data(pg, "PG_VERSION").s, pg_in_state(pg, "version").s)))
        return false;
    return pg_keep_settings(pg) &&
           mirror(pg, pg_in_data(pg, "."), pg_in_state(pg, "configuration"));
}

/* Debian's files say where it listens, unless the source's ALTER SYSTEM came with the copy. */
static bool has_own_place(struct pg *pg)
{
    char *text = pg_read(pg, pg_in_data(pg, "postgresql.auto.conf").s);
    bool has = text && !strstr(text, "\nlisten_addresses") && !strstr(text, "\nport") &&
               *pg_debian_folder(pg).s;
    gtm_free(text);
    return has;
}

bool pg_restore_configuration(struct pg *pg)
{
    struct pg_path saved = pg_in_state(pg, "configuration");
    if (pg_exists(saved.s))
        return mirror(pg, saved, pg_in_data(pg, "."));
    if (has_own_place(pg))
        return true;
    /* A new member has the source's files, but listens where the group expects it. */
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    bool both = *me->address && !pg_same(me->address, me->host);
    struct pg_path port = pg_path("%u", me->port);
    struct pg_path hosts = pg_path("%s%s%s", me->host, both ? "," : "", both ? me->address : "");
    const struct pg_setting place[] = {{"port", port.s}, {"listen_addresses", hosts.s}, {0}};
    return pg_write_settings(pg, place);
}
