/* SPDX-License-Identifier: Apache-2.0
 *
 * The settings and restarts of a delayed member. See undo_int.h.
 *
 * All of it is in gtm's settings, so it holds whoever starts the server. A hold is the longest
 * delay that PostgreSQL takes: unlike pg_wal_replay_pause() it outlasts a restart. A stop is a
 * recovery target without a delay. Only a start reads the target, while a reload would read the
 * delay, so a stop is written only while no server runs.
 *
 * PostgreSQL promotes at a recovery target when somebody resumes replay, and at once if it has not
 * opened for readers by then. The barrier below prevents both, whoever has started the server.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/core/undo/undo.h"
#include "replication/driver/postgresql/delay_int.h"
#include "replication/driver/postgresql/reader_int.h"
#include "replication/driver/postgresql/wal.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define RECORD   "gtm.delay"     /* the numbers of a struct repl_delay_setting */
#define HELD_MS  INT32_MAX       /* 24 days */
#define ROLLBACK "undo-rollback" /* in the state folder; it holds a transaction ID */

/* A held member keeps its WAL, because a search reads transactions from their beginning, and a
 * start may need an earlier checkpoint. The plus sign says that gtm's default was there before. */
#define KEEP_SIZE    "wal_keep_size"
#define KEEP_ALL     "1000TB"
#define KEEP_DEFAULT "+1GB" /* as in defaults.c */

/* --- the barrier --- */

/* A promotion first opens the history files one by one, to find a free timeline. A socket cannot be
 * opened, so the server exits there, before it has written or archived anything. Unlike a broken
 * link, a socket does not disturb pg_ls_waldir(), and backup tools skip it. */
bool pg_is_barrier(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 && S_ISSOCK(st.st_mode);
}

static struct pg_path barrier_path(const struct pg *pg, uint32_t timeline)
{
    struct pg_path path;
    do
        path = pg_history_path(pg, ++timeline);
    while (pg_exists(path.s) && !pg_is_barrier(path.s));
    return path;
}

static bool place_barrier(struct pg *pg, uint32_t timeline)
{
    struct pg_path path = barrier_path(pg, timeline);
    if (!pg_is_barrier(path.s) && mknod(path.s, S_IFSOCK | 0600, 0) != 0)
        return pg_fail_errno(pg, "create the socket", path.s);
    return pg_sync(pg, pg_in_data(pg, "pg_wal").s);
}

static bool remove_if_barrier(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    return !strstr(name, ".history") || !pg_is_barrier(path) || pg_remove(pg, path);
}

static bool remove_barriers(struct pg *pg)
{
    return pg_each_file(pg, pg_in_data(pg, "pg_wal").s, remove_if_barrier, NULL);
}

/* --- settings --- */

struct delay_settings {
    struct pg_path record, delay, lsn, timeline;
    struct pg_setting settings[8];
};

static uint64_t apply_delay_ms(const struct repl_delay_setting *set)
{
    return set->stop.timeline ? 0 : set->held || set->ms > HELD_MS ? HELD_MS : set->ms;
}

/* The timeline of a stop has its number: PostgreSQL would name the latest as the parent of the
 * timeline that it begins there. With feedback, the primary would keep every row for so long. */
static void format_settings(const struct repl_delay_setting *set, struct delay_settings *w)
{
    bool stops = set->stop.timeline != 0;
    w->record = pg_path("%" PRIu64 " %d %" PRId64 " %u %u %" PRIu64 " %u", set->ms, set->held,
                        set->order_ms, set->timeline, set->stop.timeline, set->stop.lsn, set->xid);
    w->delay = pg_path("%" PRIu64, apply_delay_ms(set));
    w->lsn = pg_path("%X/%X", PG_LSN_ARGS(set->stop.lsn));
    w->timeline = pg_path("%u", set->stop.timeline);
    const struct pg_setting settings[] = {
        {RECORD, set->ms ? w->record.s : NULL},
        {"recovery_min_apply_delay", set->ms ? w->delay.s : NULL},
        {"hot_standby_feedback", set->ms ? "off" : NULL},
        {"recovery_target_lsn", stops ? w->lsn.s : NULL},
        {"recovery_target_inclusive", stops ? "off" : NULL},
        {"recovery_target_action", stops ? "pause" : NULL},
        {"recovery_target_timeline", stops ? w->timeline.s : "latest"},
        {0}};
    memcpy(w->settings, settings, sizeof(w->settings));
}

static struct repl_delay_setting parse_record(const char *conf)
{
    const char *line = pg_conf_line(conf, RECORD);
    const char *at = line ? line + strcspn(line, "'\n") : "";
    uint64_t n[7] = {0};
    if (*at++ != '\'')
        return (struct repl_delay_setting){0};
    for (size_t i = 0; i < sizeof(n) / sizeof(*n); i++) {
        char *end;
        n[i] = strtoull(at, &end, 10) & (UINT64_MAX >> 2);
        at = end;
    }
    return (struct repl_delay_setting){.ms = n[0],
                                       .held = n[1] != 0,
                                       .order_ms = (int64_t)n[2],
                                       .timeline = (uint32_t)n[3],
                                       .stop = {(uint32_t)n[4], n[5]},
                                       .xid = (uint32_t)n[6]};
}

static bool read_delay(struct pg *pg, struct repl_delay *delay)
{
    struct delay_settings w;
    char *conf = pg_read_settings(pg);
    if (!conf)
        return false;
    delay->set = parse_record(conf);
    delay->applied = true;
    format_settings(&delay->set, &w);
    for (const struct pg_setting *s = w.settings; delay->set.ms && s->name; s++)
        delay->applied &= !s->value || pg_conf_has(conf, s->name, s->value);
    if (delay->set.stop.timeline)
        delay->applied &= pg_is_barrier(barrier_path(pg, delay->set.stop.timeline).s);
    gtm_free(conf);
    return true;
}

static bool keep_wal(struct pg *pg, bool keeps)
{
    bool for_default = pg_has_setting(pg, KEEP_SIZE, "+" KEEP_ALL);
    struct pg_setting size[] = {{KEEP_SIZE, for_default ? KEEP_DEFAULT : NULL}, {0}};
    if (keeps == (for_default || pg_has_setting(pg, KEEP_SIZE, KEEP_ALL)))
        return true;
    if (keeps)
        size->value = pg_has_setting(pg, KEEP_SIZE, KEEP_DEFAULT) ? "+" KEEP_ALL : KEEP_ALL;
    return pg_write_settings(pg, size);
}

/* The record comes last, so that all of this is repeated after a crash. */
static bool write_delay(struct pg *pg, const struct repl_delay_setting *set)
{
    struct delay_settings w;
    format_settings(set, &w);
    return (set->stop.timeline ? place_barrier(pg, set->stop.timeline) : remove_barriers(pg)) &&
           keep_wal(pg, set->held) && pg_write_settings(pg, w.settings);
}

/* The recovery target stays in the settings, so its barrier must stay too. */
bool pg_release_delay(struct pg *pg)
{
    struct repl_delay delay = {0};
    return read_delay(pg, &delay) && (delay.set.stop.timeline || remove_barriers(pg)) &&
           keep_wal(pg, false);
}

/* 0: there is none. */
static uint32_t pending_rollback(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, ROLLBACK);
    char *text = pg_exists(path.s) ? pg_read(pg, path.s) : NULL;
    uint32_t xid = text ? (uint32_t)strtoul(text, NULL, 10) : 0;
    gtm_free(text);
    return xid;
}

/* The stop lies between PREPARE and COMMIT PREPARED, since an earlier one would discard the commits
 * of others. A standby shows no prepared transactions. */
void pg_roll_back_prepared(struct pg *pg)
{
    uint32_t xid = pending_rollback(pg);
    if (!xid || !pg->postmaster || !pg_read_status(pg) || pg->status.standby)
        return;
    PGresult *r = pg_sql(pg,
                         "SELECT database, format('ROLLBACK PREPARED %L', gid) AS command"
                         " FROM pg_prepared_xacts WHERE transaction = $1::xid",
                         pg_path("%u", xid).s);
    PGconn *conn = PQntuples(r) ? pg_connect_local(pg, pg_text(r, 0, "database"), false) : NULL;
    PGresult *done = pg_query(pg, conn, pg_text(r, 0, "command"), NULL);
    if (done || (r && !PQntuples(r)))
        pg_remove(pg, pg_in_state(pg, ROLLBACK).s);
    PQclear(done);
    PQfinish(conn);
    PQclear(r);
}

/* On another primary's timeline, the ID may come to mean another transaction. */
static void inspect_rollback(struct pg *pg, const struct repl_database *db,
                             struct repl_findings *findings)
{
    uint32_t xid = pending_rollback(pg);
    if (xid && db->role == REPL_STANDBY && pg->status.streaming)
        pg_remove(pg, pg_in_state(pg, ROLLBACK).s);
    else if (xid && db->writer)
        pg_report(
            findings->error, REPL_TEXT_BYTES,
            "the undo has not yet rolled back transaction %u (see pg_prepared_xacts): let the "
            "agent log in to its database, or run ROLLBACK PREPARED there",
            xid);
}

/* The rollback has its own file, so that it outlasts a crash and cannot fail the promotion. */
bool pg_set_delay(struct pg *pg, const struct repl_delay_setting *setting)
{
    struct repl_delay was = {0};
    if (!read_delay(pg, &was))
        return false;
    if (!setting->ms && was.set.stop.timeline && was.set.xid &&
        !pg_write(pg, pg_in_state(pg, ROLLBACK).s, pg_path("%u\n", was.set.xid).s))
        return false;
    if (!write_delay(pg, setting))
        return false;
    pg_signal(pg, pg->postmaster, SIGHUP);
    pg_roll_back_prepared(pg);
    return true;
}

/* --- inspection --- */

static const char replay_sql[] =
    "SELECT current_setting('recovery_target_lsn') AS lsn,"
    " current_setting('recovery_target_timeline') AS timeline,"
    " (extract(epoch FROM current_setting('recovery_min_apply_delay')::interval) * 1000)::int8"
    " AS delay_ms,"
    " floor(extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000)::int8 AS replayed_ms";

int64_t pg_replayed_ms(struct pg *pg)
{
    PGresult *r = pg_sql(pg, replay_sql, NULL);
    int64_t ms = (int64_t)(pg_number(r, 0, "replayed_ms") & INT64_MAX);
    PQclear(r);
    return ms;
}

/* Replay's position is the end of the record before, and a page's header may lie between. */
static bool is_paused_at(const struct pg *pg, struct repl_position stop)
{
    uint64_t lsn = pg->status.position.lsn;
    if (lsn % PG_WAL_PAGE_BYTES == 0)
        lsn += lsn % pg->control.segment_bytes ? 24 : 40;
    return pg->status.paused && lsn == stop.lsn && pg->status.position.timeline == stop.timeline;
}

static bool read_replay_state(struct pg *pg, struct repl_delay *delay)
{
    struct repl_position stop = delay->set.stop;
    PGresult *r = pg_sql(pg, replay_sql, NULL);
    if (!r)
        return false;
    delay->restarts = pg_parse_lsn(pg_text(r, 0, "lsn")) != stop.lsn ||
                      (stop.timeline && pg_number(r, 0, "timeline") != stop.timeline);
    delay->applied &= pg_number(r, 0, "delay_ms") == apply_delay_ms(&delay->set);
    delay->replayed_ms = (int64_t)(pg_number(r, 0, "replayed_ms") & INT64_MAX);
    PQclear(r);
    delay->arrived = stop.timeline && !delay->restarts && is_paused_at(pg, stop);
    delay->kept = delay->arrived && repl_position_compare(pg->undo.kept, stop) == 0;
    /* A start from an earlier checkpoint does not make a rewind read more. */
    if (!delay->set.held || pg->undo.redo_lsn < pg->control.redo_lsn)
        pg->undo.redo_lsn = pg->control.redo_lsn;
    delay->redo_lsn = pg->undo.redo_lsn;
    return true;
}

bool pg_inspect_delay(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct repl_delay *delay = &db->delay;
    inspect_rollback(pg, db, findings);
    if (db->role != REPL_STANDBY) {
        delay->min_ms = pg->config ? pg->config->min_delay_ms : 0;
        delay->able = read_delay(pg, delay);
        delay->searched_ms = pg->undo.found.at_ms;
    }
    /* A member whose delay cannot be read must not be treated like any other. */
    if (!delay->able)
        return !delay->min_ms && !pg->call->spec->members[pg->call->me].delay_ms;
    if (!delay->set.ms)
        return true;
    struct repl_position stop = delay->set.stop;
    delay->ended = db->writer || (stop.timeline && pg->control.timeline > stop.timeline);
    db->delayed |= !delay->ended;
    findings->found = pg->undo.found;
    if (db->role != REPL_STANDBY)
        return true;
    char *allowed = delay->min_ms ? pg_read(pg, pg_in_state(pg, REPL_ALLOW_FILE).s) : NULL;
    delay->allowed_lsn = allowed ? pg_parse_lsn(allowed) : 0;
    gtm_free(allowed);
    pg->status.follows_latest |= stop.timeline != 0;
    return read_replay_state(pg, delay);
}

/* --- tails --- */

struct pg_relation pg_heartbeat_table(struct pg *pg)
{
    PGresult *r = pg_sql(pg,
                         "SELECT oid, pg_relation_filenode(coalesce(to_regclass('gtm.beat'),"
                         " to_regclass('gtm.heartbeat'))) AS file"
                         " FROM pg_database WHERE datname = current_database()",
                         NULL);
    struct pg_relation heartbeat = {.database = (uint32_t)pg_number(r, 0, "oid"),
                                    .file = (uint32_t)pg_number(r, 0, "file")};
    PQclear(r);
    return heartbeat;
}

/* This member is about to be the primary, so its disk must not fill. */
bool pg_keep_undone_tail(struct pg *pg, const struct repl_delay_setting *setting)
{
    uint32_t timeline =
        setting->timeline > setting->stop.timeline ? setting->timeline : setting->stop.timeline;
    if (!pg_expect_role(pg, REPL_STANDBY))
        return false;
    struct repl_position fork = pg->status.position;
    bool ok = pg_keep_tail(pg, fork, timeline, pg_heartbeat_table(pg), 0);
    if (ok)
        pg->undo.kept = setting->stop;
    return ok;
}

/* --- restarts --- */

/* Where the group's history leaves that timeline; UINT64_MAX for the present one, 0 for no
 * ancestor. */
static uint64_t timeline_end(const struct pg *pg, uint32_t timeline)
{
    const struct repl_history *history = &pg->call->history;
    for (unsigned i = 0; i < history->count; i++)
        if (history->ends[i].timeline == timeline)
            return history->ends[i].lsn;
    return timeline == pg->call->history_timeline ? UINT64_MAX : 0;
}

static bool zero_from(struct pg *pg, const char *path, uint64_t offset)
{
    static const char zeros[PG_WAL_PAGE_BYTES];
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0;
    for (size_t len = 0; ok && offset < pg->control.segment_bytes; offset += len) {
        len = sizeof(zeros) - offset % sizeof(zeros);
        ok = pwrite(fd, zeros, len, (off_t)offset) == (ssize_t)len;
    }
    ok = (ok && fsync(fd) == 0) || pg_fail_errno(pg, "write", path);
    gtm_fs_close(fd);
    return ok;
}

/* Segments of a timeline beyond *trusted may be a twin's, and the primary has them. Those before
 * the last restartpoint are not read again. */
static bool cut_segment(struct pg *pg, const char *path, const char *name, void *trusted)
{
    if (strspn(name, "0123456789ABCDEF") != PG_SEGMENT_DIGITS || name[PG_SEGMENT_DIGITS])
        return true;
    struct repl_position at = pg_parse_segment(pg, name);
    uint64_t end_lsn = at.timeline > *(uint32_t *)trusted ? 0 : timeline_end(pg, at.timeline);
    if (at.timeline < pg->control.checkpoint.timeline ||
        end_lsn >= at.lsn + pg->control.segment_bytes)
        return true;
    return end_lsn <= at.lsn ? pg_remove(pg, path) : zero_from(pg, path, end_lsn - at.lsn);
}

/* PostgreSQL would replay the old primary's WAL past the fork, before it asks the new one for its
 * history. Then it could follow only after a rewind, which ends the delay. */
static bool cut_at_fork(struct pg *pg, uint32_t trusted)
{
    uint32_t timeline = pg->call->history_timeline;
    return remove_barriers(pg) &&
           pg_each_file(pg, pg_in_data(pg, "pg_wal").s, cut_segment, &trusted) &&
           pg_sync(pg, pg_in_data(pg, "pg_wal").s) && pg_hide_timelines(pg, timeline) &&
           pg_write_history(pg, timeline);
}

/* After a failover with a loss, this may be the only copy of what was lost. */
static bool keep_forked_tail(struct pg *pg, uint32_t timeline)
{
    const struct repl_history *history = &pg->call->history;
    struct repl_position fork = {0};
    for (unsigned i = 0; i < history->count && history->ends[i].timeline <= timeline; i++)
        fork = history->ends[i];
    return !fork.timeline ||
           pg_keep_tail(pg, fork, timeline, pg_heartbeat_table(pg), PG_TAIL_LEAST_BYTES);
}

static bool check_opening(struct pg *pg, struct repl_position stop)
{
    struct pg_checkpoint from;
    if (!pg_find_opening(pg, stop.lsn, &from))
        return false;
    return from.lsn ||
           pg_fail(pg, GTM_ESTATE,
                   "it would take no connections at its stop, because a transaction with over 64 "
                   "subtransactions is open in all WAL that it has. Restore a backup, and run "
                   "gtmctl undo release %s",
                   pg->call->spec->name);
}

bool pg_replay(struct pg *pg, const struct repl_action *action)
{
    struct repl_delay was = {0};
    struct repl_delay_setting set = action->delay;
    bool follows = action->member >= 0 && action->timeline == pg->call->history_timeline;
    if (pg->empty || pg_torn(pg) != PG_WHOLE || pg_is_writer(pg))
        return pg_fail(pg, GTM_ESTATE, "%s holds no whole standby", pg->data);
    if (!read_delay(pg, &was) || (set.stop.timeline && !check_opening(pg, set.stop)))
        return false;
    bool cuts = follows && was.set.timeline != action->timeline;
    if ((cuts && !keep_forked_tail(pg, was.set.timeline)) || !pg_shut_down(pg) ||
        !pg_read_control(pg))
        return false;
    struct repl_position reached = {pg->control.timeline, pg->control.reached_lsn};
    bool past = set.stop.timeline && repl_position_compare(reached, set.stop) > 0;
    if (past)
        set.stop = (struct repl_position){0};
    pg_set_timeout(pg, PG_STOP_MS);
    /* One that has replayed beyond the fork stays as it is, which the next inspection shows. */
    if (follows && reached.lsn <= timeline_end(pg, reached.timeline)) {
        uint32_t trusted = reached.timeline > set.timeline ? reached.timeline : set.timeline;
        if ((cuts && !cut_at_fork(pg, trusted)) || !pg_set_upstream(pg, action, false))
            return false;
        set.timeline = action->timeline;
    }
    pg->slots.updated_ms = 0; /* the stop has dropped the temporary ones */
    /* The barrier's place depends on the history files that are left for the start. */
    return pg_write_standby_signal(pg) && pg_hide_foreign_timelines(pg) && write_delay(pg, &set) &&
           pg_choose_checkpoint(pg, set.stop.timeline ? set.stop.lsn : reached.lsn) &&
           pg_start(pg) &&
           (!past || pg_fail(pg, GTM_ESTATE, "it has replayed past its stop already"));
}

bool pg_may_end_delay(struct pg *pg, bool *ret_stops)
{
    struct repl_delay delay = {0};
    if (!read_delay(pg, &delay) || (delay.set.ms && !read_replay_state(pg, &delay)))
        return false;
    *ret_stops = delay.arrived;
    if (delay.arrived)
        return remove_barriers(pg);
    return !delay.set.ms ||
           pg_fail(pg, GTM_ESTATE, "it is delayed, and does not stand at the stop of an undo");
}
