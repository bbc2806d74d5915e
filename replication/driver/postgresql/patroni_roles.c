/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes the role of a Patroni cluster. Each action begins with a refresh, and may be repeated.
 */
#include "replication/driver/postgresql/patroni_int.h"

#include "replication/driver/postgresql/lost_int.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#define POLL_MS   20
#define WAKE_MS   500u
#define REWIND_MS 20000u /* a server that answers for so long without a stream is not rewound */

/* Patroni takes one step in each turn of its loop, and has ten seconds between two unless woken. */
static bool await_state(struct pt *pt, bool (*has_come)(struct pt *pt), const char *awaited)
{
    for (uint64_t woken_ms = pg_now_ms();; poll(NULL, 0, POLL_MS)) {
        if (has_come(pt))
            return true;
        if (!pg_may_wait(&pt->pg, awaited))
            return false;
        if (pg_now_ms() - woken_ms < WAKE_MS)
            continue;
        woken_ms = pg_now_ms();
        if (pt_refresh(pt))
            (void)pt_wake_leader(pt);
    }
}

static bool end_pause(struct pt *pt)
{
    return !pt->config.paused_by_gtm || pt_patch(pt, "{\"pause\":null,\"gtm\":{\"paused\":null}}");
}

static bool is_cut_off(struct pt *pt)
{
    return pt_read_status(pt) && pt->status.standby && !pt->status.has_source;
}

static bool has_replayed(struct pt *pt)
{
    return pt_read_status(pt) && pt_is_still(pt);
}

bool pt_seal(struct pt *pt)
{
    if (!pt_read_status(pt))
        return false;
    if (!pt->status.standby || !pt->config.standby)
        return pt_fail(pt, GTM_ESTATE, "it has become a primary cluster, which gtm cannot fence");
    return pt_set_upstream(pt, NULL) && end_pause(pt) &&
           await_state(pt, is_cut_off, "Patroni to end the stream");
}

bool pt_allow_primary(struct pt *pt)
{
    return pt_patch(pt, "{\"standby_cluster\":null}") && end_pause(pt);
}

static bool leader_writes(struct pt *pt)
{
    return pt_read_status(pt) && !pt->status.standby;
}

bool pt_promote(struct pt *pt)
{
    pg_set_timeout(&pt->pg, PG_STOP_MS);
    return pt_allow_primary(pt) && await_state(pt, leader_writes, "Patroni to promote its leader");
}

/* --- a primary ends --- */

static bool leader_pauses(struct pt *pt)
{
    struct gtm_json *answer = NULL;
    bool pauses = pt_call_leader(pt, "GET", "/patroni", NULL, &answer) &&
                  gtm_json_bool(answer, "pause", false);
    gtm_json_free(answer);
    return pauses;
}

/* The API has no stop, only a restart. With this file that ends in a standby; and should it never
 * come, Patroni promotes a leader that it finds so. */
static const char signal_sql[] = "DO $$BEGIN EXECUTE format('COPY (SELECT WHERE false) TO %L',"
                                 " current_setting('data_directory') || '/standby.signal'); END$$";

/* Patroni ends a primary at once when its cluster becomes a standby cluster, and what that has not
 * sent is lost. While paused it does not; and it keeps the lock for a leader that is a standby only
 * in such a cluster. So the change is written in the pause, and acts after the clean stop. */
bool pt_stop(struct pt *pt)
{
    pg_set_timeout(&pt->pg, PG_STOP_MS);
    if (!pt_read_status(pt) || !pt_patch(pt, "{\"pause\":true,\"gtm\":{\"paused\":true}}") ||
        !await_state(pt, leader_pauses, "its leader to heed the pause") ||
        !pt_set_upstream(pt, NULL))
        return false;
    if (!pt->status.standby &&
        !(pt_exec(pt, signal_sql) && pt_call_leader(pt, "POST", "/restart", "{}", NULL)))
        return false;
    return await_state(pt, has_replayed, "its leader to come up as a standby") && end_pause(pt);
}

static bool has_stopped_writing(struct pt *pt)
{
    return !pt->cluster.has_leader || is_cut_off(pt) || pt_leader_is_down(pt);
}

bool pt_kill(struct pt *pt)
{
    return pt_set_upstream(pt, NULL) && end_pause(pt) &&
           await_state(pt, has_stopped_writing, "Patroni to demote its leader");
}

/* --- following --- */

static bool read_lineage(struct pt *pt, PGconn *conn, struct pt_lineage *ret)
{
    char sql[48];
    PGresult *r = pg_query(&pt->pg, conn, "IDENTIFY_SYSTEM", NULL);
    if (!r)
        return false;
    *ret = (struct pt_lineage){.system_id = pg_number(r, 0, "systemid"),
                               .position = {(uint32_t)pg_number(r, 0, "timeline"),
                                            pg_parse_lsn(pg_text(r, 0, "xlogpos"))}};
    PQclear(r);
    if (ret->position.timeline <= 1)
        return true;
    snprintf(sql, sizeof(sql), "TIMELINE_HISTORY %" PRIu32, ret->position.timeline);
    r = pg_query(&pt->pg, conn, sql, NULL);
    bool good =
        r && (pg_parse_history(pg_text(r, 0, "content"), &ret->history) ||
              pt_fail(pt, GTM_EPARSE, "the history file of timeline %" PRIu32 " on %s is damaged",
                      ret->position.timeline, PQhost(conn)));
    PQclear(r);
    return good;
}

/* Of the segment that holds the byte before that position, up to there. */
#define DIGEST_SQL                                                                               \
    "SELECT sha256(pg_read_binary_file(format('pg_wal/%08" PRIX32 "%%s%%s',"                     \
    " upper(lpad(to_hex(last >> 32), 8, '0')), upper(lpad(to_hex((last & 4294967295) / bytes), " \
    "8, '0'))),"                                                                                 \
    " 0, last %% bytes + 1, true)) AS digest FROM (SELECT %" PRIu64 "::bigint AS last,"          \
    " setting::bigint AS bytes FROM pg_settings WHERE name = 'wal_segment_size') s"

/* A new copy and a twin that began at the very same place have the same history. */
static bool compare_wal(struct pt *pt, PGconn *here, PGconn *there, struct repl_position end,
                        enum pt_relation *ret)
{
    char sql[sizeof(DIGEST_SQL) + 32];
    snprintf(sql, sizeof(sql), DIGEST_SQL, end.timeline, end.lsn - 1);
    PGresult *mine = pg_query(&pt->pg, here, sql, NULL);
    PGresult *theirs = mine ? pg_query(&pt->pg, there, sql, NULL) : NULL;
    bool good = theirs != NULL;
    if (good)
        *ret = *pg_text(mine, 0, "digest") &&
                       pg_same(pg_text(mine, 0, "digest"), pg_text(theirs, 0, "digest"))
                   ? PT_WITHIN
                   : PT_TWIN;
    PQclear(mine);
    PQclear(theirs);
    return good;
}

static bool is_primary(struct pt *pt, PGconn *conn, const struct repl_member *member)
{
    PGresult *r = pg_query(&pt->pg, conn, "SELECT pg_is_in_recovery() AS standby", NULL);
    bool good = r && (!pg_flag(r, 0, "standby") ||
                      pt_fail(pt, GTM_ESTATE,
                              "a standby answers at the address of %s: let that lead to its leader",
                              member->name));
    PQclear(r);
    return good;
}

/* Where the histories part, or where gtm knows that they have, if that is earlier. */
static struct pg_diverged describe_tail(const struct pt_lineage *mine,
                                        const struct pt_lineage *theirs, uint64_t known_lsn)
{
    struct pg_diverged tail = {
        .end = mine->position, .history = mine->history, .connect = pt_connect_database};
    for (unsigned i = 0; i <= mine->history.count && !tail.fork.timeline; i++) {
        struct repl_position end = i < mine->history.count ? mine->history.ends[i] : mine->position;
        uint64_t their_lsn = end.timeline == theirs->position.timeline ? UINT64_MAX : 0;
        for (unsigned k = 0; k < theirs->history.count; k++)
            if (theirs->history.ends[k].timeline == end.timeline)
                their_lsn = theirs->history.ends[k].lsn;
        uint64_t lsn = their_lsn && their_lsn < end.lsn ? their_lsn : end.lsn;
        if (known_lsn && known_lsn < lsn)
            tail.fork = (struct repl_position){end.timeline, known_lsn};
        else if (their_lsn && their_lsn != end.lsn)
            tail.fork = (struct repl_position){end.timeline, lsn};
    }
    return tail;
}

/* Patroni's rewind, or the new copy that a twin needs, would destroy them. */
static bool save_lost_rows(struct pt *pt, const struct pg_diverged *tail)
{
    struct pg *pg = &pt->pg;
    if (!tail->fork.timeline || tail->fork.lsn >= tail->end.lsn)
        return true;
    PGresult *r = pt_sql(pt, "SELECT setting FROM pg_settings WHERE name = 'wal_segment_size'");
    pg->control.segment_bytes = (uint32_t)pg_number(r, 0, "setting");
    pg->version = (unsigned)PQserverVersion(pg->session.conn) / 10000;
    bool good = pg_drop_result(r) && pg->control.segment_bytes && pg_save_lost_rows(pg, tail);
    pg->version = 0; /* the next leader may have another */
    return good;
}

/* Before any stream, which would overwrite the evidence. */
static bool find_relation(struct pt *pt, const struct repl_action *action, enum pt_relation *ret,
                          struct pg_diverged *ret_tail)
{
    const struct repl_member *to = &pt->pg.call->spec->members[action->member];
    struct pt_lineage mine, theirs;
    PGconn *here =
        pt_connect(pt, pt->pg.call->me, pt->cluster.host, pt->cluster.port, PG_FOR_HISTORY);
    PGconn *there = here ? pt_connect(pt, action->member, NULL, 0, PG_FOR_HISTORY) : NULL;
    bool good =
        there && is_primary(pt, there, to) && read_lineage(pt, here, &mine) &&
        read_lineage(pt, there, &theirs) &&
        (mine.system_id == theirs.system_id ||
         pt_fail(pt, GTM_ESTATE, "another database answers at the address of %s: correct its dsn",
                 to->name));
    if (good) {
        mine.position.lsn = pt->status.lsn; /* without a part of a record */
        uint64_t fork_lsn = action->kind == REPL_DO_REWIND ? action->fork.lsn : 0;
        *ret = pt_compare_lineage(&mine, &theirs, fork_lsn);
        *ret_tail = describe_tail(&mine, &theirs, *ret == PT_DIVERGED ? 0 : fork_lsn);
    }
    if (good && (*ret == PT_UNCERTAIN || (*ret == PT_WITHIN && action->kind == REPL_DO_REBUILD)))
        good = compare_wal(pt, here, there, mine.position, ret);
    PQfinish(here);
    PQfinish(there);
    return good;
}

/* Patroni reinitialises any node but a leader, and each from the leader of its own cluster. */
static bool fail_needs_copy(struct pt *pt, const struct repl_member *from, const char *why)
{
    struct gtm_json *answer = NULL;
    (void)pt_call_leader(pt, "GET", "/patroni", NULL, &answer);
    gtm_error_set(&pt->pg.err, GTM_ESTATE,
                  "%s. On all its nodes stop Patroni, move the data away, and set "
                  "bootstrap.dcs.standby_cluster to "
                  "{host: %s, port: %u}; run patronictl remove %s; start Patroni",
                  why, from->host, from->port,
                  gtm_json_str(gtm_json_get(answer, "patroni"), "scope", "SCOPE"));
    gtm_json_free(answer);
    return false;
}

/* While its server is down, Patroni is at work. */
static bool has_outcome(struct pt *pt)
{
    if (!pt_read_status(pt))
        return false;
    if (!pg_same(pt->rewinding, pt->status.began)) {
        memcpy(pt->rewinding, pt->status.began, sizeof(pt->rewinding));
        pt->streamed_ms = pg_now_ms();
    }
    return pt->status.has_stream || pg_now_ms() - pt->streamed_ms > REWIND_MS;
}

bool pt_follow(struct pt *pt, const struct repl_action *action)
{
    const struct repl_call *call = pt->pg.call;
    enum pt_relation relation = PT_TWIN;
    struct pg_diverged tail = {0};
    if (action->member < 0 || action->member >= call->spec->members_count ||
        action->member == call->me)
        return pt_fail(pt, GTM_EINVAL, "its upstream must be another member of the group");
    const struct repl_member *to = &call->spec->members[action->member];
    if (!pt_seal(pt) || !await_state(pt, has_replayed, "the end of its replay") ||
        !find_relation(pt, action, &relation, &tail) ||
        (relation != PT_WITHIN && !save_lost_rows(pt, &tail)))
        return false;
    if (relation == PT_TWIN)
        return fail_needs_copy(
            pt, to, "its timeline is a twin of the primary's, which pg_rewind cannot undo");
    if (!pt_set_upstream(pt, to))
        return false;
    if (relation == PT_WITHIN)
        return true;
    pg_set_timeout(&pt->pg, PG_LONG_MS);
    pt->rewinding[0] = '\0';
    if (!await_state(pt, has_outcome, "Patroni to rewind its leader"))
        return false;
    if (pt->status.has_stream)
        pg_complete_lost_rows(&pt->pg, pt->status.lsn, pt_connect_database);
    pg_set_timeout(&pt->pg, PG_STOP_MS);
    return pt->status.has_stream ||
           (pt_seal(pt) &&
            fail_needs_copy(pt, to,
                            "it has diverged, and Patroni does not rewind it (use_pg_rewind)"));
}
