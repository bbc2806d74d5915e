/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy that is restored from the owner's backup. The agent's node file names a program with three
 * verbs (deploy/docs/reference/restore-drills.md):
 *
 *     list                  prints "backup ID END BYTES" for each backup
 *     restore ID FOLDER     prints "verified" if it has compared every file with a checksum
 *     fetch-wal NAME FILE
 *
 * That program may use the network, and the copy's server may not. So the server's restore_command
 * only writes a name into the pipe FOLDER/ask, and waits at FOLDER/answer until the agent has had
 * the file fetched into FOLDER/wal. Neither of them can write outside FOLDER.
 */
#include "replication/driver/postgresql/copy_int.h"

#include "gtm/base/clock.h"
#include "gtm/model/schema/schema_forms.h"
#include "replication/driver/postgresql/rejoin_int.h"
#include "replication/driver/postgresql/restore_formats.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ARGS_MAX  64      /* of backups.args */
#define FUTURE_MS 3600000 /* by which the clock of the backup's host may be ahead */

/* The program's exit statuses. */
enum { DONE = 0, NOT_ARCHIVED = 1, NO_KEY = 3, DAMAGED = 4 };

/* An empty one, whatever was there. */
static bool make_folder(struct pg *pg, struct pg_path path)
{
    return pg_remove(pg, path.s) &&
           (mkdir(path.s, 0700) == 0 || pg_fail_errno(pg, "create", path.s));
}

/* --- the program --- */

bool pg_run_sandboxed(struct pg_copy_job *m, struct pg_tool *tool, const char *const *argv,
                      const char *name)
{
    if (!pg_tool_start(m->source, tool, argv))
        return pg_fail_from_source(m);
    m->pg->deadline_ms = UINT64_MAX; /* a restore may be silent for hours; copy.within limits it */
    return pg_tool_wait(m->pg, tool, name, 0, m->pg->deadline_ms) && pg_may_wait(m->pg, name);
}

/* `args` are the verb and its two arguments, which may be NULL. A shell gets the server's
 * variables, among which are the keys to the archive. */
static bool call_program(struct pg_copy_job *m, struct pg_tool *tool, const char *const args[3])
{
    static const char script[] =
        "export PGDATA=\"$0/data\" TMPDIR=\"$0/tmp\" PATH=\"${1%/*}:$PATH\";"
        " shift; cd \"$TMPDIR\" || exit 2; exec \"$@\"";
    const struct gtm_node_member *config = m->call->config;
    const char *argv[ARGS_MAX + 10] = {"sh",          "-c",        script, m->call->folder,
                                       m->postgres.s, m->program.s};
    size_t count = 6;
    for (size_t i = 0; i < config->backup_args_count && i < ARGS_MAX; i++)
        argv[count++] = config->backup_args[i];
    memcpy(argv + count, args, 3 * sizeof(*args));
    return pg_run_sandboxed(m, tool, argv, "the backup program");
}

static bool fail_program(struct pg_copy_job *m, const struct pg_tool *tool, const char *what)
{
    const char *text = *tool->message ? tool->message : "it gave no reason";
    if (tool->code == NO_KEY)
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "the encryption key is lost or wrong, so %s cannot be decrypted: %s",
                            what, text);
    if (tool->code == DAMAGED)
        return pg_copy_fail(m, REPL_COPY_FAILED, "%s is damaged, so take a new backup: %s", what,
                            text);
    return pg_copy_fail(m, REPL_COPY_FAILED, "the backup program cannot read %s: %s", what, text);
}

struct pg_path pg_fetched_path(const struct pg_copy_job *m, const char *name)
{
    return pg_path("%s/wal/%s", m->call->folder, name);
}

bool pg_fetch_archived(struct pg_copy_job *m, const char *name, bool *ret_found)
{
    struct pg_path file = pg_fetched_path(m, name);
    struct pg_tool tool = {0};
    *ret_found = false;
    if (!make_folder(m->pg, pg_in_state(m->pg, "wal")) ||
        !call_program(m, &tool, (const char *const[]){"fetch-wal", name, file.s}))
        return false;
    if (tool.code == NOT_ARCHIVED)
        return pg_remove(m->pg, file.s);
    if (tool.code != DONE)
        return fail_program(m, &tool, pg_path("WAL file %s", name).s);
    *ret_found = pg_exists(file.s);
    return *ret_found ||
           pg_copy_fail(m, REPL_COPY_FAILED,
                        "the backup program reported success for WAL file %s, and wrote no file",
                        name);
}

/* --- the base backup --- */

struct listing {
    struct pg_backup newest;
    char unreadable[80]; /* the first such line */
};

static void on_list_line(void *ctx, const char *line)
{
    struct listing *list = ctx;
    struct pg_backup backup;
    if (pg_parse_backup(line, &backup))
        list->newest = backup.end_ms >= list->newest.end_ms ? backup : list->newest;
    else if (pg_begins(line, PG_BACKUP_LINE) && !*list->unreadable)
        pg_report(list->unreadable, sizeof(list->unreadable), "%s", line);
}

static bool choose_backup(struct pg_copy_job *m, struct pg_backup *ret)
{
    struct repl_copy_restore *restore = &m->copy->restore;
    struct listing list = {0};
    struct pg_tool tool = {.on_line = on_list_line, .ctx = &list};
    char at[GTM_TIME_TEXT_BYTES], most[32];
    if (!call_program(m, &tool, (const char *const[]){"list", NULL, NULL}))
        return false;
    if (tool.code != DONE)
        return fail_program(m, &tool, "the list of backups");
    if (*list.unreadable)
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "the backup program printed '%s' in place of 'backup ID SECONDS BYTES'",
                            list.unreadable);
    if (!list.newest.end_ms)
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "there is no backup: take one, or check backups.args in the node file");
    *ret = list.newest;
    int64_t age_ms = gtm_wall_ms(gtm_clock_system()) - ret->end_ms;
    pg_report(restore->backup, sizeof(restore->backup), "%s", ret->id);
    restore->backup_ms = ret->end_ms;
    gtm_time_format(ret->end_ms, at);
    if (age_ms < -FUTURE_MS)
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "backup %s ends in the future, at %s: check the hosts' clocks", ret->id,
                            at);
    restore->age_ms = age_ms > 0 ? (uint64_t)age_ms : 1;
    return restore->age_ms <= m->call->order->max_age_ms ||
           pg_copy_fail(m, REPL_COPY_FAILED,
                        "the newest backup is too old: %s ended at %s, and backups.max_age is %s. "
                        "Find out why the backups have stopped",
                        ret->id, at, gtm_duration_format(m->call->order->max_age_ms, most));
}

/* The database may have shrunk since the backup. */
static bool has_space_for(struct pg_copy_job *m, const struct pg_backup *backup)
{
    char text[REPL_TEXT_BYTES];
    if (backup->bytes > m->space.data_bytes)
        m->space.data_bytes = backup->bytes;
    m->copy->bytes = backup->bytes;
    return repl_copy_fits(&m->space, m->call->order->keep_free_permille, text) ||
           pg_copy_fail(m, REPL_COPY_NO_SPACE, "%s", text);
}

static bool open_pipe(struct pg *pg, const char *name, int *ret_fd)
{
    struct pg_path path = pg_in_state(pg, name);
    if (mkfifo(path.s, 0600) == 0)
        *ret_fd = open(path.s, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    return *ret_fd >= 0 || pg_fail_errno(pg, "create", path.s);
}

static bool prepare_restore(struct pg_copy_job *m)
{
    const char *named = m->call->config ? m->call->config->backup_program : NULL;
    char program[PATH_MAX];
    struct pg *pg = m->pg;
    if (!named)
        return pg_copy_fail(m, REPL_COPY_BROKEN_OFF, "its node file has no backups.program");
    if (!realpath(named, program) || access(program, X_OK) != 0)
        return pg_fail_errno(pg, "run backups.program", named);
    m->program = pg_path("%s", program);
    if (!pg_has_landlock())
        return pg_copy_fail(m, REPL_COPY_BROKEN_OFF,
                            "a restore cannot be kept away from the member's files, because this "
                            "kernel has no Landlock: turn it on, or use another standby");
    if (!pg_find_program(m->source, "postgres", &m->postgres) ||
        !pg_sandbox_tools(m->source, m->call->folder))
        return pg_fail_from_source(m);
    return make_folder(pg, pg_in_state(pg, "data")) && make_folder(pg, pg_in_state(pg, "tmp")) &&
           open_pipe(pg, "ask", &m->ask_fd) && open_pipe(pg, "answer", &m->answer_fd);
}

static bool stays_inside(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    struct pg_copy_job *m = ctx;
    char location[PATH_MAX], folder[PATH_MAX];
    return (realpath(path, location) && realpath(pg->state, folder) &&
            pg_begins(location, pg_path("%s/", folder).s)) ||
           pg_copy_fail(m, REPL_COPY_FAILED,
                        "the backup program must restore tablespace %s into $PGDATA.spaces", oid);
}

/* Replay of its CREATE TABLESPACE would link the copy to the member's own files. */
static bool is_in_backup(struct pg *pg, const char *path, const char *oid, void *ctx)
{
    return !*pg_link_target(path).s || pg_exists(pg_path("%s/pg_tblspc/%s", pg->data, oid).s) ||
           pg_copy_fail((struct pg_copy_job *)ctx, REPL_COPY_BROKEN_OFF,
                        "tablespace %s is newer than the newest backup, and its creation cannot be "
                        "replayed beside the member: take a new backup",
                        oid);
}

/* Nothing that came with the backup says where files lie, or how recovery goes. WAL that came with
 * it is dropped, so that the archive has to provide all of it. */
static bool check_and_clean(struct pg_copy_job *m, const char *id)
{
    static const char *const dropped[] = {"tablespace_map", "standby.signal", "recovery.signal",
                                          "recovery.conf", "postmaster.pid"};
    struct pg *pg = m->pg;
    if (!pg_is_folder(pg->data))
        return pg_copy_fail(m, REPL_COPY_FAILED, "the backup program has replaced its folder");
    m->start = pg_label_start(pg, pg->data);
    if (!pg_read_control(pg) || !m->start.timeline)
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "backup %s is damaged or incomplete, so take a new backup: it has no "
                            "valid global/pg_control or backup_label",
                            id);
    if (pg->control.system_id != m->call->system_id)
        return pg_copy_fail(m, REPL_COPY_FAILED,
                            "backup %s is of another database, or from before a major upgrade: "
                            "take a new backup, or check backups.args in the node file",
                            id);
    for (size_t i = 0; i < sizeof(dropped) / sizeof(dropped[0]); i++)
        if (!pg_remove(pg, pg_in_data(pg, dropped[i]).s))
            return false;
    return make_folder(pg, pg_in_data(pg, "pg_wal")) &&
           pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, stays_inside, m) &&
           pg_each_file(pg, pg_in_data(m->source, "pg_tblspc").s, is_in_backup, m);
}

static void on_restore_line(void *ret_proof, const char *line)
{
    if (pg_same(line, "verified"))
        *(enum repl_copy_proof *)ret_proof = REPL_COPY_FILES;
}

bool pg_restore_backup(struct pg_copy_job *m)
{
    enum repl_copy_proof proof = REPL_COPY_UNPROVEN;
    struct pg_tool tool = {.on_line = on_restore_line, .ctx = &proof};
    struct pg_backup backup = {0};
    if (!prepare_restore(m) || !choose_backup(m, &backup) || !has_space_for(m, &backup) ||
        !call_program(m, &tool, (const char *const[]){"restore", backup.id, m->pg->data}))
        return false;
    if (tool.code != DONE)
        return fail_program(m, &tool, pg_path("backup %s", backup.id).s);
    m->copy->restore.proof = proof;
    return check_and_clean(m, backup.id);
}

/* --- recovery --- */

/* The timeline is named, since `latest` may be one that the group has abandoned. */
struct pg_path pg_recovery_settings(const struct pg_copy_job *m)
{
    int64_t target_ms = m->copy->restore.target_ms;
    time_t seconds = (time_t)(target_ms / 1000);
    char text[32] = "";
    struct tm time;
    if (gmtime_r(&seconds, &time))
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &time);
    struct pg_path target =
        target_ms ? pg_path("recovery_target_time = '%s.%03d+00'", text, (int)(target_ms % 1000))
                  : pg_path("recovery_target = immediate");
    struct pg_path timeline = m->start.timeline == m->call->timeline
                                  ? pg_path("current")
                                  : pg_path("%u", m->call->timeline);
    return pg_path("restore_command = 'echo %%f >../ask && read _ <../answer &&"
                   " test -e ../wal/%%f && mv ../wal/%%f %%p'\n"
                   "%s\nrecovery_target_timeline = '%s'\nrecovery_target_action = promote\n",
                   target.s, timeline.s);
}

bool pg_serve_wal(struct pg_copy_job *m)
{
    struct pollfd asked = {.fd = m->ask_fd, .events = POLLIN};
    char name[64] = "";
    bool found;
    if (poll(&asked, 1, PG_COPY_WAIT_MS) <= 0 || read(m->ask_fd, name, sizeof(name) - 1) <= 0)
        return true;
    name[strcspn(name, "\n")] = '\0';
    if (!pg_is_archive_name(name))
        return pg_fail(m->pg, GTM_EPARSE, "the server has asked for a file that is not WAL");
    return pg_fetch_archived(m, name, &found) &&
           (write(m->answer_fd, "\n", 1) == 1 || pg_fail_errno(m->pg, "answer", "the server"));
}

bool pg_note_recovery(struct pg_copy_job *m)
{
    /* A transaction's number is a write, also in a backup from before gtm had a table there. */
    static const char sql[] =
        "SELECT txid_current(), pg_last_wal_replay_lsn() AS lsn,"
        " floor(extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000)::int8 AS reached,"
        " current_setting('data_checksums') <> 'off' AS checksums";
    struct repl_copy_restore *restore = &m->copy->restore;
    PGresult *r = pg_sql(m->pg, sql, NULL);
    if (!r)
        return false;
    uint64_t lsn = pg_parse_lsn(pg_text(r, 0, "lsn"));
    restore->replayed_bytes = lsn > m->start.lsn ? lsn - m->start.lsn : 0;
    restore->reached_ms = (int64_t)pg_number(r, 0, "reached");
    m->has_checksums = pg_flag(r, 0, "checksums");
    PQclear(r);
    return true;
}

bool pg_verify_pages(struct pg_copy_job *m)
{
    struct pg *pg = m->pg;
    struct pg_tool tool = {0};
    const char *argv[] = {"pg_checksums", "--check", "-D", pg->data, NULL};
    pg_disconnect(pg);
    pg_signal(pg, pg->postmaster, SIGINT);
    pg->deadline_ms = UINT64_MAX;
    while (pg->postmaster) {
        if (!pg_may_wait(pg, "its shutdown") || !pg_find_postmaster(pg))
            return false;
        poll(NULL, 0, PG_COPY_WAIT_MS);
    }
    if (!pg_run_sandboxed(m, &tool, argv, argv[0]))
        return false;
    const char *file = strstr(tool.message, pg_path("%s/", pg->data).s);
    if (!tool.succeeded && file)
        return pg_copy_fail(
            m, REPL_COPY_FAILED,
            "backup %s is damaged, so take a new backup: pg_checksums fails at \"%s",
            m->copy->restore.backup, file + strlen(pg->data) + 1);
    if (!tool.succeeded)
        return pg_fail(pg, GTM_ESTATE, "%s", tool.message);
    m->copy->restore.proof = REPL_COPY_PAGES;
    return true;
}
