/* SPDX-License-Identifier: Apache-2.0
 *
 * The WAL folder and the tablespaces in a rewind or rebuild. Both may be volumes of their own that
 * hold other files too. Of a tablespace's location only the folder of this version (PG_15_…) is the
 * member's, and of the WAL folder only what PostgreSQL creates there. See rejoin_int.h.
 *
 * Two folders of links in the state folder say where they are:
 *
 *     volumes/   pg_wal, OID         where they last were, for the folder named in `data`
 *     claimed/   OID                 the version folders that the present copy may replace
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define DIGITS "0123456789"

static bool is_oid(const char *name)
{
    return *name && !name[strspn(name, DIGITS)];
}

bool pg_is_wal(const char *name)
{
    return strspn(name, DIGITS "ABCDEF") >= 24 ||
           (strspn(name, DIGITS "ABCDEF") == 8 && pg_begins(name + 8, ".history")) ||
           pg_same(name, "archive_status") || pg_same(name, "summaries") ||
           pg_begins(name, "xlogtemp.") || pg_same(name, "RECOVERYXLOG") ||
           pg_same(name, "RECOVERYHISTORY");
}

/* Where a link leads, as an absolute path; "" if it is no link. */
static struct pg_path location_of(const char *link)
{
    char real[PATH_MAX];
    struct pg_path target = pg_link_target(link);
    if (!*target.s || *target.s == '/')
        return target;
    return pg_path("%s", realpath(link, real) ? real : "");
}

static struct pg_path parent_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return pg_path("%.*s", slash ? (int)(slash - path) : 0, path);
}

/* --- what is remembered --- */

static bool remember_one(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct pg_path link = pg_path("%s/volumes/%s", pg->state, name), location = location_of(path);
    (void)ctx;
    return *location.s ? pg_put_link(pg, location.s, link.s) : pg_remove(pg, link.s);
}

static bool forget_dropped(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    return !is_oid(name) || pg_exists(pg_path("%s/pg_tblspc/%s", pg->data, name).s) ||
           pg_remove(pg, path);
}

bool pg_remember_volumes(struct pg *pg)
{
    struct pg_path folder = pg_in_state(pg, "volumes");
    return gtm_fs_mkdirs(folder.s, 0700, &pg->err) == 0 &&
           pg_write(pg, pg_in_state(pg, "volumes/data").s, pg->data) &&
           remember_one(pg, pg_in_data(pg, "pg_wal").s, "pg_wal", NULL) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, remember_one, NULL) &&
           pg_each_file(pg, folder.s, forget_dropped, NULL);
}

/* The volumes of another data folder may still be in use. */
static struct pg_path remembered_location(const struct pg *pg, const char *name)
{
    bool applies = pg_file_is(pg_in_state(pg, "volumes/data").s, pg->data);
    return pg_link_target(applies ? pg_path("%s/volumes/%s", pg->state, name).s : "");
}

/* --- claims --- */

/* Files that a member left behind belong to the data folder that its owner has moved away. */
static struct pg_path aside_in(const char *folder)
{
    return pg_path("%s/gtm.old-%lld", folder, (long long)time(NULL));
}

static bool move_wal(struct pg *pg, const char *path, const char *name, void *folder)
{
    return !pg_is_wal(name) || pg_move(pg, path, pg_path("%s/%s", (const char *)folder, name).s);
}

static bool is_no_wal(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    return !pg_is_wal(name) || (pg_is_folder(path) && pg_is_empty(pg, path)) ||
           pg_fail(pg, GTM_ECONFLICT,
                   "%s holds WAL that is not known to be this member's: move it away, or set "
                   "rebuild.wal_dir",
                   parent_of(path).s);
}

static bool make_writable(struct pg *pg, const char *folder)
{
    return gtm_fs_mkdirs(folder, 0700, &pg->err) == 0 &&
           (access(folder, W_OK | X_OK) == 0 || pg_fail_errno(pg, "write into", folder));
}

static bool claim_wal(struct pg *pg)
{
    const char *wanted = pg_rejoin_config(pg)->wal_dir;
    struct pg_path link = pg_in_data(pg, "pg_wal"), before = remembered_location(pg, "pg_wal");
    struct pg_path folder = *location_of(link.s).s ? location_of(link.s) : link;
    char real[PATH_MAX];
    if (wanted && pg->empty)
        rmdir(link.s); /* an empty one, from a try before the key was set */
    bool has = pg_exists(link.s);
    if (!has && (wanted || *before.s))
        folder = wanted ? pg_path("%s", wanted) : before;
    if (!make_writable(pg, pg->data) || !make_writable(pg, folder.s))
        return false;
    if (has && (!pg->empty || pg_torn(pg) != PG_WHOLE))
        return true;
    if (!pg_each_file(pg, folder.s, is_no_wal, NULL)) {
        struct pg_path aside = aside_in(folder.s);
        if (!pg_is_same_place(folder.s, before.s) || !make_writable(pg, aside.s) ||
            !pg_each_file(pg, folder.s, move_wal, aside.s) ||
            !pg_save_defect_note(pg, REPL_DEFECT_SET_ASIDE, aside.s))
            return false;
    }
    return pg_exists(link.s) ||
           ((realpath(folder.s, real) || pg_fail_errno(pg, "find", folder.s)) &&
            pg_put_link(pg, real, link.s));
}

static struct pg_path claim_path(const struct pg *pg, const char *oid)
{
    return pg_path("%s/claimed/%s", pg->state, oid);
}

static bool claim_own(struct pg *pg, const char *path, const char *oid, void *version)
{
    struct pg_path location = location_of(path), claim = claim_path(pg, oid);
    if (!is_oid(oid) || !*location.s || pg_exists(claim.s))
        return true;
    return make_writable(pg, location.s) &&
           pg_remove(pg, pg_path("%s/gtm.%s", location.s, (const char *)version).s) &&
           pg_put_link(pg, pg_path("%s/%s", location.s, (const char *)version).s, claim.s);
}

static bool is_elsewhere(struct pg *pg, const char *path, const char *oid, void *location)
{
    return !is_oid(oid) || !pg_is_same_place(parent_of(pg_link_target(path).s).s, location) ||
           pg_fail(pg, GTM_ECONFLICT, "%s is the location of another tablespace",
                   (const char *)location);
}

static struct pg_path choose_location(const struct pg *pg, const PGresult *facts, int row)
{
    const struct gtm_node_rejoin *keys = pg_rejoin_config(pg);
    for (size_t i = 0; i < keys->tablespaces_count; i++)
        if (pg_same(keys->tablespaces[i].name, pg_text(facts, row, "tablespace")))
            return pg_path("%s", keys->tablespaces[i].location);
    struct pg_path before = remembered_location(pg, pg_text(facts, row, "oid"));
    return *before.s ? before : pg_path("%s", pg_text(facts, row, "location"));
}

static bool claim_new(struct pg *pg, const PGresult *facts, int row)
{
    const char *oid = pg_text(facts, row, "oid"), *version = pg_text(facts, row, "folder");
    struct pg_path location = choose_location(pg, facts, row), aside = aside_in(location.s);
    char real[PATH_MAX];
    if (!make_writable(pg, location.s) ||
        !(realpath(location.s, real) || pg_fail_errno(pg, "find", location.s)) ||
        !pg_each_file(pg, pg_in_state(pg, "claimed").s, is_elsewhere, location.s))
        return false;
    struct pg_path folder = pg_path("%s/%s", *location.s == '/' ? location.s : real, version);
    if (!pg_is_empty(pg, folder.s)) {
        if (!pg_is_same_place(location.s, remembered_location(pg, oid).s))
            return pg_fail(pg, GTM_ECONFLICT, "%s is not known to be this member's", folder.s);
        if (!make_writable(pg, aside.s) ||
            !pg_move(pg, folder.s, pg_path("%s/%s", aside.s, version).s) ||
            !pg_save_defect_note(pg, REPL_DEFECT_SET_ASIDE, aside.s))
            return false;
    }
    return pg_put_link(pg, folder.s, claim_path(pg, oid).s);
}

bool pg_claim_volumes(struct pg *pg, const struct pg_source *source)
{
    const PGresult *facts = source->facts;
    struct pg_path claimed = pg_in_state(pg, "claimed");
    struct pg_path version = pg_path("%s", pg_text(facts, 0, "folder"));
    bool resumes = pg_torn(pg) != PG_WHOLE && pg_file_is(pg_in_state(pg, "folder").s, pg->data);
    if (PQntuples(facts) > GTM_NODE_TABLESPACES_MAX)
        return pg_fail(pg, GTM_ELIMIT, "gtm copies at most %d tablespaces: copy the member by hand",
                       GTM_NODE_TABLESPACES_MAX);
    if ((!resumes && !pg_release_volumes(pg)) || !make_writable(pg, claimed.s) || !claim_wal(pg) ||
        !pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, claim_own, version.s))
        return false;
    for (int row = 0; row < PQntuples(facts); row++) {
        const char *oid = pg_text(facts, row, "oid");
        if (is_oid(oid) && !pg_exists(claim_path(pg, oid).s) && !claim_new(pg, facts, row)) {
            gtm_error_wrap(&pg->err, "give tablespace %s a free location in rebuild.tablespaces",
                           pg_text(facts, row, "tablespace"));
            return false;
        }
    }
    return pg_sync(pg, claimed.s);
}

bool pg_release_volumes(struct pg *pg)
{
    return pg_remove(pg, pg_in_state(pg, "claimed").s);
}

/* --- work folders --- */

struct tablespace {
    struct pg_path location, folder, work, staged;
};

/* The work folder is named after the version, since clusters of two may share a location. */
static bool read_claim(struct pg *pg, const char *oid, struct tablespace *ret)
{
    ret->folder = pg_link_target(claim_path(pg, oid).s);
    ret->location = parent_of(ret->folder.s);
    const char *version = basename(ret->folder.s);
    ret->work = pg_path("%s/gtm.%s", ret->location.s, version);
    ret->staged = pg_path("%s/%s", ret->work.s, version);
    return is_oid(oid) && pg_begins(version, "PG_") && *ret->work.s && *ret->staged.s;
}

struct pg_path pg_tablespace_work(struct pg *pg, const char *oid)
{
    struct tablespace space;
    return read_claim(pg, oid, &space) ? space.work : (struct pg_path){""};
}

struct pg_path pg_wal_work(const struct pg *pg)
{
    return pg_in_data(pg, "pg_wal/" PG_WORK);
}

static bool each_claim(struct pg *pg,
                       bool (*visit)(struct pg *, const char *, const char *, void *))
{
    return pg_each_file(pg, pg_in_state(pg, "claimed").s, visit, NULL);
}

/* One that only the source has gets its link now, or pg_rewind would use the source's location. */
static bool stage_tablespace(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct tablespace space;
    (void)path, (void)ctx;
    return !read_claim(pg, oid, &space) ||
           (pg_remove(pg, space.work.s) && make_writable(pg, space.work.s) &&
            (!pg_exists(space.folder.s) || pg_move(pg, space.folder.s, space.staged.s)) &&
            pg_put_link(pg, space.work.s, pg_path("%s/" PG_WORK "/pg_tblspc/%s", pg->data, oid).s));
}

bool pg_stage_volumes(struct pg *pg)
{
    struct pg_path work = pg_wal_work(pg);
    return pg_remove(pg, work.s) && make_writable(pg, work.s) &&
           pg_each_file(pg, pg_in_data(pg, "pg_wal").s, move_wal, work.s) &&
           pg_put_link(pg, work.s, pg_in_data(pg, PG_WORK "/pg_wal").s) &&
           each_claim(pg, stage_tablespace);
}

static bool remove_wal(struct pg *pg, const char *path, const char *name, void *ctx)
{
    enum pg_files which = *(const enum pg_files *)ctx;
    return !(pg_is_wal(name) ? which & PG_OLD_FILES
                             : (which & PG_WORK_FILES) && pg_same(name, PG_WORK)) ||
           pg_remove(pg, path);
}

bool pg_discard_wal(struct pg *pg, enum pg_files which)
{
    return pg_each_file(pg, pg_in_data(pg, "pg_wal").s, remove_wal, &which);
}

static bool discard_tablespace(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct tablespace space;
    enum pg_files which = *(const enum pg_files *)ctx;
    (void)path;
    return !read_claim(pg, oid, &space) ||
           ((!(which & PG_WORK_FILES) || pg_remove(pg, space.work.s)) &&
            (!(which & PG_OLD_FILES) || pg_remove(pg, space.folder.s)));
}

bool pg_discard_tablespaces(struct pg *pg, enum pg_files which)
{
    return pg_each_file(pg, pg_in_state(pg, "claimed").s, discard_tablespace, &which);
}

static bool settle_tablespace(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct pg_path link = pg_path("%s/pg_tblspc/%s", pg->data, oid);
    struct tablespace space;
    (void)path, (void)ctx;
    if (!read_claim(pg, oid, &space))
        return true;
    if (pg_exists(space.staged.s) && !pg_move(pg, space.staged.s, space.folder.s))
        return false;
    if (pg_exists(link.s) && !(pg_exists(space.folder.s) ? pg_put_link(pg, space.location.s, link.s)
                                                         : pg_remove(pg, link.s)))
        return false;
    return pg_remove(pg, pg_path("%s" PG_NEW_LINK, link.s).s) && pg_remove(pg, space.work.s);
}

/* A restore tool may leave WAL in the work folder itself, which may be on another volume. */
static bool import_wal(struct pg *pg, const char *path, const char *name, void *folder)
{
    struct pg_path to = pg_path("%s/%s", (const char *)folder, name);
    return !pg_is_wal(name) || pg_is_folder(path) || rename(path, to.s) == 0 ||
           (errno == EXDEV ? pg_copy(pg, path, to.s) : pg_fail_errno(pg, "move", path));
}

/* A link that came with a backup may lead into that backup, or to another server's WAL. */
static bool copy_wal(struct pg *pg, const char *path, const char *name, void *folder)
{
    return !pg_is_wal(name) || pg_is_folder(path) ||
           pg_copy(pg, path, pg_path("%s/%s", (const char *)folder, name).s);
}

bool pg_unstage_volumes(struct pg *pg)
{
    struct pg_path wal = pg_in_data(pg, "pg_wal"), work = pg_wal_work(pg);
    struct pg_path restored = pg_in_data(pg, PG_WORK "/pg_wal");
    bool linked = *pg_link_target(restored.s).s;
    return pg_each_file(pg, work.s, move_wal, wal.s) && pg_remove(pg, work.s) &&
           pg_each_file(pg, restored.s, linked ? copy_wal : import_wal, wal.s) &&
           make_writable(pg, pg_in_data(pg, "pg_wal/archive_status").s) &&
           each_claim(pg, settle_tablespace);
}

/* --- a restored backup --- */

/* A tablespace that was dropped since the backup has no claim. Replay drops it again. */
static bool is_in_place(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct tablespace space;
    (void)ctx;
    return !read_claim(pg, oid, &space) ||
           (pg_is_same_place(location_of(path).s, space.location.s) && pg_exists(space.folder.s)) ||
           pg_fail(pg, GTM_ECONFLICT, "tablespace %s was not restored to %s: map it in the command",
                   oid, space.location.s);
}

/* Replay creates it again, and would not shorten the files that a delta restore has left. */
static bool discard_if_later(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    (void)ctx;
    return pg_exists(pg_path("%s/" PG_WORK "/pg_tblspc/%s", pg->data, oid).s) ||
           discard_tablespace(pg, path, oid, &(enum pg_files){PG_ALL_FILES});
}

/* The map is not kept, because the server would link to the locations of the backup's host. */
bool pg_check_tablespaces(struct pg *pg)
{
    char *map = pg_read(pg, pg_in_data(pg, PG_WORK "/tablespace_map").s), *rest = map;
    bool ok = map != NULL;
    for (char *line; ok && (line = strsep(&rest, "\n"));) {
        const char *oid = strsep(&line, " ");
        ok = !is_oid(oid) || pg_exists(pg_path("%s/" PG_WORK "/pg_tblspc/%s", pg->data, oid).s) ||
             pg_fail(pg, GTM_ECONFLICT, "the command did not link tablespace %s in pg_tblspc", oid);
    }
    gtm_free(map);
    return ok && pg_each_file(pg, pg_in_data(pg, PG_WORK "/pg_tblspc").s, is_in_place, NULL) &&
           each_claim(pg, discard_if_later);
}
