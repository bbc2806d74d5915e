/* SPDX-License-Identifier: Apache-2.0
 *
 * See unlogged_int.h.
 */
#include "replication/driver/postgresql/unlogged_int.h"

#include "replication/driver/postgresql/keeper_int.h"
#include "replication/driver/postgresql/local_int.h"

#include <stdio.h>
#include <unistd.h>

#define SCRIPT  PG_LOCAL_FOLDER "/" PG_KEEP_UNLOGGED
#define RUNNING PG_LOCAL_FOLDER "/" PG_WHILE_RUNNING
#define KEPT    PG_LOCAL_FOLDER "/unlogged" /* exists while there may be links */
#define CONTROL KEPT "/global/pg_control"   /* exists only when the links are complete */
/* In each database's folder, and so on its disk. Backups and rewinds skip a name like this. */
#define LINKS "pgsql_tmp.gtm"

/* Status 1 means that there is no such WAL, and 126 ends the start. A restored backup with these
 * settings must not pass for having reached the end of its archive. */
#define HOOK "test -e recovery.signal && exit 126; test -e " SCRIPT " && . " SCRIPT "; exit 1"

/* The states are those of enum pg_control_state. Nothing is kept after a crash. */
static const char script[] =
    "# Written by gtm-agent. A start as a standby deletes the files of unlogged tables, so\n"
    "# this keeps links to them after a clean stop. The agent puts them back for the primary.\n"
    "fail() {\n"
    "    echo 'gtm cannot keep the unlogged tables: see whether the disk is full' >&2\n"
    "    exit 126\n"
    "}\n"
    "files_of() {\n"
    "    for fork in \"$1\" \"$1_fsm\" \"$1_vm\"; do\n"
    "        file=$fork segment=0\n"
    "        while test -e \"$file\"; do\n"
    "            echo \"$file\"\n"
    "            segment=$((segment + 1))\n"
    "            file=$fork.$segment\n"
    "        done\n"
    "    done\n"
    "}\n"
    "PATH=$PATH:/usr/bin:/bin\n"
    "state=$(od -An -tu4 -j16 -N4 global/pg_control) || fail\n"
    "case $((state)) in 2 | 5) return 0 ;; esac\n"
    "cmp -s global/pg_control " CONTROL " && return 0\n"
    "if test -e " CONTROL "; then rm " CONTROL " && sync " KEPT "/global || fail; fi\n"
    "test $((state)) = 1 || return 0\n"
    "found=\n"
    "for folder in base/[0-9]* pg_tblspc/*/PG_$(cat PG_VERSION)_*/[0-9]*; do\n"
    "    links=$folder/" LINKS "\n"
    "    if test -e \"$links\"; then rm -r \"$links\" && sync \"$folder\" || fail; fi\n"
    "    set -- \"$folder\"/[0-9]*_init\n"
    "    test -e \"$1\" || continue\n"
    "    found=yes\n"
    "    mkdir -p " KEPT "/global \"$links\" || fail\n"
    "    for init; do files_of \"${init%_init}\"; done | xargs -r ln -t \"$links\" || fail\n"
    "    sync \"$links\" \"$folder\" || fail\n"
    "done\n"
    "test -n \"$found\" || return 0\n"
    "cp -p global/pg_control " CONTROL ".new && sync " CONTROL ".new &&\n"
    "    mv " CONTROL ".new " CONTROL " &&\n"
    "    sync " KEPT "/global " KEPT " " PG_LOCAL_FOLDER " || fail\n";

/* The path goes by the checkpointer, since the postmaster may outlive the beginning of the next
 * start. The server needs no reload for any of this. */
bool pg_set_unlogged_hook(struct pg *pg, const char *conf)
{
    const struct pg_scan *scan = &pg->features.scan;
    bool hides = !repl_defect_has(&scan->last, REPL_DEFECT_UNLOGGED) &&
                 !repl_defect_has(&scan->found, REPL_DEFECT_UNLOGGED);
    struct pg_path running = pg_path("/proc/%d/cwd/" RUNNING, pg->status.checkpointer);
    const struct pg_setting settings[] = {
        {"restore_command", HOOK}, {PG_INCLUDE, hides ? running.s : NULL}, {0}};
    bool is_set = pg_conf_has(conf, "restore_command", HOOK) &&
                  (hides ? pg_conf_has(conf, PG_INCLUDE, running.s) : !strstr(conf, RUNNING));
    return pg_write(pg, pg_in_data(pg, SCRIPT).s, script) &&
           pg_write(pg, pg_in_data(pg, RUNNING).s, "restore_command = ''\n") &&
           (is_set || !pg_auto_conf_is_quiet(pg) || pg_write_settings(pg, settings));
}

bool pg_remove_unlogged_hook(struct pg *pg)
{
    static const struct pg_setting empty[] = {{"restore_command", ""}, {0}};
    return !pg_has_setting(pg, "restore_command", HOOK) || pg_write_settings(pg, empty);
}

bool pg_keep_unlogged(struct pg *pg)
{
    static const char command[] = "cd \"$0\" && eval \"keep() { $1 }\" && keep";
    const char *argv[] = {"sh", "-c", command, pg->data, script, NULL};
    struct pg_tool tool = {0};
    if (pg->control.state != PG_SHUT_DOWN && !pg_exists(pg_in_data(pg, CONTROL).s))
        return true;
    return pg_tool_run(pg, &tool, argv, 0, PG_STOP_MS);
}

/* --- the links --- */

struct walk {
    bool (*visit)(struct pg *pg, const char *database);
};

static bool visit_database(struct pg *pg, const char *path, const char *name, void *ctx)
{
    const struct walk *walk = ctx;
    (void)name;
    return !pg_exists(pg_path("%s/" LINKS, path).s) || walk->visit(pg, path);
}

/* Servers of other major versions may have their own folders in the same tablespace. */
static bool visit_version(struct pg *pg, const char *path, const char *name, void *walk)
{
    return !pg_begins(name, pg_path("PG_%u_", pg->version).s) ||
           pg_each_file(pg, path, visit_database, walk);
}

static bool visit_tablespace(struct pg *pg, const char *path, const char *name, void *walk)
{
    (void)name;
    return pg_each_file(pg, path, visit_version, walk);
}

/* Visits the folder of each database that has links, in each tablespace. */
static bool each_database(struct pg *pg, bool (*visit)(struct pg *pg, const char *database))
{
    struct walk walk = {visit};
    return pg_each_file(pg, pg_in_data(pg, "base").s, visit_database, &walk) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, visit_tablespace, &walk);
}

/* The kept link stays, in case another start as a standby comes before pg_control is back. */
static bool restore_file(struct pg *pg, const char *path, const char *name, void *database)
{
    const struct pg_path *folder = database;
    struct pg_path place = pg_path("%s/%s", folder->s, name);
    return pg_remove(pg, place.s) &&
           (link(path, place.s) == 0 || pg_fail_errno(pg, "put back", place.s));
}

static bool restore_database(struct pg *pg, const char *database)
{
    struct pg_path folder = pg_path("%s", database);
    return pg_each_file(pg, pg_path("%s/" LINKS, database).s, restore_file, &folder) &&
           pg_sync(pg, database);
}

static bool discard_database(struct pg *pg, const char *database)
{
    return pg_remove(pg, pg_path("%s/" LINKS, database).s);
}

/* Whether the server has done nothing since the stop at which the files were kept, but to run as a
 * standby that got no WAL. */
static bool is_unchanged(struct pg *pg, const struct pg_control *kept)
{
    const struct pg_control *now = &pg->control;
    struct repl_position end = pg_end_of_checkpoint(pg);
    return kept->state == PG_SHUT_DOWN &&
           (now->state == PG_SHUT_DOWN_IN_RECOVERY || now->state == PG_IN_ARCHIVE_RECOVERY) &&
           now->system_id == kept->system_id && now->timeline == kept->timeline &&
           repl_position_compare(now->checkpoint, kept->checkpoint) == 0 &&
           (!end.timeline || (now->reached_lsn <= end.lsn && !pg_end_of_record(pg, end).timeline));
}

bool pg_restore_unlogged(struct pg *pg)
{
    struct pg_path copy = pg_in_data(pg, CONTROL);
    struct pg_control kept;
    if (!pg_exists(copy.s))
        return true;
    if (!pg_read_control_in(pg, pg_in_data(pg, KEPT).s, &kept) || !pg_read_control(pg))
        return false;
    if (!is_unchanged(pg, &kept))
        return true;
    /* pg_control also has the counter by which unlogged GiST indexes order their page splits. */
    return each_database(pg, restore_database) &&
           (rename(copy.s, pg_in_data(pg, "global/pg_control").s) == 0 ||
            pg_fail_errno(pg, "put back", copy.s)) &&
           pg_sync(pg, pg_in_data(pg, "global").s) && pg_read_control(pg);
}

bool pg_discard_unlogged(struct pg *pg)
{
    struct pg_path kept = pg_in_data(pg, KEPT);
    return !pg_exists(kept.s) || (pg_clear(pg, kept.s) && pg_sync(pg, kept.s) &&
                                  each_database(pg, discard_database) && pg_remove(pg, kept.s));
}
