/* SPDX-License-Identifier: Apache-2.0
 *
 * WAL from the owner's archive. No server gets a restore_command, because through one a sealed
 * standby could still receive a fenced primary's WAL. The agent runs the command itself, and puts
 * into pg_wal only segments that
 *
 *   - lie on the primary's history, and are older than the oldest that the primary has, and
 *   - arrive while the member is told to follow that primary, which a sealed one never is.
 *
 * So the member gets nothing that a stream from the primary would not have brought.
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/conninfo.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FETCHED      "pg_wal/xlogtemp.gtm" /* a server that starts after a crash removes it */
#define FETCH_MS     300000u
#define AGAIN_MS     3000u
#define STALL_MS     10000u /* replay that takes none of the fetched WAL for so long cannot use it */
#define FAILURES_MAX 5u     /* in a row; then the member counts as in need of a rebuild */
#define AHEAD        16u    /* segments beyond replay */
#define OVERDUE_MS   60000u

/* --- the command --- */

static bool save_command(struct pg *pg, const char *command)
{
    return !*command || strstr(command, PG_KEEP_UNLOGGED) ||
           pg_write(pg, pg_in_state(pg, "restore_command").s, command);
}

bool pg_learn_restore_command(struct pg *pg, const char *settings)
{
    char command[PG_VALUE_BYTES] = "";
    pg_conf_value(settings, "restore_command", command, sizeof(command));
    /* pgBackRest repeats the folder that it has restored into. */
    for (char *at; (at = strstr(command, "/" PG_WORK));)
        memmove(at, at + sizeof(PG_WORK), strlen(at + sizeof(PG_WORK)) + 1);
    return save_command(pg, command);
}

struct pg_path pg_restore_command(struct pg *pg)
{
    static const char sql[] = "SELECT setting" PG_FROM_RESTORE_COMMAND;
    struct pg_path saved = pg_in_state(pg, "restore_command");
    if (pg_rejoin_config(pg)->restore_command)
        return pg_path("%s", pg_rejoin_config(pg)->restore_command);
    PGresult *r = pg->session.conn ? pg_sql(pg, sql, NULL) : NULL;
    char command[PG_VALUE_BYTES];
    snprintf(command, sizeof(command), "%s", pg_text(r, 0, "setting"));
    PQclear(r);
    if (*command) {
        save_command(pg, command);
        return pg_path("%s", command);
    }
    /* Earlier releases replaced the owner's line in postgresql.auto.conf. */
    bool known = pg_exists(saved.s);
    char *text = pg_read(pg, known ? saved.s : pg_in_state(pg, "postgresql.auto.conf.original").s);
    if (text && known)
        snprintf(command, sizeof(command), "%s", text);
    else if (text)
        pg_conf_value(text, "restore_command", command, sizeof(command));
    gtm_free(text);
    return pg_path("%s", command);
}

/* As the server would run it: by the shell, in the data folder. Only our own names are inserted. */
static bool start_fetch(struct pg *pg, struct pg_tool *tool, const char *name)
{
    struct pg_path command = pg_restore_command(pg);
    struct gtm_buf line = {0};
    if (!*command.s)
        return pg_fail(pg, GTM_ENOTFOUND,
                       "WAL file %s is needed from the archive: give the agent a restore_command "
                       "of at most 1000 bytes",
                       name);
    for (const char *c = command.s; *c; c++) {
        if (*c != '%' || !c[1] || !strchr("fpr%", c[1]))
            gtm_buf_addc(&line, *c);
        else if (*++c == 'r') /* no file may be cleaned up */
            gtm_buf_adds(&line, "000000000000000000000000");
        else
            gtm_buf_adds(&line, *c == 'f' ? name : *c == 'p' ? FETCHED : "%");
    }
    const char *argv[] = {"sh",     "-c",      "cd \"$0\" && exec /bin/sh -c \"$1\"",
                          pg->data, line.data, NULL};
    *tool = (struct pg_tool){0};
    bool ok = pg_check_buffer(pg, &line) && pg_remove(pg, pg_in_data(pg, FETCHED).s) &&
              pg_tool_start(pg, tool, argv);
    gtm_buf_fini(&line);
    return ok;
}

/* --- files --- */

uint32_t pg_timeline_at(const struct pg *pg, const struct repl_history *history, uint32_t last,
                        uint64_t lsn)
{
    for (unsigned i = 0; i < history->count; i++)
        if (history->ends[i].lsn >= lsn + pg->control.segment_bytes)
            return history->ends[i].timeline;
    return last;
}

bool pg_is_on_history(const struct repl_history *history, uint32_t last, struct repl_position at)
{
    for (unsigned i = 0; i < history->count; i++)
        if (history->ends[i].timeline == at.timeline)
            return at.lsn <= history->ends[i].lsn;
    return at.timeline == last;
}

bool pg_history_file_matches(struct pg *pg, const char *path, const struct repl_history *history,
                             unsigned count)
{
    struct repl_history its;
    char *text = pg_read(pg, path);
    bool same = text && pg_parse_history(text, &its) && its.count && count &&
                repl_position_compare(its.ends[its.count - 1], history->ends[count - 1]) == 0;
    gtm_free(text);
    return same;
}

/* A segment's first page has its address at byte 8, and the system identifier at byte 24. */
bool pg_is_segment(const struct pg *pg, const char *path, uint64_t lsn)
{
    uint64_t header[4];
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    bool is = fstat(fd, &st) == 0 && st.st_size == pg->control.segment_bytes &&
              read(fd, header, sizeof(header)) == sizeof(header) && header[1] == lsn &&
              header[3] == pg->call->system_id;
    close(fd);
    return is;
}

static bool install_segment(struct pg *pg, const struct pg_tool *tool, uint32_t timeline,
                            uint64_t lsn)
{
    struct pg_path fetched = pg_in_data(pg, FETCHED), path = pg_segment_path(pg, timeline, lsn);
    const char *name = basename(path.s);
    if (!tool->succeeded)
        return pg_fail(pg, GTM_ENOTFOUND, "restore_command did not bring %s: %s", name,
                       *tool->message ? tool->message : "it gave no reason");
    if (!pg_is_segment(pg, fetched.s, lsn))
        return pg_fail(pg, GTM_ECORRUPT,
                       "the archive's %s is damaged, or of another database: check restore_command",
                       name);
    /* The mark keeps the server from archiving it again. */
    return pg_sync(pg, fetched.s) &&
           gtm_fs_write_quick(pg_path("%s/pg_wal/archive_status/%s.done", pg->data, name).s, "", 0,
                              0600, &pg->err) == 0 &&
           (rename(fetched.s, path.s) == 0 || pg_fail_errno(pg, "create", path.s)) &&
           pg_sync(pg, pg_in_data(pg, "pg_wal").s);
}

/* A restored server that was promoted may have archived another timeline of the same number. An
 * archive without the history file is no sign of that. */
static bool check_history(struct pg *pg, const struct pg_tool *tool,
                          const struct repl_history *history, uint32_t timeline)
{
    unsigned count = 0;
    while (count < history->count && history->ends[count].timeline < timeline)
        count++;
    if (!tool->succeeded || !count)
        return true;
    return pg_history_file_matches(pg, pg_in_data(pg, FETCHED).s, history, count) ||
           pg_fail(pg, GTM_ECONFLICT,
                   "timeline %u in the archive is not the group's: another server has "
                   "archived there",
                   timeline);
}

/* --- within an action --- */

static bool fetch_file(struct pg *pg, struct pg_tool *tool, const char *name)
{
    pg_set_timeout(pg, FETCH_MS);
    return start_fetch(pg, tool, name) &&
           pg_tool_wait(pg, tool, "restore_command", 0, pg->deadline_ms);
}

bool pg_fetch_segment(struct pg *pg, uint32_t timeline, uint64_t lsn)
{
    struct pg_path path = pg_segment_path(pg, timeline, lsn);
    struct pg_tool tool;
    return fetch_file(pg, &tool, basename(path.s)) && install_segment(pg, &tool, timeline, lsn);
}

struct repl_position pg_label_start(struct pg *pg, const char *folder)
{
    static const char start[] = "START WAL LOCATION: ", file[] = " (file ";
    struct repl_position at = {0};
    char *label = pg_read(pg, pg_path("%s/backup_label", folder).s);
    const char *name = label && pg_begins(label, start) ? strstr(label, file) : NULL;
    if (name)
        at = (struct repl_position){
            (uint32_t)strtoul(pg_path("%.8s", name + strlen(file)).s, NULL, 16),
            pg_parse_lsn(label + strlen(start))};
    gtm_free(label);
    return at;
}

/* A server that lacks the segment in which a timeline begins reads the parent's instead, and does
 * not stop at the fork. After a rewind that would replay the very records that were taken back. */
bool pg_drop_forked_wal(struct pg *pg, const struct pg_source *source)
{
    for (unsigned i = 0; i < source->history.count; i++) {
        struct repl_position end = source->history.ends[i];
        uint64_t lsn = end.lsn - end.lsn % pg->control.segment_bytes;
        uint32_t timeline = pg_timeline_at(pg, &source->history, source->timeline, lsn);
        if (!pg_is_segment(pg, pg_segment_path(pg, timeline, lsn).s, lsn) &&
            !pg_remove(pg, pg_segment_path(pg, end.timeline, lsn).s))
            return false;
    }
    return pg_sync(pg, pg_in_data(pg, "pg_wal").s);
}

/* The server waits for WAL. Fetches the next segment, if the source no longer has it. */
static bool feed_recovery(struct pg *pg, const struct pg_source *source, struct pg_catch_up *c,
                          pid_t startup)
{
    uint64_t step = pg->control.segment_bytes;
    struct pg_tool tool;
    if (pg_now_ms() < c->due_ms)
        return true;
    if (c->next_lsn >= c->end_lsn) {
        c->end_lsn = pg_ask_oldest_wal(pg, source->member);
        c->due_ms = c->next_lsn >= c->end_lsn ? pg_now_ms() + AGAIN_MS : 0;
        return true;
    }
    uint32_t timeline = pg_timeline_at(pg, &source->history, source->timeline, c->next_lsn);
    if (pg_is_segment(pg, pg_segment_path(pg, timeline, c->next_lsn).s, c->next_lsn)) {
        c->next_lsn += step;
        return true;
    }
    if (timeline > 1 && timeline != c->checked &&
        !(fetch_file(pg, &tool, pg_path("%08X.history", timeline).s) &&
          check_history(pg, &tool, &source->history, timeline)))
        return false;
    c->checked = timeline;
    if (!pg_fetch_segment(pg, timeline, c->next_lsn)) {
        c->due_ms = pg_now_ms() + AGAIN_MS;
        return ++c->failures < FAILURES_MAX && *pg_restore_command(pg).s;
    }
    c->failures = 0;
    c->next_lsn += step;
    pg_signal(pg, startup, SIGHUP);
    return true;
}

bool pg_await_copy(struct pg *pg, const struct pg_source *source, uint64_t from_lsn)
{
    struct pg_catch_up c = {.next_lsn = from_lsn - from_lsn % pg->control.segment_bytes};
    uint64_t source_lsn = pg_parse_lsn(pg_text(source->facts, 0, "lsn"));
    uint64_t moved_ms = pg_now_ms(), passed_ms = 0;
    char segment[PG_SEGMENT_NAME_BYTES] = "";
    bool backup = pg_is_from_backup(pg);
    if (!backup && !*pg_restore_command(pg).s)
        return pg_await_start(pg, PG_LONG_MS);
    while (pg_read_folder(pg)) {
        uint64_t next_lsn = c.next_lsn;
        if (!pg->postmaster || pg_same(pg->pid_file.status, "ready"))
            return pg_await_start(pg, PG_ACT_MS);
        pid_t startup = pg_signal_all(pg, " startup ", 0);
        if (pg_is_asleep(startup) && !feed_recovery(pg, source, &c, startup))
            return false;
        if (c.next_lsn != next_lsn || pg_replay_advanced(pg, startup, segment))
            moved_ms = pg_now_ms();
        else
            poll(NULL, 0, 20);
        /* A backup that ended on a timeline which the group has left never becomes consistent. */
        if (!passed_ms && backup && pg->control.reached_lsn > source_lsn)
            passed_ms = pg_now_ms();
        if (passed_ms && pg_now_ms() - passed_ms > OVERDUE_MS)
            return pg_fail(pg, GTM_ECONFLICT, "the backup does not end on the group's history");
        pg->deadline_ms = moved_ms + PG_LONG_MS;
        if (!pg_may_wait(pg, "recovery"))
            break;
    }
    return false;
}

/* --- in the background, between inspections --- */

void pg_end_catch_up(struct pg *pg)
{
    pg_tool_end(&pg->rejoin.catch_up.tool);
    pg->rejoin.catch_up = (struct pg_catch_up){0};
}

static void count_failure(struct pg *pg, struct pg_catch_up *c)
{
    c->failures++;
    c->due_ms = pg_now_ms() + (c->failures < FAILURES_MAX ? AGAIN_MS : STALL_MS);
    c->why[0] = '\0';
    pg_report_error(pg, c->why);
}

/* Takes what has arrived, and asks for the next file. */
static bool advance_fetch(struct pg *pg, struct pg_catch_up *c, uint64_t lsn)
{
    const struct repl_call *call = pg->call;
    uint64_t step = pg->control.segment_bytes;
    uint32_t timeline = pg_timeline_at(pg, &call->history, call->timeline, c->next_lsn);
    if (c->tool.pid) {
        /* One poll may only read its last output, and the next inspection is 100 ms away. */
        bool ended = pg_tool_poll(&c->tool, 0);
        if (!ended && !pg_tool_poll(&c->tool, 0) && pg_now_ms() < c->due_ms)
            return true;
        pg_tool_end(&c->tool);
        bool was_history = timeline > 1 && timeline != c->checked;
        if (!(was_history ? check_history(pg, &c->tool, &call->history, timeline)
                          : install_segment(pg, &c->tool, timeline, c->next_lsn)))
            return false;
        c->checked = timeline;
        c->next_lsn += was_history ? 0 : step;
        c->fed_ms = c->due_ms = pg_now_ms();
        pg_signal(pg, pg->status.startup, SIGHUP);
        timeline = pg_timeline_at(pg, &call->history, call->timeline, c->next_lsn);
    }
    if (pg_now_ms() < c->due_ms)
        return true;
    if (c->next_lsn < c->end_lsn && c->next_lsn < lsn + AHEAD * step) {
        struct pg_path path = timeline > 1 && timeline != c->checked
                                  ? pg_history_path(pg, timeline)
                                  : pg_segment_path(pg, timeline, c->next_lsn);
        c->due_ms = pg_now_ms() + FETCH_MS;
        return start_fetch(pg, &c->tool, basename(path.s));
    }
    if (!pg->diagnosis.wal_gone || pg_now_ms() - c->fed_ms < STALL_MS)
        return true;
    c->next_lsn = lsn - lsn % step;
    return pg_fail(pg, GTM_ECORRUPT,
                   "the archive's WAL does not continue its own: see the server's log");
}

void pg_catch_up(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    const struct repl_call *call = pg->call;
    struct pg_catch_up *c = &pg->rejoin.catch_up;
    uint64_t lsn = pg->diagnosis.lsn, step = pg->control.segment_bytes;
    bool applies = !db->streaming && db->upstream >= 0 && db->upstream == call->primary &&
                   call->history_timeline == call->timeline;
    if (db->streaming)
        pg_note_stream(pg);
    if (!applies || c->timeline != call->timeline) {
        pg_end_catch_up(pg);
        c->timeline = call->timeline;
    }
    if (!applies)
        return;
    if (lsn != c->seen_lsn)
        c->failures = 0;
    c->seen_lsn = lsn;
    if (db->wal_gone && (c->end_lsn || *pg_restore_command(pg).s)) {
        if (!c->tool.pid && c->next_lsn < lsn - lsn % step)
            c->next_lsn = lsn - lsn % step;
        c->end_lsn = pg->diagnosis.oldest_lsn;
    }
    if (!c->end_lsn)
        return;
    if (!advance_fetch(pg, c, lsn))
        count_failure(pg, c);
    if (c->next_lsn >= c->end_lsn && !db->wal_gone)
        return;
    db->wal_gone &= c->failures >= FAILURES_MAX;
    findings->error[0] = '\0';
    pg_report(findings->error, REPL_TEXT_BYTES, "%s no longer has the WAL that it needs, %s%s",
              repl_member_name(call->spec, db->upstream),
              c->failures ? "and " : "so it catches up from the archive",
              c->failures ? c->why : "");
}
