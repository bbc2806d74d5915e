/* SPDX-License-Identifier: Apache-2.0
 *
 * Where PostgreSQL's programs are. One of another major version than the data is passed over. See
 * owner_int.h.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/model/tables/node.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define VERSION_MS 5000u

static const char *const programs[PG_PROGRAMS] = {"postgres", "pg_basebackup", "pg_rewind",
                                                  "pg_waldump", "psql"};

struct search {
    const char *name;
    unsigned version;     /* that it must have; 0 = any */
    struct pg_path wrong; /* the first that has another */
    unsigned its_version;
};

/* "pg_rewind (PostgreSQL) 15.8 (Debian 15.8-0+deb12u1)" */
static void on_version_line(void *ret, const char *line)
{
    const char *at = strstr(line, ") ");
    if (at && !*(unsigned *)ret)
        *(unsigned *)ret = (unsigned)strtoul(at + 2, NULL, 10);
}

/* 0: it does not say. An answer is remembered for as long as the file stays the same. */
static unsigned version_of(struct pg *pg, const char *path)
{
    struct pg_program_seen *seen = pg->owner.programs;
    unsigned version = 0;
    struct pg_tool tool = {.on_line = on_version_line, .ctx = &version};
    struct stat st;
    if (stat(path, &st) != 0)
        return 0;
    for (size_t i = 0; i < PG_PROGRAMS_SEEN; i++)
        if (seen[i].inode == st.st_ino && seen[i].changed == st.st_ctime &&
            seen[i].device == st.st_dev)
            return seen[i].version;
    uint64_t began_ms = pg_now_ms();
    if (!pg_tool_start(pg, &tool, (const char *const[]){path, "--version", NULL}))
        return 0;
    while (!pg_tool_poll(&tool, 20) && pg_now_ms() - began_ms < VERSION_MS)
        continue;
    pg_tool_end(&tool);
    if (pg->deadline_ms != UINT64_MAX) /* that time was not the server's */
        pg->deadline_ms += pg_now_ms() - began_ms;
    if (version)
        seen[pg->owner.programs_seen++ % PG_PROGRAMS_SEEN] =
            (struct pg_program_seen){st.st_dev, st.st_ino, st.st_ctime, version};
    return version;
}

/* A package's folder has the version in its name, so nothing in it needs to be asked. */
static bool find_in_folder(struct pg *pg, struct search *search, struct pg_path folder,
                           struct pg_path *ret)
{
    *ret = pg_path("%s/%s", folder.s, search->name);
    if (folder.s[0] != '/' || access(ret->s, X_OK) != 0)
        return false;
    if (!search->version ||
        pg_same(folder.s, pg_path("/usr/lib/postgresql/%u/bin", search->version).s) ||
        pg_same(folder.s, pg_path("/usr/pgsql-%u/bin", search->version).s))
        return true;
    unsigned version = version_of(pg, ret->s);
    if (version != search->version && !*search->wrong.s) {
        search->wrong = *ret;
        search->its_version = version;
    }
    return version == search->version;
}

static bool find_on_path(struct pg *pg, struct search *search, struct pg_path *ret)
{
    for (const char *at = getenv("PATH"); at && *at; at += strspn(at, ":")) {
        size_t len = strcspn(at, ":");
        if (find_in_folder(pg, search, pg_path("%.*s", (int)len, at), ret))
            return true;
        at += len;
    }
    return false;
}

static bool find_server_program(struct pg *pg, struct search *search, struct pg_path *ret)
{
    char real[PATH_MAX];
    const char *named = pg->config ? pg->config->bin_dir : NULL;
    if (named)
        return realpath(named, real) && find_in_folder(pg, search, pg_path("%s", real), ret);
    return find_in_folder(pg, search, pg_last_bin_dir(pg), ret) ||
           find_in_folder(pg, search, pg_path("/usr/lib/postgresql/%u/bin", search->version),
                          ret) ||
           find_in_folder(pg, search, pg_path("/usr/pgsql-%u/bin", search->version), ret) ||
           find_on_path(pg, search, ret);
}

bool pg_find_program(struct pg *pg, const char *name, struct pg_path *ret)
{
    struct search search = {.name = name, .version = pg->version};
    if (*name == '/') {
        *ret = pg_path("%s", name);
        return true;
    }
    if (!pg_begins(name, "pg_") && !pg_same(name, "postgres") && !pg_same(name, "psql")) {
        search.version = 0;
        return find_on_path(pg, &search, ret) ||
               find_in_folder(pg, &search, pg_path("/bin"), ret) ||
               pg_fail(pg, GTM_ENOTFOUND, "%s is not found: put it on the agent's PATH", name);
    }
    if (find_server_program(pg, &search, ret))
        return true;
    if (*search.wrong.s && search.its_version)
        return pg_fail(pg, GTM_ENOTFOUND,
                       "%.120s is of PostgreSQL %u, and the database is of %u: give the folder of "
                       "the right programs as `bin_dir` in the agent's file",
                       search.wrong.s, search.its_version, search.version);
    return pg_fail(pg, GTM_ENOTFOUND,
                   "%s of PostgreSQL %u is not found, or does not run: install it, or give its "
                   "folder as `bin_dir` in the agent's file",
                   name, search.version);
}

bool pg_has_programs(struct pg *pg)
{
    struct pg_path path;
    for (size_t i = 0; i < PG_PROGRAMS; i++)
        if (!pg_find_program(pg, programs[i], &path))
            return false;
    return true;
}

/* One more at each check, since asking a program takes a process. */
void pg_check_programs(struct pg *pg, struct repl_defects *defects)
{
    struct pg_path path;
    if (pg->owner.programs_checked < PG_PROGRAMS && !pg_is_moving(pg))
        pg->owner.programs_checked++;
    for (size_t i = 0; i < pg->owner.programs_checked; i++)
        if (!pg_find_program(pg, programs[i], &path))
            pg_defect(defects, REPL_DEFECT_PROGRAMS, "%s", programs[i]);
}
