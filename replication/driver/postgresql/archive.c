/* SPDX-License-Identifier: Apache-2.0
 *
 * The archive across a failover. A standby takes what it has streamed for archived, so what a lost
 * primary had not archived yet would never be.
 *
 * A primary keeps the name of its oldest file that is not archived in the heartbeat's row. Its
 * successor finds it there, lists all from that to the fork in gtm.archive_hole, and has the server
 * run archive_command for each. That is not left to the archiver: the name is seconds old, and a
 * command that refuses a file which is there already would hold the archiver up for ever.
 *
 * The history of a timeline that a move has skipped or abandoned takes the same way. A restore
 * finds the latest timeline by counting up, and stops without an error at the first number that has
 * none.
 *
 * To detect a foreign timeline, the primary asks restore_command for the next timeline's history
 * every ten minutes, and whenever a standby connects or disconnects.
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/mem.h"
#include "replication/driver/postgresql/tables_int.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define HEX          "0123456789ABCDEF"
#define LISTED_MAX   10000u /* of one timeline, the oldest: with more, a base backup it is */
#define RETRY_MAX_MS 600000u
#define RETRY_MS     2000u
#define PROBE_MS     600000u
#define LATER_FILE \
    "pg_wal/GTMLATER"      /* with a number: the archive has the history of that timeline */
#define PAGE_HEAD_BYTES 40 /* of a segment's first page */

static const char state_sql[] =
    "SELECT mode, mode <> 'off' AND concat(current_setting('archive_command'),"
    "  current_setting('archive_library', true)) <> '' AS archives,"
    " CASE WHEN last_failed_time > coalesce(last_archived_time, '-infinity')"
    "  THEN last_failed_wal END AS failed,"
    " to_regclass('gtm.archive_hole') IS NOT NULL AND EXISTS (SELECT FROM pg_attribute"
    "  WHERE attrelid = to_regclass('gtm.heartbeat') AND attname = 'unarchived') AS tables"
    " FROM pg_stat_archiver, current_setting('archive_mode') mode";

static const char tables_sql[] = PG_NO_TRIGGERS
    "SET LOCAL lock_timeout = 20;"
    "ALTER TABLE gtm.heartbeat ADD COLUMN IF NOT EXISTS unarchived text;"
    "CREATE TABLE IF NOT EXISTS gtm.archive_hole (file text PRIMARY KEY, tried timestamptz,"
    " why text);"
    "CREATE TABLE IF NOT EXISTS gtm.archive_listed (timeline text PRIMARY KEY)";

/* Files that wait here, and that a successor has seen to. The argument is the server's timeline,
 * which has no successor. */
#define HANDLED_SQL                                                                 \
    "SET LOCAL lock_timeout = 20;"                                                  \
    "SELECT f FROM pg_ls_dir('pg_wal/archive_status') name, left(name, -6) f"       \
    " WHERE name ~ '^[0-9A-F]+(\\.history)?\\.ready$' AND f COLLATE \"C\" < '%08X'" \
    " AND left(f, 8) IN (TABLE gtm.archive_listed)"                                 \
    " AND f NOT IN (SELECT file FROM gtm.archive_hole) LIMIT 1024"

/* Both tables speak of earlier timelines only. Other rows have come through pg_upgrade, after which
 * timelines count from 1 again. The argument is the server's timeline, twice. */
#define FORGET_SQL                                                           \
    "DELETE FROM gtm.archive_listed WHERE timeline COLLATE \"C\" >= '%08X';" \
    "DELETE FROM gtm.archive_hole WHERE file COLLATE \"C\" >= '%08X'"

static const char holes_sql[] = "SELECT count(*) AS files, min(file) AS first, max(file) AS last,"
                                " count(*) - count(tried) AS untried FROM gtm.archive_hole";

/* COPY runs a command as the archiver would: as the server's user, in its folder and environment.
 * The owner's restore_command, which the agent's empty one hides, tells what is there already. */
static const char fill_sql[] =
    "DO $$DECLARE f text; c record; outcome text; BEGIN"
    " IF NOT pg_try_advisory_lock('gtm.archive_hole'::regclass::int, 0) THEN RETURN; END IF;"
    " FOR f IN SELECT file FROM gtm.archive_hole WHERE file ~ '^[0-9A-F]+(\\.history)?$'"
    "  ORDER BY tried NULLS FIRST, file LIMIT 256 LOOP"
    "  outcome := 'it is not in pg_wal, or there is no archive_command';"
    "  FOR c IN (SELECT false AS puts, 'pg_wal/GTMPROBE' AS path,"
    "    E'(\\n' || setting || E'\\n) && test -s %p && { test ! -e pg_wal/%f ||"
    " echo %f | grep -q history ||" /* the real one may be there, and a filler here */
    " test $(wc -c <%p) = $(wc -c <pg_wal/%f); }; e=$?; rm -f %p; exit $e' AS "
    "command" PG_FROM_RESTORE_COMMAND ")"
    "   UNION ALL SELECT true, 'pg_wal/' || f, command FROM current_setting('archive_command') "
    "command"
    "    WHERE command NOT IN ('', '(disabled)') AND (pg_stat_file('pg_wal/' || f, true)).size > 0"
    "    AND coalesce(current_setting('archive_library', true), '') = '' ORDER BY puts LOOP"
    "   BEGIN"
    "    EXECUTE format('COPY (SELECT WHERE false) TO PROGRAM %L', replace(replace(replace(replace("
    "     c.command, '%%', chr(1)), '%p', c.path), '%f', f), chr(1), '%'));"
    "    outcome := NULL; EXIT;"
    "   EXCEPTION WHEN query_canceled THEN RETURN; WHEN OTHERS THEN"
    "    IF c.puts THEN outcome := 'archive_command fails, perhaps as it is there already'; END IF;"
    "   END;"
    "  END LOOP;"
    "  UPDATE gtm.archive_hole SET tried = clock_timestamp(), why = outcome WHERE file = f;"
    "  DELETE FROM gtm.archive_hole WHERE file = f AND outcome IS NULL;"
    "  COMMIT;"
    " END LOOP; END$$";

/* The arguments are where to keep the file (twice), and its name. The lock keeps a command that
 * hangs from piling up; its key differs from that of the views in tables.c. */
#define PROBE_SQL                                                                                  \
    "DO $$DECLARE c text := (SELECT setting" PG_FROM_RESTORE_COMMAND "); BEGIN"                    \
    " IF c IS NULL OR NOT pg_try_advisory_lock('gtm.archive_hole'::regclass::int, 2) THEN RETURN;" \
    " END IF; EXECUTE format('COPY (SELECT WHERE false) TO PROGRAM %%L',"                          \
    " replace(replace(replace(replace(E'rm -f %%p; (\\n' || c || E'\\n) >/dev/null 2>&1 &&"        \
    " test -s %%p && mv %%p %s || rm -f %%p %s', '%%%%', chr(1)), '%%p', '" LATER_FILE "'),"       \
    " '%%f', '%s'), chr(1), '%%')); END$$"

/* --- names of files --- */

static uint64_t segments_per_id(const struct pg *pg)
{
    return (UINT64_C(1) << 32) / pg->control.segment_bytes;
}

static uint32_t name_field(const char *name, size_t part)
{
    return (uint32_t)strtoul(pg_path("%.8s", name + 8 * part).s, NULL, 16);
}

/* --- a primary's own backlog --- */

/* A timeline's history sorts before its segments. */
static bool lower_to_oldest(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct pg_path *mark = ctx;
    size_t digits = strspn(name, HEX);
    (void)pg, (void)path;
    if (pg_same(name + digits, digits == PG_SEGMENT_DIGITS ? ".ready" : ".history.ready") &&
        strncmp(name, mark->s, 8) == 0 && strcmp(name, mark->s) < 0)
        *mark = pg_path("%.*s", (int)(strlen(name) - strlen(".ready")), name);
    return true;
}

static bool write_unarchived(struct pg *pg, const char *before)
{
    struct pg_path mark =
        pg_segment_name(pg, pg->status.position.timeline, pg->status.position.lsn);
    if (!pg_each_file(pg, pg_in_data(pg, "pg_wal/archive_status").s, lower_to_oldest, &mark))
        return false;
    return pg_same(mark.s, before) ||
           pg_exec(pg, pg_path("UPDATE gtm.heartbeat SET unarchived = '%s'", mark.s).s);
}

/* --- what its predecessors left --- */

/* One that archives and stops cleanly begins a segment for its last record, and then archives all
 * before it; what it cannot, its own agent names (hazards.c). */
static bool stopped_cleanly(const struct pg *pg, struct repl_position end, uint32_t next_timeline)
{
    struct {
        uint32_t bytes, transaction;
        uint64_t previous;
        uint8_t info, manager; /* both 0: the checkpoint of a shutdown */
    } record;
    struct pg_path path = pg_segment_path(pg, next_timeline, end.lsn);
    bool got =
        repl_file_read_at(path.s, PAGE_HEAD_BYTES, &record, sizeof(record)) == sizeof(record);
    return got && record.bytes && !record.info && !record.manager &&
           end.lsn % pg->control.segment_bytes == PAGE_HEAD_BYTES + ((record.bytes + 7) & ~7u);
}

/* The segment of the fork is archived under the next timeline's name. */
static bool list_timeline(struct pg *pg, struct repl_position end, uint64_t first, bool history)
{
    uint64_t past = end.lsn / pg->control.segment_bytes, per_id = segments_per_id(pg);
    return pg_exec(
        pg, pg_path("INSERT INTO gtm.archive_hole SELECT '%08X.history' WHERE %s UNION ALL"
                    " SELECT '%08X' || upper(lpad(to_hex(n / %" PRIu64 "), 8, '0')"
                    " || lpad(to_hex(n %% %" PRIu64 "), 8, '0'))"
                    " FROM generate_series(%" PRIu64 ", %" PRIu64 " - 1) n ON CONFLICT DO NOTHING",
                    end.timeline, history ? "true" : "false", end.timeline, per_id, per_id, first,
                    past < first + LISTED_MAX ? past : first + LISTED_MAX)
                .s);
}

static bool list_holes(struct pg *pg, const char *mark)
{
    uint32_t marked = name_field(mark, 0), own = pg->status.position.timeline;
    struct repl_history history;
    if (!marked || marked >= own)
        return true;
    if (!pg_read_history(pg, own, &history))
        return false;
    for (unsigned i = 0; i < history.count; i++) {
        struct repl_position end = history.ends[i];
        if (end.timeline < marked ||
            stopped_cleanly(pg, end, i + 1 < history.count ? history.ends[i + 1].timeline : own))
            continue;
        bool whole = end.timeline > marked || strspn(mark, HEX) != PG_SEGMENT_DIGITS;
        uint64_t first = whole ? (i ? history.ends[i - 1].lsn : 0) / pg->control.segment_bytes
                               : name_field(mark, 1) * segments_per_id(pg) + name_field(mark, 2);
        if (!list_timeline(pg, end, first, whole))
            return false;
        struct pg_path listed = pg_path(
            "INSERT INTO gtm.archive_listed VALUES ('%08X') ON CONFLICT DO NOTHING", end.timeline);
        if (end.lsn / pg->control.segment_bytes <= first + LISTED_MAX && !pg_exec(pg, listed.s))
            return false;
    }
    return true;
}

/* Between the group's first timeline and its own. Earlier gaps are the owner's: the archive may
 * hold a real history for such a number, which a filler must not replace. */
static const char unlisted_sql[] =
    "SELECT t, file, coalesce(current_setting('archive_library', true), '') <> '' AS library"
    " FROM generate_series(greatest((SELECT min(timeline) FROM gtm.epoch), $1::int8 - 1000) + 1,"
    " $1::int8 - 1) t, concat(upper(lpad(to_hex(t), 8, '0')), '.history') file"
    " WHERE EXISTS (TABLE gtm.epoch) AND file NOT IN (TABLE gtm.archive_listed)";

static struct pg_path status_path(const struct pg *pg, uint32_t timeline, const char *status)
{
    return pg_path("%s/pg_wal/archive_status/%08X.history.%s", pg->data, timeline, status);
}

static bool is_ancestor(uint32_t timeline, const char *own_history)
{
    return strtoul(own_history, NULL, 10) == timeline ||
           pg_history_prefix(own_history, timeline) != 0;
}

/* Only the archiver can call an archive_library. The ancestors are the business of list_holes. */
static bool list_history(struct pg *pg, const PGresult *r, int row, const char *own_history)
{
    uint32_t timeline = (uint32_t)pg_number(r, row, "t");
    const char *file = pg_text(r, row, "file");
    bool ancestor = is_ancestor(timeline, own_history);
    bool library = !ancestor && pg_flag(r, row, "library");
    if (library && !(pg_remove(pg, status_path(pg, timeline, "done").s) &&
                     pg_write(pg, status_path(pg, timeline, "ready").s, "")))
        return false;
    return pg_exec(
        pg, pg_path("INSERT INTO gtm.archive_hole SELECT '%s' WHERE %s ON CONFLICT DO NOTHING;"
                    "INSERT INTO gtm.archive_listed VALUES ('%s') ON CONFLICT DO NOTHING",
                    file, ancestor || library ? "false" : "true", file)
                .s);
}

/* Not before its own history is archived: a restore would take a filler for the latest, and fail.
 */
static bool list_skipped(struct pg *pg)
{
    uint32_t own = pg->status.position.timeline;
    if (own < 3 || pg_exists(status_path(pg, own, "ready").s))
        return true;
    PGresult *r = pg_sql(pg, unlisted_sql, pg_path("%u", own).s);
    char *history = PQntuples(r) ? pg_read(pg, pg_history_path(pg, own).s) : NULL;
    bool ok = r && (!PQntuples(r) || (history && pg_fill_timelines(pg, own, own)));
    for (int row = 0; ok && history && row < PQntuples(r); row++)
        ok = list_history(pg, r, row, history);
    gtm_free(history);
    PQclear(r);
    return ok;
}

/* An archive_library refuses a filler if the archive has a real history of that number, and the
 * archiver would then archive nothing more. So a filler that has failed is listed as a hole. */
static bool withdraw_filler(struct pg *pg, const char *failed)
{
    uint32_t timeline = name_field(failed, 0), own = pg->status.position.timeline;
    struct pg_path ready = status_path(pg, timeline, "ready");
    if (!strstr(failed, ".history") || timeline >= own || !pg_exists(ready.s))
        return true;
    struct pg_path list = pg_path(
        "INSERT INTO gtm.archive_hole VALUES ('%08X.history') ON CONFLICT DO NOTHING", timeline);
    char *history = pg_read(pg, pg_history_path(pg, own).s);
    bool ok = history &&
              (is_ancestor(timeline, history) || (pg_exec(pg, list.s) && pg_remove(pg, ready.s)));
    gtm_free(history);
    return ok;
}

/* Nobody waits for it: the server goes on without its client. */
static bool start_detached_sql(struct pg *pg, const char *sql)
{
    static const char set_sql[] =
        "SET statement_timeout = '10min'; SET client_min_messages = error";
    PGconn *conn = pg_connect_local(pg, "postgres", false);
    bool ok = pg_drop_result(pg_query(pg, conn, set_sql, NULL)) &&
              (PQsendQuery(conn, sql) || pg_fail(pg, GTM_EIO, "%s", PQerrorMessage(conn)));
    PQfinish(conn);
    return ok;
}

static bool begin_filling(struct pg *pg, bool untried)
{
    struct pg_session *session = &pg->session;
    if (!untried && pg_now_ms() - session->filled_ms < session->fill_pause_ms)
        return true;
    session->filled_ms = pg_now_ms();
    if (untried || session->fill_pause_ms < RETRY_MAX_MS / 2)
        session->fill_pause_ms = untried ? RETRY_MS : 2 * session->fill_pause_ms + RETRY_MS;
    return start_detached_sql(pg, fill_sql);
}

/* A member that was promoted by hand, or a test restore, may archive the next timeline. A restore
 * then follows that one, without an error. Such a member stops streaming first. */
static bool check_later_timeline(struct pg *pg, struct repl_defects *defects)
{
    struct pg_session *session = &pg->session;
    uint32_t next = pg->status.position.timeline + 1;
    struct pg_path file = pg_path("%08X.history", next), kept = pg_path(LATER_FILE ".%u", next);
    bool found = pg_exists(pg_in_data(pg, kept.s).s);
    bool due = pg_now_ms() >= session->probe_ms || session->probed_streams != pg->call->streaming;
    if (found)
        pg_defect(defects, REPL_DEFECT_ARCHIVE_HOLE,
                  "a way to the latest data: %s is not this group's", file.s);
    if (!due || pg->call->moving)
        return true;
    bool soon = found || session->probed_streams != pg->call->streaming;
    session->probe_ms = pg_now_ms() + (soon ? 5 * RETRY_MS : PROBE_MS);
    session->probed_streams = pg->call->streaming;
    return start_detached_sql(pg, pg_path(PROBE_SQL, kept.s, kept.s, file.s).s);
}

static bool check_holes(struct pg *pg, bool fill, struct repl_defects *defects)
{
    PGresult *r = pg_sql(pg, holes_sql, NULL);
    uint32_t files = (uint32_t)pg_number(r, 0, "files");
    if (files == 1)
        pg_defect(defects, REPL_DEFECT_ARCHIVE_HOLE, "%s", pg_text(r, 0, "first"));
    else if (files)
        pg_defect(defects, REPL_DEFECT_ARCHIVE_HOLE, "%u files from %s to %s", files,
                  pg_text(r, 0, "first"), pg_text(r, 0, "last"));
    defects->archive_holes = files;
    bool ok = r && (!files || !fill || begin_filling(pg, pg_number(r, 0, "untried") > 0));
    PQclear(r);
    return ok;
}

/* Of a lost primary that is back. After its next promotion its archiver would offer them again. */
static bool mark_handled_done(struct pg *pg)
{
    PGresult *r = pg_sql(pg, pg_path(HANDLED_SQL, pg->status.position.timeline).s, NULL);
    bool ok = r != NULL;
    for (int row = 0; ok && row < PQntuples(r); row++) {
        struct pg_path file =
            pg_path("%s/pg_wal/archive_status/%s", pg->data, pg_text(r, row, "f"));
        ok = rename(pg_path("%s.ready", file.s).s, pg_path("%s.done", file.s).s) == 0 ||
             errno == ENOENT || pg_fail_errno(pg, "rename", file.s);
    }
    PQclear(r);
    return ok;
}

/* always: it has archived as a standby too. */
static bool track_archive(struct pg *pg, bool always)
{
    PGresult *r = pg_sql(pg, "SELECT unarchived FROM gtm.heartbeat", NULL);
    const char *mark = pg_text(r, 0, "unarchived");
    uint32_t own = pg->status.position.timeline;
    bool ok = r && (name_field(mark, 0) == own || pg_exec(pg, pg_path(FORGET_SQL, own, own).s)) &&
              (always || list_holes(pg, mark)) && write_unarchived(pg, mark) && list_skipped(pg);
    PQclear(r);
    return ok;
}

bool pg_check_archive(struct pg *pg, struct repl_defects *defects)
{
    PGresult *r = pg_sql(pg, state_sql, NULL);
    if (!r)
        return false;
    struct pg_path failed = pg_path("%s", pg_text(r, 0, "failed"));
    bool tables = pg_flag(r, 0, "tables"), always = pg_same(pg_text(r, 0, "mode"), "always");
    defects->archives = pg_flag(r, 0, "archives");
    if (defects->archives && (!pg->status.standby || always) &&
        pg_exists(pg_path("%s/pg_wal/archive_status/%s.ready", pg->data, failed.s).s))
        pg_defect(defects, REPL_DEFECT_ARCHIVER, "%s", failed.s);
    PQclear(r);
    defects->fetches = defects->archives && *pg_restore_command(pg).s;
    if (tables && pg->session.has_tables && pg->call->system_id && !always &&
        !mark_handled_done(pg))
        return false;
    if (pg->status.standby)
        defects->archive_holes = pg_count_unarchived(pg, pg->status.position.timeline - 1);
    if (pg->status.standby || !pg->session.has_tables || !pg->control.segment_bytes)
        return true;
    bool tracks = defects->archives && pg->call->leads;
    if (tracks && !((tables || pg_exec(pg, tables_sql)) && track_archive(pg, always) &&
                    withdraw_filler(pg, failed.s)))
        return false;
    return !tables ||
           (check_holes(pg, tracks, defects) && (!tracks || check_later_timeline(pg, defects)));
}
