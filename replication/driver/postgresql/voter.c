/* SPDX-License-Identifier: Apache-2.0
 *
 * The inspection and actions of a log voter (driver.h). See voter_int.h.
 */
#include "replication/driver/postgresql/voter_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/core/member/log_voter.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* The file says "SYSTEM_ID SEGMENT_BYTES TIMELINE LSN". The last two are `whole`. */
#define IDENTITY_NAME "gtm_log_voter"
#define PRUNE_MS      500u
#define QUIET_MS      3000u  /* a new primary refuses the stream until it is promoted */
#define REST_MS       2000u  /* after its disk was full, or has failed */
#define RETRY_MS      15000u /* a stream that could not continue, if no new log has replaced it */
#define SEGMENTS_MIN  4u     /* it never deletes the last two files */

struct voter {
    struct pg pg;                 /* first, since the driver is the first thing in it */
    struct repl_position whole;   /* until its log has reached this, it is torn (V2) */
    uint64_t first_lsn, from_lsn; /* as pg_chain_prune has found them */
    uint64_t pruned_ms, started_ms;
    enum pg_halt halt; /* why its stream has ended for good, since when, and as text */
    uint64_t halted_ms;
    char why[REPL_TEXT_BYTES];
    struct pg_voter_server *server;
};

/* --- the folder --- */

static bool is_voter_file(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)ctx;
    return pg_chain_is_file(name) || strstr(name, IDENTITY_NAME) || pg_same(name, "lost+found") ||
           pg_fail(pg, GTM_EEXIST,
                   "a log voter needs a folder of its own, and leaves this one alone, since there "
                   "is %s: correct `data` in its agent's file",
                   path);
}

static bool is_segment_size(uint64_t bytes)
{
    return bytes >= (1u << 20) && bytes <= (1u << 30) && !(bytes & (bytes - 1));
}

/* Without that file, or with a damaged one, the folder counts as empty. */
static bool load_folder(struct voter *v)
{
    struct pg *pg = &v->pg;
    char *text = pg_each_file(pg, pg->data, is_voter_file, NULL)
                     ? pg_read(pg, pg_in_data(pg, IDENTITY_NAME).s)
                     : NULL;
    char *at = text;
    if (!text)
        return false;
    uint64_t system_id = strtoull(at, &at, 10), segment_bytes = strtoull(at, &at, 10);
    v->whole.timeline = (uint32_t)strtoul(at, &at, 10);
    v->whole.lsn = strtoull(at, &at, 10);
    bool known = *at == '\n' && system_id && is_segment_size(segment_bytes) && v->whole.timeline;
    gtm_free(text);
    pg->control.system_id = known ? system_id : 0;
    pg->control.segment_bytes = known ? (uint32_t)segment_bytes : 0;
    v->pruned_ms = 0;
    return !known || pg_chain_load(pg);
}

static uint64_t most_bytes(const struct pg *pg)
{
    uint64_t most = (uint64_t)pg->config->max_log_mib << 20;
    uint64_t least = (uint64_t)SEGMENTS_MIN * pg->control.segment_bytes;
    return most > least ? most : least;
}

static bool stop_stream(struct voter *v)
{
    pg_keeper_stop(v->pg.keeper);
    return pg_chain_trim(&v->pg);
}

/* --- inspection --- */

/* What the keeper's peer threads have written under its lock. */
struct keeper_state {
    bool has_file;
    struct repl_position position;
    enum pg_halt halt;
    uint64_t heard_ms;
    char why[REPL_TEXT_BYTES];
};

static struct keeper_state read_keeper_state(struct pg_keeper *keeper)
{
    pthread_mutex_lock(&keeper->lock);
    struct keeper_state seen = {.has_file = keeper->fd >= 0 && !pg_keeper_file_is_gone(keeper),
                                .position = pg_kept_position(&keeper->header, keeper->end_lsn),
                                .halt = keeper->halt,
                                .heard_ms = keeper->heard_ms};
    memcpy(seen.why, keeper->why, sizeof(seen.why));
    pthread_mutex_unlock(&keeper->lock);
    return seen;
}

static bool update_log(struct voter *v)
{
    struct pg *pg = &v->pg;
    struct keeper_state seen = read_keeper_state(pg->keeper);
    uint64_t now_ms = pg_now_ms();
    if (seen.halt) {
        v->halt = seen.halt;
        v->halted_ms = now_ms;
        memcpy(v->why, seen.why, sizeof(v->why));
    }
    if (v->halt == PG_CANNOT_CONTINUE && now_ms - v->halted_ms > RETRY_MS)
        v->halt = PG_NO_HALT;
    int source = repl_member_find(pg->call->spec, pg->keeper->source);
    bool works = seen.heard_ms || now_ms - v->started_ms <= 2 * (uint64_t)QUIET_MS;
    bool moved =
        source >= 0 && !(works && pg->call->moving) && pg_peer_is_outdated(pg, source, works);
    if (((seen.halt || moved || !seen.has_file) && !stop_stream(v)) ||
        (!seen.has_file && !load_folder(v)))
        return false;
    if (v->pruned_ms && now_ms - v->pruned_ms < PRUNE_MS)
        return true;
    v->pruned_ms = now_ms;
    bool ours = pg->control.system_id == pg->call->system_id;
    bool ok = pg_chain_prune(pg, ours ? pg->call->log_needed_lsn : 0, &v->first_lsn, &v->from_lsn);
    pg->keeper->limit_lsn = v->first_lsn + most_bytes(pg);
    return ok;
}

/* The standby for whose sake it keeps most. */
static const char *slowest_standby(const struct repl_call *call)
{
    int found = REPL_NOBODY;
    for (int m = 0; m < call->spec->members_count; m++)
        if (m != call->primary && repl_log_is_kept_for(&call->spec->members[m]) &&
            (found < 0 || call->positions[m].lsn < call->positions[found].lsn))
            found = m;
    return found < 0 ? "a standby" : call->spec->members[found].name;
}

/* It starts again only with space to spare, or it would join and leave the voters all the time. */
static void inspect_space(struct voter *v, struct repl_database *db, struct repl_findings *findings)
{
    const struct pg *pg = &v->pg;
    uint64_t used = db->position.lsn - v->first_lsn, most = most_bytes(pg),
             left = pg_free_bytes(pg->data);
    bool full = v->halt == PG_AT_LIMIT || v->halt == PG_FULL || v->halt == PG_DISK_FAILED;
    if (full && used <= most - most / 4 && left > 2 * PG_SPARE_BYTES &&
        pg_now_ms() - v->halted_ms > REST_MS) {
        v->halt = PG_NO_HALT;
        full = false;
    }
    db->log = (struct repl_log){v->from_lsn, most, full};
    if (v->halt == PG_AT_LIMIT || v->halt == PG_FULL)
        pg_report(findings->error, REPL_TEXT_BYTES,
                  "it confirms no commits, because %s, or see whether %s is away or behind, since "
                  "it keeps the WAL for that member",
                  v->halt == PG_FULL
                      ? "its disk is full: free space"
                      : "its WAL has reached max_log_mib: raise that limit in its agent's file",
                  slowest_standby(pg->call));
    else if (v->halt == PG_DISK_FAILED)
        pg_report(findings->error, REPL_TEXT_BYTES, "it confirms no commits: %s", v->why);
    else if (used > (uint64_t)(SEGMENTS_MIN - 1) * pg->control.segment_bytes &&
             (used > most / 2 || used + PG_SPARE_BYTES > left))
        pg_defect(&findings->defects, REPL_DEFECT_LOG_FILLS, "more than half of %s",
                  used > most / 2 ? "max_log_mib" : "its disk");
}

static void inspect_port(const struct pg *pg, bool everywhere, struct repl_defects *defects)
{
    if (everywhere)
        pg_defect(defects, REPL_DEFECT_LOG_PORT, "%s", "it listens on all interfaces");
    if (pg_peers(pg)->demanded & (REPL_BY_CERTIFICATE | REPL_BY_NAME | REPL_BY_KERBEROS))
        pg_defect(defects, REPL_DEFECT_LOG_PORT, "%s",
                  "it cannot demand a certificate or Kerberos as your pg_hba.conf does");
}

static void inspect_log(struct voter *v, const struct keeper_state *seen, struct repl_database *db,
                        struct repl_findings *findings)
{
    struct pg *pg = &v->pg;
    const char *source = pg->keeper->source;
    uint64_t now_ms = pg_now_ms();
    int upstream = repl_member_find(pg->call->spec, source);
    db->role = REPL_STANDBY;
    db->system_id = pg->control.system_id;
    db->position = seen->position;
    db->newest_timeline = seen->position.timeline;
    db->torn = repl_position_compare(seen->position, v->whole) < 0;
    db->set_up = db->can_rewind = true;
    db->upstream = !*source ? REPL_NOBODY : upstream < 0 ? REPL_FOREIGN : upstream;
    db->still = !*source;
    db->streaming = seen->heard_ms && now_ms - seen->heard_ms <= REPL_SILENT_MS;
    db->silent_ms = db->streaming ? (uint32_t)(now_ms - seen->heard_ms) : 0;
    /* It is no use to stream what all the others have long had. */
    db->wal_gone = v->halt == PG_CANNOT_CONTINUE ||
                   pg->call->log_needed_lsn > db->position.lsn + PG_BEHIND_BYTES_MAX;
    inspect_space(v, db, findings);
    if (*source && !db->streaming && *seen->why && now_ms - v->started_ms > QUIET_MS)
        pg_report(findings->error, REPL_TEXT_BYTES, "it does not stream from %s: %s", source,
                  seen->why);
    if (db->system_id != pg->call->system_id || pg->call->dry_run)
        return;
    db->unreachable = !pg_voter_serve(pg, &v->server);
    if (db->unreachable)
        pg_report_error(pg, findings->error);
    inspect_port(pg, pg_voter_listens_on_all(v->server), &findings->defects);
    for (uint32_t set = pg->call->keeper_peers; set; set &= set - 1)
        pg_open_peer(pg, __builtin_ctz(set), PG_PEER_STREAM); /* FOLLOW says so if that fails */
}

static void preview_adoption(struct pg *pg, struct repl_findings *findings)
{
    struct repl_outlook *ret = &findings->outlook;
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    bool everywhere;
    int fd = pg_voter_listen(pg, &everywhere);
    inspect_port(pg, everywhere, &findings->defects);
    if (fd < 0)
        pg_report_error(pg, ret->obstacle);
    else
        close(fd);
    pg_report(
        ret->changes, sizeof(ret->changes),
        "keeps up to %u MiB of the primary's WAL in %s; listens on port %u of %s for standbys that "
        "need that WAL",
        pg->config->max_log_mib, pg->data, me->port, everywhere ? "all interfaces" : me->host);
}

static void on_inspect(struct repl_driver *driver, const struct repl_call *call,
                       struct repl_database *db, struct repl_findings *findings)
{
    struct voter *v = (struct voter *)driver;
    struct pg *pg = pg_begin_call(driver, call, PG_INSPECT_MS);
    *db = (struct repl_database){.upstream = REPL_NOBODY};
    *findings = (struct repl_findings){.defects.checked = true};
    pg_update_options(pg);
    pg_read_last_tail(pg, &findings->tail);
    /* The servers' rules are not weakened for it. If it cannot meet them, it reports an error. Its
     * own port cannot enforce them, which inspect_port says. */
    findings->access = (struct repl_access){.known = true, .met = REPL_BY_ALL};
    if (!update_log(v)) {
        pg_keeper_stop(pg->keeper); /* it could not be sealed, so it must not stay a voter */
        pg_report_error(pg, findings->error);
    } else {
        struct keeper_state seen = read_keeper_state(pg->keeper);
        db->role = REPL_EMPTY;
        if (seen.has_file && pg->control.system_id)
            inspect_log(v, &seen, db, findings);
        if (call->dry_run)
            preview_adoption(pg, findings);
    }
    pg_close_peers(pg->keeper, false);
    repl_defects_summary(&findings->defects, findings->advice, sizeof(findings->advice));
}

/* --- actions --- */

static bool stream_from(struct voter *v, int member)
{
    struct pg *pg = &v->pg;
    if (!pg_open_peer(pg, member, PG_PEER_STREAM))
        return false;
    v->halt = PG_NO_HALT;
    v->started_ms = pg_now_ms();
    pg_keeper_set_source(pg->keeper, repl_member_name(pg->call->spec, member));
    return true;
}

static bool follow_member(struct voter *v, const struct repl_action *action,
                          struct repl_position from)
{
    struct pg *pg = &v->pg;
    struct repl_position at = pg_kept_position(&pg->keeper->header, pg->keeper->end_lsn);
    struct pg_file_header next = {PG_KEPT_MAGIC, at.timeline, action->timeline, at.lsn,
                                  action->fork.lsn};
    if (pg->keeper->fd < 0 || repl_position_compare(at, from) != 0) { /* K1 */
        v->halt = PG_CANNOT_CONTINUE;
        v->halted_ms = pg_now_ms();
        return pg_fail(pg, GTM_ECONFLICT, "its WAL does not lead to the primary's");
    }
    if (at.lsn == pg->keeper->header.start_lsn) /* that may be in the middle of a record */
        memcpy(next.magic, pg->keeper->header.magic, sizeof(next.magic));
    bool goes_on = at.timeline == action->timeline && pg->keeper->header.timeline == at.timeline;
    return (goes_on || pg_chain_add(pg, &next)) && stream_from(v, action->member);
}

/* *ret_end: where the WAL of that primary ends now. */
static bool query_primary(struct pg *pg, const struct repl_action *action, uint64_t *ret_end_lsn,
                          uint64_t *ret_segment_bytes)
{
    PGconn *conn = pg_write_passfile(pg) ? pg_connect_sender(pg, action->member) : NULL;
    PGresult *system = pg_query(pg, conn, "IDENTIFY_SYSTEM", NULL);
    PGresult *size = system ? pg_query(pg, conn, "SHOW wal_segment_size", NULL) : NULL;
    *ret_end_lsn = pg_parse_lsn(pg_text(system, 0, "xlogpos"));
    *ret_segment_bytes = pg_number(size, 0, "wal_segment_size")
                         << (strchr(pg_text(size, 0, "wal_segment_size"), 'G') ? 30 : 20);
    bool ok =
        size && ((pg_number(system, 0, "systemid") == pg->call->system_id &&
                  pg_number(system, 0, "timeline") == action->timeline &&
                  is_segment_size(*ret_segment_bytes) && *ret_end_lsn >= action->start.lsn) ||
                 pg_fail(pg, GTM_ECONFLICT, "%s does not answer as the primary of timeline %u",
                         repl_member_name(pg->call->spec, action->member), action->timeline));
    PQclear(system);
    PQclear(size);
    PQfinish(conn);
    return ok;
}

static bool keep_tail(struct pg *pg, const struct repl_action *action)
{
    return !action->stopped.timeline || pg->keeper->fd < 0 ||
           pg_chain_keep_tail(pg, action->stopped);
}

/* Only the primary knows where its records begin, so the log starts on a page. */
static struct pg_file_header first_file(const struct pg *pg, const struct repl_action *action,
                                        uint64_t oldest_lsn)
{
    uint64_t lsn = action->start.lsn - action->start.lsn % PG_WAL_PAGE_BYTES;
    uint64_t segment_lsn = lsn - lsn % pg->control.segment_bytes;
    /* A standby whose WAL ends with a page may have only a part of its last record. */
    if (lsn == action->start.lsn && (!action->log.intact || segment_lsn > pg->keeper->end_lsn))
        lsn = segment_lsn;
    if (lsn < oldest_lsn)
        lsn = oldest_lsn;
    bool crosses = action->start.timeline != action->timeline && lsn <= action->fork.lsn;
    return (struct pg_file_header){PG_KEPT_AT_PAGE,
                                   crosses ? action->start.timeline : action->timeline,
                                   action->timeline, lsn, crosses ? action->fork.lsn : lsn};
}

/* Without the identity the folder counts as empty, whatever a crash leaves of the chain. */
static bool empty_folder(struct pg *pg, struct repl_position whole)
{
    struct pg_path identity = pg_in_data(pg, IDENTITY_NAME);
    struct pg_path text = pg_path("%" PRIu64 " %u %u %" PRIu64 "\n", pg->call->system_id,
                                  pg->control.segment_bytes, whole.timeline, whole.lsn);
    pg_close_peers(pg->keeper, true); /* they know the system identifier that the folder had */
    return gtm_fs_mkdirs(pg->data, 0700, &pg->err) == 0 &&
           pg_each_file(pg, pg->data, is_voter_file, NULL) && pg_remove(pg, identity.s) &&
           pg_sync(pg, pg->data) && pg_chain_clear(pg) && pg_write(pg, identity.s, text.s);
}

static bool rebuild_log(struct voter *v, const struct repl_action *action)
{
    struct pg *pg = &v->pg;
    struct repl_position at = pg_kept_position(&pg->keeper->header, pg->keeper->end_lsn);
    uint64_t end_lsn, segment_bytes;
    if (!query_primary(pg, action, &end_lsn, &segment_bytes))
        return false;
    bool intact = action->log.intact && segment_bytes == pg->control.segment_bytes;
    pg->control.segment_bytes = (uint32_t)segment_bytes;
    /* Without an answer, the stream finds out whether the WAL is there. */
    const struct pg_file_header first =
        first_file(pg, action, pg_ask_oldest_wal(pg, action->member));
    bool skips = intact && first.start_lsn > at.lsn;
    pg_set_timeout(pg, PG_ACT_MS);
    if (first.start_lsn > action->log.latest_lsn) /* V5 */
        return pg_fail(
            pg, GTM_ECONFLICT,
            "it confirms no commits, because no standby could fetch them: the primary no "
            "longer has the WAL that %s lacks. Start that member's agent, and let it "
            "catch up or copy it again; or apply sync: {when_no_voter: continue}",
            slowest_standby(pg->call));
    if (action->log.fences && !skips && at.timeline == action->timeline) /* V2 */
        return pg_fail(pg, GTM_ECONFLICT,
                       "it confirms no commits, because the primary's WAL does not continue its "
                       "own. It keeps that while a failover needs it: bring %s back, or apply "
                       "sync: {when_no_voter: continue}",
                       slowest_standby(pg->call));
    struct repl_position whole = {action->timeline,
                                  end_lsn > first.start_lsn ? end_lsn : first.start_lsn + 1};
    if (intact && at.timeline < action->timeline) /* it has acknowledged nothing to this primary */
        whole = (struct repl_position){first.parent, first.start_lsn};
    pg->keeper->limit_lsn = first.start_lsn + PG_SPARE_BYTES;
    /* When it skips ahead, the old files go only after the new one is on the disk. */
    return pg_may_wait(pg, "the primary") && keep_tail(pg, action) &&
           (skips || empty_folder(pg, whole)) && pg_chain_add(pg, &first) && load_folder(v) &&
           stream_from(v, action->member);
}

static bool run_action(struct voter *v, const struct repl_action *action)
{
    struct pg *pg = &v->pg;
    if (!stop_stream(v))
        return false;
    switch (action->kind) {
    case REPL_DO_SEAL:
        return true;
    case REPL_DO_FOLLOW:
        return follow_member(v, action, action->start);
    case REPL_DO_REWIND:
        return keep_tail(pg, action) && pg_chain_cut(pg, action->fork.lsn) &&
               follow_member(v, action, action->fork);
    case REPL_DO_REBUILD:
        return rebuild_log(v, action);
    case REPL_DO_RELEASE:
        pg_close_peers(pg->keeper, true);
        pg_voter_end_server(v->server);
        v->server = NULL;
        return true;
    default:
        return pg_fail(pg, GTM_EINVAL, "a log voter cannot %s", repl_action_names[action->kind]);
    }
}

static int on_act(struct repl_driver *driver, const struct repl_call *call,
                  const struct repl_action *action, struct gtm_error *err)
{
    struct pg *pg = pg_begin_call(driver, call, PG_ACT_MS);
    pg->epoch = action->epoch;
    return run_action((struct voter *)driver, action) ? GTM_OK : pg_export_error(pg, err);
}

static void close_driver(struct repl_driver *driver)
{
    struct voter *v = (struct voter *)driver;
    pg_voter_end_server(v->server);
    pg_close_keeper(&v->pg);
    gtm_free(v->pg.data);
    gtm_free(v->pg.state);
    gtm_free(v);
}

struct repl_driver *repl_log_voter_open(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {on_inspect, on_act, close_driver};
    struct voter *v = gtm_calloc(1, sizeof(*v));
    if (!v)
        return NULL;
    v->pg.driver.ops = &ops;
    v->pg.config = opts->member;
    v->pg.data = gtm_strdup(opts->data);
    v->pg.state = gtm_strdup(opts->state);
    if (v->pg.data && v->pg.state && pg_open_keeper(&v->pg)) {
        v->pg.keeper->is_log_voter = true;
        return &v->pg.driver;
    }
    close_driver(&v->pg.driver);
    return NULL;
}
