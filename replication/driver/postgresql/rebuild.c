/* SPDX-License-Identifier: Apache-2.0
 *
 * The two sources of a new copy, the owner's backup and the primary, and what would stop either.
 * Files in the state folder carry the choice through failures and restarts of the agent:
 *
 *     from-backup   the member was restored from a backup, and has not streamed since. If it needs
 *                   another copy, the backup has not helped
 *     no-backup     the next rebuild copies the primary; removed when the member streams
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/mem.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define COPY_PAUSE_MAX_MS 60000u
#define NOTE_S            86400
#define CHECKED_MAX       2000u /* of the host's files, in one check */

/* --- the choice --- */

static struct pg_path note_path(const struct pg *pg, enum repl_defect kind)
{
    return pg_path("%s/note-%s", pg->state, repl_defect_kinds[kind].name);
}

bool pg_save_defect_note(struct pg *pg, enum repl_defect kind, const char *text)
{
    struct pg_path path = note_path(pg, kind);
    return pg_remove(pg, path.s) && pg_write(pg, path.s, text);
}

bool pg_is_from_backup(const struct pg *pg)
{
    return pg_exists(pg_in_state(pg, "from-backup").s);
}

bool pg_give_up_backup(struct pg *pg)
{
    struct gtm_error why = pg->err;
    if (repl_is_cancelled(pg->call))
        return false;
    if (pg_write(pg, pg_in_state(pg, "no-backup").s, "") &&
        pg_remove(pg, pg_in_state(pg, "from-backup").s))
        pg_save_defect_note(pg, REPL_DEFECT_RESTORE_FAILED, why.text);
    pg->err = why;
    pg->rejoin.has_streamed = false;
    gtm_error_wrap(&pg->err, "the backup cannot be used, so the primary is copied next");
    return false;
}

bool pg_wants_backup(struct pg *pg)
{
    if (pg_is_from_backup(pg)) {
        gtm_error_set(&pg->err, GTM_ESTATE,
                      "the restored member did not reach the primary's WAL through the archive");
        pg_give_up_backup(pg);
        return false;
    }
    return pg_rejoin_config(pg)->command && !pg_exists(pg_in_state(pg, "no-backup").s);
}

void pg_note_stream(struct pg *pg)
{
    if (pg->rejoin.has_streamed)
        return;
    pg->rejoin.has_streamed = pg_remove(pg, pg_in_state(pg, "from-backup").s) &&
                              pg_remove(pg, pg_in_state(pg, "no-backup").s);
}

/* --- from a backup --- */

/* Tools end with hints and statistics, so their first error says more than their last line. */
static void on_output_line(void *first, const char *line)
{
    if (strcasestr(line, "error") && !*(char *)first)
        pg_report(first, REPL_TEXT_BYTES, "%s", line);
}

/* The command is the owner's own text. The folder reaches it only through the environment. */
static bool run_command(struct pg *pg)
{
    static const char script[] =
        "export PGDATA=\"$0\" PGBACKREST_PG1_PATH=\"$0\"; cd \"$0/..\" && exec /bin/sh -c \"$1\"";
    const struct gtm_node_rejoin *keys = pg_rejoin_config(pg);
    struct pg_path work = pg_in_data(pg, PG_WORK);
    char first[REPL_TEXT_BYTES] = "";
    struct pg_tool tool = {.on_line = on_output_line, .ctx = first};
    const char *argv[] = {"sh", "-c", script, work.s, keys->command, NULL};
    if (pg_tool_run(pg, &tool, argv, 0, keys->timeout_ms))
        return true;
    if (pg->err.code == GTM_ETIMEOUT)
        return pg_fail(pg, GTM_ETIMEOUT,
                       "rebuild.command was stopped, or ran beyond rebuild.timeout");
    if (pg->err.code != GTM_ESTATE)
        return false;
    return pg_fail(pg, GTM_ESTATE, "rebuild.command failed: %s",
                   *first          ? first
                   : *tool.message ? tool.message
                                   : "it gave no reason");
}

static bool verify_backup(struct pg *pg, const struct pg_source *source)
{
    struct pg_path work = pg_in_data(pg, PG_WORK);
    struct repl_position start = pg_label_start(pg, work.s);
    char *data = pg->data, text[REPL_POSITION_BYTES];
    pg->data = work.s;
    bool has = pg_read_control(pg);
    pg->data = data;
    const struct pg_control control = pg->control;
    if (!has)
        return pg_fail(pg, GTM_ECORRUPT, "rebuild.command left no database in $PGDATA");
    if (control.system_id != pg->call->system_id)
        return pg_fail(pg, GTM_ECONFLICT, "rebuild.command restored another database");
    if (!start.timeline)
        return pg_fail(pg, GTM_ECONFLICT,
                       "rebuild.command left no backup_label: it must restore a base backup, and "
                       "not start it");
    struct repl_position reached = {control.timeline, control.reached_lsn};
    if (!pg_is_on_history(&source->history, source->timeline, start) ||
        !pg_is_on_history(&source->history, source->timeline, reached))
        return pg_fail(pg, GTM_ECONFLICT, "the backup, at %s, is not on the group's history",
                       repl_wal_position_text(reached, text));
    return pg_check_tablespaces(pg);
}

/* A delta restore finds the tablespaces where they belong, and no old label that could pass for a
 * new one. */
static bool keep_for_delta(struct pg *pg)
{
    return pg_unstage(pg) && pg_stage(pg) && pg_discard_wal(pg, PG_ALL_FILES) &&
           pg_remove(pg, pg_in_data(pg, PG_WORK "/backup_label").s);
}

bool pg_fetch_backup(struct pg *pg, const struct pg_source *source)
{
    if (!(pg_rejoin_config(pg)->delta ? keep_for_delta(pg) : pg_discard(pg, PG_ALL_FILES)))
        return false;
    bool ok = run_command(pg);
    if (pg_exists(pg_in_data(pg, "global").s) || !pg_exists(pg_in_data(pg, "pg_wal").s))
        ok = pg_set_torn_as(pg, PG_MARK_MIXED) &&
             pg_fail(pg, GTM_EINVAL,
                     "rebuild.command wrote into the data folder instead of $PGDATA");
    if (!ok || !verify_backup(pg, source))
        return pg_give_up_backup(pg);
    char *settings = pg_read(pg, pg_in_data(pg, PG_WORK "/postgresql.auto.conf").s);
    ok = settings && pg_learn_restore_command(pg, settings) &&
         pg_remove(pg, note_path(pg, REPL_DEFECT_RESTORE_FAILED).s);
    gtm_free(settings);
    return ok;
}

bool pg_set_backup_history(struct pg *pg, const struct pg_source *source)
{
    uint32_t timeline = source->timeline;
    return pg_hide_timelines(pg, 1) &&
           (timeline == 1 ||
            (pg_write(pg, pg_history_path(pg, timeline).s, pg_text(source->facts, 0, "history")) &&
             pg_fill_timelines(pg, timeline, timeline))) &&
           pg_write(pg, pg_in_state(pg, "from-backup").s, "");
}

/* --- from the primary --- */

static void add_escaped(struct gtm_buf *args, const char *path)
{
    for (; *path; path++)
        gtm_buf_addf(args, "%s%c", *path == '=' ? "\\" : "", *path);
}

void pg_add_mapping(struct gtm_buf *args, const char *from, const char *to)
{
    gtm_buf_adds(args, "--tablespace-mapping=");
    add_escaped(args, from);
    gtm_buf_addc(args, '=');
    add_escaped(args, to);
    gtm_buf_addc(args, '\0');
}

bool pg_append_mappings(struct pg *pg, const struct gtm_buf *args,
                        const char *argv[PG_BASEBACKUP_ARGS])
{
    size_t count = 0;
    if (args->failed)
        return pg_fail(pg, GTM_ENOMEM, "out of memory");
    while (argv[count])
        count++;
    for (size_t at = 0; at < args->len; at += strlen(args->data + at) + 1) {
        if (count + 1 == PG_BASEBACKUP_ARGS)
            return pg_fail(pg, GTM_ELIMIT, "gtm copies at most %d tablespaces",
                           GTM_NODE_TABLESPACES_MAX);
        argv[count++] = args->data + at;
    }
    return true;
}

static bool run_basebackup(struct pg *pg, const struct pg_source *source)
{
    const struct gtm_node_rejoin *keys = pg_rejoin_config(pg);
    /* Who limits the rate cares more for the primary's disks than for the time. */
    bool spread = keys->checkpoint ? keys->checkpoint == GTM_CHECKPOINT_SPREAD
                                   : keys->megabytes_per_second > 0;
    struct pg_path work = pg_in_data(pg, PG_WORK), wal = pg_wal_work(pg);
    struct pg_path rate = pg_path("--max-rate=%.0fk", keys->megabytes_per_second * 1e6 / 1024);
    struct pg_tool tool = {.on_line = pg_on_progress, .ctx = pg};
    struct gtm_buf args = {0};
    const char *argv[PG_BASEBACKUP_ARGS] = {"pg_basebackup",
                                            "-D",
                                            work.s,
                                            "--waldir",
                                            wal.s,
                                            "-d",
                                            source->conninfo,
                                            "--progress",
                                            "--wal-method=stream",
                                            "--no-password",
                                            "--no-manifest",
                                            "--no-sync",
                                            spread ? "--checkpoint=spread" : "--checkpoint=fast"};
    const char **end = argv;
    while (*end)
        end++;
    if (!pg_flag(source->facts, 0, "free_slot"))
        *end++ = "--no-slot";
    if (keys->megabytes_per_second > 0)
        *end++ = rate.s;
    for (int row = 0; row < PQntuples(source->facts); row++)
        if (*pg_text(source->facts, row, "oid"))
            pg_add_mapping(&args, pg_text(source->facts, row, "location"),
                           pg_tablespace_work(pg, pg_text(source->facts, row, "oid")).s);
    /* A spread checkpoint may have to wait for one that is running. */
    uint64_t quiet_ms =
        PG_LONG_MS + (spread ? 2000 * pg_number(source->facts, 0, "checkpoint_s") : 0);
    bool ok = pg_append_mappings(pg, &args, argv) && pg_tool_run(pg, &tool, argv, quiet_ms, 0);
    gtm_buf_fini(&args);
    return ok;
}

static bool has_space(struct pg *pg, const char *path, const char *name, void *bytes)
{
    (void)pg, (void)name;
    return pg_free_bytes(path) > *(const uint64_t *)bytes;
}

bool pg_has_space_for_both(struct pg *pg)
{
    uint64_t bytes = PG_SPARE_BYTES;
    pg_set_timeout(pg, PG_LONG_MS);
    if (!pg_add_data_bytes(pg, &bytes))
        return true;
    bytes += bytes / 4;
    return has_space(pg, pg->data, NULL, &bytes) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, has_space, &bytes);
}

/* An error that the primary has sent is about that one's disk. */
static bool is_out_of_space(const char *error)
{
    static const char *const full[] = {"*No space left on device*", "*quota exceeded*", NULL};
    static const char *const sent[] = {"*ERROR:*", "*FATAL:*", "*PANIC:*", NULL};
    return repl_matches(error, full) && !repl_matches(error, sent);
}

/* The server runs again between two such copies, so the core does not see them as repeats. */
static bool keep_old_data(struct pg *pg)
{
    struct pg_rejoin *rejoin = &pg->rejoin;
    rejoin->copy_error = pg->err;
    if (!pg_close_rewind(pg))
        return false;
    gtm_error_wrap(&rejoin->copy_error, "it keeps its old data");
    if (rejoin->copy_pause_ms < COPY_PAUSE_MAX_MS)
        rejoin->copy_pause_ms = 2 * rejoin->copy_pause_ms + 1000;
    if (rejoin->copy_error.code == GTM_ESTATE)
        rejoin->copy_due_ms = pg_now_ms() + rejoin->copy_pause_ms;
    pg->slots.gone = (struct repl_defects){0};
    pg->err = rejoin->copy_error;
    return false;
}

/* A copy fails when the primary is lost or has a damaged page, just when the old data is needed. */
bool pg_fetch_primary(struct pg *pg, const struct pg_source *source, const char *mark)
{
    if (!pg->empty && pg_torn(pg) == PG_WHOLE &&
        (source->keeps_data || pg_has_space_for_both(pg))) {
        if (pg_set_torn_as(pg, PG_MARK_BESIDE) && pg_discard(pg, PG_WORK_FILES) &&
            run_basebackup(pg, source)) {
            pg->rejoin.copy_pause_ms = 0;
            return pg_set_torn_as(pg, mark) && pg_discard(pg, PG_OLD_FILES);
        }
        if (source->keeps_data || !is_out_of_space(pg->err.text))
            return keep_old_data(pg);
    }
    pg_set_timeout(pg, PG_ACT_MS);
    if (!pg_may_wait(pg, "the copy") || !pg_set_torn_as(pg, mark))
        return false;
    bool ok = pg_discard(pg, PG_ALL_FILES) && run_basebackup(pg, source);
    if (!ok && pg->err.code == GTM_ESTATE) { /* frees the disks, and lets the owner choose others */
        struct gtm_error why = pg->err;
        if (pg_discard(pg, PG_ALL_FILES))
            pg_release_volumes(pg);
        pg->err = why;
    }
    return ok;
}

/* --- ahead of need --- */

struct check {
    struct repl_defects *flaws;
    unsigned left;
};

static bool is_unreadable(const char *path)
{
    return access(path, R_OK | (pg_is_folder(path) ? X_OK : 0)) != 0 && errno == EACCES;
}

/* Both tools read every file of their source's data folder, and fail if they cannot. */
static bool check_readable(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct check *check = ctx;
    if (!check->left || pg_begins(name, "PG_") || *pg_link_target(path).s)
        return true;
    check->left--;
    if (is_unreadable(path))
        pg_defect(check->flaws, REPL_DEFECT_UNREADABLE, "%s", path + strlen(pg->data) + 1);
    else if (pg_is_folder(path))
        pg_each_file(pg, path, check_readable, check);
    return true;
}

static bool check_top_entry(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct check *check = ctx;
    if (*pg_link_target(path).s && is_unreadable(path))
        pg_defect(check->flaws, REPL_DEFECT_FILE_RIGHTS, "%s", path);
    return (pg_entry_kind(name) != PG_ENTRY_HOST && !pg_same(name, "lost+found")) ||
           check_readable(pg, path, name, check);
}

/* pg_rewind also lists all that lies beside its source's WAL and tablespaces. */
static bool check_volume(struct pg *pg, const char *path, const char *name, void *defects)
{
    struct pg_path found = pg_path("%s/lost+found", path), target = pg_link_target(path);
    const char *location = *target.s ? target.s : path;
    (void)pg, (void)name;
    if (is_unreadable(found.s))
        pg_defect(defects, REPL_DEFECT_FILE_RIGHTS, "%s/lost+found", location);
    if (access(path, W_OK) != 0 && errno != ENOENT)
        pg_defect(defects, REPL_DEFECT_NO_REBUILD, "its agent cannot write into %s", location);
    return true;
}

static void report_note(struct pg *pg, struct repl_defects *defects, enum repl_defect kind)
{
    struct pg_path path = note_path(pg, kind);
    struct stat st;
    char *text =
        stat(path.s, &st) == 0 && time(NULL) - st.st_mtime < NOTE_S ? pg_read(pg, path.s) : NULL;
    if (text && (kind != REPL_DEFECT_SET_ASIDE || pg_exists(text)))
        pg_defect(defects, kind, "%s", text);
    gtm_free(text);
}

bool pg_check_rejoin(struct pg *pg, struct repl_defects *defects)
{
    struct check check = {defects, CHECKED_MAX};
    defects->restores = pg_rejoin_config(pg)->command != NULL;
    if (!pg_may_rebuild(pg))
        pg_defect(defects, REPL_DEFECT_NO_REBUILD, "%s", pg->err.text);
    report_note(pg, defects, REPL_DEFECT_RESTORE_FAILED);
    report_note(pg, defects, REPL_DEFECT_SET_ASIDE);
    check_volume(pg, pg_in_data(pg, "pg_wal").s, NULL, defects);
    return pg_each_file(pg, pg->data, check_top_entry, &check) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, check_volume, defects);
}
