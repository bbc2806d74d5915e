/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs pg_rewind so that a run which has written nothing leaves the member whole. That is decided
 * by the files and not by the tool's messages, and also after the agent's death. The mark says:
 *
 *     untouched                    the database is being moved, and no tool has run on it
 *     untouched BOOT FINGERPRINT   pg_rewind may run. The database is whole if its files still have
 *                                  that fingerprint, and the host has not lost power since
 */
#include "replication/driver/postgresql/rejoin_int.h"

#include "gtm/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#define QUIET_MS   3600000u /* it prints nothing while it reads WAL */
#define ARCHIVE_MS 60000u   /* an archive that lacks WAL for so long is not merely away */
#define AROUND_MAX 64u      /* segments that are fetched on each side of a missing one */
#define RELAY_FIRST                                                              \
    14u /* versions. 13 sends its requests by COPY, and knows no abstract socket \
         */
#define RELAY_LAST 18u

struct run {
    struct pg *pg;
    struct pg_source *source;
    uint64_t fork_lsn;            /* 0 = not known */
    struct repl_position missing; /* the segment that it could not open */
    bool copies;                  /* it has announced its first write */
};

/* A sum, because the order of a folder's entries may change. Links are followed, to the WAL and the
 * tablespaces. That to gtm's settings leads nowhere meanwhile. */
static bool add_fingerprint(struct pg *pg, const char *path, const char *name, void *sum)
{
    struct stat st;
    (void)name;
    if (stat(path, &st) != 0 && (errno != ENOENT || lstat(path, &st) != 0))
        return pg_fail_errno(pg, "read", path);
    bool folder = S_ISDIR(st.st_mode);
    const uint64_t facts[] = {st.st_ino, (uint64_t)st.st_size, (uint64_t)st.st_mtim.tv_sec,
                              (uint64_t)st.st_mtim.tv_nsec};
    uint64_t hash = 0;
    for (size_t i = 0; i < (folder ? 1 : sizeof(facts) / sizeof(facts[0])); i++) {
        hash = (hash ^ facts[i]) * UINT64_C(0x9E3779B97F4A7C15);
        hash ^= hash >> 32;
    }
    *(uint64_t *)sum += hash;
    return !folder || pg_each_file(pg, path, add_fingerprint, sum);
}

static bool make_mark(struct pg *pg, struct pg_path *ret)
{
    char boot[sizeof("00000000-0000-0000-0000-000000000000")] = "";
    uint64_t sum = 0;
    bool known = *repl_file_start(PG_BOOT_ID, boot, sizeof(boot));
    if (!pg_each_file(pg, pg_in_data(pg, PG_WORK).s, add_fingerprint, &sum))
        return false;
    /* Without the kernel's id, only this process can vouch for the files. */
    *ret = pg_path(PG_MARK_UNTOUCHED " %s %016" PRIX64 "\n",
                   known ? boot : pg_path("%d", getpid()).s, sum);
    return true;
}

bool pg_rewind_is_open(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, "torn");
    char *mark = pg_exists(path.s) ? pg_read(pg, path.s) : NULL;
    bool open = mark && pg_begins(mark, PG_MARK_UNTOUCHED) &&
                pg_file_is(pg_in_state(pg, "folder").s, pg->data);
    gtm_free(mark);
    return open;
}

bool pg_close_rewind(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, "torn"), now;
    if (!pg_rewind_is_open(pg))
        return true;
    if (pg_file_is(path.s, PG_MARK_BESIDE))
        return pg_discard(pg, PG_WORK_FILES) && pg_remove(pg, pg_in_data(pg, PG_WORK).s) &&
               pg_set_torn(pg, PG_WHOLE);
    if (!pg_file_is(path.s, PG_MARK_UNTOUCHED) &&
        !(make_mark(pg, &now) && pg_file_is(path.s, now.s)))
        return pg_set_torn_as(pg, PG_MARK_WORKING);
    /* Its owner may have emptied the folder meanwhile. */
    if (!pg_exists(pg_in_data(pg, "global").s) && !pg_exists(pg_in_data(pg, PG_WORK "/global").s))
        return pg_set_torn_as(pg, PG_MARK_WORKING);
    return pg_set_torn_as(pg, PG_MARK_UNTOUCHED) && pg_unstage(pg) &&
           pg_remove(pg, pg_in_data(pg, PG_WORK).s) && pg_sync_volumes(pg) &&
           pg_set_torn(pg, PG_WHOLE);
}

/* pg_rewind: error: could not open file "…/pg_wal/000000010000000000000007": No such file … */
static void on_output_line(void *ctx, const char *line)
{
    struct run *run = ctx;
    const char *end = strstr(line, "\": No such file");
    pg_on_progress(run->pg, line);
    run->copies |= strstr(line, "need to copy") || strstr(line, " kB (");
    if (!end || end - line < PG_SEGMENT_DIGITS || !strstr(line, "could not open file"))
        return;
    const char *name = end - PG_SEGMENT_DIGITS;
    if (strspn(name, "0123456789ABCDEF") == PG_SEGMENT_DIGITS)
        run->missing = pg_parse_segment(run->pg, name);
}

/* --- what is copied --- */

enum origin { FROM_SOURCE, FROM_MEMBER, LEFT_OUT };

/* Where the member gets that segment of the source's. Recovery will need the WAL from the last
 * common checkpoint on, and all of that which the source has completed is on the member's disk
 * afterwards. The stream brings the rest, and always begins with a whole segment. */
static enum origin origin_of(const struct run *run, struct repl_position at)
{
    const struct pg *pg = run->pg;
    const struct pg_source *source = run->source;
    uint64_t next_lsn = at.lsn + pg->control.segment_bytes, began_lsn = 0, ended_lsn = 0;
    for (unsigned i = 0; i < source->history.count; i++) {
        struct repl_position end = source->history.ends[i];
        began_lsn = end.timeline < at.timeline ? end.lsn : began_lsn;
        ended_lsn = end.timeline == at.timeline ? end.lsn : ended_lsn;
    }
    if (at.timeline == source->timeline)
        ended_lsn = pg_parse_lsn(pg_text(source->facts, 0, "lsn"));
    struct pg_path own =
        pg_path("%s/%s", pg_wal_work(pg).s, pg_segment_name(pg, at.timeline, at.lsn).s);
    if (next_lsn <= run->fork_lsn && next_lsn <= ended_lsn && pg_is_segment(pg, own.s, at.lsn))
        return FROM_MEMBER;
    /* The last common checkpoint is this one or a later one. */
    if (pg->control.checkpoint.lsn < run->fork_lsn && next_lsn <= pg->control.redo_lsn)
        return LEFT_OUT;
    /* A timeline's last segment is read from its successor. Later ones wait to be reused. Before
     * the fork that holds for a first segment too, or each earlier move would add one to the copy.
     */
    bool is_first = began_lsn >= at.lsn && began_lsn < next_lsn && next_lsn > run->fork_lsn;
    return !ended_lsn || next_lsn <= ended_lsn || is_first ? FROM_SOURCE : LEFT_OUT;
}

/* pg_rewind deletes a file that it does not see on the source. A segment that the member keeps
 * survives that by a second link, in the WAL folder itself, where pg_unstage would put it. */
static bool is_wal_visible(const struct run *run, const char *path)
{
    static const char status[] = "archive_status/";
    const char *name = pg_begins(path, status) ? path + strlen(status) : path;
    if (strspn(name, "0123456789ABCDEF") != PG_SEGMENT_DIGITS)
        return pg_is_wal(pg_path("%.*s", (int)strcspn(path, "/"), path).s);
    struct repl_position at = pg_parse_segment(run->pg, name);
    enum origin origin = origin_of(run, at);
    if (origin != FROM_MEMBER || name != path || name[PG_SEGMENT_DIGITS])
        return origin != LEFT_OUT;
    return link(pg_path("%s/%s", pg_wal_work(run->pg).s, name).s,
                pg_segment_path(run->pg, at.timeline, at.lsn).s) != 0;
}

/* The source's logs, keys and settings would only be thrown away with the work folder. */
static bool is_visible(struct pg *pg, const char *path, void *run)
{
    static const char wal[] = "pg_wal/";
    (void)pg;
    return pg_begins(path, wal)
               ? is_wal_visible(run, path + strlen(wal))
               : pg_entry_kind(pg_path("%.*s", (int)strcspn(path, "/"), path).s) != PG_ENTRY_HOST;
}

/* --- the tool --- */

static bool run_tool(struct pg *pg, struct run *run, bool staged)
{
    struct pg_tool tool = {.on_line = on_output_line, .ctx = run};
    struct pg_relay relay = {
        .conn = run->source->conn, .is_visible = is_visible, .ctx = run, .quiet_ms = QUIET_MS};
    struct pg_path work = pg_in_data(pg, PG_WORK);
    bool relays =
        staged && pg->version >= RELAY_FIRST && pg->version <= RELAY_LAST && pg_relay_open(&relay);
    const char *argv[] = {"pg_rewind",
                          "-D",
                          staged ? work.s : pg->data,
                          "--source-server",
                          relays ? relay.conninfo.s : run->source->conninfo,
                          "--progress",
                          "--no-sync",
                          "--no-ensure-shutdown",
                          NULL};
    if (!relays) /* the source may have only one free connection */
        pg_close_source(run->source);
    bool started = pg_tool_start(pg, &tool, argv);
    if (relays)
        pg_relay_serve(pg, &relay, &tool);
    pg_close_source(run->source);
    return started && pg_tool_finish(pg, &tool, argv[0], QUIET_MS, UINT64_MAX);
}

static bool run_once(struct pg *pg, struct run *run)
{
    struct pg_path work = pg_in_data(pg, PG_WORK), mark;
    run->missing = (struct repl_position){0};
    run->copies = false;
    /* A mounted folder cannot be staged. The host's files then come back from their saved copy. */
    if (*pg_mounted_part(pg).s) {
        if (pg_set_torn_as(pg, PG_MARK_MIXED) && run_tool(pg, run, false))
            return true;
        if (pg->err.code == GTM_ESTATE && !run->copies)
            pg_set_torn(pg, PG_WHOLE);
        return false;
    }
    /* Work folders that somebody has left must not be taken for staged ones after a crash. */
    if (!pg_remove(pg, work.s) || !pg_remove(pg, pg_wal_work(pg).s))
        return false;
    if (pg_set_torn_as(pg, PG_MARK_UNTOUCHED) && pg_stage(pg) && pg_stage_volumes(pg) &&
        make_mark(pg, &mark) && pg_set_torn_as(pg, mark.s) && run_tool(pg, run, true))
        return pg_set_torn_as(pg, PG_MARK_WORKING);
    struct gtm_error why = pg->err;
    if (pg_close_rewind(pg))
        pg->err = why;
    return false;
}

/* pg_rewind names one segment for each run, and reads backwards as well as forwards. Its own
 * --restore-target-wal would run the command while the database is not in the data folder, where
 * pgBackRest looks for it. */
static bool fetch_around(struct pg *pg, struct repl_position at, unsigned count)
{
    uint64_t step = pg->control.segment_bytes;
    if (pg_exists(pg_segment_path(pg, at.timeline, at.lsn).s) ||
        !pg_fetch_segment(pg, at.timeline, at.lsn))
        return false;
    for (int side = 0; side < 2; side++) {
        for (uint64_t i = 1; i <= count && (side || i * step <= at.lsn); i++) {
            uint64_t lsn = side ? at.lsn + i * step : at.lsn - i * step;
            if (pg_exists(pg_segment_path(pg, at.timeline, lsn).s) ||
                !pg_fetch_segment(pg, at.timeline, lsn))
                break;
        }
    }
    return true;
}

/* Failures that another try would repeat. All others, above all those of the source, may pass. */
static bool is_permanent_error(const char *text)
{
    static const char *const patterns[] = {"*WAL record*",
                                           "*common ancestor*",
                                           "*full_page_writes*",
                                           "*wal_log_hints*",
                                           "*different type*",
                                           "*\" is not a *",
                                           "*could not open directory*Permission denied*",
                                           NULL};
    return repl_matches(text, patterns);
}

/* pg_rewind reads the source's timeline from its last checkpoint. The source's agent asks for that
 * checkpoint after the promotion, so another is seldom needed. */
static bool await_checkpoint(struct pg *pg, const struct pg_source *source)
{
    if (pg_number(source->facts, 0, "checkpointed") == source->timeline)
        return true;
    pg_set_timeout(pg, PG_LONG_MS);
    bool ok = pg_drop_result(pg_query(pg, source->conn, "SELECT gtm.checkpoint()", NULL));
    pg_set_timeout(pg, PG_ACT_MS);
    if (!ok)
        gtm_error_wrap(&pg->err, "nothing is copied from %s",
                       repl_member_name(pg->call->spec, source->member));
    return ok;
}

bool pg_rewind(struct pg *pg, struct pg_source *source, struct repl_position fork)
{
    bool has_archive = *pg_restore_command(pg).s;
    struct run run = {.pg = pg, .source = source, .fork_lsn = fork.timeline ? fork.lsn : 0};
    if (!await_checkpoint(pg, source))
        return false;
    for (unsigned around = 1; !run_once(pg, &run); around += around < AROUND_MAX ? around : 0) {
        if (pg_torn(pg) != PG_WHOLE || pg->err.code != GTM_ESTATE)
            return false;
        if (!run.missing.timeline || !has_archive) {
            pg->needs_rebuild = run.missing.timeline || is_permanent_error(pg->err.text);
            return false;
        }
        if (!fetch_around(pg, run.missing, around)) {
            if (!pg->rejoin.lacking_ms)
                pg->rejoin.lacking_ms = pg_now_ms();
            pg->needs_rebuild = pg_now_ms() - pg->rejoin.lacking_ms > ARCHIVE_MS;
            gtm_error_wrap(&pg->err, "pg_rewind needs WAL that the member no longer has");
            return false;
        }
        pg->rejoin.lacking_ms = 0;
        if (!pg_query_source(pg, source))
            return false;
    }
    return true;
}
